//! The section `[alerts]` of `node.toml`.

use std::{
    fmt,
    path::{Path, PathBuf},
    str::FromStr,
};

use medveil_alerts::{Rules, RulesFault};
use serde::{Deserialize, Deserializer, de::Error as _};

use crate::{notifications::MailSettings, refusal::Refusal};

/// The settings of early warning. Without the section, regulators' nodes watch with the built-in
/// rules, and others do not watch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct AlertSettings {
    /// Whether the node watches.
    pub watch: Option<bool>,
    /// The file with the member's own rules. A relative path starts at the member's folder.
    pub rules: Option<PathBuf>,
    /// The address to which new alerts and duties are posted.
    pub webhook: Option<Webhook>,
    /// The server through which duties are mailed.
    pub(crate) mail: Option<MailSettings>,
}

impl AlertSettings {
    /// The built-in rules with the member's own.
    ///
    /// # Errors
    /// [`Refusal::Configuration`] with the place of a fault, or the system's error.
    pub(super) fn rules(&self, folder: &Path) -> Result<Rules, Refusal> {
        let Some(file) = &self.rules else { return Ok(Rules::built_in()) };
        let path = folder.join(file);
        let text = crate::config::read_text(&path)?;
        let own = Rules::read(&text).map_err(|RulesFault { line, column, fault }| {
            let fault = format!("column {column}: {fault}");
            Refusal::Configuration { path: path.display().to_string(), line, fault }
        })?;
        Ok(Rules::built_in().with(own))
    }
}

/// The address of a webhook. Its path is often a secret, so only the beginning is ever shown.
#[derive(Clone, PartialEq, Eq)]
pub struct Webhook(String);

impl Webhook {
    /// The whole address.
    pub(super) fn address(&self) -> &str {
        &self.0
    }

    /// Whether it is reached over TLS.
    pub(super) fn has_tls(&self) -> bool {
        self.0.starts_with("https:")
    }
}

impl fmt::Debug for Webhook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let host = self.0.split('/').nth(2).unwrap_or_default();
        write!(f, "Webhook({host}/…)")
    }
}

/// The text is not the address of a webhook.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected an address such as `https://example.cn/alerts`, without a name and password")]
pub struct WebhookError;

impl FromStr for Webhook {
    type Err = WebhookError;

    fn from_str(text: &str) -> Result<Self, WebhookError> {
        let uri: ureq::http::Uri = text.parse().map_err(|_| WebhookError)?;
        let is_http = matches!(uri.scheme_str(), Some("http" | "https"));
        let is_named = uri.authority().is_some_and(|host| !host.as_str().contains('@'));
        if is_http && is_named { Ok(Self(text.to_owned())) } else { Err(WebhookError) }
    }
}

impl<'de> Deserialize<'de> for Webhook {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}
