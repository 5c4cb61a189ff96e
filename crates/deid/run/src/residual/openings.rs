//! Skips what a line repeats of the one before it, such as the security labels of FHIR.

use std::ops::Range;

use super::pieces::{is_separator, long_pieces};

/// The [`long_pieces`], without those in a long opening that a line shares with the line before it.
/// So each distinct piece is there where it first occurs.
pub(super) fn new_pieces(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    let (mut parts, mut from, mut previous) = (Vec::new(), 0, 0);
    for line in memchr::memchr_iter(b'\n', bytes).map(|end| end + 1) {
        let (before, own) =
            (bytes[previous..line].as_chunks::<32>().0, bytes[line..].as_chunks::<32>().0);
        let shared = 32 * before.iter().zip(own).take_while(|(a, b)| a == b).count();
        if shared > 64
            && let Some(last) = bytes[line..line + shared].iter().rposition(is_separator)
        {
            parts.push(from..line);
            from = line + last;
        }
        previous = line;
    }
    parts.push(from..bytes.len());
    parts.into_iter().flat_map(|Range { start, end }| {
        long_pieces(&bytes[start..end]).into_iter().map(move |it| start + it.start..start + it.end)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_repeated_pieces_are_skipped() {
        let line = "a label|another, longer label|".repeat(5) + "the last.\n";
        for at in 0..line.len() {
            let mut bytes = line.repeat(3).into_bytes();
            bytes[line.len() + at] = b'#';
            let (new, mut seen) = (Vec::from_iter(new_pieces(&bytes)), Vec::new());
            let all = long_pieces(&bytes);
            assert!(new.iter().all(|piece| all.contains(piece)));
            for piece in all {
                assert!(new.contains(&piece) || seen.contains(&&bytes[piece.clone()]), "{at}");
                seen.push(&bytes[piece]);
            }
        }
        let bytes = line.repeat(3).into_bytes();
        assert_eq!(new_pieces(&bytes).count(), long_pieces(line.as_bytes()).len());
    }
}
