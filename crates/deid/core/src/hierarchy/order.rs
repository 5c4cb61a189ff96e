//! The order of the rows of a hierarchy. It is also the order of the values, if the distance
//! between them counts (ordered t-closeness).

use medveil_identifiers::decimal::Decimal;

use super::{HierarchySpec, written_age};
use crate::code::calendar::Date;

impl HierarchySpec {
    /// Sorts distinct values in the order of their rows. Numbers, ages and dates are sorted by
    /// size, listed values as they are listed, and all others by letters. Missing values come
    /// first, then values without a place in that order.
    pub fn arrange(&self, values: &mut Vec<String>) {
        let key = |value: &str| match self {
            HierarchySpec::Age(_) => written_age::in_years(value).ok().and_then(units),
            HierarchySpec::Dates(spec) => {
                let parsed = Date::parse_as(value, spec.order);
                parsed.map(|parsed| i128::from(parsed.date.day_number()))
            }
            HierarchySpec::Ordering(spec) => spec
                .values
                .iter()
                .position(|listed| listed.trim() == value)
                .map(|place| place as i128),
            _ => None,
        };
        // The codes of categories may be numbers.
        let mut present = values.iter().map(|value| value.trim()).filter(|value| !value.is_empty());
        let numbers = present.all(|value| Decimal::read(value).is_ok());
        let key = |value: &str| match key(value) {
            None if numbers => Decimal::read(value).ok().and_then(units),
            key => key,
        };
        // Texts with the same number or day, such as `1` and `01`, are sorted by letters.
        let mut keyed: Vec<(Option<i128>, String)> =
            values.drain(..).map(|value| (key(value.trim()), value)).collect();
        keyed.sort_by(|a, b| {
            let missing = |entry: &(Option<i128>, String)| !entry.1.trim().is_empty();
            (missing(a), a).cmp(&(missing(b), b))
        });
        values.extend(keyed.into_iter().map(|(_, value)| value));
    }
}

fn units(number: Decimal) -> Option<i128> {
    number.at_scale(Decimal::FINEST).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::builder::tests::spec;

    #[test]
    fn values_are_put_in_the_order_of_their_hierarchy() {
        for (given, expected) in [
            (json!("flat"), vec!["", "-1", "09", "9", "9.5", "10"]),
            (json!("flat"), vec!["10", "9", "b"]),
            (json!("age"), vec!["", "adult", "8个月", "9岁", "10"]),
            (
                json!({ "dates": { "order": "day-first" } }),
                vec!["2023-12-31", "01/02/2024", "2024/2/2"],
            ),
            (
                json!({ "ordering": { "values": ["I", "II", "IV", "V"] } }),
                vec![" ", "?", "I", "II", "IV", "V"],
            ),
        ] {
            for reversed in [false, true] {
                let mut values: Vec<String> =
                    expected.iter().map(|value| (*value).to_owned()).collect();
                values.sort_unstable();
                if reversed {
                    values.reverse();
                }
                spec(given.clone()).arrange(&mut values);
                assert_eq!(values, expected, "{given}");
            }
        }
    }
}
