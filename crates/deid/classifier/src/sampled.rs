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
    /// The number of sampled rows.
    pub fn sampled_rows(&self) -> usize {
        self.columns.iter().map(|column| column.cells.len()).max().unwrap_or(0)
    }

    /// What `describe` makes of the samples of each column, in the order of the file.
    pub fn map_samples<T: Send>(
        &self,
        describe: impl Fn(&SampledColumn<'_>) -> T + Sync,
    ) -> Vec<T> {
        medveil_parallel::map_small(
            self.threads,
            self.columns.iter().enumerate(),
            |(at, column)| {
                let entries = column.values.entries.iter();
                let mut values: Vec<_> = entries
                    .filter(|(_, (text, _))| !text.is_empty())
                    .map(|(hash, (text, count))| (*hash, text.as_str(), *count))
                    .collect();
                values.sort_unstable();
                let level = column.values.scale().trailing_zeros();
                let name = self.located.get(at).map_or(&column.finding.name, |entry| &entry.name);
                describe(&SampledColumn { name, cells: &column.cells, values, level })
            },
        )
    }
}
