//! Asks what a study's exports hold, when one has some earlier patients and lacks others.

use axum::{Form, Router, extract::Path, response::Response, routing::post};
use maud::{Html, html};
use medveil_deid_core::delivery::Exports;
use medveil_web::Look;

use crate::{
    Desk, Visitor,
    failure::FailurePage,
    form::{self, Fields},
    run::Run,
    steps,
    work::Work,
};

pub(crate) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/exports", post(answer))
}

pub(crate) fn ask(visitor: &Visitor, work: &Work, run: &Run) -> Response {
    let look = &visitor.look;
    let question = look.say("What does each export hold?", "每次导出的范围是什么？");
    visitor.page(question).body(html! {
        (steps(look, work, "/release"))
        h1 { (question) }
        p .lead { (cause(look)) }
        form method="post" action=(work.url("/exports")) {
            (form::revision(run.revision))
            ul .cards {
                @for kind in Exports::ALL { li { section .panel.card {
                    p .note { (consequence(look, kind)) }
                    button name="exports" value=(kind.name()) { (title(look, kind)) }
                } } }
            }
        }
        p .note { (look.say(
            "You will see how many patients this concerns before anything is released, and can \
             still change your answer. The study then keeps it.",
            "生成发布包之前，会先显示涉及的患者人数，届时仍可更改。此后本研究将沿用这一选择。"
        )) }
    })
}

/// Stands in for the results of a run that needs the answer.
pub(crate) fn notice(look: &Look, work: &Work) -> Html {
    html! { div .notice role="alert" {
        p { (cause(look)) }
        a .button href=(work.url("/release")) {
            (look.say("Say what each export holds", "说明每次导出的范围"))
        }
    } }
}

pub(super) fn title(look: &Look, kind: Exports) -> &'static str {
    match kind {
        Exports::Complete => look.say("All patients of the study", "本研究的全部患者"),
        Exports::Increments => look.say("Only new records", "仅新增的记录"),
    }
}

fn cause(look: &Look) -> &'static str {
    look.say(
        "This export has some of the patients who were delivered before, and lacks others.",
        "本次导出含有部分此前已交付的患者，但缺少另一些。",
    )
}

fn consequence(look: &Look, kind: Exports) -> &'static str {
    match kind {
        Exports::Complete => look.say(
            "The missing patients have left the study. They go on the deletion list, and the \
             recipient must delete them.",
            "缺少的患者已退出研究。他们将列入删除清单，接收方须删除其数据。",
        ),
        Exports::Increments => look.say(
            "The missing patients have no new records, and the recipient keeps them. Only those \
             whom you enter as withdrawn go on the deletion list.",
            "缺少的患者只是没有新记录，接收方继续保留其数据。\
             只有填入撤回清单的患者才会列入删除清单。",
        ),
    }
}

async fn answer(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let (work, stated) = (visitor.work(id)?, Exports::from_name(fields.get("exports")));
    Ok(visitor.save(&work, &fields, "/release", |draft| draft.exports = stated.or(draft.exports)))
}

/// The code of a run that needs the answer.
pub(crate) const UNSTATED: &str = "study.exports";
