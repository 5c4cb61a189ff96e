//! The dates of events and births, and the cells that are derived from a birth.

use medveil_anonymity::fingerprint::both;
use medveil_deid_core::cell::is_missing;
use medveil_deid_core::kind::Kind;

use super::SampledBlock;
use super::column::SampledColumn;
use crate::derived::DerivedCell;
use crate::event::{Event, EventDay, least};
use crate::layout::{Grain, Role};
use crate::lists::Lists;

impl SampledBlock<'_> {
    pub(super) fn add_dates(&self, events: &mut [Event]) {
        if let Some(column) = self.with_role(Role::Start).next() {
            for (event, span) in events.iter_mut().zip(&self.spans) {
                for start in column.codes_in(span).map(|code| column.moments[code]) {
                    event.start = least(event.start, start);
                    let day = start.and_then(EventDay::shifted);
                    event.last_day = event.last_day.max(day.map(|day| (day, column.id)));
                }
            }
        }
        for column in self.with_role(Role::End) {
            for (event, span) in events.iter_mut().zip(&self.spans) {
                let ends = column.codes_in(span).map(|code| column.moments[code]);
                event.end = ends.fold(event.end, least);
            }
        }
    }

    /// A fact that is shifted has no label, and is compared as a day.
    pub(super) fn add_births(&self, persons: &mut [Event]) {
        let facts = self.with_role(Role::Demographic).chain(self.with_role(Role::Visit));
        for column in facts.filter(|column| column.layout.is_shifted) {
            let is_visit = column.layout.role == Role::Visit;
            for (person, span) in persons.iter_mut().zip(self.person_spans()) {
                person.start = column
                    .codes_in(span)
                    .filter(|code| is_visit || column.cells[*code].is_released)
                    .map(|code| column.moments[code])
                    .fold(person.start, least);
            }
        }
    }

    /// By person: an event for each further date, such as that of death.
    pub(super) fn other_dates(&self) -> Lists<Event> {
        let (mut all, mut own) = (Lists::default(), Vec::new());
        if self.source.layout.grain == Grain::Detail {
            return all;
        }
        let columns = Vec::from_iter(self.with_role(Role::OtherDate));
        for run in &self.selection.patients {
            for column in &columns {
                for equal in column.codes[run.records.clone()].chunk_by(u32::eq) {
                    let Some(moment) = column.moments[equal[0] as usize] else { continue };
                    let key = both(column.id.into(), moment.day as u64) | 1;
                    // An emptied date looks like one that was never entered.
                    let records = if moment.label == 0 { 0 } else { equal.len() as u32 };
                    let start = Some(moment);
                    own.push(Event { records, start, ..Event::new(run.rank, run.patient, key) });
                }
            }
            all.push(&mut own);
        }
        all
    }

    pub(super) fn add_derived(&self, persons: &mut [Event]) {
        for column in &self.columns {
            let is_birth = column.layout.kind == Some(Kind::BirthDate);
            if is_birth || column.layout.is_shifted {
                for (person, span) in persons.iter_mut().zip(self.person_spans()) {
                    let dates = column.codes_in(span).map(|code| column.dates(code));
                    let days = dates
                        .filter(|[_, released]| is_birth || released.is_some())
                        .filter_map(|[raw, _]| raw.map(|(day, _)| day));
                    let derived = person.derived.get_or_insert_default();
                    if is_birth {
                        derived.add_birth(days.min());
                    } else {
                        derived.add_shifted(days.max());
                    }
                }
            }

            let Some(origin) = column.marks.and_then(|marks| marks.derived_from) else { continue };
            let codes = 0..column.cells.len();
            let cells = Vec::from_iter(codes.map(|code| derived_cell(column, origin, code)));
            for (person, span) in persons.iter_mut().zip(self.person_spans()) {
                if let Some(first) = column.codes_in(span).filter_map(|code| cells[code]).min() {
                    person.derived.get_or_insert_default().add(column.id, first);
                }
            }
        }
    }
}

fn derived_cell(column: &SampledColumn<'_>, origin: Kind, code: usize) -> Option<DerivedCell> {
    match (origin, column.layout.kind) {
        _ if is_missing(column.cells[code].released) => None,
        (Kind::Age, _) => Some(DerivedCell::Age),
        (_, Some(Kind::EventDate)) => column.moments[code].map(DerivedCell::Date),
        _ => Some(DerivedCell::Birth),
    }
}
