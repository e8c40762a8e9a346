//! Draws steps of a story as SVG: a sequence diagram, and the logs of the servers.
//!
//! A picture has its own background, because the theme of the page around it can differ from the
//! theme of the browser. The colours of the terms are those of the explorer.

use quorate_specification::{Frame, ServerFrame};

const WIDTH: usize = 780;
const MARGIN: usize = 12;

/// The height of one step of a sequence diagram.
const ROW: usize = 30;

/// The height of the box of a server.
const BOX: usize = 78;

/// The distance between two entries of a log.
const ENTRY: usize = 47;

const STYLE: &str = "
svg { --page: #f6f6f4; --card: #fff; --text: #1a1b1e; --line: #b4b4af; color: var(--text);
  --t1: #0b62a8; --t2: #a04d00; --t3: #006f5c; --t4: #7a3fc4; }
@media (prefers-color-scheme: dark) {
  svg { --page: #131416; --card: #1c1d20; --text: #ededeb; --line: #50535a;
    --t1: #6fb7f4; --t2: #f3a75c; --t3: #52caa9; --t4: #bf9bff; }
}
.t1 { color: var(--t1) } .t2 { color: var(--t2) } .t3 { color: var(--t3) } .t4 { color: var(--t4) }
text { font: 13px system-ui, sans-serif; fill: currentColor; text-anchor: middle }
.page { fill: var(--page) }
.bold { font-weight: 700 }
.title { text-anchor: start }
.label { paint-order: stroke; stroke: var(--page); stroke-width: 7px; stroke-linejoin: round }
.lane { stroke: var(--line) }
.arrow { fill: none; stroke: currentColor; stroke-width: 1.5 }
rect.server { fill: var(--card); stroke: var(--line) }
rect.leader { stroke: currentColor; stroke-width: 2.5 }
rect.down { fill: none; stroke-dasharray: 4 4 }
rect.entry { fill: none; stroke: currentColor }
rect.memory { stroke-dasharray: 3 2 }
rect.committed { fill: currentColor }
text.entry { font-size: 11.5px }
text.committed { fill: var(--card) }
";

/// The cluster after an action.
pub(crate) struct Moment {
    pub(crate) action: String,
    servers: Vec<ServerFrame>,
    cuts: Vec<(String, String)>,
    /// The servers that have not acted since their crash, and so count as down.
    stopped: Vec<String>,
}

impl Moment {
    /// Completes a frame, which omits the servers that have not changed.
    pub(crate) fn after(before: Option<&Moment>, frame: Frame) -> Moment {
        let mut servers = Vec::new();
        for (place, server) in frame.servers.into_iter().enumerate() {
            servers.push(server.unwrap_or_else(|| before.expect("a frame").servers[place].clone()));
        }
        let action = frame.action.unwrap_or_default();
        let mut stopped = before.map(|before| before.stopped.clone()).unwrap_or_default();
        match action.split([' ', '>', '@']).collect::<Vec<_>>()[..] {
            ["crash", id, ..] => stopped.push(id.to_owned()),
            ["election_timeout", id] | ["deliver", _, id, ..] => {
                stopped.retain(|other| other != id);
            }
            _ => {}
        }
        Moment { action, servers, cuts: frame.cuts, stopped }
    }

    /// Returns the horizontal centre of a server.
    fn centre(&self, id: &str) -> usize {
        let place = self.servers.iter().position(|server| server.id == id).expect("a server");
        MARGIN + self.column() * place + self.column() / 2
    }

    fn column(&self) -> usize {
        (WIDTH - 2 * MARGIN) / self.servers.len()
    }

    fn is_cut_off(&self, id: &str) -> bool {
        let cuts = self.cuts.iter().filter(|(from, to)| from == id || to == id);
        cuts.count() == 2 * (self.servers.len() - 1)
    }
}

/// A picture that grows downwards.
#[derive(Default)]
pub(crate) struct Drawing {
    elements: Vec<String>,
    height: usize,
}

impl Drawing {
    /// Adds a heading.
    pub(crate) fn title(&mut self, title: &str) {
        self.height += 26;
        self.text(MARGIN + 6, self.height - 2, "title bold", title);
        self.height += 6;
    }

    /// Adds a sequence diagram, in which time runs downwards.
    pub(crate) fn sequence(&mut self, steps: &[Moment]) {
        let first = &steps[0];
        self.height += 26;
        for server in &first.servers {
            self.text(first.centre(&server.id), self.height, "bold", &server.id);
        }

        let top = self.height + 8;
        let below_labels = self.elements.len();
        for step in steps {
            self.step(step);
        }
        self.height += 20;
        for server in &first.servers {
            let x = first.centre(&server.id);
            let lane = format!(r#"<path class="lane" d="M{x} {top}V{}"/>"#, self.height);
            self.elements.insert(below_labels, lane);
        }
    }

    fn step(&mut self, step: &Moment) {
        let words: Vec<&str> = step.action.split(' ').collect();
        let event = match words[0] {
            "deliver" => return self.message(step, words[1], &words[2..]),
            "election_timeout" => "election timeout",
            "heartbeat_timeout" => "heartbeat timeout",
            "sync" => "writes to disk",
            "propose" => "a client writes",
            "read" => "a client reads",
            "crash" => "✕ stops",
            // The box of a server says whether it is cut off.
            "cut" => return,
            verb => panic!("no picture for {verb}"),
        };
        self.height += ROW;
        self.text(step.centre(words[1]), self.height, "label", event);
    }

    /// Adds an arrow for a message with an envelope such as `n1>n2@1`.
    fn message(&mut self, step: &Moment, envelope: &str, words: &[&str]) {
        let (link, term) = envelope.split_once('@').expect("a term");
        let (from, to) = link.split_once('>').expect("two servers");
        let start = step.centre(from);
        let end = step.centre(to);
        let barb = if start < end { end - 8 } else { end + 8 };
        self.height += ROW + 4;
        let y = self.height;
        let path = format!("M{start} {y}H{end}M{barb} {}L{end} {y}L{barb} {}", y - 4, y + 4);
        self.elements.push(format!(r#"<path class="arrow t{term}" d="{path}"/>"#));

        let main_fields = ["last=", "entries=", "match=", "hint="];
        let is_main = |word: &&&str| main_fields.iter().any(|field| word.starts_with(field));
        let field = words.iter().find(is_main).unwrap_or(&"");
        // The label stands beside the sender, where it crosses no lane.
        let half = step.column() / 2;
        let x = if start < end { start + half } else { start - half };
        self.text(x, y - 7, &format!("t{term}"), format!("{} {field}", words[0]).trim_end());
    }

    /// Adds a box for each server, with its role, term and log.
    pub(crate) fn servers(&mut self, moment: &Moment) {
        for server in &moment.servers {
            let ServerFrame { id, term, .. } = server;
            let is_cut_off = moment.is_cut_off(id);
            let is_down = moment.stopped.contains(id);
            let role = if is_down { "down" } else { server.role };
            let remark = if is_cut_off && !is_down { ", cut off" } else { "" };

            let centre = moment.centre(id);
            let width = moment.column() - 4;
            let left = centre - width / 2;
            self.rectangle(left, self.height, width, BOX, &format!("server {role} t{term}"));
            let weight = if role == "leader" { "bold" } else { "plain" };
            let name = format!("{id}: {role}, term {term}{remark}");
            self.text(centre, self.height + 24, weight, &name);
            self.log(server, left + 5);
        }
        self.height += BOX;
    }

    fn log(&mut self, server: &ServerFrame, left: usize) {
        for (place, entry) in server.log.iter().enumerate() {
            let state = if (place as u64) < server.commit {
                "committed"
            } else if server.disk.get(place) == Some(entry) {
                "durable"
            } else {
                "memory"
            };
            let class = format!("entry {state} t{}", entry.term);
            let x = left + ENTRY * place;
            let width = ENTRY - 3;
            self.rectangle(x, self.height + 40, width, 28, &class);
            let label = format!("{}:{}", entry.term, entry.what);
            self.text(x + width / 2, self.height + 58, &class, &label);
        }
    }

    fn rectangle(&mut self, x: usize, y: usize, width: usize, height: usize, class: &str) {
        let size = format!(r#"width="{width}" height="{height}""#);
        self.elements.push(format!(r#"<rect class="{class}" x="{x}" y="{y}" {size} rx="6"/>"#));
    }

    fn text(&mut self, x: usize, y: usize, class: &str, text: &str) {
        self.elements.push(format!(r#"<text class="{class}" x="{x}" y="{y}">{text}</text>"#));
    }

    /// Returns the SVG file.
    pub(crate) fn finish(self) -> String {
        let height = self.height + MARGIN;
        let size = format!(r#"width="{WIDTH}" height="{height}""#);
        let lines = [
            format!(
                r#"<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {WIDTH} {height}">"#
            ),
            "<!-- Drawn by tests/guide/pictures.rs. -->".to_owned(),
            format!("<style>{STYLE}</style>"),
            format!(r#"<rect class="page" {size} rx="10"/>"#),
            self.elements.join("\n"),
            "</svg>\n".to_owned(),
        ];
        lines.join("\n")
    }
}
