//! Feeds the records of a table, before and after the plan, to the measure of risk.

use medveil_deid_core::assess::NOBODY;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::study::Record;
use medveil_risk::{ColumnMarks, Layout, Linker, Role};

use crate::alike::{Terms, Visitor, ids};
use crate::bind::Binding;
use crate::execute::{Rows, Transformed, people, people_in, transform_some};
use crate::generalise::Chosen;
use crate::knowledge;
use crate::reader::Reader;

/// The measure of a run, with the layout of the current table.
pub(crate) struct Linking<'a> {
    linker: &'a Linker,
    layout: Layout,
    marks: Vec<ColumnMarks>,
}

impl<'a> Linking<'a> {
    /// `None` outside a run, and for a table that does not describe patients.
    pub(crate) fn new(
        terms: &Terms<'a>,
        binding: &Binding,
        chosen: Option<&Chosen>,
    ) -> Option<Self> {
        let linker = terms.beside.alike?.linker()?;
        let layout = knowledge::layout(terms, binding, chosen.and_then(Chosen::labels))?;
        Some(Linking { linker, layout, marks: knowledge::marks(binding) })
    }

    /// For each of these patients, whether the measure will skip their record.
    fn left_out(&self, people: &[u64]) -> Vec<bool> {
        let (guide, layout) = (self.linker.guide(), &self.layout);
        let is_left_out = |patient: &u64| {
            layout.is_linked && *patient != NOBODY && guide.leaves_out(layout, *patient)
        };
        people.iter().map(is_left_out).collect()
    }

    /// Adds a block that starts at record `first`. `people` are its patients, if it names any.
    pub(crate) fn add(
        &self,
        binding: &Binding,
        rows: &impl Rows,
        (people, done): (&[u64], &Transformed),
        first: u64,
    ) {
        let visits = binding.visit.map(|at| ids(binding, at, rows)).unwrap_or_default();
        let answers = binding.model.as_ref().map(|model| model.answers(rows)).unwrap_or_default();
        let columns = self.layout.columns.iter().enumerate();
        let relatives: Vec<(usize, Vec<u64>)> = columns
            .filter(|(_, column)| column.role == Role::Relative)
            .map(|(at, _)| (at, people_in(binding, rows, at)))
            .collect();
        self.linker.add_block(&self.layout, &mut |reader| {
            reader.set_marks(&self.marks);
            for row in (0..rows.rows()).filter(|row| !done.empty[*row]) {
                let own = &answers[answers.partition_point(|(other, ..)| *other < row)..];
                let own = own.iter().take_while(|(other, ..)| *other == row);
                let named = relatives.iter().map(|(at, people)| (*at, people[row]));
                reader.add(medveil_risk::Record {
                    relatives: &Vec::from_iter(named.filter(|(_, other)| *other != NOBODY)),
                    answers: &Vec::from_iter(own.map(|(_, at, kind)| (*at, *kind))),
                    patient: people.get(row).copied().filter(|patient| *patient != NOBODY),
                    visit: visits.get(row).copied().filter(|visit| *visit != 0),
                    number: first + row as u64,
                    is_released: !done.dropped[row],
                    cell: &|at| [rows.text(row, at), done.released(binding, rows, row, at)],
                });
            }
        });
    }
}

/// Feeds the measure as the release of a table would, and writes nothing.
pub(crate) fn rehearse<R: Reader>(
    input: R::Input,
    terms: &Terms<'_>,
    chosen: Option<&Chosen>,
    job: &Job<'_>,
) -> Result<(), TableError> {
    R::visit(input, terms, job, &Rehearsal { chosen }, |()| ()).map(|_| ())
}

/// A block in which the records that the measure skips are empty, so that no action works on them.
struct Sampled<'a, R> {
    all: &'a R,
    /// Empty if the table names no patients.
    is_left_out: Vec<bool>,
}

impl<R: Rows> Rows for Sampled<'_, R> {
    fn rows(&self) -> usize {
        self.all.rows()
    }

    #[inline]
    fn text(&self, row: usize, column: usize) -> &str {
        if self.is_left_out.get(row) == Some(&true) { "" } else { self.all.text(row, column) }
    }
}

struct Rehearsal<'a> {
    chosen: Option<&'a Chosen>,
}

impl Visitor for Rehearsal<'_> {
    type Part = ();

    fn draws(&self) -> bool {
        true
    }

    fn reads_all(&self, binding: &Binding) -> bool {
        binding.model.as_ref().is_none_or(|model| !model.table.reference)
    }

    fn block(
        &self,
        terms: &Terms<'_>,
        binding: &Binding,
        rows: &impl Rows,
        first: u64,
        records: &[Record<'_>],
    ) -> Result<(), TableError> {
        let Some(linking) = Linking::new(terms, binding, self.chosen) else { return Ok(()) };
        let patients = people(binding, rows);
        let rows = &Sampled { all: rows, is_left_out: linking.left_out(&patients) };
        let labels = self.chosen.and_then(Chosen::labels);
        let is_wanted = |at: usize| {
            let is_left_out = labels.is_some_and(|labels| labels.leaves_out(at));
            linking.layout.columns[at].role.needs_released_text() && !is_left_out
                || binding.columns[at].action() == "drop-row"
        };
        let invalid = terms.plan.head.invalid;
        let mut done = transform_some(binding, invalid, rows, records, first + 1, is_wanted)?;
        if let Some(alike) = terms.beside.alike {
            alike.apply(terms, binding, rows, first, &mut done);
        }
        if let Some(chosen) = self.chosen {
            chosen.apply(binding, rows, &mut done, first, first + 1)?;
        }
        linking.add(binding, rows, (&patients, &done), first);
        Ok(())
    }
}
