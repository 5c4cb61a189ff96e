//! The pass over a table whose plan asks for a search, before its release.

use std::path::Path;

use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_recoding::generalisation::Generalisation;
use medveil_recoding::outcome::LocalRecoding;
use medveil_recoding::settings::Tightening;

use crate::block::ReadExtent;
use crate::execute::{BlockSelection, transform};
use crate::generalise;
use crate::input::TableInput;
use crate::pass::BoundTable;
use crate::recoding::observe::observe;
use crate::shared_facts::Terms;
use crate::survey::{SearchColumns, Survey, SurveyPart};

/// Searches for the generalisation that satisfies the plan's models; `None` if the plan has none.
/// `folder` has the hierarchy files. A local recoding takes the table for the only one of its run.
///
/// # Errors
/// The first fault in the order of the file; a hierarchy that does not fit.
pub fn search(
    input: TableInput<'_>,
    terms: &Terms<'_>,
    folder: Option<&Path>,
    job: &Job<'_>,
) -> Result<Option<Generalisation>, TableError> {
    if terms.plan.recodes_locally() {
        let tables = vec![observe(input, terms, job)?];
        let plan = (terms.plan, folder);
        let mut recoding =
            LocalRecoding::new(tables, plan, terms.study, &Tightening::default(), job)?;
        return Ok(recoding.take(terms.beside.file));
    }
    let mut table = BoundTable::open(input, terms, job)?;
    let Some(focus) = generalise::focus(terms.plan, &table.binding) else { return Ok(None) };
    let survey = survey_release(&mut table, terms, &focus, job)?;
    generalise::search(terms, &table.binding, &focus, &survey, folder, job)
}

/// Counts what the rules release in the columns of a search.
pub(crate) fn survey_release(
    table: &mut BoundTable<'_>,
    terms: &Terms<'_>,
    focus: &SearchColumns,
    job: &Job<'_>,
) -> Result<Survey, TableError> {
    // Only released columns need a supported type.
    let columns = table.binding.columns.iter().take(table.reader.names().len()).enumerate();
    for (at, _) in columns.filter(|(_, column)| column.released()) {
        table.reader.check_readable(at)?;
    }
    let drops_empty = table.reader.drops_empty();
    let mut survey = Survey::new(focus, &table.binding);
    table.scan(
        ReadExtent::CellsAndLeaves,
        terms.stored(),
        |binding, rows| {
            let records = terms.keys.noise.lazy_records(rows.origin.first, &rows.leaves);
            let mut done =
                transform(binding, terms.plan.head.invalid, rows, &records, BlockSelection::ALL)?;
            if drops_empty {
                done.drop_empty();
            }
            if let Some(shared) = terms.beside.alike {
                shared.apply(terms, binding, rows, rows.origin.first, &mut done);
            }
            let first_row = rows.origin.row_in_file(rows.origin.first + 1);
            Ok((SurveyPart::new(focus, binding, rows, &done, first_row), rows.origin.bytes))
        },
        |(part, bytes)| {
            (job.progress)(bytes);
            survey.absorb(part)
        },
    )?;
    Ok(survey.finish())
}
