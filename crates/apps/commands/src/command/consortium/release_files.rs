//! Downloads and decrypts a release's files.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use medveil_custodian::care::viewed_file;
use medveil_custodian::project::{self, Updated};
use medveil_ledger::action::AccessRequest;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::{Request, Subject};
use medveil_ledger::{Action, CustodyId, ReleaseId};
use medveil_node::custody::{self, Fetch, Fetched};
use medveil_protocol::care::ViewedFile;
use medveil_protocol::{Record, paths};
use medveil_run::temporary::PrivateFolder;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::custody::{failure, latest, note};
use super::output::get;
use crate::custody_client::HttpCustodyClient;

/// A release that was taken out of custody.
pub struct Taken {
    pub version: u64,
    /// The object in custody.
    pub object: CustodyId,
    /// The result of taking it out.
    pub fetched: Fetched,
    /// What changed in the folder, if it held an earlier delivery.
    pub updated: Option<Updated>,
}

/// Takes the latest version of a release out of custody into a folder. A new folder appears as a
/// whole or not at all. In one with an earlier delivery, the release's files are replaced.
///
/// # Errors
/// The folder holds something else, the access is refused, or custody does not provide the release.
pub fn take(
    client: &HttpCustodyClient<'_>,
    release: ReleaseId,
    out: &Path,
    console: &Console,
) -> Result<Taken, Failure> {
    let fail =
        |error: &dyn std::fmt::Display| Failure::unusable(format!("{}: {error}", out.display()));
    let exists = || fail(&console.text("exists; choose another name", "已存在，请换一个名称"));
    let earlier = project::delivery_in(out);
    if earlier.is_none() && out.symlink_metadata().is_ok() {
        return Err(exists());
    }
    let found =
        get::<Record<Release>>(client.signer().client(), &paths::release(release), console)?;
    if is_view_only(client, &found.value, console)? {
        return Err(Failure::Refused(
            console.text("the release is view only", "该发布仅供查看").to_owned(),
        ));
    }
    let released = found.version;
    if earlier.is_some_and(|earlier| earlier >= released) {
        return Err(fail(&console.text(
            "exists, and has the newest delivery so far; a recent withdrawal may bring another",
            "已存在，且已是目前最新的交付；若刚有患者撤回，稍后还会有新的交付",
        )));
    }
    let beside = |end: &str| {
        let name = out.file_name().unwrap_or_default().to_string_lossy();
        out.with_file_name(format!(".{name}.{end}"))
    };
    let (bundle, unpacked) = (beside("bundle"), beside("unpacked"));
    let (object, fetched) =
        download(client, (release, &found), &bundle, beside("medveil-get"), console)?;
    let _ = std::fs::remove_dir_all(&unpacked);
    let placed = medveil_custodian::bundle::unpack(&bundle, &unpacked)
        .map_err(|error| fail(&error))
        .and_then(|()| match earlier {
            None => std::fs::rename(&unpacked, out).map(|()| None).map_err(|error| fail(&error)),
            Some(_) => project::update(out, &unpacked).map(Some).map_err(|error| {
                if error.kind() == ErrorKind::AlreadyExists { exists() } else { fail(&error) }
            }),
        });
    let _ = std::fs::remove_file(&bundle);
    let _ = std::fs::remove_dir_all(&unpacked);
    Ok(Taken { version: released, object, fetched, updated: placed? })
}

/// Whether a release is for the screen. Only view-only contracts concern one patient (DEC-4).
fn is_view_only(
    client: &HttpCustodyClient<'_>,
    release: &Release,
    console: &Console,
) -> Result<bool, Failure> {
    let path = paths::request(release.request);
    let request = get::<Record<Request>>(client.signer().client(), &path, console)?;
    Ok(request.value.ask.subject != Subject::Cohort)
}

/// Reads a view-only release for the screen, and leaves no file. `None` for any other release.
///
/// # Errors
/// The access is refused, or custody does not provide the release.
pub fn view(
    client: &HttpCustodyClient<'_>,
    release: ReleaseId,
    console: &Console,
) -> Result<Option<(Taken, Vec<ViewedFile>)>, Failure> {
    let path = paths::release(release);
    let found = get::<Record<Release>>(client.signer().client(), &path, console)?;
    if !is_view_only(client, &found.value, console)? {
        return Ok(None);
    }
    let folder = PrivateFolder::new().map_err(Failure::unusable)?;
    let (bundle, state) = (folder.path().join("bundle"), folder.path().join("state"));
    let (object, fetched) = download(client, (release, &found), &bundle, state, console)?;
    let (bundle, mut files) = (std::fs::File::open(bundle).map_err(Failure::unusable)?, Vec::new());
    medveil_custodian::bundle::each_file(bundle, |name, _, content| {
        viewed_file(name, content).map(|file| files.extend(file))
    })
    .map_err(Failure::unusable)?;
    Ok(Some((Taken { version: found.version, object, fetched, updated: None }, files)))
}

/// Asks for access, and decrypts the release's bundle.
fn download(
    client: &HttpCustodyClient<'_>,
    (release, found): (ReleaseId, &Record<Release>),
    bundle: &Path,
    state: PathBuf,
    console: &Console,
) -> Result<(CustodyId, Fetched), Failure> {
    let object: CustodyId = found.value.figures.custody.ok_or_else(|| {
        Failure::Refused(
            console
                .text(
                    "the release is not kept in custody (release access)",
                    "该发布未纳入托管（请用 release access）",
                )
                .to_owned(),
        )
    })?;
    let version = latest(client, object, console)?;
    let wanted = Fetch { object, version, out: bundle.to_owned(), state };
    let ask = |keys| Action::from(AccessRequest { release, version: found.version, keys });
    // An interrupted run may have left a complete bundle. Its request may have ended long ago, so
    // the bundle is fetched again.
    let _ = std::fs::remove_file(bundle);
    let fetched = custody::fetch(client, &wanted, &ask).map_err(|error| failure(error, console))?;
    note(&fetched, console);
    Ok((object, fetched))
}
