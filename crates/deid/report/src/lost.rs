//! Finds the columns that lost most of their information.

use std::collections::BTreeSet;

use medveil_deid_core::assess::ColumnUtility;
use medveil_deid_core::cell::same_header;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::Privacy;
use medveil_deid_core::search::SearchedColumn;
use medveil_words::Words;

use crate::{FileReport, Item, Warning, warning};

impl FileReport {
    /// The columns of a table that lost more than half of their information, whether by a rule or
    /// by recoding. Direct identifiers, empty columns and those outside a grant do not count.
    ///
    /// This is a heuristic. It needs the steward's report, because the figures in a release are
    /// rounded.
    pub fn lost_columns(&self) -> Vec<&str> {
        let Some(assessment) = &self.assessment else { return Vec::new() };
        let columns = &assessment.utility.columns;
        // Generalising a constant or empty column loses nothing.
        let constant: BTreeSet<&String> =
            columns.iter().filter(|c| c.distinct_before <= 1).map(|c| &c.column).collect();
        let recoded = self.search.iter().flat_map(|search| &search.found.columns);
        let lost: BTreeSet<&String> = recoded
            .filter(|c| c.level > 0 && c.loss > HALF && !constant.contains(&c.column))
            .map(|c| &c.column)
            .chain(columns.iter().filter(|c| is_degraded(c)).map(|c| &c.column))
            .collect();
        self.items
            .iter()
            .filter(|item| item.kind.map(Kind::class) != Some(Class::DirectIdentifier))
            .filter(|item| item.is_granted())
            .filter(|item| lost.contains(&item.place) || is_mostly_removed(item))
            .map(|item| item.place.as_str())
            .collect()
    }

    /// Marks the columns that were dropped because the recipient's grant does not cover them.
    #[doc(hidden)]
    pub fn mark_not_granted(&mut self, columns: &BTreeSet<String>) {
        for item in &mut self.items {
            if columns.iter().any(|name| same_header(name, &item.place)) {
                item.parameters = serde_json::json!({ "granted": false });
            }
        }
        self.warnings.retain(|it| ![Warning::COLUMNS_LOST, Warning::RECODED].contains(&it.code));
        let on_utility = warning::on_utility(self);
        self.warnings.extend(on_utility);
    }

    /// How the privacy models changed a column after its rule, if they did.
    pub(crate) fn recoding(&self, name: &str) -> Option<&SearchedColumn> {
        let columns = &self.search.as_ref()?.found.columns;
        columns.iter().find(|column| column.column == name && column.level > 0)
    }

    /// Whether the privacy models have emptied a column after its rule.
    #[doc(hidden)]
    pub fn is_emptied(&self, name: &str) -> bool {
        self.recoding(name).is_some_and(|column| {
            matches!(column.hierarchy.as_str(), "dates-removed" | "left-out" | "unlinked")
        })
    }

    /// The warnings, without the advice to read cleaned text if none of it is released.
    #[doc(hidden)]
    pub fn relevant_warnings(&self) -> impl Iterator<Item = &Warning> {
        let mut cleaned = self.items.iter().filter(|item| item.action == "clean-text").peekable();
        let is_gone = cleaned.peek().is_some() && cleaned.all(|item| self.is_emptied(&item.place));
        self.warnings.iter().filter(move |warning| !is_gone || warning.code != "free-text-cleaned")
    }

    /// The share of a column's information that is left: the lowest of the measures that decide
    /// whether it is lost. `None` for a constant column, and where a release omits the figures.
    pub(crate) fn retained(&self, column: &ColumnUtility) -> Option<f64> {
        let loss = self.recoding(&column.column).map_or(0.0, |recoded| recoded.loss);
        let signal = column.self_correlation.map_or(1.0, |correlation| correlation.powi(2));
        let shares = [1.0 - loss, 1.0 - column.removed, signal];
        Some(shares.into_iter().fold(column.entropy_kept?, f64::min).clamp(0.0, 1.0).abs())
    }
}

impl Item {
    pub(crate) fn is_granted(&self) -> bool {
        self.parameters["granted"] != false
    }
}

/// A refusal for each needed column that is lost in every written table, for whatever reason.
#[doc(hidden)]
pub fn unmet_needs(privacy: &Privacy, files: &[FileReport]) -> Vec<Words> {
    let is_lost = |name: &&str| {
        let mut places = files.iter().flat_map(|file| {
            let items = file.items.iter().filter(|item| {
                same_header(&item.place, name) || item.kind.map(Kind::name) == Some(*name)
            });
            items.map(move |item| {
                !item.is_granted() || file.lost_columns().contains(&item.place.as_str())
            })
        });
        places.next() == Some(true) && places.all(|is_lost| is_lost)
    };
    let refusal = |name: &str| Words {
        en: format!(
            "`{name}` is needed, but loses most of its information; check its kind with `medveil \
             scan`, add patients, or take it off the needed columns"
        ),
        zh: format!(
            "必需列“{name}”丢失了大部分信息；请用 `medveil scan` 核对其类型、增加患者，\
             或将其移出必需列"
        ),
    };
    privacy.need().filter(is_lost).map(refusal).collect()
}

/// The counts cover sparse columns that the utility sample misses.
fn is_mostly_removed(Item { counts, .. }: &Item) -> bool {
    counts.removed + counts.invalid > counts.kept + counts.changed
}

fn is_degraded(column: &ColumnUtility) -> bool {
    // Most of the entropy of a number or date is in its last digits, which few studies need.
    let keeps_spread = match (column.numeric, column.kind) {
        (Some(numeric), _) => numeric.sd_ratio.powi(2) >= HALF,
        (None, Some(Kind::BirthDate | Kind::EventDate | Kind::Age | Kind::Amount)) => {
            column.distinct_after > 3
        }
        _ => false,
    };
    column.removed > HALF
        || column.self_correlation.is_some_and(|correlation| correlation < HALF.sqrt())
        || column.entropy_kept.is_some_and(|kept| kept < HALF) && !keeps_spread
}

const HALF: f64 = 0.5;
