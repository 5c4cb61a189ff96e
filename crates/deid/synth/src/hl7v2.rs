//! The hospital as HL7 v2.5.1. Each visit has an admission or registration (ADT), and a report of
//! its measurements (ORU).
//!
//! Numbers are the same as in the tables: a patient, a visit and a laboratory value have the same
//! number in every format. Lines end with a carriage return, as the standard requires.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use medveil_identifiers::code::resident_id::Sex;

use crate::date::Date;
use crate::hospital::Hospital;
use crate::id::Id;
use crate::patient::{Flag, Measurement, Patient, Visit};
use crate::put::Put;
use crate::{Error, RUN, parallel};

/// Writes `hl7v2/adt.hl7` and `hl7v2/oru.hl7` with the messages of the first
/// `patients` patients into `dir`, which is created if it is missing. `progress` gets the number of
/// patients written so far. Existing files with these names are replaced.
pub fn write_all(
    dir: &Path,
    patients: u64,
    seed: u64,
    progress: &mut dyn FnMut(u64),
) -> Result<(), Error> {
    let dir = dir.join("hl7v2");
    std::fs::create_dir_all(&dir).map_err(|source| Error::new(&dir, source))?;
    let hospital = Hospital::new(seed);
    let create = |name: &str| {
        let path = dir.join(name);
        let file = File::create(&path).map_err(|source| Error::new(&path, source))?;
        Ok((path, file))
    };
    let mut files = [create("adt.hl7")?, create("oru.hl7")?];
    parallel::in_order(
        patients.div_ceil(RUN),
        |job| {
            let mut messages: [Vec<u8>; 2] = Default::default();
            let last = patients.min((job + 1) * RUN);
            for index in job * RUN..last {
                let patient = hospital.patient(index);
                for visit in &patient.visits {
                    admission(&hospital, &patient, visit, &mut messages[0]);
                    report(&hospital, &patient, visit, &mut messages[1]);
                }
            }
            (last, messages)
        },
        |(done, messages)| {
            for ((path, file), text) in files.iter_mut().zip(&messages) {
                file.write_all(text).map_err(|source| Error::new(path, source))?;
            }
            progress(done);
            Ok(true)
        },
    )
}

/// Writes the messages of patient after patient until there are at least `bytes`. Returns the
/// number of written bytes.
pub fn messages_sized(seed: u64, bytes: u64, writer: &mut impl Write) -> io::Result<u64> {
    let hospital = Hospital::new(seed);
    let mut written = 0;
    parallel::in_order(
        u64::MAX / RUN,
        |job| {
            let mut messages = Vec::new();
            for index in job * RUN..(job + 1) * RUN {
                let patient = hospital.patient(index);
                for visit in &patient.visits {
                    admission(&hospital, &patient, visit, &mut messages);
                    report(&hospital, &patient, visit, &mut messages);
                }
            }
            messages
        },
        |messages| {
            writer.write_all(&messages)?;
            written += messages.len() as u64;
            Ok::<_, io::Error>(written < bytes)
        },
    )?;
    Ok(written)
}

fn admission(hospital: &Hospital, patient: &Patient, visit: &Visit, out: &mut Vec<u8>) {
    let event = if visit.inpatient { "A01" } else { "A04" };
    header(hospital, patient, visit, &format!("ADT^{event}^ADT_A01"), out);
    out.put("EVN||");
    day(visit.admit, out);
    out.put("\r");
    person(patient, out);
    let contact = &patient.social.contact;
    out.put("NK1|1|");
    text(&contact.name.family, out);
    out.put("^");
    text(&contact.name.given, out);
    out.put("|");
    text(contact.relation, out);
    out.put("||");
    out.put_padded(contact.phone, 11);
    out.put("^PRN^CP\r");
    stay(patient, visit, out);
    for (n, diagnosis) in (1..).zip(&visit.diagnoses) {
        out.put("DG1|");
        out.put_padded(n, 1);
        out.put("||");
        text(diagnosis.disease.code, out);
        out.put("^");
        text(diagnosis.disease.name, out);
        out.put("^I10||");
        day(diagnosis.onset, out);
        out.put("|F\r");
    }
}

fn report(hospital: &Hospital, patient: &Patient, visit: &Visit, out: &mut Vec<u8>) {
    if visit.measurements.is_empty() {
        return;
    }
    header(hospital, patient, visit, "ORU^R01^ORU_R01", out);
    person(patient, out);
    out.put("NTE|1||");
    text(&visit.note, out);
    out.put("\r");
    stay(patient, visit, out);
    out.put("OBR|1||");
    Id::Visit(patient.number, visit.number).put(out);
    out.put("|11502-2^Laboratory report^LN|||");
    day(visit.admit, out);
    out.put("||||||||||||||||||F\r");
    for (n, measurement) in (1..).zip(&visit.measurements) {
        result(n, measurement, patient.sex, visit.admit, out);
    }
}

fn result(number: u64, measurement: &Measurement, sex: Sex, taken: Date, out: &mut Vec<u8>) {
    let analyte = measurement.analyte;
    out.put("OBX|");
    out.put_padded(number, 1);
    out.put("|NM|");
    text(analyte.loinc, out);
    out.put("^");
    text(analyte.name, out);
    out.put("^LN||");
    out.put_fixed(measurement.value.into(), analyte.decimals);
    out.put("|");
    text(analyte.ucum, out);
    out.put("^^UCUM|");
    if let (Some(low), Some(high)) = analyte.reference(sex) {
        out.put_fixed(low.into(), analyte.decimals);
        out.put("-");
        out.put_fixed(high.into(), analyte.decimals);
    }
    out.put("|");
    let flag = measurement.flag(sex);
    out.put(if flag == Flag::Normal { "" } else { flag.code() });
    out.put("|||F|||");
    day(taken, out);
    out.put("\r");
}

/// Writes the segment MSH. The last part of the control id distinguishes the two messages of a
/// visit.
fn header(hospital: &Hospital, patient: &Patient, visit: &Visit, kind: &str, out: &mut Vec<u8>) {
    out.put("MSH|^~\\&|HIS|");
    text(hospital.name(), out);
    out.put("|||");
    day(visit.discharge, out);
    out.put("||");
    out.put(kind);
    out.put("|");
    Id::Visit(patient.number, visit.number).put(out);
    out.put(&kind[..1]);
    out.put("|P|2.5.1||||||UNICODE UTF-8\r");
}

fn person(patient: &Patient, out: &mut Vec<u8>) {
    out.put("PID|1||");
    Id::Patient(patient.number).put(out);
    out.put("^^^HIS^PI~");
    out.put_padded(patient.record_no, 10);
    out.put("^^^HIS^MR~");
    out.extend_from_slice(&patient.resident_id);
    out.put("^^^CN^NI~");
    out.put_padded(patient.insurance_no, 14);
    out.put("^^^CN^HC||");
    text(&patient.name.family, out);
    out.put("^");
    text(&patient.name.given, out);
    out.put("||");
    day(patient.birth, out);
    out.put(match patient.sex {
        Sex::Male => "|M|||",
        Sex::Female => "|F|||",
    });
    let place = &patient.address.place;
    text(place.county, out);
    text(&patient.address.line, out);
    for part in [place.prefecture, place.province] {
        out.put(if part == place.prefecture { "^^" } else { "^" });
        text(part, out);
    }
    out.put("^");
    out.put_padded(place.postcode.into(), 6);
    out.put("^CHN^H||");
    out.put_padded(patient.phone, 11);
    out.put("^PRN^CP|||");
    out.put(patient.social.marital.code());
    out.put("||||||");
    text(patient.ethnicity, out);
    out.put("\r");
}

fn stay(patient: &Patient, visit: &Visit, out: &mut Vec<u8>) {
    out.put(if visit.inpatient { "PV1|1|I|" } else { "PV1|1|O|" });
    text(visit.department, out);
    out.put("||||^");
    text(&visit.doctor, out);
    out.put("||||||||||||");
    Id::Visit(patient.number, visit.number).put(out);
    out.put(&"|".repeat(25));
    day(visit.admit, out);
    out.put("|");
    day(visit.discharge, out);
    out.put("\r");
}

fn day(date: Date, out: &mut Vec<u8>) {
    let from = out.len();
    out.put_date(date);
    let digits: Vec<u8> = out.drain(from..).filter(u8::is_ascii_digit).collect();
    out.extend_from_slice(&digits);
}

/// Writes a text with its separators escaped.
fn text(value: &str, out: &mut Vec<u8>) {
    for byte in value.bytes() {
        match byte {
            b'|' => out.put("\\F\\"),
            b'^' => out.put("\\S\\"),
            b'&' => out.put("\\T\\"),
            b'~' => out.put("\\R\\"),
            b'\\' => out.put("\\E\\"),
            b'\n' => out.put("\\.br\\"),
            byte => out.push(byte),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_stand_where_the_standard_has_them() {
        let hospital = Hospital::new(7);
        let patient = hospital.patient(3);
        let visit = &patient.visits[0];
        let mut out = Vec::new();
        admission(&hospital, &patient, visit, &mut out);
        let message = String::from_utf8(out).unwrap();
        let field = |segment: &str, number: usize| {
            let line = message.split('\r').find(|line| line.starts_with(segment)).unwrap();
            line.split('|').nth(number).unwrap_or_default()
        };
        assert!(field("PID", 3).starts_with(&format!("{}^^^HIS^PI~", patient.id())));
        assert_eq!(field("PID", 5), format!("{}^{}", patient.name.family, patient.name.given));
        assert_eq!(field("PID", 11).split('^').nth(2), Some(patient.address.place.prefecture));
        assert_eq!(field("PID", 22), patient.ethnicity);
        assert_eq!(field("PV1", 7), format!("^{}", visit.doctor));
        assert_eq!(field("PV1", 19), "V0000000401");
        assert_eq!(field("PV1", 44).len(), 8);
        assert_eq!(field("MSH", 17), "UNICODE UTF-8");
    }
}
