//! Uploads of documents, and the documents of requests.

use axum::{
    Extension,
    extract::{Path, Request, State},
    http::{Uri, header},
    response::{IntoResponse as _, Response},
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use medveil_ledger::{Digest, ObjectRef, RequestId, role::Capacity, state::request};
use medveil_node::{
    Custody,
    documents::{Binding, Bindings, DocumentError},
};
use medveil_protocol::{
    Dossier, Empty, EncodedDocument, VoteReason, build,
    document::{Document, DocumentKind},
};
use tokio::task::{JoinSet, spawn_blocking};

use crate::{
    access::{find, visitor::Reader},
    app::App,
    body,
    custody::{UnsignedAnswer, not_allowed, respond},
    problem::Problem,
    query::{Params, hex_id},
    reply,
};

/// Stores a document under the caller's organisation, which need not have a node of its own.
pub(crate) async fn put(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    respond(&app, request, |custody, caller, body| async move {
        let digest: Digest = hex_id(&id)?;
        let store = move || {
            let document = Document::from_bytes(body.into()).filter(|got| got.digest() == digest);
            let document = document.ok_or_else(|| {
                Problem::of("request.malformed").detail("invalid document, size or digest")
            })?;
            custody.documents().put(caller.organisation, &document)?;
            Ok(UnsignedAnswer::done())
        };
        spawn_blocking(store).await.map_err(|_| Problem::of("node.not_ready"))?
    })
    .await
}

/// Like [`put`], with a session instead of a signature.
pub(crate) async fn post(
    State(app): State<App>,
    reader: Option<Extension<Reader>>,
    request: Request,
) -> Result<Response, Problem> {
    Params::read(request.uri(), &[])?;
    let (parts, body) = request.into_parts();
    let limit = DocumentKind::File.max_bytes() * 3 / 2;
    let body = body::read(&app, false, &parts.headers, body, limit).await?;
    let Extension(Reader(session)) = reader.ok_or_else(|| Problem::of("access.sign_in"))?;
    let documents = app.custody().ok_or_else(|| Problem::of("custody.none"))?.documents();
    let bytes = body.bytes.clone();
    let store = move || {
        let document = serde_json::from_slice::<EncodedDocument>(&bytes)
            .ok()
            .and_then(|encoded| Document::from_bytes(STANDARD.decode(encoded.document).ok()?))
            .ok_or_else(|| Problem::of("request.malformed").detail("invalid document or size"))?;
        documents.put(session.organisation, &document)?;
        Ok(reply::json(&Empty::default()))
    };
    spawn_blocking(store).await.map_err(|_| Problem::of("node.not_ready"))?
}

/// Returns a document to the organisation that wrote it.
pub(crate) async fn own(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let digest = hex_id(&id)?;
    let Extension(Reader(session)) = reader.ok_or_else(|| Problem::of("access.sign_in"))?;
    let documents = app.custody().ok_or_else(|| Problem::of("custody.none"))?.documents();
    let _turn = app.limits().transfer(false).await?;
    let found = spawn_blocking(move || documents.get(session.organisation, digest)).await;
    let document = STANDARD.encode(found.ok().flatten().ok_or(DocumentError::Unknown)?.as_bytes());
    Ok(reply::json(&build!(EncodedDocument { document })))
}

/// Returns a stored document to another member's node.
pub(crate) async fn sealed(
    State(app): State<App>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    respond(&app, request, |custody, caller, body| async move {
        if caller.capacity != Capacity::Custodian {
            return Err(not_allowed(caller));
        }
        let wanted = serde_json::from_slice(&body).map_err(|_| Problem::of("request.malformed"))?;
        let sealed = custody.sealed_document(caller.organisation, hex_id(&id)?, wanted).await?;
        Ok(UnsignedAnswer::bytes(sealed))
    })
    .await
}

/// Returns a document of a request as a download, which a browser never renders.
pub(crate) async fn get(
    State(app): State<App>,
    Path((id, digest)): Path<(String, String)>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    let only_content = Params::read(&uri, &["content"])?.flag("content")?;
    let digest = hex_id(&digest)?;
    let (custody, bindings) = open(&app, hex_id(&id)?, Some(digest), reader).await?;
    let document = custody.document(&bindings, digest).await?;
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream"),
        (header::CONTENT_DISPOSITION, "attachment"),
    ];
    let body = if only_content { document.content() } else { document.as_bytes() };
    Ok((headers, body.to_vec()).into_response())
}

/// Returns the application, criteria and votes of a request.
pub(crate) async fn dossier(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let id = hex_id(&id)?;
    let (custody, bindings) = open(&app, id, None, reader).await?;
    let request = find::<request::Request>(&app, &id).await?.ok_or(DocumentError::Unknown)?;
    let mut dossier = Dossier::new(&request);
    // The first vote, if there is one, makes the second version.
    let second = app.node().version::<request::Request>(&id, 2).await;
    let voted = second.map_err(DocumentError::from)?.filter(|next| !next.value.votes.is_empty());
    let filed = bindings.find(DocumentKind::Application);
    dossier.filed_late = voted.zip(filed).is_some_and(|(vote, filed)| vote.height <= filed.height);

    let mut reads = JoinSet::new();
    for &binding in bindings.documents() {
        let (custody, bindings) = (custody.clone(), bindings.clone());
        reads.spawn(async move { (binding, custody.document(&bindings, binding.digest).await) });
    }
    for (binding, read) in reads.join_all().await {
        let inserted = match read {
            Err(DocumentError::Unavailable) => None,
            read => insert(&mut dossier, binding, &read?),
        };
        dossier.unavailable.extend(inserted.is_none().then_some(binding.digest));
    }
    dossier.unavailable.sort();
    Ok(reply::json(&dossier))
}

/// Returns the title and aim of an application that was approved, also to the patients concerned.
pub(crate) async fn summary(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    use medveil_protocol::{Application, StudySummary, build};
    use request::RequestStatus::{Ended, Granted};

    Params::read(&uri, &[])?;
    let id = hex_id(&id)?;
    let request = find::<request::Request>(&app, &id).await?.ok_or(DocumentError::Unknown)?;
    if !matches!(request.status, Granted(_) | Ended { .. }) && request.released.is_empty() {
        return Err(DocumentError::Unknown.into());
    }
    let (custody, bindings) = open(&app, id, None, reader).await?;
    let digest = bindings.find(DocumentKind::Application).ok_or(DocumentError::Unknown)?.digest;
    let application = custody.document(&bindings, digest).await?.decode();
    let Application { title, aim, .. } = application.ok_or(DocumentError::Unavailable)?;
    Ok(reply::json(&build!(StudySummary { title, aim })))
}

/// Returns `None` if the content is invalid.
fn insert(dossier: &mut Dossier, binding: Binding, document: &Document) -> Option<()> {
    match DocumentKind::from_digest(binding.digest)? {
        DocumentKind::Application => dossier.application = Some(document.decode()?),
        DocumentKind::Selection => dossier.criteria = Some(document.to_text()),
        _ => {
            let vote = dossier.votes.iter_mut().find(|vote| vote.organisation == binding.author)?;
            vote.reason = Some(document.decode::<VoteReason>()?.text);
        }
    }
    Some(())
}

/// Checks that the visitor may read one document of a request, or all. Neither an open node nor the
/// operator's token replaces signing in.
pub(crate) async fn open(
    app: &App,
    id: RequestId,
    only: Option<Digest>,
    reader: Option<Extension<Reader>>,
) -> Result<(&Custody, Bindings), Problem> {
    let bindings = Bindings::read(app.node(), ObjectRef::request(id)).await?;
    if bindings.documents().is_empty() {
        return Err(DocumentError::Unknown.into());
    }
    let Extension(Reader(session)) = reader.ok_or_else(|| Problem::of("access.sign_in"))?;
    let all = || bindings.documents().iter().map(|binding| binding.digest).collect();
    for digest in only.map_or_else(all, |digest| vec![digest]) {
        bindings.authorise(app.node(), session.organisation, digest).await?;
    }
    Ok((app.custody().ok_or_else(|| Problem::of("custody.none"))?, bindings))
}

impl From<DocumentError> for Problem {
    fn from(error: DocumentError) -> Self {
        let code = match error {
            DocumentError::Unknown => "object.not_found",
            DocumentError::NotAParty(_) => "access.role",
            DocumentError::Unavailable => "custody.absent",
            DocumentError::Full => "custody.full",
            _ => {
                tracing::warn!(%error, "a document cannot be read or stored");
                return Problem::of("node.not_ready");
            }
        };
        Problem::of(code).detail(error.to_string())
    }
}
