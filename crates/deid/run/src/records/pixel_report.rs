//! What a run reports about the pixels of its images. It gives counts, and never file names.

use medveil_dicom::{PixelCounts, Reason, Withheld};
use medveil_errors::message;
use medveil_intake::error::DatasetError;
use medveil_report::Warning;
use medveil_words::Words;

/// Refuses decisions that match no image: a rejected image might have left under another id.
pub(super) fn check_decisions(counts: &PixelCounts) -> Result<(), DatasetError> {
    let Some(first) = counts.unused_decisions.first() else { return Ok(()) };
    let (first, count) = (first.to_string(), counts.unused_decisions.len());
    let reason = message!(
        "dicom.decisions",
        "the decision about `{first}` matches no image ({count} in all); use the key, study and \
         files of the run that wrote the contact sheet",
        "关于 `{first}` 的决定未匹配任何图像（共 {count} 条）；\
         请使用生成审核页时的密钥、研究标识和文件"
    );
    Err(DatasetError::Undelivered { reason })
}

pub(super) fn warnings(withheld: &[(String, Reason)], counts: &PixelCounts) -> Vec<Warning> {
    let may_identify = |reason: Reason| match reason {
        Reason::Pixels(Withheld::Directory | Withheld::Unreadable) | Reason::Fault(_) => false,
        Reason::Pixels(_) => true,
    };
    let withheld = withheld.iter().filter(|(_, reason)| may_identify(*reason)).count();
    let words = Words {
        en: format!("{withheld} images were withheld: their pixels may name or show somebody"),
        zh: format!("{withheld} 幅图像未发布：像素中可能含有身份信息或面部"),
    };
    let mut warnings =
        Vec::from_iter((withheld > 0).then_some(Warning { code: "withheld", words }));
    let mut add = |code, number: u64, en: &str, zh: &str| {
        let words = Words { en: format!("{en}: {number}"), zh: format!("{zh}：{number}") };
        warnings.extend((number > 0).then_some(Warning { code, words }));
    };
    add(
        Warning::FACES_WITHHELD,
        counts.faces,
        "images that may show a face, withheld until a person answers for their series",
        "可能显示面部、须经人工审核其序列后才发布的图像",
    );
    add("pixels-covered", counts.covered, "images with covered areas", "已遮盖部分区域的图像");
    add(
        "pixels-uninspected",
        counts.uninspected,
        "images released without a search for burnt-in text",
        "未检查烧录文字即发布的图像",
    );
    add("pixels-accepted", counts.accepted, "images accepted on review", "审核通过的图像");
    add("pixels-rejected", counts.rejected, "images rejected on review", "审核拒绝的图像");
    add(
        Warning::INCOMPLETE_STUDY,
        counts.without_pixels,
        "images without pixel data, possibly truncated",
        "缺少像素数据、可能已被截断的图像",
    );
    for mask in &counts.unused_masks {
        let number = *mask as u64 + 1;
        add(
            "pixels-unused-mask",
            number,
            "no image matches mask number",
            "未匹配任何图像的遮罩序号",
        );
    }
    warnings
}
