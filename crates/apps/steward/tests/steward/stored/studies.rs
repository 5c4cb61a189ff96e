//! The archives of `studies.sh`. Each study delivers February, as its own program did too.

use std::process::{Command, Stdio};

use super::archive::unpack;
use super::assert_verifies;
use super::delivery::{DATES, Delivery, LABELS, PSEUDONYMS};
use crate::{Home, Said, names};

#[test]
fn studies_of_0_4_go_on_under_the_limited_data_set() {
    continue_studies("f0dc6228", &["hipaa-limited-data-set"]);
}

#[test]
fn studies_of_0_4_go_on_under_the_controlled_plan() {
    continue_studies("f0dc6228", &["tables-gbt-37964-controlled"]);
}

#[test]
fn studies_of_0_4_go_on_under_the_cohort_plan() {
    continue_studies("f0dc6228", &["research-cohort"]);
}

#[test]
fn studies_of_0_4_go_on_under_own_and_image_plans() {
    continue_studies("f0dc6228", &["-own", "-noise", "dicom-basic", "imaging-research"]);
}

#[test]
fn the_account_begins_with_the_deliveries_of_a_stored_study() {
    let home = stored("f0dc6228");
    let said = home.ok(&["recipients", "--key", "withdrawal/key", "--json"]).json();
    let [account] = &said["recipients"].as_array().unwrap()[..] else { panic!("{said}") };
    assert_eq!(account["has"][0]["release"]["number"], 1);
}

#[test]
fn studies_of_p3_go_on() {
    continue_studies("65757388", &["hipaa", "gbt", "cohort", "-own", "-noise", "dicom", "imaging"]);
}

#[test]
fn studies_of_p2_go_on() {
    continue_studies("ae24e147", &["hipaa", "gbt", "cohort", "-own", "-noise", "dicom", "imaging"]);
}

#[test]
fn studies_of_p1_go_on_from_their_last_release() {
    continue_studies("52e9655f", &["hipaa", "-own", "-noise", "dicom-basic", "imaging-research"]);
}

#[test]
fn studies_of_0_2_go_on_from_their_last_release() {
    continue_studies("1e283d49", &["hipaa", "-own", "-noise", "dicom-basic"]);
}

#[test]
fn studies_of_0_1_go_on_from_their_last_release() {
    continue_studies("ac77c8d", &["hipaa", "-own", "-noise"]);
}

#[test]
fn a_study_of_p2_needs_its_last_release_for_its_labels() {
    let home = stored("ae24e147");
    let study = Study { home: &home, name: "tables-research-cohort@4" };
    std::fs::create_dir(home.path("sent")).unwrap();
    std::fs::rename(home.path(&study.file("first")), home.path("sent/first")).unwrap();
    let said = study.deliver("february");
    assert!(said.code != Some(0) && said.stderr.contains("--earlier"), "{}", said.all());

    home.write(&study.file("options"), "--plan research-cohort --earlier ../sent/first");
    study.deliver_february();
    std::fs::rename(home.path("sent/first"), home.path(&study.file("first"))).unwrap();
    study.assert_joins();
}

/// These plans label each delivery anew, which their own programs did not measure.
#[test]
fn a_study_without_a_record_is_refused_if_its_deliveries_together_break_k() {
    for (commit, name) in [
        ("52e9655f", "tables-gbt-37964-controlled@3"),
        ("1e283d49", "visits-gbt-37964-controlled@2"),
        ("ac77c8d", "visits-gbt-37964-controlled@1"),
    ] {
        let home = stored(commit);
        let said = Study { home: &home, name }.deliver("february");
        assert!(said.code == Some(1) && said.stderr.contains("together with"), "{}", said.all());
    }
}

#[test]
fn a_patient_who_withdrew_from_a_stored_study_stays_out() {
    let home = stored("f0dc6228");
    let study = Study { home: &home, name: "withdrawal" };
    let listed = study.ok("deliveries --key key --study heart --deletions 2").stdout;
    assert_eq!(listed, home.text("withdrawal/deletions.csv"));

    // December's export still has the patient.
    let (said, withdrawn) = (study.deliver("december"), listed.lines().nth(1).unwrap());
    assert!(said.code == Some(0) && said.stderr.contains("in force: 1"), "{}", said.all());
    assert!(!study.delivery("next").patients().contains(withdrawn));
    std::fs::remove_dir_all(home.path("withdrawal/next")).unwrap();

    study.assert_goes_on();
    assert!(!study.delivery("next").patients().contains(withdrawn));
}

/// Such a plan only estimated its risk. With its own k, the measured one is above its limit.
#[test]
fn a_study_that_recoded_globally_meets_its_limit_with_larger_classes() {
    let home = stored("f0dc6228");
    let study = Study { home: &home, name: "visits-gbt-37964-controlled@2" };
    study.assert_goes_on();
    let receipt = home.text(&study.file("next/receipt.json"));
    assert!(receipt.contains("\"k=20\""), "{receipt}");
    study.ok("verify next/receipt.json --raw exports/february --key key");
}

#[test]
fn only_a_study_of_version_5_takes_its_exports_for_complete() {
    let home = stored("f0dc6228");
    for (name, missing) in [("tables-research-cohort@5", 1), ("tables-research-cohort@6", 0)] {
        let study = Study { home: &home, name };
        if missing == 0 {
            let asked = Said::from(study.deid_with("february", "").output().unwrap());
            assert!(asked.stderr.contains("state `--exports complete`"), "{}", asked.all());
        }
        study.deliver_february();
        let list = study.ok("deliveries --key key --study heart --deletions 2").stdout;
        let listed = Vec::from_iter(list.lines().skip(1));
        let [first, next] = ["first", "next"].map(|out| study.delivery(out));
        let gone = Vec::from_iter(&first.patients() - &next.patients());
        assert_eq!((gone.len(), &listed[..]), (1, &gone[..missing]), "{name}");
    }
}

#[test]
fn a_run_that_is_killed_while_it_migrates_a_record_loses_nothing() {
    for changes in 1..=3 {
        let home = stored("f0dc6228");
        for name in ["keys-own", "tables-research-cohort@4"] {
            let study = Study { home: &home, name };
            study.kill_delivery_after(changes);
            if !home.path(&study.file("next")).exists() {
                study.deliver_february();
            }
            study.assert_joins();
            let listed = study.ok("deliveries --key key --study heart --json").json();
            let deliveries = listed["studies"][0]["deliveries"].as_array().unwrap();
            assert_eq!(deliveries.len(), 2, "{name}: {listed}");
        }
    }
}

fn stored(commit: &str) -> Home {
    let home = Home::new();
    unpack(&home, "steward", &format!("studies-{commit}.tar.xz"));
    home
}

/// Continues those studies of an archive whose names have one of these parts.
fn continue_studies(commit: &str, parts: &[&str]) {
    let home = stored(commit);
    let mut studies = names(&home.path(""));
    studies.retain(|name| home.path(name).join("options").exists());
    for part in parts {
        assert!(studies.iter().any(|name| name.contains(part)), "{commit} has no `{part}`");
    }
    studies.retain(|name| parts.iter().any(|part| name.contains(part)));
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
        self.deliver_february();
        self.assert_joins();
    }

    /// Compares `next` with what the recipient has, and with what the earlier program delivered.
    fn assert_joins(&self) {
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

    fn deliver_february(&self) {
        let said = self.deliver("february");
        assert_eq!(said.code, Some(0), "{}: {}", self.name, said.all());
    }

    fn deliver(&self, export: &str) -> Said {
        Said::from(self.deid(export).output().unwrap())
    }

    /// Kills February's run once the files of the record have changed so many times.
    fn kill_delivery_after(&self, changes: usize) {
        let mut states = vec![self.record_files()];
        let mut command = self.deid("february");
        let mut run = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        while states.len() <= changes && run.try_wait().unwrap().is_none() {
            states.push(self.record_files());
            states.dedup();
            std::thread::yield_now();
        }
        run.kill().unwrap();
        run.wait().unwrap();
    }

    /// Their names and sizes. A file may vanish while it is listed.
    fn record_files(&self) -> Vec<(String, Option<u64>)> {
        let folder = self.home.path(&self.file("key.studies"));
        let mut files = Vec::new();
        for name in names(&folder) {
            let size = folder.join(&name).metadata().ok().map(|file| file.len());
            files.push((name, size));
        }
        files
    }

    /// February lacks a patient, so the steward states what the earlier programs assumed.
    fn deid(&self, export: &str) -> Command {
        let is_stated = self.name.ends_with("@5") || self.name == "withdrawal";
        let exports = if is_stated { "" } else { "--exports increments" };
        self.deid_with(export, exports)
    }

    /// The steward's usual command, from an export into the folder `next`.
    fn deid_with(&self, export: &str, exports: &str) -> Command {
        let options = self.home.text(&self.file("options"));
        let has_record = self.home.path(&self.file("key.studies")).exists();
        let earlier = if has_record { "" } else { "--earlier first" };
        let study = format!("--key key --study heart {exports}");
        self.command(&format!("deid exports/{export} --out next {study} {earlier} {options}"))
    }

    fn command(&self, line: &str) -> Command {
        let mut command = self.home.command(&Vec::from_iter(line.split_whitespace()));
        command.current_dir(self.home.path(self.name));
        command
    }

    #[track_caller]
    fn ok(&self, line: &str) -> Said {
        let said = Said::from(self.command(line).output().unwrap());
        assert_eq!(said.code, Some(0), "{}: {line}: {}", self.name, said.all());
        said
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

    /// Version 4 froze none, so such a study adopts those of `first`.
    fn has_frozen_labels(&self) -> bool {
        self.home.text(&self.file("options")).contains("research-cohort")
    }

    fn delivery(&self, folder: &str) -> Delivery {
        Delivery::read(&self.home.path(&self.file(folder)))
    }

    fn file(&self, name: &str) -> String {
        format!("{}/{name}", self.name)
    }
}
