//! Parses the `.cfg` file of TLC.

use super::outline::is_among;
use crate::error::Error;
use crate::lexer::Token;
use crate::parser::is_name;

/// The keywords that take one word.
const SINGLE: &str = "SPECIFICATION INIT NEXT VIEW SYMMETRY ALIAS CHECK_DEADLOCK _PERIODIC";
/// The keywords that take a list. Each has a plural too.
const LISTS: &str = "CONSTANT INVARIANT PROPERTY POSTCONDITION CONSTRAINT ACTION_CONSTRAINT";

/// An item of a configuration.
pub(super) struct Setting<'t> {
    /// The keyword of its section, in the singular.
    pub(super) keyword: &'t str,
    pub(super) name: Token<'t>,
    /// Whether a constant has `<-` instead of `=`.
    pub(super) is_override: bool,
    /// The right side of a constant.
    pub(super) value: &'t [Token<'t>],
}

fn keyword(word: &str) -> Option<&str> {
    let word = if word == "PROPERTIES" { "PROPERTY" } else { word };
    let singular = word.strip_suffix('S').filter(|word| is_among(word, LISTS));
    singular.or((is_among(word, SINGLE) || is_among(word, LISTS)).then_some(word))
}

pub(super) fn settings<'t>(mut tokens: &'t [Token<'t>]) -> Result<Vec<Setting<'t>>, Error> {
    let (mut settings, mut section) = (Vec::new(), None);
    while let Some(&name) = tokens.split_off_first() {
        if name.text == "," || keyword(name.text).is_some() {
            section = keyword(name.text).or(section);
            continue;
        }
        let expected =
            |what| name.position.error(format!("expected {what}, found `{}`", name.text));
        let keyword = section.ok_or_else(|| expected("a keyword such as INVARIANT or PROPERTY"))?;
        if !is_name(name.text) {
            return Err(expected("a name"));
        }
        let mut setting = Setting { keyword, name, is_override: false, value: &[] };
        if keyword == "CONSTANT" {
            (setting.is_override, setting.value) = right_side(&mut tokens)
                .ok_or_else(|| expected("a keyword, `Name = value` or `Name <- Other`"))?;
        }
        settings.push(setting);
        section = section.filter(|keyword| is_among(keyword, LISTS));
    }
    Ok(settings)
}

/// Takes `= value` or `<- Other`. A module in brackets may precede either value.
fn right_side<'t>(tokens: &mut &'t [Token<'t>]) -> Option<(bool, &'t [Token<'t>])> {
    let is_override = match tokens.split_off_first()?.text {
        "=" => false,
        "<" if tokens.split_off_first()?.text == "-" => true,
        _ => return None,
    };
    let mut depth = 0_isize;
    let last =
        tokens.iter().take_while(|token| keyword(token.text).is_none()).position(|token| {
            depth += isize::from(is_among(token.text, "{ ["));
            depth -= isize::from(is_among(token.text, "} ]"));
            depth == 0 && !is_among(token.text, "- ]")
        })?;
    Some((is_override, tokens.split_off(..=last)?))
}
