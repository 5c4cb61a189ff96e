//! Encrypted files with a name, for copies of raw data that a reader finds by their path.
//!
//! ```text
//!  mark | id of the key | salt | page, tag | page, tag | ... | short page, tag
//! ```
//!
//! A file's own key follows from the salt, and a page's nonce is its number. Only the last page is
//! short, so a file that is cut off or unfinished does not open. A sealed file may be renamed,
//! linked and copied. [`Content`] reads it while this process has its [key](SealKey).

use std::fs::File;
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::Path;

use aes_gcm::{AeadInOut, Aes256Gcm};
use medveil_errors::message;

use crate::content::Content;
use crate::key::{KeyId, SealKey, random};
use crate::spool::PAGE;
use crate::store::padded;

/// How files are written.
#[derive(Clone, Debug)]
pub enum Storage {
    /// Readably, as output that a user has asked for.
    Plain,
    /// Sealed under a key that ends with this process.
    Temporary,
    /// Sealed under a key that a later process can derive again.
    Lasting(SealKey),
}

/// A file that is being written. It needs no buffer before it, but must be
/// [finished](NewFile::finish).
pub struct NewFile {
    file: BufWriter<File>,
    sealing: Option<Sealing>,
}

struct Sealing {
    cipher: Box<Aes256Gcm>,
    page: Vec<u8>,
    number: u64,
}

/// An open sealed file.
pub(crate) struct SealedFile {
    pub(crate) file: File,
    /// The number of its bytes before encryption.
    pub(crate) size: u64,
    cipher: Box<Aes256Gcm>,
}

impl Storage {
    /// Creates a file, or empties the one at `path`.
    pub fn create(&self, path: &Path) -> io::Result<NewFile> {
        self.begin(File::create(path)?)
    }

    /// Writes into an empty file.
    pub fn begin(&self, mut file: File) -> io::Result<NewFile> {
        // The header is not buffered: without it, a killed process's file would read as empty.
        let sealing = self.sealing(&mut file)?;
        Ok(NewFile { file: BufWriter::with_capacity(PAGE, file), sealing })
    }

    /// Writes a whole file.
    pub fn write(&self, path: &Path, mut content: impl io::Read) -> io::Result<File> {
        let mut file = self.create(path)?;
        io::copy(&mut content, &mut file)?;
        file.finish()
    }

    /// Copies the content of a file, whether that is sealed or not.
    pub fn copy(&self, from: &Path, to: &Path) -> io::Result<File> {
        self.write(to, Content::open(from)?)
    }

    /// The bytes of a file with this content, for a field of a database. [`unseal`] reads them.
    pub fn seal(&self, content: &[u8]) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        let Some(mut sealing) = self.sealing(&mut bytes)? else { return Ok(content.to_vec()) };
        let mut rest = content;
        while !rest.is_empty() {
            rest = &rest[sealing.take(rest, &mut bytes)?..];
        }
        sealing.write_page(&mut bytes)?;
        Ok(bytes)
    }

    /// Writes the header, unless files are plain.
    fn sealing(&self, out: &mut impl Write) -> io::Result<Option<Sealing>> {
        let key = match self {
            Storage::Plain => return Ok(None),
            Storage::Temporary => SealKey::of_process()?,
            Storage::Lasting(key) => key.clone(),
        };
        let salt: Salt = random()?;
        out.write_all(&[MARK, &key.id(), &salt].concat())?;
        Ok(Some(Sealing { cipher: key.cipher(&salt), page: Vec::new(), number: 0 }))
    }
}

impl NewFile {
    /// Writes the rest, and returns the file.
    pub fn finish(mut self) -> io::Result<File> {
        if let Some(sealing) = &mut self.sealing {
            sealing.write_page(&mut self.file)?;
        }
        self.file.into_inner().map_err(io::IntoInnerError::into_error)
    }
}

impl Write for NewFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.sealing {
            Some(sealing) => sealing.take(bytes, &mut self.file),
            None => self.file.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Sealing {
    /// Takes as many bytes as the page has room for.
    fn take(&mut self, bytes: &[u8], out: &mut impl Write) -> io::Result<usize> {
        let taken = bytes.len().min(PAGE - self.page.len());
        self.page.extend_from_slice(&bytes[..taken]);
        if self.page.len() == PAGE {
            self.write_page(out)?;
        }
        Ok(taken)
    }

    fn write_page(&mut self, out: &mut impl Write) -> io::Result<()> {
        // INVARIANT: no nonce is used twice, even if the caller goes on after an error.
        let nonce = padded(self.number);
        self.number += 1;
        let tag = self.cipher.encrypt_inout_detached(&nonce, &[], (&mut *self.page).into());
        self.page.extend_from_slice(&tag.expect("a page is within the cipher's limit"));
        let written = out.write_all(&self.page);
        self.page.clear();
        written
    }
}

impl SealedFile {
    /// `None` if the file is not sealed.
    pub(crate) fn open(file: &File) -> io::Result<Option<SealedFile>> {
        let Some(header) = Header::of_file(file)? else { return Ok(None) };
        let stored = file.metadata()?.len().saturating_sub(HEADER as u64);
        let pages = stored / STORED_PAGE as u64;
        let rest = stored % STORED_PAGE as u64;
        let size = pages * PAGE as u64 + rest.checked_sub(TAG as u64).ok_or_else(damaged)?;
        Ok(Some(SealedFile { cipher: header.cipher()?, file: file.try_clone()?, size }))
    }

    /// A page, which is empty beyond the end.
    pub(crate) fn page(&self, number: u64) -> io::Result<Vec<u8>> {
        let Some(left) = self.size.checked_sub(number.saturating_mul(PAGE as u64)) else {
            return Ok(Vec::new());
        };
        let mut page = vec![0; left.min(PAGE as u64) as usize + TAG];
        read_at(&self.file, &mut page, HEADER as u64 + number * STORED_PAGE as u64)?;
        decrypt(&self.cipher, number, page)
    }
}

/// What [`Storage::seal`] was given. Bytes that are not sealed stay as they are.
pub fn unseal(bytes: Vec<u8>) -> io::Result<Vec<u8>> {
    let Some(header) = Header::parse(&bytes) else { return Ok(bytes) };
    let cipher = header.cipher()?;
    let stored = &bytes[HEADER..];
    if stored.len().is_multiple_of(STORED_PAGE) {
        return Err(damaged());
    }
    let mut content = Vec::with_capacity(stored.len());
    for (number, page) in (0..).zip(stored.chunks(STORED_PAGE)) {
        content.extend(decrypt(&cipher, number, page.to_vec())?);
    }
    Ok(content)
}

/// How a file is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Seal {
    None,
    /// This process has its key.
    Readable,
    Locked,
}

impl Seal {
    pub fn of(path: &Path) -> io::Result<Seal> {
        Ok(match Header::of_file(&File::open(path)?)? {
            None => Seal::None,
            Some(header) if SealKey::find(header.key).is_some() => Seal::Readable,
            Some(_) => Seal::Locked,
        })
    }
}

struct Header {
    key: KeyId,
    salt: Salt,
}

type Salt = [u8; 16];

impl Header {
    fn of_file(file: &File) -> io::Result<Option<Header>> {
        // A pipe can be read only once.
        if !file
            .metadata()
            .is_ok_and(|metadata| metadata.is_file() && metadata.len() >= HEADER as u64)
        {
            return Ok(None);
        }
        let mut bytes = [0; HEADER];
        read_at(file, &mut bytes, 0)?;
        Ok(Header::parse(&bytes))
    }

    fn parse(bytes: &[u8]) -> Option<Header> {
        let (key, rest) = bytes.strip_prefix(MARK)?.split_first_chunk()?;
        Some(Header { key: *key, salt: *rest.first_chunk()? })
    }

    fn cipher(&self) -> io::Result<Box<Aes256Gcm>> {
        let key = SealKey::find(self.key).ok_or_else(locked)?;
        Ok(key.cipher(&self.salt))
    }
}

fn decrypt(cipher: &Aes256Gcm, number: u64, mut page: Vec<u8>) -> io::Result<Vec<u8>> {
    let (text, tag) = page.split_last_chunk_mut::<TAG>().ok_or_else(damaged)?;
    cipher
        .decrypt_inout_detached(&padded(number), &[], text.into(), &(*tag).into())
        .map_err(|_| damaged())?;
    page.truncate(page.len() - TAG);
    Ok(page)
}

/// Reads without moving the file's position, which other readers may share.
#[cfg(unix)]
fn read_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<()> {
    std::os::unix::fs::FileExt::read_exact_at(file, buffer, offset)
}

#[cfg(windows)]
fn read_at(mut file: &File, mut buffer: &mut [u8], mut offset: u64) -> io::Result<()> {
    use std::io::{Seek as _, SeekFrom};
    use std::os::windows::fs::FileExt as _;

    let position = file.stream_position()?;
    while !buffer.is_empty() {
        let length = file.seek_read(buffer, offset)?;
        if length == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        buffer = &mut buffer[length..];
        offset += length as u64;
    }
    file.seek(SeekFrom::Start(position)).map(drop)
}

fn locked() -> io::Error {
    let message = message!(
        "input.encrypted",
        "this copy of raw data is encrypted under a key that is not at hand",
        "此原始数据副本已加密，但找不到对应的密钥"
    );
    io::Error::new(ErrorKind::InvalidData, message)
}

fn damaged() -> io::Error {
    let message = message!(
        "io.failed",
        "an encrypted copy of raw data is damaged or incomplete",
        "原始数据的加密副本已损坏或不完整"
    );
    io::Error::new(ErrorKind::InvalidData, message)
}

/// It is valid in no format, so that ciphertext is never mistaken for data.
const MARK: &[u8] = b"\0\0\0\0\xffmedveil sealed 1\0";
const HEADER: usize = MARK.len() + size_of::<KeyId>() + size_of::<Salt>();
const TAG: usize = 16;
const STORED_PAGE: usize = PAGE + TAG;

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::{Read as _, Seek as _, SeekFrom};

    use super::*;
    use crate::read;

    fn text(size: usize) -> Vec<u8> {
        b"Ada Brook,".iter().copied().cycle().take(size).collect()
    }

    #[test]
    fn a_sealed_file_reads_like_a_plain_one_and_shows_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("copy");
        for size in [0, 9, PAGE - 1, PAGE, 2 * PAGE + 7] {
            let content = text(size);
            Storage::Temporary.write(&path, &content[..]).unwrap();
            assert!(!String::from_utf8_lossy(&fs::read(&path).unwrap()).contains("Brook"));
            assert!(read(&path).unwrap() == content, "{size} bytes");
            assert!(unseal(Storage::Temporary.seal(&content).unwrap()).unwrap() == content);

            // The file that it hands on outlives the reader.
            let file = Content::open(&path).unwrap().into_handle().unwrap();
            let (mut reader, mut rest) = (Content::new(file).unwrap(), Vec::new());
            assert_eq!(reader.size().unwrap(), size as u64);
            reader.seek(SeekFrom::Start(size as u64 / 2)).unwrap();
            reader.read_to_end(&mut rest).unwrap();
            assert!(rest == content[size / 2..], "{size} bytes");
        }
    }

    #[test]
    fn a_file_that_is_cut_off_or_changed_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("copy");
        let whole = Storage::Temporary.seal(&text(2 * PAGE + 7)).unwrap();
        let mut changed = whole.clone();
        changed[HEADER + 5] ^= 1;
        let cut = [0, TAG, STORED_PAGE, STORED_PAGE + TAG, STORED_PAGE + 99];
        for bytes in cut.map(|at| whole[..HEADER + at].to_vec()).into_iter().chain([changed]) {
            fs::write(&path, &bytes).unwrap();
            assert!(read(&path).is_err() && unseal(bytes).is_err());
        }
    }

    #[test]
    fn an_unfinished_file_does_not_read_as_empty() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("copy");
        let mut file = Storage::Temporary.create(&path).unwrap();
        file.write_all(b"Ada Brook").unwrap();
        assert!(read(&path).is_err());
        file.finish().unwrap();
        assert_eq!(read(&path).unwrap(), b"Ada Brook");
    }

    #[test]
    fn a_file_under_an_unknown_key_is_locked() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("copy");
        let mut bytes = Storage::Temporary.seal(b"Ada Brook").unwrap();
        bytes[MARK.len()] ^= 1;
        fs::write(&path, bytes).unwrap();
        assert_eq!(Seal::of(&path).unwrap(), Seal::Locked);
        assert!(read(&path).unwrap_err().to_string().contains("key"));
    }

    /// Nodes keep such files, so their format is fixed.
    #[test]
    fn a_stored_file_opens_under_its_key() {
        let stored = "00000000ff6d65647665696c207365616c656420310048290a7fc332c0eed3bc9612845d2b60\
                      000102030405060708090a0b0c0d0e0f540d45f68166934460ddd2c36b724936b11375f0500e\
                      fcf571";
        SealKey::new(&[7; 32]);
        assert_eq!(unseal(hex::decode(stored).unwrap()).unwrap(), b"Ada Brook");
    }
}
