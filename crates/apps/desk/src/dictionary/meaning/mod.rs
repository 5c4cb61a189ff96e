//! What a table's rows mean to a doctor, beside one patient's entries under those answers.

mod fields;

use std::sync::Arc;

use axum::{Form, Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_clinical_record::tables::PatientPreview;
use medveil_run::sheet::{SamplePatients, Sheet};
use medveil_schema::{Column, Schema, Table};
use medveil_web::Look;

use self::fields::MeaningFields;
use super::{Attempt, confirmer_field, inspect};
use crate::{
    Desk, Visitor,
    failure::FailurePage,
    form::{self, Fields},
    tools::Failed,
    work::Work,
};

/// The entries of a section that are not folded away.
const OPEN_LINES: usize = 12;

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/meaning/{table}", get(show).post(answer))
}

pub(super) fn link(look: &Look, work: &Work, table: usize) -> Html {
    html! { p { a href=(work.url(&path(table))) { (title(look)) } } }
}

async fn show(
    visitor: Visitor,
    Path((id, at)): Path<(u64, usize)>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let draft = work.draft().1;
    page(&visitor, &work, at, &draft.dictionary, &Attempt::default()).await
}

/// Previews the answers, or saves them if they are the ones that were previewed.
async fn answer(
    visitor: Visitor,
    Path((id, at)): Path<(u64, usize)>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let (sheet, draft) = (visitor.sheet(&work).await?, work.draft().1);
    fields.get("by").clone_into(&mut work.state().confirmer);
    let mut attempt = Attempt { fields, failed: None };
    let mut dictionary = Schema::clone(&draft.dictionary);

    if let Some(table) = confirmed_table(&sheet, at, &draft.dictionary) {
        let by = attempt.fields.get("by");
        match sheet.edit(by).and_then(|_| fields::apply(&dictionary, table, &attempt.fields)) {
            Ok(answered) => dictionary = answered,
            Err(error) => attempt.failed = Some(Failed::coded(error)),
        }
    }
    let fields = &attempt.fields;
    let is_previewed = fields.0.keys().all(|name| fields.changed(name).is_none());
    if fields.find("confirm").is_some() && is_previewed && attempt.failed.is_none() {
        let next = format!("{}?saved=1", path(at));
        return Ok(
            visitor.save(&work, fields, &next, |draft| draft.dictionary = Arc::new(dictionary))
        );
    }
    page(&visitor, &work, at, &dictionary, &attempt).await
}

async fn page(
    visitor: &Visitor,
    work: &Work,
    at: usize,
    dictionary: &Schema,
    attempt: &Attempt,
) -> Result<Response, FailurePage> {
    let (look, sheet) = (&visitor.look, visitor.sheet(work).await?);
    let Some(table) = confirmed_table(&sheet, at, dictionary) else {
        return Ok(visitor.page(title(look)).body(html! {
            h1 { (title(look)) }
            p { a href=(work.url("")) { (look.say(
                "First confirm this table's patient and all its columns.",
                "请先确认该表的患者列和其余各列。"
            )) } }
        }));
    };

    let (revision, draft) = work.draft();
    let input = work.input(&draft.reading);
    let sample = inspect(input, draft, |request, job| SamplePatients::read(request, job, None));
    let sample = sample.await.map_err(|failed| visitor.failure(failed, Some(work)))?;
    let chosen = attempt.fields.get("patient").parse::<usize>().ok();
    let patient = chosen.or_else(|| sample.fullest(Some(&table.file))).unwrap_or(0);

    Ok(visitor.page(title(look)).status(attempt.status()).body(html! {
        h1 { (title(look)) }
        p .lead { bdi .name { (table.file) } }
        (attempt.notice(look))
        @if visitor.parameters.contains_key("saved") {
            p .notice.good role="status" { (look.say("Confirmed.", "已确认。")) }
        } @else if !attempt.fields.0.is_empty() {
            p .notice role="status" {
                (look.say("Not saved yet. Check, then confirm.", "尚未保存。请核对后确认。"))
            }
        }
        form .charts method="post" action=(work.url(&path(at))) {
            div {
                (form::revision(attempt.fields.revision().unwrap_or(revision)))
                (MeaningFields { look, dictionary, table, sample: &sample }.render())
                (confirmer_field(look, work, true))
                p .next {
                    button .quiet { (look.say("Preview", "预览")) }
                    button name="confirm" value="yes" { (look.say("Confirm", "确认")) }
                    a .button.quiet href=(work.url("")) { (look.say("All tables", "返回各表")) }
                }
            }
            (preview(look, &sample, dictionary, patient))
        }
    }))
}

fn preview(look: &Look, sample: &SamplePatients, dictionary: &Schema, patient: usize) -> Html {
    let page = PatientPreview::new(&sample.tables(dictionary, patient));
    html! { section #preview .panel {
        label .field {
            (look.say("Preview of patient", "预览的患者"))
            select name="patient" { @for (at, number) in sample.patients.iter().enumerate() {
                option value=(at) selected[at == patient] { (number) }
            } }
        }
        @for section in &page.sections {
            @let (open, rest) = section.lines.split_at(section.lines.len().min(OPEN_LINES));
            h2 { (look.text(&section.title)) }
            ul { @for line in open { li .name { (look.text(line).replace('`', "")) } } }
            @if !rest.is_empty() { details {
                summary { (look.say("More: ", "其余条数：")) (rest.len()) }
                ul { @for line in rest { li .name { (look.text(line).replace('`', "")) } } }
            } }
        }
    } }
}

/// This page does not show what leaves for a study, so it cannot confirm a column.
fn confirmed_table<'a>(sheet: &Sheet, at: usize, dictionary: &'a Schema) -> Option<&'a Table> {
    let table = dictionary.table(&sheet.tables.get(at)?.file)?;
    let mut own = table.columns.iter().filter(|column| column.place.is_none());
    (table.confirmed_by.is_some() && own.all(Column::is_confirmed)).then_some(table)
}

fn title(look: &Look) -> &'static str {
    look.say("What a doctor sees", "医生调阅时看到的内容")
}

fn path(table: usize) -> String {
    format!("/meaning/{table}")
}
