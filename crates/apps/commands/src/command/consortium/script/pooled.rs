//! Describes pooled OMOP tables to a study. The model's names say what each column holds.

use std::fs::{self, File};
use std::io::{self, BufReader};
use std::path::Path;

use medveil_enclave::{Column, Link, Table, Values, csv};
use medveil_omop::{PERSON_ID, is_pooled};

/// The tables of a folder that have rows.
pub(super) fn tables(folder: &Path) -> io::Result<Vec<Table>> {
    let mut tables = Vec::new();
    for entry in fs::read_dir(folder)? {
        let file = entry?.file_name().to_string_lossy().into_owned();
        let Some(name) = file.strip_suffix(".csv") else { continue };
        let mut rows = csv::Reader::new(BufReader::new(File::open(folder.join(&file))?), b',');
        let header = rows.next_row()?.unwrap_or_default().to_vec();
        if rows.next_row()?.is_some() {
            tables.push(table(name, &header));
        }
    }
    tables.sort_by(|a, b| a.file.cmp(&b.file));
    Ok(tables)
}

fn table(name: &str, header: &[String]) -> Table {
    let patient = header.iter().position(|column| column == PERSON_ID);
    let item = header.iter().position(|column| *column == format!("{name}_source_value"));
    Table {
        file: format!("{name}.csv"),
        link: patient.map_or(Link::Reference, Link::Patient),
        columns: header.iter().map(|own| column(name, own)).collect(),
        item: item.filter(|_| matches!(name, "measurement" | "observation")),
        time_zone: None,
    }
}

fn column(table: &str, name: &str) -> Column {
    let target = name.strip_suffix("_id");
    let (values, key) = match name {
        "birth_datetime" => (Values::BirthDate, None),
        "month_of_birth" | "day_of_birth" => (Values::Number, None),
        _ if !is_pooled(table, name) => (Values::Removed, None),
        PERSON_ID => (Values::IntegerPseudonym, target),
        "person_source_value" => (Values::Pseudonym, None),
        "provider_id" | "care_site_id" => (Values::Category, target),
        _ if target == Some(table) || name == "visit_occurrence_id" => (Values::Serial, target),
        // Pooling numbers the local codes, so one patient's rare code may change the others.
        _ if name.ends_with("_source_concept_id") => (Values::Serial, Some("concept")),
        "year_of_birth" => (Values::Year, None),
        "death_date" => (Values::DeathDate, None),
        _ if name.ends_with("_date") => (Values::Date, None),
        _ if NUMBERS.contains(&name) || name.ends_with("_count") => (Values::Number, None),
        // Its numbers stand in `value_as_number`.
        "value_source_value" => (Values::Category, None),
        _ => (Values::Category, None),
    };
    let (name, is_primary) = (name.to_owned(), target == Some(table));
    Column { name, values, key: key.map(str::to_owned), is_primary, ..Column::default() }
}

const NUMBERS: [&str; 7] = [
    "value_as_number",
    "range_low",
    "range_high",
    "quantity",
    "refills",
    "days_supply",
    "gap_days",
];
