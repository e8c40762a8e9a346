//! The compiled scripts of one server. Libraries send the text again after `NOSCRIPT`.

use super::bytecode::Bytecode;
use super::engine::sha1_hex;
use std::collections::BTreeMap;

/// The memory of all scripts, and that of one besides its bytecode, in bytes.
const MAX_BYTES: usize = 2 * 1024 * 1024;
const OVERHEAD: usize = 256;

/// A cache that evicts the least recently used script.
#[derive(Default)]
pub(super) struct Cache {
    /// Each script by its SHA-1, with the number of its last use.
    scripts: BTreeMap<String, (Bytecode, u64)>,
    /// Each SHA-1 by that number.
    uses: BTreeMap<u64, String>,
    last_use: u64,
    bytes: usize,
    /// The last text, with its SHA-1. `EVAL` repeats its text, and comparing is faster than hashing.
    last_text: Option<(Vec<u8>, String)>,
}

impl Cache {
    /// Returns a script, which counts as its use.
    pub(super) fn get(&mut self, sha1: &str) -> Option<&Bytecode> {
        let (script, last_use) = self.scripts.get_mut(sha1)?;
        let sha1 = self.uses.remove(last_use)?;
        self.last_use += 1;
        *last_use = self.last_use;
        self.uses.insert(self.last_use, sha1);
        Some(script)
    }

    /// Compiles a text, unless it is known. Returns its SHA-1.
    ///
    /// # Errors
    /// The reply for the client, with the message of the compiler.
    pub(super) fn load(&mut self, text: &[u8]) -> Result<String, String> {
        let sha1 = self.sha1_of(text);
        if self.get(&sha1).is_some() {
            return Ok(sha1);
        }
        let script = Bytecode::of_script(text)
            .map_err(|why| format!("ERR Error compiling script: {why}"))?;

        self.bytes += script.len() + OVERHEAD;
        while self.bytes > MAX_BYTES {
            let Some((_, unused)) = self.uses.pop_first() else { break };
            self.bytes -= self.scripts.remove(&unused).map_or(0, |(old, _)| old.len() + OVERHEAD);
        }

        self.last_use += 1;
        self.uses.insert(self.last_use, sha1.clone());
        self.scripts.insert(sha1.clone(), (script, self.last_use));
        Ok(sha1)
    }

    fn sha1_of(&mut self, text: &[u8]) -> String {
        if let Some((last, sha1)) = &self.last_text
            && last == text
        {
            return sha1.clone();
        }
        let sha1 = sha1_hex(text);
        self.last_text = Some((text.to_vec(), sha1.clone()));
        sha1
    }
}

#[test]
fn the_least_recently_used_scripts_make_room() {
    let mut cache = Cache::default();
    let in_use = cache.load(b"return 1").expect("valid");
    let load = |number| {
        assert!(cache.get(&in_use).is_some(), "after {number} others");
        cache.load(format!("return '{number:16000}'").as_bytes()).expect("valid")
    };
    let digests: Vec<String> = (0..200).map(load).collect();
    let kept = digests.iter().skip_while(|sha1| !cache.scripts.contains_key(*sha1)).count();
    assert!((120..132).contains(&kept) && cache.scripts.len() == kept + 1, "{kept}");
}
