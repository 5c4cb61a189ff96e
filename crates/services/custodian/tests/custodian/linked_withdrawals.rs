//! A patient who leaves a linked study at one hospital leaves it at all.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use medveil_custodian::project::{DeletionScope, deletions};
use medveil_custodian::study_withdrawals;
use medveil_ledger::action::ProjectOrder;
use medveil_ledger::{Digest, RequestId};

use crate::challenge::audited;
use crate::common::key;
use crate::latest_refusal::import;
use crate::linkage::{self, turn_beside};
use crate::restores::deny;
use crate::scene::DAY_MS;
use crate::world::*;

pub const STUDY: &str = "hospital-1/diabetes";

/// The people whom both hospitals have.
pub const SHARED: RangeInclusive<u8> = 22..=45;

/// North has the people 1 to 45, and South 22 to 70, each under numbers of its own.
pub struct Scene {
    north: World,
    south: World,
    study: Digest,
}

fn at_south(person: u8) -> String {
    format!("Z{}", 900 - u32::from(person))
}

impl Scene {
    pub fn new() -> Self {
        let north = linkage::first(1..=45);
        let south = linkage::second(&north, linkage::tables(22..=70, at_south));
        let study = linkage::study(&north, "diabetes", 100);
        Self { north, south, study }
    }

    /// Asks both hospitals, and lets them deliver.
    pub fn request(&self) -> [RequestId; 2] {
        let requests = self.sites().map(|site| linkage::requested(site, "study", self.study));
        self.settle();
        requests
    }

    pub fn sites(&self) -> [&World; 2] {
        [&self.north, &self.south]
    }

    /// Each turn is that of a custodian that has just been restarted.
    pub fn settle(&self) {
        for _ in 0..3 {
            turn_beside(&self.south, &self.north);
            turn_beside(&self.north, &self.south);
        }
    }

    fn decide_at_south(&self, people: RangeInclusive<u8>, decision: &str, day: u8, study: &str) {
        self.decide(1, people, decision, day, study);
    }

    /// Imports a form of each person at one of the [`sites`](Self::sites).
    pub fn decide(
        &self,
        site: usize,
        people: RangeInclusive<u8>,
        form: &str,
        day: u8,
        study: &str,
    ) {
        let row = |person| {
            let number = if site == 0 { patient(person) } else { at_south(person) };
            format!("{number},{form},2026-01-{day:02},health-research,{study}\n")
        };
        let text =
            format!("patient,decision,date,purpose,study\n{}", String::from_iter(people.map(row)));
        import(self.sites()[site], "forms.csv", &text).unwrap();
    }

    pub fn order(&self, requests: [RequestId; 2]) {
        for project in requests {
            self.north.chain().apply_action(&key(RESEARCHER), ProjectOrder { project });
        }
        self.settle();
    }
}

/// Those of the people of both hospitals who are not in the latest delivery.
pub fn missing(world: &World, request: RequestId) -> Vec<u8> {
    let rows = world.released(request, world.posted(request).unwrap().version);
    let notes = BTreeSet::from_iter(rows.iter().map(|row| row[1].clone()));
    SHARED.filter(|person| !notes.contains(&format!("n{person}"))).collect()
}

#[test]
fn a_withdrawal_at_one_hospital_takes_the_person_out_of_all_deliveries() {
    let mut scene = Scene::new();
    let mut keeper = scene.north.keeper();
    scene.north.enrol(&mut keeper, 32);
    let requests = scene.request();
    scene.decide_at_south(30..=30, "withdrawal", 1, STUDY);
    scene.decide_at_south(31..=31, "withdrawal", 1, "");
    deny(&scene.north, scene.north.handles[&32], 32);
    scene.settle();

    let latest = |(site, request): (&World, RequestId)| {
        site.release_folder(request, site.posted(request).unwrap().version)
    };
    let folders = Vec::from_iter(scene.sites().into_iter().zip(requests).map(latest));
    let orders = deletions(&folders);
    assert_eq!(orders.len(), 6);
    assert!(orders.iter().all(|order| order.scope == DeletionScope::Person));

    scene.order(requests);
    for (site, request) in scene.sites().into_iter().zip(requests) {
        assert_eq!(missing(site, request), [30, 31, 32]);
        assert_eq!(audited(site, request, 100).findings, []);
    }

    // The hospitals have come to rest, and report only their own patients' decisions.
    let batches = scene.north.applied("consent.record");
    scene.settle();
    assert_eq!(scene.north.applied("consent.record"), batches);
    let reported = |site: &World| study_withdrawals(&site.settings().folder, scene.study).unwrap();
    assert_eq!(scene.sites().map(|site| reported(site).len()), [1, 2]);
}

#[test]
fn before_a_delivery_only_a_refusal_that_names_the_study_is_passed_on() {
    let scene = Scene::new();
    scene.decide_at_south(30..=30, "withdrawal", 1, STUDY);
    scene.decide_at_south(31..=31, "objection", 1, "");
    let [north, south] = scene.request();
    assert_eq!(scene.north.posted(north).unwrap().version, 1);
    assert_eq!(missing(&scene.north, north), [30]);
    assert_eq!(missing(&scene.south, south), [30, 31]);
    assert_eq!(study_withdrawals(&scene.south.settings().folder, scene.study).unwrap().len(), 1);
}

#[test]
fn a_withdrawal_of_another_hospitals_patient_changes_nothing() {
    let scene = Scene::new();
    let [north, _] = scene.request();
    scene.decide_at_south(60..=60, "withdrawal", 1, STUDY);
    scene.settle();
    assert_eq!(scene.north.posted(north).unwrap().version, 1);
}

#[test]
fn a_later_consent_brings_the_whole_person_back() {
    let scene = Scene::new();
    let requests = scene.request();
    // Patients join a project only in groups.
    scene.decide_at_south(25..=44, "withdrawal", 1, "");
    scene.settle();
    assert_eq!(missing(&scene.north, requests[0]), Vec::from_iter(25..=44));

    scene.north.chain().wait_ms(DAY_MS / 2);
    scene.decide_at_south(25..=43, "consent", 2, "");
    scene.settle();
    scene.order(requests);
    for (site, request) in scene.sites().into_iter().zip(requests) {
        assert_eq!(missing(site, request), [44]);
        assert_eq!(audited(site, request, 100).findings, []);
    }
}

#[test]
fn neither_silence_nor_a_lost_list_brings_anybody_back() {
    let scene = Scene::new();
    let requests = scene.request();
    scene.decide_at_south(25..=44, "withdrawal", 1, "");
    scene.settle();
    forget_tokens(&scene.south);
    scene.order(requests);
    linkage::turn(&scene.north);
    assert_eq!(missing(&scene.north, requests[0]), Vec::from_iter(25..=44));
}

#[test]
fn a_withdrawal_from_a_release_of_an_earlier_version_is_passed_on() {
    let scene = Scene::new();
    let [north, _] = scene.request();
    scene.sites().into_iter().for_each(forget_tokens);
    scene.decide_at_south(30..=30, "withdrawal", 1, "");
    scene.settle();
    assert_eq!(missing(&scene.north, north), [30]);
}

pub fn forget_tokens(world: &World) {
    let file = world.settings().folder.join("custodian.sqlite");
    rusqlite::Connection::open(file)
        .unwrap()
        .execute_batch("DROP TABLE IF EXISTS linked_patient")
        .unwrap();
}
