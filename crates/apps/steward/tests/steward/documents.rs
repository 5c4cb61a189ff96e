//! Notes in containers, the rules of a site, and the English model.

use super::{Home, Said};

const SUMMARY: &str = include_str!("../../../../deid/documents/tests/documents/summary.xml");
const RTF: &str =
    r"{\rtf1\ansicpg936 \'bb\'bc\'d5\'df\'d5\'c5\'ce\'b0\'a3\'ac 138\b 12345678 cough}";
const LIMITED: &str = "hipaa-limited-data-set";

fn home() -> Home {
    let home = Home::new();
    std::fs::create_dir(home.path("raw")).unwrap();
    home
}

/// Releases `raw` as `out`, and verifies the release.
fn release(home: &Home, plan: &str, more: &[&str]) -> Said {
    let deid = ["deid", "raw", "--plan", plan, "--key", "k.key", "--out", "out"];
    let said = home.ok(&[&deid, more].concat());
    home.ok(&[&["verify", "out/receipt.json", "--raw", "raw", "--key", "k.key"], more].concat());
    said
}

#[test]
fn cda_shares_pseudonyms_and_date_shifts_with_tables() {
    let home = home();
    home.write("raw/summary.xml", SUMMARY);
    home.write("raw/visits.csv", "patient_id,visit_date\nK4471902,2024-03-05\n");
    release(&home, LIMITED, &[]);
    let xml = home.text("out/summary.xml");
    let cell = |name| home.column("out/visits.csv", name).remove(0);
    assert!(xml.contains(&format!("extension=\"{}\"", cell("patient_id"))), "{xml}");
    assert!(xml.contains(&format!("\"{}101500", cell("visit_date").replace('-', ""))), "{xml}");
    home.ok(&["clean-text", "raw", "--out", "clean"]);
    for xml in [xml, home.text("clean/summary.xml")] {
        let raw = "Ilse vold K4471902 44-9071 Alder 555-0142 Lakeside winter 6f1bd58b- .19.77";
        assert!(raw.split(' ').all(|value| !xml.contains(value)), "{xml}");
        assert!(
            ["J45.9", "Asthma", "albuterol", "seen for cough"]
                .iter()
                .all(|kept| xml.contains(kept)),
            "{xml}"
        );
    }
    assert!(home.ok(&["scan", "raw"]).all().contains("patient/birthTime"));
    home.write("out/extra.xml", SUMMARY);
    assert_eq!(home.run(&["verify", "out/receipt.json"]).code, Some(1));
}

#[test]
fn cda_ages_count_years_and_lost_content_is_reported() {
    let home = home();
    home.write(
        "raw/summary.xml",
        "<ClinicalDocument xmlns='urn:hl7-org:v3'><section><text>Seen for cough.</text>\
         <observation><code code='445518008'/><value value='108' unit='mo'/></observation>\
         </section></ClinicalDocument>",
    );
    let said = release(&home, "hipaa-safe-harbor", &[]).all();
    assert!(said.contains("CDA content removed from all files: 1 of 1 texts"), "{said}");
    assert!(home.text("out/summary.xml").contains("unit=\"a\" value=\"9\""));
}

#[test]
fn documents_of_a_chinese_stay_shift_together_and_their_patients_are_recoded() {
    let home = home();
    for (name, n) in (0..10).flat_map(|n| [("record", n), ("note", n)]) {
        let record = format!("<id root='2.16.156.10011.1.13' extension='BA7710{n}'/>");
        let record = if name == "record" { &record } else { "" };
        let xml = format!(
            "<ClinicalDocument xmlns='urn:hl7-org:v3'>\n<effectiveTime value='20240305'/>\n\
             <recordTarget><patientRole><id root='2.16.156.10011.1.12' extension='ZY5520{n}'/>\
             {record}<patient><name>冷清秋</name><age value='{}' unit='岁'/></patient>\
             </patientRole></recordTarget><observation><code code='DE02.01.039.00'/>\
             <value>安静</value></observation></ClinicalDocument>",
            30 + 3 * n
        );
        home.write(&format!("raw/{name}{n}.xml"), xml);
    }
    release(&home, "gbt-37964-controlled", &[]);
    let mut ages = std::collections::BTreeSet::new();
    for n in 0..10 {
        let [record, note] =
            ["record", "note"].map(|name| home.text(&format!("out/{name}{n}.xml")));
        assert_eq!(record.lines().nth(2), note.lines().nth(2));
        assert!(["ZY55", "清秋", "安静"].iter().all(|value| !note.contains(value)), "{note}");
        ages.insert(note.split_once("岁\" value=\"").unwrap().1[..2].to_owned());
    }
    assert_eq!(ages.len(), 2);
}

#[test]
fn containers_are_cleaned_once_the_loss_of_a_damaged_one_is_accepted() {
    let home = home();
    home.write("raw/a.rtf", RTF);
    home.write("raw/b.html", "<title>12345678</title><p>患者&#24352;伟，cough");
    let line = r#"{"patient_id":"12345678","text":"\u60a3\u8005\u5f20\u4f1f\uff0ccough"}"#;
    home.write("raw/c.jsonl", line);
    home.write("raw/d.csv", format!("patient_id,note\nP1,{RTF}\n"));
    home.write("raw/a.steward.html", "<p>exact figures");
    home.write("raw/e.pdf", "%PDF-1.7\n1 0 obj");
    let clean = ["clean-text", "raw", "--out", "clean", "--schema", "d.toml"];
    let said = home.run(&clean[..4]);
    assert!(said.code == Some(2) && said.stderr.contains("e.pdf: the PDF file is damaged"));
    assert!(!home.path("clean").exists());

    let answers = ["--by", "Lin", "--accept-loss", "e.pdf", "--set", "unanswered=keep"];
    home.ok(&[&["review", "raw", "--schema", "d.toml", "--confirm", "all"][..], &answers].concat());
    let deid = ["deid", "raw", "--plan", LIMITED, "--key", "k.key", "--out", "out"];
    for said in [home.ok(&[&deid, &clean[4..]].concat()), home.ok(&clean)] {
        assert!(said.stderr.contains("e.pdf: lost, as Lin accepted: the PDF"), "{}", said.all());
    }
    home.ok(&["verify", "out/receipt.json", "--raw", "raw", "--key", "k.key"]);
    assert_eq!(home.text("out/receipt.json").matches("text (extracted)").count(), 2);
    let released = ["out/a.rtf.txt", "out/b.html.txt", "out/c.csv", "out/d.csv"];
    for name in released.iter().chain(&["clean/b.html", "clean/c.jsonl"]) {
        let text = home.text(name);
        assert!(text.contains("患者[姓名]") && !text.contains("12345678"), "{name}: {text}");
    }
    let rtf = home.text("clean/a.rtf");
    // 患者[姓名]
    assert!(rtf.starts_with(r"{\rtf1\ansi\uc1 \u24739?\u-32763?[\u22995?\u21517?]"), "{rtf}");
    assert!(!rtf.contains("12345678"), "{rtf}");
    assert!(!home.path("out/e.pdf.txt").exists() && !home.path("clean/e.pdf.txt").exists());
    home.write("notes.json", format!("[\n{line}]"));
    home.ok(&["clean-text", "notes.json", "--out", "array"]);
    assert!(home.text("array/notes.json").contains("患者[姓名]"));
    assert_eq!(home.run(&["clean-text", "raw/e.pdf", "--out", "alone"]).code, Some(2));
}

#[test]
fn cleaned_notes_are_not_named_after_patients() {
    let home = home();
    std::fs::create_dir(home.path("raw/Okonkwo")).unwrap();
    for name in ["discharge.txt", "张伟13812345678.txt", "Okonkwo/letter 7730215.rtf"] {
        home.write(&format!("raw/{name}"), RTF);
    }
    let clean = ["clean-text", "raw", "--key", "k.key", "--out", "clean", "--overwrite", "--json"];
    let renamed = home.ok(&clean).json()["renamed"].clone();
    assert_eq!(home.ok(&clean).json()["renamed"], renamed);

    let names: Vec<&String> = renamed.as_object().unwrap().keys().collect();
    assert!(names[0].starts_with("file-") && names[0].ends_with(".txt"), "{names:?}");
    assert!(names[1].starts_with("folder-") && names[1].contains("/letter-"), "{names:?}");
    assert!(names.iter().all(|name| home.path("clean").join(name).is_file()));
    let written = super::names(&home.path("clean")).join(" ");
    assert!(written.contains("discharge.txt") && !written.contains(['张', 'O']), "{written}");
}

#[test]
fn notes_in_western_encodings_are_not_taken_for_chinese() {
    let home = home();
    home.write("raw/a.txt", b"The patient\x92s dose is 50 \xb5g.");
    home.ok(&["clean-text", "raw", "--out", "clean"]);
    assert_eq!(home.text("clean/a.txt"), "The patient’s dose is 50 µg.");
    home.write("raw/a.txt", b"\xb0\xaa\xa6\xe5\xc0\xa3");
    home.ok(&["clean-text", "raw", "--encoding", "big5", "--out", "named"]);
    assert!(home.text("named/a.txt").ends_with('壓'));
}

#[test]
fn the_receipt_commits_to_the_rules_of_a_site_and_no_log_gets_removed_words() {
    let home = home();
    home.write("raw/a.txt", "The sample is in rack q17x.");
    home.write("site.txt", r"pattern: q\d+x");
    release(&home, LIMITED, &["--known", "site.txt"]);
    assert_eq!(home.text("out/a.txt"), "The sample is in rack [unique-id].");
    let clean = ["clean-text", "raw", "--known", "site.txt", "--out", "clean", "--overwrite"];
    assert!(!home.ok(&clean).all().contains("q17x"));
    home.write("site.txt", r"pattern: q\d*x");
    let verify = "verify out/receipt.json --raw raw --key k.key --known site.txt";
    assert_eq!(home.run(&verify.split(' ').collect::<Vec<_>>()).code, Some(1));
    home.write("site.txt", "Ann Lee\npattern: q(");
    assert!(home.run(&clean).stderr.contains("line 2: invalid"));
}

#[test]
#[ignore = "needs the English model"]
fn the_english_model_finds_names_and_is_pinned_by_its_digest() {
    let home = home();
    home.write("raw/a.txt", "Hope said that Oluwaseun would drive. Foley catheter removed.");
    let plan = "[plan]\nname = 'notes'\nversion = 1\nrelease-model = 'controlled'\n[[rule]]\n\
        match.kind = 'free-text'\naction.clean-text.english-model = 'dslim/bert-base-NER'";
    home.write("plan.toml", plan);
    release(&home, "plan.toml", &[]);
    let cleaned = "[person-name] said that [person-name] would drive. Foley catheter removed.";
    assert_eq!(home.text("out/a.txt"), cleaned);
    let said =
        home.run(&["clean-text", "raw", "--out", "x", "--english-model", "dslim/bert-base-NER@00"]);
    assert!(said.code == Some(2) && said.stderr.contains("digest"), "{}", said.all());
}
