//! Sends requests to other members' nodes. On a national chain, they travel in national TLS.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    net::IpAddr,
    ops::Range,
    sync::Mutex,
    time::Duration,
};

use medveil_ledger::{
    CustodyId, OrganisationId, Slug,
    role::Capacity,
    state::validators::{Address, Roster, ValidatorSet},
};
use medveil_transport::{Failure, FailureLog, MemberKey, http_agent};
use medveil_vault::{
    envelope::Subject,
    shards::{ShardSource, SourceError},
};
use tokio::runtime::Handle;
use ureq::http::Method;

use super::{
    Custody,
    auth::{ANSWER_HEADER, AuthError, Caller, Line, REQUEST_HEADER, check_answer},
    lock, random,
};
use crate::{Agent, card::http_address, clock, read::ReadError};

/// The time limit for a member's answer.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The time limit for a connection, with its handshake.
const CONNECT: Duration = Duration::from_secs(3);

/// The maximum size of an answer: a segment or a manifest.
pub(super) const MAX_ANSWER: u64 = 16 << 20;

/// The reason why another member gave no good answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PeerError {
    /// It has no seat on the ledger, and no address in `node.toml`.
    #[error("{0} has no seat, and no address under [members] in node.toml")]
    NoAddress(OrganisationId),
    /// It does not answer.
    #[error("{organisation} does not answer: {what}")]
    Unreachable {
        organisation: OrganisationId,
        /// The error.
        what: String,
        /// Whether the time limit was exceeded.
        slow: bool,
    },
    /// It refused the request.
    #[error("{organisation} says {status}: {what}")]
    Refused {
        organisation: OrganisationId,
        /// The HTTP status.
        status: u16,
        /// The reason.
        what: String,
    },
    /// The answer is not signed by this organisation.
    #[error("the response of {organisation} is not authentic: {fault}")]
    NotItsAnswer {
        /// The organisation that was asked.
        organisation: OrganisationId,
        fault: AuthError,
    },
    /// This node cannot send requests.
    #[error("{0}")]
    Own(String),
}

impl PeerError {
    /// The same error for readers of shards.
    pub fn as_source(&self) -> SourceError {
        match self {
            PeerError::Refused { status: 404, .. } | PeerError::NoAddress(_) => SourceError::Absent,
            PeerError::Unreachable { slow: true, .. } => SourceError::Slow { waited: TIMEOUT },
            PeerError::Unreachable { .. } => SourceError::Absent,
            other => SourceError::Failed { what: other.to_string() },
        }
    }
}

/// Sends requests to other members.
pub(super) struct Peers {
    acting: Agent,
    addresses: BTreeMap<OrganisationId, Address>,
    plain: ureq::Agent,
    /// A client for each SM2 key, so that a pooled connection serves only that key's holder.
    national: Mutex<BTreeMap<MemberKey, ureq::Agent>>,
    refusals: FailureLog,
}

impl Peers {
    pub(super) fn new(acting: Agent, addresses: BTreeMap<OrganisationId, Address>) -> Self {
        let config = ureq::Agent::config_builder()
            .http_status_as_error(false)
            .max_redirects(0)
            .proxy(None)
            .timeout_connect(Some(CONNECT))
            .timeout_global(Some(TIMEOUT))
            .build();
        Self {
            acting,
            addresses,
            plain: config.into(),
            national: Mutex::default(),
            refusals: FailureLog::default(),
        }
    }

    /// The client for a member, and the start of its URLs. For the address, `node.toml` takes
    /// precedence over the member's seat. For the key, the seat does.
    fn route(
        &self,
        runtime: &Handle,
        member: OrganisationId,
    ) -> Result<(ureq::Agent, String), PeerError> {
        let configured = self.addresses.get(&member);
        let identity = self.acting.node().tls_identity();
        let seat = match (configured, identity) {
            (Some(_), None) => None,
            _ => runtime
                .block_on(self.find_seat(|holder, _| holder == member))
                .map_err(|error| PeerError::Own(error.to_string()))?,
        };
        let address = configured.cloned().or_else(|| http_address(seat.as_ref()?));
        let address = address.ok_or(PeerError::NoAddress(member))?;
        let Some(identity) = identity else {
            return Ok((self.plain.clone(), format!("http://{}", address.as_str())));
        };
        let key = seat.as_ref().unwrap_or(&address).sm2_key().copied();
        let key = key.ok_or_else(|| PeerError::Own(format!("{member}: {}", Failure::NoKey)))?;
        let new_agent = || http_agent(self.plain.config().clone(), identity.clone(), key);
        let agent = lock(&self.national).entry(key).or_insert_with(new_agent).clone();
        Ok((agent, format!("https://{}", address.as_str())))
    }

    /// Searches the latest seat of each organisation, and returns its address. A member that has
    /// lost its seat may still hold shards.
    async fn find_seat(
        &self,
        matches: impl Fn(OrganisationId, &Address) -> bool,
    ) -> Result<Option<Address>, ReadError> {
        let (node, mut seen) = (self.acting.node(), BTreeSet::new());
        let mut roster = node.latest::<Roster>(&()).await?;
        while let Some(found) = roster {
            for (holder, seat) in found.value.seats {
                if seen.insert(holder) && matches(holder, &seat.address) {
                    return Ok(Some(seat.address));
                }
            }
            roster = node.version(&(), found.version - 1).await?;
        }
        Ok(None)
    }

    /// Whether a key is that of a member's latest seat or of a validator in force, or is configured
    /// for a member without a seat.
    async fn is_member_key(&self, key: &MemberKey) -> Result<bool, ReadError> {
        let has_key = |address: &Address| address.sm2_key() == Some(key);
        if self.find_seat(|_, address| has_key(address)).await?.is_some() {
            return Ok(true);
        }
        // A validator that has replaced its key goes on with the old one until the next epoch.
        let in_force = self.acting.node().latest::<ValidatorSet>(&()).await?;
        if in_force.is_some_and(|set| set.value.validators.iter().any(|it| has_key(&it.address))) {
            return Ok(true);
        }
        let configured = self.addresses.iter().find(|(_, address)| has_key(address));
        let Some((&member, _)) = configured else { return Ok(false) };
        Ok(self.find_seat(|holder, _| holder == member).await?.is_none())
    }

    /// Sends a request and returns the body of a successful answer. Blocks the thread.
    pub(super) fn ask(
        &self,
        runtime: &Handle,
        organisation: OrganisationId,
        method: &str,
        path: &str,
        body: &[u8],
    ) -> Result<Vec<u8>, PeerError> {
        let (agent, origin) = self.route(runtime, organisation)?;
        let own = |error: &dyn std::fmt::Display| PeerError::Own(error.to_string());
        let nonce = *random::<16>().map_err(|error| own(&error))?;
        let acting = &self.acting;
        let chain = acting.node().rules().chain();
        let line = Line { chain, method, path, receiver: organisation, body };
        let signed =
            line.sign(acting.account(), clock::now_ms(), nonce, |digest| acting.sign(digest));
        let (header, digest) = signed.map_err(|error| own(&error))?;
        let request = ureq::http::Request::builder()
            .method(Method::from_bytes(method.as_bytes()).map_err(|error| own(&error))?)
            .uri(format!("{origin}{path}"))
            .header(REQUEST_HEADER, header)
            .header("content-type", "application/octet-stream")
            .body(body)
            .map_err(|error| own(&error))?;
        let unreachable = |error: ureq::Error| PeerError::Unreachable {
            organisation,
            slow: match &error {
                ureq::Error::Io(error) => error.kind() == io::ErrorKind::TimedOut,
                other => matches!(other, ureq::Error::Timeout(_)),
            },
            what: error.to_string(),
        };
        let mut answer = agent.run(request).map_err(unreachable)?;
        let status = answer.status().as_u16();
        let signed = answer
            .headers()
            .get(ANSWER_HEADER)
            .and_then(|value| value.to_str().ok())
            .map(str::to_owned);
        let body =
            answer.body_mut().with_config().limit(MAX_ANSWER).read_to_vec().map_err(unreachable)?;
        let checked = check_answer(acting.node(), &digest, status, &body, signed.as_deref());
        let by = runtime.block_on(checked);
        let fault = match by {
            Ok(Caller { organisation: by, capacity: Capacity::Custodian, .. })
                if by == organisation =>
            {
                if (200..300).contains(&status) {
                    return Ok(body);
                }
                let what = String::from_utf8_lossy(&body[..body.len().min(500)]).into_owned();
                return Err(PeerError::Refused { organisation, status, what });
            }
            Ok(Caller { account, .. }) => AuthError::NotAllowed { account },
            // If a node refuses a request before it knows the signer, it cannot sign the answer.
            Err(AuthError::Unsigned { .. }) if status >= 400 => {
                let what = String::from_utf8_lossy(&body[..body.len().min(500)]).into_owned();
                return Err(PeerError::Refused { organisation, status, what });
            }
            Err(AuthError::Read(ReadError::Engine(error))) => return Err(own(&error)),
            Err(fault) => fault,
        };
        Err(PeerError::NotItsAnswer { organisation, fault })
    }
}

/// The path of requests for an object's pieces.
pub(super) fn path(subject: &Subject, rest: &str) -> String {
    format!("/internal/v1/custody/{}/{}/{rest}", subject.object, subject.version)
}

impl Custody {
    /// Whether a connection may carry requests between nodes. `key` is the one that it has proved
    /// in national TLS. A refusal is logged with its cause.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub async fn accepts_connection(
        &self,
        key: Option<MemberKey>,
        address: Option<IpAddr>,
    ) -> Result<bool, ReadError> {
        let peers = &self.0.peers;
        let failure = match key {
            None if peers.acting.node().tls_identity().is_none() => return Ok(true),
            None => Failure::NotNational,
            Some(key) if peers.is_member_key(&key).await? => return Ok(true),
            Some(_) => Failure::UnknownKey,
        };
        peers.refusals.refused(address, &failure);
        Ok(false)
    }

    /// Reads bytes of a segment from its holder, which may be this node. Blocks the thread.
    pub(super) fn read_from(
        &self,
        runtime: &Handle,
        holder: OrganisationId,
        subject: &Subject,
        shard: u8,
        segment: u64,
        range: Range<usize>,
    ) -> Result<Vec<u8>, SourceError> {
        if holder == self.organisation() {
            let read = self.0.store.read(subject, shard, segment, range);
            return Ok(runtime.block_on(read)?.into());
        }
        let rest = format!("{shard}/{segment}?from={}&to={}", range.start, range.end);
        let answer = self.0.peers.ask(runtime, holder, "GET", &path(subject, &rest), &[]);
        answer.map_err(|error| error.as_source())
    }

    /// Sends a segment to its holder. Blocks the thread.
    pub(super) fn give_to(
        &self,
        runtime: &Handle,
        holder: OrganisationId,
        subject: &Subject,
        shard: u8,
        segment: u64,
        bytes: &[u8],
    ) -> Result<(), PeerError> {
        let path = path(subject, &format!("{shard}/{segment}"));
        self.0.peers.ask(runtime, holder, "PUT", &path, bytes).map(drop)
    }

    /// Sends a manifest to a holder, which needs it before it accepts segments. Blocks the thread.
    pub(super) fn offer_to(
        &self,
        runtime: &Handle,
        holder: OrganisationId,
        subject: &Subject,
        label: Slug,
        manifest: &[u8],
    ) -> Result<(), PeerError> {
        let path = path(subject, &format!("manifest?label={label}"));
        self.0.peers.ask(runtime, holder, "PUT", &path, manifest).map(drop)
    }
}

/// The shards of one object at their holders, as a source for blocking code.
pub(super) struct RemoteShards<'c> {
    pub(super) custody: &'c Custody,
    pub(super) runtime: Handle,
    pub(super) subject: Subject,
    pub(super) holders: BTreeMap<u8, Option<OrganisationId>>,
    /// A shard that must not be read, since it is being rebuilt.
    pub(super) except: Option<u8>,
}

impl ShardSource for RemoteShards<'_> {
    fn read(
        &mut self,
        shard: u8,
        segment: u64,
        range: Range<usize>,
    ) -> Result<Vec<u8>, SourceError> {
        match self.holders.get(&shard).copied().flatten() {
            Some(holder) if self.except != Some(shard) => {
                self.custody.read_from(&self.runtime, holder, &self.subject, shard, segment, range)
            }
            _ => Err(SourceError::Absent),
        }
    }
}

/// The object's id in the ledger's type.
pub(super) fn object(subject: &Subject) -> CustodyId {
    CustodyId(subject.object.0)
}
