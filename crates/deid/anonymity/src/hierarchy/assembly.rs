//! Builds a hierarchy row by row. Labels become codes at once, so a row takes four bytes for each
//! level instead of its text.

use std::collections::HashMap;

use foldhash::fast::FixedState;

use super::{Hierarchy, HierarchyError, Level};
use crate::cell;

/// The rows so far. They satisfy the rules of [`Hierarchy`], because a row that breaks one is
/// refused.
#[derive(Default)]
pub struct Assembly {
    rows: usize,
    columns: Vec<LabelColumn>,
}

#[derive(Default)]
struct LabelColumn {
    known: HashMap<Box<str>, u32, FixedState>,
    level: Level,
}

impl Assembly {
    /// No rows yet.
    pub fn new() -> Self {
        Assembly::default()
    }

    /// Adds the labels for the next value, beginning with the value itself.
    ///
    /// # Errors
    /// A row that breaks a rule of [`Hierarchy`].
    pub fn push<'a>(
        &mut self,
        row: impl ExactSizeIterator<Item = &'a str>,
    ) -> Result<(), HierarchyError> {
        let number = self.rows + 1;
        if self.rows == 0 {
            if row.len() == 0 {
                return Err(HierarchyError::NoColumns { row: number });
            }
            self.columns.resize_with(row.len(), LabelColumn::default);
        }
        if row.len() != self.columns.len() {
            return Err(HierarchyError::Ragged {
                row: number,
                found: row.len(),
                expected: self.columns.len(),
            });
        }
        if self.rows == Hierarchy::MAX_ROWS {
            return Err(HierarchyError::TooManyRows { limit: Hierarchy::MAX_ROWS });
        }
        let mut below: Option<u32> = None;
        for (at, label) in row.enumerate() {
            let code = self.columns[at].code(label);
            match below {
                None if (code as usize) < self.rows => {
                    return Err(HierarchyError::Duplicate {
                        first: code as usize + 1,
                        row: number,
                    });
                }
                None => {}
                Some(below) => self.columns[at - 1].join(below, code).map_err(|first| {
                    HierarchyError::NotMonotone { first, row: number, level: at - 1 }
                })?,
            }
            below = Some(code);
        }
        self.rows += 1;
        Ok(())
    }

    /// The hierarchy of all rows.
    ///
    /// # Errors
    /// If there was no row.
    pub fn finish(self) -> Result<Hierarchy, HierarchyError> {
        let mut columns = self.columns.into_iter();
        let values = columns.next().ok_or(HierarchyError::Empty)?;
        let mut index = values.known;
        for (code, value) in values.level.labels.iter().enumerate() {
            // Of two values that read the same, the first one stands for other spellings.
            let text = cell::text(value);
            if *text != **value {
                index.entry((&*text).into()).or_insert(code as u32);
            }
        }
        for (code, value) in values.level.labels.iter().enumerate() {
            if value.contains(char::is_uppercase) {
                index.entry(cell::text(value).to_lowercase().into()).or_insert(code as u32);
            }
        }
        let mut levels = vec![values.level];
        levels.extend(columns.map(|column| column.level));
        Ok(Hierarchy { levels, index })
    }
}

impl LabelColumn {
    /// Returns the code of a label, and counts one more leaf for it.
    fn code(&mut self, label: &str) -> u32 {
        let level = &mut self.level;
        let code = match self.known.get(label) {
            Some(code) => *code,
            None => {
                let code = level.labels.len() as u32;
                level.labels.push(label.into());
                level.leaves.push(0);
                self.known.insert(label.into(), code);
                code
            }
        };
        level.leaves[code as usize] += 1;
        level.codes.push(code);
        code
    }

    /// Records that `label` is below `parent`. If it is already below another parent, the error is
    /// the first row (from 1) that says so.
    fn join(&mut self, label: u32, parent: u32) -> Result<(), usize> {
        let parents = &mut self.level.parents;
        if label as usize == parents.len() {
            parents.push(parent);
        } else if parents[label as usize] != parent {
            let first = self.level.codes.iter().position(|code| *code == label).unwrap_or_default();
            return Err(first + 1);
        }
        Ok(())
    }
}
