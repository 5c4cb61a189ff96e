//! Training text in clinical language: listed drugs, eponyms and abbreviations that must stay,
//! beside real given names, surnames and cities that must go.

use std::collections::{BTreeMap, BTreeSet};

use medveil_identifiers::kind::Kind;
use medveil_notes::corpus::{Example, Writer};
use medveil_notes::vocabulary::words_under;

use super::chinese::Chinese;
use super::english::English;
use super::template::Templates;
use super::{Scene, capital, word};
use crate::dice::Dice;
use crate::hospital::Hospital;

/// `count` Chinese texts from these templates, and three times as many English ones. The same
/// arguments give the same texts.
pub fn clinical_lessons(chinese: &str, english: &str, count: u64) -> Vec<Example> {
    let (chinese, english) = (Templates::read(chinese), Templates::read(english));
    let (hospital, lists) = (Hospital::new(7_000), &Lists::new());
    let mut lessons = Vec::new();
    for index in 0..count {
        let dice = &mut Dice::new(0x636c_696e_6963, index);
        let inner = Chinese::invented(&hospital, dice);
        lessons.push(chinese.lines(&mut ClinicalChinese { lists, inner }, dice));
        for _ in 0..3 {
            let inner = English::invented(dice);
            let mut lesson = english.lines(&mut ClinicalEnglish { lists, inner }, dice);
            match dice.below(100) {
                0..8 => lesson.text.make_ascii_uppercase(),
                8..11 => lesson.text.make_ascii_lowercase(),
                _ => {}
            }
            lessons.push(lesson);
        }
    }
    lessons
}

/// Words by their heading.
struct Lists {
    english: BTreeMap<&'static str, Vec<&'static str>>,
    chinese: BTreeMap<&'static str, Vec<&'static str>>,
}

impl Lists {
    fn new() -> Self {
        let (mut english, mut chinese) = (BTreeMap::new(), BTreeMap::new());
        let headings = "frequent word term drug given surname name place function degree role \
                        relative signing head service unit number";
        for heading in headings.split(' ') {
            let (latin, han): (Vec<_>, _) =
                words_under(heading).into_iter().partition(|word| word.is_ascii());
            english.insert(heading, latin);
            chinese.insert(heading, han);
        }
        let names = ["given", "surname", "name"].iter().flat_map(|heading| &english[heading]);
        let names: BTreeSet<&str> = names.copied().collect();
        let (eponyms, terms) = english["term"].iter().partition(|word| names.contains(*word));
        english.extend([("eponym", eponyms), ("term", terms)]);
        Lists { english, chinese }
    }

    /// A word under one of some headings, which are separated by spaces.
    fn lower(&self, headings: &'static str, dice: &mut Dice) -> &'static str {
        let words = &self.english[word(headings, dice)];
        dice.pick(words)
    }

    fn capital(&self, headings: &'static str, dice: &mut Dice) -> String {
        self.lower(headings, dice).split('_').map(capital).collect::<Vec<_>>().join(" ")
    }

    fn person(&self, dice: &mut Dice) -> String {
        let given = self.capital("given given given name", dice);
        let (surname, initial) = (self.capital("surname surname name", dice), letters(1, dice));
        let name = match dice.below(14) {
            0 | 1 => format!("{surname}, {given}"),
            2 => format!("{given} {initial}. {surname}"),
            3 => format!("{initial}. {surname}"),
            4 => format!("{given} {initial}"),
            5 => format!("{given} {} {surname}", self.capital("given", dice)),
            6 => given,
            _ => format!("{given} {surname}"),
        };
        if dice.chance(100) { name.to_uppercase() } else { name }
    }

    fn hospital(&self, dice: &mut Dice) -> String {
        let name = match dice.below(10) {
            0 => format!("St. {}'s", self.capital("given", dice)),
            1 => format!("{} {}", word("Mount Mt. North Lake", dice), self.capital("name", dice)),
            2 => format!("U{}", letters(dice.between(2, 3), dice)),
            3 => [self.capital("name", dice), self.capital("surname name", dice)]
                .join(dice.pick(&[" ", "-"])),
            _ => self.capital("place place surname", dice),
        };
        let endings = "_Hospital _Medical_Center _Clinic _General _Memorial _Health _Regional \
                       _Presbyterian _Methodist _Children's_Hospital _Nursing_Home _ _ _";
        name + word(endings, dice).replace('_', " ").trim_end()
    }
}

struct ClinicalEnglish<'a> {
    lists: &'a Lists,
    inner: English,
}

impl Scene for ClinicalEnglish<'_> {
    fn fill(&mut self, gap: &str, dice: &mut Dice, out: &mut Writer) -> bool {
        let (lists, listed) = (self.lists, dice.chance(800));
        match gap {
            "name" | "doctor" | "nurse" | "relative" if listed => {
                out.labelled(Kind::PersonName, &lists.person(dice));
            }
            "given" if listed => out.labelled(Kind::PersonName, &lists.capital("given", dice)),
            "surname" if listed => {
                out.labelled(Kind::PersonName, &lists.capital("surname name", dice));
            }
            "city" if listed => out.labelled(Kind::Geography, &lists.capital("place", dice)),
            "hospital" => out.labelled(Kind::Institution, &lists.hospital(dice)),
            "drug" if listed => out.term(&lists.capital("drug", dice)),
            "drug" | "brand" => {
                // A brand that no list has.
                let (front, back) = (lists.capital("drug", dice), lists.lower("drug", dice));
                out.term(&[&front[..front.len() / 2], &back[back.len() / 2..]].concat());
            }
            "disease" | "test" if dice.chance(300) => out.term(&lists.capital("term", dice)),
            "disease" | "test" if dice.chance(300) => out.term(&letters(dice.between(2, 5), dice)),
            "abbreviation" => out.term(&letters(dice.between(2, 5), dice)),
            "eponym" => {
                out.term(&lists.capital("eponym eponym term name surname", dice));
                if dice.chance(200) {
                    out.term(&format!("-{}", lists.capital("eponym name", dice)));
                }
            }
            "head" => out.plain(lists.lower("head", dice)),
            "unit" => out.plain(lists.lower("unit", dice)),
            "relation" => out.plain(lists.lower("relative", dice)),
            "role" => out.plain(&lists.capital("role", dice)),
            "signed" => out.plain(&lists.capital("signing", dice)),
            "service" => out.plain(&lists.capital("service", dice)),
            "degree" => out.plain(&lists.lower("degree", dice).to_uppercase()),
            "label" => out.plain(&lists.lower("number", dice).to_uppercase()),
            "heading" => {
                let words = (0..dice.between(1, 3))
                    .map(|_| lists.capital("frequent frequent word term service", dice));
                let heading = words.collect::<Vec<_>>().join(" ");
                out.plain(&if dice.chance(350) { heading.to_uppercase() } else { heading });
            }
            "words" | "sentence" => {
                let words = (0..dice.between(1, 5))
                    .map(|_| lists.lower("function function frequent frequent word term", dice));
                let words = words.collect::<Vec<_>>().join(" ");
                out.plain(&if gap == "words" { words } else { capital(&words) });
            }
            _ => return self.inner.fill(gap, dice, out),
        }
        true
    }

    fn record(&self) -> Vec<(Kind, String)> {
        Vec::new()
    }
}

struct ClinicalChinese<'a> {
    lists: &'a Lists,
    inner: Chinese<'a>,
}

impl Scene for ClinicalChinese<'_> {
    fn fill(&mut self, gap: &str, dice: &mut Dice, out: &mut Writer) -> bool {
        match gap {
            "drug" if dice.chance(800) => out.term(dice.pick(&self.lists.chinese["drug"])),
            "term" => out.term(dice.pick(&self.lists.chinese["term"])),
            "abbreviation" => out.term(&letters(dice.between(2, 6), dice)),
            "eponym_en" => out.term(&self.lists.capital("eponym term name", dice)),
            _ => return self.inner.fill(gap, dice, out),
        }
        true
    }

    fn record(&self) -> Vec<(Kind, String)> {
        Vec::new()
    }
}

fn letters(count: i32, dice: &mut Dice) -> String {
    (0..count).map(|_| char::from(b'A' + dice.below(26) as u8)).collect()
}
