//! Tests of mappings on small sources.

#![allow(clippy::unwrap_used, reason = "these are tests")]

mod balance;
mod built_in;
mod codes;
mod conventions;
mod entries;
mod periods;
mod rules;
mod typed_cells;
mod withdrawals;

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::job::Job;
use medveil_omop::{Binding, Mapped, Mapping};
use medveil_scratch::Storage;

/// The rule for the two patients that every [`Hospital`] has.
const PERSONS: &str = "version = 1
    person = [{ from = 'people', person = 'id', sex = 'sex', birth = 'born' }]\n";

/// A folder with a source in `data`.
struct Hospital(tempfile::TempDir);

impl Hospital {
    fn empty() -> Hospital {
        Hospital(tempfile::tempdir().unwrap())
    }

    fn new() -> Hospital {
        Hospital::empty()
            .file("data/people.csv", "id,sex,born\nA1,男,1960-02-03\nA2,F,1971-11-30\n")
    }

    fn file(self, name: &str, text: &str) -> Hospital {
        std::fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        std::fs::write(self.path(name), text).unwrap();
        self
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn mapping(&self, text: &str) -> Result<Mapping, String> {
        std::fs::write(self.path("mapping.toml"), text).unwrap();
        let _ = std::fs::remove_dir_all(self.path("out"));
        std::fs::create_dir(self.path("out")).unwrap();
        Mapping::load(self.path("mapping.toml").to_str().unwrap())
            .map_err(|error| error.to_string())
    }

    fn mapped(&self, text: &str) -> Result<Mapped, String> {
        medveil_omop::map(
            &[self.path("data")],
            &self.mapping(text)?,
            &self.path("out"),
            &Storage::Plain,
            &job(),
        )
        .map_err(|error| error.to_string())
    }

    /// Maps the source, and returns its coverage and its balance as text.
    fn map_by(&self, text: &str) -> Result<String, String> {
        let Mapped { coverage, balance, .. } = self.mapped(text)?;
        Ok(coverage.lines().iter().chain(&balance.lines()).map(|it| format!("{it}\n")).collect())
    }

    fn binding(&self) -> Binding {
        Binding::parse(&Binding::text_in(&self.path("out")).unwrap().unwrap()).unwrap()
    }

    /// The rows of a file, with only these columns.
    fn columns(&self, file: &str, names: &str) -> Vec<String> {
        let text = std::fs::read_to_string(self.path(file)).unwrap();
        let mut rows = text.lines().map(|line| Vec::from_iter(line.split(',')));
        let header = rows.next().unwrap();
        let position = |name| header.iter().position(|own| *own == name).unwrap();
        rows.map(|row| Vec::from_iter(names.split(' ').map(|it| row[position(it)])).join(","))
            .collect()
    }

    fn map(&self, rules: &str) -> Result<String, String> {
        self.map_by(&format!("{PERSONS}{rules}"))
    }

    /// The rows of a file in `out`, without its header.
    fn rows(&self, table: &str) -> Vec<String> {
        let text = std::fs::read_to_string(self.path(&format!("out/{table}.csv"))).unwrap();
        text.lines().skip(1).map(str::to_owned).collect()
    }
}

fn job() -> Job<'static> {
    static NEVER: AtomicBool = AtomicBool::new(false);
    Job {
        threads: NonZeroUsize::MIN,
        memory: 8 << 20,
        max_record: 1 << 20,
        hints: Hints::default(),
        cancelled: &NEVER,
        progress: &|_| (),
    }
}
