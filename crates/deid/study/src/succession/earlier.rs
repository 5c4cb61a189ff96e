//! Reads the pseudonyms and labels that a study's earlier releases show.

use std::ops::ControlFlow;
use std::path::Path;

use medveil_deid_core::assess::{Earlier, Joined};
use medveil_deid_core::cell::same_header;
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Plan, required_class};
use medveil_deid_core::receipt::{FileReceipt, Receipt};
use medveil_errors::message;
use medveil_intake::cluster;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::receipt_path::is_inside;
use medveil_intake::released::released;
use medveil_intake::request::Request;
use medveil_recoding::LocalRecoding;
use medveil_recoding::register::{LabelColumn, Register, Shown};
use medveil_schema::{Schema, Table};
use medveil_table::SUBJECT_KINDS;

use super::messages::{nobody_found, stop};
use super::records;
use super::turnover::is_complete;

pub(crate) fn read_receipt(folder: &Path) -> Option<Receipt> {
    Receipt::parse(&std::fs::read_to_string(folder.join("receipt.json")).ok()?).ok()
}

/// What the release in a folder shows. The caller must verify it.
pub(crate) fn read(folder: &Path, receipt: &Receipt, job: &Job<'_>) -> Shown {
    let plan = receipt.plan().ok().filter(|_| receipt.has_cumulative_classes());
    read_files((folder, &receipt.files), &receipt.schema().unwrap_or_default(), plan.as_ref(), job)
}

fn read_files(
    (folder, files): (&Path, &[FileReceipt]),
    schema: &Schema,
    plan: Option<&Plan>,
    job: &Job<'_>,
) -> Shown {
    let mut shown = Shown::default();
    shown.joins_classes = plan.and_then(LocalRecoding::frozen_class_size).is_some();
    // A receipt without a schema names the patients' column only for tables that it has measured.
    let subjects = files.iter().filter_map(|file| Some(&*file.patients.as_ref()?.subject.column));
    let subjects: Vec<&str> = subjects.collect();
    for file in files.iter().filter(|file| is_inside(&file.path)) {
        let lacks_labels = match Format::described(&file.format) {
            Some(format) if format.table().is_none() => false,
            _ => {
                let is_read = read_table(
                    folder,
                    file,
                    (schema.table(&file.path), &subjects),
                    &mut shown,
                    job,
                );
                is_read.is_none() && (file.search.is_some() || file.patients.is_some())
            }
        };
        shown.lacks_labels |= lacks_labels;
    }
    records::read(folder, files, &mut shown, job);
    shown
}

/// Completes a comparison with the releases of `--earlier`. It has seen only patients whose key and
/// quasi-identifiers are released, and it has not counted those who left as cover.
pub(super) fn complete(
    compared: &mut Earlier,
    (register, is_frozen): (&Register, bool),
    written: (&Path, &[FileReceipt]),
    request: &Request<'_>,
    job: &Job<'_>,
) -> Result<(), DatasetError> {
    let is_blind = compared.releases.iter().any(|release| release.tied == 0);
    let has_pseudonyms = register.roll.pseudonyms().next().is_some();
    if !(has_pseudonyms && (is_blind || is_frozen && compared.joined.breaches())) {
        return Ok(());
    }
    let (mut agrees, mut has_missed) = (is_frozen || compared.joined.patients == 0, false);
    let (mut own, mut has_records) = (Vec::new(), written.1.iter().any(records::has_patients));
    for (folder, release) in request.earlier.iter().zip(&mut compared.releases) {
        let Some(receipt) = read_receipt(folder) else { continue };
        let shown = read(folder, &receipt, job);
        let is_own = release.study == request.study.id();
        let has_labels = receipt.files.iter().any(records::has_patients);
        has_records |= has_labels;
        let has_labels = has_labels || receipt.files.iter().any(|file| file.patients.is_some());
        has_missed |= has_labels && release.patients == 0 && shown.patients() > 0;
        agrees &= is_own && shown.agrees_with(register);
        if is_own && release.tied == 0 && shown.patients() > 0 {
            (release.patients, release.tied) =
                (shown.patients(), shown.shared_with(&register.roll));
            if release.tied == 0 && is_complete(request) {
                return Err(stop(request, nobody_found()));
            }
            has_missed |= has_labels && release.tied > 0;
        }
        own.extend((is_own && has_records).then_some(shown));
    }
    if has_records {
        compared.joined.required = request.plan.privacy.as_ref().and_then(required_class);
    }
    if agrees && (is_frozen || !has_records) {
        count_groups(&mut compared.joined, register);
    } else if let Some(extract) = request.study.extract()
        && own.len() == request.earlier.len()
    {
        read_files(written, extract.schema(), Some(request.plan), job)
            .join(&own, &mut compared.joined);
    } else if has_missed && compared.joined.required.is_some() {
        let reason = message!(
            "release.earlier",
            "an earlier release has other labels, and lacks the key by which to compare its \
             patients; use its --study, and name a column that is released with --subject",
            "此前的某次发布使用了不同的标签，且不含用于比对患者的键；\
             请沿用其 --study，并用 --subject 指定一个会被发布的列"
        );
        return Err(stop(request, reason));
    }
    Ok(())
}

/// Where no label has changed, the joined classes are the register's groups.
fn count_groups(joined: &mut Joined, Register { roll, labels, .. }: &Register) {
    let groups = labels.groups();
    let labelled: u64 = groups.values().map(|(_, all)| all).sum();
    joined.patients = labelled.max(roll.patients().count() as u64);
    joined.classes = groups.len().max(1) as u64;
    joined.min_class = if groups.is_empty() { joined.patients } else { labels.smallest_group() };
    joined.below = 0;
}

/// `None` if the table has no pseudonyms of patients, or cannot be read here.
fn read_table(
    folder: &Path,
    file: &FileReceipt,
    (model, subjects): (Option<&Table>, &[&str]),
    shown: &mut Shown,
    job: &Job<'_>,
) -> Option<()> {
    let path = folder.join(&file.path);
    let keys = patient_numbers(file, model).or_else(|| model.is_none().then(|| subjects.to_vec()));
    let keys = keys.filter(|keys| !keys.is_empty())?;
    if cluster::released(&path).is_some() {
        return None;
    }
    let kind = |name: &str| model.and_then(|model| model.columns[model.position(name)?].kind);
    let labelled = file.patients.iter().flat_map(|columns| &columns.quasi_identifiers);
    let hints = Dialect::from_description(&file.format).map(|dialect| dialect.hints());
    let job = &Job { hints: hints.unwrap_or_default(), progress: &|_| (), ..*job };
    let (mut places, mut has_patients) = (None::<(Vec<usize>, Vec<(usize, usize)>)>, false);
    let mut add = |cells: Vec<&str>| {
        let Some((numbers, labels)) = &places else {
            let find = |name: &str| cells.iter().position(|header| same_header(header, name));
            let column = |name: &String| {
                let at = find(name)?;
                let column = shown.add_column(LabelColumn::new(&file.path, name, kind(name)));
                if kind(name) == Some(Kind::Age) {
                    shown.mark_ages(column);
                }
                Some((at, column))
            };
            let numbers = keys.iter().copied().filter_map(find).collect();
            places = Some((numbers, labelled.clone().filter_map(column).collect()));
            return ControlFlow::Continue(());
        };
        if let Some(pseudonym) = numbers.iter().map(|at| cells[*at]).find(|it| !it.is_empty()) {
            shown.add_row(pseudonym, labels.iter().map(|(at, column)| (*column, cells[*at])));
            has_patients = true;
        }
        ControlFlow::Continue(())
    };
    let source = released(&path, &file.format).ok()?;
    medveil_drafting::released_variables::read_rows(&source, model, job, &mut add).ok()?;
    has_patients.then_some(())
}

/// The columns that may have a patient's pseudonym, the best first.
fn patient_numbers<'a>(file: &'a FileReceipt, model: Option<&'a Table>) -> Option<Vec<&'a str>> {
    let Some(model) = model else { return Some(vec![&file.patients.as_ref()?.subject.column]) };
    let key = model.link().filter(|_| model.through.is_none())?;
    let others = SUBJECT_KINDS.map(|kind| model.columns.iter().find(|own| own.kind == Some(kind)));
    Some([key].into_iter().chain(others.into_iter().flatten()).map(|own| &*own.name).collect())
}
