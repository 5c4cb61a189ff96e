//! Paper forms and invitations at a hospital's front desk.
//!
//! A record number identifies a patient, so it travels only in request bodies.

use medveil_ledger::vocabulary::{DataClass, Purpose};
use medveil_ledger::{AccountId, Digest, OrganisationId};
use serde::{Deserialize, Serialize};

use crate::SessionToken;
use crate::choices::Choices;
use crate::message::messages;
use crate::register::RecordedDecision;

/// A staff account may issue enrolment codes while the latest note on it by an administrator of
/// its hospital has these details. Notes by anyone else have no effect.
pub const MAY_INVITE: Digest = Digest(*b"medveil/front-desk/may-invite/v1");

/// How a fact on an ID card compares with the hospital's records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum CardMatch {
    /// The records do not have this fact.
    #[default]
    Unavailable,
    /// They have it, and the request does not.
    NotGiven,
    /// They agree.
    Same,
    /// They have another value.
    Different,
}

messages! {
    /// Names a patient.
    #[derive(Default)]
    pub struct PatientLookup {
        /// The patient's id in the hospital's datasets.
        pub record: String,
        /// The name on the patient's ID card, to compare with the records.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        pub name: String,
        /// The birth date on it, as `YYYY-MM-DD`.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        pub birth_date: String,
    }

    /// How an ID card compares with the records, whose values are never sent.
    #[derive(Copy, Default, PartialEq, Eq)]
    pub struct CardCheck {
        pub name: CardMatch,
        pub birth_date: CardMatch,
    }

    /// Takes back a form that the front desk has recorded by mistake.
    #[serde(deny_unknown_fields)]
    pub struct FormUndo {
        /// The id under which it was recorded.
        pub record: String,
        /// The `id` of the form.
        pub decision: Digest,
    }

    /// What the hospital has on file for a patient.
    pub struct PatientFile {
        /// Whether a dataset has the patient; `null` if some datasets cannot be read.
        pub known: Option<bool>,
        /// The patient's handle, once they have enrolled under one of their numbers.
        pub account: Option<AccountId>,
        /// Whether they have signed decisions online, which take precedence.
        pub decides_online: bool,
        /// The recorded decisions, newest first.
        pub decisions: Vec<RecordedDecision>,
        /// The person's decisions under all their numbers, on paper and online.
        #[serde(default)]
        pub choices: Choices,
        /// Whether the person has an enrolment code that can still be cancelled, used or not.
        #[serde(default)]
        pub may_cancel_code: bool,
        #[serde(default)]
        pub card: CardCheck,
    }

    /// A signed paper form. Empty members mean the same as in `medveil consent import`.
    #[derive(Default)]
    #[serde(default, deny_unknown_fields)]
    pub struct PaperForm {
        /// The patient's id in the hospital's datasets.
        pub record: String,
        /// `consent`, `objection` or `withdrawal`.
        pub decision: String,
        pub date: String,
        /// The form's version.
        pub form: String,
        /// The SHA-256 of its scan.
        pub digest: Option<Digest>,
        pub purposes: Vec<Purpose>,
        pub classes: Vec<DataClass>,
        /// The only organisation that the form concerns, as in a referral.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub recipient: Option<OrganisationId>,
        /// Whether a consent includes commercial use.
        pub commercial: bool,
        /// The last valid day.
        pub until: String,
        /// Whether to replace broader consents. Required if there are any.
        pub replace: Option<bool>,
        /// Records the form even if the patient is not found in a dataset.
        pub allow_unknown: bool,
    }

    /// The result of submitting a paper form.
    pub struct PaperOutcome {
        /// False if a member is invalid, or the form needs `replace` or `allow_unknown`.
        pub recorded: bool,
        /// The invalid field, named like the columns of `medveil consent import`.
        pub invalid: Option<String>,
        /// Earlier consents that permit more, and hold unless they are replaced.
        pub broader: Vec<RecordedDecision>,
        /// Decisions that override this form, wholly or in part.
        pub prevailing: Vec<RecordedDecision>,
        /// The form as the register has it, once it is recorded.
        #[serde(default)]
        pub decision: Option<RecordedDecision>,
        pub file: PatientFile,
    }

    /// An invitation to enrol. Anyone who has the code can enrol as the patient.
    pub struct PatientInvitation {
        pub code: SessionToken,
        /// The page that accepts the code, also as its URL fragment.
        pub page: String,
        pub until_ms: u64,
    }
}
