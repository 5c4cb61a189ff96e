//! The facts that a recipient may know of persons and visits.

use std::ops::Range;

use foldhash::HashSet;
use medveil_anonymity::fingerprint::both;

use super::SampledBlock;
use super::column::{SampledCell, SampledColumn, value_of};
use crate::event::{ColumnId, EventDay, Fact, FactVisibility, STAY, tidy};
use crate::labels::label;
use crate::layout::Role;
use crate::lists::Lists;

/// Facts that do not follow from a single cell, each with the index of its record.
pub(super) type RecordFacts = Vec<(usize, Fact)>;

impl SampledBlock<'_> {
    /// By person.
    pub(super) fn demographics(&self) -> Lists<Fact> {
        let mut further = self.copies(Role::Demographic);
        self.add_answers(&mut further);
        self.add_mentions(&mut further);
        self.add_gendered_words(&mut further);
        self.facts(Role::Demographic, self.person_spans(), further)
    }

    /// By event.
    pub(super) fn visit_facts(&self) -> Lists<Fact> {
        let mut further = self.copies(Role::Visit);
        self.add_stays(&mut further);
        self.facts(Role::Visit, self.spans.iter(), further)
    }

    /// The facts of each span: those in the columns with this role, and the `further` ones.
    fn facts<'s>(
        &self,
        role: Role,
        spans: impl Iterator<Item = &'s Range<usize>>,
        mut further: RecordFacts,
    ) -> Lists<Fact> {
        // In this order, each list is nearly sorted.
        let mut columns = Vec::from_iter(self.with_role(role));
        columns.sort_by_key(|column| column.layout.fact_kind());
        further.sort_by_key(|(record, _)| *record);

        let mut further = further.into_iter().peekable();
        let (mut all, mut own) = (Lists::default(), Vec::new());
        for span in spans {
            for column in &columns {
                for fact in column.codes_in(span).filter_map(|code| column.facts[code]) {
                    own.push(fact);
                }
            }
            while let Some((_, fact)) = further.next_if(|(record, _)| *record < span.end) {
                own.push(fact);
            }
            tidy(&mut own);
            all.push(&mut own);
        }
        all
    }

    /// The hidden facts whose text a column of the chart has too.
    fn copies(&self, role: Role) -> RecordFacts {
        let mut copies = Vec::new();
        let hiding = Vec::from_iter(self.with_role(role).filter(|column| column.hides_facts()));
        if hiding.is_empty() {
            return copies;
        }
        let chart = Vec::from_iter(self.with_role(Role::Content));
        let texts = chart.iter().flat_map(|column| &column.cells).map(|cell| cell.released);
        // Short texts are often equal by chance.
        let texts: HashSet<&str> = texts.filter(|text| text.len() > 2).collect();

        for column in hiding {
            let is_in_chart = Vec::from_iter(column.cells.iter().map(|it| texts.contains(it.raw)));
            for record in (0..column.codes.len()).filter(|at| is_in_chart[column.code(*at)]) {
                copies.extend(copy(column, &chart, record).map(|fact| (record, fact)));
            }
        }
        copies
    }

    /// A recipient knows a patient's race no less if a questionnaire states it.
    fn add_answers(&self, facts: &mut RecordFacts) {
        for &(row, at, kind) in &self.source.block.answers {
            let Some(record) = self.selection.released_record(row) else { continue };
            let Some(column) = self.column(at) else { continue };
            let SampledCell { raw, released, .. } = column.cell(record);
            let label @ 1.. = label(released) else { continue };
            let (value, is_shown) = value_of(Some(kind), [raw, released], [None; 2]);
            let state = if is_shown { FactVisibility::Shown } else { FactVisibility::Hidden };
            facts.push((record, Fact { kind: kind as u8, value, state, column: column.id, label }));
        }
    }

    fn add_stays(&self, facts: &mut RecordFacts) {
        let Some(starts) = self.with_role(Role::Start).next() else { return };
        for ends in self.with_role(Role::End) {
            for (record, &(_, is_released)) in self.selection.rows.iter().enumerate() {
                if is_released
                    && let Some(start) = starts.moments[starts.code(record)]
                    && let Some(end) = ends.moments[ends.code(record)]
                {
                    facts.push((record, stay(start, end, ends.id)));
                }
            }
        }
    }
}

/// The mention of a record's hidden fact in the first column of the chart that repeats it.
fn copy(column: &SampledColumn<'_>, chart: &[&SampledColumn<'_>], record: usize) -> Option<Fact> {
    let fact = column.hidden_fact(record)?;
    let other =
        chart.iter().find(|other| other.cell(record).released == column.cell(record).raw)?;
    Some(Fact { state: FactVisibility::Mentioned, column: other.id, ..fact })
}

/// The length of a stay. Shifting both of its dates keeps it.
fn stay(start: EventDay, end: EventDay, column: ColumnId) -> Fact {
    let days = end.day.wrapping_sub(start.day);
    let released = end.released.zip(start.released).map(|(end, start)| end - start);
    let label = match released.filter(|_| end.is_shifted) {
        Some(days) => both(days as u64, end.label.into()) as u32 | 1,
        None => end.label,
    };
    let state = if released == Some(days) { FactVisibility::Shown } else { FactVisibility::Hidden };
    Fact { kind: STAY, value: days as u32, state, column, label }
}
