//! Local recoding of linked tables, judged by the released files alone.

use std::collections::{BTreeMap, BTreeSet};

use super::{Home, Said};

type Row = BTreeMap<String, String>;

const CODES: [(&str, &str); 4] =
    [("I10", "hypertension"), ("E11.9", "diabetes"), ("K29.5", "gastritis"), ("J45.9", "asthma")];

/// Patients with two visits each, and two diagnoses a visit. One has a disease that nobody shares.
fn hospital(count: usize) -> Home {
    let mut patients = String::from("patient_id,sex,ethnicity\n");
    let mut visits = String::from(
        "visit_id,patient_id,sex,age,admit_date,discharge_date,diagnosis_code,diagnosis\n",
    );
    let mut diagnoses = String::from("visit_id,patient_id,diagnosis_code\n");
    for p in 0..count {
        let (sex, ethnicity) = (["M", "F"][p % 2], if p % 41 == 0 { "Asian" } else { "White" });
        patients += &format!("P{p:05},{sex},{ethnicity}\n");
        for v in 0..2 {
            let (code, name) =
                if p == 3 { ("B20.0", "HIV disease") } else { CODES[(p / 7 + v) % 4] };
            let (ids, age) = (format!("V{p:05}{v},P{p:05}"), 40 + p * 7 % 29 + v);
            let (month, day) = (1 + (p / 3 + v) % 12, 2 + p % 13);
            let left = day + if p % 9 == 0 { 1 + p % 11 } else { 0 };
            let dates = format!("2024-{month:02}-{day:02},2024-{month:02}-{left:02}");
            visits += &format!("{ids},{sex},{age},{dates},{code},{name}\n");
            diagnoses += &format!("{ids},{code}\n{ids},N{}.9\n", 17 + p * p % 3);
        }
    }
    let home = Home::new();
    home.write("patients.csv", patients);
    home.write("visits.csv", visits);
    home.write("diagnoses.csv", diagnoses);
    home.write_key("k");
    home
}

const FILES: &str = "patients.csv visits.csv diagnoses.csv";

fn run(home: &Home, command: &str) -> Said {
    home.run(&command.split_whitespace().collect::<Vec<_>>())
}

fn deid(home: &Home, options: &str) -> Said {
    run(
        home,
        &format!(
            "deid {FILES} --plan gbt-37964-controlled --key k --out out --overwrite {options}"
        ),
    )
}

fn read(home: &Home, file: &str) -> String {
    String::from_utf8(home.read(file)).unwrap()
}

fn rows(home: &Home, table: &str) -> Vec<Row> {
    let text = read(home, &format!("out/{table}.csv"));
    let mut lines = text.lines().map(|line| line.split(',').map(str::to_owned));
    let names = lines.next().unwrap();
    lines.map(|cells| names.clone().zip(cells).collect()).collect()
}

/// Checks that all that a visit shows in the joined tables fits five patients.
fn assert_hidden(home: &Home) {
    let (patients, diagnoses) = (rows(home, "patients"), rows(home, "diagnoses"));
    let mut views = BTreeSet::new();
    let visits = rows(home, "visits");
    for visit in &visits {
        let patient = patients.iter().find(|row| row["patient_id"] == visit["patient_id"]).unwrap();
        assert_eq!(patient["sex"], visit["sex"]);
        let own = diagnoses.iter().filter(|row| row["visit_id"] == visit["visit_id"]);
        let mut codes: Vec<_> = own.map(|row| &row["diagnosis_code"]).collect();
        codes.extend(codes.is_empty().then(|| &visit["diagnosis_code"]));
        codes.sort();
        let shown = ["sex", "age", "diagnosis_code", "diagnosis"].map(|name| visit[name].clone());
        let is_day_case = visit["admit_date"] == visit["discharge_date"];
        views.insert(((shown, &patient["ethnicity"], is_day_case), codes, &patient["patient_id"]));
    }
    for (class, codes, _) in &views {
        let fitting = views.iter().filter(|view| view.0 == *class && view.1 == *codes);
        assert!(fitting.map(|view| view.2).collect::<BTreeSet<_>>().len() >= 5);
    }
}

#[test]
fn linked_tables_keep_common_diagnoses_and_hide_each_visit() {
    let home = hospital(300);
    let said = run(&home, &format!("deid {FILES} --plan gbt-37964-controlled --key k --out out"));
    assert_eq!(said.code, Some(0), "{}", said.stderr);
    assert_hidden(&home);
    let visits = rows(&home, "visits");
    let is_exact = |row: &&Row| CODES.contains(&(&row["diagnosis_code"], &row["diagnosis"]));
    assert_eq!(visits.len(), 600);
    assert!(visits.iter().filter(is_exact).count() > 420);
    let ages: BTreeSet<_> = visits.iter().map(|row| (&row["patient_id"], &row["age"])).collect();
    assert_eq!(ages.len(), 300, "each patient has one age");
    let text = read(&home, "out/visits.csv") + &read(&home, "out/diagnoses.csv");
    assert!(!text.contains("B20.") && !text.contains("HIV"));
}

#[test]
fn a_rare_number_of_diagnoses_is_hidden_and_prescriptions_stay() {
    let home = hospital(300);
    let mut diagnoses = read(&home, "diagnoses.csv").replace("V000090,P00009,N17.9\n", "");
    let mut drugs = String::from("visit_id,patient_id,drug,diagnosis_code\n");
    for code in ["M10.9", "F32.9", "G47.0"] {
        diagnoses += &format!("V000080,P00008,{code}\n");
        drugs += &format!("V000080,P00008,aspirin,{code}\n");
    }
    home.write("diagnoses.csv", diagnoses);
    home.write("drugs.csv", drugs + "V000100,P00010,metformin,E11.9\n");
    let said = deid(&home, "drugs.csv");
    assert_eq!(said.code, Some(0), "{}", said.stderr);
    assert_hidden(&home);
    assert!((1150..1200).contains(&rows(&home, "diagnoses").len()));
    assert_eq!((rows(&home, "visits").len(), rows(&home, "drugs").len()), (600, 4));
    assert!((said.stdout + &said.stderr).contains("further entries omitted"));
}

/// Releases 60 equal visits with these tables; `cells` ends the header and each visit's row.
fn release_visits<T: std::fmt::Display>(
    home: &Home,
    header: &str,
    cells: impl Fn(usize) -> T,
    files: &str,
) {
    let visits: String = (0..60).map(|p| format!("P{p:05},V{p:05},F,50{}\n", cells(p))).collect();
    home.write("visits.csv", format!("patient_id,visit_id,sex,age{header}\n{visits}"));
    let said = run(home, &format!("deid visits.csv {files} --plan gbt-37964-controlled --out out"));
    assert_eq!(said.code, Some(0), "{}", said.stderr);
}

#[test]
fn repeats_empty_rows_and_ranks_do_not_single_out_a_visit() {
    let mut table = String::from("visit_id,seq_num,diagnosis_code,diagnosisstring\n");
    for p in 0..60 {
        let codes: &[&str] = match p {
            0 => &["I10", "B20", "C50.9", "E11.9", "J45.9"],
            1 => &["I10", "I10", "E11.9", "J45.9"],
            2 => &["I10", "", "E11.9", "J45.9"],
            3 => &["I10", "J45.9", "E11.9"],
            _ => &["I10", "E11.9", "J45.9"],
        };
        for (rank, code) in codes.iter().enumerate().rev() {
            let name =
                CODES.iter().find(|known| known.0 == *code).map_or("tumour", |known| known.1);
            table += &format!("V{p:05},{},{code},{name}\n", rank + 1);
        }
    }
    let home = Home::new();
    home.write("dx.csv", table);
    release_visits(&home, "", |_| "", "dx.csv");
    let mut entries: BTreeMap<String, usize> = BTreeMap::new();
    for row in rows(&home, "dx") {
        assert!(CODES.contains(&(&row["diagnosis_code"], &row["diagnosisstring"])));
        *entries.entry(format!("{} {}", row["seq_num"], row["diagnosis_code"])).or_default() += 1;
    }
    assert_eq!(entries, ["1 I10", "2 E11.9", "3 J45.9"].map(|entry| (entry.to_owned(), 60)).into());
}

#[test]
fn an_omitted_diagnosis_in_a_second_table_of_visits_singles_out_nobody() {
    let home = Home::new();
    let main = |p: usize| CODES[p % 4].0;
    // The six marks form a class in their own table, but fall into four classes of the other.
    let bill = |p| format!("P{p:05},V{p:05},F,{}\n", if p < 6 { "B20.0" } else { main(p) });
    let bills: String = (0..60).map(bill).collect();
    home.write("wards.csv", format!("patient_id,visit_id,sex,diagnosis_code\n{bills}"));
    release_visits(&home, ",diagnosis_code", |p| format!(",{}", main(p)), "wards.csv");
    let (visits, wards) = (rows(&home, "visits"), rows(&home, "wards"));
    let mut sizes = BTreeMap::new();
    for visit in &visits {
        let ward = wards.iter().find(|row| row["visit_id"] == visit["visit_id"]).unwrap();
        *sizes.entry((&visit["diagnosis_code"], &ward["diagnosis_code"])).or_insert(0) += 1;
    }
    assert!(sizes.len() >= 4 && sizes.values().all(|size| *size >= 5), "{sizes:?}");
}

#[test]
fn a_visit_without_diagnoses_is_not_alone() {
    let home = Home::new();
    let table: String = (1..60).map(|p| format!("V{p:05},I10\nV{p:05},E11.9\n")).collect();
    home.write("dx.csv", format!("visit_id,diagnosis_code\n{table}"));
    release_visits(&home, "", |_| "", "dx.csv");
    // Five other visits give up their diagnoses.
    assert_eq!((rows(&home, "visits").len(), rows(&home, "dx").len()), (60, 2 * (59 - 5)));
}

#[test]
fn a_flag_marks_the_principal_diagnosis() {
    let home = Home::new();
    let visit = |p: usize| {
        let rare = if p == 0 { "V00000,secondary,B20\n" } else { "" };
        format!("{rare}V{p:05},secondary,M{p:02}.9\nV{p:05},principal,I10\n")
    };
    home.write(
        "dx.csv",
        format!(
            "visit_id,diagnosis_type,diagnosis_code\n{}",
            (0..60).map(visit).collect::<String>()
        ),
    );
    release_visits(&home, "", |_| "", "dx.csv");
    assert_eq!(read(&home, "out/dx.csv").matches("principal,I10").count(), 60);
}

#[test]
fn claims_reveal_neither_a_long_stay_nor_the_original_month() {
    let home = Home::new();
    let header = ",admit_date,discharge_date,claim_thru_date,covered_days,age_group";
    let cells = |p: usize| {
        let (month, day, nights) = (1 + p % 12, 10 + p % 7, if p == 0 { 16 } else { 3 + p % 2 });
        let left = format!("{month}/{}/2024", day + nights);
        format!(",{month}/{day}/2024,{left},{left},{},50 and over", nights + 1)
    };
    // The days may tell a date, so the first draft lacks them.
    release_visits(&home, header, cells, "");
    let review = "review visits.csv --plan gbt-37964-controlled --schema d.toml --by Lin";
    assert_eq!(run(&home, &format!("{review} --set visits.covered_days=keep")).code, Some(0));
    release_visits(&home, header, cells, "--schema d.toml --overwrite");
    for row in rows(&home, "visits") {
        assert_eq!(row["claim_thru_date"], row["discharge_date"]);
        assert_eq!((row["admit_date"].len(), row["discharge_date"].len()), (10, 10));
        assert!(["4", "5"].contains(&&*row["covered_days"]));
        assert_eq!(row["age_group"], "50 and over");
    }
}

#[test]
fn columns_their_flags_and_counts_do_not_single_out_a_visit() {
    let home = Home::new();
    let header = ",diag_1,diag_2,diag_3,poa_3,number_diagnoses,time_in_hospital";
    let cells = |p: usize| match p {
        0 => ",I10,?,E11.9,Y,2,3",
        1 => ",I10,E11.9,B20,Y,3,3",
        2 => ",I10,E11.9,I10,N,3,3",
        3 => ",I10,E11.9,?,,2,9",
        _ => ",I10,E11.9,?,,2,3",
    };
    release_visits(&home, header, cells, "");
    let mut views: BTreeMap<String, usize> = BTreeMap::new();
    for row in rows(&home, "visits") {
        let view = header.split(',').skip(1).map(|name| format!(",{}", row[name]));
        *views.entry(view.collect()).or_default() += 1;
    }
    assert!(views.values().all(|count| *count >= 5), "{views:?}");
    assert!(views[cells(59)] >= 40, "{views:?}");
}

#[test]
fn minorities_of_forty_patients_keep_their_own_names() {
    let mut patients = String::from("patient_id,sex,age,ethnicity,education,marital_status\n");
    for p in 0..400 {
        let (sex, age) = (["M", "F"][p / 10 % 2], 20 + p * 7 % 61);
        let group = ["Asian", "Black", "White"][(p % 10).min(2)];
        let education = ["primary", "secondary", "university"][p % 3];
        let status = ["married", "single"][p / 7 % 2];
        patients += &format!("P{p:05},{sex},{age},{group},{education},{status}\n");
    }
    let home = Home::new();
    home.write("patients.csv", patients);
    assert_eq!(run(&home, "deid patients.csv --plan gbt-37964-controlled --out out").code, Some(0));
    for group in ["Asian", "Black"] {
        assert!(
            rows(&home, "patients").iter().filter(|row| row["ethnicity"] == group).count() > 20
        );
    }
}

#[test]
fn a_release_with_needed_columns_can_be_repeated() {
    let home = hospital(80);
    assert_eq!(deid(&home, "--need ethnicity --threads 1").code, Some(0));
    // How much more than the promised half remains depends on the key, through the shifted dates.
    assert!(rows(&home, "patients").iter().filter(|row| row["ethnicity"] == "White").count() > 40);
    let said = run(
        &home,
        &format!("verify out/receipt.json --key k --raw {}", FILES.replace(' ', " --raw ")),
    );
    assert_eq!(said.code, Some(0), "{}", said.stderr);
}

#[test]
fn a_patient_with_many_visits_and_two_sexes_stays_hidden() {
    let home = hospital(100);
    let visit = |v: usize| {
        let date = format!("2024-{:02}-{:02}", 1 + v % 12, 2 + v % 25);
        format!("V9{v:05},P00004,F,68,{date},{date},Z49.1,dialysis\n")
    };
    home.write("visits.csv", read(&home, "visits.csv") + &(0..1000).map(visit).collect::<String>());
    let said = deid(&home, "");
    assert_eq!(said.code, Some(0), "{}", said.stderr);
    assert_hidden(&home);
    assert!(!read(&home, "out/visits.csv").contains("dialysis"));
}

#[test]
fn race_flags_and_languages_are_hidden_and_durations_stay() {
    let home = Home::new();
    let row = |p: usize| {
        let language = if p == 7 { "Amharic" } else { "English" };
        format!("P{p:05},F,{},{language},{p}.25\n", u8::from(p == 9))
    };
    let table: String = (1..=60).map(row).collect();
    home.write("t.csv", format!("patient_id,sex,hispanic,language,Disease Free (Months)\n{table}"));
    let said = run(&home, "deid t.csv --plan gbt-37964-controlled --out out");
    assert_eq!(said.code, Some(0), "{}", said.stderr);
    let rows = rows(&home, "t");
    assert!(rows.iter().all(|row| row["hispanic"] != "1" && row["language"] != "Amharic"));
    assert!(rows.iter().filter(|row| row["language"] == "English").count() >= 50);
    assert!(rows.iter().all(|row| row["Disease Free (Months)"].ends_with(".25")));
}

#[test]
fn required_omop_fields_stay_filled() {
    let home = Home::new();
    let person = |p: usize| format!("{p},{},{}\n", if p == 1 { 8507 } else { 8532 }, 1950 + p);
    let persons: String = (1..=8).map(person).collect();
    home.write("person.csv", format!("person_id,gender_concept_id,year_of_birth\n{persons}"));
    let header = "person_id,condition_concept_id,condition_start_date\n";
    let release = |conditions: &str| {
        home.write("condition.csv", format!("{header}{conditions}"));
        let options = "--plan gbt-37964-controlled --need others=optional --out out";
        run(&home, &format!("deid person.csv condition.csv {options}"))
    };
    // No recoding hides the only patient who has a record.
    assert!(release("2,201826,2021-03-17\n").stderr.contains("would find 25.0 %"));
    let condition = |p: usize| format!("{p},20182{p},{}-03-17\n", 1997 + 3 * p);
    let said = release(&(1..=8).map(condition).collect::<String>());
    assert_eq!(said.code, Some(0), "{}", said.stderr);
    assert_eq!(rows(&home, "person")[0]["gender_concept_id"], "0");
    let condition = &rows(&home, "condition")[0];
    assert_eq!(condition["condition_concept_id"], "0");
    assert_eq!(condition["condition_start_date"], "1900-01-01");
}

#[test]
fn refusals_say_what_would_help() {
    for (patients, options, advice) in [
        (3, "", "the input has only 3; add patients"),
        (8, "--need diagnosis_code", "`diagnosis_code` is needed, but keeps"),
        (5, "--need admit_date", "`admit_date` is needed, but loses"),
        (8, "--need diagnosys", "did you mean `diagnosis`"),
    ] {
        let said = deid(&hospital(patients), options);
        assert!(said.code != Some(0) && said.stderr.contains(advice), "{}", said.stderr);
    }
}

#[test]
fn means_stay_numeric_gaps_stay_gaps_and_classes_are_diverse() {
    let home = Home::new();
    let row = |i: usize| {
        let height = if i.is_multiple_of(10) { String::new() } else { (150 + i % 47).to_string() };
        format!("{height},{}\n", if i * i % 7 < 2 { "ill" } else { "well" })
    };
    home.write("t.csv", format!("height,result\n{}", (0..200).map(row).collect::<String>()));
    home.write(
        "p.toml",
        r#"
        plan = { name = "p", version = 1, release-model = "controlled", unmatched = "keep" }
        [privacy]
        quasi-identifiers = ["height"]
        sensitive = ["result"]
        models = ["k=6", "distinct-l=2", "t=0.2"]
        recoding = "local"
        "#,
    );
    let said = run(&home, "deid t.csv --plan p.toml --out out");
    assert_eq!(said.code, Some(0), "{}", said.stderr);
    let mut classes: BTreeMap<Option<usize>, Vec<bool>> = BTreeMap::new();
    for (i, row) in rows(&home, "t").iter().enumerate() {
        let height = row["height"].parse().ok();
        assert_eq!(height.is_none(), i.is_multiple_of(10));
        classes.entry(height).or_default().push(row["result"] == "ill");
    }
    assert!(classes.len() > 10);
    for class in classes.values() {
        let ill = class.iter().filter(|ill| **ill).count() as f64 / class.len() as f64;
        assert!(class.len() >= 6 && (ill - 0.43).abs() <= 0.2);
    }
}

#[test]
fn a_reversed_stay_that_ends_on_its_true_day_by_chance_verifies() {
    let home = Home::new();
    let row = |n: usize| {
        let admission = format!("2018-{:02}-{:02}", 1 + n * 7 % 12, 1 + n * 11 % 28);
        let discharge = format!("2018-{:02}-{:02}", 1 + n * n % 11, 1 + n * 5 % 27);
        format!("P{},{},{admission},{discharge}\n", 7000 + n, ["F", "M"][n % 2])
    };
    let rows = String::from_iter((0..1500).map(row));
    home.write("visits.csv", format!("patient_id,sex,admit_date,discharge_date\n{rows}"));
    home.ok(&[
        "deid",
        "visits.csv",
        "--plan",
        "gbt-37964-controlled",
        "--key",
        "k.key",
        "--out",
        "out",
    ]);
    home.ok(&["verify", "out/receipt.json", "--raw", "visits.csv", "--key", "k.key"]);
}
