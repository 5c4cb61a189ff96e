//! What the sheet says of each table's file: its name in releases, and the parts that stay behind.

use std::collections::{BTreeMap, BTreeSet};

use medveil_errors::{Coded, Message};
use medveil_intake::dictionary_entries::reads_file_name;
use medveil_intake::layouts::names;
use medveil_intake::name_list::list;
use medveil_intake::source::Source;
use medveil_schema::{Table, table_name};
use medveil_words::{Text, Words, words};

use super::model::EntryId;

/// The treatment of a hidden column.
pub(super) const HIDDEN: Text =
    Text::new("hidden in the workbook, and withheld", "在工作簿中被隐藏，不予发布");

pub(super) struct TableFiles<'a> {
    /// The source of each model.
    sources: Vec<Option<&'a Source>>,
    /// The stated and proposed names, by file in the input.
    names: BTreeMap<String, String>,
    hidden: BTreeSet<EntryId>,
}

impl<'a> TableFiles<'a> {
    pub(super) fn new(models: &[Table], sources: &'a [Source]) -> TableFiles<'a> {
        let by_name = BTreeMap::from_iter(sources.iter().map(|source| (&source.name, source)));
        let sources = Vec::from_iter(models.iter().map(|model| by_name.get(&model.file).copied()));
        let mut named = Vec::new();
        let mut hidden = BTreeSet::new();
        for (at, (model, source)) in models.iter().zip(&sources).enumerate() {
            let Some(source) = *source else { continue };
            if !reads_file_name(model) {
                named.push(source);
            }
            hidden.extend(source.hidden_variables(model).into_iter().map(|column| (at, column)));
        }
        TableFiles { names: names::propose(&named), sources, hidden }
    }

    pub(super) fn source(&self, table: usize) -> Option<&'a Source> {
        self.sources[table]
    }

    pub(super) fn lasting_name(&self, file: &str) -> Option<String> {
        self.names.get(file).cloned()
    }

    pub(super) fn is_hidden(&self, entry: EntryId) -> bool {
        self.hidden.contains(&entry)
    }

    pub(super) fn notes(&self) -> Vec<Words> {
        let mut notes = Vec::new();
        let mut renamed = Vec::new();
        for source in self.sources.iter().flatten() {
            let file = source.input_name();
            let hidden = source.hidden.notes().into_iter().chain(source.advice_on_hidden());
            let shown = file.replace(char::is_control, "?");
            notes.extend(hidden.map(|note| Words::from(Message::from(note).located(&shown))));
            if table_name(&source.name) != table_name(file) && !self.names.contains_key(file) {
                renamed.push(file.to_owned());
            }
        }
        if !renamed.is_empty() {
            let Words { en, zh } = list(&renamed, 12);
            notes.push(words!(
                "released under other names until their layout has a `name`, because a number or \
                 name in theirs may identify: {en}",
                "以下文件名中的数字或姓名可能识别个人，在布局中指定 `name` 之前，发布时将改名：{zh}"
            ));
        }
        notes
    }
}
