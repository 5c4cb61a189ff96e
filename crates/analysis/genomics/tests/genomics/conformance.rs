//! The sums of three hospitals' VCF files against other programs on the pooled samples.
//! `reference/make.py` has written the files and run the programs.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::Path;

use medveil_genomics::{Absent, Labels, Phenotypes, Row, Variants, count};
use medveil_table::{Hints, Job};
use serde_json::{Value, json};

#[test]
fn counts_are_those_of_plink_and_figures_those_of_scipy_and_statsmodels_to_1e_9() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/reference");
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 64 << 20,
        max_record: 1 << 20,
        hints: Hints::default(),
        cancelled: &Default::default(),
        progress: &|_| (),
    };
    let variants = Variants::read(&folder.join("0.vcf")).unwrap();
    let status = Phenotypes::read(&folder.join("status.csv"), &Labels::default(), &job).unwrap();
    let mut sums = BTreeMap::new();
    for hospital in 0..3 {
        let files = [folder.join(format!("{hospital}.vcf"))];
        for (place, it) in count(&files, &variants, &status, Absent::Refused).unwrap().by_place() {
            sums.entry(place).or_insert((0, 3)).0 += u64::from(it);
        }
    }
    let expected = std::fs::read_to_string(folder.join("expected.json")).unwrap();
    let expected: Value = serde_json::from_str(&expected).unwrap();
    let (rows, expected) = (Row::all(&variants, &sums), expected["variants"].as_array().unwrap());
    assert_eq!((rows.len(), expected.len()), (24, 24));
    for (row, expected) in rows.iter().zip(expected) {
        let it = row.association.unwrap();
        assert_eq!(json!(it.alleles), expected["alleles"], "{}", row.name);
        let [lower, upper] = it.interval.unwrap();
        let found = [it.chi_square.unwrap(), it.p.unwrap(), it.odds_ratio.unwrap(), lower, upper];
        // PLINK prints four digits.
        for (by, tolerance) in [("figures", 1e-9), ("plink", 1e-3)] {
            for (found, other) in found.iter().zip(expected[by].as_array().unwrap()) {
                let other = other.as_f64().unwrap();
                assert!(
                    (found - other).abs() <= tolerance * other,
                    "{}: {found}, {other}",
                    row.name
                );
            }
        }
    }
}
