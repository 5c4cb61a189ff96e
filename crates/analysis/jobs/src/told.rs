//! A recipient's query history: the patient groups behind every disclosed cell.
//!
//! Two answers about groups that differ by one person tell about that person, whichever question
//! they come from. So a new cell is compared with all earlier ones, and with their
//! [sums and differences](crate::span). The record has no patient, only [sketches](crate::sketch)
//! under the hospital's key. It stays at the hospital. Of an answer over several hospitals, each
//! records its own part.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};

use medveil_deid_core::study::Prf;
use medveil_errors::{Coded, Message, phrase};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::answer::Answer;
use crate::doubt::{Doubt, Review};
use crate::error::JobError;
use crate::nearness::{EARLIER, Earlier, FOREIGN, FRAGILE, Groups, HELD};
use crate::people::People;
use crate::sketch::Sketch;
use crate::span::Origin;
use crate::study::MOST_ANALYSES;

/// The version of the files.
const FORMAT: &str = "medveil-told/1";

/// The most different sketches that are compared. Each takes 2 KiB of memory, and a figure has two.
const MOST_GROUPS: usize = 1 << 17;

/// The earlier answers to one recipient.
#[derive(Clone, Default)]
pub struct Told {
    folder: PathBuf,
    /// A check value that shows that the sketches were made with the same key.
    key: String,
    /// The hospitals of the next answer; nothing for this one alone.
    hospitals: String,
    /// The number of answers.
    answers: usize,
    /// The privacy loss of those with noise: epsilon in millionths, delta in units of `10^-12`.
    pub(crate) spent: (u64, u64),
    /// The groups: by the column that was measured, nothing for counts, or the name of shares.
    pub(crate) groups: BTreeMap<String, Groups>,
    /// Whether there are more groups than are held. Then nothing may be compared.
    is_full: bool,
    /// How doubts about the next answer are treated.
    pub(crate) review: Review,
}

/// A hospital's part of a figure that is shown.
pub(crate) struct Part<'a> {
    pub(crate) of: &'a str,
    pub(crate) people: &'a People,
    /// A value that stands for the patients of all hospitals behind the figure, and whether one of
    /// them added too few.
    pub(crate) joint: Option<(u64, bool)>,
}

#[derive(Deserialize, Serialize)]
struct File {
    format: String,
    key: String,
    question: String,
    title: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    hospitals: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    spent: Option<(u64, u64)>,
    /// Whether the answer awaits review because of earlier ones.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    held: bool,
    groups: Vec<Group>,
}

#[derive(Deserialize, Serialize)]
struct Group {
    of: String,
    patients: u64,
    people: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    joint: Option<(u64, bool)>,
}

impl Told {
    /// Reads the record of a recipient. A folder that does not exist is an empty record.
    ///
    /// # Errors
    /// A file that is damaged, or that another version or another key made.
    pub fn read(folder: &Path, key: &Prf) -> Result<Told, JobError> {
        Told::read_with(folder, &[], key)
    }

    /// Like [`read`](Told::read), together with `others` that hold answers to the same recipient
    /// about the same patients. New answers go into `folder`.
    ///
    /// # Errors
    /// As for [`read`](Told::read).
    pub fn read_with(folder: &Path, others: &[PathBuf], key: &Prf) -> Result<Told, JobError> {
        Told::read_for((folder, others), key, "", "")
    }

    /// Waits until no other run has locked the folder, and locks it until the result is dropped.
    /// Hold the lock from [`read`](Told::read) to [`add`](Told::add).
    ///
    /// # Errors
    /// The folder cannot be created or locked.
    pub fn lock(folder: &Path) -> Result<std::fs::File, JobError> {
        lock(folder, "run.lock")
    }

    /// Overrules these doubts for the next answer. This is the data owner's decision.
    #[must_use]
    pub fn releasing(mut self, doubts: &[Doubt]) -> Told {
        self.review.released = doubts.to_vec();
        self
    }

    /// Records that the owners have released the held answer of a job, so that further answers
    /// about the same patients need no review. A job without an entry is ignored.
    ///
    /// # Errors
    /// The entry cannot be read or written.
    pub fn release(folder: &Path, job: &[u8; 32]) -> Result<(), JobError> {
        for analysis in 0..MOST_ANALYSES as u8 {
            let path = folder.join(entry_name(job, analysis, 0) + ".told");
            if let Some(file) = path.exists().then(|| File::read(&path)).transpose()?
                && file.held
            {
                File { held: false, ..file }.write(&path)?;
            }
        }
        Ok(())
    }

    /// Reads the record for an answer over these hospitals, but for the entry with this name.
    pub(crate) fn read_for(
        folders: (&Path, &[PathBuf]),
        key: &Prf,
        hospitals: &str,
        own: &str,
    ) -> Result<Told, JobError> {
        Told::read_at_most(folders, key, (hospitals, own), MOST_GROUPS)
    }

    fn read_at_most(
        (folder, others): (&Path, &[PathBuf]),
        key: &Prf,
        (hospitals, own): (&str, &str),
        most: usize,
    ) -> Result<Told, JobError> {
        let (key, hospitals) = (hex::encode(key.tag(&[b"told"])), hospitals.to_owned());
        let mut told = Told { folder: folder.to_owned(), key, hospitals, ..Told::default() };
        let mut paths = Vec::new();
        for folder in others.iter().chain([&told.folder]).filter(|folder| folder.exists()) {
            for entry in std::fs::read_dir(folder).map_err(|error| file_error(folder, error))? {
                paths.push(entry.map_err(|error| file_error(folder, error))?.path());
            }
        }
        let mut jobs = BTreeSet::new();
        paths.sort();
        let mut known = BTreeSet::<[u8; 32]>::new();
        for path in paths {
            if path.extension().is_none_or(|ending| ending != "told")
                || path.file_stem().is_some_and(|name| name == own)
            {
                continue;
            }
            let file = File::read(&path)?;
            if file.key != told.key {
                return Err(fail(
                    &path,
                    phrase!(
                        "made with another key, so answers cannot be compared",
                        "由另一密钥生成，无法对照答复",
                    ),
                ));
            }
            let foreign = if file.hospitals == told.hospitals { 0 } else { FOREIGN };
            let marks = EARLIER | foreign | if file.held { HELD } else { 0 };
            for group in file.groups {
                let sketch = Sketch::of_hex(&group.people).ok_or_else(|| {
                    fail(&path, phrase!("the sketch of a group is damaged", "某个分组的摘要已损坏"))
                })?;
                // A group that was told many times is held once.
                let whole = (&group.of, group.patients, &*sketch.0, group.joint, marks);
                let whole = borsh::to_vec(&whole).expect("a group can be written to memory");
                let is_new = !told.is_full && known.insert(Sha256::digest(whole).into());
                told.is_full = known.len() > most;
                if !is_new || told.is_full {
                    continue;
                }
                let (id, is_fragile) = group.joint.unwrap_or_default();
                let origin = Origin { marks: marks | if is_fragile { FRAGILE } else { 0 }, id };
                let earlier = Earlier { patients: group.patients, sketch, origin };
                told.groups.entry(group.of).or_default().all.push(earlier);
            }
            // Each hospital of a joint job has an entry under the same name.
            if !jobs.insert(path.file_name().map(ToOwned::to_owned)) {
                continue;
            }
            let ((epsilon, delta), more) = (told.spent, file.spent.unwrap_or_default());
            told.spent = (epsilon.saturating_add(more.0), delta.saturating_add(more.1));
            told.answers += 1;
        }
        Ok(told)
    }

    /// The number of earlier answers.
    pub fn answers(&self) -> usize {
        self.answers
    }

    /// Refuses an exact answer if the record is too large to be compared.
    pub(crate) fn check(&self) -> Result<(), JobError> {
        if self.is_full { Err(JobError::ToldTooMuch { most: MOST_GROUPS / 2 }) } else { Ok(()) }
    }

    /// Adds an answer to the record. Call this before the answer leaves.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn add(&self, answer: &Answer) -> Result<(), JobError> {
        let parts = answer.people.iter().map(|(of, people)| Part { of, people, joint: None });
        // The same answer twice is one file.
        self.write(&answer.digest(), (&answer.question, &answer.title), parts, None)
    }

    /// Writes the entry with this name, whole or not at all.
    pub(crate) fn write<'a>(
        &self,
        name: &str,
        (question, title): (&str, &str),
        parts: impl Iterator<Item = Part<'a>>,
        spent: Option<(u64, u64)>,
    ) -> Result<(), JobError> {
        let mut groups = Vec::new();
        for Part { of, people, joint } in parts {
            let patients = people.count;
            let shares = people.shares.iter().map(|(name, sketch)| (name.as_str(), sketch));
            for (of, sketch) in std::iter::once((of, &people.sketch)).chain(shares) {
                groups.push(Group { of: of.to_owned(), patients, people: sketch.to_hex(), joint });
            }
        }
        let file = File {
            format: FORMAT.to_owned(),
            key: self.key.clone(),
            question: question.to_owned(),
            title: title.to_owned(),
            hospitals: self.hospitals.clone(),
            spent,
            held: self.review.holds,
            groups,
        };
        std::fs::create_dir_all(&self.folder).map_err(|error| file_error(&self.folder, error))?;
        file.write(&self.folder.join(format!("{name}.told")))
    }
}

impl File {
    fn read(path: &Path) -> Result<File, JobError> {
        let text = std::fs::read_to_string(path).map_err(|error| file_error(path, error))?;
        let file: File = serde_json::from_str(&text).map_err(|error| file_error(path, error))?;
        if file.format != FORMAT {
            return Err(fail(path, phrase!("written by another version", "由其他版本写入")));
        }
        Ok(file)
    }

    fn write(&self, path: &Path) -> Result<(), JobError> {
        let text = serde_json::to_string(self).expect("the record has string keys only");
        let write = || {
            let part = path.with_extension("part");
            let mut file = std::fs::File::create(&part)?;
            file.write_all(text.as_bytes())?;
            file.sync_all()?;
            std::fs::rename(part, path)
        };
        write().map_err(|error| file_error(path, error))
    }
}

/// The name of a job's entry for a part of one of its analyses. All begin with the job.
pub(crate) fn entry_name(job: &[u8; 32], analysis: u8, part: u8) -> String {
    let job = hex::encode(job);
    match (analysis, part) {
        (0, 0) => job,
        (0, _) => format!("{job}-{part}"),
        _ => format!("{job}-{analysis}-{part}"),
    }
}

/// Takes the lock with this name in a folder. The system frees it if the process dies.
pub(crate) fn lock(folder: &Path, name: &str) -> Result<std::fs::File, JobError> {
    let take = || {
        std::fs::create_dir_all(folder)?;
        let mut options = std::fs::File::options();
        let file = options.create(true).write(true).truncate(false).open(folder.join(name))?;
        file.lock().map(|()| file)
    };
    take().map_err(|error| file_error(folder, error))
}

fn file_error(path: &Path, error: impl std::fmt::Display) -> JobError {
    fail(path, Message::verbatim(error))
}

fn fail(path: &Path, problem: Message) -> JobError {
    JobError::Told(problem.located(path.display()))
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::study::Suite;

    use super::*;

    #[test]
    fn an_entry_of_version_0_2_is_compared_and_counts_as_delivered() {
        let (folder, key) =
            (tempfile::tempdir().unwrap(), Prf::new(Suite::International, &[1; 32]));
        let mut people = People::default();
        (1..=20).for_each(|patient| people.add(patient));
        let entry = serde_json::json!({
            "format": "medveil-told/1", "key": hex::encode(key.tag(&[b"told"])),
            "question": "", "title": "",
            "groups": [{ "of": "", "patients": 20, "people": people.sketch.to_hex() }],
        });
        std::fs::write(folder.path().join("a.told"), entry.to_string()).unwrap();
        let told = Told::read(folder.path(), &key).unwrap();
        assert!(!told.nearness("", &people, 11).tells(11));
        people.add(21);
        assert!(told.nearness("", &people, 11).tells(11));
    }

    #[test]
    fn a_record_that_is_too_large_refuses_exact_answers_and_still_counts_epsilon() {
        let (folder, key) =
            (tempfile::tempdir().unwrap(), Prf::new(Suite::International, &[1; 32]));
        let read = || Told::read_at_most((folder.path(), &[]), &key, ("", ""), 2).unwrap();
        let tell = |name: &str, patient| {
            let mut people = People::default();
            people.add(patient);
            let part = Part { of: "", people: &people, joint: None };
            read().write(name, ("", ""), std::iter::once(part), Some((1, 0))).unwrap();
        };
        [("a", 1), ("b", 2), ("c", 1), ("d", 2)].into_iter().for_each(|(name, of)| tell(name, of));
        assert!(read().check().is_ok(), "a repeated group counts once");
        [("e", 3), ("f", 4)].into_iter().for_each(|(name, of)| tell(name, of));
        assert!(matches!(read().check(), Err(JobError::ToldTooMuch { .. })));
        assert_eq!((read().groups[""].all.len(), read().spent), (2, (6, 0)));
    }
}
