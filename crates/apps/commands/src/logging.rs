//! A node's log on standard error, as text or JSON. It never contains the content of a transaction.

use std::io::IsTerminal as _;

use medveil_node::config::{Log, LogFormat};
use medveil_steward::failure::Failure;
use tracing_subscriber::EnvFilter;

/// Starts logging; call it once in a process. Panics are logged too.
///
/// # Errors
/// The filter is invalid.
pub fn start(log: &Log) -> Result<(), Failure> {
    let filter = EnvFilter::try_new(&log.filter).map_err(|error| {
        Failure::unusable(format!("node.toml: log.filter = \"{}\": {error}", log.filter))
    })?;
    // A line may fail to be written, because the disk is full or the journal is gone. This must not
    // end the part of the node that writes it.
    let lines = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        .log_internal_errors(false);
    match log.format {
        LogFormat::Text => {
            lines.with_ansi(std::io::stderr().is_terminal()).with_target(false).init()
        }
        LogFormat::Json => lines.json().flatten_event(true).init(),
    }
    std::panic::set_hook(Box::new(|panic| {
        let place = panic.location().map(ToString::to_string).unwrap_or_default();
        let message = panic.payload_as_str().unwrap_or_default();
        tracing::error!(
            target: "medveil::logging",
            place, message, "a part of the node has failed"
        );
    }));
    Ok(())
}
