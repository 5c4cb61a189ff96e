//! Applies what the dictionary says of rows, derived columns, states and groups of patients.
//!
//! | module | job |
//! |---|---|
//! | `group_shifts` | gives each group one date shift, and keeps it over deliveries |
//! | `messages` | tells the steward what the risk counts, and the ways out of a refusal |

pub mod group_shifts;
pub mod messages;

use medveil_deid_core::job::Job;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_intake::table_cells::read;
use medveil_intake::terms::FileTerms;
use medveil_report::Warning;
use medveil_schema::meaning::{DerivedItems, RowCounts};
use medveil_schema::{Index, Schema};
use medveil_table::Grain;

use crate::input_tables::InputTables;

/// Completes a dictionary with what an index has found, and warns where the two disagree.
pub fn complete(model: &mut Schema, index: &mut Index, items: DerivedItems) -> Vec<Warning> {
    let Some(survey) = index.take_survey() else { return Vec::new() };
    index.identifiers().links.withdraw_repeats(model);
    survey.complete(model, items).iter().map(messages::conflict).collect()
}

/// How a release treats derived items. A complete schema gains no entries.
pub fn derived_items(request: &Request<'_>) -> DerivedItems {
    let is_final = request.study.extract().is_some_and(|given| given.is_final());
    match (request.plan.recodes_locally(), is_final) {
        (false, _) => DerivedItems::WithColumn,
        (true, false) => DerivedItems::Separate,
        (true, true) => DerivedItems::Deferred,
    }
}

/// Like [`complete`], for a run that stops before its index. A cluster indexes only once.
pub fn survey(
    request: &Request<'_>,
    sources: &[Source],
    model: &mut Schema,
    items: DerivedItems,
    job: &Job<'_>,
) -> Result<(), DatasetError> {
    if medveil_intake::cluster::of(sources).is_none() {
        let mut index = InputTables::of_run(request, sources, job).index(model, None)?.finish();
        complete(model, &mut index, items);
    }
    Ok(())
}

/// What a row of each source is, for a run on selected records. It has no index of its own, and
/// its registered dictionary may be older than the rows.
pub fn grains(
    request: &Request<'_>,
    model: &Schema,
    sources: &[Source],
    job: &Job<'_>,
) -> Result<Vec<Grain>, DatasetError> {
    let mut counts = RowCounts::new(model);
    for source in sources {
        if let Some(table) = model.table(&source.name) {
            let job = &FileTerms::new(request, source, job).job(job);
            read(source, job, &mut |block| counts.add(table, block))?;
        }
    }
    let rows = sources.iter().map(|source| counts.unit(model.table(&source.name)?));
    Ok(rows.map(Grain::from_row).collect())
}
