//! Remembers objects and lists that recur byte for byte, such as codings and units, so that they
//! are read only once.
//!
//! An object or list ends where its brackets close. So bytes that begin with a known text are read
//! in the same way to the same end, if the automaton is in the same state and no deeper. Each text
//! is remembered with the [`Trace`] of its reading, which the walk repeats. This only saves time
//! and never changes an outcome.
//!
//! The end of a new text is not known before it is read. So a text is looked up by eight bytes at
//! two places: the first and the last place where texts of this state were seen to differ. If
//! hardly anything recurs, the search pauses for a while.

use crate::walk::Trace;

/// The texts that were met in one state.
#[derive(Debug, Default)]
pub(super) struct KnownTexts {
    /// The two places where texts were seen to differ, counted from the start of the text.
    windows: [usize; 2],
    /// A text is in its own slot or in the neighbouring one.
    slots: Vec<Option<Box<KnownText>>>,
    /// Rises with each text that is found and falls with each that is not.
    credit: i32,
    /// The number of texts that are still skipped without a search.
    rest: u32,
}

/// A text that was read before.
#[derive(Clone, Debug, Default)]
struct KnownText {
    words: u64,
    /// The deepest nesting at which the text was found valid.
    depth: u32,
    bytes: Vec<u8>,
    trace: Trace,
}

/// The number of remembered texts per state; a power of two.
const SLOTS: usize = 256;

/// The lengths of texts that are remembered, in bytes.
const SHORTEST: usize = 12;
const LONGEST: usize = 512;

/// The credit is used up when texts are missed more than twice as often as found.
const CREDIT: i32 = 64;
const REST: u32 = 4096;

impl KnownTexts {
    /// The end and the trace of the text that begins at `at`, if it is remembered.
    #[inline]
    pub(super) fn find(&mut self, bytes: &[u8], at: usize, depth: u32) -> Option<(usize, &Trace)> {
        if self.rest > 0 {
            self.rest -= 1;
            return None;
        }
        if self.slots.is_empty() {
            return None;
        }
        let words = self.words(bytes, at);
        if let Some(text) = with_words(&self.slots, words)
            && depth <= text.depth
            && bytes.get(at..).is_some_and(|rest| rest.starts_with(&text.bytes))
        {
            self.credit = CREDIT.min(self.credit + 2);
            return Some((at + text.bytes.len(), &text.trace));
        }
        self.credit -= 1;
        if self.credit < -CREDIT {
            (self.credit, self.rest) = (0, REST);
        }
        None
    }

    /// Remembers the text from `at` to `end`, whose trace `record` writes. Returns the bytes of
    /// memory that this newly took.
    #[inline]
    pub(super) fn remember(
        &mut self,
        bytes: &[u8],
        at: usize,
        end: usize,
        depth: u32,
        record: impl FnOnce(&mut Trace),
    ) -> usize {
        if self.rest > 0 || !(SHORTEST..=LONGEST).contains(&(end - at)) {
            return 0;
        }
        let mut taken = 0;
        if self.slots.is_empty() {
            self.slots.resize(SLOTS, None);
            taken += size_of_val(&self.slots[..]);
        }
        let found = &bytes[at..end];
        if let Some(text) = with_words(&self.slots, self.words(bytes, at))
            && text.bytes != found
        {
            // The two texts are equal at these places, so a place where they differ is added.
            let same = text.bytes.iter().zip(found).take_while(|(a, b)| a == b).count();
            let windows = match self.windows {
                // All texts begin with the same bracket, so they never differ at 0.
                [0, 0] => [same, same],
                [first, last] => [first.min(same), last.max(same)],
            };
            if windows != self.windows {
                self.windows = windows;
                self.slots.fill(None);
            }
        }
        let words = self.words(bytes, at);
        self.slots.swap(place(words), place(words) ^ 1);
        let slot = &mut self.slots[place(words)];
        let before = slot.as_deref().map_or(0, KnownText::size);
        let text = slot.get_or_insert_default();
        (text.words, text.depth) = (words, depth);
        found.clone_into(&mut text.bytes);
        text.trace.clear();
        record(&mut text.trace);
        taken + text.size() - before
    }

    #[inline]
    fn words(&self, bytes: &[u8], at: usize) -> u64 {
        let word = |window: usize| {
            let eight = bytes.get(at + window..at + window + 8);
            eight.map_or(0, |eight| u64::from_le_bytes(eight.try_into().expect("eight bytes")))
        };
        word(self.windows[0]) ^ word(self.windows[1]).rotate_left(29)
    }
}

impl KnownText {
    fn size(&self) -> usize {
        size_of::<Self>() + self.bytes.capacity() + self.trace.size()
    }
}

#[inline]
fn with_words(slots: &[Option<Box<KnownText>>], words: u64) -> Option<&KnownText> {
    let text = |place: usize| slots[place].as_deref().filter(|text| text.words == words);
    text(place(words)).or_else(|| text(place(words) ^ 1))
}

#[inline]
fn place(words: u64) -> usize {
    (words.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as usize % SLOTS
}

#[cfg(test)]
mod tests {
    use super::*;

    impl KnownTexts {
        fn end(&mut self, bytes: &[u8], at: usize, depth: u32) -> Option<usize> {
            self.find(bytes, at, depth).map(|(end, _)| end)
        }
    }

    fn coding(code: usize) -> String {
        format!(r#"{{"system":"http://loinc.org","code":"{code}","display":"glucose"}}"#)
    }

    #[test]
    fn what_was_remembered_is_found_wherever_it_stands() {
        let (text, mut recurring) = (coding(1), KnownTexts::default());
        let within = |before: &str, after: &str| format!("{before}{text}{after}").into_bytes();
        let met = within("x", ",\"subject\":1");
        assert_eq!(recurring.end(&met, 1, 3), None);
        recurring.remember(&met, 1, 1 + text.len(), 3, |_| ());
        assert_eq!(recurring.end(&within("", "]"), 0, 3), Some(text.len()));
        assert_eq!(recurring.end(&within("[1,", ""), 3, 2), Some(3 + text.len()));
        // A deeper text could exceed the limit of nesting.
        assert_eq!(recurring.end(&met, 1, 4), None);
        let other = coding(2);
        assert_eq!(recurring.end(other.as_bytes(), 0, 3), None);
        assert_eq!(recurring.end(&text.as_bytes()[..text.len() - 1], 0, 3), None);
    }

    #[test]
    fn texts_that_differ_anywhere_are_told_apart() {
        let mut recurring = KnownTexts::default();
        let mut found = 0;
        for n in 0..2000 {
            let text = coding(n % 40);
            match recurring.end(text.as_bytes(), 0, 1) {
                Some(end) => {
                    assert_eq!(end, text.len());
                    found += 1;
                }
                None => {
                    recurring.remember(text.as_bytes(), 0, text.len(), 1, |_| ());
                }
            }
        }
        assert!(found > 1000, "{found}");
    }

    #[test]
    fn nothing_is_found_where_nothing_was_remembered_even_beyond_the_end() {
        let mut recurring = KnownTexts::default();
        for at in 0..3 {
            assert_eq!(recurring.end(b"{}", at, 0), None);
        }
        recurring.remember(b"{}", 0, 2, 5, |_| ());
        assert_eq!(recurring.end(b"{}", 0, 0), None);
    }

    #[test]
    fn looking_stops_where_nothing_recurs_and_starts_again() {
        let mut recurring = KnownTexts::default();
        let (mut n, mut rested) = (0, 0);
        while rested < 2 {
            let text = coding(n);
            let before = recurring.rest;
            assert_eq!(recurring.end(text.as_bytes(), 0, 1), None);
            recurring.remember(text.as_bytes(), 0, text.len(), 1, |_| ());
            rested += u32::from(before == 0 && recurring.rest == REST);
            n += 1;
        }
        assert!(n > REST as usize);
    }
}
