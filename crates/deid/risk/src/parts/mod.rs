//! Turns the sampled records of a block into parts of events.
//!
//! Texts are read once for each distinct cell of a column. The other steps work on codes,
//! and all parts of a block share the memory of their lists.

mod chart;
mod column;
mod dates;
mod entries;
mod facts;
mod terms;
mod texts;

use std::ops::Range;

use medveil_anonymity::fingerprint::{SEED, both};

use self::column::SampledColumn;
use crate::event::{ClinicalEntry, Event, EventPart, Fact, PERSON, Term, VisitLikeness};
use crate::labels::salts;
use crate::layout::{Grain, Role};
use crate::lists::Lists;
use crate::sample::{EventSample, PRELOADED_PATIENTS};
use crate::selection::{BlockSource, Selection};

/// What one block adds to the events of its patients. The events' own lists stay empty.
pub(crate) struct BlockParts {
    /// One for each run of a patient's records.
    persons: Vec<Event>,
    demographics: Lists<Fact>,
    /// By person: the indices of their `events`.
    events_of_persons: Vec<Range<usize>>,
    /// By person: the dates that are events of their own.
    other_dates: Lists<Event>,
    /// One for each run of a visit's records.
    events: Vec<Event>,
    facts: Lists<Fact>,
    terms: Lists<Term>,
    entries: Lists<ClinicalEntry>,
}

/// The sampled records of a block, column by column.
struct SampledBlock<'a> {
    source: BlockSource<'a>,
    selection: &'a Selection<'a>,
    /// Those that add anything to events.
    columns: Vec<SampledColumn<'a>>,
    /// The records of each event.
    spans: Vec<Range<usize>>,
}

impl BlockParts {
    pub(crate) fn new(source: BlockSource<'_>, selection: &Selection<'_>) -> BlockParts {
        let columns = salts(source.layout, source.guide)
            .into_iter()
            .enumerate()
            .filter(|(at, _)| source.is_telling(*at))
            .map(|(at, salt)| SampledColumn::new(source, &selection.rows, at, salt))
            .collect();
        let mut block = SampledBlock { source, selection, columns, spans: Vec::new() };
        let mut persons = block.persons();
        let (mut events, events_of_persons) = block.split_into_events();
        block.add_dates(&mut events);
        block.add_births(&mut persons);
        if source.guide.has_derived {
            block.add_derived(&mut persons);
        }
        if source.guide.ignores_charts {
            block.mark_charts(&mut events);
        } else {
            block.add_chart(&mut persons, &mut events);
        }
        BlockParts {
            persons,
            demographics: block.demographics(),
            events_of_persons,
            other_dates: block.other_dates(),
            events,
            facts: block.visit_facts(),
            terms: block.terms(),
            entries: block.entries(),
        }
    }

    pub(crate) fn add_to(&self, sample: &mut EventSample) {
        let mut parts = Vec::new();
        for (index, person) in self.persons.iter().enumerate() {
            if index.is_multiple_of(PRELOADED_PATIENTS) {
                sample.preload(&self.persons[index..], |event| self.touch_growing_lists(event));
            }
            parts.clear();
            parts.push(EventPart { facts: self.demographics.get(index), ..person.as_part() });
            parts.extend(self.events_of_persons[index].clone().map(|at| EventPart {
                event: &self.events[at],
                facts: self.facts.get(at),
                terms: self.terms.get(at),
                entries: self.entries.get(at),
            }));
            parts.extend(self.other_dates.get(index).iter().map(Event::as_part));
            sample.add((person.rank, person.patient), &mut parts);
        }
    }

    /// Reads those lists of an event to which the block may add.
    #[inline]
    fn touch_growing_lists(&self, event: &Event) -> u32 {
        let facts = if self.facts.has_items() { event.touch_facts() } else { 0 };
        let terms = if self.terms.has_items() { event.touch_terms() } else { 0 };
        facts ^ terms ^ if self.entries.has_items() { event.touch_entries() } else { 0 }
    }
}

impl<'a> SampledBlock<'a> {
    fn with_role(&self, role: Role) -> impl Iterator<Item = &SampledColumn<'a>> {
        self.columns.iter().filter(move |column| column.layout.role == role)
    }

    /// `None` if the column at this position adds nothing.
    fn column(&self, at: usize) -> Option<&SampledColumn<'a>> {
        self.columns.iter().find(|column| column.id == self.source.guide.column(at))
    }

    /// The records of each person.
    fn person_spans(&self) -> impl Iterator<Item = &Range<usize>> {
        self.selection.patients.iter().map(|run| &run.records)
    }

    fn released_count(&self, records: &Range<usize>) -> u32 {
        let rows = &self.selection.rows[records.clone()];
        rows.iter().filter(|(_, is_released)| *is_released).count() as u32
    }

    fn persons(&self) -> Vec<Event> {
        let persons = self.selection.patients.iter().map(|run| Event {
            records: self.released_count(&run.records).min(1),
            ..Event::new(run.rank, run.patient, PERSON)
        });
        persons.collect()
    }

    /// Sets the spans. Returns their events, and the indices of each person's.
    fn split_into_events(&mut self) -> (Vec<Event>, Vec<Range<usize>>) {
        let unnumbered = match self.source.layout.position(Role::Visit) {
            Some(_) => VisitLikeness::Clinical,
            None => VisitLikeness::Record,
        };
        let keys = self.event_keys();
        let mut events = Vec::with_capacity(keys.chunk_by(u64::eq).count());
        let mut of_persons = Vec::with_capacity(self.selection.patients.len());
        for run in &self.selection.patients {
            let (first_event, mut next) = (events.len(), run.records.start);
            for equal in keys[run.records.clone()].chunk_by(u64::eq) {
                let span = next..next + equal.len();
                let visit =
                    self.selection.records[span.clone()].iter().find_map(|record| record.visit);
                events.push(Event {
                    standing: visit.map_or(unnumbered, |_| VisitLikeness::Visit),
                    records: self.released_count(&span),
                    ..Event::new(run.rank, run.patient, equal[0])
                });
                next = span.end;
                self.spans.push(span);
            }
            of_persons.push(first_event..events.len());
        }
        (events, of_persons)
    }

    /// The key of each record's event. Keys are odd, unlike that of the person.
    fn event_keys(&self) -> Vec<u64> {
        let BlockSource { layout, guide, .. } = self.source;
        if layout.grain == Grain::Patient {
            return vec![1; self.selection.records.len()];
        }
        let start = self.with_role(Role::Start).next().filter(|_| layout.grain == Grain::Detail);
        let keys = self.selection.records.iter().enumerate().map(|(index, record)| {
            let of_day = || {
                let (day, _) = start?.dates(start?.code(index))[0]?;
                Some(both(SEED, day as u64))
            };
            record.visit.or_else(of_day).unwrap_or_else(|| guide.record_key(record.number)) | 1
        });
        keys.collect()
    }
}
