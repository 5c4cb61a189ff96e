//! The members of a tar archive (POSIX.1, ustar). Extended headers count as members too.

use std::io::{self, BufReader, Read as _};

use medveil_documents::DocumentError;

use super::entry::InputFile;
use crate::spool::SpoolFile;

const BLOCK: usize = 512;

pub(crate) fn is_tar(head: &[u8]) -> bool {
    matches!(head.get(257..263), Some(b"ustar\0" | b"ustar "))
}

/// Passes each member to `each`, up to the first damage.
pub(crate) fn unpack(archive: &InputFile, mut each: impl FnMut(InputFile)) -> io::Result<()> {
    let mut file = BufReader::new(archive.open()?);
    let (damaged, mut header) = (DocumentError::Damaged("tar"), [0; BLOCK]);
    loop {
        file.read_exact(&mut header).map_err(|_| damaged)?;
        if header == [0; BLOCK] {
            return Ok(());
        }
        let size = u64::from_str_radix(field(&header[124..136]).trim(), 8).map_err(|_| damaged)?;
        let name = format!("{}/{}", field(&header[345..500]), field(&header[..100]));
        let name = name.trim_start_matches('/');
        let content = Some(SpoolFile::copy_of(file.by_ref().take(size))?);
        each(InputFile { content, ..InputFile::new(archive.path.join(name), name.to_owned()) });
        file.seek_relative((size.next_multiple_of(BLOCK as u64) - size).cast_signed())?;
    }
}

fn field(bytes: &[u8]) -> std::borrow::Cow<'_, str> {
    String::from_utf8_lossy(&bytes[..memchr::memchr(0, bytes).unwrap_or(bytes.len())])
}
