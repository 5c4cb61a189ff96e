//! The file of `--explain` in `clean-text` and `deid`: a line of JSON for each decision.

use std::collections::BTreeMap;
use std::io::{self, BufWriter, Write as _};
use std::path::{Path, PathBuf};

use medveil_deid_core::decisions::{Decided, Decisions};
use medveil_deid_core::receipt::Receipt;
use medveil_errors::{Coded, Message, message};
use medveil_notes::{Decision, Reason};
use medveil_platform::paths;
use medveil_platform::private::StagedFile;
use medveil_run::temporary::PrivateFolder;
use medveil_run::{Format, resolved};
use serde_json::{Value, json};

use crate::failure::Failure;

/// An explanation that is being written. Only its owner can read it, and nothing is left of it
/// unless it is finished.
pub(super) struct Explanation {
    file: BufWriter<StagedFile>,
    path: PathBuf,
    quotes: bool,
    _folder: PrivateFolder,
}

impl Explanation {
    /// Begins the file. It must lie outside of `others`, which the command reads or releases.
    pub(super) fn begin(
        path: &Path,
        others: &[&PathBuf],
        quotes: bool,
        overwrite: bool,
    ) -> Result<Self, Failure> {
        let refuse = |reason: Message| {
            Err(Failure::invalid(reason.located(format!("`{}`", path.display()))))
        };
        let failed = |error| cannot_write(path, &error);
        let whole = resolved(path).map_err(failed)?;
        let lies_in = |other: &PathBuf| resolved(other).is_ok_and(|other| whole.starts_with(other));
        if others.iter().copied().any(lies_in) {
            return refuse(message!(
                "output.overlap",
                "the explanation is confidential: choose a path outside the inputs and --out",
                "说明文件仅供本院留存：请选择输入与 --out 之外的位置"
            ));
        }
        if whole.is_dir() || whole.exists() && !overwrite {
            return refuse(message!(
                "output.exists",
                "it exists; choose another file, or use --overwrite",
                "已存在；请另选文件，或加上 --overwrite"
            ));
        }
        let folder = PrivateFolder::new_in(whole.parent().unwrap_or(&whole)).map_err(failed)?;
        let file = StagedFile::new_in(folder.path()).map_err(failed)?;
        Ok(Explanation { file: BufWriter::new(file), path: whole, quotes, _folder: folder })
    }

    /// Adds a decision about the file of this name.
    pub(super) fn add(&mut self, name: &Path, decision: &Decision<'_>) -> io::Result<()> {
        let object = object(&paths::with_slashes(name), Decided::new(decision, self.quotes));
        writeln!(self.file, "{object}")
    }

    /// Adds the decisions of the run that made this receipt.
    pub(super) fn add_run(&mut self, run: &Decisions, receipt: &Receipt) -> Result<(), Failure> {
        let formats: BTreeMap<&str, &str> =
            receipt.files.iter().map(|file| (file.path.as_str(), file.format.as_str())).collect();
        for (place, decisions) in run.take() {
            // A run also tries its actions on texts of its own.
            let Some(format) = formats.get(&*place.file) else { continue };
            let facts = Format::described(format).map(Format::facts);
            let first_record = facts.map_or(0, |facts| facts.first_record);
            for decided in decisions {
                let mut object = object(&place.file, decided);
                if facts.is_none_or(|facts| facts.has_places) {
                    // People count records from 1.
                    object["record"] = (place.record + 1 - first_record).into();
                    object["place"] = Value::from(&*place.label);
                    object["occurrence"] = (u64::from(place.occurrence) + 1).into();
                }
                writeln!(self.file, "{object}")
                    .map_err(|error| cannot_write(&self.path, &error))?;
            }
        }
        self.file.flush().map_err(|error| cannot_write(&self.path, &error))
    }

    /// Puts the file in place.
    pub(super) fn finish(self) -> Result<(), Failure> {
        let Explanation { file, path, .. } = self;
        let file = file.into_inner().map_err(|error| cannot_write(&path, error.error()))?;
        file.persist(&path).map_err(|error| cannot_write(&path, &error))
    }
}

fn object(file: &str, decided: Decided) -> Value {
    let Decided { line, column, length, kind, reason, removed, text } = decided;
    let mut object = json!({
        "file": file, "line": line, "column": column, "length": length, "removed": removed,
        "kind": kind.name(), "layer": reason.layer().name(), "reason": reason.name(),
    });
    match reason {
        Reason::Guess { lead } => object["lead"] = lead.into(),
        Reason::Meaning { percent } => object["percent"] = percent.into(),
        _ => {}
    }
    if let Some(text) = text {
        object["text"] = text.into();
    }
    object
}

fn cannot_write(path: &Path, error: &io::Error) -> Failure {
    Failure::invalid(message!(
        error,
        "cannot write `{}`: {error}",
        "无法写入 `{}`：{error}",
        path.display()
    ))
}
