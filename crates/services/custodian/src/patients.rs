//! Handles and enrolment codes. Only the hospital can link a handle to a record, and it does so
//! here.

use std::fmt;
use std::path::Path;

use medveil_deid_core::cell::identity;
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_ledger::action::PatientInvite;
use medveil_ledger::state::patient::{Enrolment, Guardians, Patient};
use medveil_ledger::{AccountId, ChainId, Digest, OrganisationId, Outcome, SigningKey};
use zeroize::Zeroizing;

use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::files::{private_file, read_key};
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::settings::Settings;
use crate::store::{Store, StoreError, Tie};
use crate::vault::Vault;

/// The code with which a patient binds a wallet. It is the seed of the code's key.
#[derive(Clone)]
pub struct EnrolmentCode(Zeroizing<[u8; 32]>);

impl EnrolmentCode {
    /// Makes a code from its seed.
    pub fn from_seed(seed: [u8; 32]) -> Self {
        EnrolmentCode(Zeroizing::new(seed))
    }

    /// The seed. Anybody who has it can enrol in place of the patient.
    pub fn seed(&self) -> &[u8; 32] {
        &self.0
    }

    /// The key of the code.
    pub fn key(&self) -> SigningKey {
        SigningKey::ed25519(*self.0)
    }

    /// The salt of the patient's study tags. Only the hospital and the wallet have the code.
    pub fn salt(&self) -> Digest {
        Digest::of("medveil/study-salt/1", &[self.0.as_slice()])
    }
}

impl fmt::Debug for EnrolmentCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("EnrolmentCode(..)")
    }
}

/// Derives enrolment codes from a dataset's key and the patients' ids. So a link from a record to
/// its handle can be found again with the key alone. Without the key, handles look random.
pub struct CodeKey(Study);

impl CodeKey {
    /// Reads the key of the first dataset; `None` if there is no dataset.
    ///
    /// # Errors
    /// [`CustodianError`] if the key file cannot be used.
    pub fn read(
        settings: &Settings,
        chain: ChainId,
        organisation: OrganisationId,
    ) -> Result<Option<Self>, CustodianError> {
        let Some(dataset) = settings.datasets.first() else { return Ok(None) };
        Ok(Some(Self::new(&read_key(&dataset.key)?, chain, organisation)))
    }

    pub(crate) fn new(key: &MasterKey, chain: ChainId, organisation: OrganisationId) -> Self {
        Self(Study::new(key, &format!("{chain}/{organisation}"), Suite::International, None))
    }

    /// The secret of the consent register. It is derived, so that a lost register can be rebuilt.
    pub(crate) fn register_secret(&self) -> Zeroizing<[u8; 32]> {
        self.0.subkey(&["consent-register"])
    }

    /// The code of a patient's invitation. Invitations must be numbered from 0 without gaps.
    pub fn code(&self, patient: &str, number: u32) -> EnrolmentCode {
        EnrolmentCode(self.0.subkey(&["enrolment-code", &identity(patient), &number.to_string()]))
    }
}

impl fmt::Debug for CodeKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CodeKey(..)")
    }
}

/// A handle for a patient, with its code.
#[derive(Debug)]
pub struct Invitation {
    pub handle: AccountId,
    /// The code for the patient.
    pub code: EnrolmentCode,
}

/// Links handles that an administrator made with `patient.invite` to the patients in the hospital's
/// records. Links all or none. An existing link is replaced.
///
/// # Errors
/// [`StoreError`].
pub fn tie(
    folder: &Path,
    chain: ChainId,
    organisation: OrganisationId,
    patients: &[(String, EnrolmentCode)],
) -> Result<(), StoreError> {
    let mut store = Store::open(&private_file(folder), chain, organisation)?;
    let ties: Vec<(Tie, &[u8; 32])> = patients
        .iter()
        .map(|(patient, code)| (tie_of(chain, patient, code), code.seed()))
        .collect();
    store.set_ties(ties.iter().map(|(tie, seed)| (tie, *seed)))
}

pub(crate) fn tie_of(chain: ChainId, patient: &str, code: &EnrolmentCode) -> Tie {
    let handle = AccountId::derive(chain, &code.key().public());
    Tie { patient: patient.to_owned(), handle, salt: code.salt() }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Makes a handle and a code for a patient. Until a wallet is bound, another call returns the
    /// same code, so that an unprinted code is not lost. Returns `None` if a wallet is already
    /// bound.
    ///
    /// # Errors
    /// [`CustodianError`].
    pub fn invite(
        &mut self,
        patient: &str,
        until_ms: u64,
        guardians: &Guardians,
    ) -> Result<Option<Invitation>, CustodianError> {
        let known = self.store.tie(patient)?;
        let code = match known {
            Some((tie, code)) => match (latest::<Patient>(&self.ledger, &tie.handle)?, code) {
                (Some(found), code) => {
                    let now_ms = self.ledger.tip()?.time_ms;
                    match (found.value.enrolment, code) {
                        (Enrolment::Enrolled, _) => return Ok(None),
                        (Enrolment::Invited { until_ms }, Some(code)) if now_ms < until_ms => {
                            return Ok(Some(Invitation {
                                handle: tie.handle,
                                code: EnrolmentCode(code),
                            }));
                        }
                        // The code has expired, so a new handle is made.
                        (Enrolment::Invited { .. }, _) => self.draw_code(patient)?,
                    }
                }
                // The code was drawn, but its handle never reached the ledger.
                (None, Some(code)) => EnrolmentCode(code),
                (None, None) => self.draw_code(patient)?,
            },
            None => self.draw_code(patient)?,
        };
        let handle = AccountId::derive(self.ledger.chain(), &code.key().public());
        let action =
            PatientInvite { code: code.key().public(), until_ms, guardians: guardians.clone() };
        match self.act(action)? {
            Outcome::Applied => Ok(Some(Invitation { handle, code })),
            Outcome::Refused(refusal) => Err(CustodianError::Refused {
                action: "patient.invite",
                name: refusal.name.into_owned(),
            }),
        }
    }

    /// Draws a code, and stores it before anybody else sees it.
    fn draw_code(&mut self, patient: &str) -> Result<EnrolmentCode, CustodianError> {
        let (chain, owner) = (self.ledger.chain(), self.ledger.organisation());
        let code = if let Some(key) = CodeKey::read(&self.settings, chain, owner)? {
            let handle = |number| tie_of(chain, patient, &key.code(patient, number)).handle;
            let mut number = 0;
            while latest::<Patient>(&self.ledger, &handle(number))?.is_some() {
                number += 1;
            }
            key.code(patient, number)
        } else {
            let mut seed = Zeroizing::new([0; 32]);
            getrandom::fill(seed.as_mut())
                .map_err(|error| CustodianError::Randomness(error.to_string()))?;
            EnrolmentCode(seed)
        };
        let tie = tie_of(self.ledger.chain(), patient, &code);
        self.store.set_ties([(&tie, code.seed())])?;
        Ok(code)
    }
}
