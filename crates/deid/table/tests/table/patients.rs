//! Tests that the size of a class is its number of patients. The tables have several records per
//! patient. The results of searches are compared with a plain count.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::sync::Arc;

use medveil_deid_core::hierarchy::Hierarchy;
use medveil_deid_core::search::{
    Attribute, Counter, Effort, Problem, Recoding, Sensitive, solve, solve_locally,
};
use proptest::prelude::*;

const HIERARCHIES: [&[&str]; 2] = [&["a ab *", "b ab *", "c cd *", "d cd *"], &["m *", "f *"]];

/// A patient, the codes of the quasi-identifiers, and the code of the sensitive value.
type Record = (u64, [u32; 2], u32);

fn records(patients: u64) -> impl Strategy<Value = Vec<Record>> {
    prop::collection::vec((0..patients, (0_u32..4, 0_u32..2), 0_u32..3), 4..80).prop_map(
        |records| records.into_iter().map(|(who, (a, b), said)| (who, [a, b], said)).collect(),
    )
}

fn problem(records: &[Record], models: &[&str], suppression: f64) -> Problem {
    let row = |row: &&str| row.split(' ').map(str::to_owned).collect();
    let attributes: Vec<Attribute> = HIERARCHIES
        .iter()
        .map(|rows| Attribute {
            name: rows[0].into(),
            hierarchy: Arc::new(Hierarchy::from_rows(rows.iter().map(row).collect()).unwrap()),
            weight: 1.0,
        })
        .collect();
    let mut counter = Counter::new(&[4, 2], 1).unwrap();
    for (patient, codes, said) in records {
        counter.add_of(patient.wrapping_mul(0x9e37_79b9_7f4a_7c15), codes, &[*said]).unwrap();
    }
    Problem {
        attributes,
        sensitive: vec![Sensitive { name: "s".into(), values: 3, hierarchy: None }],
        tuples: counter.finish(),
        models: models.iter().map(|model| model.parse().unwrap()).collect(),
        suppression,
        metric: "loss".parse().unwrap(),
    }
}

fn effort<T>(run: impl FnOnce(&Effort<'_>) -> T) -> T {
    run(&Effort { threads: NonZeroUsize::MIN, memory: 1 << 20, stop: &|| false, progress: &|_| () })
}

/// The patients of each released class with their sensitive values.
fn released(
    records: &[Record],
    recoding: &Recoding,
) -> BTreeMap<Vec<String>, BTreeSet<(u64, u32)>> {
    let mut classes: BTreeMap<Vec<String>, BTreeSet<(u64, u32)>> = BTreeMap::new();
    for (patient, codes, said) in records {
        let Some(levels) = recoding.levels(codes) else { continue };
        let labels = (0..2).map(|a| recoding.label(a, levels[a], codes[a]).to_owned()).collect();
        classes.entry(labels).or_default().insert((*patient, *said));
    }
    classes
}

fn patients(class: &BTreeSet<(u64, u32)>) -> usize {
    class.iter().map(|(patient, _)| patient).collect::<BTreeSet<_>>().len()
}

/// The minimum number of records that any combination of levels suppresses.
fn least_suppressed(records: &[Record], k: usize) -> usize {
    let label = |attribute: usize, level: usize, code: u32| {
        HIERARCHIES[attribute][code as usize].split(' ').nth(level).unwrap()
    };
    let suppressed = |levels: [usize; 2]| {
        let mut classes: BTreeMap<[&str; 2], (BTreeSet<u64>, usize)> = BTreeMap::new();
        for (patient, codes, _) in records {
            let class = classes.entry([0, 1].map(|a| label(a, levels[a], codes[a]))).or_default();
            class.0.insert(*patient);
            class.1 += 1;
        }
        classes.values().filter(|(who, _)| who.len() < k).map(|(_, n)| n).sum::<usize>()
    };
    (0..3).flat_map(|a| (0..2).map(move |b| [a, b])).map(suppressed).min().unwrap()
}

proptest! {
    #[test]
    fn a_released_class_has_enough_patients(records in records(12), k in 2_usize..6, limit
        in 0_usize..20) {
        let (model, limit) = (format!("k={k}"), limit.min(records.len()));
        let share = ((limit as f64 + 0.5) / records.len() as f64).min(1.0);
        let problem = problem(&records, &[&model], share);
        let distinct = records.iter().map(|(patient, ..)| patient).collect::<BTreeSet<_>>().len();
        prop_assert_eq!(problem.tuples.persons(), distinct as u64);
        let Ok(outcome) = effort(|effort| solve(&problem, effort)) else {
            prop_assert!(distinct < k, "only a class larger than the table is refused");
            return Ok(());
        };
        let possible = least_suppressed(&records, k) <= limit;
        prop_assert_eq!(outcome.solution.is_some(), possible);
        if let Some(solution) = outcome.solution {
            let classes = released(&records, &solution.recoding);
            prop_assert!(classes.values().all(|class| patients(class) >= k));
            let smallest = classes.values().map(patients).min().unwrap_or(0);
            prop_assert_eq!(solution.candidate.min_class, smallest as u64);
        }
        if let Some(local) = effort(|effort| solve_locally(&problem, effort)).unwrap() {
            let classes = released(&records, &local.recoding);
            prop_assert!(classes.values().all(|class| patients(class) >= k));
            let sizes: u64 = local.class_sizes.iter().map(|(size, classes)| size * classes).sum();
            prop_assert_eq!(sizes, classes.values().map(|class| patients(class) as
                u64).sum::<u64>());
        }
    }

    /// A class has two values only if two different patients have different ones.
    #[test]
    fn the_values_of_one_patient_are_no_diversity(records in records(6)) {
        let problem = problem(&records, &["distinct-l=2"], 1.0);
        let covered = |classes: BTreeMap<Vec<String>, BTreeSet<(u64, u32)>>| {
            classes.values().all(|class| {
                class.iter().any(|(who, said)|
                    class.iter().any(|(other, heard)| who != other && said != heard))
            })
        };
        let global = effort(|effort| solve(&problem, effort)).unwrap().solution.unwrap();
        prop_assert!(covered(released(&records, &global.recoding)));
        if let Some(local) = effort(|effort| solve_locally(&problem, effort)).unwrap() {
            prop_assert!(covered(released(&records, &local.recoding)));
        }
    }
}

#[test]
fn six_visits_of_one_woman_are_one_patient() {
    let mut records: Vec<Record> = (0..12).map(|patient| (patient, [0, 0], 0)).collect();
    records.extend([(99, [0, 1], 0); 6]);
    let outcome = effort(|effort| solve(&problem(&records, &["k=5"], 0.0), effort)).unwrap();
    let candidate = outcome.solution.unwrap().candidate;
    assert_eq!((candidate.levels, candidate.min_class), (vec![0, 1], 13));
}
