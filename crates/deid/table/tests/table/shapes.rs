//! Tests tables in the forms that spreadsheets, exports and other countries write. They must give
//! the same release as the plain form of the same table.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_table::{Codec, Hints, Job, TableOutcome};

use crate::one_table;

const HEAD: &str = "[plan]\nname = \"t\"\nversion = 1\nrelease-model = \"controlled\"\nsubject = \
    \"patient_id\"\ninvalid = \"redact\"\n";

fn rule(column: &str, action: &str) -> String {
    format!("[[rule]]\nmatch = {{ column = \"{column}\" }}\naction = {action}\n")
}

/// The release of a file under a plan with these rules. Checks that it doesn't depend on threads or
/// memory.
fn release(text: &str, rules: &str, dates: Order) -> Result<(String, TableOutcome), String> {
    release_by("", text, rules, dates)
}

/// Like [`release`], with more lines under `[plan]`.
fn release_by(
    head: &str,
    text: &str,
    rules: &str,
    dates: Order,
) -> Result<(String, TableOutcome), String> {
    let study = Study::new(&MasterKey::from_bytes([3; 32]), "s", Suite::International, None);
    let plan =
        Plan::from_toml(&format!("{HEAD}{head}{}{rules}", rule("patient_id", "\"pseudonymize\"")))
            .unwrap();
    let mut found: Option<Result<(String, TableOutcome), String>> = None;
    for (threads, memory) in [(1, 0), (3, 1 << 26)] {
        let job = Job {
            threads: NonZeroUsize::new(threads).unwrap(),
            memory,
            max_record: 1 << 20,
            hints: Hints { dates, ..Hints::default() },
            cancelled: &AtomicBool::new(false),
            progress: &|_| {},
        };
        let done = one_table::release(Codec::Csv, text, &plan, &study, &job)
            .map(|(out, outcome)| (String::from_utf8(out).unwrap(), outcome))
            .map_err(|error| error.to_string());
        if let Some(first) = &found {
            let bytes = |done: &Result<(String, TableOutcome), String>| {
                done.as_ref().map(|(out, _)| out.clone()).map_err(Clone::clone)
            };
            assert_eq!(bytes(first), bytes(&done));
        }
        found = Some(done);
    }
    found.unwrap()
}

/// The second column of the release of a table that has one row per patient.
fn column(header: &str, values: &[&str], action: &str) -> Result<Vec<String>, String> {
    let rows: String = (1..).zip(values).map(|(i, value)| format!("P{i};{value}\n")).collect();
    let (out, _) =
        release(&format!("patient_id;{header}\n{rows}"), &rule(header, action), Order::Undeclared)?;
    Ok(out.lines().skip(1).map(|line| line.split_once(';').unwrap().1.to_owned()).collect())
}

const YEAR: &str = "{ generalize = { to = \"year\" } }";

#[test]
fn the_order_of_day_and_month_is_decided_by_all_rows_of_a_column() {
    let dates = ["04/05/1951", "03/25/1950", "12/31/1952", "07/09/1953"];
    assert_eq!(column("birth_date", &dates, YEAR).unwrap(), ["1951", "1950", "1952", "1953"]);
    let months = column("birth_date", &dates, "{ generalize = { to = \"month\" } }").unwrap();
    assert_eq!(months, ["04/1951", "03/1950", "12/1952", "07/1953"]);
    let dates = ["04/05/1951", "25/03/1950", "31/12/1952", "07/09/1953"];
    let months = column("birth_date", &dates, "{ generalize = { to = \"month\" } }").unwrap();
    assert_eq!(months, ["05/1951", "03/1950", "12/1952", "09/1953"]);
}

#[test]
fn what_no_row_decides_is_asked_for_unless_it_makes_no_difference() {
    let dates = ["04/05/1951", "03/02/1950"];
    assert_eq!(column("birth_date", &dates, YEAR).unwrap(), ["1951", "1950"]);
    let refused = column("admit_date", &dates, "\"shift-date\"").unwrap_err();
    assert!(
        refused.starts_with("row 2, column 2 `admit_date`") && refused.contains("--date-order"),
        "{refused}"
    );
    // The column has dates of both orders, so it doesn't tell which one the ambiguous date has.
    let refused =
        column("admit_date", &["04/05/1951", "25/03/1950", "03/25/1950"], "\"shift-date\"")
            .unwrap_err();
    assert!(refused.contains("--date-order"), "{refused}");
    let text = "patient_id,admit_date\nP1,04/05/1951\n";
    let said = |order| release(text, &rule("admit_date", "\"shift-date\""), order).unwrap();
    assert_ne!(said(Order::DayFirst).0, said(Order::MonthFirst).0);
    assert_eq!(said(Order::DayFirst).1.format, "csv (utf-8, comma, header) from dates day first");
}

#[test]
fn a_plan_says_how_dates_are_read_unless_the_user_does() {
    let (text, rules) =
        ("patient_id,admit_date\nP1,04/05/1951\n", rule("admit_date", "\"shift-date\""));
    let planned = "date-order = \"day-first\"\n";
    let made = |head: &str, order| release_by(head, text, &rules, order).unwrap();
    let (out, outcome) = made(planned, Order::Undeclared);
    assert_eq!(out, made("", Order::DayFirst).0);
    assert_eq!(made(planned, Order::MonthFirst).0, made("", Order::MonthFirst).0);
    assert_eq!(outcome.format, "csv (utf-8, comma, header) from dates day first");
}

#[test]
fn what_says_that_nothing_is_known_is_no_faulty_value() {
    for (column_name, value, action) in
        [("seen", "2024-01-05", "\"shift-date\""), ("glucose", "5.4", "{ round = { to = 0.5 } }")]
    {
        let text = format!(
            "patient_id,{column_name}\nP1,{value}\nP2,NULL\nP3,#REF!\nP4,不详\nP5,?\nP6,soon\n"
        );
        let (out, outcome) = release(&text, &rule(column_name, action), Order::Undeclared).unwrap();
        assert!(out.lines().skip(2).all(|line| line.ends_with(',')), "{out}");
        let counts = outcome.columns[1].1;
        assert_eq!((counts.empty, counts.removed, counts.invalid), (4, 0, 1));
    }
}

#[test]
fn one_column_tells_the_order_of_the_others() {
    let text =
        "patient_id,admit_date,birth_date\nP1,04/05/2024,03/25/1950\nP1,04/07/2024,03/25/1950\n";
    let (out, outcome) =
        release(text, &rule("admit_date", "\"shift-date\""), Order::Undeclared).unwrap();
    let days: Vec<&str> = out.lines().skip(1).map(|line| line.split(',').nth(1).unwrap()).collect();
    let day = |text: &str| {
        medveil_deid_core::code::calendar::Date::parse_as(text, Order::MonthFirst)
            .unwrap()
            .date
            .day_number()
    };
    assert_eq!(day(days[1]) - day(days[0]), 2);
    assert_eq!(outcome.format, "csv (utf-8, comma, header) from dates month first");
}

#[test]
fn dates_of_other_programs_and_countries_keep_their_year() {
    for (value, year) in [
        ("05.04.1951", "1951"),
        ("28-OCT-55", "1955"),
        ("26970", "1973"),
        ("1973 年 11 月 2 日", "1973年"),
        ("1973년 11월 2일", "1973년"),
        ("2 ноября 1973 г.", "1973"),
        ("2164-03-05", "2164"),
        ("1951", "1951"),
        ("1951.0", "1951"),
    ] {
        assert_eq!(column("birth_date", &[value; 3], YEAR).unwrap(), [year; 3], "{value}");
    }
    assert_eq!(
        column("birth_date", &["73-11-02", "02-11-05", "51-04-05"], YEAR).unwrap(),
        ["1973", "2002", "1951"]
    );
}

#[test]
fn numbers_are_read_and_written_as_their_column_writes_them() {
    let round = |values: &[&str]| column("glucose", values, "{ round = { to = 0.5 } }").unwrap();
    assert_eq!(round(&["5,4", "6,1", "7"]), ["5,5", "6,0", "7.0"]);
    assert_eq!(round(&["5.4 mmol/L", "6.1mmol/L"]), ["5.5 mmol/L", "6.0mmol/L"]);
    assert_eq!(round(&["1.234,4", "1.234"]), ["1234,5", "1234.0"]);
    assert_eq!(round(&["1,234.4", "1,234"]), ["1234.5", "1234.0"]);
    assert_eq!(round(&["5.4E-1"]), ["0.5"]);
    let noisy = column(
        "glucose",
        &["5,4", "6,1"],
        "{ laplace = { epsilon = 1000, lower = 0, upper = 40, decimals = 1 } }",
    )
    .unwrap();
    assert!(noisy.iter().all(|value| value.contains(',')), "{noisy:?}");
    assert_eq!(column("glucose", &["5,4"], "{ generalize = { bin = 5 } }").unwrap(), ["[5,10)"]);
}

#[test]
fn identifiers_that_a_spreadsheet_rounded_stop_the_run() {
    let refused = |ids: &[&str]| {
        let rows: String = ids.iter().map(|id| format!("{id},M\n")).collect();
        release(&format!("patient_id,sex\n{rows}"), &rule("sex", "\"keep\""), Order::Undeclared)
            .err()
    };
    for ids in [
        &["2.02401E+13", "2.02401E+13"][..],
        &["2,02401E+13"],
        &["110105194912310000", "110105195003070000"],
        &["6222021234567890000"],
        &["110105194912310000.0", "110105195003070000.0"],
        &["2.02401E13"],
        &["'２.０２４０１E+13"],
    ] {
        let ids: Vec<String> = ids.iter().map(|id| format!("\"{id}\"")).collect();
        let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
        let error = refused(&ids).unwrap_or_else(|| panic!("{ids:?}"));
        assert!(
            error.contains("a spreadsheet has rounded") && error.contains("as text"),
            "{error}"
        );
    }
    for ids in [
        &["11010519491231002X"][..],
        &["1100", "2000"],
        &["110105194912310000", "110105199003071234"],
        &["1E5"],
        &["7E12"],
    ] {
        assert_eq!(refused(ids), None, "{ids:?}");
    }
}

#[test]
fn why_values_are_gone_is_known_with_the_first_row() {
    let text = "title,\npatient_id,day\nP1,2024-01-05\n,\nP2,soon\nP3,later\n";
    let (_, outcome) = release(text, &rule("day", "\"shift-date\""), Order::Undeclared).unwrap();
    let (refusal, row) = outcome.refused[1].unwrap();
    assert_eq!((refusal.to_string().as_str(), row), ("not a valid date", 5));
    assert_eq!((outcome.columns[1].1.invalid, outcome.input.records), (2, 3));
}

#[test]
fn an_untidy_table_is_released_as_the_tidy_one() {
    let rules = [
        rule("glucose", "{ laplace = { epsilon = 1, lower = 0, upper = 40 } }"),
        rule("seen", "\"shift-date\""),
    ]
    .concat();
    let tidy = "patient_id,glucose,seen\nP1,5,2024-01-05\nP2,7,2024-02-05\nP1,6,2024-01-09\n";
    let (expected, outcome) = release(tidy, &rules, Order::Undeclared).unwrap();
    assert_eq!(outcome.format, "csv (utf-8, comma, header)");
    for text in [
        "Glucose study,,\n\npatient_id,glucose,seen\nP1,5,2024-01-05\n,,\nP2,7,2024-02-05\n\n\
         P1,6,2024-01-09\nTotal,18,\n",
        "patient_id,glucose,seen,\nP1,5,2024-01-05,\nP2,7,2024-02-05,\nP1,6,2024-01-09,\n",
    ] {
        let (out, untidy) = release(text, &rules, Order::Undeclared).unwrap();
        assert_eq!(out, expected);
        assert_eq!(
            (untidy.input.root, untidy.output.root),
            (outcome.input.root, outcome.output.root)
        );
    }
}
