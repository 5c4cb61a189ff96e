//! DICOM images. All images of the inputs are one source, and each file is a record.
//!
//! The names of files and folders often name patients. So a message names an image by its number,
//! counted from 1 in the order of the names, and a plan gets it under that number.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use medveil_deid_core::detect::{self, ColumnFinding};
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::study::{Prf, Suite};
use medveil_dicom::{FORMAT, Image};
use medveil_errors::{Coded, Message};
use medveil_scratch::{Storage, stored_path};
use medveil_table::Written;

use super::FormatError;
use super::contract::{Extent, Facts, FileFormat, Structure};
use super::layout::{Layout, Placed, RecordAccess, RecordIndex};
use super::recognise::UnknownFile;
use crate::format::Format;
use crate::inputs::discover_plain;
use crate::source::{Source, is_named_as_image};
use crate::source_error::SourceError;

/// DICOM.
#[derive(Debug)]
pub(super) struct ImageFiles;

impl FileFormat for ImageFiles {
    fn facts(&self) -> &'static Facts {
        const FACTS: Facts = Facts {
            name: "DICOM",
            endings: &["dcm", "dicom"],
            extent: Extent::Folder,
            structure: Structure::Places,
            counts_for_suppression: false,
            as_table: "DICOM as a single table",
            ..Facts::USUAL
        };
        &FACTS
    }

    fn recognises(&self, file: &UnknownFile<'_>) -> Result<bool, SourceError> {
        // Plain images were set aside before, with `is_image`.
        match has_mark(file.head) {
            true => Err(SourceError::Later { path: file.shown(), format: "a packed DICOM file" }),
            false => Ok(false),
        }
    }

    fn is_described(&self, description: &str) -> bool {
        description == FORMAT
    }

    fn scan(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        Ok(medveil_dicom::scan(&source.images, options, job)?)
    }

    fn scan_checked(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
        damaged: &mut dyn FnMut(&str, Message),
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        Ok(medveil_dicom::scan_checked(&source.images, options, job, &mut |image, error| {
            damaged(&image.name, error.to_message());
        })?)
    }

    fn hash(
        &self,
        source: &Source,
        _: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, FormatError> {
        Ok(Some(medveil_dicom::hash(leaves, &source.images, suite, job)?))
    }

    fn access(&'static self) -> Option<&'static dyn RecordAccess> {
        Some(self)
    }
}

/// Whether a file is an image. It is recognised by its mark `DICM`, or by its name, since old
/// systems left out the mark.
pub(crate) fn is_image(path: &Path, head: &[u8]) -> bool {
    has_mark(head) || is_named_as_image(path)
}

fn has_mark(head: &[u8]) -> bool {
    head.get(128..132) == Some(b"DICM")
}

impl RecordAccess for ImageFiles {
    fn index(&self, _: Layout, path: &Path) -> Result<Box<dyn RecordIndex>, String> {
        Ok(Box::new(ImageFolder(list(path)?)))
    }

    fn patient(&self, _: Layout, _: Option<&[u8]>, record: &[u8], _: &str) -> Option<String> {
        patient(record)
    }

    fn write_opened(
        &self,
        _: Layout,
        _: Option<&[u8]>,
        records: &[&[u8]],
        to: &Path,
        storage: &Storage,
    ) -> Result<(), String> {
        write_opened(records, to, storage).map_err(|error| error.to_string())
    }

    fn places(&self, record: &[u8]) -> Option<Placed> {
        medveil_dicom::attributes(record, MAX_IMAGE).ok()
    }
}

/// Images on disk, in the order of their names.
struct ImageFolder(Vec<Image>);

impl RecordIndex for ImageFolder {
    fn count(&self) -> u64 {
        self.0.len() as u64
    }

    fn each(&self, each: &mut dyn FnMut(u64, &[u8])) -> Result<(), String> {
        for (number, image) in (0..).zip(&self.0) {
            each(number, &read(number, image)?);
        }
        Ok(())
    }

    fn write_part(&self, chosen: &[u64], to: &Path, _: &Storage) -> Result<(), String> {
        write_part(&self.0, chosen, to).map_err(|error| error.to_string())
    }

    fn patients(&self, _: &str) -> Result<Vec<Option<String>>, String> {
        (0..).zip(&self.0).map(|(number, image)| Ok(patient(&read(number, image)?))).collect()
    }

    fn file(&self, record: u64) -> Option<&Image> {
        self.0.get(usize::try_from(record).ok()?)
    }

    fn some(&self, wanted: &BTreeSet<u64>) -> Result<BTreeMap<u64, Vec<u8>>, String> {
        let images = wanted.iter().filter_map(|at| Some((*at, self.file(*at)?)));
        images.map(|(number, image)| Ok((number, read(number, image)?))).collect()
    }
}

/// The folder of a release that contains the images.
const FOLDER: &str = "images";

/// Makes one source of all images that were found.
pub(crate) fn source(mut images: Vec<Image>, path: &Path) -> Source {
    images.sort_by(|a, b| a.name.cmp(&b.name));
    let size = images.iter().map(|image| image.size).sum();
    let source = Source::new(path.to_owned(), FOLDER.to_owned(), Format::Dicom, size);
    Source { images: Arc::from(images), ..source }
}

/// The largest image in bytes, as a file and with its pixels unpacked. Whether an image is released
/// depends on it, so it is the same for every owner and every auditor.
pub const MAX_IMAGE: usize = 256 << 20;

/// The images below a folder, in the order of their names.
pub fn list(folder: &Path) -> Result<Vec<Image>, String> {
    match discover_plain(&[folder.to_owned()]) {
        Ok(found) => Ok(found.files.iter().flat_map(|source| source.images()).cloned().collect()),
        // A plan may withhold all of them.
        Err(SourceError::Nothing { .. }) => Ok(Vec::new()),
        Err(error) => Err(error.to_string()),
    }
}

/// The bytes of an image.
fn read(record: u64, image: &Image) -> Result<Vec<u8>, String> {
    medveil_scratch::read(&image.path).map_err(|error| format!("{}: {error}", shown(record)))
}

/// The patient of an image: (0010,0020). An unreadable image has none, and no plan releases it.
fn patient(image: &[u8]) -> Option<String> {
    medveil_dicom::patient(image, MAX_IMAGE).ok().flatten()
}

/// An image, as messages name it.
pub fn shown(record: u64) -> String {
    format!("image {} in the order of their names", record + 1)
}

/// Makes a folder with only these images. They are linked, and so stored as they were.
fn write_part(images: &[Image], chosen: &[u64], to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for record in chosen {
        let image = usize::try_from(*record).ok().and_then(|record| images.get(record));
        link(&image.ok_or(io::ErrorKind::NotFound)?.path, &numbered(to, *record))?;
    }
    Ok(())
}

/// Makes a folder with opened images.
fn write_opened(images: &[&[u8]], to: &Path, storage: &Storage) -> io::Result<()> {
    fs::create_dir_all(to)?;
    (0..)
        .zip(images)
        .try_for_each(|(record, image)| storage.write(&numbered(to, record), *image).map(drop))
}

/// The file of an image in a part. The names have the order of the numbers.
fn numbered(folder: &Path, record: u64) -> PathBuf {
    folder.join(format!("{:012}.dcm", record + 1))
}

/// Gives a private file a second name, so that it takes no more room. Where the file system cannot,
/// the file is copied.
pub fn link(from: &Path, to: &Path) -> io::Result<()> {
    let from = &*stored_path(from);
    fs::hard_link(from, to).or_else(|error| match error.kind() {
        // A copy onto the other name of a file would empty it.
        io::ErrorKind::AlreadyExists => Err(error),
        _ => fs::copy(from, to).map(drop),
    })
}
