//! Compares the number of HL7 v2 messages per CPU second with python-hl7 on the same files.
//!
//! ```text
//! python3 -m venv venv && venv/bin/pip install hl7
//! cargo run --release -p medveil-hl7 --example speed -- \
//!   venv/bin/python "$MEDVEIL_TEST_DATA"/hl7v2/*.hl7
//! ```
//!
//! python-hl7 reads a message, empties five fields of PID and writes it again. Medveil does the
//! full work of a run: `hipaa-safe-harbor` on every field, the patients' demographics for risk, and
//! the leaves of both sides. The two take turns. CPU time is measured by the system for each
//! process.

#![expect(clippy::print_stdout, reason = "an example for the terminal")]

use std::error::Error;
use std::num::NonZeroUsize;
use std::process::Command;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::assess::Assessor;
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::Job;
use medveil_deid_core::order::Outgoing;
use medveil_deid_core::plan::builtin;
use medveil_deid_core::study::{MasterKey, Prf, Study, Suite};
use medveil_hl7::{Executor, Terms, deidentify, spec};

const PYTHON: &str = r#"
import sys, time, hl7
messages = []
for name in sys.argv[1:]:
    text = open(name, encoding="utf-8-sig").read()
    messages.append(text.replace("\r\n", "\r").replace("\n", "\r"))
count, start = 0, time.process_time()
while time.process_time() - start < 3:
    for text in messages:
        message = hl7.parse(text)
        for segment in message:
            if str(segment[0]) == "PID":
                for field in (3, 5, 7, 11, 13):
                    if len(segment) > field:
                        segment[field] = ""
        str(message)
        count += 1
print(count / (time.process_time() - start))
"#;

const ROUNDS: usize = 3;

fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1);
    let python = arguments.next().ok_or("name the Python interpreter, then files of messages")?;
    let files: Vec<String> = arguments.collect();
    let mut input = Vec::new();
    for file in &files {
        input.extend(std::fs::read(file)?);
        input.push(b'\r');
    }
    if input.len() < 2 {
        return Err("name files of messages".into());
    }
    // Enough data for about a second.
    let input = input.repeat((64 << 20) / input.len() + 1);
    for _ in 0..ROUNDS {
        let output = Command::new(&python).args(["-c", PYTHON]).args(&files).output()?;
        let theirs: f64 = String::from_utf8(output.stdout)?.trim().parse()?;
        let before = processor_seconds()?;
        let messages = run(&input)?;
        let ours = messages as f64 / (processor_seconds()? - before);
        println!(
            "python-hl7 {theirs:.0}, medveil {ours:.0} messages a CPU second: {:.0} times",
            ours / theirs
        );
    }
    Ok(())
}

/// De-identifies the messages, and returns their number.
fn run(input: &[u8]) -> Result<u64, Box<dyn Error>> {
    let plan = builtin::find("hipaa-safe-harbor").ok_or("the plan is built in")?.plan();
    let study = Study::new(&MasterKey::from_bytes([1; 32]), "speed", Suite::International, None);
    let keys = FileKeys {
        input_leaves: study.prf(&["input-leaves", "file"]),
        output_leaves: Prf::new(study.suite(), &[1; 32]),
        noise: study.noise("file"),
        kinds: None,
    };
    let cancelled = AtomicBool::new(false);
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 64 << 20,
        max_record: 16 << 20,
        hints: Hints::default(),
        cancelled: &cancelled,
        progress: &|_| {},
    };
    let executor = Executor::new(&plan, &study, None)?;
    let terms = Terms { executor: &executor, suite: study.suite(), keys: &keys, order: None };
    let mut out = std::io::sink();
    let outgoing = Outgoing::new(&mut out, study.suite());
    Ok(deidentify(input, outgoing, &terms, &mut Assessor::new(spec()), None, &job)?.input.records)
}

/// User and system time of this process, in seconds (proc(5)).
fn processor_seconds() -> Result<f64, Box<dyn Error>> {
    const TICKS: f64 = 100.0;
    let stat = std::fs::read_to_string("/proc/self/stat")?;
    let fields = stat.rsplit_once(')').ok_or("proc(5) has a name in brackets")?.1;
    let times = fields.split_whitespace().skip(11).take(2).map(str::parse::<f64>);
    Ok(times.collect::<Result<Vec<_>, _>>()?.iter().sum::<f64>() / TICKS)
}
