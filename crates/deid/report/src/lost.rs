//! Finds the columns that lost most of their information.

use std::collections::BTreeSet;

use medveil_deid_core::assess::ColumnUtility;
use medveil_deid_core::cell::same_header;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::Privacy;
use medveil_words::Words;

use crate::{FileReport, Item};

impl FileReport {
    /// The columns of a table that lost more than half of their information, whether by a rule or
    /// by recoding. Direct identifiers and empty columns do not count.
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
            .filter(|item| lost.contains(&item.place) || is_mostly_removed(item))
            .map(|item| item.place.as_str())
            .collect()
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
            items.map(move |item| file.lost_columns().contains(&item.place.as_str()))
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
