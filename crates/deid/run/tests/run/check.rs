//! The check of a release against its input, and its questions.

mod confirmed;
mod drafts;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::detect::Language;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::study::MasterKey;
use medveil_report::{Verdict, Warning};
use medveil_run::{self as dataset, DatasetError, Question, RawData, Released, Run, RunOptions};
use medveil_schema::Schema;

use crate::common::runs::job;

const LIMITED: &str = "hipaa-limited-data-set";
const SAFE_HARBOR: &str = "hipaa-safe-harbor";
const CONTROLLED: &str = "gbt-37964-controlled";
const COHORT: &str = "research-cohort";
/// A plan whose stated risk relies on secret shifts.
const ENCLAVE: &str = "gbt-37964-enclave";
const KEY: [u8; 32] = [9; 32];

struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(0x1405_7b7e_f767_814f);
        (self.0 >> 33) as usize % limit
    }
}

struct Patient {
    id: usize,
    age: usize,
    sex: usize,
    seen: Date,
    phone: usize,
    score: usize,
}

fn patients(random: &mut Random, count: usize) -> Vec<Patient> {
    let patient = |row: usize| Patient {
        id: 4_000 + row * 7 + random.below(7),
        age: 20 + random.below(85),
        sex: random.below(2),
        seen: Date::from_day_number(19_000 + random.below(700) as i32).expect("a day of 2022"),
        phone: 1_000 + random.below(9_000),
        score: 40 + random.below(400),
    };
    (0..count).map(patient).collect()
}

type Derive = fn(&Patient) -> String;

/// Columns that disclose what Safe Harbor protects.
const DERIVED: [Derive; 13] = [
    |p| p.age.to_string(),
    |p| format!("{}.{}", p.age, p.score % 10),
    |p| (p.age * 12 + p.score % 12).to_string(),
    |p| (3_000 - p.age * 7).to_string(),
    |p| (p.age / 5).to_string(),
    |p| format!("{} y", p.age),
    |p| (p.seen.day_number() - 18_950).to_string(),
    |p| p.seen.day().to_string(),
    |p| format!("m{}", p.seen.month()),
    |p| format!("w{}", p.seen.to_iso().replace('-', "")),
    |p| p.id.to_string(),
    |p| format!("{}a", p.id),
    |p| p.phone.to_string(),
];

struct Extract {
    folder: tempfile::TempDir,
    schema: Schema,
    require_reviewed: bool,
}

impl Extract {
    fn new() -> Extract {
        let folder = tempfile::tempdir().expect("a temporary folder");
        fs::create_dir(folder.path().join("in")).expect("it is writable");
        fs::write(folder.path().join("key"), MasterKey::from_bytes(KEY).to_text()).expect("a key");
        Extract { folder, schema: Schema::default(), require_reviewed: false }
    }

    fn of_patients(patients: &[Patient], extra: &[(String, Derive)]) -> Extract {
        let names: String = extra.iter().map(|(name, _)| format!(",{name}")).collect();
        let row = |p: &Patient| {
            let cells: String = extra.iter().map(|(_, cell)| format!(",{}", cell(p))).collect();
            let (sex, seen) = (["F", "M"][p.sex], p.seen.to_iso());
            format!("{},{},{sex},{seen},617-555-{},{}{cells}", p.id, p.age, p.phone, p.score)
        };
        let header = format!("patient_id,age,sex,visit_date,phone,score{names}");
        Extract::new().table("t", &header, patients.iter().map(row))
    }

    /// 200 patients, with one more column `zq`.
    fn with_column(derive: Derive) -> Extract {
        Extract::of_patients(&patients(&mut Random(1), 200), &[("zq".to_owned(), derive)])
    }

    fn table(self, name: &str, header: &str, rows: impl Iterator<Item = String>) -> Extract {
        let text = format!("{header}\n{}\n", rows.collect::<Vec<_>>().join("\n"));
        fs::write(self.path(&format!("in/{name}.csv")), text).expect("it is writable");
        self
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn set_up(&self, plan: &str) -> Run {
        let mut options = RunOptions::default();
        (options.key, options.schema) = (Some(self.path("key")), Some(self.schema.clone()));
        options.require_reviewed = self.require_reviewed;
        let plan = Plan::from_toml(builtin::text(plan).expect("it is built in"));
        Run::new(plan.expect("a valid plan"), options).expect("valid options")
    }

    fn run(&self, plan: &str) -> Result<Released, DatasetError> {
        let (run, inputs) = (self.set_up(plan), [self.path("in")]);
        let request = run.request(&inputs, Language::En).expect("a request");
        dataset::deidentify(&request, &self.path("out"), true, &job(&AtomicBool::new(false)))
    }

    fn questions(&self, plan: &str) -> Vec<Question> {
        let (run, inputs) = (self.set_up(plan), [self.path("in")]);
        let request = run.request(&inputs, Language::En).expect("a request");
        dataset::questions(&request, &job(&AtomicBool::new(false))).expect("readable tables")
    }

    fn verifies(&self) -> bool {
        let (inputs, key) = (&[self.path("in")], &MasterKey::from_bytes(KEY));
        let raw = RawData { inputs, key, seed: None, folder: None };
        let (receipt, never) = (self.path("out/receipt.json"), AtomicBool::new(false));
        dataset::verify(&receipt, Some(&raw), &job(&never)).expect("a readable receipt").holds()
    }

    /// The cells of a column, sorted.
    fn cells(&self, side: &str, place: &str) -> Vec<String> {
        let (table, column) = place.split_once('.').expect("table.column");
        let text = fs::read_to_string(self.path(&format!("{side}/{table}.csv"))).expect(place);
        let mut rows = text.lines().map(|line| line.split(',').collect::<Vec<_>>());
        let at = rows.next().and_then(|names| names.iter().position(|name| *name == column));
        let mut cells: Vec<_> = rows.map(|row| row[at.expect(place)].to_owned()).collect();
        cells.sort();
        cells
    }

    fn is_kept(&self, place: &str) -> bool {
        self.cells("in", place) == self.cells("out", place)
    }

    fn joins(&self, child: &str, parent: &str) -> bool {
        let keys = self.cells("out", parent);
        self.cells("out", child).iter().all(|key| !key.is_empty() && keys.contains(key))
    }
}

fn warnings(released: &Released, code: &str) -> String {
    released.report.warnings(code).map(|(_, warning)| warning.words.en.clone() + "\n").collect()
}

/// Returns how many derived columns there were, and how many of them were only questioned.
fn release_derived_columns(seeds: std::ops::Range<u64>) -> (usize, usize) {
    let (mut derived, mut questioned) = (0, 0);
    for seed in seeds {
        let random = &mut Random(seed);
        let count = 80 + random.below(200);
        let people = patients(random, count);
        let mut chosen = BTreeMap::new();
        for _ in 0..3 {
            let name: String = (0..3).map(|_| char::from(b"qxzjkvw"[random.below(7)])).collect();
            chosen.insert(name, random.below(DERIVED.len()));
        }
        let extra: Vec<_> = chosen.iter().map(|(name, at)| (name.clone(), DERIVED[*at])).collect();
        let extract = Extract::of_patients(&people, &extra);
        let asked = warnings(&extract.run(SAFE_HARBOR).expect("a release"), Warning::QUESTION);
        for (name, derivation) in chosen {
            let place = format!("t.{name}");
            let is_kept = extract.is_kept(&place);
            assert!(!is_kept || asked.contains(&place), "seed {seed}, derivation {derivation}");
            (derived, questioned) = (derived + 1, questioned + usize::from(is_kept));
        }
        assert!(extract.is_kept("t.score") && extract.is_kept("t.sex"), "seed {seed}");
    }
    (derived, questioned)
}

#[test]
fn no_derived_copy_leaves_unless_a_question_names_it() {
    let (derived, questioned) = release_derived_columns(0..40);
    assert!(questioned * 10 <= derived, "{questioned} of {derived} were left unprotected");
}

#[test]
#[ignore = "a measurement: 1,000 releases"]
fn no_derived_copy_leaves_in_a_thousand_cases() {
    let (derived, questioned) = release_derived_columns(0..1000);
    assert!(questioned * 10 <= derived, "{questioned} of {derived} were left unprotected");
}

#[test]
fn unrelated_columns_raise_no_alarm_in_tables_of_any_size() {
    for (seed, count) in (0..).zip([3, 8, 15, 30, 60, 400, 3000]) {
        let extra: [(String, Derive); 3] = [
            ("smoker".to_owned(), |p| (p.score % 2).to_string()),
            ("stage".to_owned(), |p| (p.score % 5).to_string()),
            ("ldl".to_owned(), |p| format!("{}.{}", p.score % 7, p.score)),
        ];
        let extract = Extract::of_patients(&patients(&mut Random(seed), count), &extra);
        let released = extract.run(SAFE_HARBOR).unwrap();
        assert_eq!(warnings(&released, Warning::CHANGED_BY_CHECK), "", "{count} rows");
        assert!(!warnings(&released, Warning::QUESTION).contains("protected"), "{count} rows");
    }
}

#[test]
fn copy_of_an_age_is_top_coded_and_the_receipt_repeats_it() {
    let extract = Extract::with_column(DERIVED[0]);
    let released = extract.run(SAFE_HARBOR).unwrap();
    assert_eq!(extract.cells("out", "t.zq"), extract.cells("out", "t.age"));
    assert!(!extract.is_kept("t.zq") && released.receipt.open_questions().is_some());
    assert!(extract.verifies());
}

#[test]
fn copy_in_a_joined_table_is_found() {
    let people = patients(&mut Random(8), 80);
    let row = |p: &Patient| format!("{},{},{}", p.id, DERIVED[3](p), p.score);
    let rows = people.iter().chain(&people).map(row);
    let extract = Extract::of_patients(&people, &[]).table("labs", "patient_id,zq,ldl", rows);
    let changes = warnings(&extract.run(SAFE_HARBOR).unwrap(), Warning::CHANGED_BY_CHECK);
    assert!(changes.contains("`t.age`"), "{changes}");
    assert!(extract.cells("out", "labs.zq").concat().is_empty() && extract.is_kept("labs.ldl"));
}

#[test]
fn answer_closes_its_question_also_for_the_next_extract() {
    let mut extract = Extract::with_column(DERIVED[3]);
    extract.require_reviewed = true;
    let error = extract.run(SAFE_HARBOR).err().unwrap();
    assert!(matches!(error, DatasetError::Refused { .. }), "{error}");
    assert_eq!(fs::read_dir(extract.path("")).unwrap().count(), 2, "only the input and the key");
    let answer = |schema: Schema, question: &Question| match question.columns[0].as_str() {
        "t.zq" => question.answer("keep").unwrap().apply(&schema),
        _ => question.answers[0].apply(&schema),
    };
    let answers = extract.questions(SAFE_HARBOR).iter().fold(Schema::default(), answer);
    let mut next =
        Extract::of_patients(&patients(&mut Random(2), 150), &[("zq".into(), DERIVED[3])]);
    (next.schema, next.require_reviewed) = (Schema::from_toml(&answers.to_toml()).unwrap(), true);
    assert_eq!(next.run(SAFE_HARBOR).unwrap().receipt.open_questions(), Some(0));
    assert!(next.is_kept("t.zq"));

    let mut without = Extract::of_patients(&patients(&mut Random(3), 20), &[]);
    without.schema = answers;
    let error = without.run(SAFE_HARBOR).err().unwrap().to_string();
    assert!(error.contains("answer about `zq`, but t.csv no longer has this column"), "{error}");
}

#[test]
fn sample_values_reach_only_the_questions() {
    let extract = Extract::with_column(|p| (77_000 - p.age * 13).to_string() + ".25");
    let released = extract.run(SAFE_HARBOR).unwrap();
    let question = &extract.questions(SAFE_HARBOR)[0];
    assert_eq!(question.columns, ["t.zq"]);
    let value = question.samples[0].split(' ').next().unwrap();
    let mut texts = vec![released.report.to_json_text(), released.report.to_html(Language::En)];
    let files = fs::read_dir(extract.path("out")).unwrap();
    texts.extend(files.map(|file| {
        String::from_utf8_lossy(&fs::read(file.unwrap().path()).unwrap()).into_owned()
    }));
    assert!(texts.iter().all(|text| !text.contains(value)));
    let report = fs::read_to_string(extract.path("out/report.html")).unwrap();
    assert!(report.contains("open; the steward answers"));
}

#[test]
fn other_codings_of_quasi_identifiers_do_not_undo_k() {
    let extra: [(String, Derive); 2] =
        [("zq".into(), |p| (p.sex + 1).to_string()), ("zx".into(), |p| (p.age / 3).to_string())];
    let extract = Extract::of_patients(&patients(&mut Random(5), 300), &extra);
    extract.run(CONTROLLED).unwrap();
    let text = fs::read_to_string(extract.path("out/t.csv")).unwrap();
    let mut classes = BTreeMap::<_, usize>::new();
    for row in text.lines().skip(1).map(|line| line.split(',').collect::<Vec<_>>()) {
        *classes.entry([1, 2, 6, 7].map(|at| row[at])).or_default() += 1;
    }
    assert!(classes.values().all(|size| *size >= 5));
}

#[test]
fn unmeasured_requirement_is_not_met_and_raises_questions() {
    let rows = (0..60).map(|row| format!("{},{},{}.5", 500 + row, row * 7 % 5, row * 37 % 61));
    let extract = Extract::new().table("t", "patient_id,zq,ldl", rows);
    let released = extract.run(CONTROLLED).unwrap();
    assert_eq!(released.report.verdict, Verdict::NotMeasured);
    assert!(!released.report.to_json_text().contains("\"acceptable\": true"));
    assert_eq!(released.receipt.risk["t.csv"]["found"]["guess"], 1.0, "a draft's upper end");
    assert!(warnings(&released, Warning::QUESTION).contains("t.zq"));
}

#[test]
fn patients_numbers_join_under_any_header() {
    let people = patients(&mut Random(4), 60);
    let rows = (0..20).map(|row| format!("{},{}", people[row].id, people[59 - 2 * row].id));
    let extract = Extract::of_patients(&people, &[]).table("grafts", "patient_id,zq", rows);
    let released = extract.run(LIMITED).unwrap();
    assert!(extract.joins("grafts.zq", "t.patient_id") && !extract.is_kept("grafts.zq"));
    assert_eq!(released.report.warnings(Warning::JOIN_CHECKED).count(), 2);
}

#[test]
fn patients_numbers_are_found_among_those_of_other_people() {
    let code = |n: usize| format!("{:06x}", n * 0x9e37_79b1 % 0xff_ffff);
    let people = (0..80).map(|n| format!("{},{}", code(n), ["F", "M"][n % 2]));
    let contacts = (0..160).map(|n| format!("{},{}", code(n / 2), code(50 + n / 3)));
    let extract = Extract::new().table("t", "patient_id,sex", people);
    let extract = extract.table("met", "patient_id,zq", contacts);
    extract.run(LIMITED).unwrap();
    let (raw, released) = (extract.cells("in", "met.zq"), extract.cells("out", "met.zq"));
    assert!(released.iter().all(|cell| !cell.is_empty() && !raw.contains(cell)));
    let patients = extract.cells("out", "t.patient_id");
    assert_eq!(released.iter().filter(|cell| patients.contains(cell)).count(), 90);
}

#[test]
fn weeks_are_found_in_a_file_that_is_sorted_by_date() {
    let mut people = patients(&mut Random(5), 200);
    people.sort_by_key(|patient| patient.seen.day_number());
    let period: Derive = |p| format!("{} p{}", p.seen.year(), p.seen.day_number() / 28);
    let extract = Extract::of_patients(&people, &[("zq".to_owned(), period)]);
    extract.run(SAFE_HARBOR).unwrap();
    assert!(extract.cells("out", "t.zq").iter().all(String::is_empty));
}

#[test]
fn running_numbers_join_the_only_table_that_they_fill() {
    let random = &mut Random(6);
    let orders = (1..=40).map(|id| format!("{id},{}", 1 + random.below(25)));
    let extract = Extract::new()
        .table("patients", "id,sex", (1..=25).map(|id| format!("{id},F")))
        .table("orders", "id,patient_id", orders);
    let item = |id| format!("{id},{},{},2024-03-{}", 1 + id * 7 % 40, 1 + id % 3, 10 + id % 19);
    let extract = extract.table("items", "id,zq_id,days,start_date", (1..=90).map(item));
    extract.run(LIMITED).unwrap();
    assert!(extract.joins("items.zq_id", "orders.id") && extract.is_kept("items.days"));
    assert!(extract.cells("out", "items.start_date").iter().all(|day| day.len() == 10));
}

#[test]
fn answer_about_one_column_overrides_that_about_its_group() {
    let extra: [(String, Derive); 3] = [
        ("catchment".into(), |p| (4107 + p.phone % 5 * 613).to_string()),
        ("pathway".into(), |p| (2203 + p.phone % 7 * 911).to_string()),
        ("bundle".into(), |p| (1109 + p.phone % 3 * 977).to_string()),
    ];
    let mut extract = Extract::of_patients(&patients(&mut Random(9), 120), &extra);
    let [group] = &extract.questions(SAFE_HARBOR)[..] else { panic!("not one question") };
    assert_eq!(group.columns, ["t.catchment", "t.pathway", "t.bundle"]);
    let accepted = group.answers[0].apply(&Schema::default());
    extract.schema = group.parts[0].answer("geography").unwrap().apply(&accepted);
    assert_eq!(extract.run(SAFE_HARBOR).unwrap().receipt.open_questions(), Some(0));
    assert!(!extract.is_kept("t.catchment") && extract.is_kept("t.pathway"));
}

#[test]
fn one_number_in_several_sites_is_refused_until_it_is_answered() {
    let row = |n: usize| format!("{},{},19{}-05-06", n / 10, 1 + n % 10, 40 + n);
    let mut extract = Extract::new().table("t", "site,patient_id,birth_date", (0..30).map(row));
    let error = extract.run(LIMITED).err().unwrap().to_string();
    assert!(error.contains("t.patient_id") && error.contains("different sites"), "{error}");
    assert_eq!(fs::read_dir(extract.path("")).unwrap().count(), 2, "only the input and the key");
    extract.schema = extract.questions(LIMITED)[0].answers[0].apply(&Schema::default());
    assert!(warnings(&extract.run(LIMITED).unwrap(), "merged-patients").contains("patient_id"));
}

#[test]
fn columns_that_change_late_in_a_long_table_are_noticed() {
    let people = patients(&mut Random(10), 5000);
    let row = |(row, p): (usize, &Patient)| {
        let late = |from: usize, value: usize| (row >= from).then(|| value.to_string());
        let copy = late(4850, p.age).unwrap_or_else(|| (p.score % 50).to_string());
        let sparse = late(4970, p.score * 3 % 70 * 13).unwrap_or_default();
        let phone = late(4999, p.phone).map(|end| format!("617-555-{end}")).unwrap_or_default();
        format!("{},{},{copy},{sparse},{phone}", p.id, p.age)
    };
    let rows = people.iter().enumerate().map(row);
    let extract = Extract::new().table("t", "patient_id,age,level,score,phone", rows);
    let released = extract.run(SAFE_HARBOR).unwrap();
    assert!(warnings(&released, Warning::CHANGED_BY_CHECK).contains("level repeats"));
    assert!(warnings(&released, Warning::QUESTION).contains("t.score"));
    assert!(warnings(&released, Warning::GUESSED).contains("phone"));
}

#[test]
fn at_most_twenty_questions_are_open() {
    let extra: Vec<_> = (0..260).map(|number| (format!("q{number}"), DERIVED[3])).collect();
    let extract = Extract::of_patients(&patients(&mut Random(7), 30), &extra);
    assert_eq!(extract.questions(SAFE_HARBOR).len(), 20);
}

#[test]
fn join_with_missing_values_is_not_reported_as_whole() {
    let code = |n: usize| format!("K{}Q", 100 + n * 7);
    let codes = (0..40).map(|n| format!("{},kind {n}", code(n)));
    let rows = (0..210).map(|row| format!("{},{}", 500 + row, code(row % 42)));
    let extract = Extract::new().table("codes", "test_code,description", codes);
    let released = extract.table("t", "patient_id,test_code", rows).run(LIMITED).unwrap();
    assert_eq!(warnings(&released, Warning::JOIN_CHECKED), "");
    assert!(warnings(&released, "join-orphans").contains("2 of 42"));
}

#[test]
fn columns_taken_for_identifiers_are_named_and_questions_are_few() {
    let names = (b'a'..=b'z').map(|letter| format!("z{}", char::from(letter)));
    let extra: Vec<_> = names.map(|name| (name, DERIVED[3])).collect();
    let extract = Extract::of_patients(&patients(&mut Random(7), 100), &extra);
    let released = extract.run(SAFE_HARBOR).unwrap();
    let guessed = warnings(&released, Warning::GUESSED);
    assert!(guessed.contains("phone") && guessed.contains("patient_id"), "{guessed}");
    let asked = warnings(&released, Warning::QUESTION);
    assert!(extra.iter().all(|(name, _)| asked.contains(&format!("t.{name}"))), "{asked}");
    assert!(asked.lines().count() <= 5, "{asked}");
    let cells = extra.iter().flat_map(|(name, _)| extract.cells("out", &format!("t.{name}")));
    assert_eq!(cells.collect::<BTreeSet<_>>(), [String::new()].into());
}

/// The day on which the follow-up of every fourth patient ends.
const CLOSING_DAY: i32 = 20_000;

/// A trial with the follow-up in days and in months. `entry` may stand in a table of its own.
fn trial(is_split: bool) -> Extract {
    let people = patients(&mut Random(3), 200);
    let follow_up = |p: &Patient| {
        let days = match p.phone % 4 {
            0 => CLOSING_DAY - p.seen.day_number(),
            _ => p.score as i32 - 40 + p.age as i32 % 9,
        };
        let last = p.seen.shifted(days).expect("a day of this century").to_iso();
        format!("{last},{days},{:.1},{}", f64::from(days) / 30.44, p.phone % 500)
    };
    let entry = |p: &Patient| format!("{},{}", p.id, p.seen.to_iso());
    let (first, second) = ("patient_id,entry_date", "last_date,zq,zr,score");
    if is_split {
        let rows = people.iter().map(|p| format!("{},{}", p.id, follow_up(p)));
        let entries = Extract::new().table("patients", first, people.iter().map(entry));
        return entries.table("t", &format!("patient_id,{second}"), rows);
    }
    let rows = people.iter().map(|p| format!("{},{}", entry(p), follow_up(p)));
    Extract::new().table("t", &format!("{first},{second}"), rows)
}

#[test]
fn durations_that_end_on_one_day_are_emptied_and_questioned() {
    for (plan, is_split) in [(SAFE_HARBOR, false), (ENCLAVE, false), (ENCLAVE, true)] {
        let extract = trial(is_split);
        let asked = warnings(&extract.run(plan).unwrap(), Warning::QUESTION);
        for place in ["t.zq", "t.zr"] {
            assert!(extract.cells("out", place).iter().all(String::is_empty), "{plan}");
            assert!(asked.contains(place) && asked.contains("ends on one day"), "{asked}");
        }
        assert!(extract.is_kept("t.score"));
    }
}

#[test]
fn durations_stay_if_the_shift_is_no_secret_or_nobody_can_know_the_day() {
    let extract = trial(false);
    extract.run(LIMITED).unwrap();
    assert!(extract.is_kept("t.zq"));

    let mut extract = trial(false);
    let declared = "version = 1\n[[table]]\nfile = 't.csv'\n\
                    columns = [{ name = 'last_date', shift-all = true }]";
    extract.schema = Schema::from_toml(declared).unwrap();
    extract.run(ENCLAVE).unwrap();
    assert!(extract.is_kept("t.zq"));
}

#[test]
fn a_duration_from_or_to_a_day_of_ten_patients_is_emptied() {
    let people = patients(&mut Random(5), 40);
    let closing = Date::from_day_number(CLOSING_DAY).unwrap();
    for (plan, direction) in [(ENCLAVE, 1), (ENCLAVE, -1), (SAFE_HARBOR, 1)] {
        let row = |(n, p): (usize, &Patient)| {
            let common = closing.shifted((direction - 1) * 600).unwrap();
            let last =
                if n < 10 { common } else { p.seen.shifted(direction * p.score as i32).unwrap() };
            let weeks = (last.day_number() - p.seen.day_number()).abs() / 7;
            format!("{},{},{},{weeks},{}", p.id, p.seen.to_iso(), last.to_iso(), p.phone % 60)
        };
        let header = "patient_id,visit_date,event_date,zq,score";
        let extract = Extract::new().table("t", header, people.iter().enumerate().map(row));
        let asked = warnings(&extract.run(plan).unwrap(), Warning::QUESTION);
        assert!(extract.cells("out", "t.zq").iter().all(String::is_empty), "{plan} {direction}");
        assert!(asked.contains("t.zq") && asked.contains("many patients"), "{asked}");
        assert!(extract.is_kept("t.score"));
    }
}

#[test]
fn a_height_is_not_the_hours_of_a_fixed_interval() {
    let row = |n: usize| {
        let first = Date::from_day_number(19_000 + n.max(20) as i32).unwrap();
        let second = first.shifted(7).unwrap();
        format!("P{},{},{},{}", 70_001 + n, first.to_iso(), second.to_iso(), 150 + n * 7 % 40)
    };
    let header = "patient_id,visit_date,event_date,height";
    let extract = Extract::new().table("t", header, (0..60).map(row));
    extract.run(ENCLAVE).unwrap();
    assert!(extract.is_kept("t.height"));
}

#[test]
fn the_rounds_of_a_survey_are_removed_unless_nobody_can_know_them() {
    let round = |n: usize| ["2019-04-09", "2020-02-18", "2021-09-07", "2022-05-24"][n % 4];
    let row = |n: usize| format!("P{},{}", 70_001 + n, round(n));
    let removed = |plan: &str, schema: Schema| {
        let mut extract = Extract::new().table("t", "patient_id,exam_date", (0..40).map(row));
        extract.schema = schema;
        let is_told = !warnings(&extract.run(plan).unwrap(), "common-dates").is_empty();
        let cells = extract.cells("out", "t.exam_date");
        (cells.iter().filter(|cell| cell.is_empty()).count(), is_told)
    };
    assert_eq!(removed(ENCLAVE, Schema::default()), (40, true));
    let declared = "version = 1\n[[table]]\nfile = 't.csv'\n\
                    columns = [{ name = 'exam_date', shift-all = true }]";
    assert_eq!(removed(ENCLAVE, Schema::from_toml(declared).unwrap()), (0, false));
}

#[test]
fn an_age_is_a_duration_only_from_the_birth() {
    let row = |n: usize| format!("P{},2010-03-{},{}", 70_001 + n, 10 + n, 70 - n);
    let extract = Extract::new().table("t", "patient_id,enrol_date,age", (0..20).map(row));
    extract.run(SAFE_HARBOR).unwrap();
    assert!(extract.is_kept("t.age"));
}

#[test]
fn years_with_fractions_are_shifted_or_cut_like_other_dates() {
    let year = |day: Date| format!("{:.9}", 1970.0 + f64::from(day.day_number()) / 365.25);
    let people = patients(&mut Random(1), 200);
    let row =
        |p: &Patient| format!("{},{},{}", p.id, year(p.seen), year(p.seen.shifted(731).unwrap()));
    let extract = Extract::new().table("t", "patient_id,zq,zr", people.iter().map(row));
    extract.run(SAFE_HARBOR).unwrap();
    assert!(extract.cells("out", "t.zq").iter().all(|cell| ["2022", "2023"].contains(&&**cell)));
    extract.run(COHORT).unwrap();
    let sum = |side, place| -> f64 {
        extract.cells(side, place).iter().map(|cell| cell.parse::<f64>().unwrap()).sum()
    };
    assert!((sum("out", "t.zr") - sum("out", "t.zq") - 200.0 * 731.0 / 365.25).abs() < 0.01);
    assert!((sum("out", "t.zq") - sum("in", "t.zq")).abs() > 0.1);
}

#[test]
fn a_lower_age_goes_if_the_same_record_has_one_of_the_oldest() {
    let people = patients(&mut Random(1), 200);
    let row = |p: &Patient| format!("{},{},{}", p.id, p.age - p.score % 15, p.age);
    let extract =
        Extract::new().table("t", "patient_id,age_at_entry,age_at_exit", people.iter().map(row));
    extract.run(SAFE_HARBOR).unwrap();
    let oldest = |place| extract.cells("out", place).iter().filter(|age| *age == "90+").count();
    assert!(oldest("t.age_at_exit") > 10 && oldest("t.age_at_entry") == oldest("t.age_at_exit"));
}

#[test]
fn one_ward_has_one_pseudonym_in_both_columns() {
    let last = |n: usize| 10 + (n + usize::from(n.is_multiple_of(10))) % 12;
    let row = |n: usize| format!("P{},{},{}", 70_001 + n, 10 + n % 12, last(n));
    let extract =
        Extract::new().table("t", "patient_id,first_wardid,last_wardid", (0..120).map(row));
    extract.run(SAFE_HARBOR).unwrap();
    assert!(!extract.is_kept("t.last_wardid") && extract.joins("t.last_wardid", "t.first_wardid"));
}

#[test]
fn a_mark_for_a_missing_date_is_no_lost_value() {
    let died = |p: &Patient| match p.score % 10 {
        0 => p.seen.shifted(p.phone as i32 % 900).unwrap().to_iso(),
        _ => "NA".to_owned(),
    };
    let people = patients(&mut Random(1), 200);
    let extract = Extract::of_patients(&people, &[("death_date".to_owned(), died)]);
    let released = extract.run(COHORT).unwrap();
    assert!(!released.report.files[0].lost_columns().contains(&"death_date"));
}
