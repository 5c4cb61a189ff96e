//! Downloads and decrypts an object.
//!
//! ```text
//!  1  make one-time keys, one for each member, and request the key on the ledger
//!  2  check each member's partial when it is posted; a quorum of good ones gives the data key
//!  3  fetch shards, check every piece, and decrypt into a file beside the destination
//!  4  move the file to its destination
//!  5  disclose the one-time keys of members whose partials were bad
//! ```
//!
//! After an interruption, the same call continues after the bytes that are already there. It uses
//! the same request as long as that is valid.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{BufWriter, Seek as _, SeekFrom, Write as _},
    ops::Range,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::{
    Action, CustodyId, Digest, OrganisationId, Versioned,
    action::{CustodyReportPartial, CustodyRequestKey},
    state::custody::{Custody as Registered, OneTimeKeys as LedgerKeys},
};
use medveil_vault::{
    Canonical as _, DataKey, Digest as VaultDigest,
    committee::{
        Identity, OneTimeKeys, Partial, RecoverError, RequestSecrets, SealedPartial, WrappedKey,
        recover,
    },
    envelope::{CHUNK_BYTES, OpenError, Subject},
    manifest::Manifest,
    object,
    shards::{Faults, ShardSource, SourceError},
};
use zeroize::Zeroize;

use super::{
    CustodyClient, CustodyClientError, CustodyError, Roster, identity, progress, random, subject,
};
use crate::clock;

/// The time limit for the partials.
const PARTIALS_TIMEOUT: Duration = Duration::from_secs(60);

/// The interval at which it looks for partials.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The time for which another attempt can use the same request, in milliseconds. Members post
/// partials for an hour.
const REQUEST_MS: u64 = 50 * 60_000;

/// The object to fetch, and its destination.
#[derive(Clone, Debug)]
pub struct Fetch {
    pub object: CustodyId,
    pub version: u64,
    /// The destination, which must not exist.
    pub out: PathBuf,
    /// The state file, which exists during the fetch. It contains the seed of the one-time keys, so
    /// only its owner may read it.
    pub state: PathBuf,
}

/// The result of fetching an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fetched {
    /// The request on the ledger.
    pub request: Digest,
    /// The number of plaintext bytes.
    pub length: u64,
    /// The time until the request was final. Zero if an earlier attempt had made it.
    pub asked: Duration,
    /// The time from then until the key was recovered.
    pub key_after: Duration,
    /// The time from then until the first bytes were decrypted.
    pub first_bytes: Duration,
    /// The members whose shards were wrong or missing, with the first fault. The flag is true if
    /// they were wrong.
    pub faults: Vec<(OrganisationId, String, bool)>,
    /// The members whose partial was bad. The flag is true if this was reported on the ledger.
    pub bad_partials: Vec<(OrganisationId, bool)>,
}

/// The progress, which is stored in the state file until the object is complete.
#[derive(BorshSerialize, BorshDeserialize)]
struct Progress {
    object: [u8; 32],
    version: u64,
    seed: [u8; 32],
    /// The request and its time.
    request: Option<([u8; 32], u64)>,
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.seed.zeroize();
    }
}

/// Fetches an object into a file, which is complete or does not exist. `ask` makes the action that
/// requests the key with these one-time keys: `custody.request-key` for the owner, `access.request`
/// for others. Blocks the thread.
///
/// # Errors
/// [`CustodyError`]. The next call with the same state file continues where this one stopped.
pub fn fetch(
    client: &dyn CustodyClient,
    fetch: &Fetch,
    ask: &dyn Fn(LedgerKeys) -> Action,
) -> Result<Fetched, CustodyError> {
    if fetch.out.symlink_metadata().is_ok() {
        return Err(CustodyError::Exists(fetch.out.clone()));
    }
    fetch_with(client, fetch, ask, |subject, manifest, key| {
        write(client, subject, manifest, key, &fetch.out)
    })
}

/// Like [`fetch()`], but gives the whole object to `out`, and leaves the destination to the caller.
///
/// # Errors
/// [`CustodyError`]. `out` may then have the beginning of the object.
pub fn fetch_into(
    client: &dyn CustodyClient,
    fetch: &Fetch,
    ask: &dyn Fn(LedgerKeys) -> Action,
    out: &mut impl std::io::Write,
) -> Result<Fetched, CustodyError> {
    fetch_with(client, fetch, ask, |subject, manifest, key| {
        let mut timed = TimedWriter { out, first: None };
        let source = ShardFetcher::new(client, *subject, manifest);
        let faults = object::open(manifest, source, key, &mut timed)?;
        Ok((faults, timed.first.unwrap_or_else(Instant::now)))
    })
}

/// Fetches an object of the client's own organisation. Returns `false` if a quorum has given the
/// key, and yet the object cannot be read: the members run, so waiting for them will hardly help.
pub(crate) fn fetch_own(client: &dyn CustodyClient, fetch: &Fetch) -> Result<bool, CustodyError> {
    let Fetch { object, version, .. } = *fetch;
    let registered = client.registered(object, Some(version))?.ok_or(CustodyError::Unknown)?;
    let ask = |keys| Action::from(CustodyRequestKey { object, version, keys });
    let (opened, _) = open_key(client, fetch, &registered, &mut resume_or_begin(fetch)?, &ask)?;
    progress::erase(&fetch.state)?;

    let subject = subject(object, version);
    let digest = VaultDigest(registered.value.manifest.0);
    let written = client.manifest(&subject).map_err(CustodyError::from).and_then(|manifest| {
        write(client, &subject, &Manifest::check(&manifest, &digest)?, &opened.key, &fetch.out)
    });
    match written {
        Ok(_) => Ok(true),
        Err(
            error @ (CustodyError::File { .. }
            | CustodyError::Object(object::CustodyError::Open(OpenError::Io(_)))),
        ) => Err(error),
        Err(error) => {
            tracing::warn!(%object, version, %error, "custody cannot supply an object");
            Ok(false)
        }
    }
}

/// Recovers the key, and lets `decrypt` read the object as [`write()`] does.
fn fetch_with(
    client: &dyn CustodyClient,
    fetch: &Fetch,
    ask: &dyn Fn(LedgerKeys) -> Action,
    decrypt: impl FnOnce(&Subject, &Manifest, &DataKey) -> Result<(Faults, Instant), CustodyError>,
) -> Result<Fetched, CustodyError> {
    let subject = subject(fetch.object, fetch.version);
    let registered =
        client.registered(fetch.object, Some(fetch.version))?.ok_or(CustodyError::Unknown)?;
    let mut begun = resume_or_begin(fetch)?;
    let (opened, asked) = open_key(client, fetch, &registered, &mut begun, ask)?;
    let start = Instant::now();
    let manifest = client.manifest(&subject)?;
    let manifest = Manifest::check(&manifest, &VaultDigest(registered.value.manifest.0))?;
    let holders = client.holders(&subject, manifest.scheme().total())?;
    let (faults, first) = decrypt(&subject, &manifest, &opened.key)?;

    let mut bad_partials = Vec::new();
    for (organisation, secret) in opened.bad {
        // If the committee has changed in the meantime, a good partial would look bad.
        let same =
            client.roster()?.is_some_and(|roster| roster.committee == opened.roster.committee);
        let report =
            CustodyReportPartial { request: opened.request, organisation, secret: Digest(secret) };
        bad_partials.push((organisation, same && client.act(report.into()).is_ok()));
    }
    progress::erase(&fetch.state)?;
    let fault = |fault: &medveil_vault::shards::Fault| {
        let holder = holders.get(&fault.shard).copied().flatten()?;
        Some((holder, fault.to_string(), fault.kind.is_wrong()))
    };
    Ok(Fetched {
        request: opened.request,
        length: manifest.length(),
        asked,
        key_after: opened.after,
        first_bytes: first.saturating_duration_since(start),
        faults: faults.iter().filter_map(fault).collect(),
        bad_partials,
    })
}

fn resume_or_begin(fetch: &Fetch) -> Result<Progress, CustodyError> {
    let found = progress::load::<Progress>(&fetch.state)?;
    let fresh = |found: &Progress| {
        found.request.is_none_or(|(_, made)| clock::now_ms().saturating_sub(made) < REQUEST_MS)
    };
    match found {
        Some(found) if (found.object, found.version) != (fetch.object.0, fetch.version) => {
            let what = "belongs to another object or version".to_owned();
            Err(CustodyError::State { path: fetch.state.clone(), what })
        }
        Some(found) if fresh(&found) => Ok(found),
        // Each request needs its own seed.
        _ => {
            let (object, version) = (fetch.object.0, fetch.version);
            let begun = Progress { object, version, seed: *random::<32>()?, request: None };
            progress::save(&fetch.state, &begun)?;
            Ok(begun)
        }
    }
}

pub(super) struct OpenedKey {
    request: Digest,
    roster: Roster,
    pub(super) key: DataKey,
    after: Duration,
    /// The members that gave a bad partial, with the one-time keys that prove it.
    pub(super) bad: Vec<(OrganisationId, [u8; 32])>,
}

/// Requests the key and opens it. Also returns the time that the request took.
fn open_key(
    client: &dyn CustodyClient,
    fetch: &Fetch,
    registered: &Versioned<Registered>,
    begun: &mut Progress,
    ask: &dyn Fn(LedgerKeys) -> Action,
) -> Result<(OpenedKey, Duration), CustodyError> {
    let recovery = KeyRecovery::new(client, fetch.object, registered, &begun.seed)?;
    let asking = Instant::now();
    let mut asked = Duration::ZERO;
    let request = match begun.request {
        Some((request, _)) => Digest(request),
        None => {
            let request = match client.act(ask(recovery.public_keys())) {
                // If a rule refused the request, there is no progress to keep.
                Err(refused @ CustodyClientError::Refused { .. }) => {
                    progress::erase(&fetch.state)?;
                    return Err(refused.into());
                }
                request => request?,
            };
            asked = asking.elapsed();
            begun.request = Some((request.0, clock::now_ms()));
            progress::save(&fetch.state, begun)?;
            request
        }
    };
    Ok((recovery.wait(request)?, asked))
}

/// The reader's side of one request for an object's key.
pub(super) struct KeyRecovery<'c> {
    client: &'c dyn CustodyClient,
    identity: Identity,
    wrapped: WrappedKey,
    roster: Roster,
    keys: OneTimeKeys,
}

impl<'c> KeyRecovery<'c> {
    pub(super) fn new(
        client: &'c dyn CustodyClient,
        object: CustodyId,
        registered: &Versioned<Registered>,
        seed: &[u8; 32],
    ) -> Result<Self, CustodyError> {
        let identity = identity(client.chain(), object, registered);
        let wrapped = WrappedKey::decode(registered.value.wrapped_key.as_ref())
            .map_err(|_| CustodyError::Recover(RecoverError::NotThisKey))?;
        let roster = client.roster()?.ok_or(CustodyError::NoCommittee)?;
        Ok(Self { client, identity, wrapped, roster, keys: OneTimeKeys::from_seed(seed) })
    }

    pub(super) fn public_keys(&self) -> LedgerKeys {
        let keys = self.secrets().public(&self.roster.committee).0.into_iter();
        keys.filter_map(|(member, key)| Some((self.roster.organisation(&member)?, Digest(key.0))))
            .collect()
    }

    fn secrets(&self) -> RequestSecrets {
        RequestSecrets::new(OneTimeKeys::from_seed(self.keys.seed()), self.identity)
    }

    /// Opens the key with the first quorum of good partials.
    pub(super) fn wait(self, request: Digest) -> Result<OpenedKey, CustodyError> {
        let secrets = self.secrets();
        let Self { client, identity, wrapped, roster, keys } = self;
        let start = Instant::now();
        let members: Vec<OrganisationId> = roster.members.keys().copied().collect();
        let needed = roster.committee.quorum() as usize;
        let (mut good, mut bad): (Vec<Partial>, BTreeMap<OrganisationId, [u8; 32]>) =
            Default::default();
        let mut seen = BTreeSet::new();
        loop {
            for (organisation, posted) in client.partials(request, &members)? {
                if !seen.insert(organisation) {
                    continue;
                }
                let Some(member) = roster.members.get(&organisation) else { continue };
                let sealed =
                    SealedPartial::decode(&posted).ok().filter(|sealed| sealed.member == *member);
                let opened = match &sealed {
                    Some(sealed) => {
                        secrets.open(sealed, &roster.committee, &VaultDigest(request.0))
                    }
                    // The one-time key also proves that the bytes are not a sealed partial.
                    None => {
                        let secret = keys.secret(&identity.0, member).disclose();
                        bad.insert(organisation, secret);
                        continue;
                    }
                };
                match opened {
                    Ok(partial) => good.push(partial),
                    Err(fault) => drop(bad.insert(organisation, fault.secret)),
                }
            }
            if good.len() >= needed {
                let key = recover(&roster.committee, &identity, &wrapped, &good)?.key;
                let (after, bad) = (start.elapsed(), bad.into_iter().collect());
                return Ok(OpenedKey { request, roster, key, after, bad });
            }
            if start.elapsed() > PARTIALS_TIMEOUT || seen.len() == members.len() {
                return Err(CustodyError::TooFewPartials {
                    good: good.len(),
                    needed,
                    seconds: start.elapsed().as_secs(),
                    bad: bad.into_keys().collect(),
                });
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

/// Writes the object to an incomplete file and moves it to its destination. Returns the faults of
/// shards, and the time at which the first bytes were decrypted.
fn write(
    client: &dyn CustodyClient,
    subject: &Subject,
    manifest: &Manifest,
    key: &DataKey,
    out: &Path,
) -> Result<(Faults, Instant), CustodyError> {
    let partial = partial_path(out, &manifest.digest());
    let fail = |error| CustodyError::file(&partial, error);
    let mut options = File::options();
    options.read(true).write(true).create(true).truncate(false);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.open(&partial).map_err(fail)?;
    // Complete chunks of an earlier attempt are right. The last chunk may be incomplete.
    let there = file.metadata().map_err(fail)?.len().min(manifest.length());
    let from = there - there % CHUNK_BYTES as u64;
    file.set_len(from).map_err(fail)?;
    file.seek(SeekFrom::End(0)).map_err(fail)?;
    let mut buffered = TimedWriter { out: BufWriter::with_capacity(1 << 20, file), first: None };
    let source = ShardFetcher::new(client, *subject, manifest);
    let faults = match from {
        0 => object::open(manifest, source, key, &mut buffered),
        from => object::open_range(manifest, source, key, from..manifest.length(), &mut buffered),
    };
    // Everything written before an error is authentic, so the next attempt continues from there.
    let flushed = buffered.flush();
    let faults = faults?;
    flushed.map_err(fail)?;
    buffered.out.get_ref().sync_all().map_err(fail)?;
    let first = buffered.first.unwrap_or_else(Instant::now);
    drop(buffered);
    // A hard link does not overwrite a file that has appeared in the meantime.
    std::fs::hard_link(&partial, out).map_err(|error| match error.kind() {
        std::io::ErrorKind::AlreadyExists => CustodyError::Exists(out.to_owned()),
        _ => CustodyError::file(out, error),
    })?;
    std::fs::remove_file(&partial).map_err(fail)?;
    Ok((faults, first))
}

/// A writer that records the time of the first bytes.
struct TimedWriter<W> {
    out: W,
    first: Option<Instant>,
}

impl<W: std::io::Write> std::io::Write for TimedWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.first.get_or_insert_with(Instant::now);
        self.out.write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        self.out.flush()
    }
}

/// The path of an object's file until it is complete.
fn partial_path(out: &Path, manifest: &VaultDigest) -> PathBuf {
    let mut name = std::ffi::OsString::from(".");
    name.push(out.file_name().unwrap_or_default());
    name.push(format!(".{}.partial", &manifest.to_string()[..16]));
    out.with_file_name(name)
}

/// Reads shards through a client. The first read of a segment's pieces asks for as many shards at
/// once as are needed. Shards that failed earlier are left out. So a member that does not answer
/// delays the fetch only once, and not for every segment.
pub(super) struct ShardFetcher<'c> {
    client: &'c dyn CustodyClient,
    subject: Subject,
    /// The number of shards that are needed.
    at_once: u8,
    total: u8,
    /// The shards that have failed.
    failed: BTreeSet<u8>,
    window: Option<Window>,
}

struct Window {
    segment: u64,
    range: Range<usize>,
    given: BTreeMap<u8, Result<Vec<u8>, SourceError>>,
}

impl<'c> ShardFetcher<'c> {
    pub(super) fn new(
        client: &'c dyn CustodyClient,
        subject: Subject,
        manifest: &Manifest,
    ) -> Self {
        let (at_once, total) = (manifest.scheme().needed(), manifest.scheme().total());
        Self { client, subject, at_once, total, failed: BTreeSet::new(), window: None }
    }

    /// Asks several holders at once.
    fn open(&self, first: u8, segment: u64, range: Range<usize>) -> Window {
        let (client, subject) = (self.client, self.subject);
        let others =
            (0..self.total).filter(|shard| *shard != first && !self.failed.contains(shard));
        let shards: Vec<u8> =
            std::iter::once(first).chain(others).take(self.at_once.into()).collect();
        let given = std::thread::scope(|scope| {
            let asked: Vec<_> = shards
                .into_iter()
                .map(|shard| {
                    let range = range.clone();
                    (shard, scope.spawn(move || client.read(&subject, shard, segment, range)))
                })
                .collect();
            let given = asked.into_iter().map(|(shard, thread)| {
                let failed = || Err(SourceError::Failed { what: "the thread ended".to_owned() });
                (shard, thread.join().unwrap_or_else(|_| failed()))
            });
            given.collect()
        });
        Window { segment, range, given }
    }
}

impl ShardSource for ShardFetcher<'_> {
    fn read(
        &mut self,
        shard: u8,
        segment: u64,
        range: Range<usize>,
    ) -> Result<Vec<u8>, SourceError> {
        let fits = |window: &&mut Window| window.segment == segment && window.range == range;
        // A table is small and needed only once. It is never at the beginning of the file.
        if range.start == 0 && self.window.as_mut().filter(fits).is_none() {
            let window = self.open(shard, segment, range.clone());
            self.failed.extend(
                window.given.iter().filter(|(_, given)| given.is_err()).map(|(shard, _)| shard),
            );
            self.window = Some(window);
        }
        let given =
            self.window.as_mut().filter(fits).and_then(|window| window.given.remove(&shard));
        let given = given.unwrap_or_else(|| self.client.read(&self.subject, shard, segment, range));
        if given.is_err() {
            self.failed.insert(shard);
        }
        given
    }
}
