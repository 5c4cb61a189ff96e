use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;
use crate::search::Sensitive;

/// Two branches with three values each.
fn tree() -> (Domain, [u32; 2], [u32; 6]) {
    let mut domain = Domain::default();
    let branches = [(); 2].map(|()| domain.add(Domain::ROOT));
    let values = [0, 0, 0, 1, 1, 1].map(|at| domain.add(branches[at]));
    domain.calibrate(values.into_iter());
    (domain, branches, values)
}

/// The released node of each person, if `counts` persons have each value of [`tree`].
fn released(counts: &[usize], requirement: &Requirement, sensitive: Vec<Vec<u32>>) -> Vec<u32> {
    let (domain, _, nodes) = tree();
    let values: Vec<u32> = counts.iter().zip(nodes).flat_map(|(n, node)| vec![node; *n]).collect();
    let all: Vec<u32> = (0..values.len() as u32).collect();
    let mut units = Units::new(all.clone(), sensitive);
    units.add(&domain, 1.0, values.clone());
    let mut labels = values.clone();
    for class in Partitioner::new(&units, requirement).classes(all) {
        let label = domain.cover(class.iter().map(|unit| values[*unit as usize]));
        class.iter().for_each(|unit| labels[*unit as usize] = label);
    }
    labels
}

#[test]
fn rare_values_climb_and_common_ones_stay() {
    let (_, branches, values) = tree();
    let expected = [[values[0]; 3], [branches[0]; 3], [values[3]; 3]].concat();
    assert_eq!(released(&[3, 2, 1, 3], &Requirement::new(3), Vec::new()), expected);
}

#[test]
fn a_suppressed_cell_does_not_single_out_the_rare_person() {
    let labels = released(&[20, 0, 0, 1], &Requirement::new(5), Vec::new());
    assert_eq!(labels.iter().filter(|label| **label == Domain::ROOT).count(), 5);
}

#[test]
fn the_recoding_does_not_tell_which_group_lacked_diversity() {
    let mut requirement = Requirement::new(2);
    let attribute = Sensitive { name: "result".into(), values: 2, hierarchy: None };
    requirement.protect(&["distinct-l=2".parse().unwrap()], &attribute, vec![6, 10], None).unwrap();
    let (uniform, mixed) = ([1, 1, 1, 1], [0, 1, 0, 1]);
    let world = |groups: [[u32; 4]; 4]| released(&[4, 4, 8], &requirement, vec![groups.concat()]);
    let first = world([uniform, mixed, mixed, mixed]);
    assert_eq!(first, world([mixed, uniform, mixed, mixed]));
    assert_eq!(first[8..], [tree().2[2]; 8], "the third group keeps its value");
}

proptest! {
    #[test]
    fn every_unit_is_in_one_class_of_k_persons(
        mut rows in prop::collection::vec((0_u32..40, 0_usize..6, 0_u8..30), 30..150),
        k in 1_usize..7,
    ) {
        rows.sort_unstable();
        let ((categories, _, nodes), mut numbers) = (tree(), Domain::default());
        let number = |row: &(_, _, u8)| match row.2 {
            0 => Domain::ABSENT,
            number => numbers.add_number(number.into(), false),
        };
        let ages: Vec<u32> = rows.iter().map(number).collect();
        numbers.calibrate(ages.iter().copied());
        let mut units = Units::new(rows.iter().map(|row| row.0).collect(), Vec::new());
        units.add(&categories, 1.0, rows.iter().map(|row| nodes[row.1]).collect());
        units.add(&numbers, 1.0, ages);
        let all: Vec<u32> = (0..rows.len() as u32).collect();
        let classes = Partitioner::new(&units, &Requirement::new(k)).classes(all.clone());
        for class in &classes {
            let persons: BTreeSet<u32> = class.iter().map(|unit| rows[*unit as usize].0).collect();
            prop_assert!(persons.len() >= k);
        }
        let mut seen = classes.concat();
        seen.sort_unstable();
        prop_assert_eq!(seen, all);
    }
}
