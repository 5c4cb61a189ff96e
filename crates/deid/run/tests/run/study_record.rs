//! The releases of a study join, whatever changes in its input, or the run says that they do not.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::detect::Language;
use medveil_deid_core::identity::Precedent;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::receipt::Receipt;
use medveil_deid_core::study::MasterKey;
use medveil_errors::Message;
use medveil_report::Warning;
use medveil_run::{DatasetError, Released, Run, RunOptions, deidentify, deidentify_and_approve};
use medveil_schema::Schema;
use medveil_table::Job;

use crate::common::runs;

const PLAN: &str = "hipaa-limited-data-set";

/// A file's name and text.
pub(crate) type Input = (&'static str, String);

/// A folder with a key, and a plan. The release `NAME` is made of `NAME.in`.
pub(crate) struct Hospital(tempfile::TempDir, fn() -> Plan);

impl Hospital {
    pub(crate) fn new() -> Hospital {
        let hospital = Hospital(tempfile::tempdir().unwrap(), || plan(PLAN));
        hospital.set_key(7);
        hospital
    }

    /// With a plan that removes the days that many patients share.
    fn hiding_shifts() -> Hospital {
        Hospital(Hospital::new().0, plan_with_secret_shifts)
    }

    fn set_key(&self, byte: u8) {
        let text = MasterKey::from_bytes([byte; 32]).to_text();
        fs::write(self.path("key"), text.as_bytes()).unwrap();
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(crate) fn options(&self) -> RunOptions {
        let mut options = RunOptions::default();
        (options.key, options.study) = (Some(self.path("key")), Some("heart".into()));
        options
    }

    pub(crate) fn after(&self, release: &str) -> RunOptions {
        let mut options = self.options();
        options.earlier.push(self.path(release));
        options
    }

    pub(crate) fn write(&self, name: &str, files: &[Input]) -> [PathBuf; 1] {
        let folder = self.path(&format!("{name}.in"));
        fs::create_dir_all(&folder).unwrap();
        files.iter().for_each(|(file, text)| fs::write(folder.join(file), text).unwrap());
        [folder]
    }

    pub(crate) fn try_release(
        &self,
        name: &str,
        files: &[Input],
        plan: Plan,
        options: RunOptions,
    ) -> Result<Released, DatasetError> {
        let (inputs, run) = (self.write(name, files), Run::new(plan, options).unwrap());
        let request = run.request(&inputs, Language::En).unwrap();
        deidentify(&request, &self.path(name), false, &runs::job(&AtomicBool::new(false)))
    }

    /// Returns the warnings that the release does not join.
    fn release_with(&self, name: &str, files: &[Input], options: RunOptions) -> String {
        differences(&self.try_release(name, files, self.1(), options).unwrap())
    }

    fn release(&self, name: &str, files: &[Input]) -> String {
        self.release_with(name, files, self.options())
    }

    /// Repeats a release without the record.
    pub(crate) fn prove(&self, name: &str) {
        let inputs = [self.path(&format!("{name}.in"))];
        runs::prove(&inputs, &self.path(name), &runs::job(&AtomicBool::new(false)));
    }

    /// The distinct rows of a released file, reduced to these columns.
    pub(crate) fn rows(&self, file: &str, columns: &[usize]) -> BTreeSet<Vec<String>> {
        let cells = |line: &str| {
            let cells: Vec<&str> = line.split(',').collect();
            columns.iter().map(|at| cells[*at].to_owned()).collect()
        };
        fs::read_to_string(self.path(file)).unwrap().lines().skip(1).map(cells).collect()
    }

    fn segments(&self, release: &str) -> BTreeSet<String> {
        let text = fs::read_to_string(self.path(release).join("adt.hl7")).unwrap();
        text.split('\r').filter(|line| line.starts_with("PID")).map(str::to_owned).collect()
    }

    pub(crate) fn record(&self) -> PathBuf {
        let files = self.path("key.studies").read_dir().unwrap();
        let mut paths = files.map(|entry| entry.unwrap().path());
        paths.find(|path| path.extension().is_some_and(|ending| ending == "json")).unwrap()
    }

    pub(crate) fn forget(&self) {
        fs::remove_dir_all(self.path("key.studies")).unwrap();
        // As for a study that began before there were records, the key has counted nothing.
        let key = fs::read_to_string(self.path("key")).unwrap();
        fs::write(self.path("key"), key.split("disclosures").next().unwrap()).unwrap();
    }
}

pub(crate) fn plan(name: &str) -> Plan {
    Plan::from_toml(builtin::text(name).unwrap()).unwrap()
}

/// Its limit on the risk holds only while the recipient does not know the shifts.
fn plan_with_secret_shifts() -> Plan {
    let limit = "[privacy]\nmax-risk = 1.0\nsearch = false\n";
    Plan::from_toml(&builtin::text(PLAN).unwrap().replace("[privacy]\n", limit)).unwrap()
}

pub(crate) fn warnings(released: &Released, code: &str) -> String {
    released.report.warnings(code).map(|(_, warning)| warning.words.en.clone()).collect()
}

fn differences(released: &Released) -> String {
    warnings(released, Warning::STUDY_DIFFERS)
}

fn table(name: &'static str, header: &str, row: impl Fn(u32) -> String) -> Input {
    (name, format!("{header}\n{}\n", (1..=14).map(row).collect::<Vec<_>>().join("\n")))
}

fn patients(name: &'static str) -> Input {
    let row = |at| format!("P73{at:03},M81{at:03},19{}-03-{at:02}", 50 + at);
    table(name, "patient_id,mrn,birth_date", row)
}

fn labs() -> Input {
    let row = |at| format!("M81{at:03},2024-05-{at:02},{at}.5");
    table("labs.csv", "mrn,test_date,glucose", row)
}

fn messages() -> Input {
    let message = |at| {
        format!(
            "MSH|^~\\&|HIS||||20240105||ADT^A01|1|P|2.5.1\r\
             PID|1||M81{at:03}^^^N^MR~E55{at:03}^^^MPI^PI||||19{}03{at:02}\r",
            50 + at
        )
    };
    ("adt.hl7", (1..=14).map(message).collect())
}

#[test]
fn an_added_table_keeps_every_date_shift() {
    let hospital = Hospital::new();
    hospital.release("a", &[patients("patients.csv")]);
    let first = hospital.rows("a/patients.csv", &[0, 1, 2]);
    assert_eq!(hospital.release("b", &[patients("cohort.csv"), labs()]), "");
    assert_eq!(hospital.rows("b/cohort.csv", &[0, 1, 2]), first);
    hospital.forget();
    hospital.prove("b");

    assert_eq!(hospital.release_with("c", &[patients("p.csv"), labs()], hospital.after("a")), "");
    assert_eq!(hospital.rows("c/p.csv", &[0, 1, 2]), first);
    assert_eq!(hospital.release("d", &[patients("p.csv"), labs()]), "", "the record is rebuilt");
    assert_eq!(hospital.rows("d/labs.csv", &[0, 1]), hospital.rows("b/labs.csv", &[0, 1]));
    let record = fs::read_to_string(hospital.record()).unwrap();
    assert!(!record.contains("P730") && !record.contains("M810"));
}

/// A follow-up in which the first `alive` patients reach the closing day.
fn exits(header: &str, alive: u32) -> [Input; 1] {
    let exit = |at| if at <= alive { "2024-12-31".into() } else { format!("2024-07-{at:02}") };
    let row = |at| format!("P73{at:03},{},2023-02-{at:02},{}", at % 2, exit(at));
    [table("exits.csv", &format!("patient_id,status,entry_date,{header}"), row)]
}

#[test]
fn a_closing_day_stays_removed_in_a_release_with_few_patients_on_it() {
    let hospital = Hospital::hiding_shifts();
    let removed = |release: &str, files: &[Input], options: RunOptions| {
        hospital.try_release(release, files, hospital.1(), options).unwrap();
        hospital.prove(release);
        let rows = hospital.rows(&format!("{release}/exits.csv"), &[0, 3]);
        rows.iter().filter(|row| row[1].is_empty()).count()
    };
    let later = exits("EXIT_DATE", 2);
    assert_eq!(removed("first", &exits("exit_date", 8), hospital.options()), 8);
    assert_eq!(removed("second", &later, hospital.options()), 2);
    assert_eq!(removed("renamed", &exits("last_date", 1), hospital.options()), 1);
    for file in [hospital.record(), hospital.path("second/receipt.json")] {
        assert!(!fs::read_to_string(file).unwrap().contains("2024-12-31"));
    }
    hospital.forget();
    assert_eq!(removed("alone", &later, hospital.options()), 0);
    assert_eq!(removed("rebuilt", &later, hospital.after("first")), 2);
}

#[test]
fn a_study_whose_shifts_were_secret_never_shifts_a_closing_day() {
    let (hospital, cancelled) = (Hospital::new(), AtomicBool::new(false));
    let inputs = hospital.write("exits", &exits("exit_date", 8));
    let removed = [false, true].map(|secret_shifts| {
        let precedent = Precedent { secret_shifts, ..Precedent::default() };
        let study = runs::study(&plan(PLAN), "heart").following(precedent);
        let (out, job) = (hospital.path(&secret_shifts.to_string()), runs::job(&cancelled));
        runs::release_for(&plan(PLAN), &study, [1; 32], &inputs, &out, &job);
        runs::prove(&inputs, &out, &job);
        let rows = hospital.rows(&format!("{secret_shifts}/exits.csv"), &[0, 3]);
        rows.iter().filter(|row| row[1].is_empty()).count()
    });
    assert_eq!(removed, [0, 8]);
}

#[test]
fn a_day_that_was_shifted_stays_shifted_when_another_column_is_dropped() {
    let seen = |at| if at == 1 { "2024-12-31".into() } else { format!("2024-05-{at:02}") };
    let visit = |at| format!("P73{at:03},{}", seen(at));
    let with_exit = |at| format!("{},2024-12-31", visit(at));
    let hospital = Hospital::hiding_shifts();
    hospital.release("first", &[table("exits.csv", "patient_id,visit_date,exit_date", with_exit)]);
    hospital.release("second", &[table("exits.csv", "patient_id,visit_date", visit)]);
    let visits = |release: &str| hospital.rows(&format!("{release}/exits.csv"), &[0, 1]);
    assert_eq!(visits("first"), visits("second"));
}

#[test]
fn a_closing_day_is_recognised_as_a_day_number_of_sas() {
    let hospital = Hospital::hiding_shifts();
    hospital.release("first", &exits("exit_date", 8));
    // Day 23,741 of SAS is 31 December 2024.
    let row = |at| format!("P73{at:03},{},{},{}", at % 2, 23_040 + at, 23_752 - 11 * at);
    let later = [table("exits.csv", "patient_id,status,entry_date,exit_date", row)];
    let released =
        hospital.try_release("second", &later, hospital.1(), hospital.options()).unwrap();
    hospital.prove("second");
    let rows = hospital.rows("second/exits.csv", &[0, 3]);
    assert_eq!(rows.iter().filter(|row| row[1].is_empty()).count(), 1);
    assert!(warnings(&released, Warning::STUDY_FOLLOWED).contains("shared days"));
}

#[test]
fn a_follow_up_stays_removed_in_a_release_with_few_patients_on_its_closing_day() {
    let hospital = Hospital::hiding_shifts();
    for (release, alive) in [("first", 14), ("second", 2)] {
        hospital.release(release, &follow_up(&["fu_days"], alive));
        hospital.prove(release);
        let values = hospital.rows(&format!("{release}/exits.csv"), &[2]);
        assert_eq!(values, BTreeSet::from([vec![String::new()]]), "{release}");
    }
}

/// The chosen columns of a follow-up in which the first `alive` patients reach 31 December 2024.
fn follow_up(columns: &[&str], alive: u32) -> [Input; 1] {
    let row = |at: u32| {
        let entry = Date::new(2023, 3, 2 * at as u8).unwrap();
        let days = if at <= alive { 672 - 2 * at } else { 30 + at * at * 37 % 400 };
        let cell = |column: &&str| match *column {
            "exit_date" => entry.shifted(days as i32).unwrap().to_iso(),
            "fu_days" => days.to_string(),
            "zq" => format!("{:.1}", f64::from(days) / 7.0),
            "export_date" => "2025-01-15".to_owned(),
            "flag" => (at % 2).to_string(),
            _ => (at * at % 17 + 60).to_string(),
        };
        let cells: Vec<String> = columns.iter().map(cell).collect();
        format!("P73{at:03},{},{}", entry.to_iso(), cells.join(","))
    };
    [table("exits.csv", &format!("patient_id,entry_date,{}", columns.join(",")), row)]
}

#[test]
fn a_duration_that_is_new_in_a_later_release_is_emptied() {
    let is_emptied = |hospital: &Hospital, release: &str, column: usize| {
        let values = hospital.rows(&format!("{release}/exits.csv"), &[column]);
        values == BTreeSet::from([vec![String::new()]])
    };
    for (first, later) in [
        ("exit_date", &["zq", "exit_date", "flag"][..]),
        ("fu_days", &["zq", "fu_days", "flag"]),
        ("exit_date", &["zq"]),
        ("fu_days", &["zq"]),
    ] {
        let hospital = Hospital::hiding_shifts();
        hospital.release("first", &follow_up(&[first], 14));
        hospital.release("second", &follow_up(later, 2));
        hospital.prove("second");
        assert!(is_emptied(&hospital, "second", 2), "{later:?}");
        assert!(later.len() == 1 || !is_emptied(&hospital, "second", 4), "{later:?}");
        hospital.forget();
        let (files, mut options) = (follow_up(later, 2), hospital.options());
        let inputs = hospital.write("alone", &files);
        options.schema = Some(runs::answering_open(&hospital.1(), &inputs));
        hospital.try_release("alone", &files, hospital.1(), options).unwrap();
        assert!(!is_emptied(&hospital, "alone", 2), "{later:?}");
    }
}

#[test]
fn the_question_about_a_new_column_stays_open_until_it_is_answered() {
    let (hospital, later) = (Hospital::hiding_shifts(), follow_up(&["pulse", "exit_date"], 2));
    hospital.release("first", &follow_up(&["exit_date"], 14));
    let release = |name: &str, options: RunOptions| {
        let released = hospital.try_release(name, &later, hospital.1(), options).unwrap();
        let is_asked = warnings(&released, Warning::QUESTION).contains("exits.pulse");
        (is_asked, hospital.rows(&format!("{name}/exits.csv"), &[2]).len())
    };
    assert_eq!(release("second", hospital.options()), (true, 1));
    assert_eq!(release("again", hospital.options()), (true, 1));

    let inputs = hospital.write("review", &later);
    let run = Run::new(hospital.1(), hospital.options()).unwrap();
    let request = run.request(&inputs, Language::En).unwrap();
    let questions = medveil_run::questions(&request, &runs::job(&AtomicBool::new(false))).unwrap();
    let mut options = hospital.options();
    options.schema = Some(questions[0].answer("keep").unwrap().apply(&Schema::default()));
    assert_eq!(release("answered", options), (false, 8));
    assert_eq!(release("next", hospital.options()), (false, 8));
}

#[test]
fn a_new_measurement_stays_while_many_patients_are_on_the_closing_day() {
    for closing in ["exit_date", "fu_days", "export_date"] {
        let hospital = Hospital::hiding_shifts();
        hospital.release("first", &follow_up(&[closing], 14));
        hospital.release("second", &follow_up(&["pulse", closing], 14));
        assert_eq!(hospital.rows("second/exits.csv", &[2]).len(), 8, "{closing}");
    }
}

#[test]
fn a_release_without_the_patient_key_says_so_and_changes_no_later_one() {
    let hospital = Hospital::new();
    hospital.release("a", &[patients("patients.csv")]);
    assert!(hospital.release("b", &[labs()]).contains("`mrn` identifies patients here"));
    assert!(!fs::read_to_string(hospital.path("b/report.json")).unwrap().contains("study-"));
    let (files, options) = ([patients("patients.csv"), labs()], hospital.options());
    assert!(!hospital.release_with("c", &files, Hospital::complete(options)).is_empty());
    assert_eq!(hospital.rows("c/patients.csv", &[0, 2]), hospital.rows("a/patients.csv", &[0, 2]));
}

#[test]
fn studies_under_one_key_do_not_follow_each_other() {
    let (hospital, fresh) = (Hospital::new(), Hospital::new());
    let mut other = hospital.options();
    other.study = Some("../Heart".into());
    hospital.release_with("a", &[patients("patients.csv")], other);
    for hospital in [&hospital, &fresh] {
        assert_eq!(hospital.release("b", &[patients("patients.csv"), labs()]), "");
    }
    assert_eq!(hospital.rows("b/labs.csv", &[0, 1]), fresh.rows("b/labs.csv", &[0, 1]));
    let warned = hospital.release_with("c", &[patients("patients.csv")], hospital.after("a"));
    assert!(warned.contains("use the same --study"));
}

#[test]
fn keys_keep_their_pseudonyms_when_they_grow_or_change_their_zeros() {
    let visits = |name, header: &str, width: usize, start: u32| {
        let row = |at| format!("{:0width$},{},2024-05-{at:02}", 4700 + at, start + at);
        table(name, &format!("patient_id,{header},admit_date"), row)
    };
    for (first, later) in [(1, 8), (8, 1), (6, 8)] {
        let hospital = Hospital::new();
        hospital.release("a", &[visits("visits.csv", "visit_id", first, 99_990)]);
        let again = [visits("visits.csv", "encounter_id", later, 100_000)];
        assert_eq!(hospital.release("b", &again), "");
        hospital.forget();
        assert_eq!(hospital.release_with("c", &again, hospital.after("a")), "");
        let rows = |file, columns| hospital.rows(file, columns);
        for file in ["b/visits.csv", "c/visits.csv"] {
            assert_eq!(rows(file, &[0, 2]), rows("a/visits.csv", &[0, 2]), "{first} to {later}");
            assert_eq!(rows(file, &[1]).intersection(&rows("a/visits.csv", &[1])).count(), 4);
        }
        hospital.prove("b");
    }
}

#[test]
fn answers_hold_for_later_releases_until_they_are_withdrawn() {
    let scores = |name, more: &str| {
        let row = |at| format!("P73{at:03},{}.5,{}{}", at % 5, at % 3, more.replace("extra", "1"));
        [table(name, &format!("patient_id,score,ward{more}"), row)]
    };
    let declaring = |hospital: &Hospital, entry: &str| {
        let text = format!("version = 1\n[[table]]\nfile = 'scores_2025.csv'\ncolumns = [{entry}]");
        let mut options = hospital.options();
        options.schema = Some(Schema::from_toml(&text).unwrap());
        options
    };
    let hospital = Hospital::new();
    let answer = "{ name = 'score', type = 'number', remove = true, reviewed = true }";
    hospital.release_with("a", &scores("scores_2025.csv", ""), declaring(&hospital, answer));
    hospital.release("b", &scores("Scores_2026.csv", ",extra"));
    hospital.forget();
    hospital.release_with("c", &scores("scores_2025.csv", ""), hospital.after("b"));
    hospital.release_with(
        "d",
        &scores("scores_2025.csv", ""),
        declaring(&hospital, "{name = 'score'}"),
    );
    hospital.release("e", &scores("scores_2025.csv", ""));
    let files =
        ["b/Scores_2026.csv", "c/scores_2025.csv", "d/scores_2025.csv", "e/scores_2025.csv"];
    assert_eq!(files.map(|file| hospital.rows(file, &[1]).len()), [1, 1, 5, 5]);
}

#[test]
fn another_format_keeps_the_pseudonyms_of_the_first() {
    let both = [messages(), patients("patients.csv")];
    let hospital = Hospital::new();
    hospital.release("a", &both[..1]);
    assert_eq!(hospital.release("b", &both), "");
    assert_eq!(hospital.segments("b"), hospital.segments("a"));
    hospital.prove("b");

    let hospital = Hospital::new();
    hospital.release("a", &both[1..]);
    assert_eq!(hospital.release("b", &both), "");
    let rows = |file| hospital.rows(file, &[0, 1, 2]);
    assert_eq!(rows("b/patients.csv"), rows("a/patients.csv"));
    hospital.prove("b");
    assert!(hospital.release("c", &both[..1]).contains("by those in tables"));
}

#[test]
fn plans_follow_the_version_of_the_study_and_another_plan_is_named() {
    let (hospital, old) = (Hospital::new(), format!("{PLAN}@2"));
    let edited = |from: &str, to: &str| {
        Plan::from_toml(&builtin::text(&old).unwrap().replace(from, to)).unwrap()
    };
    let release = |name, plan| {
        differences(&hospital.try_release(name, &[messages()], plan, hospital.options()).unwrap())
    };
    assert!(hospital.options().earlier_version(&plan(PLAN)).is_none());
    release("a", plan(&old));
    let followed = hospital.options().earlier_version(&plan(PLAN)).unwrap();
    assert_eq!(followed.digest(), plan(&old).digest());

    assert_eq!(release("b", edited("name = \"hipaa", "name = \"our")), "");
    assert_eq!(hospital.segments("b"), hospital.segments("a"));
    hospital.prove("b");
    assert_eq!(release("c", plan(PLAN)), "");
    assert!(hospital.options().earlier_version(&plan(PLAN)).is_none());
    let shorter = edited("\"shift-date\"", "{ shift-date = { max-days = 30 } }");
    assert!(release("d", shorter).contains("date shifts differ"));
}

#[test]
fn an_own_plan_keeps_the_pseudonyms_of_a_receipt_of_0_2() {
    let own =
        |text: &str| Plan::from_toml(&text.replace("name = \"hipaa", "name = \"our")).unwrap();
    let (hospital, text) = (Hospital::new(), builtin::text(&format!("{PLAN}@2")).unwrap());
    let release = |name, plan, options| hospital.try_release(name, &[messages()], plan, options);
    // That version linked no numbers, and its receipt does not say so.
    let unlinked = Precedent { unlinked: true, ..Precedent::default() };
    let study = runs::study(&own(text), "heart").following(unlinked);
    let (inputs, cancelled) = (hospital.write("a", &[messages()]), AtomicBool::new(false));
    let (out, job) = (hospital.path("a"), runs::job(&cancelled));
    let mut made = runs::release_for(&own(text), &study, [1; 32], &inputs, &out, &job).receipt;
    made.utility["adt.hl7"].as_object_mut().unwrap().remove("precedent").unwrap();
    let engine = "medveil 0.2.0".to_owned();
    let mut receipt = Receipt { engine, mac: [0; 32], ..made };
    let mut json = serde_json::to_value(&receipt).unwrap();
    json.sort_all_objects();
    receipt.mac = study.prf(&["receipt"]).tag(&[json.to_string().as_bytes()]);
    fs::write(hospital.path("a/receipt.json"), receipt.to_text()).unwrap();

    assert_eq!(differences(&release("b", own(text), hospital.after("a")).unwrap()), "");
    assert_eq!(hospital.segments("b"), hospital.segments("a"));
    release("recorded", own(text), hospital.options()).unwrap();
    assert_eq!(hospital.segments("recorded"), hospital.segments("a"));
    hospital.forget();
    release("c", own(text), hospital.options()).unwrap();
    assert_ne!(hospital.segments("c"), hospital.segments("a"));
}

#[test]
fn an_old_plan_without_a_record_names_the_step_that_continues_its_study() {
    let (hospital, old) = (Hospital::new(), format!("{PLAN}@2"));
    let notices = ["a", "b"].map(|name| {
        let released = hospital.try_release(name, &[labs()], plan(&old), hospital.options());
        warnings(&released.unwrap(), Warning::STUDY_RECORD).contains("run again with --earlier")
    });
    assert_eq!(notices, [true, false]);
}

#[test]
fn a_damaged_record_is_refused_until_it_is_rebuilt() {
    let (hospital, files) = (Hospital::new(), [patients("patients.csv"), labs()]);
    hospital.release("a", &files[..1]);
    let (path, text) = (hospital.record(), fs::read_to_string(hospital.record()).unwrap());
    fs::write(&path, format!("\u{feff}{}", text.replace('\n', "\r\n"))).unwrap();
    assert_eq!(hospital.release("saved-by-an-editor", &files), "");
    for damaged in
        [&text[..200], "", &text.replace("patientid", "mrn"), &text.replace("-v4", "-v5")]
    {
        fs::write(&path, damaged).unwrap();
        let error =
            hospital.try_release("b", &files, plan(PLAN), hospital.options()).err().unwrap();
        assert!(error.to_string().contains("the study's record is"), "{error}");
    }
    fs::write(&path, "").unwrap();
    hospital.release_with("b", &files, hospital.after("a"));
    hospital.release("c", &files);
    assert_eq!(hospital.rows("c/patients.csv", &[0, 2]), hospital.rows("a/patients.csv", &[0, 2]));
}

#[test]
fn a_foreign_or_unwritable_record_is_a_warning() {
    let (hospital, files) = (Hospital::new(), [patients("patients.csv")]);
    let release = |name| {
        let released = hospital.try_release(name, &files, plan(PLAN), hospital.options());
        warnings(&released.unwrap(), Warning::STUDY_RECORD)
    };
    assert_eq!(release("a"), "");
    hospital.set_key(8);
    assert!(release("b").contains("another key"));
    assert_eq!(release("c"), "");
    hospital.forget();
    fs::write(hospital.path("key.studies"), "").unwrap();
    assert!(release("d").contains("were not recorded"));
}

#[test]
fn failed_runs_and_trials_record_nothing() {
    let hospital = Hospital::new();
    let (inputs, cancelled) = (hospital.write("a", &[labs()]), AtomicBool::new(false));
    let run = Run::new(plan(PLAN), hospital.options()).unwrap();
    let (request, job) = (run.request(&inputs, Language::En).unwrap(), runs::job(&cancelled));
    let refuse = &mut |_: &_, _: &mut _| Err(Message::verbatim("no"));
    assert!(deidentify_and_approve(&request, &hospital.path("a"), false, &job, refuse).is_err());
    assert!(!hospital.path("key.studies").exists());

    for name in ["b", "c"] {
        let mut options = hospital.options();
        options.trial = Some(hospital.path("trial"));
        let file = if name == "b" { labs() } else { patients("patients.csv") };
        assert_eq!(hospital.release_with(name, &[file], options), "");
    }
    medveil_run::deliver_trial(&hospital.path("key"), &hospital.path("trial"), Vec::new()).unwrap();
    assert!(hospital.release("d", &[labs()]).contains("`patient_id` did"));
}

#[test]
fn a_run_follows_another_that_finishes_before_it() {
    let hospital = Hospital::new();
    let (is_overtaken, cancelled) = (AtomicBool::new(false), AtomicBool::new(false));
    let overtake = |_| {
        if !is_overtaken.swap(true, Ordering::Relaxed) {
            hospital.release("a", &[patients("patients.csv")]);
        }
    };
    let inputs = hospital.write("b", &[patients("patients.csv"), labs()]);
    let run = Run::new(plan(PLAN), hospital.options()).unwrap();
    let request = run.request(&inputs, Language::En).unwrap();
    let job = Job { progress: &overtake, ..runs::job(&cancelled) };
    assert_eq!(differences(&deidentify(&request, &hospital.path("b"), false, &job).unwrap()), "");
    assert_eq!(hospital.rows("b/patients.csv", &[0, 2]), hospital.rows("a/patients.csv", &[0, 2]));
}

#[test]
fn records_beside_a_key_among_the_data_are_no_input() {
    let (hospital, files) = (Hospital::new(), [patients("patients.csv")]);
    let key = hospital.write("a", &files)[0].join("hospital.key");
    fs::copy(hospital.path("key"), &key).unwrap();
    let release = || {
        let mut options = hospital.options();
        options.key = Some(key.clone());
        let released = hospital.try_release("a", &files, plan(PLAN), options).unwrap();
        fs::remove_dir_all(hospital.path("a")).unwrap();
        (released.receipt.files.len(), released.skipped)
    };
    assert_eq!(release(), release());
}
