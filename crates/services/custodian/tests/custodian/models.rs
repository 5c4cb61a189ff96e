//! Plans with `infer` use the registered models, in the release and in its audit.

use std::collections::BTreeSet;
use std::fs;

use medveil_custodian::bundle;
use medveil_deid_core::plan::builtin;
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_ledger::action::DatasetRegister;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::dataset::Fingerprint;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::DataClass;
use medveil_ledger::{Digest, RequestId, Slug};
use medveil_run::fingerprint;
use medveil_schema::{Schema, Table};
use medveil_table::{Hints, Job};
use serde_json::{Value, json};

use crate::challenge::audited;
use crate::common::key;
use crate::images::passes;
use crate::world::*;

const CURRENT: &str = "hipaa-limited-data-set";

/// Two visits of each of 40 patients, of whom 30 consent. No header tells what `qrs` and `arm` are.
/// `plan` is a text, or the name of a built-in plan.
pub fn study(plan: &str) -> World {
    let mut visits = "patient_id,visit_id,visit_date,followup_date,qrs,arm\n".to_owned();
    let mut scores = "patient_id,visit_id,kps\n".to_owned();
    for row in 0..80_u8 {
        let (who, visit) = (patient(row / 2 + 1), format!("V{row:06}"));
        let day = format!("2023-{:02}-{:02}", row % 11 + 1, row % 27 + 1);
        let followup = if row < 10 { &day } else { "2024-06-30" };
        visits += &format!("{who},{visit},{day},{followup},{}.5,X{}\n", 80 + row, row % 3);
        scores += &format!("{who},{visit},{}\n", row % 10 * 10);
    }
    let files = [("visits.csv".to_owned(), visits), ("scores.csv".to_owned(), scores)];
    World::new(1).holding(files, builtin::text(plan).unwrap_or(plan)).consenting(1..=30)
}

/// A built-in plan with a limit on the risk, which holds only while the date shifts are secret.
pub fn secret_shifts(name: &str) -> String {
    let knows = "knows = \"one-visit\"";
    builtin::text(name).unwrap().replacen(knows, &format!("{knows}\nmax-risk = 1.0"), 1)
}

pub fn release(world: &World) -> RequestId {
    world.keeper().turn().unwrap();
    let request = crate::classes::request(world, DataClass::ALL, ConsentMode::Required);
    let turn = world.keeper().turn().unwrap();
    assert!(world.posted(request).is_some(), "{turn:?}");
    request
}

/// The distinct values of a released column; none if it was dropped.
fn values(world: &World, request: RequestId, file: &str, name: &str) -> BTreeSet<String> {
    let text = fs::read_to_string(world.release_folder(request, 1).join(file)).unwrap();
    let at = text.lines().next().unwrap().split(',').position(|header| header == name);
    let cells = text.lines().skip(1).filter_map(|line| line.split(',').nth(at?));
    cells.filter(|cell| !cell.is_empty()).map(str::to_owned).collect()
}

/// Changes the files of a schema.
pub type Edit = fn(&mut Vec<Value>);

/// As Medveil 0.2 wrote them.
pub const WITHOUT_MODELS: Edit = |files| {
    for file in files {
        file.as_object_mut().unwrap().remove("model");
    }
};

/// Registers the source without the custodian, as the command does. Returns the schema too.
pub fn register(world: &World, edit: Option<Edit>) -> (Fingerprint, String) {
    let study = Study::new(&MasterKey::from_bytes([5; 32]), LABEL, Suite::International, None);
    let job = Job {
        threads: std::num::NonZeroUsize::MIN,
        memory: 1 << 24,
        max_record: 1 << 20,
        hints: Hints::default(),
        cancelled: &false.into(),
        progress: &|_| (),
    };
    let inputs = [world.home.path().join("data")];
    let found = fingerprint(&inputs, &Default::default(), &study, &job).unwrap();
    let mut files = serde_json::from_str(&found.schema(&inputs, None, &job).unwrap()).unwrap();
    if let Some(edit) = edit {
        edit(&mut files);
    }
    bind_dictionary(world, &mut files);
    let schema = Value::from(files).to_string();
    let fingerprint = Fingerprint {
        root: Digest(found.root),
        count: found.records,
        schema: Digest::of("medveil/schema/1", &[schema.as_bytes()]),
        ..crate::scene::fingerprint(1)
    };
    let label = Slug::new(LABEL).unwrap();
    let action = DatasetRegister { label, version: 1, fingerprint: fingerprint.clone() };
    world.chain().apply_action(&key(HOSPITAL), action);
    (fingerprint, schema)
}

/// Adds the steward's answers. A program that wrote no models knew no dictionary either.
fn bind_dictionary(world: &World, files: &mut [Value]) {
    for file in files.iter_mut().filter(|file| file.get("model").is_some()) {
        let dictionary = Schema::from_toml(&fs::read_to_string(world.dictionary()).unwrap());
        let mut tables = dictionary.unwrap().described_tables().into_iter();
        let table = tables.find(|table| file["path"] == table.file).unwrap();
        file["confirmed"] = json!(Table { name: None, layout: table.layout.of_copy(), ..table });
    }
}

/// Leaves the ledger and the folder as a custodian does that has inferred another schema.
pub fn register_and_store(world: &World, edit: Edit) {
    let (fingerprint, schema) = register(world, Some(edit));
    let (archive, sources) =
        (world.home.path().join("data.tar"), world.settings().folder.join("sources"));
    let keeper = world.keeper();
    fs::create_dir_all(sources.join(LABEL)).unwrap();
    bundle::pack(&world.home.path().join("data"), &archive).unwrap();
    bundle::unpack(&archive, &sources.join(LABEL).join("1")).unwrap();
    let fingerprint = serde_json::to_string(&fingerprint).unwrap();
    keeper.store().add_version(Slug::new(LABEL).unwrap(), 1, &fingerprint, &schema).unwrap();
}

#[test]
fn a_release_keeps_unknown_codes_and_measurements_and_passes_its_audit() {
    let world = study(CURRENT);
    let request = release(&world);
    let visits = |name| values(&world, request, "visits.csv", name);
    assert_eq!(visits("qrs"), (80..140).map(|value| format!("{value}.5")).collect());
    assert_eq!(visits("arm"), ["X0", "X1", "X2"].map(String::from).into());
    for (name, count, raw) in [("patient_id", 30, "P0001"), ("visit_id", 60, "V000001")] {
        assert_eq!(visits(name), values(&world, request, "scores.csv", name));
        assert!(visits(name).len() == count && !visits(name).contains(raw));
    }
    assert!(passes(&world, request, 100).checked.run_again > 50);
}

#[test]
fn a_common_date_is_removed_and_an_audit_of_few_records_agrees() {
    let world = study(&secret_shifts(CURRENT));
    let request = release(&world);
    let rows = world.released(request, 1);
    let followed: Vec<_> = rows.iter().filter(|row| !row[3].is_empty()).collect();
    assert_eq!((rows.len(), followed.len()), (60, 10));
    assert!(followed.iter().all(|row| row[2] == row[3]));
    assert!(passes(&world, request, 3).checked.run_again > 0);
}

#[test]
fn a_registered_common_date_is_shifted_if_dates_count_as_known() {
    let world = study(CURRENT);
    let request = release(&world);
    assert!(world.released(request, 1).iter().all(|row| !row[3].is_empty()));
    passes(&world, request, 3);
}

#[test]
fn truncated_dates_and_the_births_of_an_old_cohort_pass_an_audit() {
    let mut people = "patient_id,birth_date\n".to_owned();
    let mut visits = "patient_id,visit_date\n".to_owned();
    for number in 1..=40_u8 {
        let (who, day) =
            (patient(number), format!("{:02}-{:02}", number % 12 + 1, number % 27 + 1));
        people += &format!("{who},1930-{day}\n");
        visits.extend((2001..2005).map(|year| format!("{who},{year}-{day}\n")));
    }
    let files = [("people.csv".to_owned(), people), ("visits.csv".to_owned(), visits)];
    let plan = builtin::text("gbt-37964-enclave").unwrap();
    let world = World::new(1).holding(files, plan).consenting(1..=40);
    let request = release(&world);
    assert_eq!(values(&world, request, "people.csv", "birth_date"), ["1930".to_owned()].into());
    let days = values(&world, request, "visits.csv", "visit_date");
    assert!(days.len() > 80 && days.iter().all(|day| ("2001-07".."2004-07").contains(&&**day)));
    assert!(passes(&world, request, 30).checked.run_again > 10);
}

#[test]
fn an_altered_measurement_fails_the_audit() {
    let world = study(CURRENT);
    world.classify("['visits.csv']\nqrs = ['observations']\narm = ['procedures']");
    let (world, request) = crate::cheat::cheated(world, "visits.csv", |output, _| {
        output.lines.iter_mut().for_each(|line| *line = line.replace(".5,", ".6,"));
    });
    let found = audited(&world, request, 20);
    assert_ne!(found.verdict, Verdict::Passed);
    assert!(found.findings.iter().all(|finding| finding.column.as_deref() == Some("qrs")));
}

#[test]
fn a_registration_without_models_waits_until_its_columns_are_confirmed() {
    let world = World { has_steward: false, ..study(CURRENT) };
    fs::remove_file(world.dictionary()).unwrap();
    register_and_store(&world, WITHOUT_MODELS);
    let request = crate::classes::request(&world, DataClass::ALL, ConsentMode::Required);
    world.keeper().turn().unwrap();
    assert!(world.posted(request).is_none());

    world.confirm().unwrap();
    crate::holders::turns(&world);
    passes(&world, request, 20);
    assert_eq!(values(&world, request, "visits.csv", "arm").len(), 3);
}

/// Patients of 56 to 89 years. `x7` repeats the age, and those over 77 are seen again at over 90.
fn cohort_with_a_copied_age() -> World {
    let mut people = "patient_id,enrol_date,age,x7,qrs\n".to_owned();
    let mut visits = "patient_id,visit_date,kps\n".to_owned();
    for number in 1..=72_u8 {
        let (who, age) = (patient(number), 56 + u32::from(number) * 5 % 12 * 3);
        let day = format!("{:02}-{:02}", number % 11 + 1, number % 27 + 1);
        let qrs = u32::from(number).pow(2) % 31;
        people += &format!("{who},2010-{day},{age},{},{qrs}.5\n", 1000 - 3 * age);
        visits += &format!("{who},2023-{day},{}\n", number % 10 * 10);
    }
    let files = [("people.csv".to_owned(), people), ("visits.csv".to_owned(), visits)];
    World::new(1).holding(files, builtin::text("hipaa-safe-harbor").unwrap()).consenting(1..=72)
}

#[test]
fn a_release_hides_copies_and_implied_ages_and_passes_its_audit() {
    let world = cohort_with_a_copied_age();
    let request = release(&world);
    let people = |name| values(&world, request, "people.csv", name);
    assert_eq!(people("x7"), BTreeSet::new());
    assert_eq!(people("age"), (56..78).step_by(3).map(|age| age.to_string()).collect());
    assert!(people("qrs").len() > 10);
    assert!(passes(&world, request, 30).checked.run_again > 10);
}

#[test]
fn the_steward_s_answers_reach_a_release() {
    let world = cohort_with_a_copied_age();
    let folder = world.settings().plans.join("schemas");
    fs::create_dir_all(&folder).unwrap();
    let answers = "version = 1\n[[table]]\nfile = 'people.csv'\ncolumns = [
        { name = 'x7', type = 'number', reviewed = true, overruled = 'a score' },
        { name = 'qrs', type = 'number', remove = true, reviewed = true },
    ]";
    fs::write(folder.join(format!("{LABEL}.toml")), answers).unwrap();
    let request = release(&world);
    assert_eq!(values(&world, request, "people.csv", "x7").len(), 12);
    assert_eq!(values(&world, request, "people.csv", "qrs").len(), 0);
    passes(&world, request, 20);
}
