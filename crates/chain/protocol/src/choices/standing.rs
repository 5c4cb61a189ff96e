//! How much of a decision is in force. The rule is asked about every kind of use that it concerns.

use std::collections::BTreeSet;

use medveil_ledger::role::Role;
use medveil_ledger::state::consent::Consent;
use medveil_ledger::vocabulary::{
    DataClass, DataClasses, Effect, Provision, Purpose, StudyId, Use,
};
use medveil_ledger::{Digest, OrganisationId};

use super::snapshot::{Number, Question};
use super::{Ruling, Snapshot, Verdict};
use crate::register::RecordedDecision;

/// Stands for the studies that no decision names, as it does in the register.
const OTHER_STUDY: Digest = Digest([0; 32]);

/// A person's decisions, with one example of each kind of use that they tell apart.
pub struct Assessment {
    snapshot: Snapshot,
    now_ms: u64,
    classes: Vec<DataClasses>,
    recipients: Vec<(OrganisationId, Role)>,
    studies: BTreeSet<Digest>,
}

/// What is left of a decision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Standing {
    /// How much of it is in force.
    pub force: Force,
    /// What overrules the rest.
    pub causes: Vec<Cause>,
}

/// How much of a decision is in force.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Force {
    /// All of it.
    Whole,
    /// Some of its uses.
    Part,
    /// Nothing, because it is overruled or replaced.
    Overruled,
    /// Nothing, because its term has ended.
    Expired,
}

/// Something that overrules a decision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    /// A refusal in the register.
    Refusal(Box<RecordedDecision>),
    /// A signed objection.
    Objection {
        /// The index of its account.
        account: usize,
        /// Its number.
        number: u32,
    },
    /// The withdrawal or narrowing of a signed consent to the same use.
    Revocation,
    /// A later consent, which replaces a consent or lifts a refusal.
    LaterConsent,
    /// The hospital has detached the account from its record.
    Detached,
}

/// The uses of a decision that were examined.
#[derive(Default)]
struct Tally {
    has_effect: bool,
    causes: Vec<Cause>,
}

impl Assessment {
    /// Assesses decisions at a time. `members` are the consortium's, whom a decision may name.
    pub fn new(snapshot: Snapshot, members: &[(OrganisationId, Role)], now_ms: u64) -> Self {
        let forms = snapshot.numbers.iter().flat_map(|number| &number.forms);
        let mut all = Vec::from_iter(forms.map(|form| &form.provision));
        for account in &snapshot.accounts {
            all.extend(account.open.iter().flat_map(|consent| consent.provisions.iter()));
            all.extend(&account.revoked);
        }

        // A role may have no member yet.
        let newcomer = OrganisationId::new("newcomer").expect("it is a valid name");
        let newcomers = Role::ALL.iter().map(|role| (newcomer, *role));
        let recipients = distinct(members.iter().copied().chain(newcomers), |(member, role)| {
            Vec::from_iter(all.iter().map(|rule| rule.recipients.include(*member, *role)))
        });
        let classes = distinct(DataClass::ALL.iter().copied(), |class| {
            Vec::from_iter(all.iter().map(|rule| rule.classes.contains(class)))
        });
        let classes = classes.into_iter().filter_map(|class| DataClasses::new([class]).ok());
        let studies = all.iter().filter_map(|rule| rule.study).chain([OTHER_STUDY]).collect();
        Self { snapshot, now_ms, classes: classes.collect(), recipients, studies }
    }

    /// The standing of a form, under all the numbers that have it.
    pub fn form(&self, form: &RecordedDecision) -> Standing {
        if self.has_expired(&form.provision) {
            return Standing { force: Force::Expired, causes: Vec::new() };
        }
        let mut tally = Tally::default();
        for number in self.snapshot.numbers.iter().filter(|number| number.forms.contains(form)) {
            let is_current = form.is_in_force(&number.forms, self.now_ms);
            let needs_consent = form.provision.effect == Effect::Permit;
            self.each_use(&form.provision, needs_consent, |question| {
                let verdict = self.snapshot.under(number, question);
                let causes = match form.provision.effect {
                    Effect::Permit => self.against(number, &[], verdict, question),
                    Effect::Deny if verdict.ruling.forbids() => Vec::new(),
                    Effect::Deny => vec![Cause::LaterConsent],
                };
                tally.add(if is_current || !causes.is_empty() {
                    causes
                } else {
                    vec![Cause::LaterConsent]
                });
            });
        }
        tally.standing()
    }

    /// The standing of the permissions in an account's open consent. `None` if it has none: nothing
    /// overrules a signed denial.
    pub fn consent(&self, account: usize, number: u32) -> Option<Standing> {
        let open = &self.snapshot.accounts.get(account)?.open;
        let consent = open.iter().find(|consent| consent.number == number)?;
        let permits = consent.provisions.iter().filter(|rule| rule.effect == Effect::Permit);
        let (expired, current): (Vec<_>, Vec<_>) = permits.partition(|rule| self.has_expired(rule));
        if current.is_empty() {
            let standing = Standing { force: Force::Expired, causes: Vec::new() };
            return (!expired.is_empty()).then_some(standing);
        }

        let mut tally = Tally::default();
        let numbers = self.snapshot.numbers.iter().filter(|number| number.account == Some(account));
        let numbers = Vec::from_iter(numbers);
        if numbers.is_empty() {
            tally.add(vec![Cause::Detached]);
        }
        for number in numbers {
            for permit in &current {
                self.each_use(permit, true, |question| {
                    // A consent's own denials are exceptions, which the patient reads beside it.
                    if consent.provisions.iter().all(|rule| !rule.denies(question.used)) {
                        let verdict = self.snapshot.under(number, question);
                        let alone = std::slice::from_ref(consent);
                        tally.add(self.against(number, alone, verdict, question));
                    }
                });
            }
        }
        Some(tally.standing())
    }

    /// Whether all uses that a denial names are refused, under every number of the person.
    pub fn refuses_all(&self, denial: &Provision) -> bool {
        let mut is_refused = !self.snapshot.numbers.is_empty();
        for number in &self.snapshot.numbers {
            self.each_use(denial, false, |question| {
                is_refused = is_refused && self.snapshot.under(number, question).ruling.forbids();
            });
        }
        is_refused
    }

    /// What keeps a use from resting on a signed consent `alone`, or without one on the forms.
    fn against(
        &self,
        number: &Number,
        alone: &[Consent],
        verdict: Verdict,
        question: Question<'_>,
    ) -> Vec<Cause> {
        let account = number.account.and_then(|index| self.snapshot.accounts.get(index));
        let ruling = match verdict.ruling {
            ruling if ruling.permits() => number.decide(account, alone, question),
            ruling => ruling,
        };
        match ruling {
            Ruling::Signed(_) => Vec::new(),
            Ruling::Recorded if alone.is_empty() => Vec::new(),
            Ruling::Objected(number) => {
                vec![Cause::Objection { account: verdict.account.unwrap_or_default(), number }]
            }
            Ruling::Revoked => vec![Cause::Revocation],
            Ruling::Refused => {
                let refusals = number.forms.iter().filter(|form| {
                    form.provision.denies(question.used)
                        && form.is_in_force(&number.forms, self.now_ms)
                });
                let causes = refusals.map(|form| Cause::Refusal(Box::new(form.clone())));
                let causes = Vec::from_iter(causes);
                if causes.is_empty() { vec![Cause::LaterConsent] } else { causes }
            }
            Ruling::Recorded | Ruling::Silent => vec![Cause::LaterConsent],
        }
    }

    /// Visits an example of each kind of use that a provision concerns, at its next moment.
    fn each_use(
        &self,
        provision: &Provision,
        needs_consent: bool,
        mut visit: impl FnMut(Question<'_>),
    ) {
        let scope = Provision { effect: Effect::Permit, until_ms: u64::MAX, ..provision.clone() };
        let from_ms = self.now_ms.max(provision.from_ms).min(u64::MAX - 1);
        let is_named = |purpose: &&Purpose| scope.purposes.iter().any(|it| purpose.is_within(*it));
        for purpose in Purpose::ALL.iter().filter(is_named) {
            for (recipient, role) in self.recipients.iter().copied() {
                for classes in &self.classes {
                    let studies = self.studies.iter().copied();
                    for (study, commercial) in studies.flat_map(|it| [(it, false), (it, true)]) {
                        let used = Use {
                            purposes: std::slice::from_ref(purpose),
                            recipient,
                            role,
                            classes,
                            commercial,
                            study: Some(study),
                            from_ms,
                            until_ms: from_ms + 1,
                        };
                        if scope.covers(&used) {
                            let study = Some(StudyId(study.0));
                            visit(Question { used: &used, study, needs_consent });
                        }
                    }
                }
            }
        }
    }

    fn has_expired(&self, provision: &Provision) -> bool {
        provision.effect == Effect::Permit && provision.until_ms <= self.now_ms
    }
}

impl Tally {
    /// Counts a use. It has effect if nothing overrules it.
    fn add(&mut self, causes: Vec<Cause>) {
        self.has_effect |= causes.is_empty();
        for cause in causes {
            if !self.causes.contains(&cause) {
                self.causes.push(cause);
            }
        }
    }

    fn standing(self) -> Standing {
        let force = match (self.has_effect, self.causes.is_empty()) {
            (_, true) => Force::Whole,
            (true, false) => Force::Part,
            (false, false) => Force::Overruled,
        };
        Standing { force, causes: self.causes }
    }
}

/// The first of the `items` with each signature.
fn distinct<T, S: Ord>(items: impl Iterator<Item = T>, signature: impl Fn(&T) -> S) -> Vec<T> {
    let mut seen = BTreeSet::new();
    items.filter(|item| seen.insert(signature(item))).collect()
}
