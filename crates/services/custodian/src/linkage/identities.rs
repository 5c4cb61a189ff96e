//! Extracts patient identities from a source, or from single records for an auditor.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::kind::Kind;
use medveil_linkage::identity::{Inputs, inputs};
use medveil_linkage::{Patient, patients_of_resource};
use medveil_persons::birth_day;
use medveil_run::formats::Structure;

use crate::layout::{Layout, SchemaFile};
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::records::{Records, patient_of};

/// A patient, with the rows that say who it is.
#[derive(Default)]
pub(crate) struct Identity {
    pub(crate) patient: Patient,
    /// The rows of the source that added something, numbered over all files.
    pub(crate) rows: Vec<u64>,
}

/// The identities of the `wanted` patients.
pub(crate) fn of_source<'a>(
    files: impl Iterator<Item = (&'a Records, &'a SchemaFile)>,
    patients: &RecordPatients,
    wanted: &BTreeSet<String>,
) -> Result<BTreeMap<String, Identity>, Reason> {
    let mut found: BTreeMap<_, _> =
        wanted.iter().map(|number| (number.clone(), Identity::default())).collect();
    let mut first = 0;
    for (file, (records, schema)) in files.enumerate() {
        let mut add = |record: u64, inputs: &dyn Fn() -> Inputs| {
            let number = patients.get(file, record);
            let Some(known) = number.and_then(|number| found.get_mut(number)) else { return };
            let before = known.patient.clone();
            known.patient.add(inputs());
            if known.patient != before {
                known.rows.push(first + record);
            }
        };
        if has_resources(records.layout) {
            records.each(|record, bytes| add(record, &|| of_resource(bytes)))?;
        } else if let Some(names) = columns(records.layout, schema) {
            let [ids, names, births] =
                names.map(|name| name.map_or(Ok(Vec::new()), |name| records.patients(name)));
            let columns = [ids?, names?, births?];
            for record in 0..records.len() {
                let cell = |column: &Vec<Option<String>>| column.get(record as usize)?.clone();
                add(record, &|| of_cells(columns.each_ref().map(cell)));
            }
        }
        first += records.len();
    }
    Ok(found)
}

/// The inputs of an opened record, which comes with its header.
pub(crate) fn of_record(
    layout: Layout,
    schema: &SchemaFile,
    header: Option<&[u8]>,
    record: &[u8],
) -> Inputs {
    if has_resources(layout) {
        return of_resource(record);
    }
    let names = columns(layout, schema).unwrap_or_default();
    of_cells(names.map(|name| patient_of(layout, header, record, name?)))
}

fn has_resources(layout: Layout) -> bool {
    layout.format().facts().structure == Structure::Resources
}

/// The columns of a table with identity number, name and birth date; `None` if they are too few to
/// recognise anybody.
fn columns(layout: Layout, schema: &SchemaFile) -> Option<[Option<&str>; 3]> {
    let found = [Kind::CnResidentId, Kind::PersonName, Kind::BirthDate].map(|it| schema.first(it));
    let [id, name, born] = found;
    (layout.is_table() && (id.is_some() || name.is_some() && born.is_some())).then_some(found)
}

fn of_cells(cells: [Option<String>; 3]) -> Inputs {
    let [id, name, born] = cells.map(Option::unwrap_or_default);
    inputs(&id, &name, birth_day(&born, None))
}

/// A record of FHIR is of one patient.
fn of_resource(record: &[u8]) -> Inputs {
    patients_of_resource(record).into_iter().next().map(|(_, inputs)| inputs).unwrap_or_default()
}
