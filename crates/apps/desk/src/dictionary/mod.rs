//! Confirms the source dictionary: first patients and joins, then every column.
//!
//! The pages render the library's [`Sheet`], which `medveil review` uses too.

mod columns;
mod details;
mod exchange;
mod legacy;
mod row;
mod tables;
mod traits;

use std::sync::Arc;

use axum::{Router, extract::DefaultBodyLimit};
use maud::{Markup, html};
use medveil_deid_core::plan::builtin;
use medveil_run::sheet::{Sheet, Status};
use medveil_web::Look;
use medveil_words::Words;

use crate::{
    Desk, Visitor,
    backend::{Backend, Input, library},
    draft::Draft,
    failure::{self, FailurePage},
    form::Fields,
    parts::{Tone, mark},
    plan::Plan,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    let routes = tables::routes().merge(columns::routes()).merge(exchange::routes());
    routes.merge(legacy::routes()).layer(DefaultBodyLimit::max(MAX_FORM_BYTES))
}

/// Reads the sheet for a draft. Until a purpose is chosen, it shows a cohort study's output.
pub(crate) async fn read_sheet(
    backend: Backend,
    input: Input,
    draft: Arc<Draft>,
) -> Result<Sheet, Failed> {
    inspect(backend, input, draft, Sheet::new).await
}

async fn inspect<T: Send + 'static>(
    backend: Backend,
    input: Input,
    draft: Arc<Draft>,
    read: library::Inspection<T>,
) -> Result<T, Failed> {
    let plan = match draft.plan()?.filter(Plan::infers_schema) {
        Some(plan) => {
            backend.ensure_key(&input.base, &draft.key).await?;
            plan.text()
        }
        None => builtin::text("research-cohort").expect("the plan is built in").to_owned(),
    };
    library::spawn(move |cancelled| library::inspect(&input, &plan, &draft, read, cancelled)).await
}

impl Visitor {
    async fn sheet(&self, work: &Work) -> Result<Arc<Sheet>, FailurePage> {
        let job = work.sheet(&self.desk.0.backend);
        job.finished().await.map_err(|failed| self.failure(failed, Some(work)))
    }
}

/// A form that could not be applied. Its page is shown again with what was entered.
#[derive(Default)]
struct Attempt {
    fields: Fields,
    failed: Option<Failed>,
}

impl Attempt {
    fn status(&self) -> u16 {
        if self.failed.is_some() { 422 } else { 200 }
    }

    fn notice(&self, look: &Look) -> Markup {
        html! { @if let Some(failed) = &self.failed {
            div .notice role="alert" { (failure::explained(look, failed)) }
        } }
    }
}

fn confirmer_field(look: &Look, work: &Work) -> Markup {
    let name = work.state().confirmer.clone();
    html! { label .field {
        (look.say("Your name, recorded with what you confirm", "您的姓名（随确认结果一并记录）"))
        input name="by" required maxlength="100" autocomplete="name" value=(name);
    } }
}

fn status_mark(look: &Look, status: &Status) -> Markup {
    let title = status.title();
    match status {
        Status::Open => html! {},
        Status::Confirmed(_) => html! { small .name { "✓ " (look.text(&title)) } },
        _ => html! { div { (mark(Tone::Waiting, look.text(&title))) } },
    }
}

fn doubts<'a>(look: &Look, doubts: impl IntoIterator<Item = &'a Words>) -> Markup {
    let mut texts: Vec<&str> = doubts.into_iter().map(|doubt| look.text(doubt)).collect();
    texts.dedup();
    html! { @for text in texts { small .wrong.name { (text.replace('`', "")) } } }
}

/// A header as a form value. Browsers would rewrite its line breaks.
fn encode(name: &str) -> String {
    hex::encode(name)
}

fn decode(value: &str) -> String {
    String::from_utf8_lossy(&hex::decode(value).unwrap_or_default()).into_owned()
}

const MAX_FORM_BYTES: usize = 32_000_000;
