//! The private functions of the core that the harness uses in several places.
//!
//! The harness names each private function on one line, here or in an attribute. So a new name in
//! the core needs one edit of the harness.

const APPLY_COMMITTED: &str = "Step::apply_committed";
const ANSWER_READS: &str = "Step::answer_reads";
const CONTINUE_CHANGE: &str = "Step::continue_change";
const CONTINUE_REPLICATION: &str = "Step::continue_replication";
const REPLICATE_TO_ALL: &str = "Step::replicate_to_all";
const BEGIN_ROUND: &str = "Step::begin_round";

const PARTS_STARTING_AT: &str = "LogParts::starting_at";
const PARTS_LEN: &str = "LogParts::len";
const PARTS_LAST: &str = "LogParts::last";
const PARTS_GET: &str = "LogParts::get";
const PARTS_RANGE: &str = "LogParts::range";
const PARTS_PUSH: &str = "LogParts::push";
const PARTS_TRUNCATE: &str = "LogParts::truncate";
const PARTS_REMOVE_FIRST: &str = "LogParts::remove_first";
