//! Whole extracts under the built-in plans: they stay joined and useful, and leak nothing.

mod dates;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::detect::{Language, Options};
use medveil_deid_core::extract::Extract;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::study::{MasterKey, Study};
use medveil_run::{self as dataset, DatasetError, RawData, Released, Request};
use medveil_schema::Schema;
use medveil_table::{Hints, Job};

const LIMITED: &str = "hipaa-limited-data-set";
const SAFE_HARBOR: &str = "hipaa-safe-harbor";
/// A plan whose stated risk relies on secret shifts.
const ENCLAVE: &str = "gbt-37964-enclave";
const ROWS: usize = 24;

struct Folder(tempfile::TempDir);

impl Folder {
    fn new() -> Folder {
        let folder = tempfile::tempdir().expect("a temporary folder");
        std::fs::create_dir(folder.path().join("in")).expect("it is writable");
        Folder(folder)
    }

    fn file(self, name: &str, text: &str) -> Folder {
        std::fs::write(self.0.path().join("in").join(name), text).expect("it is writable");
        self
    }

    fn table(self, name: &str, header: &str, row: impl Fn(usize) -> String) -> Folder {
        let rows: Vec<String> = (0..ROWS).map(row).collect();
        self.file(&format!("{name}.csv"), &format!("{header}\n{}\n", rows.join("\n")))
    }

    /// Runs a built-in plan with `rules` before its own. Rows keep their order.
    fn run(&self, plan: &str, rules: &str, schema: Schema) -> Result<Released, DatasetError> {
        let text = builtin::text(plan).expect("it is built in").replace("order = \"random\"", "");
        let text = text.replacen("[[rule]]", &format!("{rules}\n[[rule]]"), 1);
        let plan = &Plan::from_toml(&text).expect("the rules are valid");
        let (key, inputs) = (&MasterKey::from_bytes([3; 32]), &[self.0.path().join("in")]);
        let study = Study::new(key, "study", plan.head.suite, None);
        let request = Request {
            inputs,
            plan,
            key,
            study: &study.with_extract(Extract::declared(schema)),
            folder: None,
            output_leaf_key: [0; 32],
            earlier: &[],
            time: "",
            language: Language::En,
            settled: &BTreeMap::new(),
            trial: None,
        };
        let out = self.0.path().join("out");
        let released = dataset::deidentify(&request, &out, true, &job())?;
        let raw = RawData { inputs, key, seed: None, folder: None };
        let verified = dataset::verify(&out.join("receipt.json"), Some(&raw), &job())?;
        assert!(verified.holds(), "{verified:?}");
        Ok(released)
    }

    /// Releases the folder, and returns the codes of the warnings.
    fn release(&self, plan: &str) -> BTreeSet<&'static str> {
        codes(&self.run(plan, "", Schema::default()).expect("the folder is released"))
    }

    fn text(&self, path: &str) -> String {
        std::fs::read_to_string(self.0.path().join(path)).expect("the file exists")
    }

    fn cells(&self, side: &str, place: &str) -> Vec<String> {
        let (table, column) = place.split_once('.').expect("table.column");
        let text = self.text(&format!("{side}/{table}.csv"));
        let rows: Vec<Vec<&str>> = text.lines().map(|line| line.split(',').collect()).collect();
        let at = rows[0].iter().position(|name| *name == column).expect(place);
        rows[1..].iter().map(|row| row[at].to_owned()).collect()
    }

    fn out(&self, place: &str) -> Vec<String> {
        self.cells("out", place)
    }

    fn is_kept(&self, place: &str) -> bool {
        self.cells("in", place) == self.out(place)
    }

    fn is_gone(&self, place: &str) -> bool {
        self.out(place).iter().all(|cell| !self.cells("in", place).contains(cell))
    }

    /// How far each cell has moved, in days or in the unit of a plain number.
    fn shifts(&self, place: &str) -> Vec<i64> {
        let value = |cell: &str| {
            let day = || Date::parse(cell).expect(place).date.day_number().into();
            cell.parse::<i64>().unwrap_or_else(|_| day())
        };
        let pairs = self.out(place).into_iter().zip(self.cells("in", place));
        pairs.map(|(new, old)| value(&new) - value(&old)).collect()
    }
}

fn job() -> Job<'static> {
    static NEVER: AtomicBool = AtomicBool::new(false);
    Job {
        threads: NonZeroUsize::MIN,
        memory: 64 << 20,
        max_record: 1 << 20,
        hints: Hints::default(),
        cancelled: &NEVER,
        progress: &|_| (),
    }
}

fn codes(released: &Released) -> BTreeSet<&'static str> {
    released.report.files.iter().flat_map(|file| &file.warnings).map(|w| w.code).collect()
}

fn date(row: usize) -> String {
    format!("2021-{:02}-{:02}", row % 12 + 1, row + 2)
}

/// Three tables whose keys are all the numbers from 1.
fn hospital() -> Folder {
    Folder::new()
        .table("patients", "id,born,sex", |n| format!("{},19{}-03-09,F", n + 1, 50 + 2 * n))
        .table("visits", "id,patient_id,seen", |n| format!("{},{},{}", ROWS - n, n + 1, date(n)))
        .table("labs", "visit_id,drawn,ferritin", |n| {
            format!("{},{},{}.5", ROWS - n, date(n), 40 + n * 7 % 11)
        })
}

#[test]
fn table_reaches_its_patient_through_a_visit() {
    let folder = hospital();
    assert!(folder.release(LIMITED).contains("join-checked"));
    assert_eq!(folder.out("patients.id"), folder.out("visits.patient_id"));
    assert_eq!(folder.out("visits.id"), folder.out("labs.visit_id"));
    assert_eq!(folder.shifts("labs.drawn"), folder.shifts("patients.born"));
    assert!(folder.is_kept("labs.ferritin") && !folder.shifts("labs.drawn").contains(&0));
    assert!(
        folder.text("out/data-dictionary.md").contains("| Replace with a pseudonym | visits.id |")
    );
    assert!(folder.text("out/data-dictionary.md").contains("| 替换为假名 | visits.id |"));
}

#[test]
fn keys_that_do_not_join_share_no_pseudonym() {
    let folder = hospital();
    folder.release(SAFE_HARBOR);
    assert!(folder.out("visits.id").iter().all(|id| !folder.out("patients.id").contains(id)));
}

#[test]
fn running_study_keeps_its_pseudonyms_and_shifts() {
    let folder = Folder::new().table("t", "patient_id,visit_date", |n| format!("{n},{}", date(n)));
    folder.release("hipaa-limited-data-set@2");
    let before = folder.text("out/t.csv");
    folder.release(LIMITED);
    assert_eq!(folder.text("out/t.csv"), before);
}

#[test]
fn written_schema_gives_the_same_release() {
    let folder = hospital();
    let inferred = folder.run(LIMITED, "", Schema::default()).unwrap().receipt;
    let inputs = [folder.0.path().join("in")];
    let scan = dataset::scan_extract(&inputs, &Schema::default(), Options::default(), &job());
    let schema = Schema::from_toml(&scan.unwrap().schema.to_toml()).unwrap();
    assert_eq!(inferred.schema(), Some(schema.clone().with_proposed_roles()));
    assert_eq!(folder.run(LIMITED, "", schema).unwrap().receipt, inferred);
}

#[test]
fn declared_kind_overrules_inference_and_is_repeated_from_the_receipt() {
    let schema = "version = 1\n[[table]]\nfile = 'labs.csv'\n\
                  columns = [{ name = 'ferritin', kind = 'biometric' }]";
    let folder = hospital();
    folder.run(LIMITED, "", Schema::from_toml(schema).unwrap()).unwrap();
    assert!(folder.is_gone("labs.ferritin"));
}

#[test]
fn cycle_of_references_is_refused_by_name() {
    let schema = "version = 1\n[[table]]\nfile = 'labs.csv'\nthrough = 'visit_id'\n\
                  [[table]]\nfile = 'visits.csv'\nthrough = 'id'";
    let folder = hospital();
    let error = folder.run(LIMITED, "", Schema::from_toml(schema).unwrap()).err().unwrap();
    assert!(error.to_string().contains("labs.csv: `visit_id` leads to no patient"), "{error}");
    assert!(!folder.0.path().join("out").exists());
}

#[test]
fn rule_for_one_table_leaves_the_others_and_reports_a_torn_join() {
    let rule = "[[rule]]\nmatch = { column = 'visits.id' }\naction = 'redact'";
    let folder = hospital();
    let released = folder.run(LIMITED, rule, Schema::default()).unwrap();
    assert!(codes(&released).contains("join-lost") && !released.unused.contains(&0));
    assert_eq!((folder.out("visits.id")[0].len(), folder.out("patients.id")[0].len()), (0, 16));
}

#[test]
fn orphan_rows_are_reported_and_lose_their_dates() {
    let folder = hospital().table("labs", "visit_id,drawn", |n| format!("{},{}", n + 2, date(n)));
    assert!(folder.release(LIMITED).contains("join-orphans"));
    assert_eq!(folder.out("labs.drawn").iter().position(String::is_empty), Some(ROWS - 1));
}

#[test]
fn lost_zeros_are_restored_and_null_markers_get_no_pseudonym() {
    let folder = Folder::new().table("people", "mrn,sex", |n| format!("{:07},F", 310 + n)).table(
        "labs",
        "mrn,ldl",
        |n| if n == 0 { "NULL,1".into() } else { format!("{},2", 310 + n) },
    );
    assert!(folder.release(LIMITED).contains("zeros-restored"));
    assert_eq!(folder.out("people.mrn")[1..], folder.out("labs.mrn")[1..]);
    assert_eq!(folder.out("labs.mrn")[0], "");
}

#[test]
fn unrelated_patient_keys_are_reported() {
    let folder = hospital().table("other", "mrn,ldl", |n| format!("Z{:06},2", 9000 + n));
    assert!(folder.release(LIMITED).contains("two-patients"));
}

#[test]
fn unknown_columns_are_judged_by_their_values() {
    let folder = Folder::new().table("t", "patient_id,time,arm,rx_code,qa,qb,qc", |n| {
        let (arm, name) = [("obs", "Laura Brown"), ("lev", "Peter Young")][n % 2];
        format!(
            "{n},{},{arm},{},{},{name},{}",
            n * n % 23 * 37,
            310_100 + n % 3,
            7_310_042 + n * 977,
            date(n)
        )
    });
    folder.release(SAFE_HARBOR);
    for place in ["t.time", "t.arm", "t.rx_code"] {
        assert!(folder.is_kept(place), "{place}");
    }
    for place in ["t.qa", "t.qb", "t.qc"] {
        assert!(folder.is_gone(place), "{place}");
    }
}

#[test]
fn codes_of_places_are_never_study_content() {
    let places = ["330106,LS6 2AB,25017", "110105,M14 5RT,25025"];
    let folder = Folder::new().table("t", "patient_id,district_code,postcode,county_code", |n| {
        format!("{n},{}", places[n % 2])
    });
    folder.release(SAFE_HARBOR);
    for place in ["t.district_code", "t.postcode", "t.county_code"] {
        assert!(folder.is_gone(place), "{place}");
    }
}

#[test]
fn rare_name_is_not_taken_for_the_name_of_a_code() {
    let folder =
        Folder::new().table("t", "patient_id,code,name", |_| "7,J11.1,Oriel Vrabec".into());
    folder.release(LIMITED);
    assert_eq!(folder.out("t.name").concat(), "");
}

#[test]
fn ends_of_months_and_six_digit_dates_reveal_no_shift() {
    let short = |date: &str| date[2..].replace('-', "");
    let folder = Folder::new().table("t", "patient_id,seen,order_date,covered_to", |n| {
        format!("{n},{},{},2021-0{}-31", date(n), short(&date(n)), [1, 3, 5, 7][n % 4])
    });
    folder.release(ENCLAVE);
    assert_eq!(
        folder.out("t.order_date"),
        folder.out("t.seen").iter().map(|day| short(day)).collect::<Vec<_>>()
    );
    for end in folder.out("t.covered_to") {
        assert_eq!(Date::parse(&end).unwrap().date.shifted(1).unwrap().day(), 1);
    }
}

#[test]
fn slips_in_a_schema_file_release_nothing_raw() {
    let schema = |file: &str| {
        let columns = "columns = [{ name = 'patient_id', label = 'Patient' }]";
        Schema::from_toml(&format!("version = 1\n[[table]]\nfile = '{file}'\n{columns}")).unwrap()
    };
    let folder = hospital();
    let error = folder.run(LIMITED, "", schema("vists.csv")).err().unwrap();
    assert!(error.to_string().contains("no table vists.csv"), "{error}");
    folder.run(LIMITED, "", schema("visits.csv")).unwrap();
    assert!(folder.is_gone("visits.patient_id"));
}

#[test]
fn dates_as_numbers_move_with_their_patient() {
    let folder = Folder::new().table("t", "patient_id,seen,qa,qb,onset_dt", |n| {
        format!("{n},{},{},{},{}", date(n), 44_200 + n * 9, 1_620_000_007 + n * 900_000, 21_000 + n)
    });
    folder.release(LIMITED);
    let days = folder.shifts("t.seen");
    assert_eq!((&folder.shifts("t.qa"), &folder.shifts("t.onset_dt")), (&days, &days));
    assert_eq!(folder.shifts("t.qb"), days.iter().map(|days| days * 86_400).collect::<Vec<_>>());
}

#[test]
fn dates_that_a_recipient_knows_reveal_no_shift() {
    let folder = Folder::new().table("t", "patient_id,seen,until,extracted,billed", |n| {
        format!("{n},{},9999-12-31,2022-06-30,2021-{:02}-01", date(n), n % 12 + 1)
    });
    assert!(folder.release(ENCLAVE).contains("common-dates"));
    assert!(folder.is_kept("t.until") && folder.out("t.extracted").concat().is_empty());
    assert!(folder.out("t.billed").iter().all(|month| month.ends_with("-01")));
}

#[test]
fn ages_in_other_units_and_in_groups_are_top_coded() {
    let rows = ["200,days,[80-90),95", "93,years,[90-100),34000"];
    let folder = Folder::new().table("t", "patient_id,age,age_unit,age_group,age_days", |n| {
        format!("{n},{}", rows[n % 2])
    });
    folder.release(SAFE_HARBOR);
    assert_eq!(folder.out("t.age")[..2], ["200", "90+"]);
    assert_eq!(folder.out("t.age_group")[..2], ["[80-90)", "90+"]);
    assert_eq!(folder.out("t.age_days")[..2], ["95", "90+"]);
}

#[test]
fn omop_keeps_its_types() {
    let header = "person_id,gender_concept_id,year_of_birth,month_of_birth,birth_datetime";
    let folder = Folder::new()
        .table("person", header, |n| format!("{},8532,2021,{},{}", n + 1, n % 12 + 1, date(n)));
    for plan in [LIMITED, SAFE_HARBOR] {
        folder.release(plan);
        assert!(folder.out("person.person_id").iter().all(|id| id.parse::<i32>().is_ok()));
        assert!(folder.is_gone("person.person_id") && folder.is_gone("person.month_of_birth"));
        for (year, day) in
            folder.out("person.year_of_birth").iter().zip(folder.out("person.birth_datetime"))
        {
            assert_eq!((year.as_str(), day.len()), (&day[..4], 10));
        }
    }
}

#[test]
fn coded_headers_of_known_schemas_are_understood() {
    let folder = Folder::new()
        .table("dm", "USUBJID,INVNAM,VISITDY", |n| format!("02-110-{},Xq,{}", 3000 + n, n * 7 % 11))
        .table("bills", "psn_no,mdtrt_id,emp_name,hifp_pay", |n| {
            format!("{n},{n},Xq,{}", 52_001 + n * 7 % 11)
        });
    folder.release(LIMITED);
    assert!(
        ["dm.USUBJID", "dm.INVNAM", "bills.psn_no", "bills.emp_name"]
            .iter()
            .all(|p| folder.is_gone(p))
    );
    assert!(folder.is_kept("dm.VISITDY") && folder.is_kept("bills.hifp_pay"));
}

#[test]
fn redcap_dictionary_flags_identifiers_and_gives_labels() {
    let dictionary = "field_name,field_type,field_label,select_choices_or_calculations,\
                      text_validation_type_or_show_slider_number,identifier\n\
                      rec,text,Record,,,\nlocker,text,Locker,,,y\nmood,slider,Mood today,,,\n";
    let folder =
        Folder::new()
            .file("dictionary.csv", dictionary)
            .table("data", "rec,locker,mood", |n| format!("{n},{},{}", 40 + n, n % 5));
    folder.release(SAFE_HARBOR);
    assert!(
        folder.is_gone("data.rec") && folder.is_gone("data.locker") && folder.is_kept("data.mood")
    );
    assert!(folder.text("out/data-dictionary.md").contains("Mood today"));
}

fn register() -> Folder {
    Folder::new().table("people", "patient_id,patient_name", |n| format!("{n},Ysolde Vrabec"))
}

#[test]
fn residual_check_removes_names_that_only_another_table_knows() {
    let folder = register().table("t", "patient_id,diagnosis,comment", |n| match n {
        0 => "0,asthma vrabec,ysolde slept well".to_owned(),
        _ => format!("{n},asthma,slept well"),
    });
    let plan = Plan::from_toml(builtin::text(LIMITED).unwrap()).unwrap();
    let answers = crate::common::runs::answering_open(&plan, &[folder.0.path().join("in")]);
    assert!(codes(&folder.run(LIMITED, "", answers).unwrap()).contains("residual"));
    assert_eq!(folder.out("t.diagnosis")[..2], ["", "asthma"]);
    assert_eq!(folder.out("t.comment")[0], "[person-name] slept well");
}

#[test]
fn residual_check_refuses_what_it_cannot_remove_without_quoting_it() {
    let resources = r#"{"id":"a","name":[{"family":"Vrabec","given":["Ysolde"]}],"resourceType":"Patient"}
{"resourceType":"Location","id":"b","address":{"city":"Ysolde Vrabec"}}
"#;
    for (folder, place) in [
        (
            register().table("t", "patient_id,ysolde_vrabec", |n| format!("{n},1")),
            "t.csv, column 2",
        ),
        (Folder::new().file("Location.ndjson", resources), "Location.ndjson, city"),
    ] {
        let error = folder.run(LIMITED, "", Schema::default()).err().unwrap().to_string();
        assert!(error.contains(place) && !error.contains("rabec"), "{error}");
        assert!(!folder.0.path().join("out").exists());
    }
}

#[test]
fn formulas_are_neutralised_and_reported() {
    let results = ["=SUM(A1)", "-2.5", "++"];
    let folder =
        Folder::new().table("t", "patient_id,status", |n| format!("{n},{}", results[n % 3]));
    assert!(folder.release(SAFE_HARBOR).contains("formulas"));
    assert_eq!(folder.out("t.status")[..3], ["'=SUM(A1)", "-2.5", "++"]);
}

#[test]
fn age_that_a_later_visit_puts_over_89_is_removed() {
    let folder = Folder::new()
        .table("people", "patient_id,enrolled,age", |n| {
            format!("{n},2009-03-{:02},{}", n + 2, [85, 60, 93][n % 3])
        })
        .table("visits", "patient_id,seen", |n| format!("{n},{}", date(n)));
    assert!(folder.release(SAFE_HARBOR).contains("implied-ages"));
    assert_eq!(folder.out("people.age")[..3], ["", "60", "90+"]);
}

#[test]
fn birth_date_does_not_show_an_age_that_the_plan_pools() {
    let folder = Folder::new().table("people", "patient_id,birth_date,age", |n| {
        format!("{n},{}-03-02,{}", [1921, 1924][n % 2], [103, 100][n % 2])
    });
    for plan in [SAFE_HARBOR, "gbt-37964-controlled", "gbt-37964-enclave", "research-cohort"] {
        folder.release(plan);
        let births = BTreeSet::from_iter(folder.out("people.birth_date"));
        assert_eq!(births.len(), 1, "{plan}: {births:?}");
        assert!(births.iter().all(|birth| !birth.contains("192")), "{plan}: {births:?}");
    }
}

#[test]
fn birth_that_an_event_in_the_future_puts_over_89_is_removed() {
    let folder = Folder::new()
        .table("people", "patient_id,birth_date", |n| {
            format!("{n},{}-03-{:02}", [2056, 2090, 1801][n % 3], n + 2)
        })
        .table("visits", "patient_id,seen", |n| format!("{n},2147-05-{:02}", n + 1));
    assert!(folder.release(SAFE_HARBOR).contains("implied-ages"));
    let births = folder.out("people.birth_date");
    assert_eq!(births[..2], ["", "2090"]);
    assert!(births[2].starts_with("<="));
}

#[test]
fn small_areas_and_parts_of_dates_go_and_dose_ranges_stay() {
    let folder = Folder::new().table("t", "patient_id,precinct,stay_qtr,dose", |n| {
        format!("{n},{},2022Q{},{}", 11 + n % 3, 1 + n % 4, ["5", "500-1500", "20"][n / 8])
    });
    folder.release(SAFE_HARBOR);
    assert_eq!(
        (folder.out("t.precinct").concat(), &*folder.out("t.stay_qtr")[1]),
        (String::new(), "2022")
    );
    assert!(folder.is_kept("t.dose"));
}

#[test]
fn items_of_a_lookup_table_are_removed_from_an_attribute_table() {
    let folder = hospital()
        .file("trait_types.csv", "trait_type_id,name\n1,Children\n2,Home ZIP code\n")
        .table("traits", "patient_id,trait_type_id,value", |n| {
            format!("{},{}", n + 1, ["1,2", "2,60614"][n % 2])
        });
    folder.release(SAFE_HARBOR);
    assert_eq!(folder.out("traits.value")[..2], ["2", ""]);
}

#[test]
fn comment_lines_above_the_header_are_no_records() {
    let header = "Ward 3\n#Number,Pulse\n\n#STRING,NUMBER\n#1,1\npatient_id,pulse";
    let folder = Folder::new().table("t", header, |n| format!("{},{}", n + 100, 60 + n));
    folder.release(LIMITED);
    let released = folder.text("out/t.csv");
    assert!(released.starts_with("patient_id,pulse") && released.lines().count() == ROWS + 1);
}

#[test]
fn unreadable_dictionary_stops_the_run() {
    let dictionary = "field_name,field_type,field_label,select_choices_or_calculations,\
                      text_validation_type_or_show_slider_number,identifier\n\
                      patient_id,text,Record\0,,,\n";
    let folder = hospital().file("fields.csv", dictionary);
    let error = folder.run(SAFE_HARBOR, "", Schema::default()).err().unwrap();
    assert!(error.to_string().contains("fields.csv"), "{error}");
    assert!(!folder.0.path().join("out").exists());
}
