//! Small private JSON files with a format version.

use std::{io, path::Path};

use medveil_errors::phrase;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{Refusal, files::replace};

#[derive(Serialize, Deserialize)]
struct Versioned<T> {
    format: u64,
    content: T,
}

/// Reads a file of format `known` or older; `None` if it does not exist.
pub(crate) fn read<T: DeserializeOwned>(path: &Path, known: u64) -> Result<Option<T>, Refusal> {
    let bytes = match std::fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        read => read.map_err(|error| Refusal::file(path, error))?,
    };
    // The parser's message could quote the content.
    let damaged = |_| Refusal::file(path, phrase!("damaged file", "文件已损坏"));
    let Versioned { format: found, content } = serde_json::from_slice(&bytes).map_err(damaged)?;
    if found > known {
        return Err(Refusal::NewerData { path: path.display().to_string(), found, known });
    }
    serde_json::from_value(content).map(Some).map_err(damaged)
}

pub(crate) fn write(path: &Path, format: u64, content: impl Serialize) -> Result<(), Refusal> {
    let bytes = encode(format, content);
    bytes.and_then(|bytes| replace(path, &bytes)).map_err(|error| Refusal::file(path, error))
}

pub(crate) fn encode(format: u64, content: impl Serialize) -> io::Result<Vec<u8>> {
    Ok(serde_json::to_vec_pretty(&Versioned { format, content })?)
}
