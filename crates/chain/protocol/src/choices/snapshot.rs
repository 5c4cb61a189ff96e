//! A person's decisions at one height, and what they say about a use.

use std::collections::BTreeMap;
use std::convert::Infallible;

use medveil_ledger::state::consent::{Answer, Consent};
use medveil_ledger::vocabulary::{Effect, Provision, Provisions, StudyId, Use};

use super::{AccountChoices, Case, Choices, History, NumberChoices, Ruling, revocations};
use crate::register::{self, RecordedDecision};

/// The decisions that counted in the state after one height.
pub struct Snapshot {
    pub(super) numbers: Vec<Number>,
    pub(super) accounts: Vec<Account>,
}

/// What decides a use for a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verdict {
    /// The ruling.
    pub ruling: Ruling,
    /// The index of the account whose consents were asked.
    pub account: Option<usize>,
}

#[derive(Default)]
pub(super) struct Number {
    pub(super) account: Option<usize>,
    pub(super) forms: Vec<RecordedDecision>,
    /// The height of each form.
    heights: Vec<u64>,
}

#[derive(Default)]
pub(super) struct Account {
    pub(super) open: Vec<Consent>,
    pub(super) revoked: Vec<Provision>,
    /// By the number of each open consent.
    signed_ms: BTreeMap<u32, u64>,
}

/// A use with the terms of its contract.
#[derive(Clone, Copy)]
pub(super) struct Question<'a> {
    pub(super) used: &'a Use<'a>,
    pub(super) study: Option<StudyId>,
    pub(super) needs_consent: bool,
}

/// The history of an account beside a number's forms.
struct Known<'a>(&'a Number, Option<&'a Account>);

impl Snapshot {
    pub(super) fn new(choices: &Choices, height: u64) -> Self {
        Self {
            numbers: choices.numbers.iter().map(|number| Number::at(number, height)).collect(),
            accounts: choices.accounts.iter().map(|account| Account::at(account, height)).collect(),
        }
    }

    /// The same at its widest, for a use within a study. A signed consent may name one study by a
    /// tag that only patient and hospital can read, and that study may be any.
    #[must_use]
    pub fn for_any_study(mut self) -> Self {
        for consent in self.accounts.iter_mut().flat_map(|account| &mut account.open) {
            let widened = consent.provisions.iter().map(|provision| match provision.effect {
                Effect::Permit => Provision { study: None, ..provision.clone() },
                Effect::Deny => provision.clone(),
            });
            consent.provisions = Provisions::new(widened.collect()).expect("the count is the same");
        }
        self
    }

    /// The verdict under a number that the use may include, or else under the first. `None` if
    /// there is no number.
    pub fn verdict(
        &self,
        used: &Use<'_>,
        study: Option<StudyId>,
        needs_consent: bool,
    ) -> Option<Verdict> {
        let question = Question { used, study, needs_consent };
        let verdicts = self.numbers.iter().map(|number| self.under(number, question));
        verdicts.min_by_key(|Verdict { ruling, .. }| {
            (!ruling.permits(), needs_consent || ruling.forbids())
        })
    }

    /// Whether what the person has signed would beat any consent on paper.
    pub fn beats_forms(&self, used: &Use<'_>, study: Option<StudyId>, needs_consent: bool) -> bool {
        let question = Question { used, study, needs_consent };
        self.accounts.iter().any(|account| account.objection(question).is_some())
    }

    /// The consents of an account that were not withdrawn.
    pub fn consents(&self, account: usize) -> &[Consent] {
        self.accounts.get(account).map_or(&[], |account| &account.open)
    }

    /// The verdict under one number. Another account of the person objects if it would beat a
    /// consent on paper.
    pub(super) fn under(&self, number: &Number, question: Question<'_>) -> Verdict {
        let own = number.account.and_then(|index| self.accounts.get(index));
        let consents = own.map_or(&[][..], |account| &account.open);
        let ruling = number.decide(own, consents, question);
        if !ruling.forbids() {
            for (index, other) in self.accounts.iter().enumerate() {
                if number.account != Some(index)
                    && let Some(ruling) = other.objection(question)
                {
                    return Verdict { ruling, account: Some(index) };
                }
            }
        }
        Verdict { ruling, account: number.account }
    }
}

impl Number {
    fn at(number: &NumberChoices, height: u64) -> Self {
        let forms = number.forms.iter().filter(|form| {
            form.since <= height && form.undone.is_none_or(|undone| undone > height)
        });
        let (forms, heights) = forms.map(|form| (form.decision.clone(), form.since)).unzip();
        Self { account: number.account, forms, heights }
    }

    /// The ruling of these forms and of some `consents` of an account.
    pub(super) fn decide(
        &self,
        account: Option<&Account>,
        consents: &[Consent],
        Question { used, study, needs_consent }: Question<'_>,
    ) -> Ruling {
        let recorded = register::answer(&self.forms, used, study);
        let case = Case { used, study, needs_consent, consents, forms: &self.forms, recorded };
        let Ok(ruling) = case.decide(&Known(self, account));
        ruling
    }
}

impl Account {
    fn at(choices: &AccountChoices, height: u64) -> Self {
        let mut account = Self::default();
        for choice in &choices.consents {
            let count = choice.versions.partition_point(|version| version.height <= height);
            let Some(last) = choice.versions[..count].last() else { continue };
            if count > 1 {
                account.revoked.extend(revocations(&choice.versions[0].consent));
            }
            if last.consent.withdrawn.is_none() {
                account.signed_ms.insert(last.consent.number, choice.signed_ms);
                account.open.push(last.consent.clone());
            }
        }
        account
    }

    fn objection(&self, Question { used, study, needs_consent }: Question<'_>) -> Option<Ruling> {
        let (consents, recorded) = (&self.open, Answer::Permitted);
        let case = Case { used, study, needs_consent, consents, forms: &[], recorded };
        let Ok(ruling) = case.decide(&Known(&Number::default(), Some(self)));
        ruling.forbids().then_some(ruling)
    }
}

impl History for Known<'_> {
    type Error = Infallible;

    fn earlier_forms(&self, consent: &Consent) -> Result<Vec<bool>, Infallible> {
        let Self(number, account) = self;
        let signed_ms = account.and_then(|account| account.signed_ms.get(&consent.number));
        let signed_ms = signed_ms.copied().unwrap_or_default();
        let forms = number.forms.iter().zip(&number.heights);
        Ok(forms.map(|(form, height)| form.precedes(signed_ms, *height < consent.since)).collect())
    }

    fn revoked(&self) -> Result<Vec<Provision>, Infallible> {
        Ok(self.1.map(|account| account.revoked.clone()).unwrap_or_default())
    }
}
