//! Recognises rows within a table that have the sum of a group of records, or its name. Examples
//! are `内科小计`, `Surgery Total`, or the name of a department, alone or with numbers after it.
//!
//! Such a row belongs to nobody: the columns that name a person are blank. That alone is not
//! enough, because some tables name a patient once and leave the rows below blank. So one of two
//! things must hold:
//!
//! - The row has a word that can only mean a sum.
//! - The first rows of this form really are the sums of the rows beside them.

use encoding_rs::GB18030;
use medveil_deid_core::csv::blocks::{QUOTE, closing_quote};
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::csv::encoding::Encoding;
use medveil_deid_core::csv::marks::field_end;
use medveil_deid_core::csv::rows;
use medveil_deid_core::csv::rows::{Row, first_rows};
use medveil_deid_core::detect;
use medveil_deid_core::detect::{Strength, are_digits};
use medveil_deid_core::kind::{Class, Kind};
use medveil_identifiers::number::{Dressed, Mark};

/// A row that is no record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NonRecord {
    /// The row has the sums of other rows.
    Sum,
    /// The row names the records below it.
    Title,
}

/// The properties by which such rows are recognised in a table.
#[derive(Clone, Debug)]
pub(super) struct TotalsDetector {
    dialect: Dialect,
    columns: Vec<ColumnShape>,
    /// Two columns that every record fills, which identify most rows as records at once. The first
    /// names a person if any column does.
    telling: [usize; 2],
    /// The pairs of bytes with which a word for a sum may begin, in the encoding of the file.
    openings: PrefixSet,
    /// Whether the first rows that may be sums really are sums.
    add_up: bool,
    /// The form of the codes in the first column. A row that begins with one is a record.
    code: Option<CodePattern>,
}

/// The properties of a column, judged by the first records.
#[derive(Clone, Copy, Debug)]
struct ColumnShape {
    /// Whether it names a person or a record.
    person: bool,
    /// Whether every record fills it.
    full: bool,
    /// Whether it has amounts.
    amounts: bool,
    /// The length of its shortest number, or 0 if it has none.
    digits: usize,
}

/// The number of rows that are examined.
const SAMPLE: usize = 200;

impl TotalsDetector {
    /// Learns from the first rows. `names` are the columns, and `text` begins with the records.
    /// Returns `None` if no column shows which rows are records.
    pub(super) fn of(
        names: &[String],
        text: &[u8],
        dialect: &Dialect,
        whole: bool,
    ) -> Option<TotalsDetector> {
        let rows = first_rows(text, dialect, whole, SAMPLE);
        let rows: Vec<&Row> = rows.iter().filter(|row| !row.is_blank()).collect();
        let person: Vec<bool> =
            (0..names.len()).map(|c| tells_person(&names[c], &rows, c)).collect();
        let is_record = |row: &Row| {
            let mut persons = (0..names.len()).filter(|c| person[*c]).peekable();
            let somebody = persons.peek().is_none() || persons.any(|c| !row.cell(c).is_empty());
            somebody && !row.cells.iter().any(|cell| word_of_sum(cell) == Some(TotalWord::Clear))
        };
        let records: Vec<&Row> = rows.iter().copied().filter(|row| is_record(row)).collect();
        if records.len() < 2 {
            return None;
        }
        let columns: Vec<ColumnShape> =
            (0..names.len()).map(|c| ColumnShape::of(&records, c, person[c])).collect();
        let tells = |c: &usize| columns[*c].tells();
        let first = (0..columns.len()).filter(tells).min_by_key(|c| !columns[*c].person)?;
        let other = (0..columns.len()).filter(tells).find(|c| *c != first).unwrap_or(first);
        let openings = PrefixSet::new(dialect.encoding);
        let telling = [first, other];
        let code = CodePattern::of(&records, &columns);
        let mut sums =
            TotalsDetector { dialect: *dialect, columns, telling, openings, add_up: false, code };
        sums.add_up = sums.do_add_up(&rows);
        Some(sums)
    }

    /// Classifies the first row in `bytes`; `None` if it is a record.
    #[inline]
    pub(super) fn begin(&self, bytes: &[u8]) -> Option<NonRecord> {
        if self.code.is_some_and(|code| code.begins(bytes, self.dialect.delimiter)) {
            return None;
        }
        match self.may_begin(bytes) {
            true => {
                first_rows(bytes, &self.dialect, true, 1).first().and_then(|row| self.aside(row))
            }
            false => None,
        }
    }

    /// Whether the first row may not be a record, judged by its first fields.
    fn may_begin(&self, bytes: &[u8]) -> bool {
        let [first, other] = self.telling;
        let (delimiter, last) = (self.dialect.delimiter, first.max(other));
        let (mut at, mut column) = (0, 0);
        loop {
            let looks = column == first || column == other || column == 0;
            // Most fields have no quotes and begin unlike any word for a sum. Such a field needs no
            // closer look.
            let two: Option<&[u8; 2]> = bytes[at..].first_chunk().filter(|_| looks);
            let plain = two.is_some_and(|two| {
                two[0] > b' ' && two[0] != QUOTE && two[0] != delimiter && !self.openings.has(*two)
            });
            if plain && column == last {
                return false;
            }
            let quoted = bytes.get(at) == Some(&QUOTE);
            let from = if quoted {
                closing_quote(bytes, at + 1).map_or(at, |close| close + 1)
            } else {
                at
            };
            let end = field_end(bytes, from, delimiter);
            if looks && !plain {
                let field = inner(&bytes[at..end]);
                let telling = column == first || column == other;
                if telling && field.is_empty() || self.opens(field) {
                    return true;
                }
            }
            if column >= last || bytes.get(end) != Some(&delimiter) {
                return false;
            }
            (at, column) = (end + 1, column + 1);
        }
    }

    /// Whether a field begins with a word for a sum.
    fn opens(&self, field: &[u8]) -> bool {
        let Some(two) = field.first_chunk() else { return false };
        self.openings.has(*two) && word_of_sum(&rows::cell(field, self.dialect.encoding)).is_some()
    }

    /// Classifies a row; `None` if it is a record.
    pub(super) fn aside(&self, row: &Row) -> Option<NonRecord> {
        let look = self.look(row).filter(|look| look.blank > 0)?;
        let is_sum = look.word == Some(TotalWord::Clear) || self.add_up && look.may_be_sum();
        match look.amounts {
            0 => (look.is_named() && look.blank >= 2 && !row.cell(0).is_empty())
                .then_some(NonRecord::Title),
            _ => is_sum.then_some(NonRecord::Sum),
        }
    }

    /// Counts the cells of a row by their sort. Returns `None` if a cell can only belong to a
    /// record.
    fn look(&self, row: &Row) -> Option<RowShape> {
        let mut look = RowShape::default();
        for (c, column) in self.columns.iter().enumerate() {
            let cell = row.cell(c);
            if cell.is_empty() {
                look.blank += usize::from(column.tells());
                look.nobody |= column.tells() && column.person;
            } else if let Some(word) = word_of_sum(cell).filter(|_| look.word.is_none()) {
                look.word = Some(word);
                // Such a word is never the name of a person.
                look.blank += usize::from(column.person && word == TotalWord::Clear);
            } else if amount(cell).is_some() && column.takes(cell) {
                look.amounts += 1;
                look.counts |= !column.amounts;
            } else if !column.person && look.labels < 2 && is_label(cell) {
                look.labels += 1;
            } else {
                return None;
            }
        }
        row.cells.iter().skip(self.columns.len()).all(String::is_empty).then_some(look)
    }

    /// Whether most of the rows that may be sums have the sums of the rows above them, or of those
    /// below.
    fn do_add_up(&self, rows: &[&Row]) -> bool {
        let look = |row: &Row| self.look(row).filter(|look| look.blank > 0 && look.amounts > 0);
        let may_be_sum = |row: &Row| look(row).is_some_and(|look| look.may_be_sum());
        let is_part =
            |row: &&&Row| look(row).is_none_or(|look| look.word.is_none() && !look.may_be_sum());
        [true, false].into_iter().any(|above| {
            let (mut all, mut sound, mut several) = (0, 0, false);
            for at in (0..rows.len()).filter(|at| may_be_sum(rows[*at])) {
                let group: Vec<&Row> = match above {
                    true => rows[..at].iter().rev().take_while(is_part).copied().collect(),
                    false => rows[at + 1..].iter().take_while(is_part).copied().collect(),
                };
                let parts = self.parts(rows[at], &group);
                all += 1;
                sound += usize::from(parts > 0);
                several |= parts > 1;
            }
            several && sound * 2 > all
        })
    }

    /// The number of rows in a group whose sum this row has, or 0 if it doesn't have their sum.
    fn parts(&self, row: &Row, group: &[&Row]) -> usize {
        let of_column = |c: usize| {
            let sum = amount(row.cell(c)).filter(|_| self.columns[c].amounts)?;
            let parts: Vec<f64> = group.iter().filter_map(|row| amount(row.cell(c))).collect();
            let whole: f64 = parts.iter().sum();
            let equal = (whole - sum).abs() <= whole.abs() * 1e-9;
            Some(if equal { parts.iter().filter(|part| **part != 0.0).count() } else { 0 })
        };
        (0..self.columns.len()).filter_map(of_column).max().unwrap_or(0)
    }
}

/// The form of codes such as `V0000000101`, which all have the same letter and length.
#[derive(Clone, Copy, Debug)]
struct CodePattern {
    letter: Option<u8>,
    length: usize,
}

impl CodePattern {
    /// The form of the first column's codes, if they tell persons or records.
    fn of(records: &[&Row], columns: &[ColumnShape]) -> Option<CodePattern> {
        let first = records.first()?.cell(0).as_bytes();
        let letter = first.first().copied().filter(u8::is_ascii_alphabetic);
        let code = CodePattern { letter, length: first.len() };
        let digits = code.length - usize::from(letter.is_some());
        let is_code = |row: &&Row| {
            let cell = row.cell(0).as_bytes();
            cell.len() == code.length && code.fits(cell)
        };
        let tells = columns.first().is_some_and(|column| column.person);
        (tells && (8..=16).contains(&digits) && records.iter().all(is_code)).then_some(code)
    }

    /// Whether a row begins with a code. Nothing that is no record does: a sum has a blank, a word
    /// or a shorter number there.
    #[inline]
    fn begins(self, row: &[u8], delimiter: u8) -> bool {
        row.get(self.length) == Some(&delimiter) && self.fits(&row[..self.length])
    }

    #[inline]
    fn fits(self, cell: &[u8]) -> bool {
        let digits = match (self.letter, cell.split_first()) {
            (None, _) => cell,
            (Some(letter), Some((first, rest))) if *first == letter => rest,
            _ => return false,
        };
        // The two parts may overlap.
        let ends = digits.first_chunk().zip(digits.last_chunk());
        ends.is_some_and(|(first, last)| are_digits(*first) && are_digits(*last))
    }
}

impl ColumnShape {
    fn of(records: &[&Row], column: usize, person: bool) -> ColumnShape {
        let cells = || records.iter().map(|row| row.cell(column)).filter(|cell| !cell.is_empty());
        let numbers = || cells().filter(|cell| cell.bytes().all(|byte| byte.is_ascii_digit()));
        ColumnShape {
            person,
            full: cells().count() == records.len(),
            amounts: cells().next().is_some() && cells().all(|cell| amount(cell).is_some()),
            digits: numbers().map(str::len).min().unwrap_or(0),
        }
    }

    /// Whether records fill this column and sums don't.
    fn tells(self) -> bool {
        self.full && (self.person || !self.amounts)
    }

    /// Whether the column may have this number in a row that is no record. In a column of patient
    /// numbers, a count of persons is shorter than they are.
    fn takes(self, cell: &str) -> bool {
        !self.person || self.digits == 0 || cell.len() < self.digits
    }
}

/// The cells of a row that may be no record, counted by sort.
#[derive(Clone, Copy, Debug, Default)]
struct RowShape {
    /// The word that means a sum.
    word: Option<TotalWord>,
    /// The number of other words, which name the group.
    labels: usize,
    /// The number of numbers.
    amounts: usize,
    /// Whether a number stands in a column where the records have words.
    counts: bool,
    /// The number of blank columns that every record fills.
    blank: usize,
    /// Whether one of these blank columns names a person.
    nobody: bool,
}

impl RowShape {
    /// Whether the row has one name and no other words, and names no person.
    fn is_named(&self) -> bool {
        self.word.is_none() && self.labels == 1 && self.nobody && !self.counts
    }

    /// Whether the row may be a sum. The rows beside it must then confirm that.
    fn may_be_sum(&self) -> bool {
        self.word == Some(TotalWord::Open) || self.is_named()
    }
}

/// Whether a column names persons or records, judged by its name, or else by its values.
fn tells_person(name: &str, rows: &[&Row], column: usize) -> bool {
    if let Some(direct) = detect::names_record(name) {
        return direct;
    }
    let cells = || rows.iter().map(|row| row.cell(column)).filter(|cell| !cell.is_empty()).take(20);
    let direct = |(kind, strength): (Kind, Strength)| {
        strength >= Strength::Pattern && kind.class() == Class::DirectIdentifier
    };
    let telling = cells().filter(|cell| detect::detect_value(cell).into_iter().any(direct)).count();
    telling > 0 && telling * 2 >= cells().count()
}

/// Whether a text may name a group of records, such as a department or a place. The name of a
/// person may not.
fn is_label(cell: &str) -> bool {
    cell.chars().count() <= 40
        && !cell.bytes().any(|byte| byte.is_ascii_digit())
        && !is_person(cell)
}

pub(super) fn is_person(cell: &str) -> bool {
    let person = |(kind, strength)| kind == Kind::PersonName && strength >= Strength::Pattern;
    detect::detect_value(cell).into_iter().any(person)
}

/// A number, or a count with its unit: `12人`.
fn amount(cell: &str) -> Option<f64> {
    if !cell.bytes().take(4).any(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let number = Dressed::read(cell, Mark::Point).or_else(|| {
        let bare = cell.trim_end_matches(char::is_alphabetic).trim_end();
        Dressed::read(bare, Mark::Point)
            .filter(|_| cell.chars().count() - bare.chars().count() <= 3)
    })?;
    number.plain().parse().ok()
}

/// The certainty with which a word means a sum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TotalWord {
    /// The word can only mean a sum.
    Clear,
    /// The word may mean something else: `Total protein`.
    Open,
}

/// Words that can only mean a sum, even beside the name of a group: 内科小计, `Subtotal Surgery`.
const CLEAR: [&str; 26] = [
    "合计",
    "总计",
    "共计",
    "小计",
    "汇总",
    "合計",
    "總計",
    "小計",
    "総計",
    "합계",
    "총계",
    "소계",
    "subtotal",
    "sub-total",
    "sub total",
    "grand total",
    "zwischensumme",
    "teilsumme",
    "gesamtergebnis",
    "sous-total",
    "sous total",
    "subtotale",
    "subtotaal",
    "ara toplam",
    "итого",
    "Итого",
];

/// Words that occur beside the name of a group, but also in the name of a test.
const OPEN: [&str; 9] =
    ["total", "totals", "summe", "ergebnis", "somme", "totale", "toplam", "итог", "Итог"];

/// Words that mean a sum only if they stand alone.
const ALONE: [&str; 16] = [
    "总和",
    "总数",
    "平均",
    "平均值",
    "累计",
    "계",
    "sum",
    "average",
    "mean",
    "gesamt",
    "insgesamt",
    "всего",
    "Всего",
    "total général",
    "total general",
    "total geral",
];

/// The word for a sum in a cell, if there is one.
fn word_of_sum(cell: &str) -> Option<TotalWord> {
    if cell.len() > 120 || !cell.chars().any(char::is_alphabetic) {
        return None;
    }
    let beside = |word: &&str| {
        // Words of some scripts need no space between them.
        let apart =
            |next: Option<char>| is_eastern(word) || next.is_none_or(|c| !c.is_alphanumeric());
        let at = cell.len().saturating_sub(word.len());
        begins(cell, word).is_some_and(|rest| apart(rest.chars().next()))
            || cell.get(at..).is_some_and(|end| end.eq_ignore_ascii_case(word))
                && apart(cell[..at].chars().next_back())
    };
    if CLEAR.iter().any(beside) || is_spread(cell, &CLEAR) {
        return Some(TotalWord::Clear);
    }
    (OPEN.iter().any(beside) || is_sum_word(cell)).then_some(TotalWord::Open)
}

/// Whether a cell is a word for a sum. The group may follow after a colon or in brackets:
/// `合计：10 人`, `Total (10)`, `合 计`.
pub(super) fn is_sum_word(cell: &str) -> bool {
    let labels = |word: &&str| {
        begins(cell, word).is_some_and(|rest| {
            rest.is_empty() || rest.trim_start().starts_with([':', '：', '(', '（'])
        })
    };
    let lists = [&CLEAR[..], &OPEN, &ALONE];
    lists.into_iter().any(|words| words.iter().any(labels) || is_spread(cell, words))
}

/// The rest of a text that begins with this word.
fn begins<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    text.get(..word.len())
        .filter(|start| start.eq_ignore_ascii_case(word))
        .map(|start| &text[start.len()..])
}

/// Whether a text is one of these words with spaces between its characters, as in a title that
/// fills its column. Only words of scripts without letter case count.
fn is_spread(text: &str, words: &[&str]) -> bool {
    let letters = || text.chars().filter(|c| !c.is_whitespace());
    text.contains(char::is_whitespace)
        && words.iter().any(|word| is_eastern(word) && letters().eq(word.chars()))
}

/// Whether a word is written in a script without letter case.
fn is_eastern(word: &str) -> bool {
    word.starts_with(|c: char| !c.is_lowercase() && !c.is_uppercase())
}

/// A field without quotes and surrounding spaces.
#[inline]
pub(super) fn inner(field: &[u8]) -> &[u8] {
    let is_bare = |byte: Option<&u8>| byte.is_some_and(|byte| *byte > b' ' && *byte != QUOTE);
    if is_bare(field.first()) && is_bare(field.last()) {
        return field;
    }
    let field = field.trim_ascii();
    field
        .strip_prefix(b"\"")
        .and_then(|rest| rest.strip_suffix(b"\""))
        .unwrap_or(field)
        .trim_ascii()
}

/// A set of pairs of bytes, which ignores the case of ASCII letters. Each pair has one bit, so that
/// the whole set fits into the cache.
#[derive(Clone, Debug)]
struct PrefixSet(Vec<u64>);

impl PrefixSet {
    /// The pairs with which the words for sums begin, in small letters and capitals.
    fn new(encoding: Encoding) -> PrefixSet {
        let words = CLEAR.iter().chain(&OPEN).chain(&ALONE);
        let spelt = words.flat_map(|word| [word.to_lowercase(), word.to_uppercase()]);
        let mut openings = vec![0; 1 << 10];
        for word in spelt {
            let bytes = match encoding {
                Encoding::Gb18030 => GB18030.encode(&word).0.into_owned(),
                _ => word.into_bytes(),
            };
            if let Some(two) = bytes.first_chunk() {
                let (word, bit) = PrefixSet::place(*two);
                openings[word] |= bit;
            }
        }
        PrefixSet(openings)
    }

    #[inline]
    fn has(&self, two: [u8; 2]) -> bool {
        let (word, bit) = PrefixSet::place(two);
        self.0[word] & bit != 0
    }

    #[inline]
    fn place(two: [u8; 2]) -> (usize, u64) {
        let number = usize::from(u16::from_le_bytes(two.map(|byte| byte.to_ascii_lowercase())));
        (number / 64, 1 << (number % 64))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rows of a table that are no records.
    fn asides(text: &str) -> Vec<(usize, NonRecord)> {
        let dialect = Dialect::plain(b',', true);
        let (header, body) = text.split_once('\n').unwrap();
        let names: Vec<String> = header.split(',').map(str::to_owned).collect();
        let Some(sums) = TotalsDetector::of(&names, body.as_bytes(), &dialect, true) else {
            return Vec::new();
        };
        let rows = body.split_inclusive('\n').enumerate();
        rows.filter_map(|(at, row)| sums.begin(row.as_bytes()).map(|aside| (at, aside))).collect()
    }

    #[test]
    fn sums_of_groups_are_no_records() {
        for text in [
            "科室,姓名,性别,费用\n内科,甲某,男,100\n内科,乙某,女,200\n内科小计,,,300\n\
             外科,丙某,男,50\n外科,丁某,男,70\n外科小计,,,120\n",
            "科室,姓名,性别,费用\n内科,甲某,男,100\n内科,乙某,女,200\n小计,2,,300\n\
             外科,丙某,男,50\n外科,丁某,男,70\n小计,2,,120\n",
            "科室,姓名,性别,费用\n内科,甲某,男,100\n内科,乙某,女,200\n内科,小计,,300\n\
             外科,丙某,男,50\n外科,丁某,男,70\n外科,小计,,120\n",
            // The name of the department alone.
            "科室,姓名,性别,费用\n内科,甲某,男,100\n内科,乙某,女,200\n内科,,,300\n外科,丙某,男,50\n\
             外科,丁某,男,70\n外科,,,120\n",
            "ward,patient_id,seen,cost\nSurgery,P1,2024-01-05,100\nSurgery,P2,2024-01-06,200\n\
             Surgery Total,,,300\nICU,P3,2024-01-05,50\nICU,P4,2024-01-05,70\nICU Total,,,120\n",
            "ward,patient_id,seen,cost\nA,P1,x,100.5\nA,P2,y,200\nSubtotal,,,300.5\nB,P3,x,50\n\
             B,P4,y,70\nSubtotal B,2,,120\n",
            "Station,Patient,Name,Kosten\nA,17,Wolf,1\nA,18,Lang,2\nZwischensumme,,,3\n\
             B,19,Roth,4\nB,21,Beck,4\nZwischensumme,,,8\n",
        ] {
            assert_eq!(asides(text), [(2, NonRecord::Sum), (5, NonRecord::Sum)], "{text}");
        }
        let above = "ward,patient_id,seen,cost\nA,,,300\nA,P1,x,100\nA,P2,y,200\nB,,,120\n\
            B,P3,x,50\nB,P4,y,70\n";
        assert_eq!(asides(above), [(0, NonRecord::Sum), (3, NonRecord::Sum)]);
        let titles = "姓名,床号,诊断,费用\n甲某,1,肺炎,2\n乙某,2,骨折,3\n";
        assert_eq!(asides(titles), []);
        let titles = "科室,姓名,诊断,费用\n内科,,,\n内科,甲某,肺炎,2\n内科,乙某,肺炎,3\n外科,,,\n\
            外科,丙某,骨折,4\n";
        assert_eq!(asides(titles), [(0, NonRecord::Title), (3, NonRecord::Title)]);
    }

    #[test]
    fn a_row_that_begins_with_a_code_is_a_record_and_its_sum_is_none() {
        let text = "visit_id,ward,cost\nV00000001,A,1\nV00000002,A,2\nV00000002 小计,,3\n合计,,3\n\
            V00000003,B,4\n";
        assert_eq!(asides(text), [(2, NonRecord::Sum), (3, NonRecord::Sum)]);
    }

    #[test]
    fn no_patients_row_is_taken_for_a_sum() {
        for text in [
            // Values that were not recorded for a patient.
            "ward,patient_id,sex,cost\nA,P1,F,100\nA,P2,M,200\nA,,,35\nB,P3,F,50\nB,P4,M,70\n\
             B,P5,,80\nB,,M,90\n",
            // A patient is named only in the first of several rows.
            "patient_id,name,sex,test,value\nP1,Wolf,F,Total protein,72\n,,,Albumin,40\n,,,Total \
             bilirubin,9\nP2,Lang,M,Total protein,70\n,,,Total,5\n",
            "住院号,姓名,项目,结果\n1001,甲某,白蛋白,41\n,,总胆红素,9\n,,白细胞总数,6.1\n\
             1002,乙某,白蛋白,40\n,,总数,5\n",
            // Sums for a single patient.
            "patient_id,item,amount\nP1,drugs,10\nP1,total,10\nP2,drugs,30\nP2,Subtotal,30\n",
            "姓名,项目,金额\n甲某,药费,10\n甲某,合计,10\n乙某,药费,30\n乙某,合计,30\n",
            "P,Q\n1,2\n3,4\n4,6\n",
        ] {
            assert_eq!(asides(text), [], "{text}");
        }
    }

    #[test]
    fn words_for_sums_are_known_beside_the_name_of_a_group() {
        for (cell, word) in [
            ("小计", Some(TotalWord::Clear)),
            ("合 计", Some(TotalWord::Clear)),
            ("内科 汇总", Some(TotalWord::Clear)),
            ("2024年1月小计", Some(TotalWord::Clear)),
            ("Sub-Total: ICU", Some(TotalWord::Clear)),
            ("Total", Some(TotalWord::Open)),
            ("Total Chirurgie", Some(TotalWord::Open)),
            ("Innere Ergebnis", Some(TotalWord::Open)),
            ("平均值", Some(TotalWord::Open)),
            ("Totaled", None),
            ("平均红细胞体积", None),
            ("Mean arterial pressure", None),
            ("300", None),
        ] {
            assert_eq!(word_of_sum(cell), word, "{cell}");
        }
    }
}
