//! Proposes standard codes for local ones by their names. No proposal applies until a person has
//! marked it `APPROVED`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use medveil_deid_core::job::Job;
use medveil_errors::Message;
use medveil_identifiers::value::folded;
use medveil_scratch::Storage;

use crate::csv::CsvFile;
use crate::mapper::{Unmapped, unmapped};
use crate::mapping::Mapping;
use crate::model::Domain;
use crate::units::ucum;
use crate::vocabulary::{Concept, each_concept};

/// Common tests: the LOINC code, its usual unit, and its names.
const TESTS: &str = include_str!("../mappings/tests.txt");
/// A less similar name is often another test: methaemoglobin scores 0.75 against haemoglobin A1c.
const MIN_SCORE: f64 = 0.78;
/// Usagi's export for review. The byte-order mark makes Excel read UTF-8.
const HEADER: [&str; 10] = [
    "\u{feff}sourceCode",
    "sourceName",
    "sourceFrequency",
    "ADD_INFO:unit",
    "matchScore",
    "mappingStatus",
    "targetVocabularyId",
    "targetConceptCode",
    "targetConceptName",
    "targetConceptId",
];

/// A file of proposals.
#[derive(serde::Serialize)]
pub struct Proposals {
    /// The table's key in a mapping. The file is named after it.
    pub table: String,
    /// The number of local codes, and of those with a proposal.
    pub codes: usize,
    pub proposed: usize,
}

struct Entry {
    local: Unmapped,
    /// Its name and unit in the forms in which they are compared.
    name: String,
    unit: Option<String>,
    best: Option<Candidate>,
}

struct Candidate {
    score: f64,
    /// The system, code, name and concept id.
    cells: [String; 4],
}

/// Writes a code map into the private folder `out` for each table with unmapped codes.
///
/// # Errors
/// As for [`map`](crate::map).
pub fn propose(
    inputs: &[PathBuf],
    mapping: &Mapping,
    out: &Path,
    job: &Job<'_>,
) -> Result<Vec<Proposals>, Message> {
    let mut tables = BTreeMap::<Domain, Vec<Entry>>::new();
    for (domain, local) in unmapped(inputs, mapping, job)? {
        let name = comparable(if local.label.is_empty() { &local.code } else { &local.label });
        let entry = Entry { name, unit: ucum(&local.unit), local, best: None };
        tables.entry(domain).or_default().push(entry);
    }
    let mut written = Vec::new();
    for (domain, mut entries) in tables {
        entries.retain(|entry| !entry.local.code.is_empty());
        entries.sort_by_key(|entry| Reverse(entry.local.rows));
        if domain.has_results() {
            entries.iter_mut().for_each(Entry::consider_tests);
        }
        if let Some(folder) = &mapping.vocabulary {
            consider_vocabulary(&mut entries, domain, folder, job)?;
        }
        let mut file =
            CsvFile::create(&out.join(format!("{}.csv", domain.name())), &HEADER, &Storage::Plain)?;
        entries.iter().try_for_each(|entry| entry.write(&mut file))?;
        file.finish()?;
        let proposed = entries.iter().filter(|entry| entry.best.is_some()).count();
        written.push(Proposals { table: domain.name(), codes: entries.len(), proposed });
    }
    Ok(written)
}

/// The usual English name of a common test, by its LOINC code.
pub fn test_name(code: &str) -> Option<&'static str> {
    tests().find(|(known, ..)| *known == code)?.2.split('|').next()
}

fn tests() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    TESTS.lines().filter(|line| !line.starts_with('#')).filter_map(|line| {
        let (code, rest) = line.split_once('|')?;
        rest.split_once('|').map(|(unit, names)| (code, unit, names))
    })
}

/// Compares each standard concept of the domain with the entries that share a word with it.
fn consider_vocabulary(
    entries: &mut [Entry],
    domain: Domain,
    folder: &Path,
    job: &Job<'_>,
) -> Result<(), Message> {
    let mut by_word = BTreeMap::<String, Vec<usize>>::new();
    for (at, entry) in entries.iter().enumerate() {
        words(&entry.name).for_each(|word| by_word.entry(word.to_owned()).or_default().push(at));
    }
    let wanted = if domain == Domain::Death { Domain::Condition } else { domain }.name();
    each_concept(folder, job, &mut |concept| {
        let Concept { id, name, domain, system, code, is_standard, .. } = concept;
        if !is_standard || !domain.eq_ignore_ascii_case(&wanted) {
            return;
        }
        let compared = comparable(name);
        let near: BTreeSet<_> =
            words(&compared).filter_map(|word| by_word.get(word)).flatten().collect();
        for at in near {
            let score = strsim::sorensen_dice(&entries[*at].name, &compared);
            entries[*at].consider(score, [system, code, name, &id.to_string()]);
        }
    })
}

impl Entry {
    fn consider_tests(&mut self) {
        for (code, unit, names) in tests() {
            let scores =
                names.split('|').map(|name| strsim::sorensen_dice(&self.name, &comparable(name)));
            // LOINC has one code for glucose in mg/dL, and another in mmol/L.
            let weight = if self.unit.as_deref().is_none_or(|own| own == unit) { 1.0 } else { 0.8 };
            let name = format!("{} [{unit}]", names.split('|').next().unwrap_or_default());
            self.consider(weight * scores.fold(0.0, f64::max), ["LOINC", code, &name, ""]);
        }
    }

    fn consider(&mut self, score: f64, cells: [&str; 4]) {
        if score > self.best.as_ref().map_or(MIN_SCORE, |best| best.score) {
            self.best = Some(Candidate { score, cells: cells.map(str::to_owned) });
        }
    }

    fn write(&self, file: &mut CsvFile) -> Result<(), Message> {
        let Unmapped { code, label, unit, rows } = &self.local;
        let score = self.best.as_ref().map(|best| format!("{:.2}", best.score)).unwrap_or_default();
        let own = [code, label, &rows.to_string(), unit, &score, "UNCHECKED"].map(inert);
        let target = self.best.as_ref().map(|best| best.cells.each_ref().map(|cell| inert(cell)));
        file.write(own.iter().chain(&target.unwrap_or_default()).map(String::as_str))
    }
}

/// A cell that no spreadsheet runs as a formula.
fn inert(text: &str) -> String {
    if text.starts_with(['=', '+', '-', '@']) { format!("'{text}") } else { text.to_owned() }
}

/// A name in lower case, without remarks in brackets and without punctuation.
fn comparable(name: &str) -> String {
    let name = folded(name);
    let outside =
        name.split(['(', ')', '[', ']']).step_by(2).flat_map(|part| part.chars().chain([' ']));
    let spaced: String =
        outside.map(|letter| if letter.is_alphanumeric() { letter } else { ' ' }).collect();
    Vec::from_iter(spaced.split_whitespace()).join(" ")
}

fn words(name: &str) -> impl Iterator<Item = &str> {
    name.split(' ').filter(|word| word.len() > 3)
}

#[cfg(test)]
mod tests {
    use medveil_cohort::codes::is_loinc;

    use super::*;

    #[test]
    fn every_listed_test_has_a_valid_code_and_unit() {
        assert!(tests().count() > 50);
        for (code, unit, _) in tests() {
            assert!(is_loinc(code), "{code}");
            assert_eq!(ucum(unit).as_deref(), Some(unit));
        }
        assert_eq!(test_name("4548-4"), Some("HbA1c"));
    }
}
