//! The files of a hospital: the table of its patients, the plan, and the custodian's folder.

use std::{
    fs,
    path::Path,
    sync::{Arc, Mutex},
};

use medveil_custodian::{DatasetSettings, Ledger as _, Reader as _, Settings, patients};
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::MasterKey;
use medveil_ledger::{Digest, state::dataset::HashSuite};

use super::{
    chance::Chance,
    consortium::Consortium,
    custodian::{Book, View},
    people::{PATIENTS, code_seed, slug},
};

/// The plan keeps only results. A kept code of each patient would exceed the contracts' limit.
const PLAN: &str = r#"
[plan]
name = "simulation"
version = 1
release-model = "controlled"
subject = "patient_id"

[[rule]]
match = { column = "patient_id" }
action = "pseudonymize"

[[rule]]
match = { column = "name" }
action = { mask = { keep-first = 0 } }

[[rule]]
match = { column = "sex" }
action = "redact"

[[rule]]
match = { column = "creatinine" }
action = "keep"

[[rule]]
match = { column = "glucose" }
action = "keep"
"#;

/// The digest of the plan that contracts name.
pub fn plan() -> Digest {
    Digest(Plan::from_toml(PLAN).unwrap().digest())
}

/// The number of patients in the hospital's table. The first [`PATIENTS`] of them have handles.
pub const TABLE: usize = 40;
/// Each patient has a creatinine of their own, by which the judge tells who was released.
pub const FIRST_CREATININE: usize = 60;
/// The number of records for each patient.
const VISITS: usize = 3;

/// The hospital's own data: its table and its custodian's folder.
pub struct Home {
    pub folder: tempfile::TempDir,
    pub hospital: usize,
    pub view: Arc<Mutex<View>>,
}

/// The present table of a hospital.
#[derive(Default)]
pub struct Table {
    pub patients: usize,
    /// Whether an old value was changed.
    pub tampered: bool,
}

impl Table {
    pub fn write(&self, folder: &Path) {
        let mut text = String::from("patient_id,name,sex,creatinine,glucose\n");
        for visit in 0..self.patients * VISITS {
            let number = visit / VISITS;
            let more = if self.tampered && visit == 1 { "0" } else { "" };
            let creatinine = FIRST_CREATININE + number;
            let glucose = 4 + visit % 9;
            text += &format!("P{number:04},王某{number},男,{creatinine},{glucose}.1{more}\n");
        }
        fs::write(folder.join("data/visits.csv"), text).unwrap();
    }
}

impl Home {
    pub fn new(consortium: &Consortium, hospital: usize, seed: u64) -> Self {
        // Uses memory if the machine has a folder for it, since these tests are not about disks.
        let shared = Path::new("/dev/shm");
        let folder =
            if shared.is_dir() { tempfile::tempdir_in(shared) } else { tempfile::tempdir() };
        let folder = folder.unwrap();
        for name in ["data", "plans"] {
            fs::create_dir(folder.path().join(name)).unwrap();
        }
        fs::write(folder.path().join("plans/plan.toml"), PLAN).unwrap();
        let key = MasterKey::from_bytes([hospital as u8 + 5; 32]);
        fs::write(folder.path().join("hospital.key"), key.to_text().as_bytes()).unwrap();
        let view = View::new(consortium, Chance::new(seed ^ ((hospital as u64 + 1) << 56)));
        Home { folder, hospital, view: Arc::new(Mutex::new(view)) }
    }

    pub fn settings(&self) -> Settings {
        let dataset = DatasetSettings {
            label: slug("visits"),
            path: medveil_custodian::Place::Folder("data".into()),
            key: "hospital.key".into(),
            patient: "patient_id".into(),
            level: None,
            hashes: HashSuite::International,
            watch: true,
        };
        Settings { folder: "custodian".into(), datasets: vec![dataset], ..Settings::default() }
            .within(self.folder.path())
    }

    pub fn book(&self, consortium: &Arc<Consortium>) -> Book {
        let folder = self.settings().folder;
        Book {
            consortium: consortium.clone(),
            hospital: self.hospital,
            folder,
            view: self.view.clone(),
        }
    }
}

/// Links the handles of patients that an administrator invited.
pub fn tie(folder: &Path, book: &Book) {
    let codes: Vec<_> = (0..PATIENTS)
        .map(|number| {
            let code = patients::EnrolmentCode::from_seed(code_seed(book.hospital, number));
            (format!("P{number:04}"), code)
        })
        .collect();
    patients::tie(folder, book.chain(), book.organisation(), &codes).unwrap();
}
