//! Apache Parquet.
//!
//! | module | subject |
//! |---|---|
//! | `reader`, `writer` | decodes a table; encodes its release |
//! | `file`, `stored`, `text`, `int96` | batches; one file; values as text; old timestamps |
//! | `table`, `layout`, `chain` | a table that is read by value; its columns; its records |
//! | `logical`, `convert` | the types that a writer meant; stored values in these types |
//! | `values`, `zone`, `description` | the cells of such a table; time zones; its receipt entry |
//! | `loan`, `chunks` | tables that stay in the caller's memory; files that are encrypted |
//! | `record`, `part` | the bytes of a record's leaf; files with some of the records |
//! | `look`, `recode` | the first records; a table that is generalised without a plan |
//! | `merge` | one file from the files of a partitioned table, for earlier receipts |
//! | `plain` | one file from a table that is read by value, for registration |
//! | `batch`, `cells`, `encode` | from Arrow to codes; the bytes of a cell; from codes to Arrow |
//! | `coded_rows`, `order` | released rows of codes; writes them, shuffled if the plan says so |
//! | `spread`, `parts` | a table on several machines; its release |

pub(super) mod batch;
mod cells;
mod chain;
pub(super) mod chunks;
pub(crate) mod coded_rows;
mod convert;
pub(super) mod description;
pub(crate) mod encode;
pub(super) mod file;
mod int96;
mod layout;
pub(super) mod loan;
pub(super) mod logical;
pub(super) mod look;
pub(super) mod merge;
pub(super) mod order;
pub(super) mod part;
pub(super) mod parts;
mod plain;
pub(super) mod reader;
pub(super) mod recode;
pub mod record;

mod stored;
pub(super) mod table;
mod text;
pub(super) mod values;
pub(super) mod writer;
pub(super) mod zone;
