//! Searches for the transformation with the lowest loss among those that satisfy the privacy
//! models.
//!
//! - `problem` has the input: the table as `tuples` (packed by `key`), with the `people` behind
//!   them, the hierarchies and the models.
//! - `solution` starts the search. `exact` finds the best node of the `lattice`, and `solve_local`
//!   the best local recoding, with `local`.
//! - `check` judges a single node by the `criteria`, and uses `index` for grouping.
//! - `recoding` applies the result to records. `achieved`, `explain` and `searched` describe it.

mod achieved;
mod check;
mod criteria;
mod exact;
mod explain;
mod index;
mod key;
mod lattice;
mod local;
mod people;
mod problem;
mod recoding;
mod searched;
mod solution;
mod solve_local;
mod tuples;

pub use achieved::Achieved;
pub(crate) use criteria::prepare as prepare_criterion;
pub use exact::Effort;
pub use explain::{Explanation, FrontierPoint, Neighbour, Price, explain, frontier, neighbours_of};
pub use index::Index;
pub use people::People;
pub use problem::{Attribute, Problem, ProblemError, Sensitive};
pub use recoding::Recoding;
pub use searched::{Comparison, SearchResult, Searched, SearchedColumn, SearchedModel, Step};
pub use solution::{Candidate, Outcome, Solution, solve};
pub use solve_local::{LocalOutcome, solve_locally};
pub use tuples::{Counter, TooManyRecords, Tuples};
