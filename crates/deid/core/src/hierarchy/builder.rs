//! Builds a hierarchy from values. All builders share this module.

use medveil_anonymity::hierarchy::Assembly;
use medveil_errors::Coded;
use medveil_identifiers::decimal::DecimalError;

use super::file::FileError;
use super::{Hierarchy, HierarchyError};
use crate::parameter::ParameterError;
use crate::refusal::Refusal;

/// The label at the last level of a built hierarchy, which covers everything. ARX and this product
/// also write it for a suppressed value.
pub const ROOT: &str = "*";

/// The labels of a value at each level.
pub(super) trait LabelBuilder {
    /// The number of levels between the values and the root.
    fn steps(&self) -> usize;

    /// Appends the label of `value` at each of these levels, the finest first. `value` is not
    /// empty, and has no space around it.
    ///
    /// A hierarchy is monotone. So the label at one level must determine those at all higher
    /// levels, for every value.
    fn append_labels(&self, value: &str, labels: &mut Vec<String>) -> Result<(), Reason>;
}

/// The reason why a hierarchy cannot be built.
#[derive(Debug, thiserror::Error, Coded)]
pub enum BuildError {
    /// The builder cannot read a value.
    #[error(
        "value {number} (in the order given): {reason} (hierarchy `{hierarchy}`); to collect such \
         values under one label, set `other` in the hierarchy"
    )]
    #[coded(
        "hierarchy.value",
        "第 {number} 个取值：{reason}（泛化层次 `{hierarchy}`）；如需将此类取值归为一类，\
         请在泛化层次中设置 `other`"
    )]
    Value {
        /// The number of the value, from 1.
        number: usize,
        /// The name of the builder.
        hierarchy: &'static str,
        reason: Reason,
    },
    /// A hierarchy file does not have a value.
    #[error("value {number} (in the order given) is not in the hierarchy file")]
    #[coded("hierarchy.value", "第 {number} 个取值不在泛化层次文件中")]
    Missing {
        /// The number of the value, from 1.
        number: usize,
    },
    /// The settings contradict each other.
    #[error("hierarchy `{hierarchy}`: {error}")]
    #[coded(error, "泛化层次 `{hierarchy}`：{error}")]
    Settings {
        /// The builder.
        hierarchy: &'static str,
        /// The reason.
        error: ParameterError,
    },
    /// A hierarchy file is needed, but files are not available here.
    #[error("a hierarchy file cannot be read here; write the hierarchy into the plan")]
    #[coded("hierarchy.missing", "此处无法读取泛化层次文件；请将泛化层次写入方案")]
    NoFiles,
    /// The hierarchy file cannot be used.
    #[error(transparent)]
    File(#[from] FileError),
    /// The rows are no valid hierarchy: there are no values, or one occurs twice.
    #[error(transparent)]
    Hierarchy(#[from] HierarchyError),
}

/// The reason why a value has no place in a hierarchy. It does not contain the value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum Reason {
    /// The value has an unknown form.
    #[error(transparent)]
    Unreadable(#[from] Refusal),
    /// The number is outside `lower` and `upper`.
    #[error("a number outside `lower` and `upper`")]
    #[coded("hierarchy.value", "数值不在 `lower` 与 `upper` 之间")]
    OutOfBounds,
    /// The interval is not within a single interval of the last level.
    #[error("an interval that spans several intervals of the hierarchy")]
    #[coded("hierarchy.value", "该区间跨越了泛化层次中的多个区间")]
    Across,
    /// The code has another length.
    #[error("{found} characters, but `length` is {expected}")]
    #[coded("hierarchy.value", "有 {found} 个字符，而 `length` 为 {expected}")]
    Length {
        /// The number of characters in the value.
        found: usize,
        /// The number of characters that the hierarchy requires.
        expected: usize,
    },
    /// The value is not in the list.
    #[error("not among the values of the hierarchy")]
    #[coded("hierarchy.value", "不在泛化层次的取值之中")]
    Unlisted,
}

impl From<DecimalError> for Reason {
    fn from(error: DecimalError) -> Reason {
        Refusal::from(error).into()
    }
}

/// Builds the hierarchy of `values`. Row i is for value i.
///
/// An empty value stays empty up to the root, because a missing value must not become another one.
/// A value that the builder refuses gets the label `other` at every level. Without `other`, it is
/// an error.
pub(super) fn build(
    hierarchy: &'static str,
    builder: &dyn LabelBuilder,
    other: Option<&str>,
    values: &[&str],
) -> Result<Hierarchy, BuildError> {
    let steps = builder.steps();
    let mut assembly = Assembly::new();
    let mut labels: Vec<String> = Vec::with_capacity(steps);
    for (at, value) in values.iter().enumerate() {
        labels.clear();
        let text = value.trim();
        if text.is_empty() {
            labels.resize(steps, String::new());
        } else if let Err(reason) = builder.append_labels(text, &mut labels) {
            let Some(other) = other else {
                return Err(BuildError::Value { number: at + 1, hierarchy, reason });
            };
            labels.clear();
            labels.resize(steps, other.to_owned());
        }
        assert_eq!(labels.len(), steps, "a builder gives one label for each level");
        let mut row = Vec::with_capacity(steps + 2);
        row.push(*value);
        row.extend(labels.iter().map(String::as_str));
        row.push(ROOT);
        assembly.push(row.into_iter())?;
    }
    Ok(assembly.finish()?)
}

#[cfg(test)]
pub(super) mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::super::{HierarchySpec, file};
    use super::*;
    use crate::input::value::folded;

    pub(in super::super) fn spec(value: Value) -> HierarchySpec {
        HierarchySpec::from_json(value).unwrap_or_else(|error| panic!("{error}"))
    }

    /// The row of one value, from the value to the root.
    pub(in super::super) fn row_of(given: &Value, value: &str) -> Result<Vec<String>, Reason> {
        match spec(given.clone()).build(&[value], None) {
            Ok(hierarchy) => Ok(hierarchy.row(0).map(str::to_owned).collect()),
            Err(BuildError::Value { reason, .. }) => Err(reason),
            Err(error) => panic!("{error}"),
        }
    }

    /// The labels of one value between the value and the root, as a single text.
    pub(in super::super) fn between(given: &Value, value: &str) -> String {
        let row = row_of(given, value).unwrap_or_else(|reason| panic!("{value}: {reason}"));
        row[1..row.len() - 1].join(" ")
    }

    /// The error message for refused settings.
    pub(in super::super) fn fault(given: Value) -> String {
        HierarchySpec::from_json(given).unwrap_err().to_string()
    }

    #[test]
    fn what_is_missing_stays_missing_up_to_the_root() {
        for given in
            [json!("age"), json!("dates"), json!("icd-10"), json!({ "prefix": { "levels": [2] } })]
        {
            let hierarchy = spec(given).build(&["", " "], None).unwrap();
            for value in 0..2 {
                let row: Vec<_> = hierarchy.row(value).collect();
                assert!(row[1..row.len() - 1].iter().all(|label| label.is_empty()));
                assert_eq!(row.last(), Some(&ROOT));
            }
        }
    }

    #[test]
    fn an_unreadable_value_is_refused_with_its_number_and_without_itself() {
        let error = spec(json!("age")).build(&["40", "secret"], None).unwrap_err();
        assert!(matches!(error, BuildError::Value { number: 2, hierarchy: "age", .. }));
        let text = format!("{error} {error:?}");
        assert!(
            !text.contains("secret") && text.contains("value 2") && text.contains("`other`"),
            "{text}"
        );
    }

    #[test]
    fn an_unreadable_value_goes_where_the_caller_says() {
        let hierarchy =
            spec(json!({ "age": { "other": "unknown" } })).build(&["40", "secret"], None).unwrap();
        let row: Vec<_> = hierarchy.row(1).collect();
        assert_eq!(row, ["secret", "unknown", "unknown", "unknown", "*"]);
    }

    #[test]
    fn no_values_and_a_value_twice_are_refused() {
        assert!(matches!(
            spec(json!("flat")).build(&[], None),
            Err(BuildError::Hierarchy(HierarchyError::Empty))
        ));
        assert!(matches!(
            spec(json!("flat")).build(&["a", "b", "a"], None),
            Err(BuildError::Hierarchy(HierarchyError::Duplicate { first: 1, row: 3 }))
        ));
    }

    #[test]
    fn a_label_for_others_that_breaks_the_nesting_is_refused() {
        let dates = spec(json!({ "dates": { "levels": ["year", "decade"], "other": "2024" } }));
        assert!(matches!(
            dates.build(&["2024-05-06", "none"], None),
            Err(BuildError::Hierarchy(HierarchyError::NotMonotone { first: 1, row: 2, level: 1 }))
        ));
    }

    fn specs() -> impl Strategy<Value = Value> {
        let multiples =
            (1..40u32, proptest::collection::vec(2..5u32, 0..3)).prop_map(|(first, factors)| {
                factors.iter().fold(vec![first], |mut all, factor| {
                    all.push(all.last().unwrap() * factor);
                    all
                })
            });
        prop_oneof![
            (multiples.clone(), -50..50i32, proptest::option::of(10..60i32)).prop_map(
                |(widths, origin, top)| {
                    json!({ "intervals": { "widths": widths, "origin": origin, "top": top, "other":
                        "?" } })
                }
            ),
            multiples.prop_map(|widths| json!({ "age": { "widths": widths, "other": "?" } })),
            Just(json!({ "intervals": { "widths": [0.25, 0.5, 2], "bottom": -3, "other": "?" } })),
            Just(json!({ "dates": { "levels": ["day", "month", "quarter", "year", "5-years",
                    "decade"], "other": "?" } })),
            Just(json!({ "dates": { "top": 90, "other": "?" } })),
            proptest::sample::subsequence(vec![5u32, 4, 3, 2, 1, 0], 1..6)
                .prop_map(|levels| json!({ "prefix": { "levels": levels, "other": "?" } })),
            Just(json!({ "prefix": { "levels": [4, 3, 2], "zip": true, "other": "?" } })),
            Just(json!({ "division": { "levels":
                    ["street", "district", "prefecture", "province", "region"], "other": "?" } })),
            Just(json!({ "icd-10": { "other": "?" } })),
            Just(
                json!({ "ordering": { "values": ["1", "2", "3", "4", "5", "E11"], "groups": [2, 4],
                    "other": "?" } })
            ),
            Just(json!("flat")),
        ]
    }

    fn values() -> impl Strategy<Value = BTreeSet<String>> {
        let value = prop_oneof![
            "[0-9]{1,3}|-?[0-9]{1,2}\\.[0-9]{1,2}|[0-9]{1,2}-[0-9]{2}|<[0-9]{1,\
             2}|[0-9]{2}\\+|\\[[0-9],[0-9]{2}\\)",
            "(19|20)[0-9]{2}(-[01][0-9](-[0-3][0-9])?)?|(19|20)[0-9]0s|<=19[0-9]{2}|\
             20[0-9]{2}-Q[1-4]|20[0-9][05]-20[0-9][49]",
            "[0-9]{5}|[1-8][0-9]{5}|[0-9]{3}[*]{2}",
            "[A-Z][0-9]{2}(\\.[0-9]{1,3}(x[0-9]{3})?)?|[IVX]{1,4}|E10-E14",
            "(江苏省)?(南京市)?(鼓楼区)?(汉口路)?|北京市?(朝阳区)?(建国路)?|浙江|吉林|重庆市县?",
            "[0-9]{1,2}(岁|个月|天|Y)",
            "\\PC{0,6}",
        ];
        proptest::collection::btree_set(value, 1..40)
    }

    fn written_and_read(hierarchy: &Hierarchy) -> Hierarchy {
        let mut bytes = Vec::new();
        file::write(hierarchy, &mut bytes).unwrap();
        file::read(&bytes).unwrap()
    }

    /// Whether the reader of files would join two labels above the values.
    fn has_two_spellings_of_a_label(hierarchy: &Hierarchy) -> bool {
        let rows = folded_rows(hierarchy);
        (1..hierarchy.levels()).any(|level| {
            let labels = BTreeSet::from_iter(rows.iter().map(|row| &row[level]));
            labels.len() < hierarchy.labels(level).len()
        })
    }

    /// Each row with its exact value, and with the labels in the form in which they are compared.
    fn folded_rows(hierarchy: &Hierarchy) -> Vec<Vec<String>> {
        let fold = |(level, label): (usize, &str)| match level {
            0 => label.to_owned(),
            _ => folded(label).into_owned(),
        };
        (0..hierarchy.values() as u32)
            .map(|value| hierarchy.row(value).enumerate().map(fold).collect())
            .collect()
    }

    #[test]
    fn prefixes_that_differ_only_in_case_are_read_back_as_one_label() {
        let built = spec(json!({ "prefix": { "levels": [1] } })).build(&["K00", "k01"], None);
        let built = built.unwrap();
        let read = written_and_read(&built);
        assert_eq!((built.labels(1).len(), read.labels(1).len()), (2, 1));
        assert!(has_two_spellings_of_a_label(&built));
        assert_eq!(folded_rows(&read), folded_rows(&built));
    }

    proptest! {
        #[test]
        fn whatever_is_built_is_monotone_total_and_deterministic(given in specs(), values
            in values()) {
            let values: Vec<&str> = values.iter().map(String::as_str).collect();
            let spec = spec(given);
            // The assembly already checks that hierarchies are monotone. This test shows that no
            // builder ever fails that check.
            let hierarchy = spec.build(&values, None).map_err(|error|
                TestCaseError::fail(error.to_string()))?;
            prop_assert_eq!(hierarchy.values(), values.len());
            prop_assert!(hierarchy.has_root());
            for (at, value) in values.iter().enumerate() {
                prop_assert_eq!(hierarchy.code(value), Some(at as u32));
            }
            for level in 0..hierarchy.levels() {
                prop_assert_eq!(hierarchy.codes(level).len(), values.len());
                let leaves: u32 = hierarchy.leaves(level).iter().sum();
                prop_assert_eq!(leaves as usize, values.len());
            }
            prop_assert_eq!(&spec.build(&values, None).unwrap(), &hierarchy);
            // A label depends neither on the other values nor on their order.
            let mut backwards = values.clone();
            backwards.reverse();
            let again = spec.build(&backwards, None).unwrap();
            let last = values.len() as u32 - 1;
            for at in 0..=last {
                prop_assert!(hierarchy.row(at).eq(again.row(last - at)));
            }
            let read = written_and_read(&hierarchy);
            if has_two_spellings_of_a_label(&hierarchy) {
                prop_assert_eq!(folded_rows(&read), folded_rows(&hierarchy));
            } else {
                prop_assert_eq!(&read, &hierarchy);
            }
        }
    }
}
