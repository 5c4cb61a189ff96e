//! Releases a single table without a model, as a dataset that was registered without one is.

use std::fs::File;
use std::io::{Seek, Write};

use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::Study;
use medveil_table::{
    Codec, FileKeys, Job, Protection, TableContext, TableError, TableOutcome, Terms,
};

/// Searches if the plan asks for that, and returns the released bytes.
pub fn release(
    codec: Codec,
    input: impl AsRef<[u8]>,
    plan: &Plan,
    study: &Study,
    job: &Job<'_>,
) -> Result<(Vec<u8>, TableOutcome), TableError> {
    let input = input.as_ref();
    let terms = Terms { plan, study, keys: &keys(study), beside: TableContext::default() };
    let generalisation = medveil_table::search(codec.input(file(input)), &terms, None, job)?;
    let protection = Protection { generalisation, ties: None };
    let mut out = Vec::new();
    let (size, input) = (input.len() as u64, codec.input(file(input)));
    let outcome = medveil_table::release(input, size, Some(&mut out), &terms, protection, job)?;
    Ok((out, outcome))
}

pub fn keys(study: &Study) -> FileKeys {
    FileKeys {
        input_leaves: study.prf(&["in"]),
        output_leaves: study.prf(&["out"]),
        noise: study.noise("file"),
        kinds: None,
    }
}

pub fn file(bytes: impl AsRef<[u8]>) -> File {
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(bytes.as_ref()).unwrap();
    file.rewind().unwrap();
    file
}
