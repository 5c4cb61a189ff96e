//! The account of each recipient: every release, answer and output that has left under a key.
//!
//! A recipient can join all that it gets, so each disclosure is judged with the earlier ones. The
//! accounts list them. Whom they were about stands in the records of the studies and of the
//! answers, which lie in the same folder. A disclosure stops if any of these has been lost.
//!
//! ```text
//!  KEY                        ends with the number of disclosures
//!  KEY.studies/recipients     the accounts
//!  KEY.studies/answers/NAME/  the record of the answers given under one name
//! ```
//!
//! | module | job |
//! |---|---|
//! | `cohorts` | compares a first delivery with the patients behind exact figures |
//! | `entries` | disclosures, and what people have stated about recipients |
//! | `file` | stores the accounts |
//! | `names` | tells the same name from a similar one |
//! | `page` | shows the accounts to the steward and the committee |
//! | `witness` | keeps their length outside their folder, to notice a loss |

mod cohorts;
mod entries;
mod file;
mod names;
mod page;
mod witness;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use medveil_deid_core::study::{MasterKey, Prf, Study, Suite};
use medveil_errors::{Message, message};
use medveil_intake::error::DatasetError;
use medveil_recoding::register::Roll;

pub use self::cohorts::Cohort;
pub use self::entries::{
    Account, Answer, Disclosure, Hosted, Kind, Outputs, Release, Statement, Subject,
};
use self::file::Contents;
pub use self::names::is_same;
use crate::study_record::folder::RecordFolder;
use crate::study_record::held;

/// The accounts of all recipients of a key.
#[derive(Clone)]
pub struct Accounts {
    folder: RecordFolder,
    key: MasterKey,
    contents: Contents,
    /// The number of disclosures according to the witnesses.
    witnessed: u64,
}

impl Accounts {
    /// Reads the accounts beside a key. Without any, they begin with the deliveries of its studies.
    /// Returns `None` if the key is not in a regular file.
    pub fn open(key_file: &Path, key: &MasterKey) -> Result<Option<Accounts>, DatasetError> {
        let Some(folder) = RecordFolder::new(key_file) else { return Ok(None) };
        folder.recover().map_err(|error| folder.error(error))?;
        Accounts::read(folder, key.clone()).map(Some)
    }

    /// Changes the stored accounts, in turn with other runs.
    pub fn update<T>(
        &mut self,
        change: impl FnOnce(&mut Accounts) -> Result<T, DatasetError>,
    ) -> Result<T, DatasetError> {
        let folder = self.folder.clone();
        let _lock = folder
            .lock()
            .and_then(|lock| folder.settle().map(|()| lock))
            .map_err(|error| folder.error(error))?;
        *self = Accounts::read(folder, self.key.clone())?;
        let result = change(self)?;
        self.write().map(|()| result)
    }

    /// All accounts, in the order of their first disclosure.
    pub fn all(&self) -> Vec<Account> {
        let mut accounts: Vec<Account> = Vec::new();
        for entry in &self.contents.disclosures {
            let names = entry.recipient.as_deref().map(|name| self.names(name)).unwrap_or_default();
            // An unnamed recipient is its study. All unnamed answers share one account.
            let study = entry.release().filter(|_| names.is_empty()).map(|own| own.study.clone());
            let is_own = |account: &Account| {
                account.study == study
                    && account
                        .names
                        .first()
                        .is_none_or(|first| names.iter().any(|own| is_same(own, first)))
                    && account.names.is_empty() == names.is_empty()
            };
            let entry = Disclosure { cohort: None, ..entry.clone() };
            match accounts.iter_mut().find(|account| is_own(account)) {
                Some(account) => account.disclosures.push(entry),
                None => accounts.push(Account { names, study, disclosures: vec![entry] }),
            }
        }
        accounts
    }

    /// What a recipient has, the oldest first. Without a name, these are the unnamed answers.
    pub fn of(&self, recipient: Option<&str>) -> impl Iterator<Item = &Disclosure> {
        let names = Vec::from_iter(recipient.map(|name| self.names(name)).into_iter().flatten());
        let keys = BTreeSet::from_iter(names.iter().map(|name| names::key(name)));
        self.contents.disclosures.iter().filter(move |entry| match &entry.recipient {
            Some(name) => keys.contains(&names::key(name)),
            None => keys.is_empty() && entry.release().is_none(),
        })
    }

    /// Records that a person has approved the recipient's answer with this digest.
    pub fn approve(&mut self, recipient: Option<&str>, digest: &str, by: &str) {
        let own = Vec::from_iter(self.of(recipient).cloned());
        for entry in self.contents.disclosures.iter_mut().filter(|entry| own.contains(entry)) {
            if let Kind::Answer(answer) = &mut entry.kind
                && answer.digest == digest
            {
                answer.approved_by = Some(by.to_owned());
            }
        }
    }

    pub fn statements(&self) -> &[Statement] {
        &self.contents.statements
    }

    /// The recipient of a study's deliveries so far.
    pub fn recipient_of(&self, study: &str) -> Option<&str> {
        self.deliveries(study).last()?.recipient.as_deref()
    }

    /// Refuses a name that may be another spelling of a known one, which would escape its account.
    pub fn check_name(&self, name: &str) -> Result<(), Message> {
        if self.of(Some(name)).next().is_some() {
            return Ok(());
        }
        let known = self.contents.disclosures.iter().filter_map(|entry| entry.recipient.as_deref());
        let is_open = |known: &&str| names::is_similar(known, name) && !self.are_apart(known, name);
        let Some(known) = BTreeSet::from_iter(known).into_iter().find(is_open) else {
            return Ok(());
        };
        let (known, name) = (known.escape_debug().to_string(), name.escape_debug().to_string());
        Err(message!(
            "study.recipient",
            "`{name}` is a new recipient, but `{known}` has data already; use that name, or state \
             which it is with `medveil recipients --same` or `--different`",
            "`{name}` 是新的接收方，但名称相近的 `{known}` 已持有数据；请使用该名称，\
             或用 `medveil recipients --same` 或 `--different` 说明两者是否相同"
        ))
    }

    /// Refuses to give a study to a second recipient, since both would get the same pseudonyms.
    pub fn check_study(&self, study: &str, name: &str) -> Result<(), Message> {
        let Some(before) = self.recipient_of(study) else { return self.check_name(name) };
        if self.names(before).iter().any(|own| is_same(own, name)) {
            return Ok(());
        }
        let before = before.escape_debug().to_string();
        Err(message!(
            "study.recipient",
            "its deliveries went to `{before}`, and another recipient would get the same \
             pseudonyms; give each recipient a study of its own, or if the two are one, state that \
             with `medveil recipients --same`",
            "此前交付给 `{before}`，另一接收方将得到相同的假名；请为每个接收方另建研究；\
             如两者为同一接收方，请用 `medveil recipients --same` 登记"
        ))
    }

    /// The number of disclosures that the key has made, and the accounts lack.
    pub fn missing(&self) -> u64 {
        self.witnessed.saturating_sub(self.contents.length())
    }

    /// Refuses a disclosure that could not be judged with all earlier ones.
    pub fn check_complete(&self) -> Result<(), Message> {
        let (missing, folder) = (self.missing(), self.folder.path().display());
        if missing == 0 {
            return Ok(());
        }
        Err(message!(
            "study.record",
            "{folder} lacks {missing} of the releases and answers that this key has made, so it is \
             lost, outdated or was not copied with the key; restore its latest state. If that is \
             gone, run `medveil recipients --accept-loss`, and then name each study's deliveries \
             with --earlier",
            "{folder} 中缺少该密钥的 {missing} 次发布或答复，可能已丢失、已过时或未随密钥一同复制；\
             请恢复其最新状态。实在无法恢复时，请先运行 `medveil recipients --accept-loss`，\
             再用 --earlier 指定每项研究的历次交付"
        ))
    }

    /// Like [`check_complete`](Self::check_complete), and also for the files of a recipient's
    /// answers.
    pub fn check_answers(&self, recipient: Option<&str>) -> Result<(), Message> {
        self.check_complete()?;
        let (missing, folder) =
            (self.missing_answers(recipient).len(), self.folder.path().display());
        if missing == 0 {
            return Ok(());
        }
        Err(message!(
            "study.record",
            "{folder} has lost the record of {missing} answers to this recipient; restore it, or \
             as a last resort run `medveil recipients --accept-loss`",
            "{folder} 中该接收方的 {missing} 次答复记录已丢失；请从备份恢复；\
             实在无法恢复时，可运行 `medveil recipients --accept-loss`"
        ))
    }

    /// The folders with the record of a recipient's answers. New ones go into the first.
    pub fn answer_folders(&self, recipient: Option<&str>) -> Vec<PathBuf> {
        let answers = self.folder.path().join("answers");
        let Some(name) = recipient else { return vec![answers.join("unnamed")] };
        // All names of a recipient take their turn on one folder.
        let mut folders = Vec::from_iter(self.names(name).iter().map(|own| names::folder(own)));
        folders.sort();
        folders.into_iter().map(|folder| answers.join(folder)).collect()
    }

    /// The folder for a hospital's part of a recipient's new answers, and the others that concern
    /// its patients. Without a hospital, these are the folders of all.
    pub fn answers_at(
        &self,
        recipient: Option<&str>,
        hospital: Option<&str>,
    ) -> Result<(PathBuf, Vec<PathBuf>), DatasetError> {
        let mut all = Vec::new();
        for folder in self.answer_folders(recipient) {
            match hospital {
                Some(name) => all.extend([folder.join(name), folder]),
                None => all.append(&mut with_subfolders(&folder)?),
            }
        }
        Ok((all.remove(0), all))
    }

    /// The key of the patients' fingerprints in the record of the answers, and of their noise.
    pub fn answer_key(&self) -> Prf {
        Prf::new(Suite::International, &self.answer_secret())
    }

    /// The bytes of that key, for a hosted study to store.
    pub fn answer_secret(&self) -> [u8; 32] {
        *Study::new(&self.key, "answers", Suite::International, None).subkey(&["patients"])
    }

    /// The patients whose records a recipient has, one roll for each study.
    pub fn released_patients(&self, recipient: Option<&str>) -> Result<Vec<Roll>, Message> {
        let studies = held::studies(self, &self.key, self.latest_releases(recipient, ""))?;
        Ok(studies.iter().filter_map(held::roll).collect())
    }

    /// Adds a disclosure, unless the recipient has it already.
    pub fn add(&mut self, mut entry: Disclosure) {
        // Most answers are about the same export, whose cohort is then stored once.
        let recipient = entry.recipient.as_deref();
        entry.cohort.take_if(|new| self.of(recipient).any(|own| own.cohort.as_ref() == Some(new)));
        if let Some(Release { study, .. }) = entry.release() {
            let is_open = |own: &&mut Disclosure| own.recipient.is_none() && own.is_of(study);
            for unnamed in self.contents.disclosures.iter_mut().filter(is_open) {
                unnamed.recipient.clone_from(&entry.recipient);
            }
        }
        let is_known = |own: &Disclosure| own.id == entry.id;
        let is_listed = match entry.release() {
            Some(release) => self.deliveries(&release.study).any(is_known),
            None => self.of(entry.recipient.as_deref()).any(is_known),
        };
        if !is_listed {
            self.contents.disclosures.push(entry);
        }
    }

    /// [Adds](Self::add) answers or outputs to the stored accounts.
    pub fn add_all(&mut self, mut entries: Vec<Disclosure>) -> Result<(), DatasetError> {
        entries.retain(|new| self.of(new.recipient.as_deref()).all(|own| own.id != new.id));
        if entries.is_empty() {
            return Ok(());
        }
        self.update(|accounts| {
            entries.into_iter().for_each(|entry| accounts.add(entry));
            Ok(())
        })
    }

    /// Records what a person states, and draws its consequences.
    pub fn state(&mut self, statement: Statement) -> Result<(), Message> {
        if let Subject::Destroyed { study } | Subject::Moved { study, .. } = &statement.subject
            && self.deliveries(study).next().is_none()
        {
            let study = study.escape_debug().to_string();
            return Err(message!(
                "study.unknown",
                "no recipient has deliveries of the study `{study}`",
                "没有接收方持有研究 `{study}` 的交付"
            ));
        }
        match &statement.subject {
            Subject::Different { names: [one, other] }
                if self.names(one).iter().any(|name| is_same(name, other)) =>
            {
                return Err(message!(
                    "study.recipient",
                    "these names are one recipient already; `--move` gives a study to another",
                    "这两个名称已属同一接收方；如需将某项研究改记到其他接收方，请用 `--move`"
                ));
            }
            Subject::Different { .. } | Subject::Compared { .. } => {}
            Subject::Same { names } => self.join(names.each_ref().map(String::as_str)),
            Subject::Moved { study, to } => {
                self.change_study(study, |entry| entry.recipient = Some(to.clone()));
                self.join([to, to]);
            }
            Subject::Destroyed { study } => {
                self.change_study(study, |entry| entry.is_destroyed = true)
            }
            Subject::Loss => self.accept_loss(),
        }
        self.contents.statements.push(statement);
        Ok(())
    }

    /// The study's deliveries that have left.
    pub(crate) fn deliveries(&self, study: &str) -> impl Iterator<Item = &Disclosure> {
        self.contents.disclosures.iter().filter(move |entry| entry.is_of(study))
    }

    /// The latest delivery of each study that a recipient holds, but for one, from the newest.
    pub(crate) fn latest_releases(
        &self,
        recipient: Option<&str>,
        except: &str,
    ) -> Vec<&Disclosure> {
        let mut seen = BTreeSet::from([except]);
        let mut latest = Vec::from_iter(self.of(recipient));
        latest.reverse();
        latest.retain(|entry| entry.release().is_some_and(|own| seen.insert(&own.study)));
        latest.retain(|entry| !entry.is_destroyed && !entry.is_lost);
        latest
    }

    /// Puts a repeated delivery in the place of the one that it replaces.
    pub(crate) fn replace(&mut self, id: &str, entry: Disclosure) {
        match self.contents.disclosures.iter_mut().rfind(|own| own.id == id) {
            Some(own) => *own = entry,
            None => self.add(entry),
        }
    }

    pub(crate) fn folder(&self) -> &RecordFolder {
        &self.folder
    }

    fn secrets(&self) -> Study {
        Study::new(&self.key, "recipients", Suite::International, None)
    }

    /// A name, and all others that people have given for the same recipient.
    fn names(&self, name: &str) -> Vec<String> {
        let mut all = vec![name.to_owned()];
        let pairs = self.contents.statements.iter().filter_map(|own| match &own.subject {
            Subject::Same { names } => Some(names),
            _ => None,
        });
        let mut next = 0;
        while let Some(known) = all.get(next).cloned() {
            for name in
                pairs.clone().filter(|pair| pair.iter().any(|own| is_same(own, &known))).flatten()
            {
                if !all.iter().any(|own| is_same(own, name)) {
                    all.push(name.clone());
                }
            }
            next += 1;
        }
        all
    }

    fn are_apart(&self, known: &str, name: &str) -> bool {
        let has = |pair: &[String; 2], name: &str| pair.iter().any(|own| is_same(own, name));
        let known = self.names(known);
        self.contents.statements.iter().any(|statement| match &statement.subject {
            Subject::Different { names } => {
                has(names, name) && known.iter().any(|own| has(names, own))
            }
            _ => false,
        })
    }

    /// Notes that the studies of two names come together, although they were measured apart.
    fn join(&mut self, names: [&str; 2]) {
        let names = names.map(|name| self.names(name)).concat();
        for entry in &mut self.contents.disclosures {
            let is_own = |name: &String| names.iter().any(|own| is_same(own, name));
            if let Kind::Release(release) = &mut entry.kind
                && entry.recipient.as_ref().is_some_and(is_own)
            {
                release.covers_other_studies = false;
            }
        }
    }

    fn change_study(&mut self, study: &str, change: impl Fn(&mut Disclosure)) {
        self.contents.disclosures.iter_mut().filter(|entry| entry.is_of(study)).for_each(change);
    }

    /// The ids of a recipient's answers whose files are gone.
    fn missing_answers(&self, recipient: Option<&str>) -> BTreeSet<String> {
        let answers = self.of(recipient).filter(|entry| entry.has_answer_file() && !entry.is_lost);
        let mut missing = BTreeSet::from_iter(answers.map(|entry| entry.id.clone()));
        let mut folders = self.answer_folders(recipient);
        while let Some(folder) = folders.pop() {
            for entry in folder.read_dir().into_iter().flatten().flatten() {
                // Each hospital of `job joint` has a folder.
                if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    folders.push(entry.path());
                } else if let Some(id) = entry.file_name().to_string_lossy().strip_suffix(".told") {
                    missing.remove(id);
                }
            }
        }
        missing
    }

    fn accept_loss(&mut self) {
        self.contents.lost += self.missing();
        let mut lost = BTreeSet::new();
        for account in self.all() {
            lost.append(&mut self.missing_answers(account.names.first().map(String::as_str)));
        }
        let releases = self.contents.disclosures.iter().filter(|entry| entry.release().is_some());
        let unrecorded = releases.filter(|entry| !held::is_recorded(self, &self.key, entry));
        lost.extend(unrecorded.map(|entry| entry.id.clone()));
        for entry in &mut self.contents.disclosures {
            entry.is_lost |= lost.contains(&entry.id);
        }
    }
}

/// A folder of answers, and then the one of each hospital of a joint query.
pub fn with_subfolders(folder: &Path) -> Result<Vec<PathBuf>, DatasetError> {
    let fail = |error| DatasetError::File { file: folder.display().to_string(), error };
    let entries = folder.exists().then(|| folder.read_dir()).transpose().map_err(fail)?;
    let mut all = vec![folder.to_owned()];
    for entry in entries.into_iter().flatten() {
        let entry = entry.map_err(fail)?;
        all.extend(entry.file_type().map_err(fail)?.is_dir().then(|| entry.path()));
    }
    Ok(all)
}
