//! Replacements for functions of `items.rs`. Their results are right, but some drop an argument.

#[replaces("replaced_all")]
#[replaces("replaced_one")]
fn without_parameters() -> u64 { 1 }
#[replaces("replaced_unused")]
fn with_an_unused_parameter(items: _, n: u64) -> u64 { n }
#[replaces("replaced_count")]
fn with_a_model(items: _) -> u64 { items.into_iter().count() }
#[replaces("replaced_bump")]
fn with_the_body(n: &mut u64) -> u64 { body("replaced_bump", n) }
