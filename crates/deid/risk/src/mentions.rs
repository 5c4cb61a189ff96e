//! Finds demographics in the opening of a note, as in "a 63-year-old married farmer".

use medveil_anonymity::fingerprint::{SEED, push};
use medveil_deid_core::detect::without_age_thresholds;

/// The number of characters that are read. Notes describe the patient first.
const OPENING: usize = 120;

/// The most words, or Chinese characters, of a value that is found.
const LONGEST: usize = 4;

/// The fingerprint under which a value is found in text, whatever its case.
pub(crate) fn fingerprint(value: &str) -> u32 {
    let value = value.trim();
    if value.bytes().any(|byte| byte.is_ascii_uppercase()) {
        push(SEED, &value.to_ascii_lowercase()) as u32
    } else {
        push(SEED, value) as u32
    }
}

/// The start of a text, in lower case.
pub(crate) fn opening(text: &str) -> String {
    let end = text.char_indices().nth(OPENING).map_or(text.len(), |(at, _)| at);
    text[..end].to_ascii_lowercase()
}

/// Passes the [`fingerprint`] of each short phrase of an [`opening`] to `each`.
pub(crate) fn each_phrase(text: &str, mut each: impl FnMut(u32)) {
    // The starts of the last words, the latest first.
    let (mut starts, mut count, mut rest) = ([0; LONGEST], 0, text);
    while let Some(first) = rest.chars().next() {
        let length = if first.is_ascii_alphabetic() {
            rest.bytes().take_while(u8::is_ascii_alphabetic).count()
        } else {
            first.len_utf8()
        };
        let start = text.len() - rest.len();
        rest = &rest[length..];
        // The first test saves most searches of Unicode's tables.
        if matches!(first, '一'..='\u{9fff}') || first.is_alphabetic() {
            starts.copy_within(..LONGEST - 1, 1);
            (starts[0], count) = (start, LONGEST.min(count + 1));
            let phrases = starts[..count].iter().map(|from| &text[*from..start + length]);
            phrases
                .filter(|phrase| is_distinct(phrase))
                .for_each(|phrase| each(push(SEED, phrase) as u32));
        } else if first != ' ' {
            count = 0;
        }
    }
}

/// Whether an [`opening`] states an age.
pub(crate) fn has_age(text: &str) -> bool {
    let pairs = text.as_bytes().windows(2).enumerate();
    let digits = pairs.filter(|(_, pair)| pair[0].is_ascii_digit() && !pair[1].is_ascii_digit());
    digits.map(|(at, _)| &text[at + 1..]).any(is_unit_of_age)
}

/// Whether a text states an age without a unit, or in Chinese numerals: `aged 63`, `63M`, 男，63，.
pub(crate) fn has_informal_age(text: &str) -> bool {
    const LABELS: [&str; 7] = ["age", "aged", "age of", "年龄", "年齡", "现年", "享年"];
    const SEXES: [&str; 8] = ["男", "女", "男性", "女性", "[性别]", "male", "female", "[sex]"];
    let is_age = |(before, after): (&str, &str)| {
        let label = before.trim_end_matches([' ', ':', '：', '】', ',', '，', '、', '/']);
        let ends_with = |word: &&str| {
            label.split_at_checked(label.len().wrapping_sub(word.len())).is_some_and(
                |(rest, last)| {
                    last.eq_ignore_ascii_case(word)
                        && !rest.ends_with(|c: char| c.is_ascii_alphabetic())
                        && !rest.ends_with("estational ")
                },
            )
        };
        let closes =
            |rest: &str| rest.is_empty() || rest.starts_with([',', '，', '。', '、', ' ', '\n']);
        LABELS.iter().any(ends_with)
            || closes(after) && SEXES.iter().any(ends_with)
            || label.is_empty() && after.strip_prefix(['M', 'F']).is_some_and(closes)
    };
    let mut at = 0;
    let mut numbers = std::iter::from_fn(|| {
        let start = at + text[at..].bytes().position(|byte| byte.is_ascii_digit())?;
        at = start + text[start..].bytes().take_while(u8::is_ascii_digit).count();
        Some((&text[..start], &text[at..]))
    });
    numbers.any(is_age)
        || text
            .match_indices('岁')
            .any(|(at, _)| text[..at].ends_with(|c| "一二两三四五六七八九十".contains(c)))
}

/// Whether all ages of a text are limits of scores or guidelines, such as 年龄≥65岁.
pub(crate) fn has_only_thresholds(text: &str) -> bool {
    let rest = without_age_thresholds(text);
    !has_age(&rest.to_ascii_lowercase()) && !has_informal_age(&rest)
}

/// Whether a pronoun, a title or an organ gives the patient's sex away.
pub(crate) fn implies_sex(text: &str) -> bool {
    const CHINESE: &str = "她 先生 女士 妻 丈夫 月经 绝经 妊娠 子宫 卵巢 前列腺 睾丸";
    const ENGLISH: &str = "he she his her mr mrs wife husband pregnant uterus ovary prostate";
    let mut words = text.split(|c: char| !c.is_ascii_alphabetic()).filter(|word| word.len() > 1);
    CHINESE.split(' ').any(|word| text.contains(word))
        || words.any(|word| ENGLISH.split(' ').any(|own| own.eq_ignore_ascii_case(word)))
}

/// Codes such as `F` and `无` occur in any text.
fn is_distinct(phrase: &str) -> bool {
    phrase.len() > 3 || phrase == "男" || phrase == "女"
}

fn is_unit_of_age(text: &str) -> bool {
    const UNITS: [&str; 9] =
        ["岁", "周岁", "歲", "year-old", "year old", "years old", "yo ", "y/o", "y.o"];
    let text = text.trim_start_matches([' ', '-']);
    UNITS.iter().any(|unit| text.starts_with(unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mentions(text: &str, value: &str) -> bool {
        let mut is_found = false;
        each_phrase(&opening(text), |phrase| is_found |= phrase == fingerprint(value));
        is_found
    }

    #[test]
    fn whole_words_and_chinese_phrases_are_found() {
        assert!(
            mentions("A retired Bus driver.", "bus Driver") && mentions("患者壮族，已婚", "壮族")
        );
        assert!(!mentions("She is unmarried.", "married") && !mentions("Vitamin F", "F"));
    }

    #[test]
    fn ages_are_told_from_durations() {
        let texts = ["A 63-Year-old man", "男，63岁", "Pain for 3 years. 不适10年。"];
        assert_eq!(texts.map(|text| has_age(&opening(text))), [true, true, false]);
        let informal = ["Aged 63.", "63M with pain", "[性别]，63，农民", "年龄：63", "六十三岁"];
        assert!(informal.into_iter().all(has_informal_age));
        let others = ["Stage 3", "Gestational age 32 weeks", "育有1男1女", "[年龄]岁，3天"];
        assert!(!others.into_iter().any(has_informal_age));
    }
}
