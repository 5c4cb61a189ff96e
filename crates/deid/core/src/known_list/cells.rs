//! Splits a typed line into cells, and a cell into phrases. People mix separators within one list.

use medveil_identifiers::name::{self, is_han};

use crate::cell;

/// The normalised cells of a line, without list numbers or bullets. A comma before a space belongs
/// to its cell: `Bell, Winter`. In Chinese without other separators, spaces separate cells.
pub(super) fn cells(line: &str) -> Vec<String> {
    let (is_chinese, has_quotes) =
        (line.contains(is_han), line.matches('"').count().is_multiple_of(2));
    let (mut cells, mut start, mut is_quoted, mut is_aside) = (Vec::new(), 0, false, false);
    for (at, c) in line.char_indices() {
        let end = at + c.len_utf8();
        is_quoted ^= has_quotes && c == '"';
        is_aside = (is_aside || c == '（') && c != '）';
        let separates = match c {
            '\t' | ';' | '|' => true,
            '，' | '；' => !is_aside,
            ',' => is_chinese || !line[end..].starts_with(' '),
            _ => false,
        };
        if separates && !is_quoted {
            cells.push(&line[start..at]);
            start = end;
        }
    }
    cells.push(&line[start..]);
    let clean = |text: &str| {
        let text = text.replace(|c| matches!(c, '"' | '^' | '①'..='⒛'), " ");
        // Several spaces align columns, except in Chinese, where they pad names too.
        let text = if is_chinese { text } else { text.trim().replace("  ", " / ") };
        without_marker(&cell::text(&text)).to_owned()
    };
    match cells[..] {
        [only] if is_chinese && !only.contains(['"', '、', '：', ':']) => {
            phrases(&clean(only)).iter().map(|cell| without_marker(cell).to_owned()).collect()
        }
        _ => cells.into_iter().map(clean).collect(),
    }
}

/// The text after `1.`, `(2)`, `三、` or a bullet.
fn without_marker(text: &str) -> &str {
    let text = text.trim_start_matches(|c: char| !c.is_alphanumeric() && !"([【<+".contains(c));
    let number = text.trim_start_matches(['(', '[', '【']);
    let rest = number
        .trim_start_matches(|c: char| c.is_ascii_digit() || "一二三四五六七八九十".contains(c));
    let digits = number[..number.len() - rest.len()].chars().count();
    let Some(entry) = rest.strip_prefix(['.', ')', ']', '】', '、', ':']) else { return text };
    // `10.0.0.1` and `(617) 555-0100` are entries themselves.
    let is_number = entry.trim_start().starts_with(|c: char| c.is_ascii_digit())
        && !rest.starts_with(". ")
        && !rest.starts_with('、');
    if (1..=3).contains(&digits) && !is_number { entry.trim_start() } else { text }
}

/// Splits a text at the spaces beside Chinese words. Padded names such as `高 峰` are joined.
pub(super) fn phrases(text: &str) -> Vec<String> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let leading = |word: &str| word.chars().take_while(|c| is_han(*c)).count();
    let is_single = |word: &str| leading(word) == 1 && !word.starts_with(['男', '女']);
    let (mut phrases, mut rest) = (Vec::new(), &words[..]);
    while let [first, others @ ..] = rest {
        let latin = rest.iter().take_while(|word| !word.contains(is_han)).count();
        let last = first.rsplit(|c| !is_han(c)).next().unwrap_or_default();
        let is_compound = || name::chinese_surname(&format!("{last}某")) == Some(last.len());
        let is_open = is_single(last) || last.len() == 6 && is_compound();
        let singles = others.iter().take(3).take_while(|word| is_single(word)).count();
        let taken = match others.first().map(|next| leading(next)) {
            Some(1) if is_open && singles == 2 => 3,
            Some(1 | 2) if is_open => 2,
            _ => latin.max(1),
        };
        phrases.push(rest[..taken].join(if latin > 0 { " " } else { "" }));
        rest = &rest[taken..];
    }
    phrases
}

/// The parts of a cell, each with whether it stands in brackets.
pub(super) fn parts(cell: &str) -> Vec<(String, bool)> {
    const OPEN: [char; 4] = ['(', '[', '<', '【'];
    const CLOSE: [char; 4] = [')', ']', '>', '】'];
    let dash = if cell.contains(is_han) && !has_number(cell) { "-" } else { " - " };
    let text = cell.replace(dash, ",").replace(" and ", ",");
    let (mut parts, mut is_aside) = (Vec::new(), false);
    let separates = |c: char| OPEN.contains(&c) || CLOSE.contains(&c) || ",:;/&、。".contains(c);
    for piece in text.split_inclusive(separates) {
        let found = phrases(piece.trim_end_matches(separates));
        parts.extend(found.into_iter().map(|phrase| (phrase, is_aside)));
        is_aside = (is_aside || piece.ends_with(OPEN)) && !piece.ends_with(CLOSE);
    }
    parts
}

/// The words of a phrase, and its numbers and e-mail addresses.
pub(super) fn words_and_numbers(phrase: &str) -> (String, String) {
    if phrase.contains(is_han) && has_number(phrase) {
        return phrase.chars().partition(|c| !c.is_ascii());
    }
    let (numbers, words): (Vec<_>, Vec<_>) = phrase.split(' ').partition(|word| has_number(word));
    // One to three digits before a name number the row.
    let is_row = |number: &str| number.len() <= 3 && phrase.starts_with(number);
    let is_numbered = matches!(numbers[..], [number] if is_row(number)) && words.len() == 1;
    (words.join(" "), if is_numbered { String::new() } else { numbers.join(" ") })
}

pub(super) fn has_number(text: &str) -> bool {
    text.contains(|c: char| c.is_ascii_digit() || c == '@')
}
