//! Parquet and workbooks store a number or a date, and not the way in which it was written.

use medveil_deid_core::code::calendar::Date;
use medveil_identifiers::decimal::Decimal;

use super::Table;

impl Table<'_> {
    /// Whether a typed column shows `stored` once it is given the derived value.
    pub(super) fn is_stored_as(&self, at: usize, derived: &str, stored: &str) -> bool {
        self.file.is_typed
            && (is_same_value(derived, stored)
                || (self.file.stored_time)(at, derived).is_some_and(|time| time == stored))
    }
}

/// Whether a derived text and the text of a typed cell are one value.
pub(super) fn is_same_value(derived: &str, stored: &str) -> bool {
    if let (Ok(derived), Ok(stored)) = (Decimal::parse(derived), Decimal::parse(stored))
        && derived.trimmed() == stored.trimmed()
    {
        return true;
    }

    // A fraction is rounded to the floats of its column.
    if let (Ok(exact), Ok(rounded)) = (derived.parse::<f64>(), stored.parse::<f64>()) {
        return derived.contains('.') && (exact == rounded || exact as f32 == rounded as f32);
    }

    let moment = |text: &str| {
        let parsed = Date::parse(text)?;
        let clock = String::from_iter(parsed.time.chars().filter(char::is_ascii_digit));
        Some((parsed.date, clock.trim_end_matches('0').to_owned()))
    };
    moment(derived).is_some_and(|derived| Some(derived) == moment(stored))
}
