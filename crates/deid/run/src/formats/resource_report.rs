//! Tells which FHIR resources a run has withheld, and how much content the release lacks.

use medveil_fhir::{ContentCounts, Count};
use medveil_report::Warning;
use medveil_words::Words;

/// `unknown_types` is the number of resources whose type FHIR R4 does not have.
pub(super) fn warnings(counts: &ContentCounts, unknown_types: u64) -> Vec<Warning> {
    [withheld(counts, unknown_types), lost(counts)].into_iter().flatten().collect()
}

fn withheld(counts: &ContentCounts, unknown_types: u64) -> Option<Warning> {
    let parts = [
        part(
            counts.modified_resources,
            "with a modifier that the plan does not keep (a `keep` rule for it releases them)",
            "个含有方案未保留的修饰元素（为其添加 `keep` 规则即可发布）",
        ),
        part(
            counts.other_versions,
            "with elements of FHIR R5 or STU3 (export them as R4)",
            "个含有 FHIR R5 或 STU3 的元素（请以 R4 导出）",
        ),
        part(unknown_types, "of a type that FHIR R4 does not have", "个的类型在 FHIR R4 中不存在"),
    ];
    warning(
        "resources-withheld",
        ["FHIR resources withheld in all files", "所有文件中未发布的 FHIR 资源"],
        parts,
    )
}

fn lost(counts: &ContentCounts) -> Option<Warning> {
    let share = |count: Count, en: &str, zh: &str| {
        let read = count.read;
        part(count.lost, &format!("of {read} {en}"), &format!("个{zh}（共 {read} 个）"))
    };
    let parts = [
        share(counts.results, "results", "结果"),
        share(counts.concepts, "coded concepts", "编码概念"),
        share(counts.texts, "comments and conclusions", "备注或结论"),
        share(counts.attachments, "attachments", "附件"),
        part(counts.omitted_objects, "images or objects inside texts", "个文本内的图片或对象"),
        part(counts.identifying_codes, "codes that hold an identifier", "个含有标识符的编码"),
        part(counts.unknown_elements, "elements that R4 does not allow", "个不符合 R4 的元素"),
    ];
    warning(
        "content-lost",
        ["FHIR content removed from all files", "所有文件中已删除的 FHIR 内容"],
        parts,
    )
}

fn part(count: u64, en: &str, zh: &str) -> Option<Words> {
    (count > 0).then(|| Words { en: format!("{count} {en}"), zh: format!("{count} {zh}") })
}

fn warning(
    code: &'static str,
    [en, zh]: [&str; 2],
    parts: impl IntoIterator<Item = Option<Words>>,
) -> Option<Warning> {
    let (english, chinese): (Vec<_>, Vec<_>) =
        parts.into_iter().flatten().map(|words| (words.en, words.zh)).unzip();
    let words = Words {
        en: format!("{en}: {}", english.join("; ")),
        zh: format!("{zh}：{}", chinese.join("；")),
    };
    (!english.is_empty()).then_some(Warning { code, words })
}
