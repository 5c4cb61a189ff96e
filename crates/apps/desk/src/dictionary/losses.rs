//! The files that cannot be read. No release is made until a person accepts the loss of each.

use std::sync::{Arc, PoisonError};

use axum::{Form, Router, extract::Path, response::Response, routing::post};
use maud::{Html, html};
use medveil_run::Loss;
use medveil_schema::Schema;
use medveil_web::Look;

use super::confirmer_field;
use crate::{
    Desk, Visitor,
    failure::{FailurePage, without_folders},
    form::{self, Fields, encode},
    parts::{Tone, mark},
    scan::Scan,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/losses", post(accept))
}

pub(super) fn panel(look: &Look, work: &Work, scan: &Scan) -> Html {
    let (revision, draft) = work.draft();
    let losses = all(work, scan);
    let is_open = |loss: &Loss| loss.accepted_by(&draft.dictionary).is_none();
    html! { @if !losses.is_empty() {
        form #losses .panel method="post" action=(work.url("/losses")) {
            (form::revision(revision))
            h2 { (look.say("Files that cannot be read", "无法读取的文件")) }
            @for loss in &losses {
                label .check {
                    @if is_open(loss) { input type="checkbox" name=(field(loss)) value="accept"; }
                    span .name {
                        bdi { (loss.file) } (look.say(": ", "："))
                        (without_folders(loss.cause.in_language(look.language)))
                    }
                    @if !is_open(loss) {
                        (mark(Tone::Good, look.say("Loss accepted", "已接受缺失")))
                    }
                }
            }
            @if losses.iter().any(is_open) {
                p { (look.say(
                    "Nothing is released until you repair these files, or accept their loss.",
                    "修复这些文件或确认接受其缺失之后，才能生成发布包。"
                )) }
                (confirmer_field(look, work, true))
                button { (look.say("Go on without the ticked files", "接受所选文件缺失")) }
            }
        }
    } }
}

async fn accept(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let losses = all(&work, &*visitor.scan(&work).await?);
    let ticked = losses.iter().filter(|loss| fields.find(&field(loss)).is_some());
    let accepted: Result<Vec<_>, _> = ticked.map(|loss| loss.accept(fields.get("by"))).collect();
    let accepted = accepted.map_err(|error| visitor.failure(Failed::coded(error), Some(&work)))?;

    work.state().confirmer = fields.get("by").to_owned();
    Ok(visitor.save(&work, &fields, "", |draft| {
        draft.dictionary = Arc::new(Schema::clone(&draft.dictionary).accepting(accepted));
    }))
}

/// Those that the scan has found, and those at which the last run stopped.
fn all(work: &Work, scan: &Scan) -> Vec<Loss> {
    let mut losses = scan.unreadable.clone();
    losses.extend(work.lost.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned());
    losses.sort_by(|a, b| a.file.cmp(&b.file));
    losses.dedup_by(|a, b| a.file == b.file);
    losses
}

/// A tick holds only for the file that the page has shown.
fn field(loss: &Loss) -> String {
    format!("loss.{}.{}", loss.bytes, encode(&loss.file))
}
