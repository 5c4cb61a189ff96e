//! The opening of the tour: de-identifies one hospital's linked tables with the user's commands,
//! and compares the release with its source.

use std::collections::HashSet;
use std::mem::take;
use std::path::{Path, PathBuf};
use std::process::Command;

use comfy_table::{Table, presets};
use csv_core::ReadFieldResult;
use medveil_commands::console::Console;
use medveil_commands::failure::Failure;

use crate::layout::{DATA_KEY, PATIENTS};

/// Makes, verifies and shows a release in a hospital's folder. Returns the path of its report.
pub fn run(hospital: &Path, console: &Console) -> Result<PathBuf, Failure> {
    let tables = TABLES.map(|table| format!("{PATIENTS}/{table}.csv")).join(" ");
    console.print(format_args!(
        "{}\n\n$ cd {}",
        console.text(
            "A synthetic hospital de-identifies five linked tables.",
            "一家虚构的医院对五张关联表去标识化。"
        ),
        hospital.display()
    ))?;
    for command in [
        format!("deid {tables} --plan {PLAN} --key {DATA_KEY} --out {RELEASE} --overwrite"),
        format!("verify {RELEASE}/receipt.json"),
    ] {
        medveil(hospital, &command, console)?;
    }
    let (source, release) = (hospital.join(PATIENTS), hospital.join(RELEASE));
    show_visit(&source, &release, console)?;
    show_analysis(&source, &release, console)?;
    Ok(release.join("report.html"))
}

/// Prints a command of this program, and runs it in `folder`.
fn medveil(folder: &Path, command: &str, console: &Console) -> Result<(), Failure> {
    console.print(format_args!("$ medveil {command}"))?;
    let status = Command::new(std::env::current_exe().map_err(Failure::unusable)?)
        .args(["--lang", console.text("en", "zh")])
        .args(command.split(' '))
        .current_dir(folder)
        .status()
        .map_err(Failure::unusable)?;
    if status.success() {
        return Ok(());
    }
    Err(Failure::Refused(console.text("the command above failed", "上述命令执行失败").to_owned()))
}

/// Prints every column of one visit before and after.
pub fn show_visit(source: &Path, release: &Path, console: &Console) -> Result<(), Failure> {
    let (before, after) = (Csv::read(source, "visits")?, Csv::read(release, "visits")?);
    // The release is shuffled, but the plan keeps results, so unique ones find the same visit.
    let (results, released_results) = (before.results()?, after.results()?);
    let (row, released_row) = results
        .iter()
        .enumerate()
        .filter(|(_, (_, hba1c))| !hba1c.is_empty())
        .filter(|(_, own)| results.iter().filter(|other| other == own).count() == 1)
        .find_map(|(row, own)| Some((row, released_results.iter().position(|other| other == own)?)))
        .ok_or_else(|| {
            Failure::unusable(
                console
                    .text("too few visits: increase --patients", "就诊记录太少：请增大 --patients"),
            )
        })?;
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header([
        console.text("One visit", "一次就诊"),
        console.text("in the hospital", "原始数据"),
        console.text("in the release", "发布数据"),
    ]);
    let mut unchanged = Vec::new();
    for name in before.header() {
        // A release lacks the columns that its request did not ask for.
        let released = after.column(name).map_or("", |cells| cells[released_row]);
        match (before.column(name)?[row], released) {
            (value, released) if value == released => unchanged.push(name),
            (value, released) => {
                let removed = console.text("(removed)", "（已删除）");
                let released = if released.is_empty() { removed } else { released };
                table.add_row([name, &shortened(value), released]);
            }
        }
    }
    console.print("")?;
    table.lines().try_for_each(|line| console.print(format_args!("  {}", line.trim_end())))?;
    let label = console.text("Unchanged: ", "未改动：");
    console.paragraph(format_args!("   {label}{}", unchanged.join(", ")), 5)
}

/// Cuts a Chinese address to the width of an identity number.
fn shortened(value: &str) -> String {
    match value.char_indices().nth(9) {
        Some((end, _)) if !value.is_ascii() => format!("{}...", &value[..end]),
        _ => value.to_owned(),
    }
}

/// Prints the result of the same analysis on the source and on the release.
fn show_analysis(source: &Path, release: &Path, console: &Console) -> Result<(), Failure> {
    let mut table = Table::new();
    table.load_style(presets::UTF8_BORDERS_ONLY).set_header([
        console.text("mean fasting glucose, mmol/L", "平均空腹血糖（mmol/L）"),
        console.text("type 2 diabetes", "2 型糖尿病患者"),
        console.text("other patients", "其他患者"),
    ]);
    for (name, folder) in [
        (console.text("source", "原始数据"), source),
        (console.text("release", "发布数据"), release),
    ] {
        let [diabetic, others] = fasting_glucose(folder)?.map(|values| {
            let mean = values.iter().sum::<f64>() / values.len() as f64;
            format!("{mean:.2} (n = {})", values.len())
        });
        table.add_row([name, &diabetic, &others]);
    }
    let title = console.text(
        "An analysis that joins diagnoses and laboratory results:",
        "关联诊断表和检验表的一项分析：",
    );
    console.print(format_args!("\n{title}\n{table}\n"))
}

/// The fasting glucose results of patients with type 2 diabetes, and those of all others.
fn fasting_glucose(folder: &Path) -> Result<[Vec<f64>; 2], Failure> {
    let (diagnoses, labs) = (Csv::read(folder, "diagnoses")?, Csv::read(folder, "labs")?);
    let diabetic: HashSet<&str> =
        std::iter::zip(diagnoses.column("patient_id")?, diagnoses.column("diagnosis_code")?)
            .filter_map(|(patient, code)| code.starts_with(TYPE_2_DIABETES).then_some(patient))
            .collect();
    let results = std::iter::zip(labs.column("loinc")?, labs.column("value")?);
    let mut groups = [Vec::new(), Vec::new()];
    for ((loinc, value), patient) in results.zip(labs.column("patient_id")?) {
        if loinc == FASTING_GLUCOSE {
            groups[usize::from(!diabetic.contains(patient))].extend(value.parse::<f64>());
        }
    }
    Ok(groups)
}

/// A small CSV file in memory. The first row is its header.
struct Csv {
    path: PathBuf,
    rows: Vec<Vec<String>>,
}

impl Csv {
    fn read(folder: &Path, table: &str) -> Result<Csv, Failure> {
        let path = folder.join(table).with_extension("csv");
        let bytes = std::fs::read(&path)
            .map_err(|error| Failure::unusable(format!("{}: {error}", path.display())))?;
        let (mut reader, mut rest) = (csv_core::Reader::new(), &bytes[..]);
        let (mut rows, mut row, mut field) = (Vec::new(), Vec::new(), Vec::new());
        let mut buffer = [0; 256];
        loop {
            let (result, read, written) = reader.read_field(rest, &mut buffer);
            rest = &rest[read..];
            field.extend_from_slice(&buffer[..written]);
            match result {
                ReadFieldResult::InputEmpty | ReadFieldResult::OutputFull => {}
                ReadFieldResult::Field { record_end } => {
                    row.push(String::from_utf8(take(&mut field)).map_err(Failure::unusable)?);
                    if record_end {
                        rows.push(take(&mut row));
                    }
                }
                ReadFieldResult::End => return Ok(Csv { path, rows }),
            }
        }
    }

    fn header(&self) -> impl Iterator<Item = &str> {
        self.rows.first().into_iter().flatten().map(String::as_str)
    }

    /// The glucose and the HbA1c of each visit.
    fn results(&self) -> Result<Vec<(&str, &str)>, Failure> {
        Ok(std::iter::zip(self.column("glucose")?, self.column("hba1c")?).collect())
    }

    fn column(&self, name: &str) -> Result<Vec<&str>, Failure> {
        self.header()
            .position(|column| column == name)
            .and_then(|at| {
                self.rows[1..].iter().map(|row| row.get(at).map(String::as_str)).collect()
            })
            .ok_or_else(|| {
                Failure::unusable(format!("{}: no column `{name}`", self.path.display()))
            })
    }
}

const TABLES: [&str; 5] = ["patients", "visits", "diagnoses", "labs", "medications"];
const PLAN: &str = "research-cohort";

/// The folder of the release, in the hospital's folder.
const RELEASE: &str = "tour-release";

/// The ICD-10 category.
const TYPE_2_DIABETES: &str = "E11";

/// The LOINC code.
const FASTING_GLUCOSE: &str = "14771-0";
