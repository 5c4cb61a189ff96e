//! The operations behind the pages. Their results have the form of the commands' `--json` output.

mod commands;
mod library;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use medveil_errors::Coded;
use medveil_words::Language;
use serde_json::Value;

pub(crate) use self::library::CancelOnDrop;
use crate::tools::{Failed, Tools};
use crate::work::{Folder, Reading};

#[derive(Clone)]
pub(crate) struct Backend {
    /// Runs the consortium's commands, which the desk does not link.
    pub(crate) tools: Arc<dyn Tools>,
    /// Whether the library does the local work. Callers of [`serve`](crate::serve) expect their
    /// `tools` to do it.
    pub(crate) in_process: bool,
}

/// Files to read.
pub(crate) struct Input {
    /// Keeps the private folder until the operation has ended, so that its removal is complete.
    pub(crate) owner: Folder,
    /// The base of relative paths. Messages leave it out.
    pub(crate) base: PathBuf,
    pub(crate) paths: Vec<PathBuf>,
    pub(crate) reading: Reading,
}

/// The options of a de-identification run.
#[derive(Default)]
pub(crate) struct Deid {
    pub(crate) plan: PathBuf,
    pub(crate) out: PathBuf,
    pub(crate) key: Option<PathBuf>,
    pub(crate) study: Option<String>,
    pub(crate) schema: Option<PathBuf>,
    pub(crate) earlier: Vec<PathBuf>,
    /// The language of the reports that are written beside `out`. A trial has none.
    pub(crate) reports: Option<Language>,
}

const STEWARD_REPORT: &str = "steward.html";
const REFUSED_REPORT: &str = "refused.html";

impl Backend {
    pub(crate) async fn scan(&self, input: Input) -> Result<Value, Failed> {
        if !self.in_process {
            return commands::scan(&*self.tools, input).await;
        }
        library::spawn(move |cancelled| library::scan(&input, cancelled)).await
    }

    pub(crate) async fn deidentify(&self, input: Input, deid: Deid) -> Result<Value, Failed> {
        if !self.in_process {
            return commands::deidentify(&*self.tools, input, deid).await;
        }
        library::spawn(move |cancelled| library::deidentify(&input, deid, cancelled)).await
    }

    /// Checks `release` in this folder against its receipt. A mismatch is a failure.
    pub(crate) async fn verify(&self, folder: &Path) -> Result<Value, Failed> {
        if !self.in_process {
            return commands::verify(&*self.tools, folder).await;
        }
        let receipt = folder.join("release/receipt.json");
        library::spawn(move |cancelled| library::verify(&receipt, cancelled)).await
    }

    /// Checks `plan.toml` in this folder.
    pub(crate) async fn check_plan(&self, folder: &Path) -> Result<(), Failed> {
        if !self.in_process {
            return commands::check_plan(&*self.tools, folder).await;
        }
        let file = folder.join("plan.toml");
        library::spawn(move |_| library::check_plan(&file)).await
    }

    /// Creates a key file, unless it exists.
    pub(crate) async fn ensure_key(&self, folder: &Path, key: &Path) -> Result<(), Failed> {
        let key = folder.join(key);
        if key.exists() {
            return Ok(());
        }
        let created = if self.in_process {
            library::new_key(&key).map_err(|error| Failed::coded(error.located(key.display())))
        } else {
            commands::new_key(&*self.tools, folder, &key).await
        };
        // Another job may have been faster.
        created.or_else(|failed| key.exists().then_some(()).ok_or(failed))
    }
}
