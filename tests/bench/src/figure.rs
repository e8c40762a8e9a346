//! Measured figures and their targets.

use std::fmt;

/// The header of the printed columns.
pub(crate) const HEADER: &str = concat!(
    "figure                                                    best     median  unit    target      aim  ",
    "  of target"
);

/// A measured quantity.
#[derive(Clone, Debug)]
pub(crate) struct Figure {
    pub(crate) name: String,
    /// The value of each round.
    pub(crate) rounds: Vec<f64>,
    pub(crate) unit: &'static str,
    /// The target. Without a goal, less is better.
    pub(crate) goal: Option<Goal>,
}

/// A target, and the more ambitious aim.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Goal {
    better: Better,
    target: Option<f64>,
    aim: Option<f64>,
    judged: Judged,
}

/// The value that must reach the target.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Judged {
    /// The best round, which other programs on the machine disturb least.
    Best,
    /// The median, for servers and for ratios, whose parts have the same disturbances.
    Median,
}

/// The direction of improvement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Better {
    Less,
    More,
}

impl Goal {
    /// Creates a target that is a maximum.
    pub(crate) const fn at_most(target: f64) -> Goal {
        Goal { target: Some(target), better: Better::Less, ..Goal::more() }
    }

    /// Creates a target that is a minimum.
    pub(crate) const fn at_least(target: f64) -> Goal {
        Goal { target: Some(target), ..Goal::more() }
    }

    /// Creates a goal without a target. More is better.
    pub(crate) const fn more() -> Goal {
        Goal { better: Better::More, target: None, aim: None, judged: Judged::Best }
    }

    /// Adds an aim.
    pub(crate) const fn aiming_at(self, aim: f64) -> Goal {
        Goal { aim: Some(aim), ..self }
    }

    /// Judges the median instead of the best round.
    pub(crate) const fn by_median(self) -> Goal {
        Goal { judged: Judged::Median, ..self }
    }

    /// Returns whether a value reaches a target. NaN never does.
    fn is_reached(&self, value: f64, target: f64) -> bool {
        match self.better {
            Better::Less => value <= target,
            Better::More => value >= target,
        }
    }
}

impl Figure {
    /// Returns the best value and the median, or NaN without rounds.
    fn best_and_median(&self) -> (f64, f64) {
        let mut sorted = self.rounds.clone();
        sorted.sort_by(f64::total_cmp);
        if self.goal.is_some_and(|goal| goal.better == Better::More) {
            sorted.reverse();
        }
        let at = |index: usize| sorted.get(index).copied().unwrap_or(f64::NAN);
        (at(0), at(sorted.len() / 2))
    }

    /// Returns whether the target is met, if there is one.
    pub(crate) fn is_met(&self) -> Option<bool> {
        let goal = self.goal?;
        goal.target.map(|target| goal.is_reached(self.judged(goal), target))
    }

    /// Returns the value that must reach the target.
    fn judged(&self, goal: Goal) -> f64 {
        let (best, median) = self.best_and_median();
        match goal.judged {
            Judged::Best => best,
            Judged::Median => median,
        }
    }
}

/// Formats a value. Large values are counts without decimals.
fn format_value(value: f64) -> String {
    if value >= 10_000.0 { format!("{value:.0}") } else { format!("{value:.3}") }
}

impl fmt::Display for Figure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (best, median) = self.best_and_median();
        let (best, median) = (format_value(best), format_value(median));
        write!(f, "{:<51} {best:>10} {median:>10}  {:<4}", self.name, self.unit)?;
        let Some(goal) = self.goal else { return Ok(()) };
        let Some(target) = goal.target else { return Ok(()) };
        let judged = self.judged(goal);
        let sign = match goal.better {
            Better::Less => "<=",
            Better::More => ">=",
        };
        let target_text = format!("{sign} {target}");
        let aim = goal.aim.map_or_else(String::new, |aim| aim.to_string());
        let verdict = match goal.aim {
            Some(aim) if goal.is_reached(judged, aim) => "aim met",
            _ if goal.is_reached(judged, target) => "met",
            _ => "MISSED",
        };
        // No value is a multiple of zero.
        let ratio = if target == 0.0 { judged } else { judged / target };
        write!(f, "  {target_text:>8}  {aim:>7}  {ratio:>10.2}x  {verdict}")
    }
}

#[cfg(test)]
mod tests {
    use super::{Figure, Goal, HEADER};

    fn figure(goal: Option<Goal>) -> Figure {
        Figure { name: "x".into(), rounds: vec![3.0, 1.0, 2.0], unit: "us", goal }
    }

    fn words(figure: &Figure) -> String {
        figure.to_string().split_whitespace().collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn lines_contain_best_median_and_ratio_to_the_target() {
        let met = figure(Some(Goal::at_most(4.0)));
        assert_eq!(words(&met), "x 1.000 2.000 us <= 4 0.25x met");
        assert_eq!(met.to_string().len(), HEADER.len() + "  met".len());
        assert_eq!(words(&figure(None)), "x 1.000 2.000 us");
        assert_eq!(figure(None).is_met(), None);
    }

    #[test]
    fn the_best_round_is_the_greatest_if_more_is_better() {
        let met = figure(Some(Goal::at_least(3.0).aiming_at(4.0)));
        assert_eq!(words(&met), "x 3.000 2.000 us >= 3 4 1.00x met");
        let missed = figure(Some(Goal::at_least(6.0)));
        assert_eq!(words(&missed), "x 3.000 2.000 us >= 6 0.50x MISSED");
        let aim_met = figure(Some(Goal::at_least(2.0).aiming_at(2.5)));
        assert_eq!(words(&aim_met), "x 3.000 2.000 us >= 2 2.5 1.50x aim met");
        let without_target = figure(Some(Goal::more()));
        assert_eq!(words(&without_target), "x 3.000 2.000 us");
        assert_eq!(without_target.is_met(), None);
        assert_eq!([&met, &missed, &aim_met].map(Figure::is_met), [true, false, true].map(Some));
    }

    #[test]
    fn median_targets_judge_the_median() {
        let missed = figure(Some(Goal::at_most(1.5).by_median()));
        assert_eq!(words(&missed), "x 1.000 2.000 us <= 1.5 1.33x MISSED");
        let met = figure(Some(Goal::at_least(1.5).aiming_at(2.5).by_median()));
        assert_eq!(words(&met), "x 3.000 2.000 us >= 1.5 2.5 1.33x met");
        assert_eq!([&missed, &met].map(Figure::is_met), [false, true].map(Some));
    }

    #[test]
    fn counts_have_no_decimals() {
        let count = Figure { rounds: vec![3_348_361.0], unit: "", ..figure(None) };
        assert_eq!(words(&count), "x 3348361 3348361");
    }

    #[test]
    fn figures_without_rounds_miss_their_target() {
        for goal in [Goal::at_most(1.0), Goal::at_least(1.0)] {
            let empty = Figure { rounds: Vec::new(), ..figure(Some(goal)) };
            assert_eq!(empty.is_met(), Some(false));
        }
    }
}
