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
    state::consent::{Answer, MAX_TERM_MS},
    vocabulary::{Effect, Provision, StudyId, Use},
};
use medveil_protocol::register::{DecisionKind, RecordedDecision, answer};

use super::{
    Patient, back, grants,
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
                "Your online choices take precedence over these forms.",
                "如与线上选择不一致，以线上选择为准。"
            )) }
            @for decision in &decisions {
                @let is_current = decision.is_in_force(&decisions, super::consents::now_ms());
                form .panel method="post" action={ (patient.path()) "/overrule" } {
                    (describe(look, names, decision, is_current))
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
    let all = decisions(patient).zip(&patient.recorded.as_ref()?.heights);
    let then: Vec<_> =
        all.filter(|(_, since)| **since <= height).map(|(decision, _)| decision.clone()).collect();
    Some(answer(&then, used, study))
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
