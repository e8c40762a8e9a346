//! Prints a table of checks, one row as each check ends.

use super::row::Row;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::terminal::print;
use crate::cli::shell::text::{grouped, seconds};

/// A table whose header has been printed.
pub(crate) struct Table {
    name_width: usize,
}

impl Table {
    /// Prints the header.
    pub(crate) fn begin(name_width: usize) -> Result<Table, Failure> {
        let table = Table { name_width };
        print(&(table.line(["check", "verdict", "states", "time"]) + "\n"))?;
        Ok(table)
    }

    /// Prints the row of a check.
    pub(crate) fn add(&self, row: &Row) -> Result<(), Failure> {
        let Row { name, status, states, elapsed, .. } = row;
        let cells = self.line([name, status.verdict(), &grouped(*states), &seconds(*elapsed)]);
        // Only failures are explained below the table.
        let line = format!("{cells}  {}", row.reason());
        print(&format!("{}\n", line.trim_end()))
    }

    fn line(&self, [name, verdict, states, time]: [&str; 4]) -> String {
        format!("{name:width$}  {verdict:13}  {states:>11}  {time:>8}", width = self.name_width)
    }
}
