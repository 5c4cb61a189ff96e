//! The answers of a script. Places come first, then patients and joins. Inference runs after each.

use std::collections::{BTreeMap, BTreeSet};

use medveil_errors::message;
use medveil_run::sheet::{
    Aspect, Choice, Detail, Edit, Facet, Patient, PersonalTrait, Sheet, SheetError,
};
use medveil_schema::Schema;

use super::Review;
use crate::args::ReviewArgs;
use crate::failure::Failure;

pub(super) fn apply(review: &mut Review<'_>) -> Result<(), Failure> {
    let args = review.args;
    let Some(by) = &args.by else { return Ok(()) };
    if !args.places.is_empty() {
        review.update(locate(&review.sheet, args, by).map_err(Failure::invalid)?)?;
    }
    if !args.patient.is_empty() || !args.join.is_empty() {
        review.update(relate(&review.sheet, args, by).map_err(Failure::invalid)?)?;
    }
    if !args.row.is_empty() || !args.traits.is_empty() {
        review.update(describe(&review.sheet, args, by).map_err(Failure::invalid)?)?;
    }
    if !args.set.is_empty() || !args.confirm.is_empty() || !args.overrule.is_empty() {
        review.update(confirm(&review.sheet, args, by).map_err(Failure::invalid)?)?;
    }
    Ok(())
}

/// Confirms a column with the choices in `text`: their names or titles, and days that mean "none".
pub(super) fn set(edit: &mut Edit<'_>, id: &str, text: &str) -> Result<(), SheetError> {
    let words = text.split([',', '，', ' ']).filter(|word| !word.is_empty());
    let (days, names): (Vec<_>, Vec<_>) = words.partition(|it| it.starts_with(char::is_numeric));
    let (mut choices, mut details) = (Vec::new(), Vec::new());
    for name in names {
        match Detail::from_name(name) {
            Some(detail) => details.push(detail?),
            None => choices.push(choice(name)?),
        }
    }
    edit.confirm_typed(id, &choices, &details)?;
    if days.is_empty() { Ok(()) } else { edit.set_placeholders(id, &days) }
}

pub(super) fn join(edit: &mut Edit<'_>, id: &str, parent: &str) -> Result<(), SheetError> {
    edit.set_join(id, Some(parent).filter(|parent| *parent != "nothing"))
}

fn locate(sheet: &Sheet, args: &ReviewArgs, by: &str) -> Result<Schema, SheetError> {
    let mut edit = sheet.edit(by)?;
    args.places.iter().try_for_each(|text| edit.locate_by_text(text))?;
    edit.finish()
}

fn relate(sheet: &Sheet, args: &ReviewArgs, by: &str) -> Result<Schema, SheetError> {
    let mut edit = sheet.edit(by)?;
    for (table, patient) in pairs(&args.patient, sheet)? {
        edit.set_patient(table, &Patient::from_name(patient))?;
        edit.confirm_table(table)?;
    }
    for (id, parent) in pairs(&args.join, sheet)? {
        join(&mut edit, id, parent)?;
    }
    edit.finish()
}

fn describe(sheet: &Sheet, args: &ReviewArgs, by: &str) -> Result<Schema, SheetError> {
    let mut edit = sheet.edit(by)?;
    for (table, unit) in pairs(&args.row, sheet)? {
        edit.describe_table(table, &[Facet::Row.parse(unit)?])?;
    }
    // A trait may be named several times.
    for answer in args.traits.chunks(1) {
        for (name, columns) in pairs(answer, sheet)? {
            edit.name_trait(PersonalTrait::from_name(name)?, columns)?;
        }
    }
    edit.finish()
}

/// The finer answers in a text, if it has nothing else.
pub(super) fn details(text: &str) -> Option<Result<Vec<Detail>, SheetError>> {
    text.split([',', '，']).map(|word| Detail::from_name(word.trim())).collect()
}

fn confirm(sheet: &Sheet, args: &ReviewArgs, by: &str) -> Result<Schema, SheetError> {
    let (mut edit, mut given) = (sheet.edit(by)?, pairs(&args.set, sheet)?);
    if let Some(choices) = given.remove("unanswered") {
        for entry in sheet.entries().filter(|entry| entry.needs_answer) {
            given.entry(&entry.id).or_insert(choices);
        }
    }
    for (name, text) in given {
        match details(text).filter(|_| sheet.tables.iter().any(|table| table.name == name)) {
            Some(details) => edit.describe_table(name, &details?)?,
            None => set(&mut edit, name, text)?,
        }
    }
    let mut named: BTreeSet<&str> = args.confirm.iter().map(String::as_str).collect();
    let [all, tables, bulk] = ["all", "tables", "bulk"].map(|word| named.remove(word));
    for table in &sheet.tables {
        if named.remove(table.name.as_str()) || all || tables {
            edit.confirm_table(&table.name)?;
        }
    }
    let lines = sheet.lines.iter().filter(|line| all || bulk && line.bulk.is_some());
    let proposed = lines.flat_map(|line| &line.entries).filter(|entry| !entry.needs_answer);
    named.extend(proposed.map(|entry| entry.id.as_str()));
    named.into_iter().try_for_each(|id| edit.confirm(id, &[]))?;
    pairs(&args.overrule, sheet)?.into_iter().try_for_each(|(id, why)| edit.overrule(id, why))?;
    edit.finish()
}

/// Splits each `NAME=ANSWER`. Either part may contain `=`.
pub(super) fn pairs<'a>(
    texts: &'a [String],
    sheet: &Sheet,
) -> Result<BTreeMap<&'a str, &'a str>, SheetError> {
    let mut pairs = BTreeMap::new();
    for text in texts {
        let mut splits = text.rmatch_indices('=').map(|(at, _)| (&text[..at], &text[at + 1..]));
        let split = splits.find(|(id, _)| sheet.entry(id).is_some()).or(text.split_once('='));
        let (name, answer) = split.ok_or_else(|| {
            message!(
                "sheet.invalid",
                "`{text}` lacks `=` and an answer",
                "`{text}` 缺少 `=` 和回答"
            )
        })?;
        if pairs.insert(name, answer).is_some_and(|other| other != answer) {
            return Err(message!(
                "sheet.contradiction",
                "`{name}` has two answers; give one, with commas between its choices",
                "`{name}` 有两个回答；请只给一个，多个选项之间用逗号分隔"
            ));
        }
    }
    Ok(pairs)
}

fn choice(word: &str) -> Result<Choice, SheetError> {
    let all = || Aspect::ALL.into_iter().flat_map(Aspect::choices);
    all().find(|it| it.name().eq_ignore_ascii_case(word) || it.title().zh == word).ok_or_else(
        || {
            message!(
                "sheet.invalid",
                "unknown choice `{word}`; the choices are {}, {DETAILS}",
                "未知的选项 `{word}`；可选：{}, {DETAILS}",
                all().map(Choice::name).collect::<Vec<_>>().join(", ")
            )
        },
    )
}

const DETAILS: &str = "fixed, changing, derived-from-age, derived-from-birth, not-derived, group, \
                       not-group, class:NAME, clinical:NAME";
