//! Payments with four nodes that are killed, and a regulator's commands with one.

use std::time::Duration;

use medveil_synth::tumours;
use serde_json::{Value, json};

use super::Said;
use super::audits::{PATIENTS, RESEARCHER, Trial, registry};
use super::ledger::Network;
use super::network::wait_for;

const CLEARER: usize = 1;

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[track_caller]
fn refused(said: &Said, name: &str) {
    assert!(said.code == Some(1) && said.stderr.contains(name), "{name}: {}", said.all());
}

/// The sum of the last column of a file.
fn sum(file: &str) -> u64 {
    file.lines().skip(1).map(|line| line.rsplit(',').next().unwrap().parse::<u64>().unwrap()).sum()
}

#[test]
fn uses_are_paid_once_and_to_the_fen_though_every_node_is_killed() {
    let mut trial = Trial::start(tumours::PLAN, |extract| {
        std::fs::write(extract.join("visits.csv"), registry()).unwrap();
    });
    let ok = |trial: &Trial, member: usize, line: &str| trial.ok(member, &words(line));
    let first = |trial: &Trial, list: &str| -> Value {
        wait_for(list, Duration::from_secs(120), || {
            trial.network.get(RESEARCHER, &format!("/api/v1/{list}"))?["items"].get(0).cloned()
        })
    };
    first(&trial, "datasets");
    let mut terms = ok(
        &trial,
        0,
        "contract publish --label paid --template clinical-research --dataset hospital-1/tumours \
         --plan tumours.toml --consent opt-out --min-cohort 5 --max-risk 0.2 --dry-run",
    );
    let organisations = json!({ "hospital-1": 2_500, "hospital-2": 500 });
    terms["price"] = json!({ "fen": 100_001, "organisations": organisations, "patients": 7_000 });
    trial.network.home.write("terms.json", terms.to_string());
    ok(&trial, 0, "contract publish --label paid --terms terms.json");
    ok(&trial, 0, "tariff set hospital-1/paid --clearer hospital-2 --access 0.5 --period 0s");
    let submit = "request submit hospital-1/paid --ethics-of approval.txt --epsilon 1";
    refused(&trial.run(RESEARCHER, &words(submit)), "payment.funds");
    ok(&trial, 0, "tariff credit hospital-1/paid 2000");
    ok(&trial, RESEARCHER, submit);
    let release = first(&trial, "releases")["id"].as_str().unwrap().to_owned();
    ok(&trial, RESEARCHER, &format!("release fetch {release} --out first"));
    ok(&trial, RESEARCHER, &format!("release fetch {release} --out second"));

    // The owner is down when the period is closed. Then all the others are, too.
    trial.network.kill(0);
    let closed =
        ok(&trial, CLEARER, "settlement close hospital-1/paid 1")["height"].as_u64().unwrap();
    (1..4).for_each(|index| trial.network.kill(index));
    (0..4).for_each(|index| trial.network.start(index));
    (0..4).for_each(|index| trial.network.reach(index, closed));
    let settled = wait_for("the payroll", Duration::from_secs(180), || {
        let found = trial.network.get(0, "/api/v1/settlements")?["items"].get(0)?["value"].clone();
        found["payrolls"]["hospital-1"].is_string().then_some(found)
    });
    assert_eq!((&settled["uses"], &settled["fen"]), (&json!(2), &json!(100_101)));
    refused(&trial.run(0, &words("settlement close hospital-1/paid 1")), "settlement.twice");

    let bank = "settlement export hospital-1/paid 1 --for bank --out bank.csv";
    refused(&trial.run(CLEARER, &words(bank)), "settlement.unfunded");
    let receive = "tariff receive hospital-1/paid 1001.01 --payer hospital-3 --reference";
    ok(&trial, CLEARER, &format!("{receive} in-1"));
    refused(&trial.run(CLEARER, &words(&format!("{receive} IN-1"))), "payment.twice");
    ok(&trial, CLEARER, bank);
    ok(&trial, CLEARER, "settlement pay hospital-1/paid 1 --reference out-1");
    refused(&trial.run(CLEARER, &words(bank)), "settlement.paid");
    let folder = trial.network.dir(0);
    for form in ["payroll", "vouchers"] {
        let export = ["settlement", "export", "hospital-1/paid", "1", "--for", form];
        let written = trial.ok(0, &[&export[..], &["--dir", &folder, "--out", form]].concat());
        assert_eq!(written["lines"], PATIENTS);
    }
    let files = ["bank.csv", "payroll", "vouchers"].map(|name| trial.network.home.text(name));
    assert_eq!(files.each_ref().map(|file| sum(file)), [100_101, 70_070, 70_070]);
    assert_eq!(files.each_ref().map(|file| file.contains("P0001")), [false, true, false]);
}

#[test]
fn patients_who_agreed_get_vouchers_for_a_premium_which_no_file_offers_as_cash() {
    const INSURER: usize = 4;
    let trial = Trial::start_with(&["insurer-1"], tumours::PLAN, |extract| {
        std::fs::write(extract.join("visits.csv"), registry()).unwrap();
    });
    let (home, folder) = (&trial.network.home, trial.network.dir(0));
    // Everybody asks the hospital's node.
    let run = |member: usize, line: &str| trial.run_at(0, member, &words(line));
    let ok = |member: usize, line: &str| {
        let said = run(member, &format!("{line} --json"));
        assert_eq!(said.code, Some(0), "{line}: {}", said.all());
        said.json()
    };
    let first = |list: &str, is_ready: &dyn Fn(&Value) -> bool| {
        wait_for(list, Duration::from_secs(180), || {
            let found = trial.network.get(0, &format!("/api/v1/{list}"))?;
            found["items"].get(0).cloned().filter(is_ready)
        })
    };
    first("datasets", &|_| true);
    // They are of one sex, so that the risk is low. The last has a wallet, and does not agree.
    let numbers = [2, 4, 6, 8, 10, 12, 14];
    let mut consents = Vec::new();
    let handles = numbers.map(|number| {
        let invite = format!("patient invite --record P{number:04} --dir {folder}");
        let invited = ok(0, &format!("{invite} --code-out {number}.txt"));
        let node = trial.network.url(0);
        let enrol = format!("patient enrol --code {number}.txt --out {number}.key --node {node}");
        home.ok(&words(&enrol));
        if number < 14 {
            let grant = "consent grant --permit actuarial --recipient insurer --commerce included";
            consents.push(ok(0, &format!("{grant} --account {number}.key"))["consent"].take());
        }
        invited["patient"].as_str().unwrap().to_owned()
    });
    ok(
        0,
        "contract publish --label licence --template insurance-licence --dataset \
         hospital-1/tumours --plan tumours.toml --min-cohort 5 --max-risk 0.2",
    );
    let tariff = "tariff set hospital-1/licence --clearer hospital-2 --access 0.01 --period 0s";
    ok(0, &format!("{tariff} --reward premium-discount"));
    ok(CLEARER, "tariff receive hospital-1/licence 10000.01 --payer insurer-1 --reference in-1");
    ok(INSURER, "request submit hospital-1/licence --epsilon 1");
    let release = first("releases", &|_| true);
    ok(INSURER, &format!("release fetch {} --out data", release["id"].as_str().unwrap()));
    ok(CLEARER, "settlement close hospital-1/licence 1");
    first("settlements", &|it| it["value"]["payrolls"]["hospital-1"].is_string());

    let export = |member: usize, form: &str| {
        let line = format!("settlement export hospital-1/licence 1 --for {form} --out {form}");
        ok(member, &format!("{line} --dir {folder}"));
        home.text(form)
    };
    let files = [export(CLEARER, "bank"), export(0, "payroll"), export(0, "vouchers")];
    assert_eq!(files.each_ref().map(|file| sum(file)), [1_000_001, 700_000, 700_000]);
    let [bank, payroll, vouchers] = files;
    assert!(bank.contains("\"vouchers\",7000.00") && !bank.contains("\"patients\""), "{bank}");
    assert!(payroll.starts_with("\u{feff}voucher,patient,"), "{payroll}");
    assert!(vouchers.lines().count() == 7 && !vouchers.contains("P00"), "{vouchers}");
    ok(CLEARER, "settlement pay hospital-1/licence 1 --reference out-1");

    // A patient's reference is in the insurer's file, once and with the same amount.
    for (number, handle) in numbers.into_iter().zip(&handles) {
        let earned = ok(0, &format!("settlement earnings {handle} --account {number}.key"));
        if number == 14 {
            assert_eq!((&earned["fen"], &earned["items"]), (&json!(0), &json!([])));
            continue;
        }
        let item = &earned["items"][0];
        let (voucher, fen) = (&item["reference"], item["fen"].as_u64().unwrap());
        assert!(item["reward"] == "premium-discount" && fen / 2 == 58_333, "{item}");
        let amount = format!("{}.{:02},{fen}", fen / 100, fen % 100);
        assert_eq!(vouchers.matches(&format!("{voucher},{amount}")).count(), 1, "{vouchers}");
        assert!(payroll.contains(&format!("{voucher},\"P{number:04}\",{amount}")));
    }

    // A withdrawal corrects the delivery. One fen, the fee for an access, is enough to fetch it.
    ok(0, &format!("consent withdraw {} --account 2.key", consents[0].as_str().unwrap()));
    first("events?kind=deletion.ordered", &|_| true);
    ok(CLEARER, "tariff receive hospital-1/licence 0.01 --payer insurer-1 --reference in-2");
    let corrected = ok(INSURER, "release fetch hospital-1/licence --out data");
    assert_eq!(corrected["delivery"]["patients"]["withdrawn"], 1, "{corrected}");
    ok(INSURER, "project attest hospital-1/licence --delivery 2");
}

#[test]
fn a_regulator_runs_a_sandbox_for_a_use_abroad() {
    let members = [("regulator-1", "regulator"), ("abroad-1", "research")].map(|(name, role)| {
        format!("[[member]]\norganisation = \"{name}\"\nname = \"{name}\"\nrole = \"{role}\"\n")
    });
    let network = Network::start_with("", &members.concat());
    let run = |member: &str, line: &str| {
        let key = format!("net/{member}/keys/administrator.key");
        network.run(&[&words(line)[..], &["--account", &key, "--json"]].concat())
    };
    let ok = |member: &str, line: &str| {
        let said = run(member, line);
        assert_eq!(said.code, Some(0), "{line}: {}", said.all());
        said.json()
    };
    let home = &network.home;
    home.write("visits.csv", "patient_id,age\np1,30\n");
    ["paper", "impact"].iter().for_each(|name| home.write(name, name));
    ok("hospital-1", "dataset register visits.csv --label visits --key k.key");
    let mut terms = ok(
        "hospital-1",
        "contract publish --label trial --template custom --dataset hospital-1/visits --plan \
         diabetes-research --consent opt-out --condition time-limit --dry-run",
    );
    let until_ms = terms["term"]["until-ms"].clone();
    terms["sandbox"] = json!({ "participants": 1, "records": 9, "until-ms": until_ms });
    terms["export"] = json!("assessed");
    home.write("terms.json", terms.to_string());
    ok("hospital-1", "contract publish --label trial --terms terms.json");

    let submit = "request submit hospital-1/trial --abroad paper";
    ok("regulator-1", "sandbox open hospital-1/trial --plan-of paper");
    refused(&run("abroad-1", submit), "sandbox.not_enrolled");
    ok("regulator-1", "sandbox enrol hospital-1/trial abroad-1");
    ok("regulator-1", "export rule --abroad abroad-1 --critical hospital-1");
    let until = (chrono::Utc::now() + chrono::Days::new(30)).date_naive();
    let papers = "--document-of paper --impact-of impact";
    ok(
        "hospital-1",
        &format!("export file abroad-1 --route certification {papers} --until {until}"),
    );
    let confirm = "export confirm hospital-1 abroad-1";
    let other = run("regulator-1", &format!("{confirm} --document-of impact --impact-of impact"));
    refused(&other, "not the ones that were filed");
    ok("regulator-1", &format!("{confirm} {papers}"));
    refused(&run("abroad-1", submit), "export.route");
    ok("regulator-1", "export rule --critical hospital-1 --remove");
    assert_eq!(ok("abroad-1", submit)["status"], "granted");
    let rule = &ok("regulator-1", "export show hospital-1")["rule"]["value"];
    assert_eq!((&rule["abroad"], &rule["critical"]), (&json!(["abroad-1"]), &json!([])));

    let report = ok("regulator-1", "sandbox report hospital-1/trial --out report.md");
    assert_eq!(report["counts"]["transaction.refused"], 2, "{report}");
    let report = home.text("report.md");
    for line in ["| abroad-1 | true | 1 | 0 | 0 |", "| 1 / 1 |", "| export.route |"] {
        assert!(report.contains(line), "{report}");
    }
    ok("regulator-1", "sandbox end hospital-1/trial --finding failed --report-of report.md");
    refused(&run("abroad-1", submit), "sandbox.ended");
}

#[test]
fn the_benchmark_settles_its_uses_exactly() {
    let line = "bench settlement --uses 120 --patients 100 --json";
    let said = super::Home::new().ok(&words(line)).json();
    assert_eq!(said["fen"], 10 * 1_000_003 + 120 * 37);
}
