//! The recipient's account, during a query on this machine.

use std::fs::File;
use std::path::{Path, PathBuf};

use medveil_deid_core::refusers::patient_key;
use medveil_deid_core::study::{MasterKey, Prf};
use medveil_errors::message;
use medveil_jobs::{Output, Query, Records, Told};
use medveil_platform::{paths, private};
use medveil_run::key_file;
use medveil_run::recipients::{Accounts, Answer, Disclosure, Kind, with_subfolders};
use medveil_steward::command::{now, read_key, recipients};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_words::Words;

use super::job_args::RunJobArgs;
use super::job_failure::failed;

/// A recipient whose turn it is. No other query is answered for it until this is dropped.
pub(super) struct Recipient {
    accounts: Accounts,
    name: Option<String>,
    /// The folders with its answers. New ones go into the first.
    folders: Vec<PathBuf>,
    /// The key of the patients' fingerprints, and of the noise.
    pub(super) key: Prf,
    /// The patients of the exports from which an exact answer is made.
    patients: Vec<u64>,
    _turn: File,
}

impl Recipient {
    /// Waits for the recipient's turn, and refuses it if its account is incomplete.
    pub(super) fn open(args: &RunJobArgs, console: &Console) -> Result<Recipient, Failure> {
        let (key_file, master) = owners_key(args.key.as_deref())?;
        let accounts = recipients::open(&key_file, &master)?;
        let given = args.recipient_name.clone();
        recipients::check_named(given.as_deref())?;
        given
            .as_ref()
            .map(|name| accounts.check_name(name))
            .transpose()
            .map_err(Failure::refusal)?;
        let name = given.or_else(|| folder_name(args.history.as_ref()?));
        let folders = accounts.answer_folders(name.as_deref());

        // Another run may have added to the accounts while this one has waited.
        let turn = Told::lock(&folders[0]).map_err(failed)?;
        let mut accounts = recipients::open(&key_file, &master)?;
        accounts.check_answers(name.as_deref()).map_err(Failure::refusal)?;
        if accounts.of(name.as_deref()).any(|entry| entry.hosted().is_some()) {
            recipients::enter_outputs(&mut accounts, console)?;
        }

        let key = accounts.answer_key();
        let mut recipient =
            Recipient { accounts, name, folders, key, patients: Vec::new(), _turn: turn };
        args.history.iter().try_for_each(|folder| recipient.read_in(folder))?;
        Ok(recipient)
    }

    /// The folder for a hospital's part of new answers, and the others that concern its patients.
    /// Without a name, it has the data of all.
    pub(super) fn folders(
        &self,
        hospital: Option<&str>,
    ) -> Result<(PathBuf, Vec<PathBuf>), Failure> {
        Ok(self.accounts.answers_at(self.name.as_deref(), hospital)?)
    }

    /// The number of answers that it has had.
    pub(super) fn answers(&self) -> usize {
        self.accounts.of(self.name.as_deref()).filter_map(Disclosure::answer).count()
    }

    /// Notes the patients of an export, and returns the ids of those whose records it has from a
    /// release. With noise, neither matters.
    pub(super) fn meet(
        &mut self,
        args: &RunJobArgs,
        records: &Records,
    ) -> Result<Vec<String>, Failure> {
        if args.rules.is_noisy() {
            return Ok(Vec::new());
        }
        self.patients.extend(records.patient_ids().map(patient_key));
        let rolls =
            self.accounts.released_patients(self.name.as_deref()).map_err(Failure::refusal)?;
        let is_held = |id: &&str| rolls.iter().any(|roll| roll.contains(patient_key(id)));
        Ok(records.patient_ids().filter(is_held).map(str::to_owned).collect())
    }

    /// Enters a new answer, which has this `entry` in the `folder`. Call this before it leaves.
    pub(super) fn enter(
        &mut self,
        (args, query): (&RunJobArgs, &Query),
        (output, cautions): (&Output, Vec<Words>),
        (folder, entry): (&Path, &str),
    ) -> Result<(), Failure> {
        let is_private = query.question.privacy.is_some();
        if !is_private {
            output.write(&Output::path(folder, entry)).map_err(failed)?;
        }
        let is_exact = !is_private && !args.rules.is_noisy();
        let answer = Answer {
            title: query.question.title.clone(),
            digest: output.digest(),
            rules: if is_private { "privacy" } else { args.rules.name }.to_owned(),
            author: is_exact.then(|| args.by.clone().unwrap_or_else(login_name)),
            approved_by: None,
            cautions,
        };
        let cohort = is_exact.then(|| self.accounts.cohort(self.patients.drain(..)));
        let entry = Disclosure::new(self.name.clone(), now(), entry.into(), Kind::Answer(answer));
        Ok(self.accounts.add_all(vec![Disclosure { cohort, ..entry }])?)
    }

    /// The account's entry for an answer.
    pub(super) fn entry(&self, output: &Output) -> Option<&Answer> {
        let digest = output.digest();
        let answers = self.accounts.of(self.name.as_deref()).filter_map(Disclosure::answer);
        answers.filter(|answer| answer.digest == digest).last()
    }

    /// Copies the answers of a `--history` folder that the account lacks.
    fn read_in(&mut self, history: &Path) -> Result<(), Failure> {
        let mut entries = Vec::new();
        for folder in with_subfolders(history)? {
            let target = self.folders[0].join(folder.strip_prefix(history).unwrap_or(&folder));
            for (id, title) in Told::copy(&folder, &target, &self.key).map_err(failed)? {
                let kind = Kind::Answer(Answer { title, ..Answer::default() });
                entries.push(Disclosure::new(self.name.clone(), String::new(), id, kind));
            }
        }
        Ok(self.accounts.add_all(entries)?)
    }
}

/// The key that was named, or else the user's own, which is made when it is first needed.
pub(super) fn owners_key(named: Option<&Path>) -> Result<(PathBuf, MasterKey), Failure> {
    if let Some(path) = named {
        return Ok((path.to_owned(), read_key(path)?));
    }
    let folder = paths::state_folder().filter(|folder| std::fs::create_dir_all(folder).is_ok());
    let path = folder.map(|folder| folder.join("answers.key")).ok_or_else(|| {
        Failure::invalid(message!(
            "study.record",
            "there is no home folder for the recipient's account; name a key with --key",
            "没有可保存接收方台账的主目录；请用 --key 指定密钥"
        ))
    })?;
    // Other users of this machine must not read the answers. The folder may exist already.
    let _ = private::create_folder(&path.with_extension("key.studies"));
    // Of two first runs, one finds that the key exists by now.
    if !path.exists()
        && let Err(error) = key_file::create(&path)
        && !path.exists()
    {
        return Err(Failure::invalid(error));
    }
    read_key(&path).map(|key| (path, key))
}

fn folder_name(folder: &Path) -> Option<String> {
    let whole = folder.canonicalize().or_else(|_| std::path::absolute(folder)).ok()?;
    Some(whole.file_name()?.to_string_lossy().into_owned())
}

fn login_name() -> String {
    ["USER", "USERNAME", "LOGNAME"]
        .into_iter()
        .find_map(|name| std::env::var(name).ok())
        .unwrap_or_default()
}
