//! Puts the members' outputs into a hospital's table of codes.
//!
//! A plan with `pseudonymize = { linkage = "consortium" }` looks each patient's number up in that
//! table, in every format. A receipt is checked against the same table. So only the first run needs
//! a node.

use std::collections::HashMap;
use std::fmt::{self, Write as _};
use std::fs::OpenOptions;
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use medveil_deid_core::action::{Action, Cell, Secret, Site};
use medveil_deid_core::codes::CODES_HEADER;
use medveil_deid_core::linked_codes::{KnownBy, LinkedCode};
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::Study;
use medveil_errors::Coded as _;
use medveil_run::key_file::{self, KeyFileError};

use crate::{Link, LinkageError, Patients, Register, Token};

/// The members' outputs, by their inputs.
pub struct Outputs(HashMap<Vec<u8>, [u8; 64]>);

/// The codes of a plan, a key file and a study.
#[derive(Debug)]
pub struct Coding<'a> {
    plan: &'a Plan,
    key: &'a Path,
    study: Study,
}

/// The patients with their pseudonyms.
#[derive(Debug)]
pub struct Coded {
    /// One link for each pseudonym, in the order of the pseudonyms.
    pub links: Vec<Link>,
    /// The number of patients who had another code in this study before. It may have been released,
    /// so they keep it, and only their tokens link them.
    pub kept: usize,
}

/// The code of a patient whom no other hospital can recognise. It follows from the key of the run.
pub fn unmatched_code(study: &Study, number: &str) -> LinkedCode {
    LinkedCode::new(&study.subkey(&["linkage", "unmatched", number]), KnownBy::Nothing)
}

/// The code from the members' output for a patient's input. The other half of the output gives
/// tokens.
pub fn matched_code(output: &[u8; 64], known_by: KnownBy) -> LinkedCode {
    LinkedCode::new(&std::array::from_fn(|at| output[at]), known_by)
}

impl Outputs {
    /// Pairs inputs with their outputs, which are in the same order.
    pub fn new(inputs: Vec<Vec<u8>>, outputs: Vec<[u8; 64]>) -> Self {
        Self(inputs.into_iter().zip(outputs).collect())
    }

    fn of(&self, input: Option<&str>) -> Option<&[u8; 64]> {
        self.0.get(input?.as_bytes())
    }
}

impl fmt::Debug for Outputs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Outputs({})", self.0.len())
    }
}

impl<'a> Coding<'a> {
    /// Reads the key. `study` is the name that the run will be given.
    ///
    /// # Errors
    /// The key cannot be read.
    pub fn new(plan: &'a Plan, key: &'a Path, study: &str) -> Result<Self, LinkageError> {
        let study = Study::new(&key_file::read(key)?, study, plan.head.suite, None);
        Ok(Self { plan, key, study })
    }

    /// The action that links the patients of a register.
    ///
    /// # Errors
    /// The plan treats their numbers in another way.
    pub fn action(&self, register: &Register) -> Result<&'a dyn Action, LinkageError> {
        let (plan, subject) = (self.plan, &register.subject);
        let rule = plan.rule_for_column(&subject.name, subject.kind);
        let rule = rule.filter(|_| plan.links_column(&subject.name, subject.kind));
        Ok(plan.rules[rule.ok_or_else(|| LinkageError::Rule(subject.name.clone()))?]
            .action
            .as_ref())
    }

    /// The secret from which the blinds are derived. It is the same in every run with this key and
    /// study, so an interrupted run asks for the same batches and pays for none twice.
    pub fn seed(&self) -> [u8; 32] {
        *self.study.subkey(&["linkage", "blinds"])
    }

    /// Leaves only the patients who have no code yet.
    ///
    /// # Errors
    /// The table of codes cannot be read.
    pub fn retain_new(&self, patients: &mut Patients) -> Result<(), LinkageError> {
        if let Some(table) = key_file::read_to_look_up(self.key)?.codes() {
            patients.retain(|it, _| table.linked(&LinkedCode::digest(&self.study, it)).is_none());
        }
        Ok(())
    }

    /// Enters the codes of patients. One whose output is missing gets none. Returns the number of
    /// those who had another code before, and keep it.
    ///
    /// # Errors
    /// The table of codes cannot be read or written.
    pub fn enter(&self, patients: &Patients, outputs: &Outputs) -> Result<usize, LinkageError> {
        // A damaged table is named before anything is added to it.
        key_file::read_to_look_up(self.key)?;
        let codes = patients.iter().filter_map(|(number, patient)| {
            let code = match patient.known_by() {
                KnownBy::Nothing => unmatched_code(&self.study, number),
                known_by => matched_code(outputs.of(patient.input())?, known_by),
            };
            Some((hex::encode(LinkedCode::digest(&self.study, number)), hex::encode(code.0)))
        });
        let mut table = self.key.as_os_str().to_owned();
        table.push(".codes");
        let table = PathBuf::from(table);
        let failed = |error: io::Error| KeyFileError {
            path: table.display().to_string(),
            fault: error.to_message(),
        };
        Ok(append(&table, codes).map_err(failed)?)
    }

    /// Enters the codes of a register, and makes its links. `outputs` are those for
    /// [`Register::inputs`].
    ///
    /// # Errors
    /// Those of [`Coding::action`] and [`Coding::enter`].
    pub fn link(&self, register: &Register, outputs: &Outputs) -> Result<Coded, LinkageError> {
        let (action, subject) = (self.action(register)?, &register.subject);
        let kept = self.enter(&register.patients, outputs)?;

        // The plan's own action writes the pseudonyms, so they are those of the release.
        let key = key_file::read_to_look_up(self.key)?;
        let study = Study::new(&key, self.study.id(), self.plan.head.suite, None);
        let refused = || LinkageError::Rule(subject.name.clone());
        let site = Site { study: &study, kind: subject.kind, label: &subject.name };
        let transform = action.prepare(&site).map_err(|_| refused())?;
        let noise = study.noise("");
        let record = noise.record(0, [0; 32]);
        let token =
            |input: &Option<String>| outputs.of(input.as_deref())?.last_chunk().copied().map(Token);
        let mut links = Vec::with_capacity(register.patients.len());
        for (number, patient) in &register.patients {
            let cell =
                Cell { value: Secret(number), subject: None, record: &record, occurrence: 0 };
            let mut pseudonym = String::new();
            transform.apply(&cell, &mut pseudonym).map_err(|_| refused())?;
            links.push(Link {
                pseudonym,
                by_id: token(&patient.by_id),
                by_name: token(&patient.by_name),
            });
        }
        // The order of the hospital's numbers would tell when each patient first came.
        links.sort_unstable();
        links.dedup();
        Ok(Coded { links, kept })
    }
}

/// Appends the codes whose digests the table lacks. Returns the number that it has with other
/// codes.
fn append(table: &Path, codes: impl Iterator<Item = (String, String)>) -> io::Result<usize> {
    let mut options = OpenOptions::new();
    options.read(true).append(true).create(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.open(table)?;
    file.lock()?;
    let mut text = String::new();
    file.read_to_string(&mut text)?;
    // Of two lines with one digest, the first counts.
    let known: HashMap<&str, &str> =
        text.lines().rev().filter_map(|it| it.split_once(' ')).collect();
    let mut new = if text.is_empty() { format!("{CODES_HEADER}\n") } else { String::new() };
    let mut kept = 0;
    for (digest, code) in codes {
        match known.get(digest.as_str()) {
            Some(earlier) => kept += usize::from(*earlier != code),
            // Writing to a string never fails.
            None => writeln!(new, "{digest} {code}").unwrap_or_default(),
        }
    }
    file.write_all(new.as_bytes())?;
    file.sync_all()?;
    Ok(kept)
}
