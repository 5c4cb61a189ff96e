//! A researcher's script: a few text files that reviewers can read in full.

use std::fs::File;
use std::io::Read;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::input;
use medveil_errors::Coded;
use medveil_sandbox::{Finished, Input};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::{EnclaveError, Files, Interpreter, Result, Sandbox, Source, Table};

/// The files of a script, such as `main.R` and a list of codes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(try_from = "Files", into = "Files")]
pub struct Script {
    files: Files,
    main: String,
    interpreter: Interpreter,
}

impl Script {
    /// The largest size of all files together.
    pub const MAX_BYTES: usize = 1 << 20;
    const MAX_FILES: usize = 20;

    /// Checks the files, and finds the one to start.
    pub fn new(given: Vec<(String, Vec<u8>)>) -> Result<Self> {
        let size: usize = given.iter().map(|(_, bytes)| bytes.len()).sum();
        if given.len() > Self::MAX_FILES || size > Self::MAX_BYTES {
            return Err(EnclaveError::ScriptSize);
        }

        let mut files = Files::new();
        for (name, bytes) in given {
            let is_free = !files.keys().any(|other| other.eq_ignore_ascii_case(&name));
            let text = match str::from_utf8(&bytes) {
                Ok(_) => plain_text(&bytes).map(str::to_owned),
                Err(_) => input::decode(&bytes).ok().filter(|text| !text.contains(is_hidden)),
            };
            match text {
                Some(text) if is_free && is_file_name(&name) => files.insert(name, text),
                _ => return Err(EnclaveError::ScriptFile(name.escape_debug().to_string())),
            };
        }

        let mut programs: Vec<_> = files
            .iter()
            .filter(|(_, text)| !text.trim().is_empty())
            .filter_map(|(name, _)| Some((name.clone(), Interpreter::of_file(name)?)))
            .collect();
        if programs.len() > 1 {
            programs.retain(|(name, _)| name.starts_with("main."));
        }
        let [(main, interpreter)] =
            <[_; 1]>::try_from(programs).map_err(|_| EnclaveError::NoMain)?;
        Ok(Self { files, main, interpreter })
    }

    /// Reads the files from disk.
    pub fn read(paths: &[PathBuf]) -> Result<Self> {
        let mut files = Vec::new();
        for path in paths {
            let mut bytes = Vec::new();
            File::open(path)
                .and_then(|file| file.take(Self::MAX_BYTES as u64 + 1).read_to_end(&mut bytes))
                .map_err(|error| error.located(path.display()))?;
            files.push((path.file_name().unwrap_or_default().to_string_lossy().into(), bytes));
        }
        Self::new(files)
    }

    pub fn files(&self) -> &Files {
        &self.files
    }

    /// The SHA-256 of all its names and texts.
    pub fn digest(&self) -> [u8; 32] {
        Sha256::digest(serde_json::to_vec(&self.files).expect("texts are JSON")).into()
    }

    pub fn interpreter(&self) -> Interpreter {
        self.interpreter
    }

    /// Runs the script, with the tables in its folder `data`. Its own files replace those of the
    /// `library`.
    pub fn run(
        &self,
        sandbox: &Sandbox,
        library: &Files,
        (tables, source): (&[Table], &dyn Source),
        cancelled: &AtomicBool,
    ) -> Result<Finished> {
        let mut inputs = Vec::new();
        let supplied = library.iter().filter(|(name, _)| !self.files.contains_key(*name));
        for (name, text) in self.files.iter().chain(supplied) {
            inputs.push(Input { path: name.clone(), content: Box::new(text.as_bytes()) });
        }
        for Table { file, .. } in tables {
            inputs.push(Input { path: format!("data/{file}"), content: source.open(file)? });
        }
        Ok(sandbox.run(&[self.interpreter.program(), &self.main], inputs, cancelled)?)
    }
}

impl TryFrom<Files> for Script {
    type Error = EnclaveError;

    fn try_from(files: Files) -> Result<Self> {
        Self::new(files.into_iter().map(|(name, text)| (name, text.into_bytes())).collect())
    }
}

impl From<Script> for Files {
    fn from(script: Script) -> Self {
        script.files
    }
}

/// Whether a name has an extension, and can be neither a path nor an option.
pub(crate) fn is_file_name(name: &str) -> bool {
    name.len() <= 120
        && name.contains('.')
        && !name.starts_with(['.', '-', ' '])
        && name.ends_with(char::is_alphanumeric)
        && name.chars().all(|letter| letter.is_alphanumeric() || "._- ()".contains(letter))
}

/// The text without its byte-order mark, unless it has controls that hide or reorder what a
/// reviewer sees.
pub(crate) fn plain_text(bytes: &[u8]) -> Option<&str> {
    let text = str::from_utf8(bytes).ok()?.trim_start_matches('\u{feff}');
    (!text.contains(is_hidden)).then_some(text)
}

pub(crate) fn is_hidden(letter: char) -> bool {
    letter.is_control() && !matches!(letter, '\t' | '\n' | '\r')
        || matches!(letter, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}')
        || matches!(letter, '\u{2060}'..='\u{2069}' | '\u{feff}' | '\u{e0000}'..='\u{e01ef}')
}
