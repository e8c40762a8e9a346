//! The step that passes exported runs to the real readers of their formats, and tests the
//! converter of etcd's traces.

use crate::commands::{BUILD, Line, QUORATE};
use crate::programs::{CARGO, NODE, Program};
use crate::step::{Step, Work};

const MERMAID: Program = Program {
    name: "the Node.js library mermaid",
    probe: &["sh", "-c", "npm ls --silent --prefix target/mermaid mermaid@13.0.0"],
    package: None,
    install: "mkdir -p target/mermaid && npm install --prefix target/mermaid mermaid@13.0.0",
};

const ITF_PY: Program = Program {
    name: "the Python library itf-py",
    probe: &["sh", "-c", "target/itf-py/bin/pip freeze | grep -Ex 'itf[-_]py==0.5.0'"],
    package: Some("python3-venv"),
    install: "python3 -m venv target/itf-py && target/itf-py/bin/pip install itf-py==0.5.0",
};

/// Runs a copy of the test beside its library.
const READ_DIAGRAMS: &str = "cp tests/readers/mermaid.test.js target/mermaid/test.mjs && node --test target/mermaid/test.mjs";

const ENVIRONMENT: &[(&str, &str)] = &[("QUORATE", QUORATE)];

pub(crate) const STEP: Step = Step {
    name: "readers",
    needs: &[CARGO, NODE, MERMAID, ITF_PY],
    work: Work::Lines(&[
        BUILD,
        Line {
            words: &["python3", "models/trace/examples/test_etcd.py"],
            environment: ENVIRONMENT,
        },
        Line { words: &["sh", "-c", READ_DIAGRAMS], environment: ENVIRONMENT },
        Line {
            words: &["target/itf-py/bin/python", "tests/readers/test_itf.py"],
            environment: ENVIRONMENT,
        },
    ]),
};
