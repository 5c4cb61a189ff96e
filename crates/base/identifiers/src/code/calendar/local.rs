//! Reads dates that are only clear from their column, or are written in another country's way:
//! `05/04/51`, `28-OCT-55`, `2 ноября 1973 г.`, `1973년 11월 2일`, day 26970 of a spreadsheet.
//!
//! [`Date::parse`] reads dates that always mean the same day. This module reads the others for a
//! caller who knows the column: the order of its numbers, and the century of years with two digits.
//! The result of an action is written like the original if possible. Months in other languages
//! become numbers.

use std::borrow::Cow;

use super::parse::Parsed;
use super::spelling::{Spelling, write_date};
use super::time_of_day::is_time;
use super::{Date, Order, Precision};

/// A date that was read by its column. It has no `Debug`, because it is patient data.
pub struct Local {
    day: String,
    form: Form,
    newest: i32,
}

enum Form {
    /// The form of an unambiguous date, except that the year may have two digits.
    Spelt {
        spelling: Spelling,
        short_year: bool,
    },
    Korean,
    /// The number of the day in a spreadsheet, and the fraction that is its time.
    Serial {
        fraction: String,
    },
    /// Numbers as in ISO 8601.
    Iso,
}

/// The possible orders of a date with three numbers. `13/04/51` has the day first, and `05/04/51`
/// may have any order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Orders(u8);

const ORDERS: [Order; 3] = [Order::MonthFirst, Order::DayFirst, Order::YearFirst];

impl Orders {
    /// All three.
    pub const ALL: Orders = Orders(0b111);

    /// The possible orders of a text. `None` if it is no date with three numbers, or begins with a
    /// year of four digits.
    pub fn of(text: &str) -> Option<Orders> {
        let text = text.trim();
        if !is_triple(text) {
            return None;
        }
        let possible = |order: &Order| triple(text, *order, 2049).is_some();
        // Numbers with points between them have the day first.
        if text.contains('.') && !text.contains(['/', '-']) && possible(&Order::DayFirst) {
            return Orders::declared(Order::DayFirst);
        }
        let bits = (0..)
            .zip(&ORDERS)
            .filter(|(_, order)| possible(order))
            .fold(0, |bits, (i, _)| bits | 1 << i);
        (bits != 0).then_some(Orders(bits))
    }

    /// The order that the user stated.
    pub fn declared(order: Order) -> Option<Orders> {
        (0..).zip(&ORDERS).find(|(_, other)| **other == order).map(|(i, _)| Orders(1 << i))
    }

    /// The orders of both.
    pub fn and(self, other: Orders) -> Orders {
        Orders(self.0 & other.0)
    }

    /// Whether no order is left.
    pub fn is_none(self) -> bool {
        self.0 == 0
    }

    /// The order, if exactly one is left.
    pub fn only(self) -> Option<Order> {
        self.0.is_power_of_two().then(|| ORDERS[self.0.trailing_zeros() as usize])
    }

    /// Each of them.
    pub fn iter(self) -> impl Iterator<Item = Order> {
        ORDERS
            .into_iter()
            .enumerate()
            .filter(move |(i, _)| self.0 & 1 << i != 0)
            .map(|(_, order)| order)
    }
}

impl Local {
    /// Reads a date whose numbers have this `order`. Years of two digits are within the hundred
    /// years up to `newest`.
    pub fn read(text: &str, order: Order, newest: i32) -> Option<Local> {
        let text = text.trim();
        if is_triple(text) {
            return triple(text, order, newest);
        }
        if let Some(bare) = without_weekday(text) {
            return spelt(&bare, order, false, newest);
        }
        by_signs(text, newest).or_else(|| by_month(text, newest)).or_else(|| serial(text, newest))
    }

    /// The day with its time, as in `1973-11-02 10:11`.
    pub fn plain(&self) -> &str {
        &self.day
    }

    /// Appends `made`, the result of an action for [`Local::plain`], in the form of the original.
    /// Returns `false` if that form cannot express the year.
    pub fn write(&self, made: &str, out: &mut String) -> bool {
        let Some(Parsed { date, precision, time, .. }) = Date::parse(made) else {
            out.push_str(made);
            return true;
        };
        match &self.form {
            Form::Iso => out.push_str(made),
            Form::Serial { fraction } if precision == Precision::Day => {
                out.push_str(&(date.day_number() - EPOCH).to_string());
                out.push_str(fraction);
            }
            Form::Serial { .. } => out.push_str(made),
            Form::Korean => {
                let mut chinese = String::new();
                write_date(date, precision, KOREAN, &mut chinese);
                for c in chinese.chars() {
                    match SIGNS.iter().find(|(_, sign)| *sign == c) {
                        Some((korean, _)) => out.push(*korean),
                        None => out.push(c),
                    }
                }
                out.push_str(time);
            }
            Form::Spelt { spelling, short_year } => {
                let start = out.len();
                write_date(date, precision, spelling.uniform(), out);
                if *short_year && precision == Precision::Day {
                    if !(self.newest - 99..=self.newest).contains(&date.year()) {
                        return false;
                    }
                    let at = match spelling {
                        Spelling::YearFirst { .. }
                        | Spelling::Compact
                        | Spelling::Chinese { .. } => start,
                        _ => out.len() - 4,
                    };
                    out.replace_range(at..at + 2, "");
                }
                out.push_str(time);
            }
        }
        true
    }
}

/// The year of a text that may be a date, and whether the text can be nothing else.
pub fn year_of(text: &str) -> Option<(i32, bool)> {
    let digits = text.bytes().filter(u8::is_ascii_digit).count();
    if !(3..=20).contains(&digits) && !text.contains(['年', '년']) || text.len() > 48 {
        return None;
    }
    let (order, triple) = match Orders::of(text) {
        Some(orders) => (orders.iter().next()?, true),
        None => (Order::Undeclared, false),
    };
    let whole = Date::parse(text).map(|parsed| parsed.date.year);
    let local = || {
        let local = Local::read(text, order, 2049)?;
        let year = Date::parse(local.plain())?.date.year;
        Some((year, local.form))
    };
    match whole {
        Some(year) => Some((year, false)),
        None => local().map(|(year, form)| (year, !triple && !matches!(form, Form::Serial { .. }))),
    }
}

/// The day before the first one in a spreadsheet's calendar, which has a 29 February 1900.
const EPOCH: i32 = -25_569;

const KOREAN: Spelling = Spelling::Chinese {
    padding: super::Padding { month: false, day: false },
    day_sign: super::DaySign::Ri,
};
const SIGNS: [(char, char); 3] = [('년', '年'), ('월', '月'), ('일', '日')];

/// Whether a text has three numbers with one kind of separator. The year is the first or the last,
/// with two or four digits.
fn is_triple(text: &str) -> bool {
    let bytes = text.as_bytes();
    let digits =
        |from: usize| bytes[from..].iter().take_while(|byte| byte.is_ascii_digit()).count();
    let first = digits(0);
    let Some(separator) = bytes.get(first).filter(|byte| matches!(byte, b'/' | b'-' | b'.')) else {
        return false;
    };
    let second = digits(first + 1);
    let third = first + 1 + second + 1;
    matches!((first, second), (1 | 2, 1 | 2))
        && bytes.get(third - 1) == Some(separator)
        && matches!(digits(third), 1 | 2 | 4)
}

fn triple(text: &str, order: Order, newest: i32) -> Option<Local> {
    let separator = text.find(['/', '-', '.'])?;
    // Nobody writes the month first with points, if the first number may be the day.
    let dotted = text.as_bytes()[separator] == b'.' && order == Order::MonthFirst;
    if dotted && triple(text, Order::DayFirst, newest).is_some() {
        return None;
    }
    let last = separator + 1 + text[separator + 1..].find(['/', '-', '.'])? + 1;
    let year = match order {
        Order::YearFirst => 0..separator,
        _ => last..last + text[last..].bytes().take_while(u8::is_ascii_digit).count(),
    };
    match year.len() {
        2 => {
            let full = with_century(text, year.start, newest)?;
            spelt(&full, order, true, newest)
        }
        4 => spelt(text, order, false, newest),
        _ => None,
    }
}

/// The text without its Chinese weekday, if it has one. A result never repeats the weekday.
fn without_weekday(text: &str) -> Option<String> {
    let (before, rest) = text.split_once("星期").or_else(|| text.split_once('周'))?;
    let after = rest.strip_prefix(['一', '二', '三', '四', '五', '六', '日', '天'])?;
    let date = before.trim_end_matches([' ', ',', '(', '（']);
    Some([date, after.trim_start_matches([')', '）'])].concat())
}

fn spelt(text: &str, order: Order, short_year: bool, newest: i32) -> Option<Local> {
    let parsed = Date::parse_as(text, order)?;
    Some(Local {
        day: plain(&parsed),
        form: Form::Spelt { spelling: parsed.spelling, short_year },
        newest,
    })
}

/// The text with the century before the two digits at `at`.
fn with_century(text: &str, at: usize, newest: i32) -> Option<String> {
    let two: i32 = text.get(at..at + 2)?.parse().ok()?;
    let century = (newest - two).div_euclid(100);
    Some(format!("{}{century}{}", &text[..at], &text[at..]))
}

fn plain(parsed: &Parsed<'_>) -> String {
    let mut day = String::with_capacity(10 + parsed.time.len());
    let spelling = Spelling::YearFirst { separator: b'-', padding: super::Padding::BOTH };
    write_date(parsed.date, parsed.precision, spelling, &mut day);
    if !parsed.time.is_empty() && !parsed.time.starts_with(['T', 't', ' ']) {
        day.push(' ');
    }
    day.push_str(parsed.time);
    day
}

/// Reads dates with signs or eras: `1973 年 11 月 2 日`, `1973년 11월 2일`, `一九七三年十一月二日`,
/// `昭和48年11月2日`, `S48.11.2`, `民國62年11月2日`, `1973. 11. 2.`, `1973.0`, `19731102.0`.
fn by_signs(text: &str, newest: i32) -> Option<Local> {
    const ERAS: [(&str, i32); 8] = [
        ("令和", 2018),
        ("平成", 1988),
        ("昭和", 1925),
        ("大正", 1911),
        ("明治", 1867),
        ("民国", 1911),
        ("民國", 1911),
        ("中華民國", 1911),
    ];
    let korean = text.contains('년');
    let signed = korean || text.contains('年');
    if !signed {
        // A program may have written a whole number with a fraction. Korean dates have points with
        // spaces.
        let whole = text.strip_suffix(".0").filter(|whole| matches!(whole.len(), 4 | 8));
        let close = || {
            text.strip_suffix('.')
                .or(Some(text))
                .filter(|text| text.contains(". "))
                .map(|text| text.replace(". ", "."))
        };
        let full = whole.map(str::to_owned).or_else(close).or_else(|| of_era(text))?;
        return spelt(&full, Order::Undeclared, false, newest);
    }
    let mut close = String::with_capacity(text.len());
    for c in with_digits(text).chars() {
        let c = SIGNS.iter().find(|(sign, _)| *sign == c).map_or(c, |(_, chinese)| *chinese);
        // Spaces beside a sign are removed, except after the day, where the time follows.
        match c {
            ' ' if close.ends_with(['年', '月']) => {}
            '年' | '月' | '日' | '号' => {
                close.truncate(close.trim_end().len());
                close.push(c);
            }
            c => close.push(c),
        }
    }
    if let Some((era, before)) = ERAS.iter().find(|(era, _)| close.starts_with(era)) {
        let (year, rest) = close[era.len()..].trim_start().split_once('年')?;
        let year = if year == "元" { 1 } else { year.parse::<i32>().ok()? };
        close = format!("{}年{rest}", before + year);
    }
    let local = spelt(&close, Order::Undeclared, false, newest)?;
    Some(if korean { Local { form: Form::Korean, ..local } } else { local })
}

/// Adds the years before an era, as systems in Japan and Taiwan write dates with numbers.
/// `S48.11.2` is in the year 昭和48, and `062/11/02` in 民國62.
fn of_era(text: &str) -> Option<String> {
    const LETTERS: [(char, i32); 5] =
        [('R', 2018), ('H', 1988), ('S', 1925), ('T', 1911), ('M', 1867)];
    let (year, rest) = text.split_at(text.find(['/', '-', '.'])?);
    let letter =
        LETTERS.iter().find_map(|(letter, before)| Some((year.strip_prefix(*letter)?, *before)));
    let (year, before) =
        letter.or((year.len() == 3 && rest.starts_with('/')).then_some((year, 1911)))?;
    let number = year.parse::<i32>().ok().filter(|year| (1..=150).contains(year))?;
    let sound = year.bytes().all(|byte| byte.is_ascii_digit())
        && rest.matches(['/', '-', '.']).count() == 2;
    sound.then(|| format!("{}{rest}", before + number))
}

/// Converts Chinese numerals to the digits 0 to 9, as in 一九七三年十一月二日.
fn with_digits(text: &str) -> Cow<'_, str> {
    let digit = |c: char| match c {
        '零' | '○' => Some('0'),
        _ => "〇一二三四五六七八九"
            .chars()
            .zip('0'..='9')
            .find(|(numeral, _)| *numeral == c)
            .map(|(_, digit)| digit),
    };
    let letters: Vec<char> = text.chars().collect();
    if !letters.iter().any(|c| *c == '十' || digit(*c).is_some()) {
        return Cow::Borrowed(text);
    }
    let is_digit =
        |at: Option<usize>| at.and_then(|at| letters.get(at)).is_some_and(|c| digit(*c).is_some());
    let mut out = String::with_capacity(text.len());
    for (at, c) in letters.iter().enumerate() {
        match digit(*c) {
            Some(digit) => out.push(digit),
            // 十 is 10, 十五 is 15, 二十 is 20, 二十五 is 25.
            None if *c == '十' => {
                out.push_str(if is_digit(at.checked_sub(1)) { "" } else { "1" });
                out.push_str(if is_digit(Some(at + 1)) { "" } else { "0" });
            }
            None => out.push(*c),
        }
    }
    Cow::Owned(out)
}

/// Reads a month by its name in another language, or in English with more words around it:
/// `Fri, Nov 2nd 1973`, `28-OCT-55`, Oracle's `28-10月-55`, SAS's `28OCT1955:08:30:00`.
fn by_month(text: &str, newest: i32) -> Option<Local> {
    // Every number that is examined comes here, and has no word for a month.
    if !text.contains(char::is_alphabetic) {
        return None;
    }
    if let Some((date, time)) = text.split_once(':')
        && matches!(date.len(), 7 | 9)
        && date.bytes().all(|byte| byte.is_ascii_alphanumeric())
    {
        return by_month(&format!("{date} {time}"), newest);
    }
    let (date, time) = match text.find(':') {
        Some(colon) => {
            let start = text[..colon].rfind([' ', 'T'])?;
            (&text[..start], &text[start..])
        }
        None => (text, ""),
    };
    if !time.is_empty() && !is_time(time, false) {
        return None;
    }
    let (mut numbers, mut month) = (Vec::new(), None);
    let mut rest = date;
    while let Some(first) = rest.chars().next() {
        let same = |c: &char| c.is_ascii_digit() == first.is_ascii_digit() && c.is_alphanumeric();
        let length: usize = rest.chars().take_while(same).map(char::len_utf8).sum();
        let (word, after) = rest.split_at(length.max(first.len_utf8()));
        rest = after;
        if first.is_ascii_digit() {
            numbers.push(word);
        } else if word == "月" && month.is_none() {
            month = Some(numbers.pop()?.parse().ok()?);
        } else if first.is_alphabetic() {
            let word = word.to_lowercase();
            match month_of(&word) {
                Some(found) if month.is_none() => month = Some(found),
                _ if BESIDE.contains(&&*word)
                    || word.chars().count() <= 9
                        && DAYS.iter().any(|day| word.starts_with(day)) => {}
                _ => return None,
            }
        } else if !matches!(first, ' ' | '-' | '.' | ',' | '/' | '\u{a0}' | '\'') {
            return None;
        }
    }
    let [first, second] = numbers[..] else { return None };
    let (year, day) = if first.len() == 4 { (first, second) } else { (second, first) };
    let year = match year.len() {
        4 => year.parse().ok()?,
        2 => with_century(year, 0, newest)?.parse().ok()?,
        _ => return None,
    };
    let date = Date::new(year, month?, day.parse().ok()?)?;
    // `28-OCT-55` keeps its form.
    let digits = if numbers[1].len() == 2 { date_end(text) } else { None };
    if let Some(at) = digits
        && let Some(local) = with_century(text, at, newest)
            .and_then(|full| spelt(&full, Order::Undeclared, true, newest))
    {
        return Some(local);
    }
    let parsed = Parsed { date, precision: Precision::Day, spelling: Spelling::Compact, time };
    Some(Local { day: plain(&parsed), form: Form::Iso, newest })
}

/// The place of the two digits at the end of the date.
fn date_end(text: &str) -> Option<usize> {
    let end = text.find(':').map_or(Some(text.len()), |colon| text[..colon].rfind([' ', 'T']))?;
    end.checked_sub(2).filter(|at| {
        text.get(*at..end).is_some_and(|two| two.bytes().all(|byte| byte.is_ascii_digit()))
    })
}

/// The beginnings of month names in English, German, Dutch, French, Spanish, Portuguese, Italian,
/// Polish, Czech, Turkish, Russian and Ukrainian.
const MONTHS: [&str; 12] = [
    "jan jän ene gen sty led oca янв січ",
    "feb fév fev lut úno unor şub sub фев лют",
    "mar mär mrz mrt maa bře bre мар бер",
    "apr avr abr kwi dub nis апр кві",
    "may mai mei maj mag kvě kve мая май тра",
    "jun juin giu cze červn cervn haz июн чер",
    "jul juil lug lip červen cerven tem июл лип",
    "aug aoû aou ago sie srp ağu agu авг сер",
    "sep set wrz zář zar eyl сен вер",
    "oct okt ott out paź paz říj rij eki окт жов",
    "nov lis kas ноя лис",
    "dec dez déc dic gru pro ara дек гру",
];
/// Words beside a month that have no meaning for the date.
const BESIDE: [&str; 20] = [
    "of", "the", "st", "nd", "rd", "th", "de", "del", "den", "der", "do", "r", "roku", "г", "год",
    "года", "р", "року", "er", "d",
];
/// The beginnings of weekday names.
const DAYS: [&str; 24] = [
    "mon", "tue", "wed", "thu", "fri", "sat", "sun", "di", "mi", "do", "fr", "sa", "so", "lun",
    "mer", "jeu", "ven", "sam", "dim", "пон", "вто", "сре", "чет", "пят",
];

fn month_of(word: &str) -> Option<u8> {
    if word.chars().count() < 3 {
        return None;
    }
    // The longest beginning decides: `juillet` and `juin`, `lipca` and `listopada`.
    let starts = MONTHS
        .iter()
        .zip(1..)
        .flat_map(|(names, month)| names.split(' ').map(move |name| (name, month)));
    starts
        .filter(|(name, _)| word.starts_with(name))
        .max_by_key(|(name, _)| name.len())
        .map(|(_, month)| month)
}

/// Reads a day by its number in a spreadsheet. 10000 is in 1927, and 73050 in 2099.
fn serial(text: &str, newest: i32) -> Option<Local> {
    let (days, fraction) = text.find('.').map_or((text, ""), |point| text.split_at(point));
    if days.len() != 5
        || fraction.matches('.').count() > 1
        || !text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
    {
        return None;
    }
    let days: i32 = days.parse().ok().filter(|days| (10_000..=73_050).contains(days))?;
    let date = Date::from_day_number(days + EPOCH)?;
    let parsed = Parsed { date, precision: Precision::Day, spelling: Spelling::Compact, time: "" };
    Some(Local {
        day: plain(&parsed),
        form: Form::Serial { fraction: fraction.to_owned() },
        newest,
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn plain_of(text: &str, order: Order) -> Option<String> {
        Local::read(text, order, 2026).map(|local| local.plain().to_owned())
    }

    #[test]
    fn dates_of_other_countries_and_programs_are_read() {
        for (text, day) in [
            ("1973 年 11 月 2 日", "1973-11-02"),
            ("1973年11月2日 10:11", "1973-11-02 10:11"),
            ("1973년 11월 2일", "1973-11-02"),
            ("1973. 11. 2.", "1973-11-02"),
            ("1973-11-02 星期五", "1973-11-02"),
            ("1973年11月2日（周五） 10:11", "1973-11-02 10:11"),
            ("昭和48年11月2日", "1973-11-02"),
            ("民國62年11月2日", "1973-11-02"),
            ("民國62年", "1973"),
            ("062/11/02", "1973-11-02"),
            ("S48.11.2", "1973-11-02"),
            ("R6/5/1", "2024-05-01"),
            ("一九七三年十一月二日", "1973-11-02"),
            ("二〇二四年十月三十一日", "2024-10-31"),
            ("2 ноября 1973 г.", "1973-11-02"),
            ("02 ноя 1973", "1973-11-02"),
            ("2 novembre 1973", "1973-11-02"),
            ("2. März 1973", "1973-03-02"),
            ("2 de noviembre de 1973", "1973-11-02"),
            ("1er juin 1973", "1973-06-01"),
            ("3 juillet 1973", "1973-07-03"),
            ("Nov 2nd, 1973", "1973-11-02"),
            ("Friday, 2 November 1973 10:11", "1973-11-02 10:11"),
            ("28-OCT-55", "1955-10-28"),
            ("28 Oct 55 08:30", "1955-10-28 08:30"),
            ("26970", "1973-11-02"),
            ("45296.5", "2024-01-05"),
            ("1973.0", "1973"),
            ("19731102.0", "1973-11-02"),
            ("02-11月-73", "1973-11-02"),
            ("25-1月 -1961", "1961-01-25"),
            ("28OCT1955:08:30:00", "1955-10-28 08:30:00"),
            ("28OCT55:08:30", "1955-10-28 08:30"),
        ] {
            assert_eq!(plain_of(text, Order::Undeclared).as_deref(), Some(day), "{text}");
        }
    }

    #[test]
    fn the_order_of_numbers_is_the_columns() {
        for (text, month, day, year) in [
            ("05/04/1951", Some("1951-05-04"), Some("1951-04-05"), None),
            ("05/04/51", Some("1951-05-04"), Some("1951-04-05"), None),
            ("02-11-05", Some("2005-02-11"), Some("2005-11-02"), Some("2002-11-05")),
            ("73-11-02", None, None, Some("1973-11-02")),
            ("05.04.51", None, Some("1951-04-05"), None),
            ("3/25/1950 0:00", Some("1950-03-25 0:00"), None, None),
        ] {
            let found = [Order::MonthFirst, Order::DayFirst, Order::YearFirst]
                .map(|order| plain_of(text, order));
            assert_eq!(found.each_ref().map(Option::as_deref), [month, day, year], "{text}");
            let orders: Vec<Order> = Orders::of(text).unwrap().iter().collect();
            assert_eq!(orders.len(), [month, day, year].iter().flatten().count(), "{text}");
        }
        assert_eq!(Orders::of("1973-11-02"), None);
    }

    #[test]
    fn what_becomes_of_a_date_is_written_as_the_column_writes() {
        for (text, made, written) in [
            ("28-OCT-55", "1955-11-12", "12-NOV-55"),
            ("05/04/51", "1951-12-31", "12/31/51"),
            ("05/04/1951", "1951-06", "06/1951"),
            ("05/04/51", "1951", "1951"),
            ("05/04/51", "<=1936", "<=1936"),
            ("1973년 11월 2일", "1973-12-05", "1973년12월5일"),
            ("45296.5", "2024-01-06", "45297.5"),
            ("45296", "2024", "2024"),
            ("2 ноября 1973", "1973-12-05", "1973-12-05"),
        ] {
            let mut out = String::new();
            assert!(Local::read(text, Order::MonthFirst, 2026).unwrap().write(made, &mut out));
            assert_eq!(out, written, "{text}");
        }
        let mut out = String::new();
        assert!(
            !Local::read("12/30/26", Order::MonthFirst, 2026)
                .unwrap()
                .write("2027-01-05", &mut out)
        );
    }

    #[test]
    fn what_is_no_date_is_none_in_any_column() {
        for text in [
            "",
            "1.5",
            "120/80",
            "1-2-3-4",
            "99999",
            "2 Maerker 1973 xyz",
            "5 Smith 1990",
            "32 ноября 1973",
            "1973년",
            "45296.5.1",
            "年",
            "0/0/00",
            "12:30",
            "S48.11",
            "101-02-03",
            "R6.13.1",
            "十年前",
            "19731302.0",
            "02-13月-73",
            "3月5日",
            "1岁3月 12",
        ] {
            for order in [Order::MonthFirst, Order::DayFirst, Order::YearFirst, Order::Undeclared] {
                let found = plain_of(text, order).filter(|day| day.len() > 4);
                assert_eq!(found, None, "{text}");
            }
        }
    }

    proptest! {
        #[test]
        fn no_text_panics(
            text in "\\PC{0,20}|[0-9]{1,4}[-/. ][0-9a-zA-Z年]{1,4}[-/. 月][0-9]{1,4}( [0-9:]{1,6})?"
        ) {
            for order in [Order::MonthFirst, Order::DayFirst, Order::YearFirst, Order::Undeclared] {
                if let Some(local) = Local::read(&text, order, 2026) {
                    prop_assert!(Date::parse(local.plain()).is_some(), "{}", local.plain());
                    let mut out = String::new();
                    local.write("1999-12-31", &mut out);
                }
            }
            let _ = Orders::of(&text);
        }
    }
}
