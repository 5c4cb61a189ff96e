//! Keys, studies, and the secrets derived from them.
//!
//! An organisation has one [`MasterKey`]. A [`Study`] derives all its secrets from this key and the
//! id of the study:
//!
//! - Within a study, a patient has the same pseudonym and the same date offset in every file and
//!   format.
//! - Two studies give a patient different pseudonyms and offsets, which nobody can link without the
//!   key.
//!
//! HKDF-SHA256 (RFC 5869) with a different `info` for each purpose gives independent keys. HMAC
//! (RFC 2104) under these keys is a pseudorandom function.
//!
//! # If the key leaks
//! An attacker who has the key can undo everything that this module hides:
//!
//! - Recompute pseudonyms from guessed identities. There are few enough Chinese resident ids to try
//!   them all.
//! - Undo the date offsets.
//! - Subtract the noise.
//!
//! So the key file is as sensitive as the raw data.

pub(crate) mod link_digests;
mod sealing;

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use hkdf::Hkdf;
use medveil_errors::Coded;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::code::calendar::Date;
use crate::codes::CodeTable;
use crate::delivery::{DeliveryTerms, Sealed};
use crate::explanations::Explanations;
use crate::extract::Extract;
use crate::identity::{Crosswalk, Linker, PatientIndex, Precedent, Roster};
use crate::image_review::ImageReview;
use crate::known_list::KnownList;
use crate::linked_codes::{LinkedPatients, UsedCodes};
use crate::precision::unmet_needs::UnmetNeeds;
use crate::recipient::Recipient;
use crate::refusers::Refusers;
use crate::utility::Task;
use crate::workload::WorkloadTrial;

pub(crate) mod noise;

pub use crate::parameter::FIRST_DAY;
pub use crate::prf::{Keyed, Prf, RecentPrf, Suite, tags};
pub use noise::{LazyRecords, NoiseKey, Record, prepare, site};

/// The secret of the organisation: 256 uniformly random bits.
#[derive(Clone)]
pub struct MasterKey {
    bytes: Zeroizing<[u8; 32]>,
    codes: Option<Arc<CodeTable>>,
    known: Option<Arc<KnownList>>,
    roster: Option<Arc<Roster>>,
    file: Option<PathBuf>,
}

/// The reason why a key file can't be used. The message shows nothing of the file's content.
#[derive(Debug, thiserror::Error, Coded, PartialEq, Eq)]
pub enum KeyError {
    /// The first line is not [`KEY_HEADER`].
    #[error(
        "not a key file: the first line must be `{KEY_HEADER}`; make one with `medveil key new \
         --out FILE`"
    )]
    #[coded(
        "key.invalid",
        "不是密钥文件：首行应为 `{KEY_HEADER}`；可用 `medveil key new --out FILE` 生成"
    )]
    Header,
    /// The second line is not 64 hexadecimal digits.
    #[error("damaged key file: line 2 must be 64 hexadecimal digits")]
    #[coded("key.damaged", "密钥文件已损坏：第 2 行应为 64 位十六进制数字")]
    Digits,
}

/// The first line of a key file.
pub const KEY_HEADER: &str = "medveil-key-v1";

impl MasterKey {
    /// Makes a key of these bytes, which must come from a cryptographic generator.
    pub fn from_bytes(bytes: [u8; 32]) -> Self {
        MasterKey {
            bytes: Zeroizing::new(bytes),
            codes: None,
            known: None,
            roster: None,
            file: None,
        }
    }

    /// Adds the random codes that are stored with the key. `pseudonymize = { codes = "random" }`
    /// uses them.
    #[must_use]
    pub fn with_codes(self, codes: CodeTable) -> Self {
        MasterKey { codes: Some(Arc::new(codes)), ..self }
    }

    /// Adds the people whom the organisation knows. Like the key, the list is secret, and is needed
    /// to check a release.
    #[must_use]
    pub fn with_known(self, known: KnownList) -> Self {
        MasterKey { known: Some(Arc::new(known)), ..self }
    }

    /// Adds the steward's table of patients, which is secret and needed to check a release.
    #[must_use]
    pub fn with_roster(self, roster: Roster) -> Self {
        MasterKey { roster: Some(Arc::new(roster)), ..self }
    }

    /// Notes the key's file. The records of its studies are beside it.
    #[must_use]
    pub fn stored_in(self, file: &Path) -> Self {
        MasterKey { file: Some(file.to_owned()), ..self }
    }

    pub fn file(&self) -> Option<&Path> {
        self.file.as_deref()
    }

    /// The random codes that are stored with the key.
    pub fn codes(&self) -> Option<&Arc<CodeTable>> {
        self.codes.as_ref()
    }

    /// Reads a key file. An editor may have added a byte-order mark or saved the file in UTF-16.
    pub fn read(file: &[u8]) -> Result<Self, KeyError> {
        // A key file is ASCII, so UTF-16 only adds zeros to it.
        let file = file
            .strip_prefix(b"\xff\xfe")
            .or_else(|| file.strip_prefix(b"\xfe\xff"))
            .unwrap_or(file);
        let text =
            Zeroizing::new(file.iter().copied().filter(|byte| *byte != 0).collect::<Vec<u8>>());
        MasterKey::parse(std::str::from_utf8(&text).unwrap_or_default())
    }

    /// Reads the text of a key file.
    pub fn parse(text: &str) -> Result<Self, KeyError> {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
        if lines.next() != Some(KEY_HEADER) {
            return Err(KeyError::Header);
        }
        let mut bytes = Zeroizing::new([0u8; 32]);
        let digits = lines.next().unwrap_or_default();
        hex::decode_to_slice(digits, bytes.as_mut_slice()).map_err(|_| KeyError::Digits)?;
        Ok(MasterKey { bytes, codes: None, known: None, roster: None, file: None })
    }

    /// The text of a key file.
    pub fn to_text(&self) -> Zeroizing<String> {
        Zeroizing::new(format!("{KEY_HEADER}\n{}\n", hex::encode(self.bytes.as_slice())))
    }

    /// A value for receipts that commits to the key and reveals nothing of it.
    pub fn commitment(&self) -> [u8; 32] {
        let mut out = [0; 32];
        expand(&self.bytes, &[b"key-commitment"], &mut out);
        Sha256::digest(out).into()
    }
}

impl fmt::Debug for MasterKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MasterKey(..)")
    }
}

/// The secrets of one study. No other study has the same pseudonyms, date offsets or noise.
#[derive(Clone)]
pub struct Study {
    id: String,
    suite: Suite,
    root: Zeroizing<[u8; 32]>,
    seed: Zeroizing<[u8; 32]>,
    private_key: Option<Zeroizing<[u8; 32]>>,
    day: Date,
    codes: Option<Arc<CodeTable>>,
    used: Arc<UsedCodes>,
    known: Option<Arc<KnownList>>,
    explanations: Option<Arc<Explanations>>,
    extract: Option<Arc<Extract>>,
    roster: Option<Arc<Roster>>,
    patients: Option<Arc<PatientIndex>>,
    crosswalk: Option<Arc<Crosswalk>>,
    precedent: Precedent,
    tables_as_stored: Option<bool>,
    common_days: Arc<BTreeSet<String>>,
    record_place: Option<RecordPlace>,
    register: Option<Sealed>,
    publishes_plan: bool,
    recipient: Recipient,
    handover: Arc<Mutex<Handover>>,
    delivery_terms: Arc<DeliveryTerms>,
    refusers: Refusers,
    workload: Option<Arc<WorkloadTrial>>,
    image_review: Option<Arc<ImageReview>>,
    unmet_needs: UnmetNeeds,
    is_registered: bool,
    shares_shifts: bool,
}

/// Who gets a study's releases and why, in the steward's words.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Handover {
    pub recipient: Option<String>,
    pub purpose: Option<String>,
}

impl Handover {
    pub fn new(recipient: Option<String>, purpose: Option<String>) -> Handover {
        Handover { recipient, purpose }
    }
}

/// Where the record of a study's choices is kept.
#[derive(Clone, Debug)]
pub struct RecordPlace {
    /// The record lies beside this file.
    pub key_file: PathBuf,
    /// The file in which a trial run leaves its choices instead.
    pub trial: Option<PathBuf>,
}

impl Study {
    /// Derives the secrets of the study `id` from `key`.
    ///
    /// A different `seed` changes only the noise. Without a seed, the noise depends on the key and
    /// the study alone, so the key is enough to check a release.
    pub fn new(key: &MasterKey, id: &str, suite: Suite, seed: Option<[u8; 32]>) -> Self {
        let mut root = Zeroizing::new([0; 32]);
        expand(&key.bytes, &[b"study", id.as_bytes()], root.as_mut_slice());
        let seed = Zeroizing::new(seed.unwrap_or_else(|| {
            let mut seed = [0; 32];
            expand(&root, &[b"seed"], &mut seed);
            seed
        }));
        let (codes, used) = (key.codes.clone(), Arc::default());
        let listed = |roster| Arc::new(Linker::new(Some(roster)).finish(None).0);
        let (id, known) = (id.to_owned(), key.known.clone());
        Study {
            id,
            suite,
            root,
            seed,
            private_key: None,
            day: FIRST_DAY,
            codes,
            used,
            known,
            explanations: None,
            extract: None,
            roster: key.roster.clone(),
            patients: key.roster.as_deref().map(listed),
            crosswalk: None,
            precedent: Precedent::default(),
            tables_as_stored: None,
            common_days: Arc::default(),
            record_place: None,
            register: None,
            delivery_terms: Arc::default(),
            refusers: Refusers::default(),
            publishes_plan: false,
            recipient: Recipient::default(),
            handover: Arc::default(),
            unmet_needs: UnmetNeeds::default(),
            workload: None,
            image_review: None,
            is_registered: false,
            shares_shifts: false,
        }
    }

    /// Lets `clean-text` add its reasons to `explanations`. The release does not change.
    #[must_use]
    pub fn explaining(self, explanations: Option<Arc<Explanations>>) -> Self {
        Study { explanations, ..self }
    }

    /// Gives a run the schema of its input.
    #[must_use]
    pub fn with_extract(self, extract: impl Into<Arc<Extract>>) -> Self {
        Study { extract: Some(extract.into()), ..self }
    }

    /// What is known of the whole input.
    #[inline]
    pub fn extract(&self) -> Option<&Arc<Extract>> {
        self.extract.as_ref()
    }

    /// States the facts about the recipient for the report. The released data do not change.
    #[must_use]
    pub fn with_recipient(self, recipient: Recipient) -> Self {
        Study { recipient, ..self }
    }

    pub fn recipient(&self) -> Recipient {
        self.recipient
    }

    pub fn handover(&self) -> Handover {
        self.handover.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub fn set_handover(&self, handover: Handover) {
        *self.handover.lock().unwrap_or_else(PoisonError::into_inner) = handover;
    }

    /// Lets a run measure its effect on these analyses. The release does not change.
    #[must_use]
    pub fn with_workload(self, tasks: Vec<Task>) -> Self {
        Study { workload: (!tasks.is_empty()).then(|| Arc::new(WorkloadTrial::new(tasks))), ..self }
    }

    /// The measurement of the study's analyses, if it has any.
    pub fn workload(&self) -> Option<&WorkloadTrial> {
        self.workload.as_deref()
    }

    /// Sets whether covered and withheld images are collected for a contact sheet.
    #[must_use]
    pub fn reviewing_images(self, collects: bool) -> Self {
        Study { image_review: collects.then(Arc::default), ..self }
    }

    /// States whether the study's id is the label of a dataset that was registered under its key.
    #[must_use]
    pub fn registered(self, is_registered: bool) -> Self {
        Study { is_registered, ..self }
    }

    pub fn is_registered(&self) -> bool {
        self.is_registered
    }

    /// The images for the contact sheet, if they are collected.
    pub fn image_review(&self) -> Option<&Arc<ImageReview>> {
        self.image_review.as_ref()
    }

    pub(crate) fn explanations(&self) -> Option<&Arc<Explanations>> {
        self.explanations.as_ref()
    }

    /// The people whom the organisation knows, if the key came with a list.
    pub fn known(&self) -> Option<&Arc<KnownList>> {
        self.known.as_ref()
    }

    /// A value for receipts that commits to that list and hides it.
    pub fn known_commitment(&self) -> Option<[u8; 32]> {
        self.known.as_ref().map(|list| self.prf(&["known-list"]).tag(&[list.digest()]))
    }

    /// Uses the list's earlier decoding if a receipt commits to that.
    pub(crate) fn with_committed_list(mut self, commitment: Option<&str>) -> Self {
        if let Some(earlier) = self.known.as_deref().and_then(KnownList::as_read_earlier) {
            let current = self.known.replace(Arc::new(earlier));
            if self.known_commitment().map(hex::encode).as_deref() != commitment {
                self.known = current;
            }
        }
        self
    }

    /// Sets the day for which ages are calculated. The study never reads the clock. The receipt
    /// names the day, so that the release can be checked.
    #[must_use]
    pub fn at(self, day: Date) -> Self {
        Study { day, ..self }
    }

    /// Sets the day for which ages are calculated to the [`day_of_run`] at this time.
    #[must_use]
    pub fn in_year_of(self, seconds: u64) -> Self {
        self.at(day_of_run(seconds))
    }

    /// The day for which ages are calculated if the plan names none.
    #[inline]
    pub fn day(&self) -> Date {
        self.day
    }

    /// The id of the study.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// The random codes that are stored with the key.
    pub(crate) fn codes(&self) -> Option<&Arc<CodeTable>> {
        self.codes.as_ref()
    }

    /// Sets whether date shifts follow from the patients' linked codes.
    #[must_use]
    pub fn sharing_shifts(self, shares_shifts: bool) -> Self {
        Study { shares_shifts, ..self }
    }

    /// The linked codes, if date shifts follow from them.
    pub(crate) fn shift_codes(&self) -> Option<&Arc<CodeTable>> {
        self.codes.as_ref().filter(|_| self.shares_shifts && !self.precedent.local_shifts)
    }

    pub(crate) fn used_codes(&self) -> &Arc<UsedCodes> {
        &self.used
    }

    /// The patients who have been given linked pseudonyms with this value of the study.
    pub fn linked_patients(&self) -> LinkedPatients {
        self.used.count()
    }

    /// The family of cryptographic functions that the study uses.
    #[inline]
    pub fn suite(&self) -> Suite {
        self.suite
    }

    /// A value for receipts that commits to the seed of the noise and hides it.
    pub fn seed_commitment(&self) -> [u8; 32] {
        Sha256::new_with_prefix(b"medveil/seed-commitment/v1")
            .chain_update(self.seed.as_slice())
            .finalize()
            .into()
    }

    /// Derives the key for one purpose. Each part is preceded by its length, so `["ab", "c"]` and
    /// `["a", "bc"]` give different keys.
    pub fn subkey(&self, purpose: &[&str]) -> Zeroizing<[u8; 32]> {
        let mut out = Zeroizing::new([0; 32]);
        let parts: Vec<&[u8]> = purpose.iter().map(|part| part.as_bytes()).collect();
        expand(&self.root, &parts, out.as_mut_slice());
        out
    }

    /// The keyed pseudorandom function for one purpose.
    pub fn prf(&self, purpose: &[&str]) -> Prf {
        Prf::new(self.suite, &self.subkey(purpose))
    }

    /// Replaces the key of the run's decisions. An auditor learns only the study's key.
    #[must_use]
    pub fn with_private_key(self, key: [u8; 32]) -> Self {
        Study { private_key: Some(Zeroizing::new(key)), ..self }
    }

    /// The function under which the run's decisions are salted and encrypted.
    pub fn private_prf(&self) -> Prf {
        match &self.private_key {
            Some(key) => Prf::new(self.suite, key),
            None => self.prf(&["private"]),
        }
    }

    /// The key of all random choices for the records of one file.
    pub fn noise(&self, file: &str) -> NoiseKey {
        let mut key = Zeroizing::new([0; 32]);
        expand(&self.root, &[b"noise", self.seed.as_slice(), file.as_bytes()], key.as_mut_slice());
        NoiseKey::new(Prf::new(self.suite, &key), file)
    }
}

/// Patient identity.
impl Study {
    #[must_use]
    pub fn with_patients(self, index: PatientIndex) -> Self {
        Study { patients: index.is_needed().then(|| Arc::new(index)), ..self }
    }

    /// The patients of the run, or before it those of the roster. `None` if every number stands for
    /// itself.
    pub fn patients(&self) -> Option<&Arc<PatientIndex>> {
        self.patients.as_ref()
    }

    /// The canonical id of a number without an issuer.
    pub fn patient<'a>(&'a self, number: &'a str) -> &'a str {
        self.patients().map_or(number, |index| index.resolve(number))
    }

    pub fn roster(&self) -> Option<&Arc<Roster>> {
        self.roster.as_ref()
    }

    /// Commits to the roster. The salt of a release hides whether two releases had the same one.
    pub(crate) fn roster_commitment(&self, salt: &[u8; 32]) -> Option<String> {
        let digest = self.roster()?.digest();
        Some(hex::encode(self.prf(&["roster"]).tag(&[salt, &digest])))
    }

    #[must_use]
    pub fn with_crosswalk(self, crosswalk: Option<Crosswalk>) -> Self {
        Study { crosswalk: crosswalk.map(Arc::new), ..self }
    }

    pub fn crosswalk(&self) -> Option<&Arc<Crosswalk>> {
        self.crosswalk.as_ref()
    }

    #[must_use]
    pub fn following(mut self, precedent: Precedent) -> Self {
        self.precedent = precedent;
        self
    }

    pub fn precedent(&self) -> Precedent {
        self.precedent
    }

    #[must_use]
    pub(crate) fn with_common_days(self, tags: BTreeSet<String>) -> Self {
        Study { common_days: Arc::new(tags), ..self }
    }

    /// The [tags](crate::receipt::Receipt::common_days) of the release that a run repeats.
    pub fn common_days(&self) -> &BTreeSet<String> {
        &self.common_days
    }

    /// Lets a run follow and extend the study's record.
    #[must_use]
    pub fn with_record_place(self, record_place: Option<RecordPlace>) -> Self {
        Study { record_place, ..self }
    }

    pub fn record_place(&self) -> Option<&RecordPlace> {
        self.record_place.as_ref()
    }

    /// Refuses rules that list identifiers, because the receipt publishes the plan.
    #[must_use]
    pub fn for_receipt(self) -> Self {
        Study { publishes_plan: true, ..self }
    }

    pub(crate) fn publishes_plan(&self) -> bool {
        self.publishes_plan
    }

    /// Notes for the receipt whether the run reads tables as they are stored.
    #[must_use]
    pub fn reading_tables_as_stored(mut self, as_stored: bool) -> Self {
        self.tables_as_stored = Some(as_stored);
        self
    }

    /// Whether the run read its tables as they are stored, if its receipt tells.
    pub fn reads_tables_as_stored(&self) -> Option<bool> {
        self.tables_as_stored
    }
}

/// [Deliveries](crate::delivery).
impl Study {
    /// Makes a run the delivery after the one that left this register. The first gets an empty one.
    #[must_use]
    pub fn with_register(self, register: Option<Sealed>) -> Self {
        Study { register, ..self }
    }

    pub fn register(&self) -> Option<&Sealed> {
        self.register.as_ref()
    }

    #[must_use]
    pub fn with_unmet_needs(self, unmet_needs: UnmetNeeds) -> Self {
        Study { unmet_needs, ..self }
    }

    pub fn unmet_needs(&self) -> &UnmetNeeds {
        &self.unmet_needs
    }

    #[must_use]
    pub fn with_delivery_terms(self, terms: DeliveryTerms) -> Self {
        Study { delivery_terms: Arc::new(terms), ..self }
    }

    pub fn delivery_terms(&self) -> &DeliveryTerms {
        &self.delivery_terms
    }

    /// Makes a run leave out all records of these patients.
    #[must_use]
    pub fn without(self, refusers: Refusers) -> Self {
        Study { refusers, ..self }
    }

    pub fn refusers(&self) -> &Refusers {
        &self.refusers
    }
}

impl fmt::Debug for Study {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Study")
            .field("id", &self.id)
            .field("suite", &self.suite)
            .finish_non_exhaustive()
    }
}

/// The day for which a run calculates ages: the last of its year. `seconds` is the time of the run
/// in seconds since 1970.
///
/// So all runs of a year agree, and no age is lower than the one that the patient reaches in that
/// year.
pub fn day_of_run(seconds: u64) -> Date {
    let days = i32::try_from(seconds / 86_400).ok().and_then(Date::from_day_number);
    // No run is older than the first version of Medveil, so an earlier time comes from a wrong
    // clock.
    days.map_or(FIRST_DAY, |day| day.end_of_year().max(FIRST_DAY))
}

fn expand(secret: &[u8; 32], parts: &[&[u8]], out: &mut [u8]) {
    let mut info = b"medveil/v1".to_vec();
    for part in parts {
        info.extend_from_slice(&(part.len() as u64).to_be_bytes());
        info.extend_from_slice(part);
    }
    Hkdf::<Sha256>::new(None, secret)
        .expand(&info, out)
        .expect("HKDF-SHA256 gives up to 255 * 32 bytes and every key here has 32");
}

#[cfg(test)]
mod tests {
    use rand_core::Rng;

    use super::*;

    fn study(id: &str) -> Study {
        Study::new(&MasterKey::from_bytes([7; 32]), id, Suite::International, None)
    }

    #[test]
    fn all_runs_of_a_year_reckon_ages_at_its_end() {
        let day = |seconds| study("a").in_year_of(seconds).day().to_iso();
        assert_eq!(study("a").day().to_iso(), "2026-12-31");
        assert_eq!(day(0), "2026-12-31");
        assert_eq!(day(1_798_761_599), "2026-12-31");
        assert_eq!(day(1_798_761_600), "2027-12-31");
        assert_eq!(day(u64::MAX), "2026-12-31");
    }

    #[test]
    fn key_file_round_trips_and_names_what_is_wrong() {
        let key = MasterKey::from_bytes([0xa5; 32]);
        assert_eq!(MasterKey::parse(&key.to_text()).unwrap().commitment(), key.commitment());
        let text = key.to_text().replace('\n', "\r\n");
        let marked = [b"\xef\xbb\xbf\r\n", text.as_bytes()].concat();
        let wide: Vec<u8> =
            [0xfeff].into_iter().chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect();
        for saved in [text.as_bytes(), &marked, &wide] {
            assert_eq!(MasterKey::read(saved).unwrap().commitment(), key.commitment());
        }
        assert_eq!(MasterKey::read(b"\xff\xfe\0\0").unwrap_err(), KeyError::Header);
        assert_eq!(MasterKey::parse("hello").unwrap_err(), KeyError::Header);
        assert_eq!(MasterKey::parse("medveil-key-v1\n12xy").unwrap_err(), KeyError::Digits);
        assert!(!format!("{key:?}").contains("a5"));
    }

    #[test]
    fn studies_are_unlinkable_and_repeatable() {
        let tag = |id| study(id).prf(&["pseudonym", "record"]).tag(&[b"P1"]);
        assert_eq!(tag("a"), tag("a"));
        assert_ne!(tag("a"), tag("b"));
    }

    #[test]
    fn remembered_tags_are_those_of_the_function() {
        let (one, other) = (study("a").prf(&["x"]), study("b").prf(&["x"]));
        let (recent, recent_other) = (RecentPrf::new(one.clone()), RecentPrf::new(other.clone()));
        for round in 0..3 {
            for n in 0..200u32 {
                let value = (n / (round + 1)).to_be_bytes();
                assert_eq!(recent.tag(&value), one.tag(&[&value]));
                assert_eq!(recent_other.tag(&value), other.tag(&[&value]));
            }
        }
        assert_eq!(recent.tag(b""), one.tag(&[b""]));
    }

    #[test]
    fn a_prefix_that_is_absorbed_counts_in_both_suites() {
        for suite in [Suite::International, Suite::National] {
            let prf = Study::new(&MasterKey::from_bytes([7; 32]), "a", suite, None).prf(&["x"]);
            let (a, b) = ([1; 100], [2; 70]);
            assert_eq!(prf.after(&a).tag(&[&b]), prf.tag(&[&a, &b]));
        }
    }

    #[test]
    fn purposes_are_length_prefixed() {
        let s = study("a");
        assert_ne!(*s.subkey(&["ab", "c"]), *s.subkey(&["a", "bc"]));
    }

    #[test]
    fn noise_changes_with_any_byte_of_the_record_and_with_the_seed_only() {
        let draw = |study: &Study, index, leaf, label| {
            study.noise("f").record(index, leaf).rng(site(label, 0)).next_u64()
        };
        let s = study("a");
        let first = draw(&s, 0, [1; 32], "glucose");
        assert_eq!(first, draw(&s, 0, [1; 32], "glucose"));
        assert_ne!(first, draw(&s, 0, [2; 32], "glucose"));
        assert_ne!(first, draw(&s, 1, [1; 32], "glucose"));
        assert_ne!(first, draw(&s, 0, [1; 32], "hba1c"));
        let part = s.noise("f").at(1, [7, 0].into());
        let of_part = |index| part.record(index, [1; 32]).rng(site("glucose", 0)).next_u64();
        assert_eq!(first, of_part(2), "a record of a part has the noise of its place in the whole");
        assert_eq!(draw(&s, 7, [1; 32], "glucose"), of_part(1));
        let reseeded =
            Study::new(&MasterKey::from_bytes([7; 32]), "a", Suite::International, Some([9; 32]));
        assert_ne!(first, draw(&reseeded, 0, [1; 32], "glucose"));
        assert_eq!(*s.subkey(&["x"]), *reseeded.subkey(&["x"]));
    }
}
