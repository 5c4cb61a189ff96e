//! The quick start, and the limits of a program without the ledger.

use super::Home;

#[test]
fn the_quickstart_verifies_a_release_and_names_its_report() {
    let home = Home::new();
    home.write("medveil-quickstart", "taken");
    let said = home.ok(&["quickstart"]);
    assert!(said.stdout.contains("The release follows from"), "{}", said.all());
    assert!(said.stdout.contains("in the release") && said.stdout.contains("male"));
    assert_eq!(said.all().matches("only under a contract").count(), 1);
    assert!(said.all().lines().count() <= 23, "{}", said.all());
    for table in ["diagnoses", "labs", "medications", "patients", "visits"] {
        let text = home.text(&format!("medveil-quickstart-2/release/{table}.csv"));
        assert!(text.lines().count() > 50, "{table}");
    }
    let report = said.stdout.split_whitespace().last().unwrap();
    assert_eq!(report, "medveil-quickstart-2/release.steward.html");
    assert!(home.text(report).contains("research-cohort"));
    assert!(!home.text(report).contains("Mostly lost"));
}

#[test]
#[cfg(unix)]
fn a_file_alone_is_enough_and_each_next_command_runs_as_printed() {
    let (home, file) = (Home::new(), "Lin's patients.csv");
    let row = |n: usize| format!("P{n:04},{},{},5.{}\n", ["F", "M"][n % 2], 40 + n % 3, n % 7);
    home.write(
        file,
        format!("patient_id,sex,age,glucose\n{}", String::from_iter((0..60).map(row))),
    );
    let follow = |printed: &str, more: &str| {
        assert!(printed.lines().count() <= 24, "{printed}");
        let line = format!("{} {more}", printed.lines().last().unwrap());
        let mut shell = std::process::Command::new("sh");
        let done = shell.args(["-c", &line]).current_dir(home.path(".")).output().unwrap();
        assert!(done.status.success(), "{line}: {done:?}");
    };
    let alone = home.ok(&["deid", file]).stderr;
    assert!(alone.contains("folder `draft`, under the plan `research-cohort`"), "{alone}");
    follow(&alone, "");
    assert_eq!(home.run(&["deid", file]).code, Some(2), "the draft is not replaced");

    let draft = home.ok(&["deid", file, "-o", "b", "--delimiter", ",", "--study", "s"]).stderr;
    assert!(draft.ends_with("--schema b.dictionary.toml --delimiter ,\n"), "{draft}");
    follow(&draft, "--by Lin --confirm all");
    let confirmed = home.ok(&["deid", file, "--schema", "b.dictionary.toml", "--overwrite"]).stderr;
    assert!(confirmed.ends_with(" verify release/receipt.json\n"), "{confirmed}");
    follow(&confirmed, "");
}

#[test]
fn the_quickstart_leaves_an_existing_folder_alone() {
    let home = Home::new();
    let before = home.names();
    assert_eq!(home.run(&["quickstart", "--out", "."]).code, Some(2));
    assert_eq!(home.names(), before);
}

#[test]
fn what_needs_the_full_program_says_so_without_repeating_a_password() {
    let home = Home::new();
    for line in [
        "verify note.evidence --genesis genesis.toml",
        "desk --dir hospital-1",
        "scan dicomweb:https://anna:s3cret@pacs.invalid",
    ] {
        let said = home.run(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(said.code, Some(2), "{line}");
        assert!(said.stderr.contains("needs the full program"), "{}", said.stderr);
        assert!(!said.all().contains("s3cret"));
    }
}

#[test]
fn examples_and_completions_name_this_program() {
    let home = Home::new();
    assert!(home.ok(&["deid", "--help"]).stdout.contains("  medveil-steward deid extract/"));
    assert!(home.ok(&["completions", "fish"]).stdout.contains("complete -c medveil-steward "));
}

#[test]
fn the_program_alone_lists_only_the_common_commands() {
    let home = Home::new();
    let alone = std::process::Command::new(crate::PROGRAM).output().unwrap();
    assert_eq!(alone.status.code(), Some(2));
    for help in [String::from_utf8(alone.stderr).unwrap(), home.ok(&["-h"]).stdout] {
        assert!(help.contains("\n  deid ") && !help.contains("\n  anonymize "), "{help}");
        assert!(help.contains("`medveil-steward --help`"), "{help}");
    }
    assert!(home.ok(&["--help"]).stdout.contains("\n  anonymize "));
}

#[test]
fn only_the_long_help_has_the_rare_options() {
    let home = Home::new();
    for (command, usual) in [("deid", "--study <"), ("assess", "--sensitive <")] {
        let [short, long] = ["-h", "--help"].map(|flag| home.ok(&[command, flag]).stdout);
        assert!(short.contains(usual) && !short.contains("--threads"), "{short}");
        assert!(short.contains("`--help` lists all options"), "{short}");
        assert!(long.contains(usual) && long.contains("--threads"), "{long}");
    }
}
