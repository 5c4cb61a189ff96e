//! Tells names and "do not know" from remarks, which only a person can act on.

use std::collections::BTreeSet;

use medveil_words::{Text, Words, words};

use crate::sheet::export::SheetField;
use crate::sheet::model::SheetError;

/// Whether a cell says that its writer has no answer.
pub(super) fn is_unknown(cell: &str) -> bool {
    let letters = letters(cell);
    letters.is_empty() && cell.contains(['?', '？']) || lists(UNKNOWN, &letters)
}

/// Whether a cell under "Confirmed by" declines to confirm.
pub(super) fn declines(cell: &str) -> bool {
    let letters = letters(cell);
    is_unknown(cell) || lists(NEGATIVE, &letters) || letters.is_empty() && cell.contains(DASHES)
}

/// Whether a cell can be a person's name. It errs towards refusing.
pub(super) fn is_name(cell: &str) -> bool {
    let is_foreign = |c: char| !c.is_ascii() && c.is_alphabetic();
    let is_long_enough = cell.chars().filter(|c| c.is_alphabetic()).count() > 1;
    (is_long_enough || cell.contains(is_foreign))
        && cell.split_whitespace().count() <= 5
        && !cell.contains(['?', '？', '!', '！', '#', '=', '。'])
        && !lists(AFFIRMATIVE, &letters(cell))
        && !objects(cell)
        && !mentions(cell, HEDGES)
}

/// Whether a text speaks against a release.
pub(super) fn objects(text: &str) -> bool {
    mentions(text, OBJECTIONS)
}

/// The phrases of a cell of notes, without the classifier's guesses, in which versions differ.
pub(super) fn phrases(notes: &str) -> BTreeSet<String> {
    let guesses = [("is taken for", "); "), ("被判定为", "）；")];
    let others = guesses.into_iter().find_map(|(start, end)| {
        let (before, rest) = notes.split_once(start)?;
        Some([before, rest.split_once(end)?.1].concat())
    });
    let phrases = others.as_deref().unwrap_or(notes).split([';', '；', ',', '，']);
    phrases.map(letters).filter(|phrase| !phrase.is_empty()).collect()
}

/// What remains of a text however it is saved.
pub(super) fn letters(text: &str) -> String {
    let text = medveil_deid_core::cell::text(text);
    text.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Refuses a remark. It may name a patient, so it is not quoted.
pub(super) fn unread(field: Option<SheetField>) -> SheetError {
    let Words { en, zh } = match field.map(SheetField::title) {
        Some(Text { en, zh }) => words!("under `{en}`", "“{zh}”一栏"),
        None => words!("outside the sheet's own cells", "确认表各栏之外"),
    };
    SheetError::new(
        "sheet.unread",
        format!("the text {en} cannot be read as an answer; act on it, and clear that cell"),
        format!("{zh}的文字无法作为回答读取；请处理后清空该单元格"),
    )
}

fn lists(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|listed| listed == word)
}

/// Chinese words count inside others.
fn mentions(text: &str, list: &str) -> bool {
    let text = medveil_deid_core::cell::text(text).to_lowercase().replace(['\'', '’'], "");
    text.split(|c: char| !c.is_alphabetic()).any(|word| lists(list, word))
        || list.split_whitespace().any(|word| !word.is_ascii() && text.contains(word))
}

const DASHES: [char; 6] = ['-', '–', '—', '/', '×', '✗'];
const UNKNOWN: &str = "unknown donotknow dontknow idonotknow idontknow idk notknown noidea unsure \
    notsure unclear tbd tbc tba todo pending open unconfirmed notconfirmed tobeconfirmed \
    不清楚 不知道 不确定 不详 未知 待确认 待定 待核实 待查 未确认 存疑";
const NEGATIVE: &str = "no n na none nobody null nil nan false 0 否 不 无 暂无 没有";
const AFFIRMATIVE: &str = "yes ok okay true done right correct confirmed checked xx xxx ditto \
    是 对 好 行 空 略 可以 正确 同意 同上 通过 无误";
const OBJECTIONS: &str = "not dont never cannot cant remove removed delete drop exclude withhold \
    wrong except 不 勿 禁止 删 去掉 除外 有误";
const HEDGES: &str = "no nope maybe perhaps probably unsure uncertain unclear unknown doubt dunno \
    ask check verify confirm review query later wait waiting awaiting pending hold skip tbd tbc \
    todo please needs need if but only is this above below note notes comment sensitive keep \
    reject rejected declined refused unverified unchecked incorrect \
    待 未 否 没 无法 疑 请 问 需 暂 错 稍后 可能 确认 核实 再议 备注 敏感 发布 拒绝 保留";
