//! What a researcher starts with: dummy tables, a script in each language, and the packages.

use medveil_dummy::DELTA;

use crate::{Files, Link, Overview, Runtime, Sandbox, Table, csv};

/// The files beside the dummy tables.
pub(crate) fn files(
    study: &Overview,
    tables: &[Table],
    sandbox: &Sandbox,
    runtimes: &[Runtime],
) -> Files {
    let readme = include_str!("kit/README.txt")
        .replace("{seconds}", &sandbox.seconds.to_string())
        .replace("{memory}", &sandbox.memory_mb.to_string())
        .replace("{disk}", &sandbox.disk_mb.to_string())
        .replace("{epsilon}", &study.epsilon_spent.to_string())
        .replace("{delta}", &format!("{:.6}", DELTA * f64::from(study.dummy_editions)))
        .replace("{threshold}", &study.threshold.to_string())
        .replace("{host}", &study.host_key)
        .replace("{study}", &study.name);
    let r = include_str!("kit/main.R.txt").replace("{tables}", &entries(tables, "  ", " ="));
    let python = include_str!("kit/main.py.txt").replace("{tables}", &entries(tables, "    ", ":"));
    Files::from([
        ("README.txt".to_owned(), readme),
        ("main.R".to_owned(), r),
        ("main.py".to_owned(), python),
        ("packages.csv".to_owned(), packages(runtimes)),
    ])
}

/// The entries of a list or dictionary of all tables. Both languages read JSON's strings.
fn entries(tables: &[Table], indent: &str, separator: &str) -> String {
    let entries = tables.iter().map(|Table { file, .. }| {
        let name = serde_json::Value::from(file.strip_suffix(".csv").unwrap_or(file));
        let path = serde_json::Value::from(format!("data/{file}"));
        format!("{indent}{name}{separator} read({path})")
    });
    entries.collect::<Vec<_>>().join(",\n")
}

/// The description of all columns, as CSV.
pub(crate) fn columns(tables: &[Table], hidden: &[Vec<Option<usize>>]) -> String {
    let mut text = "file,column,type,key,is_patient,hidden_percent,label\n".to_owned();
    for (table, hidden) in tables.iter().zip(hidden) {
        for (at, column) in table.columns.iter().enumerate() {
            let row = [
                table.file.clone(),
                column.name.clone(),
                serde_json::json!(column.values).as_str().unwrap_or_default().to_owned(),
                column.key.clone().unwrap_or_default(),
                (table.link == Link::Patient(at)).to_string(),
                hidden[at].map(|percent| percent.to_string()).unwrap_or_default(),
                column.label.clone().unwrap_or_default(),
            ];
            csv::write_row(&mut text, &row);
        }
    }
    text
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
