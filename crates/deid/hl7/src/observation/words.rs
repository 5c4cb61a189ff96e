//! Recognises textual results by a closed vocabulary, so that no unknown word is released.

use std::collections::HashSet;
use std::sync::LazyLock;

/// Longer texts are comments.
const MAX_BYTES: usize = 120;

/// Words that are also surnames or initials. They count only if the observation's name has one of
/// the words before them.
const AMBIGUOUS: [(&str, &str); 3] = [
    (
        "color colour appearance 颜色 外观",
        "amber black blue brown gray green grey orange pink red straw tan white 黄 红 白",
    ),
    ("abo group type 血型", "ab"),
    ("hemoglobin haemoglobin hb", "aa ac af as f fa fac fad fae fas fc fe fs fsa fsc sc ss"),
];

/// Observations whose results are fractions, which resemble a month and day: `2/14`.
const RATIOS: &str = "acuity cores grade nodes ratio score strength 淋巴结 评分 视力";

static VOCABULARY: LazyLock<HashSet<&str>> = LazyLock::new(|| {
    let lines = include_str!("words.txt").lines().filter(|line| !line.starts_with('#'));
    lines.flat_map(str::split_whitespace).collect()
});

/// Whether a text is a result of the observation with this name. Beside a listed word it may
/// repeat words of the name: `HIV negative`.
pub(super) fn is_result(text: &str, name: &str, has_unit: bool) -> bool {
    let is_allowed = |c: char| {
        c.is_alphabetic()
            || c.is_ascii_digit()
            || " <>=+-.,:;/()%*&^~≤≥±×（），。：＜＞＋－".contains(c)
    };
    if text.trim().is_empty() || text.len() > MAX_BYTES || !text.chars().all(is_allowed) {
        return false;
    }
    let text = text.to_lowercase();
    let is_listed = |word: &&str| {
        VOCABULARY.contains(*word)
            || !word.is_ascii() && is_compound(word)
            || AMBIGUOUS.iter().any(|(names, answers)| {
                answers.split(' ').any(|answer| answer == *word) && has_any(name, names)
            })
    };
    let terms = text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty());
    let (listed, others): (Vec<_>, Vec<_>) = terms.partition(is_listed);
    others.iter().all(|word| !listed.is_empty() && has_any(name, word))
        && are_measured(&text, name, has_unit || has_any(&text, "cfu copies ml"))
}

/// The runs of letters and digits.
pub(super) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty())
}

/// Whether a text has a word of a list. Chinese words count anywhere.
pub(super) fn has_any(text: &str, list: &str) -> bool {
    list.split(' ').any(|listed| {
        words(text).any(|word| word.eq_ignore_ascii_case(listed))
            || !listed.is_ascii() && text.contains(listed)
    })
}

/// Whether text without spaces is a series of listed words, each taken as long as possible.
fn is_compound(mut text: &str) -> bool {
    while !text.is_empty() {
        let is_word = |end: &usize| text.get(..*end).is_some_and(|w| VOCABULARY.contains(w));
        let Some(end) = (1..=text.len()).rev().find(is_word) else { return false };
        text = &text[end..];
    }
    true
}

/// Whether the numbers of a text form a quantity, range, titre or pressure. Dates and identifying
/// numbers have more parts, more digits or leading zeros.
fn are_measured(text: &str, name: &str, has_unit: bool) -> bool {
    let text = text.replace(",000", "000");
    let numbers: Vec<&str> = (text.split(|c: char| !c.is_ascii_digit() && c != '.'))
        .map(|number| number.trim_end_matches('.'))
        .filter(|number| !number.is_empty())
        .collect();
    let parse = |number: &&str| {
        let is_padded = matches!(number.as_bytes(), [b'0', b'0'..=b'9', ..]);
        number.parse::<f64>().ok().filter(|_| !is_padded)
    };
    let limit = if has_unit || text.starts_with(['<', '>']) { 1e9 } else { 1e3 };
    match numbers.iter().map(parse).collect::<Option<Vec<f64>>>().as_deref() {
        Some([]) => true,
        Some(&[number]) => number < limit || number < 1e5 && numbers[0].contains('.'),
        Some(&[_, titre]) if numbers[0] == "1" && text.contains("1:") => titre < 1e5,
        Some(&[first, second]) => {
            let is_day =
                first <= 31.0 && text.contains(&numbers.join("/")) && !has_any(name, RATIOS);
            first.max(second) < limit && !is_day
        }
        _ => false,
    }
}
