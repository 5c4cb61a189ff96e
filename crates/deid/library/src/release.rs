//! What the steward learns of a release.

use medveil_deid_core::study::Study;
use medveil_errors::{Language, Message};
use medveil_report::Document;
use medveil_run::RunOutcome;

/// What became of a delivery. It has exact figures, so it stays in the hospital. The release's
/// folder has the receipt and the report for the recipient.
pub struct Release {
    files: Vec<ReleasedFile>,
    skipped: Vec<String>,
    warnings: Vec<Warning>,
    deletions: Vec<String>,
    report: Document,
}

/// A file of a release.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReleasedFile {
    /// Its path within the release.
    pub path: String,
    /// The number of rows, resources, messages or images that were read.
    pub records_in: u64,
    /// The number that were released.
    pub records_out: u64,
}

/// Something that a person should read before the release is handed over.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Warning {
    /// The path of the file within the release.
    pub file: String,
    /// Its text and its code, as in the report.
    pub message: Message,
}

impl Release {
    pub(crate) fn new(outcome: RunOutcome, study: &Study) -> Release {
        let report = outcome.document(study);
        let mut files = Vec::new();
        let mut warnings = Vec::new();
        for file in outcome.released.report.files {
            warnings.extend(file.warnings.into_iter().map(|warning| Warning {
                file: file.path.clone(),
                message: Message::from(warning.words).or_code(warning.code),
            }));
            files.push(ReleasedFile {
                path: file.path,
                records_in: file.records_in,
                records_out: file.records_out,
            });
        }
        let deletions = outcome.delivered.map(|delivered| delivered.deletions).unwrap_or_default();
        Release { files, skipped: outcome.released.skipped, warnings, deletions, report }
    }

    /// The released files, by path.
    pub fn files(&self) -> &[ReleasedFile] {
        &self.files
    }

    /// The files of the input that were left out, because they hold no data or are unreadable.
    pub fn skipped(&self) -> &[String] {
        &self.skipped
    }

    /// What a person should read before the release is handed over.
    pub fn warnings(&self) -> &[Warning] {
        &self.warnings
    }

    /// Whether a table or column has left that no person has confirmed.
    pub fn is_draft(&self) -> bool {
        self.report.conclusion.as_ref().is_some_and(|conclusion| conclusion.draft.is_some())
    }

    /// The share of patients whom a recipient finds with the knowledge that the plan assumes.
    /// `None` if nothing in the release could be measured.
    pub fn risk(&self) -> Option<f64> {
        self.report.conclusion.as_ref()?.guess
    }

    /// The pseudonyms of earlier deliveries that the recipient must now delete.
    pub fn deletions(&self) -> &[String] {
        &self.deletions
    }

    /// The steward's report as one HTML page, which opens in `language`.
    pub fn report_html(&self, language: Language) -> String {
        self.report.to_html(language)
    }
}

impl std::fmt::Debug for Release {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Release").field("files", &self.files).finish_non_exhaustive()
    }
}
