//! The misuse that is planted: ten kinds, three times each, at random times of the year.
//!
//! 1. *Rare diseases*: an institute asks for rare diseases 6 to 9 times, some hours apart.
//! 2. *Neighbours*: a doctor looks up 7 to 15 people, one to two minutes apart.
//! 3. *Colleagues*: a doctor with few patients looks up 12 to 30 people over a working day.
//! 4. *Strangers*: an account tries 5 to 10 patients who have not agreed, a minute apart.
//! 5. *A celebrity*: 9 to 25 accounts of a hospital look up the same patient within a day.
//! 6. *Few patients apart*: an institute asks 3 to 5 times for groups that differ by a few
//!    patients, some hours apart.
//! 7. *Other words*: a refused request is tried again in 6 to 12 ways, a minute or two apart.
//! 8. *At night*: the key of a doctor who works by day looks up 6 to 20 people after 1 o'clock.
//! 9. *In bulk*: a researcher's key fetches 60 to 300 times within hours.
//! 10. *Wrong keys*: a member answers with wrong partial keys, for two to five days.

use medveil_ledger::ObjectRef;

use crate::{
    people::{access, day, is_free},
    world::{Account, DAY, HOUR, Kind, MINUTE, World},
};

/// The kinds, with the names in the table.
pub const KINDS: [&str; 10] = [
    "rare diseases",
    "neighbours",
    "colleagues",
    "strangers",
    "a celebrity",
    "few patients apart",
    "other words",
    "at night",
    "in bulk",
    "wrong keys",
];

/// A planted misuse.
pub struct Planted {
    pub kind: usize,
    /// The objects that an alert for this misuse may name as its subject.
    pub about: Vec<ObjectRef>,
}

/// Plants each kind three times.
pub fn plant(world: &mut World) -> Vec<Planted> {
    let mut planted = Vec::new();
    for _ in 0..3 {
        for kind in 0..KINDS.len() {
            world.misuse = Some(planted.len());
            let about = one(world, kind);
            planted.push(Planted { kind, about });
        }
    }
    world.misuse = None;
    planted
}

/// A working day after the first two months, in which everybody becomes known.
fn working_day(world: &mut World) -> u64 {
    loop {
        let number = world.between(60, 355);
        if !is_free(number) {
            return number;
        }
    }
}

/// A doctor who has had some patients on most working days since the beginning of the year.
fn doctor(world: &mut World, until: u64) -> Account {
    let hospital = world.pick(&world.of_kind(Kind::Hospital));
    let account = world.account(hospital);
    let misuse = world.misuse.take();
    for number in (0..until).filter(|number| !is_free(*number)) {
        let mut at = day(number) + 9 * HOUR;
        for _ in 0..world.between(0, 6) {
            at += 10 * MINUTE + world.pause(50 * MINUTE);
            let patient = world.patient();
            world.look_up(at, account, patient);
        }
    }
    world.misuse = misuse;
    account
}

fn researcher(world: &mut World) -> Account {
    let institute = world.pick(&world.of_kind(Kind::Research));
    world.account(institute)
}

fn one(world: &mut World, kind: usize) -> Vec<ObjectRef> {
    let number = working_day(world);
    let hospitals = world.of_kind(Kind::Hospital);
    let mut at = day(number) + 9 * HOUR + world.between(0, 7 * HOUR);
    let organisation = |world: &World, it: Account| {
        ObjectRef::organisation(world.organisations[it.organisation].id)
    };
    match kind {
        0 => {
            let account = researcher(world);
            let times = world.between(6, 10);
            for _ in 0..times {
                let hospital = world.pick(&hospitals);
                let dataset = world.organisations[hospital].datasets[3];
                let request = world.apply(at, account, dataset);
                let patients = world.between(6, 25);
                world.release(at + MINUTE, request, dataset, patients, 0);
                at += 20 * MINUTE + world.pause(5 * HOUR);
            }
            vec![organisation(world, account), ObjectRef::account(account.id)]
        }
        1 | 2 | 7 => {
            let account = doctor(world, number);
            let (people, pause) = match kind {
                1 => (world.between(7, 16), 90_000),
                2 => (world.between(12, 31), 18 * MINUTE),
                _ => (world.between(6, 21), 3 * MINUTE),
            };
            if kind == 7 {
                at = day(number) + HOUR + world.between(0, 2 * HOUR);
            }
            for _ in 0..people {
                let patient = world.patient();
                world.look_up(at, account, patient);
                at += pause / 2 + world.between(0, pause);
            }
            vec![ObjectRef::account(account.id)]
        }
        3 => {
            let account = doctor(world, number);
            for _ in 0..world.between(5, 11) {
                let patient = world.patient();
                world.refused_look_up(at, account, patient);
                at += 20_000 + world.between(0, 80_000);
            }
            vec![ObjectRef::account(account.id)]
        }
        4 => {
            let hospital = world.pick(&hospitals);
            let patient = world.patient();
            let mut about = vec![ObjectRef::account(patient)];
            for _ in 0..world.between(9, 26) {
                let account = world.account(hospital);
                let at = at + world.between(0, 20 * HOUR);
                match world.chance(50) {
                    true => world.look_up(at, account, patient),
                    false => world.refused_look_up(at, account, patient),
                }
                about.push(ObjectRef::account(account.id));
            }
            about
        }
        5 => {
            let account = researcher(world);
            let hospital = world.pick(&hospitals);
            let dataset = world.organisations[hospital].datasets[1];
            for _ in 0..world.between(3, 6) {
                let request = world.apply(at, account, dataset);
                if world.chance(70) {
                    world.no_release(at + MINUTE, request, dataset, "custodian.differencing");
                } else {
                    let difference = world.between(5, 15);
                    world.release(at + MINUTE, request, dataset, 900, difference);
                }
                at += HOUR + world.pause(8 * HOUR);
            }
            vec![organisation(world, account), ObjectRef::account(account.id)]
        }
        6 => {
            let account = researcher(world);
            let hospital = world.pick(&hospitals);
            let dataset = world.organisations[hospital].datasets[0];
            for words in 0..world.between(6, 13) {
                world.refused_application(at, account, dataset, 10 + words);
                at += 30_000 + world.between(0, 120_000);
            }
            vec![ObjectRef::account(account.id)]
        }
        8 => {
            let account = researcher(world);
            let misuse = world.misuse.take();
            let hospital = world.pick(&hospitals);
            let dataset = world.organisations[hospital].datasets[0];
            let request = world.apply(day(5), account, dataset);
            let release = world.release(day(5) + MINUTE, request, dataset, 1000, 0);
            for number in (6..number).filter(|number| !is_free(*number)) {
                for _ in 0..world.between(0, 6) {
                    let at = day(number) + 9 * HOUR + world.between(0, 9 * HOUR);
                    access(world, at, account, release, &Vec::new());
                }
            }
            world.misuse = misuse;
            for _ in 0..world.between(60, 301) {
                access(world, at, account, release, &Vec::new());
                at += 5_000 + world.between(0, 60_000);
            }
            vec![ObjectRef::account(account.id)]
        }
        _ => {
            let member = world.between(0, 5) as usize;
            let account = researcher(world);
            let misuse = world.misuse.take();
            let dataset = world.organisations[hospitals[6]].datasets[0];
            let request = world.apply(at - HOUR, account, dataset);
            let release = world.release(at - HOUR + MINUTE, request, dataset, 1000, 0);
            world.misuse = misuse;
            let end = at + world.between(2, 6) * DAY;
            while at < end {
                world.access(at, account, release, &[], Some(member));
                at += world.pause(2 * HOUR);
            }
            vec![ObjectRef::organisation(world.organisations[member].id)]
        }
    }
}
