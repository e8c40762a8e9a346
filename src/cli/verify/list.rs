//! `quorate list`: prints the names that other commands accept.

use crate::cli::input::stories::ALIASES;
use crate::cli::report::properties::described;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::terminal::print;
use crate::cli::shell::text::{grouped, labelled};
use crate::cli::shell::values::one_of;
use crate::cli::verify::check::arguments::QUORUM_WITHOUT_LEADER;
use quorate_explorer::stories;
use quorate_models::{Engine, ModelCheck, NAMED, Named};
use quorate_specification::{GOALS, GUARDS};

/// List models, properties, goals, guards and stories
#[derive(clap::Args)]
pub(crate) struct ListArguments {
    /// List only these names [default: all kinds]
    #[arg(value_name = "KIND", value_parser = one_of(SECTIONS))]
    kind: Option<Section>,
}

/// Returns the names of one kind, below their heading.
type Section = fn() -> String;

const SECTIONS: [(&str, Section); 5] = [
    ("models", models),
    ("properties", properties),
    ("goals", goals),
    ("guards", guards),
    ("stories", story_titles),
];

pub(crate) fn run(arguments: &ListArguments) -> Result<Exit, Failure> {
    let all = || SECTIONS.map(|(_, section)| section()).join("\n");
    print(&arguments.kind.map_or_else(all, |section| section()))?;
    Ok(Exit::Holds)
}

fn models() -> String {
    let mut out = format!(
        "Models and their states, for {QUORATE} check MODEL. Those with * use the covering search,\n\
         and those with + the product search, which counts groups:\n",
    );
    let purpose = "a register with quorums and no leader, which returns stale data";
    let models = NAMED.iter().map(|model| (model.name, states(model), model.purpose));
    for (name, states, purpose) in models.chain([(QUORUM_WITHOUT_LEADER, String::new(), purpose)]) {
        out.push_str(&labelled(&format!("{name:21} {states:>11}"), 33, purpose));
    }
    out
}

fn properties() -> String {
    let mut out = format!("Properties, for {QUORATE} check --property NAME:\n");
    for (name, text) in described() {
        out.push_str(&labelled(name, 18, &text));
    }
    out
}

fn goals() -> String {
    let mut out = format!("Goals, for {QUORATE} show GOAL:\n");
    let width = GOALS.iter().map(|goal| goal.name.len()).max().unwrap_or(0);
    for goal in GOALS {
        out.push_str(&labelled(goal.name, width, goal.reading));
    }
    out
}

fn guards() -> String {
    let mut out = String::from(
        "Guards of the abstract protocol. Every such action exercises them, except as noted:\n",
    );
    let width = GUARDS.iter().map(|guard| guard.full_name.len()).max().unwrap_or(0);
    for guard in GUARDS {
        let except = guard.vacuity.map(|vacuity| format!(" Except if {}.", vacuity.reading()));
        let text = format!("{}{}", guard.reading, except.unwrap_or_default());
        out.push_str(&labelled(guard.full_name, width, &text));
    }
    out
}

fn story_titles() -> String {
    let mut out = format!("Stories, for {QUORATE} replay STORY:\n");
    let stories = stories();
    let width = stories.iter().map(|story| story.name().len()).max().unwrap_or(0);
    for (alias, name) in ALIASES {
        out.push_str(&labelled(alias, width, &format!("Short for {name}.")));
    }
    out.extend(stories.iter().map(|story| labelled(story.name(), width, story.title())));
    out
}

/// Returns the recorded number of states of the default search.
fn states(model: &Named) -> String {
    let mark = match ModelCheck::named(model).chosen_engine() {
        Engine::Covering => "*",
        Engine::Product => "+",
        _ => "",
    };
    format!("{mark}{}", model.recorded_by_default().map_or_else(String::new, grouped))
}
