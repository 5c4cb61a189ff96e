//! `medveil bench linkage`: the work of a member and of a hospital for a study's pseudonyms.

use std::collections::BTreeMap;
use std::time::Instant;

use clap::Args;
use medveil_quorum::ceremony::rehearse;
use medveil_quorum::oprf::Blinded;
use medveil_quorum::{Batch, Fault, MAX_BATCH, Member, Panel};
use medveil_steward::command::random;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::resources::cpu_seconds;
use medveil_words::words;
use serde_json::json;

/// `medveil bench linkage`.
#[derive(Args, Debug)]
pub struct LinkageBenchArgs {
    /// The number of patients; each takes two evaluations
    #[arg(
        long, value_name = "N", default_value_t = 8192,
        value_parser = clap::value_parser!(u32).range(1..=1_000_000)
    )]
    pub patients: u32,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Measures with seven members, of which the first is down and the second lies.
pub fn run(args: &LinkageBenchArgs, console: &Console) -> Result<(), Failure> {
    let members: Vec<Member> = (1..=7).map(|number| Member([number; 32])).collect();
    let (seed, start) = (random()?, Instant::now());
    let now = || cpu_seconds().unwrap_or_else(|| start.elapsed().as_secs_f64());
    let (key, shares) = rehearse(&members, &seed).map_err(Failure::unusable)?;
    let inputs: Vec<Vec<u8>> =
        (0..2 * args.patients).map(|number| format!("id/1/{number:018}").into()).collect();
    let (begun, mut at_members, mut panel) = (now(), 0.0, Panel::default());
    for inputs in inputs.chunks(MAX_BATCH) {
        let blinded = Blinded::new(inputs, &seed).map_err(Failure::unusable)?;
        let before = now();
        let mut answers = BTreeMap::new();
        for member in &members[2..] {
            let batch = Batch::decode(blinded.batch().as_bytes()).map_err(Failure::unusable)?;
            answers.insert(*member, shares[member].answer(&batch, &seed).encode());
        }
        at_members += now() - before;
        answers.insert(members[1], answers[&members[2]].clone());
        let ask = |member| answers.get(&member).cloned().ok_or_else(String::new);
        blinded.finish(&panel.ask(&key, blinded.batch(), &ask)).map_err(Failure::unusable)?;
    }
    // The system counts CPU time in hundredths of a second.
    let rate = |seconds: f64| (f64::from(args.patients) / seconds.max(0.01)).round();
    let (member, hospital) = (rate(at_members / 5.0), rate(now() - begun - at_members));
    let named = |lied: bool| -> Vec<u8> {
        let faults = panel.faults().iter().filter(|(_, fault)| (**fault == Fault::Lied) == lied);
        faults.map(|(member, _)| member.0[0]).collect()
    };
    let (down, lied) = (named(false), named(true));
    if args.json {
        return console.json(&json!({
            "patients": args.patients,
            "evaluations": inputs.len(),
            "member_patients_per_cpu_second": member,
            "hospital_patients_per_cpu_second": hospital,
            "down": down,
            "lied": lied,
        }));
    }
    console.print(
        words!(
            "patients a CPU second: {member} at a member, {hospital} at the hospital\nof 7 \
             members, found down: {down:?}; named as lying: {lied:?}",
            "每处理器秒的患者数：成员 {member}，医院 {hospital}\n\
             7 个成员中，未应答：{down:?}；查出作假：{lied:?}"
        )
        .into_language(console.language()),
    )
}
