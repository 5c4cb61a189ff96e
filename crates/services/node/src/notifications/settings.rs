//! The section `[alerts.mail]` of `node.toml`.

use std::{collections::BTreeMap, num::NonZeroU16, path::PathBuf};

use lettre::message::Mailbox;
use medveil_ledger::OrganisationId;
use serde::Deserialize;

use crate::oidc::SecureUrl;

/// The member's mail server. Relative paths start at the member's folder.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct MailSettings {
    pub(super) server: Host,
    /// By default, the usual port for the kind of TLS.
    pub(super) port: Option<NonZeroU16>,
    #[serde(default)]
    pub(super) tls: TlsMode,
    /// Root certificates in PEM that are trusted besides the system's.
    pub(super) ca_file: Option<PathBuf>,
    pub(super) login: Option<Login>,
    pub(super) from: MailAddress,
    /// The URL at which browsers reach this node.
    pub(super) node_url: Option<SecureUrl>,
    /// Mailboxes that get all duties of an organisation.
    #[serde(default)]
    pub(super) contacts: BTreeMap<OrganisationId, MailAddress>,
}

/// How TLS begins. There is no mode without it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum TlsMode {
    #[default]
    Starttls,
    Implicit,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Login {
    pub(super) user: String,
    /// A file that only its owner can read.
    pub(super) password_file: PathBuf,
}

/// A host name or an IP address.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Host(pub(super) String);

/// An address, with or without a name.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct MailAddress(pub(super) Mailbox);

impl TryFrom<String> for Host {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let is_name = !text.is_empty()
            && text.chars().all(|sign| sign.is_ascii_alphanumeric() || "-._".contains(sign));
        if is_name || text.parse::<std::net::IpAddr>().is_ok() {
            return Ok(Self(text));
        }
        Err("expected a host such as `smtp.example.cn`; the port is set with `port`")
    }
}

impl TryFrom<String> for MailAddress {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse().map(Self).map_err(|_| "invalid e-mail address")
    }
}
