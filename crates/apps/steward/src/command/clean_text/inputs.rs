//! The files that `clean-text` reads, and their names in the output.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use medveil_deid_core::study::MasterKey;
use medveil_documents::{Container, embedded_text, json_lines};
use medveil_platform::paths;
use medveil_run::{input_name, note_names};

use crate::failure::Failure;

#[derive(Default)]
pub(super) struct Inputs {
    pub(super) notes: Vec<Note>,
    /// The other files of folders.
    pub(super) skipped: Vec<String>,
}

pub(super) struct Note {
    pub(super) path: PathBuf,
    /// Its path in the input folder.
    pub(super) origin: PathBuf,
    /// Its path in the output.
    pub(super) name: PathBuf,
    pub(super) form: Form,
    pub(super) in_folder: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Text,
    /// Text with RTF or escaped letters in it.
    Escaped,
    JsonLines,
    Document(Container),
}

impl Inputs {
    pub(super) fn list(paths: &[PathBuf]) -> Result<Inputs, Failure> {
        let mut inputs = Inputs::default();
        for path in paths {
            let listed = std::fs::metadata(path).and_then(|metadata| {
                if metadata.is_dir() {
                    return inputs.walk(path, Path::new(""));
                }
                inputs.add(path, path.file_name().unwrap_or_default().into(), false);
                Ok(())
            });
            listed
                .map_err(|e| Failure::unusable(format!("cannot read `{}`: {e}", path.display())))?;
        }
        inputs.notes.sort_by(|a, b| a.name.cmp(&b.name));
        if let Some(pair) = inputs.notes.windows(2).find(|pair| pair[0].name == pair[1].name) {
            let name = pair[0].name.display();
            return Err(Failure::unusable(format!("two inputs are called `{name}`")));
        }
        if inputs.notes.is_empty() {
            return Err(Failure::unusable("there is no `.txt` file, and no other note"));
        }
        inputs.notes.sort_by(|a, b| a.path.cmp(&b.path));
        inputs.skipped.sort();
        Ok(inputs)
    }

    /// Replaces the names that could identify a patient. Returns the input of each new name.
    pub(super) fn rename(&mut self, key: &MasterKey) -> Result<BTreeMap<String, String>, Failure> {
        let origins: Vec<PathBuf> = self.notes.iter().map(|note| note.origin.clone()).collect();
        let names = note_names(&origins, key).map_err(Failure::invalid)?;
        let mut renamed = BTreeMap::new();
        for (note, mut name) in self.notes.iter_mut().zip(names) {
            let is_new = name != input_name(&note.origin);
            if note.name != note.origin && !name.ends_with(".txt") {
                name.push_str(".txt");
            }
            if is_new {
                renamed.insert(name.clone(), paths::with_slashes(&note.path));
            }
            note.name = name.into();
        }
        Ok(renamed)
    }

    fn walk(&mut self, folder: &Path, below: &Path) -> io::Result<()> {
        for entry in std::fs::read_dir(folder)? {
            let entry = entry?;
            let (file_name, kind) = (entry.file_name(), entry.file_type()?);
            let (path, name) = (paths::join(folder, &file_name), below.join(&file_name));
            // Resource forks of macOS and lock files of Word.
            let is_side_file =
                matches!(file_name.as_encoded_bytes(), [b'.', b'_', ..] | [b'~', b'$', ..]);
            if kind.is_dir() {
                self.walk(&path, &name)?;
            } else if kind.is_file() && !is_side_file {
                self.add(&path, name, true);
            } else {
                self.skipped.push(paths::with_slashes(&name));
            }
        }
        Ok(())
    }

    fn add(&mut self, path: &Path, mut name: PathBuf, in_folder: bool) {
        let (shown, head) = (paths::with_slashes(&name), head(path).unwrap_or_default());
        let is_txt = name.extension().is_some_and(|end| end.eq_ignore_ascii_case("txt"));
        let is_note = is_txt || !in_folder;
        let form = match Container::detect(&shown, &head) {
            Some(container) => Form::Document(container),
            None if json_lines::detect(&shown, &head)
                && (is_note || json_lines::has_notes(&head)) =>
            {
                Form::JsonLines
            }
            None if is_note && embedded_text(&String::from_utf8_lossy(&head)).is_some() => {
                Form::Escaped
            }
            None if is_note => Form::Text,
            None => return self.skipped.push(shown),
        };
        let origin = name.clone();
        if !is_txt && matches!(form, Form::Document(Container::Docx | Container::Pdf)) {
            name.add_extension("txt");
        }
        self.notes.push(Note { path: path.to_owned(), origin, name, form, in_folder });
    }
}

/// The first bytes of a file. A pipe can be read only once, and so has none.
fn head(path: &Path) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    if path.is_file() {
        File::open(path)?.take(64 << 10).read_to_end(&mut head)?;
    }
    Ok(head)
}
