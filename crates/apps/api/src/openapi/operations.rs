//! The parameters and types of each endpoint, from the table in `medveil-protocol`. The names that
//! its rows use for them are imported or defined here.

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::OrganisationId;
use medveil_ledger::state::{
    access::Access, account::Account, assumptions::Assumptions, budget::Budget,
    certificate::Certificate, challenge::Challenge, consent::Consent, contract::Contract,
    credential::CredentialKey, custody::Custody, custody::KeyRequest, custody::Partial,
    dataset::Dataset, destruction::Destruction, export::Filing, export::Regime, hosting::Hosting,
    hosting::ScriptRun, incident::Incident, issuer::Issuer, job::Job, job::JobQuestion,
    offer::Offer, organisation::Organisation, parameters::Parameters, patient::Patient,
    project::Deliveries, project::Project, release::Release, sandbox::Supervision,
    settlement::Settlement, tariff::Tariff, term_extension::TermExtension, trail::TrailEntry,
    validators::ValidatorSet,
};
use medveil_protocol::custody::{CheckResults, ObjectHealth, Offered, ShardCheck};
use medveil_protocol::front_desk::{
    FormUndo, PaperForm, PaperOutcome, PatientFile, PatientInvitation, PatientLookup,
};
use medveil_protocol::*;
use serde_json::{Map, Value};

use super::{
    operation::{Operation as Op, Query},
    parameters::Id,
};
use crate::{deletions::LIST_FILE, downloads::ZIP};

/// The parameters of most lists.
const LIST: Query = &["organisation", "from", "to", "limit", "cursor"];
/// Those of lists of events, which have another cursor.
const PLACES: Query = &["organisation", "from", "to", "limit", "cursor-place"];
const REQUESTS: Query = &["request-status", "organisation", "from", "to", "limit", "cursor"];

const VIEW: Query = &["acting-account", "duties"];

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
const BATCH: &str = "For each transaction its length in 4 bytes, little-endian, then its bytes";
const SEALED: &str = "A message that is encrypted to its recipient";
const MANIFEST: &str = "The canonical bytes of a manifest";
const PLAN: &str = "A de-identification plan in JSON";
const DOCUMENT: &str = "A tag of 4 bytes, a salt of 32 bytes, and the content";
const SEGMENT: &str = "Bytes of a shard";
const GRANTED: &str = "A batch that the ledger has granted";
const EVALUATION: &str = "A member's evaluation of the batch";

macro_rules! operations {
    ($(
        $name:ident($($variable:ident),*): $level:ident $method:ident $path:literal
            => $handler:expr, $en:literal $zh:literal, $operation:expr;
    )*) => {
        /// The operation of each endpoint, in the order of `ENDPOINTS`.
        pub(super) fn operations() -> Vec<Op> {
            vec![$($operation),*]
        }
    };
}

endpoint_table!(operations);
