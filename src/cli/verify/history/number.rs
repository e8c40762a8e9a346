//! Gives each number one spelling, so that numbers of any size can be compared as texts.

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// The number of significant digits that identifies a double.
const DOUBLE_DIGITS: usize = 17;

/// The value of the field `time`, with 18 decimal places. A double would round nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Time(i128);

impl Time {
    /// Converts a timestamp of RFC 3339, or a decimal number without an exponent.
    pub(super) fn of(text: &str) -> Option<Time> {
        if let Ok(timestamp) = OffsetDateTime::parse(text, &Rfc3339) {
            // Nanoseconds have nine of the 18 decimal places.
            return Some(Time(timestamp.unix_timestamp_nanos() * 1_000_000_000));
        }

        let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
        if whole.is_empty() {
            return None;
        }
        format!("{whole}{fraction:0<18.18}").parse().ok().map(Time)
    }
}

/// Returns the spelling of a valid number. Its type does not count, so 1.0 and 1N are 1.
pub(super) fn canonical(word: &str) -> Option<String> {
    let sign = if word.starts_with('-') { "-" } else { "" };
    let word = word.trim_start_matches(['+', '-']);
    let in_radix = |digits, radix| decimal(&u128::from_str_radix(digits, radix).ok()?.to_string());
    let magnitude = if let Some(("0", digits)) = word.split_once(['x', 'X']) {
        in_radix(digits.strip_suffix('N').unwrap_or(digits), 16)?
    } else if let Some((radix, digits)) = word.split_once(['r', 'R']) {
        in_radix(digits, radix.parse().ok().filter(|radix| (2..=36).contains(radix))?)?
    } else if let Some((numerator, denominator)) = word.split_once('/') {
        format!("{}/{}", decimal(numerator)?, decimal(denominator)?)
    } else if let Some(exact) = word.strip_suffix('M') {
        decimal(exact)?
    } else {
        let exact = decimal(word.strip_suffix('N').unwrap_or(word))?;
        let digits = exact.split('e').next()?.replace('.', "").trim_matches('0').len();
        let is_double =
            digits <= DOUBLE_DIGITS && (exact.contains('.') || word.contains(['e', 'E']));
        // Printers of doubles disagree on the last digits, as in 0.10000000000000001.
        match word.parse::<f64>() {
            Ok(double) if is_double && double.is_normal() => decimal(&double.to_string())?,
            _ => exact,
        }
    };
    Some(if magnitude == "0" { magnitude } else { format!("{sign}{magnitude}") })
}

/// Like [`canonical`], but an integer, a double and an exact decimal differ, as they do in EDN.
pub(super) fn typed(word: &str) -> Option<String> {
    let number = canonical(word)?;
    Some(match () {
        () if word.contains(['x', 'X', 'r', 'R']) => number,
        () if word.ends_with('M') => number + "M",
        () if !word.contains(['.', 'e', 'E']) => number,
        // A huge integer is spelled with a small e.
        () if number.contains('e') => number.replace('e', "E"),
        () => number + "e0",
    })
}

/// Removes needless zeros from a number without a sign, and a small exponent.
fn decimal(word: &str) -> Option<String> {
    let (mantissa, exponent) = word.split_once(['e', 'E']).unwrap_or((word, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all = [whole, fraction].concat();
    let shift = whole.len() as i64 - all.trim_end_matches('0').len() as i64;
    let exponent = i64::from(exponent.parse::<i32>().ok()?) + shift;
    let (digits, places) = (all.trim_matches('0'), exponent.unsigned_abs() as usize);
    Some(match exponent {
        _ if all.is_empty() || !all.bytes().all(|byte| byte.is_ascii_digit()) => return None,
        _ if digits.is_empty() => "0".into(),
        0..40 => [digits, &"0".repeat(places)].concat(),
        -40..0 => {
            let (whole, fraction) = digits.split_at(digits.len().saturating_sub(places));
            format!("{whole:0>1}.{fraction:0>places$}")
        }
        _ => format!("{digits}e{exponent}"),
    })
}

#[test]
fn huge_numbers_of_different_types_differ_and_stay_numbers() {
    let spelled = [&format!("1{:050}", 0), "1e50", "1e50M"].map(|word| typed(word).unwrap());
    assert_eq!(spelled, ["1e50", "1E50", "1e50M"]);
}
