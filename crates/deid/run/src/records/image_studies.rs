//! Finds released studies that lack images, and instances that were released twice.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use medveil_dicom::Image;
use medveil_dicom::exchange::Instance;
use medveil_errors::{Message, phrase};
use medveil_intake::image_layout::image_names;
use medveil_intake::losses::gaps::listed_in;
use medveil_report::Warning;

use crate::records::SourceChanges;

/// Adds warnings about the studies in `folder`, which were made from `inputs`. The warnings are
/// published, so they name studies only by their released UIDs.
pub(crate) fn check(
    inputs: &[Image],
    folder: &Path,
    changes: &mut SourceChanges,
) -> io::Result<()> {
    let origins = changes.origins.iter().flatten().map(|at| *at as usize);
    let released: BTreeMap<usize, String> = origins.zip(image_names(folder)?).collect();
    note_duplicates(inputs, &released, changes);
    if released.len() == inputs.len() {
        return Ok(());
    }
    let StudyInventory { studies, damaged_folders } = StudyInventory::read(inputs, &released)?;
    // The order of the original UIDs could reveal the order of the studies in time.
    let mut studies = Vec::from_iter(studies.into_values());
    studies.sort_by_key(|study| study.released_as);
    for study in studies {
        let (found, expected) = (study.released.len(), study.expected.len());
        let Some(uid) = study.released_as else { continue };
        let words = if found < expected {
            phrase!(
                "study {uid} is incomplete: the release has {found} of its {expected} images",
                "检查 {uid} 不完整：共 {expected} 幅图像，发布包中只有 {found} 幅"
            )
        } else if !study.folders.is_disjoint(&damaged_folders) {
            phrase!(
                "study {uid} may be incomplete: an image in its input folder is unreadable",
                "检查 {uid} 可能不完整：其输入文件夹中有无法读取的图像"
            )
        } else {
            continue;
        };
        warn(changes, Warning::INCOMPLETE_STUDY, words);
    }
    Ok(())
}

fn folder_name(image: &Image) -> &str {
    image.name.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// The studies of the input, by their original UIDs.
#[derive(Default)]
struct StudyInventory<'a> {
    studies: BTreeMap<String, ImagingStudy<'a>>,
    /// The folders with an unreleased image of an unknown study.
    damaged_folders: BTreeSet<&'a str>,
}

#[derive(Default)]
struct ImagingStudy<'a> {
    released_as: Option<&'a str>,
    /// The instances that are in the input or listed in a DICOMDIR.
    expected: BTreeSet<String>,
    released: BTreeSet<String>,
    folders: BTreeSet<&'a str>,
}

impl<'a> StudyInventory<'a> {
    fn read(inputs: &'a [Image], released: &'a BTreeMap<usize, String>) -> io::Result<Self> {
        let mut inventory = Self::default();
        for (at, image) in inputs.iter().enumerate() {
            let folder = folder_name(image);
            let Instance { study, uid, .. } = Instance::read(&image.path)?;
            if study.is_empty() {
                if !released.contains_key(&at) && !inventory.add_directory(image)? {
                    inventory.damaged_folders.insert(folder);
                }
                continue;
            }
            let study = inventory.studies.entry(study).or_default();
            let uid = if uid.is_empty() { format!("#{at}") } else { uid };
            if let Some(name) = released.get(&at) {
                study.released_as = name.split('/').next();
                study.released.insert(uid.clone());
            }
            study.expected.insert(uid);
            study.folders.insert(folder);
        }
        Ok(inventory)
    }

    /// Adds the entries of a DICOMDIR. Returns `false` for any other file.
    fn add_directory(&mut self, file: &Image) -> io::Result<bool> {
        let Some(entries) = listed_in(file)? else { return Ok(false) };
        for (study, instance) in entries {
            self.studies.entry(study).or_default().expected.insert(instance);
        }
        Ok(true)
    }
}

/// Further images with the same UIDs are written as `INSTANCE-2.dcm` and so on. Images without a
/// UID are numbered likewise, as `0-2.dcm`.
fn note_duplicates(
    inputs: &[Image],
    released: &BTreeMap<usize, String>,
    changes: &mut SourceChanges,
) {
    let mut count = 0;
    for (at, name) in
        released.iter().filter(|(_, name)| name.contains('-') && !name.contains("/0-"))
    {
        let input = inputs[*at].name.escape_debug().to_string();
        let note = phrase!(
            "duplicate instance: {input}, released as {name}",
            "重复实例：{input}，发布为 {name}"
        );
        changes.notes.push(note.into());
        count += 1;
    }
    if count > 0 {
        let words = phrase!(
            "images with the SOP Instance UID of another: {count}; their names end in `-N.dcm`",
            "{count} 幅图像的 SOP 实例 UID 与其他图像重复，其文件名以 `-N.dcm` 结尾"
        );
        warn(changes, "duplicate-instances", words);
    }
}

fn warn(changes: &mut SourceChanges, code: &'static str, words: Message) {
    changes.warnings.push(Warning { code, words: words.into() });
}
