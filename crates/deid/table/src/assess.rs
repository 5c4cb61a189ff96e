//! Feeds blocks to the assessment of one table: its classes, and the utility of its columns.

use std::borrow::Cow;

use medveil_anonymity::fingerprint::{SEED, push};
use medveil_deid_core::assess::{
    Assessment, Followed, NOBODY, Part, Spec, Whose, class_of, classes, person,
};
use medveil_deid_core::cell::{identity, text};
use medveil_deid_core::error::TableError;
use medveil_risk::CodedColumn;
use medveil_treatment::names;

use crate::bind::Binding;
use crate::block::{ColumnBlock, TextRows};
use crate::execute::is_empty;
use crate::transformed::TransformedBlock;

/// Feeds the assessment with every record before and after its release. `people` are the patients
/// that [`people`] returns.
pub(super) fn assess(
    spec: &Spec,
    followed: &Followed,
    (binding, rows): (&Binding, &ColumnBlock),
    (people, done): (&[u64], &TransformedBlock),
    compared: &[CodedColumn<'_>],
) -> Part {
    let (mut part, n) = (Part::of(spec, followed), rows.rows());
    let quasi_identifiers = || spec.quasi_identifiers.iter();
    let first_record = rows.origin.first;
    let mut before = vec![SEED; n];
    for column in quasi_identifiers().map(|at| &rows.columns[*at]) {
        let texts: Vec<Cow<'_, str>> = column.values().into_iter().map(text).collect();
        for (class, code) in before.iter_mut().zip(column.codes()) {
            *class = push(*class, &texts[*code as usize]);
        }
    }
    let label = |r: usize, c: usize| done.first_age(r, c).unwrap_or(compared[c].cell(r)[1]);
    let after = classes(n, quasi_identifiers().map(|c| (0..n).map(move |r| label(r, *c))));
    let excluded = binding.excluded_rows(&rows.columns);
    for r in (0..n).filter(|r| !excluded[*r]) {
        if done.empty[r] {
            part.empty_row();
            continue;
        }
        let raw = |c: usize| match compared[c].cell(r) {
            [_, ""] if done.is_null_mark(rows, r, c) => "",
            [raw, _] => raw,
        };
        let released = |c: usize| match compared[c].cell(r) {
            ["", _] if binding.is_sparse(c) => "",
            [_, released] => released,
        };
        let released = (!done.dropped[r]).then_some(released);
        let person = people.get(r).copied().unwrap_or(NOBODY);
        part.row_of_classes(person, [before[r], after[r]], first_record + r as u64, raw, released);
    }
    part
}

/// Feeds the assessment of a table that is measured as it is.
pub(super) fn observe(
    spec: &Spec,
    followed: &Followed,
    rows: &impl TextRows,
    first_record: u64,
) -> Part {
    let mut part = Part::of(spec, followed);
    let subject = match spec.whose {
        Whose::Column(column) => Some(column),
        _ => None,
    };
    // Neighbouring records are often of one patient, and in one class.
    let repeated = |columns: &[usize]| {
        let mut all = vec![true; rows.rows()];
        for column in columns {
            all.iter_mut().zip(rows.repeated(*column)).for_each(|(all, repeats)| *all &= repeats);
        }
        all
    };
    let same_patient = repeated(subject.as_slice());
    let same_class = repeated(&spec.quasi_identifiers);
    let (mut patient, mut class) = (NOBODY, class_of(std::iter::empty()));
    for r in 0..rows.rows() {
        let cell = |c: usize| rows.text(r, c);
        if !same_patient[r] {
            patient = subject.map_or(NOBODY, |column| person(&identity(cell(column))));
        }
        if !same_class[r] {
            class = class_of(spec.quasi_identifiers.iter().map(|column| cell(*column)));
        }
        if is_empty(rows, r, spec.columns.len()) {
            part.empty_row();
        } else {
            let index = first_record + r as u64;
            part.row_of_classes(patient, [class; 2], index, cell, Some(cell));
        }
    }
    part
}

/// The roles of the columns of a table.
#[derive(Clone, Copy, Debug, Default)]
pub struct Attributes<'a> {
    /// The columns that an attacker may know.
    pub quasi_identifiers: &'a [String],
    /// The columns that an attacker wants to learn.
    pub sensitive: &'a [String],
    /// The column that names the patients. If it is `None`, detection looks for one.
    pub subject: Option<&'a str>,
}

/// The roles in a table of the population. Its records are persons, unless it has the same column
/// of patients as `sample`.
pub(super) fn of_population<'a>(
    attributes: &Attributes<'a>,
    sample: Option<&Assessment>,
    names: &[String],
) -> Attributes<'a> {
    let known = |subject: &&str| sample.is_none() || names.iter().any(|name| name == subject);
    Attributes { subject: attributes.subject.filter(known), ..*attributes }
}

/// The specification for assessing a table with these columns as it is. `found` finds the column of
/// the patients if none is named.
pub(super) fn spec_as_it_stands(
    names: &[String],
    attributes: &Attributes<'_>,
    found: impl FnOnce() -> Result<Option<usize>, TableError>,
) -> Result<Spec, TableError> {
    let Attributes { quasi_identifiers, sensitive, subject } = *attributes;
    let find = |name: &String| names::find(names, name);
    let all = |list: &[String]| list.iter().map(find).collect::<Result<Vec<usize>, _>>();
    let columns = names.iter().map(|name| (name.clone(), None)).collect();
    let (quasi_identifiers, sensitive) = (all(quasi_identifiers)?, all(sensitive)?);
    let subject = match subject {
        Some(name) => Some(find(&name.to_owned())?),
        None => found()?,
    };
    let spec = Spec::as_it_stands(columns, quasi_identifiers, sensitive, crate::bind::MAX_CLASSES);
    Ok(Spec { whose: subject.map_or(Whose::Unknown, Whose::Column), ..spec })
}
