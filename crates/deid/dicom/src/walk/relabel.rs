//! Writes the labels of visits over what the rules have made of an element.

use dicom_core::VR;
use medveil_deid_core::relabel::{Fact, Label};

use super::{Stop, Walk};
use crate::element::{Element, Encoding};
use crate::letters::Letters;
use crate::recode::{fact, needs_dummy};
use crate::rules::Decision;
use crate::spelling::dummy;

impl Walk<'_, '_> {
    /// Notes the element that was just written for the image's rows, and then labels it. `start`
    /// and `copied` are the lengths of the output before it.
    pub(super) fn relabel(
        &mut self,
        element: &Element,
        (start, copied): (usize, usize),
        (encoding, letters): (Encoding, &Letters),
        Decision { form, .. }: Decision,
    ) -> Result<(), Stop> {
        let Some(fact) = fact(element) else { return Ok(()) };
        let written = match self.out.copied.get(copied) {
            Some((_, range)) => &self.context.source[range.clone()],
            None => &self.out.bytes[start..],
        };
        let value = encoding.value_at(written, 0);
        if value.is_empty() || value.trim_ascii_end() == dummy(element.vr).trim_ascii_end() {
            return Ok(());
        }
        let text = letters.read(value).filter(|_| element.vr != VR::SQ).unwrap_or_default();
        let text = text.trim_matches([' ', '\0']);
        if fact == Fact::Text || !self.context.is_nested() {
            self.facts.push((element.tag, fact, text.to_owned()));
        }
        let Some(labels) = self.labels else { return Ok(()) };
        let is_list = fact == Fact::Date;
        let parts = || text.split(|c| is_list && c == '\\');
        let given = Vec::from_iter(parts().map(|part| labels.get(fact, part)));
        if given.iter().all(|label| *label == Label::Same) {
            return Ok(());
        }
        let new = given.iter().zip(parts()).map(|(label, part)| label.text(part));
        let new = Vec::from_iter(new.filter(|part| !part.is_empty())).join("\\");
        self.out.bytes.truncate(start);
        self.out.copied.truncate(copied);
        match letters.write(&new).filter(|new| !new.is_empty()) {
            Some(new) => self.write(element, encoding, &new),
            None if element.vr == VR::SQ => Ok(()),
            None if needs_dummy(element.tag, form) => {
                self.write(element, encoding, dummy(element.vr))
            }
            None => self.write(element, encoding, b""),
        }
    }
}
