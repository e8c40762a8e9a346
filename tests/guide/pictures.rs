//! Checks that the pictures of "Learn the protocol" show what the core does in the stories.
//!
//! `UPDATE=1 cargo test --test guide pictures` draws them again.

use crate::drawing::{Drawing, Moment};
use crate::page::{Page, read, root};
use quorate_specification::{Scenario, frames};
use std::{env, fs};

/// The steps of a story. Their numbers are those that `quorate replay` prints.
struct Story {
    moments: Vec<Moment>,
}

impl Story {
    fn named(name: &str) -> Story {
        let text = read(&format!("tests/scenarios/{name}.txt"));
        let scenario = Scenario::parse(&text).expect("a valid scenario");
        let mut moments: Vec<Moment> = Vec::new();
        for frame in frames(&scenario).expect("a possible run") {
            moments.push(Moment::after(moments.last(), frame));
        }
        Story { moments }
    }

    /// Returns the first step from `start` on whose action begins with these words.
    fn find(&self, start: usize, words: &str) -> usize {
        let distance = self.moments[start..].iter().position(|step| step.action.starts_with(words));
        start + distance.unwrap_or_else(|| panic!("no `{words}` from step {start} on"))
    }

    /// Draws the steps from the action `first` to the next action `last`, and their result.
    fn sequence(&self, first: &str, last: &str) -> String {
        let first = self.find(0, first);
        let last = self.find(first, last);
        let mut drawing = Drawing::default();
        drawing.sequence(&self.moments[first..=last]);
        drawing.servers(&self.moments[last]);
        drawing.finish()
    }
}

fn figure_8() -> String {
    let overwritten = Story::named("figure_8_overwritten");
    let committed = Story::named("figure_8_committed");
    let first_crash = overwritten.find(0, "crash n1");
    let second_crash = overwritten.find(first_crash + 1, "crash n1");
    let commit = committed.find(0, "deliver n3>n1@3 AppendAccepted match=3");
    let panels = [
        ("(a)", &overwritten.moments[first_crash - 1]),
        ("(b)", &overwritten.moments[overwritten.find(0, "crash n5") - 1]),
        ("(c)", &overwritten.moments[second_crash - 1]),
        ("(d), after (c)", overwritten.moments.last().expect("a step")),
        ("(e), after (c) and instead of (d)", &committed.moments[commit]),
    ];

    let mut drawing = Drawing::default();
    for (title, moment) in panels {
        drawing.title(title);
        drawing.servers(moment);
    }
    drawing.finish()
}

/// Returns the names and the contents of all pictures.
fn pictures() -> [(&'static str, String); 7] {
    let failover = Story::named("failover");
    let cut_off = Story::named("leader_cut_off");
    [
        ("election", failover.sequence("election_timeout n1", "deliver n2>n1@1 VoteGranted")),
        ("write", failover.sequence("propose n1", "deliver n2>n1@1 AppendAccepted")),
        ("heartbeat", failover.sequence("heartbeat_timeout n1", "deliver n3>n1@1 AppendAccepted")),
        ("failover", failover.sequence("crash n1", "deliver n3>n2@2 AppendAccepted")),
        ("repair", failover.sequence("heartbeat_timeout n2", "deliver n1>n2@2 AppendAccepted")),
        ("split_brain", cut_off.sequence("propose n1", "deliver n3>n2@2 AppendAccepted")),
        ("figure_8", figure_8()),
    ]
}

#[test]
fn pictures_show_the_stories() {
    let page = Page::named("learn_the_protocol");
    for (name, picture) in pictures() {
        let file = format!("picture_{name}.svg");
        let path = format!("src/guide/{file}");
        if env::var_os("UPDATE").is_some() {
            fs::write(root().join(&path), &picture).expect("a writable picture");
        }
        assert!(read(&path) == picture, "{path} is outdated; run `cargo xtask renew`");
        assert!(page.text.contains(&format!("]({file})")), "the page does not show {file}");
    }
}
