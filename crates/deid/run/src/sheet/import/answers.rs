//! What a row says, in a form that no language, spelling or file format changes.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use medveil_schema::{dates, header_key};
use medveil_words::Words;

use super::remarks;
use crate::sheet::export::{RowSubject, SheetField};
use crate::sheet::model::{SheetError, TableLine};
use crate::sheet::{Aspect, Choice, Patient};

/// Two cells give the same answer if this is equal.
pub(super) fn canonical(subject: RowSubject<'_>, field: SheetField, cell: &str) -> String {
    let read = match (field, subject) {
        _ if cell.is_empty() => None,
        (SheetField::Choice(Aspect::Meaning), RowSubject::Table(table)) => {
            Some(patient(table, cell).name())
        }
        (SheetField::Choice(aspect), _) => choice(aspect, cell).ok().map(|it| it.name().to_owned()),
        (SheetField::Detail(facet), _) => facet.parse(cell).ok().map(|it| it.name()),
        (SheetField::Placeholders, _) => {
            days(cell).into_iter().map(|day| Some(dates::day(day)?.to_iso())).collect()
        }
        (SheetField::Notes, _) => Some(remarks::letters(cell) + &"?".repeat(questions(cell))),
        _ => None,
    };
    read.unwrap_or_else(|| header_key(cell))
}

fn questions(cell: &str) -> usize {
    cell.matches(['?', '？']).count()
}

pub(super) fn patient(table: &TableLine, cell: &str) -> Patient {
    let cell_key = header_key(cell);
    let through = table.columns.iter().cloned().map(Patient::Through);
    let listed = table.patient_choices().into_iter().chain(through).find(|patient| {
        let Words { en, zh } = patient.title();
        [en, zh].iter().any(|title| header_key(title) == cell_key)
    });
    listed.unwrap_or_else(|| Patient::from_name(cell))
}

pub(super) fn choice(aspect: Aspect, cell: &str) -> Result<Choice, SheetError> {
    static TITLES: LazyLock<ChoiceTitles> = LazyLock::new(titles);
    TITLES.get(&(aspect, header_key(cell))).copied().ok_or_else(|| unknown_choice(aspect))
}

pub(super) fn days(cell: &str) -> Vec<&str> {
    cell.split(['[', ']', ',', ';', ' ', '，', '；', '、']).filter(|day| !day.is_empty()).collect()
}

/// Each choice by its name and by its titles.
type ChoiceTitles = BTreeMap<(Aspect, String), Choice>;

fn titles() -> ChoiceTitles {
    let spellings = |choice: Choice| {
        let texts = [choice.name(), choice.title().en, choice.title().zh];
        texts.map(|text| ((choice.aspect(), header_key(text)), choice))
    };
    Aspect::ALL.into_iter().flat_map(Aspect::choices).flat_map(spellings).collect()
}

fn unknown_choice(aspect: Aspect) -> SheetError {
    let titles = aspect.choices().into_iter().map(Choice::title);
    let (en, zh): (Vec<_>, Vec<_>) = titles.map(|title| (title.en, title.zh)).unzip();
    SheetError::new(
        "sheet.invalid",
        format!("`{}` must be one of: {}", aspect.title().en, en.join("; ")),
        format!("“{}”须为下列之一：{}", aspect.title().zh, zh.join("；")),
    )
}
