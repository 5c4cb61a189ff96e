//! The samples of a profile, for checks that must not depend on the inferred schema.

use smol_str::SmolStr;

use crate::profile::Profile;

/// The samples of one column. They hold patient data.
pub struct SampledColumn<'a> {
    pub name: &'a str,
    /// The cells of evenly spaced rows; empty if missing.
    pub cells: &'a [SmolStr],
    /// Distinct values as hash, text and count, sorted by hash.
    pub values: Vec<(u64, &'a str, u64)>,
    /// `values` has exactly the values whose hash has this many leading zeros or more.
    pub level: u32,
}

impl Profile {
    /// The samples of each column, in the order of the file.
    pub fn sampled_columns(&self) -> impl Iterator<Item = SampledColumn<'_>> {
        self.columns.iter().enumerate().map(|(at, column)| {
            let entries = column.values.entries.iter();
            let mut values: Vec<_> = entries
                .filter(|(_, (text, _))| !text.is_empty())
                .map(|(hash, (text, count))| (*hash, text.as_str(), *count))
                .collect();
            values.sort_unstable();
            let level = column.values.scale().trailing_zeros();
            let name = self.located.get(at).map_or(&column.finding.name, |entry| &entry.name);
            SampledColumn { name, cells: &column.cells, values, level }
        })
    }
}
