//! Consents: the permissions and denials of patients.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::key::Domain;
use super::{Missing, Record, State};
use crate::Text;
use crate::id::{AccountId, ConsentId, Digest, OrganisationId};
use crate::refusal::refusals;
use crate::state::patient::Patient;
use crate::vocabulary::provision::cover;
use crate::vocabulary::{Effect, Provision, Provisions, Use};

/// A consent of a patient.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Consent {
    /// The patient's handle.
    pub patient: AccountId,
    /// The hospital whose records it covers.
    pub organisation: OrganisationId,
    /// The number, counted from 1 for each patient.
    pub number: u32,
    /// Its permissions and denials.
    pub provisions: Provisions,
    /// Digest of the form that the patient was shown.
    pub form: Digest,
    /// The account that signed the latest version: the patient or a guardian.
    pub signed_by: AccountId,
    /// The height at which it was given.
    pub since: u64,
    /// The height at which it was withdrawn.
    pub withdrawn: Option<u64>,
}

impl Record for Consent {
    const DOMAIN: Domain = Domain::Consent;
    type Id = ConsentId;
}

/// What the provisions of a consent do. One action gives permissions and denials alike, so only
/// this tells whether a patient agreed or refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ConsentEffect {
    /// They only permit uses.
    Permit,
    /// They only deny uses: the consent is an objection.
    Deny,
    /// They permit some uses and deny others.
    Mixed,
}

impl ConsentEffect {
    /// The effect of these provisions.
    pub fn of(provisions: &[Provision]) -> Self {
        let has = |effect| provisions.iter().any(|provision| provision.effect == effect);
        match (has(Effect::Permit), has(Effect::Deny)) {
            (true, true) => Self::Mixed,
            (true, false) => Self::Permit,
            (false, _) => Self::Deny,
        }
    }

    /// Describes the action that signs such provisions.
    pub const fn action(self) -> Text {
        match self {
            Self::Permit => Text { en: "gives a consent", zh: "给予授权" },
            Self::Deny => Text { en: "objects to uses of data", zh: "拒绝使用数据" },
            Self::Mixed => Text {
                en: "permits some uses and objects to others",
                zh: "部分授权、部分拒绝",
            },
        }
    }

    /// Describes the event of signing such provisions.
    pub const fn granted(self) -> Text {
        match self {
            Self::Permit => Text { en: "a consent was given", zh: "已给予授权" },
            Self::Deny => Text { en: "an objection was made", zh: "已拒绝使用数据" },
            Self::Mixed => Text {
                en: "a consent with objections was given",
                zh: "已部分授权、部分拒绝",
            },
        }
    }

    /// Describes the event of withdrawing such provisions.
    pub const fn withdrawn(self) -> Text {
        match self {
            Self::Permit => Text { en: "a consent was withdrawn", zh: "授权已撤回" },
            Self::Deny => Text { en: "an objection was withdrawn", zh: "拒绝已撤回" },
            Self::Mixed => Text {
                en: "a consent and its objections were withdrawn",
                zh: "授权及其中的拒绝已撤回",
            },
        }
    }
}

/// The longest duration of a consent: 10 years, in milliseconds.
pub const MAX_TERM_MS: u64 = 3_653 * 86_400_000;

/// The first edition of the rules in which the ledger ignores the end of a denial (CON-6).
pub const LASTING_RULES: u64 = 6;

impl Provision {
    /// The provision as it is signed now. A denial must state an end (CON-2), and gets the latest
    /// one, because a ledger under rules 1 to 5 still reads it.
    #[must_use]
    pub fn for_signing(self, now_ms: u64) -> Self {
        match self.effect {
            Effect::Permit => self,
            Effect::Deny => {
                Self { until_ms: self.from_ms.max(now_ms).saturating_add(MAX_TERM_MS), ..self }
            }
        }
    }
}

/// Consents as rules 1 to 5 read them: without the denials that [have
/// lapsed](Provision::has_lapsed).
pub fn without_lapsed_denials(consents: Vec<Consent>, now_ms: u64) -> Vec<Consent> {
    let remainder = |consent: Consent| {
        let kept = consent.provisions.iter().filter(|provision| !provision.has_lapsed(now_ms));
        let provisions = Provisions::new(kept.cloned().collect()).ok()?;
        Some(Consent { provisions, ..consent })
    };
    consents.into_iter().filter_map(remainder).collect()
}

refusals! {
    /// The reasons to refuse an action on a consent.
    pub enum ConsentRefusal in "consent" {
        /// CON-1: not the next number.
        Number { expected: u32, got: u32 } = "number",
            "expected consent number {expected}, got {got}", "授权编号不连续";
        /// CON-1: too many are in force.
        TooMany { count: u64, max: u64 } = "too_many",
            "{count} consents are in force, at most {max} are allowed", "生效授权过多";
        /// CON-2: the term of a provision.
        Term { from_ms: u64, until_ms: u64, now_ms: u64 } = "term",
            "a provision from {from_ms} until {until_ms} at {now_ms}: it must end after it begins, \
             in the future, and within ten years",
            "授权期限不当";
        /// CON-4: there is no such consent.
        Unknown { consent: ConsentId } = "unknown",
            "there is no consent `{consent}`", "授权不存在";
        /// CON-4: it has been withdrawn.
        Withdrawn { consent: ConsentId, since: u64 } = "withdrawn",
            "the consent `{consent}` was withdrawn at height {since}", "授权已撤回";
        /// CON-5: it would permit more.
        NotNarrower { consent: ConsentId } = "not_narrower",
            "the provisions are not within those of `{consent}`: give another consent to permit \
             more",
            "新条款超出原授权范围";
    }
}

/// Refuses provisions with an invalid term (CON-2).
pub(crate) fn check_terms(provisions: &[Provision], now_ms: u64) -> Result<(), ConsentRefusal> {
    for Provision { from_ms, until_ms, .. } in provisions {
        let (from_ms, until_ms) = (*from_ms, *until_ms);
        let longest = from_ms.max(now_ms).saturating_add(MAX_TERM_MS);
        if from_ms >= until_ms || until_ms <= now_ms || until_ms > longest {
            return Err(ConsentRefusal::Term { from_ms, until_ms, now_ms });
        }
    }
    Ok(())
}

/// The result of a patient's consents for a use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// A consent permits the use, and none denies it.
    Permitted,
    /// No consent covers the use.
    Silent,
    /// A consent denies the use.
    Denied,
}

/// Combines the consents in force. A single consent must permit the whole use. A denial in any of
/// them wins.
pub fn answer<'c>(
    consents: impl IntoIterator<Item = &'c Consent> + Clone,
    used: &Use<'_>,
) -> Answer {
    let in_force = |consent: &&Consent| consent.withdrawn.is_none();
    let mut all =
        consents.clone().into_iter().filter(in_force).flat_map(|consent| consent.provisions.iter());
    if all.any(|provision| provision.effect == Effect::Deny && provision.denies(used)) {
        return Answer::Denied;
    }
    let permitted =
        consents.into_iter().filter(in_force).any(|consent| cover(&consent.provisions, used));
    if permitted { Answer::Permitted } else { Answer::Silent }
}

impl State<'_> {
    /// The patient's consents in force: at most [`MAX_CONSENTS`](super::patient::MAX_CONSENTS).
    pub(crate) fn consents(
        &self,
        id: &AccountId,
        patient: &Patient,
    ) -> Result<Vec<Consent>, Missing> {
        let chain = self.block().chain;
        let ids: Vec<ConsentId> =
            patient.open.iter().map(|number| ConsentId::derive(chain, *id, *number)).collect();
        self.request_keys(ids.iter().map(Consent::head_key))?;
        let mut consents = Vec::with_capacity(ids.len());
        for id in &ids {
            consents.push(self.latest::<Consent>(id)?.expect("what is open was given").value);
        }
        Ok(consents)
    }
}
