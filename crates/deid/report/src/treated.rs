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
        let mut groups: BTreeMap<Group, Vec<String>> = BTreeMap::new();
        let mut seen = BTreeSet::new();
        for file in &self.files {
            for item in &file.items {
                let place = short_name(&item.place);
                if let Some(group) = Group::new(file, item)
                    && seen.insert((group, place.clone()))
                {
                    groups.entry(group).or_default().push(place);
                }
            }
        }
        groups.into_iter().map(|(group, names)| (group.title(), names)).collect()
    }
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
        let (en, zh) = match self {
            Group::Removed => ("Removed", "已删除"),
            Group::Pseudonymised => ("Replaced by pseudonyms", "已换成假名"),
            Group::Masked => ("Masked or substituted", "已遮盖或替换"),
            Group::Cleaned => ("Text cleaned", "已清洗文本"),
            Group::Shifted => ("Dates shifted", "已平移日期"),
            Group::Generalised => ("Generalised", "已泛化"),
            Group::Noised => ("Noise added", "已加噪"),
        };
        Text { en, zh }
    }
}
