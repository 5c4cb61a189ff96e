//! Counts the alleles of a study's variants in VCF files (VCF 4, sections 1.5 and 1.6).
//!
//! Only the records at the study's positions are cut into fields, and only `GT` and `FT` are read.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use medveil_deid_core::cell;

use crate::error::{Fault, GenomicsError};
use crate::lines::each_line;
use crate::variants::{Variant, plain_chromosome};
use crate::{FEWEST_IN_GROUP, Phenotypes, Variants};

/// The columns before those of the samples.
const FIXED: usize = 9;

/// The interpretation of a variant that is in no file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Absent {
    /// Something is wrong.
    Refused,
    /// Everybody has the reference: the files list only the positions at which somebody differs.
    Reference,
    /// The variant was not typed.
    Missing,
}

/// A hospital's counts. `Debug` shows none of them.
pub struct Counts {
    /// The number of cases.
    pub cases: u32,
    /// The number of controls.
    pub controls: u32,
    /// The number of variants that no file has.
    pub absent: usize,
    /// For each variant with a call: its alleles and all others among the cases, then the same
    /// among the controls.
    pub alleles: Vec<Option<[u32; 4]>>,
    /// The samples that were counted.
    pub samples: BTreeSet<String>,
}

/// How well a record fits a variant. The best one counts, and of equal ones the first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    /// The position and the reference, with other alternatives.
    Position,
    /// Reference and alternative are exchanged, as PLINK may write them.
    Exchanged,
    Exact,
}

/// Counts in files that each have the hospital's samples, such as one for each chromosome.
///
/// # Errors
/// The first fault, with its place.
pub fn count(
    files: &[PathBuf],
    variants: &Variants,
    phenotypes: &Phenotypes,
    absent: Absent,
) -> Result<Counts, GenomicsError> {
    count_at_least(FEWEST_IN_GROUP, files, variants, phenotypes, absent)
}

/// The same with another smallest number of cases and of controls.
///
/// With 0, the counts are fit for [noise](crate::Noise): one carrier can put a record into a file,
/// so neither a fault nor the alleles of others depend on whether a record exists. Everybody then
/// has two alleles, and those not called as the variant count as others.
///
/// # Errors
/// The first fault, with its place.
pub fn count_at_least(
    fewest: u32,
    files: &[PathBuf],
    variants: &Variants,
    phenotypes: &Phenotypes,
    absent: Absent,
) -> Result<Counts, GenomicsError> {
    let is_for_noise = fewest == 0;
    // An exchanged record gives the variant to everybody who, without that record, would lack it.
    let may_exchange = !is_for_noise && absent != Absent::Reference;
    let mut places: BTreeMap<String, BTreeMap<u64, Vec<usize>>> = BTreeMap::new();
    for (at, (variant, _)) in variants.0.iter().enumerate() {
        let chromosome = places.entry(variant.chromosome.clone()).or_default();
        chromosome.entry(variant.position).or_default().push(at);
    }
    let mut found: Vec<Option<(Fit, [u32; 4])>> = vec![None; variants.0.len()];
    let (mut cases, mut controls, mut samples) = (0, 0, BTreeSet::new());
    let mut samples_by_chromosome = BTreeMap::new();
    for file in files {
        let (mut in_file, mut chromosomes) = (BTreeSet::new(), BTreeSet::new());
        let mut groups: Option<Vec<Option<bool>>> = None;
        each_line(file, &mut |line| {
            if line.starts_with("#CHROM") {
                let header = header(line, phenotypes, &mut in_file)?;
                let size = |group| header.iter().filter(|it| **it == Some(group)).count() as u32;
                if size(true).min(size(false)) < fewest {
                    return Err(Fault::Few(size(true), size(false), fewest));
                }
                (cases, controls) = (cases.max(size(true)), controls.max(size(false)));
                groups = Some(header);
            }
            if line.starts_with('#') {
                return Ok(());
            }
            let groups = groups.as_deref().ok_or(Fault::NoHeader)?;
            let fields: Vec<&str> = line.splitn(FIXED + 1, '\t').collect();
            let [chromosome, position, _, reference, alternatives, _, filter, _, format, samples] =
                fields[..]
            else {
                return Err(Fault::Fields);
            };
            let position: u64 = position.parse().map_err(|_| Fault::Site)?;
            let Some((chromosome, places)) = places.get_key_value(&plain_chromosome(chromosome))
            else {
                return Ok(());
            };
            chromosomes.insert(chromosome);
            let near = places.range(position..=position.saturating_add(reference.len() as u64));
            let alleles: Vec<&str> = alternatives.split(',').collect();
            for &at in near.flat_map(|(_, variants)| variants) {
                let fit = fit(&variants.0[at].0, position, reference, &alleles);
                let fit = fit.filter(|(fit, _)| may_exchange || *fit != Fit::Exchanged);
                let is_better = |(fit, _): &(Fit, _)| found[at].is_none_or(|(best, _)| *fit > best);
                let Some((fit, allele)) = fit.filter(is_better) else { continue };
                let is_called = passes(filter) && format.split(':').next() == Some("GT");
                let counts = if is_called {
                    tally(format, samples, groups, allele, alleles.len())?
                } else {
                    [0; 4]
                };
                found[at] = Some((fit, counts));
            }
            Ok(())
        })?;
        if groups.is_none() {
            return Err(Fault::NoHeader.at(&file.display(), 0));
        }
        // Only one record counts for a variant. Other chromosomes, such as Y, may lack samples.
        for chromosome in chromosomes {
            if *samples_by_chromosome.entry(chromosome).or_insert_with(|| in_file.clone())
                != in_file
            {
                let fault = format!(
                    "an earlier file has other samples for chromosome {chromosome}; combine \
                     batches with `bcftools merge`"
                );
                return Err(Fault::Read(fault).at(&file.display(), 0));
            }
        }
        samples.append(&mut in_file);
    }
    let names: Vec<String> = files.iter().map(|file| file.display().to_string()).collect();
    let lacking = found.iter().filter(|it| it.is_none()).count();
    if is_for_noise && absent != Absent::Refused {
        let complete = |found: &Option<(Fit, [u32; 4])>| {
            let [in_cases, _, in_controls, _] = found.map_or([0; 4], |(_, counts)| counts);
            Some([in_cases, 2 * cases - in_cases, in_controls, 2 * controls - in_controls])
        };
        let alleles = found.iter().map(complete).collect();
        return Ok(Counts { cases, controls, absent: lacking, alleles, samples });
    }
    // A file with none of the variants is of another genome, whatever absence means.
    if lacking > 0 && absent == Absent::Refused || lacking == found.len() {
        return Err(Fault::Absent(lacking).at(&names.join(", "), 0));
    }
    let otherwise = (absent == Absent::Reference).then_some([0, 2 * cases, 0, 2 * controls]);
    let alleles = found.iter().map(|it| it.map(|(_, counts)| counts).or(otherwise));
    let alleles: Vec<_> = alleles.map(|it| it.filter(|counts| *counts != [0; 4])).collect();
    if fewest > 0 && alleles.iter().all(Option::is_none) {
        return Err(Fault::NoCalls.at(&names.join(", "), 0));
    }
    Ok(Counts { cases, controls, absent: lacking, alleles, samples })
}

impl Counts {
    /// The counts by their places: four for each variant, in the order of the study's list.
    pub fn by_place(&self) -> BTreeMap<u16, u32> {
        let called = (0..).step_by(4).zip(&self.alleles).filter_map(|(at, it)| Some((at, (*it)?)));
        called.flat_map(|(first, counts): (u16, _)| (first..).zip(counts)).collect()
    }
}

impl fmt::Debug for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Counts({} variants)", self.alleles.len())
    }
}

/// For each sample's column, whether it is a case, if it takes part. Adds those to `counted`.
fn header(
    line: &str,
    phenotypes: &Phenotypes,
    counted: &mut BTreeSet<String>,
) -> Result<Vec<Option<bool>>, Fault> {
    let samples: Vec<String> =
        line.split('\t').skip(FIXED).map(|name| cell::identity(name).into_owned()).collect();
    if samples.is_empty() {
        return Err(Fault::NoHeader);
    } else if samples.iter().collect::<BTreeSet<_>>().len() < samples.len() {
        return Err(Fault::Sample);
    }
    counted.extend(samples.iter().filter(|it| phenotypes.0.contains_key(*it)).cloned());
    Ok(samples.iter().map(|sample| phenotypes.0.get(sample).copied()).collect())
}

/// How a record fits a variant, and the number of the variant's allele in it.
fn fit(
    variant: &Variant,
    position: u64,
    reference: &str,
    alleles: &[&str],
) -> Option<(Fit, Option<usize>)> {
    let is = |a: &str, b: &str| Variant::new(&variant.chromosome, position, a, b) == *variant;
    if let Some(at) = alleles.iter().position(|allele| is(reference, allele)) {
        return Some((Fit::Exact, Some(at + 1)));
    }
    // An exchanged insertion is a deletion, which is another variant. With a third allele, the
    // counts of both directions would differ by that allele's, which may be hidden.
    if matches!(alleles, [allele] if allele.len() == reference.len() && is(allele, reference)) {
        return Some((Fit::Exchanged, Some(0)));
    }
    let is_here =
        position == variant.position && reference.eq_ignore_ascii_case(&variant.reference);
    is_here.then_some((Fit::Position, None))
}

/// Whether the `FILTER` of a record or the `FT` of a genotype names no failed filter.
fn passes(filter: &str) -> bool {
    filter.trim() == "." || cell::meaning(filter) == "pass"
}

/// Counts an allele among the genotypes of a record that has so many alternatives.
fn tally(
    format: &str,
    samples: &str,
    groups: &[Option<bool>],
    allele: Option<usize>,
    alternatives: usize,
) -> Result<[u32; 4], Fault> {
    if samples.split('\t').count() != groups.len() {
        return Err(Fault::Fields);
    }
    let (mut counts, filter) = ([0; 4], format.split(':').position(|key| key == "FT"));
    for (at, (sample, group)) in samples.split('\t').zip(groups).enumerate() {
        if !filter.and_then(|at| sample.split(':').nth(at)).is_none_or(passes) {
            continue;
        }
        let genotype = sample.split(':').next().unwrap_or_default();
        // Half a call counts as missing: which half is missing depends on the allele.
        let Some(is_case) = group.filter(|_| !genotype.contains('.')) else { continue };
        // VCF 4.4 may write the phase before the first allele too.
        for (copy, called) in genotype.trim_start_matches(['/', '|']).split(['/', '|']).enumerate()
        {
            let called = called.parse().ok().filter(|it: &usize| *it <= alternatives && copy < 2);
            let called = called.ok_or(Fault::Genotype(FIXED + at + 1))?;
            counts[2 * usize::from(!is_case) + usize::from(Some(called) != allele)] += 1;
        }
    }
    Ok(counts)
}
