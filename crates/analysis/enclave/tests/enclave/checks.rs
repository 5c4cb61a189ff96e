//! What blocks an output, and what does not.

use medveil_enclave::check::{Block, Checked, has_small_count, screen};
use medveil_enclave::{Outcome, Script};
use medveil_sandbox::{Finished, Output};

use crate::hospital::{Hospital, code, pseudonym, tables};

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
    screen(run, &tables(), &Hospital::new()).unwrap().remove(0)
}
