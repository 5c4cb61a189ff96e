//! Wraps actions, so that they read dates, numbers and identifiers as their columns write them.
//!
//! An action reads a value by itself if it has only one meaning. Otherwise the value is read as its
//! column writes it, and the result is written in the same way. A value that the column does not
//! settle stops the run, because a misread date is worse than none.
//!
//! `NULL`, `不详` and `#REF!` say that there is no date or number. They are removed.

use std::borrow::Cow;

use medveil_deid_core::action::{Cell, Effect, Merged, Reads, Refusal, Secret, Tagged, Transform};
use medveil_deid_core::code::calendar::{Local, Order, Orders};
use medveil_deid_core::study::Prf;
use medveil_identifiers::number::{Dressed, Mark};

/// Gives up a rounded key that leads to no patient. The rest of its table is still of use.
pub(crate) struct RoundedKey;

impl Transform for RoundedKey {
    fn apply(&self, _: &Cell<'_>, _: &mut String) -> Result<Effect, Refusal> {
        Err(Refusal::Unknown("key: a spreadsheet seems to have rounded it"))
    }
}

/// An action on dates that reads them as their column writes them.
pub(crate) struct DateAction {
    pub(crate) inner: Box<dyn Transform>,
    pub(crate) orders: Orders,
    pub(crate) newest: i32,
}

impl Transform for DateAction {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        self.read(cell, out, &|cell, out| self.inner.apply(cell, out))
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
        self.read(cell, out, &|cell, out| tagged(&*self.inner).apply_tag(cell, tag, out))
    }
}

/// The orders in which a date may be written, if it has three numbers and the first is short.
#[inline]
fn possible_orders(value: Secret<'_>) -> Option<Orders> {
    // Normalising leaves leading digits alone.
    if value.0.as_bytes().first_chunk::<3>().is_some_and(are_digits) {
        return None;
    }
    let text = value.text();
    let is_short = text.as_bytes().get(1..3)?.iter().any(|byte| matches!(byte, b'/' | b'-' | b'.'));
    if is_short { Orders::of(&text) } else { None }
}

#[inline]
fn are_digits<const N: usize>(bytes: &[u8; N]) -> bool {
    bytes.iter().all(u8::is_ascii_digit)
}

/// A function that applies an action to a cell.
type CellFn<'a> = dyn Fn(&Cell<'_>, &mut String) -> Result<Effect, Refusal> + 'a;

fn tagged(inner: &dyn Transform) -> &dyn Tagged {
    inner.tagged().expect("only an action that is one is handed out as one")
}

impl DateAction {
    fn read(
        &self,
        cell: &Cell<'_>,
        out: &mut String,
        apply: &CellFn<'_>,
    ) -> Result<Effect, Refusal> {
        // A date of three numbers is read as its column writes it, even if the action could read it
        // alone.
        let Some(possible) = possible_orders(cell.value) else {
            let start = out.len();
            return match apply(cell, out) {
                Err(Refusal::NotADate) => {
                    out.truncate(start);
                    let text = &*cell.value.text();
                    match Local::read(text, Order::Undeclared, self.newest) {
                        Some(local) => self.apply_to_plain(cell, &local, out, apply),
                        None => removed_if_missing(text, Refusal::NotADate),
                    }
                }
                done => done,
            };
        };
        let text = &*cell.value.text();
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
pub(crate) struct NumberAction {
    pub(crate) inner: Box<dyn Transform>,
    pub(crate) mark: Mark,
    pub(crate) grouped: bool,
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
pub(crate) struct IdentifierAction {
    pub(crate) inner: Box<dyn Transform>,
}

impl IdentifierAction {
    #[inline]
    fn check(cell: &Cell<'_>) -> Result<(), Refusal> {
        // An exponent has two digits, and normalising leaves trailing digits alone.
        let ends_in_digits = cell.value.0.as_bytes().last_chunk::<3>().is_some_and(are_digits);
        match !ends_in_digits && is_rounded(&cell.value.text()) {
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

/// Whether a text is written as spreadsheets show a number of twelve digits or more: `2.02401E+13`.
/// Without the plus sign, the text must have a fraction, because `7E12` may be a code.
pub(crate) fn is_exponent(text: &str) -> bool {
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
pub fn is_rounded(text: &str) -> bool {
    let sign = text.len().checked_sub(3).map(|at| text.as_bytes()[at]);
    matches!(sign, Some(b'+' | b'e' | b'E')) && is_exponent(text)
}
