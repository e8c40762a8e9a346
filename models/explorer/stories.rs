//! Presents the test scenarios as stories, ordered like a course.

use serde::Serialize;

/// A scenario that teaches something.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Story {
    /// The part of the course.
    chapter: &'static str,
    /// The lesson, in one sentence.
    title: &'static str,
    /// The name of the file in `tests/scenarios`.
    pub(crate) file: &'static str,
    /// The scenario, without the recorded results.
    pub(crate) text: String,
}

impl Story {
    /// Returns the name of its file, without the extension.
    pub fn name(&self) -> &'static str {
        self.file.trim_end_matches(".txt")
    }

    /// Returns the lesson, in one sentence.
    pub const fn title(&self) -> &'static str {
        self.title
    }

    /// Returns the scenario.
    pub fn text(&self) -> &str {
        &self.text
    }
}

macro_rules! chapters {
    ($($chapter:literal: $($name:literal)+;)+) => {
        const CHAPTERS: &[(&str, &[(&str, &str)])] = &[$(($chapter, &[$((
            concat!($name, ".txt"),
            include_str!(concat!(env!("QUORATE_SCENARIOS"), "/", $name, ".txt")),
        )),+])),+];
    };
}

chapters! {
    "The normal case":
        "failover";
    "Elections":
        "split_vote"
        "vote_refused_for_log"
        "longer_log_in_an_older_term"
        "stale_vote"
        "vote_kept_across_restart"
        "vote_lost_before_it_was_sent"
        "return_without_election"
        "pre_votes_across_terms";
    "Replication":
        "log_repair"
        "figure_7"
        "reordered_entries"
        "duplicates_keep_suffix"
        "stale_replies"
        "flow_control";
    "Commitment":
        "figure_8_overwritten"
        "figure_8_committed"
        "heartbeat_vouches_for_matched_only"
        "leader_races_its_disk"
        "overtaken_completions"
        "crash_keeps_some_writes"
        "write_survives_a_crash";
    "Clients":
        "not_leader"
        "busy"
        "stale_read_at_old_leader"
        "stale_read_before_noop"
        "stale_read_late_echo"
        "two_waiting_reads"
        "read_after_a_crash";
    "Membership changes":
        "replacement"
        "change_rolled_back"
        "change_before_entry_of_term"
        "removed_leader"
        "learner_stands";
    "Snapshots":
        "snapshot_install"
        "snapshot_over_conflict";
    "Failures":
        "leader_cut_off"
        "stale_term"
        "partition_one_way"
        "leader_with_hung_disk"
        "two_servers"
        "one_server"
        "wiped_disk";
}

/// Returns all stories in the order of the course.
pub fn stories() -> Vec<Story> {
    let chapters = CHAPTERS.iter().flat_map(|(chapter, stories)| {
        stories.iter().map(move |(file, text)| story(chapter, file, text))
    });
    chapters.collect()
}

fn story(chapter: &'static str, file: &'static str, text: &'static str) -> Story {
    let title = text.lines().next().unwrap_or_default().trim_start_matches('#').trim();
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('|'));
    Story { chapter, title, file, text: lines.map(|line| format!("{line}\n")).collect() }
}

#[cfg(test)]
mod tests {
    use super::stories;
    use crate::Run;
    use std::collections::BTreeSet;
    use std::path::Path;

    #[test]
    fn every_scenario_is_a_story_and_can_be_shown() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join(env!("QUORATE_SCENARIOS"));
        let files = std::fs::read_dir(folder).expect("the folder of the scenarios");
        let name = |file: std::fs::DirEntry| file.file_name().into_string().expect("UTF-8");
        let files: BTreeSet<String> = files.map(|file| name(file.expect("a file"))).collect();
        let stories = stories();
        assert_eq!(files, stories.iter().map(|story| story.file.to_owned()).collect());
        for story in stories {
            let run = Run::of(&story.text).unwrap_or_else(|why| panic!("{}: {why}", story.file));
            assert!(run.frames.len() > 1 && run.about.len() > 1, "{}", story.file);
        }
    }
}
