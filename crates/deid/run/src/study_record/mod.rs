//! The record of a study: the choices of its releases, which later runs follow.
//!
//! Pseudonyms and date shifts depend on the key and the study, but also on what a run infers from
//! its input: the patient's key, the space of each key, and the links between numbers. The record
//! keeps these alike from one release to the next. It holds no patient data and no secret.
//!
//! | module | job |
//! |---|---|
//! | `choices` | what one release has chosen, read from its receipt |
//! | `record`, `file` | the choices of all releases, and their file beside the key |
//! | `matching` | finds a release's tables and keys in the record |
//! | `schema`, `digits` | applies the record to a new schema; leading zeros |
//! | `common_days` | the days that must not be shifted, however few patients have them |
//! | `differences` | says where a release does not join the earlier ones |

mod choices;
mod common_days;
mod differences;
mod digits;
mod file;
mod matching;
mod record;
mod schema;

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use medveil_deid_core::job::Job;
use medveil_deid_core::receipt::{COMMON_DAYS, Contradiction, Receipt};
use medveil_deid_core::rules::Rules;
use medveil_deid_core::study::{MasterKey, Study};
use medveil_errors::{Message, io_error, message, phrase};
use medveil_report::Warning;
use medveil_schema::{Index, Indexer, Inference, Schema, Table};
use serde_json::{Value, json};

use self::choices::{Choices, DIGITS_KEY};
pub(crate) use self::common_days::finish_repeated;
pub(crate) use self::file::is_folder_of_records;
use self::file::{Found, RecordFile};
use self::record::Record;
use self::schema::{Followed, Follower};
use crate::check::{Findings, Samples};
use crate::error::DatasetError;
use crate::request::{Released, Request};
use crate::schema::Tables;
use crate::source::{Source, Sources};
use crate::{cluster, key_file, prepare, withhold};

/// What one run knows of its study's earlier releases.
pub(crate) struct StudyRecord {
    /// `None` if the key is not in a file.
    file: Option<RecordFile>,
    /// The choices of the releases that `--earlier` names.
    earlier: Vec<Choices>,
    /// The stored record, with `earlier` added.
    record: Record,
    /// About the stored record, if it is unusable.
    warning: Option<Message>,
    followed: Mutex<Followed>,
    /// Held from the last look at the stored record until the release is recorded.
    turn: Option<File>,
}

impl StudyRecord {
    /// `None` if the run has neither a key file nor earlier releases.
    pub(crate) fn open(request: &Request<'_>) -> Result<Option<StudyRecord>, DatasetError> {
        let (key, study) = (request.key, request.study);
        if study.record_place().is_none() && request.earlier.is_empty() {
            return Ok(None);
        }
        let file = study
            .record_place()
            .and_then(|place| RecordFile::new(&place.key_file, key, study.id()));
        // The run reports an invalid release later, when it verifies all of them.
        let receipts = receipts(request.earlier, study.id());
        let earlier: Vec<Choices> = receipts
            .filter(|receipt| is_authentic(receipt, key))
            .filter_map(|receipt| Choices::of_earlier(&receipt, key))
            .collect();
        let (mut record, warning) = match &file {
            Some(file) => stored_record(file, !earlier.is_empty())?,
            None => (Record::default(), None),
        };
        record.add_earlier(&earlier);
        Ok(Some(StudyRecord {
            file,
            earlier,
            record,
            warning,
            followed: Mutex::default(),
            turn: None,
        }))
    }

    /// Writes the release into the empty `folder`. If a simultaneous run has meanwhile recorded
    /// other choices, the release is made once more, and follows those.
    pub(crate) fn release(
        &mut self,
        request: &Request<'_>,
        sources: Sources,
        folder: &Path,
        job: &Job<'_>,
    ) -> Result<Released, DatasetError> {
        // A cluster has already written its parts in their place.
        let can_repeat = cluster::of(&sources.files).is_none()
            && request.inputs.iter().all(|input| input.is_file() || input.is_dir());
        let released = self.attempt(request, sources, folder, job)?;
        self.turn = self.file.as_ref().and_then(RecordFile::wait_for_turn);
        let latest = StudyRecord::open(request).ok().flatten();
        let Some(latest) = latest.filter(|latest| can_repeat && latest.record != self.record)
        else {
            return Ok(released);
        };
        let choices = self.choices(request, &released.receipt);
        if differences::find(&latest.record, &choices) == differences::find(&self.record, &choices)
        {
            return Ok(released);
        }
        *self = StudyRecord { turn: self.turn.take(), ..latest };
        withhold::clear(folder)?;
        self.attempt(request, prepare::for_run(request, job)?, folder, job)
    }

    fn attempt(
        &self,
        request: &Request<'_>,
        sources: Sources,
        folder: &Path,
        job: &Job<'_>,
    ) -> Result<Released, DatasetError> {
        let study = request.study.clone().following(self.record.precedent(request, &sources.files));
        let request = Request { study: &study, ..*request };
        withhold::release_readable(&request, sources, Some(self), folder, job)
    }

    /// The schema to release with, and what the check has found in it.
    pub(crate) fn decide_schema(
        &self,
        request: &Request<'_>,
        sources: &[Source],
        (tables, inference): (&Tables<'_>, Inference),
        given: &Schema,
        samples: &Samples,
    ) -> Result<(Schema, Findings), DatasetError> {
        let follower = Follower::new(&self.record, request, sources, given, samples);
        let (schema, findings, followed) = follower.decide(tables, inference)?;
        *self.followed() = followed;
        Ok((schema, findings))
    }

    /// The source dictionary that the study's releases have followed.
    pub(crate) fn dictionary(&self) -> &[Table] {
        &self.record.dictionary
    }

    pub(crate) fn remember(&self, dictionary: Vec<Table>) {
        self.followed().dictionary = dictionary;
    }

    /// Completes the index, with the days that were common in earlier releases.
    pub(crate) fn finish_index(&self, indexer: Indexer, study: &Study, schema: &Schema) -> Index {
        let index = common_days::finish(indexer, study, &self.record, schema);
        let columns: Vec<String> =
            index.recalled_columns().iter().map(|column| differences::name(column)).collect();
        let mut followed = self.followed();
        followed.notes.extend(schema::note(&columns, phrase!("shared days", "多名患者相同的日期")));
        followed.common_days.extend(common_days::tags(&index, study));
        index
    }

    /// Adds what `--earlier` and a repeated run need beyond the schema.
    pub(crate) fn add_to_receipt(&self, request: &Request<'_>, utility: &mut Value, first: &str) {
        let followed = self.followed();
        if request.rules().checks_release && !followed.digits.is_empty() {
            utility[first][DIGITS_KEY] = json!(followed.digits);
        }
        if !followed.common_days.is_empty() {
            utility[first][COMMON_DAYS] = json!(followed.common_days);
        }
    }

    /// Records a release that is in place, and adds the warnings for the steward.
    pub(crate) fn close(self, request: &Request<'_>, released: &mut Released) {
        let choices = self.choices(request, &released.receipt);
        let mut notices = Vec::from_iter(self.warning.clone());
        notices.extend(differences::of_plan_version(&self.record, &choices));
        let mut notes = std::mem::take(&mut self.followed().notes);
        notes.extend(differences::of_unstated_rules(&self.record, request.plan, &choices));
        let mut found = differences::find(&self.record, &choices);
        match self.save(request, &choices) {
            Ok(Some(latest)) if latest != self.record => {
                let mut more = differences::find(&latest, &choices);
                more.retain(|difference| !found.contains(difference));
                found.append(&mut more);
            }
            Ok(_) => {}
            Err(reason) => notices.push(phrase!(
                "the study's choices were not recorded ({reason}); name this release with \
                 --earlier in the next run, so that the two join",
                "未能保存研究记录（{reason}）；下次运行时请用 --earlier 指定本发布包，以便两者关联"
            )),
        }
        found.extend(differences::of_zeros(&self.followed().misspelt));
        found.extend(differences::of_earlier_releases(&released.receipt));
        let all = [
            (Warning::STUDY_DIFFERS, found),
            (Warning::STUDY_RECORD, notices),
            (Warning::STUDY_FOLLOWED, notes),
        ];
        let Some(first) = released.report.files.first_mut() else { return };
        for (code, messages) in all {
            let warn = |text: Message| Warning { code, words: text.into() };
            first.warnings.extend(messages.into_iter().map(warn));
        }
    }

    /// Returns the record as it was just before this release, if that was read again.
    fn save(&self, request: &Request<'_>, choices: &Choices) -> Result<Option<Record>, Message> {
        let Some(place) = request.study.record_place() else { return Ok(None) };
        let Some(file) = &self.file else {
            return Err(phrase!("the key is not in a regular file", "密钥不在普通文件中"));
        };
        let saved = match &place.trial {
            Some(trial) if trial.exists() && read_trial(trial).is_none() => {
                Err(std::io::ErrorKind::AlreadyExists.into())
            }
            Some(trial) => file.check_writable().and_then(|()| {
                let pending = (request.study.id(), &self.earlier, choices);
                std::fs::write(trial, serde_json::to_vec(&pending)?).map(|()| None)
            }),
            None => file.add(&self.earlier, choices).map(Some),
        };
        saved.map_err(|error| phrase!("{}: {error}", "{}：{error}", file.path().display()))
    }

    fn choices(&self, request: &Request<'_>, receipt: &Receipt) -> Choices {
        let study = receipt.study_of(request.key, None);
        let rules = Rules::of_run(request.plan, &study);
        let followed = self.followed();
        Choices {
            declared: followed.declared.clone(),
            dictionary: followed.dictionary.clone(),
            digits: followed.digits.clone(),
            common_days: followed.common_days.clone(),
            names_patient: followed.names_patient || request.plan.head.subject.is_some(),
            ..Choices::new(receipt, request.plan, rules, study.precedent())
        }
    }

    fn followed(&self) -> MutexGuard<'_, Followed> {
        self.followed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Adds the choices of a [trial](crate::RunOptions::trial) to the record beside its key, once its
/// release is delivered. If the record cannot be written, the trial has already warned of that.
#[doc(hidden)]
pub fn confirm_trial(key_path: &Path, trial: &Path) -> Option<()> {
    let (study, earlier, choices) = read_trial(trial)?;
    let file = RecordFile::new(key_path, &key_file::read(key_path).ok()?, &study)?;
    file.add(&earlier, &choices).ok().map(drop)
}

/// A trial's study, the earlier releases that it named, and its own choices.
fn read_trial(path: &Path) -> Option<(String, Vec<Choices>, Choices)> {
    serde_json::from_slice(&std::fs::read(path).ok()?).ok()
}

/// The highest version of a plan that a study has used: in the `earlier` releases, or else by its
/// record. The run itself reports what is wrong with either.
pub(crate) fn plan_version(
    name: &str,
    study: &str,
    key_path: &Path,
    earlier: &[PathBuf],
) -> Option<u32> {
    let heads = receipts(earlier, study).filter_map(|receipt| Some(receipt.plan().ok()?.head));
    heads.filter(|head| head.name == name).map(|head| head.version).max().or_else(|| {
        // A key in a pipe can be read only once.
        let key = key_path.is_file().then(|| key_file::read(key_path).ok())??;
        let Found::Record(record) = RecordFile::new(key_path, &key, study)?.read() else {
            return None;
        };
        record.plans.iter().filter(|plan| plan.name == name).map(|plan| plan.version).max()
    })
}

/// The record to start from, with a warning if the stored one is not used.
fn stored_record(
    file: &RecordFile,
    can_rebuild: bool,
) -> Result<(Record, Option<Message>), DatasetError> {
    let path = file.path().display().to_string();
    let error = match file.read() {
        Found::Record(record) => return Ok((record, None)),
        Found::Nothing => return Ok((Record::default(), None)),
        Found::Foreign => {
            let warning = phrase!(
                "{path} is the record of another key or study, so it was not followed; this \
                 release does not join the releases that it describes",
                "{path} 是另一密钥或研究的记录，未予沿用；本次发布无法与其所记的历次发布关联"
            );
            return Ok((Record::default(), Some(warning)));
        }
        Found::Damaged if can_rebuild => {
            let warning = phrase!(
                "{path} was damaged or unreadable; the run followed --earlier instead",
                "{path} 已损坏或无法读取；本次运行改按 --earlier 沿用此前的选择"
            );
            return Ok((Record::default(), Some(warning)));
        }
        // Going on could give every patient a second date shift, which cannot be taken back.
        Found::Damaged => message!(
            "study.record",
            "the study's record is damaged or unreadable; restore it, or rebuild it by naming \
             the study's releases with --earlier; without it, this release may not join them",
            "研究记录已损坏或无法读取；请从备份恢复，或用 --earlier 指定本研究的历次发布以重建；\
             没有该记录，本次发布可能无法与其关联"
        ),
        Found::Newer => message!(
            "study.record",
            "the study's record is from a later version; upgrade Medveil",
            "研究记录由更新的版本生成；请升级 Medveil"
        ),
    };
    Err(DatasetError::File { file: path, error: io_error(error) })
}

fn receipts(folders: &[PathBuf], study: &str) -> impl Iterator<Item = Receipt> {
    let read = |folder: &PathBuf| {
        Receipt::parse(&std::fs::read_to_string(folder.join("receipt.json")).ok()?).ok()
    };
    folders.iter().filter_map(read).filter(move |receipt| receipt.study == study)
}

fn is_authentic(receipt: &Receipt, key: &MasterKey) -> bool {
    let study = Study::new(key, &receipt.study, receipt.suite, None);
    let found = receipt.contradictions_under(key, &study);
    !found.contains(&Contradiction::Key) && !found.contains(&Contradiction::Mac)
}
