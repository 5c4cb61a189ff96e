//! Keeps the beginning of a CSV file, and what was learnt from it, between the passes of a run.
//!
//! Every operation starts by examining the first megabyte, and some read nothing else. Most tables
//! of an extract are no larger than that, and are then read only once.

use std::fmt;
use std::fs::File;
use std::io::{self, Chain, Cursor, Read, Seek, SeekFrom};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::SystemTime;

use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::job::Job;
use medveil_scratch::Content;
use medveil_treatment::TableSpelling;

use super::heading::TableHeading;
use super::open::HEAD;

/// The beginning of one file that is read several times. It holds patient data.
#[derive(Default)]
pub struct CachedCsv(Mutex<Option<CachedHead>>);

/// The first bytes of a file, with the size and time of change that it had then.
struct CachedHead {
    bytes: Arc<[u8]>,
    stamp: (u64, Option<SystemTime>),
    learnt: Arc<ReadingCache>,
}

/// What was learnt about a file, by the hints and the block size with which it was read.
type ReadingCache = Mutex<Vec<((Hints, usize), Arc<CachedFindings>)>>;

/// The results of one pass that later passes need not work out again.
#[derive(Default)]
pub(crate) struct CachedFindings {
    /// `None` within, if the heading goes on beyond the first megabyte.
    pub(super) heading: OnceLock<Option<TableHeading>>,
    pub(super) spelling: OnceLock<TableSpelling>,
    /// The findings for all columns, from the first records.
    pub(super) findings: OnceLock<Vec<ColumnFinding>>,
    /// Whether every row was examined, and is a record.
    pub(super) is_plain: AtomicBool,
}

/// The bytes of a CSV file, with what is known about them.
pub(crate) trait CsvContent {
    type Bytes: Read;

    fn into_parts(self, job: &Job<'_>) -> (Self::Bytes, Option<Arc<CachedFindings>>);
}

/// A file whose position follows the cached bytes.
pub(crate) struct CachedInput {
    head: Arc<[u8]>,
    rest: Content,
    learnt: Option<Arc<ReadingCache>>,
}

impl CachedCsv {
    /// The most bytes of the file that it holds.
    pub const CAPACITY: u64 = HEAD as u64;

    /// The content of the file, which is given from its start.
    pub(super) fn input(&self, file: File) -> io::Result<CachedInput> {
        let modified = file.metadata()?.modified().ok();
        let mut file = Content::new(file)?;
        let stamp = (file.size()?, modified);
        let mut cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let head = match cached.take().filter(|head| head.stamp == stamp) {
            Some(head) => head,
            None => {
                let mut bytes = Vec::with_capacity(stamp.0.min(Self::CAPACITY) as usize);
                (&mut file).take(Self::CAPACITY).read_to_end(&mut bytes)?;
                CachedHead { bytes: bytes.into(), stamp, learnt: Arc::default() }
            }
        };
        let CachedHead { bytes, learnt, .. } = cached.insert(head);
        file.seek(SeekFrom::Start(bytes.len() as u64))?;
        Ok(CachedInput { head: Arc::clone(bytes), rest: file, learnt: Some(Arc::clone(learnt)) })
    }
}

impl CachedInput {
    pub(super) fn uncached(file: File) -> io::Result<CachedInput> {
        Ok(CachedInput { head: Arc::default(), rest: Content::new(file)?, learnt: None })
    }
}

impl<R: Read> CsvContent for R {
    type Bytes = R;

    fn into_parts(self, _: &Job<'_>) -> (R, Option<Arc<CachedFindings>>) {
        (self, None)
    }
}

impl CsvContent for CachedInput {
    type Bytes = Chain<Cursor<Arc<[u8]>>, Content>;

    fn into_parts(self, job: &Job<'_>) -> (Self::Bytes, Option<Arc<CachedFindings>>) {
        let learnt = self.learnt.map(|readings| {
            let mut readings = readings.lock().unwrap_or_else(PoisonError::into_inner);
            let key = (job.hints, job.block_size());
            let at = readings.iter().position(|(known, _)| *known == key).unwrap_or_else(|| {
                readings.push((key, Arc::default()));
                readings.len() - 1
            });
            Arc::clone(&readings[at].1)
        });
        (Cursor::new(self.head).chain(self.rest), learnt)
    }
}

impl fmt::Debug for CachedCsv {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CachedCsv").finish_non_exhaustive()
    }
}

/// The cache has no effect on what is read.
impl PartialEq for CachedCsv {
    fn eq(&self, _: &CachedCsv) -> bool {
        true
    }
}

impl Eq for CachedCsv {}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn every_pass_reads_the_present_content() {
        let (file, table) = (tempfile::NamedTempFile::new().unwrap(), CachedCsv::default());
        for length in [0, 10, HEAD, HEAD + 10, 5] {
            let content: Vec<u8> = (0..length).map(|at| (at + length) as u8).collect();
            fs::write(file.path(), &content).unwrap();
            for _ in 0..2 {
                let mut read = Vec::new();
                let input = table.input(file.reopen().unwrap()).unwrap();
                input.head.chain(input.rest).read_to_end(&mut read).unwrap();
                assert!(read == content, "{length} bytes");
            }
        }
    }
}
