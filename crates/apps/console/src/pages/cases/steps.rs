//! The checklist of a response, and the signing page of each step.

use axum::{
    extract::Path,
    http::{HeaderMap, header},
    response::Response,
};
use maud::{Html, html};
use medveil_incidents::{Progress, Remedy, Step};
use medveil_ledger::{
    AccountId, Action,
    action::{AccountSetKeys, GovernancePropose},
    measure::{Cause, Grounds, ResetAccount},
    state::account::KeySet,
};

use super::{
    Stored,
    plan::{Choices, Depth, Plan},
};
use crate::{
    actor::Actor,
    form::Form,
    pages::new_key,
    parts::{self, Tone},
    signing::{self, Asked},
    visit::{Fault, Look, Visit, part},
};

/// Holds the public half of the replacement key. It is not stored with the case, where the thief
/// could pass off another key as the replacement.
const KEY_COOKIE: &str = "medveil-new-key";

impl Stored {
    pub(super) async fn plan(
        &self,
        visit: &Visit,
        headers: &HeaderMap,
        depth: Depth,
    ) -> Result<Plan, Fault> {
        let new_key = medveil_web::cookie(headers, KEY_COOKIE).and_then(|key| key.parse().ok());
        let choices = Choices { keep_release: self.file.latest.keep_release, new_key };
        Plan::new(visit, &self.case, choices, depth).await
    }
}

/// The steps that `is_shown` selects, each with its state and its button.
pub(super) fn checklist(
    look: &Look,
    stored: &Stored,
    plan: &Plan,
    is_shown: impl Fn(Remedy) -> bool,
) -> Html {
    html! {
        ol .checklist {
            @for step in plan.steps.iter().filter(|step| is_shown(step.remedy)) {
                li {
                    div {
                        strong { (label(look, step.remedy)) } " " (state(look, step.progress))
                        small { (parts::object(&step.object.to_string())) }
                        small { (remark(look, step)) }
                    }
                    // The ledger blames the object's newest version, so remedies follow the report.
                    @if plan.incident.is_some() || step.remedy == Remedy::OpenIncident {
                        (control(look, stored, step))
                    }
                }
            }
        }
    }
}

fn state(look: &Look, progress: Progress) -> Html {
    match progress {
        Progress::Done | Progress::Before => parts::mark(Tone::Good, look.say("done", "已完成")),
        Progress::Would => parts::mark(Tone::Bad, look.say("your turn", "待您处理")),
        Progress::Waits => parts::mark(Tone::Waiting, look.say("waiting", "等待中")),
        Progress::Refused => parts::mark(Tone::Bad, look.say("rejected", "未通过")),
    }
}

fn label(look: &Look, remedy: Remedy) -> String {
    let mut text = remedy.text().in_language(look.language).to_owned();
    if let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    text
}

/// The step's remark, reworded where the shared one refers to commands.
fn remark(look: &Look, step: &Step) -> String {
    let text = match (step.remedy, step.progress, &step.remark) {
        (Remedy::ReplaceKeys, Progress::Before, _) => {
            look.say("The old keys no longer work.", "旧密钥已失效。")
        }
        (Remedy::ReplaceKeys, Progress::Waits, _) => look.say(
            "An administrator of the account's organisation replaces staff keys. Other keys need a \
             vote, which you can propose here.",
            "员工的密钥由其所在机构的管理员更换；其他密钥须经表决，可在此提出议案。",
        ),
        (Remedy::CorrectContract, Progress::Waits, _) => {
            look.say("Waiting for the contract's publisher.", "等待合同订立方处理。")
        }
        (Remedy::Attest, Progress::Waits, _) => {
            look.say("Some holders have not confirmed yet.", "部分持有方尚未确认。")
        }
        (_, Progress::Waits, Some(remark)) => {
            return format!("{}{}", look.say("Waiting ", ""), look.text(remark));
        }
        (_, _, Some(remark)) => look.text(remark),
        (_, _, None) => "",
    };
    text.to_owned()
}

fn control(look: &Look, stored: &Stored, step: &Step) -> Html {
    let (sign, key) = (format!("{}/sign", stored.path()), key(step));
    html! {
        @if step.remedy == Remedy::ReplaceKeys && !step.progress.is_done() {
            details open[step.progress == Progress::Would] {
                summary { (look.say("New key", "新密钥")) }
                form method="post" action=(sign) data-new-key=(AccountId(step.object.id)) {
                    input type="hidden" name="step" value=(key);
                    (new_key::field(look))
                    button disabled { (look.say("Replace the key", "更换密钥")) }
                }
            }
        } @else if step.progress == Progress::Would {
            a .button href={ (sign) "?step=" (part(&key)) } { (look.say("Proceed", "办理")) }
        } @else if let Some(number) = step.proposal {
            a href={ "/proposals/" (number) } { (look.say("View the proposal", "查看议案")) }
        } @else if step.remedy == Remedy::Attest {
            a href={ "/destructions/" (step.object) } { (look.say("View progress", "查看进度")) }
        }
    }
}

fn key(step: &Step) -> String {
    format!("{:?}:{}", step.remedy, step.object)
}

/// Asks for the signature of a step; by default, of the one that records the statement.
pub(super) async fn sign(
    visit: Visit,
    Path(id): Path<String>,
    headers: HeaderMap,
    form: Form,
) -> Result<Response, Fault> {
    let stored = Stored::find(&visit, &id).await?;
    let is_wanted = |step: &Step| match form.get("step") {
        "" => matches!(step.remedy, Remedy::OpenIncident | Remedy::NoteCase),
        wanted => key(step) == wanted,
    };
    let mut plan = stored.plan(&visit, &headers, Depth::Containment).await?;
    if !plan.steps.iter().any(is_wanted) {
        plan = stored.plan(&visit, &headers, Depth::Findings).await?;
    }
    if let Some((step, action)) = plan.actions.into_iter().find(|(step, _)| is_wanted(step)) {
        return ask(&visit, &stored, &step, action, html! {}).await;
    }
    // A link from elsewhere must not choose the new key.
    let is_own_form = visit.parameter("key").is_none()
        && headers.get("sec-fetch-site").is_none_or(|site| site == "same-origin");
    match plan.steps.iter().find(|step| is_wanted(step) && !step.progress.is_done()) {
        Some(step) if step.remedy == Remedy::ReplaceKeys && is_own_form && form.has("key") => {
            replace_keys(&visit, &stored, step, &form).await
        }
        // Somebody has taken the step since the page was shown.
        _ => Ok(signing::leave(&visit, &stored.path())),
    }
}

async fn replace_keys(
    visit: &Visit,
    stored: &Stored,
    step: &Step,
    form: &Form,
) -> Result<Response, Fault> {
    let key = new_key::read(visit, form)?;
    let (account, keys) = (AccountId(step.object.id), KeySet::of(key));
    let grounds = Grounds { cause: Cause::Compromise, details: stored.case.digest() };
    let action = match step.progress {
        Progress::Would => AccountSetKeys { account, keys }.into(),
        _ => GovernancePropose { measure: ResetAccount { account, keys, grounds }.into() }.into(),
    };
    let mut page = ask(visit, stored, step, action, new_key::reminder(visit, &key)).await?;
    let path = stored.path();
    let cookie =
        format!("{KEY_COOKIE}={key}; Path={path}; Max-Age=7776000; HttpOnly; SameSite=Lax");
    if let Ok(cookie) = cookie.parse() {
        page.headers_mut().append(header::SET_COOKIE, cookie);
    }
    Ok(page)
}

async fn ask(
    visit: &Visit,
    stored: &Stored,
    step: &Step,
    action: Action,
    more: Html,
) -> Result<Response, Fault> {
    let signers = Actor::for_action(visit, action.spec().name).await?.accounts;
    let is_statement = matches!(step.remedy, Remedy::OpenIncident | Remedy::NoteCase);
    let object = if is_statement { stored.case.object } else { step.object };
    let words = html! {
        p .sentence {
            (stored.title(visit)) (visit.say(": ", "：")) (parts::object(&object.to_string()))
        }
        p { (consequence(visit, &action)) }
        (more)
    };
    let title = &label(visit, step.remedy);
    let asked = Asked { title, words, signers, back: stored.path(), at_once: false };
    signing::ask(visit, action, asked).await
}

fn consequence(look: &Look, action: &Action) -> &'static str {
    match action {
        Action::IncidentReport(_) | Action::AuditNotarise(_) => look.say(
            "All members will see the incident and the liable organisation. Only a digest of your \
             statement goes on the ledger. This cannot be undone.",
            "全体成员都能看到该事件及责任方；陈述只有摘要上链。提交后无法撤回。",
        ),
        Action::GovernancePropose(_) | Action::GovernanceVote(_) => look.say(
            "Your signature is one vote in favour. It takes effect once enough members agree.",
            "签署即投出一张赞成票，达到所需票数后生效。",
        ),
        Action::DestructionOrder(_) => look.say(
            "Downloads stop at once, nodes delete their copies, and the recipient must destroy its \
             own. This cannot be undone.",
            "立即停止下载，各节点删除所存副本，接收方须销毁已取得的数据。此操作不可撤销。",
        ),
        Action::AccountSetKeys(_) => look.say(
            "All old keys stop working. If this is your account, sign in again with the new key.",
            "全部旧密钥立即失效。如果是您本人的账户，请用新密钥重新登录。",
        ),
        Action::ContractSetStanding(_) => look.say(
            "No data can be accessed under this contract until it is reopened.",
            "合同恢复之前，无法依据该合同获取数据。",
        ),
        _ => look
            .say("This takes effect at once and cannot be undone.", "签署后立即生效，不可撤销。"),
    }
}
