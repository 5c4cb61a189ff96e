//! Unreadable input leads to a clear message with the place but without values, to exit code 2, and
//! to no output.

mod losses;

use std::process::Stdio;

use super::{Home, Said};

/// A mark in the place of values. No message may contain it.
const MARK: &str = "ZQMARKER";

const PLAN: &str = r#"
[plan]
name = "bad"
version = 1
release-model = "controlled"
subject = "pid"
unmatched = "keep"

[[rule]]
match = { column = "pid" }
action = "pseudonymize"

[[rule]]
match = { column = "day" }
action = "shift-date"

[[rule]]
match = { column = "num" }
action = { laplace = { epsilon = 1.0, lower = 0.0, upper = 40.0, decimals = 1 } }
"#;

fn home() -> Home {
    let home = Home::new();
    home.write("bad.toml", PLAN);
    home
}

/// Runs `deid` on a file with this content. It must fail, and its message must contain all of
/// `wanted`.
fn refuses(name: &str, content: impl AsRef<[u8]>, wanted: &[&str]) {
    let home = home();
    home.write(name, content);
    let plan = if name.ends_with("json") { "hipaa-safe-harbor" } else { "bad.toml" };
    let said =
        home.run(&["deid", name, "--plan", plan, "--key", "k.key", "--study", "s", "--out", "out"]);
    unusable(&home, &said, wanted);
    assert!(said.stderr.contains(name), "{}", said.stderr);
}

fn unusable(home: &Home, said: &Said, wanted: &[&str]) {
    assert_eq!(said.code, Some(2), "{wanted:?}: {}", said.all());
    assert!(said.stdout.is_empty(), "{}", said.stdout);
    for wanted in wanted {
        assert!(said.stderr.contains(wanted), "`{wanted}` is not in: {}", said.stderr);
    }
    assert!(!said.all().contains(MARK), "a value was shown: {}", said.all());
    assert!(said.stderr.len() < 1000, "a message that nobody reads: {} bytes", said.stderr.len());
    nothing_left(home);
}

/// Checks that there is no output, and no part of one.
fn nothing_left(home: &Home) {
    let names = home.names();
    assert!(!names.iter().any(|name| name == "out" || name.starts_with(".medveil")), "{names:?}");
}

#[test]
fn truncated_tables_are_named_by_row() {
    refuses(
        "t.csv",
        format!("pid,day,num\n{MARK},2020-01-01,3\n{MARK},2020-0"),
        &["row 3", "2 fields where the header has 3"],
    );
    refuses(
        "t.csv",
        format!("pid,day,num\n{MARK},2020-01-01,\"3\n{MARK},2020-01-01,3\n"),
        &["row 2", "never closed"],
    );
}

#[test]
fn binary_data_are_named_by_byte() {
    refuses(
        "t.csv",
        format!("pid,day,num\n{MARK},2020-01-01,3\n\0\u{1}{MARK}"),
        &["not a text file: byte"],
    );
    refuses("t.csv", "", &["the file is empty"]);
    refuses("t.csv", b"\xff\xfe{\0", &["UTF-16"]);
    refuses(
        "t.csv",
        b"PK\x03\x04\x14\0\0\0xl/workbook.xml",
        &["the workbook is damaged", "save it again"],
    );
    refuses("t.csv", b"\x1f\x8b\x08\0\0\0", &["compressed"]);
}

#[test]
fn mixed_encodings_are_named_by_row_and_byte() {
    let mut text = "pid,day,num\n".to_owned();
    for i in 0..70_000 {
        text += &format!("张伟{MARK}{i},2020-01-01,3\n");
    }
    let mut bytes = text.into_bytes();
    let at = bytes.len();
    bytes.extend_from_slice(b"\xd5\xc5\xce\xb0,2020-01-01,3\n");
    refuses("t.csv", bytes, &["row 70002", "not valid utf-8", &format!("byte {at}")]);
    refuses(
        "t.csv",
        format!("pid,day,num\n{MARK},2020-01-01,")
            .into_bytes()
            .into_iter()
            .chain(*b"\xff\xff\n")
            .collect::<Vec<_>>(),
        &["neither UTF-8 nor GB 18030"],
    );
    let mut bytes = format!("pid,day,num\n{MARK}张伟,2020-01-01,3\n{MARK}").into_bytes();
    bytes.extend_from_slice(b"\xd5\xc5\xce\xb0,2020-01-01,3\n");
    refuses("t.csv", bytes, &["not valid utf-8: byte 48", "if the file mixes encodings"]);
}

#[test]
fn ragged_records_are_named_by_row() {
    refuses(
        "t.csv",
        format!("pid,day,num\n{MARK},2020-01-01,3\n{MARK},2020-01-01,3,{MARK}\n"),
        &["row 3", "4 fields"],
    );
    refuses(
        "t.csv",
        format!("pid,day,num\n\"{MARK}\"{MARK},2020-01-01,3\n"),
        &["row 2", "after the closing quote"],
    );
}

#[test]
fn a_cell_of_10_mb_is_refused_unless_it_is_allowed() {
    let cell = MARK.repeat(10_000_000 / MARK.len());
    let text = format!("pid,note\n{MARK},{cell}\n");
    let home = home();
    home.write("t.csv", &text);
    home.write(
        "bad.toml",
        format!("{PLAN}[[rule]]\nmatch = {{ column = 'note' }}\naction = 'keep'\n"),
    );
    let args =
        ["deid", "t.csv", "--plan", "bad.toml", "--key", "k.key", "--study", "s", "--out", "out"];
    unusable(&home, &home.run(&args), &["row 2", "longer than 4000000 bytes", "--max-record"]);
    home.ok(&[&args[..], &["--max-record", "20MB"]].concat());
    assert!(home.text("out/t.csv").contains(&cell));
}

#[test]
fn columns_without_a_name_of_their_own_are_given_one_and_data_are_no_names() {
    let home = home();
    home.write("t.csv", "pid,day,,num,num\nP1,2020-01-01,3,1,1\n");
    let args =
        ["deid", "t.csv", "--plan", "bad.toml", "--key", "k.key", "--study", "s", "--out", "out"];
    let said = home.run(&args);
    assert!(
        said.stderr.contains("columns without a name of their own") && said.code == Some(0),
        "{}",
        said.all()
    );
    assert_eq!(home.text("out/t.csv").lines().next(), Some("pid,day,column3,num,num_2"));
    refuses(
        "t.csv",
        "110101199003071234,2020-01-01,3\n110101199003071235,2020-01-01,3\n",
        &["row 1", "--no-header"],
    );
    let home = self::home();
    home.write("t.csv", format!("day,num\n2020-01-01,{MARK}\n"));
    unusable(&home, &home.run(&args), &["no column is called `pid`"]);
}

#[test]
fn what_is_no_number_is_named_by_cell() {
    for number in ["inf", "-Infinity", "1e999", "0x1F", "\"1,5,3\"", MARK] {
        let text = format!("pid,day,num\n{MARK},2020-01-01,1\n{MARK},2020-01-01,{number}\n");
        refuses("t.csv", text, &["row 3, column 3 `num`", "not a plain decimal number"]);
    }
}

#[test]
fn numbers_beyond_all_bounds_are_clamped() {
    let home = home();
    home.write(
        "t.csv",
        format!("pid,day,num\na,2020-01-01,{}\nb,2020-01-01,-{0}\n", "9".repeat(40)),
    );
    home.ok(&[
        "deid", "t.csv", "--plan", "bad.toml", "--key", "k.key", "--study", "s", "--out", "out",
    ]);
    for value in home.column("out/t.csv", "num") {
        assert!((0.0..=40.0).contains(&value.parse::<f64>().unwrap()));
    }
}

#[test]
fn impossible_dates_are_named_by_cell() {
    for date in
        ["2023-02-30", "2023-13-01", "0000-00-00", "1900-02-29", "2023-02-28T25:00:00Z", MARK]
    {
        let text = format!("pid,day,num\n{MARK},{date},1\n");
        refuses("t.csv", text, &["row 2, column 2 `day`", "not a valid date"]);
    }
}

#[test]
fn what_an_action_cannot_read_is_removed_where_the_plan_says_so() {
    let home = home();
    home.write("bad.toml", PLAN.replace("unmatched", "invalid = \"redact\"\nunmatched"));
    home.write("t.csv", format!("pid,day,num\na,{MARK},inf\nb,2020-01-01,1\n"));
    let said = home.ok(&[
        "deid", "t.csv", "--plan", "bad.toml", "--key", "k.key", "--study", "s", "--out", "out",
    ]);
    assert_eq!(home.column("out/t.csv", "day")[0], "");
    assert_eq!(home.column("out/t.csv", "num")[0], "");
    for column in ["day", "num"] {
        let told = format!("column {column}: 1 of 2 values were removed");
        assert!(said.stderr.contains(&told), "{}", said.stderr);
    }
}

#[test]
fn faults_in_json_are_named_by_line_and_byte() {
    let good = "{\"resourceType\":\"Patient\",\"id\":\"a\"}\n";
    let deep = format!(
        "{{\"resourceType\":\"Patient\",\"x\":{}\"{MARK}\"{}}}\n",
        "[".repeat(100_000),
        "]".repeat(100_000)
    );
    let double =
        format!("{{\"resourceType\":\"Patient\",\"id\":\"{MARK}1\",\"id\":\"{MARK}2\"}}\n");
    let cut = format!("{{\"resourceType\":\"Patient\",\"id\":\"{MARK}1\",\"na");
    for (bad, wanted) in [(deep, "byte"), (double, "duplicate key"), (cut, "the record ends")] {
        refuses("t.ndjson", format!("{good}{bad}"), &["line 2, byte ", wanted]);
    }
    let mut bytes = format!("{good}{{\"resourceType\":\"Patient\",\"id\":\"{MARK}").into_bytes();
    bytes.extend_from_slice(b"\xff\xfe\"}\n");
    refuses("t.ndjson", bytes, &["line 2, byte ", "invalid UTF-8"]);
    refuses("t.json", format!("{{\"a\":\"{MARK}\"}}"), &["no `resourceType`"]);
    refuses(
        "t.json",
        format!(
            "{{\"resourceType\":\"Bundle\",\"entry\":[{{\"resource\":{{\"resourceType\":\"Patient\"\
             ,\"id\":\"{MARK}\",\"id\":\"b\"}}}}]}}"
        ),
        &["Bundle.entry[0].resource.id: duplicate key"],
    );
}

#[test]
fn a_wrong_or_unreadable_key_file_is_named_and_not_shown() {
    let home = home();
    home.write("t.csv", format!("pid,day,num\n{MARK},2020-01-01,1\n"));
    home.write("short.key", format!("medveil-key-v1\n{MARK}\n"));
    home.write("other.key", format!("{MARK}\n"));
    home.write("binary.key", b"\xff\xfe\0\0");
    std::fs::create_dir(home.path("folder.key")).unwrap();
    for key in ["short.key", "other.key", "binary.key", "folder.key", "absent.key"] {
        let said = home.run(&["deid", "t.csv", "--plan", "bad.toml", "--key", key, "--out", "out"]);
        unusable(&home, &said, &[key]);
    }
}

#[test]
fn output_inside_input_and_output_that_exists_are_refused() {
    let home = home();
    std::fs::create_dir_all(home.path("in")).unwrap();
    home.write("in/t.csv", format!("pid,day,num\n{MARK},2020-01-01,1\n"));
    let args =
        |out: &'static str| ["deid", "in", "--plan", "bad.toml", "--key", "k.key", "--out", out];
    for out in ["in/out", "in", "in/../in/out", "."] {
        // This is refused even with `--overwrite`.
        let said = home.run(&[&args(out)[..], &["--overwrite"]].concat());
        unusable(&home, &said, &["overlap"]);
    }
    assert_eq!(super::names(&home.path("in")), ["t.csv"]);
    std::fs::create_dir(home.path("full")).unwrap();
    home.write("full/theirs", "1");
    unusable(&home, &home.run(&args("full")), &["full", "--overwrite"]);
    assert_eq!(super::names(&home.path("full")), ["theirs"]);
    let args = ["deid", "absent", "--plan", "bad.toml", "--key", "k.key", "--out", "out"];
    unusable(&home, &home.run(&args), &["absent: cannot read"]);
}

#[test]
fn a_failed_overwrite_leaves_the_old_release() {
    let home = home();
    home.write("t.csv", "pid,day,num\na,2020-01-01,1\n");
    let args =
        ["deid", "t.csv", "--plan", "bad.toml", "--key", "k.key", "--out", "kept", "--overwrite"];
    home.ok(&args);
    let before = home.read("kept/t.csv");
    home.write("t.csv", format!("pid,day,num\na,{MARK},1\n"));
    unusable(&home, &home.run(&args), &["row 2"]);
    assert_eq!(home.read("kept/t.csv"), before);
    home.ok(&["verify", "kept/receipt.json"]);
}

#[test]
fn wrong_usage_has_code_2() {
    let home = home();
    for args in [
        &["deid"][..],
        &["verify"],
        &["frobnicate"],
        &["deid", "--seed", MARK],
        &["verify", "r", "--raw", "x"],
    ] {
        assert_eq!(home.run(args).code, Some(2), "{args:?}");
    }
}

#[test]
#[cfg(unix)]
fn an_interrupt_leaves_nothing_behind() {
    // A fast machine may finish a small input before the signal arrives.
    for patients in ["1000", "20000", "200000"] {
        let home = Home::new();
        home.ok(&[
            "synth",
            "--patients",
            patients,
            "--seed",
            "7",
            "--out",
            "raw",
            "--formats",
            "csv",
        ]);
        let args = [
            "deid",
            "raw",
            "--plan",
            "plan.toml",
            "--key",
            "k.key",
            "--study",
            "s",
            "--out",
            "out",
        ];
        let run =
            home.command(&args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        // The run has begun once its temporary folder exists.
        while !home.names().iter().any(|name| name.starts_with(".medveil") || name == "out") {
            std::thread::yield_now();
        }
        let killed = std::process::Command::new("kill")
            .args(["-INT", &run.id().to_string()])
            .status()
            .unwrap();
        let said = Said::from(run.wait_with_output().unwrap());
        if killed.success() && said.code != Some(0) {
            unusable(&home, &said, &["interrupted"]);
            return;
        }
    }
    panic!("every run finished before the interrupt");
}

/// Starts `clean-text` on many notes, and sends it a signal once it writes.
#[cfg(target_os = "linux")]
fn signal_during_cleaning(home: &Home, signal: &str, launcher: &str) -> std::process::ExitStatus {
    let folder = home.folder.path();
    std::fs::create_dir_all(folder.join("notes")).unwrap();
    for number in 0..200 {
        home.write(
            &format!("notes/part{number}.txt"),
            "Seen in clinic, and doing well.\n".repeat(40),
        );
    }
    // `env` undoes the test runner's own handling of signals.
    let mut run = std::process::Command::new("env")
        .args(["--default-signal", launcher, crate::PROGRAM])
        .args(["clean-text", "notes", "--out", "out"])
        .current_dir(folder)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let has_begun = |name: &String| folder.join(name).join("files/part0.txt").exists();
    while !home.names().iter().any(has_begun) {
        assert!(run.try_wait().unwrap().is_none(), "the run ended before the signal");
        std::thread::yield_now();
    }
    let pid = run.id().to_string();
    assert!(std::process::Command::new("kill").args([signal, &pid]).status().unwrap().success());
    run.wait().unwrap()
}

#[test]
#[cfg(target_os = "linux")]
fn no_signal_leaves_a_partial_folder_for_long() {
    use std::os::unix::process::ExitStatusExt as _;
    let home = Home::new();
    let has_partial = || home.names().iter().any(|name| name.starts_with(".medveil"));
    for (signal, number) in [("-INT", None), ("-TERM", Some(15)), ("-HUP", Some(1))] {
        let status = signal_during_cleaning(&home, signal, "nice");
        assert_eq!((status.success(), status.signal()), (false, number), "{signal}");
        assert!(!has_partial() && !home.names().contains(&"out".to_owned()), "{signal}");
    }
    signal_during_cleaning(&home, "-KILL", "nice");
    assert!(has_partial());
    home.ok(&["clean-text", "notes/part0.txt", "--out", "next"]);
    assert!(!has_partial());
    assert!(signal_during_cleaning(&home, "-HUP", "nohup").success());
}

/// A small file system, if this process is allowed to mount one.
#[cfg(target_os = "linux")]
struct SmallDisk(std::path::PathBuf);

#[cfg(target_os = "linux")]
impl SmallDisk {
    fn mount(at: std::path::PathBuf) -> Option<SmallDisk> {
        std::fs::create_dir(&at).unwrap();
        let mut mount = std::process::Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", "size=64k", "tmpfs"]).arg(&at).stderr(Stdio::null());
        mount.status().is_ok_and(|status| status.success()).then_some(SmallDisk(at))
    }
}

#[cfg(target_os = "linux")]
impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = std::process::Command::new("umount").arg(&self.0).status();
    }
}

#[test]
#[ignore = "needs permission to mount"]
#[cfg(target_os = "linux")]
fn a_full_disk_leaves_nothing_behind() {
    let home = Home::with_hospital();
    let disk = SmallDisk::mount(home.path("disk")).expect("a tmpfs can be mounted");
    let args = [
        "deid",
        "raw",
        "--plan",
        "plan.toml",
        "--key",
        "k.key",
        "--study",
        "s",
        "--out",
        "disk/out",
    ];
    unusable(&home, &home.run(&args), &["No space left on device"]);
    assert!(super::names(&disk.0).is_empty());
    let said = home.run(&["synth", "--patients", "500", "--seed", "1", "--out", "disk/out"]);
    unusable(&home, &said, &["No space left on device"]);
    assert!(super::names(&disk.0).is_empty());
}

#[test]
fn standard_output_is_no_folder_for_a_release() {
    let home = home();
    home.write("a.csv", "pid,num\nP1,7\n");
    let before = home.names();
    let said = home.run(&["deid", "a.csv", "--plan", "bad.toml", "--out", "-"]);
    assert!(said.code == Some(2) && said.stderr.contains("--stdout"), "{}", said.all());
    assert_eq!(home.names(), before);
}

#[test]
fn an_empty_list_of_known_names_is_warned_of() {
    let home = home();
    home.write("a.txt", "Seen today.\n");
    home.write("staff.txt", "\r\n");
    let said = home.ok(&["clean-text", "a.txt", "--known", "staff.txt", "--out", "out"]);
    assert!(said.stderr.contains("staff.txt: the list of known names is empty"), "{}", said.all());
}

#[test]
fn a_segment_with_other_separators_is_not_dropped_in_silence() {
    let home = home();
    home.write("a.hl7", format!("MSH|^~\\&|LAB||||20240305||ADT^A04|1\rPID#1##K1##{MARK}\r"));
    let said = home.ok(&["deid", "a.hl7", "--plan", "hipaa-safe-harbor", "--out", "out"]).all();
    assert!(said.contains("1 line is no segment") && !said.contains(MARK), "{said}");
    assert!(!home.text("out/a.hl7").contains(MARK));
}
