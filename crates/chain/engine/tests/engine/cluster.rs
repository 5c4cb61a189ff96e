//! Tests nodes that are connected by TCP over loopback.

use std::time::Duration;

use futures::executor::block_on;
use medveil_chain::{Bytes, Claim, EntryKind, Evidence, Genesis, StateProof};
use medveil_engine::{Engine, IdleChain, NotQueued, StartError, SubmitError};

use crate::common;
use crate::common::{
    Cluster, height, public, reach, status, submit, transaction, validators, value_key, wait,
    written,
};

const SECONDS: Duration = Duration::from_secs(60);

#[test]
fn four_nodes_agree_and_prove_it() {
    let cluster = Cluster::new(&[1, 2, 3, 4], 4, 1000);
    let engines: Vec<Engine> = (0..4).map(|index| cluster.start(index, index as u8 + 1)).collect();
    reach(&engines.iter().collect::<Vec<_>>(), 2, SECONDS);

    // Transactions that were submitted at one node arrive at all.
    submit(&engines[0], (0..20).map(|nonce| transaction(7, nonce, b"hello")).collect());
    submit(&engines[1], vec![transaction(8, 0, b"other")]);
    for engine in &engines {
        assert_eq!(&written(engine, value_key(7, 19), SECONDS)[..], b"hello");
        assert_eq!(&written(engine, value_key(8, 0), SECONDS)[..], b"other");
    }

    // Each refusal has a name: a used nonce, a forged signature, a known transaction.
    let refused = block_on(
        engines[0].submit(vec![transaction(7, 3, b"again"), transaction(9, 0, b"forged")]),
    );
    let codes: Vec<_> = refused
        .into_iter()
        .map(|answer| match answer {
            Err(SubmitError::Refused(refusal)) => refusal.code,
            other => panic!("{other:?}"),
        })
        .collect();
    assert_eq!(codes, ["nonce-used", "forged"]);
    let waiting = transaction(9, 5, b"not yet");
    block_on(engines[0].submit(vec![waiting.clone()]))[0].clone().unwrap();
    assert_eq!(
        block_on(engines[0].submit(vec![waiting])),
        [Err(SubmitError::NotQueued(NotQueued::Duplicate))]
    );

    // Evidence of a present key, an absent key and an event. Its reader needs only the genesis.
    let evidence = block_on(engines[2].prove(vec![value_key(7, 4), value_key(7, 20)])).unwrap();
    let bytes = evidence.to_bytes();
    eprintln!("evidence of two keys: {} bytes", bytes.len());
    let verified = Evidence::decode(&bytes).unwrap().verify(&cluster.genesis).unwrap();
    assert!(matches!(
        &verified.claims()[0],
        Claim::State { proof: StateProof::Present { value, .. }, .. } if &value[..] == b"hello"
    ));
    assert!(matches!(&verified.claims()[1], Claim::State { proof: StateProof::Absent { .. }, .. }));

    let mut blocks = block_on(engines[3].blocks(1));
    let (at, count) = loop {
        let block = block_on(blocks.next()).unwrap();
        if !block.body().events.is_empty() {
            break (block.height(), block.body().events.len());
        }
    };
    for kind in [EntryKind::Transaction, EntryKind::Receipt, EntryKind::Event] {
        let evidence = block_on(engines[3].prove_entry(at, kind, 0)).unwrap();
        evidence.verify(&cluster.genesis).unwrap();
    }
    assert!(block_on(engines[3].prove_entry(at, EntryKind::Event, count as u32)).is_err());

    for engine in engines {
        engine.stop();
    }
}

#[test]
fn a_node_that_was_killed_returns_and_none_goes_on_without_a_quorum() {
    let cluster = Cluster::new(&[1, 2, 3, 4], 4, 1000);
    let mut engines: Vec<Option<Engine>> =
        (0..4).map(|index| Some(cluster.start(index, index as u8 + 1))).collect();
    reach(&engines.iter().flatten().collect::<Vec<_>>(), 3, SECONDS);

    // With one node away, the other three continue.
    engines[3].take().unwrap().stop();
    let at = height(engines[0].as_ref().unwrap());
    submit(engines[0].as_ref().unwrap(), vec![transaction(1, 0, b"without the fourth")]);
    reach(&engines.iter().flatten().collect::<Vec<_>>(), at + 5, SECONDS);

    // With two away, none continues, and the last block stays.
    engines[2].take().unwrap().stop();
    std::thread::sleep(Duration::from_millis(500));
    let stalled = height(engines[0].as_ref().unwrap());
    std::thread::sleep(Duration::from_secs(4));
    assert_eq!(height(engines[0].as_ref().unwrap()), stalled);

    // Both return, keep their data and catch up.
    for index in [2, 3] {
        engines[index] = Some(cluster.start(index, index as u8 + 1));
    }
    let all: Vec<&Engine> = engines.iter().flatten().collect();
    reach(&all, stalled + 3, SECONDS);
    assert_eq!(&written(all[3], value_key(1, 0), SECONDS)[..], b"without the fourth");
}

#[test]
fn validators_are_replaced_at_the_end_of_an_epoch() {
    let cluster = Cluster::new(&[1, 2, 3, 4, 5], 4, 20);
    let engines: Vec<Engine> = (0..5).map(|index| cluster.start(index, index as u8 + 1)).collect();
    let all: Vec<&Engine> = engines.iter().collect();
    reach(&all, 2, SECONDS);
    assert!(!status(&engines[4]).validator);

    // The fifth replaces the first.
    submit(&engines[2], vec![transaction(0, 0, &[2, 3, 4, 5])]);
    reach(&all, 25, SECONDS);
    let status = status(&engines[4]);
    assert!(status.validator);
    assert_eq!(status.validators, validators(&[2, 3, 4, 5]).keys().cloned().collect::<Vec<_>>());

    // The first node is no longer a validator, but it still follows the chain and proves later
    // events. A light client from genesis accepts these proofs.
    reach(&all, 45, SECONDS);
    submit(&engines[0], vec![transaction(3, 0, b"from an observer")]);
    written(&engines[0], value_key(3, 0), SECONDS);
    let evidence = block_on(engines[0].prove(vec![value_key(3, 0)])).unwrap();
    assert_eq!(evidence.links.len(), 1, "one change, one link, however many epochs");
    assert_eq!(evidence.links[0].header.height, 19);
    let bytes = evidence.to_bytes();
    eprintln!("evidence over a change of validators: {} bytes", bytes.len());
    Evidence::decode(&bytes).unwrap().verify(&cluster.genesis).unwrap();

    // Without the link, the new validators are not trusted.
    let mut cut = Evidence::decode(&bytes).unwrap();
    cut.links.clear();
    assert!(cut.verify(&cluster.genesis).is_err());

    // A node restarts in a later epoch.
    let mut engines = engines;
    engines.remove(4).stop();
    let engine = cluster.start(4, 5);
    reach(&[&engine, &engines[1]], height(&engines[1]) + 2, SECONDS);
    assert!(common::status(&engine).peers.iter().any(|peer| peer.key == public(2)));
}

#[test]
fn a_new_member_replays_or_begins_with_a_snapshot() {
    let mut cluster = Cluster::new(&[1, 2, 3, 4, 5, 6], 4, 20);
    cluster.change = |chain| chain.retention.blocks = None;
    let engines: Vec<Engine> = (0..4).map(|index| cluster.start(index, index as u8 + 1)).collect();
    let all: Vec<&Engine> = engines.iter().collect();
    submit(&engines[0], (0..300).map(|nonce| transaction(1, nonce, &[7; 100])).collect());
    written(&engines[0], value_key(1, 299), SECONDS);
    reach(&all, 30, SECONDS);

    let path = cluster.directory.path().join("snapshot");
    let taken = block_on(engines[1].snapshot(path.clone())).unwrap();
    submit(&engines[0], vec![transaction(2, 0, b"after the snapshot")]);
    written(&engines[0], value_key(2, 0), SECONDS);

    // The fifth node replays the chain from genesis.
    let replayed = cluster.start(4, 5);
    assert_eq!(&written(&replayed, value_key(2, 0), SECONDS)[..], b"after the snapshot");
    assert_eq!(&written(&replayed, value_key(1, 0), SECONDS)[..], &[7; 100]);

    // The sixth node starts from the snapshot. It has the state, and proves earlier blocks.
    let restored = cluster.start_from(5, 6, &path);
    assert_eq!(&written(&restored, value_key(2, 0), SECONDS)[..], b"after the snapshot");
    assert_eq!(&written(&restored, value_key(1, 0), SECONDS)[..], &[7; 100]);
    for at in 1..taken {
        let (header, _) = block_on(restored.finality(at)).unwrap();
        assert_eq!(&header, block_on(engines[0].block(at)).unwrap().header());
    }
    let to = height(&engines[0]) + 25;
    reach(&[&restored, &replayed, &engines[0]], to, SECONDS);
    let evidence = block_on(restored.prove(vec![value_key(1, 5)])).unwrap();
    evidence.verify(&cluster.genesis).unwrap();

    // It also restarts.
    restored.stop();
    let restored = cluster.start(5, 6);
    reach(&[&restored, &engines[0]], height(&engines[0]) + 2, SECONDS);

    // A damaged snapshot is refused.
    let mut bytes = std::fs::read(&path).unwrap();
    bytes[100] ^= 1;
    std::fs::write(&path, bytes).unwrap();
    assert!(medveil_engine::Snapshot::open(&path, &cluster.genesis).is_err());
}

#[test]
fn a_long_chain_is_saved_and_restored_with_every_block() {
    const BLOCKS: u64 = 4500;
    let mut cluster = Cluster::new(&[1, 2], 1, 1000);
    let (began, application) = (common::now() - 1000 * BLOCKS, *cluster.genesis.application());
    cluster.genesis = Genesis::new("test", began, 1000, validators(&[1]), application).unwrap();
    let (folder, machine) = (cluster.directory.path(), cluster.machine());
    let keys = [common::key(1)];
    let chain =
        IdleChain { genesis: &cluster.genesis, machine: &*machine, keys: &keys, blocks: BLOCKS };
    chain.write(folder).unwrap();
    let first = cluster.start_from(0, 1, &folder.join(IdleChain::FULL));
    submit(&first, vec![transaction(1, 0, b"late")]);
    written(&first, value_key(1, 0), SECONDS);

    let saved = block_on(first.snapshot(folder.join("saved"))).unwrap();
    cluster.start_from(1, 2, &folder.join("saved")).stop();
    let restored = cluster.start(1, 2);
    assert_eq!(&written(&restored, value_key(1, 0), SECONDS)[..], b"late");
    let (mut blocks, mut parent) = (block_on(restored.blocks(1)), cluster.genesis.header());
    while parent.height <= saved {
        let header = block_on(blocks.next()).unwrap().header().clone();
        assert!(parent.is_parent_of(&header), "height {}", header.height);
        parent = header;
    }
    for at in [1, 999, 4095, 4096, saved] {
        let (header, finality) = block_on(restored.finality(at)).unwrap();
        finality.verify(&header, &validators(&[1]), &cluster.genesis).unwrap();
    }
    for engine in [first, restored] {
        engine.stop();
    }
}

#[test]
fn a_validator_that_lost_its_votes_follows_and_votes_again_in_the_next_epoch() {
    let mut cluster = Cluster::new(&[1, 2, 3, 4], 4, 16);
    let mut engines: Vec<Engine> =
        (0..4).map(|index| cluster.start(index, index as u8 + 1)).collect();
    reach(&engines.iter().collect::<Vec<_>>(), 3, SECONDS);
    engines.remove(3).stop();
    std::fs::remove_dir_all(cluster.config(3, 4).directory).unwrap();

    cluster.change = |chain| chain.votes_from = Some(common::now());
    let lost = cluster.start(3, 4);
    let since = height(&engines[0]) + 1;
    assert!(since < 16, "the epoch was over too early: {since}");
    reach(&[&lost], since, SECONDS);
    let told = status(&lost);
    assert!(told.validator && told.abstains);

    let led = |heights: std::ops::RangeInclusive<u64>| {
        let headers = heights.filter_map(|height| block_on(engines[0].block(height)));
        headers.filter(|block| block.header().leader == public(4)).count()
    };
    wait(SECONDS, || (led(16..=height(&engines[0])) > 0).then_some(()));
    assert_eq!(led(since + 1..=15), 0);
    assert!(!status(&lost).abstains);
}

#[test]
fn a_large_consortium_whose_members_are_known_by_name_runs() {
    let all: Vec<u8> = (1..=40).collect();
    let mut cluster = Cluster::new(&all, 4, 1000);
    for peer in &mut cluster.peers {
        peer.address = peer.address.replace("127.0.0.1", "localhost");
    }
    let engines: Vec<Engine> = (0..4).map(|index| cluster.start(index, index as u8 + 1)).collect();
    reach(&engines.iter().collect::<Vec<_>>(), 3, SECONDS);
    assert_eq!(status(&engines[0]).peers.len(), 39);
    for engine in engines {
        engine.stop();
    }
}

#[test]
fn a_state_machine_of_another_genesis_is_not_started() {
    let cluster = Cluster::new(&[1, 2, 3, 4], 4, 100);
    let other = std::sync::Arc::new(common::Counter { seeds: vec![9] });
    let started = Engine::start(cluster.config(0, 1), other, None);
    assert!(matches!(started, Err(StartError::OtherApplication { .. })));
}

#[test]
fn before_its_first_block_a_node_promises_nothing() {
    let cluster = Cluster::new(&[1, 2, 3, 4], 4, 1000);
    let alone = cluster.start(0, 1);
    assert_eq!(
        block_on(alone.submit(vec![transaction(7, 0, b"early")])),
        [Err(SubmitError::NoBlock)]
    );
    alone.stop();
}

#[test]
fn a_full_mempool_pushes_back() {
    let mut cluster = Cluster::new(&[1], 1, 100);
    cluster.change = |chain| chain.mempool.per_account = 10;
    let engine = cluster.start(0, 1);
    reach(&[&engine], 1, SECONDS);
    // Transactions that wait for the account's first one are kept.
    let answers = block_on(
        engine.submit((1..13).map(|nonce| transaction(1, nonce, b"")).collect::<Vec<Bytes>>()),
    );
    assert!(answers[..10].iter().all(Result::is_ok));
    assert_eq!(answers[10..], vec![Err(SubmitError::NotQueued(NotQueued::AccountFull)); 2]);
    wait(SECONDS, || (status(&engine).mempool.transactions == 10).then_some(()));
    engine.stop();
}
