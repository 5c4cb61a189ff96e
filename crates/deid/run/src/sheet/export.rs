//! Writes the sheet as a spreadsheet, for a colleague who knows the source system.
//!
//! Each table and each column has a row, so that any can be corrected. A name in the row confirms
//! it. Such a file travels by e-mail, so its examples are masked unless the steward asks otherwise.

use medveil_errors::message;
use medveil_intake::name_list::list;
use medveil_words::{Language, Text, Words, words};
use rust_xlsxwriter::{DataValidation, Format, Formula, Workbook, XlsxError, utility};

use super::import::stamp;
use super::model::{Entry, Line, Sheet, SheetError, Status, TableLine};
use super::preview::to_csv;
use super::{Aspect, Choice, Detail, Facet, TraitLine};

/// How a spreadsheet shows the examples.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Values {
    /// Only their patterns, such as `Aaaa 99`.
    Masked,
    /// As they are. The file is then patient data.
    Real,
}

/// A column of the spreadsheet.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SheetField {
    Line,
    Name,
    Input,
    Output,
    Notes,
    Choice(Aspect),
    ConfirmedBy,
    Joins,
    Placeholders,
    Reason,
    Detail(Facet),
    /// What the row said when it was written.
    Stamp,
}

/// What a row is about.
#[derive(Clone, Copy)]
pub(super) enum RowSubject<'a> {
    Table(&'a TableLine),
    Question(&'a TraitLine),
    Column(&'a Entry),
}

/// INVARIANT: stamps in sheets that are on their way have this order.
pub(super) const FIELDS: [SheetField; 21] = [
    SheetField::Line,
    SheetField::Name,
    SheetField::Input,
    SheetField::Output,
    SheetField::Notes,
    SheetField::Choice(Aspect::Meaning),
    SheetField::Choice(Aspect::Leaves),
    SheetField::Choice(Aspect::KnownAs),
    SheetField::ConfirmedBy,
    SheetField::Joins,
    SheetField::Choice(Aspect::Precision),
    SheetField::Placeholders,
    SheetField::Choice(Aspect::Role),
    SheetField::Reason,
    SheetField::Detail(Facet::Row),
    SheetField::Detail(Facet::Stability),
    SheetField::Detail(Facet::Derivation),
    SheetField::Detail(Facet::Group),
    SheetField::Detail(Facet::Class),
    SheetField::Detail(Facet::Clinical),
    SheetField::Stamp,
];

pub(super) type ExportedRow = [String; FIELDS.len()];

impl SheetField {
    pub(super) fn title(self) -> Text {
        match self {
            SheetField::Line => Text::new("Group", "分组"),
            SheetField::Name => Text::new("Table or column", "表或列"),
            SheetField::Input => Text::new("Input", "原始值"),
            SheetField::Output => Text::new("Output", "发布值"),
            SheetField::Notes => Text::new("Notes", "说明"),
            SheetField::Choice(aspect) => aspect.title(),
            SheetField::ConfirmedBy => Text::new("Confirmed by", "确认人"),
            SheetField::Joins => Text::new("Joins", "关联到"),
            SheetField::Placeholders => Text::new("Dates that mean none", "占位日期"),
            SheetField::Reason => Text::new("Reason to overrule the check", "不采纳核查意见的理由"),
            SheetField::Detail(facet) => facet.title(),
            SheetField::Stamp => Text::new("As sent (do not edit)", "校验码（请勿修改）"),
        }
    }
}

impl Sheet {
    /// UTF-8 with a byte-order mark, without which Excel misreads Chinese.
    pub fn to_csv(&self, language: Language, values: Values) -> Vec<u8> {
        let inert = |cell: String| match cell.starts_with(FORMULA) {
            true => format!("'{cell}"),
            false => cell,
        };
        let rows = self.rows(language, values).into_iter().map(|row| row.map(inert));
        ["\u{feff}".as_bytes(), &to_csv(rows)].concat()
    }

    /// A workbook whose cells are all text, with a list for each choice.
    pub fn to_xlsx(&self, language: Language, values: Values) -> Result<Vec<u8>, SheetError> {
        self.workbook(language, values).map_err(|error| {
            let cause = error.to_string();
            message!(
                "sheet.invalid",
                "the sheet does not fit a workbook ({cause}); write it as CSV",
                "确认表无法写成工作簿（{cause}）；请改用 CSV"
            )
        })
    }

    fn workbook(&self, language: Language, values: Values) -> Result<Vec<u8>, XlsxError> {
        let (rows, mut book) = (self.rows(language, values), Workbook::new());
        let text = Format::new().set_num_format("@").set_text_wrap();
        let (bold, wanted) =
            (text.clone().set_bold(), text.clone().set_background_color(0xFF_F2CC));
        let faint = Format::new().set_num_format("@").set_font_color(0x99_9999);
        let (first, last) =
            ((self.tables.len() + self.traits.len()) as u32 + 1, rows.len() as u32 - 1);
        let sheet = book.add_worksheet().set_name(language.say("Confirm", "确认表"))?;
        for (row, cells) in (0..).zip(&rows) {
            for ((column, field), cell) in (0..).zip(FIELDS).zip(cells) {
                let format = match field {
                    _ if row == 0 => &bold,
                    SheetField::Stamp => &faint,
                    SheetField::ConfirmedBy if cell.is_empty() => &wanted,
                    SheetField::Choice(Aspect::Leaves) if cell.is_empty() && row >= first => {
                        &wanted
                    }
                    _ => &text,
                };
                sheet.write_string_with_format(row, column, cell, format)?;
            }
        }
        sheet.set_column_range_width(1, FIELDS.len() as u16 - 1, 26)?.set_column_width(4, 48)?;
        sheet.set_freeze_panes(1, 2)?;
        // Lists within a rule are limited to 255 characters, so they get a hidden sheet.
        let mut listed: Vec<String> = Vec::new();
        let mut offer = |titles: Vec<String>| {
            let start = listed.len() as u32;
            listed.extend(titles);
            let range = utility::cell_range_absolute(start, 0, listed.len() as u32 - 1, 0);
            DataValidation::new().allow_list_formula(Formula::new(format!("=Choices!{range}")))
        };
        for (column, field) in (0..).zip(FIELDS).filter(|_| first <= last) {
            if let SheetField::Detail(facet) = field {
                let titles = facet.options().into_iter().map(|it| it.1.in_language(language));
                let rule = offer(titles.map(str::to_owned).collect());
                let rule = rule.show_error_message(!facet.is_multiple());
                sheet.add_data_validation(1, column, last, column, &rule)?;
            }
            let SheetField::Choice(aspect) = field else { continue };
            let unknown = (aspect != Aspect::Leaves).then(Choice::unknown);
            let choices = aspect.choices().into_iter().chain(unknown);
            let titles = choices.map(|it| it.title().in_language(language));
            let rule = offer(titles.map(str::to_owned).collect());
            sheet.add_data_validation(first, column, last, column, &rule)?;
            for (row, table) in (1..).zip(&self.tables).filter(|_| aspect == Aspect::Meaning) {
                let titles = table.patient_choices().into_iter().map(|it| it.title());
                let titles = titles.chain([Choice::unknown().title().into()]);
                let rule = offer(titles.map(|it| it.into_language(language)).collect());
                sheet.add_data_validation(row, column, row, column, &rule)?;
            }
        }
        book.add_worksheet().set_name("Choices")?.set_hidden(true).write_column(0, 0, listed)?;
        book.save_to_buffer()
    }

    fn rows(&self, language: Language, values: Values) -> Vec<ExportedRow> {
        let mut rows = vec![FIELDS.map(|field| field.title().in_language(language).to_owned())];
        for (subject, mut row) in self.unstamped_rows(language, values) {
            row[FIELDS.len() - 1] = stamp(subject, &row);
            rows.push(row);
        }
        rows
    }

    pub(super) fn unstamped_rows(
        &self,
        language: Language,
        values: Values,
    ) -> Vec<(RowSubject<'_>, ExportedRow)> {
        let (writer, mut rows) = (SheetWriter { sheet: self, language, values }, Vec::new());
        rows.extend(self.tables.iter().map(|it| (RowSubject::Table(it), writer.table(it))));
        rows.extend(self.traits.iter().map(|it| (RowSubject::Question(it), writer.question(it))));
        for (number, line) in (1..).zip(&self.lines) {
            let entries = line.entries.iter();
            rows.extend(
                entries.map(|it| (RowSubject::Column(it), writer.column(number, line, it))),
            );
        }
        rows
    }
}

struct SheetWriter<'a> {
    sheet: &'a Sheet,
    language: Language,
    values: Values,
}

impl SheetWriter<'_> {
    fn table(&self, table: &TableLine) -> ExportedRow {
        FIELDS.map(|field| match field {
            SheetField::Line => self.language.say("Table", "表").to_owned(),
            SheetField::Name => table.file.clone(),
            SheetField::Input => self.examples(table.examples.iter()),
            SheetField::Detail(facet) => self.detail(&table.details, facet),
            SheetField::Notes => {
                let entries = table.details.iter().filter(|it| it.facet() == Facet::Entries);
                let entries = entries.map(Detail::title).map(|Words { en, zh }| {
                    Words::new(
                        format!("on a doctor's page: {en}"),
                        format!("医生调阅时显示为：{zh}"),
                    )
                });
                self.notes(&table.status, table.doubts.iter().cloned().chain(entries))
            }
            SheetField::Choice(Aspect::Meaning) if !table.needs_answer => {
                table.patient.title().into_language(self.language)
            }
            SheetField::ConfirmedBy => table.status.confirmed_by().unwrap_or_default().to_owned(),
            _ => String::new(),
        })
    }

    fn column(&self, number: usize, line: &Line, entry: &Entry) -> ExportedRow {
        let joins = &self.sheet.tables[entry.place.0].joins;
        FIELDS.map(|field| match field {
            SheetField::Line => number.to_string(),
            SheetField::Name => entry.id.clone(),
            SheetField::Input => self.examples(entry.examples.iter().map(|example| &example.input)),
            SheetField::Output => {
                self.examples(entry.examples.iter().map(|example| &example.output))
            }
            SheetField::Notes => {
                let label =
                    entry.label.iter().map(|label| Words::new(label.clone(), label.clone()));
                let notes = label.chain(line.bulk.map(|bulk| bulk.title().into()));
                let notes = notes.chain(entry.doubts.iter().chain([&entry.treatment]).cloned());
                self.notes(&entry.status, notes)
            }
            SheetField::Choice(aspect) => {
                entry.choice(aspect).map_or("", |it| it.title().in_language(self.language)).into()
            }
            SheetField::ConfirmedBy => entry.status.confirmed_by().unwrap_or_default().to_owned(),
            SheetField::Joins => {
                let join = joins.iter().find(|join| join.column == entry.id);
                join.and_then(|join| join.parent.clone()).unwrap_or_default()
            }
            // The brackets keep a spreadsheet from rewriting a date in the order of its locale.
            SheetField::Placeholders => {
                entry.placeholders.iter().map(|day| format!("[{day}]")).collect()
            }
            SheetField::Reason => entry.overruled.clone().unwrap_or_default(),
            SheetField::Detail(facet) => self.detail(&entry.details, facet),
            SheetField::Stamp => String::new(),
        })
    }

    fn question(&self, line: &TraitLine) -> ExportedRow {
        FIELDS.map(|field| match field {
            SheetField::Line => self.language.say("Question", "问题").to_owned(),
            SheetField::Name => line.about.question().in_language(self.language).to_owned(),
            SheetField::Notes => {
                let found = match line.columns.is_empty() {
                    true => self.language.say("none", "无").to_owned(),
                    false => list(&line.columns, 12).into_language(self.language),
                };
                let notes = words!(
                    "Found: {found}. Name any other in the next cell.",
                    "已找到：{found}。如有遗漏，请在右侧单元格填写列名。"
                );
                notes.into_language(self.language)
            }
            _ => String::new(),
        })
    }

    fn detail(&self, details: &[Detail], facet: Facet) -> String {
        let detail = details.iter().find(|detail| detail.facet() == facet);
        detail.map(|detail| detail.title().into_language(self.language)).unwrap_or_default()
    }

    fn examples<'a>(&self, values: impl Iterator<Item = &'a String>) -> String {
        let show = |value: &String| match self.values {
            _ if value.is_empty() => self.language.say("(empty)", "（空）").to_owned(),
            Values::Masked => value.chars().map(mask).collect(),
            Values::Real => value.clone(),
        };
        let mut shown: Vec<String> = values.map(show).collect();
        shown.dedup();
        shown.join(" · ")
    }

    fn notes(&self, status: &Status, notes: impl Iterator<Item = Words>) -> String {
        let notes = (*status < Status::Open).then(|| status.title()).into_iter().chain(notes);
        let notes: Vec<String> = notes.map(|note| note.into_language(self.language)).collect();
        notes.join(self.language.say("; ", "；"))
    }
}

fn mask(c: char) -> char {
    match c {
        _ if c.is_numeric() => '9',
        _ if c.is_uppercase() => 'A',
        _ if c.is_lowercase() => 'a',
        _ if c.is_ascii() || c == '…' => c,
        _ => '□',
    }
}

/// A cell of CSV that begins with one of these runs as a formula.
pub(super) const FORMULA: [char; 6] = ['=', '+', '-', '@', '\t', '\r'];
