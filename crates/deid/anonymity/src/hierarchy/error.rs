//! Hierarchy errors and their locations. They contain no values, because a hierarchy may be derived
//! from data.

use medveil_errors::Coded;

/// The reason why rows are no valid hierarchy. Rows and columns count from 1, and levels from 0
/// (the values themselves).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum HierarchyError {
    /// There is no row.
    #[error("the hierarchy has no rows")]
    #[coded("hierarchy.invalid", "泛化层次没有任何行")]
    Empty,
    /// A row without a value.
    #[error("row {row} of the hierarchy has no columns")]
    #[coded("hierarchy.invalid", "泛化层次的第 {row} 行没有任何列")]
    NoColumns { row: usize },
    /// A row with fewer or more columns than the first.
    #[error(
        "row {row} of the hierarchy has {found} columns where the first row has {expected}: {}",
        ragged(*row, *found, *expected)
    )]
    #[coded("hierarchy.invalid", "泛化层次的第 {row} 行有 {found} 列，而首行有 {expected} 列")]
    Ragged {
        row: usize,
        /// The number of its columns.
        found: usize,
        /// The number of columns in the first row.
        expected: usize,
    },
    /// Two rows have the same value.
    #[error("rows {first} and {row} of the hierarchy are for the same value (column 1)")]
    #[coded("hierarchy.invalid", "泛化层次的第 {first} 行与第 {row} 行对应同一取值（第 1 列）")]
    Duplicate {
        /// The first row of the value.
        first: usize,
        /// The second row of the value.
        row: usize,
    },
    /// Two rows share a label at one level, but have two labels at the next. Generalising further
    /// would separate them again.
    #[error(
        "rows {first} and {row} of the hierarchy have one label at level {level} (column {}) and \
         two at level {} (column {}): merged values must stay merged at every higher level",
        level + 1, level + 1, level + 2
    )]
    #[coded(
        "hierarchy.invalid",
        "泛化层次的第 {first} 行与第 {row} 行在第 {} 列相同，在第 {} 列却不同：\
         已合并的取值在更高层级不能再分开",
        level + 1, level + 2
    )]
    NotMonotone {
        /// The earlier row.
        first: usize,
        /// The later row.
        row: usize,
        /// The level at which they share a label.
        level: usize,
    },
    /// There are more rows than codes.
    #[error("the hierarchy has more than {limit} rows")]
    #[coded("hierarchy.too_large", "泛化层次超过 {limit} 行")]
    TooManyRows {
        /// The highest possible number of rows.
        limit: usize,
    },
}

fn ragged(row: usize, found: usize, expected: usize) -> String {
    if found < expected {
        format!("row {row} lacks column {}", found + 1)
    } else {
        format!("row {row} has a column {} too many", expected + 1)
    }
}
