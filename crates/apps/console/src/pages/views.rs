//! Shows the ledger's view of a contract, a request or a release: its stage, who must act, and what
//! a step would cause.

use axum::response::Response;
use maud::{Html, html};
use medveil_ledger::{
    AccountId, ObjectRef,
    view::{Consequences, Stage, Step},
};
use medveil_protocol::{Duty, View};

use crate::{
    actor::Actor,
    names::Names,
    parts::{self, Tone},
    reasons::{explain, why},
    visit::{Fault, Look, Visit},
};

/// The view for an account, without the duties.
pub(super) async fn find(
    visit: &Visit,
    object: ObjectRef,
    account: Option<AccountId>,
) -> Result<View, Fault> {
    ask(visit, object, account, "0").await
}

/// The view for an object's own page, which says who must act.
pub(super) async fn with_duties(
    visit: &Visit,
    object: ObjectRef,
    account: Option<AccountId>,
) -> Result<View, Fault> {
    ask(visit, object, account, "1").await
}

async fn ask(
    visit: &Visit,
    object: ObjectRef,
    account: Option<AccountId>,
    duties: &str,
) -> Result<View, Fault> {
    let path = object.to_string().replacen('/', "s/", 1);
    let account = parts::text(account.map(|account| format!("&account={account}")));
    visit.get(format!("{path}/view?duties={duties}{account}")).await
}

/// The account that stands for an actor in trials.
pub(super) fn account(actor: Option<&Actor>) -> Option<AccountId> {
    actor?.accounts.first().copied()
}

pub(super) fn mark(look: &Look, stage: impl Into<Option<Stage>>) -> Html {
    let Some(stage) = stage.into() else { return html! {} };
    let tone = match stage {
        Stage::Active | Stage::Approved | Stage::Delivered => Tone::Good,
        Stage::Closed | Stage::Refused | Stage::FailedAudit => Tone::Bad,
        Stage::Expired | Stage::Withdrawn | Stage::AccessEnded | Stage::Destroyed => Tone::Plain,
        _ => Tone::Waiting,
    };
    parts::mark(tone, look.say(&stage.name().replace('-', " "), stage.chinese()))
}

/// The rule that keeps an object from being used, if there is one.
pub(super) fn obstacle(look: &Look, names: &Names, view: &View) -> Html {
    html! { @if let Some(reason) = &view.obstacle { p .notice { (why(look, names, reason)) } } }
}

/// Who must act, and by when.
pub(super) fn duties<'a>(look: &Look, duties: impl IntoIterator<Item = &'a Duty>) -> Html {
    html! {
        @for duty in duties {
            p .note {
                (look.say("Waiting for ", "等待")) (parts::name("organisation", &duty.organisation))
                (look.say(": ", "：")) (duty.kind.title().in_language(look.language))
                @if let Some(due_ms) = duty.due_ms {
                    (look.say(" · due ", " · 截止：")) (parts::time(due_ms))
                }
            }
        }
    }
}

/// What a person must know before signing.
pub(super) fn consequences(look: &Look, consequences: Consequences) -> Html {
    html! {
        @if let Some(due_ms) = consequences.destroy_by_ms {
            p .notice {
                strong { (look.say(
                    "Every copy of the released data must then be destroyed, by ",
                    "此后须销毁已交付数据的全部副本，截止日期："
                )) (parts::day(due_ms)) (look.say(".", "。")) }
            }
        }
        @match consequences.returns_budget {
            Some(true) => p { (look.say("Its privacy budget is refunded.", "隐私预算将予退还。")) },
            Some(false) => p {
                (look.say("Its privacy budget stays spent.", "已用的隐私预算不予退还。"))
            },
            None => {}
        }
        @if let Some(until_ms) = consequences.until_ms {
            p {
                (look.say("If it began today, it would last until ", "若从今天起算，新期限至 "))
                (parts::day(until_ms)) (look.say(".", "。"))
            }
        }
    }
}

/// The page for a step that cannot be taken, as when a tab is stale. Nothing is signed.
pub(super) async fn refusal(
    visit: &Visit,
    view: &View,
    step: Step,
    back: &str,
) -> Result<Response, Fault> {
    let (look, names) = (&**visit, Names::ask(visit).await?);
    let title = look.say("This is not possible now", "当前无法执行此操作");
    Ok(visit.page(title).status(409).body(html! {
        h1 { (title) }
        p { (mark(look, view.stage)) }
        @if let Some(reason) = view.refusal(step) { p .notice { (explain(look, &names, reason)) } }
        p { a .button href=(back) { (look.say("See the present state", "查看当前状态")) } }
    }))
}
