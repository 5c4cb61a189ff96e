//! The archives of `store.sh`: releases of all formats, and studies with a dictionary.

use super::archive::unpack;
use super::assert_verifies;
use super::delivery::{DATES, Delivery, LABELS, PSEUDONYMS};
use crate::Home;

#[test]
fn a_stored_release_of_all_formats_is_never_called_false() {
    for commit in ["1e283d49", "52e9655f", "ae24e147", "65757388"] {
        let home = Home::new();
        unpack(&home, "steward", &format!("releases-{commit}.tar.gz"));
        for release in ["hipaa-limited-data-set", "hipaa-safe-harbor"] {
            assert_verifies(&home, release, "raw", "test-key");
        }
    }
}

#[test]
fn a_stored_study_with_a_dictionary_goes_on() {
    continue_study("releases-ae24e147.tar.gz", "hipaa-limited-data-set");
    continue_study("releases-65757388.tar.gz", "research-cohort");
}

/// The archive has the study's record after its first delivery, and the tables of its second.
fn continue_study(archive: &str, plan: &str) {
    let home = Home::new();
    unpack(&home, "steward", archive);
    assert_verifies(&home, "first", "january", "test-key");

    let study = ["--schema", "dictionary.toml", "--key", "test-key", "--study", "heart"];
    let exports = ["--exports", "increments"];
    home.ok(
        &[&["deid", "february", "--plan", plan, "--out", "next"], &study[..], &exports].concat()
    );
    let [first, second, next] =
        ["first", "second", "next"].map(|folder| Delivery::read(&home.path(folder)));
    next.assert_keeps(&first.of_patients(&second.patients()), LABELS);
    next.assert_keeps(&second, &[PSEUDONYMS, DATES].concat());
}
