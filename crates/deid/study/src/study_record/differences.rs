//! Says where a release does not join the earlier releases of its study.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::identity::Origin;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::builtin;
use medveil_deid_core::receipt::Receipt;
use medveil_errors::{Message, phrase};
use medveil_schema::{Column, ValueType};
use medveil_words::Words;

use super::choices::{ReleaseChoices, UsedPlan, conflict, patient_column};
use super::matching::TableMatches;
use super::record::{PseudonymSpace, StoredRecord};

pub(super) fn find(record: &StoredRecord, choices: &ReleaseChoices) -> Vec<Message> {
    let matches = TableMatches::new(record, &choices.tables);
    let mut all: Vec<Message> =
        record.plans.iter().flat_map(|old| of_plan(old, &choices.plan)).collect();
    all.extend(of_patient_keys(record, choices, &matches.keys));
    all.extend(of_spaces(record, choices, &matches));
    all.extend(of_formats(record, choices));
    let mut seen = BTreeSet::new();
    all.retain(|message| seen.insert(message.to_string()));
    all
}

fn of_plan(old: &UsedPlan, new: &UsedPlan) -> Vec<Message> {
    let plan = name(&format!("{}@{}", old.name, old.version));
    let has_other_links =
        old.links_numbers.zip(new.links_numbers).is_some_and(|(old, new)| old != new);
    let differing = [
        (old.suite != new.suite)
            .then(|| phrase!("all pseudonyms and date shifts", "所有假名和日期平移量")),
        conflict(&old.pseudonyms, &new.pseudonyms).then(|| phrase!("pseudonyms", "假名")),
        conflict(&old.shifts, &new.shifts).then(|| phrase!("date shifts", "日期平移量")),
        has_other_links.then(|| {
            phrase!(
                "the pseudonyms and date shifts of patients with several numbers",
                "有多个编号的患者，其假名和日期平移量"
            )
        }),
    ];
    let warn = |what: Message| {
        phrase!(
            "{what} differ from those of the study's releases under the plan {plan}; use that \
             plan if the recipient must join them",
            "{what}与本研究按方案 {plan} 生成的发布不同；如接收方需要关联，请使用该方案"
        )
    };
    differing.into_iter().flatten().map(warn).collect()
}

fn of_patient_keys(
    record: &StoredRecord,
    choices: &ReleaseChoices,
    names: &BTreeMap<String, String>,
) -> Vec<Message> {
    let columns = choices.tables.iter().filter_map(patient_column);
    let keys: BTreeMap<&String, &String> =
        columns.filter_map(|column| Some((&names[column.key.as_ref()?], &column.name))).collect();
    let mut found = Vec::new();
    for earlier in &record.patient_keys {
        let old = earlier.first().and_then(|key| record.keys.get(key)?.patient_columns.first());
        let Some(old) = old.map(|column| name(column)) else { continue };
        for (key, column) in &keys {
            // Without shifts, a key that earlier releases had still joins them.
            let joins = choices.plan.shifts.is_empty() && record.keys.contains_key(*key);
            if !earlier.contains(key) && !joins {
                let new = name(column);
                found.push(phrase!(
                    "{new} identifies patients here, but {old} did in an earlier release of the \
                     study; unless both hold the same numbers, pseudonyms and date shifts differ, \
                     and the releases do not join (docs/study-record.md)",
                    "本次以 {new} 识别患者，而本研究此前的发布以 {old} 识别；除非两列编号相同，\
                     否则假名和日期平移量不同，两次发布无法关联（docs/study-record.zh-CN.md）"
                ));
            }
        }
    }
    found
}

fn of_spaces(
    record: &StoredRecord,
    choices: &ReleaseChoices,
    matches: &TableMatches<'_>,
) -> Option<Message> {
    let mut changed = Vec::new();
    let tables = choices.tables.iter().zip(&matches.tables);
    for (table, found) in tables.filter(|_| choices.has_schema) {
        for (at, column) in table.columns.iter().enumerate() {
            let now = PseudonymSpace::new(column);
            let key = column.key.as_ref().and_then(|key| record.keys.get(&matches.keys[key]));
            // A column without a type had no values.
            let was_otherwise = |old: &Column| {
                (old.key.is_some() || column.key.is_some() && old.value_type != ValueType::Mixed)
                    && !old.remove
                    && PseudonymSpace::new(old) != now
            };
            let old = found.as_ref().filter(|found| found.is_certain);
            if key.is_some_and(|key| key.spaces.iter().any(|old| *old != now))
                || !column.remove && old.and_then(|old| old.columns[at]).is_some_and(was_otherwise)
            {
                changed.push(name(&table.qualify(&column.name)));
            }
        }
    }
    let changed = list(&changed)?;
    Some(phrase!(
        "{changed}: the pseudonyms differ from the values in an earlier release of the study, so \
         the releases do not join on them",
        "{changed}：假名与本研究此前发布中的取值不同，无法据此关联两次发布"
    ))
}

fn of_formats(record: &StoredRecord, choices: &ReleaseChoices) -> Option<Message> {
    if choices.has_patient_list || choices.formats.is_empty() {
        return None;
    }
    if record.has_patient_list {
        return Some(phrase!(
            "an earlier release of the study had --patients; without it, listed patients may get \
             other pseudonyms and date shifts",
            "本研究此前的发布使用了 --patients；本次未使用，表中患者的假名和日期平移量可能不同"
        ));
    }
    let own = choices.formats[0];
    if let Some(other) = record.leading_formats.iter().find(|format| **format != own) {
        let (new, old) = (format_name(own), format_name(*other));
        return Some(phrase!(
            "patients are identified by their numbers in {new} here, but by those in {old} in an \
             earlier release of the study; where these numbers differ, so do pseudonyms and date \
             shifts; to avoid that, always include the study's first format, or use --patients",
            "本次识别患者所用编号来自：{new}；本研究此前的发布来自：{old}；两者的编号若不同，\
             假名和日期平移量也不同；请每次都包含本研究最先发布的格式，或使用 --patients"
        ));
    }
    let is_unlinked =
        record.links_record_numbers == Some(true) && choices.formats == [Origin::Table];
    let numbers = choices.tables.iter().filter(|_| is_unlinked).flat_map(|table| {
        let patient = patient_column(table).map(|link| &link.key);
        let is_second = move |column: &&Column| {
            column.kind == Some(Kind::MedicalRecordNumber) && patient != Some(&column.key)
        };
        table.columns.iter().filter(is_second).map(|column| name(&table.qualify(&column.name)))
    });
    let numbers = list(&numbers.collect::<Vec<_>>())?;
    Some(phrase!(
        "{numbers}: the pseudonyms differ where other formats linked these numbers in an earlier \
         release of the study; join on the patient's column instead",
        "{numbers}：此前的发布曾借助其他格式归并这些编号，其假名与本次不同；请改用患者列关联"
    ))
}

fn format_name(format: Origin) -> Message {
    match format {
        Origin::Hl7 => phrase!("HL7 v2 messages", "HL7 v2 消息"),
        Origin::Dicom => phrase!("DICOM images", "DICOM 图像"),
        Origin::Fhir => phrase!("FHIR resources", "FHIR 资源"),
        _ => phrase!("tables", "表格"),
    }
}

/// For keys whose leading zeros could not be restored.
pub(super) fn of_zeros(columns: &[String]) -> Option<Message> {
    let columns = list(columns)?;
    Some(phrase!(
        "{columns}: leading zeros differ from the study's earlier releases, so pseudonyms and date \
         shifts differ too; export the numbers as before",
        "{columns}：前导零与本研究此前的发布不一致，假名和日期平移量也因此不同；\
         请按原来的写法导出编号"
    ))
}

/// Compares with the releases of `--earlier` by their pseudonyms, which no record holds.
pub(super) fn of_earlier_releases(receipt: &Receipt) -> Vec<Message> {
    let mut columns = receipt.files.iter().flat_map(|file| &file.patients);
    let has_patients = columns.any(|columns| columns.linkable);
    let mut found = Vec::new();
    for release in receipt.earlier.iter().flat_map(|earlier| &earlier.releases) {
        let (old, new) = (name(&release.study), name(&receipt.study));
        let message = if old != new {
            phrase!(
                "an earlier release belongs to the study {old} and this one to {new}, so their \
                 pseudonyms and date shifts differ; if they must join, use the same --study",
                "此前的发布属于研究 {old}，本次属于 {new}，两者的假名和日期平移量不同；\
                 如需关联，请使用相同的 --study"
            )
        } else if has_patients && release.patients > 0 && release.tied == 0 {
            phrase!(
                "no patient was found in one of the earlier releases; unless all are new, their \
                 numbers have changed, and their pseudonyms and date shifts differ",
                "此前的某次发布中找不到本次的任何患者；除非全部是新患者，否则其编号已改变，\
                 假名和日期平移量也随之不同"
            )
        } else {
            continue;
        };
        if !found.contains(&message) {
            found.push(message);
        }
    }
    found
}

/// Tells that a built-in plan has a later version, or that the study has used another.
pub(super) fn of_plan_version(
    record: &StoredRecord,
    choices: &ReleaseChoices,
    is_frozen: bool,
) -> Option<Message> {
    let UsedPlan { name: plan, version, .. } = &choices.plan;
    let mut used = record.plans.iter().filter(|old| old.name == *plan);
    if let Some(old) = used.clone().find(|old| old.version != *version && !is_frozen) {
        let old = old.version;
        return Some(phrase!(
            "the study also has releases under version {old} of this plan, whose ages and other \
             generalised values may differ; together they can reveal more, so check them with \
             --earlier",
            "本研究另有按此方案第 {old} 版生成的发布，其年龄等泛化值可能不同；\
             两者合在一起可能泄露更多信息，请用 --earlier 一并检查"
        ));
    }
    used.next()?;
    let newest = builtin::find(plan)?.plan().head.version;
    (newest > *version).then(|| {
        phrase!(
            "the study stays on the text of {plan}@{version}; the current text protects better \
             and loses less, so name {plan}@{newest} once to move it",
            "本研究沿用 {plan}@{version} 的方案文本；当前文本保护更严、损失更少，\
             指定一次 {plan}@{newest} 即可改用"
        )
    })
}

/// The programs of the first three versions of the built-in plans kept no record, so the first
/// recorded run of such a plan may continue a study.
pub(super) fn of_missing_record(record: &StoredRecord, now: &ReleaseChoices) -> Option<Message> {
    let UsedPlan { name, version, .. } = &now.plan;
    let is_old_plan = *version <= 3 && builtin::list().iter().any(|plan| plan.name == name);
    (is_old_plan && record.plans.is_empty()).then(|| {
        phrase!(
            "the key has no record of this study; if it has earlier releases, their pseudonyms and \
             labels may differ: do not hand this one over, and run again with --earlier for each \
             of them, oldest first",
            "该密钥没有本研究的记录；若此前已有发布，其假名和标签可能与本次不同：\
             请勿交付本次结果，并用 --earlier 按时间先后指定历次发布后重新运行"
        )
    })
}

/// A name in a message.
pub(super) fn name(text: &str) -> String {
    format!("`{}`", text.escape_debug())
}

/// The first few names; `None` if there are none.
pub(super) fn list(names: &[String]) -> Option<Message> {
    const SHOWN: usize = 6;
    let shown = &names[..names.len().min(SHOWN)];
    let more = names.len() - shown.len();
    let shown = Message::from(Words { en: shown.join(", "), zh: shown.join("、") });
    match more {
        0 => (!names.is_empty()).then_some(shown),
        _ => Some(phrase!("{shown} and {more} more", "{shown} 及其他 {more} 项")),
    }
}
