//! Burnt-in text from the steward's side: counts, the contact sheet and decisions.

use medveil_synth::dicom::phantom;

use super::{Home, Said};

const SHEET: &str = "out.images.steward.html";

fn deid(home: &Home, more: &[&str]) -> Said {
    let run = ["deid", "raw", "--plan", "dicom-basic", "--key", "k.key", "--out", "out"];
    home.run(&[&run[..], &["--overwrite"], more].concat())
}

fn decide(home: &Home, decisions: &str) -> Said {
    home.write("decisions.txt", decisions);
    deid(home, &["--image-decisions", "decisions.txt"])
}

/// A first run over one clean image and four with names.
fn first_run() -> Home {
    let home = Home::new();
    std::fs::create_dir(home.path("raw")).unwrap();
    (0..5).for_each(|at| home.write(&format!("raw/a&{at}.dcm"), phantom(at, at > 0)));
    assert_eq!(deid(&home, &["--json"]).json()["contact_sheet"], SHEET);
    home
}

fn pending(home: &Home) -> Vec<String> {
    home.text(SHEET).split("<br><code>").skip(1).map(|rest| rest[..24].to_owned()).collect()
}

#[test]
fn decisions_from_the_contact_sheet_are_applied_counted_and_verified() {
    let home = first_run();
    let [keep, cover, reject, open] = pending(&home).try_into().unwrap();
    assert!(home.text(SHEET).contains("a&amp;1.dcm"));
    assert_eq!(home.text(SHEET).matches("data:image/png").count(), 4);

    let decisions = format!("\u{feff}keep {keep}\r\nCover\t{cover} # seen\r\nreject {reject}\r\n");
    let said = decide(&home, &decisions).all();
    assert!(said.contains("5 -> 3 records"), "{said}");
    for count in ["covered areas: 1", "accepted on review: 2", "rejected on review: 1"] {
        assert!(said.contains(count) && home.text("out/report.json").contains(count), "{said}");
    }
    assert_eq!(pending(&home), [open.as_str()]);
    assert!(home.text(SHEET).contains(&format!("reject {reject}")));
    home.ok(&["verify", "out/receipt.json", "--raw", "raw", "--key", "k.key"]);
    home.write("out/receipt.json", home.text("out/receipt.json").replace(&reject, &open));
    assert_eq!(home.run(&["verify", "out/receipt.json"]).code, Some(1));

    assert_eq!(decide(&home, &format!("{decisions}reject {open}")).code, Some(0));
    assert!(!home.path(SHEET).exists());
}

#[test]
fn decisions_that_are_malformed_contradictory_or_for_other_images_are_refused() {
    let home = first_run();
    let (id, receipt) = (pending(&home).remove(0), home.text("out/receipt.json"));
    for (decisions, message) in [
        (format!("\naccept {id}"), "line 2: expected"),
        (format!("keep {id}\nreject {id}"), "line 2: an earlier line"),
        (format!("reject {}", "0".repeat(24)), "matches no image"),
    ] {
        let said = decide(&home, &decisions);
        assert!(said.code != Some(0) && said.stderr.contains(message), "{}", said.all());
        assert_eq!(home.text("out/receipt.json"), receipt);
    }
}
