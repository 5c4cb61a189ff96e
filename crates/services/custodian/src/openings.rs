//! The openings of a challenged release: the rows that the challenge drew, and everything that an
//! auditor needs to check them.
//!
//! ```text
//!  challenge: seed --+--> rows of the source (registered version)
//!                    |      each: raw record, proof · handle of its patient
//!                    |            · its fate: place in the release, record, proof
//!                    \--> records of the release
//!                           each: record, proof · the row it was made of: raw record, proof
//!
//!  with them: plan · key and seed of this release · leaf keys · headers · schema
//!  the decisions about the run, and about the opened rows and their files, with proofs
//!  for a row that must not leave: only its number, its fate and the ground for withholding it
//!  if the plan links: for each released patient, who it is and the members' proven answers
//!  if a drawn patient keeps the pseudonym of an earlier identity: that identity
//!  if the release was made with a list of known people: that list
//!  if the check has amended the schema: those changes, and the drawn patients whose ages go
//!  if an opened row names only a visit: the rows that lead to its patient
//!  if an opened patient shares the date shift of a group: that shift
//!  all of it sealed to the auditor's key
//! ```
//!
//! Rows are drawn from both sides. Those of the source show which records are missing from the
//! release, and those of the release show which records were invented.
//!
//! Draws are opened in their order, one of each side at a time. An answer ends early once its
//! images have [`IMAGE_BYTES`].

use std::io::{self, Read, Write};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_decisions::Opening;
use medveil_deid_core::merkle::Hash;
use medveil_ledger::{AccountId, ChallengeId, Digest, ReleaseId};
use medveil_vault::committee::{BadSealKey, OneTimeSecret, SealKey, Sealed};
use rand_core::CryptoRng;
use zeroize::{Zeroize, Zeroizing};

use crate::amendments::Amendments;
use crate::exclusions::Exclusions;
use crate::linkage::pins::Pins;
use crate::register::OpenedRegister;
use crate::selection::evidence::Evidence;
use crate::stated_shifts::StatedShifts;

/// The bytes of images, raw and released, after which no further draw is opened. Images are far
/// larger than rows, and an answer is sealed and read as a whole.
pub const IMAGE_BYTES: u64 = 128 << 20;

/// A record with the proof that it is in a tree.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct OpenedRecord {
    /// The bytes of its leaf. For text this is the unchanged record with its line end; for Parquet,
    /// the cells of its values.
    pub record: Vec<u8>,
    /// The hashes that prove it, from the leaf upwards.
    pub path: Vec<Hash>,
}

impl OpenedRecord {
    /// What stands in place of a record that is withheld.
    pub(crate) const WITHHELD: Self = Self { record: Vec::new(), path: Vec::new() };
}

/// A file of the source or of the release.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct OpenedFile {
    pub path: String,
    /// Its format, such as `csv (utf-8, comma, header)`.
    pub format: String,
    /// The number of records, without the header.
    pub records: u64,
    /// The root of the tree over header and records.
    pub root: Hash,
    /// The key of its leaves.
    pub leaf_key: Hash,
    /// The header, if it has one: leaf 0.
    pub header: Option<OpenedRecord>,
}

/// A row of the source.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct OpenedRow {
    /// Its number over all files, from 0.
    pub row: u64,
    /// The record. It is empty if the row is withheld, like the released record and the handle.
    pub raw: OpenedRecord,
    /// The handle and salt of its patient, if it has one.
    pub tie: Option<(AccountId, Digest)>,
    /// Its fate in the release.
    pub fate: Fate,
}

/// The fate of a source row in a release.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Fate {
    /// The release does not contain its patient.
    Outside,
    /// The plan drops it.
    Dropped,
    /// It became a record of the release.
    Released {
        /// The number over all files, from 0.
        place: u64,
        /// The record.
        released: OpenedRecord,
    },
}

/// The proofs that linked pseudonyms are those which the members computed.
#[derive(Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct OpenedLinks {
    /// The patients of the opened rows that are in the release.
    pub links: Vec<OpenedLink>,
    /// The batches in which they were evaluated.
    pub batches: Vec<OpenedBatch>,
}

/// The origin of one patient's linked pseudonym.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct OpenedLink {
    /// The hospital's number of the patient.
    pub number: String,
    /// The rows of the source that say who the patient is, by their numbers over all files.
    pub rows: Vec<(u64, OpenedRecord)>,
    /// The evaluation; `None` if nothing recognises the patient elsewhere.
    pub evaluation: Option<OpenedEvaluation>,
}

/// One element of a batch. The others stay blinded.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct OpenedEvaluation {
    /// The digest of the batch.
    pub batch: Digest,
    /// The place in it, from 0.
    pub at: u32,
    pub blind: [u8; 32],
}

/// A batch of blinded elements, with the answers of a quorum.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct OpenedBatch {
    /// The version of the study's record that has the members' public shares.
    pub study_version: u64,
    pub elements: Vec<u8>,
    /// Each member with its answer, which includes a proof.
    pub answers: Vec<([u8; 32], Vec<u8>)>,
}

/// The answer to a challenge. It holds records of patients and the secrets of one release.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Openings {
    pub challenge: ChallengeId,
    pub release: ReleaseId,
    /// The plan that was run, in canonical form.
    pub plan: String,
    /// The key of the release.
    pub key: Hash,
    /// The seed of its noise.
    pub seed: Hash,
    /// The schema of the registered version.
    pub schema: String,
    /// The column of a table that identifies the patient.
    pub patient: String,
    /// The files of the source, in their order.
    pub source: Vec<OpenedFile>,
    /// The files of the release, in their order.
    pub output: Vec<OpenedFile>,
    /// The generalised columns by file, of a release that has no decisions to name them.
    pub generalised: Vec<(String, Vec<String>)>,
    /// The drawn rows of the source, in the order of the draw.
    pub rows: Vec<OpenedRow>,
    /// For each drawn record of the release, in the order of the draw, the source row that it was
    /// made of. The row's fate is this record. `None` if it was made of no row.
    pub made_of: Vec<Option<OpenedRow>>,
    /// The proofs of linked pseudonyms. Without them, no byte follows the field before.
    #[borsh(serialize_with = "write_links", deserialize_with = "read_links")]
    pub links: Option<OpenedLinks>,
    /// The list of known people that the release was made with. In the sealed bytes it precedes the
    /// other fields, after a mark; without a list there is no mark.
    #[borsh(skip)]
    pub known: Option<String>,
}

/// The mark before a list. It stands where a challenge's id would, which is a hash.
const KNOWN: &[u8; 32] = b"medveil/openings/known-people/1\n";

/// The mark before recorded decisions, which precede that list if there are any.
const REGISTER: &[u8; 32] = b"medveil/openings/consent-list/1\n";

/// The mark before the evidence for a selection, which comes first if the request has one.
const SELECTION: &[u8; 32] = b"medveil/openings/cohort-proof/1\n";

/// The mark before amendments of the schema, as JSON. They precede all of these.
const AMENDMENTS: &[u8; 32] = b"medveil/openings/schema-edits/1\n";

/// The marks before the lookups that Medveil 0.4 has sent, as JSON, and before parent rows. They
/// come first.
const LOOKUPS: &[u8; 32] = b"medveil/openings/run-lookups/1\n\n";
const PARENTS: &[u8; 32] = b"medveil/openings/parent-rows/1\n\n";

/// The mark before pinned identities, which precede all of these.
const PINS: &[u8; 32] = b"medveil/openings/pinned-links/1\n";

/// The mark before exclusions, which precede those. Medveil 0.4 also puts it before the sealed
/// bytes.
const EXCLUSIONS: &[u8; 32] = b"medveil/openings/withheld-row/1\n";

/// The mark before the shifts of groups, which precede those.
const SHIFTS: &[u8; 32] = b"medveil/openings/group-shifts/1\n";

/// The mark before decisions, which precede all else. It also stands before the sealed bytes of
/// every answer, and gives them another [`digest`]. Medveil 0.4 then gives no verdict. It repeats
/// the run, so it would miss its lookups and convict an honest owner.
const DECISIONS: &[u8; 32] = b"medveil/openings/run-decisions/1";

/// A row through which rows of another table reach their patient.
#[derive(BorshSerialize, BorshDeserialize)]
pub(crate) struct OpenedParent {
    /// The index of that other table among the files of the source.
    pub(crate) child: u32,
    /// Its own number over all files.
    pub(crate) row: u64,
    pub(crate) raw: OpenedRecord,
}

impl Drop for OpenedParent {
    fn drop(&mut self) {
        self.raw.record.zeroize();
    }
}

/// What is sealed together with [`Openings`].
#[derive(Default)]
pub(crate) struct Attachments {
    /// `None` if the release has not committed to any.
    pub(crate) decisions: Option<Opening>,
    pub(crate) shifts: StatedShifts,
    pub(crate) exclusions: Option<Exclusions>,
    pub(crate) pins: Pins,
    pub(crate) parents: Vec<OpenedParent>,
    pub(crate) amendments: Amendments,
    pub(crate) selection: Option<Evidence>,
    pub(crate) register: OpenedRegister,
}

fn marked(mark: &[u8; 32], part: Option<&impl BorshSerialize>) -> Zeroizing<Vec<u8>> {
    let bytes = part.map(|part| borsh::to_vec(&(mark, part))).transpose();
    Zeroizing::new(bytes.expect("writing into memory does not fail").unwrap_or_default())
}

fn read_marked<T: BorshDeserialize>(mark: &[u8], rest: &mut &[u8]) -> Result<Option<T>, OpenError> {
    let Some(after) = rest.strip_prefix(mark) else { return Ok(None) };
    *rest = after;
    T::deserialize(rest).map(Some).map_err(|_| OpenError::Unreadable)
}

fn write_links(links: &Option<OpenedLinks>, to: &mut impl Write) -> io::Result<()> {
    links.as_ref().map_or(Ok(()), |links| links.serialize(to))
}

fn read_links(from: &mut impl Read) -> io::Result<Option<OpenedLinks>> {
    let mut rest = Zeroizing::new(Vec::new());
    from.read_to_end(&mut rest)?;
    (!rest.is_empty()).then(|| borsh::from_slice(&rest)).transpose()
}

impl std::fmt::Debug for Openings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Openings")
            .field("challenge", &self.challenge)
            .field("rows", &self.rows.len())
            .finish_non_exhaustive()
    }
}

impl Drop for Openings {
    fn drop(&mut self) {
        self.key.zeroize();
        self.seed.zeroize();
        self.known.zeroize();
        for row in self.rows.iter_mut().chain(self.made_of.iter_mut().flatten()) {
            row.raw.record.zeroize();
        }
        for link in self.links.iter_mut().flat_map(|opened| &mut opened.links) {
            link.rows.iter_mut().for_each(|(_, raw)| raw.record.zeroize());
        }
    }
}

/// The purpose under which openings are sealed.
const PURPOSE: &str = "medveil/openings/1";

/// The reason why sealed openings cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    /// They were sealed to another key or are damaged.
    #[error("the openings were not sealed to this key for this challenge")]
    Sealed,
    /// The sealed bytes do not encode openings.
    #[error("the decrypted data is not a valid audit response")]
    Unreadable,
}

impl Openings {
    /// Seals the openings to the auditor's one-time key, for this challenge only.
    ///
    /// # Errors
    /// [`BadSealKey`] if the key would keep nothing secret.
    pub fn seal(&self, reader: Digest, rng: &mut impl CryptoRng) -> Result<Vec<u8>, BadSealKey> {
        self.seal_with(&Attachments::default(), reader, rng)
    }

    /// Seals the openings together with their attachments.
    pub(crate) fn seal_with(
        &self,
        attachments: &Attachments,
        reader: Digest,
        rng: &mut impl CryptoRng,
    ) -> Result<Vec<u8>, BadSealKey> {
        let text = self.encode_with(attachments);
        let sealed = Sealed::seal(&SealKey(reader.0), PURPOSE, &self.challenge.0, &text, rng)?;
        let mut bytes = DECISIONS.to_vec();
        borsh::to_writer(&mut bytes, &sealed).expect("writing into memory does not fail");
        Ok(bytes)
    }

    /// The digest of the unsealed openings. It stays private, since short openings could be guessed
    /// from it.
    pub(crate) fn content(&self, attachments: &Attachments) -> Digest {
        let text = self.encode_with(attachments);
        Digest::of("medveil/openings-content/1", &[&text])
    }

    /// Opens the sealed openings of a challenge.
    ///
    /// # Errors
    /// [`OpenError`] if they cannot be read.
    pub fn open(
        bytes: &[u8],
        challenge: ChallengeId,
        secret: &OneTimeSecret,
    ) -> Result<Self, OpenError> {
        Self::open_with(bytes, challenge, secret).map(|(openings, _)| openings)
    }

    /// Opens the sealed openings, and their attachments.
    pub(crate) fn open_with(
        bytes: &[u8],
        challenge: ChallengeId,
        secret: &OneTimeSecret,
    ) -> Result<(Self, Attachments), OpenError> {
        let bytes =
            bytes.strip_prefix(DECISIONS).or(bytes.strip_prefix(EXCLUSIONS)).unwrap_or(bytes);
        let sealed: Sealed = borsh::from_slice(bytes).map_err(|_| OpenError::Sealed)?;
        let text = sealed.open(secret, PURPOSE, &challenge.0).ok_or(OpenError::Sealed)?;
        let mut rest = text.as_slice();
        let decisions = read_marked(DECISIONS, &mut rest)?;
        let shifts = read_marked(SHIFTS, &mut rest)?;
        let exclusions = read_marked(EXCLUSIONS, &mut rest)?;
        let pins = read_marked(PINS, &mut rest)?.unwrap_or_default();
        let lookups = read_marked::<String>(LOOKUPS, &mut rest)?;
        let lookups = lookups.as_deref().map(serde_json::from_str).transpose();
        let parents = read_marked(PARENTS, &mut rest)?.unwrap_or_default();
        let amendments = read_marked::<String>(AMENDMENTS, &mut rest)?;
        let amendments = amendments.as_deref().map(serde_json::from_str).transpose();
        let attachments = Attachments {
            decisions,
            shifts: shifts.or(lookups.map_err(|_| OpenError::Unreadable)?).unwrap_or_default(),
            exclusions,
            pins,
            parents,
            amendments: amendments.map_err(|_| OpenError::Unreadable)?.unwrap_or_default(),
            selection: read_marked(SELECTION, &mut rest)?,
            register: read_marked(REGISTER, &mut rest)?.unwrap_or_default(),
        };
        Ok((Openings::decode(rest).map_err(|_| OpenError::Unreadable)?, attachments))
    }

    fn encode_with(&self, attachments: &Attachments) -> Zeroizing<Vec<u8>> {
        let Attachments {
            decisions,
            shifts,
            exclusions,
            pins,
            parents,
            amendments,
            selection,
            register,
        } = attachments;
        let decisions = marked(DECISIONS, decisions.as_ref());
        let shifts = marked(SHIFTS, Some(shifts).filter(|shifts| !shifts.is_empty()));
        let exclusions = marked(EXCLUSIONS, exclusions.as_ref());
        let pins = marked(PINS, Some(pins).filter(|pins| !pins.is_empty()));
        let parents = marked(PARENTS, Some(parents).filter(|parents| !parents.is_empty()));
        let json = (!amendments.is_empty()).then(|| serde_json::json!(amendments).to_string());
        let amendments = marked(AMENDMENTS, json.as_ref());
        let selection = marked(SELECTION, selection.as_ref());
        let register = marked(REGISTER, Some(register).filter(|register| !register.is_empty()));
        let parts = [
            &decisions[..],
            &shifts,
            &exclusions,
            &pins,
            &parents,
            &amendments,
            &selection,
            &register,
            &self.encode(),
        ];
        Zeroizing::new(parts.concat())
    }

    fn encode(&self) -> Zeroizing<Vec<u8>> {
        let text = match &self.known {
            None => borsh::to_vec(self),
            Some(list) => borsh::to_vec(&(KNOWN, list, self)),
        };
        Zeroizing::new(text.expect("writing into memory does not fail"))
    }

    fn decode(text: &[u8]) -> io::Result<Self> {
        let Some(text) = text.strip_prefix(KNOWN) else { return borsh::from_slice(text) };
        let (list, mut openings): (String, Openings) = borsh::from_slice(text)?;
        openings.known = Some(list);
        Ok(openings)
    }
}

/// The digest of sealed openings, which `audit.answer` puts on the ledger.
pub fn digest(sealed: &[u8]) -> Digest {
    let purpose = match sealed.first_chunk() {
        Some(DECISIONS) => "medveil/openings-digest/3",
        Some(EXCLUSIONS) => "medveil/openings-digest/2",
        _ => "medveil/openings-digest/1",
    };
    Digest::of(purpose, &[sealed])
}
