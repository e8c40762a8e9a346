//! The step that tests the Prometheus alert rules of the guide.

use crate::commands::line;
use crate::programs::PROMTOOL;
use crate::step::{Step, Work};

/// Runs the system's promtool, or else the one in `target`. The word after this script is its `$0`.
const RUN: &str = "PATH=$PATH:target/promtool/usr/bin promtool \"$@\"";

pub(crate) const STEP: Step = Step {
    name: "alerts",
    needs: &[PROMTOOL],
    work: Work::Lines(&[
        line(&[
            "sh",
            "-c",
            RUN,
            "sh",
            "check",
            "rules",
            "--lint-fatal",
            "src/guide/server/alerts.yml",
        ]),
        line(&["sh", "-c", RUN, "sh", "test", "rules", "tests/server/alerts/faults.yml"]),
        line(&["sh", "-c", RUN, "sh", "test", "rules", "tests/server/alerts/healthy.yml"]),
    ]),
};
