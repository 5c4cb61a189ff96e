//! Studies with four node processes: the same pseudonyms in two hospitals, and a genomic
//! association of three.

use std::collections::BTreeSet;
use std::time::Duration;

use medveil_ledger::action::StudyEvaluate;
use medveil_ledger::state::study::batch_digest;
use medveil_ledger::{Body, Digest, OrganisationId};
use medveil_node::custody::auth::{Line, REQUEST_HEADER};
use medveil_node::{AccountKey, clock};
use medveil_quorum::oprf::Blinded;
use serde_json::{Value, json};

use super::Said;
use super::custody::done;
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

[[rule]]
match = { kind = "patient-id" }
action = { pseudonymize = { linkage = "consortium" } }
"#;

/// Runs a command as a member's administrator, at the first member's node.
fn run(network: &Network, member: usize, line: &str) -> Said {
    let (node, key) = (network.url(0), format!("{}/keys/administrator.key", network.dir(member)));
    let words: Vec<&str> = line.split(' ').collect();
    network.home.run(&[&words[..], &["--node", &node, "--account", &key, "--json"]].concat())
}

fn make(network: &Network, member: usize, table: &str) -> Said {
    let files = format!("--plan plan.toml --key {member}.key --out links-{member}.csv --overwrite");
    run(network, member, &format!("linkage make {STUDY} {table} {files}"))
}

/// The names of a member's secrets of studies.
fn secrets(network: &Network, member: usize) -> Vec<String> {
    let names = super::names(&network.folder(member).join("keys/custody"));
    names.into_iter().filter(|name| name.starts_with("study-")).collect()
}

/// Has the ledger grant one evaluation to the first hospital, and sends two elements for it.
fn status_of_an_understated_batch(network: &Network, study: Digest) -> u16 {
    let key = network.folder(0).join("keys/administrator.key");
    let key = AccountKey::open(&key).unwrap();
    let status = network.get(0, "/api/v1/status").unwrap();
    let chain = status["chain_id"].as_str().unwrap().parse().unwrap();
    let account = key.account(chain);
    let blinded = Blinded::new(&[vec![1], vec![2]], &[3; 32]).unwrap();
    let elements = blinded.batch().as_bytes();
    let body = Body {
        chain,
        account,
        signer: key.public(),
        nonce: network.get(0, &format!("/api/v1/accounts/{account}")).unwrap()["nonce"]
            .as_u64()
            .unwrap(),
        expires: status["tip"]["height"].as_u64().unwrap() + 100,
        action: StudyEvaluate { study, batch: batch_digest(elements), count: 1 }.into(),
    };
    let transaction = json!({ "transaction": hex::encode(key.sign(body).unwrap().encode()) });
    let config = ureq::Agent::config_builder().http_status_as_error(false).proxy(None);
    let agent: ureq::Agent = config.build().into();
    let sent = agent.post(format!("{}/api/v1/transactions", network.url(0)));
    assert!(
        sent.content_type("application/json")
            .send(transaction.to_string())
            .unwrap()
            .status()
            .is_success()
    );
    wait_for("the grant", Duration::from_secs(60), || {
        (network.get(0, &format!("/api/v1/studies/{study}"))?["spent"]["hospital-1"] == 1)
            .then_some(())
    });

    let path = format!("/api/v1/studies/{study}/evaluations?organisation=hospital-1");
    let (body, receiver) =
        ([&1u64.to_be_bytes(), elements].concat(), OrganisationId::new("hospital-1").unwrap());
    let line = Line { chain, method: "POST", path: &path, receiver, body: &body };
    let sign = |digest| key.sign_digest(digest).map(|signature| (key.public(), signature));
    let (header, _) = line.sign(account, clock::now_ms(), [1; 16], sign).unwrap();
    let asked = agent.post(format!("{}{path}", network.url(0))).header(REQUEST_HEADER, header);
    asked.send(&body[..]).unwrap().status().as_u16()
}

/// Three hospitals contribute three variants, of which the last hospital lacks the third. Returns
/// the plain sums.
fn contribute_counts(network: &Network) -> [[u64; 4]; 3] {
    let home = &network.home;
    home.write("variants.txt", "1 1 rs1 A C\n1 2 rs2 A C\n1 3 rs3 A C\n");
    let status = (0..20).map(|at| format!("S{at},{}\n", ["case", "control"][at / 10]));
    home.write("status.csv", format!("sample,status\n{}", String::from_iter(status)));
    let quotas = "--quota hospital-1=20 --quota hospital-2=20 --quota hospital-3=20";
    let propose = format!("study propose t2d --variants variants.txt {quotas}");
    assert!(run(network, 0, &propose).stderr.contains("study.sponsor"));
    done(run(network, 3, &propose));
    for member in 0..3 {
        done(run(network, member, "study approve hospital-4/t2d --revision 1"));
    }
    let mut sums = [[0; 4]; 3];
    for member in 0..3 {
        let mut vcf = "#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT".to_owned();
        vcf.extend((0..20).map(|at| format!("\tS{at}")));
        for (position, sums) in (1..).zip(&mut sums).take(3 - member / 2) {
            vcf += &format!("\nchr1\t{position}\t.\tA\tC\t.\tPASS\t.\tGT");
            for sample in 0..20 {
                let copies = (sample * sample + position + member) % (3 - sample / 10);
                vcf += ["\t0/0", "\t0|1", "\t1/1"][copies];
                sums[sample / 10 * 2] += copies as u64;
                sums[sample / 10 * 2 + 1] += 2 - copies as u64;
            }
        }
        home.write("cohort.vcf", vcf);
        let files =
            format!("--variants variants.txt --phenotypes status.csv --out {member}.counts");
        done(run(
            network,
            member,
            &format!("genomics contribute hospital-4/t2d cohort.vcf {files} --absent missing"),
        ));
    }
    sums
}

fn finalise_counts(network: &Network, sums: &[[u64; 4]; 3]) {
    let finalise = |files: &str| {
        run(
            network,
            3,
            &format!(
                "genomics finalise hospital-4/t2d {files} --variants variants.txt --out result"
            ),
        )
    };
    let mut changed = network.home.read("2.counts");
    *changed.last_mut().unwrap() ^= 1;
    network.home.write("changed.counts", changed);
    for (last, reason) in
        [("1.counts", "study.hospitals"), ("changed.counts", "study.contribution")]
    {
        let refused = finalise(&format!("0.counts 1.counts {last}"));
        assert!(refused.code == Some(1) && refused.stderr.contains(reason), "{}", refused.all());
    }
    let result = done(finalise("2.counts 0.counts 1.counts"));
    let found = [0, 1, 2].map(|at| result["variants"][at]["association"]["alleles"].clone());
    assert_eq!(found, [json!(sums[0]), json!(sums[1]), Value::Null]);
    assert_eq!(
        super::names(&network.home.path("result")),
        ["report.html", "results.csv", "results.json"]
    );
}

#[test]
fn hospitals_release_the_same_pseudonyms_within_their_quotas_and_add_encrypted_counts() {
    let mut network = Network::started(4);
    let home = &network.home;
    home.ok(&["synth", "--patients", "60", "--seed", "1", "--formats", "csv", "--out", "all"]);
    let all = home.text("all/patients.csv");
    let (header, rows) = all.split_once('\n').unwrap();
    let rows: Vec<&str> = rows.lines().collect();
    // Twenty patients are in both hospitals, and the second has its own numbers for them.
    home.write("east.csv", format!("{header}\n{}\n", rows[..40].join("\n")));
    home.write("west.csv", format!("{header}\nB{}\n", rows[20..].join("\nB")));
    home.write("plan.toml", PLAN);
    for key in ["0.key", "1.key"] {
        home.write_key(key);
    }

    let propose = "study propose diabetes --quota hospital-1=100 --quota hospital-2=100";
    let id: Digest = done(run(&network, 0, propose))["study"].as_str().unwrap().parse().unwrap();
    let approve = format!("study approve {STUDY} --revision 1");
    done(run(&network, 0, &approve));
    assert!(make(&network, 0, "east.csv").stderr.contains("study.not_granted"));
    done(run(&network, 1, &approve));
    let show = |network: &Network| done(run(network, 0, &format!("study show {STUDY}")));
    let key_of = |network: &Network, ceremony: u64| -> Value {
        wait_for("the key", Duration::from_secs(180), || {
            Some(show(network)["key"].take()).filter(|key| key["ceremony"] == ceremony)
        })
    };
    let key = key_of(&network, 1);
    assert_eq!(status_of_an_understated_batch(&network, id), 403);
    let first = done(make(&network, 0, "east.csv"));
    assert_eq!((&first["patients"], &first["faults"]), (&json!(40), &json!([])));
    assert_eq!(first["charged"], first["evaluations"]);
    assert_eq!(done(make(&network, 0, "east.csv"))["charged"], 0);
    let beyond = make(&network, 0, "all/patients.csv");
    assert!(beyond.code == Some(1) && beyond.stderr.contains("study.quota"), "{}", beyond.all());
    assert_eq!(show(&network)["spent"]["hospital-1"], first["charged"].as_u64().unwrap() + 1);

    let sums = contribute_counts(&network);

    // New shares replace the old ones, and then a member goes down.
    done(run(&network, 2, &format!("study reshare {STUDY}")));
    assert_eq!(key_of(&network, 2)["public_key"], key["public_key"]);
    wait_for("the old share to be erased", Duration::from_secs(60), || {
        (!secrets(&network, 3).contains(&format!("study-{id}-1"))).then_some(())
    });
    network.kill(3);
    let second = done(make(&network, 1, "west.csv"));
    assert_eq!(second["faults"], json!([{ "member": "hospital-4", "lied": false }]));

    let home = &network.home;
    let released = [0, 1].map(|it| {
        let export = EXPORTS[it];
        let line = format!(
            "deid {export} --plan plan.toml --key {it}.key --study {STUDY} --out release-{it}"
        );
        home.ok(&line.split(' ').collect::<Vec<_>>());
        let released =
            BTreeSet::from_iter(home.column(&format!("release-{it}/{export}"), "patient_id"));
        assert_eq!(
            released,
            BTreeSet::from_iter(home.column(&format!("links-{it}.csv"), "pseudonym"))
        );
        released
    });
    assert_eq!(released[0].intersection(&released[1]).count(), 20);
    home.ok(&["verify", "release-1/receipt.json", "--raw", "west.csv", "--key", "1.key"]);
    let matches = home.ok(&["linkage", "match", "links-0.csv", "links-1.csv", "--json"]).json();
    assert_eq!((&matches["persons"], &matches["in_several"]), (&json!(60), &json!(20)));

    finalise_counts(&network, &sums);
    done(run(&network, 1, &format!("study close {STUDY}")));
    done(run(&network, 0, "study close hospital-4/t2d"));
    wait_for("the shares to be erased", Duration::from_secs(60), || {
        (0..3).all(|member| secrets(&network, member).is_empty()).then_some(())
    });
    assert!(make(&network, 0, "east.csv").stderr.contains("study.closed"));
}
