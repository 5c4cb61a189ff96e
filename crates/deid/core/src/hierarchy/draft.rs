//! Drafts a first hierarchy for a column, for a person to read and change.
//!
//! The kind of the column decides which builders may fit, and the values decide which one does. A
//! builder fits if it can read at least 95 of 100 distinct values. The other values get the label
//! `*` from the first level. Levels that merge no labels are left out. The draft depends only on
//! the kind, the values and the day for which ages are computed.

use medveil_identifiers::decimal::Decimal;

use super::age::Age;
use super::dates::{Dates, Period, Span};
use super::division::Division;
use super::flat::Flat;
use super::icd10::Icd10;
use super::intervals::Intervals;
use super::ordering::Ordering;
use super::prefix::Prefix;
use super::{Hierarchy, HierarchySpec, ROOT};
use crate::code::calendar::{Date, Order};
use crate::code::{postcode, zip3};
use crate::input::value::DateFormat;
use crate::kind::Kind;
use crate::parameter::FIRST_DAY;

/// Drafts the hierarchy of a column. `values` are its distinct values. Without values, the kind
/// alone decides.
///
/// If nothing else fits, the draft is `flat`. It names no day for ages, so a plan can keep it for
/// years.
pub fn draft(kind: Option<Kind>, values: &[&str]) -> HierarchySpec {
    draft_at(kind, values, FIRST_DAY)
}

/// Like [`draft`], for one run that computes ages for `day`.
pub fn draft_at(kind: Option<Kind>, values: &[&str], day: Date) -> HierarchySpec {
    pruned(draft_all_levels(kind, values, day))
}

/// Like [`draft_at`]. `03/04/2024` is read in the `declared` order, or else like the other values.
pub fn draft_in_order(
    kind: Option<Kind>,
    values: &[&str],
    day: Date,
    declared: Order,
) -> HierarchySpec {
    let order = DateFormat::infer(values, declared).order().unwrap_or_default();
    pruned(best_fit(kind, values, day, order))
}

fn pruned((mut spec, hierarchy): (HierarchySpec, Option<Hierarchy>)) -> HierarchySpec {
    if let Some(hierarchy) = hierarchy {
        prune(&mut spec, &hierarchy);
    }
    spec
}

/// The draft with the levels that merge no labels, and its hierarchy if one was built.
pub fn draft_all_levels(
    kind: Option<Kind>,
    values: &[&str],
    day: Date,
) -> (HierarchySpec, Option<Hierarchy>) {
    best_fit(kind, values, day, Order::Undeclared)
}

fn best_fit(
    kind: Option<Kind>,
    values: &[&str],
    day: Date,
    order: Order,
) -> (HierarchySpec, Option<Hierarchy>) {
    let values: Vec<&str> =
        values.iter().copied().filter(|value| !value.trim().is_empty()).collect();
    let ordered = |candidate| match candidate {
        HierarchySpec::Dates(spec) => HierarchySpec::Dates(Dates { order, ..spec }),
        other => other,
    };
    candidates(kind, &values)
        .into_iter()
        .map(ordered)
        .find_map(|candidate| fit(candidate.at(day), &values))
        .unwrap_or((HierarchySpec::Flat(Flat {}), None))
}

/// Whether a label is above a value in the `given` hierarchy, or else in a draft for some column
/// with that value.
pub fn is_ancestor(
    given: Option<&HierarchySpec>,
    kind: Option<Kind>,
    value: &str,
    label: &str,
    day: Date,
) -> bool {
    let has_label = |spec: HierarchySpec| {
        let built = spec.at(day).build(&[value], None);
        built.is_ok_and(|built| {
            built.code(value).is_some_and(|code| built.row(code).any(|above| above == label))
        })
    };
    let specs = given.map_or_else(|| candidates(kind, &[value]), |spec| vec![spec.clone()]);
    // The length of a mask and the bounds of a drafted group depend on the column's other values.
    specs.into_iter().any(has_label)
        || label.ends_with('*') && value.trim().starts_with(label.trim_end_matches('*'))
        || given.is_none() && is_in_group(value, label) == Some(true)
}

/// Whether a value is in a range of levels of education, or in an interval of numbers.
fn is_in_group(value: &str, label: &str) -> Option<bool> {
    if let Some((first, last)) = label.split_once(" - ") {
        return Some((rank(first)?..=rank(last)?).contains(&rank(value)?));
    }
    let number = |text: &str| text.trim_matches([' ', '=', ')', ']']).parse::<f64>().ok();
    let value = number(value)?;
    Some(match label.split_at_checked(1)? {
        ("<", high) => value <= number(high)?,
        (">", low) => value >= number(low)?,
        ("[", bounds) => {
            let (low, high) = bounds.split_once(',')?;
            (number(low)?..=number(high)?).contains(&value)
        }
        _ => false,
    })
}

/// The hierarchies that may fit the kind, the best first.
fn candidates(kind: Option<Kind>, values: &[&str]) -> Vec<HierarchySpec> {
    let division = || HierarchySpec::Division(Division::default());
    let mut all = match kind {
        Some(Kind::Age) => vec![HierarchySpec::Age(Age::default())],
        // As in the built-in plans: 45 CFR 164.514(b)(2)(i)(C).
        Some(Kind::BirthDate) => vec![dates(values, Some(90))],
        Some(Kind::EventDate) => vec![dates(values, None)],
        Some(Kind::Geography | Kind::DivisionCode | Kind::Address) => vec![division()],
        Some(Kind::Postcode) => postcodes(values),
        Some(Kind::DiagnosisCode) => vec![HierarchySpec::Icd10(Icd10::default())],
        Some(Kind::Education) => education(values).into_iter().collect(),
        // These kinds may have an order, but only a person knows it.
        Some(
            Kind::Sex
            | Kind::Ethnicity
            | Kind::Nationality
            | Kind::MaritalStatus
            | Kind::Occupation
            | Kind::Employer,
        ) => Vec::new(),
        _ if values.is_empty() => Vec::new(),
        _ => vec![dates(values, None), HierarchySpec::Icd10(Icd10::default()), division()],
    };
    // Other columns of numbers get intervals. A few different numbers are codes of categories, and
    // their order means nothing.
    const CATEGORIES: usize = 8;
    let measured = matches!(
        kind,
        Some(Kind::Age | Kind::LaboratoryValue | Kind::Amount | Kind::Measure) | None
    );
    if measured && values.len() > CATEGORIES {
        all.extend(intervals(values));
    }
    all
}

/// Returns the candidate if it can read enough of the values.
fn fit(
    mut candidate: HierarchySpec,
    values: &[&str],
) -> Option<(HierarchySpec, Option<Hierarchy>)> {
    if values.is_empty() {
        return Some((candidate, None));
    }
    // With many values, a sample is tested first, so that a wrong builder costs little. The sample
    // may have one unreadable value in ten. The full test decides.
    if values.len() > 2 * LOOK {
        let some: Vec<&str> = values.iter().copied().step_by(values.len() / LOOK).collect();
        let read = |value: &&str| candidate.build(&[value], None).is_ok();
        if some.iter().filter(|value| !read(value)).count() * 10 > some.len() {
            return None;
        }
    }
    let mut hierarchy = candidate.build(values, None).ok();
    if hierarchy.is_none() {
        candidate.set_other(ROOT.to_owned());
        let built = candidate.build(values, None).ok().filter(|built| built.levels() > 2)?;
        let unread = built.labels(1).iter().position(|label| &**label == ROOT);
        let unread = unread.map_or(0, |code| built.leaves(1)[code] as usize);
        if unread * 20 > values.len() {
            return None;
        }
        hierarchy = Some(built);
    }
    Some((candidate, hierarchy))
}

/// The size of the sample.
const LOOK: usize = 1_000;

/// Removes levels that merge no labels.
fn prune(spec: &mut HierarchySpec, hierarchy: &Hierarchy) {
    // The number of labels at the last level that is kept.
    let mut below = hierarchy.values();
    let mut useful = Vec::with_capacity(hierarchy.levels());
    for level in 1..hierarchy.levels().saturating_sub(1) {
        let labels = hierarchy.labels(level).len();
        useful.push(labels < below && labels > 1);
        below = labels;
    }
    if !useful.contains(&true) {
        // No level merges any values, for example if there is only one. Then the widest level is as
        // good as any.
        if let Some(last) = useful.last_mut() {
            *last = true;
        }
    }
    fn retain_useful<T>(levels: &mut Vec<T>, useful: &[bool]) {
        let mut useful = useful.iter();
        levels.retain(|_| *useful.next().unwrap_or(&true));
    }
    match spec {
        HierarchySpec::Dates(spec) => retain_useful(&mut spec.levels, &useful),
        HierarchySpec::Division(spec) => retain_useful(&mut spec.levels, &useful),
        HierarchySpec::Prefix(spec) => retain_useful(&mut spec.levels, &useful),
        HierarchySpec::Icd10(spec) => retain_useful(&mut spec.levels, &useful),
        _ => {}
    }
}

fn dates(values: &[&str], top: Option<u8>) -> HierarchySpec {
    let mut spec = Dates { top, ..Dates::default() };
    let timed =
        |value: &&str| Span::read(value.trim(), Order::Undeclared).is_some_and(|span| span.timed);
    if values.iter().any(timed) {
        spec.levels.insert(0, Period::Day);
    }
    HierarchySpec::Dates(spec)
}

fn postcodes(values: &[&str]) -> Vec<HierarchySpec> {
    let prefix = |levels: &[u32], zip| {
        let levels = levels.to_vec();
        HierarchySpec::Prefix(Prefix { levels, mask: '*', length: None, zip, other: None })
    };
    let share =
        |is: &dyn Fn(&str) -> bool| values.iter().filter(|value| is(value.trim())).count() * 20;
    if values.is_empty() || share(&|value| postcode::province(value).is_some()) >= values.len() * 19
    {
        return vec![prefix(&[4, 3, 2], false)];
    }
    if share(&|value| zip3::prefix(&zip3::with_leading_zero(value)).is_some()) >= values.len() * 19
    {
        return vec![prefix(&[3], true)];
    }
    let shortest =
        values.iter().map(|value| value.trim().chars().count()).min().unwrap_or(0) as u32;
    let levels: Vec<u32> = (1..shortest.min(8)).rev().collect();
    if levels.is_empty() { Vec::new() } else { vec![prefix(&levels, false)] }
}

/// Levels of education from low to high. They are those of GB/T 4658 with the words that hospitals
/// use, those of the US census (the Adult data set), and common English ones. The words in one line
/// mean the same level.
const EDUCATION: &[&[&str]] = &[
    &["学龄前", "preschool", "kindergarten"],
    &["文盲", "半文盲", "文盲或半文盲", "illiterate", "no education"],
    &["1st 4th"],
    &["小学", "5th 6th", "elementary school", "primary school", "primary"],
    &["7th 8th"],
    &["初中", "初级中学", "middle school"],
    &["9th"],
    &["10th"],
    &["11th"],
    &["12th"],
    &["技校", "中技", "vocational"],
    &["职高"],
    &["中专", "中等专科"],
    &[
        "高中",
        "普通高级中学",
        "hs grad",
        "high school",
        "high school graduate",
        "secondary school",
        "secondary",
    ],
    &["some college"],
    &["大专", "专科", "大学专科", "专科教育", "assoc voc"],
    &["assoc acdm", "associate", "associate degree", "college"],
    &[
        "本科",
        "大学本科",
        "大学",
        "bachelors",
        "bachelor",
        "bachelor's degree",
        "bachelor degree",
        "university",
    ],
    &["硕士", "硕士研究生", "研究生", "masters", "master", "master's degree", "graduate school"],
    &["prof school"],
    &["博士", "博士研究生", "doctorate", "phd"],
];

/// The position of a level in [`EDUCATION`].
fn rank(value: &str) -> Option<usize> {
    let word = value.trim().replace(['-', '_'], " ").to_lowercase();
    EDUCATION.iter().position(|level| level.contains(&word.as_str()))
}

/// The order of the occurring levels of education, if all are known.
fn education(values: &[&str]) -> Option<HierarchySpec> {
    let mut ranked: Vec<(usize, &str)> =
        values.iter().map(|value| Some((rank(value)?, value.trim()))).collect::<Option<_>>()?;
    ranked.sort_unstable();
    ranked.dedup();
    let groups = match ranked.len() {
        0..=2 => return None,
        3..=4 => vec![2],
        5..=8 => vec![2, 4],
        _ => vec![2, 4, 8],
    };
    let values = ranked.into_iter().map(|(_, value)| value.to_owned()).collect();
    Some(HierarchySpec::Ordering(Ordering { values, groups, other: None }))
}

/// Intervals for numbers. There are about twenty at the finest level, between the first and the
/// last percent of the values. The ends are open. Wider levels follow in steps of 1, 2 and 5.
fn intervals(values: &[&str]) -> Option<HierarchySpec> {
    let mut numbers: Vec<Decimal> = values
        .iter()
        .filter_map(|value| Decimal::read(value.trim()).ok())
        .map(Decimal::trimmed)
        .collect();
    if numbers.len() * 20 < values.len() * 19 {
        return None;
    }
    let scale = numbers.iter().map(|number| number.scale).max()?;
    let mut units: Vec<i128> =
        numbers.drain(..).map(|number| number.at_scale(scale)).collect::<Result<_, _>>().ok()?;
    units.sort_unstable();
    let (first, last) = (units[units.len() / 100], units[units.len() - 1 - units.len() / 100]);
    let range = last.checked_sub(first).filter(|range| *range > 0)?;
    // The first width is the smallest of 1, 2, 5, 10, 20, … that is at least a twentieth of the
    // range.
    let mut widths = vec![nice_step(range / 20 + i128::from(range % 20 > 0))?];
    while let Some(width) = widths.last().copied().filter(|width| *width * 4 < range) {
        // After 2, the next multiple in the series is 10. The others are followed by twice or five
        // times their value.
        let leading = width / 10i128.pow(width.ilog10());
        widths.push(width * if leading == 5 { 2 } else { 5 });
    }
    let number = |units: i128| -> Option<serde_json::Number> {
        let decimal = Decimal { mantissa: units, scale }.trimmed();
        // The number is read from text, so that a tenth is exact.
        let text = decimal.to_string();
        serde_json::from_str(&text).ok().filter(|number| {
            crate::parameter::decimal_setting("", number)
                .is_ok_and(|again| again.compare(decimal).is_ok_and(|o| o.is_eq()))
        })
    };
    let finest = widths[0];
    let spec = Intervals {
        widths: widths.iter().map(|width| number(*width)).collect::<Option<_>>()?,
        origin: Some(0.into()),
        bottom: Some(number(first.div_euclid(finest) * finest)?),
        top: Some(number((last.div_euclid(finest) + 1) * finest)?),
        ..Intervals::default()
    };
    Some(HierarchySpec::Intervals(spec))
}

/// The smallest of 1, 2, 5, 10, 20, 50, … that is not below `least`.
fn nice_step(least: i128) -> Option<i128> {
    let mut power = 1i128;
    loop {
        for step in [1, 2, 5] {
            let step = power.checked_mul(step)?;
            if step >= least {
                return Some(step);
            }
        }
        power = power.checked_mul(10)?;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;

    fn drafted(kind: Kind, values: &[&str]) -> Value {
        draft(Some(kind), values).to_json()
    }

    #[test]
    fn the_kind_alone_gives_a_draft() {
        for (kind, expected) in [
            (Kind::Age, json!("age")),
            (Kind::BirthDate, json!({ "dates": { "top": 90 } })),
            (Kind::EventDate, json!("dates")),
            (Kind::Geography, json!("division")),
            (Kind::Postcode, json!({ "prefix": { "levels": [4, 3, 2] } })),
            (Kind::DiagnosisCode, json!("icd-10")),
            (Kind::Sex, json!("flat")),
            (Kind::Education, json!("flat")),
            (Kind::LaboratoryValue, json!("flat")),
        ] {
            assert_eq!(drafted(kind, &[]), expected, "{kind}");
        }
    }

    #[test]
    fn the_values_decide_between_readings() {
        assert_eq!(
            drafted(Kind::Postcode, &["02139", "90210", "10001"]),
            json!({ "prefix": { "levels": [3], "zip": true } })
        );
        assert_eq!(drafted(Kind::Geography, &["Boston", "Paris", "Rome"]), json!("flat"));
        assert_eq!(
            drafted(
                Kind::EventDate,
                &["2023-01-02 10:11", "2023-01-02 11:00", "2023-02-01", "2024-01-01", "2031-01-01"]
            ),
            json!({ "dates": { "levels": ["day", "quarter", "5-years"] } })
        );
    }

    #[test]
    fn levels_that_join_nothing_are_left_out() {
        let births: Vec<String> = (1950..2000).map(|year| year.to_string()).collect();
        let births: Vec<&str> = births.iter().map(String::as_str).collect();
        assert_eq!(
            drafted(Kind::BirthDate, &births),
            json!({ "dates": { "levels": ["5-years", "decade"], "top": 90 } })
        );
        let prefectures = ["江苏省南京市", "江苏省苏州市", "浙江省杭州市", "四川省成都市"];
        assert_eq!(
            drafted(Kind::Geography, &prefectures),
            json!({ "division": { "levels": ["province", "region"] } })
        );
        assert_eq!(
            drafted(Kind::BirthDate, &["1950"]),
            json!({ "dates": { "levels": ["decade"], "top": 90 } })
        );
    }

    #[test]
    fn a_few_values_that_cannot_be_read_are_suppressed_and_many_refute_the_draft() {
        let mut ages: Vec<String> = (0..60).map(|age| age.to_string()).collect();
        ages.push("unknown".into());
        let values: Vec<&str> = ages.iter().map(String::as_str).collect();
        assert_eq!(drafted(Kind::Age, &values), json!({ "age": { "other": "*" } }));
        assert_eq!(drafted(Kind::Age, &["adult", "child", "34"]), json!("flat"));
    }

    #[test]
    fn levels_of_education_have_their_order() {
        assert_eq!(
            drafted(Kind::Education, &["本科", "小学", "初中", "博士", "高中"]),
            json!({ "ordering": { "values": ["小学", "初中", "高中", "本科", "博士"], "groups":
                [2, 4] } })
        );
        assert_eq!(
            drafted(Kind::Education, &["HS-grad", "Bachelors", "9th"]),
            json!({ "ordering": { "values": ["9th", "HS-grad", "Bachelors"] } })
        );
        assert_eq!(drafted(Kind::Education, &["HS-grad", "Bachelors", "other"]), json!("flat"));
    }

    #[test]
    fn numbers_get_round_intervals_with_open_ends() {
        let values: Vec<String> =
            (0..1_000).map(|n| format!("{}.{}", 35 + n % 7, n / 7 % 10)).collect();
        let values: Vec<&str> = values.iter().map(String::as_str).collect();
        let mut distinct = values.clone();
        distinct.sort_unstable();
        distinct.dedup();
        assert_eq!(
            draft(None, &distinct).to_json(),
            json!({ "intervals": { "widths": [0.5, 1, 5], "origin": 0, "bottom": 35, "top": 42 } })
        );
        let codes = ["1", "2", "3"];
        assert_eq!(draft(None, &codes).to_json(), json!("flat"), "few numbers are codes");
    }

    #[test]
    fn columns_of_no_kind_are_tried_as_dates_codes_and_divisions() {
        assert_eq!(draft(None, &["2023-05-06", "2023-05-07"]).method().name, "dates");
        assert_eq!(draft(None, &["E11.9", "E11.8", "I10"]).method().name, "icd-10");
        assert_eq!(draft(None, &["南京市", "杭州市", "苏州市"]).method().name, "division");
        assert_eq!(draft(None, &["a", "b"]).to_json(), json!("flat"));
    }

    proptest! {
        #[test]
        fn a_draft_is_a_hierarchy_of_its_values(
            kind in proptest::option::of(proptest::sample::select(Kind::ALL)),
            values in proptest::collection::btree_set(
                prop_oneof!["[0-9]{1,3}(\\.[0-9]{1,2})?", "[12][0-9]{3}-[01][0-9]-[0-3][0-9]",
                    "[1-9][0-9]{5}", "[A-Z][0-9]{2}", "\\PC{0,5}", "[0-9]{1,18}"],
                0..60,
            ),
        ) {
            let values: Vec<&str> = values.iter().map(String::as_str).collect();
            let spec = draft(kind, &values);
            prop_assert_eq!(&HierarchySpec::from_json(spec.to_json()).map_err(|error|
                TestCaseError::fail(error.to_string()))?, &spec);
            if !values.is_empty() {
                let hierarchy = spec.build(&values, None).map_err(|error|
                    TestCaseError::fail(error.to_string()))?;
                prop_assert!(hierarchy.has_root());
            }
        }
    }
}
