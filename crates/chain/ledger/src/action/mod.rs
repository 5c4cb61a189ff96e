//! Actions, the requests that transactions contain. Each has its own file.
//!
//! An action is decoded from its bytes. `verify` checks it alone, and `execute` changes the state.
//! Each action is registered once by its [`ActionSpec`]. The documentation, the help and the check
//! of authority use this registration. `docs/dev/extending.md` explains how to add an
//! action.

pub mod access_request;
pub mod account_close;
pub mod account_create;
pub mod account_set_keys;
pub mod audit_answer;
pub mod audit_challenge;
pub mod audit_notarise;
pub mod audit_verdict;
pub mod budget_set;
pub mod care_open;
pub mod certificate_register;
pub mod certificate_revoke;
pub mod committee_post;
pub mod consent_grant;
pub mod consent_narrow;
pub mod consent_record;
pub mod consent_withdraw;
pub mod contract_allow_summaries;
pub mod contract_assume;
pub mod contract_classify;
pub mod contract_countersign;
pub mod contract_extend;
pub mod contract_host;
pub mod contract_publish;
pub mod contract_publish_with_policy;
pub mod contract_require_signatures;
pub mod contract_set_standing;
pub mod credential_publish_key;
pub mod credential_revoke;
pub mod custody_post_partial;
pub mod custody_register;
pub mod custody_report_partial;
pub mod custody_request_key;
pub mod custody_retire;
pub mod dataset_register;
pub mod dataset_update;
pub mod deletion_order;
pub mod delivery_attest;
pub mod delivery_describe;
pub mod destruction_attest;
pub mod destruction_order;
pub mod export_declare;
pub mod export_file;
pub mod export_review;
pub mod export_set_rule;
pub mod governance_propose;
pub mod governance_vote;
pub mod incident_notify;
pub mod incident_report;
pub mod job_close;
pub mod job_combine;
pub mod job_confirm;
pub mod job_drop;
pub mod job_join;
pub mod job_key;
pub mod job_share;
pub mod job_submit;
pub mod patient_enrol;
pub mod patient_invite;
pub mod patient_object;
pub mod patient_reenrol;
pub mod patient_set_guardians;
pub mod payment_record;
pub mod project_order;
pub mod project_refuse_renewal;
mod project_renew;
pub mod project_schedule;
pub mod project_set_team;
pub mod proof_offer;
pub mod proof_verify;
pub mod release_post;
pub mod request_cancel;
pub mod request_submit;
pub mod request_vote;
pub mod run_approve;
pub mod run_release;
pub mod run_start;
pub mod sandbox_end;
pub mod sandbox_enrol;
pub mod sandbox_open;
pub mod settlement_close;
pub mod settlement_distribute;
pub mod settlement_pay;
pub mod study_approve;
pub mod study_close;
pub mod study_contribute;
pub mod study_evaluate;
pub mod study_finalise;
pub mod study_name_reader;
pub mod study_post;
pub mod study_propose;
pub mod study_reshare;
pub mod tariff_set;
pub mod validator_rotate;

pub use access_request::AccessRequest;
pub use account_close::AccountClose;
pub use account_create::AccountCreate;
pub use account_set_keys::AccountSetKeys;
pub use audit_answer::AuditAnswer;
pub use audit_challenge::AuditChallenge;
pub use audit_notarise::AuditNotarise;
pub use audit_verdict::AuditVerdict;
pub use budget_set::BudgetSet;
pub use care_open::CareOpen;
pub use certificate_register::CertificateRegister;
pub use certificate_revoke::CertificateRevoke;
pub use committee_post::CommitteePost;
pub use consent_grant::ConsentGrant;
pub use consent_narrow::ConsentNarrow;
pub use consent_record::ConsentRecord;
pub use consent_withdraw::ConsentWithdraw;
pub use contract_allow_summaries::ContractAllowSummaries;
pub use contract_assume::ContractAssume;
pub use contract_classify::ContractClassify;
pub use contract_countersign::ContractCountersign;
pub use contract_extend::ContractExtend;
pub use contract_host::ContractHost;
pub use contract_publish::ContractPublish;
pub use contract_publish_with_policy::ContractPublishWithPolicy;
pub use contract_require_signatures::ContractRequireSignatures;
pub use contract_set_standing::ContractSetStanding;
pub use credential_publish_key::CredentialPublishKey;
pub use credential_revoke::CredentialRevoke;
pub use custody_post_partial::CustodyPostPartial;
pub use custody_register::CustodyRegister;
pub use custody_report_partial::CustodyReportPartial;
pub use custody_request_key::CustodyRequestKey;
pub use custody_retire::CustodyRetire;
pub use dataset_register::DatasetRegister;
pub use dataset_update::DatasetUpdate;
pub use deletion_order::DeletionOrder;
pub use delivery_attest::DeliveryAttest;
pub use delivery_describe::DeliveryDescribe;
pub use destruction_attest::DestructionAttest;
pub use destruction_order::DestructionOrder;
pub use export_declare::ExportDeclare;
pub use export_file::ExportFile;
pub use export_review::ExportReview;
pub use export_set_rule::ExportSetRule;
pub use governance_propose::GovernancePropose;
pub use governance_vote::GovernanceVote;
pub use incident_notify::IncidentNotify;
pub use incident_report::IncidentReport;
pub use job_close::JobClose;
pub use job_combine::{Combined, JobCombine};
pub use job_confirm::JobConfirm;
pub use job_drop::JobDrop;
pub use job_join::JobJoin;
pub use job_key::JobKey;
pub use job_share::JobShare;
pub use job_submit::JobSubmit;
pub use patient_enrol::PatientEnrol;
pub use patient_invite::PatientInvite;
pub use patient_object::PatientObject;
pub use patient_reenrol::PatientReenrol;
pub use patient_set_guardians::PatientSetGuardians;
pub use payment_record::PaymentRecord;
pub use project_order::ProjectOrder;
pub use project_refuse_renewal::ProjectRefuseRenewal;
pub use project_renew::ProjectRenew;
pub use project_schedule::ProjectSchedule;
pub use project_set_team::ProjectSetTeam;
pub use proof_offer::ProofOffer;
pub use proof_verify::ProofVerify;
pub use release_post::ReleasePost;
pub use request_cancel::RequestCancel;
pub use request_submit::RequestSubmit;
pub use request_vote::RequestVote;
pub use run_approve::RunApprove;
pub use run_release::RunRelease;
pub use run_start::RunStart;
pub use sandbox_end::SandboxEnd;
pub use sandbox_enrol::SandboxEnrol;
pub use sandbox_open::SandboxOpen;
pub use settlement_close::SettlementClose;
pub use settlement_distribute::SettlementDistribute;
pub use settlement_pay::SettlementPay;
pub use study_approve::StudyApprove;
pub use study_close::StudyClose;
pub use study_contribute::StudyContribute;
pub use study_evaluate::StudyEvaluate;
pub use study_finalise::StudyFinalise;
pub use study_name_reader::StudyNameReader;
pub use study_post::StudyPost;
pub use study_propose::StudyPropose;
pub use study_reshare::StudyReshare;
pub use tariff_set::TariffSet;
pub use validator_rotate::ValidatorRotate;

use borsh::BorshSerialize;
use borsh::io::{Result as IoResult, Write};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

use crate::Text;
use crate::call::{Call, Halt};
use crate::encoding::{self, DecodeError};
use crate::extension::{self, EXTENSIONS};
use crate::id::ChainId;
use crate::role::Authority;
use crate::state::key::Key;
use crate::transaction::Body;

/// The registration of an action.
#[derive(Clone, Copy, Debug)]
pub struct ActionSpec {
    /// The number in the canonical encoding. It is never used again for another action.
    pub number: u16,
    /// The name: `audit.notarise`.
    pub name: &'static str,
    /// Its description.
    pub doc: Text,
    /// The accounts that may request it.
    pub authority: Authority,
    /// The rules in `docs/spec` that it enforces.
    pub rules: &'static [&'static str],
}

impl ActionSpec {
    /// The first edition of the rules that has the action (TX-14).
    pub const fn edition(&self) -> u64 {
        match self.number {
            ..200 => 1,
            200..300 => 2,
            300..400 => 3,
            400..500 => 4,
            500..600 => 5,
            600.. => 6,
        }
    }
}

/// An action's behaviour.
pub(crate) trait Execute {
    const SPEC: ActionSpec;

    /// Checks the action without the state: its signatures, proofs and ranges.
    fn verify(&self, chain: ChainId) -> Result<(), Halt>;

    /// Changes the state, or refuses. If it refuses, its writes are rolled back.
    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt>;

    /// Adds the keys that `execute` will read, as far as they are known. They are loaded in
    /// advance.
    fn reads(&self, body: &Body, keys: &mut Vec<Key>) {
        let _ = (body, keys);
    }
}

macro_rules! actions {
    ($($action:ident;)*) => {
        /// The request of a transaction.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Action {
            $(
                #[doc = concat!("See [`", stringify!($action), "`].")]
                $action($action),
            )*
        }

        /// Every action except the [`EXTENSIONS`], in the order of their numbers.
        pub const ACTIONS: &[ActionSpec] = &[$(<$action as Execute>::SPEC),*];

        impl Action {
            /// The registration of the action. For an envelope, that of the action inside.
            pub const fn spec(&self) -> ActionSpec {
                if let Action::CommitteePost(post) = self
                    && let Some(spec) = extension::spec(post)
                {
                    return spec;
                }
                self.encoded_spec()
            }

            /// The registration under which the action is encoded.
            pub(crate) const fn encoded_spec(&self) -> ActionSpec {
                match self { $(Action::$action(_) => <$action as Execute>::SPEC),* }
            }

            /// Reads an action from `rest`, the unread end of a value of `total` bytes.
            pub(crate) fn read(total: usize, rest: &mut &[u8]) -> Result<Self, DecodeError> {
                let at = total - rest.len();
                let number: u16 = encoding::part(total, rest)?;
                $(
                    if number == <$action as Execute>::SPEC.number {
                        return encoding::part(total, rest).map(Action::$action);
                    }
                )*
                Err(DecodeError::UnknownAction { number, at })
            }

            pub(crate) fn verify(&self, chain: ChainId) -> Result<(), Halt> {
                match self { $(Action::$action(action) => action.verify(chain)),* }
            }

            pub(crate) fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
                match self { $(Action::$action(action) => action.execute(call)),* }
            }

            pub(crate) fn reads(&self, body: &Body, keys: &mut Vec<Key>) {
                match self { $(Action::$action(action) => action.reads(body, keys)),* }
            }
        }

        $(
            impl From<$action> for Action {
                fn from(action: $action) -> Self {
                    Action::$action(action)
                }
            }
        )*

        impl BorshSerialize for Action {
            fn serialize<W: Write>(&self, writer: &mut W) -> IoResult<()> {
                BorshSerialize::serialize(&self.encoded_spec().number, writer)?;
                match self {
                    $(Action::$action(action) => BorshSerialize::serialize(action, writer)),*
                }
            }
        }

        impl Serialize for Action {
            /// The action's fields, with its name as `type`.
            fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
                if let Some(extension) = self.extension() {
                    return extension.serialize(s);
                }
                let name = self.encoded_spec().name;
                match self { $(Action::$action(action) => Tagged { name, action }.serialize(s)),* }
            }
        }

        impl<'de> Deserialize<'de> for Action {
            fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
                let mut fields = <serde_json::Map<String,
                serde_json::Value> as serde::Deserialize>::deserialize(d)?;
                let name = match fields.remove("type") {
                    Some(serde_json::Value::String(name)) => name,
                    _ => return Err(D::Error::missing_field("type")),
                };
                let fields = serde_json::Value::Object(fields);
                $(
                    if name == <$action as Execute>::SPEC.name {
                        return serde_json::from_value(fields).map(Action::$action)
                            .map_err(D::Error::custom);
                    }
                )*
                if let Some(action) = extension::from_json(&name, fields) {
                    return action.map_err(D::Error::custom);
                }
                Err(D::Error::custom(format_args!("there is no action `{name}`")))
            }
        }
    };
}

actions! {
    AccountCreate;
    AccountSetKeys;
    AccountClose;
    GovernancePropose;
    GovernanceVote;
    ValidatorRotate;
    DatasetRegister;
    AuditNotarise;
    PatientInvite;
    PatientEnrol;
    PatientReenrol;
    PatientObject;
    PatientSetGuardians;
    ConsentGrant;
    ConsentNarrow;
    ConsentWithdraw;
    ContractPublish;
    ContractCountersign;
    ContractSetStanding;
    ContractPublishWithPolicy;
    BudgetSet;
    RequestSubmit;
    RequestVote;
    RequestCancel;
    ReleasePost;
    AccessRequest;
    AuditChallenge;
    AuditAnswer;
    AuditVerdict;
    DestructionOrder;
    DestructionAttest;
    IncidentReport;
    CustodyRegister;
    CustodyRequestKey;
    CustodyPostPartial;
    CustodyReportPartial;
    CommitteePost;
    CertificateRegister;
    CertificateRevoke;
    JobSubmit;
    JobJoin;
    JobShare;
    JobCombine;
    JobDrop;
    JobClose;
    StudyPropose;
    StudyApprove;
    StudyReshare;
    StudyPost;
    StudyEvaluate;
    StudyClose;
    StudyContribute;
    StudyFinalise;
    TariffSet;
    PaymentRecord;
    SettlementClose;
    SettlementPay;
    SettlementDistribute;
    SandboxOpen;
    SandboxEnrol;
    SandboxEnd;
    ExportSetRule;
    ExportFile;
    ExportReview;
    CredentialPublishKey;
    CredentialRevoke;
    ProofOffer;
    ProofVerify;
    JobKey;
    StudyNameReader;
    CustodyRetire;
    IncidentNotify;
    ContractClassify;
}

#[derive(Serialize)]
pub(crate) struct Tagged<'a, T> {
    #[serde(rename = "type")]
    pub(crate) name: &'a str,
    #[serde(flatten)]
    pub(crate) action: &'a T,
}

/// The action with this name.
pub fn action(name: &str) -> Option<&'static ActionSpec> {
    ACTIONS.iter().chain(EXTENSIONS).find(|spec| spec.name == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_names_are_used_once_and_in_order() {
        for pair in ACTIONS.windows(2) {
            assert!(pair[0].number < pair[1].number, "{} after {}", pair[1].name, pair[0].name);
        }
        for spec in ACTIONS {
            assert_eq!(action(spec.name).unwrap().number, spec.number);
            assert!(!spec.rules.is_empty(), "{} names no rule", spec.name);
        }
    }
}
