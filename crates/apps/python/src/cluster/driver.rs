//! The cluster, as the engine on the driver sees it.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::{fmt, io};

use arrow_schema::SchemaRef;
use medveil_errors::Message;
use medveil_table::exchange::{Exchange, Step, Tasks};
use medveil_table::{Answers, Cluster, Round, Spread, TableError, Trouble};
use parquet::arrow::ArrowWriter;
use pyo3::prelude::*;
use serde::Deserialize;
use serde_json::json;

use super::brief::Brief;
use super::post::Post;
use crate::fault::Fault;

/// The tables of a run on Spark.
pub struct Driver {
    run: Settings,
    requests: Sender<Request>,
    brief: OnceLock<Brief>,
    /// The digest of the list of the written files.
    listed: Mutex<[u8; 32]>,
}

#[derive(Deserialize)]
struct Settings {
    post: Post,
    tables: Vec<TableSettings>,
    shards: usize,
}

#[derive(Deserialize)]
struct TableSettings {
    /// The name of a data frame, or the local path that stands for a released table.
    name: String,
    partitions: Vec<u64>,
    is_released: bool,
}

/// One of the driver's tables.
struct Table {
    driver: Arc<Driver>,
    at: usize,
}

/// A job for Spark. The thread that called the package runs it, since Spark keeps the group and the
/// pool of jobs by thread.
pub struct Request {
    step: String,
    reply: Sender<String>,
}

/// Python's reply about a finished job.
#[derive(Deserialize)]
struct Reply {
    #[serde(default)]
    answers: Vec<PathBuf>,
    /// Why a released table cannot be read.
    damage: Option<String>,
    listed: Option<String>,
}

impl Request {
    /// Has `jobs`, a Python function, run the job.
    pub fn run(self, jobs: &Bound<'_, PyAny>) -> PyResult<()> {
        // Nobody waits if the task was stopped.
        let _ = self.reply.send(jobs.call1((self.step,))?.extract()?);
        Ok(())
    }
}

impl Driver {
    pub fn new(settings: &str) -> Result<(Driver, Receiver<Request>), Fault> {
        let (requests, received) = mpsc::channel();
        let run = serde_json::from_str(settings).map_err(Fault::data)?;
        let (brief, listed) = Default::default();
        Ok((Driver { run, requests, brief, listed }, received))
    }

    /// The table with this name.
    pub fn table(self: &Arc<Self>, name: &str) -> Option<Spread> {
        let at = self.run.tables.iter().position(|table| table.name == name)?;
        Some(Spread(Arc::new(Table { driver: Arc::clone(self), at })))
    }

    /// The released tables that the run reads, each with the path that stands for it.
    pub fn released(self: &Arc<Self>) -> Vec<(PathBuf, Spread)> {
        let tables = self.run.tables.iter().filter(|table| table.is_released);
        tables.filter_map(|it| Some((PathBuf::from(&it.name), self.table(&it.name)?))).collect()
    }

    /// Sends this with every command.
    pub fn tell(&self, brief: Brief) {
        self.brief.get_or_init(|| brief);
    }

    /// The digest of the list of the written files.
    pub fn listed(&self) -> [u8; 32] {
        *self.listed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Has Python run a step on one of the tables.
    fn job(&self, table: usize, step: &Step<'_>) -> io::Result<Reply> {
        // Reading a release needs no key.
        let brief = self.brief.get().filter(|_| !self.run.tables[table].is_released);
        let mut message = serde_json::to_vec(&brief)?;
        message.push(b'\n');
        message.extend_from_slice(&step.command);
        let mut request = json!({
            "table": table, "file": step.file, "reads": step.reads, "answers": step.answers,
            "command": self.run.post.put(&message)?,
        });
        match step.tasks {
            Tasks::Partitions(Round::Read) => {}
            Tasks::Partitions(Round::Check) => request["check"] = true.into(),
            Tasks::Partitions(Round::Write { schema, shuffled }) => {
                let empty = self.run.post.folder.join("schema");
                write_empty(&empty, schema).map_err(io::Error::other)?;
                request["write"] = json!({ "shuffled": shuffled, "schema": empty });
            }
            Tasks::Merge(tasks) => request["merge"] = tasks.into(),
        }
        let (reply, replied) = mpsc::channel();
        // If Python raises, the request is dropped, and the caller gets that exception.
        let _ = self.requests.send(Request { step: request.to_string(), reply });
        let reply: Reply = serde_json::from_str(&replied.recv().map_err(io::Error::other)?)?;
        if let Some(digest) = &reply.listed {
            let mut listed = self.listed.lock().unwrap_or_else(PoisonError::into_inner);
            hex::decode_to_slice(digest, listed.as_mut_slice())
                .map_err(|_| io::ErrorKind::InvalidData)?;
        }
        Ok(reply)
    }
}

impl Cluster for Table {
    fn records(&self) -> u64 {
        self.partitions().iter().sum()
    }

    fn ask(&self, round: Round<'_>, command: &[u8], each: Answers<'_>) -> Result<(), TableError> {
        self.run(&Step::plain(Tasks::Partitions(round), command.to_vec()), each)
    }

    fn exchange(&self) -> Option<&dyn Exchange> {
        Some(self)
    }
}

impl Exchange for Table {
    fn partitions(&self) -> &[u64] {
        &self.driver.run.tables[self.at].partitions
    }

    fn shards(&self) -> usize {
        self.driver.run.shards
    }

    fn run(&self, step: &Step<'_>, each: Answers<'_>) -> Result<(), TableError> {
        let reply = self.driver.job(self.at, step)?;
        if let Some(damage) = reply.damage {
            return Err(TableError::new(Trouble::Parquet(Message::verbatim(damage))));
        }
        for path in reply.answers {
            each(&self.driver.run.post.get(&path)?)?;
            std::fs::remove_file(path)?;
        }
        Ok(())
    }
}

impl fmt::Debug for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Table").field("records", &self.records()).finish_non_exhaustive()
    }
}

/// Writes a table without records, which tells Python the columns.
fn write_empty(path: &Path, schema: &SchemaRef) -> parquet::errors::Result<()> {
    ArrowWriter::try_new(File::create(path)?, schema.clone(), None)?.close().map(drop)
}
