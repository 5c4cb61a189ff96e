//! Reads the responses of a released node.
//!
//! Each line of `responses-0.2.txt` has a route and what version 0.2 answered there after
//! `medveil demo --tour`. Lists are cut to one item.

mod documents;

use medveil_ledger::state::{
    access::Access, budget::Budget, challenge::Challenge, consent::Consent, contract::Contract,
    credential::CredentialKey, custody::Custody, custody::KeyRequest, custody::Partial,
    dataset::Dataset, destruction::Destruction, export::Filing, export::Regime, incident::Incident,
    job::Job, job::JobQuestion, offer::Offer, organisation::Organisation, parameters::Parameters,
    patient::Patient, release::Release, settlement::Settlement, validators::ValidatorSet,
};
use medveil_protocol::*;
use serde::{Serialize, de::DeserializeOwned};

#[test]
fn responses_of_version_0_2_are_read_and_written_back_byte_for_byte() {
    let responses = std::fs::read_to_string("tests/protocol/responses-0.2.txt").unwrap();
    assert!(!responses.is_empty());
    for line in responses.lines() {
        let (route, json) = line.split_once(' ').unwrap();
        let round_trip = codec(route);
        assert_eq!(round_trip(json).as_deref(), Ok(json), "{route}");
        let extended = json.replacen('{', r#"{"added_later":1,"#, 1);
        assert_eq!(round_trip(&extended).as_deref(), Ok(json), "{route} with a new member");
    }
}

#[test]
fn debug_output_hides_the_token_of_a_session() {
    let json = r#"{"account":null,"roles":[],"trusted":false,"token":"s3cret","until_ms":1}"#;
    let session: Session = serde_json::from_str(json).unwrap();
    assert_eq!(session.token.expose_secret(), "s3cret");
    assert!(!format!("{session:?}").contains("s3cret"));
}

fn round_trip<T: DeserializeOwned + Serialize>(json: &str) -> Result<String, String> {
    serde_json::from_str::<T>(json)
        .and_then(|typed| serde_json::to_string(&typed))
        .map_err(|error| error.to_string())
}

fn codec(route: &str) -> fn(&str) -> Result<String, String> {
    match route {
        "/healthz" => round_trip::<Liveness>,
        "/readyz" => round_trip::<Problem>,
        "/api/v1/status" => round_trip::<NodeStatus>,
        "/api/v1/sessions/current" => round_trip::<Visitor>,
        "/api/v1/transactions" => round_trip::<List<Transaction>>,
        "/api/v1/transactions/{id}" => round_trip::<Transaction>,
        "/api/v1/blocks" => round_trip::<List<BlockSummary>>,
        "/api/v1/blocks/{height}" => round_trip::<Block>,
        "/api/v1/events" => round_trip::<List<Event>>,
        "/api/v1/events/{height}/{index}" => round_trip::<Event>,
        "/api/v1/members/{id}" => round_trip::<Record<Organisation>>,
        "/api/v1/accounts/{id}" => round_trip::<AccountRecord>,
        "/api/v1/datasets" => round_trip::<List<Record<Dataset>>>,
        "/api/v1/datasets/{id}" => round_trip::<Record<Dataset>>,
        "/api/v1/sources" => round_trip::<List<Source>>,
        "/api/v1/consents/{id}" => round_trip::<Record<Consent>>,
        "/api/v1/contracts/{id}" => round_trip::<Record<Contract>>,
        "/api/v1/requests" => round_trip::<List<RequestRecord>>,
        "/api/v1/requests/{id}" => round_trip::<RequestRecord>,
        "/api/v1/releases/{id}" => round_trip::<Record<Release>>,
        "/api/v1/jobs/{id}" => round_trip::<Record<Job>>,
        "/api/v1/jobs/{id}/question" => round_trip::<Record<JobQuestion>>,
        "/api/v1/accesses/{id}" => round_trip::<Record<Access>>,
        "/api/v1/challenges/{id}" => round_trip::<Record<Challenge>>,
        "/api/v1/incidents/{id}" => round_trip::<Record<Incident>>,
        "/api/v1/alerts" => round_trip::<List<Alert>>,
        "/api/v1/alerts/{id}" => round_trip::<AlertDetail>,
        "/api/v1/patients/{id}" => round_trip::<Record<Patient>>,
        "/api/v1/patients/{id}/consents" => round_trip::<PatientConsents>,
        "/api/v1/budgets" => round_trip::<List<Record<Budget>>>,
        "/api/v1/budgets/{kind}/{id}" => round_trip::<Record<Budget>>,
        "/api/v1/tariffs/{id}" => round_trip::<TariffRecord>,
        "/api/v1/settlements/{id}" => round_trip::<Record<Settlement>>,
        "/api/v1/patients/{id}/earnings" => round_trip::<Earnings>,
        "/api/v1/sandboxes/{id}" => round_trip::<SandboxRecord>,
        "/api/v1/export-rule" => round_trip::<Record<Regime>>,
        "/api/v1/exports/{id}" => round_trip::<Record<Filing>>,
        "/api/v1/destructions/{kind}/{id}" => round_trip::<Record<Destruction>>,
        "/api/v1/custody/{id}" => round_trip::<Record<Custody>>,
        "/api/v1/key-requests/{id}" => round_trip::<Record<KeyRequest>>,
        "/api/v1/key-requests/{id}/partials" => round_trip::<Partials>,
        "/api/v1/partials/{id}" => round_trip::<Record<Partial>>,
        "/api/v1/offers/{id}" => round_trip::<Record<Offer>>,
        "/api/v1/members/{id}/credential-key" => round_trip::<Record<CredentialKey>>,
        "/api/v1/state/{key}" => round_trip::<StateValue>,
        "/api/v1/committee" => round_trip::<Committee>,
        "/api/v1/proposals/{id}" => round_trip::<ProposalRecord>,
        "/api/v1/validators/{epoch}" => round_trip::<Record<ValidatorSet>>,
        "/api/v1/parameters/current" => round_trip::<Record<Parameters>>,
        "/api/v1/audits" => round_trip::<List<AuditEntry>>,
        "/api/v1/audits/{kind}/{id}" => round_trip::<Trail>,
        _ => panic!("{route} has no type"),
    }
}
