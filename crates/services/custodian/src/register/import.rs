//! One import of decisions: its batch, what needs the steward's attention, and its holds.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::path::Path;

use medveil_deid_core::cell::identity;
use medveil_ledger::vocabulary::Effect;
use medveil_ledger::{Digest, OrganisationId};
use medveil_protocol::register::{RecordedDecision, narrowings};
use medveil_table::Job;
use serde::Serialize;

use super::loose;
use super::pages::Pages;
use super::{
    Batch, Defaults, Fields, Hold, HoldCause, Origin, Recorder, RegisterError, Row, SkippedPart,
    Spellings, Summary, read_file,
};
use crate::persons::Issuer;
use crate::store::Store;

/// The index of a file in an import, and the number of a row in it. Row 0 is the whole file.
pub type Place = (usize, usize);

/// What needs the steward's attention in a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(tag = "kind", content = "field", rename_all = "kebab-case")]
pub enum Issue {
    /// The row may be a refusal, and this field is invalid.
    Unreadable(&'static str),
    /// The row is left out because of this field.
    Skipped(&'static str),
    /// A refusal is dated in the future.
    FutureDate,
    /// A consent's patient is in no dataset.
    UnknownPatient,
    /// A refusal's patient or study is unknown.
    UnmatchedRefusal(&'static str),
    /// A refusal's patient has another spelling in the datasets.
    OtherSpelling,
    /// A refusal's patient has also decided online.
    SignedConsent,
    /// A consent replaces a broader one, or a narrower one replaces it.
    NarrowedConsent,
    /// The file is one page of a search, and others are missing.
    MissingPages,
    /// A consent ends early, with its form's permission to collect data.
    CollectionLimits,
    /// The table has columns that are not imported.
    IgnoredColumns,
    /// A note in such a column may report a refusal.
    RefusalInNote,
}

/// The rows that have an issue, by issue and file.
pub type Issues = BTreeMap<(Issue, usize), BTreeSet<usize>>;

/// The names that a refusal may use. With any other, it would exclude nobody.
#[derive(Default)]
pub struct Names {
    pub members: BTreeSet<OrganisationId>,
    pub studies: BTreeSet<Digest>,
}

/// Reads decisions into one batch. Whatever may be a refusal ends in the register or in a hold.
pub struct Import<'a> {
    store: &'a Store,
    recorder: &'a Recorder<'a>,
    batch: Option<Batch<'a>>,
    defaults: &'a Defaults,
    names: &'a Names,
    /// Whether narrower consents add to the patients' broader ones instead of replacing them.
    pub keeps_broader: bool,
    /// The issuer of the numbers in the rows.
    pub issuer: Issuer,
    files: Vec<Option<String>>,
    pages: Pages,
    rows: Vec<ValidRow>,
    /// Skipped consents, each with its date. They are held if they may narrow a recorded one.
    skipped: Vec<(Hold, Option<u64>)>,
    /// What was not read beside the tables, each with the hold that it causes if it is suspect.
    parts: Vec<(SkippedPart, Hold)>,
    doubts: Vec<Doubt>,
    holds: Vec<Hold>,
    issues: Issues,
}

struct ValidRow {
    patient: String,
    place: Place,
    effect: Effect,
    is_new: bool,
}

/// A note that may report a refusal.
struct Doubt {
    hold: Hold,
    place: Place,
    /// The consent in the note's row, if the hold is about its patient.
    consent: Option<RecordedDecision>,
}

/// The rows of a finished import.
pub struct Findings {
    rows: Vec<ValidRow>,
    pub issues: Issues,
}

impl<'a> Import<'a> {
    /// Begins a batch.
    ///
    /// # Errors
    /// Those of [`Recorder::begin`].
    pub fn begin(
        recorder: &'a Recorder<'a>,
        store: &'a Store,
        defaults: &'a Defaults,
        names: &'a Names,
    ) -> Result<Self, RegisterError> {
        Ok(Self {
            store,
            recorder,
            batch: Some(recorder.begin()?),
            defaults,
            names,
            keeps_broader: false,
            issuer: Issuer::default(),
            files: Vec::new(),
            pages: Pages::default(),
            rows: Vec::new(),
            skipped: Vec::new(),
            parts: Vec::new(),
            doubts: Vec::new(),
            holds: Vec::new(),
            issues: Issues::new(),
        })
    }

    /// Reads a table, or FHIR Consent resources.
    ///
    /// # Errors
    /// [`RegisterError`] if the file is unreadable. The import must then be rejected.
    pub fn read(&mut self, path: &Path, job: &Job<'_>) -> Result<(), RegisterError> {
        self.files.push(Some(absolute(path)));
        let (file, defaults) = (self.files.len() - 1, self.defaults);
        let mut pages = std::mem::take(&mut self.pages);
        pages.file = file;
        let read = read_file(path, defaults, job, &mut pages, &mut |origin, row| {
            self.add(file, origin, row)
        });
        self.pages = pages;
        // A mistyped file name loses no refusal.
        let whole = path.parent().filter(|workbook| workbook.is_file()).unwrap_or(path);
        if read.is_err() && whole.exists() {
            let hold = self.hold(HoldCause::UnreadableFile, (file, 0), "", None, "");
            self.holds.push(Hold { file: Some(absolute(whole)), ..hold });
        }
        self.add_parts(read?)
    }

    /// All that was not read beside the tables. If any is suspect, the import must be rejected.
    pub fn skipped_parts(&self) -> impl Iterator<Item = &SkippedPart> {
        self.parts.iter().map(|(part, _)| part)
    }

    /// Adds one decision that comes from no file.
    ///
    /// # Errors
    /// [`RegisterError`] if the register cannot be written.
    pub fn enter(&mut self, fields: &Fields<'_>) -> Result<(), RegisterError> {
        self.files.push(None);
        self.add(self.files.len() - 1, fields.origin(1), fields.parse(self.defaults))
    }

    /// Whether a row is invalid and may be a refusal. The import must then be rejected.
    pub fn has_unreadable_rows(&self) -> bool {
        self.issues.keys().any(|(issue, _)| matches!(issue, Issue::Unreadable(_)))
    }

    /// Stores the batch, which is then pending. Its holds take effect first.
    ///
    /// # Errors
    /// A skipped part is suspect, and those of [`Batch::store`]. The import must then be rejected.
    pub fn store(&mut self, accept_loss: bool) -> Result<Summary, RegisterError> {
        if let Some(part) = self.skipped_parts().find(|part| part.is_suspect) {
            return Err(RegisterError::Invalid(part.describe()));
        }
        for file in self.pages.incomplete_files() {
            self.note(Issue::MissingPages, (file, 0));
            self.holds.push(self.hold(HoldCause::MissingPages, (file, 0), "", None, ""));
        }
        for (hold, date_ms) in std::mem::take(&mut self.skipped) {
            let patient = hold.patient.as_deref().unwrap_or_default();
            let mut recorded = self.recorder.database.decisions(patient, u64::MAX)?.into_iter();
            if recorded.any(|other| {
                other.kind.effect() == Effect::Permit
                    && date_ms.is_none_or(|date_ms| other.date_ms < date_ms)
            }) {
                self.holds.push(hold);
            }
        }
        self.hold_doubts()?;
        self.store.replace_holds(&[], &self.holds)?;
        self.batch.take().expect("an import is stored once").store(accept_loss)
    }

    /// Ends an import whose batch is on the ledger, and with it the holds that it has corrected.
    ///
    /// # Errors
    /// [`RegisterError`] if a database cannot be used.
    pub fn finish(mut self, summary: &Summary) -> Result<Findings, RegisterError> {
        let open = self.store.holds()?;
        self.store.replace_holds(&self.corrected(&open), &[])?;
        let mut narrowed = HashSet::new();
        if summary.recorded > 0 && !self.keeps_broader {
            self.recorder.database.changed(summary.batch - 1, summary.batch, |person| {
                let is_new = |index: usize| person.batches[index] == summary.batch;
                let pairs = narrowings(&person.decisions, &person.batches);
                if pairs.into_iter().any(|(later, earlier)| is_new(later) || is_new(earlier)) {
                    narrowed.insert(person.id);
                }
            })?;
        }
        for row in self.rows.iter().filter(|row| row.is_new && row.effect == Effect::Permit) {
            if narrowed.contains(&row.patient) {
                note(&mut self.issues, Issue::NarrowedConsent, row.place);
            }
        }
        Ok(Findings { rows: self.rows, issues: self.issues })
    }

    /// Ends an import of which nothing is recorded. Every refusal in it holds releases.
    ///
    /// # Errors
    /// [`RegisterError`] if the holds cannot be stored.
    pub fn reject(mut self) -> Result<Issues, RegisterError> {
        let suspects = self.parts.iter().filter(|(part, _)| part.is_suspect);
        self.holds.extend(self.doubts.drain(..).map(|doubt| doubt.hold));
        self.holds.extend(suspects.map(|(_, hold)| hold.clone()));
        for row in self.rows.iter().filter(|row| row.is_new && row.effect == Effect::Deny) {
            self.holds.push(self.hold(HoldCause::NotImported, row.place, &row.patient, None, ""));
        }
        self.store.replace_holds(&[], &self.holds)?;
        self.issues
            .retain(|(issue, _), _| matches!(issue, Issue::Unreadable(_) | Issue::Skipped(_)));
        Ok(self.issues)
    }

    fn add_parts(&mut self, new: Vec<SkippedPart>) -> Result<(), RegisterError> {
        let dismissed = self.store.dismissed_holds()?;
        let mut parts = std::mem::take(&mut self.parts);
        let known: HashSet<_> = parts.iter().map(|(_, hold)| hold.id.clone()).collect();
        for mut part in new {
            let (file, sheet) = (absolute(&part.skipped.file), part.skipped.sheet());
            let subject = format!("{file}:{}:{}", sheet.unwrap_or_default(), part.digest);
            let hold = Hold {
                file: Some(file),
                field: sheet.map(str::to_owned),
                possible_ids: part.ids.iter().map(|id| loose(&self.id(id)).into_owned()).collect(),
                ..Hold::new(HoldCause::SkippedPart, None, &subject)
            };
            part.is_suspect &= !dismissed.contains(&hold.id);
            if !known.contains(&hold.id) {
                parts.push((part, hold));
            }
        }
        parts.retain(|(_, hold)| !self.reads_sheet_of(hold));
        self.parts = parts;
        Ok(())
    }

    /// The id of a number in a row, which may name its issuer itself. It is empty if the number is.
    fn id(&self, number: &str) -> String {
        let number = identity(number);
        if number.is_empty() || self.issuer.number(&number).is_some() {
            return number.into_owned();
        }
        self.issuer.id(&number).into_owned()
    }

    fn paths(&self) -> impl Iterator<Item = &Path> {
        self.files.iter().flatten().map(Path::new)
    }

    /// Whether the sheet of a hold on a skipped part is itself among the files.
    fn reads_sheet_of(&self, hold: &Hold) -> bool {
        let (Some(book), Some(sheet)) = (&hold.file, &hold.field) else { return false };
        self.paths().any(|path| path == Path::new(book).join(sheet))
    }

    /// Whether a sheet of this workbook is among the files, so that the others were examined.
    fn reads_workbook(&self, book: &Path) -> bool {
        book.is_file() && self.paths().any(|path| path.parent() == Some(book))
    }

    fn add(&mut self, file: usize, origin: Origin<'_>, row: Row) -> Result<(), RegisterError> {
        let (place, patient) = ((file, origin.number), self.id(origin.patient));
        let origin = Origin { patient: &patient, ..origin };
        let row = match row {
            Row::Valid(number, decision) => Row::Valid(self.id(&number), decision),
            invalid => invalid,
        };
        let date = origin.date_ms.map(|date_ms| date_ms.to_string()).unwrap_or_default();
        if origin.limits_collection && matches!(row, Row::Valid(..)) {
            self.note(Issue::CollectionLimits, place);
        }
        self.add_doubts(place, origin, &row);
        match row {
            Row::Valid(patient, decision) => return self.add_valid(place, patient, &decision),
            Row::Unreadable(field) => self.hold_unreadable(place, origin.patient, field),
            Row::Skipped(field) => {
                self.note(Issue::Skipped(field), place);
                let hold =
                    self.hold(HoldCause::SkippedRow, place, origin.patient, Some(field), &date);
                match origin.effect {
                    Some(Effect::Deny) => self.holds.push(hold),
                    Some(Effect::Permit) => self.skipped.push((hold, origin.date_ms)),
                    None => {}
                }
            }
        }
        Ok(())
    }

    fn add_doubts(&mut self, place: Place, origin: Origin<'_>, row: &Row) {
        if origin.has_notes {
            self.note(Issue::IgnoredColumns, (place.0, 0));
        }
        // A row without a patient is held as unreadable.
        for (patient, note) in origin.possible_refusals.iter().filter(|(id, _)| !id.is_empty()) {
            let (patient, subject) = (self.id(patient), format!("{}:{}", note.column, note.text));
            let hold =
                self.hold(HoldCause::SkippedPart, place, &patient, Some(note.column), &subject);
            let consent = match row {
                Row::Valid(own, decision) if *own == patient => Some(decision.clone()),
                _ => None,
            };
            self.doubts.push(Doubt { hold, place, consent });
        }
    }

    /// Holds each suspect note, unless it was dismissed or a refusal has ended its row's consent.
    fn hold_doubts(&mut self) -> Result<(), RegisterError> {
        let dismissed = self.store.dismissed_holds()?;
        for Doubt { hold, place, consent } in &self.doubts {
            let patient = hold.patient.as_deref().unwrap_or_default();
            let recorded = self.recorder.database.decisions(patient, u64::MAX)?;
            let has_ended = |consent| recorded.iter().any(|other| ends(other, consent));
            if !dismissed.contains(&hold.id) && !consent.as_ref().is_some_and(has_ended) {
                note(&mut self.issues, Issue::RefusalInNote, *place);
                self.holds.push(hold.clone());
            }
        }
        Ok(())
    }

    fn add_valid(
        &mut self,
        place: Place,
        patient: String,
        decision: &RecordedDecision,
    ) -> Result<(), RegisterError> {
        let (effect, provision) = (decision.kind.effect(), &decision.provision);
        if effect == Effect::Deny {
            if !provision.recipients.organisations().is_subset(&self.names.members) {
                self.hold_unreadable(place, &patient, "recipient");
            }
            if let Some(study) = provision.study.filter(|id| !self.names.studies.contains(id)) {
                self.note(Issue::UnmatchedRefusal("study"), place);
                let (cause, study) = (HoldCause::UnknownStudy, study.to_string());
                self.holds.push(self.hold(cause, place, &patient, Some("study"), &study));
            }
        } else if self.keeps_broader {
            self.store.keep_broader(&patient, decision)?;
        }
        if self.defaults.is_future(decision.date_ms) {
            self.note(Issue::FutureDate, place);
        }
        let batch = self.batch.as_mut().expect("rows are added before the import is stored");
        let is_new = batch.insert(&patient, decision)?;
        self.rows.push(ValidRow { patient, place, effect, is_new });
        Ok(())
    }

    fn hold_unreadable(&mut self, place: Place, patient: &str, field: &'static str) {
        self.note(Issue::Unreadable(field), place);
        self.holds.push(self.hold(HoldCause::UnreadableRow, place, patient, Some(field), ""));
    }

    /// A hold on a row. With a patient and a `subject`, the row's place does not change its id.
    fn hold(
        &self,
        cause: HoldCause,
        (file, row): Place,
        patient: &str,
        field: Option<&str>,
        subject: &str,
    ) -> Hold {
        let (file, patient) = (self.files[file].clone(), identity(patient));
        let patient = Some(&*patient).filter(|id| !id.is_empty());
        let subject = match patient.filter(|_| !subject.is_empty()) {
            Some(_) => subject.to_owned(),
            None => format!("{}:{row}", file.as_deref().unwrap_or_default()),
        };
        let row = Some(row).filter(|row| *row > 0 && file.is_some());
        Hold { file, row, field: field.map(str::to_owned), ..Hold::new(cause, patient, &subject) }
    }

    /// The earlier holds that this import corrects: it has read their file whole, has a valid row
    /// for their patient in their place, or has a new refusal of each of their patients.
    fn corrected<'h>(&self, open: &'h [Hold]) -> Vec<&'h str> {
        if open.is_empty() {
            return Vec::new();
        }
        let own: HashSet<&str> = self.holds.iter().map(|hold| hold.id.as_str()).collect();
        let places: HashMap<Place, &str> =
            self.rows.iter().map(|row| (row.place, row.patient.as_str())).collect();
        let refusals = self.rows.iter().filter(|row| row.is_new && row.effect == Effect::Deny);
        let refusers: HashSet<_> = refusals.map(|row| loose(&row.patient)).collect();
        let is_corrected = |hold: &Hold| {
            let patient = hold.patient.as_deref().map(loose);
            let file = self.files.iter().position(|file| *file == hold.file);
            let in_place = file.and_then(|file| places.get(&(file, hold.row.unwrap_or(1))));
            match hold.cause {
                _ if hold.is_from_review() => false,
                HoldCause::UnreadableFile | HoldCause::MissingPages => {
                    file.is_some() || hold.file.iter().any(|it| self.reads_workbook(it.as_ref()))
                }
                HoldCause::SkippedPart if patient.is_none() => {
                    let ids = &hold.possible_ids;
                    self.reads_sheet_of(hold)
                        || !ids.is_empty() && ids.iter().all(|id| refusers.contains(id.as_str()))
                }
                _ if patient.as_ref().is_some_and(|patient| refusers.contains(patient)) => true,
                HoldCause::UnreadableRow | HoldCause::SkippedRow => {
                    in_place.is_some_and(|id| patient.is_none_or(|patient| patient == loose(id)))
                }
                _ => false,
            }
        };
        let earlier = open.iter().filter(|hold| !own.contains(hold.id.as_str()));
        earlier.filter(|hold| is_corrected(hold)).map(|hold| hold.id.as_str()).collect()
    }

    fn note(&mut self, issue: Issue, place: Place) {
        note(&mut self.issues, issue, place);
    }
}

impl Findings {
    /// The ids of all valid rows.
    pub fn patients(&self) -> impl Iterator<Item = &str> {
        self.rows.iter().map(|row| row.patient.as_str())
    }

    /// Notes the rows whose ids are not those of the datasets.
    ///
    /// # Errors
    /// [`RegisterError`] if the custodian's database cannot be read.
    pub fn check_ids(&mut self, spellings: &Spellings, store: &Store) -> Result<(), RegisterError> {
        for row in self.rows.iter().filter(|row| !spellings.is_known(&row.patient)) {
            let issue = match row.effect {
                Effect::Permit => Issue::UnknownPatient,
                Effect::Deny
                    if spellings.patient(&row.patient).is_empty()
                        && store.assigned(&row.patient)?.is_empty() =>
                {
                    Issue::UnmatchedRefusal("patient")
                }
                Effect::Deny => Issue::OtherSpelling,
            };
            note(&mut self.issues, issue, row.place);
        }
        Ok(())
    }

    /// Notes the refusals of patients who have also decided online.
    ///
    /// # Errors
    /// Those of `decides_online`.
    pub fn check_wallets<E>(
        &mut self,
        decides_online: impl Fn(&str) -> Result<bool, E>,
    ) -> Result<(), E> {
        for row in self.rows.iter().filter(|row| row.effect == Effect::Deny) {
            if decides_online(&row.patient)? {
                note(&mut self.issues, Issue::SignedConsent, row.place);
            }
        }
        Ok(())
    }
}

fn note(issues: &mut Issues, issue: Issue, (file, row): Place) {
    issues.entry((issue, file)).or_default().extend((row > 0).then_some(row));
}

/// Whether a decision refuses all that a consent permits, on its day or later.
fn ends(decision: &RecordedDecision, consent: &RecordedDecision) -> bool {
    let mut on_same_day = consent.clone();
    on_same_day.date_ms = decision.date_ms;
    decision.date_ms >= consent.date_ms && on_same_day.is_contradicted_by(decision)
}

fn absolute(path: &Path) -> String {
    std::path::absolute(path).as_deref().unwrap_or(path).display().to_string()
}
