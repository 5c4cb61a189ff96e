//! Seeded simulations: do 95 % intervals hold the truth, and do null effects stay insignificant?
//!
//! Each run has new patients and new keys. The tables are built in memory, and every preset answers
//! about the same ones. `MEDVEIL_RUNS=1000` gives the figures in the manual.

use medveil_deid_core::utility::Column;
use medveil_jobs::{CELL_KEY, PRESETS};

use super::*;

const PATIENTS: u64 = 300;
const HEADER: &str = "patient_id,arm,x,y,cost,status,falls,days,event";
const TERMS: &str = "predictors = [{ column = 'x' }, { column = 'arm' }]";
/// The true coefficient of `x`. That of `arm` is 0.
const SLOPE: f64 = 0.5;
/// The mean time to an event, on which no predictor has an effect.
const LIFETIME: f64 = 400.0;

/// Some claims of an answer, and whether each is true.
type Claims = Vec<(&'static str, bool)>;

#[derive(Clone, Copy, PartialEq)]
enum Design {
    OneHospital,
    ThreeHospitals,
    /// Three hospitals, whose sicker patients more often get arm B. Each patient has two visits.
    Confounded,
}

fn row(run: u64, patient: u64, visit: u64, design: Design) -> String {
    let draw = |column: u64| random(run * PATIENTS + patient, column);
    let normal = |at| (-2.0 * draw(at).ln()).sqrt() * (std::f64::consts::TAU * draw(at + 1)).cos();
    let site = if design == Design::Confounded { (patient % 3) as f64 - 1.0 } else { 0.0 };
    let is_second = if site == 0.0 { patient % 2 == 1 } else { draw(0) < 0.5 + 0.25 * site };
    let (arm, x) = (if is_second { "B" } else { "A" }, (20.0 * draw(1)).round() / 10.0 - 1.0);
    let score = SLOPE * x + site;

    let (y, cost) = (score + normal(2) + 0.5 * normal(20 + 2 * visit), normal(4).exp());
    let status = if draw(6) < 1.0 / (1.0 + (-score).exp()) { "died" } else { "alive" };
    let mut clock = 0.0;
    let falls = (30..)
        .take_while(|at| {
            clock -= draw(*at).ln();
            clock < score.exp()
        })
        .count();
    let (life, end) = (-LIFETIME * draw(7).ln(), 300.0 + 600.0 * draw(8));
    let (days, event) = (life.min(end).ceil(), u8::from(life < end));
    format!("P{patient:07},{arm},{x:.1},{y:.1},{cost:.1},{status},{falls},{days},{event}")
}

/// The records of one hospital, in the shape of a table that was read from a file.
fn records(shape: &TableColumns, rows: &[Vec<&str>]) -> TableColumns {
    let columns = shape.columns.iter().map(|(name, _)| {
        let index = HEADER.split(',').position(|other| other == name).unwrap();
        (name.clone(), Column::of(rows.iter().map(|row| row[index])))
    });
    TableColumns {
        name: shape.name.clone(),
        findings: shape.findings.clone(),
        columns: columns.collect(),
        sketches: shape.sketches.clone(),
    }
}

fn answer(
    query: &Query,
    sites: &[TableColumns],
    rules: Rules,
    run: u64,
) -> Result<Answer, JobError> {
    let terms =
        Terms { job: [0; 32], question: query.question.clone(), rules, least: 1, budget: None };
    let mut hospitals = Vec::new();
    for (site, table) in (0..).zip(sites) {
        let mut seed = [site; 32];
        seed[..8].copy_from_slice(&run.to_be_bytes());
        let (records, key) = (vec![table.clone()].into(), Prf::new(Suite::International, &seed));
        if sites.len() == 1 {
            return Answer::for_query(query, records, &key, rules, &Told::default());
        }
        hospitals.push(Hospital::for_query(
            terms.clone(),
            query.clone(),
            &site.to_string(),
            &seed,
            records,
            key,
            None,
        )?);
    }
    joint::run(terms, &mut hospitals)
}

/// Asserts that each claim is true in 93 % of the answers, and that 90 % of the runs make it. With
/// fewer than 1,000 runs, it allows for chance.
fn simulate(name: &str, text: &str, design: Design, judge: fn(&Value) -> Claims) {
    let runs = runs(8);
    let query = Query::parse(&format!("title = 't'\nfrom = 'patients'\n{text}")).unwrap();
    let example = Hospitals::new(HEADER, (0..40).map(|patient| (0, row(0, patient, 0, design))));
    let shape = example.records_for(0, &query).unwrap().tables.remove(0);
    let hospitals = if design == Design::OneHospital { 1 } else { 3 };
    let visits = if design == Design::Confounded { 2 } else { 1 };
    // An exact table has no intervals.
    let is_exact_table = query.question.outcome.is_none() && query.question.privacy.is_none();
    let presets = PRESETS.into_iter().filter(|_| !is_exact_table).chain([CELL_KEY]);

    let mut results = BTreeMap::<_, Vec<bool>>::new();
    for run in 0..runs {
        let sites = Vec::from_iter((0..hospitals).map(|site| {
            let patients = (site..PATIENTS).step_by(hospitals as usize);
            let rows = Vec::from_iter(patients.flat_map(|patient| {
                (0..visits).map(move |visit| row(run, patient, visit, design))
            }));
            records(&shape, &Vec::from_iter(rows.iter().map(|row| row.split(',').collect())))
        }));
        for rules in presets.clone() {
            let Ok(answer) = answer(&query, &sites, rules, run) else { continue };
            for (claim, is_true) in judge(&serde_json::to_value(answer).unwrap()) {
                results.entry((claim, rules.name)).or_default().push(is_true);
            }
        }
    }

    let chance = if runs < 1000 { 0.8 / (runs as f64).sqrt() } else { 0.0 };
    let mut holds = presets.clone().all(|rules| results.keys().any(|key| key.1 == rules.name));
    for ((claim, preset), verdicts) in results {
        let made = verdicts.len() as f64;
        let share = verdicts.iter().filter(|is_true| **is_true).count() as f64 / made;
        eprintln!("{name}, {claim}, {preset}: {:.1} % of {made}", 100.0 * share);
        holds &= share >= 0.93 - chance && made / runs as f64 >= 0.9 - chance;
    }
    assert!(holds, "{name}");
}

fn covers(interval: &Value, truth: f64) -> bool {
    (interval["lower"].as_f64().unwrap()..=interval["upper"].as_f64().unwrap()).contains(&truth)
}

fn terms(answer: &Value, slope: f64) -> Claims {
    let [.., x, arm] = &answer["inference"]["terms"].as_array().unwrap()[..] else { panic!() };
    vec![("slope", covers(x, slope)), ("no effect", arm["p"].as_f64().unwrap() >= 0.05)]
}

/// The claims about the first arm, and that the arms' intervals show no difference.
fn cells(answer: &Value) -> Claims {
    let (cells, mut claims) = (&answer["cells"], Claims::new());
    claims.push(("count", covers(&cells[1]["patients-interval"], PATIENTS as f64 / 2.0)));
    for (claim, column, truth) in [("mean", "y", 0.0), ("skewed mean", "cost", 0.5_f64.exp())] {
        let interval = &cells[1]["measures"][column]["mean-interval"];
        claims.extend(interval.is_object().then(|| (claim, covers(interval, truth))));
    }
    let [first, second] = [1, 2].map(|cell| {
        let mean = cells[cell]["measures"]["y"]["mean"].as_f64()?;
        Some((mean, cells[cell]["measures"]["y"]["mean-interval"]["upper"].as_f64()? - mean))
    });
    claims
        .extend(first.zip(second).map(|(a, b)| ("no effect", (a.0 - b.0).abs() <= a.1.hypot(b.1))));
    claims.extend(cells.get(3).map(|other| ("empty group", other["hidden"] == "few")));
    claims
}

#[test]
fn regressions_cover_the_truth() {
    let weighted = "outcome.column = 'y'\nmodel.reference.arm = 'A'\n\
                    model.propensity = { treatment = 'arm', predictors = [{ column = 'x' }] }";
    for (name, outcome) in [
        ("linear", "outcome.column = 'y'"),
        ("logistic", DIED),
        ("Poisson", "outcome.column = 'falls'\nmodel.family = 'poisson'"),
        ("weighted", weighted),
    ] {
        let text = format!("kind = 'regression'\n{TERMS}\n{outcome}");
        simulate(name, &text, Design::OneHospital, |answer| terms(answer, SLOPE));
    }
}

#[test]
fn a_first_model_is_answered_although_one_arm_alone_has_the_highest_counts() {
    let text = format!(
        "title = 't'\nfrom = 'patients'\nkind = 'regression'\n{TERMS}\n\
         outcome.column = 'falls'\nmodel.family = 'poisson'"
    );
    let query = Query::parse(&text).unwrap();
    let rows = (0..PATIENTS).map(|patient| {
        let (arm, x) = (["A", "B"][patient as usize % 2], patient % 19);
        let falls = if patient == 0 { 5 } else { patient % 5 };
        (0, format!("P{patient:07},{arm},{x},0,0,alive,{falls},1,0"))
    });
    let tables = Hospitals::new(HEADER, rows).records_for(0, &query).unwrap().tables;
    for rules in PRESETS {
        assert!(answer(&query, &tables, rules, 0).is_ok(), "{}", rules.name);
    }
}

#[test]
fn hospitals_and_repeated_visits_do_not_pass_for_an_effect() {
    let text = format!("kind = 'regression'\n{TERMS}\noutcome.column = 'y'\nbaseline = 'hospital'");
    simulate("within hospitals", &text, Design::Confounded, |answer| terms(answer, SLOPE));
}

#[test]
fn meta_analyses_cover_the_truth() {
    let text =
        format!("kind = 'regression'\n{TERMS}\noutcome.column = 'y'\nmodel.per-hospital = true");
    simulate("meta-analysis", &text, Design::ThreeHospitals, |answer| {
        let [.., x, arm] = &answer["inference"]["terms"].as_array().unwrap()[..] else { panic!() };
        let (x, arm) = (&x["meta-analysis"], &arm["meta-analysis"]);
        vec![
            ("fixed slope", covers(&x["fixed"], SLOPE)),
            ("random slope", covers(&x["random"], SLOPE)),
            ("no fixed effect", arm["fixed"]["p"].as_f64().unwrap() >= 0.05),
            ("no random effect", arm["random"]["p"].as_f64().unwrap() >= 0.05),
        ]
    });
}

#[test]
fn survival_covers_the_truth() {
    let curves = "outcome = { column = 'event', is = 1 }\ntime.column = 'days'";
    let text = format!("kind = 'survival'\n{TERMS}\n{curves}\nby = [{{ column = 'arm' }}]");
    simulate("survival", &text, Design::OneHospital, |answer| {
        let (inference, mut claims) = (&answer["inference"], terms(answer, 0.0));
        claims.push(("log-rank", inference["log-rank-p"].as_f64().unwrap() >= 0.05));
        let curve = &inference["curves"][0];
        let limits = curve["median-lower"].as_f64().unwrap_or(0.0)
            ..=curve["median-upper"].as_f64().unwrap_or(f64::MAX);
        claims.push(("median", limits.contains(&(LIFETIME * std::f64::consts::LN_2))));
        let points = curve["points"].as_array().unwrap();
        for (claim, at) in [
            ("first point", 0),
            ("middle point", points.len() / 2),
            ("last point", points.len() - 1),
        ] {
            let truth = (-points[at]["time"].as_f64().unwrap() / LIFETIME).exp();
            claims.push((claim, covers(&points[at], truth)));
        }
        claims
    });
}

#[test]
fn noisy_tables_cover_the_truth() {
    let table = "kind = 'table'\nby = [{ column = 'arm', values = ['A', 'B'] }]";
    let text = format!("{table}\nmeasure = [{{ column = 'y' }}, {{ column = 'cost' }}]");
    simulate("table", &text, Design::OneHospital, cells);
    for (name, delta) in [("Laplace", ""), ("Gauss", ", delta = 1e-6")] {
        let measure = "measure = [{ column = 'y', range = [-5, 5] }]";
        let text = format!("{table}\n{measure}\nprivacy = {{ epsilon = 1{delta} }}");
        simulate(name, &text, Design::ThreeHospitals, cells);
    }
}
