//! Whether a release or query includes a patient.
//!
//! The ledger never lists a cohort's patients, since that would reveal diagnoses. The hospital's
//! own node knows those of its releases. Elsewhere, the consents show only whether it was allowed.

use maud::{Markup, html};
use medveil_ledger::{
    state::{
        consent::{Answer, Consent, answer},
        contract::Contract,
        release::Release,
        request::{Request, RequestStatus},
    },
    terms::{ConsentMode, Terms},
    vocabulary::{Effect, Provision, Provisions, Use},
};
use medveil_protocol::Record;

use super::{
    Patient,
    uses::{Asked, number},
};
use crate::{
    pages::block_time,
    visit::{Fault, Look, Visit, part},
};

/// A release with more versions is assumed to have possibly included the patient.
const MAX_VERSIONS: u64 = 20;

/// Whether a patient's data were used.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Used {
    Yes,
    /// Only in an earlier version of the release.
    Formerly,
    Possibly,
    No,
}

/// Whether any version of a release includes the patient.
pub(super) async fn in_release(
    visit: &Visit,
    patient: &Patient,
    release: &Record<Release>,
    request: &Request,
) -> Result<Used, Fault> {
    let id = release.id.parse().ok();
    let known: Vec<_> = patient.inclusions.iter().filter(|one| Some(one.release) == id).collect();
    let at = |version| known.iter().find(|one| one.version == version).map(|one| one.included);
    if known.iter().any(|one| one.included) {
        return Ok(if at(release.version) == Some(false) { Used::Formerly } else { Used::Yes });
    }
    for version in 1..=release.version {
        if at(version).is_some() {
            continue;
        }
        let path = format!("releases/{}?version={version}", part(&release.id));
        let height = visit.get::<Record<Release>>(path).await?.value.figures.cohort_at;
        if version > MAX_VERSIONS || presence(visit, patient, height, request).await?.is_possible()
        {
            return Ok(Used::Possibly);
        }
    }
    Ok(Used::No)
}

/// A patient's standing in a release of many patients, according to the ledger.
#[derive(Clone, Copy)]
pub(super) enum Presence {
    /// The contract needs no consents.
    Waived,
    /// A consent forbids it.
    Denied,
    /// Consents permit it, and this one does so alone.
    Permitted(Option<u32>),
    /// The contract takes all who do not object.
    NotObjected,
    /// No consent permits it.
    NotPermitted,
    /// A form that the hospital has recorded permits it.
    Recorded,
    /// It depends on recorded decisions, which cannot be read here.
    Unknown,
}

impl Presence {
    pub(super) fn is_possible(self) -> bool {
        !matches!(self, Presence::Denied | Presence::NotPermitted)
    }
}

/// Applies the rule of `medveil_ledger::decision::is_in_cohort` to the consents at a height.
pub(super) async fn presence(
    visit: &Visit,
    patient: &Patient,
    cohort_at: u64,
    request: &Request,
) -> Result<Presence, Fault> {
    let asked = Asked::new(request);
    let path = format!("contracts/{}?at={cohort_at}", request.ask.contract);
    let (from_ms, contract, consents) = futures::try_join!(
        block_time::of(visit, cohort_at),
        visit.get::<Record<Contract>>(path),
        in_force(visit, patient, cohort_at),
    )?;
    let until_ms = match &request.status {
        RequestStatus::Granted(grant) => grant.until_ms,
        _ => from_ms + 1,
    };
    let used = asked.used(from_ms, until_ms);
    Ok(decide(patient, &consents, cohort_at, &used, &contract.value.terms))
}

/// The standing that these signed consents give, with the forms that were recorded by a height.
pub(super) fn decide(
    patient: &Patient,
    consents: &[Consent],
    height: u64,
    used: &Use<'_>,
    terms: &Terms,
) -> Presence {
    let mode = &terms.consent;
    let recorded = super::recorded::answer_at(patient, height, used, terms.study);
    let stands = |consent: &&Consent| {
        super::recorded::stands_at(patient, consent, height, used, terms.study)
    };
    let by = consents.iter().find(stands);
    match answer(consents, used) {
        _ if matches!(mode, ConsentMode::Waiver { .. }) => Presence::Waived,
        Answer::Denied => Presence::Denied,
        _ if by.is_some() => Presence::Permitted(by.map(|by| by.number)),
        _ if recorded == Some(Answer::Denied) => Presence::Denied,
        _ if recorded == Some(Answer::Permitted) => Presence::Recorded,
        _ if recorded.is_none() => Presence::Unknown,
        _ if *mode == ConsentMode::OptOut => Presence::NotObjected,
        _ => Presence::NotPermitted,
    }
}

/// Why the use was or was not allowed.
pub(super) fn basis(look: &Look, patient: &Patient, presence: Presence) -> Markup {
    let text = match presence {
        Presence::Waived => look.say(
            "Consent was waived by law or by an ethics committee.",
            "依法或经伦理委员会批准，免除知情同意。",
        ),
        Presence::Denied => look.say("You had objected.", "您当时已拒绝。"),
        Presence::Permitted(_) => look.say("You had consented.", "您当时已授权。"),
        Presence::Recorded => {
            look.say("You had signed a consent form.", "您当时已签署知情同意书。")
        }
        Presence::Unknown => {
            look.say("It depends on your paper forms.", "取决于您签署的纸质表单。")
        }
        Presence::NotObjected => look.say("You had not objected.", "您当时未拒绝。"),
        Presence::NotPermitted => look.say("You had not consented.", "您当时未授权。"),
    };
    html! {
        (text)
        @if let Presence::Permitted(Some(by)) = presence {
            " (" a href={ (patient.path()) "#consent-" (by) } { (number(look, by)) } ")"
        }
    }
}

/// The patient's consents that were in force at a height, as they were then, at their widest.
pub(super) async fn in_force(
    visit: &Visit,
    patient: &Patient,
    height: u64,
) -> Result<Vec<Consent>, Fault> {
    let mut found = Vec::new();
    for given in patient.consents.iter().filter(|given| given.consent.since <= height) {
        let then = if given.versions == 1 {
            given.consent.clone()
        } else {
            let then = visit
                .get::<Record<Consent>>(format!("consents/{}?at={height}", part(&given.id)))
                .await?;
            then.value
        };
        found.extend(Some(then).filter(|then| then.withdrawn.is_none()).and_then(widest));
    }
    Ok(found)
}

/// A consent at its widest. A sentence may name one study by a tag that only patient and hospital
/// can read. A page must not say that the patient is in no release when such a study is the reason
/// why they are. So such a permission counts for every study, and such a denial for none.
pub(super) fn widest(consent: Consent) -> Option<Consent> {
    let provisions = consent.provisions.iter().cloned().filter_map(|provision| {
        let denies_one = provision.effect == Effect::Deny && provision.study.is_some();
        (!denies_one).then_some(Provision { study: None, ..provision })
    });
    let provisions = Provisions::new(provisions.collect()).ok()?;
    Some(Consent { provisions, ..consent })
}

#[cfg(test)]
mod tests {
    use medveil_ledger::{
        AccountId, Digest,
        role::Role,
        vocabulary::{Commerce, DataClass, DataClasses, Purpose, Purposes, Recipients},
    };

    use super::*;

    #[test]
    fn a_consent_to_one_study_may_be_the_reason_for_any() {
        let classes = DataClasses::new([DataClass::Conditions]).unwrap();
        let provision = |effect| Provision {
            effect,
            purposes: Purposes::new([Purpose::HealthResearch]).unwrap(),
            recipients: Recipients::anyone(),
            classes: classes.clone(),
            commerce: Commerce::Excluded,
            study: Some(Digest([5; 32])),
            from_ms: 0,
            until_ms: 100,
        };
        let consent = |provisions: Vec<Provision>| Consent {
            patient: AccountId([1; 32]),
            organisation: "hospital-1".parse().unwrap(),
            number: 1,
            provisions: Provisions::new(provisions).unwrap(),
            form: Digest([0; 32]),
            signed_by: AccountId([1; 32]),
            since: 1,
            withdrawn: None,
        };
        let used = Use {
            purposes: &[Purpose::DiseaseResearch],
            recipient: "institute-1".parse().unwrap(),
            role: Role::Research,
            classes: &classes,
            commercial: false,
            study: None,
            from_ms: 1,
            until_ms: 2,
        };
        let both = consent(vec![provision(Effect::Permit), provision(Effect::Deny)]);
        assert_eq!(answer([&both], &used), Answer::Denied);
        assert_eq!(answer([&widest(both).unwrap()], &used), Answer::Permitted);
        assert!(widest(consent(vec![provision(Effect::Deny)])).is_none());
    }
}
