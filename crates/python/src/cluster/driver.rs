//! The cluster, as the engine on the driver sees it.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::{fmt, io};

use arrow_schema::SchemaRef;
use medveil_deid::table::{Answers, Cluster, Round, TableError, Trouble};
use parquet::arrow::ArrowWriter;
use pyo3::prelude::*;
use serde::Deserialize;
use serde_json::json;

use super::brief::Brief;
use super::post::{self, Post};
use crate::fault::Fault;

/// A table on Spark.
pub struct Driver {
    run: Settings,
    requests: Sender<Request>,
    rounds: AtomicU32,
    brief: OnceLock<Brief>,
    /// The digest of the list of the written files.
    listed: Mutex<[u8; 32]>,
}

#[derive(Deserialize)]
struct Settings {
    post: Post,
    records: u64,
    /// The folder into which the workers write.
    parts: PathBuf,
    /// The place of the key file on the workers.
    key: Option<PathBuf>,
}

/// A job for Spark. The thread that called the package runs it, since Spark keeps the group and the
/// pool of jobs by thread.
pub struct Request {
    round: String,
    reply: Sender<String>,
}

/// Python's reply about a finished job.
#[derive(Deserialize)]
struct Reply {
    partitions: usize,
    listed: Option<String>,
}

impl Request {
    /// Has `jobs`, a function of Python, run the job.
    pub fn run(self, jobs: &Bound<'_, PyAny>) -> PyResult<()> {
        // Nobody waits if the task was stopped.
        let _ = self.reply.send(jobs.call1((self.round,))?.extract()?);
        Ok(())
    }
}

impl Driver {
    pub fn new(settings: &str) -> Result<(Driver, Receiver<Request>), Fault> {
        let (requests, received) = mpsc::channel();
        let run = serde_json::from_str(settings).map_err(Fault::data)?;
        let (rounds, brief, listed) = Default::default();
        Ok((Driver { run, requests, rounds, brief, listed }, received))
    }

    /// The place of the key file on the workers.
    pub fn key(&self) -> Result<PathBuf, Fault> {
        self.run.key.clone().ok_or_else(|| Fault::data("on Spark, a plan needs a key file"))
    }

    /// Sends this with every errand.
    pub fn tell(&self, brief: Brief) {
        self.brief.get_or_init(|| brief);
    }

    /// The folder of the run.
    pub fn folder(&self) -> &Path {
        &self.run.post.folder
    }

    /// The digest of the list of the written files.
    pub fn listed(&self) -> [u8; 32] {
        *self.listed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Moves the written files into a folder.
    pub fn deliver(&self, folder: &Path) -> io::Result<()> {
        for entry in std::fs::read_dir(&self.run.parts)?.collect::<Result<Vec<_>, _>>()? {
            std::fs::rename(entry.path(), folder.join(entry.file_name()))?;
        }
        Ok(())
    }

    /// Runs the job of a round, and returns the number of partitions that have answered.
    fn job(&self, number: u32, round: Round<'_>, errand: &[u8]) -> Result<usize, Fault> {
        let mut message = serde_json::to_vec(&self.brief.get()).map_err(Fault::data)?;
        message.push(b'\n');
        message.extend_from_slice(errand);
        self.run.post.put(&post::errand(number), message)?;
        let round = match round {
            Round::Read => json!({ "number": number, "kind": "read" }),
            Round::Check => json!({ "number": number, "kind": "check" }),
            Round::Write { schema, shuffled } => {
                let empty = self.folder().join("empty");
                write_empty(&empty, schema).map_err(Fault::data)?;
                json!({ "number": number, "kind": "write", "shuffled": shuffled, "empty": empty })
            }
        };
        let (reply, replied) = mpsc::channel();
        // If Python raises, the request is dropped, and the caller gets that exception.
        let _ = self.requests.send(Request { round: round.to_string(), reply });
        let reply = replied.recv().map_err(|_| Fault::data("interrupted"))?;
        let reply: Reply = serde_json::from_str(&reply).map_err(Fault::data)?;
        if let Some(digest) = reply.listed {
            let mut listed = self.listed.lock().unwrap_or_else(PoisonError::into_inner);
            hex::decode_to_slice(digest, listed.as_mut_slice()).map_err(Fault::data)?;
        }
        Ok(reply.partitions)
    }
}

impl Cluster for Driver {
    fn records(&self) -> u64 {
        self.run.records
    }

    fn ask(&self, round: Round<'_>, errand: &[u8], each: Answers<'_>) -> Result<(), TableError> {
        let failed = |(Fault::Data(message) | Fault::Refused { message, .. }): Fault| {
            TableError::new(Trouble::Read(io::Error::other(message)))
        };
        let number = self.rounds.fetch_add(1, Ordering::Relaxed);
        for partition in 0..self.job(number, round, errand).map_err(failed)? {
            let name = post::answer(number, partition);
            each(&self.run.post.get(&name).map_err(failed)?)?;
            // It goes with its folder otherwise.
            let _ = std::fs::remove_file(self.folder().join(name));
        }
        Ok(())
    }
}

impl fmt::Debug for Driver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Driver").field("records", &self.run.records).finish_non_exhaustive()
    }
}

/// Writes a table without records, which tells Python the columns.
fn write_empty(path: &Path, schema: &SchemaRef) -> parquet::errors::Result<()> {
    ArrowWriter::try_new(File::create(path)?, schema.clone(), None)?.close().map(drop)
}
