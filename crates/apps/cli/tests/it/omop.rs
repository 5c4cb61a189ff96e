//! `medveil omop`: three hospitals in three shapes become one data set. The second tutorial covers
//! the same under a contract, with linkage.

use std::collections::BTreeSet;

use parquet::file::reader::{FileReader as _, SerializedFileReader};

use crate::{Home, Said};

const HOSPITALS: [&str; 3] = ["north", "south", "east"];
const SOUTH: &str = r#"
version = 1
based-on = "fhir"
codes.measurement = { "LOINC:1558-6" = "LOINC:14771-0" }
units."LOINC:14771-0" = { unit = "mmol/L", convert = { "mg/dL" = 0.05555556 } }
"#;
const GLUCOSE: &str = r#"
kind = "table"
title = "Glucose"
from = "measurement"
where = [{ column = "measurement_source_value", is = "14771-0" }]
measure = [{ column = "value_as_number" }]
"#;

impl Home {
    /// A split population in `data`, with a mapping for each hospital. North's codes are proposed,
    /// and not yet approved.
    fn with_three_shapes() -> Home {
        let home = Home::new();
        home.line("synth --split --patients 300 --seed 3 --out data");
        home.line("omop draft data/north --out north.toml");
        let added = home.line("omop propose data/north --mapping north.toml --out codes").stdout;
        home.write("north.toml", home.text("north.toml") + &added);
        home.write("south.toml", SOUTH);
        home.write("east.toml", "version = 1\nbased-on = \"omop\"\n");
        home
    }

    fn line(&self, line: &str) -> Said {
        self.ok(&Vec::from_iter(line.split_whitespace()))
    }

    fn refused(&self, line: &str) -> String {
        let said = self.run(&Vec::from_iter(line.split_whitespace()));
        assert_ne!(said.code, Some(0), "{line}");
        said.all()
    }

    fn approve_codes(&self) {
        let path = "codes/measurement.csv";
        self.write(path, self.text(path).replace("UNCHECKED", "APPROVED"));
    }

    fn map_all(&self) {
        for name in HOSPITALS {
            self.line(&format!(
                "omop map data/{name} --mapping {name}.toml --out {name} --overwrite"
            ));
        }
    }

    /// Releases each hospital into `study`, as a fetch would lay them out.
    fn release_all(&self) {
        self.approve_codes();
        self.map_all();
        for name in HOSPITALS {
            std::fs::create_dir_all(self.path(&format!("study/{name}"))).unwrap();
            self.line(&format!(
                "deid {name} --plan research-cohort --key k.key --study {name} \
                 --out study/{name}/omop"
            ));
        }
    }
}

fn sorted_numbers(cells: impl IntoIterator<Item = String>) -> Vec<f64> {
    let mut numbers = Vec::from_iter(cells.into_iter().filter_map(|cell| cell.parse().ok()));
    numbers.sort_by(f64::total_cmp);
    numbers
}

#[test]
fn pooled_releases_have_every_result_in_one_unit_and_no_identity() {
    let home = Home::with_three_shapes();
    home.release_all();
    let said = home.line("omop pool study --out pooled").all();
    assert!(said.contains("a patient of two sites counts twice"), "{said}");

    let column = |name: &str| home.column("pooled/measurement.csv", name);
    let results = column("measurement_source_value").into_iter().zip(column("value_as_number"));
    let glucose = results.filter(|(code, _)| code == "14771-0").map(|(_, value)| value);
    let expected = sorted_numbers(home.column("data/whole.csv", "glucose"));
    assert!(expected.len() > 300);
    assert_eq!(sorted_numbers(glucose), expected);
    assert_eq!(
        BTreeSet::from_iter(column("unit_source_value")),
        ["%", "mmol/L"].map(From::from).into()
    );
    assert_eq!(
        home.column("pooled/care_site.csv", "care_site_name"),
        ["site-1", "site-2", "site-3"]
    );

    let released = home.text("study/north/omop/person.csv") + &home.text("pooled/person.csv");
    for name in ["患者编号", "姓名", "身份证号", "出生日期"] {
        let values = home.column("data/north/患者.csv", name);
        assert!(!values.iter().any(|value| released.contains(value)), "{name}");
    }

    home.line("omop pool study --parquet --out columnar");
    let file = std::fs::File::open(home.path("columnar/measurement.parquet")).unwrap();
    let rows = SerializedFileReader::new(file).unwrap().metadata().file_metadata().num_rows();
    assert_eq!(rows as usize, column("person_id").len());
}

#[test]
fn an_incomplete_study_never_passes_for_the_whole() {
    let home = Home::with_three_shapes();
    home.release_all();
    home.write("study/missing.lst", "east/omop\n");
    assert!(home.refused("omop pool study --out pooled").contains("not delivered: east/omop"));
    home.line("omop pool study --partial --out pooled");
    assert!(home.text("pooled/about/summary.txt").contains("not delivered: east/omop"));
    assert_eq!(home.column("pooled/care_site.csv", "care_site_id").len(), 2);

    let path = "study/south/omop/measurement.csv";
    home.write(path, String::from_iter(home.text(path).split_inclusive('\n').take(20)));
    assert!(home.refused("omop pool study --partial --out short").contains("has 19 rows"));
}

#[test]
fn a_hospital_is_named_until_its_codes_are_approved() {
    let home = Home::with_three_shapes();
    home.write("glucose.toml", GLUCOSE);
    home.map_all();
    let ask = "job joint glucose.toml north south east --rules cms --history history --key k.key \
               --out answer";
    let said = home.refused(ask);
    assert!(said.contains("north") && !said.contains("south"), "{said}");

    home.approve_codes();
    home.map_all();
    assert!(home.line(ask).all().contains("north: measurement (LOINC): 0 % unmapped"));
    assert!(home.text("answer/coverage.json").contains("\"unmapped-percent\": 0"));
}

#[test]
fn a_draft_and_its_proposed_codes_appear_together_or_not_at_all() {
    let home = Home::new();
    home.line("synth --split --patients 60 --seed 3 --out data");

    // The draft cannot lie in the folder of the codes, so neither is written.
    std::fs::create_dir(home.path("taken")).unwrap();
    home.refused("omop draft data/north --out taken/north.toml --codes taken");
    assert_eq!(home.path("taken").read_dir().unwrap().count(), 0);

    home.line("omop draft data/north --out north.toml --codes codes");
    assert!(home.text("north.toml").contains("[code-maps]"));
    assert!(home.path("codes/measurement.csv").exists());
}
