//! How each column writes its dates and numbers. The source dictionary says so. Without
//! one, the first records decide.
//!
//! This includes the order of day and month, the decimal mark, and identifiers that a spreadsheet
//! has rounded.

use std::borrow::Cow;

use medveil_deid_core::action::{Cell, Effect, Refusal, Takes, Transform};
use medveil_deid_core::code::calendar::{Order, Orders};
use medveil_deid_core::code::resident_id::ResidentId;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::study::Study;
use medveil_identifiers::number::Mark;
use medveil_schema::variables::Notation;

use crate::actions::adapters::{
    DateAction, IdentifierAction, NumberAction, RoundedKey, is_exponent,
};
use crate::fate::Fate;
use crate::table::TableTreatment;

/// The way in which each column is written.
#[derive(Clone, Debug)]
pub struct TableSpelling {
    columns: Vec<ColumnReading>,
    /// The common order of all dates with three numbers, if there are any and they have one.
    pub dates: Order,
    /// The order that the user states.
    declared: Order,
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
    /// Detects the writing of a table from the first cells of its `columns`. `declared` is the
    /// user's statement about its dates.
    pub fn of<'a>(
        columns: impl Iterator<Item: Iterator<Item = &'a str>>,
        delimiter: u8,
        declared: Order,
    ) -> TableSpelling {
        let columns = columns.map(ColumnReading::of);
        TableSpelling::settled(columns.collect(), delimiter, declared)
    }

    /// The notation of the table's dictionary, if it has one. Only the check for rounded
    /// identifiers then remains of the first records.
    pub fn following(&self, table: &TableTreatment, delimiter: u8) -> TableSpelling {
        let Some(model) = &table.model else { return self.clone() };
        let columns = model.table.columns.iter().enumerate().map(|(at, entry)| {
            let rounded = self.columns.get(at).is_some_and(|detected| detected.rounded);
            let unknown = ColumnReading { rounded, ..ColumnReading::UNKNOWN };
            match entry.notation {
                Some(Notation::Order(order)) => ColumnReading {
                    orders: Orders::declared(order).unwrap_or(Orders::ALL),
                    ..unknown
                },
                Some(Notation::Decimal(mark)) => ColumnReading { mark, ..unknown },
                _ => unknown,
            }
        });
        TableSpelling::settled(columns.collect(), delimiter, self.declared)
    }

    fn settled(mut columns: Vec<ColumnReading>, delimiter: u8, declared: Order) -> TableSpelling {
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
        TableSpelling { columns, dates, declared }
    }

    /// For a table whose columns have types. Only dates and numbers in text columns need to be
    /// read.
    pub fn of_types(columns: usize, declared: Order) -> TableSpelling {
        let orders = Orders::declared(declared).unwrap_or(Orders::ALL);
        let column = ColumnReading { orders, mark: Mark::Point, grouped: false, rounded: false };
        TableSpelling { columns: vec![column; columns], dates: declared, declared }
    }

    /// Marks columns whose numbers were rounded before they came here.
    pub fn with_rounded(mut self, columns: &[usize]) -> TableSpelling {
        columns.iter().for_each(|column| self.columns[*column].rounded = true);
        self
    }

    /// The columns with identifiers that a spreadsheet has rounded.
    pub fn rounded(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.columns.len()).filter(|column| self.columns[*column].rounded)
    }

    /// Wraps the actions of a table, so that they read values as their columns write them.
    ///
    /// # Errors
    /// Identifiers were rounded. Then the records of several patients would seem to belong to one.
    pub fn wrap_actions(
        &self,
        table: &mut TableTreatment,
        study: &Study,
    ) -> Result<(), TableError> {
        let subject = table.subject;
        let usual =
            table.model.as_ref().and_then(|model| Orders::declared(model.table.date_order?));
        let orders_of = |reading: &ColumnReading| {
            usual.filter(|usual| !usual.and(reading.orders).is_none()).unwrap_or(reading.orders)
        };
        let orders = self.columns.iter().map(|column| orders_of(column).only().unwrap_or_default());
        table.date_orders = orders.collect();
        for (i, column) in table.columns.iter_mut().enumerate() {
            let Some(reading) = self.columns.get(i) else { break };
            let kind = column.finding.kind;
            let identifies = subject == Some(i)
                || kind.is_some_and(|kind| kind.class() == Class::DirectIdentifier);
            let ties = column.change().is_token();
            let Fate::Apply { transform, .. } = &mut column.fate else {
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
                && table.model.is_some()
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
                    Box::new(DateAction { inner, orders, newest })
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
    const UNKNOWN: ColumnReading =
        ColumnReading { orders: Orders::ALL, mark: Mark::Unknown, grouped: false, rounded: false };

    fn of<'a>(cells: impl Iterator<Item = &'a str>) -> ColumnReading {
        let (mut orders, mut marks) = (Orders::ALL, [false; 2]);
        let (mut long, mut zeros, mut exponents) = (0u32, 0u32, 0u32);
        let mut invalid = false;
        let mut before = None;
        for cell in cells.take(SAMPLE) {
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

/// Takes the place of a transform while it is being wrapped.
struct Placeholder;

impl Transform for Placeholder {
    fn apply(&self, _: &Cell<'_>, _: &mut String) -> Result<Effect, Refusal> {
        Ok(Effect::Removed)
    }
}
