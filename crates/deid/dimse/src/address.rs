//! The address of a peer: `dimse:PACS@pacs.example:104;AccessionNumber=file:list.txt`.

use std::collections::BTreeSet;
use std::fmt;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use medveil_errors::phrase;

use crate::accessions::{self, Accession};
use crate::error::DimseError;
use crate::socket::DEFAULT_TIMEOUT;

/// A peer and the options for talking to it. It is shown without the options.
#[derive(Clone, Debug)]
pub struct Address {
    pub(crate) called: AeTitle,
    pub(crate) calling: AeTitle,
    endpoint: String,
    list: Option<PathBuf>,
    /// Where C-MOVE delivers. Without it, C-GET is used.
    pub(crate) move_to: Option<SocketAddr>,
    /// Further hosts that may deliver there.
    pub(crate) allowed: Vec<IpAddr>,
    pub(crate) timeout: Duration,
}

impl Address {
    /// The prefix of every address.
    pub const SCHEME: &str = "dimse:";

    /// Reads the list that `AccessionNumber=file:PATH` names.
    ///
    /// # Errors
    /// A missing, empty or invalid list.
    pub fn accessions(&self) -> Result<Vec<Accession>, DimseError> {
        let list = self.list.as_deref().map(accessions::read).transpose()?;
        list.filter(|list| !list.is_empty()).ok_or(DimseError::Address(phrase!(
            "no accession numbers; add `;AccessionNumber=file:PATH`, with one number per line",
            "没有检查号；请加上 `;AccessionNumber=file:PATH`，文件中每行一个检查号",
        )))
    }

    pub(crate) fn resolve(&self) -> Result<Vec<SocketAddr>, DimseError> {
        Ok(self.endpoint.to_socket_addrs().map_err(DimseError::Connect)?.collect())
    }

    fn set(&mut self, name: &str, value: &str) -> Option<()> {
        match name {
            "AccessionNumber" => self.list = Some(value.strip_prefix("file:")?.into()),
            "calling" => self.calling = value.parse().ok()?,
            "move" => self.move_to = Some(value.parse().ok()?),
            "allow" => {
                self.allowed = value.split(',').map(|ip| ip.parse().ok()).collect::<Option<_>>()?;
            }
            "timeout" => {
                self.timeout = Duration::from_secs(value.parse().ok().filter(|secs| *secs > 0)?);
            }
            _ => return None,
        }
        Some(())
    }
}

impl FromStr for Address {
    type Err = DimseError;

    fn from_str(text: &str) -> Result<Self, DimseError> {
        let mut parts = text.split(';').map(str::trim);
        let has_port = |endpoint: &str| {
            let parts = endpoint.rsplit_once(':');
            parts.is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok())
        };
        let (called, endpoint) = parts
            .next()
            .and_then(|peer| peer.strip_prefix(Self::SCHEME)?.rsplit_once('@'))
            .filter(|(_, endpoint)| has_port(endpoint))
            .ok_or(DimseError::Address(phrase!(
                "expected `dimse:AE_TITLE@HOST:PORT`",
                "应写作 `dimse:AE_TITLE@HOST:PORT`",
            )))?;
        let mut address = Address {
            called: called.trim_start_matches("//").parse()?,
            calling: AeTitle::default(),
            endpoint: endpoint.to_owned(),
            list: None,
            move_to: None,
            allowed: Vec::new(),
            timeout: DEFAULT_TIMEOUT,
        };
        let mut seen = BTreeSet::new();
        for part in parts.filter(|part| !part.is_empty()) {
            let option = part.split_once('=').filter(|(name, _)| seen.insert(*name));
            option.and_then(|(name, value)| address.set(name, value)).ok_or(
                DimseError::Address(phrase!(
                    "unknown, malformed or repeated option; expected `AccessionNumber=file:PATH`, \
                     `calling=AE_TITLE`, `move=IP:PORT`, `allow=IP` or `timeout=SECONDS`",
                    "选项无效或重复；可用 `AccessionNumber=file:PATH`、`calling=AE_TITLE`、\
                     `move=IP:PORT`、`allow=IP`、`timeout=SECONDS`",
                )),
            )?;
        }
        Ok(address)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}@{}", Self::SCHEME, self.called, self.endpoint)
    }
}

/// An application entity title (PS3.5, 6.2). The default is `MEDVEIL`.
#[derive(Clone, Debug)]
pub struct AeTitle(pub(crate) String);

impl Default for AeTitle {
    fn default() -> Self {
        Self("MEDVEIL".into())
    }
}

impl FromStr for AeTitle {
    type Err = DimseError;

    fn from_str(text: &str) -> Result<Self, DimseError> {
        let text = text.trim();
        let is_allowed = |byte| matches!(byte, b' '..=b'~') && byte != b'\\';
        if (1..=16).contains(&text.len()) && text.bytes().all(is_allowed) {
            return Ok(Self(text.to_owned()));
        }
        Err(DimseError::Address(phrase!(
            "an AE title has 1 to 16 ASCII characters and no backslash",
            "AE 名称应为 1 至 16 个 ASCII 字符，且不含反斜杠",
        )))
    }
}

impl fmt::Display for AeTitle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
