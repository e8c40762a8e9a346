//! Expands the rules of `grammar.txt` at random. That file describes their notation.

use crate::sources::rows;

/// The words of the types that are `Copy`, and those of the other types of values.
const COPIED: [&str; 8] = ["u64", "bool", "Pair", "Figure", "Option", "Tuple", "Array", "&"];
const MOVED: [&str; 2] = ["Vec", "&mut"];

/// The number of rules that one attempt may try. This bounds the size of a program.
const FUEL: usize = 200;

/// The expressions that a hole can use, with their types. The last one is `$0`.
type Scope = Vec<(String, String)>;

pub(super) struct Rule<'a> {
    head: &'a str,
    weight: usize,
    is_leaf: bool,
    pub(super) template: &'a str,
}

pub(super) fn rules(text: &str) -> Vec<Rule<'_>> {
    let mut rules = Vec::new();
    for row in rows(text) {
        let (head, is_leaf) = (row[0], row[1].ends_with('!'));
        let weight = row[1].trim_end_matches('!').parse().expect("a weight");
        rules.extend(row[2..].iter().map(|template| Rule { head, weight, is_leaf, template }));
    }
    rules
}

/// Returns whether a type variable can stand for a type.
fn admits(variable: &str, ty: &str) -> bool {
    match variable {
        "C" | "D" => ty.split(' ').all(|word| COPIED.contains(&word)),
        "T" | "U" => ty.split(' ').all(|word| COPIED.contains(&word) || MOVED.contains(&word)),
        _ => variable == "X",
    }
}

impl Rule<'_> {
    /// Returns the last letter of the head and what it stands for, if the rule makes this type.
    fn unify<'t>(&self, ty: &'t str) -> Option<(&str, &'t str)> {
        let (prefix, variable) = self.head.split_at(self.head.len() - 1);
        let rest = ty.strip_prefix(prefix)?;
        (rest == variable || admits(variable, rest)).then_some((variable, rest))
    }
}

/// Returns the text for a seed, and the positions of the rules that it uses.
pub(super) fn generate(rules: &[Rule<'_>], start: &str, seed: usize) -> (String, Vec<usize>) {
    let random = fastrand::Rng::with_seed(seed as u64);
    let mut generator = Generator { rules, random, used: Vec::new(), fuel: 0 };
    let text = (0..100).find_map(|_| {
        generator.fuel = FUEL;
        generator.expand(start, &Scope::new(), 3 + seed % 3)
    });
    (text.expect("some attempt has enough fuel"), generator.used)
}

struct Generator<'a> {
    rules: &'a [Rule<'a>],
    random: fastrand::Rng,
    used: Vec<usize>,
    fuel: usize,
}

impl Generator<'_> {
    /// Tries the rules for a type in random order. A rule fails if it needs a missing variable.
    fn expand(&mut self, ty: &str, scope: &Scope, depth: usize) -> Option<String> {
        if let Some(wanted) = ty.strip_prefix("Var ") {
            let fits = |ty: &str| ty == wanted || ty.strip_prefix("Place ") == Some(wanted);
            return Some(self.variable(scope, fits)?.0);
        } else if let Some(action) = ty.strip_suffix('?') {
            let variable = self.variable(scope, |ty| !ty.starts_with("Jump"))?;
            let ty = format!("{action}{}", variable.1);
            return self.expand(&ty, &[&scope[..], &[variable]].concat(), depth);
        }
        let applies = |rule: &Rule<'_>| (depth > 0 || rule.is_leaf) && rule.unify(ty).is_some();
        let rules = self.rules.iter().enumerate().filter(|(_, rule)| applies(rule));
        let mut lots: Vec<usize> = rules.flat_map(|(k, rule)| vec![k; rule.weight]).collect();
        let before = self.used.len();
        while let Some(&k) = self.random.choice(&lots) {
            self.fuel = self.fuel.checked_sub(1)?;
            self.used.push(k);
            if let Some(text) = self.fill(&self.rules[k], ty, scope, depth) {
                return Some(text);
            }
            self.used.truncate(before);
            lots.retain(|other| *other != k);
        }
        None
    }

    /// Picks a variable. It prefers recent ones, so that nearby expressions interfere.
    fn variable(&mut self, scope: &Scope, fits: impl Fn(&str) -> bool) -> Option<(String, String)> {
        let mut fitting = scope.iter().rev().filter(|(_, ty)| fits(ty));
        fitting.clone().find(|_| self.random.u8(..3) > 0).or(fitting.next()).cloned()
    }

    fn fill(&mut self, rule: &Rule<'_>, ty: &str, scope: &Scope, depth: usize) -> Option<String> {
        let mut types = vec![rule.unify(ty).map(|(variable, ty)| (variable, ty.to_owned()))?];
        let names = |text: String, name| {
            text.replace(&format!("${name}"), &format!("{name}{}", self.used.len()))
        };
        let (template, mut text) = ("xy".chars().fold(rule.template.into(), names), String::new());
        let subject = scope.last().map_or("", |(subject, _)| subject);
        for (k, part) in template.split('`').enumerate() {
            if k % 2 == 0 {
                text += &part.replace("$0", subject);
                continue;
            }
            let (mut parts, mut scope) = (part.split(", "), scope.clone());
            if text.ends_with("| ") {
                scope.retain(|(_, ty)| !ty.starts_with("Jump"));
            }
            let hole = parts.next()?;
            let (hole, argument) = hole.split_once(" @ ").unwrap_or((hole, ""));
            let hole = self.instance(hole, &mut types)?;
            for (name, ty) in parts.map(|part| part.split_once(": ").expect("a name and type")) {
                scope.push((name.replace("$0", subject), self.instance(ty, &mut types)?));
            }
            if !argument.is_empty() {
                scope.push((argument.replace("$0", subject), hole.split_once(' ')?.1.into()));
            }
            let is_alias = part.len() + 2 == template.len();
            let cost = if is_alias { 0 } else { [1, 1, 2][self.random.usize(..3)] };
            text += &self.expand(&hole, &scope, depth.saturating_sub(cost))?;
        }
        let is_block = ["if ", "match ", "{"].iter().any(|start| text.starts_with(start));
        Some(if is_block && text.ends_with('}') { format!("({text})") } else { text })
    }

    /// Replaces the type variable at the end of a type. One without a value gets a random type.
    fn instance(&mut self, ty: &str, types: &mut Vec<(&str, String)>) -> Option<String> {
        let Some(variable) = ["C", "D", "T", "U", "X"].into_iter().find(|x| ty.ends_with(x)) else {
            return Some(ty.into());
        };
        if !types.iter().any(|(known, _)| *known == variable) {
            let kind = if admits(variable, "Vec u64") { "Type" } else { "Copied" };
            types.push((variable, self.expand(kind, &Scope::new(), 1)?));
        }
        let (_, value) = types.iter().find(|(known, _)| *known == variable)?;
        Some(format!("{}{value}", ty.strip_suffix(variable)?))
    }
}
