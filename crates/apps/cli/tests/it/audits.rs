//! Custodian, custody and auditor together. Four nodes run as processes, and a custodian makes a
//! release by itself. Then come challenges, and an insider who edits the release.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use medveil_ledger::state::opening_quota::QUOTA_RULES;
use medveil_synth::tumours;
use serde_json::{Value, json};

use super::network::{Network, wait_for};
use super::{Home, Said};

const MEMBERS: usize = 4;

/// The third member makes the request. The fourth approves and audits it.
pub(super) const RESEARCHER: usize = 2;
const AUDITOR: usize = 3;

pub(super) const PATIENTS: u32 = 60;

pub(super) const RELEASES: &str = r#"
[releases]
plans = "plans"

[[releases.dataset]]
label = "tumours"
path = "extract"
key = "keys/data.key"
patient = "patient_id"
"#;

/// A consortium with a hospital whose node has a custodian.
pub(super) struct Trial {
    pub(super) network: Network,
}

impl Trial {
    /// Starts four nodes. The first has a custodian for the files that `extract` writes and for the
    /// contract's plan. A committee holds the key of custody.
    pub(super) fn start(plan: &str, extract: impl FnOnce(&Path)) -> Trial {
        Trial::start_with(&[], plan, extract)
    }

    /// The same with more members, which run no node.
    pub(super) fn start_with(others: &[&str], plan: &str, extract: impl FnOnce(&Path)) -> Trial {
        Trial::start_on(Network::with(MEMBERS, "", others), plan, extract)
    }

    /// The same under rules without a quota, which would leave five draws of a dataset this small.
    pub(super) fn start_without_quota(plan: &str, extract: impl FnOnce(&Path)) -> Trial {
        Trial::start_on(Network::under_rules(QUOTA_RULES - 1, MEMBERS, "", &[]), plan, extract)
    }

    fn start_on(mut network: Network, plan: &str, extract: impl FnOnce(&Path)) -> Trial {
        let home = network.folder(0);
        std::fs::create_dir_all(home.join("extract")).unwrap();
        std::fs::create_dir_all(home.join("plans")).unwrap();
        extract(&home.join("extract"));
        std::fs::write(home.join("plans/tumours.toml"), plan).unwrap();
        network.home.write("tumours.toml", plan);
        network.home.write("approval.txt", "approved by the ethics committee, 2026-11-26, 9a02d7");
        network.home.write_key(&format!("{}/keys/data.key", network.dir(0)));
        let mut settings =
            std::fs::File::options().append(true).open(home.join("node.toml")).unwrap();
        settings.write_all(RELEASES.as_bytes()).unwrap();
        (0..MEMBERS).for_each(|index| network.start(index));
        for index in 0..MEMBERS {
            wait_for("the committee", Duration::from_secs(120), || {
                let committee = network.get(index, "/api/v1/committee")?;
                (committee["has_share"] == true
                    && committee["members"].as_object()?.len() == MEMBERS)
                    .then_some(())
            });
        }
        Trial { network }
    }

    /// Runs a command at one member's node as the administrator of another member.
    pub(super) fn run_at(&self, node: usize, member: usize, args: &[&str]) -> Said {
        let mut command = self.network.home.command(args);
        let key = format!("{}/keys/administrator.key", self.network.dir(member));
        command.env("MEDVEIL_NODE", self.network.url(node)).env("MEDVEIL_ACCOUNT", key);
        Said::from(command.output().unwrap())
    }

    pub(super) fn run(&self, member: usize, args: &[&str]) -> Said {
        self.run_at(member, member, args)
    }

    #[track_caller]
    pub(super) fn ok(&self, member: usize, args: &[&str]) -> Value {
        let said = self.run(member, &[args, &["--json"]].concat());
        assert_eq!(said.code, Some(0), "{args:?}: {}", said.all());
        said.json()
    }

    /// Makes a granted request, and returns the release once the custodian has posted it.
    pub(super) fn released(&self) -> String {
        wait_for("the dataset to be registered", Duration::from_secs(30), || {
            let listed = self.network.get(1, "/api/v1/datasets")?;
            (!listed["items"].as_array()?.is_empty()).then_some(())
        });
        let publish = "contract publish --label research --template clinical-research --dataset \
                       hospital-1/tumours --plan tumours.toml --consent opt-out --min-cohort 5 \
                       --committee hospital-4 --approvals 1 --epsilon 1 \
                       --class demographics,encounters,conditions,observations,imaging";
        self.ok(0, &publish.split(' ').collect::<Vec<_>>());
        let submit = "request submit hospital-1/research --ethics-of approval.txt --epsilon 1";
        let asked = self.ok(RESEARCHER, &submit.split(' ').collect::<Vec<_>>());
        let request = asked["request"].as_str().unwrap().to_owned();
        assert_eq!(
            self.ok(AUDITOR, &["request", "vote", &request, "--approve"])["status"],
            "granted"
        );
        wait_for("the custodian to post the release", Duration::from_secs(60), || {
            let listed = self.network.get(RESEARCHER, "/api/v1/releases")?;
            Some(listed["items"].as_array()?.first()?["id"].as_str()?.to_owned())
        })
    }

    pub(super) fn release_file(&self, release: &str, name: &str) -> PathBuf {
        self.network.folder(0).join("data/custodian/releases").join(release).join("1").join(name)
    }

    /// Runs an auditor's check of this many rows, once the owner has answered.
    pub(super) fn checked(&self, release: &str, rows: &str) -> Said {
        let challenged = self.ok(AUDITOR, &["audit", "challenge", release, "--rows", rows]);
        let (challenge, owner) = (challenged["challenge"].as_str().unwrap(), self.network.url(0));
        self.run(AUDITOR, &["audit", "check", challenge, "--owner-node", &owner, "--timeout", "60"])
    }
}

/// The registry of the tests, as CSV.
pub(super) fn registry() -> String {
    tumours::table((1..=PATIENTS).map(|number| (number, format!("P{number:04}"))))
}

#[test]
fn a_release_made_by_a_running_custodian_is_fetched_challenged_and_caught_when_it_was_edited() {
    let mut trial = Trial::start_without_quota(tumours::PLAN, |extract| {
        std::fs::write(extract.join("visits.csv"), registry()).unwrap();

        // The previews use a built-in plan, which needs a dictionary.
        let schemas = extract.with_file_name("plans").join("schemas");
        std::fs::create_dir_all(&schemas).unwrap();
        let dictionary = schemas.join("tumours.toml");
        Home::new().confirm(&[extract.to_str().unwrap()], dictionary.to_str().unwrap());
    });
    let release = trial.released();
    it_is_fetched_by_who_asked_through_any_node(&trial, &release);
    a_contract_with_needed_columns_is_previewed(&trial);
    let challenge = it_passes_though_its_owner_restarts_in_the_middle(&mut trial, &release);
    what_was_opened_is_for_this_auditor_and_challenge(&trial, &release, &challenge);
    an_edited_release_is_caught_and_used_no_more(&trial, &release);
    for log in (0..MEMBERS).map(|index| trial.network.log(index)) {
        assert!(!log.is_empty() && !names_somebody(&log), "a node's log names a patient");
    }
}

/// Whether a text has a patient's name or id. A pseudonym may have a part of an id by chance.
pub(super) fn names_somebody(text: &str) -> bool {
    let is_id = |word: &str| (1..=PATIENTS).any(|number| word == format!("P{number:04}"));
    text.contains("王某") || text.split(|letter: char| !letter.is_ascii_alphanumeric()).any(is_id)
}

fn a_contract_with_needed_columns_is_previewed(trial: &Trial) {
    let dir = trial.network.dir(0);
    let publish = |need: &str| {
        let publish = format!(
            "contract publish --label {need} --template clinical-research --consent opt-out \
             --dataset hospital-1/tumours --plan gbt-37964-controlled --need {need} \
             --plan-out {dir}/plans/{need}.json --min-cohort 5 --max-risk 0.2 \
             --committee hospital-4"
        );
        trial.ok(0, &publish.split(' ').collect::<Vec<_>>());
    };
    let preview = |need: &str, recipient: &str| {
        let preview = format!(
            "contract preview hospital-1/{need} --recipient {recipient} --dir {dir} --json"
        );
        let said = trial.run(0, &preview.split(' ').collect::<Vec<_>>());
        assert!(!said.stdout.is_empty(), "{}", said.all());
        (said.code, said.json()["datasets"][0].clone())
    };
    ["sex", "name"].into_iter().for_each(publish);
    // It has these patients in another recoding.
    let (code, found) = preview("sex", "hospital-3");
    assert_eq!((code, &found["refused"]), (Some(1), &json!("custodian.other_project")), "{found}");
    let (code, found) = preview("sex", "hospital-2");
    assert_eq!((code, &found["patients"]), (Some(0), &json!(PATIENTS)), "{found}");
    let (code, found) = preview("name", "hospital-2");
    assert_eq!((code, &found["refused"]), (Some(1), &json!("custodian.plan_refused")), "{found}");
}

fn it_is_fetched_by_who_asked_through_any_node(trial: &Trial, release: &str) {
    let fetched = trial.ok(RESEARCHER, &["release", "fetch", release, "--out", "own"]);
    assert_eq!(fetched["version"], 1);
    let home = &trial.network.home;
    let report: Value = serde_json::from_str(&home.text("own/report.json")).unwrap();
    assert_eq!(fetched["lost_columns"], report["lost_columns"]);
    let text = home.text("own/visits.csv");
    assert_eq!(text.lines().count() as u32, 2 * PATIENTS + 1);
    assert!(!names_somebody(&text));
    home.ok(&["verify", "own/receipt.json"]);
    // An institute without a node uses another member's. It gets the objects whose keys were
    // granted to it ...
    let said = trial.run_at(1, RESEARCHER, &["release", "fetch", release, "--out", "elsewhere"]);
    assert_eq!(said.code, Some(0), "{}", said.all());
    assert_eq!(home.text("elsewhere/visits.csv"), text);
    // ... and no others.
    let said = trial.run(1, &["release", "fetch", release, "--out", "stolen"]);
    assert!(said.code == Some(1) && said.stderr.contains("access.not_yours"), "{}", said.all());
    let object =
        trial.network.get(1, &format!("/api/v1/releases/{release}"))
            .unwrap()["value"]["figures"]["custody"]
            .as_str()
            .unwrap()
            .to_owned();
    let said = trial.run_at(1, RESEARCHER, &["vault", "health", &object]);
    assert!(said.code == Some(1) && said.stderr.contains("custody.not_allowed"), "{}", said.all());
    assert!(!home.path("stolen").exists());
}

fn it_passes_though_its_owner_restarts_in_the_middle(trial: &mut Trial, release: &str) -> String {
    let said = trial.run(RESEARCHER, &["audit", "challenge", release]);
    assert!(
        said.code == Some(1) && said.stderr.contains("challenge.not_auditor"),
        "{}",
        said.all()
    );
    let names = trial.network.home.names();
    assert!(!names.iter().any(|name| name.ends_with(".secret")), "{names:?}");

    trial.network.kill(0);
    let challenged = trial.ok(AUDITOR, &["audit", "challenge", release, "--rows", "240"]);
    let challenge = challenged["challenge"].as_str().unwrap().to_owned();
    let secret = format!("challenge-{challenge}.secret");
    assert_eq!(
        (&challenged["secret"], &challenged["owner"]),
        (&json!(secret), &json!("hospital-1"))
    );
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        let mode =
            std::fs::metadata(trial.network.home.path(&secret)).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
    }
    let early = trial.run(AUDITOR, &["audit", "check", &challenge, "--timeout", "0"]);
    assert!(early.code == Some(1) && early.stderr.contains("not been answered"), "{}", early.all());
    trial.network.start(0);

    let owner = trial.network.url(0);
    let check = ["audit", "check", &challenge, "--owner-node", &owner, "--timeout", "90"];
    let looked = trial.ok(AUDITOR, &[&check[..], &["--dry-run"]].concat());
    assert_eq!((&looked["verdict"], &looked["transaction"]), (&json!("passed"), &Value::Null));
    let checked = trial.ok(AUDITOR, &check);
    assert_eq!(checked["verdict"], "passed");
    assert!(checked["judgement"]["checked"]["run_again"].as_u64().unwrap() > 80, "{checked}");
    let sample = &checked["soundness"];
    assert_eq!(sample["rows"], 240);
    assert!((sample["confidence_for_1_percent"].as_f64().unwrap() - 0.910).abs() < 1e-3);
    let home = &trial.network.home;
    assert!(!home.path(&secret).exists(), "the secret is gone with the verdict");
    let report = home.text(&format!("challenge-{challenge}.json"));
    assert!(report.contains("\"verdict\":\"passed\"") && !report.contains("王某"));
    // The auditor's node may have the block earlier than the owner's node.
    wait_for("the verdict at the owner's node", Duration::from_secs(30), || {
        let found = trial.network.get(0, &format!("/api/v1/challenges/{challenge}")).unwrap();
        (found["value"]["verdict"] == "passed").then_some(())
    });
    challenge
}

fn what_was_opened_is_for_this_auditor_and_challenge(trial: &Trial, release: &str, judged: &str) {
    let home = &trial.network.home;
    let sealed =
        trial.network.folder(0).join("data/custodian/openings").join(format!("{judged}.sealed"));
    std::fs::copy(sealed, home.path("judged.sealed")).unwrap();
    assert!(!String::from_utf8_lossy(&home.read("judged.sealed")).contains("王某"));
    let challenged =
        trial.ok(AUDITOR, &["audit", "challenge", release, "--rows", "5", "--secret", "mine"]);
    let challenge = challenged["challenge"].as_str().unwrap();
    let check = |more: &[&str]| {
        let args = ["audit", "check", challenge, "--timeout", "60", "--dry-run"];
        trial.run(AUDITOR, &[&args[..], more].concat())
    };
    // Refused are the openings of another challenge, another secret, a node without the openings,
    // and a missing secret.
    let other = check(&["--openings", "judged.sealed", "--secret", "mine"]);
    assert!(
        other.code == Some(1) && other.stderr.contains("do not match the digest"),
        "{}",
        other.all()
    );
    trial.ok(AUDITOR, &["audit", "challenge", release, "--rows", "1", "--secret", "other"]);
    let owner = trial.network.url(0);
    let wrong = check(&["--owner-node", &owner, "--secret", "other"]);
    assert!(
        wrong.code == Some(2) && wrong.stderr.contains("the secret does not match"),
        "{}",
        wrong.all()
    );
    let elsewhere = check(&["--secret", "mine"]);
    assert!(
        elsewhere.code == Some(1) && elsewhere.stderr.contains("--owner-node"),
        "{}",
        elsewhere.all()
    );
    let without = check(&["--owner-node", &owner]);
    assert_eq!(without.code, Some(2), "{}", without.all());
    assert!(!home.path(&format!("challenge-{challenge}.json")).exists());
}

fn an_edited_release_is_caught_and_used_no_more(trial: &Trial, release: &str) {
    // An insider edits the stored release, so it differs from the posted one.
    let file = trial.release_file(release, "visits.csv");
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, text.replace(",IV,", ",I,")).unwrap();
    let said = trial.checked(release, "50");
    assert_eq!(said.code, Some(1), "{}", said.all());
    assert!(
        said.stdout.contains("altered-value") && said.stdout.contains("soundness: n = 50"),
        "{}",
        said.all()
    );
    assert!(said.stderr.contains("does not pass: altered-value"), "{}", said.stderr);
    let said = trial.run(RESEARCHER, &["release", "fetch", release, "--out", "failed"]);
    assert!(said.code == Some(1) && said.stderr.contains("release.failed"), "{}", said.all());
    let incidents = trial.network.get(1, "/api/v1/incidents").unwrap();
    assert_eq!(incidents["items"][0]["value"]["liable"], "hospital-1");
}
