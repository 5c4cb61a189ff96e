//! The visitor's open duties, which stand first on the home page.

use maud::{Html, html};
use medveil_ledger::state::proposal::Proposal;
use medveil_protocol::{Duty, DutyKind, List, Record, internal::now_ms};

use super::changes;
use crate::{
    parts::{self, Tone},
    titles,
    todo::Todo,
    visit::{Fault, Look, Visit},
};

pub(super) async fn todos(visit: &Visit) -> Result<Vec<Todo>, Fault> {
    todos_of(visit, |_| true).await
}

pub(super) async fn todos_of(
    visit: &Visit,
    is_wanted: fn(DutyKind) -> bool,
) -> Result<Vec<Todo>, Fault> {
    let (duties, mut todos) = (visit.get::<List<Duty>>("duties").await?.items, Vec::new());
    for duty in duties.into_iter().filter(|duty| is_wanted(duty.kind)) {
        todos.push(Todo {
            title: title(visit, &duty).await?,
            detail: detail(visit, &duty),
            state: state(visit, &duty),
            time_ms: duty.since_ms.filter(|_| duty.due_ms.is_none()),
            href: duty.page,
        });
    }
    Ok(todos)
}

async fn title(visit: &Visit, duty: &Duty) -> Result<Html, Fault> {
    if let Some(number) = duty.object.as_number() {
        let proposal = visit.get::<Record<Proposal>>(format!("proposals/{number}")).await?;
        return Ok(changes::title(visit, &proposal.value.measure));
    }
    Ok(match duty.warning {
        Some(_) => html! { (duty.kind.title().in_language(visit.language)) },
        None => titles::placeholder(&duty.object.to_string()),
    })
}

fn detail(look: &Look, duty: &Duty) -> Html {
    html! {
        @match &duty.warning {
            Some(warning) => (look.say(&warning.detail, &warning.detail_zh)),
            None => (duty.kind.title().in_language(look.language)),
        }
        @if let Some(member) = &duty.requested_by { " · " (parts::name("organisation", member)) }
        @if let Some(due_ms) = duty.due_ms {
            @match duty.kind {
                DutyKind::Proposal => (look.say(" · closes around ", " · 预计截止：")),
                _ => (look.say(" · due ", " · 截止：")),
            }
            (parts::time(due_ms))
        }
    }
}

fn state(look: &Look, duty: &Duty) -> Html {
    let is_overdue = duty.due_ms.is_some_and(|due_ms| due_ms < now_ms());
    let (tone, text) = match duty.kind {
        DutyKind::Proposal => (Tone::Waiting, look.say("to vote", "待表决")),
        DutyKind::ProjectEnd | DutyKind::ContractEnd | DutyKind::StudyEnd => {
            (Tone::Waiting, look.say("ends soon", "即将到期"))
        }
        _ if is_overdue => (Tone::Bad, look.say("overdue", "已逾期")),
        DutyKind::Deletion => (Tone::Bad, look.say("to delete", "待删除")),
        DutyKind::Destruction => (Tone::Bad, look.say("destroy your copies", "待销毁")),
        DutyKind::Application | DutyKind::Renewal => {
            (Tone::Waiting, look.say("to decide", "待审批"))
        }
        DutyKind::Countersignature | DutyKind::Extension => {
            (Tone::Waiting, look.say("to countersign", "待会签"))
        }
        DutyKind::ScriptResult => (Tone::Waiting, look.say("to read", "待查看")),
        DutyKind::ResultReview | DutyKind::OutputReview | DutyKind::Filing => {
            (Tone::Waiting, look.say("to review", "待审核"))
        }
        _ => (Tone::Bad, look.say("needs attention", "待处理")),
    };
    parts::mark(tone, text)
}
