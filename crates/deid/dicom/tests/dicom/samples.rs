//! Tests with the sample files of pydicom: each is released, or refused with a reason.

use std::path::{Path, PathBuf};

use medveil_deid_core::plan::builtin;
use medveil_dicom::Outcome;

use crate::common::{plan, run};
use crate::test_data;

fn files(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(folder) else { return Vec::new() };
    let paths = entries.map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

#[test]
#[ignore = "needs test data"]
fn every_sample_is_released_and_read_again_or_refused_with_a_reason() {
    let folder = test_data::path("dicom");
    let all = files(&folder);
    assert!(!all.is_empty());
    let (mut released, mut refused) = (0, Vec::new());
    for plan in [plan(""), builtin::find("hipaa-safe-harbor").unwrap().plan()] {
        for path in &all {
            let name = path.file_name().unwrap().to_string_lossy();
            match run(&plan, &std::fs::read(path).unwrap()) {
                Ok(Outcome::Released(image)) => {
                    let again = run(&plan, &image.parts().concat());
                    assert!(matches!(again, Ok(Outcome::Released(_))), "{name}: {again:?}");
                    released += 1;
                }
                Ok(other) => refused.push(format!("{name}: {other:?}")),
                Err(error) => refused.push(format!("{name}: {error}")),
            }
        }
    }
    eprintln!("{}", refused.join("\n"));
    assert!(released > all.len(), "{released} of {} released", all.len() * 2);
}
