//! The files of a visitor, and what was decided about them.

use std::{
    ffi::OsString,
    fs, io,
    path::PathBuf,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use medveil_deid::code::calendar::Order;
use medveil_deid::table::{Encoding, Hints};
use medveil_errors::message;
use serde_json::Value;
use tempfile::TempDir;

use super::{
    backend::{Backend, Input},
    job::Job,
    publication::Publication,
    release::{Basis, Release},
    tools::Failed,
};
use crate::plan::{
    Plan,
    trial::{Rows, Trial},
};

/// A piece of work: some files, on their way to a release. Its folder goes with it.
pub(super) struct Work {
    pub(super) id: u64,
    /// The files or the folder, as people know them.
    pub(super) names: Vec<String>,
    pub(super) bytes: u64,
    /// The paths that are passed to commands.
    pub(super) inputs: Vec<PathBuf>,
    folder: Folder,
    choices: Mutex<Choices>,
}

/// A folder that only this user can read, and that is removed when nobody needs it.
#[derive(Clone)]
pub(super) struct Folder {
    directory: Arc<TempDir>,
    release: Arc<Mutex<()>>,
}

/// The beginning of the names of such folders.
pub(crate) const PRIVATE: &str = "medveil-desk-";

impl Folder {
    pub(super) fn new() -> io::Result<Self> {
        let mut builder = tempfile::Builder::new();
        builder.prefix(PRIVATE);
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt as _;
            builder.permissions(fs::Permissions::from_mode(0o700));
        }
        let folder = Self { directory: Arc::new(builder.tempdir()?), release: Arc::default() };
        fs::create_dir(folder.inputs())?;
        fs::create_dir(folder.aside())?;
        Ok(folder)
    }

    /// Waits until no other release is being written here.
    pub(super) fn lock(&self) -> MutexGuard<'_, ()> {
        self.release.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Where copies of files are. Commands run here, so that messages name files without a path.
    pub(super) fn inputs(&self) -> PathBuf {
        self.directory.path().join("in")
    }

    /// Where the pages put all else: plans, samples, releases.
    pub(super) fn aside(&self) -> PathBuf {
        self.directory.path().join("out")
    }
}

/// A table, by its number, and the text of the plan that was tried on it.
pub(super) type Tried = (usize, String);

/// The visitor's choices, and their results.
#[derive(Default)]
pub(super) struct Choices {
    pub(super) reading: Reading,
    /// The output of `scan`.
    pub(super) scan: Option<Arc<Job<Value>>>,
    pub(super) plan: Option<Plan>,
    /// The first rows of a table, by the table's number.
    pub(super) rows: Option<(usize, Arc<Job<Rows>>)>,
    /// The plan on these rows, by the plan's text.
    pub(super) trial: Option<(Tried, Arc<Job<Trial>>)>,
    pub(super) release: Option<(Basis, Arc<Job<Release>>)>,
    pub(super) publication: Option<Arc<Publication>>,
}

impl Work {
    pub(super) fn new(
        id: u64,
        names: Vec<String>,
        bytes: u64,
        inputs: Vec<PathBuf>,
        folder: Folder,
    ) -> Self {
        Self { id, names, bytes, inputs, folder, choices: Mutex::default() }
    }

    pub(super) fn folder(&self) -> &Folder {
        &self.folder
    }

    pub(super) fn input(&self, reading: &Reading) -> Input {
        Input {
            owner: self.folder.clone(),
            base: self.folder.inputs(),
            paths: self.inputs.clone(),
            reading: reading.clone(),
        }
    }

    /// Reads or changes what was decided.
    pub(super) fn choices<T>(&self, change: impl FnOnce(&mut Choices) -> T) -> T {
        change(&mut self.choices.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// The job that reads what is in the files. It begins with the first call.
    pub(super) fn scan(&self, backend: &Backend) -> Arc<Job<Value>> {
        self.choices(|choices| {
            let (backend, input) = (backend.clone(), self.input(&choices.reading));
            let start = || Arc::new(Job::start(async move { backend.scan(input).await }));
            Arc::clone(choices.scan.get_or_insert_with(start))
        })
    }

    /// Ends all jobs and forgets what they found.
    pub(super) fn stop(&self) {
        self.choices(|choices| {
            let Choices { reading, plan, .. } = std::mem::take(choices);
            *choices = Choices { reading, plan, ..Choices::default() };
        });
    }
}

/// How text files are read, where the person knows better than the program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Reading {
    pub(super) encoding: String,
    pub(super) skip_rows: String,
    pub(super) no_header: bool,
    pub(super) date_order: String,
}

impl Reading {
    pub(super) fn hints(&self) -> Result<Hints, Failed> {
        let invalid = |value: &str| {
            Failed::coded(message!(
                "usage.invalid",
                "invalid setting `{value}`",
                "设置 `{value}` 无效"
            ))
        };
        let encoding = match self.encoding.as_str() {
            "" => None,
            name => Some(Encoding::from_label(name).ok_or_else(|| invalid(name))?),
        };
        let skip_rows = match self.skip_rows.as_str() {
            "" => None,
            rows => Some(rows.parse().map_err(|_| invalid(rows))?),
        };
        let dates = match self.date_order.as_str() {
            "" => Order::Undeclared,
            "day-first" => Order::DayFirst,
            "month-first" => Order::MonthFirst,
            "year-first" => Order::YearFirst,
            other => return Err(invalid(other)),
        };
        Ok(Hints {
            encoding,
            skip_rows,
            dates,
            header: self.no_header.then_some(false),
            ..Hints::default()
        })
    }

    /// The arguments for a command that reads the files.
    pub(super) fn arguments(&self) -> Vec<OsString> {
        let mut arguments = Vec::new();
        let named = [
            ("--encoding", &self.encoding),
            ("--skip-rows", &self.skip_rows),
            ("--date-order", &self.date_order),
        ];
        for (name, value) in named.into_iter().filter(|(_, value)| !value.is_empty()) {
            // With `=`, a value that begins with `-` is no option.
            arguments.push(format!("{name}={value}").into());
        }
        if self.no_header {
            arguments.push("--no-header".into());
        }
        arguments
    }
}

/// Reads what a command has printed.
pub(super) fn json(printed: &str) -> Result<Value, Failed> {
    serde_json::from_str(printed).map_err(Failed::new)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(unix)]
    #[test]
    fn only_the_user_can_read_the_folder_and_it_goes_with_the_work() {
        use std::os::unix::fs::PermissionsExt as _;
        let folder = Folder::new().unwrap();
        let path = folder.directory.path().to_owned();
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o700);
        drop(Work::new(1, Vec::new(), 0, Vec::new(), folder));
        assert!(!path.exists());
    }

    #[test]
    fn settings_cannot_become_options() {
        let reading = Reading { encoding: "--out".to_owned(), ..Reading::default() };
        assert_eq!(reading.arguments(), [OsString::from("--encoding=--out")]);
    }
}
