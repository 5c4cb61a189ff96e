//! Recent short texts in which nothing was found. Templates and pick lists repeat whole notes.

use std::cell::RefCell;
use std::collections::HashMap;

use foldhash::fast::RandomState;
use medveil_identifiers::kind_set::KindSet;

use super::Scope;

/// Everything besides the text on which the built-in model's findings depend.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Setting {
    pub(super) caution: u8,
    pub(super) kept: KindSet,
    pub(super) demographics: KindSet,
    pub(super) scope: Scope,
}

/// Together these bound the memory to about two megabytes a thread.
const MAX_TEXTS: usize = 14_000;
pub(super) const MAX_BYTES: usize = 96;

thread_local! {
    static RECENT: RefCell<HashMap<Box<str>, Setting, RandomState>> = RefCell::default();
}

pub(super) fn contains(text: &str, setting: Setting) -> bool {
    RECENT.with_borrow(|recent| recent.get(text) == Some(&setting))
}

pub(super) fn insert(text: &str, setting: Setting) {
    RECENT.with_borrow_mut(|recent| {
        if recent.len() >= MAX_TEXTS {
            recent.clear();
        }
        recent.insert(text.into(), setting);
    });
}
