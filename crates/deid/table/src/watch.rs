//! Removes identifiers from cells of kept columns.

use std::cell::RefCell;

use medveil_anonymity::fingerprint::{SEED, push};
use medveil_deid_core::action::Change;
use medveil_deid_core::detect::{
    SHORTEST_HIDDEN, hidden_identifier, holds_values, labelled_identifier, may_hide, names_values,
};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::{Match, Plan, Unmatched};
use medveil_treatment::{BoundColumn, Fate};

use crate::block::{ColumnBlock, TextRows};

/// Whether every cell of a column is searched for identifiers. That holds for kept columns that
/// should have none. If a column of identifiers or free text is kept, the user has decided so.
pub fn is_watched(column: &BoundColumn) -> bool {
    let kind = column.finding.kind;
    let decided =
        kind.is_some_and(|kind| matches!(kind.class(), Class::DirectIdentifier | Class::FreeText));
    let date = matches!(kind, Some(Kind::BirthDate | Kind::EventDate | Kind::Age));
    matches!(column.fate, Fate::Keep) && !decided && !date
}

/// The content that must not be released in a watched column, besides identifiers.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct WatchedContent {
    /// Whether the plan hides the days of events. A day in another column would tell them.
    days: bool,
    /// The column that says what each value is: `test` in a table of `test` and `result`.
    labels: Option<usize>,
}

impl WatchedContent {
    /// Works out the content that must not be released in each column.
    pub(super) fn in_columns(plan: &Plan, columns: &[BoundColumn]) -> Vec<WatchedContent> {
        let hides_days = match plan.rule_for_column("", Some(Kind::EventDate)) {
            Some(rule) => plan.rules[rule].action.method().change != Change::Kept,
            None => plan.head.unmatched == Unmatched::Drop,
        };
        let labels = columns.iter().position(|column| names_values(&column.finding.name));
        let watched = |column: &BoundColumn| {
            // An author who keeps a column by its name knows its content.
            let decided = column
                .rule
                .is_some_and(|rule| matches!(plan.rules[rule].matcher, Match::Column(_)));
            let labels = labels.filter(|_| holds_values(&column.finding.name));
            WatchedContent { days: hides_days && !decided, labels }
        };
        columns.iter().map(watched).collect()
    }
}

/// The rows in which a column has an identifier, in order.
pub(super) fn rows_with_identifiers(
    rows: &ColumnBlock,
    column: usize,
    watched: WatchedContent,
) -> Vec<usize> {
    let mut found = HARMLESS.with_borrow_mut(|harmless| {
        rows.columns[column].rows_where(&mut |text| {
            harmless.identifier_in(text).is_some() || watched.days && harmless.tells_day(text)
        })
    });
    if let Some(labels) = watched.labels.map(|labels| &rows.columns[labels]) {
        let labelled = labels.rows_where(&mut |label| labelled_identifier(label).is_some());
        found.extend(labelled.into_iter().filter(|row| !rows.text(*row, column).is_empty()));
        found.sort_unstable();
        found.dedup();
    }
    found
}

/// Fingerprints of values that were found harmless, because the values of a column repeat.
struct HarmlessValues(Vec<u64>);

impl HarmlessValues {
    const SEEN: usize = 1 << 12;

    #[inline]
    fn identifier_in(&mut self, text: &str) -> Option<Kind> {
        if text.len() < SHORTEST_HIDDEN {
            return None;
        }
        let value = push(SEED, text);
        let place = &mut self.0[value as usize % HarmlessValues::SEEN];
        if *place == value || !may_hide(text.as_bytes()) {
            return None;
        }
        let found = hidden_identifier(text);
        if found.is_none() {
            *place = value;
        }
        found
    }

    fn tells_day(&mut self, text: &str) -> bool {
        // The same place as for identifiers, with another fingerprint.
        let value = !push(SEED, text);
        let place = &mut self.0[value as usize % HarmlessValues::SEEN];
        if text.len() < 8 || *place == value {
            return false;
        }
        let found = medveil_schema::dates::mentions_day(text);
        if !found {
            *place = value;
        }
        found
    }
}

thread_local! {
    static HARMLESS: RefCell<HarmlessValues> =
        RefCell::new(HarmlessValues(vec![0; HarmlessValues::SEEN]));
}

/// The identifiers in the cells of a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hidden {
    /// The name of the column.
    pub name: String,
    /// The kind of the first identifier.
    pub kind: Kind,
    /// The number of cells with an identifier.
    pub cells: u64,
}

/// For each watched column, the kind of the first identifier, and the number of cells with one.
pub(super) type WatchFindings = Vec<Option<(Kind, u64)>>;

/// Searches the columns of a block for identifiers.
pub(super) fn hidden_in(rows: &impl TextRows, columns: &[usize]) -> WatchFindings {
    HARMLESS.with_borrow_mut(|harmless| {
        let of_column = |column: &usize| {
            let mut hidden = rows.column(*column).filter_map(|text| harmless.identifier_in(text));
            hidden.next().map(|kind| (kind, 1 + hidden.count() as u64))
        };
        columns.iter().map(of_column).collect()
    })
}

/// The identifiers that were found in the watched columns of a table.
pub(super) struct IdentifierWatch {
    columns: Vec<usize>,
    names: Vec<String>,
    found: WatchFindings,
}

impl IdentifierWatch {
    /// Watches the columns that `watched` names.
    pub(super) fn new(names: &[String], watched: &dyn Fn(&str) -> bool) -> IdentifierWatch {
        let columns: Vec<usize> =
            (0..names.len()).filter(|column| watched(&names[*column])).collect();
        let names = columns.iter().map(|column| names[*column].clone()).collect();
        IdentifierWatch { found: vec![None; columns.len()], columns, names }
    }

    /// The indices of the watched columns.
    pub(super) fn columns(&self) -> Vec<usize> {
        self.columns.clone()
    }

    /// Adds what was found in a block.
    pub(super) fn absorb(&mut self, part: WatchFindings) {
        for (mine, theirs) in self.found.iter_mut().zip(part) {
            *mine = match (*mine, theirs) {
                (Some((kind, n)), Some((_, more))) => Some((kind, n + more)),
                (mine, theirs) => mine.or(theirs),
            };
        }
    }

    pub(super) fn finish(self) -> Vec<Hidden> {
        let hidden = |(name, found): (String, Option<(Kind, u64)>)| {
            found.map(|(kind, cells)| Hidden { name, kind, cells })
        };
        self.names.into_iter().zip(self.found).filter_map(hidden).collect()
    }
}
