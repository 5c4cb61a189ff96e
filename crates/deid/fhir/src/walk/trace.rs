//! What the walk has noted about a [recurring](crate::recurring) object or list, so that it can be
//! noted again without reading it.

use super::{Entry, NONE, ValuePlace, Walker, offset};
use crate::automaton::StateId;
use crate::content::{Content, Item};

/// The notes on one value, as they stood in the record where it was read.
#[derive(Clone, Debug, Default)]
pub(crate) struct Trace {
    /// The entry of the value itself, and those inside it.
    entries: Vec<Entry>,
    /// The number that the first entry had.
    first: u32,
    items: Vec<Item>,
}

impl Trace {
    pub(crate) fn clear(&mut self) {
        self.entries.clear();
        self.items.clear();
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.items.is_empty()
    }

    /// The bytes that it has allocated.
    pub(crate) fn size(&self) -> usize {
        self.entries.capacity() * size_of::<Entry>() + self.items.capacity() * size_of::<Item>()
    }
}

/// How much a walk has noted.
#[derive(Clone, Copy)]
pub(super) struct Mark {
    entries: usize,
    items: usize,
    /// The notes that no trace holds.
    others: u64,
}

impl Walker<'_> {
    #[inline]
    pub(super) fn mark(&self) -> Mark {
        let tape = &*self.tape;
        let others = tape.resources.len() + tape.pairs.len() + tape.index.subject_count();
        Mark {
            entries: tape.entries.len(),
            items: self.review.as_ref().map_or(0, |review| review.items.len()),
            others: others as u64 + tape.unknown_resources,
        }
    }

    /// Remembers the value from `at` to `end` with what was noted since `before`.
    // INVARIANT: the reading of a value without a role has no effects but those that a mark counts.
    #[inline]
    pub(super) fn remember(
        &mut self,
        state: StateId,
        at: usize,
        end: usize,
        depth: u32,
        before: Mark,
    ) {
        let items = self.review.as_ref().map_or(&[][..], |review| &review.items[before.items..]);
        // What a misshapen value means depends on its key.
        let is_foreign =
            |item: &Item| matches!(item.content, Content::OtherVersion | Content::Unknown);
        if self.mark().others != before.others || items.iter().any(is_foreign) {
            return;
        }
        self.automaton.remember_with(state, self.bytes, at, end, depth, |trace| {
            trace.first = offset(before.entries);
            trace.entries.extend(&self.tape.entries[before.entries..]);
            trace.items.extend(items);
        });
    }

    /// Repeats the notes on the value at `at` if it is remembered, and returns its end.
    #[inline]
    pub(super) fn repeat(
        &mut self,
        place: ValuePlace,
        state: StateId,
        at: usize,
        depth: u32,
    ) -> Option<usize> {
        let (end, trace) = self.automaton.recall(state, self.bytes, at, depth)?;
        let (first, resource) = (offset(self.tape.entries.len()), self.resource);
        let renumbered = |entry: u32| entry - trace.first + first;
        if let Some((own, inner)) = trace.entries.split_first() {
            let (start, value) = (offset(place.start), offset(at));
            let ValuePlace { parent, ordinal, required, inert, primitive, .. } = place;
            self.tape.entries.push(Entry {
                start,
                value,
                end: offset(end),
                parent,
                ordinal,
                after: renumbered(own.after),
                resource,
                required,
                inert,
                primitive,
                ..*own
            });
            let moved = |byte: u32| byte - own.value + value;
            self.tape.entries.extend(inner.iter().map(|entry| Entry {
                start: moved(entry.start),
                value: moved(entry.value),
                end: moved(entry.end),
                parent: renumbered(entry.parent),
                after: renumbered(entry.after),
                resource,
                ..*entry
            }));
        }
        if let Some(review) = &mut self.review {
            for item in &trace.items {
                let entry = if item.entry == NONE { NONE } else { renumbered(item.entry) };
                review.items.push(Item { entry, resource, ..*item });
            }
        }
        Some(end)
    }
}
