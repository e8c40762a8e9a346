//! Prints the table of `quorate ci`, one row as each check ends.

use crate::cli::shell::exit::Failure;
use crate::cli::shell::terminal::print;
use crate::cli::shell::text::{grouped, seconds};
use crate::cli::verify::ci::outcome::Outcome;

/// A table whose header has been printed.
pub(super) struct Table {
    name_width: usize,
}

impl Table {
    /// Prints the header.
    pub(super) fn begin(name_width: usize) -> Result<Table, Failure> {
        let table = Table { name_width };
        print(&(table.row(["check", "verdict", "states", "time"]) + "\n"))?;
        Ok(table)
    }

    /// Prints the row of a check.
    pub(super) fn add(&self, outcome: &Outcome) -> Result<(), Failure> {
        let Outcome { name, verdict, states, elapsed, .. } = outcome;
        let row = self.row([name, verdict, &grouped(*states), &seconds(*elapsed)]);
        // Only failures are explained below the table.
        let row = format!("{row}  {}", outcome.reason());
        print(&format!("{}\n", row.trim_end()))
    }

    fn row(&self, [name, verdict, states, time]: [&str; 4]) -> String {
        format!("{name:width$}  {verdict:13}  {states:>11}  {time:>8}", width = self.name_width)
    }
}
