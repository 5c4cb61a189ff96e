//! Attacks on the order of records: the positions in a table that was sorted by admission.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::plan::Plan;
use medveil_table::{Job, ParquetRecords, parquet_record, write_records};

use crate::common::runs;

const VISITS: u32 = 1500;

fn plan(order: &str) -> Plan {
    let text = format!(
        r#"
        [plan]
        name = "order"
        version = 1
        release-model = "controlled"
        {order}

        [[rule]]
        match = {{ column = "patient_id" }}
        action = "redact"

        [[rule]]
        match = {{ column = "day" }}
        action = "keep"

        [[rule]]
        match = {{ fhir = "Observation.value" }}
        action = "keep"

        [[rule]]
        match = {{ fhir = "Observation.status" }}
        action = "keep"
        "#
    );
    Plan::from_toml(&text).unwrap()
}

/// Visits by admission, with the three visits of a patient in sequence. The day is in the data only
/// for the test. The attacker does not use it.
fn write_sources(folder: &Path) {
    let (mut csv, mut fhir, mut records) =
        ("patient_id,day\n".to_owned(), String::new(), Vec::new());
    let cells =
        |cells: &[&str]| parquet_record::record(cells.iter().map(|cell| Some(cell.as_bytes())));
    for visit in 0..VISITS {
        writeln!(csv, "P{},{visit}", visit / 3).unwrap();
        writeln!(
            fhir,
            r#"{{"resourceType":"Observation","status":"final","valueInteger":{visit}}}"#
        )
        .unwrap();
        records.push(cells(&[&format!("P{}", visit / 3), &visit.to_string()]));
    }
    // The last line has no line end.
    std::fs::write(folder.join("a.csv"), csv.trim_end()).unwrap();
    std::fs::write(folder.join("b.ndjson"), fhir.trim_end()).unwrap();
    let records: Vec<&[u8]> = records.iter().map(Vec::as_slice).collect();
    let mut parquet = Vec::new();
    write_records(&cells(&["patient_id", "text", "day", "int32"]), &records, &mut parquet).unwrap();
    std::fs::write(folder.join("c.parquet"), parquet).unwrap();
}

/// The days of each released file, in the order of its records. The release is verified
/// with other memory and threads.
fn released(order: &str, study: &str, memory: usize) -> BTreeMap<&'static str, Vec<u32>> {
    let home = tempfile::tempdir().unwrap();
    let (raw, out) = (home.path().join("raw"), home.path().join("out"));
    std::fs::create_dir(&raw).unwrap();
    write_sources(&raw);
    let cancelled = AtomicBool::new(false);
    let (plan, inputs) = (plan(order), [raw]);
    let job = Job { memory, ..runs::job(&cancelled) };
    runs::release(&plan, study, [1; 32], &inputs, &out, &job);
    let other = Job { threads: NonZeroUsize::new(3).unwrap(), memory: 1 << 28, ..job };
    runs::prove(&inputs, &out, &other);

    let days = |text: &str, from: fn(&str) -> &str| {
        text.lines().map(|line| from(line).parse().unwrap()).collect::<Vec<u32>>()
    };
    let text = |name: &str| std::fs::read_to_string(out.join(name)).unwrap();
    let csv = text("a.csv");
    let mut parquet = Vec::new();
    let file = std::fs::File::open(out.join("c.parquet")).unwrap();
    let records = ParquetRecords::open(file, 1 << 20).unwrap();
    records
        .each(|_, record| {
            let cells = parquet_record::cells(record).unwrap();
            parquet.push(
                std::str::from_utf8(cells.last().unwrap().unwrap()).unwrap().parse().unwrap(),
            );
        })
        .unwrap();
    BTreeMap::from([
        ("csv", days(csv.split_once('\n').unwrap().1, |line| line.rsplit(',').next().unwrap())),
        (
            "fhir",
            days(&text("b.ndjson"), |line| {
                let value = line.split("\"valueInteger\":").nth(1).unwrap();
                value.split([',', '}']).next().unwrap()
            }),
        ),
        ("parquet", parquet),
    ])
}

/// The share of visits whose position reveals the day to within a fiftieth of the period.
fn told(days: &[u32]) -> f64 {
    let near = (0..).zip(days).filter(|(place, day)| day.abs_diff(*place) <= VISITS / 50);
    near.count() as f64 / days.len() as f64
}

#[test]
fn places_tell_the_day_in_the_order_of_the_source_and_not_at_random() {
    for (format, days) in released(r#"order = "source""#, "a", 1 << 28) {
        assert_eq!((days.len(), told(&days)), (VISITS as usize, 1.0), "{format}");
    }
    // By chance, one in 25 positions is that near.
    for (format, days) in released(r#"order = "random""#, "a", 1 << 28) {
        assert!(told(&days) < 0.06, "{format}: {}", told(&days));
        assert_eq!(days.iter().collect::<BTreeSet<_>>().len(), VISITS as usize, "{format}");
        // In the input, the three visits of a patient are neighbours.
        let together = days.windows(2).filter(|pair| pair[0] / 3 == pair[1] / 3).count();
        assert!(together < 10, "{format}: {together}");
    }
}

#[test]
fn the_order_depends_on_the_study_and_not_on_memory() {
    let random = r#"order = "random""#;
    let first = released(random, "a", 1 << 28);
    assert_eq!(first, released(random, "a", 1 << 12), "with little memory");
    for (format, days) in released(random, "b", 1 << 28) {
        let same = days.iter().zip(&first[format]).filter(|(a, b)| a == b).count();
        assert!(same < 10, "{format}: row numbers link {same} visits of two studies");
    }
}
