//! The distribution of one sensitive attribute in a class.

/// The number of occurrences of each value in a class and in the whole table.
#[derive(Clone, Copy, Debug)]
pub struct Histogram<'a> {
    /// The codes in the class in ascending order, each with its number of records.
    pub class: &'a [(u32, u32)],
    /// The number of records in the class.
    pub records: u64,
    /// The number of records in the table for each code.
    pub table: &'a [u64],
    /// The number of records in the table.
    pub table_records: u64,
}

impl Histogram<'_> {
    /// Each value in the class, with its share of the class's records.
    pub fn shares(&self) -> impl Iterator<Item = (u32, f64)> {
        self.class.iter().map(|(code, n)| (*code, f64::from(*n) / self.records as f64))
    }

    /// The share of the table's records with this value.
    pub fn table_share(&self, code: u32) -> f64 {
        self.table[code as usize] as f64 / self.table_records as f64
    }
}

#[cfg(test)]
pub(super) mod testing {
    use super::Histogram;

    /// Calls `test` with a histogram. `class` and `table` have the number of records for each code.
    pub(in crate::model) fn with<T>(
        class: &[u32],
        table: &[u64],
        test: impl FnOnce(&Histogram<'_>) -> T,
    ) -> T {
        let present: Vec<(u32, u32)> =
            (0..).zip(class.iter().copied()).filter(|(_, n)| *n > 0).collect();
        let records = class.iter().map(|n| u64::from(*n)).sum();
        test(&Histogram { class: &present, records, table, table_records: table.iter().sum() })
    }
}
