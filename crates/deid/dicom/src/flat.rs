//! Flattens released images into the tables whose risk is measured. Each study is a visit.

use dicom_core::Tag;
use dicom_dictionary_std::tags::{
    ADMITTING_DIAGNOSES_DESCRIPTION, INSTITUTIONAL_DEPARTMENT_NAME, MODALITY, STUDY_DATE,
    STUDY_DESCRIPTION,
};
use medveil_deid_core::flat::{Rows, Table};
use medveil_deid_core::relabel::Fact;

use crate::element::representation;
use crate::facts::{DataSet, PATIENT_ID};
use crate::people::patient_attributes;
use crate::recode::ATTRIBUTES;
use crate::spelling::spell;

/// The rows of `set`, whose cleaned form is `out`. `facts` are those that the walk has noted.
pub(crate) fn rows(
    set: &DataSet<'_>,
    keys: [&str; 2],
    out: &[u8],
    facts: &[(Tag, Fact, String)],
) -> Rows {
    let written: Vec<_> = patient_attributes(out, set.encoding).collect();
    let cell = |tag: Tag| {
        let released = written.iter().find(|(own, _)| *own == tag).map(|(_, value)| *value);
        [set.value(tag), released].map(|value| text(set, tag, value).unwrap_or_default())
    };
    let fact = |tag: Tag| {
        let released = facts.iter().find(|(own, ..)| *own == tag).map(|(.., text)| text.clone());
        [text(set, tag, set.value(tag)), released].map(Option::unwrap_or_default)
    };
    let (mut rows, [_, pseudonym], none) =
        (Rows::default(), cell(PATIENT_ID), <[String; 2]>::default);
    rows.push(Table::Patients, [keys[0], &pseudonym], &ATTRIBUTES.map(|(.., tag)| cell(tag)));
    let department = fact(INSTITUTIONAL_DEPARTMENT_NAME);
    rows.push(Table::Visits, keys, &[fact(STUDY_DATE), none(), none(), department, cell(MODALITY)]);
    rows.push(Table::Others, keys, &[STUDY_DATE, STUDY_DESCRIPTION].map(fact));
    let diagnosis = fact(ADMITTING_DIAGNOSES_DESCRIPTION);
    if !diagnosis[1].is_empty() {
        rows.push(Table::Diagnoses, keys, &[fact(STUDY_DATE), diagnosis]);
    }
    for (.., text) in facts.iter().filter(|(_, fact, _)| *fact == Fact::Text) {
        rows.push(Table::Texts, keys, &[fact(STUDY_DATE), [String::new(), text.clone()]]);
    }
    rows
}

/// The released date of the study; empty if there is none.
pub(crate) fn study_date(facts: &[(Tag, Fact, String)]) -> String {
    let date = facts.iter().find(|(tag, ..)| *tag == STUDY_DATE);
    date.map(|(.., text)| text.clone()).unwrap_or_default()
}

/// The values of [`recoded_attributes`](crate::recoded_attributes).
pub(crate) fn attributes(set: &DataSet<'_>) -> Vec<String> {
    ATTRIBUTES.map(|(.., tag)| text(set, tag, set.value(tag)).unwrap_or_default()).into()
}

/// A value as a table would have it.
fn text(set: &DataSet<'_>, tag: Tag, value: Option<&[u8]>) -> Option<String> {
    let text = set.letters.read(value?)?;
    Some(spell(representation(tag), text.trim_matches([' ', '\0']))?.into_owned())
}
