//! Shows an auditor the decisions about some records, and nothing about the others.
//!
//! The owner gives each entry with its salt and its path in the [tree](crate::tree). It may leave
//! out any entry but the run's, and then only loses an excuse.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::merkle::{self, Hash};
use medveil_deid_core::study::{Study, Suite};

use crate::decision::{Decision, FileDecisions, RecordDecisions, RunDecisions};
use crate::entry::{Entry, EntryRef, Salt};
use crate::stored::{Decisions, DecisionsError};
use crate::tree::{self, EndedFile, EntryTree, FILE_HEIGHT, RECORD_HEIGHT};

/// Some entries of a run with their proofs, as the owner states them.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Opening {
    root: Hash,
    run: Section<RunDecisions>,
    files: BTreeMap<String, Section<FileDecisions>>,
}

/// An [`Opening`] whose entries are all in the tree of its root.
pub struct Disclosed(Opening);

/// The entry of a file or of the run, with those of the opened records.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Section<T> {
    decisions: T,
    salt: Salt,
    records_root: Hash,
    path: Vec<Hash>,
    records: Vec<OpenedRecord>,
}

#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct OpenedRecord {
    entry: RecordDecisions,
    salt: Salt,
    path: Vec<Hash>,
}

impl Opening {
    /// Opens the run's entry, and the entries about the `wanted` records of each file. It reads all
    /// decisions once, and holds only these.
    pub fn new(
        decisions: &Decisions,
        study: &Study,
        wanted: &BTreeMap<String, BTreeSet<u64>>,
    ) -> Result<Opening, DecisionsError> {
        let mut tree = EntryTree::new(study);
        let mut frames = decisions.frames()?;
        let mut path = String::new();
        let mut records = Vec::new();
        let mut files = BTreeMap::new();
        let mut run = None;
        while let Some(entry) = frames.next()? {
            match entry {
                Entry::Path(next) => {
                    path = next;
                    tree.begin(&path, wanted.get(&path).into_iter().flatten().copied());
                }
                Entry::Record(entry) => {
                    let salt = tree.add_record(entry.record, &frames.entry);
                    if wanted.get(&path).is_some_and(|wanted| wanted.contains(&entry.record)) {
                        records.push(OpenedRecord { entry, salt, path: Vec::new() });
                    }
                }
                Entry::File(file) => {
                    // An entry without content would only tell that other records have decisions.
                    let has_content = !records.is_empty() || file != FileDecisions::default();
                    let ended = tree.end(&frames.entry);
                    let section = Section::new(file, ended, std::mem::take(&mut records));
                    if has_content && wanted.contains_key(&path) {
                        files.insert(path.clone(), section);
                    }
                }
                Entry::Run(all) => {
                    run = Some(Section::new(all, tree.end(&frames.entry), Vec::new()));
                }
            }
        }

        // The paths above the files are known only after the last one.
        let names = files.keys().map(String::as_str).chain([""]);
        let (root, mut paths) = tree.finish(names.map(tree::file_position));
        let (root, mut run) = root.zip(run).ok_or(DecisionsError::Altered)?;
        run.path = paths.remove(&tree::file_position("")).unwrap_or_default();
        for (name, section) in &mut files {
            section.path = paths.remove(&tree::file_position(name)).unwrap_or_default();
        }
        Ok(Opening { root, run, files })
    }

    /// The root that it claims. The caller compares it with the one that was committed to.
    pub fn root(&self) -> &Hash {
        &self.root
    }

    /// # Errors
    /// An entry is not in the tree of the root.
    pub fn check(self, suite: Suite) -> Result<Disclosed, DecisionsError> {
        let run = self.run.root(suite, "", &EntryRef::Run(&self.run.decisions));
        let files = self.files.iter();
        let files =
            files.map(|(name, file)| file.root(suite, name, &EntryRef::File(&file.decisions)));
        let holds = files.chain([run]).all(|root| root == Some(self.root));
        if holds { Ok(Disclosed(self)) } else { Err(DecisionsError::Altered) }
    }
}

impl Disclosed {
    pub fn of_file(&self, path: &str) -> FileDecisions {
        self.0.files.get(path).map(|file| file.decisions.clone()).unwrap_or_default()
    }

    pub fn of_record(&self, path: &str, record: u64) -> &[Decision] {
        let records = self.0.files.get(path).map_or(&[][..], |file| &file.records);
        let found = records.binary_search_by_key(&record, |opened| opened.entry.record);
        found.map_or(&[], |at| &records[at].entry.decisions)
    }

    /// The decisions for the checker. Of those about records, they have the `chosen` ones.
    pub fn select(&self, chosen: impl Fn(&str, u64) -> bool) -> Result<Decisions, DecisionsError> {
        let mut entries = Vec::new();
        for (name, file) in &self.0.files {
            let records = file.records.iter().map(|opened| &opened.entry);
            let records = records.filter(|entry| chosen(name, entry.record));
            entries.push(EntryRef::Path(name));
            entries.extend(records.map(EntryRef::Record));
            entries.push(EntryRef::File(&file.decisions));
        }
        entries.extend([EntryRef::Path(""), EntryRef::Run(&self.0.run.decisions)]);
        Decisions::of_entries(&entries)
    }
}

impl<T> Section<T> {
    fn new(decisions: T, mut ended: EndedFile, mut records: Vec<OpenedRecord>) -> Self {
        for opened in &mut records {
            opened.path = ended.paths.remove(&opened.entry.record).unwrap_or_default();
        }
        let EndedFile { salt, records_root, .. } = ended;
        Section { decisions, salt, records_root, path: Vec::new(), records }
    }

    /// The root to which all its entries lead, if they lead to one.
    fn root(&self, suite: Suite, name: &str, own: &EntryRef<'_>) -> Option<Hash> {
        let key = tree::leaf_key(suite, name);
        if !self.records.is_sorted_by(|before, after| before.entry.record < after.entry.record) {
            return None;
        }
        for OpenedRecord { entry, salt, path } in &self.records {
            let leaf = tree::leaf(&key, salt, &borsh::to_vec(&EntryRef::Record(entry)).ok()?);
            let root = tree::root_above(suite, RECORD_HEIGHT, (entry.record, leaf), path)?;
            if root != self.records_root {
                return None;
            }
        }

        let leaf = tree::leaf(&key, &self.salt, &borsh::to_vec(own).ok()?);
        let node = merkle::node(suite, &self.records_root, &leaf);
        tree::root_above(suite, FILE_HEIGHT, (tree::file_position(name), node), &self.path)
    }
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::study::MasterKey;
    use medveil_scratch::SpillStore;

    use super::*;
    use crate::{Recorder, Withheld};

    const SUITE: Suite = Suite::International;

    fn named(record: u64) -> RecordDecisions {
        RecordDecisions { record, decisions: vec![Decision::ReleasedAs(format!("row {record}."))] }
    }

    /// Opens some records of `a.csv`, after a run that has decided about `records` in two files.
    fn open(suite: Suite, records: &[u64], wanted: &[u64]) -> Opening {
        let study = Study::new(&MasterKey::from_bytes([1; 32]), "study", suite, None);
        let recorder = Recorder::new(&study, SpillStore::temporary(1 << 20));
        for path in ["b.csv", "a.csv"] {
            recorder.add(path, &Vec::from_iter(records.iter().copied().map(named)));
            recorder.end_file(path, &FileDecisions::default());
        }
        let recorded = recorder.finish(RunDecisions::default()).unwrap();
        let mut file = Vec::new();
        recorded.write(&study, &mut file).unwrap();

        let decisions = Decisions::open(file.as_slice(), &study, &recorded.root).unwrap();
        let wanted = BTreeMap::from([("a.csv".to_owned(), wanted.iter().copied().collect())]);
        let opening = Opening::new(&decisions, &study, &wanted).unwrap();
        assert_eq!(*opening.root(), recorded.root);
        opening
    }

    fn opened_records(opening: &mut Opening) -> &mut Vec<OpenedRecord> {
        &mut opening.files.get_mut("a.csv").unwrap().records
    }

    #[test]
    fn wanted_entries_are_proven_wherever_they_lie_in_the_batches() {
        let last = (1 << RECORD_HEIGHT) - 1;
        let records =
            Vec::from_iter((0..700).filter(|record| record % 7 != 3).chain([9_000, last]));
        let wanted = [0, 3, 298, 299, 300, 597, 699, 8_999, 9_000, last];
        for suite in [SUITE, Suite::National] {
            let disclosed = open(suite, &records, &wanted).check(suite).unwrap();
            let decisions = disclosed.select(|_, record| record != 0).unwrap();
            let found = decisions.records("a.csv").unwrap().take_through(u64::MAX).unwrap();
            assert_eq!(found, [298, 299, 300, 597, 699, 9_000, last].map(named));
            assert_eq!(disclosed.of_record("a.csv", 0), named(0).decisions);
            assert_eq!(disclosed.of_record("a.csv", 3), []);
        }
    }

    #[test]
    fn an_opening_does_not_tell_whether_other_records_have_decisions() {
        let alone = borsh::to_vec(&open(SUITE, &[5], &[5])).unwrap();
        let among_others = borsh::to_vec(&open(SUITE, &[0, 4, 5, 6, 900], &[5])).unwrap();
        assert_eq!(alone.len(), among_others.len());
        let text = String::from_utf8_lossy(&among_others);
        assert!(text.matches("row ").count() == 1 && !text.contains("b.csv"));

        // No hash stands for an empty subtree in more than one place.
        let mut opening = open(SUITE, &[5], &[5]);
        let mut siblings = opened_records(&mut opening)[0].path.clone();
        siblings.extend(&opening.run.path);
        assert_eq!(BTreeSet::from_iter(&siblings).len(), RECORD_HEIGHT + FILE_HEIGHT);
        assert!(open(SUITE, &[4, 6], &[5]).files.is_empty());
    }

    #[test]
    fn an_entry_that_was_changed_moved_or_repeated_is_refused() {
        let cheats: [fn(&mut Opening); 6] = [
            |opening| opening.run.decisions.absent_patients = 9,
            |opening| opening.files.get_mut("a.csv").unwrap().decisions.recoded.push("age".into()),
            |opening| {
                let entry = &mut opened_records(opening)[0].entry;
                entry.decisions.push(Decision::Withheld(Withheld::Suppressed));
            },
            |opening| opened_records(opening)[0].entry.record = 4,
            |opening| opened_records(opening).extend_from_within(..),
            |opening| {
                let section = opening.files.remove("a.csv").unwrap();
                opening.files.insert("b.csv".into(), section);
            },
        ];
        for (number, cheat) in cheats.into_iter().enumerate() {
            let mut opening = open(SUITE, &[4, 5], &[5]);
            cheat(&mut opening);
            assert!(opening.check(SUITE).is_err(), "cheat {number}");
        }
    }

    #[test]
    fn a_second_entry_for_a_record_cannot_be_opened_from_another_position() {
        let study = Study::new(&MasterKey::from_bytes([1; 32]), "study", SUITE, None);
        let entry = named(5);
        let bytes = borsh::to_vec(&EntryRef::Record(&entry)).unwrap();
        let file = FileDecisions::default();
        let own = EntryRef::File(&file);
        for (position, is_proven) in [(5, true), (6, false)] {
            let mut tree = EntryTree::new(&study);
            tree.begin("a.csv", [position]);
            let salt = tree.add_record(position, &bytes);
            let mut ended = tree.end(&borsh::to_vec(&own).unwrap());
            let path = ended.paths.remove(&position).unwrap();
            let mut section = Section::new((), ended, Vec::new());
            section.records.push(OpenedRecord { entry: entry.clone(), salt, path });

            let (root, mut paths) = tree.finish([tree::file_position("a.csv")]);
            section.path = paths.pop_first().unwrap().1;
            assert_eq!(section.root(SUITE, "a.csv", &own) == root, is_proven);
        }
    }
}
