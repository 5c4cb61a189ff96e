//! The file of one answer: a line of JSON that lists its groups, and then their sketches.
//!
//! Few earlier groups have about as many patients as a new figure, so most sketches are never read.
//! Version 1 has them in the line itself, in hexadecimal.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader};
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use medveil_anonymity::sketch::{BUCKETS, Sketch};
use medveil_errors::phrase;
use serde::{Deserialize, Serialize};

use super::{fail, file_error, write_file};
use crate::error::JobError;
use crate::people::digest;

pub(super) const FORMAT: &str = "medveil-told/2";
const INLINE_FORMAT: &str = "medveil-told/1";
const SKETCH_BYTES: usize = 8 * BUCKETS;

#[derive(Deserialize, Serialize)]
pub(super) struct Entry {
    pub(super) format: String,
    pub(super) key: String,
    pub(super) question: String,
    pub(super) title: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) hospitals: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) spent: Option<(u64, u64)>,
    /// Whether the answer awaits review because of earlier ones.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) held: bool,
    pub(super) groups: Vec<Group>,
}

#[derive(Clone, PartialEq, Eq, Hash, Deserialize, Serialize)]
pub(super) struct Group {
    pub(super) of: String,
    pub(super) patients: u64,
    /// The digest of its sketch.
    #[serde(default)]
    digest: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) joint: Option<(u64, bool)>,
    /// The sketch of version 1.
    #[serde(default, skip_serializing)]
    people: String,
}

/// A sketch that is read when it is first used.
#[derive(Clone)]
pub(crate) struct StoredSketch {
    file: Arc<SketchFile>,
    index: usize,
}

#[derive(Default)]
struct SketchFile {
    path: PathBuf,
    digests: Vec<u64>,
    sketches: OnceLock<Vec<Sketch>>,
    /// Set if the sketches cannot be read. Empty ones then stand in, and the answer must not leave.
    has_failed: Arc<AtomicBool>,
}

impl Entry {
    /// The entry, with the sketch of each group.
    pub(super) fn read(
        path: &Path,
        has_failed: &Arc<AtomicBool>,
    ) -> Result<(Entry, Vec<StoredSketch>), JobError> {
        let (line, size) = first_line(path).map_err(|error| file_error(path, error))?;
        let mut entry: Entry =
            serde_json::from_str(&line).map_err(|error| file_error(path, error))?;
        let mut file =
            SketchFile { path: path.into(), has_failed: has_failed.clone(), ..Default::default() };
        let is_whole = match &*entry.format {
            FORMAT => size == (line.len() + SKETCH_BYTES * entry.groups.len()) as u64,
            INLINE_FORMAT => {
                let sketches = entry.groups.iter_mut().map(Group::take_inline_sketch);
                sketches.collect::<Option<_>>().is_some_and(|all| file.sketches.set(all).is_ok())
            }
            _ => return Err(fail(path, phrase!("written by another version", "由其他版本写入"))),
        };
        if !is_whole {
            let problem = phrase!("the sketch of a group is damaged", "某个分组的摘要已损坏");
            return Err(fail(path, problem));
        }
        file.digests = entry.groups.iter().map(|group| group.digest).collect();
        let file = Arc::new(file);
        let sketch = |index| StoredSketch { file: file.clone(), index };
        let sketches = (0..entry.groups.len()).map(sketch).collect();
        Ok((entry, sketches))
    }

    pub(super) fn write(&self, path: &Path, sketches: Vec<&Sketch>) -> Result<(), JobError> {
        let mut bytes = serde_json::to_vec(self).expect("an entry has string keys only");
        bytes.push(b'\n');
        bytes.extend(sketches.into_iter().flat_map(Sketch::to_bytes));
        write_file(path, &bytes)
    }

    /// Marks the entry in a file as no longer held.
    pub(super) fn release(path: &Path) -> Result<(), JobError> {
        let has_failed = Arc::<AtomicBool>::default();
        let (entry, stored) = Entry::read(path, &has_failed)?;
        if !entry.held {
            return Ok(());
        }
        let sketches = stored.iter().map(Deref::deref).collect();
        if has_failed.load(Ordering::Relaxed) {
            return Err(file_error(path, io::ErrorKind::InvalidData));
        }
        Entry { format: FORMAT.to_owned(), held: false, ..entry }.write(path, sketches)
    }
}

impl Group {
    pub(super) fn new(
        of: &str,
        patients: u64,
        sketch: &Sketch,
        joint: Option<(u64, bool)>,
    ) -> Self {
        Group { of: of.to_owned(), patients, digest: digest(sketch), joint, people: String::new() }
    }

    fn take_inline_sketch(&mut self) -> Option<Sketch> {
        let sketch = Sketch::from_bytes(&hex::decode(std::mem::take(&mut self.people)).ok()?)?;
        self.digest = digest(&sketch);
        Some(sketch)
    }
}

impl From<Sketch> for StoredSketch {
    fn from(sketch: Sketch) -> StoredSketch {
        let file = SketchFile { sketches: vec![sketch].into(), ..SketchFile::default() };
        StoredSketch { file: Arc::new(file), index: 0 }
    }
}

impl Deref for StoredSketch {
    type Target = Sketch;

    fn deref(&self) -> &Sketch {
        let file = &*self.file;
        let sketches = file.sketches.get_or_init(|| {
            file.read().unwrap_or_else(|| {
                file.has_failed.store(true, Ordering::Relaxed);
                vec![Sketch::default(); file.digests.len()]
            })
        });
        &sketches[self.index]
    }
}

impl SketchFile {
    fn read(&self) -> Option<Vec<Sketch>> {
        let bytes = std::fs::read(&self.path).ok()?;
        let start = bytes.len().checked_sub(SKETCH_BYTES * self.digests.len())?;
        let checked = |(bytes, known): (&[u8], &u64)| {
            Sketch::from_bytes(bytes).filter(|sketch| digest(sketch) == *known)
        };
        bytes[start..].chunks(SKETCH_BYTES).zip(&self.digests).map(checked).collect()
    }
}

/// The first line of a file with its end, and the size of the file.
fn first_line(path: &Path) -> io::Result<(String, u64)> {
    let (file, mut line) = (File::open(path)?, String::new());
    BufReader::new(&file).read_line(&mut line)?;
    Ok((line, file.metadata()?.len()))
}
