//! The step that audits traces of the example Raft in Python, with its safe designs and its bugs.

use crate::commands::{Line, QUORATE};
use crate::programs::{CARGO, Program};
use crate::step::{Step, Work};

const PYTHON: Program = Program {
    name: "Python 3.11",
    probe: &["python3", "-c", "import sys; sys.exit(sys.version_info < (3, 11))"],
    package: Some("python3"),
    install: "install Python 3.11 or later with the system's package manager",
};

pub(crate) const STEP: Step = Step {
    name: "course-raft",
    needs: &[CARGO, PYTHON],
    work: Work::Jobs(&[Line {
        words: &["python3", "models/trace/examples/course_raft/test_course_raft.py"],
        environment: &[("QUORATE", QUORATE)],
    }]),
};
