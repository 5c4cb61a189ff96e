//! Reads cells as labels, numbers, dates or missing values.
//!
//! A cell is read alone, given its column's decimal mark or date order. [`decimal_mark`] and
//! [`DateFormat::infer`] find these from the column. Queries must not use them: one patient's
//! record could change how all others are read.

use std::borrow::Cow;
use std::collections::HashMap;

use crate::cell;
use crate::code::calendar::{Date, Local, Order, Orders, Precision};
use crate::number::{Dressed, Mark};

/// Why a cell cannot be read as its column's type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Problem {
    /// It is of another type.
    Type,
    /// It has two readings: `03/04/2019`, `1,234`.
    Ambiguous,
    /// It lies beyond a detection limit: `<5`.
    Censored,
    /// Its unit is not the declared one.
    Unit,
}

/// How a column writes dates. The default reads only dates that have a single meaning.
#[derive(Clone, Copy, Debug, Default)]
pub struct DateFormat {
    order: Order,
    last_year: Option<i32>,
}

impl DateFormat {
    /// A declared order, if any. With one, two-digit years lie between 1950 and 2049.
    pub fn declared(order: Order) -> Self {
        Self { order, last_year: (order != Order::Undeclared).then_some(2049) }
    }

    /// The declared order, or else the only one that fits all cells.
    pub fn infer(cells: &[impl AsRef<str>], declared: Order) -> Self {
        let each = cells.iter().filter_map(|text| Orders::of(&cell::text(text.as_ref())));
        let orders = Orders::declared(declared).or_else(|| each.reduce(Orders::and));
        Self::declared(orders.and_then(Orders::only).unwrap_or_default())
    }

    /// Places two-digit years in the hundred years up to `last_year`.
    #[must_use]
    pub fn until(self, last_year: i32) -> Self {
        Self { last_year: Some(last_year), ..self }
    }

    /// The order of day and month, if it is known.
    pub fn order(self) -> Option<Order> {
        (self.order != Order::Undeclared).then_some(self.order)
    }

    /// A day, month or year in any common notation, including a spreadsheet's serial number.
    ///
    /// # Errors
    /// The cell is not a date, has several readings, or contradicts the order.
    pub fn date(self, cell: &str) -> Result<Date, Problem> {
        Ok(self.read(&cell::text(cell))?.0)
    }

    /// Like [`date`](Self::date), for a complete date.
    ///
    /// # Errors
    /// Also a month or a year alone.
    pub fn day(self, cell: &str) -> Result<Date, Problem> {
        let (date, precision) = self.read(&cell::text(cell))?;
        if precision == Precision::Day { Ok(date) } else { Err(Problem::Type) }
    }

    fn read(self, text: &str) -> Result<(Date, Precision), Problem> {
        let parse = |text: &str| Date::parse_as(text, self.order).map(|it| (it.date, it.precision));
        let orders: Vec<Order> = match (Orders::of(text), parse(text)) {
            (None, Some(date)) => return Ok(date),
            (Some(possible), _) if self.order == Order::Undeclared => possible.iter().collect(),
            _ => vec![self.order],
        };
        // Without a last year, two centuries are tried. They agree only on four-digit years.
        let years = self.last_year.map_or([1999, 2099], |year| [year; 2]);
        let local = |order, year| parse(Local::read(text, order, year)?.plain());
        let mut readings = orders.iter().flat_map(|order| years.map(|year| local(*order, year)));
        match readings.next().flatten() {
            Some(first) if readings.all(|other| other == Some(first)) => Ok(first),
            None if Orders::of(text).is_none() => Err(Problem::Type),
            _ => Err(Problem::Ambiguous),
        }
    }
}

/// Gives one spelling to labels that differ only in case, width or how accents are stored.
#[derive(Default)]
pub struct Spellings(HashMap<String, String>);

impl Spellings {
    /// The spelling in which this label was first seen.
    pub fn unify(&mut self, label: &str) -> &str {
        self.0.entry(folded(label).into_owned()).or_insert_with(|| label.to_owned())
    }
}

/// The decimal mark of a column, if all its numbers agree.
pub fn decimal_mark(cells: &[String]) -> Mark {
    let marks = cells.iter().map(|text| Mark::of(&cell::text(text)));
    let mut marks = marks.filter(|mark| *mark != Mark::Unknown);
    marks.next().filter(|first| marks.all(|mark| mark == *first)).unwrap_or_default()
}

/// Words that identify nobody, but are findings in clinical data.
const NEGATIVE_FINDINGS: [&str; 6] = ["none", "nil", "-", "无", "無", "暂无"];

/// Whether a cell says that nothing was recorded. `None`, `无`, `-` and sodium's `Na` are values.
pub fn is_missing(cell: &str) -> bool {
    let text = cell::text(cell);
    let is_finding = || NEGATIVE_FINDINGS.iter().any(|word| word.eq_ignore_ascii_case(&text));
    without_punctuation(&text).is_empty()
        || cell::is_missing(&text) && text != "Na" && !is_finding()
}

/// The text without letter case and closing punctuation.
pub fn folded(cell: &str) -> Cow<'_, str> {
    match cell::text(cell) {
        Cow::Borrowed(text) if !text.chars().any(char::is_uppercase) => {
            without_punctuation(text).into()
        }
        text => without_punctuation(&text).to_lowercase().into(),
    }
}

/// The form in which two cells are compared: [`folded`], with `1.0` as `1`.
pub fn key(cell: &str) -> Cow<'_, str> {
    let text = folded(cell);
    let Some((whole, fraction)) = text.split_once(['.', ',']) else { return text };
    let is_thousand = text.ends_with(",000");
    let is_whole = !is_thousand
        && fraction.bytes().all(|digit| digit == b'0')
        && whole.parse::<i64>().is_ok_and(|number| number.to_string() == whole);
    if is_whole { whole.to_owned().into() } else { text }
}

/// The [`key`] of a cell, or the empty text if it is missing.
pub fn meaning(cell: &str) -> Cow<'_, str> {
    if is_missing(cell) { "".into() } else { key(cell) }
}

/// The number in a cell, if it has a single reading. A unit is ignored.
pub fn number(cell: &str) -> Option<f64> {
    Some(quantity(&cell::text(cell), Mark::Unknown)?.0)
}

/// The date in a text that may be something else. Columns of dates use a [`DateFormat`].
pub fn date(cell: &str) -> Option<Date> {
    Some(Date::parse_as(&cell::text(cell), Order::Undeclared)?.date)
}

/// A finite number and its [`unit()`], which may be empty.
pub fn quantity(text: &str, mark: Mark) -> Option<(f64, String)> {
    if mark != Mark::Comma
        && let Ok(number) = text.parse::<f64>()
    {
        return number.is_finite().then(|| (number, String::new()));
    }
    let number = Dressed::read(text.trim_end_matches(['↑', '↓']), mark)?;
    let mut suffix = String::new();
    number.write("", &mut suffix);
    Some((number.plain().parse().ok()?, unit(&suffix)))
}

/// The form in which two units are compared.
pub fn unit(text: &str) -> String {
    let text = cell::text(text).to_lowercase().replace([' ', '(', ')', '[', ']'], "");
    let text = text.replace('μ', "u").replace('²', "2").replace('*', "^");
    match text.trim_start_matches(['x', '×']) {
        "bpm" | "次/分" | "次/min" => "/min",
        "°c" | "cel" => "c",
        "°f" => "f",
        "lbs" => "lb",
        "hr" | "hrs" => "h",
        "sec" => "s",
        "mm/hr" => "mm/h",
        "iu/l" => "u/l",
        "ng/ml" => "ug/l",
        "pg/ml" => "ng/l",
        "ug/ml" => "mg/l",
        "uiu/ml" => "miu/l",
        "元" | "rmb" | "¥" => "cny",
        other if cell::is_missing(other) => "",
        other => other,
    }
    .to_owned()
}

fn without_punctuation(text: &str) -> &str {
    text.trim_end_matches(['.', '。', ';', ',', '、', ' '])
}
