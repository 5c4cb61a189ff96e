//! Requests to the identity provider. Nothing is cached, so a rotated key counts at once, and the
//! node starts while the provider is down.

use std::{sync::Arc, time::Duration};

use base64::{
    Engine as _,
    engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD},
};
use medveil_node::oidc::{OidcSettings, SecureUrl};
use serde::{Deserialize, de::DeserializeOwned};
use sha2::{Digest as _, Sha256};
use ureq::{Agent, Body, http::Response};

use super::{Attempt, CALLBACK, Error, claims::Identity, id_token, provider_error};

/// A provider with its endpoints. Its calls block.
pub(super) struct Provider {
    settings: Arc<OidcSettings>,
    metadata: Metadata,
    agent: Agent,
}

/// OpenID Connect Discovery 1.0, section 3.
#[derive(Deserialize)]
struct Metadata {
    issuer: SecureUrl,
    authorization_endpoint: SecureUrl,
    token_endpoint: SecureUrl,
    jwks_uri: SecureUrl,
    /// Parsed only when it is needed, so that an odd one stops no other sign-in.
    userinfo_endpoint: Option<String>,
}

#[derive(Deserialize)]
struct Tokens {
    id_token: String,
    access_token: Option<String>,
}

/// RFC 6749, section 5.2.
#[derive(Default, Deserialize)]
struct Refusal {
    error: Option<String>,
    error_description: Option<String>,
}

impl Provider {
    pub(super) fn discover(settings: Arc<OidcSettings>) -> Result<Self, Error> {
        let config = Agent::config_builder()
            .tls_config(medveil_tls::https())
            .https_only(settings.issuer.is_https())
            .max_redirects(0)
            .http_status_as_error(false)
            .proxy(None)
            .timeout_global(Some(TIMEOUT));
        let agent: Agent = config.build().into();
        let url = settings.issuer.join("/.well-known/openid-configuration");
        let metadata: Metadata = json("discovery", agent.get(url).call())?;
        if metadata.issuer != settings.issuer {
            let issuer = metadata.issuer.as_str();
            return Err(Error::Rejected(format!("the provider's issuer is `{issuer}`")));
        }
        Ok(Self { settings, metadata, agent })
    }

    /// Where the browser goes to sign in.
    pub(super) fn authorization_url(&self, attempt: Attempt) -> String {
        let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(attempt.derive("verifier")));
        let query = form_urlencoded::Serializer::new(String::new())
            .append_pair("response_type", "code")
            .append_pair("client_id", &self.settings.client_id)
            .append_pair("redirect_uri", &self.settings.node_url.join(CALLBACK))
            .append_pair("scope", format!("openid {}", self.settings.scopes.join(" ")).trim_end())
            .append_pair("state", &attempt.derive("state"))
            .append_pair("nonce", &attempt.derive("nonce"))
            .append_pair("code_challenge", &challenge)
            .append_pair("code_challenge_method", "S256")
            .finish();
        let endpoint = self.metadata.authorization_endpoint.as_str();
        format!("{endpoint}{}{query}", if endpoint.contains('?') { '&' } else { '?' })
    }

    /// Exchanges a code for an ID token, and verifies that.
    pub(super) fn identify(&self, attempt: Attempt, code: &str) -> Result<Identity, Error> {
        let (client, redirect) = (&self.settings.client_id, self.settings.node_url.join(CALLBACK));
        let verifier = attempt.derive("verifier");
        let mut form = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", &redirect),
            ("code_verifier", &verifier),
        ];
        let mut request = self.agent.post(self.metadata.token_endpoint.as_str());
        if let Some(secret) = self.settings.client_secret().map_err(Error::unavailable)? {
            // RFC 6749, 2.3.1: both parts are form-encoded first.
            let parts = [client.as_bytes(), secret.as_bytes()]
                .map(|part| form_urlencoded::byte_serialize(part).collect::<String>());
            let credentials = STANDARD.encode(parts.join(":"));
            request = request.header("authorization", format!("Basic {credentials}"));
        } else {
            form.push(("client_id", client));
        }
        let Tokens { id_token, access_token } = json("token", request.send_form(form))?;
        let keys = json("keys", self.agent.get(self.metadata.jwks_uri.as_str()).call())?;
        let mut claims =
            id_token::verify(&id_token, keys, &self.settings, &attempt.derive("nonce"))?;
        if !claims.suffice(&self.settings)
            && let (Some(url), Some(token)) =
                (self.metadata.userinfo_endpoint.clone(), access_token)
        {
            let url = SecureUrl::try_from(url)
                .map_err(|_| Error::rejected("the UserInfo endpoint does not use https"))?;
            let request =
                self.agent.get(url.as_str()).header("authorization", format!("Bearer {token}"));
            claims.complete(json("UserInfo", request.call())?)?;
        }
        claims.identity(&self.settings)
    }
}

fn json<T: DeserializeOwned>(
    endpoint: &str,
    response: Result<Response<Body>, ureq::Error>,
) -> Result<T, Error> {
    let unavailable = |error| Error::Unavailable(format!("{endpoint}: {error}"));
    let response = response.map_err(unavailable)?;
    let status = response.status().as_u16();
    let body = response.into_body().into_with_config().limit(MAX_BYTES).read_to_vec();
    let body = body.map_err(unavailable)?;
    if status >= 300 {
        let Refusal { error, error_description } =
            serde_json::from_slice(&body).unwrap_or_default();
        let cause = provider_error(error.as_deref(), error_description.as_deref());
        let cause = format!("{endpoint}: HTTP status {status}, {cause}");
        return Err(match status {
            400..=403 => Error::Rejected(cause),
            _ => Error::Unavailable(cause),
        });
    }
    // The parser's message could quote a token.
    serde_json::from_slice(&body)
        .map_err(|_| Error::Unavailable(format!("{endpoint}: invalid response")))
}

const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_BYTES: u64 = 1 << 20;
