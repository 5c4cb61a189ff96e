//! Tests of `[privacy]` in a run: the search, tables that share patients, and earlier releases.

use std::collections::BTreeMap;

use super::Home;

/// A plan for tables with `patient_id`, `sex` and `stage` or `age`.
/// `privacy` is added to its section `[privacy]`.
fn plan(privacy: &str) -> String {
    format!(
        "[plan]\nname = \"toy\"\nversion = 1\nrelease-model = \"controlled\"\n\
         unmatched = \"keep\"\nsubject = \"patient_id\"\n\n[[rule]]\n\
         match = {{ column = \"patient_id\" }}\naction = \"pseudonymize\"\n\n[[rule]]\n\
         match = {{ column = \"dose\" }}\n\
         action = {{ laplace = {{ epsilon = 0.5, lower = 0.0, upper = 9.0, decimals = 1 }} }}\n\n\
         [privacy]\nmodels = [\"k=2\"]\n{privacy}"
    )
}

fn release(home: &Home, inputs: &[&str], out: &str, more: &[&str]) -> super::Said {
    let options = ["--plan", "toy.toml", "--key", "k.key", "--out", out];
    home.run(&[&["deid"], inputs, &options, more].concat())
}

#[test]
fn the_built_in_plans_release_a_hospital_of_a_thousand_and_verify() {
    let home = Home::new();
    // The key shifts the dates, and so has a say in the levels.
    home.write("k.key", format!("medveil-key-v1\n{}\n", "05".repeat(32)));
    home.ok(&["synth", "--patients", "1000", "--seed", "1", "--out", "raw", "--formats", "csv"]);
    for plan in ["gbt-37964-controlled", "diabetes-research", "gbt-37964-public"] {
        for file in ["patients.csv", "visits.csv"] {
            let (raw, out) = (format!("raw/{file}"), format!("{plan}-{file}"));
            let args = ["deid", &raw, "--plan", plan, "--key", "k.key", "--out", &out, "--json"];
            let said = home.ok(&args).json();
            let risk = &said["risk"][file]["after"];
            let k = if plan.ends_with("public") { 20 } else { 5 };
            assert!(risk["min_class"].as_u64().unwrap() >= k, "{plan} {file}: {risk}");
            let search = &said["files"][0]["search"];
            assert_eq!(said["files"][0]["dropped"], search["suppressed"]);
            assert!(
                search["columns"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .any(|c| c["level"].as_u64().unwrap() > 0)
            );
            let receipt = format!("{out}/receipt.json");
            let verify = ["verify", &receipt, "--raw", &raw, "--key", "k.key", "--threads", "1"];
            let said = home.ok(&[&verify[..], &["--json"]].concat());
            assert!(said.json()["values"]["proved"].as_u64() > Some(0));
        }
    }
    // The receipt also covers the result of the search, so a changed level is detected.
    let receipt = home.text("gbt-37964-controlled-visits.csv/receipt.json");
    let forged = receipt.replacen("\"level\":1,\"highest", "\"level\":0,\"highest", 1);
    assert_ne!(forged, receipt);
    home.write("gbt-37964-controlled-visits.csv/receipt.json", forged);
    let args = [
        "verify",
        "gbt-37964-controlled-visits.csv/receipt.json",
        "--raw",
        "raw/visits.csv",
        "--key",
        "k.key",
    ];
    let said = home.run(&args);
    assert_eq!(said.code, Some(1));
    assert!(said.stdout.contains("its authentication code is invalid"), "{}", said.stdout);
    // The page explains the reason in both languages.
    let page = home.text("gbt-37964-controlled-visits.csv/report.html");
    assert!(
        page.contains("What was generalised further, and why")
            && page.contains("进一步的泛化及其理由")
    );
}

#[test]
fn a_plan_that_does_not_search_is_refused_where_it_was_before() {
    let home = Home::new();
    home.write("t.csv", "patient_id,sex,age\nP1,F,30\nP2,F,31\nP3,M,30\nP4,M,31\n");
    let named = "quasi-identifiers = [\"sex\", \"age\"]\n";
    home.write("toy.toml", plan(&format!("{named}search = false\n")));
    let said = release(&home, &["t.csv"], "out", &[]);
    assert!(
        said.code == Some(1) && said.stderr.contains("the plan asks for k = 2"),
        "{}",
        said.all()
    );
    home.write("toy.toml", plan(named));
    let said = release(&home, &["t.csv"], "out", &[]);
    assert_eq!(said.code, Some(0), "{}", said.all());
    let ages = home.column("out/t.csv", "age");
    assert!(
        ages.iter().all(|age| *age == ages[0])
            || home.column("out/t.csv", "sex").iter().all(|sex| sex == "*")
    );
}

#[test]
fn hierarchy_files_stand_beside_the_plan_and_are_given_to_verify() {
    let home = Home::new();
    home.write("t.csv", "patient_id,age\nP1,30\nP2,31\nP3,50\nP4,51\n");
    std::fs::create_dir(home.path("plans")).unwrap();
    home.write("plans/age.csv", "30;young;*\n31;young;*\n50;old;*\n51;old;*\n");
    let text = plan(
        "quasi-identifiers = [\"age\"]\n[privacy.hierarchies]\nage = { file = \"age.csv\" }\n",
    );
    home.write("plans/toy.toml", text);
    home.ok(&["deid", "t.csv", "--plan", "plans/toy.toml", "--key", "k.key", "--out", "out"]);
    assert_eq!(home.column("out/t.csv", "age"), ["young", "young", "old", "old"]);
    let verify = ["verify", "out/receipt.json", "--raw", "t.csv", "--key", "k.key"];
    assert_eq!(home.run(&verify).code, Some(2));
    home.ok(&[&verify[..], &["--hierarchies", "plans"]].concat());
    // A value that the hierarchy file lacks stops the run, and the message names its cell.
    home.write("t.csv", "patient_id,age\nP1,30\nP2,31\nP3,50\nP4,777\n");
    let said =
        home.run(&["deid", "t.csv", "--plan", "plans/toy.toml", "--key", "k.key", "--out", "no"]);
    assert!(
        said.code == Some(2) && said.stderr.contains("row 5, column 2 `age`"),
        "{}",
        said.all()
    );
    assert!(!said.stderr.contains("777") && !home.path("no").exists());
}

#[test]
fn a_patient_who_stands_out_by_two_tables_together_is_not_released() {
    let home = Home::new();
    home.write("patients.csv", "patient_id,sex\nP1,F\nP2,F\nP3,M\nP4,M\n");
    home.write("visits.csv", "patient_id,age\nP1,30\nP2,40\nP3,30\nP4,40\n");
    home.write("toy.toml", plan(""));
    for (i, file) in ["patients.csv", "visits.csv"].into_iter().enumerate() {
        let said = release(&home, &[file], &format!("alone{i}"), &[]);
        assert_eq!(said.code, Some(0), "{}", said.all());
    }
    let said =
        release(&home, &["patients.csv", "visits.csv"], "out", &["--refused-report", "why.html"]);
    assert_eq!(said.code, Some(1), "{}", said.all());
    let wanted = "linked: joined over patients.csv, visits.csv, the smallest class has 1 patient \
                  and 4 of 4";
    assert!(said.stderr.contains(wanted) && !home.path("out").exists(), "{}", said.stderr);
    assert!(home.text("why.html").contains("联表（linked）"));

    home.write("toy.toml", plan("linked = \"report\"\n"));
    let said = release(&home, &["patients.csv", "visits.csv"], "out", &["--json"]);
    let said = said.json();
    assert_eq!(said["linked"][0]["min_class"], 1);
    assert_eq!(said["linked"][0]["required"], 2);
    let report: serde_json::Value = serde_json::from_str(&home.text("out/report.json")).unwrap();
    assert_eq!((&report["linked"], report["verdict"].as_str()), (&said["linked"], Some("met")));
    home.ok(&[
        "verify",
        "out/receipt.json",
        "--raw",
        "patients.csv",
        "visits.csv",
        "--key",
        "k.key",
    ]);

    // Without a column that links them, the tables are independent.
    let rule = "match = { column = \"patient_id\" }\naction = ";
    let text = plan("").replace(&format!("{rule}\"pseudonymize\""), &format!("{rule}\"redact\""));
    home.write("toy.toml", text);
    assert_eq!(release(&home, &["patients.csv", "visits.csv"], "apart", &[]).code, Some(0));
}

/// Six patients in two classes, released in January. The noise on the dose costs epsilon.
fn with_january(study: &str) -> Home {
    let home = Home::new();
    home.write("toy.toml", plan(""));
    home.write("t.csv", "patient_id,sex,dose\nP1,F,1\nP2,F,2\nP3,F,3\nP4,M,4\nP5,M,5\nP6,M,6\n");
    let said = release(&home, &["t.csv"], "january", &["--study", study]);
    assert_eq!(said.code, Some(0), "{}", said.all());
    home
}

#[test]
fn a_release_is_checked_together_with_the_earlier_ones() {
    for study in ["february", "another study"] {
        let home = with_january(study);
        let february = ["--study", "february", "--earlier", "january"];
        // The same data again reveals nothing new, but the epsilons add up.
        let said = release(&home, &["t.csv"], "again", &[&february[..], &["--json"]].concat());
        assert_eq!(said.code, Some(0), "{}", said.all());
        let said = said.json();
        let earlier = &said["earlier"];
        assert_eq!(
            (&earlier["joined"]["min_class"], &earlier["joined"]["patients"]),
            (&3.into(), &6.into())
        );
        assert_eq!(
            (&earlier["releases"][0]["tied"], &earlier["epsilon"]),
            (&6.into(), &1.0.into()),
            "{study}"
        );
        let january: serde_json::Value =
            serde_json::from_str(&home.text("january/receipt.json")).unwrap();
        assert_eq!(earlier["releases"][0]["output_root"], january["output_root"]);
        let report: serde_json::Value =
            serde_json::from_str(&home.text("again/report.json")).unwrap();
        assert_eq!(&report["earlier"], earlier);
        let verify = ["verify", "again/receipt.json", "--raw", "t.csv", "--key", "k.key"];
        home.ok(&verify);
        let said = home.ok(&[&verify[..], &["--earlier", "january", "--json"]].concat());
        assert_eq!(said.json()["holds"], true);

        // Now there are five women and three men. Each class is large enough by itself, but the
        // earlier release reveals who is new.
        home.write(
            "t.csv",
            "patient_id,sex,dose\nP1,F,1\nP2,F,2\nP3,F,3\nP7,F,1\nP4,M,4\nP5,M,5\nP6,M,6\n",
        );
        assert_eq!(release(&home, &["t.csv"], "alone", &["--study", "february"]).code, Some(0));
        let said = release(&home, &["t.csv"], "out", &february);
        assert_eq!(said.code, Some(1), "{}", said.all());
        let wanted = "earlier: together with 1 earlier release, the smallest class has 1 patient \
                      and 1 of 7";
        assert!(said.stderr.contains(wanted) && !home.path("out").exists(), "{}", said.stderr);

        // It also reveals who has left, in the same study and in another one.
        home.write("t.csv", "patient_id,sex,dose\nP1,F,1\nP2,F,2\nP4,M,4\nP5,M,5\nP6,M,6\n");
        let complete = [&february[..], &["--exports", "complete"]].concat();
        let said = release(&home, &["t.csv"], "out", &complete);
        assert!(said.code == Some(1) && said.stderr.contains("1 of 6"), "{}", said.all());
    }
}

#[test]
fn patients_whose_attributes_change_between_releases_are_found() {
    let home = with_january("s");
    // There are still three women and three men, but P3 and P6 have changed places.
    home.write("t.csv", "patient_id,sex,dose\nP1,F,1\nP2,F,2\nP6,F,3\nP4,M,4\nP5,M,5\nP3,M,6\n");
    assert_eq!(release(&home, &["t.csv"], "alone", &["--study", "s"]).code, Some(0));
    let said = release(&home, &["t.csv"], "out", &["--study", "s", "--earlier", "january"]);
    assert!(
        said.code == Some(1) && said.stderr.contains("2 of 6 are in classes of fewer than 2"),
        "{}",
        said.all()
    );
}

#[test]
fn an_earlier_release_that_was_changed_or_is_of_another_key_is_an_error() {
    let home = with_january("s");
    let again =
        |out: &str| release(&home, &["t.csv"], out, &["--study", "s", "--earlier", "january"]);
    let (table, receipt) = (home.text("january/t.csv"), home.text("january/receipt.json"));
    home.write("january/t.csv", table.replacen(",F,", ",M,", 1));
    let said = again("a");
    let wanted = "earlier release january: check `t.csv matches the receipt` failed";
    assert!(said.code == Some(1) && said.stderr.contains(wanted), "{}", said.all());
    home.write("january/t.csv", &table);
    home.write(
        "january/receipt.json",
        receipt.replacen("\"linkable\":true", "\"linkable\":false", 1),
    );
    let said = again("b");
    assert!(
        said.stderr.contains("january: the receipt was changed after it was made"),
        "{}",
        said.all()
    );
    home.write("january/receipt.json", &receipt);
    home.write_key("other.key");
    let args = [
        "deid",
        "t.csv",
        "--plan",
        "toy.toml",
        "--key",
        "other.key",
        "--out",
        "c",
        "--earlier",
        "january",
    ];
    let said = home.run(&args);
    assert!(
        said.code == Some(1) && said.stderr.contains("the key is not the one"),
        "{}",
        said.all()
    );
    let said = release(&home, &["t.csv"], "d", &["--earlier", "january", "january"]);
    assert!(said.code == Some(1) && said.stderr.contains("named twice"), "{}", said.all());
    assert_eq!(release(&home, &["t.csv"], "e", &["--earlier", "nowhere"]).code, Some(2));
    assert!(["a", "b", "c", "d", "e"].iter().all(|out| !home.path(out).exists()));
    assert_eq!(again("f").code, Some(0));
}

#[test]
fn rare_patients_are_dropped_and_not_made_a_class_of_their_own() {
    let home = Home::new();
    let rows: String =
        (0..60).map(|i| format!("P{i},{}\n", if i < 59 { "F" } else { "X" })).collect();
    home.write("t.csv", format!("patient_id,sex\n{rows}"));
    home.write("toy.toml", plan("suppression = 0.02\n"));
    let said = release(&home, &["t.csv"], "out", &[]);
    assert_eq!(said.code, Some(0), "{}", said.all());
    let mut classes: BTreeMap<String, usize> = BTreeMap::new();
    home.column("out/t.csv", "sex")
        .into_iter()
        .for_each(|sex| *classes.entry(sex).or_default() += 1);
    assert_eq!(classes, BTreeMap::from([("F".to_owned(), 59)]));
    let receipt: serde_json::Value = serde_json::from_str(&home.text("out/receipt.json")).unwrap();
    assert_eq!(receipt["files"][0]["dropped"], 1);
}

#[test]
fn a_release_that_keeps_names_has_a_red_verdict_and_the_full_risk() {
    let home = Home::new();
    home.write("t.csv", format!("patient_name,sex\n{}", "张伟,M\n王芳,F\n".repeat(10)));
    let plan = "[plan]\nname = \"named\"\nversion = 1\nrelease-model = \"controlled\"\n\
                [[rule]]\nmatch.column = \"patient_name\"\naction = \"keep\"\n\
                [[rule]]\nmatch.column = \"sex\"\naction = \"keep\"\n";
    home.write("named.toml", plan);
    let said = home.ok(&["deid", "t.csv", "--plan", "named.toml", "--out", "out"]);
    assert!(said.stderr.contains("risk: 100 %") && !said.stderr.contains("average"));
    let report = home.text("out/report.html");
    assert!(report.contains("class=\"verdict breached\"") && report.contains("<dd>100 %"));
}

#[test]
fn names_kept_in_messages_and_images_make_the_verdict_red() {
    let message = b"MSH|^~\\&|HIS||||2024||ADT^A01|1|P|2.5\rPID|1||P70001||Brook^Ada|||F\r";
    let image: [&[u8]; 6] = [
        &[0; 128],
        b"DICM\x02\0\x10\0UI\x14\x001.2.840.10008.1.2.1\0",
        b"\x08\0\x16\0UI\x1a\x001.2.840.10008.5.1.4.1.1.2\0",
        b"\x08\0\x18\0UI\x04\x001.23",
        b"\x10\0\x10\0PN\x0a\0Brook^Ada ",
        b"\x10\0\x20\0LO\x06\0P70001",
    ];
    for (format, place, bytes) in
        [("hl7", "PID-5", message.to_vec()), ("dicom", "PatientName", image.concat())]
    {
        let home = Home::new();
        home.write("input", bytes);
        for (action, is_kept) in [("keep", true), ("pseudonymize", false)] {
            let head = "[plan]\nname = 'named'\nversion = 1\nrelease-model = 'controlled'";
            let rule = format!("[[rule]]\nmatch.{format} = '{place}'\naction = '{action}'");
            // Otherwise a name in the release refuses it.
            let intent = "[[rule]]\nmatch.kind = 'person-name'\naction = 'keep'";
            let intent = if is_kept { intent } else { "" };
            home.write("plan.toml", format!("{head}\n{rule}\n{intent}\n"));
            let said = home.ok(&["deid", "input", "--plan", "plan.toml", "--out", action]);
            assert_eq!(said.stderr.contains("risk: 100 %"), is_kept, "{}", said.stderr);
            let report = home.text(&format!("{action}/report.html"));
            assert_eq!(report.contains("class=\"verdict breached\""), is_kept, "{format}");
        }
    }
}

#[test]
fn a_failed_run_quotes_no_value_and_leaves_no_release_in_any_text_format() {
    for (file, content) in [
        ("ragged.csv", "name,sex\nAda Brook,F\nAda Brook,F\nAda Brook,F,Brook\n"),
        ("cut.json", r#"{"resourceType":"Patient","name":[{"family":"Brook"#),
        ("twice.ndjson", r#"{"resourceType":"Patient","id":"Brook","id":"Brook"}"#),
        ("broken.hl7", "MSH|^~\\&|HIS||||2024||ADT^A01|1|P|2.5\rPID|1||7\rAda Brook\r"),
    ] {
        let home = Home::new();
        home.write(file, content);
        let head = "[plan]\nname = 'strict'\nversion = 1\nrelease-model = 'controlled'";
        let rule = "[[rule]]\nmatch.kind = 'sex'\naction = 'keep'";
        home.write("plan.toml", format!("{head}\ninvalid = 'fail'\n{rule}\n"));
        let said = home.run(&["deid", file, "--plan", "plan.toml", "--out", "out"]);
        assert!(said.stderr.contains(file) && !home.path("out").exists(), "{}", said.stderr);
        assert!(!said.stderr.contains("Brook") && !said.stdout.contains("Brook"), "{file}");
    }
}
