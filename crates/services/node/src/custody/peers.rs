//! Sends requests to other members' nodes.

use std::{collections::BTreeMap, ops::Range, time::Duration};

use medveil_ledger::{
    CustodyId, OrganisationId, Slug,
    role::Capacity,
    state::validators::{Address, Roster},
};
use medveil_vault::{
    envelope::Subject,
    shards::{ShardSource, SourceError},
};
use tokio::runtime::Handle;
use ureq::http::Method;

use super::{
    Custody,
    auth::{ANSWER_HEADER, AuthError, Caller, Line, REQUEST_HEADER, check_answer},
    random,
};
use crate::{Agent, card::http_address, clock, read::ReadError};

/// The time limit for a member's answer.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The time limit for a connection.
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
    agent: ureq::Agent,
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
        Self { acting, addresses, agent: config.into() }
    }

    /// The address in `node.toml`, or else the one that follows from the member's latest seat. A
    /// member that has lost its seat may still hold shards.
    fn address(&self, runtime: &Handle, member: OrganisationId) -> Result<Address, PeerError> {
        if let Some(address) = self.addresses.get(&member) {
            return Ok(address.clone());
        }
        let (node, own) =
            (self.acting.node(), |error: ReadError| PeerError::Own(error.to_string()));
        let mut roster = runtime.block_on(node.latest::<Roster>(&())).map_err(own)?;
        while let Some(found) = roster {
            if let Some(seat) = found.value.seats.get(&member) {
                return http_address(&seat.address).ok_or(PeerError::NoAddress(member));
            }
            roster = runtime.block_on(node.version(&(), found.version - 1)).map_err(own)?;
        }
        Err(PeerError::NoAddress(member))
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
        let address = self.address(runtime, organisation)?;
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
            .uri(format!("http://{address}{path}"))
            .header(REQUEST_HEADER, header)
            .header("content-type", "application/octet-stream")
            .body(body)
            .map_err(|error| own(&error))?;
        let unreachable = |error: ureq::Error| PeerError::Unreachable {
            organisation,
            slow: matches!(error, ureq::Error::Timeout(_)),
            what: error.to_string(),
        };
        let mut answer = self.agent.run(request).map_err(unreachable)?;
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
