//! The integration tests of this crate. One binary compiles faster than several.

mod backup_file;
mod common;
mod damage;
mod faults;
mod format_1;
mod inspection;
mod leftovers;
mod log;
mod meaning;
mod real;
mod records;
mod restore;
mod scrub;
mod small_disk;
mod snapshots;
mod stopped;
mod storage;
