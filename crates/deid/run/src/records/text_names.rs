//! The patients of text files, by the table `[notes]` of a plan.
//!
//! A path that tells the patient must not leave, and often has a name or a day in it as well. So
//! such texts are released as `notes/PSEUDONYM/0001.txt`.

use std::collections::BTreeMap;

use medveil_deid_core::action::{
    Action, Cell, Change, Effect, ParameterError, Refusal, Secret, Site, Transform,
};
use medveil_deid_core::cell;
use medveil_deid_core::identity::{NumberColumn, PatientIndex};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Notes, PathPart, Plan};
use medveil_deid_core::study::Study;
use medveil_errors::{Coded, message};
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::source::{Source, Sources};
use medveil_scratch::stored_path;

/// The folder of a release that contains these texts.
const FOLDER: &str = "notes";

/// The number of the patient of a text; empty if its path has none.
pub(crate) fn patient(notes: Notes, source: &Source) -> String {
    let name = |path: &std::path::Path| path.file_name().unwrap_or_default().display().to_string();
    match notes.patient {
        PathPart::FileName => {
            name(&source.path).split(['_', '.', ' ']).next().unwrap_or_default().to_owned()
        }
        PathPart::Folder => source.path.parent().map(name).unwrap_or_default(),
    }
}

/// Gives the texts their names in the release, if the plan tells their patients.
pub(crate) fn rename(
    sources: &mut Sources,
    plan: &Plan,
    study: &Study,
) -> Result<(), DatasetError> {
    let Some(notes) = plan.notes else { return Ok(()) };
    let order = study.prf(&["order-of-notes"]);
    let mut texts = Vec::new();
    for source in sources.files.iter_mut().filter(|source| source.format == Format::Text) {
        let patient = patient(notes, source);
        // The folder that was given as the input is that of all patients, and a pipe has no name.
        let is_told = (source.in_folder || stored_path(&source.path).is_file())
            && (notes.patient == PathPart::FileName || source.name.contains('/'));
        if patient.is_empty() || !is_told {
            return Err(fault(
                source,
                match notes.patient {
                    PathPart::FileName => message!(
                        "notes.patient",
                        "its name must begin with the patient's number",
                        "文件名须以患者编号开头"
                    ),
                    PathPart::Folder => message!(
                        "notes.patient",
                        "it must be in a patient's folder within the input",
                        "文件须位于输入中某位患者的文件夹内"
                    ),
                },
            ));
        }
        texts.push((order.tag(&[cell::identity(&patient).as_bytes()]), patient, source));
    }
    // The texts of one patient keep their order. That of the patients depends on the key.
    texts.sort_by_key(|(rank, ..)| *rank);
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    let Some((.., first)) = texts.first() else { return Ok(()) };
    let action = naming(notes.kind, plan, study).map_err(|error| fault(first, error))?;
    for (_, patient, source) in texts {
        let folder = match action.as_deref() {
            Some(action) => folder(action, &patient, study)
                .map_err(|error| fault(source, error))?
                .ok_or_else(|| {
                    let reason = message!(
                        "notes.patient",
                        "`lookup` leaves out its patient; remove the file from the input",
                        "`lookup` 已排除该患者；请从输入中移除此文件"
                    );
                    fault(source, reason)
                })?,
            None => FOLDER.to_owned(),
        };
        let count = counts.entry(folder.clone()).or_default();
        *count += 1;
        let extension = medveil_intake::formats::documents::extension(source);
        source.rename(format!("{folder}/{count:04}.{extension}{}", source.packing.suffix()));
    }
    Ok(sources.sort()?)
}

/// The action for the patients' numbers; `None` if the plan releases nothing that stands for them.
pub(crate) fn naming(
    kind: Kind,
    plan: &Plan,
    study: &Study,
) -> Result<Option<Box<dyn Transform>>, ParameterError> {
    let rule = plan.rule_for_kind(kind);
    let stands = |change: Change| change.is_token() || change == Change::Kept;
    let site = Site { study, kind: Some(kind), label: FOLDER };
    let rule = rule.filter(|rule| stands(rule.action.method().change));
    rule.map(|rule| prepare(&*rule.action, &site)).transpose()
}

/// Prepares an action for documents, whose patients get the pseudonyms of the other formats.
pub(super) fn prepare(
    action: &dyn Action,
    site: &Site<'_>,
) -> Result<Box<dyn Transform>, ParameterError> {
    let is_number = action.method().change.is_token() && NumberColumn::accepts(site.kind);
    let column = is_number.then_some(NumberColumn::Document);
    Ok(PatientIndex::bind(site.study.patients(), column, action.prepare(site)?))
}

/// The folder of a patient's texts; `None` if the patient is excluded.
fn folder(action: &dyn Transform, patient: &str, study: &Study) -> Result<Option<String>, Refusal> {
    let in_folder = |name: String| format!("{FOLDER}/{name}").trim_end_matches('/').to_owned();
    Ok(pseudonym(action, patient, study)?.map(in_folder))
}

/// What stands for a patient in a path. It is empty if nothing does, and `None` if the patient is
/// excluded.
pub(crate) fn pseudonym(
    action: &dyn Transform,
    patient: &str,
    study: &Study,
) -> Result<Option<String>, Refusal> {
    let (noise, mut token) = (study.noise(FOLDER), String::new());
    let (value, record) = (Secret(patient), noise.record(0, [0; 32]));
    let cell = Cell { value, subject: Some(value), record: &record, occurrence: 0 };
    let name = match action.apply(&cell, &mut token)? {
        Effect::Kept => patient,
        Effect::Replaced => &token,
        Effect::Removed => "",
        Effect::DropRecord => return Ok(None),
    };
    // Other characters may mean something to a file system.
    Ok(Some(name.replace(|c: char| !c.is_alphanumeric() && !"-_=+~".contains(c), "_")))
}

fn fault(source: &Source, reason: impl Coded) -> DatasetError {
    let file = source.path.display().to_string();
    DatasetError::NotePatient { file, reason: reason.to_message() }
}
