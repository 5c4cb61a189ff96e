//! Finds the operator token of a node on this machine.

use std::net::IpAddr;

use medveil_protocol::OperatorToken;
use ureq::http::Uri;

/// An operator token, and the only URL to which it may be sent.
#[derive(Clone)]
pub(crate) struct Operator {
    pub token: OperatorToken,
    pub base: String,
}

impl Operator {
    /// Reads the token that the server at `base` names, if it belongs to a node on that local port.
    pub fn find(base: &str, hint: &str) -> Option<Self> {
        let uri: Uri = base.parse().ok()?;
        let host = uri.host()?.trim_matches(['[', ']']).to_ascii_lowercase();
        let is_local = match host.parse::<IpAddr>() {
            Ok(address) => address.is_loopback() || address.is_unspecified(),
            Err(_) => host == "localhost" || host.ends_with(".localhost"),
        };
        if !is_local {
            return None;
        }
        let token = OperatorToken::from_hint(hint)?;
        let (address, has_tls) = (token.address(), uri.scheme_str() == Some("https"));
        let port = uri.port_u16().unwrap_or(if has_tls { 443 } else { 80 });
        // Another process may have the same port on another loopback address. So the token goes to
        // the node's exact address, unless a certificate identifies the server.
        let base = if has_tls { base.to_owned() } else { format!("http://{address}") };
        (address.ip().is_loopback() && address.port() == port).then_some(Self { token, base })
    }
}
