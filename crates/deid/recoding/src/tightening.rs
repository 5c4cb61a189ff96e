//! Decides what a recoding gives up when the measured risk is above the plan's limit.
//!
//! Each step is followed by a new measurement.
//!
//! 1. Free text and charges go if they alone use up half of the limit. Larger classes would only
//!    hide more of what they tell. The same holds for the other columns that tell the most, unless
//!    somewhat larger classes will do, or only demographics are known. A study can work with wider
//!    age bands, but not without its outcome. As few of these columns go as are needed.
//! 2. Classes grow. Diagnoses then gain weight, or age and sex would leave no room for them.
//! 3. When they can grow no more, the columns of step 1 go in any case.
//! 4. Dates go, and all starts again.
//!
//! A derived number or a group key goes before all of these, unless somewhat larger classes will
//! do. Classes that have grown for a column start again from k once it has gone. And nothing is
//! given up for a derived column that must stay and that no class size hides: the run is refused.
//!
//! A try takes long in a large cohort, so there a restart goes back only to the last class size
//! that was measured to fail whichever columns go.
//!
//! Classes also grow, but nothing goes, until a small cohort has a [reserve](Tightening::target).

use std::collections::BTreeSet;

use medveil_deid_core::plan::{Knowledge, Privacy};
use medveil_risk::{Breakdown, Omission};

use super::models::asked;
use super::outcome::LocalRecoding;
use super::settings::Tightening;
use super::shards;

/// Before dates go, classes grow to at most this multiple of the plan's k.
const MOST_GROWTH: usize = 24;

/// Before a column of the chart goes, classes grow to this multiple.
const GROWTH_BEFORE_CHART: usize = 6;

/// One step grows classes by at most this factor.
const LARGEST_STEP: usize = 4;

/// With fewer patients, the first growth is the least that could be enough.
const SMALL_COHORT: usize = 5000;

/// A step aims at this share of the limit, so that a further one is seldom needed.
const AIM: f64 = 0.93;

impl Tightening {
    /// The first try if demographics are known, for so many `tables` with patients and `records`
    /// with demographics. Other tables hint at hidden demographics, which about doubles the risk. A
    /// margin then saves writing the release twice.
    pub fn for_demographics(privacy: &Privacy, tables: usize, records: u64) -> Self {
        // Models for sensitive columns compare a class with the whole table.
        let is_whole =
            asked(privacy).is_none_or(|all| all.iter().any(|(_, model)| model.is_sensitive()));
        Tightening {
            has_margin: tables > 1 && privacy.max_risk.is_some(),
            shards: if is_whole { 1 } else { records.div_ceil(shards::RECORDS) as usize },
            ..Tightening::default()
        }
    }

    /// The risk that `recoding` should reach. A later delivery cannot enlarge its classes, and
    /// could only give up columns if chance raised the risk. So a small cohort keeps a standard
    /// error in reserve, as long as two classes remain.
    pub fn target(&self, recoding: &LocalRecoding, limit: f64) -> f64 {
        let patients = recoding.patients;
        let can_grow = self.class_size(recoding.least_class) <= patients / 3;
        if !self.has_margin || !can_grow || patients >= SMALL_COHORT {
            return limit;
        }
        (limit - (limit * (1.0 - limit) / patients as f64).sqrt()).max(limit / 2.0)
    }

    /// Whether a further [echo](Breakdown::echoes) could change the [next](Self::next) step.
    pub fn needs_echo(&self, recoding: &LocalRecoding, found: &Breakdown, limit: f64) -> bool {
        let room = self.headroom(recoding, limit);
        self.lost_scores(room, found).is_none()
            && room.may_lose_chart(found)
            && !found.echoes.iter().any(|echo| room.is_enough(echo))
    }

    fn headroom(&self, recoding: &LocalRecoding, limit: f64) -> ClassHeadroom {
        let least = recoding.least_class;
        let most = (MOST_GROWTH * least).min(recoding.patients);
        ClassHeadroom { least, size: self.class_size(least), most, limit }
    }

    /// The derived numbers, if they are the next to go.
    fn lost_scores<'a>(&self, room: ClassHeadroom, found: &'a Breakdown) -> Option<&'a Omission> {
        found.scores.as_ref().filter(|scores| {
            (room.is_hopeless(found) || room.loses_first(found.grade.guess, scores))
                && !scores.columns.iter().all(|column| self.left_out.contains(column))
        })
    }

    /// The same with classes of k again, when earlier measurements no longer hold.
    fn afresh(self) -> Self {
        Tightening { class_size: 0, restart_size: 0, ..self }
    }

    /// The next step after `recoding`, whose risk is too high; `None` if nothing more would help.
    pub fn next(&self, recoding: &LocalRecoding, found: &Breakdown, limit: f64) -> Option<Self> {
        let (room, patients) = (self.headroom(recoding, limit), recoding.patients);
        let ClassHeadroom { size, most, .. } = room;
        if !found.grade.exceeds(limit) {
            let grown = size as f64 * found.grade.guess / self.target(recoding, limit);
            let class_size = (grown.ceil() as usize).min(patients / 3 + 1);
            return (class_size > size).then(|| Tightening { class_size, ..self.clone() });
        }
        let skips_sizes = self.restarts > 0 && patients >= SMALL_COHORT;
        if let Some(scores) = self.lost_scores(room, found) {
            let mut next = self.clone().afresh().emptying(scores.columns.iter().cloned());
            let must_grow =
                scores.guess > limit && found.texts.columns.is_empty() && found.groups.is_none();
            if skips_sizes && must_grow && self.class_size == 0 && !room.is_hopeless(found) {
                next.class_size =
                    size_for(size, scores.guess, limit).min(LARGEST_STEP * size).min(most);
            }
            return Some(next);
        }
        if room.is_hopeless(found) {
            return None;
        }
        let (mut next, mut guess) = (self.clone(), found.grade.guess);
        if let Some(groups) = found.groups.as_ref().filter(|it| room.loses_first(guess, it)) {
            next.left_out.extend(groups.columns.iter().cloned());
            if next != *self {
                return Some(next.afresh());
            }
        }
        if room.loses_texts(found) {
            next.left_out.extend(found.texts.columns.iter().cloned());
            guess = found.texts.guess;
        }
        let echoes = found.echoes.iter().find(|echo| room.is_enough(echo)).or(found.echoes.last());
        if let Some(echoes) = echoes.filter(|_| room.may_lose_chart(found))
            && found.texts.guess - echoes.guess > room.tolerated_risk()
        {
            next.left_out.extend(echoes.columns.iter().cloned());
            guess = echoes.guess;
        }
        let has_left_out = next != *self;
        if has_left_out && self.class_size > 0 && self.restarts > 0 {
            let class_size = self.restart_size;
            return Some(Tightening { class_size, restarts: self.restarts - 1, ..next });
        }
        if !has_left_out {
            guess = found.grade.guess;
        }
        // In a small cohort a step is quick, and each further patient in a class costs much.
        let is_cautious = patients < SMALL_COHORT && self.class_size == 0;
        let grown = match is_cautious {
            true => (size as f64 * guess / limit).ceil() as usize,
            false => size_for(size, guess, limit),
        };
        let grown = grown.min(LARGEST_STEP * size);
        // Dates outlast all classes if they tell nothing that the recipient knows.
        let are_dates_harmless =
            found.grade.knows == Knowledge::Demographics && found.derived_floor == 0.0;
        let spares_dates = are_dates_harmless && size < patients;
        if size < most && guess > limit {
            next.class_size = grown.min(most);
            if skips_sizes && echoes.is_some_and(|best| !room.is_enough(best)) {
                next.restart_size = self.class_size;
            }
        } else if !has_left_out && recoding.has_dates && !self.removes_dates && !spares_dates {
            next = Tightening { removes_dates: true, left_out: BTreeSet::new(), ..next.afresh() };
        } else if !has_left_out && size < patients {
            next.class_size = grown.min(patients);
        }
        (next != *self).then_some(next)
    }
}

/// How far classes can still grow to meet a limit, which decides whether columns must go instead.
#[derive(Clone, Copy)]
struct ClassHeadroom {
    /// The class size of the plan's models, the present one, and the largest before dates go.
    least: usize,
    size: usize,
    most: usize,
    limit: f64,
}

impl ClassHeadroom {
    /// The risk that columns may add, and still stay.
    fn tolerated_risk(self) -> f64 {
        if self.size < self.most { self.limit / 2.0 } else { 0.0 }
    }

    fn is_hopeless(self, found: &Breakdown) -> bool {
        found.derived_floor > if self.size < self.most { self.limit } else { self.limit / 2.0 }
    }

    fn can_outgrow(self, guess: f64) -> bool {
        size_for(self.size, guess, self.limit) <= GROWTH_BEFORE_CHART * self.least
    }

    fn loses_first(self, guess: f64, without: &Omission) -> bool {
        guess - without.guess > self.tolerated_risk()
            && (self.size >= self.most || !self.can_outgrow(guess))
    }

    fn loses_texts(self, found: &Breakdown) -> bool {
        found.grade.guess - found.texts.guess > self.tolerated_risk()
    }

    fn may_lose_chart(self, found: &Breakdown) -> bool {
        let guess = if self.loses_texts(found) { found.texts.guess } else { found.grade.guess };
        let prefers_growth =
            found.grade.knows == Knowledge::Demographics || self.can_outgrow(guess);
        guess > self.limit && (self.size >= self.most || !prefers_growth)
    }

    fn is_enough(self, omission: &Omission) -> bool {
        omission.guess <= self.limit || self.size < self.most && self.can_outgrow(omission.guess)
    }
}

/// The class size that should bring the risk from `guess` to just below `limit`.
fn size_for(size: usize, guess: f64, limit: f64) -> usize {
    // The risk falls more slowly than classes grow.
    let excess = guess / (AIM * limit);
    (size as f64 * excess * excess.sqrt()).ceil() as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_small_first_delivery_with_three_classes_keeps_a_reserve() {
        let target = |has_margin, patients| {
            let recoding = LocalRecoding { least_class: 5, patients, ..LocalRecoding::default() };
            Tightening { has_margin, ..Tightening::default() }.target(&recoding, 0.2)
        };
        assert!((target(true, 100) - 0.16).abs() < 1e-9);
        assert_eq!([target(false, 100), target(true, 29), target(true, SMALL_COHORT)], [0.2; 3]);
    }
}
