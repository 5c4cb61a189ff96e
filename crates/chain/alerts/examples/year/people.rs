//! The simulated behaviour of ordinary users.
//!
//! - **Doctors of a clinic** see 2 to 12 patients on most weekdays, some minutes apart. Some sit
//!   there all day with 30. One in ten is on call at night, too.
//! - **Doctors on shifts** work early, late or at night, which changes each week, also on Sundays.
//! - **Teams** of three to six doctors look up the same patient within an hour, once a week.
//! - **Clerks** of insurers and public health look up a few patients a day, and dozens in a batch
//!   at the end of each month.
//! - **Researchers** have projects of weeks. On the first day they ask several hospitals for data,
//!   now and then with a mistake that they correct. Then they use the releases some times a day.
//!   Some work at night, some have a program that fetches everything on Mondays.
//! - **Registries of rare diseases** ask for groups of few patients, twice a month or so.
//! - **Everybody** has holidays in spring and autumn, with more to do afterwards. One in ten begins
//!   within the year. Some change from few patients to many, or to the night.
//! - **Members'** nodes are away for minutes to hours, some times a year. A partial key is wrong
//!   once in a while.

use medveil_ledger::{AccountId, DatasetId, ReleaseId};

use crate::world::{Account, DAY, HOUR, Kind, MINUTE, START, World};

/// The days of the year.
pub const DAYS: u64 = 365;

/// When members' nodes are away: the member, from, to.
type Outages = Vec<(usize, u64, u64)>;

/// Plays the year of everybody.
pub fn live(world: &mut World) {
    let outages = outages(world);
    for hospital in world.of_kind(Kind::Hospital) {
        for number in 0..6 {
            let account = world.account(hospital);
            match number {
                0 | 1 => shifts(world, account),
                _ => clinic(world, account),
            }
        }
        teams(world, hospital);
        let account = world.account(hospital);
        research(world, account, &outages);
    }
    for kind in [Kind::Insurer, Kind::PublicHealth] {
        for organisation in world.of_kind(kind) {
            for _ in 0..4 {
                let account = world.account(organisation);
                clerk(world, account);
            }
        }
    }
    for institute in world.of_kind(Kind::Research) {
        for _ in 0..5 {
            let account = world.account(institute);
            research(world, account, &outages);
        }
        if institute.is_multiple_of(3) {
            let account = world.account(institute);
            registry(world, account);
        }
    }
}

pub fn day(number: u64) -> u64 {
    START + number * DAY
}

/// Whether nobody works but those on shifts. The year begins on a Thursday.
pub fn is_free(day: u64) -> bool {
    (day + 3) % 7 >= 5 || (45..54).contains(&day) || (273..280).contains(&day)
}

/// How much more there is to do after holidays, in percent.
fn backlog(day: u64) -> u64 {
    if (54..57).contains(&day) || (280..283).contains(&day) { 160 } else { 100 }
}

/// The days on which somebody is employed.
fn employed(world: &mut World) -> std::ops::Range<u64> {
    if world.chance(10) { world.between(20, 300)..DAYS } else { 0..DAYS }
}

fn look_up(world: &mut World, time_ms: u64, account: Account, patient: AccountId) {
    // Some patients have not agreed yet. They do so on the spot.
    if world.chance(4) {
        world.refused_look_up(time_ms, account, patient);
        let later = time_ms + 2 * MINUTE + world.pause(4 * MINUTE);
        world.look_up(later, account, patient);
    } else {
        world.look_up(time_ms, account, patient);
    }
}

/// Patients one after another, with pauses of this average.
fn session(world: &mut World, account: Account, from: u64, patients: u64, pause: u64) {
    let mut time_ms = from;
    for _ in 0..patients {
        time_ms += MINUTE / 2 + world.pause(pause);
        let patient = world.patient();
        look_up(world, time_ms, account, patient);
    }
}

fn clinic(world: &mut World, account: Account) {
    let days = employed(world);
    let mut busy = if world.chance(15) { 30 } else { world.between(3, 13) };
    let change = if world.chance(3) { world.between(60, 330) } else { DAYS };
    let nights = if world.chance(3) { world.between(60, 330) } else { DAYS };
    let is_on_call = world.chance(10);
    for number in days {
        if number == change {
            busy = if busy > 15 { 4 } else { 30 };
        }
        if is_on_call && world.chance(12) {
            let from = day(number) + 22 * HOUR + world.between(0, 6 * HOUR);
            let patients = world.between(1, 6);
            session(world, account, from, patients, 30 * MINUTE);
        }
        if number >= nights {
            // This doctor works at night from now on.
            let from = day(number) + 22 * HOUR;
            session(world, account, from, busy.min(9), 40 * MINUTE);
            continue;
        }
        if is_free(number) || world.chance(12) {
            continue;
        }
        let patients = world.between(busy / 2, busy + 2) * backlog(number) / 100;
        let from = day(number) + 8 * HOUR + world.between(0, HOUR);
        session(world, account, from, patients, 8 * HOUR / (busy + 2));
    }
}

fn shifts(world: &mut World, account: Account) {
    let first = world.between(0, 3);
    for number in employed(world) {
        if world.chance(30) {
            continue;
        }
        let from = day(number) + [7, 15, 23][((first + number / 7) % 3) as usize] * HOUR;
        let patients = world.between(2, 11);
        session(world, account, from, patients, 45 * MINUTE);
    }
}

fn teams(world: &mut World, hospital: usize) {
    let doctors: Vec<Account> = (0..6).map(|_| world.account(hospital)).collect();
    for number in (0..DAYS).filter(|number| number % 7 == 5 && !is_free(*number)) {
        let from = day(number) + 14 * HOUR;
        for _ in 0..world.between(1, 5) {
            let patient = world.patient();
            for doctor in doctors.iter().take(world.between(3, 7) as usize) {
                let at = from + world.between(0, HOUR);
                look_up(world, at, *doctor, patient);
            }
        }
    }
}

fn clerk(world: &mut World, account: Account) {
    let batch = world.between(15, 60);
    for number in employed(world) {
        if is_free(number) {
            continue;
        }
        let from = day(number) + 9 * HOUR + world.between(0, 2 * HOUR);
        if number % 30 == 27 || number % 30 == 28 {
            let patients = batch + world.pause(5);
            session(world, account, from, patients, 2 * MINUTE);
        } else {
            let patients = world.between(0, 7) * backlog(number) / 100;
            session(world, account, from, patients, 40 * MINUTE);
        }
    }
}

fn research(world: &mut World, account: Account, outages: &Outages) {
    let hospitals = world.of_kind(Kind::Hospital);
    let mut number = world.between(0, 60);
    let (is_owl, accesses) = (world.chance(10), world.between(1, 7));
    let has_program = world.chance(20);
    while number < DAYS {
        while is_free(number) {
            number += 1;
        }
        // The first day: requests to several hospitals.
        let mut time_ms = day(number) + 9 * HOUR + world.between(0, 5 * HOUR);
        let mut releases = Vec::new();
        for _ in 0..world.between(1, 9) {
            time_ms += 2 * MINUTE + world.pause(10 * MINUTE);
            let hospital = world.pick(&hospitals);
            let which = world.between(0, 3) as usize;
            let dataset = world.organisations[hospital].datasets[which];
            for words in 0..mistakes(world) {
                world.refused_application(time_ms, account, dataset, words);
                time_ms += MINUTE + world.pause(6 * MINUTE);
            }
            releases.push(released(world, time_ms, account, dataset));
        }
        // Some weeks of work.
        let weeks = world.between(2, 9);
        for number in number + 1..(number + 7 * weeks).min(DAYS) {
            if is_free(number) && !world.chance(8) {
                continue;
            }
            if has_program && number % 7 == 4 {
                let mut at = day(number) + 9 * HOUR;
                for release in releases.iter().chain(&releases) {
                    at += 2_000 + world.pause(10_000);
                    access(world, at, account, *release, outages);
                }
            }
            for _ in 0..world.between(0, accesses * 2) {
                let hour = match is_owl && world.chance(30) {
                    true => world.between(21, 27),
                    false => world.between(9, 19),
                };
                let at = day(number) + hour * HOUR + world.between(0, HOUR);
                let release = world.pick(&releases);
                access(world, at, account, release, outages);
            }
        }
        number += 7 * weeks + world.between(5, 60);
    }
}

/// Wordings that are refused before the right one.
fn mistakes(world: &mut World) -> u64 {
    if world.chance(15) { world.between(1, 4) } else { 0 }
}

fn released(world: &mut World, at: u64, account: Account, dataset: DatasetId) -> ReleaseId {
    let request = world.apply(at, account, dataset);
    let patients = 40 + world.pause(1500);
    let difference = if world.chance(60) { 0 } else { 8 + world.pause(150) };
    let later = at + 20_000 + world.pause(5 * MINUTE);
    world.release(later, request, dataset, patients, difference)
}

pub fn access(world: &mut World, at: u64, by: Account, release: ReleaseId, outages: &Outages) {
    let is_away = |(_, from, to): &&(usize, u64, u64)| (*from..*to).contains(&at);
    let silent: Vec<usize> = outages.iter().filter(is_away).map(|(member, ..)| *member).collect();
    let wrong = (world.between(0, 8000) == 0).then(|| world.between(0, 5) as usize);
    world.access(at, by, release, &silent, wrong);
}

fn registry(world: &mut World, account: Account) {
    let hospitals = world.of_kind(Kind::Hospital);
    for number in 0..DAYS {
        if is_free(number) || !world.chance(8) {
            continue;
        }
        let at = day(number) + 10 * HOUR + world.between(0, 6 * HOUR);
        let hospital = world.pick(&hospitals);
        let dataset = world.organisations[hospital].datasets[3];
        let request = world.apply(at, account, dataset);
        let patients = world.between(8, 60);
        if world.chance(15) {
            world.no_release(at + MINUTE, request, dataset, "custodian.cohort_small");
        } else {
            world.release(at + MINUTE, request, dataset, patients, 0);
        }
    }
}

fn outages(world: &mut World) -> Outages {
    let mut outages = Vec::new();
    for member in world.members() {
        for _ in 0..world.between(2, 7) {
            let from = START + world.between(0, DAYS * DAY);
            let long = if world.chance(20) { 8 * HOUR } else { HOUR / 2 };
            outages.push((member, from, from + 5 * MINUTE + world.pause(long)));
        }
    }
    outages
}
