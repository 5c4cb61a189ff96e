//! The folders for a run's output. Only the run finds out whether that is a release or a draft.

use std::path::{Path, PathBuf};

use crate::stage::Stage;
use crate::stage_error::StageError;

/// Where a release goes, and where a draft does. Both lie in one folder. A single path serves for
/// either.
#[derive(Clone, Copy, Debug)]
pub struct OutputFolders<'a> {
    pub release: &'a Path,
    pub draft: &'a Path,
}

impl<'a> OutputFolders<'a> {
    /// The folder for a run with this outcome.
    pub fn choose(self, is_draft: bool) -> &'a Path {
        if is_draft { self.draft } else { self.release }
    }

    /// A stage for whichever folder is free, so that an earlier release does not stop a draft, nor
    /// a draft the release that follows it.
    ///
    /// # Errors
    /// That of the release's folder, if neither can be written.
    pub fn stage(self, inputs: &[PathBuf], overwrite: bool) -> Result<Stage, StageError> {
        Stage::new(self.release, inputs, overwrite).or_else(|error| match self.is_single() {
            true => Err(error),
            false => Stage::new(self.draft, inputs, overwrite).map_err(|_| error),
        })
    }

    /// Points the stage at the folder for this outcome, and returns that folder.
    pub fn settle(
        self,
        stage: &mut Stage,
        inputs: &[PathBuf],
        is_draft: bool,
    ) -> Result<&'a Path, StageError> {
        let folder = self.choose(is_draft);
        if !self.is_single() {
            stage.redirect(folder, inputs)?;
        }
        Ok(folder)
    }

    fn is_single(self) -> bool {
        self.release == self.draft
    }
}

impl<'a, P: AsRef<Path> + ?Sized> From<&'a P> for OutputFolders<'a> {
    fn from(folder: &'a P) -> Self {
        OutputFolders { release: folder.as_ref(), draft: folder.as_ref() }
    }
}
