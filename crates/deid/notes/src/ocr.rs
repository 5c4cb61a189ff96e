//! Tells the spaces that OCR puts into Chinese text from those that separate the fields of a form.

use medveil_identifiers::name::is_han;

/// The offsets of the spaces that mean nothing, in order.
pub(crate) fn stray_spaces(text: &str) -> Vec<usize> {
    let (mut stray, mut start) = (Vec::new(), 0);
    let is_gap = |at: usize| text[..at].ends_with(is_han) && text[at + 1..].starts_with(is_han);
    if text.is_ascii() || !memchr::memchr_iter(b' ', text.as_bytes()).any(is_gap) {
        return stray;
    }
    for sentence in text.split_inclusive(['\n', '。']) {
        if is_scanned(sentence) {
            let spaces = single_spaces(sentence).filter(|(_, a, b)| !a.is_ascii() || !b.is_ascii());
            stray.extend(spaces.map(|(at, ..)| start + at));
        }
        start += sentence.len();
    }
    stray
}

/// Whether spaces cut the words of a sentence apart. In a form, they leave few single characters.
fn is_scanned(sentence: &str) -> bool {
    let gaps = single_spaces(sentence).filter(|(_, a, b)| is_han(*a) && is_han(*b)).count();
    let is_single = |run: &&str| run.chars().count() == 1 && !"男女岁无有是否".contains(*run);
    let singles = || sentence.split(' ').filter(|run| run.starts_with(is_han)).filter(is_single);
    let is_prose = || sentence.contains(['，', '。']) && !sentence.contains([':', '：']);
    gaps > 0 && (is_prose() || singles().count() >= 3)
}

/// Each space that stands alone, with its neighbours.
fn single_spaces(text: &str) -> impl Iterator<Item = (usize, char, char)> {
    text.match_indices(' ').filter_map(|(at, _)| {
        let (before, after) = (text[..at].chars().next_back()?, text[at + 1..].chars().next()?);
        (!before.is_whitespace() && !after.is_whitespace()).then_some((at, before, after))
    })
}
