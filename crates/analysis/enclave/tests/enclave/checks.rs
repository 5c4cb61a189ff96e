//! What blocks an output, and what does not.

use medveil_enclave::check::{Block, Checked, has_small_count, marked_cells, rows, screen};
use medveil_enclave::{Outcome, Script};
use medveil_sandbox::{Finished, Output};

use crate::hospital::{Hospital, code, history, pseudonym, tables};

#[test]
fn a_pseudonym_blocks_a_file_wherever_it_stands() {
    let id = pseudonym(17);
    for text in [format!("factor(patient){id},0.3"), format!("id{}x", id[..13].to_lowercase())] {
        assert_eq!(check("a.txt", text).content, Err(Block::Pseudonym));
    }
    let named = check(&format!("{id}.csv"), "");
    assert_eq!((named.name.as_str(), named.content), ("*", Err(Block::Pseudonym)));
}

#[test]
fn a_copied_row_blocks_a_file_without_its_pseudonym() {
    for (name, text) in [
        ("a.txt", "Error: invalid row M 1950-01-14 51.1"),
        ("a.txt", "{'sex': 'M', 'born': '1950-01-14', 'weight': '51.10'}"),
        ("a.txt", "sex  M\nborn  1950-01-14\nweight  51.1\n"),
        ("a.txt", "  weight sex       born\n2   51.1   M 1950-01-14\n"),
        ("a.csv", "born,bmi,weight,sex\n1950-01-14,22,51.1,M\n1950-01-01,21,50,F\n"),
        ("a.csv", "born;weight;sex\n1950-01-14;51.1;M\n"),
    ] {
        assert_eq!(check(name, text).content, Err(Block::CopiedRow), "{text}");
    }
}

#[test]
fn aggregates_pass_and_doubtful_values_are_marked() {
    let counts = check("a.csv", "disease,n,mean\nasthma,591,3028\nkuru,9,947.5\n");
    assert!(counts.content.is_ok() && !counts.lists_values);
    let curve = check("a.csv", "cost,share\n1600,0.17\n1607,0.18\n");
    assert!(curve.content.is_ok() && curve.lists_values);
    assert!(["9", "1.0", "3 (2.5%)", "n=4", "死亡3例"].into_iter().all(has_small_count));
    assert!(!["0", "10", "2.5", "1e-05", "2020-01-03", "E11.9"].into_iter().any(has_small_count));
}

#[test]
fn a_listing_is_blocked_under_any_header_and_across_tables() {
    let hospital = Hospital::new();
    let patients = rows("patients.csv", &hospital.0["patients.csv"]).unwrap();
    let visits = rows("visits.csv", &hospital.0["visits.csv"]).unwrap();
    let line = |patient: &Vec<String>| {
        let visit = visits.iter().find(|visit| visit[1] == patient[0]).unwrap();
        [visit[5].clone(), patient[2].clone(), visit[4].clone()]
    };
    for count in [1, 40] {
        let lines = Vec::from_iter(patients[20..20 + count].iter().map(line));
        let text = |separator| String::from_iter(lines.iter().map(|it| it.join(separator) + "\n"));
        let table = check("a.csv", format!("a,b,c\n{}", text(",")));
        assert_eq!(table.content, Err(Block::CopiedRow), "{count}");
        assert_eq!(check("a.txt", text("  ")).content, Err(Block::CopiedRow), "{count}");
    }

    // Two columns are left to the reviewers, and values of different patients are no listing.
    let points = patients[20..60].iter().map(line);
    let pairs =
        check("a.csv", String::from_iter(points.clone().map(|it| it[..2].join(",") + "\n")));
    assert!(pairs.content.is_ok() && pairs.lists_values);
    let mixed =
        points.clone().zip(points.rev()).map(|(a, b)| format!("{},{},{}\n", a[0], b[1], a[2]));
    assert!(check("a.csv", String::from_iter(mixed)).content.is_ok());
}

#[test]
fn counts_are_marked_by_their_place_in_a_table_and_so_are_those_that_a_total_gives_away() {
    for (text, expected) in [
        ("decile,n,predicted\n1,40,0.05\n2,40,0.15\n3,40,0.25\n4,40,0.35\n", &[][..]),
        ("term,OR,p,df\nsex F,1,,1\nsex M,2,0.04,1\n", &[]),
        ("stage,n\n1,40\n2,3\n3,40\n", &[(2, 1)]),
        ("n,mean\n4,2.5\n40,3\n", &[(1, 0)]),
        ("row,a,b\n\"stay, median (IQR)\",3 (2-5),4 (2-6)\ndied,3 (2.5%),30 (9%)\n", &[(2, 1)]),
        ("row,a,b\nN,200,200\nno,150,199\nyes,50,<10\n", &[(2, 2), (3, 2)]),
        ("row,a\nTotal,200\nI,100\nII,[REDACTED]\nIII,96\n", &[(3, 1)]),
        ("row,a\nTotal,200\nI,100\nII,<10\nIII,<10\nIV,88\n", &[]),
        ("row,a,b,total\nyes,*,46,50\nno,30,30,60\n", &[(1, 1), (1, 2)]),
        ("row,arm A (n=4)\nage,61.5\nbmi,24.1\n", &[(0, 1)]),
    ] {
        let marked = Vec::from_iter(marked_cells(&rows("a.csv", text).unwrap()));
        assert_eq!(marked, expected, "{text}");
    }
}

#[test]
fn a_summary_of_a_table_is_judged_by_the_values_that_it_prints() {
    let structure = "'data.frame':\t600 obs. of  3 variables:\n \
                     $ sex   : chr  \"M\" \"M\" \"F\" \"F\" ...\n \
                     $ born  : Date, format: \"1950-01-14\" \"1950-02-09\" ...\n \
                     $ weight: num [1:600] 51.1 53.3 54.4 56.6 ...\n";
    assert_eq!(check("a.txt", structure).content, Err(Block::CopiedRow));
    let means = check("a.csv", "variable,F,M\nweight,51.1,53.3\ncost,1600,1607\n");
    assert!(means.content.is_ok() && !means.lists_values);

    let printed = "Min.   :18.0\nMean   :61.2\nWald test = 31.5 on 2 df\nn= 7, on 1 df\n";
    assert_eq!(check("a.txt", printed).marked_lines(), [true, false, false, true]);
    let extremes = check("a.csv", "variable,mean,max\nage,61.2,98\npulse /min,71.3,\n");
    assert_eq!(extremes.marked_lines(), [false, true, false]);
}

#[test]
fn only_small_plain_text_can_leave() {
    for name in ["a.png", "a.html", "../a.csv", "run.log"] {
        assert_eq!(check(name, "n").content, Err(Block::NotText));
    }
    for bytes in [&b"\xff"[..], b"a\0", "a\u{200b}".as_bytes()] {
        assert_eq!(check("a.txt", bytes).content, Err(Block::NotText));
    }
    assert_eq!(check("a.csv", "x\n".repeat(5001)).content, Err(Block::TooLarge));
}

#[test]
fn a_script_needs_one_start_and_simple_names() {
    for (names, expected) in [
        (&["分析.R", "codes.csv"][..], "ok"),
        (&["main.py", "helper.py"], "ok"),
        (&["a.R", "b.R"], "enclave.script"),
        (&["main.R", "data"], "enclave.script"),
        (&["../main.R"], "enclave.script"),
        (&["-e.R"], "enclave.script"),
        (&[], "enclave.script"),
    ] {
        let files = names.iter().map(|name| ((*name).to_owned(), b"1".into()));
        assert_eq!(code(Script::new(files.collect())), expected, "{names:?}");
    }
}

fn check(name: &str, content: impl Into<Vec<u8>>) -> Checked {
    let outputs = vec![Output { name: name.into(), content: Ok(content.into()) }];
    let run = Finished { outcome: Outcome::Completed, log: Vec::new(), outputs };
    let folder = tempfile::tempdir().unwrap();
    screen(run, &tables(), &Hospital::new(), &history(folder.path())).unwrap().remove(0)
}
