//! The random distribution that plans draw from.

/// Draws a number from a log-uniform distribution: each order of magnitude is equally likely.
pub(crate) fn between(random: &mut fastrand::Rng, least: f64, most: f64) -> f64 {
    least * (most / least).powf(random.f64())
}
