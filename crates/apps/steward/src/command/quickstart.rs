//! `medveil quickstart`.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use clap::Args;
use medveil_errors::Coded as _;

use crate::console::Console;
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

/// The commands of a first release, as a user would type them.
const STEPS: [&str; 5] = [
    "synth --patients 200 --seed 1 --formats csv --out extract",
    "key new --out hospital.key",
    "review extract --plan research-cohort --schema dictionary.toml --by quickstart \
     --set diagnoses.note=remove --confirm all",
    "deid extract --plan research-cohort --schema dictionary.toml --require-confirmed \
     --key hospital.key --out release",
    "verify release/receipt.json --raw extract --key hospital.key",
];

/// Shows and runs each step in a new folder, which becomes the working directory.
pub fn run<P: Program>(args: &QuickstartArgs, console: &Console) -> Result<(), Failure> {
    let folder = args.out.clone().unwrap_or_else(unused_folder);
    enter_new(&folder).map_err(|error| Failure::invalid(error.located(folder.display())))?;
    console.note(format_args!("$ cd {}", folder.display()));
    let program = P::command();
    for step in STEPS {
        let line = format!("{} {step}", program.get_name());
        console.note(format_args!("\n$ {line}"));
        P::try_parse_from(line.split(' ')).map_err(Failure::unusable)?.run(console)?;
    }
    console.print(format_args!(
        "\n{}{}",
        console.text("Open the report in a browser: ", "请用浏览器打开报告："),
        folder.join("release.steward.html").display()
    ))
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
