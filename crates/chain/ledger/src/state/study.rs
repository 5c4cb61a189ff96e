//! Studies: threshold keys and the hospitals' quotas.
//!
//! Each study has a key of its own. Members cannot see what they evaluate, so under a common key
//! the quota of one study would look people up in every other.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_quorum::{Member, ceremony::Ceremony};
use serde::{Deserialize, Serialize};

use super::key::{self, Domain};
use super::{Record, State, Versioned};
use crate::call::Halt;
use crate::encoding::Canonical as _;
use crate::id::{ChainId, Digest, ObjectKind, ObjectRef, OrganisationId, Slug};
use crate::refusal::refusals;
use crate::vocabulary::StudyId;

/// The maximum number of hospitals of a study.
pub const MAX_HOSPITALS: usize = 64;
/// The maximum number of hospitals of an association study. Their summands are one request to a
/// member.
pub const MAX_CONTRIBUTORS: usize = 16;
/// The most studies that are open at once.
pub const MAX_OPEN: usize = 256;
/// The most seats among which a ceremony is held.
pub const MAX_SEATS: usize = 64;
/// The time for which a phase of a ceremony waits for missing members, in milliseconds.
pub const PHASE_MS: u64 = 30_000;

/// A study.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Study {
    /// The organisation that proposes its terms.
    pub sponsor: OrganisationId,
    /// The sponsor's name for it.
    pub label: Slug,
    /// The number of the last proposal, from 1.
    pub revision: u64,
    /// The terms that all its hospitals have approved.
    pub granted: Option<StudyTerms>,
    /// Terms that wait, with the hospitals that have not approved them.
    pub proposed: Option<(StudyTerms, BTreeSet<OrganisationId>)>,
    /// The part of each hospital's quota that is used.
    pub spent: BTreeMap<OrganisationId, u64>,
    /// The number of the last ceremony, or 0.
    pub ceremonies: u64,
    /// The key, with the number of the ceremony that gave its present shares.
    pub key: Option<(u64, medveil_quorum::Key)>,
    /// The hospitals' encrypted counts.
    pub contributions: BTreeMap<OrganisationId, Contribution>,
    /// The height at which the contributions were fixed.
    pub finalised: Option<u64>,
    /// The height at which it was closed.
    pub closed: Option<u64>,
}

impl Record for Study {
    const DOMAIN: Domain = Domain::Study;
    /// [`study_id`].
    type Id = Digest;
}

/// The terms that a study's hospitals agree to.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StudyTerms {
    /// The hospitals, each with the most evaluations that it may ask for in all, or the most
    /// people whose counts it may contribute.
    pub quotas: BTreeMap<OrganisationId, u64>,
    /// The time until which the key is used, in milliseconds since 1970.
    pub until_ms: u64,
    /// For an association study, the SHA-256 of its variants. Without it, the key makes pseudonyms.
    pub variants: Option<Digest>,
}

/// A hospital's encrypted counts.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Contribution {
    /// The number of people that were counted.
    pub people: u64,
    /// The [`batch_digest`] of the part that members add.
    pub summand: Digest,
    /// The SHA-256 of the whole file.
    pub file: Digest,
}

impl Contribution {
    /// The maximum number of people of a contribution. Decrypting a sum takes longer with its size.
    pub const MAX_PEOPLE: u64 = 100_000;
}

/// A batch that members may evaluate. With a count of 0, it is a reader of sums (SUM-2).
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Evaluation {
    /// The organisation that asked for it.
    pub organisation: OrganisationId,
    /// The number of its elements.
    pub count: u64,
}

impl Record for Evaluation {
    const DOMAIN: Domain = Domain::Evaluation;
    /// [`evaluation_id`].
    type Id = Digest;
}

/// A ceremony of a study, under [`key::study_ceremony`]. It has no versions.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct StudyCeremony {
    /// The state after the messages so far.
    pub ceremony: Ceremony,
    /// The time from which its phase may end without the missing members.
    pub until_ms: u64,
}

/// The open studies, in which nodes must take part, under [`key::agenda`]. It has no versions.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Agenda {
    /// The studies that are granted and not closed.
    pub open: BTreeSet<Digest>,
    /// Counts changes of these studies' ceremonies, and of the set.
    pub changes: u64,
}

/// The id of a sponsor's study: the one by which consents and contracts name it.
pub fn study_id(chain: ChainId, sponsor: OrganisationId, label: Slug) -> Digest {
    Digest(StudyId::derive(chain, sponsor, label).0)
}

/// The id of a study's ceremony, which is also the context of its proofs.
pub fn ceremony_id(study: Digest, number: u64) -> Digest {
    Digest::of("medveil/study-ceremony/1", &[&study.0, &number.to_be_bytes()])
}

/// The digest of a batch's elements.
pub fn batch_digest(elements: &[u8]) -> Digest {
    Digest::of("medveil/study-batch/1", &[elements])
}

/// The id of the permission to evaluate a batch under a study's key.
pub fn evaluation_id(study: Digest, batch: Digest) -> Digest {
    Digest::of("medveil/study-evaluation/1", &[&study.0, &batch.0])
}

/// The context of the proofs in a hospital's contribution.
pub fn summand_context(study: Digest, hospital: OrganisationId) -> Vec<u8> {
    [study.0, *hospital.padded()].concat()
}

/// Checks the number of a study's hospitals, or of those in the sum of an association study.
///
/// # Errors
/// There are too few or too many.
pub fn check_hospitals(count: usize, is_association: bool) -> Result<(), StudyRefusal> {
    let bounds = if is_association {
        (medveil_quorum::FEWEST, MAX_CONTRIBUTORS)
    } else {
        (2, MAX_HOSPITALS)
    };
    let (count, min, max) = (count as u64, bounds.0 as u64, bounds.1 as u64);
    if (min..=max).contains(&count) {
        Ok(())
    } else {
        Err(StudyRefusal::Hospitals { count, min, max })
    }
}

/// An organisation as a member of ceremonies.
pub fn member(organisation: OrganisationId) -> Member {
    Member(*organisation.padded())
}

/// The organisation that a member of a ceremony is.
pub fn organisation_of(member: &Member) -> Option<OrganisationId> {
    ObjectRef { kind: ObjectKind::Organisation, id: member.0 }.as_organisation()
}

impl StudyTerms {
    /// The sum of the quotas: the most people that the hospitals together can look up.
    pub fn total(&self) -> u64 {
        self.quotas.values().fold(0, |sum, quota| sum.saturating_add(*quota))
    }
}

impl Study {
    /// A study before its first proposal.
    pub fn new(sponsor: OrganisationId, label: Slug) -> Self {
        Self {
            sponsor,
            label,
            revision: 0,
            granted: None,
            proposed: None,
            spent: BTreeMap::new(),
            ceremonies: 0,
            key: None,
            contributions: BTreeMap::new(),
            finalised: None,
            closed: None,
        }
    }

    /// The terms under which the key may be used at a time.
    ///
    /// # Errors
    /// The study is closed, not granted, or over.
    pub fn in_force(&self, now_ms: u64) -> Result<&StudyTerms, StudyRefusal> {
        if let Some(since) = self.closed {
            return Err(StudyRefusal::Closed { since });
        }
        let terms = self.granted.as_ref().ok_or(StudyRefusal::NotGranted {})?;
        let until_ms = terms.until_ms;
        if now_ms < until_ms { Ok(terms) } else { Err(StudyRefusal::Over { until_ms, now_ms }) }
    }

    /// The digest of the variants, if this is a granted association study.
    pub fn variants(&self) -> Option<Digest> {
        self.granted.as_ref()?.variants
    }

    /// Checks that a hospital may contribute the counts of so many people at a time.
    ///
    /// # Errors
    /// The rule that forbids it.
    pub fn takes_counts(
        &self,
        hospital: OrganisationId,
        people: u64,
        now_ms: u64,
    ) -> Result<(), StudyRefusal> {
        let terms = self.in_force(now_ms)?;
        let max = terms.quotas.get(&hospital).map_or(0, |it| Contribution::MAX_PEOPLE.min(*it));
        match self.finalised {
            _ if terms.variants.is_none() => Err(StudyRefusal::Kind {}),
            Some(since) => Err(StudyRefusal::Finalised { since }),
            None if people > max => Err(StudyRefusal::People { people, max }),
            None => Ok(()),
        }
    }

    /// The evaluations that a hospital may still ask for.
    pub fn left(&self, hospital: OrganisationId) -> u64 {
        let quota = self.granted.as_ref().and_then(|terms| terms.quotas.get(&hospital));
        quota.unwrap_or(&0).saturating_sub(*self.spent.get(&hospital).unwrap_or(&0))
    }

    /// Whether an organisation is a hospital of the granted terms.
    pub fn has(&self, hospital: OrganisationId) -> bool {
        self.granted.as_ref().is_some_and(|terms| terms.quotas.contains_key(&hospital))
    }

    /// The object of its events.
    pub(crate) fn object(&self) -> ObjectRef {
        ObjectRef::organisation(self.sponsor)
    }
}

refusals! {
    /// The reasons to refuse an action on a study.
    pub enum StudyRefusal in "study" {
        /// STU-1: there is no such study.
        Unknown { study: Digest } = "unknown",
            "there is no study `{study}`", "研究不存在";
        /// STU-1: too few or too many hospitals.
        Hospitals { count: u64, min: u64, max: u64 } = "hospitals",
            "{count} hospitals, {min} to {max} are allowed", "参与医院的数量不当";
        /// STU-1: quotas are for hospitals.
        NoHospital { organisation: OrganisationId } = "no_hospital",
            "`{organisation}` is no hospital", "该机构不是医院";
        /// STU-1: later terms name every hospital of the granted ones.
        LeftOut { organisation: OrganisationId } = "left_out",
            "`{organisation}` is a hospital of the study and must stay one",
            "不得去掉已参与研究的医院";
        /// STU-2: these are not the terms that wait.
        Revision { expected: u64, got: u64 } = "revision",
            "revision {got}, expected {expected}", "研究条款的版本号不符";
        /// STU-2: nothing is awaited of the organisation.
        NotAwaited { organisation: OrganisationId } = "not_awaited",
            "no action by `{organisation}` is pending", "此时无需该机构作出答复";
        /// STU-2: too many studies are open.
        TooMany { max: u64 } = "too_many",
            "{max} studies are open; one must be closed first", "未关闭的研究过多";
        /// STU-2: not all hospitals have approved the study.
        NotGranted {} = "not_granted",
            "not all hospitals have approved the study", "尚有医院未批准该研究";
        /// STU-3: the organisation has no seat.
        NoSeat { organisation: OrganisationId } = "no_seat",
            "`{organisation}` has no seat", "该机构没有席位";
        /// STU-3: there are more seats than a ceremony can have.
        Seats { count: u64, max: u64 } = "seats",
            "{count} participants exceed the limit of {max} for key generation",
            "席位过多，无法生成密钥";
        /// STU-3: this is not the ceremony that runs, or that may begin.
        Ceremony { number: u64, last: u64 } = "ceremony",
            "key generation {number} is not running and cannot start; the last is {last}",
            "该次密钥生成未在进行，也不能开始";
        /// STU-4: the message is not one of the phase, or a proof in it does not hold.
        Message { organisation: OrganisationId } = "message",
            "the message of `{organisation}` is for another phase, or has an invalid proof",
            "密钥生成消息无效";
        /// STU-4: the phase still waits for its members.
        Early { until_ms: u64, now_ms: u64 } = "early",
            "the phase waits until {until_ms} (now {now_ms})", "本阶段尚未到期";
        /// STU-5: the members have not made the key yet.
        NoKey {} = "no_key",
            "the members have not made the study's key yet", "成员尚未生成该研究的密钥";
        /// STU-5: the batch is empty or too large.
        Batch { count: u64, max: u64 } = "batch",
            "a batch of {count}, 1 to {max} are allowed", "批次大小不当";
        /// STU-5: the quota does not cover the batch.
        Quota { count: u64, left: u64 } = "quota",
            "{count} evaluations are asked for, {left} are left of the quota", "配额不足";
        /// STU-5: the batch was asked for already.
        Repeated { batch: Digest } = "repeated",
            "the batch `{batch}` was asked for already", "该批次已申请过";
        /// STU-5: the study's time is over.
        Over { until_ms: u64, now_ms: u64 } = "over",
            "the study ends at {until_ms} (now {now_ms})", "研究期限已过";
        /// STU-6: the organisation is neither the sponsor nor a hospital of the study.
        NotYours { organisation: OrganisationId } = "not_yours",
            "`{organisation}` does not have this role in the study", "该机构在此研究中无此权限";
        /// STU-6: the study is closed.
        Closed { since: u64 } = "closed",
            "the study was closed at height {since}", "研究已关闭";
        /// STU-7: a key serves one kind of study, and one list of variants.
        Kind {} = "kind",
            "the study is of another kind, or has other variants", "研究的类型或变异清单不符";
        /// STU-7: the counts are of too many people, or of none.
        People { people: u64, max: u64 } = "people",
            "the counts of {people} people, at most {max} are allowed", "人数不在允许范围内";
        /// STU-7: the sponsor could subtract its own counts from the sums.
        Sponsor { organisation: OrganisationId } = "sponsor",
            "`{organisation}` is the sponsor, so it cannot be a hospital of the association",
            "发起机构不得同时是该关联分析的参与医院";
        /// SUM-2: the contributions are not fixed yet.
        NotFinalised {} = "not_finalised",
            "the study is not finalised", "研究尚未定案";
        /// STU-8: the contributions are fixed.
        Finalised { since: u64 } = "finalised",
            "the study was finalised at height {since}", "研究已定案";
        /// STU-8: this is not the hospital's contribution.
        Contribution { organisation: OrganisationId } = "contribution",
            "the ledger has no such contribution of `{organisation}`", "账本上没有该医院的这份计数";
    }
}

impl State<'_> {
    /// The study with this id, unless it is closed.
    pub(crate) fn study(&self, study: &Digest) -> Result<Versioned<Study>, Halt> {
        let found: Versioned<Study> =
            self.latest(study)?.ok_or(StudyRefusal::Unknown { study: *study })?;
        match found.value.closed {
            Some(since) => Err(StudyRefusal::Closed { since }.into()),
            None => Ok(found),
        }
    }

    /// The last ceremony of a study. A study that is granted has one.
    pub(crate) fn last_ceremony(&self, id: Digest, study: &Study) -> Result<StudyCeremony, Halt> {
        let key = key::study_ceremony(&ceremony_id(id, study.ceremonies));
        Ok(self.read(&key)?.ok_or(StudyRefusal::NotGranted {})?)
    }

    /// Tells the nodes that a study has changed, and whether it is open.
    pub(crate) fn put_on_agenda(&mut self, study: Digest, is_open: bool) -> Result<(), Halt> {
        let mut agenda: Agenda = self.read(&key::agenda())?.unwrap_or_default();
        if !is_open {
            agenda.open.remove(&study);
        } else if agenda.open.insert(study) && agenda.open.len() > MAX_OPEN {
            return Err(StudyRefusal::TooMany { max: MAX_OPEN as u64 }.into());
        }
        agenda.changes = agenda.changes.wrapping_add(1);
        self.write(key::agenda(), agenda.encode());
        Ok(())
    }

    /// Begins the next ceremony of a study among the members that have a seat.
    pub(crate) fn begin_ceremony(&mut self, id: Digest, study: &mut Study) -> Result<(), Halt> {
        let validators = self.validators()?.value.validators;
        if validators.len() > MAX_SEATS {
            let (count, max) = (validators.len() as u64, MAX_SEATS as u64);
            return Err(StudyRefusal::Seats { count, max }.into());
        }
        study.ceremonies += 1;
        let context = ceremony_id(id, study.ceremonies);
        let seats = validators.iter().map(|it| member(it.organisation)).collect();
        let previous = study.key.as_ref().map(|(_, key)| key.clone());
        let ceremony = Ceremony::new(context.0, seats, previous);
        let until_ms = self.block().time_ms.saturating_add(PHASE_MS);
        self.write(key::study_ceremony(&context), StudyCeremony { ceremony, until_ms }.encode());
        self.put_on_agenda(id, true)
    }
}
