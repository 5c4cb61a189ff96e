//! Released images, as another program sees them.
#![allow(clippy::print_stderr, reason = "a test says what it skips")]

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::Home;

const HEAD: &str = "[plan]\nname = \"images\"\nversion = 1\nrelease-model = \"controlled\"\n";

/// The files below a folder, sorted.
fn files(folder: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let all = paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] });
    all.collect::<BTreeSet<_>>().into_iter().collect()
}

/// The same image with a small overlay before its pixels.
fn with_overlay(image: &[u8]) -> Vec<u8> {
    let element = |number: u16, vr: &[u8; 2], value: &[u8]| {
        let length = (value.len() as u16).to_le_bytes();
        let length =
            if vr == b"OW" { [&[0, 0][..], &length[..], &[0, 0]].concat() } else { length.into() };
        [&[0, 0x60][..], &number.to_le_bytes()[..], vr, &length, value].concat()
    };
    let overlay = [
        element(0x0010, b"US", &[4, 0]),
        element(0x0011, b"US", &[4, 0]),
        element(0x0022, b"LO", b"Seen by Dr. Hall"),
        element(0x0040, b"CS", b"G "),
        element(0x0050, b"SS", &[1, 0, 1, 0]),
        element(0x0100, b"US", &[1, 0]),
        element(0x0102, b"US", &[0, 0]),
        element(0x3000, b"OW", &[0x0f, 0]),
    ];
    let pixels = image.windows(5).position(|bytes| bytes == b"\xe0\x7f\x10\x00O").unwrap();
    [&image[..pixels], &overlay.concat(), &image[pixels..]].concat()
}

/// The errors that `dciodvfy` finds in a file, which it must have recognised as an image.
fn errors(path: &Path) -> BTreeSet<String> {
    let said = Command::new("dciodvfy").arg(path).output().expect("dciodvfy is installed").stderr;
    let said = String::from_utf8_lossy(&said);
    assert!(said.lines().any(|line| ["CTImage", "USImage"].contains(&line)), "{said}");
    said.lines().filter(|line| line.contains("Error - ")).map(str::to_owned).collect()
}

#[test]
#[ignore = "needs dciodvfy"]
fn released_images_pass_dciodvfy_no_worse_than_their_sources() {
    let home = Home::new();
    let formats = ["--formats", "dicom,ultrasound"];
    home.ok(&[&["synth", "--patients", "1", "--seed", "7", "--out", "raw"][..], &formats].concat());
    let [slice, ultrasound] =
        ["raw/dicom", "raw/ultrasound"].map(|it| files(&home.path(it)).remove(0));
    home.write("overlay.dcm", with_overlay(&std::fs::read(&slice).unwrap()));
    let options = r#"[dicom]
        retain = ["modified-dates", "patient-characteristics", "safe-private"]
        clean = ["descriptors", "graphics", "structured-content", "pixel-data"]"#;
    home.write("options.toml", format!("{HEAD}{options}"));
    let overlay = home.path("overlay.dcm");
    for (source, plan) in [
        (&slice, "dicom-basic"),
        (&slice, "imaging-research"),
        (&overlay, "dicom-basic"),
        (&overlay, "hipaa-safe-harbor"),
        (&overlay, "options.toml"),
        (&ultrasound, "options.toml"),
    ] {
        let input = source.to_str().unwrap();
        home.ok(&["deid", input, "--plan", plan, "--key", "k.key", "--out", "out", "--overwrite"]);
        let (before, after) = (errors(source), errors(&files(&home.path("out/images"))[0]));
        assert!(after.is_subset(&before), "{input}, {plan}: {:#?}", after.difference(&before));
    }
}
