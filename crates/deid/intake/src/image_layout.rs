//! The optional folder per patient above `STUDY/SERIES/INSTANCE.dcm`.
//!
//! A receipt binds images in the order of those last three parts, so it holds for both layouts.

use std::path::Path;
use std::{fs, io};

use medveil_deid_core::receipt::Receipt;
use medveil_dicom::exchange::Instance;
use medveil_platform::sharing;

use crate::formats::folder_format;
use crate::source::{Source, names};

/// Moves the images of a release into folders named after their released Patient ID. Call it from
/// the `approve` step of `deidentify_and_approve`, so that a
/// failure leaves nothing behind.
///
/// # Errors
/// Those of the file system.
pub fn group_images_by_patient(receipt: &Receipt, release: &Path) -> io::Result<()> {
    for file in receipt.files.iter().filter(|file| folder_format(file).is_some()) {
        let folder = release.join(&file.path);
        for name in image_names(&folder)? {
            let from = folder.join(&name);
            let patient = folder_name(&Instance::read(&from)?.patient);
            let to = folder.join(patient).join(below_patient(&name));
            to.parent().map(fs::create_dir_all).transpose()?;
            sharing::rename(&from, &to)?;
            // The folders of a series and a study go with their last image.
            let _ = from.ancestors().skip(1).take(2).try_for_each(fs::remove_dir);
        }
    }
    Ok(())
}

/// Puts released images into the order of their receipt.
pub(crate) fn in_receipt_order(source: Source) -> Source {
    let mut images = source.images.to_vec();
    images.sort_by(|a, b| below_patient(&a.name).cmp(below_patient(&b.name)));
    Source { images: images.into(), ..source }
}

/// The sorted paths of the images in a release's folder.
pub fn image_names(folder: &Path) -> io::Result<Vec<String>> {
    Ok(names(folder)?.into_iter().filter(|name| name.ends_with(".dcm")).collect())
}

/// The path of an image without the folder of its patient.
pub fn below_patient(name: &str) -> &str {
    name.rmatch_indices('/').nth(2).map_or(name, |(at, _)| &name[at + 1..])
}

/// Percent-encodes an ID, so that it is one path component and differs from all others.
pub fn folder_name(patient: &[u8]) -> String {
    if patient.is_empty() {
        return "no.patient.id".into();
    }
    let encode = |byte: &u8| match byte {
        b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' | b'-' | b'_' => char::from(*byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    patient.iter().map(encode).collect()
}
