//! Reads a table and its release for the checker.

use std::io;

use medveil_checker::{Fault, TableCheck, TableComparison, TableFile};
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::order::RankSort;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::packing::Packing;
use medveil_intake::source::{Source, open};
use medveil_intake::terms::FileTerms;
use medveil_table::{SourceBlock, TableContext, TreatedTable};

use super::file_check::FileCheck;

pub(super) fn check(file: &FileCheck<'_>) -> Result<(), DatasetError> {
    let FileCheck { request, source, .. } = *file;
    let own = FileTerms::new(request, source, file.job);
    let job = &own.job(file.job);
    let beside =
        TableContext { file: &source.name, in_parts: source.in_parts, ..TableContext::default() };
    let terms = &own.terms(request, beside);
    let in_source = |error| DatasetError::Table { file: source.path.display().to_string(), error };

    let TreatedTable { treatment, order, types } =
        match medveil_table::treat(open(source)?, source.size, terms, job) {
            // A table of which the plan releases no column stays in the hospital.
            Err(TableError { trouble: Trouble::NothingReleased, .. }) if !file.path.exists() => {
                return Ok(());
            }
            treated => treated.map_err(in_source)?,
        };
    let Some(released) = file.released() else { return Ok(()) };
    let hints = Hints {
        clean: true,
        ..medveil_table::release_hints(open(source)?, job).map_err(in_source)?
    };

    let is_workbook = matches!(source.packing, Packing::Sheet);
    let searched =
        file.former.iter().flat_map(|former| &former.search).flat_map(|search| &search.columns);
    let stated = file.request.settled.get(&source.name).map(|settled| settled.recoded.clone());
    let described = TableFile {
        path: &source.name,
        treatment: &treatment,
        noise: &own.keys.noise,
        order,
        records: source
            .stored
            .as_ref()
            .and_then(|stored| stored.known_records())
            .unwrap_or(source.size),
        has_header: hints.header != Some(false),
        is_typed: source.format == Format::Parquet || is_workbook,
        stored_time: &|column, time| types.stored_time(column, time),
        escapes_formulas: source.format == Format::Csv && !is_workbook,
        recoded: searched
            .filter(|column| column.level > 0)
            .map(|column| column.column.clone())
            .chain(stated.unwrap_or_default())
            .collect(),
    };
    let scratch = || tempfile::tempfile_in(file.scratch);
    let sort = RankSort::new(source.size, job.memory, Some(&scratch));
    let check =
        TableCheck::new(file.checker, described, sort).map_err(|error| file.failed(error))?;
    let add = |SourceBlock { columns, first, leaves }: SourceBlock<'_>| {
        check
            .add_source(columns, first, leaves)
            .map_err(|error| TableError::new(Trouble::Write(error)))
    };
    medveil_table::source_blocks(open(source)?, terms, source.stored.as_deref(), &add, job)
        .map_err(in_source)?;

    let job = &released.job(&Job { hints, ..*job });
    let names = medveil_table::names(open(&released)?, job).unwrap_or_default();
    let mut comparison =
        check.compare_with(&names, file.former.map_or(u64::MAX, |former| former.output.records));
    compare(&mut comparison, &released, file, job)?;
    comparison.finish().map_err(|error| file.failed(error))
}

fn compare(
    comparison: &mut TableComparison<'_>,
    released: &Source,
    file: &FileCheck<'_>,
    job: &Job<'_>,
) -> Result<(), DatasetError> {
    let mut sorted: io::Result<()> = Ok(());
    let read = medveil_table::cells(
        open(released)?,
        &mut |block| {
            if sorted.is_ok() {
                sorted = comparison.add_released(block);
            }
        },
        job,
    );
    sorted.map_err(|error| file.failed(error))?;
    match read {
        // A file without any record has no columns either. The rows that it lacks are reported.
        Ok(()) | Err(TableError { trouble: Trouble::Empty, .. }) => {}
        Err(error @ TableError { trouble: Trouble::Interrupted, .. }) => {
            return Err(DatasetError::Table { file: released.name.clone(), error });
        }
        Err(_) => file.contradict(Fault::Form),
    }
    Ok(())
}
