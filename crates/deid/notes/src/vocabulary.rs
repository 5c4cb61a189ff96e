//! Frequencies of Chinese words and name characters.
//!
//! There are two lists. In both, a heading such as `#noun:14` says what the words below it are, and
//! that one in 2^14 words of a text is such a word.
//!
//! - `words/general_zh.txt` has the words that the dictionary of `jieba` 0.42.1 (MIT licence)
//!   counts at least 5 times, or 10 times if they have four ideographs. Names of people are left
//!   out; some common words that it takes for names are put back.
//! - `words/proper_zh.txt` has foreign names, places and makes, which a language model wrote down
//!   from general knowledge, and surnames by their share of all people.

use std::sync::OnceLock;

use medveil_identifiers::code::division::{self, Level};
use medveil_identifiers::name::{self, GIVEN_CHARACTERS, is_han};

use crate::lexicon::{COMMON_WORDS, mix};
pub use crate::terms::words_under;

/// A word of the lists.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    pub word: &'static str,
    /// Its heading: `noun`, `abroad`.
    pub part: &'static str,
    /// How rare it is: the binary logarithm of the words of a text for each one of it.
    pub bits: u8,
}

impl Entry {
    /// Whether it is no proper name of any kind.
    pub fn is_plain(&self) -> bool {
        self.part != "surname" && !matches!(self.class(), Class::Proper | Class::Foreign)
    }

    fn class(&self) -> Class {
        match self.part {
            "noun" => Class::Noun,
            "verb" => Class::Verb,
            "adverb" => Class::Adverb,
            "character" => Class::Unknown,
            "region" | "abroad" | "make" => Class::Proper,
            "given" | "family" | "tibetan" | "japanese" => Class::Foreign,
            _ => Class::Other,
        }
    }
}

/// The words of both lists.
pub fn entries() -> impl Iterator<Item = Entry> {
    let lists = [include_str!("words/general_zh.txt"), include_str!("words/proper_zh.txt")];
    lists.into_iter().flat_map(|list| list.split('#').skip(1)).flat_map(|section| {
        let mut words = section.split_ascii_whitespace();
        let heading = words.next().and_then(|heading| heading.split_once(':'));
        let heading = heading.and_then(|(part, bits)| Some((part, bits.parse().ok()?)));
        let (part, bits) = heading.expect("a test reads the lists of the repository");
        words.map(move |word| Entry { word, part, bits })
    })
}

/// The sorts of words.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Class {
    /// An ideograph that is seldom a word by itself.
    #[default]
    Unknown,
    Noun,
    Verb,
    Adverb,
    Other,
    /// A place, an organisation or a make.
    Proper,
    /// A listed name of a person that is not Han Chinese.
    Foreign,
    /// A surname with a given name.
    Name,
    /// Ideographs that sound like a foreign name.
    Sounds,
}

/// How rare something is, in quarters of a bit. Costs add up where probabilities multiply.
pub(crate) type Cost = u8;

/// A word in a text.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Word {
    /// 0 if it is only the beginning of a longer one.
    pub(crate) cost: Cost,
    pub(crate) class: Class,
    /// Whether a longer word begins with it.
    goes_on: bool,
}

impl Word {
    /// Whether anybody uses it, and it names no person.
    #[inline]
    pub(crate) fn is_usual(self) -> bool {
        self.cost <= 4 * 20 && !matches!(self.class, Class::Unknown | Class::Foreign)
    }
}

/// The costs of an ideograph in each role.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ideograph {
    /// As a word by itself.
    pub(crate) alone: Word,
    /// As a surname; 0 if it is none.
    pub(crate) surname: Cost,
    /// Whether a surname of two ideographs may begin with it.
    pub(crate) is_in_compound: bool,
    /// In a given name.
    pub(crate) given: Cost,
    /// At the beginning, in the middle and at the end of a foreign name; 0 if it is in none.
    pub(crate) sounds: [Cost; 3],
    /// See [`name::given_class`].
    pub(crate) given_class: u8,
    /// See [`name::is_transcribing`].
    pub(crate) is_transcribing: bool,
}

/// An ideograph that no list has.
const RARE: Ideograph = Ideograph {
    alone: Word { cost: 4 * 24, class: Class::Unknown, goes_on: false },
    surname: 0,
    is_in_compound: false,
    given: 4 * 15,
    sounds: [0; 3],
    given_class: 0,
    is_transcribing: false,
};

/// The lists, ready for looking words up.
pub(crate) struct Vocabulary {
    /// An open table of words by their hashes; 0 is an empty place.
    table: Vec<(u32, Word)>,
    /// A Bloom filter: most pieces of a text are no words, and this small table says so.
    present: Vec<u64>,
    /// From [`FIRST`] on.
    ideographs: Vec<Ideograph>,
}

/// Places for words, twice as many as there are.
const PLACES: usize = 1 << 18;
/// Bits of [`Vocabulary::present`].
const BITS: usize = 1 << 20;
/// The block of the unified ideographs.
const FIRST: usize = 0x4e00;
const IDEOGRAPHS: usize = 0x5200;
/// Words of up to so many ideographs are looked up at every place.
const SHORT: usize = 4;

impl Vocabulary {
    #[inline]
    pub(crate) fn get() -> &'static Vocabulary {
        static VOCABULARY: OnceLock<Vocabulary> = OnceLock::new();
        VOCABULARY.get_or_init(Vocabulary::new)
    }

    #[inline]
    pub(crate) fn ideograph(&self, c: char) -> &Ideograph {
        self.ideographs.get((c as usize).wrapping_sub(FIRST)).unwrap_or(&RARE)
    }

    /// The words of two ideographs or more that begin at a place, with their lengths. Lessons do
    /// not know `some` of the rare ones, for no list has all that stand in texts.
    #[inline]
    pub(crate) fn words_at(
        &self,
        ideographs: impl Iterator<Item = char>,
        some: bool,
    ) -> impl Iterator<Item = (usize, Word)> {
        let (mut hash, mut goes_on) = (0, true);
        let pieces = (1..).zip(ideographs).map_while(move |(length, c)| {
            goes_on.then(|| {
                hash = mix(hash, u32::from(c));
                let word = if length > 1 { self.word(hash) } else { Word::default() };
                goes_on = length < SHORT || word.goes_on;
                (length, word, hash)
            })
        });
        pieces.filter_map(move |(length, word, hash)| {
            let unknown_of_eight = match word.class {
                Class::Foreign => 3,
                _ => u32::from(word.cost >= 4 * 17),
            };
            let is_known = word.cost > 0 && !(some && hash >> 20 & 7 < unknown_of_eight);
            is_known.then_some((length, word))
        })
    }

    /// The last of [`words_at`](Self::words_at). Shorter ones are looked up only if need be.
    #[inline]
    pub(crate) fn longest_word(
        &self,
        ideographs: impl Iterator<Item = char> + Clone,
    ) -> Option<(usize, Word)> {
        let (mut hashes, mut hash, mut lengths) = ([0; SHORT], 0, 0_u32);
        for (at, c) in (0..SHORT).zip(ideographs.clone()) {
            hash = mix(hash, u32::from(c));
            hashes[at] = hash;
            lengths |= u32::from(at > 0 && self.may_have(hash)) << at;
        }
        while let Some(at) = lengths.checked_ilog2().map(|at| at as usize) {
            let word = self.table[self.place(hashes[at])].1;
            if word.goes_on {
                return self.words_at(ideographs, false).last();
            }
            if word.cost > 0 {
                return Some((at + 1, word));
            }
            lengths ^= 1 << at;
        }
        None
    }

    /// The word that is a whole text.
    pub(crate) fn whole_word(&self, text: &str) -> Option<Word> {
        let (length, word) = self.longest_word(text.chars())?;
        (length == text.chars().count()).then_some(word)
    }

    #[inline]
    fn may_have(&self, hash: u32) -> bool {
        self.present[hash as usize % BITS / 64] & bits(hash) == bits(hash)
    }

    #[inline]
    fn word(&self, hash: u32) -> Word {
        if self.may_have(hash) { self.table[self.place(hash)].1 } else { Word::default() }
    }

    /// The place of a hash, or the empty one where it belongs.
    #[inline]
    fn place(&self, hash: u32) -> usize {
        let mut at = hash as usize % PLACES;
        while self.table[at].0 != 0 && self.table[at].0 != hash {
            at = (at + 1) % PLACES;
        }
        at
    }

    fn new() -> Vocabulary {
        let mut all = Vocabulary {
            table: vec![(0, Word::default()); PLACES],
            present: vec![0; BITS / 64],
            ideographs: vec![RARE; IDEOGRAPHS],
        };
        // The ideographs of foreign names: at the beginning, in the middle, at the end.
        let mut sounds = vec![[0_u32; 3]; IDEOGRAPHS];
        let of_notes = COMMON_WORDS[0].split_whitespace().filter(|word| word.chars().all(is_han));
        let of_notes = of_notes.filter(|word| (2..=SHORT).contains(&word.chars().count()));
        for entry in entries().chain(of_notes.map(|word| Entry { word, part: "other", bits: 20 })) {
            all.add(entry);
            if matches!(entry.part, "given" | "family") {
                let last = entry.word.chars().count() - 1;
                for (at, c) in entry.word.chars().enumerate() {
                    let place = usize::from(at > 0) + usize::from(at > 0 && at == last);
                    sounds[c as usize - FIRST][place] += 1;
                }
            }
        }
        // 徐汇 for 徐汇区.
        for county in division::all(Level::County) {
            let short = county.name.strip_suffix(['市', '县', '区']);
            if let Some(word) = short.filter(|word| word.chars().count() >= 2) {
                all.add(Entry { word, part: "region", bits: 21 });
            }
        }
        for ideograph in all.ideographs.iter_mut().filter(|of| of.alone.cost <= 4 * 11) {
            // Parents choose rare ideographs, but not 的 or 了.
            ideograph.given = 4 * 20;
        }
        for (rank, c) in (0..).zip(GIVEN_CHARACTERS.chars().filter(|c| !c.is_whitespace())) {
            // The shares fall about as (rank + 60)^-1.5.
            if let Some(ideograph) = all.ideographs.get_mut((c as usize).wrapping_sub(FIRST)) {
                ideograph.given = (3 * quarters(rank + 60) / 2 - 9) as Cost;
            }
        }
        let totals = [0, 1, 2].map(|place| sounds.iter().map(|counts| counts[place]).sum::<u32>());
        for ((c, ideograph), counts) in ('\u{4e00}'..).zip(&mut all.ideographs).zip(sounds) {
            if ideograph.surname == 0 && name::chinese_surname(c.encode_utf8(&mut [0; 4])).is_some()
            {
                ideograph.surname = RARE_SURNAME;
            }
            ideograph.given_class = name::given_class(c);
            ideograph.is_transcribing = name::is_transcribing(c);
            // A fifth of the probability is shared between the places.
            let anywhere = counts.iter().sum::<u32>() + u32::from(ideograph.is_transcribing);
            if anywhere > 0 {
                ideograph.sounds = [0, 1, 2].map(|place| {
                    (quarters(15 * totals[place]) - quarters(12 * counts[place] + anywhere)) as Cost
                });
            }
        }
        all
    }

    fn add(&mut self, entry: Entry) {
        let (cost, class) = (4 * entry.bits, entry.class());
        let mut chars = entry.word.chars();
        if let (Some(c), None) = (chars.next(), chars.next()) {
            match self.ideographs.get_mut((c as usize).wrapping_sub(FIRST)) {
                Some(ideograph) if entry.part == "surname" => ideograph.surname = cost,
                Some(ideograph) if entry.is_plain() => {
                    ideograph.alone = Word { cost, class, ..RARE.alone }
                }
                _ => {}
            }
            return;
        }
        if entry.part == "surname" {
            if let Some(c) = entry.word.chars().next() {
                self.ideographs[c as usize - FIRST].is_in_compound = true;
            }
            return;
        }
        let (mut hash, last) = (0, entry.word.chars().count());
        for (length, c) in (1..).zip(entry.word.chars()) {
            hash = mix(hash, u32::from(c));
            if length < last && length < SHORT {
                continue;
            }
            let at = self.place(hash);
            self.present[hash as usize % BITS / 64] |= bits(hash);
            self.table[at].0 = hash;
            let word = &mut self.table[at].1;
            if length < last {
                word.goes_on = true;
            } else if word.cost == 0 || cost < word.cost {
                (word.cost, word.class) = (cost, class);
            } else if class == Class::Foreign && word.class != Class::Other {
                // The dictionary has some people among its places and things.
                word.class = class;
            }
        }
    }
}

/// The bits of a hash in its word of [`Vocabulary::present`].
#[inline]
fn bits(hash: u32) -> u64 {
    1 << (hash % 64) | 1 << (hash >> 26)
}

/// The cost of a surname that is not among the frequent ones.
pub(crate) const RARE_SURNAME: Cost = 4 * 14;

/// The binary logarithm in quarters, rounded down. Integers give the same on every machine.
fn quarters(number: u32) -> u32 {
    u128::from(number).pow(4).ilog2()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_word_is_the_last_of_all_words() {
        let vocabulary = Vocabulary::get();
        for entry in entries().step_by(7) {
            let text = entry.word.chars().chain("中心的".chars());
            let last = vocabulary.words_at(text.clone(), false).last();
            assert_eq!(vocabulary.longest_word(text).map(|it| it.0), last.map(|it| it.0));
        }
    }

    #[test]
    fn words_of_any_length_are_found_with_their_class() {
        let words = |text: &str| -> Vec<_> {
            let found = Vocabulary::get().words_at(text.chars(), false);
            found.map(|(length, word)| (length, word.class)).collect()
        };
        assert_eq!(words("布宜诺斯艾利斯的").last(), Some(&(7, Class::Proper)));
        assert_eq!(words("约翰逊说"), [(2, Class::Foreign), (3, Class::Foreign)]);
        assert!(entries().count() < PLACES / 2 && entries().all(|entry| entry.bits < 32));
    }

    #[test]
    fn frequent_ideographs_cost_less_in_their_roles() {
        let of = |c| Vocabulary::get().ideograph(c);
        assert!(0 < of('王').surname && of('王').surname < of('冼').surname);
        assert!(of('伟').given < of('萏').given && of('萏').given < of('的').given);
        assert!(of('夫').sounds[2] < of('夫').sounds[0] && of('的').sounds == [0; 3]);
    }
}
