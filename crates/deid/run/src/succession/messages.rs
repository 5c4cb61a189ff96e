//! The errors and warnings of a run that continues a study.

use medveil_errors::{Message, io_error, message, phrase};

use crate::error::DatasetError;
use crate::request::Request;

/// The error of a run that cannot be its study's next delivery.
pub(crate) fn stop(request: &Request<'_>, reason: Message) -> DatasetError {
    let study = request.study.id().escape_debug().to_string();
    let file = phrase!("study `{study}`", "研究 `{study}`").into();
    DatasetError::File { file, error: io_error(reason) }
}

pub(crate) fn lost_register(request: &Request<'_>) -> DatasetError {
    let reason = message!(
        "study.record",
        "the study's record has lost its register of patients, whose labels must not change; \
         restore the key's `.studies` folder, or name all deliveries with --earlier",
        "研究记录中的患者登记表已丢失或损坏，而患者的标签不得改变；\
         请从备份恢复密钥旁的 `.studies` 文件夹，或用 --earlier 指定历次交付"
    );
    stop(request, reason)
}

pub(super) fn nobody_found() -> Message {
    message!(
        "study.patients",
        "no patient of an earlier release was found, so they seem to be renumbered; export all of \
         the study's patients under their old numbers, or give other patients a --study of their \
         own",
        "找不到此前发布中的任何患者，疑似已重新编号；请按原有编号导出本研究的全部患者，\
         若为其他患者，请另行指定 --study"
    )
}

pub(super) fn raised_k(frozen: u64, k: u64) -> Message {
    message!(
        "study.patients",
        "the study's labels are frozen for k = {frozen}, and the plan asks for k = {k}; keep the \
         study's plan, or begin another study",
        "本研究的标签已按 k = {frozen} 固定，而方案要求 k = {k}；请沿用原方案，或另建一项研究"
    )
}

pub(super) fn restarted() -> Message {
    phrase!(
        "this release does not continue the last one under this key and plan, so it was recoded \
         afresh; if they share patients, together they can break k; name each study with --study",
        "本次发布无法接续同一密钥和方案下的上次发布，已重新分组；若两者有共同的患者，\
         合在一起可能不满足 k；请用 --study 为每项研究命名"
    )
}

pub(super) fn refined() -> Message {
    phrase!(
        "earlier patients have a demographic that they lacked so far; it was recoded within their \
         frozen groups, which hides more of it than a first delivery would",
        "此前已交付的患者新增了人口学信息；该信息只能在其已固定的等价类内重编码，\
         损失会大于首次交付"
    )
}

pub(super) fn emptied_too_late() -> Message {
    phrase!(
        "this delivery empties columns to meet the limit, but an earlier one has them; the risk \
         and the verdict are those of a recipient with those columns",
        "本次交付为满足风险上限清空了部分列，但这些列此前已经交付；\
         所列风险和结论均按接收方持有这些列计算"
    )
}

pub(super) fn outdated(columns: &[String]) -> Option<Message> {
    let names = Message::from(crate::source_dictionary::list(columns, 6));
    let warning = phrase!(
        "{names}: values have changed, but patients keep those of their first delivery; if the \
         study needs the changes, answer `changing` in `medveil review`",
        "{names}：取值已有变化，但患者仍沿用首次交付时的取值；\
         若研究需要这些变化，请在 `medveil review` 中回答 `changing`"
    );
    (!columns.is_empty()).then_some(warning)
}
