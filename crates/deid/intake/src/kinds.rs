//! Recognises the columns of a table.
//!
//! The first records settle most columns. Where they show too few values or no kind, a sample of
//! the whole column decides: a field that was introduced later is empty in the oldest records.

use medveil_classifier::Profile;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::pipeline;
use medveil_table::ColumnSamples;

use crate::error::{DatasetError, is_malformed};
use crate::source::Source;
use crate::table_cells::read_whole;

/// The number of values from which a finding is trusted.
const ENOUGH: u64 = 200;

/// The samples of so many columns are worth a pass of their own, on another thread.
const MANY_COLUMNS: usize = 16;

/// The findings for all columns.
pub(super) fn of_source(source: &Source, job: &Job<'_>) -> Result<Vec<ColumnFinding>, TableError> {
    revised(source, first(source, job)?, is_open, job)
}

/// The findings with which the profile of a table begins. On this machine they come from the first
/// records, and [`fill_profile`] completes them.
pub fn for_profile(source: &Source, job: &Job<'_>) -> Result<Vec<ColumnFinding>, TableError> {
    match source.spread() {
        Some(_) => of_source(source, job),
        None => first(source, job),
    }
}

/// Reads a table once: for its profile, and for samples of the columns that are still open.
pub fn fill_profile(
    source: &Source,
    job: &Job<'_>,
    profile: &mut Profile,
) -> Result<(), DatasetError> {
    let open_columns = profile.unread_columns().filter(|(_, finding)| is_open(finding));
    let columns: Vec<usize> = open_columns
        .map(|(at, _)| at)
        .filter(|_| !source.as_stored || source.shape.is_some())
        .collect();
    let mut samples = ColumnSamples::default();
    let is_stored = source.stored.as_ref().is_some_and(|stored| stored.is_complete());
    let is_whole = if is_stored && job.threads.get() > 1 && columns.len() >= MANY_COLUMNS {
        let (sampled, profiled) = pipeline::join(
            job.threads,
            || read_whole(source, job, &mut |block| samples.add(block, &columns)),
            || read_whole(source, job, &mut |block| profile.add(block)),
        );
        sampled? & profiled?
    } else {
        read_whole(source, job, &mut |block| {
            profile.add(block);
            samples.add(block, &columns);
        })?
    };
    if is_whole {
        pipeline::map_small(job.threads, profile.findings_mut().enumerate(), |(at, finding)| {
            if samples.records() > finding.statistics.rows
                && let Some(whole) = better(&samples, at, finding)
            {
                *finding = whole;
            }
        });
    }
    Ok(())
}

/// The findings for a table whose columns are released unchanged: all of them are sampled.
pub fn thorough(source: &Source, job: &Job<'_>) -> Result<Vec<ColumnFinding>, TableError> {
    revised(source, first(source, job)?, |finding| !identifies(finding), job)
}

/// Completes a scan, which skips most values after the first records. Its counts are exact.
pub(super) fn after_scan(
    source: &Source,
    findings: &mut [ColumnFinding],
    job: &Job<'_>,
) -> Result<(), TableError> {
    let is_unseen = |finding: &ColumnFinding| {
        let figures = &finding.statistics;
        is_open(finding) && figures.examined < figures.rows - figures.empty
    };
    let samples = sample(source, findings, is_unseen, job)?.1;
    for (at, whole) in samples {
        let mut statistics = findings[at].statistics.clone();
        statistics.examined = whole.statistics.examined;
        findings[at] = ColumnFinding { statistics, ..whole };
    }
    Ok(())
}

fn first(source: &Source, job: &Job<'_>) -> Result<Vec<ColumnFinding>, TableError> {
    let Some(codec) = source.format.table() else { return Ok(Vec::new()) };
    medveil_table::kinds(source.open_table(codec)?, job)
}

fn revised(
    source: &Source,
    mut findings: Vec<ColumnFinding>,
    wanted: impl Fn(&ColumnFinding) -> bool,
    job: &Job<'_>,
) -> Result<Vec<ColumnFinding>, TableError> {
    let (records, samples) = sample(source, &findings, wanted, job)?;
    for (at, whole) in samples {
        if records > findings[at].statistics.rows {
            findings[at] = whole;
        }
    }
    Ok(findings)
}

/// The number of records, and the findings of those samples that say more than `findings`.
fn sample(
    source: &Source,
    findings: &[ColumnFinding],
    wanted: impl Fn(&ColumnFinding) -> bool,
    job: &Job<'_>,
) -> Result<(u64, Vec<(usize, ColumnFinding)>), TableError> {
    let columns: Vec<usize> = (0..findings.len()).filter(|at| wanted(&findings[*at])).collect();
    let codec = source.format.table().filter(|_| !source.as_stored && !columns.is_empty());
    let Some(codec) = codec else { return Ok((0, Vec::new())) };
    let (input, job) = (source.open_table(codec)?, &Job { progress: &|_| (), ..*job });
    let sampled = match source.spread() {
        Some(spread) => spread.sample(input, &columns, job),
        None => medveil_table::sample(input, &columns, 0, job),
    };
    let samples = match sampled {
        // The pass that reads the records reports this, with the column.
        Err(error) if is_malformed(&error.trouble) => Default::default(),
        other => other?,
    };
    let found = |at: usize| Some((at, better(&samples, at, &findings[at])?));
    Ok((samples.records(), columns.into_iter().filter_map(found).collect()))
}

/// The finding of a column's sample, if it says more than `first`.
fn better(samples: &ColumnSamples, column: usize, first: &ColumnFinding) -> Option<ColumnFinding> {
    samples.finding(column, &first.name).filter(|whole| says_more(whole, first))
}

fn says_more(whole: &ColumnFinding, first: &ColumnFinding) -> bool {
    if identifies(first) && !identifies(whole) {
        return false;
    }
    if first.statistics.examined < ENOUGH {
        return whole.statistics.examined > first.statistics.examined;
    }
    // Values that repeat in neighbouring records look unique in a sample.
    whole.kind.is_some_and(|kind| kind != Kind::UniqueId)
        && (first.kind.is_none() || identifies(whole))
}

fn is_open(finding: &ColumnFinding) -> bool {
    finding.kind.is_none() || finding.statistics.examined < ENOUGH
}

fn identifies(finding: &ColumnFinding) -> bool {
    matches!(finding.kind.map(Kind::class), Some(Class::DirectIdentifier | Class::FreeText))
}
