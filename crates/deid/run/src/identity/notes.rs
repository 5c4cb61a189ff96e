//! Finds the patient of each note and CDA document among those of the other files.
//!
//! A note that is given to the wrong patient is worse than one without a patient. So it is linked
//! only if its path and its header lead to the same one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use medveil_deid_core::action::{Change, ShiftedDates, Site, Transform};
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Rule;
use medveil_deid_core::receipt::FileReceipt;
use medveil_errors::phrase;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::formats::cda;
use medveil_intake::request::Request;
use medveil_intake::source::note_patient::NotePatient;
use medveil_intake::source::{Source, Sources};
use medveil_report::Warning;
use medveil_schema::{Column, Table};

use super::clues::PatientClues;
use super::documents::{DocumentPatients, is_link};
use super::registry::{PatientRegistry, RegistryEntry};
use crate::records::text_names;

/// Sets the patients of the sources, and moves their notes to `patients/PSEUDONYM/`.
pub(crate) fn link(
    request: &Request<'_>,
    sources: &mut Sources,
    job: &Job<'_>,
) -> Result<Option<Warning>, DatasetError> {
    // A run starts again after it has withheld a file.
    for source in &mut sources.files {
        let length = source.patient.take().map_or(0, |patient| patient.folder.len());
        source.name.drain(..if cda::is_cda(source) { 0 } else { length });
    }
    let is_text = |source: &Source| source.format == Format::Text;
    let files = &sources.files;
    let has_records = files.iter().any(|source| !is_text(source));
    let has_documents = files.iter().any(cda::is_cda);
    let has_notes = files.iter().any(|source| is_text(source) && !cda::is_cda(source));
    if !request.study.links_numbers(request.plan)
        || request.plan.notes.is_some()
        || request.is_partial()
        || [has_records, has_documents, has_notes].into_iter().filter(|has| *has).count() < 2
    {
        return Ok(None);
    }
    let job = &Job { progress: &|_| (), ..*job };
    let releases_text = rule_for(request, Kind::FreeText)
        .is_some_and(|rule| rule.action.is_heuristic() || change(rule) == Change::Kept);
    let notes = sources.files.iter().enumerate().take_while(|_| job.check().is_ok());
    let clues: Vec<(usize, PatientClues)> = notes
        .filter(|(_, source)| is_text(source) && (releases_text || cda::is_cda(source)))
        .map(|(at, source)| (at, PatientClues::read(source, job)))
        .collect();
    let wanted = clues.iter().flat_map(|(_, clues)| clues.numbers().cloned());
    let mut registry = PatientRegistry::new(request, &sources.files, wanted, job)?;
    let of_documents = add_documents(request, &clues, &mut registry);
    let found: Vec<Option<&str>> = (clues.iter().zip(&of_documents))
        .map(|((at, clues), known)| {
            if cda::is_cda(&sources.files[*at]) {
                known.as_deref()
            } else {
                clues.patient(&registry)
            }
        })
        .collect();
    let dates = shifted_dates(request, clues.iter().map(|(_, clues)| clues).zip(&found));
    let (mut patients, mut naming) = (BTreeMap::new(), BTreeMap::new());
    let mut unlinked = 0;
    for ((at, _), number) in clues.iter().zip(found) {
        let source = &mut sources.files[*at];
        let is_note = !cda::is_cda(source);
        let Some(number) = number else {
            unlinked += usize::from(is_note);
            continue;
        };
        let patient: &Arc<NotePatient> = patients.entry(number).or_insert_with(|| {
            let entry = &registry.patients[number];
            Arc::new(note_patient(request, (number, entry), dates.as_ref(), &mut naming))
        });
        if is_note {
            source.rename(format!("{}{}", patient.folder, source.name));
        }
        source.patient = Some(Arc::clone(patient));
    }
    sources.sort()?;
    let text = phrase!(
        "notes without a patient: {unlinked}; their names and headers have no known record number, \
         or those of several patients",
        "{unlinked} 份文书未能关联到患者：文件名和文首没有已知的病案号，或涉及多名患者"
    );
    Ok((unlinked > 0).then(|| Warning { code: "patient-identity", words: text.into() }))
}

/// Lets notes find the patients of CDA documents too. Returns for each source the patient whom the
/// other files know by its stated numbers.
fn add_documents(
    request: &Request<'_>,
    clues: &[(usize, PatientClues)],
    registry: &mut PatientRegistry<'_>,
) -> Vec<Option<String>> {
    let all = || clues.iter().map(|(_, clues)| clues);
    let find = |clues: &PatientClues| {
        clues.own_numbers.first().and(clues.patient(registry)).map(From::from)
    };
    let found: Vec<Option<String>> = all().map(find).collect();
    let documents = || all().zip(found.iter().map(Option::as_deref));
    let numbered = documents().map(|(clues, known)| (clues.own_numbers.clone(), known));
    let links = DocumentPatients::new(numbered);
    for (clues, known) in documents() {
        let numbers = &clues.own_numbers;
        let by_links = || links.patient(numbers).filter(|_| numbers.first().is_some_and(is_link));
        let Some(patient) = known.or_else(by_links) else { continue };
        let has_pseudonym =
            |kind: Kind| rule_for(request, kind).is_some_and(|rule| change(rule).is_token());
        let shown = numbers.iter().find(|number| is_link(number) && has_pseudonym(number.0));
        registry.add_document(request.study.patient(patient), clues, shown);
    }
    found
}

/// The name that a file of a receipt had before [`link`] moved it.
pub(crate) fn unmoved(file: &FileReceipt) -> &str {
    let in_folder = file.path.strip_prefix(FOLDER).and_then(|rest| rest.split_once('/'));
    let is_text = Format::described(&file.format) == Some(Format::Text);
    in_folder.filter(|_| is_text).map_or(&file.path, |(_, name)| name)
}

/// The action that gives the pseudonyms in a column of patients' numbers, if it gets any.
pub(crate) fn pseudonyms(
    request: &Request<'_>,
    table: &Table,
    column: &Column,
) -> Option<Box<dyn Transform>> {
    let Request { plan, study, .. } = *request;
    let rule = &plan.rules[plan.rule_for_entry(table, column)?];
    let site = Site { study, kind: column.kind, label: &column.name };
    let bind = || medveil_table::patient_pseudonyms(column, &*rule.action, &site).ok();
    change(rule).is_token().then(bind)?
}

/// The action that gives the pseudonyms of each table's patients, or those of a kind of number.
type PseudonymActions<'a> = BTreeMap<(Option<&'a str>, Kind), Option<Box<dyn Transform>>>;

/// What the cleaning of notes may know of the patient with this entry.
fn note_patient<'a>(
    request: &Request<'_>,
    (number, entry): (&str, &RegistryEntry<'a>),
    dates: Option<&ShiftedDates>,
    naming: &mut PseudonymActions<'a>,
) -> NotePatient {
    let Request { plan, study, .. } = *request;
    let cell = entry.cell.as_ref();
    let stated = entry.in_document.as_ref();
    let (kind, value) = stated.map_or((Kind::PatientId, number), |(kind, own)| (*kind, &**own));
    // An action that cannot be bound stops the release of its own file.
    let action = naming.entry((cell.map(|(table, ..)| &*table.file), kind)).or_insert_with(|| {
        let Some((table, column, _)) = cell else {
            return text_names::naming(kind, plan, study).ok()?;
        };
        pseudonyms(request, table, column)
    });
    let value = cell.map_or(value, |(.., value)| value);
    let released = study.patients().and_then(|index| index.released_number(number));
    let value = released.unwrap_or(value);
    let name = action.as_deref().map(|action| text_names::pseudonym(action, value, study));
    let is_excluded = matches!(name, Some(Ok(None)));
    let name = name.and_then(Result::ok).flatten().filter(|name| !name.is_empty());
    // A birth date that nobody knows would pass for an event, and be released to the day.
    let knows_birth = entry.identifiers.iter().any(|(kind, _)| *kind == Kind::BirthDate)
        || rule_for(request, Kind::BirthDate).is_some_and(|rule| change(rule) == Change::Shifted);
    NotePatient {
        number: number.to_owned(),
        identifiers: entry.identifiers.iter().cloned().collect(),
        dates: dates.filter(|_| knows_birth).cloned(),
        is_excluded,
        folder: name.map(|name| format!("{FOLDER}{name}/")).unwrap_or_default(),
    }
}

/// How dates in notes are shifted; `None` if the plan shifts none.
fn shifted_dates<'a>(
    request: &Request<'_>,
    notes: impl Iterator<Item = (&'a PatientClues, &'a Option<&'a str>)>,
) -> Option<ShiftedDates> {
    let rule = rule_for(request, Kind::EventDate).filter(|rule| change(rule) == Change::Shifted)?;
    // Shifted, they would show the true length of a recoded stay.
    if request.plan.recodes_all_visits() {
        return None;
    }
    let (mut all, mut by_day) = (BTreeSet::new(), BTreeMap::<_, BTreeSet<_>>::new());
    for (clues, patient) in notes.filter_map(|(clues, patient)| Some((clues, (*patient)?))) {
        all.insert(patient);
        for day in &clues.days {
            by_day.entry(day).or_default().insert(patient);
        }
    }
    by_day.retain(|_, patients| patients.len() >= MIN_SHARING.max(all.len() / 10));
    let extract = request.study.extract()?;
    let columns = extract.schema().tables().iter().flat_map(|table| &table.columns);
    let of_tables = columns.flat_map(|column| extract.index().common_dates(column));
    let common = by_day.into_keys().cloned().chain(of_tables.map(|day| day.to_iso())).collect();
    Some(ShiftedDates { parameters: rule.action.parameters(), common: Arc::new(common) })
}

fn rule_for<'a>(request: &Request<'a>, kind: Kind) -> Option<&'a Rule> {
    request.plan.rule_for_kind(kind)
}

fn change(rule: &Rule) -> Change {
    rule.action.method().change
}

const FOLDER: &str = "patients/";
/// A day in the notes of so many patients is that of an export or a form, and not of their care.
const MIN_SHARING: usize = 10;
