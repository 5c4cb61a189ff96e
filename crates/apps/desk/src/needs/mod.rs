//! The study's list of variables, as the sheet and the panel edit it.
//!
//! A tick is applied to the latest list, so the ticks of two tabs add up. The list's own page needs
//! no run, so a list that the plan forbids can always be corrected.

mod list;
mod offer;
pub(crate) mod picker;
pub(crate) mod ways_out;

use axum::{
    Form, Router,
    extract::{Multipart, Path},
    response::Response,
    routing::{get, post},
};
use maud::{Html, html};
use medveil_web::Look;

pub(crate) use self::{
    list::List,
    offer::{Offer, Variable},
};
use crate::{
    Desk, Visitor,
    failure::{self, FailurePage},
    form::Fields,
    steps,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new()
        .route("/data/{id}/needs", get(show).post(change))
        .route("/data/{id}/needs/file", post(upload))
}

/// The page that can repair a list with which no run starts.
pub(crate) fn detour(work: &Work) -> Option<&'static str> {
    let draft = work.draft().1;
    let page = if List::of(&draft).releases_nothing() { "/columns" } else { "/needs" };
    draft.plan().is_err().then_some(page)
}

/// The button that loads a researcher's file, and the link to the list's text.
pub(crate) fn loader(look: &Look, work: &Work) -> Html {
    html! {
        form #loader method="post" action=(work.url("/needs/file")) enctype="multipart/form-data" {
            label .button.quiet {
                (look.say("Load a list", "载入清单"))
                input .unseen type="file" name="file" accept=".toml,.txt" required;
            }
            noscript { button { (look.say("Upload", "上传")) } }
            a href=(work.url("/needs")) { (look.say("Edit as text", "编辑文本")) }
        }
    }
}

async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let draft = work.draft().1;
    Ok(page(&visitor, &work, &draft.needs, draft.plan().err().as_ref()))
}

fn page(visitor: &Visitor, work: &Work, text: &str, failed: Option<&Failed>) -> Response {
    let title = visitor.say("The study's list of variables", "研究的变量清单");
    let status = if failed.is_some() { 422 } else { 200 };
    visitor.page(title).status(status).script("desk.js").body(html! {
        (steps(visitor, work, "/columns"))
        h1 { (title) }
        @if let Some(failed) = failed {
            div .notice role="alert" { (failure::explained(visitor, failed)) }
        }
        (picker::text_form(visitor, work, work.draft().0, text))
    })
}

async fn change(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    if let Some(text) = fields.find("needs") {
        return Ok(replace(&visitor, &work, &fields, text));
    }
    let sheet = visitor.recent_sheet(&work).await?;
    let next = if fields.get("next") == "/plan" { "/plan" } else { "/columns" };
    Ok(visitor.save(&work, &fields, next, |draft| {
        let offer = Offer::new(&sheet, draft);
        let shifts_dates = !draft.calendars().is_empty();
        List::edit(draft, |list| {
            picker::apply(&offer, list, &fields);
            // A steward who ticks sees the shifted dates, and needs no warning about them.
            if shifts_dates && list.is_limited && !offer.list.is_limited {
                list.calendar.get_or_insert_default();
            }
        });
        if fields.find("unlimited").is_some() {
            List::edit(draft, |list| list.is_limited = false);
        }
        ways_out::apply(draft, &fields);
    }))
}

async fn upload(
    visitor: Visitor,
    Path(id): Path<u64>,
    mut form: Multipart,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    Ok(match read_file(&mut form).await {
        Ok(text) => replace(&visitor, &work, &Fields::default(), &text),
        Err(failed) => page(&visitor, &work, &work.draft().1.needs, Some(&failed)),
    })
}

async fn read_file(form: &mut Multipart) -> Result<String, Failed> {
    let file = form.next_field().await.map_err(Failed::new)?.ok_or_else(Failed::empty)?;
    let bytes = file.bytes().await.map_err(Failed::new)?;
    let text = medveil_deid_core::input::decode(&bytes).map_err(Failed::coded)?;
    // An empty file must not release everything.
    Some(text.trim().to_owned()).filter(|text| !text.is_empty()).ok_or_else(Failed::empty)
}

/// Saves a list, or shows it again for correction.
fn replace(visitor: &Visitor, work: &Work, fields: &Fields, text: &str) -> Response {
    let text = text.trim().replace("\r\n", "\n");
    let Some(plan) = work.draft().1.base.as_deref().cloned() else {
        return work.redirect("/purpose");
    };
    match plan.with_needs(&text) {
        Ok(_) => visitor.save(work, fields, "/columns", |draft| draft.needs = text),
        Err(failed) => page(visitor, work, &text, Some(&failed)),
    }
}
