//! Feeds the records of a table, before and after the plan, to the measure of risk.

use medveil_anonymity::fingerprint::push;
use medveil_deid_core::assess::{NOBODY, person};
use medveil_deid_core::cell::{identity, is_same};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_risk::{CodedColumn, ColumnMarks, Layout, Linker, RecordBlock, RecordKeys, Role};
use medveil_schema::meaning::GroupLinks;

use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::execute::{BlockSelection, transform};
use crate::fingerprints::{NO_ID, ids, people, people_in};
use crate::generalise::ChosenRecoding;
use crate::knowledge;
use crate::pass::BoundTable;
use crate::reader::{ReadExtent, TableReader};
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

    /// For each of these patients, whether the measure will skip their record.
    fn left_out(&self, people: &[u64]) -> Vec<bool> {
        let (guide, layout) = (self.linker.guide(), &self.layout);
        let is_left_out = |patient: &u64| {
            layout.is_linked
                && !guide.has_groups()
                && *patient != NOBODY
                && guide.leaves_out(layout, *patient)
        };
        let runs = people.chunk_by(u64::eq);
        runs.flat_map(|run| std::iter::repeat_n(is_left_out(&run[0]), run.len())).collect()
    }

    /// Adds a block. `people` are its patients, if it names any. `hidden` has the entries that each
    /// row still loses when it is written.
    pub(crate) fn add(
        &self,
        binding: &Binding,
        rows: &ColumnBlock,
        (people, done): (&[u64], &TransformedBlock),
        hidden: &[Vec<usize>],
    ) {
        let mut block = RecordBlock {
            records: record_keys(binding, rows, (people, done)),
            marks: &self.marks,
            answers: binding.model.as_ref().map(|model| model.answers(rows)).unwrap_or_default(),
            ..RecordBlock::default()
        };
        let guide = self.linker.guide();
        for (at, column) in self.layout.columns.iter().enumerate() {
            let coded = guide.reads(column).then(|| coded_column(binding, rows, done, at));
            block.columns.push(coded.unwrap_or_default());
            if column.role == Role::Relative {
                let named = people_in(binding, rows, at).into_iter().enumerate();
                let named = named.filter(|(_, other)| *other != NOBODY);
                block.relatives.extend(named.map(|(row, other)| (row, at, other)));
            }
        }
        for (row, entries) in hidden.iter().enumerate() {
            for at in entries {
                block.columns[*at].hidden_rows.push(row);
            }
        }
        if guide.has_groups() {
            block.members = memberships(binding, rows, (people, done));
        }
        self.linker.add_records(&self.layout, &block);
    }
}

/// A column before and after the plan. A row shares its code with the last one that has its raw
/// text, if both leave alike. Skipped rows count as empty.
fn coded_column<'a>(
    binding: &Binding,
    rows: &'a ColumnBlock,
    done: &'a TransformedBlock,
    at: usize,
) -> CodedColumn<'a> {
    let (old, is_released) = (&rows.columns[at], binding.columns[at].released());
    let values = old.values();
    let Some(new) = done.columns[at].as_ref().filter(|_| is_released) else {
        let pairs = values.into_iter().map(|raw| [raw, if is_released { raw } else { "" }]);
        let (pairs, codes) = (pairs.collect(), old.codes().into());
        return CodedColumn { pairs, codes, hidden_rows: Vec::new() };
    };
    let mut pairs: Vec<[&str; 2]> = Vec::with_capacity(values.len() + 1);
    pairs.push([""; 2]);
    // By raw text: its last code, and the place of that code's new text.
    let mut latest = vec![(u32::MAX, None); values.len()];
    let mut codes = vec![0; old.codes().len()];
    for (row, (own, &old)) in codes.iter_mut().zip(old.codes()).enumerate() {
        if done.skipped[row] {
            continue;
        }
        let (code, place) = &mut latest[old as usize];
        if *code == u32::MAX || *place != new.place(row) {
            *place = new.place(row);
            let raw = values[old as usize];
            let released = place.clone().map_or(raw, |place| &new.text()[place]);
            let known = pairs.get(*code as usize).map(|[_, known]| known.as_bytes());
            if !known.is_some_and(|known| is_same(known, released.as_bytes())) {
                *code = pairs.len() as u32;
                pairs.push([raw, released]);
            }
        }
        *own = *code;
    }
    CodedColumn { pairs, codes: codes.into(), hidden_rows: Vec::new() }
}

/// The records of a block that have a value, and that the study lists.
fn record_keys(
    binding: &Binding,
    rows: &ColumnBlock,
    (people, done): (&[u64], &TransformedBlock),
) -> Vec<RecordKeys> {
    let unlisted = binding.unlisted_rows(rows);
    let visits = binding.visit.map(|at| ids(binding, at, rows)).unwrap_or_default();
    let mut records = Vec::with_capacity(rows.rows());
    for row in (0..rows.rows()).filter(|row| !done.empty[*row] && !unlisted[*row]) {
        records.push(RecordKeys {
            row,
            patient: people.get(row).copied().filter(|patient| *patient != NOBODY),
            visit: visits.get(row).copied().filter(|visit| *visit != NO_ID),
            number: rows.origin.first + row as u64,
            is_released: !done.dropped[row],
        });
    }
    records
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
pub(crate) fn rehearse<R: TableReader>(
    input: R::Input,
    terms: &Terms<'_>,
    chosen: Option<&ChosenRecoding>,
    job: &Job<'_>,
) -> Result<(), TableError> {
    let mut table = BoundTable::<R>::open(input, terms, job)?;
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
        let records = terms.keys.noise.records(rows.origin.first, &rows.leaves);
        let mut done = transform(binding, terms.plan.head.invalid, rows, &records, sampled)?;
        if let Some(shared) = terms.beside.alike {
            shared.apply(terms, binding, rows, rows.origin.first, &mut done);
        }
        if let Some(chosen) = chosen {
            chosen.apply(binding, rows, &mut done)?;
        }
        linking.add(binding, rows, (&patients, &done), &[]);
        Ok(())
    };
    table.scan(ReadExtent::CellsAndLeaves, terms.stored(), rehearse_block, Ok)
}
