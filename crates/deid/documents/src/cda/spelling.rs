//! The forms in which the data types of CDA can hold the result of an action.

use medveil_identifiers::kind::Kind;
use medveil_identifiers::name::is_han;
use roxmltree::Node;
use sha2::{Digest, Sha256};

use super::kinds::{data_type, name};

/// The data type of a value.
#[derive(Clone)]
pub enum Spelling {
    /// Any text of an element.
    Text,
    /// Any text of an attribute.
    Attribute,
    Code,
    /// The root of an identifier.
    Oid,
    /// The address of another file, which is useless once it is changed.
    Address,
    /// The attribute `value`.
    Value {
        kind: Option<Kind>,
        is_integer: bool,
    },
    /// The parts of a name. Without a change, it has those in the standard's elements.
    Name {
        unchanged: String,
    },
}

impl Spelling {
    pub(super) fn of_value(node: Node<'_, '_>, kind: Option<Kind>) -> Spelling {
        Spelling::Value { kind, is_integer: node.ancestors().take(2).any(is_integer) }
    }

    /// What stands for `old` if its action gives `new`, as a parser reads it back. `None` if the
    /// type cannot hold that.
    pub fn spell(&self, old: &str, new: &str) -> Option<String> {
        let spelt = match self {
            Spelling::Name { unchanged } if new == old => unchanged.clone(),
            Spelling::Name { .. } => joined_name(new.split_whitespace().collect()),
            _ if new == old => new.to_owned(),
            Spelling::Text | Spelling::Attribute => new.to_owned(),
            Spelling::Code => (!new.contains(char::is_whitespace)).then(|| new.to_owned())?,
            Spelling::Oid => oid(new),
            Spelling::Address => return None,
            Spelling::Value { kind, is_integer } => value(new, *kind, *is_integer)?,
        };

        // XML has no control characters, and its attributes have no line breaks (XML 1.0, 3.3.3).
        let keeps_lines = matches!(self, Spelling::Text);
        let lines = spelt.replace("\r\n", "\n").replace('\r', "\n");
        let parsed = lines.replace(|c| is_unwritable(c) || c < ' ' && !keeps_lines, " ");
        Some(parsed.trim().to_owned())
    }
}

/// Whether a value of a released document shows a cleaned text. Lines are laid out anew, and inline
/// markup may set words apart or raise a number.
pub fn shows(cleaned: &str, released: &str) -> bool {
    cleaned == released
        || without_layout(cleaned) == without_layout(released)
        || oid(cleaned) == released
        || timestamp(cleaned).as_deref() == Some(released)
}

fn without_layout(text: &str) -> String {
    let (mut plain, mut is_apart) = (String::with_capacity(text.len()), false);
    for next in text.chars() {
        let last = plain.chars().next_back();
        if next.is_whitespace() || is_unwritable(next) {
            is_apart = true;
        } else if next != '^' || last.is_some_and(char::is_alphanumeric) {
            let needs_space = last.is_some_and(|last| {
                !(last.is_lowercase() && next.is_uppercase() || is_han(last) && is_han(next))
            });
            plain.extend((is_apart && needs_space).then_some(' '));
            plain.push(next);
            is_apart = false;
        }
    }
    plain
}

fn is_unwritable(character: char) -> bool {
    matches!(character, '\0'..' ' | '\u{fffe}' | '\u{ffff}') && !matches!(character, '\t' | '\n')
}

/// The words of a name as one text. Chinese has no spaces.
pub(super) fn joined_name(words: Vec<&str>) -> String {
    let is_chinese = words.iter().all(|word| word.chars().all(is_han));
    words.join(if is_chinese { "" } else { " " })
}

/// The scheme of a telephone number or an e-mail address, and the rest.
pub(super) fn split_scheme(value: &str) -> (&str, &str) {
    let scheme = ["tel:", "fax:", "mailto:"].into_iter().find(|scheme| value.starts_with(scheme));
    value.split_at(scheme.map_or(0, str::len))
}

fn value(new: &str, kind: Option<Kind>, is_integer: bool) -> Option<String> {
    match kind {
        Some(Kind::BirthDate | Kind::EventDate) => timestamp(new),
        Some(Kind::Phone | Kind::Email | Kind::Url) => {
            let is_plain = new.chars().all(|c| c.is_ascii_alphanumeric() || "+-*@._".contains(c));
            is_plain.then(|| new.to_owned())
        }
        Some(Kind::FreeText) => Some(new.to_owned()),
        _ => number(new, kind, is_integer),
    }
}

/// A pseudonym as an OID under the arc for UUIDs (ITU-T X.667).
fn oid(pseudonym: &str) -> String {
    let digest = Sha256::digest(pseudonym);
    format!("2.25.{}", digest[..16].iter().fold(0, |sum, byte| sum << 8 | u128::from(*byte)))
}

/// A date as the type TS. The schema allows a time zone only after a time.
fn timestamp(date: &str) -> Option<String> {
    if date.as_bytes().get(4) == Some(&b'-') && (date.len() == 7 || date.len() >= 10) {
        let digits = date.chars().take(19).filter(|c| !"-: T".contains(*c));
        return Some(digits.collect::<String>()).filter(|text| text.parse::<u64>().is_ok());
    }
    let rest = date.trim_start_matches(|c: char| c.is_ascii_digit());
    let is_zone = rest.chars().all(|c| c.is_ascii_digit() || "+-.".contains(c));
    match date.len() - rest.len() {
        4 | 6 if rest.is_empty() => Some(date.to_owned()),
        8 if is_zone => Some(date[..8].to_owned()),
        10 | 12 | 14 if is_zone => Some(date.to_owned()),
        _ => None,
    }
}

/// A number of the element's type. An age band, such as `45-49` or `90+`, gives its lower bound.
fn number(new: &str, kind: Option<Kind>, is_integer: bool) -> Option<String> {
    let new = if kind == Some(Kind::Age) { new.split(['-', '+']).next()? } else { new };
    let value = new.parse::<f64>().ok().filter(|value| value.is_finite())?;
    Some(if is_integer { format!("{value:.0}") } else { new.into() })
}

fn is_integer(node: Node<'_, '_>) -> bool {
    data_type(node).contains("INT") || name(node).ends_with("Number")
}
