//! Copies the cells of records.

use std::ops::Range;

/// Appends a part of `bytes`. Most parts are short. To copy a fixed number of bytes, and take back
/// the surplus, needs no call and no branch on the length.
#[inline(always)]
pub(super) fn copy(bytes: &[u8], part: Range<usize>, out: &mut Vec<u8>) {
    const SHORT: usize = 32;
    match bytes[part.start..].first_chunk::<SHORT>() {
        Some(chunk) if part.len() <= SHORT => {
            let end = out.len() + part.len();
            out.extend_from_slice(chunk);
            out.truncate(end);
        }
        _ => out.extend_from_slice(&bytes[part]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_part_is_copied_and_nothing_more() {
        let bytes: Vec<u8> = (0..80).collect();
        for (start, end) in (0..=80).flat_map(|start| (start..=80).map(move |end| (start, end))) {
            let mut out = vec![255];
            copy(&bytes, start..end, &mut out);
            assert_eq!(out, [&[255], &bytes[start..end]].concat());
        }
    }
}
