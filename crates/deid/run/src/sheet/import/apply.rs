//! Turns the edited cells of a row into answers.

use medveil_words::Text;

use super::merge::MEANING;
use super::rows::ImportedRow;
use super::{answers, remarks};
use crate::sheet::export::{RowSubject, SheetField};
use crate::sheet::model::{Entry, SheetError};
use crate::sheet::{Aspect, Choice, Detail, Edit, TraitLine};

impl Edit<'_> {
    /// Patients and joins, on which the other answers build.
    pub(super) fn import_relations(
        &mut self,
        subject: RowSubject<'_>,
        row: &ImportedRow,
        edits: &[SheetField],
    ) -> Result<(), SheetError> {
        match subject {
            RowSubject::Table(table) => {
                if edits.contains(&MEANING) {
                    self.set_patient(&table.file, &answers::patient(table, filled(row, MEANING)?))?;
                }
                self.describe_table(&table.file, &details(row, edits)?)?;
                self.confirm_table(&table.file)
            }
            RowSubject::Column(entry) if edits.contains(&SheetField::Joins) => {
                let parent = Some(row.get(SheetField::Joins));
                self.set_join(&entry.id, parent.filter(|it| !matches!(*it, "" | "nothing")))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn import_meaning(
        &mut self,
        subject: RowSubject<'_>,
        row: &ImportedRow,
        edits: &[SheetField],
    ) -> Result<(), SheetError> {
        match subject {
            RowSubject::Table(_) => Ok(()),
            RowSubject::Question(line) => self.import_trait(line, row.get(MEANING)),
            RowSubject::Column(entry) => self.import_column(entry, row, edits),
        }
    }

    pub(super) fn import_unknown(&mut self, subject: RowSubject<'_>) -> Result<(), SheetError> {
        match subject {
            RowSubject::Column(entry) => self.confirm(&entry.id, &[Choice::unknown()]),
            _ => Ok(()),
        }
    }

    fn import_trait(&mut self, line: &TraitLine, columns: &str) -> Result<(), SheetError> {
        match self.sheet.find_entries(columns) {
            Ok(_) => self.name_trait(line.about, columns),
            Err(_) if remarks::declines(columns) => Ok(()),
            Err(_) => Err(remarks::unread(Some(MEANING))),
        }
    }

    fn import_column(
        &mut self,
        entry: &Entry,
        row: &ImportedRow,
        edits: &[SheetField],
    ) -> Result<(), SheetError> {
        let mut choices = Vec::new();
        for aspect in Aspect::ALL {
            let field = SheetField::Choice(aspect);
            if edits.contains(&field) {
                choices.push(answers::choice(aspect, filled(row, field)?)?);
            }
        }
        self.confirm_with(&entry.id, &choices, &details(row, edits)?)?;

        if edits.contains(&SheetField::Placeholders) {
            self.set_placeholders(&entry.id, &answers::days(row.get(SheetField::Placeholders)))?;
        }
        if edits.contains(&SheetField::Reason) {
            self.overrule(&entry.id, row.get(SheetField::Reason))?;
        }
        Ok(())
    }
}

fn details(row: &ImportedRow, edits: &[SheetField]) -> Result<Vec<Detail>, SheetError> {
    let details = edits.iter().filter_map(|field| match field {
        SheetField::Detail(facet) => Some(filled(row, *field).and_then(|it| facet.parse(it))),
        _ => None,
    });
    details.collect()
}

fn filled(row: &ImportedRow, field: SheetField) -> Result<&str, SheetError> {
    Some(row.get(field)).filter(|cell| !cell.is_empty()).ok_or_else(|| {
        let Text { en, zh } = field.title();
        SheetError::new(
            "sheet.unanswered",
            format!("`{en}` was emptied; choose an answer, or `Do not know`"),
            format!("“{zh}”已被清空；请选择一个回答，或填写“不清楚”"),
        )
    })
}
