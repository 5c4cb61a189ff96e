//! The distinct values of columns over all tables of the inputs.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::job::Job;

use crate::error::DatasetError;
use crate::source::{Source, open};

/// The distinct values of `columns` over all tables that have them, each once and in the order of
/// their bytes. The value is `None` for a column with more than `limit`. Columns that no table has
/// are missing from the result. FHIR is skipped.
///
/// # Errors
/// A source that cannot be read.
pub fn distinct_values_in(
    sources: &[Source],
    columns: &BTreeSet<String>,
    limit: usize,
    job: &Job<'_>,
) -> Result<BTreeMap<String, Option<Vec<String>>>, DatasetError> {
    let mut all: BTreeMap<String, Option<Vec<String>>> = BTreeMap::new();
    let wanted = |name: &str| columns.contains(name);
    for source in sources.iter().filter(|source| source.format.table().is_some()) {
        let fail = |error| DatasetError::Table { file: source.path.display().to_string(), error };
        let job = &source.job(job);
        for column in medveil_table::distinct(open(source)?, &wanted, limit, job).map_err(fail)? {
            let known = all.entry(column.name).or_insert_with(|| Some(Vec::new()));
            *known = match (known.take(), column.values) {
                (Some(mut known), Some(more)) => {
                    known.extend(more);
                    known.sort_unstable();
                    known.dedup();
                    (known.len() <= limit).then_some(known)
                }
                _ => None,
            };
        }
    }
    Ok(all)
}
