//! Compares a first delivery with the patients behind its recipient's exact figures.
//!
//! An exact sum, less the sum over the delivered records, describes whoever is missing from these.

use medveil_anonymity::fingerprint::both;
use medveil_anonymity::sketch::Sketch;
use medveil_errors::{Message, message};
use medveil_persons::register::PatientKey;
use serde::{Deserialize, Serialize};

use super::{Accounts, Subject};

/// Fewer patients do not hide each other. Queries have the same minimum.
const FEWEST: usize = 11;

/// A keyed sketch of a set of patients. It names none of them.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Cohort(Sketch);

impl Accounts {
    /// The cohort of these patients. Some may come several times.
    pub fn cohort(&self, patients: impl IntoIterator<Item = PatientKey>) -> Cohort {
        let secret = self.secrets().prf(&["cohorts"]).tag(&[]);
        let secret = u64::from_be_bytes(*secret.first_chunk().expect("a tag has 32 bytes"));
        let mut patients = Vec::from_iter(patients);
        patients.sort_unstable();
        patients.dedup();
        let mut sketch = Sketch::default();
        patients.into_iter().for_each(|patient| sketch.add(both(secret, patient)));
        Cohort(sketch)
    }

    /// Refuses a study's first delivery if the recipient has exact figures about nearly the same
    /// patients, unless a person has compared the two. `patients` is called only if it has any.
    pub(crate) fn check_cohort(
        &self,
        (study, recipient): (&str, &str),
        patients: impl FnOnce() -> Vec<PatientKey>,
    ) -> Result<(), Message> {
        let compared = Subject::Compared { study: study.to_owned() };
        let known = Vec::from_iter(self.of(Some(recipient)).filter_map(|own| own.cohort.as_ref()));
        if known.is_empty()
            || self.deliveries(study).next().is_some()
            || self.statements().iter().any(|statement| statement.subject == compared)
        {
            return Ok(());
        }
        let Cohort(own) = self.cohort(patients());
        let differences = known.into_iter().map(|Cohort(other)| own.difference(other));
        let Some(count) = differences.filter(|count| (1..FEWEST).contains(count)).min() else {
            return Ok(());
        };
        Err(message!(
            "study.recipient",
            "the recipient has an exact answer or a hosted study whose patients differ from these \
             by only {count}, so a sum less these records would describe them. Ways out: deliver \
             when {FEWEST} patients differ; or have a second person confirm that no exact figure \
             covers a delivered variable, with `medveil recipients --compared`",
            "接收方已有的精确答复或托管研究与本次交付仅相差 {count} 名患者，\
             用合计减去这些明细即可得知其信息。可选办法：待相差达到 {FEWEST} 名患者后再交付；\
             或由另一人确认已有的精确数字均不涉及所交付的变量，\
             并用 `medveil recipients --compared` 登记"
        ))
    }
}

/// Shows no patients.
impl std::fmt::Debug for Cohort {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Cohort").finish_non_exhaustive()
    }
}
