//! Looks up the numbers that notes mention among the patients of the other files.
//!
//! It holds only what concerns these numbers, so memory grows with the notes, not with the tables.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::cell::{identity, is_missing};
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::{Class, Kind};
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_intake::table_cells::read;
use medveil_intake::terms::FileTerms;
use medveil_persons::loose;
use medveil_schema::{Cells, Column, ColumnRoles, Role, Table};

use super::clues::PatientClues;
use super::documents::{DocumentNumber, is_link};
use super::tables::released_number;
use crate::residual;

/// The patients who have the wanted numbers.
pub(super) struct PatientRegistry<'a> {
    /// By [`key`]: canonical ids, each with the kind of that number. It is `None` if the records
    /// are filed under the number.
    owners: BTreeMap<String, BTreeSet<(String, Option<Kind>)>>,
    pub(super) patients: BTreeMap<String, RegistryEntry<'a>>,
}

#[derive(Default)]
pub(super) struct RegistryEntry<'a> {
    /// A table, the column with its pseudonyms of patients, and the value there.
    pub(super) cell: Option<(&'a Table, &'a Column, String)>,
    /// The number that gets a pseudonym, if only CDA documents know the patient.
    pub(super) in_document: Option<DocumentNumber>,
    pub(super) identifiers: BTreeSet<(Kind, String)>,
}

/// The patient of a record, with its identifiers and whether each is a number of that patient.
struct PatientRecord<'a, 'r> {
    patient: &'r str,
    cell: Option<(&'a Table, &'a Column, &'r str)>,
    values: &'r [(Kind, &'r str, bool)],
}

/// A number without what exports add or lose.
pub(super) fn key(number: &str) -> String {
    loose(&identity(number)).into_owned()
}

impl<'a> PatientRegistry<'a> {
    pub(super) fn new(
        request: &Request<'a>,
        sources: &[Source],
        wanted: impl Iterator<Item = String>,
        job: &Job<'_>,
    ) -> Result<PatientRegistry<'a>, DatasetError> {
        let mut owners: BTreeMap<_, BTreeSet<_>> = wanted.map(|key| (key, [].into())).collect();
        let mut patients = BTreeMap::<String, RegistryEntry<'a>>::new();
        let study = request.study;
        if !owners.is_empty() {
            visit(request, sources, job, &mut |record| {
                let others = record.values.iter().filter(|(.., is_own)| *is_own);
                let others = others.map(|(kind, number, _)| (*number, Some(*kind)));
                for (number, kind) in [(record.patient, None)].into_iter().chain(others) {
                    if let Some(owners) = owners.get_mut(&key(number)) {
                        let patient = study.patient(record.patient);
                        owners.insert((patient.to_owned(), kind));
                        patients.entry(patient.to_owned()).or_default();
                    }
                }
            })?;
        }
        // A patient's name may stand in another table than the number.
        if !patients.is_empty() {
            visit(request, sources, job, &mut |record| {
                if let Some(entry) = patients.get_mut(study.patient(record.patient)) {
                    entry.add(record);
                }
            })?;
        }
        Ok(PatientRegistry { owners, patients })
    }

    /// Adds a CDA document of a patient. `shown` is the number whose pseudonym it will have.
    pub(super) fn add_document(
        &mut self,
        patient: &str,
        clues: &PatientClues,
        shown: Option<&DocumentNumber>,
    ) {
        for (kind, number) in clues.own_numbers.iter().filter(|number| is_link(number)) {
            self.owners.entry(key(number)).or_default().insert((patient.to_owned(), Some(*kind)));
        }
        let new = || RegistryEntry { in_document: shown.cloned(), ..RegistryEntry::default() };
        let entry = self.patients.entry(patient.to_owned()).or_insert_with(new);
        let personal = clues.identifiers.iter().filter(|(kind, _)| is_personal(*kind));
        let values: Vec<_> = personal.map(|(kind, value)| (*kind, &**value, false)).collect();
        entry.add(&PatientRecord { patient, cell: None, values: &values });
    }

    /// The patients who have a number. `kind` is its kind, if that is known.
    pub(super) fn owners(&self, key: &str, kind: Option<Kind>) -> BTreeSet<&str> {
        let is_general = |kind| matches!(kind, Kind::PatientId | Kind::MedicalRecordNumber);
        let fits = |own: Option<Kind>| {
            own.zip(kind)
                .is_none_or(|(own, kind)| own == kind || is_general(own) && is_general(kind))
        };
        let all = self.owners.get(key).into_iter().flatten();
        all.filter(|(_, own)| fits(*own)).map(|(patient, _)| patient.as_str()).collect()
    }
}

impl<'a> RegistryEntry<'a> {
    fn add(&mut self, record: &PatientRecord<'a, '_>) {
        // As in the patient index, the lowest of several admission numbers counts.
        if let Some((table, column, number)) = record.cell.filter(|cell| !cell.2.is_empty())
            && self.cell.as_ref().is_none_or(|(own, known, best)| {
                own.link().is_some_and(|link| link.name != known.name)
                    && (number.len(), number) < (best.len(), best.as_str())
            })
        {
            self.cell = Some((table, column, number.into()));
        }
        for (kind, value, _) in record.values.iter().filter(|(_, value, _)| !is_missing(value)) {
            // A long history has many visit numbers, which must not crowd out the names.
            let of_kind = self.identifiers.range((*kind, String::new())..);
            if of_kind.take_while(|(own, _)| own == kind).count() < MAX_PER_KIND {
                self.identifiers.insert((*kind, (*value).to_owned()));
            }
        }
    }
}

/// Shows the records of all files other than notes.
fn visit<'a>(
    request: &Request<'a>,
    sources: &[Source],
    job: &Job<'_>,
    see: &mut (dyn FnMut(&PatientRecord<'a, '_>) + Send),
) -> Result<(), DatasetError> {
    for source in sources.iter().filter(|source| source.format.table().is_some()) {
        let table =
            request.study.extract().and_then(|extract| extract.schema().table(&source.name));
        let table = table.filter(|table| table.through.is_none() && !table.reference);
        let Some((table, link)) = table.and_then(|table| Some((table, table.link()?))) else {
            continue;
        };
        let Some(subject) = table.position(&link.name) else { continue };
        let shown = released_number(request, table).unwrap_or(subject);
        let personal = |(at, column): (usize, &Column)| {
            let kind = column.kind.filter(|kind| is_personal(*kind))?;
            let roles = ColumnRoles::for_column(column, false);
            let is_own = matches!(kind, Kind::InpatientNumber | Kind::VisitNumber)
                || roles.has(Role::OwnRecordNumber)
                || roles.has(Role::OwnNumber);
            Some((at, kind, is_own && at != subject))
        };
        let columns: Vec<_> = table.columns.iter().enumerate().filter_map(personal).collect();
        let job = &FileTerms::new(request, source, job).job(job);
        read(source, job, &mut |block: &dyn Cells| {
            let mut last = (String::new(), Vec::new());
            for row in (0..block.rows()).filter(|_| block.columns() == table.columns.len()) {
                let patient = link.identity(block.text(row, subject));
                let cell = |&(at, kind, is_own): &_| (kind, block.text(row, at), is_own);
                let values: Vec<_> = columns.iter().map(cell).collect();
                if !patient.is_empty() && (last.0 != patient || last.1 != values) {
                    let column = &table.columns[shown];
                    see(&PatientRecord {
                        patient: &patient,
                        cell: Some((table, column, &column.identity(block.text(row, shown)))),
                        values: &values,
                    });
                    last = (patient.into_owned(), values);
                }
            }
        })?;
    }
    let others = sources.iter().filter(|source| source.format != Format::Text);
    residual::visit(others, job, &mut |patient: &str, values: &[(Kind, String)]| {
        let is_own = |kind| medveil_documents::cda::number_rank(kind).is_some();
        let values = values.iter().filter(|(kind, _)| is_personal(*kind));
        let values: Vec<_> = values.map(|(kind, text)| (*kind, &**text, is_own(*kind))).collect();
        if !patient.is_empty() {
            see(&PatientRecord { patient, cell: None, values: &values });
        }
    })
}

/// Orders and devices are not people.
fn is_personal(kind: Kind) -> bool {
    kind == Kind::BirthDate
        || kind.class() == Class::DirectIdentifier
            && !matches!(kind, Kind::UniqueId | Kind::DeviceId | Kind::Url)
}

const MAX_PER_KIND: usize = 32;
