//! A real custodian on the real ledger, with the hospital's forms, wallets and backups.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use medveil_custodian::front_desk::{FrontDesk, PatientIndex};
use medveil_custodian::register::{Defaults, Fields, Import, Names, Recorder};
use medveil_custodian::*;
use medveil_deid_core::plan::Plan;
use medveil_ledger::action::{ConsentWithdraw, PatientEnrol, PatientReenrol};
use medveil_ledger::state::patient::RECOVERY_MS;
use medveil_ledger::vocabulary::{Effect, Provision, Purpose};
use medveil_ledger::{AccountId, ConsentId, DatasetId, Digest, Slug};
use medveil_protocol::front_desk::PaperForm;

use super::operations::{Form, Signed};
use super::reference::Person;
use super::sources::{FIRST, PLAN, Spelling, System};
use super::statistics::Statistic;
use super::wallets::Wallet;
use crate::common::key;
use crate::scene::{DAY_MS, permit, set, wallet};
use crate::world::{HOSPITAL, Hook, Keeper, World};

pub const YEAR_MS: u64 = 365 * DAY_MS;

/// A form in the hospital's archive, which no restore loses.
#[derive(Clone, Copy)]
pub struct Paper {
    pub person: Person,
    pub form: Form,
    pub at: System,
    pub spelling: Spelling,
    pub signed_ms: u64,
}

/// How an import is made.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Entry {
    Plain,
    /// The dates cannot be read.
    Faulty,
    /// With new scans, so that it repeats no lost batch, and accepting the loss.
    Anew,
}

/// A patient's account on the ledger.
pub struct Account {
    pub handle: AccountId,
    wallet: u8,
    consents: Vec<ConsentId>,
}

pub struct Hospital {
    pub world: World,
    pub keeper: Keeper,
    /// The registered systems, in order.
    pub systems: Vec<System>,
    /// Those of which the steward has said whose numbers they have.
    pub declared: BTreeSet<System>,
    /// The number of people in the exports.
    pub people: Person,
    pub archive: Vec<Paper>,
    pub accounts: BTreeMap<Person, Account>,
    /// The handles whose wallets are read.
    pub readers: Vec<Wallet>,
    /// Those that are not known to have ended.
    pub statistics: Vec<Statistic>,
    pub was_restored: bool,
    /// The number of points that the custodian passes before it is killed.
    pub crash_after: Rc<Cell<Option<usize>>>,
    wallets: u8,
}

impl Hospital {
    pub fn new() -> Self {
        let mut world = World::new(0);
        world.chain().adopt_newest_rules();
        fs::write(world.home.path().join("plans/tumours.toml"), PLAN).unwrap();
        world.plan = Plan::from_toml(PLAN).unwrap();
        System::Inpatients.export(world.home.path(), FIRST, Spelling::Exact);
        let (systems, crash_after) = (vec![System::Inpatients], Rc::default());
        let keeper = start(&world, &systems, &crash_after);
        Self {
            world,
            keeper,
            systems,
            declared: BTreeSet::new(),
            people: FIRST,
            archive: Vec::new(),
            accounts: BTreeMap::new(),
            readers: Vec::new(),
            statistics: Vec::new(),
            was_restored: false,
            crash_after,
            wallets: 0,
        }
    }

    pub fn home(&self) -> &Path {
        self.world.home.path()
    }

    pub fn settings(&self) -> Settings {
        settings(&self.world, &self.systems)
    }

    pub fn dataset(&self, system: System) -> DatasetId {
        let book = &self.world.book;
        DatasetId::derive(book.chain(), book.organisation(), Slug::new(system.label()).unwrap())
    }

    pub fn restart(&mut self) {
        self.keeper = start(&self.world, &self.systems, &self.crash_after);
    }

    /// Runs one turn, and starts the custodian again if it is killed.
    pub fn turn(&mut self) {
        match self.keeper.turn() {
            Err(CustodianError::Interrupted(_)) => self.restart(),
            other => drop(other.unwrap()),
        }
        let folder = self.settings().folder;
        self.statistics.iter_mut().for_each(|statistic| statistic.observe(&self.world, &folder));
    }

    /// Runs turns until the custodian has nothing more to tell the ledger.
    pub fn work(&mut self) {
        for _ in 0..30 {
            let (height, may_crash) = (self.world.chain().height, self.crash_after.get().is_some());
            self.turn();
            let has_crashed = may_crash && self.crash_after.get().is_none();
            if self.world.chain().height == height && !has_crashed {
                return;
            }
        }
        panic!("the custodian does not come to rest: {:?}", self.world.book.acts.borrow().last());
    }

    /// How each job has ended, or why it waits.
    pub fn outcomes(&self) -> Vec<Option<String>> {
        let jobs = self.keeper.store().all_jobs().unwrap().into_iter();
        jobs.map(|job| job.ended.or(job.waits)).collect()
    }

    /// The id that the staff type for a person's file in a system.
    pub fn id(&self, system: System, person: Person) -> String {
        self.with_issuer(system, system.number(person))
    }

    fn id_on(&self, paper: &Paper) -> String {
        self.with_issuer(paper.at, paper.spelling.of(&paper.at.number(paper.person)))
    }

    fn with_issuer(&self, system: System, number: String) -> String {
        match system.is_issuer() && self.declared.contains(&system) {
            true => format!("{}:{number}", system.label()),
            false => number,
        }
    }

    /// Writes the next exports of all systems.
    pub fn export(&self) {
        for system in &self.systems {
            system.export(self.home(), self.people, Spelling::Exact);
        }
    }

    /// Imports forms as one batch.
    pub fn import(&self, papers: &[Paper], entry: Entry) {
        let (is_faulty, is_anew) = (entry == Entry::Faulty, entry == Entry::Anew);
        let (book, store) = (&self.world.book, self.keeper.store());
        let mut defaults = Defaults::new(book.chain(), self.world.chain().now_ms());
        let scan = Digest([if is_anew { 3 } else { 2 }; 32]);
        (defaults.form, defaults.digest) = (Some("v1".into()), Some(scan));
        let recorder = Recorder::open(&self.settings(), book, book.organisation()).unwrap();
        if let Some(interrupted) = recorder.pending().unwrap() {
            book.act(interrupted.into()).unwrap();
        }
        let names = Names::default();
        let mut import = Import::begin(&recorder, store, &defaults, &names).unwrap();
        for paper in papers {
            let (id, date) = (self.id_on(paper), paper.date());
            let mut fields = Fields::default();
            fields.patient = &id;
            fields.decision = paper.decision();
            fields.date = if is_faulty { "soon" } else { &date };
            fields.purpose = paper.purpose().name();
            import.enter(&fields).unwrap();
        }
        // Only a steward who enters the whole archive may declare that nothing more can be found.
        let is_whole = papers.len() == self.archive.len();
        let stored = if is_faulty { None } else { import.store(is_whole || is_anew).ok() };
        let Some(summary) = stored else {
            import.reject().unwrap();
            return;
        };
        if let Some(action) = recorder.pending().unwrap() {
            book.act(action.into()).unwrap();
        }
        import.finish(&summary).unwrap();
    }

    /// Enters a form at the front desk. Returns whether the desk took it.
    pub fn enter_at_desk(&self, paper: &Paper) -> bool {
        let form: PaperForm = serde_json::from_value(serde_json::json!({
            "record": self.id_on(paper), "decision": paper.decision(),
            "date": paper.date(), "form": "v1", "digest": Digest([2; 32]),
            "purposes": [paper.purpose()], "classes": [], "commercial": false, "until": "",
            "allow_unknown": true, "replace": true,
        }))
        .unwrap();
        let mut index = PatientIndex::default();
        let mut desk = FrontDesk::open(self.settings(), &self.world.book, &mut index).unwrap();
        desk.record(&form).is_ok_and(|outcome| outcome.recorded)
    }

    pub fn sign(&mut self, person: Person, signed: Signed) {
        self.enrol(person);
        let (account, mut chain) = (self.accounts.get_mut(&person).unwrap(), self.world.chain());
        let (from_ms, mut provision) = (chain.now_ms(), permit(&chain, Purpose::HealthResearch));
        (provision.from_ms, provision.until_ms) = (from_ms, from_ms + 9 * YEAR_MS);
        if signed == Signed::Denial {
            // Every provision must state an end, and wallets have signed denials for a year.
            let until_ms = from_ms + YEAR_MS;
            let denial = Provision { effect: Effect::Deny, until_ms, ..provision };
            chain.consent(account.handle, account.wallet, denial);
            return;
        }
        // Whoever withdraws has consented before.
        if signed == Signed::Consent || account.consents.is_empty() {
            account.consents.push(chain.consent(account.handle, account.wallet, provision));
        }
        if signed == Signed::Withdrawal {
            for consent in account.consents.drain(..) {
                chain.apply_as(
                    account.handle,
                    &wallet(account.wallet),
                    ConsentWithdraw { consent },
                );
            }
        }
    }

    /// Issues a handle under a person's number in a system, unless that number is in doubt.
    pub fn open_wallet(&mut self, person: Person, at: System) {
        let is_clear = self.declared.contains(&at) && !at.is_anonymous() && person <= self.people;
        if at == System::Inpatients || !is_clear {
            self.enrol(person);
        } else if !self.readers.iter().any(|it| (it.person, it.at) == (person, at)) {
            self.invite(person, at);
        }
    }

    pub fn replace_wallet(&mut self, person: Person) {
        let Some(account) = self.accounts.get_mut(&person) else { return };
        self.wallets += 1;
        account.wallet = self.wallets;
        let again =
            PatientReenrol { patient: account.handle, wallet: wallet(self.wallets).public() };
        let mut chain = self.world.chain();
        chain.apply_action(&key(HOSPITAL), again.clone());
        chain.wait_ms(RECOVERY_MS);
        chain.apply_action(&key(HOSPITAL), again);
    }

    pub fn back_up(&self) {
        let _ = fs::remove_file(self.backup());
        bundle::pack(&self.settings().folder, &self.backup()).unwrap();
    }

    pub fn restore(&mut self) {
        self.was_restored = true;
        self.statistics.iter_mut().for_each(|statistic| statistic.is_lost = true);
        self.while_stopped(|hospital, folder| {
            fs::remove_dir_all(folder).unwrap();
            bundle::unpack(&hospital.backup(), folder).unwrap();
        });
    }

    pub fn lose_releases(&mut self) {
        self.while_stopped(|_, folder| fs::remove_dir_all(folder.join("releases")).unwrap());
    }

    fn while_stopped(&mut self, change: impl FnOnce(&Self, &Path)) {
        // Another folder's custodian stands in, so that no database of this one is open.
        let idle = Settings { folder: self.home().join("idle"), ..Settings::default() };
        let (book, safe) = (self.world.book.clone(), self.world.safe.clone());
        self.keeper = Custodian::open_with(idle, book, safe, Hook::default()).unwrap();
        change(self, &self.settings().folder);
        self.restart();
    }

    fn backup(&self) -> PathBuf {
        self.home().join("backup.tar")
    }

    fn enrol(&mut self, person: Person) {
        if !self.accounts.contains_key(&person) {
            let account = self.invite(person, System::Inpatients);
            self.accounts.insert(person, account);
        }
    }

    fn invite(&mut self, person: Person, at: System) -> Account {
        let (id, until_ms) = (self.id(at, person), self.world.chain().now_ms());
        let crash_after = self.crash_after.take();
        let invited = self.keeper.invite(&id, until_ms + DAY_MS, &set([])).unwrap().unwrap();
        self.crash_after.set(crash_after);
        self.wallets += 1;
        let enrol = PatientEnrol { wallet: wallet(self.wallets).public() };
        self.world.chain().apply_as(invited.handle, &invited.code.key(), enrol);
        self.readers.push(Wallet { person, at, handle: invited.handle });
        Account { handle: invited.handle, wallet: self.wallets, consents: vec![] }
    }
}

impl Paper {
    pub fn is_refusal(&self) -> bool {
        matches!(self.form, Form::Withdrawal | Form::Objection)
    }

    fn decision(&self) -> &'static str {
        match self.form {
            Form::Consent | Form::Narrower => "consent",
            Form::Withdrawal => "withdrawal",
            Form::Objection => "objection",
        }
    }

    fn purpose(&self) -> Purpose {
        match self.form {
            Form::Narrower => Purpose::GeneticResearch,
            _ => Purpose::HealthResearch,
        }
    }

    fn date(&self) -> String {
        let time = chrono::DateTime::from_timestamp_millis(self.signed_ms.cast_signed()).unwrap();
        time.date_naive().to_string()
    }
}

fn settings(world: &World, systems: &[System]) -> Settings {
    let datasets = systems.iter().map(|system| system.settings()).collect();
    let threads = std::num::NonZeroUsize::MIN;
    Settings { folder: "custodian".into(), datasets, threads, ..Settings::default() }
        .within(world.home.path())
}

fn start(world: &World, systems: &[System], crash_after: &Rc<Cell<Option<usize>>>) -> Keeper {
    let crash_after = crash_after.clone();
    let hook = Hook(Some(Rc::new(move |_| {
        let left = crash_after.get();
        crash_after.set(left.and_then(|left| left.checked_sub(1)));
        left == Some(0)
    })));
    let (book, safe) = (world.book.clone(), world.safe.clone());
    Custodian::open_with(settings(world, systems), book, safe, hook).unwrap()
}
