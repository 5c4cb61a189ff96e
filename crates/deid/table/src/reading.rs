//! Detects from the first records how each column writes its dates and numbers.
//!
//! This includes the order of day and month, the decimal mark, and identifiers that a spreadsheet
//! has rounded.
//!
//! An action reads a value by itself if it has only one meaning. Otherwise the value is read as its
//! column writes it, and the result is written in the same way. A value that the column does not
//! settle stops the run, because a misread date is worse than none.
//!
//! `NULL`, `不详` and `#REF!` say that there is no date or number. They are removed.

use std::borrow::Cow;

use medveil_deid_core::action::{
    Cell, Effect, GENERALIZE, Merged, Reads, Refusal, Secret, Tagged, Takes, Transform,
};
use medveil_deid_core::code::calendar::{Local, Order, Orders};
use medveil_deid_core::code::resident_id::ResidentId;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::rules::Rules;
use medveil_deid_core::study::Prf;
use medveil_identifiers::number::{Dressed, Mark};

use crate::bind::Binding;
use crate::block::TextRows;
use crate::fate::Fate;
use crate::shared_facts::Terms;

/// The way in which each column is written.
#[derive(Clone, Debug)]
pub(super) struct TableSpelling {
    columns: Vec<ColumnReading>,
    /// The common order of all dates with three numbers, if there are any and they have one.
    pub(super) dates: Order,
}

#[derive(Clone, Copy, Debug)]
struct ColumnReading {
    orders: Orders,
    mark: Mark,
    /// Whether `1.234` means more than a thousand, because the column has numbers with a decimal
    /// comma.
    grouped: bool,
    rounded: bool,
}

/// The number of records that are examined.
const SAMPLE: usize = 4096;

impl TableSpelling {
    /// Detects the writing of a table from `rows`, its first records. `declared` is the user's
    /// statement about its dates.
    pub(super) fn of(
        rows: &impl TextRows,
        columns: usize,
        delimiter: u8,
        declared: Order,
    ) -> TableSpelling {
        let mut columns: Vec<ColumnReading> =
            (0..columns).map(|column| ColumnReading::of(rows, column)).collect();
        // A single program wrote the file, so clear columns decide for unclear ones.
        let told = columns.iter().filter(|column| !column.orders.is_none());
        let common = told.fold(Orders::ALL, |all, column| all.and(column.orders));
        let commas = columns.iter().any(|column| column.mark == Mark::Comma);
        let points = columns.iter().any(|column| column.mark == Mark::Point);
        let usual = match (commas, points) {
            (true, false) => Mark::Comma,
            (false, true) => Mark::Point,
            // Lists use semicolons where the decimal mark is a comma.
            _ if delimiter == b';' && !points => Mark::Comma,
            _ => Mark::Point,
        };
        for column in &mut columns {
            if column.orders.only().is_none() && !column.orders.and(common).is_none() {
                column.orders = column.orders.and(common);
            }
            if let Some(declared) = Orders::declared(declared) {
                column.orders = declared;
            }
            column.grouped =
                column.mark == Mark::Comma || column.mark == Mark::Unknown && commas && !points;
            if column.mark == Mark::Unknown {
                column.mark = usual;
            }
        }
        let settled =
            common != Orders::ALL && columns.iter().all(|column| !column.orders.is_none());
        let dates = match settled && declared == Order::Undeclared {
            true => common.only().unwrap_or_default(),
            false => declared,
        };
        TableSpelling { columns, dates }
    }

    /// For a table whose columns have types. Only dates and numbers in text columns need to be
    /// read.
    pub(super) fn of_types(columns: usize, declared: Order) -> TableSpelling {
        let orders = Orders::declared(declared).unwrap_or(Orders::ALL);
        let column = ColumnReading { orders, mark: Mark::Point, grouped: false, rounded: false };
        TableSpelling { columns: vec![column; columns], dates: declared }
    }

    /// Marks columns whose numbers were rounded before they came here.
    pub(super) fn with_rounded(mut self, columns: &[usize]) -> TableSpelling {
        columns.iter().for_each(|column| self.columns[*column].rounded = true);
        self
    }

    /// The columns with identifiers that a spreadsheet has rounded.
    pub(super) fn rounded(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.columns.len()).filter(|column| self.columns[*column].rounded)
    }

    /// Wraps the actions of a binding, so that they read values as their columns write them.
    ///
    /// # Errors
    /// Identifiers were rounded. Then the records of several patients would seem to belong to one.
    pub(super) fn wrap_actions(
        &self,
        binding: &mut Binding,
        terms: &Terms<'_>,
    ) -> Result<(), TableError> {
        let study = terms.study;
        let subject = binding.subject;
        let usual =
            binding.model.as_ref().and_then(|model| Orders::declared(model.table.date_order?));
        let orders_of = |reading: &ColumnReading| {
            usual.filter(|usual| !usual.and(reading.orders).is_none()).unwrap_or(reading.orders)
        };
        if Rules::of_run(terms.plan, study).tables.generalises_dates_in_column_order {
            let orders = self.columns.iter().map(|it| orders_of(it).only().unwrap_or_default());
            binding.date_orders = orders.collect();
        }
        for (i, column) in binding.columns.iter_mut().enumerate() {
            let Some(reading) = self.columns.get(i) else { break };
            let kind = column.finding.kind;
            let identifies = subject == Some(i)
                || kind.is_some_and(|kind| kind.class() == Class::DirectIdentifier);
            let ties = column.change().is_token();
            let Fate::Apply { action, transform, .. } = &mut column.fate else {
                if reading.rounded && subject == Some(i) {
                    return Err(TableError::at_column(
                        i + 1,
                        &column.finding.name,
                        Trouble::Rounded,
                    ));
                }
                continue;
            };
            if reading.rounded
                && ties
                && subject != Some(i)
                && kind == Some(Kind::UniqueId)
                && binding.model.is_some()
            {
                *transform = Box::new(RoundedKey);
                continue;
            }
            if reading.rounded && (ties || subject == Some(i)) {
                return Err(TableError::at_column(i + 1, &column.finding.name, Trouble::Rounded));
            }
            let takes = transform.takes();
            if !(matches!(takes, Takes::Dates | Takes::Numbers) || ties && identifies) {
                continue;
            }
            let inner = std::mem::replace(transform, Box::new(Placeholder));
            // The latest year that two digits may mean. Nobody is born after the day for which ages
            // are computed, but a visit may be planned.
            let newest = study.day().year() + if kind == Some(Kind::BirthDate) { 0 } else { 20 };
            *transform = match takes {
                Takes::Dates => {
                    let orders = orders_of(reading);
                    let pads = binding.model.is_some()
                        && matches!(inner.reads(), Reads::Subject)
                        && *action != GENERALIZE.name;
                    Box::new(DateAction { inner, pads, orders, newest })
                }
                Takes::Numbers => {
                    Box::new(NumberAction { inner, mark: reading.mark, grouped: reading.grouped })
                }
                _ => Box::new(IdentifierAction { inner }),
            };
        }
        Ok(())
    }
}

impl ColumnReading {
    fn of(rows: &impl TextRows, column: usize) -> ColumnReading {
        let (mut orders, mut marks) = (Orders::ALL, [false; 2]);
        let (mut long, mut zeros, mut exponents) = (0u32, 0u32, 0u32);
        let mut invalid = false;
        let mut before = None;
        for cell in rows.column(column).take(SAMPLE) {
            if before.replace(cell) == Some(cell) {
                continue;
            }
            let text = &*medveil_deid_core::cell::text(cell);
            let bytes = text.as_bytes();
            if !bytes.iter().take(3).any(u8::is_ascii_digit) {
                continue;
            }
            if let Some(found) = Orders::of(text) {
                orders = orders.and(found);
            } else if let Some(digits) = long_number(text) {
                let digits = digits.as_bytes();
                long += 1;
                if digits[15..].iter().all(|byte| *byte == b'0') {
                    zeros += digits.len() as u32 - 15;
                    invalid |= digits.len() == 18 && ResidentId::parse(digits).is_err();
                } else {
                    // One number that is not rounded shows that none is.
                    zeros = 0;
                    long = u32::MAX / 2;
                }
            } else if is_exponent(text) {
                exponents += 1;
            } else {
                match Mark::of(text) {
                    Mark::Point => marks[0] = true,
                    Mark::Comma => marks[1] = true,
                    Mark::Unknown => {}
                }
            }
        }
        let mark = match marks {
            [true, false] => Mark::Point,
            [false, true] => Mark::Comma,
            _ => Mark::Unknown,
        };
        let cut = long < u32::MAX / 2 && (zeros >= 4 || zeros > 0 && invalid);
        ColumnReading { orders, mark, grouped: false, rounded: cut || exponents > 0 }
    }
}

/// A whole number with more digits than a spreadsheet keeps. A program may have written it as an
/// amount: `110105194912310000.0`.
fn long_number(text: &str) -> Option<Cow<'_, str>> {
    let number = (text.len() >= 16).then(|| medveil_deid_core::cell::identity(text))?;
    (number.len() >= 16 && number.bytes().all(|byte| byte.is_ascii_digit())).then_some(number)
}

/// Whether a text is written as spreadsheets show a number of twelve digits or more: `2.02401E+13`.
/// Without the plus sign, the text must have a fraction, because `7E12` may be a code.
fn is_exponent(text: &str) -> bool {
    let bytes = text.as_bytes();
    let Some(at) = bytes.iter().position(|byte| matches!(byte, b'e' | b'E')) else { return false };
    let (number, exponent) = (&bytes[..at], &bytes[at + 1..]);
    let digits =
        exponent.strip_prefix(b"+").unwrap_or(if number.len() > 3 { exponent } else { b"" });
    number.first().is_some_and(u8::is_ascii_digit)
        && number.get(1).is_none_or(|byte| matches!(byte, b'.' | b','))
        && number.iter().skip(2).all(u8::is_ascii_digit)
        && matches!(digits, [b'1', b'1'..=b'9'] | [b'2', b'0'..=b'9'])
}

/// Whether a spreadsheet has rounded an identifier, judged by this text alone. For most texts, the
/// check reads only one byte.
#[inline]
pub(super) fn is_rounded(text: &str) -> bool {
    let sign = text.len().checked_sub(3).map(|at| text.as_bytes()[at]);
    matches!(sign, Some(b'+' | b'e' | b'E')) && is_exponent(text)
}

/// Gives up a rounded key that leads to no patient. The rest of its table is still of use.
struct RoundedKey;

impl Transform for RoundedKey {
    fn apply(&self, _: &Cell<'_>, _: &mut String) -> Result<Effect, Refusal> {
        Err(Refusal::Unknown("key: a spreadsheet seems to have rounded it"))
    }
}

/// Takes the place of a transform while it is being wrapped.
struct Placeholder;

impl Transform for Placeholder {
    fn apply(&self, _: &Cell<'_>, _: &mut String) -> Result<Effect, Refusal> {
        Ok(Effect::Removed)
    }
}

/// An action on dates that reads them as their column writes them.
struct DateAction {
    inner: Box<dyn Transform>,
    /// Whether days and months always get two digits.
    pads: bool,
    orders: Orders,
    newest: i32,
}

impl Transform for DateAction {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        self.read_and_pad(cell, out, &|cell, out| self.inner.apply(cell, out))
    }

    fn reads(&self) -> Reads {
        self.inner.reads()
    }

    fn given(&self) -> Option<&Merged> {
        self.inner.given()
    }

    fn tagged(&self) -> Option<&dyn Tagged> {
        self.inner.tagged().map(|_| self as &dyn Tagged)
    }
}

impl Tagged for DateAction {
    fn prf(&self) -> &Prf {
        tagged(&*self.inner).prf()
    }

    fn text<'a>(&self, cell: &Cell<'a>) -> Cow<'a, str> {
        tagged(&*self.inner).text(cell)
    }

    fn apply_tag(
        &self,
        cell: &Cell<'_>,
        tag: &[u8; 32],
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        self.read_and_pad(cell, out, &|cell, out| tagged(&*self.inner).apply_tag(cell, tag, out))
    }
}

/// Gives two digits to the day and month of the date that begins at `start`. A shifted date in its
/// source's spelling would reveal the source: only October to December look padded in `m/d/yyyy`.
fn pad(out: &mut String, start: usize) {
    if matches!(out.as_bytes()[start..], [_, _, _, _, b'-', _, _, b'-', _, b'0'..=b'9', ..])
        || out[start..].parse::<f64>().is_ok()
    {
        return;
    }
    let end = out[start..].find(':').map_or(out.len(), |colon| (start + colon).saturating_sub(1));
    for at in (start..end).rev() {
        let is_digit = |at: usize| out.as_bytes().get(at).is_some_and(u8::is_ascii_digit);
        if is_digit(at) && !is_digit(at + 1) && (at == start || !is_digit(at - 1)) {
            out.insert(at, '0');
        }
    }
}

/// A function that applies an action to a cell.
type CellFn<'a> = dyn Fn(&Cell<'_>, &mut String) -> Result<Effect, Refusal> + 'a;

fn tagged(inner: &dyn Transform) -> &dyn Tagged {
    inner.tagged().expect("only an action that is one is handed out as one")
}

impl DateAction {
    fn read_and_pad(
        &self,
        cell: &Cell<'_>,
        out: &mut String,
        apply: &CellFn<'_>,
    ) -> Result<Effect, Refusal> {
        let start = out.len();
        let effect = self.read(cell, out, apply)?;
        if self.pads {
            pad(out, start);
        }
        Ok(effect)
    }

    fn read(
        &self,
        cell: &Cell<'_>,
        out: &mut String,
        apply: &CellFn<'_>,
    ) -> Result<Effect, Refusal> {
        let text = &*cell.value.text();
        // A date of three numbers is read as its column writes it, even if the action could read it
        // alone.
        let bytes = text.as_bytes();
        let short = bytes
            .get(1..3)
            .is_some_and(|next| next.iter().any(|byte| matches!(byte, b'/' | b'-' | b'.')));
        let Some(possible) = (if short { Orders::of(text) } else { None }) else {
            let start = out.len();
            return match apply(cell, out) {
                Err(Refusal::NotADate) => {
                    out.truncate(start);
                    match Local::read(text, Order::Undeclared, self.newest) {
                        Some(local) => self.apply_to_plain(cell, &local, out, apply),
                        None => removed_if_missing(text, Refusal::NotADate),
                    }
                }
                done => done,
            };
        };
        let left = possible.and(self.orders);
        // Dates with points have the day first, unless somebody says that the year is.
        if left.is_none()
            && self.orders.only() == Some(Order::YearFirst)
            && let Some(local) = Local::read(text, Order::YearFirst, self.newest)
        {
            return self.apply_to_plain(cell, &local, out, apply);
        }
        // The column writes dates in another order, or in two orders.
        let left = match (left.is_none(), self.orders.is_none()) {
            (true, false) => return Err(Refusal::DateOrder),
            (true, true) => possible,
            _ => left,
        };
        let mut made: Option<(Effect, String)> = None;
        for order in left.iter() {
            let local = Local::read(text, order, self.newest).ok_or(Refusal::NotADate)?;
            let mut new = String::new();
            let effect = self.apply_to_plain(cell, &local, &mut new, apply)?;
            match &made {
                // An action that keeps only the year gives the same result for either order.
                Some(before) if *before != (effect, new.clone()) => return Err(Refusal::DateOrder),
                _ => made = Some((effect, new)),
            }
        }
        let (effect, new) = made.ok_or(Refusal::NotADate)?;
        out.push_str(&new);
        Ok(effect)
    }

    fn apply_to_plain(
        &self,
        cell: &Cell<'_>,
        local: &Local,
        out: &mut String,
        apply: &CellFn<'_>,
    ) -> Result<Effect, Refusal> {
        let mut made = String::new();
        let effect = apply(&Cell { value: Secret(local.plain()), ..*cell }, &mut made)?;
        match effect {
            Effect::Replaced if !local.write(&made, out) => Err(Refusal::DateOverflow),
            effect => Ok(effect),
        }
    }
}

/// An action on numbers that reads them as their column writes them.
struct NumberAction {
    inner: Box<dyn Transform>,
    mark: Mark,
    grouped: bool,
}

impl Transform for NumberAction {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        // In a column with decimal commas, `1.234` means more than a thousand, although the action
        // could read it alone.
        let text = &*cell.value.text();
        let by_column = self.grouped && text.contains('.');
        let start = out.len();
        if !by_column {
            match self.inner.apply(cell, out) {
                Err(Refusal::NotANumber) => out.truncate(start),
                done => return done,
            }
        }
        let Some(number) = Dressed::read(text, self.mark) else {
            let done =
                if by_column { self.inner.apply(cell, out) } else { Err(Refusal::NotANumber) };
            return done.or_else(|refusal| removed_if_missing(text, refusal));
        };
        let mut made = String::new();
        let effect =
            self.inner.apply(&Cell { value: Secret(number.plain()), ..*cell }, &mut made)?;
        if effect == Effect::Replaced {
            number.write(&made, out);
        }
        Ok(effect)
    }

    fn reads(&self) -> Reads {
        self.inner.reads()
    }
}

/// The result for a text that an action cannot read. A text that means "no value" is removed,
/// because nothing is lost by that.
fn removed_if_missing(text: &str, refusal: Refusal) -> Result<Effect, Refusal> {
    if medveil_deid_core::cell::is_missing(text) { Ok(Effect::Removed) } else { Err(refusal) }
}

/// An action that maps equal identifiers to one patient. It refuses identifiers that were rounded.
struct IdentifierAction {
    inner: Box<dyn Transform>,
}

impl IdentifierAction {
    #[inline]
    fn check(cell: &Cell<'_>) -> Result<(), Refusal> {
        let text = &*cell.value.text();
        match is_rounded(text) {
            true => Err(Refusal::Rounded),
            false => Ok(()),
        }
    }
}

impl Transform for IdentifierAction {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        IdentifierAction::check(cell)?;
        self.inner.apply(cell, out)
    }

    fn reads(&self) -> Reads {
        self.inner.reads()
    }

    fn given(&self) -> Option<&Merged> {
        self.inner.given()
    }

    fn tagged(&self) -> Option<&dyn Tagged> {
        self.inner.tagged().map(|_| self as &dyn Tagged)
    }
}

impl Tagged for IdentifierAction {
    fn prf(&self) -> &Prf {
        tagged(&*self.inner).prf()
    }

    fn text<'a>(&self, cell: &Cell<'a>) -> Cow<'a, str> {
        tagged(&*self.inner).text(cell)
    }

    fn apply_tag(
        &self,
        cell: &Cell<'_>,
        tag: &[u8; 32],
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        IdentifierAction::check(cell)?;
        tagged(&*self.inner).apply_tag(cell, tag, out)
    }
}
