//! The published results, and the commands that repeat them.

/// A published result, and the work that repeats it.
pub(super) struct Published {
    pub(super) name: &'static str,
    pub(super) document: &'static str,
    /// The usual time on two cores, after the first build.
    pub(super) minutes: f64,
    pub(super) work: Work,
}

pub(super) enum Work {
    /// A command that measures all rows.
    Whole(&'static [&'static str]),
    /// A command that measures the rows whose names follow.
    Rows(&'static [&'static str]),
    /// The commands in the second column of the table. All commands of a row must succeed.
    Listed,
}

const FIGURES: &str = "MEASUREMENTS.md";

/// All results. The fastest are first.
pub(super) const RESULTS: &[Published] = &[
    Published {
        name: "load",
        document: FIGURES,
        minutes: 3.0,
        work: Work::Whole(&["cargo", "xtask", "bench-cluster", "load"]),
    },
    Published {
        name: "failover",
        document: FIGURES,
        minutes: 2.0,
        work: Work::Whole(&["cargo", "xtask", "bench-cluster", "failover"]),
    },
    Published {
        name: "tls",
        document: FIGURES,
        minutes: 1.0,
        work: Work::Whole(&["cargo", "xtask", "bench-cluster", "tls"]),
    },
    Published {
        name: "parts",
        document: FIGURES,
        minutes: 3.0,
        work: Work::Whole(&["cargo", "xtask", "bench"]),
    },
    Published {
        name: "snapshots",
        document: FIGURES,
        minutes: 10.0,
        work: Work::Whole(&["cargo", "xtask", "bench-cluster", "snapshots"]),
    },
    Published {
        name: "models",
        document: "models/README.md",
        minutes: 12.0,
        work: Work::Rows(&["cargo", "xtask", "models"]),
    },
    Published { name: "checks", document: "ASSURANCE.md", minutes: 60.0, work: Work::Listed },
    Published {
        name: "endurance",
        document: FIGURES,
        minutes: 95.0,
        work: Work::Whole(&["cargo", "xtask", "bench-cluster", "endurance"]),
    },
    Published {
        name: "mutants",
        document: "models/mutants/README.md",
        minutes: 120.0,
        work: Work::Rows(&["cargo", "xtask", "mutants"]),
    },
];
