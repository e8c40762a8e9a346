//! Estimates the memory of any command, query or reply from its encoding.

use postcard::ser_flavors::Flavor;
use serde::Serialize;

/// The memory of each number besides its bytes. A string is encoded in two pieces, its length and
/// its bytes, which together cover its pointer and its allocation.
const PIECE: u64 = 24;

struct Weight(u64);

impl Flavor for Weight {
    type Output = u64;

    #[inline]
    fn try_push(&mut self, _: u8) -> postcard::Result<()> {
        self.0 += 1;
        Ok(())
    }

    #[inline]
    fn try_extend(&mut self, bytes: &[u8]) -> postcard::Result<()> {
        self.0 += PIECE + bytes.len() as u64;
        Ok(())
    }

    fn finalize(self) -> postcard::Result<u64> {
        Ok(self.0)
    }
}

/// Returns the estimated memory of a value in bytes. It decides which replies sessions keep, so it is
/// a part of the meaning of the log.
pub fn weigh(value: &impl Serialize) -> u64 {
    // A value without an encoding cannot reach another server either.
    postcard::serialize_with_flavor(value, Weight(0)).unwrap_or(0)
}

#[test]
fn weights_stay_as_they_are() {
    assert_eq!(
        [weigh(&true), weigh(&300_u64), weigh(&"abc"), weigh(&vec![""; 9])],
        [1, 26, 52, 466]
    );
}
