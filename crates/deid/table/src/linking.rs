//! Feeds the records of a table, before and after the plan, to the measure of risk.

use std::ops::Range;

use medveil_anonymity::fingerprint::push;
use medveil_deid_core::assess::{NOBODY, person};
use medveil_deid_core::cell::identity;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_recoding::generalisation::{ChosenRecoding, Generalisation};
use medveil_risk::{CodedColumn, ColumnMarks, Layout, Linker, RecordBlock, RecordKeys, Role};
use medveil_schema::meaning::GroupLinks;

use crate::bind::Binding;
use crate::block::{ColumnBlock, ReadExtent};
use crate::execute::{BlockSelection, transform};
use crate::fingerprints::{NO_ID, id_in_column, people, people_in};
use crate::input::TableInput;
use crate::knowledge;
use crate::pass::BoundTable;
use crate::recoding::apply;
use crate::shared_facts::Terms;
use crate::transformed::TransformedBlock;

/// The measure of a run, with the layout of the current table.
pub(crate) struct RiskFeed<'a> {
    linker: &'a Linker,
    layout: Layout,
    marks: Vec<ColumnMarks>,
}

impl<'a> RiskFeed<'a> {
    /// `None` outside a run, and for a table that does not describe patients.
    pub(crate) fn new(
        terms: &Terms<'a>,
        binding: &Binding,
        chosen: Option<&ChosenRecoding>,
    ) -> Option<Self> {
        let linker = terms.beside.alike?.linker()?;
        let layout = knowledge::layout(terms, binding, chosen.and_then(ChosenRecoding::labels))?;
        Some(RiskFeed { linker, layout, marks: knowledge::marks(terms, binding) })
    }

    /// Whether the measure will skip the records of a patient.
    fn leaves_out(&self, patient: u64) -> bool {
        let (guide, layout) = (self.linker.guide(), &self.layout);
        let may_be_skipped = layout.is_linked && !guide.has_groups() && patient != NOBODY;
        guide.has_sample() || may_be_skipped && guide.leaves_out(layout, patient)
    }

    /// The same for each of these patients.
    fn left_out(&self, people: &[u64]) -> Vec<bool> {
        let mut all = Vec::with_capacity(people.len());
        for run in people.chunk_by(u64::eq) {
            all.resize(all.len() + run.len(), self.leaves_out(run[0]));
        }
        all
    }

    /// Adds a block. `people` are its patients, if it names any.
    pub(crate) fn add(
        &self,
        binding: &Binding,
        rows: &ColumnBlock,
        (people, done): (&[u64], &TransformedBlock),
        columns: Vec<CodedColumn<'_>>,
    ) {
        let taken = done.taken_rows();
        let guide = self.linker.guide();
        let screen = binding.screen.as_ref().zip(binding.model.as_ref());
        let screen = screen.filter(|_| !guide.has_sample());
        let mut block = RecordBlock {
            records: self.record_keys(binding, rows, (people, done), &taken),
            columns,
            marks: &self.marks,
            answers: screen
                .map_or_else(Vec::new, |(screen, model)| screen.all_answers(&model.table, rows)),
            ..RecordBlock::default()
        };
        for (at, column) in self.layout.columns.iter().enumerate() {
            if column.role == Role::Relative {
                let named = people_in(binding, rows, at).into_iter().enumerate();
                let named = named.filter(|(_, other)| *other != NOBODY);
                block.relatives.extend(named.map(|(row, other)| (row, at, other)));
            }
        }
        if guide.has_groups() && !guide.has_sample() {
            block.members = memberships(binding, rows, (people, done));
        }
        self.linker.add_records(&self.layout, &block);
    }

    /// The `taken` records that have a value, and that the study lists. Those of patients outside
    /// the sample are only counted, so their visits are not read.
    fn record_keys(
        &self,
        binding: &Binding,
        rows: &ColumnBlock,
        (people, done): (&[u64], &TransformedBlock),
        taken: &[Range<usize>],
    ) -> Vec<RecordKeys> {
        let excluded = binding.excluded_rows(&rows.columns);
        let mut visits = binding.visit.map(|at| {
            let column = &rows.columns[at];
            (column, column.codes(), id_in_column(binding, at), vec![None; column.value_count()])
        });
        let mut visit_in = |row: usize| {
            let (column, codes, id, by_code) = visits.as_mut()?;
            let visit = *by_code[codes[row] as usize].get_or_insert_with(|| id(column.text(row)));
            (visit != NO_ID).then_some(visit)
        };

        let mut records = Vec::with_capacity(taken.iter().map(Range::len).sum());
        let (mut latest, mut is_left_out) = (NOBODY, false);
        for run in taken {
            for row in run.clone().filter(|row| !done.empty[*row] && !excluded[*row]) {
                let patient = people.get(row).copied().unwrap_or(NOBODY);
                if patient != latest {
                    (latest, is_left_out) = (patient, self.leaves_out(patient));
                }
                records.push(RecordKeys {
                    row,
                    patient: (patient != NOBODY).then_some(patient),
                    visit: if is_left_out { None } else { visit_in(row) },
                    number: rows.origin.first + row as u64,
                    is_released: !done.dropped[row],
                });
            }
        }
        records
    }
}

/// The groups that a block shows: each column, group and member.
fn memberships(
    binding: &Binding,
    rows: &ColumnBlock,
    (people, done): (&[u64], &TransformedBlock),
) -> Vec<(usize, u64, u64)> {
    let mut all = Vec::new();
    let Some(model) = &binding.model else { return all };
    for (at, column) in model.table.columns.iter().enumerate() {
        if !column.groups_patients() || !binding.columns[at].is_joinable() {
            continue;
        }
        let key = column.key.as_ref().unwrap_or(&column.name);
        let names_patients =
            column.key.is_some() && model.extract.schema().patient_keys().contains(key);
        for (row, &patient) in people.iter().enumerate() {
            let value = column.identity(rows.text(row, at));
            let is_shown =
                !done.dropped[row] && GroupLinks::is_link(done.released(binding, rows, row, at));
            if patient == NOBODY || !is_shown || !GroupLinks::is_link(&value) {
                continue;
            }
            if names_patients {
                let named = person(&identity(binding.canonical(&value).unwrap_or(&value)));
                all.extend([(at, named, patient), (at, named, named)]);
            } else {
                all.push((at, push(person(key), &value), patient));
            }
        }
    }
    all
}

/// Feeds the measure as the release of a table would, and writes nothing.
///
/// # Errors
/// The first fault in the order of the file.
pub fn rehearse(
    input: TableInput<'_>,
    terms: &Terms<'_>,
    generalisation: Option<&Generalisation>,
    job: &Job<'_>,
) -> Result<(), TableError> {
    rehearse_chosen(input, terms, generalisation.map(|found| &found.chosen), job)
}

pub(crate) fn rehearse_chosen(
    input: TableInput<'_>,
    terms: &Terms<'_>,
    chosen: Option<&ChosenRecoding>,
    job: &Job<'_>,
) -> Result<(), TableError> {
    let mut table = BoundTable::open(input, terms, job)?;
    let Some(linking) = RiskFeed::new(terms, &table.binding, chosen) else { return Ok(()) };
    let labels = chosen.and_then(ChosenRecoding::labels);
    let rehearse_block = |binding: &Binding, rows: &ColumnBlock| {
        let is_measured = |at: usize| {
            let is_left_out = labels.is_some_and(|labels| labels.leaves_out(at));
            linking.layout.columns[at].role.needs_released_text() && !is_left_out
                || binding.roles[at].has(medveil_schema::Role::Group)
                || binding.drops_records(terms.plan, at)
        };
        let patients = people(binding, rows);
        let sampled =
            BlockSelection { columns: &is_measured, skipped: &linking.left_out(&patients) };
        let records = terms.keys.noise.lazy_records(rows.origin.first, &rows.leaves);
        let mut done = transform(binding, terms.plan.head.invalid, rows, &records, sampled)?;
        if let Some(shared) = terms.beside.alike {
            shared.apply(terms, binding, rows, rows.origin.first, &mut done);
        }
        if let Some(chosen) = chosen {
            apply::apply(chosen, binding, rows, &mut done)?;
        }
        let is_read = |at: usize| linking.linker.guide().reads(&linking.layout.columns[at]);
        let columns = done.coded_columns(binding, rows, &[], is_read);
        linking.add(binding, rows, (&patients, &done), columns);
        Ok(())
    };
    table.scan(ReadExtent::CellsAndLeaves, terms.stored(), rehearse_block, Ok)
}
