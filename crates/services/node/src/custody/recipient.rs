//! Decrypts releases and answers for recipients who have only a browser.
//!
//! The node makes the one-time keys, and the recipient signs a transaction that contains their
//! public halves. The caller decides for whom the node may do this.

use std::{
    collections::BTreeMap,
    io::{self, Write},
    time::{Duration, Instant},
};

use medveil_custodian::bundle;
use medveil_ledger::{
    AccountId, CustodyId, Digest,
    state::custody::{KeyRequest, OneTimeKeys},
};
use medveil_vault::{DataKey, committee::OneTimeSecret, manifest::Manifest, object};
use tokio::runtime::Handle;
use zeroize::Zeroizing;

use super::{
    Custody, CustodyClient as _, CustodyError, LocalCustodyClient,
    fetch::{KeyRecovery, ShardFetcher},
    lock, random, subject,
};

/// The seeds of recent downloads. They are never written to disk: with the partial keys on the
/// ledger, a seed would open a release even after its destruction.
#[derive(Default)]
pub(super) struct Tickets(BTreeMap<AccountId, Vec<Ticket>>);

struct Ticket {
    keys: OneTimeKeys,
    seed: Zeroizing<[u8; 32]>,
    issued: Instant,
}

/// A release whose key has been recovered.
pub struct Download {
    client: LocalCustodyClient,
    manifest: Manifest,
    key: DataKey,
}

impl Custody {
    /// Makes the one-time keys of an access. Blocks the thread, which must belong to a runtime.
    ///
    /// # Errors
    /// The object or the committee does not exist.
    pub fn download_keys(
        &self,
        account: AccountId,
        object: CustodyId,
    ) -> Result<OneTimeKeys, CustodyError> {
        let client = LocalCustodyClient::new(self.clone(), Handle::current());
        let registered = client.registered(object, None)?.ok_or(CustodyError::Unknown)?;
        let seed = random::<32>()?;
        let keys = KeyRecovery::new(&client, object, &registered, &seed)?.public_keys();
        let issued = Instant::now();
        let mut tickets = lock(&self.0.tickets);
        let own = tickets.of(account, issued);
        own.insert(0, Ticket { keys: keys.clone(), seed, issued });
        own.truncate(MAX_TICKETS);
        Ok(keys)
    }

    /// Waits for the partial keys of an access; `None` if this node did not make its one-time keys,
    /// or has forgotten them. Blocks like [`Custody::download_keys`].
    ///
    /// # Errors
    /// Too few members supply a valid partial key, or none the manifest.
    pub fn open_download(
        &self,
        access: Digest,
        request: &KeyRequest,
    ) -> Result<Option<Download>, CustodyError> {
        let seed = lock(&self.0.tickets)
            .of(request.requester, Instant::now())
            .iter()
            .find_map(|ticket| (ticket.keys == request.keys).then(|| ticket.seed.clone()));
        let Some(seed) = seed else { return Ok(None) };
        let client = LocalCustodyClient::new(self.clone(), Handle::current());
        let (object, version) = (request.object, request.version);
        let registered = client.registered(object, Some(version))?.ok_or(CustodyError::Unknown)?;
        let opened = KeyRecovery::new(&client, object, &registered, &seed)?.wait(access)?;
        for (member, _) in &opened.bad {
            tracing::warn!(%member, %access, "invalid partial key");
        }
        let digest = medveil_vault::Digest(registered.value.manifest.0);
        let manifest = Manifest::check(&client.manifest(&subject(object, version))?, &digest)?;
        Ok(Some(Download { client, manifest, key: opened.key }))
    }

    /// The secret for the answer to an account's query. It survives restarts, since a committee may
    /// take weeks.
    pub fn answer_secret(&self, account: AccountId, query: Digest) -> OneTimeSecret {
        self.0.secrets.answer_secret(Digest::of("medveil/answer-reader/1", &[&account.0, &query.0]))
    }
}

impl Download {
    /// Decrypts the release, and passes the name, size and content of each file to `take`. Every
    /// byte has been checked against the manifest on the ledger. Blocks the thread.
    ///
    /// # Errors
    /// Shards are missing, the archive is damaged, or `take` fails.
    pub fn each_file(
        &self,
        take: impl FnMut(&str, u64, &mut dyn io::Read) -> io::Result<()>,
    ) -> io::Result<()> {
        let (mut reader, writer) = io::pipe()?;
        std::thread::scope(|scope| {
            let decrypting = scope.spawn(move || self.decrypt(writer));
            let read = bundle::each_file(&mut reader, take)
                .map_err(io::Error::other)
                .and_then(|()| io::copy(&mut reader, &mut io::sink()));
            drop(reader);
            let decrypted = decrypting.join().map_err(|_| io::Error::other("decryption failed"))?;
            match (read, decrypted) {
                // Either side's error closes the pipe, so the cause may be on both.
                (Err(read), Err(other)) => Err(io::Error::other(format!("{read}; {other}"))),
                (read, decrypted) => read.and(decrypted),
            }
        })
    }

    fn decrypt(&self, mut out: impl Write) -> io::Result<()> {
        let source = ShardFetcher::new(&self.client, self.manifest.subject(), &self.manifest);
        let opened = object::open(&self.manifest, source, &self.key, &mut out);
        opened.map(drop).map_err(io::Error::other)
    }
}

impl std::fmt::Debug for Download {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Download").finish_non_exhaustive()
    }
}

impl Tickets {
    /// Forgets all expired tickets, and returns those of an account.
    fn of(&mut self, account: AccountId, now: Instant) -> &mut Vec<Ticket> {
        self.0.retain(|_, tickets| {
            tickets.retain(|ticket| now.duration_since(ticket.issued) < LIFETIME);
            !tickets.is_empty()
        });
        self.0.entry(account).or_default()
    }
}

/// The time to sign an access and to start, or restart, its download.
const LIFETIME: Duration = Duration::from_secs(15 * 60);
/// A request has at most this many releases.
const MAX_TICKETS: usize = 32;
