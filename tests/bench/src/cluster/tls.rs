//! The cost of TLS, between servers and for clients.
//!
//! Two clusters run at the same time, one of them with TLS. They take turns, so other programs on
//! the machine disturb both alike. Clients run on the same cores, and their part of the
//! encryption counts, too.

use super::load::{Operation, SMALL, Sample, Until, fill, run};
use super::pairs::alternate;
use super::servers::{Options, Servers};
use crate::figure::{Figure, Goal};
use crate::summary::Summary;
use std::path::Path;
use std::time::Duration;

const CLIENTS: usize = 64;
const ROUNDS: usize = 10;
const TIME: Duration = Duration::from_millis(1_500);

pub(crate) fn measure(directory: &Path, summary: &mut Summary) {
    summary.add("tls", rounds(directory).map(|rounds| figures(&rounds)));
}

/// Returns the samples of both clusters in each round, that with TLS first.
fn rounds(directory: &Path) -> Result<Vec<[Sample; 2]>, String> {
    let start = |name: &str, has_tls| {
        let options = Options { has_tls, ..Options::default() };
        let servers = Servers::start(options, &directory.join(name))?;
        fill(&servers, SMALL).map(|()| servers)
    };
    let clusters = [start("tls", true)?, start("plain", false)?];
    alternate(ROUNDS, |side| {
        run(&clusters[side], CLIENTS, Operation::Set, SMALL, Until::Time(TIME))
    })
}

fn figures(rounds: &[[Sample; 2]]) -> Vec<Figure> {
    let of = |name: &str, unit, goal, value: fn(&[Sample; 2]) -> f64| Figure {
        name: name.into(),
        rounds: rounds.iter().map(value).collect(),
        unit,
        goal,
    };
    let rate = |name, value| of(name, "k/s", Some(Goal::more().by_median()), value);
    // The CPU time for a request.
    let time = |name: &str, value: fn(&[Sample; 2]) -> Option<f64>| Figure {
        name: name.into(),
        rounds: rounds.iter().map(|pair| value(pair).unwrap_or(f64::NAN)).collect(),
        unit: "us",
        goal: None,
    };
    let ratio = Some(Goal::at_least(0.85).by_median());
    vec![
        rate("SET with TLS", |[tls, _]| tls.latencies.rate()),
        rate("SET without TLS", |[_, plain]| plain.latencies.rate()),
        of("SET throughput with TLS, relative to plain TCP", "x", ratio, |[tls, plain]| {
            tls.latencies.rate() / plain.latencies.rate()
        }),
        time("servers with TLS", |[tls, _]| tls.server_time()),
        time("servers without TLS", |[_, plain]| plain.server_time()),
        time("clients with TLS", |[tls, _]| tls.client_time()),
        time("clients without TLS", |[_, plain]| plain.client_time()),
    ]
}

#[cfg(test)]
use super::load::Latencies;

#[test]
fn ratios_compare_the_same_round() {
    let sample = |seconds| Sample {
        latencies: Latencies::new(vec![Duration::ZERO; 90], Duration::from_secs(seconds)),
        client_cpu_seconds: Some(0.009),
        server_cpu_seconds: None,
    };
    let figures =
        figures(&[[sample(8), sample(4)], [sample(5), sample(5)], [sample(9), sample(9)]]);
    assert_eq!(figures[2].rounds, [0.5, 1.0, 1.0]);
    assert_eq!(figures[2].is_met(), Some(true));
    assert!(figures[3].rounds[0].is_nan());
    assert_eq!(figures[5].rounds, [100.0; 3]);
}
