//! Tells the steward whom the lines of a list have found, by pseudonyms alone.

use medveil_errors::{Message, message, phrase};
use medveil_intake::name_list::list;
use medveil_intake::request::Request;
use medveil_persons::register::{Finding, Status};
use medveil_report::Warning;
use medveil_schema::Schema;
use medveil_words::{Words, words};

/// A note on each line that is new or in the run's list, and one on all withdrawals together.
pub(crate) fn warnings(request: &Request<'_>) -> Vec<Warning> {
    let findings = request.study.delivery_terms().register().withdrawals.findings();
    let mut notes = Finding::summarise(&findings);
    let count = |status| findings.iter().filter(|finding| finding.status == status).count();
    let (found, dismissed) = (count(Status::Withdrawn), count(Status::Dismissed));
    if found + dismissed > 0 {
        let total = phrase!(
            "withdrawal lines in force: {found}, and dismissed: {dismissed}",
            "现行撤回 {found} 条，已忽略 {dismissed} 条"
        );
        notes.push(with_advice(total, request));
    }
    let warning = |note: Message| Warning { code: Warning::STUDY_FOLLOWED, words: note.into() };
    notes.into_iter().map(warning).collect()
}

/// Names the tables of which a withdrawal holds back the rows without a patient.
pub(crate) fn unlinked_rows(request: &Request<'_>, schema: &Schema) -> Option<Warning> {
    request.study.refusers().exclusion()?;
    let tables = schema.tables().iter().filter(|table| schema.may_hide_patients(table));
    let files = Vec::from_iter(tables.map(|table| table.file.clone()));
    let Words { en, zh } = list(&files, 12);
    let words = words!(
        "rows that lead to no patient may be those of one who has withdrawn, and stay out until \
         `medveil review` confirms the patients and joins of {en}",
        "无法关联到患者的行可能属于已撤回的患者，用 `medveil review` 确认 {zh} 的患者列和关联之前\
         不予写出"
    );
    (!files.is_empty()).then_some(Warning { code: Warning::UNCONFIRMED_WITHHELD, words })
}

/// Warns against dismissing a line, if the register lacks the further numbers of earlier patients.
pub(super) fn with_gap(text: Message, has_gap: bool) -> Message {
    if !has_gap {
        return text;
    }
    message!(
        text,
        "{text}; the study knows some delivered patients only by their patient id or pseudonym, so \
         look that up before you dismiss a line",
        "{text}；部分已交付的患者只能按患者编号或假名查找，忽略某一行之前请先查明"
    )
}

/// Adds the command that shows the patients, if the run records them.
pub(super) fn with_advice(text: Message, request: &Request<'_>) -> Message {
    match request.study.record_place() {
        Some(place) if place.trial.is_none() => message!(
            text,
            "{text}; `medveil deliveries --withdrawals` shows whom each line has found",
            "{text}；可用 `medveil deliveries --withdrawals` 查看每行对应的患者"
        ),
        _ => text,
    }
}
