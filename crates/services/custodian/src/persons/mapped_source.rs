//! Reads who the patients of a mapped dataset are. The common model has only resident numbers, and
//! only those that the mapping names, so the source itself is read too.

use std::io::{self, BufRead as _, BufReader, Read as _};
use std::ops::ControlFlow;
use std::path::Path;

use medveil_deid_core::cell::identity;
use medveil_deid_core::detect::ColumnFinding;
use medveil_hl7::Reading;
use medveil_omop::{Mapped, Mapping};
use medveil_persons::Roster;
use medveil_run::{DatasetError, Discovery, Format, Source};
use medveil_schema::{Column, Schema, Table, table_name};
use medveil_table::{Filter, Job};

use super::declaration::Declaration;
use super::demographics::{
    ByNumber, Columns, SeenColumns, add_message, add_patient, fhir_patients,
};
use crate::common_model::{PERSONS, patient_numbers};
use crate::completion;
use crate::reason::Reason;
use crate::versions::unreadable;

/// A source, and what its mapping has made of it.
pub(crate) struct MappedSource<'a> {
    pub(crate) input: &'a Path,
    pub(crate) mapping: &'a Mapping,
    pub(crate) mapped: &'a Mapped,
    /// The folder of the mapped tables.
    pub(crate) tables: &'a Path,
}

impl MappedSource<'_> {
    /// The demographics of the mapped patients.
    pub(crate) fn roster(
        &self,
        declaration: &Declaration,
        job: &Job<'_>,
    ) -> Result<Roster, Reason> {
        let numbers = patient_numbers(self.tables)?;
        let mut patients: ByNumber<'_> =
            numbers.iter().flatten().map(|number| (number.as_str(), Default::default())).collect();
        let mut seen = SeenColumns::default();
        self.read(&mut patients, (declaration, &mut seen), job)?;
        seen.roster(patients, declaration)
    }

    fn read(
        &self,
        patients: &mut ByNumber<'_>,
        (declaration, seen): (&Declaration, &mut SeenColumns),
        job: &Job<'_>,
    ) -> Result<(), Reason> {
        // The first name and birth date count, so those that the steward has mapped come first.
        for persons in list(&self.tables.join(PERSONS))? {
            let unseen = (&Declaration::default(), &mut SeenColumns::default());
            read_table((&persons, None, medveil_omop::PERSON_ID), patients, unseen, job)
                .map_err(unreadable)?;
        }
        for (patient, number) in &self.mapped.other_numbers.pairs {
            if let Some(known) = patients.get_mut(&*identity(patient)) {
                known.add_identity(number);
            }
        }
        let mut files = list(self.input)?;
        files.sort_by_key(|file| !self.mapping.reads_persons_from(table_name(&file.name)));
        for file in &files {
            let dictionary = described(&self.mapped.dictionary, file);
            let fault = |error| Reason::Source { fault: format!("{}: {error}", file.name) };
            if matches!(file.format, Format::FhirJson | Format::FhirNdjson) {
                read_resources(file, patients).map_err(fault)?;
            } else if file.format == Format::Hl7 {
                read_messages(file, patients).map_err(fault)?;
            } else if let Some(column) = self.patient_column(file, dictionary, job) {
                read_table((file, dictionary, &column), patients, (declaration, seen), job)
                    .map_err(unreadable)?;
            }
        }
        Ok(())
    }

    /// `None` if a file is no table about the patients themselves.
    fn patient_column(
        &self,
        file: &Source,
        dictionary: Option<&Table>,
        job: &Job<'_>,
    ) -> Option<String> {
        let table = table_name(&file.name).to_lowercase();
        if completion::lists_others(&file.name, dictionary)
            && !self.mapping.reads_persons_from(&table)
        {
            return None;
        }
        let mut headers = file.headers(job).ok()?;
        self.mapping.patient_column(&table, &headers).map(|at| headers.swap_remove(at))
    }
}

/// A file's entry, unless it is from before dictionaries said whom each column is about.
fn described<'a>(dictionary: &'a Schema, file: &Source) -> Option<&'a Table> {
    let table = completion::find(dictionary, &file.name)?;
    table.link().is_some_and(Column::is_described).then_some(table)
}

fn list(path: &Path) -> Result<Vec<Source>, Reason> {
    let found = Discovery::new(&[path.to_owned()]).map_err(|error| unreadable(error.into()))?;
    Ok(found.ignore_skipped("the mapping has named them"))
}

fn read_table(
    (file, dictionary, patient): (&Source, Option<&Table>, &str),
    patients: &mut ByNumber<'_>,
    (declaration, seen): (&Declaration, &mut SeenColumns),
    job: &Job<'_>,
) -> Result<(), DatasetError> {
    let no_cells = |_: &str, _: &[ColumnFinding]| (Vec::new(), Filter::default());
    let findings = file.select(&no_cells, job)?.0.findings;
    let table = completion::detected(&file.name, &findings, dictionary);
    let columns = Columns::new(&table, Some(patient), declaration);
    columns.note_in(seen);
    if columns.is_empty() {
        return Ok(());
    }
    file.read_rows(job, &mut |row| {
        let cell = |column: &str| {
            let at = findings.iter().position(|finding| finding.name == column);
            at.and_then(|at| row.get(at).copied()).unwrap_or_default()
        };
        if let Some(known) = patients.get_mut(&*identity(cell(patient))) {
            columns.add_row(cell, known);
        }
        ControlFlow::Continue(())
    })
}

fn read_resources(file: &Source, patients: &mut ByNumber<'_>) -> io::Result<()> {
    let (mut reader, mut record) = (BufReader::new(file.content()?), Vec::new());
    while !reader.fill_buf()?.is_empty() {
        record.clear();
        match file.format {
            Format::FhirNdjson => reader.read_until(b'\n', &mut record)?,
            _ => reader.read_to_end(&mut record)?,
        };
        for patient in fhir_patients(&record) {
            let id = identity(patient.id.as_str().unwrap_or_default());
            if let Some(known) = patients.get_mut(&*id) {
                add_patient(known, &patient);
            }
        }
    }
    Ok(())
}

fn read_messages(file: &Source, patients: &mut ByNumber<'_>) -> io::Result<()> {
    const CHUNK: u64 = 4 << 20;
    let (mut reader, mut bytes, mut is_last) = (file.content()?, Vec::new(), false);
    while !is_last {
        is_last = reader.by_ref().take(CHUNK).read_to_end(&mut bytes)? == 0;
        let mut messages = medveil_hl7::split(&bytes);
        // The last message may continue in the next chunk.
        let rest = messages.pop_if(|_| !is_last).map_or(bytes.len(), |last| last.start);
        for message in messages.into_iter().map(|range| &bytes[range]) {
            let mut ids = Reading::open(message, None).map(|it| it.patients()).unwrap_or_default();
            ids.dedup();
            if let [id] = &ids[..]
                && let Some(known) = patients.get_mut(&*identity(id))
            {
                add_message(known, message);
            }
        }
        bytes.drain(..rest);
    }
    Ok(())
}
