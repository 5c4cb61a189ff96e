//! Compares the views that have the same labels.
//!
//! Each candidate is compared with all sought views at once. Those are sorted by day, so it meets
//! only the ones that its shifts can fit, and each of its hints is looked up once.

use std::ops::Range;

use crate::calendar::PossibleShifts;
use crate::hints::CandidateHints;

/// Probabilities that differ by less than this share are equal.
pub(crate) const TIE: f64 = 1e-9;

/// A view, with the index of its patient.
#[derive(Clone, Copy)]
pub(crate) struct CandidateView {
    pub(crate) key: u64,
    pub(crate) patient: u32,
    pub(crate) day: Option<i32>,
    /// The indices of its person and its visit among the events.
    pub(crate) person: u32,
    pub(crate) visit: Option<u32>,
    /// The probability that this view of the patient is the known one.
    pub(crate) weight: f64,
    /// Its weight among the searches for its patient; 0 if it is not looked for.
    pub(crate) sought: f64,
    /// The factor by which patients who have left add to its matches.
    pub(crate) cover: f64,
}

/// The best match for a known view.
#[derive(Clone, Copy, Default)]
pub(crate) struct BestMatch {
    pub(crate) total: f64,
    pub(crate) best: f64,
    /// The number of patients with the best score.
    ties: f64,
}

/// The search for one view.
pub(crate) struct ViewSearch<'a> {
    pub(crate) view: &'a CandidateView,
    pub(crate) belief: BestMatch,
    /// The score of the right patient.
    pub(crate) score: f64,
    pub(crate) weighs_hints: bool,
}

pub(crate) struct GroupMatcher<'a> {
    /// By patient.
    shifts: &'a [PossibleShifts],
    hints: Option<CandidateHints<'a>>,
    /// The true day of each sought view of a group, and the index of its search. They are sorted.
    targets: Vec<(i32, u32)>,
    /// By target: how well the views of the current candidate fit it.
    fits: Vec<f64>,
}

impl<'a> GroupMatcher<'a> {
    pub(crate) fn new(shifts: &'a [PossibleShifts], hints: Option<CandidateHints<'a>>) -> Self {
        GroupMatcher { shifts, hints, targets: Vec::new(), fits: Vec::new() }
    }

    /// Looks for the sought ones among `views`, which are whole groups, each sorted by patient.
    pub(crate) fn search<'v>(&mut self, views: &'v [CandidateView]) -> Vec<ViewSearch<'v>> {
        let mut all = Vec::new();
        for group in views.chunk_by(|a, b| a.key == b.key) {
            let has_several = group[0].patient != group[group.len() - 1].patient;
            let weighs_hints = self.hints.is_some() && has_several;
            if group[0].day.is_none() && !weighs_hints {
                search_alike(group, &mut all);
                continue;
            }
            let first = all.len();
            all.extend(sought(group).map(|view| ViewSearch {
                view,
                belief: BestMatch::default(),
                score: 0.0,
                weighs_hints,
            }));
            if all.len() > first {
                self.search_group(group, &mut all[first..]);
            }
        }
        all
    }

    fn search_group(&mut self, group: &[CandidateView], searches: &mut [ViewSearch<'_>]) {
        self.targets.clear();
        self.targets.extend((0..).zip(&*searches).map(|(index, ViewSearch { view, .. })| {
            (view.day.map_or(0, |day| day - self.shifts[view.patient as usize].actual), index)
        }));
        self.targets.sort_unstable();
        self.fits.resize(searches.len(), 0.0);
        if let Some(hints) = self.hints.as_ref().filter(|_| searches[0].weighs_hints) {
            hints.preload(group.iter().map(|view| view.person));
            hints.preload(group.iter().filter_map(|view| view.visit));
        }

        for own in by_patient(group) {
            let (mut first, mut end) = (searches.len(), 0);
            for view in own {
                let reached = self.add_fits(view, searches);
                (first, end) = (first.min(reached.start), end.max(reached.end));
            }
            self.add_scores(&own[0], first..end, searches);
        }
        for search in searches {
            search.belief = search.belief.with_cover(search.view.cover);
        }
    }

    /// Adds the likelihood that a view is each of the targets. Returns those that it can be.
    fn add_fits(&mut self, view: &CandidateView, searches: &[ViewSearch<'_>]) -> Range<usize> {
        let shifts = &self.shifts[view.patient as usize];
        let reached = view.day.map_or(0..self.targets.len(), |released| {
            let days = shifts.true_days(released);
            let first = self.targets.partition_point(|(day, _)| day < days.start());
            first..first + self.targets[first..].partition_point(|(day, _)| day <= days.end())
        });
        let mut hints = self.hints.as_mut().filter(|_| searches[0].weighs_hints).zip(view.visit);
        let targets = self.targets[reached.clone()].iter().zip(&mut self.fits[reached.clone()]);
        for (&(day, index), fit) in targets {
            let mut likelihood =
                view.day.map_or(1.0, |released| shifts.probability(released - day));
            if let Some((hints, candidate)) = &mut hints
                && likelihood != 0.0
                && let Some(known) = searches[index as usize].view.visit
            {
                likelihood *= hints.ratio(known, *candidate);
            }
            *fit += likelihood;
        }
        reached
    }

    /// Turns the fits of a candidate into scores, and clears them.
    fn add_scores(
        &mut self,
        candidate: &CandidateView,
        reached: Range<usize>,
        searches: &mut [ViewSearch<'_>],
    ) {
        let mut hints = self.hints.as_mut().filter(|_| searches[0].weighs_hints);
        for (&(_, index), fit) in self.targets[reached.clone()].iter().zip(&mut self.fits[reached])
        {
            let mut score = candidate.weight * std::mem::take(fit);
            if score == 0.0 {
                continue;
            }
            let search = &mut searches[index as usize];
            if let Some(hints) = &mut hints {
                score *= hints.ratio(search.view.person, candidate.person);
            }
            search.belief.add(score);
            if search.view.patient == candidate.patient {
                search.score = score;
            }
        }
    }
}

impl BestMatch {
    /// The chance that the recipient picks a patient with this score.
    pub(crate) fn is_right(self, score: f64) -> f64 {
        if score > 0.0 && score >= self.best * (1.0 - TIE) { 1.0 / self.ties } else { 0.0 }
    }

    #[inline]
    fn add(&mut self, score: f64) {
        self.total += score;
        if score > self.best * (1.0 + TIE) {
            (self.best, self.ties) = (score, 1.0);
        } else if score >= self.best * (1.0 - TIE) {
            self.ties += 1.0;
        }
    }

    fn with_cover(self, cover: f64) -> BestMatch {
        BestMatch { total: self.total * cover, ties: self.ties * cover, ..self }
    }
}

/// Without days and hints, all searches in a group find the same.
fn search_alike<'v>(group: &'v [CandidateView], searches: &mut Vec<ViewSearch<'v>>) {
    let scores = || by_patient(group).map(|own| (own, own[0].weight * own.len() as f64));
    let mut belief = BestMatch::default();
    scores().for_each(|(_, score)| belief.add(score));
    let belief = belief.with_cover(group[0].cover);
    for (own, score) in scores() {
        let weighs_hints = false;
        searches.extend(sought(own).map(|view| ViewSearch { view, belief, score, weighs_hints }));
    }
}

fn by_patient(group: &[CandidateView]) -> impl Iterator<Item = &[CandidateView]> {
    group.chunk_by(|a, b| a.patient == b.patient)
}

fn sought(views: &[CandidateView]) -> impl Iterator<Item = &CandidateView> {
    views.iter().filter(|view| view.sought > 0.0)
}
