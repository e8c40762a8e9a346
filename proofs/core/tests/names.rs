//! A core that declares any name of the harness or the executor gets rustc's meaning, or a refusal.

use crate::executor::{Machine, Program, Term, Value, explore, term::intern};
use crate::proof::harness_files;
use crate::sources::{path, source};
use crate::values::solver;
use std::collections::{BTreeMap, BTreeSet};
use syn::visit::Visit;

/// What the harness needs of a core, on one line.
const BASE: &str = "enum Input { A } enum Message { A } const PART: usize = 1024; \
    struct Seven(u64); impl Default for Seven { fn default() -> Seven { Seven(7) } }\n";

/// Programs that declare `Name` or `name`, and whose `probe$` returns 7. `$` makes a name unique.
const READ: [&str; 10] = [
    "const Name: u64 = 7; fn probe$() -> u64 { Name }",
    "struct T$; impl T$ { const Name: u64 = 7; } fn probe$() -> u64 { T$::Name }",
    "type Name = Seven; fn probe$() -> u64 { let x: Name = Seven(7); x.0 }",
    "#[derive(Default)] struct Name(u64); fn probe$() -> u64 { \
        let Err(x) = Err::<u64, Seven>(Default::default()) else { return 0 }; \
        let x: Seven = x; Name(x.0).0 }",
    "enum T$ { Name(u64) } fn probe$() -> u64 { let T$::Name(x) = T$::Name(7); x }",
    "fn g$<Name>(x: Name) -> Name { x } \
        fn probe$() -> u64 { let x: Seven = g$(Default::default()); x.0 }",
    "fn name() -> u64 { 7 } fn probe$() -> u64 { name() }",
    "struct T$; impl T$ { fn name(&self) -> u64 { 7 } } fn probe$() -> u64 { T$.name() }",
    "struct T$ { name: u64 } fn probe$() -> u64 { T$ { name: 7 }.name }",
    "fn probe$() -> u64 { let name = || 7; name() }",
];

/// The same for forms that the executor reads with no name.
const NEVER_READ: [&str; 3] = [
    "fn g$<const Name: u64>() -> u64 { Name } fn probe$() -> u64 { g$::<7>() }",
    "struct T$<const Name: u64>; impl<const Name: u64> T$<Name> { fn g() -> u64 { Name } } \
        fn probe$() -> u64 { T$::<7>::g() }",
    "fn probe$() -> u64 { let Name = 7; Name }",
];

/// The identifiers of the harness, and the words in the strings of the executor.
struct Words {
    all: BTreeSet<String>,
    is_harness: bool,
}

impl Visit<'_> for Words {
    fn visit_ident(&mut self, identifier: &syn::Ident) {
        self.all.extend(self.is_harness.then(|| identifier.to_string()));
    }

    fn visit_lit_str(&mut self, text: &syn::LitStr) {
        self.all.extend(text.value().split(' ').filter(|_| !self.is_harness).map(String::from));
    }
}

/// Loads a core with one program on each line, and removes those that the executor refuses.
fn load(lines: &mut BTreeMap<usize, String>, harness: &[(String, String)]) -> &'static Program {
    loop {
        let text = lines.values().fold(BASE.to_owned(), |text, line| text + line + "\n");
        let core = |file: &str| Ok(if file == "lib.rs" { text.clone() } else { String::new() });
        let why = match Program::parse(&core, harness) {
            Ok(program) => return program,
            Err(why) => why,
        };
        let numbers: Vec<usize> = lines.keys().copied().collect();
        for refusal in why.lines() {
            let line = refusal.strip_prefix("lib.rs:").and_then(|rest| rest.split(':').next());
            lines.remove(&numbers[line.expect(refusal).parse::<usize>().unwrap() - 2]);
        }
    }
}

/// Returns for how many names the executor reads a program, and checks each result.
fn count_read(template: &str, names: &[String], harness: &[(String, String)]) -> usize {
    let is_upper = template.contains("Name");
    let fits = |(_, name): &(usize, &String)| name.starts_with(char::is_uppercase) == is_upper;
    let line = |(k, name): (usize, &String)| {
        let line = template.replace(if is_upper { "Name" } else { "name" }, name);
        (k, line.replace('$', &k.to_string()))
    };
    let mut lines = names.iter().enumerate().filter(fits).map(line).collect();
    let (program, mut count) = (load(&mut lines, harness), 0);
    for (k, line) in lines {
        let run = |m: &mut Machine<'_>| m.call(intern(&format!("probe{k}")), Vec::new());
        _ = explore(program, &mut solver(false), &run, &mut |path, _| {
            let is_seven = matches!(path.result, Some(Value::Scalar { term: Term::Int(7), .. }));
            assert!(is_seven, "{line}\nreturns {:?}", path.result);
            count += 1;
            true
        });
    }
    count
}

#[test]
#[ignore = "reads the harness, so it is part of the proof"]
fn no_name_of_the_proof_captures_one_of_the_core() {
    let files = harness_files(&path("harness")).unwrap();
    let files = files.iter().map(|file| file.display().to_string());
    let harness: Vec<_> = files.map(|file| (file.clone(), source(&file))).collect();
    let mut words = Words { all: BTreeSet::new(), is_harness: true };
    harness.iter().for_each(|(_, text)| words.visit_file(&syn::parse_file(text).unwrap()));
    words.is_harness = false;
    for file in path("executor").read_dir().unwrap() {
        let text = source(&file.unwrap().path().display().to_string());
        words.visit_file(&syn::parse_file(&text).unwrap());
    }
    // A contract replaces an item of the core on purpose.
    let base = load(&mut BTreeMap::new(), &harness);
    let is_replaced = |x: &str| {
        base.replacements.iter().any(|(path, replaced)| path.owner == x || replaced.name == x)
    };
    let is_name = |x: &str| syn::parse_str::<syn::Ident>(x).is_ok_and(|name| name == x);
    let is_new = |x: &str| !BASE.split([' ', ':', '(']).any(|word| word == x);
    let names = words.all.into_iter().filter(|x| is_name(x) && is_new(x) && !is_replaced(x));
    let names: Vec<String> = names.collect();
    assert!(["SIZE", "E", "goal_from", "Any"].iter().all(|x| names.iter().any(|name| name == x)));
    for template in READ {
        assert!(count_read(template, &names, &harness) > 50, "too many refusals of {template}");
    }
    for template in NEVER_READ {
        assert_eq!(count_read(template, &names, &harness), 0, "{template}");
    }
}
