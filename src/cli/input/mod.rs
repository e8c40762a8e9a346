//! What the user gives to the subcommands of `verify`: bounds, properties, scenarios and stories.

pub(crate) mod aliases;
pub(crate) mod bound_options;
pub(crate) mod invariant_files;
pub(crate) mod scenario_file;
pub(crate) mod stories;
