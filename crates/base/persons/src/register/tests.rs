use std::convert::Infallible;

use super::*;

/// Each row has `id,mrn,nhs,name,birth`, of which the last may be left out.
struct Table(Vec<Record>);

impl Table {
    fn new(rows: &[&str]) -> Table {
        let record = |row: &&str| {
            let cells: Vec<&str> = row.split(',').chain([""; 4]).collect();
            let columns = [
                (NumberRole::Filed, "id"),
                (NumberRole::Further, "mrn"),
                (NumberRole::Identity, "nhs"),
            ];
            let numbers = columns.into_iter().zip(&cells);
            Record {
                patient: key(cells[0]),
                numbers: numbers.map(|((role, of), it)| (role, of.into(), (*it).into())).collect(),
                name: cells[3].into(),
                birth: cells[4].into(),
                ..Record::default()
            }
        };
        Table(rows.iter().map(record).collect())
    }
}

impl Export for Table {
    type Error = Infallible;

    fn search(&mut self, wanted: &Wanted) -> Result<Vec<Record>, Infallible> {
        let is_wanted = |record: &&Record| {
            wanted.has_patient(record.patient)
                || record.numbers.iter().any(|(.., number)| wanted.has_number(number))
        };
        Ok(self.0.iter().filter(is_wanted).cloned().collect())
    }

    fn delivered(&self, number: &str) -> Option<PatientKey> {
        (number == "000555").then(|| key(number))
    }

    fn with_pseudonym(&self, pseudonym: &str) -> Option<PatientKey> {
        (pseudonym == "kq7xw2").then(|| key("P001008"))
    }
}

fn key(number: &str) -> PatientKey {
    number.bytes().fold(0, |key, byte| key.wrapping_mul(257) + u64::from(byte))
}

/// Runs a list on an export. Returns the statuses of its lines, and the rows that are left out.
fn run(register: &mut Register, rows: &[&str], list: &str, occasion: u64) -> [String; 2] {
    *register = borsh::from_slice(&borsh::to_vec(register).unwrap()).unwrap();
    let mut table = Table::new(rows);
    for record in &table.0 {
        for (role, source, number) in &record.numbers {
            let source = register.numbers.source(source);
            register.numbers.add(record.patient, number, (source, *role));
        }
    }
    let Ok(()) = register.judge_duplicates(&mut table);
    register.enter(&Vec::from_iter(list.lines().map(str::to_owned)), occasion);
    let Ok(()) = register.settle(&mut table);

    let findings = register.withdrawals.findings();
    let statuses = Vec::from_iter(findings.iter().map(|finding| finding.status.name())).join(" ");
    let holds = findings.iter().any(|finding| finding.status.holds());
    assert_eq!(register.withdrawals.hold().is_some(), holds);
    if !holds {
        register.withdrawals = register.withdrawals.delivered();
    }
    let ids = rows.iter().map(|row| row.split(',').next().unwrap());
    let exclusion = register.withdrawals.exclusion();
    let excluded = ids.filter(|id| exclusion.has_patient(key(id), id));
    [statuses, Vec::from_iter(excluded).join(" ")]
}

fn once(rows: &[&str], list: &str) -> [String; 2] {
    run(&mut Register::default(), rows, list, 0)
}

const WARD: [&str; 3] = [
    "P001007,00052107,9434765919,Alda Marrowby,1961-04-02",
    "P001008,00052108,9434765870,Ben Oakes,1950-01-30",
    "P001009,00052109,9434765828,Cy Dunn,1977-11-11",
];

#[test]
fn a_line_finds_its_patient_however_it_is_typed() {
    for line in [
        "P001007",
        "p001007",
        "p 001-007",
        "Ｐ００１００７",
        "=\"P001007\"",
        "\"P001007\",",
        "> - P001007",
        "• P001007",
        "#P001007",
        "2. P001007",
        "(2) P001007 Alda Marrowby, 02/01/2027",
        "患者P001007已撤回",
        "P001007 withdrew by phone on 3 Jan 2027",
        "2027年1月3日 P001007",
        "1,MARROWBY,9434765919",
        "姓名\t病历号\nAlda\tP001007",
        "Patient No.\nP001007",
        "52107",
        "'00052107",
        "52107.0",
        "MRN: 52107",
        "943 476 5919",
        "Alda Marrowby, NHS 943 476 5919, P001007",
    ] {
        assert_eq!(once(&WARD, line), ["withdrawn", "P001007"], "{line}");
    }
}

#[test]
fn a_line_without_exactly_one_person_holds_the_release() {
    for (line, status) in [
        ("P00107", "unmatched"),
        ("Alda Marrowby", "unmatched"),
        ("9.43477E+09", "unmatched"),
        ("P001007 P001008", "ambiguous"),
        ("P001007, P00108", "ambiguous"),
        ("P001008 Alda Marrowby", "ambiguous"),
        ("黄飞虎 P001008", "ambiguous"),
        ("患者王丽撤回", "unmatched"),
        ("+ P001007", "not-withdrawn"),
        ("+44 7700 900123", "unmatched"),
    ] {
        assert_eq!(once(&WARD, line), [status, ""], "{line}");
    }
    let long = format!("P001007 {} P001008", "and ".repeat(300));
    assert_eq!(once(&WARD, &long), ["ambiguous", ""]);
}

#[test]
fn a_hold_names_lines_but_no_patient() {
    let mut register = Register::default();
    run(&mut register, &WARD, "id\n\nP001008\nP00107 Alda Marrowby", 0);
    let hold = register.withdrawals.hold().unwrap().to_string();
    assert!(hold.contains("line 4:") && !hold.contains("P00107") && !hold.contains("Alda"));
    let found = &register.withdrawals.findings()[0];
    assert_eq!((found.position, &*found.patients[0].name), (Some(3), "Ben Oakes"));
}

#[test]
fn a_count_in_a_sentence_takes_no_stranger_out() {
    let rows = ["3", "12", "34", "1234"];
    assert_eq!(once(&rows, "3 patients withdrew:\n12"), ["ambiguous withdrawn", "12"]);
    assert_eq!(once(&rows, "dismiss: 3 patients withdrew:\n12"), ["dismissed withdrawn", "12"]);
    assert_eq!(once(&rows, "12 34"), ["ambiguous", ""]);
    assert_eq!(once(&rows, "3. 34"), ["withdrawn", "34"]);
    assert_eq!(once(&["3,,,赵兰", "12,,,王丽"], "赵兰 3\n赵兰 12"), ["withdrawn ambiguous", "3"]);
}

#[test]
fn a_hold_lasts_until_its_line_is_corrected_or_dismissed() {
    let register = &mut Register::default();
    assert_eq!(run(register, &WARD, "P001008\nP00107", 1)[0], "withdrawn unmatched");
    assert_eq!(run(register, &WARD, "", 1)[0], "withdrawn unmatched");
    let corrected = run(&mut register.clone(), &WARD, "P001007", 1);
    assert_eq!(corrected, ["withdrawn withdrawn", "P001007 P001008"]);

    // Next month's list is no correction.
    assert_eq!(run(register, &WARD, "P001009", 2)[0], "withdrawn withdrawn unmatched");
    assert_eq!(run(register, &WARD, "Dismiss: P00107", 2)[0], "dismissed withdrawn withdrawn");
}

#[test]
fn a_dismissed_line_applies_to_a_patient_who_comes_later() {
    let register = &mut Register::default();
    assert_eq!(run(register, &WARD[1..], "忽略：9434765919", 1), ["dismissed", ""]);
    assert!(register.withdrawals.exclusion().has_number("943 476 5919"));
    assert_eq!(run(register, &WARD[1..], "9434765919", 2), ["dismissed", ""]);
    assert_eq!(run(register, &WARD, "", 3), ["withdrawn", "P001007"]);
}

#[test]
fn a_patient_whom_the_export_lacks_is_found_by_any_earlier_number() {
    for line in ["9434765919", "52107"] {
        let register = &mut Register::default();
        run(register, &WARD, "", 1);
        assert_eq!(run(register, &WARD[1..], line, 2), ["withdrawn", ""]);
        assert_eq!(run(register, &["p001007"], "", 3), ["withdrawn", "p001007"]);
    }
    assert_eq!(once(&WARD, "kq7xw2"), ["withdrawn", "P001008"]);
    assert_eq!(once(&["555"], "0555"), ["withdrawn", "555"]);
    assert_eq!(once(&WARD, "555"), ["withdrawn", ""]);
}

#[test]
fn a_withdrawal_outlasts_the_loss_of_the_numbers() {
    let register = &mut Register::default();
    run(register, &WARD, "9434765919", 1);
    register.numbers = Numbers::default();
    run(register, &[], "", 2);
    assert!(register.withdrawals.exclusion().has_patient(key("p001007"), "p001007"));
}

#[test]
fn a_person_with_three_numbers_leaves_whole() {
    let rows = [
        "A1,700001,9434765919,Alda Marrowby,1961-04-02",
        "A2,700002,9434765919,Alda Marrowby,1961-04-02",
        "A3,700002,,Alda Marrowby,1961-04-02",
        "B1,700003,9434765870,Ben Oakes,1950-01-30",
    ];
    for line in ["A1", "A3", "9434765919", "700002"] {
        assert_eq!(once(&rows, line), ["withdrawn", "A1 A2 A3"], "{line}");
    }

    // Their names and birth dates need not be at hand when they withdraw.
    let register = &mut Register::default();
    run(register, &rows, "", 1);
    assert_eq!(run(register, &["A2", "A3"], "A1", 2), ["withdrawn", "A2 A3"]);
}

#[test]
fn a_number_that_mother_and_baby_share_is_put_to_the_steward() {
    let rows = ["M,700001,,Alda Marrowby,1991-04-02", "B,700001,,Ida Marrowby,2026-12-01"];
    assert_eq!(once(&rows, "M"), ["duplicate", "M"]);
    assert_eq!(once(&rows, "700001"), ["ambiguous", ""]);
    assert_eq!(once(&rows, "M\nB"), ["withdrawn withdrawn", "M B"]);

    assert_eq!(once(&rows, "M\n+700001"), ["withdrawn consents", "M"]);
    let register = &mut Register::default();
    assert_eq!(run(register, &rows, "M\n+B", 1), ["withdrawn consents", "M"]);
    assert_eq!(run(register, &rows, "", 2), ["withdrawn consents", "M"]);
}

#[test]
fn a_filler_takes_nobody_else_out() {
    let rows = Vec::from_iter((1..=9).map(|id| format!("A{id},999999")));
    assert_eq!(once(&Vec::from_iter(rows.iter().map(String::as_str)), "A1"), ["withdrawn", "A1"]);
}

#[test]
fn two_counters_that_overlap_are_told_apart_by_their_columns() {
    let rows = ["1,3", "2,1", "3,2"];
    assert_eq!(once(&rows, "1"), ["ambiguous", ""]);
    assert_eq!(once(&rows, "id: 1"), ["withdrawn", "1"]);
    assert_eq!(once(&rows, "MRN\n1"), ["withdrawn", "2"]);
}

#[test]
fn two_spellings_in_one_table_are_two_patients() {
    assert_eq!(once(&["42", "0042"], "42"), ["withdrawn", "42"]);
    assert_eq!(once(&["42", "0042"], "042"), ["ambiguous", ""]);

    let register = &mut Register::default();
    run(register, &["42", "0042"], "", 1);
    assert_eq!(run(register, &["0042"], "42", 2), ["withdrawn", ""]);
}

#[test]
fn only_a_later_list_takes_a_withdrawal_back() {
    let register = &mut Register::default();
    run(register, &WARD, "9434765919", 1);
    assert_eq!(run(register, &WARD, "P001007\n+52107", 2)[1], "P001007");
    assert_eq!(run(register, &WARD, "P001007\n+52107\nP9", 2)[1], "P001007");
    assert_eq!(run(register, &WARD, "dismiss: P9", 2)[1], "P001007");
    assert_eq!(run(register, &WARD, "+p001007", 3), ["consents dismissed", ""]);
    assert_eq!(run(register, &WARD, "+p001007", 4), ["consents dismissed", ""]);
    assert_eq!(run(register, &WARD, "+p001007\n52107", 5), ["withdrawn dismissed", "P001007"]);
}

#[test]
fn an_unchecked_withdrawal_holds_nothing_unless_it_fits_several() {
    let register = &mut Register::default();
    register.withdrawals.add_unchecked("9434765919");
    register.withdrawals.add_unchecked("P000001");
    assert_eq!(run(register, &WARD, "", 1), ["withdrawn dismissed", "P001007"]);

    let register = &mut Register::default();
    register.withdrawals.add_unchecked("1");
    assert_eq!(run(register, &["1,2", "2,1"], "", 1), ["ambiguous", ""]);
    assert_eq!(
        run(register, &["1,2", "2,1"], "dismiss: 1\nid: 1", 1),
        ["dismissed withdrawn", "1"]
    );
}

#[test]
fn searches_alone_find_what_the_whole_export_would() {
    let rows = ["A1,700001,9434765919,Al Ray", "A2,700002,9434765919,Al Ray", "A3,700002,,Al Ray"];
    let mut register = Register::default();
    register.enter(&["700001".to_owned()], 0);
    let Ok(()) = register.settle(&mut Table::new(&rows));
    assert_eq!(register.withdrawals.withdrawn().count(), 3);
}

#[test]
fn a_withdrawal_waits_for_the_numbers_that_an_earlier_export_has_left_unremembered() {
    // The earlier delivery had the NHS number of 000555, whose second record comes only now.
    let mut register = Register::default();
    register.numbers.note_forgotten("nhs", NumberRole::Identity);
    let rows = ["T204,,9434765919", "P001008,00052108,"];
    assert_eq!(run(&mut register, &rows, "P001008", 1), ["withdrawn", "P001008"]);
    assert_eq!(run(&mut register, &rows, "000555", 2), ["incomplete withdrawn", "P001008"]);

    // Neither storing the line nor leaving it out of the next list ends the hold.
    register.withdrawals = register.withdrawals.delivered();
    assert_eq!(run(&mut register, &rows, "P001008", 2), ["withdrawn incomplete", "P001008"]);

    let complete = run(&mut register, &rows, "dismiss: 000555\ndismiss: 9434765919", 2);
    assert_eq!(complete, ["withdrawn withdrawn withdrawn", "T204 P001008"]);
    assert!(register.withdrawals.exclusion().has_patient(key("000555"), "000555"));
}
