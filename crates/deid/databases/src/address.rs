//! The address of a database: `odbc:DSN=his;UID=reader;PWD=env:HIS_PASSWORD`.
//!
//! A connection string stands in arguments, histories and lists of processes, so a password never
//! stands in it: only the place where it is.

use std::fmt::{self, Display, Formatter};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use medveil_errors::Coded;
use medveil_platform::private::{RESTRICT_COMMAND, is_private};
use odbc_api::escape_attribute_value;
use zeroize::Zeroizing;

use crate::loss::AcceptedLoss;

/// A connection string without a secret in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    attributes: Vec<(String, Value)>,
    pub(crate) accepted_loss: AcceptedLoss,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Value {
    Text(String),
    Variable(String),
    File(PathBuf),
    Asked,
}

/// Asks a person for a secret, who is told what it is for.
pub type Ask<'a> = &'a dyn Fn(&str) -> io::Result<Zeroizing<String>>;

/// The reason for which a connection string is refused. No message repeats a value.
#[derive(Debug, thiserror::Error, Coded)]
pub enum AddressError {
    /// Something else than a connection string.
    #[error("a database is written as `odbc:` and a connection string, such as `odbc:DSN=his`")]
    #[coded("database.address", "数据库应写作 `odbc:` 加连接字符串，如 `odbc:DSN=his`")]
    NotOdbc,
    /// An attribute without a value.
    #[error("the connection string: part {number} is not of the form `NAME=VALUE`")]
    #[coded("database.address", "连接字符串的第 {number} 部分不是 `NAME=VALUE` 形式")]
    Malformed {
        /// Its place, from 1.
        number: usize,
    },
    /// A password in an argument.
    #[error(
        "`{name}` holds a secret, which is visible in the process list and shell history; use \
         `{name}=env:VARIABLE`, `{name}=file:PATH` or `{name}=ask`"
    )]
    #[coded(
        "secret.exposed",
        "`{name}` 含有机密，他人可在进程列表和命令历史中看到；\
         请改用 `{name}=env:VARIABLE`、`{name}=file:PATH` 或 `{name}=ask`"
    )]
    Secret {
        /// The attribute.
        name: String,
    },
    /// A variable that is not set.
    #[error("the variable `{variable}` is not set, or not text")]
    #[coded("secret.unavailable", "环境变量 `{variable}` 未设置，或不是文本")]
    Unset { variable: String },
    /// A file that others can read.
    #[error("{}: the secret is readable by other users ({RESTRICT_COMMAND})", path.display())]
    #[coded(
        "secret.exposed",
        "{}：其他用户可读取此机密文件（请执行 {RESTRICT_COMMAND}）",
        path.display()
    )]
    Exposed {
        /// The file.
        path: PathBuf,
    },
    /// A file that cannot be read, or a question that nobody answered.
    #[error("{place}: {error}")]
    #[coded("secret.unavailable", "{place}：{error}")]
    Unread {
        /// The file, or what was asked for.
        place: String,
        /// The reason.
        error: io::Error,
    },
}

impl Address {
    /// The beginning of every address.
    pub const SCHEME: &str = "odbc:";

    /// The connection string for the driver manager, with its secrets.
    pub(crate) fn open(&self, ask: Ask<'_>) -> Result<Opened, AddressError> {
        let mut opened = Opened { text: Zeroizing::new(String::new()), secrets: Vec::new() };
        for (name, value) in &self.attributes {
            let secret = match value {
                _ if name.eq_ignore_ascii_case(AcceptedLoss::ATTRIBUTE) => continue,
                Value::Text(text) if self.is_sqlite_file(name) && !text.is_ascii() => {
                    opened.add(name, &file_uri(text));
                    continue;
                }
                Value::Text(text) => {
                    opened.add(name, text);
                    continue;
                }
                Value::Variable(variable) => Zeroizing::new(
                    std::env::var(variable)
                        .map_err(|_| AddressError::Unset { variable: variable.clone() })?,
                ),
                Value::File(path) => read_secret(path)?,
                Value::Asked => ask(&format!("{name} ({self})"))
                    .map_err(|error| AddressError::Unread { place: name.clone(), error })?,
            };
            opened.add(name, &secret);
            opened.secrets.push(secret);
        }
        Ok(opened)
    }

    /// Whether an attribute is the path of a file that goes through unixODBC to SQLite's driver.
    fn is_sqlite_file(&self, attribute: &str) -> bool {
        let sqlite = |(name, value): &(String, Value)| {
            name.eq_ignore_ascii_case("driver")
                && matches!(value, Value::Text(text) if text.to_lowercase().contains("sqlite"))
        };
        cfg!(unix)
            && attribute.eq_ignore_ascii_case("database")
            && self.attributes.iter().any(sqlite)
    }
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let text = text.strip_prefix(Self::SCHEME).ok_or(AddressError::NotOdbc)?;
        let (mut attributes, mut accepted_loss) = (Vec::new(), AcceptedLoss::default());
        for (at, part) in parts(text).enumerate().filter(|(_, part)| !part.trim().is_empty()) {
            let malformed = AddressError::Malformed { number: at + 1 };
            let Some((name, value)) = part.split_once('=') else { return Err(malformed) };
            let (name, value) = (name.trim(), value.trim());
            if name.is_empty() {
                return Err(malformed);
            }
            let bare = value.strip_prefix('{').and_then(|value| value.strip_suffix('}'));
            let value = bare.map_or_else(|| value.to_owned(), |bare| bare.replace("}}", "}"));
            if name.eq_ignore_ascii_case(AcceptedLoss::ATTRIBUTE) {
                accepted_loss.add(&value).ok_or(malformed)?;
            }
            attributes.push((name.to_owned(), Value::new(name, value)?));
        }
        match attributes.is_empty() {
            true => Err(AddressError::NotOdbc),
            false => Ok(Address { attributes, accepted_loss }),
        }
    }
}

impl Display for Address {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(Self::SCHEME)?;
        for (at, (name, value)) in self.attributes.iter().enumerate() {
            let divider = if at == 0 { "" } else { ";" };
            match value {
                Value::Text(text) => write!(f, "{divider}{name}={}", escape_attribute_value(text))?,
                Value::Variable(variable) => write!(f, "{divider}{name}=env:{variable}")?,
                Value::File(path) => write!(f, "{divider}{name}=file:{}", path.display())?,
                Value::Asked => write!(f, "{divider}{name}=ask")?,
            }
        }
        Ok(())
    }
}

impl Value {
    fn new(name: &str, value: String) -> Result<Value, AddressError> {
        let named = |wanted: &[&str]| {
            let name = name.to_ascii_lowercase();
            wanted.iter().any(|wanted| name.contains(wanted))
        };
        let secret = named(&["pwd", "password", "passphrase", "secret", "token"]);
        if !secret && !named(&["uid", "user"]) {
            return Ok(Value::Text(value));
        }
        match value.split_once(':') {
            Some(("env", variable)) => Ok(Value::Variable(variable.to_owned())),
            Some(("file", path)) => Ok(Value::File(path.into())),
            _ if secret && value == "ask" => Ok(Value::Asked),
            _ if secret && !value.is_empty() => Err(AddressError::Secret { name: name.to_owned() }),
            _ => Ok(Value::Text(value)),
        }
    }
}

/// A connection string with its secrets, erased when dropped.
pub(crate) struct Opened {
    pub(crate) text: Zeroizing<String>,
    pub(crate) secrets: Vec<Zeroizing<String>>,
}

impl Opened {
    /// Adds an attribute behind the others.
    pub(crate) fn add(&mut self, name: &str, value: &str) {
        // psqlODBC decodes `%41` in a password that is not in braces.
        let is_password = ["pwd", "password"].iter().any(|known| name.eq_ignore_ascii_case(known));
        let value = Zeroizing::new(if is_password && value.contains('%') {
            ["{", Zeroizing::new(value.replace('}', "}}")).as_str(), "}"].concat()
        } else {
            escape_attribute_value(value).into_owned()
        });
        // A string that grows leaves its old copy behind.
        let mut text =
            Zeroizing::new(String::with_capacity(self.text.len() + name.len() + value.len() + 2));
        for part in [self.text.as_str(), name, "=", &value, ";"] {
            text.push_str(part);
        }
        self.text = text;
    }
}

/// A path in ASCII, as SQLite takes it. For a driver without UTF-16, unixODBC keeps only the low
/// byte of each letter of a connection string.
fn file_uri(path: &str) -> String {
    let byte = |byte: u8| match byte {
        b'/' | b'.' | b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    format!("file:{}", path.bytes().map(byte).collect::<String>())
}

/// The attributes of a connection string; one in braces may hold any character.
fn parts(text: &str) -> impl Iterator<Item = &str> {
    let mut braced = false;
    text.split(move |c| {
        braced = match c {
            '{' => true,
            '}' => false,
            _ => braced,
        };
        c == ';' && !braced
    })
}

/// The first line of a file that only its owner can read.
fn read_secret(path: &Path) -> Result<Zeroizing<String>, AddressError> {
    /// More than any password has.
    const LONGEST: u64 = 4096;
    let unread = |error| AddressError::Unread { place: path.display().to_string(), error };
    let file = std::fs::File::open(path).map_err(unread)?;
    if !is_private(&file).map_err(unread)? {
        return Err(AddressError::Exposed { path: path.to_owned() });
    }
    let mut text = Zeroizing::new(String::with_capacity(LONGEST as usize));
    file.take(LONGEST).read_to_string(&mut text).map_err(unread)?;
    Ok(Zeroizing::new(text.lines().next().unwrap_or_default().to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nobody(_: &str) -> io::Result<Zeroizing<String>> {
        Err(io::Error::other("nobody is asked"))
    }

    #[test]
    fn a_password_in_an_argument_is_refused_and_not_repeated() {
        for text in [
            "odbc:DSN=his;PWD=s3cret",
            "odbc:DSN=his;Password={s3;cret}",
            "odbc:X=1;pwd=env-s3cret",
        ] {
            let error = text.parse::<Address>().unwrap_err();
            assert!(matches!(error, AddressError::Secret { .. }), "{error}");
            assert!(
                !error.to_string().contains("cret}") && !error.to_string().contains("s3"),
                "{error}"
            );
        }
    }

    #[test]
    fn secrets_are_read_where_the_address_says() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("password");
        std::fs::write(&path, "a;b}c\n").unwrap();
        let text = format!("odbc:Driver={{My Driver}};UID=reader;PWD=file:{}", path.display());
        let address: Address = text.parse().unwrap();
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt as _;
            let mode = |mode| {
                std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode)).unwrap()
            };
            mode(0o644);
            assert!(matches!(address.open(&nobody), Err(AddressError::Exposed { .. })));
            mode(0o600);
        }
        let opened = address.open(&nobody).unwrap();
        assert_eq!(*opened.text, "Driver=My Driver;UID=reader;PWD={a;b}}c};");
        assert!(!address.to_string().contains("a;b"));

        let asked: Address = "odbc:DSN=his;PWD=ask".parse().unwrap();
        assert!(matches!(asked.open(&nobody), Err(AddressError::Unread { .. })));
        let answer = |_: &str| Ok(Zeroizing::new("x".to_owned()));
        assert_eq!(*asked.open(&answer).unwrap().text, "DSN=his;PWD=x;");
    }

    #[test]
    fn what_is_no_connection_string_is_named_by_its_place() {
        assert!(matches!("odbc:".parse::<Address>(), Err(AddressError::NotOdbc)));
        assert!(matches!("DSN=his".parse::<Address>(), Err(AddressError::NotOdbc)));
        let error = "odbc:DSN=his;oops".parse::<Address>().unwrap_err();
        assert!(matches!(error, AddressError::Malformed { number: 2 }), "{error}");
    }

    #[test]
    fn a_password_with_a_percent_sign_is_put_in_braces() {
        let address: Address = "odbc:DSN=his;PWD=ask".parse().unwrap();
        let opened = address.open(&|_| Ok("a%41".to_owned().into())).unwrap();
        assert_eq!(*opened.text, "DSN=his;PWD={a%41};");
    }
}
