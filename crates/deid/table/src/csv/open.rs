//! Opens a CSV file for every command: its encoding, its heading, and its records without other
//! rows.
//!
//! The result is a clean table in UTF-8 or GB 18030, cut into blocks. A file that is clean already
//! passes unchanged.

use std::io::{Cursor, Read};
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::blocks::{Blocks, RawBlock};
use medveil_deid_core::csv::dialect::{Around, Dialect};
use medveil_deid_core::csv::encoding::{
    Encoding, TextReader, UTF8_MARK, ends_in_returns, replace_returns,
};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::pipeline::Width;
use medveil_treatment::TableSpelling;

use super::are_column_names;
use super::cached::{CachedFindings, CsvContent};
use super::heading::{self, TableHeading};
use super::sieve::{RowFilter, TAIL};
use crate::memo::memoised;

/// The number of bytes that are read before a run starts. It is fixed, so that the settings of a
/// run do not change what is detected.
pub(super) const HEAD: usize = 1 << 20;

/// A table with its header and first records already read.
pub(crate) struct OpenCsv<R> {
    blocks: Blocks<TextReader<R>>,
    /// The dialect of the records that come out.
    pub(crate) dialect: Dialect,
    /// The dialect of the file.
    source: Dialect,
    /// `None` if every row is a record.
    sieve: Option<RowFilter>,
    pub(crate) first: Option<RawBlock>,
    pub(crate) names: Vec<String>,
    pub(crate) header: Option<Vec<u8>>,
    /// What the passes over this file share, if it is cached.
    pub(crate) learnt: Option<Arc<CachedFindings>>,
}

impl<R: Read> OpenCsv<R> {
    /// The next records. The ones that were read for detection come first.
    pub(crate) fn next_block(&mut self, job: &Job<'_>) -> Result<Option<RawBlock>, TableError> {
        job.check()?;
        match self.first.take() {
            Some(block) => Ok(Some(block)),
            None => self.cut(),
        }
    }

    /// The threads for reading its records. A small table has only its first block.
    pub(crate) fn width(&self, job: &Job<'_>) -> Width {
        if self.blocks.has_ended() { job.width().for_items(1) } else { job.width() }
    }

    fn cut(&mut self) -> Result<Option<RawBlock>, TableError> {
        let above = self.sieve.as_ref().map_or(0, |sieve| sieve.above);
        let locate = |mut error: TableError| {
            error.place.row = error.place.row.map(|row| row + above);
            error
        };
        while let Some(block) = self.blocks.next_block().map_err(locate)? {
            let block = match &mut self.sieve {
                Some(sieve) => sieve.sift(block, self.blocks.has_ended()),
                None => block,
            };
            if !block.bytes.is_empty() {
                return Ok(Some(block));
            }
        }
        if let Some(learnt) =
            self.learnt.as_ref().filter(|_| self.sieve.as_ref().is_some_and(RowFilter::is_idle))
        {
            learnt.is_plain.store(true, Ordering::Relaxed);
        }
        Ok(None)
    }

    /// Detects from the first records how the values of each column are written.
    pub(crate) fn reading(&mut self) -> Result<TableSpelling, TableError> {
        let (columns, declared) = (self.names.len(), self.source.around.dates);
        let reading = match &self.first {
            Some(raw) => memoised(self.learnt.as_ref().map(|learnt| &learnt.spelling), || {
                let block = Block::parse(raw, &self.dialect, Some(columns));
                block.map(|block| {
                    let cells = (0..columns).map(|at| block.column(at));
                    TableSpelling::of(cells, self.dialect.delimiter, declared)
                })
            })?,
            None => TableSpelling::of_types(columns, declared),
        };
        self.source.around.dates = reading.dates;
        Ok(reading)
    }

    /// Records the number of columns whose identifiers a spreadsheet has rounded.
    pub(crate) fn note_rounded(&mut self, columns: usize) {
        self.source.around.rounded = columns as u32;
    }

    /// Describes how the file is written. The counts of rows that were left out are complete only
    /// after the last record.
    pub(crate) fn describe(&self) -> String {
        self.describe_with(self.other_rows())
    }

    /// The counts of the rows that have been left out so far.
    pub(crate) fn other_rows(&self) -> Around {
        self.sieve.as_ref().map_or(self.source.around, |sieve| sieve.left_out)
    }

    /// Like [`describe`](Self::describe), with the counts of a pass that has read all rows.
    pub(crate) fn describe_with(&self, other_rows: Around) -> String {
        let Around { blank, headers, totals, notes, .. } = other_rows;
        let around = Around { blank, headers, totals, notes, ..self.source.around };
        Dialect { around, ..self.source }.describe()
    }
}

/// Reads the beginning of the table, with its column names.
pub(super) fn open<C: CsvContent>(
    input: C,
    job: &Job<'_>,
) -> Result<OpenCsv<C::Bytes>, TableError> {
    let hints = job.hints;
    let (mut input, learnt) = input.into_parts(job);
    // Reading clears all spare room first, so a small table must not get that of a large one.
    let mut head = Vec::new();
    input.by_ref().take(HEAD as u64).read_to_end(&mut head)?;
    let encoding = match hints.encoding {
        Some(encoding) => encoding,
        None => Encoding::detect(&head, head.len() < HEAD)?,
    };
    let size = head.len();
    let mut text = TextReader::new(input, head, encoding);
    let mut head = Vec::with_capacity(size);
    text.read_at_most(&mut head, HEAD)?;
    let returns = !hints.clean && ends_in_returns(&head);
    if returns {
        text.replace_returns();
        replace_returns(&mut head);
    }
    let mut whole = head.len() < HEAD;
    let dialect = Dialect::of_text(&head, whole, encoding.released(), hints)?;
    let mark = dialect.mark_len();
    let mut cache = learnt.as_ref().map(|learnt| &learnt.heading);
    let heading = loop {
        let find = || heading::find(&head[mark..], &dialect, whole, hints);
        if let Some(heading) = memoised(cache.take(), find)? {
            break heading;
        }
        if head.len() > job.max_record {
            return Err(TableError::at_row(1, Trouble::TooLong { limit: job.max_record }));
        }
        let read = text.by_ref().take(HEAD as u64).read_to_end(&mut head)?;
        whole = read < HEAD;
    };
    let TableHeading { names, header, again, start, rows, trim, sums, around } = heading;
    let source = Dialect { encoding, around: Around { returns, ..around }, ..dialect };
    let first_record = u64::from(dialect.header);
    let tail = if hints.clean { 0 } else { TAIL };
    // Kinds are detected from the first block, so its size must not depend on the memory.
    let blocks = Blocks::new(text, &head[..mark], dialect, Job::LARGEST_BLOCK, job.max_record);
    head.drain(..mark + start);
    let blocks = blocks.below_heading(head, first_record, (mark + start) as u64, tail);
    let blocks = blocks.read_by(TextReader::read_at_most);
    let is_plain = learnt.as_ref().is_some_and(|learnt| learnt.is_plain.load(Ordering::Relaxed));
    let sieve = (!hints.clean && !is_plain).then(|| {
        RowFilter::new(&dialect, names.len(), trim, &again, sums, rows - first_record, around)
    });
    let mut opened = OpenCsv { blocks, dialect, source, sieve, first: None, names, header, learnt };
    opened.first = opened.cut()?;
    opened.blocks.set_block_size(block_size(opened.names.len(), job));
    if opened.first.is_none() && opened.header.is_none() {
        return Err(TableError::new(Trouble::Empty));
    }
    if opened.first.is_none() && !hints.clean && hints.header.is_none() {
        let names: Vec<&str> = opened.names.iter().map(String::as_str).collect();
        if !are_column_names(&names) {
            return Err(TableError::at_row(u64::from(around.above) + 1, Trouble::NoHeader));
        }
    }
    Ok(opened)
}

/// The size of the blocks after the first. Every pass has a fixed cost for each column of a block,
/// so a wide table gets blocks of some hundred records, as far as the memory allows.
fn block_size(columns: usize, job: &Job<'_>) -> usize {
    const BYTES_PER_COLUMN: usize = 1 << 10;
    let affordable = job.cache_memory() / (12 * job.width().in_flight.get());
    job.block_size().max(affordable.min(columns * BYTES_PER_COLUMN))
}

/// Keeps only the header and the records of a whole file in the dialect `source`. The result has
/// the dialect of a [release](Dialect::released).
///
/// # Errors
/// The first fault, with its place.
pub fn clean_csv(
    bytes: Vec<u8>,
    source: &Dialect,
    max_record: usize,
) -> Result<Vec<u8>, TableError> {
    if *source == source.released() {
        return Ok(bytes);
    }
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 0,
        max_record,
        hints: source.hints(),
        cancelled: &AtomicBool::new(false),
        progress: &|_| (),
    };
    let mut opened = open(Cursor::new(bytes), &job)?;
    let mut clean = UTF8_MARK[..opened.dialect.mark_len()].to_vec();
    clean.extend(opened.header.iter().flatten());
    while let Some(block) = opened.next_block(&job)? {
        clean.extend(block.bytes);
    }
    Ok(clean)
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::csv::dialect::Hints;

    use super::*;

    /// The columns, records and description of a file.
    type Table = (Vec<String>, Vec<Vec<String>>, String);

    /// Reads a file in blocks of several sizes, and checks that the results agree.
    fn read(bytes: &[u8], hints: Hints) -> Result<Table, String> {
        let cancelled = AtomicBool::new(false);
        let (mut found, mut first_block) = (None, None);
        for memory in [0, 1 << 20, 1 << 28] {
            let job = Job {
                threads: NonZeroUsize::MIN,
                memory,
                max_record: 1 << 22,
                hints,
                cancelled: &cancelled,
                progress: &|_| (),
            };
            let mut read = || -> Result<Table, TableError> {
                let mut opened = open(bytes, &job)?;
                let columns = opened.names.len();
                let first = opened.first.as_ref().map(|block| block.bytes.len());
                assert_eq!(*first_block.get_or_insert(first), first, "another first block");
                let mut records = Vec::new();
                while let Some(raw) = opened.next_block(&job)? {
                    assert_eq!(
                        raw.first_record,
                        records.len() as u64 + u64::from(opened.header.is_some())
                    );
                    let block = Block::parse(&raw, &opened.dialect, Some(columns))?;
                    let row =
                        |r| (0..columns).map(|c| block.text(r, c).to_owned()).collect::<Vec<_>>();
                    records.extend((0..block.records()).map(row));
                }
                Ok((opened.names.clone(), records, opened.describe()))
            };
            let read = read().map_err(|error| error.to_string());
            assert!(
                found.as_ref().is_none_or(|found| *found == read),
                "not the same in other blocks"
            );
            found = Some(read);
        }
        found.unwrap()
    }

    fn table(text: &str) -> Table {
        read(text.as_bytes(), Hints::default()).unwrap_or_else(|error| panic!("{text:?}: {error}"))
    }

    fn refused(text: &str) -> String {
        read(text.as_bytes(), Hints::default()).expect_err(text)
    }

    const CLEAN: &str = "姓名,性别,年龄\n甲某,男,69\n乙某,女,86\n丙某,女,38\n";

    #[test]
    fn what_stands_around_a_table_is_no_part_of_it() {
        let (names, records, _) = table(CLEAN);
        for (text, from) in [
            (
                "某医院出院病人明细表,,\n姓名,性别,年龄\n甲某,男,69\n乙某,女,86\n丙某,女,38\n",
                "1 row above the header",
            ),
            (
                "某医院出院病人明细表\n\n姓名,性别,年龄\n甲某,男,69\n乙某,女,86\n丙某,女,38\n",
                "2 rows above the header",
            ),
            ("\n\n姓名,性别,年龄\n甲某,男,69\n乙某,女,86\n丙某,女,38\n", "2 rows above the header"),
            (
                "sep=,\n姓名,性别,年龄\n甲某,男,69\n乙某,女,86\n丙某,女,38\n",
                "1 row above the header",
            ),
            (
                "基本信息,,\n姓名,性别,年龄\n甲某,男,69\n乙某,女,86\n丙某,女,38\n",
                "1 row above the header",
            ),
            ("姓名,性别,年龄,,\n甲某,男,69,,\n乙某,女,86,,\n丙某,女,38,,\n", "2 blank columns"),
            ("姓名,性别,年龄\n甲某,男,69,\n乙某,女,86,\n丙某,女,38,\n", "1 blank column"),
            ("姓名,性别,年龄\n\n甲某,男,69\n  \n乙某,女,86\n,,\n丙某,女,38\n,,\n", "4 blank rows"),
            (
                "姓名,性别,年龄\n甲某,男,69\n姓名,性别,年龄\n乙某,女,86\n丙某,女,38\n",
                "1 repeated header",
            ),
            (
                "姓名,性别,年龄\nname,sex,age\n甲某,男,69\n乙某,女,86\n丙某,女,38\n",
                "1 repeated header",
            ),
            ("姓名,性别,年龄\n,,-\n甲某,男,69\n乙某,女,86\n丙某,女,38\n", "1 repeated header"),
            ("姓名,性别,年龄\n,,岁\n甲某,男,69\n乙某,女,86\n丙某,女,38\n", "1 repeated header"),
            ("姓名,性别,年龄\n,,$\n甲某,男,69\n乙某,女,86\n丙某,女,38\n", "1 repeated header"),
            ("姓名,性别,年龄\n甲某,男,69\n乙某,女,86\n丙某,女,38\n合计,3,193\n", "1 total"),
            (
                "姓名,性别,年龄\n甲某,男,69\n乙某,女,86\n丙某,女,38\n,,\nTotal: 3,,193\n制表人：\
                 丁某,,\n",
                "1 blank row, 1 total, 1 note",
            ),
            ("姓名,性别,年龄\n甲某,男,69\n乙某,女,86\n丙某,女,38\n(3 rows affected)\n\n", "1 note"),
            (
                "姓名,性别,年龄\r甲某,男,69\r乙某,女,86\r丙某,女,38\r",
                "carriage returns as line ends",
            ),
            // Two files from different programs, joined into one.
            (
                "姓名,性别,年龄\n甲某,男,69\n\u{feff}\"姓名\",\"性别\",\"年龄\"\n乙某,女,86\n\
                 丙某,女,38\n",
                "1 repeated header",
            ),
            (
                "姓名,性别,年龄\n甲某,男,69\n乙某,女,86\n小计,,155\n丙某,女,38\n小计,,38\n\
                 总计,,193\n",
                "3 totals",
            ),
        ] {
            let (found, read, description) = table(text);
            assert_eq!((&found, &read), (&names, &records), "{text}");
            assert_eq!(description, format!("csv (utf-8, comma, header) from {from}"), "{text}");
        }
    }

    #[test]
    fn columns_without_a_name_of_their_own_are_given_one() {
        for (text, names) in [
            (",patient_id,sex\n0,P7,F\n1,P8,M\n", ["column1", "patient_id", "sex"]),
            ("patient_id,sex\n0,P7,F\n1,P8,M\n2,P9,F\n", ["column1", "patient_id", "sex"]),
            (
                "patient_id,value,value\nP7,5.1,6.2\nP8,4.9,7.0\n",
                ["patient_id", "value", "value_2"],
            ),
            ("blood pressure,,sex\n120,80,F\n130,85,M\n", ["blood pressure", "column2", "sex"]),
            // A cell that is merged above two names.
            (
                "patient_id,blood pressure,\n,systolic,diastolic\nP7,120,80\nP8,130,85\n",
                ["patient_id", "systolic", "diastolic"],
            ),
        ] {
            let (found, records, _) = table(text);
            assert_eq!(found, names, "{text}");
            assert!(
                records.len() >= 2 && records.iter().flatten().all(|cell| !cell.is_empty()),
                "{text}"
            );
        }
    }

    #[test]
    fn a_file_that_was_cut_off_is_refused() {
        for (text, fault) in [
            ("name,sex,note\nAnna Wolf,F,x\nJohn Lang,M,y\nMary Smi", "row 4: 1 fields"),
            ("name,sex,note\nAnna Wolf,F,x\nJohn Lang,M,\"and th", "row 3: a quoted field"),
            ("姓名,性别,诊断\n甲某,男,肺炎\n乙某,女,骨折\n张 伟", "row 4: 1 fields"),
        ] {
            assert!(refused(text).starts_with(fault), "{}", refused(text));
        }
    }

    #[test]
    fn subtotals_leave_a_table_wherever_it_is_cut() {
        let mut text = String::from("ward,patient_id,sex,cost\n");
        for ward in 0..4000 {
            let ward = ["Surgery", "Medicine", "ICU"][ward % 3];
            (0..9).for_each(|i| text += &format!("{ward},P{i},\"F\",10.5\n"));
            text += &format!("{ward} Total,,,94.5\n");
        }
        let (_, records, description) = table(&text);
        assert_eq!(records.len(), 36_000);
        assert_eq!(description, "csv (utf-8, comma, header) from 4000 totals");
    }

    #[test]
    fn rows_of_faults_are_those_that_a_person_sees() {
        let text = "title,,\n\nname,sex,age\n\nx,F,1\n,,\ny,F\nz,M,3\n";
        assert!(
            refused(text).starts_with("row 7: 2 fields where the header has 3"),
            "{}",
            refused(text)
        );
    }

    #[test]
    fn what_a_person_could_not_tell_either_is_refused() {
        assert!(refused("Report,,\nx,y,z\nu,v,w\n").contains("--skip-rows"));
        let said = Hints { skip_rows: Some(1), ..Hints::default() };
        let (names, records, _) = read(b"Report,,\nx,y,z\nu,v,w\n", said).unwrap();
        assert_eq!((names.join(""), records.len()), ("xyz".to_owned(), 1));
    }

    #[test]
    fn a_stated_header_is_believed_and_described() {
        let text = "2021,2022,2023\n2021,7,9\n4,2022,6\n";
        assert!(refused(text).contains("--header"));
        let said = Hints { header_rows: Some(1), ..Hints::default() };
        let table = read(text.as_bytes(), said).unwrap();
        assert_eq!((table.0.join(" ").as_str(), table.1.len()), ("2021 2022 2023", 2));

        let described = Dialect::of_source(&table.2).unwrap();
        assert_eq!(read(text.as_bytes(), described.hints()).unwrap(), table);
        assert_eq!(read(text.as_bytes(), described.released().hints()).unwrap(), table);
    }

    #[test]
    fn the_stated_rows_of_a_header_overrule_the_search_for_a_second() {
        let rows = |count| Hints { header_rows: Some(count), ..Hints::default() };
        let units = "姓名,性别,年龄\n,,岁\n甲某,男,69\n乙某,女,86\n";
        assert_eq!(read(units.as_bytes(), rows(1)).unwrap().1.len(), 3);
        let (names, records, _) = read(b"a,b\nx,y\nu,v\n", rows(2)).unwrap();
        assert_eq!((names.join("").as_str(), records.len()), ("xy", 1));
    }

    #[test]
    fn totals_are_records_if_a_person_says_so() {
        let text = format!("{CLEAN}合计,3,193\n");
        let said = Hints { keeps_totals: true, ..Hints::default() };
        assert_eq!(table(&text).1.len(), 3);
        assert_eq!(read(text.as_bytes(), said).unwrap().1.len(), 4);
    }

    #[test]
    fn a_header_with_blank_columns_is_found_below_a_title() {
        let text = "Report,,,,\nname,sex,,,age\nAnna Wolf,F,,,31\nJohn Lang,M,,,45\n";
        let (names, records, _) = table(text);
        assert_eq!((names[4].as_str(), records.len()), ("age", 2));
    }

    #[test]
    fn every_encoding_comes_out_as_the_same_table() {
        let wide = |text: &str, little: bool| -> Vec<u8> {
            let units = [0xfeff].into_iter().chain(text.encode_utf16());
            units
                .flat_map(|unit| if little { unit.to_le_bytes() } else { unit.to_be_bytes() })
                .collect()
        };
        let (names, records, _) = table(CLEAN);
        for (bytes, from) in [
            (wide(CLEAN, true), "UTF-16LE"),
            (wide(CLEAN, false), "UTF-16BE"),
            (wide(CLEAN, true)[2..].to_vec(), "UTF-16LE"),
        ] {
            let (found, read, description) = read(&bytes, Hints::default()).unwrap();
            assert_eq!((&found, &read), (&names, &records));
            assert_eq!(description, format!("csv (utf-8, comma, header) from {from}"));
        }
    }

    #[test]
    fn a_described_file_is_read_again_from_its_description() {
        let text = "Report;;\nname;sex;\nx;F;\n;;\ny;M;\nTotal;2;\n";
        let source = Dialect::of_source(&table(text).2).unwrap();
        let clean = clean_csv(text.as_bytes().to_vec(), &source, 1 << 20).unwrap();
        assert_eq!(String::from_utf8(clean.clone()).unwrap(), "name;sex\nx;F\ny;M\n");
        let (.., again) = read(&clean, Hints { clean: true, ..source.released().hints() }).unwrap();
        assert_eq!(again, source.released().describe());
        assert_eq!(clean_csv(clean.clone(), &source.released(), 1 << 20).unwrap(), clean);
    }

    #[test]
    fn long_tables_lose_the_same_rows_wherever_they_are_cut() {
        let mut text = String::from("id,note\n");
        for i in 0..60_000 {
            text += &format!("P{i},\"line\n\nbelow\"\n");
            text += if i % 7 == 0 { ",\n" } else { "" };
        }
        text += "Total,60000\n";
        let (_, records, description) = table(&text);
        assert_eq!(records.len(), 60_000);
        assert_eq!(description, "csv (utf-8, comma, header) from 8572 blank rows, 1 total");
    }

    #[test]
    fn the_first_block_does_not_depend_on_the_memory() {
        let rows = String::from_iter((0..15_000).map(|number| format!("P{number:05},F\n")));
        assert_eq!(table(&format!("patient_id,sex\n{rows}")).1.len(), 15_000);
    }

    #[test]
    fn a_release_is_read_to_the_letter() {
        let clean = Hints { clean: true, ..Hints::default() };
        let (_, records, _) = read(b"a,b\n,\nTotal,3\n", clean).unwrap();
        assert_eq!(records.len(), 2);
    }
}
