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

/// A slice of a CT of this part of the body.
fn slice(series: u8, number: u8, part: &str) -> Vec<u8> {
    let mut file = [&[0; 128][..], b"DICM"].concat();
    for ([group, element], vr, value) in [
        ([0x02_u16, 0x10_u16], "UI", "1.2.840.10008.1.2.1\0"),
        ([0x08, 0x16], "UI", "1.2.840.10008.5.1.4.1.1.2\0"),
        ([0x08, 0x18], "UI", &format!("1.2.{series}.1{number}")),
        ([0x08, 0x60], "CS", "CT"),
        ([0x10, 0x20], "LO", "P77302"),
        ([0x18, 0x15], "CS", part),
        ([0x20, 0x0e], "UI", &format!("1.2.1{series}")),
    ] {
        let length = (value.len() as u16).to_le_bytes();
        let head = [&group.to_le_bytes(), &element.to_le_bytes(), vr.as_bytes(), &length].concat();
        file.extend(head.into_iter().chain(value.bytes()));
    }
    [&file[..], b"\xe0\x7f\x10\0OW\0\0\x02\0\0\0\0\0"].concat()
}

#[test]
fn scans_of_the_head_wait_for_one_answer_for_each_series() {
    let home = Home::new();
    std::fs::create_dir(home.path("raw")).unwrap();
    for (series, part) in [(1, "HEAD"), (2, "HEAD"), (3, "KNEE")] {
        (0..3)
            .for_each(|at| home.write(&format!("raw/{series}-{at}.dcm"), slice(series, at, part)));
    }
    let said = deid(&home, &[]).all();
    assert!(said.contains("9 -> 3 records") && said.contains("may show a face"), "{said}");

    let [first, second] = pending(&home).try_into().unwrap();
    let said = decide(&home, &format!("keep {first}\nreject {second}")).all();
    assert!(said.contains("9 -> 6 records") && !home.path(SHEET).exists(), "{said}");
    home.ok(&["verify", "out/receipt.json", "--raw", "raw", "--key", "k.key"]);
}

#[test]
fn a_run_that_withholds_every_image_fails_and_still_writes_its_contact_sheet() {
    let home = Home::new();
    std::fs::create_dir(home.path("raw")).unwrap();
    (0..3).for_each(|at| home.write(&format!("raw/{at}.dcm"), slice(1, at, "HEAD")));
    let said = deid(&home, &[]);
    assert!(said.code == Some(1) && said.stderr.contains("every image"), "{}", said.all());
    assert!(!home.path("out").exists());

    let [series] = pending(&home).try_into().unwrap();
    let said = decide(&home, &format!("keep {series}")).all();
    assert!(said.contains("3 -> 3 records") && !home.path(SHEET).exists(), "{said}");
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
