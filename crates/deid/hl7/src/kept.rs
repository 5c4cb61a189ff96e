//! Notices when direct identifiers of patients are released unchanged.

use crate::message::{Line, Message};
use crate::people::pieces;

/// Fields of PID, with their components that identify the person.
const FIELDS: [(usize, &[usize]); 12] = [
    (2, &[1]),
    (3, &[1]),
    (4, &[1]),
    (5, &[1, 2]),
    (6, &[1]),
    (9, &[1, 2]),
    (11, &[1]),
    (13, &[1, 4, 7, 12]),
    (14, &[1, 4, 7, 12]),
    (18, &[1]),
    (19, &[1]),
    (20, &[1]),
];

/// The fields of a PID that still have an identifier in `segment`, as one bit per field number.
pub(crate) fn fields(message: &Message<'_>, line: &Line, segment: &[u8]) -> u32 {
    let released = message.with_bytes(segment);
    let before = message.fields::<21>(line);
    let after = released.fields::<21>(&Line { start: 0, end: segment.len() });
    let mut kept = 0;
    for (number, components) in FIELDS.into_iter().filter(|(at, _)| !after[*at].is_empty()) {
        let before = &before[number];
        let mut after = values(&released, after[number].clone(), components);
        if after.any(|value| values(message, before.clone(), components).any(|raw| raw == value)) {
            kept |= 1 << number;
        }
    }
    kept
}

/// The places of a result of [`fields`].
pub(crate) fn places(kept: u32) -> Vec<String> {
    let fields = FIELDS.iter().filter(|(field, _)| kept & (1 << field) != 0);
    fields.map(|(field, _)| format!("PID-{field}")).collect()
}

/// The repetitions that are compared, which bounds the work for a hostile field.
const MAX_REPETITIONS: usize = 32;

/// The values of some components, without placeholders such as `""` and `*`.
fn values<'a>(
    message: &'a Message<'a>,
    field: std::ops::Range<usize>,
    components: &'a [usize],
) -> impl Iterator<Item = &'a [u8]> {
    let Message { bytes, separators, .. } = *message;
    let last = components.last().copied().unwrap_or_default();
    pieces(message, field, separators.repetition)
        .take(MAX_REPETITIONS)
        .flat_map(move |repetition| {
            (1..=last).zip(pieces(message, repetition, separators.component))
        })
        .filter(|(component, _)| components.contains(component))
        .map(move |(_, range)| &bytes[range])
        .filter(|value| value.iter().any(|byte| byte.is_ascii_alphanumeric() || !byte.is_ascii()))
}
