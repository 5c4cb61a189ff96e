//! SAS transport, SPSS and Stata files, as `tests/statistical/make.py` writes them.

use std::path::{Path, PathBuf};

use medveil_run::{Discovery, open_content};

fn files() -> [PathBuf; 4] {
    let labs = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/statistical/labs");
    ["xpt", "dta", "sav", "zsav"].map(|extension| labs.with_extension(extension))
}

#[test]
fn each_package_gives_the_same_table_with_dates_and_labels() {
    let expected = format!(
        "usubjid,born,drawn,glucose,visits,remark\n\
         S-001,1951-03-04,2024-01-31 08:30:00,5.1,3,\"空腹, \"\"late\"\"\"\n\
         S-002,,2024-02-29 00:00:00,,-120,{}\n",
        "0123456789".repeat(210)
    );
    for path in files() {
        let source =
            Discovery::new(std::slice::from_ref(&path)).unwrap().report_skipped().remove(0);
        assert_eq!(
            std::io::read_to_string(source.content().unwrap()).unwrap(),
            expected,
            "{path:?}"
        );
        assert_eq!(source.name, "labs.csv");
        assert_eq!((source.labels().len(), source.labels()["glucose"].as_str()), (2, "血糖"));
    }
}

#[test]
fn a_file_that_ends_within_its_records_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    for path in files() {
        let (bytes, cut) = (std::fs::read(&path).unwrap(), folder.path().join("cut"));
        std::fs::write(&cut, &bytes[..bytes.len() - 160]).unwrap();
        let error = open_content(&cut).map(|_| path).unwrap_err().to_string();
        assert!(error.ends_with("damaged or truncated"), "{error}");
    }
}
