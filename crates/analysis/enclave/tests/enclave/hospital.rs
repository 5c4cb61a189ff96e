//! An invented hospital, and a study on it.

use std::fmt::Write;
use std::io::{self, BufRead};
use std::path::{Path, PathBuf};

use chrono::{Days, NaiveDate};
use foldhash::HashMap;
use medveil_deid_core::study::{Prf, Suite};
use medveil_enclave::library::History;
use medveil_enclave::{
    Column, Decision, Extract, Files, Link, Member, Notation, Role, Script, Source, Study, Table,
    Values,
};
use medveil_errors::Coded;
use medveil_words::Language;
use sha2::{Digest, Sha256};
use tempfile::TempDir;

pub const PATIENTS: u64 = 600;

/// Patients, their visits, and results that name only a visit. Nine patients have many visits for
/// `kuru`.
pub struct Hospital(pub Files);

impl Hospital {
    pub fn new() -> Self {
        let [mut patients, mut visits, mut labs] = tables().map(|it| it.header().join(",") + "\n");
        for n in 0..PATIENTS {
            let (id, sex) = (pseudonym(n), if n.is_multiple_of(2) { "F" } else { "M" });
            let weight =
                if n % 3 == 2 { "NA".into() } else { format!("{}.{}0", 50 + n % 41, n % 7) };
            writeln!(patients, "{id},{sex},{},{weight}", day(1950, n * 13)).unwrap();
            for k in 0..if n < 9 { 40 } else { 2 } {
                let visit = pseudonym(1000 * (k + 1) + n);
                let [came, left] = [0, 1 + n % 3].map(|stay| day(2020, n + k * 9 + stay));
                let [came, left] = [came, left].map(|day| day.format("%d/%m/%Y"));
                let disease = if n < 9 { "kuru" } else { ["asthma", "gout"][k as usize] };
                writeln!(visits, "{visit},{id},{left},{came},{disease},{}", 900 + 7 * n + k)
                    .unwrap();
                writeln!(labs, "{visit},sodium,{}\n{visit},glucose,5.{n}1", 130 + n % 20).unwrap();
            }
        }
        Self(tables().map(|it| it.file).into_iter().zip([patients, visits, labs]).collect())
    }
}

impl Source for Hospital {
    fn open(&self, file: &str) -> io::Result<Box<dyn BufRead + '_>> {
        Ok(Box::new(self.0[file].as_bytes()))
    }
}

pub fn tables() -> [Table; 3] {
    use Values::{BirthDate, Category, Date, Number};
    let patients = [("sex", Category), ("born", BirthDate), ("weight", Number)];
    let visits = [("left", Date), ("came", Date), ("disease", Category), ("cost", Number)];
    let labs = [("test", Category), ("result", Number)];
    [
        table("patient", Link::Patient(0), &["patient"], &patients),
        table("visit", Link::Patient(1), &["visit", "patient"], &visits),
        Table { item: Some(1), ..table("lab", Link::Through(0), &["visit"], &labs) },
    ]
}

fn table(name: &str, link: Link, keys: &[&str], variables: &[(&str, Values)]) -> Table {
    let keys = keys.iter().map(|key| (*key, Values::Pseudonym));
    let columns = keys.chain(variables.iter().copied()).map(|(column, values)| Column {
        name: column.into(),
        values,
        key: values.is_pseudonym().then(|| column.into()),
        is_primary: column == name,
        ..Column::default()
    });
    let file = format!("{name}s.csv");
    Table { file, link, columns: columns.collect(), item: None, time_zone: None }
}

pub fn pseudonym(number: u64) -> String {
    hex::encode_upper(&Sha256::digest(number.to_le_bytes())[..8])
}

fn day(year: i32, days: u64) -> NaiveDate {
    NaiveDate::from_yo_opt(year, 1).unwrap() + Days::new(days)
}

/// A loaded study with an author and two reviewers.
pub struct Host {
    pub study: Study,
    pub author: Member,
    pub reviewers: [Member; 2],
    folder: TempDir,
}

impl Host {
    pub fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let study = Study::create(&folder.path().join("study"), "Gout", "Its costs").unwrap();
        let [author, reviewers @ ..] =
            [("Ada", Role::Researcher), ("Bo", Role::Reviewer), ("Cy", Role::Reviewer)]
                .map(|(name, role)| study.sign_in(&study.invite(name, role).unwrap()).unwrap());
        let host = Self { study, author, reviewers, folder };
        host.load();
        host
    }

    /// Loads the hospital, and returns the digests of the stored tables.
    pub fn load(&self) -> Files {
        let patients = (0..PATIENTS).map(|n| [format!("MRN{n}"), pseudonym(n)]).collect();
        let (register, _lock) = self.study.register().unwrap();
        let (tables, source) = (tables().into(), &Hospital::new());
        let extract = Extract {
            tables,
            source,
            notation: Notation::default(),
            flow: None,
            patients,
            register,
            inexact: Vec::new(),
            releases: [].into(),
        };
        self.study.load(extract, 10.try_into().unwrap()).unwrap().delivery.tables
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub fn submit(&self, name: &str, code: &str) -> u32 {
        let script = Script::new(vec![(name.into(), code.into())]).unwrap();
        self.study.submit(&self.author, "Test", script, Language::En, &false.into()).unwrap().number
    }

    /// Takes a script as far as its review.
    pub fn run(&self, name: &str, code: &str) -> u32 {
        let number = self.submit(name, code);
        let run = self.study.run_next(&false.into()).unwrap();
        let trial = self.study.submission(number).unwrap();
        assert!(run.is_some(), "{}{:?}", trial.log, trial.faults);
        number
    }
}

pub fn approve(files: &[&str]) -> Decision {
    Decision::Approve(files.iter().map(|file| (*file).to_owned()).collect())
}

/// The code of the error, or `ok`.
pub fn code<T>(result: Result<T, impl Coded>) -> &'static str {
    result.err().map_or("ok", |error| error.to_message().code())
}

pub fn write(folder: &Path, files: &Files) {
    for (path, text) in files {
        std::fs::create_dir_all(folder.join(path).parent().unwrap()).unwrap();
        std::fs::write(folder.join(path), text).unwrap();
    }
}

/// A history without any table.
pub fn history(folder: &Path) -> History {
    let key = Prf::new(Suite::International, &[1; 32]);
    History {
        folder: folder.join("run"),
        released: folder.join("released"),
        key,
        numbers: HashMap::default(),
    }
}
