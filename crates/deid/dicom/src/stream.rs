//! Large images. Their pixels stay in the file, and pass through memory frame by frame.
//!
//! The rest of the file is cleaned like any image, with a placeholder for the pixels. The release
//! is the same, byte for byte, as if the whole file had been in memory.

use std::fs::{File, Metadata};
use std::io;
use std::ops::Range;
use std::sync::atomic::AtomicBool;

use dicom_core::Tag;
use medveil_scratch::Content;

use crate::clean::Released;
use crate::cover::Cover;
use crate::element::Encoding;
use crate::facts::{DataSet, index};
use crate::part10::Frame;
use crate::picture::Shape;
use crate::pixels::{PIXEL_TAGS, PIXELS};
use crate::remarks;
use crate::store::{PixelData, Sink, Store};

/// Larger values are not copied but taken from the source.
pub(crate) const LARGE: usize = 16 << 10;

/// The pixels that were left in a file.
pub(crate) struct Detached<'a> {
    file: File,
    content: Content,
    opened: Metadata,
    cancelled: &'a AtomicBool,
    tag: Tag,
    /// The offset of the element.
    start: usize,
    value: Range<usize>,
    items: Option<Vec<Range<usize>>>,
}

/// How the placeholder in a released image is to be filled.
#[derive(Debug)]
pub(crate) struct Deferred {
    /// The offset of the placeholder in the image's source.
    placeholder: usize,
    cover: Option<Cover>,
    blanks_remarks: bool,
}

impl<'a> Detached<'a> {
    /// Reads a file with a placeholder for its pixels. Returns `None` if it has none, if it is
    /// deflated, or if its other elements are malformed or exceed `limit` bytes.
    pub fn open(
        file: File,
        size: usize,
        limit: usize,
        cancelled: &'a AtomicBool,
    ) -> io::Result<Option<(Vec<u8>, Detached<'a>)>> {
        let content = Content::new(file.try_clone()?)?;
        let (opened, store) = (file.metadata()?, Store::File(&content, cancelled));
        let (mut bytes, most) = (Vec::new(), size.min(limit));
        let (encoding, tag, header) = loop {
            if let Some(found) = locate(&bytes) {
                break found;
            } else if bytes.len() == most {
                return Ok(None);
            }
            let end = (bytes.len() * 2).max(64 << 10).min(most);
            bytes.extend_from_slice(&store.read(bytes.len()..end)?);
        };
        bytes.truncate(header.end);
        let length = bytes.last_chunk().copied().unwrap_or_default();
        let (items, end) = match encoding.u32(length) {
            u32::MAX => store.items(header.end, limit / 64).unzip(),
            length => (None, header.end.checked_add(length as usize).filter(|end| *end <= size)),
        };
        // If the pixels are incomplete, so is the result, and the cleaning reports that.
        if let Some(end) = end {
            if header.end + (size - end.min(size)) > limit {
                return Ok(None);
            }
            bytes.splice(header.end - length.len().., encoding.long(LARGE as u32));
            bytes.resize(bytes.len() + LARGE, 0);
            bytes.extend_from_slice(&store.read(end..size)?);
        }
        let (start, value) = (header.start, header.end..end.unwrap_or(size));
        Ok(Some((bytes, Detached { file, content, opened, cancelled, tag, start, value, items })))
    }

    pub fn store(&self) -> Store<'_> {
        Store::File(&self.content, self.cancelled)
    }

    /// The bytes of an element in the file, if it is the one that was left there.
    pub fn element(&self, tag: Tag) -> Option<Range<usize>> {
        (tag == self.tag).then_some(self.start..self.value.end)
    }

    /// The pixels, unless they are floating-point numbers.
    pub fn pixel_data(&self) -> Option<PixelData<'_>> {
        let (value, items) = (self.value.clone(), self.items.clone());
        (self.tag == PIXELS).then(|| PixelData { store: self.store(), value, items })
    }

    /// Postpones the changes to the pixels until `set` is written.
    pub fn defer(
        &self,
        set: &DataSet<'_>,
        cover: Option<Cover>,
        blanks_remarks: bool,
    ) -> Option<Deferred> {
        Some(Deferred { placeholder: set.element(self.tag)?.0.start, cover, blanks_remarks })
    }

    /// Writes a released image with its pixels.
    pub fn write(&self, image: &Released, sink: &mut Sink<'_>) -> io::Result<()> {
        for part in image.parts() {
            // The placeholder is long enough to be a part of its own, which borrows the source.
            let is_due = |deferred: &&Deferred| {
                part.len() > LARGE && part.as_ptr() == image.source[deferred.placeholder..].as_ptr()
            };
            match image.deferred.as_ref().filter(is_due) {
                Some(deferred) => self.write_pixels(deferred, sink)?,
                None => sink(part)?,
            }
        }
        // The file was read several times: to hash it, to inspect it and to copy it.
        let version = |file: &Metadata| (file.len(), file.modified().ok());
        if version(&self.file.metadata()?) != version(&self.opened) {
            return Err(io::Error::other("an input image was modified during the run"));
        }
        Ok(())
    }

    fn write_pixels(&self, deferred: &Deferred, sink: &mut Sink<'_>) -> io::Result<()> {
        let (store, element) = (self.store(), self.start..self.value.end);
        match (&deferred.cover, self.items.as_deref()) {
            (Some(cover), _) => cover.write(store, element, sink),
            (None, Some([_, fragments @ ..])) if deferred.blanks_remarks => {
                remarks::copy_blanked(store, element, fragments, sink)
            }
            (None, _) => store.copy(element, sink),
        }
    }
}

/// The size of a file's pixels once they are decoded, if they are compressed.
pub(crate) fn decoded_size(file: &[u8]) -> Option<usize> {
    let frame = Frame::of(file).ok().filter(|frame| !frame.is_native() && !frame.is_deflated())?;
    let mut elements = Vec::new();
    index(file, frame.start, frame.encoding, &mut elements).ok()?;
    Shape::of(&DataSet::new(file, frame.encoding, &elements).ok()?).map(|shape| shape.size())
}

/// Finds the header of the element with the pixels in the first bytes of a file.
fn locate(head: &[u8]) -> Option<(Encoding, Tag, Range<usize>)> {
    let frame = Frame::of(head).ok().filter(|frame| !frame.is_deflated())?;
    let (encoding, mut at) = (frame.encoding, frame.start);
    loop {
        let header = at..at + if encoding.explicit { 12 } else { 8 };
        let bytes = head.get(header.clone())?;
        let tag = Tag(encoding.number(bytes)?, encoding.number(&bytes[2..])?);
        if PIXEL_TAGS.contains(&tag) {
            let is_binary = matches!(&bytes[4..6], b"OB" | b"OW" | b"OF" | b"OD" | b"UN");
            return (is_binary || !encoding.explicit).then_some((encoding, tag, header));
        }
        at = encoding
            .end_of(head, &encoding.element(head, at, head.len()).ok()?, head.len())
            .ok()?;
    }
}
