//! Drafts decimal marks, date orders and the units of ages.
//!
//! The evidence is a sample of each column's distinct values, which the order of the rows does not
//! change. Where it is clear, it beats the dictionary: the next export may come from another
//! computer. Where it is not, the dictionary decides.

use medveil_identifiers::code::calendar::Orders;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::number::Mark;
use medveil_schema::text::units_per_year;
use medveil_schema::variables::Notation;

use crate::draft::Draft;
use crate::profile::ColumnProfile;

/// The notation that each column's values show.
pub(crate) fn shown_by(profiles: &[ColumnProfile]) -> Vec<Option<Notation>> {
    // A decimal point goes without saying, unless some number could be read in another way.
    let is_open = |text: &str| {
        text.contains([',', '.'])
            && text.bytes().all(|byte| byte.is_ascii_digit() || b",.-".contains(&byte))
            && Mark::of(text) != Mark::Point
    };
    let needs_point = profiles.iter().flat_map(numeric_texts).any(is_open);
    let is_needed = |found: &Notation| needs_point || *found != Notation::Decimal(Mark::Point);
    profiles.iter().map(|profile| of_column(profile).filter(is_needed)).collect()
}

pub(crate) fn complete(draft: &mut Draft, shown: Vec<Option<Notation>>) {
    for (at, shown) in shown.into_iter().enumerate() {
        let found = units(draft, at).or(shown);
        let field = &mut draft.fields[at];
        let notation = &mut field.verdict.column.notation;
        if notation.as_ref().is_none_or(Notation::is_spelling) {
            let correction = notation.as_ref().and_then(|_| of_column(&field.glimpse));
            *notation = found.or(correction).or(notation.take());
        }
    }
}

fn of_column(profile: &ColumnProfile) -> Option<Notation> {
    if let Some(orders) = numeric_texts(profile).filter_map(Orders::of).reduce(Orders::and) {
        return orders.only().map(Notation::Order);
    }
    let mut marks = numeric_texts(profile).map(Mark::of).filter(|mark| *mark != Mark::Unknown);
    let first = marks.next()?;
    marks.all(|mark| mark == first).then_some(Notation::Decimal(first))
}

/// How the column with an age's unit writes "years", if its units can be read.
fn units(draft: &Draft, at: usize) -> Option<Notation> {
    let age = Some(&draft.fields[at].verdict.column).filter(|it| it.kind == Some(Kind::Age))?;
    let unit = draft.position(age.unit.as_ref()?).filter(|unit| *unit != at)?;
    let values = &draft.fields[unit].glimpse;
    values.texts().find_map(units_per_year)?;
    let years = values.values.entries.values().filter(|(it, _)| units_per_year(it) == Some(1.0));
    let usual = years.max_by_key(|(text, count)| (count, text)).map(|(text, _)| text.as_str());
    let fallback = if values.all(str::is_ascii) { "years" } else { "岁" };
    Some(Notation::Units(vec![(usual.unwrap_or(fallback).to_owned(), "years".to_owned())]))
}

fn numeric_texts(profile: &ColumnProfile) -> impl Iterator<Item = &str> {
    profile.texts().filter(|text| text.bytes().take(3).any(|byte| byte.is_ascii_digit()))
}
