//! Tables and figures of the load.

use super::load::{Latencies, Operation, Sample};
use super::rounds::{CLIENTS, Rounds};
use super::servers::System;
use crate::figure::{Figure, Goal};
use std::fmt::Write as _;

/// The median latency of writes by one client, in milliseconds.
const SET_LATENCY: Goal = Goal::at_most(0.45).by_median();
/// The writes of 64 clients, in thousands per second.
const SET_RATE: Goal = Goal::at_least(25.0).by_median();

/// A row of a table: the rounds of one system, or of disks alone.
struct Row<'a> {
    name: &'static str,
    rounds: Vec<&'a Latencies>,
    /// The CPU time, for a system.
    costs: String,
}

impl Row<'_> {
    fn values(&self, value: impl Fn(&Latencies) -> f64) -> Vec<f64> {
        self.rounds.iter().map(|latencies| value(latencies)).collect()
    }

    /// Returns the rate of each round, divided by that of a reference in the same round.
    fn relative_to(&self, reference: &Row<'_>) -> Vec<f64> {
        let rounds = self.rounds.iter().zip(&reference.rounds);
        rounds.map(|(ours, reference)| ours.rate() / reference.rate()).collect()
    }
}

/// All pairs of an operation and an index into [`CLIENTS`].
fn loads() -> impl Iterator<Item = (Operation, usize)> {
    let operations = [Operation::Set, Operation::Get].into_iter();
    operations.flat_map(|operation| (0..CLIENTS.len()).map(move |clients| (operation, clients)))
}

fn name_of(operation: Operation) -> &'static str {
    if operation == Operation::Set { "SET" } else { "GET" }
}

pub(super) fn title(operation: Operation, clients: usize) -> String {
    let name = name_of(operation);
    format!("{name}, {clients} client{}", if clients == 1 { "" } else { "s" })
}

impl Rounds {
    /// Returns the rows of one load. The first row is this project's, unless its servers failed.
    fn rows(&self, operation: Operation, clients: usize) -> Vec<Row<'_>> {
        let systems = self.systems.iter().filter_map(|(system, samples)| {
            let samples = &samples.as_ref().ok()?[clients][operation as usize];
            let rounds = samples.iter().map(|sample| &sample.latencies).collect();
            Some(Row { name: system.name(), rounds, costs: costs(samples) })
        });
        let limit = self.limit.iter().filter(|_| operation == Operation::Set).map(|limit| {
            let rounds = limit[clients].iter().collect();
            Row { name: "disks alone", rounds, costs: String::new() }
        });
        systems.chain(limit).collect()
    }

    /// Returns a table of medians for each load.
    pub(super) fn tables(&self) -> String {
        let mut out = String::new();
        for (operation, clients) in loads() {
            let title = title(operation, CLIENTS[clients]);
            // Writing to a string cannot fail.
            let _ = writeln!(
                out,
                "\n{title:<18}{:>9}{:>19}{:>9}{:>9}{:>13}{:>13}{:>9}",
                "k/s", "least to most", "p50 ms", "p99 ms", "servers us", "clients us", "share"
            );
            for row in self.rows(operation, clients) {
                let rates = row.values(Latencies::rate);
                let range = range(&rates, 1);
                let p50 = median(row.values(|latencies| latencies.percentile(50)));
                let p99 = median(row.values(|latencies| latencies.percentile(99)));
                let (name, rate, costs) = (row.name, median(rates), row.costs);
                let _ =
                    writeln!(out, "  {name:<16}{rate:>9.1}{range:>19}{p50:>9.2}{p99:>9.2}{costs}");
            }
        }
        out
    }

    /// Returns the figures with a target.
    pub(super) fn targets(&self) -> Vec<Figure> {
        let figure = |clients: usize, what, unit, goal, value: fn(&Latencies) -> f64| {
            let rows = self.rows(Operation::Set, clients);
            let ours = rows.iter().find(|row| row.name == System::Quorate.name())?;
            let name = format!("{}: {what}", title(Operation::Set, CLIENTS[clients]));
            Some(Figure { name, rounds: ours.values(value), unit, goal: Some(goal) })
        };
        let latency = figure(0, "p50", "ms", SET_LATENCY, |latencies| latencies.percentile(50));
        let rate = figure(1, "rate", "k/s", SET_RATE, Latencies::rate);
        latency.into_iter().chain(rate).collect()
    }

    /// Returns the rate of this project divided by the rate of each reference in the same round.
    pub(super) fn ratios(&self) -> Vec<Figure> {
        let mut figures = Vec::new();
        for (operation, clients) in loads() {
            let rows = self.rows(operation, clients);
            let Some((ours, references)) = rows.split_first() else { continue };
            if ours.name != System::Quorate.name() {
                continue;
            }
            for reference in references {
                figures.push(Figure {
                    name: format!(
                        "{}: rate relative to {}",
                        title(operation, CLIENTS[clients]),
                        reference.name
                    ),
                    rounds: ours.relative_to(reference),
                    unit: "x",
                    goal: Some(Goal::more().by_median()),
                });
            }
        }
        figures
    }
}

/// Returns the median, or NaN without values.
pub(super) fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}

/// Formats the least and the greatest value.
pub(super) fn range(values: &[f64], decimals: usize) -> String {
    let [least, most] =
        [f64::min, f64::max].map(|pick| values.iter().copied().fold(f64::NAN, pick));
    format!("{least:.decimals$} to {most:.decimals$}")
}

/// Formats the CPU time of servers and clients for a request in microseconds, and the share
/// of the clients.
fn costs(samples: &[Sample]) -> String {
    let median_of = |value: fn(&Sample) -> Option<f64>| {
        let values: Option<Vec<f64>> = samples.iter().map(value).collect();
        values.map_or(f64::NAN, median)
    };
    let (servers, clients) = (median_of(Sample::server_time), median_of(Sample::client_time));
    let share =
        median_of(|s| Some(100.0 * s.client_time()? / (s.client_time()? + s.server_time()?)));
    format!("{servers:>13.1}{clients:>13.1}{share:>7.0} %")
}

#[cfg(test)]
mod tests {
    use super::{Latencies, Rounds, Sample, System};
    use std::time::Duration;

    fn latencies(count: usize, milliseconds: u64) -> Latencies {
        Latencies::new(vec![Duration::from_millis(milliseconds); count], Duration::from_secs(1))
    }

    /// Two rounds with these numbers of requests. Clients have a fifth of the CPU time.
    fn rounds(quorate: [usize; 2], redis: [usize; 2]) -> Rounds {
        let samples = |[first, second]: [usize; 2]| {
            let sample = |count, milliseconds| Sample {
                latencies: latencies(count, milliseconds),
                client_cpu_seconds: Some(0.1),
                server_cpu_seconds: Some(0.4),
            };
            [(); 3].map(|()| [(); 2].map(|()| vec![sample(first, 2), sample(second, 4)]))
        };
        let limit = [(); 3].map(|()| vec![latencies(80_000, 1), latencies(80_000, 1)]);
        let systems =
            vec![(System::Quorate, Ok(samples(quorate))), (System::Redis, Ok(samples(redis)))];
        Rounds { systems, limit: Ok(limit) }
    }

    #[test]
    fn ratios_compare_samples_of_the_same_round() {
        let figures = rounds([20_000, 40_000], [40_000, 50_000]).ratios();
        let find =
            |name: &str| &figures.iter().find(|figure| figure.name == name).expect(name).rounds;
        assert_eq!(*find("GET, 64 clients: rate relative to redis"), [0.5, 0.8]);
        assert_eq!(*find("SET, 1 client: rate relative to disks alone"), [0.25, 0.5]);
        assert_eq!(figures.len(), 9);
    }

    #[test]
    fn failed_systems_have_no_figures() {
        let mut rounds = rounds([20_000, 40_000], [40_000, 50_000]);
        assert_eq!(rounds.targets().len(), 2);
        rounds.systems[1].1 = Err("redis-server is missing".into());
        assert_eq!(rounds.ratios().len(), 3);
        assert!(!rounds.tables().contains("redis"));
        rounds.systems[0].1 = Err("no leader".into());
        assert!(rounds.targets().is_empty() && rounds.ratios().is_empty());
    }

    #[test]
    fn tables_contain_medians_and_cpu_times() {
        let tables = rounds([20_000, 40_000], [40_000, 50_000]).tables();
        let row = |title: &str, name: &str| {
            let after = tables.split(title).nth(1).expect(title);
            let row = after.lines().find(|line| line.trim_start().starts_with(name)).expect(name);
            row.split_whitespace().collect::<Vec<_>>().join(" ")
        };
        let expected = "quorate 40.0 20.0 to 40.0 4.00 4.00 20.0 5.0 20 %";
        assert_eq!(row("SET, 64 clients", "quorate"), expected);
        assert_eq!(
            row("SET, 64 clients", "disks alone"),
            "disks alone 80.0 80.0 to 80.0 1.00 1.00"
        );
        assert!(!tables.split("GET, 1 client").nth(1).expect("a title").contains("disks alone"));
    }
}
