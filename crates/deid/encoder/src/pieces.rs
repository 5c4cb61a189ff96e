//! The pieces into which a text is cut (WordPiece): ideographs, marks, and parts of words.

use std::collections::HashMap;

use unicode_normalization::UnicodeNormalization;

/// A piece of a text that the model has a vector for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Piece {
    /// Its first byte.
    pub start: usize,
    /// The byte behind its last one.
    pub end: usize,
    /// Its line in the vocabulary, from 0.
    pub id: usize,
}

/// The pieces that a model knows.
pub(crate) struct Vocabulary {
    ids: HashMap<String, usize>,
    /// The piece that stands for all others.
    unknown: usize,
    /// The pieces before and behind each text.
    pub(crate) frame: [usize; 2],
}

/// A longer run of letters or digits is one unknown piece.
const LONGEST_WORD: usize = 24;

impl Vocabulary {
    /// Reads `vocab.txt`, which has one piece a line. `None` if a special piece is missing.
    pub(crate) fn read(text: &str) -> Option<Vocabulary> {
        let ids: HashMap<String, usize> = text.lines().map(str::to_owned).zip(0..).collect();
        let id = |piece: &str| ids.get(piece).copied();
        Some(Vocabulary { unknown: id("[UNK]")?, frame: [id("[CLS]")?, id("[SEP]")?], ids })
    }

    /// Cuts a text. Blanks are in no piece. The model knows no lines, so one that ends in a letter
    /// or digit gets a full stop.
    pub(crate) fn pieces(&self, text: &str) -> Vec<Piece> {
        let ends_line = |at: usize, c: char| {
            matches!(c, '\n' | '\r')
                && text[..at].trim_end_matches([' ', '\t']).ends_with(char::is_alphanumeric)
        };
        let read = |(at, c)| (at, if ends_line(at, c) { '。' } else { plain(c) });
        self.cut(text, text.char_indices().map(read).collect(), |a, b| {
            is_letter(a) && is_letter(b) || a.is_ascii_digit() && b.is_ascii_digit()
        })
    }

    /// Cuts a text for an English model. An uncased one knows neither capitals nor accents.
    pub(crate) fn western_pieces(&self, text: &str, is_uncased: bool) -> Vec<Piece> {
        let fold = |c: char| c.to_lowercase().nfd().next().filter(|_| is_uncased).unwrap_or(c);
        let is_in_word = |c: char| c.is_alphanumeric() && c < '\u{2e80}';
        let chars = text.char_indices().map(|(at, c)| (at, fold(c))).collect();
        self.cut(text, chars, |a, b| is_in_word(a) && is_in_word(b))
    }

    fn cut(
        &self,
        text: &str,
        chars: Vec<(usize, char)>,
        belong: impl Fn(char, char) -> bool,
    ) -> Vec<Piece> {
        let mut pieces = Vec::with_capacity(chars.len());
        let words = chars.chunk_by(|a, b| belong(a.1, b.1));
        for word in words.filter(|word| !word[0].1.is_whitespace()) {
            let piece = |part: &[(usize, char)], id| {
                let last = part[part.len() - 1].0;
                let end = last + text[last..].chars().next().map_or(0, char::len_utf8);
                Piece { start: part[0].0, end, id }
            };
            let (before, mut at) = (pieces.len(), 0);
            while at < word.len() {
                let known = (word.len() <= LONGEST_WORD).then(|| self.longest(word, at));
                let Some((end, id)) = known.flatten() else {
                    pieces.truncate(before);
                    pieces.push(piece(word, self.unknown));
                    break;
                };
                pieces.push(piece(&word[at..end], id));
                at = end;
            }
        }
        pieces
    }

    /// The end and the id of the longest piece at a place of a word.
    fn longest(&self, word: &[(usize, char)], at: usize) -> Option<(usize, usize)> {
        let mut piece = String::from(if at > 0 { "##" } else { "" });
        piece.extend(word[at..].iter().map(|(_, c)| c));
        (at + 1..=word.len()).rev().find_map(|end| {
            let id = self.ids.get(&piece);
            piece.pop();
            Some((end, *id?))
        })
    }
}

/// Whether a character is a Latin letter.
fn is_letter(c: char) -> bool {
    c.is_alphabetic() && c < '\u{250}'
}

/// A character as the Chinese vocabulary has it. That lacks capitals and curly quotation marks.
fn plain(c: char) -> char {
    match c {
        '“' | '”' => '"',
        '‘' | '’' => '\'',
        '—' | '―' | '–' => '-',
        '…' => '.',
        '０'..='９' | 'Ａ'..='Ｚ' | 'ａ'..='ｚ' => {
            char::from_u32(u32::from(c) - 0xfee0).unwrap_or(c).to_ascii_lowercase()
        }
        _ => c.to_ascii_lowercase(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_cut_into_their_longest_known_pieces() {
        let vocabulary = Vocabulary::read("[UNK]\n[CLS]\n[SEP]\n查\nc\nct\n##a\n12\n\"").unwrap();
        let text = "查 ＣＴA12“肺 ctx";
        let pieces = vocabulary.pieces(text);
        let pieces: Vec<_> = pieces.iter().map(|it| (&text[it.start..it.end], it.id)).collect();
        let expected =
            [("查", 3), ("ＣＴ", 5), ("A", 6), ("12", 7), ("“", 8), ("肺", 0), ("ctx", 0)];
        assert_eq!(pieces, expected);
        assert_eq!(vocabulary.pieces("查 \r\n\r\n查。\n").len(), 4);
        assert_eq!(vocabulary.pieces(&"c".repeat(100_000)).len(), 1);
    }
}
