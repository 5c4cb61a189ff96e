//! In every format and delivery, a coarsened value is true and tells no more than is stated.

mod formats;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::ops::RangeInclusive;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::detect::Language;
use medveil_deid_core::needs::Needs;
use medveil_deid_core::plan::Plan;
use medveil_run::{Run, deidentify_and_approve};
use serde_json::Value;

use self::formats::{Format, Patient, Shown, date, population};
use crate::common::runs;
use crate::one_population::contents;
use crate::study_record::{Hospital, plan};

const PLAN: &str = "research-cohort";
const K: usize = 5;

struct Delivery {
    /// By the patient's true number.
    shown: BTreeMap<String, Shown>,
    bands: Vec<Value>,
    stated_risk: Option<f64>,
}

impl Delivery {
    /// The release is named after the number of its patients.
    fn new(hospital: &Hospital, format: Format, patients: &[Patient], plan: Plan) -> Delivery {
        let name = patients.len().to_string();
        let (inputs, out) = (hospital.write(&name, &[]), hospital.path(&name));
        format.write(patients, &inputs[0]);
        let (mut options, crosswalk) = (hospital.options(), out.with_extension("csv"));
        options.crosswalk = Some(crosswalk.clone());
        let (run, stop) = (Run::new(plan, options).unwrap(), AtomicBool::new(false));
        let (request, job) = (run.request(&inputs, Language::En).unwrap(), runs::job(&stop));
        let outcome = deidentify_and_approve(&request, &out, false, &job, &mut |_, _| Ok(()));
        let outcome = outcome.unwrap_or_else(|error| panic!("{format:?}, {name}: {error}"));

        let (mut released, crosswalk) =
            (formats::read(&out), fs::read_to_string(crosswalk).unwrap());
        let shown = BTreeMap::from_iter(formats::rows(&crosswalk).iter().filter_map(|row| {
            Some((row["identifier"].to_owned(), released.remove(row["pseudonym"])?))
        }));
        assert!(released.is_empty() && 50 * shown.len() >= 49 * patients.len(), "{format:?}");
        let dictionary = fs::read(out.join("data-dictionary.json")).unwrap_or_default();
        let dictionary: Value = serde_json::from_slice(&dictionary).unwrap_or_default();
        let bands = dictionary["bands"].as_array().cloned().unwrap_or_default();
        Delivery { shown, bands, stated_risk: outcome.measurement.assumed_risk() }
    }

    /// The published bounds of a released year or age.
    fn band(&self, value: i32) -> RangeInclusive<i32> {
        let number = |text: &Value| text.as_str()?.trim_end_matches('+').parse::<i32>().ok();
        let band = self.bands.iter().find(|band| number(&band["value"]) == Some(value));
        let band = band.unwrap_or_else(|| panic!("{value} has no band"));
        number(&band["low"]).unwrap_or(0)..=number(&band["high"]).unwrap_or(i32::MAX)
    }

    fn assert_true(&self, patient: &Patient) {
        let Some(shown) = self.shown.get(&patient.id) else { return };
        let (first_day, first_age) = shown.visits.first_key_value().unwrap();
        assert_ne!(shown.sex, if patient.is_male { "F" } else { "M" });
        assert!(["", patient.town].contains(&&*shown.town) && shown.postcode.is_empty());
        if let Some(label) = shown.birth {
            let (band, born) = (self.band(label), date(patient.birth).year());
            assert!(band.contains(&born), "{born} is outside {band:?}");
            assert!(label <= date(*first_day).year(), "an event precedes the birth: {shown:?}");
        }
        let Some(label) = *first_age else { return };
        let (band, age) = (self.band(label), patient.months_at(patient.visits[0]) / 12);
        assert!(band.contains(&age), "{age} is outside {band:?}");
        assert!(
            [1, 18].iter().all(|start| band.end() < start || band.start() >= start),
            "{band:?}"
        );
        // Nobody ages into the class of the oldest.
        let highest = label.max(89);
        for (day, later) in &shown.visits {
            let days = day - first_day;
            let expected = [366, 365].map(|year| Some((label + days / year).min(highest)));
            assert!(expected.contains(later), "a later age does not follow: {shown:?}");
        }
    }
}

/// Delivers a growing study, and plays a recipient who keeps all of it.
fn study(format: Format, seed: u64) -> BTreeMap<String, Shown> {
    let (hospital, patients) = (Hospital::new(), population(seed, 143));
    let mut received = BTreeMap::new();
    for count in [120, 123, 143] {
        let delivery = Delivery::new(&hospital, format, &patients[..count], plan(PLAN));
        patients.iter().for_each(|patient| delivery.assert_true(patient));
        for (id, shown) in delivery.shown {
            assert_eq!(*received.entry(id).or_insert(shown.clone()), shown, "{format:?}");
        }

        // Even one who could tell every patient's class finds only one patient in each.
        let mut classes = BTreeMap::new();
        for Shown { sex, birth, town, visits, .. } in received.values() {
            *classes.entry((sex, birth, town, visits.values().next())).or_insert(0) += 1;
        }
        assert!(classes.values().all(|size| *size >= K), "{format:?}: {classes:?}");
        let (found, stated) =
            (classes.len() as f64 / received.len() as f64, delivery.stated_risk.unwrap());
        assert!(found <= stated + 1e-9, "{format:?}, {count}: {found} against {stated}");
    }
    let aged = received
        .values()
        .filter(|it| it.birth.is_some() || it.visits.values().any(Option::is_some));
    assert!(3 * aged.count() > 2 * patients.len(), "{format:?} loses too many ages");
    received
}

fn assert_agreement([table, others @ ..]: [Format; 3], seeds: RangeInclusive<u64>) {
    for seed in seeds {
        let expected = study(table, seed);
        for format in others {
            let shown = study(format, seed);
            assert_eq!(shown.len(), expected.len());
            for (own, of_table) in shown.iter().zip(&expected) {
                assert_eq!(own, of_table, "{format:?}, seed {seed}");
            }
        }
    }
}

#[test]
fn births_are_true_and_agree_in_tables_fhir_and_messages() {
    assert_agreement([Format::Births, Format::Fhir, Format::Hl7], 1..=2);
}

#[test]
fn ages_are_true_and_agree_in_tables_images_and_documents() {
    assert_agreement([Format::Ages, Format::Dicom, Format::Cda], 1..=1);
}

/// Adults of one age and sex, ten in each of these places.
fn neighbours(towns: &[&'static str]) -> Vec<Patient> {
    let mut patients = population(3, 10 * towns.len() as u64);
    let birth = patients[0].visits[0] - 15_000;
    for (patient, town) in patients.iter_mut().zip(towns.iter().cycle()) {
        (patient.is_male, patient.birth, patient.town, patient.postcode) =
            (true, birth, town, "YO1 7HH");
    }
    patients
}

fn needing(variable: &str) -> Plan {
    let needs = Needs::from_toml(&format!("others = 'keep'\n[variables]\n{variable}"));
    plan(PLAN).with_needs(needs.unwrap()).unwrap()
}

#[test]
fn places_keep_the_needed_level_and_an_address_is_no_place() {
    let foreign = ["York", "St Albans", "Bath", "Derby", "Mill Lane"];
    let chinese = ["江苏省南京市鼓楼区", "江苏省南京市玄武区"];
    for format in [Format::Births, Format::Fhir, Format::Hl7] {
        let cases: [(&[_], _, &[_]); 5] = [
            (&foreign, plan(PLAN), &["", "Bath", "Derby", "St Albans", "York"]),
            (&foreign, plan("hipaa-safe-harbor"), &[""]),
            (&chinese, needing("home = 'city'\npostcode = '3 characters'"), &["江苏省南京市YO1"]),
            (&chinese, needing("home = 'county'"), &chinese),
            (&chinese, needing("home = 'province'"), &["江苏省"]),
        ];
        for (towns, plan, expected) in cases {
            let delivery = Delivery::new(&Hospital::new(), format, &neighbours(towns), plan);
            let places =
                BTreeSet::from_iter(delivery.shown.into_values().map(|it| it.town + &it.postcode));
            assert_eq!(places, expected.iter().map(ToString::to_string).collect(), "{format:?}");
        }
    }
}

#[test]
fn fields_that_do_not_count_towards_k_keep_the_limits_of_the_plan() {
    let hospital = Hospital::new();
    let feed = String::from_iter((0..12).map(|at| {
        format!(
            "MSH|^~\\&|HIS||||||ADT^A01|1|P|2.5\rPID|1||P7300{at}||||19700211|F|||^^York^^YO1 7HH\r\
             NK1|1|||^^Ripon^^HG4 1AA||||||Bishop||||||19210304\rROL|1||||||||||^^Ripon^^HG4 1AA\r"
        )
    }));
    let plan = plan(PLAN).with_need(&["postcode".into()]).unwrap();
    hospital.try_release("a", &[("a.hl7", feed)], plan, hospital.options()).unwrap();
    let text = contents(&hospital.path("a"), "hl7").concat();
    let counts =
        ["York^^YO1 7HH", "Ripon", "HG4 ", "Bishop", "|1921"].map(|it| text.matches(it).count());
    assert_eq!(counts, [12, 0, 0, 0, 0]);
    hospital.prove("a");
}
