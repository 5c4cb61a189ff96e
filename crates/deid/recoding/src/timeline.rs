//! Moves a patient's other dates with the stays whose length was recoded.
//!
//! Dates within such a stay are scaled to its new length, and later ones move by the difference. So
//! events keep their order, the days between stays remain exact, and no result shows the true day
//! of discharge.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_treatment::labels::MOST_DRIFT;

use super::cohort::patient_key;

/// The changed stays of all patients, sorted. Those of one patient do not overlap.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct Timelines(Vec<RecodedStay>);

#[derive(Clone, Copy, BorshSerialize, BorshDeserialize)]
pub struct RecodedStay {
    pub(super) patient: u64,
    /// The shifted day of admission.
    pub(super) start: i32,
    pub(super) days: i32,
    /// 0 if the length is hidden.
    pub(super) new_days: i32,
}

impl Timelines {
    /// `stays` are all stays, changed or not. One that begins during another moves with that.
    pub(super) fn new(mut stays: Vec<RecodedStay>) -> Timelines {
        stays.retain(|stay| stay.days > 0);
        stays.sort_unstable_by_key(|stay| (stay.patient, stay.start, -stay.days, stay.new_days));
        stays.dedup_by(|later, first| {
            later.patient == first.patient && later.start < first.start + first.days
        });
        stays.retain(|stay| stay.days != stay.new_days);
        Timelines(stays)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The days by which a patient's day moves; `None` if that is so far that the date must go.
    pub fn drift(&self, patient: u64, day: i32) -> Option<i32> {
        Some(drift(self.of_patient(patient_key(patient)), day)).filter(|it| it.abs() <= MOST_DRIFT)
    }

    pub fn of_patient(&self, patient: u64) -> &[RecodedStay] {
        let from = self.0.partition_point(|stay| stay.patient < patient);
        let count = self.0[from..].iter().take_while(|stay| stay.patient == patient).count();
        &self.0[from..from + count]
    }
}

/// The days by which a day moves. The stays must be in order.
pub fn drift(stays: &[RecodedStay], day: i32) -> i32 {
    let change = |stay: &RecodedStay| {
        let within = i64::from(day - stay.start);
        let (days, new_days) = (i64::from(stay.days), i64::from(stay.new_days));
        if within >= days {
            // The formula below for the whole stay, without its slow division.
            return ((2 * new_days + 1) / 2 - days) as i32;
        }
        ((2 * within * new_days + days) / (2 * days) - within) as i32
    };
    stays.iter().take_while(|stay| stay.start < day).map(change).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timeline(stays: &[[i32; 3]]) -> Timelines {
        let stay =
            |&[start, days, new_days]: &[i32; 3]| RecodedStay { patient: 1, start, days, new_days };
        Timelines::new(stays.iter().map(stay).collect())
    }

    #[test]
    fn days_keep_their_order_and_the_waits_between_stays() {
        let all = timeline(&[[10, 20, 5], [12, 2, 9], [35, 2, 6], [50, 4, 0]]);
        let moved = |day: i32| day + drift(all.of_patient(1), day);
        assert_eq!(
            [5, 10, 20, 30, 35, 37, 50, 54, 60].map(moved),
            [5, 10, 13, 15, 20, 26, 39, 39, 45]
        );
        assert!((0..70).all(|day| moved(day) <= moved(day + 1)));
    }
}
