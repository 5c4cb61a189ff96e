//! The separators between the parts of a message, which the message itself states.

use crate::fault::Fault;

/// The separators of one message. Zero stands for a separator that the message does not have.
/// Messages with zero bytes have been refused before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Separators {
    /// Between fields: MSH-1.
    pub field: u8,
    /// Between components.
    pub component: u8,
    /// Between repetitions.
    pub repetition: u8,
    /// Around escapes.
    pub escape: u8,
    /// Between subcomponents.
    pub subcomponent: u8,
    /// After a truncated text.
    pub truncation: u8,
}

impl Separators {
    /// The separators in a header: `MSH`, `FHS` or `BHS`, the field separator, then up to five
    /// others.
    pub fn of(header: &[u8]) -> Result<Separators, Fault> {
        let field = *header.get(3).ok_or(Fault::Separators)?;
        let rest = &header[4..];
        let end = rest.iter().position(|byte| *byte == field).unwrap_or(rest.len());
        let named = &rest[..end];
        let is_separator = |byte: u8| byte.is_ascii_punctuation() || byte == b'\t';
        let mut all = [field, 0, 0, 0, 0, 0];
        if named.is_empty() || named.len() > 5 {
            return Err(Fault::Separators);
        }
        all[1..=named.len()].copy_from_slice(named);
        let used = &all[..=named.len()];
        let twice = (1..used.len()).any(|at| used[..at].contains(&used[at]));
        if twice || !used.iter().copied().all(is_separator) {
            return Err(Fault::Separators);
        }
        let [field, component, repetition, escape, subcomponent, truncation] = all;
        Ok(Separators { field, component, repetition, escape, subcomponent, truncation })
    }

    /// Each separator with the letter that stands for it in an escape.
    pub(crate) fn escapes(&self) -> [(u8, u8); 6] {
        [
            (self.field, b'F'),
            (self.component, b'S'),
            (self.subcomponent, b'T'),
            (self.repetition, b'R'),
            (self.escape, b'E'),
            (self.truncation, b'P'),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separators_are_those_of_the_message() {
        let usual = Separators::of(br"MSH|^~\&|LAB").unwrap();
        assert_eq!((usual.field, usual.component, usual.repetition), (b'|', b'^', b'~'));
        assert_eq!((usual.escape, usual.subcomponent, usual.truncation), (b'\\', b'&', 0));
        let own = Separators::of(b"MSH#*%!@$#LAB").unwrap();
        assert_eq!((own.field, own.component, own.truncation), (b'#', b'*', b'$'));
        assert_eq!(Separators::of(b"MSH|^").unwrap().repetition, 0);
    }

    #[test]
    fn separators_that_cannot_be_told_apart_are_refused() {
        for header in [
            &b"MSH"[..],
            b"MSH|",
            b"MSH||",
            br"MSH|^~\^|",
            b"MSH|abcd|",
            br"MSH|^~\&#+-|",
            b"MSH||^~",
        ] {
            assert_eq!(Separators::of(header), Err(Fault::Separators));
        }
    }
}
