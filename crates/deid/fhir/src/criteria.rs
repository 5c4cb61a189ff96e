//! Deciding the criteria of `where(..)` on the content of a node.
//!
//! The [automaton](crate::automaton) cannot decide these criteria while it reads, because the
//! answer may stand behind the bytes that it decides about. So the members that the criteria test
//! are looked up first, and all others are skipped. The bytes need not have been validated:
//! malformed JSON meets no criteria, and the walk refuses it later.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::model::Model;
use crate::path::{Comparison, Criteria, Literal};
use crate::scan;

/// The names of the members that criteria test, each with whether its value matters. Of the others
/// they only ask whether they exist.
pub(super) type DecidingMembers = BTreeMap<String, bool>;

impl Criteria {
    /// Whether the node meets the criteria.
    pub fn holds(&self, node: &Value) -> bool {
        self.holds_at(node.to_string().as_bytes(), 0)
    }

    /// Whether the JSON value at `at` meets the criteria.
    pub(super) fn holds_at(&self, bytes: &[u8], at: usize) -> bool {
        match self {
            Criteria::And(parts) => parts.iter().all(|part| part.holds_at(bytes, at)),
            Criteria::Or(parts) => parts.iter().any(|part| part.holds_at(bytes, at)),
            Criteria::Not(part) => !part.holds_at(bytes, at),
            Criteria::Exists(path) => any(bytes, at, path, &|_| true),
            // FHIRPath lets a comparison of several values fail. Here it is enough if one of them
            // matches. So a rule for a code governs every resource that carries the code, however
            // many codings it has.
            Criteria::Compare(path, comparison, literal) => {
                any(bytes, at, path, &|value| compare(bytes, value, *comparison, literal))
            }
            Criteria::Any(path, criteria) => {
                any(bytes, at, path, &|node| criteria.holds_at(bytes, node))
            }
        }
    }

    /// Adds the members that decide; `false` if the whole node decides.
    pub(super) fn members(&self, members: &mut DecidingMembers) -> bool {
        match self {
            Criteria::And(parts) | Criteria::Or(parts) => {
                parts.iter().all(|part| part.members(members))
            }
            Criteria::Not(part) => part.members(members),
            Criteria::Exists(path) | Criteria::Compare(path, ..) | Criteria::Any(path, _) => {
                let Some(name) = path.first() else { return false };
                let reads_value = !matches!(self, Criteria::Exists(_)) || path.len() > 1;
                *members.entry(name.clone()).or_default() |= reads_value;
                true
            }
        }
    }
}

/// Whether some node on the path passes the test. Each item of a list is a node.
fn any(bytes: &[u8], at: usize, path: &[String], test: &dyn Fn(usize) -> bool) -> bool {
    let Some((name, rest)) = path.split_first() else {
        return bytes.get(at) != Some(&b'n') && test(at);
    };
    let named = |(key, _): &(scan::Token, usize)| is_named(&key.text(bytes), name);
    members(bytes, at).filter(named).any(|(_, value)| match bytes.get(value) {
        Some(b'[') => items(bytes, value).any(|item| any(bytes, item, rest, test)),
        _ => any(bytes, value, rest, test),
    })
}

/// The members of the object at `at`: their keys and the offsets of their values.
#[inline]
pub(super) fn members(bytes: &[u8], at: usize) -> Members<'_> {
    let first = (bytes.get(at) == Some(&b'{')).then(|| scan::space(bytes, at + 1));
    Members { bytes, first, last_value: None }
}

pub(super) struct Members<'a> {
    bytes: &'a [u8],
    first: Option<usize>,
    last_value: Option<usize>,
}

impl Iterator for Members<'_> {
    type Item = (scan::Token, usize);

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        // Skips the last value only when the caller asks for the next member.
        let at = match self.first.take() {
            Some(first) => first,
            None => following(self.bytes, self.last_value.take()?, b'}')?,
        };
        let (key, value) = scan::key(self.bytes, at).ok()?;
        self.last_value = Some(value);
        Some((key, value))
    }
}

/// The items of the list at `at`.
pub(super) fn items(bytes: &[u8], at: usize) -> impl Iterator<Item = usize> {
    let mut next =
        Some(scan::space(bytes, at + 1)).filter(|first| bytes.get(*first) != Some(&b']'));
    let mut last = None;
    std::iter::from_fn(move || {
        last = next.take().or_else(|| following(bytes, last?, b']'));
        last
    })
}

#[inline]
fn following(bytes: &[u8], value: usize, close: u8) -> Option<usize> {
    scan::next(bytes, scan::pass(bytes, value)?, close, "").ok()?.ok()
}

/// Whether a property stands for the element `name`: `valueQuantity` stands for `value`.
pub(super) fn is_named(property: &str, name: &str) -> bool {
    property == name || property.starts_with(name) && Model::r4().choice(property) == Some(name)
}

fn compare(bytes: &[u8], at: usize, comparison: Comparison, literal: &Literal) -> bool {
    let text = |test: &dyn Fn(&str, &str) -> bool| match literal {
        Literal::Text(wanted) if bytes.get(at) == Some(&b'"') => {
            scan::string(bytes, at).is_ok_and(|token| test(&token.text(bytes), wanted))
        }
        _ => false,
    };
    let scalar = || {
        let end = scan::scalar(bytes, at).ok()?;
        std::str::from_utf8(&bytes[at..end]).ok()
    };
    let equal = || match literal {
        Literal::Text(_) => text(&|text, wanted| text == wanted),
        Literal::Boolean(wanted) => scalar() == Some(if *wanted { "true" } else { "false" }),
        Literal::Number(wanted) => {
            let number = scalar().and_then(|number| number.parse::<f64>().ok());
            number.is_some() && number == wanted.parse().ok()
        }
    };
    match comparison {
        Comparison::Equal => equal(),
        Comparison::NotEqual => !equal(),
        Comparison::StartsWith => text(&|text, start| text.starts_with(start)),
        Comparison::EndsWith => text(&|text, end| text.ends_with(end)),
        Comparison::Contains => text(&|text, part| text.contains(part)),
    }
}

#[cfg(test)]
mod tests {
    use super::super::path::{Path, Step};
    use super::*;

    fn holds(criteria: &str, node: Value) -> bool {
        let path = Path::parse(&format!("nodesByName('x').where({criteria})")).unwrap();
        let Step::Where(criteria) = &path.alternatives[0][1] else { panic!("{path:?}") };
        criteria.holds(&node)
    }

    #[test]
    fn criteria_follow_fhirpath() {
        use serde_json::json;
        let phone = || {
            json!({"system": "phone", "use": "home", "rank": 2, "given": ["A", "B"],
            "valueCode": "c"})
        };
        for (criteria, expected) in [
            ("use = 'home'", true),
            ("use = 'work'", false),
            ("use != 'work'", true),
            ("period != 'work'", false),
            ("use = 'home' and system = 'email'", false),
            ("use = 'work' or system = 'phone'", true),
            ("use = 'work' or use = 'home' and system = 'phone'", true),
            ("rank = 2", true),
            ("rank.exists() and period.empty()", true),
            ("given = 'A'", true),
            ("given = 'C'", false),
            ("given != 'A'", true),
            ("value = 'c'", true),
            ("(use = 'home').not()", false),
            ("system.startsWith('ph') and system.endsWith('ne') and system.contains('ho')", true),
        ] {
            assert_eq!(holds(criteria, phone()), expected, "{criteria}");
        }
        assert!(holds("$this = 'x'", json!("x")));
        assert!(!holds("$this = 'x'", json!(["x"])));
        assert!(holds("coding.code = 'N'", json!({"coding": [{"code": "N"}]})));
        assert!(holds("onset.exists()", json!({"onsetAge": {"value": 3}})));
        assert!(!holds("code.exists() or onset.exists()", json!({"codeSystem": 1, "onset": null})));
    }
    #[test]
    fn criteria_hold_inside_criteria() {
        use serde_json::json;
        let concept =
            || json!({"coding": [{"system": "a", "code": "1"}, {"system": "b", "code": "2"}]});
        for (criteria, expected) in [
            ("coding.where(system = 'a').exists()", true),
            ("coding.where(system = 'c').exists()", false),
            ("coding.where(system = 'c').empty()", true),
            ("coding.where(system = 'c').exists().not()", true),
            ("coding.where(system = 'a').code = '1'", true),
            ("coding.where(system = 'a').code = '2'", false),
            (
                "coding.where(system = 'a' and code = '1').exists() and coding.where(system = \
                 'b').code != '1'",
                true,
            ),
            ("extension('u').value = 'x'", false),
        ] {
            assert_eq!(holds(criteria, concept()), expected, "{criteria}");
        }
        let extended =
            json!({"extension": [{"url": "u", "valueCode": "x"}, {"url": "v", "valueCode": "y"}]});
        assert!(holds("extension('u').value = 'x'", extended.clone()));
        assert!(!holds("extension('v').value = 'x'", extended.clone()));
        assert!(holds("extension.where(url = 'v').value.ofType(code) = 'y'", extended));
    }

    #[test]
    fn malformed_bytes_meet_no_criteria_and_end() {
        let whole = br#"{"a":[1,{"code":"x\u0041"}],"coding":[{"code":"N"}],"code":tru}"#;
        let path = Path::parse("nodesByName('x').where(coding.code = 'M' or code = true)").unwrap();
        let Step::Where(criteria) = &path.alternatives[0][1] else { panic!("{path:?}") };
        for end in 0..whole.len() {
            assert!(!criteria.holds_at(&whole[..end], 0));
        }
        assert!(!criteria.holds_at(whole, 0));
    }
}
