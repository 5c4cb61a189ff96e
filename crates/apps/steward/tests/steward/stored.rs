//! What released programs stored still opens. The archives in `tests/stored` were written by the
//! commits in their names, from synthetic data and with keys that serve nothing else.

use super::Home;

#[test]
fn stored_releases_are_repeated_from_their_raw_data() {
    for commit in ["1e283d49", "52e9655f", "ae24e147", "65757388"] {
        let home = Home::new();
        home.unpack("steward", &format!("releases-{commit}"));
        for release in ["hipaa-limited-data-set", "hipaa-safe-harbor"] {
            let receipt = format!("{release}/receipt.json");
            home.ok(&["verify", &receipt, "--raw", "raw", "--key", "test-key"]);
        }
    }
}

#[test]
fn a_stored_study_goes_on_as_the_earlier_program_continued_it() {
    continue_study("releases-ae24e147", "hipaa-limited-data-set");
    continue_study("releases-65757388", "research-cohort");
}

/// The archive has the study's record after its first delivery, and the tables of its second.
fn continue_study(archive: &str, plan: &str) {
    let home = Home::new();
    home.unpack("steward", archive);
    home.ok(&["verify", "first/receipt.json", "--raw", "january", "--key", "test-key"]);

    let study = ["--schema", "dictionary.toml", "--key", "test-key", "--study", "heart"];
    home.ok(&[&["deid", "february", "--plan", plan, "--out", "next"], &study[..]].concat());
    for table in ["patients.csv", "visits.csv"] {
        let [now, then] = ["next", "second"].map(|folder| home.read(&format!("{folder}/{table}")));
        assert!(now == then, "{archive}: {table}");
    }
}
