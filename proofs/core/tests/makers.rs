//! Checks that nothing makes a value behind the back of the proof: no new item of the core, and no
//! code of the server.

use crate::executor::Program;
use crate::executor::lower::{lists, name};
use crate::proof::harness_files;
use crate::sources::{path, rows, source};
use quorate_core_proof::scope;
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};

#[test]
#[ignore = "reads the core, so it is part of the proof"]
fn an_item_that_no_step_covers_is_refused() {
    let files = harness_files(&path("harness")).unwrap();
    let files = files.iter().map(|file| file.display().to_string());
    let harness: Vec<_> = files.map(|file| (file.clone(), source(&file))).collect();
    for group in include_str!("uncovered.txt").split("\n\n").skip(1) {
        let core = |file: &str| {
            let mut text = source(&format!("../../src/core/{file}"));
            for row in rows(group).filter(|row| row[1] == file) {
                let (old, new) = (row[2], row[3].replace("$0", row[2]));
                assert!(old == "END" || text.matches(old).count() == 1, "{row:?} does not apply");
                text = if old == "END" { text + &new } else { text.replace(old, &new) };
            }
            Ok(text)
        };
        let why = Program::parse(&core, &harness).and_then(|x| scope::check(x, &core)).unwrap_err();
        let expected: Vec<&str> = rows(group).map(|row| row[0]).filter(|x| *x != "none").collect();
        assert_eq!(expected.iter().find(|text| !why.contains(*text)), None, "{why}");
        assert_eq!(expected.len(), why.lines().count(), "{why}");
    }
}

/// The lines that make or change a message, or use a maker of `scope::EXCLUDED`. The search knows
/// names and no types, so it guards against mistakes only.
struct Suspects(Vec<usize>);

impl Suspects {
    fn of(text: &str) -> Vec<usize> {
        let mut suspects = Suspects(Vec::new());
        suspects.visit_file(&syn::parse_file(text).unwrap());
        suspects.0
    }

    fn note(&mut self, is_suspect: bool, node: &impl Spanned) {
        self.0.extend(is_suspect.then(|| node.span().start().line));
    }
}

fn mentions(node: &impl Spanned, texts: &[&str]) -> bool {
    node.span().source_text().is_some_and(|all| texts.iter().any(|text| all.contains(text)))
}

fn is_message(path: &syn::Path) -> bool {
    path.segments.iter().any(|segment| lists("Envelope Message", name(&segment.ident)))
}

/// Returns whether a place may be part of an envelope. Other fields with its names are listed.
fn is_in_envelope(place: &syn::Expr) -> bool {
    let syn::Expr::Field(field) = place else { return false };
    let is_named =
        matches!(&field.member, syn::Member::Named(x) if lists("from to term message", name(x)));
    is_named && !mentions(place, &["self.term", "bounds.term", "hello.from"])
        || is_in_envelope(&field.base)
}

impl Visit<'_> for Suspects {
    fn visit_item(&mut self, item: &syn::Item) {
        use syn::{Item, ItemEnum, ItemFn, ItemMod, ItemStruct};
        match item {
            Item::Mod(ItemMod { attrs, .. }) | Item::Fn(ItemFn { attrs, .. })
                if attrs.iter().any(|x| mentions(x, &["#[cfg(test)]", "#[test]"])) =>
            {
                return;
            }
            Item::Struct(ItemStruct { attrs, .. }) | Item::Enum(ItemEnum { attrs, .. })
                if attrs.iter().any(|x| mentions(x, &["Deserialize"])) =>
            {
                self.note(mentions(item, &["Log<", "State<"]), item);
            }
            Item::Use(_) => self.note(
                mentions(
                    item,
                    &["Message::", " Message as", ":Message as", "{Message as", "Envelope as"],
                ),
                item,
            ),
            _ => {}
        }
        visit::visit_item(self, item);
    }

    fn visit_expr(&mut self, expression: &syn::Expr) {
        let is_suspect = match expression {
            syn::Expr::Struct(literal) => is_message(&literal.path),
            syn::Expr::Path(variant) => is_message(&variant.path),
            syn::Expr::Assign(assignment) => is_in_envelope(&assignment.left),
            syn::Expr::Binary(x) => is_in_envelope(&x.left) && mentions(&x.op, &["+=", "-="]),
            syn::Expr::Reference(to) => to.mutability.is_some() && is_in_envelope(&to.expr),
            syn::Expr::MethodCall(call) => call.method == "subsets",
            _ => false,
        };
        self.note(is_suspect, expression);
        visit::visit_expr(self, expression);
    }

    fn visit_pat(&mut self, pattern: &syn::Pat) {
        if let syn::Pat::Struct(syn::PatStruct { path, .. })
        | syn::Pat::TupleStruct(syn::PatTupleStruct { path, .. }) = pattern
        {
            self.note(is_message(path) && mentions(pattern, &["ref mut", "Envelope"]), pattern);
        }
        visit::visit_pat(self, pattern);
    }

    fn visit_macro(&mut self, call: &syn::Macro) {
        let arguments =
            call.parse_body_with(Punctuated::<syn::Expr, syn::Token![,]>::parse_terminated);
        if !call.path.is_ident("matches") {
            arguments.iter().flatten().for_each(|argument| self.visit_expr(argument));
        }
    }
}

#[test]
fn the_server_makes_messages_only_where_the_proof_reads_it() {
    let (mut open, mut found) = (vec![path("../../src")], Vec::new());
    while let Some(file) = open.pop() {
        let name = file.display().to_string();
        if ["src/core", "/tests", "tests.rs"].iter().any(|end| name.ends_with(end)) {
            continue;
        } else if file.is_dir() {
            open.extend(file.read_dir().unwrap().map(|entry| entry.unwrap().path()));
        } else if name.ends_with(".rs") {
            found.extend(Suspects::of(&source(&name)).iter().map(|line| format!("{name}:{line}")));
        }
    }
    let (proved, others): (Vec<_>, _) = found.iter().partition(|x| x.contains("peers/rewrite.rs"));
    let remedy = "make messages in src/replica/peers/rewrite.rs, and use none of";
    assert!(!proved.is_empty() && others.is_empty(), "{others:#?}: {remedy} {}", scope::EXCLUDED);
}

#[test]
fn each_way_to_make_a_message_is_found() {
    let samples = [
        "vec![Envelope { term, ..old }]",
        "send(Message::VoteGranted)",
        "sent.to = other",
        "sent.term.0 += 1",
        "change(&mut sent.message)",
        "if let Message::StaleTerm { ref mut current } = sent.message {}",
        "for Envelope { term, .. } in all.iter_mut() {}",
        "use quorate_core::Message::*;",
        "#[derive(Deserialize)] struct Record(Log<u8>);",
        "voters.subsets()",
    ];
    for code in samples {
        assert_eq!(Suspects::of(&format!("fn f() {{ {code} }}")), [1], "{code}");
    }
}

#[test]
fn the_proof_knows_each_axiom() {
    let protocol = quorate_proofs::parse(quorate_proofs::REPLICATION).unwrap();
    let names: Vec<&str> = protocol.axioms.iter().map(|axiom| axiom.name.as_str()).collect();
    let proved = ["tle_order", "ile_order", "quorums_intersect", "near_symmetric"];
    assert_eq!(names, proved, "prove each axiom in the step `configuration.axioms`");
}
