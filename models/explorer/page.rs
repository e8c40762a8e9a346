//! Builds the page as one self-contained HTML file.
//!
//! There is no build step, so `cargo run` needs no node. The page fetches nothing from elsewhere.

use crate::run::Run;
use crate::steps::{Steps, own};
use crate::stories::stories;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD, Engine};
use miniz_oxide::deflate::compress_to_vec;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use quorate_cluster::CollectMap;
use quorate_specification::custom::Properties;
use quorate_specification::{ASSERTIONS, COUPLED, GOALS, PROPERTIES, REFINEMENT};
use serde_json::{Value, json};

const HTML: &str = include_str!("page/index.html");
const STYLE: &str = concat!(include_str!("page/style.css"), include_str!("page/picture.css"));

/// The length of the JSON of a run above which a page holds it deflated, in bytes.
const MAX_PLAIN: usize = 256 << 10;

/// The level of deflate. It shrinks a long run to a tenth or less.
const LEVEL: u8 = 3;

/// The scenario in which nothing has happened yet.
pub const NEW_RUN: &str = "scenario version=1\nsetting servers=3 network=faulty\nend\n";

/// The modules of the page. They import each other as `quorate/NAME`.
const MODULES: &[(&str, &str)] = &[
    ("elements", include_str!("page/elements.js")),
    ("menu", include_str!("page/menu.js")),
    ("link", include_str!("page/link.js")),
    ("text_file", include_str!("page/text_file.js")),
    ("notation", include_str!("page/notation.js")),
    ("core_worker", include_str!("page/core_worker.js")),
    ("web_assembly", include_str!("page/web_assembly.js")),
    ("core", include_str!("page/core.js")),
    ("frames", include_str!("page/frames.js")),
    ("choices", include_str!("page/choices.js")),
    ("stopping", include_str!("page/stopping.js")),
    ("run", include_str!("page/run.js")),
    ("fold", include_str!("page/fold.js")),
    ("actions", include_str!("page/actions.js")),
    ("members", include_str!("page/members.js")),
    ("log", include_str!("page/log.js")),
    ("messages", include_str!("page/messages.js")),
    ("servers", include_str!("page/servers.js")),
    ("network", include_str!("page/network.js")),
    ("own", include_str!("page/own.js")),
    ("step", include_str!("page/step.js")),
    ("connectivity", include_str!("page/connectivity.js")),
    ("cutting", include_str!("page/cutting.js")),
    ("picture_layout", include_str!("page/picture_layout.js")),
    ("picture_control", include_str!("page/picture_control.js")),
    ("picture_symbols", include_str!("page/picture_symbols.js")),
    ("picture_nodes", include_str!("page/picture_nodes.js")),
    ("picture_links", include_str!("page/picture_links.js")),
    ("picture_messages", include_str!("page/picture_messages.js")),
    ("picture_client", include_str!("page/picture_client.js")),
    ("picture_motion", include_str!("page/picture_motion.js")),
    ("picture", include_str!("page/picture.js")),
    ("stage", include_str!("page/stage.js")),
    ("compact_rows", include_str!("page/compact_rows.js")),
    ("scheduler", include_str!("page/scheduler.js")),
    ("narration", include_str!("page/narration.js")),
    ("caption", include_str!("page/caption.js")),
    ("player", include_str!("page/player.js")),
    ("next", include_str!("page/next.js")),
    ("notices", include_str!("page/notices.js")),
    ("keys", include_str!("page/keys.js")),
    ("search_answer", include_str!("page/search_answer.js")),
    ("search", include_str!("page/search.js")),
    ("toolbar", include_str!("page/toolbar.js")),
    ("drawing", include_str!("page/drawing.js")),
    ("history", include_str!("page/history.js")),
    ("main", include_str!("page/main.js")),
    ("live_servers", include_str!("page/live_servers.js")),
    ("live_history", include_str!("page/live_history.js")),
    ("live", include_str!("page/live.js")),
];

/// Returns a page on which a run can be viewed without a server.
pub fn report(name: &str, run: &Run) -> String {
    saved(name, &run.into())
}

/// Returns a page on which a run of any length can be viewed without a server.
pub fn saved(name: &str, run: &Steps) -> String {
    of_run(name, run, "saved", &[])
}

/// Returns a page with a run of another implementation, which has no scenario.
///
/// `about` has a title and paragraphs, `frames` have the form of those in [`Steps`], and `rules`
/// are the names and meanings of what was checked. `custom` has the properties of the user, and
/// `is_incomplete` says that the check has no verdict.
pub fn foreign<'a>(
    about: &[String],
    frames: &[Value],
    rules: impl Iterator<Item = (&'a str, &'a str)>,
    custom: &Properties,
    is_incomplete: bool,
) -> String {
    let rules = rules.map(|(name, reading)| json!({ "name": name, "reading": reading }));
    let data = json!({
        "name": "trace",
        "mode": "foreign",
        "run": {
            "heading": [], "about": about, "expected": null, "frames": frames,
            "own": own(custom, None), "incomplete": is_incomplete,
        },
        "properties": rules.collect::<Vec<Value>>(),
        "goals": [],
        "stories": [],
    });
    page("main", &data, &[])
}

/// Returns the page for a user who steps through the core with a server.
pub(crate) fn served(name: &str, run: &Steps) -> String {
    of_run(name, run, "served", &[])
}

/// Returns the page of the live servers.
pub(crate) fn live() -> String {
    page("live", &json!({}), &[])
}

/// Returns a page that needs no server to step through the core. `core` is the program
/// `explorer-core` in WebAssembly.
pub fn standalone(core: &[u8]) -> String {
    let run = Steps::of(NEW_RUN).expect("the scenario is constant and valid");
    of_run("Step through Raft", &run, "served", core)
}

fn of_run(name: &str, run: &Steps, mode: &str, core: &[u8]) -> String {
    let goals = GOALS
        .iter()
        .map(|goal| json!({ "name": goal.name, "chapter": goal.chapter, "reading": goal.reading }));
    let run: Value = match run.json.len() <= MAX_PLAIN {
        true => serde_json::from_str(&run.json).expect("steps are JSON"),
        false => BASE64_URL_SAFE_NO_PAD.encode(compress_to_vec(run.json.as_bytes(), LEVEL)).into(),
    };
    let data = json!({
        "name": name,
        "mode": mode,
        "run": run,
        "properties": properties(),
        "goals": goals.collect::<Vec<Value>>(),
        "stories": if mode == "served" { stories() } else { Vec::new() },
    });
    page("main", &data, core)
}

/// Returns a page that begins with a module and receives this data.
fn page(module: &str, data: &Value, core: &[u8]) -> String {
    let modules = MODULES.iter().map(|(name, text)| {
        // Browser debuggers show this name.
        let text = format!("{text}\n//# sourceURL={name}.js\n");
        let text = utf8_percent_encode(&text, NON_ALPHANUMERIC);
        let url = format!("data:text/javascript;charset=utf-8,{text}");
        (format!("quorate/{name}"), Value::from(url))
    });
    let imports = json!({ "imports": modules.collect_map::<serde_json::Map<_, _>>() });
    HTML.replace("/*STYLE*/", STYLE)
        .replace("/*IMPORTS*/", &in_script(&imports))
        .replace("/*MODULE*/", module)
        .replace("/*CORE*/", &BASE64_STANDARD.encode(core))
        .replace("/*DATA*/", &in_script(data))
}

/// Returns everything that is checked after each action.
fn properties() -> Vec<Value> {
    let properties =
        PROPERTIES.iter().map(|property| (property.name, property.reading, property.citation));
    let others = [
        (REFINEMENT, "Each step performs actions of the abstract protocol.", ""),
        (COUPLED, "The servers agree with the state of the abstract protocol.", ""),
        (ASSERTIONS, "No assertion of a server fails.", ""),
    ];
    let all = properties.chain(others).map(|(name, reading, citation)| {
        json!({ "name": name, "reading": reading, "citation": citation })
    });
    all.collect()
}

/// Returns JSON that cannot end the script element around it.
fn in_script(value: &Value) -> String {
    value.to_string().replace('<', "\\u003c")
}

#[cfg(test)]
mod tests {
    use super::STYLE;
    use crate::Run;
    use crate::stories::stories;
    use quorate_cluster::ActionKind;

    const NOTATION: &str = include_str!("page/notation.js");
    const SYMBOLS: &str = include_str!("page/picture_symbols.js");

    #[test]
    fn every_action_role_and_message_has_a_picture() {
        for action in ActionKind::all().map(ActionKind::name) {
            assert!(NOTATION.contains(&format!("\n    {action}: () => ")), "{action}");
        }
        for story in stories() {
            let run = Run::of(&story.text).expect("a scenario");
            for frame in run.frames.iter().map(|step| &step.frame) {
                for kind in frame.messages.iter().map(|message| &message.kind) {
                    assert!(NOTATION.contains(&format!("\n  {kind}: [")), "{kind}");
                    assert!(SYMBOLS.contains(&format!("case \"{kind}\":")), "{kind}");
                }
                for role in frame.servers.iter().flatten().map(|server| server.role) {
                    assert!(STYLE.contains(&format!(".{role}")), "{role}");
                }
            }
        }
    }
}
