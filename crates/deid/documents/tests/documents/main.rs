//! Documents that the tests build, read through the public interface.

#![allow(clippy::unwrap_used, reason = "a test stops at the first error")]

mod cda;
mod invisible;
mod json_lines;
mod pdf;
mod texts;

use medveil_documents::{Container, DocumentError};

fn read(name: &str, bytes: impl AsRef<[u8]>) -> Result<String, DocumentError> {
    let container = Container::detect(name, bytes.as_ref()).unwrap();
    Ok(container.extract(bytes.as_ref(), &|_| None)?.text)
}
