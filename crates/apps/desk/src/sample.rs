//! Sample rows of the input. They are shown only on request.

use std::{ffi::OsString, ops::ControlFlow};

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_run::Source;
use medveil_web::Look;

use crate::{
    Desk, Visitor,
    backend::library::{job, spawn},
    failure::{self, FailurePage},
    parts,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/rows/{table}", get(show))
}

pub(crate) const ROWS: usize = 5;

/// The header, followed by the rows.
type Sample = Result<Vec<Vec<String>>, Failed>;

async fn show(
    visitor: Visitor,
    Path((id, at)): Path<(u64, usize)>,
) -> Result<Response, FailurePage> {
    let (look, work) = (&visitor.look, visitor.work(id)?);
    let scan = visitor.scan(&work).await?;
    let source = scan.sources.get(at).ok_or_else(|| FailurePage::gone(look.clone()))?;
    let sample = read_input(&work, source).await;
    let title = look.say("Sample rows", "数据样例");
    Ok(visitor.page(title).body(html! {
        h1 { (title) }
        (parts::patient_data_notice(look))
        (table(look, &source.name, &sample))
        p { a .button href=(work.url("")) { (look.say("Back", "返回")) } }
    }))
}

async fn read_input(work: &Work, source: &Source) -> Sample {
    let (source, hints) = (source.clone(), work.draft().1.reading.hints()?);
    spawn(move |cancelled| {
        let mut rows = Vec::<Vec<String>>::new();
        let result = source.read_rows(&job(hints, cancelled), &mut |row| {
            rows.push(row.into_iter().map(str::to_owned).collect());
            if rows.len() > ROWS { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        result.map(|()| rows).map_err(Failed::coded)
    })
    .await
}

pub(crate) fn table(look: &Look, title: &str, sample: &Sample) -> Html {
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
