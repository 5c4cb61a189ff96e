//! Merges two people's edits of one dictionary. Every front end saves through it.
//!
//! The unit is what one answer settles: a column's entry, a table's path to its patients, or any
//! other setting of a table. Edits of different units merge, and so do equal answers.

use std::collections::{BTreeMap, BTreeSet};

use medveil_errors::{Message, message};
use medveil_intake::name_list::list;
use medveil_schema::{Column, Schema, Table, table_name};
use serde::Deserialize;
use serde_json::{Value, json};

use super::entries::unanswered;
use super::matching::{ExportedTable, file_headers, match_tables, respell};

/// A dictionary with the edits of both sides.
pub struct MergedDictionary {
    /// Where they conflict, it has the later edit.
    pub dictionary: Schema,
    /// The tables and columns for which they have answered differently.
    pub conflicts: Vec<String>,
}

impl MergedDictionary {
    /// Applies the changes from `base` to `edited` to the dictionary that is `saved` by now.
    pub fn new(base: &Schema, saved: &Schema, edited: &Schema) -> MergedDictionary {
        let mut conflicts = Vec::new();
        if let Some(only) = only_change(base, saved, edited) {
            return MergedDictionary { dictionary: only.clone(), conflicts };
        }

        let mut sides = [base, saved, edited].map(tables_by_file);
        follow_exports(&mut sides, base, edited);
        follow_exports(&mut sides, base, saved);
        let files: BTreeSet<&String> = sides.iter().flat_map(BTreeMap::keys).collect();
        let tables = files.into_iter().filter_map(|file| {
            merge_table(sides.each_ref().map(|side| side.get(file)), &mut conflicts)
        });

        let losses = edited.losses().iter().filter(|loss| !base.losses().contains(loss));
        let dictionary = saved.with_tables(tables.collect()).accepting(losses.cloned());
        MergedDictionary { dictionary, conflicts }
    }

    /// The dictionary, unless the later edit would undo an answer that its author has not seen.
    pub fn into_agreed(self) -> Result<Schema, Message> {
        if self.conflicts.is_empty() {
            return Ok(self.dictionary);
        }
        let names = Message::from(list(&self.conflicts, 12));
        Err(message!(
            "sheet.conflict",
            "somebody has meanwhile answered differently for {names}, so these answers are not \
             saved; review the dictionary again",
            "其间已有人对 {names} 作出不同的回答，本次回答未保存；请重新确认源数据字典"
        ))
    }
}

fn tables_by_file(dictionary: &Schema) -> BTreeMap<String, Table> {
    dictionary.tables().iter().map(|table| (table.file.clone(), table.clone())).collect()
}

/// The value to keep, unless both sides have changed it in different ways.
fn only_change<T: PartialEq>(base: T, saved: T, edited: T) -> Option<T> {
    if edited == base || edited == saved { Some(saved) } else { (saved == base).then_some(edited) }
}

/// Gives the entries of all sides the files and headers of a later export that `side` has seen.
fn follow_exports(sides: &mut [BTreeMap<String, Table>; 3], base: &Schema, side: &Schema) {
    let gone = base.tables().iter().filter(|table| side.table(&table.file).is_none());
    let gone = Vec::from_iter(gone.cloned());
    let new = side.tables().iter().filter(|table| base.table(&table.file).is_none());
    let new =
        new.map(|table| ExportedTable { files: [&table.file; 2], headers: file_headers(table) });
    let new = Vec::from_iter(new);

    for (exported, at) in new.iter().zip(match_tables(&gone, &new)) {
        let Some(at) = at else { continue };
        let file = exported.files[0];
        for tables in sides.iter_mut().filter(|tables| !tables.contains_key(file)) {
            let old = tables.remove(&gone[at].file);
            tables.extend(old.map(|old| (file.to_owned(), respell(&old, exported))));
        }
    }
}

fn merge_table(
    [base, saved, edited]: [Option<&Table>; 3],
    conflicts: &mut Vec<String>,
) -> Option<Table> {
    if let Some(only) = only_change(base, saved, edited) {
        return only.cloned();
    }
    let name = table_name(&edited.or(saved)?.file);
    let (Some(saved), Some(edited)) = (saved, edited) else {
        conflicts.push(name.to_owned());
        return edited.cloned();
    };
    let empty = Table::default();
    let sides = [base.unwrap_or(&empty), saved, edited];

    let settings = sides.map(|table| json!(Table { columns: Vec::new(), ..without_link(table) }));
    let settings = merge_settings(settings.each_ref(), name, conflicts);
    let mut table = Table::deserialize(settings).expect("each setting is that of a table");

    // Whoever confirms a table vouches for its path to the patients, so the two go together.
    let [base_link, saved_link, edited_link] = sides.map(|side| (link(side), &side.confirmed_by));
    let agreed = only_change(base_link, saved_link, edited_link).or_else(|| {
        let confirmed = if saved_link.1.is_some() { saved_link } else { edited_link };
        (saved_link.0 == edited_link.0).then_some(confirmed)
    });
    if agreed.is_none() {
        conflicts.push(name.to_owned());
    }
    let ((patient, through, reference), by) = agreed.unwrap_or(edited_link);
    table.patient = patient.clone();
    table.through = through.clone();
    table.reference = reference;
    table.confirmed_by = by.clone();

    // Columns keep the order of the later edit. Those that only the saved one has follow.
    let by_name = sides
        .map(|side| BTreeMap::from_iter(side.columns.iter().map(|column| (&column.name, column))));
    let added = saved.columns.iter().filter(|column| !by_name[2].contains_key(&column.name));
    for column in edited.columns.iter().chain(added) {
        let entries = by_name.each_ref().map(|side| side.get(&column.name).copied());
        let agreed = merge_column(entries);
        if agreed.is_none() {
            conflicts.push(edited.qualify(&column.name));
        }
        table.columns.extend(agreed.unwrap_or(entries[2]).cloned());
    }
    Some(table)
}

fn link(table: &Table) -> (&Option<String>, &Option<String>, bool) {
    (&table.patient, &table.through, table.reference)
}

fn without_link(table: &Table) -> Table {
    Table { patient: None, through: None, reference: false, confirmed_by: None, ..table.clone() }
}

/// Merges settings one by one, and so those within a setting such as `layout`. A null is absent.
fn merge_settings(sides: [&Value; 3], name: &str, conflicts: &mut Vec<String>) -> Value {
    let [base, saved, edited] = sides;
    if let Some(only) = only_change(base, saved, edited) {
        return only.clone();
    }
    if !sides.iter().all(|side| side.is_object() || side.is_null()) {
        conflicts.push(name.to_owned());
        return edited.clone();
    }
    let keys = sides.iter().filter_map(|side| side.as_object()).flat_map(|side| side.keys());
    let settings = BTreeSet::from_iter(keys).into_iter().map(|key| {
        let value =
            merge_settings(sides.map(|side| &side[key]), &format!("{name}.{key}"), conflicts);
        (key.clone(), value)
    });
    Value::Object(settings.filter(|(_, value)| !value.is_null()).collect())
}

/// The entry to keep, if any; the outer `None` is a conflict.
fn merge_column([base, saved, edited]: [Option<&Column>; 3]) -> Option<Option<&Column>> {
    if let Some(only) = only_change(base, saved, edited) {
        return Some(only);
    }

    // To list a column is no answer, unless that withdraws an earlier one.
    if says_nothing(base) && (says_nothing(saved) || says_nothing(edited)) {
        return Some(if says_nothing(edited) { saved } else { edited });
    }

    // Two people may give the same answer, or one may confirm a key that the other relies on.
    let (first, second) = saved.zip(edited)?;
    let is_same = meaning(first) == meaning(second)
        && first.known_as.zip(second.known_as).is_none_or(|(one, other)| one == other);
    is_same.then_some(if first.is_confirmed() { saved } else { edited })
}

fn says_nothing(entry: Option<&Column>) -> bool {
    entry.is_none_or(|column| *column == unanswered(column))
}

/// An entry without what its confirmation adds.
fn meaning(entry: &Column) -> Column {
    let forms = BTreeSet::new();
    Column { confirmed_by: None, reviewed: false, known_as: None, forms, ..entry.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SEX: &str = "{ name = 'sex', kind = 'sex', confirmed-by = 'Lin' }";
    const HIV_KEPT: &str = "{ name = 'hiv', known-as = 'chart', confirmed-by = 'Lin' }";
    const HIV_REMOVED: &str = "{ name = 'hiv', remove = true, confirmed-by = 'Bo' }";
    const SODIUM: &str = "{ name = 'sodium', known-as = 'chart', confirmed-by = 'Lin' }";

    fn visits(file: &str, settings: &str, columns: &[&str]) -> Schema {
        let columns = columns.join(",");
        let text =
            format!("version = 4\n[[table]]\nfile = '{file}'\n{settings}\ncolumns = [{columns}]");
        Schema::from_toml(&text).unwrap()
    }

    fn columns(columns: &[&str]) -> Schema {
        visits("visits.csv", "", columns)
    }

    #[test]
    fn a_later_save_keeps_a_removal_that_it_has_not_seen() {
        let base = columns(&[SEX, HIV_KEPT]);
        let (saved, edited) = (columns(&[SEX, HIV_REMOVED]), columns(&[SEX, HIV_KEPT, SODIUM]));
        let merged = MergedDictionary::new(&base, &saved, &edited).into_agreed().unwrap();
        assert_eq!(merged, columns(&[SEX, HIV_REMOVED, SODIUM]));
    }

    #[test]
    fn different_answers_for_one_column_refuse_the_second() {
        let merged = MergedDictionary::new(
            &Schema::default(),
            &columns(&[HIV_REMOVED]),
            &columns(&[HIV_KEPT]),
        );
        assert!(merged.into_agreed().unwrap_err().to_string().contains("visits.hiv"));
    }

    #[test]
    fn first_reviews_merge_where_one_only_lists_a_column_or_both_agree() {
        let saved = columns(&[&SEX.replace("Lin", "Bo"), HIV_REMOVED, "{ name = 'sodium' }"]);
        let edited = columns(&[SEX, "{ name = 'hiv' }", SODIUM]);
        let merged = MergedDictionary::new(&Schema::default(), &saved, &edited);
        assert_eq!(merged.conflicts, [""; 0]);
        assert_eq!(merged.dictionary, columns(&[&SEX.replace("Lin", "Bo"), HIV_REMOVED, SODIUM]));
    }

    #[test]
    fn settings_merge_one_by_one_and_the_patient_as_a_whole() {
        let table = |settings| visits("visits.csv", settings, &[SEX]);
        let merge =
            |saved, edited| MergedDictionary::new(&table(""), &table(saved), &table(edited));
        let merged = merge("layout = { header = 'yes' }", "layout = { skip-rows = 2 }\nname = 'v'");
        let both = table("layout = { header = 'yes', skip-rows = 2 }\nname = 'v'");
        assert_eq!(merged.into_agreed().unwrap(), both);
        assert_eq!(merge("name = 'a'", "name = 'b'").conflicts, ["visits.name"]);
        assert_eq!(merge("patient = 'sex'", "reference = true").conflicts, ["visits"]);
    }

    #[test]
    fn an_edit_follows_its_table_into_a_later_export() {
        let base = visits("visits_202401.csv", "", &[SEX, HIV_KEPT]);
        let saved = visits("visits_202401.csv", "", &[SEX, HIV_REMOVED]);
        let edited = visits("visits_202402.csv", "", &[SEX, HIV_KEPT, SODIUM]);
        let merged = MergedDictionary::new(&base, &saved, &edited).into_agreed().unwrap();
        assert_eq!(merged, visits("visits_202402.csv", "", &[SEX, HIV_REMOVED, SODIUM]));
    }
}
