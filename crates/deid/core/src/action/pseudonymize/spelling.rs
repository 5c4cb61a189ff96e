//! Writes pseudonyms as base32, digits and UUIDs.

pub(super) const HEX: &[u8; 16] = b"0123456789abcdef";

/// Crockford's base32, which has no characters that look alike.
const BASE32: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

/// Writes at most `length` characters. Missing bits of the last one are zero.
pub(super) fn write_base32(bytes: &[u8], length: usize, out: &mut String) {
    let mut left = length.min((bytes.len() * 8).div_ceil(5));
    for part in bytes.chunks(10) {
        let ten: [u8; 10] = match part.first_chunk() {
            Some(ten) => *ten,
            None => std::array::from_fn(|at| part.get(at).copied().unwrap_or(0)),
        };
        let mut letters = [0; 16];
        for (letters, five) in letters.as_chunks_mut::<8>().0.iter_mut().zip(ten.as_chunks().0) {
            let [a, b, c, d, e] = *five;
            let word = u64::from_be_bytes([0, 0, 0, a, b, c, d, e]);
            *letters = std::array::from_fn(|i| BASE32[(word >> (35 - 5 * i) & 31) as usize]);
        }
        let written = left.min(letters.len());
        out.push_str(std::str::from_utf8(&letters[..written]).expect("the letters are ASCII"));
        left -= written;
        if left == 0 {
            return;
        }
    }
}

pub(super) fn read_base32(text: &str) -> Option<Vec<u8>> {
    let (mut buffer, mut bits) = (0u32, 0);
    let mut bytes = Vec::with_capacity(text.len() * 5 / 8);
    for letter in text.bytes() {
        let digit = BASE32.iter().position(|b| *b == letter)?;
        buffer = (buffer << 5 | digit as u32) & 0xfff;
        bits += 5;
        if bits >= 8 {
            bits -= 8;
            bytes.push((buffer >> bits) as u8);
        }
    }
    Some(bytes)
}

pub(super) fn write_digits(tag: &[u8; 32], length: usize, out: &mut String) {
    // Two halves of 128 bits give 38 + 38 digits. The modulo bias is below 2^-120 for each group of
    // digits.
    let (high, low) = tag.split_at(16);
    let mut halves =
        [high, low].map(|half| u128::from_be_bytes(half.try_into().expect("half of 32 bytes")));
    for position in 0..length {
        let half = &mut halves[usize::from(position >= 24)];
        out.push((b'0' + (*half % 10) as u8) as char);
        *half /= 10;
    }
}

/// The number of characters in a UUID. Every spelling has at least as many bytes.
pub(super) const UUID: usize = 36;

/// Whether the text has the form of a UUID (RFC 9562).
pub(super) fn is_uuid(text: &str) -> bool {
    text.len() == UUID
        && text.bytes().enumerate().all(|(i, b)| match i {
            8 | 13 | 18 | 23 => b == b'-',
            _ => b.is_ascii_hexdigit(),
        })
}

/// Writes a UUID of version 8, "custom" (RFC 9562, 5.8), made from the tag.
pub(super) fn write_uuid(tag: &[u8; 32], out: &mut String) {
    let mut bytes: [u8; 16] = tag[..16].try_into().expect("16 of 32 bytes");
    bytes[6] = bytes[6] & 0x0f | 0x80;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    push_uuid(&bytes, out);
}

pub(super) fn push_uuid(bytes: &[u8; 16], out: &mut String) {
    let (mut text, mut at) = ([b'-'; 36], 0);
    for (i, byte) in bytes.iter().enumerate() {
        at += usize::from(matches!(i, 4 | 6 | 8 | 10));
        text[at] = HEX[(byte >> 4) as usize];
        text[at + 1] = HEX[(byte & 15) as usize];
        at += 2;
    }
    out.push_str(std::str::from_utf8(&text).expect("the digits are ASCII"));
}
