//! Differentially private counts, as an alternative to minimum group sizes.
//!
//! # Guarantee
//! > All counts of a register are `epsilon`-private for adding or removing the visits of one
//! > patient on one day. A patient who comes on `d` days costs `d epsilon`.
//!
//! **Proof.** A patient counts for at most [`Noise::SYNDROMES`] syndromes a day, once for each, and
//! each such case is in one count. Where a case goes depends on its own message and the clock, not
//! on other patients. So a patient's day changes all counts together by at most `SYNDROMES`.
//! Discrete Laplace noise of the scale `SYNDROMES / epsilon` on each count hides that (Canonne,
//! Kamath and Steinke, 2020). The clock and the declared districts decide which counts are told,
//! and when: empty ones are told too. Days, signals and maps are made from the told counts alone. ∎
//!
//! # Repeated reports
//! A period is told once, when it is over, and the told counts are stored. Every later page and
//! file repeats them. The noise is a function of the register's key, the period, the cell and the
//! count. So a register that is restored from a copy tells the same count with the same noise. If
//! its count differs, the noise is new, and the period costs `epsilon` again.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::study::NoiseKey;
use medveil_privacy::{DiscreteLaplace, Epsilon, ParameterError, Scale};
use sha2::{Digest as _, Sha256};

use crate::syndrome::{DEFINITIONS, Definition};
use crate::visit::{Hour, UNKNOWN, is_name, one_name};

/// How counts are told with noise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Noise {
    epsilon: Epsilon,
    hours: u8,
    districts: BTreeSet<String>,
    sampler: DiscreteLaplace,
}

/// Why counts cannot be told with this noise.
#[derive(Debug, thiserror::Error)]
pub enum NoiseError {
    #[error(transparent)]
    Epsilon(#[from] ParameterError),
    /// The periods do not fill a day.
    #[error("a period of {0} hours does not divide a day: take 1, 2, 3, 4, 6, 8, 12 or 24")]
    Hours(u8),
    /// Too few or too many districts.
    #[error("noise needs 1 to {MOST_DISTRICTS} districts, and there are {0}")]
    Districts(usize),
    /// No address would ever be in this district.
    #[error("`{0}` is not the name or the code of a district")]
    District(String),
}

/// The most districts: each has a count for every syndrome and period.
const MOST_DISTRICTS: usize = 200;

impl Noise {
    /// The most syndromes for which a patient counts on a day. Influenza with fever has so many, if
    /// the patient is admitted.
    pub const SYNDROMES: u64 = 4;

    /// Noise for which a patient's day costs `epsilon`, on the counts of these districts in periods
    /// of so many hours. Patients from elsewhere count as those without an address do.
    ///
    /// # Errors
    /// A number out of its range, and a text that names no district.
    pub fn new(epsilon: f64, hours: u8, districts: &[String]) -> Result<Noise, NoiseError> {
        let epsilon = Epsilon::new(epsilon)?;
        if !24u8.is_multiple_of(hours) {
            return Err(NoiseError::Hours(hours));
        }
        let districts: BTreeSet<String> = districts.iter().map(|name| one_name(name)).collect();
        if !(1..=MOST_DISTRICTS).contains(&districts.len()) {
            return Err(NoiseError::Districts(districts.len()));
        }
        if let Some(wrong) = districts.iter().find(|name| !is_name(name)) {
            return Err(NoiseError::District(wrong.escape_debug().to_string()));
        }
        let scale = Scale::new(Self::SYNDROMES * Epsilon::RESOLUTION, epsilon.micros())
            .expect("an epsilon has from 1 to far fewer than 2^62 millionths");
        Ok(Noise { epsilon, hours, districts, sampler: DiscreteLaplace::new(scale) })
    }

    /// The privacy loss of a patient's day.
    pub fn epsilon(&self) -> Epsilon {
        self.epsilon
    }

    /// The hours of a period.
    pub fn hours(&self) -> u8 {
        self.hours
    }

    /// The standard deviation of the noise in the count of a whole day.
    pub fn deviation_of_day(&self) -> f64 {
        let ratio = (-self.epsilon.to_f64() / Self::SYNDROMES as f64).exp();
        (2.0 * ratio * f64::from(24 / self.hours)).sqrt() / (1.0 - ratio)
    }

    /// The first hour of the period that has this hour.
    pub(crate) fn period(&self, hour: Hour) -> Hour {
        Hour(hour.0 - hour.0.rem_euclid(self.hours.into()))
    }

    /// Every count of a period with its noise. `cases` are by district and number of the syndrome.
    pub(crate) fn added(
        &self,
        key: &NoiseKey,
        period: Hour,
        cases: &[(String, i64, i64)],
    ) -> Vec<(&str, i64, i64)> {
        let districts = self.districts.iter().map(String::as_str).chain([UNKNOWN]);
        let number = |definition: &Definition| definition.syndrome as i64;
        let mut counts: BTreeMap<(&str, i64), i64> = districts
            .flat_map(|district| DEFINITIONS.iter().map(move |it| ((district, number(it)), 0)))
            .collect();
        for (district, syndrome, cases) in cases {
            let district = self.districts.get(district).map_or(UNKNOWN, String::as_str);
            counts.entry((district, *syndrome)).and_modify(|count| *count += cases);
        }
        let noisy = |((district, syndrome), count): ((&str, i64), i64)| {
            let what = Sha256::new_with_prefix(syndrome.to_be_bytes())
                .chain_update(count.to_be_bytes())
                .chain_update(district);
            let mut rng = key.record(period.0 as u64, what.finalize().into()).rng(0);
            // The scale is at most some millions, so the noise is far from the ends of the type.
            count.saturating_add(self.sampler.sample(&mut rng) as i64)
        };
        counts.into_iter().map(|it| (it.0.0, it.0.1, noisy(it))).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::register::{Register, RegisterError};
    use crate::syndrome::Syndrome;
    use crate::visit::Visit;

    const KEY: [u8; 32] = [7; 32];
    const MIDNIGHT: Hour = Hour(24 * 20_000);

    /// So large that no count has noise, in all likelihood.
    const EXACT: f64 = 100.0;

    fn at(hour: i64) -> Hour {
        Hour(MIDNIGHT.0 + hour)
    }

    fn noise(epsilon: f64, hours: u8) -> Noise {
        Noise::new(epsilon, hours, &["Leeds".to_owned(), "York".to_owned()]).unwrap()
    }

    fn open(path: &Path, epsilon: f64, hours: u8) -> Register {
        Register::with_noise(path, noise(epsilon, hours), KEY, MIDNIGHT).unwrap()
    }

    fn come(register: &mut Register, patient: u32, hour: i64, district: &str, has: &[Syndrome]) {
        let (patient, district) = (patient.to_string(), district.to_owned());
        let syndromes = has.to_vec();
        let visit = Visit { patient, hour: at(hour), district, syndromes, poor: false };
        register.count(&[&visit]).unwrap();
    }

    /// The counts that are not 0, as `hour district syndrome cases`.
    fn cases(register: &Register) -> Vec<String> {
        let hours = register.told().unwrap().hours.into_iter().filter(|(_, cases)| *cases != 0);
        hours
            .map(|((hour, cell), cases)| {
                format!("{} {} {} {cases}", hour.0 - MIDNIGHT.0, cell.district, cell.syndrome)
            })
            .collect()
    }

    #[test]
    fn the_clock_decides_which_counts_are_told_and_patients_do_not() {
        let folder = tempfile::tempdir().unwrap();
        let [mut empty, mut busy] = ["a", "b"].map(|it| open(&folder.path().join(it), 1.0, 6));
        (0..50).for_each(|patient| come(&mut busy, patient, 1, "Hull", &[Syndrome::Fever]));
        for (hour, is_told) in [(5, false), (6, true), (11, false), (3, false), (24, true)] {
            for register in [&mut empty, &mut busy] {
                assert_eq!(register.tell(at(hour)).unwrap(), is_told, "{hour}");
            }
        }
        let cells = |it: &Register| it.told().unwrap().hours.into_keys().collect::<Vec<_>>();
        assert_eq!((cells(&empty), cells(&busy).len()), (cells(&busy), 4 * 3 * 8));
    }

    #[test]
    fn a_count_is_the_same_in_every_report_after_restarts_and_from_a_copy() {
        let folder = tempfile::tempdir().unwrap();
        let [path, copy] = ["a", "b"].map(|name| folder.path().join(name));
        let mut register = open(&path, 1.0, 1);
        (0..9).for_each(|patient| come(&mut register, patient, 0, "York", &[Syndrome::Fever]));
        drop(register);
        std::fs::copy(&path, &copy).unwrap();
        let mut reports = Vec::new();
        for path in [&path, &path, &copy] {
            let mut register = open(path, 1.0, 1);
            register.tell(at(1)).unwrap();
            // A late message does not change an hour that was told.
            come(&mut register, 100 + reports.len() as u32, 0, "York", &[Syndrome::Fever]);
            register.tell(at(1)).unwrap();
            reports.push(cases(&register));
        }
        assert!(reports[0].len() > 10 && reports.iter().all(|report| *report == reports[0]));
    }

    #[test]
    fn a_patients_day_changes_four_counts_at_most_and_rare_syndromes_come_first() {
        let folder = tempfile::tempdir().unwrap();
        let mut register = open(&folder.path().join("a"), EXACT, 1);
        let all = DEFINITIONS.each_ref().map(|definition| definition.syndrome);
        come(&mut register, 1, 0, "York", &[Syndrome::Fever]);
        (1..4).for_each(|hour| come(&mut register, 1, hour, "Hull", &all));
        come(&mut register, 1, 24, "York", &[Syndrome::Fever]);
        register.tell(at(25)).unwrap();
        let of_day = ["0 York fever 1", "1 ? haemorrhagic 1", "1 ? neurological 1", "1 ? rash 1"];
        assert_eq!(cases(&register), [&of_day[..], &["24 York fever 1"]].concat());
    }

    #[test]
    fn a_late_visit_counts_in_the_next_period_unless_it_is_over_a_day_late() {
        let folder = tempfile::tempdir().unwrap();
        let mut register = open(&folder.path().join("a"), EXACT, 1);
        register.tell(at(30)).unwrap();
        come(&mut register, 1, 6, "York", &[Syndrome::Fever]);
        come(&mut register, 2, 5, "Leeds", &[Syndrome::Fever]);
        register.tell(at(33)).unwrap();
        assert_eq!(cases(&register), ["30 York fever 1"]);
    }

    #[test]
    fn the_noise_is_as_large_as_the_guarantee_needs_and_the_page_says() {
        let folder = tempfile::tempdir().unwrap();
        let mut register = open(&folder.path().join("a"), 1.0, 1);
        register.tell(at(7 * 24)).unwrap();
        let told = register.told().unwrap();
        let values: Vec<f64> = told.hours.values().map(|cases| *cases as f64).collect();
        let mean =
            |power| values.iter().map(|it| it.powi(power)).sum::<f64>() / values.len() as f64;
        // Laplace noise of the scale 4 has a variance of 32; the discrete one a little less.
        assert!(mean(1).abs() < 0.4 && (28.0..36.0).contains(&mean(2)), "{} {}", mean(1), mean(2));
        assert!((noise(1.0, 1).deviation_of_day().powi(2) / 24.0 - 31.83).abs() < 0.01);
        assert!(told.days.cells().flat_map(|(_, days)| days.values()).all(|cases| *cases >= 0.0));
    }

    #[test]
    fn a_pause_of_a_month_loses_no_visit() {
        let folder = tempfile::tempdir().unwrap();
        let mut register = open(&folder.path().join("a"), EXACT, 12);
        (0..31).for_each(|day| come(&mut register, 1, day * 24, "York", &[Syndrome::Fever]));
        register.tell(at(30 * 24 + 12)).unwrap();
        let totals = register.day_totals().unwrap().into_values();
        let hours: Vec<_> = totals.filter(|it| it.cases == 1).filter_map(|it| it.hours).collect();
        assert_eq!(hours, [vec![24; 30], vec![12]].concat());
    }

    #[test]
    fn a_register_keeps_the_way_in_which_it_tells() {
        let folder = tempfile::tempdir().unwrap();
        let [noisy, grouped] = ["a", "b"].map(|name| folder.path().join(name));
        drop((open(&noisy, 1.0, 1), Register::open(&grouped, 5, KEY).unwrap()));
        for (other, said) in [
            (Register::open(&noisy, 5, KEY), "with epsilon 1 in periods of 1 h"),
            (Register::with_noise(&grouped, noise(1.0, 1), KEY, MIDNIGHT), "in groups"),
            (Register::with_noise(&noisy, noise(2.0, 1), KEY, MIDNIGHT), "epsilon 1 "),
            (Register::with_noise(&noisy, noise(1.0, 2), KEY, MIDNIGHT), "1 h"),
        ] {
            assert!(matches!(other, Err(RegisterError::OtherWay { was }) if was.contains(said)));
        }
    }

    #[test]
    fn settings_that_cannot_be_are_refused_and_districts_have_one_name() {
        let new = |epsilon, hours, names: &[&str]| {
            Noise::new(epsilon, hours, &names.iter().map(|it| (*it).to_owned()).collect::<Vec<_>>())
        };
        for epsilon in [0.0, -1.0, f64::NAN, f64::INFINITY] {
            assert!(matches!(new(epsilon, 1, &["York"]), Err(NoiseError::Epsilon(_))));
        }
        for hours in [0, 5, 48] {
            assert!(matches!(new(1.0, hours, &["York"]), Err(NoiseError::Hours(_))));
        }
        assert!(matches!(new(1.0, 1, &[]), Err(NoiseError::Districts(0))));
        for name in ["", "=1+1", "999999", "a\nb"] {
            assert!(matches!(new(1.0, 1, &[name]), Err(NoiseError::District(_))), "{name}");
        }
        let districts = new(1.0, 1, &["110108", " 海淀区"]).unwrap().districts;
        assert_eq!(Vec::from_iter(districts), ["北京市海淀区"]);
    }
}
