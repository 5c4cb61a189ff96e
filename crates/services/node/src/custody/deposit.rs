//! Encrypts an object and distributes its shards.
//!
//! ```text
//!  1  seal and cut the file once, to make the manifest
//!  2  offer the manifest to the members that should hold shards; they list the segments they have
//!  3  seal and cut the file again, with identical results, and send each member what it lacks
//!  4  register the manifest and the wrapped key on the ledger
//! ```
//!
//! No readable data leave this process or are written to disk, and memory is bounded for files of
//! any size. After an interruption, the same call continues where it stopped. Until the object is
//! registered, the state file contains its key and salt.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, BufReader},
    path::{Path, PathBuf},
    sync::{Mutex, mpsc},
};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::{
    CustodyId, Digest, OrganisationId, Slug, action::CustodyRegister, bounded::OpaqueBytes,
};
use medveil_vault::{
    Canonical as _, DataKey,
    committee::{Identity, WrappedKey},
    envelope::{Envelope, Subject, Suite},
    object,
    shards::ShardSink,
};
use zeroize::Zeroize;

use super::{CustodyClient, CustodyError, Offered, lock, progress, rng, subject};

/// The settings for putting an object into custody.
#[derive(Clone, Debug)]
pub struct Deposit {
    /// The owner's name for it.
    pub label: Slug,
    /// The digest of the policy under which it may be read. The identity of its key contains it.
    pub policy: Digest,
    /// The cipher.
    pub suite: Suite,
    /// The state file, which exists during the deposit. It contains the data key, so only its owner
    /// may read it.
    pub state: PathBuf,
}

/// An object in custody.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deposited {
    pub object: CustodyId,
    pub version: u64,
    /// The digest of its manifest.
    pub manifest: Digest,
    /// The number of plaintext bytes.
    pub length: u64,
    /// The number of shards that restore it.
    pub needed: u8,
    /// The holder of each shard.
    pub holders: BTreeMap<u8, OrganisationId>,
    /// The shards that nobody accepted, with the reasons. Their holders rebuild them later.
    pub missing: BTreeMap<u8, String>,
    /// The transaction that registered it; `None` if an earlier attempt had already registered it.
    pub transaction: Option<Digest>,
}

/// The progress, which is stored in the state file until the object is registered.
#[derive(BorshSerialize, BorshDeserialize)]
struct Progress {
    label: String,
    version: u64,
    policy: [u8; 32],
    envelope: Envelope,
    key: [u8; 32],
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.key.zeroize();
    }
}

/// Puts a file into custody. Blocks the thread.
///
/// # Errors
/// [`CustodyError`]. The next call with the same state file uses the shards that members have
/// already accepted. If there is none, the members delete them after a day.
pub fn deposit(
    client: &dyn CustodyClient,
    file: &Path,
    deposit: &Deposit,
) -> Result<Deposited, CustodyError> {
    deposit_from(client, file, deposit, |file| File::open(file))
}

/// Like [`deposit()`], for a file whose content `open` reads. It is called once for each pass.
///
/// # Errors
/// The same.
pub fn deposit_from<R: io::Read>(
    client: &dyn CustodyClient,
    file: &Path,
    deposit: &Deposit,
    open: impl Fn(&Path) -> io::Result<R>,
) -> Result<Deposited, CustodyError> {
    let object = CustodyId::derive(client.chain(), client.organisation(), deposit.label);
    let latest = client.registered(object, None)?;
    let version = latest.as_ref().map_or(0, |latest| latest.version);
    let begun = match progress::load::<Progress>(&deposit.state)? {
        Some(begun) => begun,
        None => {
            let mut rng = rng()?;
            let key = DataKey::generate(&mut rng);
            let envelope =
                Envelope::new(deposit.suite, subject(object, version + 1), &key, &mut rng);
            let begun = Progress {
                label: deposit.label.as_str().to_owned(),
                version: version + 1,
                policy: deposit.policy.0,
                envelope,
                key: *key.expose(),
            };
            progress::save(&deposit.state, &begun)?;
            begun
        }
    };
    let fits = begun.label == deposit.label.as_str()
        && begun.policy == deposit.policy.0
        && begun.envelope.subject.object.0 == object.0;
    if !fits || (begun.version != version + 1 && begun.version != version) {
        let what = format!(
            "is of version {} of `{}` under another policy or owner",
            begun.version, begun.label
        );
        return Err(CustodyError::State { path: deposit.state.clone(), what });
    }
    let roster = client.roster()?.ok_or(CustodyError::NoCommittee)?;
    let key = DataKey::from_bytes(&begun.key);
    let envelope = &begun.envelope;
    let subject = envelope.subject;

    // The first pass makes the manifest.
    let open = || open(file).map(BufReader::new).map_err(|error| CustodyError::file(file, error));
    let scheme = roster.scheme()?;
    let sealed = |error| CustodyError::file(file, error);
    let manifest =
        object::seal(&mut open()?, &mut Discard, envelope, scheme, &key).map_err(sealed)?;
    let digest = Digest(manifest.digest().0);
    let mut deposited = Deposited {
        object,
        version: begun.version,
        manifest: digest,
        length: manifest.length(),
        needed: scheme.needed(),
        holders: BTreeMap::new(),
        missing: BTreeMap::new(),
        transaction: None,
    };
    if begun.version == version {
        // An earlier attempt has registered it, or another process was faster.
        if latest.is_none_or(|latest| latest.value.manifest != digest) {
            return Err(CustodyError::Changed(file.to_owned(), deposit.state.clone()));
        }
        progress::erase(&deposit.state)?;
        return Ok(deposited);
    }
    let offered = client.offer(&subject, deposit.label, &manifest.encode())?;

    // The second pass sends the shards to the members.
    let holders = Mutex::new(Holders::from_offers(offered));
    let again = std::thread::scope(|scope| {
        let mut sink = ShardUpload::start(scope, client, subject, &holders);
        object::seal(&mut open()?, &mut sink, envelope, scheme, &key).map_err(sealed)
    })?;
    if again.digest() != manifest.digest() {
        return Err(CustodyError::Changed(file.to_owned(), deposit.state.clone()));
    }
    let holders = holders.into_inner().unwrap_or_else(std::sync::PoisonError::into_inner);
    let (taken, total) = (holders.taking.len(), usize::from(scheme.total()));
    let needed = usize::from(scheme.needed());
    if taken < needed {
        let problems: Vec<_> =
            holders.missing.iter().map(|(shard, what)| format!("shard {shard}: {what}")).collect();
        return Err(CustodyError::TooFewHolders {
            taken,
            total,
            needed,
            problems: problems.join("; "),
        });
    }
    deposited.holders =
        holders.taking.into_iter().map(|(shard, (holder, _))| (shard, holder)).collect();
    deposited.missing = holders.missing;

    let identity = Identity::new(
        &medveil_vault::Digest(client.chain().0),
        &subject,
        &manifest.digest(),
        &medveil_vault::Digest(deposit.policy.0),
    );
    let wrapped = WrappedKey::wrap(&roster.committee, &identity, &key, &mut rng()?)?;
    let wrapped_key = OpaqueBytes::new(wrapped.encode()).expect("a wrapped key has 112 bytes");
    let register = CustodyRegister {
        label: deposit.label,
        version: begun.version,
        manifest: digest,
        wrapped_key,
        policy: deposit.policy,
    };
    deposited.transaction = Some(client.act(register.into())?);
    progress::erase(&deposit.state)?;
    Ok(deposited)
}

/// Discards shards, since the first pass only makes the manifest.
struct Discard;

impl ShardSink for Discard {
    fn put(&mut self, _: u8, _: u64, _: &[u8]) -> io::Result<()> {
        Ok(())
    }
}

/// The members that accept shards, and the shards that nobody accepts.
struct Holders {
    /// The holder of each shard, with the segments that it already had.
    taking: BTreeMap<u8, (OrganisationId, std::collections::BTreeSet<u64>)>,
    missing: BTreeMap<u8, String>,
}

impl Holders {
    fn from_offers(offered: Vec<Offered>) -> Self {
        let (mut taking, mut missing) = (BTreeMap::new(), BTreeMap::new());
        for Offered { shard, holder, segments, problem } in offered {
            match (holder, problem) {
                (Some(holder), None) => drop(taking.insert(shard, (holder, segments))),
                (_, problem) => {
                    missing
                        .insert(shard, problem.unwrap_or_else(|| "no member holds it".to_owned()));
                }
            }
        }
        Self { taking, missing }
    }

    fn has(&self, shard: u8, segment: u64) -> bool {
        // Segments that nobody accepts are not sent either.
        self.taking.get(&shard).is_none_or(|(_, segments)| segments.contains(&segment))
    }
}

/// Sends each shard to its holder on a separate thread. A slow member delays the others by at most
/// one segment.
struct ShardUpload<'s> {
    holders: &'s Mutex<Holders>,
    threads: BTreeMap<u8, mpsc::SyncSender<(u64, Vec<u8>)>>,
}

impl<'s> ShardUpload<'s> {
    fn start(
        scope: &'s std::thread::Scope<'s, '_>,
        client: &'s dyn CustodyClient,
        subject: Subject,
        holders: &'s Mutex<Holders>,
    ) -> Self {
        let shards: Vec<u8> = lock(holders).taking.keys().copied().collect();
        let mut threads = BTreeMap::new();
        for shard in shards {
            let (sender, segments) = mpsc::sync_channel::<(u64, Vec<u8>)>(0);
            threads.insert(shard, sender);
            scope.spawn(move || {
                for (segment, bytes) in segments {
                    if lock(holders).has(shard, segment) {
                        continue;
                    }
                    if let Err(error) = client.place(&subject, shard, segment, bytes) {
                        let mut holders = lock(holders);
                        holders.taking.remove(&shard);
                        holders.missing.insert(shard, error.to_string());
                    }
                }
            });
        }
        Self { holders, threads }
    }
}

impl ShardSink for ShardUpload<'_> {
    fn put(&mut self, shard: u8, segment: u64, bytes: &[u8]) -> io::Result<()> {
        if lock(self.holders).has(shard, segment) {
            return Ok(());
        }
        match self.threads.get(&shard) {
            Some(thread) => {
                let segment = (segment, bytes.to_vec());
                thread.send(segment).map_err(|_| io::Error::other("a shard upload thread exited"))
            }
            None => Ok(()),
        }
    }
}
