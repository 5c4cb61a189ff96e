//! A task of Spark: one errand on one partition.

use std::fs::File;
use std::io::{self, BufWriter, Read as _, Write as _};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use arrow_array::ffi_stream::ArrowArrayStreamReader;
use medveil_clinical::dataset::file_keys;
use medveil_deid::table::{Beside, Job, Partition, Terms};
use medveil_errors::Coded;
use serde::Deserialize;
use sha2::{Digest as _, Sha256};

use super::brief::Brief;
use super::post::{self, Post};
use super::ranked::{Layout, Ranked};
use crate::fault::{Fault, in_python};
use crate::inputs::file_of;
use crate::tasks::Reading;

/// A partition, and what is asked of it.
#[derive(Deserialize)]
pub struct Worker {
    post: Post,
    round: u32,
    partition: usize,
    /// The numbers of records before the partition, in it, and in the table.
    first: u64,
    records: u64,
    total: u64,
    /// The file with the records, if the partition is one of the release.
    written: Option<PathBuf>,
    layout: Option<Layout>,
    threads: NonZeroUsize,
    reading: Reading,
}

/// Whether the partition had the records of its earlier readings, and what it releases.
pub type Served = (bool, Option<Ranked>);

impl Worker {
    /// Serves the errand of its round, and posts the answer.
    pub fn serve(
        &self,
        table: Option<ArrowArrayStreamReader>,
        cancelled: &AtomicBool,
    ) -> Result<Served, Fault> {
        let message = self.post.get(&post::errand(self.round))?;
        let end = message.iter().position(|byte| *byte == b'\n').unwrap_or_default();
        let brief: Option<Brief> = serde_json::from_slice(&message[..end]).map_err(Fault::data)?;
        let opened = brief.as_ref().map(Brief::open).transpose()?;
        let known = brief.zip(opened).map(|(brief, (plan, study))| {
            let keys = file_keys(&study, &brief.name, &brief.output_leaf_key);
            (plan, study, keys)
        });
        let beside = Beside::default();
        let terms = known.as_ref().map(|(plan, study, keys)| Terms { plan, study, keys, beside });

        let Some(file) = self.file(table, cancelled)? else { return Ok((false, None)) };
        let job = Job { threads: self.threads, ..self.reading.job(cancelled)? };
        let released = tempfile::tempfile().map_err(no_room)?;
        let (mut output, mut ranks) = (BufWriter::with_capacity(1 << 20, &released), Vec::new());
        let answer = Partition { file, first: self.first, total: self.total, terms }
            .serve(&message[end + 1..], &mut output, &mut ranks, &job)
            .map_err(|error| Fault::Data(error.to_message().map(in_python)))?;
        output.flush().map_err(no_room)?;
        drop(output);
        self.post.put(&post::answer(self.round, self.partition), answer)?;
        let ranked = |layout| Ranked::new(released, ranks, layout, (self.first, self.total));
        Ok((true, self.layout.map(ranked).transpose()?))
    }

    /// The records as a file; `None` if they are not those of an earlier round or attempt.
    ///
    /// Spark computes a data frame anew each time. Decisions about one version of the records
    /// must not be applied to another.
    fn file(
        &self,
        table: Option<ArrowArrayStreamReader>,
        cancelled: &AtomicBool,
    ) -> Result<Option<File>, Fault> {
        match (table, &self.written) {
            (Some(table), _) => {
                let (file, records) = file_of(table, cancelled)?;
                let name = format!("{}.seen", self.partition);
                let same = records == self.records
                    && self.post.agrees(&name, &digest(&file).map_err(no_room)?)?;
                Ok(same.then_some(file))
            }
            (None, Some(path)) => File::open(path)
                .map(Some)
                .map_err(|error| Fault::data(format!("{}: {error}", path.display()))),
            (None, None) => Ok(None),
        }
    }
}

fn digest(mut file: &File) -> io::Result<[u8; 32]> {
    let (mut hash, mut buffer) = (Sha256::new(), vec![0; 1 << 16]);
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hash.finalize().into()),
            read => hash.update(&buffer[..read]),
        }
    }
}

fn no_room(error: io::Error) -> Fault {
    Fault::data(format!("no temporary file: {error}"))
}
