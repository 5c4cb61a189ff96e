//! Lists of words that announce, follow or end an identifier.
//!
//! `words/cues.txt` has each list under a heading such as `#unit`, with `_` for a space. A language
//! model wrote it from general knowledge.

use std::ops::Range;
use std::sync::{LazyLock, OnceLock};

use medveil_identifiers::char_set::{CharSet, bytes_until};

use crate::token::{Token, tokens};
use crate::trie::Trie;
use crate::{Finding, Kind, Reason};

/// A list of words. Those in Latin letters match only whole words, in any letter case.
pub(crate) struct Cues {
    heading: &'static str,
    forwards: OnceLock<Trie<()>>,
    /// The words, read from their ends.
    backwards: OnceLock<Trie<()>>,
}

/// Declares the lists with these headings.
macro_rules! cues {
    ($($name:ident),* $(,)?) => {
        $(static $name: $crate::cues::Cues = $crate::cues::Cues::new(stringify!($name));)*
    };
}
pub(crate) use cues;

impl Cues {
    pub(crate) const fn new(heading: &'static str) -> Cues {
        Cues { heading, forwards: OnceLock::new(), backwards: OnceLock::new() }
    }

    /// The text after the longest word with which it begins.
    pub(crate) fn strip_prefix<'a>(&self, text: &'a str) -> Option<&'a str> {
        let is_whole = |length| !splits_word(text, length);
        Some(&text[self.forwards().longest(text.chars(), is_whole)?.0..])
    }

    /// The text before the longest word with which it ends.
    pub(crate) fn strip_suffix<'a>(&self, text: &'a str) -> Option<&'a str> {
        let is_whole = |length| !splits_word(text, text.len() - length);
        Some(&text[..text.len() - self.backwards().longest(text.chars().rev(), is_whole)?.0])
    }

    #[inline]
    pub(crate) fn begins(&self, text: &str) -> bool {
        self.strip_prefix(text).is_some()
    }

    #[inline]
    pub(crate) fn ends(&self, text: &str) -> bool {
        self.strip_suffix(text).is_some()
    }

    pub(crate) fn contains(&self, word: &str) -> bool {
        self.strip_prefix(word) == Some("")
    }

    /// The offset of the first word in a text.
    pub(crate) fn find(&self, text: &str) -> Option<usize> {
        let trie = self.forwards();
        let mut starts = text.char_indices().filter(|(_, c)| trie.may_begin(*c)).map(|(at, _)| at);
        starts.find(|at| !splits_word(text, *at) && self.begins(&text[*at..]))
    }

    pub(crate) fn words(&self) -> impl Iterator<Item = String> {
        static SECTIONS: LazyLock<Vec<(&str, &str)>> = LazyLock::new(|| {
            let sections = include_str!("words/cues.txt")[1..].split("\n#");
            sections.filter_map(|section| section.split_once('\n')).collect()
        });
        let (_, words) = SECTIONS
            .iter()
            .find(|(heading, _)| heading.eq_ignore_ascii_case(self.heading))
            .expect("the file has each declared list");
        words.split_ascii_whitespace().map(|word| word.replace('_', " "))
    }

    #[inline]
    fn forwards(&self) -> &Trie<()> {
        self.forwards
            .get_or_init(|| Trie::new(&Vec::from_iter(self.words().map(|word| (word, ())))))
    }

    #[inline]
    fn backwards(&self) -> &Trie<()> {
        let reverse = |word: String| (String::from_iter(word.chars().rev()), ());
        self.backwards.get_or_init(|| Trie::new(&Vec::from_iter(self.words().map(reverse))))
    }

    /// `false` if no word ends with a character.
    #[inline]
    pub(crate) fn may_end(&self, c: char) -> bool {
        self.backwards().may_begin(c)
    }
}

/// Finds the words of several lists in one pass, each with its list's value.
pub(crate) struct Scanner<T> {
    trie: Trie<T>,
    /// A bit for the hash of the first token of each word. Most places need no look at the trie.
    starts: Box<[u64; 1 << 10]>,
}

impl<T: Copy> Scanner<T> {
    pub(crate) fn new(words: impl Iterator<Item = (String, T)>) -> Self {
        let (words, mut starts) = (Vec::from_iter(words), Box::new([0; 1 << 10]));
        let firsts = words.iter().filter_map(|(word, _)| Some(tokens(word).first()?.hash));
        for hash in firsts.chain([Token::MIXED]) {
            starts[usize::from(hash / 64)] |= 1 << (hash % 64);
        }
        Scanner { trie: Trie::new(&words), starts }
    }

    /// Visits the longest word at each place. The words may overlap.
    pub(crate) fn scan<'a>(&self, outline: &Outline<'a>, mut visit: impl FnMut(Phrase<'a>, T)) {
        let text = outline.text;
        let may_start = |hash: u16| self.starts[usize::from(hash / 64)] >> (hash % 64) & 1 == 1;
        for token in outline.tokens.iter().filter(|token| may_start(token.hash)) {
            for start in token.starts().filter(|at| text.is_char_boundary(*at)) {
                let is_whole = |length| !splits_word(text, start + length);
                if let Some((length, value)) = self.trie.longest(text[start..].chars(), is_whole)
                    && is_whole(0)
                {
                    visit(Phrase::new(text, start..start + length), value);
                }
            }
        }
    }
}

/// The places of a text at which rules begin. It is read once for all of them.
pub(crate) struct Outline<'a> {
    pub(crate) text: &'a str,
    pub(crate) tokens: &'a [Token],
    /// The runs of digits and of Chinese numerals.
    pub(crate) numbers: Vec<Phrase<'a>>,
}

impl<'a> Outline<'a> {
    pub(crate) fn new(text: &'a str, tokens: &'a [Token]) -> Self {
        let (mut numbers, mut end) = (Vec::new(), 0);
        // 〇 is a letter, so it may stand anywhere in a word.
        for token in tokens.iter().filter(|it| is_numeral(it.first) | (it.hash == Token::MIXED)) {
            if is_digit(token.first) {
                numbers.push(Phrase::new(text, token.start..token.end));
                continue;
            }
            end = end.max(token.start);
            while let Some(offset) = text.get(end..token.end).and_then(|it| it.find(is_numeral)) {
                let start = end + offset;
                end = start
                    + leading(&text[start..], usize::MAX, |c| is_numeral(c) && !is_digit(c)).len();
                numbers.push(Phrase::new(text, start..end));
            }
        }
        Outline { text, tokens, numbers }
    }

    /// Its [`digit_runs`].
    pub(crate) fn digit_runs(&self) -> impl Iterator<Item = Phrase<'a>> {
        self.numbers.iter().copied().filter(|number| number.as_str().starts_with(is_digit))
    }
}

/// A part of a text, with its surroundings.
#[derive(Clone, Copy)]
pub(crate) struct Phrase<'a> {
    pub(crate) text: &'a str,
    pub(crate) start: usize,
    pub(crate) end: usize,
}

impl<'a> Phrase<'a> {
    pub(crate) fn new(text: &'a str, Range { start, end }: Range<usize>) -> Self {
        Phrase { text, start, end }
    }

    #[inline]
    pub(crate) fn as_str(self) -> &'a str {
        &self.text[self.start..self.end]
    }

    #[inline]
    pub(crate) fn before(self) -> &'a str {
        &self.text[..self.start]
    }

    #[inline]
    pub(crate) fn after(self) -> &'a str {
        &self.text[self.end..]
    }

    /// The text before it, without the marks that set a value off from its label.
    pub(crate) fn label(self) -> &'a str {
        self.before().trim_end_matches(|c| OPENERS.contains(c))
    }

    /// The empty phrase at which the value of this label begins.
    pub(crate) fn value(self) -> Self {
        let start =
            self.text.len() - self.after().trim_start_matches(|c| OPENERS.contains(c)).len();
        Phrase { start, end: start, ..self }
    }

    /// Moves its start, so that only `before` precedes it.
    #[inline]
    pub(crate) fn preceded_by(self, before: &str) -> Self {
        Phrase { start: before.len(), ..self }
    }

    /// Moves its end, so that only `after` follows it.
    #[inline]
    pub(crate) fn followed_by(self, after: &str) -> Self {
        Phrase { end: self.text.len() - after.len(), ..self }
    }

    pub(crate) fn finding(self, kind: Kind) -> Finding {
        Finding { kind, start: self.start, end: self.end, reason: Reason::Context }
    }
}

/// Whether an offset lies between two Latin letters, or between two digits.
#[inline]
pub(crate) fn splits_word(text: &str, at: usize) -> bool {
    let Some(&[left, right]) = text.as_bytes().get(at.wrapping_sub(1)..at + 1) else {
        return false;
    };
    left.is_ascii_alphabetic() && right.is_ascii_alphabetic()
        || left.is_ascii_digit() && right.is_ascii_digit()
}

/// The first characters of a text that pass a test, but no more than `limit`.
#[inline]
pub(crate) fn leading(text: &str, limit: usize, test: impl Fn(char) -> bool) -> &str {
    let (mut chars, mut rest) = (text.chars(), text.len());
    for _ in 0..limit {
        if !chars.next().is_some_and(&test) {
            break;
        }
        rest = chars.as_str().len();
    }
    &text[..text.len() - rest]
}

/// The last such characters.
#[inline]
pub(crate) fn trailing(text: &str, limit: usize, test: impl Fn(char) -> bool) -> &str {
    let (mut chars, mut rest) = (text.chars(), text.len());
    for _ in 0..limit {
        if !chars.next_back().is_some_and(&test) {
            break;
        }
        rest = chars.as_str().len();
    }
    &text[rest..]
}

/// The runs of digits in a text.
pub(crate) fn digit_runs(text: &str) -> impl Iterator<Item = Phrase<'_>> {
    let mut end = 0;
    std::iter::from_fn(move || {
        loop {
            // Full-width digits begin with this byte.
            let start = end + bytes_until(&text.as_bytes()[end..], [b'0'..=b'9', 0xef..=0xef]);
            let first = text[start..].chars().next()?;
            end = start + first.len_utf8();
            if is_digit(first) {
                end += leading(&text[end..], usize::MAX, is_digit).len();
                return Some(Phrase { text, start, end });
            }
        }
    })
}

#[inline]
pub(crate) fn is_digit(c: char) -> bool {
    matches!(c, '0'..='9' | '０'..='９')
}

#[inline]
pub(crate) fn is_numeral(c: char) -> bool {
    static NUMERALS: CharSet =
        CharSet::of("0123456789０１２３４５６７８９一二两三四五六七八九十廿卅〇零");
    NUMERALS.contains(c)
}

static OPENERS: CharSet = CharSet::of("】 \t:：(（[【“\"");
