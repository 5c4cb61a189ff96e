//! A hospital's own allele counts for an association job.
//!
//! Cases and controls come from the attempt's copy of the consenting patients' records. So a sample
//! is counted only if its patient has consented. No genotype is copied.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_genomics::{
    Absent, AssociationQuestion, Counts, FEWEST_IN_GROUP, Fault, GenomicsError, Phenotypes,
    count_at_least,
};
use medveil_ledger::state::job::JobFault;
use medveil_ledger::state::study::Contribution;
use medveil_table::{Hints, Job as Run};

use super::{Part, Stop};
use crate::custodian::Custodian;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::records::MAX_RECORD;
use crate::settings::{DatasetSettings, GenotypeSettings};
use crate::vault::Vault;

/// The extensions of the files in a folder of genotypes.
const ENDINGS: [&str; 3] = [".vcf", ".vcf.gz", ".vcf.bgz"];

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The settings of the job's dataset and of its genotypes.
    pub(super) fn genotypes(
        &self,
        part: &Part,
    ) -> Result<(&DatasetSettings, &GenotypeSettings), Stop> {
        let dataset = self.dataset(part.job.hospitals[&self.ledger.organisation()]).ok();
        let found = dataset.and_then(|(dataset, _)| {
            Some((dataset, self.settings.genotypes.iter().find(|it| it.dataset == dataset.label)?))
        });
        found.ok_or_else(|| part.unreadable(&"`[[releases.genotypes]]` does not name the dataset"))
    }

    /// Counts the alleles. Returns them with the ids of the cases and of the controls among them.
    pub(super) fn count_alleles(
        &self,
        part: &Part,
        question: &AssociationQuestion,
        fewest: u64,
    ) -> Result<(Counts, [BTreeSet<String>; 2]), Stop> {
        let (dataset, genotypes) = self.genotypes(part)?;
        // The tables that are read for a question lack records that it does not select.
        let ids = |selected: &medveil_jobs::Question| -> Result<BTreeSet<String>, Stop> {
            let tables = self.query_records(part, &selected.clone().into())?.tables;
            selected.patient_ids(&tables, &dataset.patient).map_err(|it| part.leave(&it))
        };
        let (everybody, cases) = (ids(&question.everybody)?, ids(&question.cases)?);
        let run = Run {
            threads: self.settings.threads,
            memory: self.settings.memory_mib.get() << 20,
            max_record: MAX_RECORD,
            hints: Hints::default(),
            cancelled: &AtomicBool::new(false),
            progress: &|_| (),
        };
        let mut samples: BTreeMap<String, String> = match &genotypes.samples {
            Some(path) => Phenotypes::samples(path, &run).map_err(|it| part.unreadable(&it))?,
            None => everybody.iter().map(|id| (id.clone(), id.clone())).collect(),
        };
        samples.retain(|patient, _| everybody.contains(patient));
        let status = samples.iter().map(|(id, sample)| (sample.clone(), cases.contains(id)));
        // With noise, not even a refusal may depend on who is a case.
        let fewest = match question.noise {
            Some(_) => 0,
            None => u32::try_from(fewest).unwrap_or(u32::MAX).max(FEWEST_IN_GROUP),
        };
        let absent =
            if genotypes.absent_is_reference { Absent::Reference } else { Absent::Missing };
        let files = files(genotypes).map_err(|error| {
            part.unreadable(&format_args!("{}: {error}", genotypes.path.display()))
        })?;
        let counts = count_at_least(fewest, &files, &question.variants, &status.collect(), absent);
        let counts = counts.map_err(|error| match error {
            GenomicsError::File { fault: Fault::Few(..), .. } => {
                tracing::warn!(job = %part.id, fewest, "too few cases or controls have a sample");
                Stop::Leave(JobFault::FewPatients)
            }
            error => part.unreadable(&error),
        })?;
        if counts.absent > 0 && question.noise.is_some() && absent == Absent::Missing {
            tracing::warn!(job = %part.id, "with noise, untyped variants count as the reference");
        }
        if counts.samples.len() as u64 > Contribution::MAX_PEOPLE {
            return Err(Stop::Leave(JobFault::TooLarge));
        }
        samples.retain(|_, sample| counts.samples.contains(sample));
        let (cases, controls) = samples.into_keys().partition(|id| cases.contains(id));
        Ok((counts, [cases, controls]))
    }
}

impl Part {
    /// Logs why the genotypes cannot be read. The reason has no sample and no genotype.
    fn unreadable(&self, error: &dyn std::fmt::Display) -> Stop {
        tracing::warn!(job = %self.id, %error, "the genotypes cannot be read");
        Stop::Leave(JobFault::Source)
    }
}

/// The VCF, or those of the folder in the order of their names.
fn files(genotypes: &GenotypeSettings) -> std::io::Result<Vec<PathBuf>> {
    if !genotypes.path.is_dir() {
        return Ok(vec![genotypes.path.clone()]);
    }
    let entries = std::fs::read_dir(&genotypes.path)?.map(|entry| Ok(entry?.path()));
    let mut files = entries.collect::<std::io::Result<Vec<PathBuf>>>()?;
    files.retain(|path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
        !name.starts_with('.') && ENDINGS.iter().any(|ending| name.ends_with(ending))
    });
    files.sort();
    if files.is_empty() {
        return Err(std::io::Error::other("the folder has no VCF"));
    }
    Ok(files)
}
