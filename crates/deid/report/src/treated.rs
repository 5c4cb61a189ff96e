//! Groups the columns of a release by what happened to them.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::action::Change;
use medveil_words::Text;

use crate::{FileReport, Item, Report};

impl Report {
    /// The names of the changed columns or paths, each group with its title. It needs the
    /// steward's report, because the counts in a release are rounded.
    #[doc(hidden)]
    pub fn treated_columns(&self) -> Vec<(Text, Vec<String>)> {
        let mut treated = Vec::new();
        let mut groups_of: BTreeMap<String, BTreeSet<Group>> = BTreeMap::new();
        for file in &self.files {
            for item in &file.items {
                let Some(group) = Group::new(file, item) else { continue };
                let name = short_name(&item.place);
                groups_of.entry(name.clone()).or_default().insert(group);
                treated.push((file, group, name));
            }
        }
        let mut groups: BTreeMap<Group, Vec<String>> = BTreeMap::new();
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
fn table_name(file: &FileReport) -> Option<&str> {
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

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    Removed,
    Pseudonymised,
    Masked,
    Cleaned,
    Shifted,
    Generalised,
    Noised,
}

impl Group {
    /// `None` for a column that is empty or released as it is.
    fn new(file: &FileReport, item: &Item) -> Option<Group> {
        let counts = item.counts;
        if counts.kept + counts.changed + counts.removed + counts.invalid == 0 {
            return None;
        }
        let recoding = file.recoding(&item.place).map(|column| column.hierarchy.as_str());
        Some(match Change::of(&item.action) {
            _ if file.is_emptied(&item.place) || counts.kept + counts.changed == 0 => {
                Group::Removed
            }
            _ if item.action == "clean-text" => Group::Cleaned,
            Change::Removed => Group::Removed,
            Change::Pseudonym | Change::Hashed | Change::Encrypted => Group::Pseudonymised,
            Change::Masked | Change::Substituted => Group::Masked,
            Change::Noised => Group::Noised,
            Change::Coarser => Group::Generalised,
            Change::Shifted if matches!(recoding, None | Some("moved-with-stays")) => {
                Group::Shifted
            }
            Change::Shifted | Change::Kept => recoding.map(|_| Group::Generalised)?,
        })
    }

    fn title(self) -> Text {
        match self {
            Group::Removed => Text::new("Removed", "已删除"),
            Group::Pseudonymised => Text::new("Replaced by pseudonyms", "已换成假名"),
            Group::Masked => Text::new("Masked or substituted", "已遮盖或替换"),
            Group::Cleaned => Text::new("Text cleaned", "已清理文本"),
            Group::Shifted => Text::new("Dates shifted", "已平移日期"),
            Group::Generalised => Text::new("Generalised", "已泛化"),
            Group::Noised => Text::new("Noise added", "已加噪"),
        }
    }
}
