//! Each column has one format, whatever the hospital has exported.

use medveil_enclave::{
    Column, EnclaveError, Extract, Format, Link, Notation, Study, Table, Values, check,
};
use medveil_identifiers::code::calendar::Order;

use crate::hospital::{Hospital, pseudonym};

/// A study, and the typed cells that its last load has read.
struct Typing {
    study: Study,
    _folder: tempfile::TempDir,
}

impl Typing {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        Self {
            study: Study::create(&folder.path().join("study"), "Types", "A test").unwrap(),
            _folder: folder,
        }
    }

    /// Loads columns `a`, `b` and so on. Returns the columns whose type has changed.
    fn load(
        &self,
        columns: &[(Values, &[&str])],
        notation: Notation,
    ) -> Result<Vec<String>, EnclaveError> {
        let (table, source) = table(columns);
        let (register, _lock) = self.study.register().unwrap();
        let (patients, inexact, releases, flow) = Default::default();
        let extract = Extract {
            tables: vec![table],
            source: &source,
            notation,
            flow,
            patients,
            register,
            inexact,
            releases,
        };
        Ok(self.study.load(extract, 10.try_into().unwrap())?.changed)
    }

    fn formats(&self) -> Vec<(String, Format)> {
        let columns = self.study.tables().unwrap().remove(0).columns;
        columns.into_iter().skip(1).map(|column| (column.name, column.format)).collect()
    }
}

fn table(columns: &[(Values, &[&str])]) -> (Table, Hospital) {
    let column =
        |(name, values): (&str, Values)| Column { name: name.into(), values, ..Column::default() };
    let all = ["id", "a", "b"]
        .into_iter()
        .zip([Values::Pseudonym].into_iter().chain(columns.iter().map(|it| it.0)));
    let table = Table {
        file: "t.csv".into(),
        link: Link::Patient(0),
        columns: all.map(column).collect(),
        item: None,
        time_zone: None,
    };
    let mut text = table.header().join(",") + "\n";
    for row in 0..columns[0].1.len() {
        let cells =
            String::from_iter(columns.iter().map(|(_, cells)| format!(",\"{}\"", cells[row])));
        text += &format!("{}{cells}\n", pseudonym(row as u64));
    }
    (table, Hospital([("t.csv".to_owned(), text)].into()))
}

/// The rows that a script gets, without their pseudonyms.
fn typed(columns: &[(Values, &[&str])], notation: &Notation) -> Vec<String> {
    let (table, source) = table(columns);
    let tables = medveil_enclave::TypedTables::new(vec![table], &source, notation, &[]).unwrap();
    let text =
        std::io::read_to_string(medveil_enclave::Source::open(&tables, "t.csv").unwrap()).unwrap();
    check::rows("t.csv", &text).unwrap().iter().map(|row| row[1..].join("|")).collect()
}

fn in_zone(name: &str) -> Notation {
    Notation { time_zone: Some(name.into()), ..Notation::default() }
}

#[test]
fn a_number_column_holds_numbers_and_its_qualifier_holds_the_rest() {
    let cells =
        ["5.1", ">33.3", "≤ 0.5", "7 mmol/L", "1,234.5", "１２", "haemolysed", "NA", "1e3", "6.2↑"];
    assert_eq!(
        typed(&[(Values::Number, &cells)], &Notation::default()),
        [
            "a|a_qualifier",
            "5.1|",
            "33.3|>",
            "0.5|<=",
            "7|mmol/L",
            "1234.5|",
            "12|",
            "|haemolysed",
            "|",
            "1000|",
            "6.2|↑"
        ]
    );
    let ages = typed(&[(Values::Mixed, &["57岁", "52 y", "3a"])], &Notation::default());
    assert_eq!(ages, ["a|a_qualifier", "57|岁", "52|y", "|3a"]);
    let commas = typed(&[(Values::Mixed, &["5,1", "1.234", "1,234"])], &Notation::default());
    assert_eq!(commas, ["a", "5.1", "1234", "1.234"]);
}

#[test]
fn codes_stay_as_the_hospital_wrote_them() {
    let classes = typed(&[(Values::Number, &["<=20", "20-50", ">50"])], &Notation::default());
    assert_eq!(classes, ["a", "<=20", "20-50", ">50"]);
    for values in [Values::Category, Values::Mixed, Values::Number] {
        assert_eq!(
            typed(&[(values, &["038.9", "428.0", "NA"])], &Notation::default()),
            ["a", "038.9", "428.0", "NA"]
        );
    }
}

#[test]
fn dates_have_one_spelling_and_an_unknown_order_is_refused() {
    let cells = ["31/01/2024", "03/04/2024", "2024年5月6日", "20240708", "2024-09", "unknown"];
    assert_eq!(
        typed(&[(Values::Date, &cells)], &Notation::default()),
        [
            "a|a_qualifier",
            "2024-01-31|",
            "2024-04-03|",
            "2024-05-06|",
            "2024-07-08|",
            "2024-09-01|2024-09",
            "|unknown"
        ]
    );
    let doubtful = [(Values::Date, &["03/04/2024", "05/06/2024"][..])];
    assert!(matches!(
        Typing::new().load(&doubtful, Notation::default()),
        Err(EnclaveError::DateOrder(_))
    ));
    let stated = Notation {
        date_orders: [("t.csv".to_owned(), Order::MonthFirst)].into(),
        ..Notation::default()
    };
    assert_eq!(typed(&doubtful, &stated), ["a", "2024-03-04", "2024-05-06"]);
}

#[test]
fn times_of_day_are_read_in_any_spelling() {
    let cells = [
        "2024-01-02 3:04 PM",
        "2024-01-02 12:04 AM",
        "2024年1月2日下午3时4分",
        "20240102150405",
        "2024-01-02T15:04:05.25",
        "2024-01-02",
    ];
    let times = ["15:04:00", "00:04:00", "15:04:00", "15:04:05", "15:04:05.25", "00:00:00"];
    assert_eq!(
        typed(&[(Values::Date, &cells)], &Notation::default())[1..],
        times.map(|time| format!("2024-01-02T{time}"))
    );
}

#[test]
fn times_with_a_zone_are_given_in_the_hospital_s_and_never_beside_clock_times() {
    let (utc, local, clock) = (
        &["2024-01-01T16:30:00Z"][..],
        &["2024-01-02T05:30:00+08:00"][..],
        &["2024-01-02 05:30"][..],
    );
    let stay = "2024-01-02T00:30:00+08:00|2024-01-02T05:30:00+08:00";
    assert_eq!(typed(&[(Values::Date, utc), (Values::Date, local)], &Notation::default())[1], stay);
    let mixed = [(Values::Date, utc), (Values::Date, clock)];
    assert_eq!(typed(&mixed, &in_zone("Asia/Shanghai"))[1], stay);
    assert!(matches!(
        Typing::new().load(&mixed, Notation::default()),
        Err(EnclaveError::TimeZones(..))
    ));
    let summer = typed(
        &[(Values::Date, &["2024-07-01 10:00", "2024-01-01 10:00"])],
        &in_zone("Europe/Berlin"),
    );
    assert_eq!(summer[1..], ["2024-07-01T10:00:00+02:00", "2024-01-01T10:00:00+01:00"]);
}

#[test]
fn a_column_keeps_its_type_from_load_to_load_or_the_change_is_named() {
    let typing = Typing::new();
    let load = |values, cells: &[&str]| typing.load(&[(values, cells)], Notation::default());
    load(Values::Mixed, &["1", "2", "3"]).unwrap();
    assert_eq!(typing.formats(), [("a".to_owned(), Format::Number)]);

    // A qualifier comes with the first cell that needs it, and stays.
    for cells in [["1", "<2", "03"], ["1", "2", "3"]] {
        assert!(load(Values::Mixed, &cells).unwrap().is_empty());
        assert_eq!(
            typing.formats(),
            [("a".to_owned(), Format::Number), ("a_qualifier".to_owned(), Format::Text)]
        );
    }
    let changed = load(Values::Mixed, &["low", "high", "3"]);
    assert!(matches!(changed, Err(EnclaveError::OtherType(name)) if name == "t.a"));
    assert_eq!(load(Values::Category, &["low", "high", "3"]).unwrap(), ["t.a", "t.a_qualifier"]);
}
