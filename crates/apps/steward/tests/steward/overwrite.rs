//! `--overwrite` replaces earlier output, and neither keys nor raw data.

use super::Home;

fn run(home: &Home, line: &str, code: i32) -> String {
    let said = home.run(&line.split(' ').chain(["--overwrite"]).collect::<Vec<_>>());
    assert_eq!(said.code, Some(code), "{line}: {}", said.all());
    said.stderr
}

#[test]
fn a_folder_is_replaced_only_while_it_holds_nothing_but_output() {
    let home = Home::new();
    home.write("note.txt", "Cough for three days.\n");
    for (command, out, own) in [
        ("synth --patients 2 --seed 1 --formats csv,dicom", "raw", "visits.csv"),
        ("deid raw --plan hipaa-safe-harbor --key k.key", "release", "visits.csv"),
        ("clean-text note.txt", "clean", "note.txt"),
    ] {
        let line = format!("{command} --out {out}");
        run(&home, &line, 0);
        std::fs::create_dir_all(home.path(out).join("images")).unwrap();
        for name in ["study.key", "export.csv", ".env", "images/raw.dcm"] {
            let path = format!("{out}/{name}");
            home.write(&path, "mine");
            assert!(run(&home, &line, 2).contains("1 file that is not recorded"), "{path}");
            std::fs::remove_file(home.path(&path)).unwrap();
        }
        run(&home, &line, 0);

        // A file is not output merely because the run would write one of that name.
        std::fs::create_dir(home.path(&format!("{out}-2"))).unwrap();
        home.write(&format!("{out}-2/{own}"), "mine");
        run(&home, &format!("{line}-2"), 2);
        assert_eq!(home.text(&format!("{out}-2/{own}")), "mine");
    }
    assert!(!home.path("release/.medveil-files").exists());
}

#[test]
fn a_key_or_an_input_is_not_replaced_by_an_output_file() {
    let home = Home::new();
    home.write("t.csv", "sex,age\nF,30\nF,30\n");
    let files = || ["t.csv", "k.key", "plan.toml"].map(|name| home.read(name));
    let before = files();
    for line in [
        "scan t.csv --write-plan k.key",
        "scan t.csv --write-plan ./t.csv",
        "deid t.csv --plan plan.toml --out out --steward-report plan.toml",
        "reidentify t.csv --key k.key --study s --out k.key",
        "key new --out t.csv",
    ] {
        assert!(run(&home, line, 2).contains("it is not replaced"), "{line}");
    }
    assert!(files() == before);
    run(&home, "key new --out k.key", 0);
    assert!(files() != before);
}

#[test]
fn raw_notes_are_never_taken_for_output() {
    let home = Home::new();
    std::fs::create_dir(home.path("notes")).unwrap();
    home.write("notes/a.txt", "Cough for three days.\n");
    home.write("notes/b.txt", "Write to jane.doe@example.org tomorrow.\n");
    // Neither the input nor another raw note of the same name is output.
    run(&home, "clean-text notes --out notes", 2);
    assert!(!home.path("notes/.medveil-files").exists());
    std::fs::create_dir(home.path("other")).unwrap();
    home.write("other/b.txt", "Write to john.roe@example.org [urgent].\n");
    run(&home, "clean-text notes --out other", 2);
}

#[test]
fn a_review_writes_its_sheet_and_its_dictionary_together_or_neither() {
    let home = Home::new();
    home.write("visits.csv", "patient_id,age,sex\nP1,40,F\nP2,51,M\n");
    let review = |dictionary: &str| {
        let start = ["review", "visits.csv", "--plan", "research-cohort"];
        home.run(&[&start[..], &["--write-sheet", "columns.csv", "--schema", dictionary]].concat())
    };
    assert_eq!(review("missing/dictionary.toml").code, Some(2));
    assert!(!home.path("columns.csv").exists());

    assert_eq!(review("dictionary.toml").code, Some(0));
    assert!(home.path("columns.csv").exists() && home.path("dictionary.toml").exists());
}
