//! Refusals, which are named reasons with the compared values.
//!
//! Each module that can refuse has its own enum, made by [`refusals!`](crate::refusal). A variant
//! is a fact, its name is for programs (`governance.already_voted`), and its message is for people.
//! Receipts and events contain it as a [`Refusal`].

use std::borrow::Cow;
use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize, Serializer, ser::SerializeMap};

use crate::id::{OrganisationId, Slug};

/// A reason that programs can recognise.
pub trait Named: fmt::Display {
    /// The name for programs, `module.reason`. It keeps its meaning forever.
    fn name(&self) -> &'static str;

    /// The reason in Chinese, without the values.
    fn chinese(&self) -> &'static str;

    /// The compared values.
    fn facts(&self) -> Vec<Fact>;
}

/// The registration of a reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reason {
    /// The name for programs.
    pub name: &'static str,
    /// The rule behind it, as `ID: text`.
    pub rule: &'static str,
    /// The reason in Chinese, without the values.
    pub zh: &'static str,
}

/// Every reason that the ledger can give, by module.
pub const CATALOGUE: &[&[Reason]] = &[
    crate::signature::SignatureRefusal::ALL,
    crate::execute::Inadmissible::ALL,
    crate::role::AuthorityRefusal::ALL,
    crate::state::account::KeySetRefusal::ALL,
    crate::action::account_create::AccountRefusal::ALL,
    crate::measure::OrganisationRefusal::ALL,
    crate::governance::GovernanceRefusal::ALL,
    crate::state::validators::SeatRefusal::ALL,
    crate::state::parameters::ParameterRefusal::ALL,
    crate::state::freeze::FreezeRefusal::ALL,
    crate::action::dataset_register::DatasetRefusal::ALL,
    crate::action::dataset_update::UpdateRefusal::ALL,
    crate::action::audit_notarise::AuditRefusal::ALL,
    crate::state::patient::PatientRefusal::ALL,
    crate::state::consent::ConsentRefusal::ALL,
    crate::state::register::RegisterRefusal::ALL,
    crate::terms::TermsRefusal::ALL,
    crate::state::contract::ContractRefusal::ALL,
    crate::state::assumptions::AssumptionRefusal::ALL,
    crate::policy::PolicyRefusal::ALL,
    crate::decision::DecisionRefusal::ALL,
    crate::state::request::RequestRefusal::ALL,
    crate::state::release::ReleaseRefusal::ALL,
    crate::state::access::AccessRefusal::ALL,
    crate::state::project::ProjectRefusal::ALL,
    crate::state::term_extension::ExtensionRefusal::ALL,
    crate::state::care::CareRefusal::ALL,
    crate::state::tariff::TariffRefusal::ALL,
    crate::state::book::PaymentRefusal::ALL,
    crate::state::settlement::SettlementRefusal::ALL,
    crate::state::sandbox::SandboxRefusal::ALL,
    crate::state::export::ExportRefusal::ALL,
    crate::state::hosting::HostingRefusal::ALL,
    crate::state::job::JobRefusal::ALL,
    crate::state::challenge::ChallengeRefusal::ALL,
    crate::state::opening_quota::QuotaRefusal::ALL,
    crate::state::destruction::DestructionRefusal::ALL,
    crate::state::incident::IncidentRefusal::ALL,
    crate::state::custody::CustodyRefusal::ALL,
    crate::state::study::StudyRefusal::ALL,
    crate::state::certificate::CertificateRefusal::ALL,
    crate::state::issuer::IssuerRefusal::ALL,
    crate::state::credential::CredentialRefusal::ALL,
    crate::state::offer::ProofRefusal::ALL,
    crate::passkeys::OriginRefusal::ALL,
    crate::genesis::GenesisRefusal::ALL,
];

/// The refusal of an action, as recorded in receipts.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Refusal {
    /// The name for programs: `governance.already_voted`.
    pub name: Cow<'static, str>,
    /// The compared values.
    #[serde(serialize_with = "as_map", deserialize_with = "crate::facts::from_map")]
    #[cfg_attr(feature = "schema", schemars(with = "crate::Facts"))]
    pub facts: Vec<Fact>,
}

impl Refusal {
    /// The record of a reason.
    pub fn of(reason: &impl Named) -> Self {
        Refusal { name: Cow::Borrowed(reason.name()), facts: reason.facts() }
    }

    /// The value of a fact.
    pub fn fact(&self, name: &str) -> Option<&FactValue> {
        self.facts.iter().find(|fact| fact.name == name).map(|fact| &fact.value)
    }
}

impl fmt::Display for Refusal {
    /// `governance.already_voted (proposal 3, at 17)`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        for (index, fact) in self.facts.iter().enumerate() {
            write!(f, "{}{} {}", if index == 0 { " (" } else { ", " }, fact.name, fact.value)?;
        }
        if self.facts.is_empty() { Ok(()) } else { f.write_str(")") }
    }
}

/// A named value in refusals and events.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Fact {
    /// Its name.
    pub name: Cow<'static, str>,
    /// The value.
    pub value: FactValue,
}

/// A value that may be public. The ledger contains no patients' values.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum FactValue {
    /// A count, a height, a version.
    Number(u64),
    /// A name from a vocabulary, or a slug.
    Text(Cow<'static, str>),
    /// An id or a digest.
    Bytes([u8; 32]),
}

impl fmt::Display for FactValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FactValue::Number(number) => number.fmt(f),
            FactValue::Text(text) => text.fmt(f),
            FactValue::Bytes(bytes) => hex::encode(bytes).fmt(f),
        }
    }
}

impl Serialize for FactValue {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        match self {
            FactValue::Number(number) => s.serialize_u64(*number),
            FactValue::Text(text) => s.serialize_str(text),
            FactValue::Bytes(bytes) => s.serialize_str(&hex::encode(bytes)),
        }
    }
}

/// Facts as one JSON object.
pub(crate) fn as_map<S: Serializer>(facts: &[Fact], s: S) -> Result<S::Ok, S::Error> {
    let mut map = s.serialize_map(Some(facts.len()))?;
    for fact in facts {
        map.serialize_entry(&fact.name, &fact.value)?;
    }
    map.end()
}

/// A fact.
pub fn fact(name: &'static str, value: impl Into<FactValue>) -> Fact {
    Fact { name: Cow::Borrowed(name), value: value.into() }
}

impl From<u64> for FactValue {
    fn from(number: u64) -> Self {
        FactValue::Number(number)
    }
}

impl From<u32> for FactValue {
    fn from(number: u32) -> Self {
        FactValue::Number(number.into())
    }
}

impl From<usize> for FactValue {
    fn from(number: usize) -> Self {
        FactValue::Number(number as u64)
    }
}

impl From<&'static str> for FactValue {
    fn from(text: &'static str) -> Self {
        FactValue::Text(Cow::Borrowed(text))
    }
}

impl From<String> for FactValue {
    fn from(text: String) -> Self {
        FactValue::Text(Cow::Owned(text))
    }
}

impl From<[u8; 32]> for FactValue {
    fn from(bytes: [u8; 32]) -> Self {
        FactValue::Bytes(bytes)
    }
}

impl From<OrganisationId> for FactValue {
    fn from(organisation: OrganisationId) -> Self {
        FactValue::Text(Cow::Owned(organisation.to_string()))
    }
}

impl From<Slug> for FactValue {
    fn from(slug: Slug) -> Self {
        FactValue::Text(Cow::Owned(slug.to_string()))
    }
}

/// Makes an enum of [reasons](medveil_words::reasons) that receipts can record: their values are
/// facts, and the rule behind each is in the [`CATALOGUE`].
macro_rules! refusals {
    (
        $(#[$meta:meta])*
        pub enum $enum:ident in $module:literal {
            $(
                $(#[doc = $doc:literal])+
                $variant:ident { $($field:ident: $type:ty),* $(,)? } = $name:literal,
                    $en:literal, $zh:literal;
            )*
        }
    ) => {
        medveil_words::reasons! {
            $(#[$meta])*
            pub enum $enum {
                $(
                    $(#[doc = $doc])+
                    $variant {
                        $(#[doc = concat!("The fact `", stringify!($field), "`.")] $field: $type),*
                    } = concat!($module, ".", $name), $en, $zh;
                )*
            }
        }

        impl std::fmt::Display for $enum {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(&self.words().en)
            }
        }

        impl std::error::Error for $enum {}

        impl $enum {
            /// Every reason, in the order of declaration.
            pub const ALL: &[$crate::refusal::Reason] = &[$($crate::refusal::Reason {
                name: concat!($module, ".", $name),
                rule: concat!($($doc),+),
                zh: $zh,
            }),*];
        }

        impl $crate::refusal::Named for $enum {
            fn name(&self) -> &'static str {
                $enum::name(self)
            }

            fn chinese(&self) -> &'static str {
                match self { $($enum::$variant { .. } => $zh),* }
            }

            fn facts(&self) -> Vec<$crate::refusal::Fact> {
                match self {
                    $($enum::$variant { $($field),* } => {
                        vec![$($crate::refusal::fact(stringify!($field), $field.clone())),*]
                    })*
                }
            }
        }
    };
}

pub(crate) use refusals;
