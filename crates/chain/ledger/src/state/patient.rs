//! Patients: handles that reveal only the hospital.
//!
//! A handle is the id of the patient's account. It comes from a key that the hospital draws at
//! random for the enrolment code, and is different at each hospital. Only the hospital can link it
//! to a record.
//!
//! - **A code is a key,** because one that is checked against a digest could be stolen from a
//!   pending transaction.
//! - **A lost key waits,** or a hospital could silently consent in its patients' names. Meanwhile a
//!   patient without a guardian cannot withdraw; the members can vote to freeze. A vote on every
//!   lost phone would not scale.
//! - **Handles are random,** because identity numbers can be guessed. A custodian derives them with
//!   a keyed pseudorandom function of the record's id, so that it can find them again after a loss.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::account::{Account, KeySet};
use super::key::{self, Domain};
use super::{Missing, Record, State, Versioned};
use crate::bounded::BoundedSet;
use crate::call::{Call, Halt};
use crate::encoding::Canonical;
use crate::id::{AccountId, Digest, OrganisationId, RequestId};
use crate::public_key::PublicKey;
use crate::refusal::refusals;

/// A patient of a hospital.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Patient {
    /// The hospital that enrolled them.
    pub organisation: OrganisationId,
    /// Whether a wallet is bound.
    pub enrolment: Enrolment,
    /// Patients of the same hospital who may act for this patient.
    pub guardians: Guardians,
    /// The replacement of a lost key, if one has been requested.
    pub recovery: Option<Recovery>,
    /// The number of consents so far. They are numbered from 1.
    pub consents: u32,
    /// The numbers of the consents in force.
    pub open: BTreeSet<u32>,
    /// The open requests about this patient alone.
    pub requests: BTreeSet<RequestId>,
}

/// The guardians of a patient.
pub type Guardians = BoundedSet<AccountId, 0, 4>;

/// Whether a patient's wallet is bound.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Enrolment {
    /// The enrolment code can be used until this time, in milliseconds since 1970.
    Invited {
        /// The time.
        until_ms: u64,
    },
    /// A wallet signs for the patient.
    Enrolled,
}

/// The requested replacement of a key.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Recovery {
    /// The wallet's new key.
    pub key: PublicKey,
    /// The time from which it can be completed without a guardian.
    pub ready_ms: u64,
}

/// The time for the holder of the old key to object: 72 hours, in milliseconds.
pub const RECOVERY_MS: u64 = 72 * 3_600_000;
/// The longest validity of an enrolment code: 90 days, in milliseconds.
pub const MAX_CODE_MS: u64 = 90 * 86_400_000;
/// The most consents of a patient that can be in force.
pub const MAX_CONSENTS: usize = 16;
/// The most open requests about one patient. A withdrawal decides all of them again in its block.
pub const MAX_REQUESTS: usize = 16;

impl Record for Patient {
    const DOMAIN: Domain = Domain::Patient;
    type Id = AccountId;
}

refusals! {
    /// The reasons to refuse an action on a patient.
    pub enum PatientRefusal in "patient" {
        /// PAT-1: there is no such handle.
        Unknown { patient: AccountId } = "unknown",
            "there is no patient `{patient}`", "患者账号不存在";
        /// PAT-1: the handle is another hospital's.
        OtherHospital { patient: AccountId, organisation: OrganisationId } = "other_hospital",
            "the patient `{patient}` was enrolled by `{organisation}`", "该患者由其他医院登记";
        /// PAT-2: no key is bound yet.
        NotEnrolled { patient: AccountId } = "not_enrolled",
            "the patient `{patient}` is not enrolled yet", "患者尚未绑定密钥";
        /// PAT-2: a key is already bound.
        Enrolled { patient: AccountId } = "enrolled",
            "the patient `{patient}` is already enrolled", "患者已绑定密钥";
        /// PAT-2: the enrolment code is no longer taken.
        CodeExpired { until_ms: u64, now_ms: u64 } = "code_expired",
            "the enrolment code could be used until {until_ms} (now {now_ms})", "登记码已过期";
        /// PAT-2: the time until which the code is taken.
        CodeTerm { until_ms: u64, now_ms: u64, max_ms: u64 } = "code_term",
            "a code until {until_ms} must expire within {max_ms} ms after {now_ms}",
            "登记码有效期不当";
        /// PAT-3: the key is or was a patient's.
        KeyTaken {} = "key_taken",
            "the key was already used for a patient; use a new key for each hospital",
            "密钥已用于其他患者账号";
        /// PAT-4: neither the patient nor a guardian.
        NotYours { patient: AccountId } = "not_yours",
            "only the patient `{patient}` or a guardian may do this", "仅患者本人或监护人可操作";
        /// PAT-5: there is still time to object.
        RecoveryWaits { ready_ms: u64, now_ms: u64 } = "recovery_waits",
            "the key can be replaced from {ready_ms} on (now {now_ms})", "更换密钥仍在异议期内";
        /// PAT-5: no such replacement is under way.
        NoRecovery { patient: AccountId } = "no_recovery",
            "no such replacement of the key of `{patient}` is under way", "没有进行中的密钥更换";
        /// PAT-6: who can be a guardian.
        Guardian { guardian: AccountId } = "guardian",
            "`{guardian}` is not another enrolled patient of the hospital",
            "监护人须为本院已登记的其他患者";
        /// PAT-7: consents are in force.
        ConsentsOpen { count: u64 } = "consents_open",
            "{count} consents are in force: withdraw them first", "仍有生效的授权，须先撤回";
    }
}

impl State<'_> {
    /// The patient with this handle.
    pub(crate) fn patient(&self, patient: &AccountId) -> Result<Versioned<Patient>, Halt> {
        Ok(self.latest(patient)?.ok_or(PatientRefusal::Unknown { patient: *patient })?)
    }

    /// Assigns a key to a handle forever. Two handles with one key would reveal that they belong
    /// to one person (PAT-3).
    pub(crate) fn take_wallet_key(&mut self, key: &PublicKey) -> Result<(), Halt> {
        let digest = Digest::of("medveil/wallet-key/1", &[&[key.suite() as u8], key.bytes()]);
        let key = key::wallet_key(&digest);
        if self.has(&key)? {
            return Err(PatientRefusal::KeyTaken {}.into());
        }
        self.write(key, true.encode());
        Ok(())
    }

    /// Replaces all keys of a patient's account by one master key.
    pub(crate) fn bind_wallet(
        &mut self,
        patient: &AccountId,
        wallet: PublicKey,
    ) -> Result<(), Missing> {
        let account: Versioned<Account> =
            self.latest(patient)?.expect("a patient's handle is the id of an account");
        let version = account.version;
        self.append_version(
            patient,
            version,
            Account { keys: KeySet::of(wallet), ..account.value },
        );
        Ok(())
    }
}

impl Call<'_, '_> {
    /// The patient, if the caller is that patient or a guardian (PAT-4).
    pub(crate) fn acts_for(&self, id: &AccountId) -> Result<Versioned<Patient>, Halt> {
        let patient = self.state.patient(id)?;
        let caller = self.caller.id;
        if caller != *id && !patient.value.guardians.contains(&caller) {
            return Err(PatientRefusal::NotYours { patient: *id }.into());
        }
        // A guardian can also act for a patient without a wallet, such as a child.
        if caller == *id && patient.value.enrolment != Enrolment::Enrolled {
            return Err(PatientRefusal::NotEnrolled { patient: *id }.into());
        }
        Ok(patient)
    }

    /// Refuses guardians who are not other enrolled patients of the hospital (PAT-6).
    pub(crate) fn check_guardians(
        &self,
        patient: &AccountId,
        hospital: OrganisationId,
        guardians: &Guardians,
    ) -> Result<(), Halt> {
        self.state.request_keys(guardians.iter().map(Patient::head_key))?;
        for guardian in guardians.iter() {
            let found = self.state.latest::<Patient>(guardian)?.map(|found| found.value);
            let fit = found.is_some_and(|found| {
                found.organisation == hospital && found.enrolment == Enrolment::Enrolled
            });
            if !fit || guardian == patient {
                return Err(PatientRefusal::Guardian { guardian: *guardian }.into());
            }
        }
        Ok(())
    }

    /// The patient, if the caller belongs to the same hospital.
    pub(crate) fn own_patient(&self, id: &AccountId) -> Result<Versioned<Patient>, Halt> {
        let patient = self.state.patient(id)?;
        let organisation = patient.value.organisation;
        if organisation != self.caller.account.organisation {
            return Err(PatientRefusal::OtherHospital { patient: *id, organisation }.into());
        }
        Ok(patient)
    }
}
