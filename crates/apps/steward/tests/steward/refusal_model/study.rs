//! A study whose increments, with notes, go to a recipient.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::hospital::{self, FINDINGS, Person};
use super::months::Export;
use super::{Keeper, People};
use crate::{Home, Said};

pub struct Study {
    home: Home,
    deliveries: u32,
    /// The people with a note in the hospital's folder.
    with_notes: People,
    /// The pseudonyms that the recipient holds.
    held: BTreeMap<String, Person>,
}

impl Keeper for Study {
    const SEES_EXPORT: bool = true;

    fn new(first: &Export) -> Study {
        let (with_notes, held) = Default::default();
        let mut study = Study { home: Home::new(), deliveries: 0, with_notes, held };
        hospital::export(&study.home, first, true);
        study.ok(&format!("review raw {SOURCE} --by Lin --confirm all"));
        assert!(study.deliver(first, None, &People::new()));
        study
    }

    fn deliver(&mut self, export: &Export, list: Option<&str>, refusers: &People) -> bool {
        // A study stops on an export that has lost its zeros, whether or not anybody has withdrawn.
        hospital::export(&self.home, &Export { drops_zeros: false, ..export.clone() }, true);
        self.with_notes.extend(&export.rows);
        self.home.write("list.txt", list.unwrap_or_default());
        let withdrawn = if list.is_some() { "--withdrawn list.txt" } else { "" };
        let out = format!("out-{}", self.deliveries);
        let said = self.run(&format!(
            "deid raw {SOURCE} {STUDY} --exports increments --out {out} {withdrawn}"
        ));
        if said.code != Some(0) {
            assert!(said.stderr.contains("withdrawals holds"), "{}", said.all());
            assert!(!self.home.path(&out).exists());
            return false;
        }
        self.deliveries += 1;

        let table = self.home.text(&format!("{out}/patients.csv"));
        assert_eq!(hospital::with_results_in(&table), &export.rows - refusers, "rows");
        let notes = notes(&self.home.path(&out));
        let with_notes = (0..FINDINGS.len()).filter(|person| notes.contains(FINDINGS[*person]));
        assert_eq!(People::from_iter(with_notes), &self.with_notes - refusers, "notes");
        self.check_deletions(refusers);

        for row in table.lines().skip(1) {
            let pseudonym = row.split(',').next().unwrap().to_owned();
            self.held.insert(pseudonym, *hospital::with_results_in(row).first().unwrap());
        }
        true
    }
}

impl Study {
    fn check_deletions(&mut self, refusers: &People) {
        let due = self.held.extract_if(.., |_, person| refusers.contains(person));
        let due: BTreeSet<String> = due.map(|(pseudonym, _)| pseudonym).collect();
        let history = medveil_run::StudyHistory::read(&self.home.path("k.key"), "heart");
        let last = history.unwrap().unwrap().deliveries.pop().unwrap();
        // A run that only repeats the last delivery takes its place, with the same deletions.
        if last.number < self.deliveries {
            self.deliveries = last.number;
            std::fs::remove_dir_all(self.home.path(&format!("out-{}", last.number))).unwrap();
            assert!(due.is_empty(), "deletions");
        } else {
            assert_eq!(BTreeSet::from_iter(last.deletions), due, "deletions");
        }
    }

    fn run(&self, line: &str) -> Said {
        self.home.run(&Vec::from_iter(line.split_whitespace()))
    }

    fn ok(&self, line: &str) -> Said {
        self.home.ok(&Vec::from_iter(line.split_whitespace()))
    }
}

/// All notes in a folder, one after the other.
fn notes(folder: &Path) -> String {
    let read = |name: String| match folder.join(&name) {
        path if path.is_dir() => notes(&path),
        path if name.ends_with(".txt") => std::fs::read_to_string(path).unwrap(),
        _ => String::new(),
    };
    crate::names(folder).into_iter().map(read).collect()
}

const SOURCE: &str = "--plan hipaa-limited-data-set --schema dictionary.toml";
const STUDY: &str = "--key k.key --study heart";
