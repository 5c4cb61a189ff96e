//! Conditions and groups, worked out once for each distinct value of a column.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use medveil_cohort::value::{self, DateFormat};
use medveil_deid_core::cell;
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::utility::Column;
use medveil_errors::phrase;
use medveil_schema::dates::is_placeholder;

use crate::error::JobError;
use crate::question::{Bound, Condition, Group, Period};

/// Whether a value satisfies a condition, but for its bounds. A missing value satisfies none,
/// unless `is` names it, as in `is = "unknown"`.
pub(crate) fn holds_as_text(condition: &Condition) -> impl Fn(&str) -> bool + use<> {
    let read = |texts: &[String], form: fn(&str) -> Cow<'_, str>| -> Vec<String> {
        texts.iter().map(|text| form(text).into_owned()).collect()
    };
    let (is, is_not) = (read(&condition.is, value::key), read(&condition.is_not, value::key));
    let starts = read(&condition.starts_with, value::folded);
    move |label: &str| {
        let (key, text) = (value::key(label), value::folded(label));
        let is_in = |keys: &[String]| !key.is_empty() && keys.iter().any(|other| *other == key);
        (is_in(&is) || is.is_empty() && !value::is_missing(label))
            && !is_in(&is_not)
            && (starts.is_empty() || starts.iter().any(|start| text.starts_with(start)))
    }
}

/// For each label of a column, whether a condition holds.
pub(crate) fn holds(condition: &Condition, column: &Column) -> Result<Vec<bool>, JobError> {
    let as_text = holds_as_text(condition);
    let mut holds: Vec<bool> = column.labels.iter().map(|label| as_text(label)).collect();
    for (bound, is_lower) in [(&condition.from, true), (&condition.below, false)] {
        let Some(bound) = bound else { continue };
        let (limit, places) = match bound {
            Bound::Number(limit) => (*limit, numbers(column)),
            Bound::Day(day) => {
                let limit = place(day).ok_or_else(|| {
                    JobError::question(
                        format!("column `{}`", condition.column),
                        phrase!("the limit is not a date", "界限不是日期"),
                    )
                })?;
                (limit, column.labels.iter().map(|label| place(label)).collect())
            }
        };
        for (holds, place) in holds.iter_mut().zip(places) {
            *holds &= place.is_some_and(|place| (place >= limit) == is_lower);
        }
    }
    Ok(holds)
}

/// The groups of a column.
#[derive(Clone, Debug)]
pub(crate) struct Groups {
    /// The names in their order. The empty name stands for missing values.
    pub(crate) names: Vec<String>,
    /// The rank of each group. Groups of one rank are in the order of the alphabet.
    pub(crate) ranks: Vec<u16>,
    /// The group of each label.
    pub(crate) of_label: Vec<u32>,
}

/// The name of the group of all values that a question does not list.
pub(crate) const OTHER: &str = "(other)";

impl Groups {
    /// The same labels in the groups with these names. A label of no such group is in the last.
    pub(crate) fn renamed(&self, names: &[Option<String>]) -> Groups {
        let places = places(&self.names, names);
        let last = names.len().saturating_sub(1);
        let place = |group: &u32| places[*group as usize].unwrap_or(last) as u32;
        Groups {
            names: names.iter().map(|name| name.clone().unwrap_or_default()).collect(),
            ranks: vec![0; names.len()],
            of_label: self.of_label.iter().map(place).collect(),
        }
    }
}

/// For each of `own`, its place among `names`, however it is spelt there.
pub(crate) fn places(own: &[String], names: &[Option<String>]) -> Vec<Option<usize>> {
    let named = names.iter().enumerate().filter_map(|(at, name)| Some((name.as_ref()?, at)));
    let known: HashMap<_, usize> = named.map(|(name, at)| (value::meaning(name), at)).collect();
    own.iter().map(|name| known.get(&value::meaning(name)).copied()).collect()
}

/// The names of the groups that a question declares by `bands` or `values`, but for missing values.
pub(crate) fn declared(group: &Group) -> Vec<String> {
    match group.bands.is_empty() {
        true => group.values.iter().cloned().chain([OTHER.to_owned()]).collect(),
        false => {
            let limits = std::iter::once(&f64::NEG_INFINITY).chain(&group.bands);
            limits.map(|limit| band(&group.bands, *limit).1).collect()
        }
    }
}

/// Amounts, of which one beyond the range is its limit.
pub(crate) fn within(mut amounts: Vec<Option<f64>>, range: Option<[f64; 2]>) -> Vec<Option<f64>> {
    if let Some([low, high]) = range {
        amounts.iter_mut().flatten().for_each(|amount| *amount = amount.clamp(low, high));
    }
    amounts
}

/// Refuses amounts of which two are one column of the data. With two ranges, their difference
/// would be that of the few amounts between the limits.
pub(crate) fn check_distinct<'a>(
    place: &str,
    mut headers: impl Iterator<Item = &'a String>,
) -> Result<(), JobError> {
    let mut seen = BTreeSet::new();
    match headers.find(|header| !seen.insert(*header)) {
        Some(header) => Err(JobError::question(
            place,
            phrase!("`{header}` is an amount twice", "`{header}` 被重复用作数值变量"),
        )),
        None => Ok(()),
    }
}

/// Groups the labels of a column.
pub(crate) fn groups(group: &Group, column: &Column) -> Groups {
    // The order of each group, and its name.
    let mut found: Vec<(f64, String)> = if !group.bands.is_empty() {
        let place = |amount: Option<f64>| match amount {
            Some(amount) => band(&group.bands, amount),
            None => MISSING,
        };
        numbers(column).into_iter().map(place).collect()
    } else if let Some(period) = group.period {
        let name = |label: &String| match real_date(label) {
            Some(day) if period == Period::Year => (0.0, format!("{:04}", day.year())),
            Some(day) => (0.0, format!("{:04}-{:02}", day.year(), day.month())),
            None => MISSING,
        };
        column.labels.iter().map(name).collect()
    } else {
        let name = |label: &String| match value::meaning(label) {
            meaning if meaning.is_empty() => MISSING,
            _ => {
                let text = cell::text(label);
                let first = group.first.unwrap_or(usize::MAX);
                (0.0, text.chars().take(first).collect())
            }
        };
        column.labels.iter().map(name).collect()
    };
    if !group.values.is_empty() {
        let values: Vec<Option<String>> = group.values.iter().cloned().map(Some).collect();
        let own: Vec<String> = found.iter().map(|(_, name)| name.clone()).collect();
        let declared = declared(group);
        for (found, place) in found.iter_mut().zip(places(&own, &values)) {
            let at = place.unwrap_or(values.len());
            if !found.1.is_empty() {
                *found = (at as f64, declared[at].clone());
            }
        }
    }
    // Spellings with one meaning are one group, under the first of them in the alphabet.
    let mut known: BTreeMap<(u64, String), String> = BTreeMap::new();
    let key = |(order, name): &(f64, String)| (order.to_bits(), value::meaning(name).into_owned());
    for found in &found {
        let name = known.entry(key(found)).or_insert_with(|| found.1.clone());
        if found.1 < *name {
            name.clone_from(&found.1);
        }
    }
    let keys: Vec<&(u64, String)> = known.keys().collect();
    let place = |found| keys.binary_search(&&key(found)).unwrap_or_default() as u32;
    let of_label = found.iter().map(place).collect();
    let ranks = keys.iter().map(|(order, _)| f64::from_bits(*order) as u16).collect();
    Groups { names: known.into_values().collect(), ranks, of_label }
}

/// The last place, and no name.
const MISSING: (f64, String) = (f64::MAX, String::new());

/// The place of a band among the others, and its name.
fn band(limits: &[f64], amount: f64) -> (f64, String) {
    let at = limits.partition_point(|limit| *limit <= amount);
    let name = match (at.checked_sub(1).map(|below| limits[below]), limits.get(at)) {
        (None, Some(limit)) => format!("<{limit}"),
        (Some(limit), None) => format!(">={limit}"),
        (Some(from), Some(below)) => format!("{from}-<{below}"),
        (None, None) => String::new(),
    };
    (at as f64, name)
}

/// The amount for each label.
pub(crate) fn numbers(column: &Column) -> Vec<Option<f64>> {
    column.labels.iter().map(|label| value::number(label)).collect()
}

/// The day number of each label. Placeholders such as 9999-12-31 have none.
pub(crate) fn days(column: &Column) -> Vec<Option<f64>> {
    column.labels.iter().map(|label| Some(real_date(label)?.day_number().into())).collect()
}

fn real_date(text: &str) -> Option<Date> {
    DateFormat::default().date(text).ok().filter(|date| !is_placeholder(*date))
}

fn place(text: &str) -> Option<f64> {
    Some(DateFormat::default().date(text).ok()?.day_number().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn condition(text: &str) -> Condition {
        toml::from_str(&format!("column = \"c\"\n{text}")).unwrap()
    }

    #[test]
    fn conditions_read_values_as_people_write_them() {
        let codes = Column::of(["E11.9", " e11.201 ", "I10", "", "Ｅ１０"]);
        let found = holds(&condition("starts-with = [\"E10\", \"E11\"]"), &codes).unwrap();
        assert_eq!(found, [true, true, false, false, true]);
        let amounts = Column::of(["6,5", "7,25 mmol/L", "n/a", "5"]);
        let found = holds(&condition("from = 6.5\nbelow = 7"), &amounts).unwrap();
        assert_eq!(found, [true, false, false, false]);
        let days = Column::of(["2024-01-31", "31.12.2023", "", "2024年2月1日"]);
        let found = holds(&condition("from = \"2024-01-01\""), &days).unwrap();
        assert_eq!(found, [true, false, false, true]);
        let found = holds(&condition("is-not = \"I10\""), &codes).unwrap();
        assert_eq!(found, [true, true, false, false, true], "a missing value satisfies nothing");
    }

    #[test]
    fn groups_have_an_order_and_spellings_are_one() {
        let ages = Column::of(["70", "3", "", "18", "64"]);
        let by = Group { column: "age".into(), bands: vec![18.0, 65.0], ..Group::default() };
        let found = groups(&by, &ages);
        assert_eq!(found.names, ["<18", "18-<65", ">=65", ""]);
        assert_eq!(found.of_label, [2, 0, 3, 1, 1]);
        let by = |first, period| Group { column: "c".into(), first, period, ..Group::default() };
        let sexes = groups(&by(None, None), &Column::of(["男", "女", "男 ", "不详"]));
        assert_eq!((sexes.names.len(), sexes.of_label[0]), (3, sexes.of_label[2]));
        let codes = groups(&by(Some(3), None), &Column::of(["E11.9", "E11.2", "I10"]));
        assert_eq!(codes.names, ["E11", "I10"]);
        let listed = Group { values: vec!["I10".into(), "E11".into()], ..by(Some(3), None) };
        let codes = groups(&listed, &Column::of(["e11.9", "", "C34", "I10"]));
        assert_eq!(codes.names, ["I10", "E11", OTHER, ""]);
        assert_eq!(codes.of_label, [1, 3, 2, 0]);
        let days = Column::of(["2024-01-31", "2023-02-01"]);
        assert_eq!(groups(&by(None, Some(Period::Month)), &days).names, ["2023-02", "2024-01"]);
    }
}
