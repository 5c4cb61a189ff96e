//! Answers before and after patients come, go or change.

use medveil_jobs::{CELL_KEY, Output, Reply};

use super::*;

const HEADER: &str = "patient_id,sex,ward,died,age,glucose";
const BY_SEX: &str = r#"by = [{ column = "sex" }]"#;
const BY_WARD: &str = r#"by = [{ column = "ward" }]"#;

#[derive(Clone, Copy)]
struct Patient {
    id: u64,
    is_woman: bool,
    ward: u64,
    has_died: bool,
}

/// Patients who are spread over some hospitals, and one recipient.
struct Clinic {
    hospitals: Hospitals,
    patients: Vec<Patient>,
}

impl Patient {
    fn new(id: u64) -> Patient {
        let (is_woman, has_died) = (random(id, 1) < 0.5, random(id, 3) < 0.3);
        Patient { id, is_woman, ward: (12.0 * random(id, 2)) as u64, has_died }
    }

    fn row(&self) -> String {
        let Patient { id, ward, .. } = *self;
        let (sex, died) =
            (["M", "F"][self.is_woman as usize], ["no", "yes"][self.has_died as usize]);
        let (age, glucose) =
            (30.0 + 50.0 * random(id, 4), 4.0 + 2.0 * (random(id, 5) + random(id, 6)));
        format!("P{id:08},{sex},w{ward:02},{died},{age:.0},{glucose:.2}")
    }
}

impl Clinic {
    fn new(hospitals: usize, ids: std::ops::Range<u64>, rules: Rules) -> Clinic {
        let all = Hospitals::new(HEADER, (0..hospitals).map(|at| (at, String::new())));
        let hospitals = Hospitals { rules, ..all.remembering() };
        let clinic = Clinic { hospitals, patients: ids.map(Patient::new).collect() };
        clinic.export();
        clinic
    }

    fn export(&self) {
        let count = self.hospitals.count;
        for at in 0..count {
            let own = self.patients.iter().filter(|patient| patient.id as usize % count == at);
            let rows = String::from_iter(own.map(|patient| patient.row() + "\n"));
            let file = self.hospitals.path("h", at).join("patients.csv");
            std::fs::write(file, format!("{HEADER}\n{rows}")).unwrap();
        }
    }

    fn withdraw(&mut self, count: usize) -> Vec<Patient> {
        let gone = self.patients.split_off(self.patients.len() - count);
        self.export();
        gone
    }

    /// A new answer, whatever was asked before.
    fn compute(&self, question: &Question) -> Vec<Option<u64>> {
        let answer = match self.hospitals.count {
            1 => self.hospitals.ask_alone(0, question),
            _ => self.hospitals.ask(question),
        };
        counts(&answer.unwrap().to_json())
    }

    /// The answer as a recipient gets it on a day.
    fn ask(&self, query: &Query, day: usize) -> Result<Output, JobError> {
        let (hospitals, folder) = (&self.hospitals, self.hospitals.path("told", 0));
        let (reply, entry) = if hospitals.count == 1 {
            let mut told = Told::read(&folder, &key(0))?.releasing(hospitals.released);
            let records = hospitals.records_for(0, query)?;
            let reply = Answer::or_earlier(query, records, &key(0), hospitals.rules, &mut told)?;
            let entry = if let Reply::New(answer) = &reply { told.add(answer)? } else { "".into() };
            (reply, entry)
        } else {
            let (terms, mut all) = (hospitals.terms(&query.question), Vec::new());
            for at in 0..hospitals.count {
                all.push(hospitals.hospital(at, &terms).recalling(&[], hospitals.released)?);
            }
            let entry = hex::encode(terms.job);
            (joint::run_or_repeat(terms, &mut all, hospitals.released)?, entry)
        };
        match reply {
            Reply::Repeated(output) => Ok(*output),
            Reply::New(answer) => {
                let output = Output::new(&answer, &query.question, day.to_string());
                output.write(&Output::path(&folder, &entry)).map(|()| output)
            }
        }
    }
}

fn cells(json: &str) -> Vec<Value> {
    serde_json::from_str::<Value>(json).unwrap()["cells"].as_array().unwrap().clone()
}

fn counts(json: &str) -> Vec<Option<u64>> {
    cells(json).iter().map(|cell| cell["patients"].as_u64()).collect()
}

fn changed(before: &[Option<u64>], after: &[Option<u64>]) -> usize {
    before.iter().zip(after).filter(|(before, after)| before != after).count()
}

#[test]
fn one_withdrawal_gives_fresh_noise_even_to_cells_that_it_does_not_touch() {
    for hospitals in [1, 3] {
        let mut clinic = Clinic::new(hospitals, 0..1500, CELL_KEY);
        let other_sex = ["F", "M"][clinic.patients[1499].is_woman as usize];
        let filter = format!(r#"where = [{{ column = "sex", is = "{other_sex}" }}]"#);
        let others = question("table", &[BY_WARD, &filter]);
        let before = clinic.compute(&others);
        clinic.withdraw(1);
        assert!(changed(&before, &clinic.compute(&others)) >= 9);
    }
}

#[test]
fn a_changed_value_gives_fresh_noise_to_all_cells_of_its_column_and_to_no_others() {
    for hospitals in [1, 3] {
        let mut clinic = Clinic::new(hospitals, 0..1500, CELL_KEY);
        let dead = question("table", &[BY_WARD, r#"where = [{ column = "died", is = "yes" }]"#]);
        let all = question("table", &[BY_WARD]);
        let before = [&dead, &all].map(|question| clinic.compute(question));
        clinic.patients[0].has_died ^= true;
        clinic.export();
        assert!(changed(&before[0], &clinic.compute(&dead)) >= 9);
        assert_eq!(before[1], clinic.compute(&all));
    }
}

#[test]
fn the_order_of_rows_changes_no_noise_and_a_total_has_the_same_in_every_table() {
    let mut clinic = Clinic::new(1, 0..600, CELL_KEY);
    let before = clinic.compute(&question("table", &[BY_WARD]));
    clinic.patients.reverse();
    clinic.export();
    assert_eq!(before, clinic.compute(&question("table", &[BY_WARD])));
    assert_eq!(before[0], clinic.compute(&question("table", &[BY_SEX]))[0]);
}

#[test]
fn a_question_keeps_its_answer_and_date_until_enough_patients_have_changed() {
    for (hospitals, rules) in [(1, CELL_KEY), (3, CELL_KEY), (1, cms()), (3, cms())] {
        let mut clinic = Clinic::new(hospitals, 0..900, rules);
        let mut query = Query::from(question("table", &[BY_SEX]));
        let first = clinic.ask(&query, 1).unwrap();
        clinic.withdraw(9);
        assert_eq!(clinic.ask(&query, 2).unwrap(), first);
        query.question.title = "February".into();
        assert_eq!(clinic.ask(&query, 3).unwrap(), first);

        clinic.withdraw(90);
        let second = clinic.ask(&query, 4).unwrap();
        assert!(second.day == "4" && counts(&second.json)[0].unwrap().abs_diff(801) <= 16);
        query.question.title = "March".into();
        let retitled = clinic.ask(&query, 5).unwrap();
        assert!(retitled.json.contains("March") && retitled.csv == second.csv);
    }
}

#[test]
fn reruns_on_a_stable_cohort_spend_none_of_its_noise() {
    let mut clinic = Clinic::new(1, 0..900, CELL_KEY);
    clinic.patients.sort_by_key(|patient| patient.ward);
    let query = question("table", &[r#"where = [{ column = "ward", is = "w00" }]"#]).into();
    let first = clinic.ask(&query, 0).unwrap();
    for week in 1..30 {
        clinic.withdraw(20);
        assert_eq!(clinic.ask(&query, week).unwrap(), first);
    }
}

#[test]
fn after_a_few_changes_every_new_exact_answer_is_held_whomever_it_selects() {
    for hospitals in [1, 3] {
        let mut clinic = Clinic::new(hospitals, 0..900, cms());
        clinic.ask(&question("table", &[BY_SEX]).into(), 1).unwrap();
        clinic.withdraw(1);
        for sex in ["F", "M"] {
            let filter = format!(r#"where = [{{ column = "sex", is = "{sex}" }}]"#);
            let refusal = clinic.ask(&question("table", &[&filter]).into(), 2).unwrap_err();
            assert_eq!(Doubt::from_error(&refusal), Some(Doubt::Changed));
        }

        // Once the owner overrules that, the cells that have changed are still hidden.
        clinic.hospitals.released = &[Doubt::Changed];
        let after = clinic.ask(&question("table", &[BY_SEX]).into(), 3).unwrap();
        assert!(after.day == "3" && after.csv.contains("earlier"), "{}", after.csv);
    }
}

/// The share of withdrawals whose sex a recipient guesses who asks for one table every week, and
/// knows when each patient has left.
fn guessed(
    (lives, weekly): (u64, usize),
    ask: impl Fn(&Clinic, usize) -> Vec<Option<u64>>,
    has_versions: bool,
) -> f64 {
    let (mut right, mut all) = (0, 0);
    for life in 0..lives {
        let mut clinic = Clinic::new(1, 1000 * life..1000 * life + 400, CELL_KEY);
        clinic.hospitals.has_versions = has_versions;
        let (mut answers, mut gone) = (vec![ask(&clinic, 0)], Vec::new());
        for week in 1..=40 {
            gone.extend(clinic.withdraw(weekly).into_iter().map(|patient| (week - 1, patient)));
            answers.push(ask(&clinic, week));
        }

        for (week, patient) in gone {
            let before = &answers[week];
            let after = answers[week..].iter().find(|later| *later != before).unwrap_or(before);
            let drop = |cell: usize| before[cell].unwrap() as i64 - after[cell].unwrap() as i64;
            let is_woman = match (drop(1), drop(2)) {
                (0, 0) => week % 2 == 0,
                (women, 0) if answers[week + 1] != *before => women != 0,
                (0, _) if answers[week + 1] != *before => false,
                (women, men) => women > men,
            };
            right += u32::from(is_woman == patient.is_woman);
            all += 1;
        }
    }
    f64::from(right) / f64::from(all)
}

#[test]
fn weekly_reruns_hardly_improve_a_guess_about_who_has_withdrawn() {
    let table = question("table", &[BY_SEX]);
    let unprotected = guessed((2, 1), |clinic, _| clinic.compute_unrecorded(&table), false);
    assert!(unprotected > 0.9, "{unprotected}");

    let weekly = |clinic: &Clinic, week: usize| {
        let query = Question { title: format!("Week {week}"), ..table.clone() }.into();
        counts(&clinic.ask(&query, week).unwrap().json)
    };
    let protected = guessed((20, 5), weekly, true);
    assert!(protected <= 0.55, "{protected}");
    println!("guessed {unprotected} without versions and repetition, and {protected} with them");
}

impl Clinic {
    fn compute_unrecorded(&self, question: &Question) -> Vec<Option<u64>> {
        let (tables, told) = (self.hospitals.tables(0, question).unwrap(), Told::default());
        counts(&Answer::new(question, &tables, &key(0), CELL_KEY, &told).unwrap().to_json())
    }
}

#[test]
fn a_paper_is_answered_through_a_year_of_weekly_withdrawals_and_its_intervals_hold() {
    let mut clinic = Clinic::new(1, 0..2000, CELL_KEY);
    let model =
        [r#"outcome = { column = "died", is = "yes" }"#, r#"predictors = [{ column = "age" }]"#];
    let paper = [
        question("table", &[r#"by = [{ column = "ward" }, { column = "sex" }]"#]),
        question("table", &[BY_WARD, r#"measure = [{ column = "glucose" }]"#]),
        question("regression", &model),
    ];
    let (mut asked, mut answered, mut intervals, mut covered) = (0, 0, 0, 0);
    for week in 0..52 {
        clinic.withdraw(1 + week % 5);
        for question in &paper {
            asked += 1;
            let Ok(output) = clinic.ask(&question.clone().into(), week) else { continue };
            answered += u32::from(output.hidden == 0);
            if output.day != week.to_string() || question.by.is_empty() {
                continue;
            }
            for cell in cells(&output.json) {
                let groups =
                    Vec::from_iter(cell["by"].as_array().unwrap().iter().filter_map(Value::as_str));
                let is_in =
                    |row: &String| groups.iter().all(|group| row.contains(&format!(",{group},")));
                let exact = clinic.patients.iter().map(Patient::row).filter(is_in).count() as f64;
                let holds = |interval: &Value, truth: f64| {
                    (interval["lower"].as_f64()?..=interval["upper"].as_f64()?)
                        .contains(&truth)
                        .into()
                };
                let mean = &cell["measures"]["glucose"]["mean-interval"];
                let all: [Option<bool>; 2] =
                    [holds(&cell["patients-interval"], exact), holds(mean, 6.0)];
                intervals += all.iter().flatten().count();
                covered += all.iter().filter(|holds| **holds == Some(true)).count();
            }
        }
    }
    println!("answered {answered} of {asked}; {covered} of {intervals} intervals hold");
    assert!(100 * answered >= 95 * asked, "{answered} of {asked}");
    assert!(intervals > 300 && 100 * covered >= 94 * intervals, "{covered} of {intervals}");
}

#[test]
fn intervals_stand_beside_their_figures_in_the_page_and_the_csv() {
    let clinic = Clinic::new(1, 0..600, CELL_KEY);
    let table = question("table", &[BY_SEX, r#"measure = [{ column = "glucose" }]"#]);
    let output = clinic.ask(&table.clone().into(), 0).unwrap();
    let (header, total) = (output.csv.lines().next().unwrap(), output.csv.lines().nth(1).unwrap());
    assert!(
        header.ends_with(
            "hidden,patients lower,patients upper,glucose mean lower,glucose mean upper"
        )
    );
    let count = counts(&output.json)[0].unwrap();
    assert!(total.contains(&format!(",,{},{},", count - 8, count + 8)), "{total}");
    let page = output.page(medveil_deid_core::detect::Language::En, &[]);
    assert!(page.contains(&format!("{count}<small> [{}, {}]", count - 8, count + 8)));

    let mut keys = serde_json::to_value(table).unwrap();
    keys["table-one"] = serde_json::json!({ "categories": [{ "column": "died" }] });
    let csv = clinic.ask(&Query::parse(&keys.to_string()).unwrap(), 0).unwrap().csv;
    let rows = Vec::from_iter(csv.lines().skip(1).map(|line| Vec::from_iter(line.split(','))));
    assert!(rows.iter().all(|row| row.len() == 12 && !row[10].is_empty()), "{csv}");
    let of_women = rows.iter().filter(|row| row[0] == "died" && row[2] == "F");
    let percent: f64 = of_women.map(|row| row[4].parse::<f64>().unwrap()).sum();
    assert!((percent - 100.0).abs() < 0.11, "{csv}");
}

#[test]
fn a_damaged_sketch_stops_the_answer_that_needs_it() {
    let clinic = Clinic::new(1, 0..300, cms());
    clinic.compute(&question("table", &[BY_SEX]));
    let file = clinic.hospitals.path("told", 0).read_dir().unwrap().next().unwrap().unwrap().path();
    let mut bytes = std::fs::read(&file).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    std::fs::write(file, bytes).unwrap();
    let refusal = clinic.hospitals.ask_alone(0, &question("table", &[BY_WARD]));
    assert!(matches!(refusal, Err(JobError::Told(_))));
}
