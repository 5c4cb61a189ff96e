//! Recoded values are true, newcomers join classes, and an unmet need is named.

use std::collections::BTreeMap;
use std::ops::Range;

use medveil_deid_core::needs::Needs;

use super::{COHORT, age, day, draw, id, sex, table};
use crate::study_record::{Hospital, Input, plan};

/// The last cell is a result that tells the test whose row it is.
fn patients(header: &str, numbers: Range<u32>, cells: impl Fn(u32) -> String) -> [Input; 1] {
    [table("patients.csv", &format!("{header},glucose"), numbers, |at| {
        format!("{},{}", cells(at), tag(at))
    })]
}

fn tag(patient: u32) -> String {
    format!("{:.3}", 3.001 + f64::from(patient * 389 % 1009) / 100.0)
}

impl Hospital {
    /// The first `width` traits of each patient.
    fn labels(&self, release: &str, width: usize) -> BTreeMap<u32, Vec<String>> {
        let numbers = BTreeMap::from_iter((0..1009).map(|patient| (tag(patient), patient)));
        let rows = self.rows(&format!("{release}/patients.csv"), &Vec::from_iter(1..width + 2));
        rows.iter().map(|row| (numbers[&row[width]], row[..width].to_vec())).collect()
    }

    fn band(&self, release: &str, value: &str) -> [u32; 2] {
        let text = std::fs::read(self.path(release).join("data-dictionary.json")).unwrap();
        let all: serde_json::Value = serde_json::from_slice(&text).unwrap();
        let band = all["bands"].as_array().unwrap().iter().find(|band| band["value"] == value);
        ["low", "high"].map(|end| band.unwrap()[end].as_str().unwrap().parse().unwrap())
    }

    fn serve(&self, release: &str, files: &[Input], list: &str) -> Result<(), String> {
        let mut options = self.options();
        options.needs = Some(Needs::from_toml(&format!("{list}\nglucose = 'exact'")).unwrap());
        self.try_release(release, files, plan(COHORT), options)
            .map(drop)
            .map_err(|error| error.to_string())
    }
}

fn smallest_class(labels: &BTreeMap<u32, Vec<String>>) -> usize {
    labels.values().map(|own| labels.values().filter(|other| *other == own).count()).min().unwrap()
}

#[test]
fn no_band_mixes_infants_children_and_adults() {
    let stage = |age: u32| u32::from(age > 0) + u32::from(age > 17);
    for topic in 1..5 {
        let age = |at| if at < 2 * topic { 0 } else { draw(at, topic, 88) };
        let hospital = Hospital::new();
        hospital.draft(
            "a",
            &patients("sex,age", 0..150, |at| format!("{},{}", sex(at), age(at))),
            COHORT,
        );
        let mut labels = hospital.labels("a", 2);
        assert!(smallest_class(&labels) >= 5);
        labels.retain(|_, own| !own[1].is_empty());
        assert!(labels.len() >= 135, "{}", labels.len());
        for (patient, own) in labels {
            let [low, high] = hospital.band("a", &own[1]);
            assert!((low..=high).contains(&age(patient)) && high - low <= 20);
            assert_eq!((stage(low), low + high), (stage(high), 2 * own[1].parse::<u32>().unwrap()));
        }
    }
}

#[test]
fn newcomers_join_classes_and_minorities_stay_visible() {
    let group = |at| {
        ["Han", "Han", "Han", "Han", "Han", "Zhuang", "Zhuang", "Yao"][draw(at, 4, 8) as usize]
    };
    let (hospital, mut earlier) = (Hospital::new(), BTreeMap::new());
    for count in [200, 203, 215, 230] {
        let name = count.to_string();
        let files = patients("sex,age,ethnicity", 0..count, |at| {
            format!("{},{},{}", sex(at), age(at), group(at))
        });
        hospital.draft(&name, &files, COHORT);
        let labels = hospital.labels(&name, 3);
        assert!(smallest_class(&labels) >= 5 && 50 * labels.len() >= 49 * count as usize);
        assert!(labels.len() > earlier.len() && earlier.iter().all(|(at, own)| labels[at] == *own));
        earlier = labels;
    }
    for (patient, own) in earlier.split_off(&200) {
        let [low, high] = hospital.band("230", &own[1]);
        assert!((low..=high).contains(&age(patient)));
        let wider = if group(patient) == "Han" { "*" } else { "other than Han" };
        assert!([group(patient), wider].contains(&&*own[2]));
    }
    hospital.prove_with_record("230");
}

#[test]
fn later_ages_follow_the_dates_and_tell_no_birthday() {
    let visits = |offsets: &[u32]| {
        let mut text = String::from("patient_id,sex,age,visit_date\n");
        for at in 0..120 {
            for days in offsets {
                let age = age(at) + (draw(at, 5, 365) + days) / 366;
                text += &format!("{},{},{age},{}\n", id(at), sex(at), day(draw(at, 6, 500) + days));
            }
        }
        [("visits.csv", text)]
    };
    let hospital = Hospital::new();
    hospital.draft("a", &visits(&[0, 200, 900]), COHORT);
    hospital.draft("increment", &visits(&[1300]), COHORT);
    let [first, later] =
        ["a", "increment"].map(|name| hospital.rows(&format!("{name}/visits.csv"), &[0, 3, 2]));
    let ages = Vec::from_iter(first.union(&later).map(|row| row[2].parse::<u32>().unwrap()));
    assert_eq!(ages.len(), 480);
    for own in ages.chunks(4) {
        assert_eq!(own, [0, 0, 2, 3].map(|years| own[0] + years));
    }
}

#[test]
fn no_result_precedes_the_birth_of_a_newborn() {
    let born = |at| draw(at, 1, 1000);
    let files = [
        table("patients.csv", "sex,birth_date", 0..150, |at| {
            format!("{},{}", sex(at), day(born(at)))
        }),
        table("labs.csv", "test_date,glucose", 0..150, |at| {
            format!("{},{}", day(born(at) + draw(at, 2, 300)), tag(at))
        }),
    ];
    let hospital = Hospital::new();
    hospital.draft("a", &files, COHORT);
    let births = hospital.rows("a/patients.csv", &[0, 2]);
    assert!(births.iter().filter(|row| row[1].is_empty()).count() <= 15);
    for (birth, result) in births.iter().zip(hospital.rows("a/labs.csv", &[0, 1])) {
        assert!(birth[0] == result[0] && birth[1] <= result[1]);
    }
}

#[test]
fn each_way_out_of_a_conflict_meets_the_needs() {
    let files = patients("sex,age", 0..170, |at| format!("{},{}", sex(at), 30 + draw(at, 1, 60)));
    let list = |years: u32| format!("[variables]\nsex = 'exact'\nage = '{years} years'");
    let refusal = Hospital::new().serve("a", &files, &list(5)).unwrap_err();
    assert!(
        refusal.contains("age = \"10 years\"") && refusal.contains("at the hospital"),
        "{refusal}"
    );
    let waiting = refusal.split('`').find(|part| part.starts_with("max-waiting")).unwrap();
    let count: usize = waiting.rsplit(' ').next().unwrap().parse().unwrap();

    for (setting, width, released) in [("", 10, 170), (waiting, 5, 170 - count)] {
        let hospital = Hospital::new();
        hospital.serve("a", &files, &format!("{setting}\n{}", list(width))).unwrap();
        let labels = hospital.labels("a", 2);
        assert!(labels.len() == released && smallest_class(&labels) >= 5);
        assert!(hospital.verifies("a"), "the release with `{setting}` is honest");
        for (patient, own) in labels {
            let low = (30 + draw(patient, 1, 60)) / width * width;
            assert_eq!(own, [sex(patient).to_owned(), (low + width / 2).to_string()]);
            assert_eq!(hospital.band("a", &own[1]), [low, low + width - 1]);
        }
    }
}
