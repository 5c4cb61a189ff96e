//! Simulates a consortium in one deterministic process, with faults that a seed chooses. The nodes
//! and the rules are those of the product.
//!
//! [`Failure`](watch::Failure) lists what must never happen, and [`Scenario`](scenario::Scenario)
//! what may go wrong. If a seed fails, the test prints the command to repeat it, which always gives
//! the same run.
//!
//! ```text
//! just simulate 1000..5000
//! MEDVEIL_SEED=17 \
//!     cargo test --release -p medveil-conformance simulation::replay -- --ignored --nocapture
//! ```
//!
//! | module | subject |
//! |---|---|
//! | `scenario`, `chance` | the faults of a run; seeded random choices |
//! | `consortium`, `run` | the members and their genesis; the nodes during a run |
//! | `people`, `staff`, `money` | the transactions of patients, of staff, and of payments |
//! | `hospital`, `custodian` | a hospital's data, and its custodian |
//! | `adversary` | members that cheat |
//! | `watch`, `judge`, `claims` | the checks of a run |

mod adversary;
mod chance;
#[path = "../../../../../chain/ledger/tests/ledger/claims.rs"]
#[allow(dead_code, reason = "the ledger's own tests use the rest")]
mod claims;
mod consortium;
mod custodian;
mod hospital;
mod judge;
mod money;
mod people;
mod run;
mod scenario;
mod staff;
mod watch;

use std::{
    collections::{BTreeMap, BTreeSet},
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Instant,
};

use medveil_chain::CryptoSuite;
use run::{Outcome, run};
use scenario::{People, Scenario, Step};

/// The seeds that every change must pass.
const SEEDS: std::ops::Range<u64> = 0..100;

#[test]
#[ignore = "takes minutes: `.ci/run simulation` runs it"]
fn seeds_do_not_fail() {
    sweep(CryptoSuite::International);
}

#[test]
#[ignore = "takes minutes: `.ci/run simulation` runs it"]
fn seeds_do_not_fail_under_the_national_suite() {
    sweep(CryptoSuite::National);
}

fn sweep(suite: CryptoSuite) {
    let asked = std::env::var("MEDVEIL_SEEDS").ok().map(|text| {
        let (from, to) = text.split_once("..").expect("MEDVEIL_SEEDS is FROM..TO");
        from.parse().expect("a number")..to.parse().expect("a number")
    });
    let seeds = asked.unwrap_or(SEEDS);
    let threads = std::thread::available_parallelism().map_or(2, usize::from);
    let (next, failed) = (AtomicU64::new(seeds.start), Mutex::new(Vec::new()));
    let sums = Mutex::new((0, 0, 0, 0));
    let seen = Mutex::new(BTreeMap::<String, usize>::new());
    let start = Instant::now();
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds.end {
                        return;
                    }
                    match attempt(seed, suite) {
                        Ok(outcome) => {
                            let mut sums = sums.lock().unwrap();
                            sums.0 += outcome.height;
                            sums.1 += outcome.transactions;
                            sums.2 += outcome.simulated_ms;
                            sums.3 += outcome.crashes;
                            let mut seen = seen.lock().unwrap();
                            *seen.entry("asked after a withdrawal".into()).or_default() +=
                                outcome.asked as usize;
                            for (kind, count) in outcome.seen {
                                *seen.entry(kind).or_default() += count;
                            }
                        }
                        Err(message) => {
                            eprintln!("{message}");
                            failed.lock().unwrap().push(seed);
                        }
                    }
                }
            });
        }
    });
    let (blocks, transactions, simulated, crashes) = *sums.lock().unwrap();
    let done = next.into_inner().min(seeds.end) - seeds.start;
    eprintln!(
        "{done} seeds in {:.0?}: {blocks} blocks, {transactions} transactions, {crashes} crashes, \
         {} simulated seconds",
        start.elapsed(),
        simulated / 1000,
    );
    let seen = seen.into_inner().unwrap();
    eprintln!("{seen:#?}");
    let failed = failed.into_inner().unwrap();
    assert!(failed.is_empty(), "{} seeds fail: {failed:?}", failed.len());
    // Seeds in which nothing happens would prove nothing.
    for kind in LIFE.iter().filter(|_| done >= 100) {
        assert!(seen.contains_key(*kind), "no seed came to {kind}");
    }
}

/// Events and refusals that must occur within any hundred seeds.
const LIFE: &[&str] = &[
    "patient.enrolled",
    "consent.granted",
    "consent.narrowed",
    "consent.withdrawn",
    "contract.countersigned",
    "request.granted",
    "request.refused",
    "request.cancelled",
    "release.posted",
    "release.failed",
    "access.granted",
    "audit.decided",
    "destruction.ordered",
    "destruction.attested",
    "asked after a withdrawal",
    "custodian posts",
    "custodian stopped",
    "custodian passed",
    "decision.budget",
    "decision.overlap",
    "patient.not_yours",
    "release.stale",
    "release.differencing",
    "access.not_yours",
    "access.superseded",
];

/// Runs a seed. If it fails, returns the failures and the command to repeat it.
fn attempt(seed: u64, suite: CryptoSuite) -> Result<Outcome, String> {
    let scenario = Scenario { suite, ..Scenario::from_seed(seed) };
    let outcome = catch_unwind(AssertUnwindSafe(|| run(&scenario)));
    let failures = match outcome {
        Ok(outcome) if outcome.failures.is_empty() => return Ok(outcome),
        Ok(outcome) => outcome.failures.join("\n  "),
        Err(panic) => {
            let text = panic.downcast_ref::<String>().cloned();
            let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
            format!("panic: {}", text.unwrap_or_default())
        }
    };
    Err(format!(
        "seed {seed} fails:\n  {failures}\n  {scenario:?}\
         \n  again: MEDVEIL_SEED={seed} cargo test --release -p medveil-conformance \
         simulation::replay -- --ignored --nocapture"
    ))
}

/// Repeats the seed in `MEDVEIL_SEED` under both suites. `RUST_LOG=info` shows each node's work.
#[test]
#[ignore = "a debugging tool: replays MEDVEIL_SEED"]
fn replay() {
    let seed = std::env::var("MEDVEIL_SEED").expect("MEDVEIL_SEED is set");
    let seed = seed.parse().expect("MEDVEIL_SEED is a number");
    let _ = tracing_subscriber::fmt()
        .with_env_filter(tracing_subscriber::EnvFilter::from_default_env())
        .with_ansi(false)
        .without_time()
        .try_init();
    eprintln!("{:#?}", Scenario::from_seed(seed));
    for suite in [CryptoSuite::International, CryptoSuite::National] {
        let start = Instant::now();
        match attempt(seed, suite) {
            Ok(outcome) => eprintln!("{suite:?}: {outcome:#?} in {:.1?}", start.elapsed()),
            Err(message) => panic!("{message}"),
        }
    }
}

/// In this seed, a node loses power while it starts, before it knows from which block to continue,
/// and marshal ends.
#[test]
fn a_node_that_loses_power_while_it_starts_ends_and_starts_again() {
    if let Err(failure) = attempt(326, CryptoSuite::International) {
        panic!("{failure}");
    }
}

#[test]
fn a_seed_does_the_same_every_time() {
    for seed in [1, 2, 3, 7] {
        let scenario = Scenario::from_seed(seed);
        assert_eq!(run(&scenario), run(&scenario), "seed {seed}");
    }
}

/// A calm consortium, in which only the given steps go wrong.
fn calm(size: usize, ends: u64, steps: Vec<(u64, Step)>) -> Scenario {
    let (seed, epoch_length, retention, latency, pause) = (1, 1_000, None, 10, 300);
    Scenario {
        seed,
        suite: CryptoSuite::International,
        size,
        epoch_length,
        idle: 1_000,
        retention,
        latency,
        cheats: Vec::new(),
        pause,
        people: None,
        steps,
        ends,
    }
}

/// Runs scenarios on all threads. None may fail.
fn all_hold(scenarios: &[Scenario]) -> Vec<Outcome> {
    let next = AtomicU64::new(0);
    let outcomes = Mutex::new(Vec::new());
    let threads = std::thread::available_parallelism().map_or(2, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                while let Some(scenario) =
                    scenarios.get(next.fetch_add(1, Ordering::Relaxed) as usize)
                {
                    let outcome = run(scenario);
                    assert!(outcome.failures.is_empty(), "{scenario:?}: {:#?}", outcome.failures);
                    outcomes.lock().unwrap().push(outcome);
                }
            });
        }
    });
    outcomes.into_inner().unwrap()
}

#[test]
#[ignore = "takes minutes: `.ci/run simulation` runs it"]
fn no_crash_at_any_write_loses_what_was_acknowledged() {
    let scenarios: Vec<Scenario> = (1..=120)
        .map(|after| {
            // Members start in turn and miss the first proposal, so the load may begin after 5 s.
            let mut scenario =
                calm(4, 6_500, vec![(5_700, Step::Crash { member: 1, after, down: 300 })]);
            scenario.pause = 50;
            scenario.seed = after;
            scenario
        })
        .collect();
    let outcomes = all_hold(&scenarios);
    let transactions: usize = outcomes.iter().map(|outcome| outcome.transactions).sum();
    assert!(transactions > 120 * 50, "{transactions} transactions are not much of a load");
}

/// If the member voted again in a round in which it had already voted, the others would block it.
#[test]
#[ignore = "takes minutes: `.ci/run simulation` runs it"]
fn a_member_that_lost_its_disk_is_not_taken_for_a_liar() {
    let scenarios: Vec<Scenario> = (1..=12)
        .map(|seed| {
            let mut scenario = calm(
                4,
                30_000,
                vec![(2_000 + 77 * seed, Step::LoseDisk { member: seed as usize % 4 })],
            );
            (scenario.seed, scenario.epoch_length) = (seed, 20);
            scenario
        })
        .collect();
    all_hold(&scenarios);
}

#[test]
#[ignore = "takes minutes: `.ci/run simulation` runs it"]
fn a_resting_chain_bears_the_faults_of_the_seeds_under_both_suites() {
    for (suite, seeds) in [(CryptoSuite::International, 0..20), (CryptoSuite::National, 20..40)] {
        let resting = seeds.map(|seed| Scenario { suite, ..Scenario::from_seed(seed).resting() });
        all_hold(&Vec::from_iter(resting));
    }
}

/// Five minutes of a resting chain, in which each member writes a few times.
fn quiet(steps: Vec<(u64, Step)>) -> Outcome {
    let outcome = run(&Scenario { idle: 60_000, pause: 120_000, ..calm(4, 300_000, steps) });
    assert!(outcome.failures.is_empty(), "{:#?}", outcome.failures);
    assert!(outcome.transactions >= 8, "{} transactions", outcome.transactions);
    outcome
}

#[test]
fn an_idle_chain_makes_few_blocks_and_takes_a_transaction_at_once() {
    let Outcome { finals, slowest_ms, simulated_ms, .. } = quiet(Vec::new());
    assert!(slowest_ms < 2_000, "{slowest_ms} ms");
    assert!(finals.len() as u64 * 4_000 < simulated_ms, "{finals:?}");
    let longest_gap = finals.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap();
    assert!((30_000..61_000).contains(&longest_gap), "{finals:?}");
}

#[test]
fn a_leader_that_fails_during_a_rest_delays_a_transaction_by_seconds() {
    let Outcome { slowest_ms, .. } = quiet(vec![(30_000, Step::Kill { member: 2, down: 260_000 })]);
    assert!(slowest_ms < 10_000, "{slowest_ms} ms");
}

#[test]
fn a_national_chain_survives_a_cheat_a_crash_and_a_new_validator() {
    let steps = vec![
        (2_000, Step::Crash { member: 0, after: 50, down: 300 }),
        (6_000, Step::Replace { organisation: 1, machine: 4, snapshot: true }),
    ];
    let outcome = run(&Scenario {
        suite: CryptoSuite::National,
        epoch_length: 8,
        cheats: vec![(2, adversary::Cheat::Equivocates)],
        ..calm(4, 20_000, steps)
    });
    assert!(outcome.failures.is_empty(), "{:#?}", outcome.failures);
    assert!(outcome.height > 16 && outcome.transactions > 0, "height {}", outcome.height);
}

#[test]
fn two_of_seven_may_be_down_and_with_three_nothing_becomes_final_until_one_returns() {
    let down = |members: std::ops::Range<usize>| {
        members.map(|member| (2_000, Step::Kill { member, down: 20_000 })).collect()
    };
    let [two, three] = [2..4, 2..5].map(|members| run(&calm(7, 24_000, down(members))));
    for outcome in [&two, &three] {
        assert!(outcome.failures.is_empty(), "{:#?}", outcome.failures);
    }
    // A block that was already in progress when the members left may still become final.
    let between = |outcome: &Outcome| {
        outcome.finals.iter().filter(|at| (4_000..22_000).contains(*at)).count()
    };
    assert!(between(&two) >= 5, "{:?}", two.finals);
    assert_eq!(between(&three), 0, "{:?}", three.finals);
    assert!(three.finals.iter().any(|at| *at > 22_000), "{:?}", three.finals);
}

/// Each step of consensus takes longer than its timeout, before and after all nodes restart. With
/// the slower links, proposals are also older than the allowed difference of clocks.
#[test]
fn overloaded_validators_resume_by_themselves_and_blame_no_clock() {
    let (restart, lasts) = (200_000, 420_000);
    let scenarios = [(2_000, 10), (300, 6_000)].map(|(flush, latency)| {
        let members = (0..4).collect();
        let steps = vec![
            (3_000, Step::Overload { flush, lasts }),
            (3_000, Step::Strain { members, latency, jitter: latency / 10, loss: 0, lasts }),
            (restart, Step::Blackout { down: 1_000 }),
        ];
        Scenario { pause: 200_000, ..calm(4, lasts + 10_000, steps) }
    });
    for Outcome { finals, clock_difference, .. } in all_hold(&scenarios) {
        for period in [30_000..restart, restart + 30_000..lasts] {
            assert!(finals.iter().any(|at| period.contains(at)), "{period:?}: {finals:?}");
        }
        assert!(clock_difference < 5_000, "{clock_difference} ms");
    }
}

/// Runs as many members as a chain can have seats, one of whom is away for a while:
///
/// ```sh
/// cargo test --release -p medveil-conformance -- --ignored --nocapture seats
/// ```
#[test]
#[ignore = "takes minutes"]
fn a_chain_whose_seats_are_all_taken_goes_on() {
    let size = std::env::var("MEDVEIL_MEMBERS").map_or(128, |size| size.parse().expect("a number"));
    let mut scenario =
        calm(size, 20_000, vec![(4_000, Step::Kill { member: size / 2, down: 2_000 })]);
    // The accounts together make ten transactions per second.
    scenario.pause = 100 * size as u64;
    let start = Instant::now();
    let outcome = run(&scenario);
    assert!(outcome.failures.is_empty(), "{:#?}", outcome.failures);
    let Outcome { height, transactions, simulated_ms, .. } = outcome;
    eprintln!(
        "{size} members: {height} blocks, {transactions} transactions in {} simulated seconds, \
         {:.0?}",
        simulated_ms / 1000,
        start.elapsed()
    );
    assert!(height >= 8 && transactions > 0, "height {height}, {transactions} transactions");
}

/// Members keep only the last blocks. Older facts remain provable, even across a change of
/// validators whose blocks were pruned. A member that joins later starts from a snapshot.
#[test]
fn what_is_retained_stays_provable_after_pruning() {
    let steps = vec![
        (2_000, Step::Replace { organisation: 1, machine: 4, snapshot: false }),
        (3_000, Step::Kill { member: 3, down: 2_000 }),
        // A node starts to prune at most 160 blocks after its start, and the crashed node gets that
        // far here.
        (175_000, Step::Crash { member: 0, after: 50, down: 300 }),
        (200_000, Step::Replace { organisation: 2, machine: 5, snapshot: true }),
    ];
    let mut scenario = calm(4, 230_000, steps);
    (scenario.epoch_length, scenario.retention) = (8, Some(1));
    let outcome = run(&scenario);
    assert!(outcome.failures.is_empty(), "{:#?}", outcome.failures);
    assert_eq!(outcome.pruning, [0, 3, 4, 5], "height {}", outcome.height);
}

/// Only people cause trouble here. A request is granted, released, used, affected by a withdrawal,
/// challenged and destroyed. Forbidden actions are refused, and after a withdrawal no node grants
/// access for even one more block.
#[test]
fn the_life_of_a_dataset_goes_its_way_among_honest_and_dishonest_people() {
    let scenarios: Vec<Scenario> = (1..=4)
        .map(|seed| {
            let mut scenario = calm(4, 40_000, Vec::new());
            scenario.seed = seed;
            let dishonest = if seed % 2 == 0 { BTreeSet::from([0, 2]) } else { BTreeSet::new() };
            scenario.people =
                Some(People { dishonest, custodians: BTreeSet::from([1]), pause: 250, pay: false });
            scenario
        })
        .collect();
    let outcomes = all_hold(&scenarios);
    // Not every run contains all of these, since a dishonest hospital may close its contract before
    // anybody requests data.
    for kind in [
        "request.granted",
        "release.posted",
        "access.granted",
        "consent.withdrawn",
        "audit.decided",
    ] {
        assert!(outcomes.iter().any(|outcome| outcome.seen.contains_key(kind)), "{kind}");
    }
    assert!(
        outcomes.iter().any(|outcome| outcome.asked > 0),
        "nobody was asked after a withdrawal"
    );
}

/// The clearer's node and that of a hospital with a custodian lose power, and another one is
/// killed.
#[test]
fn uses_are_charged_and_settled_to_the_fen_while_members_crash() {
    let scenario = |seed| {
        let steps = vec![
            (8_000, Step::Crash { member: money::CLEARER, after: 7 * seed, down: 1_500 }),
            (16_000, Step::Crash { member: 1, after: 11 * seed, down: 1_500 }),
            (24_000, Step::Kill { member: 0, down: 2_000 }),
        ];
        let (dishonest, custodians) = (BTreeSet::new(), BTreeSet::from([1]));
        let people = Some(People { dishonest, custodians, pause: 250, pay: true });
        Scenario { seed, people, ..calm(5, 40_000, steps) }
    };
    let mut unseen = vec![
        "use.charged",
        "settlement.closed",
        "settlement.distributed",
        "settlement.paid",
        "settlement.twice",
    ];
    // Few seeds get as far as a distribution to patients, and any change of timing changes which.
    for first in (9..25).step_by(4) {
        for outcome in all_hold(&Vec::from_iter((first..first + 4).map(scenario))) {
            assert!(outcome.crashes > 0);
            unseen.retain(|kind| !outcome.seen.contains_key(*kind));
        }
        if unseen.is_empty() {
            return;
        }
    }
    panic!("no seed reached {unseen:?}");
}
