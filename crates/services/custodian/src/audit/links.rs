//! Checks that linked pseudonyms are those which the members computed for the opened patients.
//!
//! The auditor reads from proven records who a patient is, finds that input in a batch, and checks
//! the members' answers against their public shares on the ledger. It asks no member, so this also
//! works after the study is closed.

use std::collections::BTreeMap;

use medveil_deid_core::linked_codes::LinkedCode;
use medveil_deid_core::study::Study as Secrets;
use medveil_ledger::Digest;
use medveil_ledger::state::study::{Study, batch_digest};
use medveil_linkage::{Patient, matched_code, unmatched_code};
use medveil_quorum::oprf::recompute;
use medveil_quorum::{Batch, Member, Tally};

use super::context::{Context, Row};
use crate::ledger::{LedgerError, Reader, version};
use crate::linkage::identities::of_record;
use crate::linkage::pins::{Pins, pinned};
use crate::openings::{OpenedEvaluation, OpenedLink};

/// The codes that are proven, by the hospital's numbers of the patients. `rows` are those drawn.
pub(super) fn proven_codes<'a>(
    ledger: &dyn Reader,
    context: &Context<'_>,
    rows: impl Iterator<Item = &'a Row<'a>>,
    (study, secrets): (Digest, &Secrets),
    pins: &Pins,
) -> Result<BTreeMap<String, LinkedCode>, LedgerError> {
    let mut codes = BTreeMap::new();
    let Some(opened) = &context.openings.links else { return Ok(codes) };
    let mut drawn: BTreeMap<String, Vec<&Row<'_>>> = BTreeMap::new();
    for row in rows {
        drawn.entry(context.patient(row).unwrap_or_default()).or_default().push(row);
    }
    let mut by_batch: BTreeMap<Digest, Vec<(&str, Patient, &OpenedEvaluation)>> = BTreeMap::new();
    for link in &opened.links {
        let Some(drawn) = drawn.remove(&link.number) else { continue };
        let patient = pinned(pins, &link.number).or_else(|| identity(context, link, &drawn));
        let Some(patient) = patient else { continue };
        if patient.input().is_none() {
            codes.insert(link.number.clone(), unmatched_code(secrets, &link.number));
        } else if let Some(it) = &link.evaluation {
            by_batch.entry(it.batch).or_default().push((link.number.as_str(), patient, it));
        }
    }
    for batch in &opened.batches {
        let Some(patients) = by_batch.remove(&batch_digest(&batch.elements)) else { continue };
        let key =
            version::<Study>(ledger, &study, batch.study_version)?.and_then(|it| it.value.key);
        let (Some((_, key)), Ok(elements)) = (key, Batch::decode(&batch.elements)) else {
            continue;
        };
        let mut tally = Tally::new(&key, &elements);
        let mut answers = batch.answers.iter().take(key.holders.len());
        if answers.any(|(member, answer)| tally.add(Member(*member), answer).is_err()) {
            continue;
        }
        for (number, patient, OpenedEvaluation { at, blind, .. }) in patients {
            let input = patient.input().unwrap_or_default().as_bytes();
            let output = recompute(&tally, *at as usize, input, blind);
            codes.extend(
                output.map(|it| (number.to_owned(), matched_code(&it, patient.known_by()))),
            );
        }
    }
    Ok(codes)
}

/// The identity of a patient; `None` if a record is not proven, or is another patient's. The drawn
/// rows count too, so a record that the owner has held back may turn up among them.
fn identity(context: &Context<'_>, link: &OpenedLink, drawn: &[&Row<'_>]) -> Option<Patient> {
    let mut records = Vec::new();
    for (row, raw) in &link.rows {
        let (file, _) = context.place_of(*row, raw)?;
        if context.patient_in(file, &raw.record)? != link.number {
            return None;
        }
        records.push((file, &raw.record));
    }
    records.extend(drawn.iter().map(|row| (row.file, &row.opened.raw.record)));
    let mut patient = Patient::default();
    for (file, record) in records {
        let (layout, schema) = (context.layouts[file], &context.schema[file]);
        patient.add(of_record(layout, schema, context.header(file), record));
    }
    Some(patient)
}
