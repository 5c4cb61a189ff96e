//! Paper consents on four nodes: import, release, withdrawal, proofs, letters and the wallet.

use std::time::Duration;

use medveil_synth::tumours;
use serde_json::{Value, json};

use super::audits::{RESEARCHER, Trial, registry};
use super::network::wait_for;

#[test]
fn paper_consents_are_imported_released_withdrawn_and_proven() {
    let trial = Trial::start(tumours::PLAN, |extract| {
        std::fs::write(extract.join("visits.csv"), registry()).unwrap();
    });
    let (home, dir) = (&trial.network.home, trial.network.dir(0));
    let run = |member: usize, code: i32, line: &str| {
        let line = format!("{} --json", line.replace("DIR", &dir));
        let said = trial.run_at(0, member, &line.split(' ').collect::<Vec<_>>());
        assert_eq!(said.code, Some(code), "{line}: {}", said.all());
        assert!(!said.stderr.contains("P00"), "{}", said.stderr);
        serde_json::from_str::<Value>(&said.stdout).unwrap_or_default()
    };
    let first = |list: &str, version: u64| {
        wait_for(list, Duration::from_secs(120), || {
            let found = trial.network.get(0, &format!("/api/v1/{list}"))?;
            found["items"].get(0).cloned().filter(|item| item["version"] == version)
        })
    };
    first("datasets", 1);
    let rows: String =
        (11..=61).map(|n| format!("P{n:04},consent,2025-03-01,health-research\n")).collect();
    let table = format!("patient,decision,date,purpose\n{rows}");
    let import = "consent import forms.csv --form v2 --form-of approval.txt --dir DIR";
    home.write("forms.csv", format!("{table}P0011,withdrawal,soon,\n"));
    assert_eq!(run(0, 2, import)["error"]["code"], "consent.unreadable");
    home.write("forms.csv", table);
    run(1, 1, import);
    let report = run(0, 0, import);
    assert_eq!(report["recorded"], 51);
    assert_eq!(
        report["issues"],
        json!([{ "kind": "unknown-patient", "file": "forms.csv", "rows": [51] }])
    );
    assert_eq!(run(0, 0, import)["duplicates"], 51);
    // The row that could not be read was deleted, not corrected, so it still holds releases.
    let health = || trial.network.get(0, "/readyz").unwrap_or_default().to_string();
    let is_held = || health().contains("custodian.unresolved_refusals");
    wait_for("the warning", Duration::from_secs(120), || is_held().then_some(()));
    let hold = run(0, 0, "consent holds --dir DIR")["holds"][0].clone();
    assert_eq!((&hold["cause"], &hold["row"]), (&json!("unreadable-row"), &json!(52)));
    let resolve = format!("consent resolve {} --dir DIR", hold["id"].as_str().unwrap());
    run(0, 2, &format!("{resolve} --record P0011"));
    assert_eq!(run(0, 0, &format!("{resolve} --dismiss"))["left"], 0);
    wait_for("no warning", Duration::from_secs(120), || (!is_held()).then_some(()));

    let publish = "contract publish --template clinical-research --dataset hospital-1/tumours \
                   --plan tumours.toml --min-cohort 5 --max-risk 0.2 --label";
    run(0, 0, &format!("{publish} signed --signed-consent"));
    run(RESEARCHER, 1, "request submit hospital-1/signed --ethics-of approval.txt --epsilon 1");
    run(0, 0, &format!("{publish} any"));
    run(RESEARCHER, 0, "request submit hospital-1/any --ethics-of approval.txt --epsilon 1");
    assert_eq!(first("releases", 1)["value"]["figures"]["patients"], 50);
    run(0, 0, "consent record withdrawal --record P0011 --form w --form-of approval.txt --dir DIR");
    assert_eq!(first("releases", 2)["value"]["figures"]["patients"], 49);

    let verify = "consent verify proof.json --genesis DIR/genesis.toml";
    run(0, 0, "consent extract --seed heads --dir DIR --out proof.json");
    run(0, 0, &format!("{verify} --seed heads --forms ."));
    run(0, 1, &format!("{verify} --seed tails"));
    run(0, 1, &format!("{verify} --forms DIR"));

    let letters = "patient letters forms.csv --wallet https://example.org/wallet --dir DIR --out";
    assert_eq!(run(0, 0, &format!("{letters} first.html"))["letters"], 50);
    let page = home.text("first.html");
    home.write("code.txt", &page.split_once("<code>").unwrap().1[..65]);
    let handle = run(0, 0, "patient enrol --code code.txt --out wallet.key")["patient"].clone();
    assert_eq!(run(0, 0, &format!("{letters} second.html"))["enrolled"], 1);
    assert!(page.ends_with(home.text("second.html").split_once("<section>").unwrap().1));

    let path = format!("/api/v1/patients/{}/recorded", handle.as_str().unwrap());
    let extract = trial.network.get(0, &path).unwrap()["extract"].to_string();
    home.write("proof.json", &extract);
    assert_eq!(run(0, 0, verify)["batch"], 2);
    home.write("proof.json", extract.replace("withdrawal", "consent"));
    run(0, 1, verify);

    let deny = "consent grant --deny health-research --account wallet.key --node";
    let said = home.run(&format!("{deny} {}", trial.network.url(0)).split(' ').collect::<Vec<_>>());
    assert!(said.stdout.contains("an objection was made"), "{}", said.all());
    let events = trial.network.get(0, "/api/v1/events?kind=consent.granted").unwrap();
    assert_eq!(events["items"][0]["consent_effect"], "deny");

    for mistyped in ["--record P12", "--record P0012 --study hospital-1/none"] {
        let line = format!("consent record objection {mistyped} --form w --form-of approval.txt");
        assert_eq!(
            run(0, 1, &format!("{line} --dir DIR"))["issues"][0]["kind"],
            "unmatched-refusal"
        );
    }
}
