//! Finds a patient's own code under a header that does not announce it.
//!
//! In a table with several rows for each patient, such a code recurs as a category does. But the
//! rows of a category have many ages, and those of a patient have one.

use medveil_identifiers::kind::Kind;
use medveil_schema::evidence::Clue;
use medveil_schema::{ValueType, text};

use super::{keeping, patients};
use crate::draft::{Draft, Field, Origin, is_record_number};

/// Makes such codes keys, among which [`patients::link`] then chooses.
pub(super) fn adopt(draft: &mut Draft) {
    if !patients::is_open(draft) || has_patient_key(draft) {
        return;
    }
    for at in 0..draft.fields.len() {
        if !is_own_code(draft, at) {
            continue;
        }
        let field = &mut draft.fields[at];
        field.verdict.revise(ValueType::Code, Some(Kind::UniqueId), &[Clue::OneAge]);

        // The rows of a key are compared, and those of a measurement were not kept.
        if field.rows.is_empty() {
            field.rows = field.codes.to_rows();
        }
    }
}

/// Whether the table has a better candidate already.
fn has_patient_key(draft: &Draft) -> bool {
    draft.fields.iter().enumerate().any(|(at, field)| {
        let kind = field.verdict.column.kind;
        let is_named = matches!(kind, Some(Kind::PatientId | Kind::MedicalRecordNumber))
            || field.header.names_patient();
        is_record_number(kind)
            && (is_named || !field.values.is_unique && patients::identifies_people(draft, at))
    })
}

fn is_own_code(draft: &Draft, at: usize) -> bool {
    let code = &draft.fields[at];
    let is_unclaimed = code.origin == Origin::Inferred
        && matches!(code.verdict.column.kind, None | Some(Kind::Measure));
    if !is_unclaimed {
        return false;
    }

    let mut ages = draft.fields.iter().filter(|field| tells_age(field) && is_varied(field));
    let mut sexes =
        draft.fields.iter().filter(|field| field.verdict.column.kind == Some(Kind::Sex));
    if !ages.any(|age| is_fixed_by(age, code)) || !sexes.all(|sex| is_fixed_by(sex, code)) {
        return false;
    }

    // An age in months fixes the age too, so a number must also fix something else.
    let is_second_trait = |(other, field): (usize, &Field)| {
        let is_sex = field.verdict.column.kind == Some(Kind::Sex);
        other != at
            && !tells_age(field)
            && (is_varied(field) || is_sex && field.values.sample.distinct() > 1)
            && is_fixed_by(field, code)
    };
    let is_number = code.glimpse.percent(text::is_measurement) >= 50;
    (!is_number || draft.fields.iter().enumerate().any(is_second_trait))
        && matches!(keeping::objection(draft, at), Some(Clue::GroupsRows | Clue::OwnValues))
}

fn tells_age(field: &Field) -> bool {
    matches!(field.verdict.column.kind, Some(Kind::Age | Kind::BirthDate))
}

/// With fewer values, the rows of a group may agree by chance.
fn is_varied(field: &Field) -> bool {
    field.values.sample.distinct() >= 10
}

fn is_fixed_by(field: &Field, code: &Field) -> bool {
    field.codes.ownership(Some(&code.codes)).is_fixed == Some(true)
}
