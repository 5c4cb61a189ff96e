//! Reads a spreadsheet that a person has filled in.
//!
//! It travels for days while the steward works on. So only its edits apply, and what cannot be
//! understood refuses the whole file.
//!
//! | module | job |
//! |---|---|
//! | `rows`, `answers` | the file's cells, and what they say |
//! | `remarks`, `strikes` | text and formatting that are no answers |
//! | `stamp`, `merge` | the row as it was sent; its edits and conflicts |
//! | `apply` | edits as answers |

mod answers;
mod apply;
mod merge;
mod remarks;
mod rows;
mod stamp;
mod strikes;

use std::collections::{BTreeMap, BTreeSet};

use medveil_drafting::check::exposure::SUSPICIONS;
use medveil_errors::message;
use medveil_intake::dictionary_entries::STANDARD;
use medveil_schema::{Schema, header_key, match_headers};
use medveil_words::{Language, Words, counted, words};

use self::merge::{PresentRow, RowOutcome, RowVersions};
use self::rows::{ImportedRow, read_rows};
use self::stamp::RowStamp;
use super::export::{FIELDS, RowSubject, SheetField};
use super::model::{Sheet, SheetError, Status};
use super::{Bulk, Edit, Values};

pub(super) use self::stamp::stamp;

/// What a returned spreadsheet has done.
pub struct ReturnedSheet {
    pub dictionary: Schema,
    /// Each edit, each row that was not applied, and the number of rows that each person confirmed.
    pub changes: Vec<Words>,
}

type ComparedRow<'a> = (RowVersions<'a>, RowOutcome);

impl Sheet {
    /// The dictionary with the edits of a workbook or a CSV file.
    ///
    /// # Errors
    /// The first row that cannot be understood, that conflicts with a later answer, or that is
    /// changed but has no name in it.
    pub fn import(&self, bytes: &[u8]) -> Result<Schema, SheetError> {
        Ok(self.read_returned(bytes)?.dictionary)
    }

    /// Like [`import`](Sheet::import), and says what has changed.
    pub fn read_returned(&self, bytes: &[u8]) -> Result<ReturnedSheet, SheetError> {
        let (rows, present) = (read_rows(bytes)?, self.present_rows());
        let compared = self.compare(&rows, &present)?;
        if rows.iter().all(|row| row.get(SheetField::ConfirmedBy).is_empty())
            && !compared.iter().any(|(_, outcome)| matches!(outcome, RowOutcome::Unknown))
        {
            return Err(message!(
                "sheet.no_name",
                "no row is confirmed; put a name under `Confirmed by` in each row that is right",
                "没有任何一行已确认；请在核对无误的各行的“确认人”中填写姓名"
            ));
        }

        let mut edit = Edit::unsigned(self);
        for step in [Edit::import_relations, Edit::import_meaning] {
            for (RowVersions { returned, present, .. }, outcome) in &compared {
                let applied = match outcome {
                    RowOutcome::Confirmed(edits) => edit
                        .sign(returned.get(SheetField::ConfirmedBy))
                        .and_then(|()| step(&mut edit, present.subject, returned, edits)),
                    RowOutcome::Unknown => edit.import_unknown(present.subject),
                    RowOutcome::Nothing | RowOutcome::Outdated => Ok(()),
                };
                applied.map_err(|error| returned.locate(error))?;
            }
        }
        Ok(ReturnedSheet { dictionary: edit.finish()?, changes: changes(&compared) })
    }

    /// The returned rows in the order of the sheet: tables, questions, then columns.
    fn compare<'a>(
        &self,
        rows: &'a [ImportedRow],
        present: &'a [PresentRow<'a>],
    ) -> Result<Vec<ComparedRow<'a>>, SheetError> {
        let names = Vec::from_iter(present.iter().map(|row| &*row.cells[&SheetField::Name].en));
        let given = rows.iter().map(|row| self.english_name(row.get(SheetField::Name)));
        let (notes, mut compared) = (own_notes(present), BTreeMap::new());
        for (returned, at) in rows.iter().zip(match_headers(&Vec::from_iter(given), &names)) {
            let locate = |error| returned.locate(error);
            let at = at.ok_or_else(unknown_name).map_err(locate)?;
            let sent = RowStamp::read(present[at].subject, returned).map_err(locate)?;
            let versions = RowVersions { sent, returned, present: &present[at] };
            let outcome = versions.outcome(&notes).map_err(locate)?;
            compared.insert(at, (versions, outcome));
        }
        Ok(compared.into_values().collect())
    }

    /// Only questions have a name in each language.
    fn english_name<'a>(&self, name: &'a str) -> &'a str {
        let mut questions = self.traits.iter().map(|line| line.about.question());
        questions.find(|it| header_key(it.zh) == header_key(name)).map_or(name, |it| it.en)
    }

    fn present_rows(&self) -> Vec<PresentRow<'_>> {
        let [en, zh] =
            [Language::En, Language::Zh].map(|it| self.unstamped_rows(it, Values::Masked));
        let rows = en.into_iter().zip(zh).map(|((subject, en), (_, zh))| {
            let cells = en.into_iter().zip(zh).map(|(en, zh)| Words { en, zh });
            let table = match subject {
                RowSubject::Table(table) => Some(table),
                RowSubject::Column(entry) => Some(&self.tables[entry.place.0]),
                RowSubject::Question(_) => None,
            };
            let is_undescribed = table
                .is_some_and(|it| it.status != Status::New && !self.fitted.contains_key(&it.file));
            let is_decided = !is_undescribed && self.is_decided(subject);
            PresentRow {
                subject,
                cells: FIELDS.into_iter().zip(cells).collect(),
                is_decided,
                is_undescribed,
            }
        });
        rows.collect()
    }

    fn is_decided(&self, subject: RowSubject<'_>) -> bool {
        let (status, model) = match subject {
            RowSubject::Table(table) => (&table.status, None),
            RowSubject::Column(entry) => (&entry.status, Some(self.model(entry))),
            RowSubject::Question(_) => return false,
        };
        status.confirmed_by().is_some_and(|by| !by.starts_with(STANDARD))
            || model.is_some_and(|it| it.remove || it.reviewed || it.joins_nothing)
    }
}

/// The phrases by which the notes of a row without a stamp are told from remarks.
fn own_notes(present: &[PresentRow<'_>]) -> BTreeSet<String> {
    let fixed = SUSPICIONS.into_iter().chain(Bulk::ALL.map(Bulk::title)).map(Words::from);
    let notes = present.iter().map(|row| row.cells[&SheetField::Notes].clone()).chain(fixed);
    let notes = notes.chain([Status::New.title(), Status::Changed.title()]);
    let kept = words!("it is released unchanged", "原样发布");
    let notes = notes.chain([kept, words!("it is emptied", "清空该列")]);
    notes.flat_map(|it| [it.en, it.zh]).flat_map(|it| remarks::phrases(&it)).collect()
}

fn changes(compared: &[ComparedRow<'_>]) -> Vec<Words> {
    let (mut changes, mut signed) = (Vec::new(), BTreeMap::<&str, usize>::new());
    for (row, outcome) in compared {
        let Words { en, zh } = row.name();
        match (outcome, row.present.subject) {
            (RowOutcome::Nothing, _) => {}
            (RowOutcome::Outdated, _) => changes.push(words!(
                "{en}: has changed since the sheet was written, and stays as it is now",
                "{zh}：确认表导出后已有变动，保持现状"
            )),
            (RowOutcome::Unknown, RowSubject::Column(_)) => changes.push(words!(
                "{en}: not known, so it is open, and withheld unless tables join by it",
                "{zh}：不清楚，留待确认；除用于关联的列外暂不发布"
            )),
            (RowOutcome::Unknown, _) => {
                changes
                    .push(words!("{en}: not known, so nothing changes", "{zh}：不清楚，未作改动"));
            }
            (RowOutcome::Confirmed(edits), subject) => {
                changes.extend(edits.iter().map(|field| row.describe(*field)));
                if !matches!(subject, RowSubject::Question(_)) {
                    *signed.entry(row.returned.get(SheetField::ConfirmedBy)).or_default() += 1;
                }
            }
        }
    }
    for (by, count) in signed {
        let rows = counted(count, "row", "rows");
        changes.push(words!("{by} confirmed {rows}", "{by} 确认了 {count} 行"));
    }
    if changes.is_empty() {
        changes.push(words!("the sheet changes nothing", "确认表未带来任何改动"));
    }
    changes
}

fn unknown_name() -> SheetError {
    message!(
        "schema.no_column",
        "the input has no such table or column; read the sheet with the export that it was made of",
        "输入中没有该表或列；请使用生成此确认表时的那份数据"
    )
}
