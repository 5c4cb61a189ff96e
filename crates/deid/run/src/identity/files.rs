//! Keeps the roster and the crosswalk out of the release, and stages the crosswalk.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use medveil_deid_core::identity::Crosswalk;
use medveil_errors::{io_error, message};
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::side_file::{SideFile, resolved};
use medveil_intake::stage::Stage;
use medveil_intake::stage_error::StageError;
use medveil_intake::temporary;

/// A crosswalk's file, which only its owner can read. Nothing is left of it unless its stage
/// is published.
pub(crate) struct CrosswalkFile<'a> {
    crosswalk: &'a Crosswalk,
    file: SideFile,
}

/// Checks the places of both tables before the run.
pub(crate) fn prepare<'a>(
    request: &Request<'a>,
    out: &Path,
    overwrite: bool,
) -> Result<Option<CrosswalkFile<'a>>, DatasetError> {
    let folders = request.inputs.iter().chain(request.earlier).map(PathBuf::as_path);
    let mut others: Vec<&Path> = folders.chain([out]).collect();
    if let Some(roster) = request.study.roster() {
        outside(roster.path(), &others).map_err(failed(roster.path()))?;
        // `verify --raw` needs the roster as it was.
        others.push(roster.path());
    }
    let Some(crosswalk) = request.study.crosswalk() else { return Ok(None) };
    let Some(given) = crosswalk.path() else { return Ok(None) };
    let path = outside(given, &others).map_err(failed(given))?;

    // The crosswalk of a killed run must not stop this one.
    path.parent().into_iter().for_each(temporary::remove_stale);
    let replaces = overwrite && is_crosswalk(&path);
    if path.exists() && !replaces {
        return Err(failed(given)(io_error(message!(
            "output.exists",
            "exists; choose another name, or use --overwrite if it is an earlier crosswalk",
            "已存在；请另选名称，若为此前导出的对照表，也可加 --overwrite"
        ))));
    }
    Ok(Some(CrosswalkFile { crosswalk, file: SideFile::private(given, replaces)? }))
}

impl CrosswalkFile<'_> {
    pub(crate) fn add_to(self, stage: &mut Stage) -> Result<(), StageError> {
        stage.add(self.file.with_bytes(self.crosswalk.take())?)
    }
}

fn outside(path: &Path, others: &[&Path]) -> io::Result<PathBuf> {
    let path = resolved(path)?;
    if others.iter().any(|other| resolved(other).is_ok_and(|other| path.starts_with(other))) {
        return Err(io_error(message!(
            "output.overlap",
            "this table identifies patients; it needs a file of its own, outside the inputs and \
             releases",
            "此表可识别患者，须为单独的文件，且位于输入和发布包之外"
        )));
    }
    Ok(path)
}

fn is_crosswalk(path: &Path) -> bool {
    let mut head = [0; Crosswalk::HEADER.len()];
    path.is_file()
        && File::open(path).and_then(|mut file| file.read_exact(&mut head)).is_ok()
        && head == Crosswalk::HEADER.as_bytes()
}

fn failed(path: &Path) -> impl Fn(io::Error) -> DatasetError {
    move |error| DatasetError::File { file: path.display().to_string(), error }
}
