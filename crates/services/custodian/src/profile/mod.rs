//! Profiles a dataset for the catalogue: its patients, period, completeness and distributions.
//!
//! All members read these figures, and can keep those of earlier versions. So:
//! - Nobody counts who has refused any use.
//! - Every figure counts patients, has its own noise, is rounded, and is omitted if it is small.
//!   Subtracting parts from a total therefore leaves noise.
//! - The figures are stored, and repeated until a tenth of the patients would count differently.
//!   So asking again cannot average the noise away, and no two profiles differ by a few patients.
//!
//! | module | subject |
//! |---|---|
//! | `refusers` | the patients who are left out |
//! | `tally` | the patients behind each figure |
//! | `figures` | their protected numbers |
//! | `ranges` | the fixed grids on which numbers are counted |

mod figures;
mod ranges;
mod refusers;
mod tally;

use std::collections::BTreeSet;
use std::path::Path;

use medveil_protocol::{DatasetProfile, Variable, VariableProfile};
use serde::{Deserialize, Serialize};

use self::figures::{MIN_SHOWN, Noise};
pub(crate) use self::refusers::Refusers;
use self::tally::Tally;
use crate::error::{CustodianError, JobError, file_fault};
use crate::files::make_private;
use crate::record_patients::RecordPatients;
use crate::source::Dataset;

/// Adds figures to the drafted `variables` of `source`, and returns those of the whole dataset.
/// `memory` is the private file for this dataset's latest figures.
pub(crate) fn profile(
    source: &Dataset,
    (patients, refusers): (&RecordPatients, &Refusers),
    patient_column: &str,
    variables: &mut [Variable],
    memory: &Path,
) -> Result<DatasetProfile, JobError> {
    let tally = Tally::read(source, patients, refusers, patient_column, variables)?;
    let (layout, fingerprints) = (tally.layout(variables), tally.fingerprints());
    let stored = std::fs::read(memory).ok().and_then(|json| serde_json::from_slice(&json).ok());
    let edition = match stored.filter(|stored: &Edition| stored.fits(&layout, &fingerprints)) {
        Some(stored) => stored,
        None => {
            let (dataset, variables) = Noise::new()?.protect(&tally);
            let edition = Edition { layout, fingerprints, dataset, variables };
            edition.store(memory)?;
            edition
        }
    };
    for (variable, profile) in variables.iter_mut().zip(edition.variables) {
        variable.profile = profile;
    }
    Ok(edition.dataset)
}

/// Protected figures, with what is needed to tell whether they are out of date.
#[derive(Serialize, Deserialize)]
struct Edition {
    /// Each variable, with the way in which it is counted.
    layout: Vec<String>,
    /// For each patient, a digest of the figures in which they count.
    fingerprints: BTreeSet<u64>,
    dataset: DatasetProfile,
    variables: Vec<Option<VariableProfile>>,
}

impl Edition {
    fn fits(&self, layout: &[String], fingerprints: &BTreeSet<u64>) -> bool {
        let before = self.fingerprints.len();
        let unchanged = self.fingerprints.intersection(fingerprints).count();
        let changed = before.max(fingerprints.len()) - unchanged;
        self.layout == layout && changed < (before / 10).max(MIN_SHOWN as usize)
    }

    fn store(&self, path: &Path) -> Result<(), CustodianError> {
        path.parent().map(make_private).transpose()?;
        let json = serde_json::to_vec(self).expect("figures have a form in JSON");
        crate::durable::write(path, &path.with_extension("partial"), &json)
            .map_err(file_fault(path))
    }
}
