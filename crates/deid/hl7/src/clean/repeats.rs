//! Gives an identifier its pseudonym in the kept fields of the same message, too. Otherwise the
//! message would show both side by side.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

use medveil_deid_core::action::Change;
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::plan::{Match, Plan};
use memchr::{memmem, memrchr2};

use crate::derivation::is_distinctive;
use crate::message::{FRAME, Message, is_header};
use crate::model::Model;
use crate::place::Place;

/// The identifiers that were pseudonymised in one message.
#[derive(Default)]
pub(super) struct Replaced {
    /// Ranges of the message and of `pseudonyms`.
    pairs: Vec<(Range<usize>, Range<usize>)>,
    pseudonyms: Vec<u8>,
}

impl Replaced {
    pub fn clear(&mut self) {
        self.pairs.clear();
        self.pseudonyms.clear();
    }

    pub fn count(&self) -> usize {
        self.pairs.len()
    }

    /// The values after the first `count`, each with its pseudonym.
    pub fn since(&self, count: usize) -> impl Iterator<Item = (&Range<usize>, &[u8])> {
        self.pairs[count..].iter().map(|(value, new)| (value, &self.pseudonyms[new.clone()]))
    }

    pub fn add(&mut self, message: &[u8], value: Range<usize>, pseudonym: &[u8]) {
        if is_distinctive(&message[value.clone()]) {
            let start = self.pseudonyms.len();
            self.pseudonyms.extend_from_slice(pseudonym);
            self.pairs.push((value, start..self.pseudonyms.len()));
        }
    }
}

/// Replaces repeated identifiers, and remembers their fields for the report.
pub(super) struct Repeats {
    /// Places that a rule keeps by name.
    exempt: Vec<Place>,
    found: Mutex<BTreeSet<Place>>,
}

impl Repeats {
    pub fn new(plan: &Plan) -> Repeats {
        let keeping = plan.rules.iter().filter(|rule| rule.action.method().change == Change::Kept);
        let exempt = keeping.filter_map(|rule| match &rule.matcher {
            Match::Hl7(place) => place.parse().ok(),
            _ => None,
        });
        Repeats { exempt: exempt.collect(), found: Mutex::default() }
    }

    pub fn take_fields(&self) -> BTreeSet<Place> {
        std::mem::take(&mut *self.found.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// The cleaned message without repeats; `None` if it has none.
    pub fn replace(
        &self,
        message: &Message<'_>,
        done: &Replaced,
        cleaned: &[u8],
    ) -> Option<Vec<u8>> {
        let raw = |value: &Range<usize>| &message.bytes[value.clone()];
        // Unlike `memmem`, the search for a short string needs no preparation.
        let text = simdutf8::basic::from_utf8(cleaned).ok();
        let occurs = |value: &Range<usize>| match text.zip(std::str::from_utf8(raw(value)).ok()) {
            Some((text, value)) => text.contains(value),
            None => memmem::find(cleaned, raw(value)).is_some(),
        };
        if done.pairs.len() <= FEW && !done.pairs.iter().any(|(value, _)| occurs(value)) {
            return None;
        }
        let pairs = done.pairs.iter().rev().filter(|(value, _)| !is_time(raw(value)));
        let pseudonyms: BTreeMap<_, _> =
            pairs.map(|(value, new)| (raw(value), &done.pseudonyms[new.clone()])).collect();
        let (shape, marks) = (message.letters.shape(cleaned), message.separators);
        let marks = [marks.field, marks.repetition, marks.component, marks.subcomponent];
        let (mut out, mut copied, mut start) = (Vec::new(), 0, 0);
        for value in shape.split(|byte| marks.contains(byte) || *byte < b' ') {
            let end = start + value.len();
            if let Some(pseudonym) = pseudonyms.get(&cleaned[start..end])
                && let Some(place) = self.field(&shape[..start], marks[0])
            {
                self.found.lock().unwrap_or_else(PoisonError::into_inner).insert(place);
                out.extend_from_slice(&cleaned[copied..start]);
                out.extend_from_slice(pseudonym);
                copied = end;
            }
            start = end + 1;
        }
        (copied > 0).then(|| [&out, &cleaned[copied..]].concat())
    }

    /// The field in which `before` ends, unless it must stay as it is.
    fn field(&self, before: &[u8], separator: u8) -> Option<Place> {
        let line = &before[memrchr2(b'\r', b'\n', before).map_or(0, |end| end + 1)..];
        let segment = *line.strip_prefix(&[FRAME]).unwrap_or(line).first_chunk()?;
        let field = memchr::memchr_iter(separator, line).count() + usize::from(is_header(&segment));
        let ty = match (&segment, field) {
            (b"OBX", 5) => line.split(|byte| *byte == separator).nth(2),
            (_, 0) => return None,
            _ => Model::get().field(&segment, field).map(|field| field.ty.as_bytes()),
        };
        let is_quantity = matches!(ty, Some(b"NM" | b"SN" | b"NA" | b"CQ" | b"CP" | b"MO"));
        let is_exempt = self.exempt.iter().any(|at| at.segment == segment && at.field == field);
        (!is_quantity && !is_exempt).then_some(Place {
            segment,
            field,
            component: 0,
            subcomponent: 0,
        })
    }
}

/// Many senders use the time as a control id.
fn is_time(value: &[u8]) -> bool {
    let date = std::str::from_utf8(&value[..value.len().min(8)]).ok().and_then(Date::parse);
    date.is_some_and(|parsed| (1900..2100).contains(&parsed.date.year()))
}

/// Up to this many identifiers, searching for each is faster than looking up every value.
const FEW: usize = 32;
