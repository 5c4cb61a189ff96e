//! A hospital with a custodian, on a chain in memory whose blocks the real rules execute.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::atomic::AtomicBool;

use medveil_custodian::*;
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::detect::Language;
use medveil_deid_core::job::Job;
use medveil_deid_core::plan::{Match, Plan, Rule, Unmatched};
use medveil_deid_core::study::MasterKey;
use medveil_ledger::action::*;
use medveil_ledger::state::custody::Custody;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Ask;
use medveil_ledger::terms::Terms;
use medveil_ledger::vocabulary::{DataClass, DataClasses, Purpose};
use medveil_ledger::*;
use medveil_protocol::document::Document;
use medveil_run::sheet::{Choice, Sheet};
use medveil_run::{Run, RunOptions};
use medveil_synth::tumours;
pub use medveil_synth::tumours::PLAN;
use medveil_table::{parquet_record, write_records};

use crate::common::{Chain, key, organisation};
use crate::scene::{permit, set, wallet};

/// The hospital.
pub const HOSPITAL: u8 = 1;
/// The account that makes requests.
pub const RESEARCHER: u8 = 3;
/// The account that audits.
pub const REGULATOR: u8 = 6;
pub const LABEL: &str = "tumours";
const ADMISSIONS: &str = "admissions";

/// Changes the ledger's answers to one member, since a member's node may lie to its own custodian.
pub type Lie = Rc<dyn Fn(&Key, Option<Vec<u8>>) -> Option<Vec<u8>>>;
/// Changes the custodian's actions, since a member's node may do so.
pub type Forge = Rc<dyn Fn(Action) -> Action>;

/// The ledger, as a member sees it.
#[derive(Clone)]
pub struct Book {
    pub chain: Rc<RefCell<Chain>>,
    pub member: u8,
    pub acts: Rc<RefCell<Vec<(&'static str, Outcome)>>>,
    pub lie: Option<Lie>,
    pub forge: Option<Forge>,
    /// Whether actions get no answer, although they become final.
    pub silent: Rc<Cell<bool>>,
}

impl Reader for Book {
    fn chain(&self) -> ChainId {
        self.chain.borrow().id
    }

    fn tip(&self) -> Result<Tip, LedgerError> {
        let height = self.chain.borrow().height;
        Ok(Tip { height, time_ms: self.time_ms(height)? })
    }

    fn time_ms(&self, height: u64) -> Result<u64, LedgerError> {
        Ok(self.chain.borrow().genesis.time_ms + 1000 * height)
    }

    fn get(&self, key: &Key) -> Result<Option<Vec<u8>>, LedgerError> {
        let found = self.chain.borrow().state.get(key).cloned();
        Ok(match &self.lie {
            Some(lie) => lie(key, found),
            None => found,
        })
    }
}

impl Ledger for Book {
    fn organisation(&self) -> OrganisationId {
        organisation(crate::common::MEMBERS[usize::from(self.member) - 1])
    }

    fn events(&self, after: u64, limit: usize) -> Result<Vec<(u64, Event)>, LedgerError> {
        let chain = self.chain.borrow();
        let numbered = (1..).zip(chain.events.iter().cloned());
        Ok(numbered.skip(after as usize).take(limit).collect())
    }

    fn act(&self, action: Action) -> Result<Done, LedgerError> {
        let action = match &self.forge {
            Some(forge) => forge(action),
            None => action,
        };
        let name = action.spec().name;
        let mut chain = self.chain.borrow_mut();
        let transaction = chain.transaction(&key(self.member), action);
        let digest = transaction.digest();
        let outcome = chain.block(&[transaction]).receipts.remove(0).outcome;
        self.acts.borrow_mut().push((name, outcome.clone()));
        Ok(Done { height: chain.height, transaction: digest, outcome })
    }
}

/// The names and contents of files.
type Files = BTreeMap<String, Vec<u8>>;
type ByVersion<T> = BTreeMap<(CustodyId, u64), T>;

fn collect(root: &Path, folder: &Path, files: &mut Files) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            collect(root, &path, files);
            continue;
        }
        let name = path.strip_prefix(root).unwrap().to_string_lossy().into_owned();
        files.insert(name, std::fs::read(&path).unwrap());
    }
}

fn write_files(folder: &Path, files: &Files) {
    for (name, bytes) in files {
        std::fs::create_dir_all(folder.join(name).parent().unwrap()).unwrap();
        std::fs::write(folder.join(name), bytes).unwrap();
    }
}

/// Custody that stores folders in memory, and registers them by the rules.
#[derive(Clone)]
pub struct Safe {
    pub book: Book,
    /// The files by object and version.
    pub kept: Rc<RefCell<ByVersion<Files>>>,
    /// The private part of each.
    pub private: Rc<RefCell<ByVersion<Vec<u8>>>>,
    pub down: Rc<Cell<bool>>,
    pub documents: Rc<RefCell<BTreeMap<RequestId, Document>>>,
}

impl Vault for Safe {
    fn keep(
        &self,
        contents: bundle::Contents<'_>,
        label: Slug,
        version: u64,
        policy: Digest,
    ) -> Result<CustodyId, VaultError> {
        if self.down.get() {
            return Err(VaultError("too few members answer".into()));
        }
        let id = CustodyId::derive(self.book.chain(), self.book.organisation(), label);
        let latest = ledger::latest::<Custody>(&self.book, &id)
            .map_err(|error| VaultError(error.to_string()))?;
        if latest.is_some_and(|latest| latest.version >= version) {
            return Ok(id);
        }
        let mut files = Files::new();
        collect(contents.folder, contents.folder, &mut files);
        let private = std::fs::read(contents.private.unwrap()).unwrap();
        self.private.borrow_mut().insert((id, version), private);
        self.kept.borrow_mut().insert((id, version), files);
        let wrapped_key = bounded::OpaqueBytes::new(vec![7; 64]).unwrap();
        let register =
            CustodyRegister { label, version, manifest: Digest([8; 32]), wrapped_key, policy };
        let done = self.book.act(register.into()).map_err(|error| VaultError(error.to_string()))?;
        assert_eq!(done.outcome, Outcome::Applied);
        Ok(id)
    }

    fn fetch(
        &self,
        object: CustodyId,
        version: u64,
        to: bundle::Contents<'_>,
    ) -> Result<bool, VaultError> {
        if self.down.get() {
            return Err(VaultError("too few members answer".into()));
        }
        let keys = BTreeMap::from([(organisation("hospital-2"), Digest([5; 32]))]);
        let request = CustodyRequestKey { object, version, keys };
        let done = self.book.act(request.into()).map_err(|error| VaultError(error.to_string()))?;
        assert_eq!(done.outcome, Outcome::Applied);

        let kept = self.kept.borrow();
        let Some(files) = kept.get(&(object, version)) else { return Ok(false) };
        write_files(to.folder, files);
        if let Some(private) = self.private.borrow().get(&(object, version)) {
            std::fs::write(to.private.unwrap(), private).unwrap();
        }
        Ok(true)
    }

    fn request_document(&self, request: RequestId, _: Digest) -> Option<Document> {
        self.documents.borrow().get(&request).cloned()
    }

    fn destroy(&self, object: CustodyId) -> Result<(), VaultError> {
        self.kept.borrow_mut().retain(|(id, _), _| *id != object);
        self.private.borrow_mut().retain(|(id, _), _| *id != object);
        Ok(())
    }
}

/// Stops at a point or runs an action there, if it is set. Otherwise continues.
#[derive(Clone, Default)]
pub struct Hook(pub Option<Rc<dyn Fn(Point) -> bool>>);

impl Interrupt for Hook {
    fn at(&self, point: Point) -> Result<(), Interrupted> {
        match &self.0 {
            Some(hook) if hook(point) => Err(Interrupted(point)),
            _ => Ok(()),
        }
    }
}

/// The hospital's custodian.
pub type Keeper = Custodian<Book, Safe, Hook>;

/// Adds a file, or all files below a folder.
fn read_all(path: PathBuf, contents: &mut BTreeMap<PathBuf, Vec<u8>>) {
    if let Ok(entries) = std::fs::read_dir(&path) {
        entries.flatten().for_each(|entry| read_all(entry.path(), contents));
    } else if let Ok(bytes) = std::fs::read(&path) {
        contents.insert(path, bytes);
    }
}

/// The state of a test.
pub struct World {
    pub home: tempfile::TempDir,
    pub book: Book,
    pub safe: Safe,
    pub dataset: DatasetId,
    pub plan: Plan,
    /// The setting `known`.
    pub known: Option<PathBuf>,
    /// Whether the steward [confirms](World::confirm) each export before the custodian starts, if
    /// the plan has general rules. A plan that names its columns needs no dictionary.
    pub has_steward: bool,
    /// The steward's choices for single columns, by their ids.
    pub answers: Vec<(&'static str, &'static str)>,
    /// The export and the dictionary after the last review.
    pub reviewed: RefCell<BTreeMap<PathBuf, Vec<u8>>>,
    /// The handles by the numbers of the patients, counted from 1.
    pub handles: BTreeMap<u8, AccountId>,
    pub consents: BTreeMap<u8, ConsentId>,
}

/// Every class but those that make a release sensitive.
fn ordinary_classes() -> DataClasses {
    let all = DataClass::ALL.iter().copied();
    set(all.filter(|class| !matches!(class, DataClass::Genomics | DataClass::Restricted)))
}

pub fn research(chain: &Chain, datasets: impl IntoIterator<Item = DatasetId>) -> Terms {
    Terms { classes: ordinary_classes(), ..crate::scene::research(chain, datasets) }
}

pub fn ask(contract: ContractId, datasets: impl IntoIterator<Item = DatasetId>) -> Ask {
    Ask { classes: ordinary_classes(), ..crate::scene::ask(contract, datasets) }
}

/// The id of the patient with this number.
pub fn patient(number: u8) -> String {
    format!("P{number:04}")
}

/// The registry with these patients.
pub fn table(patients: impl IntoIterator<Item = u8>) -> String {
    tumours::table(patients.into_iter().map(|number| (u32::from(number), patient(number))))
}

/// A registry as a Parquet file.
pub fn parquet(table: &str) -> Vec<u8> {
    let record =
        |cells: &[&str]| parquet_record::record(cells.iter().map(|cell| Some(cell.as_bytes())));
    let types = ["text", "text", "dictionary(int8, text)", "int32", "text", "decimal128(4, 1)"];
    let mut lines = table.lines().map(|line| line.split(',').collect::<Vec<_>>());
    let header: Vec<&str> =
        lines.next().unwrap().into_iter().zip(types).flat_map(<[&str; 2]>::from).collect();
    let records: Vec<Vec<u8>> = lines.map(|cells| record(&cells)).collect();
    let records: Vec<&[u8]> = records.iter().map(Vec::as_slice).collect();
    let mut bytes = Vec::new();
    write_records(&record(&header), &records, &mut bytes).unwrap();
    bytes
}

impl World {
    /// A hospital whose dataset has this many patients, with a new custodian.
    pub fn new(patients: u8) -> Self {
        let home = tempfile::tempdir().unwrap();
        for folder in ["data", "plans"] {
            std::fs::create_dir(home.path().join(folder)).unwrap();
        }
        std::fs::write(home.path().join("data/visits.csv"), table(1..=patients)).unwrap();
        std::fs::write(home.path().join("plans/tumours.toml"), PLAN).unwrap();
        std::fs::write(
            home.path().join("hospital.key"),
            MasterKey::from_bytes([5; 32]).to_text().as_bytes(),
        )
        .unwrap();
        let chain = Rc::new(RefCell::new(Chain::new()));
        let book = Book {
            chain,
            member: HOSPITAL,
            acts: Rc::default(),
            lie: None,
            forge: None,
            silent: Rc::default(),
        };
        let safe = Safe {
            book: book.clone(),
            kept: Rc::default(),
            private: Rc::default(),
            down: Rc::default(),
            documents: Rc::default(),
        };
        let dataset =
            DatasetId::derive(book.chain(), book.organisation(), Slug::new(LABEL).unwrap());
        let plan = Plan::from_toml(PLAN).unwrap();
        World {
            home,
            book,
            safe,
            dataset,
            plan,
            known: None,
            has_steward: true,
            answers: Vec::new(),
            reviewed: RefCell::default(),
            handles: BTreeMap::new(),
            consents: BTreeMap::new(),
        }
    }

    /// Replaces the table by a Parquet file with the same content.
    pub fn in_parquet(&self) {
        let data = self.home.path().join("data");
        let table = std::fs::read_to_string(data.join("visits.csv")).unwrap();
        std::fs::remove_file(data.join("visits.csv")).unwrap();
        std::fs::write(data.join("visits.parquet"), parquet(&table)).unwrap();
    }

    /// Replaces the table by other files, with a plan for them.
    pub fn holding(
        mut self,
        files: impl IntoIterator<Item = (String, String)>,
        plan: &str,
    ) -> Self {
        let data = self.home.path().join("data");
        std::fs::remove_file(data.join("visits.csv")).unwrap();
        for (name, text) in files {
            let path = data.join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        std::fs::write(self.home.path().join("plans/tumours.toml"), plan).unwrap();
        self.plan = Plan::from_toml(plan).unwrap();
        self
    }

    /// Writes the steward's corrections of data classes.
    pub fn classify(&self, text: &str) {
        let folder = self.home.path().join("plans/classes");
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join(format!("{LABEL}.toml")), text).unwrap();
    }

    /// Writes a file of a second dataset, which nobody requests. Both have the hospital's numbers,
    /// unless they have a declaration already.
    pub fn write_admissions(&self, name: &str, text: &str) {
        let folder = self.home.path().join(ADMISSIONS);
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join(name), text).unwrap();

        let declarations = self.home.path().join("plans/numbers");
        std::fs::create_dir_all(&declarations).unwrap();
        let files = [LABEL, ADMISSIONS].map(|label| declarations.join(format!("{label}.toml")));
        for file in files.iter().filter(|file| !file.exists()) {
            std::fs::write(file, "issuer = 'hospital'").unwrap();
        }
    }

    pub fn dictionary(&self) -> PathBuf {
        self.home.path().join(format!("plans/schemas/{LABEL}.toml"))
    }

    /// Confirms all that is proposed for the export, and keeps the open columns. Answers in the
    /// dictionary stay. Returns `None` if the export cannot be reviewed.
    pub fn confirm(&self) -> Option<()> {
        self.confirm_tables(&self.plan, self.home.path().join("data"))
    }

    /// The same for another plan, or for other tables than those of the export.
    pub fn confirm_tables(&self, plan: &Plan, tables: PathBuf) -> Option<()> {
        let file = self.dictionary();
        let given = std::fs::read_to_string(&file).ok();
        let schema = given.map(|text| medveil_schema::Schema::from_toml(&text)).transpose().ok()?;
        let sheet = review_sheet(plan, tables, RunOptions { schema, ..RunOptions::default() })?;
        if sheet.is_confirmed() {
            return Some(());
        }

        let mut edit = sheet.edit("Lin").unwrap();
        for table in &sheet.tables {
            edit.confirm_table(&table.name).ok()?;
        }
        for entry in sheet.entries() {
            let answer = self.answers.iter().find(|(id, _)| *id == entry.id).map(|(_, it)| *it);
            let answer = answer.or(entry.needs_answer.then_some("keep"));
            let choice = answer.map(|name| Choice::from_name(name).unwrap());
            edit.confirm(&entry.id, choice.as_slice()).ok()?;
        }
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, edit.finish().ok()?.to_toml()).unwrap();
        Some(())
    }

    pub fn settings(&self) -> Settings {
        let is_mapped = self.home.path().join("plans/mappings").exists();
        let dataset = DatasetSettings {
            label: Slug::new(LABEL).unwrap(),
            path: Place::Folder("data".into()),
            key: "hospital.key".into(),
            patient: if is_mapped { "person_id" } else { "patient_id" }.into(),
            level: None,
            hashes: state::dataset::HashSuite::International,
            watch: true,
        };
        let admissions = self.home.path().join(ADMISSIONS).exists().then(|| DatasetSettings {
            label: Slug::new(ADMISSIONS).unwrap(),
            path: Place::Folder(ADMISSIONS.into()),
            ..dataset.clone()
        });
        let datasets = [dataset].into_iter().chain(admissions).collect();
        let known = self.known.clone();
        Settings { folder: "custodian".into(), datasets, known, ..Settings::default() }
            .within(self.home.path())
    }

    /// Starts the custodian again.
    pub fn keeper(&self) -> Keeper {
        self.keeper_with(Hook::default(), self.book.clone())
    }

    pub fn keeper_with(&self, hook: Hook, book: Book) -> Keeper {
        let is_mapped = self.home.path().join("plans/mappings").exists();
        let is_general = |rule: &Rule| match &rule.matcher {
            Match::Column(name) => name.contains('*'),
            other => matches!(other, Match::Kind(_)),
        };
        let needs_dictionary =
            self.plan.head.unmatched == Unmatched::Keep || self.plan.rules.iter().any(is_general);
        if self.has_steward && needs_dictionary && !is_mapped {
            self.confirm_changes();
        }
        Custodian::open_with(self.settings(), book, self.safe.clone(), hook).unwrap()
    }

    /// A review takes as long as a release, so it is not repeated for the same files.
    fn confirm_changes(&self) {
        let state = || {
            let mut contents = BTreeMap::new();
            read_all(self.home.path().join("data"), &mut contents);
            read_all(self.dictionary(), &mut contents);
            contents
        };
        if *self.reviewed.borrow() != state() {
            // A broken export is for the custodian to refuse.
            self.confirm();
            self.reviewed.replace(state());
        }
    }

    pub fn chain(&self) -> std::cell::RefMut<'_, Chain> {
        self.book.chain.borrow_mut()
    }

    /// Enrols patients with the hospital's codes, and lets them consent to research.
    pub fn consenting(mut self, patients: impl IntoIterator<Item = u8>) -> Self {
        let mut keeper = self.keeper();
        for number in patients {
            self.enrol(&mut keeper, number);
            self.consent(number);
        }
        self
    }

    pub fn enrol(&mut self, keeper: &mut Keeper, number: u8) {
        let until_ms = self.chain().now_ms() + crate::scene::DAY_MS;
        let invited = keeper.invite(&patient(number), until_ms, &set([])).unwrap().unwrap();
        let enrol = PatientEnrol { wallet: wallet(number).public() };
        self.chain().apply_as(invited.handle, &invited.code.key(), enrol);
        self.handles.insert(number, invited.handle);
    }

    pub fn consent(&mut self, number: u8) {
        let handle = self.handles[&number];
        let mut chain = self.chain();
        let provision = permit(&chain, Purpose::HealthResearch);
        let consent = chain.consent(handle, number, provision);
        drop(chain);
        self.consents.insert(number, consent);
    }

    pub fn withdraw(&self, number: u8) {
        let consent = self.consents[&number];
        self.chain().apply_as(self.handles[&number], &wallet(number), ConsentWithdraw { consent });
    }

    /// Publishes a contract, and requests the dataset under it.
    pub fn request(&self, label: &str, change: impl FnOnce(&mut Terms)) -> RequestId {
        let mut chain = self.chain();
        let mut terms = research(&chain, [self.dataset]);
        terms.plan = Digest(self.plan.digest());
        // The hospital is small, so each patient is only indistinguishable from four others.
        terms.max_risk_ppm = 200_000;
        change(&mut terms);
        let contract = chain.publish(HOSPITAL, label, terms);
        chain.request(RESEARCHER, ask(contract, [self.dataset]))
    }

    /// Registers the dataset and makes a granted request, with a turn of the custodian after each.
    pub fn granted(&self) -> RequestId {
        self.keeper().turn().unwrap();
        self.request("research", |_| {})
    }

    pub fn release_id(&self, request: RequestId) -> ReleaseId {
        ReleaseId::derive(request, self.dataset)
    }

    pub fn posted(&self, request: RequestId) -> Option<Versioned<Release>> {
        self.chain().latest::<Release>(&self.release_id(request))
    }

    /// The files of a version of a release: the owner's, or once it is replaced, those that a
    /// recipient would have fetched.
    pub fn release_folder(&self, request: RequestId, version: u64) -> PathBuf {
        let own = self.owners_folder(request, version);
        let is_replaced = !own.exists()
            && own.parent().unwrap().exists()
            && self.posted(request).is_some_and(|last| last.version > version);
        if !is_replaced {
            return own;
        }
        let id = self.release_id(request);
        let posted = ledger::version::<Release>(&self.book, &id, version).unwrap().unwrap();
        let object = posted.value.figures.custody.unwrap();
        let kept = ledger::at::<Custody>(&self.book, &object, posted.height).unwrap().unwrap();
        let fetched = self.home.path().join(format!("fetched/{id}/{version}"));
        if let Some(files) = self.safe.kept.borrow().get(&(object, kept.version)) {
            write_files(&fetched, files);
        }
        fetched
    }

    /// The custodian's own folder of a version of a release.
    pub fn owners_folder(&self, request: RequestId, version: u64) -> PathBuf {
        let release = self.release_id(request).to_string();
        self.home.path().join("custodian/releases").join(release).join(version.to_string())
    }

    /// The rows of the released table, without the header.
    pub fn released(&self, request: RequestId, version: u64) -> Vec<Vec<String>> {
        let text =
            std::fs::read_to_string(self.release_folder(request, version).join("visits.csv"))
                .unwrap();
        text.lines().skip(1).map(|line| line.split(',').map(str::to_owned).collect()).collect()
    }

    /// The number of times that an action was carried out.
    pub fn applied(&self, name: &str) -> usize {
        let acts = self.book.acts.borrow();
        acts.iter().filter(|(act, outcome)| *act == name && *outcome == Outcome::Applied).count()
    }
}

/// What a review shows of these tables; `None` if they cannot be reviewed.
pub fn review_sheet(plan: &Plan, tables: PathBuf, options: RunOptions) -> Option<Sheet> {
    let plan = Plan::from_json(&plan.to_json().to_string()).unwrap();
    let run = Run::new(plan, options).unwrap();
    let inputs = [tables];
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 64 << 20,
        max_record: 16 << 20,
        hints: Hints::default(),
        cancelled: &AtomicBool::new(false),
        progress: &|_| (),
    };
    Sheet::new(&run.request(&inputs, Language::En).unwrap(), &job).ok()
}
