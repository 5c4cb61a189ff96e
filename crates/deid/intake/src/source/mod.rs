//! The inputs of a run.

pub(crate) mod data_files;
pub mod note_patient;

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use medveil_classifier::locator::Located;
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::csv::encoding::Encoding;
use medveil_deid_core::job::Job;
use medveil_dicom::Image;
use medveil_documents::Container;
use medveil_schema::variables::Shape;
use medveil_schema::{Cells, Header, Inclusion, StatedLayout};
use medveil_scratch::Content;
use medveil_table::{
    CachedCsv, Codec, ParquetPart, ParquetTable, StoredTable, TableError, TableInput,
};
use medveil_words::Words;

use crate::code_page::MisreadNames;
use crate::error::DatasetError;
use crate::format::Format;
use crate::hidden_parts::Hidden;
use crate::housekeeping;
use crate::loss::Loss;
use crate::packing::Packing;
use crate::skipped::Skipped;
use crate::source_error::SourceError;
use crate::spool::{NamedHandles, SpoolFile};
use crate::statements::Layouts;

pub use self::data_files::{bare, holds_data, is_named_as_workbook, names, parts};
pub use self::data_files::{has_packed_data, is_data, is_named_as_image};

/// One input: a file, or a table inside a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// The place of the file. If a workbook has several sheets, the name of the sheet follows that
    /// of the workbook: `visits.xlsx/Inpatients`.
    pub path: PathBuf,
    /// Its path in the release, with `/` between parts.
    pub name: String,
    pub format: Format,
    /// Its size in bytes.
    pub size: u64,
    /// The text, if it was extracted from another file.
    pub text: Option<SpoolFile>,
    /// The original `text` and `size` of an export whose fields had to be quoted.
    pub before_quoting: Option<(Option<SpoolFile>, u64)>,
    /// The images, if the source consists of images.
    pub images: Arc<[Image]>,
    /// The container in which it is released.
    pub packing: Packing,
    /// The parts of its file that stay behind.
    pub hidden: Hidden,
    /// The text of a sheet with its hidden rows, if `text` lacks any.
    pub all_rows: Option<SpoolFile>,
    /// What a person has stated about the way it lies in its file.
    pub layout: StatedLayout,
    /// The name that the dictionary gives it. A running study may keep another.
    pub stated_name: Option<String>,
    /// Whether the dictionary or the study has decided its name in the release.
    pub has_lasting_name: bool,
    /// Whether it is read as registered datasets require: Parquet with its
    /// stored types, each part as a table, and kinds from the first records alone.
    pub as_stored: bool,
    /// The Parquet table, unless it is read with its stored types.
    pub parquet: Option<ParquetTable>,
    /// Whether the receipt binds it as a registration does.
    pub binds_as_registered: bool,
    /// The beginning of a CSV file, while a run reads it.
    pub cached: Option<Arc<CachedCsv>>,
    /// The records of a table, while a run passes over them.
    pub stored: Option<Arc<StoredTable>>,
    /// What FHIR NDJSON lacks, as the latest run has found.
    pub outline: medveil_fhir::Outline,
    /// Where the variables of a table are, unless each is a plain column.
    pub located: Option<Arc<Located>>,
    /// How the passes before the release read those variables.
    pub shape: Option<Arc<Shape>>,
    /// Whether it is a folder of parts, and a number that their names skip.
    pub is_joined: bool,
    pub missing_part: Option<u32>,
    /// The delimiter of converted text.
    pub delimiter: u8,
    /// Whether the run repeats a legacy release that a cluster wrote in parts.
    pub in_parts: bool,
    /// Whether it was found in a folder or an archive, and so its loss may be accepted.
    pub in_folder: bool,
    /// Whether the plan releases none of its columns, as an attempt at the run has shown.
    pub releases_nothing: bool,
    /// Its name in the inputs, if it has another in the release.
    pub origin: Option<String>,
    /// The encoding of `text`, if it is known.
    pub encoding: Option<Encoding>,
    /// The encoding and labels of a statistical file, if a cut character has hidden them.
    pub uncut: Option<(Encoding, BTreeMap<String, String>)>,
    /// The text of a statistical file with its corrections, if it has any.
    pub corrected: Option<SpoolFile>,
    /// The number of rows above the header, if it is known.
    pub rows_above: Option<u32>,
    /// Whether `text` is CSV that was made from parts, JSON lines or a statistical file.
    pub is_converted: bool,
    /// Whether the user or a container has stated its format.
    pub is_declared: bool,
    /// The delimiter that its lines seem to have, but with which it is not read.
    pub ignored_delimiter: Option<char>,
    /// The container of a note, unless it is plain text.
    pub container: Option<Container>,
    /// The patient of a note, if the other files of the run know them.
    pub patient: Option<Arc<note_patient::NotePatient>>,
    pub labels: BTreeMap<String, String>,
    /// The columns of a sheet that hold numbers or dates.
    pub typed_columns: Vec<usize>,
    /// The names of the columns that keep these types in the release.
    pub typed_names: Vec<String>,
    /// Keeps the images that were unpacked from archives.
    pub unpacked_images: NamedHandles,
}

/// Opens the bytes of a source.
pub fn content(source: &Source) -> Result<Content, DatasetError> {
    source
        .content()
        .map_err(|error| DatasetError::File { file: source.path.display().to_string(), error })
}

/// Opens a table for one operation.
pub fn open(source: &Source) -> Result<TableInput<'_>, DatasetError> {
    source
        .open_table(source.codec()?)
        .map_err(|error| DatasetError::File { file: source.path.display().to_string(), error })
}

/// Lets CSV files keep their beginnings between passes, in a quarter of the memory for caches.
pub fn cache_heads(sources: &mut [Source], job: &Job<'_>) {
    let mut room = job.cache_memory() as u64 / 4;
    for source in sources {
        let is_plain_csv = source.format == Format::Csv && source.text.is_none();
        let rest = room.checked_sub(source.size.min(CachedCsv::CAPACITY)).filter(|_| is_plain_csv);
        source.cached = rest.map(|_| Arc::default());
        room = rest.unwrap_or(room);
    }
}

impl Source {
    /// A plain file.
    pub(super) fn new(path: PathBuf, name: String, format: Format, size: u64) -> Source {
        Source {
            path,
            name,
            format,
            size,
            text: None,
            images: Arc::default(),
            packing: Packing::Plain,
            hidden: Hidden::default(),
            all_rows: None,
            layout: StatedLayout::default(),
            stated_name: None,
            has_lasting_name: false,
            as_stored: false,
            parquet: None,
            binds_as_registered: false,
            cached: None,
            stored: None,
            outline: medveil_fhir::Outline::default(),
            located: None,
            shape: None,
            is_joined: false,
            missing_part: None,
            before_quoting: None,
            delimiter: b',',
            in_parts: false,
            in_folder: false,
            releases_nothing: false,
            origin: None,
            encoding: None,
            is_converted: false,
            is_declared: false,
            ignored_delimiter: None,
            container: None,
            patient: None,
            labels: BTreeMap::new(),
            typed_columns: Vec::new(),
            typed_names: Vec::new(),
            uncut: None,
            corrected: None,
            rows_above: None,
            unpacked_images: NamedHandles::default(),
        }
    }

    /// The variable labels of a SAS, SPSS or Stata table, by column name. They are raw input.
    pub fn labels(&self) -> &BTreeMap<String, String> {
        &self.labels
    }

    /// Its name in the inputs. Unlike [`name`](Source::name), it must not appear in a release.
    pub fn input_name(&self) -> &str {
        self.origin.as_deref().unwrap_or(&self.name)
    }

    /// Gives it another name in the release.
    pub fn rename(&mut self, name: String) {
        if name != self.name {
            self.origin.get_or_insert(std::mem::replace(&mut self.name, name));
        }
    }

    /// The files of a source of images, in the order of their names. Other sources have none.
    pub fn images(&self) -> &[Image] {
        &self.images
    }

    /// Opens the content at its start.
    pub fn content(&self) -> std::io::Result<Content> {
        match (&self.text, &self.parquet) {
            (Some(text), _) => Ok(text.open()),
            (None, Some(table)) if self.is_joined => Content::new(table.open()?),
            (None, _) => Content::open(&self.path),
        }
    }

    /// Its file, which may be a mere handle.
    pub(super) fn input(&self) -> std::io::Result<File> {
        self.parquet.as_ref().map_or_else(|| self.content()?.into_handle(), ParquetTable::open)
    }

    pub fn as_part(&self) -> ParquetPart {
        let source = self.clone();
        ParquetPart::new(move || source.content()?.into_handle())
    }

    /// The format of a source that must be a table.
    pub fn codec(&self) -> Result<Codec, SourceError> {
        let format = self.format.facts().as_table;
        let path = || self.path.display().to_string();
        self.format.table().ok_or_else(|| SourceError::Later { path: path(), format })
    }

    /// The source as a table in this format, for one operation.
    pub(super) fn open_table(&self, codec: Codec) -> std::io::Result<TableInput<'_>> {
        let input = codec.input(self.input()?).cached_in(self.cached.as_deref());
        Ok(if self.spread().is_some() { input.head_of_cluster() } else { input })
    }

    /// Passes every block of a table's records to `each`, in order, wherever they are.
    pub fn cells(
        &self,
        each: &mut (dyn FnMut(&dyn Cells) + Send),
        job: &Job<'_>,
    ) -> Result<Result<(), TableError>, DatasetError> {
        Ok(match self.spread() {
            Some(spread) => spread.cells(each, job),
            None => medveil_table::cells(open(self)?, each, job),
        })
    }

    /// The same job with the known hints for this source. The format of text that was extracted
    /// here need not be detected.
    pub fn job<'a>(&self, job: &Job<'a>) -> Job<'a> {
        Job { hints: self.hints(job.hints), ..*job }
    }

    pub fn hints(&self, hints: Hints) -> Hints {
        let hints = stated_hints(hints, &self.layout);
        let encoding = match self.encoding {
            Some(Encoding::Utf8) => self.encoding,
            detected => hints.encoding.or(detected),
        };
        let hints = Hints { skip_rows: hints.skip_rows.or(self.rows_above), ..hints };
        match self.packing {
            Packing::Sheet => {
                Hints { encoding: Some(Encoding::Utf8), delimiter: Some(b','), ..hints }
            }
            _ if self.is_converted => {
                let (delimiter, header, skip_rows) = (Some(self.delimiter), Some(true), Some(0));
                let header_rows = hints.header_rows.and(Some(1));
                Hints { encoding, delimiter, header, header_rows, skip_rows, ..hints }
            }
            _ => Hints { encoding, ..hints },
        }
    }
}

/// The files that were found.
#[derive(Debug, Default)]
pub struct Sources {
    /// The files, in the order of their names.
    pub files: Vec<Source>,
    /// Files in folders that are no data, by name. They are not released.
    pub skipped: Vec<String>,
    /// The skipped files and parts of workbooks that a person may have written.
    pub skipped_parts: Vec<Skipped>,
    /// The files that a run has read, but of which its study lists nothing.
    pub unlisted: Vec<Source>,
    /// Images. They become one source when all of them are found.
    pub images: Vec<Image>,
    pub unpacked_images: NamedHandles,
    /// Files in folders that cannot be read.
    pub unreadable: Vec<UnreadableFile>,
    /// What the listing shows to be missing.
    pub gaps: Vec<Loss>,
    /// The skipped files that have no content, by name.
    pub empty: Vec<String>,
    /// Why files were skipped although they may hold data, by name.
    pub explanations: Vec<(String, Words)>,
    /// Names in archives that are listed in the wrong code page.
    pub misread_names: MisreadNames,
    /// The statements by which the files are read, and those that have applied, by file.
    pub layouts: Arc<Layouts>,
    pub stated: BTreeMap<String, StatedLayout>,
    /// The workbooks and sheets that were met, as the dictionary names them.
    pub sheets: Vec<String>,
}

/// A file of a folder that cannot even be listed as a source.
#[derive(Debug)]
pub struct UnreadableFile {
    pub name: String,
    /// Its size in bytes; 0 for a folder.
    pub size: u64,
    pub(super) error: SourceError,
}

impl Sources {
    /// Fails with the first file that cannot be read.
    pub fn strict(mut self) -> Result<Sources, SourceError> {
        let first = self.unreadable.drain(..).next();
        first.map_or(Ok(self), |file| Err(file.error))
    }

    /// Leaves out the file at `path`, which the inputs call `name`.
    pub(super) fn skip(&mut self, path: &Path, name: String) {
        if !housekeeping::is_housekeeping(path, &name) {
            self.skipped_parts.push(Skipped::whole_file(path.to_owned()));
        }
        self.skipped.push(name);
    }

    pub(super) fn explain(&mut self, name: &str, words: Words) {
        self.explanations.push((name.to_owned(), words));
    }

    /// The number of files with data, readable or not.
    pub(super) fn count(&self) -> usize {
        self.files.len() + self.images.len() + self.unreadable.len()
    }

    /// Sorts the files by name, and fails if two have the same.
    pub fn sort(&mut self) -> Result<(), SourceError> {
        // A table often comes in several formats: `dm.csv`, `dm.xpt`, `dm.sav`.
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        self.files.iter().for_each(|file| *counts.entry(file.name.clone()).or_default() += 1);
        for file in self.files.iter_mut().filter(|file| file.is_converted && counts[&file.name] > 1)
        {
            let extension = file.path.extension().unwrap_or_default().to_string_lossy();
            file.name = format!("{}.{extension}.csv", file.name.trim_end_matches(".csv"));
        }
        self.files.sort_by(|a, b| a.name.cmp(&b.name));
        match self.files.windows(2).find(|pair| pair[0].name == pair[1].name) {
            Some(pair) => Err(SourceError::Twice { name: pair[0].name.clone() }),
            None => Ok(()),
        }
    }
}

/// The `options` of a run, and what a layout states about the rest.
pub(crate) fn stated_hints(options: Hints, layout: &StatedLayout) -> Hints {
    // An option about the header replaces the whole statement about it.
    let header = layout.header.filter(|_| options.header.is_none());
    let header_rows = match header {
        Some(Header::Yes) => Some(1),
        Some(Header::TwoRows) => Some(2),
        Some(Header::No) | None => None,
    };
    // The rows above a range are blank, so the header is the first row that is not.
    let skip_rows = layout.skip_rows.or(layout.range.as_ref().map(|_| 0));
    Hints {
        encoding: options.encoding.or_else(|| Encoding::from_label(layout.encoding.as_deref()?)),
        delimiter: options.delimiter.or_else(|| u8::try_from(layout.delimiter?).ok()),
        header: options.header.or(header.map(|header| header != Header::No)),
        header_rows: options.header_rows.or(header_rows),
        keeps_totals: options.keeps_totals || layout.totals == Some(Inclusion::Read),
        skip_rows: options.skip_rows.or(skip_rows),
        ..options
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::discovery::only;
    use crate::inputs as intake;
    use crate::inputs::discover_plain;
    use crate::inputs::entry::Scope;

    fn file(folder: &Path, name: &str, content: &[u8]) -> PathBuf {
        let path = folder.join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, content).unwrap();
        path
    }

    #[test]
    fn formats_are_told_by_content() {
        let folder = tempfile::tempdir().unwrap();
        let of = |name: &str, content: &[u8]| {
            only(&file(folder.path(), name, content)).map(|source| source.format)
        };
        assert_eq!(of("a.txt", b"a,b\n1,2\n").unwrap(), Format::Csv);
        assert_eq!(of("b.csv", b"PAR1....").unwrap(), Format::Parquet);
        assert_eq!(of("c.json", b"{\"resourceType\":\"Patient\"}\n").unwrap(), Format::FhirJson);
        assert_eq!(
            of("d.json", b"{\n \"resourceType\": \"Patient\"\n}").unwrap(),
            Format::FhirJson
        );
        assert_eq!(
            of("e.txt", b"{\"resourceType\":\"Patient\"}\n{}\n").unwrap(),
            Format::FhirNdjson
        );
        assert!(of("f.csv.gz", b"\x1f\x8b..").unwrap_err().to_string().contains("truncated"));
        assert_eq!(of("g.txt", b"MSH|^~\\&|A\r").unwrap(), Format::Hl7);
        assert_eq!(of("g.hl7", b"PID|1").unwrap(), Format::Hl7);
        assert_eq!(of("h.NDJSON", b"{\"resourceType\":\"Patient\"}").unwrap(), Format::FhirNdjson);
        assert_eq!(of("i.csv", b"[id],[name]\n1,x\n").unwrap(), Format::Csv);
    }

    #[test]
    fn a_note_stays_a_table_where_it_is_registered_as_one() {
        let folder = tempfile::tempdir().unwrap();
        let note = file(folder.path(), "a.txt", "患者咳嗽三天，无发热。\n建议复诊。\n".as_bytes());
        assert_eq!(only(&note).unwrap().format, Format::Text);
        assert_eq!(discover_plain(&[note]).unwrap().files[0].format, Format::Csv);
    }

    #[test]
    fn what_a_spreadsheet_opens_is_named_with_the_way_out() {
        let folder = tempfile::tempdir().unwrap();
        for (name, content, way_out) in [
            ("a.xlsx", &b"PK\x03\x04\x14\0\0\0....xl/workbook.xml"[..], "save it again"),
            ("b.xls", b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\0\0", "save it again"),
            (
                "c.ods",
                b"PK\x03\x04..mimetypeapplication/vnd.oasis.opendocument.spreadsheet",
                "save it again",
            ),
            ("d.xls", b"\r\n<HTML><table><tr><td>1</td></tr></table>", "(.xlsx)"),
            ("e.xls", b"\xef\xbb\xbf<?xml version=\"1.0\"?><Workbook/>", "(.xlsx)"),
        ] {
            let error = only(&file(folder.path(), name, content)).unwrap_err().to_string();
            assert!(error.contains(name) && error.contains(way_out), "{error}");
        }
        let zip = only(&file(folder.path(), "f.zip", b"PK\x03\x04....visits.csv")).unwrap_err();
        assert!(zip.to_string().ends_with("the archive is damaged or truncated"));
    }

    #[test]
    fn documents_without_line_breaks_are_no_tables() {
        let folder = tempfile::tempdir().unwrap();
        for (content, format) in [
            ("<Export><name>Ada Brook</name></Export>", "XML"),
            ("ISA*00*          *00*          ~GS*HC~ST*837*0001~NM1*IL*1*BROOK*ADA~", "X12"),
            ("UNA:+.? 'UNB+UNOA:2'UNH+1+MEDRUC'PNA+PAT+1+++SU:Brook'", "EDIFACT"),
        ] {
            let error = only(&file(folder.path(), "a.csv", content.as_bytes())).unwrap_err();
            let error = error.to_string();
            assert!(error.contains(format) && !error.contains("Brook"), "{error}");
        }
        let table = file(folder.path(), "b.csv", b"<5,>9\n1,2\n");
        assert_eq!(only(&table).unwrap().format, Format::Csv);
    }

    #[test]
    fn an_array_of_resources_is_no_table() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["a.ndjson", "b.json", "c.txt"] {
            let error = only(&file(folder.path(), name, b"[\n{\"resourceType\":\"Patient\"}\n]\n"))
                .unwrap_err();
            assert!(matches!(error, SourceError::Array { .. }), "{error}");
        }
    }

    #[test]
    fn folders_keep_their_shape_and_name_what_is_left_aside() {
        let folder = tempfile::tempdir().unwrap();
        file(folder.path(), "b/x.csv", b"a\n1\n");
        file(folder.path(), "a.csv", b"a\n1\n");
        file(folder.path(), "readme.md", b"hello");
        let sources = intake::list(&[folder.path().to_owned()], Scope::ByName).unwrap();
        let names: Vec<&str> = sources.files.iter().map(|source| source.name.as_str()).collect();
        assert_eq!(names, ["a.csv", "b/x.csv"]);
        assert_eq!(sources.skipped, ["readme.md"]);
    }

    #[test]
    fn two_inputs_of_one_name_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let (a, b) =
            (file(folder.path(), "1/x.csv", b"a\n"), file(folder.path(), "2/x.csv", b"a\n"));
        assert!(matches!(intake::list(&[a, b], Scope::ByName), Err(SourceError::Twice { .. })));
    }
}
