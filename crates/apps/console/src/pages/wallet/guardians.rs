//! Guardians: people who may decide for a patient, such as a child's parents.

use axum::{Router, extract::Path, response::Response, routing::post};
use maud::{Html, html};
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
pub(super) fn section(look: &Look, patient: &Patient) -> Html {
    let guardians = patient.guardians();
    html! {
        h2 { (look.say("Guardians", "监护人")) }
        @if guardians.is_empty() {
            p {
                (look.say(
                    "You have not named a guardian.",
                    "您尚未指定监护人。"
                ))
            }
        } @else {
            p { (look.say(
                "These guardians can give and withdraw consent for you. Send them the link to this \
                 page.",
                "以下监护人可代您授权或撤回。请将本页链接发给他们。"
            )) }
            (list(&guardians))
        }
        details #guardians .panel {
            summary { (look.say("Choose guardians", "指定监护人")) }
            form method="post" action={ (patient.path()) "/guardians" } {
                label .field {
                    (look.say(
                        "Their account numbers or page links, one per line",
                        "监护人的账户编号或页面链接，每行一个"
                    ))
                    textarea .code name="guardians" rows="4" autocomplete="off" spellcheck="false" {
                        @for guardian in &guardians { (guardian) "\n" }
                    }
                    small { (look.say(
                        "Up to four people with an account at your hospital. Leave empty to remove \
                         all.",
                        "最多四人，须已在同一医院开通账户。留空即取消全部监护人。"
                    )) }
                }
                button .quiet { (look.say("Continue", "继续")) }
            }
            p .note {
                (look.say("Your account number: ", "您的账户编号："))
                code .name { (patient.handle) }
            }
        }
    }
}

fn list(guardians: &[AccountId]) -> Html {
    html! { ul { @for guardian in guardians { li { code .name { (guardian) } } } } }
}

/// Asks for the signature that names other guardians. Only the patient can give it (PAT-4).
async fn name(visit: Visit, Path(handle): Path<String>, form: Form) -> Result<Response, Fault> {
    const WRONG: Text = Text {
        en: "Enter up to four other people's account numbers, each of 64 characters",
        zh: "请填写他人的账户编号（64 位），最多四个",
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
                p .sentence { (look.say("Remove all my guardians.", "取消全部监护人。")) }
            } @else {
                p .sentence { (look.say(
                    "These people may see who used my data, give and withdraw consent for me, and \
                     approve a new passkey if I lose my phone:",
                    "以下人员可查看我的数据使用记录、代我授权或撤回，\
                     并在我丢失手机时确认更换通行密钥："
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
