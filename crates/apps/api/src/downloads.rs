//! Releases as ZIP files, for recipients who have only a browser.
//!
//! ```text
//! POST /releases/ID/download-keys -> the recipient signs access.request -> GET /accesses/ID/zip
//! ```

use std::io::{self, BufWriter, Write};

use axum::{
    Extension,
    body::{Body, Bytes},
    extract::{Path, State},
    http::{Uri, header},
    response::{IntoResponse as _, Response},
};
use medveil_custodian::care::viewed_file;
use medveil_ledger::{
    AccessId, AccountId, Digest, OrganisationId, Outcome,
    action::AccessRequest,
    state::{
        Record,
        access::Access,
        contract::Contract,
        custody::{KeyRequest, OneTimeKeys},
        release::Release,
        request::{Request, Subject},
    },
};
use medveil_node::{
    Custody, clock,
    custody::{CustodyError, Download},
    documents::DocumentError,
};
use medveil_protocol::{DownloadKeys, build, care::ViewedRelease};
use tokio::{
    sync::{OwnedSemaphorePermit, mpsc},
    task::spawn_blocking,
};
use tokio_stream::wrappers::ReceiverStream;
use zip::{ZipWriter, write::SimpleFileOptions};

use crate::{
    access::{find, visitor::Reader},
    app::App,
    custody::on_disk,
    problem::Problem,
    query::{Params, hex_id},
    rehearsal::Rehearsal,
    reply,
};

/// Makes the one-time keys for an access to a release.
pub(crate) async fn keys(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let found = app.node().latest::<Release>(&hex_id(&id)?).await.map_err(DocumentError::from)?;
    let found = found.ok_or_else(|| Problem::of("object.not_found"))?;
    let request = require::<Request>(&app, &found.value.request).await?;
    // A dry run of the access tells whether a colleague is in the project's team.
    let colleague = reader.as_ref().map(|Extension(Reader(session))| session).filter(|session| {
        session.organisation == request.organisation && request.ask.subject == Subject::Cohort
    });
    let mut account = request.requester;
    if let Some(session) = colleague.filter(|session| session.account != account) {
        let (release, version) = (hex_id(&id)?, found.version);
        let access = AccessRequest { release, version, keys: OneTimeKeys::default() };
        let rehearsal = Rehearsal::with_live_consents();
        if rehearsal.act(&app, session.account, access.into()).await?.0 == Outcome::Applied {
            account = session.account;
        }
    }
    let custody = authorise(&app, reader, account, &[found.value.organisation])?;
    let object = found.value.figures.custody.ok_or_else(|| Problem::of("custody.absent"))?;
    let _turn = app.limits().transfer(false).await?;
    let keys = blocking(move || custody.download_keys(account, object)).await?;
    Ok(reply::json(&build!(DownloadKeys { version: found.version, keys })))
}

/// Streams the release of an access. No plaintext is written to disk.
pub(crate) async fn zip(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let (access, download, turn) = open(&app, hex_id(&id)?, reader, false).await?;
    let (sender, receiver) = mpsc::channel(4);
    spawn_blocking(move || {
        send(&download, &sender);
        drop(turn);
    });
    let name = format!("release-{}-v{}.zip", hex::encode(&access.release.0[..4]), access.version);
    Ok(attachment(ZIP, &name, Body::from_stream(ReceiverStream::new(receiver))))
}

/// The text of a view-only release, which a page shows under a warning about its dates.
pub(crate) async fn view(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let (_, download, _turn) = open(&app, hex_id(&id)?, reader, true).await?;
    let files = on_disk(move || {
        let mut files = Vec::new();
        let read = download.each_file(|name, _, content| {
            viewed_file(name, content).map(|file| files.extend(file))
        });
        read.map(|()| files)
    });
    Ok(reply::json(&build!(ViewedRelease { files: files.await? })))
}

/// Recovers the key of an access. A release is either viewed or downloaded, as its contract says.
async fn open(
    app: &App,
    id: Digest,
    reader: Option<Extension<Reader>>,
    is_viewed: bool,
) -> Result<(Access, Download, OwnedSemaphorePermit), Problem> {
    let access = require::<Access>(app, &AccessId(id.0)).await?;
    let release = require::<Release>(app, &access.release).await?;
    let custody = authorise(app, reader, access.account, &[release.organisation])?;
    let is_view_only =
        require::<Request>(app, &release.request).await?.ask.subject != Subject::Cohort;
    if is_view_only != is_viewed {
        return Err(Problem::of(if is_view_only { "care.view_only" } else { "object.not_found" }));
    }
    if !is_still_allowed(app, &access, &release).await? {
        return Err(Problem::of("download.expired"));
    }
    let (request, turn) = (require::<KeyRequest>(app, &id).await?, app.limits().download()?);
    let open = move || Ok((custody.open_download(id, &request)?, turn));
    let (download, turn) = blocking(open).await?;
    Ok((access, download.ok_or_else(|| Problem::of("download.expired"))?, turn))
}

/// Whether the ledger would grant the same access now, after any withdrawal, freeze or recall.
async fn is_still_allowed(app: &App, access: &Access, release: &Release) -> Result<bool, Problem> {
    let request = require::<Request>(app, &release.request).await?;
    let mut rehearsal = Rehearsal::with_live_consents();
    let already_paid = |contract: &mut Contract| contract.terms.price.fen = 0;
    rehearsal.assume(app, &request.ask.contract, already_paid).await?;
    let Access { release, version, account, .. } = *access;
    let again = AccessRequest { release, version, keys: OneTimeKeys::default() };
    let (outcome, _) = rehearsal.act(app, account, again.into()).await?;
    Ok(!matches!(outcome, Outcome::Refused(_)) && request.is_open(clock::now_ms()))
}

/// Checks that the visitor is the recipient, and that this node may see the plaintext: it must
/// belong to the recipient's organisation or to an owner of the data.
pub(crate) fn authorise(
    app: &App,
    reader: Option<Extension<Reader>>,
    recipient: AccountId,
    owners: &[OrganisationId],
) -> Result<Custody, Problem> {
    let Extension(Reader(session)) = reader.ok_or_else(|| Problem::of("access.sign_in"))?;
    if session.account != recipient {
        return Err(Problem::of("access.role").detail("only the account that applied may do this"));
    }
    let custody = app.custody().ok_or_else(|| Problem::of("custody.none"))?;
    let host = custody.organisation();
    if host != session.organisation && !owners.contains(&host) {
        return Err(Problem::of("download.other_node"));
    }
    Ok(custody.clone())
}

pub(crate) async fn require<R: Record>(app: &App, id: &R::Id) -> Result<R, Problem> {
    find(app, id).await?.ok_or_else(|| Problem::of("object.not_found"))
}

pub(crate) fn attachment(media_type: &str, name: &str, body: impl Into<Body>) -> Response {
    let headers = [
        (header::CONTENT_TYPE, media_type.to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{name}\"")),
    ];
    (headers, body.into()).into_response()
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, CustodyError> + Send + 'static,
) -> Result<T, Problem> {
    let done = spawn_blocking(work).await.map_err(|_| Problem::of("node.not_ready"))?;
    done.map_err(|error| Problem::of("custody.failed").detail(error.to_string()))
}

fn send(download: &Download, sender: &mpsc::Sender<io::Result<Bytes>>) {
    let mut out = BufWriter::with_capacity(64 << 10, Chunks(sender));
    let mut zip = ZipWriter::new_stream(&mut out);
    let packed = download.each_file(|name, size, content| {
        let options = SimpleFileOptions::default().compression_level(Some(1));
        zip.start_file(name, options.large_file(size >= 1 << 31))?;
        io::copy(content, &mut zip).map(drop)
    });
    // Dropping `zip` completes the archive. The error must break the connection before that, or a
    // part of the release would look like the whole.
    let finished = match packed {
        Ok(()) => zip.finish().map(drop).map_err(io::Error::from),
        Err(error) => return abort(error, sender),
    };
    if let Err(error) = finished.and_then(|()| out.flush()) {
        abort(error, sender);
    }
}

fn abort(error: io::Error, sender: &mpsc::Sender<io::Result<Bytes>>) {
    if sender.blocking_send(Err(error.kind().into())).is_ok() {
        tracing::warn!(%error, "a download has failed");
    }
}

/// Writes to a response's body, and waits for a slow client.
struct Chunks<'a>(&'a mpsc::Sender<io::Result<Bytes>>);

impl Write for Chunks<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let sent = self.0.blocking_send(Ok(Bytes::copy_from_slice(bytes)));
        sent.map(|()| bytes.len()).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

pub(crate) const ZIP: &str = "application/zip";
