//! The address of a PACS:
//! `dicomweb:https://pacs.example/dicom-web;StudyDate=20240101-;user=reader;password=env:PACS`.
//!
//! An address stands in arguments, settings and lists of processes, so a secret never stands in it:
//! only the place where it is.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use medveil_errors::Coded;
use serde_json::Value;
use ureq::http::{HeaderValue, Uri};
use zeroize::Zeroizing;

use crate::study::{DATE, MODALITIES, UID};

/// A PACS, a search for studies, and the place of the credentials. It is shown as its URL alone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    /// The root of DICOMweb, without a slash at its end.
    root: String,
    search: BTreeMap<&'static str, String>,
    credentials: Option<Credentials>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Credentials {
    /// RFC 7617.
    Basic { user: String, password: Secret },
    /// RFC 6750.
    Bearer(Secret),
}

/// The place of a secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Secret {
    Variable(String),
    File(PathBuf),
}

/// The attributes by which studies can be chosen, with an example of each. Every PACS must match
/// them (PS3.18, 10.6.1), and they name no patient. A PACS may ignore others and give all it has.
const KEYS: [(&str, &str); 3] = [
    ("ModalitiesInStudy", "CT"),
    ("StudyDate", "20240101-20241231"),
    ("StudyInstanceUID", "1.2.3,1.2.4"),
];

/// The reason for which an address is refused. No message repeats a value.
#[derive(Debug, thiserror::Error, Coded)]
pub enum AddressError {
    /// Something else than the URL of a service.
    #[error(
        "a PACS is written as `dicomweb:https://HOST/PATH`, without a name, a password or a query; \
         these follow after `;`"
    )]
    #[coded(
        "pacs.address",
        "PACS 地址应写作 `dicomweb:https://HOST/PATH`；用户名、密码和查询条件请写在 `;` 之后"
    )]
    Url,
    /// A part that is not understood.
    #[error(
        "PACS address: part {number} is unknown or repeated; expected `StudyDate=`, \
         `ModalitiesInStudy=`, `StudyInstanceUID=`, `user=`, `password=` or `token=`"
    )]
    #[coded(
        "pacs.address",
        "PACS 地址的第 {number} 部分无效或重复；可用 `StudyDate=`、`ModalitiesInStudy=`、\
         `StudyInstanceUID=`、`user=`、`password=`、`token=`"
    )]
    Part {
        /// Its place, from 1.
        number: usize,
    },
    /// A value that its attribute cannot have.
    #[error("invalid `{name}`; for example `{name}={example}`")]
    #[coded("pacs.address", "`{name}` 的写法应如 `{name}={example}`")]
    Value {
        /// The attribute.
        name: &'static str,
        /// A value that it can have.
        example: &'static str,
    },
    /// A secret in the address.
    #[error(
        "`{name}` holds a secret, which is visible in the process list and shell history; use \
         `{name}=env:VARIABLE` or `{name}=file:PATH`"
    )]
    #[coded(
        "secret.exposed",
        "`{name}` 含有机密，他人可在进程列表和命令历史中看到；请改用 `{name}=env:VARIABLE` 或 \
         `{name}=file:PATH`"
    )]
    Secret {
        /// The part.
        name: &'static str,
    },
    /// Credentials that do not go together.
    #[error("give `user` (without a colon) and `password` together, or `token` alone")]
    #[coded("pacs.address", "请同时提供 `user`（不含冒号）和 `password`，或只提供 `token`")]
    Credentials,
}

/// The reason why a secret cannot be used.
#[derive(Debug, thiserror::Error, Coded)]
pub enum SecretError {
    /// A variable that is not set.
    #[error("the variable `{variable}` is not set, or not text")]
    #[coded("secret.unavailable", "环境变量 `{variable}` 未设置，或不是文本")]
    Unset { variable: String },
    /// A file that others can read.
    #[error("{}: the secret is readable by other users (chmod 600)", path.display())]
    #[coded("secret.exposed", "{}：其他用户可读取此机密文件（请执行 chmod 600）", path.display())]
    Exposed {
        /// The file.
        path: PathBuf,
    },
    /// A file that cannot be read.
    #[error("{}: {error}", path.display())]
    #[coded("secret.unavailable", "{}：{error}", path.display())]
    Unread {
        /// The file.
        path: PathBuf,
        /// The reason.
        error: io::Error,
    },
    /// A token that cannot stand in a header.
    #[error("the token contains invalid characters")]
    #[coded("secret.unavailable", "令牌含有无效字符")]
    Token,
}

impl Address {
    /// The beginning of every address.
    pub const SCHEME: &str = "dicomweb:";

    /// The URL that asks for the studies, without a page. It ends where a parameter can follow.
    pub fn search(&self) -> String {
        let keys = self.search.iter().map(|(name, value)| format!("{name}={value}&"));
        format!("{}/studies?{}", self.root, keys.collect::<String>())
    }

    /// Lets the path of a secret's file begin at `home`, if it is relative.
    pub fn within(&mut self, home: &Path) {
        if let Some(
            Credentials::Basic { password: Secret::File(path), .. }
            | Credentials::Bearer(Secret::File(path)),
        ) = &mut self.credentials
        {
            *path = home.join(&path);
        }
    }

    /// Whether a search result fits the search, since a PACS may ignore a filter. An attribute that
    /// the PACS does not return cannot be checked.
    pub(crate) fn selects(&self, result: &Value) -> bool {
        let values = |tag: &str| -> Vec<&str> {
            let texts = result[tag]["Value"].as_array().into_iter().flatten();
            let texts = texts.filter_map(Value::as_str).flat_map(|text| text.split(['\\', ',']));
            texts
                .map(|text| text.trim_matches([' ', '\0']))
                .filter(|text| !text.is_empty())
                .collect()
        };
        self.search.iter().all(|(name, wanted)| match *name {
            "StudyInstanceUID" => wanted.split(',').any(|uid| values(UID).contains(&uid)),
            "StudyDate" => {
                let (from, to) = wanted.split_once('-').unwrap_or((wanted, wanted));
                let mut days = values(DATE).into_iter().map(|day| day.replace(['.', '-'], ""));
                result[DATE].is_null()
                    || days.any(|day| *from <= *day && (to.is_empty() || *day <= *to))
            }
            _ => values(MODALITIES).is_empty() || values(MODALITIES).contains(&wanted.as_str()),
        })
    }

    pub(crate) fn root(&self) -> &str {
        &self.root
    }

    /// The value of the header `Authorization`.
    pub(crate) fn authorization(&self) -> Result<Option<HeaderValue>, SecretError> {
        let text = Zeroizing::new(match &self.credentials {
            None => return Ok(None),
            Some(Credentials::Basic { user, password }) => {
                let pair = Zeroizing::new([user.as_str(), ":", password.read()?.as_str()].concat());
                ["Basic ", Zeroizing::new(STANDARD.encode(pair.as_bytes())).as_str()].concat()
            }
            Some(Credentials::Bearer(token)) => ["Bearer ", token.read()?.trim()].concat(),
        });
        let mut value = HeaderValue::from_str(&text).map_err(|_| SecretError::Token)?;
        value.set_sensitive(true);
        Ok(Some(value))
    }
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let mut parts = text.strip_prefix(Self::SCHEME).ok_or(AddressError::Url)?.split(';');
        let root = parts.next().unwrap_or_default().trim().trim_end_matches('/');
        let uri: Uri = root.parse().map_err(|_| AddressError::Url)?;
        let is_http = matches!(uri.scheme_str(), Some("http" | "https"));
        if !is_http || uri.host().is_none_or(str::is_empty) || root.contains(['@', '?', '#']) {
            return Err(AddressError::Url);
        }
        let (mut search, mut user, mut password, mut token) = (BTreeMap::new(), None, None, None);
        for (number, part) in (2..).zip(parts).filter(|(_, part)| !part.trim().is_empty()) {
            let (name, value) = part.split_once('=').ok_or(AddressError::Part { number })?;
            let (name, value) = (name.trim(), value.trim());
            let is_new = match (name, KEYS.into_iter().find(|(key, _)| *key == name)) {
                ("user", _) => user.replace(value.to_owned()).is_none(),
                ("password", _) => password.replace(Secret::new("password", value)?).is_none(),
                ("token", _) => token.replace(Secret::new("token", value)?).is_none(),
                (_, Some((name, _))) if fits(name, value) => {
                    search.insert(name, value.to_owned()).is_none()
                }
                (_, Some((name, example))) => return Err(AddressError::Value { name, example }),
                (_, None) => false,
            };
            if !is_new {
                return Err(AddressError::Part { number });
            }
        }
        let credentials = match (user, password, token) {
            (None, None, None) => None,
            (Some(user), Some(password), None) if !user.contains(':') => {
                Some(Credentials::Basic { user, password })
            }
            (None, None, Some(token)) => Some(Credentials::Bearer(token)),
            _ => return Err(AddressError::Credentials),
        };
        Ok(Address { root: root.to_owned(), search, credentials })
    }
}

impl Display for Address {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", Self::SCHEME, self.root)
    }
}

/// Whether an attribute can be matched with a value. None of these needs escapes in a URL.
fn fits(name: &str, value: &str) -> bool {
    let is_date = |date: &str| date.len() == 8 && date.bytes().all(|byte| byte.is_ascii_digit());
    match name {
        "StudyDate" => match value.split_once('-') {
            Some(("", date) | (date, "")) => is_date(date),
            Some((from, to)) => is_date(from) && is_date(to),
            None => is_date(value),
        },
        "StudyInstanceUID" => value.split(',').all(crate::study::is_uid),
        _ => {
            !value.is_empty()
                && value.bytes().all(|byte| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'_'))
        }
    }
}

impl Secret {
    /// Reads `env:VARIABLE` or `file:PATH`. `name` is the part of the address.
    pub fn new(name: &'static str, value: &str) -> Result<Secret, AddressError> {
        match value.split_once(':') {
            Some(("env", variable)) => Ok(Secret::Variable(variable.to_owned())),
            Some(("file", path)) => Ok(Secret::File(path.into())),
            _ => Err(AddressError::Secret { name }),
        }
    }

    /// The value of the variable, or the first line of a file that only its owner can read.
    pub fn read(&self) -> Result<Zeroizing<String>, SecretError> {
        let text = self.read_whole()?;
        let Secret::File(_) = self else { return Ok(text) };
        let line = text.trim_start_matches('\u{feff}').lines().next();
        Ok(Zeroizing::new(line.unwrap_or_default().to_owned()))
    }

    /// The same with all lines of a file.
    pub fn read_whole(&self) -> Result<Zeroizing<String>, SecretError> {
        /// More than any token or key has.
        const LONGEST: u64 = 16 << 10;
        let path = match self {
            Secret::Variable(variable) => {
                let unset = |_| SecretError::Unset { variable: variable.clone() };
                return std::env::var(variable).map(Zeroizing::new).map_err(unset);
            }
            Secret::File(path) => path,
        };
        let unread = |error| SecretError::Unread { path: path.clone(), error };
        let file = std::fs::File::open(path).map_err(unread)?;
        #[cfg(unix)]
        if std::os::unix::fs::MetadataExt::mode(&file.metadata().map_err(unread)?) & 0o077 != 0 {
            return Err(SecretError::Exposed { path: path.clone() });
        }
        let mut text = Zeroizing::new(String::with_capacity(LONGEST as usize));
        file.take(LONGEST).read_to_string(&mut text).map_err(unread)?;
        Ok(text)
    }
}
