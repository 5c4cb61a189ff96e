//! The confirmation sheet, on which a person confirms a source dictionary.
//!
//! ```text
//! export + dictionary -> Sheet -> Edit -> dictionary
//!                          ^------------------'
//! ```
//!
//! Patients and joins come first. The next sheet infers the columns with those answers as facts.
//! The desk, `medveil review` and the spreadsheet all show this one model.
//!
//! | module | job |
//! |---|---|
//! | `model` | the sheet and its lines |
//! | `choice`, `detail` | what a person can say, in both languages |
//! | `open`, `doubts`, `traits` | the columns that demand an answer; the direct questions |
//! | `proposal`, `preview`, `lines` | the entries; their input and output; their groups |
//! | `files` | each table's lasting name, and what its workbook hides |
//! | `disputes` | the cells that contradict a confirmed entry |
//! | `patient_rows` | a few patients' rows, for a preview of the doctor's page |
//! | `series` | the files of a folder that has one for each patient |
//! | `edit`, `relations` | answers about columns, and about patients and joins |
//! | `export`, `import` | the sheet as a spreadsheet |
//!
//! Examples are patient data, so the types that hold them have no `Debug`.

mod choice;
mod detail;
mod disputes;
mod edit;
mod export;
mod files;
mod import;
mod lines;
mod model;
mod patient_rows;
mod places;
mod preview;
mod proposal;
mod relations;
mod series;
mod traits;

pub use self::choice::{Aspect, Choice, Patient};
pub use self::detail::{Detail, Facet};
pub use self::edit::Edit;
pub use self::export::Values;
pub use self::import::ReturnedSheet;
pub use self::lines::Bulk;
pub use self::model::{Entry, Example, JoinLine, Line, Sheet, SheetError, Status, TableLine};
pub use self::patient_rows::SamplePatients;
pub use self::preview::excerpt;
pub use self::traits::{PersonalTrait, TraitLine};
pub use medveil_intake::table_cache::TableCache;
