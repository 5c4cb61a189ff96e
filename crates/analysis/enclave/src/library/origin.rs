//! Finds the patients and the values of a script's rows in the study's tables.

use foldhash::{HashMap, HashSet};
use medveil_dummy::PatientFinder;
use medveil_errors::{Message, phrase};

use super::record::{Record, Role, Variable};
use crate::check::{fingerprint, hash};
use crate::{Result, Source, Table};

/// For each record, the variables that the script has derived, or why its patients are not real.
pub(super) fn find(
    records: &[&Record],
    tables: &[Table],
    source: &dyn Source,
) -> Result<Vec<std::result::Result<Vec<String>, Message>>> {
    // What is still to be found: each patient, and their values by the name of the variable.
    let (mut patients, mut values) = (HashSet::default(), HashMap::<&str, HashSet<u64>>::default());
    for record in records {
        patients.extend(record.patients.labels.iter().map(String::as_str));
        for variable in &record.variables {
            values.entry(&variable.name).or_default().extend(cells(record, variable));
        }
    }

    let named = patients.clone();
    let mut finder = PatientFinder::new(tables, |patient: &str| named.contains(patient));
    for table in tables.iter().filter(|_| !records.is_empty()) {
        let columns = table.columns.iter().enumerate();
        let columns =
            Vec::from_iter(columns.filter(|(_, it)| values.contains_key(it.name.as_str())));
        table.for_each_row(source, |row| {
            let Some(patient) = finder.find(table, row) else { return Ok(()) };
            patients.remove(patient.as_str());
            for (at, column) in &columns {
                if let Some(sought) = values.get_mut(column.name.as_str()) {
                    sought.remove(&hash((hash(&*patient), fingerprint(&row[*at]))));
                }
            }
            Ok(())
        })?;
    }

    let judge = |record: &&Record| {
        if record.patients.labels.iter().any(|patient| patients.contains(patient.as_str())) {
            return Err(phrase!(
                "a row names no patient of the study; keep the patients' column as it is, and in \
                 R select rows with `subset` or `which`, since a missing condition gives an empty \
                 row",
                "有数据行未对应到本研究的患者；请原样保留患者列；在 R 中请用 `subset` 或 `which` \
                 选取行，因为条件缺失会产生空行"
            ));
        }
        let is_derived = |variable: &&Variable| {
            let unfound = &values[variable.name.as_str()];
            variable.role != Role::Step && cells(record, variable).any(|it| unfound.contains(&it))
        };
        Ok(record.variables.iter().filter(is_derived).map(|it| it.name.clone()).collect())
    };
    Ok(records.iter().map(judge).collect())
}

/// A hash of each value that is not missing, together with its patient.
fn cells(record: &Record, variable: &Variable) -> impl Iterator<Item = u64> {
    let patients = Vec::from_iter(record.patients.labels.iter().map(|it| hash(it.as_str())));
    let labels = variable.values.labels.iter();
    let labels = Vec::from_iter(labels.map(|it| (!it.is_empty()).then(|| fingerprint(it))));
    let codes = record.patients.codes.iter().zip(&variable.values.codes);
    codes.filter_map(move |(patient, value)| {
        Some(hash((patients[*patient as usize], labels[*value as usize]?)))
    })
}
