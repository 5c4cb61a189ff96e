//! Decides what a recoding gives up when the measured risk is above the plan's limit.
//!
//! Each step is followed by a new measurement.
//!
//! 1. Free text and charges go if they alone use up half of the limit. Larger classes would only
//!    hide more of what they tell. The same holds for the other columns that tell the most, unless
//!    only demographics are known: then the chart is what the release is for.
//! 2. Classes grow. Diagnoses then gain weight, or age and sex would leave no room for them.
//! 3. When they can grow no more, the columns of step 1 go in any case.
//! 4. Dates go, and all starts again.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::assess::Knowledge;
use medveil_deid_core::plan::Privacy;
use medveil_risk::{Breakdown, Place};

use super::{LocalRecoding, shards};
use crate::generalise::asked;

/// Before dates go, classes grow to at most this multiple of the plan's k.
const MOST_GROWTH: usize = 24;

/// A step aims at this share of the limit, so that a further one is seldom needed.
const AIM: f64 = 0.93;

/// What a recoding does beyond the plan's models.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Tightening {
    /// The least class size, if it is above that of the models.
    pub(super) class_size: usize,
    /// Whether classes have twice the size of the models.
    pub(super) has_margin: bool,
    /// The number of shards of patients that are recoded apart, if there are several.
    pub(super) shards: usize,
    pub(super) left_out: BTreeSet<Place>,
    pub(super) removes_dates: bool,
}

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

    pub(crate) fn of_one_shard(&self) -> Self {
        Tightening { shards: 1, ..self.clone() }
    }

    pub fn shards(&self) -> usize {
        self.shards.max(1)
    }

    pub(super) fn class_size(&self, least: usize) -> usize {
        self.class_size.max(if self.has_margin { 2 * least } else { least })
    }

    /// The next step after `recoding`; `None` if it will do, or if nothing more would help.
    pub fn next(&self, recoding: &LocalRecoding, found: &Breakdown, limit: f64) -> Option<Self> {
        if !found.grade.exceeds(limit) {
            return None;
        }
        let (least, patients) = (recoding.least_class, recoding.patients);
        let (size, most) = (self.class_size(least), (MOST_GROWTH * least).min(patients));
        let allowed = if size < most { limit / 2.0 } else { 0.0 };
        let may_lose_chart = found.grade.knows != Knowledge::Demographics || size >= most;
        let (mut next, mut guess) = (self.clone(), found.grade.guess);
        if guess - found.without_texts > allowed {
            next.left_out.extend(found.texts.iter().cloned());
            guess = found.without_texts;
        }
        if guess > limit && may_lose_chart && found.without_texts - found.without_echoes > allowed {
            next.left_out.extend(found.echoes.iter().cloned());
            guess = found.without_echoes;
        }
        let has_left_out = next != *self;
        if !has_left_out {
            guess = found.grade.guess;
        }
        // The risk falls more slowly than classes grow.
        let excess = guess / (AIM * limit);
        let grown = (size as f64 * (excess * excess.sqrt()).min(4.0)).ceil() as usize;
        if size < most && guess > limit {
            next.class_size = grown.min(most);
        } else if !has_left_out && recoding.has_dates && !self.removes_dates {
            next = Tightening {
                removes_dates: true,
                class_size: 0,
                left_out: BTreeSet::new(),
                ..next
            };
        } else if !has_left_out && size < patients {
            next.class_size = grown.min(patients);
        }
        (next != *self).then_some(next)
    }
}
