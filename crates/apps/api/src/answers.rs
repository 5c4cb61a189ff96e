//! Decrypted answers of jobs, for requesters who have only a browser.

use std::io::{Cursor, Write as _};

use axum::{
    Extension,
    extract::{Path, Request, State},
    http::{Uri, header},
    response::{Html, IntoResponse as _, Response},
};
use medveil_custodian::joint::{Parcel, ParcelError};
use medveil_ledger::{
    Digest, OrganisationId, RequestId,
    state::{
        dataset::Dataset,
        job::{Job, JobEnd},
        organisation::Organisation,
        request::{self, Ask},
    },
};
use medveil_node::documents::DocumentError;
use medveil_protocol::{AnswerKey, AnswerKeyRequest, build};
use medveil_words::Language;
use serde_json::{Map, Value};
use zip::{ZipWriter, result::ZipResult, write::SimpleFileOptions};

use crate::{
    access::visitor::Reader,
    app::App,
    body,
    downloads::{ZIP, attachment, authorise, require},
    jobs::refused,
    problem::Problem,
    query::{Params, bad, hex_id},
    reply,
};

/// Returns the public key to which the visitor's job can be sealed.
pub(crate) async fn key(
    State(app): State<App>,
    reader: Option<Extension<Reader>>,
    request: Request,
) -> Result<Response, Problem> {
    Params::read(request.uri(), &[])?;
    let (parts, body) = request.into_parts();
    let body = body::read(&app, false, &parts.headers, body, 16 << 10).await?;
    let account = reader.as_ref().map(|Extension(Reader(session))| session.account);
    let account = account.ok_or_else(|| Problem::of("access.sign_in"))?;
    let AnswerKeyRequest { ask, .. } = serde_json::from_slice(&body.bytes)
        .map_err(|_| Problem::of("request.malformed").detail("expected `ask`"))?;
    let custody = authorise(&app, reader, account, &owners(&app, &ask).await?)?;
    let reader = Digest(custody.answer_secret(account, ask.query).key().0);
    Ok(reply::json(&build!(AnswerKey { reader })))
}

/// Returns an answer, after checking it against its digests on the ledger.
pub(crate) async fn result(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["format", "lang"])?;
    let language = match params.get("lang") {
        None | Some("en") => Language::En,
        Some("zh") => Language::Zh,
        Some(_) => return Err(bad("lang", "`en` or `zh`")),
    };
    let id: RequestId = hex_id(&id)?;
    let files = open(&app, id, reader, language).await?;
    let file = |name| files.iter().find(|file| file.0 == name).map_or("", |file| &file.1);
    let name = |ending| format!("answer-{}.{ending}", hex::encode(&id.0[..4]));
    let damaged = || Problem::of("custody.failed").detail("invalid answer");
    Ok(match params.get("format").unwrap_or("json") {
        "json" => {
            let answer = serde_json::from_str::<Map<String, Value>>(file("answer.json"));
            reply::json(&answer.map_err(|_| damaged())?)
        }
        "html" => report(file("answer.html")),
        "csv" => attachment("text/csv; charset=utf-8", &name("csv"), file("answer.csv").to_owned()),
        "zip" => attachment(ZIP, &name("zip"), pack(&files).map_err(|_| damaged())?),
        _ => return Err(bad("format", "`json`, `html`, `csv` or `zip`")),
    })
}

async fn open(
    app: &App,
    id: RequestId,
    reader: Option<Extension<Reader>>,
    language: Language,
) -> Result<Vec<(&'static str, String)>, Problem> {
    let request = require::<request::Request>(app, &id).await?;
    let custody = authorise(app, reader, request.requester, &owners(app, &request.ask).await?)?;
    let unanswered = || Problem::of("object.not_found").detail("no such job has been answered");
    let job = app.node().latest::<Job>(&id).await.map_err(DocumentError::from)?;
    let job = job.ok_or_else(unanswered)?;
    let Some(JobEnd::Answered(recorded)) = &job.value.end else { return Err(unanswered()) };
    let _turn = app.limits().transfer(false).await?;
    let sealed = custody.job_message(id, recorded.message).await.map_err(|it| refused(&it))?;
    let secret = custody.answer_secret(request.requester, request.ask.query);
    let parcel = Parcel::open(&sealed, id, recorded, &secret).map_err(|error| match error {
        ParcelError::Sealed => Problem::of("download.other_key"),
        ParcelError::NotRecorded => Problem::of("custody.failed").detail(error.to_string()),
    })?;
    let mut names = Vec::new();
    for member in job.value.hospitals.keys().chain(job.value.dropped.keys()) {
        names.push((*member, require::<Organisation>(app, member).await?.name.to_string()));
    }
    Ok(parcel.files(id, job.height, &job.value, &names, language))
}

async fn owners(app: &App, ask: &Ask) -> Result<Vec<OrganisationId>, Problem> {
    let mut owners = Vec::new();
    for dataset in ask.datasets.iter() {
        owners.push(require::<Dataset>(app, dataset).await?.organisation);
    }
    Ok(owners)
}

/// Another member wrote the report, so it may not run scripts, load anything or submit forms.
fn report(html: &str) -> Response {
    const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; \
        frame-ancestors 'self'; sandbox allow-same-origin";
    // The report ends with a script that it can do without, and that browsers would report.
    let html = html.split("<script>").next().unwrap_or_default().to_owned();
    ([(header::CONTENT_SECURITY_POLICY, POLICY)], Html(html)).into_response()
}

fn pack(files: &[(&str, String)]) -> ZipResult<Vec<u8>> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in files {
        zip.start_file(*name, SimpleFileOptions::default())?;
        zip.write_all(content.as_bytes())?;
    }
    Ok(zip.finish()?.into_inner())
}
