//! Local recoding: replaces a patient's attributes in a PID segment that the rules have cleaned.

use std::ops::Range;
use std::sync::Arc;

use medveil_deid_core::detect::answers;
use medveil_deid_core::kind::Kind;

use crate::attributes::{ADDRESS, ATTRIBUTES};
use crate::escape;
use crate::message::{Line, Message};
use crate::people::{pieces, read};

/// Takes a patient's raw identifier, and changes the values of the
/// [attributes](crate::recoded_attributes) in place. An empty value is removed.
pub type Recoder = Arc<dyn Fn(&str, &mut [String]) + Send + Sync>;

/// The values of the attributes in a PID segment.
pub(crate) fn attributes(segment: &Message<'_>) -> [String; ATTRIBUTES.len()] {
    let fields = segment.fields::<40>(&Line { start: 0, end: segment.bytes.len() });
    let value = |field: usize, component: usize| {
        let field = Some(fields[field].clone()).filter(|field| !field.is_empty())?;
        let first = pieces(segment, field, segment.separators.repetition).next()?;
        let value = pieces(segment, first, segment.separators.component).nth(component - 1);
        read(segment, value.filter(|value| !value.is_empty())?)
    };
    ATTRIBUTES.map(|(.., field, component)| value(field, component).unwrap_or_default())
}

/// Recodes a cleaned PID segment of `message`. Only the first repetition of an attribute stays.
pub(crate) fn patient(
    message: &Message<'_>,
    segment: &[u8],
    id: &str,
    recoder: &Recoder,
) -> Vec<u8> {
    let separators = message.separators;
    let cleaned = message.with_bytes(segment);
    let ranges: Vec<_> = pieces(&cleaned, 0..segment.len(), separators.field).collect();
    let first = |field: usize| {
        let range = ranges.get(field).cloned().unwrap_or_default();
        pieces(&cleaned, range, separators.repetition).next().unwrap_or_default()
    };
    let values = attributes(&cleaned);
    let mut labels = values.clone();
    recoder(id, &mut labels);

    let mut fields: Vec<Vec<u8>> = ranges.iter().map(|at| segment[at.clone()].to_vec()).collect();
    let mut address = Vec::new();
    for (at, (_, kind, field, component)) in ATTRIBUTES.into_iter().enumerate() {
        let (label, mut written) = (&labels[at], Vec::new());
        let is_code = field != ADDRESS && kind != Kind::BirthDate;
        if is_code && !label.is_empty() && *label == values[at] {
            // An unchanged code keeps its text and coding system.
            written.extend_from_slice(&segment[first(field)]);
        } else if kind != Kind::BirthDate || is_date(label) {
            let own = pieces(&cleaned, first(field), separators.component).nth(component - 1);
            write_label(&cleaned, own.unwrap_or_default(), label, &mut written);
        }
        if field == ADDRESS {
            set(&mut address, component - 1, written);
        } else {
            set(&mut fields, field, written);
        }
    }
    set(&mut fields, ADDRESS, join(address, separators.component));
    join(fields, separators.field)
}

/// Writes a label in the place of a component. One that equals a component with several values
/// leaves them apart, since escaping their separators would make them a new value.
pub(crate) fn write_label(
    message: &Message<'_>,
    own: Range<usize>,
    label: &str,
    out: &mut Vec<u8>,
) {
    let marks = [message.separators.subcomponent, message.separators.repetition];
    let has_several = message.shape[own.clone()].iter().any(|byte| marks.contains(byte));
    if has_several && read(message, own.clone()).as_deref() == Some(label) {
        out.extend_from_slice(&message.bytes[own]);
    } else {
        escape::write(label, &message.separators, message.letters, out);
    }
}

/// Whether an OBX segment has a demographic as its result.
pub(crate) fn answers_demographic(message: &Message<'_>, line: &Line) -> bool {
    let [_, _, _, code, _, value, unit] = message.fields::<7>(line);
    // Most results are measurements. The caller knows ages by other means.
    if !unit.is_empty() && message.bytes[value.clone()].first().is_some_and(u8::is_ascii_digit) {
        return false;
    }
    let texts = |field| -> Vec<String> {
        let repetitions = pieces(message, field, message.separators.repetition);
        let parts = |range| pieces(message, range, message.separators.component).take(2);
        repetitions.flat_map(parts).filter_map(|part| read(message, part)).collect()
    };
    let (items, results) = (texts(code), texts(value));
    let asked = items.iter().find_map(|item| answers::asked(item));
    let is_named = items.iter().any(|item| answers::is_named(item));
    results.iter().any(|result| {
        asked.is_some_and(|kind| answers::is_answer(kind, result))
            || answers::stated(result, is_named).is_some()
    })
}

fn is_date(text: &str) -> bool {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    matches!(digits, 4 | 6 | 8) && digits == text.len() || matches!(digits, 10 | 12 | 14)
}

fn set(parts: &mut Vec<Vec<u8>>, at: usize, value: Vec<u8>) {
    parts.resize(parts.len().max(at + 1), Vec::new());
    parts[at] = value;
}

/// Leaves out trailing separators, which would tell that a value was removed.
pub(crate) fn join(mut parts: Vec<Vec<u8>>, separator: u8) -> Vec<u8> {
    while parts.last().is_some_and(Vec::is_empty) {
        parts.pop();
    }
    parts.join(&separator)
}
