//! What an input shows that it lacks. A gap is no file, so it has a name of its own beside the
//! place where it shows: `visits.parquet/part-3`, `cd/DICOMDIR/missing-2`.

use std::collections::BTreeSet;
use std::io::{self, Read as _};

use medveil_dicom::Image;
use medveil_dicom::exchange::{Instance, directory_entries};
use medveil_errors::message;
use medveil_scratch::Content;

use crate::error::DatasetError;
use crate::loss::{Loss, NameSource};
use crate::source::{Source, Sources};

impl Loss {
    /// That of a number which the parts of a table skip. `bytes` are those of the other parts.
    pub(crate) fn of_part(table: &str, number: u32, bytes: u64) -> Loss {
        let cause = crate::inputs::parts::missing_part(number);
        Loss { file: format!("{table}/part-{number}"), bytes, cause, names: NameSource::Part }
    }

    /// That of the studies which a transfer from a PACS has left in the folder `name`.
    pub(crate) fn of_transfer(name: String, bytes: u64) -> Loss {
        let cause = message!(
            "pacs.incomplete",
            "the transfer of these studies is incomplete",
            "其中的检查尚未传输完整"
        );
        Loss { file: name, bytes, cause, names: NameSource::Image }
    }

    /// That of the pixels of these images. It is one loss, since an export may lack all on purpose.
    pub(super) fn of_pixels(images: &[Image]) -> Option<Loss> {
        let count = images.len();
        let first = images.first()?.name.replace(char::is_control, "?");
        let cause = message!(
            "dicom.truncated",
            "images without pixel data, of which only the attributes can leave: {count}, such as \
             {first}",
            "{count} 幅图像缺少像素数据，只能发布其属性，如 {first}"
        );
        let bytes = images.iter().map(|image| image.size).sum();
        Some(Loss { file: PIXELS.to_owned(), bytes, cause, names: NameSource::Bulk })
    }
}

/// Takes the gaps that the listing has shown, and adds those that a DICOMDIR shows.
pub fn take(sources: &mut Sources) -> Result<Vec<Loss>, DatasetError> {
    let mut gaps = std::mem::take(&mut sources.gaps);
    sources.skipped.retain(|name| gaps.iter().all(|gap| gap.file != *name));
    for source in &sources.files {
        gaps.extend(in_directories(source)?);
    }
    Ok(gaps)
}

/// One loss for each DICOMDIR that lists images which are not among the inputs.
fn in_directories(source: &Source) -> Result<Vec<Loss>, DatasetError> {
    let unreadable = |image: &Image, error| DatasetError::File { file: image.name.clone(), error };
    let directories = Vec::from_iter(source.images().iter().filter(|image| is_directory(image)));
    if directories.is_empty() {
        return Ok(Vec::new());
    }

    // Copying a CD often changes the names of its files, but never their UIDs.
    let mut present = BTreeSet::new();
    for image in source.images() {
        present.insert(Instance::read(&image.path).map_err(|error| unreadable(image, error))?.uid);
    }

    let mut losses = Vec::new();
    for directory in directories {
        let listed = listed_in(directory).map_err(|error| unreadable(directory, error))?;
        let listed = listed.into_iter().flatten().map(|(_, instance)| instance);
        let count = BTreeSet::from_iter(listed).difference(&present).count();
        if count > 0 {
            let cause = message!(
                "dicom.missing",
                "images that the DICOMDIR lists but the input lacks: {count}",
                "DICOMDIR 中列出的图像有 {count} 幅不在输入中"
            );
            let file = format!("{}/missing-{count}", directory.name);
            losses.push(Loss { file, bytes: directory.size, cause, names: NameSource::Image });
        }
    }
    Ok(losses)
}

/// The study and instance UIDs that a DICOMDIR lists; `None` for any other file.
pub fn listed_in(file: &Image) -> io::Result<Option<Vec<(String, String)>>> {
    if file.size > MAX_DIRECTORY {
        return Ok(None);
    }
    let mut bytes = Vec::new();
    Content::open(&file.path)?.read_to_end(&mut bytes)?;
    Ok(directory_entries(&bytes))
}

/// The standard fixes the name (PS3.10, 8.6). Copies get suffixes, such as `DICOMDIR;1`.
fn is_directory(image: &Image) -> bool {
    let name = image.name.rsplit('/').next().unwrap_or_default();
    name.to_ascii_uppercase().starts_with("DICOMDIR")
}

/// The name of the loss of pixels.
pub const PIXELS: &str = "pixel-data";

const MAX_DIRECTORY: u64 = 128 << 20;
