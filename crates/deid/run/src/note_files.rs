//! Removes note files that could tell what the recoding of visits has hidden.
//!
//! The measure assumes that a note in a table tells all about its visit, and the column goes if
//! that finds too many patients. A file has no visit to be measured with, so it goes in any case.

use medveil_deid_core::action::Change;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Unmatched;
use medveil_intake::format::Format;
use medveil_intake::formats::cda;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_recoding::LocalRecoding;
use medveil_report::Warning;
use medveil_schema::Table;
use medveil_study::needs::files::NOTE_FILES;
use medveil_words::words;

use crate::visits::Labels;

/// The note files of a release whose visits are recoded.
#[derive(Clone, Copy)]
pub(crate) struct RevealingNotes {
    count: usize,
    pub(crate) are_needed: bool,
}

impl RevealingNotes {
    /// `None` if the rules release no note file, or the recoding hides only demographics.
    pub(crate) fn find(
        request: &Request<'_>,
        sources: &[Source],
        tables: &[Table],
        local: &LocalRecoding,
        labels: Option<&Labels>,
    ) -> Option<Self> {
        let plan = request.plan;
        if !plan.recodes_all_visits() {
            return None;
        }
        let rule = plan.rule_for_kind(Kind::FreeText);
        let releases_text = rule.map_or(plan.head.unmatched == Unmatched::Keep, |rule| {
            rule.action.is_heuristic() || rule.action.method().change == Change::Kept
        });
        let is_recoded = |table: &Table| {
            let mut columns = table.columns.iter().enumerate();
            columns.any(|(at, column)| !column.is_demographic() && local.changes(&table.file, at))
        };
        let hides_facts = tables.iter().any(is_recoded) || labels.is_some_and(Labels::hides_facts);
        let is_note = |source: &&Source| source.format == Format::Text && !cda::is_cda(source);
        let count = sources.iter().filter(is_note).count();
        let are_needed = plan.needs().names(NOTE_FILES);
        (releases_text && hides_facts && count > 0).then_some(RevealingNotes { count, are_needed })
    }

    pub(crate) fn warning(self) -> Warning {
        let count = self.count;
        if self.are_needed {
            let words = words!(
                "note files kept as needed: {count}. They can name diagnoses and other facts that \
                 recoding hid, so the plan's limit is not shown to hold",
                "已按需保留 {count} 个文书文件。其中可能写有重编码已隐藏的诊断等信息，\
                 因此不能证明风险未超出方案上限"
            );
            return Warning { code: "visits-recoded", words };
        }
        let words = words!(
            "note files emptied: {count}. They can name diagnoses and other facts that recoding \
             hid. To release them cleaned but unmeasured, mark them as needed: with `--need \
             note-files` in `deid` or `contract publish`, or on the desk's plan page",
            "已清空 {count} 个文书文件：其中可能写有重编码已隐藏的诊断等信息。\
             如需清理后发布（不度量其风险），请将其设为研究必需：\
             在 `deid` 或 `contract publish` 中加上 `--need note-files`，\
             或在工作台的“调整方案”页勾选"
        );
        Warning { code: Warning::FACT_LOST, words }
    }
}
