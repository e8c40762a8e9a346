//! The compiled scripts of one server. Libraries send the text again after `NOSCRIPT`.

use super::engine::Bytecode;
use quorate_runtime::sync::{Guard, Mutex};
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// The memory of all scripts, and that of one besides its bytecode, in bytes.
const MAX_BYTES: usize = 2 * 1024 * 1024;
const OVERHEAD: usize = 256;

#[derive(Default)]
pub(super) struct Cache(Mutex<Content>);

#[derive(Default)]
struct Content {
    scripts: BTreeMap<String, Arc<Bytecode>>,
    /// Their digests, the oldest first.
    order: VecDeque<String>,
    bytes: usize,
}

impl Cache {
    fn lock(&self) -> Guard<'_, Content> {
        self.0.lock()
    }

    pub(super) fn get(&self, sha1: &str) -> Option<Arc<Bytecode>> {
        self.lock().scripts.get(sha1).cloned()
    }

    /// Returns the SHA-1 of a text and its script. A new one replaces the oldest if there is no room.
    ///
    /// # Errors
    /// The message of the compiler.
    pub(super) fn load(&self, text: &[u8]) -> Result<(String, Arc<Bytecode>), String> {
        let sum = digest(&SHA1_FOR_LEGACY_USE_ONLY, text);
        let sha1: String = sum.as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
        if let Some(known) = self.get(&sha1) {
            return Ok((sha1, known));
        }
        let script = Arc::new(Bytecode::compile("=user_script", text)?);
        let Content { scripts, order, bytes } = &mut *self.lock();
        if scripts.insert(sha1.clone(), Arc::clone(&script)).is_none() {
            order.push_back(sha1.clone());
            *bytes += script.len() + OVERHEAD;
        }
        while *bytes > MAX_BYTES
            && let Some(oldest) = order.pop_front()
        {
            *bytes -= scripts.remove(&oldest).map_or(0, |script| script.len() + OVERHEAD);
        }
        Ok((sha1, script))
    }

    pub(super) fn clear(&self) {
        *self.lock() = Content::default();
    }
}

#[test]
fn the_oldest_scripts_make_room() {
    let cache = Cache::default();
    let load = |number| cache.load(format!("return '{number:16000}'").as_bytes()).expect("valid").0;
    let digests: Vec<String> = (0..200).map(load).collect();
    let kept = digests.iter().skip_while(|sha1| cache.get(sha1).is_none()).count();
    assert!((120..132).contains(&kept) && cache.lock().scripts.len() == kept, "{kept}");
}
