//! Emergencies, their reports and drills, with node processes.

use serde_json::{Value, json};

use super::Home;
use super::contracts::Consortium;

/// The remedies of a response, each with its progress.
fn steps(response: &Value) -> Vec<String> {
    let word = |step: &Value, field: &str| step[field].as_str().unwrap().to_owned();
    let steps = response["steps"].as_array().unwrap().iter();
    steps.map(|step| format!("{} {}", word(step, "remedy"), word(step, "progress"))).collect()
}

/// Opens an account of staff at the first hospital, and returns its id.
fn staff(consortium: &Consortium, key: &str) -> String {
    let opened = consortium.ok(0, &["account", "new", "--out", key, "--capacity", "staff"]);
    opened["account"].as_str().unwrap().to_owned()
}

/// Whether the ledger takes a note that is signed with a key.
fn may_sign(consortium: &Consortium, key: &str) -> bool {
    let details = "ab".repeat(32);
    let note = ["audit", "notarise", "organisation/hospital-1", "--step", "result", "--reason"];
    let rest = ["audit", "--details", &details, "--account", key];
    consortium.run(0, &[&note[..], &rest].concat()).code == Some(0)
}

#[test]
fn a_consortium_responds_to_emergencies_and_a_marked_drill_harms_nothing() {
    let consortium = Consortium::start();
    let account = staff(&consortium, "staff.key");
    a_marked_drill_and_a_dry_run_change_nothing(&consortium, &account);
    a_stolen_key_is_replaced_once(&consortium);
    a_report_holds_until_a_character_of_it_changes(&consortium.network.home);
    the_holder_replaces_a_stolen_key_with_that_key(&consortium);
    a_breached_member_is_frozen_when_enough_members_respond(&consortium);
}

fn a_marked_drill_and_a_dry_run_change_nothing(consortium: &Consortium, account: &str) {
    let home = &consortium.network.home;
    let patient =
        "emergency = 'stolen-key'\ncontact = 'desk'\nseconds = { contained = 999, notices = 999 }";
    home.write("drill.toml", patient);
    let played =
        consortium.ok(0, &["drill", "run", "drill.toml", "--on", account, "--out", "drill"]);
    assert_eq!(played["score"]["points"], 100, "{played}");
    let names = super::names(&home.path("drill"));
    assert!(
        names.iter().all(|name| name.starts_with("DRILL-") || name.starts_with('.')),
        "{names:?}"
    );
    let tried =
        consortium.ok(0, &["emergency", "stolen-key", account, "--dry-run", "--out", "dry"]);
    assert_eq!(steps(&tried), ["open-incident would", "replace-keys would"]);
    assert!(!home.path("dry").exists() && may_sign(consortium, "staff.key"));
    assert_eq!(consortium.ok(0, &["incident", "list"])["items"], json!([]));
    let score = home.ok(&["verify", "drill/DRILL-score.evidence", "--genesis", GENESIS, "--json"]);
    assert!(score.stdout.contains(played["digest"].as_str().unwrap()));
    let real = consortium.run(0, &["emergency", "stolen-key", account, "--out", "drill"]);
    assert!(real.code == Some(2) && real.stderr.contains("holds a drill"), "{}", real.all());
}

const GENESIS: &str = "network/genesis.toml";

fn a_stolen_key_is_replaced_once(consortium: &Consortium) {
    let command = ["emergency", "stolen-key", "staff.key", "--out", "theft"];
    let first = consortium.ok(0, &command);
    assert_eq!(steps(&first), ["open-incident done", "replace-keys done", "hand-over-key waits"]);
    assert!(!may_sign(consortium, "staff.key") && may_sign(consortium, "theft/new.key"));
    let again = consortium.ok(0, &command);
    assert_eq!((&again["signed"], &again["incident"]), (&json!(0), &first["incident"]));
    // A later insight is stated on the ledger too.
    let revised = consortium.ok(0, &[&command[..], &["--since", "2d"]].concat());
    assert!(revised["signed"] == 1 && steps(&revised).contains(&"note-case done".to_owned()));
}

fn a_report_holds_until_a_character_of_it_changes(home: &Home) {
    let verify = |file: &str| home.run(&["verify", file, "--genesis", GENESIS, "--json"]);
    let report = verify("theft/report.html").json();
    assert_eq!((&report["holds"], &report["liable"]), (&json!(true), &json!("hospital-1")));
    let page = home.text("theft/report.html");
    let exhibit = page.rfind("base64,").unwrap() + 200;
    let other = if &page[exhibit..=exhibit] == "A" { "B" } else { "A" };
    for (changed, reason) in [
        (page.replacen("hospital-1", "hospital-2", 1), "report.changed"),
        ([&page[..exhibit], other, &page[exhibit + 1..]].concat(), "report.exhibit"),
    ] {
        home.write("changed.html", changed);
        let said = verify("changed.html");
        assert_eq!((said.code, &said.json()["reason"]), (Some(1), &json!(reason)));
    }
}

fn the_holder_replaces_a_stolen_key_with_that_key(consortium: &Consortium) {
    staff(consortium, "own.key");
    let command = ["emergency", "stolen-key", "own.key", "--account", "own.key", "--out", "own"];
    assert_eq!(consortium.ok(0, &command)["signed"], 2);
    assert_eq!(consortium.ok(0, &command)["signed"], 0);
    assert!(!may_sign(consortium, "own.key"));
}

fn a_breached_member_is_frozen_when_enough_members_respond(consortium: &Consortium) {
    let mut after = 0;
    let mut respond = |member: usize| {
        consortium.network.reach(member, after);
        let (out, seen) = (format!("breach-{member}"), after.to_string());
        let command =
            ["emergency", "breached-member", "hospital-4", "--out", &out, "--after", &seen];
        let response = consortium.ok(member, &command);
        after =
            consortium.network.get(member, "/api/v1/status").unwrap()["indexed"].as_u64().unwrap();
        response
    };
    let [first, second, third] = [0, 1, 2].map(&mut respond);
    assert_eq!(
        steps(&first)[..3],
        ["open-incident done", "freeze-organisation waits", "suspend waits"]
    );
    assert!(first["steps"][1]["remark"]["en"].as_str().unwrap().contains("has 1 of 3"), "{first}");
    assert_eq!((&second["incident"], &third["incident"]), (&first["incident"], &first["incident"]));
    assert!(steps(&third).contains(&"freeze-organisation done".to_owned()), "{third}");
}

#[test]
fn a_drill_finds_the_leaked_release_and_its_patients() {
    let home = Home::new();
    let file = home.ok(&["drill", "show", "leaked-release"]).stdout;
    // No claim about time is made here.
    let (file, _) = file.split_once("[seconds]").unwrap();
    home.write(
        "drill.toml",
        format!("{file}seconds = {{ contained = 999, notices = 999, finished = 999 }}"),
    );
    let played = home.ok(&["drill", "run", "drill.toml", "--out", "out", "--json"]).json();
    assert_eq!(
        (&played["score"]["points"], played["score"]["checks"].as_array().unwrap().len()),
        (&json!(100), 6)
    );
    assert!(home.text("out/DRILL-patients.csv").lines().count() > 20);
    assert!(home.text("out/DRILL-hospital-1-to-patients.zh.txt").contains("诊断"));
    let report =
        home.ok(&["verify", "out/DRILL-report.html", "--genesis", "out/DRILL-genesis.toml"]);
    assert!(report.stdout.contains("DRILL") && report.stdout.contains("liable is `hospital-2`"));
}
