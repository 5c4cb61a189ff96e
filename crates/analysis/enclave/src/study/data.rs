//! The life of the data: deliveries and destruction.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead};
use std::num::NonZeroU16;

use medveil_deid_core::refusers::patient_key;
use medveil_dummy::{PatientFinder, Profile};
use medveil_persons::register::{Patient, PatientKey, Register};
use medveil_words::Language;
use sha2::{Digest, Sha256};

use super::changes::Contents;
use super::store::DeliveryFiles;
use super::{Overview, State, Status, Study, today};
use crate::evidence::{self, Contribution, Delivery, Flow, Statement};
use crate::key::random;
use crate::typing::{TypedTables, changed_columns};
use crate::{EnclaveError, Files, Link, Notation, Result, Source, Table, csv};

/// Tables without direct identifiers, and with pseudonyms for keys.
pub struct Extract<'a> {
    pub tables: Vec<Table>,
    pub source: &'a dyn Source,
    pub notation: Notation,
    /// In a consortium, how the patients have come together. The study counts any others itself.
    pub flow: Option<Flow>,
    /// The number under which each patient's records are filed, with their pseudonym.
    pub patients: Vec<[String; 2]>,
    /// The study's [register](Study::register), with the numbers of this export.
    pub register: Register,
    /// See [`Delivery::inexact`].
    pub inexact: Vec<String>,
    /// See [`Delivery::releases`].
    pub releases: BTreeMap<String, u64>,
}

/// The result of a load.
pub struct Loaded {
    pub delivery: Delivery,
    /// The columns that are gone, or have another type. If there are any, queued scripts stop.
    pub changed: Vec<String>,
}

/// A patient of the stored tables.
pub(super) struct RosterEntry {
    pub(super) key: PatientKey,
    pub(super) pseudonym: String,
    /// It is empty in a roster of version 1.
    pub(super) number: String,
    /// These let the steward recognise whom a withdrawal has found. Unknown facts are empty.
    pub(super) name: String,
    pub(super) birth: String,
}

pub(super) struct DummyTables(pub(super) Files);

impl Study {
    /// Replaces the data, without the patients who have withdrawn. Dummy tables are made, and
    /// `epsilon` is spent, only if the columns are new or it is larger than before.
    pub fn load(&self, extract: Extract<'_>, epsilon: NonZeroU16) -> Result<Loaded> {
        let Extract { tables, source, notation, flow, patients, mut register, inexact, releases } =
            extract;
        self.update(|state| {
            if state.overview.destroyed.is_some() {
                return Err(EnclaveError::Destroyed);
            }
            let source = &TypedTables::new(tables, source, &notation, &state.tables)?;
            let is_new = state.tables != source.tables || epsilon.get() > state.epsilon;

            // A queued script was tried on the columns as they were.
            let changed = changed_columns(&state.tables, &source.tables);
            if !changed.is_empty() {
                state.move_runs(&[Status::Waiting], Status::Stopped);
            }
            state.tables.clone_from(&source.tables);
            let described = register.roster.take().unwrap_or_default();
            let entry = |[number, pseudonym]: [String; 2]| {
                let key = patient_key(&number);
                let Patient { name, birth, .. } = described.get(&key).cloned().unwrap_or_default();
                RosterEntry { key, pseudonym, number, name, birth }
            };
            let roster: Vec<RosterEntry> = patients.into_iter().map(entry).collect();
            self.adopt_withdrawals(state, &mut register, &roster);
            self.deliver(state, source, (&roster, &register), inexact, releases)?;
            if let Some(flow) = flow {
                state.deliveries.last_mut().expect("it has just been added").flow =
                    Some(flow.rounded());
            }
            self.write_register(state, register)?;
            if is_new {
                self.make_dummy_tables(state, epsilon)?;
            }
            Ok(Loaded { delivery: state.latest_delivery().clone(), changed })
        })
    }

    /// The tables that the researchers know, from the last load.
    pub fn tables(&self) -> Result<Vec<Table>> {
        Ok(self.state()?.tables)
    }

    /// The delivery whose tables are stored.
    pub fn delivery(&self) -> Result<Option<Delivery>> {
        let state = self.state()?;
        Ok(state.data_key.map(|_| state.latest_delivery().clone()))
    }

    /// Deletes the tables and every unreleased output. Queued scripts wait for the next load.
    pub fn discard(&self) -> Result<()> {
        self.update(|state| {
            state.data_key = None;
            state.move_runs(&[Status::Running, Status::Held], Status::Stopped);
            Ok(())
        })?;

        // The sandbox has a working copy until it has stopped.
        self.lock(super::runner::LOCK).map(drop)
    }

    /// Ends the study, and returns the certificate. Released results stay.
    pub fn destroy(&self, language: Language) -> Result<Files> {
        let statement = self.update(|state| {
            state.data_key = None;
            state.unchecked_withdrawals.clear();
            state.register = None;
            state.contents.clear();
            state.move_runs(&[Status::Waiting, Status::Running, Status::Held], Status::Stopped);
            let destroyed = state.overview.destroyed.get_or_insert_with(today).clone();
            Ok(Statement {
                study: state.overview.name.clone(),
                purpose: state.overview.purpose.clone(),
                deliveries: state.deliveries.clone(),
                run: None,
                destroyed,
            })
        })?;

        // Nothing is certified while a sandbox still has its working copy.
        self.lock(super::runner::LOCK)?;
        evidence::seal(statement, Files::new(), &self.key, language)
    }

    pub(super) fn dummy_tables(&self, state: &State) -> Result<DummyTables> {
        state.check_open()?;
        self.kept("dummy", state.overview.dummy_editions).map(DummyTables)
    }

    fn make_dummy_tables(&self, state: &mut State, epsilon: NonZeroU16) -> Result<()> {
        let profile = Profile::measure(&state.tables, &self.data(state)?, epsilon, random()?)?;
        state.epsilon = epsilon.get();
        state.hidden_percentages = profile.hidden_percentages();
        state.inventions = profile.inventions();
        let overview = &mut state.overview;
        overview.dummy_editions += 1;
        overview.epsilon_spent += u32::from(epsilon.get());
        overview.threshold = profile.threshold();
        self.keep("dummy", overview.dummy_editions, &profile.generate(DUMMY_PATIENTS, random()?))
    }

    /// Encrypts the next delivery under a new key. Returns the number of patients left out.
    pub(super) fn deliver(
        &self,
        state: &mut State,
        source: &dyn Source,
        (roster, register): (&[RosterEntry], &Register),
        inexact: Vec<String>,
        releases: BTreeMap<String, u64>,
    ) -> Result<usize> {
        let (number, key) = (state.deliveries.len() + 1, random()?);
        let files = self.delivery_files(number, key);

        let refusers: BTreeSet<_> = register.withdrawals.withdrawn().map(|(key, _)| key).collect();
        let (mut file, mut withdrawn) = (files.create(ROSTER)?, BTreeSet::new());
        for RosterEntry { key, pseudonym, number, name, birth } in roster {
            if refusers.contains(key) {
                withdrawn.insert(pseudonym.as_str());
            } else {
                let facts = [number, name, birth].map(|fact| fact.replace(['\r', '\n', '\t'], " "));
                file.append(format!("{key:016x} {pseudonym} {}\n", facts.join("\t")).as_bytes())?;
            }
        }
        file.finish()?;

        let mut finder = PatientFinder::new(&state.tables, |it: &str| withdrawn.contains(it));
        let (mut tables, mut removed) = (BTreeMap::new(), BTreeSet::new());
        let keys = roster.iter().map(|entry| (entry.pseudonym.as_str(), entry.key)).collect();
        let mut contents = Contents::default();
        for table in &state.tables {
            let digest = copy_rows(table, source, &files, |row| {
                let Some(patient) = finder.find(table, row) else {
                    contents.add_row(table, row, &keys);
                    return true;
                };
                removed.insert(patient);
                false
            })?;
            // Without a secret in it, a short table could be guessed from its digest.
            let has_secret = table.link != Link::Reference;
            let digest = if has_secret { digest } else { self.key.tag("list", &digest) };
            tables.insert(table.file.clone(), digest);
        }

        let staying = roster.iter().filter(|entry| !withdrawn.contains(entry.pseudonym.as_str()));
        let patients = BTreeSet::from_iter(staying.map(|entry| &entry.pseudonym)).len() as u64;
        let own =
            Contribution { name: None, patients, withdrawn: refusers.len() as u64, left_out: None };
        let flow = Flow { hospitals: vec![own], shared: None, persons: patients };
        state.deliveries.push(Delivery {
            flow: (patients > 0).then(|| flow.rounded()),
            number: number as u32,
            day: today(),
            tables,
            inexact,
            releases,
        });
        state.contents.insert(number as u32, contents);
        state.data_key = Some(key);
        state.move_runs(&[Status::Running, Status::Held], Status::Stopped);
        Ok(removed.len())
    }
}

impl State {
    /// Scripts can be tried and queued between two deliveries too.
    pub(super) fn check_open(&self) -> Result<()> {
        match self.overview {
            Overview { destroyed: Some(_), .. } => Err(EnclaveError::Destroyed),
            Overview { dummy_editions: 0, project: Some(_), .. } => Err(EnclaveError::Preparing),
            Overview { dummy_editions: 0, .. } => Err(EnclaveError::NoData),
            _ => Ok(()),
        }
    }

    pub(super) fn latest_delivery(&self) -> &Delivery {
        self.deliveries.last().expect("a study with data has a delivery")
    }
}

impl Source for DummyTables {
    fn open(&self, file: &str) -> io::Result<Box<dyn BufRead + '_>> {
        Ok(Box::new(self.0.get(file).ok_or(io::ErrorKind::NotFound)?.as_bytes()))
    }
}

/// Encrypts the rows that stay, and returns the SHA-256 of their plain text.
fn copy_rows(
    table: &Table,
    source: &dyn Source,
    target: &DeliveryFiles,
    mut stays: impl FnMut(&[String]) -> bool,
) -> io::Result<String> {
    let (mut file, mut text) = (target.create(&table.file)?, String::new());
    csv::write_row(&mut text, &table.header());
    file.append(text.as_bytes())?;
    let mut digest = Sha256::new_with_prefix(&text);
    table.for_each_row(source, |row| {
        text.clear();
        if stays(row) {
            csv::write_row(&mut text, row);
        }
        digest.update(&text);
        file.append(text.as_bytes())
    })?;
    file.finish()?;
    Ok(hex::encode(digest.finalize()))
}

pub(super) fn read_roster(data: &DeliveryFiles) -> io::Result<Vec<RosterEntry>> {
    let parse = |line: &str| {
        let mut fields = line.splitn(3, ' ');
        let (key, pseudonym) = (read_key(fields.next()?)?, fields.next()?.to_owned());
        let mut facts = fields.next().unwrap_or_default().split('\t');
        let [number, name, birth] = [(); 3].map(|()| facts.next().unwrap_or_default().to_owned());
        Some(RosterEntry { key, pseudonym, number, name, birth })
    };
    let read = |line: io::Result<String>| Ok(parse(&line?).ok_or(io::ErrorKind::InvalidData)?);
    data.open(ROSTER)?.lines().map(read).collect()
}

pub(super) fn read_key(hexadecimal: &str) -> Option<PatientKey> {
    PatientKey::from_str_radix(hexadecimal.get(..16)?, 16).ok()
}

/// No table has an absolute path, and only tables enter the sandbox.
const ROSTER: &str = "/roster";
const DUMMY_PATIENTS: usize = 1_000;
