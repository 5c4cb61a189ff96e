//! Checks that a release matches its receipt, and that it follows from the raw data.
//!
//! | module | job |
//! |---|---|

//! | `raw` | the raw data and the decisions against the receipt; the checker's findings as checks |
//! | `release` | hands a source and its release to the checker |
//! | `tables`, `records`, `images` | read each format for it |
//! | `recount` | the counts of the receipt against those of the files |
//! | `own_release` | a run checks what it has written |

pub(crate) mod file_check;
mod images;
mod own_release;
mod raw;
mod records;
mod recount;
mod release;
mod tables;

use std::path::Path;

use medveil_deid_core::job::Job;
use medveil_deid_core::receipt::Contradiction;
use medveil_errors::{Coded, message, phrase};
use medveil_intake::error::DatasetError;

use self::raw::AuthenticRelease;
use crate::integrity::Integrity;

pub(crate) use self::own_release::check_if_asked;
pub use self::raw::RawData;
pub use self::release::check_release;
pub use crate::integrity::verification::Verification;

/// Checks the receipt at `path` against the files beside it, and with `raw` against the raw data.
///
/// # Errors
/// Only files that cannot be read. Statements that do not hold are in the [`Verification`].
pub fn verify(
    path: &Path,
    raw: Option<&RawData<'_>>,
    job: &Job<'_>,
) -> Result<Verification, DatasetError> {
    let Integrity { receipt, plan, folder, mut result } = Integrity::check(path, job)?;
    let Some(raw) = raw else { return Ok(result) };

    let study = receipt.study_of(raw.key, raw.seed);
    let contradictions = receipt.contradictions_under(raw.key, &study);
    result.add(
        phrase!("key, seed and authentication code fit", "密钥、种子和认证码相符"),
        contradictions.iter().map(Coded::to_message).collect(),
    );
    let is_other_secret = |found: &Contradiction| {
        matches!(found, Contradiction::Key | Contradiction::Seed | Contradiction::Known)
    };
    if contradictions.iter().any(is_other_secret) {
        // Another key, seed or list makes another release of the same data, so nothing more can be
        // checked.
    } else if !receipt.has_roster_of(&study) {
        result.add(
            phrase!("the table of patients is that of the run", "患者对照表与当次运行一致"),
            vec![message!(
                "verify.patients",
                "`--patients` must name the table that the run had, if it had one",
                "`--patients` 须与当次运行所用的对照表一致；若当时未使用，请省略"
            )],
        );
    } else {
        let release = AuthenticRelease { receipt: &receipt, plan: &plan, folder };
        raw::check(release, raw, study, job, &mut result)?;
    }
    Ok(result)
}
