//! Weighs a column's header and its cells against the reading that has won.
//!
//! The readers know a kind by lists of words and forms, and every source has others. So values that
//! no list knows refute no header, and values that only happen to be listed prove nothing.

use std::collections::BTreeSet;

use medveil_detect::{header_kind, hidden_identifier};
use medveil_identifiers::dictionary;
use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::evidence::Clue;
use medveil_schema::{ValueType, dates, text};

use super::readers::Candidate;
use super::weigh::is_identifying;
use super::words::{lists, words};
use crate::draft::{Meaning, Verdict, is_record_number};

/// The percentage of cells with an identifier from which the other cells count as identifiers too.
const IDENTIFIER_SHARE: usize = 20;

pub(super) fn revise(column: &Candidate<'_>, verdict: &mut Verdict) {
    if column.distinct() == 0 {
        return;
    }
    if let Some(((value_type, kind), clue)) = refutation(column, verdict) {
        verdict.revise(value_type, kind, &[clue]);
    }
    // A gene may be called `ID1` or `ZIP4`. The header remains a reason to ask.
    if is_assigned_code(column, verdict) && has_measured_decimals(column) {
        let named = (verdict.column.value_type, verdict.column.kind);
        verdict.revise(ValueType::Number, None, &[Clue::Unrecognised]);
        verdict.grounds.runner_up = Some((named, vec![Clue::HeaderHint]));
        return;
    }
    if verdict.column.kind.is_some_and(is_identifying) {
        return;
    }
    if let Some(kind) = named_demographic(column) {
        let value_type = if column.numbers() >= 90 { ValueType::Code } else { ValueType::Category };
        verdict.revise(value_type, Some(kind), &[Clue::Header]);
    } else if let Some(kind) = identifier_in_cells(column) {
        verdict.revise(ValueType::Text, Some(kind), &[Clue::LikelyForm]);
    }
}

/// What a column is instead, if its verdict rests on a coincidence.
fn refutation(column: &Candidate<'_>, verdict: &Verdict) -> Option<(Meaning, Clue)> {
    let (value_type, kind) = (verdict.column.value_type, verdict.column.kind);
    match kind {
        _ if !verdict.column.is_date()
            && !column.header.is_key()
            && has_dates_and_filler(column) =>
        {
            let kind = if column.header.is_birth() { Kind::BirthDate } else { Kind::EventDate };
            Some(((ValueType::Date, Some(kind)), Clue::Form))
        }
        _ if is_record_number(kind) => {
            is_count(column).then_some(((ValueType::Code, None), Clue::Unrecognised))
        }
        _ if kind.is_some() && kind == column.named => None,
        Some(Kind::Sex) if !verdict.grounds.clues.contains(&Clue::Header) && !has_sexes(column) => {
            Some(((ValueType::Category, None), Clue::Unrecognised))
        }
        // The events of a registry span as many years as births do.
        Some(Kind::BirthDate) if names_event(column) => {
            Some(((value_type, Some(Kind::EventDate)), Clue::Form))
        }
        Some(Kind::FreeText) if has_serial_numbers(column) => {
            Some(((ValueType::Code, Some(Kind::UniqueId)), Clue::Rare))
        }
        _ => None,
    }
}

/// Whether it is taken for the number of a record or an area. The patient's is never given up.
fn is_assigned_code(column: &Candidate<'_>, verdict: &Verdict) -> bool {
    match verdict.column.kind {
        Some(Kind::PatientId | Kind::MedicalRecordNumber) => false,
        Some(Kind::Postcode | Kind::DivisionCode) => true,
        kind => is_record_number(kind) && !column.header.names_patient(),
    }
}

/// Whether the values are numbers whose tenths take most digits. In an assigned number such as
/// `12.1` or `3.014`, the part after the point counts from 1, and so begins with few.
fn has_measured_decimals(column: &Candidate<'_>) -> bool {
    let texts = column.profile.texts();
    let tenths = texts.filter_map(|value| value.split_once(['.', ','])?.1.bytes().next());
    let digits = BTreeSet::from_iter(tenths).len() as u64;
    column.distinct() >= 10
        && digits >= (column.distinct() / 2).min(8)
        && column.has_fractions()
        && column.within(-1e5, 1e5) >= 90
}

/// `U`, `X` and `other` are listed as sexes, but answer any other question too.
fn has_sexes(column: &Candidate<'_>) -> bool {
    column.profile.texts().any(|value| {
        !lists("u x other", &value.to_lowercase())
            && dictionary::kinds_of(value).iter().any(|kind| kind == Kind::Sex)
    })
}

fn names_event(column: &Candidate<'_>) -> bool {
    let header = column.header;
    header.has(&words().dated_event) && !header.is_birth() && !header.joined.ends_with("dob")
}

/// Whether the values are dates, apart from one that stands for "none" and may fill most rows.
fn has_dates_and_filler(column: &Candidate<'_>) -> bool {
    let is_date = |value: &str| text::number(value).is_none() && dates::is_day(value);
    let mut others = column.profile.texts().filter(|value| !is_date(value));
    column.distinct() >= 5
        && others.next().is_some_and(|filler| !filler.contains(char::is_alphabetic))
        && others.next().is_none()
}

/// Whether the values are single words with digits, in which the text cleaner would find nothing.
fn has_serial_numbers(column: &Candidate<'_>) -> bool {
    let is_serial = |value: &str| {
        value.len() >= 5
            && value.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
            && text::count_digits(value) > 0
    };
    column.distinct() >= 10 && column.profile.percent(is_serial) >= 90
}

/// Whether a "number" counts something: a patient's first or second record, or their contacts.
fn is_count(column: &Candidate<'_>) -> bool {
    let Candidate { profile, header, .. } = *column;
    let numbers = || profile.cells.iter().filter_map(|cell| text::number(cell));
    let rows_with = |test: fn(&f64) -> bool| numbers().filter(test).count();

    let numbers_records = column.within(1.0, 20.0) == 100
        && rows_with(|number| *number == 1.0) * 2 > profile.cells.len();
    // Nobody is numbered 0, and few would share the lowest numbers.
    let counts_from_zero = column.numbers() >= 90
        && rows_with(|number| *number == 0.0) >= 2
        && rows_with(|number| (1.0..10.0).contains(number)) * 8 >= numbers().count()
        && rows_with(|number| *number < 100.0) * 10 >= numbers().count() * 9;
    header.is_number()
        && !header.is_key()
        && !header.names_provider()
        && profile.cells.len() >= 50
        && (numbers_records || counts_from_zero)
}

/// The demographic that the header names, unless the values are plainly measurements or answers.
fn named_demographic(column: &Candidate<'_>) -> Option<Kind> {
    let Candidate { profile, header, .. } = *column;
    // In `marital status at diagnosis`, the last word only says when.
    let occasion = header.words.iter().position(|word| word == "at");
    let subject = occasion.and_then(|at| header_kind(&header.words[..at].join(" ")));
    let kind = subject.or(column.named)?;
    let most_codes = match kind {
        Kind::Sex | Kind::MaritalStatus => 12,
        Kind::Ethnicity | Kind::Education | Kind::Nationality | Kind::Occupation => 1000,
        _ => return None,
    };
    let is_measured = column.has_fractions()
        || column.numbers() >= 90 && (column.names_quantity() || column.distinct() > most_codes);
    let is_answer = |value: &str| lists("y n yes no true false 是 否", &value.to_lowercase());
    let is_question = header.words.len() > 1 && profile.percent(is_answer) >= 60;
    (!is_measured && !is_question && profile.percent(text::is_prose) < 50).then_some(kind)
}

/// The identifier that many cells hold, if the others can be the same in an unknown spelling.
fn identifier_in_cells(column: &Candidate<'_>) -> Option<Kind> {
    let Candidate { profile, header, named, .. } = *column;
    let is_clinical = named.is_some_and(|kind| kind.class() == Class::Sensitive)
        || header.names_code_system()
        || header.is_result();
    let is_bare = |value: &str| {
        value.contains('@') && !value.contains(' ')
            || text::count_digits(value) >= 5 && text::count_digits(value) * 2 > value.len()
    };
    if is_clinical || profile.percent(is_bare) < 80 || profile.percent(text::is_snomed) >= 50 {
        return None;
    }
    let mut found: Vec<Kind> = profile.texts().filter_map(hidden_identifier).collect();
    found.sort_unstable();
    let commonest = found.chunk_by(Kind::eq).max_by_key(|same| same.len())?;
    let is_frequent = commonest.len() * 100 >= IDENTIFIER_SHARE * profile.texts().count();
    (commonest.len() >= 3 && is_frequent).then_some(commonest[0])
}
