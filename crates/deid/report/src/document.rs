//! A report as it is written: the measurements of a run, and the conclusions for its recipient.

use std::collections::BTreeMap;

use medveil_deid_core::account::Variable;
use medveil_deid_core::assess::{Measurement, Recipient, level};
use medveil_deid_core::detect::Language;
use medveil_deid_core::study::Study;
use medveil_deid_core::workload::TableWorkload;
use serde::Serialize;

use crate::{Conclusion, Grading, Manifest, Report, html};

/// The content of `report.json` and `report.html`.
#[derive(Clone, Debug, Serialize)]
pub struct Document {
    /// Whether the source dictionary has unconfirmed entries.
    pub draft: bool,
    #[serde(flatten)]
    pub(super) report: Report,
    /// `None` if the run ended before it measured its release.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conclusion: Option<Conclusion>,
    pub manifest: Manifest,
    /// The level under GB/T 42460-2023.
    pub grading: Grading,
    /// The [lost columns](crate::FileReport::lost_columns) of each file that has some, and the
    /// lost attributes of patients in each other format.
    pub lost_columns: BTreeMap<String, Vec<String>>,
    /// The results of the study's workload, by file.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub workload: BTreeMap<String, TableWorkload>,
}

impl Document {
    /// The steward's document on a run, with the recipient and the workload of its study.
    /// `measurement` is `None` if the run ended before it measured its release.
    pub fn new(report: &Report, study: &Study, measurement: Option<&Measurement>) -> Self {
        let mut document = Document::for_recipient(report, study.recipient(), measurement);
        let handover = study.handover();
        (document.manifest.recipient, document.manifest.purpose) =
            (handover.recipient, handover.purpose);
        if !report.exact {
            document.conclusion = document.conclusion.map(Conclusion::leaving);
        }
        if let Some(trial) = study.workload().filter(|_| report.exact) {
            document.workload = trial.results();
        }
        document
    }

    pub(super) fn for_recipient(
        report: &Report,
        recipient: Recipient,
        measurement: Option<&Measurement>,
    ) -> Self {
        let mut report = report.clone();
        let conclusion = measurement.map(|measurement| Conclusion::new(&report, measurement));
        let has_dates = measurement.is_some_and(|measurement| measurement.has_dates);
        let grading = Grading::new(&report, recipient, conclusion.as_ref(), has_dates);
        for file in &mut report.files {
            let Some((assessment, evaluation)) =
                file.assessment.as_ref().zip(file.evaluation.as_mut())
            else {
                continue;
            };
            let own = level(assessment, report.plan.release_model, &recipient);
            // A table is no safer than the release to which it can be joined.
            evaluation.level = grading.cap().map_or(own, |cap| cap.min(own));
            let states_found = assessment.found.is_some() && report.exact;
            measurement.into_iter().filter(|_| states_found).for_each(|all| file.adopt(all));
        }
        let variables = measurement.map_or(&[][..], |all| &all.variables);
        Document {
            draft: measurement.is_some_and(Measurement::is_draft),
            conclusion,
            manifest: Manifest::new(&report, measurement),
            grading,
            lost_columns: report.lost(variables),
            workload: BTreeMap::new(),
            report,
        }
    }

    /// The document for the release. A workload has exact figures about the raw data, so it stays
    /// with the steward.
    #[must_use]
    pub fn leaving(self) -> Self {
        let conclusion = self.conclusion.map(Conclusion::leaving);
        Document { report: self.report.leaving(), conclusion, workload: BTreeMap::new(), ..self }
    }

    /// Empty in the document of a release.
    pub(crate) fn variables(&self) -> &[Variable] {
        self.conclusion.as_ref().map_or(&[], |all| &all.variables)
    }

    /// The text of `report.json`.
    pub fn to_json_text(&self) -> String {
        serde_json::to_string_pretty(self).expect("a report has string keys only") + "\n"
    }

    /// The text of `report.html`, which opens in the language `first`.
    pub fn to_html(&self, first: Language) -> String {
        html::page(self, first)
    }
}
