//! Produces the steps of a scenario.

use super::documents::Documents;
use super::step::Step;
use crate::cli::shell::exit::{Exit, Failure};
use quorate_cluster::{Action, Server};
use quorate_explorer::Notes;
use quorate_specification::{AbridgedFrame, CheckedCluster, Scenario, abridged_frames, guarded};

/// Runs a scenario. Frames have the actions, lines and violations, but no whole logs. So a second
/// cluster repeats the actions.
///
/// Frames check all properties, whichever the user has selected. The steps keep only the violations
/// of the `marked` ones.
pub(super) fn export(
    text: &str,
    marked: &[&str],
    documents: &mut Documents<'_>,
) -> Result<(), Failure> {
    let fail = |error| Failure::new(Exit::BadData, error);
    let scenario = Scenario::parse(text).map_err(fail)?;
    let (mut notes, mut note) = (Notes::of(text), Vec::<String>::new());
    let mut cluster = CheckedCluster::begin(&scenario).cluster().clone();
    let (mut number, mut known) = (0, Vec::new());
    let frames = abridged_frames(&scenario, |AbridgedFrame { mut frame, marks, .. }| {
        let action = frame.action.and_then(|text| text.parse::<Action>().ok());
        if let Some(action) = &action {
            let parameters = scenario.setup_at(frame.line).parameters;
            // The action is possible, and the frame reports a failed assertion.
            let _ = guarded(|| cluster.perform(&parameters, action));
        }
        frame
            .violated
            .retain(|(property, _)| marked.contains(property) && !known.contains(property));
        known.extend(frame.violated.iter().map(|(property, _)| *property));
        note.extend(notes.before(frame.line));
        for (line, _) in &marks {
            documents.mark(line);
        }
        documents.add(&Step {
            number,
            action: action.as_ref(),
            note: (!note.is_empty()).then(|| note.join(". ")).as_deref(),
            servers: &cluster.servers.iter().collect::<Vec<&Server>>(),
            history: &cluster.history,
            violated: &frame.violated,
        });
        note = marks.into_iter().map(|(_, meaning)| meaning).collect();
        number += 1;
        Ok(())
    });
    frames.map(drop).map_err(fail)
}
