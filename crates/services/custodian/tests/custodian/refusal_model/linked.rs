//! Refusals in a study that links the patients of two hospitals.
//!
//! A seed draws forms at either hospital, new deliveries and lost tokens. After each step, the
//! latest deliveries of both hospitals lack exactly those who have refused at one of them.

use std::collections::BTreeSet;
use std::ops::Range;

use super::operations::Generator;
use super::seeds;
use crate::linked_withdrawals::{SHARED, STUDY, Scene, forget_tokens, missing};

const GATE_SEEDS: Range<u64> = 0..2;
const STEPS: usize = 5;

#[test]
fn refusals_hold_through_seeded_linked_studies() {
    for seed in seeds(GATE_SEEDS) {
        let (mut draws, scene) = (Generator::new(seed), Scene::new());
        let requests = scene.request();
        let mut refusers = BTreeSet::new();

        for step in 0..STEPS {
            let site = draws.below(2);
            match draws.below(6) {
                0 => scene.order(requests),
                1 => forget_tokens(scene.sites()[site]),
                _ => {
                    let person = draws.pick(&Vec::from_iter(SHARED));
                    let form = draws.pick(&["withdrawal", "objection"]);
                    scene.decide(site, person..=person, form, 1, draws.pick(&["", STUDY]));
                    refusers.insert(person);
                }
            }
            scene.settle();

            for (site, request) in scene.sites().into_iter().zip(requests) {
                let missing = BTreeSet::from_iter(missing(site, request));
                assert_eq!(missing, refusers, "seed {seed}, step {step}");
            }
        }
    }
}
