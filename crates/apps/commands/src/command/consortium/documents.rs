//! Uploads documents and binds them on the ledger. The upload comes first, so that the ledger never
//! has the digest of a document that was lost.

use std::io::Read as _;
use std::path::Path;

use medveil_client::HttpCustodyClient;
use medveil_ledger::action::AuditNotarise;
use medveil_ledger::state::trail::{Reason, Step};
use medveil_ledger::state::{dataset::Dataset, request::Ask};
use medveil_ledger::{Digest, ObjectRef};
use medveil_protocol::document::{Document, DocumentKind, InvalidDocument};
use medveil_protocol::{Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::contract::Terms;
use super::output;
use crate::node_failure::IntoFailure as _;
use crate::signer::{Receipt, Signer};

/// Uploads documents of a request, unless the node belongs to a member that may not read them.
pub(super) fn upload(
    signer: &Signer,
    ask: &Ask,
    documents: &[Document],
    console: &Console,
) -> Result<(), Failure> {
    if documents.is_empty() {
        return Ok(());
    }
    let client = signer.client();
    let mut parties = vec![signer.state(console)?.organisation];
    parties.extend(Terms::of(client, ask.contract, console)?.terms.approvals.committee.iter());
    for id in ask.datasets.iter() {
        let path = paths::dataset(id);
        parties.push(output::get::<Record<Dataset>>(client, &path, console)?.value.organisation);
    }
    let host = client.status().map_err(|error| error.failure(console))?.organisation;
    if !host.is_some_and(|host| parties.contains(&host)) {
        return Err(Failure::unusable(console.text(
            "this node may not hold the request's documents; use your own, a data owner's or a \
             committee member's",
            "该节点无权保存申请材料；请使用本机构、数据持有方或委员会成员的节点",
        )));
    }
    store(signer, documents, console)
}

/// Uploads documents to the signer's node.
pub(super) fn store(
    signer: &Signer,
    documents: &[Document],
    console: &Console,
) -> Result<(), Failure> {
    let client = HttpCustodyClient::new(&**signer).map_err(|error| error.failure(console))?;
    documents.iter().try_for_each(|document| client.upload(document)).map_err(|error| {
        if error.is_not_found() {
            let text = console.text("upgrade the node to store documents", "请升级节点以保存文档");
            return Failure::OtherVersion(text.to_owned());
        }
        error.failure(console)
    })
}

/// Appends a document's digest to the audit trail of an object.
pub(super) fn bind(
    signer: &Signer,
    object: ObjectRef,
    details: Digest,
    console: &Console,
) -> Result<Receipt, Failure> {
    let (step, reason) = (Step::Capture, Reason::Operations);
    signer.act(AuditNotarise { object, step, reason, details }, console)
}

/// Reads a file, and stops at the size limit of the kind.
pub(super) fn read(
    path: &Path,
    kind: DocumentKind,
    console: &Console,
) -> Result<Document, Failure> {
    let fault = |error: String| Failure::unusable(format!("{}: {error}", path.display()));
    let mut content = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(kind.max_bytes() as u64 + 1).read_to_end(&mut content))
        .map_err(|error| fault(error.to_string()))?;
    if content.is_empty() {
        return Err(fault(console.text("the file is empty", "文件为空").to_owned()));
    }
    Document::new(kind, &content).map_err(|error| fault(invalid(&error, console).to_string()))
}

pub(super) fn invalid(error: &InvalidDocument, console: &Console) -> Failure {
    Failure::unusable(console.text(&error.0.en, &error.0.zh))
}

/// Prints a user's text indented under a heading, so that it cannot imitate another heading.
pub(super) fn section(heading: &str, text: &str, console: &Console) -> Result<(), Failure> {
    console.print(heading)?;
    text.lines().try_for_each(|line| console.print(format_args!("  {line}")))
}
