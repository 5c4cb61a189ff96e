//! Finds the hidden facts that other columns state outright. The recipient is told those.
//!
//! - A column that has a copy of a hidden value gives it away.
//! - Free text and charges are assumed to give away every hidden fact of their visit. A recipient
//!   can read names of diseases that occur nowhere else in the data.
//! - A column that follows from the value, as a DRG follows from a diagnosis, gives it away too.
//!
//! What only makes a value more likely is a [hint](crate::hints).

use std::collections::BTreeMap;

use medveil_anonymity::fingerprint::both;
use medveil_deid_core::assess::Knowledge;
use medveil_deid_core::kind::Kind;

use crate::event::{ColumnId, Event, EventDay, Fact, FactVisibility};
use crate::hints::{HintColumns, HintModel, HintSource};
use crate::history::Population;
use crate::reader::STAY;

/// Something that a recipient learns about one event from knowing one of its hidden facts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Clue {
    /// The index of the event in the sample.
    event: usize,
    fingerprint: u64,
    is_text: bool,
    /// The column that gives it away.
    source: ColumnId,
    /// Whether the plan names the column of the fact.
    is_named: bool,
}

/// All that other columns tell about the hidden facts of a population.
pub(crate) struct ClueSet<'a> {
    population: &'a Population<'a>,
    clues: Vec<Clue>,
    pub(crate) hints: HintModel,
}

impl<'a> ClueSet<'a> {
    pub(crate) fn find(population: &'a Population<'a>) -> Self {
        let (hints, mut clues) = (HintModel::learn(population), Vec::new());
        for history in population.histories.iter().filter(|history| history.is_released()) {
            stated(population, history.first - 1, history.person, &mut clues);
            for (at, event) in population.visits(history) {
                stated(population, at, event, &mut clues);
            }
        }
        clues.extend(hints.implied.iter().map(|&(event, term, is_named)| {
            let fingerprint = both(term.column.into(), term.value.into());
            let is_text = population.column(term.column).is_text;
            Clue { event, fingerprint, is_text, source: term.column, is_named }
        }));
        clues.sort_unstable();
        ClueSet { population, clues, hints }
    }

    /// Whether texts tell anything. If not, a search finds the same without them.
    pub(crate) fn has_texts(&self) -> bool {
        self.clues.iter().any(|clue| clue.is_text) || self.hints.has_texts()
    }

    /// The fingerprint of what the recipient is told about each event.
    pub(crate) fn by_event(&self, echoes: HintColumns<'_>, only_named: bool) -> Vec<u64> {
        let (mut all, mut last) = (vec![0_u64; self.population.events.len()], None);
        let counts = |clue: &&Clue| {
            echoes.reads(clue.source, clue.is_text) && (clue.is_named || !only_named)
        };
        for clue in self.clues.iter().filter(counts) {
            if last.replace((clue.event, clue.fingerprint)) != last {
                all[clue.event] = all[clue.event].wrapping_add(clue.fingerprint);
            }
        }
        for own in self.population.disclosures.iter().filter(|_| !only_named) {
            let person = self.population.histories[own.patient].first - 1;
            all[person] = all[person].wrapping_add(own.fingerprint);
        }
        all
    }

    /// The columns other than texts that tell the most to a recipient with this knowledge, the
    /// worst first.
    pub(crate) fn worst_columns(&self, knows: Knowledge) -> Vec<ColumnId> {
        let stated = self.clues.iter().filter(|clue| !clue.is_text).map(|clue| HintSource {
            event: clue.event,
            column: clue.source,
            is_named: clue.is_named,
            strength: 1.0,
        });
        // By column: the number of events that it tells about, and how much it tells in all.
        let mut totals: BTreeMap<ColumnId, (usize, f64)> = BTreeMap::new();
        for HintSource { event, column, is_named, strength } in stated.chain(self.hints.sources()) {
            let is_used = match knows {
                Knowledge::Demographics => self.population.events[event].is_person(),
                Knowledge::NamedColumns => is_named,
                _ => true,
            };
            let info = self.population.columns.get(usize::from(column));
            if is_used && info.is_some_and(|info| !info.is_text) {
                let total = totals.entry(column).or_default();
                *total = (total.0 + 1, total.1 + strength);
            }
        }
        let most = totals.values().map(|(events, _)| *events).max().unwrap_or(0);
        let mut worst = Vec::from_iter(totals.into_iter().filter(|(_, own)| 4 * own.0 >= most));
        worst.sort_by(|(_, a), (_, b)| b.1.total_cmp(&a.1));
        worst.into_iter().map(|(column, _)| column).collect()
    }
}

fn fingerprint(fact: &Fact) -> u64 {
    both(fact.kind.into(), fact.value.into())
}

/// Adds the clues that need no comparison with other patients.
fn stated(population: &Population<'_>, at: usize, event: &Event, clues: &mut Vec<Clue>) {
    let mut add = |fingerprint: u64, source: Option<ColumnId>, is_named: bool| {
        let is_text = source.is_none_or(|source| population.column(source).is_text);
        clues.push(Clue { event: at, fingerprint, is_text, source: source.unwrap_or(0), is_named });
    };
    let last = event.last_day.zip(event.start.and_then(EventDay::shifted));
    for (fact, facts) in event.values().filter(|(fact, _)| fact.state != FactVisibility::Shown) {
        let (value, is_named) = (fingerprint(fact), population.column(fact.column).is_named);
        // A phrase that many patients' notes have is only a hint.
        let is_copy = |other: &&Fact| {
            other.state == FactVisibility::Mentioned && !population.column(other.column).is_text
        };
        facts.iter().filter(is_copy).for_each(|copy| add(value, Some(copy.column), is_named));
        if event.has_text && fact.kind != Kind::Amount as u8 {
            add(value, None, is_named);
        }
        // The last result or drug of a stay has the day of discharge.
        if let Some(((day, column), start)) = last.filter(|_| fact.kind == STAY)
            && day > start
            && (day - start) as u32 == fact.value
        {
            add(value, Some(column), is_named);
        }
    }
    if event.charges != 0 {
        add(event.charges, None, false);
    }
}
