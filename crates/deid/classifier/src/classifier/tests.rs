mod keeping;

use std::collections::BTreeMap;

use medveil_detect::{Options, TableScanner};
use medveil_identifiers::code::calendar::Date;
use medveil_identifiers::kind::Kind;
use medveil_schema::sample::{SEED, mix};
use medveil_schema::{Cells, Clue, Column, Schema, SchemaError, ValueType};

use crate::{Inference, Profile};

struct Rows(Vec<Vec<String>>);

impl Cells for Rows {
    fn rows(&self) -> usize {
        self.0.len()
    }

    fn columns(&self) -> usize {
        self.0[0].len()
    }

    fn text(&self, row: usize, column: usize) -> &str {
        &self.0[row][column]
    }
}

fn profile(name: &str, header: &str, rows: usize, row: impl Fn(usize) -> String) -> Profile {
    let rows = Rows((0..rows).map(|n| row(n).split(',').map(str::to_owned).collect()).collect());
    let mut scanner = TableScanner::new(&header.split(',').collect::<Vec<_>>(), Options::default());
    rows.0.iter().for_each(|row| scanner.row(row));
    let mut profile = Profile::new(&format!("{name}.csv"), scanner.finish());
    profile.add(&rows);
    profile
}

fn try_infer(tables: impl IntoIterator<Item = Profile>) -> Result<Schema, SchemaError> {
    let mut inference = Inference::new();
    tables.into_iter().for_each(|table| inference.add(table));
    inference.finish(&Schema::default(), None)
}

fn infer(tables: impl IntoIterator<Item = Profile>) -> Schema {
    try_infer(tables).unwrap()
}

fn column<'a>(schema: &'a Schema, place: &str) -> &'a Column {
    let (table, name) = place.split_once('.').unwrap();
    let table = schema.table(&format!("{table}.csv")).unwrap();
    &table.columns[table.position(name).unwrap()]
}

/// The model of one column beside the patient's number.
fn judge(name: &str, value: impl Fn(usize) -> String) -> Column {
    let row = |n| format!("P{:05},{}", n * 7, value(n));
    let schema = infer([profile("t", &format!("patient_id,{name}"), 40, row)]);
    column(&schema, &format!("t.{name}")).clone()
}

fn is_doubted(schema: &Schema, name: &str) -> bool {
    let names = |doubt: &medveil_schema::Doubt| {
        doubt.assessment.column.name == name || doubt.also.iter().any(|(_, other)| other == name)
    };
    schema.doubts().iter().take(20).any(names)
}

fn day(n: usize) -> Date {
    Date::new(2021, 1, 3).unwrap().shifted(n as i32 * 17).unwrap()
}

fn adult(n: usize) -> String {
    (21 + n * 37 % 79).to_string()
}

fn patients() -> Profile {
    profile("patients", "patient_id,birth_date,sex", 30, |n| {
        format!("{},19{}-04-{:02},{}", 7001 + n, 40 + n, 2 + n % 25, ["F", "M"][n % 2])
    })
}

#[test]
fn occasion_in_a_header_is_not_the_unit_of_an_age() {
    for name in
        ["age_on_day_of_transplant", "age_at_week_24", "age_at_6_months", "age_at_unit_entry"]
    {
        let age = judge(name, adult);
        assert_eq!((age.kind, age.unit), (Some(Kind::Age), None), "{name}");
    }
    for name in ["age_days", "age_in_days", "日龄"] {
        assert_eq!(judge(name, |n| (n * 3).to_string()).unit.as_deref(), Some("days"), "{name}");
    }
}

#[test]
fn abbreviated_ages_and_days_since_birth_are_ages() {
    for name in ["died_at_age", "ONSETAGE_CALC", "HSAGEYR", "fbnl"] {
        assert_eq!(judge(name, adult).kind, Some(Kind::Age), "{name}");
    }
    for name in ["dosage", "TUMORPERCENTAGE", "weight_for_age_centile"] {
        assert_ne!(judge(name, adult).kind, Some(Kind::Age), "{name}");
    }
    assert_eq!(judge("days_of_life", |n| (400 + n * 613).to_string()).kind, Some(Kind::Age));
    let days = judge("days_to_birth", |n| format!("-{}", 9000 + n * 613));
    assert_eq!((days.kind, days.unit.as_deref()), (Some(Kind::Age), Some("days")));
}

#[test]
fn header_word_does_not_make_a_code_of_a_date() {
    for name in ["conception_date", "icd_implant_date", "icd_implanted", "dateOfLastContact"] {
        assert!(judge(name, |n| day(n).to_iso().replace('-', "")).is_date(), "{name}");
    }
}

#[test]
fn quantities_are_no_names() {
    for name in ["days_since_contact", "doctor_visits", "nurse_hours"] {
        assert_ne!(judge(name, |n| (n * 9).to_string()).kind, Some(Kind::PersonName), "{name}");
    }
    assert_eq!(judge("surgeon", |n| (100 + n % 6).to_string()).kind, Some(Kind::UniqueId));
}

#[test]
fn parts_of_dates_are_dates_and_durations_are_not() {
    assert!(judge("onset_doy", |n| (1 + n * 9).to_string()).is_date());
    assert!(judge("epi_week", |n| (1 + n).to_string()).is_date());
    assert!(judge("入院月份", |n| (1 + n % 12).to_string()).is_date());
    assert_eq!(judge("x", |n| format!("Q{} 2022", 1 + n % 4)).value_type, ValueType::Period);
    assert!(!judge("week", |n| (n % 4 * 4).to_string()).is_date());
    assert!(!judge("gestation_week", |n| (30 + n % 12).to_string()).is_date());
}

#[test]
fn small_areas_are_places_under_any_header() {
    let is_place = |name, values: [&str; 3]| {
        judge(name, |n| values[n % 3].to_owned()).kind == Some(Kind::Geography)
    };
    assert!(is_place("home_tract", ["4101.02", "77", "812"]));
    assert!(is_place("RESCOUNTY", ["017", "021", "025"]));
    assert!(!is_place("城乡", ["1", "2", "3"]));
    assert!(is_place("x1", ["E01000017", "E01020304", "W01000233"]));
    assert!(is_place("x2", ["Framingham", "Schenectady", "Poughkeepsie"]));
    assert!(is_place("x3", ["柳林镇", "双桥街道", "白沙乡"]));
    assert!(!is_place("x4", ["一病区", "二病区", "急诊留观区"]));
    assert!(!is_place("tract", ["upper", "lower", "both"]));
}

#[test]
fn numbered_siblings_share_a_kind() {
    let schema = infer([profile("t", "patient_id,tx_1,tx_2", 40, |n| {
        format!("{n},KM{:03},KP{:03}", 100 + n % 2, n * 7)
    })]);
    assert_eq!(column(&schema, "t.tx_2").kind, None);
}

#[test]
fn labels_name_kinds_that_the_values_fit() {
    let labels = [("v1", "Gender"), ("v2", "Age at interview"), ("v3", "Times seen by a doctor")];
    let labels = labels.map(|(name, label)| (name.to_owned(), label.to_owned())).into();
    let row = |n: usize| format!("{},{},{}", 1 + n % 2, adult(n), n % 14);
    let schema = infer([profile("t", "v1,v2,v3", 40, row).with_labels(labels)]);
    let kinds = ["t.v1", "t.v2", "t.v3"].map(|place| column(&schema, place).kind);
    assert_eq!(kinds, [Some(Kind::Sex), Some(Kind::Age), None]);
}

fn dictionary() -> Profile {
    let header = "field_name,field_type,field_label,select_choices_or_calculations,\
                  text_validation_type_or_show_slider_number,identifier";
    let rows = ["rec,text,Entry,,,", "v1,text,<b>Peg</b>,,,y", "v2,text,Pain,,,"];
    profile("dictionary", header, 3, |n| rows[n].to_owned())
}

#[test]
fn dictionary_applies_to_an_export_with_labels() {
    let export = profile("export", "Entry,Peg,Pain", 12, |n| format!("{n},{},{}", 40 + n, n % 5));
    let schema = infer([dictionary(), export]);
    let kinds = ["export.Entry", "export.Peg", "export.Pain"].map(|c| column(&schema, c).kind);
    assert_eq!(kinds, [Some(Kind::PatientId), Some(Kind::UniqueId), None]);
}

#[test]
fn dictionary_that_applies_to_nothing_is_refused() {
    let result = try_infer([dictionary(), patients()]);
    assert!(matches!(result, Err(SchemaError::UnusedDictionary(file)) if file == "dictionary.csv"));
}

#[test]
fn foreign_keys_find_the_id_of_the_table_that_they_name() {
    let drugs = ["Aspirin", "Metformin", "Warfarin", "Insulin"];
    let schema = infer([
        patients(),
        profile("app_drug_dict", "id,name", 4, |n| format!("{},{}", n + 1, drugs[n])),
        profile("app_order_record", "id,patient_id", 20, |n| format!("{},{}", n + 1, 7001 + n)),
        profile("lines", "id,order_id,drug_id", 40, |n| {
            format!("{n},{},{}", 1 + n % 20, 1 + n % 4)
        }),
    ]);
    assert_eq!(column(&schema, "lines.order_id").key, column(&schema, "app_order_record.id").key);
    assert_eq!(schema.table("lines.csv").unwrap().through.as_deref(), Some("order_id"));
    assert_eq!(["lines.drug_id", "app_drug_dict.id"].map(|c| column(&schema, c).kind), [None; 2]);
}

#[test]
fn id_of_a_table_of_findings_is_not_released_as_a_code() {
    let people = profile("people", "id,age,sex", 30, |n| format!("{},{},F", n + 1, adult(n)));
    let findings = profile("findings", "id,description", 30, |n| format!("{},grade {n}", n + 1));
    let schema = infer([people, findings]);
    assert_eq!(column(&schema, "findings.id").key, column(&schema, "people.id").key);
}

#[test]
fn numbers_of_relatives_join_their_patients_and_measurements_do_not() {
    let kin = profile("kin", "patient_id,father_id,x9,pulse", 10, |n| {
        format!("{},{},{},{}", 7001 + n, 7011 + n, 7030 - n, 60 + n)
    });
    let schema = infer([patients(), kin]);
    let key = &column(&schema, "patients.patient_id").key;
    assert_eq!(["kin.father_id", "kin.x9"].map(|c| &column(&schema, c).key), [key; 2]);
    assert_eq!(schema.table("kin.csv").unwrap().patient.as_deref(), Some("patient_id"));
    assert_eq!(column(&schema, "kin.pulse").key, None);
}

#[test]
fn code_of_a_case_is_a_key_under_any_header() {
    let cases = profile("cases", "patient_id,case_code", 30, |n| {
        format!("{},{}", 7001 + n, 820_001 + n / 3)
    });
    let bills =
        profile("bills", "patient_id,code", 30, |n| format!("{},{}", 7001 + n, 820_001 + n / 3));
    let schema = infer([patients(), cases, bills]);
    let key = &column(&schema, "cases.case_code").key;
    assert!(key.is_some() && *key == column(&schema, "bills.code").key);
}

#[test]
fn lookup_table_names_the_items_of_an_attribute_table() {
    let names = ["Shoe size", "ZIP code", "Smoker"];
    let schema = infer([
        patients(),
        profile("traits", "trait_id,name", 3, |n| format!("{},{}", n + 1, names[n])),
        profile("facts", "patient_id,trait_id,value", 30, |n| {
            format!("{},{},{}", 7001 + n, 1 + n % 3, ["9", "60614", "no"][n % 3])
        }),
    ]);
    assert_eq!(column(&schema, "facts.value").items, [("2".to_owned(), Kind::Postcode)].into());
    assert_eq!(Schema::from_toml(&schema.to_toml()).unwrap(), schema);
}

#[test]
fn diagnoses_of_visits_are_no_lookup_table() {
    let names = ["Asthma", "Telephone", "Gout"];
    for header in ["stay_id,patient_id,sex,age", "stay_id,upn,sex,age"] {
        let stay = |n: usize| format!("{},{},{},{}", 510_001 + n, 7001 + n, ["F", "M"][n % 2], n);
        let problem = |n: usize| format!("{},{}", 510_001 + n, names[n % 3]);
        let schema = infer([
            profile("stays", header, 30, stay),
            profile("problems", "stay_id,name", 30, problem),
            profile("labs", "stay_id,value", 60, |n| format!("{},{}", 510_001 + n / 2, 90 + n)),
        ]);
        assert!(column(&schema, "labs.value").items.is_empty(), "{header}");
    }
}

#[test]
fn destination_of_a_discharge_is_no_place_on_a_map() {
    let kind = |values: [&str; 3]| {
        let row = |n: usize| format!("{},{}", 7001 + n, values[n % 3]);
        let schema = infer([profile("stays", "patient_id,discharge_location", 60, row)]);
        column(&schema, "stays.discharge_location").kind
    };
    assert_eq!(kind(["HOME", "SNF", "HOME HEALTH CARE"]), None);
    assert_eq!(kind(["Boston", "Chicago", "Denver"]), Some(Kind::Geography));
}

#[test]
fn number_with_several_birth_dates_is_the_first_doubt() {
    let row = |n: usize| format!("{},{},19{}-05-06", n / 10, 1 + n % 10, 40 + n);
    let schema = infer([profile("t", "centre,patient_id,birth_date", 30, row)]);
    assert_eq!(schema.doubts()[0].assessment.evidence[0], Clue::SeveralSites);
    let schema = infer([profile("t", "arm,patient_id,birth_date", 30, row)]);
    assert_eq!(schema.doubts()[0].assessment.evidence[0], Clue::SeveralBirths);
    assert_eq!(infer([patients()]).doubts(), []);
}

#[test]
fn running_numbers_of_several_sites_are_doubted_in_a_long_table() {
    let row = |n: usize| format!("{},{},{}", n / 3001, 1 + n % 3001, n % 7);
    let schema = infer([profile("t", "site,patient_id,pain", 9003, row)]);
    assert_eq!(schema.doubts()[0].assessment.evidence[0], Clue::RunningNumbers);
    let row = |n: usize| format!("{},{},{}", n / 40, 1 + n / 4, n % 7);
    assert_eq!(infer([profile("t", "site,patient_id,pain", 120, row)]).doubts(), []);
}

#[test]
fn choices_without_support_are_doubted_and_clear_ones_are_not() {
    let header = "patient_id,catchment,quartier,regimen_id,smoker,glucose,weight_kg,sex";
    let schema = infer([profile("t", header, 90, |n| {
        let (place, smoker) = (["oxbarrow", "kellindale", "vrexmoor"][n % 3], ["y", "n"][n % 2]);
        let (code, sex) = (4107 + n % 5 * 613, ["F", "M"][n / 2 % 2]);
        format!("P{n:05},{code},{place},{},{smoker},{},{}.5,{sex}", n % 47, 80 + n, 50 + n)
    })]);
    let doubted: Vec<_> = header.split(',').filter(|name| is_doubted(&schema, name)).collect();
    assert_eq!(doubted, ["catchment", "quartier", "regimen_id"]);
}

#[test]
fn id_of_another_table_is_no_patient_where_keys_name_their_tables() {
    let schema = infer([
        profile("patient", "id,age,sex", 30, |n| format!("{},{},F", n + 1, adult(n))),
        profile("visit", "id,patient_id", 9, |n| format!("{},{}", n + 1, 3 * n + 1)),
        profile("exam_template", "id,name,history", 4, |n| {
            format!("{},form {n},no cough and no fever for the last {n} days", n + 1)
        }),
    ]);
    assert_eq!(schema.table("exam_template.csv").unwrap().patient, None);
    assert_eq!(column(&schema, "exam_template.history").kind, None);
}

#[test]
fn days_without_separators_are_dates_in_any_order() {
    let written = |n| format!("{:02}{:02}{}", day(n).day(), day(n).month(), day(n).year());
    assert!(judge("zq", written).is_date());
    assert_eq!(medveil_schema::dates::year_of_period("4111988"), Some(1988));
    assert_eq!(medveil_schema::dates::year_of_period("31311988"), None);
}

#[test]
fn staff_are_no_patients_and_things_keep_their_terms() {
    let device = |n: usize| format!("{},2024-02-0{},超声诊断系统{}型", n + 1, n + 1, n + 1);
    let schema = infer([
        patients(),
        profile("nurse_info", "badge_id,age,sex", 20, |n| format!("{},{},F", n + 100, adult(n))),
        profile("equipment", "asset_id,purchase_date,item", 8, device),
    ]);
    assert_eq!(schema.table("nurse_info.csv").unwrap().patient, None);
    assert_eq!(column(&schema, "equipment.item").kind, None);
}

#[test]
fn untidy_column_joins_the_key_of_its_name() {
    let cases =
        profile("cases", "patient_id,case_code", 30, |n| format!("{},{}", 7001 + n, 820_001 + n));
    let code = |n: usize| if n < 6 { 820_001 + n } else { n };
    let orders = profile("orders", "case_code,dose", 24, |n| format!("{},5", code(n / 2)));
    let schema = infer([patients(), cases, orders]);
    assert_eq!(column(&schema, "orders.case_code").key, column(&schema, "cases.case_code").key);
}

#[test]
fn short_clinical_phrases_are_kept_unless_one_has_an_identifier() {
    let phrase = |n: usize| format!("{}{}天", ["咳嗽", "发热", "腹痛", "头晕"][n % 4], 1 + n / 4);
    let complaint = judge("主诉", phrase);
    assert_eq!((complaint.value_type, complaint.kind), (ValueType::Narrative, None));
    let call = "咳嗽，家属电话13912345678";
    assert_eq!(medveil_schema::screen::stray(&complaint, call, |_| true), Some(Kind::FreeText));
    let named = judge("主诉", |n| if n == 7 { call.to_owned() } else { phrase(n) });
    assert_eq!(named.kind, Some(Kind::FreeText));
}

/// A protected column: its plain name, its pinyin, and its values.
type Protected = (&'static str, &'static str, fn(usize) -> String);

const PROTECTED: [Protected; 12] = [
    ("age", "nl", adult),
    ("birth_date", "csrq", |n| format!("19{}-03-{:02}", 25 + n % 70, 2 + n % 26)),
    ("visit_date", "jzrq", |n| day(n).to_iso().replace('-', "")),
    ("birth_year", "csnf", |n| (1925 + n * 7 % 70).to_string()),
    ("admit_month", "ryyf", |n| (1 + n % 12).to_string()),
    ("admit_doy", "ryts", |n| (1 + n * 47 % 366).to_string()),
    ("phone", "lxdh", |n| format!("139{:08}", 17_000_001 + n * 7919)),
    ("mrn", "bah", |n| format!("Z{:07}", 310_007 + n * 131)),
    ("zip", "yzbm", |n| ["60614", "60657", "73301", "94110"][n % 4].to_owned()),
    ("tract", "pcq", |n| format!("1703106{:02}00", 11 + n % 4)),
    ("town", "xzjd", |n| ["Framingham", "Oxbarrow", "Kellindale"][n % 3].to_owned()),
    ("patient_name", "hzxm", |n| {
        ["王", "李", "张", "刘", "陈"][n % 5].to_owned()
            + ["建华", "秀兰", "志明", "丽娟", "国强", "玉梅", "海燕"][n % 7]
    }),
];

#[test]
fn renamed_columns_are_protected_or_doubted() {
    const WORDS: [&str; 16] = [
        "icd", "concept", "day", "week", "unit", "contact", "code", "score", "value", "status",
        "type", "raw", "hospital", "drug", "result", "baseline",
    ];
    let (mut state, mut missed) = (SEED, BTreeMap::new());
    let mut draw = |below: usize| {
        state = mix(state, 1);
        (state >> 16) as usize % below
    };
    for _ in 0..1000 {
        let (plain, pinyin, value) = PROTECTED[draw(PROTECTED.len())];
        let mut letters = |count: usize, alphabet: &[u8]| -> String {
            (0..count).map(|_| char::from(alphabet[draw(alphabet.len())])).collect()
        };
        let (code, initials) = (letters(5, b"BCDFGKMPQRTVWXZ"), letters(2, b"bcfgjmstxz"));
        let (word, start) = (WORDS[draw(WORDS.len())], draw(50));
        let name = match draw(6) {
            0 => format!("{word}_{plain}"),
            1 => format!("{plain}_{word}"),
            2 => format!("q{}", draw(400)),
            3 => code,
            4 => pinyin.to_owned(),
            _ => initials + pinyin,
        };
        let row = |n: usize| format!("{n},{}", value(start + n));
        let schema = infer([profile("t", &format!("patient_id,{name}"), 30, row)]);
        let kind = schema.tables()[0].columns[1].kind;
        if !kind.is_some_and(super::weigh::is_identifying) && !is_doubted(&schema, &name) {
            missed.insert(name, (plain, kind));
        }
    }
    assert_eq!(missed, BTreeMap::new());
}

#[test]
fn copies_of_ages_and_dates_are_protected_under_any_header() {
    let schema = infer([profile("t", "patient_id,born,seen,score,level,dose", 40, |n| {
        let born = Date::new(1925 + n as i32, 1, 2).unwrap();
        let age = day(n).year() - born.year();
        format!("{n},{},{},{age},{},{}", born.to_iso(), day(n).to_iso(), day(n).month(), n % 12)
    })]);
    let kinds = ["t.score", "t.level", "t.dose"].map(|place| column(&schema, place).kind);
    assert_eq!(kinds, [Some(Kind::Age), Some(Kind::EventDate), Some(Kind::Measure)]);
}

#[test]
fn whoever_is_in_charge_of_something_is_a_person() {
    let names = |n: usize| ["李建军", "罗姐", "周晓梅"][n % 3].to_owned();
    for header in ["dept_leader", "ward_manager", "科室主任"] {
        assert_eq!(judge(header, names).kind, Some(Kind::PersonName), "{header}");
    }
    let causes = |n: usize| ["感染", "外伤", "药物"][n % 3].to_owned();
    assert_ne!(judge("caused_by", causes).kind, Some(Kind::PersonName));
}

/// A table of patients whose dates are so many days after a first one; empty for `None`.
fn dated(name: &str, header: &str, gaps: impl Fn(i32) -> Vec<Option<i32>>) -> Profile {
    profile(name, &format!("patient_id,{header}"), 60, |n| {
        let date = |gap: Option<i32>| gap.map(|gap| day(n).shifted(gap).unwrap().to_iso());
        let dates = gaps(n as i32).into_iter().map(|gap| date(gap).unwrap_or_default());
        format!("{},{}", 7001 + n, Vec::from_iter(dates).join(","))
    })
}

fn stays(schema: &Schema) -> Vec<(&str, &str)> {
    let columns = schema.tables().iter().flat_map(|table| &table.columns);
    columns.filter_map(|end| Some((end.since.as_deref()?, &*end.name))).collect()
}

#[test]
fn a_stay_is_found_under_any_headers() {
    let schema = infer([dated("t", "alta,sintomas,ingreso", |n| {
        vec![Some(n % 17), (n % 3 == 0).then_some(-2 - n % 5), Some(0)]
    })]);
    assert_eq!(stays(&schema), [("ingreso", "alta")]);
}

#[test]
fn a_stay_is_found_in_dates_whose_day_comes_first() {
    let local = |date: Date| format!("{:02}/{:02}/{}", date.day(), date.month(), date.year());
    let row = |n: usize| {
        let end = day(n).shifted(n as i32 % 9).unwrap();
        format!("{},{},{}", 7001 + n, local(day(n)), local(end))
    };
    assert_eq!(stays(&infer([profile("t", "patient_id,von,bis", 60, row)])), [("von", "bis")]);
}

#[test]
fn follow_up_death_and_fixed_terms_are_no_stays() {
    let is_stay = |header: &str, gap: fn(i32) -> i32| {
        let table = dated("t", &format!("seen,{header}"), |n| vec![Some(0), Some(gap(n))]);
        !stays(&infer([table])).is_empty()
    };
    assert!(is_stay("left", |n| n % 20));
    assert!(!is_stay("left", |n| 100 + 11 * n) && !is_stay("left", |n| n % 20 - 10));
    assert!(!is_stay("left", |_| 30));
    assert!(!is_stay("death_date", |n| n % 20) && !is_stay("updated", |n| n % 20));
}

#[test]
fn a_stay_begins_in_hospital_and_not_with_the_illness() {
    let schema = infer([dated("t", "onset,reported,hospitalisation,outcome_date", |n| {
        vec![Some(-4 - n % 5), Some(-n % 3), Some(0), (n % 2 == 0).then_some(n % 17)]
    })]);
    assert_eq!(stays(&schema), [("hospitalisation", "outcome_date")]);
}

#[test]
fn a_week_with_its_year_is_part_of_a_date() {
    for spell in [|n| format!("2015_{n}"), |n| format!("{n}/2015"), |n| format!("2015{n}")] {
        let spell: fn(usize) -> String = spell;
        assert_eq!(judge("week_report", |n| spell(21 + n % 7)).kind, Some(Kind::EventDate));
    }
    assert_ne!(judge("week_of_trial", |n| (n % 7).to_string()).kind, Some(Kind::EventDate));
}

#[test]
fn no_other_stay_is_sought_where_headers_name_one() {
    let visits = dated("visits", "admit_date,discharge_date,billed", |n| {
        vec![Some(0), Some(n % 9), Some(20 + n % 13)]
    });
    let scans = dated("scans", "ordered,done", |n| vec![Some(0), Some(n % 4)]);
    assert_eq!(stays(&infer([visits, scans])), []);
}

#[test]
fn the_steward_can_state_or_deny_a_stay() {
    let declaring = |entry: &str| {
        let text = format!("version = 1\n[[table]]\nfile = 't.csv'\ncolumns = [{{ {entry} }}]");
        let mut inference = Inference::new();
        inference.add(dated("t", "a,b,c", |n| vec![Some(0), Some(n % 9), Some(200 + n)]));
        inference.finish(&Schema::from_toml(&text).unwrap(), None)
    };
    assert_eq!(stays(&declaring("name = 'c', type = 'date'").unwrap()), [("a", "b")]);
    assert_eq!(stays(&declaring("name = 'c', since = 'a'").unwrap()), [("a", "c")]);
    assert_eq!(stays(&declaring("name = 'b', type = 'date'").unwrap()), []);
    assert!(matches!(declaring("name = 'c', since = 'z'"), Err(SchemaError::UnknownColumn(..))));
}

/// Patients with a birth, an entry 30 to 70 years later, and an exit; `more` gets the three days.
fn registry(header: &str, more: impl Fn([Date; 3]) -> String) -> Schema {
    infer([profile("t", &format!("patient_id,{header}"), 60, |n| {
        let born = Date::new(1901, 2, 3).unwrap().shifted(n as i32 * 131).unwrap();
        let entry = born.shifted(11_000 + n as i32 * 977 % 14_000).unwrap();
        let exit = entry.shifted(400 + n as i32 * 311 % 3_000).unwrap();
        format!("{},{}", 7001 + n, more([born, entry, exit]))
    })])
}

#[test]
fn the_birth_is_the_date_that_precedes_the_others_by_decades() {
    let spellings: [fn(Date) -> String; 2] = [Date::to_iso, medveil_schema::dates::decimal_year];
    for spell in spellings {
        let schema = registry("zq,zr,zs", |days| days.map(spell).join(","));
        let kinds = ["t.zq", "t.zr", "t.zs"].map(|name| column(&schema, name).kind.unwrap());
        assert_eq!(kinds, [Kind::BirthDate, Kind::EventDate, Kind::EventDate]);
    }
}

#[test]
fn each_age_belongs_to_the_date_that_explains_it() {
    let schema = registry("bi_date,dg_date,ex_date,age_b,age_a", |days| {
        let age = |at: usize| (days[at].day_number() - days[0].day_number()) * 4 / 1461;
        format!("{},{},{}", days.map(Date::to_iso).join(","), age(2), age(1))
    });
    assert_eq!(column(&schema, "t.bi_date").kind, Some(Kind::BirthDate));
    let occasions = ["t.age_a", "t.age_b"].map(|name| column(&schema, name).at.as_deref());
    assert_eq!(occasions, [Some("dg_date"), Some("ex_date")]);
}

#[test]
fn years_with_fractions_are_dates_under_any_header() {
    assert_eq!(
        judge("zq", |n| medveil_schema::dates::decimal_year(day(n))).value_type,
        ValueType::DecimalYear
    );
    assert_eq!(
        judge("zq", |n| format!("{}.{}", 1990 + n % 9, n % 10)).value_type,
        ValueType::DatePart
    );
    assert_eq!(judge("zq", |n| format!("{}.{}", 1700 + n * 17, n % 10)).kind, None);
}

#[test]
fn renamed_parts_join_as_one_table_and_other_renamed_tables_stay_apart() {
    let name = |words: &str, part: usize| format!("{words}-{}", ["b", "c"][part].repeat(16));
    let mut inference = Inference::new();
    for (part, date) in ["ordered_date", "paid_date"].into_iter().enumerate() {
        let person = |n: usize| format!("P{:05},{}", part * 40 + n, ["F", "M"][n % 2]);
        let event = |n: usize| format!("{},P{:05},2023-03-1{}", part * 60 + n + 1, n / 2, n % 9);
        inference.add(profile(&name("file", part), "patient_id,sex", 40, person));
        inference.add(profile(&name("visits", part), "id,patient_id,visit_date", 60, event));
        inference.add(profile(&name("export", part), &format!("id,patient_id,{date}"), 60, event));
    }
    inference.add(profile("labs", "visit_id,glucose", 200, |n| format!("{},5.{n}", n % 120 + 1)));
    let schema = inference.finish(&Schema::default(), None).unwrap();
    let parts = |words: &str, header: &str| {
        [0, 1].map(|part| column(&schema, &format!("{}.{header}", name(words, part))).clone())
    };
    let visit = &column(&schema, "labs.visit_id").key;
    assert!(parts("visits", "id").iter().all(|id| id.primary && id.key == *visit));
    assert!(parts("file", "patient_id").iter().all(|id| id.primary));
    let [orders, payments] = parts("export", "id");
    assert_ne!(orders.key, payments.key);
}

#[test]
fn a_column_that_repeats_part_of_the_name_in_its_row_is_a_name() {
    let words = ["An", "Ai", "Spoon", "Window", "Table", "Paper", "Garden", "Bottle", "Cloud"];
    let row = |n: usize| {
        let (own, other) = (words[n % 9], words[(n + 1) % 9]);
        format!("P{n:05},{} {own},{own},{other}", ["Mary", "John"][n % 2])
    };
    let mut inference = Inference::new();
    inference.add(profile("t", "patient_id,patient_name,zq,zr", 40, row));
    let schema = inference.finish(&Schema::default(), None).unwrap();
    assert_eq!(column(&schema, "t.zq").kind, Some(Kind::PersonName));
    assert_ne!(column(&schema, "t.zr").kind, Some(Kind::PersonName));
}

#[test]
fn parts_without_a_name_join_the_key_that_covers_their_ids() {
    let names = ["b", "c"].map(|letter| format!("file-{}", letter.repeat(16)));
    for (step, joins) in [(1, true), (4, false)] {
        let mut inference = Inference::new();
        for (part, name) in names.iter().enumerate() {
            let row = |n: usize| format!("{},P{:05},2023-03-1{}", part * 60 + n + 1, n / 2, n % 9);
            inference.add(profile(name, "id,patient_id,visit_date", 60, row));
        }
        let result = |n: usize| format!("{},5.{n}", n * step % 120 + 1);
        inference.add(profile("labs", "appointment_id,glucose", 200, result));
        let schema = inference.finish(&Schema::default(), None).unwrap();
        let key = &column(&schema, "labs.appointment_id").key;
        for name in &names {
            assert_eq!(column(&schema, &format!("{name}.id")).key == *key, joins);
        }
    }
}

#[test]
fn dates_over_decades_beside_the_sex_are_proposed_as_births() {
    let kind = |step: i32| {
        let row = |n: usize| {
            let date = day(0).shifted(-step * n as i32).unwrap();
            format!("P{:05},{},{}", n * 7, ["F", "M"][n % 2], date.to_iso())
        };
        let mut inference = Inference::new();
        inference.add(profile("t", "patient_id,sex,zq_date", 40, row));
        let schema = inference.finish(&Schema::default(), None).unwrap();
        column(&schema, "t.zq_date").kind
    };
    assert_eq!([kind(311), kind(17)], [Some(Kind::BirthDate), Some(Kind::EventDate)]);
}

#[test]
fn a_reference_renames_a_key_but_not_its_pseudonym_space() {
    let visit = |n: usize| format!("{},P{:05},2023-03-1{}", n + 1, n / 2, n % 9);
    let visits = || profile("encounters", "id,patient_id,visit_date", 60, visit);
    let labs = profile("labs", "encoun_id,glucose", 200, |n| format!("{},5.{n}", n % 60 + 1));
    let alone = infer([visits()]);
    let joined = infer([visits(), labs]);
    assert_eq!(column(&joined, "encounters.id").key.as_deref(), Some("encounid"));
    for (schema, place) in
        [(&alone, "encounters.id"), (&joined, "encounters.id"), (&joined, "labs.encoun_id")]
    {
        assert_eq!(column(schema, place).space.as_deref(), Some("encounterid"));
    }
}
