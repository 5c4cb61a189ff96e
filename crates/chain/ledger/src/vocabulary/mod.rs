//! The words of consents, contracts and requests, and the comparisons between them.
//!
//! | words | from |
//! |---|---|
//! | [`Purpose`] | GA4GH Data Use Ontology, release 2021-02-23; uses in Chinese law |
//! | [`Condition`] | the modifiers of the same ontology |
//! | [`DataClass`] | our own classes, after FHIR's resources |
//! | [`Disease`] | the chapters of ICD-10 |
//! | [`Recipients`] | roles and names of organisations |
//! | [`Provision`] | one rule of a consent, after FHIR R4 `Consent.provision` |
//!
//! No word of a consent or a request names a disease, because it must not reveal a patient's.

pub mod condition;
pub mod data_class;
pub mod disease;
pub mod provision;
pub mod purpose;
pub mod recipients;

pub use condition::Condition;
pub use data_class::{DataClass, DataClasses};
pub use disease::{Disease, Diseases};
pub use provision::{Commerce, Effect, Provision, Provisions, StudyId, Use};
pub use purpose::{Purpose, Purposes};
pub use recipients::Recipients;
