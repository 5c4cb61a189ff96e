//! Confirms the columns that a known standard defines, if their values fit.

use std::collections::BTreeMap;

use medveil_deid_core::kind::{Class, Kind};
use medveil_intake::dictionary_entries::STANDARD;
use medveil_schema::{Clue, Column, Form, Schema, ValueType};

use crate::check::{CheckFindings, TableSamples};

/// A column that the check has changed or doubted is left to a person.
pub fn confirm_standards(model: &Schema, samples: &TableSamples, found: &CheckFindings) -> Schema {
    let defined = model.assessments().iter().filter(|it| it.evidence.contains(&Clue::Standard));
    let defined: BTreeMap<(&str, &str), &Column> =
        defined.map(|it| ((it.file.as_str(), it.column.name.as_str()), &it.column)).collect();
    let doubts = found.doubts();
    let mut tables = model.tables().to_vec();
    for table in &mut tables {
        let Some(standard) = &table.standard else { continue };
        let by = format!("{STANDARD}{standard}");
        for (at, column) in table.columns.iter_mut().enumerate() {
            let place = (table.file.as_str(), column.name.as_str());
            if defined.get(&place).is_some_and(|defined| defined.kind == column.kind)
                && !column.remove
                && !doubts.contains_key(&place)
                && samples.forms(&table.file, at).usual().iter().all(|form| fits(column, *form))
            {
                column.confirmed_by = Some(by.clone());
            }
        }
        let is_standard = |column: &Column| column.confirmed_by.as_ref() == Some(&by);
        let mut keys = table.columns.iter().filter(|column| column.key.is_some());
        if keys.all(is_standard) && table.link().is_none_or(is_standard) {
            table.confirmed_by.get_or_insert(by);
        }
    }
    Schema::new(tables).with_assessments(model)
}

fn fits(column: &Column, form: Form) -> bool {
    let is_guarded = column.value_type == ValueType::Public
        || matches!(column.kind.map(Kind::class), Some(Class::DirectIdentifier | Class::FreeText));
    is_guarded
        || match form {
            Form::Empty | Form::Number => true,
            Form::Date => column.is_date(),
            Form::LongNumber => column.value_type != ValueType::Category,
            Form::Code => column.value_type != ValueType::Number,
            Form::Term => column.value_type != ValueType::Number && !column.is_date(),
            _ => false,
        }
}
