//! What a recipient with some knowledge compares, when looking for a patient in the release.

use medveil_anonymity::fingerprint::both;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Knowledge;

use crate::event::{ColumnId, Event, EventDay, Fact, FactVisibility, VisitLikeness};
use crate::history::{PatientHistory, Population};

/// Pairs are formed of at most so many events of a patient. Missing pairs overstate the risk.
const PAIRED: usize = 16;

/// One thing that a recipient may know of a patient, such as one of the visits.
#[derive(Clone, Copy)]
pub(crate) struct PatientView {
    /// The fingerprint of all that must be equal in a match.
    pub(crate) key: u64,
    /// The released day that must fit the known one, if that was shifted.
    pub(crate) day: Option<i32>,
    /// The index of the visit whose hidden facts the recipient knows.
    pub(crate) visit: Option<usize>,
}

/// Which two dates a recipient knows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DatePairing {
    Visits,
    /// A visit and another event, such as death, if the patient has one.
    WithOtherEvent,
    /// Two other events, if the patient has them. In a table with several dates, the one that
    /// stands for the visit may be mostly empty, or tell the least.
    OtherEvents,
}

/// The released labels of the known facts, as one fingerprint for each event.
pub(crate) struct EventLabels<'a> {
    population: &'a Population<'a>,
    by_event: &'a [u64],
}

impl<'a> EventLabels<'a> {
    /// `by_event` are the population's [`fingerprints`].
    pub(crate) fn new(population: &'a Population<'a>, by_event: &'a [u64]) -> Self {
        EventLabels { population, by_event }
    }

    pub(crate) fn has_demographics(&self, history: &PatientHistory<'_>) -> bool {
        self.by_event[history.first - 1] != 0 || history.birth().is_some() || history.has_class()
    }

    /// Whether the release has any column that this knowledge could be compared with.
    pub(crate) fn offers(&self, knows: Knowledge) -> bool {
        let population = self.population;
        let has_demographics = || {
            !population.disclosures.is_empty()
                || population.histories.iter().any(|own| self.has_demographics(own))
        };
        match knows {
            Knowledge::Demographics => has_demographics(),
            Knowledge::NamedColumns => population.events.iter().any(|event| event.named != 0),
            Knowledge::OneVisit | Knowledge::EveryVisit => {
                // What is released of a visit may give away even facts that are all hidden.
                let may_tell = |event: &Event| {
                    event.standing > VisitLikeness::Record
                        && !event.facts.is_empty()
                        && (event.chart != 0 || event.has_text)
                };
                self.by_event.iter().any(|labels| *labels != 0)
                    || population.events.iter().copied().any(may_tell)
                    || has_demographics()
                    || population.has_dates()
            }
            Knowledge::TwoDates => population.has_dates(),
            Knowledge::Chart | Knowledge::Everything => {
                population.events.iter().any(|event| event.chart != 0)
            }
        }
    }

    /// The ways to pair dates that give different views. The most successful one counts.
    pub(crate) fn pairings(&self, knows: Knowledge) -> &'static [DatePairing] {
        const ALL: &[DatePairing] =
            &[DatePairing::Visits, DatePairing::WithOtherEvent, DatePairing::OtherEvents];
        let population = self.population;
        let is_other = |event: &Event| event.start.is_some() && !population.is_visit(event);
        let others = |own: &PatientHistory<'_>| own.released().filter(|(_, e)| is_other(e)).count();
        let most = match knows {
            Knowledge::TwoDates => population.histories.iter().map(others).max().unwrap_or(0),
            _ => 0,
        };
        &ALL[..=most.min(2)]
    }

    /// The views of a patient, which are equally likely to be known. `clues` is by event.
    pub(crate) fn views(
        &self,
        history: &PatientHistory<'a>,
        (knows, pairing): (Knowledge, DatePairing),
        clues: &[u64],
    ) -> Vec<PatientView> {
        let at = history.first - 1;
        let labels = match knows {
            Knowledge::NamedColumns => history.person.named,
            // The class has the first age. An increment shows later ones, which tell of visits.
            Knowledge::Demographics if history.has_class() => {
                LabelSet::default().demographics(history.person, |fact| {
                    fact.kind != Kind::Age as u8
                        || self.population.changing_states.contains(&fact.column)
                })
            }
            _ => self.by_event[at],
        };
        let person =
            PatientView { key: both(labels, clues[at]), day: history.birth(), visit: None };
        let known = |at: usize| both(self.by_event[at], clues[at]);
        let visits = self.population.visits(history);
        let views: Vec<PatientView> = match knows {
            Knowledge::Demographics => Vec::new(),
            Knowledge::NamedColumns => return self.named(history, person, clues),
            Knowledge::OneVisit => {
                let view =
                    |(at, event): (usize, &Event)| person.with(known(at), event.start).at(at);
                visits.map(view).collect()
            }
            Knowledge::TwoDates => self.pairs(history, person, pairing),
            Knowledge::Chart => {
                let view =
                    |(at, e): (usize, &Event)| person.with(both(known(at), chart(e)), e.start);
                visits.map(view).collect()
            }
            Knowledge::EveryVisit => {
                let visits = visits.map(|(at, event)| (known(at), event.start));
                vec![person.with_all(&mut Vec::from_iter(visits))]
            }
            Knowledge::Everything => {
                let events = history.released().map(|(at, e)| (both(known(at), chart(e)), e.start));
                // Whoever finds a patient also finds those whom that patient's records name.
                let own = history.is_relative.then_some((history.person.patient, None));
                vec![person.with_all(&mut Vec::from_iter(events.chain(own)))]
            }
        };
        if views.is_empty() { vec![person] } else { views }
    }

    fn named(
        &self,
        history: &PatientHistory<'a>,
        mut person: PatientView,
        clues: &[u64],
    ) -> Vec<PatientView> {
        let is_dated = self.population.columns.iter().any(|column| column.is_named_date);
        person.day = person.day.filter(|_| is_dated);
        let events = history.released().filter(|(_, event)| event.named != 0);
        let view = |(at, event): (usize, &Event)| {
            let date = event.start.filter(|start| is_dated && start.is_shifted);
            person.with(both(event.named, clues[at]), date).at(at)
        };
        let views: Vec<PatientView> = events.map(view).collect();
        if views.is_empty() { vec![person] } else { views }
    }

    fn pairs(
        &self,
        history: &PatientHistory<'a>,
        person: PatientView,
        pairing: DatePairing,
    ) -> Vec<PatientView> {
        let dates = |of_visits: bool| -> Vec<EventDay> {
            let events = history.released().map(|(_, event)| event);
            let events = events.filter(|event| self.population.is_visit(event) == of_visits);
            events.filter_map(|event| known_day(event.start)).take(PAIRED).collect()
        };
        let visits = dates(true);
        let others = if pairing == DatePairing::Visits { Vec::new() } else { dates(false) };
        let pair = |a: EventDay, b: EventDay| person.with_all(&mut [(0, Some(a)), (0, Some(b))]);
        let among = |dates: &[EventDay]| -> Vec<PatientView> {
            let with_later = |at: usize| (at + 1..dates.len()).map(move |later| (at, later));
            (0..dates.len()).flat_map(with_later).map(|(a, b)| pair(dates[a], dates[b])).collect()
        };
        let mut views =
            if pairing == DatePairing::OtherEvents { among(&others) } else { Vec::new() };
        if views.is_empty() {
            for other in others.iter().take(PAIRED / 4) {
                views.extend(visits.iter().map(|visit| pair(*visit, *other)));
            }
        }
        if views.is_empty() {
            views = among(&visits);
        }
        // Of a patient with a single visit, the two dates are its beginning and its end.
        if views.is_empty() {
            let stays = self.population.visits(history).filter_map(|(_, visit)| {
                Some([(0, Some(known_day(visit.start)?)), (1, Some(known_day(visit.end)?))])
            });
            views.extend(stays.map(|mut ends| person.with_all(&mut ends)));
        }
        if views.is_empty() {
            views.extend(visits.iter().chain(&others).map(|only| person.with(0, Some(*only))));
        }
        views
    }
}

impl PatientView {
    /// Adds an event. Two shifted dates show the exact days between them.
    fn with(self, labels: u64, date: Option<EventDay>) -> PatientView {
        self.with_day(labels, date.and_then(EventDay::shifted), date.map_or(0, |date| date.label))
    }

    fn with_day(self, labels: u64, day: Option<i32>, time: u32) -> PatientView {
        let gap = day.zip(self.day).map_or(i64::MAX, |(day, first)| (day - first).into()) as u64;
        let event = both(both(labels, gap), time.into());
        PatientView { key: both(self.key, event), day: self.day.or(day), ..self }
    }

    /// Adds all that unconfirmed columns release of a patient. Any of them may be a demographic,
    /// which a recipient knows in every record.
    pub(crate) fn with_unconfirmed(self, person: &Event) -> PatientView {
        self.with_day(both(person.unconfirmed, person.days.intervals()), person.days.earliest, 0)
    }

    fn at(self, visit: usize) -> PatientView {
        PatientView { visit: Some(visit), ..self }
    }

    fn with_all(self, events: &mut [(u64, Option<EventDay>)]) -> PatientView {
        events.sort_unstable_by_key(|(labels, date)| {
            (date.and_then(EventDay::shifted), date.map_or(0, |date| date.label), *labels)
        });
        events.iter().fold(self, |view, &(labels, date)| view.with(labels, date))
    }
}

/// A released date without its time of day, which the recipient does not know.
fn known_day(date: Option<EventDay>) -> Option<EventDay> {
    let date = date.filter(|date| date.label != 0)?;
    Some(EventDay { label: if date.is_shifted { 1 } else { date.label }, ..date })
}

/// By event: the fingerprint of its released labels; 0 if it has none.
pub(crate) fn fingerprints(population: &Population<'_>) -> Vec<u64> {
    let mut set = LabelSet::default();
    let mut all = Vec::with_capacity(population.events.len());
    for history in population.preloaded(Event::touch_facts) {
        all.push(set.demographics(history.person, |_| true));
        all.extend(history.events.iter().map(|event| set.visit(population, event)));
    }
    all
}

/// Collects the labels of one event after the other. It has few, so lists are quick to search.
#[derive(Default)]
struct LabelSet {
    members: Vec<u64>,
    /// The number of facts in each column.
    lengths: Vec<(ColumnId, u64)>,
}

impl LabelSet {
    /// Of each column of ages only the lowest counts here, because the others tell of later visits.
    fn demographics(&mut self, person: &Event, is_known: impl Fn(&Fact) -> bool) -> u64 {
        self.lengths.clear();
        for fact in person.facts.iter().filter(|fact| fact.label != 0 && is_known(fact)) {
            if fact.state != FactVisibility::Mentioned
                && (fact.kind != Kind::Age as u8 || self.count(fact.column) == 1)
            {
                self.insert(both(fact.kind.into(), fact.label.into()));
            }
        }
        self.take_sum()
    }

    /// The labels of a visit, and the length of its longest list of each kind. In a table of visits
    /// the column matters, because it marks the principal diagnosis.
    fn visit(&mut self, population: &Population<'_>, event: &Event) -> u64 {
        for facts in event.facts.chunk_by(|a, b| a.kind == b.kind) {
            let (kind, mut longest) = (u64::from(facts[0].kind), 0);
            self.lengths.clear();
            for fact in facts {
                if !matches!(fact.state, FactVisibility::Shown | FactVisibility::Hidden) {
                    continue;
                }
                let is_detail = population.column(fact.column).is_detail;
                let place = if is_detail { 0 } else { u64::from(fact.column) + 1 };
                if fact.label != 0 {
                    self.insert(both(kind << 32 | place, fact.label.into()));
                }
                if is_detail {
                    longest = longest.max(self.count(fact.column));
                }
            }
            if longest > 1 {
                self.insert(both(kind, longest));
            }
        }
        self.take_sum()
    }

    #[inline]
    fn insert(&mut self, member: u64) {
        if !self.members.contains(&member) {
            self.members.push(member);
        }
    }

    /// Counts a fact, and returns how many its column has now.
    #[inline]
    fn count(&mut self, column: ColumnId) -> u64 {
        let Some((_, length)) = self.lengths.iter_mut().find(|(own, _)| *own == column) else {
            self.lengths.push((column, 1));
            return 1;
        };
        *length += 1;
        *length
    }

    fn take_sum(&mut self) -> u64 {
        self.members.drain(..).fold(0, u64::wrapping_add)
    }
}

/// All that is released of an event, with the intervals between its shifted dates.
fn chart(event: &Event) -> u64 {
    both(event.chart, event.days.intervals())
}
