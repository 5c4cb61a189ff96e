//! Groups the columns of a release by what happened to them.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::account::{Difference, Holder, Variable};
use medveil_deid_core::action::Change;
use medveil_deid_core::kind::Kind;
use medveil_words::{Text, Words, words};
use serde::{Deserialize, Serialize};

use crate::rule_names::{Name, rule_names};
use crate::{Document, FileReport, Item, Report, image_profile};

impl Report {
    /// The names of the columns or paths, each group with its title. It needs the steward's
    /// report, because the counts in a release are rounded.
    pub fn treated_columns(&self) -> Vec<(Text, Vec<Words>)> {
        treated_in(self.files.iter(), &[])
    }
}

impl Document {
    /// Like [`Report::treated_columns`], with what the labels have done outside tables.
    pub fn treated_columns(&self) -> Vec<(Text, Vec<Words>)> {
        treated_in(self.report.files.iter(), self.variables())
    }
}

/// The groups of some files. The `variables` add what no rule's counts show.
pub fn treated_in<'a>(
    files: impl Iterator<Item = &'a FileReport>,
    variables: &[Variable],
) -> Vec<(Text, Vec<Words>)> {
    let (mut treated, mut places) = (Vec::new(), BTreeSet::new());
    // For each name: its groups, and whether a rule of the group matches all of it.
    let mut groups_of: BTreeMap<Name, BTreeMap<Treatment, bool>> = BTreeMap::new();
    let mut of_images = Vec::new();
    let mut partly_unchanged = BTreeSet::new();
    for file in files {
        let table = table_name(file);
        for item in &file.items {
            let Some(group) = Treatment::new(file, item) else { continue };
            if item.is_image_profile() {
                of_images.extend(image_profile::changes(item));
                continue;
            }
            // A required field is not gone: it holds a constant, which a reader must not trust.
            let constant = item.parameters["with"].as_str().filter(|_| item.action == "redact");
            let is_filled = table.is_none() && constant.is_some_and(|text| !text.is_empty());
            let group = if is_filled { Treatment::Masked } else { group };
            let names = match table {
                Some(_) => {
                    let name = Name::new(&item.place, &item.place);
                    partly_unchanged.extend(group.is_partial(item).then(|| name.clone()));
                    vec![(name, true)]
                }
                None if places.insert((&item.place, group)) => rule_names(&item.place),
                None => continue,
            };
            for (name, is_whole) in names {
                // A variable has the same values under a plainer name.
                if table.is_none() && is_removed_variable(variables, &name) {
                    continue;
                }
                *groups_of.entry(name.clone()).or_default().entry(group).or_default() |= is_whole;
                treated.push((table, group, name));
            }
        }
    }
    for (group, name) in variables.iter().filter_map(outside_tables).chain(of_images) {
        groups_of.entry(name.clone()).or_default().insert(group, true);
        treated.push((None, group, name));
    }

    // A short list must have the variables that a study has lost, before what every run removes.
    let lost = variables.iter().filter_map(outside_tables);
    let lost = Vec::from_iter(lost.filter(|(group, _)| *group == Treatment::Removed));
    treated.sort_by_key(|(_, _, name)| !lost.iter().any(|(_, own)| own == name));

    let mut groups: BTreeMap<Treatment, Vec<Words>> = BTreeMap::new();
    let mut seen = BTreeSet::new();
    for (table, group, name) in treated {
        let (is_mixed, is_whole) = (groups_of[&name].len() > 1, groups_of[&name][&group]);
        let is_partial = group == Treatment::Unchanged && partly_unchanged.contains(&name);
        let Name { en, zh } = name;
        let name = match table {
            // Without its table, a column would seem to be both removed and pseudonymised.
            Some(table) if is_mixed && is_partial => {
                words!("{table}.{en} (in part)", "{table}.{zh}（部分）")
            }
            Some(table) if is_mixed => words!("{table}.{en}", "{table}.{zh}"),
            Some(_) if is_partial => words!("{en} (in part)", "{zh}（部分）"),
            // The rules that keep elements of other formats are too many for a summary.
            None if group == Treatment::Unchanged => continue,
            None if is_mixed || !is_whole => words!("{en} (in part)", "{zh}（部分）"),
            _ => Words { en, zh },
        };
        if seen.insert((group, name.en.clone())) {
            groups.entry(group).or_default().push(name);
        }
    }
    groups.into_iter().map(|(group, names)| (group.title(), names)).collect()
}

fn is_removed_variable(variables: &[Variable], name: &Name) -> bool {
    let named = variables.iter().filter(|variable| variable.name == name.en);
    named.filter_map(outside_tables).any(|(group, _)| group == Treatment::Removed)
}

/// The group of a variable of another format, unless only its rule can tell.
fn outside_tables(variable: &Variable) -> Option<(Treatment, Name)> {
    let all = variable.entry.all;
    let group = match variable.difference {
        _ if variable.holder == Holder::Table || variable.kind == Some(Kind::EventDate) => {
            return None;
        }
        _ if all.is_gone() => Treatment::Removed,
        _ if all.exact == all.values() => Treatment::Unchanged,
        Difference::Coarser => Treatment::Generalised,
        Difference::Shifted | Difference::Other => return None,
    };
    let name = match variable.kind.map(Kind::title) {
        Some(title) => Name::new(title.en, title.zh),
        None => Name::new(&variable.name, variable.name_zh.as_ref()?),
    };
    Some((group, name))
}

/// A table's path without its extension; `None` for other formats.
pub(crate) fn table_name(file: &FileReport) -> Option<&str> {
    let is_table = file.assessment.as_ref().is_some_and(|found| found.utility.sampled > 0);
    let path = file.path.as_str();
    is_table.then_some(path.rsplit_once('.').map_or(path, |(stem, _)| stem))
}

/// What a release has done to a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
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
            // A rule that pools the oldest changes nothing where nobody is that old.
            (Treatment::Generalised, None) if item.released.is_some() && counts.changed == 0 => {
                Treatment::Unchanged
            }
            (Treatment::Shifted | Treatment::Unchanged, Some(_)) => Treatment::Generalised,
            (treatment, _) => treatment,
        })
    }

    /// Whether a column counts as unchanged, although some of its cells were changed or emptied.
    pub(crate) fn is_partial(self, item: &Item) -> bool {
        self == Treatment::Unchanged && item.released.is_some_and(|all| all.exact < all.values())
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
