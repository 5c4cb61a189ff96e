//! The passkeys that may sign, in addition to those of the genesis. Members vote on further origins
//! and algorithms.
//!
//! The genesis names the pages of the wallet. Later there may also be an app, whose origin is its
//! maker's signing key, or people whose computers sign with RSA.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use borsh::io::{Read, Result as IoResult};
use borsh::{BorshDeserialize, BorshSerialize};
use serde::Serialize;

use crate::action::Action;
use crate::encoding::invalid;
use crate::execute::{AdmissionError, Inadmissible};
use crate::id::text_serde;
use crate::measure::Measure;
use crate::public_key::{PublicKey, Suite};
use crate::refusal::refusals;
use crate::signature::webauthn;
use crate::state::charter::Charter;
use crate::state::key::Domain;
use crate::state::parameters::Parameters;
use crate::state::{Record, State, Versioned};
use crate::transaction::{Body, Transaction};

/// The origin of a passkey: a page, `https://HOST`, or an app, `android:apk-key-hash:HASH`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, BorshSerialize)]
pub struct Origin(String);

/// The text is not an origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected `https://HOST`, perhaps with a port, or `android:apk-key-hash:` and 43 letters of \
     base64url"
)]
pub struct OriginError;

impl Origin {
    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for Origin {
    type Err = OriginError;

    fn from_str(text: &str) -> Result<Self, OriginError> {
        let host =
            text.split_once("://").map(|(_, rest)| rest.split(':').next().unwrap_or_default());
        let valid = is_app(text) || host.is_some_and(|host| is_page_of(text, host));
        if valid { Ok(Origin(text.to_owned())) } else { Err(OriginError) }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

text_serde!(Origin);

impl BorshDeserialize for Origin {
    fn deserialize_reader<R: Read>(reader: &mut R) -> IoResult<Self> {
        String::deserialize_reader(reader)?
            .parse()
            .map_err(|error: OriginError| invalid(error.to_string()))
    }
}

/// Origins that members allow in addition to those of the genesis.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize)]
pub struct PasskeyOrigins {
    /// The origins.
    pub origins: BTreeSet<Origin>,
}

impl Record for PasskeyOrigins {
    const DOMAIN: Domain = Domain::PasskeyOrigins;
    type Id = ();
}

refusals! {
    /// The reasons why origins are refused.
    pub enum OriginRefusal in "origins" {
        /// PAR-4: the origin is no app, and no page of the relying party's domain.
        Foreign { origin: String, id: String } = "foreign",
            "`{origin}` is neither an app nor an origin within `{id}`",
            "来源既不是应用，也不属于依赖方域名";
        /// PAR-4: the number of origins.
        TooMany { origins: u64, max: u64 } = "too_many",
            "{origins} origins, at most {max} are allowed", "来源数量过多";
        /// PAR-3: the origins are the same already.
        NoChange {} = "no_change",
            "the allowed origins are unchanged", "允许的来源没有变化";
    }
}

/// Whether members may allow an origin: it must be an app, or a page of the relying party.
pub(crate) fn is_origin(origin: &str, relying_party: &str) -> bool {
    is_app(origin) || is_page_of(origin, relying_party)
}

/// Whether it is an Android app: the SHA-256 digest of the certificate that signs the app, in
/// base64url.
fn is_app(origin: &str) -> bool {
    let letter = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    origin
        .strip_prefix("android:apk-key-hash:")
        .is_some_and(|hash| hash.len() == 43 && hash.bytes().all(letter))
}

/// Whether the text is a domain: `localhost`, or labels in lower case with dots between them (Web
/// Authentication Level 2, 5.1.2: a valid domain string).
pub(crate) fn is_domain(text: &str) -> bool {
    let label = |label: &str| {
        let plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
        let edges = label.starts_with('-') || label.ends_with('-');
        !label.is_empty() && label.len() <= 63 && label.bytes().all(plain) && !edges
    };
    text.len() <= 253 && text.split('.').all(label)
}

/// Whether pages of the origin may use passkeys of the domain. Its host must be the domain or a
/// subdomain of it.
fn is_page_of(origin: &str, domain: &str) -> bool {
    let Some((scheme, rest)) = origin.split_once("://") else { return false };
    let (host, port) = rest.split_once(':').map_or((rest, None), |(host, port)| (host, Some(port)));
    let port = port.is_none_or(|port| {
        port.parse::<u16>().is_ok_and(|number| number > 0 && number.to_string() == port)
    });
    let secure = scheme == "https" || (scheme == "http" && host == "localhost");
    let below = host == domain || host.strip_suffix(domain).is_some_and(|rest| rest.ends_with('.'));
    secure && port && is_domain(host) && below
}

/// TX-12, TX-13: checks that members allow the passkey that signed, and the keys in the
/// transaction. Without such votes a chain behaves as before these rules existed.
pub(crate) fn admit(
    state: &State<'_>,
    parameters: &Parameters,
    transaction: &Transaction,
) -> Result<(), AdmissionError> {
    if parameters.rsa_passkeys == 0 && has_rsa(transaction.body()) {
        return Err(Inadmissible::RsaPasskey {}.into());
    }
    let Some(client_data) = transaction.signature().client_data_json() else { return Ok(()) };
    let origin = webauthn::origin(client_data).unwrap_or_default();
    let charter: Versioned<Charter> = state.latest(&())?.expect("the genesis writes the charter");
    let first = charter.value.relying_party.origins;
    if first.contains(&origin) {
        return Ok(());
    }
    let later =
        state.latest::<PasskeyOrigins>(&())?.map(|later| later.value.origins).unwrap_or_default();
    if later.iter().any(|allowed| allowed.0 == origin) {
        return Ok(());
    }
    Err(Inadmissible::PasskeyOrigin { allowed: (first.len() + later.len()) as u64 }.into())
}

/// Whether a transaction is signed with an RSA key, or adds one to an account.
fn has_rsa(body: &Body) -> bool {
    let rsa = |key: &PublicKey| key.suite() == Suite::WebAuthnRsa;
    rsa(&body.signer)
        || match &body.action {
            Action::AccountCreate(create) => rsa(&create.key),
            Action::AccountSetKeys(set) => set.keys.iter().any(|(key, _)| rsa(key)),
            Action::PatientInvite(invite) => rsa(&invite.code),
            Action::PatientEnrol(enrol) => rsa(&enrol.wallet),
            Action::PatientReenrol(reenrol) => rsa(&reenrol.wallet),
            Action::GovernancePropose(propose) => match &propose.measure {
                Measure::AdmitOrganisation(admit) => admit.administrators.iter().any(rsa),
                Measure::ResetAccount(reset) => reset.keys.iter().any(|(key, _)| rsa(key)),
                _ => false,
            },
            _ => false,
        }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origins_are_pages_or_apps() {
        let app = format!("android:apk-key-hash:{}", "aB3-_".repeat(9).split_at(43).0);
        for good in ["https://wallet.example.cn", "https://a.b:8443", "http://localhost:8080", &app]
        {
            assert_eq!(
                good.parse::<Origin>().map(|origin| origin.to_string()).as_deref(),
                Ok(good)
            );
        }
        for bad in [
            "",
            "wallet.example.cn",
            "http://a.b",
            "https://a.b/",
            "https://",
            "android:apk-key-hash:x",
            "ios:x",
        ] {
            assert_eq!(bad.parse::<Origin>(), Err(OriginError), "{bad}");
        }
        assert!(is_origin(&app, "example.cn") && is_origin("https://w.example.cn", "example.cn"));
        assert!(!is_origin("https://example.cn.evil", "example.cn"));
    }
}
