//! Finds the hidden facts that other columns state outright. The recipient is told those.
//!
//! - A column that has a copy of a hidden value gives it away.
//! - Free text and charges are assumed to give away every hidden fact of their visit. A recipient
//!   can read names of diseases that occur nowhere else in the data.
//! - A column that follows from the value, as a DRG follows from a diagnosis, gives it away too.
//!
//! What only makes a value more likely is a [hint](crate::hints).

use std::num::NonZeroUsize;

use medveil_anonymity::fingerprint::both;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Knowledge;

use crate::event::{ColumnId, Event, EventDay, Fact, FactVisibility, STAY, values};
use crate::hints::{HintColumns, HintModel, HintSource};
use crate::history::Population;
use crate::learning;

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
pub(crate) struct ClueSet {
    clues: Vec<Clue>,
    pub(crate) hints: HintModel,
}

impl ClueSet {
    pub(crate) fn find(population: &Population<'_>, threads: NonZeroUsize) -> Self {
        let (hints, mut clues) = (learning::learn(population, threads), Vec::new());
        for history in population.released_with_facts() {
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
        ClueSet { clues, hints }
    }

    /// Whether texts tell anything. If not, a search finds the same without them.
    pub(crate) fn has_texts(&self) -> bool {
        self.clues.iter().any(|clue| clue.is_text) || self.hints.has_texts()
    }

    /// The fingerprint of what the recipient is told about each event.
    pub(crate) fn by_event(
        &self,
        population: &Population<'_>,
        echoes: HintColumns<'_>,
        only_named: bool,
    ) -> Vec<u64> {
        let (mut all, mut last) = (vec![0_u64; population.events.len()], None);
        let counts = |clue: &&Clue| {
            echoes.reads(clue.source, clue.is_text) && (clue.is_named || !only_named)
        };
        for clue in self.clues.iter().filter(counts) {
            if last.replace((clue.event, clue.fingerprint)) != last {
                all[clue.event] = all[clue.event].wrapping_add(clue.fingerprint);
            }
        }
        for own in population.disclosures.iter().filter(|_| !only_named) {
            let person = population.histories[own.patient].first - 1;
            all[person] = all[person].wrapping_add(own.fingerprint);
        }
        all
    }

    /// The columns other than texts that tell the most to a recipient with this knowledge, the
    /// worst first.
    pub(crate) fn worst_columns(
        &self,
        population: &Population<'_>,
        knows: Knowledge,
    ) -> Vec<ColumnId> {
        let stated = self.clues.iter().filter(|clue| !clue.is_text).map(|clue| HintSource {
            event: clue.event,
            column: clue.source,
            is_named: clue.is_named,
            strength: 1.0,
        });
        // By column: the number of events that it tells about, and how much it tells in all.
        let mut totals = vec![(0_usize, 0.0_f64); population.columns.len()];
        let mut add = |HintSource { event, column, is_named, strength }| {
            let is_used = match knows {
                Knowledge::Demographics => population.events[event].is_person(),
                Knowledge::NamedColumns => is_named,
                _ => true,
            };
            let info = population.columns.get(usize::from(column));
            if is_used && info.is_some_and(|info| !info.is_text) {
                let total = &mut totals[usize::from(column)];
                *total = (total.0 + 1, total.1 + strength);
            }
        };
        stated.for_each(&mut add);
        self.hints.each_source(add);

        let most = totals.iter().map(|(events, _)| *events).fold(1, usize::max);
        let totals = (0..=ColumnId::MAX).zip(totals);
        let mut worst = Vec::from_iter(totals.filter(|(_, own)| 4 * own.0 >= most));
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
    // Without texts and copies, only a stay can be stated. Stays sort last.
    let has_mention = event.facts.iter().any(|fact| fact.state == FactVisibility::Mentioned);
    let stays = event.facts.iter().rposition(|fact| fact.kind != STAY).map_or(0, |at| at + 1);
    let first = if event.has_text || has_mention { 0 } else { stays };
    let values = values(&event.facts[first..]);
    for (fact, facts) in values.filter(|(fact, _)| fact.state != FactVisibility::Shown) {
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
