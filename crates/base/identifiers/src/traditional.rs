//! Converts traditional Chinese characters to the simplified ones of the lists: 張 to 张, 電話 to
//! 电话.

use std::borrow::Cow;
use std::sync::OnceLock;

/// Replaces each character by its simplified form, if the lists use that form.
pub fn simplified(text: &str) -> Cow<'_, str> {
    let pairs = pairs();
    let simple = |c: char| match c {
        '\u{4e00}'..='\u{9fff}' => {
            pairs.binary_search_by_key(&c, |(old, _)| *old).map_or(c, |at| pairs[at].1)
        }
        _ => c,
    };
    match text.chars().any(|c| simple(c) != c) {
        true => Cow::Owned(text.chars().map(simple).collect()),
        false => Cow::Borrowed(text),
    }
}

/// Pairs of a traditional and a simplified character, sorted by the traditional one. They come from
/// the Unicode Unihan database (`kSimplifiedVariant`), and cover the simplified characters of the
/// lists.
fn pairs() -> &'static [(char, char)] {
    static PAIRS: OnceLock<Vec<(char, char)>> = OnceLock::new();
    PAIRS.get_or_init(|| {
        let mut chars = include_str!("words/traditional.txt").trim_end().chars();
        std::iter::from_fn(|| Some((chars.next()?, chars.next()?))).collect()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn traditional_characters_are_read_as_simplified_ones() {
        assert!(pairs().is_sorted());
        assert_eq!(simplified("張偉 電話 病歷號"), "张伟 电话 病历号");
        assert!(matches!(simplified("张伟"), Cow::Borrowed(_)));
    }
}
