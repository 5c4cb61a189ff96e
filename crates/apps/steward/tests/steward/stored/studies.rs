//! The archives of `studies.sh`. Each study delivers February, as its own program did too.

use super::archive::unpack;
use super::assert_verifies;
use super::delivery::{DATES, Delivery, LABELS, PSEUDONYMS};
use crate::{Home, Said, names};

#[test]
fn studies_of_0_4_go_on_under_the_limited_data_set() {
    continue_studies("f0dc6228", "hipaa-limited-data-set");
}

#[test]
fn studies_of_0_4_go_on_under_the_controlled_plan() {
    continue_studies("f0dc6228", "gbt-37964-controlled");
}

#[test]
fn studies_of_0_4_go_on_under_the_cohort_plan() {
    continue_studies("f0dc6228", "research-cohort");
}

#[test]
fn studies_of_0_4_go_on_under_own_and_image_plans() {
    for name in ["-own", "-noise", "dicom-basic", "imaging-research"] {
        continue_studies("f0dc6228", name);
    }
}

#[test]
fn a_patient_who_withdrew_from_a_stored_study_stays_out() {
    let home = Home::new();
    unpack(&home, "steward", "studies-f0dc6228.tar.xz");
    let study = Study { home: &home, name: "withdrawal" };
    let deletions = "deliveries --key withdrawal/key --study heart --deletions 2";
    let listed = home.ok(&Vec::from_iter(deletions.split(' '))).stdout;
    assert_eq!(listed, home.text("withdrawal/deletions.csv"));

    // December's export still has the patient.
    let said = study.deliver("december");
    assert!(said.code != Some(0) && said.stderr.contains("withdraw"), "{}", said.all());
    assert!(!home.path("withdrawal/next").exists());

    study.assert_goes_on();
    let withdrawn = listed.lines().nth(1).unwrap();
    assert!(!study.delivery("next").patients().contains(withdrawn));
}

/// Continues those studies of an archive whose names have this part.
fn continue_studies(commit: &str, part: &str) {
    let home = Home::new();
    unpack(&home, "steward", &format!("studies-{commit}.tar.xz"));
    let mut studies = names(&home.path(""));
    studies.retain(|name| name.contains(part) && home.path(name).join("options").exists());
    assert!(!studies.is_empty(), "{commit} has no study `{part}`");
    for name in &studies {
        Study { home: &home, name }.assert_goes_on();
    }
}

/// A study's folder.
struct Study<'a> {
    home: &'a Home,
    name: &'a str,
}

impl Study<'_> {
    fn assert_goes_on(&self) {
        let raw = self.file("exports/january");
        assert_verifies(self.home, &self.file("first"), &raw, &self.file("key"));
        let said = self.deliver("february");
        assert_eq!(said.code, Some(0), "{}: {}", self.name, said.all());

        let [first, second, next] = ["first", "second", "next"].map(|out| self.delivery(out));
        next.assert_keeps(&second, PSEUDONYMS);
        if self.recodes_stays() {
            self.assert_same_shifts(&next, &second);
        } else {
            // One study has noise on the glucose, which must not be drawn anew.
            next.assert_keeps(&second, &[DATES, &["glucose"]].concat());
        }
        if self.has_frozen_labels() {
            next.assert_keeps(&first.of_patients(&second.patients()), LABELS);
        }
    }

    /// Runs the steward's usual command on an export, into the folder `next`.
    fn deliver(&self, export: &str) -> Said {
        let options = self.home.text(&self.file("options"));
        let has_record = self.home.path(&self.file("key.studies")).exists();
        let earlier = if has_record { "" } else { "--earlier first" };
        let line =
            format!("deid exports/{export} --out next --key key --study heart {earlier} {options}");
        let mut command = self.home.command(&Vec::from_iter(line.split_whitespace()));
        Said::from(command.current_dir(self.home.path(self.name)).output().unwrap())
    }

    fn assert_same_shifts(&self, next: &Delivery, second: &Delivery) {
        let earlier = second.first_admissions();
        let mut dates = next.first_admissions();
        dates.retain(|patient, _| earlier.contains_key(patient));
        assert!(dates.len() >= 20, "{}: only {} patients have dates", self.name, dates.len());
        for (patient, date) in dates {
            assert_eq!(date, earlier[patient], "{}: the shift of {patient}", self.name);
        }
    }

    fn recodes_stays(&self) -> bool {
        self.name.contains("gbt-37964-controlled")
    }

    fn has_frozen_labels(&self) -> bool {
        self.home.text(&self.file("options")).contains("research-cohort")
            && !self.name.ends_with("@4")
    }

    fn delivery(&self, folder: &str) -> Delivery {
        Delivery::read(&self.home.path(&self.file(folder)))
    }

    fn file(&self, name: &str) -> String {
        format!("{}/{name}", self.name)
    }
}
