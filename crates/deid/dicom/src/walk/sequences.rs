//! Sequences: items, lengths, and placeholders for removed sequences.

use super::{Stop, Walk};
use crate::context::SequenceFate;
use crate::element::{Element, Encoding, ITEM, SEQUENCE_END};
use crate::fault::{Fault, ImageError};
use crate::letters::Letters;
use crate::rules::Decision;
use crate::stamp::dummy_code;

impl Walk<'_, '_> {
    pub(super) fn sequence(
        &mut self,
        element: &Element,
        end: usize,
        encoding: Encoding,
        letters: &Letters,
        decision: Decision,
    ) -> Result<(), Stop> {
        match self.context.sequence_fate(element.tag, decision) {
            SequenceFate::Gone => Ok(()),
            SequenceFate::Empty => self.write(element, encoding, b""),
            SequenceFate::DummyCode => self.write(element, encoding, &dummy_code(element.inner)),
            SequenceFate::Enter => {
                self.context.enter(element.tag, decision)?;
                self.items(element, end, encoding, letters)?;
                self.context.leave();
                Ok(())
            }
        }
    }

    fn items(
        &mut self,
        element: &Element,
        end: usize,
        encoding: Encoding,
        letters: &Letters,
    ) -> Result<(), Stop> {
        let (source, inner) = (self.context.source, element.inner);
        self.out.bytes.extend_from_slice(&source[element.start..element.value]);
        let first = self.out.bytes.len();
        let mut at = element.value;
        while at < end {
            let item = inner.element(source, at, end)?;
            if item.tag == SEQUENCE_END && element.end.is_none() {
                self.delimit(SEQUENCE_END, inner)?;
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
}
