//! A run that lacks disk space or memory ends with a clear error, and leaves nothing behind.

use std::process::{Command, Stdio};

use super::{Home, Said, names};

/// Releases the folder `in` after some commands of the shell, with `tmp` as the temporary folder.
fn release_after(home: &Home, commands: &str, options: &str) -> Said {
    release_command(home, commands, options).output().unwrap().into()
}

fn release_command(home: &Home, commands: &str, options: &str) -> Command {
    let deid = "deid in --plan plan.toml --key k.key --study s --out out --json --lang en";
    let script = format!("mkdir -p tmp; {commands}; TMPDIR=tmp exec \"$0\" {deid} {options}");
    // `env` undoes the test runner's own handling of signals.
    let mut shell = Command::new("env");
    shell.args(["--default-signal", "sh", "-c", &script, crate::PROGRAM]);
    shell.current_dir(home.path(""));
    shell
}

fn home_with_table() -> Home {
    let home = Home::new();
    std::fs::create_dir(home.path("in")).unwrap();
    home.write("in/a.csv", "patient_id,ward\nP1,east\nP2,west\n");
    home
}

fn assert_failed_cleanly(home: &Home, said: &Said) {
    assert_eq!(said.code, Some(2), "{}", said.all());
    assert!(names(&home.path("tmp")).is_empty());
    assert!(!home.names().iter().any(|name| name == "out" || name.starts_with('.')));
}

#[test]
fn a_temporary_file_that_cannot_grow_stops_the_run() {
    let home = home_with_table();
    home.write("in/b.csv", format!("patient_id,ward\n{}", "P1,east\n".repeat(100_000)));
    let said = release_after(&home, "gzip in/b.csv; trap '' XFSZ; ulimit -f 400", "--memory 1M");
    assert_failed_cleanly(&home, &said);
    assert!(said.stderr.contains("b.csv.gz: cannot unpack"), "{}", said.stderr);
}

#[test]
fn a_report_that_cannot_be_written_stops_the_release_its_crosswalk_and_its_record() {
    // The steward's report is the largest file. This limit, in blocks of 512 bytes, stops it alone.
    let trial = home_with_table();
    assert_eq!(release_after(&trial, "true", "").code, Some(0));
    let blocks = trial.read("out.steward.html").len() / 512 - 1;
    let limit = format!("trap '' XFSZ; ulimit -f {blocks}");

    let home = home_with_table();
    home.write("taken.html", "an earlier report");
    for (commands, options, cause) in [
        ("true", "--steward-report taken.html", "output.exists"),
        ("true", "--steward-report in/a.csv/report.html", "report.html"),
        ("true", "--steward-report out/report.html", "report.html"),
        (&limit, "", "out.steward.html"),
    ] {
        let said = release_after(&home, commands, &format!("{options} --crosswalk cw.csv"));
        assert_failed_cleanly(&home, &said);
        assert!(!home.path("cw.csv").exists());
        assert!(said.all().contains(cause), "{}", said.all());
        assert!(!home.path("k.key.studies").exists());
    }
    assert_eq!(home.text("taken.html"), "an earlier report");
}

#[test]
fn a_limit_on_memory_stops_only_a_run_that_exceeds_it() {
    const LIMIT: &str = "ulimit -d 150000";
    let home = home_with_table();
    home.write(
        "in/b.csv",
        format!("patient_id,ward\n{}P1,{}\n", "P1,east\n".repeat(9), "x".repeat(70 << 20)),
    );
    let said = release_after(&home, LIMIT, "--threads 1 --max-record 100M");
    assert_failed_cleanly(&home, &said);
    assert_eq!(said.json()["error"]["code"], "run.memory");

    std::fs::remove_file(home.path("in/b.csv")).unwrap();
    let said = release_after(&home, LIMIT, "--threads 1");
    assert_eq!(said.code, Some(0), "{}", said.all());
}

#[test]
fn an_interrupt_reaches_a_run_under_a_limit_on_memory() {
    let home = home_with_table();
    home.write("in/b.csv", format!("patient_id,ward\n{}", "P1,east\n".repeat(2_000_000)));
    let mut command = release_command(&home, "ulimit -d 4000000", "--threads 1");
    let mut first = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // The second process has begun once its temporary folder exists.
    while !home.names().iter().any(|name| name.starts_with(".medveil")) {
        assert!(first.try_wait().unwrap().is_none(), "the run ended before the signal");
        std::thread::yield_now();
    }
    let signalled = Command::new("kill").args(["-INT", &first.id().to_string()]).status();
    assert!(signalled.unwrap().success());

    let said = Said::from(first.wait_with_output().unwrap());
    assert_failed_cleanly(&home, &said);
    assert_eq!(said.json()["error"]["code"], "run.interrupted");
}
