//! The reasons why a folder cannot be made or its node does not start.

pub use medveil_protocol::Refusal;
pub(crate) use medveil_protocol::internal::{line_at, parse_toml, toml_fault};
