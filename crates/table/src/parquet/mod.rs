//! Apache Parquet.
//!
//! | module | subject |
//! |---|---|
//! | `format`, `reader` | the two interfaces of a table |
//! | `file`, `text`, `int96` | batches of a file; their values as text; old timestamps |
//! | `loan` | tables that stay in the caller's memory |
//! | `record`, `part` | the bytes of a record's leaf; files with some of the records |
//! | `look`, `run`, `recode` | kinds and roots; a plan's release; a generalised table |
//! | `merge` | one file from the files of a partitioned table |
//! | `order` | writes records, shuffled if the plan says so |
//! | `spread`, `partition`, `parts` | a table on several machines; the work of one; the release |

mod file;
pub(super) mod format;
mod int96;
pub(super) mod loan;
pub(super) mod look;
pub(super) mod merge;
mod order;
pub(super) mod part;
pub(super) mod partition;
pub(super) mod parts;
pub(super) mod reader;
pub(super) mod recode;
pub mod record;
pub(super) mod run;
pub(super) mod spread;
mod text;
