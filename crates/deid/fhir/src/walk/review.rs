//! The walk's part in judging content: notes what is accounted for, and suspect codes.

use super::{NONE, ValuePlace, Walker, What, offset};
use crate::automaton::{Edge, StateId};
use crate::content::{Content, Item, Review};
use crate::flat::Member;
use crate::model::{Model, TypeId};
use crate::scan::{self, Fault, Token};
use crate::screen::KeptValue;
use crate::versions::is_of_other_version;

impl<'a> Walker<'a> {
    pub(crate) fn with_review(self, review: &'a mut Review) -> Self {
        Walker { review: Some(review), ..self }
    }

    /// Notes a member of the current resource, so that its row needs no second reading.
    #[inline]
    pub(super) fn add_member(&mut self, key: Token, value: usize) {
        if let Some(flat) = self.review.as_mut().and_then(|review| review.flat.as_mut()) {
            flat.members.push(Member { resource: self.resource, key, value });
        }
    }

    /// Reads a member whose content is screened or accounted for.
    pub(super) fn member_with_content(
        &mut self,
        place: ValuePlace,
        edge: Edge,
        key: Token,
        at: usize,
        depth: u32,
    ) -> Result<usize, Fault> {
        let content = self.automaton.content(edge.child);
        if content.is_screened() {
            return self.value(place, edge.child, at, depth);
        }
        let entry = self.tape.entries.len();
        let end = self.member(place, edge, key, at, depth)?;
        if !matches!(content, Content::Result | Content::Concept) {
            self.add_item(content, entry);
        }
        Ok(end)
    }

    /// Reads a member that the model does not know, in an object in the state `object`.
    pub(super) fn unknown_member(
        &mut self,
        place: ValuePlace,
        object: StateId,
        key: Token,
        at: usize,
        depth: u32,
    ) -> Result<usize, Fault> {
        let name = key.of(self.text);
        let (state, entry) = (self.automaton.unknown(object, &name), self.tape.entries.len());
        let end = self.value(place, state, at, depth)?;
        let ty = self.automaton.ty(object);
        // What a rule removes would be lost in any version.
        if self.review.is_some() && ty != TypeId::UNKNOWN && self.automaton.govern(state).is_none()
        {
            let content = match is_of_other_version(Model::r4().get(ty).name, &name) {
                true => Content::OtherVersion,
                false => Content::Unknown,
            };
            self.add_item(content, entry);
        }
        Ok(end)
    }

    /// Removes JSON that does not have the shape of its element.
    #[cold]
    pub(super) fn remove_misshapen(
        &mut self,
        place: ValuePlace,
        state: StateId,
        at: usize,
        depth: u32,
    ) -> Result<usize, Fault> {
        let entry = self.tape.entries.len();
        let end = self.remove(place, at, depth)?;
        if self.bytes[at] != b'n' && self.automaton.ty(state) != TypeId::UNKNOWN {
            // STU3 has codes where R4 has concepts for a status, which may be "refuted".
            let is_status = !place.item
                && scan::string(self.bytes, place.start)?.raw(self.bytes).ends_with(b"Status");
            self.add_item(if is_status { Content::OtherVersion } else { Content::Unknown }, entry);
        }
        Ok(end)
    }

    /// Leaves a kept value to the second step if it may identify someone.
    #[inline]
    pub(super) fn screen(&mut self, place: ValuePlace, state: StateId, token: Token) {
        let content = self.automaton.content(state);
        if content.is_screened()
            && let Some(review) = &mut self.review
            && let Some(rule) = self.automaton.govern(state)
        {
            let (text, object) = (token.of(self.text), self.tape.entries[place.parent as usize]);
            let value = KeptValue::new(content, &text, self.bytes, object.value as usize);
            if review.screen.suspects(value) {
                self.push(place, token.start - 1, token.end + 1, What::Apply(rule, state));
            }
        }
    }

    /// Notes the value that has just been read. If it changes, its entry is `entry`.
    fn add_item(&mut self, content: Content, entry: usize) {
        if let Some(review) = &mut self.review {
            let entry = if entry < self.tape.entries.len() { offset(entry) } else { NONE };
            review.items.push(Item { content, entry, resource: self.resource });
        }
    }
}
