//! Notes: files that are cleaned, and labelled ones on which that is measured.

use super::Home;

#[test]
fn a_folder_of_notes_is_cleaned_file_by_file() {
    let home = Home::new();
    std::fs::create_dir_all(home.path("notes/nursing")).unwrap();
    home.write("notes/a.txt", "患者冷清秋，电话13812345678，诊断霍奇金淋巴瘤。\n");
    home.write(
        "notes/nursing/b.txt",
        "Mrs. Okonkwo was seen on 3/4/2024. Foley catheter removed.\n",
    );
    home.write("notes/nursing/picture.png", "none");
    home.write("staff.txt", "冷清秋\nAda Okonkwo\n");
    let args = ["clean-text", "notes", "--known", "staff.txt", "--out", "clean", "--json"];
    let said = home.ok(&args).json();
    assert_eq!((said["files"].as_u64(), said["removed"]["phone"].as_u64()), (Some(2), Some(1)));
    assert_eq!(home.text("clean/a.txt"), "患者[姓名]，电话[电话号码]，诊断霍奇金淋巴瘤。\n");
    let note = home.text("clean/nursing/b.txt");
    assert!(
        note.contains("Foley catheter") && !note.contains("Okonkwo") && !note.contains("3/4"),
        "{note}"
    );
    assert!(!home.path("clean/nursing/picture.png").exists());
}

#[test]
fn decisions_about_notes_are_explained_without_their_words_unless_asked() {
    let home = Home::new();
    home.write("a.txt", "一般情况好。\n冷清秋，电话13812345678\n");
    home.write("staff.txt", "冷清秋\n");
    let run = |more: &[&str]| {
        let args = ["clean-text", "a.txt", "--known", "staff.txt", "--out", "clean", "--explain"];
        home.run(&[&args[..], more].concat())
    };
    for inside in ["clean/why.jsonl", "a.txt", "./staff.txt"] {
        let said = run(&[inside, "--overwrite"]);
        assert!(said.code == Some(2) && said.stderr.contains("outside"), "{}", said.all());
    }
    let said = run(&["why.jsonl"]);
    assert!(said.stderr.contains("found by: record 1, pattern 1"), "{}", said.all());
    let why = home.text("why.jsonl");
    let first: serde_json::Value = serde_json::from_str(why.lines().next().unwrap()).unwrap();
    let expected = serde_json::json!({
        "file": "a.txt", "line": 2, "column": 1, "length": 3, "removed": true,
        "kind": "person-name", "layer": "record", "reason": "known",
    });
    assert_eq!((first, why.lines().count()), (expected, 2));
    assert!(why.is_ascii() && !why.contains("1381"), "{why}");
    assert!(run(&["why.jsonl"]).stderr.contains("why.jsonl: cannot write: exists"));
    assert_eq!(run(&["why.jsonl", "--quote", "--overwrite"]).code, Some(0));
    assert!(home.text("why.jsonl").contains("冷清秋"));
    #[cfg(unix)]
    {
        let permissions = std::fs::metadata(home.path("why.jsonl")).unwrap().permissions();
        assert_eq!(std::os::unix::fs::PermissionsExt::mode(&permissions) & 0o077, 0);
    }
}

#[test]
fn kept_field_of_a_message_is_named_if_it_loses_an_identifier() {
    let home = Home::new();
    home.write("a.hl7", "MSH|^~\\&|||||||ADT^A01|1|P|2.5\rAL1|1||^Penicillin, call 13800138000\r");
    home.write(
        "names.toml",
        "[plan]\nname = \"names\"\nversion = 1\nrelease-model = \"controlled\"\n\
         unmatched = \"keep\"\n[[rule]]\nmatch = { kind = \"person-name\" }\naction = \"redact\"\n",
    );
    home.write_key("a.key");
    let said =
        home.ok(&["deid", "a.hl7", "--plan", "names.toml", "--key", "a.key", "--out", "out"]);
    assert!(said.stderr.contains("AL1-3 (1)"), "{}", said.all());
    assert!(home.text("out/report.json").contains("AL1-3"));
}

#[test]
fn what_is_no_text_leaves_nothing_behind() {
    let home = Home::new();
    home.write("a.txt", "患者张伟");
    home.write("b.txt", b"PK\x03\x04\0\0");
    let said = home.run(&["clean-text", "a.txt", "b.txt", "--out", "clean", "--explain", "why"]);
    assert_eq!(said.code, Some(2));
    assert!(said.stderr.contains("`b.txt`: no text: a zero byte at 4"), "{}", said.stderr);
    assert!(!home.path("clean").exists() && !home.path("why").exists());
}

/// A plan that cleans free text with surrogates and shifts dates, with these tables at its end.
fn with_surrogates(home: &Home, tables: &str) {
    let plan = r#"
        [plan]
        name = "notes"
        version = 1
        release-model = "controlled"
        [[rule]]
        match = { column = "note" }
        action = "clean-text"
        [[rule]]
        match = { kind = "free-text" }
        action = { clean-text = { stand-ins = "surrogates" } }
        [[rule]]
        match = { kind = "patient-id" }
        action = "pseudonymize"
        [[rule]]
        match = { column = "visit_date" }
        action = "shift-date"
    "#;
    home.write("plan.toml", format!("{plan}{tables}"));
    std::fs::create_dir_all(home.path("raw")).unwrap();
}

#[test]
fn a_release_looks_for_the_staff_and_is_repeated_only_with_the_same_list() {
    let home = Home::new();
    with_surrogates(&home, "");
    home.write("raw/visits.csv", "patient_id,note\nP1,一般情况好\nP2,Seen with wren today.\n");
    home.write("staff.txt", "Wren\n");
    home.write("other.txt", "Okonkwo\n");
    home.deid(&["raw"], "s", "without");
    assert!(home.text("without/visits.csv").contains("wren"));
    assert!(!home.text("without/receipt.json").contains("known_commitment"));
    home.deid(&["raw", "--known", "staff.txt"], "s", "out");
    assert!(home.text("out/visits.csv").contains("with [person-name] today"));
    let verify = |more: &[&str]| {
        home.run(
            &[&["verify", "out/receipt.json", "--raw", "raw", "--key", "k.key"], more].concat(),
        )
    };
    assert_eq!(verify(&["--known", "staff.txt"]).code, Some(0));
    for said in [verify(&[]), verify(&["--known", "other.txt"])] {
        assert!(said.code == Some(1) && said.stdout.contains("`--known` must"), "{}", said.all());
    }
}

#[test]
fn a_release_explains_its_decisions_in_every_format_and_does_not_change() {
    let home = Home::new();
    with_surrogates(
        &home,
        "[[rule]]\nmatch = { fhir = \"Condition.note.text\" }\naction = \"clean-text\"",
    );
    let call = "请致电13812345678。";
    let condition = format!(r#"{{"resourceType":"Condition","note":[{{"text":"{call}"}}]}}"#);
    home.write("raw/a.txt", format!("一般情况好。\n{call}\n"));
    home.write("raw/b.csv", format!("patient_id,note\nP1,一般情况好\nP2,{call}\n"));
    home.write("raw/c.hl7", format!("MSH|^~\\&|||||||ORU^R01|1|P|2.5\rNTE|1||{call}\r"));
    home.write("raw/d.ndjson", format!("{condition}\n{condition}\n"));
    home.deid(&["raw"], "s", "plain");
    home.deid(&["raw", "--explain", "why.jsonl"], "s", "out");
    for name in ["a.txt", "b.csv", "c.hl7", "d.ndjson"] {
        assert_eq!(home.read(&format!("out/{name}")), home.read(&format!("plain/{name}")));
    }
    let why = home.text("why.jsonl");
    let place = |line: &str| {
        let it: serde_json::Value = serde_json::from_str(line).unwrap();
        assert_eq!((it["layer"].as_str(), it["column"].as_u64()), (Some("pattern"), Some(4)));
        format!("{} {} {}", it["file"].as_str().unwrap(), it["record"], it["line"])
    };
    let expected = ["a.txt null 2", "b.csv 2 1", "c.hl7 1 1", "d.ndjson 1 1", "d.ndjson 2 1"];
    assert_eq!(why.lines().map(place).collect::<Vec<_>>(), expected);
    assert!(!why.contains("1381"), "{why}");
    home.deid(&["raw", "--explain", "why.jsonl", "--quote", "--overwrite"], "s", "out");
    assert!(home.text("why.jsonl").contains("13812345678"));
    for inside in ["out/why.jsonl", "k.key"] {
        let args = ["deid", "raw", "--plan", "plan.toml", "--key", "k.key", "--out", "out"];
        let said = home.run(&[&args[..], &["--overwrite", "--explain", inside]].concat());
        assert!(said.code == Some(2) && said.stderr.contains("outside"), "{}", said.all());
    }
}

#[test]
fn a_note_gets_the_pseudonym_and_the_offset_of_the_patient_in_its_path() {
    for (part, first, second) in [
        ("file-name", "QP-A_冷清秋.txt", "QP-A 2024-03-06.txt"),
        ("folder", "QP-A/冷清秋.txt", "QP-A/2024-03-06.txt"),
    ] {
        let home = Home::new();
        with_surrogates(&home, &format!("[notes]\npatient = \"{part}\"\n"));
        std::fs::create_dir(home.path("raw/QP-A")).unwrap();
        home.write("raw/visits.csv", "patient_id,visit_date\nQP-A,2024-03-05\n");
        home.write(&format!("raw/{first}"), "一般情况好，qp-a。\n");
        home.write(&format!("raw/{second}"), "于2024-03-05复诊。\n");
        let said = home.deid(&["raw", "--explain", "why.jsonl"], "s", "out");
        assert!(said.stderr.contains(&format!("made of raw/{first}")), "{}", said.all());
        let [patient, day] =
            ["patient_id", "visit_date"].map(|name| home.column("out/visits.csv", name).remove(0));
        assert_eq!(home.text(&format!("out/notes/{patient}/0001.txt")), format!("于{day}复诊。\n"));
        assert!(!home.text(&format!("out/notes/{patient}/0002.txt")).contains("qp-a"));
        assert!(home.text("why.jsonl").contains(r#""layer":"record""#));
        for file in ["out/receipt.json", "out/report.json", "out/report.html"] {
            let text = home.text(file);
            assert!(!["QP-A", "冷清秋", "2024-03-06"].iter().any(|it| text.contains(it)), "{file}");
        }
        home.ok(&["verify", "out/receipt.json", "--raw", "raw", "--key", "k.key"]);
    }
}

#[test]
fn notes_have_no_folder_without_a_pseudonym_and_are_refused_without_a_patient() {
    let home = Home::new();
    with_surrogates(&home, "[notes]\npatient = \"file-name\"\nkind = \"inpatient-number\"\n");
    home.write("raw/Z1.txt", "一般情况好。\n");
    home.write("raw/Z2.txt", "一般情况好。\n");
    home.deid(&["raw"], "s", "out");
    assert_eq!(super::names(&home.path("out/notes")), ["0001.txt", "0002.txt"]);
    with_surrogates(&home, "[notes]\npatient = \"folder\"\n");
    let said = home.run(&["deid", "raw", "--plan", "plan.toml", "--out", "other"]);
    assert!(said.code == Some(2) && said.stderr.contains("a patient's folder"), "{}", said.all());
}

#[test]
fn a_run_that_lacks_its_language_model_says_so_and_writes_nothing() {
    let home = Home::new();
    with_language_model(&home);
    let deid = ["deid", "raw", "--plan", "plan.toml", "--key", "k.key", "--out", "out"];
    for args in [&["clean-text", "raw", "--language-model", "--out", "out"][..], &deid] {
        let output = home.command(args).env("MEDVEIL_MODEL", "nowhere").output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{said}");
        assert!(said.contains("cannot read the language model, `nowhere/vocab.txt`"), "{said}");
        assert!(!home.path("out").exists());
    }
}

#[test]
#[ignore = "needs the language model"]
fn the_language_model_tells_people_from_words_and_its_release_is_repeated() {
    let home = Home::new();
    with_language_model(&home);
    let args = ["clean-text", "raw", "--language-model", "--out", "clean", "--explain", "why"];
    home.ok(&args);
    assert_eq!(
        home.text("clean/a.txt"),
        "[姓名]说她和[姓名]轮流陪夜，[姓名]只来过一次。\n窗台上的菊花开了，病人说夜里有点冷。\n\
         桥本甲状腺炎病史五年。\nSeen by Dr. [姓名].\n"
    );
    assert_eq!(home.text("clean/b.txt"), "[姓名]先生今日出院。\n");
    assert!(home.text("why").contains(r#""reason":"meaning""#));
    home.deid(&["raw"], "s", "out");
    assert_eq!(home.text("out/a.txt"), home.text("clean/a.txt"));
    let mut verify =
        home.command(&["verify", "out/receipt.json", "--raw", "raw", "--key", "k.key"]);
    assert!(verify.env("MEDVEIL_VECTORS", "off").output().unwrap().status.success());
}

/// Notes in `raw`, and a plan that cleans them with the language model.
fn with_language_model(home: &Home) {
    with_surrogates(home, "");
    let plan = home.text("plan.toml");
    home.write("plan.toml", plan.replace("stand-ins = \"surrogates\"", "language-model = true"));
    home.write("raw/b.txt", "桥本先生今日出院。\n");
    home.write(
        "raw/a.txt",
        "秋菊说她和二妞轮流陪夜，卓玛只来过一次。\n窗台上的菊花开了，病人说夜里有点冷。\n\
         桥本甲状腺炎病史五年。\nSeen by Dr. Okonkwo.\n",
    );
}
