//! Pseudonyms for keys.

use std::borrow::Cow;

use aes::Aes256;
use fpe::ff1::{FF1, NumeralString, Operations};
use medveil_deid_core::action::{
    Action, Cell, Effect, LOOKUP, Merged, Output, ParameterError, Reads, Refusal, Secret, Site,
    Tagged, Transform,
};
use medveil_deid_core::cell::is_missing;
use medveil_deid_core::identity::{NumberColumn, PatientIndex};
use medveil_deid_core::study::{Prf, Study};
use medveil_schema::Column;

use super::wrapped;
use crate::fate::Fate;

pub(crate) fn fate(
    column: &Column,
    is_subject: bool,
    action: &dyn Action,
    site: &Site<'_>,
) -> Result<Fate, ParameterError> {
    let (name, mut parameters) = (action.method().name, action.parameters());
    let is_keyed = action.pseudonyms().is_some_and(|pseudonyms| !pseudonyms.linked);
    let is_default = parameters.as_object().is_some_and(serde_json::Map::is_empty);
    let mut in_space = None;
    if let Some(space) = &column.space
        && is_keyed
        && parameters["namespace"].is_null()
    {
        parameters["namespace"] = format!("key:{space}").into();
        in_space = Some((action.method().parse)(parameters)?);
    }
    let action = in_space.as_deref().unwrap_or(action);
    let role = if action.method() == LOOKUP {
        NumberColumn::in_table(column.kind, is_subject)
    } else if column.integer || column.space.is_some() {
        is_subject.then_some(NumberColumn::Surrogate)
    } else {
        NumberColumn::in_table(column.kind, is_subject)
    };
    let key = |inner: Box<dyn Transform>| KeyAction {
        inner: PatientIndex::bind(site.study.patients(), role, inner),
        column: column.clone(),
    };
    if column.integer && is_keyed && is_default {
        let space = column.space.as_deref().unwrap_or_default();
        let inner = Box::new(IntegerPseudonyms::new(site.study, space, action.prepare(site)?));
        let transform = Box::new(key(inner));
        return Ok(Fate::Apply { action: name, output: Output::Same, transform });
    }
    wrapped(action, site, key)
}

/// The transform of a table's patient column, for the names of that patient's notes.
pub fn patient_pseudonyms(
    column: &Column,
    action: &dyn Action,
    site: &Site<'_>,
) -> Result<Box<dyn Transform>, ParameterError> {
    match fate(column, true, action, site)? {
        Fate::Apply { transform, .. } => Ok(transform),
        Fate::Keep | Fate::Drop => action.prepare(site),
    }
}

/// Restores lost zeros, and gives null markers no pseudonym.
struct KeyAction {
    inner: Box<dyn Transform>,
    column: Column,
}

impl Transform for KeyAction {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let identity = self.column.identity(cell.value.0);
        match self.column.pad {
            _ if identity.is_empty() => Ok(Effect::Removed),
            Some(_) => self.inner.apply(&Cell { value: Secret(&identity), ..*cell }, out),
            None => self.inner.apply(cell, out),
        }
    }

    fn reads(&self) -> Reads {
        self.inner.reads()
    }

    fn given(&self) -> Option<&Merged> {
        self.inner.given()
    }

    fn tagged(&self) -> Option<&dyn Tagged> {
        self.inner.tagged().filter(|_| self.column.pad.is_none()).map(|_| self as &dyn Tagged)
    }
}

impl KeyAction {
    fn inner(&self) -> &dyn Tagged {
        self.inner.tagged().expect("`tagged` has checked it")
    }
}

impl Tagged for KeyAction {
    fn prf(&self) -> &Prf {
        self.inner().prf()
    }

    fn text<'a>(&self, cell: &Cell<'a>) -> Cow<'a, str> {
        self.inner().text(cell)
    }

    fn apply_tag(
        &self,
        cell: &Cell<'_>,
        tag: &[u8; 32],
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        // No null marker ends in a digit, and normalising leaves a last digit alone.
        let ends_in_digit = cell.value.0.as_bytes().last().is_some_and(u8::is_ascii_digit);
        if !ends_in_digit && is_missing(&cell.value.text()) {
            return Ok(Effect::Removed);
        }
        self.inner().apply_tag(cell, tag, out)
    }
}

/// A keyed permutation of the integers, by FF1 (NIST SP 800-38G) over their bits. A hash of 31 bits
/// would merge keys from some ten thousand rows on. A key that fits SQL's `integer` still does.
pub struct IntegerPseudonyms {
    cipher: FF1<Aes256>,
    /// For values that are no integers.
    fallback: Box<dyn Transform>,
}

impl IntegerPseudonyms {
    pub fn new(study: &Study, space: &str, fallback: Box<dyn Transform>) -> Self {
        let key = study.subkey(&["integer-pseudonym", space]);
        let cipher = FF1::new(key.as_slice(), 2).expect("2 is a radix of FF1");
        IntegerPseudonyms { cipher, fallback }
    }

    /// Cycle walking keeps each range to itself: 0, the other 31-bit numbers, and the rest.
    fn permute(&self, value: u64) -> u64 {
        let (least, length) = match value {
            0 => return 0,
            1..0x8000_0000 => (1, 31),
            _ => (0x8000_0000, 63),
        };
        let mut bits = BitString { value, length };
        loop {
            bits = self.cipher.encrypt(&[], &bits).expect("FF1 takes 20 bits or more");
            if bits.value >= least {
                return bits.value;
            }
        }
    }
}

impl Transform for IntegerPseudonyms {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let Some(key) = cell.value.identity().parse::<i64>().ok().filter(|key| *key > i64::MIN)
        else {
            return self.fallback.apply(cell, out);
        };
        out.extend([if key < 0 { "-" } else { "" }, &self.permute(key.unsigned_abs()).to_string()]);
        Ok(Effect::Replaced)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }
}

/// A numeral string of radix 2 in a machine word. Those of `fpe` allocate big integers.
#[derive(Clone, Copy)]
struct BitString {
    value: u64,
    length: usize,
}

impl BitString {
    fn truncated(value: u64, length: usize) -> BitString {
        BitString { value: value & ((1 << length) - 1), length }
    }
}

impl NumeralString for BitString {
    type Ops = BitString;

    fn is_valid(&self, radix: u32) -> bool {
        radix == 2
    }

    fn numeral_count(&self) -> usize {
        self.length
    }

    fn split(&self) -> (BitString, BitString) {
        let low = self.length.div_ceil(2);
        (
            BitString::truncated(self.value >> low, self.length - low),
            BitString::truncated(self.value, low),
        )
    }

    fn concat(high: BitString, low: BitString) -> BitString {
        BitString { value: high.value << low.length | low.value, length: high.length + low.length }
    }
}

impl Operations for BitString {
    type Bytes = Vec<u8>;

    fn numeral_count(&self) -> usize {
        self.length
    }

    fn to_be_bytes(&self, _: u32, bytes: usize) -> Vec<u8> {
        self.value.to_be_bytes()[8 - bytes..].to_vec()
    }

    fn add_mod_exp(self, other: impl Iterator<Item = u8>, _: u32, length: usize) -> BitString {
        BitString::truncated(self.value.wrapping_add(low_word(other)), length)
    }

    fn sub_mod_exp(self, other: impl Iterator<Item = u8>, _: u32, length: usize) -> BitString {
        BitString::truncated(self.value.wrapping_sub(low_word(other)), length)
    }
}

fn low_word(bytes: impl Iterator<Item = u8>) -> u64 {
    bytes.fold(0, |word, byte| word << 8 | u64::from(byte))
}

#[cfg(test)]
mod tests {
    use fpe::ff1::FlexibleNumeralString;

    use super::*;

    #[test]
    fn machine_words_encrypt_like_the_reference_numeral_strings() {
        let cipher = FF1::<Aes256>::new(&[7; 32], 2).unwrap();
        let numerals = |bits: BitString| -> Vec<u16> {
            (0..bits.length).rev().map(|at| (bits.value >> at & 1) as u16).collect()
        };
        for (value, length) in [(1, 31), (0x7fff_ffff, 31), (1 << 31, 63), (u64::MAX >> 1, 63)] {
            let bits = BitString { value, length };
            let expected = cipher.encrypt(&[], &FlexibleNumeralString::from(numerals(bits)));
            let found = cipher.encrypt(&[], &bits).unwrap();
            assert_eq!(numerals(found), Vec::from(expected.unwrap()));
            assert_eq!(cipher.decrypt(&[], &found).unwrap().value, value);
        }
    }
}
