//! Kept columns that disclose by themselves: row numbers, and identifiers under a wrong entry.

use medveil_deid_core::kind::{Class, Kind};
use medveil_schema::Table;
use medveil_schema::screen::{certainly_stray, stray};
use medveil_words::{Words, words};

use super::concern::ColumnConcern;
use super::objections::DisputedColumn;
use super::sample::{ColumnSample, number};
use super::treatment::{ActionBasis, is_clinical, is_impersonal};
use super::{ColumnId, Inspection, TableSamples};

/// Fewer rows prove nothing.
const FEWEST_ROWS: usize = 20;

/// The number of a column's values that are searched for identifiers.
const SEARCHED: usize = 48;

impl Inspection<'_> {
    pub(super) fn check_contents(&mut self) {
        for place in self.places().filter(|place| self.is_shown(*place)).collect::<Vec<_>>() {
            self.check_row_numbers(place);
            if self.is_confirmed(place) && self.column(place).may_hold_results() {
                self.check_identifiers(place);
            }
        }
    }

    /// The identifiers in sampled cells of confirmed columns, so that a review shows them. They
    /// stop a run only once its rows are written, when the refusal can name their records.
    pub(super) fn sampled_identifiers(&self) -> Vec<DisputedColumn> {
        let is_tested = |place: &ColumnId| self.is_confirmed(*place) && self.is_shown(*place);
        let dispute = |place: ColumnId| {
            let table = &self.tables[place.0];
            let evidence = self.samples.stray_identifier(table, place.1)?;
            Some((table.file.clone(), self.column(place).name.clone(), evidence))
        };
        self.places().filter(is_tested).filter_map(dispute).collect()
    }

    fn is_shown(&self, place: ColumnId) -> bool {
        let treatment = self.treatment(place);
        treatment.is_kept()
            && treatment.basis != ActionBasis::Name
            && !is_impersonal(&self.tables[place.0], self.column(place))
    }

    /// Sorting by a row number undoes the shuffle, and most exports are in the order of time.
    fn check_row_numbers(&mut self, place: ColumnId) {
        if !self.plan.shuffles()
            || is_clinical(self.column(place))
            || self.tables[place.0].link().is_none() && self.tables.len() > 1
            || !counts_rows(self.sample(place))
        {
            return;
        }
        let is_ordered_date = |at: usize| {
            let (date, sample) = ((place.0, at), self.sample((place.0, at)));
            self.column(date).is_date()
                && sample.is_sorted
                && sample.labels.len() >= FEWEST_ROWS
                && !self.treatment(date).is_kept()
        };
        let is_firm = (0..self.samples(place.0).len()).any(is_ordered_date);
        let evidence = words!(
            "numbers the rows, so sorting by it restores the order of the input",
            "是行的序号，按它排序即可还原输入的顺序"
        );
        if self.is_reviewed(place) {
            if is_firm {
                self.dispute(place, evidence);
            }
            return;
        }
        let answers = vec![self.with_kind(place, Kind::UniqueId), self.keeping(place)];
        if is_firm {
            self.change(place, self.emptied(place), &evidence);
        }
        let concern = if is_firm { ColumnConcern::Protected } else { ColumnConcern::PossibleLeak };
        self.ask(place, concern, evidence, answers);
    }

    /// One value may resemble a name by chance, but not half of them.
    fn check_identifiers(&mut self, place: ColumnId) {
        let identifies =
            |kind: &Kind| kind.class() == Class::DirectIdentifier && *kind != Kind::UniqueId;
        let column = self.column(place);
        if column.kind == Some(Kind::FreeText) || column.is_screened_by_cell() {
            return;
        }
        let values = || self.sample(place).labels.iter().take(SEARCHED);
        let found: Vec<Kind> = values().filter_map(|it| stray(column, it, identifies)).collect();
        let (count, searched) = (found.len(), values().count());
        if count >= 5 && count * 2 >= searched {
            let (kind, title) = (found[0], found[0].title().zh);
            let evidence = words!(
                "{count} of {searched} sampled values are identifiers (`{kind}`)",
                "抽样的 {searched} 个取值中有 {count} 个是标识符（{title}）"
            );
            self.dispute(place, evidence);
        }
    }
}

impl TableSamples {
    /// Says which identifier a sampled cell has, if the column's entry allows none.
    pub(crate) fn stray_identifier(&self, table: &Table, at: usize) -> Option<Words> {
        let column = &table.columns[at];
        if is_impersonal(table, column)
            || !column.may_hold_results()
            || column.kind == Some(Kind::FreeText)
            || column.of.is_some()
            || column.is_screened_by_cell()
        {
            return None;
        }
        let identifies = |kind: &Kind| kind.class() == Class::DirectIdentifier;
        let kind = self.table(&table.file)[at].labels.iter().find_map(|value| {
            let kind = certainly_stray(column, value, identifies)?;
            stray(column, value, identifies).map(|_| kind)
        })?;
        let title = kind.title().zh;
        Some(words!("has a value of the kind `{kind}`", "含有“{title}”"))
    }
}

/// Whether each row has the next whole number. A filter may have left gaps.
fn counts_rows(sample: &ColumnSample) -> bool {
    let rows = sample.rows.len();
    if !sample.is_sorted || rows < FEWEST_ROWS || sample.labels.len() < rows {
        return false;
    }
    let whole = |text| number(text).filter(|number| number.fract() == 0.0);
    let numbers: Option<Vec<f64>> = sample.labels.iter().map(whole).collect();
    let highest = numbers.and_then(|numbers| numbers.into_iter().reduce(f64::max));
    sample.values.is_unique && highest.is_some_and(|last| last <= 2.0 * sample.distinct as f64)
}
