//! Reads HL7 v2 messages as FHIR resources.
//!
//! A later message can correct an earlier one, so each patient's messages are converted together.
//! They are sorted on disk for that.

use std::io::Read as _;

use medveil_clinical_record::hl7::{self, ConvertedResource};
use medveil_clinical_record::{ClinicalTime, builder, json};
use medveil_deid_core::job::Job;
use medveil_errors::{Coded as _, Message, message};
use medveil_hl7::Reading;
use medveil_run::Source;

use super::database::{check_interrupt, connect, failed};
use super::fhir::{Ids, Loader};
use crate::balance::Fate;

/// The name in the balance of the messages from which no resource can be made.
const REJECTED: &str = "HL7 message";
const CHUNK: u64 = 1 << 20;

pub(super) fn load(
    files: &[Source],
    loader: &mut Loader<'_>,
    job: &Job<'_>,
) -> Result<(), Message> {
    let store = connect(&loader.scratch().join("messages.sqlite")).map_err(failed)?;
    let create = "CREATE TABLE message (patient, bytes); CREATE INDEX sorted ON message (patient)";
    store.execute_batch(create).map_err(failed)?;
    let mut insert = store.prepare("INSERT INTO message VALUES (?, ?)").map_err(failed)?;
    for file in files {
        let stored = each_message(file, job, |bytes| {
            match patient(bytes) {
                Some(patient) => drop(insert.execute((patient, bytes)).map_err(failed)?),
                None => drop(loader.count(REJECTED, Fate::NoPerson)),
            }
            Ok(())
        });
        stored.map_err(|error| error.located(&file.name))?;
    }
    let mut patients = store.prepare("SELECT DISTINCT patient FROM message").map_err(failed)?;
    let mut select =
        store.prepare("SELECT bytes FROM message WHERE patient = ?").map_err(failed)?;
    for patient in patients.query_map((), |row| row.get::<_, String>(0)).map_err(failed)? {
        check_interrupt(job)?;
        let patient = patient.map_err(failed)?;
        let messages = select.query_map([&patient], |row| row.get(0)).map_err(failed)?;
        let messages = messages.collect::<Result<Vec<Vec<u8>>, _>>().map_err(failed)?;
        convert(&patient, &Vec::from_iter(messages.iter().map(Vec::as_slice)), loader)?;
    }
    Ok(())
}

fn convert(patient: &str, messages: &[&[u8]], loader: &mut Loader<'_>) -> Result<(), Message> {
    let conversion = hl7::convert(messages);
    for (_, segment) in &conversion.skipped {
        loader.count(format!("HL7 segment {segment}").trim(), Fate::Unread);
    }
    let ids = Ids::from([(builder::PATIENT.to_owned(), patient.to_owned())]);
    for ConvertedResource { mut resource, message, .. } in conversion.resources {
        let kind = json::resource_type(&resource).to_owned();
        if kind == "Condition" && resource["recordedDate"].is_null() {
            resource["recordedDate"] = sent(messages[message]).map(ClinicalTime::to_iso).into();
        }
        // Of the segments about drugs, only RXA states a fact.
        let kind = if kind == "MedicationStatement" { "MedicationAdministration" } else { &kind };
        loader.resource(kind, if kind == "Patient" { patient } else { "" }, resource, &ids)?;
    }
    Ok(())
}

/// The patient of a message, if it is about exactly one.
fn patient(message: &[u8]) -> Option<String> {
    let mut patients = Reading::open(message, None).ok()?.patients();
    patients.dedup();
    patients.pop().filter(|last| patients.is_empty() && !last.is_empty())
}

/// MSH-7.
fn sent(message: &[u8]) -> Option<ClinicalTime> {
    let segments = Reading::open(message, None).ok()?.segments();
    let header = segments.iter().find(|segment| segment.name == "MSH")?;
    ClinicalTime::parse(header.fields.get(7)?.first()?.first()?)
}

fn each_message(
    file: &Source,
    job: &Job<'_>,
    mut each: impl FnMut(&[u8]) -> Result<(), Message>,
) -> Result<(), Message> {
    let (mut reader, mut bytes) = (file.open().map_err(|error| error.to_message())?, Vec::new());
    loop {
        check_interrupt(job)?;
        let read = reader.by_ref().take(CHUNK).read_to_end(&mut bytes);
        let is_last = read.map_err(|error| error.to_message())? == 0;
        let mut messages = medveil_hl7::split(&bytes);
        // The last message may continue in the next chunk.
        let rest = messages.pop_if(|_| !is_last).map_or(bytes.len(), |last| last.start);
        messages.into_iter().try_for_each(|range| each(&bytes[range]))?;
        bytes.drain(..rest);
        if is_last {
            return Ok(());
        } else if bytes.len() > job.max_record {
            return Err(message!(
                "mapping.source",
                "a message is longer than --max-record",
                "有消息的长度超过 --max-record"
            ));
        }
    }
}
