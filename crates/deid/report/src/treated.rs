//! Groups the columns of a release by what happened to them.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::action::Change;
use medveil_words::Text;
use serde::{Deserialize, Serialize};

use crate::{FileReport, Item, Report};

impl Report {
    /// The names of the columns or paths, each group with its title. It needs the steward's
    /// report, because the counts in a release are rounded.
    #[doc(hidden)]
    pub fn treated_columns(&self) -> Vec<(Text, Vec<String>)> {
        let mut treated = Vec::new();
        let mut groups_of: BTreeMap<String, BTreeSet<Treatment>> = BTreeMap::new();
        for file in &self.files {
            for item in &file.items {
                let Some(group) = Treatment::new(file, item) else { continue };
                // The rules that keep elements of other formats are too many for a summary.
                if group == Treatment::Unchanged && table_name(file).is_none() {
                    continue;
                }
                let name = short_name(&item.place);
                groups_of.entry(name.clone()).or_default().insert(group);
                treated.push((file, group, name));
            }
        }
        let mut groups: BTreeMap<Treatment, Vec<String>> = BTreeMap::new();
        let mut seen = BTreeSet::new();
        for (file, group, name) in treated {
            // Without its table, a column would seem to be both removed and pseudonymised.
            let name = match table_name(file) {
                Some(table) if groups_of[&name].len() > 1 => format!("{table}.{name}"),
                _ => name,
            };
            if seen.insert((group, name.clone())) {
                groups.entry(group).or_default().push(name);
            }
        }
        groups.into_iter().map(|(group, names)| (group.title(), names)).collect()
    }
}

/// A table's path without its extension; `None` for other formats.
pub(crate) fn table_name(file: &FileReport) -> Option<&str> {
    let is_table = file.assessment.as_ref().is_some_and(|found| found.utility.sampled > 0);
    let path = file.path.as_str();
    is_table.then_some(path.rsplit_once('.').map_or(path, |(stem, _)| stem))
}

/// A column's name, or the element that a FHIR rule is about.
fn short_name(place: &str) -> String {
    let Some(paths) = place.strip_prefix("fhir ") else { return place.to_owned() };
    let path = paths.split(" | ").next().unwrap_or(paths);
    path.replace("nodesByType('", "").replace("')", "")
}

/// What a release has done to a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Treatment {
    Removed,
    Pseudonymised,
    Masked,
    Cleaned,
    Shifted,
    Generalised,
    Noised,
    Unchanged,
}

impl Treatment {
    /// `None` for an empty column.
    pub(crate) fn new(file: &FileReport, item: &Item) -> Option<Treatment> {
        let counts = item.counts;
        if counts.kept + counts.changed + counts.removed + counts.invalid == 0 {
            return None;
        }
        let recoding = file.recoding(&item.place).map(|column| column.hierarchy.as_str());
        Some(match (Treatment::from_action(&item.action), recoding) {
            _ if file.is_emptied(&item.place) || counts.kept + counts.changed == 0 => {
                Treatment::Removed
            }
            (Treatment::Shifted, Some("moved-with-stays")) => Treatment::Shifted,
            (Treatment::Shifted | Treatment::Unchanged, Some(_)) => Treatment::Generalised,
            (treatment, _) => treatment,
        })
    }

    /// What an action does, before any recoding.
    pub fn from_action(action: &str) -> Treatment {
        match Change::of(action) {
            _ if action == "clean-text" => Treatment::Cleaned,
            Change::Removed => Treatment::Removed,
            Change::Pseudonym | Change::Hashed | Change::Encrypted => Treatment::Pseudonymised,
            Change::Masked | Change::Substituted => Treatment::Masked,
            Change::Noised => Treatment::Noised,
            Change::Coarser => Treatment::Generalised,
            Change::Shifted => Treatment::Shifted,
            Change::Kept => Treatment::Unchanged,
        }
    }

    pub fn title(self) -> Text {
        match self {
            Treatment::Removed => Text::new("Removed", "已删除"),
            Treatment::Pseudonymised => Text::new("Replaced by pseudonyms", "已换成假名"),
            Treatment::Masked => Text::new("Masked or substituted", "已遮盖或替换"),
            Treatment::Cleaned => Text::new("Text cleaned", "已清理文本"),
            Treatment::Shifted => Text::new("Dates shifted", "已平移日期"),
            Treatment::Generalised => Text::new("Generalised", "已泛化"),
            Treatment::Noised => Text::new("Noise added", "已加噪"),
            Treatment::Unchanged => Text::new("Unchanged", "原样保留"),
        }
    }
}
