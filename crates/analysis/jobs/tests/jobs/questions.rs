//! Questions about real files, and recipients who try to learn about single persons.

use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::study::{Prf, Suite};
use medveil_jobs::{
    Answer, Cell, Figures, Found, Hidden, JobError, Measured, Question, Rules, Shown, Table, Told,
};
use medveil_table::{Hints, Job};

/// A table of visits: `patients` persons with two visits each, a quarter of them with diabetes.
fn visits(patients: u32) -> String {
    let mut text = "patient_id,sex,age,ward,diagnosis_code,hba1c\n".to_owned();
    for patient in 0..patients {
        for visit in 0..2 {
            let (sex, age) = (if patient % 2 == 0 { "F" } else { "M" }, 20 + patient * 7 % 60);
            let code = if patient % 4 == 0 { "E11.9" } else { "I10.x00" };
            let ward = if patient < 3 { "C" } else { ["A", "B"][patient as usize / 2 % 2] };
            let value = 5.0 + f64::from(patient % 30) / 10.0 + f64::from(visit) / 100.0;
            text += &format!("P{patient:07},{sex},{age},{ward},{code},{value}\n");
        }
    }
    text
}

fn key() -> Prf {
    Prf::new(Suite::International, &[7; 32])
}

struct Data(tempfile::TempDir);

impl Data {
    fn new(files: &[(&str, String)]) -> Data {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in files {
            std::fs::write(folder.path().join(name), text).unwrap();
        }
        Data(folder)
    }

    fn answer(&self, question: &Question, rules: &str, told: &Told) -> Result<Answer, JobError> {
        let cancelled = AtomicBool::new(false);
        let job = Job {
            threads: NonZeroUsize::MIN,
            memory: 64 << 20,
            max_record: 1 << 20,
            progress: &|_| (),
            cancelled: &cancelled,
            hints: Hints::default(),
        };
        let tables = medveil_jobs::read(question, &[self.0.path().to_owned()], &job)?;
        Answer::new(question, &tables, &key(), Rules::named(rules).unwrap(), told)
    }

    fn refusal(&self, question: &Question) -> String {
        self.answer(question, "cms", &Told::default()).err().unwrap().to_string()
    }

    fn ask(&self, parts: &str, rules: &str, told: &Path) -> Answer {
        let told = Told::read(told, &key()).unwrap();
        let answer = self.answer(&question(parts), rules, &told).unwrap();
        told.add(&answer).unwrap();
        answer
    }
}

fn table(answer: &Answer) -> &Table {
    match &answer.found {
        Found::Table(table) => table,
        _ => panic!("a table was asked for"),
    }
}

fn question(parts: &str) -> Question {
    Question::parse(&format!("kind = \"table\"\ntitle = \"t\"\nfrom = \"visits\"\n{parts}"))
        .unwrap()
}

fn cell<'a>(answer: &'a Answer, by: &[Option<&str>]) -> &'a Cell {
    let is = |cell: &&Cell| cell.by.iter().map(Option::as_deref).eq(by.iter().copied());
    table(answer).cells.iter().find(is).unwrap_or_else(|| panic!("no cell {by:?}"))
}

fn shown<'a>(answer: &'a Answer, by: &[Option<&str>]) -> &'a Shown {
    match &cell(answer, by).figures {
        Figures::Shown(shown) => shown,
        Figures::Hidden { hidden } => panic!("{by:?} is hidden: {hidden:?}"),
    }
}

fn hidden(answer: &Answer, by: &[Option<&str>]) -> Option<Hidden> {
    match cell(answer, by).figures {
        Figures::Shown(_) => None,
        Figures::Hidden { hidden } => Some(hidden),
    }
}

#[test]
fn patients_count_once_and_means_are_exact() {
    let data = Data::new(&[("visits.csv", visits(400))]);
    let folder = tempfile::tempdir().unwrap();
    let parts = "where = [{ column = \"diagnosis_code\", starts-with = \"E11\" }]
        by = [{ column = \"age\", bands = [50] }]
        measure = [{ column = \"hba1c\" }]";
    let answer = data.ask(parts, "cms", folder.path());
    let all = shown(&answer, &[None]);
    assert_eq!((all.patients, all.records), (100, 200));
    let values = (0..400_u32)
        .filter(|patient| patient % 4 == 0)
        .flat_map(|patient| [0.0, 0.01].map(|more| 5.0 + f64::from(patient % 30) / 10.0 + more));
    let values: Vec<f64> = values.collect();
    let expected = values.iter().sum::<f64>() / 200.0;
    let spread = values.iter().map(|value| (value - expected).powi(2)).sum::<f64>() / 199.0;
    let Measured::Shown { mean, sd, sum } = all.measures["hba1c"] else { panic!("hidden") };
    assert!((mean - expected).abs() < 1e-12 && (sd - spread.sqrt()).abs() < 1e-12);
    assert!((sum - 200.0 * expected).abs() < 1e-9);
    let parts = shown(&answer, &[Some("<50")]).patients + shown(&answer, &[Some(">=50")]).patients;
    assert_eq!(parts, 100);
    let rounded = data.ask("", "opensafely", folder.path());
    assert_eq!(shown(&rounded, &[]).patients % 5, 0);
}

#[test]
fn patients_of_other_tables_select_or_leave_out() {
    let labs: String = (0..400)
        .filter(|patient| patient % 8 == 0)
        .fold("patient_id,item\n".to_owned(), |text, patient| {
            text + &format!("P{patient:07},HbA1c\n")
        });
    let data = Data::new(&[("visits.csv", visits(400)), ("labs.csv", labs)]);
    let folder = tempfile::tempdir().unwrap();
    let cohort = "[{ table = \"labs\", where = [{ column = \"item\", is = \"hba1c\" }] }]";
    let with = data.ask(&format!("patients-with = {cohort}"), "cms", folder.path());
    let without = data.ask(&format!("patients-without = {cohort}"), "cms", folder.path());
    assert_eq!((shown(&with, &[]).patients, shown(&without, &[]).patients), (50, 350));
}

#[test]
fn a_small_group_is_neither_shown_nor_named_nor_computable() {
    let data = Data::new(&[("visits.csv", visits(400))]);
    let folder = tempfile::tempdir().unwrap();
    let answer = data.ask("by = [{ column = \"ward\" }]", "cms", folder.path());
    assert!(table(&answer).cells.iter().all(|cell| cell.by[0].as_deref() != Some("C")));
    assert_eq!(table(&answer).unnamed, [0]);
    let wards = [Some("A"), Some("B")].map(|ward| hidden(&answer, &[ward]));
    assert!(wards.contains(&Some(Hidden::Total)), "ward C would be all without A and B");
    assert!(!answer.to_json().contains("\"C\"") && !answer.to_csv().contains('C'));
}

#[test]
fn two_questions_do_not_tell_about_one_person() {
    let data = Data::new(&[("visits.csv", visits(400))]);
    let folder = tempfile::tempdir().unwrap();
    let everybody = data.ask("measure = [{ column = \"hba1c\" }]", "cms", folder.path());
    assert_eq!(shown(&everybody, &[]).patients, 400);
    // All but the three patients of ward C.
    let others = "where = [{ column = \"ward\", is-not = \"C\" }]
        measure = [{ column = \"hba1c\" }]";
    let answer = data.ask(others, "cms", folder.path());
    assert_eq!(hidden(&answer, &[]), Some(Hidden::Earlier));
    // The same question again has the same answer, and another recipient may ask the second one.
    let again = data.ask("measure = [{ column = \"hba1c\" }]", "cms", folder.path());
    assert_eq!(again.to_json(), everybody.to_json());
    let other = tempfile::tempdir().unwrap();
    assert_eq!(shown(&data.ask(others, "cms", other.path()), &[]).patients, 397);
}

#[test]
fn answers_under_another_key_are_not_taken_for_other_people() {
    let data = Data::new(&[("visits.csv", visits(400))]);
    let folder = tempfile::tempdir().unwrap();
    data.ask("", "cms", folder.path());
    let other = Prf::new(Suite::International, &[8; 32]);
    let error = Told::read(folder.path(), &other).err().unwrap().to_string();
    assert!(error.contains("made with another key"), "{error}");
}

#[test]
fn a_new_patient_is_not_the_difference_of_two_days() {
    let folder = tempfile::tempdir().unwrap();
    let ask =
        |patients| Data::new(&[("visits.csv", visits(patients))]).ask("", "cms", folder.path());
    assert_eq!(shown(&ask(400), &[]).patients, 400);
    assert_eq!(hidden(&ask(401), &[]), Some(Hidden::Earlier));
    assert_eq!(shown(&ask(440), &[]).patients, 440);
}

#[test]
fn a_question_cannot_look_up_a_person() {
    let data = Data::new(&[("visits.csv", visits(50))]);
    for parts in [
        "where = [{ column = \"patient_id\", is = \"P0000001\" }]",
        "by = [{ column = \"patient_id\" }]",
    ] {
        let error = data.refusal(&question(parts));
        assert!(error.contains("identifies people"), "{error}");
    }
}

#[test]
fn what_does_not_fit_the_data_is_named() {
    let data = Data::new(&[("visits.csv", visits(50))]);
    for (parts, expected) in [
        ("by = [{ column = \"diagnosis\" }]", "did you mean `diagnosis_code`?"),
        ("measure = [{ column = \"sex\" }]", "column `sex` has no numbers"),
        ("patients-with = [{ table = \"labs\" }]", "no table `labs`; they have `visits.csv`"),
    ] {
        let error = data.refusal(&question(parts));
        assert!(error.contains(expected), "{error}");
    }
    let empty = data.ask(
        "where = [{ column = \"age\", from = 200 }]",
        "opensafely",
        tempfile::tempdir().unwrap().path(),
    );
    assert_eq!(hidden(&empty, &[]), Some(Hidden::Few));
}

#[test]
fn names_of_groups_stay_text_in_page_and_spreadsheet() {
    let rows = (0..40).map(|patient| {
        let ward = if patient % 2 == 0 { "=1+1" } else { "<b>x</b>" };
        format!("P{patient:07},{ward}\n")
    });
    let text = format!("patient_id,ward\n{}", rows.collect::<String>());
    let data = Data::new(&[("visits.csv", text)]);
    let parts = "by = [{ column = \"ward\" }]";
    let answer = data.ask(parts, "cms", tempfile::tempdir().unwrap().path());
    assert!(answer.to_csv().contains("\n'=1+1,20,20,"), "{}", answer.to_csv());
    let page = answer.to_html(&question(parts), medveil_deid_core::detect::Language::En);
    assert!(page.contains("&lt;b&gt;x") && !page.contains("<b>x"));
}

fn regression(parts: &str) -> Question {
    let text = format!("kind = \"regression\"\ntitle = \"t\"\nfrom = \"visits\"\n{parts}");
    Question::parse(&text).unwrap()
}

#[test]
fn a_regression_finds_the_line_behind_the_data() {
    // cost = 100 + 3 age + 40 if M, exactly, with a little that depends on neither.
    let rows = (0..300_u32).map(|patient| {
        let (age, male) = (20 + patient % 60, patient / 60 % 2);
        let rest = if patient % 4 < 2 { 0.5 } else { -0.5 };
        let cost = 100.0 + 3.0 * f64::from(age) + 40.0 * f64::from(male) + rest;
        format!("P{patient:07},{},{age},{cost}\n", ["F", "M"][male as usize])
    });
    let text = format!("patient_id,sex,age,cost\n{}", rows.collect::<String>());
    let data = Data::new(&[("visits.csv", text)]);
    let question = regression(
        "outcome = { column = \"cost\" }\n\
         predictors = [{ column = \"age\" }, { column = \"sex\" }]",
    );
    let answer = data.answer(&question, "cms", &Told::default()).unwrap();
    let Found::Regression(model) = &answer.found else { panic!("no regression") };
    assert_eq!((model.model, model.patients, model.records), ("linear", 300, 300));
    for (found, expected) in model.coefficients.iter().zip([100.0, 3.0, 40.0]) {
        assert!(
            (found.estimate - expected).abs() < 4.0 * found.standard_error.max(1e-9),
            "{found:?}"
        );
        assert!(found.standard_error < 0.2);
    }
    assert_eq!(model.coefficients[2].group, Some(("M".to_owned(), "F".to_owned())));
}

#[test]
fn a_logistic_coefficient_is_the_log_odds_ratio() {
    let rows = [("a", "yes", 30), ("a", "no", 20), ("b", "yes", 20), ("b", "no", 40)];
    let rows = rows.iter().flat_map(|(ward, died, n)| std::iter::repeat_n((ward, died), *n));
    let rows =
        rows.enumerate().map(|(patient, (ward, died))| format!("P{patient:07},{ward},{died}\n"));
    let text = format!("patient_id,ward,died\n{}", rows.collect::<String>());
    let data = Data::new(&[("visits.csv", text)]);
    let question = regression(
        "outcome = { column = \"died\", is = \"yes\" }\npredictors = [{ column = \"ward\" }]",
    );
    let answer = data.answer(&question, "cms", &Told::default()).unwrap();
    let Found::Regression(model) = &answer.found else { panic!("no regression") };
    // `b` is the larger ward, so `a` is compared with it.
    let [constant, ward] = &model.coefficients[..] else { panic!("two coefficients") };
    assert!((constant.estimate - (20.0_f64 / 40.0).ln()).abs() < 1e-9);
    assert!((ward.estimate - (30.0_f64 * 40.0 / (20.0 * 20.0)).ln()).abs() < 1e-9);
    let variance: f64 = [30.0, 20.0, 20.0, 40.0].iter().map(|n| 1.0 / n).sum();
    assert!((ward.standard_error - variance.sqrt()).abs() < 1e-9);
}

#[test]
fn a_regression_about_few_patients_has_no_answer() {
    let data = Data::new(&[("visits.csv", visits(400))]);
    let by_ward =
        regression("outcome = { column = \"hba1c\" }\npredictors = [{ column = \"ward\" }]");
    assert!(data.refusal(&by_ward).contains("a group of a predictor has too few patients"));
    let all = "outcome = { column = \"hba1c\" }\npredictors = [{ column = \"sex\" }]";
    let folder = tempfile::tempdir().unwrap();
    let told = Told::read(folder.path(), &key()).unwrap();
    let first = data.answer(&regression(all), "cms", &told).unwrap();
    told.add(&first).unwrap();
    // The same without the three patients of ward C.
    let others = regression(&format!("where = [{{ column = \"ward\", is-not = \"C\" }}]\n{all}"));
    let told = Told::read(folder.path(), &key()).unwrap();
    let error = data.answer(&others, "cms", &told).err().unwrap().to_string();
    assert!(error.contains("beside an earlier answer"), "{error}");
}

/// Patients whose risk of an event is twice as high in ward B, each with two records.
fn followed(patients: u32) -> String {
    let mut text = "patient_id,ward,age,begun,seen,status\n".to_owned();
    for patient in 0..patients {
        let ward = ["A", "B"][patient as usize % 2];
        let days = patient * 37 % 300 + 2;
        let days = if ward == "B" { days / 2 + 1 } else { days };
        let status = if patient % 5 == 0 { "left" } else { "died" };
        let (month, day) = (days / 28 + 1, days % 28 + 1);
        text += &format!("P{patient:07},{ward},{},2023-01-01,2023-01-15,left\n", 30 + patient % 40);
        text += &format!(
            "P{patient:07},{ward},{},2023-01-01,2023-{month:02}-{day:02},{status}\n",
            30 + patient % 40
        );
    }
    text
}

fn survival(parts: &str) -> Question {
    let text = "kind = \"survival\"\ntitle = \"t\"\nfrom = \"followed\"\n\
        outcome = { column = \"status\", is = \"died\" }\n\
        time = { since = \"begun\", until = \"seen\" }\n";
    Question::parse(&format!("{text}{parts}")).unwrap()
}

#[test]
fn survival_counts_each_patient_once_and_compares_groups() {
    let data = Data::new(&[("followed.csv", followed(600))]);
    let asked = survival(
        "by = [{ column = \"ward\" }]\npredictors = [{ column = \"ward\" }, { column = \"age\" }]",
    );
    let answer = data.answer(&asked, "cms", &Told::default()).unwrap();
    let Found::Survival(found) = &answer.found else { panic!("no survival") };
    let counts: Vec<(u64, u64)> =
        found.curves.iter().map(|curve| (curve.patients, curve.events)).collect();
    assert_eq!(counts, [(300, 240), (300, 240)]);
    assert!(found.curves.iter().all(|curve| curve.points.len() > 5
        && curve.points.windows(2).all(|pair| pair[1].survival < pair[0].survival)));
    assert!(found.log_rank.unwrap().chi_square > 50.0);
    let ward = &found.hazards[1];
    assert_eq!(ward.column, "ward");
    assert!(ward.estimate.abs() > 0.5 && found.hazards[0].estimate.abs() < 0.1);
    let page = answer.to_html(&asked, medveil_deid_core::detect::Language::En);
    assert!(page.contains("Hazard ratio") && answer.to_csv().starts_with("group,time,"));
}

#[test]
fn a_curve_of_few_patients_is_refused() {
    let data = Data::new(&[("followed.csv", followed(600))]);
    for parts in [
        "where = [{ column = \"age\", below = 31 }]\nby = [{ column = \"ward\" }]",
        "by = [{ column = \"age\" }]",
    ] {
        let error = data.refusal(&survival(parts));
        assert!(error.starts_with("no answer:"), "{error}");
    }
    let error = Question::parse("kind = \"survival\"\ntitle = \"t\"\nfrom = \"x\"").unwrap_err();
    assert!(error.to_string().contains("`time` belongs to survival"), "{error}");
}
