//! A run reads its tables once, and keeps their columns for the later passes.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Once};

use arrow_array::{ArrayRef, Float64Array, RecordBatch, StringArray};
use medveil_deid_core::detect::Language;
use medveil_deid_core::identity::Roster;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::study::{MasterKey, Study};
use medveil_run::{DatasetError, Released, Request, deidentify};
use medveil_table::{Codec, Job};
use parquet::arrow::ArrowWriter;
use parquet::file::reader::SerializedFileReader;

use crate::common::runs;

const PATIENTS: usize = 200;

#[test]
fn threads_and_memory_change_no_release() {
    let folder = tempfile::tempdir().unwrap();
    // The visits exceed the first block, which always has a megabyte.
    let inputs = write_extract(folder.path(), 5000);
    let stop = AtomicBool::new(false);
    let [in_memory, spilled] = [(1, 64 << 20), (3, 256 << 10)].map(|(threads, memory)| {
        let job = Job { threads: NonZeroUsize::new(threads).unwrap(), memory, ..runs::job(&stop) };
        let out = folder.path().join(memory.to_string());
        let receipt =
            release(&plan("research-cohort"), &key(), &inputs, &out, &job).unwrap().receipt;
        (receipt.input_root, receipt.output_root, receipt.risk, receipt.utility)
    });
    assert_eq!(in_memory, spilled);
}

#[test]
fn kept_cells_leave_with_their_quotes_and_line_ends_from_memory_and_from_the_disk() {
    let folder = tempfile::tempdir().unwrap();
    let fields = ["plain", "\"quoted\"", "\"a, \"\"b\"\"\"", "", "\"\"", "5\"", "\"plain\""];
    let row = |n: usize| {
        let end = ["\n", "\r\n"][n / 20_000 % 2];
        format!("{},{},{}{end}", ["left", "\"left\""][n % 2], fields[n % 7], fields[n / 7 % 7])
    };
    let text = format!("side,shape,colour\n{}", String::from_iter((0..90_000).map(row)));
    let input = [folder.path().join("shapes.csv")];
    fs::write(&input[0], &text).unwrap();
    for (out, job) in runs_in_memory_and_spilled(folder.path(), &AtomicBool::new(false)) {
        release(&keeping_all(false), &key(), &input, &out, &job).unwrap();
        assert!(fs::read_to_string(out.join("shapes.csv")).unwrap() == text);
    }
}

#[test]
fn shuffled_parquet_keeps_typed_values_nulls_and_empty_texts_with_any_memory() {
    // The lengths have more distinct values than a dictionary takes, and the others far fewer.
    const ROWS: i64 = 70_000;
    let lengths = (0..ROWS).map(|n| n as f64 / 1024.0);
    let shapes = (0..ROWS).map(|n| [Some("round"), None, Some("")][n as usize % 3]);
    let weights = (0..ROWS).map(|n| (n % 5 > 0).then(|| (n % 90) as f64 / 8.0));
    let records = RecordBatch::try_from_iter([
        ("length", Arc::new(Float64Array::from_iter_values(lengths)) as ArrayRef),
        ("shape", Arc::new(StringArray::from_iter(shapes))),
        ("weight", Arc::new(Float64Array::from_iter(weights))),
    ]);
    let folder = tempfile::tempdir().unwrap();
    let input = [folder.path().join("shapes.parquet")];
    write_parquet(&input[0], &records.unwrap());

    let mut files = Vec::new();
    for (out, job) in runs_in_memory_and_spilled(folder.path(), &AtomicBool::new(false)) {
        release(&keeping_all(true), &key(), &input, &out, &job).unwrap();
        files.push(out.join("shapes.parquet"));
    }
    assert!(fs::read(&files[0]).unwrap() == fs::read(&files[1]).unwrap());
    let [mut source, mut released] = [&input[0], &files[0]].map(|file| parquet_rows(file));
    assert!(source != released, "the rows have kept their order");
    source.sort();
    released.sort();
    assert!(source == released);
}

#[test]
fn a_table_that_changes_before_it_is_written_is_refused_and_leaves_nothing() {
    let changes: [fn(&str) -> String; 3] = [
        |text| text.replacen("E11.9", "E11.8", 1),
        |text| format!("{text}{}\n", text.lines().last().unwrap()),
        |text| format!("{}\n", text.lines().next().unwrap()),
    ];
    for change in changes {
        let folder = tempfile::tempdir().unwrap();
        let inputs = write_extract(folder.path(), 300);
        let (once, stop) = (Once::new(), AtomicBool::new(false));
        let changed = change(&fs::read_to_string(&inputs[1]).unwrap());
        // The first progress comes while the patients are written.
        let progress = |_| once.call_once(|| fs::write(&inputs[1], &changed).unwrap());
        let (job, out) =
            (Job { progress: &progress, ..runs::job(&stop) }, folder.path().join("out"));
        let error = release(&plan("hipaa-safe-harbor"), &key(), &inputs, &out, &job).err().unwrap();
        assert!(error.to_string().contains("changed while it was read"), "{error}");
        assert_eq!(folder.path().read_dir().unwrap().count(), inputs.len());
    }
}

#[test]
fn a_parquet_cell_above_the_record_limit_is_refused_with_its_row() {
    let folder = tempfile::tempdir().unwrap();
    let (input, stop) = (folder.path().join("notes.parquet"), AtomicBool::new(false));
    let notes: ArrayRef = Arc::new(StringArray::from(vec!["well", &"cough ".repeat(400_000)]));
    write_parquet(&input, &RecordBatch::try_from_iter([("note", notes)]).unwrap());
    let kinds =
        medveil_table::kinds(Codec::Parquet.input(File::open(input).unwrap()), &runs::job(&stop));
    let error = kinds.unwrap_err().to_string();
    assert!(error.starts_with("row 2: a record longer than"), "{error}");
}

#[test]
fn patients_whom_a_subject_list_excludes_hide_nobody() {
    let folder = tempfile::tempdir().unwrap();
    let inputs = write_extract(folder.path(), 0);
    let subject = |n: usize| if n.is_multiple_of(7) { format!("S-{n}") } else { "exclude".into() };
    let rows: String = (0..PATIENTS).map(|n| format!("P{n:06},{}\n", subject(n))).collect();
    let list = folder.path().join("subjects.csv");
    fs::write(&list, format!("identifier,subject\n{rows}")).unwrap();
    let lookup = "[[rule]]\nmatch = { column = \"patient_id\" }\naction = \"lookup\"\n\n[[rule]]";
    let text = builtin::text("gbt-37964-controlled").unwrap().replacen("[[rule]]", lookup, 1);
    let text = text.replace("suppression = 0.05", "suppression = 0.9");
    let key = key().with_roster(Roster::open(&list).unwrap());
    let (out, stop) = (folder.path().join("out"), AtomicBool::new(false));
    release(&Plan::from_toml(&text).unwrap(), &key, &inputs[..1], &out, &runs::job(&stop)).unwrap();
    let mut classes = BTreeMap::<String, usize>::new();
    for row in fs::read_to_string(out.join("patients.csv")).unwrap().lines().skip(1) {
        *classes.entry(row.split_once(',').unwrap().1.to_owned()).or_default() += 1;
    }
    assert_eq!(classes.values().sum::<usize>(), PATIENTS.div_ceil(7));
    assert!(classes.len() > 1 && classes.values().all(|size| *size >= 5), "{classes:?}");
}

pub(crate) fn write_extract(folder: &Path, visits: usize) -> [PathBuf; 2] {
    let patient = |n: usize| format!("P{n:06},{},{}-03-14\n", ["F", "M"][n % 2], 1950 + n % 41);
    let advice = "drink more water and rest ".repeat(9);
    let visit = |n: usize| {
        let (patient, code) = (n / 3 % PATIENTS, ["E11.9", "I10", "J18.9"][n % 3]);
        format!("V{n:08},P{patient:06},2023-{:02}-{:02},{code},{advice}\n", 1 + n % 12, 1 + n % 27)
    };
    [
        (
            "patients.csv",
            "patient_id,sex,birth_date",
            String::from_iter((0..PATIENTS).map(patient)),
        ),
        (
            "visits.csv",
            "visit_id,patient_id,admit_date,diagnosis_code,advice",
            (0..visits).map(visit).collect(),
        ),
    ]
    .map(|(name, header, rows)| {
        fs::write(folder.join(name), format!("{header}\n{rows}")).unwrap();
        folder.join(name)
    })
}

fn write_parquet(path: &Path, records: &RecordBatch) {
    let file = File::create(path).unwrap();
    let mut writer = ArrowWriter::try_new(file, records.schema(), None).unwrap();
    writer.write(records).unwrap();
    writer.close().unwrap();
}

fn parquet_rows(path: &Path) -> Vec<String> {
    let rows = SerializedFileReader::new(File::open(path).unwrap()).unwrap().into_iter();
    rows.map(|row| row.unwrap().to_string()).collect()
}

/// The output folder and the job of two runs.
fn runs_in_memory_and_spilled<'a>(folder: &Path, stop: &'a AtomicBool) -> [(PathBuf, Job<'a>); 2] {
    [(1, 256 << 20), (3, 256 << 10)].map(|(threads, memory)| {
        let job = Job { threads: NonZeroUsize::new(threads).unwrap(), memory, ..runs::job(stop) };
        (folder.join(memory.to_string()), job)
    })
}

fn keeping_all(shuffles: bool) -> Plan {
    let order = if shuffles { "random" } else { "source" };
    let text = format!(
        r#"
        plan = {{ name = "kept", version = 1, release-model = "controlled", order = "{order}" }}
        rule = [{{ match = {{ column = "*" }}, action = "keep" }}]
        "#
    );
    Plan::from_toml(&text).unwrap()
}

fn plan(name: &str) -> Plan {
    Plan::from_toml(builtin::text(name).unwrap()).unwrap()
}

fn key() -> MasterKey {
    MasterKey::from_bytes(runs::KEY)
}

fn release(
    plan: &Plan,
    key: &MasterKey,
    inputs: &[PathBuf],
    out: &Path,
    job: &Job<'_>,
) -> Result<Released, DatasetError> {
    let request = Request {
        inputs,
        plan,
        key,
        study: &Study::new(key, "stored", plan.head.suite, None),
        folder: None,
        earlier: &[],
        output_leaf_key: [1; 32],
        time: "",
        language: Language::En,
        settled: &BTreeMap::new(),
        trial: None,
    };
    deidentify(&request, out, false, job)
}
