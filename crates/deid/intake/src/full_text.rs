//! All the text in a file or folder, for a search that must overlook nothing.
//!
//! Unlike discovery, it asks of no file whether it is data. Each is unpacked as far as possible,
//! and whatever stays closed is named.

use std::fs;
use std::io::{self, Read};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use medveil_deid_core::job::Job;
use medveil_documents::{Container, DocumentError, MAX_SIZE};
use medveil_errors::{Coded, Message, io_error, phrase};
use medveil_sheets::Workbook;
use medveil_table::ParquetTable;
use memchr::memmem;

use super::office;
use crate::code_page::MisreadNames;
use crate::discovery::Discovery;
use crate::error::DatasetError;
use crate::format::Format;
use crate::inputs::archive::{self, UnpackBudget};
use crate::inputs::entry::InputFile;
use crate::inputs::{readable, sheets, statistical, tar};
use crate::packing::Packing;
use crate::source::Source;
use crate::source_error::read_error;
use crate::spool::{self, SpoolFile};

/// The most containers around a file.
const MAX_DEPTH: usize = 8;

/// A file that could not be searched, or only in part.
#[derive(Clone, Debug)]
pub struct Unsearched {
    /// Its path. That of a member follows the path of its archive.
    pub file: PathBuf,
    pub reason: Message,
}

/// Receives text in any encoding, or bytes that may contain some.
type TextSink<'a> = &'a mut (dyn FnMut(&mut dyn Read) -> io::Result<()> + Send);

/// Passes the names and texts of all files under `path` to `sink`, some of them more than once.
///
/// # Errors
/// `path` does not exist, or the job is cancelled.
pub fn read_full_text(
    path: &Path,
    job: &Job<'_>,
    sink: TextSink<'_>,
) -> Result<Vec<Unsearched>, DatasetError> {
    let fail = |error| read_error(path, error);
    let mut reader =
        FullTextReader { job, sink, budget: UnpackBudget::for_size(0), unsearched: Vec::new() };
    if path.is_dir() {
        reader.read_folder(path).map_err(fail)?;
    } else if path.as_os_str() == spool::STDIN {
        reader.read_file(path, Some(spool::of_stdin().map_err(fail)?));
    } else if path.is_file() {
        reader.read_file(path, None);
    } else if path.exists() {
        // A pipe can be read only once.
        let copy = fs::File::open(path).and_then(SpoolFile::copy_of);
        reader.read_file(path, Some(copy.map_err(fail)?));
    } else {
        for sheet in Discovery::new(&[path.to_owned()])?.report_skipped() {
            sheet.content().and_then(|text| reader.emit(text)).map_err(fail)?;
        }
    }
    job.check().map_err(|error| DatasetError::Table { file: path.display().to_string(), error })?;
    Ok(reader.unsearched)
}

struct FullTextReader<'a> {
    job: &'a Job<'a>,
    sink: TextSink<'a>,
    /// What the current file may still unpack to, over all its levels.
    budget: UnpackBudget,
    unsearched: Vec<Unsearched>,
}

impl FullTextReader<'_> {
    fn read_folder(&mut self, folder: &Path) -> io::Result<()> {
        let mut children = fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()?;
        children.sort_by_key(fs::DirEntry::file_name);
        for child in children {
            let (path, kind) = (child.path(), child.file_type()?);
            if kind.is_file() {
                self.read_file(&path, None);
            } else if kind.is_dir() {
                self.emit(child.file_name().as_encoded_bytes())?;
                self.read_folder(&path).unwrap_or_else(|error| self.note(&path, error));
            } else {
                // A link may lead to the searcher's own data, and a device may never end.
                self.note(&path, phrase!("it is a link or a device", "这是链接或设备文件"));
            }
        }
        Ok(())
    }

    fn read_file(&mut self, path: &Path, content: Option<SpoolFile>) {
        let name = readable(path.file_name().unwrap_or_default());
        let entry = InputFile { content, ..InputFile::new(path.to_owned(), name) };
        self.budget = UnpackBudget::for_size(entry.size().unwrap_or(0));
        self.read_entry(&entry, 0);
    }

    fn read_entry(&mut self, entry: &InputFile, depth: usize) {
        if self.job.check().is_ok()
            && let Err(error) = self.unpack(entry, depth)
        {
            self.note(&entry.path, error);
            // Its bytes may still show some text. A second failure would tell nothing new.
            let _ = entry.open().and_then(|file| self.emit(file));
        }
    }

    fn unpack(&mut self, entry: &InputFile, depth: usize) -> io::Result<()> {
        self.emit(entry.name.as_bytes())?;
        if depth > MAX_DEPTH {
            return Err(DocumentError::TooMany(MAX_DEPTH, "levels of nesting").into());
        }
        let head = crate::inputs::head(entry.open()?)?;
        let compression = Packing::of_head(&head);
        if compression != Packing::Plain {
            let content = SpoolFile::new(compression.unpack(entry.open()?).map_err(io_error)?);
            self.budget.spend(content.size()?)?;
            self.read_entry(&InputFile { content: Some(content), ..entry.clone() }, depth + 1);
        } else if matches!(head[..], [b'P', b'K', 3 | 5, 4 | 6, ..]) {
            let names = &mut MisreadNames::default();
            for member in archive::unpack(entry, "", names, &mut self.budget)? {
                self.read_entry(&member, depth + 1);
            }
        } else if tar::is_tar(&head) {
            tar::unpack(entry, |member| self.read_entry(&member, depth + 1))?;
        } else if head.starts_with(b"PAR1") {
            self.read_parquet(entry)?;
        } else if let Some(package) = statistical::StatisticsPackage::detect(&head) {
            for table in package.sources(&entry.path, &entry.name, &|| entry.open())? {
                self.emit(table.content()?)?;
            }
            // Labels of values are no cells.
            self.emit(entry.open()?)?;
        } else if sheets::is_workbook(&head) && !entry.ends_in(&["doc", "ppt", "msg"]) {
            self.read_old_workbook(entry)?;
        } else {
            self.read_document(entry, &head, depth)?;
        }
        Ok(())
    }

    fn read_document(&mut self, entry: &InputFile, head: &[u8], depth: usize) -> io::Result<()> {
        let container = Container::detect(&entry.name, head)
            .filter(|kind| matches!(kind, Container::Pdf | Container::Rtf | Container::Html));
        if container.is_none() && !is_text(head) {
            if medveil_dicom::is_image(head) {
                return self.emit(entry.open()?);
            }
            return Err(io_error(phrase!(
                "a picture or an unsupported format; convert it to text, or unpack it",
                "这是图片或不支持的格式；请转换为文本或先行解压"
            )));
        }
        self.emit(entry.open()?)?;
        let mut bytes = Vec::new();
        entry.open()?.take(MAX_SIZE as u64 + 1).read_to_end(&mut bytes)?;
        if entry.ends_in(&["xml"]) {
            self.emit(office::text(&String::from_utf8_lossy(&bytes)).as_bytes())?;
        }
        for (number, attachment) in (1..).zip(attachments(&bytes)) {
            let attachment = attachment.ok_or(DocumentError::Damaged("Base64"))?;
            let content = Some(SpoolFile::copy_of(&attachment[..])?);
            let name = format!("#{number}");
            let inner = InputFile { content, ..InputFile::new(entry.path.join(&name), name) };
            self.read_entry(&inner, depth + 1);
        }
        if bytes.len() > MAX_SIZE && attachments(&bytes).next().is_some() {
            return Err(DocumentError::TooLarge.into());
        }
        let Some(container) = container else { return Ok(()) };
        let extracted = container.extract(&bytes, &|_| None)?;
        self.emit(extracted.text.as_bytes())?;
        let has_more = extracted.omitted > 0 || memmem::find(&bytes, b"/EmbeddedFile").is_some();
        if has_more && container != Container::Html {
            let reason = phrase!(
                "it has pictures, attachments, form fields or struck-out text",
                "其中含有图片、附件、表单域或带删除线的文字"
            );
            self.note(&entry.path, reason);
        }
        Ok(())
    }

    /// Reads `.xls`. Later workbooks are archives of XML.
    fn read_old_workbook(&mut self, entry: &InputFile) -> io::Result<()> {
        let mut book = Workbook::open_content(&|| entry.open()).map_err(io_error)?;
        for sheet in book.sheets().to_vec() {
            match book.spooled_table(&sheet) {
                Ok(Some(table)) => self.emit(table.text.open())?,
                Ok(None) => {}
                Err(error) => self.note(&entry.path, error),
            }
        }
        self.emit(entry.open()?)
    }

    fn read_parquet(&mut self, entry: &InputFile) -> io::Result<()> {
        let (path, name) = (entry.path.clone(), entry.name.clone());
        let mut source = Source::new(path, name, Format::Parquet, entry.size()?);
        source.parquet = Some(ParquetTable::new(vec![entry.as_part()], None)?);
        let (sink, mut emitted, mut blank) = (&mut *self.sink, Ok(()), None::<Vec<usize>>);
        let read = source.read_rows(self.job, &mut |cells| {
            match &mut blank {
                Some(columns) => columns.retain(|at| cells[*at].is_empty()),
                None => blank = Some((0..cells.len()).collect()),
            }
            emitted = sink(&mut cells.join("\t").as_bytes());
            if emitted.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        read.map_err(io_error).and(emitted)?;
        match blank.unwrap_or_default().len() {
            0 => Ok(()),
            count => Err(io_error(phrase!(
                "columns that are empty, binary or nested: {count}",
                "有 {count} 列为空，或为二进制、嵌套类型"
            ))),
        }
    }

    fn emit(&mut self, mut text: impl Read) -> io::Result<()> {
        (self.sink)(&mut text)
    }

    fn note(&mut self, file: &Path, reason: impl Coded) {
        self.unsearched.push(Unsearched { file: file.to_owned(), reason: reason.to_message() });
    }
}

/// Whether a file begins like text in any encoding.
fn is_text(head: &[u8]) -> bool {
    let is_utf16 = head.starts_with(b"\xff\xfe") || head.starts_with(b"\xfe\xff");
    is_utf16 || !head.iter().any(|byte| matches!(byte, 1..=8))
}

/// The Base64 parts of e-mails (RFC 2045) and `data:` URLs (RFC 2397); `None` for a damaged one.
fn attachments(text: &[u8]) -> impl Iterator<Item = Option<Vec<u8>>> {
    const MAX_HEADERS: usize = 4096;
    let in_urls = memmem::find_iter(text, b";base64,").map(|at| at + ";base64,".len());
    let in_mails = memchr::memchr_iter(b':', text).filter_map(|at| {
        let field = text.get(at.checked_sub("encoding".len())?..at + ": base64".len())?;
        field.eq_ignore_ascii_case(b"encoding: base64").then_some(())?;
        let is_blank_line = |pair: &[u8]| matches!(pair, [b'\n', b'\r' | b'\n']);
        Some(at + text[at..].windows(2).take(MAX_HEADERS).position(is_blank_line)?)
    });
    in_urls.chain(in_mails).map(|start| {
        let letters = text[start..].iter().copied().filter(|byte| !b"\r\n".contains(byte));
        let code = letters.take_while(|byte| byte.is_ascii_alphanumeric() || b"+/".contains(byte));
        STANDARD_NO_PAD.decode(code.collect::<Vec<_>>()).ok()
    })
}
