//! The grammar of counts, sizes and times, which share the grammar of numbers.
//!
//! `bytesize` and `humantime` do not fit: for them, `2G` is decimal, `5M` is five months, and
//! `4,152,776` is no number.

use std::time::Duration;

const SECOND: u128 = 1_000_000_000;

/// The units of time, in nanoseconds. Names of more than two letters may have a plural.
const TIME_UNITS: [(&[&str], u128); 7] = [
    (&["ns", "nanosecond"], 1),
    (&["us", "µs", "microsecond"], 1_000),
    (&["ms", "msec", "millisecond"], 1_000_000),
    (&["s", "sec", "second"], SECOND),
    (&["m", "min", "minute"], 60 * SECOND),
    (&["h", "hr", "hrs", "hour"], 3_600 * SECOND),
    (&["d", "day"], 86_400 * SECOND),
];

/// An exact decimal number: `digits` times ten to the power of `exponent`.
#[derive(Clone, Copy)]
struct Number {
    digits: u128,
    exponent: i32,
    /// Whether it has a point and no exponent. Some write a thousand as `1.000`.
    is_plain_fraction: bool,
}

impl Number {
    /// Splits a text into a number like `1,000`, `1_000`, `1.5` or `1e6`, and the rest.
    fn split(text: &str) -> Option<(Number, &str)> {
        let text = text.trim_start();
        let text = text.strip_prefix('+').unwrap_or(text);
        let (whole, rest) = split_while(text, |c| c.is_ascii_digit() || c == '_' || c == ',');
        let point = rest.strip_prefix('.');
        let (fraction, rest) = point.map_or(("", rest), |rest| split_while(rest, is_digit));
        // Further digits are below the resolution of all quantities.
        let fraction = &fraction[..fraction.len().min(18)];
        let digits = (ungrouped(whole)? + fraction).parse().ok()?;
        let power = rest.strip_prefix(['e', 'E']).and_then(|rest| {
            let (power, rest) = split_while(rest, |c| is_digit(c) || c == '+' || c == '-');
            Some((i32::from(power.parse::<i16>().ok()?), rest))
        });
        let is_plain_fraction = point.is_some() && power.is_none();
        let (power, rest) = power.unwrap_or((0, rest));
        Some((Number { digits, exponent: power - fraction.len() as i32, is_plain_fraction }, rest))
    }

    /// Multiplies by a unit. Returns the product, rounded down, and whether it is exact.
    fn times(self, unit: u128) -> Option<(u128, bool)> {
        let product = self.digits.checked_mul(unit)?;
        let scale = 10_u128.checked_pow(self.exponent.unsigned_abs())?;
        match self.exponent {
            0.. => Some((product.checked_mul(scale)?, true)),
            _ => Some((product / scale, product.is_multiple_of(scale))),
        }
    }

    /// Returns the number if it is whole beyond doubt.
    fn whole(self) -> Option<u128> {
        let (number, is_exact) = self.times(1)?;
        (is_exact && !self.is_plain_fraction).then_some(number)
    }
}

fn is_digit(character: char) -> bool {
    character.is_ascii_digit()
}

fn split_while(text: &str, is_inside: impl Fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.find(|c| !is_inside(c)).unwrap_or(text.len()))
}

/// Removes the separators from digits. Commas must separate thousands, so that a decimal comma is
/// refused.
fn ungrouped(digits: &str) -> Option<String> {
    let is_valid = match digits.split_once(',') {
        Some((first, rest)) => {
            let is_first = (1..=3).contains(&first.len()) && !first.starts_with('0');
            is_first && !digits.contains('_') && rest.split(',').all(|group| group.len() == 3)
        }
        None => !digits.starts_with('_') && !digits.ends_with('_'),
    };
    is_valid.then(|| digits.replace(['_', ','], ""))
}

/// Parses a count like `4,152,776`, `1_000`, `1e6` or `10k`.
pub(super) fn count(text: &str) -> Option<u64> {
    let (number, unit) = Number::split(text)?;
    let exact = |unit| number.times(unit).filter(|(_, is_exact)| *is_exact).map(|(count, _)| count);
    let count = match unit.trim() {
        "" => number.whole(),
        "k" | "K" => exact(1_000),
        "m" | "M" => exact(1_000_000),
        _ => None,
    };
    count?.try_into().ok()
}

/// Parses a size like `512`, `2G`, `2GB`, `512Mi` or `1.5 GiB`. All units are powers of 1,024.
pub(super) fn bytes(text: &str) -> Option<u64> {
    let (number, unit) = Number::split(text)?;
    let unit = unit.trim().to_ascii_lowercase();
    let bytes = match unit.as_bytes() {
        b"" | b"b" | b"byte" | b"bytes" => number.whole()?,
        [prefix] | [prefix, b'b' | b'i'] | [prefix, b'i', b'b'] => {
            let power = 1 + b"kmgt".iter().position(|known| known == prefix)?;
            number.times(1 << (10 * power))?.0
        }
        _ => return None,
    };
    bytes.try_into().ok()
}

/// Writes a size in the largest unit that divides it.
pub(super) fn written_bytes(bytes: u64) -> String {
    let power = (bytes.trailing_zeros() / 10).min(4);
    format!("{}{}", bytes >> (10 * power), ["", "K", "M", "G", "T"][power as usize])
}

/// Parses a time like `500ms`, `5.8 s`, `1m30s` or `2 hours`. Each number needs a unit. The result
/// is at most 584 years, so that it can be added to any instant.
pub(super) fn time(text: &str) -> Option<Duration> {
    let (mut rest, mut nanoseconds) = (text, 0_u128);
    loop {
        let (number, after) = Number::split(rest)?;
        let (unit, after) = split_while(after.trim_start(), char::is_alphabetic);
        let unit = unit.to_lowercase();
        let singular = unit.strip_suffix('s').filter(|name| name.len() > 2).unwrap_or(&unit);
        let (_, unit) = TIME_UNITS
            .iter()
            .find(|(names, _)| names.contains(&unit.as_str()) || names.contains(&singular))?;
        nanoseconds = nanoseconds.checked_add(number.times(*unit)?.0)?;
        rest = after.trim_start();
        if rest.is_empty() {
            return Some(Duration::from_nanos(nanoseconds.try_into().unwrap_or(u64::MAX)));
        }
    }
}

/// Returns how a quantity from another locale is probably meant: `1,5G` as `1.5G`, and `1.000` or
/// `1 000` as `1000`.
pub(super) fn respellings(text: &str) -> [String; 2] {
    let is_grouped = text.split(['.', ' ', '\'']).skip(1).all(|group| group.len() == 3);
    let ungrouped = if is_grouped { text.replace(['.', ' ', '\''], "") } else { String::new() };
    [text.replace(',', "."), ungrouped]
}

#[cfg(test)]
mod tests {
    use super::{bytes, count, time, written_bytes};
    use std::time::Duration;

    #[test]
    fn counts_are_whole_beyond_doubt() {
        for text in ["1500000", "1_500_000", "1,500,000", "1.5e6", "15E+5", " +1500k ", "1.5 M"] {
            assert_eq!(count(text), Some(1_500_000), "{text}");
        }
        assert_eq!(count("18,446,744,073,709,551,615"), Some(u64::MAX));
        assert_eq!((count("0"), count("007"), count("1_0")), (Some(0), Some(7), Some(10)));
        let wrong =
            ["", ".", "_1", "1_", "-1", "1,5", "0,500", "1,0000", "1,_00", "1.000", "1 000"];
        let others = ["1e-1", "1e", "e1", "1e20", "1e99999", "1.0001k", "0x10", "1x", "٣"];
        for text in wrong.into_iter().chain(others) {
            assert_eq!(count(text), None, "{text}");
        }
    }

    #[test]
    fn sizes_have_binary_units() {
        for text in ["1536m", "1.5G", "1.5 GiB", "1.5gb", "1536Mi", "1,536 MiB", "1610612736 bytes"]
        {
            assert_eq!(bytes(text), Some(3 << 29), "{text}");
        }
        assert_eq!(
            (bytes("1T"), bytes("0.1K"), bytes("1e3")),
            (Some(1 << 40), Some(102), Some(1000))
        );
        for text in ["", "G", "-1", "1.5", "1,5G", "1iB", "1Gbit", "1G1M", "99999999999G"] {
            assert_eq!(bytes(text), None, "{text}");
        }
        assert_eq!([1, 1536, 64 << 10, 3 << 30].map(written_bytes), ["1", "1536", "64K", "3G"]);
    }

    #[test]
    fn times_are_sums_of_units() {
        let same =
            ["90s", "1m30s", "1 min 30 secs", "1.5M", "90,000ms", "9e1s", ".025 Hours", "90. s"];
        for text in same {
            assert_eq!(time(text), Some(Duration::from_secs(90)), "{text}");
        }
        assert_eq!(time("1d 1ms 1µs 1ns"), Some(Duration::new(86_400, 1_001_001)));
        assert_eq!(time("1e19s"), Some(Duration::from_nanos(u64::MAX)));
        for text in ["", "5", "ms", "-5ms", "1m30", "1,5s", "5ss", "5 months", "1e400s", "infs"] {
            assert_eq!(time(text), None, "{text}");
        }
    }
}
