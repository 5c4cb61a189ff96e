//! One file among the inputs: its container, its format and its sources.

use std::io;
use std::path::{Path, PathBuf};

use medveil_deid_core::csv::encoding::Encoding;
use medveil_dicom::Image;
use medveil_documents::{Container, json_lines};
use medveil_scratch::{Content, Spool};
use medveil_table::ParquetPart;
use medveil_table::csv::Unquoted;

use super::archive::MemberFault;
use super::{sheets, statistical};
use crate::format::Format;
use crate::formats::recognise::UnknownFile;
use crate::formats::{documents, images};
use crate::packing::Packing;
use crate::source::data_files::{ends_in, head};
use crate::source::{Source, Sources, bare};
use crate::source_error::{SourceError, invalid, read_error};
use crate::spool::SpoolFile;

/// A file whose format is not known yet.
#[derive(Clone)]
pub(crate) struct InputFile {
    /// Its path. That of a member follows the path of its archive.
    pub(crate) path: PathBuf,
    /// Its name in the inputs, with `/` between folders.
    pub(crate) name: String,
    /// The content, if it does not lie at `path`.
    pub(crate) content: Option<SpoolFile>,
    /// Why a member of an archive has no content.
    pub(crate) fault: Option<MemberFault>,
    /// Whether it comes from a pipe or a query, and so has no extension.
    pub(crate) is_piped: bool,
    /// The first bytes, while the file is being recognised.
    pub(crate) head: Option<Vec<u8>>,
}

impl InputFile {
    pub(crate) fn new(path: PathBuf, name: String) -> InputFile {
        InputFile { path, name, content: None, fault: None, is_piped: false, head: None }
    }

    /// A copy that does not read its first bytes again.
    pub(super) fn with_head(&self) -> Result<InputFile, SourceError> {
        Ok(InputFile { head: Some(self.head()?), ..self.clone() })
    }

    pub(crate) fn open(&self) -> io::Result<Content> {
        match (&self.content, self.fault) {
            (_, Some(fault)) => Err(invalid(fault)),
            (Some(content), _) => Ok(content.open()),
            (None, _) => Content::open(&self.path),
        }
    }

    pub(super) fn head(&self) -> Result<Vec<u8>, SourceError> {
        self.stored_head().map_err(|error| read_error(&self.path, error))
    }

    fn stored_head(&self) -> io::Result<Vec<u8>> {
        self.head.clone().map_or_else(|| head(self.open()?), Ok)
    }

    pub(super) fn is_parquet(&self) -> bool {
        self.head().is_ok_and(|head| head.starts_with(b"PAR1"))
    }

    pub(crate) fn as_part(&self) -> ParquetPart {
        let entry = self.clone();
        ParquetPart::new(move || entry.open()?.into_handle())
    }

    /// The first bytes after decompression.
    pub(super) fn unpacked_head(&self) -> io::Result<Vec<u8>> {
        let outer = self.stored_head()?;
        match Packing::of_head(&outer) {
            Packing::Plain => Ok(outer),
            packing => head(packing.decoder(self.open()?)?),
        }
    }

    /// Whether it has one of these extensions, apart from that of a compression.
    pub(crate) fn ends_in(&self, extensions: &[&str]) -> bool {
        ends_in(Path::new(bare(&self.name)), extensions)
    }

    /// Adds the file, or the tables inside it.
    pub(super) fn add(
        &self,
        declared: Option<Format>,
        scope: Scope,
        sources: &mut Sources,
    ) -> Result<(), SourceError> {
        let path = self.path.as_path();
        let (shown, fail) = (|| path.display().to_string(), |error| read_error(path, error));
        let mut head = self.head()?;
        let is_image = images::is_image(path, &head) || medveil_dicom::is_image(&head);
        if declared.map_or(is_image && !self.is_piped, |format| format == Format::Dicom) {
            return self.add_image(sources).map_err(fail);
        }
        let (compression, mut inner) = (Packing::of_head(&head), self.clone());
        if compression != Packing::Plain {
            if scope == Scope::Registered {
                return Err(SourceError::Compressed { path: shown() });
            }
            let text = compression.unpack(self.open().map_err(fail)?);
            let text = text.map_err(|error| SourceError::Unpack { path: shown(), error })?;
            (inner.content, inner.head) = (Some(SpoolFile::new(text)), None);
            head = inner.head()?;
        }
        let (name, open) = (bare(&self.name), || inner.open());
        let may_be = |format| scope >= Scope::ByName && declared.is_none_or(|own| own == format);
        if may_be(Format::Csv)
            && json_lines::detect(name, &head)
            && (declared.is_some() || json_lines::has_notes(&head))
        {
            sources
                .files
                .push(open().and_then(|file| documents::table(path, name, file)).map_err(fail)?);
            return Ok(());
        }
        let container = may_be(Format::Text).then(|| Container::detect(name, &head)).flatten();
        let declared = container.map(|_| Format::Text).or(declared);
        if container.is_none() && sheets::is_workbook(&head) {
            if scope == Scope::Registered {
                return Err(SourceError::NotPlain { path: shown() });
            }
            return sheets::add(path, name, &open, None, sources);
        }
        if scope >= Scope::ByName
            && let Some(package) = statistical::StatisticsPackage::detect(&head)
        {
            sources.files.extend(package.sources(path, name, &open).map_err(fail)?);
            return Ok(());
        }
        let unknown = UnknownFile { path, name: Path::new(name), head: &head };
        let format = declared.map_or_else(|| unknown.format(scope == Scope::Registered), Ok)?;
        let name =
            match format.facts().endings.first().filter(|_| self.is_piped && container.is_none()) {
                Some(extension) => format!("{}.{extension}", self.name),
                None => self.name.clone(),
            };
        let mut source = Source::new(self.path.clone(), name, format, inner.size().map_err(fail)?);
        source.is_declared = declared.is_some();
        (source.text, source.container) = (inner.content, container);
        if compression != Packing::Plain {
            source.packing = Packing::of_name(Path::new(&source.name));
        }
        if format == Format::Csv && scope >= Scope::ByName {
            let delimiter = super::declared::reading().0.delimiter;
            quote_fields(&mut source, &head, delimiter).map_err(fail)?;
        }
        sources.files.push(source);
        Ok(())
    }

    pub(crate) fn size(&self) -> io::Result<u64> {
        match &self.content {
            Some(content) => content.size(),
            None => Content::open(&self.path)?.size(),
        }
    }

    fn add_image(&self, sources: &mut Sources) -> io::Result<()> {
        let path = match &self.content {
            Some(content) => sources.unpacked_images.add(content)?,
            None => self.path.clone(),
        };
        sources.images.push(Image { path, name: self.name.clone(), size: self.size()? });
        Ok(())
    }
}

/// Replaces the text of an export without quoting by one that a CSV reader understands.
fn quote_fields(source: &mut Source, head: &[u8], delimiter: Option<u8>) -> io::Result<()> {
    let file = source.input()?;
    let Some(unquoted) = Unquoted::detect(head, &file, delimiter) else { return Ok(()) };
    let mut quoted = Spool::temporary();
    unquoted.quote(&file, &mut quoted)?;
    let quoted = quoted.finish()?;
    source.before_quoting = Some((source.text.take(), source.size));
    source.size = quoted.size()?;
    source.text = Some(SpoolFile::new(quoted));
    source.encoding = unquoted.is_converted().then_some(Encoding::Utf8);
    Ok(())
}

/// Decides on quoting again, with the `delimiter` of a receipt. Tables read as stored stay
/// unquoted.
pub fn quote_as_recorded(source: &mut Source, delimiter: u8) -> io::Result<()> {
    if source.format != Format::Csv || source.is_converted || source.as_stored {
        return Ok(());
    }
    if let Some(original) = source.before_quoting.take() {
        (source.text, source.size) = original;
        source.encoding = None;
    }
    let head = head(source.content()?)?;
    quote_fields(source, &head, Some(delimiter))
}

/// The files that count as data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// Files with a data extension and without a container, as a consortium registers them.
    Registered,
    /// Also workbooks and compressed files. No record is rewritten and no such file is skipped.
    Exact,
    /// Files with a data extension, except side files. Commands that release nothing read these.
    ByName,
    /// Also files whose content shows data, and archives in folders, but not the viewer on a CD.
    /// A run releases these.
    ByContent,
}

#[cfg(test)]
mod tests {
    use medveil_table::Hints;

    use super::*;

    #[test]
    fn quoting_follows_the_stated_or_recorded_delimiter() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.csv");
        let open = |delimiter| {
            crate::inputs::declared::declare_hints(Hints { delimiter, ..Hints::default() });
            crate::discovery::only(&path).unwrap()
        };
        let text = |source: &Source| io::read_to_string(source.content().unwrap()).unwrap();
        let commas = "a|b|c,size\n\"x|y|z\",1\n\"u|v|w\",2\n";
        for (delimiter, raw, expected) in [
            (b'^', "id^size\n1^\"big\n", "id^size\n1^\"\"\"big\"\n"),
            (b'|', "id|a,b,c\n1|\"d,e,f\n", "id|a,b,c\n1|\"\"\"d,e,f\"\n"),
            (b',', commas, commas),
        ] {
            std::fs::write(&path, raw).unwrap();
            assert_eq!(text(&open(Some(delimiter))), expected);
            let mut source = open(None);
            quote_as_recorded(&mut source, delimiter).unwrap();
            assert_eq!(text(&source), expected);
        }
    }
}
