//! Signs in by SMART Backend Services: a signed assertion (RFC 7523) buys a short-lived token.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rustls::SignatureScheme;
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject as _;
use serde_json::{Value, json};
use ureq::Agent;
use ureq::http::HeaderValue;
use zeroize::Zeroizing;

use super::address::{Address, Credentials, SmartClient};
use super::client::{Fault, broken, read_json, read_outcome};

/// The lifetime of an assertion in seconds. The limit is 300, by the server's clock.
const LIFETIME: i64 = 240;

/// The bytes of each half of an ES384 signature (RFC 7518, 3.4).
const P384: usize = 48;

/// A fresh value of the header `Authorization`.
pub(super) fn authorization(
    address: &Address,
    agent: &Agent,
) -> Result<Option<HeaderValue>, Fault> {
    let token = match &address.credentials {
        None => return Ok(None),
        Some(Credentials::Token(place)) => place.read().map_err(|error| address.denied(error))?,
        Some(Credentials::Smart(client)) => request_token(address, client, agent)?,
    };
    let mut value = HeaderValue::from_str(&Zeroizing::new(format!("Bearer {}", token.trim())))
        .map_err(|_| address.denied("the token contains invalid characters"))?;
    value.set_sensitive(true);
    Ok(Some(value))
}

fn request_token(
    address: &Address,
    client: &SmartClient,
    agent: &Agent,
) -> Result<Zeroizing<String>, Fault> {
    let url = client.token_url.clone().map_or_else(|| discover(address, agent), Ok)?;
    let assertion = assertion(client, &url).map_err(|fault| address.denied(fault))?;
    let form = [
        ("grant_type", "client_credentials"),
        ("scope", &client.scope),
        ("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
        ("client_assertion", &assertion),
    ];
    let answer = agent.post(&url).header("accept", "application/json").send_form(form);
    let answer = answer.map_err(|error| broken(address, error))?;
    if let status @ (400 | 401 | 403) = answer.status().as_u16() {
        let advice = "check `client`, `key`, `kid`, `scope` and this machine's clock";
        let said = read_outcome(answer).quote();
        return Err(address
            .denied(format!("the sign-in returned {status}; {advice}{said}"))
            .into());
    }
    let granted: Value = read_json(address, answer)?;
    let token = granted["access_token"].as_str().map(|token| Zeroizing::new(token.to_owned()));
    token.ok_or_else(|| address.denied("the sign-in returned no token").into())
}

/// The token endpoint that the server names. One on another host must be in the address.
fn discover(address: &Address, agent: &Agent) -> Result<String, Fault> {
    let url = format!("{}/.well-known/smart-configuration", address.base);
    let answer = agent.get(url).header("accept", "application/json").call();
    let answer = answer.map_err(|error| broken(address, error))?;
    let configuration: Value = match answer.status().as_u16() {
        404 => Value::Null,
        _ => read_json(address, answer)?,
    };
    let endpoint = configuration["token_endpoint"].as_str().filter(|url| address.is_own(url));
    endpoint.map(str::to_owned).ok_or_else(|| {
        address.invalid("it names no token endpoint on its own host; give `token-url=`").into()
    })
}

/// A JSON Web Token for one use.
fn assertion(client: &SmartClient, audience: &str) -> Result<String, String> {
    const UNFIT: &str = "`key` is no unencrypted RSA or P-384 private key in PEM";
    let pem = client.key.read_whole().map_err(|error| error.to_string())?;
    let key = PrivateKeyDer::from_pem_slice(pem.as_bytes()).map_err(|_| UNFIT)?;
    let schemes = [SignatureScheme::RSA_PKCS1_SHA384, SignatureScheme::ECDSA_NISTP384_SHA384];
    let signer = any_supported_type(&key).ok().and_then(|key| key.choose_scheme(&schemes));
    let signer = signer.ok_or(UNFIT)?;
    let is_rsa = signer.scheme() == SignatureScheme::RSA_PKCS1_SHA384;
    let mut nonce = [0; 16];
    getrandom::fill(&mut nonce).map_err(|error| error.to_string())?;
    let algorithm = if is_rsa { "RS384" } else { "ES384" };
    let header = json!({ "alg": algorithm, "kid": client.key_id, "typ": "JWT" });
    let claims = json!({
        "iss": client.id, "sub": client.id, "aud": audience,
        "exp": chrono::Utc::now().timestamp() + LIFETIME, "jti": hex::encode(nonce),
    });
    let signed = [header, claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    let signature = signer.sign(signed.as_bytes()).map_err(|_| UNFIT)?;
    let signature = if is_rsa { signature } else { fixed_width(&signature).ok_or(UNFIT)? };
    Ok(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature)))
}

/// Rewrites an ECDSA signature from DER, as TLS has it, to two numbers of fixed width. All its
/// lengths are below 128, so each takes one byte.
fn fixed_width(der: &[u8]) -> Option<Vec<u8>> {
    let (mut rest, mut fixed) = (der.get(2..)?, Vec::new());
    while let [2, length, tail @ ..] = rest {
        let (number, after) = tail.split_at_checked(usize::from(*length))?;
        let digits = &number[number.len().saturating_sub(P384)..];
        fixed.extend(std::iter::repeat_n(0, P384 - digits.len()).chain(digits.iter().copied()));
        rest = after;
    }
    (fixed.len() == 2 * P384).then_some(fixed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_and_short_numbers_of_a_signature_get_one_width() {
        let der = [&[0x30, 100, 2, 49, 0][..], &[0x80; 48], &[2, 47], &[7; 47]].concat();
        assert_eq!(fixed_width(&der).unwrap(), [&[0x80; 48][..], &[0], &[7; 47]].concat());
        assert_eq!(fixed_width(&der[..60]), None);
    }
}
