//! The file of `--explain` in `clean-text` and `deid`: a line of JSON for each decision.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use medveil_deid_core::explanations::{Explained, Explanations};
use medveil_deid_core::receipt::Receipt;
use medveil_errors::{Coded, Message, message};
use medveil_notes::{Decision, Reason};
use medveil_platform::paths;
use medveil_run::{Format, SideFile, Stage, resolved};
use medveil_scratch::Spool;
use serde_json::{Value, json};

use crate::failure::Failure;

/// An explanation that is being written. Only its owner can read it, and nothing is left of it
/// unless its stage is published.
pub(super) struct Explanation {
    file: SideFile,
    /// They may quote patient data.
    lines: Spool,
    path: PathBuf,
    quotes: bool,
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
        let file = SideFile::private(path, overwrite).map_err(Failure::invalid)?;
        Ok(Explanation { file, lines: Spool::temporary(), path: whole, quotes })
    }

    /// Adds a decision about the file of this name.
    pub(super) fn add(&mut self, name: &Path, decision: &Decision<'_>) -> io::Result<()> {
        let object = object(&paths::with_slashes(name), Explained::new(decision, self.quotes));
        writeln!(self.lines, "{object}")
    }

    /// Adds the decisions of the run that made this receipt.
    pub(super) fn add_run(&mut self, run: &Explanations, receipt: &Receipt) -> Result<(), Failure> {
        let formats: BTreeMap<&str, &str> =
            receipt.files.iter().map(|file| (file.path.as_str(), file.format.as_str())).collect();
        for (place, pieces) in run.take() {
            // A run also tries its actions on texts of its own.
            let Some(format) = formats.get(&*place.file) else { continue };
            let facts = Format::described(format).map(Format::facts);
            let first_record = facts.map_or(0, |facts| facts.first_record);
            for explained in pieces {
                let mut object = object(&place.file, explained);
                if facts.is_none_or(|facts| facts.has_places) {
                    // People count records from 1.
                    object["record"] = (place.record + 1 - first_record).into();
                    object["place"] = Value::from(&*place.label);
                    object["occurrence"] = (u64::from(place.occurrence) + 1).into();
                }
                writeln!(self.lines, "{object}")
                    .map_err(|error| cannot_write(&self.path, &error))?;
            }
        }
        Ok(())
    }

    /// Makes the file appear together with the output.
    pub(super) fn add_to(self, stage: &mut Stage) -> Result<(), Failure> {
        let lines = self.lines.finish().map_err(|error| cannot_write(&self.path, &error))?;
        self.file.with(lines).and_then(|file| stage.add(file)).map_err(Failure::invalid)
    }
}

fn object(file: &str, explained: Explained) -> Value {
    let Explained { line, column, length, kind, reason, removed, text } = explained;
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
