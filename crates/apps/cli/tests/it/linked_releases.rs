//! Four node processes, of which two have custodians. Under one contract they release the same
//! pseudonyms, strengthened for the case, and `medveil deid` comes to the same ones.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::time::Duration;

use serde_json::{Value, json};

use super::audits::{RELEASES, RESEARCHER, Trial};
use super::network::{Network, wait_for};

/// The export of each member.
const EXPORTS: [&str; 2] = ["east.csv", "west.csv"];

const STUDY: &str = "hospital-1/diabetes";

const PLAN: &str = r#"
[plan]
name = "linked"
version = 1
release-model = "controlled"
unmatched = "drop"

[privacy]
strength = "case"
models = ["k=2"]

[[rule]]
match = { column = "patient_id" }
action = { pseudonymize = { linkage = "consortium" } }

[[rule]]
match = { kind = "sex" }
action = "keep"
"#;

/// Starts the nodes. Twenty patients are in both hospitals, under different numbers.
fn start() -> Trial {
    let mut network = Network::new(4);
    let home = &network.home;
    home.ok(&["synth", "--patients", "60", "--seed", "1", "--formats", "csv", "--out", "all"]);
    let all = home.text("all/patients.csv");
    let (header, rows) = all.split_once('\n').unwrap();
    let rows: Vec<&str> = rows.lines().collect();
    home.write("east.csv", format!("{header}\n{}\n", rows[..40].join("\n")));
    home.write("west.csv", format!("{header}\nB{}\n", rows[20..].join("\nB")));
    home.write("plan.toml", PLAN);
    home.write("approval.txt", "approved by the ethics committee");
    for (member, export) in EXPORTS.into_iter().enumerate() {
        let folder = network.folder(member);
        for (from, to) in [(export, "extract/patients.csv"), ("plan.toml", "plans/plan.toml")] {
            std::fs::create_dir_all(folder.join(to).parent().unwrap()).unwrap();
            std::fs::copy(home.path(from), folder.join(to)).unwrap();
        }
        let dir = network.dir(member);
        std::fs::create_dir(folder.join("plans/schemas")).unwrap();
        home.confirm(&[&format!("{dir}/extract")], &format!("{dir}/plans/schemas/tumours.toml"));
        home.write_key(&format!("{dir}/keys/data.key"));
        let settings = std::fs::File::options().append(true).open(folder.join("node.toml"));
        settings.unwrap().write_all(RELEASES.as_bytes()).unwrap();
    }
    (0..4).for_each(|member| network.start(member));
    (0..4).for_each(|member| network.reach(member, 1));
    Trial { network }
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

/// The two items of a list, once it has them.
fn both(trial: &Trial, list: &str) -> Vec<Value> {
    wait_for(list, Duration::from_secs(180), || {
        let listed = trial.network.get(RESEARCHER, &format!("/api/v1/{list}"))?;
        Some(listed["items"].as_array()?.clone()).filter(|items| items.len() == 2)
    })
}

#[test]
fn custodians_and_deid_give_a_patient_the_same_pseudonym_and_the_auditor_checks_it() {
    let trial = start();
    let home = &trial.network.home;
    let ok = |member, line: &str| trial.ok(member, &words(line));
    both(&trial, "datasets");
    ok(0, "study propose diabetes --quota hospital-1=40 --quota hospital-2=80");
    for member in 0..2 {
        ok(member, &format!("study approve {STUDY} --revision 1"));
    }
    let terms = "--template multi-centre-study --dataset hospital-1/tumours hospital-2/tumours \
                 --plan plan.toml --max-risk 0.2 --consent opt-out --min-cohort 5 --committee \
                 hospital-4 --approvals 1";
    let without = trial.run(0, &words(&format!("contract publish --label pooled {terms}")));
    assert!(without.code == Some(2) && without.stderr.contains("--study"), "{}", without.all());
    ok(0, &format!("contract publish --label pooled --study {STUDY} {terms}"));
    ok(1, "contract countersign hospital-1/pooled");
    let asked = ok(RESEARCHER, "request submit hospital-1/pooled --ethics-of approval.txt");
    let request = asked["request"].as_str().unwrap();
    ok(3, &format!("request vote {request} --approve"));

    let pseudonyms = |file: &str| BTreeSet::from_iter(home.column(file, "patient_id"));
    let mut released = Vec::new();
    for release in both(&trial, "releases") {
        let id = release["id"].as_str().unwrap();
        let owner = usize::from(release["value"]["organisation"] == "hospital-2");
        ok(RESEARCHER, &format!("release fetch {id} --out release-{owner}"));
        home.ok(&["verify", &format!("release-{owner}/receipt.json")]);
        let report: Value =
            serde_json::from_str(&home.text(&format!("release-{owner}/report.json"))).unwrap();
        let case =
            json!({ "max-risk-ppm": 200_000, "circumstances": ["linked"], "k-before": 2, "k": 8 });
        assert_eq!(report["case"], case);
        released.push(pseudonyms(&format!("release-{owner}/patients.csv")));

        let challenged = ok(3, &format!("audit challenge {id} --rows 30"));
        let (challenge, node) =
            (challenged["challenge"].as_str().unwrap(), trial.network.url(owner));
        let checked = ok(3, &format!("audit check {challenge} --owner-node {node} --timeout 60"));
        assert_eq!(checked["verdict"], "passed");
    }
    assert_eq!(released[0].intersection(&released[1]).count(), 20);

    // The steward's own run has another key. It asks the members once, and then needs no node.
    home.write_key("own.key");
    let deid = format!(
        "deid west.csv --plan plan.toml --key own.key --study {STUDY} --out own --overwrite"
    );
    let alone = home.run(&words(&deid));
    assert!(alone.code == Some(2) && alone.stderr.contains("--account"), "{}", alone.all());
    assert!(!home.path("own").exists());
    let genesis = format!("{}/genesis.toml", trial.network.dir(1));
    assert_eq!(ok(1, &format!("{deid} --genesis {genesis}"))["linkage"]["unidentified"], 0);
    home.ok(&words(&deid));
    assert_eq!(pseudonyms("own/west.csv"), pseudonyms("release-1/patients.csv"));
    home.ok(&["verify", "own/receipt.json", "--raw", "west.csv", "--key", "own.key"]);
    let spent = ok(1, &format!("study show {STUDY}"))["spent"].take();
    assert_eq!(spent, json!({ "hospital-1": 40, "hospital-2": 80 }));

    one_command_attests_the_fetched_deletions_of_all_hospitals(&trial, request);
}

fn one_command_attests_the_fetched_deletions_of_all_hospitals(trial: &Trial, request: &str) {
    let ok = |member, line: &str| trial.ok(member, &words(line));
    for (member, row) in [(0, 0), (1, 39)] {
        let record = &trial.network.home.column(EXPORTS[member], "patient_id")[row];
        let form = format!("--form v1 --form-of approval.txt --dir {}", trial.network.dir(member));
        ok(member, &format!("consent record objection --record {record} {form}"));
    }
    both(trial, "events?kind=deletion.ordered");
    let attest = "project attest hospital-1/pooled --delivery 9";
    let refused = |line: &str, reason: &str| {
        let said = trial.run(RESEARCHER, &words(line));
        assert!(said.code == Some(1) && said.stderr.contains(reason), "{line}: {}", said.all());
    };
    refused(attest, "still open");
    refused(&format!("project attest {request}"), "still open");
    refused(&format!("project attest {}", "11".repeat(32)), "object.not_found");

    // The lists come from both hospitals' nodes without a fetch, and only for the recipient.
    let lists = ok(RESEARCHER, "project deletions hospital-1/pooled")["releases"].take();
    let sizes = lists.as_array().unwrap().iter().map(|list| list["pseudonyms"].as_array());
    assert_eq!(Vec::from_iter(sizes.map(|list| list.unwrap().len())), [1, 1]);
    let outsider = trial.run(3, &words(&format!("project deletions {request}")));
    assert!(outsider.stderr.contains("access.role"), "{}", outsider.all());

    ok(RESEARCHER, "release fetch hospital-1/pooled --out pooled");
    ok(RESEARCHER, &format!("release fetch request/{request} --out by-request"));
    assert_eq!(ok(RESEARCHER, attest)["open"], json!([]));
    both(trial, "events?kind=deletion.attested");
}
