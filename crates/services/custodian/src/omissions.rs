//! Explains to the recipient why files of a dataset are missing from a release.

use std::collections::BTreeSet;

use medveil_errors::{Message, phrase};
use medveil_ledger::vocabulary::DataClass;
use medveil_run::is_generic_name;
use medveil_schema::table_name;

use crate::classes::columns::{classify, is_key};
use crate::classes::scope::Scope;
use crate::layout::{Layout, SchemaFile};
use crate::record_patients::RecordPatients;
use crate::variables::PublicNames;

/// A file of which no record is released.
pub(crate) struct Omitted<'a> {
    pub(crate) file: &'a SchemaFile,
    /// Its patients, each once. `None` stands for records without one.
    pub(crate) patients: Vec<Option<String>>,
    /// Whether the grant's classes cover any record.
    pub(crate) is_covered: bool,
}

/// The name and the reason for each file. `*` replaces a part of a name that may be patient data.
pub(crate) fn explain(
    omitted: &[Omitted<'_>],
    scope: Scope<'_>,
    patients: &RecordPatients,
) -> Vec<(String, Message)> {
    if omitted.is_empty() {
        return Vec::new();
    }
    let patients = patients.distinct();
    let names = PublicNames::new(&patients);
    let entries = omitted.iter().filter_map(|omitted| {
        let stem = names.stem(omitted.file, &omitted.patients);
        let table = table_name(&omitted.file.path);
        let name =
            if stem == table || is_generic_name(table) { table.to_owned() } else { stem + "*" };
        Some((name, omitted.reason(scope)?))
    });
    entries.collect()
}

impl Omitted<'_> {
    /// `None` for the file of one patient outside the cohort, who must leave no trace, and for a
    /// file without data.
    fn reason(&self, scope: Scope<'_>) -> Option<Message> {
        if self.file.is_side_file() {
            return None;
        }
        if scope.selection.is_some_and(|selection| !selection.has_file(self.file)) {
            return Some(phrase!("not selected in the request", "申请中未选择"));
        }
        if self.patients.is_empty() {
            return Some(phrase!("empty in the source", "源数据中没有记录"));
        }
        if !self.is_covered {
            return Some(not_granted(self.file, scope));
        }
        match BTreeSet::from_iter(self.patients.iter().flatten()).len() {
            0 => Some(phrase!(
                "not linked to patients, so consent and cohort criteria cannot be checked",
                "未关联到患者，无法核对授权和队列条件"
            )),
            1 => None,
            _ => Some(phrase!("no records for this cohort", "没有本队列的记录")),
        }
    }
}

/// Names the smallest set of further classes with which a column of the table would be released.
fn not_granted(file: &SchemaFile, scope: Scope<'_>) -> Message {
    if !file.layout().is_some_and(Layout::is_table) {
        return phrase!("outside the granted data classes", "不属于获批的数据类别");
    }
    let missing = |mut classes: BTreeSet<DataClass>| {
        classes.retain(|class| !scope.granted.contains(class));
        (!classes.is_empty()).then_some(classes)
    };
    let content = file.column_names().filter(|name| !is_key(file, name, scope.patient));
    let needed = content.filter_map(|name| missing(classify(file, name, scope.patient)?));
    let Some(classes) = needed.min_by_key(BTreeSet::len) else {
        return phrase!("the hospital has assigned no data class", "医院尚未指定数据类别");
    };
    let classes = classes.into_iter().map(DataClass::name).collect::<Vec<_>>().join("`, `");
    phrase!("data class `{classes}` is not granted", "数据类别 `{classes}` 未获批")
}
