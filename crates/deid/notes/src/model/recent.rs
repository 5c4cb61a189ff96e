//! The guesses about recent short passages. The notes of one hospital repeat their phrases.

use std::cell::RefCell;
use std::collections::HashMap;
use std::ops::Range;

use foldhash::fast::RandomState;

use super::Guess;

/// Everything besides the text on which the built-in model's guesses depend.
#[derive(PartialEq)]
pub(super) struct Setting {
    pub(super) labelled: Range<usize>,
    pub(super) begins_text: bool,
    pub(super) caution: i16,
}

type Recent = HashMap<Box<str>, (Setting, Vec<Guess>), RandomState>;

/// Together these bound the memory to a few megabytes a thread.
const MAX_PASSAGES: usize = 14_000;
const MAX_BYTES: usize = 96;

/// The result of `guess`, which is not called if the passage was seen recently.
pub(super) fn or_else(
    passage: &str,
    setting: Setting,
    guess: impl FnOnce() -> Vec<Guess>,
) -> Vec<Guess> {
    thread_local! {
        static RECENT: RefCell<Recent> = RefCell::default();
    }
    if passage.len() > MAX_BYTES {
        return guess();
    }
    RECENT.with_borrow_mut(|recent| {
        if let Some((_, guesses)) = recent.get(passage).filter(|(earlier, _)| *earlier == setting) {
            return guesses.clone();
        }
        if recent.len() >= MAX_PASSAGES {
            recent.clear();
        }
        let guesses = guess();
        recent.insert(passage.into(), (setting, guesses.clone()));
        guesses
    })
}
