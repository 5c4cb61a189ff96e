//! The bytes of a Pixel Data element, in memory or in a file.

use std::borrow::Cow;
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

use medveil_scratch::Content;

use crate::facts::DataSet;
use crate::pixels::PIXELS;

/// Where an image's bytes are.
#[derive(Clone, Copy)]
pub(crate) enum Store<'a> {
    Memory(&'a [u8]),
    /// Reading fails once the flag is set, so that a long pass can be interrupted.
    File(&'a Content, &'a AtomicBool),
}

/// Receives bytes piece by piece.
pub(crate) type Sink<'a> = dyn FnMut(&[u8]) -> io::Result<()> + 'a;

impl<'a> Store<'a> {
    pub fn read(self, range: Range<usize>) -> io::Result<Cow<'a, [u8]>> {
        let bytes = match self {
            Store::Memory(bytes) => Cow::Borrowed(bytes.get(range.clone()).unwrap_or_default()),
            Store::File(_, cancelled) if cancelled.load(Ordering::Relaxed) => {
                return Err(io::ErrorKind::Interrupted.into());
            }
            Store::File(file, _) => {
                let mut file = file.try_clone()?;
                let mut bytes = Vec::with_capacity(range.len());
                file.seek(SeekFrom::Start(range.start as u64))?;
                file.take(range.len() as u64).read_to_end(&mut bytes)?;
                Cow::Owned(bytes)
            }
        };
        if bytes.len() == range.len() {
            Ok(bytes)
        } else {
            Err(io::ErrorKind::UnexpectedEof.into())
        }
    }

    /// Passes a range of any length to `sink`.
    pub fn copy(self, Range { start, end }: Range<usize>, sink: &mut Sink<'_>) -> io::Result<()> {
        const PIECE: usize = 1 << 20;
        (start..end).step_by(PIECE).try_for_each(|at| sink(&self.read(at..end.min(at + PIECE))?))
    }

    /// The values of at most `most` items from `at` on, and the offset after their delimiter
    /// (PS3.5, A.4); `None` if they are malformed.
    pub fn items(self, mut at: usize, most: usize) -> Option<(Vec<Range<usize>>, usize)> {
        let mut items = Vec::new();
        loop {
            let value = at.checked_add(8)?;
            match *self.read(at..value).ok()? {
                [0xfe, 0xff, 0xdd, 0xe0, ..] => return Some((items, value)),
                [0xfe, 0xff, 0x00, 0xe0, a, b, c, d] if items.len() < most => {
                    at = value.checked_add(u32::from_le_bytes([a, b, c, d]) as usize)?;
                    items.push(value..at);
                }
                _ => return None,
            }
        }
    }
}

/// The value of a Pixel Data element.
#[derive(Clone)]
pub(crate) struct PixelData<'a> {
    pub store: Store<'a>,
    pub value: Range<usize>,
    /// The offset table and the fragments, if the pixels are encapsulated.
    pub items: Option<Vec<Range<usize>>>,
}

impl<'a> PixelData<'a> {
    pub fn find(set: &DataSet<'a>) -> Option<PixelData<'a>> {
        let ((element, end), store) = (set.element(PIXELS)?, Store::Memory(set.bytes));
        let items = || store.items(element.value, usize::MAX).unwrap_or_default().0;
        Some(PixelData {
            store,
            value: element.value..*end,
            items: element.end.is_none().then(items),
        })
    }
}
