//! The scenario that backs up a member with a long chain and restores it, under load.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use medveil_client::Client;
use medveil_commands::node_failure::IntoFailure as _;
use medveil_engine::IdleChain;
use medveil_ledger::Genesis;
use medveil_node::backup::RestoreOptions;
use medveil_node::clock::now_ms;
use medveil_node::keys::{KeyFile, Kind};
use medveil_node::{Folder, Rules};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::Serialize;
use serde_json::{Value, json};

use super::load::{self, Senders, Shape};
use super::members::{Network, memory, tree};
use super::{LedgerArgs, environment, megabytes};
use crate::cluster::Member;

/// The figures of one step.
#[derive(Default, Serialize)]
struct Step {
    seconds: f64,
    /// The transactions that became final meanwhile, and those that did not.
    transactions: u64,
    failed_transactions: u64,
    longest_gap_seconds: f64,
}

pub fn run(args: &LedgerArgs, console: &Console) -> Result<(Value, String), Failure> {
    let (place, mut network, _) = args.start(1000, false)?;
    let measured = measure(args, &place.path().join("backup"), &mut network, console);
    measured.inspect_err(|_| network.save_logs(console))
}

fn measure(
    args: &LedgerArgs,
    backup: &Path,
    network: &mut Network,
    console: &Console,
) -> Result<(Value, String), Failure> {
    let mut senders = Senders::open(network, args.accounts as usize, args.suite.suite())?;
    let shape = Shape { seconds: 2, ..args.shape() };
    let member = network.count - 1;
    let folder = Folder::new(&network.members()[member].folder);
    let url = network.members()[member].url();
    let peak = |pid: Option<u32>| pid.and_then(|pid| memory(pid, "VmHWM:")).unwrap_or(0);

    let key = backup.with_extension("key");
    folder.add_recovery_key(&key).map_err(Failure::unusable)?;

    console.note(console.text("measuring ...", "正在测量……"));
    let saved = under_load(network, &mut senders, shape, |_| {
        folder.backup(backup).map(drop).map_err(|refusal| refusal.to_string())
    })?;
    let saving_peak = peak(network.members()[member].pid());
    network.stop(member);
    senders.avoid(member);
    std::fs::remove_dir_all(folder.root()).map_err(Failure::unusable)?;
    let restored = under_load(network, &mut senders, shape, |_| {
        let options = RestoreOptions { key: Some(&key), snapshot: None };
        let height = folder.restore_backup(backup, options, now_ms());
        height.map(drop).map_err(|refusal| refusal.to_string())
    })?;
    network.run(member)?;
    let started = under_load(network, &mut senders, shape, |has_failed| {
        wait_until_ready(&url, timeout(args.blocks), has_failed)
    })?;
    // The oldest block can be there only if all later ones were verified.
    network.observer(member)?.get("/api/v1/blocks/1").map_err(|error| error.failure(console))?;

    let node_peak = saving_peak.max(peak(network.members()[member].pid()));
    let (bytes, own_peak) = (tree(backup), peak(Some(std::process::id())));
    let mut text = format!(
        "{} blocks, a backup of {}; memory at most: node {}, commands {}",
        args.blocks,
        megabytes(&[bytes]),
        megabytes(&[node_peak]),
        megabytes(&[own_peak]),
    );
    for (name, step) in [("backup", &saved), ("restore", &restored), ("first start", &started)] {
        text += &format!(
            "\n{name}: {:.1} s; transactions: {} final, {} not; longest time between blocks: \
             {:.2} s",
            step.seconds, step.transactions, step.failed_transactions, step.longest_gap_seconds
        );
    }
    let value = json!({
        "blocks": args.blocks, "backup_bytes": bytes, "rate": shape.rate,
        "backup": saved, "restore": restored, "first_start": started,
        "node_peak_bytes": node_peak, "commands_peak_bytes": own_peak,
        "environment": environment(args),
    });
    Ok((value, text))
}

/// Times `work`, and repeats a short load until it is done. Its flag is set if the load fails.
fn under_load(
    network: &mut Network,
    senders: &mut Senders,
    shape: Shape,
    work: impl FnOnce(&AtomicBool) -> Result<(), String> + Send,
) -> Result<Step, Failure> {
    let (has_failed, mut step) = (&AtomicBool::new(false), Step::default());
    std::thread::scope(|scope| {
        let worker = scope.spawn(move || {
            // Gives the load time to begin.
            std::thread::sleep(Duration::from_secs(1));
            let start = Instant::now();
            work(has_failed).map(|()| start.elapsed().as_secs_f64())
        });
        while !worker.is_finished() {
            let (load, ()) = load::run(network, senders, shape, 0, Network::check)
                .inspect_err(|_| has_failed.store(true, Ordering::Relaxed))?;
            step.transactions += load.latencies.len() as u64;
            step.failed_transactions += load.lost + load.refused.values().sum::<u64>();
            step.longest_gap_seconds = step.longest_gap_seconds.max(load.longest_gap);
        }
        let seconds = worker.join().expect("the work does not panic").map_err(Failure::unusable)?;
        Ok(Step { seconds, ..step })
    })
}

fn wait_until_ready(url: &str, timeout: Duration, has_failed: &AtomicBool) -> Result<(), String> {
    let (client, start) = (Client::new(url).map_err(|error| error.to_string())?, Instant::now());
    while let Err(error) = client.get("/readyz") {
        if start.elapsed() > timeout || has_failed.load(Ordering::Relaxed) {
            return Err(format!("the restored node is not ready: {error}"));
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    Ok(())
}

/// The time limit for a node that starts from a snapshot of so many blocks.
pub fn timeout(blocks: u64) -> Duration {
    Duration::from_millis(if blocks == 0 { 0 } else { 300_000 + 2 * blocks })
}

/// Lets new members start from a long idle chain. Only the last one gets all of its blocks.
pub fn give_idle_chain(
    members: &[Member],
    genesis: &Genesis,
    blocks: u64,
    place: &Path,
) -> Result<(), Failure> {
    let folders: Vec<Folder> = members.iter().map(|member| Folder::new(&member.folder)).collect();
    let mut keys = Vec::new();
    // More than two thirds sign a certificate.
    for folder in &folders[(folders.len() - 1) / 3..] {
        let key = KeyFile::read(&folder.node_key_file(), Kind::Node).map_err(Failure::unusable)?;
        keys.extend(key.node_key());
    }
    let rules = Rules::new(genesis.clone());
    let genesis = rules.chain_genesis().map_err(Failure::unusable)?;
    let snapshots = tempfile::tempdir_in(place).map_err(Failure::unusable)?;
    let chain = IdleChain { genesis: &genesis, machine: &rules, keys: &keys, blocks };
    chain.write(snapshots.path()).map_err(Failure::unusable)?;
    for (folder, number) in folders.iter().zip(1..) {
        let name = if number == folders.len() { IdleChain::FULL } else { IdleChain::SHORT };
        folder.restore(&snapshots.path().join(name), now_ms()).map_err(Failure::unusable)?;
    }
    Ok(())
}
