//! The names that release 833d06f has for the items of this crate.

#![expect(missing_docs, reason = "each note names the item that an alias stands for")]

use crate::{Exploration, Searchable};

#[deprecated(note = "use `Exploration`")]
pub type DepthFirst<M> = Exploration<M>;

#[doc(hidden)]
impl<M: Searchable> Exploration<M> {
    #[deprecated(note = "use `depth_first`")]
    pub fn spawn(model: M, threads: usize) -> Exploration<M> {
        Exploration::depth_first(model, threads)
    }
}
