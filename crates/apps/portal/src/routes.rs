//! The routes. Each needs an access code.

use std::sync::Arc;

use axum::extract::{DefaultBodyLimit, Multipart, Path};
use axum::http::header;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Form, Router, middleware};
use medveil_enclave::{Decision, EnclaveError, Script};

use crate::files::{Upload, archive, field, read_upload};
use crate::visitor::Visitor;
use crate::{Portal, pages, review};

type Fields = Vec<(String, String)>;

pub(crate) fn router(portal: Arc<Portal>) -> Router {
    Router::new()
        .route("/", get(home).post(sign_in))
        .route("/sign-out", post(sign_out))
        .route("/kit.zip", get(kit))
        .route("/runs", get(home).post(submit))
        .route("/runs/{number}", get(run).post(decide))
        .route("/runs/{number}/results.zip", get(results))
        .layer(DefaultBodyLimit::max(2 * Script::MAX_BYTES))
        .layer(middleware::map_response(protect))
        .with_state(portal)
}

async fn protect(response: Response) -> impl IntoResponse {
    let headers = [
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::X_FRAME_OPTIONS, "DENY"),
    ];
    (headers, response)
}

async fn sign_in(mut visitor: Visitor, Form(fields): Form<Fields>) -> Response {
    field(&fields, "code").trim().clone_into(&mut visitor.code);
    visitor.run = field(&fields, "run").parse().ok();
    let next = Redirect::to(&visitor.run.map_or("/".to_owned(), |run| format!("/runs/{run}")));
    visitor.answer(|it, _| Ok((it.set_cookie(&it.code), next).into_response())).await
}

async fn sign_out(visitor: Visitor) -> Response {
    visitor.answer(|it, _| Ok((it.set_cookie(""), Redirect::to("/")).into_response())).await
}

async fn home(visitor: Visitor) -> Response {
    let reply = visitor.answer(|visitor, member| {
        let home = pages::home(&visitor.portal.study.home(member)?, &visitor.place());
        Ok(visitor.page(&pages::signed_in(member, &home)))
    });
    reply.await
}

async fn kit(visitor: Visitor) -> Response {
    visitor.answer(|visitor, _| archive("kit", &visitor.portal.study.kit()?)).await
}

async fn submit(visitor: Visitor, form: Multipart) -> Response {
    let upload = read_upload(form).await;
    let reply = visitor.answer(|visitor, member| {
        let Upload { fields, files } = upload.map_err(|_| EnclaveError::ScriptSize)?;
        visitor.check_form(field(&fields, "token"))?;
        let (title, script) = (field(&fields, "title"), Script::new(files)?);
        let Portal { study, stop, .. } = &*visitor.portal;
        let run = study.submit(member, title, script, visitor.language, stop)?;
        Ok(Redirect::to(&format!("/runs/{}", run.number)).into_response())
    });
    reply.await
}

async fn run(visitor: Visitor, Path(number): Path<u32>) -> Response {
    let reply = visitor.answer(move |visitor, member| {
        let view = visitor.portal.study.view(member, number)?;
        Ok(visitor.page(&pages::run(&view, &visitor.place())))
    });
    reply.await
}

async fn decide(visitor: Visitor, Path(number): Path<u32>, Form(fields): Form<Fields>) -> Response {
    let reply = visitor.answer(move |visitor, member| {
        visitor.check_form(field(&fields, "token"))?;
        if field(&fields, "decision") == "cancel" {
            visitor.portal.study.cancel(member, number)?;
            return Ok(Redirect::to(&format!("/runs/{number}")).into_response());
        }
        let decision = if field(&fields, "decision") == "approve" {
            let files = fields.into_iter().filter(|(name, _)| name == "file");
            Decision::Approve(files.map(|(_, file)| file).collect())
        } else {
            Decision::Refuse(field(&fields, "reason").to_owned())
        };
        let status = visitor.portal.study.review(member, number, decision)?;
        Ok(visitor.page(&review::recorded(status)))
    });
    reply.await
}

async fn results(visitor: Visitor, Path(number): Path<u32>) -> Response {
    let name = format!("results-{number}");
    visitor.answer(move |visitor, _| archive(&name, &visitor.portal.study.results(number)?)).await
}
