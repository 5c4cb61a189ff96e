//! Identifiers known beforehand: those in the patient's own record, and the hospital's staff.
//!
//! Names, numbers and addresses are looked up in the text as people write them: without regard to
//! spaces, hyphens and other marks inside, to letter case, accents and full width, names also
//! without their surname, or the surname with a title (张先生, Ms Novak).

use std::cmp::Reverse;
use std::ops::Range;

use medveil_identifiers::affix;
use medveil_identifiers::code::calendar::{Date, Precision};
use medveil_identifiers::code::division;
use medveil_identifiers::kind::{Class, Kind};
use medveil_identifiers::name::{self, is_han};

use crate::characters::has_traditional;
use crate::cues::{digit_runs, leading, trailing};
use crate::misspelt::Names;
use crate::needles::{Needles, occurrences};
use crate::squeezed::{Squeezed, squeeze};
use crate::{Finding, Reason, SiteRules, lexicon};

/// Values that stand in a record, ready to be looked for.
///
/// ```
/// use medveil_identifiers::kind::Kind;
/// use medveil_notes::{Cleaner, Known, Layer};
///
/// let known = Known::new([(Kind::PersonName, "王芳"), (Kind::Phone, "13812345678")]);
/// let text = "王 芳，138-1234-5678，王女士今日复诊。";
/// let found = Cleaner::default().find(text, &[&known]);
/// let pieces: Vec<&str> = found.iter().map(|finding| &text[finding.start..finding.end]).collect();
/// assert_eq!(pieces, ["王 芳", "138-1234-5678", "王"]);
/// assert!(found.iter().all(|finding| finding.layer() == Layer::Record));
/// ```
pub struct Known {
    words: Needles<String>,
    entries: Vec<Entry>,
    pub(crate) names: Names,
    pub(crate) rules: Option<Box<SiteRules>>,
}

/// The values of a record in their order, each with its spellings.
#[derive(Default)]
pub struct Spellings(Vec<SpeltValue>);

struct SpeltValue {
    kind: Kind,
    value: String,
    spellings: Vec<(String, Entry)>,
}

/// A spelling to look for.
#[derive(Clone, Copy, Debug)]
struct Entry {
    kind: Kind,
    condition: Condition,
    /// Whether it is only a part or another spelling of the value.
    variant: bool,
}

/// What a match needs besides its letters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Condition {
    None,
    /// A capital letter: `Will` is a name, `will` is not.
    Capital,
    /// A title after it: 张 in 张先生.
    Title,
}

impl Entry {
    fn needs_title(&self) -> bool {
        self.condition == Condition::Title
    }
}

impl std::fmt::Debug for Known {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Known").field("spellings", &self.entries.len()).finish_non_exhaustive()
    }
}

impl Known {
    /// Looks for these values. Those that identify nobody, and those too short to be told from
    /// other text, are left out.
    pub fn new<'a>(values: impl IntoIterator<Item = (Kind, &'a str)>) -> Known {
        Known::with_spellings(values, &mut Spellings::default())
    }

    /// The same, with the spellings of the last call at hand. The records of one patient differ in
    /// few values, such as the number of the visit.
    pub fn with_spellings<'a>(
        values: impl IntoIterator<Item = (Kind, &'a str)>,
        recent: &mut Spellings,
    ) -> Known {
        let mut earlier = std::mem::take(&mut recent.0);
        let mut spellings: Vec<(String, Entry)> = Vec::new();
        let mut people = Names::default();
        for (index, (kind, value)) in values.into_iter().enumerate() {
            let value = value.trim();
            if kind == Kind::PersonName {
                people.push(value);
            }
            let known = earlier.get_mut(index).filter(|own| own.kind == kind && own.value == value);
            let own = match known {
                Some(own) => std::mem::take(&mut own.spellings),
                None => spell(kind, value),
            };
            spellings.extend_from_slice(&own);
            recent.0.push(SpeltValue { kind, value: value.to_owned(), spellings: own });
        }
        let rank = |entry: &Entry| (entry.needs_title(), entry.variant);
        spellings.sort_by(|a, b| a.0.cmp(&b.0).then(rank(&a.1).cmp(&rank(&b.1))));
        spellings.dedup_by(|a, b| a.0 == b.0 && a.1.needs_title() == b.1.needs_title());
        let (words, entries) = spellings.into_iter().unzip();
        Known { words: Needles::new(words), entries, names: people, rules: None }
    }

    /// Whether it is plain that a text has none of these values in any spelling. Preparing their
    /// search would cost more than cleaning a short text.
    pub fn cannot_occur(values: &[(Kind, String)], text: &str) -> bool {
        // A reference such as `&#24352;` may stand for any character.
        if memchr::memchr(b'&', text.as_bytes()).is_some() {
            return false;
        }
        let mut in_text = Vec::with_capacity(32);
        in_text.extend(digits(text));
        if values.iter().all(|(kind, value)| lacks_part(*kind, value, text, &in_text))
            && !has_traditional(text)
        {
            return true;
        }
        // Even with traditional characters, a text cannot hold a name of which it lacks every
        // character, or a number with more digits than it has.
        values.iter().all(|(kind, value)| match kind {
            Kind::PersonName => value.chars().all(|c| is_han(c) && !text.contains(c)),
            _ => {
                kind.namespace() == Kind::PatientId.namespace()
                    && digits(value).count() > in_text.len()
            }
        })
    }

    /// Adds the rules of a site. They apply to every text that is cleaned with these values.
    #[must_use]
    pub fn with_rules(self, rules: SiteRules) -> Known {
        Known { rules: (!rules.is_empty()).then(|| Box::new(rules)), ..self }
    }

    /// Whether a text has one of the values.
    pub fn occurs_in(&self, text: &str) -> bool {
        !self.find(&Squeezed::of(text), text).is_empty()
    }

    /// Whether there is nothing to look for.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.rules.is_none()
    }

    /// Where the values stand in a text.
    pub(crate) fn find(&self, text: &Squeezed<'_>, original: &str) -> Vec<Finding> {
        let mut hits = self.words.matches(&text.text);
        // Of two matches at the same place, the one that needs no title decides the kind.
        hits.sort_unstable_by_key(|(index, _)| *index);
        let mut found = Vec::new();
        // All of them: a longer name may only seem to stand where a shorter one does.
        for (index, hit) in hits {
            let entry = self.entries[index];
            let (piece, after) = (&text.text[hit.clone()], &text.text[hit.end..]);
            let Range { start, end } = text.original(hit);
            let letter = |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() && !is_han(c));
            let cut = letter(piece.chars().next()) && letter(original[..start].chars().next_back())
                || letter(piece.chars().next_back()) && letter(original[end..].chars().next());
            let holds = match entry.condition {
                Condition::None => true,
                Condition::Capital => original[start..].starts_with(char::is_uppercase),
                Condition::Title => {
                    TITLES.iter().chain(&name::TITLES).any(|title| affix::starts_with(after, title))
                }
            };
            if cut || !holds {
                continue;
            }
            let reason = if entry.variant { Reason::Variant } else { Reason::Known };
            found.push(Finding { kind: entry.kind, start, end, reason });
        }
        found.sort_by_key(|found| (found.start, Reverse(found.end)));
        let mut last = 0;
        found.retain(|Finding { end, .. }| {
            let is_new = *end > last;
            last = last.max(*end);
            is_new
        });
        found
    }
}

/// The ways in which people write a value.
fn spell(kind: Kind, value: &str) -> Vec<(String, Entry)> {
    let mut spellings = Vec::new();
    let mut add = |text: &str, condition| {
        let (variant, text) = (text != value, squeeze(text));
        let least = if text.chars().any(is_han) { 2 } else { 3 };
        if text.chars().count() >= least || condition == Condition::Title {
            spellings.push((text.into_owned(), Entry { kind, condition, variant }));
        }
    };
    match kind {
        Kind::PersonName => names(value, &mut add),
        Kind::BirthDate => dates(value, &mut add),
        Kind::Address => addresses(value, &mut add),
        Kind::Phone => {
            add(value, Condition::None);
            let codes = ["+86", "0086", "86-", "+1"];
            for local in codes.into_iter().filter_map(|code| value.strip_prefix(code)) {
                add(local, Condition::None);
            }
        }
        Kind::Employer => add(value, Condition::None),
        Kind::Institution if value.contains(|c| c == ' ' || is_han(c)) => {
            add(value, Condition::None)
        }
        _ if kind.class() == Class::DirectIdentifier && value.chars().count() >= 4 => {
            add(value, Condition::None);
        }
        _ => {}
    }
    spellings
}

/// Titles behind a surname, beside those of physicians.
pub(crate) const TITLES: [&str; 14] = [
    "先生",
    "女士",
    "小姐",
    "某",
    "师傅",
    "阿姨",
    "大爷",
    "大妈",
    "奶奶",
    "爷爷",
    "老师",
    "同志",
    "叔叔",
    "小朋友",
];

/// Whether a text with these [`digits`] lacks something that each spelling of a value needs.
fn lacks_part(kind: Kind, value: &str, text: &str, digits: &[u8]) -> bool {
    match kind {
        // Each has the start of the surname, or the end of the given name.
        Kind::PersonName => {
            let ends = [leading(value, 1, is_han), trailing(value, 1, is_han)];
            value.chars().all(is_han)
                && ends.iter().all(|end| end.is_empty() || occurrences(text, end).next().is_none())
        }
        Kind::BirthDate | Kind::Address | Kind::Phone => false,
        // Markup and colour codes may put other digits between those of a number.
        _ => {
            let (mut needed, mut rest) = (value.bytes().filter(u8::is_ascii_digit), digits.iter());
            !needed.all(|digit| rest.any(|own| *own == digit & 0xf))
        }
    }
}

/// The values of the digits in a text.
fn digits(text: &str) -> impl Iterator<Item = u8> {
    digit_runs(text).flat_map(|run| run.as_str().chars()).map(|digit| digit as u8 & 0xf)
}

fn names(value: &str, add: &mut impl FnMut(&str, Condition)) {
    add(value, Condition::None);
    if !value.chars().any(is_han) {
        let words: Vec<&str> = value
            .split(|c: char| c.is_whitespace() || c == ',')
            .filter(|word| word.chars().count() >= 2)
            .collect();
        for word in &words {
            if !name::is_title(word) {
                add(word.trim_end_matches('.'), Condition::Capital);
            }
        }
        if let [first, .., last] = words[..] {
            add(&format!("{last} {first}"), Condition::None);
            add(&format!("{last}, {first}"), Condition::None);
            add(&format!("{first} {last}"), Condition::None);
        }
        return;
    }
    let Some(surname) = name::chinese_surname(value).filter(|length| *length < value.len()) else {
        return;
    };
    let (surname, given) = value.split_at(surname);
    add(surname, Condition::Title);
    // 建国 of 张建国; not 安静 of 王安静.
    if given.chars().count() == 2 && !lexicon::is_medicine(given) {
        add(given, Condition::None);
    }
}

pub(crate) fn dates(value: &str, add: &mut impl FnMut(&str, Condition)) {
    add(value, Condition::None);
    let Some(date) = Date::parse(value).filter(|date| date.precision == Precision::Day) else {
        return;
    };
    let (year, month, day) = (date.date.year(), date.date.month(), date.date.day());
    for text in [
        format!("{year}年{month}月{day}日"),
        format!("{year}年{month:02}月{day:02}日"),
        format!("{year}{month:02}{day:02}"),
        format!("{year}/{month}/{day}"),
        format!("{month:02}/{day:02}/{year}"),
        format!("{day:02}/{month:02}/{year}"),
        format!("{month}/{day}/{year}"),
        format!("{day}/{month}/{year}"),
    ] {
        add(&text, Condition::None);
    }
}

fn addresses(value: &str, add: &mut impl FnMut(&str, Condition)) {
    add(value, Condition::None);
    if !value.chars().any(is_han) {
        let parts = value.split([',', '\n']).map(str::trim);
        parts
            .filter(|part| part.contains(' ') && part.len() >= 8)
            .for_each(|part| add(part, Condition::None));
        return;
    }
    // Without the province and the city, and up to the house.
    let line = division::find_in_address(value).map_or(value, |found| &value[found.end_byte..]);
    if line.chars().count() >= 4 {
        add(line, Condition::None);
        if let Some(at) = line.find('号') {
            let (house, door) = line.split_at(at + '号'.len_utf8());
            add(house, Condition::None);
            if door.chars().count() >= 4 {
                add(door, Condition::None);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(values: &[(Kind, &str)], text: &str) -> Vec<String> {
        let known = Known::new(values.iter().copied());
        known
            .find(&Squeezed::of(text), text)
            .iter()
            .map(|found| text[found.start..found.end].to_owned())
            .collect()
    }

    #[test]
    fn a_search_is_skipped_only_if_no_spelling_can_match() {
        let told =
            [(Kind::PersonName, "张建国".to_owned()), (Kind::VisitNumber, "V1207".to_owned())];
        assert!(Known::cannot_occur(&told, "建议复查，电话13870215555。"));
        for text in ["张先生", "建国", "張建國", "v１２-07", "V12\u{1b}[31m07", "&#24352;"]
        {
            assert!(!Known::cannot_occur(&told, text), "{text}");
        }
    }

    #[test]
    fn a_chinese_name_is_found_in_its_variants() {
        let name = [(Kind::PersonName, "张建国")];
        assert_eq!(
            found(&name, "张建国、张 建 国、建国诉头痛，张先生、张主任"),
            ["张建国", "张 建 国", "建国", "张", "张"]
        );
        assert_eq!(found(&[(Kind::PersonName, "王安静")], "患者安静"), [""; 0]);
    }

    #[test]
    fn a_western_name_is_found_by_whole_words_with_capitals() {
        let name = [(Kind::PersonName, "Will O'Brien")];
        let text = "WILL OBRIEN; O'Brien, Will; Will will be seen, Willing";
        assert_eq!(found(&name, text), ["WILL OBRIEN", "O'Brien, Will", "Will"]);
    }

    #[test]
    fn a_name_is_found_with_its_accents_apart_or_left_out() {
        let spellings = ["Jose\u{301} Nun\u{303}ez", "JOSE NUNEZ", "Nuñez", "Jose\u{301}"];
        for name in ["José Nuñez", "Jose\u{301}\u{a0}Nunez"] {
            assert_eq!(found(&[(Kind::PersonName, name)], &spellings.join("; ")), spellings);
        }
    }

    #[test]
    fn numbers_dates_and_addresses_are_found_however_they_are_written() {
        assert_eq!(
            found(&[(Kind::Phone, "+8613812345678")], "１３８ 1234-5678或138123456789"),
            ["１３８ 1234-5678"]
        );
        assert_eq!(
            found(&[(Kind::BirthDate, "1980-03-04")], "1980年3月4日，1980/3/4，1980.03.04"),
            ["1980年3月4日", "1980/3/4", "1980.03.04"]
        );
        let address = [(Kind::Address, "浙江省杭州市西湖区文三路138号翠苑小区2幢301室")];
        assert_eq!(
            found(&address, "住文三路138号，翠苑小区2幢301室"),
            ["文三路138号", "翠苑小区2幢301室"]
        );
    }

    #[test]
    fn what_is_too_short_or_identifies_nobody_is_not_looked_for() {
        assert!(
            Known::new([(Kind::PersonName, "王"), (Kind::Sex, "女性"), (Kind::PatientId, "12")])
                .is_empty()
        );
    }
}
