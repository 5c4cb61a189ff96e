//! The plan's decision about one column.

use std::fmt;

use medveil_deid_core::action::{
    Action, Change, Merged, Method, Output, ParameterError, Site, Transform,
};
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::identity::{NumberColumn, PatientIndex};

/// A column and what happens to it.
pub struct BoundColumn {
    /// The finding of the detection.
    pub finding: ColumnFinding,
    /// The index of the matching rule in the plan.
    pub rule: Option<usize>,
    /// The decision.
    pub fate: Fate,
    /// The level to which a search generalises the column further; 0 leaves the result of the rule
    /// as it is.
    pub level: u8,
}

/// The plan's decision about a column.
pub enum Fate {
    /// The column leaves unchanged.
    Keep,
    /// The column is not released.
    Drop,
    /// Every value goes through the action.
    Apply {
        /// The action's name.
        action: &'static str,
        /// Whether values keep their type.
        output: Output,
        /// The prepared action.
        transform: Box<dyn Transform>,
    },
}

impl Fate {
    pub(crate) fn for_patients(
        action: &dyn Action,
        site: &Site<'_>,
        column: Option<NumberColumn>,
    ) -> Result<Fate, ParameterError> {
        let Method { name, output, .. } = *action.method();
        let transform = PatientIndex::bind(site.study.patients(), column, action.prepare(site)?);
        Ok(Fate::Apply { action: name, output, transform })
    }

    pub(crate) fn new(action: &dyn Action, site: &Site<'_>) -> Result<Fate, ParameterError> {
        let Method { name, output, .. } = *action.method();
        Ok(Fate::Apply { action: name, output, transform: action.prepare(site)? })
    }
}

impl fmt::Debug for BoundColumn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BoundColumn")
            .field("name", &self.finding.name)
            .field("rule", &self.rule)
            .field("action", &self.action())
            .finish_non_exhaustive()
    }
}

impl BoundColumn {
    /// The name of the action, or `drop` if no rule matched.
    pub fn action(&self) -> &'static str {
        match &self.fate {
            Fate::Keep => "keep",
            Fate::Drop => "drop",
            Fate::Apply { action, .. } => action,
        }
    }

    /// The change that is made to its values.
    pub fn change(&self) -> Change {
        match &self.fate {
            Fate::Keep => Change::Kept,
            Fate::Drop => Change::Removed,
            Fate::Apply { action, .. } => Change::of(action),
        }
    }

    /// Whether equal values give equal results, so that records can be joined by them.
    pub fn is_joinable(&self) -> bool {
        let change = self.change();
        change == Change::Kept || change.is_token()
    }

    /// The pseudonyms that were given, if they are short enough to be shared.
    pub fn given(&self) -> Option<&Merged> {
        match &self.fate {
            Fate::Apply { transform, .. } => transform.given(),
            Fate::Keep | Fate::Drop => None,
        }
    }

    /// Whether the column is in the output.
    pub fn released(&self) -> bool {
        !matches!(self.fate, Fate::Drop)
    }
}
