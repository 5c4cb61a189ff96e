//! Images that tests write, in explicit little endian.
#![allow(
    dead_code,
    clippy::unwrap_used,
    reason = "not every test needs all of it; a test stops where something is missing"
)]

pub mod checked;
pub mod frames;
pub mod pictures;

use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_dicom::{Executor, ImageError, Outcome};

/// An element in explicit little endian. Some representations have a length of four bytes.
pub fn element(tag: u32, vr: &str, value: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    out.extend(((tag >> 16) as u16).to_le_bytes());
    out.extend((tag as u16).to_le_bytes());
    out.extend(vr.as_bytes());
    let length = value.len().next_multiple_of(2);
    if ["OB", "OW", "SQ", "UN", "UT"].contains(&vr) {
        out.extend([0, 0]);
        out.extend((length as u32).to_le_bytes());
    } else {
        out.extend((length as u16).to_le_bytes());
    }
    out.extend(value);
    if value.len() % 2 == 1 {
        out.push(if vr == "UI" { 0 } else { b' ' });
    }
    out
}

/// An item, with its length or with a delimiter.
pub fn item(elements: &[Vec<u8>], delimited: bool) -> Vec<u8> {
    let inner = elements.concat();
    let length = if delimited { u32::MAX } else { inner.len() as u32 };
    let mut out = [&[0xfe, 0xff, 0x00, 0xe0][..], &length.to_le_bytes(), &inner].concat();
    if delimited {
        out.extend([0xfe, 0xff, 0x0d, 0xe0, 0, 0, 0, 0]);
    }
    out
}

/// A file with this data set.
pub fn file(syntax: &str, set: &[u8]) -> Vec<u8> {
    let meta = [element(0x0002_0001, "OB", &[0, 1]), element(0x0002_0010, "UI", syntax.as_bytes())]
        .concat();
    let length = element(0x0002_0000, "UL", &(meta.len() as u32).to_le_bytes());
    [&[0; 128][..], b"DICM", &length, &meta, set].concat()
}

pub const EXPLICIT: &str = "1.2.840.10008.1.2.1";

/// The elements that every image of these tests begins with.
pub fn patient() -> Vec<Vec<u8>> {
    vec![
        element(0x0008_0005, "CS", b"ISO_IR 192"),
        element(0x0008_0016, "UI", b"1.2.840.10008.5.1.4.1.1.2"),
        element(0x0008_0018, "UI", b"1.2.3.4"),
        element(0x0008_0020, "DA", b"20240105"),
        element(0x0008_0060, "CS", b"CT"),
        element(0x0010_0010, "PN", "王^小东".as_bytes()),
        element(0x0010_0020, "LO", b"P0001"),
        element(0x0010_0040, "CS", b"F"),
    ]
}

/// A file with the elements of [`patient`] and these, which replace those with the same tags.
pub fn with(more: &[Vec<u8>]) -> Vec<u8> {
    let mut elements = [more, &patient()].concat();
    let tag = |element: &Vec<u8>| [element[1], element[0], element[3], element[2]];
    elements.sort_by_key(tag);
    elements.dedup_by_key(|element| tag(element));
    file(EXPLICIT, &elements.concat())
}

/// A plan with these rules and tables.
pub fn plan(rules: &str) -> Plan {
    let head = "[plan]\nname = \"t\"\nversion = 1\nrelease-model = \"controlled\"\n";
    Plan::from_toml(&format!("{head}{rules}")).unwrap()
}

pub fn rule(matcher: &str, action: &str) -> String {
    format!("[[rule]]\nmatch = {{ {matcher} }}\naction = {action}\n")
}

pub fn study() -> Study {
    Study::new(&MasterKey::from_bytes([7; 32]), "study", Suite::International, None)
}

pub fn run(plan: &Plan, file: &[u8]) -> Result<Outcome, ImageError> {
    let study = study();
    let executor = Executor::new(plan, &study, 1 << 20).unwrap();
    let noise = study.noise("images");
    executor.image(file.to_vec(), &noise.record(0, [0; 32]), &mut executor.scratch())
}

/// The name and the bytes of a released image. The checker must prove it.
pub fn released(plan: &Plan, file: &[u8]) -> (String, Vec<u8>) {
    checked::Bench::new(plan, 1 << 20).release(file);
    match run(plan, file).unwrap() {
        Outcome::Released(image) => (image.name.clone(), image.parts().concat()),
        other => panic!("{other:?}"),
    }
}

/// The value of the first element with this tag.
pub fn value(file: &[u8], tag: u32) -> Option<String> {
    let head = [((tag >> 16) as u16).to_le_bytes(), (tag as u16).to_le_bytes()].concat();
    let at = file.windows(4).position(|bytes| bytes == head)?;
    let length = u16::from_le_bytes([file[at + 6], file[at + 7]]);
    let value = &file[at + 8..at + 8 + usize::from(length)];
    Some(String::from_utf8_lossy(value).trim_end_matches([' ', '\0']).to_owned())
}

pub fn holds(file: &[u8], wanted: &str) -> bool {
    file.windows(wanted.len()).any(|bytes| bytes == wanted.as_bytes())
}
