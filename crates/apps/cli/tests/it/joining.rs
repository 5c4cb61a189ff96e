//! A consortium that is set up by commands alone: cards, staff, sources and plans.

mod catalogue;

use std::collections::{BTreeMap, BTreeSet};
use std::process::{Child, Stdio};
use std::time::Duration;

use serde_json::Value;

use super::network::{free_ports, wait_for};
use super::{Home, Said};

const PLAN: &str = r#"
[plan]
name = "own"
version = 1
release-model = "controlled"

[[rule]]
match = { column = "Id" }
action = "pseudonymize"

[[rule]]
match = { column = "PATIENT" }
action = "pseudonymize"

[[rule]]
match = { column = "GENDER" }
action = "keep"
"#;

const TIMEOUT: Duration = Duration::from_secs(120);

/// Members in one folder. Dropping it kills their nodes.
struct Consortium {
    home: Home,
    urls: BTreeMap<&'static str, String>,
    nodes: Vec<Child>,
}

impl Consortium {
    /// Makes the hospitals' cards and the genesis.
    fn found(hospitals: &[&'static str]) -> Self {
        let mut this = Self { home: Home::new(), urls: BTreeMap::new(), nodes: Vec::new() };
        hospitals.iter().for_each(|name| this.card(name, "--role hospital"));
        this.list(hospitals);
        this.ok("network new --members members.toml --out net");
        this
    }

    fn list(&self, members: &[&str]) {
        let cards: Vec<_> = members.iter().map(|name| format!("{name}/card.toml")).collect();
        let head = "chain = 'trial'\nepoch-length = 16\nparameters = { min-validators = 1 }";
        self.home.write("members.toml", format!("{head}\ncards = {cards:?}\n"));
    }

    fn card(&mut self, name: &'static str, options: &str) {
        let mut pairs = std::iter::repeat_with(|| free_ports(2));
        let port = pairs.find(|pair| pair[0] + 1 == pair[1]).unwrap()[0];
        self.ok(&format!("node card {name} --name {name} --address 127.0.0.1:{port} {options}"));
        self.urls.insert(name, format!("http://127.0.0.1:{}", port + 1));
    }

    /// Lets members join, through the node of `a` if they are not founders, and runs their nodes.
    fn start(&mut self, members: &[&str]) {
        for name in members {
            self.ok(&format!("node join --dir {name} --genesis net/genesis.toml @a"));
            let mut command = self.home.command(&["node", "run", "--dir", name]);
            self.nodes.push(command.stderr(Stdio::null()).spawn().unwrap());
        }
        for name in members {
            let status = format!("node status --dir {name}");
            wait_for(name, TIMEOUT, || (self.run(&status).code == Some(0)).then_some(()));
        }
    }

    /// Runs a command line, in which `@a` is the node of `a`, and `+a` its first administrator.
    fn run(&self, line: &str) -> Said {
        let words = line.split(' ').map(|word| match word.split_at_checked(1) {
            Some(("@", member)) => format!("--node={}", self.urls[member]),
            Some(("+", member)) => format!("--account={member}/keys/administrator.key"),
            _ => word.to_owned(),
        });
        self.home.command(&[]).args(words).output().unwrap().into()
    }

    #[track_caller]
    fn ok(&self, line: &str) -> Value {
        let said = self.run(&format!("{line} --json"));
        assert_eq!(said.code, Some(0), "{line}: {}", said.all());
        said.json()
    }

    #[track_caller]
    fn refused(&self, line: &str, reason: &str) {
        let said = self.run(line);
        assert!(said.code != Some(0) && said.stderr.contains(reason), "{line}: {}", said.all());
    }

    fn get(&self, member: &str, path: &str) -> Option<Value> {
        let client = medveil_client::Client::new(&self.urls[member]).unwrap();
        client.get(&format!("/api/v1/{path}")).ok()
    }

    /// Tables that name their patient column differently, as Synthea's do.
    fn extract(&self) {
        let (mut patients, mut encounters) = ("Id,GENDER\n".to_owned(), "Id,PATIENT\n".to_owned());
        for number in 0..40 {
            patients += &format!("P{number:05},{}\n", ["F", "M"][number % 2]);
            encounters += &format!("E1{number:05},P{number:05}\nE2{number:05},P{number:05}\n");
        }
        std::fs::create_dir(self.home.path("extract")).unwrap();
        self.home.write("extract/patients.csv", patients);
        self.home.write("extract/encounters.csv", encounters);
    }
}

impl Drop for Consortium {
    fn drop(&mut self) {
        for node in &mut self.nodes {
            let _ = node.kill().and_then(|()| node.wait());
        }
    }
}

#[test]
fn a_founder_gets_no_keys_and_cannot_alter_a_card() {
    let net = Consortium::found(&["a"]);
    assert_eq!(super::names(&net.home.path("net")), ["genesis.toml"]);
    net.refused("node card a --name A --role hospital", "node.exists");
    let (card, key) = (net.home.text("a/card.toml"), net.ok("account new --out x.key"));
    let forged = format!("administrators = [{}, ", key["key"]);
    net.home.write("a/card.toml", card.replace("administrators = [", &forged));
    net.ok("network new --members members.toml --out forged");
    net.home.write("a/card.toml", card.replace("format = 1", "format = 2"));
    net.refused("network new --members members.toml --out newer", "node.data_newer");
    net.home.write("a/card.toml", card);
    net.refused("node join --dir a --genesis forged/genesis.toml", "differs from its card");
    net.ok("node join --dir a --genesis net/genesis.toml");
    net.refused("node join --dir a --genesis net/genesis.toml", "has joined already");
    assert!(!medveil_node::Folder::new(net.home.path("a")).settings().unwrap().api.open);
}

#[test]
fn cards_need_separate_ports_and_remote_nodes_need_tls() {
    let net = Consortium::found(&["a"]);
    let address = net.urls["a"].trim_start_matches("http://");
    net.ok(&format!("node card b --name B --role hospital --address {address}"));
    net.list(&["a", "b"]);
    net.refused("network new --members members.toml --out two", "a node needs two ports");
    net.ok("node card far --name Far --role hospital --address far.invalid:7001");
    net.list(&["far"]);
    net.refused("network new --members members.toml --out two", "relying-party");
    net.refused("node join --dir far --genesis net/genesis.toml @a", "--tls-certificate");
    net.refused("governance propose admit far/card.toml @a +a", "with --genesis");
}

#[test]
fn an_admission_with_a_strangers_key_is_noticed() {
    let mut net = Consortium::found(&["a"]);
    net.start(&["a"]);
    net.card("b", "--role hospital --genesis net/genesis.toml");
    let card = medveil_node::Card::read(&net.home.path("b/card.toml")).unwrap();
    let (own, other) = (card.administrators.first().unwrap(), net.ok("account new --out x.key"));
    let other = other["key"].as_str().unwrap();
    net.ok(&format!(
        "governance propose admit-organisation b --name b --role hospital --administrator {own} \
         {other} @a +a"
    ));
    net.refused("node join --dir b --genesis net/genesis.toml @a", "differs from its card");
}

#[test]
fn staff_are_managed_by_name_and_a_leaving_administrator_needs_no_vote() {
    let mut net = Consortium::found(&["a"]);
    net.start(&["a"]);
    for role in ["research", "regulator"] {
        net.ok(&format!("node card {role} --name {role} --role {role}"));
        net.ok(&format!("governance propose admit {role}/card.toml @a +a"));
    }
    let first = net.ok("account list @a +a")["items"][0]["account"].as_str().unwrap().to_owned();
    assert!(net.run("account list @a +a").stderr.contains("only one administrator"));
    for name in ["li", "wu"] {
        net.ok(&format!("account new --out {name}.key --public-out {name}.pub"));
    }
    net.refused("account add --public-key li.key @a +a", "expected a public key");
    let add = "account add --public-key li.pub --name 李娜 --login li @a +a";
    assert_eq!([&net.ok(add)["opened"], &net.ok(add)["opened"]], [true, false]);
    net.refused("account add --public-key wu.pub --login li @a +a", "has this login");
    net.refused("account add --public-key li.pub --name X @a --account li.key", "not_allowed");
    for reader in ["--account li.key", "+regulator"] {
        let listed = net.run(&format!("account list --organisation a @a {reader}"));
        assert!(listed.stdout.contains("李娜"), "{}", listed.all());
    }
    net.refused("account list --organisation a @a +research", "not_allowed");
    for public in ["transactions", "events", "accounts"] {
        assert!(!net.get("a", public).unwrap().to_string().contains("李娜"));
    }

    net.ok("account add --public-key wu.pub --capacity administrator @a +a");
    net.ok(&format!("account close {first} @a --account wu.key"));
    net.refused("account list @a +a", "closed");
    net.ok("account close 李娜 @a --account wu.key");
    net.refused("account close 李娜 @a --account wu.key", "0 open accounts");
    net.ok("account add --public-key li.pub --name= --login= @a --account wu.key");
    assert!(!net.home.text("a/data/staff.json").contains("李娜"));
}

#[test]
fn a_source_that_cannot_be_released_is_refused_at_once() {
    let mut net = Consortium::found(&["a"]);
    net.start(&["a"]);
    net.extract();
    let add = "dataset add extract --label visits --dir a";
    net.refused(&format!("{add} --patient Id"), "no id in `Id` occurs in another table");
    net.refused(&format!("{add} --patient mrn"), "no column `mrn`");
    net.refused("dataset add missing --label visits --dir a", "missing");
    net.ok(&format!("{add} --dry-run"));
    assert!(!net.home.path("a/datasets.d").exists());
    assert_eq!(net.ok(add)["contents"]["patients"], 40);
    net.refused(add, "has this dataset already");

    let add = "dataset add extract/patients.csv --label people --patient Id --dir a";
    net.refused(add, "`--issuer hospital`");
    net.refused(&format!("{add} --dry-run"), "`--issuer people`");
    net.ok(&format!("{add} --issuer hospital"));
    assert_eq!(net.ok("dataset list @a")["items"].as_array().unwrap().len(), 2);
}

#[test]
fn a_later_member_releases_under_anothers_plan_without_any_restart() {
    let mut net = Consortium::found(&["a", "b", "c"]);
    net.start(&["a", "b", "c"]);
    net.card("d", "--role hospital --genesis net/genesis.toml");
    net.refused("node join --dir d --genesis net/genesis.toml @a", "not admitted yet");
    net.ok("governance propose admit d/card.toml @a +a");
    if net.ok("governance vote 1 --approve @a +b")["status"] == "open" {
        net.ok("governance vote 1 --approve @a +c");
    }
    net.start(&["d"]);
    net.extract();
    for member in ["d", "a"] {
        net.ok(&format!("dataset add extract --label visits --dir {member}"));
    }
    net.home.write("own.toml", PLAN);
    net.ok("contract publish --label study --template clinical-research --consent opt-out \
            --dataset a/visits d/visits --plan own.toml --min-cohort 5 --recipient b \
            --committee c @a +a");
    // The node of `d` is not asked, so it must fetch the plan for the release.
    net.ok("contract countersign a/study @a +d");
    wait_for("a share", TIMEOUT, || {
        (net.get("d", "committee")?["has_share"] == true).then_some(())
    });
    net.ok("request submit a/study --dataset d/visits --ethics-of own.toml @a +b");
    net.refused("request vote a/study --applicant a --approve @a +c", "0 requests");
    net.ok("request vote a/study --applicant b --approve @a +c");
    let fetched = net.ok("release fetch a/study --out release @a +b");
    let ids = |file, column| BTreeSet::from_iter(net.home.column(file, column));
    assert_eq!(ids("release/patients.csv", "Id").len(), 40);
    assert!(ids("release/patients.csv", "Id").is_disjoint(&ids("extract/patients.csv", "Id")));
    assert_eq!(net.ok("contract plan a/study @b +b")["plan"]["name"], "own");
    net.refused("contract plan a/study --attach plan.toml @b +b", "this digest's plan");
    net.refused("contract plan a/study --attach own.toml @a +b", "not_allowed");

    let release = fetched["release"].as_str().unwrap();
    let challenged = net.ok(&format!("audit challenge {release} --rows 60 @a +c"));
    let (challenge, owner) = (challenged["challenge"].as_str().unwrap(), &net.urls["d"]);
    net.ok(&format!("audit check {challenge} --owner-node {owner} --timeout 60 @a +c"));
}
