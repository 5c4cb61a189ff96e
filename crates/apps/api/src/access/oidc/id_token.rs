//! Verifies an ID token (OpenID Connect Core 1.0, section 3.1.3.7).

use jsonwebtoken::{AlgorithmFamily, DecodingKey, Validation, jwk::Jwk};
use medveil_node::oidc::OidcSettings;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::Error;

/// The person for whom the provider vouches.
pub(super) struct Identity {
    pub(super) login: String,
    pub(super) groups: Vec<String>,
}

/// The provider's keys. They are parsed one by one, so that an unknown kind spoils no other.
#[derive(Deserialize)]
pub(super) struct KeySet {
    keys: Vec<Value>,
}

#[derive(Deserialize)]
struct Claims {
    nonce: String,
    azp: Option<String>,
    email_verified: Option<Value>,
    /// The settings choose among these.
    #[serde(flatten)]
    others: Map<String, Value>,
}

pub(super) fn verify(
    token: &str,
    keys: KeySet,
    settings: &OidcSettings,
    nonce: &str,
) -> Result<Identity, Error> {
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
    let decoded = jsonwebtoken::decode::<Claims>(token, &key, &validation);
    let claims = decoded.map_err(Error::rejected)?.claims;
    if claims.nonce != nonce || claims.azp.is_some_and(|party| party != settings.client_id) {
        return Err(Error::rejected("the token is for another sign-in"));
    }
    let name = settings.login_claim.as_deref().unwrap_or("sub");
    if name == "email" && claims.email_verified != Some(Value::Bool(true)) {
        return Err(Error::rejected("the email address is not verified"));
    }
    let login = claims.others.get(name).and_then(Value::as_str);
    let login = login.ok_or_else(|| Error::Rejected(format!("no claim `{name}`")))?.to_owned();
    let groups = match claims.others.get(settings.groups_claim.as_deref().unwrap_or("groups")) {
        Some(Value::Array(groups)) => groups.as_slice(),
        Some(group) => std::slice::from_ref(group),
        None => &[],
    };
    let groups = groups.iter().filter_map(Value::as_str).map(str::to_owned).collect();
    Ok(Identity { login, groups })
}
