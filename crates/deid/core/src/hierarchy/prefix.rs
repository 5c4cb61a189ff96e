//! The hierarchy `prefix`: codes such as postcodes lose characters from the right: `100027`,
//! `1000**`, `100***`.
//!
//! Each level keeps fewer characters than the one below, so labels that are equal at one level are
//! equal above it. The length of a value stays visible below the root. If lengths differ, `length`
//! refuses the others.

use serde::{Deserialize, Serialize};

use super::builder::{BuildError, LabelBuilder, Reason, build};
use super::{Hierarchy, HierarchySpec, Method};
use crate::code::zip3;
use crate::kind::Text;
use crate::parameter::{Parameter, ParameterError, Shape, parameters};
use crate::refusal::Refusal;

/// Codes that lose characters from the right.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Prefix {
    /// The number of characters that each level keeps, in descending order. 0 is the root, which
    /// always exists.
    pub levels: Vec<u32>,
    /// The character that replaces a removed one.
    #[serde(default = "star", skip_serializing_if = "is_star")]
    pub mask: char,
    /// The number of characters that a value must have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub length: Option<u32>,
    /// Whether values are ZIP codes. Their prefixes with few people are then withheld.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub zip: bool,
    /// The label for values that have another length, or are no ZIP code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other: Option<String>,
}

fn star() -> char {
    '*'
}

fn is_star(mask: &char) -> bool {
    *mask == '*'
}

pub(super) const METHOD: Method = Method {
    name: "prefix",
    summary: Text {
        en: "codes that lose characters from the right (postcodes, fixed codes), then `*`",
        zh: "编码自右逐级隐去字符（邮政编码及定长代码），最后为 `*`",
    },
    parameters: &[
        Parameter {
            name: "levels",
            shape: Shape::List(&Shape::Integer(0, 64)),
            default: None,
            doc: Text {
                en: "how many characters each level keeps, such as [4, 3, 2]; 0 is the last level, \
                    which is there anyway",
                zh: "各级保留的字符数，如 [4, 3, 2]；0 即最后一级，可省略",
            },
        },
        Parameter {
            name: "mask",
            shape: Shape::Text,
            default: Some("\"*\""),
            doc: Text {
                en: "the character that replaces removed ones",
                zh: "代替被隐去字符的符号",
            },
        },
        Parameter {
            name: "length",
            shape: Shape::Integer(1, 64),
            default: None,
            doc: Text {
                en: "how many characters a value must have; others are refused, or `other`",
                zh: "值应有的字符数；其他长度被拒绝，或归入 `other`",
            },
        },
        Parameter {
            name: "zip",
            shape: Shape::Boolean,
            default: Some("false"),
            doc: Text {
                en: "values are ZIP codes of the United States: from the first level, `000` takes \
                    the place of prefixes with at most 20,000 people",
                zh: "值为美国邮编：自第一级起，人口不超过 20,000 的前缀以 `000` 代替",
            },
        },
        super::OTHER,
    ],
    citation: "ISO/IEC 20889:2018, 9.3; 45 CFR 164.514(b)(2)(i)(B)",
    short: None,
    parse: |value| {
        let spec: Prefix = parameters(value)?;
        spec.label_builder()?;
        Ok(HierarchySpec::Prefix(spec))
    },
};

impl Prefix {
    pub(super) fn build(&self, values: &[&str]) -> Result<Hierarchy, BuildError> {
        let builder = self
            .label_builder()
            .map_err(|error| BuildError::Settings { hierarchy: METHOD.name, error })?;
        build(METHOD.name, &builder, self.other.as_deref(), values)
    }

    fn label_builder(&self) -> Result<PrefixLabels, ParameterError> {
        if self.levels.is_empty() || !self.levels.is_sorted_by(|more, fewer| more > fewer) {
            return Err(invalid_parameter!(
                "`levels` must be decreasing numbers, such as [4, 3, 2]",
                "`levels` 须为递减的数，如 [4, 3, 2]"
            ));
        }
        if self.levels[0] > 64 {
            return Err(invalid_parameter!("`levels` must be at most 64", "`levels` 不能超过 64"));
        }
        if self.length.is_some_and(|length| length <= self.levels[0]) {
            return Err(invalid_parameter!(
                "`length` must be more than the first level keeps",
                "`length` 须大于第一级保留的长度"
            ));
        }
        if self.mask.is_control() {
            return Err(invalid_parameter!(
                "`mask` must be a visible character",
                "`mask` 须为可见字符"
            ));
        }
        Ok(PrefixLabels {
            kept: self.levels.iter().filter(|kept| **kept > 0).map(|kept| *kept as usize).collect(),
            mask: self.mask,
            length: self.length.map(|length| length as usize),
            zip: self.zip,
        })
    }
}

struct PrefixLabels {
    kept: Vec<usize>,
    mask: char,
    length: Option<usize>,
    zip: bool,
}

impl LabelBuilder for PrefixLabels {
    fn steps(&self) -> usize {
        self.kept.len()
    }

    fn append_labels(&self, value: &str, labels: &mut Vec<String>) -> Result<(), Reason> {
        let value = &*if self.zip { zip3::with_leading_zero(value) } else { value.into() };
        let found = value.chars().count();
        if let Some(expected) = self.length.filter(|length| *length != found) {
            return Err(Reason::Length { found, expected });
        }
        let withheld = match self.zip {
            true => {
                let prefix = zip3::prefix(value).ok_or(Refusal::Unknown("ZIP code"))?;
                zip3::is_restricted(prefix)
            }
            false => false,
        };
        labels.extend(self.kept.iter().map(|kept| {
            let shown: &str = if withheld { zip3::WITHHELD } else { value };
            let kept = if withheld { zip3::WITHHELD.len() } else { (*kept).min(found) };
            shown.chars().take(kept).chain(std::iter::repeat_n(self.mask, found - kept)).collect()
        }));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::builder::tests::{between, fault, row_of};
    use super::*;

    #[test]
    fn codes_lose_characters_from_the_right() {
        let given = json!({ "prefix": { "levels": [4, 3, 0] } });
        assert_eq!(row_of(&given, "100027").unwrap(), ["100027", "1000**", "100***", "*"]);
        assert_eq!(between(&given, "SW1A"), "SW1A SW1*");
        assert_eq!(between(&given, "京A"), "京A 京A");
        assert_eq!(between(&json!({ "prefix": { "levels": [1], "mask": "x" } }), "京A1"), "京xx");
    }

    #[test]
    fn zip_prefixes_of_few_people_are_withheld() {
        let given = json!({ "prefix": { "levels": [3], "zip": true } });
        assert_eq!(between(&given, "02139"), "021**");
        assert_eq!(between(&given, "02139-4307"), "021*******");
        assert_eq!(between(&given, "03601"), "000**");
        assert_eq!(row_of(&given, "0213"), Err(Reason::Unreadable(Refusal::Unknown("ZIP code"))));
    }

    #[test]
    fn other_lengths_are_refused() {
        let given = json!({ "prefix": { "levels": [3], "length": 6 } });
        assert_eq!(row_of(&given, "10002"), Err(Reason::Length { found: 5, expected: 6 }));
        assert_eq!(between(&given, "100027"), "100***");
    }

    #[test]
    fn levels_that_do_not_fall_are_refused() {
        let given = |settings| fault(json!({ "prefix": settings }));
        assert!(given(json!({})).contains("missing field `levels`"));
        assert!(given(json!({ "levels": [] })).contains("decreasing"));
        assert!(given(json!({ "levels": [3, 4] })).contains("decreasing"));
        assert!(given(json!({ "levels": [3, 3] })).contains("decreasing"));
        assert!(given(json!({ "levels": [65] })).contains("at most 64"));
        assert!(given(json!({ "levels": [6], "length": 6 })).contains("`length`"));
        assert!(given(json!({ "levels": [6], "mask": "\n" })).contains("`mask`"));
        assert!(given(json!({ "levels": [6], "mask": "**" })).contains("hierarchy `prefix`"));
    }
}
