//! A trace searches every container, and names what stays closed.

use std::fs;
use std::io::{Cursor, Write as _};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::GzEncoder;
use medveil_custodian::trace::trace;
use zip::write::SimpleFileOptions;

use crate::challenge::released;
use crate::skipped_parts::workbook;
use crate::traces::read_leak;

fn zipped(name: &str, content: &[u8]) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    zip.start_file(name, SimpleFileOptions::default()).unwrap();
    zip.write_all(content).unwrap();
    zip.finish().unwrap().into_inner()
}

fn gzipped(content: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(content).unwrap();
    encoder.finish().unwrap()
}

fn tarred(content: &[u8]) -> Vec<u8> {
    let mut tar = vec![0; 512];
    for (at, field) in [(0, "member"), (124, &format!("{:011o}", content.len())), (257, "ustar")] {
        tar[at..at + field.len()].copy_from_slice(field.as_bytes());
    }
    tar.extend(content);
    tar.resize(tar.len().next_multiple_of(512) + 1024, 0);
    tar
}

/// A page whose text is written in hexadecimal, so that the bytes do not show it.
fn pdf(text: &str) -> Vec<u8> {
    let content = format!("BT /F 9 Tf 20 700 Td <{}> Tj ET", hex::encode(text));
    let objects = [
        "<</Type/Catalog/Pages 2 0 R>>",
        "<</Type/Pages/Kids[3 0 R]/Count 1>>",
        "<</Type/Page/Parent 2 0 R/Contents 5 0 R/Resources<</Font<</F 4 0 R>>>>>>",
        "<</Type/Font/Subtype/Type1/BaseFont/Courier/Encoding/WinAnsiEncoding>>",
        &format!("<</Length {}>>\nstream\n{content}\nendstream", content.len()),
    ];
    let objects = (1..).zip(objects).map(|(id, body)| format!("{id} 0 obj\n{body}\nendobj\n"));
    format!("%PDF-1.4\n{}trailer\n<</Root 1 0 R>>\n%%EOF", String::from_iter(objects)).into()
}

#[test]
fn a_pseudonym_is_found_in_every_container_beside_an_unrelated_table() {
    let (world, request) = released(20);
    let id = world.released(request, 1).remove(0).remove(0);
    let ((start, end), table) = (id.split_at(7), "drug,dose\naspirin,75\n");
    let book = |name| workbook(&[("Doses", table), (name, &id)]).save_to_buffer().unwrap();
    let word = format!("<w:p><w:r><w:t>{start}</w:t></w:r><w:r><w:t>{end}</w:t></w:r></w:p>");
    let mail = format!("Content-Transfer-Encoding: base64\n\n{}\n--", STANDARD.encode(pdf(&id)));
    for (name, content) in [
        ("a.json", format!("[{{\"id\":\"{id}\"}}]").into_bytes()),
        (".dump.sql", format!("INSERT INTO t VALUES ('{id}');").into()),
        ("a.html", format!("<p><b>{start}</b>{end}</p>").into()),
        ("wrapped.txt", format!("see {start}\n{end}.").into()),
        ("cover.xlsx", book("Cover")),
        ("hidden.xlsx", book("Hidden")),
        ("a.docx", zipped("word/footer1.xml", word.as_bytes())),
        ("a.pdf.gz", gzipped(&pdf(&id))),
        ("a.zip", zipped("b.zip", &zipped("c.xlsx", &book("Cover")))),
        ("a.tgz", gzipped(&tarred(&book("Cover")))),
        ("a.eml", mail.into()),
        (&format!("{id}.txt"), Vec::new()),
    ] {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("doses.csv"), table).unwrap();
        fs::write(folder.path().join(name), content).unwrap();
        let leak = read_leak(folder.path());
        assert!(leak.unsearched().is_empty(), "{:?}", leak.unsearched());
        let found = trace(&world.settings().folder, &leak).unwrap().findings;
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.request)), [request], "{name}");
    }
}

#[test]
fn what_cannot_be_opened_is_named() {
    let (folder, picture) = (tempfile::tempdir().unwrap(), b"\x89PNG\r\n\x1a\n\0\x01\x08");
    for (name, content) in [
        ("cut.zip", zipped("a.csv", b"a,b")[..30].to_vec()),
        ("deep.gz", (0..12).fold(Vec::new(), |inner, _| gzipped(&inner))),
        ("plain.txt", b"nothing".to_vec()),
        ("scan.pdf", pdf("")),
        ("shots.zip", zipped("a.png", picture)),
    ] {
        fs::write(folder.path().join(name), content).unwrap();
    }
    let leak = read_leak(folder.path());
    let expected = ["cut.zip", "deep.gz", "scan.pdf", "shots.zip/a.png"];
    let named = Vec::from_iter(leak.unsearched().iter().map(|it| it.file.clone()));
    assert_eq!(named, expected.map(|name| folder.path().join(name)));
}
