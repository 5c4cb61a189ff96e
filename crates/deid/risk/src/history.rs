//! The sampled events, arranged by patient.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::kind::Kind;

use crate::event::{ColumnId, Event, EventDay, VisitLikeness, preload};
use crate::patient_set::PatientSet;
use crate::sample::{EventSample, PRELOADED_EVENTS, PRELOADED_PATIENTS};

/// What the search must know of a column.
#[derive(Clone, Copy, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct ColumnInfo {
    /// Whether it is assumed to give hidden facts away, as free text and charges are.
    pub(crate) is_text: bool,
    pub(crate) is_named: bool,
    pub(crate) is_named_date: bool,
    /// Whether its table has several records for a visit.
    pub(crate) is_detail: bool,
    /// As in its [marks](crate::ColumnMarks).
    pub(crate) is_overruled: bool,
    pub(crate) is_expendable_group: bool,
    pub(crate) is_expendable_score: bool,
}

/// What a study's earlier deliveries tell about a patient.
#[derive(Clone, Copy)]
pub struct Arrival {
    /// It is equal for patients who came in the same delivery.
    pub intake: u32,
    /// The factor by which the patient's class grows with those who have left.
    pub cover: f64,
    /// If newcomers join earlier classes. The linker then computes the cover.
    pub class: Option<Membership>,
}

/// A patient's frozen class, which the recipient knows even if a delivery does not repeat it.
#[derive(Clone, Copy)]
pub struct Membership {
    pub class: u64,
    /// The members whose labels are in this delivery.
    pub labelled: u64,
    /// All who were ever delivered in it.
    pub size: u64,
}

/// What a column tells a recipient who knows a patient's demographics.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Disclosure {
    /// The index of the patient's history.
    pub(crate) patient: usize,
    pub(crate) fingerprint: u64,
}

/// One patient's events.
pub(crate) struct PatientHistory<'a> {
    pub(crate) person: &'a Event,
    pub(crate) events: &'a [Event],
    /// The index of the first of `events` in the sample. The person stands before it.
    pub(crate) first: usize,
    /// Whether the released record of another patient names this one.
    pub(crate) is_relative: bool,
    pub(crate) arrival: Option<Arrival>,
    /// For a patient without visits, the standing of the records that are known instead.
    stand_in: Option<VisitLikeness>,
}

pub(crate) struct Population<'a> {
    pub(crate) histories: Vec<PatientHistory<'a>>,
    pub(crate) events: Vec<&'a Event>,
    pub(crate) columns: &'a [ColumnInfo],
    /// The standing of the events that count as visits.
    standing: VisitLikeness,
    /// Whether the sample has every patient.
    pub(crate) is_complete: bool,
    /// Whether recoding may leave no demographic at all, while other columns still hint at them.
    pub(crate) may_hide_all_traits: bool,
    /// The demographics that are not frozen, such as the age at death.
    pub(crate) changing_states: Vec<ColumnId>,
    /// What derived columns and groups tell of these patients.
    pub(crate) disclosures: Vec<Disclosure>,
    /// So many of those, the first, come from derived columns.
    pub(crate) derived_disclosures: usize,
}

impl<'a> Population<'a> {
    pub(crate) fn new(
        sample: &'a EventSample,
        columns: &'a [ColumnInfo],
        relatives: &PatientSet,
    ) -> Self {
        let mut events = Vec::<&Event>::with_capacity(sample.patients().map(<[_]>::len).sum());
        let mut histories = Vec::with_capacity(sample.patients().size_hint().0);
        for own in sample.patients() {
            let (person, is_relative) = (&own[0], relatives.contains(own[0].patient));
            histories.push(PatientHistory {
                person,
                events: &own[1..],
                first: events.len() + 1,
                is_relative,
                arrival: None,
                stand_in: None,
            });
            events.extend(own);
        }
        let standing = events.iter().map(|event| event.standing).max().unwrap_or_default();
        Population {
            histories,
            events,
            columns,
            standing,
            is_complete: sample.limit().is_none(),
            may_hide_all_traits: false,
            changing_states: Vec::new(),
            disclosures: Vec::new(),
            derived_disclosures: 0,
        }
    }

    /// Lets other records stand for the visits of patients who have none. Otherwise a table of
    /// visits that covers few patients would make all the others look safe.
    pub(crate) fn add_stand_ins(&mut self) {
        for history in &mut self.histories {
            if history.events.iter().all(|event| event.standing < self.standing) {
                let knowable = history.events.iter().filter(|event| is_knowable(event));
                history.stand_in = knowable.map(|event| event.standing).max();
            }
        }
    }

    /// Lets absent members hide the present ones. An increment may have the visits of some members
    /// without their labels. Those are searched apart, and the whole class hides each part.
    pub(crate) fn add_cover(&mut self, had_disclosures: bool) {
        let mut parts: BTreeMap<(u64, bool), Vec<&mut Arrival>> = BTreeMap::new();
        let mut sampled: BTreeMap<u64, u64> = BTreeMap::new();
        for history in self.histories.iter_mut().filter(|history| history.is_released()) {
            let has_labels = history.has_labels();
            let Some(arrival) = &mut history.arrival else { continue };
            let Some(membership) = arrival.class else { continue };
            *sampled.entry(membership.class).or_default() += 1;
            parts.entry((membership.class, has_labels)).or_default().push(arrival);
        }
        for ((class, _), part) in parts {
            let present = part.len() as u64;
            for arrival in part {
                let Some(Membership { labelled, size, .. }) = arrival.class else { continue };
                // Members outside the sample may differ from these, so they are no cover.
                let unsampled = labelled.saturating_sub(sampled[&class]);
                arrival.cover = size as f64 / (present + unsampled) as f64;
            }
        }

        // A new derived column sets its patients apart from the absent ones, who lack it.
        for disclosure in self.disclosures.iter().filter(|_| !had_disclosures) {
            if let Some(arrival @ Arrival { class: Some(_), .. }) =
                &mut self.histories[disclosure.patient].arrival
            {
                arrival.cover = 1.0;
            }
        }
    }

    pub(crate) fn released(&self) -> impl Iterator<Item = &PatientHistory<'a>> {
        self.histories.iter().filter(|history| history.is_released())
    }

    /// All histories, for a pass over their events and the lists that `touch` reads.
    pub(crate) fn preloaded(
        &self,
        touch: impl Fn(&Event) -> u32 + Copy,
    ) -> impl Iterator<Item = &PatientHistory<'a>> {
        self.histories.chunks(PRELOADED_PATIENTS).flat_map(move |histories| {
            let events = histories.iter().flat_map(|own| {
                &self.events[own.first - 1..own.first + own.events.len().min(PRELOADED_EVENTS)]
            });
            preload(events.copied(), touch);
            histories
        })
    }

    /// The same for the released patients and their facts.
    pub(crate) fn released_with_facts(&self) -> impl Iterator<Item = &PatientHistory<'a>> {
        self.preloaded(Event::touch_facts).filter(|history| history.is_released())
    }

    #[inline]
    pub(crate) fn column(&self, id: ColumnId) -> ColumnInfo {
        self.columns.get(usize::from(id)).copied().unwrap_or_default()
    }

    pub(crate) fn is_visit(&self, event: &Event) -> bool {
        event.standing == self.standing
    }

    /// The released visits of a patient, each with its index in the sample.
    pub(crate) fn visits(
        &self,
        history: &PatientHistory<'a>,
    ) -> impl Iterator<Item = (usize, &'a Event)> {
        let stand_in = history.stand_in;
        history.released().filter(move |(_, event)| {
            self.is_visit(event) || Some(event.standing) == stand_in && is_knowable(event)
        })
    }

    pub(crate) fn has_dates(&self) -> bool {
        let mut events = self.histories.iter().flat_map(PatientHistory::released);
        events.any(|(_, event)| event.start.is_some_and(|start| start.label != 0))
    }
}

impl<'a> PatientHistory<'a> {
    pub(crate) fn is_released(&self) -> bool {
        self.person.records > 0
    }

    pub(crate) fn has_class(&self) -> bool {
        self.arrival.is_some_and(|arrival| arrival.class.is_some())
    }

    /// Whether this delivery shows a trait other than the age, which tables of visits often have.
    pub(crate) fn has_labels(&self) -> bool {
        self.person.facts.iter().any(|fact| fact.label != 0 && fact.kind != Kind::Age as u8)
    }

    /// The released events, each with its index in the sample.
    pub(crate) fn released(&self) -> impl Iterator<Item = (usize, &'a Event)> + use<'a> {
        (self.first..).zip(self.events).filter(|(_, event)| event.records > 0)
    }

    /// The patient's date shift. It is read from the earliest date, because recoded stays move
    /// later ones.
    pub(crate) fn shift(&self) -> Option<i32> {
        let moments = self.events.iter().chain([self.person]).filter_map(|event| event.start);
        let shifts =
            moments.filter_map(|moment| Some((moment.day, moment.shifted()? - moment.day)));
        shifts.min().map(|(_, shift)| shift)
    }

    /// The released day of birth, if it was shifted with the other dates.
    pub(crate) fn birth(&self) -> Option<i32> {
        self.person.start.and_then(EventDay::shifted)
    }
}

/// Whether a record has a date or a fact that a visitor could know.
fn is_knowable(event: &Event) -> bool {
    event.standing > VisitLikeness::Date && (event.start.is_some() || !event.facts.is_empty())
}
