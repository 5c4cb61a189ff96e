//! The archives of `consortium.sh`: a hospital with projects, refusals, a job and challenges.

use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::Value;

use super::delivery::{DATES, Delivery, LABELS, PSEUDONYMS};
use super::start_stored;
use crate::network::{Network, wait_for};
use crate::{Said, names};

const TIMEOUT: Duration = Duration::from_secs(120);

/// Of the 150 patients, one objected, one signed nothing, and one withdrew.
const CONSENTING: usize = 147;

#[test]
fn a_consortium_of_0_4_opens_whole() {
    let consortium = Consortium::start("f0dc6228");
    consortium.assert_has_its_records();
    consortium.assert_has_its_refusals();
    consortium.assert_serves_its_deliveries();
    consortium.assert_serves_its_answer();
    consortium.ok("institute", "script verify results --genesis network/genesis.toml");
    consortium.assert_audits_convict_nobody();
}

#[test]
fn projects_of_0_4_go_on_with_new_patients() {
    Consortium::start("f0dc6228").assert_delivers_february();
}

#[test]
fn projects_of_0_4_pass_on_a_withdrawal() {
    Consortium::start("f0dc6228").assert_passes_on_a_withdrawal();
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

/// A stored consortium whose node runs this program.
struct Consortium {
    network: Network,
}

impl Consortium {
    fn start(commit: &str) -> Consortium {
        let network = start_stored(&format!("consortium-{commit}.tar.xz"));
        let consortium = Consortium { network };
        let height = consortium.stored("block")["height"].as_u64().unwrap();
        consortium.network.reach(0, height);
        consortium
    }

    fn assert_has_its_records(&self) {
        let block = self.stored("block");
        assert_eq!(self.get(&format!("blocks/{}", block["height"]))["digest"], block["digest"]);
        for route in ["datasets", "contracts", "requests", "releases", "jobs", "challenges"] {
            for record in self.stored(route)["items"].as_array().unwrap() {
                let path = format!("{route}/{}", record["id"].as_str().unwrap());
                assert_includes(&self.get(&path)["value"], &record["value"], &path);
            }
        }
    }

    fn assert_has_its_refusals(&self) {
        for (patient, decision) in [(4, "consent"), (5, "objection"), (7, "withdrawal")] {
            let extract = format!("consent extract --record {patient} --dir network/hospital-1");
            self.ok("hospital-1", &format!("{extract} --out {decision}.json"));
            let verify = format!("consent verify {decision}.json --genesis network/genesis.toml");
            self.ok("regulator", &verify);
            let proof = self.network.home.text(&format!("{decision}.json"));
            assert!(proof.contains(&format!("\"{decision}\"")), "{proof}");
        }
    }

    fn assert_serves_its_deliveries(&self) {
        let home = &self.network.home;
        for label in self.projects() {
            self.fetch(&label, self.stored_version());
            for file in names(&home.path(&format!("first/{label}"))) {
                let [fetched, stored] =
                    ["next", "first"].map(|folder| home.read(&format!("{folder}/{label}/{file}")));
                assert!(fetched == stored, "{label}/{file}");
            }
        }
    }

    fn assert_serves_its_answer(&self) {
        let job = &self.stored("jobs")["items"][0];
        self.ok("institute", &format!("job fetch {} --out again", job["id"].as_str().unwrap()));
        let home = &self.network.home;
        assert_eq!(home.text("again/answer.csv"), home.text("answer/answer.csv"));
    }

    /// The earlier program answered one challenge that is still open. This one answers the others.
    fn assert_audits_convict_nobody(&self) {
        let open = &self.stored("challenges")["items"][0];
        let mut challenges = vec![open["id"].as_str().unwrap().to_owned()];
        challenges.extend(self.releases().iter().map(|release| self.challenge(release)));
        for challenge in challenges {
            let said = self.run("regulator", &format!("audit check {challenge}"));
            assert!(matches!(said.code, Some(0 | 3)), "{}", said.all());
        }
        for release in self.releases() {
            assert_eq!(self.get(&format!("releases/{release}"))["value"]["failed"], Value::Null);
        }
    }

    fn assert_delivers_february(&self) {
        let home = &self.network.home;
        for dataset in names(&home.path("february")) {
            let source = self.network.folder(0).join(&dataset);
            std::fs::rename(&source, home.path(&format!("january-{dataset}"))).unwrap();
            std::fs::rename(home.path("february").join(&dataset), source).unwrap();
        }
        wait_for("the datasets' next versions", TIMEOUT, || {
            let datasets = self.get("datasets");
            let mut datasets = datasets["items"].as_array()?.iter();
            datasets.all(|dataset| dataset["version"] == 2).then_some(())
        });
        for label in self.projects() {
            self.ok("institute", &format!("project order hospital-1/{label}"));
        }

        for label in self.projects() {
            let next = self.fetch(&label, self.stored_version() + 1);
            let second = self.delivery("second", &label);
            assert_eq!((next.patients().len(), second.patients()), (CONSENTING, next.patients()));
            next.assert_keeps(&second, &[PSEUDONYMS, DATES].concat());
            next.assert_keeps(&self.delivery("first", &label), LABELS);
            let [listed, stored] = ["next", "second"]
                .map(|folder| home.text(&format!("{folder}/{label}/delivery-withdrawn.lst")));
            assert_eq!(listed, stored, "{label}");
        }

        // These deliveries are this program's own, so an audit must not abstain.
        for release in self.releases() {
            self.ok("regulator", &format!("audit check {}", self.challenge(&release)));
        }
    }

    /// Such a delivery reads the version of the dataset that the earlier program registered.
    fn assert_passes_on_a_withdrawal(&self) {
        let form = "--form withdrawal-v1 --form-of form.pdf --dir network/hospital-1";
        self.ok("hospital-1", &format!("consent record withdrawal --record 8 {form}"));
        for label in self.projects() {
            let next = self.fetch(&label, self.stored_version() + 1);
            let first = self.delivery("first", &label);
            let gone = Vec::from_iter(&first.patients() - &next.patients());
            let listed = self.network.home.text(&format!("next/{label}/delivery-withdrawn.lst"));
            assert!(gone.len() == 1 && listed.contains(gone[0]), "{label}: {gone:?}");
            assert!(next.patients().is_subset(&first.patients()), "{label}");

            let remaining = first.of_patients(&next.patients());
            next.assert_keeps(&remaining, &[PSEUDONYMS, DATES, LABELS].concat());
        }
    }

    /// The labels of the contracts under which the institute has deliveries.
    fn projects(&self) -> Vec<String> {
        names(&self.network.home.path("first"))
    }

    /// The releases of those projects, which are the oldest ones.
    fn releases(&self) -> Vec<String> {
        let stored = self.stored("releases");
        let oldest = stored["items"].as_array().unwrap().iter().rev().take(self.projects().len());
        oldest.map(|release| release["id"].as_str().unwrap().to_owned()).collect()
    }

    /// The number of the deliveries in `first`.
    fn stored_version(&self) -> u64 {
        let stored = self.stored("releases");
        stored["items"].as_array().unwrap().last().unwrap()["version"].as_u64().unwrap()
    }

    /// Waits for the delivery with this number, and fetches it into `next`.
    fn fetch(&self, label: &str, version: u64) -> Delivery {
        let index = self.projects().iter().position(|project| project == label).unwrap();
        let release = &self.releases()[index];
        wait_for(&format!("delivery {version} of {label}"), TIMEOUT, || {
            (self.get(&format!("releases/{release}"))["version"] == version).then_some(())
        });
        std::fs::create_dir_all(self.network.home.path("next")).unwrap();
        self.eventually("institute", &format!("release fetch {release} --out next/{label}"));
        self.ok("institute", &format!("verify next/{label}/receipt.json"));
        self.delivery("next", label)
    }

    fn delivery(&self, folder: &str, label: &str) -> Delivery {
        Delivery::read(&self.network.home.path(folder).join(label))
    }

    /// All challenges of a year share a quota of 50 rows or so, and each draw counts twice.
    fn challenge(&self, release: &str) -> String {
        let said = self.ok("regulator", &format!("audit challenge {release} --rows 4 --json"));
        said.json()["challenge"].as_str().unwrap().to_owned()
    }

    fn start_runner(&self) -> Runner {
        let mut command = self.command("hospital-1", "script serve hosted --account runner.key");
        Runner(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
    }

    /// What the earlier program's node answered on a route.
    fn stored(&self, route: &str) -> Value {
        serde_json::from_str(&self.network.home.text(&format!("ledger/{route}.json"))).unwrap()
    }

    fn get(&self, route: &str) -> Value {
        wait_for(route, TIMEOUT, || self.network.get(0, &format!("/api/v1/{route}")))
    }

    /// A command of a member's administrator.
    fn command(&self, member: &str, line: &str) -> Command {
        let mut command = self.network.home.command(&Vec::from_iter(line.split(' ')));
        command.env("MEDVEIL_NODE", self.network.url(0));
        command.env("MEDVEIL_ACCOUNT", format!("network/{member}/keys/administrator.key"));
        command
    }

    fn run(&self, member: &str, line: &str) -> Said {
        Said::from(self.command(member, line).output().unwrap())
    }

    #[track_caller]
    fn ok(&self, member: &str, line: &str) -> Said {
        let said = self.run(member, line);
        assert_eq!(said.code, Some(0), "{line}: {}", said.all());
        said
    }

    fn eventually(&self, member: &str, line: &str) {
        wait_for(line, TIMEOUT, || (self.run(member, line).code == Some(0)).then_some(()));
    }
}

/// The process that runs hosted scripts. Dropping it kills it.
struct Runner(Child);

impl Drop for Runner {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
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
