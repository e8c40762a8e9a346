//! Checks the manual against the code: its commands, its excerpts, its pictures and its links.

mod console;
mod drawing;
mod embedding;
mod excerpts;
mod links;
mod page;
mod pictures;
mod quotation;
mod sessions;
