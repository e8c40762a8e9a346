//! `quorate list`: prints the names that other commands accept.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::terminal::print;
use crate::cli::shell::text::{grouped, labelled};
use crate::cli::verify::check::arguments::QUORUM_WITHOUT_LEADER;
use crate::cli::verify::properties::described;
use crate::cli::verify::stories::ALIASES;
use quorate_explorer::stories;
use quorate_models::{NAMED, Named};
use quorate_specification::{GOALS, GUARDS};

/// List models, properties, goals, guards and stories
#[derive(clap::Args)]
pub(crate) struct ListArguments {}

pub(crate) fn run() -> Result<Exit, Failure> {
    let mut out = format!(
        "Models and their states, for {QUORATE} check MODEL. Those with * use the covering search:\n",
    );
    let purpose = "a register with quorums and no leader, which returns stale data";
    let models = NAMED.iter().map(|model| (model.name, states(model), model.purpose));
    for (name, states, purpose) in models.chain([(QUORUM_WITHOUT_LEADER, String::new(), purpose)]) {
        out.push_str(&labelled(&format!("{name:21} {states:>11}"), 33, purpose));
    }
    out.push_str(&format!("\nProperties, for {QUORATE} check --property NAME:\n"));
    for (name, text) in described() {
        out.push_str(&labelled(name, 18, &text));
    }
    out.push_str(&format!("\nGoals, for {QUORATE} show GOAL:\n"));
    let width = GOALS.iter().map(|goal| goal.name.len()).max().unwrap_or(0);
    for goal in GOALS {
        out.push_str(&labelled(goal.name, width, goal.reading));
    }
    out.push_str(
        "\nGuards of the abstract protocol. Every such action exercises them, except as noted:\n",
    );
    let width = GUARDS.iter().map(|guard| guard.full_name.len()).max().unwrap_or(0);
    for guard in GUARDS {
        let except = guard.vacuity.map(|vacuity| format!(" Except if {}.", vacuity.reading()));
        let text = format!("{}{}", guard.reading, except.unwrap_or_default());
        out.push_str(&labelled(guard.full_name, width, &text));
    }
    out.push_str(&format!("\nStories, for {QUORATE} replay STORY:\n"));
    let stories = stories();
    let width = stories.iter().map(|story| story.name().len()).max().unwrap_or(0);
    for (alias, name) in ALIASES {
        out.push_str(&labelled(alias, width, &format!("Short for {name}.")));
    }
    out.extend(stories.iter().map(|story| labelled(story.name(), width, story.title())));
    print(&out)?;
    Ok(Exit::Holds)
}

/// Returns the recorded number of states of the default search.
fn states(model: &Named) -> String {
    let mark = if model.covers_by_default() { "*" } else { "" };
    format!("{mark}{}", model.recorded_by_default().map_or_else(String::new, grouped))
}
