//! The records of a file one by one, for checking a release.

use std::io::Read;

use medveil_deid_core::job::Job;

use crate::file::{Block, FhirFileError, Lines};

/// Stands for a withheld resource that was a file of its own.
pub const WITHHELD_NOTICE: &str =
    r#"{"resourceType":"OperationOutcome","issue":[{"severity":"warning","code":"suppressed"}]}"#;

/// The bytes of each record: a line of NDJSON with `lines`, else the whole file. Records have the
/// numbers of their lines, so a blank line is an empty item.
pub fn read_records<'a>(
    input: impl Read + Send + 'a,
    lines: bool,
    job: &'a Job<'a>,
) -> impl Iterator<Item = Result<Vec<u8>, FhirFileError>> + Send + 'a {
    let mut source = Lines::new(input, lines, job);
    let blocks = std::iter::from_fn(move || match job.check() {
        Ok(()) => source.next_block().transpose(),
        Err(_) => Some(Err(FhirFileError::Interrupted)),
    });
    blocks.flat_map(move |block| match block {
        Ok(block) if lines => split(&block),
        Ok(block) => vec![Ok(block.bytes)],
        Err(error) => vec![Err(error)],
    })
}

/// The JSON of a record, without a byte-order mark and the line end.
pub(crate) fn json_of(record: &[u8]) -> &[u8] {
    record.strip_prefix(b"\xef\xbb\xbf").unwrap_or(record).trim_ascii()
}

fn split(block: &Block) -> Vec<Result<Vec<u8>, FhirFileError>> {
    let lines = block.all_places().map(|place| &block.bytes[place]);
    lines
        .map(|line| Ok(if line.trim_ascii().is_empty() { Vec::new() } else { line.to_vec() }))
        .collect()
}
