//! The archives of `store.sh`: a node with one dataset, which was killed.

use super::archive::unpack;
use super::start_stored;
use crate::Home;

#[test]
fn a_receipt_of_parquet_has_the_registered_root() {
    let home = Home::new();
    unpack(&home, "steward", "releases-52e9655f.tar.gz");
    let root = |out: &str| {
        let receipt = home.text(&format!("{out}/receipt.json"));
        serde_json::from_str::<serde_json::Value>(&receipt).unwrap()["input_root"].clone()
    };
    let release = |input: &str, study: &str, out: &str| {
        let plan = ["--plan", "hipaa-safe-harbor", "--key", "k.key"];
        home.ok(&[&["deid", input, "--study", study, "--out", out], &plan[..]].concat());
    };
    release("raw/labs.parquet", "labs", "before");
    for (input, label) in [("raw/labs.parquet", "labs"), ("zoned", "visits")] {
        let dry_run = ["--label", label, "--key", "k.key", "--dry-run", "--json"];
        let said = home.ok(&[&["dataset", "register", input], &dry_run[..]].concat());
        release(input, label, label);
        assert_eq!(root(label), said.json()["fingerprint"]["root"], "{input}");
        home.ok(&["verify", &format!("{label}/receipt.json"), "--raw", input, "--key", "k.key"]);
    }
    assert_ne!(root("before"), root("labs"));
    assert_eq!(home.read("before/labs.parquet"), home.read("labs/labs.parquet"));
    home.ok(&["verify", "before/receipt.json", "--raw", "raw/labs.parquet", "--key", "k.key"]);
}

#[test]
fn a_stored_network_keeps_its_records_and_goes_on() {
    continue_network("network-ac77c8d", "b189a16c0d4cba2c");
    continue_network("network-1e283d49", "e3fd4f8737ca64e2");
    continue_network("network-52e9655f", "37d17ba46d0f022f");
    continue_network("network-ae24e147", "82bd47ff6a555515");
    continue_network("network-65757388", "030d1dbad836437e");
}

/// `third_block` is the start of the digest that the earlier program gave for that block.
fn continue_network(archive: &str, third_block: &str) {
    let network = start_stored(&format!("{archive}.tar.gz"));
    network.reach(0, 20);
    let block = network.get(0, "/api/v1/blocks/3").unwrap();
    assert!(block["digest"].as_str().unwrap().starts_with(third_block), "{archive}");
    assert!(network.note(0, 1) > 20);

    // The oldest of these nodes has no `[api]`.
    let stranger = ureq::get(format!("{}/api/v1/patients", network.url(0))).call();
    assert!(matches!(stranger, Err(ureq::Error::StatusCode(401))), "{archive}");

    // Its dataset was registered before labels were noted beside the key.
    let datasets = network.get(0, "/api/v1/datasets").unwrap();
    let (home, folder) = (&network.home, network.dir(0));
    let (input, key) =
        (format!("{folder}/labs.parquet"), format!("{folder}/keys/dataset-labs.key"));
    let plan = ["--plan", "hipaa-safe-harbor", "--study", "labs", "--out", "out"];
    home.ok(&[&["deid", &input, "--key", &key], &plan[..]].concat());
    let root = datasets["items"][0]["value"]["fingerprint"]["root"].as_str().unwrap();
    assert!(home.text("out/receipt.json").contains(&format!("\"input_root\": \"{root}\"")));
}
