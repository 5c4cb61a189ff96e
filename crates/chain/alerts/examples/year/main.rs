//! A year of a consortium that does not exist, with misuse planted in it: how much of it the
//! built-in rules find, how soon, and how often they warn of nothing.
//!
//! ```text
//! cargo run --release -p medveil-alerts --example year -- 101 102 103
//! cargo run --release -p medveil-alerts --example year -- 101 --rules alerts.toml --alarms
//! ```
//!
//! The numbers are seeds. The same seed gives the same year on any machine. `--rules` adds your own
//! rules, and `--alarms` lists the false alarms. The built-in rules were chosen on the seeds 1 to
//! 10, so figures are reported for others.
//!
//! # The scenario
//! 50 organisations, with some 700 accounts, from 1 January 2026 on. `people` describes what
//! ordinary people do, and `misuse` the ten kinds of misuse, each planted three times. Events have
//! the form that the ledger gives them; blocks come every second in which something happens.
//!
//! # What counts
//! - A misuse is found if an alert names one of its events and is about the account, organisation
//!   or patient that it is about, by the rule that is meant for it or by another one.
//! - The delay is shown from the first act of a misuse, when nobody could know it yet, and from its
//!   third act, which makes a pattern.
//! - Every alert without an event of a misuse is a false alarm, however odd the behaviour.

#![allow(clippy::print_stdout, clippy::unwrap_used, reason = "it prints results of invented data")]

mod misuse;
mod people;
mod score;
mod world;

use medveil_alerts::{Entry, Place, Rules, Watch};

use score::Score;
use world::World;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let (mut seeds, mut rules, mut wants_details) = (Vec::new(), Rules::built_in(), false);
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--alarms" => wants_details = true,
            "--rules" => {
                let text = std::fs::read_to_string(arguments.next().ok_or("name the file")?)?;
                rules = rules.with(Rules::read(&text)?);
            }
            seed => seeds.push(seed.parse()?),
        }
    }
    if seeds.is_empty() {
        seeds = (101..=105).collect();
    }
    let mut all = Score::default();
    for seed in &seeds {
        let score = year(*seed, &rules, wants_details);
        println!("seed {seed}: {}", score.line());
        all.add(score);
    }
    print!("\n{}", all.table());
    Ok(())
}

/// Plays the year of a seed.
fn year(seed: u64, rules: &Rules, wants_details: bool) -> Score {
    let mut world = World::new(seed);
    people::live(&mut world);
    let planted = misuse::plant(&mut world);
    let deeds = world.deeds();
    let mut watch = Watch::new(rules.clone());
    let mut alerts = std::collections::BTreeMap::new();
    let mut culprits = std::collections::BTreeMap::new();
    let (mut height, mut next) = (0, 0);
    while next < deeds.len() {
        let second = deeds[next].time_ms / 1000;
        let end = next + deeds[next..].iter().take_while(|it| it.time_ms / 1000 == second).count();
        height += 1;
        let block = &deeds[next..end];
        let entries = block.iter().zip(0..).map(|(deed, index)| {
            let at = Place { height, index };
            if let Some(misuse) = deed.misuse {
                culprits.insert(at, (misuse, deed.act, deed.time_ms));
            }
            Entry { at, event: &deed.event, action: deed.action.as_ref() }
        });
        for alert in watch.block(second * 1000, entries.collect::<Vec<_>>()) {
            alerts.entry(alert.id).or_insert(alert);
        }
        next = end;
    }
    let alerts: Vec<_> = alerts.into_values().collect();
    Score::of(&planted, &culprits, &alerts, deeds.len(), wants_details)
}
