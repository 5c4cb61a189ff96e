//! The decisions that the hospital has recorded from the patient's forms, and withdrawing one.

use axum::{
    Router,
    extract::Path,
    response::Response,
    routing::{get, post},
};
use chrono::DateTime;
use maud::{Html, html};
use medveil_ledger::{Text, vocabulary::Effect};
use medveil_protocol::{
    Empty, build,
    choices::{FormWithdrawal, withdrawal_of},
    register::{DecisionKind, RecordedDecision, RecordedDecisions},
};

use super::{
    Patient, back,
    phrases::{Names, sentence},
    standing::Standings,
};
use crate::{
    Console,
    form::Form,
    node::Problem,
    pages::evidence::file,
    signing::{self, unreadable},
    visit::{Fault, Look, Visit, part},
};

/// The form version of a withdrawal that has come from another hospital of a linked study.
const LINKED_STUDY: &str = "medveil:linked-study";

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/wallet/{handle}/recorded", get(download))
        .route("/wallet/{handle}/forms/withdraw", post(withdraw).get(back))
}

pub(super) fn section(look: &Look, patient: &Patient, standings: &Standings<'_>) -> Html {
    let title = look.say("Forms I signed at the hospital", "我在医院签署的表单");
    let forms = patient.choices.forms();
    html! {
        @if !patient.knows_forms {
            h2 { (title) }
            p .empty { (look.say(
                "To see your paper forms, sign in at your hospital's own site.",
                "请登录您所在医院的网站查看纸质表单。"
            )) }
        } @else if !forms.is_empty() {
            h2 #forms { (title) }
            p { (look.say(
                "Your latest refusal always counts, on paper or online. To allow a use again, \
                 give a new consent on this page.",
                "无论纸质还是线上，均以您最近一次的拒绝或撤回为准。如需重新允许，\
                 请在本页再次授权。"
            )) }
            @for (record, form) in forms {
                @let (described, is_in_force) = standings.form(record, form);
                form .panel method="post" action={ (patient.path()) "/forms/withdraw" } {
                    (described)
                    @if is_in_force && form.decision.provision.effect == Effect::Permit {
                        input type="hidden" name="decision" value=(form.id);
                        button .danger { (look.say("Take back this consent", "收回此同意书")) }
                    }
                }
            }
            @if has_entry(patient) {
                p { a href={ (patient.path()) "/recorded" } download {
                    (look.say("Download proof", "下载存证"))
                } }
            }
        }
    }
}

/// Whether the register has something to prove under the wallet's own number.
fn has_entry(patient: &Patient) -> bool {
    let own = patient.choices.numbers.first();
    own.is_some_and(|own| own.forms.iter().any(|form| form.undone.is_none()))
}

/// A recorded decision, in the patient's words. `status` follows its date and version.
pub(crate) fn describe(
    look: &Look,
    names: &Names,
    decision: &RecordedDecision,
    status: Html,
) -> Html {
    let kind = match decision.kind {
        DecisionKind::Objection => look.say("Objection", "拒绝"),
        DecisionKind::Withdrawal | DecisionKind::Superseded => look.say("Withdrawal", "撤回"),
        _ => look.say("Consent", "同意"),
    };
    let version = match decision.form.as_str() {
        FormWithdrawal::FORM => look.say("made online", "线上作出"),
        LINKED_STUDY => look.say("made at another hospital of the study", "在该研究的其他医院作出"),
        version => version,
    };
    html! {
        p .kicker { (kind) " · " (date(decision)) " · " bdi { (version) } " " (status) }
        p {
            @if decision.kind == DecisionKind::Superseded {
                (look.say("Apart from the new consent: ", "除新授权允许的范围外："))
            }
            (sentence(look, names, &decision.provision))
        }
    }
}

/// Shows what taking back a paper consent means, and then has the hospital record it.
async fn withdraw(visit: Visit, Path(handle): Path<String>, form: Form) -> Result<Response, Fault> {
    let patient = Patient::find(&visit, &handle).await?;
    let mut forms = patient.choices.forms().into_iter().map(|(_, filed)| filed);
    let chosen = forms.find(|filed| filed.id.to_string() == form.get("decision"));
    let chosen = chosen.ok_or_else(|| unreadable(&visit))?;
    if form.has("confirmed") {
        let request = build!(FormWithdrawal { patient: patient.handle, decision: chosen.id });
        visit.post::<Empty>("form-withdrawals", request).await?;
        return Ok(signing::leave(&visit, &format!("{}#forms", patient.path())));
    }

    let (look, names) = (&*visit, Names::of(&visit).await?);
    let title = look.say("Take back this consent", "收回此同意书");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        section .panel { (describe(look, &names, &chosen.decision, html! {})) }
        p { (look.say("Your hospital will record this withdrawal:", "医院将登记以下撤回：")) }
        p .sentence { (sentence(look, &names, &withdrawal_of(&chosen.decision.provision))) }
        p { (look.say(
            "It also ends your other consents to the same use. You can consent again at any time \
             on this site, or on paper from tomorrow.",
            "您对同一用途的其他授权也将一并终止。您可以随时在本网站重新授权，\
             也可自明日起重新签署纸质同意书。"
        )) }
        form .next method="post" {
            input type="hidden" name="decision" value=(chosen.id);
            button .danger name="confirmed" value="true" {
                (look.say("Confirm withdrawal", "确认撤回"))
            }
            a .button.quiet href=(patient.path()) { (look.say("Cancel", "取消")) }
        }
    }))
}

async fn download(visit: Visit, Path(handle): Path<String>) -> Result<Response, Fault> {
    const TITLE: Text = Text { en: "No paper forms found", zh: "未找到纸质表单" };
    let recorded = format!("patients/{}/recorded", part(&handle));
    let extract = visit.get::<RecordedDecisions>(recorded).await?.extract;
    let extract =
        extract.ok_or_else(|| visit.fault(Problem::new(404, "object.not_found", TITLE)))?;
    let bytes = serde_json::to_vec_pretty(&extract).map_err(|_| unreadable(&visit))?;
    Ok(file(bytes, "application/json", "recorded.json"))
}

/// The date on the form, which no time zone changes.
pub(super) fn date(decision: &RecordedDecision) -> String {
    let midnight = i64::try_from(decision.date_ms).ok().and_then(DateTime::from_timestamp_millis);
    midnight.map(|midnight| midnight.date_naive().to_string()).unwrap_or_default()
}
