//! Samples two systems in turns, so that other programs on the machine disturb both alike.

/// Samples the sides 0 and 1 in pairs. Each pair begins with the side that ended the previous one.
pub(super) fn alternate<T>(
    pairs: usize,
    mut sample: impl FnMut(usize) -> Result<T, String>,
) -> Result<Vec<[T; 2]>, String> {
    let pair = |number: usize| {
        let first = number % 2;
        let (one, other) = (sample(first)?, sample(1 - first)?);
        Ok(if first == 0 { [one, other] } else { [other, one] })
    };
    (0..pairs).map(pair).collect()
}
