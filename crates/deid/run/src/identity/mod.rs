//! The identity stage: reads the patients of all sources before any is changed, and links them.

mod clues;
pub(super) mod documents;
pub(super) mod files;
pub(super) mod notes;
mod registry;
mod tables;

use std::collections::BTreeSet;

use medveil_deid_core::identity::{Findings, Linker};
use medveil_deid_core::job::Job;
use medveil_deid_core::pipeline;
use medveil_deid_core::study::Study;
use medveil_errors::{Message, message, phrase};
use medveil_hl7::RecentSegments;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::formats::messages;
use medveil_intake::request::Request;
use medveil_intake::source::{Source, content};
use medveil_report::Warning;
use medveil_schema::Schema;
use medveil_scratch::Content;

pub(crate) use self::clues::PatientClues;
pub(crate) use self::tables::released_number;

/// Does other work, and meanwhile reads the patients for [`resolve`], which reports any failure.
pub(super) fn read_beside<T>(
    request: &Request<'_>,
    sources: &[Source],
    job: &Job<'_>,
    work: impl FnOnce() -> T,
) -> (Option<Linker>, T) {
    // A study's list may yet take files out of the run.
    if !is_resolved(request) || request.plan.needs().is_list() {
        return (None, work());
    }
    let study = request.study;
    pipeline::join(job.threads, || read_patients(study, sources, job).ok(), work)
}

/// The study with the run's patient index, and the warnings about it.
pub(super) fn resolve(
    request: &Request<'_>,
    sources: &[Source],
    schema: &Schema,
    read_before: Option<Linker>,
    job: &Job<'_>,
) -> Result<(Study, Vec<Warning>), DatasetError> {
    let study = request.study;
    if !is_resolved(request) {
        return Ok((study.clone(), Vec::new()));
    }
    let job = &Job { progress: &|_| (), ..*job };
    let mut linker = read_before.map_or_else(|| read_patients(study, sources, job), Ok)?;
    let mut released = BTreeSet::new();
    // Tables alone are joined by their schema.
    if linker.count() > 0 {
        for source in sources.iter().filter(|source| source.format.table().is_some()) {
            tables::link(request, source, schema, job, &mut linker, &mut released)?;
        }
    }
    let crosswalk = study.crosswalk().inspect(|crosswalk| crosswalk.clear());
    let (mut index, findings) = linker.finish(crosswalk.cloned());
    released.iter().for_each(|(key, number)| index.release_as(key, number));
    Ok((study.clone().with_patients(index), warnings(findings)))
}

/// Refuses a plan that does not fit the steward's tables.
pub(super) fn check_plan(request: &Request<'_>) -> Result<(), DatasetError> {
    let Request { plan, study, .. } = *request;
    let has_tables = study.roster().is_some() || study.crosswalk().is_some();
    let reason = if plan.looks_up() && !study.roster().is_some_and(|roster| roster.has_subjects()) {
        message!(
            "patients.plan",
            "`lookup` needs --patients FILE, with the columns `identifier` and `subject`",
            "`lookup` 需要 --patients FILE，其中含 `identifier` 和 `subject` 两列"
        )
    } else if !plan.looks_up() && study.roster().is_some_and(|roster| roster.has_subjects()) {
        message!(
            "patients.plan",
            "--patients has subject numbers, but no rule has the action `lookup`",
            "--patients 含受试者编号，但没有规则使用 `lookup` 方法"
        )
    } else if has_tables && !study.links_numbers(plan) {
        message!(
            "patients.plan",
            "--patients and --crosswalk work neither with consortium pseudonyms nor in a study \
             whose earlier releases did not link a patient's numbers",
            "--patients 和 --crosswalk 不能用于联盟假名，也不能用于此前发布时未归并患者编号的研究"
        )
    } else {
        return Ok(());
    };
    Err(DatasetError::PatientList(reason))
}

fn is_resolved(request: &Request<'_>) -> bool {
    // An auditor checks single records of registered files, so they must not depend on others.
    !request.is_registered() && request.study.links_numbers(request.plan)
}

/// The patients of the roster, and of all formats other than tables.
fn read_patients(study: &Study, sources: &[Source], job: &Job<'_>) -> Result<Linker, DatasetError> {
    let job = &Job { progress: &|_| (), ..*job };
    let mut linker =
        Linker::new(study.roster().map(|roster| &**roster)).following(study.precedent());
    let mut recent = RecentSegments::default();
    for source in sources.iter().take_while(|_| job.check().is_ok()) {
        link(source, job, &mut recent, &mut linker)?;
    }
    Ok(linker)
}

fn link(
    source: &Source,
    job: &Job<'_>,
    recent: &mut RecentSegments,
    linker: &mut Linker,
) -> Result<(), DatasetError> {
    match source.format {
        Format::Hl7 => {
            medveil_hl7::link_new(content(source)?, messages::letters(job), job, recent, linker)
        }
        Format::FhirJson => medveil_fhir::link(content(source)?, false, job, linker),
        Format::FhirNdjson if source.outline.lacks_patients => {}
        Format::FhirNdjson => medveil_fhir::link(content(source)?, true, job, linker),
        Format::Dicom => {
            for image in source.images().iter().take_while(|_| job.check().is_ok()) {
                Content::open(&image.path)
                    .and_then(|file| medveil_dicom::link(file, MAX_HEAD, linker))
                    .map_err(|error| DatasetError::File { file: image.name.clone(), error })?;
            }
        }
        Format::Csv | Format::Parquet | Format::Text => {}
    }
    Ok(())
}

/// The bytes of an image that may come before its patient.
const MAX_HEAD: usize = 64 << 20;

fn warnings(findings: Findings) -> Vec<Warning> {
    let Findings { linked, separated, mixed, shared, overruled, .. } = findings;
    let advice = || {
        phrase!(
            "to keep their pseudonyms in later runs, save --crosswalk and pass it as --patients",
            "如需在后续运行中沿用其假名，请用 --crosswalk 保存对照表，再以 --patients 传入"
        )
    };
    let all: [(u64, Message); 5] = [
        (
            linked,
            phrase!(
                "patients linked across several numbers or issuers: {linked}; {}",
                "{linked} 名患者有多个编号或发号机构，已分别归并；{}",
                advice()
            ),
        ),
        (
            separated,
            phrase!(
                "numbers used for several patients, who were kept apart: {separated}; {}",
                "{separated} 个编号由多名患者使用，已区分为不同患者；{}",
                advice()
            ),
        ),
        (
            mixed,
            phrase!(
                "numbers whose records differ in name and birth date, yet get one pseudonym: \
             {mixed}; if these are different people, add their issuers to the source",
                "{mixed} 个编号的记录在姓名和出生日期上均不一致，但只得到一个假名；\
             若确为不同的人，请在源数据中补充发号机构"
            ),
        ),
        (
            shared,
            phrase!(
                "secondary identifiers that different people share, and that link nobody: {shared}",
                "{shared} 个次要标识符由不同的人共用，未用于归并"
            ),
        ),
        (
            overruled,
            phrase!(
                "links ignored because --patients lists two patients: {overruled}; to merge two, \
             give their rows the same patient",
                "{overruled} 处关联因 --patients 将其列为两名患者而被忽略；\
                 如需合并，请将相应行改为同一患者"
            ),
        ),
    ];
    let found = all.into_iter().filter(|(count, _)| *count > 0);
    found.map(|(_, text)| Warning { code: "patient-identity", words: text.into() }).collect()
}
