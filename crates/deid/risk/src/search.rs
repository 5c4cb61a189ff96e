//! Looks for patients in the release by Bayes' rule.
//!
//! The recipient knows one view of a patient. Each released patient is weighed by the share of
//! their views that have the same labels, and by the probability of the date shift that the match
//! needs. The recipient picks the most probable patient. A second search also weighs
//! [hints](crate::hints), and the better of the two counts.

use std::convert::Infallible;
use std::num::NonZeroUsize;

use medveil_anonymity::fingerprint::both;
use medveil_deid_core::assess::Grade;
use medveil_deid_core::pipeline::{self, Width};
use medveil_deid_core::plan::Knowledge;

use crate::calendar::PossibleShifts;
use crate::echo::ClueSet;
use crate::event::least;
use crate::hints::{CandidateHints, HintColumns, HintScope};
use crate::history::Population;
use crate::matching::{BestMatch, CandidateView, GroupMatcher, TIE, ViewSearch};
use crate::sample;
use crate::views::{DatePairing, EventLabels, PatientView};

/// Above so many comparisons of two views, only a sample of patients is looked for.
const COMPARISONS: usize = 20_000_000;

/// A comparison that weighs hints counts as so many.
const COST_OF_HINTS: usize = 20;

/// That sample has at least so many patients.
const FEWEST_SOUGHT: usize = 600;

/// A match of this probability counts as certain.
const CERTAIN: f64 = 0.9;

/// A thread takes at least so many views at a time.
const BATCH: usize = 2048;

/// The standard deviations of a 95 % interval.
const Z: f64 = 1.96;

#[derive(Clone, Copy)]
pub(crate) struct PatientSearch<'a> {
    pub(crate) population: &'a Population<'a>,
    pub(crate) basis: &'a SearchBasis,
    pub(crate) seed: u64,
    /// The probability of a match above which a search counts as exposed.
    pub(crate) exposure: f64,
    pub(crate) knows_unconfirmed: bool,
    pub(crate) threads: NonZeroUsize,
}

/// What all searches of a sample share, whatever its derived columns and groups disclose.
pub(crate) struct SearchBasis {
    pub(crate) clues: ClueSet,
    /// By event: the fingerprint of its released labels.
    pub(crate) labels: Vec<u64>,
    /// By patient.
    pub(crate) shifts: Vec<PossibleShifts>,
}

/// The results of the searches for one patient, weighted.
#[derive(Clone, Copy, Default)]
struct SearchOutcome {
    weight: f64,
    right: f64,
    /// The probability of the best match, which is how often it should be right.
    expected: f64,
    certain: f64,
    exposed: f64,
    highest: f64,
}

impl<'a> PatientSearch<'a> {
    /// The search of a recipient who also knows the unconfirmed columns; `None` if they release
    /// nothing.
    pub(crate) fn knowing_unconfirmed(self) -> Option<Self> {
        let has_any = self.population.histories.iter().any(|own| own.person.unconfirmed != 0);
        has_any.then_some(PatientSearch { knows_unconfirmed: true, ..self })
    }

    /// `None` if the release has no patient, or no column for this knowledge.
    pub(crate) fn grade(&self, knows: Knowledge, echoes: HintColumns<'_>) -> Option<Grade> {
        let has_hints = self.population.may_hide_all_traits && !self.basis.clues.hints.is_empty();
        let is_offered = match knows {
            Knowledge::Demographics | Knowledge::OneVisit if has_hints => true,
            _ if !self.knows_unconfirmed => self.labels().offers(knows),
            // No dictionary changes which columns these two mean.
            Knowledge::NamedColumns | Knowledge::Everything => false,
            Knowledge::TwoDates => self.labels().offers(knows),
            _ => true,
        };
        if !is_offered {
            return None;
        }
        let only_named = knows == Knowledge::NamedColumns;
        let clues = self.basis.clues.by_event(self.population, echoes, only_named);
        let scope = HintScope { only_named, echoes };
        let mut grades = Vec::new();
        for &pairing in self.labels().pairings(knows) {
            let mut all = self.candidates((knows, pairing), &clues);
            grades.extend(self.summarise(knows, &self.run(&mut all, None)));
            // Where the whole chart is known, all candidates have the same terms.
            let knows_terms = matches!(knows, Knowledge::Chart | Knowledge::Everything);
            if echoes != HintColumns::None && !knows_terms && !self.basis.clues.hints.is_empty() {
                grades.extend(self.summarise(knows, &self.run(&mut all, Some(scope))));
            }
        }
        grades.into_iter().reduce(Grade::or)
    }

    fn labels(&self) -> EventLabels<'a> {
        EventLabels::new(self.population, &self.basis.labels)
    }

    /// All views, sorted by their labels and then by patient.
    fn candidates(&self, knowledge: (Knowledge, DatePairing), clues: &[u64]) -> Vec<CandidateView> {
        let knows_no_visit =
            matches!(knowledge.0, Knowledge::Demographics | Knowledge::NamedColumns);
        // The month of joining is known only with a visit, and not with demographics.
        let knows_intake = !knows_no_visit;
        // Absent patients share only their labels with the present ones.
        let has_cover = knows_no_visit && !self.knows_unconfirmed;
        let mut all = Vec::new();
        let histories = (0..).zip(&self.population.histories);
        for (patient, history) in histories.filter(|(_, history)| history.is_released()) {
            let mut views = self.labels().views(history, knowledge, clues);
            if self.knows_unconfirmed {
                views.iter_mut().for_each(|view| *view = view.with_unconfirmed(history.person));
            }
            let weight = 1.0 / views.len() as f64;
            let class = history.arrival.and_then(|arrival| arrival.class);
            let intake = history
                .arrival
                .filter(|_| knows_intake)
                .map_or(0, |arrival| u64::from(arrival.intake));
            let cover = history.arrival.filter(|_| has_cover).map_or(1.0, |arrival| arrival.cover);
            all.extend(views.into_iter().map(|PatientView { key, day, visit }| {
                let key = class.map_or(key, |membership| both(key, membership.class));
                let key = both(key, intake << 1 | u64::from(day.is_some()));
                let (person, visit) = (history.first as u32 - 1, visit.map(|at| at as u32));
                CandidateView { key, patient, day, person, visit, weight, sought: weight, cover }
            }));
        }
        all.sort_unstable_by_key(|one| (one.key, one.patient, one.day, one.visit));
        all
    }

    /// Where views must be compared in large groups, picks some patients and one view of each.
    fn limit_work(&self, all: &mut [CandidateView], weighs_hints: bool) {
        let cost = |group: &[CandidateView]| match group[0].day {
            _ if weighs_hints => COST_OF_HINTS * (group.len() - 1),
            Some(_) => group.len(),
            None => 0,
        };
        let groups = all.chunk_by(|a, b| a.key == b.key);
        let costs: Vec<usize> =
            groups.flat_map(|group| group.iter().map(|_| cost(group))).collect();
        if costs.iter().sum::<usize>() <= COMPARISONS {
            return;
        }
        let histories = self.population.histories.iter();
        let lots = Vec::from_iter(histories.map(|own| both(self.seed, own.person.patient)));
        let mut drawn = vec![None; lots.len()];
        for (at, one) in all.iter().enumerate() {
            let (lot, own) = (lots[one.patient as usize], &mut drawn[one.patient as usize]);
            *own = least(*own, Some((lot, both(lot, at as u64), at)));
        }
        let mut order = Vec::from_iter(drawn.into_iter().flatten());
        order.sort_unstable();
        all.iter_mut().for_each(|one| one.sought = 0.0);
        let mut spent = 0;
        for (count, (.., at)) in order.into_iter().enumerate() {
            spent += costs[at];
            // Hints matter little in groups that are too large for even so few searches.
            let is_enough = count >= FEWEST_SOUGHT || weighs_hints && spent > 8 * COMPARISONS;
            if spent > COMPARISONS && is_enough && count >= FEWEST_SOUGHT / 10 {
                break;
            }
            // Less than 1 marks a patient whose views were not all tried.
            all[at].sought = all[at].weight;
        }
    }

    /// One outcome for each history. Without a scope, no hints are weighed.
    fn run(&self, all: &mut [CandidateView], hints: Option<HintScope<'_>>) -> Vec<SearchOutcome> {
        self.limit_work(all, hints.is_some());
        let mut outcomes = vec![SearchOutcome::default(); self.population.histories.len()];
        let search = |views| {
            let hints = hints.map(|scope| CandidateHints::new(&self.basis.clues.hints, scope));
            GroupMatcher::new(&self.basis.shifts, hints).search(views)
        };
        let mut add = |searches: Vec<ViewSearch<'_>>| {
            for search in searches {
                outcomes[search.view.patient as usize].add(&search, self.exposure);
            }
        };
        let mut batches = batches(all);
        if self.threads == NonZeroUsize::MIN || all.len() <= BATCH {
            batches.map(search).for_each(add);
        } else {
            let Ok(()) = pipeline::run::<_, _, Infallible>(
                Width::new(self.threads),
                || Ok(batches.next()),
                |views| Ok(search(views)),
                |searches| {
                    add(searches);
                    Ok(())
                },
            );
        }
        outcomes
    }

    /// Patients with and without demographics are summed up apart. If the tables do not join, the
    /// latter would otherwise make the average look safe.
    fn summarise(&self, knows: Knowledge, outcomes: &[SearchOutcome]) -> Vec<Grade> {
        let histories = &self.population.histories;
        let released = (0..histories.len()).filter(|at| histories[*at].is_released());
        let (described, others): (Vec<usize>, Vec<usize>) =
            released.partition(|at| self.labels().has_demographics(&histories[*at]));
        let largest = described.len().max(others.len());
        let grade = |patients: Vec<usize>| {
            let sought = patients.iter().filter(|at| outcomes[**at].weight > 0.0);
            let sought: Vec<(u64, SearchOutcome)> =
                sought.map(|at| (histories[*at].person.rank, outcomes[*at])).collect();
            let complete = self.population.is_complete
                && sought.len() == patients.len()
                && sought.iter().all(|(_, outcome)| outcome.weight > 1.0 - 1e-6);
            self.grade_of(knows, &sought, complete)
        };
        // A few patients without demographics belong to the rest.
        if 2 * described.len().min(others.len()) < largest {
            let mut all = [described, others].concat();
            all.sort_unstable();
            return Vec::from_iter(grade(all));
        }
        [described, others].into_iter().filter_map(grade).collect()
    }

    /// `sought` has the rank and the outcome of each patient, in the order of the ranks.
    fn grade_of(
        &self,
        knows: Knowledge,
        sought: &[(u64, SearchOutcome)],
        complete: bool,
    ) -> Option<Grade> {
        let count = Some(sought.len() as f64).filter(|count| *count > 0.0)?;
        let mean = |part: fn(&SearchOutcome) -> f64| {
            sought.iter().map(|(_, outcome)| part(outcome) / outcome.weight).sum::<f64>() / count
        };
        // On few patients, the best guess can be unlucky. Another search need not be.
        let guess = mean(|outcome| outcome.right).max(mean(|outcome| outcome.expected)).min(1.0);
        let mut variance = guess * (1.0 - guess) / count + 1.0 / (count * count);
        if !self.population.is_complete {
            // The sample consists of whole groups, whose members are alike.
            let groups = sought.chunk_by(|a, b| sample::group(a.0) == sample::group(b.0));
            let excess =
                |(_, outcome): &(u64, SearchOutcome)| outcome.expected / outcome.weight - guess;
            let sums = groups.map(|group| group.iter().map(excess).sum::<f64>() / count);
            variance = variance.max(sums.map(|sum| sum * sum).sum());
        }
        let margin = if complete { 0.0 } else { Z * variance.sqrt() };
        Some(Grade {
            knows,
            guess,
            lower_guess: None,
            interval: [(guess - margin).max(0.0), (guess + margin).min(1.0)],
            certain: mean(|outcome| outcome.certain).min(guess),
            highest: sought.iter().map(|(_, outcome)| outcome.highest).fold(0.0, f64::max),
            exposed: mean(|outcome| outcome.exposed),
            sought: sought.len() as u64,
            complete,
        })
    }
}

impl SearchOutcome {
    fn add(&mut self, search: &ViewSearch<'_>, exposure: f64) {
        let (weight, belief, score) = (search.view.sought, search.belief, search.score);
        self.weight += weight;
        self.right += weight * belief.is_right(score);
        self.certain += weight * f64::from(score > 0.0 && score >= CERTAIN * belief.total);
        // Hints give good guesses, but no reliable probabilities.
        if search.weighs_hints {
            self.expected += weight * belief.is_right(score);
        } else {
            self.add_probability(weight, belief, exposure);
        }
    }

    fn add_probability(&mut self, weight: f64, belief: BestMatch, exposure: f64) {
        let probability = if belief.total > 0.0 { belief.best / belief.total } else { 0.0 };
        self.expected += weight * probability;
        self.exposed += weight * f64::from(probability > exposure * (1.0 + TIE));
        self.highest = self.highest.max(probability);
    }
}

/// Splits sorted views between their groups.
fn batches(mut views: &[CandidateView]) -> impl Iterator<Item = &[CandidateView]> {
    std::iter::from_fn(move || {
        let last = views.get(BATCH).or(views.last())?.key;
        views.split_off(..views.partition_point(|view| view.key <= last))
    })
}
