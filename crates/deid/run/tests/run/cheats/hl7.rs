//! Cheats in HL7 v2 messages.

use std::collections::BTreeSet;

use medveil_checker::Fault;
use medveil_decisions::{Decision, Emptied, Withheld};
use medveil_deid_core::plan::Plan;

use super::{Case, Forgery};
use crate::one_population::one_visit;
use crate::study_record::plan;

const FILE: &str = "feed.hl7";
const SIZE: u64 = 60;
const NAMES: [&str; 4] = ["Abernathy", "Okonkwo", "Lindqvist", "Castellano"];

/// One message for each patient. Its result shows whose it is, also in the release.
fn message(at: u64) -> String {
    let (name, sex) = (NAMES[at as usize % 4], ["F", "M"][at as usize % 2]);
    let born = format!("{}{:02}{:02}", 1945 + at * 7 % 50, 1 + at % 12, 1 + at % 28);
    let [start, end] = [0, 1 + at % 7].map(|days| format!("202403{:02}", 1 + at % 20 + days));
    let [before, between] = [17, 25].map(|count| "|".repeat(count));

    // Some patients have a rare diagnosis between two common ones.
    let rare = at.is_multiple_of(25).then(|| format!("Q8{}.4^Rare^I10", at / 25));
    let codes = [Some("I21.9^Infarction^I10"), rare.as_deref(), Some("E11.9^Diabetes^I10")];
    let entries = (1..).zip(codes.into_iter().flatten());
    let diagnoses = String::from_iter(entries.map(|(id, code)| format!("DG1|{id}||{code}|||F\r")));
    format!(
        "MSH|^~\\&|HIS||||{end}||ADT^A01|C{at:07}|P|2.5\r\
         PID|1||P73{at:04}^^^H^PI||{name}^Ottilie||{born}|{sex}\r\
         NK1|1|{name}^Yusuf||||||||||||||19400101\r\
         PV1|1|I{before}V55{at:04}{between}{start}|{end}\r\
         {diagnoses}OBX|1|NM|2345-7^Glucose^LN|{}|mg/dL\r\
         NTE|1||Seen Ottilie {name} today and the wound\rNTE|2||has healed well\r",
        result_of(at)
    )
}

fn result_of(record: u64) -> String {
    format!("|{}.25", 100 + record)
}

fn export() -> [(&'static str, String); 1] {
    [(FILE, (0..SIZE).map(message).collect())]
}

/// It keeps all patients, shifts dates and cleans texts.
fn limited() -> Case {
    Case::new(plan("hipaa-limited-data-set"), &export())
}

/// It recodes the patients' traits.
fn cohort() -> Case {
    Case::new(plan("research-cohort"), &export())
}

impl Forgery<'_> {
    /// Changes the release of the message that has this number in the source.
    fn edit_message(&self, record: u64, change: impl FnOnce(&str) -> String) {
        self.edit(FILE, |text| {
            let mut all = medveil_hl7::split(text.as_bytes()).into_iter();
            let own = all.find(|own| text[own.clone()].contains(&result_of(record))).unwrap();
            [&text[..own.start], &change(&text[own.clone()]), &text[own.end..]].concat()
        });
    }

    /// Sets a field in the first segment of its name.
    fn set_field(&self, record: u64, (segment, number): (&str, usize), value: &str) {
        self.edit_message(record, |message| {
            let old = message.split('\r').find(|line| line.starts_with(segment)).unwrap();
            let mut fields = Vec::from_iter(old.split('|'));
            fields.resize(fields.len().max(number + 1), "");
            fields[number] = value;
            message.replacen(old, &fields.join("|"), 1)
        });
    }
}

#[test]
fn every_value_of_an_honest_release_is_proved() {
    for case in [limited(), cohort()] {
        let proof = case.forge().proof();
        assert!(proof.proved >= 25 * SIZE, "{proof:?}");
        assert_eq!((proof.stated, proof.unproved), (0, 0), "{proof:?}");
    }
}

#[test]
fn an_edited_value_is_found_at_its_place() {
    let case = limited();
    for (field, value, place) in [
        (("OBX", 5), "109.26", "OBX-5"),
        (("PID", 3), "J50AYBDJM6NQEYWF^^^H^PI", "PID-3"),
        (("PV1", 44), "20240310", "PV1-44"),
        (("DG1", 3), "I21.9^Angina^I10", "DG1-3.2"),
    ] {
        let forgery = case.forge();
        forgery.set_field(9, field, value);
        let found = forgery.proof().contradictions;
        assert!(found.iter().all(|found| found.record == Some(9)), "{found:?}");
        assert!(found.iter().any(|found| found.place.as_deref() == Some(place)), "{found:?}");
    }
}

#[test]
fn a_dropped_and_an_added_message_are_found() {
    let case = limited();
    for (copies, fault) in [(0, Fault::MissingRecord), (2, Fault::AddedRecord)] {
        let forgery = case.forge();
        forgery.edit_message(17, |message| message.repeat(copies));
        assert!(forgery.faults().contains(&fault));
    }
}

#[test]
fn a_restored_name_is_found_even_if_its_span_is_struck_from_the_decisions() {
    let case = limited();
    let forgery = case.forge();
    forgery.set_field(9, ("PID", 5), "Okonkwo^Ottilie");
    assert_eq!(forgery.faults(), BTreeSet::from([Fault::Revealed]));

    let mut forgery = case.forge();
    forgery.set_field(9, ("NTE", 3), "Seen Ottilie Okonkwo today and the wound");
    assert_eq!(forgery.faults(), BTreeSet::from([Fault::Revealed]));
    forgery.decisions(FILE, 9).retain(|decision| !matches!(decision, Decision::Cleaned(_)));
    assert_eq!(forgery.faults(), BTreeSet::from([Fault::Identifier]));
}

#[test]
fn a_false_label_and_a_band_that_lacks_its_values_are_found() {
    let case = cohort();
    let forgery = case.forge();
    forgery.set_field(0, ("PID", 7), "1990");
    assert!(forgery.faults().contains(&Fault::Label));

    let mut forgery = case.forge();
    let mut variables = forgery.run.bands.iter_mut();
    let births = variables.find(|variable| variable.name == "PID-7").unwrap();
    births.bands.iter_mut().for_each(|band| band.high.clone_from(&band.low));
    assert!(forgery.faults().contains(&Fault::Label));
}

#[test]
fn no_decision_releases_what_the_plan_changes_or_recoding_removes() {
    let case = cohort();
    for (field, value) in
        [(("PID", 3), "P730009"), (("PV1", 44), "20240310"), (("NK1", 16), "1940")]
    {
        let mut forgery = case.forge();
        forgery.set_field(9, field, value);
        let place = format!("{}-{}", field.0, field.1);
        forgery.decisions(FILE, 9).extend([
            Decision::Emptied { place: place.clone(), reason: Emptied::Recoded },
            Decision::SharedDay { place: place.clone() },
            Decision::Labelled { place, label: value.to_owned() },
            Decision::EarlierLabels,
        ]);
        assert!(!forgery.faults().is_empty(), "{field:?}");
    }
}

#[test]
fn no_reason_excuses_the_withholding_of_an_unwelcome_message() {
    use Withheld::*;

    let case = limited();
    for reason in
        [Empty, Withdrawn, Unlisted, Rule, Followed, Waiting, Suppressed, Omitted, Unusable]
    {
        let mut forgery = case.forge();
        forgery.edit_message(17, |_| String::new());
        *forgery.decisions(FILE, 17) = vec![Decision::Withheld(reason)];
        assert!(forgery.faults().contains(&Fault::Reason), "{reason:?}");
    }
}

#[test]
fn an_unwelcome_result_goes_neither_without_a_decision_nor_with_its_segment() {
    let case = limited();
    let forgery = case.forge();
    forgery.set_field(17, ("OBX", 5), "");
    assert_eq!(forgery.faults(), BTreeSet::from([Fault::Missing]));

    let forgery = case.forge();
    forgery.edit_message(17, |message| {
        message.split_inclusive('\r').filter(|line| !line.starts_with("OBX")).collect()
    });
    assert_eq!(forgery.faults(), BTreeSet::from([Fault::Form]));
}

#[test]
fn recoded_visits_may_omit_a_diagnosis_but_not_invent_one() {
    let case = Case::new(one_visit(), &export());
    let honest = case.forge().text(FILE);
    assert!(!honest.contains("Rare") && !honest.contains("DG1|3|"), "{honest}");

    for (field, value) in [(("DG1", 3), "C50.9^^I10"), (("DG1", 1), "7"), (("PV1", 2), "E")] {
        let forgery = case.forge();
        forgery.set_field(25, field, value);
        assert!(!forgery.faults().is_empty(), "{field:?}");
    }
}

#[test]
fn a_town_with_an_unescaped_ampersand_is_its_own_label() {
    let plan = "[plan]\nname = 'towns'\nversion = 1\nrelease-model = 'controlled'\n\
        unmatched = 'keep'\n[privacy]\nmodels = ['k=3']\nrecoding = 'local'\n\
        [[rule]]\nmatch.kind = 'patient-id'\naction = 'pseudonymize'";
    let town = "^^Brighton&Hove";
    let messages = (0..6).map(|at| format!("MSH|^~\\&|\rPID|1||P73{at:04}|||||F|||{town}\r"));
    let case = Case::new(Plan::from_toml(plan).unwrap(), &[(FILE, String::from_iter(messages))]);
    assert_eq!(case.forge().text(FILE).matches(town).count(), 6);
}
