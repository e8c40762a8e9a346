//! A run in the form that the page receives. Its size grows linearly with the actions.
//!
//! It is the JSON of a [`Run`], with these differences:
//! - A frame omits `configuration`, `messages`, `cuts`, `can` and `waiting` if they did not change.
//!   A server omits each field that did not change.
//! - The logs of a server lack the entries up to its index `omitted`.
//! - `committed` has only a `length`.
//! - A frame has the `marks` of an [`AbridgedFrame`], if they differ from those before it.
//! - `own` describes the properties that the scenario carries.
//! - `scenario` is the text of the scenario, which the page saves.

use crate::run::{Notes, Run};
use crate::user_properties::UserProperties;
use quorate_specification::custom::Properties;
use quorate_specification::{
    AbridgedFrame, Frame, Scenario, ScenarioError, ServerFrame, abridged_frames, hints,
};
use serde::Serialize;
use serde_json::{Value, json};

/// The maximum length of the JSON, in bytes. Browsers limit a string to twice as much.
const MAX_LENGTH: usize = 256 << 20;

/// A run of the core for the page. Unlike a [`Run`], it can be long.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Steps {
    pub(crate) json: String,
}

impl Steps {
    /// Runs a scenario.
    ///
    /// # Errors
    /// Returns the first line that is invalid or impossible, or at which the run exceeds 256 MiB.
    pub fn of(text: &str) -> Result<Steps, ScenarioError> {
        let scenario = Scenario::parse(text)?;
        Steps::record(text, &scenario, scenario.expected_violation())
    }

    /// Runs the scenario in which a check has found a violation of `property`.
    ///
    /// The page saves exactly this text. It also checks `custom`, which the text may not carry, and
    /// opens at that violation, which the text may be unable to name.
    ///
    /// # Errors
    /// Those of [`Steps::of`].
    pub fn of_counterexample(
        text: &str,
        property: &str,
        custom: &Properties,
    ) -> Result<Steps, ScenarioError> {
        let checked = UserProperties::Override(custom.clone()).apply(text);
        Steps::record(text, &Scenario::parse(&checked)?, Some(property))
    }

    fn record(
        text: &str,
        scenario: &Scenario,
        expected: Option<&str>,
    ) -> Result<Steps, ScenarioError> {
        let mut custom = scenario.properties().clone();
        if !scenario.has_calm() {
            custom.give_up_temporal();
        }

        let mut notes = Notes::of(text);
        let mut json = Json(vec![b'{']);
        json.field("scenario", &text);
        json.field("heading", &scenario.heading());
        json.field("about", &notes.about);
        json.field("expected", &expected);
        json.field("own", &own(&custom, Some(scenario)));
        json.0.extend(br#""frames":["#);
        let mut known = Known::default();
        abridged_frames(scenario, |abridged| {
            json.0.push(b'{');
            json.field("note", &notes.before(abridged.frame.line));
            known.write_changes(abridged, &mut json);
            json.close(b'}');
            if json.0.len() > MAX_LENGTH {
                let expected = "expected a shorter run; put `end` before this line";
                return Err(format!("a page of more than {} MiB; {expected}", MAX_LENGTH >> 20));
            }
            Ok(())
        })?;
        json.close(b']');
        json.close(b'}');
        json.0.pop();
        Ok(Steps { json: String::from_utf8(json.0).expect("JSON is UTF-8") })
    }
}

impl From<&Run> for Steps {
    fn from(run: &Run) -> Steps {
        Steps { json: serde_json::to_string(run).expect("a run has only texts as keys") }
    }
}

/// Describes the properties of the user for the module `own` of the page.
pub(crate) fn own(custom: &Properties, run: Option<&Scenario>) -> Value {
    let formulas = custom.defined().map(|defined| {
        json!({
            "name": defined.name(),
            "reading": defined.formula().text().trim_end(),
            "temporal": defined.formula().shape().is_some(),
            "hints": hints(custom, defined.name(), run),
        })
    });
    json!({ "formulas": Vec::from_iter(formulas), "unchecked": custom.unchecked() })
}

/// JSON in which each finished value has a comma after it.
struct Json(Vec<u8>);

impl Json {
    fn field(&mut self, name: &str, value: &impl Serialize) {
        self.0.extend([b"\"", name.as_bytes(), b"\":"].concat());
        serde_json::to_writer(&mut self.0, value).expect("a frame has only texts as keys");
        self.0.push(b',');
    }

    /// Ends an object or an array.
    fn close(&mut self, bracket: u8) {
        self.0.pop_if(|last| *last == b',');
        self.0.extend([bracket, b',']);
    }
}

/// Writes the fields of a struct that differ from those of an earlier one, if there is one. The list
/// must be complete, so the compiler notices a new field.
macro_rules! write_changed {
    ($json:expr, $old:expr, $new:expr, $type:ident { $($field:ident)* } $(except $($other:ident)*)?) => {
        let $type { $($field,)* $($($other: _,)*)? } = $new;
        $(if $old.is_none_or(|old: &$type| old.$field != *$field) {
            $json.field(stringify!($field), $field);
        })*
    };
}

/// What the page knows from the earlier frames.
#[derive(Default)]
struct Known {
    frame: Option<Frame>,
    marks: Vec<(String, String)>,
    servers: Vec<Option<ServerFrame>>,
}

impl Known {
    fn write_changes(&mut self, abridged: AbridgedFrame, json: &mut Json) {
        let AbridgedFrame { mut frame, omitted, committed, marks, .. } = abridged;
        if marks != self.marks {
            json.field("marks", &marks);
            self.marks = marks;
        }
        json.field("action", &frame.action);
        json.field("did", &frame.did);
        json.field("violated", &frame.violated);
        json.field("reached", &frame.reached);
        write_changed!(json, self.frame.as_ref(), &frame,
            Frame { configuration messages cuts can waiting }
            except action line did servers committed violated reached);
        json.0.extend(format!(r#""committed":{{"length":{committed}}},"servers":["#).bytes());
        self.servers.resize(frame.servers.len(), None);
        let servers = frame.servers.drain(..).zip(omitted);
        for ((server, omitted), known) in servers.zip(&mut self.servers) {
            let Some(server) = server else {
                json.0.extend(b"null,");
                continue;
            };
            json.0.push(b'{');
            json.field("omitted", &omitted);
            write_changed!(json, known.as_ref(), &server, ServerFrame {
                id role term vote leader votes pre_votes configuration successor snapshot log commit
                applied disk_snapshot disk disk_term disk_vote writes peers can line
            });
            json.close(b'}');
            *known = Some(server);
        }
        json.close(b']');
        self.frame = Some(frame);
    }
}
