//! What a server says about a failure: an OperationOutcome, or an OAuth error.

use serde_json::Value;

use super::items;

/// Precedes the server's own words in a message. They are for the steward, and never for the log.
const QUOTATION: &str = "; the server says: ";
const MAX_QUOTED: usize = 300;

/// The issue types after which a request should be repeated (FHIR R4, IssueType).
const TRANSIENT: [&str; 5] = ["transient", "lock-error", "no-store", "timeout", "throttled"];

pub(super) struct Outcome(Value);

impl Outcome {
    /// Anything but JSON says nothing.
    pub(super) fn parse(body: &[u8]) -> Self {
        Self(serde_json::from_slice(body).unwrap_or_default())
    }

    /// The number of its issues that report something as missing.
    pub(super) fn count_failures(&self) -> u64 {
        self.failures().count() as u64
    }

    /// Whether the server has given up, so that nobody can count what is missing.
    pub(super) fn is_fatal(&self) -> bool {
        self.failures().any(|issue| issue["severity"] == "fatal" || issue["code"] == "too-costly")
    }

    pub(super) fn is_transient(&self) -> bool {
        items(&self.0, "issue").any(|issue| TRANSIENT.iter().any(|code| issue["code"] == *code))
    }

    /// The end of a message, with the server's code alone: its text may be about one patient.
    pub(super) fn quote_code(&self) -> String {
        quote(&[&self.issue()["code"]])
    }

    /// The end of a message about a request that names no patient, with the server's explanation.
    pub(super) fn quote(&self) -> String {
        let (issue, oauth) = (self.issue(), &self.0);
        quote(&[
            &issue["code"],
            &issue["details"]["text"],
            &issue["diagnostics"],
            &oauth["error"],
            &oauth["error_description"],
        ])
    }

    fn issue(&self) -> &Value {
        self.failures().next().unwrap_or(&self.0["issue"][0])
    }

    fn failures(&self) -> impl Iterator<Item = &Value> {
        items(&self.0, "issue").filter(|issue| {
            matches!(issue["severity"].as_str(), Some("error" | "fatal"))
                || matches!(issue["code"].as_str(), Some("too-costly" | "incomplete"))
        })
    }
}

/// A message without the server's own words.
pub(crate) fn without_quotation(message: &str) -> &str {
    message.split_once(QUOTATION).map_or(message, |(own, _)| own)
}

fn quote(parts: &[&Value]) -> String {
    let text = Vec::from_iter(parts.iter().filter_map(|part| part.as_str())).join(": ");
    if text.is_empty() {
        return text;
    }
    let words = text.split_whitespace().map(|word| if may_identify(word) { "…" } else { word });
    let text = Vec::from_iter(words).join(" ").replace(char::is_control, "");
    format!("{QUOTATION}{}", &text[..text.floor_char_boundary(MAX_QUOTED)])
}

/// Whether a word may be an id, a date, an address or a secret.
fn may_identify(word: &str) -> bool {
    let is_harmless = word.starts_with("HAPI-")
        || word.starts_with("system/")
        || word.len() <= 2 && word.bytes().all(|byte| byte.is_ascii_digit());
    !is_harmless && word.contains(|letter: char| letter.is_numeric() || "/@=".contains(letter))
}
