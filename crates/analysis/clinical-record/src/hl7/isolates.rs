//! Finds the organism and the specimen of a susceptibility test, which OBR-26 need not repeat.

use super::orders::OrderNumbers;
use super::segment::{Segment, component};
use super::{Draft, MessageReader};
use crate::State;

/// A result in words, which a later order may follow up.
pub(super) struct Finding {
    pub(super) draft: usize,
    /// OBX-3 and OBX-4.
    pub(super) test: String,
    pub(super) sub_id: String,
    pub(super) name: String,
    pub(super) specimen: String,
}

impl MessageReader {
    /// The finding that `link`, an order's OBR-26, names in its parent order or its own message.
    pub(super) fn parent_finding(
        &self,
        link: &[String],
        request: &mut Segment<'_>,
        own: &OrderNumbers,
    ) -> Option<&Finding> {
        let parent = OrderNumbers::read_parent(request, 29);
        let test = component(link, 1).split('&').next().filter(|test| !test.is_empty())?;
        self.findings.iter().rev().find(|finding| {
            let draft = &self.drafts[finding.draft];
            let is_in_parent = match parent.best() {
                Some(_) => draft.numbers.matches(&parent),
                None => draft.message == self.number || draft.numbers.matches(own),
            };
            is_in_parent && finding.test == test && finding.sub_id == component(link, 2)
        })
    }
}

/// An isolate that was reported in error takes its susceptibilities with it.
pub(super) fn withdraw_with_cultures(drafts: &mut [Draft]) {
    for at in 0..drafts.len() {
        let state = drafts[at].isolate.and_then(|isolate| drafts[isolate].state);
        if matches!(state, Some(State::Cancelled | State::EnteredInError)) {
            drafts[at].state = state;
        }
    }
}
