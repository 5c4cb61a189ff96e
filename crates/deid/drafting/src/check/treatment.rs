//! What the plan does to a column. The check divides columns by this into kept and protected ones.

use medveil_deid_core::action::{self, Action, Cell, Change, Effect, Reads, Secret, Transform};
use medveil_deid_core::cell::same_header;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::{Knows, Match, Plan, Unmatched};
use medveil_deid_core::study::Study;
use medveil_schema::{Column, Table, ValueType};

#[derive(Clone, Copy)]
pub(super) struct ColumnTreatment<'a> {
    pub(super) change: Change,
    pub(super) action: Option<&'a dyn Action>,
    pub(super) basis: ActionBasis,
    /// Whether a privacy model counts the column, and may generalise it further.
    pub(super) is_modelled: bool,
}

/// Why a column gets its action.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ActionBasis {
    /// A rule names the column.
    Name,
    /// A rule names its kind.
    Kind(Kind),
    /// No rule is meant for it.
    Default,
}

impl<'a> ColumnTreatment<'a> {
    pub(super) fn new(plan: &'a Plan, table: &Table, column: &Column) -> ColumnTreatment<'a> {
        let rule = plan.rule_for_entry(table, column);
        let Some(rule) = rule.filter(|_| !column.remove).map(|rule| &plan.rules[rule]) else {
            let is_content = column.kind.is_none() && plan.content_rule(&column.name).is_some();
            let is_kept = !column.remove && (is_content || plan.head.unmatched == Unmatched::Keep);
            let change = if is_kept { Change::Kept } else { Change::Removed };
            let is_modelled = is_kept && is_modelled(plan, table, column);
            return ColumnTreatment {
                change,
                action: None,
                basis: ActionBasis::Default,
                is_modelled,
            };
        };
        let basis = match (&rule.matcher, column.kind) {
            (Match::Kind(_), Some(kind)) => ActionBasis::Kind(kind),
            _ => ActionBasis::Name,
        };
        ColumnTreatment {
            change: rule.action.method().change,
            action: Some(&*rule.action),
            basis,
            is_modelled: is_modelled(plan, table, column),
        }
    }

    /// Whether the values leave as they are, and no privacy model counts them.
    pub(super) fn is_kept(&self) -> bool {
        self.change == Change::Kept && !self.is_modelled
    }

    /// Whether equal values of two columns are released alike.
    pub(super) fn agrees(&self, column: &Column, (other, theirs): (&Self, &Column)) -> bool {
        let space = |column: &Column| {
            (column.kind.map(Kind::namespace), column.space.clone(), column.integer)
        };
        let has_same_action =
            || self.action.map(action::to_json) == other.action.map(action::to_json);
        self.change == other.change
            && self.is_modelled == other.is_modelled
            && match self.change {
                Change::Kept | Change::Removed => true,
                change if change.is_token() => has_same_action() && space(column) == space(theirs),
                _ => has_same_action(),
            }
    }
}

/// Whether a column is a published vocabulary, or belongs to no patient.
pub(super) fn is_impersonal(table: &Table, column: &Column) -> bool {
    table.reference || column.value_type == ValueType::Public
}

/// Whether a column has diagnoses, procedures, drugs or results.
pub(super) fn is_clinical(column: &Column) -> bool {
    class(column) == Some(Class::Sensitive)
}

pub(super) fn class(column: &Column) -> Option<Class> {
    column.kind.map(Kind::class)
}

/// What a prepared action makes of a value. `None` if it refuses, or needs the whole record.
pub(super) fn released(transform: &dyn Transform, study: &Study, value: &str) -> Option<String> {
    if transform.reads() != Reads::Value {
        return None;
    }
    let (noise, mut out) = (study.noise("check"), String::new());
    let record = noise.record(0, [0; 32]);
    let cell = Cell { value: Secret(value), subject: None, record: &record, occurrence: 0 };
    match transform.apply(&cell, &mut out).ok()? {
        Effect::Kept => Some(value.to_owned()),
        Effect::Replaced => Some(out),
        Effect::Removed | Effect::DropRecord => Some(String::new()),
    }
}

fn is_modelled(plan: &Plan, table: &Table, column: &Column) -> bool {
    let Some(privacy) = plan.privacy.as_ref().filter(|privacy| privacy.asks()) else {
        return false;
    };
    let knows = privacy.knows.unwrap_or(Knows::Demographics);
    !table.reference
        && match &privacy.quasi_identifiers[..] {
            [] => column.kind.is_some_and(|kind| knows.of(kind)) || column.is_demographic(),
            named => named.iter().any(|name| same_header(name, &column.name)),
        }
}
