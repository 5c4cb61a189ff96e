//! The entries of the accounts. None of them holds a value of a patient.

use std::path::PathBuf;

use medveil_deid_core::plan::Knowledge;
use medveil_words::Words;
use serde::{Deserialize, Serialize};

use super::Cohort;

/// All that one recipient has.
#[derive(Clone, Debug, Serialize)]
pub struct Account {
    /// Its names. It has none if the disclosures have named no recipient.
    pub names: Vec<String>,
    /// The study that stands for an unnamed recipient of records.
    pub study: Option<String>,
    /// From the oldest.
    pub disclosures: Vec<Disclosure>,
}

/// A release, an answer or an output that has left, or the data behind such outputs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Disclosure {
    pub recipient: Option<String>,
    pub time: String,
    /// Its name in the record of its study, or in that of the answers.
    pub id: String,
    #[serde(flatten)]
    pub kind: Kind,
    /// Whether a person has stated that the recipient has destroyed it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_destroyed: bool,
    /// Whether a person has accepted that its record is lost.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_lost: bool,
    /// The patients of the export behind exact figures, unless an earlier entry has the same.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cohort: Option<Cohort>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    Release(Release),
    Answer(Answer),
    Hosted(Hosted),
    Outputs(Outputs),
}

/// A delivery of a study.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Release {
    pub study: String,
    pub number: u32,
    pub patients: Option<u64>,
    /// The share of patients who are found by a recipient who `knows` this.
    pub risk: Option<f64>,
    pub knows: Option<Knowledge>,
    /// Whether its plan recodes patients.
    pub recodes: bool,
    /// Whether the risk covers the studies that the recipient had by then.
    pub covers_other_studies: bool,
    /// Whether it has labels of its own, and was measured without its study's earlier deliveries.
    #[serde(default)]
    pub stands_alone: bool,
}

/// The answer to a query.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Answer {
    pub title: String,
    /// The SHA-256 digest of `answer.json`. It is empty if the answer was read in from a history.
    pub digest: String,
    /// The name of its rules of disclosure.
    pub rules: String,
    /// Who has asked for an exact answer, which a second person must approve.
    pub author: Option<String>,
    pub approved_by: Option<String>,
    /// What its reviewer must know: overruled doubts, and cells that are hidden as differences.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cautions: Vec<Words>,
}

/// A delivery to a hosted study, on which the recipient's scripts run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Hosted {
    pub study: String,
    /// The study's folder, which lists the outputs that have left.
    pub folder: PathBuf,
    pub number: u32,
    pub patients: u64,
}

/// The approved outputs of a script.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Outputs {
    pub study: String,
    pub run: u32,
    pub title: String,
    /// The number of the delivery that the script has read.
    pub delivery: Option<u32>,
    pub approved_by: Vec<String>,
}

/// What a person has stated about the recipients.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Statement {
    pub by: String,
    pub time: String,
    #[serde(flatten)]
    pub subject: Subject,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "states", rename_all = "kebab-case")]
pub enum Subject {
    /// Both names belong to one recipient.
    Same { names: [String; 2] },
    /// Two similar names belong to recipients who do not share their data.
    Different { names: [String; 2] },
    /// Only this recipient has ever had a study's deliveries.
    Moved { study: String, to: String },
    /// The recipient has destroyed all deliveries of a study.
    Destroyed { study: String },
    /// No exact figure of the recipient covers a variable of the study's first delivery.
    Compared { study: String },
    /// Work goes on without the disclosures whose records are lost.
    Loss,
}

impl Account {
    /// The highest risk among the deliveries that the recipient holds. It is `None` without any, or
    /// if they were not measured together.
    pub fn risk(&self) -> Option<f64> {
        let held = self.disclosures.iter().filter(|entry| !entry.is_destroyed);
        let (held, latest) = (held.filter_map(Disclosure::release), self.latest_releases());
        let has_others = |last: &Release| held.clone().filter(|own| own.study == last.study).nth(1);
        let is_covered = (latest.len() == 1 || latest.first()?.covers_other_studies)
            && latest.iter().all(|last| last.risk.is_some())
            && latest.iter().all(|last| !last.stands_alone || has_others(last).is_none());
        held.filter_map(|own| own.risk).reduce(f64::max).filter(|_| is_covered)
    }

    /// The latest delivery of each study that it holds, from the newest.
    pub fn latest_releases(&self) -> Vec<&Release> {
        let held = self.disclosures.iter().rev().filter(|entry| !entry.is_destroyed);
        let mut latest: Vec<&Release> = Vec::new();
        for release in held.filter_map(Disclosure::release) {
            if latest.iter().all(|own| own.study != release.study) {
                latest.push(release);
            }
        }
        latest
    }
}

impl Disclosure {
    pub fn new(recipient: Option<String>, time: String, id: String, kind: Kind) -> Disclosure {
        Disclosure { recipient, time, id, kind, is_destroyed: false, is_lost: false, cohort: None }
    }

    pub fn release(&self) -> Option<&Release> {
        if let Kind::Release(release) = &self.kind { Some(release) } else { None }
    }

    pub fn answer(&self) -> Option<&Answer> {
        if let Kind::Answer(answer) = &self.kind { Some(answer) } else { None }
    }

    pub fn hosted(&self) -> Option<&Hosted> {
        if let Kind::Hosted(hosted) = &self.kind { Some(hosted) } else { None }
    }

    /// Whether the record of the answers has its patients.
    pub(super) fn has_answer_file(&self) -> bool {
        matches!(self.kind, Kind::Answer(_) | Kind::Hosted(_))
    }

    pub(super) fn is_of(&self, study: &str) -> bool {
        self.release().is_some_and(|release| release.study == study)
    }
}

impl Answer {
    pub fn is_exact(&self) -> bool {
        self.author.is_some()
    }

    /// Whether it must not be handed over yet.
    pub fn awaits_review(&self) -> bool {
        self.is_exact() && self.approved_by.is_none()
    }
}
