//! An [HL7 FHIR R4](https://hl7.org/fhir/R4/) facade over the ledger.
//!
//! | resource | of the ledger |
//! |---|---|
//! | `Consent` | a consent; the patient is a handle |
//! | `AuditEvent` | a decision on a request, an access or a release |
//! | `Provenance` | how a release was made |
//!
//! The ledger has no patients' data, so there are no `Patient` or `Observation` resources. Handles,
//! organisations and other objects are logical references: an identifier under `urn:medveil:`.
//!
//! The handlers report errors like all others. [`with_outcomes`] turns every error of these paths
//! into an `OperationOutcome`, also those of the common middleware.

mod audit_events;
mod codes;
mod consent_creation;
mod consents;
mod metadata;
mod outcome;
mod posted_search;
mod provenances;
mod resource;
mod search;

use axum::{Router, routing::get};

use crate::app::App;

pub(crate) use outcome::with_outcomes;
pub(crate) use posted_search::search_as_get;
pub(crate) use resource::origin;

/// The routes of the facade.
pub(crate) fn routes() -> Router<App> {
    Router::new()
        .route("/fhir/metadata", get(metadata::get))
        .route("/fhir/Consent", get(consents::search).post(consent_creation::post))
        .route("/fhir/Consent/{id}", get(consents::read))
        .route("/fhir/AuditEvent", get(audit_events::search))
        .route("/fhir/AuditEvent/{id}", get(audit_events::read))
        .route("/fhir/Provenance", get(provenances::search))
        .route("/fhir/Provenance/{id}", get(provenances::read))
}
