//! Words for relatives, and titles, that are used for only one sex.

use crate::text;

/// Whether a text has a word such as `wife`, `Mr` or 儿子. It may be about another person.
pub fn has_gendered_word(value: &str) -> bool {
    let value = value.trim();
    let is_title = TITLES.split(' ').any(|title| title == value.trim_end_matches('.'));
    is_title
        || text::words(value).any(|word| match word.is_ascii() {
            true => is_english_relative(&word.to_ascii_lowercase()),
            false => is_chinese_relative(word),
        })
}

fn is_english_relative(word: &str) -> bool {
    let stem = word.trim_start_matches("step").trim_start_matches("grand");
    ENGLISH.split(' ').any(|relative| relative == stem)
}

/// A single character counts only alone or after a possessive: 酵母 is yeast.
fn is_chinese_relative(phrase: &str) -> bool {
    CHINESE.split(' ').any(|relative| phrase.contains(relative))
        || phrase
            .match_indices(|c| CHINESE_SHORT.contains(c))
            .any(|(at, relative)| relative == phrase || phrase[..at].ends_with(['之', '其']))
}

/// `MR` and `MS` are diseases.
const TITLES: &str = "Mr Mrs Ms Miss MRS MISS Sir Madam 先生 女士 小姐 太太";
const ENGLISH: &str = "wife husband widow widower housewife girlfriend boyfriend mother father mum \
    mom dad son daughter brother sister aunt uncle niece nephew";
const CHINESE: &str = "妻 丈夫 老婆 老公 女友 男友 主妇 母亲 母親 父亲 父親 妈 媽 爸 儿子 兒子 \
    女儿 女兒 长子 次子 长女 次女 哥哥 弟 姐 妹 爷 爺 奶奶 外公 婆婆 外婆 公公 祖父 祖母 岳父 岳母 \
    媳 婿 嫂 孙子 孙女 孫子 孫女 外孙 侄 甥 叔叔 伯父 伯母 舅 姨 姑姑 父子 父女 母子 母女";
const CHINESE_SHORT: &str = "夫父母子女兄";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relatives_and_titles_are_told_from_neutral_and_medical_words() {
        for word in ["Wife", "son-in-law", "granddaughter", "Mrs.", "儿子", "病例3之女", "母"]
        {
            assert!(has_gendered_word(word), "{word}");
        }
        for word in ["spouse", "Parkinson", "midwife", "MS", "配偶", "子女", "酵母", "离子"]
        {
            assert!(!has_gendered_word(word), "{word}");
        }
    }
}
