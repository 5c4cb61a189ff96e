//! Seven node processes: distributed key generation and threshold key release.
//!
//! The time of a ceremony is measured between blocks: from the one with the first announcement to
//! the one that ends the ceremony. The owner requests keys through its own node.

use std::fs::File;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use medveil_commands::signer::Signer;
use medveil_ledger::action::CustodyRequestKey;
use medveil_ledger::{AccountId, Action, Digest, Slug};
use medveil_node::custody::{self, Deposit, Fetch};
use medveil_protocol::{Block, Committee, Event, List};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_vault::envelope::Suite;
use serde_json::json;

use super::cheat::Cheat;
use super::meter::{Compare, SampleBytes};
use super::{Results, VaultArgs, judged, quantiles};
use crate::bench::ledger::members::{Network, Plan};
use crate::bench::own_process::run_itself;

/// The number of members.
const COUNT: usize = 7;

/// The time limit for the release of a key, in seconds.
const CLAIM: f64 = 1.0;

/// The time limit for a ceremony. If a member is down, the ceremony waits for a number of heights,
/// and an idle chain adds at most one per second.
const TIMEOUT: Duration = Duration::from_secs(900);

/// The object for the nodes is this many times smaller than the one for the stores.
const SHARE: u64 = 5;

/// The size of the object whose key is requested, in bytes.
const OBJECT: usize = 4096;

/// Runs all measurements. The networks are in `folder`.
pub fn measure(folder: &Path, args: &VaultArgs, console: &Console) -> Result<Results, Failure> {
    let mut results = Results::default();
    {
        let place = folder.join("all");
        std::fs::create_dir_all(&place).map_err(Failure::unusable)?;
        let (mut network, _) = Network::start(&place, &plan(0))?;
        let ran = with_all(&place, &mut network, args, console, &mut results);
        ran.inspect_err(|_| network.save_logs(console))?;
    }
    {
        let place = folder.join("cheat");
        std::fs::create_dir_all(&place).map_err(Failure::unusable)?;
        let (mut network, _) = Network::start(&place, &Plan { mute: 1, ..plan(0) })?;
        let ran = with_cheat(&mut network, console, &mut results);
        ran.inspect_err(|_| network.save_logs(console))?;
    }
    let place = folder.join("six");
    std::fs::create_dir_all(&place).map_err(Failure::unusable)?;
    let (mut network, _) = Network::start(&place, &plan(1))?;
    let ran = with_six(&mut network, console, &mut results);
    ran.inspect_err(|_| network.save_logs(console))?;
    Ok(results)
}

fn plan(absent: usize) -> Plan {
    Plan { count: COUNT, epoch_length: 1000, threads: 2, absent, ..Plan::default() }
}

/// All seven members run from the beginning.
fn with_all(
    folder: &Path,
    network: &mut Network,
    args: &VaultArgs,
    console: &Console,
    results: &mut Results,
) -> Result<(), Failure> {
    console.note(console.text("a key is made by seven nodes ...", "七个节点生成密钥……"));
    ceremony(network, 1, COUNT, COUNT, "dkg", "key made by seven nodes", results)?;

    console.note(console.text("keys are asked for ...", "申请密钥……"));
    release(folder, network, args.requests, console, results)?;

    console.note(
        console.text("an object goes to seven nodes and back ...", "对象存入七个节点并取回……"),
    );
    whole(folder, network, args.size as u64 / SHARE, results)?;

    console.note(console.text("a member has lost its share ...", "一个成员丢失密钥分片……"));
    lose_share(network, COUNT - 1)?;
    ceremony(
        network,
        2,
        COUNT,
        COUNT,
        "reshare",
        "reshare by seven nodes, one of which had lost its share",
        results,
    )?;

    console.note(console.text(
        "the same while another member is down; this takes some minutes ...",
        "另一成员停机时同样处理，需数分钟……",
    ));
    network.kill(COUNT - 1)?;
    lose_share(network, COUNT - 2)?;
    let text = "the same, one member down";
    ceremony(network, 3, COUNT - 1, COUNT - 1, "reshare_one_down", text, results)
}

/// One member cheats whenever it deals. Its node only reads and votes.
fn with_cheat(
    network: &mut Network,
    console: &Console,
    results: &mut Results,
) -> Result<(), Failure> {
    console.note(console.text("a member cheats ...", "一个成员作弊……"));
    let mut cheat = Cheat::new(network, COUNT - 1, console)?;
    let guilty = |guilty: bool| match guilty {
        true => Ok(()),
        false => Err(Failure::Refused("a dealer cheated and was not found guilty".to_owned())),
    };
    guilty(cheat.play(1)?)?;
    let text = "key made by seven, of whom one deals a wrong value and is found guilty";
    ceremony(network, 1, COUNT - 1, COUNT, "dkg_cheat", text, results)?;
    lose_share(network, 0)?;
    // The cheat uses the node that was just started.
    network.wait_for(0, Duration::from_secs(60), |_| true)?;
    guilty(cheat.play(2)?)?;
    let text =
        "reshare by seven, one of which had lost its share, and one cheats and is found guilty";
    ceremony(network, 2, COUNT - 1, COUNT, "reshare_cheat", text, results)
}

/// One member never starts.
fn with_six(
    network: &mut Network,
    console: &Console,
    results: &mut Results,
) -> Result<(), Failure> {
    console.note(console.text(
        "a key is made while a member is down; this takes some minutes ...",
        "一个成员停机时生成密钥，需数分钟……",
    ));
    let text = "key made by seven members of whom one is down";
    ceremony(network, 1, COUNT - 1, COUNT - 1, "dkg_one_down", text, results)
}

/// Kills a node, removes its share and starts it again.
fn lose_share(network: &mut Network, index: usize) -> Result<(), Failure> {
    network.kill(index)?;
    let secrets = network.members()[index].folder.join("keys/custody");
    for entry in std::fs::read_dir(&secrets).map_err(Failure::unusable)?.flatten() {
        if entry.file_name().to_string_lossy().starts_with("share-") {
            std::fs::remove_file(entry.path()).map_err(Failure::unusable)?;
        }
    }
    network.run(index)
}

/// Waits until the first `nodes` have their shares in the committee of a session. Records the time
/// that it took.
fn ceremony(
    network: &mut Network,
    session: u64,
    nodes: usize,
    members: usize,
    name: &str,
    text: &str,
    results: &mut Results,
) -> Result<(), Failure> {
    let start = Instant::now();
    let (mut seated, mut height) = (0, 0);
    for index in 0..nodes {
        let client = network.client(index)?;
        loop {
            if let Ok(committee) = client.get_as::<Committee>("/api/v1/committee") {
                let there = committee.session;
                if there == session && committee.has_share {
                    (seated, height) = (committee.members.len(), committee.height);
                    break;
                }
                if there > session {
                    return Err(Failure::Refused(format!(
                        "{text}: ceremony {there} came instead of {session}"
                    )));
                }
            }
            network.check()?;
            if start.elapsed() > TIMEOUT {
                return Err(Failure::Refused(format!(
                    "{text}: not over after {} s",
                    TIMEOUT.as_secs()
                )));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
    }
    if seated != members {
        return Err(Failure::Refused(format!(
            "{text}: {seated} members have a share, not {members}"
        )));
    }
    let (first, posts) = announcement(network, session)?;
    let client = network.client(0)?;
    let time = |height: u64| -> Result<u64, Failure> {
        let block = client.get_as::<Block>(&format!("/api/v1/blocks/{height}"));
        let block = block.map_err(|error| Failure::unusable(format!("{error:?}")))?;
        Ok(block.time_ms)
    };
    let seconds = time(height)?.saturating_sub(time(first)?) as f64 / 1e3;
    let heights = height - first;
    results.note(
        name,
        json!({ "seconds": seconds, "heights": heights, "posts": posts, "members": seated }),
        format!(
            "{text}: {seconds:.2} s from the first announcement to the last log, {heights} \
             heights, {posts} posts"
        ),
    );
    Ok(())
}

/// The height of a ceremony's first post, and the number of posts.
fn announcement(network: &Network, session: u64) -> Result<(u64, usize), Failure> {
    let client = network.client(0)?;
    let (mut first, mut posts, mut cursor) = (None, 0, String::new());
    loop {
        let page = client.get_as::<List<Event>>(&format!(
            "/api/v1/events?kind=committee.posted&limit=100{cursor}"
        ));
        let page = page.map_err(|error| Failure::unusable(format!("{error:?}")))?;
        for event in &page.items {
            if event.facts.number("session") == Some(session) {
                // The newest events come first.
                first = Some(event.height);
                posts += 1;
            }
        }
        match page.next.as_deref() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => break,
        }
    }
    first.map(|first| (first, posts)).ok_or_else(|| Failure::unusable("the ceremony has no posts"))
}

/// Stores an object, and requests its key many times.
fn release(
    folder: &Path,
    network: &Network,
    requests: u64,
    console: &Console,
    results: &mut Results,
) -> Result<(), Failure> {
    let key = network.administrator(0)?;
    let chain = network.genesis.chain_id();
    let account = AccountId::derive(chain, &key.public());
    let client = medveil_commands::custody_client::connect(
        Signer::of(network.client(0)?, chain, key, account),
        console,
    )?;
    let fail = |error: custody::CustodyError| Failure::Refused(error.to_string());
    let file = folder.join("object");
    let text = vec![7; OBJECT];
    std::fs::write(&file, &text).map_err(Failure::unusable)?;
    let label = Slug::new("bench").map_err(Failure::unusable)?;
    let state = folder.join("put.state");
    let options = Deposit { label, policy: Digest([0; 32]), suite: Suite::Aes256Gcm, state };
    let deposited = custody::deposit(&client, &file, &options).map_err(fail)?;
    let (object, version) = (deposited.object, deposited.version);
    let (mut keys, mut all) = (Vec::new(), Vec::new());
    for number in 0..requests {
        // The requests come at varying moments between two blocks.
        std::thread::sleep(Duration::from_millis(200 + (number * 137) % 900));
        let out = folder.join(format!("out-{number}"));
        let fetch = Fetch { object, version, out: out.clone(), state: folder.join("get.state") };
        let start = Instant::now();
        let ask = |keys| Action::from(CustodyRequestKey { object, version, keys });
        let fetched = custody::fetch(&client, &fetch, &ask).map_err(fail)?;
        all.push(start.elapsed().as_secs_f64());
        keys.push(fetched.key_after.as_secs_f64());
        if std::fs::read(&out).map_err(Failure::unusable)? != text
            || !fetched.bad_partials.is_empty()
        {
            return Err(Failure::Refused("what was fetched is not what was kept".to_owned()));
        }
    }
    let ((p50, p95), (all_p50, all_p95)) = (quantiles(keys), quantiles(all));
    let met = p50 <= CLAIM;
    results.note(
        "key_release",
        json!({
            "requests": requests, "p50_seconds": p50, "p95_seconds": p95,
            "whole_fetch_p50_seconds": all_p50, "whole_fetch_p95_seconds": all_p95,
            "claim": { "p50_seconds": CLAIM, "met": met },
        }),
        format!(
            "release of a key, {requests} requests one at a time: from the request's finality to \
             the key p50 {p50:.2} s, p95 {p95:.2} s (claim: p50 1 s: {}); from asking to the file, \
             request and shards included, p50 {all_p50:.2} s, p95 {all_p95:.2} s",
            judged(met, console)
        ),
    );
    Ok(())
}

/// Puts an object into custody and takes it out again with the commands, each in its own process.
fn whole(
    folder: &Path,
    network: &Network,
    size: u64,
    results: &mut Results,
) -> Result<(), Failure> {
    let (file, out) = (folder.join("large"), folder.join("large-again"));
    let mut text = File::create(&file).map_err(Failure::unusable)?;
    std::io::copy(&mut SampleBytes::new(size), &mut text).map_err(Failure::unusable)?;
    drop(text);
    let member = &network.members()[0];
    let (url, key) =
        (member.url(), member.folder.join("keys/administrator.key").display().to_string());
    let (file, out) = (file.display().to_string(), out.display().to_string());
    let sign = ["--node", &url, "--account", &key, "--json"];
    for (name, text, command) in [
        (
            "put",
            "`vault put` to seven nodes",
            [&["vault", "put", &file, "--label", "large"][..], &sign].concat(),
        ),
        (
            "get",
            "`vault get` from them",
            [&["vault", "get", "large", "--out", &out][..], &sign].concat(),
        ),
    ] {
        let before = network.all_cpu_seconds();
        let said = run_itself(&command, Stdio::inherit())?;
        let nodes = network.all_cpu_seconds() - before;
        let number = |name: &str| said["resources"][name].as_f64().unwrap_or(0.0);
        let (wall, cpu, peak) =
            (number("wall_seconds"), number("cpu_seconds"), number("peak_memory_bytes"));
        let megabytes = size as f64 / 1e6;
        results.note(
            name,
            json!({
                "bytes": size, "wall_seconds": wall, "cpu_seconds": cpu, "nodes_cpu_seconds": nodes,
                "mb_per_cpu_second": megabytes / cpu.max(0.005), "peak_memory_bytes": peak,
            }),
            format!(
                "{text}: {megabytes:.0} MB in {wall:.2} s; the command took {cpu:.2} cpu s ({:.0} \
                 MB/cpu-s) and {:.0} MB, the nodes {nodes:.2} cpu s",
                megabytes / cpu.max(0.005),
                peak / 1e6,
            ),
        );
    }
    let mut compare = Compare::new(size);
    let mut again = File::open(&out).map_err(Failure::unusable)?;
    std::io::copy(&mut again, &mut compare).map_err(Failure::unusable)?;
    if compare.is_whole() {
        Ok(())
    } else {
        Err(Failure::Refused("what came back is shorter".to_owned()))
    }
}
