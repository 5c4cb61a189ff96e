//! Stores and reads documents of the signed-in visitor's organisation.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use medveil_ledger::Digest;
use medveil_protocol::{
    Empty, EncodedDocument, build,
    document::{Content, Document, InvalidDocument},
};

use crate::{
    node::Problem,
    signing::unreadable,
    visit::{Fault, Visit},
};

/// Stores a document at this node. The caller checks that the node's member may read it.
pub(crate) async fn store(visit: &Visit, document: &Document) -> Result<Digest, Fault> {
    let body = build!(EncodedDocument { document: STANDARD.encode(document.as_bytes()) });
    visit.post::<Empty>("documents", body).await?;
    Ok(document.digest())
}

/// Encodes and stores content, if there is any.
pub(crate) async fn store_content(
    visit: &Visit,
    content: Option<impl Content>,
) -> Result<Option<Digest>, Fault> {
    let Some(content) = content else { return Ok(None) };
    let document = Document::encode(&content).map_err(|error| invalid(visit, error))?;
    store(visit, &document).await.map(Some)
}

pub(crate) async fn load(visit: &Visit, digest: Digest) -> Result<Document, Fault> {
    let found = visit.get::<EncodedDocument>(format!("documents/{digest}")).await?;
    let document = STANDARD.decode(found.document).ok().and_then(Document::from_bytes);
    document.ok_or_else(|| unreadable(visit))
}

/// The page for content that cannot become a document.
pub(crate) fn invalid(visit: &Visit, error: InvalidDocument) -> Fault {
    let (code, detail) = ("request.malformed".to_owned(), String::new());
    visit.fault(Problem { status: 422, code, title: error.0, detail, answer: Box::default() })
}
