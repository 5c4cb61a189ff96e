//! `medveil pacs find` and `fetch`, and a `dimse:` address among the inputs of a run.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_dimse::{Address, DimseError, Pacs, Study};
use medveil_errors::{message, phrase};
use medveil_steward::console::Console;
use medveil_steward::failure::{Failure, JsonError};
use medveil_steward::signals::interruptible;
use serde::Serialize;

use super::{IMAGES, PeerArgs, describe, failure, note, print_json};

/// The arguments of `medveil pacs fetch`.
#[derive(Debug, Args)]
pub struct FetchArgs {
    #[command(flatten)]
    pub(super) peer: PeerArgs,
    /// The folder for the identifiable images; give it again to resume
    #[arg(long, value_name = "DIR")]
    pub(super) out: PathBuf,
}

/// Looks up the list and, with `out`, retrieves its studies. A failed line does not stop the rest.
pub(super) fn run(args: &PeerArgs, out: Option<&Path>, console: &Console) -> Result<(), Failure> {
    let mut batch = Batch::new(&args.pacs, console)?;
    let outcome = batch.find().and_then(|studies| {
        for (line, study) in &studies {
            batch.add(*line, study, out)?;
        }
        batch.verdict()
    });
    if args.json {
        print_json(&batch.result, &outcome, console)?;
    }
    outcome
}

/// Retrieves every study of the list, or fails as early as possible.
pub(crate) fn save_all(address: &str, out: &Path, console: &Console) -> Result<(), Failure> {
    let mut batch = Batch::new(address, console)?;
    for (line, study) in &batch.find()? {
        if batch.result.failed.is_empty() {
            batch.add(*line, study, Some(out))?;
        }
    }
    batch.verdict().map_err(|error| {
        Failure::invalid(message!(
            error,
            "{error}; nothing was saved. `medveil pacs fetch` keeps the complete studies",
            "{error}；未保存任何内容。`medveil pacs fetch` 会保留完整的检查"
        ))
    })
}

struct Batch<'a> {
    address: Address,
    console: &'a Console,
    result: BatchResult,
}

#[derive(Default, Serialize)]
struct BatchResult {
    studies: Vec<StudyResult>,
    failed: Vec<FailedLine>,
}

#[derive(Serialize)]
struct StudyResult {
    line: usize,
    folder: String,
    images: Option<u64>,
    duplicates: Option<u64>,
    conflicts: Option<u64>,
}

#[derive(Serialize)]
struct FailedLine {
    line: usize,
    error: JsonError,
}

impl<'a> Batch<'a> {
    fn new(address: &str, console: &'a Console) -> Result<Self, Failure> {
        let address = address.parse().map_err(Failure::invalid)?;
        Ok(Self { address, console, result: BatchResult::default() })
    }

    fn find(&mut self) -> Result<Vec<(usize, Study)>, Failure> {
        let mut found = Vec::new();
        for accession in self.address.accessions().map_err(Failure::invalid)? {
            match Pacs::new(&self.address, &interruptible()).find(&accession) {
                Ok(studies) => {
                    found.extend(studies.into_iter().map(|study| (accession.line, study)))
                }
                // A server that aborts or ignores one query three times does so with all of them.
                Err(error @ (DimseError::Broken | DimseError::Timeout(_))) if found.is_empty() => {
                    return Err(Failure::invalid(message!(
                        error,
                        "{error}; check that the PACS allows queries from the `calling` AE title",
                        "{error}；请确认 PACS 允许 `calling` 指定的 AE 名称进行查询"
                    )));
                }
                Err(error) => self.fail(accession.line, &error)?,
            }
        }
        Ok(found)
    }

    fn add(&mut self, line: usize, study: &Study, out: Option<&Path>) -> Result<(), Failure> {
        let retrieve = |out| Pacs::new(&self.address, &interruptible()).retrieve(study, out);
        let counts = match out.map(retrieve).transpose() {
            Ok(counts) => counts,
            Err(error) => return self.fail(line, &error),
        };
        let summary = match (counts, study.images) {
            (Some(counts), _) => describe(counts, self.console),
            (None, Some(images)) => self.console.count(images, IMAGES),
            (None, None) => self.console.text("found", "已找到").to_owned(),
        };
        note(&phrase!("line {line}: {summary}", "第 {line} 行：{summary}"), self.console);
        self.result.studies.push(StudyResult {
            line,
            folder: study.folder(),
            images: counts.map(|counts| counts.images).or(study.images),
            duplicates: counts.map(|counts| counts.duplicates),
            conflicts: counts.map(|counts| counts.conflicts),
        });
        Ok(())
    }

    fn fail(&mut self, line: usize, error: &DimseError) -> Result<(), Failure> {
        if error.is_fatal() {
            return Err(failure(error, &self.address));
        }
        let error = message!(error, "line {line}: {error}", "第 {line} 行：{error}");
        note(&error, self.console);
        let error = JsonError::new(&error, self.console.language());
        self.result.failed.push(FailedLine { line, error });
        Ok(())
    }

    fn verdict(&self) -> Result<(), Failure> {
        match self.result.failed.len() {
            0 => Ok(()),
            count => Err(Failure::refusal(message!(
                "pacs.incomplete",
                "{count} of the requested studies failed",
                "所请求的检查中有 {count} 项失败"
            ))),
        }
    }
}
