//! The action `drop-row`: records with certain values are not released.
//!
//! Its rule selects records, wherever it stands in the plan, and decides nothing about the values
//! that it reads. Each format asks its [`RowFilter`]s first, and then applies the other rules.

use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Action, Cell, Method, Output, Reads, Site, Takes, Transform};
use crate::cell;
use crate::effect::{Change, Effect};
use crate::kind::Text;
use crate::parameter::{Parameter, ParameterError, Shape};
use crate::refusal::Refusal;

/// Drops records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct DropRow {
    values: Vec<String>,
}

pub(super) const METHOD: Method = Method {
    name: "drop-row",
    title: None,
    summary: Text {
        en: "drops whole records first; the other rules decide about the column",
        zh: "先删除整条记录；该列如何处理由其他规则决定",
    },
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
    parse: |value| Ok(Box::new(crate::parameter::parameters::<DropRow>(value)?)),
};

impl Action for DropRow {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::beyond_default(self)
    }

    fn drops_records(&self) -> bool {
        true
    }

    fn prepare(&self, site: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        Ok(Box::new(RowFilter::new(self, site)?))
    }
}

/// The test of a rule that [selects records](crate::plan::Rule::selects).
#[derive(Clone, Debug)]
pub struct RowFilter {
    meanings: Vec<String>,
    /// Shared by the threads of a run.
    has_dropped: Arc<AtomicBool>,
}

impl RowFilter {
    /// Binds the action of such a rule to the place that it reads.
    ///
    /// # Errors
    /// Its values are identifiers, which a receipt would quote.
    pub fn new(action: &dyn Action, site: &Site<'_>) -> Result<RowFilter, ParameterError> {
        let DropRow { values } = crate::parameter::parameters(action.parameters())?;
        super::listed_values::check(site, values.iter().map(String::as_str))?;
        let meanings = values.iter().map(|value| meaning_of(value).into_owned()).collect();
        Ok(RowFilter { meanings, has_dropped: Arc::default() })
    }

    /// Whether a record with this value stays behind.
    pub fn drops(&self, value: &str) -> bool {
        let meaning = meaning_of(value);
        let drops = !value.is_empty()
            && (self.meanings.is_empty() || self.meanings.iter().any(|listed| *listed == meaning));
        if drops && !self.has_dropped() {
            self.has_dropped.store(true, Ordering::Relaxed);
        }
        drops
    }

    /// Whether any value has met the test. If none has, the rule may be misspelt.
    pub fn has_dropped(&self) -> bool {
        self.has_dropped.load(Ordering::Relaxed)
    }
}

impl Transform for RowFilter {
    fn apply(&self, cell: &Cell<'_>, _: &mut String) -> Result<Effect, Refusal> {
        Ok(if self.drops(cell.value.0) { Effect::DropRecord } else { Effect::Kept })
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
