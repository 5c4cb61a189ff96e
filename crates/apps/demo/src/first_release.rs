//! The opening of the tour: de-identifies one hospital's linked tables with the user's commands,
//! and compares the release with its source.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use comfy_table::{Table, presets};
use medveil_steward::command::sample_visit::{Csv, show_visit};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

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

const TABLES: [&str; 5] = ["patients", "visits", "diagnoses", "labs", "medications"];
const PLAN: &str = "research-cohort";

/// The folder of the release, in the hospital's folder.
const RELEASE: &str = "tour-release";

/// The ICD-10 category.
const TYPE_2_DIABETES: &str = "E11";

/// The LOINC code.
const FASTING_GLUCOSE: &str = "14771-0";
