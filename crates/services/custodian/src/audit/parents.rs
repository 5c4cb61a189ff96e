//! Finds the patients of opened rows whose table names only a visit or another key.

use std::collections::BTreeMap;

use super::context::Context;
use crate::layout::parents;
use crate::openings::OpenedParent;

/// By file and value of its key, the patient; `None` if the opened rows contradict each other.
pub(super) type KeyPatients = BTreeMap<(usize, String), Option<String>>;

/// Adds the patients that proven rows of the parent tables give. Other rows are ignored.
pub(super) fn prove(context: &mut Context<'_>, opened: &[OpenedParent]) {
    let named = &context.openings.patient;
    let proven = opened.iter().filter_map(|OpenedParent { child, row, raw }| {
        let (child, (file, _)) = (*child as usize, context.place_of(*row, raw)?);
        let link = context.schema.get(child)?.through(named)?;
        let mut parents = parents(&context.schema, link, named).into_iter();
        let (_, column) = parents.find(|(parent, _)| *parent == file)?;
        Some(((child, context.key_in(file, &raw.record, column)?), file, &raw.record))
    });
    let mut waiting: Vec<_> = proven.collect();
    // A parent may reach its patient through a further table.
    for _ in 0..context.schema.len() {
        waiting.retain(|(key, file, record)| {
            let Some(patient) = context.patient_in(*file, record) else { return true };
            let known = context.key_patients.entry(key.clone()).or_insert(Some(patient.clone()));
            known.take_if(|known| *known != patient);
            false
        });
    }
}
