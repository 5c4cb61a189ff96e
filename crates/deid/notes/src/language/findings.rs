//! Decodes token probabilities into names, places and organisations.

use std::ops::Range;

use medveil_encoder::math::exp;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::name::{self, is_han};

use super::{Read, role};
use crate::{Cleaner, Finding, Reason};

/// What the language model makes of the Chinese lines of a text.
pub(crate) struct Opinion<'a> {
    pub(super) text: &'a str,
    /// In the order of the text.
    pub(super) read: Vec<Read>,
}

/// At the usual caution, a name needs one piece with these odds.
const NAME: f32 = 1.2;
/// The same of a name without ideographs. The model knows few words in Latin letters.
const LATIN_NAME: f32 = 50.0;
/// The pieces beside that one belong to the name with these odds.
const REST: f32 = 0.1;
/// A name of the small model stays one if its pieces have these odds on average.
const SECONDED: f32 = 0.05;
/// The same without ideographs.
const LATIN_SECONDED: f32 = 0.001;
/// A place or an organisation needs one piece with these odds, and reaches as far as they are even.
const PLACE: f32 = 9.0;

impl Read {
    fn name(&self) -> f32 {
        self.shares[role::NAME_BEGINS] + self.shares[role::NAME_GOES_ON]
    }

    fn named_thing(&self) -> f32 {
        self.shares[role::PLACE] + self.shares[role::ORGANISATION]
    }
}

/// The probability that stands for these odds at a caution. 16 more steps of it halve the odds.
pub(super) fn least(odds: f32, caution: u8) -> f32 {
    let odds = odds * exp((f32::from(Cleaner::CAUTION) - f32::from(caution)) / 23.0);
    odds / (1.0 + odds)
}

impl Opinion<'_> {
    /// Whether the model has read these bytes, and takes them for no name.
    pub(crate) fn rejects_name(&self, bytes: Range<usize>, caution: u8) -> bool {
        let first = self.read.partition_point(|piece| piece.bytes.end <= bytes.start);
        let pieces = self.read[first..].iter().take_while(|piece| piece.bytes.start < bytes.end);
        let (count, sum) =
            pieces.fold((0.0, 0.0), |(count, sum), it| (count + 1.0, sum + it.name()));
        let has_han = self.text[bytes.clone()].contains(is_han);
        sum < count * least(if has_han { SECONDED } else { LATIN_SECONDED }, caution)
    }

    /// The names, and then the places and organisations.
    pub(crate) fn findings(&self, caution: u8) -> Vec<Finding> {
        let mut found = Vec::new();
        for run in self.runs(Read::name, least(REST, caution)) {
            let goes_on = |_: &Read, next: &Read| {
                next.shares[role::NAME_BEGINS] < next.shares[role::NAME_GOES_ON]
            };
            for pieces in run.chunk_by(goes_on) {
                let has_han = pieces.iter().any(|it| self.text[it.bytes.clone()].contains(is_han));
                let odds = if has_han { NAME } else { LATIN_NAME };
                found.extend(self.finding(Kind::PersonName, pieces, Read::name, odds, caution));
            }
        }
        for run in self.runs(Read::named_thing, least(1.0, caution)) {
            let sum = |role: usize| run.iter().map(|piece| piece.shares[role]).sum::<f32>();
            let is_place = sum(role::PLACE) > sum(role::ORGANISATION);
            let kind = if is_place { Kind::Geography } else { Kind::Institution };
            found.extend(self.finding(kind, run, Read::named_thing, PLACE, caution));
        }
        found
    }

    /// The longest runs of pieces, each within a line, that have at least some probability.
    fn runs(&self, share: fn(&Read) -> f32, least: f32) -> impl Iterator<Item = &[Read]> {
        let together =
            |a: &Read, b: &Read| !self.text[a.bytes.start..b.bytes.start].contains(['\n', '\r']);
        let lines = self.read.chunk_by(together);
        lines.flat_map(move |line| line.split(move |piece| share(piece) < least))
    }

    fn finding(
        &self,
        kind: Kind,
        pieces: &[Read],
        share: fn(&Read) -> f32,
        odds: f32,
        caution: u8,
    ) -> Option<Finding> {
        let is_letter = |it: &&Read| self.text[it.bytes.clone()].starts_with(char::is_alphanumeric);
        let mut letters = pieces.iter().filter(is_letter);
        let best = letters.clone().map(share).fold(0.0, f32::max);
        let (start, end) = (letters.clone().next()?.bytes.start, letters.next_back()?.bytes.end);
        // The model reads long words in pieces.
        let is_word = |c: char| c.is_ascii_alphabetic();
        let start = match self.text[start..].starts_with(is_word) {
            true => self.text[..start].trim_end_matches(is_word).len(),
            false => start,
        };
        let end = match self.text[..end].ends_with(is_word) {
            true => self.text.len() - self.text[end..].trim_start_matches(is_word).len(),
            false => end,
        };
        let words = &self.text[start..end];
        let is_enough = match words.chars().nth(1) {
            Some(_) => words.contains(char::is_alphabetic),
            None => kind == Kind::PersonName && is_surname(words),
        };
        let reason = Reason::Meaning { percent: (best * 100.0).round() as u8 };
        (is_enough && best >= least(odds, caution)).then_some(Finding { kind, start, end, reason })
    }
}

fn is_surname(word: &str) -> bool {
    word.starts_with(is_han) && name::chinese_surname(word).is_some()
}
