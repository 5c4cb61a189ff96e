//! Measures the cleaning of notes whose patients are not known.
//!
//! `MEDVEIL_BENCH_DATA=FOLDER cargo bench -p medveil-notes --bench clean`

use std::path::PathBuf;

use divan::Bencher;
use divan::counter::BytesCount;
use medveil_notes::corpus::Example;
use medveil_notes::{Cleaner, Tags};

fn main() {
    divan::main();
}

#[divan::bench(sample_count = 10)]
fn notes(bencher: Bencher<'_, '_>) {
    let input = std::fs::read(data("notes.jsonl")).expect("it can be read");
    let notes = Example::read_all(&input[..]).expect("it has labelled notes");
    let bytes: usize = notes.iter().map(|note| note.text.len()).sum();
    let cleaner = Cleaner::default();
    let mut out = String::new();
    bencher.counter(BytesCount::new(bytes)).bench_local(|| {
        for note in &notes {
            out.clear();
            cleaner.clean(&note.text, &[], &Tags, &mut out);
        }
    });
}

fn data(name: &str) -> PathBuf {
    let folder = std::env::var_os("MEDVEIL_BENCH_DATA");
    PathBuf::from(folder.expect("set MEDVEIL_BENCH_DATA: see CONTRIBUTING.md")).join(name)
}
