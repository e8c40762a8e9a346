//! The kinds of hooks that the proof has, for the rows of `refused.txt` that try to evade them.

struct Hook(u64);

fn call_f(sample: _) {
    body("f", &mut Sample { queue: Hook(0), ..sample });
}

#[replaces("skipped_test")]
fn any_answer() -> bool {
    true
}

#[replaces("opaque")]
fn any_value() -> value {
    any::<value>()
}

struct Model {
    items: u64,
}

#[replaces("Modelled")]
type ModelOfIt = Model;

#[replaces("modelled")]
fn any_model() -> Model {
    Model { items: 0 }
}

#[parameter_of("Chunks")]
pub const SIZE: u64 = LIMIT;
