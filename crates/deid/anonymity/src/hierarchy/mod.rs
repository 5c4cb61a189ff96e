//! Hierarchies of generalisation make the values of an attribute coarser, level by level.
//!
//! A [`Hierarchy`] is a table with one row for each value, the most specific label first:
//! `34; 30-39; 20-39; *`. Level 0 has the values themselves. Each higher level merges labels of the
//! level below, and never separates merged ones.
//!
//! This is the definition of ARX, whose files can be read unchanged. It is also that of L. Sweeney,
//! "Achieving k-anonymity privacy protection using generalization and suppression", IJUFKS 10(5),
//! 2002, section 3 (value generalization hierarchies).

use std::collections::HashMap;
use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::fast::FixedState;

use crate::cell;

mod assembly;
mod error;

pub use assembly::Assembly;
pub use error::HierarchyError;

/// The labels for the values of one attribute, level by level. Level 0 has the values themselves.
///
/// Every hierarchy has these properties:
///
/// - It is total: every value has exactly one label at every level. Values are distinct.
/// - It is monotone: two values with the same label at one level have the same label at every
///   higher level.
///
/// The last level need not be a single root.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Hierarchy {
    levels: Vec<Level>,
    index: HashMap<Box<str>, u32, FixedState>,
}

/// The labels of one level.
#[derive(Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Level {
    codes: Vec<u32>,
    labels: Vec<Box<str>>,
    leaves: Vec<u32>,
    parents: Vec<u32>,
}

impl Hierarchy {
    /// The highest number of rows. Codes have 32 bits, and no attribute of people has more values.
    pub const MAX_ROWS: usize = 1 << 28;

    /// Reads `rows`. Each has the labels of one value, from the most specific to the most general.
    ///
    /// # Errors
    /// The first invalid row, by its number. It is shorter or longer than the first one, repeats a
    /// value, or separates labels that were merged at a lower level. Having no rows is an error,
    /// too.
    pub fn from_rows(rows: Vec<Vec<String>>) -> Result<Hierarchy, HierarchyError> {
        let mut assembly = Assembly::new();
        for row in rows {
            assembly.push(row.iter().map(String::as_str))?;
        }
        assembly.finish()
    }

    /// The number of levels, including level 0. It is at least 1.
    pub fn levels(&self) -> usize {
        self.levels.len()
    }

    /// The number of values. As in ARX, this is the size of the attribute's domain: the rows of the
    /// hierarchy, whether or not they occur in the data.
    pub fn values(&self) -> usize {
        self.levels[0].codes.len()
    }

    /// The code of a value at level 0, which is its row, from 0. The value may be written in any
    /// way that [reads](cell::text) the same. `None` if the hierarchy doesn't have it.
    pub fn code(&self, value: &str) -> Option<u32> {
        let respelt = || {
            let text = cell::text(value);
            self.index.get(&*text).or_else(|| self.index.get(&*text.to_lowercase()))
        };
        self.index.get(value).or_else(respelt).copied()
    }

    /// The code of the label at `level`, for each value's code. Labels are numbered in the order of
    /// their first rows, without gaps.
    ///
    /// # Panics
    /// If there is no such level.
    pub fn codes(&self, level: usize) -> &[u32] {
        &self.levels[level].codes
    }

    /// The label for each label's code at `level`.
    ///
    /// # Panics
    /// If there is no such level.
    pub fn labels(&self, level: usize) -> &[Box<str>] {
        &self.levels[level].labels
    }

    /// The number of values (leaves) below each label at `level`. Divided by [`Hierarchy::values`],
    /// it is their share of the domain.
    ///
    /// # Panics
    /// If there is no such level.
    pub fn leaves(&self, level: usize) -> &[u32] {
        &self.levels[level].leaves
    }

    /// The code of the label one level above, for each label's code at `level`. It is empty at the
    /// last level.
    ///
    /// # Panics
    /// If there is no such level.
    pub fn parents(&self, level: usize) -> &[u32] {
        &self.levels[level].parents
    }

    /// Whether the last level has a single label, which covers all values.
    pub fn has_root(&self) -> bool {
        self.levels.last().is_some_and(|level| level.labels.len() == 1)
    }

    /// The labels of a value, from the value itself upwards.
    ///
    /// # Panics
    /// If there is no such value.
    pub fn row(&self, value: u32) -> impl Iterator<Item = &str> {
        self.levels.iter().map(move |level| &*level.labels[level.codes[value as usize] as usize])
    }
}

/// Shows only counts, because labels may be patient data.
impl fmt::Debug for Hierarchy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let labels: Vec<usize> = self.levels.iter().map(|level| level.labels.len()).collect();
        write!(f, "Hierarchy {{ labels: {labels:?} }}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(rows: &[&[&str]]) -> Vec<Vec<String>> {
        rows.iter().map(|row| row.iter().map(|label| (*label).to_owned()).collect()).collect()
    }

    fn hierarchy(given: &[&[&str]]) -> Result<Hierarchy, HierarchyError> {
        Hierarchy::from_rows(rows(given))
    }

    #[test]
    fn codes_are_rows_and_labels_count_their_leaves() {
        let h = hierarchy(&[&["a", "x", "*"], &["b", "y", "*"], &["c", "x", "*"]]).unwrap();
        assert_eq!((h.levels(), h.values(), h.has_root()), (3, 3, true));
        assert_eq!((h.code("c"), h.code("d")), (Some(2), None));
        assert_eq!(
            (h.codes(0), h.codes(1), h.codes(2)),
            (&[0, 1, 2][..], &[0, 1, 0][..], &[0, 0, 0][..])
        );
        assert_eq!(h.labels(1), &[Box::from("x"), Box::from("y")]);
        assert_eq!(
            (h.leaves(0), h.leaves(1), h.leaves(2)),
            (&[1, 1, 1][..], &[2, 1][..], &[3][..])
        );
        assert_eq!(
            (h.parents(0), h.parents(1), h.parents(2)),
            (&[0, 1, 0][..], &[0, 0][..], &[][..])
        );
        assert_eq!(h.row(2).collect::<Vec<_>>(), ["c", "x", "*"]);
    }

    #[test]
    fn a_hierarchy_without_a_root_is_allowed() {
        let h = hierarchy(&[&["a", "x"], &["b", "y"]]).unwrap();
        assert!(!h.has_root());
        assert_eq!(hierarchy(&[&["a"]]).unwrap().levels(), 1);
    }

    #[test]
    fn no_rows_and_no_columns_are_refused() {
        assert_eq!(hierarchy(&[]), Err(HierarchyError::Empty));
        assert_eq!(hierarchy(&[&[]]), Err(HierarchyError::NoColumns { row: 1 }));
    }

    #[test]
    fn a_ragged_row_is_refused_with_row_and_column() {
        let error = hierarchy(&[&["a", "x", "*"], &["b", "x"]]).unwrap_err();
        assert_eq!(error, HierarchyError::Ragged { row: 2, found: 2, expected: 3 });
        assert!(error.to_string().ends_with("row 2 lacks column 3"), "{error}");
        let error = hierarchy(&[&["a", "x"], &["b", "x", "*"]]).unwrap_err();
        assert!(error.to_string().ends_with("row 2 has a column 3 too many"), "{error}");
    }

    #[test]
    fn a_second_row_for_a_value_is_refused_with_both_rows() {
        let error = hierarchy(&[&["a", "x"], &["b", "x"], &["a", "x"]]).unwrap_err();
        assert_eq!(error, HierarchyError::Duplicate { first: 1, row: 3 });
    }

    #[test]
    fn labels_that_part_again_are_refused_with_both_rows_and_the_level() {
        let error =
            hierarchy(&[&["a", "w", "x", "1"], &["b", "y", "z", "2"], &["c", "v", "x", "2"]])
                .unwrap_err();
        assert_eq!(error, HierarchyError::NotMonotone { first: 1, row: 3, level: 2 });
        let text = error.to_string();
        assert!(text.contains("rows 1 and 3") && text.contains("level 2 (column 3)"), "{text}");
    }

    #[test]
    fn neither_errors_nor_debug_output_show_a_value() {
        let h = hierarchy(&[&["secret-a", "secret-x"], &["secret-b", "secret-x"]]).unwrap();
        assert!(!format!("{h:?}").contains("secret"));
        for given in [
            &[&["secret", "x"][..], &["secret", "x"]][..],
            &[&["secret-a", "secret"], &["b"]],
            &[&["a", "secret", "1"], &["b", "secret", "2"]],
        ] {
            let error = hierarchy(given).unwrap_err();
            assert!(
                !error.to_string().contains("secret") && !format!("{error:?}").contains("secret")
            );
        }
    }
}
