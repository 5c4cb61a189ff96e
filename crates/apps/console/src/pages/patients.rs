//! A patient's handle as the hospital sees it, and the replacement of a lost passkey.

use axum::{
    Router,
    extract::Path,
    response::Response,
    routing::{get, post},
};
use chrono::Utc;
use maud::{Html, html};
use medveil_ledger::{
    AccountId, PublicKey, Text,
    action::PatientReenrol,
    state::patient::{Enrolment, Patient, Recovery},
};
use medveil_protocol::Record;

use super::ledger::evidence;
use crate::{
    Console,
    actor::{Actor, refused},
    form::Form,
    names::Names,
    node::Problem,
    parts::{self, Tone},
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/patients/{id}", get(patient))
        .route("/patients/{id}/key", post(replace).get(back))
}

async fn patient(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let (found, names) = futures::try_join!(
        visit.get::<Record<Patient>>(format!("patients/{}", part(&id))),
        Names::ask(&visit)
    )?;
    let look = &*visit;
    let (id, value) = (found.id.clone(), &found.value);
    let title = look.say("Patient account", "患者账户");
    let state = match value.enrolment == Enrolment::Enrolled {
        true => parts::mark(Tone::Good, look.say("enrolled", "已开通")),
        false => parts::mark(Tone::Waiting, look.say("not enrolled", "未开通")),
    };
    let guardians = &*value.guardians;
    Ok(visit.page(title).body(html! {
        p .kicker { (names.link(value.organisation)) }
        h1 { (title) }
        (parts::facts([
            (look.say("Account number", "账户编号").to_owned(), html! { code { (id) } }),
            (look.say("Status", "状态").to_owned(), state),
            (
                look.say("Active consents and objections", "有效的授权与拒绝").to_owned(),
                html! { (value.open.len()) }
            ),
            (look.say("Guardians", "监护人").to_owned(), html! {
                @if guardians.is_empty() { "–" }
                @for guardian in guardians { (parts::link("patient", guardian)) " " }
            }),
        ]))
        p .links {
            a href={ "/wallet/" (id) } { (look.say("Open the patient's page", "查看患者页面")) }
        }
        h2 { (look.say("Replace a lost passkey", "更换丢失的通行密钥")) }
        @let offered = visit.parameter("wallet").unwrap_or_default();
        (recovery(look, &id, value.recovery.as_ref(), offered))
        (evidence(look, &format!("/api/v1/patients/{id}")))
    }))
}

/// The step that is next on the way to another key.
fn recovery(look: &Look, id: &str, asked: Option<&Recovery>, offered: &str) -> Html {
    let action = format!("/patients/{id}/key");
    let now_ms = u64::try_from(Utc::now().timestamp_millis()).unwrap_or_default();
    html! {
        @if let Some(asked) = asked {
            form .panel method="post" action=(action) {
                p {
                    (look.say("Replacement requested: ", "已申请更换密钥："))
                    code .name { (asked.key) }
                }
                @if asked.ready_ms <= now_ms {
                    input type="hidden" name="wallet" value=(asked.key);
                    p { (look.say("The patient has not blocked the change.", "患者未提出异议。")) }
                    button { (look.say("Activate the new passkey", "启用新密钥")) }
                } @else {
                    p {
                        (look.say(
                            "A guardian can approve it now on the patient's page. Otherwise, \
                             return here after ",
                            "监护人可在患者页面立即确认；否则请在此时间后回到本页："
                        ))
                        (parts::time(asked.ready_ms))
                    }
                }
            }
        }
        form .panel method="post" action=(action) data-private {
            p {
                (look.say(
                    "Check the patient's ID, then have them open this link on their new phone: ",
                    "请核实患者身份，再请其用新手机打开此链接："
                ))
                a .name href={ "/wallet/lost?handle=" (id) } { "/wallet/lost?handle=" (id) }
            }
            label .field {
                (look.say(
                    "Key shown on the new phone (scan or paste)",
                    "新手机显示的密钥（扫码或粘贴）"
                ))
                input name="wallet" required value=(offered) autocomplete="off" spellcheck="false"
                    placeholder="webauthn:…";
            }
            button .quiet { (look.say("Request replacement", "申请更换")) }
        }
    }
}

/// Asks for the hospital's signature. The same action begins the change and ends it (PAT-5).
async fn replace(visit: Visit, Path(id): Path<String>, form: Form) -> Result<Response, Fault> {
    const NO_KEY: Text = Text {
        en: "Invalid key. Compare it with the patient's phone",
        zh: "密钥无效，请与患者手机核对",
    };
    let actor = Actor::for_action(&visit, "patient.reenrol").await?;
    let found = visit.get::<Record<Patient>>(format!("patients/{}", part(&id))).await?;
    if found.value.organisation != actor.organisation {
        let title = Text {
            en: "Only the patient's own hospital can replace a passkey".to_owned(),
            zh: "只有患者所属医院可以申请更换密钥".to_owned(),
        };
        return Err(refused(&visit, "patient.not_yours", title));
    }
    let patient: AccountId = id.parse().map_err(|_| unreadable(&visit))?;
    let wallet = form.get("wallet").parse::<PublicKey>().ok().filter(|key| key.check());
    let wallet = wallet.ok_or_else(|| visit.fault(Problem::new(422, "keys.invalid", NO_KEY)))?;
    let look = &*visit;
    let waits = found.value.enrolment == Enrolment::Enrolled
        && found.value.recovery.is_none_or(|recovery| recovery.key != wallet);
    let asked = Asked {
        title: look.say("Replace the patient's passkey", "更换患者的通行密钥"),
        words: html! {
            p .sentence { code .name { (wallet) } }
            ul .notes {
                li { (look.say(
                    "This key will control the patient's consents. Sign only if you saw it on the \
                     patient's own phone.",
                    "此密钥将用于管理该患者的授权。请确认它来自患者本人的手机后再签署。"
                )) }
                li {
                    @if waits { (look.say(
                        "The patient can block the change for 72 hours, after which you sign \
                         again. A guardian can approve it immediately.",
                        "患者可在 72 小时内阻止更换，期满后须由您再次签署；监护人可立即确认。"
                    )) } @else {
                        (look.say("It replaces the old key immediately.", "它将立即取代旧密钥。"))
                    }
                }
                li {
                    (look.say("The patient's consents stay as they are.", "患者的授权保持不变。"))
                }
            }
        },
        signers: actor.accounts,
        back: format!("/patients/{patient}"),
        at_once: false,
    };
    signing::ask(&visit, PatientReenrol { patient, wallet }, asked).await
}

/// A reload of the page after the form leads back to the patient.
async fn back(visit: Visit, Path(id): Path<String>) -> Response {
    signing::leave(&visit, &format!("/patients/{}", part(&id)))
}
