//! The files that `medveil deid` writes beside a release, for the steward alone.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_deid_core::detect::Language;
use medveil_report::Document;
use medveil_run::{SideFile, Stage, StageError};

use super::deid::folders;
use crate::args::DeidArgs;

/// The suffix of the contact sheet.
pub(super) const CONTACT_SHEET: &str = ".images.steward.html";

/// The paths of the report with exact figures about the raw data, and of the contact sheet.
#[derive(Default)]
pub(super) struct StewardFiles {
    pub(super) report: PathBuf,
    /// There is one if any image awaits a decision.
    pub(super) sheet: Option<PathBuf>,
}

impl StewardFiles {
    /// Adds the files to a release. The previous release's sheet is replaced or removed.
    pub(super) fn stage(
        stage: &mut Stage,
        args: &DeidArgs<impl Args>,
        document: &Document,
        sheet: Option<String>,
        language: Language,
    ) -> Result<Self, StageError> {
        let out = folders(args).choose(document.draft);
        let beside = || beside_release(out, ".steward.html");
        let report = args.steward_report.clone().unwrap_or_else(beside);
        let text = match report.extension().is_some_and(|ending| ending == "json") {
            true => document.to_json_text(),
            false => document.to_html(language),
        };
        // A report at the default path belongs to the previous release.
        let replaces = args.overwrite || args.steward_report.is_none();
        stage.add(SideFile::private(&report, replaces)?.with_bytes(text)?)?;

        let path = beside_release(out, CONTACT_SHEET);
        match &sheet {
            Some(page) => stage.add(SideFile::private(&path, true)?.with_bytes(page)?)?,
            None if path.is_file() => stage.add(SideFile::removal(&path)?)?,
            None => {}
        }
        Ok(StewardFiles { report, sheet: sheet.map(|_| path) })
    }
}

/// The path of the release with a suffix.
pub(super) fn beside_release(out: &Path, suffix: &str) -> PathBuf {
    // `.` and `..` do not contain the name of the folder.
    let named = out.file_name().map(|_| out.to_owned());
    let folder = named.or_else(|| out.canonicalize().ok()).unwrap_or_default();
    let mut name = folder.file_name().unwrap_or_default().to_owned();
    name.push(suffix);
    folder.with_file_name(name)
}
