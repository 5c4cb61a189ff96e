//! Saves every answer of a work that is not delivered yet, so that a restart loses none.
//!
//! A work whose uploaded files were not kept asks for them again.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
};

use medveil_deid_core::delivery::Exports;
use serde::{Deserialize, Serialize};

use super::{Studies, kept_uploads::KeptUpload, store::SettingsFile};
use crate::{
    draft::Draft,
    images::SavedChoice,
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
    pub(crate) fn save_work(&self, work: &Work, state: &State) -> io::Result<()> {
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
        super::store::stage(&file, self.work_path(state.draft()))?.commit()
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
        let text = fs::read(path).ok()?;
        let text = medveil_deid_core::input::decode(&text).ok()?;
        let file = serde_json::from_str::<WorkFile>(&text).ok().filter(|it| it.format == FORMAT)?;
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
