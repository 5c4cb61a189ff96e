//! What a run finds when it links its own input to the joined release.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::account::Variable;
use crate::confirmation::Unconfirmed;
use crate::plan::knowledge::Knowledge;

/// The patients whom a recipient with some knowledge finds.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Grade {
    pub knows: Knowledge,
    /// The share of patients for whom the most probable match is right.
    pub guess: f64,
    /// In a draft, `guess` counts unconfirmed columns as known, and this share does not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lower_guess: Option<f64>,
    /// The 95 % interval of `guess`. It is a single point if every patient was looked for.
    pub interval: [f64; 2],
    /// The share of patients whose right match has a probability of 90 % or more.
    pub certain: f64,
    /// The highest probability of any match.
    pub highest: f64,
    /// The share of searches whose best match is more probable than the release model allows.
    pub exposed: f64,
    /// The number of patients who were looked for.
    pub sought: u64,
    /// Whether these are all patients.
    pub complete: bool,
}

/// The figures of a [`Grade`] that a receipt states for each file.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct Found {
    /// The number of persons who were looked for.
    pub sought: u64,
    /// The share of persons who are found for certain.
    pub certain: f64,
    /// The share of persons who are found by picking one of the possible matches.
    pub guess: f64,
}

impl Grade {
    /// The figures in the form that receipts have.
    pub fn found(&self) -> Found {
        Found { sought: self.sought, certain: self.certain, guess: self.guess }
    }

    /// The higher figures of two separate searches.
    #[must_use]
    pub fn or(self, other: Grade) -> Grade {
        Grade {
            certain: self.certain.max(other.certain),
            highest: self.highest.max(other.highest),
            exposed: self.exposed.max(other.exposed),
            complete: self.complete && other.complete,
            ..if other.guess > self.guess { other } else { self }
        }
    }

    /// Whether more patients are found than `limit` allows.
    pub fn exceeds(&self, limit: f64) -> bool {
        // Classes of exactly k add up to the limit, give or take a rounding error.
        self.guess > limit + 1e-9
    }
}

/// A usual analysis that follows patients across tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Analysis {
    /// The number of patients with each of the most common diagnoses, added up.
    Cohorts,
    /// The number of visits that follow another within 30 days.
    Returns,
    /// The mean number of different diagnoses.
    CodesPerPatient,
    /// The mean days from a common diagnosis to the drug that goes with it.
    DaysToDrug,
    /// The yearly change of a common result, in standard errors. Of several, it is the one that the
    /// release changes most.
    Trend,
    /// The mean days from a patient's first date to the last, which is that of death or censoring.
    Survival,
}

/// The result of an analysis on the input and on the release.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct LinkedFigure {
    pub analysis: Analysis,
    /// Only the steward's report has the two results.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<f64>,
    /// `None` also if the release does not allow the analysis.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<f64>,
    /// Whether the difference could change a study's conclusion.
    pub changed: bool,
}

/// The number of patients in a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PatientCount {
    pub count: u64,
    pub accuracy: Accuracy,
}

/// How a count relates to the true number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Accuracy {
    Exact,
    Estimate,
    /// Some records could not be matched with the counted patients.
    AtLeast,
}

/// The risk and the usefulness of all tables of a release together.
#[derive(Clone, Debug, PartialEq)]
pub struct Measurement {
    pub assumed: Knowledge,
    /// The plan's `max-risk`.
    pub limit: Option<f64>,
    /// One entry for each knowledge that the release has columns for. Recoding and refusals go by
    /// these, also in a draft.
    pub grades: Vec<Grade>,
    /// The searches of a recipient who also knows the unconfirmed columns.
    pub upper_grades: Vec<Grade>,
    pub unconfirmed: Unconfirmed,
    /// `None` if nothing tells the patients apart.
    pub patients: Option<PatientCount>,
    /// One entry for each analysis that the input allows.
    pub usefulness: Vec<LinkedFigure>,
    /// What became of the needed, demographic and recoded variables.
    pub variables: Vec<Variable>,
    /// Whether dates of events are released.
    pub has_dates: bool,
    /// The files whose records were searched.
    pub files: Vec<String>,
}

impl Measurement {
    /// A measurement before the first search.
    pub fn new(assumed: Knowledge, limit: Option<f64>) -> Measurement {
        Measurement {
            assumed,
            limit,
            grades: Vec::new(),
            upper_grades: Vec::new(),
            unconfirmed: Unconfirmed::default(),
            patients: None,
            usefulness: Vec::new(),
            variables: Vec::new(),
            has_dates: false,
            files: Vec::new(),
        }
    }

    pub fn is_draft(&self) -> bool {
        !self.unconfirmed.is_empty()
    }

    /// The grades that a report states. Those of a draft are ranges.
    pub fn stated_grades(&self) -> Vec<Grade> {
        let mut grades = self.grades.clone();
        if self.is_draft() {
            self.upper_grades.iter().for_each(|upper| keep_higher(&mut grades, *upper));
            for grade in &mut grades {
                grade.lower_guess = Some(self.grade(grade.knows).map_or(0.0, |lower| lower.guess));
            }
        }
        grades
    }

    /// The stated grade for the knowledge that the plan assumes.
    pub fn stated_grade(&self) -> Option<Grade> {
        self.stated_grades().into_iter().find(|grade| grade.knows == self.assumed)
    }

    pub fn grade(&self, knows: Knowledge) -> Option<&Grade> {
        self.grades.iter().find(|grade| grade.knows == knows)
    }

    /// The share of patients who are found with the knowledge that the plan assumes.
    pub fn assumed_risk(&self) -> Option<f64> {
        self.grade(self.assumed).map(|grade| grade.guess)
    }

    /// That share and the plan's limit, if it is above the limit.
    pub fn excess(&self) -> Option<(f64, f64)> {
        let (grade, limit) = (self.grade(self.assumed)?, self.limit?);
        grade.exceeds(limit).then_some((grade.guess, limit))
    }

    /// Adds a separate search. Of two with the same knowledge, a recipient takes the better.
    pub fn add(&mut self, grade: Grade) {
        keep_higher(&mut self.grades, grade);
    }
}

fn keep_higher(grades: &mut Vec<Grade>, grade: Grade) {
    match grades.binary_search_by_key(&grade.knows, |other| other.knows) {
        Ok(at) => grades[at] = grades[at].or(grade),
        Err(at) => grades.insert(at, grade),
    }
}
