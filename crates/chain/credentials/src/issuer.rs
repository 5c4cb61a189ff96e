//! The credential issuer: keys, signing and revocation.

use std::collections::BTreeSet;

use commonware_codec::Encode as _;
use commonware_math::algebra::{CryptoGroup as _, Field as _, Ring as _};

use crate::credential::{Credentials, MAX_RECORDS, Signed};
use crate::curve::{
    G1, G2, POINT_BYTES, SCALAR_BYTES, Scalar, generator, hash, key_point, point, point_bytes,
    scalar, scalar_bytes,
};
use crate::holder::{REQUEST_BYTES, requested};
use crate::record::Record;
use crate::revocation::{Revocation, accumulator};
use crate::subject::{name, plain};

/// The size of a hospital's public key: two points of G2.
pub const KEY_BYTES: usize = 192;

/// A hospital's public key, as it was published once.
#[derive(Clone)]
pub struct IssuerKey {
    pub(crate) context: [u8; 32],
    pub(crate) signing: G2,
    pub(crate) revoking: G2,
}

impl IssuerKey {
    /// Reads a key; `None` unless both points are in their subgroup, and not the identity.
    ///
    /// `context` names the publication: the chain, the hospital and a number. Credentials are valid
    /// in one context, so nobody gains by publishing another hospital's key, or an old one.
    pub fn decode(bytes: &[u8], context: [u8; 32]) -> Option<Self> {
        let (signing, revoking) = bytes.split_at_checked(KEY_BYTES / 2)?;
        Some(IssuerKey { context, signing: key_point(signing)?, revoking: key_point(revoking)? })
    }

    /// The bytes, without the context.
    pub fn encode(&self) -> Vec<u8> {
        [self.signing.encode(), self.revoking.encode()].concat()
    }

    /// The accumulator before any revocation.
    pub fn first_accumulator(&self) -> [u8; POINT_BYTES] {
        point_bytes(&generator("accumulator", &[&self.context]))
    }
}

/// A hospital's secrets. It needs no list of what it has issued: a patient's serials follow from
/// the secret and the patient's number.
pub struct Issuer {
    context: [u8; 32],
    signing: Scalar,
    revoking: Scalar,
    numbering: Scalar,
}

/// The reasons why a hospital does not sign or revoke.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IssueError {
    /// The request does not prove its secret.
    #[error("the patient's request is damaged")]
    Request,
    /// No records, or too many.
    #[error("{0} records; 1 to {MAX_RECORDS} can be signed")]
    Records(usize),
    /// The accumulator does not follow from the serials.
    #[error("the list of revocations is damaged")]
    Revocations,
}

impl Issuer {
    /// The hospital with this seed, for the publication `context`.
    pub fn new(seed: &[u8; 32], context: [u8; 32]) -> Self {
        let [signing, revoking, numbering] =
            ["signing", "revoking", "numbering"].map(|role| hash(role, &[seed, &context]));
        Issuer { context, signing, revoking, numbering }
    }

    /// The public key.
    pub fn key(&self) -> IssuerKey {
        let public = |secret| G2::generator() * secret;
        let (signing, revoking) = (public(&self.signing), public(&self.revoking));
        IssuerKey { context: self.context, signing, revoking }
    }

    /// Signs a patient's records for the wallet that made `request`.
    ///
    /// `patient` is the hospital's own number, by which it revokes. `known_as` is the number by
    /// which askers name the patient. `revoked` are all revocations under this key.
    ///
    /// # Errors
    /// [`IssueError`].
    pub fn issue(
        &self,
        request: &[u8; REQUEST_BYTES],
        patient: &str,
        known_as: &str,
        records: &[Record],
        revoked: &[Revocation],
    ) -> Result<Credentials, IssueError> {
        let holder = requested(request).ok_or(IssueError::Request)?;
        if !(1..=MAX_RECORDS).contains(&records.len()) {
            return Err(IssueError::Records(records.len()));
        }
        let (serial, witness) = self.witnessed(patient, revoked)?;
        let mut credentials = Credentials {
            context: self.context,
            name: name(known_as),
            serial,
            witness,
            revocations: revoked.len() as u64,
            signed: Vec::new(),
        };
        for record in records {
            let message = credentials.message(holder, record);
            let exponent =
                hash("exponent", &[&scalar_bytes(&self.signing), &point_bytes(&message)]);
            let point = point_bytes(&(message * &(exponent.clone() + &self.signing).inv()));
            credentials.signed.push(Signed { record: *record, point, exponent });
        }
        Ok(credentials)
    }

    /// Revokes everything that was issued for a patient so far. Later credentials get a new serial.
    ///
    /// # Errors
    /// [`IssueError::Revocations`].
    pub fn revoke(&self, patient: &str, revoked: &[Revocation]) -> Result<Revocation, IssueError> {
        let (serial, witness) = self.witnessed(patient, revoked)?;
        let parts = [&scalar_bytes(&serial)[..], &point_bytes(&witness)];
        Ok(parts.concat().try_into().expect("a scalar and a point"))
    }

    /// The patient's first serial that is not revoked, and its witness.
    fn witnessed(&self, patient: &str, revoked: &[Revocation]) -> Result<(Scalar, G1), IssueError> {
        let gone: BTreeSet<&[u8]> = revoked.iter().map(|it| &it[..SCALAR_BYTES]).collect();
        let (secret, patient) = (scalar_bytes(&self.numbering), plain(patient));
        let serial = (0u64..)
            .map(|number| hash("serial", &[&secret, patient.as_bytes(), &number.to_be_bytes()]))
            .find(|serial| !gone.contains(&scalar_bytes(serial)[..]))
            .expect("there are more numbers than revocations");
        let is_distinct = gone.len() == revoked.len();
        let accumulator = self.checked(revoked).filter(|_| is_distinct);
        let accumulator = accumulator.ok_or(IssueError::Revocations)?;
        let witness = accumulator * &(serial.clone() + &self.revoking).inv();
        Ok((serial, witness))
    }

    /// The last accumulator of a list, if it follows from the list's serials. A node that left one
    /// out would otherwise get a valid witness for it.
    fn checked(&self, revoked: &[Revocation]) -> Option<G1> {
        let key = self.key();
        let last = point(&accumulator(&key, revoked.last()))?;
        let product = revoked.iter().try_fold(Scalar::one(), |product, revocation| {
            Some(product * &(scalar(&revocation[..SCALAR_BYTES])? + &self.revoking))
        })?;
        (point_bytes(&(last * &product)) == key.first_accumulator()).then_some(last)
    }
}
