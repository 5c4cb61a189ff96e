//! Selects the passages that the model must label. Most of a note is everyday or medical words.

use std::ops::Range;

use medveil_identifiers::name;

use crate::Finding;
use crate::terms::{ANY_NAME, Classes, EVERYDAY, FACILITY, MEDICAL, PLACE, STREET};
use crate::token::{Sort, Token};
use crate::vocabulary::{Class, RARE_SURNAME, Vocabulary};

/// Features look this many tokens to each side.
pub(super) const REACH: usize = 3;

/// The ranges of tokens around those that may be part of an identifier, in order and apart. What
/// `patterns` have found needs no second look.
pub(super) fn passages(
    text: &str,
    tokens: &[Token],
    classes: &[Classes],
    patterns: &[Finding],
) -> Vec<Range<usize>> {
    let mut passages: Vec<Range<usize>> = Vec::new();
    let (mut at, mut row) = (0, Vec::new());
    for run in tokens.chunk_by(|a, b| a.sort == Sort::Han && b.sort == Sort::Han) {
        let (word, class) = (&text[run[0].start..run[0].end], classes[at]);
        let pattern =
            patterns.get(patterns.partition_point(|found| found.end < run[run.len() - 1].end));
        let is_candidate = match run[0].sort {
            _ if pattern.is_some_and(|found| found.start <= run[0].start) => false,
            Sort::Han => {
                row.clear();
                row.extend(run.iter().filter_map(|token| text[token.start..].chars().next()));
                may_have_name(&row)
            }
            Sort::Digits => begins_long_number(&tokens[at..]),
            Sort::Word if word.starts_with(char::is_lowercase) => {
                word.len() > 2
                    && class & EVERYDAY == 0
                    && (class & MEDICAL == 0 || class & ANY_NAME != 0)
            }
            Sort::Word => {
                class & (EVERYDAY | MEDICAL) == 0 && word.len() > 1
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
            let is_stop =
                |token: &Token| matches!(&text[token.start..token.end], "，" | "。" | "；");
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
fn may_have_name(row: &[char]) -> bool {
    const ENDINGS: [char; 31] = [
        '省', '市', '县', '区', '镇', '乡', '村', '路', '街', '巷', '弄', '号', '楼', '幢', '栋',
        '室', '元', '司', '厂', '校', '学', '局', '店', '团', '园', '所', '站', '社', '银', '队',
        '某',
    ];
    let (vocabulary, mut covered) = (Vocabulary::get(), 0);
    for (at, &c) in row.iter().enumerate() {
        let (ideograph, next) = (vocabulary.ideograph(c), row.get(at + 1).copied());
        let next_class = next.map_or(0, name::given_class);
        let is_frequent_surname = (1..RARE_SURNAME).contains(&ideograph.surname);
        if ENDINGS.contains(&c)
            || matches!((c, next), ('医' | '生' | '健' | '老', Some('院')) | ('中', Some('心')))
            || is_frequent_surname && (1..=3).contains(&next_class)
            || name::is_transcribing(c) && next.is_some_and(name::is_transcribing)
        {
            return true;
        }
        if at < covered {
            continue;
        }
        let is_name = match vocabulary.words_at(row[at..].iter().copied(), false).last() {
            Some((length, word)) => {
                covered = at + length;
                matches!(word.class, Class::Proper | Class::Foreign)
                    || matches!(c, '老' | '小' | '阿')
                    || (is_frequent_surname || ideograph.is_in_compound) && !word.is_usual()
            }
            None => {
                ideograph.surname > 0 && (next.is_some() || c != '余')
                    || (1..=3).contains(&name::given_class(c)) && next_class > 0
            }
        };
        if is_name {
            return true;
        }
    }
    false
}
