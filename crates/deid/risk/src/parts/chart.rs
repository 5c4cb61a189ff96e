//! Sums up all that is released of each event, as fingerprints.

use std::ops::Range;

use medveil_anonymity::fingerprint::{SEED, both, push};
use medveil_deid_core::cell::is_missing;

use super::SampledBlock;
use super::column::SampledColumn;
use crate::event::{Event, ShiftedDays};
use crate::layout::{Grain, Role};

/// The fingerprint of a cell that shows nothing.
pub(super) const BLANK: u64 = 0;

/// For each record, the fingerprint of some of its cells. It is empty until a column is added.
#[derive(Default)]
struct RecordPrints(Vec<u64>);

impl SampledBlock<'_> {
    pub(super) fn add_chart(&self, persons: &mut [Event], events: &mut [Event]) {
        let mut chart = self.links();
        let (mut named, mut unconfirmed) = (RecordPrints::default(), RecordPrints::default());
        for column in &self.columns {
            let cells = column.fingerprints();
            if cells.iter().all(|cell| *cell == BLANK) {
                continue;
            }
            chart.add(&column.codes, &cells);
            if column.layout.is_named {
                named.add(&column.codes, &cells);
            }
            if column.marks.is_some_and(|it| it.is_unconfirmed) && column.layout.may_be_known() {
                unconfirmed.add(&column.codes, &cells);
                column.add_days(persons, self.person_spans());
            }
            column.add_days(events, self.spans.iter());
            self.add_texts_and_charges(column, &cells, events);
        }

        let names_persons = self.source.layout.grain == Grain::Patient;
        for (event, span) in events.iter_mut().zip(&self.spans) {
            event.chart = chart.sum(span);
            event.named = if names_persons { 0 } else { named.sum(span) };
        }
        for (person, span) in persons.iter_mut().zip(self.person_spans()) {
            person.unconfirmed = unconfirmed.sum(span);
            person.named = if names_persons { named.sum(span) } else { 0 };
        }
    }

    /// Notes only which events have a chart, and adds their texts and charges.
    pub(super) fn mark_charts(&self, events: &mut [Event]) {
        for (event, span) in events.iter_mut().zip(&self.spans) {
            let shows_any = |column: &SampledColumn<'_>| {
                span.clone().any(|record| column.fingerprint(column.code(record)) != BLANK)
            };
            event.chart = self.columns.iter().any(shows_any).into();
        }
        for column in self.columns.iter().filter(|column| column.layout.role.gives_facts_away()) {
            self.add_texts_and_charges(column, &column.fingerprints(), events);
        }
    }

    /// The other patients whom each record names.
    fn links(&self) -> RecordPrints {
        let mut links = vec![SEED; self.selection.rows.len()];
        for (row, at, other) in self.source.block.shown_relatives() {
            if let Some(record) = self.selection.released_record(row) {
                let link = both(self.source.guide.column(at).into(), other);
                links[record] = both(links[record], link);
            }
        }
        RecordPrints(links)
    }

    fn add_texts_and_charges(&self, column: &SampledColumn<'_>, cells: &[u64], all: &mut [Event]) {
        let role = column.layout.role;
        if !role.gives_facts_away() {
            return;
        }
        for (event, span) in all.iter_mut().zip(&self.spans) {
            let mut own = span.clone().map(|record| cells[column.code(record)]);
            if role == Role::Charge {
                event.charges = own.fold(event.charges, u64::wrapping_add);
            } else {
                event.has_text |= own.any(|cell| cell != BLANK);
            }
        }
    }
}

impl SampledColumn<'_> {
    /// What a recipient can compare of a released cell. Of a shifted date that is its time of day.
    #[inline]
    pub(super) fn fingerprint(&self, code: usize) -> u64 {
        let released = self.cells[code].released;
        let text = match self.dates(code)[1].filter(|_| self.layout.is_shifted) {
            _ if released.is_empty() => return BLANK,
            Some((_, time)) => time,
            None if self.layout.role.needs_released_text() => released,
            None if is_missing(released) => return BLANK,
            None => "",
        };
        push(SEED ^ u64::from(self.id), text)
    }

    /// The same for each code.
    fn fingerprints(&self) -> Vec<u64> {
        (0..self.cells.len()).map(|code| self.fingerprint(code)).collect()
    }

    /// Adds the shifted days of each span to its event.
    fn add_days<'s>(&self, events: &mut [Event], spans: impl Iterator<Item = &'s Range<usize>>) {
        if !self.layout.is_shifted {
            return;
        }
        for (event, span) in events.iter_mut().zip(spans) {
            for equal in self.codes[span.clone()].chunk_by(u32::eq) {
                if let Some((day, _)) = self.dates(equal[0] as usize)[1] {
                    event.days.absorb(ShiftedDays::new(self.id, day, equal.len() as u64));
                }
            }
        }
    }
}

impl RecordPrints {
    /// `cells` has the fingerprint of each code.
    fn add(&mut self, codes: &[u32], cells: &[u64]) {
        self.0.resize(codes.len(), SEED);
        for (record, code) in self.0.iter_mut().zip(codes) {
            let cell = cells[*code as usize];
            *record = std::hint::select_unpredictable(cell == BLANK, *record, both(*record, cell));
        }
    }

    /// A record that shows nothing adds nothing.
    fn sum(&self, records: &Range<usize>) -> u64 {
        let own = self.0.get(records.clone()).unwrap_or_default();
        own.iter().copied().filter(|record| *record != SEED).fold(0, u64::wrapping_add)
    }
}
