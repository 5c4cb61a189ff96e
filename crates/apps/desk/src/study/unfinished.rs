//! Saves every answer of a work that is not delivered yet, so that a restart loses none.
//!
//! The answers have typed names and numbers of patients, so they are sealed under the desk's
//! default key. A work whose uploaded files were not kept asks for them again.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
};

use medveil_deid_core::delivery::Exports;
use medveil_platform::private::StagedFile;
use medveil_run::{copies, key_file};
use medveil_scratch::Seal;
use serde::{Deserialize, Serialize};

use super::{Studies, kept_uploads::KeptUpload, store::SettingsFile};
use crate::{
    backend::ensure_key,
    draft::Draft,
    images::SavedChoice,
    tools::Failed,
    work::{Folder, State, Work},
};

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct WorkFile {
    format: String,
    id: u64,
    revision: usize,
    names: Vec<String>,
    bytes: u64,
    /// Empty for uploads.
    inputs: Vec<PathBuf>,
    confirmer: String,
    draft: SavedDraft,
}

/// A study's settings, with what holds for one delivery alone.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct SavedDraft {
    settings: SettingsFile,
    is_named: bool,
    exports: Option<Exports>,
    withdrawn: String,
    earlier: Vec<PathBuf>,
    images: Vec<SavedChoice>,
    has_unfitted_edits: bool,
    inherited: Option<Box<SavedDraft>>,
}

impl Studies {
    pub(crate) fn save_work(&self, work: &Work, state: &State) -> Result<(), Failed> {
        let is_in_place = |path: &&PathBuf| path.is_absolute() && **path != work.folder.inputs();
        let file = WorkFile {
            format: FORMAT.to_owned(),
            id: work.id,
            revision: state.revision(),
            names: work.names.clone(),
            bytes: work.bytes,
            inputs: work.inputs.iter().filter(is_in_place).cloned().collect(),
            confirmer: state.confirmer.clone(),
            draft: self.saved_draft(state.draft()),
        };
        let text = serde_json::to_vec(&file).map_err(io::Error::from)?;
        self.write_sealed(&self.work_path(state.draft()), &text)
    }

    /// Replaces a work's file, and waits until it is on the disk.
    fn write_sealed(&self, path: &Path, text: &[u8]) -> Result<(), Failed> {
        let folder = self.folder().join(FOLDER);
        fs::create_dir_all(&folder)?;
        ensure_key(Path::new(""), &self.default_key())?;
        let key = key_file::read(&self.default_key()).map_err(Failed::coded)?;

        let mut file = StagedFile::new_in(&folder)?;
        file.write_all(&copies::storage(&key).seal(text)?)?;
        file.as_file().sync_all()?;
        file.persist(path)?;
        if cfg!(unix) {
            fs::File::open(&folder)?.sync_all()?;
        }
        Ok(())
    }

    /// Deletes the saved answers and files, once the work is delivered or removed.
    pub(crate) fn forget_work(&self, draft: &Draft) {
        // A work that was never edited has no file.
        let _ = fs::remove_file(self.work_path(draft));
        self.kept_upload(draft).delete();
    }

    pub(crate) fn kept_upload(&self, draft: &Draft) -> KeptUpload {
        let folder = self.home.join("medveil-uploads").join(format!("upload-{}", file_stem(draft)));
        KeptUpload { folder, key: self.work_path(draft).with_extension("upload-key") }
    }

    /// The unfinished works by id, and the files that cannot be read.
    pub(crate) fn restore_works(&self) -> (BTreeMap<u64, Arc<Work>>, Vec<String>) {
        let (mut works, mut damaged) = (BTreeMap::new(), Vec::new());
        copies::load_key(&self.default_key());
        let files = crate::files::files_under(&self.folder().join(FOLDER));
        for path in files.iter().filter(|it| it.extension().is_some_and(|end| end == "json")) {
            let Some(mut work) = self.restore(path) else {
                damaged.push(path.display().to_string());
                continue;
            };
            // Two desks may have shared the folder.
            while works.contains_key(&work.id) {
                work.id += 1;
            }
            works.insert(work.id, Arc::new(work));
        }
        (works, damaged)
    }

    fn restore(&self, path: &Path) -> Option<Work> {
        let text = medveil_scratch::read(path).ok()?;
        let text = medveil_deid_core::input::decode(&text).ok()?;
        let file = serde_json::from_str::<WorkFile>(&text).ok().filter(|it| it.format == FORMAT)?;
        if Seal::of(path).is_ok_and(|seal| seal == Seal::None) {
            // Medveil 0.4 saved it readable. In a read-only folder, it opens all the same.
            let _ = self.write_sealed(path, text.as_bytes());
        }
        let WorkFile { id, revision, names, bytes, mut inputs, confirmer, draft, .. } = file;
        inputs.retain(|path| path.exists());
        let (folder, studies) = (Folder::new().ok()?, self.clone());
        let draft = self.restored_draft(draft)?;
        if inputs.is_empty() && self.kept_upload(&draft).restore(&folder.inputs()) {
            inputs = folder.uploaded(&names);
        }
        let state = Mutex::new(State::new(draft, revision, confirmer));
        Some(Work { id, names, bytes, inputs, folder, studies, state, lost: Arc::default() })
    }

    fn saved_draft(&self, draft: &Draft) -> SavedDraft {
        SavedDraft {
            settings: self.settings(draft),
            is_named: draft.study.is_some(),
            exports: draft.exports,
            withdrawn: draft.withdrawn.clone(),
            earlier: draft.earlier.clone(),
            images: draft.images.values().map(SavedChoice::new).collect(),
            has_unfitted_edits: draft.has_unfitted_edits,
            inherited: draft.inherited.as_ref().map(|study| Box::new(self.saved_draft(study))),
        }
    }

    fn restored_draft(&self, saved: SavedDraft) -> Option<Draft> {
        let settings = self.draft(saved.settings)?;
        Some(Draft {
            study: settings.study.clone().filter(|_| saved.is_named),
            exports: saved.exports,
            withdrawn: saved.withdrawn,
            earlier: saved.earlier,
            images: saved.images.into_iter().map(SavedChoice::restore).collect(),
            has_unfitted_edits: saved.has_unfitted_edits,
            inherited: match saved.inherited {
                Some(study) => Some(Arc::new(self.restored_draft(*study)?)),
                None => None,
            },
            ..settings
        })
    }

    fn work_path(&self, draft: &Draft) -> PathBuf {
        self.folder().join(FOLDER).join(format!("{}.json", file_stem(draft)))
    }
}

fn file_stem(draft: &Draft) -> String {
    draft.created.replace(|letter: char| !letter.is_ascii_digit(), "-")
}

const FOLDER: &str = "unfinished";
const FORMAT: &str = "medveil-desk-work-v1";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_are_sealed_and_readable_ones_are_sealed_when_they_are_restored() {
        let home = tempfile::tempdir().unwrap();
        let studies = Studies::new(home.path().to_owned());
        let draft = Draft { withdrawn: "Ada Brook".into(), ..Draft::new(studies.default_key()) };
        let path = studies.work_path(&draft);
        let work = Work {
            id: 1,
            names: vec!["Ada Brook.csv".into()],
            bytes: 0,
            inputs: Vec::new(),
            folder: Folder::new().unwrap(),
            studies: studies.clone(),
            state: Mutex::new(State::new(draft, 0, String::new())),
            lost: Arc::default(),
        };
        let is_readable = || String::from_utf8_lossy(&fs::read(&path).unwrap()).contains("Brook");
        studies.save_work(&work, &work.state()).unwrap();
        assert!(!is_readable());

        fs::write(&path, medveil_scratch::read(&path).unwrap()).unwrap();
        assert!(is_readable());
        for _ in 0..2 {
            let (works, _) = studies.restore_works();
            assert_eq!(works[&1].draft().1.withdrawn, "Ada Brook");
            assert!(!is_readable());
        }
    }
}
