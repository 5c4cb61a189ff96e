//! Sample rows of the input and of the release. They are shown only on request.

use std::{ffi::OsString, ops::ControlFlow};

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use medveil_run::{Source, discover};
use medveil_table::Hints;
use medveil_web::Look;

use crate::{
    Desk, Visitor,
    backend::library::{job, spawn},
    failure::{self, FailurePage},
    parts,
    run::Run,
    scan::Scan,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/rows/{table}", get(show))
}

const ROWS: usize = 5;

/// The header, followed by the rows.
type Sample = Result<Vec<Vec<String>>, Failed>;

async fn show(
    visitor: Visitor,
    Path((id, at)): Path<(u64, usize)>,
) -> Result<Response, FailurePage> {
    let (look, work) = (&visitor.look, visitor.work(id)?);
    let scan = visitor.scan(&work).await?;
    let source = scan.sources.get(at).ok_or_else(|| FailurePage::gone(look.clone()))?;
    let sample = read_input(&work, source, 1).await;
    let title = look.say("Sample rows", "数据样例");
    Ok(visitor.page(title).body(html! {
        h1 { (title) }
        (parts::patient_data_notice(look))
        (table(look, &source.name, &sample))
        p { a .button href=(work.url(&format!("?table={at}"))) { (look.say("Back", "返回")) } }
    }))
}

/// Input and released rows of a table, from the number in the parameter `row`, or a link to them.
pub(crate) async fn comparison(
    visitor: &Visitor,
    work: &Work,
    scan: &Scan,
    run: &Run,
    at: usize,
) -> Markup {
    let (look, from) = (&visitor.look, visitor.number("row"));
    let found = scan.tables.get(at).filter(|table| table.has_columns()).zip(scan.sources.get(at));
    let Some((scanned, source)) = found else { return html! {} };
    let link = |row: usize, text: &str| {
        html! { a href=(work.url(&format!("/plan?table={at}&row={row}#rows"))) { (text) } }
    };
    if from == 0 {
        return link(1, look.say("Show rows before and after", "查看处理前后的数据"));
    }
    let before = read_input(work, source, from).await;
    let output = run.job.peek().and_then(Result::ok);
    let mut after = None;
    if let Some(file) = output.as_ref().and_then(|it| it.figures.files_of(scanned).pop()) {
        let path = run.path("release").join(&file.path);
        let header = Some(!file.format.contains("no header"));
        let find = move || Ok(discover(&[path]).map_err(Failed::coded)?.files);
        after = Some(read(find, Hints { clean: true, header, ..Hints::default() }, from).await);
    }
    html! {
        (parts::patient_data_notice(look))
        (table(look, look.say("Input", "原始数据"), &before))
        @if let Some(after) = &after { (table(look, look.say("Release", "处理后"), after)) }
        p .note { (look.say(
            "Most plans shuffle the rows, so the two samples show different patients.",
            "多数方案会打乱行序，因此两份样例不是同一批患者。"
        )) }
        p .rows {
            (link(from.saturating_add(ROWS), look.say("Next rows", "后几行")))
            (link(0, look.say("Hide rows", "隐藏数据")))
        }
    }
}

async fn read_input(work: &Work, source: &Source, from: usize) -> Sample {
    let (source, hints) = (source.clone(), work.draft().1.reading.hints()?);
    read(move || Ok(vec![source]), hints, from).await
}

async fn read(
    find: impl FnOnce() -> Result<Vec<Source>, Failed> + Send + 'static,
    hints: Hints,
    from: usize,
) -> Sample {
    spawn(move |cancelled| {
        let (mut rows, mut number) = (Vec::<Vec<String>>::new(), 0);
        let Some(source) = find()?.into_iter().next() else { return Ok(rows) };
        let result = source.read_rows(&job(hints, cancelled), &mut |row| {
            if number == 0 || number >= from {
                rows.push(row.into_iter().map(str::to_owned).collect());
            }
            number += 1;
            if rows.len() > ROWS { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        result.map(|()| rows).map_err(Failed::coded)
    })
    .await
}

fn table(look: &Look, title: &str, sample: &Sample) -> Markup {
    let rows = match sample {
        Ok(rows) => rows,
        Err(failed) => return failure::explained(look, failed),
    };
    let heads: Vec<_> = rows.iter().take(1).flatten().map(|name| (name.as_str(), false)).collect();
    let cells = |row: &Vec<String>| row.iter().map(|cell| html! { bdi { (cell) } }).collect();
    html! {
        h2 { bdi { (title) } }
        div .sample { (parts::table(look, title, &heads, rows.iter().skip(1).map(cells))) }
    }
}

/// Fixed arguments of a command.
pub(super) fn words(words: &[&str]) -> Vec<OsString> {
    words.iter().map(Into::into).collect()
}
