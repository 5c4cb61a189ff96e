//! A job on four nodes that run as processes: three hospitals answer the question of the fourth.

use std::io::Write as _;
use std::time::Duration;

use medveil_synth::tumours;
use serde_json::{Value, json};

use super::audits::{RELEASES, Trial};
use super::network::{Network, wait_for};

const ASKER: usize = 3;

const QUESTION: &str = r#"
kind = "table"
title = "Patients <b>by sex</b>"
from = "visits"
by = [{ column = "sex" }]
"#;

const MODEL: &str = r#"
kind = "regression"
title = "Glucose by age"
from = "visits"
where = [{ column = "age", is-not = "43" }]
outcome = { column = "glucose" }
predictors = [{ column = "age" }]
"#;

fn three_hospitals() -> Trial {
    let mut network = Network::new(4);
    for index in 0..ASKER {
        let home = network.folder(index);
        std::fs::create_dir_all(home.join("extract")).unwrap();
        let table = tumours::table((1..=30).map(|number| (number, format!("P{number:04}"))));
        std::fs::write(home.join("extract/visits.csv"), table).unwrap();
        network.home.write_key(&format!("{}/keys/data.key", network.dir(index)));
        let settings = std::fs::File::options().append(true).open(home.join("node.toml"));
        settings.unwrap().write_all(RELEASES.as_bytes()).unwrap();
    }
    network.home.write("approval.txt", "approved by the ethics committee, 2026-11-26, 9a02d7");
    network.home.write("question.toml", QUESTION);
    network.home.write("model.toml", MODEL);
    (0..=ASKER).for_each(|index| network.start(index));
    wait_for("the datasets to be registered", Duration::from_secs(120), || {
        (network.get(0, "/api/v1/datasets")?["items"].as_array()?.len() == ASKER).then_some(())
    });
    Trial { network }
}

#[test]
fn three_hospitals_answer_together_and_only_the_requester_can_read_it() {
    let trial = three_hospitals();
    let home = &trial.network.home;
    // All commands use one node, so that each sees what the one before has done.
    let run = |member, line: &str| trial.run_at(0, member, &line.split(' ').collect::<Vec<_>>());
    let ok = |member, line: &str| {
        let said = run(member, &format!("{line} --json"));
        assert_eq!(said.code, Some(0), "{line}: {}", said.all());
        said.json()
    };
    ok(
        0,
        "contract publish --label joint --template clinical-research --dataset hospital-1/tumours \
         hospital-2/tumours hospital-3/tumours --answers cms --consent opt-out --min-cohort 5 \
         --committee hospital-2 --approvals 1",
    );
    (1..ASKER).for_each(|member| drop(ok(member, "contract countersign hospital-1/joint")));
    let submit = "job submit question.toml --contract hospital-1/joint --ethics-of approval.txt";
    let said = run(ASKER, &format!("{submit} --dataset hospital-1/tumours hospital-2/tumours"));
    assert!(said.code == Some(1) && said.all().contains("job.hospitals"), "{}", said.all());
    let job = ok(ASKER, submit)["job"].as_str().unwrap().to_owned();
    let said = run(ASKER, &format!("job fetch {job} --out early"));
    assert!(said.code == Some(1) && said.all().contains("pending"), "{}", said.all());
    ok(1, &format!("request vote {job} --approve"));

    // Exact figures leave only with the approval of each hospital.
    wait_for("the review", Duration::from_secs(120), || {
        (run(0, &format!("job review show {job}")).code == Some(0)).then_some(())
    });
    (0..ASKER).for_each(|member| drop(ok(member, &format!("job review release {job}"))));

    // This node has no custodian. It gets the sealed answer from the combiner's.
    let at = trial.network.url(ASKER);
    let after = ok(ASKER, &format!("job show {job}"))["height"].clone();
    let fetched =
        ok(ASKER, &format!("job fetch {job} --out answer --wait 5m --node {at} --after {after}"));
    assert_eq!(fetched["hospitals"], json!(["hospital-1", "hospital-2", "hospital-3"]));
    let answer: Value = serde_json::from_str(&home.text("answer/answer.json")).unwrap();
    let cells = answer["cells"].as_array().unwrap().iter();
    assert_eq!(cells.map(|cell| &cell["patients"]).collect::<Vec<_>>(), [90, 45, 45]);
    assert_eq!(answer["strength"]["steps"][1]["reason"], "risk");
    let report = home.text("answer/answer.html");
    assert!(report.contains(&job) && !report.contains("<b>by sex"));
    let genesis = format!("{}/genesis.toml", trial.network.dir(0));
    let proven = home.ok(&["verify", "answer/job.evidence", "--genesis", &genesis, "--json"]);
    assert!(proven.all().contains(fetched["output"].as_str().unwrap()), "{}", proven.all());

    wait_for("the attestations", Duration::from_secs(120), || {
        (ok(0, &format!("job show {job}"))["destroyed"].as_object()?.len() == 3).then_some(())
    });
    assert_eq!(ok(0, "job list")["items"][0]["id"], job.as_str());

    // This model leaves out six of the table's patients, so people must decide on it.
    let model = ok(ASKER, &submit.replace("question.toml", "model.toml"));
    let model = model["job"].as_str().unwrap();
    ok(1, &format!("request vote {model} --approve"));
    let show = format!("job review show {model}");
    wait_for("the review", Duration::from_secs(120), || {
        (run(0, &show).code == Some(0)).then_some(())
    });
    assert_eq!(ok(0, "job review list")["items"][0]["id"], model);
    assert_eq!(ok(ASKER, &format!("job show {model}"))["stage"], "held");
    for outsider in [1, ASKER] {
        let said = run(outsider, &show);
        assert!(said.all().contains("access.role"), "{}", said.all());
    }
    let held = ok(0, &show);
    assert_eq!(run(0, &format!("job review release {model} --review {job}")).code, Some(1));
    (0..ASKER).for_each(|member| drop(ok(member, &format!("job review release {model}"))));
    ok(ASKER, &format!("job fetch {model} --out model --wait 5m"));
    assert_eq!(held["answer"], home.text("model/answer.json"));

    let other = ok(ASKER, submit)["secret"].as_str().unwrap().to_owned();
    let said = run(1, &format!("job fetch {job} --out taken --secret {other}"));
    assert!(said.code == Some(1) && said.all().contains("not sealed"), "{}", said.all());
    assert!(!home.path("taken").exists());
}
