//! Submits scripts to a hosted project, and reviews their outputs.
//!
//! The pages are those of the portal. Here the ledger's accounts replace its access codes, and an
//! approval is a transaction that the reviewer signs.

use axum::{
    Router,
    extract::{Multipart, Path},
    response::{IntoResponse as _, Redirect, Response},
    routing::get,
};
use maud::{Html, html};
use medveil_enclave::{
    EnclaveError, Files, Run, RunView, Script, Status,
    remote::{self, Home, Question},
};
use medveil_errors::Coded;
use medveil_ledger::{Digest, Text, action::RunApprove, bounded::BoundedSet};
use medveil_portal::{
    files::{Upload, archive, field, read_upload},
    pages::{self, Place},
};
use medveil_protocol::{RunnerMessage, build};
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::{
    Console,
    form::Form,
    node::Problem,
    signing::{self, Asked, unreadable},
    titles,
    visit::{Fault, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/requests/{id}/study", get(home))
        .route("/requests/{id}/study/kit.zip", get(kit))
        .route("/requests/{id}/study/runs", get(home).post(submit))
        .route("/requests/{id}/study/runs/{number}", get(run).post(decide))
        .route("/requests/{id}/study/runs/{number}/results.zip", get(results))
}

async fn home(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let mut home: Home = ask(&visit, &id, Question::Home).await?;
    for run in &mut home.runs {
        name_people(&visit, run).await;
    }
    Ok(page(&visit, &home.study.name, &pages::home(&home, &place(&id))))
}

async fn kit(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let files: Files = ask(&visit, &id, Question::Kit).await?;
    archive("kit", &files).map_err(|error| fault(&visit, &error))
}

async fn submit(visit: Visit, Path(id): Path<String>, form: Multipart) -> Result<Response, Fault> {
    let upload = read_upload(form).await;
    let Upload { fields, files } = upload.map_err(|_| fault(&visit, &EnclaveError::ScriptSize))?;
    let script = Script::new(files).map_err(|error| fault(&visit, &error))?;
    let (title, language) = (field(&fields, "title").to_owned(), visit.language.tag().to_owned());
    let view: RunView = ask(&visit, &id, Question::Submit { title, script, language }).await?;
    Ok(Redirect::to(&run_path(&id, view.run.number)).into_response())
}

async fn run(visit: Visit, Path((id, number)): Path<(String, u32)>) -> Result<Response, Fault> {
    let mut view: RunView = ask(&visit, &id, Question::Run(number)).await?;
    name_people(&visit, &mut view.run).await;
    Ok(page(&visit, &view.run.title, &pages::run(&view, &place(&id))))
}

async fn decide(
    visit: Visit,
    Path((id, number)): Path<(String, u32)>,
    form: Form,
) -> Result<Response, Fault> {
    if form.get("decision") == "cancel" {
        ask::<Run>(&visit, &id, Question::Cancel(number)).await?;
        return Ok(Redirect::to(&run_path(&id, number)).into_response());
    }
    if form.get("decision") != "approve" {
        let reason = form.get("reason").to_owned();
        ask::<Status>(&visit, &id, Question::Refuse { run: number, reason }).await?;
        return Ok(Redirect::to(&run_path(&id, number)).into_response());
    }

    let view: RunView = ask(&visit, &id, Question::Run(number)).await?;
    let names = Vec::from_iter(form.all("file").map(str::to_owned));
    let (record, commitments) = view.to_sign(&names).map_err(|error| fault(&visit, &error))?;
    let outputs = BoundedSet::new(commitments.into_iter().map(Digest)).ok();
    let (run, outputs) = record.parse().ok().zip(outputs).ok_or_else(|| unreadable(&visit))?;

    let signers = Vec::from_iter(visit.session().await?.and_then(|session| session.account));
    let words = html! {
        p .sentence { bdi { (view.run.title) } }
        ul { @for name in &names { li { bdi { (name) } } } }
        p { (visit.say(
            "A file leaves once two reviewers have signed for it. Your signature goes with it.",
            "文件经两名审核人签署后即放行，您的签名将随附其中。"
        )) }
    };
    let (title, back) = (visit.say("Approve these files", "批准这些文件"), place(&id).base);
    let asked = Asked { title, words, signers, back, at_once: false };
    signing::ask(&visit, RunApprove { run, outputs }, asked).await
}

async fn results(visit: Visit, Path((id, number)): Path<(String, u32)>) -> Result<Response, Fault> {
    let view: RunView = ask(&visit, &id, Question::Run(number)).await?;
    if view.results.is_empty() {
        return Err(fault(&visit, &EnclaveError::NotReleased(number)));
    }
    archive(&format!("results-{number}"), &view.results).map_err(|error| fault(&visit, &error))
}

async fn ask<T: DeserializeOwned>(visit: &Visit, id: &str, question: Question) -> Result<T, Fault> {
    let path = format!("requests/{}/runner", part(id));
    let message = build!(RunnerMessage { content: json!(question) });
    let reply: RunnerMessage = visit.post(path, message).await?;
    remote::decode(reply.content).map_err(|error| fault(visit, &error))
}

/// The runner knows people only by their accounts.
async fn name_people(visit: &Visit, run: &mut Run) {
    run.author = titles::of(visit, &run.author).await;
    if let Some((reviewer, reason)) = run.refusal.as_ref().and_then(|it| it.split_once(": ")) {
        let reviewer = titles::of(visit, reviewer).await;
        run.refusal = Some(format!("{reviewer}: {reason}"));
    }
}

fn page(visit: &Visit, title: &str, content: &Html) -> Response {
    visit.page(title).body(html! { div .hosted { (content) } })
}

/// The API itself refuses forms from other sites, so they need no token.
fn place(id: &str) -> Place {
    Place { base: format!("/requests/{}/study", part(id)), token: String::new() }
}

fn run_path(id: &str, number: u32) -> String {
    format!("{}/runs/{number}", place(id).base)
}

fn fault(visit: &Visit, error: &dyn Coded) -> Fault {
    let error = error.to_message();
    let problem = Problem::new(422, error.code(), Text::new("That did not work", "操作未完成"));
    visit.fault(Problem { detail: error.in_language(visit.language).to_owned(), ..problem })
}
