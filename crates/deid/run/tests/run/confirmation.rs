//! The confirmation sheet, and later exports under a confirmed source dictionary.

mod asking;
mod returned;

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::detect::Language;
use medveil_deid_core::input::List;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::study::MasterKey;
use medveil_report::Warning;
use medveil_run::sheet::{Aspect, Choice, Edit, Patient, Sheet, SheetError, Status, Values};
use medveil_run::{DatasetError, RawData, Released, Run, RunOptions, key_file};
use medveil_schema::Schema;

use crate::common::runs::job;

struct Source {
    folder: tempfile::TempDir,
    dictionary: Schema,
    plan: &'static str,
}

const PATIENTS: &str = "patient_id,sex,care_home,score";

fn patient(n: usize) -> String {
    let (sex, home) = (["F", "M"][n % 2], ["east", "west", "north"][n % 3]);
    format!("P{},{sex},{home},{}.5", 40_100 + 7 * n, n * 11 % 17)
}

fn choice(name: &str) -> Choice {
    Choice::from_name(name).expect("a known choice")
}

impl Source {
    fn empty() -> Source {
        let folder = tempfile::tempdir().expect("a temporary folder");
        fs::create_dir(folder.path().join("in")).expect("it is writable");
        let key = MasterKey::from_bytes([7; 32]).to_text();
        fs::write(folder.path().join("key"), key).expect("it is writable");
        Source { folder, dictionary: Schema::default(), plan: "hipaa-limited-data-set" }
    }

    fn new() -> Source {
        let source = Source::empty();
        source.write("patients", PATIENTS, patient);
        source.write("visits", "visit_id,patient_id,note", |n| {
            let note = "days of cough and fever, better after rest and fluids";
            format!("V{},P{},\"{} {note}\"", 880_000 + 13 * n, 40_100 + 7 * (n / 2), n + 2)
        });
        source
    }

    /// Everything is confirmed, and the care home does not leave.
    fn confirmed() -> Source {
        let mut source = Source::new();
        source
            .answer(|edit| edit.confirm("patients.care_home", &[choice("remove")]))
            .expect("valid");
        source.confirm_rest();
        source
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, table: &str, header: &str, row: impl Fn(usize) -> String) {
        let rows: Vec<String> = (0..30).map(row).collect();
        let text = format!("{header}\n{}\n", rows.join("\n"));
        fs::write(self.path(&format!("in/{table}.csv")), text).expect("it is writable");
    }

    fn run(&self) -> Run {
        let mut options = RunOptions::default();
        (options.key, options.schema) = (Some(self.path("key")), Some(self.dictionary.clone()));
        options.require_confirmed = true;
        let plan = Plan::from_toml(builtin::text(self.plan).expect("it is built in"));
        Run::new(plan.expect("a valid plan"), options).expect("valid options")
    }

    fn sheet(&self) -> Sheet {
        let (run, inputs) = (self.run(), [self.path("in")]);
        let request = run.request(&inputs, Language::En).expect("a request");
        Sheet::new(&request, &job(&AtomicBool::new(false))).expect("a sheet")
    }

    fn release(&self) -> Result<Released, DatasetError> {
        let (run, inputs) = (self.run(), [self.path("in")]);
        let request = run.request(&inputs, Language::En).expect("a request");
        medveil_run::deidentify(&request, &self.path("out"), true, &job(&AtomicBool::new(false)))
    }

    fn answer(
        &mut self,
        give: impl FnOnce(&mut Edit<'_>) -> Result<(), SheetError>,
    ) -> Result<(), SheetError> {
        let sheet = self.sheet();
        let mut edit = sheet.edit("Lin")?;
        give(&mut edit)?;
        self.dictionary = edit.finish()?;
        Ok(())
    }

    fn confirm_rest(&mut self) {
        let sheet = self.sheet();
        let mut edit = sheet.edit("Lin").expect("a name");
        for table in &sheet.tables {
            edit.confirm_table(&table.name).expect("one site");
        }
        for entry in sheet.entries() {
            let leaves = entry.choice(Aspect::Leaves).unwrap_or(choice("keep"));
            edit.confirm(&entry.id, &[leaves]).expect("an answer");
        }
        self.dictionary = edit.finish().expect("a dictionary");
    }

    /// The values of a column in the released file whose name begins with `table`.
    fn released(&self, table: &str, header: &str) -> BTreeSet<String> {
        let mut files = fs::read_dir(self.path("out")).expect("a release").flatten();
        let file = files.find(|it| it.file_name().to_string_lossy().starts_with(table));
        let rows = rows(&fs::read(file.expect(table).path()).expect("it is readable"));
        let at = rows[0].iter().position(|name| name == header).expect(header);
        rows[1..].iter().map(|row| row[at].clone()).filter(|cell| !cell.is_empty()).collect()
    }
}

fn rows(csv: &[u8]) -> Vec<Vec<String>> {
    let text = String::from_utf8_lossy(csv).replace('\u{feff}', "");
    List::from_text(text).rows().map(|(_, cells)| cells).collect()
}

fn withheld(released: &Released) -> String {
    let warnings = released.report.warnings(Warning::UNCONFIRMED_WITHHELD);
    warnings.map(|(_, warning)| warning.words.en.as_str()).collect()
}

#[test]
fn a_draft_is_refused_on_demand_until_every_column_is_confirmed() {
    let mut source = Source::new();
    assert!(matches!(source.release(), Err(DatasetError::Refused { .. })));
    assert!(!source.path("out").exists());
    source.confirm_rest();
    assert!(source.release().unwrap().receipt.schema().unwrap().is_confirmed());
}

#[test]
fn the_sheet_shows_the_values_that_the_release_has() {
    let source = Source::confirmed();
    let sheet = source.sheet();
    source.release().unwrap();
    for entry in sheet.entries() {
        let released = source.released(entry.id.split('.').next().unwrap(), &entry.header);
        assert!(entry.examples.len() >= 2, "{}", entry.id);
        for shown in entry.examples.iter().map(|it| it.output.trim_end_matches('…')) {
            assert_eq!(shown.is_empty(), released.is_empty(), "{}", entry.id);
            assert!(shown.is_empty() || released.iter().any(|cell| cell.starts_with(shown)));
        }
    }
}

#[test]
fn the_sheet_shows_the_shift_that_related_patients_share() {
    let mut source = Source { plan: "research-cohort", ..Source::empty() };
    source.write("visits", "patient_id,family_id,admit_date", |n| {
        format!("P{},F{},2023-03-{:02}", 40_100 + 7 * n, 7100 + n / 3, 1 + n % 28)
    });
    source.confirm_rest();
    assert!(source.dictionary.has_groups());
    let sheet = source.sheet();
    source.release().unwrap();

    let released = source.released("visits", "admit_date");
    let dates = sheet.entries().find(|entry| entry.header == "admit_date").unwrap();
    assert_eq!(dates.examples.len(), 3);
    assert!(dates.examples.iter().all(|shown| released.contains(&shown.output)));
}

#[test]
fn no_default_releases_a_column_that_may_identify() {
    let refused = Source::new().answer(|edit| edit.confirm("visits.note", &[]));
    assert_eq!(refused.unwrap_err().code(), "sheet.unanswered");
}

#[test]
fn an_answer_never_loses_a_join() {
    let mut source = Source::new();
    let mut answer = |name| source.answer(|it| it.confirm("patients.patient_id", &[choice(name)]));
    assert_eq!(answer("remove").unwrap_err().code(), "sheet.lost_join");
    assert_eq!(answer("number").unwrap_err().code(), "sheet.contradiction");
    answer("insurance-number").unwrap();
    source.confirm_rest();
    source.release().unwrap();
    let [patients, visits] = ["patients", "visits"].map(|it| source.released(it, "patient_id"));
    assert!(visits.len() == 15 && visits.is_subset(&patients) && !visits.contains("P40100"));
}

#[test]
fn inference_takes_a_named_patient_and_join_as_facts() {
    let mut source = Source::empty();
    source.write("first", "zq,level", |n| format!("{},{}.5", n + 1, n * 11 % 17));
    source.write("second", "xw,dose", |n| format!("{},{}.5", n / 3 + 1, n * 5 % 13));
    let answers = |edit: &mut Edit<'_>| {
        edit.set_patient("first", &Patient::from_name("zq"))?;
        edit.set_join("second.xw", Some("first.zq"))
    };
    source.answer(answers).unwrap();
    assert_eq!(source.sheet().tables[1].patient, Patient::from_name("xw"));
    source.confirm_rest();
    source.release().unwrap();
    let joined = source.released("second", "xw");
    assert!(joined.len() == 10 && joined.is_subset(&source.released("first", "zq")));
}

#[test]
fn new_and_changed_columns_and_tables_are_withheld_and_named() {
    let mut source = Source::confirmed();
    source.write("patients", &format!("{PATIENTS},arm"), |n| {
        format!("P{},F,east,bed by the window,{}", 40_100 + 7 * n, n % 4)
    });
    source.write("labs", "patient_id,glucose", |n| format!("P{},5.{n}", 40_100 + 7 * n));
    assert!(
        withheld(&source.release().unwrap()).ends_with("labs.csv, patients.score, patients.arm")
    );
    assert!(["score", "arm"].iter().all(|header| source.released("patients", header).is_empty()));
    assert!(!source.path("out/labs.csv").exists());
    let (inputs, key) = (&[source.path("in")], &key_file::read(&source.path("key")).unwrap());
    let raw = RawData { inputs, key, seed: None, folder: None };
    let (receipt, never) = (source.path("out/receipt.json"), AtomicBool::new(false));
    assert!(medveil_run::verify(&receipt, Some(&raw), &job(&never)).unwrap().holds());
    assert_eq!(source.sheet().entry("patients.score").unwrap().status, Status::Changed);

    source.answer(|edit| edit.confirm("patients.arm", &[choice("keep")])).unwrap();
    assert!(withheld(&source.release().unwrap()).ends_with("labs.csv, patients.score"));
    assert_eq!(source.released("patients", "arm").len(), 4);
}

#[test]
fn a_study_remembers_its_dictionary_for_dated_files_and_respelt_headers() {
    let mut source = Source::confirmed();
    source.release().unwrap();
    let before = source.released("patients", "patient_id");
    for table in ["in/patients.csv", "in/visits.csv"] {
        fs::remove_file(source.path(table)).unwrap();
    }
    source.write("patients_20240229", "Patient ID,SEX,Care Home", |n| {
        patient(n).rsplit_once(',').unwrap().0.to_owned()
    });
    for dictionary in [Schema::default(), source.dictionary.clone()] {
        source.dictionary = dictionary;
        assert_eq!(withheld(&source.release().unwrap()), "");
        assert_eq!(source.released("patients", "Patient ID"), before);
        assert_eq!(source.released("patients", "SEX").len(), 2);
        assert!(source.released("patients", "Care Home").is_empty());
    }
}

#[test]
fn the_dictionary_of_another_source_is_refused() {
    let other = Source { dictionary: Source::confirmed().dictionary, ..Source::empty() };
    other.write("patients", "mrn,sex,weight", |n| format!("{},F,7{n}.5", 500_100 + n));
    assert!(other.release().err().unwrap().to_string().contains("another source"));
}

#[test]
fn another_source_under_the_same_key_is_a_draft() {
    let mut source = Source::confirmed();
    source.release().unwrap();
    fs::remove_file(source.path("in/visits.csv")).unwrap();
    source.write("patients", "mrn,sex,weight", |n| format!("{},F,7{n}.5", 500_100 + n));
    source.dictionary = Schema::default();
    assert!(source.sheet().entries().all(|entry| entry.status == Status::Open));
    assert!(matches!(source.release(), Err(DatasetError::Refused { .. })));
}

#[test]
fn a_standard_confirms_only_the_columns_whose_values_fit() {
    let source = Source::empty();
    source.write(
        "measurement",
        "person_id,measurement_concept_id,value_as_number,range_low,site",
        |n| format!("{},3004501,5.{},ask the daughter,{}", n + 1, n * 11 % 17, n % 2),
    );
    let sheet = source.sheet();
    let open = sheet.entries().filter(|entry| !entry.status.is_confirmed());
    assert_eq!(BTreeSet::from_iter(open.map(|it| &*it.header)), ["range_low", "site"].into());
    assert!(sheet.tables[0].status.is_confirmed());
}

#[test]
fn an_objection_is_shown_on_its_line_until_it_is_overruled() {
    let mut source = Source::empty();
    source.write("patients", "patient_id,zq", |n| {
        format!("P{},1390571{}", 40_100 + 7 * n, 1000 + n * 271 % 8999)
    });
    source.answer(|it| it.confirm("patients.zq", &[choice("code"), choice("keep")])).unwrap();
    source.confirm_rest();
    assert!(source.sheet().lines[0].first().is_disputed && source.release().is_err());
    source.answer(|edit| edit.overrule("patients.zq", "invented numbers")).unwrap();
    assert!(source.sheet().is_confirmed() && source.release().is_ok());
}

#[test]
fn the_one_cell_that_stops_a_release_is_on_the_sheet() {
    let mut source = Source::empty();
    source.write("patients", "patient_id,name,outcome", |n| match n {
        27 => format!("P{},Edith Marlowe,home of Edith Marlowe", 40_100 + 7 * n),
        _ => format!("P{},,{}", 40_100 + 7 * n, ["home", "ward", "hospice", "died"][n % 4]),
    });
    source.answer(|it| it.confirm("patients.name", &[choice("person-name")])).unwrap();
    let choices = [choice("category"), choice("keep")];
    source.answer(|it| it.confirm("patients.outcome", &choices)).unwrap();
    source.confirm_rest();

    let sheet = source.sheet();
    assert!(source.release().is_err() && !sheet.is_confirmed());
    assert_eq!(sheet.lines[0].first().examples[0].input, "home of Edith Marlowe");
}

#[test]
fn a_short_name_within_a_longer_word_costs_one_cell_and_stops_no_release() {
    for (cell, is_released) in [("地塞米松片", true), ("米松", false)] {
        let mut source = Source::empty();
        source.write("patients", "patient_id,name,drug", |n| match n {
            27 => format!("P{},米松,{cell}", 40_100 + 7 * n),
            _ => format!("P{},,{}", 40_100 + 7 * n, ["阿司匹林肠溶片", "二甲双胍片"][n % 2]),
        });
        source.answer(|it| it.confirm("patients.name", &[choice("person-name")])).unwrap();
        let choices = [choice("category"), choice("keep")];
        source.answer(|it| it.confirm("patients.drug", &choices)).unwrap();
        source.confirm_rest();

        let released = source.release();
        assert_eq!(released.is_ok(), is_released, "{cell}");
        if let Ok(released) = released {
            assert_eq!(source.released("patients", "drug").len(), 2);
            assert!(released.report.files[0].warnings.iter().any(|it| it.code == "residual"));
        }
    }
}

#[test]
fn a_new_identifier_does_not_get_the_pseudonyms_of_patients() {
    let mut source = Source::empty();
    source.write("patients", "patient_id,zq", |n| format!("{},{}", n + 1, n * 7 % 3 + 1));
    let choices = [choice("unique-id"), choice("keep")];
    source.answer(|edit| edit.confirm("patients.zq", &choices)).unwrap();
    source.confirm_rest();
    source.release().unwrap();
    let [patients, others] = ["patient_id", "zq"].map(|it| source.released("patients", it));
    assert!(others.len() == 3 && others.is_disjoint(&patients));
}

#[test]
fn a_key_that_is_corrected_to_a_telephone_is_removed() {
    let mut source = Source::new();
    source.answer(|edit| edit.confirm("visits.visit_id", &[choice("phone")])).unwrap();
    source.confirm_rest();
    source.release().unwrap();
    assert!(source.released("visits", "visit_id").is_empty());
}

#[test]
fn a_wide_table_has_few_lines() {
    let source = Source::empty();
    let letter = |n: usize| char::from(b'a' + (n % 26) as u8);
    let headers = (0..120).map(|at| format!(",level_{}{}q", letter(at / 26), letter(at)));
    source.write("labs", &format!("patient_id{}", headers.collect::<String>()), |n| {
        let cells = (0..120).map(|at| format!(",{}.25", (n * n + at * n + at) % 7));
        format!("P{}{}", 40_100 + 7 * n, cells.collect::<String>())
    });
    let sheet = source.sheet();
    assert_eq!(sheet.entries().count(), 121);
    assert!(sheet.lines.len() <= 10, "{} lines", sheet.lines.len());
}

/// The rows of a spreadsheet in which everything is signed, and the note does not leave.
fn filled_in(sheet: &Sheet) -> Vec<Vec<String>> {
    let mut rows = rows(&sheet.to_csv(Language::Zh, Values::Masked));
    for row in &mut rows[1..] {
        row[6] = if row[1] == "visits.note" { "不发布" } else { "Keep" }.to_owned();
        row[8] = "林".to_owned();
    }
    rows
}

/// As Excel saves it: in the system's code page, with the locale's separator.
fn saved(rows: &[Vec<String>]) -> Vec<u8> {
    let lines: Vec<String> = rows.iter().map(|row| format!("\"{}\"", row.join("\";\""))).collect();
    encoding_rs::GBK.encode(&lines.join("\r\n")).0.into_owned()
}

#[test]
fn a_sorted_and_resaved_spreadsheet_confirms_the_dictionary() {
    let mut source = Source::new();
    let sheet = source.sheet();
    let mut rows = filled_in(&sheet);
    rows[1..].reverse();
    rows.iter_mut().for_each(|row| row.swap(0, 8));
    source.dictionary = sheet.import(&saved(&rows)).unwrap();
    source.release().unwrap();
    assert!(source.released("visits", "note").is_empty());

    let sheet = source.sheet();
    let workbook = sheet.to_xlsx(Language::En, Values::Masked).unwrap();
    assert_eq!(sheet.import(&workbook).unwrap(), source.dictionary);
}

#[test]
fn a_spreadsheet_with_a_doubtful_row_is_refused() {
    let sheet = Source::new().sheet();
    let rows = filled_in(&sheet);
    let note = rows.iter().position(|row| row[1] == "visits.note").unwrap();
    for (column, cell, code) in [
        (6, "", "sheet.unanswered"),
        (6, "maybe", "sheet.invalid"),
        (8, "", "sheet.no_name"),
        (1, "visits.other", "schema.no_column"),
        (1, "patients.sex", "sheet.contradiction"),
    ] {
        let mut rows = rows.clone();
        rows[note][column] = cell.to_owned();
        assert_eq!(sheet.import(&saved(&rows)).unwrap_err().code(), code);
    }
}

#[test]
fn a_spreadsheet_has_no_formulas_and_no_values_unless_asked() {
    let source = Source::empty();
    source.write("patients", "patient_id,arm", |n| format!("P{},=cough", 40_100 + n));
    let sheet = source.sheet();
    for values in [Values::Masked, Values::Real] {
        let cells = rows(&sheet.to_csv(Language::En, values)).concat();
        for value in ["P401", "cough"] {
            assert_eq!(cells.iter().any(|cell| cell.contains(value)), values == Values::Real);
        }
        assert!(!cells.iter().any(|cell| cell.starts_with('=')));
    }
}

#[test]
fn every_choice_has_a_name_of_its_own() {
    for one in Aspect::ALL.into_iter().flat_map(Aspect::choices) {
        assert_eq!(choice(one.name()), one);
    }
}

#[test]
fn cached_tables_give_the_same_sheet_also_after_a_file_has_changed() {
    let source = Source::confirmed();
    let mut cache = medveil_run::sheet::TableCache::default();
    for is_changed in [false, false, true] {
        if is_changed {
            source.write("patients", PATIENTS, |n| patient(n) + "7");
        }
        let (run, inputs) = (source.run(), [source.path("in")]);
        let request = run.request(&inputs, Language::En).unwrap();
        let cached = Sheet::with_cache(&request, &mut cache, &job(&AtomicBool::new(false)));
        let [cached, fresh] = [cached.unwrap(), source.sheet()].map(|sheet| {
            let examples = sheet.entries().flat_map(|entry| &entry.examples);
            (sheet.models().to_vec(), Vec::from_iter(examples.map(|it| it.input.clone())))
        });
        assert_eq!(cached, fresh);
    }
}

#[test]
fn a_confirmed_link_through_which_no_row_finds_its_patient_stops_the_run() {
    let mut source = Source::empty();
    let stay = |n: usize| format!("V{}", 880_000 + 13 * n);
    source.write("visits", "visit_id,patient_id", |n| format!("{},P{}", stay(n), 40_100 + n / 2));
    source.write("labs", "visit_id,score", |n| format!("{},{}.5", stay(n / 2), n * 11 % 17));
    source.confirm_rest();

    source.write("labs", "visit_id,score", |n| format!("{},{}.5", stay(n / 2 + 99), n * 11 % 17));
    let error = source.release().err().expect("a refusal").to_string();
    assert!(error.contains("0 of 30 rows find their patient through `labs.visit_id`"), "{error}");
    assert!(!source.path("out").exists());
}
