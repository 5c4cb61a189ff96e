//! Runs over workbooks as people write them.

use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use flate2::Compression;
use flate2::write::GzEncoder;
use medveil_deid_core::detect::Options;
use medveil_deid_core::plan::Plan;
use medveil_run::{Discovery, Released, open_content, scan_extract, verify};
use medveil_schema::Schema;
use rust_xlsxwriter::{ExcelDateTime, Format, Workbook, Worksheet};
use tempfile::TempDir;

use crate::common::runs;

const PLAN: &str = r#"
    [plan]
    name = "sheets"
    version = 1
    release-model = "controlled"

    [[rule]]
    match = { column = "patient_id" }
    action = "pseudonymize"

    [[rule]]
    match = { column = "visit_date" }
    action = "shift-date"

    [[rule]]
    match = { column = "*" }
    action = "keep"
"#;

const CSV: &str = "patient_id,visit_date,glucose,note\nP1,2024-01-25,5.1,=ok\nP2,2024-02-05,7,-\n\
    P1,2024-03-09,6.25,\"a, b\"\n";

struct Home(TempDir);

/// Writes the cells of a sheet.
type Fill<'a> = &'a dyn Fn(&mut Worksheet);

impl Home {
    fn new() -> Home {
        Home(tempfile::tempdir().unwrap())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Writes a workbook of sheets that `fill` fills.
    fn workbook(&self, name: &str, sheets: &[(&str, Fill<'_>)]) -> PathBuf {
        let mut book = Workbook::new();
        for (sheet, fill) in sheets {
            fill(book.add_worksheet().set_name(*sheet).unwrap());
        }
        book.save(self.path(name)).unwrap();
        self.path(name)
    }

    /// Releases the input, and verifies the release.
    fn release(&self, input: &Path, out: &str) -> Released {
        let cancelled = AtomicBool::new(false);
        let job = runs::job(&cancelled);
        let (inputs, out) = ([input.to_owned()], self.path(out));
        let plan = Plan::from_toml(PLAN).unwrap();
        let released = runs::release(&plan, "sheets", [1; 32], &inputs, &out, &job);
        runs::prove(&inputs, &out, &job);
        released
    }

    fn text(&self, name: &str) -> String {
        std::io::read_to_string(open_content(&self.path(name)).unwrap()).unwrap()
    }
}

/// The table of [`CSV`], as people type it into a sheet.
fn visits(sheet: &mut Worksheet, top: u32, left: u16) {
    let date = Format::new().set_num_format("yyyy-mm-dd");
    sheet.write_row(top, left, ["patient_id", "visit_date", "glucose", "note"]).unwrap();
    for (row, (id, (month, day), glucose, note)) in
        [("P1", (1, 25), 5.1, "=ok"), ("P2", (2, 5), 7.0, "-"), ("P1", (3, 9), 6.25, "a, b")]
            .into_iter()
            .enumerate()
    {
        let row = top + 1 + row as u32;
        let visit = ExcelDateTime::from_ymd(2024, month, day).unwrap();
        sheet.write_string(row, left, id).unwrap();
        sheet.write_datetime_with_format(row, left + 1, visit, &date).unwrap();
        sheet.write_number(row, left + 2, glucose).unwrap();
        sheet.write_string(row, left + 3, note).unwrap();
    }
}

#[test]
fn a_sheet_is_released_as_its_csv_would_be() {
    let home = Home::new();
    std::fs::write(home.path("visits.csv"), CSV).unwrap();
    home.release(&home.path("visits.csv"), "of-csv");
    let book = home.workbook(
        "visits.xlsx",
        &[
            ("Visits", &|sheet| {
                sheet.merge_range(1, 2, 1, 5, "Visits of the ward", &Format::new()).unwrap();
                visits(sheet, 3, 2);
            }),
            ("Codes", &|sheet| {
                sheet.write_row(0, 0, ["code", "meaning"]).unwrap().set_hidden(true);
            }),
            ("Sheet3", &|_| ()),
        ],
    );
    let released = home.release(&book, "of-book");
    // A cell of a workbook is typed as text, so only CSV needs the guard against formulas.
    assert_eq!(home.text("of-book/visits.xlsx"), home.text("of-csv/visits.csv").replace("'=", "="));
    let report = released.report.to_json_text();
    assert!(report.contains("not read: Codes"), "{report}");
}

#[test]
fn each_table_of_a_workbook_is_one_of_the_release() {
    let home = Home::new();
    let book = home.workbook(
        "ward.xlsx",
        &[
            ("Visits", &|sheet| visits(sheet, 0, 0)),
            ("..Patients", &|sheet| {
                sheet.write_row(0, 0, ["patient_id", "sex"]).unwrap();
                sheet.write_row(1, 0, ["P1", "F"]).unwrap().write_row(2, 0, ["P2", "M"]).unwrap();
            }),
            ("Read me", &|sheet| {
                sheet.write_string(0, 0, "exported by the office of statistics").unwrap();
            }),
        ],
    );
    let released = home.release(&book, "out");
    let files: Vec<&str> = released.receipt.files.iter().map(|file| file.path.as_str()).collect();
    assert_eq!(files, ["ward/Patients.xlsx", "ward/Visits.xlsx"]);
    assert_eq!(released.skipped, ["ward.xlsx, sheet `Read me`"]);
    // One sheet can be named after its workbook, as messages write it.
    let one = Discovery::new(&[book.join("Visits")]).unwrap();
    assert_eq!(one.report_skipped().len(), 1);
    assert!(Discovery::new(&[book.join("Nurses")]).is_err());
}

#[test]
fn a_sheet_that_is_added_to_a_released_workbook_is_found() {
    let home = Home::new();
    let book = home.workbook("visits.xlsx", &[("Visits", &|sheet| visits(sheet, 0, 0))]);
    home.release(&book, "out");

    let released = home.text("out/visits.xlsx");
    let copy = |sheet: &mut Worksheet| {
        for (row, line) in (0..).zip(released.lines()) {
            sheet
                .write_row(row, 0, line.splitn(4, ',').map(|cell| cell.trim_matches('"')))
                .unwrap();
        }
    };
    let name = |sheet: &mut Worksheet| _ = sheet.write_string(0, 0, "Ottilie Okonkwo").unwrap();
    home.workbook("out/visits.xlsx", &[("Visits", &copy), ("Names", &name)]);
    assert_eq!(home.text("out/visits.xlsx"), released);

    let receipt = home.path("out/receipt.json");
    assert!(!verify(&receipt, None, &runs::job(&AtomicBool::new(false))).unwrap().holds());
}

#[test]
fn compressed_files_are_released_compressed() {
    let home = Home::new();
    std::fs::write(home.path("visits.csv"), CSV).unwrap();
    home.release(&home.path("visits.csv"), "plain");
    for (name, magic) in
        [("visits.csv.gz", &[0x1f, 0x8b][..]), ("visits.csv.zst", &[0x28, 0xb5, 0x2f, 0xfd])]
    {
        let path = home.path(name);
        match name.ends_with("gz") {
            true => {
                let mut packed =
                    GzEncoder::new(File::create(&path).unwrap(), Compression::default());
                packed.write_all(CSV.as_bytes()).unwrap();
                packed.finish().unwrap();
            }
            false => {
                zstd::stream::copy_encode(CSV.as_bytes(), File::create(&path).unwrap(), 3).unwrap()
            }
        }
        home.release(&path, &format!("out-{name}"));
        let released = format!("out-{name}/{name}");
        assert!(std::fs::read(home.path(&released)).unwrap().starts_with(magic));
        assert_eq!(home.text(&released), home.text("plain/visits.csv"));
        // The check distinguishes a truncated release from a changed one.
        let whole = std::fs::read(home.path(&released)).unwrap();
        std::fs::write(home.path(&released), &whole[..whole.len() / 2]).unwrap();
        let receipt = home.path(&format!("out-{name}/receipt.json"));
        let found = verify(&receipt, None, &runs::job(&AtomicBool::new(false))).unwrap();
        assert!(
            !found.holds() && format!("{:?}", found.checks).contains("truncated"),
            "{:?}",
            found.checks
        );
    }
}

#[test]
fn a_record_without_values_stays_one_in_a_workbook() {
    let home = Home::new();
    let book = home.workbook(
        "t.xlsx",
        &[("t", &|sheet| {
            sheet.write_row(0, 0, ["name", "ward", "glucose"]).unwrap();
            for row in 1..6 {
                sheet.write_string(row, 0, format!("Anna Wolf{row}")).unwrap();
                if row % 2 == 0 {
                    sheet.write_number(row, 2, row).unwrap();
                }
            }
        })],
    );
    let plan = PLAN
        .replace(r#"{ column = "patient_id" }"#, r#"{ column = "name" }"#)
        .replace("pseudonymize", "redact");
    let cancelled = AtomicBool::new(false);
    let job = runs::job(&cancelled);
    let (inputs, out) = ([book], home.path("out"));
    runs::release(&Plan::from_toml(&plan).unwrap(), "blank", [1; 32], &inputs, &out, &job);
    runs::prove(&inputs, &out, &job);
    assert_eq!(home.text("out/t.xlsx").lines().count(), 6);
}

#[test]
fn what_cannot_be_read_is_refused_with_its_place() {
    let home = Home::new();
    let date = Format::new().set_num_format("yyyy-mm-dd");
    let number = |number: f64, format: Format| {
        move |sheet: &mut Worksheet| {
            sheet.write_row(0, 0, ["patient_id", "x"]).unwrap();
            sheet
                .write_string(1, 0, "P1")
                .unwrap()
                .write_number_with_format(1, 1, number, &format)
                .unwrap();
        }
    };
    let cancelled = AtomicBool::new(false);
    for (name, fill, place, reason) in [
        (
            "id.xlsx",
            number(110_101_199_003_071_230.0, Format::new()),
            "cell B2",
            "the rest is lost",
        ),
        ("old.xlsx", number(110_101_900_307_123.0, Format::new()), "cell B2", "15 or more digits"),
        ("early.xlsx", number(-1.0, date), "cell B2", "before 1900"),
    ] {
        let book = home.workbook(name, &[("Ward 7", &fill)]);
        let error =
            scan_extract(&[book], &Schema::default(), Options::default(), &runs::job(&cancelled))
                .unwrap_err()
                .to_string();
        for part in [name, "`Ward 7`", place, reason] {
            assert!(error.contains(part), "{error}");
        }
        assert!(!error.contains("110101"), "{error}");
    }
}
