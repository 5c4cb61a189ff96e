//! Recognises dates in any spelling, and the dates that stand for "none".

use medveil_identifiers::code::calendar::{Date, Local, Order, Orders, Precision};

use crate::text::{count_digits, integer, number};
use crate::value_type::ValueType;

/// The day in a cell. An ambiguous date is read in its first possible order. Plain numbers count
/// only in the form `20240131`.
pub fn day(text: &str) -> Option<Date> {
    if !(6..=48).contains(&text.len()) {
        return None;
    }
    let parse = |text: &str| {
        Date::parse(text).filter(|date| date.precision == Precision::Day).map(|date| date.date)
    };
    if let Some(digits) = integer(text) {
        let is_compact = matches!(digits.len(), 8 | 12 | 14);
        return is_compact.then(|| parse(&digits[..8]))?;
    }
    parse(text).or_else(|| {
        if number(text).is_some() {
            return None;
        }
        let order = Orders::of(text).and_then(|orders| orders.iter().next());
        parse(Local::read(text, order.unwrap_or(Order::Undeclared), 2049)?.plain())
    })
}

/// Whether a cell is a day in somebody's life, or a placeholder for one.
pub fn is_day(text: &str) -> bool {
    let last = if integer(text).is_some() { 2060 } else { 2250 };
    day(text).is_some_and(|day| (1880..last).contains(&day.year()) || is_placeholder(day))
}

/// Whether a cell is a month of a year: `2024-01`.
pub fn is_month(text: &str) -> bool {
    text.len() >= 7
        && number(text).is_none()
        && Date::parse(text).is_some_and(|month| {
            month.precision == Precision::Month && (1900..2100).contains(&month.date.year())
        })
}

/// The year of a week, month or quarter: `2023Q2`, `2023-W19`, `Q2 2023`, `Apr 1968`, `041968`.
/// A day without separators that ends in its year, `04111988`, counts too: its month is unknown.
pub fn year_of_period(text: &str) -> Option<i32> {
    let text = text.trim();
    let year = |digits: &str| {
        integer(digits)?.parse::<i32>().ok().filter(|year| (1880..2100).contains(year))
    };
    let is_part = |part: &str| {
        let part = part.trim_matches([' ', '-', '/', '_', '.', '年', '第']).to_lowercase();
        let is_up_to = |digits: Option<&str>, last: u8| {
            digits.and_then(|digits| digits.parse().ok()).is_some_and(|n| (1..=last).contains(&n))
        };
        part.len() == 2 && is_up_to(Some(&part), 12)
            || is_up_to(part.strip_suffix('月'), 12)
            || is_up_to(part.strip_prefix('q').or(part.strip_suffix("季度")), 4)
            || is_up_to(part.strip_prefix('w').or(part.strip_suffix('周')), 53)
            || is_month_name(&part)
    };
    let leading = text.split_at_checked(4).filter(|(_, part)| is_part(part));
    let trailing = || {
        let (part, digits) = text.split_at_checked(text.len().checked_sub(4)?)?;
        year(digits).filter(|_| is_part(part))
    };
    leading.and_then(|(digits, _)| year(digits)).or_else(trailing).or_else(|| year_after_day(text))
}

/// The year of `DDMMYYYY` or `MMDDYYYY`, also if a spreadsheet has dropped the leading zero.
pub fn year_after_day(text: &str) -> Option<i32> {
    let digits: u32 = integer(text).filter(|digits| matches!(digits.len(), 7 | 8))?.parse().ok()?;
    let (first, second) = ((digits / 1_000_000) as u8, (digits / 10_000 % 100) as u8);
    let year = Some((digits % 10_000) as i32).filter(|year| (1900..2050).contains(year))?;
    Date::new(year, first, second).or(Date::new(year, second, first)).map(Date::year)
}

/// Whether a word names a month: `April`, `apr`.
pub fn is_month_name(word: &str) -> bool {
    (3..=9).contains(&word.len())
        && word.bytes().all(|byte| byte.is_ascii_alphabetic())
        && day(&format!("15 {word} 2020")).is_some()
}

/// Whether a day is the first or the last of its month.
pub fn is_month_edge(day: Date) -> bool {
    day.day() == 1 || day.shifted(1).is_none_or(|next| next.day() == 1)
}

/// Whether a cell is a time of day: `08:30`.
pub fn is_time(text: &str) -> bool {
    let clock = text.trim_end_matches(['A', 'P', 'M', 'a', 'p', 'm', ' ']);
    let parts: Vec<&str> = clock.split(':').collect();
    let is_below = |part: &str, limit| part.parse::<u8>().is_ok_and(|part| part < limit);
    match parts[..] {
        [hour, minute] | [hour, minute, _] => {
            is_below(hour, 25) && minute.len() == 2 && is_below(minute, 60)
        }
        _ => false,
    }
}

/// Whether a text has a day in it, alone or among words. Plain digits may be a code, and do not
/// count.
pub fn mentions_day(text: &str) -> bool {
    if text.len() < 6 || count_digits(text) < 3 {
        return false;
    }
    let is_part = |c: char| c.is_ascii_alphanumeric() || "-/.年月日号".contains(c);
    let parts: Vec<&str> = (text.split(|c| !is_part(c)))
        .map(|part| part.trim_matches(['-', '/', '.']))
        .filter(|part| !part.is_empty())
        .collect();
    let is_spelt = |part: &str| {
        // `5-10-15` and `1.2.10` are doses and versions as often as dates.
        let is_vague = count_digits(part) < 6 && part.chars().all(|c| "0123456789-.".contains(c));
        count_digits(part) >= 3 && integer(part).is_none() && !is_vague && is_day(part)
    };
    let is_worded = |three: &[&str]| {
        let bare = |word| {
            let mut stems = ["st", "nd", "rd", "th"].into_iter();
            stems.find_map(|end| integer(str::strip_suffix(word, end)?)).unwrap_or(word)
        };
        let (first, second) = (bare(three[0]), bare(three[1]));
        let (day, month) = if integer(first).is_some() { (first, second) } else { (second, first) };
        three[2].len() == 4
            && integer(three[2]).is_some()
            && is_day(&format!("{day} {month} {}", three[2]))
    };
    medveil_detect::tells_day(text)
        || parts.iter().copied().any(is_spelt)
        || parts.windows(3).any(is_worded)
}

/// Whether software writes this day for "none" or "forever". It is never a patient's date, and
/// shifting it would reveal the shift.
pub fn is_placeholder(day: Date) -> bool {
    matches!(
        (day.year(), day.month(), day.day()),
        (..=1753 | 2900.., _, _)
            | (1800 | 1841 | 1860 | 1900 | 1901 | 1904, 1, 1)
            | (1840 | 1899, 12, 30 | 31)
            | (2049 | 2050 | 2078 | 2099 | 2100, 12, 31)
            | (2050 | 2099 | 2100, 1, 1)
            | (2079, 6, 6)
    )
}

/// The day in a cell of a column of dates. A number of days counts from 1970, whatever its epoch.
pub fn day_of(value_type: ValueType, text: &str) -> Option<Date> {
    let whole = || text.split('.').next()?.parse::<i64>().ok();
    let days = match value_type {
        ValueType::UnixTime => whole().map(|ticks| ticks.div_euclid(ticks_per_day(ticks)))?,
        ValueType::DayNumber => whole()?,
        ValueType::DecimalYear => ((number(text)? - 1970.0) * DAYS_PER_YEAR).round() as i64,
        ValueType::ShortDate => {
            let century = if text < "50" { "20" } else { "19" };
            return day(&format!("{century}{}", integer(text).filter(|digits| digits.len() == 6)?));
        }
        _ => {
            let serial = || day(Local::read(text, Order::Undeclared, 2049)?.plain());
            return day(text).or_else(serial);
        }
    };
    Date::from_day_number(days.try_into().ok()?)
}

/// A day as a year with a fraction. Four decimals tell the day.
pub fn decimal_year(day: Date) -> String {
    format!("{:.4}", 1970.0 + f64::from(day.day_number()) / DAYS_PER_YEAR)
}

/// The mean length of a year, by which R's package Epi and most analysts convert dates.
pub const DAYS_PER_YEAR: f64 = 365.25;

/// The length of a day in the unit of a Unix time: seconds or milliseconds.
pub fn ticks_per_day(time: i64) -> i64 {
    if time.unsigned_abs() < 10_000_000_000 { 86_400 } else { 86_400_000 }
}
