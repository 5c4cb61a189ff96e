//! Measures the rules of Safe Harbor on resources, without the rest of a run.
//!
//! `MEDVEIL_BENCH_DATA=FOLDER cargo bench -p medveil-fhir --bench resources`

use std::path::PathBuf;

use divan::Bencher;
use divan::counter::BytesCount;
use medveil_deid_core::plan::builtin;
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_fhir::FhirExecutor;

fn main() {
    divan::main();
}

#[divan::bench(args = ["Patient", "Encounter", "Observation"], sample_count = 10)]
fn record(bencher: Bencher<'_, '_>, resource: &str) {
    let input =
        std::fs::read_to_string(data(&format!("fhir/{resource}.ndjson"))).expect("it can be read");
    let plan = builtin::find("hipaa-safe-harbor").expect("it is built in").plan();
    let study = Study::new(&MasterKey::from_bytes([1; 32]), "bench", Suite::International, None);
    let (noise, mut out) = (study.noise("file"), Vec::new());
    let executor = FhirExecutor::new(&plan, &study).expect("the plan is valid");
    bencher.counter(BytesCount::of_str(&input)).bench_local(|| {
        let mut scratch = executor.scratch();
        for (number, line) in (1..).zip(input.lines()) {
            let record = noise.record(number, [0; 32]);
            out.clear();
            executor.record(line.as_bytes(), &record, &mut scratch, &mut out).expect("it is FHIR");
        }
    });
}

fn data(name: &str) -> PathBuf {
    let folder = std::env::var_os("MEDVEIL_BENCH_DATA");
    PathBuf::from(folder.expect("set MEDVEIL_BENCH_DATA: see CONTRIBUTING.md")).join(name)
}
