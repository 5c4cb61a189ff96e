//! Estimates the risk of all that a study's recipient has received.
//!
//! A run searches only its own delivery, because earlier records are not stored. The study keeps
//! the shares that were found, and they stand in for what this search misses:
//!
//! | patients | count as found |
//! |---|---|
//! | new, or with all their earlier records | as in this search |
//! | absent | as before |
//! | without some earlier visits or facts | at the higher of both shares |
//! | the same, if the knowledge spans what no search has had together | all of them |
//!
//! The number of found patients never falls. Frozen classes are counted exactly, so for
//! demographics only the excess over one patient in each class is carried on.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::assess::{Grade, Measurement};
use medveil_deid_core::plan::Knowledge;

use crate::coverage::{Coverage, CoverageGap};

/// What the searches of a study's deliveries have found so far.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub struct CumulativeRisk {
    /// The number of deliveries that it covers.
    pub deliveries: u32,
    patients: u64,
    /// The share of patients whom their frozen classes alone find.
    by_class: f64,
    has_dates: bool,
    coverage: Coverage,
    /// In the order of [`GRADES`].
    found: [FoundShares; GRADES.len()],
    /// The same with a draft's unconfirmed columns.
    found_in_drafts: [FoundShares; GRADES.len()],
}

/// How the patients of a delivery relate to those of the earlier ones.
#[derive(Default)]
pub struct Attendance {
    /// 0 if the run could not follow its patients.
    pub present: u64,
    pub returning: u64,
    pub absent: u64,
    pub classes: Option<ClassShares>,
    /// Whether the labels may differ between deliveries. Only their files show what that adds.
    pub is_recoded_afresh: bool,
}

/// The shares of patients whom their frozen classes alone find.
#[derive(Clone, Copy, Default)]
pub struct ClassShares {
    pub present: f64,
    pub absent: f64,
    pub all: f64,
    /// The share of a present patient's class that is absent, on average.
    pub unseen: f64,
}

/// As in a [`Grade`].
#[derive(Clone, Copy, Default, BorshSerialize, BorshDeserialize)]
struct FoundShares {
    guess: f64,
    certain: f64,
    exposed: f64,
    highest: f64,
}

/// The numbers of patients in the rows of the module's table, and before this delivery.
struct PatientSplit {
    whole: f64,
    absent: f64,
    partial: f64,
    spanned: f64,
    before: f64,
}

impl CumulativeRisk {
    /// Adds a delivery. Returns the grades in which all deliveries together exceed its `own`.
    pub fn add(&mut self, own: &Measurement, coverage: Coverage, who: &Attendance) -> Measurement {
        let gap = self.coverage.gap(&coverage);
        let mut higher = Measurement::new(own.assumed, own.limit);
        for (at, knows) in GRADES.into_iter().enumerate() {
            let is_by_class = matches!(knows, Knowledge::Demographics | Knowledge::NamedColumns);
            let grade = own.grade(knows).copied();
            let is_searched = grade.is_some() || self.found[at].guess > 0.0;
            let classes = who.classes.filter(|_| is_by_class && is_searched);
            let split = self.split(knows, &gap, who, is_searched);
            self.found[at] = self.combine(self.found[at], grade, &split, classes);
            higher.grades.extend(self.found[at].above(knows, grade, who));

            let upper = own.upper_grades.iter().filter(|upper| upper.knows == knows);
            let upper = upper.copied().reduce(Grade::or);
            if own.is_draft() && (upper.is_some() || self.found_in_drafts[at].guess > 0.0) {
                let found = self.combine(self.found_in_drafts[at], upper, &split, None);
                higher.upper_grades.extend(found.above(knows, upper, who));
                self.found_in_drafts[at] = found;
            }
        }

        self.deliveries += 1;
        self.patients = who.present + who.absent;
        self.by_class = who.classes.map_or(0.0, |classes| classes.all);
        self.has_dates |= own.has_dates;
        self.coverage.absorb(coverage);
        Measurement { has_dates: self.has_dates, ..higher }
    }

    pub fn has_disclosures(&self) -> bool {
        self.coverage.has_disclosures
    }

    fn split(
        &self,
        knows: Knowledge,
        gap: &CoverageGap,
        who: &Attendance,
        is_searched: bool,
    ) -> PatientSplit {
        if who.present == 0 {
            return PatientSplit {
                whole: 0.0,
                absent: 0.0,
                partial: 1.0,
                spanned: 0.0,
                before: 0.0,
            };
        }
        let incomplete = gap.without_visits.max(gap.without_demographics);
        let partial = if gap.lacks_fact { 1.0 } else { incomplete };
        let spanned = match knows {
            _ if who.is_recoded_afresh || !is_searched || self.deliveries == 0 => 0.0,
            Knowledge::Demographics | Knowledge::NamedColumns => {
                f64::from(gap.swaps_demographic && who.classes.is_none())
            }
            _ if gap.swaps_fact => 1.0,
            Knowledge::OneVisit | Knowledge::Chart => gap.without_demographics,
            _ => incomplete,
        };
        let returning = who.returning as f64;
        PatientSplit {
            whole: who.present as f64 - returning * partial,
            absent: who.absent as f64,
            partial: returning * (partial - spanned),
            spanned: returning * spanned,
            before: self.patients as f64,
        }
    }

    fn combine(
        &self,
        old: FoundShares,
        own: Option<Grade>,
        split: &PatientSplit,
        classes: Option<ClassShares>,
    ) -> FoundShares {
        let own = own.map(FoundShares::from).unwrap_or_default();

        // Other columns tell some members of a class apart. Where the search cannot compare them,
        // they are taken to do so as often as before.
        let by_class = classes.map_or(0.0, |_| self.by_class);
        let excess = ((old.guess - by_class) / (1.0 - by_class)).max(0.0);
        let classes = classes.unwrap_or_default();
        let expected = [classes.present, classes.absent].map(|base| base + excess * (1.0 - base));

        let highest = match split {
            _ if split.spanned > 0.0 => 1.0,
            _ if split.absent + split.partial > 0.0 => own.highest.max(old.highest),
            _ => own.highest,
        };
        let with_unseen = (own.guess + excess * classes.unseen).min(expected[0]).max(own.guess);
        let guess = split.mean(with_unseen, expected);
        let guess = guess.max(old.guess * split.before / split.total()).min(1.0);
        FoundShares {
            guess,
            certain: split.mean(own.certain, [old.certain; 2]).min(guess),
            exposed: split.mean(own.exposed, [old.exposed; 2]).min(1.0),
            highest,
        }
    }
}

impl PatientSplit {
    fn total(&self) -> f64 {
        self.whole + self.absent + self.partial + self.spanned
    }

    /// The share among all patients, from this search's `own` and those that earlier ones suggest.
    fn mean(&self, own: f64, [present, absent]: [f64; 2]) -> f64 {
        let searched = self.whole * own + self.partial * own.max(present);
        (searched + self.absent * absent + self.spanned) / self.total()
    }
}

impl FoundShares {
    /// The grade to state, unless a delivery's `own` is at least as high.
    fn above(self, knows: Knowledge, own: Option<Grade>, who: &Attendance) -> Option<Grade> {
        let FoundShares { guess, certain, exposed, highest } = self;
        let low = own.map(FoundShares::from).unwrap_or_default();
        let rises = [certain - low.certain, exposed - low.exposed, highest - low.highest];
        let grade = match own {
            _ if guess > low.guess + ROUNDING => Grade {
                knows,
                guess,
                lower_guess: None,
                interval: own
                    .map_or([guess; 2], |own| [own.interval[0], own.interval[1].max(guess)]),
                certain,
                highest: highest.max(guess),
                exposed,
                sought: own.map_or(who.present, |own| own.sought),
                complete: false,
            },
            Some(own) if rises.iter().any(|rise| *rise > ROUNDING) => {
                Grade { certain, highest, exposed, ..own }
            }
            _ => return None,
        };
        Some(grade)
    }
}

impl From<Grade> for FoundShares {
    fn from(Grade { guess, certain, exposed, highest, .. }: Grade) -> FoundShares {
        FoundShares { guess, certain, exposed, highest }
    }
}

/// The order is part of the stored format.
const GRADES: [Knowledge; 7] = [
    Knowledge::Demographics,
    Knowledge::NamedColumns,
    Knowledge::OneVisit,
    Knowledge::TwoDates,
    Knowledge::Chart,
    Knowledge::EveryVisit,
    Knowledge::Everything,
];

const ROUNDING: f64 = 1e-9;
