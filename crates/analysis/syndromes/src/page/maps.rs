//! A map of the districts for each syndrome. The table below has the same numbers.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Html, html};
use medveil_report::html::{name, say};

use super::chart::figure;
use super::sections::{syndrome, weeks};
use crate::map::{Area, Map};
use crate::watch::{Found, Watch};

/// The most maps of a page, and the most districts that are named as missing on them.
const MAPS: usize = 8;
const NAMED: usize = 10;

/// The number of shades for districts with cases.
const SHADES: f64 = 4.0;

pub(super) fn maps(map: &Map, watch: &Watch, found: &[Found<'_>]) -> Html {
    let mut cases: BTreeMap<&str, BTreeMap<&str, f64>> = BTreeMap::new();
    for series in &watch.series {
        let cell = &series.cell;
        cases.entry(&cell.syndrome).or_default().insert(&cell.district, weeks(series).0);
    }
    let drawn: BTreeSet<&String> = map.areas.iter().flat_map(|area| &area.names).collect();
    let districts = watch.series.iter().map(|series| &series.cell.district);
    let missing: BTreeSet<&String> = districts.filter(|it| !drawn.contains(it)).collect();
    let signals = |of: &str| -> BTreeSet<&str> {
        let found = found.iter().filter(|found| found.cell.syndrome == of);
        found.map(|found| found.cell.district.as_str()).collect()
    };
    let mut order: Vec<_> = cases.iter().map(|(of, cases)| (*of, cases, signals(of))).collect();
    order.sort_by_key(|(.., signals)| signals.is_empty());
    html! { @if !order.is_empty() {
        h2 { (say("Maps", "地图")) }
        p .note { (say(
            "The stronger the colour of a district, the more cases it had in the last seven days. \
             These are counts, not rates. ▲ marks a signal.",
            "颜色越浓，最近七天的病例越多。此为病例数，并非发病率。▲ 表示有信号。",
        )) }
        svg .outlines aria-hidden="true" { defs {
            @for (at, area) in map.areas.iter().enumerate() {
                path id={ "area-" (at) } d=(area.path) {}
            }
        } }
        div .charts { @for (at, (of, cases, signals)) in order.iter().take(MAPS).enumerate() {
            figure {
                h3 id={ "map-" (at) } { (syndrome(of)) }
                (one(map, at, cases, signals))
            }
        } }
        @if !missing.is_empty() { p .note {
            (say(
                &format!("Not on the map ({}):", missing.len()),
                &format!("不在地图上（{}）：", missing.len())
            ))
            @for district in missing.iter().take(NAMED) { " " (name(district)) }
        } }
    } }
}

fn one(map: &Map, number: usize, cases: &BTreeMap<&str, f64>, signals: &BTreeSet<&str>) -> Html {
    let of = |area: &Area| area.names.iter().find_map(|name| cases.get_key_value(name.as_str()));
    let most = map.areas.iter().filter_map(of).map(|(_, cases)| *cases).fold(1.0, f64::max);
    let view = format!("-5 -5 {:.0} {:.0}", map.size.0 + 10.0, map.size.1 + 10.0);
    html! {
        svg .map viewBox=(view) role="img" aria-labelledby={ "map-" (number) } {
            @for (at, area) in map.areas.iter().enumerate() {
                @let (name, count) = of(area).map_or(
                    (area.names[0].as_str(), 0.0), |it| (*it.0, *it.1)
                );
                use href={ "#area-" (at) } class={ "shade-" ((SHADES * count / most).ceil()) } {
                    title { (name) ": " (figure(count)) }
                }
            }
            // After all areas, so that none covers a mark.
            @for area in map.areas.iter().filter(
                |area| of(area).is_some_and(|it| signals.contains(it.0))
            ) {
                text x=(area.middle.0.round()) y=(area.middle.1.round()) { "▲" }
            }
        }
        figcaption { (say("Most cases: ", "最多病例数：")) (figure(most)) }
    }
}
