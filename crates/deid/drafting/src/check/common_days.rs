//! Which columns have days that many patients share, or had them in an earlier release.

use std::collections::BTreeSet;

use medveil_deid_core::action::Change;
use medveil_deid_core::extract::Recalled;
use medveil_schema::{dates, has_common_days};
use medveil_words::words;

use super::concern::ColumnConcern;
use super::durations::StartDates;
use super::{ColumnId, Inspection};
use crate::input_tables::shift_for_rounds;

/// The dates whose days a recipient can know.
#[derive(Default)]
pub(super) struct CommonDays {
    /// Also those whose days stood out only in an earlier release.
    pub(super) places: BTreeSet<ColumnId>,
    /// The names of those whose days stand out now. A run knows days by that name, in any table.
    evident: BTreeSet<String>,
}

impl<'a> Inspection<'a> {
    /// Whether a column's true dates must stay unknown. Shifted ones need not, unless the plan
    /// relies on that.
    pub(super) fn is_secret_date(&self, place: ColumnId) -> bool {
        let (plan, column) = (self.plan, self.column(place));
        let rule = plan.rule_in_table(&self.tables[place.0].file, &column.name, column.kind);
        rule.is_none_or(|rule| plan.rules[rule].action.method().change != Change::Shifted)
            || plan.relies_on_shift(self.study)
    }

    pub(super) fn common_days(&self) -> CommonDays {
        let longest_shift = shift_for_rounds(self.plan);
        let dated =
            || self.places().filter(|at| self.column(*at).is_date() && self.is_secret_date(*at));
        let mut places: BTreeSet<ColumnId> =
            dated().filter(|place| self.has_common_days(*place, longest_shift)).collect();
        let evident: BTreeSet<String> =
            places.iter().map(|place| self.column(*place).name.clone()).collect();
        places.extend(dated().filter(|place| {
            let name = &self.column(*place).name;
            !evident.contains(name)
                && self.recall(place.0).is_some_and(|recalled| recalled.common.contains(name))
        }));
        CommonDays { places, evident }
    }

    /// The names of a table's new numbers, if a day that was common no longer stands out. The
    /// values of a duration would then not show that it ends on that day.
    pub(super) fn suspects(
        &self,
        table: usize,
        common: &CommonDays,
        starts: &StartDates<'_>,
    ) -> Option<&'a BTreeSet<String>> {
        let recalled = self.recall(table)?;
        let has_faded = |name: &String| {
            let at = self.tables[table].position(name).filter(|at| *at < self.samples(table).len());
            at.map(|at| (table, at)).is_some_and(|place| {
                let is_accepted = self.is_reviewed(place) && self.treatment(place).is_kept();
                !common.evident.contains(name)
                    && !is_accepted
                    && starts.ending_on_one_day(self.sample(place), |_| true).is_none()
            })
        };
        // If the table has none of those columns now, nothing shows the day.
        let is_hidden = || recalled.common.is_empty() || recalled.common.iter().any(has_faded);
        (!recalled.new_numbers.is_empty() && is_hidden()).then_some(&recalled.new_numbers)
    }

    /// A question stays open until it is answered, also if the evidence was in an earlier release.
    pub(super) fn ask_about_recalled(&mut self) {
        let is_recalled = |place: &ColumnId| {
            let recalled = self.recall(place.0);
            recalled.is_some_and(|recalled| recalled.emptied.contains(&self.column(*place).name))
        };
        for place in self.places().filter(|at| is_recalled(at)).collect::<Vec<_>>() {
            let evidence = words!(
                "was emptied in an earlier release of this study, whose report gives the reason",
                "在本研究此前的发布中已被清空，原因见当时的报告"
            );
            self.ask(place, ColumnConcern::Protected, evidence, Vec::new());
        }
    }

    /// A study knows a table by its name in the release, and a node by that in the input.
    fn recall(&self, table: usize) -> Option<&'a Recalled> {
        let by_release_name = self.recalled.get(&self.tables[table].file);
        by_release_name.or_else(|| self.recalled.get(self.input_name(table)))
    }

    fn has_common_days(&self, place: ColumnId, longest_shift: Option<i32>) -> bool {
        let (column, sample) = (self.column(place), self.sample(place));
        let owners = self.owners(place.0).map(|(at, _)| self.sample((place.0, at)));
        let owner =
            |row: usize| owners.and_then(|owners| owners.rows[row]).map_or(row, usize::from);
        let days = (0..sample.rows.len()).filter_map(|row| {
            Some((dates::day_of(column.value_type, sample.text(row))?, owner(row) as u64 + 1))
        });
        has_common_days(column, days, longest_shift)
    }
}
