//! Writes a person's statement about a layout or a name into the dictionary.
//!
//! The file may be unreadable without the statement, so no confirmation sheet is needed.

use std::path::PathBuf;

use medveil_errors::{Message, message};
use medveil_schema::{Schema, StatedLayout, Table, split_extension, table_name};

use super::series::{series, sheet_series};
use super::{names, reading};
use crate::formats::documents::has_hidden_text;
use crate::inputs as intake;
use crate::inputs::sheets;
use crate::name_list::list;
use crate::source::is_named_as_workbook;
use crate::statements::Layouts;

/// A dictionary, with the files and sheets of an input about which it can state something.
#[derive(Clone, Debug, Default)]
pub struct LayoutEditor {
    dictionary: Schema,
    places: Vec<LayoutPlace>,
}

/// A file or a sheet, readable or not.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LayoutPlace {
    /// Its name in the dictionary: `visits.csv`, `ward.xlsx`, or `ward/Visits.xlsx` for a sheet.
    pub file: String,
    /// Whether it is delimited text or a sheet. Other tables take only a name.
    has_layout: bool,
    /// Whether it is a document with hidden text, which takes only an answer for that.
    is_document: bool,
}

impl LayoutPlace {
    /// Whether its format has this setting.
    pub fn takes(&self, setting: &str) -> bool {
        let is_sheet = is_named_as_workbook(self.file.as_ref());
        match setting {
            HIDDEN_TEXT => self.is_document,
            NAME => !self.is_document,
            SHEET | "hidden-rows" | "hidden-columns" => is_sheet,
            "encoding" | "delimiter" => self.has_layout && !is_sheet,
            _ => self.has_layout,
        }
    }
}

impl LayoutEditor {
    /// Lists the inputs. A fault of a file is no error, since a statement may mend it.
    pub fn new(inputs: &[PathBuf], dictionary: Schema) -> LayoutEditor {
        let found = intake::list_leniently(inputs, Layouts::new(&dictionary));
        let tables = found.files.iter().filter_map(|source| {
            let has_layout = reading::may_have_layout(source);
            (has_layout || source.format.table().is_some())
                .then(|| (source.name.clone(), has_layout))
        });
        let unreadable =
            found.unreadable.iter().map(|file| match is_named_as_workbook(file.name.as_ref()) {
                true => sheets::book_file(&file.name),
                false => file.name.clone(),
            });
        let others = unreadable.chain(found.sheets.iter().cloned()).map(|file| (file, true));

        let places = tables.chain(others).map(|(file, has_layout)| LayoutPlace {
            file,
            has_layout,
            is_document: false,
        });
        let documents = found.files.iter().filter(|source| has_hidden_text(source)).map(|source| {
            LayoutPlace { file: source.name.clone(), has_layout: false, is_document: true }
        });
        let mut places = Vec::from_iter(places.chain(documents));
        places.sort();
        places.dedup();
        LayoutEditor { dictionary, places }
    }

    pub fn places(&self) -> &[LayoutPlace] {
        &self.places
    }

    /// What holds for a file so far.
    pub fn layout(&self, file: &str) -> StatedLayout {
        Layouts::new(&self.dictionary).layout(file)
    }

    /// The name that the dictionary gives to a file, or to an earlier one of its series.
    pub fn name(&self, file: &str) -> Option<String> {
        Layouts::new(&self.dictionary).given(file)?.0.name.clone()
    }

    pub fn into_dictionary(self) -> Schema {
        self.dictionary
    }

    /// [`state`](Self::state) for the text `TABLE.SETTING=VALUE`.
    pub fn state_text(&mut self, text: &str) -> Result<(), Message> {
        // The name of a table may contain `.` and `=`, and a delimiter may be either.
        let settings = StatedLayout::SETTINGS.map(|(setting, _)| setting);
        let splits = text.match_indices('=').filter_map(|(at, _)| {
            let (table, setting) = text[..at].rsplit_once('.')?;
            Some((table, setting, &text[at + 1..]))
        });
        let known =
            splits.clone().find(|(_, setting, _)| *setting == NAME || settings.contains(setting));
        let Some((table, setting, value)) = known.or_else(|| splits.clone().next()) else {
            return Err(message!(
                "schema.layout",
                "write a layout as TABLE.SETTING=VALUE, such as `visits.header=yes`",
                "布局应写作 表.设置=取值，如 `visits.header=yes`"
            ));
        };
        self.state(table, setting, value)
    }

    /// States one setting of a table, a workbook or a sheet. `auto` withdraws a statement.
    pub fn state(&mut self, table: &str, setting: &str, value: &str) -> Result<(), Message> {
        let place = self.find(table, setting == HIDDEN_TEXT)?.clone();
        let mut tables = self.dictionary.tables().to_vec();
        let at = self.entry(&mut tables, &place.file, setting);
        if setting == NAME {
            tables[at].name = self.free_name(&tables[at].file, value)?;
        } else {
            tables[at].layout = tables[at].layout.with(setting, value)?;
            reading::check(&tables[at].layout)?;
            check_fit(&place, setting)?;

            // A statement about a workbook replaces those about its sheets.
            let folder = format!("{}/", split_extension(&place.file).0);
            let is_book = setting != SHEET && is_named_as_workbook(place.file.as_ref());
            for sheet in
                tables.iter_mut().filter(|table| is_book && table.file.starts_with(&folder))
            {
                sheet.layout = sheet.layout.with(setting, StatedLayout::AUTO)?;
            }
        }
        tables.retain(|table| *table != Table { file: table.file.clone(), ..Table::default() });
        self.dictionary = self.dictionary.with_tables(tables);
        Ok(())
    }

    /// The place that a person means: by its file, its path or name without the extension, or as
    /// messages write a sheet, `ward.xlsx/Visits`.
    fn find(&self, table: &str, is_document: bool) -> Result<&LayoutPlace, Message> {
        let alike = || self.places.iter().filter(move |place| place.is_document == is_document);
        let sheet = table.rsplit_once('/').map(|(book, sheet)| sheets::sheet_file(book, sheet));
        let book = sheets::book_file(table);
        let name = sheets::file_name(table, &[]);
        let tests: [&dyn Fn(&str) -> bool; 3] = [
            &|file| file == table,
            &|file| {
                split_extension(file).0 == table || file == book || sheet.as_deref() == Some(file)
            },
            &|file| table_name(file) == name,
        ];
        let mut matches =
            tests.into_iter().map(|fits| Vec::from_iter(alike().filter(|place| fits(&place.file))));
        let found = matches.find(|found| !found.is_empty());
        if let Some([place]) = found.as_deref() {
            return Ok(place);
        }
        let places = found.unwrap_or_else(|| alike().collect());
        let files =
            Message::from(list(&Vec::from_iter(places.iter().map(|place| place.file.clone())), 12));
        let table = table.escape_debug().to_string();
        if is_document {
            return Err(message!(
                "schema.layout",
                "`{table}` names no single document with covered or invisible text",
                "`{table}` 未能唯一对应含有被遮盖或不可见文字的文档"
            ));
        }
        Err(message!(
            "schema.no_table",
            "`{table}` names no single table of the input; write one of {files}",
            "`{table}` 未能唯一对应输入中的表；请从以下名称中选择：{files}"
        ))
    }

    /// The index of a file's entry. That of an earlier export goes on, unless its file is here too.
    fn entry(&self, tables: &mut Vec<Table>, file: &str, setting: &str) -> usize {
        let series = if setting == SHEET { sheet_series } else { series };
        let own = series(file);
        let is_only = self.places.iter().filter(|place| series(&place.file) == own).count() == 1;
        let exact = tables.iter().position(|table| table.file == file);
        let earlier = tables.iter().rposition(|table| series(&table.file) == own);
        exact.or(earlier.filter(|_| is_only && setting != HIDDEN_TEXT)).unwrap_or_else(|| {
            let layout = self.layout(file);
            tables.push(Table { file: file.to_owned(), layout, ..Table::default() });
            tables.len() - 1
        })
    }

    fn free_name(&self, file: &str, name: &str) -> Result<Option<String>, Message> {
        if name == StatedLayout::AUTO {
            return Ok(None);
        }
        let name = name.strip_suffix(split_extension(file).1).unwrap_or(name);
        names::check(name)?;
        let is_same = |other: &str| other.to_lowercase() == name.to_lowercase();
        let mut others = self.dictionary.tables().iter().filter(|table| table.file != file);
        let has_name = |table: &&Table| {
            is_same(table.name.as_deref().unwrap_or(split_extension(&table.file).0))
        };
        match others.find(has_name) {
            None => Ok(Some(name.to_owned())),
            Some(other) => Err(message!(
                "schema.layout",
                "`{name}` is already the name of {}",
                "`{name}` 已是 {} 的名称",
                other.file.escape_debug().to_string()
            )),
        }
    }
}

/// Refuses a setting that the format of a place does not have.
fn check_fit(place: &LayoutPlace, setting: &str) -> Result<(), Message> {
    if place.takes(setting) {
        return Ok(());
    }
    let file = place.file.escape_debug().to_string();
    Err(message!(
        "schema.layout",
        "`{setting}` does not apply to the format of {file}",
        "`{setting}` 不适用于 {file} 的格式"
    ))
}

const HIDDEN_TEXT: &str = "hidden-text";
const NAME: &str = "name";
const SHEET: &str = "sheet";
