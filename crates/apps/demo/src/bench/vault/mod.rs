//! `medveil bench vault`: the cost of encrypted distributed storage.
//!
//! - *stores*: seals an object into the stores of seven members on disk, and reads it again, also
//!   with lost and lying members. Then a lost shard is rebuilt. This runs in one process on one
//!   thread, with the same code and store as in nodes.
//! - *committee*: measures the steps of the committee's key in this process, and simulates a dealer
//!   that cheats.
//! - *network*: runs seven node processes. It releases keys and holds ceremonies, also with a
//!   member down and with a member that cheats.

mod cheat;
mod committee;
mod meter;
mod network;
mod stores;

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use medveil_steward::args::parse_size;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

/// `medveil bench vault`.
#[derive(Args, Debug)]
pub struct VaultArgs {
    /// Parts that are measured, separated by commas [default: all]
    #[arg(long, value_enum, value_delimiter = ',')]
    pub only: Vec<Part>,
    /// Size of the object
    #[arg(long, value_name = "SIZE", default_value = "1GB", value_parser = parse_size)]
    pub size: usize,
    /// The number of key requests
    #[arg(
        long, value_name = "N", default_value_t = 20,
        value_parser = clap::value_parser!(u64).range(1..=1000)
    )]
    pub requests: u64,
    /// A folder for stores and network, which is removed afterwards [default: the system's]
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The parts of the benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Part {
    /// An object in the stores of seven members on disk.
    Stores,
    /// The steps of the committee's key, in one process; a dealer that cheats.
    Committee,
    /// Seven node processes: key release, distributed key generation, members down.
    Network,
}

/// The results of a part.
#[derive(Default)]
struct Results {
    value: serde_json::Map<String, Value>,
    lines: Vec<String>,
}

impl Results {
    fn note(&mut self, name: &str, value: Value, line: impl Into<String>) {
        self.value.insert(name.to_owned(), value);
        self.lines.push(line.into());
    }
}

/// Runs the parts.
pub fn run(args: &VaultArgs, console: &Console) -> Result<(), Failure> {
    let folder = match &args.dir {
        Some(dir) => tempfile::tempdir_in(dir),
        None => tempfile::tempdir(),
    }
    .map_err(Failure::unusable)?;
    let wanted = |part| args.only.is_empty() || args.only.contains(&part);
    let mut value = serde_json::Map::new();
    let mut lines = Vec::new();
    let mut add = |name: &str, results: Results| {
        value.insert(name.to_owned(), Value::Object(results.value));
        lines.extend(results.lines);
    };
    // This part runs first. Otherwise the peak memory would include the data of the other parts.
    if wanted(Part::Stores) {
        console.note(console.text("objects in stores ...", "对象存取……"));
        add("stores", stores::measure(folder.path(), args.size as u64, console)?);
    }
    if wanted(Part::Committee) {
        console.note(console.text("the committee's key ...", "委员会密钥……"));
        add("committee", committee::measure()?);
    }
    if wanted(Part::Network) {
        console.note(console.text("seven node processes ...", "七个节点进程……"));
        add("network", network::measure(folder.path(), args, console)?);
    }
    value.insert(
        "environment".to_owned(),
        json!({ "cores": medveil_steward::command::cores(), "load_average": load_average() }),
    );
    if args.json { console.json(&value) } else { console.print(lines.join("\n")) }
}

/// The machine's load average over one minute (proc(5), loadavg).
fn load_average() -> Option<f64> {
    let text = std::fs::read_to_string("/proc/loadavg").ok()?;
    text.split_whitespace().next()?.parse().ok()
}

/// The word for a claim that was met or missed.
fn judged(met: bool, console: &Console) -> &'static str {
    if met { console.text("met", "达到") } else { console.text("missed", "未达到") }
}

/// The median of the times, and the time that 95 of 100 do not exceed.
fn quantiles(mut times: Vec<f64>) -> (f64, f64) {
    times.sort_by(f64::total_cmp);
    let at = |share| super::ledger::figures::quantile(&times, share);
    (at(0.5), at(0.95))
}
