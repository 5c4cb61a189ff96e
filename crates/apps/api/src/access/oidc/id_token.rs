//! Verifies an ID token (OpenID Connect Core 1.0, section 3.1.3.7).

use jsonwebtoken::{AlgorithmFamily, DecodingKey, Validation, jwk::Jwk};
use medveil_node::oidc::OidcSettings;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::{Error, claims::Claims};

/// The provider's keys. They are parsed one by one, so that an unknown kind spoils no other.
#[derive(Deserialize)]
pub(super) struct KeySet {
    keys: Vec<Value>,
}

#[derive(Deserialize)]
struct Payload {
    nonce: String,
    azp: Option<String>,
    #[serde(flatten)]
    others: Map<String, Value>,
}

pub(super) fn verify(
    token: &str,
    keys: KeySet,
    settings: &OidcSettings,
    nonce: &str,
) -> Result<Claims, Error> {
    let header = jsonwebtoken::decode_header(token).map_err(Error::rejected)?;
    let keys = keys.keys.into_iter().filter_map(|key| Jwk::deserialize(key).ok());
    let key = keys
        .filter(|key| header.kid.is_none() || key.common.key_id == header.kid)
        .filter_map(|key| DecodingKey::from_jwk(&key).ok())
        // A published symmetric key would let anybody sign.
        .filter(|key| key.family() != AlgorithmFamily::Hmac)
        .find(|key| key.family().algorithms().contains(&header.alg))
        .ok_or_else(|| Error::rejected("unknown signing key"))?;
    let mut validation = Validation::new(header.alg);
    validation.set_required_spec_claims(&["iss", "sub", "aud", "exp"]);
    validation.set_issuer(&[settings.issuer.as_str()]);
    validation.set_audience(&[&settings.client_id]);
    validation.validate_nbf = true;
    let decoded = jsonwebtoken::decode::<Payload>(token, &key, &validation);
    let claims = decoded.map_err(Error::rejected)?.claims;
    if claims.nonce != nonce || claims.azp.is_some_and(|party| party != settings.client_id) {
        return Err(Error::rejected("the token is for another sign-in"));
    }
    Ok(Claims(claims.others))
}
