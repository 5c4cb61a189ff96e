//! The dictionary as a spreadsheet for a colleague, and its reuse from a file or another study.

use std::sync::Arc;

use axum::{
    Form, Router,
    extract::{Multipart, Path},
    response::Response,
    routing::{get, post},
};
use maud::{Html, html};
use medveil_run::sheet::Values;
use medveil_schema::Schema;
use medveil_web::Look;

use crate::{
    Desk, Visitor,
    backend::library::spawn,
    failure::FailurePage,
    files::attachment,
    form::{self, Fields},
    parts,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new()
        .route("/data/{id}/dictionary", get(download).post(upload))
        .route("/data/{id}/dictionary/reuse", post(reuse))
}

pub(super) fn panel(visitor: &Visitor, work: &Work, revision: usize) -> Html {
    let (look, url) = (&visitor.look, work.url("/dictionary"));
    let mut studies = visitor.desk.0.studies.saved();
    studies.retain(|(_, settings)| settings.has_dictionary());
    html! { details #exchange .more {
        summary { (look.say("Spreadsheet or earlier dictionary", "用电子表格确认或沿用字典")) }
        p { (look.say(
            "A colleague who knows the source system can confirm in a spreadsheet.",
            "可将电子表格交给熟悉源系统的同事确认，填好后上传。"
        )) }
        p .links {
            a href=(url) { (look.say("Download with masked examples", "下载（样例已遮盖）")) }
            a href={ (url) "?values=real" } {
                (look.say("Download with patient data", "下载（含患者数据）"))
            }
        }
        form .filters method="post" action=(url) enctype="multipart/form-data" {
            label {
                (look.say("Completed spreadsheet or source dictionary", "填好的表格或源数据字典"))
                input type="file" name="file" accept=".xlsx,.csv,.toml" required;
            }
            button .quiet { (look.say("Upload", "上传")) }
        }
        @if !studies.is_empty() {
            form .filters method="post" action={ (url) "/reuse" } {
                (form::revision(revision))
                label {
                    (look.say("A study of the same source", "数据来源相同的研究"))
                    select name="study" {
                        @for (id, settings) in &studies { option value=(id) { (settings.study()) } }
                    }
                }
                button .quiet { (look.say("Use its dictionary", "沿用其字典")) }
            }
        }
        (crate::inventory::undo_form(look, work))
    } }
}

/// What an uploaded spreadsheet has changed, until the next edit.
pub(super) fn changes(look: &Look, work: &Work, revision: usize) -> Html {
    let (at, changes) = work.state().imported.clone();
    let changes = changes.into_iter().filter(|_| at == revision);
    let lines = Vec::from_iter(changes.map(|change| change.into_language(look.language)));
    parts::notices(look.say("Changes from the spreadsheet", "表格带来的改动"), &lines, 50)
}

async fn download(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let is_real = visitor.parameters.get("values").is_some_and(|values| values == "real");
    let values = if is_real { Values::Real } else { Values::Masked };
    let bytes = visitor.sheet(&work).await?.to_xlsx(visitor.language, values);
    let bytes = bytes.map_err(|error| visitor.failure(Failed::coded(error), Some(&work)))?;
    Ok(attachment(visitor.say("source-dictionary.xlsx", "源数据字典.xlsx"), bytes))
}

async fn upload(
    visitor: Visitor,
    Path(id): Path<u64>,
    mut form: Multipart,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    // Others may save while the file arrives.
    let shown = Fields([("revision".to_owned(), work.draft().0.to_string())].into());
    let sheet = visitor.sheet(&work).await?;
    let read = async {
        let file = form.next_field().await.map_err(Failed::new)?.ok_or_else(Failed::empty)?;
        if file.file_name().is_some_and(|name| name.to_lowercase().ends_with(".toml")) {
            let text = file.text().await.map_err(Failed::new)?;
            return Ok((Schema::from_toml(&text).map_err(Failed::coded)?, Vec::new()));
        }
        let bytes = file.bytes().await.map_err(Failed::new)?;
        let returned = spawn(move |_| sheet.read_returned(&bytes).map_err(Failed::coded)).await;
        returned.map(|returned| (returned.dictionary, returned.changes))
    };
    let (dictionary, changes) =
        read.await.map_err(|failed| visitor.failure(failed, Some(&work)))?;
    let response = visitor.save(&work, &shown, "/columns", |draft| {
        draft.dictionary = Arc::new(dictionary);
    });
    let revision = work.draft().0;
    work.state().imported = (revision, changes);
    Ok(response)
}

async fn reuse(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let dictionary = Arc::clone(&visitor.study(fields.get("study"))?.settings.dictionary);
    Ok(visitor.save(&work, &fields, "/columns", |draft| draft.dictionary = dictionary))
}
