//! Incident response: affected patients, notification duties and deadlines, notices, reports and
//! drills.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! Figures about data come from evidence files, never from a node's plain word. Facts that only
//! people know, such as the time of discovery, are in a [`Case`], whose digest goes on the ledger.
//! The crate does no I/O and reads no clock.
//!
//! ```text
//!  evidence files --> Records --> Affected --+--> duties --> notices
//!                        |                   |
//!  Case -----------------+-------------------+--> Dossier <--> report.html
//! ```
//!
//! A report is a function of its [`Dossier`], and contains it. [`Dossier::check`] verifies the
//! evidence and writes the page again, so no word of the page can be changed unnoticed.
//!
//! ```
//! use medveil_incidents::{Affected, Law, duties};
//!
//! let affected = Affected { incomplete: true, ..Affected::default() };
//! let due = duties(&[Law::Eu], 0, &affected);
//! assert_eq!(due[0].due_ms, Some(72 * 3_600_000));
//! ```
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `case` | the kinds of emergencies, and what people state about one |
//! | `records` | the proven records and transactions |
//! | `affected` | the releases, datasets and patients that are affected |
//! | `referrals`, `impact` | the referrals that were opened; both together |
//! | `step` | the steps of a response, and how far each has come |
//! | `law` | duties to notify, with their deadlines |
//! | `notice` | drafts of notices |
//! | `dossier`, `page` | the content of a report and its check; the page |
//! | `drill`, `score` | the file of a drill, and its score |
//! | `time` | times as people read them |

mod affected;
mod case;
mod dossier;
mod drill;
mod impact;
mod law;
mod notice;
mod page;
mod records;
mod referrals;
mod score;
mod step;
mod time;

pub use affected::{Affected, Exposure, HeldDataset};
pub use case::{Case, CaseError, DRILL, Emergency, Holder, sha256};
pub use dossier::{Checked, Dossier, DossierError};
pub use drill::{Drill, DrillError, Limits};
pub use impact::Impact;
pub use law::{Addressee, Duty, Law, duties};
pub use notice::{Notice, notices};
pub use records::{Act, Records};
pub use referrals::{OpenedReferrals, is_referral_notice, referral_notice};
pub use score::{Check, Criterion, Score};
pub use step::{Progress, Remedy, Step};
pub use time::moment;

#[cfg(test)]
mod tests;
