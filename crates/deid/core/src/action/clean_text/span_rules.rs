//! Says which spans and stand-ins a plan allows, for a checker that has no detector.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::ops::Range;

use medveil_identifiers::name::is_han;
use medveil_notes::{
    StandIns, Surrogates, age_band, is_time_zone, keep_layout, moved_weekday, with_year,
};
use sha2::{Digest, Sha256};

use super::{InStudy, ShiftedDates, TextCleaner, write_kind, write_tag};
use crate::action::{Cell, Secret, SpanRules};
use crate::kind::{Class, Kind};
use crate::spans::{Pass, Span};

impl SpanRules for TextCleaner {
    fn fingerprint(&self, pass: Pass, cell: &Cell<'_>, text: &str) -> u64 {
        let patient = cell.subject.map(Secret::identity).unwrap_or_default();
        let mut hash = Sha256::new_with_prefix([pass as u8]);
        for part in [&*self.label, &*patient, text] {
            hash.update((part.len() as u32).to_le_bytes());
            hash.update(part);
        }
        let digest = hash.finalize();
        u64::from_le_bytes(std::array::from_fn(|at| digest[at]))
    }

    fn allows(&self, pass: Pass, cell: &Cell<'_>, text: &str, spans: &[Span]) -> bool {
        let key = InStudy { cleaner: self, cell, patient_shift: OnceCell::new() };
        let (mut at, mut previous) = (0, Cow::Borrowed(""));
        for span in spans {
            let (start, end) = (span.start as usize, span.end as usize);
            let piece = text.get(start..end).filter(|piece| !piece.is_empty());
            let Some((between, piece)) = text.get(at..start).zip(piece) else { return false };
            at = end;

            // The second date of a list may take its year from the first.
            let kind = Kind::from_name(&span.kind);
            let is_date = kind == Some(Kind::EventDate);
            let dated = is_date.then(|| with_year(&previous, between, piece)).flatten();
            previous = dated.map_or(piece.into(), Cow::Owned);

            let stand_in = span.stand_in.as_str();
            let is_allowed = match (pass, kind) {
                (Pass::Findings, Some(kind)) => {
                    is_tag(kind, piece, stand_in)
                        || key.allows_derived(kind, [piece, &previous], stand_in)
                }
                (Pass::Stamps, None) => span.kind.is_empty() && key.allows_stamp(piece, stand_in),
                (Pass::Residue, Some(kind)) => is_tag(kind, piece, stand_in),
                _ => false,
            };
            if !is_allowed {
                return false;
            }
        }
        true
    }

    fn has_indexed_identifier(&self, cell: &Cell<'_>, text: &str) -> bool {
        let patient = cell.subject.map(Secret::identity).unwrap_or_default();
        self.find_indexed(text, &patient).is_some()
    }

    fn has_identifier(&self, text: &str, kind: Kind, identifier: &str) -> bool {
        self.find_exactly(text, kind, identifier).is_some()
    }
}

impl TextCleaner {
    /// The first place of an identifier that cannot stand in a text by chance.
    pub(super) fn find_exactly(&self, text: &str, kind: Kind, value: &str) -> Option<Range<usize>> {
        let value = value.trim();
        let may_count = kind.class() == Class::DirectIdentifier && !self.kept.contains(kind);
        if !may_count || !text.contains(value) || !is_distinctive(kind, value) {
            return None;
        }
        let mut places = text.match_indices(value).map(|(at, _)| at..at + value.len());
        places.find(|place| stands_alone(text, place))
    }
}

impl InStudy<'_> {
    /// Whether a stand-in is the band, the surrogate or the shifted date of its piece, and the plan
    /// has these. `whole` is the piece with the year that it has taken over.
    fn allows_derived(&self, kind: Kind, [piece, whole]: [&str; 2], stand_in: &str) -> bool {
        let cleaner = self.cleaner;
        let has_surrogate = match (kind, &cleaner.common_days) {
            (Kind::Age, _) => false,
            (Kind::EventDate, Some(common)) => !common.contains(&ShiftedDates::day(whole)),
            (Kind::EventDate, None) => cleaner.surrogates || cleaner.shifts_in_columns,
            _ => cleaner.surrogates,
        };

        let mut derived = String::new();
        if kind == Kind::Age && cleaner.hidden.contains(kind) {
            // A decade such as `40s` is its own band.
            derived = age_band(piece).filter(|_| stand_in != piece).unwrap_or(piece.to_owned());
        } else if has_surrogate && !cleaner.hidden.contains(kind) {
            Surrogates(self).write(kind, whole, false, &mut derived);
        } else {
            return false;
        }
        keep_layout(piece, &mut derived);
        derived == stand_in
    }

    /// A time zone is dropped. A weekday becomes a tag, or moves with its patient's dates.
    fn allows_stamp(&self, piece: &str, stand_in: &str) -> bool {
        if stand_in.is_empty() {
            return is_time_zone(piece);
        }
        let moved = self.patient_shift().and_then(|days| moved_weekday(piece, days));
        moved.as_deref() == Some(stand_in) || is_tag(Kind::EventDate, piece, stand_in)
    }
}

/// Whether a stand-in is a tag of this kind, in either language.
fn is_tag(kind: Kind, piece: &str, stand_in: &str) -> bool {
    let mut tag = String::new();
    [false, true].into_iter().any(|chinese| {
        [false, true].into_iter().any(|is_hidden| {
            tag.clear();
            if is_hidden {
                write_kind(kind, chinese, &mut tag);
            } else {
                write_tag(kind, piece, chinese, &mut tag);
            }
            keep_layout(piece, &mut tag);
            tag == stand_in
        })
    })
}

/// Whether a value is no common word, single name or small number.
fn is_distinctive(kind: Kind, value: &str) -> bool {
    let letters = value.chars().filter(|c| c.is_alphanumeric()).count();
    let is_long_enough = match kind {
        Kind::PersonName if value.contains(is_han) => letters >= 3,
        Kind::PersonName => letters >= 6 && value.contains(' '),
        _ => letters >= 6 && value.contains(|c: char| c.is_ascii_digit() || c == '@'),
    };
    is_long_enough && !crate::cell::is_missing(value)
}

/// Whether a piece is no part of a longer word or of a decimal number. Chinese has no spaces.
fn stands_alone(text: &str, place: &Range<usize>) -> bool {
    let (before, piece, after) = (&text[..place.start], &text[place.clone()], &text[place.end..]);
    let is_cut = before.ends_with(is_letter) && piece.starts_with(is_letter)
        || piece.ends_with(is_letter) && after.starts_with(is_letter);
    let is_decimal = matches!(before.as_bytes(), [.., b'0'..=b'9', b'.'])
        || matches!(after.as_bytes(), [b'.', b'0'..=b'9', ..]);
    !is_cut && !is_decimal
}

fn is_letter(character: char) -> bool {
    character.is_alphanumeric() && !is_han(character)
}
