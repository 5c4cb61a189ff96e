//! Everything that leaves with a release: who gets it, why, of how many patients, and each column.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Not;

use medveil_deid_core::assess::{Measurement, PatientCount};
use medveil_deid_core::plan::Plan;
use medveil_words::Text;
use serde::{Deserialize, Serialize};

use crate::treated::{Treatment, table_name};
use crate::{Conclusion, FileReport, Item, Report};

/// The parts of `report.json` by which people decide on a release.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Statement {
    pub conclusion: Conclusion,
    /// It is empty for a report that has none.
    #[serde(default)]
    pub manifest: Manifest,
}

/// The contents of a release.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    pub recipient: Option<String>,
    pub purpose: Option<String>,
    /// `None` if nothing tells the patients apart.
    pub patients: Option<PatientCount>,
    pub contents: Vec<ManifestEntry>,
}

/// The tables with the same columns, or all files of another format.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManifestEntry {
    pub files: Vec<String>,
    pub is_table: bool,
    /// `None` for a reader who must not learn exact sizes.
    pub records: Option<u64>,
    /// The columns that leave with values. Other formats than tables leave as whole records.
    pub columns: Vec<ManifestColumn>,
    /// The items to whose rows the study's list limits a long table.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub items: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ManifestColumn {
    pub name: String,
    pub treatment: Treatment,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub unconfirmed: bool,
    /// Whether some cells of an unchanged column were changed or emptied.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub in_part: bool,
}

impl Statement {
    /// What introduces the [worst case](Statement::worst_case).
    pub const UNTRIED: Text = Text::new(
        "The cohort is too small for a reliable trial, so this is the worst case. A release with a \
         higher risk is refused, and so few patients may lose most of their demographic detail.",
        "队列人数太少，无法可靠地试运行，以下是最坏情形。风险更高的发布会被拒绝；\
         患者这么少，人口学信息可能所剩无几。",
    );

    /// The statement on a plan that was not tried. The caller adds its contents and its bounds.
    pub fn worst_case(plan: &Plan) -> Statement {
        Statement { conclusion: Conclusion::worst_case(plan), manifest: Manifest::default() }
    }
}

impl Manifest {
    /// It needs the steward's report, because the counts in a release are rounded.
    pub(crate) fn new(report: &Report, measurement: Option<&Measurement>) -> Manifest {
        let (mut contents, mut positions) = (Vec::<ManifestEntry>::new(), BTreeMap::new());
        for file in report.files.iter().filter(|file| file.has_output()) {
            let unconfirmed = measurement.and_then(|all| all.unconfirmed.columns.get(&file.path));
            let columns = table_name(file).map(|_| leaving_columns(file, unconfirmed));
            let items = file.listed_items();
            let sort = (&file.format, columns.clone(), items.clone());
            let at = *positions.entry(sort).or_insert(contents.len());
            match contents.get_mut(at) {
                Some(entry) => entry.files.push(file.path.clone()),
                None => contents
                    .push(ManifestEntry { items, ..ManifestEntry::new(&file.path, columns) }),
            }
            *contents[at].records.get_or_insert(0) += file.records_out;
        }
        let patients = measurement.and_then(|measurement| measurement.patients);
        Manifest { recipient: None, purpose: None, patients, contents }
    }
}

impl ManifestEntry {
    /// A file of unstated size, with its columns if it is a table.
    pub fn new(file: &str, columns: Option<Vec<ManifestColumn>>) -> ManifestEntry {
        let (is_table, columns) = (columns.is_some(), columns.unwrap_or_default());
        ManifestEntry { files: vec![file.to_owned()], is_table, columns, ..Self::default() }
    }

    /// The columns by treatment, the unchanged ones first.
    pub fn by_treatment(&self) -> impl Iterator<Item = (Treatment, Vec<&ManifestColumn>)> {
        let mut groups: BTreeMap<Treatment, Vec<_>> = BTreeMap::new();
        self.columns
            .iter()
            .for_each(|column| groups.entry(column.treatment).or_default().push(column));
        groups.into_iter().rev()
    }
}

impl ManifestColumn {
    /// `None` if the column does not leave.
    pub fn new(name: String, treatment: Treatment, unconfirmed: bool) -> Option<ManifestColumn> {
        let column = ManifestColumn { name, treatment, unconfirmed, in_part: false };
        (treatment != Treatment::Removed).then_some(column)
    }
}

fn leaving_columns(
    file: &FileReport,
    unconfirmed: Option<&BTreeSet<String>>,
) -> Vec<ManifestColumn> {
    let column = |item: &Item| {
        let is_unconfirmed = unconfirmed.is_some_and(|names| names.contains(&item.place));
        let treatment = Treatment::new(file, item)?;
        let column = ManifestColumn::new(item.place.clone(), treatment, is_unconfirmed)?;
        Some(ManifestColumn { in_part: treatment.is_partial(item), ..column })
    };
    file.items.iter().filter_map(column).collect()
}
