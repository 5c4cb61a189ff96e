//! The residual check: finds the run's own names, numbers and addresses in any text.
//!
//! A value matches whole words, whatever their case, accents, width and punctuation. A distinctive
//! value, such as a full name or a telephone number, counts everywhere. A surname or a short number
//! occurs by chance too, so it counts only in its own patient's records.
//!
//! Values are held as 64-bit hashes. An automaton over a large hospital's would take gigabytes.

use std::borrow::Cow;
use std::io;
use std::ops::Range;

use medveil_identifiers::code::division;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::{cell, name};

use crate::block_patients::BlockPatients;
use crate::bloom_filter::BloomFilter;
use crate::identifier_set::IdentifierSet;
use crate::meaning::GroupShifts;
use crate::parts::Packed;
use crate::records::PatientRecords;
use crate::sample::{SEED, hash, mix};
use crate::text;

/// The identifiers of the people in a run.
#[derive(Default)]
pub struct Identifiers {
    pub(crate) values: IdentifierSet,
    /// Further values, which come from the shards of a cluster.
    pub(crate) packed: Packed,
    /// The values' prefixes, which end most searches early. It has [`FILTER_WORDS`] or more.
    pub(crate) prefixes: BloomFilter,
    /// The shortest prefixes. Unlike `prefixes`, it fits the processor's cache.
    openings: BloomFilter,
    /// The values that count only with their patient, whoever that is.
    short_values: BloomFilter,
    /// The cells of the last record. A patient's rows mostly repeat them.
    last: Vec<u64>,
    /// Recent cells with their patients. Other tables repeat those of the table of patients.
    recent_cells: Vec<u64>,
    /// Hashes of recent words that are East Asian names. Few doctors sign many records.
    recent_names: Vec<u64>,
    /// What is not yet in `prefixes` and `values`. These exceed the processor's cache, and the
    /// misses overlap only if many entries are written in one loop.
    new_prefixes: Vec<u64>,
    new_values: Vec<(u64, Kind)>,
    is_for_selected_records: bool,
    /// `None` unless the run cleans texts with them.
    pub records: Option<PatientRecords>,
    /// The links between patients. Like the identifiers, they are those of a whole dataset.
    pub links: crate::meaning::GroupLinks,
    /// The offsets that follow from those links, in a run on selected records.
    pub group_shifts: GroupShifts,
}

/// An identifier in a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hit {
    /// Its bytes.
    pub span: Range<usize>,
    /// The kind of the column that it came from.
    pub kind: Kind,
}

/// The identifiers in one column of a block.
pub(crate) struct SecretColumn<'a> {
    kind: Kind,
    /// The text of each code, and its hash.
    texts: Vec<&'a str>,
    hashes: Vec<u64>,
    /// The code of each row.
    codes: Cow<'a, [u32]>,
}

impl<'a> SecretColumn<'a> {
    pub(crate) fn new(kind: Kind, (texts, codes): (Vec<&'a str>, Cow<'a, [u32]>)) -> Self {
        SecretColumn { kind, hashes: texts.iter().map(|text| hash(text)).collect(), texts, codes }
    }
}

impl Identifiers {
    /// States that these are a whole dataset's, of which a node releases some records.
    #[must_use]
    pub fn for_selected_records(self) -> Identifiers {
        Identifiers { is_for_selected_records: true, ..self }
    }

    /// No identifiers, but the offsets that such a run has noted, for the check of single records.
    pub fn of_group_shifts(group_shifts: GroupShifts) -> Identifiers {
        Identifiers { group_shifts, ..Identifiers::default() }.for_selected_records()
    }

    /// Whether the run makes a node's release. Rows that a selection only reads have none of these.
    pub fn is_for_selected_records(&self) -> bool {
        self.is_for_selected_records
    }

    /// Prepares for the identifiers of so many bytes of input, with a filter of about `budget`
    /// bytes at most. A full filter ends no search early. This has no effect after the first value.
    pub fn reserve(&mut self, input: u64, budget: usize) {
        let wanted = usize::try_from(input / INPUT_PER_WORD).unwrap_or(usize::MAX);
        let words = wanted.min(budget / size_of::<u64>()).next_power_of_two();
        if words > FILTER_WORDS {
            self.prefixes.allocate(words);
        }
    }

    /// Adds the identifiers of one record. `patient` is empty if it is unknown.
    pub fn add(&mut self, patient: &str, values: &[(Kind, &str)]) {
        let owner = owner(patient);
        let cells = values.iter().map(|(kind, value)| cell_id(*kind, hash(value), owner));
        self.add_deferred(owner, &Vec::from_iter(cells), |at| values[at]);
        self.flush();
    }

    /// Like [`add`](Self::add) for each row of a block. There must be a column.
    pub(crate) fn add_block(&mut self, columns: &[SecretColumn<'_>], patients: &BlockPatients<'_>) {
        /// Their places in `recent_cells` must stay in the fastest caches.
        const CELLS_AT_ONCE: usize = 512;

        let changes = patients.changes(&Vec::from_iter(columns.iter().map(|it| &*it.codes)));
        let owner = |row: usize| patients.hashes[patients.codes[row] as usize];
        let mut cells = Vec::new();
        for rows in changes.chunks(CELLS_AT_ONCE.div_ceil(columns.len())) {
            cells.clear();
            for &row in rows {
                cells.extend(columns.iter().map(|column| {
                    cell_id(column.kind, column.hashes[column.codes[row] as usize], owner(row))
                }));
            }

            // These reads miss the processor's cache side by side, and not one after the other.
            let places = cells.iter().map(|cell| *cell as usize % RECENT_CELLS);
            let recent = places.filter_map(|place| self.recent_cells.get(place));
            std::hint::black_box(recent.fold(0, |all, cell| all ^ cell));

            for (&row, cells) in rows.iter().zip(cells.chunks(columns.len())) {
                self.add_deferred(owner(row), cells, |at| {
                    let column = &columns[at];
                    (column.kind, column.texts[column.codes[row] as usize])
                });
            }
        }
        self.flush();
    }

    /// Makes the deferred identifiers searchable.
    fn flush(&mut self) {
        if !self.new_values.is_empty() {
            self.prefixes.allocate(FILTER_WORDS);
        }
        for state in self.new_prefixes.drain(..) {
            self.prefixes.insert(state);
        }
        self.values.extend(self.new_values.drain(..));
    }

    /// Prepares for many searches, once all values are added.
    pub fn pack(&mut self) {
        self.end_adding();
        self.values.pack();
    }

    /// From now on, values that exceed `budget` bytes wait in an encrypted temporary file. The
    /// caller must [`spill`](Self::spill) before any search.
    pub fn limit_while_adding(&mut self, budget: usize) {
        self.values.limit(budget);
    }

    /// Like [`pack`](Self::pack), but what exceeds `budget` bytes waits in an encrypted temporary
    /// file. The caller must ask for a [`failure`](Self::failure) after its searches.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn spill(&mut self, budget: usize) -> io::Result<()> {
        self.end_adding();
        self.values.spill(budget)
    }

    /// Frees the memory that only serves to add values.
    fn end_adding(&mut self) {
        (self.recent_cells, self.recent_names) = Default::default();
        self.new_prefixes.shrink_to_fit();
        self.new_values.shrink_to_fit();
        self.records.iter_mut().for_each(PatientRecords::compact);
    }

    /// Why a temporary file has failed, if one has. Values may then have been missed.
    pub fn failure(&self) -> Option<io::ErrorKind> {
        self.values.failure().or_else(|| self.records.as_ref()?.failure())
    }

    /// Adds a record, whose identifiers are found only after a [`flush`](Self::flush). `cells` has
    /// the [`cell_id`] of each value, and `value_at` gives the value itself.
    fn add_deferred<'a>(
        &mut self,
        owner: Option<u64>,
        cells: &[u64],
        value_at: impl Fn(usize) -> (Kind, &'a str),
    ) {
        self.last.resize(cells.len(), 0);
        if self.recent_cells.is_empty() {
            self.recent_cells = vec![0; RECENT_CELLS];
        }
        let mut has_new_name = false;
        for (at, &seen) in cells.iter().enumerate() {
            if std::mem::replace(&mut self.last[at], seen) == seen {
                continue;
            }
            let (kind, value) = value_at(at);
            let slot = &mut self.recent_cells[seen as usize % RECENT_CELLS];
            if *slot == seen {
                has_new_name |= kind == Kind::PersonName;
                continue;
            }
            let value = cell::identity(value);
            if cell::is_missing(&value) {
                continue;
            }
            *slot = seen;
            match kind {
                Kind::PersonName => {
                    has_new_name = true;
                    self.add_name(&value, owner);
                }
                Kind::Address => self.add_address(&value, owner),
                _ => self.add_number(kind, &value, owner),
            }
        }
        if has_new_name {
            self.add_joined_names((0..cells.len()).map(value_at), owner);
        }
    }

    /// Given name and surname often have a column each.
    fn add_joined_names<'a>(
        &mut self,
        values: impl Iterator<Item = (Kind, &'a str)>,
        owner: Option<u64>,
    ) {
        let is_part = |(kind, value): &(Kind, &str)| {
            *kind == Kind::PersonName
                && value.len() >= 2
                && !value.trim().contains(|c| c == ' ' || name::is_han(c))
                && !name::is_title(value)
                && !cell::is_missing(value)
        };
        let parts = Vec::from_iter(values.filter(is_part).map(|(_, value)| value).take(4));
        for (at, first) in parts.iter().enumerate() {
            for last in &parts[at + 1..] {
                self.add_name(&format!("{first} {last}"), owner);
            }
        }
    }

    /// Whether there is nothing to search for.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty() && self.packed.is_empty()
    }

    /// The first identifier in a text. `patient` is the text's patient, or empty.
    pub fn find(&self, text: &str, patient: &str) -> Option<Hit> {
        let owner = owner(patient);
        self.search(text, |state, span| {
            let own =
                || self.kind_of(mix(state, owner?)).filter(|_| is_unbroken(&text[span.clone()]));
            let kind = self.kind_of(state).or_else(own)?;
            (!is_figure(text, span.clone(), kind)).then_some(Hit { span, kind })
        })
    }

    /// Whether a text may have an identifier, with any patient. It errs towards yes.
    pub fn may_be_in(&self, text: &str) -> bool {
        let may_be_value =
            |state| self.short_values.may_contain(state) || self.kind_of(state).is_some();
        self.search(text, |state, _| may_be_value(state).then_some(())).is_some()
    }

    pub(crate) fn kind_of(&self, hash: u64) -> Option<Kind> {
        self.values.get(hash).or_else(|| self.packed.get(hash))
    }

    /// Passes each run of words that the filter lets through to `confirm`, with its hash.
    pub(crate) fn search<T>(
        &self,
        text: &str,
        confirm: impl Fn(u64, Range<usize>) -> Option<T>,
    ) -> Option<T> {
        if self.is_empty() || text.len() < SHORTEST {
            return None;
        }
        let mut previous = Sort::Gap;
        for (start, c) in text.char_indices().take_while(|(at, _)| at + SHORTEST <= text.len()) {
            let sort = Sort::new(c);
            if sort != Sort::Gap
                && previous.ends_before(sort)
                && let Some(hit) = self.longest_at(text, start, &confirm)
            {
                return Some(hit);
            }
            previous = sort;
        }
        None
    }

    fn longest_at<T>(
        &self,
        text: &str,
        start: usize,
        confirm: &impl Fn(u64, Range<usize>) -> Option<T>,
    ) -> Option<T> {
        let (mut state, mut length, mut gap, mut found) = (SEED, 0_usize, 0, None);
        let mut chars = text[start..].chars();
        while let Some(c) = chars.next() {
            let sort = Sort::new(c);
            if sort == Sort::Gap {
                gap += 1;
                if gap > 3 {
                    break;
                }
                continue;
            }
            (state, length, gap) = (mix(state, folded(c)), length + 1, 0);
            if is_checkpoint(length) && !(self.may_open(state, length) && self.has_prefix(state)) {
                break;
            }
            let end = text.len() - chars.as_str().len();
            let next = chars.clone().next().map_or(Sort::Gap, Sort::new);
            if end - start >= SHORTEST && sort.ends_before(next) && self.has_prefix(!state) {
                found = confirm(state, start..end).or(found);
            }
        }
        found
    }

    fn add_name(&mut self, value: &str, owner: Option<u64>) {
        if value.contains(name::is_eastern) {
            for part in text::words(value).filter(|part| !part.is_ascii()) {
                self.add_eastern_name(part, owner);
            }
            return;
        }
        let words = value.split([' ', ',', '^']).map(|word| word.trim_matches('.'));
        let words: Vec<&str> =
            words.filter(|word| word.len() > 1 && !name::is_title(word)).collect();
        let is_proper = |word: &&str| {
            word.starts_with(char::is_alphabetic)
                && (name::is_western_name(word) || !text::is_common(word))
        };
        if let [first, .., last] = words[..]
            && words.iter().any(is_proper)
        {
            let is_distinctive = words.iter().all(is_proper) && first.len() + last.len() >= 7;
            let second = words[1];
            for spelling in [[value, ""], [first, last], [last, first], [second, first]] {
                self.insert(Kind::PersonName, &spelling.join(" "), is_distinctive, owner);
            }
        }
        for word in words.into_iter().filter(is_proper).filter(|word| !text::is_common(word)) {
            self.insert(Kind::PersonName, word, false, owner);
        }
    }

    fn add_eastern_name(&mut self, word: &str, owner: Option<u64>) {
        self.recent_names.resize(RECENT_NAMES, 0);
        let (hash, length) = (hash(word), word.chars().count());
        let (slot, is_distinctive) =
            (&mut self.recent_names[hash as usize % RECENT_NAMES], length >= 3);
        let is_needed = if *slot == hash {
            // Only a short name is added once for each patient.
            !is_distinctive
        } else {
            length >= 2 && name::whole(word).is_some() && !text::is_common(word)
        };
        if is_needed {
            *slot = hash;
            self.insert(Kind::PersonName, word, is_distinctive, owner);
        }
    }

    /// Adds the street and house. A town alone is no address.
    fn add_address(&mut self, value: &str, owner: Option<u64>) {
        if text::number(value).is_some() {
            if text::count_digits(value) >= 6 {
                self.insert(Kind::Address, value, text::count_digits(value) >= 10, owner);
            }
            return;
        }
        let local =
            division::find_in_address(value).map_or(value, |found| &value[found.end_byte..]);
        let line = local.split(',').next().unwrap_or(local);
        let house = match line.find('号') {
            Some(at) => &line[..at + '号'.len_utf8()],
            None => line.match_indices(' ').nth(2).map_or(line, |(at, _)| &line[..at]),
        };
        for part in [line, house].into_iter().take(1 + usize::from(house.len() < line.len())) {
            if part.len() >= 9 && text::count_digits(part) > 0 && part.contains(char::is_alphabetic)
            {
                self.insert(Kind::Address, part, true, owner);
            }
        }
    }

    fn add_number(&mut self, kind: Kind, value: &str, owner: Option<u64>) {
        let digits = text::count_digits(value);
        let (mut length, mut seen) = (0, 0_u64);
        for byte in value.bytes() {
            let bit = ALPHANUMERIC_BITS[usize::from(byte)];
            length += usize::from(bit != 0);
            seen |= bit;
        }
        let variety = seen.count_ones();
        if value.contains('@') && length >= 5 {
            self.insert(kind, value, true, owner);
        } else if length >= 5 && digits >= 3 && variety >= 2 {
            let is_distinctive = length >= if digits == length { 10 } else { 8 }
                || kind == Kind::SocialSecurityNumber && digits == 9;
            self.insert(kind, value, is_distinctive && variety >= 3, owner);
            let national = ["+86", "0086", "+1", "1-"].iter().find_map(|c| value.strip_prefix(c));
            let short = national.unwrap_or(value.trim_start_matches('0'));
            if short.len() < value.len() {
                self.add_number(kind, short, owner);
            }
        }
    }

    fn insert(&mut self, kind: Kind, value: &str, is_distinctive: bool, owner: Option<u64>) {
        if value.len() > LONGEST || !is_distinctive && owner.is_none() {
            return;
        }
        self.openings.allocate(OPENING_WORDS);
        self.short_values.allocate(SHORT_VALUE_WORDS);
        let (mut state, mut length) = (SEED, 0);
        let mut add = |letter: u64| {
            (state, length) = (mix(state, letter), length + 1);
            if is_checkpoint(length) {
                self.new_prefixes.push(state);
                if length <= OPENING_LENGTH {
                    self.openings.insert(state);
                }
            }
        };
        if value.is_ascii() {
            // Digits already have the bit of lower case.
            let letters = value.bytes().filter(|byte| ALPHANUMERIC_BITS[usize::from(*byte)] != 0);
            letters.for_each(|byte| add(u64::from(byte | 0x20)));
        } else {
            value.chars().filter(|c| Sort::new(*c) != Sort::Gap).for_each(|c| add(folded(c)));
        }
        // The complement marks a whole value.
        self.new_prefixes.push(!state);
        if !is_distinctive {
            self.short_values.insert(state);
        }
        let key = owner.filter(|_| !is_distinctive).map_or(state, |owner| mix(state, owner));
        self.new_values.push((key, kind));
    }

    /// Shards bring only the large filter, so the small ones must let everything through.
    pub(crate) fn prepare_for_shard(&mut self) {
        self.prefixes.allocate(FILTER_WORDS);
        self.openings = BloomFilter::full();
        self.short_values = BloomFilter::full();
    }

    #[inline]
    fn may_open(&self, state: u64, length: usize) -> bool {
        length > OPENING_LENGTH || self.openings.may_contain(state)
    }

    #[inline]
    fn has_prefix(&self, state: u64) -> bool {
        self.prefixes.may_contain(state)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Sort {
    Gap,
    Digit,
    Letter,
    Ideograph,
}

impl Sort {
    #[inline]
    fn new(c: char) -> Sort {
        // Letters and digits alternate at random in a pseudonym, so branches would be mispredicted.
        ASCII_SORTS.get(c as usize).copied().unwrap_or_else(|| Sort::beyond_ascii(c))
    }

    fn beyond_ascii(c: char) -> Sort {
        match c {
            '０'..='９' => Sort::Digit,
            '\u{3000}'..='\u{3002}' | '，' | '：' | '；' => Sort::Gap,
            '一'..='\u{9fff}' => Sort::Ideograph,
            _ if name::is_eastern(c) => Sort::Ideograph,
            _ if c.is_alphabetic() => Sort::Letter,
            _ => Sort::Gap,
        }
    }

    /// Whether a word may end between two characters.
    #[inline]
    fn ends_before(self, next: Sort) -> bool {
        self != next || self == Sort::Ideograph
    }
}

#[inline]
fn folded(c: char) -> u64 {
    let plain = match c {
        '\0'..='\x7f' | '一'..='\u{9fff}' => c,
        '！'..='～' => char::from_u32(u32::from(c) - 0xfee0).unwrap_or(c),
        _ => name::unaccented(c).unwrap_or(c).to_lowercase().next().unwrap_or(c),
    };
    u64::from(plain.to_ascii_lowercase())
}

/// Tells a cell that has been added from a new one. `value` is the hash of its text.
fn cell_id(kind: Kind, value: u64, owner: Option<u64>) -> u64 {
    mix(value ^ kind as u64, owner.unwrap_or(0))
}

fn owner(patient: &str) -> Option<u64> {
    (!patient.is_empty()).then(|| hash(patient))
}

#[inline]
fn is_checkpoint(length: usize) -> bool {
    matches!(length, 1 | 2 | 4) || length.is_multiple_of(8)
}

/// A short value must not be pieced together from a list, a ratio or a time.
fn is_unbroken(found: &str) -> bool {
    !found.contains(['/', ':', ';', '，', '。', '、'])
}

/// Whether digits only look like an identifier: they are part of a decimal number or a date.
fn is_figure(text: &str, span: Range<usize>, kind: Kind) -> bool {
    let (before, found) = (&text.as_bytes()[..span.start], &text[span]);
    let is_decimal = kind != Kind::Address && found.matches('.').count() == 1;
    !found.contains(char::is_alphabetic)
        && (is_decimal
            || found.contains([':', ','])
            || matches!(before, [.., b'0'..=b'9', b'.'])
            || crate::dates::mentions_day(found))
}

static ASCII_SORTS: [Sort; 128] = {
    let (mut sorts, mut byte) = ([Sort::Gap; 128], 0_u8);
    while byte.is_ascii() {
        if byte.is_ascii_alphanumeric() {
            sorts[byte as usize] = if byte.is_ascii_digit() { Sort::Digit } else { Sort::Letter };
        }
        byte += 1;
    }
    sorts
};

/// A bit of its own for each ASCII letter and digit.
static ALPHANUMERIC_BITS: [u64; 256] = {
    let (mut bits, mut byte, mut next) = ([0; 256], 0_u8, 1);
    while byte.is_ascii() {
        if byte.is_ascii_alphanumeric() {
            bits[byte as usize] = next;
            next <<= 1;
        }
        byte += 1;
    }
    bits
};

/// In bytes.
const SHORTEST: usize = 3;
const LONGEST: usize = 200;
const RECENT_CELLS: usize = 1 << 19;
const RECENT_NAMES: usize = 1 << 14;
pub(crate) const FILTER_WORDS: usize = 1 << 18;
/// The bytes of input for each word of the large filter. An extract of several tables then sets
/// about one bit in seven.
const INPUT_PER_WORD: u64 = 1024;
const OPENING_WORDS: usize = 1 << 12;
const SHORT_VALUE_WORDS: usize = 1 << 15;
/// In characters.
const OPENING_LENGTH: usize = 4;

#[cfg(test)]
mod tests {
    use super::*;

    fn found<'a>(text: &'a str, patient: &str) -> Option<&'a str> {
        let mut identifiers = Identifiers::default();
        let name = |value| (Kind::PersonName, value);
        identifiers
            .add("1", &[name("Zoë"), name("Quillfeather"), (Kind::Phone, "+1 617 555 0142")]);
        identifiers.add("2", &[name("White"), (Kind::MedicalRecordNumber, "00048213")]);
        identifiers
            .add("3", &[name("欧阳明远"), (Kind::Address, "浙江省杭州市西湖区桂花路17号3室")]);
        identifiers.find(text, patient).map(|hit| &text[hit.span])
    }

    #[test]
    fn distinctive_values_are_found_anywhere_in_any_spelling() {
        assert_eq!(found("per QUILLFEATHER, ZOE.", ""), Some("QUILLFEATHER, ZOE"));
        assert_eq!(found("tel(617) 555-0142", "2"), Some("617) 555-0142"));
        assert_eq!(found("与欧阳明远同住", ""), Some("欧阳明远"));
        assert_eq!(found("送至桂花路１７号", ""), Some("桂花路１７号"));
    }

    #[test]
    fn packed_values_are_found_as_before() {
        let phone = |number: u64| format!("1381234{number:04}");
        let mut identifiers = Identifiers::default();
        (0..3000).step_by(2).for_each(|at| identifiers.add("", &[(Kind::Phone, &phone(at))]));
        identifiers.pack();
        assert!((0..3000).all(|at| identifiers.find(&phone(at), "").is_some() == (at % 2 == 0)));
    }

    #[test]
    fn absorbed_values_are_found_beside_added_ones() {
        let phones = ["13812345678", "6175550142", "9085550177"];
        let (mut all, mut other) = (Identifiers::default(), Identifiers::default());
        all.add("", &[(Kind::Phone, phones[0])]);
        other.add("", &[(Kind::Phone, phones[1])]);
        all.absorb(&other.to_shard());
        all.add("", &[(Kind::Phone, phones[2])]);
        assert!(phones.iter().all(|phone| all.find(phone, "").is_some()));
    }

    #[test]
    fn a_filter_for_a_large_input_exchanges_values_with_shards() {
        let phones = ["13812345678", "6175550142"];
        let (mut large, mut small) = (Identifiers::default(), Identifiers::default());
        large.reserve(u64::MAX, 8 << 20);
        assert_eq!(large.prefixes.len(), 4 * FILTER_WORDS);
        large.add("", &[(Kind::Phone, phones[0])]);
        small.add("", &[(Kind::Phone, phones[1])]);
        let shards = [large.to_shard(), small.to_shard()];
        large.absorb(&shards[1]);
        small.absorb(&shards[0]);
        for identifiers in [large, small] {
            assert!(phones.iter().all(|phone| identifiers.find(phone, "").is_some()));
        }
    }

    #[test]
    fn a_full_filter_does_not_put_every_text_in_doubt() {
        let mut identifiers = Identifiers::default();
        let values = [(Kind::Phone, "13812345678"), (Kind::MedicalRecordNumber, "48213")];
        identifiers.add("1", &values);
        identifiers.prefixes = BloomFilter::full();
        identifiers.openings = BloomFilter::full();
        assert!(values.iter().all(|(_, value)| identifiers.may_be_in(value)));
        assert!(!identifiers.may_be_in("高血压病 13812345679"));
    }

    #[test]
    fn short_values_are_found_only_with_their_patient() {
        assert_eq!(found("chart48213", "2"), Some("48213"));
        assert_eq!(found("48213", "1"), None);
        assert_eq!(found("told quillfeather", "1"), Some("quillfeather"));
    }

    #[test]
    fn common_words_and_measurements_are_not_found() {
        for text in ["White blood cells", "482.13", "0.48213", "148213", "482/13", "杭州市西湖区"]
        {
            assert_eq!(found(text, "2"), None);
        }
    }
}
