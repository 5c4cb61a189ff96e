//! The part of `medveil bench dicom` that measures the detection of burnt-in text.

use std::path::Path;
use std::process::Stdio;

use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_synth::dicom::phantom;
use serde::Serialize;

use super::own_process::run_itself;

/// The result for the same phantoms with and without a name.
#[derive(Serialize)]
pub(super) struct Detection {
    images: u32,
    names_caught: u64,
    clean_flagged: u64,
}

impl Detection {
    /// De-identifies phantoms of about `size` bytes, and counts those that are withheld.
    pub(super) fn measure(folder: &Path, size: u64, threads: &str) -> Result<Detection, Failure> {
        let images = (size >> 18).clamp(24, 600) as u32;
        let withheld = |has_name: bool| {
            let folder = tempfile::tempdir_in(folder).map_err(Failure::unusable)?;
            let input = folder.path().join("phantoms");
            std::fs::create_dir(&input).map_err(Failure::unusable)?;
            for number in 0..images {
                std::fs::write(input.join(format!("{number}.dcm")), phantom(number, has_name))
                    .map_err(Failure::unusable)?;
            }
            // A run fails if it withholds every image. This one is known to pass.
            std::fs::write(input.join("clean.dcm"), phantom(0, false))
                .map_err(Failure::unusable)?;
            let input = input.display().to_string();
            let arguments = super::deid(&input, "dicom-basic", folder.path(), threads)?;
            let dropped = run_itself(&arguments, Stdio::inherit())?["files"][0]["dropped"].take();
            serde_json::from_value(dropped).map_err(Failure::unusable)
        };
        Ok(Detection { images, names_caught: withheld(true)?, clean_flagged: withheld(false)? })
    }

    pub(super) fn lines(&self, console: &Console) -> String {
        let line = |en, zh, count: u64| {
            let percent = 100.0 * count as f64 / f64::from(self.images);
            format!("\n  {}{count}/{} ({percent:.1} %)", console.text(en, zh), self.images)
        };
        line("burnt-in names caught: ", "检出的烧录姓名：", self.names_caught)
            + &line("clean images withheld or covered: ", "误判的无文字图像：", self.clean_flagged)
    }
}
