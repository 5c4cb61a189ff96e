//! Sequences: items, lengths, and placeholders for removed sequences.

use dicom_core::Tag;

use super::{Stop, Walk};
use crate::element::{Element, Encoding, ITEM, SEQUENCE_END};
use crate::fault::{Fault, ImageError, MAX_DEPTH};
use crate::letters::Letters;
use crate::profile::attribute_of;
use crate::rules::{Decision, Fate, Form};

const CONTENT: Tag = Tag(0x0040, 0xa730);
/// The coded answers in a report.
const CODE: Tag = Tag(0x0040, 0xa168);

impl Walk<'_, '_> {
    pub(super) fn sequence(
        &mut self,
        element: &Element,
        end: usize,
        encoding: Encoding,
        letters: &Letters,
        decision: Decision,
    ) -> Result<(), Stop> {
        let is_code = element.tag == CODE && self.in_content
            || attribute_of(element.tag)
                .is_some_and(|known| known.keyword.ends_with("CodeSequence"));
        match (decision.fate, decision.form) {
            (Fate::Remove, Form::Gone) => {
                self.count(decision, |counts| &mut counts.removed);
                return Ok(());
            }
            (Fate::Remove, Form::Empty) => {
                self.count(decision, |counts| &mut counts.removed);
                return self.write(element, encoding, b"");
            }
            (Fate::Remove, Form::Dummy) if is_code => {
                return self.dummy_code(element, encoding, decision);
            }
            _ if is_code && self.in_content => return self.dummy_code(element, encoding, decision),
            // The dummy of a sequence is the sequence after the rules have cleaned its items.
            _ => {}
        }
        if self.path.len() == MAX_DEPTH {
            return Err(ImageError::at(element.tag, Fault::TooDeep).into());
        }
        let outside = self.in_content;
        self.in_content |= element.tag == CONTENT
            && decision.fate == Fate::Remove
            && !self.executor.rules.keeps_content;
        self.path.push(element.tag);
        let done = self.items(element, end, encoding, letters);
        self.path.pop();
        self.in_content = outside;
        done
    }

    fn items(
        &mut self,
        element: &Element,
        end: usize,
        encoding: Encoding,
        letters: &Letters,
    ) -> Result<(), Stop> {
        let (source, inner) = (self.source, element.inner);
        self.out.bytes.extend_from_slice(&source[element.start..element.value]);
        let first = self.out.bytes.len();
        let mut at = element.value;
        while at < end {
            let item = inner.element(source, at, end)?;
            if item.tag == SEQUENCE_END && element.end.is_none() {
                self.out.bytes.extend_from_slice(&source[at..item.value]);
                break;
            }
            if item.tag != ITEM {
                return Err(ImageError::at(item.tag, Fault::Structure).into());
            }
            self.out.bytes.extend_from_slice(&source[at..item.value]);
            let start = self.out.bytes.len();
            at = self.item(item.value, item.end, end, inner, letters)?;
            if item.end.is_some() {
                self.measure(start, inner)?;
            }
        }
        if element.end.is_some() {
            self.measure(first, encoding)?;
        }
        Ok(())
    }

    /// Writes the length of the output from `start` on into the four bytes before it.
    fn measure(&mut self, start: usize, encoding: Encoding) -> Result<(), Stop> {
        let length = u32::try_from(self.out.bytes.len() - start)
            .map_err(|_| ImageError::from(Fault::TooLong))?;
        self.out.bytes[start - 4..start].copy_from_slice(&encoding.long(length));
        Ok(())
    }

    /// Writes a sequence with one meaningless code.
    fn dummy_code(
        &mut self,
        element: &Element,
        encoding: Encoding,
        decision: Decision,
    ) -> Result<(), Stop> {
        self.count(decision, |counts| &mut counts.removed);
        let mut item = Vec::new();
        crate::stamp::code(element.inner, ("ANON", "99MEDVEIL", "Anonymized"), &mut item);
        self.write(element, encoding, &item)
    }
}
