//! The record of a study: the choices of its releases, which later runs follow.
//!
//! Pseudonyms and date shifts depend on the key and the study, but also on what a run infers from
//! its input: the patient's key, the space of each key, and the links between numbers. The record
//! keeps these alike from one release to the next. It also lists the deliveries. What it holds of
//! patients is sealed under the key.
//!
//! | module | job |
//! |---|---|
//! | `choices` | what one release has chosen, read from its receipt |
//! | `record`, `file`, `folder` | the choices of all releases, and their place beside the key |
//! | `held` | what the accounts of recipients need of the records |
//! | `history`, `notices` | the deliveries, and what the steward is told of each |
//! | `loading`, `new_delivery` | read the record; describe a run for its history |
//! | `register` | finds the register of patients and labels that a run follows |
//! | `staging`, `publication` | write the next delivery; decide what it adds to the record |
//! | `pipeline` | what a study needs of the stages of a run |
//! | `commit` | publishes a release and its record in one step |
//! | `terms`, `renamed` | complete exports and withdrawals; removed columns under new names |
//! | `matching` | finds a release's tables and keys in the record |
//! | `schema`, `digits` | applies the record to a new schema; leading zeros |
//! | `common_days` | the days that must not be shifted, however few patients have them |
//! | `migration`, `plain_keys`, `last_release`, `killed_delivery` | continue older studies |
//! | `differences` | says where a release does not join the earlier ones |

mod choices;
mod commit;
mod common_days;
mod differences;
mod digits;
mod file;
pub(crate) mod folder;
pub(crate) mod held;
mod history;
mod killed_delivery;
mod last_release;
mod loading;
mod matching;
mod migration;
mod new_delivery;
mod notices;
pub mod pipeline;
mod plain_keys;
mod publication;
mod record;
mod register;
mod renamed;
mod schema;
mod staging;
mod terms;

use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use medveil_classifier::Inference;
use medveil_deid_core::receipt::{COMMON_DAYS, Receipt};
use medveil_deid_core::study::{Handover, Study};
use medveil_drafting::check::{CheckFindings, TableSamples};
use medveil_drafting::input_tables::InputTables;
use medveil_errors::{Message, phrase};
use medveil_intake::error::DatasetError;
use medveil_intake::key_file;
use medveil_intake::request::{Request, RunOutcome};
use medveil_intake::source::Source;
use medveil_intake::statements::RecordedInputs;
use medveil_schema::{Index, Schema, Table};
use serde_json::{Value, json};

use self::choices::{DIGITS_KEY, ReleaseChoices};
use self::file::{RecordFile, RecordState};
use self::history::StoredDelivery;
use self::loading::stored_record;
use self::record::StoredRecord;
use self::register::{StartingState, is_authentic};
use self::schema::{FollowedChoices, RecordFollower};
use crate::recipients::Accounts;
use crate::succession::earlier::read_receipt;
use crate::succession::stop;

pub use self::commit::{deliver_trial, trial_delivery};
pub use self::common_days::{EarlierDays, finish_for_check};
pub use self::history::{Delivery, StudyHistory};
pub use self::plain_keys::PlainKeys;
pub use self::register::for_check;

/// What one run knows of its study's earlier releases.
pub struct StudyRecord {
    /// `None` if the key is not in a file.
    file: Option<RecordFile>,
    /// Those of all recipients of the key, as the run has found them.
    accounts: Option<Accounts>,
    /// The choices of the releases that `--earlier` names.
    earlier: Vec<ReleaseChoices>,
    /// The stored record, with `earlier` added.
    record: StoredRecord,
    /// About the stored record, if it is unusable.
    warning: Option<Message>,
    followed: Mutex<FollowedChoices>,
    /// The release whose patients and labels the run adopts, although `--earlier` does not name it.
    adopted: Option<PathBuf>,
    start: StartingState,
    /// That of the run's list, once the register of withdrawals is loaded.
    occasion: Option<u64>,
    /// Held from the last look at the stored record until the release is recorded.
    turn: Option<File>,
}

impl StudyRecord {
    /// `None` if the run has neither a key file nor earlier releases.
    pub fn open(request: &Request<'_>) -> Result<Option<StudyRecord>, DatasetError> {
        let (key, study) = (request.key, request.study);
        if study.record_place().is_none() && request.earlier.is_empty() {
            return Ok(None);
        }
        let file = study
            .record_place()
            .and_then(|place| RecordFile::new(&place.key_file, key, study.id()));
        // The run reports an invalid release later, when it verifies all of them.
        let receipts = receipts(request.earlier, study.id());
        let earlier: Vec<ReleaseChoices> = receipts
            .filter(|receipt| is_authentic(receipt, key))
            .filter_map(|receipt| Some(ReleaseChoices::new(&receipt, &receipt.plan().ok()?)))
            .collect();
        let (mut record, warning) = match &file {
            Some(file) => stored_record(file, !earlier.is_empty())?,
            None => (StoredRecord::default(), None),
        };
        record.add_earlier(&earlier);
        let accounts = file.as_ref().map(|file| Accounts::read(file.home().clone(), key.clone()));
        let accounts = accounts.transpose()?;
        let (given, kept) = (study.handover(), &record.history);
        let mut recipient = given.recipient.filter(|name| !name.trim().is_empty());
        if let Some(accounts) = &accounts {
            let checked = recipient.as_ref().map(|name| accounts.check_study(study.id(), name));
            checked.transpose().map_err(|reason| stop(request, reason))?;
            recipient = recipient.or_else(|| accounts.recipient_of(study.id()).map(str::to_owned));
        }
        let recipient = recipient.or_else(|| kept.recipient.clone());
        study
            .set_handover(Handover::new(recipient, given.purpose.or_else(|| kept.purpose.clone())));
        Ok(Some(StudyRecord {
            file,
            accounts,
            earlier,
            record,
            warning,
            followed: Mutex::default(),
            adopted: None,
            start: StartingState::default(),
            occasion: None,
            turn: None,
        }))
    }

    /// The schema to release with, and what the check has found in it.
    pub fn decide_schema(
        &self,
        request: &Request<'_>,
        sources: &[Source],
        (tables, inference): (&InputTables<'_>, Inference),
        given: &Schema,
        samples: &TableSamples,
    ) -> Result<(Schema, CheckFindings), DatasetError> {
        let follower = RecordFollower::new(&self.record, request, sources, given, samples);
        let (schema, findings, followed) = follower.decide(tables, inference)?;
        *self.followed() = followed;
        Ok((schema, findings))
    }

    /// Whether a recipient may have a release of the study.
    pub fn has_deliveries(&self) -> bool {
        let mut entries = self.record.history.entries.iter();
        !self.earlier.is_empty() || entries.any(|entry| !entry.delivery.draft)
    }

    /// Its file, for messages.
    pub fn path(&self) -> String {
        self.file.as_ref().map(|file| file.path().display().to_string()).unwrap_or_default()
    }

    /// The source dictionary that the study's releases have followed.
    pub fn dictionary(&self) -> &[Table] {
        &self.record.dictionary
    }

    /// The statements that the study's releases have followed, and the names of their tables.
    pub fn inputs(self) -> (RecordedInputs, BTreeSet<String>) {
        let names = self.record.delivered_names();
        (self.record.inputs, names)
    }

    pub fn remember(&self, dictionary: Vec<Table>) {
        self.followed().dictionary = dictionary;
    }

    /// The days that were common in earlier releases, for the index of this schema.
    pub fn earlier_days(&self, schema: &Schema) -> EarlierDays {
        EarlierDays::new(&self.record, schema)
    }

    /// Notes the common days of this release, for the later ones.
    pub fn note_common_days(&self, index: &Index, study: &Study) {
        let columns: Vec<String> =
            index.recalled_columns().iter().map(|column| differences::name(column)).collect();
        let mut followed = self.followed();
        followed.notes.extend(schema::note(&columns, phrase!("shared days", "多名患者相同的日期")));
        followed.common_days.extend(common_days::tags(index, study));
    }

    /// Adds what `--earlier` and `verify --raw` need beyond the schema.
    pub fn add_to_receipt(&self, request: &Request<'_>, utility: &mut Value, first: &str) {
        self.start.add_to_receipt(request, utility, first);
        let followed = self.followed();
        if !followed.digits.is_empty() {
            utility[first][DIGITS_KEY] = json!(followed.digits);
        }
        if !followed.common_days.is_empty() {
            utility[first][COMMON_DAYS] = json!(followed.common_days);
        }
    }

    /// The ids of the latest deliveries of the recipient's other studies.
    fn other_releases(&self, request: &Request<'_>) -> Vec<String> {
        let (study, recipient) = (request.study.id(), request.study.handover().recipient);
        let latest =
            self.accounts.iter().flat_map(|all| all.latest_releases(recipient.as_deref(), study));
        latest.map(|entry| entry.id.clone()).collect()
    }

    fn entry(&self, request: &Request<'_>, outcome: &RunOutcome) -> StoredDelivery {
        StoredDelivery::new(request, outcome, (&self.record.history, &self.start))
    }

    fn choices(&self, request: &Request<'_>, receipt: &Receipt) -> ReleaseChoices {
        let followed = self.followed();
        ReleaseChoices {
            declared: followed.declared.clone(),
            dictionary: followed.dictionary.clone(),
            digits: followed.digits.clone(),
            common_days: followed.common_days.clone(),
            names_patient: followed.names_patient || request.plan.head.subject.is_some(),
            ..ReleaseChoices::new(receipt, request.plan)
        }
    }

    fn followed(&self) -> MutexGuard<'_, FollowedChoices> {
        self.followed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The highest version of a plan that a study has used: in the `earlier` releases, or else by its
/// record. The run itself reports what is wrong with either.
pub fn plan_version(name: &str, study: &str, key_path: &Path, earlier: &[PathBuf]) -> Option<u32> {
    let heads = receipts(earlier, study).filter_map(|receipt| Some(receipt.plan().ok()?.head));
    heads.filter(|head| head.name == name).map(|head| head.version).max().or_else(|| {
        // A key in a pipe can be read only once.
        let key = key_path.is_file().then(|| key_file::read(key_path).ok())??;
        let RecordState::Record(record) = RecordFile::new(key_path, &key, study)?.read() else {
            return None;
        };
        record.plans.iter().filter(|plan| plan.name == name).map(|plan| plan.version).max()
    })
}

fn receipts(folders: &[PathBuf], study: &str) -> impl Iterator<Item = Receipt> {
    let all = folders.iter().filter_map(|folder| read_receipt(folder));
    all.filter(move |receipt| receipt.study == study)
}
