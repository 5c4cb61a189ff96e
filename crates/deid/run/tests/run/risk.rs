//! The risk that a run states is measured on the joined release, and the plans keep their limits.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::assess::{Analysis, Level};
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::plan::{Knowledge, Plan, builtin};
use medveil_deid_core::receipt::Receipt;
use medveil_deid_core::study::{Handover, Study};
use medveil_report::{Conclusion, NextStep, Verdict};
use medveil_schema::{KnownAs, Schema};

use crate::common::runs;

const PATIENTS: i32 = 120;

struct Release {
    home: tempfile::TempDir,
    verdict: Verdict,
    level: Option<Level>,
    conclusion: Conclusion,
}

/// Each patient has two stays of lengths of their own, with a result on each last day.
fn extract() -> [(&'static str, String); 3] {
    let mut patients = "patient_id,sex,birth_date\n".to_owned();
    let mut visits = "visit_id,patient_id,admit_date,discharge_date,diagnosis_code\n".to_owned();
    let mut results = "visit_id,patient_id,collected_date,test_name,result_value\n".to_owned();
    let date = |day: i32| Date::from_day_number(19_400 + day).unwrap().to_iso();
    for n in 0..PATIENTS {
        let (id, code) = (format!("P{:05}", 70_001 + n), ["I10", "E11.9"][(n / 2 % 2) as usize]);
        let (sex, year) = (["F", "M"][(n % 2) as usize], 1950 + n % 13);
        writeln!(patients, "{id},{sex},{year}-0{}-1{}", 1 + n % 9, n % 7).unwrap();
        let mut day = n * 37 % 101;
        for stay in 0..2 {
            let (visit, end) =
                (format!("V{:06}", 500_001 + 2 * n + stay), day + 1 + (n * 7 + stay * 5) % 23);
            writeln!(visits, "{visit},{id},{},{},{code}", date(day), date(end)).unwrap();
            writeln!(
                results,
                "{visit},{id},{},potassium,{}.{}",
                date(end),
                3 + n % 3,
                (n + stay) % 10
            )
            .unwrap();
            day = end + 1 + n % 45;
        }
    }
    [("patients.csv", patients), ("visits.csv", visits), ("labs.csv", results)]
}

impl Release {
    fn new(plan: &str) -> Release {
        Release::of_tables(plan, extract())
    }

    fn of_tables(plan: &str, tables: impl IntoIterator<Item = (&'static str, String)>) -> Release {
        let plan = Plan::from_toml(builtin::text(plan).unwrap()).unwrap();
        let home = tempfile::tempdir().unwrap();
        let raw = home.path().join("raw");
        fs::create_dir(&raw).unwrap();
        for (name, text) in tables {
            fs::write(raw.join(name), text).unwrap();
        }
        let study = runs::study(&plan, "risk");
        Release::run(home, &plan, &study)
    }

    /// Repeats the run after every proposal was confirmed, with these columns as `demographics`.
    fn confirmed(self, demographics: &[&str]) -> Release {
        let receipt = Receipt::parse(&self.text("out/receipt.json")).unwrap();
        let mut tables = receipt.schema().unwrap().tables().to_vec();
        for table in &mut tables {
            table.confirmed_by = Some("Ada Quill".into());
            for column in &mut table.columns {
                column.confirmed_by = Some("Ada Quill".into());
                if demographics.contains(&column.name.as_str()) {
                    column.known_as = Some(KnownAs::Demographic);
                }
            }
        }
        let plan = receipt.plan().unwrap();
        let study = runs::study(&plan, "risk").with_extract(Extract::declared(Schema::new(tables)));
        study.set_handover(Handover::new(Some("<Institute>".into()), Some("Readmissions".into())));
        fs::remove_dir_all(self.home.path().join("out")).unwrap();
        Release::run(self.home, &plan, &study)
    }

    fn run(home: tempfile::TempDir, plan: &Plan, study: &Study) -> Release {
        let (inputs, out) = ([home.path().join("raw")], home.path().join("out"));
        let cancelled = AtomicBool::new(false);
        let outcome =
            runs::outcome(&[], plan, study, [1; 32], &inputs, &out, &runs::job(&cancelled));
        let document = outcome.document(study);
        let (level, conclusion) = (document.grading.level, document.conclusion.unwrap());
        Release { home, verdict: outcome.released.report.verdict, level, conclusion }
    }

    fn text(&self, path: &str) -> String {
        fs::read_to_string(self.home.path().join(path)).unwrap()
    }

    fn rows(&self, path: &str) -> Vec<Vec<String>> {
        self.text(path)
            .lines()
            .skip(1)
            .map(|row| row.split(',').map(String::from).collect())
            .collect()
    }

    /// The share of patients who are found by the recognised columns.
    fn guess(&self, knows: Knowledge) -> f64 {
        let grade = self.conclusion.grade(knows).unwrap();
        grade.lower_guess.unwrap_or(grade.guess)
    }

    fn changed(&self) -> Vec<Analysis> {
        let figures = self.conclusion.usefulness.iter().filter(|figure| figure.changed);
        figures.map(|figure| figure.analysis).collect()
    }

    /// The days from each patient's first discharge to the second admission, sorted.
    fn waits(&self, path: &str) -> Vec<i32> {
        let day = |text: &str| Date::parse(text).unwrap().date.day_number();
        let mut stays: BTreeMap<String, BTreeSet<(i32, i32)>> = BTreeMap::new();
        for row in self.rows(path) {
            stays.entry(row[1].clone()).or_default().insert((day(&row[2]), day(&row[3])));
        }
        let wait = |own: BTreeSet<(i32, i32)>| own.last().unwrap().0 - own.first().unwrap().1;
        let mut waits: Vec<i32> = stays.into_values().map(wait).collect();
        waits.sort_unstable();
        waits
    }
}

#[test]
fn a_research_cohort_keeps_histories_and_says_that_a_visit_finds_patients() {
    let release = Release::new("research-cohort").confirmed(&[]);
    assert_eq!((release.verdict, release.changed()), (Verdict::Met, vec![]));
    assert_eq!(release.waits("out/visits.csv"), release.waits("raw/visits.csv"));
    assert!(
        release.guess(Knowledge::Demographics) <= 0.2 && release.guess(Knowledge::OneVisit) > 0.8
    );
    assert_eq!(release.level, Some(Level::WithoutDirectIdentifiers));
    assert_eq!(release.conclusion.next_steps, [NextStep::RequireControls]);
    let page = release.text("out/report.html");
    assert!(
        page.contains("Someone who knows demographics and one visit")
            && page.contains("still personal data")
    );
}

/// Patients who differ only in what they told a questionnaire, under a label or a local code.
fn questionnaires() -> [(&'static str, String); 2] {
    let mut patients = "patient_id,sex\n".to_owned();
    let mut answers = "patient_id,item_code,item_name,value\n".to_owned();
    let races = ["White", "Asian", "Samoan", "Black", "Navajo"];
    let schools = ["Finished school", "Some college", "A degree", "Left early"];
    for n in 0..PATIENTS as usize {
        let (id, state) = (format!("P{:05}", 70_001 + n), ["Married", "Widowed", "Single"][n % 3]);
        writeln!(patients, "{id},{}", ["F", "M"][n / 60]).unwrap();
        writeln!(answers, "{id},Q1,What is your race?,{}", races[n % 5]).unwrap();
        writeln!(answers, "{id},Q2,Highest level of education,{}", schools[n % 4]).unwrap();
        writeln!(answers, "{id},Q3,,{state}\n{id},Q4,Stool colour,Black").unwrap();
        writeln!(answers, "{id},Q5,Sex hormone binding globulin,{}", 20 + n % 9).unwrap();
    }
    [("patients.csv", patients), ("answers.csv", answers)]
}

#[test]
fn demographics_that_stay_among_results_count_towards_the_risk() {
    let release = Release::of_tables("hipaa-safe-harbor", questionnaires());
    assert!(release.text("out/answers.csv").contains("Navajo"));
    assert!(release.guess(Knowledge::Demographics) > 0.9);
}

#[test]
fn a_plan_with_a_limit_removes_demographics_from_results() {
    let release = Release::of_tables("research-cohort", questionnaires()).confirmed(&[]);
    assert!(release.verdict == Verdict::Met && release.guess(Knowledge::Demographics) < 0.05);
    let rows = release.rows("out/answers.csv");
    assert_eq!(rows.len(), 5 * PATIENTS as usize);
    for row in rows {
        assert_eq!(row[3].is_empty(), ["Q1", "Q2", "Q3"].contains(&&*row[1]), "{}", row[1]);
    }
}

#[test]
fn a_lookup_table_tells_which_results_are_demographics() {
    let [patients, (name, answers)] = questionnaires();
    let (mut items, mut facts) = (BTreeSet::new(), "patient_id,item_id,value\n".to_owned());
    for row in answers.lines().skip(1).filter(|row| !row.contains("Q3")) {
        let [id, code, label, value] = row.split(',').collect::<Vec<_>>()[..] else { panic!() };
        items.insert(format!("{},{label}\n", &code[1..]));
        writeln!(facts, "{id},{},{value}", &code[1..]).unwrap();
    }
    let items = ("items.csv", format!("item_id,label\n{}", String::from_iter(items)));
    let release = Release::of_tables("research-cohort", [patients, (name, facts), items]);
    let text = release.text("out/answers.csv");
    assert!(!text.contains("Navajo") && !text.contains("Left early") && text.contains(",28"));
    assert!(text.contains(",4,Black") && !text.contains(",1,Black"));
}

#[test]
fn a_controlled_release_meets_its_limit_with_possible_histories() {
    let release = Release::new("gbt-37964-controlled").confirmed(&[]);
    assert!(release.verdict == Verdict::Met && release.guess(Knowledge::OneVisit) <= 0.2);
    assert_eq!(release.waits("out/visits.csv"), release.waits("raw/visits.csv"));
    let visits = release.rows("out/visits.csv");
    let discharges: BTreeMap<_, _> = visits.iter().map(|row| (&row[0], &row[3])).collect();
    assert!(release.rows("out/labs.csv").iter().all(|result| *discharges[&result[0]] == result[2]));
}

#[test]
fn minutes_since_admission_do_not_restore_the_length_of_a_stay() {
    let mut visits = "visit_id,patient_id,sex,unit_type,discharge_offset\n".to_owned();
    let mut results = "visit_id,test_name,result_offset\n".to_owned();
    for n in 0..PATIENTS {
        let (sex, minutes) = (["F", "M"][(n % 2) as usize], 1500 + 61 * n);
        writeln!(visits, "V{},P{},{sex},ICU,{minutes}", 500_001 + n, 70_001 + n).unwrap();
        writeln!(results, "V{},potassium,{}", 500_001 + n, minutes - 30).unwrap();
    }
    let tables = [("visits.csv", visits), ("labs.csv", results)];
    let exact = Release::of_tables("research-cohort", tables.clone());
    assert_eq!(exact.guess(Knowledge::OneVisit), 1.0);
    let release = Release::of_tables("gbt-37964-controlled", tables);
    for (file, column) in [("out/visits.csv", 4), ("out/labs.csv", 2)] {
        let values =
            BTreeSet::from_iter(release.rows(file).into_iter().map(|row| row[column].clone()));
        assert!(values.len() <= PATIENTS as usize / 5, "{file}");
    }
}

#[test]
fn a_public_release_links_no_records_and_says_what_that_costs() {
    let release = Release::new("gbt-37964-public");
    assert_eq!(release.conclusion.knows, Knowledge::Everything);
    assert!(release.verdict == Verdict::Met && release.guess(Knowledge::Everything) <= 0.05);
    let visits = release.rows("out/visits.csv");
    assert!(visits.iter().all(|row| row[0].is_empty() && row[1].is_empty() && !row[4].is_empty()));
    assert!(release.conclusion.next_steps.contains(&NextStep::UseNoisyTables));
    assert!(release.changed().contains(&Analysis::Returns));
    assert!(release.text("out/data-dictionary.md").contains("returns within 30 days"));
}

#[test]
fn a_stay_is_protected_whatever_its_dates_are_called() {
    let renamed = || {
        extract().map(|(name, text)| (name, text.replace("admit_date,discharge_date", "von,bis")))
    };
    for plan in ["research-cohort", "gbt-37964-controlled"] {
        let (named, release) = (Release::new(plan), Release::of_tables(plan, renamed()));
        assert_eq!(release.guess(Knowledge::OneVisit), named.guess(Knowledge::OneVisit));
        let visits = |release: &Release| BTreeSet::from_iter(release.rows("out/visits.csv"));
        assert_eq!(visits(&release), visits(&named));
        let is_told = release.text("out/report.json").contains("von to bis counts as a stay");
        assert_eq!(is_told, plan == "gbt-37964-controlled");
    }
}

#[test]
fn no_date_within_a_hidden_stay_is_made_up() {
    let mut visits = "patient_id,sex,admit_date,surgery_date,discharge_date\n".to_owned();
    let date = |day: i32| Date::from_day_number(19_400 + day).unwrap().to_iso();
    for n in 0..PATIENTS {
        // Three overnight stays are too few for a class of their own.
        let (sex, days) = (["F", "M"][(n % 2) as usize], if n < 3 { 20 + 2 * n } else { 0 });
        let dates = [0, days / 2, days].map(|day| date(n + day)).join(",");
        writeln!(visits, "P{},{sex},{dates}", 70_001 + n).unwrap();
    }
    let rows = Release::of_tables("gbt-37964-controlled", [("v.csv", visits)]).rows("out/v.csv");
    assert!(rows.iter().any(|row| row[4].is_empty()));
    assert!(rows.iter().all(|row| !row[2].is_empty() && row[3].is_empty() == row[4].is_empty()));
}

/// Patients who differ only in a last column, which has a value for each number of a patient.
fn look_alikes(header: &str, value: impl Fn(i32) -> String) -> [(&'static str, String); 1] {
    let mut patients = format!("patient_id,sex,{header}\n");
    for n in 0..PATIENTS {
        writeln!(patients, "P{},{},{}", 70_001 + n, ["F", "M"][(n % 2) as usize], value(n))
            .unwrap();
    }
    [("patients.csv", patients)]
}

/// Each of the first 30 patients is the contact of two of the last 60, a woman and a man.
fn contacts() -> [(&'static str, String); 1] {
    let contact = |n: i32| (n >= 60).then(|| format!("P{}", 70_001 + (n - 60) / 2));
    look_alikes("contact_id", |n| contact(n).unwrap_or_default())
}

#[test]
fn links_between_patients_count_at_both_ends() {
    let release = Release::of_tables("research-cohort", contacts());
    // Each sex has three looks: without a group, or in that of a woman or of a man.
    assert_eq!((release.guess(Knowledge::Demographics) * f64::from(PATIENTS)).round(), 6.0);
    // By chance, a woman and a man are found among the contacts, and two more among the others.
    let found = |knows| (release.guess(knows) * f64::from(PATIENTS)).round();
    assert_eq!((found(Knowledge::Chart), found(Knowledge::Everything)), (64.0, 92.0));
}

#[test]
fn the_pseudonym_of_a_doctor_counts_as_part_of_the_chart() {
    let doctors = look_alikes("doctor_id", |n| format!("D{}", 4001 + n / 12));
    let release = Release::of_tables("research-cohort", doctors);
    assert_eq!((release.guess(Knowledge::Chart) * f64::from(PATIENTS)).round(), 20.0);
}

#[test]
fn a_public_release_links_no_patients_to_each_other() {
    for table in [contacts(), look_alikes("doctor_id", |n| format!("D{}", 4001 + n / 12))] {
        let release = Release::of_tables("gbt-37964-public", table);
        assert!(release.verdict == Verdict::Met);
        let rows = release.rows("out/patients.csv");
        assert!(rows.iter().all(|row| !row[0].is_empty() && row[1] != "*" && row[2].is_empty()));
    }
}

#[test]
fn the_number_of_a_contact_is_not_proposed_as_the_patients_own() {
    let report = Release::of_tables("research-cohort", contacts()).text("out/report.json");
    assert!(!report.contains("several-numbers"));
}

/// Events with a term and one of its wordings, in quotes as R writes them. One wording is rare.
fn quoted_events() -> [(&'static str, String); 1] {
    let mut events = "\"patient_id\",\"sex\",\"diagnosis\",\"discharge_diagnosis\"\n".to_owned();
    for n in 0..PATIENTS {
        let sex = if n < 3 { "U" } else { ["F", "M"][(n % 2) as usize] };
        let (term, wording) = match n % 3 {
            0 if n == 60 => ("pruritus", "itchy skin"),
            0 => ("pruritus", "itching"),
            1 => ("erythema", "redness"),
            _ => ("nausea", "queasiness"),
        };
        writeln!(events, "\"P{}\",\"{sex}\",\"{term}\",\"{wording}\"", 70_001 + n).unwrap();
    }
    [("events.csv", events)]
}

#[test]
fn neither_quotes_nor_a_rare_wording_split_a_public_class() {
    let text = Release::of_tables("gbt-37964-public", quoted_events()).text("out/events.csv");
    let mut classes: BTreeMap<&str, usize> = BTreeMap::new();
    for line in text.lines().skip(1) {
        *classes.entry(line.split_once(',').unwrap().1).or_default() += 1;
    }
    assert!(classes.len() > 1 && classes.values().all(|size| *size >= 20), "{classes:?}");
}

#[test]
fn a_public_release_claims_no_join_for_an_emptied_key() {
    let claims_join = |plan| Release::new(plan).text("out/report.json").contains("all rows match");
    assert!(claims_join("research-cohort") && !claims_join("gbt-37964-public"));
}

#[test]
fn an_emptied_date_tells_nobody_apart() {
    let mut trial = "patient_id,sex,entry_date,death_date\n".to_owned();
    for n in 0..30 {
        let death = if n == 7 { "2021-05-09" } else { "" };
        writeln!(trial, "P{},F,2019-03-{:02},{death}", 70_001 + n, 1 + n).unwrap();
    }
    let release = Release::of_tables("gbt-37964-public", [("trial.csv", trial)]);
    assert!(release.rows("out/trial.csv").iter().all(|row| row[3].is_empty()));
    assert_eq!((release.guess(Knowledge::Everything) * 30.0).round(), 1.0);
}

#[test]
fn hidden_stays_of_several_years_are_released() {
    let mut drugs = "patient_id,start_date,end_date\n".to_owned();
    for (n, start) in ["2011-08", "2013-07-25", "2013-01", "2004", "2013-01-27"].iter().enumerate()
    {
        writeln!(drugs, "P{},{start},2014-03-0{}", 70_001 + n, 1 + n).unwrap();
    }
    drugs.push_str("P70005,2002-08,2012-12-17\n");
    let release = Release::of_tables("gbt-37964-controlled", [("drugs.csv", drugs)]);
    assert_eq!(release.rows("out/drugs.csv").len(), 6);
}

#[test]
fn a_copy_of_the_discharge_follows_a_stay_that_is_shortened_by_years() {
    let mut visits = "patient_id,sex,admit_date,discharge_date,billed_date\n".to_owned();
    let date = |day: i32| Date::from_day_number(18_000 + day).unwrap().to_iso();
    for n in 0..PATIENTS {
        // The first stay is recoded too, which moves the second.
        let (sex, second) = (["F", "M"][(n % 2) as usize], n + if n % 6 == 0 { 900 } else { 1 });
        for (start, days) in [(7 * n, 1 + n), (7 * n + 200, second)] {
            let dates = [0, days, days].map(|day| date(start + day)).join(",");
            writeln!(visits, "P{},{sex},{dates}", 70_001 + n).unwrap();
        }
    }
    let rows = Release::of_tables("gbt-37964-controlled", [("v.csv", visits)]).rows("out/v.csv");
    let whole = Vec::from_iter(rows.iter().filter(|row| !row[3].is_empty()));
    assert!(whole.len() > PATIENTS as usize && whole.iter().all(|row| row[4] == row[3]));
}

#[test]
fn both_ages_of_a_record_count_as_demographics() {
    let ages = look_alikes("age_at_entry,age_at_exit", |n| format!("50,{}", 50 + n / 2 % 10));
    let release = Release::of_tables("hipaa-safe-harbor", ages);
    assert_eq!((release.guess(Knowledge::Demographics) * f64::from(PATIENTS)).round(), 20.0);
}

/// Five flags, which with sex form 64 classes.
fn flags() -> [(&'static str, String); 1] {
    let bits = |n: i32| [1, 2, 3, 4, 5].map(|bit| (n >> bit & 1).to_string()).join(",");
    look_alikes("owns,rents,drives,swims,votes", bits)
}

#[test]
fn a_draft_states_a_range_and_is_recoded_by_its_lower_end() {
    let draft = Release::of_tables("research-cohort", flags());
    let ends = [draft.conclusion.lower_guess, draft.conclusion.guess];
    assert_eq!(ends.map(|end| (end.unwrap() * f64::from(PATIENTS)).round()), [2.0, 64.0]);
    assert!(draft.verdict == Verdict::NotMeasured && !draft.text("out/patients.csv").contains('*'));
    assert!(draft.conclusion.headline().en.starts_with("Draft: nobody has confirmed 7 columns."));
    assert!(draft.text("out/report.json").starts_with("{\n  \"draft\": true"));
    let page = draft.text("out/report.html");
    assert!(page.contains("can find 2 to 54 of 100") && !page.contains("name, signature, date"));
}

#[test]
fn a_draft_is_met_only_if_its_upper_end_has_classes_of_k_and_never_has_level_3() {
    let draft = |swimmers: i32| {
        let table = look_alikes("swims", |n| u8::from(n < swimmers).to_string());
        Release::of_tables("research-cohort", table)
    };
    let (large, small) = (draft(40), draft(4));
    assert!(small.conclusion.guess < Some(0.05) && small.verdict == Verdict::NotMeasured);
    assert_eq!((large.verdict, large.level), (Verdict::Met, Some(Level::WithoutDirectIdentifiers)));
    assert_eq!(large.confirmed(&[]).level.map(Level::number), Some(3));
}

#[test]
fn confirmed_flags_count_column_by_column() {
    let release = Release::of_tables("hipaa-limited-data-set", flags());
    let Conclusion { guess, lower_guess, .. } = release.confirmed(&["owns", "rents"]).conclusion;
    assert_eq!(((guess.unwrap() * f64::from(PATIENTS)).round(), lower_guess), (8.0, None));
}

#[test]
fn the_signed_page_names_the_recipient_the_patients_and_every_column_that_leaves() {
    let release = Release::new("research-cohort").confirmed(&[]);
    let page = release.text("out/report.html");
    let (signed, _) = page.split_once("name, signature, date").unwrap();
    let (_, table) = signed.split_once("class=\"manifest\"").unwrap();
    let headers = extract().map(|(_, text)| text.lines().next().unwrap().to_owned()).join(",");
    for part in headers.split(',').chain(["&lt;Institute&gt;", "Readmissions", "<dd>120</dd>"]) {
        assert!(table.contains(part), "{part}");
    }
}

#[test]
fn requirements_that_were_not_measured_support_no_level_3() {
    let date = |day: i32| Date::from_day_number(19_400 + day).unwrap().to_iso();
    let row = |n: i32| format!("P{},{},{}\n", 70_001 + n, date(n % 60), date(100 + n * 7 % 311));
    let trial =
        format!("patient_id,entry_date,last_date\n{}", String::from_iter((0..300).map(row)));
    let release = Release::of_tables("research-cohort@4", [("trial.csv", trial)]);
    assert_eq!(
        (release.verdict, release.level.map(Level::number)),
        (Verdict::NotMeasured, Some(2))
    );
}

#[test]
fn safe_harbor_removes_days_since_a_calendar_day_and_keeps_durations() {
    for (header, is_date) in
        [("DaysFromJan2021", true), ("距2020年1月23日天数", true), ("days_since_onset", false)]
    {
        let table = look_alikes(header, |n| (n * 37 % 83).to_string());
        let rows = Release::of_tables("hipaa-safe-harbor", table).rows("out/patients.csv");
        assert!(rows.iter().all(|row| row[2].is_empty() == is_date), "{header}");
    }
}

#[test]
fn a_steward_may_have_the_name_of_a_patient() {
    let table = look_alikes("patient_name", |n| ["Ada Quill", "Tom Ashby"][n as usize % 2].into());
    let release = Release::of_tables("research-cohort", table).confirmed(&[]);
    assert!(!release.conclusion.is_draft() && !release.text("out/receipt.json").contains("Quill"));
    let (home, cancelled) = (release.home.path(), AtomicBool::new(false));
    runs::prove(&[home.join("raw")], &home.join("out"), &runs::job(&cancelled));
}

#[test]
fn the_data_dictionary_marks_a_draft_until_it_is_confirmed() {
    let is_marked = |release: &Release| release.text("out/data-dictionary.md").contains("**Draft");
    let draft = Release::new("hipaa-limited-data-set");
    assert!(is_marked(&draft));
    assert!(!is_marked(&draft.confirmed(&[])));
}
