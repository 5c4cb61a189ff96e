//! Lists a table's patients and their categories, to compare them with earlier exports.

use std::collections::BTreeMap;

use medveil_deid_core::cell::is_missing;
use medveil_deid_core::error::TableError;
use medveil_deid_core::kind::Kind;
use medveil_schema::KnownAs;

use super::observe::{Observations, ObservedColumn};
use super::outcome::LocalRecoding;
use crate::register::{CategoryColumn, LabelColumn};
use crate::settings::Tightening;

/// The patients who have each value of a column.
type PatientsByValue = BTreeMap<String, Vec<u64>>;

impl Observations {
    /// Passes the patient of each released record to `each`.
    ///
    /// # Errors
    /// The temporary file of a large table cannot be read.
    pub fn each_patient(&self, mut each: impl FnMut(u64)) -> Result<(), TableError> {
        self.read_pieces(|piece| {
            piece.rows().filter_map(|row| piece.patient(row)).for_each(&mut each);
        })
    }

    /// The columns of categories in all these tables.
    ///
    /// # Errors
    /// The temporary file of a large table cannot be read.
    pub fn categories(tables: &[Observations]) -> Result<Vec<CategoryColumn>, TableError> {
        let mut all = Vec::new();
        for table in tables {
            for (column, values) in table.columns.iter().zip(table.patients_by_value()?) {
                let values = values.filter(|values| !is_quantity(column, values));
                all.extend(values.map(|values| table.category_column(column, values)));
            }
        }
        Ok(all)
    }

    /// By column; `None` for one that is no trait, or has too many values.
    fn patients_by_value(&self) -> Result<Vec<Option<PatientsByValue>>, TableError> {
        let mut all = Vec::from_iter(
            self.columns.iter().map(|column| may_have_categories(column).then(BTreeMap::new)),
        );
        if all.iter().all(Option::is_none) {
            return Ok(all);
        }
        self.read_pieces(|piece| {
            for (column, values) in piece.columns.iter().zip(&mut all) {
                values.take_if(|_| column.values.len() > MOST_CATEGORIES);
                if let Some(values) = values {
                    piece.add_patients(column, values);
                }
                values.take_if(|values| values.len() > MOST_CATEGORIES);
            }
        })?;
        Ok(all)
    }

    /// Adds the patients of the records that are in memory.
    fn add_patients(&self, column: &ObservedColumn, values: &mut PatientsByValue) {
        let mut by_code = vec![Vec::new(); column.values.len()];
        for row in self.rows() {
            by_code[column.codes[row] as usize].extend(self.patient(row));
        }
        for (value, mut patients) in column.values.iter().zip(by_code) {
            // A patient's rows mostly stand together.
            patients.dedup();
            values.entry(value.clone()).or_default().append(&mut patients);
        }
    }

    fn category_column(
        &self,
        column: &ObservedColumn,
        mut values: PatientsByValue,
    ) -> CategoryColumn {
        use Kind::{DivisionCode, Employer, Geography, Postcode};
        values.retain(|value, _| !is_missing(value));
        for patients in values.values_mut() {
            patients.sort_unstable();
            patients.dedup();
        }
        CategoryColumn {
            column: LabelColumn::new(&self.file, &column.name, column.kind()),
            name: column.name.clone(),
            is_local: matches!(column.kind(), Some(DivisionCode | Employer | Geography | Postcode)),
            values,
        }
    }
}

impl Tightening {
    /// The categories that a task of a cluster tells its driver, which sees no observations.
    pub fn categories_to_compare(
        &self,
        tables: &[Observations],
    ) -> Result<Vec<CategoryColumn>, TableError> {
        Observations::categories(if self.frozen.is_some() { tables } else { &[] })
    }
}

impl LocalRecoding {
    /// The categories of the export, if a cluster has recoded it.
    pub fn export_categories(&self) -> &[CategoryColumn] {
        &self.categories
    }
}

fn may_have_categories(column: &ObservedColumn) -> bool {
    use Kind::{Age, BirthDate, EventDate, Measure};
    column.role.is_attribute()
        && column.roles.known_as == KnownAs::Demographic
        && !matches!(column.kind(), Some(Age | BirthDate | EventDate | Measure))
}

/// Years of schooling and the like grow for everybody at once.
fn is_quantity(column: &ObservedColumn, values: &PatientsByValue) -> bool {
    matches!(column.kind(), None | Some(Kind::Education))
        && values.keys().filter(|value| value.parse::<f64>().is_ok()).count() > 2
}

const MOST_CATEGORIES: usize = 1000;

#[cfg(test)]
mod tests {
    use super::*;

    /// The categories and patients of a table that is spilled after every so many rows.
    fn listed(spill_every: u32) -> (Vec<u8>, Vec<u64>) {
        let columns = [("sex", Kind::Sex), ("age", Kind::Age), ("town", Kind::Geography)];
        let mut table = Observations::for_patients("visits.csv", &columns);
        for row in 0..3000_u32 {
            let patient = row % 1200;
            let (sex, town) = (["F", "M"][patient as usize % 2], format!("town {patient}"));
            table.push(&patient.to_string(), &[sex, "40", &town]);
            if (row + 1) % spill_every == 0 {
                table.spill().unwrap();
            }
        }
        let mut patients = Vec::new();
        table.each_patient(|patient| patients.push(patient)).unwrap();
        let categories = Observations::categories(&[table]).unwrap();
        let [sexes] = &categories[..] else { panic!("{} columns", categories.len()) };
        assert!(sexes.values.values().map(Vec::len).eq([600, 600]));
        (borsh::to_vec(&categories).unwrap(), patients)
    }

    #[test]
    fn records_in_a_temporary_file_count_like_those_in_memory() {
        let in_memory = listed(u32::MAX);
        assert!(listed(700) == in_memory && listed(3000) == in_memory);
    }
}
