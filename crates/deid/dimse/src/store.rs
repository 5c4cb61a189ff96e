//! One incoming C-STORE: from the association into a file.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};

use medveil_dicom::exchange::{INCOMPLETE_FOLDER, Instance, file_header};
use medveil_errors::phrase;
use sha2::{Digest, Sha256};
use tempfile::NamedTempFile;

use crate::association::Association;
use crate::command::{Command, SUCCESS};
use crate::error::DimseError;

/// The images of a transfer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Distinct instances.
    pub images: u64,
    /// Identical copies, which are kept once.
    pub duplicates: u64,
    /// Images that have the UID of another but differ from it. Both are kept.
    pub conflicts: u64,
}

/// An image in a temporary file.
pub(crate) struct Incoming {
    file: NamedTempFile,
    /// Its attributes, as far as they arrived.
    pub instance: Instance,
    transfer: Result<(), DimseError>,
}

impl Incoming {
    /// Receives the data set of `request`. A broken transfer fails only in [`Incoming::keep`], so
    /// that the caller learns which study it affects.
    pub fn receive(
        association: &mut Association<'_>,
        request: &Command,
        staging: &Path,
    ) -> Result<Self, DimseError> {
        const MAX_IMAGE: u64 = 64 << 30;
        let context = association.accepted.get(&request.context).filter(|_| request.has_data);
        let syntax = &context.ok_or_else(DimseError::unexpected)?.syntax;
        let header = file_header(&request.class, &request.instance, syntax);
        let mut file = NamedTempFile::new_in(staging)?;
        file.write_all(&header.map_err(|_| DimseError::too_large())?)?;
        let transfer = association.receive_data(&mut file, MAX_IMAGE);
        Ok(Self { instance: Instance::read(file.path())?, file, transfer })
    }

    pub fn is_whole(&self) -> bool {
        self.transfer.is_ok()
    }

    /// Moves the image into `folder`, and counts it.
    pub fn keep(self, folder: &Path, counts: &mut Counts) -> Result<(), DimseError> {
        self.transfer?;
        if self.instance.uid.is_empty() || self.instance.study.is_empty() {
            return Err(DimseError::Malformed(phrase!(
                "an image has no readable study or instance UID",
                "无法读取某幅图像的检查 UID 或实例 UID",
            )));
        }
        let name = neutral_name(&self.instance.uid);
        let (mut path, mut count) = (folder.join(format!("{name}.dcm")), &mut counts.images);
        if path.exists() {
            let content = digest(self.file.path())?;
            if digest(&path)? != content {
                path = folder.join(format!("{name}-{content}.dcm"));
            }
            count = if path.exists() { &mut counts.duplicates } else { &mut counts.conflicts };
        }
        // The sender may delete its copy once it has our response.
        self.file.as_file().sync_data()?;
        self.file.persist(path).map_err(io::Error::from)?;
        *count += 1;
        Ok(())
    }
}

/// Answers a C-STORE with the status for `outcome` (PS3.4, B.2.3), and passes a failure on.
pub(crate) fn respond(
    association: &Association<'_>,
    request: &Command,
    outcome: Result<(), DimseError>,
) -> Result<(), DimseError> {
    const OUT_OF_RESOURCES: u16 = 0xa700;
    const CANNOT_UNDERSTAND: u16 = 0xc000;
    let status = match outcome {
        Ok(()) => SUCCESS,
        Err(DimseError::File(_)) => OUT_OF_RESOURCES,
        Err(DimseError::Malformed(_)) => CANNOT_UNDERSTAND,
        Err(_) => return outcome,
    };
    outcome.and(association.send_command(request.context, request.response(status)))
}

/// Creates the folder for unfinished studies below `root`. New folders are private.
pub(crate) fn staging(root: &Path) -> io::Result<PathBuf> {
    let (mut builder, path) = (fs::DirBuilder::new(), root.join(INCOMPLETE_FOLDER));
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(&path).map(|()| path)
}

/// A file name for a UID, which may itself hold dates, numbers or path separators.
pub(crate) fn neutral_name(uid: &str) -> String {
    hex::encode(&Sha256::digest(uid)[..16])
}

pub(crate) fn digest(path: &Path) -> io::Result<String> {
    let (mut file, mut hash) = (BufReader::new(File::open(path)?), Sha256::new());
    while !file.fill_buf()?.is_empty() {
        hash.update(file.buffer());
        file.consume(file.buffer().len());
    }
    Ok(hex::encode(&hash.finalize()[..16]))
}
