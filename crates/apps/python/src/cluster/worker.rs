//! One task of a step.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use arrow_array::ffi_stream::RecordBatchStreamReader;
use medveil_deid_core::study::MasterKey;
use medveil_run::{compare_patients, file_keys};
use medveil_scratch::{Spool, Spooled};
use medveil_table::exchange::Executor;
use medveil_table::{Answers, Job, Partition, Persons, TableContext, TableError, Terms};
use serde::Deserialize;

use super::brief::{Brief, Opened};
use super::post::{Post, unseal};
use super::ranked::{Layout, Ranked};
use crate::fault::{Fault, in_python};
use crate::inputs::file_of;
use crate::tasks::Reading;

/// The settings of a task.
#[derive(Deserialize)]
pub struct Worker {
    post: Post,
    task: usize,
    /// The table's name in the release.
    file: String,
    /// The numbers of records before the partition, and in the table.
    first: u64,
    total: u64,
    /// The files of its messages, by topic.
    inbox: BTreeMap<String, Vec<PathBuf>>,
    /// The topic of its answer.
    answers: String,
    /// The key file on this machine.
    key: Option<PathBuf>,
    layout: Option<Layout>,
    threads: NonZeroUsize,
    reading: Reading,
}

/// The topic, receiver and file of each message of a task.
pub type Sent = Vec<(String, Option<usize>, PathBuf)>;

/// A task while it runs.
struct Running<'a> {
    worker: &'a Worker,
    run: Option<Opened>,
    sent: RefCell<Sent>,
}

impl Worker {
    /// Serves a command on `table`, or else on the Parquet file `content`. Returns its messages and
    /// the records that it releases.
    pub fn serve(
        &self,
        command: &[u8],
        table: Option<RecordBatchStreamReader>,
        content: &[u8],
        cancelled: &AtomicBool,
    ) -> Result<(Sent, Option<Ranked>), Fault> {
        let message = unseal(&self.post.secret, command.to_vec()).map_err(Fault::coded)?;
        let end = message.iter().position(|byte| *byte == b'\n').unwrap_or_default();
        let brief: Option<Brief> = serde_json::from_slice(&message[..end]).map_err(Fault::data)?;
        let run = brief.zip(self.key.as_ref()).map(|(brief, key)| brief.open(key)).transpose()?;
        let running = Running { worker: self, run, sent: RefCell::default() };
        let input = match table {
            Some(table) => file_of(table, cancelled)?.0,
            None => Spool::temporary().fill(content).map_err(Fault::coded)?,
        };
        let job = Job { threads: self.threads, ..self.reading.job(cancelled)? };
        let served = running.serve(&message[end + 1..], &input, &job);
        let (released, ranks) = served.map_err(|error| Fault::coded(error).map(in_python))?;
        let ranked = |layout| Ranked::new(released, ranks, layout, (self.first, self.total));
        Ok((running.sent.take(), self.layout.map(ranked).transpose()?))
    }
}

impl Running<'_> {
    /// Returns the released records and their ranks.
    fn serve(
        &self,
        command: &[u8],
        input: &Spooled,
        job: &Job<'_>,
    ) -> Result<(Spooled, Vec<u128>), TableError> {
        let (worker, run, beside) = (self.worker, self.run.as_ref(), TableContext::default());
        let keys = run.map(|run| file_keys(&run.study, &worker.file, &run.output_leaf_key));
        let terms = run.zip(keys.as_ref()).map(|(run, keys)| Terms {
            plan: &run.plan,
            study: &run.study,
            keys,
            beside,
        });
        let (file, mut output, mut ranks) = (input.handle()?, Spool::temporary(), Vec::new());
        let partition = Partition { file, first: worker.first, total: worker.total, terms };
        let answer = partition.serve_on(Some(self), command, &mut output, &mut ranks, job)?;
        let released = output.finish()?;
        self.send(&worker.answers, Some(0), &answer)?;
        Ok((released, ranks))
    }
}

impl Executor for Running<'_> {
    fn task(&self) -> usize {
        self.worker.task
    }

    fn read(&self, topic: &str, each: Answers<'_>) -> Result<(), TableError> {
        let paths = self.worker.inbox.get(topic);
        let paths = paths.ok_or_else(|| io::Error::other("a task lacks some of its messages"))?;
        paths.iter().try_for_each(|path| each(&self.worker.post.get(path)?))
    }

    fn send(&self, topic: &str, to: Option<usize>, body: &[u8]) -> Result<(), TableError> {
        self.sent.borrow_mut().push((topic.to_owned(), to, self.worker.post.put(body)?));
        Ok(())
    }

    fn key(&self) -> Option<&MasterKey> {
        Some(&self.run.as_ref()?.key)
    }

    fn folder(&self) -> Option<&Path> {
        Some(self.run.as_ref()?.folder.as_ref()?.path())
    }

    fn compare(&self, question: &[u8], patients: &[Persons]) -> Result<Vec<u8>, TableError> {
        Ok(compare_patients(question, patients)?)
    }
}
