//! A letter loses the same words in every container, and finds its patient in the other files.

use std::collections::BTreeSet;
use std::io::{Cursor, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_deid_core::plan::{Plan, builtin};

use crate::common::runs;

/// A header table, and prose that is wrapped at a fixed width.
struct Letter {
    rows: Vec<Vec<String>>,
    prose: String,
    width: usize,
    identifiers: Vec<String>,
}

impl Letter {
    fn new(seed: u64) -> Letter {
        let mut state = seed;
        let mut draw = |limit: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) % limit
        };
        let mut pick = |words: [&'static str; 4]| words[draw(4) as usize];
        let patient = [
            pick(["Marguerite", "Bartholomew", "Anneliese", "Thaddeus"]),
            pick(["Winterbourne", "Castellanos", "Oyelaran", "Featherstone"]),
        ];
        let doctor = pick(["Bright", "Short", "Frost", "Day"]);
        let street =
            pick(["Old Kiln Yard", "Upper Heron Reach", "Long Acre End", "Tithe Barn Row"]);
        let colleague = pick(["Savage", "Rich", "Strong", "Noble"]);
        let number = (4_000_000 + draw(999_999)).to_string();
        let phone = format!("614-555-0{}", 100 + draw(99));
        let (house, name) = (210 + draw(80), patient.join(" "));
        let fields = [
            ("Patient", name),
            ("Attending", doctor.to_owned()),
            ("Address", format!("{house} {street}")),
            ("MRN", number),
        ];
        let (labels, values): (Vec<_>, Vec<_>) =
            fields.iter().map(|(label, value)| ((*label).to_owned(), value.clone())).unzip();
        let beside = |pair: &[(&str, String)]| {
            pair.iter().flat_map(|(label, value)| [format!("{label}:"), value.clone()]).collect()
        };
        Letter {
            identifiers: [values.clone(), vec![colleague.to_owned(), phone.clone()]].concat(),
            rows: match seed % 2 {
                0 => vec![labels, values],
                _ => fields.chunks(2).map(beside).collect(),
            },
            prose: format!(
                "The scan shows a nodule of 6 mm and no effusion. I discussed this with Dr. \
                 {colleague}, who can be reached at {phone} and will continue furosemide."
            ),
            width: [74, 37, 58, 42][seed as usize / 2 % 4],
        }
    }

    fn table(&self, row: impl Fn(String) -> String, cell: impl Fn(&str) -> String) -> String {
        self.rows.iter().map(|cells| row(cells.iter().map(|text| cell(text)).collect())).collect()
    }

    fn docx(&self) -> Vec<u8> {
        let paragraph = |text: &str| format!("<p><r><t>{text}</t></r></p>");
        let table = self
            .table(|row| format!("<tr>{row}</tr>"), |text| format!("<tc>{}</tc>", paragraph(text)));
        let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
        zip.start_file("word/document.xml", zip::write::SimpleFileOptions::default()).unwrap();
        write!(zip, "<body><tbl>{table}</tbl>{}</body>", paragraph(&self.prose)).unwrap();
        zip.finish().unwrap().into_inner()
    }

    fn rtf(&self) -> String {
        let table =
            self.table(|row| format!(r"\intbl {row}\row "), |text| format!(r"{text}\cell "));
        format!(r"{{\rtf1 {table}\pard {}\par}}", self.prose)
    }

    fn html(&self) -> String {
        let table = self.table(|row| format!("<tr>{row}</tr>"), |text| format!("<td>{text}</td>"));
        format!("<table>{table}</table><p>{}</p>", self.prose)
    }

    fn cda(&self) -> String {
        let cell = |text: &str| match text {
            "Patient" | "Attending" | "Address" | "MRN" => format!("<th>{text}</th>"),
            _ => format!("<td>{text}</td>"),
        };
        format!(
            "<ClinicalDocument xmlns='urn:hl7-org:v3'><section><text><table>{}</table>\
             <paragraph>{}</paragraph></text></section></ClinicalDocument>",
            self.table(|row| format!("<tr>{row}</tr>"), cell),
            self.prose
        )
    }

    fn hl7(&self) -> String {
        let lines = self.rows.iter().map(|row| row.join("\t")).chain(wrap(&self.prose, self.width));
        let segments: String = lines.map(|line| format!("OBX|1|TX|L^Letter||{line}\r")).collect();
        format!("MSH|^~\\&|||||||ORU^R01|1|P|2.5\r{segments}")
    }

    /// The cells have borders, and room for 15 characters.
    fn pdf(&self) -> String {
        let show = |x: usize, y: usize, lines: Vec<String>| {
            let lines: String = lines.iter().map(|line| format!("({line}) Tj T* ")).collect();
            format!("BT /A 10 Tf 12 TL {x} {y} Td {lines}ET\n")
        };
        let mut content = show(20, 600, wrap(&self.prose, self.width));
        for (top, row) in [760, 710].into_iter().zip(&self.rows) {
            for (left, text) in (20..).step_by(100).zip(row) {
                content += &format!("{left} {top} 100 -50 re S\n");
                content += &show(left + 5, top - 12, wrap(text, 15));
            }
        }
        format!(
            "%PDF-1.4\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n\
             2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n\
             3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 600 800]/Contents 4 0 R\
             /Resources<</Font<</A<</BaseFont/Courier>>>>>>>>endobj\n\
             4 0 obj<</Length {}>>stream\n{content}\nendstream\nendobj\n\
             trailer<</Root 1 0 R>>\n%%EOF",
            content.len()
        )
    }
}

/// Breaks lines after spaces and hyphens.
fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for piece in text.split_inclusive([' ', '-']) {
        match lines.last_mut().filter(|line| line.len() + piece.trim_end().len() <= width) {
            Some(line) => line.push_str(piece),
            None => lines.push(piece.to_owned()),
        }
    }
    lines.iter().map(|line| line.trim_end().to_owned()).collect()
}

fn words(text: &str) -> BTreeSet<String> {
    let words = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    words.map(str::to_owned).collect()
}

/// Releases files under a version of the limited data set, and verifies them.
fn release(version: &str, files: &[(String, Vec<u8>)], home: &Path) -> PathBuf {
    let (raw, out) = (home.join("raw"), home.join(format!("out{version}")));
    std::fs::create_dir_all(&raw).unwrap();
    files.iter().for_each(|(name, bytes)| std::fs::write(raw.join(name), bytes).unwrap());
    let text = builtin::text(&format!("hipaa-limited-data-set{version}")).unwrap();
    let (plan, cancelled, inputs) = (Plan::from_toml(text).unwrap(), AtomicBool::new(false), [raw]);
    runs::release(&plan, "letters", [0; 32], &inputs, &out, &runs::job(&cancelled));
    runs::prove(&inputs, &out, &runs::job(&cancelled));
    out
}

#[test]
fn a_letter_loses_its_identifiers_and_nothing_else_in_every_container() {
    let letters: Vec<Letter> = (0..8).map(Letter::new).collect();
    let mut files = Vec::new();
    for (seed, letter) in letters.iter().enumerate() {
        let texts = [letter.rtf(), letter.html(), letter.pdf(), letter.cda(), letter.hl7()];
        let contents = texts.map(String::into_bytes).into_iter().chain([letter.docx()]);
        let endings = ["rtf", "html", "pdf", "xml", "hl7", "docx"];
        files.extend(
            endings.map(|ending| format!("letter-{seed}.{ending}")).into_iter().zip(contents),
        );
    }
    let home = tempfile::tempdir().unwrap();
    let out = release("", &files, home.path());
    for (letter, files) in letters.iter().zip(files.chunks(6)) {
        let all = words(&format!("{} {}", letter.rows.concat().join(" "), letter.prose));
        let kept = &all - &words(&letter.identifiers.join(" "));
        for (name, _) in files {
            let read = |name: &str| std::fs::read_to_string(out.join(name));
            let text = read(name).or_else(|_| read(&format!("{name}.txt"))).unwrap();
            assert_eq!(&all & &words(&text), kept, "{name}: {text}");
        }
    }
}

#[test]
fn notes_and_documents_get_the_pseudonym_the_shift_and_the_record_of_their_patient() {
    let table = "住院号,姓名,入院日期\n00731904,闻人蔚,2023-06-12\n00731977,邬清和,2023-08-02\n";
    let document = "<ClinicalDocument xmlns='urn:hl7-org:v3'><effectiveTime value='20230612'/>\
        <recordTarget><patientRole><id root='2.16.156.10011.1.12' extension='00731904'/>\
        <id root='2.16.156.10011.1.13' extension='BA20871'/></patientRole></recordTarget>\
        </ClinicalDocument>";
    let files = [
        ("admission.csv", table),
        ("summary.xml", document),
        ("note-1.txt", "住院号：731904\n患者于2023-06-12入院，咳嗽三天。"),
        ("00731977.txt", "今日清和较前好转，咳嗽减轻。"),
        ("note-2.txt", "住院号：00731904，咳嗽。\n住院号：00731977，发热。"),
    ];
    let files = files.map(|(name, text)| (name.to_owned(), text.into()));
    let home = tempfile::tempdir().unwrap();
    let out = release("", &files, home.path());
    let read = |path: PathBuf| std::fs::read_to_string(path).unwrap();
    let table = read(out.join("admission.csv"));
    let rows: Vec<Vec<&str>> = table.lines().skip(1).map(|row| row.split(',').collect()).collect();
    let note = |row: &Vec<&str>| {
        let mut notes = std::fs::read_dir(out.join("patients").join(row[0])).unwrap();
        read(notes.next().unwrap().unwrap().path())
    };
    let (first, second): (Vec<_>, Vec<_>) = rows.iter().partition(|row| note(row).contains("入院"));
    let day = *first[0].last().unwrap();
    assert!(note(first[0]).contains(&format!("于{day}入院")), "{}", note(first[0]));
    assert!(read(out.join("summary.xml")).contains(&day.replace('-', "")));
    assert_eq!(note(second[0]), "今日[姓名]较前好转，咳嗽减轻。");
    assert!(out.join("note-2.txt").exists(), "a note about two patients is given to neither");
}

#[test]
fn a_note_finds_a_patient_whom_only_a_cda_document_knows() {
    let document = "<ClinicalDocument xmlns='urn:hl7-org:v3'><effectiveTime value='20230612'/>\
        <recordTarget><patientRole><id root='2.999.1' extension='7310492'/><patient><name>\
        <given>Ilse</given><family>Meadow</family></name><birthTime value='19510203'/></patient>\
        </patientRole></recordTarget></ClinicalDocument>";
    let note = "MRN: 7310492\nAdmitted on 2023-06-12 with a cough. The Meadow family was told.";
    let files = [("summary.xml", document), ("note.txt", note)];
    let home = tempfile::tempdir().unwrap();
    let out = release("", &files.map(|(name, text)| (name.to_owned(), text.into())), home.path());
    let xml = std::fs::read_to_string(out.join("summary.xml")).unwrap();
    let after = |mark: &str| xml.split(mark).nth(1).unwrap().split('"').next().unwrap();
    let folder = out.join("patients").join(after("extension=\""));
    let note = std::fs::read_to_string(folder.join("note.txt")).unwrap();
    assert!(note.replace('-', "").contains(after("<effectiveTime value=\"")), "{note}");
    assert!(note.contains("cough") && !note.contains("Meadow"), "{note}");
}
