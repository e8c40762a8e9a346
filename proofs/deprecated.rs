//! The names that release 833d06f has for the items of this crate.

#![expect(
    missing_docs,
    non_upper_case_globals,
    reason = "each note names the item that an alias stands for"
)]

use crate::queries::Query;
use crate::solver::Answer;

impl Query {
    #[deprecated(note = "use `must_be_satisfiable`")]
    pub fn must_be_possible(&self) -> bool {
        self.must_be_satisfiable()
    }
}

impl Answer {
    #[deprecated(note = "use `Answer::Unsatisfiable`")]
    pub const Impossible: Self = Self::Unsatisfiable;
}

pub(crate) mod prove {
    use crate::prove::{ProofResult, QueryResult, proof_result};
    use crate::queries::Query;

    #[deprecated(note = "use `QueryResult`")]
    pub type Decided = QueryResult;
    #[deprecated(note = "use `ProofResult`")]
    pub type Outcome = ProofResult;

    #[deprecated(note = "use `proof_result`")]
    pub fn outcome(queries: &[Query], results: &[QueryResult]) -> ProofResult {
        proof_result(queries, results)
    }
}

pub(crate) mod reader {
    use crate::reader::MAX_DEPTH;

    #[deprecated(note = "use `MAX_DEPTH`")]
    pub const DEEPEST: usize = MAX_DEPTH;
}

pub(crate) mod tables {
    use crate::evaluate::tables::{MAX_ARGUMENTS, MAX_CELLS, MAX_ELEMENTS};

    #[deprecated(note = "use `MAX_ARGUMENTS`")]
    pub const MOST_ARGUMENTS: usize = MAX_ARGUMENTS;
    #[deprecated(note = "use `MAX_CELLS`")]
    pub const MOST_CELLS: usize = MAX_CELLS;
    #[deprecated(note = "use `MAX_ELEMENTS`")]
    pub const MOST_ELEMENTS: usize = MAX_ELEMENTS;
}
