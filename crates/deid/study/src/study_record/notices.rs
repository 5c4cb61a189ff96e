//! Tells the steward how a delivery differs from the one before.

use medveil_deid_core::delivery::{DeliveryCounts, Labels};
use medveil_deid_core::identity::Precedent;
use medveil_errors::{Message, phrase};
use medveil_intake::request::{Request, RunOutcome};

use super::commit::RecordUpdate;
use super::history::{StoredDelivery, StoredHistory};
use crate::succession::{is_named, is_trial, recodes};

/// The delivery in one line.
pub(super) fn summary(entry: &StoredDelivery, request: &Request<'_>) -> Option<Message> {
    let DeliveryCounts { number, patients, added, waiting, gone, corrected, .. } =
        entry.delivery.counts?;
    if number > 1 {
        return Some(phrase!(
            "delivery {number} of the study; patients: {patients}, added: {added}, waiting: \
             {waiting}, gone: {gone}, corrected: {corrected}",
            "本研究第 {number} 次交付：患者 {patients} 名，新增 {added} 名，暂缓 {waiting} 名，\
             退出 {gone} 名，更正 {corrected} 名"
        ));
    }
    (entry.has_labels() && is_named(request)).then(|| {
        phrase!(
            "delivery 1 of the study: the record beside the key has no earlier one",
            "本研究第 1 次交付：密钥旁的研究记录中没有更早的交付"
        )
    })
}

/// Says which weaknesses of its first releases a study keeps, since they decide its pseudonyms.
pub(super) fn inherited(precedent: Precedent) -> impl Iterator<Item = Message> {
    let keys = phrase!(
        "equal numbers in unrelated columns get one pseudonym",
        "互不相关的列中，相同的编号得到同一假名"
    );
    let numbers = phrase!(
        "each number of a patient gets a pseudonym and a date shift of its own",
        "同一患者的每个编号各有假名和日期平移量"
    );
    let all = [(precedent.plain_keys, keys), (precedent.unlinked, numbers)];
    all.into_iter().filter(|(applies, _)| *applies).map(|(_, what)| {
        phrase!(
            "{what}, as in the study's earlier releases; a new --study ends that",
            "{what}，与本研究此前的发布一致；改用新的 --study 即可避免"
        )
    })
}

pub(super) fn warnings(
    addition: &RecordUpdate,
    outcome: &RunOutcome,
    history: &StoredHistory,
    request: &Request<'_>,
) -> Vec<Message> {
    let (entry, replaced) = (&addition.entry, history.entries.last().filter(|_| addition.replaces));
    let delivered = outcome.delivered.as_ref();
    let counts = outcome.delivery_counts().unwrap_or_default();
    let mut all = Vec::new();
    if recodes(request.plan) && replaced.is_some_and(|draft| !entry.repeats(draft)) {
        all.push(phrase!(
            "this release replaces the draft of the same export, whose labels may differ; the \
             recipient must not get both",
            "本次发布取代了同一批导出数据的草稿，两者的标签可能不同；不得将两者都交给接收方"
        ));
    }
    if has_unmeasured_labels(entry, history, request) {
        all.push(phrase!(
            "the study's deliveries may give a patient different labels, so together they can \
             break k, and the stated risk holds for this one alone; --earlier measures them \
             together (docs/guides/studies.md)",
            "同一患者在本研究各次交付中的标签可能不同，合在一起可能不再满足 k，\
             所列风险仅适用于本次交付；可用 --earlier 一并度量（docs/guides/studies.zh-CN.md）"
        ));
    }
    let lost = &entry.delivery.removed_columns;
    if is_named(request) && counts.patients > 0 && !lost.is_empty() {
        let names = Message::from(medveil_intake::name_list::list(lost, 6));
        all.push(phrase!(
            "the last delivery had {names}, but this one does not; if that is not intended, \
             correct the export and run again",
            "上次交付含有 {names}，本次没有；如非有意为之，请更正导出数据后重新运行"
        ));
    }
    if let Some(delivered) = delivered.filter(|own| own.has_labels || is_named(request)) {
        all.extend(about_patients(counts, delivered.deletions.len() as u64, is_trial(request)));
        all.extend(delivered.warnings.iter().cloned().map(Message::from));
    }
    all
}

/// Whether a delivery may show other labels than the earlier ones, and was not measured with them.
pub(super) fn has_unmeasured_labels(
    entry: &StoredDelivery,
    history: &StoredHistory,
    request: &Request<'_>,
) -> bool {
    let (number, counts) = (entry.delivery.number, entry.delivery.counts.unwrap_or_default());
    // Runs without `--study` share the plan's name, however unrelated their data are.
    let is_unrelated = !is_named(request) && counts.patients > 0 && counts.added == counts.patients;
    let repetitions = history.entries.iter().filter(|other| {
        other.delivery.number < number
            && (&other.input_root, &other.plan_sha256) == (&entry.input_root, &entry.plan_sha256)
    });
    let is_covered = request.earlier.len().max(repetitions.count()) + 1 >= number as usize;
    recodes(request.plan) && counts.labels != Labels::Frozen && !is_covered && !is_unrelated
}

fn about_patients(
    counts: DeliveryCounts,
    listed: u64,
    is_trial: bool,
) -> impl Iterator<Item = Message> {
    let DeliveryCounts { number, patients, added, waiting, gone, absent, .. } = counts;
    let before = patients - added + gone;
    let waits = phrase!(
        "new patients are left out until enough have come to hide each other; waiting: {waiting}",
        "新增患者人数尚不足以相互掩护，暂缓交付 {waiting} 名"
    );
    let shrinks = phrase!(
        "{gone} of the last delivery's {before} patients are gone; check that the export is \
         complete, and that they were not renumbered",
        "上次交付的 {before} 名患者中有 {gone} 名不在本次导出中；\
         请确认导出完整，且患者未被重新编号"
    );
    let deletes = match listed < gone {
        true => phrase!(
            "the deletion list lacks patients who are gone, because their pseudonyms are not on \
             record; the recipient must replace the last delivery with this one",
            "部分退出患者的假名未被记录，删除清单并不完整；接收方须用本次交付整体替换上次交付"
        ),
        false if is_trial => phrase!(
            "the recipient must delete the patients who are gone; send the deletion list too",
            "接收方须删除已退出的患者；请一并交付删除清单"
        ),
        false => phrase!(
            "the recipient must delete the patients who are gone; `medveil deliveries \
             --deletions {number}` lists them",
            "接收方须删除已退出的患者；可用 `medveil deliveries --deletions {number}` 列出"
        ),
    };
    let all =
        [(waiting > 0, waits), (absent == 0 && 5 * gone > before, shrinks), (gone > 0, deletes)];
    all.into_iter().filter_map(|(applies, message)| applies.then_some(message))
}
