//! `medveil enclave`, from a hospital's export to verified results.

use std::fmt::Write;
use std::sync::Arc;

use arrow_array::{ArrayRef, Int32Array, RecordBatch, StringArray};
use parquet::arrow::ArrowWriter;

use crate::{Home, Said};

#[test]
#[ignore = "needs a sandbox"]
fn a_study_takes_only_confirmed_columns_and_knows_its_patients_by_number() {
    let home = study();
    home.write("draft.toml", "version = 3\n");
    assert_eq!(run(&home, "enclave load study raw.csv --schema draft.toml").code, Some(1));

    home.write("withdrawn.txt", "P7003\nP9999\n");
    let said = run(&home, "enclave withdraw study withdrawn.txt");
    assert!(said.stderr.contains("patients removed: 1") && !said.all().contains("P9999"));
    assert_eq!(said.code, Some(1));
    assert!(run(&home, LOAD).stderr.contains("withdrawals holds"));
    home.write("withdrawn.txt", "p 7009");
    let shown = ok(&home, "enclave withdraw study withdrawn.txt --show").stdout;
    assert!(shown.contains("p 7009,withdrawn,patient_id,P7009,"), "{shown}");
    assert!(crate::names(&home.path("study")).iter().all(|name| !name.starts_with('.')));
}

#[test]
#[ignore = "needs a sandbox"]
fn a_withdrawal_shows_and_checks_the_name_of_its_patient() {
    let home = Home::new();
    let mut table = "patient_id,name,birth_date,sex\n".to_owned();
    for n in 0..40 {
        let name = ["Alda Marrowby", "Ben Oakes", "Cy Dunn"][n % 3];
        writeln!(table, "P70{n:02},{name},19{}-03-{},F", 40 + n, 10 + n % 17).unwrap();
    }
    home.write("ward.csv", table);
    ok(&home, "enclave create study --name Ages --purpose Ageing");
    ok(&home, "review ward.csv --schema ward.toml --plan study/plan.toml --by Lin --confirm all");
    ok(&home, "enclave load study ward.csv --schema ward.toml");

    // The second list is settled against the roster that the first has rewritten.
    for (line, facts) in [("P7003", "Alda Marrowby,1943-03-13"), ("P7004", "Ben Oakes,1944-03-14")]
    {
        home.write("withdrawn.txt", line);
        let shown = ok(&home, "enclave withdraw study withdrawn.txt --show").stdout;
        assert!(shown.contains(facts), "{shown}");
    }
    home.write("withdrawn.txt", "P7005 Alda Marrowby");
    assert_eq!(run(&home, "enclave withdraw study withdrawn.txt").code, Some(1));
}

#[test]
#[ignore = "needs a sandbox"]
fn a_table_keeps_its_name_and_its_budget_from_load_to_load() {
    let home = study();
    let load = |file: &str, layout: &str| {
        home.write(file, home.read("raw.csv"));
        let review = format!("review {file} --schema d.toml --plan study/plan.toml --by Lin");
        ok(&home, &format!("{review} --confirm all{layout}"));
        let said = ok(&home, &format!("enclave load study {file} --schema d.toml")).stderr;
        ok(&home, &format!("enclave kit study --out kit-{file}"));
        let epsilon = said.split_whitespace().skip_while(|word| *word != "epsilon").nth(1);
        (crate::names(&home.path(&format!("kit-{file}/data"))), epsilon.unwrap().to_owned())
    };
    let first = load("visits_2024-01-31.csv", "");
    assert_eq!(load("visits_2024-02-29.csv", ""), first);
    assert_eq!(load("visits_2024-03-31.csv", " --layout visits_2024-03-31.name=stays").0, first.0);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_study_takes_a_workbook() {
    let home = study();
    let mut workbook = rust_xlsxwriter::Workbook::new();
    let sheet = workbook.add_worksheet();
    sheet.write_row(0, 0, ["patient_id", "sex"]).unwrap();
    for row in 1..30 {
        sheet.write_row(row, 0, [format!("P80{row:02}").as_str(), "F"]).unwrap();
    }
    workbook.save(home.path("ward.xlsx")).unwrap();
    ok(&home, "review ward.xlsx --schema ward.toml --plan study/plan.toml --by Lin --confirm all");
    ok(&home, "enclave load study ward.xlsx --schema ward.toml");
    home.write("withdrawn.txt", "P8003");
    assert!(ok(&home, "enclave withdraw study withdrawn.txt").stderr.contains("removed: 1"));
}

#[test]
#[ignore = "needs a sandbox"]
fn without_a_sandbox_nothing_runs_and_the_error_says_how_to_install_it() {
    let home = study();
    home.write("a.py", "print('ran')");
    for line in [SUBMIT, LOAD] {
        let mut command = home.command(&Vec::from_iter(line.split(' ')));
        let said = Said::from(command.env("PATH", home.path("nowhere")).output().unwrap());
        assert!(said.stderr.contains("bubblewrap") && said.stderr.contains("install"));
    }
    assert_eq!(ok(&home, "enclave status study --json").json()["runs"], serde_json::json!([]));
}

#[test]
#[ignore = "needs a sandbox"]
fn a_script_gets_exact_values_without_identifiers() {
    let home = study();
    home.write(
        "a.py",
        "import csv
rows = list(csv.DictReader(open('data/raw.csv')))
ages = sum(int(row['age'] or 0) for row in rows)
print(ages, min(row['admit_date'] for row in rows), '1380013' in str(rows), '女' in str(rows))",
    );
    ok(&home, SUBMIT);
    ok(&home, "enclave run study");
    ok(&home, "enclave review study 1 --code Bo --approve run.log");
    assert_eq!(run(&home, "enclave fetch study 1 --out results").code, Some(1));
    ok(&home, "enclave review study 1 --code Cy --approve run.log");
    ok(&home, "enclave fetch study 1 --out results");
    assert_eq!(home.text("results/output/run.log"), "3180 2024-01-10 False True\n");

    let status = ok(&home, "enclave status study --json").json();
    let key = status["study"]["host_key"].as_str().unwrap();
    ok(&home, &format!("enclave verify results --host {key}"));
}

#[test]
#[ignore = "needs a sandbox"]
fn a_killed_host_leaves_no_script_running_and_nothing_to_release() {
    let home = study();
    let script = "import os
if 'DUMMY' not in open('data/raw.csv').read(): os.execvp('sleep', ['sleep', '300'])";
    home.write("a.py", script);
    ok(&home, SUBMIT);
    let mut host = home.command(&["enclave", "run", "study"]).spawn().unwrap();
    let script = wait_for(|| descendant(&host.id().to_string(), &is_sleep));
    host.kill().unwrap();
    host.wait().unwrap();

    wait_for(|| std::fs::read_link(format!("/proc/{script}/root")).err());
    assert_eq!(ok(&home, "enclave status study --json").json()["runs"][0]["status"], "interrupted");
    assert_eq!(run(&home, "enclave review study 1 --code Bo").code, Some(1));
    for name in crate::names(&home.path("study/private")) {
        let bytes = home.read(&format!("study/private/{name}"));
        assert!(!String::from_utf8_lossy(&bytes).contains("2024-01-10"));
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_killed_load_leaves_no_plain_file() {
    let home = study();
    let (folder, before) =
        (home.path("study").canonicalize().unwrap(), crate::names(&home.path("study")));

    // With this lock taken, the load waits once all its plain files are written.
    let lock = std::fs::File::open(folder.join("state.lock")).unwrap();
    lock.lock().unwrap();
    let mut load = home.command(&Vec::from_iter(LOAD.split(' '))).spawn().unwrap();
    let table = format!("{}/memory/in-use/tables/raw.csv", folder.display());
    let has_table =
        |process: &str| std::fs::metadata(format!("/proc/{process}/root{table}")).is_ok();
    let inner = wait_for(|| descendant(&load.id().to_string(), &has_table));
    load.kill().unwrap();
    load.wait().unwrap();

    wait_for(|| (!has_table(&inner)).then_some(()));
    assert_eq!(crate::names(&folder), before);
    assert!(crate::names(&folder.join("memory")).is_empty());
}

#[test]
#[ignore = "needs a sandbox"]
fn a_parquet_table_reaches_scripts_as_csv() {
    let home = study();
    let ids = StringArray::from_iter_values((0..40).map(|n| format!("P80{n:02}")));
    let ages = Int32Array::from_iter((0..40).map(|n| (n > 0).then_some(60 + n % 7)));
    let columns: [(_, ArrayRef); 2] = [("patient_id", Arc::new(ids)), ("age", Arc::new(ages))];
    let batch = RecordBatch::try_from_iter(columns).unwrap();
    let file = std::fs::File::create(home.path("ward.parquet")).unwrap();
    let mut writer = ArrowWriter::try_new(file, batch.schema(), None).unwrap();
    writer.write(&batch).unwrap();
    writer.close().unwrap();

    let source = "ward.parquet --schema ward.toml";
    ok(&home, &format!("review {source} --plan study/plan.toml --by Lin --confirm all"));
    ok(&home, &format!("enclave load study {source}"));
    let script = "import csv
print('sum', sum(int(row['age'] or 0) for row in csv.DictReader(open('data/ward.csv'))))";
    home.write("a.py", script);
    ok(&home, SUBMIT);
    ok(&home, "enclave run study");
    assert!(ok(&home, "enclave review study 1 --code Bo").stdout.contains("sum 2455"));
}

#[test]
#[ignore = "needs a sandbox"]
fn researchers_read_the_labels_of_the_dictionary() {
    let home = study();
    let labelled = r#"name = "age", label = "in years""#;
    home.write(
        "dictionary.toml",
        home.text("dictionary.toml").replace(r#"name = "age""#, labelled),
    );
    ok(&home, LOAD);
    ok(&home, "enclave kit study --out kit");
    assert!(home.text("kit/columns.csv").contains(",in years"));
}

const LOAD: &str = "enclave load study raw.csv --encoding gb18030 --schema dictionary.toml";
const SUBMIT: &str = "enclave submit study a.py --title Ages --code Ada";

/// A study of 40 patients aged 60 to 99, exported in GB 18030 with semicolons.
fn study() -> Home {
    let home = Home::new();
    let mut table = "patient_id;phone;sex;age;admit_date\n".to_owned();
    for n in 0..40 {
        let (sex, age, month, day) = (["男", "女"][n % 2], 60 + n, 1 + n % 9, 10 + n % 17);
        writeln!(table, "P70{n:02};138001380{n:02};{sex};{age};2024-0{month}-{day}").unwrap();
    }
    home.write("raw.csv", encoding_rs::GB18030.encode(&table).0);
    ok(&home, "enclave create study --name Ages --purpose Ageing");
    let source = "raw.csv --encoding gb18030 --schema dictionary.toml";
    ok(&home, &format!("review {source} --plan study/plan.toml --by Lin --confirm all"));
    ok(&home, LOAD);
    for (role, name) in [("researcher", "Ada"), ("reviewer", "Bo"), ("reviewer", "Cy")] {
        home.write(name, ok(&home, &format!("enclave invite study --{role} {name}")).stdout);
    }
    home
}

fn is_sleep(process: &str) -> bool {
    std::fs::read_to_string(format!("/proc/{process}/comm")).is_ok_and(|name| name == "sleep\n")
}

/// A wanted one among a process and its descendants.
fn descendant(process: &str, is_wanted: &dyn Fn(&str) -> bool) -> Option<String> {
    if is_wanted(process) {
        return Some(process.to_owned());
    }
    let parent = format!("\nPPid:\t{process}\n");
    crate::names("/proc".as_ref()).into_iter().find_map(|other| {
        let status = std::fs::read_to_string(format!("/proc/{other}/status")).ok()?;
        status.contains(&parent).then(|| descendant(&other, is_wanted))?
    })
}

fn wait_for<T>(check: impl Fn() -> Option<T>) -> T {
    let found = (0..600).find_map(|_| {
        std::thread::sleep(std::time::Duration::from_millis(100));
        check()
    });
    found.expect("it happens within a minute")
}

fn run(home: &Home, line: &str) -> Said {
    home.run(&Vec::from_iter(line.split(' ')))
}

fn ok(home: &Home, line: &str) -> Said {
    home.ok(&Vec::from_iter(line.split(' ')))
}

#[test]
#[ignore = "needs a sandbox"]
fn a_lost_account_stops_approvals_and_no_withdrawal() {
    let home = study();
    ok(&home, &format!("{LOAD} --key k.key --recipient-name River"));
    assert_eq!(run(&home, &format!("{LOAD} --key k.key --recipient-name Harbour")).code, Some(1));
    std::fs::rename(home.path("k.key.studies"), home.path("lost")).unwrap();
    home.write("withdrawn.txt", "P7003");
    let said = run(&home, "enclave withdraw study withdrawn.txt");
    assert!(said.code == Some(1) && said.stderr.contains("patients removed: 1"), "{}", said.all());

    home.write("a.py", "open('output/n.txt', 'w').write('ran')");
    ok(&home, SUBMIT);
    ok(&home, "enclave run study");
    let approve = "enclave review study 1 --code Bo --approve n.txt";
    assert!(run(&home, approve).stderr.contains("account lacks these data"));
    home.copy("lost", "k.key.studies");
    ok(&home, "enclave withdraw study --show");
    ok(&home, approve);
}
