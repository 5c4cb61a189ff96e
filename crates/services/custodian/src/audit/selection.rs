//! Repeats a request's selection on the opened rows.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::context::{Context, Row};
use crate::exclusions::{Exclusions, Ground};
use crate::openings::OpenedRecord;
use crate::run::Purpose;
use crate::selection::evaluate::{Evaluation, Input};
use crate::selection::refusal::Stop;
use crate::selection::{Selection, guard};
use crate::settings::Settings;

/// A file, and the number of a record in it.
type Place = (usize, u64);

/// The records of each patient.
type Histories<'a> = BTreeMap<String, BTreeMap<Place, &'a [u8]>>;

pub(super) struct Repeated {
    /// Drawn rows that the selection leaves out.
    pub(super) excluded: BTreeSet<Place>,
    /// Drawn rows whose patients came after the limit of opened rows.
    pub(super) undecided: BTreeSet<Place>,
    /// The number of draws before that limit.
    pub(super) draws: u32,
    /// Whether the limit was reached.
    pub(super) is_full: bool,
}

/// The rows that the owner has opened for a selection.
pub(super) struct Shown<'a> {
    pub(super) rows: &'a [(u64, OpenedRecord)],
    /// The number of rows after which no further patient had to be opened.
    pub(super) limit: usize,
    pub(super) exclusions: Option<&'a Exclusions>,
}

/// `drawn` are the rows that consents and classes admit. Unproven `evidence` is ignored.
pub(super) fn repeat(
    selection: &Selection,
    context: &Context<'_>,
    drawn: &[&Row<'_>],
    evidence: &Shown<'_>,
    purpose: &Purpose<'_>,
    scratch: &Path,
) -> Result<Repeated, Stop> {
    guard::check(selection, purpose.plan, purpose.scope)?;
    let mut histories = Histories::new();
    for (row, raw) in evidence.rows {
        if let Some(place) = context.place_of(*row, raw)
            && selection.decides_by(&context.schema[place.0])
            && let Some(patient) = context.patient_in(place.0, &raw.record)
        {
            histories.entry(patient).or_default().insert(place, &raw.record);
        }
    }
    let (sample, draws) = sample(context, &histories, evidence);
    let opened = sample.iter().filter_map(|patient| histories.get(patient));
    let is_full = opened.map(BTreeMap::len).sum::<usize>() >= evidence.limit;
    // A drawn row counts even if the owner left it out of the evidence.
    for row in drawn {
        if let Some(patient) = context.patient(row) {
            let history = histories.entry(patient).or_default();
            history.insert((row.file, row.record), &row.opened.raw.record);
        }
    }
    let files = context.schema.iter().enumerate();
    let read = files.filter(|(_, file)| selection.decides_by(file) || selection.filters_rows(file));
    let inputs = read.map(|(at, file)| {
        let rows = histories.iter().flat_map(|(patient, history)| {
            let rows = history.range((at, 0)..(at + 1, 0));
            rows.map(|(place, record)| (place.1, (patient.as_str(), record.to_vec())))
        });
        let (layout, header) = (context.layouts[at], context.header(at));
        Ok(Input { file, layout, header, rows: rows.collect() })
    });
    let settings = Settings { folder: scratch.into(), ..Settings::default() };
    let evaluation = Evaluation::new(selection, inputs, purpose, &settings)?;
    let selected = evaluation.patients(sample.clone())?;
    let mut found =
        Repeated { excluded: BTreeSet::new(), undecided: BTreeSet::new(), draws, is_full };
    for row in drawn {
        let (file, place) = (&context.schema[row.file], (row.file, row.record));
        let is_selected = match context.patient(row) {
            None => purpose.scope.covers_unattributed(file),
            Some(patient) if sample.contains(&patient) => selected.contains(&patient),
            Some(_) => {
                found.undecided.insert(place);
                true
            }
        };
        if !is_selected || !evaluation.has_row(file, row.record) {
            found.excluded.insert(place);
        }
    }
    Ok(found)
}

/// The patients whose rows had to be opened, and the number of draws that they cover.
fn sample(
    context: &Context<'_>,
    histories: &Histories<'_>,
    evidence: &Shown<'_>,
) -> (BTreeSet<String>, u32) {
    let (mut sample, mut rows, mut draws) = (BTreeSet::new(), 0, 0);
    for (source, origin) in context.openings.rows.iter().zip(&context.openings.made_of) {
        for opened in [source].into_iter().chain(origin) {
            let ground = evidence.exclusions.and_then(|it| it.grounds.get(&opened.row));
            if ground == Some(&Ground::NotSampled) {
                return (sample, draws);
            }
            let Some(patient) = context.proven(opened).and_then(|row| context.patient(&row)) else {
                continue;
            };
            if sample.contains(&patient) {
                continue;
            }
            if rows >= evidence.limit {
                return (sample, draws);
            }
            rows += histories.get(&patient).map_or(0, BTreeMap::len);
            sample.insert(patient);
        }
        draws += 1;
    }
    (sample, draws)
}
