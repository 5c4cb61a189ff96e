//! One fact about a patient, proven on four node processes.

use serde_json::{Value, json};

use super::Said;
use super::custody::done;
use super::network::Network;

const DIAGNOSES: &str = "patient_id,diagnosis_code,recorded_date
P0000017,E11.900,2026-03-02
P0000017,I10.x00,2026-03-02
P0000018,E11.900,2026-04-05
P0000019,J18.900,2026-04-06
";

const LABS: &str = "患者编号;检验项目;结果;单位;采样日期
P0000017;HbA1c;7,9;%;2026年3月2日
P0000017;CRP;<5;mg/L;2026年3月2日
P0000018;HbA1c;6,4;%;2026年4月5日
P0000019;HbA1c;5,2;%;2026年4月6日
";

/// The first member is the hospital, and the second asks.
struct Scene(Network);

impl Scene {
    /// Runs a command without a node.
    fn offline(&self, line: &str) -> Said {
        let words: Vec<&str> = line.split(' ').collect();
        self.0.home.run(&[&["proof"], &words[..], &["--json"]].concat())
    }

    /// Runs a command as a member's administrator.
    fn run(&self, member: usize, line: &str, more: &[&str]) -> Said {
        let (node, key) = (self.0.url(0), format!("{}/keys/administrator.key", self.0.dir(member)));
        let words: Vec<&str> = line.split(' ').collect();
        let common = ["--node", &node, "--account", &key, "--json"];
        self.0.home.run(&[&["proof"], &words[..], more, &common].concat())
    }

    fn issue(&self, patient: &str, rest: &str) -> Value {
        let line = format!("issue diagnoses.csv labs.csv --key k --patient {patient} {rest}");
        done(self.run(0, &line, &[]))
    }

    fn offer(&self, patient: &str, out: &str) {
        let line =
            format!("offer --hospital hospital-1 --patient {patient} --purpose claims --out {out}");
        let facts = ["--fact", "diagnosis E10-E14", "--fact", "HbA1c >= 6.5 % since 2026-03-02"];
        done(self.run(1, &line, &facts));
    }

    /// Copies a file with another value of a field.
    fn forge(&self, from: &str, to: &str, field: &str, value: Value) {
        let mut file = self.read(from);
        file[field] = value;
        self.0.home.write(to, file.to_string());
    }

    fn read(&self, name: &str) -> Value {
        serde_json::from_str(&self.0.home.text(name)).unwrap()
    }
}

#[track_caller]
fn fails(said: Said, code: i32, reason: &str) {
    assert!(said.code == Some(code) && said.stderr.contains(reason), "{}", said.all());
    assert!(!said.all().contains("P00000"), "{}", said.all());
}

#[test]
fn a_fact_is_proven_once_for_its_asker_and_patient_until_it_is_revoked() {
    let scene = Scene(Network::shared());
    let home = &scene.0.home;
    home.write("diagnoses.csv", DIAGNOSES);
    home.write("labs.csv", encoding_rs::GB18030.encode(LABS).0);
    for wallet in ["wallet.key", "thief.key"] {
        home.ok(&["account", "new", "--out", wallet]);
    }
    done(scene.run(0, "publish-key --key k", &[]));
    fails(scene.run(0, "publish-key --key k", &[]), 1, "--replace");
    done(scene.offline("request hospital-1 --wallet wallet.key --out request"));
    let issued = scene.issue("P0000017", "--request request --out mine");
    assert_eq!((&issued["records"], &issued["skipped"]), (&json!(3), &json!(1)), "{issued}");
    assert_eq!(issued["undated"], 0);
    let rows = "P0000017,E11.9,46083\nP0000017,I10,03/04/2026\nP0000017,J45,\nP0000018,I10,?\n";
    home.write("serial.csv", format!("patient_id,icd10,recorded_date\n{rows}"));
    let line = "issue serial.csv --code icd10 --key k --patient P0000017 --out serial";
    let said = scene.run(0, line, &[]);
    assert!(said.stderr.contains("the date of 1 row cannot be read"), "{}", said.all());
    assert_eq!(done(said)["undated"], 1);
    let line = "issue labs.csv --key k --patient P0000017 --out none";
    fails(scene.run(0, line, &["--value", "wert"]), 2, "no table has a column `wert`");

    // The wallet answers. The proof is of no use for another asker or patient, or a second time.
    scene.offer("P0000017", "offer");
    scene.offer("P0000018", "other");
    let make = |offer: &str, rest: &str| {
        scene.offline(&format!("make {offer} --credentials {rest} --out proof --overwrite"))
    };
    fails(make("offer", "mine --wallet thief.key"), 1, "another key");
    fails(make("other", "mine --wallet wallet.key"), 1, "another patient");
    fails(make("offer", "request --wallet wallet.key"), 2, "proof issue");
    done(make("offer", "mine --wallet wallet.key"));
    fails(scene.run(1, "show offer", &[]), 1, "not proven");
    fails(scene.run(2, "verify offer proof", &[]), 1, "proof.not_yours");
    scene.forge("proof", "lent", "offer", scene.read("other")["id"].take());
    fails(scene.run(1, "verify other lent", &[]), 1, "proof.rejected");
    let verified = done(scene.run(1, "verify offer proof --out result", &[]));
    assert_eq!(verified["holds"], true);
    fails(scene.run(1, "verify offer proof", &[]), 1, "proof.answered");
    let height = verified["height"].as_u64().unwrap();
    (0..4).for_each(|member| scene.0.reach(member, height));
    scene.0.agree(height);

    // The result names nobody, and holds offline for that patient only.
    let page = home.text("result/report.html");
    assert!(page.contains("a result for HbA1c of at least 6.5 %") && page.contains("不低于 6.5 %"));
    let evidence = String::from_utf8_lossy(&home.read("result/offer.evidence")).into_owned();
    assert!(!page.contains("P0000017") && !evidence.contains("P0000017"));
    let cited =
        format!("--evidence result/offer.evidence --genesis {}/genesis.toml", scene.0.dir(3));
    done(scene.offline(&format!("show offer {cited}")));
    scene.forge("offer", "renamed", "patient", json!("P0000018"));
    fails(scene.offline(&format!("show renamed {cited}")), 1, "another patient");

    // The hospital answers too, but not with a value under the threshold.
    scene.issue("P0000018", "--out low");
    fails(make("other", "low --key k"), 1, "no record satisfies condition 2");
    scene.issue("P0000017", "--out own");
    scene.offer("P0000017", "second");
    done(make("second", "own --key k"));
    fails(scene.run(0, "revoke --patient P0000071 --key k", &[]), 1, "--unlisted");
    done(scene.run(0, "revoke --patient P0000018 --key k", &[]));
    fails(scene.run(1, "verify second proof", &[]), 1, "proof.outdated");
    done(scene.run(1, "refresh second", &[]));
    done(make("second", "own --key k"));
    done(scene.run(1, "verify second proof", &[]));

    done(scene.run(0, "revoke --patient P0000017 --key k", &[]));
    scene.offer("P0000017", "third");
    fails(make("third", "mine --wallet wallet.key"), 1, "revoked");
}
