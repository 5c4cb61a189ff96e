//! Loads a study's record, for a run or to show its history.

use std::io::ErrorKind;
use std::path::Path;

use medveil_deid_core::study::MasterKey;
use medveil_errors::{Message, message, phrase};
use medveil_intake::error::DatasetError;
use medveil_persons::register::Finding;

use super::commit;
use super::file::{RecordFile, RecordState, read_key};
use super::history::{StoredHistory, StudyHistory};
use super::record::StoredRecord;

impl StudyHistory {
    /// The studies of a key by name, without those whose records are damaged.
    pub fn list(key_file: &Path) -> Result<Vec<StudyHistory>, DatasetError> {
        let key = read_key(key_file)?;
        let read = |study: String| StudyHistory::under(key_file, &key, &study).ok().flatten();
        Ok(RecordFile::studies(key_file).into_iter().filter_map(read).collect())
    }

    /// `None` if the key has no record of this study.
    pub fn read(key_file: &Path, study: &str) -> Result<Option<StudyHistory>, DatasetError> {
        StudyHistory::under(key_file, &read_key(key_file)?, study)
    }

    /// Whom each line of a study's withdrawals has found. It includes those of a run that stopped.
    pub fn withdrawals(key_file: &Path, study: &str) -> Result<Vec<Finding>, DatasetError> {
        let Some(file) = RecordFile::new(key_file, &read_key(key_file)?, study) else {
            return Ok(Vec::new());
        };
        let withdrawals = stored_record(&file, false)?.0.history.withdrawals(&file);
        let withdrawals = withdrawals.ok_or_else(|| file.error(ErrorKind::InvalidData.into()))?;
        Ok(withdrawals.findings())
    }

    fn under(path: &Path, key: &MasterKey, study: &str) -> Result<Option<Self>, DatasetError> {
        let Some(file) = RecordFile::new(path, key, study) else { return Ok(None) };
        let (record, _) = stored_record(&file, false)?;
        let StoredHistory { recipient, purpose, exports, entries, .. } = record.history;
        let last = entries.last().and_then(|entry| entry.delivery.plan.rsplit_once('@'));
        let name = last.map(|(name, _)| name).or(record.plans.last().map(|plan| &*plan.name));
        let plans = record.plans.iter().filter(|plan| Some(&*plan.name) == name);
        Ok(plans.max_by_key(|plan| plan.version).map(|plan| StudyHistory {
            study: study.to_owned(),
            recipient,
            purpose,
            exports,
            plan: Some(format!("{}@{}", plan.name, plan.version)),
            deliveries: entries.iter().map(|entry| entry.open(file.study())).collect(),
        }))
    }
}

/// The record to start from, with a warning if the stored one is not used.
pub(super) fn stored_record(
    file: &RecordFile,
    can_rebuild: bool,
) -> Result<(StoredRecord, Option<Message>), DatasetError> {
    let path = file.path().display().to_string();
    commit::recover(file).map_err(|error| file.error(error))?;
    let error = match file.read() {
        RecordState::Record(record) => return Ok((*record, None)),
        RecordState::Nothing => return Ok((StoredRecord::default(), None)),
        RecordState::Foreign => {
            let warning = phrase!(
                "{path} is the record of another key or study, so it was not followed; this \
                 release does not join the releases that it describes",
                "{path} 是另一密钥或研究的记录，未予沿用；本次发布无法与其所记的历次发布关联"
            );
            return Ok((StoredRecord::default(), Some(warning)));
        }
        RecordState::Damaged if can_rebuild => {
            let warning = phrase!(
                "{path} was damaged or unreadable; the run followed --earlier instead",
                "{path} 已损坏或无法读取；本次运行改按 --earlier 沿用此前的选择"
            );
            return Ok((StoredRecord::default(), Some(warning)));
        }
        // Going on could give every patient a second date shift, which cannot be taken back.
        RecordState::Damaged => message!(
            "study.record",
            "the study's record is damaged or unreadable; restore it, or rebuild it by naming \
             the study's releases with --earlier; without it, this release may not join them",
            "研究记录已损坏或无法读取；请从备份恢复，或用 --earlier 指定本研究的历次发布以重建；\
             没有该记录，本次发布可能无法与其关联"
        ),
        RecordState::Newer => message!(
            "study.record",
            "the study's record is from a later version; upgrade Medveil",
            "研究记录由更新的版本生成；请升级 Medveil"
        ),
    };
    Err(DatasetError::Unusable { file: path, reason: error })
}
