//! `medveil bench proof`: the size of a proof, and the time to make and to verify it.

use std::time::Instant;

use clap::Args;
use medveil_facts::{Claim, Day, Holder, Issuer, Question, Record, Subject, accumulator};
use medveil_steward::command::random;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

/// `medveil bench proof`.
#[derive(Args, Debug)]
pub struct ProofBenchArgs {
    /// The number of proofs; the median is reported
    #[arg(
        long, value_name = "N", default_value_t = 51,
        value_parser = clap::value_parser!(u32).range(1..=10_000)
    )]
    pub proofs: u32,
    /// Other patients who were revoked since the credentials were issued
    #[arg(
        long, value_name = "N", default_value_t = 0,
        value_parser = clap::value_parser!(u32).range(0..=10_000)
    )]
    pub revocations: u32,
    /// Measure the largest statement that the ledger accepts, instead of diabetes with HbA1c
    #[arg(long)]
    pub largest: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Measures on one thread.
pub fn run(args: &ProofBenchArgs, console: &Console) -> Result<(), Failure> {
    let widest = format!("diagnosis A00-Z99{} since 2026-01-01", ",E11".repeat(11));
    let conditions = match args.largest {
        true => vec![widest.as_str(); medveil_facts::MAX_CONDITIONS],
        false => vec!["diagnosis E10-E14", "HbA1c >= 6.5 %"],
    };
    let question = Question::parse(conditions.iter().copied()).map_err(Failure::unusable)?;
    let day = Day::new(2026, 6, 1).expect("a day");
    let records = [Record::diagnosis("E11.900", day), Record::result("HbA1c", "%", "7.9", day)];
    let records = records.map(|record| record.expect("a code and a number"));
    let (issuer, holder) = (Issuer::new(&*random()?, [0; 32]), Holder::new(&*random()?));
    let credentials = issuer.issue(&holder.request(), "P", "P", &records, &[]);
    let (credentials, key) = (credentials.map_err(Failure::unusable)?, issuer.key());
    let mut revoked = Vec::new();
    for other in 0..args.revocations {
        revoked.push(issuer.revoke(&other.to_string(), &revoked).map_err(Failure::unusable)?);
    }
    let (mut made, mut verified, mut bytes) = (Vec::new(), Vec::new(), 0);
    for _ in 0..args.proofs {
        let (subject, seed) = (Subject::new("P", &*random()?), random()?);
        let claim = Claim {
            context: *random()?,
            question: &question,
            subject: subject.commitment(),
            key: &key,
            accumulator: accumulator(&key, revoked.last()),
        };
        let start = Instant::now();
        let proof = claim.prove(&holder, &credentials, &subject, &revoked, &seed);
        let (proof, middle) = (proof.map_err(Failure::unusable)?, Instant::now());
        if !claim.verify(&proof) {
            return Err(Failure::Refused(
                console.text("a proof was rejected", "证明不成立").into(),
            ));
        }
        verified.push(middle.elapsed());
        made.push(middle - start);
        bytes = proof.len();
    }
    let [make_ms, verify_ms] = [made, verified].map(|mut times| {
        times.sort();
        times[times.len() / 2].as_secs_f64() * 1e3
    });
    if args.json {
        return console.json(&json!({
            "question": conditions, "proofs": args.proofs, "revocations": args.revocations,
            "bytes": bytes, "make_ms": make_ms, "verify_ms": verify_ms,
        }));
    }
    console.print(console.say(
        format!(
            "a proof of {bytes} bytes: made and checked by the prover in {make_ms:.1} ms, \
             verified in {verify_ms:.1} ms"
        ),
        format!("证明 {bytes} 字节：患者端生成并自检 {make_ms:.1} 毫秒，核验 {verify_ms:.1} 毫秒"),
    ))
}
