//! What a paper's methods section needs of a run: a paragraph, and the flow of its patients.

use medveil_dummy::MIN_PATIENTS;
use medveil_jobs::chart::{Chart, Stage};
use medveil_words::{Words, words};

use crate::evidence::{Contribution, Delivery, Flow, RunRecord};

/// A paragraph that an author can adapt.
pub(crate) fn paragraph(delivery: &Delivery, run: &RunRecord) -> Words {
    let (day, runtime) = (&delivery.day, &run.runtime.version);
    let mut sentences = Vec::from_iter(delivery.flow.iter().flat_map(origin));
    sentences.push(words!(
        "The data are as of {day}. Direct identifiers were removed, and record numbers were \
         replaced by pseudonyms. The analysis ran with {runtime} in an isolated environment at \
         the host, and the authors had no access to the records.",
        "数据截至 {day}。直接标识符已删除，病历号已替换为假名。分析在托管方的隔离环境中用 \
         {runtime} \
         完成，作者未接触任何记录。"
    ));
    if !run.checked.is_empty() {
        let names = Vec::from_iter(run.checked.iter().map(String::as_str)).join(", ");
        sentences.push(words!(
            "Medveil computed {names}, and suppressed figures about fewer than {MIN_PATIENTS} \
             patients, as well as those from which such figures would follow.",
            "{names} 由 Medveil 计算，涉及患者少于 {MIN_PATIENTS} \
             人的数字及可反推出它们的数字均已隐去。"
        ));
    }
    sentences.push(words(
        "Two reviewers approved each output before its release.",
        "各项结果均经两名审核人批准后放行。",
    ));
    let (en, zh): (Vec<_>, Vec<_>) = sentences.into_iter().map(|it| (it.en, it.zh)).unzip();
    words(en.join(" "), zh.concat())
}

pub(crate) fn flow_chart(flow: &Flow) -> Chart {
    let source = |own: &Contribution| {
        let name = own.name.as_ref().map(|name| words(name, name));
        let name = name.unwrap_or_else(|| words("The hospital's export", "医院导出的数据"));
        let count = about((own.patients + own.left_out.unwrap_or(own.withdrawn)) / 10 * 10);
        words(
            format!("{}: {} patients", name.en, count.en),
            format!("{}：{}患者", name.zh, count.zh),
        )
    };
    let mut excluded = match left_out(flow) {
        Some(count) => vec![
            fact(count, "No consent, or not selected: {}", "未同意或未入选：{}"),
            fact(withdrawn(flow), "Of these, withdrew later: {}", "其中事后撤回：{}"),
        ],
        None => vec![fact(withdrawn(flow), "Refused or withdrew: {}", "拒绝或撤回同意：{}")],
    };
    excluded.extend(flow.shared.map(|it| fact(it, "Merged by linkage: {}", "经关联合并：{}")));
    let persons = fact(flow.persons, "Persons in the tables: {}", "纳入数据表：{}");
    Chart::flow(&[
        Stage { lines: flow.hospitals.iter().map(source).collect(), excluded: Vec::new() },
        Stage { lines: vec![persons], excluded },
    ])
}

fn origin(flow: &Flow) -> Vec<Words> {
    let names = Vec::from_iter(flow.hospitals.iter().filter_map(|own| own.name.as_deref()));
    let (Words { en, zh }, list) = (about(flow.persons), names.join(", "));
    let mut sentences = vec![match names.is_empty() {
        true => words(
            format!("The study used the records of {en} patients of one hospital."),
            format!("本研究使用了一家医院{zh}患者的记录。"),
        ),
        false => words(
            format!("The study used the records of {en} persons, from {list}."),
            format!("本研究使用了来自 {list} 的{zh}患者的记录。"),
        ),
    }];
    sentences.extend(left_out(flow).map(|count| {
        fact(
            count,
            "The hospitals left out {} for lack of consent, or by the study's criteria.",
            "因未获同意或不符合纳入标准，各医院排除了{}患者。",
        )
    }));
    sentences.push(fact(
        withdrawn(flow),
        "After a refusal or a withdrawal, {} were removed.",
        "因拒绝或撤回同意而删除的患者为{}。",
    ));
    if let Some(shared) = flow.shared {
        sentences.push(fact(
            shared,
            "Linkage by keyed pseudonyms merged {} with another hospital's patient.",
            "各院记录以带密钥的假名关联，与他院患者合并的为{}。",
        ));
    } else if names.len() > 1 {
        sentences.push(words(
            "Records were not linked, so a person may count at several hospitals.",
            "各院记录未作关联，同一患者可能被重复计入。",
        ));
    }
    sentences
}

/// The sum over the hospitals, if all state theirs.
fn left_out(flow: &Flow) -> Option<u64> {
    flow.hospitals.iter().map(|own| own.left_out).sum()
}

fn withdrawn(flow: &Flow) -> u64 {
    flow.hospitals.iter().map(|own| own.withdrawn).sum()
}

fn fact(count: u64, en: &str, zh: &str) -> Words {
    let count = about(count);
    words(en.replace("{}", &count.en), zh.replace("{}", &count.zh))
}

/// A [rounded](Flow::rounded) number of patients.
fn about(count: u64) -> Words {
    match count {
        0 => words("none", "零名"),
        1..10 => words("fewer than 10", "不足 10 名"),
        _ => words!("about {count}", "约 {count} 名"),
    }
}
