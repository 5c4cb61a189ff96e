//! Whether a label stands for a value.
//!
//! | module | job |
//! |---|---|
//! | `variable` | one value and its label |
//! | `bands` | the recorded bounds behind a number or a date |
//! | `row` | which columns of a table may have labels; the cells that tell one stay |

mod bands;
mod row;
mod variable;

pub(crate) use self::row::RowLabels;
pub(crate) use self::variable::{Labelled, Variable, may_be_lower, takes_lowest};
