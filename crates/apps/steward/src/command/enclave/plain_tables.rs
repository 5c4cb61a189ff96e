//! Gives scripts one format, whatever the hospital has exported: comma-separated UTF-8.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::receipt::Receipt;
use medveil_enclave::{Link, Notation, Source, Table, Values, csv, qualified_name};
use medveil_errors::{Coded, io_error, message};
use medveil_run::Format;
use medveil_scratch::{Content, Spool};
use medveil_table::{Encoding, Hints, Job, ParquetRecords, parquet_record};

use super::kept_names::stem;
use super::layout;
use crate::failure::Failure;

/// A temporary folder of converted tables.
pub struct PlainTables {
    pub folder: PathBuf,
    pub tables: Vec<Table>,
    /// The variables that differ from the source.
    pub inexact: Vec<String>,
    pub notation: Notation,
    /// The columns that the dictionary keeps, but that no longer fit it and so were emptied.
    pub(super) emptied: Vec<String>,
    /// The source dictionary, if it is at hand. Receipts leave out its labels.
    pub(super) dictionary: medveil_schema::Schema,
    /// The names that the study has for some files of the release.
    pub(super) kept_names: BTreeMap<String, String>,
}

impl PlainTables {
    pub fn new(folder: PathBuf, time_zone: Option<String>) -> Self {
        Self {
            folder,
            tables: Vec::new(),
            inexact: Vec::new(),
            emptied: Vec::new(),
            notation: Notation { time_zone, ..Notation::default() },
            dictionary: medveil_schema::Schema::default(),
            kept_names: BTreeMap::new(),
        }
    }

    /// Converts a release. `prefix` keeps its files and keys apart from those of other releases.
    pub fn import(
        &mut self,
        prefix: &str,
        release: &Path,
        receipt: &Receipt,
    ) -> Result<(), Failure> {
        let is_linked = receipt.plan().is_ok_and(|plan| plan.links());
        let schema = receipt.schema().unwrap_or_default();
        let order = schema.parents_first().map_err(Failure::invalid)?;
        let mut files = Vec::from_iter(&receipt.files);
        let places =
            BTreeMap::from_iter(order.iter().zip(0..).map(|(model, at)| (&model.file, at)));
        files.sort_by_key(|file| places.get(&file.path));

        for file in files {
            let dialect = Dialect::from_description(&file.format);
            let is_parquet = Format::described(&file.format) == Some(Format::Parquet);
            let has_header = dialect.map_or(is_parquet, |dialect| dialect.header);
            let Some(model) = schema.table(&file.path).filter(|_| has_header) else {
                return Err(Failure::invalid(message!(
                    "enclave.table",
                    "{}: a hosted study takes only tables with a header: CSV, Parquet or workbooks",
                    "{}：托管研究只接受带标题行的 CSV、Parquet 或工作簿数据表",
                    file.path
                )));
            };
            let path = self.kept_names.get(&file.path).unwrap_or(&file.path);
            let model = &medveil_schema::Table { file: path.clone(), ..model.clone() };
            let name = self.free_name(&format!("{prefix}{path}"));
            let source = medveil_run::released_source(&release.join(&file.path), &file.format)
                .map_err(Failure::invalid)?;
            let header = match dialect {
                Some(dialect) => source.content().and_then(|text| self.add(&name, text, dialect)),
                None => self.add_parquet(&name, &source),
            };
            let header = header.map_err(|error| Failure::invalid(error.located(&file.path)))?;

            let dates = model.date_order.or(dialect.map(|it| it.around.dates)).unwrap_or_default();
            self.notation.date_orders.insert(name.clone(), dates);
            if is_parquet {
                let zones = zones(&release.join(&file.path));
                let zones = zones.map_err(|error| Failure::invalid(error.located(&file.path)))?;
                let zones = zones.into_iter().map(|(column, zone)| ((name.clone(), column), zone));
                self.notation.zones.extend(zones);
            }

            let detailed = file.detailed(&receipt.files);
            let mut table = Table { file: name, ..layout::table(model, detailed, &header)? };
            let (entries, mut emptied) = (self.entries(&file.path), Vec::new());
            for (at, column) in table.columns.iter_mut().enumerate() {
                let entry = entries.get(column.name.trim());
                column.label = entry.and_then(|entry| entry.label.clone());
                if column.values == Values::Removed
                    && entry.is_some_and(|entry| layout::is_kept(entry))
                {
                    emptied.push(qualified_name(&table.file, &column.name));
                }
                column.key = if is_linked && table.link == Link::Patient(at) {
                    Some(LINKED_PATIENT.to_owned())
                } else {
                    column.key.as_ref().map(|key| format!("{prefix}{key}"))
                };
            }
            self.emptied.append(&mut emptied);
            self.tables.push(table);
            let inexact = layout::inexact(model, detailed, &header);
            self.inexact.extend(inexact.iter().map(|variable| format!("{prefix}{variable}")));
        }
        Ok(())
    }

    /// Notes the inexact variables of a release whose rows are in the folder already.
    pub fn note_inexact(&mut self, receipt: &Receipt) {
        let schema = receipt.schema().unwrap_or_default();
        for file in &receipt.files {
            let Some(model) = schema.table(&file.path) else { continue };
            let all = Vec::from_iter(model.columns.iter().map(|column| column.name.clone()));
            self.inexact.extend(layout::inexact(model, file.detailed(&receipt.files), &all));
        }
        self.inexact.sort();
        self.inexact.dedup();
    }

    /// The dictionary's entries for a table's columns, by their names.
    fn entries(&self, file: &str) -> BTreeMap<&str, &medveil_schema::Column> {
        let mut entries = self.dictionary.tables().iter();
        let named = entries.find(|entry| entry.name.as_deref() == Some(stem(file)));
        let columns =
            named.or_else(|| self.dictionary.table(file)).into_iter().flat_map(|it| &it.columns);
        columns.map(|column| (column.name.as_str(), column)).collect()
    }

    /// `2024/visits.csv` for `2024/visits.xlsx`, unless another table has that name.
    fn free_name(&self, path: &str) -> String {
        let folder = &path[..path.rfind('/').map_or(0, |slash| slash + 1)];
        let short = format!("{folder}{}.csv", medveil_schema::table_name(path));
        if self.folder.join(&short).exists() { format!("{path}.csv") } else { short }
    }

    /// Converts one table, and returns its header.
    fn add(&self, name: &str, mut text: Content, dialect: Dialect) -> io::Result<Vec<String>> {
        let mut out = self.create(name)?;
        if dialect.encoding == Encoding::Gb18030 {
            text = decode(text)?;
        }

        let mut rows = csv::Reader::new(BufReader::new(text), dialect.delimiter);
        let (mut header, mut line) = (None, String::new());
        while let Some(row) = rows.next_row()? {
            header.get_or_insert_with(|| row.to_vec());
            line.clear();
            csv::write_row(&mut line, row);
            out.write_all(line.as_bytes())?;
        }
        out.flush()?;
        Ok(header.unwrap_or_default())
    }

    /// Like [`Self::add`]. Each value becomes its text, and a null an empty cell.
    fn add_parquet(&self, name: &str, source: &medveil_run::Source) -> io::Result<Vec<String>> {
        let job = Job {
            threads: NonZeroUsize::MIN,
            memory: 16 << 20,
            max_record: 4 << 20,
            hints: Hints::default(),
            cancelled: &AtomicBool::new(false),
            progress: &|_| (),
        };
        let header = source.headers(&job).map_err(io_error)?;
        let (mut out, mut text) = (self.create(name)?, String::new());
        csv::write_row(&mut text, &header);

        let mut written = out.write_all(text.as_bytes());
        let read = source.each_block(&job, &mut |block| {
            text.clear();
            for row in 0..block.rows() {
                let cells = (0..header.len()).map(|at| block.text(row, at).to_owned());
                csv::write_row(&mut text, &Vec::from_iter(cells));
            }
            if written.is_ok() {
                written = out.write_all(text.as_bytes());
            }
        });
        read.map_err(io_error).and(written)?;
        out.flush()?;
        Ok(header)
    }

    fn create(&self, name: &str) -> io::Result<BufWriter<File>> {
        let path = self.folder.join(name);
        fs::create_dir_all(path.parent().unwrap_or(&self.folder))?;
        File::create_new(path).map(BufWriter::new)
    }
}

impl Source for PlainTables {
    fn open(&self, file: &str) -> io::Result<Box<dyn BufRead + '_>> {
        Ok(Box::new(BufReader::new(File::open(self.folder.join(file))?)))
    }
}

/// The zone of each column of a Parquet table that has one. Its texts are clock times in that zone.
fn zones(table: &Path) -> io::Result<Vec<(String, String)>> {
    // All parts of a table have the same types.
    if table.is_dir() {
        let part = fs::read_dir(table)?.next().transpose()?;
        return part.map_or(Ok(Vec::new()), |part| zones(&part.path()));
    }
    let header = ParquetRecords::open(File::open(table)?, 0).map_err(io_error)?.header();
    let zone = |(name, own): (&str, &str)| {
        let (_, zone) = own.strip_prefix("timestamp(")?.strip_suffix(')')?.split_once(", ")?;
        Some((name.to_owned(), zone.to_owned()))
    };
    Ok(parquet_record::columns(&header).into_iter().flatten().filter_map(zone).collect())
}

/// A character of GB 18030 may contain the byte of a delimiter, but never that of a line end.
fn decode(text: Content) -> io::Result<Content> {
    let mut out = Spool::temporary();
    for line in BufReader::new(text).split(b'\n') {
        writeln!(out, "{}", encoding_rs::GB18030.decode_without_bom_handling(&line?).0)?;
    }
    Ok(out.finish()?.open())
}

/// The key of the pseudonyms that several hospitals share.
const LINKED_PATIENT: &str = "linked-patient";
