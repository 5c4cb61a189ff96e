//! `medveil quickstart`.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use clap::Args;
use medveil_errors::Coded as _;
use medveil_report::Statement;

use super::sample_visit::show_columns;
use crate::console::{Console, Verbosity};
use crate::failure::Failure;
use crate::program::Program;

/// `medveil quickstart`.
#[derive(Args, Debug)]
pub struct QuickstartArgs {
    /// A new folder for the data, key, release and report [default: medveil-quickstart, numbered if
    /// it exists]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

/// A study of diabetes, which needs something of each table.
const NEEDS: &str = r#"# Only these variables leave, with the keys that join them.
calendar = "interval"

[variables]
"visits.age" = "default"
sex = "default"
admit_date = "default"
discharge_date = "default"
onset_date = "default"
recorded_date = "default"
diagnosis = "default"
diagnosis_code = "default"
glucose = "default"
hba1c = "default"
"labs.value[Creatinine]" = "default"
"labs.unit" = "default"
"labs.collected_date" = "default"
"medications.*" = "default"
"#;

/// The columns of the visit that is shown.
const SHOWN: [&str; 6] = ["patient_id", "name", "sex", "age", "admit_date", "diagnosis"];

/// Shows and runs each step in a new folder, which becomes the working directory.
pub fn run<P: Program>(args: &QuickstartArgs, console: &Console) -> Result<(), Failure> {
    let folder = args.out.clone().unwrap_or_else(unused_folder);
    enter_new(&folder).map_err(|error| Failure::invalid(error.located(folder.display())))?;
    console.note(format_args!("$ cd {}", folder.display()));
    let needs = NEEDS.replace("Creatinine", console.text("Creatinine", "肌酐"));
    fs::write("needs.toml", needs).map_err(Failure::invalid)?;
    let language = console.text(" --english", "");
    for step in [
        &format!("synth --patients 200 --seed 1 --formats csv --out extract{language}"),
        "key new --out hospital.key",
        "review extract --schema dictionary.toml --by quickstart \
         --set diagnoses.note=remove --confirm all",
        "deid extract --schema dictionary.toml --needs needs.toml --key hospital.key",
        "verify release/receipt.json --raw extract --key hospital.key",
    ] {
        let line = format!("{} {step}", P::command().get_name());
        console.note(format_args!("$ {line}"));
        let voice = match step.split(' ').next() {
            Some("verify") => console.limited_to(Verbosity::Results),
            _ => console.limited_to(Verbosity::Silent),
        };
        P::try_parse_from(line.split(' ')).map_err(Failure::unusable)?.run(&voice)?;
    }
    show_columns(
        Path::new("extract"),
        Path::new("release"),
        |name| SHOWN.contains(&name),
        console,
    )?;
    console.print(console.text(
        "   An age is the middle of a band. A patient's dates all move equally far.",
        "   年龄取所在区间的中点。同一患者的所有日期平移相同的天数。",
    ))?;
    print_verdict(console)?;
    console.print(format_args!(
        "{}{}",
        console.text("Open the report in a browser: ", "请用浏览器打开报告："),
        folder.join("release.steward.html").display()
    ))
}

fn print_verdict(console: &Console) -> Result<(), Failure> {
    let report = fs::read("release/report.json").map_err(Failure::invalid)?;
    let Statement { conclusion, .. } =
        serde_json::from_slice(&report).map_err(Failure::unusable)?;
    let sentences = [conclusion.headline()].into_iter().chain(conclusion.risks());
    let sentences = Vec::from_iter(sentences.map(|it| it.into_language(console.language())));
    console.print("")?;
    console.paragraph(sentences.join(console.text(" ", "")), 0)
}

fn unused_folder() -> PathBuf {
    const NAME: &str = "medveil-quickstart";
    let (mut folder, mut number) = (PathBuf::from(NAME), 1);
    while folder.exists() {
        number += 1;
        folder = format!("{NAME}-{number}").into();
    }
    folder
}

fn enter_new(folder: &Path) -> io::Result<()> {
    folder.parent().map(fs::create_dir_all).transpose()?;
    fs::create_dir(folder)?;
    env::set_current_dir(folder)
}
