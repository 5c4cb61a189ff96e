//! A column while it waits between two passes.

use arrow_array::StringArray;
use arrow_buffer::{Buffer, OffsetBuffer};

use crate::column::EncodedColumn;

/// An [`EncodedColumn`] with narrow codes. It shares its texts with the columns that it is unpacked
/// to, so they are neither copied nor validated again.
pub struct PackedColumn {
    values: StringArray,
    codes: Numbers,
}

/// Numbers in the fewest little-endian bytes that fit each of them.
struct Numbers {
    width: u8,
    bytes: Vec<u8>,
}

impl PackedColumn {
    pub fn new(column: &EncodedColumn) -> PackedColumn {
        PackedColumn { values: column.values.clone(), codes: Numbers::new(&column.codes) }
    }

    pub fn unpack(&self) -> EncodedColumn {
        EncodedColumn { values: self.values.clone(), codes: self.codes.widened().into() }
    }

    /// About the number of bytes that it takes in memory.
    pub fn size(&self) -> usize {
        let offsets = size_of_val(self.values.value_offsets());
        size_of::<Self>() + offsets + self.values.value_data().len() + self.codes.bytes.len()
    }

    /// Appends the column for a [`SpillStore`](crate::SpillStore). No file outlives its process
    /// with these bytes, so their layout has no version.
    pub fn write(&self, out: &mut Vec<u8>) {
        let lengths: Vec<u32> = self.values.offsets().lengths().map(|size| size as u32).collect();
        self.codes.write(out);
        Numbers::new(&lengths).write(out);
        out.extend_from_slice(self.values.value_data());
    }

    /// Takes a column from the front of bytes that [`write`](Self::write) has made.
    pub fn read(bytes: &mut &[u8]) -> Option<PackedColumn> {
        let codes = Numbers::read(bytes)?;
        let lengths = Numbers::read(bytes)?.widened().into_iter().map(|length| length as usize);
        let offsets = OffsetBuffer::<i32>::from_lengths(lengths);
        let text = bytes.split_off(..offsets[offsets.len() - 1] as usize)?;
        let values = StringArray::try_new(offsets, Buffer::from_vec(text.to_vec()), None).ok()?;
        Some(PackedColumn { values, codes })
    }
}

impl Numbers {
    fn new(numbers: &[u32]) -> Numbers {
        match numbers.iter().fold(0, |bits, number| bits | number) {
            0..=0xff => Numbers::narrowed(numbers, |number| [number as u8]),
            0x100..=0xffff => Numbers::narrowed(numbers, |number| (number as u16).to_le_bytes()),
            _ => Numbers::narrowed(numbers, u32::to_le_bytes),
        }
    }

    fn narrowed<const N: usize>(numbers: &[u32], narrow: impl Fn(u32) -> [u8; N]) -> Numbers {
        let narrow = Vec::from_iter(numbers.iter().map(|number| narrow(*number)));
        Numbers { width: N as u8, bytes: narrow.into_flattened() }
    }

    fn widened(&self) -> Vec<u32> {
        let bytes = &self.bytes;
        match self.width {
            1 => bytes.iter().map(|byte| u32::from(*byte)).collect(),
            2 => bytes.as_chunks().0.iter().map(|two| u16::from_le_bytes(*two).into()).collect(),
            _ => bytes.as_chunks().0.iter().map(|four| u32::from_le_bytes(*four)).collect(),
        }
    }

    fn write(&self, out: &mut Vec<u8>) {
        out.extend((self.bytes.len() as u32).to_le_bytes());
        out.push(self.width);
        out.extend_from_slice(&self.bytes);
    }

    fn read(bytes: &mut &[u8]) -> Option<Numbers> {
        let size = u32::from_le_bytes(*bytes.split_off(..4)?.first_chunk()?) as usize;
        let width = *bytes.split_off_first()?;
        Some(Numbers { width, bytes: bytes.split_off(..size)?.to_vec() })
    }
}
