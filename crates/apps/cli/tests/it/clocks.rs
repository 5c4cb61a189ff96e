//! Nodes whose clocks are wrong.

use std::path::Path;
use std::time::{Duration, Instant};

use super::network::{Network, wait_for};

#[test]
fn a_node_does_not_start_before_its_genesis() {
    let now =
        std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_millis();
    let network = Network::with(1, &format!("time-ms = {}\n", now + 60_000), &[]);
    network.refused(0, "node.clock_before_genesis", 1);
}

/// Runs a node in this process until `done` returns something. Its clock is wrong by `offset`
/// milliseconds.
fn with_clock<T>(
    folder: &Path,
    offset: i64,
    done: impl AsyncFn(&medveil_node::Node) -> Option<T>,
) -> T {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let now = medveil_node::clock::now_ms();
        let opened = medveil_node::Folder::new(folder).open(now).unwrap();
        let node = opened.start(now, offset).await.unwrap();
        let start = Instant::now();
        let found = loop {
            if let Some(found) = done(&node).await {
                break found;
            }
            assert!(start.elapsed() < Duration::from_secs(90));
            tokio::time::sleep(Duration::from_millis(100)).await;
        };
        medveil_node::folder::stop(node).await;
        found
    })
}

#[test]
fn a_node_does_not_start_before_its_newest_block() {
    let network = Network::new(1);
    with_clock(&network.folder(0), 60_000, async |node| {
        node.engine().status().await?.tip.filter(|tip| tip.height >= 2).map(drop)
    });
    network.refused(0, "node.clock_before_tip", 1);
}

#[test]
fn a_validator_whose_clock_is_wrong_says_so() {
    let mut network = Network::new(4);
    (0..3).for_each(|index| network.start(index));
    let reason = with_clock(&network.folder(3), -20_000, async |node| {
        node.readiness().await.into_iter().find(|reason| reason.name() == "node.clock")
    });
    let medveil_node::Unready::Clock { off_by_ms, drift_ms: 5_000 } = reason else {
        panic!("{reason:?}")
    };
    assert!((15_000..25_000).contains(&off_by_ms), "{off_by_ms}");
    network.reach(0, network.height(0) + 2);
}

#[test]
#[ignore = "needs libfaketime"]
fn a_validator_whose_clock_is_corrected_votes_again() {
    let mut network = Network::new(4);
    (0..3).for_each(|index| network.start(index));
    network.home.write("clock", "+0");
    let library = format!("/usr/lib/{}-linux-gnu/faketime", std::env::consts::ARCH);
    network.environment = vec![
        ("LD_PRELOAD", format!("{library}/libfaketimeMT.so.1")),
        ("FAKETIME_TIMESTAMP_FILE", network.home.path("clock").display().to_string()),
        ("FAKETIME_CACHE_DURATION", "1".into()),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
    ];
    network.start(3);
    network.reach(3, 2);

    for (restarts, wrong) in [(1, "+1h"), (2, "-1h")] {
        network.home.write("clock", wrong);
        network.note(0, restarts);
        // The node reads the file once a second, and must use the wrong time for a while.
        std::thread::sleep(Duration::from_secs(5));
        network.home.write("clock", "+0");
        wait_for("a restart", Duration::from_secs(120), || {
            let log = network.log(3);
            (log.matches("the node runs").count() > usize::from(restarts)).then_some(())
        });
        network.reach(3, network.height(0));
    }

    // Without the first member, a block needs the vote of the fourth.
    network.kill(0);
    network.agree(network.note(3, 3));
}
