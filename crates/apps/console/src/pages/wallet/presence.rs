//! Whether a release or query includes a patient.
//!
//! The ledger never lists a cohort's patients, since that would reveal diagnoses. The hospital's
//! own node knows those of its releases. Elsewhere, the consents show only whether it was allowed.

use maud::{Html, html};
use medveil_ledger::{
    Digest,
    state::{
        contract::Contract,
        release::Release,
        request::{Request, RequestStatus},
    },
    terms::{ConsentMode, Terms},
    vocabulary::Use,
};
use medveil_protocol::{
    Record,
    choices::{Ruling, Snapshot, Verdict},
};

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

/// The patient's standing when the patients of a request were selected.
pub(super) async fn presence(
    visit: &Visit,
    patient: &Patient,
    cohort_at: u64,
    request: &Request,
) -> Result<Presence, Fault> {
    let asked = Asked::new(request);
    let path = format!("contracts/{}?at={cohort_at}", request.ask.contract);
    let (from_ms, contract) =
        futures::try_join!(block_time::of(visit, cohort_at), visit.get::<Record<Contract>>(path))?;
    let until_ms = match &request.status {
        RequestStatus::Granted(grant) => grant.until_ms,
        _ => from_ms + 1,
    };
    let used = asked.used(from_ms, until_ms);
    Ok(decide(patient, patient.choices.at(cohort_at), &used, &contract.value.terms))
}

/// The standing that some decisions give. A page must not say that a patient is in no release when
/// their consent to one study, which it cannot read, is the reason why they are.
pub(super) fn decide(
    patient: &Patient,
    decisions: Snapshot,
    used: &Use<'_>,
    terms: &Terms,
) -> Presence {
    if matches!(terms.consent, ConsentMode::Waiver { .. }) {
        return Presence::Waived;
    }
    let (study, needs_consent) = (terms.study, terms.consent == ConsentMode::Required);
    let decisions = if study.is_some() { decisions.for_any_study() } else { decisions };
    let used = Use { study: study.map(|study| Digest(study.0)), ..used.clone() };
    let Some(Verdict { ruling, account }) = decisions.verdict(&used, study, needs_consent) else {
        return Presence::Unknown;
    };
    match ruling {
        Ruling::Signed(number) => Presence::Permitted((account == Some(0)).then_some(number)),
        Ruling::Recorded => Presence::Recorded,
        Ruling::Objected(_) | Ruling::Refused => Presence::Denied,
        Ruling::Silent
            if !patient.knows_forms && !decisions.beats_forms(&used, study, needs_consent) =>
        {
            Presence::Unknown
        }
        Ruling::Silent if !needs_consent => Presence::NotObjected,
        Ruling::Silent | Ruling::Revoked => Presence::NotPermitted,
    }
}

/// Why the use was or was not allowed.
pub(super) fn basis(look: &Look, patient: &Patient, presence: Presence) -> Html {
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
