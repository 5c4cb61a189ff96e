//! Tests that typing habits and spreadsheet artefacts don't let an identifier through, split one
//! patient into two, or hide a refusal.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_table::csv::write_field;
use medveil_table::{
    Attributes, Codec, Dialect, Hidden, Hints, Job, Sought, TableError, TableOutcome,
};

use crate::one_table::{file, release};

fn with_job<T>(run: impl FnOnce(&Job<'_>) -> T) -> T {
    run(&Job {
        threads: NonZeroUsize::MIN,
        memory: 1 << 20,
        max_record: 1 << 20,
        hints: Hints { delimiter: Some(b','), header: Some(true), ..Hints::default() },
        cancelled: &AtomicBool::new(false),
        progress: &|_| {},
    })
}

fn deid(csv: &str, plan: &Plan) -> (String, TableOutcome) {
    let study = Study::new(&MasterKey::from_bytes([3; 32]), "s", Suite::International, None);
    let (out, outcome) = with_job(|job| release(Codec::Csv, csv, plan, &study, job)).unwrap();
    (String::from_utf8(out).unwrap(), outcome)
}

/// A plan with these rules of the form `(column, action)`. It keeps all other columns.
fn plan(head: &str, rules: &[(&str, &str)]) -> Plan {
    let mut text = format!(
        "[plan]\nname = \"t\"\nversion = 1\nrelease-model = \"enclave\"\nunmatched = \"keep\"\n\
         {head}\n"
    );
    for (column, action) in rules {
        text += &format!("[[rule]]\nmatch = {{ column = \"{column}\" }}\naction = {action}\n");
    }
    Plan::from_toml(&text).unwrap()
}

fn safe_harbor() -> Plan {
    builtin::find("hipaa-safe-harbor").unwrap().plan()
}

fn column(csv: &str, n: usize) -> Vec<&str> {
    csv.lines().skip(1).map(|line| line.split(',').nth(n).unwrap()).collect()
}

fn kind(name: &str, cells: &[&str]) -> Option<Kind> {
    let csv =
        format!("{name},x\n{}", cells.iter().map(|cell| format!("{cell},1\n")).collect::<String>());
    with_job(|job| medveil_table::kinds(Codec::Csv.input(file(csv)), job)).unwrap().remove(0).kind
}

#[test]
fn one_patient_has_one_pseudonym_and_one_date_shift_however_the_number_was_saved() {
    let plan = plan("subject = \"id\"", &[("id", "\"pseudonymize\""), ("seen", "\"shift-date\"")]);
    let csv = "id,seen\n2045,2024-03-01\n2045.0,2024-03-01\n'2045,2024-03-01\n２０４５,2024-03-01\n\
        2045\u{200b},2024-03-01\n2046,2024-03-01\n";
    let (out, _) = deid(csv, &plan);
    let records: Vec<&str> = out.lines().skip(1).collect();
    assert!(records[..5].iter().all(|record| *record == records[0]), "{out}");
    assert_ne!(records[0], records[5]);
}

#[test]
fn a_column_is_found_in_both_spellings_of_its_name_and_keeps_its_own() {
    let plan = plan("", &[("Téléphone", "\"redact\""), ("体重(kg)", "{ round = { to = 10 } }")]);
    let (out, _) = deid("Te\u{301}le\u{301}phone,体重（kg）,x\n0140205060,6７,a\n", &plan);
    assert_eq!(out, "Te\u{301}le\u{301}phone,体重（kg）,x\n,70,a\n");
}

#[test]
fn what_is_kept_leaves_byte_for_byte() {
    let plan = plan("", &[("x", "\"keep\"")]);
    let csv = "x,y\n\"'12\",４．５\n ｂ ,\"=\"\"7\"\"\"\nrefuse\u{301},\u{200b}\n";
    assert_eq!(deid(csv, &plan).0, csv);
}

#[test]
fn one_diagnosis_in_many_spellings_is_one_value() {
    let privacy = |model: &str| {
        format!(
            "[privacy]\nmodels = [\"k=2\", \"{model}\"]\nquasi-identifiers = [\"sex\"]\nsensitive \
             = [\"dx\"]\nsearch = false\n"
        )
    };
    let smallest = |cells: [&str; 4]| {
        let csv =
            format!("sex,dx\n1,{}\n1,{}\n1,{}\n1,{}\n", cells[0], cells[1], cells[2], cells[3]);
        let attributes = Attributes {
            quasi_identifiers: &["sex".to_owned()],
            sensitive: &["dx".to_owned()],
            subject: None,
        };
        let (_, found) =
            with_job(|job| medveil_table::measure(Codec::Csv.input(file(&csv)), &attributes, job))
                .unwrap();
        let searched = deid(&csv, &plan(&privacy("entropy-l=1.5"), &[])).1.search.unwrap();
        (found.after.unwrap().distinct_l[0].min, searched.found().is_some())
    };
    assert_eq!(smallest(["HIV", "hiv ", "ＨＩＶ", "HIV."]), (1, false));
    assert_eq!(smallest(["HIV", "", "不详", "NA"]), (1, false));
    assert_eq!(smallest(["HIV", "flu", "HIV", "flu"]), (2, true));
}

#[test]
fn a_header_that_names_an_identifier_is_not_outvoted() {
    for (name, cells, expected) in [
        ("医保卡号", &["自费", "自费", "自费", "42010677"][..], Kind::InsuranceNumber),
        ("病案号", &["门诊", "门诊", "门诊", "0073192"], Kind::MedicalRecordNumber),
        ("联系电话", &["否", "否", "N", "N"], Kind::Phone),
        (
            "PATIENT",
            &["4b7a3c00-0000-4000-8000-00000000000a", "4b7a3c00-0000-4000-8000-00000000000b"],
            Kind::PatientId,
        ),
        ("birth_datetime", &["1931-02-03 00:00:00", "2001-05-06 00:00:00"], Kind::BirthDate),
        ("出生日期", &["1931-02-02T16:00:00.000Z", "1950-07-08T16:00:00.000Z"], Kind::BirthDate),
        ("麻醉医师", &["孙 丽", "周涛、吴敏", "郑洁主任"], Kind::PersonName),
        ("LAST", &["Wuckert", "Okeke", "Zemlak"], Kind::PersonName),
    ] {
        assert_eq!(kind(name, cells), Some(expected), "{name}");
    }
    // The name of this column doesn't tell its kind, so the values decide.
    assert_eq!(kind("费别", &["自费", "自费", "医保"]), Some(Kind::Measure));
}

#[test]
fn identifiers_are_recognised_with_what_stands_around_them() {
    for (cells, expected) in [
        (&["'11010519491231002X", "\"=\"\"11010519491231002X\"\"\""][..], Kind::CnResidentId),
        (&["110105 19491231 002X", "110105-19491231-002X"], Kind::CnResidentId),
        (
            &[
                "13900139000(子)",
                "13900139001、13900139002",
                "１３９００１３９００３",
                "手机13900139004",
            ],
            Kind::Phone,
        ),
        (&["张 伟", "王芳之女", "扎西顿珠", "陳志強", "김민수", "山田花子"], Kind::PersonName),
    ] {
        assert_eq!(kind("q", cells), Some(expected), "{cells:?}");
    }
}

fn survey(csv: &str, known: &str, subject: Option<&str>) -> Result<Vec<Hidden>, TableError> {
    let known = [(known.to_owned(), None)];
    let sought = Sought { quasi_identifiers: &known, sensitive: &[], subject, watched: &|_| true };
    with_job(|job| medveil_table::survey(Codec::Csv.input(file(csv)), &sought, job))
        .map(|(_, hidden)| hidden)
}

#[test]
fn patients_whose_numbers_were_rounded_are_not_counted_as_one() {
    let rounded = "id,sex\n2.02401E+13,M\n2.02401E+13,F\n";
    let refused =
        with_job(|job| medveil_table::refuse_rounded(Codec::Csv.input(file(rounded)), "id", job))
            .unwrap_err();
    assert!(
        refused.to_string().starts_with("column 1 `id`: a spreadsheet has rounded"),
        "{refused}"
    );
    // This record comes after those that are read first.
    let mut csv = "id,sex\n".to_owned();
    for i in 0..6000 {
        csv += &if i == 5500 {
            "2.02401E+13,M\n".to_owned()
        } else {
            format!("{},F\n", 20_240_100 + i)
        };
    }
    with_job(|job| medveil_table::refuse_rounded(Codec::Csv.input(file(&csv)), "id", job)).unwrap();
    let refused = survey(&csv, "sex", Some("id")).unwrap_err();
    assert!(
        refused.to_string().starts_with("row 5502, column 1 `id`: a spreadsheet has rounded"),
        "{refused}"
    );
    assert!(survey(&csv, "sex", None).is_ok());
}

#[test]
fn an_identifier_in_a_column_that_is_kept_does_not_leave() {
    let mut csv = "诊断,性别\n".to_owned();
    for i in 0..6000 {
        let cell = match i {
            // These records come after those that decide the kind of the column.
            5500 => "肺炎（女儿 13900139000）",
            5700 => "肺炎 110105 19491231 002X",
            5900 => "肺炎，患者孙丽",
            _ => ["高血压", "肺炎", "2型糖尿病"][i % 3],
        };
        csv += &format!("{cell},女\n");
    }
    let (out, outcome) = deid(&csv, &safe_harbor());
    for hidden in ["13900139000", "110105 19491231 002X", "孙丽"] {
        assert!(!out.contains(hidden), "{hidden}");
    }
    assert_eq!(column(&out, 0).iter().filter(|cell| cell.is_empty()).count(), 3);
    assert_eq!((outcome.columns[0].1.kept, outcome.columns[0].1.removed), (5997, 3));
    let hidden = survey(&csv, "性别", None).unwrap();
    assert_eq!((hidden.len(), hidden[0].cells), (1, 3));
}

#[test]
fn a_value_is_quoted_where_a_mark_stands_in_it_and_nowhere_else() {
    let dialect = Dialect::from_description("csv (utf-8, comma, header)").unwrap();
    let written = |text: &str| {
        let mut out = Vec::new();
        write_field(text, &dialect, false, &mut out);
        String::from_utf8(out).unwrap()
    };
    for length in 1..40 {
        // Characters whose bytes are close to those of the marks, and bytes whose highest bit is
        // set.
        let plain: String = "-+!#\u{b}\u{c}é".chars().cycle().take(length).collect();
        assert_eq!(written(&plain), plain);
        for (at, mark) in (0..length).flat_map(|at| [',', '"', '\n', '\r'].map(|mark| (at, mark))) {
            let text: String =
                plain.chars().enumerate().map(|(i, c)| if i == at { mark } else { c }).collect();
            assert_eq!(
                written(&text),
                format!("\"{}\"", text.replace('"', "\"\"")),
                "{length}, {at}"
            );
        }
    }
}

#[test]
fn a_value_leaves_only_if_its_row_names_no_identifier() {
    let plan = plan("", &[("id", "\"pseudonymize\"")]);
    let csv =
        "id,test,result\n1,sodium,140\n1,last_name,Brook\n1,联系人,李桂文\n1,dob,1931-03-01\n";
    let (out, outcome) = deid(csv, &plan);
    assert_eq!(column(&out, 2), ["140", "", "", ""]);
    assert_eq!(outcome.columns[2].1.removed, 3);
}

#[test]
fn a_plan_that_hides_days_hides_them_in_all_cells() {
    let text = |action: &str| {
        format!(
            "[plan]\nname = \"t\"\nversion = 1\nrelease-model = \"enclave\"\nunmatched = \"keep\"\n\
             subject = \"id\"\n[[rule]]\nmatch = {{ kind = \"event-date\" }}\naction = \
             \"{action}\"\n"
        )
    };
    let csv = "id,admitted,outcome\n1,2024-04-01,died 2024-04-12\n2,2024-04-02,well\n";
    let of = |action| deid(csv, &Plan::from_toml(&text(action)).unwrap()).0;
    assert_eq!(column(&of("shift-date"), 2), ["", "well"]);
    assert_eq!(of("keep"), csv);
}
