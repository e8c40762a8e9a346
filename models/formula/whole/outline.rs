//! Splits a module of full TLA+ into its statements, without parsing their expressions.
//!
//! A statement begins at a name or a keyword, which cannot continue a complete expression. So a
//! wrong split makes a definition invalid, and never drops a part of it unnoticed.

use crate::lexer::Token;
use crate::parser::is_name;
use std::ops::Range;

const DECLARATIONS: &str = "EXTENDS CONSTANT CONSTANTS VARIABLE VARIABLES RECURSIVE INSTANCE";
const ASSERTIONS: &str = "ASSUME ASSUMPTION AXIOM COROLLARY LEMMA PROPOSITION THEOREM USE HIDE";

/// A statement at the top level of a module.
pub(super) struct Statement<'t> {
    /// Its keyword, or the name or the sign that it defines.
    pub(super) subject: Token<'t>,
    pub(super) is_definition: bool,
    pub(super) tokens: Range<usize>,
}

impl<'t> Statement<'t> {
    /// Returns the names that follow its keyword.
    pub(super) fn names(&self, all: &[Token<'t>]) -> impl Iterator<Item = &'t str> {
        let texts = all[self.tokens.clone()].iter().map(|token| token.text);
        texts.filter(|text| is_name(text) && *text != "_")
    }
}

pub(super) fn is_among(word: &str, words: &str) -> bool {
    words.split(' ').any(|known| known == word)
}

pub(super) fn statements<'t>(tokens: &[Token<'t>]) -> Vec<Statement<'t>> {
    let before = |at: usize| at.checked_sub(1).map_or("", |at| tokens[at].text);
    let mut statements: Vec<Statement<'t>> = Vec::new();
    // The first token of the line, and the first one after the latest `==` or keyword.
    let (mut line, mut free) = (0, 0);
    let (mut open_lets, mut is_in_proof) = (0_usize, false);
    for (at, token) in tokens.iter().enumerate() {
        if token.position.line != tokens[line].position.line {
            line = at;
        }
        match token.text {
            "LET" => open_lets += 1,
            "IN" => open_lets = open_lets.saturating_sub(1),
            // The definitions of a proof are local to it, and a QED follows them.
            "DEFINE" => is_in_proof = true,
            "==" if open_lets == 0 && tokens[line].text == "<" => is_in_proof = true,
            "QED" => is_in_proof = false,
            _ => {}
        }
        let found = match token.text {
            _ if open_lets > 0 || is_in_proof => continue,
            "==" => head(&tokens[free..at], line.checked_sub(free))
                .map(|(first, subject)| (free + first, free + subject)),
            word if is_among(word, ASSERTIONS) => Some((at, at)),
            word if is_among(word, DECLARATIONS) && !is_among(before(at), "== , NEW ASSUME") => {
                Some((at, at))
            }
            _ => continue,
        };
        free = at + 1;
        let Some((first, subject)) = found else { continue };
        let first = first - usize::from(before(first) == "LOCAL");
        if let Some(last) = statements.last_mut() {
            last.tokens.end = first;
        }
        let (subject, is_definition) = (tokens[subject], token.text == "==");
        statements.push(Statement { subject, is_definition, tokens: first..tokens.len() });
    }
    statements
}

/// Returns the first token and the subject of the head with which the tokens before `==` end.
fn head(tokens: &[Token<'_>], line: Option<usize>) -> Option<(usize, usize)> {
    let last = tokens.len().checked_sub(1)?;
    // An operator that is a sign: `a ++ b`, `a^+` or `-. a`.
    if let Some(line) = line.filter(|line| *line < last) {
        let first = line + usize::from(tokens[line].text == "LOCAL");
        let end = last + usize::from(!is_name(tokens[last].text));
        match tokens.get(first + 1..end).unwrap_or_default() {
            [] => {}
            [dot] if (tokens[first].text, dot.text) == ("-", ".") => return Some((first, first)),
            signs if !is_name(tokens[first].text) || signs.iter().any(|s| is_name(s.text)) => {}
            [_] => return Some((first, first + 1)),
            // No sign of the subset has several tokens, so `==` stands in for the subject.
            _ => return Some((first, last + 1)),
        }
    }
    let mut depth = 0_isize;
    let name = tokens.iter().rposition(|token| {
        let is_outside = depth == 0;
        depth += isize::from(is_among(token.text, ") ]"));
        depth -= isize::from(is_among(token.text, "( ["));
        is_outside && depth <= 0
    })?;
    is_name(tokens[name].text).then_some((name, name))
}
