//! What the dictionary says about tables, and how their rows are read.

use std::collections::HashMap;
use std::io::{self, BufRead};

use serde::{Deserialize, Serialize};

use crate::{csv, is_missing};

/// A table. In a list, it follows those through which its patients are found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Table {
    pub file: String,
    pub link: Link,
    pub columns: Vec<Column>,
    /// In a long table, the column that names what each row measures.
    pub item: Option<usize>,
    /// The zone in which its [instants](Format::Instant) are written, if they have one.
    #[serde(default)]
    pub time_zone: Option<String>,
}

/// How a row leads to its patient.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Link {
    /// This column names the patient.
    Patient(usize),
    /// This column is a key of an earlier table.
    Through(usize),
    /// The table is a list of codes, without patients.
    Reference,
}

/// A column.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Column {
    pub name: String,
    pub values: Values,
    #[serde(default)]
    pub format: Format,
    /// Columns with the same key join.
    pub key: Option<String>,
    /// Whether the other columns of its key refer to this one.
    pub is_primary: bool,
    /// A patient has one value in all columns of the same trait.
    pub fixed_trait: Option<String>,
    /// The dictionary's description, which may explain units and codes.
    pub label: Option<String>,
}

/// How every cell of a column is written, in the real and the dummy tables. An empty one is
/// missing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Format {
    #[default]
    Text,
    /// `-12.5`
    Number,
    /// `2024-03-01`
    Date,
    /// `2024-03-01T00:30:00`, by the hospital's clocks
    Time,
    /// `2024-03-01T00:30:00+08:00`
    Instant,
}

/// What a column holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Values {
    Pseudonym,
    IntegerPseudonym,
    /// A key that numbers rows. It joins like a pseudonym, but any count may equal one.
    Serial,
    Number,
    /// Numbers, categories or both.
    Mixed,
    Year,
    #[default]
    Category,
    /// What the cells of another column had beside their number or date, such as `<`.
    Qualifier,
    Text,
    Date,
    BirthDate,
    DeathDate,
    Removed,
}

/// Where the tables are.
pub trait Source {
    /// Opens a table as comma-separated UTF-8 with a header.
    fn open(&self, file: &str) -> io::Result<Box<dyn BufRead + '_>>;
}

impl Table {
    pub fn header(&self) -> Vec<String> {
        self.columns.iter().map(|column| column.name.clone()).collect()
    }

    /// Visits the rows below the header. Each has a cell for every column.
    pub fn for_each_row(
        &self,
        source: &dyn Source,
        mut visit: impl FnMut(&[String]) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut reader = csv::Reader::new(source.open(&self.file)?, b',');
        reader.next_row()?;
        while let Some(row) = reader.next_row()? {
            if row.len() != self.columns.len() {
                return Err(io::ErrorKind::InvalidData.into());
            }
            visit(row)?;
        }
        Ok(())
    }
}

impl Link {
    pub fn column(self) -> Option<usize> {
        match self {
            Self::Patient(column) | Self::Through(column) => Some(column),
            Self::Reference => None,
        }
    }
}

impl Values {
    pub fn is_pseudonym(self) -> bool {
        matches!(self, Self::Pseudonym | Self::IntegerPseudonym | Self::Serial)
    }

    pub fn is_date(self) -> bool {
        matches!(self, Self::Date | Self::BirthDate | Self::DeathDate)
    }
}

/// Follows some patients through tables that are read in order. It remembers only their keys.
pub struct PatientFinder<F> {
    is_wanted: F,
    /// For each key that links a table: the patient of each of its values.
    owners: HashMap<String, HashMap<String, String>>,
}

impl<F: Fn(&str) -> bool> PatientFinder<F> {
    pub fn new(tables: &[Table], is_wanted: F) -> Self {
        let keys = tables.iter().filter_map(|table| match table.link {
            Link::Through(column) => table.columns[column].key.clone(),
            _ => None,
        });
        Self { is_wanted, owners: keys.map(|key| (key, HashMap::new())).collect() }
    }

    /// The patient of a row, if that is a wanted one.
    pub fn find(&mut self, table: &Table, row: &[String]) -> Option<String> {
        let patient = match table.link {
            Link::Patient(at) if !is_missing(&row[at]) && (self.is_wanted)(&row[at]) => {
                row[at].clone()
            }
            Link::Through(at) => {
                self.owners.get(table.columns[at].key.as_ref()?)?.get(&row[at])?.clone()
            }
            _ => return None,
        };

        // A second column of a key, such as the mother's visit, may refer to another patient.
        for (key, owners) in &mut self.owners {
            let cells = table.columns.iter().zip(row);
            let own = cells
                .filter(|(column, _)| column.key.as_ref() == Some(key))
                .min_by_key(|(column, _)| !column.is_primary);
            if let Some((_, value)) = own.filter(|(_, value)| !is_missing(value)) {
                owners.entry(value.clone()).or_insert_with(|| patient.clone());
            }
        }
        Some(patient)
    }
}
