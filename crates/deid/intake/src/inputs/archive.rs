//! Zip archives. Members are unpacked into temporary files without names, so the paths in an
//! archive never reach the file system.

use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::Arc;

use medveil_errors::Coded;
use medveil_scratch::{SpillStore, Spool, stored_path};
use zip::{CompressionMethod, ZipArchive};

use super::entry::InputFile;
use crate::code_page::{self, MisreadNames};
use crate::packing::{ANY, RATIO};
use crate::source_error::invalid;
use crate::spool::SpoolFile;

/// The maximum number of files and folders in an archive.
const MAX_MEMBERS: usize = 200_000;
/// The most that an archive may unpack to, in GiB.
const MAX_GIB: u64 = 256;
/// The methods of compression that can be read.
const METHODS: [CompressionMethod; 3] =
    [CompressionMethod::STORE, CompressionMethod::DEFLATE, CompressionMethod::DEFLATE64];

/// The reasons why a whole archive is refused.
#[derive(Debug, thiserror::Error, Coded)]
enum ArchiveFault {
    #[error("the archive is damaged or truncated")]
    #[coded("input.damaged", "压缩包已损坏或不完整")]
    Damaged,
    #[error("the archive has more than {MAX_MEMBERS} members; unpack it and give the folder")]
    #[coded("input.too_large", "压缩包中的文件超过 {MAX_MEMBERS} 个；请先解压，再以文件夹作为输入")]
    TooMany,
    #[error(
        "the archive unpacks to more than {RATIO} times its size or more than {MAX_GIB} GiB; if \
         that is intended, unpack it and give the folder"
    )]
    #[coded(
        "input.expansion",
        "压缩包解压后超过自身大小的 {RATIO} 倍或 {MAX_GIB} GiB；如确属正常，请先解压，\
         再以文件夹作为输入"
    )]
    TooLarge,
    #[error("the path of member {0} leads out of the archive")]
    #[coded("input.archive_path", "压缩包中第 {_0} 个文件的路径指向压缩包之外")]
    Escapes(usize),
    #[error("several members have the same name; unpack the archive and give the folder")]
    #[coded("input.archive_path", "压缩包中有同名文件；请先解压，再以文件夹作为输入")]
    RepeatedName,
}

/// The reasons why one member cannot be read.
#[derive(Clone, Copy, Debug, thiserror::Error, Coded)]
pub(crate) enum MemberFault {
    #[error("it is encrypted; unpack the archive with its password and give the folder")]
    #[coded("input.encrypted", "文件已加密；请先用密码解压，再以文件夹作为输入")]
    Encrypted,
    #[error("it is a link or not compressed with Deflate; unpack the archive and give the folder")]
    #[coded(
        "input.compression",
        "该文件是链接，或未采用 Deflate 压缩；请先解压，再以文件夹作为输入"
    )]
    Unsupported,
    #[error("it is damaged")]
    #[coded("input.damaged", "文件已损坏")]
    Damaged,
}

/// The bytes that an archive may still unpack to.
pub(crate) struct UnpackBudget(u64);

impl UnpackBudget {
    /// The budget of an archive. That of a folder is unlimited.
    pub(super) fn of_root(path: &Path) -> UnpackBudget {
        let archive = stored_path(path).metadata().ok().filter(std::fs::Metadata::is_file);
        archive.map_or(UnpackBudget(u64::MAX), |metadata| UnpackBudget::for_size(metadata.len()))
    }

    pub(crate) fn for_size(size: u64) -> UnpackBudget {
        UnpackBudget(size.saturating_mul(RATIO).saturating_add(ANY).min(MAX_GIB << 30))
    }

    pub(crate) fn spend(&mut self, bytes: u64) -> io::Result<()> {
        self.0 = self.0.checked_sub(bytes).ok_or_else(|| invalid(ArchiveFault::TooLarge))?;
        Ok(())
    }
}

/// Whether a file is a zip archive, and not an office document in the same container.
pub(super) fn is_archive(entry: &InputFile) -> bool {
    if !entry.head().is_ok_and(|head| matches!(head[..], [b'P', b'K', 3 | 5, 4 | 6, ..])) {
        return false;
    }
    let office = ["[Content_Types].xml", "_rels/.rels", "xl/workbook.xml", "mimetype"];
    match entry.open().ok().and_then(|file| ZipArchive::new(BufReader::new(file)).ok()) {
        Some(zip) => office.iter().all(|part| zip.index_for_name(part).is_none()),
        None => entry.ends_in(&["zip"]),
    }
}

/// Unpacks all members and puts `prefix` before their names. The limits are checked first.
pub(crate) fn unpack(
    archive: &InputFile,
    prefix: &str,
    misread: &mut MisreadNames,
    budget: &mut UnpackBudget,
) -> io::Result<Vec<InputFile>> {
    let damaged = |_| invalid(ArchiveFault::Damaged);
    let mut zip = ZipArchive::new(BufReader::new(archive.open()?)).map_err(damaged)?;
    if zip.len() > MAX_MEMBERS {
        return Err(invalid(ArchiveFault::TooMany));
    }
    // The reader keeps only the last member of each name.
    if declared_members(archive)?.is_some_and(|declared| declared > zip.len()) {
        return Err(invalid(ArchiveFault::RepeatedName));
    }
    let mut members = Vec::new();
    // All names of an archive have the same code page.
    let mut western = Some(Vec::new());
    for at in 0..zip.len() {
        let member = zip.by_index_raw(at).map_err(damaged)?;
        if member.is_dir() {
            continue;
        }
        budget.spend(member.size())?;
        let name = decode(member.name_raw()).map_or_else(|| member.name().map(Into::into), Ok);
        let name = relative(&name.map_err(damaged)?);
        let name = name.ok_or_else(|| invalid(ArchiveFault::Escapes(at + 1)))?;
        let mut entry = InputFile::new(archive.path.join(&name), format!("{prefix}{name}"));
        let encrypted = member.encrypted().then_some(MemberFault::Encrypted);
        let is_supported = METHODS.contains(&member.compression()) && !member.is_symlink();
        entry.fault = encrypted.or((!is_supported).then_some(MemberFault::Unsupported));
        if std::str::from_utf8(member.name_raw()).is_err() {
            western = western.filter(|_| code_page::is_western(member.name_raw()));
            if let Some(names) = &mut western {
                let meant = relative(&code_page::decode(member.name_raw()));
                names.extend(meant.map(|meant| (entry.name.clone(), format!("{prefix}{meant}"))));
            }
        }
        members.push((at, member.size(), entry));
    }
    western.iter().flatten().for_each(|(listed, meant)| misread.add(listed, meant));
    // An archive may have more members than a process can keep files open.
    let store = Arc::new(SpillStore::temporary(0));
    for (at, size, entry) in members.iter_mut().filter(|(.., entry)| entry.fault.is_none()) {
        let Ok(member) = zip.by_index(*at) else {
            entry.fault = Some(MemberFault::Unsupported);
            continue;
        };
        let mut spool = Spool::new(Arc::clone(&store));
        // One more byte reveals a false size, and makes the reader compare the checksum.
        let copied = io::copy(&mut member.take(*size + 1), &mut spool);
        let content = SpoolFile::new(spool.finish()?);
        match copied {
            Ok(length) if length == *size => entry.content = Some(content),
            Err(error) if error.raw_os_error().is_some() => return Err(error),
            _ => entry.fault = Some(MemberFault::Damaged),
        }
    }
    Ok(members.into_iter().map(|(.., entry)| entry).collect())
}

/// The number of members in the record that ends an archive (APPNOTE 4.3.16); `None` if a Zip64
/// record has it.
fn declared_members(archive: &InputFile) -> io::Result<Option<usize>> {
    /// The record's length without its comment.
    const RECORD: usize = 22;
    let (mut file, mut tail) = (archive.open()?, Vec::new());
    let length = file.seek(SeekFrom::End(0))?;
    file.seek(SeekFrom::Start(length.saturating_sub(RECORD as u64 + u64::from(u16::MAX))))?;
    file.read_to_end(&mut tail)?;
    let number = |bytes: &[u8]| u16::from_le_bytes([bytes[0], bytes[1]]);
    let mut records = memchr::memmem::rfind_iter(&tail, b"PK\x05\x06").map(|start| &tail[start..]);
    let record = records.find(|record| {
        record.len() >= RECORD && record.len() == RECORD + usize::from(number(&record[20..]))
    });
    Ok(record
        .map(|record| number(&record[10..]))
        .filter(|count| *count < u16::MAX)
        .map(usize::from))
}

/// A name in UTF-8, or in GBK as Chinese Windows writes it without saying so.
pub(super) fn decode(name: &[u8]) -> Option<String> {
    let decoded = [encoding_rs::UTF_8, encoding_rs::GB18030]
        .into_iter()
        .find_map(|encoding| encoding.decode_without_bom_handling_and_without_replacement(name));
    decoded.map(Into::into)
}

/// The path of a member in a release; `None` if it would lead outside.
fn relative(name: &str) -> Option<String> {
    let parts: Vec<&str> =
        name.split(['/', '\\']).filter(|part| !matches!(*part, "" | ".")).collect();
    (!parts.is_empty() && !parts.contains(&".."))
        .then(|| parts.join("/").replace(|c: char| c == ':' || c.is_control(), "_"))
}
