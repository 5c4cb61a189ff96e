//! A confirmed dataset means the same under any headers and file names.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::num::NonZeroUsize;
use std::sync::LazyLock;
use std::sync::atomic::AtomicBool;

use medveil_custodian::credential_records::{Columns, Found};
use medveil_custodian::{Ledger as _, Reader as _, classes};
use medveil_deid_core::detect::Language;
use medveil_deid_core::plan::builtin;
use medveil_deid_core::study::{MasterKey, Prf, Study, Suite};
use medveil_jobs::{Answer, Query, Rules, SCHEMA_FILE, Told};
use medveil_ledger::Slug;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::DataClass::{self, *};
use medveil_run::Request;
use medveil_run::sheet::{Choice, Sheet};
use medveil_schema::{Column, Schema};
use medveil_scratch::Storage;
use medveil_table::Job;
use serde_json::json;
use tempfile::TempDir;

use crate::care::{self, DICTIONARY};
use crate::classes::request;
use crate::images::passes;
use crate::latest_refusal::{record, row};
use crate::persons::{PEOPLE, person_row};
use crate::world::*;

pub const PLAN: &str = r#"
    plan = { name = "content", version = 1, release-model = "controlled" }
    rule = [
        { match = { kind = "patient-id" }, action = "pseudonymize" },
        { match = { kind = "birth-date" }, action = "redact" },
        { match = { kind = "event-date" }, action = "keep" },
        { match = { kind = "sex" }, action = "keep" },
        { match = { kind = "measure" }, action = "keep" },
        { match = { kind = "diagnosis-code" }, action = "keep" },
        { match = { kind = "laboratory-value" }, action = "keep" },
        { match = { column = "*" }, action = { infer = { content = "keep", rules = 6 } } },
    ]
"#;

/// Tables with their dictionary.
#[derive(Clone)]
pub struct Export {
    pub files: Vec<(String, String)>,
    pub dictionary: Schema,
}

/// An export whose steward has accepted the sheet.
static NAMED: LazyLock<Export> = LazyLock::new(|| {
    let files = vec![
        file("diagnoses.csv", "patient_id,recorded_date,diagnosis_code", |n| {
            format!("@,2025-03-{n:02},{}\n@,2025-04-{n:02},B20.1\n", ["E11.9", "I10"][n % 2])
        }),
        file("labs.csv", "patient_id,report_date,collected_date,item,value,unit,TPPA", |n| {
            let start = format!("@,2025-09-{n:02},2025-08-{n:02}");
            format!("{start},HbA1c,7.{n:02},%,negative\n{start},Glucose,5.{n:02},mmol/L,positive\n")
        }),
        file("patients.csv", &format!("contact_name,sex,{}", PEOPLE.trim()), |n| {
            let (contact, sex) = (["王建国", "李秀英", "张桂兰"][n % 3], ["female", "male"][n % 2]);
            format!("{contact},{sex},{}", person_row("@", n as u8, n as u8))
        }),
    ];
    let export = Export { files, dictionary: Schema::default() };
    Export { dictionary: export.confirm(), ..export }
});

/// A table with the `rows` of twenty patients, whose id is written `@`.
pub fn file(name: &str, header: &str, rows: impl Fn(usize) -> String) -> (String, String) {
    let rows = (1..=20).map(|number| rows(number.into()).replace('@', &patient(number)));
    (name.to_owned(), format!("{header}\n{}", String::from_iter(rows)))
}

pub fn job() -> Job<'static> {
    static CANCELLED: AtomicBool = AtomicBool::new(false);
    Job {
        threads: NonZeroUsize::MIN,
        memory: 1 << 26,
        max_record: 1 << 20,
        hints: Default::default(),
        cancelled: &CANCELLED,
        progress: &|_| (),
    }
}

impl Export {
    pub fn folder(&self) -> TempDir {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in &self.files {
            fs::write(folder.path().join(name), text).unwrap();
        }
        folder
    }

    /// A hospital that has it as its dataset, before any turn.
    pub fn hospital(&self) -> World {
        self.hospital_under(PLAN)
    }

    pub fn hospital_under(&self, plan: &str) -> World {
        let world = World::new(0).holding(self.files.clone(), plan);
        world.chain().adopt_newest_rules();
        write_dictionary(&world, &self.dictionary.to_toml());
        world
    }

    /// What a doctor sees of the first patient.
    pub fn referral(&self) -> medveil_protocol::care::CareView {
        let files = self.files.iter().map(|(name, text)| (name.as_str(), text.clone()));
        care::view_of(&Vec::from_iter(files.chain([(DICTIONARY, self.dictionary.to_toml())])))
    }

    /// The tables of the common model under the drafted mapping.
    pub fn mapped(&self) -> Result<BTreeMap<String, String>, medveil_errors::Message> {
        let (input, home) = (self.folder(), tempfile::tempdir().unwrap());
        let [dictionary, rules, out] = ["d.toml", "m.toml", "out"].map(|it| home.path().join(it));
        fs::write(&dictionary, self.dictionary.to_toml()).unwrap();
        fs::write(&rules, medveil_omop::draft(&self.dictionary, Some(&dictionary))).unwrap();
        fs::create_dir(&out).unwrap();
        let mapping = medveil_omop::Mapping::load(rules.to_str().unwrap())?;
        medveil_omop::map(&[input.path().into()], &mapping, &out, &Storage::Plain, &job())?;
        let read = |name: &str| fs::read_to_string(out.join(format!("{name}.csv")));
        let names = ["person", "condition_occurrence", "measurement"];
        Ok(names.map(|name| (name.to_owned(), read(name).unwrap_or_default())).into())
    }

    fn confirm(&self) -> Schema {
        let (folder, key) = (self.folder(), MasterKey::from_bytes([1; 32]));
        let plan = builtin::find("research-cohort").unwrap().plan();
        let request = Request {
            inputs: &[folder.path().into()],
            plan: &plan,
            key: &key,
            study: &Study::new(&key, "review", plan.head.suite, None),
            folder: None,
            output_leaf_key: [0; 32],
            earlier: &[],
            time: "",
            language: Language::En,
            settled: &BTreeMap::new(),
            trial: None,
        };
        let sheet = Sheet::new(&request, &job()).unwrap();
        let mut edit = sheet.edit("Li").unwrap();
        for table in &sheet.tables {
            edit.confirm_table(&table.name).unwrap();
        }
        for entry in sheet.entries() {
            edit.confirm(&entry.id, &[Choice::from_name("keep").unwrap()]).unwrap();
        }
        edit.finish().unwrap()
    }

    /// The same with numbers for all names, except the column that the dataset's settings name.
    fn without_names(&self) -> Export {
        let (mut files, mut tables) = (Vec::new(), self.dictionary.tables().to_vec());
        for (number, (table, (_, text))) in tables.iter_mut().zip(&self.files).enumerate() {
            let old = table.clone();
            let rename = |name: &mut String| {
                if let Some(at) = old.position(name).filter(|_| name != "patient_id") {
                    *name = format!("field_{number}_{at}");
                }
            };
            table.columns.iter_mut().flat_map(Column::names_mut).for_each(rename);
            table.file = format!("t{number}.csv");
            let own = table.columns.iter().filter(|column| column.place.is_none());
            let header = Vec::from_iter(own.map(|it| it.name.as_str())).join(",");
            let rows = text.split_once('\n').unwrap().1;
            files.push((table.file.clone(), format!("{header}\n{rows}")));
        }
        Export { files, dictionary: Schema::new(tables) }
    }
}

fn write_dictionary(world: &World, text: &str) {
    let folder = world.settings().plans.join("schemas");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join(format!("{LABEL}.toml")), text).unwrap();
}

/// What is found of the export, which must not depend on its names.
fn under_any_names<T: PartialEq + std::fmt::Debug>(find: impl Fn(&Export) -> T) -> T {
    let found = find(&NAMED);
    assert_eq!(find(&NAMED.without_names()), found);
    found
}

pub fn listed_classes(world: &World) -> Vec<Option<BTreeSet<DataClass>>> {
    assert_eq!(world.keeper().turn().unwrap().faulty, []);
    let (chain, owner) = (world.book.chain(), world.book.organisation());
    let listed = classes::list(&world.settings(), chain, owner, Slug::new(LABEL).unwrap());
    listed.unwrap().unwrap().into_iter().map(|column| column.classes).collect()
}

/// The rows of each released table without their first cell, after an audit of them.
pub fn released(world: &World, export: &Export, granted: &[DataClass]) -> Vec<BTreeSet<String>> {
    assert_eq!(world.keeper().turn().unwrap().faulty, []);
    let request = request(world, granted, ConsentMode::OptOut);
    let turns = [(); 2].map(|()| world.keeper().turn().unwrap());
    assert!(world.posted(request).is_some(), "{turns:?}");
    passes(world, request, 20);
    let rows = |(name, _): &(String, String)| {
        let text = fs::read_to_string(world.release_folder(request, 1).join(name));
        let text = text.unwrap_or_default();
        text.lines().skip(1).map(|line| line.split_once(',').unwrap().1.to_owned()).collect()
    };
    export.files.iter().map(rows).collect()
}

#[test]
fn a_grant_covers_the_same_columns_under_any_names() {
    let (classes, tables) = under_any_names(|export| {
        let world = export.hospital();
        (listed_classes(&world), released(&world, export, &[Observations]))
    });
    assert!(classes.contains(&Some([Observations, Restricted].into())), "{classes:?}");
    assert_eq!(Vec::from_iter(tables.iter().map(BTreeSet::len)), [0, 40, 0]);
    assert!(tables[1].contains("2025-09-01,2025-08-01,HbA1c,7.01,%"), "{tables:?}");
}

#[test]
fn a_refusal_under_another_number_finds_its_patient_under_any_names() {
    let tables = under_any_names(|export| {
        let world = export.hospital();
        let rows = (1..=20).map(|person| person_row(&format!("Z{person:04}"), person, person));
        world.write_admissions("people.csv", &format!("{PEOPLE}{}", String::from_iter(rows)));
        record(&world, &row("Z0003", "objection", 0));
        released(&world, export, &[Observations])
    });
    assert_eq!(tables[1].len(), 38);
    assert!(!tables[1].iter().any(|row| row.contains("7.03")));
}

#[test]
fn credentials_have_the_same_records_under_any_names() {
    let read = |export: &Export, dictionary: &Schema| {
        let (folder, named) = (export.folder(), Columns::default());
        let inputs = [folder.path().into()];
        Found::read_described(&inputs, dictionary, &named, &|_| true, &job()).unwrap().records
    };
    let (records, renamed) = (read(&NAMED, &Schema::default()), NAMED.without_names());
    assert_eq!(records[&patient(1)].len(), 4);
    assert!(read(&NAMED, &NAMED.dictionary) == records);
    assert!(read(&renamed, &renamed.dictionary) == records);
}

#[test]
fn a_query_takes_units_from_the_dictionary_alone() {
    let count = |export: &Export| {
        let (folder, table) = (export.folder(), &export.dictionary.tables()[0]);
        fs::write(folder.path().join(SCHEMA_FILE), export.dictionary.to_toml()).unwrap();
        let (file, name) = (&table.file, &table.columns[1].name);
        let text = format!(
            "title = 't'\nkind = 'table'\nfrom = '{file}'
             where = [{{ column = '{name}', from = 30 }}]
             columns.{name} = {{ type = 'number', unit = 'g/L', convert = {{ 'g/dL' = 10.0 }} }}"
        );
        let (query, key) = (Query::parse(&text).unwrap(), Prf::new(Suite::International, &[7; 32]));
        let records = query.read(&[folder.path().into()], &job()).unwrap();
        let rules = Rules::named("cms").unwrap();
        let answer = Answer::for_query(&query, records, &key, rules, &Told::default()).ok()?;
        let answer: serde_json::Value = serde_json::from_str(&answer.to_json()).unwrap();
        answer["cells"][0]["patients"].as_u64()
    };
    let row = |n| format!("@,{}.5,g/dL\n", 3 + n % 4);
    let files = vec![file("labs.csv", "patient_id,albumin,albumin_unit", row)];
    let mut export = Export { files, dictionary: Schema::default() };
    export.dictionary = export.confirm();
    assert_eq!([count(&export), count(&export.without_names())], [Some(20); 2]);

    let mut tables = export.dictionary.tables().to_vec();
    (tables[0].columns[2].notation, tables[0].columns[2].clinical_role) = (None, None);
    export.dictionary = Schema::new(tables);
    assert_ne!(count(&export), Some(20));
}

#[test]
fn a_drafted_mapping_gives_the_same_tables_under_any_names() {
    let tables = under_any_names(|export| export.mapped().unwrap());
    assert_eq!(Vec::from_iter(tables.values().map(|text| text.lines().count())), [41, 41, 21]);
    assert!(["2025-08-01", "mmol/L"].iter().all(|cell| tables["measurement"].contains(cell)));
}

#[test]
fn a_referral_shows_and_withholds_the_same_under_any_names() {
    let shown = under_any_names(|export| {
        let view = export.referral();
        let rows = view.tables.iter().map(|table| care::table(&view, &table.name).split_off(1));
        json!([view.patient, BTreeSet::from_iter(rows)]).to_string()
    });
    assert!(["林", "I10", "HbA1c|7.01|%"].iter().all(|text| shown.contains(text)), "{shown}");
    assert!(!["李秀英", "B20", "positive"].iter().any(|text| shown.contains(text)), "{shown}");
}

#[test]
fn a_node_reads_a_table_as_its_layout_states() {
    let mut export = NAMED.clone();
    let (_, text) = &mut export.files[0];
    *text = format!("a,b,c\n1,2,3\n{text}").replace('\n', ",beside\n");
    let mut tables = export.dictionary.tables().to_vec();
    tables[0].layout = tables[0].layout.with("range", "A3:C").unwrap();
    export.dictionary = Schema::new(tables);

    let granted = [Conditions];
    let clean = released(&NAMED.hospital(), &NAMED, &granted);
    assert!(!clean[0].is_empty());
    assert_eq!(released(&export.hospital(), &export, &granted), clean);
}

#[test]
fn an_older_dictionary_keeps_its_classes_and_its_registration() {
    let mut tables = NAMED.dictionary.tables().to_vec();
    for table in &mut tables {
        *table = table.placing(|_, _| false);
        table.data_class = None;
        table.columns.iter_mut().for_each(|it| (it.data_class, it.clinical_role) = (None, None));
    }
    let bare = Export { dictionary: Schema::default(), ..NAMED.clone() };
    let [world, without] = [(); 2].map(|()| World { has_steward: false, ..bare.hospital() });
    let text = Schema::new(tables).to_toml();
    write_dictionary(&world, &text.replace("version = 4", "version = 2"));
    assert_eq!(listed_classes(&world), listed_classes(&without));

    write_dictionary(&world, &text);
    assert_eq!(world.keeper().turn().unwrap().faulty, []);
    let registered =
        world.chain().latest::<medveil_ledger::state::dataset::Dataset>(&world.dataset);
    assert_eq!(registered.unwrap().version, 1);
}
