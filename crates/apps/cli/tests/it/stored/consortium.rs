//! Runs an archive of `consortium.sh`: a hospital with projects, refusals, a job and challenges.

use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::Value;

use super::delivery::Delivery;
use super::start_stored;
use crate::network::{Network, wait_for};
use crate::{Said, names};

pub(super) const TIMEOUT: Duration = Duration::from_secs(120);

/// A stored consortium whose node runs this program.
pub(super) struct Consortium {
    pub(super) network: Network,
}

impl Consortium {
    pub(super) fn start(commit: &str) -> Consortium {
        let network = start_stored(&format!("consortium-{commit}.tar.xz"));
        let consortium = Consortium { network };
        let height = consortium.stored("block")["height"].as_u64().unwrap();
        consortium.network.reach(0, height);
        consortium
    }

    pub(super) fn record_withdrawal(&self) {
        if !self.has_register() {
            // Forms need these ledger rules. The hospital is the only member with a vote.
            self.ok("hospital-1", "governance propose change-parameters rules=3");
        }
        let form = "--form withdrawal-v1 --form-of form.pdf --dir network/hospital-1";
        self.ok("hospital-1", &format!("consent record withdrawal --record 8 {form}"));
    }

    /// Whether the hospital recorded forms. Its withdrawal then caused a second delivery.
    pub(super) fn has_register(&self) -> bool {
        self.stored_version() == 2
    }

    /// The labels of the contracts under which the institute has deliveries.
    pub(super) fn projects(&self) -> Vec<String> {
        names(&self.network.home.path("first"))
    }

    /// The releases of those projects, which are the oldest ones.
    pub(super) fn releases(&self) -> Vec<String> {
        let stored = self.stored("releases");
        let oldest = stored["items"].as_array().unwrap().iter().rev().take(self.projects().len());
        oldest.map(|release| release["id"].as_str().unwrap().to_owned()).collect()
    }

    pub(super) fn release(&self, label: &str) -> String {
        let index = self.projects().iter().position(|project| project == label).unwrap();
        self.releases().remove(index)
    }

    /// The number of the deliveries in `first`.
    pub(super) fn stored_version(&self) -> u64 {
        let stored = self.stored("releases");
        stored["items"].as_array().unwrap().last().unwrap()["version"].as_u64().unwrap()
    }

    /// Waits for the delivery with this number, and fetches it into `next`.
    pub(super) fn fetch(&self, label: &str, version: u64) -> Delivery {
        let release = self.release(label);
        wait_for(&format!("delivery {version} of {label}"), TIMEOUT, || {
            (self.get(&format!("releases/{release}"))["version"] == version).then_some(())
        });
        std::fs::create_dir_all(self.network.home.path("next")).unwrap();
        self.eventually("institute", &format!("release fetch {release} --out next/{label}"));
        self.ok("institute", &format!("verify next/{label}/receipt.json"));
        self.delivery("next", label)
    }

    pub(super) fn delivery(&self, folder: &str, label: &str) -> Delivery {
        Delivery::read(&self.network.home.path(folder).join(label))
    }

    /// All challenges of a year share a quota of 50 rows or so, and each draw counts twice.
    pub(super) fn challenge(&self, release: &str) -> String {
        let said = self.ok("regulator", &format!("audit challenge {release} --rows 4 --json"));
        said.json()["challenge"].as_str().unwrap().to_owned()
    }

    pub(super) fn start_runner(&self) -> Runner {
        let mut command = self.command("hospital-1", "script serve hosted --account runner.key");
        Runner(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
    }

    /// What the earlier program's node answered on a route.
    pub(super) fn stored(&self, route: &str) -> Value {
        serde_json::from_str(&self.network.home.text(&format!("ledger/{route}.json"))).unwrap()
    }

    pub(super) fn get(&self, route: &str) -> Value {
        wait_for(route, TIMEOUT, || self.network.get(0, &format!("/api/v1/{route}")))
    }

    /// A command of a member's administrator.
    fn command(&self, member: &str, line: &str) -> Command {
        let mut command = self.network.home.command(&Vec::from_iter(line.split(' ')));
        command.env("MEDVEIL_NODE", self.network.url(0));
        command.env("MEDVEIL_ACCOUNT", format!("network/{member}/keys/administrator.key"));
        command
    }

    pub(super) fn run(&self, member: &str, line: &str) -> Said {
        Said::from(self.command(member, line).output().unwrap())
    }

    #[track_caller]
    pub(super) fn ok(&self, member: &str, line: &str) -> Said {
        let said = self.run(member, line);
        assert_eq!(said.code, Some(0), "{line}: {}", said.all());
        said
    }

    pub(super) fn eventually(&self, member: &str, line: &str) {
        wait_for(line, TIMEOUT, || (self.run(member, line).code == Some(0)).then_some(()));
    }
}

/// The process that runs hosted scripts. Dropping it kills it.
pub(super) struct Runner(Child);

impl Drop for Runner {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
