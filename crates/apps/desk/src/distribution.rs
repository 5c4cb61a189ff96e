//! The distribution of a column before and after, as paired bars.

use std::collections::BTreeMap;

use maud::{Html, html};
use medveil_identifiers::kind::{Class, Kind};
use medveil_web::Look;

use crate::parts::shortened;

/// The most values that get a bar of their own, besides the ranges.
const VALUES: usize = 8;

/// What a pair of bars counts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Bin {
    /// The number of the range on the [`Scale`].
    Range(i64),
    Value(String),
    Other,
    Empty,
}

/// Ranges of equal width. The first and the last are open.
struct Scale {
    width: f64,
    first: i64,
    last: i64,
    is_of_years: bool,
}

/// The share of the rows in each bin, before and after.
pub(crate) struct Distribution {
    scale: Option<Scale>,
    shares: BTreeMap<Bin, [f64; 2]>,
}

impl Distribution {
    pub(crate) fn new(kind: Option<Kind>, before: &[&str], after: &[&str]) -> Self {
        let scale = Scale::new(kind, before);
        let mut counts: BTreeMap<Bin, [usize; 2]> = BTreeMap::new();
        for (side, values) in [before, after].into_iter().enumerate() {
            for value in values.iter().map(|value| value.trim()) {
                let bin = match scale.as_ref().and_then(|scale| scale.range(value)) {
                    Some(range) => Bin::Range(range),
                    None if value.is_empty() => Bin::Empty,
                    None => Bin::Value(value.to_owned()),
                };
                counts.entry(bin).or_default()[side] += 1;
            }
        }
        let mut bins = Vec::from_iter(counts);
        bins.sort_by_key(|(_, [before, after])| std::cmp::Reverse(*before.max(after)));
        let (mut merged, mut values) = (BTreeMap::<Bin, [usize; 2]>::new(), 0);
        for (bin, [before, after]) in bins {
            let is_value = matches!(bin, Bin::Value(_));
            values += usize::from(is_value);
            let sums = merged.entry(if is_value && values > VALUES { Bin::Other } else { bin });
            let sums = sums.or_default();
            *sums = [sums[0] + before, sums[1] + after];
        }
        let share = |count: usize, of: &[&str]| count as f64 / of.len().max(1) as f64;
        let shares = merged
            .into_iter()
            .map(|(bin, [old, new])| (bin, [share(old, before), share(new, after)]));
        Distribution { scale, shares: shares.collect() }
    }

    /// The chart. Its label has the same figures as text.
    pub(crate) fn figure(&self, look: &Look, column: &str) -> Html {
        const ROW: usize = 28;
        let top = self.shares.values().flatten().copied().fold(0.01, f64::max);
        let rows: Vec<_> =
            self.shares.iter().map(|(bin, all)| (self.label(look, bin), all)).collect();
        html! { figure {
            figcaption { strong .name { bdi { (column) } } }
            svg viewBox={ "0 0 320 " (rows.len() * ROW) } role="img" aria-label=(self.text(look)) {
                @for (row, (label, shares)) in rows.iter().enumerate() {
                    text x="114" y=(row * ROW + 17) text-anchor="end" { (shortened(label, 15)) }
                    @for (side, share) in shares.iter().enumerate() {
                        @let (y, width) = (row * ROW + side * 12 + 2, (155.0 * share / top).ceil());
                        rect class=(["thing", "bar"][side]) x="120" y=(y)
                            width=(width) height="10" {}
                        text .remark x=(width + 124.0) y=(y + 9) { (percent(*share)) }
                    }
                }
            }
        } }
    }

    /// A low chart of upright bars, for a card.
    pub(crate) fn columns(&self, look: &Look) -> Html {
        let top = self.shares.values().flatten().copied().fold(0.01, f64::max);
        html! { div .histogram role="img" aria-label=(self.text(look)) {
            @for (bin, shares) in &self.shares { div title=(self.describe(look, bin)) {
                svg viewBox="0 0 20 100" preserveAspectRatio="none" {
                    @for (side, share) in shares.iter().enumerate() {
                        @let height = (100.0 * share / top).ceil();
                        rect .bar.pale[side == 0] x=(side * 10) y=(100.0 - height) width="9"
                            height=(height) {}
                    }
                }
                bdi { (self.label(look, bin)) }
            } }
        } }
    }

    fn text(&self, look: &Look) -> String {
        Vec::from_iter(self.shares.keys().map(|bin| self.describe(look, bin))).join("; ")
    }

    fn describe(&self, look: &Look, bin: &Bin) -> String {
        let [before, after] = self.shares[bin].map(percent);
        format!("{}: {before} → {after}", self.label(look, bin))
    }

    fn label(&self, look: &Look, bin: &Bin) -> String {
        match (bin, &self.scale) {
            (Bin::Range(range), Some(scale)) => scale.label(*range),
            (Bin::Value(value), _) if value == "*" => look.say("(hidden)", "（隐去）").to_owned(),
            (Bin::Value(value), _) => value.clone(),
            (Bin::Empty, _) => look.say("(empty)", "（空）").to_owned(),
            _ => look.say("(others)", "（其他）").to_owned(),
        }
    }
}

impl Scale {
    /// About six ranges with round bounds; `None` for codes, texts and columns with few values.
    fn new(kind: Option<Kind>, values: &[&str]) -> Option<Scale> {
        let is_of_years = matches!(kind, Some(Kind::BirthDate | Kind::EventDate));
        let is_code = kind.is_some_and(|kind| {
            kind.class() == Class::QuasiIdentifier && !matches!(kind, Kind::Age | Kind::Amount)
        });
        let present = values.iter().map(|value| value.trim()).filter(|value| !value.is_empty());
        let mut numbers: Vec<f64> =
            present.clone().filter_map(|value| number(value, is_of_years)).collect();
        numbers.sort_by(f64::total_cmp);
        let has_many = numbers.chunk_by(|one, next| one == next).count() > VALUES;
        let is_numeric = !numbers.is_empty() && numbers.len() * 10 >= present.count() * 9;
        if !is_numeric || !is_of_years && (is_code || !has_many) {
            return None;
        }
        // A few extreme values must not squeeze all others into one range.
        let margin = numbers.len() / 20;
        let (low, high) = (numbers[margin], numbers[numbers.len() - 1 - margin]);
        let least = if is_of_years || high == low { 1.0 } else { 0.001 };
        let rough = ((high - low) / 7.0).max(least);
        let unit = 10_f64.powf(rough.log10().floor());
        let width = [1.0, 2.0, 5.0, 10.0]
            .map(|step| step * unit)
            .into_iter()
            .find(|width| *width >= rough)?;
        let range = |number: f64| (number / width).floor() as i64;
        let (first, last) = (range(low).saturating_sub(1), range(high).saturating_add(1));
        Some(Scale { width, first, last, is_of_years })
    }

    fn range(&self, value: &str) -> Option<i64> {
        let range = (number(value, self.is_of_years)? / self.width + 1e-9).floor() as i64;
        Some(range.clamp(self.first, self.last))
    }

    fn label(&self, range: i64) -> String {
        let bound = |range: i64| (range as f64 * self.width * 1e6).round() / 1e6;
        let (from, to) = (bound(range), bound(range.saturating_add(1)));
        match range {
            _ if range == self.first => format!("< {to}"),
            _ if range == self.last => format!("≥ {from}"),
            _ if self.is_of_years && to - from < 2.0 => from.to_string(),
            _ if self.is_of_years => format!("{from}–{}", to - 1.0),
            _ => format!("{from}–{to}"),
        }
    }
}

fn percent(share: f64) -> String {
    format!("{} %", medveil_report::percentage(share, 0))
}

/// The number in a cell, or the year of its date. A band counts as its midpoint, and an open one
/// such as `90+` as its bound.
fn number(value: &str, is_of_years: bool) -> Option<f64> {
    if is_of_years {
        let groups = value.split(|letter: char| !letter.is_ascii_digit());
        let years = groups.filter_map(|digits| digits.get(..4)?.parse::<f64>().ok());
        let mut years = years.filter(|year| (1850.0..2200.0).contains(year));
        let first = years.next()?;
        // A time of day may look like a year, but a band is short.
        return Some(f64::midpoint(
            first,
            years.next().filter(|_| value.len() < 10).unwrap_or(first),
        ));
    }
    let parse = |text: &str| text.parse().ok().filter(|number: &f64| number.is_finite());
    parse(value.trim_end_matches('+')).or_else(|| {
        let (low, high) = value.split_once('-')?;
        Some(f64::midpoint(parse(low)?, parse(high)?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_bands_share_their_ranges() {
        let ages: Vec<String> = (20..80).map(|age| age.to_string()).collect();
        let before: Vec<&str> = ages.iter().map(String::as_str).collect();
        let found = Distribution::new(Some(Kind::Age), &before, &["25", "27", "60-79", ""]);
        assert_eq!(found.scale.as_ref().unwrap().label(2), "20–30");
        assert_eq!(found.shares[&Bin::Range(2)], [10.0 / 60.0, 0.5]);
        assert_eq!(found.shares[&Bin::Range(6)], [10.0 / 60.0, 0.25]);
        assert_eq!(found.shares[&Bin::Empty], [0.0, 0.25]);
    }

    #[test]
    fn rare_values_are_counted_together() {
        let codes: Vec<String> = (0..100).map(|code| format!("c{code}")).collect();
        let before: Vec<&str> = codes.iter().map(String::as_str).collect();
        let found = Distribution::new(None, &before, &[]);
        assert_eq!((found.shares.len(), found.shares[&Bin::Other]), (VALUES + 1, [0.92, 0.0]));
    }
}
