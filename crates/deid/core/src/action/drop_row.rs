//! The action `drop-row`: records with certain values are not released.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    Action, Cell, Change, Effect, Method, Output, Parameter, ParameterError, Reads, Refusal, Shape,
    Site, Takes, Transform,
};
use crate::cell;
use crate::kind::Text;

/// Drops records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct DropRow {
    values: Vec<String>,
}

pub(super) const METHOD: Method = Method {
    name: "drop-row",
    title: None,
    summary: Text { en: "drops the whole record", zh: "删除整条记录" },
    parameters: &[Parameter {
        name: "values",
        shape: Shape::Any,
        default: Some("[]"),
        doc: Text {
            en: "drop only records with one of these values, ignoring case; if empty, with any \
                 value",
            zh: "仅删除取这些值的记录，不分大小写；空表示任意值",
        },
    }],
    guarantee: Text {
        en: "nothing of the record is released; the receipt counts it",
        zh: "该记录不公开；由回执计数",
    },
    citation: "ISO/IEC 20889:2018, 9.2.3 (record suppression)",
    output: Output::Same,
    change: Change::Removed,
    takes: Takes::Any,
    first: super::by_default,
    parse: |value| Ok(Box::new(super::parameters::<DropRow>(value)?)),
};

impl Action for DropRow {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        super::beyond_default(self)
    }

    fn drops_records(&self) -> bool {
        true
    }

    fn prepare(&self, site: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        crate::identity::inline::check(site, self.values.iter().map(String::as_str))?;
        let values = self.values.iter().map(|value| meaning_of(value).into_owned()).collect();
        Ok(Box::new(DropRow { values }))
    }
}

impl Transform for DropRow {
    fn apply(&self, cell: &Cell<'_>, _: &mut String) -> Result<Effect, Refusal> {
        let hit = self.values.is_empty()
            || self.values.iter().any(|wanted| *wanted == meaning_of(cell.value.0));
        Ok(if hit { Effect::DropRecord } else { Effect::Kept })
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }
}

/// The meaning of a value, by which records are dropped: `refusé` matches in any spelling. A value
/// that says that nothing is known only matches itself.
fn meaning_of(value: &str) -> Cow<'_, str> {
    match cell::meaning(value) {
        said if said.is_empty() => cell::text(value),
        said => said,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::tests::run;

    #[test]
    fn only_records_with_the_values_are_dropped() {
        let drop = json!({ "values": ["VIP"] });
        assert_eq!(run("drop-row", drop.clone(), None, "VIP").unwrap(), None);
        assert_eq!(run("drop-row", drop.clone(), None, " VIP ").unwrap(), None);
        assert_eq!(run("drop-row", drop, None, "no").unwrap().unwrap(), "no");
        assert_eq!(run("drop-row", json!({}), None, "any").unwrap(), None);
    }

    #[test]
    fn a_refusal_counts_however_it_is_written() {
        let refused = json!({ "values": ["refusé", "NO", "不详"] });
        for value in ["refusé", "refuse\u{301}", "Refusé.", "ＮＯ", "no", "'no", "不详 "] {
            assert_eq!(run("drop-row", refused.clone(), None, value).unwrap(), None, "{value}");
        }
        for value in ["accepté", "unknown", "not"] {
            assert!(run("drop-row", refused.clone(), None, value).unwrap().is_some(), "{value}");
        }
    }
}
