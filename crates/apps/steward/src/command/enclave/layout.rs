//! Describes a released table to the study, from its confirmed dictionary and the plan's actions.

use std::collections::{HashMap, HashSet};

use medveil_deid_core::job::Counts;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::receipt::FileReceipt;
use medveil_deid_core::rounding::RoundingSteps;
use medveil_enclave::{Column, Link, Table, Values};
use medveil_errors::message;
use medveil_schema::{self as schema, Role, ValueType};

use crate::failure::Failure;

pub(super) fn table(
    model: &schema::Table,
    file: &FileReceipt,
    header: &[String],
) -> Result<Table, Failure> {
    // Of two entries with one name, the first counts.
    let entries = model.columns.iter().zip(&file.rules).rev();
    let entries = HashMap::<_, _>::from_iter(
        entries.map(|(entry, rule)| (entry.name.as_str(), (entry, &*rule.action))),
    );
    let columns = Vec::from_iter(
        header.iter().map(|name| column(model, entries.get(name.trim()).copied(), name)),
    );
    let patient = position(header, model.patient.as_ref()).map(Link::Patient);
    let link = patient.or(position(header, model.through.as_ref()).map(Link::Through));

    // Without its patient, a row could be neither counted privately nor withdrawn.
    let link = link.filter(|it| it.column().is_some_and(|at| columns[at].values.is_pseudonym()));
    let link = link.or(model.reference.then_some(Link::Reference)).ok_or_else(|| {
        Failure::invalid(message!(
            "enclave.table",
            "{}: no pseudonym leads to a row's patient; in `medveil review`, name the patient's \
             column and give it the kind `patient-id`, or mark the table as a reference table",
            "{}：没有可将各行对应到患者的假名；请在 `medveil review` 中指定患者列并将其种类设为 \
             `patient-id`，或将该表标为参照表",
            file.path
        ))
    })?;

    let mut results = model.columns.iter().filter(|column| column.may_hold_results());
    Ok(Table {
        file: file.path.clone(),
        link,
        columns,
        item: results.find_map(|column| position(header, column.of.as_ref())),
        time_zone: None,
    })
}

/// The released variables that are no identifiers, and yet differ from the source.
pub(super) fn inexact(model: &schema::Table, file: &FileReceipt, header: &[String]) -> Vec<String> {
    // The receipt's counts are rounded, and take the values of withheld records for removed.
    let withheld = Counts { removed: file.dropped, ..Counts::default() };
    let withheld = RoundingSteps::of(file.input.records).counts(withheld).removed;
    let header = HashSet::<_>::from_iter(header);
    let inexact = model.columns.iter().zip(&file.rules).filter(|(column, rule)| {
        let is_identifier = rule.action == PSEUDONYMIZE
            || column.kind.is_some_and(|kind| kind.class() == Class::DirectIdentifier);
        let is_released = header.contains(&column.name) || column.place.is_some();
        let removed = rule.counts.removed + rule.counts.invalid;
        is_released && !is_identifier && (rule.counts.changed > 0 || removed > withheld)
    });
    inexact.map(|(column, _)| model.qualify(&column.name)).collect()
}

/// Whether the dictionary lets scripts read a column.
pub(super) fn is_kept(entry: &schema::Column) -> bool {
    !entry.remove && entry.kind.is_none_or(|kind| kind.class() != Class::DirectIdentifier)
}

/// `entry` has the dictionary's entry, and the plan's action.
fn column(model: &schema::Table, entry: Option<(&schema::Column, &str)>, name: &str) -> Column {
    let Some((entry, action)) = entry else {
        return Column { name: name.to_owned(), values: Values::Text, ..Column::default() };
    };
    let fixed = entry.kind.filter(|kind| matches!(kind, Kind::Sex | Kind::Ethnicity));
    Column {
        name: name.to_owned(),
        values: values(entry, action),
        key: entry.key.clone(),
        is_primary: entry.primary,
        fixed_trait: fixed
            .map(|_| model.qualify(name))
            .map(|own| entry.fact.clone().unwrap_or(own)),
        ..Column::default()
    }
}

fn values(entry: &schema::Column, action: &str) -> Values {
    match (action, entry.value_type) {
        _ if entry.remove => Values::Removed,
        ("redact" | "drop", _) => Values::Removed,
        (PSEUDONYMIZE, _) if entry.integer => Values::IntegerPseudonym,
        (PSEUDONYMIZE, _) => Values::Pseudonym,
        ("clean-text", _) => Values::Text,
        (_, ValueType::Date | ValueType::Month) => match entry.kind {
            Some(Kind::BirthDate) => Values::BirthDate,
            _ if entry.roles.contains(&Role::Death) => Values::DeathDate,
            _ => Values::Date,
        },
        _ if entry.roles.contains(&Role::Categories) => Values::Category,
        (_, ValueType::Year | ValueType::DecimalYear) => Values::Year,
        (_, ValueType::Mixed) => Values::Mixed,
        (_, ValueType::Number | ValueType::DatePart) => Values::Number,
        (_, ValueType::DayNumber | ValueType::UnixTime) => Values::Number,
        _ => Values::Category,
    }
}

fn position(header: &[String], name: Option<&String>) -> Option<usize> {
    header.iter().position(|own| name.is_some_and(|name| name == own.trim()))
}

const PSEUDONYMIZE: &str = "pseudonymize";
