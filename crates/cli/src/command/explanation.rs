//! The file of `medveil clean-text --explain`: a line of JSON for each decision.

use std::io::{self, BufWriter, Write as _};
use std::path::{Path, PathBuf};

use medveil_notes::{Decision, Reason};
use serde_json::json;
use tempfile::NamedTempFile;

use crate::args::CleanTextArgs;
use crate::console::Console;
use crate::failure::Failure;

/// An explanation that is being written. Only its owner can read it, and nothing is left of it
/// unless it is finished.
pub(super) struct Explanation {
    file: BufWriter<NamedTempFile>,
    path: PathBuf,
    quotes: bool,
}

impl Explanation {
    /// Begins the file, if the arguments ask for one.
    pub(super) fn begin(args: &CleanTextArgs, console: &Console) -> Result<Option<Self>, Failure> {
        let Some(path) = &args.explain else { return Ok(None) };
        let refuse = |en, zh| {
            Err(Failure::unusable(format!("`{}`: {}", path.display(), console.text(en, zh))))
        };
        let failed = |error| cannot_write(path, &error);
        let whole = resolved(path).map_err(failed)?;
        let lies_in = |other: &PathBuf| resolved(other).is_ok_and(|other| whole.starts_with(other));
        if args.inputs.iter().chain(&args.known).chain([&args.out]).any(lies_in) {
            return refuse(
                "the explanation stays with you: choose a place outside the inputs and --out",
                "说明文件仅供本院留存：请选择输入与 --out 之外的位置",
            );
        }
        if whole.is_dir() || whole.exists() && !args.overwrite {
            return refuse(
                "it exists; choose another file, or say --overwrite",
                "已存在；请另选文件，或加上 --overwrite",
            );
        }
        let file = NamedTempFile::new_in(whole.parent().unwrap_or(&whole)).map_err(failed)?;
        Ok(Some(Explanation { file: BufWriter::new(file), path: whole, quotes: args.quote }))
    }

    /// Adds a decision about the file of this name.
    pub(super) fn add(&mut self, name: &Path, decision: &Decision<'_>) -> io::Result<()> {
        let Decision { line, column, text, kind, reason } = *decision;
        let mut object = json!({
            "file": name.to_string_lossy(), "line": line, "column": column,
            "length": text.chars().count(), "removed": decision.is_removed(), "kind": kind.name(),
            "layer": reason.layer().name(), "reason": reason.name(),
        });
        if let Reason::Guess { lead } = reason {
            object["lead"] = lead.into();
        }
        if self.quotes {
            object["text"] = text.into();
        }
        writeln!(self.file, "{object}")
    }

    /// Puts the file in place.
    pub(super) fn finish(self) -> Result<(), Failure> {
        let Explanation { file, path, .. } = self;
        let file = file.into_inner().map_err(|error| cannot_write(&path, error.error()))?;
        file.persist(&path).map(drop).map_err(|error| cannot_write(&path, &error.error))
    }
}

/// A path without links, as far as it exists.
fn resolved(path: &Path) -> io::Result<PathBuf> {
    let path = std::path::absolute(path)?;
    match (path.canonicalize(), path.parent().zip(path.file_name())) {
        (Err(_), Some((parent, name))) => Ok(resolved(parent)?.join(name)),
        (whole, _) => whole,
    }
}

fn cannot_write(path: &Path, error: &io::Error) -> Failure {
    Failure::unusable(format!("cannot write `{}`: {error}", path.display()))
}
