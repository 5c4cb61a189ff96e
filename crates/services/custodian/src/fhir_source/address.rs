//! The address of a FHIR server:
//! `fhir:https://ehr.example/r4;client=medveil;key=file:keys/ehr.pem;kid=2026`.
//!
//! A secret never stands in an address, only the place where it is.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::path::Path;
use std::str::FromStr;

use medveil_dicomweb::Secret;
use ureq::http::Uri;

use crate::reason::Reason;
use crate::settings::DAY;

const SCHEME: &str = "fhir:";

/// The names of the parts after the URL.
const NAMES: [&str; 13] = [
    "types",
    "group",
    "mode",
    "hours",
    "token",
    "client",
    "key",
    "kid",
    "scope",
    "token-url",
    "files",
    "files-sas",
    "accept-loss",
];

/// A FHIR server, what is read from it, and the place of the credentials.
#[derive(Clone, Debug)]
pub(crate) struct Address {
    /// The address as it was written.
    pub(super) text: String,
    /// The base URL, without a slash at its end.
    pub(super) base: String,
    pub(super) types: BTreeSet<String>,
    /// The Group whose members are exported.
    pub(super) group: Option<String>,
    pub(super) mode: Option<Mode>,
    pub(super) hours: NonZeroU32,
    pub(super) credentials: Option<Credentials>,
    /// The origin of an export's files, if it is not the server's.
    pub(super) files: Option<String>,
    /// The shared access signature for those files. Azure exports into a private storage account.
    pub(super) files_sas: Option<Secret>,
    /// The most errors and unreadable resources that the steward accepts in one reading.
    pub(super) accepted_loss: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    Export,
    Search,
}

#[derive(Clone, Debug)]
pub(super) enum Credentials {
    Token(Secret),
    Smart(SmartClient),
}

/// A client's registration for SMART Backend Services.
#[derive(Clone, Debug)]
pub(super) struct SmartClient {
    pub(super) id: String,
    pub(super) key: Secret,
    pub(super) key_id: String,
    pub(super) scope: String,
    pub(super) token_url: Option<String>,
}

/// The reasons why an address is refused. None repeats a value.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum AddressError {
    #[error("a FHIR server is written as `fhir:https://HOST/BASE`, without a password or a query")]
    Url,
    #[error(
        "FHIR address: part {0} is unknown or repeated; expected {names}",
        names = NAMES.join(", ")
    )]
    Part(usize),
    #[error("FHIR address: invalid `{0}`")]
    Value(&'static str),
    #[error(
        "`{0}` holds a secret, which others can see; use `{0}=env:VARIABLE` or `{0}=file:PATH`"
    )]
    Secret(&'static str),
    #[error("FHIR address: give `client`, `key` and `kid` together, or `token` alone")]
    Credentials,
}

impl Address {
    /// Whether a source is written as the address of a server.
    pub(crate) fn is_meant(text: &str) -> bool {
        [SCHEME, "http://", "https://"].iter().any(|start| text.starts_with(start))
    }

    /// An address whose relative paths of secrets begin at `home`.
    pub(crate) fn within(text: &str, home: &Path) -> String {
        let resolve = |part: &str| match part.split_once("=file:") {
            Some((name, path)) => format!("{name}=file:{}", home.join(path.trim()).display()),
            None => part.to_owned(),
        };
        Vec::from_iter(text.split(';').map(resolve)).join(";")
    }

    /// Whether a URL is on the server itself.
    pub(super) fn is_own(&self, url: &str) -> bool {
        origin(url) == origin(&self.base)
    }

    /// Whether a type is left out by scopes that name types one by one.
    pub(super) fn is_out_of_scope(&self, name: &str) -> bool {
        let Some(Credentials::Smart(SmartClient { scope, .. })) = &self.credentials else {
            return false;
        };
        let has = |name: &str| scope.contains(&format!("system/{name}."));
        has("Patient") && !has("*") && !has(name)
    }

    /// The URL of an export's file, with the shared access signature if it is on their host.
    pub(super) fn signed(&self, url: &str) -> Result<String, Reason> {
        let Some(place) = self.files_sas.as_ref().filter(|_| origin(url) == self.files) else {
            return Ok(url.to_owned());
        };
        let signature = place.read().map_err(|error| self.denied(error))?;
        let separator = if url.contains('?') { '&' } else { '?' };
        Ok(format!("{url}{separator}{}", signature.trim().trim_start_matches('?')))
    }

    /// An answer that cannot be used.
    pub(super) fn invalid(&self, fault: &str) -> Reason {
        Reason::Source { fault: format!("{}: {fault}", self.base) }
    }

    pub(super) fn denied(&self, fault: impl ToString) -> Reason {
        Reason::StoreDenied { place: self.base.clone(), fault: fault.to_string() }
    }

    pub(super) fn unreachable(&self, fault: impl ToString) -> Reason {
        Reason::StoreUnreachable { place: self.base.clone(), fault: fault.to_string() }
    }
}

/// The scheme, host and port of an HTTP URL without a user's name.
pub(super) fn origin(url: &str) -> Option<String> {
    // The query of a page's link may have characters that a URI must not have.
    let uri: Uri = url.split(['?', '#']).next()?.parse().ok()?;
    let port = match uri.scheme_str()? {
        "http" => 80,
        "https" => 443,
        _ => return None,
    };
    let authority = uri.authority().filter(|authority| !authority.as_str().contains('@'))?;
    let host = Some(authority.host().to_ascii_lowercase()).filter(|host| !host.is_empty())?;
    Some(format!("{}://{host}:{}", uri.scheme_str()?, authority.port_u16().unwrap_or(port)))
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let mut parts = text.strip_prefix(SCHEME).unwrap_or(text).split(';');
        let base = parts.next().unwrap_or_default().trim().trim_end_matches('/');
        if origin(base).is_none() || base.contains(['?', '#']) {
            return Err(AddressError::Url);
        }
        let mut values = BTreeMap::new();
        for (number, part) in (2..).zip(parts).filter(|(_, part)| !part.trim().is_empty()) {
            let (name, value) = part.split_once('=').ok_or(AddressError::Part(number))?;
            if !NAMES.contains(&name.trim()) || values.insert(name.trim(), value.trim()).is_some() {
                return Err(AddressError::Part(number));
            }
        }
        let checked = |name: &'static str, is_valid: &dyn Fn(&str) -> bool| match values.get(name) {
            Some(value) if value.is_empty() || !is_valid(value) => Err(AddressError::Value(name)),
            value => Ok(value.map(|value| (*value).to_owned())),
        };
        let is_type =
            |name: &str| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphabetic());
        let types = checked("types", &|list| list.split(',').map(str::trim).all(is_type))?;
        let is_id =
            |id: &str| id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte));
        let group = checked("group", &is_id)?;
        let mode = match (values.get("mode").copied(), &group) {
            (None, None) => None,
            (Some("export"), _) | (None, Some(_)) => Some(Mode::Export),
            (Some("search"), None) => Some(Mode::Search),
            _ => return Err(AddressError::Value("mode")),
        };
        let hours = values.get("hours").map_or(Ok(DAY), |hours| hours.parse());
        let accepted_loss = values.get("accept-loss").map_or(Ok(0), |count| count.parse());
        let token_url = checked("token-url", &|url| origin(url).is_some())?;
        let files_sas = secret(&values, "files-sas")?;
        if files_sas.is_some() && !values.contains_key("files") {
            return Err(AddressError::Value("files"));
        }
        Ok(Address {
            text: text.to_owned(),
            base: base.to_owned(),
            types: types
                .iter()
                .flat_map(|list| list.split(','))
                .map(|name| name.trim().into())
                .collect(),
            group,
            mode,
            hours: hours.map_err(|_| AddressError::Value("hours"))?,
            credentials: credentials(&values, token_url)?,
            files: checked("files", &|url| origin(url).is_some())?.as_deref().and_then(origin),
            files_sas,
            accepted_loss: accepted_loss.map_err(|_| AddressError::Value("accept-loss"))?,
        })
    }
}

fn secret(
    values: &BTreeMap<&str, &str>,
    name: &'static str,
) -> Result<Option<Secret>, AddressError> {
    let place = values.get(name).map(|value| Secret::new(name, value));
    place.transpose().map_err(|_| AddressError::Secret(name))
}

fn credentials(
    values: &BTreeMap<&str, &str>,
    token_url: Option<String>,
) -> Result<Option<Credentials>, AddressError> {
    let text = |name: &str| values.get(name).map(|value| (*value).to_owned());
    match (secret(values, "token")?, text("client"), secret(values, "key")?, text("kid")) {
        (None, Some(id), Some(key), Some(key_id)) => {
            let scope = text("scope").unwrap_or_else(|| "system/*.read".to_owned());
            Ok(Some(Credentials::Smart(SmartClient { id, key, key_id, scope, token_url })))
        }
        (token, None, None, None) if token_url.is_none() && text("scope").is_none() => {
            Ok(token.map(Credentials::Token))
        }
        _ => Err(AddressError::Credentials),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_faulty_address_is_refused_without_its_values() {
        for (rest, error) in [
            ("?_format=json", AddressError::Url),
            (";token=hunter2", AddressError::Secret("token")),
            (";password=hunter2", AddressError::Part(2)),
            (";types=Patient,../x", AddressError::Value("types")),
            (";group=7;mode=search", AddressError::Value("mode")),
            (";accept-loss=3%", AddressError::Value("accept-loss")),
            (";hours=0", AddressError::Value("hours")),
            (";client=medveil;key=file:key.pem", AddressError::Credentials),
        ] {
            let found =
                format!("fhir:https://ehr.example/r4{rest}").parse::<Address>().unwrap_err();
            assert!(found == error && !found.to_string().contains("hunter2"), "{found}");
        }
    }

    #[test]
    fn only_the_same_scheme_host_and_port_are_the_server_itself() {
        let address: Address = "https://ehr.example/r4/".parse().unwrap();
        assert!(address.is_own("https://EHR.example:443/page?code=a|b"));
        for other in
            ["http://ehr.example/r4", "https://ehr.example:8443/", "https://ehr.example@b.example/"]
        {
            assert!(!address.is_own(other), "{other}");
        }
    }
}
