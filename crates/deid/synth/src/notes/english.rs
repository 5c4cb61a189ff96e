//! The people and details that fill an English text.

use medveil_identifiers::dictionary;
use medveil_identifiers::kind::Kind;
use medveil_notes::corpus::Writer;

use super::{Scene, capital, word};
use crate::dice::Dice;

/// Somebody who does not exist, and the world around.
pub(super) struct English {
    /// Whether names and places are made up from syllables and lists of their own, for learning.
    learning: bool,
    given: String,
    surname: String,
    /// Whether somebody writes without capitals, as in haste.
    careless: bool,
}

impl English {
    /// Somebody whom a note is about.
    pub(super) fn met(dice: &mut Dice) -> Self {
        English {
            learning: false,
            given: word(GIVEN, dice).to_owned(),
            surname: word(SURNAMES, dice).to_owned(),
            careless: false,
        }
    }

    /// Somebody to learn from.
    pub(super) fn invented(dice: &mut Dice) -> Self {
        let careless = dice.chance(50);
        English { learning: true, given: given(dice), surname: surname(dice), careless }
    }

    fn given(&self, dice: &mut Dice) -> String {
        if self.learning { given(dice) } else { word(GIVEN, dice).to_owned() }
    }

    fn surname(&self, dice: &mut Dice) -> String {
        if self.learning { surname(dice) } else { word(SURNAMES, dice).to_owned() }
    }

    fn full(&self, dice: &mut Dice) -> String {
        let (given, surname) = (self.given(dice), self.surname(dice));
        dress(&given, &surname, dice)
    }

    fn city(&self, dice: &mut Dice) -> String {
        if !self.learning {
            return word(
                "Brighton Norwich Dayton Spokane Galway Utrecht Bergen Albany Tucson Leeds Halifax \
                 Dunedin",
                dice,
            )
            .to_owned();
        }
        let city = city(dice);
        if dice.chance(80) { city.to_uppercase() } else { city }
    }

    fn organisation(&self, hospital: bool, dice: &mut Dice) -> String {
        let (city, surname) = (self.city(dice), self.surname(dice));
        if hospital {
            let saint = [
                "St. Mary's",
                "St. Luke's",
                "Mercy",
                "Holy Cross",
                "Memorial",
                "Lakeside",
                "Riverside",
            ];
            return match dice.below(4) {
                0 => format!("{city} General Hospital"),
                1 => format!("{} Hospital", dice.pick(&saint)),
                2 => format!("{city} Medical Center"),
                _ => format!("{surname} Clinic"),
            };
        }
        let thing = capital(&stem(dice));
        let other = self.surname(dice);
        match dice.below(12) {
            0 => format!("{surname} {}", word("Inc Ltd LLC Group Corporation Partners GmbH", dice)),
            1 => format!("{surname}, {other} and {}", self.surname(dice)),
            2 => format!("{surname}-{other}"),
            3 => format!("{surname} & {other}"),
            4 => format!(
                "{thing}{}",
                word("soft tech data net ly io ify works hub base point", dice)
            ),
            5 => format!(
                "{thing} {}",
                word(
                    "Systems Labs Analytics Software Energy Foods Bank Motors Insurance Networks \
                     Records Media",
                    dice
                )
            ),
            6 => format!("University of {city}"),
            7 => format!(
                "{city} {}",
                word("University Council Library Orchestra Museum Police", dice)
            ),
            8 => {
                word("NASA UN NATO UNESCO WHO EU IMF FBI BBC CNN IBM NHS FDA CDC", dice).to_owned()
            }
            9 => format!(
                "The {thing} {}",
                word("Company Foundation Institute Project Times Post", dice)
            ),
            10 => format!("{thing}.com"),
            _ => format!("{thing} {}", capital(&stem(dice))),
        }
    }
}

impl Scene for English {
    fn fill(&mut self, gap: &str, dice: &mut Dice, out: &mut Writer) -> bool {
        let (kind, text) = match gap {
            "name" if self.learning && dice.chance(500) => (Kind::PersonName, self.full(dice)),
            "name" => (Kind::PersonName, dress(&self.given, &self.surname, dice)),
            "given" => (Kind::PersonName, self.given(dice)),
            "surname" if self.learning => (Kind::PersonName, self.surname(dice)),
            "surname" => (Kind::PersonName, self.surname.clone()),
            "doctor" | "nurse" | "relative" => (Kind::PersonName, self.full(dice)),
            "address" => (Kind::Address, self.address(true, dice)),
            "short_address" => (Kind::Address, self.address(false, dice)),
            "zip" => (Kind::Address, zip(dice)),
            "city" => (Kind::Geography, self.city(dice)),
            "country" => (Kind::Geography, country(dice)),
            "hospital" => (Kind::Institution, self.organisation(true, dice)),
            "organisation" => (Kind::Institution, self.organisation(false, dice)),
            "phone" => (Kind::Phone, phone(dice)),
            "mrn" => (Kind::MedicalRecordNumber, digits(dice, 7)),
            "ssn" => (
                Kind::SocialSecurityNumber,
                format!(
                    "{}-{}-{}",
                    dice.between(101, 665),
                    dice.between(10, 99),
                    dice.between(1000, 9999)
                ),
            ),
            "licence" => {
                (Kind::CertificateNumber, [word("D F S K 0", dice), &digits(dice, 8)].concat())
            }
            "card" => {
                (Kind::BankCard, [word("4 51 37 6011 30 35 502", dice), &digits(dice, 12)].concat())
            }
            "iban" => {
                (Kind::BankCard, format!("{}{}", word("DE FR GB NL ES", dice), digits(dice, 20)))
            }
            "ip" => (
                Kind::IpAddress,
                (0..4).map(|_| dice.between(1, 254).to_string()).collect::<Vec<_>>().join("."),
            ),
            "url" => (
                Kind::Url,
                format!("https://www.{}.{}/", plain(dice), word("com org net de fr", dice)),
            ),
            "email" => {
                let at = word("example.org mail.example post.example", dice);
                (Kind::Email, format!("{}.{}@{at}", plain(dice), plain(dice)))
            }
            "date" | "day" | "month" | "birth" => {
                (if gap == "birth" { Kind::BirthDate } else { Kind::EventDate }, date(gap, dice))
            }
            "drug" | "disease" | "test" => {
                let kind = match gap {
                    "drug" => Kind::Drug,
                    "disease" => Kind::Diagnosis,
                    _ => Kind::Measure,
                };
                let long = |word: &&str| {
                    word.is_ascii()
                        && word.len() > 3
                        && word.bytes().all(|b| b.is_ascii_alphabetic() || b == b' ')
                };
                let all: Vec<&str> = dictionary::listed(kind).filter(long).collect();
                let term = dice.pick(&all);
                let term = if dice.chance(200) { capital(term) } else { term.to_owned() };
                out.term(&term);
                return true;
            }
            _ => {
                let text = match gap {
                    "age" => dice.between(18, 95).to_string(),
                    "relation" => word("son daughter wife husband sister brother", dice).to_owned(),
                    "complaint" => dice
                        .pick(&[
                            "chest pain",
                            "a dry cough",
                            "dizziness",
                            "back pain",
                            "shortness of breath",
                            "a rash",
                            "nausea",
                        ])
                        .to_owned(),
                    "weekday" => {
                        word("Monday Tuesday Wednesday Thursday Friday Saturday Sunday", dice)
                            .to_owned()
                    }
                    "time" => format!("{}:{:02}", dice.between(1, 12), dice.below(60)),
                    "year" => dice.between(1950, 2025).to_string(),
                    "n" => dice.between(2, 9).to_string(),
                    "n2" => dice.between(60, 110).to_string(),
                    "bp" => format!("{}/{}", dice.between(100, 180), dice.between(60, 110)),
                    "lab" => {
                        format!(
                            "{}.{} {}",
                            dice.below(90),
                            dice.below(10),
                            word("mmol/L mg/dL U/L %", dice)
                        )
                    }
                    "dose" => format!("{} mg", dice.pick(&[5, 10, 20, 25, 50, 75, 100, 250, 500])),
                    "quote" => dice
                        .pick(&[
                            "We are proud of it",
                            "That was not what we planned",
                            "Nothing has been decided",
                            "It sounds better live",
                        ])
                        .to_owned(),
                    _ => return false,
                };
                out.plain(&text);
                return true;
            }
        };
        let text = if self.careless && kind != Kind::Address { text.to_lowercase() } else { text };
        out.labelled_as(kind, &text, gap == "name" && !self.learning);
        true
    }

    fn record(&self) -> Vec<(Kind, String)> {
        vec![(Kind::PersonName, format!("{} {}", self.given, self.surname))]
    }
}

impl English {
    /// An address of one of many countries, with or without the town.
    fn address(&self, whole: bool, dice: &mut Dice) -> String {
        let (house, name) = (
            dice.between(1, 9_999),
            if dice.chance(500) { self.surname(dice) } else { self.city(dice) },
        );
        let street = match dice.below(8) {
            0..=2 => format!(
                "{house} {name} {}",
                word(
                    "Street Avenue Road Lane Drive Boulevard Way Court Place Terrace St. Ave Rd. \
                     Close Crescent",
                    dice
                )
            ),
            3 => format!(
                "{} {} {house}",
                word("Via Rua Calle Rue ul. Avenida Plaza Piazza Chemin Strada", dice),
                name
            ),
            4 => format!(
                "{name}{} {house}",
                word(
                    "strasse straat vej gatan weg gade katu tie vägen veien laan utca plein",
                    dice
                )
            ),
            5 => format!("{house} {name}{}", word("vej gatan katu tie laan stien", dice)),
            6 => format!(
                "{house} {} {name} {}",
                word("Rua Via Rue Calle", dice),
                dice.between(1, 99)
            ),
            _ => format!("{} {house}", name),
        };
        let unit = match dice.below(5) {
            0 => format!(
                "{}{} {}",
                [" ", "\n", ", "][dice.below(3) as usize],
                word("Apt. Suite Unit Apartment Floor Flat", dice),
                dice.between(1, 999)
            ),
            _ => String::new(),
        };
        if dice.chance(50) {
            return format!(
                "{} {} Box {}",
                word("PSC Unit P.O. PO", dice),
                digits(dice, 4),
                digits(dice, 4)
            );
        }
        if !whole {
            return street + &unit;
        }
        let gap = [", ", "\n", " ", "\n "][dice.below(4) as usize];
        let (town, zip) = (self.city(dice), zip(dice));
        let state = word(
            "AL AK AZ CA CO CT FL GA IL IN KS MA MD MI MN MO NC NJ NM NV NY OH OR PA TN TX UT VA \
             WA WI",
            dice,
        );
        let end = match dice.below(5) {
            0 | 1 => format!("{town}, {state} {zip}"),
            2 => format!("{zip} {town}"),
            3 => format!("{town}{gap}{} {zip}", country(dice)),
            _ => town,
        };
        [street.as_str(), &unit, gap, &end].concat()
    }
}

/// A name as it stands in one place: in full, with a middle letter, the surname first.
fn dress(given: &str, surname: &str, dice: &mut Dice) -> String {
    match dice.below(16) {
        0 => format!("{surname}, {given}"),
        1 | 2 => format!("{given} {}. {surname}", char::from(b'A' + dice.below(26) as u8)),
        3 => format!("{given} {} {surname}", char::from(b'A' + dice.below(26) as u8)),
        4 => given.to_owned(),
        _ => format!("{given} {surname}"),
    }
}

/// A Western name within a Chinese text.
pub(super) fn western(dice: &mut Dice) -> String {
    let (given, surname) = (given(dice), surname(dice));
    dress(&given, &surname, dice)
}

/// Latin letters within a Chinese text that name nobody: an abbreviation, a term, a product.
pub(super) fn latin(dice: &mut Dice) -> String {
    static WORDS: std::sync::OnceLock<Vec<&str>> = std::sync::OnceLock::new();
    let words = WORDS.get_or_init(|| medveil_notes::COMMON_WORDS[1].split_whitespace().collect());
    match dice.below(8) {
        0..3 => (0..dice.between(2, 4)).map(|_| char::from(b'A' + dice.below(26) as u8)).collect(),
        3 => dice.pick(words).to_owned(),
        4 => capital(dice.pick(words)),
        5 => [capital(dice.pick(words)), capital(dice.pick(words))].join(dice.pick(&["", " "])),
        6 => capital(&stem(dice)),
        _ => stem(dice),
    }
}

/// A given name: one of a list, or one that no list has.
fn given(dice: &mut Dice) -> String {
    if dice.chance(450) {
        return capital(word(COMMON, dice));
    }
    let end =
        word("a e o i us ina ette ia is en an el in ette ra na ka ko to slav mir ías ção ë", dice);
    capital(&[stem(dice), end.to_owned()].concat())
}

/// A surname of many countries.
fn surname(dice: &mut Dice) -> String {
    let end = word(
        "son sen ov ova ev eva ski ska er mann berg ström ez es ini etti ard eau is man ton ley \
         field wood ic ić enko yan oğlu ssen as os ý á ová i a o ers ström dottir wicz czyk quist \
         holm gaard stra ma",
        dice,
    );
    let name = capital(&[stem(dice), end.to_owned()].concat());
    match dice.below(30) {
        0 => format!("{} {name}", word("de van von da dos di del le", dice)),
        1 => format!("{name}-{}", capital(&stem(dice))),
        2 => format!("O'{name}"),
        3 => format!("Mc{name}"),
        _ => name,
    }
}

/// A stem in the letters of addresses on the net.
fn plain(dice: &mut Dice) -> String {
    stem(dice).replace(|c: char| !c.is_ascii(), "e")
}

/// One or two syllables that can be said.
fn stem(dice: &mut Dice) -> String {
    let mut out = String::new();
    for _ in 0..dice.between(1, 2) {
        out.push_str(word(
            "b br c ch d dr f fl g gr h j k kr l m n p pr r s sch sh sk st sv t th tr v w z zh c t \
             m l r s n ø á é",
            dice,
        ));
        out.push_str(word("a e i o u a e i o ai ei ie ou oo ea ö ü å é y", dice));
        out.push_str(word("n r l s m t k d nd rt ll ss nn rn ck lk b g v", dice));
    }
    out
}

fn city(dice: &mut Dice) -> String {
    if dice.chance(250) {
        return word(
            "London Paris Berlin Madrid Rome Boston Chicago Houston Dallas Denver Seattle Toronto \
             Sydney Melbourne Dublin Vienna Prague Warsaw Budapest Lisbon Oslo Stockholm \
             Copenhagen Helsinki Athens Istanbul Cairo Delhi Mumbai Tokyo Seoul Beijing Shanghai",
            dice,
        )
        .to_owned();
    }
    let stem = capital(&stem(dice));
    match dice.below(8) {
        0 => {
            format!(
                "{} {stem}",
                word("San Santa Saint Port New Fort Bad Mount Villa El La Los Upper", dice)
            )
        }
        1 => format!(
            "{stem} {}",
            word("City Falls Springs Hill Beach Park Village Creek Valley", dice)
        ),
        2 => format!("{stem}-sur-{}", capital(&self::stem(dice))),
        _ => format!(
            "{stem}{}",
            word(
                "ville ton burg stad by ow ice ino ano ia a o ham ford dorf hausen au es vik nes \
                 lund borg berg heim ovo en ach",
                dice
            )
        ),
    }
}

fn country(dice: &mut Dice) -> String {
    let list = [
        "the United States",
        "Great Britain",
        "New Zealand",
        "South Africa",
        "Czech Republic",
        "Saudi Arabia",
        "Costa Rica",
    ];
    if dice.chance(150) {
        return dice.pick(&list).trim_start_matches("the ").to_owned();
    }
    word(
        "France Germany Spain Italy Portugal Poland Hungary Austria Switzerland Belgium \
         Netherlands Denmark Norway Sweden Finland Iceland Greece Turkey Russia Ukraine Croatia \
         Slovenia Serbia Romania Bulgaria Canada Mexico Brazil Argentina Chile Peru Cuba Egypt \
         Kenya Morocco Tunisia India China Japan Vietnam Thailand Australia Estonia Latvia \
         Lithuania Cyprus Malta Ireland Scotland Wales England USA UK",
        dice,
    )
    .to_owned()
}

fn digits(dice: &mut Dice, count: usize) -> String {
    (0..count).map(|_| char::from(b'0' + dice.below(10) as u8)).collect()
}

fn zip(dice: &mut Dice) -> String {
    match dice.below(6) {
        0 => digits(dice, 4),
        1 => format!("{}-{}", digits(dice, 2), digits(dice, 3)),
        2 => format!(
            "{}{} {}{}",
            word("SW N E BS LS OX", dice),
            dice.between(1, 20),
            dice.between(1, 9),
            word("AB QT XY LN", dice)
        ),
        3 => format!("{}-{}", digits(dice, 5), digits(dice, 3)),
        _ => digits(dice, 5),
    }
}

fn phone(dice: &mut Dice) -> String {
    let mut part = |count| digits(dice, count);
    let (a, b, c, d) = (part(3), part(3), part(4), part(2));
    match dice.below(12) {
        0 => format!("({a}) {b}-{c}"),
        1 => format!("+1 {a} {b} {c}"),
        2 => format!("{a}-{b}-{c}"),
        3 => format!("{a} {c}"),
        4 => format!("{d} {a} {b}"),
        5 => format!("0{a} {b} {c}"),
        6 => format!("0{d} {a} {d} {d}"),
        7 => format!("{d}-{d}-{d}-{d}"),
        8 => format!("({d}) {a}-{b}"),
        9 => format!("0{a} {d} {d} {d}"),
        10 => format!("+{d} {a}{b}{c}"),
        _ => format!("{a}.{b}.{c}"),
    }
}

fn date(gap: &str, dice: &mut Dice) -> String {
    let months =
        "January February March April May June July August September October November December";
    let (year, month, day) = (dice.between(1935, 2025), dice.below(12), dice.between(1, 28));
    let name = months.split(' ').nth(month as usize).unwrap_or("May");
    let month = month + 1;
    match (gap, dice.below(6)) {
        ("day", 0..3) => format!("{name} {day}"),
        ("day", 3) => format!("{} {day}", &name[..3]),
        ("day", _) => format!("{month}/{day}"),
        ("month", _) => format!("{name} {year}"),
        (_, 0) => format!("{month}/{day}/{year}"),
        (_, 1) => format!("{name} {day}, {year}"),
        (_, 2) => format!("{day} {name} {year}"),
        (_, 3) => format!("{month:02}/{day:02}/{}", year % 100),
        (_, 4) => format!("{month:02}-{day:02}-{year}"),
        _ => format!("{year}-{month:02}-{day:02}"),
    }
}

/// Given names to learn from, written down from general knowledge.
const COMMON: &str = "james john robert michael william david richard joseph thomas charles daniel \
                      matthew anthony mark donald steven paul andrew joshua kenneth kevin brian \
                      george edward ronald timothy jason jeffrey ryan jacob gary nicholas eric \
                      jonathan stephen larry justin scott brandon benjamin samuel gregory frank \
                      alexander raymond patrick jack dennis jerry mary patricia jennifer linda \
                      elizabeth barbara susan jessica sarah karen nancy lisa betty margaret sandra \
                      ashley kimberly emily donna michelle carol amanda dorothy melissa deborah \
                      stephanie rebecca sharon laura cynthia kathleen amy angela shirley anna \
                      brenda pamela emma nicole helen samantha katherine christine debra rachel \
                      carolyn janet maria hans klaus jan piotr anton ivan olga irina elena pablo \
                      carlos juan miguel lucia carmen giulia marco luca sofia lars erik nils \
                      ingrid astrid pierre jean marie claire ahmed omar fatima yusuf mehmet wei \
                      ming hiroshi yuki";

/// Names of those in notes; the model learns from others.
const GIVEN: &str = "Harold Beatrice Clifford Winifred Desmond Philippa Gareth Imogen Rupert \
                     Henrietta Callum Saoirse Fergus Niamh Tobias Ottilie Magnus Freya Dmitri \
                     Svetlana Rashid Leila Tomasz Agnieszka Rodrigo Ximena Kwame Adaeze Haruto \
                     Sakura Jerome Latoya Wesley Marjorie Leonard Gwendolyn Trevor Bronwen";
const SURNAMES: &str = "Ashworth Pemberton Fairbanks Whitaker Okonkwo Mensah Lindqvist Halvorsen \
                        Castellano Montenegro Dubrovsky Petrenko Nakamura Yamazaki Fitzgerald \
                        Gallagher Abernathy Thistlewood Vandenberg Kowalczyk Zielinski Haverford \
                        Blackwood Cartwright Donnelly Eastwick Goldsmith Hathaway Kensington \
                        Merriweather";
