//! Token features: characters, neighbours and word-list membership.

use std::cell::Cell;

use medveil_identifiers::name;

use super::reading::{Edge, Reader, Reading};
use crate::lexicon::{Sense, listed, mix};
use crate::terms::{self, Classes};
use crate::token::{Sort, Token};
use crate::vocabulary::Vocabulary;

/// The attributes of each token of a text.
#[derive(Clone, Debug, Default)]
pub(crate) struct Attributes {
    all: Vec<Attribute>,
}

/// The attributes of one token.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Attribute {
    /// Its letters without case; digits by their number and size.
    pub(super) word: u32,
    /// Its first letters. Of an ideograph: how many that write foreign names stand in a row there.
    head: u32,
    /// Its last two and three letters. Of an ideograph: how often parents choose it, and the ones
    /// beside it.
    tail: [u32; 2],
    /// Its sort of characters, with or without a blank before it. Of an ideograph also: how the
    /// words that anybody uses lie over it.
    shape: u32,
    /// Its matches in the word lists, as bits.
    pub(super) listed: u32,
    /// Of an ideograph: how its row is read as words and names.
    reading: Reading,
    /// The classes by which it tells something about its neighbours, as a title does.
    cues: Classes,
}

/// The hashes of a token's features.
#[derive(Clone, Copy)]
pub(super) struct Features {
    pub(super) all: [u32; LANES],
    /// How many of them apply to the token.
    pub(super) count: usize,
}

impl Features {
    pub(super) const NONE: Features = Features { all: [0; LANES], count: 0 };

    #[inline(always)]
    pub(super) fn hashes(&self) -> &[u32] {
        &self.all[..self.count]
    }
}

/// Bits of [`Attribute::listed`].
pub(super) mod bit {
    pub(crate) const SURNAME: u32 = 1;
    pub(crate) const GIVEN: u32 = 2;
    pub(crate) const TITLE: u32 = 4;
    pub(crate) const PLACE: u32 = 8;
    pub(crate) const PLACE_INSIDE: u32 = 16;
    pub(crate) const MEDICINE: u32 = 32;
    pub(crate) const EPONYM: u32 = 64;
    pub(crate) const COMMON: u32 = 128;
    pub(crate) const COMMON_INSIDE: u32 = 256;
    pub(crate) const RARE_NAME: u32 = 512;
    pub(crate) const FREQUENT: u32 = 1024;
}

impl Attributes {
    /// Of consecutive tokens of a text, with their `classes`.
    pub(crate) fn of(text: &str, tokens: &[Token], classes: &[Classes]) -> Attributes {
        Attributes::knowing(text, tokens, classes, false)
    }

    /// Of the tokens of a lesson, where some words are not known, as in any text.
    pub(super) fn of_lesson(text: &str, tokens: &[Token]) -> Attributes {
        Attributes::knowing(text, tokens, &terms::classify(text, tokens), true)
    }

    fn knowing(text: &str, tokens: &[Token], classes: &[Classes], some: bool) -> Attributes {
        let mut before = 0;
        let mut all: Vec<Attribute> = tokens
            .iter()
            .enumerate()
            .map(|(at, token)| {
                let attribute = Attribute::of(
                    &text[token.start..token.end],
                    &text[token.start..],
                    *token,
                    before,
                    classes[at],
                );
                before = token.end;
                attribute
            })
            .collect();
        read_rows(tokens, some, &mut all);
        let mut at = 0;
        // English words are already known by their classes.
        let mut han = tokens.iter().filter(|token| token.sort == Sort::Han);
        let searched = match han.next() {
            Some(first) => first.start..han.next_back().unwrap_or(first).end,
            None => 0..0,
        };
        for mut word in listed(&text[searched.clone()]) {
            (word.start, word.end) = (searched.start + word.start, searched.start + word.end);
            while tokens.get(at).is_some_and(|token| token.end <= word.start) {
                at += 1;
            }
            let mut first = true;
            while let Some(token) = tokens.get(at).filter(|token| token.start < word.end) {
                all[at].listed |= match word.sense {
                    Sense::Place if first => bit::PLACE,
                    Sense::Place => bit::PLACE_INSIDE,
                    Sense::Medicine => bit::MEDICINE,
                    Sense::Eponym => bit::EPONYM,
                    Sense::Common if first => bit::COMMON,
                    Sense::Common => bit::COMMON_INSIDE,
                };
                first = false;
                if token.end > word.end {
                    break;
                }
                at += 1;
            }
        }
        Attributes { all }
    }

    /// Whether a token is an ideograph.
    #[inline]
    pub(super) fn is_han(&self, at: usize) -> bool {
        self.all[at].sort() == Sort::Han as u32
    }

    /// Takes a token's letters and names away, as if it was never seen: by this, training learns
    /// from what stands around it.
    pub(super) fn forget(&mut self, at: usize, lists: bool) {
        let attribute = &mut self.all[at];
        attribute.word = UNSEEN;
        // An ideograph keeps its `head`, because many ideographs share that value.
        if attribute.sort() != Sort::Han as u32 {
            attribute.head = UNSEEN;
        }
        if lists {
            attribute.listed &=
                !(bit::SURNAME | bit::GIVEN | bit::PLACE | bit::PLACE_INSIDE | bit::RARE_NAME);
        }
    }

    /// The features of a token.
    pub(super) fn features(&self, at: usize) -> impl Iterator<Item = u32> {
        let Features { all, count } = self.feature_array(at);
        all.into_iter().take(count)
    }

    /// The same, for scoring.
    #[inline(always)]
    pub(super) fn feature_array(&self, at: usize) -> Features {
        let get = |by: isize| self.all.get(at.wrapping_add_signed(by)).unwrap_or(&EDGE);
        let [c, d, e, this, f, g, h] = [get(-3), get(-2), get(-1), get(0), get(1), get(2), get(3)];
        let Reading { odds, piece, beside, sorts } = this.reading;
        let odds = odds.map(u32::from);
        let mut all = [
            // Scripts have nothing in common.
            [1, this.sort() + 1, 0, 0],
            [2, this.word, 0, 0],
            [3, e.word, 0, 0],
            [4, f.word, 0, 0],
            [5, d.word, 0, 0],
            [6, g.word, 0, 0],
            [7, c.word, d.word, e.word],
            [8, h.word, 0, 0],
            [9, e.word, this.word, 0],
            [10, this.word, f.word, 0],
            [11, d.word, e.word, 0],
            [12, f.word, g.word, 0],
            [13, this.head, this.shape, 0],
            [14, this.tail[0], this.shape, 0],
            [15, this.tail[1], this.shape, 0],
            [16, e.shape, this.shape, f.shape],
            [17, d.shape, e.shape, this.shape],
            [18, this.shape, f.shape, g.shape],
            [19, this.listed, this.shape, 0],
            [20, e.listed, this.listed, f.listed],
            [21, this.listed, f.listed, g.listed],
            [22, e.word, this.shape, this.listed],
            [23, f.word, this.shape, this.listed],
            [24, d.listed, e.listed, this.listed],
            [25, d.word, this.shape, this.listed],
            [26, g.word, this.shape, this.listed],
            [27, this.word, this.shape, 0],
            [28, this.word, this.shape, f.shape],
            // The others are of ideographs alone.
            [29, odds[0], 0, 0],
            [30, odds[1], 0, 0],
            [31, odds[2], odds[3], 0],
            [32, odds[0], odds[1], f.reading.odds[1].into()],
            [33, e.reading.piece, piece, f.reading.piece],
            [34, piece, beside[0], 0],
            [35, piece, beside[1], 0],
            [36, piece, sorts, 0],
            [37, piece, this.word, 0],
        ];
        let is_han = this.sort() == Sort::Han as u32;
        if !is_han {
            all[OF_ANY_TOKEN..OF_ANY_TOKEN + CUES].copy_from_slice(&[
                [38, this.cues, this.shape, 0],
                [39, e.cues, this.shape, 0],
                [40, f.cues, this.shape, 0],
                [41, d.cues, e.shape, this.shape],
                [42, g.cues, f.shape, this.shape],
                [43, h.cues, f.shape, g.shape],
            ]);
        }
        Features { all: hashes(&all), count: if is_han { FEATURES } else { OF_ANY_TOKEN + CUES } }
    }
}

/// Reads each row of ideographs.
fn read_rows(tokens: &[Token], some: bool, all: &mut [Attribute]) {
    /// Longer rows are read in parts, so that costs and memory stay small.
    const LONGEST: usize = 4_096;
    thread_local! {
    /// Reused between texts: for a short one, growing the buffers costs as much as reading it.
    static READER: Cell<Reader> = Cell::default();
    }
    let (mut reader, mut row, mut at) = (READER.take(), Vec::with_capacity(32), 0);
    let rows = tokens.chunk_by(|a, b| a.sort == Sort::Han && b.sort == Sort::Han);
    for tokens in rows.flat_map(|tokens| tokens.chunks(LONGEST)) {
        let all = &mut all[at..at + tokens.len()];
        at += tokens.len();
        if tokens[0].sort == Sort::Han {
            row.clear();
            row.extend(tokens.iter().map(|token| token.first));
            reader.read(&row, some, |at, reading| all[at].reading = reading);
            lay_words(&reader.edges, all);
            lay_names(&row, all);
        }
    }
    READER.set(reader);
}

/// Says of each ideograph how the usual words lie over it. Words may overlap: in 王明天天来 there
/// are 明天 and 天天.
fn lay_words(edges: &[Edge], all: &mut [Attribute]) {
    for word in edges.iter().filter(|edge| edge.is_usual) {
        let length = (word.end - word.start - 1) as u32;
        for (at, bits) in [(word.start, BEGINS), (word.end - 1, ENDS)] {
            let shape = &mut all[at].shape;
            *shape = *shape & !(3 << bits) | (*shape >> bits & 3).max(length) << bits;
        }
        for inside in &mut all[word.start + 1..word.end - 1] {
            inside.shape |= 1 << INSIDE;
        }
    }
}

/// Says of each ideograph how names are written around it.
fn lay_names(row: &[char], all: &mut [Attribute]) {
    let mut at = 0;
    for run in row.split(|c| !name::is_transcribing(*c)) {
        let length = run.len().min(7) as u32;
        all[at..at + run.len()].iter_mut().for_each(|attribute| attribute.head = length);
        at += run.len() + 1;
    }
    let vocabulary = Vocabulary::get();
    let class =
        |at: usize| row.get(at).map_or(0, |c| u32::from(vocabulary.ideograph(*c).given_class));
    let (mut before, mut own, mut next) = (0, class(0), class(1));
    for (at, attribute) in all.iter_mut().enumerate() {
        let last = class(at + 2);
        attribute.tail = [8 | own | next << 4, 8 | own | before << 4 | last << 7];
        (before, own, next) = (own, next, last);
    }
}

/// Bits of [`Attribute::shape`] of an ideograph: the length of the longest word that begins there
/// and of one that ends there, less one, and whether it is inside of one.
const BEGINS: u32 = 9;
const ENDS: u32 = 11;
const INSIDE: u32 = 13;

/// How many features an ideograph has.
const FEATURES: usize = 37;
/// The same, padded to whole vectors.
pub(super) const LANES: usize = FEATURES.next_multiple_of(8);
/// How many features every token has.
const OF_ANY_TOKEN: usize = 28;
/// How many more features a token has that is not an ideograph.
const CUES: usize = 6;

/// The hash of each feature: its number, and what it is about.
#[inline(always)]
fn hashes(features: &[[u32; 4]; FEATURES]) -> [u32; LANES] {
    let mut hashes = [0; LANES];
    for (hash, feature) in hashes.iter_mut().zip(features) {
        *hash = feature[0];
    }
    for part in 1..4 {
        let mut parts = [0; LANES];
        for (to, feature) in parts.iter_mut().zip(features) {
            *to = feature[part];
        }
        for (hash, part) in hashes.iter_mut().zip(&parts) {
            *hash = mix(*hash, *part);
        }
    }
    hashes
}

/// The attributes of the places before the first token and after the last.
const EDGE: Attribute = Attribute {
    word: 1,
    head: 1,
    tail: [1; 2],
    shape: 1,
    listed: 0,
    reading: Reading::NONE,
    cues: 0,
};
/// The letters of a word that is taken for one never seen.
const UNSEEN: u32 = 2;

impl Attribute {
    /// The number of its [`Sort`].
    #[inline]
    fn sort(self) -> u32 {
        self.shape >> 1 & 7
    }

    #[inline]
    fn of(piece: &str, rest: &str, token: Token, before: usize, classes: Classes) -> Attribute {
        let apart = u32::from(token.start > before);
        let (mut word, mut listed) = (HASH, 0);
        let mut shape = token.sort as u32;
        let (mut head, mut tail) = (0, [0; 2]);
        match token.sort {
            Sort::Digits => {
                // Years, days and months are told by their size, other numbers by their length.
                let length = piece.chars().count().min(24) as u32;
                // Digits may be as wide as ideographs.
                let digits = piece.chars().take(9).map(|c| u32::from(c) & 0xf);
                let value = digits.fold(0, |value, digit| value * 10 + digit);
                let size = match (length < 10).then_some(value) {
                    Some(0..=12) if length <= 2 => 1,
                    Some(13..=31) if length == 2 => 2,
                    Some(32..=99) if length == 2 => 3,
                    Some(1900..=2099) if length == 4 => 4,
                    _ => 5,
                };
                word = mix(mix(word, length), size);
                shape |= length << 4;
            }
            Sort::Han => {
                word = mix(word, u32::from(token.first));
                listed |= match name::begins_surname(token.first)
                    .then(|| name::chinese_surname(rest))
                    .flatten()
                {
                    Some(length) if length > piece.len() => bit::SURNAME | bit::TITLE,
                    Some(_) => bit::SURNAME,
                    None => 0,
                };
                if name::is_given_character(token.first) {
                    listed |= bit::GIVEN;
                }
            }
            Sort::Word => {
                let mut letters = 0;
                let mut last = [0; 3];
                let (mut capitals, mut other) = (0, false);
                for c in piece.chars() {
                    let lower = if c.is_ascii() {
                        c.to_ascii_lowercase()
                    } else {
                        c.to_lowercase().next().unwrap_or(c)
                    };
                    capitals += u32::from(c.is_uppercase());
                    other |= !c.is_ascii();
                    word = mix(word, u32::from(lower));
                    letters += 1;
                    if letters <= 3 {
                        head = mix(head, u32::from(lower));
                    }
                    last = [last[1], last[2], u32::from(lower)];
                }
                let first = u32::from(piece.starts_with(char::is_uppercase));
                let case = match (first, capitals) {
                    (_, 0) => 0,
                    (1, 1) if letters > 1 => 1,
                    (1, 1) => 2,
                    (_, all) if all == letters => 3,
                    _ => 4,
                };
                shape |= case << 4 | u32::from(other) << 7 | u32::from(letters > 3) << 8;
                tail = [mix(last[1], last[2]), mix(mix(last[0], last[1]), last[2])];
                let bits = [
                    (terms::GIVEN, bit::GIVEN),
                    (terms::SURNAME, bit::SURNAME),
                    (terms::NAME, bit::RARE_NAME),
                    (terms::PLACE, bit::PLACE),
                    (terms::TITLE, bit::TITLE),
                    (terms::EVERYDAY, bit::COMMON),
                    (terms::FREQUENT, bit::FREQUENT),
                    (terms::MEDICAL, bit::MEDICINE),
                ];
                listed =
                    bits.iter().map(|(class, bit)| u32::from(classes & class != 0) * bit).sum();
            }
            Sort::Mark => {
                word = mix(word, u32::from(token.first));
                shape |= (word & 0xffff) << 4;
            }
            Sort::Line => {}
        }
        Attribute {
            word,
            head,
            tail,
            shape: shape << 1 | apart,
            listed,
            reading: Reading::NONE,
            cues: classes / terms::FUNCTION,
        }
    }
}

const HASH: u32 = 0x9e37_79b9;
