//! What a researcher starts with: dummy tables, a script in each language, and the packages.

use medveil_dummy::{DELTA, Invented};
use serde::Serialize;

use crate::{Files, Link, Overview, Runtime, Sandbox, Table, csv};

/// How the dummy tables differ from the real ones, by table and column.
pub(crate) struct Differences<'a> {
    pub(crate) hidden_percentages: &'a [Vec<Option<usize>>],
    pub(crate) inventions: &'a [Vec<Option<Invented>>],
}

/// The files beside the dummy tables.
pub(crate) fn files(study: &Overview, sandbox: &Sandbox, runtimes: &[Runtime]) -> Files {
    let readme = include_str!("kit/README.txt")
        .replace("{seconds}", &sandbox.seconds.to_string())
        .replace("{memory}", &sandbox.memory_mb.to_string())
        .replace("{disk}", &sandbox.disk_mb.to_string())
        .replace("{epsilon}", &study.epsilon_spent.to_string())
        .replace("{delta}", &format!("{:.6}", DELTA * f64::from(study.dummy_editions)))
        .replace("{threshold}", &study.threshold.to_string())
        .replace("{host}", &study.host_key)
        .replace("{study}", &study.name);
    Files::from([
        ("README.txt".to_owned(), readme),
        ("main.R".to_owned(), include_str!("kit/main.R.txt").to_owned()),
        ("main.py".to_owned(), include_str!("kit/main.py.txt").to_owned()),
        ("packages.csv".to_owned(), packages(runtimes)),
    ])
}

/// The files that a script finds beside itself, in the kit and at the host.
pub(crate) fn library(tables: &[Table], differences: &Differences<'_>) -> Files {
    Files::from([
        ("hosted.R".to_owned(), include_str!("kit/hosted.R").to_owned()),
        ("hosted.py".to_owned(), include_str!("kit/hosted.py").to_owned()),
        ("columns.csv".to_owned(), columns(tables, differences)),
    ])
}

/// The description of all columns, from which the library takes their formats.
fn columns(tables: &[Table], differences: &Differences<'_>) -> String {
    let mut text =
        "file,column,type,key,is_patient,hidden_percent,label,format,time_zone,invented\n"
            .to_owned();
    for (number, table) in tables.iter().enumerate() {
        for (at, column) in table.columns.iter().enumerate() {
            let hidden = differences.hidden_percentages.get(number).and_then(|all| all[at]);
            let row = [
                table.file.clone(),
                column.name.clone(),
                word(column.values),
                column.key.clone().unwrap_or_default(),
                (table.link == Link::Patient(at)).to_string(),
                hidden.map(|percent| percent.to_string()).unwrap_or_default(),
                column.label.clone().unwrap_or_default(),
                word(column.format),
                table.time_zone.clone().unwrap_or_default(),
                word(differences.inventions.get(number).and_then(|all| all[at])),
            ];
            csv::write_row(&mut text, &row);
        }
    }
    text
}

fn word(variant: impl Serialize) -> String {
    serde_json::json!(variant).as_str().unwrap_or_default().to_owned()
}

fn packages(runtimes: &[Runtime]) -> String {
    let mut text = "runtime,package,version\n".to_owned();
    for runtime in runtimes {
        csv::write_row(&mut text, &[runtime.version.clone(), String::new(), String::new()]);
        for (package, version) in &runtime.packages {
            csv::write_row(&mut text, &[runtime.version.clone(), package.clone(), version.clone()]);
        }
    }
    text
}
