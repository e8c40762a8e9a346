//! Notices that a history exceeds the memory, before a failed allocation aborts the process.
//!
//! Large vectors grow with `try_reserve`. The small allocations between them cannot fail gracefully,
//! so the reader also asks for their room in advance.

/// The reason of an error that is no fault of the file.
pub(super) const EXHAUSTED: &str = "the history exceeds the memory";

/// The number of items that a vector gains between two tests of the free memory.
const BATCH: usize = 4096;

/// The room for the strings and lists of one batch.
const BATCH_BYTES: usize = 16 << 20;

/// Tests that this many bytes can be allocated, and releases them.
pub(super) fn must_have(bytes: usize) -> Result<(), &'static str> {
    if quorate_text::can_allocate(bytes) { Ok(()) } else { Err(EXHAUSTED) }
}

/// Appends an item to a vector that may become large. Keeps room for one copy of that vector.
pub(super) fn push<T>(items: &mut Vec<T>, item: T) -> Result<(), &'static str> {
    items.try_reserve(1).or(Err(EXHAUSTED))?;
    items.push(item);
    if items.len().is_multiple_of(BATCH) {
        must_have(BATCH_BYTES + size_of_val(items.as_slice()))?;
    }
    Ok(())
}
