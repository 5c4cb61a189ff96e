//! One population, split over three hospitals that keep their data in different shapes.
//!
//! | folder | shape | glucose |
//! |---|---|---|
//! | `north` | Chinese headers and local test codes | mmol/L |
//! | `south` | FHIR | mg/dL |
//! | `east` | OMOP, with a table of identities | mmol/L |
//!
//! Some patients visit two hospitals, but each has HbA1c measured at one only. `whole.csv` has all
//! visits of the unsplit population, to compare results with.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::path::Path;

use medveil_identifiers::code::resident_id::Sex;
use serde_json::json;

use crate::{Date, Error, Hospital, Patient, Visit};

/// The header of each table.
const HEADERS: [(&str, &str); 11] = [
    ("whole.csv", "patient,hospital,day,diabetes,glucose,hba1c"),
    ("north/患者.csv", "患者编号,姓名,身份证号,性别,出生日期"),
    ("north/诊断.csv", "患者编号,诊断日期,诊断编码,诊断名称"),
    ("north/检验.csv", "患者编号,检验日期,项目代码,项目名称,结果,单位"),
    (
        "east/PERSON.csv",
        "person_id,gender_concept_id,year_of_birth,race_concept_id,ethnicity_concept_id",
    ),
    ("east/IDENTITY.csv", "person_id,resident_id"),
    (
        "east/CONDITION_OCCURRENCE.csv",
        "person_id,condition_concept_id,condition_start_date,condition_end_date,\
         visit_occurrence_id,condition_source_value",
    ),
    (
        "east/MEASUREMENT.csv",
        "person_id,measurement_concept_id,measurement_date,value_as_number,visit_occurrence_id,\
         measurement_source_value,unit_source_value",
    ),
    ("north-consents.csv", CONSENTS),
    ("south-consents.csv", CONSENTS),
    ("east-consents.csv", CONSENTS),
];
const CONSENTS: &str = "patient,decision,purpose,date,form";
const NAMES: [&str; 3] = ["north", "south", "east"];

/// The files that have been begun, by their paths in the folder.
struct Files<'a> {
    folder: &'a Path,
    open: BTreeMap<String, BufWriter<File>>,
}

/// Writes the three hospitals, their consents and `whole.csv` into a folder.
///
/// # Errors
/// A file cannot be written.
pub fn write_all(folder: &Path, patients: u64, seed: u64) -> Result<(), Error> {
    let (hospital, mut files) = (Hospital::new(seed), Files { folder, open: BTreeMap::new() });
    let written = (0..patients).try_for_each(|index| files.patient(&hospital.patient(index)));
    let flushed = written.and_then(|()| files.open.values_mut().try_for_each(BufWriter::flush));
    flushed.map_err(|error| Error::new(folder, error))
}

impl Files<'_> {
    fn patient(&mut self, patient: &Patient) -> io::Result<()> {
        let place = |visit: &Visit| {
            let is_away =
                patient.number.is_multiple_of(5) && visit.number > 1 && visit.hba1c.is_none();
            (patient.number as usize + usize::from(is_away)) % NAMES.len()
        };
        for (at, name) in NAMES.into_iter().enumerate() {
            let visits = Vec::from_iter(patient.visits.iter().filter(|visit| place(visit) == at));
            if visits.is_empty() {
                continue;
            }
            let id = match name {
                "north" => self.chinese(patient, &visits)?,
                "south" => self.fhir(patient, &visits)?,
                _ => self.omop(patient, &visits)?,
            };
            let consent = format!("{id},consent,health-research,2025-03-01,broad-v2");
            self.line(&format!("{name}-consents.csv"), &consent)?;
            for visit in visits {
                let has_diabetes =
                    visit.diagnoses.iter().any(|of| of.disease.code.starts_with("E11"));
                let [glucose, hba1c] = results(visit).map(Option::unwrap_or_default);
                let (number, day, diabetes) =
                    (patient.number, iso(visit.admit), u8::from(has_diabetes));
                self.line(
                    "whole.csv",
                    &format!("{number},{name},{day},{diabetes},{glucose},{hba1c}"),
                )?;
            }
        }
        Ok(())
    }

    /// Each of these writes a patient with some visits, and returns the hospital's id for them.
    fn chinese(&mut self, patient: &Patient, visits: &[&Visit]) -> io::Result<String> {
        let (id, name) = (format!("ZY{:07}", 4_100_000 + patient.number), patient.name.full());
        let sex = if patient.sex == Sex::Male { "男" } else { "女" };
        let (number, birth) = (patient.resident_id(), iso(patient.birth));
        self.line("north/患者.csv", &format!("{id},{name},{number},{sex},{birth}"))?;
        for visit in visits {
            let day = iso(visit.admit).replace('-', "/");
            for disease in visit.diagnoses.iter().map(|diagnosis| diagnosis.disease) {
                self.line(
                    "north/诊断.csv",
                    &format!("{id},{day},{},{}", disease.code, disease.name),
                )?;
            }
            let tests = [("JY007,空腹血糖", "mmol/L"), ("JY031,糖化血红蛋白", "%")];
            for ((test, unit), value) in tests.into_iter().zip(results(visit)) {
                let Some(value) = value else { continue };
                self.line("north/检验.csv", &format!("{id},{day},{test},{value},{unit}"))?;
            }
        }
        Ok(id)
    }

    fn fhir(&mut self, patient: &Patient, visits: &[&Visit]) -> io::Result<String> {
        let id = format!("pat-{:06}", patient.number * 7);
        let resource = json!({
            "resourceType": "Patient", "id": id, "name": [{ "text": patient.name.full() }],
            "identifier": [
                { "system": "urn:oid:2.16.156.10011.1.3", "value": patient.resident_id() },
            ],
            "gender": if patient.sex == Sex::Male { "male" } else { "female" },
            "birthDate": iso(patient.birth),
        });
        self.line("south/Patient.ndjson", &resource.to_string())?;
        let subject = json!({ "reference": format!("Patient/{id}") });
        let concept =
            |system: &str, code: &str| json!({ "coding": [{ "system": system, "code": code }] });
        for visit in visits {
            for code in visit.diagnoses.iter().map(|diagnosis| diagnosis.disease.international()) {
                let resource = json!({
                    "resourceType": "Condition", "subject": subject,
                    "recordedDate": iso(visit.admit),
                    "code": concept("http://hl7.org/fhir/sid/icd-10", code),
                });
                self.line("south/Condition.ndjson", &resource.to_string())?;
            }
            let glucose =
                visit.glucose.map(|value| ("1558-6", f64::from(value * 18) / 100.0, "mg/dL"));
            let hba1c = visit.hba1c.map(|value| ("4548-4", f64::from(value) / 10.0, "%"));
            for (code, value, unit) in glucose.into_iter().chain(hba1c) {
                let resource = json!({
                    "resourceType": "Observation", "status": "final", "subject": subject,
                    "code": concept("http://loinc.org", code),
                    "effectiveDateTime": iso(visit.admit),
                    "valueQuantity": { "value": value, "unit": unit },
                });
                self.line("south/Observation.ndjson", &resource.to_string())?;
            }
        }
        Ok(id)
    }

    fn omop(&mut self, patient: &Patient, visits: &[&Visit]) -> io::Result<String> {
        let (id, year) = (70_000 + patient.number, patient.birth.civil().0);
        let sex = if patient.sex == Sex::Male { 8507 } else { 8532 };
        self.line("east/PERSON.csv", &format!("{id},{sex},{year},0,0"))?;
        self.line("east/IDENTITY.csv", &format!("{id},{}", patient.resident_id()))?;
        for visit in visits {
            let day = iso(visit.admit);
            for code in visit.diagnoses.iter().map(|diagnosis| diagnosis.disease.international()) {
                self.line("east/CONDITION_OCCURRENCE.csv", &format!("{id},0,{day},,,{code}"))?;
            }
            let tests = ["14771-0,mmol/L", "4548-4,%"];
            for (test, value) in tests.into_iter().zip(results(visit)) {
                let Some(value) = value else { continue };
                self.line("east/MEASUREMENT.csv", &format!("{id},0,{day},{value},,{test}"))?;
            }
        }
        Ok(id.to_string())
    }

    fn line(&mut self, name: &str, line: &str) -> io::Result<()> {
        let file = match self.open.entry(name.to_owned()) {
            Entry::Occupied(file) => file.into_mut(),
            Entry::Vacant(place) => {
                let path = self.folder.join(name);
                fs::create_dir_all(path.parent().unwrap_or(self.folder))?;
                let mut file = BufWriter::new(File::create(path)?);
                if let Some((_, header)) = HEADERS.iter().find(|(table, _)| *table == name) {
                    writeln!(file, "{header}")?;
                }
                place.insert(file)
            }
        };
        writeln!(file, "{line}")
    }
}

/// Fasting glucose in mmol/L, and HbA1c in percent.
fn results(visit: &Visit) -> [Option<String>; 2] {
    [
        visit.glucose.map(|value| format!("{}.{:02}", value / 100, value % 100)),
        visit.hba1c.map(|value| format!("{}.{}", value / 10, value % 10)),
    ]
}

fn iso(date: Date) -> String {
    let (year, month, day) = date.civil();
    format!("{year}-{month:02}-{day:02}")
}
