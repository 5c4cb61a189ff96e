//! Lists a table's patients and their categories, to compare them with earlier exports.

use medveil_deid_core::cell::is_missing;
use medveil_deid_core::kind::Kind;
use medveil_schema::KnownAs;

use super::observe::{Observations, ObservedColumn};
use super::{LocalRecoding, Tightening};
use crate::register::{CategoryColumn, LabelColumn};

impl Observations {
    #[doc(hidden)]
    pub fn patients_in_memory(&self) -> impl Iterator<Item = u64> {
        self.rows().filter_map(|row| self.patient(row))
    }

    /// Of a large table, only the patients that are in memory are listed.
    #[doc(hidden)]
    pub fn categories(&self) -> impl Iterator<Item = CategoryColumn> {
        self.columns.iter().filter(|own| has_categories(own)).map(|own| self.categories_of(own))
    }

    fn categories_of(&self, column: &ObservedColumn) -> CategoryColumn {
        use Kind::{DivisionCode, Employer, Geography, Postcode};
        let mut patients = vec![Vec::new(); column.values.len()];
        for row in self.rows() {
            patients[column.codes[row] as usize].extend(self.patient(row));
        }
        for own in &mut patients {
            // A patient's rows mostly stand together.
            own.dedup();
            own.sort_unstable();
            own.dedup();
        }
        let values = column.values.iter().cloned().zip(patients);
        CategoryColumn {
            column: LabelColumn::new(&self.file, &column.name, column.kind()),
            name: column.name.clone(),
            is_local: matches!(column.kind(), Some(DivisionCode | Employer | Geography | Postcode)),
            values: values.filter(|(value, _)| !is_missing(value)).collect(),
        }
    }
}

impl Tightening {
    /// The categories that a task of a cluster tells its driver, which sees no observations.
    pub(crate) fn categories_to_compare(&self, tables: &[Observations]) -> Vec<CategoryColumn> {
        let tables = tables.iter().filter(|_| self.frozen.is_some());
        tables.flat_map(Observations::categories).collect()
    }
}

impl LocalRecoding {
    /// The categories of the export, if a cluster has recoded it.
    #[doc(hidden)]
    pub fn export_categories(&self) -> &[CategoryColumn] {
        &self.categories
    }
}

fn has_categories(column: &ObservedColumn) -> bool {
    let is_quantity = match column.kind() {
        Some(Kind::Age | Kind::BirthDate | Kind::EventDate | Kind::Measure) => true,
        // Years of schooling and the like grow for everybody at once.
        None | Some(Kind::Education) => {
            column.values.iter().filter(|value| value.parse::<f64>().is_ok()).count() > 2
        }
        Some(_) => false,
    };
    column.role.is_attribute()
        && column.roles.known_as == KnownAs::Demographic
        && column.values.len() <= MOST_CATEGORIES
        && !is_quantity
}

const MOST_CATEGORIES: usize = 1000;
