//! Looks the words of a leak up in all indexes, and weighs the matches.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use medveil_ledger::{OrganisationId, ReleaseId, RequestId};
use serde::Serialize;

use super::index::{Commitment, Header, Inclusion, Index, Tag};
use super::words::Leak;
use crate::error::{CustodianError, file_fault};

/// The most pseudonyms that are proven for a release.
const MAX_PROOFS: usize = 20;

/// The result of a search.
#[derive(Clone, Debug, Serialize)]
pub struct Trace {
    /// The number of deliveries whose pseudonyms are known.
    pub searched: usize,
    /// The releases with pseudonyms of the leak, those with the most first.
    pub findings: Vec<Finding>,
}

/// A release with pseudonyms of the leak.
#[derive(Clone, Debug, Serialize)]
pub struct Finding {
    /// The release.
    pub release: ReleaseId,
    /// The request, which is the project.
    pub request: RequestId,
    /// Its contract, as `OWNER/LABEL`.
    pub contract: String,
    /// The organisation for which the release was made.
    pub recipient: OrganisationId,
    /// The number of the leak's pseudonyms that are in the release.
    pub pseudonyms: usize,
    /// The deliveries that have the most of them. A pseudonym stays the same over deliveries.
    pub deliveries: Vec<u64>,
    /// The number of pseudonyms in each of these. If it is smaller, the leak mixes deliveries.
    pub pseudonyms_in_delivery: usize,
    /// An upper bound on the probability that unrelated data match so well.
    pub chance: f64,
    /// How sure the finding is.
    pub confidence: Confidence,
    /// All recipients of its linked study, if the ledger was asked.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub study_recipients: BTreeSet<OrganisationId>,
    /// The index of the first of the deliveries.
    #[serde(skip)]
    path: PathBuf,
    #[serde(skip)]
    matched: Vec<String>,
}

/// How sure it is that a leak comes from a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Confidence {
    /// Chance is below one in a billion.
    Certain,
    /// Chance is below one in a thousand. The pseudonyms are short, or few.
    Likely,
    /// Releases for other recipients have, or may have, the same pseudonyms.
    Shared,
}

impl Confidence {
    fn from_chance(chance: f64) -> Self {
        if chance < 1e-9 { Self::Certain } else { Self::Likely }
    }
}

/// The matches of one release.
struct Matches<'a> {
    all: BTreeSet<&'a str>,
    /// The deliveries with the most matches. The other fields describe the first of them.
    deliveries: Vec<u64>,
    header: Header,
    path: PathBuf,
    matched: Vec<&'a str>,
}

/// Searches the indexes in a custodian's folder. The custodian may be running.
///
/// # Errors
/// An index cannot be read.
pub fn trace(folder: &Path, leak: &Leak) -> Result<Trace, CustodianError> {
    let paths = index_files(folder)?;
    let mut releases = BTreeMap::<ReleaseId, Matches<'_>>::new();
    // All deliveries of a release have one salt, so the words are hashed once for them.
    let (mut salt, mut tags) = (None, Vec::<Tag>::new());
    for path in &paths {
        let index = Index::read(path)?;
        let commitment = &index.header.commitment;
        if salt.replace(commitment.salt()) != Some(commitment.salt()) {
            tags = leak.words.iter().map(|word| commitment.tag(word)).collect();
        }
        let words = leak.words.iter().zip(&tags);
        let matched = words.filter(|(_, tag)| index.tags.binary_search(tag).is_ok());
        let matched: Vec<&str> = matched.map(|(word, _)| word.as_str()).collect();
        let (release, delivery) = (commitment.release, commitment.delivery);
        let known = releases.entry(release).or_insert_with(|| Matches {
            all: BTreeSet::new(),
            deliveries: Vec::new(),
            header: index.header.clone(),
            path: path.clone(),
            matched: matched.clone(),
        });
        known.all.extend(&matched);
        if matched.len() > known.matched.len() {
            (known.header, known.path) = (index.header, path.clone());
            (known.deliveries, known.matched) = (vec![delivery], matched);
        } else if matched.len() == known.matched.len() {
            known.deliveries.push(delivery);
        }
    }
    let attempts = (leak.words.len(), paths.len());
    let chance_of = |found: &Matches<'_>| found.header.commitment.chance(&found.matched, attempts);
    releases.retain(|_, found| chance_of(found) < 1e-3);
    let mut findings = Vec::new();
    for (release, found) in &releases {
        let others = || releases.iter().filter(|(id, _)| *id != release).map(|(_, other)| other);
        // Another release of a linked study explains these pseudonyms, and more.
        if others()
            .any(|other| other.all.len() > found.all.len() && found.all.is_subset(&other.all))
        {
            continue;
        }
        // A repeated request keeps its pseudonyms, which leaves no doubt about the recipient.
        let is_rival = |other: &Matches<'_>| {
            other.all == found.all && other.header.recipient != found.header.recipient
        };
        let is_shared = found.header.commitment.linked || others().any(is_rival);
        findings.push(found.to_finding(chance_of(found), is_shared));
    }
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.pseudonyms));
    Ok(Trace { searched: paths.len(), findings })
}

/// The files of all indexes, by release and delivery.
fn index_files(home: &Path) -> Result<Vec<PathBuf>, CustodianError> {
    let folder = Index::folder(home);
    let entries = match std::fs::read_dir(&folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(file_fault(&folder))?,
    };
    let mut files = BTreeMap::new();
    for entry in entries {
        let path = entry.map_err(file_fault(&folder))?.path();
        if path.extension().is_some_and(|extension| extension == "index") {
            let Commitment { release, delivery, .. } = Header::read(&path)?.0.commitment;
            files.insert((release, delivery), path);
        }
    }
    Ok(files.into_values().collect())
}

impl Matches<'_> {
    fn to_finding(&self, chance: f64, is_shared: bool) -> Finding {
        let Header { commitment, request, contract, recipient, .. } = self.header.clone();
        let mut longest = self.matched.clone();
        longest.sort_by_key(|word| std::cmp::Reverse(word.len()));
        Finding {
            release: commitment.release,
            request,
            contract,
            recipient,
            pseudonyms: self.all.len(),
            deliveries: self.deliveries.clone(),
            pseudonyms_in_delivery: self.matched.len(),
            chance,
            confidence: if is_shared {
                Confidence::Shared
            } else {
                Confidence::from_chance(chance)
            },
            study_recipients: BTreeSet::new(),
            path: self.path.clone(),
            matched: longest.into_iter().take(MAX_PROOFS).map(str::to_owned).collect(),
        }
    }
}

impl Finding {
    /// Settles a [shared](Confidence::Shared) finding, given all who have received a release of its
    /// linked study from any hospital. If that is only its own recipient, no doubt is left.
    pub fn settle(&mut self, recipients: BTreeSet<OrganisationId>) {
        if recipients.iter().eq([&self.recipient]) {
            self.confidence = Confidence::from_chance(self.chance);
        }
        self.study_recipients = recipients;
    }

    /// The commitment of the first delivery, and proofs that it has some of the leak's pseudonyms.
    ///
    /// # Errors
    /// Its index cannot be read.
    pub fn prove(&self) -> Result<(Commitment, Vec<Inclusion>), CustodianError> {
        let index = Index::read(&self.path)?;
        let proofs = index.prove(&self.matched);
        Ok((index.header.commitment, proofs))
    }
}

impl Commitment {
    /// Bounds the probability that `words` unrelated words give these matches in one of `indexes`.
    ///
    /// A word matches with at most p = `count` / the number of words of its form, since pseudonyms
    /// are uniform. So some m words match with at most (`words` p)^m / m!.
    fn chance(&self, matched: &[&str], (words, indexes): (usize, usize)) -> f64 {
        let rate = |word: &&str| {
            let random = word.get(self.prefix as usize..).unwrap_or_default();
            // Hexadecimal is the smallest alphabet with letters.
            let choices = |byte: u8| if byte.is_ascii_digit() { 10.0 } else { 16.0 };
            self.count as f64 / random.bytes().take(32).map(choices).product::<f64>()
        };
        let mut rates: Vec<f64> = matched.iter().map(rate).collect();
        rates.sort_by(f64::total_cmp);
        // The sum of logarithms does not overflow where the first factors exceed 1.
        let (mut sum, mut lowest) = (0.0_f64, 0.0_f64);
        for (rank, rate) in (1_u32..).zip(rates) {
            sum += (words as f64 * rate / f64::from(rank)).ln();
            lowest = lowest.min(sum);
        }
        (lowest.exp() * indexes as f64).clamp(1e-99, 1.0)
    }
}

#[cfg(test)]
mod tests {
    use medveil_ledger::Digest;

    use super::*;

    #[test]
    fn one_short_number_proves_nothing_and_one_long_pseudonym_is_certain() {
        let commitment = |prefix| {
            Commitment::new(
                (ReleaseId([1; 32]), 1),
                Digest([2; 32]),
                &[[0; 16]; 1000],
                prefix,
                false,
            )
        };
        assert!(commitment(0).chance(&["1234567"], (50, 10)) > 1e-3);
        assert!(commitment(0).chance(&["1234567"; 6], (50, 10)) < 1e-9);
        assert!(commitment(0).chance(&["7K3M9QZ27K3M9QZ2"], (50, 10)) < 1e-9);
        assert!(commitment(9).chance(&["HOSPITALA1234567"], (50, 10)) > 1e-3);
        assert!(commitment(0).chance(&[], (50, 10)) > 0.99);
    }
}
