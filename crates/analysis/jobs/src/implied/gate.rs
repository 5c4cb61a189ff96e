//! Refuses an exact answer that prints a count which the history does not have.
//!
//! It reads the answer as the recipient does, so a field that is added later is checked too.

use std::collections::BTreeSet;

use medveil_errors::phrase;
use serde_json::Value;

use crate::answer::Answer;
use crate::error::JobError;

/// The fields whose whole numbers are no exact counts of patients. The history has `records` as
/// the patients' shares, `nobody`, `at-risk` and `effective-size` are coarsely rounded, and
/// `hidden` has the layers of a network.
const EXEMPT: [&str; 6] = ["records", "nobody", "at-risk", "effective-size", "degrees", "hidden"];

impl Answer {
    /// The answer, if each of its counts is the size of one of the `recorded` cells.
    pub(crate) fn if_recorded(
        self,
        recorded: impl Iterator<Item = u64>,
    ) -> Result<Answer, JobError> {
        if self.rules.is_noisy() || self.noise.is_some() {
            return Ok(self);
        }
        let recorded = recorded.map(|count| self.rules.rounded(count)).chain([0]).collect();
        if has_only(&serde_json::json!([self.found, self.inference]), &recorded) {
            return Ok(self);
        }
        Err(JobError::Protocol(phrase!(
            "the answer has a count that was not compared with earlier answers",
            "答复中有未与历史答复对照的计数",
        )))
    }
}

fn has_only(value: &Value, counts: &BTreeSet<u64>) -> bool {
    match value {
        Value::Array(items) => items.iter().all(|item| has_only(item, counts)),
        Value::Object(fields) => {
            fields.iter().all(|(name, field)| EXEMPT.contains(&&**name) || has_only(field, counts))
        }
        _ => value.as_u64().is_none_or(|count| counts.contains(&count)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_count_in_a_new_field_does_not_pass() {
        let answer = serde_json::json!({ "curves": [{ "events": 40, "relapses": 12, "p": 1.0 }] });
        assert!(!has_only(&answer, &[40].into()));
        assert!(has_only(&answer, &[40, 12].into()));
    }
}
