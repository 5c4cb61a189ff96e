//! The dialect of a CSV file: encoding, delimiter, header, and the rows that are no records.
//!
//! The dialect is detected from the first bytes, unless the user states it. A file whose dialect
//! cannot be detected is refused.
//!
//! The description `csv (utf-8, comma, header)` means that the file is written as its release is.
//! Otherwise the differences follow:
//! `csv (utf-8, semicolon, header) from windows-1252, 2 rows above the header, 1
//! total`. Either description is enough to read both files again.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use super::encoding::{Encoding, UTF8_MARK, ends_in_returns, in_own_encoding, replace_returns};
use crate::code::calendar::Order;
use crate::error::{Place, TableError, Trouble};
use crate::kind::Text;

/// The dialect of a CSV file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Dialect {
    pub encoding: Encoding,
    /// Whether the file starts with a UTF-8 byte-order mark.
    pub mark: bool,
    /// The byte between two fields.
    pub delimiter: u8,
    /// Whether the first record names the columns.
    pub header: bool,
    /// Parts of the file that a release doesn't have.
    pub around: Around,
}

/// Rows and columns of a file that are not released, and decisions about how to read it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Around {
    /// The number of rows above the header: titles, blank rows, `sep=;`.
    pub above: u32,
    /// The number of rows without a value.
    pub blank: u64,
    /// The number of rows that repeat the header.
    pub headers: u64,
    /// The number of rows with totals and subtotals.
    pub totals: u64,
    /// The number of remarks, and of rows that name a group of records.
    pub notes: u64,
    /// The number of columns that got a name, or another one.
    pub renamed: u32,
    /// The number of blank columns without a name at the end, caused by surplus delimiters.
    pub surplus: u32,
    /// The number of columns with identifiers that a spreadsheet has rounded.
    pub rounded: u32,
    /// The order of day, month and year by which `03/04/2024` was read.
    pub dates: Order,
    /// Whether lines end in carriage returns alone, as spreadsheets for the Mac write them.
    pub returns: bool,
    /// The number of rows of the header, if a person has stated it.
    pub header_rows: Option<u8>,
    /// Whether a person has stated that rows like totals and remarks are records.
    pub keeps_totals: bool,
}

/// The user's statements about a file. Anything else is detected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Hints {
    pub encoding: Option<Encoding>,
    pub delimiter: Option<u8>,
    /// Whether there is a header.
    pub header: Option<bool>,
    /// The number of rows of the header: 1 or 2. They name the columns whatever they look like.
    pub header_rows: Option<u8>,
    /// Whether rows that look like totals and remarks are records.
    pub keeps_totals: bool,
    /// The number of rows above the header, or above the first record if there is no header.
    pub skip_rows: Option<u32>,
    /// The order of day, month and year by which to read `03/04/2024`.
    pub dates: Order,
    /// Whether every row is a record, as in a release. Then nothing looks for rows that are none.
    pub clean: bool,
}

const CANDIDATES: [u8; 4] = *b",;\t|";

impl Dialect {
    /// The dialect in which this product writes UTF-8.
    pub fn plain(delimiter: u8, header: bool) -> Dialect {
        Dialect {
            encoding: Encoding::Utf8,
            mark: false,
            delimiter,
            header,
            around: Around::default(),
        }
    }

    /// Detects the dialect from `head`, the first bytes of the file. `whole` says that `head` is
    /// the whole file.
    pub fn detect(head: &[u8], whole: bool, hints: Hints) -> Result<Dialect, TableError> {
        let encoding = match hints.encoding {
            Some(encoding) => encoding,
            None => Encoding::detect(head, whole)?,
        };
        let mut text = match encoding {
            Encoding::Other(_) => in_own_encoding(head.into())?,
            _ => head.into(),
        };
        let returns = !hints.clean && ends_in_returns(&text);
        if returns {
            replace_returns(text.to_mut());
        }
        let dialect = Dialect::of_text(&text, whole, encoding.released(), hints)?;
        Ok(Dialect { encoding, around: Around { returns, ..dialect.around }, ..dialect })
    }

    /// Detects the dialect from the first bytes of text in UTF-8 or GB 18030.
    pub fn of_text(
        head: &[u8],
        whole: bool,
        encoding: Encoding,
        hints: Hints,
    ) -> Result<Dialect, TableError> {
        let fail = |trouble| Err(TableError { place: Place::default(), trouble });
        if let Some(at) = memchr::memchr(0, head) {
            return fail(Trouble::Binary { offset: at as u64 });
        }
        let mark = head.starts_with(UTF8_MARK);
        let text = if mark { &head[UTF8_MARK.len()..] } else { head };
        if text.iter().all(|byte| byte.is_ascii_whitespace()) && whole {
            return fail(Trouble::Empty);
        }
        if ends_in_returns(text) {
            return fail(Trouble::CarriageReturns);
        }
        let said = hints.delimiter.or_else(|| said_delimiter(text));
        let delimiter = said.unwrap_or_else(|| detect_delimiter(text));
        let Hints { dates, header_rows, keeps_totals, .. } = hints;
        let around = Around { dates, header_rows, keeps_totals, ..Around::default() };
        Ok(Dialect { encoding, mark, delimiter, header: hints.header.unwrap_or(true), around })
    }

    /// The statements that would make a file be read in this dialect.
    pub fn hints(&self) -> Hints {
        Hints {
            encoding: Some(self.encoding),
            delimiter: Some(self.delimiter),
            header: Some(self.header),
            header_rows: self.around.header_rows,
            keeps_totals: self.around.keeps_totals,
            skip_rows: Some(self.around.above),
            dates: self.around.dates,
            clean: false,
        }
    }

    /// The dialect of the release of such a file.
    pub fn released(self) -> Dialect {
        // What would be misread in the source would be misread in its release.
        let around = Around {
            header_rows: self.around.header_rows.and(Some(1)),
            keeps_totals: self.around.keeps_totals,
            ..Around::default()
        };
        Dialect { encoding: self.encoding.released(), around, ..self }
    }

    /// The dialect in words, as reports and receipts name it. The top of this page shows examples.
    pub fn describe(&self) -> String {
        let delimiter = match self.delimiter {
            b',' => "comma".to_owned(),
            b';' => "semicolon".to_owned(),
            b'\t' => "tab".to_owned(),
            b'|' => "bar".to_owned(),
            other => format!("byte {other}"),
        };
        let mark = if self.mark { ", byte-order mark" } else { "" };
        let header = if self.header { ", header" } else { ", no header" };
        let mut text =
            format!("csv ({}{mark}, {delimiter}{header})", self.encoding.released().name());
        let from = match self.encoding {
            Encoding::Other(other) => Some(other.name().to_owned()),
            _ => None,
        };
        for (i, part) in from.into_iter().chain(self.around.parts()).enumerate() {
            let before = if i == 0 { " from " } else { ", " };
            let _ = write!(text, "{before}{part}");
        }
        text
    }

    /// The dialect of a release, read from the [description](Dialect::describe) of its source.
    pub fn from_description(text: &str) -> Option<Dialect> {
        Dialect::of_source(text).map(Dialect::released)
    }

    /// Reads the text that [`Dialect::describe`] wrote.
    pub fn of_source(text: &str) -> Option<Dialect> {
        let (release, from) = text.strip_prefix("csv (")?.split_once(')')?;
        let mut words = release.split(", ").peekable();
        let mut encoding = match words.next()? {
            "utf-8" => Encoding::Utf8,
            "gb18030" => Encoding::Gb18030,
            _ => return None,
        };
        let mark = words.next_if_eq(&"byte-order mark").is_some();
        let delimiter = match words.next()? {
            "comma" => b',',
            "semicolon" => b';',
            "tab" => b'\t',
            "bar" => b'|',
            other => other.strip_prefix("byte ")?.parse().ok()?,
        };
        let header = match words.next()? {
            "header" => true,
            "no header" => false,
            _ => return None,
        };
        if words.next().is_some() {
            return None;
        }
        let mut around = Around::default();
        let parts = match from {
            "" => None,
            from => Some(from.strip_prefix(" from ")?.split(", ")),
        };
        for part in parts.into_iter().flatten() {
            if !around.read(part) {
                encoding = Encoding::from_label(part)
                    .filter(|found| matches!(found, Encoding::Other(_)))?;
            }
        }
        Some(Dialect { encoding, mark, delimiter, header, around })
    }

    /// The length of the byte-order mark, or 0 without one.
    pub fn mark_len(&self) -> usize {
        if self.mark { UTF8_MARK.len() } else { 0 }
    }
}

/// The counts of [`Around`]: their singular and plural in a description, and their text in
/// messages.
const COUNTED: [(&str, &str, Text); 8] = [
    (
        "row above the header",
        "rows above the header",
        Text { en: "rows above the header, passed over", zh: "标题行之上略过的行" },
    ),
    (
        "blank row",
        "blank rows",
        Text { en: "rows without any value, left out", zh: "没有任何值而略去的行" },
    ),
    (
        "repeated header",
        "repeated headers",
        Text {
            en: "rows that name the columns again, left out", zh: "重复列名而略去的行"
        },
    ),
    (
        "total",
        "totals",
        Text { en: "rows of totals and subtotals, left out", zh: "略去的合计、小计行" },
    ),
    (
        "note",
        "notes",
        Text {
            en: "remarks and titles of groups, left out", zh: "略去的说明和分组标题行"
        },
    ),
    (
        "renamed column",
        "renamed columns",
        Text {
            en: "columns without a name of their own, called column1 or name_2",
            zh: "没有自己列名而另行命名（column1 或 名称_2）的列",
        },
    ),
    (
        "blank column",
        "blank columns",
        Text {
            en: "columns at the end without name and value, left out",
            zh: "末尾没有列名和值而略去的列",
        },
    ),
    (
        "rounded column",
        "rounded columns",
        Text {
            en: "columns of identifiers that a spreadsheet has rounded, so that different patients \
                have become one; export them again as text",
            zh: "标识号被电子表格取整的列：不同患者已混为一人，请设为文本后重新导出",
        },
    ),
];

/// The words of a description for line ends that are carriage returns alone.
const RETURNS: &str = "carriage returns as line ends";
/// Those for a person's statements.
const ONE_HEADER_ROW: &str = "header as stated";
const TWO_HEADER_ROWS: &str = "two header rows as stated";
const TOTALS_KEPT: &str = "totals read as records";

impl Around {
    fn counts(&self) -> [u64; 8] {
        [
            self.above.into(),
            self.blank,
            self.headers,
            self.totals,
            self.notes,
            self.renamed.into(),
            self.surplus.into(),
            self.rounded.into(),
        ]
    }

    fn parts(&self) -> impl Iterator<Item = String> {
        let counted = self.counts().into_iter().zip(COUNTED).filter(|(count, _)| *count > 0);
        let counted = counted.map(|(count, (one, many, _))| {
            format!("{count} {}", if count == 1 { one } else { many })
        });
        let dates = match self.dates {
            Order::Undeclared => None,
            Order::MonthFirst => Some("dates month first".to_owned()),
            Order::DayFirst => Some("dates day first".to_owned()),
            Order::YearFirst => Some("dates year first".to_owned()),
        };
        let header =
            self.header_rows.map(|rows| if rows > 1 { TWO_HEADER_ROWS } else { ONE_HEADER_ROW });
        let marks =
            [self.returns.then_some(RETURNS), header, self.keeps_totals.then_some(TOTALS_KEPT)];
        counted.chain(marks.into_iter().flatten().map(str::to_owned)).chain(dates)
    }

    /// Reads one part of a description. Returns whether it was understood.
    fn read(&mut self, part: &str) -> bool {
        match part {
            RETURNS => self.returns = true,
            ONE_HEADER_ROW => self.header_rows = Some(1),
            TWO_HEADER_ROWS => self.header_rows = Some(2),
            TOTALS_KEPT => self.keeps_totals = true,
            "dates month first" => self.dates = Order::MonthFirst,
            "dates day first" => self.dates = Order::DayFirst,
            "dates year first" => self.dates = Order::YearFirst,
            _ => {
                let Some((count, what)) = part.split_once(' ') else { return false };
                let Ok(count) = count.parse::<u64>() else { return false };
                match COUNTED.iter().position(|(one, many, _)| what == *one || what == *many) {
                    Some(0) => self.above = u32::try_from(count).unwrap_or(u32::MAX),
                    Some(1) => self.blank = count,
                    Some(2) => self.headers = count,
                    Some(3) => self.totals = count,
                    Some(4) => self.notes = count,
                    Some(5) => self.renamed = u32::try_from(count).unwrap_or(u32::MAX),
                    Some(6) => self.surplus = u32::try_from(count).unwrap_or(u32::MAX),
                    Some(7) => self.rounded = u32::try_from(count).unwrap_or(u32::MAX),
                    _ => return false,
                }
            }
        }
        true
    }

    /// Remarks for the user about how the file was read: a count, and the thing that was counted.
    pub fn remarks(&self) -> impl Iterator<Item = (u64, Text)> {
        self.counts()
            .into_iter()
            .zip(COUNTED)
            .filter(|(count, _)| *count > 0)
            .map(|(count, (.., text))| (count, text))
    }
}

/// The delimiter that a file states for spreadsheets in its first line: `sep=;`.
pub fn said_delimiter(text: &[u8]) -> Option<u8> {
    let line = text.split(|byte| *byte == b'\n').next()?;
    let line = line.strip_suffix(b"\r").unwrap_or(line);
    let line = line.strip_prefix(b"\"").and_then(|inner| inner.strip_suffix(b"\"")).unwrap_or(line);
    match line {
        [s, e, p, b'=', delimiter] if [s, e, p].map(|b| b.to_ascii_lowercase()) == *b"sep" => {
            Some(*delimiter)
        }
        _ => None,
    }
}

/// Picks the candidate that occurs equally often in most of the first lines. The other lines are
/// titles, totals and texts of several lines.
fn detect_delimiter(text: &[u8]) -> u8 {
    let lines: Vec<&[u8]> = text
        .split(|byte| *byte == b'\n')
        .filter(|line| !line.trim_ascii().is_empty())
        .take(50)
        .collect();
    let count = |line: &[u8], wanted: u8| {
        let mut quoted = false;
        line.iter()
            .filter(|byte| {
                quoted ^= **byte == b'"';
                !quoted && **byte == wanted
            })
            .count()
    };
    let score = |candidate: u8| {
        let counts: Vec<usize> = lines.iter().map(|line| count(line, candidate)).collect();
        let agreeing = |n: usize| counts.iter().filter(|other| **other == n).count();
        // Only lines in a row count, because text between matching lines means that they are no
        // table.
        let run =
            |n: usize| counts.split(|other| *other != n).map(<[usize]>::len).max().unwrap_or(0);
        let distinct = BTreeSet::from_iter(counts.iter().copied().filter(|n| *n > 0));
        distinct.into_iter().map(|n| (agreeing(n), run(n), n)).max().unwrap_or_default()
    };
    // If another delimiter cuts nearly every line alike, the commas may all belong to fractions and
    // texts.
    let cuts_all = |candidate: &u8| {
        let counts: Vec<usize> =
            lines.iter().map(|line| count(line, *candidate)).skip_while(|n| *n == 0).collect();
        let alike = counts.iter().filter(|n| **n == counts[0]).count();
        counts.len() * 2 > lines.len() && counts.len() >= 2 && alike * 10 >= counts.len() * 9
    };
    let others = &CANDIDATES[1..];
    let candidates =
        match others.iter().any(cuts_all) && lines.iter().all(|line| has_no_comma_between(line)) {
            true => others,
            false => &CANDIDATES[..],
        };
    // On a tie the earlier candidate wins.
    candidates.iter().copied().rev().max_by_key(|candidate| score(*candidate)).unwrap_or(b',')
}

/// Whether every comma of a line is part of a decimal fraction, or is followed by a space as in a
/// text.
fn has_no_comma_between(line: &[u8]) -> bool {
    let digit = |at: usize| line.get(at).is_some_and(u8::is_ascii_digit);
    let mut quoted = false;
    line.iter().enumerate().all(|(at, byte)| {
        quoted ^= *byte == b'"';
        let fraction = at > 0 && digit(at - 1) && digit(at + 1);
        quoted || *byte != b',' || fraction || line.get(at + 1) == Some(&b' ')
    })
}

#[cfg(test)]
mod tests {
    use encoding_rs::GB18030;

    use super::*;

    fn detect(text: &[u8]) -> Result<Dialect, String> {
        Dialect::detect(text, true, Hints::default()).map_err(|error| error.to_string())
    }

    #[test]
    fn delimiters_are_told_apart() {
        for (text, delimiter) in [
            ("a,b,c\n1,2,3\n", b','),
            ("a;b;c\n1,5;2,5;3,5\n", b';'),
            ("a\tb\n1\t2\n", b'\t'),
            ("a|b\n1|2\n", b'|'),
            ("a\n1\n", b','),
            ("a,b\n\"x;y;z\",2\n", b','),
            ("Patients, 2024\nid;glucose\nP1;5,4\nP2;6,1\n", b';'),
            ("出院病人明细表\n\n姓名\t年龄\n甲\t3\n乙\t4\n", b'\t'),
            ("Köln, 2024\nid;Glukose, mmol/l\nP1;5,4\nP2;6,1\n", b';'),
            ("id\tGlukose, mmol/l\nP1\t5,4\nP2\t6,1\n", b'\t'),
            ("id,codes\n1,A;B\n2,A;C\n3,B;C\n", b','),
            ("sep=:\na:b\n1,5:2,5\n", b':'),
            ("\"SEP=;\"\r\na;b\r\n1,5;2,5\r\n", b';'),
        ] {
            assert_eq!(detect(text.as_bytes()).unwrap().delimiter, delimiter, "{text}");
        }
    }

    #[test]
    fn a_described_dialect_reads_back() {
        let around =
            Around { above: 2, totals: 1, blank: 30, dates: Order::DayFirst, ..Around::default() };
        for encoding in ["utf-8", "gb18030", "windows-1252", "utf-16le", "shift_jis"] {
            let encoding = Encoding::from_label(encoding).unwrap();
            for delimiter in *b",\t|;:" {
                for (mark, header, around) in [
                    (false, true, Around::default()),
                    (true, false, Around::default()),
                    (false, true, around),
                    (false, true, Around { header_rows: Some(2), keeps_totals: true, ..around }),
                ] {
                    let dialect = Dialect { encoding, mark, delimiter, header, around };
                    let text = dialect.describe();
                    assert_eq!(Dialect::of_source(&text), Some(dialect), "{text}");
                    assert_eq!(
                        Dialect::from_description(&text),
                        Some(dialect.released()),
                        "{text}"
                    );
                }
            }
        }
        assert_eq!(Dialect::from_description("parquet"), None);
        assert_eq!(Dialect::from_description("csv (utf-8, comma, header) from 3 apples"), None);
    }

    #[test]
    fn a_clean_file_is_described_as_ever() {
        let said = |text: &str| detect(text.as_bytes()).unwrap().describe();
        assert_eq!(said("a,b\n1,2\n"), "csv (utf-8, comma, header)");
        assert_eq!(said("\u{feff}a;b\n1;2\n"), "csv (utf-8, byte-order mark, semicolon, header)");
    }

    #[test]
    fn two_encodings_in_one_file_are_refused() {
        let utf8 = "张伟,3\n".as_bytes();
        let (gb, _, _) = GB18030.encode("姓名,年龄\n张伟,3\n李娜,4\n");
        let mixed = [&gb[..], utf8].concat();
        assert!(
            detect(&mixed).unwrap_err().contains("byte 0 of the file; if the file mixes encodings")
        );
        let mixed = [utf8, &gb[..]].concat();
        assert!(detect(&mixed).unwrap_err().contains("byte 9 of the file"));
        let said = Hints { encoding: Some(Encoding::Gb18030), ..Hints::default() };
        assert_eq!(Dialect::detect(&mixed, true, said).unwrap().encoding, Encoding::Gb18030);
    }

    #[test]
    fn what_is_no_text_is_refused_by_name() {
        assert!(detect(b"a,b\n\x00\x01").unwrap_err().contains("byte 4"));
        assert!(
            detect(b"a,b\n1,\xff\xff\xff\n").unwrap_err().contains("neither UTF-8 nor GB 18030")
        );
        let released = Hints { clean: true, ..Hints::default() };
        let error = Dialect::detect(b"a,b\r1,2\r", true, released).unwrap_err();
        assert!(error.to_string().contains("carriage return"));
        assert!(detect(b"  \n").unwrap_err().contains("empty"));
    }
}
