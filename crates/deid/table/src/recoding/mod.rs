//! The two passes of a recoding: one observes a table, and the other writes its labels.
//!
//! [`medveil_recoding`] decides the labels between them.
//!
//! | module | job |
//! |---|---|
//! | `observe`, `stay`, `echoes` | collect the quasi-identifiers and the length of each stay |
//! | `first_days` | collects what limits recoded births |
//! | `roll_call` | shows a study's register the released patients |
//! | `apply`, `labels` | write the levels of a global search; the labels of a local one |
//! | `timeline` | moves dates with recoded stays |
//! | `dates` | finds the columns of dates, and the first day of each record |
//! | `runs` | finds the neighbouring records that need to be read only once |
pub(crate) mod apply;
pub(crate) mod dates;
pub(crate) mod echoes;
pub(crate) mod first_days;
pub(crate) mod labels;
pub(crate) mod observe;
pub(crate) mod roll_call;
pub(crate) mod runs;
pub(crate) mod stay;
pub(crate) mod timeline;
