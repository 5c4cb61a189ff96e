//! Notes: files that are cleaned, and labelled ones on which that is measured.

use super::Home;

#[test]
fn a_folder_of_notes_is_cleaned_file_by_file() {
    let home = Home::new();
    std::fs::create_dir_all(home.path("notes/ward")).unwrap();
    home.write("notes/a.txt", "患者冷清秋，电话13812345678，诊断霍奇金淋巴瘤。\n");
    home.write("notes/ward/b.txt", "Mrs. Okonkwo was seen on 3/4/2024. Foley catheter removed.\n");
    home.write("notes/ward/picture.png", "none");
    home.write("staff.txt", "冷清秋\nAda Okonkwo\n");
    let args = ["clean-text", "notes", "--known", "staff.txt", "--out", "clean", "--json"];
    let said = home.ok(&args).json();
    assert_eq!((said["files"].as_u64(), said["removed"]["phone"].as_u64()), (Some(2), Some(1)));
    assert_eq!(home.text("clean/a.txt"), "患者[姓名]，电话[电话号码]，诊断霍奇金淋巴瘤。\n");
    let note = home.text("clean/ward/b.txt");
    assert!(
        note.contains("Foley catheter") && !note.contains("Okonkwo") && !note.contains("3/4"),
        "{note}"
    );
    assert!(!home.path("clean/ward/picture.png").exists());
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
    assert!(run(&["why.jsonl"]).stderr.contains("`why.jsonl`: it exists"));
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
    home.ok(&["key", "new", "--out", "a.key"]);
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

#[test]
fn generated_notes_are_labelled_and_measured() {
    let home = Home::new();
    home.ok(&["synth", "--patients", "200", "--seed", "3", "--out", "raw", "--formats", "notes"]);
    let said = home.ok(&["bench", "text", "--corpus", "raw/notes.jsonl", "--json"]).json();
    assert!(said["notes"].as_u64().unwrap() >= 200);
    assert!(said["all"]["recall"].as_f64().unwrap() > 0.95, "{said}");
    assert!(said["all"]["precision"].as_f64().unwrap() > 0.9, "{said}");
    assert!(said["own"]["labelled"].as_u64().unwrap() > 200, "{said}");
    assert_eq!(said["own"]["with_record"], said["own"]["labelled"]);
    home.write("wrong.jsonl", "{\"text\":\"a\",\"spans\":[]}\nnonsense\n");
    let wrong = home.run(&["bench", "text", "--corpus", "wrong.jsonl"]);
    assert_eq!(wrong.code, Some(2));
    assert!(wrong.stderr.contains("`wrong.jsonl`: note 2: not JSON"), "{}", wrong.stderr);
}
