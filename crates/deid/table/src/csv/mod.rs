//! CSV (RFC 4180, with the dialects that hospitals export) as blocks of records that keep their raw
//! bytes.
//!
//! Whatever a plan keeps must leave byte for byte: quotes, leading zeros, spelling of dates, line
//! ends. A reader that returns unescaped fields cannot do that, so a [`Block`] keeps the raw bytes
//! and the place where each field ends.
//!
//! [`Blocks`] cuts the stream at the ends of records. [`Block::parse`] runs on a worker thread. It
//! splits records without a quote at their delimiters, and leaves the others to `csv_core`.
//!
//! | module | subject |
//! |---|---|
//! | `reader`, `writer` | decodes a table; encodes its release |
//! | `open`, `cached` | opens a file; keeps its beginning between passes |
//! | `heading`, `sieve`, `sums` | finds the records among titles, blank rows and totals |
//! | `column_names`, `unquoted` | headers of codes or without rows; exports that never quote |
//! | `coded_header` | headers that name genes, tests or diagnoses by their codes |
//! | `records` | writes released records |
//! | `look`, `recode` | kinds and roots; a table that is generalised without a plan |

pub(super) mod cached;
mod coded_header;
mod column_names;
pub(super) mod formulas;
mod heading;
pub(super) mod look;
pub(super) mod open;
pub(super) mod reader;
pub(super) mod recode;
pub(super) mod records;
mod sieve;
mod sums;
mod unquoted;
pub(super) mod writer;

pub use medveil_deid_core::csv::block::Block;
pub use medveil_deid_core::csv::blocks::{Blocks, RawBlock};
pub use medveil_deid_core::csv::write::write_field;

pub use self::column_names::are_column_names;
pub use self::unquoted::Unquoted;

#[cfg(test)]
mod tests {
    use encoding_rs::GB18030;
    use medveil_deid_core::code::calendar::Order;
    use medveil_deid_core::csv::dialect::{Around, Dialect};
    use medveil_deid_core::csv::encoding::Encoding;
    use medveil_deid_core::error::TableError;
    use proptest::prelude::*;

    use super::*;

    const COMMA: Dialect = Dialect {
        encoding: Encoding::Utf8,
        mark: false,
        delimiter: b',',
        header: true,
        around: Around {
            above: 0,
            blank: 0,
            headers: 0,
            totals: 0,
            notes: 0,
            renamed: 0,
            surplus: 0,
            rounded: 0,
            dates: Order::Undeclared,
            returns: false,
            header_rows: None,
            keeps_totals: false,
        },
    };

    fn blocks(text: &[u8], size: usize) -> Result<Vec<RawBlock>, TableError> {
        let mut blocks = Blocks::new(text, b"", COMMA, size, 1 << 20);
        std::iter::from_fn(|| blocks.next_block().transpose()).collect()
    }

    fn parse(text: &[u8], size: usize) -> Result<Vec<Vec<String>>, TableError> {
        let mut records = Vec::new();
        let mut columns = None;
        for raw in blocks(text, size)? {
            assert_eq!(raw.first_record, records.len() as u64);
            let block = Block::parse(&raw, &COMMA, columns)?;
            columns = Some(block.columns());
            for r in 0..block.records() {
                records.push((0..block.columns()).map(|c| block.text(r, c).to_owned()).collect());
                let whole: Vec<u8> = (0..block.columns())
                    .map(|c| block.raw_field(r, c))
                    .collect::<Vec<_>>()
                    .join(&b',');
                assert_eq!([whole.as_slice(), block.line_end(r)].concat(), block.record(r));
            }
        }
        Ok(records)
    }

    #[test]
    fn quotes_line_ends_and_missing_last_line_end_are_read() {
        let text = b"a,b\r\n\"x,\"\"y\"\"\",\"1\n2\"\r\n007,5\" pipe\n,";
        for size in [1, 3, 8, 1000] {
            assert_eq!(
                parse(text, size).unwrap(),
                [["a", "b"], ["x,\"y\"", "1\n2"], ["007", "5\" pipe"], ["", ""]],
                "{size}"
            );
        }
    }

    #[test]
    fn blank_lines_at_the_end_are_no_records_wherever_blocks_are_cut() {
        for text in ["a,b\n1,2\n\n\n", "a,b\r\n1,2\r\n\r\n\r\n"] {
            for size in 1..20 {
                assert_eq!(
                    parse(text.as_bytes(), size).unwrap(),
                    [["a", "b"], ["1", "2"]],
                    "{size}"
                );
            }
        }
        for size in 1..20 {
            assert_eq!(parse(b"a\n\n1\n\n", size).unwrap(), [["a"], [""], ["1"]], "{size}");
            assert!(
                parse(b"a,b\n\n1,2\n", size)
                    .unwrap_err()
                    .to_string()
                    .starts_with("row 2: 1 fields"),
                "{size}"
            );
        }
    }

    #[test]
    fn faults_have_their_row() {
        let error = |text: &[u8]| parse(text, 1000).unwrap_err().to_string();
        assert_eq!(error(b"a,b\n1,2\n1,2,3\n"), "row 3: 3 fields where the header has 2");
        assert_eq!(error(b"a,b\n1\n"), "row 2: 1 fields where the header has 2");
        assert!(error(b"a,b\n1,\"2\n3,4\n").starts_with("row 2: a quoted field"));
        assert_eq!(
            error(b"a,b\n1,\"2\"x\n"),
            "row 2, column 2: text after the closing quote of a field"
        );
        assert!(error(b"a,b\n1,2\n\xff,2\n").starts_with("row 3: not valid utf-8: byte 8"));
        assert!(error(b"a,b\n1,\x002\n").starts_with("row 2: not a text file: byte 6"));
    }

    #[test]
    fn long_records_are_refused_with_their_row() {
        let text = [b"a,b\n1,".as_slice(), &vec![b'x'; 3 << 20], b"\n"].concat();
        assert!(
            parse(&text, 4096)
                .unwrap_err()
                .to_string()
                .starts_with("row 2: a record longer than 1048576 bytes")
        );
    }

    #[test]
    fn gb18030_keeps_raw_bytes_and_gives_text() {
        let dialect = Dialect { encoding: Encoding::Gb18030, ..COMMA };
        let (bytes, _, _) = GB18030.encode("姓名,备注\n张伟,\"引\"\"号\"\"\"\n");
        let raw = RawBlock::of_record(&bytes);
        let block = Block::parse(&raw, &dialect, None).unwrap();
        assert_eq!(block.text(1, 0), "张伟");
        assert_eq!(block.text(1, 1), "引\"号\"");
        assert_eq!(block.raw_field(1, 0), &*GB18030.encode("张伟").0);
        let mut out = Vec::new();
        write_field("引\"号\"", &dialect, false, &mut out);
        assert_eq!(out, block.raw_field(1, 1));
    }

    proptest! {
        /// The reference is the reader of `csv_core`, field by field over the whole text.
        #[test]
        fn blocks_agree_with_the_library_on_any_table(
            cells in prop::collection::vec(prop::collection::vec("[a\",\n\r ]{0,6}", 3), 1..30),
            size in 1usize..60,
        ) {
            let mut text = Vec::new();
            for record in &cells {
                for (i, cell) in record.iter().enumerate() {
                    if i > 0 { text.push(b','); }
                    write_field(cell, &COMMA, false, &mut text);
                }
                text.push(b'\n');
            }
            prop_assert_eq!(parse(&text, size).unwrap(), cells);
        }

        #[test]
        fn no_bytes_panic(bytes
            in prop::collection::vec(prop::sample::select(b"a\",\n\r\x00\xff\xe5".to_vec()), 0..40),
            size in 1usize..20) {
            let _ = parse(&bytes, size);
        }
    }
}
