//! Tables in a run.

use medveil_deid_core::job::Job;
use medveil_deid_core::plan::{Plan, Privacy};
use medveil_deid_core::receipt::{FileReceipt, RuleReceipt};
use medveil_deid_core::search::SearchResult;
use medveil_intake::error::DatasetError;
use medveil_intake::place::Place;
use medveil_intake::request::Request;
use medveil_intake::source::{Source, open};
use medveil_intake::terms::FileTerms;
use medveil_table::{Protection, TableContext, TableOutcome};

/// Applies the plan to one table. It searches for a generalisation, unless the run recodes locally.
/// Without a `place`, it writes nothing.
pub(super) fn release(
    request: &Request<'_>,
    source: &Source,
    terms: &FileTerms<'_>,
    beside: TableContext<'_>,
    Protection { generalisation, ties }: Protection<'_>,
    place: Option<Place<'_>>,
    job: &Job<'_>,
) -> Result<TableOutcome, DatasetError> {
    let scratch = || place.map_or_else(tempfile::tempfile, Place::scratch);
    let job = &terms.job(job);
    let beside = TableContext { scratch: Some(&scratch), in_parts: source.in_parts, ..beside };
    let terms = &terms.terms(request, beside);
    let fail = |error| DatasetError::Table { file: source.path.display().to_string(), error };
    // The privacy search reads the file twice. So each pass counts half of the bytes for the
    // progress.
    let half = |bytes: u64| (job.progress)(bytes / 2);
    let halved = Job { progress: &half, ..*job };
    let searches =
        request.plan.privacy.as_ref().is_some_and(Privacy::asks) && !request.plan.recodes_locally();
    let (job, generalisation) = if searches {
        let found = match source.spread() {
            Some(spread) => spread.search(open(source)?, terms, request.folder, &halved),
            None => medveil_table::search(open(source)?, terms, request.folder, &halved),
        };
        (&halved, found.map_err(fail)?)
    } else {
        (job, generalisation)
    };
    let protection = Protection { generalisation, ties };
    let Some(place) = place else {
        let input = open(source)?;
        return medveil_table::release(input, source.size, None, terms, protection, job)
            .map_err(fail);
    };
    place.write(source, |output| {
        let input = open(source)?;
        let released = match source.spread() {
            Some(spread) => spread.release(input, terms, protection, job),
            None => {
                medveil_table::release(input, source.size, Some(output), terms, protection, job)
            }
        };
        released.map_err(fail)
    })
}

/// The receipt of one table.
pub(super) fn receipt(plan: &Plan, source: &Source, outcome: &TableOutcome) -> FileReceipt {
    let rules = outcome.columns.iter().map(|(column, counts)| RuleReceipt {
        rule: column.rule.map(|rule| rule + 1),
        matched: match column.rule {
            Some(rule) => format!("{} -> column {}", plan.rules[rule].matcher, column.finding.name),
            None => format!("column {}", column.finding.name),
        },
        action: column.action().to_owned(),
        counts: *counts,
    });
    FileReceipt {
        path: source.name.clone(),
        format: outcome.format.clone(),
        rules: rules.collect(),
        like: None,
        input: outcome.input.clone(),
        output: outcome.output.clone(),
        dropped: outcome.dropped,
        search: outcome.search.as_ref().and_then(SearchResult::found).cloned(),
        patients: outcome.patients.clone(),
    }
}
