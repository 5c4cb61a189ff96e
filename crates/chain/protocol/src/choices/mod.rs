//! All that one person has decided, on paper and online, under all their record numbers.
//!
//! ```text
//!                     .--> the custodian selects a release's patients
//!  Case::decide ------+
//!                     '--> Snapshot --> the wallet and the front desk show what is in force
//! ```
//!
//! Both sides apply one rule, so a page cannot promise what a release does not do.

mod rule;
mod snapshot;
mod standing;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;

use medveil_ledger::state::consent::Consent;
use medveil_ledger::vocabulary::{Commerce, DataClass, DataClasses, Effect, Provision};
use medveil_ledger::{AccountId, Canonical as _, Digest};
pub use rule::{Case, History, Ruling};
pub use snapshot::{Snapshot, Verdict};
pub use standing::{Assessment, Cause, Force, Standing};

use crate::build;
use crate::message::messages;
use crate::register::{DecisionKind, RecordedDecision};

messages! {
    /// A person's decisions under all their record numbers and accounts.
    #[derive(Default)]
    pub struct Choices {
        /// The number that was asked for comes first. Empty for an account that the hospital has
        /// detached from its record.
        pub numbers: Vec<NumberChoices>,
        /// The account that was asked for comes first.
        pub accounts: Vec<AccountChoices>,
    }

    /// What counts under one record number.
    pub struct NumberChoices {
        pub record: String,
        /// The index of the account whose consents count here. The refusals of all accounts do.
        pub account: Option<usize>,
        pub forms: Vec<FiledForm>,
    }

    /// A decision in the hospital's register.
    pub struct FiledForm {
        /// The digest by which requests name the decision.
        pub id: Digest,
        pub decision: RecordedDecision,
        /// The height at which it took effect.
        pub since: u64,
        /// The height at which it was taken back, because it was recorded by mistake.
        pub undone: Option<u64>,
        /// Whether it follows from a form under another number.
        pub is_copy: bool,
        /// Whether the front desk can still take it back.
        pub may_undo: bool,
    }

    /// What one account has signed. A study that one of the forms names has its id, not its tag.
    pub struct AccountChoices {
        pub consents: Vec<SignedChoice>,
    }

    /// A signed consent or objection.
    pub struct SignedChoice {
        /// The time of its first version.
        pub signed_ms: u64,
        /// Its versions, oldest first.
        pub versions: Vec<ChoiceVersion>,
    }

    /// A version of a signed consent or objection.
    pub struct ChoiceVersion {
        pub height: u64,
        pub consent: Consent,
    }

    /// Withdraws a consent that a patient gave on paper.
    #[serde(deny_unknown_fields)]
    pub struct FormWithdrawal {
        /// The patient's handle.
        pub patient: AccountId,
        /// The `id` of the form.
        pub decision: Digest,
    }
}

impl Choices {
    /// The decisions that counted in the state after a height.
    pub fn at(&self, height: u64) -> Snapshot {
        Snapshot::new(self, height)
    }

    /// The decisions that count now.
    pub fn now(&self) -> Snapshot {
        self.at(u64::MAX)
    }

    /// Each form once, with the number under which it was recorded, the newest first.
    pub fn forms(&self) -> Vec<(&str, &FiledForm)> {
        let mut all = Vec::new();
        for number in &self.numbers {
            all.extend(number.forms.iter().map(|form| (number.record.as_str(), form)));
        }
        all.sort_by_key(|(_, form)| (form.undone.is_some(), form.is_copy));

        let mut forms: Vec<(&str, &FiledForm)> = Vec::new();
        for (record, form) in all {
            let is_listed = forms.iter().any(|(other_record, other)| {
                other.decision == form.decision && (form.is_copy || *other_record == record)
            });
            // Nobody has signed the end of a replaced consent, so its removal is no news.
            let is_noise = form.undone.is_some() && form.decision.kind == DecisionKind::Superseded;
            if !is_listed && !is_noise {
                forms.push((record, form));
            }
        }
        forms.sort_by_key(|(_, form)| Reverse((form.decision.date_ms, form.since)));
        forms
    }
}

impl FiledForm {
    /// A form that has counted since a height.
    pub fn new(decision: RecordedDecision, since: u64) -> Self {
        let id = Digest::of("medveil/recorded-decision/1", &[&decision.encode()]);
        Self { id, decision, since, undone: None, is_copy: false, may_undo: false }
    }
}

impl FormWithdrawal {
    /// The form version under which the register has such a withdrawal.
    pub const FORM: &str = "medveil:online";
}

impl SignedChoice {
    /// A consent that is about to be signed.
    pub fn draft(consent: Consent, signed_ms: u64) -> Self {
        let versions = vec![build!(ChoiceVersion { height: u64::MAX, consent })];
        build!(SignedChoice { signed_ms, versions })
    }

    /// Its latest version.
    pub fn latest(&self) -> Option<&Consent> {
        self.versions.last().map(|version| &version.consent)
    }
}

/// What a patient takes back by withdrawing or narrowing a consent: the permissions of its `first`
/// version, as denials without an end.
pub fn revocations(first: &Consent) -> impl Iterator<Item = Provision> {
    let permits = first.provisions.iter().filter(|provision| provision.effect == Effect::Permit);
    permits.map(|permit| Provision { effect: Effect::Deny, until_ms: u64::MAX, ..permit.clone() })
}

/// What a patient refuses by withdrawing a paper consent in their wallet: its purposes, recipients
/// and study, for all data. Data that the consent left out must not seem to be allowed.
pub fn withdrawal_of(consent: &Provision) -> Provision {
    Provision {
        effect: Effect::Deny,
        classes: DataClasses::new(DataClass::ALL.iter().copied()).expect("all classes fit"),
        commerce: Commerce::Included,
        from_ms: 0,
        until_ms: u64::MAX,
        ..consent.clone()
    }
}
