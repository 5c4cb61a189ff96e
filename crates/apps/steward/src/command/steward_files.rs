//! The files that `medveil deid` writes beside a release, for the steward alone.
//!
//! The report is complete only once the delivery is recorded, which cannot be undone. So room for
//! these files is reserved first, and a run that could not write them releases nothing.

use std::path::{Path, PathBuf};
use std::{fs, io};

use clap::Args;
use medveil_deid_core::detect::Language;
use medveil_errors::{Coded as _, Message};
use medveil_report::Document;
use medveil_run::resolved;
use medveil_run::temporary::PrivateFolder;

use super::{refuse_existing, write_new};
use crate::args::DeidArgs;
use crate::failure::Failure;

/// Room for the warnings that recording the delivery adds to the report.
const SPARE_BYTES: usize = 64 << 10;

/// The report with exact figures about the raw data, and the contact sheet of images.
pub(super) struct StewardFiles {
    out: PathBuf,
    language: Language,
    report: PathBuf,
    replaces_report: bool,
    /// The contact sheet, if any image awaits a decision.
    sheet: Option<String>,
    reserved: Vec<PrivateFolder>,
}

impl StewardFiles {
    pub(super) fn new(args: &DeidArgs<impl Args>, language: Language) -> Self {
        let beside = || beside_release(&args.out, ".steward.html");
        StewardFiles {
            out: args.out.clone(),
            language,
            report: args.steward_report.clone().unwrap_or_else(beside),
            // A report at the default path belongs to the previous release.
            replaces_report: args.overwrite || args.steward_report.is_none(),
            sheet: None,
            reserved: Vec::new(),
        }
    }

    /// Checks that the files can be written, and holds their room on the disk.
    pub(super) fn reserve(
        &mut self,
        report: &Document,
        sheet: Option<String>,
    ) -> Result<(), Message> {
        if !self.replaces_report {
            refuse_existing(&self.report)?;
        }
        let report = (self.report.clone(), self.report_text(report).len() + SPARE_BYTES);
        let sheet_room = sheet.as_ref().map(|page| (self.sheet_path(), page.len()));
        for (path, bytes) in [report].into_iter().chain(sheet_room) {
            let room =
                self.room_for(&path, bytes).map_err(|error| error.located(path.display()))?;
            self.reserved.push(room);
        }
        self.sheet = sheet;
        Ok(())
    }

    /// Writes the files, and returns their paths. The previous release's sheet is replaced or
    /// removed.
    pub(super) fn write(
        mut self,
        report: &Document,
    ) -> Result<(PathBuf, Option<PathBuf>), Failure> {
        let (text, sheet_path) = (self.report_text(report), self.sheet_path());
        self.reserved.clear();
        write_new(&self.report, text.as_bytes(), self.replaces_report, true)?;
        match &self.sheet {
            Some(page) => write_new(&sheet_path, page.as_bytes(), true, true)?,
            None if sheet_path.is_file() => {
                fs::remove_file(&sheet_path).map_err(Failure::unusable)?;
            }
            None => {}
        }
        Ok((self.report, self.sheet.map(|_| sheet_path)))
    }

    fn room_for(&self, path: &Path, bytes: usize) -> io::Result<PrivateFolder> {
        if path.is_dir() {
            return Err(io::ErrorKind::IsADirectory.into());
        }

        // The folder of the release is not in place yet.
        let (path, out) = (resolved(path)?, resolved(&self.out)?);
        let neighbour = if path.starts_with(&out) { &out } else { &path };
        let folder = PrivateFolder::new_in(neighbour.parent().unwrap_or(neighbour))?;
        fs::write(folder.path().join("room"), vec![b' '; bytes])?;
        Ok(folder)
    }

    fn report_text(&self, report: &Document) -> String {
        if self.report.extension().is_some_and(|ending| ending == "json") {
            report.to_json_text()
        } else {
            report.to_html(self.language)
        }
    }

    fn sheet_path(&self) -> PathBuf {
        beside_release(&self.out, ".images.steward.html")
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
