//! The reasons why a folder cannot be made or its node does not start.

pub use medveil_protocol::Refusal;
pub(crate) use medveil_protocol::internal::line_at;

/// The line and the message of a fault in TOML. The text of the line is left out, since it may be
/// secret.
pub(crate) fn toml_fault(text: &str, error: &toml::de::Error) -> (usize, String) {
    let line = error.span().map_or(1, |span| line_at(text, span.start));
    (line, error.message().replace('\n', " "))
}
