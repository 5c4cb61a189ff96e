//! Reads the elements of a data set in place (DICOM PS3.5, clause 7).

use dicom_core::dictionary::{DataDictionary, DataDictionaryEntry};
use dicom_core::{Tag, VR};
use dicom_dictionary_std::StandardDataDictionary;

use crate::fault::{Fault, ImageError, MAX_DEPTH};

/// The encoding of elements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Encoding {
    /// Whether each element states its value representation.
    pub explicit: bool,
    /// Whether the high byte comes first (big endian).
    pub big: bool,
}

/// Elements without a value representation, as in sequences of the representation UN (PS3.5,
/// 6.2.2).
pub(crate) const IMPLICIT: Encoding = Encoding { explicit: false, big: false };

/// The items of a sequence and their ends.
pub(crate) const ITEM: Tag = Tag(0xfffe, 0xe000);
pub(crate) const ITEM_END: Tag = Tag(0xfffe, 0xe00d);
pub(crate) const SEQUENCE_END: Tag = Tag(0xfffe, 0xe0dd);

/// An unknown length: a delimiter ends the value.
const UNDEFINED: u32 = u32::MAX;

/// One element, without its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Element {
    pub tag: Tag,
    /// The value representation. If the file does not state it, it comes from the dictionary.
    pub vr: VR,
    /// The offset of the element.
    pub start: usize,
    /// The offset of its value.
    pub value: usize,
    /// The offset after the value; `None` if a delimiter ends it.
    pub end: Option<usize>,
    /// The encoding of the elements in its items.
    pub inner: Encoding,
}

impl Encoding {
    fn u16(self, bytes: [u8; 2]) -> u16 {
        if self.big { u16::from_be_bytes(bytes) } else { u16::from_le_bytes(bytes) }
    }

    pub fn u32(self, bytes: [u8; 4]) -> u32 {
        if self.big { u32::from_be_bytes(bytes) } else { u32::from_le_bytes(bytes) }
    }

    /// The bytes of a 16-bit number.
    pub fn short(self, number: u16) -> [u8; 2] {
        if self.big { number.to_be_bytes() } else { number.to_le_bytes() }
    }

    /// The bytes of a 32-bit number.
    pub fn long(self, number: u32) -> [u8; 4] {
        if self.big { number.to_be_bytes() } else { number.to_le_bytes() }
    }

    /// Reads a 16-bit number; `None` if the value is shorter.
    pub fn number(self, value: &[u8]) -> Option<u16> {
        value.first_chunk().map(|bytes| self.u16(*bytes))
    }

    /// Writes the header of an element of this length. Without `length`, a delimiter must end the
    /// value.
    pub fn header(
        self,
        tag: Tag,
        vr: VR,
        length: Option<usize>,
        out: &mut Vec<u8>,
    ) -> Result<(), Fault> {
        out.extend(self.short(tag.0));
        out.extend(self.short(tag.1));
        let length = length.map_or(Ok(UNDEFINED), u32::try_from).map_err(|_| Fault::TooLong)?;
        match self.explicit && tag.0 != ITEM.0 {
            false => out.extend(self.long(length)),
            true if is_long(vr) => {
                out.extend(vr.to_bytes());
                out.extend([0, 0]);
                out.extend(self.long(length));
            }
            true => {
                out.extend(vr.to_bytes());
                out.extend(self.short(u16::try_from(length).map_err(|_| Fault::TooLong)?));
            }
        }
        Ok(())
    }

    /// Reads the element at an offset before `end`.
    pub fn element(self, bytes: &[u8], start: usize, end: usize) -> Result<Element, ImageError> {
        let bytes = bytes.get(..end).ok_or(Fault::Length)?;
        let rest = bytes.get(start..).unwrap_or_default();
        let Some(head) = rest.first_chunk::<8>() else { return Err(Fault::CutShort.into()) };
        let [a, b, c, d, e, f, g, h] = *head;
        let tag = Tag(self.u16([a, b]), self.u16([c, d]));
        let fail = |fault| ImageError::at(tag, fault);
        let (mut vr, mut size, mut length) = (VR::UN, 8, self.u32([e, f, g, h]));
        let mut inner = self;
        if self.explicit && tag.0 != ITEM.0 {
            vr = match VR::from_binary([e, f]) {
                Some(vr) => vr,
                // Representations of later editions have the same layout as UN (PS3.5, 7.1.2).
                None if e.is_ascii_uppercase() && f.is_ascii_uppercase() => VR::UN,
                None => return Err(fail(Fault::Representation)),
            };
            length = u32::from(self.u16([g, h]));
            if is_long(vr) {
                let long =
                    rest.get(8..).and_then(<[u8]>::first_chunk).ok_or(fail(Fault::CutShort))?;
                (size, length) = (12, self.u32(*long));
            }
        }
        if vr == VR::UN {
            // A system that writes UN does not know the attribute and has copied its value
            // unchanged.
            if self.explicit {
                inner = IMPLICIT;
            }
            vr = representation(tag);
            if vr == VR::UN && length == UNDEFINED && tag != ITEM {
                vr = VR::SQ;
            }
        }
        let value = start + size;
        let end = match length {
            UNDEFINED => None,
            length => {
                let end = usize::try_from(length).ok().and_then(|length| value.checked_add(length));
                // After unknown letters, what was read as a length is probably none.
                let is_unknown = size == 12 && VR::from_binary([e, f]).is_none();
                let fault =
                    || fail(if is_unknown { Fault::Representation } else { Fault::CutShort });
                Some(end.filter(|end| *end <= bytes.len()).ok_or_else(fault)?)
            }
        };
        Ok(Element { tag, vr, start, value, end, inner })
    }

    /// The value of the last element, which begins at `start`; empty if there is none.
    pub fn value_at(self, bytes: &[u8], start: usize) -> &[u8] {
        self.element(bytes, start, bytes.len()).map_or(&[][..], |element| &bytes[element.value..])
    }

    /// The offset after an element, whatever it contains.
    pub fn end_of(
        self,
        bytes: &[u8],
        element: &Element,
        limit: usize,
    ) -> Result<usize, ImageError> {
        self.end_at(bytes, element, limit, 0)
    }

    fn end_at(
        self,
        bytes: &[u8],
        element: &Element,
        limit: usize,
        depth: usize,
    ) -> Result<usize, ImageError> {
        if let Some(end) = element.end {
            return Ok(end);
        }
        let fail = |fault| ImageError::at(element.tag, fault);
        if depth == MAX_DEPTH {
            return Err(fail(Fault::TooDeep));
        }
        let (inner, mut at) = (element.inner, element.value);
        loop {
            let item = inner.element(bytes, at, limit)?;
            at = match (item.tag, item.end) {
                (SEQUENCE_END, _) => return Ok(item.value),
                (ITEM, Some(end)) => end,
                (ITEM, None) => inner.end_of_item(bytes, item.value, limit, depth + 1)?,
                _ => return Err(fail(Fault::Structure)),
            };
        }
    }

    /// The offset after an item and its delimiter.
    pub fn end_of_item_of(
        self,
        bytes: &[u8],
        item: &Element,
        limit: usize,
    ) -> Result<usize, ImageError> {
        item.end.map_or_else(|| self.end_of_item(bytes, item.value, limit, 0), Ok)
    }

    fn end_of_item(
        self,
        bytes: &[u8],
        mut at: usize,
        limit: usize,
        depth: usize,
    ) -> Result<usize, ImageError> {
        loop {
            let element = self.element(bytes, at, limit)?;
            if element.tag == ITEM_END {
                return Ok(element.value);
            }
            at = self.end_at(bytes, &element, limit, depth)?;
        }
    }
}

/// Whether the length of an explicit element takes four bytes (PS3.5, 7.1.2).
fn is_long(vr: VR) -> bool {
    use VR::{OB, OD, OF, OL, OV, OW, SQ, SV, UC, UN, UR, UT, UV};
    matches!(vr, OB | OD | OF | OL | OV | OW | SQ | SV | UC | UN | UR | UT | UV)
}

/// The value representation in the dictionary of the standard; UN if the attribute is not there.
pub(crate) fn representation(tag: Tag) -> VR {
    match tag {
        Tag(group, 0) if group % 2 == 0 => VR::UL,
        Tag(group, 0x10..=0xff) if group % 2 == 1 => VR::LO,
        Tag(group, _) if group % 2 == 1 => VR::UN,
        _ => StandardDataDictionary.by_tag(tag).map_or(VR::UN, |entry| entry.vr().relaxed()),
    }
}

/// Whether the standard has the attribute.
pub(crate) fn is_known(tag: Tag) -> bool {
    StandardDataDictionary.by_tag(tag).is_some()
}

/// Whether values of this representation are text, which may be in the character set of the file.
pub(crate) fn is_text(vr: VR) -> bool {
    use VR::{AE, AS, CS, DA, DS, DT, IS, LO, LT, PN, SH, ST, TM, UC, UI, UR, UT};
    matches!(vr, AE | AS | CS | DA | DS | DT | IS | LO | LT | PN | SH | ST | TM | UC | UI | UR | UT)
}
