//! Data requests: dry runs, and the progress of their releases.

use medveil_ledger::state::request::{Ask, Request};
use medveil_ledger::view::Stage;
use medveil_ledger::{AccountId, DatasetId};
use serde::{Deserialize, Serialize};

use crate::message::{messages, present};
use crate::{Outcome, Record};

/// `GET /api/v1/requests/{id}`, and an item of `GET /api/v1/requests`.
pub type RequestRecord = Record<Request, WithDelivery>;

impl RequestRecord {
    /// The progress of a granted request, if the node reports it.
    pub fn delivery(&self) -> Option<&Delivery> {
        self.extra.delivery.as_ref()?.as_ref()
    }
}

messages! {
    /// The extra members of a request.
    pub struct WithDelivery {
        /// As in its view. Absent from past versions.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub stage: Option<Stage>,
        /// Null for jobs and for requests that are not granted. Absent from past versions.
        #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
        pub delivery: Option<Option<Delivery>>,
    }

    /// The progress of a request's releases.
    pub struct Delivery {
        /// The worst status of its datasets.
        pub status: DeliveryStatus,
        pub datasets: Vec<DatasetDelivery>,
    }

    /// The progress of the release of one dataset.
    pub struct DatasetDelivery {
        pub dataset: DatasetId,
        pub status: DeliveryStatus,
        /// The code of the obstacle, if the release is waiting or has failed.
        pub reason: Option<String>,
        pub detail: Option<String>,
        pub detail_zh: Option<String>,
    }

    /// Asks how the ledger would decide a request.
    #[serde(deny_unknown_fields)]
    pub struct ForecastRequest {
        pub ask: Ask,
        /// The requester. Defaults to the account of the session.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub account: Option<AccountId>,
    }

    /// The decision that a request would get, assuming that the committee approves.
    pub struct Forecast {
        pub height: u64,
        /// The number of approvals that the contract requires.
        pub approvals: u8,
        pub outcome: Outcome,
    }
}

impl ForecastRequest {
    /// Asks for `account`, or for the account of the session.
    pub fn new(ask: Ask, account: Option<AccountId>) -> Self {
        Self { ask, account }
    }
}

/// The progress of a release, ordered from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
#[serde(rename_all = "kebab-case")]
pub enum DeliveryStatus {
    /// It is on the ledger.
    Released,
    /// The owner has reported no obstacle.
    Preparing,
    /// The owner has reported a temporary obstacle.
    Waiting,
    /// The owner has reported a permanent obstacle.
    Failed,
}

impl DeliveryStatus {
    /// The name in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Released => "released",
            Self::Preparing => "preparing",
            Self::Waiting => "waiting",
            Self::Failed => "failed",
        }
    }
}
