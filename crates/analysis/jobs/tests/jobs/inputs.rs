//! Values as hospitals write them, analysis sets, and the attrition table.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::study::{Prf, Suite};
use medveil_jobs::joint::{self, Hospital, Terms};
use medveil_jobs::{Answer, JobError, Query, Reason, Rules, Told};
use medveil_table::{Hints, Job};
use serde_json::Value;

/// Three hospitals, and their pooled records.
struct Study(tempfile::TempDir);

impl Study {
    /// Patients 0 to 299 in `visits.csv`, a hundred at each hospital.
    fn new(header: &str, row: impl Fn(usize) -> String) -> Study {
        Study(tempfile::tempdir().unwrap()).with("visits.csv", header, |n| vec![row(n)])
    }

    fn with(self, file: &str, header: &str, rows: impl Fn(usize) -> Vec<String>) -> Study {
        for (site, patients) in [("a", 0..100), ("b", 100..200), ("c", 200..300), ("all", 0..300)] {
            let lines = |n| rows(n).into_iter().map(move |row| format!("P{n:07},{row}\n"));
            let body: String = patients.flat_map(lines).collect();
            self.write(site, file, &format!("patient_id,{header}\n{body}"));
        }
        self
    }

    fn write(&self, site: &str, file: &str, text: &str) {
        std::fs::create_dir_all(self.0.path().join(site)).unwrap();
        std::fs::write(self.0.path().join(site).join(file), text).unwrap();
    }

    fn schema(&self, site: &str, keys: &str) {
        let text = format!("version = 1\n[[table]]\nfile = 'visits.csv'\n{keys}");
        self.write(site, "schema.toml", &text);
    }

    fn run(&self, text: &str, sites: &[&str]) -> Result<Answer, JobError> {
        let written = Query::parse_with(&format!("title = 't'\n{text}"), |_| Ok(NEW_USERS.into()))?;
        let query = Query::parse(&written.to_json())?;
        assert_eq!(query, written);
        let job = Job {
            threads: NonZeroUsize::MIN,
            memory: 16 << 20,
            max_record: 1 << 20,
            progress: &|_| (),
            cancelled: &AtomicBool::new(false),
            hints: Hints::default(),
        };
        let read = |site| query.read(&[self.0.path().join(site)], &job);
        let (key, rules) = (Prf::new(Suite::International, &[7; 32]), Rules::named("cms").unwrap());
        if let [site] = sites {
            return Answer::for_query(&query, read(site)?, &key, rules, &Told::default());
        }
        let question = query.question.clone();
        let terms = Terms { job: [1; 32], question, rules, least: 3, budget: None };
        let mut hospitals = Vec::new();
        for (seed, site) in (1..).zip(sites) {
            let (terms, query, key) = (terms.clone(), query.clone(), key.clone());
            hospitals.push(Hospital::for_query(
                terms,
                query,
                site,
                &[seed; 32],
                read(site)?,
                key,
                None,
            )?);
        }
        joint::run(terms, &mut hospitals)
    }

    fn joint(&self, text: &str) -> Result<Answer, JobError> {
        self.run(text, &["a", "b", "c"])
    }

    /// The joint answer, whose attrition must be that of the pooled records. Only the noise of its
    /// steps differs, which depends on the version of each hospital's data.
    fn answer(&self, text: &str) -> Answer {
        let answer = self.joint(text).unwrap();
        let (joint, mut pooled) = (&answer.attrition, self.run(text, &["all"]).unwrap().attrition);
        let steps = pooled.excluded.iter_mut().chain(&mut pooled.unusable);
        for (pooled, joint) in steps.zip(joint.excluded.iter().chain(&joint.unusable)) {
            if pooled.rows.zip(joint.rows).is_some_and(|(one, other)| one.abs_diff(other) <= 40) {
                pooled.rows = joint.rows;
            }
        }
        assert_eq!(*joint, pooled);
        answer
    }

    #[track_caller]
    fn assert_refuses(&self, text: &str, expected: &str) {
        let error = self.joint(text).err().expect("a refusal").to_string();
        assert!(error.contains(expected), "{error}");
    }
}

const COUNT: &str = "kind = 'table'\nfrom = 'visits'\n";
const MEAN: &str = "kind = 'table'\nfrom = 'visits'\nmeasure = [{ column = 'value' }]\n";
const SURVIVAL: &str = "kind = 'survival'\nfrom = 'visits'\noutcome = { column = 'died', is = 1 }
    time = { since = 'start', until = 'end' }\n";
const NEW_USERS: &str = "name = 'users'\nfrom = 'visits'
    tables.visits.columns = { age = 'number' }
    index-date = 'SELECT min(taken) FROM glucose'
    include = [{ name = 'adult', sql = 'age >= 18' }]
    variables = [{ name = 'value', sql = 'SELECT value FROM glucose WHERE taken > index_date' }]
    [tables.glucose]
    from = 'labs'
    where = { item = ['glucose'] }
    columns = { taken = 'date', value = { type = 'number', unit = 'mmol/L' } }";

#[track_caller]
fn assert_mean(answer: &Answer, expected: f64) {
    let json: Value = serde_json::from_str(&answer.to_json()).unwrap();
    let mean = json["cells"][0]["measures"]["value"]["mean"].as_f64().unwrap();
    assert!((mean - expected).abs() < 1e-9, "{mean}");
}

fn excluded(answer: &Answer, reason: Reason) -> u64 {
    let steps = answer.attrition.excluded.iter().filter(|step| step.reason == reason);
    steps.filter_map(|step| step.rows).sum()
}

#[test]
fn a_condition_matches_negative_findings_and_whole_numbers_in_any_spelling() {
    let study = Study::new("value", |n| ["无", "None", "unknown", "1", "1.0", ""][n % 6].into());
    for (condition, used) in
        [("is = '无'", 50), ("is = 'unknown'", 50), ("is = 1", 100), ("is-not = 1", 100)]
    {
        let answer = study.answer(&format!("{COUNT}where = [{{ column = 'value', {condition} }}]"));
        assert_eq!((answer.attrition.read, answer.attrition.used), (Some(300), Some(used)));
        assert_eq!(excluded(&answer, Reason::NotSelected), 300 - used);
    }
}

#[test]
fn one_odd_cell_changes_no_other_and_causes_no_error() {
    for odd in ["\"2,5\"", "<5", "pending", "90 mg/dL", "\"1,234\""] {
        let study = Study::new("value", |n| if n == 0 { odd } else { "2.500 mmol/L" }.into());
        let answer = study.answer(MEAN);
        assert_mean(&answer, 2.5);
        assert_eq!(answer.attrition.unusable, []);
    }
}

#[test]
fn results_below_a_limit_need_a_rule() {
    let study = Study::new("value", |n| ["<5", "7.5"][n % 2].into());
    study.assert_refuses(MEAN, "declare `censored`");
    study
        .assert_refuses(&format!("{COUNT}where = [{{ column = 'value', below = 9 }}]"), "censored");
    let declared =
        |option| study.answer(&format!("{MEAN}[columns.value]\ntype = 'number'\n{option}"));
    assert_mean(&declared("censored = 'half'"), 5.0);
    let unusable = &declared("lenient = true").attrition.unusable[0];
    assert!(unusable.reason == Reason::Censored && unusable.rows.unwrap().abs_diff(150) <= 10);
}

#[test]
fn mixed_units_are_refused_until_they_are_converted() {
    let in_cell = Study::new("value", |n| ["40 g/L", "4 g/dL"][n / 200].into());
    let in_column = Study::new("value,unit", |n| ["40,g/L", "4,g/dL"][n / 200].into());
    let in_schema = Study::new("value", |n| ["40", "4"][n / 200].into());
    in_schema.schema("a", "columns = [{ name = 'value', unit = 'g/L' }]");
    in_schema.schema("c", "columns = [{ name = 'value', unit = 'g/dL' }]");
    let declared = format!("{MEAN}[columns.value]\ntype = 'number'\nunit = 'g/L'\n");
    for study in [in_cell, in_column, in_schema] {
        study.assert_refuses(MEAN, "no agreed unit");
        study.assert_refuses(&declared, "no agreed unit");
        assert_mean(&study.joint(&format!("{declared}convert.'g/dL' = 10")).unwrap(), 40.0);
    }
}

#[test]
fn mixed_codings_are_refused_until_both_are_listed() {
    let study = Study::new("value", |n| [["0", "1"], ["no", "yes"]][n / 200][n % 2].into());
    let count = |is| format!("{COUNT}where = [{{ column = 'value', is = {is} }}]");
    study.assert_refuses(&count("1"), "mixed types");
    study.assert_refuses(MEAN, "mixed types");
    assert_eq!(study.answer(&count("[1, 'yes']")).attrition.used, Some(150));
}

#[test]
fn a_hospitals_schema_overrides_the_declared_date_order() {
    let study = Study::new("start", |n| ["03/04/2019", "04/03/2019"][n / 200].into());
    let april = format!("{COUNT}where = [{{ column = 'start', from = '2019-04-01' }}]\n");
    study.assert_refuses(&april, "declare `date-order`");
    study.schema("c", "date-order = 'month-first'");
    let declared = format!("{april}columns.start = {{ type = 'date', date-order = 'day-first' }}");
    assert_eq!(study.joint(&declared).unwrap().attrition.used, Some(300));
}

#[test]
fn the_living_need_an_end_of_follow_up() {
    let ends = ["1,2019-06-01", "1,2019-09-01", "0,", "0,9999-12-31", "1,2018-01-01"];
    let study = Study::new("start,died,end", |n| format!("2019-01-01,{}", ends[n % 5]));
    study.assert_refuses(SURVIVAL, "no end of follow-up");
    let answer =
        study.answer(&format!("{SURVIVAL}[columns.end]\ntype = 'date'\nfill = '2020-12-31'"));
    assert_eq!(answer.attrition.used, Some(240));
    assert!(excluded(&answer, Reason::NegativeTime).abs_diff(60) <= 10);
}

#[test]
fn only_the_owner_chooses_the_patient_column() {
    let study = Study::new("visit_id", |n| format!("V{n:06}"));
    let text = format!("{COUNT}patient = 'visit_id'");
    study.assert_refuses(&text, "not the patient column");
    study.schema("all", "patient = 'visit_id'");
    assert_eq!(study.run(&text, &["all"]).unwrap().attrition.used, Some(300));
}

#[test]
fn an_analysis_set_joins_tables_and_reports_its_attrition() {
    let labs =
        ["glucose,2020-01-01,9,mmol/L", "albumin,2020-01-15,40,g/L", "glucose,2020-02-01,6,mmol/L"];
    let study = Study::new("age", |n| if n < 3 { "9" } else { "50" }.into()).with(
        "labs.csv",
        "item,taken,value,unit",
        |n| labs.iter().filter(|_| n % 4 < 3).map(ToString::to_string).collect(),
    );
    let text = "kind = 'table'\nfrom = 'users'\nanalysis-set = 'users.toml'\n";
    let answer = study.answer(&format!("{text}measure = [{{ column = 'value' }}]"));
    assert_mean(&answer, 6.0);
    assert_eq!((answer.attrition.read, answer.attrition.used), (Some(300), Some(222)));
    assert!([70, 80].contains(&excluded(&answer, Reason::NoIndexDate)));
    assert_eq!(excluded(&answer, Reason::Criterion), 0, "three children are not reported");
    assert_eq!(study.answer(text).attrition, answer.attrition, "a study has one flow chart");

    let private = study.joint(&format!("{text}privacy = {{ epsilon = 1 }}")).unwrap().attrition;
    assert_eq!((private.read, private.used, private.excluded.len()), (None, None, 3));
    assert!(private.excluded.iter().all(|step| step.rows.is_none()));
}

#[test]
fn sql_cannot_read_or_filter_by_an_identifier() {
    let study = Study::new("phone", |n| format!("139{:08}", n * 7919));
    let set = "kind = 'table'\nfrom = 's'\n[analysis-set]\nname = 's'\nfrom = 'visits'\n";
    for tables in [
        "tables.visits.columns = { patient_id = 'text' }",
        "tables.visits.columns = { phone = 'number' }",
        "tables = { visits = {}, one = { from = 'visits', where.patient_id = ['P0000001'] } }",
    ] {
        study.assert_refuses(&format!("{set}{tables}"), "identifies people");
    }
}

#[test]
fn an_empty_analysis_set_looks_like_a_small_one() {
    let set = "from = 's'\n[analysis-set]\nname = 's'\nfrom = 'visits'
        tables.visits.columns = { age = 'number' }
        variables = [{ name = 'age' }, { name = 'g', sql = 'age % 2', levels = [0, 1] }]
        include = [{ name = 'old', sql = 'age > 90' }]";
    let studies =
        [0, 1, 5].map(|old| Study::new("age", |n| if n < old { 91 + n } else { 50 }.to_string()));
    for question in [
        "kind = 'table'\nby = [{ column = 'g' }]\nmeasure = [{ column = 'age' }]",
        "kind = 'regression'\noutcome = { column = 'age' }\npredictors = [{ column = 'g' }]",
        "kind = 'survival'\noutcome = { column = 'g', is = 1 }\ntime = { column = 'age' }",
    ] {
        for sites in [&["all"][..], &["a", "b", "c"]] {
            let [empty, one, five] = studies.each_ref().map(|study| {
                let answer = study.run(&format!("{question}\n{set}"), sites);
                answer.map_or_else(|error| error.to_string(), |answer| answer.to_json())
            });
            assert_eq!([&one, &five], [&empty; 2], "{question}");
        }
    }
}

#[test]
fn table_one_applies_declarations_and_reports_missing_values() {
    let study = Study::new("value,grade", |n| format!("{},{}", ["<5", "5", ""][n % 3], n % 2));
    let answer = study.answer(&format!(
        "{MEAN}table-one.categories = [{{ column = 'grade' }}]
        columns.value = {{ type = 'number', censored = 'limit' }}"
    ));
    assert_eq!(answer.attrition.used, Some(300));
    assert!(answer.attrition.unusable[0].rows.unwrap().abs_diff(100) <= 10);
}

#[test]
fn attrition_does_not_show_that_two_variables_lack_the_same_patients() {
    let list = |item: fn(usize) -> String| Vec::from_iter((0..16).map(item)).join(", ");
    let measures = list(|n| format!("{{ column = 'v{n}' }}"));
    let variables = list(|n| format!("{{ name = 'v{n}', sql = 'value' }}"));
    let answer = Study::new("value", |n| ["7", ""][n % 2].into()).answer(&format!(
        "kind = 'table'\nfrom = 's'\nmeasure = [{measures}]
        [analysis-set]\nname = 's'\nfrom = 'visits'\nvariables = [{variables}]
        tables.visits.columns = {{ value = 'number' }}"
    ));
    let rows = answer.attrition.unusable.iter().filter_map(|step| step.rows);
    assert!(rows.clone().max().unwrap() - rows.min().unwrap() >= 30);
}
