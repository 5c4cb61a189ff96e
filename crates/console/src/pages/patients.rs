//! A patient's handle as the hospital sees it, and another key for a lost wallet.

use axum::{
    Router,
    extract::Path,
    response::Response,
    routing::{get, post},
};
use chrono::Utc;
use maud::{Markup, html};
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
    let title = look.say("Patient", "患者");
    let state = match value.enrolment == Enrolment::Enrolled {
        true => parts::mark(Tone::Good, look.say("open", "已启用")),
        false => parts::mark(Tone::Waiting, look.say("not open yet", "尚未启用")),
    };
    let guardians = &*value.guardians;
    Ok(visit.page(title).body(html! {
        p .kicker { (names.link(value.organisation)) }
        h1 { (title) " " (parts::id(&id)) }
        (parts::facts([
            (look.say("Number of the wallet", "钱包编号").to_owned(), html! { code { (id) } }),
            (look.say("Wallet", "钱包").to_owned(), state),
            (
                look.say("Decisions in force", "生效中的决定").to_owned(),
                html! { (value.open.len()) }
            ),
            (look.say("Guardians", "监护人").to_owned(), html! {
                @if guardians.is_empty() { "–" }
                @for guardian in guardians { (parts::link("patient", guardian)) " " }
            }),
        ]))
        p .links {
            a href={ "/wallet/" (id) } { (look.say("What the patient sees", "患者看到的页面")) }
        }
        h2 { (look.say("A lost phone", "手机丢失")) }
        @let offered = visit.parameter("wallet").unwrap_or_default();
        (recovery(look, &id, value.recovery.as_ref(), offered))
        (evidence(look, &format!("/api/v1/patients/{id}")))
    }))
}

/// The step that is next on the way to another key.
fn recovery(look: &Look, id: &str, asked: Option<&Recovery>, offered: &str) -> Markup {
    let action = format!("/patients/{id}/key");
    let now_ms = u64::try_from(Utc::now().timestamp_millis()).unwrap_or_default();
    html! {
        @if let Some(asked) = asked {
            form .panel method="post" action=(action) {
                p {
                    (look.say("Another key was asked for: ", "已申请更换密钥："))
                    code .name { (asked.key) }
                }
                @if asked.ready_ms <= now_ms {
                    input type="hidden" name="wallet" value=(asked.key);
                    p { (look.say("The old key has not objected.", "旧密钥未提出异议。")) }
                    button { (look.say("Make the new key valid", "使新密钥生效")) }
                } @else {
                    p {
                        (look.say(
                            "A guardian can make it valid at once, in the patient's wallet. \
                             Otherwise come back here after ",
                            "监护人可在患者的钱包中使其立即生效；否则请在此时间之后回到本页："
                        ))
                        (parts::time(asked.ready_ms))
                    }
                }
            }
        }
        form .panel method="post" action=(action) {
            p {
                (look.say(
                    "Make sure who stands before you. Give the patient this address to open on the \
                     new phone. It makes a key there: ",
                    "请先核实来人身份，再请患者在新手机上打开以下地址以生成密钥："
                ))
                a .name href={ "/wallet/lost?handle=" (id) } { "/wallet/lost?handle=" (id) }
            }
            label .field {
                (look.say("The key that the new phone shows", "新手机上显示的密钥"))
                input name="wallet" required value=(offered) autocomplete="off" spellcheck="false"
                    placeholder="webauthn:…";
            }
            button .quiet { (look.say("Ask for this key", "申请更换为此密钥")) }
        }
    }
}

/// Asks for the hospital's signature. The same action begins the change and ends it (PAT-5).
async fn replace(visit: Visit, Path(id): Path<String>, form: Form) -> Result<Response, Fault> {
    const NO_KEY: Text = Text {
        en: "This is no key of a wallet. Compare it with the patient's phone",
        zh: "这不是钱包的密钥，请与患者手机上显示的内容核对",
    };
    let actor = Actor::for_action(&visit, "patient.reenrol").await?;
    let found = visit.get::<Record<Patient>>(format!("patients/{}", part(&id))).await?;
    if found.value.organisation != actor.organisation {
        let title = Text {
            en: "Only the patient's own hospital can ask for another key".to_owned(),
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
        title: look.say("Another key for a wallet", "更换钱包密钥"),
        words: html! {
            p .sentence { code .name { (wallet) } }
            ul .notes {
                li { (look.say(
                    "Whoever has this key will decide on the patient's data. Sign only if you have \
                     seen it on the patient's own phone.",
                    "持有此密钥者将可决定该患者数据的使用。仅当您在患者本人的手机上亲眼看到它时，\
                     方可签署。"
                )) }
                li {
                    @if waits { (look.say(
                        "The old key can object for 72 hours. After that you sign once more. A \
                         guardian can agree at once.",
                        "旧密钥可在 72 小时内提出异议，此后须由您再次签署；监护人可立即同意。"
                    )) } @else {
                        (look.say("It takes the place of the old key now.", "它将立即取代旧密钥。"))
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
