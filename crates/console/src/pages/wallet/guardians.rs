//! Guardians: people who may decide for a patient, such as a child's parents.

use axum::{Router, extract::Path, response::Response, routing::post};
use maud::{Markup, html};
use medveil_ledger::{AccountId, Text, action::PatientSetGuardians, state::patient::Guardians};

use super::{Patient, back, handle_of};
use crate::{
    Console,
    form::Form,
    node::Problem,
    signing::{self, Asked},
    visit::{Fault, Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/wallet/{handle}/guardians", post(name).get(back))
}

/// The guardians, and the form that changes them.
pub(super) fn section(look: &Look, patient: &Patient) -> Markup {
    let guardians = patient.signers().split_off(1);
    html! {
        @if guardians.is_empty() {
            p {
                (look.say(
                    "You have no guardians. Nobody else can decide for you.",
                    "您没有监护人，其他人无法代您决定。"
                ))
            }
        } @else {
            p { (look.say(
                "These guardians may give and withdraw consents for you. For that they need the \
                 address of this page.",
                "以下监护人可代您给予或撤回授权，为此他们需要本页的网址。"
            )) }
            (list(&guardians))
        }
        details #guardians .panel {
            summary { (look.say("Choose guardians", "指定监护人")) }
            form method="post" action={ (patient.path()) "/guardians" } {
                label .field {
                    (look.say(
                        "The numbers of their wallets, one a line", "监护人的钱包编号，每行一个"
                    ))
                    textarea .code name="guardians" rows="4" autocomplete="off" spellcheck="false" {
                        @for guardian in &guardians { (guardian) "\n" }
                    }
                    small { (look.say(
                        "At most four people with a wallet at your hospital. Leave it empty for \
                         nobody.",
                        "最多四人，且须在同一医院拥有钱包。留空表示不设监护人。"
                    )) }
                }
                button .quiet { (look.say("Continue", "继续")) }
            }
        }
        p .note {
            (look.say("The number of this wallet: ", "本钱包的编号：")) code .name {
                (patient.handle)
            }
        }
    }
}

fn list(guardians: &[AccountId]) -> Markup {
    html! { ul { @for guardian in guardians { li { code .name { (guardian) } } } } }
}

/// Asks for the signature that names other guardians. Only the patient can give it (PAT-4).
async fn name(visit: Visit, Path(handle): Path<String>, form: Form) -> Result<Response, Fault> {
    const WRONG: Text = Text {
        en: "Give the numbers of up to four other wallets. Each has 64 digits and letters",
        zh: "请填写最多四个他人的钱包编号，每个编号共 64 位",
    };
    let patient = Patient::find(&visit, &handle).await?;
    let wrong = || visit.fault(Problem::new(422, "request.malformed", WRONG));
    let other = |typed| handle_of(typed).filter(|id| *id != patient.handle);
    let named: Option<Vec<AccountId>> =
        form.get("guardians").split_whitespace().map(other).collect();
    let mut named = named.ok_or_else(wrong)?;
    named.sort_unstable();
    named.dedup();
    let guardians = Guardians::new(named.iter().copied()).map_err(|_| wrong())?;
    let look = &*visit;
    let asked = Asked {
        title: look.say("Choose guardians", "指定监护人"),
        words: html! {
            @if named.is_empty() {
                p .sentence { (look.say("Nobody else decides for me.", "任何人都不得代我决定。")) }
            } @else {
                p .sentence { (look.say(
                    "These people, and nobody else, may see who used my data, give and withdraw \
                     consents for me, and agree to a new key if I lose my phone:",
                    "仅以下人员可以查看谁使用了我的数据、代我给予或撤回授权，\
                     并在我丢失手机时同意更换密钥："
                )) }
                (list(&named))
            }
            p { (look.say("You can change this at any time.", "您可以随时更改。")) }
        },
        signers: vec![patient.handle],
        back: patient.path(),
        at_once: false,
    };
    signing::ask(&visit, PatientSetGuardians { guardians }, asked).await
}
