//! Looks up a few members of a record without parsing the rest. Malformed JSON has no members.

use std::borrow::Cow;

use crate::criteria::{items, members};
use crate::scan;

/// A JSON value in a record.
#[derive(Clone, Copy)]
pub(super) struct Node<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) at: usize,
}

impl<'a> Node<'a> {
    /// Visits the resource of a record, or those in its Bundle, with their types.
    pub(super) fn resources(record: &'a [u8], visit: &mut dyn FnMut(&str, Node<'a>)) {
        let bytes = record.strip_prefix(b"\xef\xbb\xbf").unwrap_or(record);
        Node { bytes, at: scan::space(bytes, 0) }.visit(0, visit);
    }

    /// The value of a member, or its items if it is a list.
    pub(super) fn children(self, name: &str) -> Vec<Node<'a>> {
        let bytes = self.bytes;
        let member = members(bytes, self.at).find(|(key, _)| key.is(bytes, name));
        member.map(|(_, at)| Node { bytes, at }.all()).unwrap_or_default()
    }

    /// The values of several members, found in one pass.
    pub(super) fn members<const N: usize>(self, names: [&str; N]) -> [Option<Node<'a>>; N] {
        let (bytes, mut found) = (self.bytes, [None; N]);
        for (key, at) in members(bytes, self.at) {
            if let Some(index) = names.iter().position(|name| key.is(bytes, name)) {
                found[index].get_or_insert(Node { bytes, at });
            }
        }
        found
    }

    /// The value, or its items if it is a list.
    pub(super) fn all(self) -> Vec<Node<'a>> {
        let Node { bytes, at } = self;
        match bytes.get(at) {
            Some(b'[') => items(bytes, at).map(|at| Node { bytes, at }).collect(),
            _ => vec![self],
        }
    }

    /// The first of the [`children`](Self::children).
    pub(super) fn child(self, name: &str) -> Option<Node<'a>> {
        let bytes = self.bytes;
        let (_, at) = members(bytes, self.at).find(|(key, _)| key.is(bytes, name))?;
        Node { bytes, at }.first()
    }

    /// The value, or its first item if it is a list.
    pub(super) fn first(self) -> Option<Node<'a>> {
        let Node { bytes, at } = self;
        let at = if bytes.get(at) == Some(&b'[') { items(bytes, at).next()? } else { at };
        Some(Node { bytes, at })
    }

    /// The value, if it is a string.
    pub(super) fn text(self) -> Option<Cow<'a, str>> {
        if self.bytes.get(self.at) != Some(&b'"') {
            return None;
        }
        Some(scan::string(self.bytes, self.at).ok()?.text(self.bytes))
    }

    /// The value as it is written.
    pub(super) fn json(self) -> &'a str {
        let end = scan::pass(self.bytes, self.at).unwrap_or(self.at);
        std::str::from_utf8(&self.bytes[self.at..end]).unwrap_or_default()
    }

    pub(super) fn member_text(self, name: &str) -> Option<Cow<'a, str>> {
        self.child(name)?.text()
    }

    fn visit(self, depth: u32, visit: &mut dyn FnMut(&str, Node<'a>)) {
        let Some(ty) = self.member_text("resourceType") else { return };
        if ty != "Bundle" {
            visit(&ty, self);
        } else if depth < scan::MAX_DEPTH {
            for resource in
                self.children("entry").iter().flat_map(|entry| entry.children("resource"))
            {
                resource.visit(depth + 1, visit);
            }
        }
    }
}
