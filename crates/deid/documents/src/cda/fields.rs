//! Describes the values of a document, in their order.

use medveil_identifiers::kind::Kind;
use roxmltree::Node;

use super::kinds::{self, name, parent};
use super::{ATTRIBUTES, Field};

/// What the description of a value needs of the values before it.
#[derive(Default)]
pub(super) struct Describer {
    seen: [bool; ATTRIBUTES.len()],
    /// The offset of the last element with a value of some kind, and the next position in it.
    last: (usize, usize),
}

impl Describer {
    /// `None` for a blank value.
    pub(super) fn field<'a>(
        &mut self,
        node: Node<'a, '_>,
        kind: Option<Kind>,
        value: &'a str,
        is_code: bool,
    ) -> Option<Field<'a>> {
        let value = Some(value.trim()).filter(|value| !value.is_empty())?;
        let is_of_patient = kinds::is_of_patient(node);
        let attribute = kinds::attribute(node)
            .filter(|(_, own)| is_of_patient && kind == Some(*own))
            .map(|(at, _)| at)
            .filter(|at| !std::mem::replace(&mut self.seen[*at], true));

        // An element has more bytes than values, so no two values share a position.
        let offset = node.range().start;
        let position = if self.last.0 == offset { self.last.1 } else { offset };
        if kind.is_some() {
            self.last = (offset, position + 1);
        }

        let place = [name(parent(node)), name(node)];
        Some(Field {
            value,
            kind,
            is_code,
            place,
            position: position as u32,
            is_of_patient,
            attribute,
            is_answer: kinds::answers_demographic(node, value),
            is_export_stamp: kinds::is_export_stamp(node),
            is_of_encounter: place.contains(&"effectiveTime")
                && node.ancestors().take(3).any(|above| name(above) == "encompassingEncounter"),
        })
    }
}
