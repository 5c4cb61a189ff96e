//! Text, TOML and JSON files that an argument names.

use std::path::Path;

use medveil_deid_core::input::{self, MAX_TEXT_BYTES};
use medveil_errors::Coded;

use crate::failure::Failure;

/// Reads a text file in any encoding.
pub fn read(path: &Path) -> Result<String, Failure> {
    input::read_text(path, MAX_TEXT_BYTES).map_err(invalid(path))
}

/// Reads a file of TOML or JSON.
pub fn parse<T: serde::de::DeserializeOwned>(path: &Path) -> Result<T, Failure> {
    input::parse(&read(path)?).map_err(invalid(path))
}

/// Turns an error into a failure that names the file.
pub fn invalid<E: Coded>(path: &Path) -> impl FnOnce(E) -> Failure {
    move |error| Failure::invalid(error.located(path.display()))
}
