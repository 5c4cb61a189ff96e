//! Confirms the source dictionary: first patients and joins, then the columns that leave.
//!
//! The pages render the library's [`Sheet`], which `medveil review` uses too.

mod answers;
mod columns;
mod details;
mod exchange;
mod layout;
mod losses;
mod meaning;
mod row;
mod rule;
mod sentence;
mod tables;
mod traits;

use std::sync::Arc;

use axum::{Router, extract::DefaultBodyLimit, response::Response};
use maud::{Html, html};
use medveil_deid_core::plan::builtin;
use medveil_run::sheet::{Sheet, Status};
use medveil_web::Look;
use medveil_words::Words;

use crate::{
    Desk, Visitor,
    backend::{self, Input, library},
    draft::Draft,
    failure::{self, FailurePage},
    form::Fields,
    parts::{Tone, mark},
    scan::Scan,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    let routes =
        tables::routes().merge(layout::routes()).merge(columns::routes()).merge(exchange::routes());
    routes
        .merge(meaning::routes())
        .merge(losses::routes())
        .layer(DefaultBodyLimit::max(MAX_FORM_BYTES))
}

/// Reads the sheet for a draft. Until a purpose is chosen, it shows a cohort study's output.
pub(crate) async fn read_sheet(input: Input, draft: Arc<Draft>) -> Result<Sheet, Failed> {
    inspect(input, draft, Sheet::new).await
}

pub(crate) async fn inspect<T: Send + 'static>(
    input: Input,
    draft: Arc<Draft>,
    read: library::Inspection<T>,
) -> Result<T, Failed> {
    // A list that the plan refuses must not lock the pages on which it is corrected.
    let plan = draft.plan().unwrap_or_else(|_| draft.base.as_deref().cloned());
    let plan = match plan {
        Some(plan) => {
            backend::ensure_key(&input.base, &draft.key)?;
            plan.text()
        }
        None => builtin::text("research-cohort").expect("the plan is built in").to_owned(),
    };
    library::spawn(move |cancelled| library::inspect(&input, &plan, &draft, read, cancelled)).await
}

impl Visitor {
    /// The scan, and a recent sheet if there are tables; or else the page to show instead.
    pub(crate) async fn read_input(
        &self,
        work: &Work,
    ) -> Result<(Arc<Scan>, Option<Arc<Sheet>>), Box<Response>> {
        let scan = self.when_read(work, &work.scan()).await?;
        let sheet = match work.recent_sheet() {
            _ if !scan.has_tables() => None,
            Some(sheet) => Some(sheet),
            None => Some(self.when_read(work, &work.sheet()).await?),
        };
        Ok((scan, sheet))
    }

    pub(crate) async fn recent_sheet(&self, work: &Work) -> Result<Arc<Sheet>, FailurePage> {
        match work.recent_sheet() {
            Some(sheet) => Ok(sheet),
            None => self.sheet(work).await,
        }
    }

    pub(crate) async fn sheet(&self, work: &Work) -> Result<Arc<Sheet>, FailurePage> {
        let job = work.sheet();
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

    fn notice(&self, look: &Look) -> Html {
        html! { @if let Some(failed) = &self.failed {
            div .notice role="alert" { (failure::explained(look, failed)) }
        } }
    }
}

fn confirmer_field(look: &Look, work: &Work, is_required: bool) -> Html {
    let name = work.state().confirmer.clone();
    html! { label .field {
        (look.say("Your name", "您的姓名"))
        input name="by" required[is_required] maxlength="100" autocomplete="name" value=(name);
    } }
}

fn status_mark(look: &Look, status: &Status) -> Html {
    let title = status.title();
    match status {
        Status::Open | Status::Ruled => html! {},
        Status::Confirmed(_) => html! { small .name { "✓ " (look.text(&title)) } },
        _ => html! { div { (mark(Tone::Waiting, look.text(&title))) } },
    }
}

fn doubts<'a>(look: &Look, doubts: impl IntoIterator<Item = &'a Words>) -> Html {
    let mut texts: Vec<&str> = doubts.into_iter().map(|doubt| look.text(doubt)).collect();
    texts.dedup();
    html! { @for text in texts { small .name { (text.replace('`', "")) } } }
}

const MAX_FORM_BYTES: usize = 32_000_000;
