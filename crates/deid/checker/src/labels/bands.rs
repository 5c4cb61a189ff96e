//! A number or a date that stands for a class must have a band, which contains each true value.

use foldhash::HashMap;
use medveil_decisions::{Band, VariableBands};
use medveil_deid_core::code::calendar::{Date, Order};
use medveil_treatment::labels::{OLDEST, bounds};

/// The bands of one variable, by their labels.
#[derive(Default)]
pub(super) struct Bands<'a>(HashMap<String, Vec<&'a Band>>);

/// The readings of a date. A column writes all of its dates in one of them.
const ORDERS: [Order; 3] = [Order::Undeclared, Order::DayFirst, Order::MonthFirst];

impl<'a> Bands<'a> {
    pub(super) fn new(variables: impl Iterator<Item = &'a VariableBands>) -> Self {
        let mut bands = Bands::default();
        for band in variables.flat_map(|variable| &variable.bands) {
            bands.0.entry(normal_form(&band.label)).or_default().push(band);
        }
        bands
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a band of the label contains the value.
    pub(super) fn contain(&self, label: &str, value: &str) -> bool {
        let bands = self.0.get(&normal_form(label)).into_iter().flatten();
        bands.copied().any(|band| {
            overlaps(band, value, numbers) == Some(true)
                || ORDERS
                    .iter()
                    .any(|order| overlaps(band, value, |text| days(text, *order)) == Some(true))
        })
    }
}

/// Formats write one label in different ways, as `40`, `40.0` or `040Y`.
fn normal_form(label: &str) -> String {
    match (numbers(label), days(label, Order::Undeclared)) {
        (_, Some([first, last])) if first == last => format!("day {first}"),
        (Some([low, high]), _) => format!("{low} to {high}"),
        _ => label.to_owned(),
    }
}

/// A value may be a range itself, since its rule has generalised it.
fn overlaps(band: &Band, value: &str, read: impl Fn(&str) -> Option<[f64; 2]>) -> Option<bool> {
    let [first, last] = read(value)?;
    let is_above_low = band.low.is_empty() || read(&band.low)?[0] <= last;
    let is_below_high = band.high.is_empty() || first <= read(&band.high)?[1];
    Some(is_above_low && is_below_high)
}

/// The least and the greatest number that a text stands for.
pub(super) fn numbers(text: &str) -> Option<[f64; 2]> {
    let text = text.trim();
    let number = |digits: &str| {
        let digits = digits.trim_matches(['=', ' ']).trim_end_matches(['Y', '岁']);
        digits.replace(',', ".").parse::<f64>().ok().filter(|number| number.is_finite())
    };
    if let Some(most) = text.strip_prefix('<') {
        return Some([f64::NEG_INFINITY, number(most)?]);
    }
    if let Some(least) = text.strip_prefix('>').or_else(|| text.strip_suffix('+')) {
        return Some([number(least)?, f64::INFINITY]);
    }
    number(text).map(|number| [number; 2]).or_else(|| match bounds(text)? {
        (low, OLDEST) => Some([low.into(), f64::INFINITY]),
        (low, high) => Some([low.into(), high.into()]),
    })
}

/// The first and the last day that a text stands for.
pub(super) fn days(text: &str, order: Order) -> Option<[f64; 2]> {
    use medveil_deid_core::code::calendar::Precision;

    if let Some(latest) = text.strip_prefix("<=") {
        return Some([f64::NEG_INFINITY, days(latest, order)?[1]]);
    }
    let parsed = Date::parse_as(text.trim(), order)?;
    let first = parsed.date;
    let last = match parsed.precision {
        Precision::Day => first,
        Precision::Month => {
            (28..=31).rev().find_map(|day| Date::new(first.year(), first.month(), day))?
        }
        Precision::Year => first.end_of_year(),
    };
    Some([first, last].map(|day| day.day_number().into()))
}
