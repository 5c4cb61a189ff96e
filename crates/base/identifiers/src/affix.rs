//! Compares the start or the end of a text with the words of a list.
//!
//! Most words do not match. One byte shows that without a call of `memcmp`, which would take most
//! of the time. It is the last byte, because many ideographs share their first.

/// Like [`str::strip_prefix`].
#[inline]
pub fn strip_prefix<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let may_match = text.as_bytes().get(..word.len())?.last() == word.as_bytes().last();
    if may_match { text.strip_prefix(word) } else { None }
}

/// Like [`str::strip_suffix`].
#[inline]
pub fn strip_suffix<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let may_match = word.is_empty() || text.as_bytes().last() == word.as_bytes().last();
    if may_match { text.strip_suffix(word) } else { None }
}

/// Like [`str::starts_with`].
#[inline]
pub fn starts_with(text: &str, word: &str) -> bool {
    strip_prefix(text, word).is_some()
}

/// Like [`str::ends_with`].
#[inline]
pub fn ends_with(text: &str, word: &str) -> bool {
    strip_suffix(text, word).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_equal_those_of_the_standard_library() {
        let texts = ["", "a", "ab", "ba", "aba", "医", "医生", "生", "先生", "医生a"];
        for (text, word) in texts.iter().flat_map(|text| texts.map(|word| (text, word))) {
            assert_eq!(strip_prefix(text, word), text.strip_prefix(word));
            assert_eq!(strip_suffix(text, word), text.strip_suffix(word));
        }
    }
}
