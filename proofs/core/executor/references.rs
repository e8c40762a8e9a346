//! Refuses the uses of references that the executor would misread.
