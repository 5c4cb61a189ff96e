//! The length of a stay. Shifting both of its dates keeps it, and a visitor knows it.

use medveil_deid_core::code::calendar::Order;
use medveil_schema::Role;
use medveil_treatment::labels::stay::{echo, read};

use super::dates;
use crate::bind::Binding;

/// The columns that tell the length of a stay.
pub(super) struct StayColumns {
    start: usize,
    /// The discharge date, in each of its forms.
    ends: Vec<usize>,
    /// The columns that state the number of days.
    lengths: Vec<usize>,
    order: Option<Order>,
    /// Whether a discharge date must not be empty.
    is_required: bool,
}

impl StayColumns {
    pub(super) fn find(binding: &Binding) -> Option<StayColumns> {
        let roles = &binding.roles;
        let dates = dates::columns(binding);
        let table = binding.model.as_ref().map(|model| &model.table);
        let lists_visits =
            table.zip(binding.visit_number()).is_some_and(|(t, at)| t.columns[at].primary);
        let is_end = |at: &usize| roles[*at].ends_stay(lists_visits);
        let (ends, others): (Vec<usize>, Vec<usize>) = dates.partition(is_end);
        let end = *ends.first()?;
        let is_length =
            |at: &usize| binding.columns[*at].released() && roles[*at].has(Role::StayLength);
        Some(StayColumns {
            start: others.into_iter().find(|at| roles[*at].has(Role::StayStart))?,
            ends,
            lengths: (0..binding.columns.len()).filter(is_length).collect(),
            order: table.and_then(|table| table.date_order),
            is_required: table.is_some_and(|table| table.columns[end].required),
        })
    }

    pub(super) fn start(&self) -> usize {
        self.start
    }

    pub(super) fn end(&self) -> usize {
        self.ends[0]
    }

    pub(super) fn reads(&self, column: usize) -> bool {
        column == self.start || column == self.end()
    }

    /// The columns that change with the length.
    pub(super) fn columns(&self) -> impl Iterator<Item = usize> {
        self.ends.iter().chain(&self.lengths).copied()
    }

    /// The day of admission and the length of a record that has a whole stay.
    pub(super) fn span<'a>(&self, cell: impl Fn(usize) -> &'a str) -> Option<(i32, i32)> {
        let (days, end) = read(self.order, cell(self.start), cell(self.end()))?;
        Some((end.date.day_number() - days, days))
    }

    /// The length of a record's stay.
    pub(super) fn days<'a>(&self, cell: impl Fn(usize) -> &'a str) -> Option<i32> {
        read(self.order, cell(self.start), cell(self.end())).map(|(days, _)| days)
    }

    /// The columns with other dates that fall within a record's stay. If the length is hidden, they
    /// can neither stay nor be scaled. There are none where the stay must keep a discharge date.
    pub(super) fn dates_within<'a>(
        &self,
        binding: &Binding,
        cell: impl Fn(usize) -> &'a str,
    ) -> Vec<usize> {
        let Some(days) = self.days(&cell).filter(|_| !self.is_required) else { return Vec::new() };
        let is_within = |at: &usize| {
            let day = read(self.order, cell(self.start), cell(*at));
            day.is_some_and(|(day, _)| (0..=days).contains(&day))
                && !self.ends.contains(at)
                && !binding.roles[*at].has(Role::StayStart)
        };
        dates::columns(binding).filter(is_within).collect()
    }

    /// The new text of another column; `None` unless this cell repeats the stay.
    pub(super) fn echo<'a>(
        &self,
        column: usize,
        days: Option<i32>,
        cell: impl Fn(usize) -> &'a str,
    ) -> Option<String> {
        let days = days.or(self.is_required.then_some(0));
        echo(self.order, [self.start, self.end(), column].map(cell), days)
    }

    /// A cell of one of the [columns](StayColumns::columns) for a stay of `days`, or of a hidden
    /// length.
    pub(super) fn write<'a>(
        &self,
        column: usize,
        days: Option<i32>,
        cell: impl Fn(usize) -> &'a str,
    ) -> String {
        if self.lengths.contains(&column) {
            return days.map(|days| days.to_string()).unwrap_or_default();
        }
        let mut text = String::new();
        let days = days.or(self.is_required.then_some(0));
        if let Some((days, (actual, end))) =
            days.zip(read(self.order, cell(self.start), cell(column)))
        {
            end.write_shifted(days - actual, &mut text);
        }
        text
    }
}
