//! Fields of forms. When something is wrong, a form comes back with what was typed, and says beside
//! the field what it is.

use std::collections::BTreeMap;

use maud::{Html, html};
use medveil_ledger::Digest;

use crate::{form::Form, visit::Look};

/// A form, with the faults that were found in it.
pub(crate) struct Checked<'a> {
    pub(crate) form: &'a Form,
    faults: BTreeMap<String, String>,
}

/// A field for a line of text.
pub(crate) struct Field<'a> {
    pub(crate) name: &'a str,
    pub(crate) label: &'a str,
    /// A description of the value to enter.
    pub(crate) about: &'a str,
    /// Its value before somebody types.
    pub(crate) default: &'a str,
    /// The type of the input, such as `date`.
    pub(crate) kind: &'a str,
}

impl Default for Field<'_> {
    fn default() -> Self {
        Self { name: "", label: "", about: "", default: "", kind: "text" }
    }
}

impl<'a> Checked<'a> {
    pub(crate) fn new(form: &'a Form) -> Self {
        Self { form, faults: BTreeMap::new() }
    }

    pub(crate) fn is_wrong(&self) -> bool {
        !self.faults.is_empty()
    }

    /// Notes what is wrong with a field. The first fault counts.
    pub(crate) fn refuse(&mut self, field: &str, wrong: impl Into<String>) {
        self.faults.entry(field.to_owned()).or_insert(wrong.into());
    }

    /// A value that is needed.
    pub(crate) fn need<T>(&mut self, field: &str, value: Option<T>, wrong: &str) -> Option<T> {
        if value.is_none() {
            self.refuse(field, wrong);
        }
        value
    }

    /// A digest, unless the field is empty.
    pub(crate) fn digest(&mut self, look: &Look, field: &str) -> Option<Digest> {
        let wrong = look.say(
            "This is not a SHA-256 digest: 64 digits and letters from a to f.",
            "这不是 SHA-256 摘要（64 位十六进制）。",
        );
        match self.form.get(field) {
            "" => None,
            text => self.need(field, text.parse().ok(), wrong),
        }
    }

    /// Says above the form that something in it is wrong.
    pub(crate) fn summary(&self, look: &Look) -> Html {
        html! {
            // A fault without a field is told by the page.
            @if self.faults.keys().any(|field| !field.is_empty()) {
                p .wrong role="alert" { (look.say(
                    "Please correct the fields marked below.",
                    "请修改下方标出的内容。"
                )) }
            }
        }
    }

    /// The error message for a field, if it has one.
    pub(crate) fn fault(&self, field: &str) -> Html {
        html! { @if let Some(wrong) = self.faults.get(field) { span .wrong { (wrong) } } }
    }

    /// A line of text.
    pub(crate) fn text(&self, field: &Field<'_>) -> Html {
        let typed = self.form.has(field.name).then(|| self.form.get(field.name));
        html! {
            label .field {
                (field.label)
                input type=(field.kind) name=(field.name) value=(typed.unwrap_or(field.default))
                    aria-invalid=[self.faults.contains_key(field.name).then_some("true")];
                (self.fault(field.name))
                @if !field.about.is_empty() { small { (field.about) } }
            }
        }
    }

    /// Whether a field whose name starts with one of `prefixes` has an error.
    pub(crate) fn has_fault(&self, prefixes: &[&str]) -> bool {
        self.faults.keys().any(|field| prefixes.iter().any(|prefix| field.starts_with(prefix)))
    }

    /// A document of which only the digest is submitted. The page needs `digest.js`.
    pub(crate) fn document(&self, look: &Look, field: &Field<'_>) -> Html {
        let chosen = self.form.all(field.name).next().unwrap_or(field.default);
        html! {
            label .field {
                (field.label)
                input type="file" data-digest=(field.name) disabled;
                (self.fault(field.name))
                small {
                    @if !chosen.is_empty() { (look.say("Already chosen. ", "已选择文件。")) }
                    (look.say(
                        "Only its fingerprint is stored, so keep the file for audits.",
                        "系统只保存文件指纹，请留存文件备查。"
                    ))
                }
            }
            input type="hidden" name=(field.name) value=(chosen);
        }
    }

    /// A group of checkboxes: the value of each, its name, and whether it is chosen.
    pub(crate) fn checks(
        &self,
        field: &str,
        legend: &str,
        choices: impl IntoIterator<Item = (String, String, bool)>,
    ) -> Html {
        html! {
            fieldset .checks {
                legend { (legend) " " (self.fault(field)) }
                @for (value, name, chosen) in choices {
                    label .check {
                        input type="checkbox" name=(field) value=(value) checked[chosen];
                        bdi { (name) }
                    }
                }
            }
        }
    }

    /// A choice of one: the value of each, and its name.
    pub(crate) fn select(
        &self,
        field: &Field<'_>,
        choices: impl IntoIterator<Item = (String, String)>,
    ) -> Html {
        let chosen =
            if self.form.has(field.name) { self.form.get(field.name) } else { field.default };
        html! {
            label .field {
                (field.label)
                select name=(field.name) {
                    @for (value, name) in choices {
                        option value=(value) selected[value == chosen] { (name) }
                    }
                }
                (self.fault(field.name))
                @if !field.about.is_empty() { small { (field.about) } }
            }
        }
    }
}

/// A decimal number in millionths: the ledger has no fractions.
pub(crate) fn millionths(text: &str) -> Option<u64> {
    let (whole, rest) = text.split_once('.').unwrap_or((text, ""));
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if whole.is_empty() || rest.len() > 6 || !is_number(whole) || !is_number(rest) {
        return None;
    }
    let rest: u64 = format!("{rest:0<6}").parse().ok()?;
    whole.parse::<u64>().ok()?.checked_mul(1_000_000)?.checked_add(rest)
}

/// Millionths as a decimal number.
pub(crate) fn decimal(millionths: u64) -> String {
    let text = format!("{}.{:06}", millionths / 1_000_000, millionths % 1_000_000);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_are_read_as_they_are_written() {
        for (text, value) in [("0.09", 90_000), ("8", 8_000_000), ("1.000001", 1_000_001)] {
            assert_eq!((millionths(text), decimal(value)), (Some(value), text.to_owned()));
        }
        for wrong in ["", ".5", "-1", "1e3", "0.0000001", "a", "99999999999999999999"] {
            assert_eq!(millionths(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_fault_stands_beside_what_was_typed() {
        let form = Form::read("epsilon=much");
        let mut checked = Checked::new(&form);
        checked.need::<u64>("epsilon", None, "no number");
        let field = checked.text(&Field { name: "epsilon", ..Field::default() }).into_string();
        assert!(field.contains("much") && field.contains("no number"), "{field}");
    }
}
