//! The decisions that the hospital has recorded from the patient's forms.

use axum::{
    Router,
    extract::Path,
    response::Response,
    routing::{get, post},
};
use chrono::DateTime;
use maud::{Markup, html};
use medveil_ledger::{
    Canonical as _, Digest, Text,
    state::consent::{Answer, Consent, MAX_TERM_MS},
    vocabulary::{Effect, Provision, StudyId, Use},
};
use medveil_protocol::register::{DecisionKind, RecordedDecision, answer, signed_consent_stands};

use super::{
    Given, Patient, back, grants,
    phrases::{Names, sentence},
};
use crate::{
    Console,
    form::Form,
    node::Problem,
    pages::evidence::file,
    parts::{self, Tone},
    signing::unreadable,
    visit::{Fault, Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/wallet/{handle}/recorded", get(download))
        .route("/wallet/{handle}/overrule", post(overrule).get(back))
}

pub(super) fn section(look: &Look, patient: &Patient, names: &Names) -> Markup {
    let title = look.say("Forms I signed at the hospital", "我在医院签署的表单");
    let mut decisions: Vec<_> = decisions(patient).cloned().collect();
    decisions.sort_by_key(|decision| std::cmp::Reverse(decision.date_ms));
    html! {
        @if patient.recorded.is_none() {
            h2 { (title) }
            p .empty { (look.say(
                "To see your paper forms, sign in at your hospital's own site.",
                "请登录您所在医院的网站查看纸质表单。"
            )) }
        } @else if !decisions.is_empty() {
            h2 { (title) }
            p { (look.say(
                "Your latest refusal always counts, on paper or online. To allow a use again, \
                 give a new consent on this page.",
                "无论纸质还是线上，均以您最近一次的拒绝或撤回为准。如需重新允许，\
                 请在本页再次授权。"
            )) }
            @for decision in &decisions {
                @let is_current = decision.is_in_force(&decisions, super::consents::now_ms());
                form .panel method="post" action={ (patient.path()) "/overrule" } {
                    (describe(look, names, decision, is_current))
                    @if is_current && is_followed_by_consent(patient, decision) {
                        p { (look.say(
                            "You consented online after this form. It still applies to other uses.",
                            "您在此表单之后又作出了线上授权；此表单对其他用途仍然有效。"
                        )) }
                    }
                    @if is_current && decision.provision.effect == Effect::Permit {
                        input type="hidden" name="decision" value=(id(decision));
                        button .danger { (look.say("Object to this use", "拒绝此用途")) }
                    }
                }
            }
            p { a href={ (patient.path()) "/recorded" } download {
                (look.say("Download proof", "下载存证"))
            } }
        }
    }
}

/// A recorded decision, in the patient's words.
pub(crate) fn describe(
    look: &Look,
    names: &Names,
    decision: &RecordedDecision,
    is_current: bool,
) -> Markup {
    let kind = match decision.kind {
        DecisionKind::Objection => look.say("Objection", "拒绝"),
        DecisionKind::Withdrawal | DecisionKind::Superseded => look.say("Withdrawal", "撤回"),
        _ => look.say("Consent", "同意"),
    };
    html! {
        p .kicker {
            (kind) " · " (date(decision)) " · " bdi { (decision.form) } " "
            @if !is_current { (parts::mark(Tone::Plain, look.say("no longer applies", "已失效"))) }
        }
        p {
            @if decision.kind == DecisionKind::Superseded {
                (look.say("Apart from the new consent: ", "除新授权允许的范围外："))
            }
            (sentence(look, names, &decision.provision))
        }
    }
}

/// The answer of the recorded decisions at a height; `None` if they cannot be read.
pub(super) fn answer_at(
    patient: &Patient,
    height: u64,
    used: &Use<'_>,
    study: Option<StudyId>,
) -> Option<Answer> {
    patient.recorded.as_ref()?;
    Some(answer(&recorded_by(patient, height).0, used, study))
}

/// Whether a signed consent permits a use in spite of the forms that were recorded by a height.
pub(super) fn stands_at(
    patient: &Patient,
    consent: &Consent,
    height: u64,
    used: &Use<'_>,
    study: Option<StudyId>,
) -> bool {
    let (forms, heights) = recorded_by(patient, height);
    let given = patient.consents.iter().find(|given| given.consent.number == consent.number);
    let is_earlier =
        |index: usize| given.is_some_and(|given| precedes(&forms[index], heights[index], given));
    signed_consent_stands(consent, &forms, used, study, is_earlier)
}

/// The notice beside a signed consent that a form has ended, wholly or in part.
pub(super) fn overruling_note(look: &Look, patient: &Patient, given: &Given) -> Markup {
    let (forms, heights) = recorded_by(patient, u64::MAX);
    let now_ms = super::consents::now_ms();
    let overrules = |(form, height): &(&RecordedDecision, u64)| {
        let is_earlier = precedes(form, *height, given);
        let mut permits = given.consent.provisions.iter();
        form.provision.until_ms > now_ms && permits.any(|permit| form.overrules(permit, is_earlier))
    };
    let latest = forms.iter().zip(heights).filter(overrules).max_by_key(|(form, _)| form.date_ms);
    html! {
        @if let Some((form, _)) = latest {
            p .notice {
                strong { (look.say(
                    "A form that you signed at the hospital overrules this consent: ",
                    "您在医院签署的表单优先于此授权："
                )) }
                (date(form))
                (look.say(
                    ". It is shown below. To allow what it refuses, give a new consent for that \
                     purpose.",
                    "，详见下文。如需允许其中拒绝的用途，请针对该用途重新授权。"
                ))
            }
        }
    }
}

/// Whether a refusal on a form has been lifted, at least in part, by a consent in force.
fn is_followed_by_consent(patient: &Patient, refusal: &RecordedDecision) -> bool {
    let (forms, heights) = recorded_by(patient, u64::MAX);
    let Some(index) = forms.iter().position(|form| form == refusal) else { return false };
    let mut open = patient.consents.iter().filter(|given| given.consent.withdrawn.is_none());
    refusal.provision.effect == Effect::Deny
        && open.any(|given| {
            let is_lifted_by =
                |permit| refusal.overrules(permit, false) && !refusal.overrules(permit, true);
            precedes(refusal, heights[index], given)
                && given.consent.provisions.iter().any(is_lifted_by)
        })
}

fn precedes(form: &RecordedDecision, recorded_at: u64, given: &Given) -> bool {
    form.precedes(given.signed_ms, recorded_at < given.consent.since)
}

/// The decisions that were recorded up to a height, and the height of each.
fn recorded_by(patient: &Patient, height: u64) -> (Vec<RecordedDecision>, Vec<u64>) {
    let heights = patient.recorded.iter().flat_map(|recorded| &recorded.heights);
    let then = decisions(patient).zip(heights).filter(|(_, since)| **since <= height);
    then.map(|(decision, since)| (decision.clone(), *since)).unzip()
}

async fn overrule(visit: Visit, Path(handle): Path<String>, form: Form) -> Result<Response, Fault> {
    let patient = Patient::find(&visit, &handle).await?;
    let chosen = decisions(&patient).find(|decision| id(decision) == form.get("decision"));
    let permitted = chosen.ok_or_else(|| unreadable(&visit))?.provision.clone();
    let from_ms = grants::now(&visit).await?;
    // A study's id must not reach the ledger beside a handle, so the denial covers all studies.
    let denial = Provision {
        effect: Effect::Deny,
        study: None,
        from_ms,
        until_ms: from_ms + MAX_TERM_MS,
        ..permitted
    };
    grants::sign(visit, patient, denial).await
}

async fn download(visit: Visit, Path(handle): Path<String>) -> Result<Response, Fault> {
    let extract = Patient::find(&visit, &handle).await?.recorded.and_then(|found| found.extract);
    const TITLE: Text = Text { en: "No paper forms found", zh: "未找到纸质表单" };
    let extract =
        extract.ok_or_else(|| visit.fault(Problem::new(404, "object.not_found", TITLE)))?;
    let bytes = serde_json::to_vec_pretty(&extract).map_err(|_| unreadable(&visit))?;
    Ok(file(bytes, "application/json", "recorded.json"))
}

fn decisions(patient: &Patient) -> impl Iterator<Item = &RecordedDecision> {
    let extract = patient.recorded.iter().flat_map(|recorded| &recorded.extract);
    extract.flat_map(|extract| &extract.entries).flat_map(|entry| &entry.decisions)
}

fn id(decision: &RecordedDecision) -> String {
    Digest::of("medveil/recorded-decision/1", &[&decision.encode()]).to_string()
}

/// The date on the form, which no time zone changes.
fn date(decision: &RecordedDecision) -> String {
    let midnight = i64::try_from(decision.date_ms).ok().and_then(DateTime::from_timestamp_millis);
    midnight.map(|midnight| midnight.date_naive().to_string()).unwrap_or_default()
}
