//! The application for a release or a statistical query.
//!
//! ```text
//! POST the form -> its fields and files are stored as a draft -> GET ?draft=DIGEST&step=...
//!                                                                 the form again, or its review
//! ```
//!
//! A draft never changes, so its address always restores what was typed, and colleagues cannot
//! overwrite each other. Where documents cannot be stored, a short form sends its fields by GET.

mod analyses;
pub(super) mod cohort;
mod copy;
mod criteria;
mod draft;
mod feasibility;
mod groups;
mod offer;
mod outlook;
mod precisions;
mod query;
mod query_fields;
mod review;
mod rows;
mod size;
mod study;
mod usage;
mod variables;

use axum::{
    Router,
    extract::{DefaultBodyLimit, FromRequest as _, Multipart, Path, Request, State},
    http::header,
    response::{IntoResponse as _, Response},
    routing::get,
};
use maud::{Html, html};

use self::offer::Offer;
use crate::{
    Console,
    actor::{self, Actor},
    fields::Checked,
    form::Form,
    parts, signing,
    visit::{Fault, Look, Visit, part},
};
pub(crate) use feasibility::{counted, results as counts};
pub(crate) use size::before_approval;

pub(super) fn routes() -> Router<Console> {
    let limit = DefaultBodyLimit::max(draft::MAX_UPLOAD);
    Router::new().route("/contracts/{id}/apply", get(show).post(save).layer(limit))
}

/// Marks a completed short form.
const FILLED: &str = "filled";

async fn show(visit: Visit, Path(id): Path<String>, query: Form) -> Result<Response, Fault> {
    let step = if query.has(FILLED) { "review".to_owned() } else { query.get("step").to_owned() };
    let (back, form) = match query.get("draft").parse() {
        Ok(digest) => (format!("draft={digest}"), draft::load(&visit, digest).await?),
        Err(_) if query.has(copy::SOURCE) => {
            (query.query_without("step"), copy::fill(&visit, query).await?)
        }
        Err(_) => (query.without(|_| false).query_without(FILLED), query),
    };
    let offer = Offer::find(&visit, &id, &form).await?;
    let back = format!("{}?{back}", offer.path());
    let mut checked = Checked::new(&form);
    if step == "add"
        && let Some(form) = analyses::add(&visit, &offer.variables, &mut checked)
    {
        return page(&visit, &offer, &Checked::new(&form)).await;
    }
    let review = match step.as_str() {
        "review" => review::application(&visit, &offer, &mut checked, back).await?,
        "count" => review::count(&visit, &offer, &mut checked, back).await?,
        _ => None,
    };
    match review {
        Some(page) => Ok(page),
        None => page(&visit, &offer, &checked).await,
    }
}

async fn save(
    visit: Visit,
    Path(id): Path<String>,
    State(console): State<Console>,
    request: Request,
) -> Result<Response, Fault> {
    Actor::for_action(&visit, "request.submit").await?;
    let offer = Offer::find(&visit, &id, &Form::read("")).await?;
    if !offer.takes_documents {
        return Ok(signing::leave(&visit, &offer.path()));
    }
    let media_type = request.headers().get(header::CONTENT_TYPE);
    let has_files = media_type.is_some_and(|it| it.as_bytes().starts_with(b"multipart/"));
    let (form, faults) = if has_files {
        match Multipart::from_request(request, &console).await {
            Ok(body) => draft::receive(&visit, body).await,
            Err(rejection) => return Ok(rejection.into_response()),
        }
    } else {
        match Form::from_request(request, &console).await {
            Ok(form) => (form, Vec::new()),
            Err(status) => return Ok(status.into_response()),
        }
    };
    let mut checked = Checked::new(&form);
    if !faults.is_empty() {
        checked.refuse("file", faults.join(" "));
    } else {
        match draft::store(&visit, &form).await {
            Ok(digest) => {
                let (path, step) = (offer.path(), part(form.get("step")));
                return Ok(signing::leave(
                    &visit,
                    &format!("{path}?draft={digest}&step={step}#{step}"),
                ));
            }
            Err(fault) => checked.refuse("draft", visit.text(&fault.problem.title)),
        }
    }
    page(&visit, &Offer::find(&visit, &id, &form).await?, &checked).await
}

async fn page(visit: &Visit, offer: &Offer, checked: &Checked<'_>) -> Result<Response, Fault> {
    let counts = match visit.parameter("signed") {
        Some(request) => counts(visit, request).await?,
        None => html! {},
    };
    let look = &**visit;
    let title = match offer.answers {
        Some(_) => look.say("New query", "新建统计查询"),
        None => look.say("Apply for data", "申请数据"),
    };
    let view =
        super::views::find(visit, medveil_ledger::ObjectRef::contract(offer.id), None).await?;
    let status = if checked.is_wrong() { 422 } else { 200 };
    Ok(visit.page(title).status(status).script("digest.js").script("research.js").body(html! {
        p .kicker { (parts::link("contract", &offer.id)) }
        h1 { (title) }
        p { (super::views::mark(look, view.stage)) }
        (actor::choice(look, &offer.names, offer.actor.as_ref()))
        @if visit.parameter("step") == Some("saved") {
            p .notice.good role="status" { (look.say(
                "Draft saved for 30 days. Bookmark this page to continue later, or send its \
                 address to a colleague.",
                "草稿已保存，保留 30 天。收藏本页即可稍后继续填写，也可将网址发给本机构同事。"
            )) }
        }
        @if checked.form.has(copy::INCOMPLETE) {
            p .notice { (look.say(
                "Some documents or criteria of the earlier application could not be copied. \
                 Add them again.",
                "原申请的部分材料或入组条件未能复制，请重新添加。"
            )) }
        }
        (counts)
        @if offer.takes_documents { (full_form(look, offer, checked)) }
        @else { (short_form(look, offer, checked)) }
    }))
}

fn full_form(look: &Look, offer: &Offer, checked: &Checked<'_>) -> Html {
    let can_count = offer.answers.is_none() && offer.takes_selections && offer.has_variables();
    html! {
        form .application method="post" action=(offer.path()) enctype="multipart/form-data" {
            (checked.summary(look)) (checked.fault("draft"))
            input type="hidden" name=(draft::MARK) value="1";
            (study::fields(look, offer, checked))
            section .panel {
                h2 { (look.say("Purpose and terms", "用途与承诺")) }
                (usage::fields(look, offer, checked))
            }
            @if offer.answers.is_some() { (query_fields::section(look, offer, checked)) }
            @else if offer.takes_selections { (cohort::section(look, offer, checked)) }
            p .next {
                button name="step" value="review" { (look.say("Review and sign", "核对并签署")) }
                @if offer.answers.is_some() && !offer.needs_noise() {
                    button .quiet name="step" value="add" {
                        (look.say("Add another analysis", "添加下一项分析"))
                    }
                }
                @if can_count {
                    button .quiet name="step" value="count" {
                        (look.say("Count patients", "估算患者数"))
                    }
                }
                button .quiet name="step" value="saved" { (look.say("Save draft", "保存草稿")) }
            }
            p .busy hidden data-sending {
                label { (look.say("Uploading… ", "正在上传… ")) progress {} }
            }
        }
    }
}

fn short_form(look: &Look, offer: &Offer, checked: &Checked<'_>) -> Html {
    html! {
        @if !offer.terms().is_about_one_patient() {
            p .notice { (look.say(
                "To describe your study, select a cohort or submit a query, sign in at your \
                 organisation's node or at a data owner's.",
                "如需填写研究内容、筛选队列或提交统计查询，请登录本机构或数据提供方的节点。"
            )) }
        }
        @if let Some(actor) = offer.actor.as_ref().filter(|_| offer.answers.is_none()) {
            form .panel {
                (checked.summary(look))
                (actor.field())
                input type="hidden" name=(FILLED) value="1";
                (usage::fields(look, offer, checked))
                @for (field, label) in study::papers(look, offer) {
                    input type="hidden" name=(field) value=(checked.form.get(field));
                    label .field {
                        (label) input type="file" data-digest=(field) disabled;
                        (checked.fault(field))
                        small { (look.say(
                            "Only the file's fingerprint is sent.", "仅提交文件指纹，不上传文件。"
                        )) }
                    }
                }
                p { button { (look.say("Review and sign", "核对并签署")) } }
            }
        }
    }
}

fn text_area(checked: &Checked<'_>, name: &str, label: &str) -> Html {
    html! {
        label .field.broad {
            (label) textarea name=(name) rows="5" { (checked.form.get(name)) }
            (checked.fault(name))
        }
    }
}
