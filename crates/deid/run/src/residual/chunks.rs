//! Reads the released files of a source in chunks that can be searched independently.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use medveil_errors::io_error;
use medveil_intake::discovery::open_content;
use medveil_intake::packing::Packing;
use medveil_intake::source::{Source, names};
use medveil_platform::paths;
use medveil_scratch::Content;

use super::pieces::is_separator;

/// Whole values of the file of this name.
pub(super) struct Chunk {
    pub(super) file: String,
    pub(super) bytes: Vec<u8>,
}

/// The chunks of a source's release. Those of an image end before its pixels.
pub(super) struct Chunks<'a> {
    source: &'a Source,
    /// The unopened files with their names, the first one last. They are listed at the first call.
    files: Option<Vec<(String, PathBuf)>>,
    folder: &'a Path,
    open: Option<(String, Content)>,
    /// The start of a value that the last chunk would have cut.
    rest: Vec<u8>,
}

impl<'a> Chunks<'a> {
    pub(super) fn new(source: &'a Source, folder: &'a Path) -> Chunks<'a> {
        Chunks { source, files: None, folder, open: None, rest: Vec::new() }
    }

    fn read(&mut self) -> io::Result<Option<Chunk>> {
        if self.open.is_none() {
            self.open = self.open_next()?;
        }
        let Some((file, mut content)) = self.open.take() else { return Ok(None) };
        let mut bytes = std::mem::take(&mut self.rest);
        bytes.reserve(CHUNK);
        let is_last = content.by_ref().take(CHUNK as u64).read_to_end(&mut bytes)? < CHUNK;

        if self.source.format.is_folder()
            && let Some(pixels) = memchr::memmem::find(&bytes, PIXEL_DATA)
        {
            bytes.truncate(pixels);
        } else if !is_last {
            let whole = bytes.iter().rposition(is_separator).filter(|at| *at > 0);
            self.rest = bytes.split_off(whole.unwrap_or(bytes.len()));
            self.open = Some((file.clone(), content));
        }
        Ok(Some(Chunk { file, bytes }))
    }

    fn open_next(&mut self) -> io::Result<Option<(String, Content)>> {
        let files = match &mut self.files {
            Some(files) => files,
            none => none.insert(list(self.source, self.folder)?),
        };
        let Some((name, path)) = files.pop() else { return Ok(None) };
        let content = match self.source.packing {
            Packing::Plain => Content::open(path)?,
            _ => open_content(&path).map_err(io_error)?,
        };
        Ok(Some((name, content)))
    }
}

impl Iterator for Chunks<'_> {
    type Item = io::Result<Chunk>;

    fn next(&mut self) -> Option<io::Result<Chunk>> {
        self.read().transpose()
    }
}

fn list(source: &Source, folder: &Path) -> io::Result<Vec<(String, PathBuf)>> {
    let (name, path) = (&source.name, paths::join(folder, &source.name));
    if !source.format.is_folder() {
        return Ok(vec![(name.clone(), path)]);
    }
    let images = if path.is_dir() { names(&path)? } else { Vec::new() };
    Ok(images.iter().rev().map(|image| (format!("{name}/{image}"), path.join(image))).collect())
}

const CHUNK: usize = 64 << 10;

/// The tag (7FE0,0010), little endian.
const PIXEL_DATA: &[u8] = b"\xe0\x7f\x10\x00";
