//! Whom a run has found for its withdrawals, and the steward's confirmation of that.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use medveil_errors::message;
use medveil_persons::register::{Finding, Patient};

use crate::tools::Failed;

/// It holds patient data.
pub(crate) struct Lookup {
    /// Stands for the run's export and list.
    occasion: u64,
    pub(super) findings: Vec<Finding>,
}

impl Lookup {
    pub(crate) const EMPTY: &Self = &Self { occasion: 0, findings: Vec::new() };

    pub(crate) fn new(occasion: u64, mut findings: Vec<Finding>, failure: Option<&Failed>) -> Self {
        // A run that has failed before the search leaves its lines as if they named nobody.
        let is_held = failure.is_some_and(|failed| failed.message.code() == HELD);
        if !is_held && findings.iter().any(|finding| finding.status.holds()) {
            findings.clear();
        }
        Self { occasion, findings }
    }

    pub(crate) fn findings(&self) -> &[Finding] {
        &self.findings
    }

    /// Whether a line waits for the steward's decision.
    pub(crate) fn is_held(&self) -> bool {
        self.findings.iter().any(|finding| finding.status.holds())
    }

    /// The lines that no delivery has followed yet.
    pub(super) fn new_findings(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| finding.is_new)
    }

    /// What a form sends to confirm exactly these patients, for this export and list. `None` if
    /// there is nothing to confirm.
    pub(crate) fn confirmation(&self) -> Option<String> {
        self.new_findings().next()?;
        let mut hasher = DefaultHasher::new();
        self.occasion.hash(&mut hasher);
        for finding in self.new_findings() {
            (&finding.text, finding.status.name()).hash(&mut hasher);
            for Patient { number, column, name, birth, pseudonym } in &finding.patients {
                // The form that confirms may also name the study, which changes the pseudonyms.
                let number = if number.is_empty() { pseudonym } else { number };
                (number, column, name, birth).hash(&mut hasher);
            }
        }
        Some(format!("{:016x}", hasher.finish()))
    }

    /// Lets a delivery pass only if the steward has seen whom its new lines have found.
    pub(crate) fn check(&self, confirmation: &str) -> Result<(), Failed> {
        if self.confirmation().is_none_or(|expected| expected == confirmation) {
            return Ok(());
        }
        Err(Failed::coded(message!(
            "study.withdrawn",
            "confirm whom the withdrawals have found",
            "请核对并确认撤回清单对应的患者"
        )))
    }
}

/// The code of a release that waits for a decision on its withdrawals.
pub(crate) const HELD: &str = "study.withdrawn";

#[cfg(test)]
mod tests {
    use medveil_persons::register::Status;

    use super::*;

    fn finding(name: &str, status: Status) -> Finding {
        Finding {
            position: Some(1),
            text: "1007".into(),
            status,
            is_new: true,
            found_by: "mrn".into(),
            patients: vec![Patient { name: name.into(), ..Patient::default() }],
            doubtful: Vec::new(),
        }
    }

    #[test]
    fn a_confirmation_holds_only_for_the_same_patients_export_and_list() {
        let lookup =
            |occasion, name, status| Lookup::new(occasion, vec![finding(name, status)], None);
        let seen = lookup(1, "Ada", Status::Withdrawn).confirmation().unwrap();
        assert!(lookup(1, "Ada", Status::Withdrawn).check(&seen).is_ok());
        assert!(lookup(1, "Ada", Status::Withdrawn).check("").is_err());
        assert!(lookup(2, "Ada", Status::Withdrawn).check(&seen).is_err());
        assert!(lookup(1, "Eve", Status::Withdrawn).check(&seen).is_err());
        assert!(lookup(1, "Ada", Status::Consents).check(&seen).is_err());
    }

    #[test]
    fn a_delivered_withdrawal_needs_no_second_confirmation() {
        let delivered = Finding { is_new: false, ..finding("Ada", Status::Withdrawn) };
        assert!(Lookup::new(1, vec![delivered], None).check("").is_ok());
    }

    #[test]
    fn a_line_that_was_never_searched_is_not_said_to_name_nobody() {
        let findings = vec![finding("", Status::Unmatched)];
        assert!(!Lookup::new(1, findings, Some(&Failed::stopped())).is_held());
    }
}
