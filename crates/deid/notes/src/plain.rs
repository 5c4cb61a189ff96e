//! A text as a reader sees it. Word processors, web pages and terminals leave characters in a text
//! that would cut its names and numbers apart.

use std::borrow::Cow;
use std::ops::Range;

use medveil_identifiers::char_set::is_ordinary;

use crate::characters::simplify;
use crate::ocr;

/// A text with plain spaces for no-break spaces, and without separate accents, characters of no
/// width, and the colour codes of terminals.
pub(crate) struct Plain {
    pub(crate) text: String,
    /// In the order of the text.
    places: Vec<Place>,
}

/// A place at which the plain text and the original fall out of step.
struct Place {
    plain: usize,
    /// The invisible bytes of the original that stand there. An accent is a part of its letter.
    invisible: Range<usize>,
}

impl Plain {
    /// `None` if the text is plain already.
    pub(crate) fn of(text: &str) -> Option<Plain> {
        Plain::new(text, &[])
    }

    /// The same in simplified characters, and without the stray spaces of OCR.
    pub(crate) fn normalised(text: &str) -> Option<Plain> {
        let simple = simplify(text);
        Plain::new(&simple, &ocr::stray_spaces(text)).or(match simple {
            Cow::Owned(text) => Some(Plain { text, places: Vec::new() }),
            Cow::Borrowed(_) => None,
        })
    }

    fn new(text: &str, stray: &[usize]) -> Option<Plain> {
        let changes = |c| {
            !('\u{3000}'..'\u{fe00}').contains(&c)
                && (is_blank(c) || is_accent(c) || has_no_width(c) || c == ESCAPE)
        };
        let is_changed = !is_ordinary(text) && text.contains(changes);
        if stray.is_empty() && !is_changed {
            return None;
        }
        let mut plain = Plain { text: String::with_capacity(text.len()), places: Vec::new() };
        let (mut at, mut stray) = (0, stray.iter().peekable());
        while let Some(c) = text[at..].chars().next() {
            let colour = colour_code(&text[at..]);
            let mut end = at + colour.unwrap_or(c.len_utf8());
            if colour.is_some() || has_no_width(c) || stray.next_if_eq(&&at).is_some() {
                plain.leave_out(at..end);
            } else if is_blank(c) || is_accent(c) {
                plain.text.extend(is_blank(c).then_some(' '));
                plain.leave_out(end..end);
            } else {
                let rest = &text[end..stray.peek().map_or(text.len(), |next| **next)];
                end += rest.find(changes).unwrap_or(rest.len());
                plain.text.push_str(&text[at..end]);
            }
            at = end;
        }
        Some(plain)
    }

    fn leave_out(&mut self, invisible: Range<usize>) {
        match self.places.last_mut().filter(|last| last.plain == self.text.len()) {
            Some(last) if invisible.is_empty() => last.invisible = invisible,
            Some(last) => last.invisible.end = invisible.end,
            None => self.places.push(Place { plain: self.text.len(), invisible }),
        }
    }

    /// Where some bytes of the plain text stand in the original.
    pub(crate) fn original(&self, bytes: Range<usize>) -> Range<usize> {
        let place = |at: usize, is_end: bool| match self.places
            [..self.places.partition_point(|it| it.plain <= at)]
            .last()
        {
            Some(place) if is_end && place.plain == at => place.invisible.start,
            Some(place) => place.invisible.end + (at - place.plain),
            None => at,
        };
        place(bytes.start, false)..place(bytes.end, true)
    }
}

const ESCAPE: char = '\u{1b}';

fn is_blank(c: char) -> bool {
    matches!(c, '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}')
}

fn is_accent(c: char) -> bool {
    matches!(c, '\u{300}'..='\u{36f}')
}

/// Soft hyphens, joiners, marks of direction and byte order.
fn has_no_width(c: char) -> bool {
    matches!(c, '\u{ad}' | '\u{2060}' | '\u{feff}')
        || matches!(c, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}')
}

/// The length of the colour code with which a text begins: `ESC[1;32m`.
fn colour_code(text: &str) -> Option<usize> {
    let numbers = text.strip_prefix(ESCAPE)?.strip_prefix('[')?;
    let rest = numbers.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';');
    Some(text.len() - rest.strip_prefix('m')?.len())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use crate::{Cleaner, Kind, Known, Tags};

    fn cleaned(text: &str) -> String {
        let mut out = String::new();
        Cleaner::default().clean(text, &[], &Tags, &mut out);
        out
    }

    #[test]
    fn what_a_reader_does_not_see_hides_no_name_or_number() {
        assert_eq!(
            cleaned("Mrs.\u{a0}Novak\u{a0}was seen, phone 617\u{a0}555\u{a0}0134."),
            "Mrs.\u{a0}[person-name]\u{a0}was seen, phone [phone]."
        );
        assert_eq!(
            cleaned("Mrs. Mu\u{308}ller came with Mr. Jose\u{301}."),
            "Mrs. [person-name] came with Mr. [person-name]."
        );
        assert_eq!(
            cleaned("Mrs. \u{1b}[1;32mNo\u{ad}vak\u{1b}[0m was seen."),
            "Mrs. \u{1b}[1;32m[person-name]\u{1b}[0m was seen."
        );
        assert_eq!(cleaned("电话138\u{200b}12345678。"), "电话[电话号码]。");
    }

    #[test]
    fn a_known_name_is_found_where_only_an_invisible_character_sets_it_apart() {
        let known = Known::new([(Kind::PersonName, "Wren")]);
        assert_eq!(Cleaner::default().find("with\u{200b}wren today", &[&known])[0].start, 7);
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: proptest::test_runner::RngSeed::Fixed(1),
            ..ProptestConfig::default()
        })]

        #[test]
        fn each_letter_is_found_again(text in "(a|张|\u{a0}|\u{301}|\u{200b}|\u{1b}\\[m)*") {
            let Some(plain) = super::Plain::of(&text) else { return Ok(()) };
            let mut before = 0;
            for (at, c) in plain.text.char_indices() {
                let bytes = plain.original(at..at + c.len_utf8());
                let expected = if c == ' ' { '\u{a0}' } else { c };
                prop_assert!(before <= bytes.start && text[bytes.clone()].starts_with(expected));
                before = bytes.end;
            }
        }
    }
}
