//! Versioned records of the ledger's state.

use medveil_ledger::state::{
    account::Account, book::Book, export::Outflow, proposal::Proposal, sandbox::Supervision,
    tariff::Tariff,
};
use medveil_ledger::{OrganisationId, Versioned};
use serde::{Deserialize, Serialize};

use crate::message::{Empty, messages, present};

/// One version of a record.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
#[cfg_attr(feature = "schema", schemars(rename = "{R}Record{X}"))]
pub struct Record<R, X = Empty> {
    /// The id as it appears in the record's path.
    pub id: String,
    /// Counted from 1.
    pub version: u64,
    /// The block that wrote this version.
    pub height: u64,
    /// The time of that block, if the node has indexed it.
    pub time_ms: Option<u64>,
    /// The record as the ledger stores it.
    pub value: R,
    /// The number of the latest version.
    pub versions: u64,
    /// In lists: the organisation by which they are filtered.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    pub organisation: Option<Option<OrganisationId>>,
    /// In lists: when the record first appeared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created: Option<Created>,
    /// Outside lists: the heights at which this version applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_force: Option<InForce>,
    /// Members that the endpoint adds. Proofs do not cover them.
    #[serde(flatten)]
    pub extra: X,
}

impl<R> Record<R> {
    /// Wraps a stored version of a record that has `versions` versions.
    pub fn new(id: String, stored: Versioned<R>, time_ms: Option<u64>, versions: u64) -> Self {
        let Versioned { version, height, value } = stored;
        Self {
            id,
            version,
            height,
            time_ms,
            value,
            versions,
            organisation: None,
            created: None,
            in_force: None,
            extra: Empty {},
        }
    }
}

impl<R, X> Record<R, X> {
    /// Sets the members of an endpoint.
    pub fn with<Y>(self, extra: Y) -> Record<R, Y> {
        let Self { id, version, height, time_ms, value, versions, .. } = self;
        let Self { organisation, created, in_force, .. } = self;
        Record {
            id,
            version,
            height,
            time_ms,
            value,
            versions,
            organisation,
            created,
            in_force,
            extra,
        }
    }

    /// The organisation of a listed record.
    pub fn organisation(&self) -> Option<OrganisationId> {
        self.organisation.flatten()
    }
}

impl<R, X> From<Record<R, X>> for Versioned<R> {
    fn from(record: Record<R, X>) -> Self {
        Versioned { version: record.version, height: record.height, value: record.value }
    }
}

/// `GET /api/v1/accounts/{id}`.
pub type AccountRecord = Record<Account, WithNonce>;
/// `GET /api/v1/proposals/{id}`.
pub type ProposalRecord = Record<Proposal, WithStatus>;
/// `GET /api/v1/tariffs/{id}`.
pub type TariffRecord = Record<Tariff, WithBook>;
/// `GET /api/v1/sandboxes/{id}`.
pub type SandboxRecord = Record<Supervision, WithRecords>;
/// `GET /api/v1/members/{id}/outflow`.
pub type OutflowRecord = Record<Outflow, WithThisYear>;

messages! {
    /// The block in which a record first appeared.
    #[derive(Copy)]
    pub struct Created {
        pub height: u64,
        pub time_ms: u64,
    }

    /// The heights at which a version applies.
    #[derive(Copy)]
    pub struct InForce {
        pub from: u64,
        /// The height at which the next version took effect.
        pub until: Option<u64>,
    }

    /// The extra member of an account.
    pub struct WithNonce {
        /// The nonce of the next transaction, whichever version was requested.
        pub nonce: u64,
    }

    /// The extra member of a proposal.
    pub struct WithStatus {
        /// `open`, `expired`, `enacted`, `failed` or `rejected`.
        pub status: String,
        /// The end of its voting period, in milliseconds since 1970. Before rules 5, only the
        /// height `expires` ends it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub until_ms: Option<u64>,
    }

    /// The extra member of a tariff.
    pub struct WithBook {
        pub book: BookBalance,
    }

    /// A contract's current balances and open period. Amounts are in fen.
    pub struct BookBalance as "Book" {
        #[serde(flatten)]
        pub book: Book,
        pub payable: u64,
    }

    /// The extra member of a sandbox.
    pub struct WithRecords {
        /// The number of records released so far.
        pub records: u64,
    }

    /// The extra member of an export count.
    pub struct WithThisYear {
        /// Zero if the stored count is from an earlier year.
        pub this_year: Outflow,
    }

    /// A raw entry of the state. Key and value are hexadecimal.
    pub struct StateValue {
        pub key: String,
        pub height: u64,
        pub value: Option<String>,
    }
}
