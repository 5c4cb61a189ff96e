//! Selects the passages that the model must label. Most of a note is everyday or medical words.

use std::ops::Range;

use medveil_identifiers::char_set::CharSet;

use crate::Finding;
use crate::terms::{ANY_NAME, Classes, EVERYDAY, FACILITY, MEDICAL, PLACE, STREET};
use crate::token::{Sort, Token};
use crate::vocabulary::{Class, Ideograph, RARE_SURNAME, Vocabulary};

/// Features look this many tokens to each side.
pub(super) const REACH: usize = 3;

/// The ranges of tokens around those that may be part of an identifier, in order and apart. What
/// `patterns` have found needs no second look.
pub(super) fn passages(
    tokens: &[Token],
    classes: &[Classes],
    mut patterns: &[Finding],
) -> Vec<Range<usize>> {
    let mut passages: Vec<Range<usize>> = Vec::new();
    let mut at = 0;
    for run in tokens.chunk_by(|a, b| a.sort == Sort::Han && b.sort == Sort::Han) {
        let (length, class) = (run[0].end - run[0].start, classes[at]);
        while patterns.first().is_some_and(|found| found.end < run[run.len() - 1].end) {
            patterns = &patterns[1..];
        }
        let is_candidate = match run[0].sort {
            _ if patterns.first().is_some_and(|found| found.start <= run[0].start) => false,
            Sort::Han => may_have_name(run),
            Sort::Digits => begins_long_number(&tokens[at..]),
            Sort::Word if run[0].first.is_lowercase() => {
                length > 2
                    && class & EVERYDAY == 0
                    && (class & MEDICAL == 0 || class & ANY_NAME != 0)
            }
            Sort::Word => {
                class & (EVERYDAY | MEDICAL) == 0 && length > 1
                    || class & (ANY_NAME | PLACE | STREET | FACILITY) != 0
                    || at > 0 && tokens[at - 1].sort == Sort::Word && class & MEDICAL == 0
            }
            Sort::Mark | Sort::Line => false,
        };
        if is_candidate {
            // A row of ideographs is labelled whole or not at all.
            let is_latin = |token: &&Token| token.sort != Sort::Han;
            let start = at - tokens[..at].iter().rev().take(REACH).take_while(is_latin).count();
            let after = at + run.len();
            let end = after + tokens[after..].iter().take(2 * REACH).take_while(is_latin).count();
            // No identifier goes on across a Chinese comma or full stop.
            let is_stop = |token: &Token| matches!(token.first, '，' | '。' | '；');
            let is_apart = |last: &Range<usize>| last.end <= at && is_stop(&tokens[last.end - 1]);
            match passages.last_mut().filter(|last| start <= last.end + REACH && !is_apart(last)) {
                Some(last) => last.end = end,
                None => passages.push(start.max(passages.last().map_or(0, |last| last.end))..end),
            }
        }
        at += run.len();
    }
    passages
}

/// Whether groups of digits have the length of a telephone number.
fn begins_long_number(tokens: &[Token]) -> bool {
    let number =
        tokens.iter().take(7).take_while(|next| matches!(next.sort, Sort::Digits | Sort::Mark));
    number.filter(|next| next.sort == Sort::Digits).map(|next| next.end - next.start).sum::<usize>()
        >= 7
}

/// Reads a row by its longest words, and looks for a surname, a proper noun, characters of names
/// outside any word, or the ending of a place or an organisation.
fn may_have_name(row: &[Token]) -> bool {
    static ENDINGS: CharSet =
        CharSet::of("省市县区镇乡村路街巷弄号楼幢栋室元司厂校学局店团园所站社银队某");
    let vocabulary = Vocabulary::get();
    let is_frequent_surname =
        |ideograph: &Ideograph| (1..RARE_SURNAME).contains(&ideograph.surname);

    // Pairs of characters decide many rows. `&` and `|` avoid branches that cannot be predicted.
    let (mut previous, mut follows_surname, mut follows_sound) = (' ', false, false);
    for &Token { first: c, .. } in row {
        let ideograph = vocabulary.ideograph(c);
        let is_name = ENDINGS.contains(c)
            | follows_surname & (1..=3).contains(&ideograph.given_class)
            | follows_sound & ideograph.is_transcribing;
        if is_name || matches!((c, previous), ('院', '医' | '生' | '健' | '老') | ('心', '中'))
        {
            return true;
        }
        (previous, follows_surname, follows_sound) =
            (c, is_frequent_surname(ideograph), ideograph.is_transcribing);
    }

    let mut rest = row;
    while let Some(&Token { first: c, .. }) = rest.first() {
        let ideograph = vocabulary.ideograph(c);
        let is_name = match vocabulary.longest_word(rest.iter().map(|token| token.first)) {
            Some((length, word)) => {
                rest = &rest[length..];
                matches!(word.class, Class::Proper | Class::Foreign)
                    || matches!(c, '老' | '小' | '阿')
                    || (is_frequent_surname(ideograph) || ideograph.is_in_compound)
                        && !word.is_usual()
            }
            None => {
                rest = &rest[1..];
                let next = rest.first().map(|token| vocabulary.ideograph(token.first));
                ideograph.surname > 0 && (next.is_some() || c != '余')
                    || (1..=3).contains(&ideograph.given_class)
                        && next.is_some_and(|it| it.given_class > 0)
            }
        };
        if is_name {
            return true;
        }
    }
    false
}
