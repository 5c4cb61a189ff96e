//! The types of each endpoint. A new endpoint gets a line in [`operations`].

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::OrganisationId;
use medveil_ledger::state::{
    access::Access, account::Account, assumptions::Assumptions, budget::Budget,
    certificate::Certificate, challenge::Challenge, consent::Consent, contract::Contract,
    credential::CredentialKey, custody::Custody, custody::KeyRequest, custody::Partial,
    dataset::Dataset, destruction::Destruction, export::Filing, export::Regime, incident::Incident,
    issuer::Issuer, job::Job, job::JobQuestion, offer::Offer, organisation::Organisation,
    parameters::Parameters, patient::Patient, project::Deliveries, project::Project,
    proposal::Proposal, release::Release, sandbox::Supervision, settlement::Settlement,
    tariff::Tariff, trail::TrailEntry, validators::ValidatorSet,
};
use medveil_protocol::custody::{CheckResults, ObjectHealth, Offered, ShardCheck};
use medveil_protocol::front_desk::{
    PaperForm, PaperOutcome, PatientFile, PatientInvitation, PatientLookup,
};
use medveil_protocol::*;
use serde_json::{Map, Value};

use super::{
    operation::{Operation as Op, Query},
    parameters::Id,
};

/// The parameters of most lists.
const LIST: Query = &["organisation", "from", "to", "limit", "cursor"];
/// Those of lists of events, which have another cursor.
const PLACES: Query = &["organisation", "from", "to", "limit", "cursor-place"];
const REQUESTS: Query = &["request-status", "organisation", "from", "to", "limit", "cursor"];

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
const BATCH: &str = "For each transaction its length in 4 bytes, little-endian, then its bytes";
const SEALED: &str = "A message that is encrypted to its recipient";
const MANIFEST: &str = "The canonical bytes of a manifest";
const PLAN: &str = "A de-identification plan in JSON";
const DOCUMENT: &str = "A tag of 4 bytes, a salt of 32 bytes, and the content";
const SEGMENT: &str = "Bytes of a shard";
const GRANTED: &str = "A batch that the ledger has granted";
const EVALUATION: &str = "A member's evaluation of the batch";

/// Every endpoint, as `METHOD PATH`.
pub(super) fn operations() -> Vec<(&'static str, Op)> {
    vec![
        ("GET /healthz", Op::json::<Liveness>().without_query()),
        ("GET /readyz", Op::json::<Readiness>().without_query()),
        ("GET /metrics", Op::text(OPEN_METRICS).without_query()),
        ("GET /api/v1/status", Op::json::<NodeStatus>()),
        ("GET /api/v1/genesis", Op::text("text/plain; charset=utf-8")),
        ("POST /api/v1/sessions/challenges", Op::json::<SessionChallenge>().without_query()),
        ("POST /api/v1/sessions", Op::json::<Session>().takes::<SignIn>().without_query()),
        (
            "POST /api/v1/sessions/enrolments",
            Op::json::<Session>().takes::<EnrolmentSignIn>().without_query(),
        ),
        ("GET /api/v1/sessions/current", Op::json::<Visitor>().without_query()),
        ("DELETE /api/v1/sessions/current", Op::json::<Empty>().without_query()),
        ("GET /api/v1/openapi.json", Op::json::<Map<String, Value>>()),
        ("GET /api/v1/docs", Op::text("text/html; charset=utf-8")),
        (
            "POST /api/v1/transactions",
            Op::json::<Included>()
                .or::<BatchResults>(200)
                .or::<Waiting>(202)
                .with(&["wait"])
                .takes::<Submission>()
                .takes_bytes(BATCH)
                .repeatable(),
        ),
        (
            "GET /api/v1/transactions",
            Op::list::<Transaction>(PLACES).with(&["account", "action", "outcome"]),
        ),
        (
            "GET /api/v1/transactions/{id}",
            Op::provable::<Transaction>().or::<Waiting>(200).with(&["wait"]),
        ),
        ("GET /api/v1/blocks", Op::list::<BlockSummary>(&["from", "to", "limit", "cursor"])),
        ("GET /api/v1/blocks/{height}", Op::provable::<Block>()),
        (
            "GET /api/v1/events",
            Op::list::<Event>(PLACES).with(&["kind", "object", "account", "about"]),
        ),
        ("GET /api/v1/events/{height}/{index}", Op::provable::<Event>()),
        ("GET /api/v1/members", Op::list::<Record<Organisation>>(LIST)),
        ("GET /api/v1/members/{id}", Op::record::<Organisation>().id(Id::Name)),
        ("GET /api/v1/accounts", Op::list::<Record<Account>>(LIST)),
        ("GET /api/v1/accounts/{id}", Op::versioned::<AccountRecord>()),
        ("GET /api/v1/datasets", Op::list::<Record<Dataset>>(LIST)),
        ("GET /api/v1/datasets/{id}", Op::record::<Dataset>()),
        ("GET /api/v1/consents", Op::list::<Record<Consent>>(LIST)),
        ("GET /api/v1/consents/{id}", Op::record::<Consent>()),
        ("GET /api/v1/contracts", Op::list::<Record<Contract>>(LIST)),
        ("GET /api/v1/contracts/{id}", Op::record::<Contract>()),
        ("GET /api/v1/contracts/{id}/title", Op::json::<ContractTitle>()),
        ("GET /api/v1/contracts/{id}/plan", Op::json::<ContractPlan>()),
        ("GET /api/v1/datasets/{id}/plan", Op::json::<ContractPlan>()),
        ("GET /api/v1/contracts/{id}/assumptions", Op::record::<Assumptions>()),
        ("GET /api/v1/requests/{id}/project", Op::record::<Project>()),
        ("GET /api/v1/releases/{id}/deliveries", Op::record::<Deliveries>()),
        ("POST /api/v1/plans/{id}", Op::json::<Empty>().takes::<ContractPlan>()),
        ("GET /api/v1/requests", Op::list::<RequestRecord>(REQUESTS)),
        ("GET /api/v1/requests/{id}", Op::versioned::<RequestRecord>()),
        ("POST /api/v1/forecasts", Op::json::<Forecast>().takes::<ForecastRequest>()),
        ("GET /api/v1/releases", Op::list::<Record<Release>>(LIST)),
        ("GET /api/v1/releases/{id}", Op::record::<Release>()),
        ("GET /api/v1/jobs", Op::list::<Record<Job>>(PLACES)),
        (
            "GET /api/v1/members/{id}/jobs",
            Op::list::<Record<Job>>(&["from", "to", "limit", "cursor-place"]).id(Id::Name),
        ),
        ("GET /api/v1/sources", Op::list::<Source>(&[])),
        ("GET /api/v1/jobs/{id}", Op::record::<Job>()),
        ("GET /api/v1/jobs/{id}/question", Op::record::<JobQuestion>()),
        ("GET /api/v1/jobs/{id}/answer", Op::bytes(SEALED).without_query()),
        ("POST /api/v1/releases/{id}/download-keys", Op::json::<DownloadKeys>()),
        ("GET /api/v1/accesses/{id}/zip", Op::text(crate::downloads::ZIP)),
        ("POST /api/v1/answer-keys", Op::json::<AnswerKey>().takes::<AnswerKeyRequest>()),
        (
            "GET /api/v1/jobs/{id}/result",
            Op::json::<Map<String, Value>>().with(&["answer-format", "answer-lang"]),
        ),
        ("GET /api/v1/requests/{id}/previews", Op::json::<Previews>()),
        ("POST /api/v1/previews", Op::json::<Previews>().takes::<DraftContract>()),
        ("GET /api/v1/requests/{id}/counts", Op::list::<CohortCount>(&[])),
        ("GET /api/v1/jobs/{id}/review", Op::json::<HeldAnswer>()),
        (
            "GET /api/v1/job-reviews",
            Op::list::<Record<Job>>(&["from", "to", "limit", "cursor-place"]),
        ),
        ("GET /api/v1/overview", Op::json::<Overview>().with(&["party", "month"])),
        (
            "GET /api/v1/overview/events",
            Op::list::<CountedEvent>(&["activity", "party", "sender", "recipient"])
                .with(&["month", "limit", "cursor"]),
        ),
        ("GET /api/v1/small-selections", Op::list::<SmallSelections>(&[])),
        ("GET /api/v1/accesses", Op::list::<Record<Access>>(LIST)),
        ("GET /api/v1/accesses/{id}", Op::record::<Access>()),
        ("GET /api/v1/challenges", Op::list::<Record<Challenge>>(LIST)),
        ("GET /api/v1/challenges/{id}", Op::record::<Challenge>()),
        ("GET /api/v1/incidents", Op::list::<Record<Incident>>(LIST)),
        ("GET /api/v1/incidents/{id}", Op::record::<Incident>()),
        ("GET /api/v1/cases", Op::list::<CaseFile>(&[])),
        ("POST /api/v1/cases", Op::json::<CaseFile>().takes::<CaseRevision>()),
        ("GET /api/v1/cases/{id}", Op::json::<CaseFile>()),
        (
            "GET /api/v1/releases/{id}/patients",
            Op::json::<BTreeMap<String, Option<medveil_ledger::AccountId>>>().with(&["version"]),
        ),
        ("GET /api/v1/backups", Op::list::<Backup>(&[])),
        ("GET /api/v1/staff", Op::list::<StaffAccount>(&["organisation"])),
        ("POST /api/v1/staff/{id}", Op::json::<Empty>().takes::<Person>()),
        (
            "GET /api/v1/alerts",
            Op::list::<Alert>(&["alert-status", "rule", "alert-about", "limit", "cursor"]),
        ),
        ("GET /api/v1/alerts/{id}", Op::json::<AlertDetail>()),
        ("POST /api/v1/alerts/{id}/acknowledge", Op::json::<AlertDetail>()),
        ("POST /api/v1/alerts/{id}/dismiss", Op::json::<AlertDetail>().takes::<Dismissal>()),
        ("GET /api/v1/certificates", Op::list::<Record<Certificate>>(LIST)),
        ("GET /api/v1/certificates/{id}", Op::record::<Certificate>()),
        ("GET /api/v1/issuers", Op::list::<Record<Issuer>>(LIST)),
        ("GET /api/v1/issuers/{id}", Op::record::<Issuer>()),
        ("GET /api/v1/patients", Op::list::<Record<Patient>>(PLACES)),
        ("GET /api/v1/patients/{id}", Op::record::<Patient>()),
        ("GET /api/v1/patients/{id}/consents", Op::provable::<PatientConsents>()),
        ("GET /api/v1/decisions", Op::list::<Event>(PLACES).with(&["account", "about"])),
        ("GET /api/v1/decisions/{height}/{index}", Op::provable::<Event>()),
        ("GET /api/v1/budgets", Op::list::<Record<Budget>>(LIST)),
        ("GET /api/v1/budgets/{kind}/{id}", Op::record::<Budget>().id(Id::OfKind)),
        ("GET /api/v1/tariffs", Op::list::<Record<Tariff>>(PLACES)),
        ("GET /api/v1/tariffs/{id}", Op::versioned::<TariffRecord>()),
        ("GET /api/v1/settlements", Op::list::<Record<Settlement>>(PLACES)),
        ("GET /api/v1/settlements/{id}", Op::record::<Settlement>()),
        ("GET /api/v1/patients/{id}/recorded", Op::json::<register::RecordedDecisions>()),
        ("GET /api/v1/patients/{id}/releases", Op::list::<Inclusion>(&[])),
        ("GET /api/v1/requests/{id}/summary", Op::json::<StudySummary>()),
        ("POST /api/v1/front-desk/lookups", Op::json::<PatientFile>().takes::<PatientLookup>()),
        ("POST /api/v1/front-desk/forms", Op::json::<PaperOutcome>().takes::<PaperForm>()),
        (
            "POST /api/v1/front-desk/invitations",
            Op::json::<PatientInvitation>().takes::<PatientLookup>(),
        ),
        (
            "POST /api/v1/care/referrals",
            Op::json::<care::ReferralSlip>().takes::<care::ReferralRequest>(),
        ),
        ("POST /api/v1/care/claims", Op::json::<care::Referral>().takes::<care::ReferralCode>()),
        ("POST /api/v1/care/views", Op::json::<care::CareView>().takes::<care::Referral>()),
        (
            "POST /api/v1/care/summaries",
            Op::text("application/fhir+json").takes::<care::ReferralCode>(),
        ),
        ("GET /api/v1/accesses/{id}/view", Op::json::<care::ViewedRelease>()),
        ("POST /internal/v1/care", Op::bytes(SEALED).takes_bytes("A query of a referral, in JSON")),
        ("GET /api/v1/patients/{id}/earnings", Op::json::<Earnings>()),
        ("GET /api/v1/sandboxes", Op::list::<Record<Supervision>>(PLACES)),
        ("GET /api/v1/sandboxes/{id}", Op::versioned::<SandboxRecord>()),
        ("GET /api/v1/export-rule", Op::record::<Regime>()),
        ("GET /api/v1/exports", Op::list::<Record<Filing>>(PLACES)),
        ("GET /api/v1/exports/{id}", Op::record::<Filing>()),
        ("GET /api/v1/members/{id}/outflow", Op::versioned::<OutflowRecord>().id(Id::Name)),
        ("GET /api/v1/destructions", Op::list::<Record<Destruction>>(PLACES)),
        ("GET /api/v1/destructions/{kind}/{id}", Op::record::<Destruction>().id(Id::OfKind)),
        ("GET /api/v1/custody", Op::list::<Record<Custody>>(LIST)),
        ("GET /api/v1/custody/{id}", Op::record::<Custody>()),
        ("GET /api/v1/key-requests", Op::list::<Record<KeyRequest>>(PLACES)),
        ("GET /api/v1/key-requests/{id}", Op::record::<KeyRequest>()),
        ("GET /api/v1/key-requests/{id}/partials", Op::provable::<Partials>()),
        ("GET /api/v1/partials/{id}", Op::record::<Partial>()),
        ("GET /api/v1/offers", Op::list::<Record<Offer>>(PLACES)),
        ("GET /api/v1/offers/{id}", Op::record::<Offer>()),
        ("GET /api/v1/members/{id}/credential-key", Op::record::<CredentialKey>().id(Id::Name)),
        ("GET /api/v1/state/{key}", Op::provable::<StateValue>()),
        ("GET /api/v1/committee", Op::json::<Committee>().without_query()),
        ("GET /api/v1/studies", Op::list::<Study>(&[])),
        ("GET /api/v1/studies/{id}", Op::json::<Study>()),
        (
            "POST /api/v1/studies/{id}/evaluations",
            Op::bytes(EVALUATION).with(&["organisation"]).takes_bytes(GRANTED),
        ),
        ("POST /internal/v1/studies/{id}/evaluations", Op::bytes(EVALUATION).takes_bytes(GRANTED)),
        ("GET /api/v1/proposals", Op::list::<Record<Proposal>>(LIST)),
        ("GET /api/v1/proposals/{id}", Op::versioned::<ProposalRecord>().id(Id::Number)),
        ("GET /api/v1/validators", Op::list::<Record<ValidatorSet>>(&["limit", "cursor"])),
        ("GET /api/v1/validators/{epoch}", Op::record::<ValidatorSet>()),
        ("GET /api/v1/parameters", Op::list::<Record<Parameters>>(&["limit", "cursor"])),
        ("GET /api/v1/parameters/current", Op::record::<Parameters>()),
        ("GET /api/v1/audits", Op::list::<AuditEntry>(PLACES).with(&["account", "object"])),
        (
            "GET /api/v1/audits/{kind}/{id}",
            Op::versioned::<Trail>()
                .or::<WithProof<Record<TrailEntry>>>(200)
                .with(&["limit", "cursor"])
                .id(Id::OfKind),
        ),
        ("GET /api/v1/audits/challenges/{id}/openings", Op::bytes(SEALED).without_query()),
        ("GET /api/v1/custody/{id}/{version}/manifest", Op::bytes(MANIFEST).with(&["request"])),
        (
            "PUT /api/v1/custody/{id}/{version}/manifest",
            Op::json::<Vec<Offered>>().with(&["label"]).takes_bytes(MANIFEST),
        ),
        (
            "GET /api/v1/custody/{id}/{version}/holders",
            Op::json::<BTreeMap<u8, Option<OrganisationId>>>().with(&["request"]),
        ),
        ("GET /api/v1/custody/{id}/{version}/health", Op::json::<ObjectHealth>()),
        ("POST /api/v1/custody/{id}/{version}/check", Op::json::<CheckResults>()),
        (
            "GET /api/v1/custody/{id}/{version}/{shard}/{segment}",
            Op::bytes(SEGMENT).with(&["range-from", "range-to", "request"]),
        ),
        (
            "PUT /api/v1/custody/{id}/{version}/{shard}/{segment}",
            Op::json::<Empty>().takes_bytes(SEGMENT),
        ),
        ("GET /internal/v1/custody/{id}/{version}/manifest", Op::bytes(MANIFEST)),
        (
            "PUT /internal/v1/custody/{id}/{version}/manifest",
            Op::json::<Empty>().with(&["label"]).takes_bytes(MANIFEST),
        ),
        ("POST /internal/v1/custody/{id}/{version}/check", Op::json::<ShardCheck>()),
        ("GET /internal/v1/custody/{id}/{version}/{shard}", Op::json::<BTreeSet<u64>>()),
        (
            "GET /internal/v1/custody/{id}/{version}/{shard}/{segment}",
            Op::bytes(SEGMENT).with(&["range-from", "range-to"]),
        ),
        (
            "PUT /internal/v1/custody/{id}/{version}/{shard}/{segment}",
            Op::json::<Empty>().takes_bytes(SEGMENT),
        ),
        ("GET /internal/v1/jobs/{id}/{message}", Op::bytes(SEALED)),
        ("GET /api/v1/plans/{id}", Op::bytes(PLAN)),
        ("PUT /api/v1/plans/{id}", Op::json::<Empty>().takes_bytes(PLAN)),
        ("GET /internal/v1/plans/{id}", Op::bytes(PLAN)),
        ("GET /internal/v1/requests/{id}/previews", Op::json::<Previews>()),
        ("GET /api/v1/members/{id}/staff", Op::list::<StaffAccount>(&[]).id(Id::Name)),
        ("PUT /api/v1/staff/{id}", Op::json::<Empty>().takes::<Person>()),
        (
            "GET /api/v1/catalogue",
            Op::list::<CatalogueEntry>(&["q", "year", "organisation", "limit", "cursor"]),
        ),
        ("GET /api/v1/catalogue/{id}", Op::json::<CatalogueEntry>()),
        ("GET /api/v1/requests/{id}/dossier", Op::json::<Dossier>()),
        ("GET /api/v1/requests/{id}/documents/{digest}", Op::bytes(DOCUMENT).with(&["content"])),
        ("PUT /api/v1/documents/{id}", Op::json::<Empty>().takes_bytes(DOCUMENT)),
        ("POST /api/v1/documents", Op::json::<Empty>().takes::<EncodedDocument>()),
        ("GET /api/v1/documents/{id}", Op::json::<EncodedDocument>()),
        (
            "POST /internal/v1/documents/{id}",
            Op::bytes(SEALED).takes::<document::DocumentRequest>(),
        ),
        ("GET /fhir/metadata", Op::fhir("FhirCapabilityStatement").with(&["fhir-mode"])),
        ("GET /fhir/Consent", Op::fhir_search(&["fhir-patient"])),
        ("POST /fhir/Consent", Op::fhir_create("FhirSignedConsent", "FhirConsent").repeatable()),
        ("GET /fhir/Consent/{id}", Op::fhir("FhirConsent")),
        (
            "GET /fhir/AuditEvent",
            Op::fhir_search(&["fhir-patient", "fhir-date", "fhir-entity", "fhir-identifier"]),
        ),
        ("GET /fhir/AuditEvent/{id}", Op::fhir("FhirAuditEvent").id(Id::Place)),
        ("GET /fhir/Provenance", Op::fhir_search(&[])),
        ("GET /fhir/Provenance/{id}", Op::fhir("FhirProvenance")),
        ("GET /beacon", Op::beacon("BeaconAnswer")),
        ("GET /beacon/info", Op::beacon("BeaconAnswer")),
        ("GET /beacon/configuration", Op::beacon("BeaconAnswer")),
        ("GET /beacon/entry_types", Op::beacon("BeaconAnswer")),
        ("GET /beacon/map", Op::beacon("BeaconAnswer")),
        (
            "GET /beacon/filtering_terms",
            Op::beacon("BeaconAnswer").with(&["beacon-skip", "beacon-limit"]),
        ),
        ("GET /beacon/service-info", Op::beacon("BeaconService")),
        (
            "GET /beacon/datasets",
            Op::beacon("BeaconAnswer")
                .with(&["beacon-filters", "beacon-granularity", "beacon-test"])
                .with(&["beacon-skip", "beacon-limit"]),
        ),
    ]
}
