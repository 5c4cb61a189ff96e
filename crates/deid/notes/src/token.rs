//! The tokens that the model reads: ideographs, words, runs of digits and marks.

use medveil_identifiers::name::is_han;

/// The sort of characters in a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sort {
    /// One ideograph.
    Han,
    /// Letters of a script that sets words apart, with apostrophes between them.
    Word,
    Digits,
    /// Any other character that can be seen.
    Mark,
    /// One or several line breaks.
    Line,
}

/// A piece of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Token {
    /// Its first byte.
    pub(crate) start: usize,
    /// The byte behind its last one.
    pub(crate) end: usize,
    /// The sort of its characters.
    pub(crate) sort: Sort,
}

/// The tokens of a text, in order. Blanks are none.
pub(crate) fn tokens(text: &str) -> Vec<Token> {
    let mut found = Vec::with_capacity(text.len() / 3 + 4);
    let mut chars = text.char_indices().peekable();
    while let Some((start, first)) = chars.next() {
        let sort = match first {
            '\n' | '\r' => Sort::Line,
            _ if first.is_whitespace() => continue,
            _ if is_han(first) => Sort::Han,
            '0'..='9' | '０'..='９' => Sort::Digits,
            // The lookup below is slow outside ASCII.
            '，' | '。' | '、' | '：' | '；' | '（' | '）' => Sort::Mark,
            _ if first.is_alphabetic() => Sort::Word,
            _ => Sort::Mark,
        };
        let mut end = start + first.len_utf8();
        while let Some((at, next)) = chars.peek().copied() {
            let goes_on = match sort {
                Sort::Han | Sort::Mark => false,
                Sort::Line => next.is_whitespace(),
                Sort::Digits => matches!(next, '0'..='9' | '０'..='９'),
                Sort::Word => {
                    !is_han(next) && next.is_alphabetic()
                        // Names such as O'Brien are one word, and Mary's is two.
                        || matches!(next, '\'' | '’') && continues(&text[at + next.len_utf8()..])
                }
            };
            if !goes_on {
                break;
            }
            end = at + next.len_utf8();
            chars.next();
        }
        found.push(Token { start, end, sort });
    }
    found
}

/// Whether two letters or more follow an apostrophe.
fn continues(after: &str) -> bool {
    after.chars().take_while(|c| c.is_alphabetic() && !is_han(*c)).nth(1).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_ideographs_digits_and_marks_are_tokens() {
        let text = "张伟, O'Brien's MRN12 \n\n ok";
        let pieces: Vec<&str> =
            tokens(text).iter().map(|token| &text[token.start..token.end]).collect();
        assert_eq!(pieces, ["张", "伟", ",", "O'Brien", "'", "s", "MRN", "12", "\n\n ", "ok"]);
    }
}
