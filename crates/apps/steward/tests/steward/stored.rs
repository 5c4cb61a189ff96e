//! What released programs stored still opens. The archives in `tests/stored` were written by the
//! commits in their names, from synthetic data and with keys that serve nothing else.

use super::Home;

#[test]
fn stored_releases_are_repeated_from_their_raw_data() {
    for archive in ["releases-1e283d49", "releases-52e9655f"] {
        let home = Home::new();
        home.unpack("steward", archive);
        for release in ["hipaa-limited-data-set", "hipaa-safe-harbor"] {
            let receipt = format!("{release}/receipt.json");
            home.ok(&["verify", &receipt, "--raw", "raw", "--key", "test-key"]);
        }
    }
}
