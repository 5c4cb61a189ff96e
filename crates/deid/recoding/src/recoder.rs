//! Recodes the tables of a run as often as its tightening asks.

use std::fmt;
use std::path::Path;
use std::sync::OnceLock;

use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::Study;

use super::outcome::LocalRecoding;
use super::preparation::Preparation;
use super::{group, need, public, shards};
use crate::observe::Observations;
use crate::settings::{RecodingSettings, Tightening};
use crate::solved_tables::SolvedTables;

/// A search over all records may take this many times the run's memory, as a query may.
const MEMORY_FACTOR: usize = 16;

/// About what it takes for each record with a quasi-identifier.
const BYTES_PER_RECORD: u64 = 200;

/// The observations of a run. A try that only empties other columns reuses earlier classes.
pub struct Recoder {
    tables: Vec<Observations>,
    /// The solution to which a restart returns, and the latest, if memory allows.
    solved: Vec<(Tightening, SolvedTables)>,
    preparation: OnceLock<Preparation>,
    is_last_try: bool,
}

impl Recoder {
    pub fn new(tables: Vec<Observations>) -> Recoder {
        Recoder { tables, solved: Vec::new(), preparation: OnceLock::new(), is_last_try: false }
    }

    /// Lets the next try consume the observations, which saves a copy. No other may follow.
    #[must_use]
    pub fn for_last_try(self) -> Recoder {
        Recoder { is_last_try: true, ..self }
    }

    pub fn tables(&self) -> &[Observations] {
        &self.tables
    }

    /// One try. All must have the same plan and study.
    ///
    /// # Errors
    /// Those of [`LocalRecoding::new`].
    pub fn recode(
        &mut self,
        (plan, folder): (&Plan, Option<&Path>),
        study: &Study,
        tightening: &Tightening,
        job: &Job<'_>,
    ) -> Result<LocalRecoding, TableError> {
        let Some(privacy) = &plan.privacy else { return Ok(LocalRecoding::default()) };
        let privacy = &privacy.for_study(study);
        let settings =
            &RecodingSettings::new((plan, folder), privacy, study, tightening, job.threads);
        let recoding = match tightening.shards() {
            1 => LocalRecoding::finish(self.solution(settings, job)?, settings),
            _ => shards::solve(self.tables_for_try(), settings, job)?,
        };
        Ok(LocalRecoding { left_out: tightening.left_out.clone(), ..recoding })
    }

    fn solution(
        &mut self,
        settings: &RecodingSettings<'_>,
        job: &Job<'_>,
    ) -> Result<SolvedTables, TableError> {
        let wanted = settings.tightening.of_classes();
        if let Some((_, solved)) = self.solved.iter().find(|(own, _)| *own == wanted) {
            return Ok(solved.clone());
        }
        check_size(&self.tables, job)?;
        let records: u64 = self.tables.iter().map(Observations::len).sum();
        if self.is_last_try || records * BYTES_PER_RECORD > job.memory as u64 {
            return solve(self.tables_for_try(), None, settings, job);
        }

        if self.solved.iter().any(|(own, _)| own.frozen != wanted.frozen) {
            (self.solved, self.preparation) = Default::default();
        }
        self.solved.retain(|(own, _)| own.class_size == settings.tightening.restart_size);
        let solved = solve(self.tables.clone(), Some(&self.preparation), settings, job)?;
        self.solved.push((wanted, solved.clone()));
        Ok(solved)
    }

    fn tables_for_try(&mut self) -> Vec<Observations> {
        if self.is_last_try { std::mem::take(&mut self.tables) } else { self.tables.clone() }
    }
}

/// Shows no values, because they are patient data.
impl fmt::Debug for Recoder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Recoder").finish_non_exhaustive()
    }
}

/// The classes and labels of all records at once.
pub(super) fn solve(
    tables: Vec<Observations>,
    prepared: Option<&OnceLock<Preparation>>,
    settings: &RecodingSettings<'_>,
    job: &Job<'_>,
) -> Result<SolvedTables, TableError> {
    let tables = tables.into_iter().map(Observations::into_memory);
    let tables: Vec<Observations> = tables.collect::<Result<_, _>>()?;
    let mut refusals = need::check_names(settings.privacy, &tables)?;
    let headers = tables.iter().map(|table| (table.file.clone(), table.headers.clone())).collect();
    let mut solved = match settings.knows_everything {
        // A public release prepares each table by itself.
        true => public::solve(tables, settings, job)?,
        false => group::solve(tables, prepared, settings, job)?,
    };
    refusals.append(&mut solved.refusals);
    Ok(SolvedTables { headers, refusals, ..solved })
}

/// Refuses a search over all records that would take many times the run's memory.
fn check_size(tables: &[Observations], job: &Job<'_>) -> Result<(), TableError> {
    let records: u64 = tables.iter().map(Observations::len).sum();
    let limit = job.memory.saturating_mul(MEMORY_FACTOR);
    if records > shards::RECORDS.max(limit as u64 / BYTES_PER_RECORD) {
        return Err(TableError::new(Trouble::TooMuchToHold { limit }));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroUsize;
    use std::sync::atomic::AtomicBool;

    use medveil_deid_core::kind::Kind;
    use medveil_deid_core::plan::builtin;
    use medveil_deid_core::study::MasterKey;

    use super::*;

    #[test]
    fn a_later_try_equals_a_fresh_recoding() {
        let mut table =
            Observations::for_patients("a.csv", &[("sex", Kind::Sex), ("age", Kind::Age)]);
        for patient in 0..60_usize {
            let age = (20 + patient * patient % 59).to_string();
            table.push(&patient.to_string(), &[["F", "M"][patient % 2], &age]);
        }
        let plan = Plan::from_toml(builtin::text("research-cohort").unwrap()).unwrap();
        let study = Study::new(&MasterKey::from_bytes([1; 32]), "test", plan.head.suite, None);
        let job = Job {
            threads: NonZeroUsize::MIN,
            memory: 1 << 20,
            max_record: 1 << 20,
            hints: medveil_deid_core::csv::dialect::Hints::default(),
            cancelled: &AtomicBool::new(false),
            progress: &|_| (),
        };
        let mut recoder = Recoder::new(vec![table.clone()]);
        for (class_size, emptied) in [(0, None), (12, None), (12, Some(0)), (0, Some(1))] {
            let tightening = Tightening { class_size, ..Tightening::default() }
                .emptying(emptied.map(|at| ("a.csv".to_owned(), at)).into_iter());
            let [later, fresh] = [
                recoder.recode((&plan, None), &study, &tightening, &job),
                LocalRecoding::new(vec![table.clone()], (&plan, None), &study, &tightening, &job),
            ]
            .map(|found| borsh::to_vec(&found.unwrap()).unwrap());
            assert_eq!(later, fresh);
        }
    }
}
