//! Feeds the records of a table, before and after the plan, to the measure of risk.

use medveil_anonymity::fingerprint::push;
use medveil_deid_core::assess::{NOBODY, person};
use medveil_deid_core::cell::identity;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_risk::{ColumnMarks, Layout, Linker, Role};
use medveil_schema::meaning::GroupLinks;

use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::execute::{BlockSelection, transform};
use crate::fingerprints::{ids, people, people_in};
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
        let unlisted = binding.unlisted_rows(rows);
        let visits = binding.visit.map(|at| ids(binding, at, rows)).unwrap_or_default();
        let answers = binding.model.as_ref().map(|model| model.answers(rows)).unwrap_or_default();
        let columns = self.layout.columns.iter().enumerate();
        let relatives: Vec<(usize, Vec<u64>)> = columns
            .filter(|(_, column)| column.role == Role::Relative)
            .map(|(at, _)| (at, people_in(binding, rows, at)))
            .collect();
        let compared = done.compared(binding, rows);
        let memberships = match self.linker.guide().has_groups() {
            true => memberships(binding, rows, (people, done)),
            false => Vec::new(),
        };
        self.linker.add_block(&self.layout, &mut |reader| {
            reader.set_marks(&self.marks);
            for &(at, group, patient) in &memberships {
                reader.add_member(at, group, patient);
            }
            for row in (0..rows.rows()).filter(|row| !done.empty[*row] && !unlisted[*row]) {
                let own = &answers[answers.partition_point(|(other, ..)| *other < row)..];
                let own = own.iter().take_while(|(other, ..)| *other == row);
                let named = relatives.iter().map(|(at, people)| (*at, people[row]));
                let record = medveil_risk::Record {
                    relatives: &Vec::from_iter(named.filter(|(_, other)| *other != NOBODY)),
                    answers: &Vec::from_iter(own.map(|(_, at, kind)| (*at, *kind))),
                    patient: people.get(row).copied().filter(|patient| *patient != NOBODY),
                    visit: visits.get(row).copied().filter(|visit| *visit != 0),
                    number: rows.origin.first + row as u64,
                    is_released: !done.dropped[row],
                    cell: &|at| compared[at].cell(row),
                };
                reader.add_hiding(record, hidden.get(row).map_or(&[], Vec::as_slice));
            }
        });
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
