//! Tells how much medicine a release lacks, and which FHIR resources were withheld.

use medveil_decisions::{ContentKind, ContentTally};
use medveil_fhir::{ContentCounts, LostExtensions};
use medveil_report::Warning;
use medveil_words::{Text, Words};

/// Each kind with its plural in English, and its name in Chinese.
const CONTENT: [(ContentKind, Text); 4] = [
    (ContentKind::Result, Text::new("results", "结果")),
    (ContentKind::Concept, Text::new("coded concepts", "编码概念")),
    (ContentKind::Text, Text::new("texts", "文本")),
    (ContentKind::Attachment, Text::new("attachments", "附件")),
];

/// The losses of all files of a format; `None` if there are none.
pub(super) fn losses(format: &str, tally: &ContentTally) -> Option<Warning> {
    lost(format, tally, [])
}

/// `unknown_types` is the number of resources whose type FHIR R4 does not have.
pub(super) fn fhir_warnings(
    tally: &ContentTally,
    counts: &ContentCounts,
    unknown_types: u64,
) -> Vec<Warning> {
    let others = [
        part(counts.omitted_objects, "images or objects inside texts", "个文本内的图片或对象"),
        part(counts.identifying_codes, "codes that hold an identifier", "个含有标识符的编码"),
        part(counts.unknown_elements, "elements that R4 does not allow", "个不符合 R4 的元素"),
        extensions(&counts.extensions),
    ];
    let lost = lost("FHIR", tally, others);
    withheld(counts, unknown_types).into_iter().chain(lost).collect()
}

fn extensions(lost: &LostExtensions) -> Option<Words> {
    let mut words = part(lost.count, "extensions", "个扩展")?;
    let names = Vec::from_iter(lost.names.iter().map(String::as_str));
    if !names.is_empty() {
        words.en += &format!(", including {}", names.join(", "));
        words.zh += &format!("，包括 {}", names.join("、"));
    }
    Some(words)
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
        part(unknown_types, "without a type of FHIR R4", "个没有 FHIR R4 的资源类型"),
    ];
    warning(
        "resources-withheld",
        Text::new("FHIR resources withheld in all files", "所有文件中未发布的 FHIR 资源"),
        parts,
    )
}

fn lost(
    format: &str,
    tally: &ContentTally,
    others: impl IntoIterator<Item = Option<Words>>,
) -> Option<Warning> {
    let shares = CONTENT.map(|(kind, Text { en, zh })| {
        let read = tally.read(kind);
        part(tally.lost(kind), &format!("of {read} {en}"), &format!("个{zh}（共 {read} 个）"))
    });
    let en = format!("{format} content removed from all files");
    let zh = format!("所有文件中已删除的 {format} 内容");
    warning("content-lost", Text::new(en.as_str(), zh.as_str()), shares.into_iter().chain(others))
}

fn part(count: u64, en: &str, zh: &str) -> Option<Words> {
    (count > 0).then(|| Words { en: format!("{count} {en}"), zh: format!("{count} {zh}") })
}

fn warning(
    code: &'static str,
    Text { en, zh }: Text<&str>,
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
