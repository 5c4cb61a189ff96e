//! `medveil job run` and `medveil job joint` on synthetic hospitals.

use serde_json::Value;

use crate::Home;

#[test]
fn templates_are_answered_over_three_hospitals_within_the_budget() {
    let home = Home::new();
    let hospitals = ["north/visits.csv", "south/visits.csv", "east/visits.csv"];
    for (seed, name) in [("1", "north"), ("2", "south"), ("3", "east")] {
        home.ok(&["synth", "--patients", "500", "--seed", seed, "--formats", "csv", "--out", name]);
    }
    let ask = |template: &str, data: &[&str], out: &str| {
        home.write("q.toml", home.ok(&["job", "templates", template]).stdout);
        let options = ["--history", "told", "--key", "k.key", "--budget", "3", "--out", out];
        home.run(&[&["job", "joint", "q.toml"], data, &options].concat())
    };
    for template in ["table", "distribution", "private-table", "learning"] {
        let said = ask(template, &hospitals, template);
        assert_eq!(said.code, Some(0), "{template}: {}", said.all());
        let answer = home.text(&format!("{template}/answer.json"));
        let answer: Value = serde_json::from_str(&answer).unwrap();
        assert_eq!(answer["joint"]["hospitals"], serde_json::json!(["east", "north", "south"]));
        assert_eq!(answer["noise"].is_null(), ["table", "distribution"].contains(&template));
    }
    // Epsilon 1 and 2 are spent.
    let said = ask("private-table", &hospitals, "again");
    assert!(said.code == Some(1) && said.stderr.contains("budget exhausted"), "{}", said.all());
    assert!(!home.path("again").exists());
    let history = ["--history", "told", "--key", "k.key", "--budget", "3", "--out", "again"];
    let said = home.run(&[&["job", "run", "q.toml", hospitals[0]][..], &history].concat());
    assert!(said.stderr.contains("budget exhausted"), "{}", said.all());
    let said = ask("table", &["north", "north/visits.csv"], "twice");
    assert!(said.code == Some(2) && said.stderr.contains("called `north`"), "{}", said.all());

    // One hospital alone has noise too.
    home.write("q.toml", home.ok(&["job", "templates", "private-table"]).stdout);
    home.ok(&["job", "run", "q.toml", hospitals[0], "--out", "alone"]);
    assert!(home.text("alone/answer.html").contains("differentially private"));
}

#[test]
fn a_case_raises_the_fewest_patients_and_the_answer_says_why() {
    let home = Home::new();
    let rows = (0..115).map(|n| format!("P{n:07},{}\n", ["甲", "乙", "丙"][n / 50]));
    home.write("visits.csv", format!("patient_id,ward\n{}", rows.collect::<String>()));
    // As Notepad saves it in "Unicode".
    let question =
        "\u{feff}kind = 'table'\r\ntitle = '病区'\r\nfrom = 'visits'\r\nby = [{ column = 'ward' }]";
    let bytes: Vec<u8> = question.encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(home.path("q.toml"), bytes).unwrap();
    let ask = |out: &str, case: &[&str]| {
        home.ok(&[
            &["job", "run", "q.toml", "visits.csv", "--out", out],
            &["--rules", "cms"][..],
            case,
        ]
        .concat());
        serde_json::from_str::<Value>(&home.text(&format!("{out}/answer.json"))).unwrap()
    };
    let plain = ask("plain", &[]);
    assert!(plain["strength"].is_null() && plain["cells"].as_array().unwrap().len() == 4);
    let strong = ask("strong", &["--case", "abroad,commercial"]);
    let steps = strong["strength"]["steps"].as_array().unwrap().iter();
    let steps: Vec<String> = steps.map(|of| format!("{} {}", of["reason"], of["fewest"])).collect();
    assert_eq!(steps.join(", "), r#""preset" 11, "risk" 11, "commercial" 17, "abroad" 23"#);
    assert!(strong["rules"]["fewest"] == 23 && strong["cells"].as_array().unwrap().len() == 3);
    let page = home.text("strong/answer.html");
    assert!(page.contains("leaves the country") && page.contains("17 → 23"));
    assert_eq!(ask("lax", &["--max-risk", "0.5"])["rules"]["fewest"], 11);
}

#[test]
fn of_two_concurrent_runs_one_is_doubted_until_the_owner_releases_it() {
    let home = Home::new();
    let rows = (0..90).map(|n| format!("P{n:07},{n},{}\n", 5 + n % 7));
    home.write("visits.csv", format!("patient_id,age,cost\n{}", rows.collect::<String>()));
    let ask = |first: &str, options: &[&str]| {
        let (file, out) = (format!("{first}.toml"), format!("out{first}"));
        let model = "kind = 'regression'\ntitle = 't'\nfrom = 'visits'
            outcome = { column = 'cost' }\npredictors = [{ column = 'age' }]";
        home.write(&file, format!("{model}\nwhere = [{{ column = 'age', from = {first} }}]"));
        home.run(&[&["job", "run", &file, "visits.csv", "--out", &out], options].concat())
    };
    let history = ["--history", "told", "--key", "k.key", "--rules", "cms"];
    let runs = std::thread::scope(|scope| {
        let runs = ["0", "1"].map(|first| scope.spawn(move || (first, ask(first, &history))));
        runs.map(|run| run.join().unwrap())
    });
    let refused: Vec<_> = runs.iter().filter(|(_, said)| said.code != Some(0)).collect();
    let [(first, said)] = refused[..] else { panic!("{} runs were refused", refused.len()) };
    assert!(said.code == Some(1) && said.stderr.contains("--release earlier"), "{}", said.all());
    let said = ask(first, &[&history[..], &["--release", "earlier"]].concat());
    assert!(said.code == Some(0) && said.stderr.contains("released despite"), "{}", said.all());
}

/// A clinic with 300 patients, and a query for their mean.
fn clinic() -> Home {
    let home = Home::new();
    export(&home, 300);
    home.write(
        "q.toml",
        "kind = 'table'\ntitle = 't'\nfrom = 'visits'\nmeasure = [{ column = 'hba1c' }]",
    );
    home
}

fn export(home: &Home, patients: usize) {
    let rows = (0..patients).map(|n| {
        format!("P{n:07},{},{:.2}\n", ["F", "M"][n % 2], 5.0 + (n * 37 % 301) as f64 / 100.0)
    });
    home.write("visits.csv", format!("patient_id,sex,hba1c\n{}", String::from_iter(rows)));
}

fn ask(home: &Home, out: &str, options: &[&str]) -> crate::Said {
    home.run(&[&["job", "run", "q.toml", "visits.csv", "--json", "--out", out], options].concat())
}

#[test]
fn without_any_option_an_answer_has_noise_and_is_repeated_after_a_withdrawal() {
    let home = clinic();
    assert_eq!(ask(&home, "first", &[]).json()["repeated"], false);
    assert!(
        home.text("first/answer.json").contains("cell-key")
            && !home.path("first/NOTICE.txt").exists()
    );
    export(&home, 299);
    let said = ask(&home, "second", &[]).json();
    assert!(
        said["repeated"] == true && home.read("first/answer.csv") == home.read("second/answer.csv")
    );
    let date = format!("given on {}", said["given"].as_str().unwrap());
    assert!(
        ["NOTICE.txt", "answer.html"]
            .iter()
            .all(|file| home.text(&format!("second/{file}")).contains(&date))
    );
    assert_eq!(ask(&home, "other", &["--recipient-name", "Harbour"]).json()["repeated"], false);
}

#[test]
fn an_exact_answer_awaits_a_second_person_who_sees_the_account() {
    let home = clinic();
    let exact = ["--rules", "cms", "--key", "k.key", "--recipient-name", "River", "--by", "Lin"];
    assert_eq!(ask(&home, "a", &exact).json()["awaits_review"], true);
    let is_marked = || {
        ["NOTICE.txt", "answer.html"]
            .map(|file| home.text(&format!("a/{file}")).contains("Not approved"))
    };
    let approve =
        |by: &[&str]| home.run(&[&["job", "approve", "a", "--key", "k.key"], by].concat());
    assert!(approve(&[]).stdout.contains("exact (cms), awaits review"));
    assert_eq!(approve(&["--by", "LIN"]).code, Some(1));
    assert_eq!(is_marked(), [true; 2]);

    assert_eq!(approve(&["--by", "Wu"]).code, Some(0));
    assert_eq!(is_marked(), [false; 2]);
    assert_eq!(ask(&home, "again", &exact).json()["awaits_review"], false);
    assert!(home.text("again/NOTICE.txt").contains("Wu has approved"));
}

#[test]
fn an_exact_answer_does_not_show_the_patient_whom_a_release_lacks() {
    let home = clinic();
    export(&home, 299);
    home.confirm(&["visits.csv"], "d.toml");
    let river = ["--key", "k.key", "--recipient-name", "River"];
    home.ok(&[
        &["deid", "visits.csv", "--schema", "d.toml", "--study", "s", "--out", "r"][..],
        &river,
    ]
    .concat());
    export(&home, 300);
    for command in ["run", "joint"] {
        let run = ["job", command, "q.toml", "visits.csv", "--rules", "cms", "--out", command];
        home.ok(&[&run[..], &river].concat());
        assert!(home.text(&format!("{command}/answer.csv")).contains("earlier"), "{command}");
    }
}

#[test]
fn lost_answers_stop_the_next_until_a_person_accepts_the_loss() {
    let home = clinic();
    let key = ["--key", "k.key"];
    ask(&home, "first", &key);
    for lost in ["k.key.studies/answers", "k.key.studies"] {
        std::fs::remove_dir_all(home.path(lost)).unwrap();
        let said = ask(&home, "second", &key);
        assert!(said.code == Some(1) && said.stderr.contains("--accept-loss"), "{}", said.all());
    }
    home.ok(&["recipients", "--key", "k.key", "--accept-loss", "--by", "Lin"]);
    assert_eq!(ask(&home, "second", &key).code, Some(0));
}

#[cfg(unix)]
#[test]
fn the_worked_example_prints_what_the_manual_shows() {
    for (language, page) in [
        ("en", include_str!("../../../../../docs/guides/analyses.md")),
        ("zh", include_str!("../../../../../docs/guides/analyses.zh-CN.md")),
    ] {
        let blocks = |kind| page.split("```").filter_map(move |block| block.strip_prefix(kind));
        let program = format!("medveil() {{ \"$PROGRAM\" \"$@\" --lang {language}; }}\n");
        let (home, script) = (Home::new(), program + &blocks("sh\n").collect::<String>());
        let mut shell = std::process::Command::new("sh");
        shell.args(["-ec", &script]).env("PROGRAM", env!("CARGO_BIN_EXE_medveil"));
        shell.env("XDG_STATE_HOME", home.state.path());
        let said = crate::Said::from(shell.current_dir(home.path("")).output().unwrap());
        assert_eq!(said.code, Some(0), "{}", said.all());
        let printed = blocks("text\n").filter(|shown| said.stderr.contains(shown));
        assert_eq!(printed.count(), 2, "{}", said.all());

        let answer: Value = serde_json::from_str(&home.text("effect/answer.json")).unwrap();
        let limit = |side: &str| answer["inference"]["terms"][1][side].as_f64().unwrap();
        assert!((limit("lower")..limit("upper")).contains(&3.4));
    }
}

#[test]
fn a_history_from_outside_the_account_is_read_in() {
    let home = clinic();
    home.copy("k.key", "former.key");
    let exact = ["--rules", "cms", "--key"];
    ask(&home, "first", &[&exact[..], &["former.key"]].concat());
    home.copy("former.key.studies/answers/unnamed", "told");

    // Its answer hides a figure that differs by one patient.
    export(&home, 299);
    let own = [&exact[..], &["k.key", "--recipient-name", "River"]].concat();
    let second = ask(&home, "second", &[&own[..], &["--history", "told"]].concat()).json();
    assert_eq!((&second["earlier"], &second["shown"]), (&1.into(), &0.into()));
    let listed = home.ok(&["recipients", "--key", "k.key"]).stdout;
    assert_eq!(listed.matches("read in from a history").count(), 1, "{listed}");
}

#[test]
fn a_first_delivery_does_not_differ_from_an_exact_answer_by_one_patient() {
    let home = clinic();
    let terms = ["--key", "k.key", "--recipient-name", "River"];
    ask(&home, "answer", &[&terms[..], &["--rules", "cms"]].concat());
    export(&home, 299);
    home.confirm(&["visits.csv"], "d.toml");
    let run = ["deid", "visits.csv", "--schema", "d.toml", "--study", "heart", "--out", "release"];
    let deliver = || home.run(&[&run[..], &terms].concat());
    let said = deliver();
    assert!(said.code != Some(0) && said.stderr.contains("--compared"), "{}", said.all());
    home.ok(&["recipients", "--key", "k.key", "--compared", "heart", "--by", "Bo"]);
    assert_eq!(deliver().code, Some(0));
}

#[test]
fn a_reviewer_is_told_of_hidden_differences_and_approves_no_changed_folder() {
    let home = clinic();
    let exact = ["--key", "k.key", "--rules", "cms", "--by", "Lin"];
    ask(&home, "all", &exact);
    home.write("q.toml", home.text("q.toml") + "\nwhere = [{ column = 'hba1c', from = 5.005 }]");
    ask(&home, "nearly", &exact);
    let approve = || home.run(&["job", "approve", "nearly", "--key", "k.key"]);
    assert!(approve().stdout.contains("describes those patients"), "{}", approve().all());
    home.copy("all/answer.csv", "nearly/answer.csv");
    assert!(approve().stderr.contains("have changed"), "{}", approve().all());
}

#[test]
#[ignore = "needs a sandbox"]
fn an_exact_answer_is_compared_with_the_checked_tables_that_have_left_a_hosted_study() {
    for has_left in [true, false] {
        let home = clinic();
        let ok = |line: &str| home.ok(&Vec::from_iter(line.split(' '))).stdout;
        let river = "--key k.key --recipient-name River";
        ok("enclave create st --name Study --purpose Means");
        ok("review visits.csv --schema d.toml --plan st/plan.toml --by Lin --confirm all");
        ok(&format!("enclave load st visits.csv --schema d.toml {river}"));
        for (role, name) in [("researcher", "a"), ("reviewer", "b"), ("reviewer", "c")] {
            home.write(name, ok(&format!("enclave invite st --{role} {name}")));
        }
        let script = "from hosted import *\n\
                      low = [row for row in read_table('visits') if (row['hba1c'] or 9) < 7]\n\
                      summary_table('low', low, ['hba1c'])";
        home.write("main.py", script);
        ok("enclave submit st main.py --title Means --code a");
        ok("enclave run st");
        for reviewer in ["b", "c"].into_iter().filter(|_| has_left) {
            ok(&format!("enclave review st 1 --code {reviewer} --approve low.csv"));
        }

        // One more patient has a result below this limit.
        let query = home.text("q.toml") + "\nwhere = [{ column = 'hba1c', below = 7.005 }]";
        home.write("q.toml", query);
        ok(&format!("job run q.toml visits.csv --rules cms --out answer {river}"));
        assert_eq!(home.text("answer/answer.csv").contains("earlier"), has_left);
    }
}
