//! Finds age, birth, sex, ethnicity, marriage, education and occupation in a text.
//!
//! A note that states them would undo the recoding of the tables. Whose they are does not matter:
//! an acquaintance knows a spouse's job too, and a twin's age is the patient's.

use std::sync::LazyLock;

use medveil_identifiers::dictionary;
use medveil_identifiers::kind_set::KindSet;
use medveil_identifiers::name::is_han;

use crate::cues::{Cues, Outline, Phrase, Scanner, cues, is_digit, is_numeral, leading, trailing};
use crate::facts::ages::is_threshold;
use crate::informal::places::is_inside_word;
use crate::token::tokens;
use crate::{Finding, Kind, terms};

cues!(SEX, SEX_LEAD, SEX_TAIL, NOT_SEX, AGE_UNIT, AGE_LEAD, NUMBER_WORD, BIRTH_LEAD);
cues!(EDUCATION_TAIL, RELATIVE, PERSON_LEAD, OCCUPATION, YEARS);

/// The kinds that [`Cleaner::with_demographics`](crate::Cleaner::with_demographics) can find.
pub const DEMOGRAPHICS: KindSet = KindSet::of(&[
    Kind::Age,
    Kind::BirthDate,
    Kind::Sex,
    Kind::Ethnicity,
    Kind::Nationality,
    Kind::MaritalStatus,
    Kind::Education,
    Kind::Occupation,
]);

type Rule = for<'a> fn(Phrase<'a>) -> Option<Phrase<'a>>;

static RULES: [(Cues, Rule, Kind); 15] = [
    (Cues::new("ethnicity"), whole_word, Kind::Ethnicity),
    (Cues::new("origin"), attribute, Kind::Ethnicity),
    (Cues::new("ethnicity_field"), field_value, Kind::Ethnicity),
    (Cues::new("nationality_field"), field_value, Kind::Nationality),
    (Cues::new("sex"), sex, Kind::Sex),
    (Cues::new("sex_field"), field_value, Kind::Sex),
    (Cues::new("marital_status"), whole_word, Kind::MaritalStatus),
    (Cues::new("doubtful_marital_status"), attribute, Kind::MaritalStatus),
    (Cues::new("marital_field"), field_value, Kind::MaritalStatus),
    (Cues::new("education"), education, Kind::Education),
    (Cues::new("education_field"), field_value, Kind::Education),
    (Cues::new("occupation"), whole_word, Kind::Occupation),
    (Cues::new("occupation_field"), field_value, Kind::Occupation),
    (Cues::new("number_word"), age, Kind::Age),
    (Cues::new("zodiac"), whole_word, Kind::BirthDate),
];

/// Adds the demographics of these kinds, and marks the dates that are births.
pub(crate) fn add(outline: &Outline<'_>, kinds: KindSet, found: &mut Vec<Finding>) {
    static SCANNER: LazyLock<Scanner<u8>> = LazyLock::new(|| {
        let lists = (0..).zip(&RULES);
        let cues = lists.flat_map(|(at, (cues, ..))| cues.words().map(move |word| (word, at)));
        let peoples = dictionary::listed(Kind::Ethnicity).filter(|word| word.ends_with('族'));
        Scanner::new(cues.chain(peoples.map(|word| (word.to_owned(), 0))))
    });
    let text = outline.text;
    for date in found.iter_mut().filter(|finding| finding.kind == Kind::EventDate) {
        if kinds.contains(Kind::BirthDate) && is_birth(Phrase::new(text, date.start..date.end)) {
            date.kind = Kind::BirthDate;
        }
    }
    let mut add = |phrase: Option<Phrase<'_>>, kind| {
        found.extend(phrase.filter(|_| kinds.contains(kind)).map(|phrase| phrase.finding(kind)));
    };
    for &number in &outline.numbers {
        let age = age(number);
        add(age, Kind::Age);
        add(age.and_then(sex_letter), Kind::Sex);
        add(year_of_birth(number).filter(|_| kinds.contains(Kind::Age)), Kind::BirthDate);
    }
    SCANNER.scan(outline, |cue, at| {
        let (_, rule, kind) = &RULES[usize::from(at)];
        add(rule(cue), *kind);
    });
}

/// Whether the clause of a finding speaks of a relative.
pub fn concerns_relative(text: &str, finding: &Finding) -> bool {
    let before = text.get(..finding.start).unwrap_or_default();
    RELATIVE
        .find(trailing(before, 30, |c| !matches!(c, '。' | '；' | '，' | '.' | ';' | ',' | '\n')))
        .is_some()
}

/// The text with a mark for each threshold, as in 年龄≥65岁. Those are nobody's age.
pub fn without_age_thresholds(text: &str) -> String {
    let (mut rest, mut at) = (String::new(), 0);
    for age in Outline::new(text, &tokens(text)).numbers.into_iter().filter_map(age) {
        if age.start >= at && is_threshold(age) {
            rest.extend([&text[at..age.start], "*"]);
            at = age.end;
        }
    }
    rest + &text[at..]
}

/// The number of an age, with its fraction or its months: `1.5`, `sixty-four`, 2岁3个月.
fn age(number: Phrase<'_>) -> Option<Phrase<'_>> {
    let second = number.after().strip_prefix(['.', '-', '~', ' ']).and_then(|rest| {
        let digits = leading(rest, 2, is_digit);
        let is_number = !digits.is_empty() && !number.after().starts_with(' ');
        if is_number { Some(&rest[digits.len()..]) } else { NUMBER_WORD.strip_prefix(rest) }
    });
    let age = second.map_or(number, |rest| number.followed_by(rest));
    let unit = age.after().trim_start_matches([' ', '-']);
    if let Some(rest) = AGE_UNIT.strip_prefix(unit) {
        let months = rest.strip_prefix(is_numeral).map(|it| it.trim_start_matches(is_numeral));
        let months = months.and_then(|it| it.trim_start_matches('个').strip_prefix('月'));
        return Some(months.map_or(age, |rest| age.followed_by(rest)));
    }
    let label = number.label();
    let is_labelled = AGE_LEAD.strip_suffix(label).is_some_and(|rest| {
        let is_count = label.ends_with(['s', 'r']) && !age.after().starts_with(['s', '\'']);
        !rest.ends_with("estational ") && (!is_count || age.as_str().ends_with("ties"))
    });
    // 男，64，… and 女，5个月
    let follows_sex = label.trim_end_matches(['，', ',', '、', '/', '性']).ends_with(['男', '女'])
        && leading(number.as_str(), 3, is_digit) == number.as_str()
        && !unit.trim_start_matches(['个', '月', '天']).starts_with(|c| is_han(c) || c == '/');
    let opens_note = label.is_empty() || label.ends_with(['\n', ',']) || label.ends_with(" a");
    // `Ann Novak (64 F)`, but not `a Foley (16 F)` or `ED Tmax (102 F)`
    let follows_name = number.before().ends_with('(')
        && number.as_str().parse::<u8>().is_ok_and(|years| years < 96)
        && label.rsplit(' ').take(2).filter(|word| word.starts_with(char::is_uppercase)).count()
            == 2;
    // `MI at 74 yrs`, but not `follow-up at 5 years`
    let is_onset = label.ends_with(" at")
        && YEARS.begins(unit)
        && number.as_str().parse::<u8>().is_ok_and(|years| years > 20);
    (is_labelled
        || is_onset
        || follows_sex
        || (opens_note || follows_name) && sex_letter(age).is_some())
    .then_some(age)
}

/// The letter of `64M` or `64 yo Asian F`.
fn sex_letter(age: Phrase<'_>) -> Option<Phrase<'_>> {
    let unit = age.after().trim_start_matches([' ', '-', '/']);
    let (mut rest, reach) = AGE_UNIT.strip_prefix(unit).map_or((unit, 1), |rest| (rest, 3));
    for _ in 0..reach {
        let start = age.followed_by(rest.trim_start_matches(',')).value();
        let word = leading(start.after(), 20, char::is_alphanumeric);
        rest = &start.after()[word.len()..];
        if matches!(word, "M" | "F" | "WM" | "WF" | "AAM" | "AAF") {
            return Some(start.followed_by(rest));
        }
    }
    None
}

fn year_of_birth(number: Phrase<'_>) -> Option<Phrase<'_>> {
    let year = match (number.as_str().chars().count(), number.after().strip_prefix('年')) {
        (2 | 4, Some(rest)) => number.followed_by(rest),
        (4, None) if number.as_str().starts_with("19") || number.as_str().starts_with("20") => {
            number
        }
        _ => return None,
    };
    is_birth(year).then_some(year)
}

fn is_birth(date: Phrase<'_>) -> bool {
    let closes = |rest: &str| !rest.starts_with(is_han) || rest.starts_with(['人', '于']);
    BIRTH_LEAD.strip_suffix(date.label()).is_some_and(|rest| !rest.ends_with('发'))
        || date.after().starts_with("出生")
        || date.after().strip_prefix('生').is_some_and(closes)
}

/// 老年男性, but not 女儿, 1男1女, 男性不育 or `male pattern`.
fn sex(word: Phrase<'_>) -> Option<Phrase<'_>> {
    let (before, after) = (word.before(), word.after());
    if word.as_str().is_ascii() {
        return (!NOT_SEX.begins(after.trim_start_matches([' ', '-']))).then_some(word);
    }
    let is_led = SEX_LEAD.ends(before);
    let is_child = before.ends_with(is_numeral) || before.ends_with(['其', '之', '儿', '孙']);
    let opens = is_led || !is_child && !is_inside_word(word.text, word.start);
    let closes = !after.starts_with(is_han)
        || SEX_TAIL.begins(after)
        || is_led && word.as_str().ends_with('性');
    (opens && closes).then_some(word)
}

/// A word that describes a person only before `woman` or the like, or in a list of such facts.
fn attribute(word: Phrase<'_>) -> Option<Phrase<'_>> {
    // Alone, these are results such as the colour of stool. Their item tells if it asks for a race.
    if ["black", "white"].iter().any(|colour| word.text.trim().eq_ignore_ascii_case(colour)) {
        return None;
    }
    let next = leading(word.after(), 30, |c| c.is_ascii_alphabetic() || c == ' ');
    let is_person = |word: &str| {
        SEX.contains(word) || OCCUPATION.contains(word) || matches!(word, "M" | "F" | "patient")
    };
    let clause = trailing(word.before(), 40, |c| c != '.' && c != '\n');
    let is_listed = (next.is_empty() || next.starts_with(" and"))
        && (clause.trim().is_empty() || AGE_UNIT.find(clause).or(SEX.find(clause)).is_some());
    (is_listed || PERSON_LEAD.ends(word.label()) || next.split(' ').take(3).any(is_person))
        .then_some(word)
}

fn education(level: Phrase<'_>) -> Option<Phrase<'_>> {
    let is_stated = level.as_str().ends_with('盲')
        || EDUCATION_TAIL.begins(level.after())
        || ["程度", "学历"].iter().any(|label| level.label().ends_with(label));
    is_stated.then_some(level)
}

/// 学生, but not in 化学生物; 农民, but not in 农民肺.
fn whole_word(word: Phrase<'_>) -> Option<Phrase<'_>> {
    let is_cut = is_inside_word(word.text, word.start)
        && (is_inside_word(word.text, word.end) || word.as_str().starts_with(['干', '保', '属']));
    let is_term = ["肺", "'s lung", "医保"].iter().any(|it| word.after().starts_with(it));
    (!is_cut && !is_term).then_some(word)
}

/// The value after a label, unless it is the next label.
fn field_value(label: Phrase<'_>) -> Option<Phrase<'_>> {
    let mut value = label.value();
    let mut rest = value.after();
    for _ in 0..3 {
        let limit = if rest.starts_with(is_han) { 8 } else { 20 };
        let word = leading(rest, limit, |c| c.is_alphabetic() || c == '-');
        let after = &rest[word.len()..];
        if word.is_empty()
            || after.starts_with([':', '：'])
            || terms::english(word) & terms::FUNCTION != 0
        {
            break;
        }
        value = value.followed_by(after);
        let Some(next) = after.strip_prefix(' ').filter(|_| word.is_ascii()) else { break };
        rest = next;
    }
    (value.start < value.end).then_some(value)
}
