//! A release is judged with all that its recipient has.

use std::collections::BTreeMap;
use std::ops::Range;

use serde_json::Value;

use crate::home::{Home, Said};

const RIVER: &str = "River University";
const BASIC: [&str; 2] = ["sex", "birth_date"];

/// A clinic with a confirmed export. Each patient's glucose is unique, so it joins all releases.
struct Clinic(Home);

impl Clinic {
    fn new() -> Clinic {
        let clinic = Clinic(Home::new());
        clinic.export(0..400);
        clinic.0.confirm(&["patients.csv"], "d.toml");
        clinic
    }

    fn export(&self, patients: impl Iterator<Item = usize>) {
        let row = |n: usize| {
            let (sex, year) = (["F", "M"][n * 7 % 11 % 2], 1950 + n * 13 % 31);
            let marital = ["married", "single", "widowed", "divorced"][n * n % 7 % 4];
            format!(
                "P{},{sex},{year}-03-{:02},{marital},{:.2}\n",
                7100 + n,
                1 + n % 28,
                4.0 + n as f64 / 100.0
            )
        };
        let rows = String::from_iter(patients.map(row));
        self.0.write(
            "patients.csv",
            format!("patient_id,sex,birth_date,marital_status,glucose\n{rows}"),
        );
    }

    fn deliver(
        &self,
        (study, out): (&str, &str),
        recipient: &str,
        traits: &[&str],
        more: &[&str],
    ) -> Said {
        let needs = traits.iter().chain(&["glucose"]).map(|name| format!("{name} = 'default'\n"));
        let file = format!("{out}.toml");
        self.0.write(&file, format!("[variables]\n{}", String::from_iter(needs)));
        let run = ["deid", "patients.csv", "--schema", "d.toml", "--needs", &file, "--out", out];
        let terms = ["--study", study, "--recipient-name", recipient, "--exports", "complete"];
        let key: &[&str] = if more.contains(&"--key") { &[] } else { &["--key", "k.key"] };
        self.0.run(&[&run[..], &terms, key, more].concat())
    }

    /// Delivers sex and birth to the university.
    fn basic(&self, study: &str, out: &str) -> Said {
        self.deliver((study, out), RIVER, &BASIC, &[])
    }

    fn labels(&self, out: &str) -> BTreeMap<String, [String; 2]> {
        let column = |name| self.0.column(&format!("{out}/patients.csv"), name).into_iter();
        column("glucose").zip(column("sex").zip(column("birth_date")).map(Into::into)).collect()
    }

    fn state(&self, statement: &[&str]) {
        self.0.ok(&[&["recipients", "--key", "k.key", "--by", "Lin"], statement].concat());
    }

    fn accounts(&self) -> Value {
        self.0.ok(&["recipients", "--key", "k.key", "--json"]).json()
    }
}

#[track_caller]
fn is_delivered(said: Said) -> Said {
    assert_eq!(said.code, Some(0), "{}", said.all());
    said
}

#[track_caller]
fn is_stopped(said: Said, cause: &str) {
    let text = Vec::from_iter(said.stderr.split_whitespace()).join(" ");
    assert!(said.code != Some(0) && text.contains(cause), "{}", said.all());
}

fn agree(one: &BTreeMap<String, [String; 2]>, other: &BTreeMap<String, [String; 2]>) -> usize {
    let shared = one.iter().filter_map(|(patient, labels)| Some((labels, other.get(patient)?)));
    shared.inspect(|(one, other)| assert_eq!(one, other)).count()
}

#[test]
fn the_studies_of_one_recipient_continue_each_others_labels() {
    let clinic = Clinic::new();
    is_delivered(clinic.basic("heart", "h1"));
    clinic.export(10..480);
    is_delivered(clinic.basic("lung", "l1"));
    assert_eq!(agree(&clinic.labels("h1"), &clinic.labels("l1")), 390);
    clinic.0.ok(&["verify", "l1/receipt.json", "--raw", "patients.csv", "--key", "k.key"]);
    let pseudonyms = |out: &str| clinic.0.column(&format!("{out}/patients.csv"), "patient_id");
    assert!(!pseudonyms("h1").contains(&pseudonyms("l1")[0]));

    // The first study meets these newcomers after the second has labelled them.
    clinic.export(10..540);
    is_delivered(clinic.basic("heart", "h2"));
    assert!(agree(&clinic.labels("h2"), &clinic.labels("l1")) > 450);
    clinic.0.ok(&["verify", "h2/receipt.json", "--raw", "patients.csv", "--key", "k.key"]);

    let account = &clinic.accounts()["recipients"][0];
    assert!(
        account["has"].as_array().unwrap().len() == 3 && account["risk"].as_f64().unwrap() <= 0.2
    );
}

#[test]
fn a_few_newcomers_to_a_second_study_join_the_groups_of_the_first_or_wait() {
    let clinic = Clinic::new();
    is_delivered(clinic.basic("heart", "h1"));
    clinic.export(0..402);
    let newcomer = "P9000,F,2001-03-01,single,9.99\n";
    clinic.0.write("patients.csv", clinic.0.text("patients.csv") + newcomer);
    is_delivered(clinic.basic("lung", "l1"));
    let (before, after) = (clinic.labels("h1"), clinic.labels("l1"));
    assert!(!after.contains_key("9.99") && agree(&before, &after) == 400);
    assert!(after.values().all(|labels| before.values().any(|known| known == labels)));
    clinic.0.ok(&["verify", "l1/receipt.json", "--raw", "patients.csv", "--key", "k.key"]);
}

#[test]
fn a_second_study_whose_needs_the_labels_cannot_meet_stops_with_ways_out_that_work() {
    let clinic = Clinic::new();
    is_delivered(clinic.basic("heart", "h1"));
    let family = |out, recipient| clinic.deliver((out, out), recipient, &["marital_status"], &[]);
    is_stopped(family("family", RIVER), "in the study `heart`");
    assert!(!clinic.0.path("family").exists());

    is_delivered(family("other", "Harbour College"));
    clinic.state(&["--destroyed", "heart"]);
    is_delivered(family("family", RIVER));
}

#[test]
fn a_cohort_that_cuts_across_earlier_groups_stops_and_other_patients_do_not() {
    let clinic = Clinic::new();
    is_delivered(clinic.basic("heart", "h1"));
    clinic.export((0..400).step_by(3));
    is_stopped(clinic.basic("third", "t1"), "in classes below 5");
    clinic.export(400..700);
    is_delivered(clinic.basic("others", "o1"));
}

#[test]
fn a_running_study_holds_back_newcomers_whom_another_study_has_labelled() {
    let clinic = Clinic::new();
    let deliver = |study: &str, out: &str, patients: Range<usize>| {
        clinic.export(patients);
        is_delivered(clinic.basic(study, out))
    };
    deliver("heart", "h1", 0..300);
    deliver("lung", "l1", 300..600);
    clinic.export(0..380);
    is_stopped(clinic.basic("heart", "h2"), "80 new patients would have to wait");
    let said = deliver("heart", "h2", 0..303);
    assert!(clinic.labels("h2").len() == 300 && said.stderr.contains("(lung)"), "{}", said.all());

    clinic.state(&["--move", "lung", "Harbour College"]);
    deliver("heart", "h3", 0..380);
    assert!(clinic.labels("h3").len() > 360);
}

#[test]
fn a_plan_that_cannot_keep_labels_gives_no_second_view_of_the_same_patients() {
    let clinic = Clinic::new();
    is_delivered(clinic.basic("heart", "h1"));
    let exact =
        clinic.deliver(("exact", "e1"), RIVER, &BASIC, &["--plan", "hipaa-limited-data-set"]);
    is_stopped(exact, "cannot give them the same labels");
}

#[test]
fn a_plan_that_recodes_afresh_delivers_again_only_when_the_last_delivery_is_destroyed() {
    let clinic = Clinic::new();
    let deliver =
        |out| clinic.deliver(("heart", out), RIVER, &BASIC, &["--plan", "gbt-37964-controlled"]);
    is_delivered(deliver("h1"));
    clinic.export(0..460);
    is_stopped(deliver("h2"), "together they could break k");
    clinic.state(&["--destroyed", "heart"]);
    is_delivered(deliver("h2"));
}

#[test]
fn a_name_in_another_spelling_opens_no_second_account() {
    let clinic = Clinic::new();
    is_delivered(clinic.basic("heart", "h1"));
    let family = |name| clinic.deliver(("family", "f1"), name, &["marital_status"], &[]);
    is_stopped(family("RIVER  university."), "in the study `heart`");
    is_stopped(family("River Univ."), "--same");
    clinic.state(&["--same", RIVER, "River Univ."]);
    is_stopped(family("River Univ."), "in the study `heart`");

    is_stopped(family("River University Press"), "--different");
    clinic.state(&["--different", RIVER, "River University Press"]);
    is_delivered(family("River University Press"));
}

#[test]
fn two_recipients_share_pseudonyms_only_if_a_person_says_that_they_are_one() {
    let clinic = Clinic::new();
    is_delivered(clinic.basic("heart", "h1"));
    let renamed = || clinic.deliver(("heart", "h2"), "Delta Institute", &BASIC, &[]);
    is_stopped(renamed(), "the same pseudonyms");
    clinic.state(&["--same", RIVER, "Delta Institute"]);
    is_delivered(renamed());
    assert_eq!(clinic.accounts()["recipients"].as_array().unwrap().len(), 1);
}

#[test]
fn a_key_without_its_folder_discloses_nothing_until_its_deliveries_are_named() {
    let clinic = Clinic::new();
    is_delivered(clinic.basic("heart", "h1"));
    clinic.0.copy("k.key", "copy.key");
    clinic.export(0..460);
    let with_copy = |study, more: &[&str]| {
        clinic.deliver((study, "next"), RIVER, &BASIC, &[&["--key", "copy.key"], more].concat())
    };
    is_stopped(with_copy("heart", &[]), "is lost or outdated");
    is_stopped(with_copy("lung", &[]), "was not copied with the key");
    is_delivered(with_copy("heart", &["--earlier", "h1"]));
    assert_eq!(agree(&clinic.labels("h1"), &clinic.labels("next")), 400);
}

#[test]
fn an_old_backup_is_noticed_with_or_without_its_key() {
    let clinic = Clinic::new();
    is_delivered(clinic.basic("heart", "h1"));
    for name in ["k.key", "k.key.studies"] {
        clinic.0.copy(name, &format!("backup-{name}"));
    }
    clinic.export(0..460);
    is_delivered(clinic.basic("heart", "h2"));
    std::fs::remove_dir_all(clinic.0.path("h2")).unwrap();
    clinic.export(0..520);

    for name in ["k.key.studies", "k.key"] {
        clinic.0.copy(&format!("backup-{name}"), name);
        is_stopped(clinic.basic("heart", "h3"), "lacks 1 of the releases");
    }
    clinic.state(&["--accept-loss"]);
    is_delivered(clinic.basic("heart", "h3"));
    assert_eq!(clinic.accounts()["statements"][0]["by"], "Lin");
}

#[test]
fn the_lost_record_of_one_study_stops_its_recipient_and_nobody_else() {
    let clinic = Clinic::new();
    is_delivered(clinic.basic("heart", "h1"));
    std::fs::remove_dir_all(clinic.0.path("h1")).unwrap();
    let records = crate::home::names(&clinic.0.path("k.key.studies"));
    let record = records.iter().find(|name| name.ends_with(".json")).unwrap();
    std::fs::remove_file(clinic.0.path("k.key.studies").join(record)).unwrap();
    is_stopped(clinic.basic("heart", "h2"), "it lacks delivery 1");
    is_stopped(clinic.basic("lung", "l1"), "`heart`, whose record is lost");
    is_delivered(clinic.deliver(("skin", "s1"), "Harbour College", &BASIC, &[]));
}

#[test]
fn of_two_studies_that_begin_at_once_the_later_follows_the_earlier() {
    let clinic = Clinic::new();
    let codes = std::thread::scope(|scope| {
        let heart = scope.spawn(|| clinic.basic("heart", "h1"));
        let family = clinic.deliver(("family", "f1"), RIVER, &["marital_status"], &[]);
        [heart.join().unwrap().code, family.code]
    });
    let account = &clinic.accounts()["recipients"][0];
    let delivered = codes.iter().filter(|code| **code == Some(0)).count();
    assert_eq!(account["has"].as_array().unwrap().len(), delivered);
    if delivered == 2 {
        let marital = clinic.0.column("f1/patients.csv", "marital_status");
        let mut classes = BTreeMap::<_, usize>::new();
        let labels = clinic.labels("h1");
        for (patient, status) in clinic.0.column("f1/patients.csv", "glucose").iter().zip(marital) {
            *classes.entry((labels[patient].clone(), status)).or_default() += 1;
        }
        assert!(classes.values().all(|size| *size >= 5), "{classes:?}");
    }
}

#[test]
fn the_page_lists_who_has_what_and_keeps_names_as_text() {
    let clinic = Clinic::new();
    is_delivered(clinic.deliver(("heart", "h1"), "<b>River</b>", &BASIC, &[]));
    clinic.0.ok(&["recipients", "--key", "k.key", "--out", "page.html"]);
    let page = clinic.0.text("page.html");
    assert!(
        page.contains("&lt;b&gt;River") && !page.contains("<b>River") && !page.contains("P7100")
    );
    assert!(page.contains("heart, delivery 1: 400 patients") && page.contains("it finds up to"));
}

#[test]
fn a_backup_is_noticed_in_another_place_too() {
    let clinic = Clinic::new();
    is_delivered(clinic.deliver(("skin", "s1"), "Harbour College", &BASIC, &[]));
    for name in ["k.key", "k.key.studies"] {
        clinic.0.copy(name, &format!("backup-{name}"));
    }
    is_delivered(clinic.basic("heart", "h1"));
    let restored = clinic.deliver(("lung", "l1"), RIVER, &BASIC, &["--key", "backup-k.key"]);
    is_stopped(restored, "lacks 1 of the releases");
}

#[test]
fn a_recipient_keeps_all_patients_that_it_got_without_a_study_name() {
    let clinic = Clinic::new();
    for (patients, out) in [(0..200, "a"), (200..400, "b")] {
        clinic.export(patients);
        let terms = ["--schema", "d.toml", "--key", "k.key", "--recipient-name", RIVER];
        clinic.0.ok(&[&["deid", "patients.csv", "--out", out], &terms[..]].concat());
    }
    clinic.export((0..200).step_by(3));
    is_stopped(clinic.basic("heart", "h1"), "in classes below 5");
}

#[test]
fn a_second_study_stops_if_the_labels_miss_its_needs_and_passes_without_any() {
    let clinic = Clinic::new();
    // So few patients cannot keep their years of birth.
    clinic.export(0..150);
    is_delivered(clinic.basic("heart", "h1"));
    for (need, cause) in [("1 year", "`heart`"), ("10 years", "another precision")] {
        clinic.0.write("n.toml", format!("[variables]\nbirth_date = '{need}'\nsex = 'default'"));
        let terms = ["--schema", "d.toml", "--key", "k.key", "--recipient-name", RIVER];
        let run = ["deid", "patients.csv", "--needs", "n.toml", "--study", "lung", "--out", "l1"];
        is_stopped(clinic.0.run(&[&run[..], &terms].concat()), cause);
    }
    is_delivered(clinic.deliver(("results", "r1"), RIVER, &[], &[]));
}

#[test]
fn studies_that_a_statement_brings_together_have_no_combined_risk() {
    let clinic = Clinic::new();
    is_delivered(clinic.basic("heart", "h1"));
    is_delivered(clinic.deliver(("skin", "s1"), "Harbour College", &BASIC, &[]));
    assert!(clinic.accounts()["recipients"][1]["risk"].is_number());
    clinic.state(&["--same", RIVER, "Harbour College"]);
    assert!(clinic.accounts()["recipients"][0]["risk"].is_null());
}

#[test]
fn a_recipient_needs_a_name_and_a_key() {
    let clinic = Clinic::new();
    is_stopped(clinic.deliver(("heart", "h1"), "", &BASIC, &[]), "is empty");
    is_stopped(clinic.0.run(&["deid", "patients.csv", "--recipient-name", RIVER]), "needs --key");
}
