//! Sessions: an account signs once, and is then recognised by a secret token.
//!
//! They are in memory only, so a restart of the node ends them. The node keeps digests of tokens
//! and never a token itself. An account that is closed or frozen loses its sessions at once, and
//! one that is given other keys within [`RECHECK`].

use std::{
    collections::HashMap,
    hash::Hash,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use axum::http::{HeaderMap, header};
use medveil_ledger::{
    AccountId, Digest, OrganisationId, PublicKey,
    role::Capacity,
    state::{
        account::Account,
        organisation::{Organisation, Status},
    },
};

use super::{committees::Committees, level::Roles};
use crate::{node_reads::NodeReads, problem::Problem};

/// The cookie with the token.
pub(crate) const COOKIE: &str = "medveil-session";

/// The duration of a session.
pub(crate) const LASTS: Duration = Duration::from_secs(12 * 3600);

/// The time for the signature of a challenge.
pub(crate) const CHALLENGE_LASTS: Duration = Duration::from_secs(300);

/// The time after which the keys and roles of a session are looked up again.
const RECHECK: Duration = Duration::from_secs(5);

/// The maximum number of sessions, of challenges without an answer, and of visitors whose requests
/// are counted. The oldest ones give way.
const MOST: usize = 50_000;

/// Somebody who has signed in.
#[derive(Clone, Debug)]
pub(crate) struct Session {
    pub(crate) account: AccountId,
    pub(crate) organisation: OrganisationId,
    pub(crate) roles: Roles,
    /// The roles to which the sign-in was limited.
    allowed: Roles,
    key: PublicKey,
    /// The passkey that is about to replace `key`, an enrolment code.
    successor: Option<PublicKey>,
    until: Instant,
    checked: Instant,
}

impl Session {
    /// Whether it began with a signature. Single sign-on always lists the roles that it allows.
    pub(crate) fn is_from_key(&self) -> bool {
        self.allowed == Roles::ALL
    }
}

/// The sessions of a node.
#[derive(Default)]
pub(crate) struct Sessions {
    inner: Mutex<Inner>,
    committees: Committees,
}

#[derive(Default)]
struct Inner {
    sessions: HashMap<Digest, Session>,
    challenges: HashMap<Digest, Instant>,
}

/// Random bytes for a token or a challenge.
fn random() -> Result<[u8; 32], Problem> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|_| Problem::of("node.not_ready"))?;
    Ok(bytes)
}

/// Removes what is over, and then the oldest entries if there are too many.
pub(super) fn make_room<K: Eq + Hash, T>(
    entries: &mut HashMap<K, T>,
    until: impl Fn(&T) -> Instant,
    now: Instant,
) {
    if entries.len() < MOST {
        return;
    }
    entries.retain(|_, entry| until(entry) > now);
    if entries.len() >= MOST {
        let mut ends: Vec<Instant> = entries.values().map(&until).collect();
        let (_, middle, _) = ends.select_nth_unstable(MOST / 10);
        let end = *middle;
        entries.retain(|_, entry| until(entry) > end);
    }
}

impl Sessions {
    fn lock(&self) -> std::sync::MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A new challenge.
    pub(crate) fn challenge(&self) -> Result<Digest, Problem> {
        let (challenge, now) = (Digest(random()?), Instant::now());
        let mut inner = self.lock();
        make_room(&mut inner.challenges, |until| *until, now);
        inner.challenges.insert(challenge, now + CHALLENGE_LASTS);
        Ok(challenge)
    }

    /// Takes a challenge back. It is `true` once, and only in time.
    pub(crate) fn take(&self, challenge: &Digest) -> bool {
        self.lock().challenges.remove(challenge).is_some_and(|until| until > Instant::now())
    }

    /// Begins a session, and returns its token. The caller has authenticated the visitor.
    pub(crate) async fn begin(
        &self,
        reads: &NodeReads,
        account: AccountId,
        key: PublicKey,
        allowed: Roles,
        duration: Duration,
    ) -> Result<(String, Session), Problem> {
        let session = look_up(reads, &self.committees, account, key, allowed).await?;
        let session = session.ok_or_else(|| Problem::of("access.account"))?;
        let session = Session { until: Instant::now() + duration, ..session };
        let token = hex::encode(random()?);
        let mut inner = self.lock();
        make_room(&mut inner.sessions, |session| session.until, Instant::now());
        inner.sessions.insert(digest(&token), session.clone());
        Ok((token, session))
    }

    /// Lets a session continue once `key` has replaced the key that began it.
    pub(crate) fn expect_key(&self, token: &str, key: PublicKey) {
        if let Some(session) = self.lock().sessions.get_mut(&digest(token)) {
            session.successor = Some(key);
        }
    }

    /// The session of a token, if it still holds.
    pub(crate) async fn get(
        &self,
        reads: &NodeReads,
        token: &str,
    ) -> Result<Option<Session>, Problem> {
        let (digest, now) = (digest(token), Instant::now());
        let Some(session) = self.lock().sessions.get(&digest).cloned() else { return Ok(None) };
        // The node signs some changes for the session, such as forms, and the ledger cannot refuse
        // those for a closed account.
        if session.until > now
            && now.duration_since(session.checked) < RECHECK
            && active_account(reads, session.account).await?.is_some()
        {
            return Ok(Some(session));
        }
        let Session { account, key, successor, allowed, until, .. } = session;
        let mut again = None;
        for key in [Some(key), successor].into_iter().flatten() {
            if until > now && again.is_none() {
                again = look_up(reads, &self.committees, account, key, allowed).await?;
            }
        }
        let again = again.map(|found| Session { successor, until, ..found });
        let mut inner = self.lock();
        match &again {
            // It may have ended in the meantime.
            Some(session) => {
                if let Some(known) = inner.sessions.get_mut(&digest) {
                    *known = session.clone();
                }
            }
            None => {
                inner.sessions.remove(&digest);
            }
        }
        Ok(again)
    }

    /// Waits until a token has no session.
    pub(crate) async fn over(&self, reads: &NodeReads, token: &str) {
        // An error means that the node cannot tell now.
        while !matches!(self.get(reads, token).await, Ok(None)) {
            tokio::time::sleep(RECHECK).await;
        }
    }

    /// Ends the session of a token.
    pub(crate) fn end(&self, token: &str) {
        self.lock().sessions.remove(&digest(token));
    }
}

/// Tokens are long random numbers, so one round of hashing is enough.
fn digest(token: &str) -> Digest {
    Digest::of("medveil/session-token/1", &[token.as_bytes()])
}

/// An account's current rights, if the key belongs to it. The rules are those of transactions.
async fn look_up(
    reads: &NodeReads,
    committees: &Committees,
    account: AccountId,
    key: PublicKey,
    allowed: Roles,
) -> Result<Option<Session>, Problem> {
    let not_ready = |_| Problem::of("node.not_ready");
    let found = active_account(reads, account).await?;
    let Some(found) = found.filter(|found| found.keys.used_for(&key).is_some()) else {
        return Ok(None);
    };
    let organisation = reads.node().latest::<Organisation>(&found.organisation).await;
    let Some(organisation) = organisation.map_err(not_ready)? else { return Ok(None) };
    let organisation = organisation.value;
    let is_patient = found.capacity == Capacity::Patient;
    // ACC-6: patients act whatever becomes of their hospital.
    if !is_patient && (organisation.status != Status::Active || organisation.frozen.is_some()) {
        return Ok(None);
    }
    let roles = Roles::of(found.capacity, organisation.role);
    let votes = matches!(found.capacity, Capacity::Administrator | Capacity::Staff);
    let roles = match votes && committees.have(reads, found.organisation).await? {
        true => roles.with_committee(),
        false => roles,
    };
    let roles = roles.filter(|role| allowed.has(role));
    if roles.iter().next().is_none() {
        return Ok(None);
    }
    let now = Instant::now();
    Ok(Some(Session {
        account,
        organisation: found.organisation,
        roles,
        allowed,
        key,
        successor: None,
        until: now + LASTS,
        checked: now,
    }))
}

/// An account, unless it is closed or frozen.
async fn active_account(reads: &NodeReads, id: AccountId) -> Result<Option<Account>, Problem> {
    let found = reads.node().latest::<Account>(&id).await;
    let found = found.map_err(|_| Problem::of("node.not_ready"))?.map(|found| found.value);
    Ok(found.filter(|account| account.closed.is_none() && account.frozen.is_none()))
}

/// The token of a request: in `Authorization: Bearer`, or in the cookie.
pub(crate) fn token(headers: &HeaderMap) -> Option<&str> {
    let bearer = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
    let bearer = bearer.and_then(|value| {
        let (scheme, token) = value.split_once(' ')?;
        scheme.eq_ignore_ascii_case("bearer").then_some(token.trim())
    });
    bearer.or_else(|| cookie(headers, COOKIE))
}

/// The value of a cookie, unless it is empty.
pub(super) fn cookie<'h>(headers: &'h HeaderMap, wanted: &str) -> Option<&'h str> {
    let lines = headers.get_all(header::COOKIE).into_iter().filter_map(|line| line.to_str().ok());
    let mut pairs =
        lines.flat_map(|line| line.split(';')).filter_map(|pair| pair.trim().split_once('='));
    pairs.find_map(|(name, value)| (name == wanted && !value.is_empty()).then_some(value))
}
