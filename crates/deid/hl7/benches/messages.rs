//! Measures the rules of Safe Harbor on messages, without the rest of a run.
//!
//! `MEDVEIL_BENCH_DATA=FOLDER cargo bench -p medveil-hl7 --bench messages`

use std::path::PathBuf;

use divan::Bencher;
use divan::counter::BytesCount;
use medveil_deid_core::plan::builtin;
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_hl7::{Executor, split};

fn main() {
    divan::main();
}

#[divan::bench(args = ["adt", "oru"], sample_count = 10)]
fn message(bencher: Bencher<'_, '_>, file: &str) {
    let input = std::fs::read(data(&format!("hl7v2/{file}.hl7"))).expect("it can be read");
    let plan = builtin::find("hipaa-safe-harbor").expect("it is built in").plan();
    let study = Study::new(&MasterKey::from_bytes([1; 32]), "bench", Suite::International, None);
    let (noise, mut out) = (study.noise("file"), Vec::new());
    let executor = Executor::new(&plan, &study, None).expect("the plan is valid");
    bencher.counter(BytesCount::new(input.len())).bench_local(|| {
        let mut scratch = executor.scratch();
        for (number, range) in (0..).zip(split(&input)) {
            let record = noise.record(number, [0; 32]);
            out.clear();
            executor.message(&input[range], &record, &mut scratch, &mut out).expect("it is HL7");
        }
    });
}

fn data(name: &str) -> PathBuf {
    let folder = std::env::var_os("MEDVEIL_BENCH_DATA");
    PathBuf::from(folder.expect("set MEDVEIL_BENCH_DATA: see CONTRIBUTING.md")).join(name)
}
