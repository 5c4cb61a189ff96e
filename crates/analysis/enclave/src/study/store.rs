//! The encrypted files of a study, and its locks.

use std::fs::{self, File};
use std::io::{self, BufRead, Read};
use std::path::{Path, PathBuf};

use medveil_persons::register::Register;
use medveil_platform::{private, sharing};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{State, Status, Study};
use crate::sealed::{Reader, Writer};
use crate::{EnclaveError, HostKey, Result, Source};

/// The files under the key of one delivery.
pub(super) struct DeliveryFiles {
    folder: PathBuf,
    key: HostKey,
    number: usize,
}

impl Study {
    pub(super) fn initialise(&self, state: &State) -> Result<()> {
        private::create_folder(&self.folder.join(PRIVATE))?;
        private::create_folder(&self.folder.join(KEPT))?;
        write(&self.key, &self.folder, STATE, state)
    }

    pub(super) fn state(&self) -> Result<State> {
        read(&self.key, &self.folder, STATE)
    }

    /// Changes the state, and then deletes the patient data to which it no longer refers.
    pub(super) fn update<T>(&self, change: impl FnOnce(&mut State) -> Result<T>) -> Result<T> {
        let _lock = self.lock("state")?;
        let mut state = self.state()?;
        let result = change(&mut state)?;
        write(&self.key, &self.folder, STATE, &state)?;

        self.sweep_groups(&state)?;
        let tables = format!("{}-", state.deliveries.len());
        let held = state.runs.iter().filter(|entry| entry.run.status == Status::Held);
        let held: Vec<String> = held.map(|entry| held_name(entry.run.number)).collect();
        for entry in fs::read_dir(self.folder.join(PRIVATE))? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            let is_data = name.starts_with(&tables) || held.contains(&name);
            let is_register = state.register.is_some_and(|number| name == register_name(number));
            if !(is_register || is_data && state.data_key.is_some()) {
                fs::remove_file(entry.path())?;
            }
        }
        Ok(result)
    }

    /// Waits for a lock, which the system frees however this process ends.
    pub(super) fn lock(&self, name: &str) -> Result<File> {
        let file = self.lock_file(name)?;
        sharing::lock(&file)?;
        Ok(file)
    }

    pub(super) fn lock_file(&self, name: &str) -> io::Result<File> {
        private::open_to_append(&self.folder.join(format!("{name}.lock")))
    }

    /// Stores something that holds no patient data, and outlives them.
    pub(super) fn keep(&self, kind: &str, number: u32, value: &impl Serialize) -> Result<()> {
        write(&self.key, &self.folder.join(KEPT), &format!("{kind}-{number}"), value)
    }

    pub(super) fn kept<T: DeserializeOwned>(&self, kind: &str, number: u32) -> Result<T> {
        read(&self.key, &self.folder.join(KEPT), &format!("{kind}-{number}"))
    }

    pub(super) fn read_register(&self, state: &State) -> Result<Register> {
        let Some(number) = state.register else { return Ok(Register::default()) };
        let (folder, mut bytes) = (self.folder.join(PRIVATE), Vec::new());
        Reader::open(&self.key, &folder, &register_name(number))?.read_to_end(&mut bytes)?;
        borsh::from_slice(&bytes).map_err(|_| EnclaveError::Damaged)
    }

    /// Writes a new file, which counts once the state names it. A study on a ledger has none.
    pub(super) fn write_register(&self, state: &mut State, mut register: Register) -> Result<()> {
        if state.overview.project.is_some() {
            return Ok(());
        }
        state.is_held = register.withdrawals.hold().is_some();
        register.withdrawals = register.withdrawals.delivered();
        let number = state.register.map_or(1, |number| number + 1);
        let folder = self.folder.join(PRIVATE);
        let mut file = Writer::create(&self.key, &folder, &register_name(number))?;
        file.append(&borsh::to_vec(&register)?)?;
        file.finish()?;
        state.register = Some(number);
        Ok(())
    }

    /// The files of the latest delivery.
    pub(super) fn data(&self, state: &State) -> Result<DeliveryFiles> {
        match state.data_key {
            Some(key) => Ok(self.delivery_files(state.deliveries.len(), key)),
            None if state.overview.destroyed.is_some() => Err(EnclaveError::Destroyed),
            None => Err(EnclaveError::NoData),
        }
    }

    pub(super) fn delivery_files(&self, number: usize, key: [u8; 32]) -> DeliveryFiles {
        DeliveryFiles { folder: self.folder.join(PRIVATE), key: HostKey::from_bytes(key), number }
    }
}

impl DeliveryFiles {
    pub(super) fn create(&self, file: &str) -> io::Result<Writer> {
        Writer::create(&self.key, &self.folder, &self.name(file))
    }

    pub(super) fn hold(&self, run: u32, held: &super::Held) -> Result<()> {
        write(&self.key, &self.folder, &held_name(run), held)
    }

    pub(super) fn held(&self, run: u32) -> Result<super::Held> {
        read(&self.key, &self.folder, &held_name(run))
    }

    fn name(&self, file: &str) -> String {
        format!("{}-{}", self.number, self.key.tag("file", &format!("/{file}/")))
    }
}

impl Source for DeliveryFiles {
    fn open(&self, file: &str) -> io::Result<Box<dyn BufRead + '_>> {
        Ok(Box::new(Reader::open(&self.key, &self.folder, &self.name(file))?))
    }
}

fn register_name(number: u32) -> String {
    format!("register-{number}")
}

fn held_name(run: u32) -> String {
    format!("held-{run}")
}

fn write(key: &HostKey, folder: &Path, name: &str, value: &impl Serialize) -> Result<()> {
    let mut file = Writer::create(key, folder, name)?;
    file.append(&serde_json::to_vec(value).map_err(io::Error::from)?)?;
    Ok(file.finish()?)
}

fn read<T: DeserializeOwned>(key: &HostKey, folder: &Path, name: &str) -> Result<T> {
    let mut bytes = Vec::new();
    Reader::open(key, folder, name)?.read_to_end(&mut bytes)?;
    serde_json::from_slice(&bytes).map_err(|_| EnclaveError::Damaged)
}

const STATE: &str = "state";
const PRIVATE: &str = "private";
const KEPT: &str = "kept";
