//! Certificate paths, from an organisation's certificate to an admitted issuer.

use super::X509;
use crate::public_key::PublicKey;
use crate::state::certificate::CertificateRefusal;
use crate::state::issuer::Issuer;

/// A certificate, and the authority between it and the issuer, if there is one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Path {
    /// The certificate of an organisation's key.
    pub certificate: X509,
    intermediate: Option<X509>,
}

impl Path {
    /// Reads a path. Its signatures and times are checked later, with the issuer.
    ///
    /// # Errors
    /// [`CertificateRefusal`]: a certificate does not fit the profile or its place.
    pub fn read(
        certificate: &[u8],
        intermediate: Option<&[u8]>,
    ) -> Result<Self, CertificateRefusal> {
        let certificate = X509::read(certificate)?;
        certificate.check_signer()?;
        let intermediate = intermediate.map(X509::read).transpose()?;
        // The number of authorities that may be below it does not matter, since none is.
        if let Some(authority) = &intermediate {
            authority.check_authority()?;
        }
        Ok(Path { certificate, intermediate })
    }

    /// The validity of the whole path with its issuer: the latest beginning and the earliest end,
    /// in milliseconds since 1970.
    pub fn validity(&self, issuer: &Issuer) -> (u64, u64) {
        let below = std::iter::once(&self.certificate).chain(&self.intermediate);
        below.fold((issuer.not_before_ms, issuer.not_after_ms), |(from, until), next| {
            (from.max(next.not_before_ms), until.min(next.not_after_ms))
        })
    }

    /// Refuses a path with a wrong signature, or one that is longer than the issuer allows.
    ///
    /// # Errors
    /// [`CertificateRefusal::PathLength`], [`CertificateRefusal::IssuerName`],
    /// [`CertificateRefusal::Signature`].
    pub fn check_signatures(&self, issuer: &Issuer) -> Result<(), CertificateRefusal> {
        let (subject, PublicKey::Sm2(key)) = (issuer.subject.as_ref(), &issuer.key) else {
            return Err(CertificateRefusal::Malformed { part: "issuer" });
        };
        let Some(authority) = &self.intermediate else {
            return self.certificate.check_signed_by(subject, key);
        };
        if let Some(allowed @ 0) = issuer.path_length {
            return Err(CertificateRefusal::PathLength { allowed: allowed.into(), found: 1 });
        }
        authority.check_signed_by(subject, key)?;
        self.certificate.check_signed_by(&authority.subject, &authority.key)
    }
}
