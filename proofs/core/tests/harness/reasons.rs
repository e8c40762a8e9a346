//! Hypotheses with and without a valid reason. Only the first step may hold.

#[step]
fn early() {
    let number = any::<u64>();
    given("small", number < 5);
    goal("it stays small", double(number) < 10);
    proved_by("early", number < 10);
}

#[step]
fn late() {
    given("small", double(any::<u64>()) < 10);
}

#[step]
fn without_a_step() {
    proved_by("early missing", false);
}

/// Both merged cases give their fresh value the same name.
fn small_or_large(is_small: bool) -> _ {
    if is_small { any::<((u32,),)>().0.0 } else { any::<((u64,),)>().0.0 }
}

/// The range of one case must not apply to the other. This relies on an error of z3.
#[step]
fn clash_of_fresh_names() {
    goal("each u64 fits into a u32", small_or_large(any::<bool>()) <= 4_294_967_295);
}
