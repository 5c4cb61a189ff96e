//! A stored consortium opens whole, and its projects go on.

use serde_json::Value;

use super::consortium::{Consortium, TIMEOUT};
use super::delivery::{DATES, LABELS, PSEUDONYMS};
use crate::names;
use crate::network::wait_for;

/// Of the 150 patients, one objected, one signed nothing, and one withdrew.
const CONSENTING: usize = 147;

#[test]
fn a_consortium_of_0_4_opens_whole() {
    let consortium = Consortium::start("f0dc6228");
    assert_opens_whole(&consortium);
    consortium.ok("institute", "script verify results --genesis network/genesis.toml");
}

#[test]
fn projects_of_0_4_go_on_with_new_patients() {
    let consortium = Consortium::start("f0dc6228");
    assert_delivers_february(&consortium, &["current", "limited", "own"]);

    // It has the patients of `current` under other labels, which would single out the newcomers.
    let version = consortium.stored_version();
    consortium.ok("institute", "project order hospital-1/fifth");
    consortium.fetch("fifth", version + 1);
    let home = &consortium.network.home;
    assert!(home.text("next/fifth/delivery.toml").contains("custodian.other_project"));
    std::fs::remove_dir_all(home.path("next/fifth")).unwrap();

    let release = consortium.release("current");
    let request = &consortium.get(&format!("releases/{release}"))["value"]["request"];
    consortium.ok("institute", &format!("request cancel {}", request.as_str().unwrap()));
    consortium.eventually("institute", &format!("destruction attest release/{release}"));
    consortium.ok("institute", "project order hospital-1/fifth");
    assert_has_february(&consortium, "fifth", version + 2);
}

#[test]
fn projects_of_0_4_pass_on_a_withdrawal() {
    let consortium = Consortium::start("f0dc6228");
    consortium.record_withdrawal();
    assert_passes_on_the_withdrawal(&consortium, &["current", "fifth", "limited", "own"]);
}

#[test]
fn a_consortium_of_p3_opens_whole_and_passes_on_a_withdrawal() {
    let consortium = open_with_withdrawal("65757388");
    assert_passes_on_the_withdrawal(&consortium, &["current", "limited", "own"]);
}

#[test]
fn projects_of_p3_go_on_with_new_patients() {
    assert_delivers_february(&Consortium::start("65757388"), &["current", "limited", "own"]);
}

#[test]
fn a_consortium_of_p2_opens_whole_and_passes_on_a_withdrawal() {
    let consortium = open_with_withdrawal("ae24e147");
    assert_passes_on_the_withdrawal(&consortium, &["current", "limited", "own"]);
}

#[test]
fn projects_of_p2_go_on_with_new_patients() {
    assert_delivers_february(&Consortium::start("ae24e147"), &["current", "limited", "own"]);
}

#[test]
fn a_consortium_of_p1_opens_whole_and_passes_on_a_withdrawal() {
    let consortium = open_with_withdrawal("52e9655f");
    assert_passes_on_the_withdrawal(&consortium, &["limited", "own"]);
    assert_recodes_anew(&consortium, "current");
}

/// Its usual plan only estimated the risk, and needs larger classes to meet the measured one.
#[test]
fn a_consortium_of_0_2_opens_whole_and_passes_on_a_withdrawal() {
    let consortium = open_with_withdrawal("1e283d49");
    assert_passes_on_the_withdrawal(&consortium, &["limited", "own"]);
    assert_recodes_anew(&consortium, "current");
}

#[test]
fn a_consortium_of_0_1_opens_whole_and_passes_on_a_withdrawal() {
    let consortium = open_with_withdrawal("ac77c8d");
    assert_passes_on_the_withdrawal(&consortium, &["limited", "own"]);
    assert_recodes_anew(&consortium, "current");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_hosted_project_of_0_4_keeps_its_results_and_runs_scripts() {
    let consortium = Consortium::start("f0dc6228");
    let _runner = consortium.start_runner();
    consortium.eventually("institute", "script fetch hospital-1/exact 1 --out run-1");
    consortium.ok("institute", "script submit hospital-1/exact main.py --title Again");
    for reviewer in ["bo", "cy"] {
        let review = "script review hospital-1/exact 2 --approve patients.txt";
        consortium.eventually("hospital-1", &format!("{review} --account {reviewer}.key"));
    }
    consortium.eventually("institute", "script fetch hospital-1/exact 2 --out run-2");

    // The script counts the patients, and digests their pseudonyms.
    let home = &consortium.network.home;
    for run in ["run-1", "run-2"] {
        let output = home.text(&format!("{run}/output/patients.txt"));
        assert_eq!(output, home.text("results/output/patients.txt"));
    }
}

fn open_with_withdrawal(commit: &str) -> Consortium {
    let consortium = Consortium::start(commit);
    assert_opens_whole(&consortium);
    consortium.record_withdrawal();
    consortium
}

fn assert_opens_whole(consortium: &Consortium) {
    assert_has_its_records(consortium);
    assert_serves_its_deliveries(consortium);
    assert_audits_convict_nobody(consortium);
    if consortium.has_register() {
        assert_has_its_refusals(consortium);
    }
    if consortium.network.home.path("answer").exists() {
        assert_serves_its_answer(consortium);
    }
}

fn assert_has_its_records(consortium: &Consortium) {
    let block = consortium.stored("block");
    assert_eq!(consortium.get(&format!("blocks/{}", block["height"]))["digest"], block["digest"]);
    let files = names(&consortium.network.home.path("ledger"));
    for route in files.iter().filter_map(|file| file.strip_suffix(".json")) {
        for record in consortium.stored(route)["items"].as_array().into_iter().flatten() {
            let path = format!("{route}/{}", record["id"].as_str().unwrap());
            assert_includes(&consortium.get(&path)["value"], &record["value"], &path);
        }
    }
}

fn assert_has_its_refusals(consortium: &Consortium) {
    for (patient, decision) in [(4, "consent"), (5, "objection"), (7, "withdrawal")] {
        let extract = format!("consent extract --record {patient} --dir network/hospital-1");
        consortium.ok("hospital-1", &format!("{extract} --out {decision}.json"));
        let verify = format!("consent verify {decision}.json --genesis network/genesis.toml");
        consortium.ok("regulator", &verify);
        let proof = consortium.network.home.text(&format!("{decision}.json"));
        assert!(proof.contains(&format!("\"{decision}\"")), "{proof}");
    }
}

fn assert_serves_its_deliveries(consortium: &Consortium) {
    let home = &consortium.network.home;
    for label in consortium.projects() {
        consortium.fetch(&label, consortium.stored_version());
        for file in names(&home.path(&format!("first/{label}"))) {
            let [fetched, stored] =
                ["next", "first"].map(|folder| home.read(&format!("{folder}/{label}/{file}")));
            assert!(fetched == stored, "{label}/{file}");
        }
    }
}

fn assert_serves_its_answer(consortium: &Consortium) {
    let job = &consortium.stored("jobs")["items"][0];
    consortium.ok("institute", &format!("job fetch {} --out again", job["id"].as_str().unwrap()));
    let home = &consortium.network.home;
    assert_eq!(home.text("again/answer.csv"), home.text("answer/answer.csv"));
}

/// The earlier program answered one challenge that is still open. This one answers the others.
fn assert_audits_convict_nobody(consortium: &Consortium) {
    let open = &consortium.stored("challenges")["items"][0];
    let mut challenges = vec![open["id"].as_str().unwrap().to_owned()];
    challenges.extend(consortium.releases().iter().map(|release| consortium.challenge(release)));
    for challenge in challenges {
        let said = consortium.run("regulator", &format!("audit check {challenge}"));
        assert!(matches!(said.code, Some(0 | 3)), "{}", said.all());
    }
    for release in consortium.releases() {
        assert_eq!(consortium.get(&format!("releases/{release}"))["value"]["failed"], Value::Null);
    }
}

fn assert_delivers_february(consortium: &Consortium, labels: &[&str]) {
    let home = &consortium.network.home;
    for dataset in names(&home.path("february")) {
        let source = consortium.network.folder(0).join(&dataset);
        std::fs::rename(&source, home.path(&format!("january-{dataset}"))).unwrap();
        std::fs::rename(home.path("february").join(&dataset), source).unwrap();
    }
    wait_for("the datasets' next versions", TIMEOUT, || {
        let datasets = consortium.get("datasets");
        let mut datasets = datasets["items"].as_array()?.iter();
        datasets.all(|dataset| dataset["version"] == 2).then_some(())
    });
    for label in labels {
        consortium.ok("institute", &format!("project order hospital-1/{label}"));
    }

    // These projects began with drafts. New data wait until the steward has confirmed them.
    wait_for("a waiting release", TIMEOUT, || {
        let requests = consortium.ok("hospital-1", "request list --json").stdout;
        requests.contains("custodian.unconfirmed").then_some(())
    });
    std::fs::create_dir_all(home.path("network/hospital-1/plans/schemas")).unwrap();
    for dataset in ["records", "wards"] {
        let dictionary = format!("network/hospital-1/plans/schemas/{dataset}.toml");
        home.confirm(&[&format!("network/hospital-1/{dataset}")], &dictionary);
    }

    for label in labels {
        assert_has_february(consortium, label, consortium.stored_version() + 1);
    }
}

fn assert_has_february(consortium: &Consortium, label: &str, version: u64) {
    let next = consortium.fetch(label, version);
    let second = consortium.delivery("second", label);
    assert_eq!((next.patients().len(), second.patients()), (CONSENTING, next.patients()));
    next.assert_keeps(&second, &[PSEUDONYMS, DATES].concat());
    next.assert_keeps(&consortium.delivery("first", label), LABELS);
    let [listed, stored] = ["next", "second"].map(|folder| {
        consortium.network.home.text(&format!("{folder}/{label}/delivery-withdrawn.lst"))
    });
    assert_eq!(listed, stored, "{label}");

    // The delivery is this program's own, so an audit must not abstain.
    let challenge = consortium.challenge(&consortium.release(label));
    consortium.ok("regulator", &format!("audit check {challenge}"));
}

/// Such a delivery reads the version of the dataset that the earlier program registered.
fn assert_passes_on_the_withdrawal(consortium: &Consortium, labels: &[&str]) {
    let home = &consortium.network.home;
    for label in labels {
        let next = consortium.fetch(label, consortium.stored_version() + 1);
        let first = consortium.delivery("first", label);
        let gone = Vec::from_iter(&first.patients() - &next.patients());
        assert!(gone.len() == 1 && next.patients().is_subset(&first.patients()), "{label}");
        if home.path(&format!("first/{label}/delivery.toml")).exists() {
            let [earlier, listed] = ["first", "next"]
                .map(|folder| home.text(&format!("{folder}/{label}/delivery-withdrawn.lst")));
            assert!(listed.contains(gone[0]) && listed.contains(earlier.trim()), "{label}");
        }

        let remaining = first.of_patients(&next.patients());
        next.assert_keeps(&remaining, &[PSEUDONYMS, DATES, LABELS].concat());
    }
}

/// The GB/T plans choose their labels and their suppressed rows for each delivery.
fn assert_recodes_anew(consortium: &Consortium, label: &str) {
    let version = consortium.stored_version();
    let next = consortium.fetch(label, version + 1);
    let first = consortium.delivery("first", label).shared_with(&next);
    next.assert_keeps(&first, &[PSEUDONYMS, DATES].concat());

    let route = format!("releases/{}", consortium.release(label));
    let [before, after] = [version, version + 1].map(|version| {
        let release = consortium.get(&format!("{route}?version={version}"));
        release["value"]["figures"]["patients"].as_u64().unwrap()
    });
    assert_eq!(after, before - 1);
}

/// A record may have gained fields, but has lost and changed none.
#[track_caller]
fn assert_includes(now: &Value, then: &Value, path: &str) {
    let Some(fields) = then.as_object() else {
        return assert_eq!(now, then, "{path}");
    };
    for (name, value) in fields {
        assert_includes(&now[name], value, &format!("{path}.{name}"));
    }
}
