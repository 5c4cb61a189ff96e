//! Measures evidence files of a running network: their sizes, and the time to verify them offline.

use std::time::Instant;

use medveil_commands::command::consortium::output;
use medveil_commands::command::consortium::output::get;
use medveil_commands::node_failure::IntoFailure as _;
use medveil_evidence::Reading;
use medveil_protocol::{List, Transaction};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use super::figures::quantile;
use super::members::Network;

/// The number of times that each file is verified.
const ROUNDS: usize = 100;

/// Fetches evidence of each kind from the first node, and verifies it as a third party would.
///
/// # Errors
/// Evidence that cannot be fetched or is invalid.
pub fn measure(network: &Network, console: &Console) -> Result<(Value, String), Failure> {
    let client = network.client(0)?;
    let newest = get::<List<Transaction>>(&client, "/api/v1/transactions?limit=1", console)?;
    let newest = newest.items.first().ok_or_else(|| Failure::unusable("no transactions"))?;
    let (transaction, height) = (newest.id, newest.height);
    let details =
        get::<Transaction>(&client, &format!("/api/v1/transactions/{transaction}"), console)?;
    let object = output::text(details.events.iter().flatten().next().map(|event| event.object));
    let nothing = format!("datasets/{}", "00".repeat(32));
    let trail = format!("audits/{object}");
    let cases = [
        ("state at the tip", "members/hospital-01".to_owned()),
        ("state at a height", format!("members/hospital-01?at={}", height / 2)),
        ("no such object", nothing),
        ("complete trail of one entry", trail),
        ("transaction and receipt", format!("transactions/{transaction}")),
        ("event", format!("events/{height}/0")),
    ];
    let (mut values, mut text) = (Vec::new(), String::new());
    for (name, path) in cases {
        let file = client
            .get_evidence(&format!("/api/v1/{path}"))
            .map_err(|error| error.failure(console))?;
        let mut times = Vec::with_capacity(ROUNDS);
        let mut reading: Option<Reading> = None;
        for _ in 0..ROUNDS {
            let start = Instant::now();
            let read = medveil_evidence::read(&file, &network.genesis);
            times.push(start.elapsed().as_secs_f64() * 1e3);
            reading = Some(read.map_err(|refused| Failure::Refused(format!("{name}: {refused}")))?);
        }
        times.sort_by(f64::total_cmp);
        let (median, most) = (quantile(&times, 0.5), quantile(&times, 0.99));
        let links = reading.map_or(0, |reading| reading.at.validator_changes);
        values.push(json!({
            "name": name, "bytes": file.len(), "verify_ms_p50": median, "verify_ms_p99": most,
            "validator_changes": links,
        }));
        text += &format!(
            "\nevidence, {name}: {} B, {links} changes of validators, verified in {median:.2} ms \
             (p99 {most:.2})",
            file.len()
        );
    }
    Ok((Value::Array(values), text))
}
