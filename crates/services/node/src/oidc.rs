//! `[api.oidc]` in `node.toml`: single sign-on with OpenID Connect.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    path::PathBuf,
};

use serde::Deserialize;
use ureq::http::Uri;
use zeroize::Zeroizing;

use crate::{Refusal, keys::read_text};

/// The organisation's identity provider.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct OidcSettings {
    /// The provider's issuer identifier.
    pub issuer: SecureUrl,
    /// The node's client id at the provider.
    pub client_id: String,
    /// A private file with the client secret. A public client has none.
    pub(crate) client_secret_file: Option<PathBuf>,
    /// The URL at which browsers reach this node.
    pub node_url: SecureUrl,
    /// The scopes to request besides `openid`.
    #[serde(default)]
    pub scopes: Vec<String>,
    /// The claim that is compared with logins in the staff directory; by default `sub`.
    pub login_claim: Option<String>,
    /// The claim with the person's groups; by default `groups`.
    pub groups_claim: Option<String>,
    /// The roles that each group allows.
    pub groups: BTreeMap<String, BTreeSet<StaffRole>>,
}

impl OidcSettings {
    /// Reads the client secret.
    ///
    /// # Errors
    /// [`Refusal`] if its file is unreadable, or readable by other users.
    pub fn client_secret(&self) -> Result<Option<Zeroizing<String>>, Refusal> {
        let text = self.client_secret_file.as_deref().map(read_text).transpose()?;
        Ok(text.map(|text| Zeroizing::new(text.trim().to_owned())))
    }
}

/// The name of a role of the HTTP API that staff can have.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub struct StaffRole(String);

impl StaffRole {
    /// The name.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for StaffRole {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        const NAMES: [&str; 5] = ["steward", "committee", "researcher", "regulator", "operator"];
        if !NAMES.contains(&name.as_str()) {
            return Err(format!("unknown role `{name}`, expected one of {}", NAMES.join(", ")));
        }
        Ok(Self(name))
    }
}

/// An `https` URL, or an `http` URL on loopback.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct SecureUrl(String);

impl SecureUrl {
    /// The URL as it was written.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Appends a path that begins with a slash.
    pub fn join(&self, path: &str) -> String {
        format!("{}{path}", self.0.trim_end_matches('/'))
    }

    /// Whether it uses TLS.
    pub fn is_https(&self) -> bool {
        self.0.starts_with("https://")
    }
}

impl TryFrom<String> for SecureUrl {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let uri: Uri = text.parse().map_err(|_| "invalid URL")?;
        let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
        let is_local = host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        if text.starts_with("https://") || text.starts_with("http://") && is_local {
            return Ok(Self(text));
        }
        Err("expected an https URL; http is allowed only on loopback")
    }
}
