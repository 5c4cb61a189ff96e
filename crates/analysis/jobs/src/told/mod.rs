//! A recipient's query history: the patient groups behind every disclosed cell.
//!
//! Two answers about groups that differ by one person tell about that person, whichever question
//! they come from. So a new cell is compared with all earlier ones, and with their
//! [sums and differences](crate::span). The record has no patient, only
//! [sketches](medveil_anonymity::sketch) under the hospital's key. It stays at the hospital. Of an
//! answer over several hospitals, each records its own part.

mod entry;
mod populations;
pub(crate) mod repetition;

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use foldhash::HashSet;
use medveil_deid_core::cell;
use medveil_deid_core::study::Prf;
use medveil_errors::{Coded, Message, phrase};

pub(crate) use self::entry::StoredSketch;
use self::entry::{Entry, Group};
use crate::answer::Answer;
use crate::doubt::{Doubt, Review};
use crate::error::JobError;
use crate::nearness::{EARLIER, Earlier, FOREIGN, FRAGILE, Groups, HELD, HOSTED};
use crate::people::{People, fingerprint};
use crate::selection::Released;
use crate::span::Origin;
use crate::study::MOST_ANALYSES;

/// The most different sketches that are compared. Each takes 2 KiB of memory, and a figure has two.
const MOST_GROUPS: usize = 1 << 17;

/// The earlier answers to one recipient.
#[derive(Clone, Default)]
pub struct Told {
    folder: PathBuf,
    /// Further folders with answers to the recipient.
    others: Vec<PathBuf>,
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
    /// Whether a sketch could not be read when it was needed.
    has_failed: Arc<AtomicBool>,
    /// The patients whose records the recipient has.
    pub(crate) released: Released,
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

    /// Names the patients whose records the recipient has, by their ids. It could subtract these,
    /// so an exact figure needs enough other patients, or none.
    #[must_use]
    pub fn with_released<'a>(self, ids: impl IntoIterator<Item = &'a str>, key: &Prf) -> Told {
        Told { released: fingerprints(ids, key), ..self }
    }

    /// Records that the owners have released the held answer of a job, so that further answers
    /// about the same patients need no review. A job without an entry is ignored.
    ///
    /// # Errors
    /// The entry cannot be read or written.
    pub fn release(folder: &Path, job: &[u8; 32]) -> Result<(), JobError> {
        for analysis in 0..MOST_ANALYSES as u8 {
            let path = folder.join(entry_name(job, analysis, 0) + ".told");
            if path.exists() {
                Entry::release(&path)?;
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
        Told::read_at_most(folders, key, (hospitals, &|name| name == own), MOST_GROUPS)
    }

    fn read_at_most(
        (folder, others): (&Path, &[PathBuf]),
        key: &Prf,
        (hospitals, is_own): (&str, &dyn Fn(&str) -> bool),
        most: usize,
    ) -> Result<Told, JobError> {
        let (key, hospitals) = (hex::encode(key.tag(&[b"told"])), hospitals.to_owned());
        let (folder, others) = (folder.to_owned(), others.to_vec());
        let mut told = Told { folder, others, key, hospitals, ..Told::default() };
        let (mut jobs, mut known) = (BTreeSet::new(), HashSet::default());
        for path in files(&told.folder, &told.others)? {
            if path.extension().is_none_or(|ending| ending != "told")
                || path.file_stem().and_then(|name| name.to_str()).is_some_and(is_own)
            {
                continue;
            }
            let (entry, sketches) = Entry::read(&path, &told.has_failed)?;
            if entry.key != told.key {
                let problem = phrase!(
                    "made with another key, so answers cannot be compared",
                    "由另一密钥生成，无法对照答复",
                );
                return Err(fail(&path, problem));
            }
            let foreign = if entry.hospitals == told.hospitals { 0 } else { FOREIGN };
            let hosted = if entry.question == populations::NO_QUESTION { HOSTED } else { 0 };
            let marks = EARLIER | foreign | hosted | if entry.held { HELD } else { 0 };
            for (group, sketch) in entry.groups.into_iter().zip(sketches) {
                // A group that was told many times is held once.
                let is_new = !told.is_full && known.insert((group.clone(), marks));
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
            let ((epsilon, delta), more) = (told.spent, entry.spent.unwrap_or_default());
            told.spent = (epsilon.saturating_add(more.0), delta.saturating_add(more.1));
            told.answers += 1;
        }
        Ok(told)
    }

    /// The number of earlier answers.
    pub fn answers(&self) -> usize {
        self.answers
    }

    /// Refuses an answer if the record is too large to be compared, or a comparison has failed.
    pub(crate) fn check(&self) -> Result<(), JobError> {
        if self.has_failed() {
            let problem = phrase!("an earlier answer cannot be read", "无法读取此前的某次答复");
            return Err(fail(&self.folder, problem));
        }
        if self.is_full { Err(JobError::ToldTooMuch { most: MOST_GROUPS / 2 }) } else { Ok(()) }
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed)
    }

    /// Adds an answer to the record, and returns the name of its entry. Call this before the answer
    /// leaves.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn add(&self, answer: &Answer) -> Result<String, JobError> {
        self.check()?;
        // The same answer twice is one file.
        let name = answer.digest();
        let parts = answer.people.iter().map(|(of, people)| Part { of, people, joint: None });
        self.write(&name, (&answer.question, &answer.title), parts, None)?;
        if let Some(basis) = &answer.basis {
            basis.write(&self.folder, &self.others, &name)?;
        }
        Ok(name)
    }

    /// Copies the entries of one folder that another lacks. Returns the name and title of each
    /// answer in the first.
    ///
    /// # Errors
    /// As for [`read`](Told::read), and a file that cannot be written.
    pub fn copy(from: &Path, to: &Path, key: &Prf) -> Result<Vec<(String, String)>, JobError> {
        // An entry of another key would make the record unreadable.
        Told::read(from, key)?;
        let mut answers = Vec::new();
        for path in files(from, &[])? {
            let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
            let Some(entry) = name.strip_suffix(".told") else { continue };
            if !to.join(name).exists() {
                let bytes = std::fs::read(&path).map_err(|error| file_error(&path, error))?;
                write_file(&to.join(name), &bytes)?;
            }
            // The further parts of an answer have entries of their own.
            if !entry.contains('-') {
                answers.push((entry.to_owned(), Entry::read(&path, &Arc::default())?.0.title));
            }
        }
        Ok(answers)
    }

    /// Writes the entry with this name, whole or not at all.
    pub(crate) fn write<'a>(
        &self,
        name: &str,
        (question, title): (&str, &str),
        parts: impl Iterator<Item = Part<'a>>,
        spent: Option<(u64, u64)>,
    ) -> Result<(), JobError> {
        let (mut groups, mut sketches) = (Vec::new(), Vec::new());
        for Part { of, people, joint } in parts {
            let shares = people.shares.iter().map(|(name, sketch)| (name.as_str(), sketch));
            for (of, sketch) in std::iter::once((of, &people.sketch)).chain(shares) {
                groups.push(Group::new(of, people.count, sketch, joint));
                sketches.push(sketch);
            }
        }
        let entry = Entry {
            format: entry::FORMAT.to_owned(),
            key: self.key.clone(),
            question: question.to_owned(),
            title: title.to_owned(),
            hospitals: self.hospitals.clone(),
            spent,
            held: self.review.holds,
            groups,
        };
        entry.write(&self.folder.join(format!("{name}.told")), sketches)
    }
}

/// The fingerprints of the patients with these ids.
pub(crate) fn fingerprints<'a>(ids: impl IntoIterator<Item = &'a str>, key: &Prf) -> Released {
    Arc::new(ids.into_iter().map(|id| fingerprint(key, &cell::identity(id))).collect())
}

/// The sorted files of a recipient's folders.
fn files(folder: &Path, others: &[PathBuf]) -> Result<Vec<PathBuf>, JobError> {
    listed(others.iter().map(PathBuf::as_path).chain([folder]))
}

fn listed(folders: impl Iterator<Item = impl AsRef<Path>>) -> Result<Vec<PathBuf>, JobError> {
    let mut paths = Vec::new();
    for folder in folders.filter(|folder| folder.as_ref().exists()) {
        let folder = folder.as_ref();
        for entry in std::fs::read_dir(folder).map_err(|error| file_error(folder, error))? {
            paths.push(entry.map_err(|error| file_error(folder, error))?.path());
        }
    }
    paths.sort_by(|one, other| one.as_os_str().cmp(other.as_os_str()));
    Ok(paths)
}

/// Writes a file of the record, whole or not at all.
pub(crate) fn write_file(path: &Path, bytes: &[u8]) -> Result<(), JobError> {
    let write = || {
        path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        let part = path.with_extension("part");
        let mut file = std::fs::File::create(&part)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        std::fs::rename(part, path)
    };
    write().map_err(|error| file_error(path, error))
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

pub(crate) fn file_error(path: &Path, error: impl std::fmt::Display) -> JobError {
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
        let sketch = hex::encode(people.sketch.to_bytes());
        let entry = serde_json::json!({
            "format": "medveil-told/1", "key": hex::encode(key.tag(&[b"told"])),
            "question": "", "title": "",
            "groups": [{ "of": "", "patients": 20, "people": sketch }],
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
        let read = || Told::read_at_most((folder.path(), &[]), &key, ("", &|_| false), 2).unwrap();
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
