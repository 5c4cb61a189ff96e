//! The file of the accounts: a line with its format and authentication code, and then JSON.

use std::io::{self, ErrorKind};
use std::path::PathBuf;

use medveil_deid_core::study::MasterKey;
use medveil_errors::message;
use medveil_intake::commit::write_synced;
use medveil_intake::error::DatasetError;
use medveil_intake::side_file::SideFile;
use serde::{Deserialize, Serialize};

use super::entries::{Disclosure, Statement};
use super::{Accounts, witness};
use crate::study_record::folder::{RecordFolder, hex};
use crate::study_record::held;

const FORMAT: &str = "medveil-recipients-v1";

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Contents {
    pub(super) disclosures: Vec<Disclosure>,
    pub(super) statements: Vec<Statement>,
    /// The disclosures whose loss a person has accepted.
    pub(super) lost: u64,
}

impl Contents {
    /// The number of disclosures ever made. It never falls.
    pub(super) fn length(&self) -> u64 {
        self.disclosures.len() as u64 + self.lost
    }
}

impl Accounts {
    /// The caller has settled the folder.
    pub(crate) fn read(folder: RecordFolder, key: MasterKey) -> Result<Accounts, DatasetError> {
        // A run that ends meanwhile updates the witnesses last, so they are read first.
        let witnessed = witness::read(folder.key_file(), &key);
        let mut accounts = Accounts { folder, key, contents: Contents::default(), witnessed };
        let stored = match std::fs::read(accounts.path()) {
            Ok(bytes) => accounts.parse(&bytes)?,
            Err(error) if is_absent(&error) => None,
            Err(error) => return Err(accounts.error(error)),
        };
        match stored {
            Some(contents) => accounts.contents = contents,
            // If it had more than the studies' records, the witnesses tell.
            None => accounts.contents.disclosures = held::deliveries(&accounts, &accounts.key),
        }
        Ok(accounts)
    }

    pub(super) fn write(&self) -> Result<(), DatasetError> {
        write_synced(&self.path(), self.text().as_bytes()).map_err(|error| self.error(error))?;
        self.witness();
        Ok(())
    }

    /// The file, to be published with a release. [`witness`](Self::witness) must follow.
    pub(crate) fn side_file(&self) -> Result<SideFile, DatasetError> {
        Ok(SideFile::shared(&self.path(), true)?.with_bytes(self.text())?)
    }

    /// Tells the witnesses of the stored accounts.
    pub(crate) fn witness(&self) {
        if self.contents.length() > self.witnessed {
            witness::write(self.folder.key_file(), &self.key, self.contents.length());
        }
    }

    /// `None` if the file is damaged, or belongs to another key.
    fn parse(&self, bytes: &[u8]) -> Result<Option<Contents>, DatasetError> {
        let text = str::from_utf8(bytes).unwrap_or_default();
        let Some((head, json)) = text.split_once('\n') else { return Ok(None) };
        let Some((format, mac)) = head.split_once(' ') else { return Ok(None) };
        if mac != self.mac(json) {
            return Ok(None);
        }
        let contents = serde_json::from_str(json).ok().filter(|_| format == FORMAT);
        let reason = message!(
            "study.record",
            "the accounts are from a later version; upgrade Medveil",
            "接收方台账由更新的版本生成；请升级 Medveil"
        );
        let file = self.path().display().to_string();
        contents.map(Some).ok_or(DatasetError::Unusable { file, reason })
    }

    fn text(&self) -> String {
        let json = serde_json::to_string(&self.contents).expect("the accounts have string keys");
        format!("{FORMAT} {}\n{json}", self.mac(&json))
    }

    /// A statement can lift a protection, so only the key holder may write one.
    fn mac(&self, json: &str) -> String {
        hex(&self.secrets().prf(&["accounts"]).tag(&[json.as_bytes()]))
    }

    fn path(&self) -> PathBuf {
        self.folder.path().join("recipients")
    }

    fn error(&self, error: io::Error) -> DatasetError {
        DatasetError::File { file: self.path().display().to_string(), error }
    }
}

fn is_absent(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::NotFound | ErrorKind::NotADirectory | ErrorKind::InvalidFilename
    )
}
