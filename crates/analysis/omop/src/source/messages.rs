//! Reads HL7 v2 messages as FHIR resources.
//!
//! A later message can correct an earlier one, so each patient's messages are converted together.
//! They are sorted on disk for that.

use std::collections::BTreeSet;
use std::io::Read as _;

use medveil_clinical_record::hl7::{self, ConvertedResource};
use medveil_clinical_record::{ClinicalTime, builder, json};
use medveil_deid_core::identity::{Linker, PatientIndex};
use medveil_deid_core::job::Job;
use medveil_errors::{Coded as _, Message, message};
use medveil_hl7::Reading;
use medveil_run::Source;

use super::database::{check_interrupt, connect, failed};
use super::fhir::{Ids, Loader};
use super::visits::{self, Segments, Visits};
use crate::balance::Fate;
use crate::mapping::Mapping;

/// The name in the balance of the messages from which no resource can be made.
const REJECTED: &str = "HL7 message";
const VISITS: &str = "HL7 segment PV1";
/// How a resource refers to the visit of its message.
const ENCOUNTER: &str = "Encounter/visit";
const CHUNK: u64 = 1 << 20;

pub(super) fn load(
    files: &[Source],
    mapping: &Mapping,
    loader: &mut Loader<'_>,
    job: &Job<'_>,
) -> Result<(), Message> {
    let store = connect().map_err(failed)?;
    let create = "CREATE TABLE message (id, patient, bytes); \
                  CREATE INDEX sorted ON message (id, patient)";
    store.execute_batch(create).map_err(failed)?;
    let mut insert = store.prepare("INSERT INTO message VALUES (?, ?, ?)").map_err(failed)?;
    let index = index(files, job)?;
    for file in files {
        let stored = each_message(file, job, |bytes| {
            let Some([number, patient]) = patient(bytes, &index) else {
                loader.count(REJECTED, Fate::NoPerson);
                return Ok(());
            };
            let id = if mapping.keeps_patient_numbers { &number } else { &patient };
            insert.execute((id, &patient, bytes)).map(drop).map_err(failed)
        });
        stored.map_err(|error| error.located(&file.name))?;
    }
    let ids = "SELECT id, count(DISTINCT patient) > 1 FROM message GROUP BY id";
    let mut ids = store.prepare(ids).map_err(failed)?;
    let mut select = store.prepare("SELECT bytes FROM message WHERE id = ?").map_err(failed)?;
    for row in ids.query_map((), |row| Ok((row.get(0)?, row.get(1)?))).map_err(failed)? {
        check_interrupt(job)?;
        let (id, is_shared): (String, bool) = row.map_err(failed)?;
        let messages = select.query_map([&id], |row| row.get(0)).map_err(failed)?;
        if is_shared {
            for _ in messages {
                loader.count(REJECTED, Fate::SharedNumber);
            }
            continue;
        }
        let messages = messages.collect::<Result<Vec<Vec<u8>>, _>>().map_err(failed)?;
        convert(&id, &Vec::from_iter(messages.iter().map(Vec::as_slice)), loader)?;
    }
    Ok(())
}

/// Tells patients apart as a release does: by numbers, their issuers, and merges.
fn index(files: &[Source], job: &Job<'_>) -> Result<PatientIndex, Message> {
    let mut linker = Linker::new(None);
    for file in files {
        medveil_hl7::link(
            file.content().map_err(|it| it.located(&file.name))?,
            None,
            job,
            &mut linker,
        );
    }
    Ok(linker.finish(None).0)
}

/// The number in a message and its patient's id, if it is about exactly one patient.
fn patient(message: &[u8], index: &PatientIndex) -> Option<[String; 2]> {
    let reading = Reading::open(message, None).ok()?;
    let mentions = reading.mentions().into_iter().collect::<Option<Vec<_>>>()?;
    let mut patients = mentions.iter().map(|mention| index.subject(mention));
    let (number, first) = (reading.patients().into_iter().next()?, patients.next()?);
    patients.all(|other| other == first).then(|| [number, first.to_owned()])
}

fn convert(patient: &str, messages: &[&[u8]], loader: &mut Loader<'_>) -> Result<(), Message> {
    let conversion = hl7::convert(messages);
    for (_, segment) in conversion.skipped.iter().filter(|(_, segment)| segment != "PV1") {
        loader.count(format!("HL7 segment {segment}").trim(), Fate::Unread);
    }
    let decode = |bytes: &&[u8]| Reading::open(bytes, None).map(|it| it.segments());
    let messages =
        Vec::from_iter(messages.iter().map(|it| Segments(decode(it).unwrap_or_default())));
    let visits = Visits::new(&messages);
    count_visit_segments(&messages, &visits, loader);
    let mut ids = Ids::from([(builder::PATIENT.to_owned(), patient.to_owned())]);
    for (id, encounter) in visits.encounters() {
        loader.resource("Encounter", id, encounter, &ids)?;
    }
    for ConvertedResource { mut resource, message, repeats, segments, .. } in conversion.resources {
        let kind = json::resource_type(&resource).to_owned();
        if kind == "Patient" {
            loader.resource(&kind, patient, resource, &ids)?;
            continue;
        }
        if segments.contains("ORC") {
            // It is about an order that no message has.
            continue;
        }
        let is_order = segments.contains("RXO") || segments.contains("RXE");
        let kind = match kind.as_str() {
            "MedicationStatement" if is_order => "MedicationRequest",
            "MedicationStatement" => "MedicationAdministration",
            other => other,
        };
        // A diagnosis without a date is made anew in each visit that lists it.
        let is_undated = kind == "Condition" && resource["recordedDate"].is_null();
        let repeats = repeats.into_iter().filter(|at| is_undated && !visits.id(*at).is_empty());
        let mut seen = BTreeSet::new();
        for at in [message].into_iter().chain(repeats).filter(|at| seen.insert(visits.id(*at))) {
            if is_undated {
                resource["recordedDate"] = messages[at].sent().map(ClinicalTime::to_iso).into();
            }
            if super::fhir::TABLES.contains(&kind) {
                resource["encounter"]["reference"] = ENCOUNTER.into();
                ids.insert(ENCOUNTER.to_owned(), visits.id(at).to_owned());
            }
            loader.resource(kind, "", resource.clone(), &ids)?;
        }
    }
    Ok(())
}

fn count_visit_segments(messages: &[Segments], visits: &Visits, loader: &mut Loader<'_>) {
    for (at, message) in messages.iter().enumerate() {
        let mut fate = visits.fate(at);
        for segment in message.0.iter().filter(|segment| segment.name == "PV1") {
            loader.count(VISITS, std::mem::replace(&mut fate, Fate::Unread));
            for (number, field) in segment.fields.iter().enumerate().skip(1) {
                if !visits::FIELDS.contains(&number)
                    && field.iter().flatten().any(|it| !it.is_empty())
                {
                    loader.add_unread(VISITS, format!("PV1-{number}"));
                }
            }
        }
    }
}

fn each_message(
    file: &Source,
    job: &Job<'_>,
    mut each: impl FnMut(&[u8]) -> Result<(), Message>,
) -> Result<(), Message> {
    let (mut reader, mut bytes) = (file.content().map_err(|error| error.to_message())?, Vec::new());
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
