//! X.509 certificates of the national suite: an SM2 key, signed by SM2 with SM3 (GM/T 0015-2012,
//! GM/T 0009-2012).
//!
//! This is a profile and not all of X.509: version 3 in canonical DER, one curve, one algorithm,
//! the default identity, and only two critical extensions. Anything else is refused with a reason.
//! This module knows neither the time nor the state:
//! [`state::certificate`](crate::state::certificate) checks them.
//!
//! ```text
//!   issuer, admitted by vote --signs--> [intermediate] --signs--> organisation's certificate
//! ```
//!
//! `path` checks the way from a certificate to an admitted issuer, and `pem` reads the text format.
//! [`write`](mod@write) makes such certificates, for tests and for consortiums that are their own
//! authority.

mod path;
pub mod pem;
pub mod write;

pub use path::Path;

use x509_cert::Certificate;
use x509_cert::der::asn1::{Any, AnyRef, ObjectIdentifier, UintRef};
use x509_cert::der::{Decode as _, Encode as _, Error as DerError, Tag, Tagged as _};
use x509_cert::ext::Extension;
use x509_cert::ext::pkix::{BasicConstraints, KeyUsage};
use x509_cert::name::Name;
use x509_cert::request::CertReq;
use x509_cert::spki::{AlgorithmIdentifierOwned, SubjectPublicKeyInfoOwned};

use crate::bounded::OpaqueBytes;
use crate::id::{Digest, IssuerId};
use crate::signature::sm2;
use crate::state::certificate::CertificateRefusal;

/// The size limit of certificates, in bytes. National certificates have 500 to 2,000.
pub const MAX_BYTES: usize = 4096;

/// A certificate as it was issued: DER, hexadecimal for people.
pub type CertificateDer = OpaqueBytes<1, MAX_BYTES>;

/// A serial number: big-endian, without leading zeros, and at most 20 bytes (RFC 5280, 4.1.2.2).
pub type Serial = OpaqueBytes<1, 20>;

/// SM2 with SM3 (GM/T 0006-2012).
pub const SM2_WITH_SM3: &str = "1.2.156.10197.1.501";
/// The recommended curve of GB/T 32918.5-2017 (GM/T 0006-2012).
pub const SM2_CURVE: &str = "1.2.156.10197.1.301";
/// A key on an elliptic curve (RFC 5480, 2.1.1).
pub const EC_PUBLIC_KEY: &str = "1.2.840.10045.2.1";
/// `basicConstraints`, `keyUsage` (RFC 5280, 4.2.1.9 and 4.2.1.3); `organizationName`, `commonName`
/// (RFC 4519, 2.19 and 2.3).
pub(crate) const BASIC_CONSTRAINTS: &str = "2.5.29.19";
pub(crate) const KEY_USAGE: &str = "2.5.29.15";
pub(crate) const ORGANISATION_NAME: &str = "2.5.4.10";
pub(crate) const COMMON_NAME: &str = "2.5.4.3";

/// A certificate of the profile whose signature has not been checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct X509 {
    /// SHA-256 of the DER.
    pub fingerprint: Digest,
    /// The serial number from the issuer.
    pub serial: Serial,
    /// The issuer's name in DER.
    pub issuer: Vec<u8>,
    /// The subject's name in DER.
    pub subject: Vec<u8>,
    /// The organisation in the subject's name, if there is exactly one readable value.
    pub organisation: Option<String>,
    /// The common name in the subject's name, if there is exactly one readable value.
    pub common_name: Option<String>,
    /// The beginning of its validity, in milliseconds since 1970.
    pub not_before_ms: u64,
    /// The end of its validity, inclusive.
    pub not_after_ms: u64,
    /// The key, a point of the curve, compressed.
    pub key: [u8; 33],
    /// Whether it belongs to an authority, and the number of authorities that may be below it.
    authority: Option<BasicConstraints>,
    usage: Option<KeyUsage>,
    /// The bytes that the signature covers.
    signed: Vec<u8>,
    signature: [u8; 64],
}

/// Refuses a part of the certificate as malformed. The exact place is left out, because receipts
/// must not depend on the version of the parser.
fn malformed(part: &'static str) -> CertificateRefusal {
    CertificateRefusal::Malformed { part }
}

impl X509 {
    /// Reads a certificate.
    ///
    /// # Errors
    /// [`CertificateRefusal`]: the part that does not fit the profile.
    pub fn read(der: &[u8]) -> Result<Self, CertificateRefusal> {
        let certificate = Certificate::from_der(der).map_err(|_| malformed("certificate"))?;
        // Bytes that can be decoded may still not be DER. The signature covers only the canonical
        // encoding.
        if certificate.to_der().ok().as_deref() != Some(der) {
            return Err(malformed("encoding"));
        }
        let body = certificate.tbs_certificate();
        if body.version() != x509_cert::Version::V3 {
            return Err(malformed("version"));
        }
        check_algorithm(body.signature())?;
        if certificate.signature_algorithm() != body.signature() {
            return Err(malformed("algorithm"));
        }
        let (not_before_ms, not_after_ms) =
            (milliseconds(body.validity().not_before), milliseconds(body.validity().not_after));
        if not_before_ms > not_after_ms {
            return Err(malformed("validity"));
        }
        let extensions =
            Extensions::read(body.extensions().map(Vec::as_slice).unwrap_or_default())?;
        Ok(X509 {
            fingerprint: fingerprint(der),
            serial: serial(body.serial_number().as_bytes()).ok_or_else(|| malformed("serial"))?,
            issuer: body.issuer().to_der().map_err(|_| malformed("issuer"))?,
            subject: body.subject().to_der().map_err(|_| malformed("subject"))?,
            organisation: only(body.subject(), ORGANISATION_NAME),
            common_name: only(body.subject(), COMMON_NAME),
            not_before_ms,
            not_after_ms,
            key: key(body.subject_public_key_info())?,
            authority: extensions.basic_constraints,
            usage: extensions.key_usage,
            signed: body.to_der().map_err(|_| malformed("certificate"))?,
            signature: signature(certificate.signature().as_bytes())
                .ok_or_else(|| malformed("signature"))?,
        })
    }

    /// The id of the issuer with this certificate.
    pub fn issuer_id(&self) -> IssuerId {
        IssuerId(self.fingerprint.0)
    }

    /// Whether subject and issuer have the same name.
    pub fn is_self_issued(&self) -> bool {
        self.subject == self.issuer
    }

    /// Refuses a certificate that does not belong to an organisation's signing key, but to an
    /// authority or another use.
    ///
    /// # Errors
    /// [`CertificateRefusal::IsAuthority`], [`CertificateRefusal::Usage`].
    pub fn check_signer(&self) -> Result<(), CertificateRefusal> {
        let usage = self.usage.ok_or(CertificateRefusal::Usage { needed: "digitalSignature" })?;
        if self.authority.as_ref().is_some_and(|constraints| constraints.ca)
            || usage.key_cert_sign()
        {
            return Err(CertificateRefusal::IsAuthority {});
        }
        if !usage.digital_signature() {
            return Err(CertificateRefusal::Usage { needed: "digitalSignature" });
        }
        Ok(())
    }

    /// Refuses a certificate that does not belong to an authority. Returns the number of
    /// authorities that may be below it, if it is limited.
    ///
    /// # Errors
    /// [`CertificateRefusal::NotAuthority`], [`CertificateRefusal::Usage`].
    pub fn check_authority(&self) -> Result<Option<u8>, CertificateRefusal> {
        let fingerprint = self.fingerprint;
        let constraints = self.authority.as_ref().filter(|constraints| constraints.ca);
        let constraints = constraints.ok_or(CertificateRefusal::NotAuthority { fingerprint })?;
        if !self.usage.is_some_and(|usage| usage.key_cert_sign()) {
            return Err(CertificateRefusal::Usage { needed: "keyCertSign" });
        }
        Ok(constraints.path_len_constraint)
    }

    /// Refuses a certificate that an authority with this name and key has not signed.
    ///
    /// # Errors
    /// [`CertificateRefusal::IssuerName`], [`CertificateRefusal::Signature`].
    pub fn check_signed_by(
        &self,
        subject: &[u8],
        key: &[u8; 33],
    ) -> Result<(), CertificateRefusal> {
        let fingerprint = self.fingerprint;
        if self.issuer != subject {
            return Err(CertificateRefusal::IssuerName { fingerprint });
        }
        if !sm2::verify(key, &self.signed, &self.signature) {
            return Err(CertificateRefusal::Signature { fingerprint });
        }
        Ok(())
    }
}

/// The earliest end of the certificates in a PEM text, with any kind of key, in milliseconds since
/// 1970; `None` if none can be read.
pub fn first_end_ms(pem: &str) -> Option<u64> {
    let certificates = pem::read_all(pem::CERTIFICATE, pem);
    let certificates = certificates.iter().filter_map(|der| Certificate::from_der(der).ok());
    certificates
        .map(|certificate| milliseconds(certificate.tbs_certificate().validity().not_after))
        .min()
}

/// Refuses a time outside of a validity period. Its two ends are within it.
pub(crate) fn check_time(
    not_before_ms: u64,
    not_after_ms: u64,
    now_ms: u64,
) -> Result<(), CertificateRefusal> {
    if now_ms < not_before_ms {
        return Err(CertificateRefusal::NotYet { not_before_ms, now_ms });
    }
    if now_ms > not_after_ms {
        return Err(CertificateRefusal::Expired { not_after_ms, now_ms });
    }
    Ok(())
}

/// A request for a certificate (PKCS#10, RFC 2986). Its signature proves that the requester has the
/// key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateRequest {
    /// The requested name in DER.
    pub subject: Vec<u8>,
    /// The organisation in the name.
    pub organisation: Option<String>,
    /// The key, compressed.
    pub key: [u8; 33],
}

impl CertificateRequest {
    /// Reads a request and checks its signature.
    ///
    /// # Errors
    /// [`CertificateRefusal`]: the part that does not fit the profile, or a wrong signature.
    pub fn read(der: &[u8]) -> Result<Self, CertificateRefusal> {
        let request = CertReq::from_der(der).map_err(|_| malformed("request"))?;
        if request.to_der().ok().as_deref() != Some(der) {
            return Err(malformed("encoding"));
        }
        check_algorithm(&request.algorithm)?;
        let (info, key) = (&request.info, key(&request.info.public_key)?);
        let signed = info.to_der().map_err(|_| malformed("request"))?;
        let signature =
            signature(request.signature.as_bytes()).ok_or_else(|| malformed("signature"))?;
        if !sm2::verify(&key, &signed, &signature) {
            return Err(CertificateRefusal::Signature { fingerprint: fingerprint(der) });
        }
        let subject = info.subject.to_der().map_err(|_| malformed("subject"))?;
        Ok(CertificateRequest {
            subject,
            organisation: only(&info.subject, ORGANISATION_NAME),
            key,
        })
    }
}

/// The two supported extensions.
struct Extensions {
    basic_constraints: Option<BasicConstraints>,
    key_usage: Option<KeyUsage>,
}

impl Extensions {
    fn read(all: &[Extension]) -> Result<Self, CertificateRefusal> {
        let mut found = Extensions { basic_constraints: None, key_usage: None };
        for (index, extension) in all.iter().enumerate() {
            // RFC 5280, 4.2: no extension may occur twice, and an unknown critical one makes the
            // certificate invalid. Identifiers are compared as text, since the decoder also accepts
            // spellings with leading zeros.
            let (oid, value) = (extension.extn_id.to_string(), extension.extn_value.as_bytes());
            if all[..index].iter().any(|before| before.extn_id.to_string() == oid) {
                return Err(malformed("extensions"));
            }
            match oid.as_str() {
                BASIC_CONSTRAINTS => {
                    let read = BasicConstraints::from_der(value);
                    found.basic_constraints =
                        Some(read.map_err(|_| malformed("basicConstraints"))?);
                }
                KEY_USAGE => {
                    found.key_usage =
                        Some(KeyUsage::from_der(value).map_err(|_| malformed("keyUsage"))?);
                }
                _ if extension.critical => return Err(CertificateRefusal::Extension { oid }),
                _ => {}
            }
        }
        Ok(found)
    }
}

/// The SHA-256 of the DER, as `openssl x509 -fingerprint -sha256` shows it.
pub fn fingerprint(der: &[u8]) -> Digest {
    use sha2::Digest as _;
    Digest(sha2::Sha256::digest(der).into())
}

/// Refuses other algorithms than SM2 with SM3. The parameters in national certificates are NULL or
/// missing.
fn check_algorithm(algorithm: &AlgorithmIdentifierOwned) -> Result<(), CertificateRefusal> {
    let found = algorithm.oid.to_string();
    if found != SM2_WITH_SM3 {
        return Err(CertificateRefusal::Algorithm { found, needed: SM2_WITH_SM3 });
    }
    match &algorithm.parameters {
        None => Ok(()),
        Some(parameters) if parameters.is_null() => Ok(()),
        Some(_) => Err(malformed("algorithm")),
    }
}

/// The key, if it is on the curve of SM2.
fn key(info: &SubjectPublicKeyInfoOwned) -> Result<[u8; 33], CertificateRefusal> {
    let algorithm = info.algorithm.oid.to_string();
    if algorithm != EC_PUBLIC_KEY {
        return Err(CertificateRefusal::Curve { found: algorithm, needed: SM2_CURVE });
    }
    let curve =
        info.algorithm.parameters.as_ref().and_then(|any| any.decode_as::<ObjectIdentifier>().ok());
    let found = curve.ok_or_else(|| malformed("key"))?.to_string();
    if found != SM2_CURVE {
        return Err(CertificateRefusal::Curve { found, needed: SM2_CURVE });
    }
    info.subject_public_key.as_bytes().and_then(sm2::compressed).ok_or_else(|| malformed("key"))
}

fn serial(bytes: &[u8]) -> Option<Serial> {
    // A serial number must be positive. A leading zero byte keeps a number of 20 bytes from being
    // negative.
    let sign = bytes.first().is_some_and(|first| first & 0x80 != 0);
    let digits = bytes.strip_prefix(&[0]).unwrap_or(bytes);
    if sign || digits.is_empty() { None } else { Serial::new(digits.to_vec()).ok() }
}

/// Reads r and s from DER.
fn signature(der: Option<&[u8]>) -> Option<[u8; 64]> {
    let numbers = AnyRef::from_der(der?).ok()?;
    let (r, s) = numbers
        .sequence(|reader| Ok::<_, DerError>((UintRef::decode(reader)?, UintRef::decode(reader)?)))
        .ok()?;
    let mut both = [0; 64];
    let (left, right) = both.split_at_mut(32);
    for (number, place) in [(r, left), (s, right)] {
        let start = 32_usize.checked_sub(number.as_bytes().len())?;
        place[start..].copy_from_slice(number.as_bytes());
    }
    Some(both)
}

/// The value of an attribute that occurs exactly once in a name, as text.
fn only(name: &Name, oid: &str) -> Option<String> {
    let mut found = name.iter().filter(|attribute| attribute.oid.to_string() == oid);
    let (first, second) = (found.next()?, found.next());
    if second.is_some() { None } else { text(&first.value) }
}

/// The text of `UTF8String` and `PrintableString`. Other types are obsolete (RFC 5280, 4.1.2.4).
fn text(value: &Any) -> Option<String> {
    let text = std::str::from_utf8(value.value()).ok()?;
    let printable = value.tag() == Tag::PrintableString && text.is_ascii();
    (printable || value.tag() == Tag::Utf8String).then(|| text.to_owned())
}

fn milliseconds(time: x509_cert::time::Time) -> u64 {
    time.to_unix_duration().as_secs().saturating_mul(1000)
}

#[cfg(test)]
mod tests;
