//! Earlier releases to the same recipient. Their receipts are the memory, and the key holder can
//! link a patient's records across them.
//!
//! Each release is first verified against its receipt, also under the key, since the comparison
//! must use the data that was released. A patient is linked through the raw identifier that this
//! run reads: with the plan and the study of the earlier release it gives the patient's pseudonym
//! there. Patients whom this run does not read still count, by their pseudonyms.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use medveil_deid_core::action::Site;
use medveil_deid_core::assess::{Earlier, EarlierRelease};
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::job::Job;
use medveil_deid_core::loss::Loss;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::persons::{PatientColumns, Persons};
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::{Contradiction, FileReceipt, Receipt};
use medveil_deid_core::study::{MasterKey, Study};
use medveil_drafting::released_variables;
use medveil_errors::{Coded, Message, message, phrase};
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::formats::Structure;
use medveil_intake::released::released;
use medveil_intake::request::Request;
use medveil_intake::source::{open, parts};
use medveil_platform::paths;
use medveil_report::{FileReport, Warning};
use medveil_risk::Views;
use medveil_schema::Table;
use medveil_table::Tie;
use medveil_words::Words;
use serde::{Deserialize, Serialize};

use crate::integrity::Integrity;
use crate::linked::{LinkedTable, PatientComparison};

/// The earlier releases that were read.
pub(super) struct EarlierReleases {
    releases: Vec<VerifiedRelease>,
    /// The ties to all of them. Each release keeps the indexes of its own ties.
    pub(super) ties: Vec<Tie>,
}

struct VerifiedRelease {
    receipt: Receipt,
    loss: Loss,
    /// Whether it has reversible pseudonyms in the form of version 0.1.
    has_former_pseudonyms: bool,
    tables: Vec<TiedTable>,
    /// The path of each such table, and its patients by their pseudonyms in it.
    patients: Vec<(String, Persons)>,
}

/// The index of a table's tie, its name and its columns.
type TiedTable = (usize, String, PatientColumns);

/// An earlier release without its patients.
#[derive(Serialize, Deserialize)]
pub(super) struct ReleaseOutline {
    study: String,
    output_root: Hash,
    loss: Loss,
    tables: Vec<TiedTable>,
}

impl EarlierReleases {
    /// Verifies and reads the releases in these folders.
    pub(super) fn read(
        folders: &[PathBuf],
        key: &MasterKey,
        job: &Job<'_>,
    ) -> Result<EarlierReleases, DatasetError> {
        let mut all = EarlierReleases { releases: Vec::new(), ties: Vec::new() };
        for folder in folders {
            let release = read(folder, key, &mut all.ties, job)?;
            let twice = |other: &VerifiedRelease| other.receipt.mac == release.receipt.mac;
            if all.releases.iter().any(twice) {
                return Err(fault(
                    folder,
                    message!("release.earlier", "it is named twice", "被重复指定"),
                ));
            }
            all.releases.push(release);
        }
        Ok(all)
    }

    /// Warns in each file whose reversible pseudonyms do not match those of an earlier release of
    /// the same study. The risk is measured all the same, because a [`Tie`] knows both forms.
    pub(super) fn warn_of_changed_pseudonyms(
        &self,
        request: &Request<'_>,
        reports: &mut [FileReport],
    ) {
        let is_affected = |release: &VerifiedRelease| {
            release.has_former_pseudonyms && release.receipt.study == request.study.id()
        };
        if !self.releases.iter().any(is_affected) {
            return;
        }
        let en = "reversible pseudonyms do not match those of the earlier release made by medveil \
                  0.1, so the recipient cannot join the two: release the earlier raw data again \
                  with this version and the same key and study (docs/guides/upgrades.md)";
        let zh = "可还原假名与 medveil 0.1 生成的此前发布不一致，接收方无法关联两次发布：\
                  请用当前版本、相同的密钥和研究重新发布此前的原始数据\
                  （docs/guides/upgrades.zh-CN.md）";
        for report in reports {
            let rules = report.items.iter().filter_map(|item| item.rule);
            if has_changed_form(request.plan, request.study, rules) {
                let words = Words { en: en.to_owned(), zh: zh.to_owned() };
                report.warnings.push(Warning { code: "pseudonyms-changed", words });
            }
        }
    }

    /// Outlines the releases, and adds the patients of their tables to `patients`.
    pub(super) fn into_outlines(
        self,
        patients: &mut Vec<(String, Persons)>,
    ) -> Vec<ReleaseOutline> {
        let outline = |release: VerifiedRelease| {
            patients.extend(release.patients);
            let VerifiedRelease { receipt, loss, tables, .. } = release;
            ReleaseOutline { study: receipt.study, output_root: receipt.output_root, loss, tables }
        };
        self.releases.into_iter().map(outline).collect()
    }
}

/// The risk from the earlier releases together with the tables of this run; `None` if there are no
/// releases. `patients` are those of the releases' tables.
pub(super) fn join(
    asked: &PatientComparison,
    tables: &[LinkedTable<'_>],
    patients: &[Persons],
) -> Option<Earlier> {
    if asked.earlier.is_empty() {
        return None;
    }
    let PatientComparison { record_loss: loss, required, knows, .. } = *asked;
    let mut patients = patients.iter();
    // A table without released columns that link it to others reveals nothing about anybody
    // elsewhere.
    let tables: Vec<&LinkedTable<'_>> =
        tables.iter().filter(|table| table.columns.linkable).collect();
    let required = required.filter(|_| !tables.is_empty());
    let mut this = Views::of(knows);
    for table in &tables {
        let (columns, space) =
            (&table.columns.quasi_identifiers, table.columns.subject.namespace());
        this.add_table(table.name, columns, table.persons, |patient| in_space(patient, space));
    }
    let (mut releases, mut views, mut losses) = (Vec::new(), Vec::new(), vec![loss]);
    for release in &asked.earlier {
        let mut known = Views::of(knows);
        let mut tied = BTreeSet::new();
        for ((tie, file, columns), persons) in release.tables.iter().zip(&mut patients) {
            let subject = &columns.subject;
            // The patient of this run if one is tied, else the pseudonym within its study.
            let strangers = format!("{}/{}", release.study, subject.namespace());
            let of = |pseudonym: u64| {
                let here = tables.iter().find_map(|table| table.persons.tied(*tie, pseudonym));
                here.map(|patient| in_space(patient, subject.namespace()))
            };
            tied.extend(persons.signatures().filter_map(|(pseudonym, _)| of(pseudonym)));
            let patient =
                |pseudonym| of(pseudonym).unwrap_or_else(|| in_space(pseudonym, &strangers));
            known.add_table(file, &columns.quasi_identifiers, persons, patient);
        }
        releases.push(EarlierRelease {
            output_root: release.output_root,
            study: release.study.clone(),
            patients: known.patients().count() as u64,
            tied: tied.len() as u64,
            epsilon: release.loss.epsilon,
            delta: release.loss.delta,
        });
        losses.push(release.loss);
        let root: String = release.output_root.iter().map(|byte| format!("{byte:02x}")).collect();
        views.push((root, known));
    }
    let total = Loss::sum(losses.into_iter()).unwrap_or(Loss { epsilon: f64::MAX, delta: 1.0 });
    let joined = this.with_earlier(&views, required);
    Some(Earlier { releases, joined, epsilon: total.epsilon, delta: total.delta })
}

/// Whether one of these rules, numbered from 1, made other pseudonyms in version 0.1.
fn has_changed_form(plan: &Plan, study: &Study, rules: impl Iterator<Item = usize>) -> bool {
    let site = Site { study, kind: None, label: "" };
    rules
        .filter_map(|number| plan.rules.get(number.checked_sub(1)?))
        .any(|rule| rule.action.former(&site).is_some())
}

/// The fingerprint of a patient, made distinct from those of other identity spaces.
fn in_space(patient: u64, space: &str) -> u64 {
    medveil_table::fingerprint_in(patient, space)
}

fn read(
    folder: &Path,
    key: &MasterKey,
    ties: &mut Vec<Tie>,
    job: &Job<'_>,
) -> Result<VerifiedRelease, DatasetError> {
    let path = folder.join("receipt.json");
    let silent = Job { progress: &|_| {}, ..*job };
    let Integrity { receipt, plan, result, .. } = Integrity::check(&path, &silent)?;
    if let Some(failed) = result.checks.iter().find(|check| !check.holds) {
        let difference = failed.difference.clone().unwrap_or_else(|| Message::verbatim(""));
        return Err(fault(
            folder,
            phrase!("check `{}` failed: {}", "未通过核验“{}”：{}", failed.title(), difference),
        ));
    }
    let study = Study::new(key, &receipt.study, receipt.suite, None);
    let contradictions = receipt.contradictions_under(key, &study);
    // An earlier release may have had another seed, and another list of known people.
    let counts = |it: &Contradiction| !matches!(it, Contradiction::Seed | Contradiction::Known);
    if let Some(found) = contradictions.into_iter().find(counts) {
        return Err(fault(folder, found.to_message()));
    }
    let (mut tables, mut patients) = (Vec::new(), Vec::new());
    let first_tie = ties.len();
    let schema = receipt.schema().unwrap_or_default();
    for file in &receipt.files {
        let Some(columns) = file.patients.as_ref().filter(|columns| columns.linkable) else {
            continue;
        };
        let Some(tie) = Tie::new(&plan, &study, columns.subject.clone()) else { continue };
        let known = ties[first_tie..].iter().position(|known| known.subject == tie.subject);
        let at = known.map_or(ties.len(), |at| first_tie + at);
        if known.is_none() {
            ties.push(tie);
        }
        tables.push((at, file.path.clone(), columns.clone()));
        patients.push((
            folder.join(&file.path).display().to_string(),
            of_file(folder, file, schema.table(&file.path), &silent)?,
        ));
    }
    // Values repeat within a resource, and the receipt does not say how often.
    let counts = |file: &&FileReceipt| {
        Format::described(&file.format)
            .is_none_or(|format| format.facts().structure != Structure::Resources)
    };
    let loss = Loss::of_files(receipt.files.iter().filter(counts), &plan);
    let has_former_pseudonyms = receipt.has_unpadded_pseudonyms()
        && has_changed_form(
            &plan,
            &study,
            receipt.files.iter().flat_map(|file| &file.rules).filter_map(|rule| rule.rule),
        );
    Ok(VerifiedRelease { loss, has_former_pseudonyms, receipt, tables, patients })
}

fn of_file(
    folder: &Path,
    file: &FileReceipt,
    model: Option<&Table>,
    job: &Job<'_>,
) -> Result<Persons, DatasetError> {
    let path = paths::join(folder, &file.path);
    let shown = || path.display().to_string();
    let columns = file.patients.as_ref().expect("only tables that tell patients are read");
    if let Some(table) = medveil_intake::cluster::released(&path) {
        // They stay on the cluster, which adds them when it compares.
        table
            .read_patients(&shown(), &file.format, columns)
            .map_err(medveil_intake::cluster::failed)?;
        return Ok(Persons::default());
    }
    if file.format == medveil_table::IN_PARTS {
        let mut files =
            parts(&path).map_err(|error| DatasetError::File { file: shown(), error })?;
        let persons = medveil_table::patients_of_parts(&mut files, columns, job);
        return persons.map_err(|error| DatasetError::Table { file: shown(), error });
    }
    let source = released(&path, &file.format)?;
    let input = open(&source)?;
    if Dialect::from_description(&file.format).is_some_and(|dialect| !dialect.header) {
        return Err(fault(
            folder,
            message!(
                "release.earlier",
                "{}: a table without a header cannot be compared",
                "{}：没有表头的表无法比对",
                file.path
            ),
        ));
    }
    if let Some(model) = model.filter(|model| released_variables::has_variables(model)) {
        let hints = Dialect::from_description(&file.format).map(|dialect| dialect.hints());
        let job = &Job { hints: hints.unwrap_or_default(), ..*job };
        return released_variables::patients(&source, model, columns, job);
    }
    let persons = medveil_table::patients(input, &file.format, columns, job);
    let persons = persons.map_err(|error| DatasetError::Table { file: shown(), error })?;
    persons.ok_or_else(|| {
        fault(
            folder,
            message!(
                "release.earlier",
                "{}: not the format of the receipt",
                "{}：格式与回执不符",
                file.path
            ),
        )
    })
}

fn fault(folder: &Path, what: Message) -> DatasetError {
    DatasetError::Earlier { folder: folder.display().to_string(), what }
}
