//! Folders and archives as they arrive.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{Cursor, Write};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use arrow_array::{ArrayRef, Float64Array, RecordBatch};
use medveil_deid_core::detect::Language;
use medveil_deid_core::plan::{Invalid, Plan, builtin};
use medveil_deid_core::study::{MasterKey, Study};
use medveil_run::{
    DatasetError, Discovery, Released, Request, declare_formats, deidentify, open_content,
};
use parquet::arrow::ArrowWriter;
use rust_xlsxwriter::{ExcelDateTime, Format, Workbook};
use tempfile::TempDir;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use crate::common::runs;

const VISITS: &[u8] = b"patient_id,sex,glucose\nP1001,F,5.1\nP1002,M,6.2\n";
const MESSAGE: &[u8] = b"MSH|^~\\&|A||||20240105||ADT^A01|1|P|2.5\rPID|1||7730215||Okonkwo^Ada\r";

/// An input folder with room for its release.
struct Extract(TempDir);

impl Extract {
    fn new(files: &[(&str, &[u8])]) -> Extract {
        let extract = Extract(tempfile::tempdir().unwrap());
        for (name, content) in files {
            let path = extract.path("in").join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        extract
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Releases an input, and verifies the release.
    fn release(&self, input: &str, plan: &Plan) -> Released {
        let (inputs, out, cancelled) =
            ([self.path(input)], self.path("out"), AtomicBool::new(false));
        let released = runs::release(plan, "s", [1; 32], &inputs, &out, &runs::job(&cancelled));
        runs::prove(&inputs, &out, &runs::job(&cancelled));
        released
    }

    /// Accepts the losses at which a run of the folder stops, and releases it.
    fn release_without(&self, lost: &[&str], plan: &Plan) -> Released {
        let (inputs, out, cancelled) =
            ([self.path("in")], self.path("out"), AtomicBool::new(false));
        let (study, job) = (self.accepting(lost, plan), runs::job(&cancelled));
        let released = runs::release_for(plan, &study, [1; 32], &inputs, &out, &job);
        runs::prove(&inputs, &out, &job);
        released
    }

    fn accepting(&self, lost: &[&str], plan: &Plan) -> Study {
        let Err(DatasetError::Lost(open)) = self.run("in", plan, &runs::study(plan, "s")) else {
            panic!("the run stops at its losses")
        };
        assert_eq!(Vec::from_iter(open.losses().iter().map(|loss| &loss.file)), lost);
        let accepted = open.losses().iter().map(|loss| loss.accept("Lin").unwrap());
        let dictionary = medveil_schema::Schema::default().accepting(accepted);
        runs::study(plan, "s")
            .with_extract(medveil_deid_core::extract::Extract::declared(dictionary))
    }

    /// The message of a run that fails and leaves nothing behind.
    fn error(&self, input: &str, plan: &Plan) -> String {
        let done = self.run(input, plan, &runs::study(plan, "s"));
        assert_eq!(self.0.path().read_dir().unwrap().count(), 1);
        done.err().unwrap().to_string()
    }

    fn run(&self, input: &str, plan: &Plan, study: &Study) -> Result<Released, DatasetError> {
        let request = Request {
            inputs: &[self.path(input)],
            plan,
            key: &MasterKey::from_bytes([7; 32]),
            study,
            folder: None,
            earlier: &[],
            output_leaf_key: [1; 32],
            time: "",
            language: Language::En,
            settled: &BTreeMap::new(),
            trial: None,
        };
        deidentify(&request, &self.path("out"), false, &runs::job(&AtomicBool::new(false)))
    }

    fn text(&self, name: &str) -> String {
        std::io::read_to_string(open_content(&self.path(name)).unwrap()).unwrap()
    }
}

fn built_in() -> Plan {
    builtin::find("hipaa-limited-data-set").unwrap().plan()
}

/// A plan that keeps all columns after these rules.
fn own_plan(rules: &str) -> Plan {
    Plan::from_toml(&format!(
        "[plan]\nname = 'own'\nversion = 1\nrelease-model = 'controlled'\ninvalid = 'redact'\n\
         {rules}\n[[rule]]\nmatch = {{ column = '*' }}\naction = 'keep'"
    ))
    .unwrap()
}

fn names(released: &Released) -> Vec<&str> {
    released.receipt.files.iter().map(|file| file.path.as_str()).collect()
}

fn note<'a>(released: &'a Released, name: &str) -> &'a str {
    &released.notes.iter().find(|(file, _)| file == name).unwrap().1.last().unwrap().en
}

fn zip(members: &[(&str, &[u8])]) -> Vec<u8> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in members {
        zip.start_file(*name, SimpleFileOptions::default()).unwrap();
        zip.write_all(content).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

fn parquet() -> Vec<u8> {
    let glucose: ArrayRef = Arc::new(Float64Array::from(vec![5.1, 6.2]));
    let batch = RecordBatch::try_from_iter([("glucose", glucose)]).unwrap();
    let mut writer = ArrowWriter::try_new(Vec::new(), batch.schema(), None).unwrap();
    writer.write(&batch).unwrap();
    writer.into_inner().unwrap()
}

#[test]
fn side_files_are_skipped_even_by_a_strict_plan() {
    let extract = Extract::new(&[
        ("visits.csv", VISITS),
        ("__MACOSX/._visits.csv", b"\0\x05\x16\x07"),
        ("empty.hl7", b""),
        ("log.ndjson", b"{\"event\":{\"resourceType\":\"Patient\"}}\n{}\n"),
    ]);
    let mut plan = built_in();
    plan.head.invalid = Invalid::Fail;
    let released = extract.release("in", &plan);
    assert_eq!(released.skipped, ["__MACOSX/._visits.csv", "empty.hl7", "log.ndjson"]);
}

#[test]
fn a_release_has_only_names_that_windows_can_store() {
    let archive = zip(&[("aux.csv", VISITS), ("prn/labs?.csv", VISITS)]);
    let released = Extract::new(&[("export.zip", &archive)]).release("in/export.zip", &built_in());
    assert_eq!(names(&released), ["aux_.csv", "prn_/labs_.csv"]);
}

#[test]
fn a_registered_folder_skips_the_attribute_files_of_macos() {
    let extract = Extract::new(&[("visits.csv", VISITS), ("._visits.csv", b"\0\x05\x16\x07")]);
    let found = medveil_run::discover_plain(&[extract.path("in")]).unwrap();
    assert_eq!(found.skipped, ["._visits.csv"]);
}

#[test]
fn accepted_files_that_break_late_are_lost_whole_and_only_the_steward_learns_their_names() {
    let row = format!("P1,{}\n", "x".repeat(2000));
    let late = format!("patient_id,code\n{}P2,x,y,z\n{row}", row.repeat(800));
    let extract = Extract::new(&[
        ("a.csv", VISITS),
        ("broken.csv", late.as_bytes()),
        ("broken.csv.gz", b"\x1f\x8b.."),
        ("broken.ndjson", b"{\"resourceType\":\"Patient\"}\n{\"resource"),
    ]);
    assert!(extract.error("in/broken.csv", &own_plan("")).contains("row 802"));
    let lost = ["broken.csv", "broken.csv.gz", "broken.ndjson"];
    let released = extract.release_without(&lost, &own_plan(""));
    assert_eq!((names(&released), released.skipped.len()), (vec!["a.csv"], 3));
    assert!(note(&released, "broken.csv").starts_with("lost, as Lin accepted: row 802"));
    let report = fs::read_to_string(extract.path("out/report.json")).unwrap();
    assert!(report.contains("3 input files were unreadable") && !report.contains("broken"));
}

#[test]
fn no_loss_can_be_accepted_if_the_plan_drops_patients() {
    let extract = Extract::new(&[("a.csv", VISITS), ("b.csv", b"patient_id,consent\nP1001,\"no")]);
    let mut strict = own_plan("");
    strict.head.invalid = Invalid::Fail;
    let rule = "[[rule]]\nmatch = { column = 'consent' }\naction.drop-row.values = ['no']";
    let dropping = own_plan(rule);
    let refusal = extract.run("in", &dropping, &extract.accepting(&["b.csv"], &dropping)).err();
    assert!(refusal.unwrap().to_string().contains("b.csv may mark patients whom the plan drops"));
    assert_eq!(names(&extract.release_without(&["b.csv"], &strict)), ["a.csv"]);
}

#[test]
fn a_single_row_is_released_only_if_it_names_columns() {
    let extract = Extract::new(&[
        ("a.csv", b"note_id,person_id,snippet,offset\n"),
        ("b.csv", b"Okonkwo,surgery,hospital\n"),
        ("c.csv", b"she came back for surgery on her knee,hospital\n"),
    ]);
    assert_eq!(extract.release_without(&["b.csv", "c.csv"], &own_plan("")).losses.len(), 2);
    assert_eq!(extract.text("out/a.csv"), "note_id,person_id,snippet,offset\n");
}

#[test]
fn field_codes_are_a_header_and_diagnoses_are_not() {
    let extract = Extract::new(&[
        ("a.csv", b"A48,A14,B20,C03C\n610022,71,4,I10.x00\n610023,58,9,E11.900\n"),
        ("b.csv", b"P01,I10,E11,J18\nP02,I21.0,E10.9,K35\n"),
    ]);
    assert_eq!(names(&extract.release_without(&["b.csv"], &own_plan(""))), ["a.csv"]);
}

#[test]
fn quotation_marks_in_an_unquoted_export_never_join_rows() {
    let unquoted = "id|size\n1|\"big\n2|5\"\n3|\"a\" b\n";
    let wide: Vec<u8> = unquoted.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let quoted = "id\tsize\n1\t\"two\nlines\"\n2\t\"a\tb\"\n";
    let extract = Extract::new(&[
        ("a.csv", unquoted.as_bytes()),
        ("b.csv", &wide),
        ("c.tsv", quoted.as_bytes()),
    ]);
    for name in ["in/a.csv", "in/b.csv"] {
        assert_eq!(extract.text(name), "id|size\n1|\"\"\"big\"\n2|\"5\"\"\"\n3|\"\"\"a\"\" b\"\n");
    }
    let files = extract.release("in", &own_plan("")).receipt.files;
    assert_eq!(files.iter().map(|file| file.output.records).collect::<Vec<_>>(), [3, 3, 2]);
}

#[test]
fn data_with_another_extension_is_read_unasked() {
    let files = [("a.csv", VISITS), ("b.dat", VISITS), ("c.msg", MESSAGE), ("d.bak", VISITS)];
    assert_eq!(Extract::new(&files).release("in", &built_in()).skipped, ["d.bak"]);
    let released = Extract::new(&files).release("in", &own_plan(""));
    assert_eq!(names(&released), ["a.csv", "b.dat", "c.msg"]);
}

#[test]
fn a_declared_format_overrules_recognition() {
    let extract = Extract::new(&[("a.txt", VISITS), ("b.bak", VISITS), ("old/c.csv", VISITS)]);
    let rules = ["*.TXT=text", "old/*=skip", "csv"].map(|rule| rule.parse().unwrap());
    declare_formats(extract.path("in"), rules.into());
    let released = extract.release("in", &own_plan(""));
    assert_eq!(names(&released), ["a.txt", "b.bak"]);
    assert_eq!(released.receipt.files[0].format, "text");
}

#[test]
fn an_archive_is_released_like_its_folder() {
    let inner = zip(&[("a.csv", VISITS)]);
    let files = [("labs/visits.csv", VISITS), ("adt.hl7", MESSAGE)];
    let nested = Extract::new(&[("all.zip", &zip(&[files[0], ("inner.zip", &inner)]))]);
    assert!(nested.error("in/all.zip", &built_in()).contains("inner.zip: unsupported compression"));
    let archive = Extract::new(&[("all.zip", &zip(&files))]);
    let released = archive.release("in/all.zip", &built_in());
    let expected = Extract::new(&files).release("in", &built_in());
    assert_eq!(released.receipt.output_root, expected.receipt.output_root);
    let released =
        Extract::new(&[("labs.zip", &inner), ("...zip", &inner)]).release("in", &built_in());
    assert_eq!(names(&released), ["...zip/a.csv", "labs/a.csv"]);
}

#[test]
fn archives_that_escape_or_misstate_their_size_are_refused() {
    let with_size = |size: u32| {
        let mut bytes = zip(&[("a.csv", VISITS)]);
        let entry = memchr::memmem::rfind(&bytes, b"PK\x01\x02").unwrap();
        bytes[entry + 24..][..4].copy_from_slice(&size.to_le_bytes());
        bytes
    };
    for (archive, message) in [
        (zip(&[("../a.csv", VISITS)]), "leads out of the archive"),
        (with_size(1 << 30), "more than 250 times its size"),
        (with_size(9), "damaged"),
    ] {
        let error = Extract::new(&[("a.zip", &archive)]).error("in/a.zip", &built_in());
        assert!(error.contains(message), "{error}");
    }
}

#[test]
fn no_file_of_a_table_with_a_log_is_released() {
    for log in ["labs/_delta_log/0.json", "labs/metadata/v1.metadata.json"] {
        let extract =
            Extract::new(&[("a.csv", VISITS), (log, b"{}"), ("labs/data/a.parquet", &parquet())]);
        for input in ["in/labs", "in/labs/data", "in/labs/data/a.parquet"] {
            assert!(extract.error(input, &own_plan("")).contains("deleted rows"));
        }
        assert!(Discovery::new(&[extract.path("in")]).is_err());
        let released = extract.release_without(&["labs"], &own_plan(""));
        assert_eq!(names(&released), ["a.csv"]);
        assert!(note(&released, "labs").contains("deleted rows"));
    }
}

#[test]
fn partition_folders_become_a_column_that_the_plan_treats() {
    let extract = Extract::new(&[
        ("labs/patient_id=P7730215/0.parquet", &parquet()),
        ("labs/patient_id=P7730216/0.parquet", &parquet()),
    ]);
    let released = extract.release("in", &built_in());
    assert_eq!(names(&released), ["labs.parquet"]);
    let rule = released.figures.files[0].rules.last().unwrap();
    assert_eq!((rule.action.as_str(), rule.counts.changed), ("pseudonymize", 4));
}

#[test]
fn identifying_names_are_replaced() {
    let files = [("PERSON.csv", VISITS), ("okonkwo/adt_7730215.hl7", MESSAGE)];
    let released = Extract::new(&files).release("in", &built_in());
    let [table, message] = names(&released)[..] else { panic!("two files are released") };
    assert_eq!(table, "PERSON.csv");
    assert!(note(&released, message).ends_with(files[1].0));
    let leaving = released.receipt.to_text() + &released.report.leaving().to_json_text();
    assert!(!leaving.contains("okonkwo") && !leaving.contains("7730215"));
    assert_eq!(names(&Extract::new(&files[1..]).release("in", &built_in())), [message]);
    assert_eq!(names(&Extract::new(&files).release("in", &own_plan("")))[1], message);
}

#[test]
fn numbers_and_dates_of_a_workbook_keep_their_types() {
    let mut book = Workbook::new();
    let (sheet, date) = (book.add_worksheet(), Format::new().set_num_format("yyyy-mm-dd"));
    sheet.write_row(0, 1, ["name", "patient_id", "visit_date", "glucose", "age"]).unwrap();
    for row in 1..4 {
        let day = ExcelDateTime::from_ymd(2024, 1, row as u8).unwrap();
        sheet.write_row(row, 1, ["Mary Smith", "P1001"]).unwrap();
        sheet.write_datetime_with_format(row, 3, day, &date).unwrap();
        sheet.write(row, 4, 5.1).unwrap().write(row, 5, "61").unwrap();
    }
    let book = book.save_to_buffer().unwrap();
    for plan in [built_in(), own_plan("")] {
        let extract = Extract::new(&[("a.xlsx", &book)]);
        extract.release("in", &plan);
        let mut book =
            medveil_sheets::Workbook::open(&|| File::open(extract.path("out/a.xlsx"))).unwrap();
        let typed = book.spooled_table(&book.sheets()[0].clone()).unwrap().unwrap().typed;
        let text = extract.text("out/a.xlsx");
        let header: Vec<&str> = text.split([',', '\n']).collect();
        assert_eq!(
            typed.iter().map(|at| header[*at]).collect::<Vec<_>>(),
            ["visit_date", "glucose"]
        );
    }
}

/// Replaces each occurrence of some bytes.
fn replaced(mut bytes: Vec<u8>, old: &[u8], new: &[u8]) -> Vec<u8> {
    while let Some(at) = bytes.windows(old.len()).position(|window| window == old) {
        bytes.splice(at..at + old.len(), new.iter().copied());
    }
    bytes
}

#[test]
fn names_in_code_page_850_are_read() {
    let archive = replaced(zip(&[("GrXXe.csv", VISITS)]), b"GrXXe", b"Gr\x94\xe1e");
    let extract = Extract::new(&[("a.zip", &archive)]);
    assert_eq!(names(&extract.release("in/a.zip", &built_in())), ["Größe.csv"]);
}

#[test]
fn an_archive_with_another_compression_is_not_called_damaged() {
    const BZIP2: u8 = 12;
    let mut archive = zip(&[("visits.csv", VISITS)]);
    let directory = archive.windows(4).position(|mark| mark == b"PK\x01\x02").unwrap();
    (archive[8], archive[directory + 10]) = (BZIP2, BZIP2);
    let error = Extract::new(&[("a.zip", &archive)]).error("in/a.zip", &built_in());
    assert!(error.contains("not compressed with Deflate"), "{error}");
}

/// An uncompressed SPSS file with patients and their pressures, and these missing values.
fn spss(count: i32, missing: &[f64], pressures: &[f64]) -> Vec<u8> {
    let integers = |all: &[i32]| Vec::from_iter(all.iter().flat_map(|one| one.to_le_bytes()));
    let mut file = format!("{:64}", "$FL2").into_bytes();
    file.extend(integers(&[2, 2, 0, 0, pressures.len() as i32]));
    file.extend(100f64.to_le_bytes().into_iter().chain([b' '; 84]));
    file.extend([integers(&[2, 8, 0, 0, 0x1_0800, 0x1_0800]), b"mrn     ".to_vec()].concat());
    file.extend([integers(&[2, 0, 0, count, 0x5_0800, 0x5_0800]), b"sbp     ".to_vec()].concat());
    file.extend(missing.iter().flat_map(|code| code.to_le_bytes()).chain(integers(&[999, 0])));
    for (number, pressure) in pressures.iter().enumerate() {
        file.extend(format!("P100000{number}").bytes().chain(pressure.to_le_bytes()));
    }
    file
}

#[test]
fn declared_missing_values_of_spss_are_empty() {
    let file = spss(-3, &[990.0, 999.0, -1.0], &[120.0, 995.0, -1.0, 135.0]);
    let extract = Extract::new(&[("bp.sav", &file)]);
    extract.release("in", &built_in());
    let text = extract.text("out/bp.csv");
    let mut pressures: Vec<_> =
        text.lines().skip(1).filter_map(|line| line.split(',').nth(1)).collect();
    pressures.sort_unstable();
    assert_eq!(pressures, ["", "", "120", "135"]);
}
