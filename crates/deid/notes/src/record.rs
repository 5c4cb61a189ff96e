//! Finds the details of a patient's own record in a note, in the forms that people use.
//!
//! [`Known`](crate::Known) prepares many values for many texts. A record has few values and serves
//! few texts, so its parts are looked up directly. They may be much shorter too: in one patient's
//! notes, a given name or a village seldom occurs by chance.

use std::borrow::Cow;
use std::ops::Range;

use medveil_identifiers::char_set::bytes_until;
use medveil_identifiers::code::calendar::{Date, Precision};
use medveil_identifiers::name::{self, is_han};

use crate::characters::{has_traditional_or, pinyin, simplify};
use crate::chinese::begins_with_title;
use crate::cues::{Phrase, cues, digit_runs, is_digit, leading, splits_word, trailing};
use crate::informal::places::{is_inside_word, is_plain_word, is_term, with_door};
use crate::informal::short_dates::{self, Days};
use crate::needles::occurrences;
use crate::squeezed::{Squeezed, squeeze};
use crate::terms::{self, EVERYDAY, FACILITY, FUNCTION, HEAD, MEDICAL, SERVICE, STREET};
use crate::{Finding, Kind, Reason, lexicon};

cues!(ADDRESS_END, COMPANY_FORM, STAFF_OCCUPATION, BOUNDARY, PLACE_LEAD, PLACE_TAIL, WORK_TAIL);

/// Where a text mentions the values of a record, or a day near its dates. Findings may overlap.
pub fn find_mentions<'a>(
    text: &str,
    values: impl Iterator<Item = (Kind, &'a str)>,
    days: Days,
) -> Vec<Finding> {
    let mut values = values.peekable();
    if values.peek().is_none() && days == Days::default() {
        return Vec::new();
    }
    let text = simplify(text);
    let mut search = Search::new(&text);
    for (kind, value) in values {
        if !search.lacks(kind, value) {
            search.value(kind, &simplify(value.trim()));
        }
    }
    if days != Days::default() && search.digits >= 2 {
        let dates = short_dates::find(digit_runs(&text), days).into_iter();
        search.found.extend(dates.map(|date| Finding { reason: Reason::Variant, ..date }));
    }
    search.found
}

struct Search<'a> {
    text: &'a str,
    squeezed: Squeezed<'a>,
    /// A Bloom filter of the pairs of characters in `squeezed`. It ends most searches at once.
    pairs: [u64; 128],
    /// The same of its common ideographs, by their low twelve bits.
    characters: [u64; 64],
    /// Whether it has an ideograph outside the common block.
    has_rare_ideograph: bool,
    has_latin: bool,
    /// The number of digits in the text, up to four.
    digits: usize,
    found: Vec<Finding>,
}

impl<'a> Search<'a> {
    fn new(text: &'a str) -> Self {
        let squeezed = Squeezed::of(text);
        let bytes = squeezed.text.as_bytes();
        let has_latin = bytes_until(bytes, [b'a'..=b'z']) < bytes.len();
        let from_digit = &bytes[bytes_until(bytes, [b'0'..=b'9'])..];
        let digits = from_digit.iter().filter(|byte| byte.is_ascii_digit()).take(4).count();
        let (mut pairs, mut characters) = ([0; 128], [0; 64]);
        let mut has_rare_ideograph = false;
        if bytes.is_ascii() {
            for pair in bytes.windows(2) {
                let (word, bit) = pair_bit(pair[0].into(), pair[1].into());
                pairs[word] |= bit;
            }
        } else {
            let mut previous = None;
            for c in squeezed.text.chars() {
                if let Some((word, bit)) = previous.replace(c).map(|first| pair_bit(first, c)) {
                    pairs[word] |= bit;
                }
                if matches!(c, '一'..='\u{9fff}') {
                    characters[c as usize / 64 % 64] |= 1 << (c as usize % 64);
                } else {
                    has_rare_ideograph |= is_han(c);
                }
            }
        }
        Search {
            text,
            squeezed,
            pairs,
            characters,
            has_rare_ideograph,
            has_latin,
            digits,
            found: Vec::new(),
        }
    }

    /// Whether the characters of the text rule a value out, as they do most.
    fn lacks(&self, kind: Kind, value: &str) -> bool {
        match kind {
            // Each spelling has at least four digits.
            Kind::BirthDate => {
                self.digits < 4 && value.bytes().filter(u8::is_ascii_digit).nth(3).is_some()
            }
            Kind::PersonName if self.has_latin => false,
            _ if !self.has_rare_ideograph && value.starts_with(is_han) => {
                !has_traditional_or(value, |code| self.may_have_ideograph(code))
            }
            Kind::Address | Kind::Geography | Kind::Employer => !self.has_latin && value.is_ascii(),
            _ => false,
        }
    }

    fn value(&mut self, kind: Kind, value: &str) {
        let is_chinese = value.contains(is_han);
        match kind {
            Kind::PersonName if is_chinese => {
                let names = value.split(|c| !is_han(c) && c != ' ');
                names.for_each(|name| self.chinese_name(&squeeze(name)));
            }
            Kind::Employer if is_chinese => self.chinese_employer(value),
            Kind::Address | Kind::Geography if is_chinese => self.chinese_address(kind, value),
            Kind::PersonName | Kind::Employer | Kind::Address | Kind::Geography => {
                if self.has_latin {
                    value.split([',', '^', '\n']).for_each(|part| self.western(kind, part));
                }
                if kind == Kind::PersonName {
                    self.short_western_name(value);
                }
            }
            Kind::BirthDate => self.birth(value),
            Kind::Occupation | Kind::Ethnicity | Kind::Nationality => self.attribute(kind, value),
            _ => {}
        }
    }

    fn chinese_name(&mut self, name: &str) {
        const KIND: Kind = Kind::PersonName;
        let first = leading(name, 1, is_han).len();
        let listed = name::chinese_surname(name);
        let (surname, given) = name.split_at(listed.filter(|at| *at < name.len()).unwrap_or(first));
        // 本人, 家属
        if given.is_empty() || listed.is_none() && is_plain_word(name) {
            return;
        }
        self.add(KIND, name, Some);
        if given.len() > first {
            self.add(KIND, given, |hit| {
                (!lexicon::is_medicine(given) && !is_cut(hit)).then_some(hit)
            });
        }
        self.add(KIND, surname, |hit| {
            let masked = hit.after().trim_start_matches(['某', '*', '×']);
            let is_titled = masked.len() < hit.after().len()
                || begins_with_title(masked)
                || masked.starts_with(['姐', '哥', '叔', '姨', '伯', '婶', '婆', '姓']);
            let titled = hit.followed_by(masked);
            familiar(hit).or((is_titled && !is_inside_word(hit.text, hit.start)).then_some(titled))
        });
        let last = trailing(given, 1, is_han);
        self.add(KIND, last, |hit| {
            let pet =
                hit.after().strip_prefix(last).or(hit.after().strip_prefix(['姐', '哥', '姨']));
            let pet = pet.map(|rest| hit.followed_by(rest));
            familiar(hit).or(pet.filter(|name| !is_term(name.as_str()) && !is_cut(*name)))
        });
        if self.has_latin && name.chars().count() <= 4 {
            self.romanised(surname, given);
        }
    }

    /// `ZHANG JIANGUO`, `Jian-guo Zhang`, `Jianguo`, `Zhang`, `Zhang JG`.
    fn romanised(&mut self, surname: &str, given: &str) {
        const KIND: Kind = Kind::PersonName;
        let (surnames, given_names) = (self.readings(surname), self.readings(given));
        for surname in &surnames {
            for given in &given_names {
                self.add(KIND, &format!("{surname}{given}"), Some);
                self.add(KIND, &format!("{given}{surname}"), Some);
                self.either_order(surname, given);
            }
        }
        for part in surnames.iter().chain(&given_names).filter(|part| part.len() > 2) {
            self.add(KIND, part, |hit| {
                let is_word = terms::english(part) & (EVERYDAY | MEDICAL | terms::UNIT) != 0;
                let rest = hit.after().trim_start_matches(' ');
                let initials = leading(rest, 3, |c| c.is_ascii_alphabetic());
                let are_own = initials.len() == given.chars().count()
                    && (given.chars().zip(initials.chars())).all(|(c, own)| {
                        pinyin(c).any(|it| it.starts_with(own.to_ascii_lowercase()))
                    });
                let whole = are_own.then(|| hit.followed_by(&rest[initials.len()..]));
                whole.or((!is_word).then_some(hit))
            });
        }
    }

    /// A name whose first or last word is too short to be searched alone: `Ng`, `Jo`.
    fn short_western_name(&mut self, name: &str) {
        let mut words = name.split([' ', ',', '^']).filter(|word| word.len() > 1);
        if let Some((first, last)) = words.next().zip(words.next_back())
            && [first, last].iter().any(|word| word.len() == 2 && !name::is_title(word))
        {
            self.either_order(&squeeze(first), &squeeze(last));
        }
    }

    /// Two squeezed parts of a name as passports and devices join them: `XU, Mei`, `XU^MEI`.
    fn either_order(&mut self, one: &str, other: &str) {
        for link in ["", ",", "^"] {
            for parts in [[one, link, other], [other, link, one]] {
                self.add(Kind::PersonName, &parts.concat(), |hit| {
                    // `Li Na`, but not `Lina` or `He, an`
                    let capitals = hit.as_str().matches(char::is_uppercase).count();
                    (capitals >= 2 || one.len() + other.len() > 6).then_some(hit)
                });
            }
        }
    }

    /// The spellings in pinyin that the text may have.
    fn readings(&self, characters: &str) -> Vec<String> {
        characters.chars().fold(vec![String::new()], |starts, c| {
            let syllables = pinyin(c).filter(|syllable| self.may_have(syllable));
            syllables
                .flat_map(|it| starts.iter().map(move |start| format!("{start}{it}")))
                .collect()
        })
    }

    /// Each level of an address, with and without its ending: 沂水县, 沂水, 凤凰寨.
    fn chinese_address(&mut self, kind: Kind, address: &str) {
        if !self.shares_pair(address) {
            return;
        }
        self.shared_runs(kind, address);
        for (part, stem) in address.split(|c| !is_han(c)).flat_map(levels) {
            let is_name = |hit: Phrase<'_>| {
                let is_placed = PLACE_LEAD.ends(hit.label()) || PLACE_TAIL.begins(hit.after());
                is_placed || !is_plain_word(stem) && !is_cut(hit)
            };
            if stem.chars().nth(1).is_some() && !part.starts_with(['号', '单']) {
                self.add(kind, stem, |hit| is_name(hit).then(|| with_door(hit)));
            }
        }
    }

    /// The parts of a name, and its abbreviations: 鞍钢 for 鞍山钢铁集团.
    fn chinese_employer(&mut self, name: &str) {
        let core = &name[..COMPANY_FORM.find(name).unwrap_or(name.len())];
        if self.shares_pair(name) {
            self.shared_runs(Kind::Employer, name);
        }
        for (at, first) in core.char_indices().filter(|(_, c)| is_han(*c)).take(8) {
            let rest = &name[at + first.len_utf8()..];
            if !rest.chars().any(|second| self.has_pair(pair_bit(first, second))) {
                continue;
            }
            self.add(Kind::Employer, &name[at..at + first.len_utf8()], |hit| {
                let mut remaining = rest.chars();
                let own = hit.after().chars().take_while(|c| remaining.any(|own| own == *c));
                let short = Phrase { end: hit.end + own.map(char::len_utf8).sum::<usize>(), ..hit };
                let word = short.as_str();
                let is_apart = !hit.before().ends_with(is_han) || BOUNDARY.ends(hit.before());
                // The brand follows the city, and may be an everyday word.
                let is_brand =
                    name[..at].ends_with(['省', '市', '县', '区']) && name[at..].starts_with(word);
                let is_name = short.end > hit.end
                    && (is_brand && !is_term(word) && !is_cut(short)
                        || WORK_TAIL.begins(short.after()) && !is_term(word)
                        || !is_plain_word(word) && !is_cut(short) && (at == 0 || is_apart));
                is_name.then_some(short)
            });
        }
    }

    /// The runs of three or more characters that the text shares with a value.
    fn shared_runs(&mut self, kind: Kind, value: &str) {
        let value = squeeze(value);
        let (mut last, mut shared_pairs) = (' ', 0);
        for (offset, c) in value.char_indices() {
            let is_shared = is_han(last) && is_han(c) && self.has_pair(pair_bit(last, c));
            (last, shared_pairs) = (c, if is_shared { shared_pairs + 1 } else { 0 });
            if shared_pairs < 2 {
                continue;
            }
            let seed = trailing(&value[..offset + c.len_utf8()], 3, is_han);
            let at = offset + c.len_utf8() - seed.len();
            let before = &value[..at];
            let runs = occurrences(&self.squeezed.text, seed).filter_map(|start| {
                let previous = trailing(before, 1, is_han);
                let is_new =
                    previous.is_empty() || !self.squeezed.text[..start].ends_with(previous);
                let pairs = self.squeezed.text[start..].chars().zip(value[at..].chars());
                let length =
                    pairs.take_while(|(a, b)| a == b).map(|(c, _)| c.len_utf8()).sum::<usize>();
                let run = self.squeezed.text[start..start + length].trim_end_matches(is_digit);
                (is_new && !is_term(run)).then(|| self.phrase(start..start + run.len()))
            });
            let runs: Vec<_> = runs.map(|run| variant(kind, with_door(run))).collect();
            self.found.extend(runs);
        }
    }

    /// A name in Latin letters, each pair of its words, and each word that is telling alone.
    fn western(&mut self, kind: Kind, name: &str) {
        let words: Vec<Cow<'_, str>> = name.split([' ', '-']).map(squeeze).collect();
        let is_telling = |word: &Cow<'_, str>| {
            let generic = if kind == Kind::PersonName { 0 } else { STREET | FACILITY | SERVICE };
            word.len() > 2
                && word.starts_with(char::is_alphabetic)
                && terms::english(word) & (generic | FUNCTION | terms::TITLE) == 0
        };
        for run in (2..=words.len().min(6)).flat_map(|length| words.windows(length)) {
            if run.iter().any(is_telling) {
                self.add(kind, &run.concat(), Some);
            }
        }
        for word in words.iter().filter(|word| is_telling(word)) {
            self.add(kind, word, |hit| {
                let next = leading(hit.after().trim_start_matches(' '), 20, char::is_alphabetic);
                let is_word = terms::english(word) & (EVERYDAY | MEDICAL) != 0;
                let opens_sentence = hit.label().is_empty()
                    || hit.label().ends_with(['.', '\n'])
                    || hit.before().ends_with('(');
                let is_name = hit.as_str().starts_with(char::is_uppercase)
                    && terms::english(next) & HEAD == 0
                    && next != "blood"
                    && (kind == Kind::PersonName || !opens_sentence);
                (!hit.as_str().contains(' ') && (is_name || !is_word)).then_some(hit)
            });
        }
    }

    fn birth(&mut self, value: &str) {
        let Some(born) = Date::parse(value).filter(|it| it.precision == Precision::Day) else {
            return;
        };
        let (year, month, day) = (born.date.year(), born.date.month(), born.date.day());
        let digit = |value: i32| char::from(b'0' + value.rem_euclid(10) as u8);
        let (decade, last) = (digit(year / 10), digit(year));
        let around = [(digit(year / 100), decade), (last, digit(i32::from(month) / 10))];
        let has_pair = |(first, second)| self.has_pair(pair_bit(first, second));
        if !has_pair((decade, last)) || !around.into_iter().any(has_pair) {
            return;
        }
        if occurrences(&self.squeezed.text, &year.unsigned_abs().to_string()).next().is_some() {
            crate::known::dates(value, &mut |date, _| {
                self.add(Kind::BirthDate, &squeeze(date), Some);
            });
        } else {
            self.add(Kind::BirthDate, &squeeze(value), Some);
        }
        let short = format!("{:02}{month:02}{day:02}", year % 100);
        self.add(Kind::BirthDate, &short, Some);
    }

    /// A value that the lists of demographics may lack, such as a rare occupation.
    fn attribute(&mut self, kind: Kind, value: &str) {
        let spelling = squeeze(value);
        if value.len() < 4 || !self.may_have(&spelling) || value.contains(is_digit) {
            return;
        }
        // `white cells` and 医生查房 say nothing of the patient.
        let is_ambiguous =
            || STAFF_OCCUPATION.contains(value) || kind != Kind::Occupation && value.is_ascii();
        self.add(kind, &spelling, |hit| {
            let is_stated = (hit.label().ends_with(['，', ',', '、', '系', '是', '名', '休'])
                || ["is a", "SH", "SHx", "istory"].iter().any(|lead| hit.label().ends_with(lead)))
                && !hit.after().trim_start_matches(' ').starts_with(char::is_alphabetic)
                || hit.label().ends_with("old")
                || kind == Kind::Occupation && hit.label().trim_end().ends_with('岁');
            (is_stated || !is_ambiguous()).then_some(hit)
        });
    }

    /// Adds what `accept` makes of each occurrence of a squeezed spelling.
    fn add(
        &mut self,
        kind: Kind,
        spelling: &str,
        accept: impl Fn(Phrase<'a>) -> Option<Phrase<'a>>,
    ) {
        // A single ideograph, such as a surname, has no pair to rule it out.
        let may_begin = |c| !matches!(c, '一'..='\u{9fff}') || self.may_have_ideograph(c as usize);
        if spelling.starts_with(may_begin) && self.may_have(spelling) {
            self.add_occurrences(kind, spelling, &accept);
        }
    }

    fn add_occurrences(
        &mut self,
        kind: Kind,
        spelling: &str,
        accept: &dyn Fn(Phrase<'a>) -> Option<Phrase<'a>>,
    ) {
        for start in occurrences(&self.squeezed.text, spelling) {
            let hit = self.phrase(start..start + spelling.len());
            if !splits_word(self.text, hit.start) && !splits_word(self.text, hit.end) {
                self.found.extend(accept(hit).map(|hit| variant(kind, hit)));
            }
        }
    }

    fn phrase(&self, squeezed: Range<usize>) -> Phrase<'a> {
        Phrase::new(self.text, self.squeezed.original(squeezed))
    }

    #[inline]
    fn may_have_ideograph(&self, code: usize) -> bool {
        self.characters[code / 64 % 64] >> (code % 64) & 1 == 1
    }

    fn may_have(&self, spelling: &str) -> bool {
        pair_bits(spelling).all(|pair| self.has_pair(pair))
    }

    fn shares_pair(&self, value: &str) -> bool {
        let mut previous = '0';
        value.chars().any(|c| {
            let first = std::mem::replace(&mut previous, c);
            self.has_pair(pair_bit(first, c)) && !is_digit(first) && !is_digit(c)
        })
    }

    #[inline]
    fn has_pair(&self, (word, bit): (usize, u64)) -> bool {
        self.pairs[word] & bit != 0
    }
}

fn variant(kind: Kind, phrase: Phrase<'_>) -> Finding {
    Finding { reason: Reason::Variant, ..phrase.finding(kind) }
}

/// 老张 or 小芳, but not 小叶 or 阿莫西林.
fn familiar(character: Phrase<'_>) -> Option<Phrase<'_>> {
    let name = character.preceded_by(character.before().strip_suffix(['老', '小', '阿'])?);
    (!is_term(name.as_str()) && !is_cut(name) && !is_inside_word(name.text, name.start))
        .then_some(name)
}

/// Whether a match is chance: its characters belong to two other words, or to a longer term.
fn is_cut(hit: Phrase<'_>) -> bool {
    let start = |by| hit.start - trailing(hit.before(), by, is_han).len();
    let end = |by| hit.end + leading(hit.after(), by, is_han).len();
    is_inside_word(hit.text, hit.start) && is_inside_word(hit.text, hit.end)
        || (0..3).any(|left| {
            // At most places, no term begins.
            let start = start(left);
            let rest = &hit.text[start..];
            (terms::may_begin_chinese(rest) || lexicon::listed_length(rest) >= hit.end - start)
                && (0..4).any(|right| left + right > 0 && is_term(&hit.text[start..end(right)]))
        })
}

/// The levels of an address without numbers, each with and without its ending.
fn levels(mut address: &str) -> impl Iterator<Item = (&str, &str)> {
    std::iter::from_fn(move || {
        let least = Some(leading(address, 1, is_han).len()).filter(|length| *length > 0)?;
        let end = ADDRESS_END.find(&address[least..]).map_or(address.len(), |at| least + at);
        let rest = ADDRESS_END.strip_prefix(&address[end..]).unwrap_or_default();
        let part = &address[..address.len() - rest.len()];
        // 曹县 is never 曹.
        let stem = if end == least { part } else { &address[..end] };
        address = rest;
        Some((part, stem))
    })
}

#[inline]
fn pair_bits(text: &str) -> impl Iterator<Item = (usize, u64)> {
    let mut chars = text.chars();
    let mut previous = chars.next().unwrap_or_default();
    chars.map(move |c| pair_bit(std::mem::replace(&mut previous, c), c))
}

#[inline]
fn pair_bit(first: char, second: char) -> (usize, u64) {
    let hash = (u32::from(first) << 16 ^ u32::from(second)).wrapping_mul(0x9e37_79b1) >> 19;
    (hash as usize / 64, 1 << (hash % 64))
}
