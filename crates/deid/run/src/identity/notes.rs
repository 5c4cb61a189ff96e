//! Finds the patient of each note and CDA document among those of the other files.
//!
//! A note that is given to the wrong patient is worse than one without a patient. So it is linked
//! only if its path and its header lead to the same one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use medveil_deid_core::action::{Change, ShiftedDates, Site, Transform};
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Match, Rule};
use medveil_deid_core::receipt::FileReceipt;
use medveil_documents::Reading;
use medveil_documents::cda::number_rank;
use medveil_errors::phrase;
use medveil_notes::Cleaner;
use medveil_report::Warning;

use super::registry::{Entry, Registry, key};
use crate::error::DatasetError;
use crate::formats::{Format, cda, text_names, texts};
use crate::request::Request;
use crate::source::{Source, Sources};

/// The patient of a note. It holds patient data.
#[derive(PartialEq, Eq)]
pub(crate) struct NotePatient {
    /// The canonical id, which sets the date shift.
    pub(crate) number: String,
    /// The names, numbers and addresses in the patient's other records.
    pub(crate) identifiers: Vec<(Kind, String)>,
    /// `None` if the dates in the patient's notes become tags.
    pub(crate) dates: Option<ShiftedDates>,
    /// Whether `lookup` leaves the patient out.
    pub(crate) is_excluded: bool,
    /// What is put before the paths of the patient's notes; empty without a pseudonym.
    folder: String,
}

impl std::fmt::Debug for NotePatient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("NotePatient")
    }
}

/// The numbers that may lead to a note's patient, each as its [`key`].
#[derive(Default)]
struct Clues {
    /// Those of a CDA document's patient, the best first.
    stated: Vec<(Kind, String)>,
    in_path: BTreeSet<String>,
    in_header: BTreeSet<String>,
    /// Long numbers anywhere. Those of other patients show that a file has several.
    in_text: BTreeSet<String>,
    /// The dates at the top and at the bottom.
    days: BTreeSet<String>,
}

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
    let rules = request.rules();
    if !(rules.corrects_documents && rules.resolves_identity)
        || request.plan.notes.is_some()
        || request.is_partial()
        || sources.files.iter().all(is_text)
        || !sources.files.iter().any(is_text)
    {
        return Ok(None);
    }
    let job = &Job { progress: &|_| (), ..*job };
    let releases_text = rule_for(request, Kind::FreeText)
        .is_some_and(|rule| rule.action.text_model().is_some() || change(rule) == Change::Kept);
    let notes = sources.files.iter().enumerate().take_while(|_| job.check().is_ok());
    let clues: Vec<(usize, Clues)> = notes
        .filter(|(_, source)| is_text(source) && (releases_text || cda::is_cda(source)))
        .map(|(at, source)| (at, Clues::read(source, job)))
        .collect();
    let wanted = clues.iter().flat_map(|(_, clues)| clues.numbers().cloned());
    let registry = Registry::new(request, &sources.files, wanted, job)?;
    let found: Vec<_> = clues.iter().map(|(_, clues)| clues.patient(&registry)).collect();
    let dates = shifted_dates(request, clues.iter().map(|(_, clues)| clues).zip(&found));
    let (mut patients, mut naming) = (BTreeMap::new(), BTreeMap::new());
    let (mut linked, mut unlinked) = (0, 0);
    for ((at, _), number) in clues.iter().zip(found) {
        let source = &mut sources.files[*at];
        let is_note = !cda::is_cda(source);
        let Some(number) = number else {
            unlinked += usize::from(is_note);
            continue;
        };
        let patient: &Arc<NotePatient> = patients.entry(number).or_insert_with(|| {
            let entry = &registry.patients[number];
            Arc::new(NotePatient::new(request, (number, entry), dates.as_ref(), &mut naming))
        });
        if is_note {
            linked += 1;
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
    Ok((linked > 0 && unlinked > 0)
        .then(|| Warning { code: "patient-identity", words: text.into() }))
}

/// The name that a file of a receipt had before [`link`] moved it.
pub(crate) fn unmoved(file: &FileReceipt) -> &str {
    let in_folder = file.path.strip_prefix(FOLDER).and_then(|rest| rest.split_once('/'));
    let is_text = Format::described(&file.format) == Some(Format::Text);
    in_folder.filter(|_| is_text).map_or(&file.path, |(_, name)| name)
}

/// The action that gives the pseudonyms of each table's patients, or those of the other formats.
type Naming<'a> = BTreeMap<Option<&'a str>, Option<Box<dyn Transform>>>;

impl NotePatient {
    fn new<'a>(
        request: &Request<'_>,
        (number, entry): (&str, &Entry<'a>),
        dates: Option<&ShiftedDates>,
        naming: &mut Naming<'a>,
    ) -> NotePatient {
        let Request { plan, study, .. } = *request;
        let cell = entry.cell.as_ref();
        // An action that cannot be bound stops the release of its own file.
        let action = naming.entry(cell.map(|(table, ..)| &*table.file)).or_insert_with(|| {
            let Some((table, column, _)) = cell else {
                return text_names::naming(Kind::PatientId, plan, study).ok()?;
            };
            let rule = &plan.rules[plan.rule_in_table(&table.file, &column.name, column.kind)?];
            let site = Site { study, kind: column.kind, label: &column.name };
            let bind = || medveil_table::patient_pseudonyms(column, &*rule.action, &site).ok();
            change(rule).is_token().then(bind)?
        });
        let value = cell.map_or(number, |(.., value)| value);
        let name = action.as_deref().map(|action| text_names::pseudonym(action, value, study));
        let is_excluded = matches!(name, Some(Ok(None)));
        let name = name.and_then(Result::ok).flatten().filter(|name| !name.is_empty());
        // A birth date that nobody knows would pass for an event, and be released to the day.
        let knows_birth = entry.identifiers.iter().any(|(kind, _)| *kind == Kind::BirthDate)
            || rule_for(request, Kind::BirthDate)
                .is_some_and(|rule| change(rule) == Change::Shifted);
        NotePatient {
            number: number.to_owned(),
            identifiers: entry.identifiers.iter().cloned().collect(),
            dates: dates.filter(|_| knows_birth).cloned(),
            is_excluded,
            folder: name.map(|name| format!("{FOLDER}{name}/")).unwrap_or_default(),
        }
    }
}

impl Clues {
    fn read(source: &Source, job: &Job<'_>) -> Clues {
        if cda::is_cda(source) {
            let numbers = cda::people(source, Reading::First, job).unwrap_or_default().numbers;
            let stated = numbers.iter().filter(|number| cda::is_link(number));
            let stated = stated.map(|(kind, number)| (*kind, key(number))).collect();
            return Clues { stated, ..Clues::default() };
        }
        let text = texts::text(source, job).unwrap_or_default();
        let long = numbers(&text).filter(|number| number.len() >= MIN_LONG);
        let mut clues = Clues {
            in_path: numbers(source.input_name()).map(key).collect(),
            in_text: long.take(MAX_NUMBERS).map(key).collect(),
            ..Clues::default()
        };
        let (header, rest) = text.split_at(text.floor_char_boundary(HEADER));
        let footer = &rest[rest.floor_char_boundary(rest.len().saturating_sub(HEADER / 4))..];
        for (part, is_header) in [(header, true), (footer, false)] {
            for found in Cleaner::default().with_corrections(true).find(part, &[]) {
                let piece = &part[found.start..found.end];
                if found.kind == Kind::EventDate {
                    clues.days.insert(ShiftedDates::day(piece));
                } else if is_header && is_patient_number(found.kind, piece, &part[..found.start]) {
                    clues.in_header.extend(numbers(piece).map(key));
                }
            }
        }
        clues
    }

    fn numbers(&self) -> impl Iterator<Item = &String> {
        let stated = self.stated.iter().map(|(_, number)| number);
        stated.chain(&self.in_path).chain(&self.in_header).chain(&self.in_text)
    }

    fn patient<'r>(&self, registry: &'r Registry<'_>) -> Option<&'r str> {
        let sole =
            |patients: BTreeSet<&'r str>| patients.first().copied().filter(|_| patients.len() == 1);
        let mut stated = self.stated.iter().map(|(kind, key)| registry.owners(key, Some(*kind)));
        if let Some(patient) = stated.find_map(sole) {
            return Some(patient);
        }
        let [in_path, in_header, in_text] =
            [&self.in_path, &self.in_header, &self.in_text].map(|keys| {
                BTreeSet::from_iter(keys.iter().flat_map(|key| registry.owners(key, None)))
            });
        match (in_path.is_empty(), in_header.is_empty()) {
            (false, true) => sole(in_path),
            (false, false) => sole(&in_path & &in_header),
            (true, false) => sole(&in_header | &in_text),
            (true, true) => None,
        }
    }
}

/// The words with digits that may be record numbers, whole and by their parts: `MRN-48213`. Short
/// numbers count notes, and years and dates are no patient's.
fn numbers(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-');
    let forms = words.flat_map(|word| {
        let digits = word.trim_start_matches(|c: char| c.is_ascii_alphabetic());
        let is_labelled = word[..word.len() - digits.len()].eq_ignore_ascii_case("mrn");
        word.split('-').chain([word]).chain(is_labelled.then_some(digits))
    });
    forms.filter(|number| {
        let digits = number.bytes().filter(u8::is_ascii_digit).count();
        digits >= if digits == number.len() { 5 } else { 3 } && number.len() <= 40
    })
}

/// Whether a finding may be the patient's own number, by the text before it. A short number of an
/// account or a job would equal some patient's by chance.
fn is_patient_number(kind: Kind, number: &str, before: &str) -> bool {
    let last = |bytes| &before[before.floor_char_boundary(before.len().saturating_sub(bytes))..];
    let has = |text: &str, words: &str| {
        let text = text.to_lowercase();
        words.split(' ').any(|word| text.contains(word))
    };
    let label = last(24).rsplit(['\n', '。']).next().unwrap_or_default();
    // The heading of a cell may be in the row above.
    let reach = if before.ends_with('\t') { last(200) } else { label };
    let is_labelled = number.len() > MIN_LONG || has(reach, LABELS);
    (number_rank(kind).is_some() || kind == Kind::UniqueId && is_labelled) && !has(label, RELATIVES)
}

/// How dates in notes are shifted; `None` if the plan shifts none.
fn shifted_dates<'a>(
    request: &Request<'_>,
    notes: impl Iterator<Item = (&'a Clues, &'a Option<&'a str>)>,
) -> Option<ShiftedDates> {
    let rule = rule_for(request, Kind::EventDate).filter(|rule| change(rule) == Change::Shifted)?;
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
    request.plan.rules.iter().find(|rule| rule.matcher == Match::Kind(kind))
}

fn change(rule: &Rule) -> Change {
    rule.action.method().change
}

const FOLDER: &str = "patients/";
/// The bytes at the top of a note in which its patient's number is expected.
const HEADER: usize = 1_600;
const MIN_LONG: usize = 6;
const MAX_NUMBERS: usize = 128;
/// A day in the notes of so many patients is that of an export or a form, and not of their care.
const MIN_SHARING: usize = 10;
const LABELS: &str = "mr record chart patient hospital encounter visit admission \
    病案 病历 住院 门诊 患者 病人 就诊";
const RELATIVES: &str = "mother maternal father spouse donor twin sibling 母 父 配偶 供者";
