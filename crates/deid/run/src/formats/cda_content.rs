//! Counts the medicine of CDA documents before and after a run.

use std::collections::BTreeMap;

use medveil_deid_core::kind::Kind;
use medveil_report::Warning;
use medveil_words::Words;

/// For each sort of content, how many values were read and how many of them were removed.
#[derive(Default)]
pub(super) struct Content(BTreeMap<Sort, (u64, u64)>);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Sort {
    Results,
    Concepts,
    Texts,
}

impl Content {
    pub(super) fn count(&mut self, kind: Option<Kind>, is_released: bool) {
        let sort = match kind {
            Some(Kind::LaboratoryValue | Kind::Measure) => Sort::Results,
            Some(Kind::DiagnosisCode | Kind::Drug | Kind::Procedure) => Sort::Concepts,
            Some(Kind::FreeText) => Sort::Texts,
            _ => return,
        };
        self.add(sort, (1, u64::from(!is_released)));
    }

    pub(super) fn absorb(&mut self, other: Content) {
        other.0.into_iter().for_each(|(sort, counts)| self.add(sort, counts));
    }

    /// `None` if nothing was lost.
    pub(super) fn warning(&self) -> Option<Warning> {
        let losses = self.0.iter().filter(|(_, (_, lost))| *lost > 0);
        let parts = losses.map(|(sort, (read, lost))| {
            let (en, zh) = match sort {
                Sort::Results => ("results", "结果"),
                Sort::Concepts => ("coded concepts", "编码概念"),
                Sort::Texts => ("texts", "文本"),
            };
            (format!("{lost} of {read} {en}"), format!("{lost} 个{zh}（共 {read} 个）"))
        });
        let (english, chinese): (Vec<_>, Vec<_>) = parts.unzip();
        let words = Words {
            en: format!("CDA content removed from all files: {}", english.join("; ")),
            zh: format!("所有文件中已删除的 CDA 内容：{}", chinese.join("；")),
        };
        (!english.is_empty()).then_some(Warning { code: "content-lost", words })
    }

    fn add(&mut self, sort: Sort, (read, lost): (u64, u64)) {
        let counts = self.0.entry(sort).or_default();
        *counts = (counts.0 + read, counts.1 + lost);
    }
}
