//! The forms of dates that both shifting and generalisation recognise.

use medveil_schema::ValueType;

/// Whether dates of this type are numbers, from which their calendar day can be computed.
#[inline]
pub(crate) fn is_encoded(form: ValueType) -> bool {
    matches!(form, ValueType::UnixTime | ValueType::ShortDate | ValueType::DecimalYear)
}

/// `2023-07` for `202307`.
#[inline]
pub(crate) fn compact_month(text: &str) -> Option<String> {
    let (year, month) = text.split_at_checked(4).filter(|_| text.len() == 6)?;
    let is_month = (1880..2100).contains(&year.parse::<u16>().ok()?)
        && (1..=12).contains(&month.parse::<u8>().ok()?);
    is_month.then(|| format!("{year}-{month}"))
}

#[inline]
pub(crate) fn is_year(text: &str) -> bool {
    text.len() <= 4 && text.parse::<i16>().is_ok()
}
