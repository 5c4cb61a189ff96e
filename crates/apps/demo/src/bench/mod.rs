//! `medveil bench`: measures the figures of docs/benchmarks.md on the user's own machine.
//!
//! The measured command runs in its own process, which reports its CPU time and memory. The
//! generation of the data is not measured.

pub mod args;
mod burnt_in;
#[cfg(feature = "node")]
mod jobs;
#[cfg(feature = "node")]
mod ledger;
#[cfg(feature = "node")]
mod linkage;
#[cfg(feature = "node")]
mod network;
mod own_process;
mod privacy;
#[cfg(feature = "node")]
mod proof;
#[cfg(feature = "node")]
pub(crate) mod release;
#[cfg(feature = "node")]
mod settlement;
#[cfg(feature = "node")]
mod syndromes;
mod text;
#[cfg(feature = "node")]
mod vault;
#[cfg(feature = "node")]
mod vitals;

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;
use std::process::Stdio;

use medveil_commands::args::BenchName;
use medveil_steward::command::cores;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use self::args::BenchArgs;
use self::burnt_in::Detection;
use self::own_process::run_itself;

/// The plan redacts two columns, pseudonymises two, shifts two dates, generalises three columns,
/// adds noise to one, and keeps the rest.
const CSV_PLAN: &str = include_str!("visits.toml");
const SEED: u64 = 1;
/// Columns of the visits that an attacker may know, and columns that are dropped.
const QUASI_IDENTIFIERS: &str =
    "sex,birth_date,postcode,district_code,department,admit_date,discharge_date";
const IDENTIFIERS: &str = "visit_id,patient_id,name,resident_id,phone,address,insurance_no";

/// Runs one benchmark.
pub fn run(args: &BenchArgs, console: &Console) -> Result<(), Failure> {
    #[cfg(feature = "node")]
    if let Some(network) = &args.network {
        return network.run(console);
    }
    let name = args.name.expect("the command line has a name or a network");
    match (args.recall, name) {
        (true, BenchName::Scan) => return recall(args, console),
        (true, _) => return Err(Failure::unusable("`--recall` goes with `scan`")),
        _ => {}
    }
    if !args.plan.is_empty() && !matches!(name, BenchName::Privacy | BenchName::Utility) {
        return Err(Failure::unusable("`--plan` goes with `privacy` or `utility`"));
    }
    if args.corpus.is_some() && name != BenchName::Text {
        return Err(Failure::unusable("`--corpus` goes with `text`"));
    }
    let folder = match &args.dir {
        Some(dir) => tempfile::tempdir_in(dir),
        None => tempfile::tempdir(),
    }
    .map_err(Failure::unusable)?;
    let folder = folder.path();
    let path = |name: &str| folder.join(name).display().to_string();
    let size = args.size as u64;
    let threads = args.threads.unwrap_or_else(cores).to_string();
    if generates(name) {
        console.note(console.text("generating data ...", "正在生成数据……"));
    }
    let arguments: Vec<String> = match name {
        BenchName::Synth => {
            ["synth", "--patients", "50000", "--seed", "1", "--json", "--out", &path("hospital")]
                .map(str::to_owned)
                .to_vec()
        }
        BenchName::Csv | BenchName::Scan => {
            generate(&folder.join("visits.csv"), |file| {
                medveil_synth::csv::visits_sized(SEED, size, file)
            })?;
            if name == BenchName::Scan {
                ["scan", &path("visits.csv"), "--json", "--threads", &threads]
                    .map(str::to_owned)
                    .to_vec()
            } else {
                std::fs::write(folder.join("plan.toml"), CSV_PLAN).map_err(Failure::unusable)?;
                deid(&path("visits.csv"), &path("plan.toml"), folder, &threads)?
            }
        }
        BenchName::Fhir => {
            generate(&folder.join("fhir.ndjson"), |file| {
                medveil_synth::fhir::ndjson_sized(SEED, size, file)
            })?;
            deid(&path("fhir.ndjson"), "hipaa-safe-harbor", folder, &threads)?
        }
        BenchName::Hl7 => {
            generate(&folder.join("messages.hl7"), |file| {
                medveil_synth::hl7v2::messages_sized(SEED, size, file)
            })?;
            deid(&path("messages.hl7"), "hipaa-safe-harbor", folder, &threads)?
        }
        BenchName::Dicom => {
            // Each patient has two slices of half a megabyte.
            let patients = (size >> 20).max(1);
            let modality = medveil_synth::dicom::Modality::Tomography;
            medveil_synth::dicom::write_all(folder, patients, SEED, modality, &mut |_| ())
                .map_err(Failure::unusable)?;
            deid(&path("dicom"), "hipaa-safe-harbor", folder, &threads)?
        }
        #[cfg(feature = "node")]
        BenchName::Syndromes => return syndromes::run(args, folder, console),
        #[cfg(feature = "node")]
        BenchName::Jobs => return jobs::run(args, folder, console),
        BenchName::Privacy => return privacy::run(args, console),
        BenchName::Utility => return privacy::utility::run(args, console),
        BenchName::Text => return text::run(args, console),
        BenchName::Anonymize => {
            generate(&folder.join("visits.csv"), |file| {
                medveil_synth::csv::visits_sized(SEED, size, file)
            })?;
            let (table, hierarchies) = (path("visits.csv"), path("hierarchies"));
            let draft = [
                "--write-hierarchies",
                &hierarchies,
                "--quasi-identifiers",
                QUASI_IDENTIFIERS,
                "--json",
            ];
            run_itself(&[&["scan", &table][..], &draft].concat(), Stdio::null())?;
            let columns =
                ["--quasi-identifiers", QUASI_IDENTIFIERS, "--drop", IDENTIFIERS, "--keep", "age"];
            let models = ["--model", "k=5", "--suppression", "0.02", "--hierarchies", &hierarchies];
            let carried_out = ["--out", &path("out.csv"), "--json", "--threads", &threads];
            [&["anonymize", &table][..], &columns, &models, &carried_out]
                .concat()
                .into_iter()
                .map(str::to_owned)
                .collect()
        }
    };
    console.note(console.text("measuring ...", "正在测量……"));
    let result = run_itself(&arguments, Stdio::inherit())?;
    let bytes = match name {
        BenchName::Dicom => Some(size),
        _ => input_bytes(name, folder),
    };
    let detection = (name == BenchName::Dicom).then(|| Detection::measure(folder, size, &threads));
    report(args, name, &result, bytes, detection.transpose()?, console)
}

/// Whether a benchmark first makes its data.
fn generates(name: BenchName) -> bool {
    match name {
        BenchName::Text => false,
        #[cfg(feature = "node")]
        BenchName::Syndromes => false,
        _ => true,
    }
}

/// Measures how well columns are recognised.
fn recall(args: &BenchArgs, console: &Console) -> Result<(), Failure> {
    let schemas = medveil_deid_core::detect::recall::recall();
    if args.json {
        return console.json(&json!({ "benchmark": "scan --recall", "schemas": schemas }));
    }
    let percent = |part: u64, all: u64| format!("{:.1} %", 100.0 * part as f64 / all.max(1) as f64);
    for schema in &schemas {
        console.print(format!(
            "{}\n  {} {}/{} ({}), {} {}/{} ({}), {} {}/{} ({})",
            schema.schema,
            console.text("identifying columns found", "识别出的标识列"),
            schema.found,
            schema.identifying,
            percent(schema.found, schema.identifying),
            console.text("describing ones", "描述个人的列"),
            schema.described,
            schema.describing,
            percent(schema.described, schema.describing),
            console.text("harmless ones taken for identifiers", "误判为标识的无害列"),
            schema.mistaken,
            schema.harmless,
            percent(schema.mistaken, schema.harmless),
        ))?;
        for (column, kind) in &schema.wrong {
            let kind = kind.map_or("-", medveil_deid_core::kind::Kind::name);
            console.print(format!("    {column}: {kind}"))?;
        }
    }
    Ok(())
}

fn deid(input: &str, plan: &str, folder: &Path, threads: &str) -> Result<Vec<String>, Failure> {
    let key = folder.join("bench.key");
    medveil_steward::command::write_new(
        &key,
        medveil_deid_core::study::MasterKey::from_bytes([1; 32]).to_text().as_bytes(),
        false,
        true,
    )?;
    let (key, out) = (key.display().to_string(), folder.join("out").display().to_string());
    let arguments = [
        "deid",
        input,
        "--plan",
        plan,
        "--key",
        &key,
        "--out",
        &out,
        "--json",
        "--threads",
        threads,
    ];
    Ok(arguments.map(str::to_owned).to_vec())
}

fn generate(
    path: &Path,
    write: impl FnOnce(&mut BufWriter<File>) -> std::io::Result<u64>,
) -> Result<(), Failure> {
    let mut file =
        BufWriter::with_capacity(1 << 20, File::create(path).map_err(Failure::unusable)?);
    write(&mut file).map_err(Failure::unusable)?;
    file.flush().map_err(Failure::unusable)
}

fn input_bytes(name: BenchName, folder: &Path) -> Option<u64> {
    let name = match name {
        BenchName::Csv | BenchName::Scan | BenchName::Anonymize => "visits.csv",
        BenchName::Fhir => "fhir.ndjson",
        BenchName::Hl7 => "messages.hl7",
        _ => return None,
    };
    std::fs::metadata(folder.join(name)).ok().map(|metadata| metadata.len())
}

fn report(
    args: &BenchArgs,
    benchmark: BenchName,
    result: &Value,
    bytes: Option<u64>,
    detection: Option<Detection>,
    console: &Console,
) -> Result<(), Failure> {
    let resources = &result["resources"];
    let wall = resources["wall_seconds"].as_f64().unwrap_or(0.0);
    let cpu = resources["cpu_seconds"].as_f64();
    let peak = resources["peak_memory_bytes"].as_u64();
    let megabytes = bytes.map(|bytes| bytes as f64 / 1e6);
    let rate = megabytes.zip(cpu).map(|(mb, cpu)| mb / cpu);
    let name = format!("{benchmark:?}").to_lowercase();
    if args.json {
        return console.json(&json!({
            "benchmark": name, "bytes": bytes, "wall_seconds": wall, "cpu_seconds": cpu,
            "mb_per_cpu_second": rate, "wall_per_cpu": cpu.map(|cpu| wall / cpu),
            "peak_memory_bytes": peak,
            "rows": result["rows"], "lattice_size": result["lattice_size"],
            "nodes_checked": result["nodes_checked"], "burnt_in_text": detection,
        }));
    }
    let mut line = name;
    if let Some(mb) = megabytes {
        line += &format!("  {mb:.0} MB");
    }
    line += &format!("  wall {wall:.2} s");
    if let Some(cpu) = cpu {
        line += &format!("  cpu {cpu:.2} s  wall/cpu {:.2}", wall / cpu);
    }
    if let Some(rate) = rate {
        line += &format!("  {rate:.0} MB/cpu-s");
    }
    if benchmark == BenchName::Synth {
        line += &format!("  {:.0} patients/min", 50_000.0 / wall * 60.0);
    }
    if let (Some(checked), Some(nodes)) =
        (result["nodes_checked"].as_u64(), result["lattice_size"].as_u64())
    {
        line += &format!("  {} records, {checked} of {nodes} nodes checked", result["rows"]);
    }
    if let Some(peak) = peak {
        line += &format!("  peak {:.0} MB", peak as f64 / 1e6);
    }
    line.extend(detection.map(|detection| detection.lines(console)));
    console.print(line)
}
