//! Checks a release against its receipt.

use std::path::Path;

use medveil_errors::Message;
use medveil_run::RawData;

use crate::Error;
use crate::job::job;

/// The result of checking a release.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub enum Verdict {
    /// Everything that was checked holds.
    Holds,
    /// The files are intact, but a draft, which must not be shared.
    Draft,
    /// The release, its receipt or the raw data differ, in these ways.
    Differs(Vec<Message>),
    /// Nothing is wrong, but some values cannot be proved, since the release has no decisions.
    Unproven {
        /// The name of that engine, such as `medveil 0.4.0`.
        engine: String,
    },
}

/// Checks that the files in `folder` are those of its receipt. This needs no key.
/// [`Study::verify`](crate::Study::verify) also checks them against the raw data.
///
/// # Errors
/// The receipt cannot be read.
pub fn verify(folder: impl AsRef<Path>) -> Result<Verdict, Error> {
    check(folder.as_ref(), None)
}

pub(crate) fn check(folder: &Path, raw: Option<&RawData<'_>>) -> Result<Verdict, Error> {
    let found =
        medveil_run::verify(&folder.join("receipt.json"), raw, &job()).map_err(Error::of_run)?;
    let repeated_by = found.repeated_by().map(str::to_owned);
    let mut differences = Vec::new();
    for check in found.checks {
        let title = check.title();
        differences.extend(check.difference.map(|difference| {
            medveil_errors::message!(difference, "{title}: {difference}", "{title}：{difference}")
        }));
    }
    Ok(match repeated_by {
        _ if !differences.is_empty() => Verdict::Differs(differences),
        Some(engine) => Verdict::Unproven { engine },
        None if found.draft => Verdict::Draft,
        None => Verdict::Holds,
    })
}
