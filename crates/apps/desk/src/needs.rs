//! The page on which a steward enters the study's list of variables.
//!
//! It needs no preview, so a list that the plan forbids can always be corrected.

use axum::{Form, extract::Path, response::Response};
use maud::html;
use medveil_web::Look;

use crate::{
    Visitor,
    failure::FailurePage,
    form::{self, Fields},
    steps,
};

pub(crate) fn title(look: &Look) -> &str {
    look.say("The study's list of variables", "研究的变量清单")
}

pub(crate) async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let (look, work) = (&visitor.look, visitor.work(id)?);
    let (revision, draft) = work.draft();
    Ok(visitor.page(title(look)).body(html! {
        (steps(look, &work, "/plan"))
        h1 { (title(look)) }
        form method="post" action=(work.url("/needs")) {
            (form::revision(revision))
            label {
                (look.say(
                    "Paste the researcher's list. Only these variables leave. Without a list, all \
                     do.",
                    "请粘贴研究者提供的清单。只发布清单中的变量；留空则发布全部变量。"
                ))
                textarea name="needs" rows="14" spellcheck="false" placeholder=(EXAMPLE) {
                    (draft.needs)
                }
            }
            p .next { button { (look.say("Save", "保存")) } }
        }
    }))
}

pub(crate) async fn change(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let text = fields.get("needs").trim().replace("\r\n", "\n");
    let Some(plan) = work.draft().1.base.as_deref().cloned() else {
        return Ok(work.redirect("/purpose"));
    };
    plan.with_needs(&text).map_err(|error| visitor.failure(error, Some(&work)))?;
    Ok(visitor.save(&work, &fields, "/plan", |draft| draft.needs = text))
}

const EXAMPLE: &str = "calendar = \"month\"\n\n[variables]\nage = \"5 years\"\nsex = \"exact\"";
