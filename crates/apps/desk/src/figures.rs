//! The measurements of a run, in the form of `deid --json`, and their totals.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::account::Variable;
use medveil_deid_core::assess::Joined;
use medveil_deid_core::receipt::FileReceipt;
use medveil_deid_core::search::SearchedColumn;
use medveil_identifiers::kind::Kind;
use medveil_report::{Conclusion, Manifest, knowledge};
use medveil_web::Look;
use medveil_words::Text;
use serde::Deserialize;

use crate::scan::{Table, is_identifier};

/// The maps are keyed by the file's name in the release.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Figures {
    pub(crate) files: Vec<FileReceipt>,
    risk: BTreeMap<String, FileRisk>,
    pub(crate) conclusion: Option<Conclusion>,
    pub(crate) manifest: Option<Manifest>,
    pub(crate) utility: BTreeMap<String, Utility>,
    linked: Vec<Joined>,
    pub(crate) lost_columns: BTreeMap<String, Vec<String>>,
    /// The warnings that need an action. Only the library gives them.
    pub(crate) checklist: Option<Vec<Note>>,
    pub(crate) review: BTreeMap<String, Vec<Note>>,
    pub(crate) notes: BTreeMap<String, Vec<Note>>,
    pub(crate) skipped: Vec<String>,
}

#[derive(Deserialize)]
struct FileRisk {
    identified: Vec<String>,
    after: Option<Risk>,
}

#[derive(Deserialize)]
struct Risk {
    min_class: u64,
}

#[derive(Deserialize)]
pub(crate) struct Utility {
    pub(crate) columns: Vec<ColumnUtility>,
}

#[derive(Deserialize)]
pub(crate) struct ColumnUtility {
    pub(crate) column: String,
    pub(crate) kind: Option<Kind>,
    pub(crate) treatment: String,
    pub(crate) entropy_kept: Option<f64>,
}

impl ColumnUtility {
    /// The share of information that is left; `None` for identifiers and constant columns. Mixing
    /// exact and coarse labels can raise the entropy, so the recoding's own loss caps it.
    pub(crate) fn retained(&self, file: &FileReceipt) -> Option<f64> {
        let entropy = self.entropy_kept.filter(|_| !is_identifier(self.kind))?;
        let loss = self.recoding(file).map_or(0.0, |recoded| recoded.loss);
        Some(entropy.min(1.0 - loss).abs())
    }

    /// How the privacy models changed the column, if they did.
    pub(crate) fn recoding<'a>(&self, file: &'a FileReceipt) -> Option<&'a SearchedColumn> {
        file.search.as_ref()?.columns.iter().find(|it| it.column == self.column && it.level > 0)
    }
}

/// A warning, or a note without a code.
#[derive(Deserialize)]
pub(crate) struct Note {
    #[serde(default)]
    pub(crate) code: String,
    en: String,
    zh: String,
}

impl Note {
    pub(crate) fn text(&self, look: &Look) -> &str {
        look.say(&self.en, &self.zh)
    }
}

/// Risk and usefulness of the whole release. `None` means not measured.
#[derive(Clone, Copy)]
pub(crate) struct Totals {
    /// The share of patients who are found with the knowledge that the plan assumes.
    pub(crate) risk: Option<f64>,
    /// In a draft, that share if no unconfirmed column is known.
    pub(crate) lower_risk: Option<f64>,
    /// The assumed knowledge in words.
    pub(crate) knowledge: Option<Text>,
    /// The plan's limit on that share.
    pub(crate) limit: Option<f64>,
    /// The smallest class in any table, or over linked tables.
    pub(crate) smallest_class: Option<u64>,
    pub(crate) records_in: u64,
    pub(crate) records_out: u64,
    /// The lowest [`ColumnUtility::retained`] of the columns that no rule removes. An average would
    /// hide a lost sex among untouched columns.
    pub(crate) information: Option<f64>,
}

impl Totals {
    /// The risk as a percentage, or as a draft's range.
    pub(crate) fn stated_risk(self) -> Option<String> {
        let upper = self.risk? * 100.0;
        Some(match self.lower_risk.map(|share| share * 100.0).filter(|it| upper - it >= 0.1) {
            Some(lower) => format!("{lower:.1}–{upper:.1} %"),
            None => format!("{upper:.1} %"),
        })
    }
}

impl Figures {
    pub(crate) fn is_draft(&self) -> bool {
        self.conclusion.as_ref().is_some_and(Conclusion::is_draft)
    }

    pub(crate) fn totals(&self) -> Totals {
        let measured = || self.risk.values().filter_map(|file| file.after.as_ref());
        let guess = self.conclusion.as_ref().and_then(|conclusion| conclusion.guess);
        let linked = self.linked.iter().map(|joined| joined.min_class);
        let classes = measured().map(|risk| risk.min_class).chain(linked);
        // For FHIR, HL7 and DICOM only a few patient attributes are measured, so only tables count.
        let tables =
            self.files.iter().filter_map(|file| Some((file, self.utility.get(&file.path)?)));
        let shares: Vec<f64> = tables
            .flat_map(|(file, utility)| {
                let released = utility.columns.iter().filter(|it| it.treatment != "removed");
                released.filter_map(move |it| it.retained(file))
            })
            .collect();
        let identifies = !self.identifiers().is_empty();
        Totals {
            risk: if identifies { Some(1.0) } else { guess },
            lower_risk: self
                .conclusion
                .as_ref()
                .and_then(|it| it.lower_guess)
                .filter(|_| !identifies),
            knowledge: self.conclusion.as_ref().map(|conclusion| knowledge(conclusion.knows)),
            limit: self.conclusion.as_ref().and_then(|conclusion| conclusion.limit),
            smallest_class: if identifies { Some(1) } else { classes.min() },
            records_in: self.files.iter().map(|file| file.input.records).sum(),
            records_out: self.files.iter().map(|file| file.output.records).sum(),
            information: shares.into_iter().reduce(f64::min),
        }
    }

    /// The direct identifiers that are released unchanged.
    pub(crate) fn identifiers(&self) -> Vec<String> {
        let names = self.risk.values().flat_map(|file| &file.identified);
        names.collect::<BTreeSet<_>>().into_iter().cloned().collect()
    }

    pub(crate) fn file(&self, path: &str) -> Option<&FileReceipt> {
        self.files.iter().find(|file| file.path == path)
    }

    /// The account of a needed, demographic or recoded column.
    pub(crate) fn variable(&self, path: &str, column: &str) -> Option<&Variable> {
        let mut variables = self.conclusion.as_ref()?.variables.iter();
        variables.find(|variable| variable.source == path && variable.name == column)
    }

    /// What happened to a column, in one word.
    pub(crate) fn treatment(&self, path: &str, name: &str) -> Option<&str> {
        /// The reasons for which local recoding empties a column.
        const REMOVED: [&str; 3] = ["dates-removed", "left-out", "unlinked"];

        let (file, columns) = (self.file(path)?, &self.utility.get(path)?.columns);
        let (column, rule) = columns.iter().zip(&file.rules).find(|(it, _)| it.column == name)?;
        let (recoded, counts) = (column.recoding(file), rule.counts);
        // The counts take the values of withheld records for removed, too.
        let is_emptied = match self.variable(path, name) {
            Some(variable) => variable.entry.all.emptied > 0,
            None => counts.removed > file.dropped,
        };
        Some(match column.treatment.as_str() {
            _ if recoded.is_some_and(|it| REMOVED.contains(&&*it.hierarchy)) => "removed",
            _ if self.variable(path, name).is_some_and(|it| it.entry.all.is_gone()) => "removed",
            _ if rule.action == "clean-text" => "cleaned",
            "kept" if recoded.is_some() => "generalised",
            "kept" if counts.changed + counts.invalid > 0 || is_emptied => "screened",
            other => other,
        })
    }

    /// The released file of a table. If the run renamed it, all files with the same columns.
    pub(crate) fn files_of(&self, table: &Table) -> Vec<&FileReceipt> {
        let has_same_columns = |file: &&FileReceipt| {
            let columns = self.utility.get(&file.path).into_iter().flat_map(|it| &it.columns);
            columns.map(|it| &it.column).eq(table.columns.iter().map(|column| &column.name))
        };
        match self.files.iter().find(|file| file.path == table.path) {
            Some(file) => vec![file],
            None if self.skipped.contains(&table.path) => Vec::new(),
            None => self.files.iter().filter(has_same_columns).collect(),
        }
    }
}
