//! A recipient who compares a known visit with the released ones.
//!
//! Besides the released files, the recipient knows the plan, the period of the extract, and how
//! common each category is. Nothing here knows whose a released record is.

use std::collections::HashMap;

use serde::Serialize;

use super::label::{self, Span};
use super::records::{self, Term, Visit, Vocabulary};
use super::tables::Tables;

/// A test that can rule out a released visit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Clue {
    Demographics,
    MainDiagnosis,
    /// The birth date is in the released period. That is not so for a class mean.
    Birth,
    Age,
    Admission,
    /// The shift that the admission implies keeps all the patient's visits within the extract.
    Period,
    AgeAtFirstVisit,
    AgesAtOtherVisits,
    Stay,
    /// No diagnosis, prescription or test is dated after the known discharge.
    EntryDates,
    OtherDiagnoses,
    /// Neither rows nor ranks show more diagnoses than the known visit has.
    NoMoreDiagnoses,
    DiagnosisCount,
    Cost,
    Drugs,
    Results,
}

impl Clue {
    pub(super) const ALL: [Clue; 16] = [
        Clue::Demographics,
        Clue::MainDiagnosis,
        Clue::Birth,
        Clue::Age,
        Clue::Admission,
        Clue::Period,
        Clue::AgeAtFirstVisit,
        Clue::AgesAtOtherVisits,
        Clue::Stay,
        Clue::EntryDates,
        Clue::OtherDiagnoses,
        Clue::NoMoreDiagnoses,
        Clue::DiagnosisCount,
        Clue::Cost,
        Clue::Drugs,
        Clue::Results,
    ];

    /// Whether the clue takes a copy of the bill or the chart. These are reported separately.
    pub(super) fn needs_chart(self) -> bool {
        self >= Clue::Cost
    }
}

pub(super) struct Recipient<'a> {
    visits: Vec<Visit<'a>>,
    /// The rows of each pseudonym's visits, in order of admission.
    histories: Vec<Vec<usize>>,
    /// The history that each row belongs to.
    history_of: Vec<usize>,
    labels: Vec<Meaning>,
    extract: Span,
    max_shift: i32,
    birth_is_shifted: bool,
}

impl<'a> Recipient<'a> {
    pub(super) fn new(
        released: &'a Tables,
        shifts: &HashMap<String, i32>,
        categories: &Vocabulary<'_>,
        extract: Span,
    ) -> Recipient<'a> {
        let (visits, labels) = records::join(released);
        let mut histories = Vec::new();
        for (pseudonym, mut rows) in released.visits.group_by("patient_id") {
            if label::is_blank(pseudonym) {
                histories.extend(rows.into_iter().map(|row| vec![row]));
            } else {
                rows.sort_by_key(|row| (visits[*row].admission, visits[*row].age));
                histories.push(rows);
            }
        }
        let mut history_of = vec![0; visits.len()];
        for (history, rows) in histories.iter().enumerate() {
            rows.iter().for_each(|row| history_of[*row] = history);
        }
        Recipient {
            visits,
            histories,
            history_of,
            labels: labels.terms.iter().map(|term| Meaning::new(term, categories)).collect(),
            extract,
            max_shift: shifts.get("admit_date").copied().unwrap_or(0),
            birth_is_shifted: shifts.contains_key("birth_date"),
        }
    }

    /// The pseudonym of a row, as a number.
    pub(super) fn pseudonym(&self, row: usize) -> usize {
        self.history_of[row]
    }

    /// The number of `clues` that a released visit passes before one rules it out.
    pub(super) fn passes(&self, known: &Visit<'_>, row: usize, clues: &[Clue]) -> usize {
        let mut shift = (-self.max_shift, self.max_shift);
        clues
            .iter()
            .position(|clue| !self.fits(*clue, known, row, &mut shift))
            .unwrap_or(clues.len())
    }

    /// Applies a clue. Dates narrow `shift`, since all dates of a patient move together.
    fn fits(&self, clue: Clue, known: &Visit<'_>, row: usize, shift: &mut Span) -> bool {
        let shown = &self.visits[row];
        let history = || self.histories[self.history_of[row]].iter().map(|row| &self.visits[*row]);
        let covered = |labels: &[usize], values: &[usize]| {
            labels.iter().all(|label| values.iter().any(|value| self.labels[*label].covers[*value]))
        };
        let at_age = |visit: &Visit<'_>| Some(days_at_age(known.birth?.0, visit.age?));
        match clue {
            Clue::Demographics => covered(&shown.demographics, &known.demographics),
            Clue::MainDiagnosis => covered(&shown.clinical, &known.clinical),
            Clue::Birth if self.birth_is_shifted => narrow(shift, known.birth, shown.birth),
            Clue::Birth => narrow(&mut (0, 0), known.birth, shown.birth),
            Clue::Age => narrow(&mut (0, 0), known.age, shown.age),
            Clue::Admission => narrow(shift, known.admission, shown.admission),
            Clue::Period => {
                history().all(|visit| narrow(shift, Some(self.extract), visit.admission))
            }
            Clue::AgeAtFirstVisit => {
                history().take(1).all(|visit| narrow(shift, at_age(visit), visit.admission))
            }
            Clue::AgesAtOtherVisits => {
                history().all(|visit| narrow(shift, at_age(visit), visit.admission))
            }
            Clue::Stay => narrow(shift, known.discharge, shown.discharge),
            Clue::EntryDates => {
                let stay = known.admission.zip(known.discharge).map(|(from, to)| (from.0, to.1));
                narrow(shift, stay, shown.last_entry)
            }
            Clue::OtherDiagnoses => covered(&shown.joined, &known.joined),
            Clue::NoMoreDiagnoses => shown.diagnoses <= known.diagnoses,
            Clue::DiagnosisCount => shown.diagnoses == known.diagnoses,
            Clue::Cost => {
                known.cost.zip(shown.cost).is_none_or(|(cost, shown)| rounds_to(cost, shown))
            }
            Clue::Drugs => shown.drugs.iter().all(|drug| known.drugs.contains(drug)),
            Clue::Results => shown.results.iter().all(|result| known.results.contains(result)),
        }
    }

    /// A heuristic likelihood that a compatible visit is the known one.
    ///
    /// Recoding generalises no further than it must, so a specific label counts for more than a
    /// wide one, and a class mean counts for more the closer it is. The known visit is only one of
    /// the patient's visits, and its date one of those that the extract's period allows.
    pub(super) fn likelihood(&self, known: &Visit<'_>, row: usize) -> f64 {
        let shown = &self.visits[row];
        let labels = shown
            .demographics
            .iter()
            .chain(&shown.clinical)
            .chain(shown.joined.iter().filter(|label| !shown.clinical.contains(label)));
        let share: f64 = labels.map(|label| self.labels[*label].share).product();
        let ages = shown.age.map_or(LIFETIME, |(from, to)| f64::from(to - from + 1));
        let birth = known.birth.zip(shown.birth).map_or(LIFETIME, |((day, _), (from, to))| {
            let distance = f64::from((from - day).max(day - to).max(0)) / YEAR;
            (f64::from(to - from) / YEAR + 4.0) * (1.0 + (distance / 2.0).powi(2))
        });
        let stay = |visit: &Visit<'_>| Some(f64::from(visit.discharge?.0 - visit.admission?.0));
        let stay = stay(known).zip(stay(shown)).map_or(2.0, |(a, b)| 1.0 + (a - b).abs());
        let history = &self.histories[self.history_of[row]];
        let mut shift = (-self.max_shift, self.max_shift);
        self.fits(Clue::Period, known, row, &mut shift);
        let days = shift.1 - shift.0
            + shown.admission.map_or(self.extract.1 - self.extract.0, |(from, to)| to - from);
        1.0 / (share * ages * birth * stay * f64::from(days.max(0) + 1) * history.len() as f64)
    }
}

/// The categories that a released label stands for.
struct Meaning {
    covers: Vec<bool>,
    /// Their share of the column's values.
    share: f64,
}

impl Meaning {
    /// A label that cannot be read stands for every category of its column.
    fn new(shown: &Term<'_>, categories: &Vocabulary<'_>) -> Meaning {
        let column = || categories.terms.iter().filter(|term| term.column == shown.column);
        let is_code = shown.column.ends_with("code");
        let matches = |term: &Term<'_>| {
            term.text == shown.text || (is_code && label::covers(shown.text, term.text))
        };
        let is_readable = column().any(matches);
        let covers =
            |term: &Term<'_>| term.column == shown.column && (!is_readable || matches(term));
        let count: f64 = column().filter(|term| covers(term)).map(|term| term.count).sum();
        Meaning {
            covers: categories.terms.iter().map(covers).collect(),
            share: count / column().map(|term| term.count).sum::<f64>(),
        }
    }
}

/// Keeps the shifts that move a day of `real` into `shown`, and says whether any are left.
fn narrow(shift: &mut Span, real: Option<Span>, shown: Option<Span>) -> bool {
    if let (Some(real), Some(shown)) = (real, shown) {
        *shift = (shift.0.max(shown.0 - real.1), shift.1.min(shown.1 - real.0));
    }
    shift.0 <= shift.1
}

/// The days on which a person's age is in a band, with a day's margin for leap years.
fn days_at_age(birth: i32, (youngest, oldest): Span) -> Span {
    let birthday = |age: i32| birth + (f64::from(age) * YEAR) as i32;
    (birthday(youngest) - 1, birthday(oldest + 1) + 1)
}

/// Whether two amounts differ by less than the last non-zero place of `shown`.
fn rounds_to(amount: f64, shown: f64) -> bool {
    let [amount, shown] = [amount, shown].map(|value| (value * 100.0).round() as i64);
    (0..9)
        .map(|places| 10_i64.pow(places))
        .any(|unit| shown % unit == 0 && (amount - shown).abs() < unit)
}

const YEAR: f64 = 365.25;
const LIFETIME: f64 = 80.0;
