//! The sheet of all columns, with input beside output. It shows patient data.

use std::sync::Arc;

use axum::{Form, Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use medveil_run::sheet::{Sheet, SheetError};
use medveil_schema::Schema;
use medveil_web::Look;

use super::{
    Attempt, confirmer_field, exchange,
    row::{self, Row},
    traits,
};
use crate::{
    Desk, Visitor,
    failure::FailurePage,
    form::{self, Fields},
    inventory,
    job::PAGE_TIMEOUT,
    parts,
    scan::Table,
    steps,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/columns", get(show).post(save))
}

pub(super) async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    if work.last_scan().is_some_and(|scan| !scan.tables.iter().any(Table::has_columns)) {
        return Ok(work.redirect("/plan"));
    }
    let (revision, job) = (work.draft().0, work.sheet(&visitor.desk.0.backend));
    Ok(match job.outcome(PAGE_TIMEOUT).await {
        None => visitor.wait(&work, visitor.say("Reading the columns", "正在读取各列"), &job),
        Some(Err(failed)) => inventory::unreadable(&visitor, &work, &failed),
        Some(Ok(sheet)) => page(&visitor, &work, revision, &sheet, &Attempt::default()),
    })
}

fn page(
    visitor: &Visitor,
    work: &Work,
    revision: usize,
    sheet: &Sheet,
    attempt: &Attempt,
) -> Response {
    let look = &visitor.look;
    let line = visitor.parameters.contains_key("line").then(|| visitor.number("line"));
    let mut rows: Vec<Row<'_>> = match line.and_then(|at| sheet.lines.get(at)) {
        Some(line) => line.entries.iter().map(Row::single).collect(),
        None => sheet.lines.iter().enumerate().map(|(at, line)| Row::group(at, line)).collect(),
    };
    rows.sort_by_key(|row| !row.is_open());
    let pages: Vec<_> = rows.chunks(ROWS_PER_PAGE).collect();
    let number = visitor.number("page").min(pages.len().saturating_sub(1));
    let shown = pages.get(number).copied().unwrap_or_default();
    let open = shown.partition_point(Row::is_open);
    let query = line.map(|at| format!("line={at}&")).unwrap_or_default();
    let url = |page: usize| work.url(&format!("/columns?{query}page={page}"));
    let (title, done) =
        (look.say("Confirm the columns", "确认各列"), look.say("Confirmed", "已确认"));
    visitor.page(title).status(attempt.status()).body(html! {
        (steps(look, work, "/columns"))
        h1 { (title) }
        (progress(look, work, sheet))
        (parts::patient_data_notice(look))
        (attempt.notice(look))
        (exchange::changes(look, work, revision))
        form method="post" action=(url(number)) data-private {
            (form::revision(revision))
            @if open > 0 {
                (row::render(look, work, title, &shown[..open], 0, &attempt.fields))
                @if line.is_none() { (traits::panel(look, sheet, &attempt.fields)) }
                (confirmer_field(look, work))
                p .next { button { (look.say("Confirm these columns", "确认以上各列")) } }
            }
            @if open < shown.len() {
                h2 { (done) }
                (row::render(look, work, done, &shown[open..], open, &attempt.fields))
                @if open == 0 { (confirmer_field(look, work)) }
                p .next {
                    button .quiet name="only" value="corrections" {
                        (look.say("Save corrections", "保存更正"))
                    }
                }
            }
        }
        p .rows {
            @if number > 0 { a href=(url(number - 1)) { (look.say("Previous page", "上一页")) } }
            @if number + 1 < pages.len() {
                a href=(url(number + 1)) { (look.say("Next page", "下一页")) }
            }
            @if line.is_some() {
                a href=(work.url("/columns")) { (look.say("All columns", "全部列")) }
            }
        }
        (exchange::panel(visitor, work, revision))
    })
}

/// What is left to do, or the way on.
fn progress(look: &Look, work: &Work, sheet: &Sheet) -> Markup {
    let open = sheet.entries().filter(|entry| row::is_open(entry)).count();
    let all = sheet.entries().count();
    let draft = work.draft().1;
    let next = work.url(if draft.inherited.is_some() { "/release" } else { "/plan" });
    let notes: Vec<_> = sheet.notes.iter().map(|note| look.text(note).replace('`', "")).collect();
    html! {
        @if open > 0 {
            p .lead { (look.say(
                &format!("{open} of {all} columns are open. The values in bold would leave."),
                &format!("共 {all} 列，{open} 列待确认。粗体是将要发布的取值，请逐行核对。")
            )) }
            p { a href=(next) { (look.say("Skip for now", "暂时跳过")) } }
        } @else {
            p .lead { (look.say("All columns are confirmed.", "各列均已确认。")) }
            p { a .button href=(next) { (look.say("Continue", "下一步")) } }
        }
        @if sheet.tables.iter().any(|table| !table.status.is_confirmed()) {
            p .notice { a href=(work.url("")) {
                (look.say("Confirm patients and joins first.", "请先确认患者与关联。"))
            } }
        }
        @if draft.base.as_ref().is_none_or(|plan| !plan.infers_schema()) {
            p .notice { (look.say(
                "No plan that follows the source dictionary is chosen. The output below is that \
                 of a cohort study.",
                "尚未选择采用源数据字典的方案，下表的输出以队列研究为例。"
            )) }
        }
        (parts::notices(look.say("Notes on this export", "本次导出的说明"), &notes, 5))
    }
}

async fn save(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let revision = work.draft().0;
    let sheet = visitor.sheet(&work).await?;
    work.state().confirmer = fields.get("by").to_owned();
    Ok(match apply(&sheet, &fields) {
        Ok(dictionary) => visitor.save(&work, &fields, "/columns", |draft| {
            draft.dictionary = Arc::new(dictionary);
        }),
        Err(error) => {
            // Fields are numbered by row, so those of another revision belong to other columns.
            let fields = Some(fields).filter(|fields| fields.revision() == Some(revision));
            let failed = Some(Failed::coded(error));
            let attempt = Attempt { fields: fields.unwrap_or_default(), failed };
            page(&visitor, &work, revision, &sheet, &attempt)
        }
    })
}

fn apply(sheet: &Sheet, fields: &Fields) -> Result<Schema, SheetError> {
    let mut edit = sheet.edit(fields.get("by"))?;
    for (prefix, _) in fields.rows("", "ids") {
        row::apply(sheet, &mut edit, &prefix, fields)?;
    }
    traits::apply(sheet, &mut edit, fields)?;
    edit.finish()
}

const ROWS_PER_PAGE: usize = 100;
