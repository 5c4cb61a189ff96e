//! Decides which cells of a list are names, numbers and addresses.
//!
//! Departments and job titles must stay in the notes. A rare name is recognised by its column.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::LazyLock;

use medveil_detect::Strength;
use medveil_identifiers::dictionary;
use medveil_identifiers::name::{self, is_han};

use super::cells::{cells, has_number, parts, words_and_numbers};
use crate::cell::is_missing;
use crate::csv::dialect::said_delimiter;
use crate::input::headers;
use crate::kind::Kind;

/// What a list says to look for.
#[derive(Default)]
pub(super) struct Entries<'a> {
    pub(super) values: Vec<(Kind, String)>,
    /// For each column with data, whether any of it is looked for.
    pub(super) is_used: BTreeMap<usize, bool>,
    /// The lines that were not fully understood, each with the column in question.
    pub(super) unread: BTreeMap<&'a str, usize>,
}

/// What a column holds. Where headers disagree, the later variant wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Content {
    Unknown,
    Attribute,
    Names,
}

/// The cells of a row that have a value, with their columns.
type Row = Vec<(usize, String)>;

const WORK: [Kind; 3] = [Kind::Department, Kind::Occupation, Kind::Institution];

impl<'a> Entries<'a> {
    pub(super) fn new(lines: &BTreeSet<&'a str>) -> Self {
        // These are names, unless they are written `NA` or `NULL`.
        let has_value = |(_, cell): &(usize, String)| {
            !is_missing(cell) || ["Na", "Nan", "Nil", "Null"].contains(&cell.as_str())
        };
        let row = |line: &&str| -> Row {
            let cells = said_delimiter(line.as_bytes()).map_or_else(|| cells(line), |_| Vec::new());
            cells.into_iter().enumerate().filter(has_value).collect()
        };
        let rows: Vec<Row> = lines.iter().map(row).collect();
        let columns = classify(&rows);
        let has_names = columns.values().any(|content| *content == Content::Names);
        // A single row is an enumeration, not a table.
        let is_table = has_names && rows.iter().filter(|row| row.len() > 1).count() > 1;
        let mut entries = Entries::default();
        for (line, row) in lines.iter().zip(&rows).filter(|(_, row)| !row.is_empty()) {
            let content = |(column, cell): &(usize, String)| match columns.get(column) {
                _ if row.len() == 1 => Content::Names,
                Some(Content::Unknown) if !is_table && (*column == 0 || may_be_name(cell)) => {
                    Content::Names
                }
                known => known.copied().unwrap_or(Content::Unknown),
            };
            entries.add_row(line, row, row.iter().map(content).collect());
        }
        entries
    }

    fn add_row(&mut self, line: &'a str, row: &Row, mut contents: Vec<Content>) {
        complete_name(row, &mut contents);
        let (start, is_header) = (self.values.len(), is_header(row));
        for ((column, cell), content) in row.iter().zip(contents) {
            if is_header && (is_name_header(cell) || medveil_detect::is_header_word(cell)) {
                continue;
            }
            let before = self.values.len();
            let is_clear = self.add_cell(cell, content);
            *self.is_used.entry(*column).or_default() |= self.values.len() > before;
            if !is_clear {
                self.unread.insert(line, *column);
            }
        }
        let names = self.values[start..].iter().filter(|(kind, _)| *kind == Kind::PersonName);
        let names: Vec<&str> = names.map(|(_, name)| name.as_str()).collect();
        let is_short =
            |name: &&str| name.chars().count() < if name.contains(is_han) { 2 } else { 3 };
        let is_half = |name: &&str| is_short(name) || is_one_word(name);
        if (2..=3).contains(&names.len()) && names.iter().any(is_half) {
            let gap = if line.contains(is_han) { "" } else { " " };
            self.values.push((Kind::PersonName, names.join(gap)));
        } else if names.iter().any(is_short) || self.values.len() == start && !is_header {
            self.unread.entry(line).or_insert(row[0].0);
        }
        // An address has commas and spaces of its own.
        if row.len() > 1 && has_number(line) && is_address(line) {
            self.add_number(line);
        }
    }

    /// Returns `false` if the cell has words that may be a name, and are not looked for.
    fn add_cell(&mut self, cell: &str, content: Content) -> bool {
        // A row with a missing cell may have its name in this column.
        if content == Content::Attribute && (has_number(cell) || is_one_word(cell)) {
            return true;
        }
        let is_address = has_number(cell) && is_address(cell);
        let (mut is_clear, mut has_name, mut has_full_name) = (true, false, false);
        for (part, is_aside) in parts(cell) {
            let (words, numbers) = words_and_numbers(&part);
            // What follows a house number is a place.
            if is_address && !numbers.is_empty() {
                break;
            }
            if numbers.len() > 4 || content == Content::Names {
                self.add_number(&numbers);
            }
            let words = without_job(words.trim_matches(|c: char| !c.is_alphanumeric()));
            if !words.contains(char::is_alphabetic) || is_work(words) || is_name_header(words) {
                continue;
            }
            let is_expected = content == Content::Names && !is_aside && !is_address;
            let is_name = match name::whole(words) {
                _ if is_expected && numbers.is_empty() => true,
                Some(Strength::Plausible) => is_expected && !is_one_word(words),
                Some(_) => numbers.is_empty() || is_expected,
                None => false,
            };
            if is_name {
                self.values.push((Kind::PersonName, words.to_owned()));
            }
            has_name |= is_name;
            // Unless a full name precedes them, brackets may hold the name.
            let may_be_name = is_aside && !has_full_name && name::whole(words).is_some();
            has_full_name |= is_name && !is_one_word(words);
            is_clear &= is_name || !(is_expected || content == Content::Names && may_be_name);
        }
        if has_number(cell) && (is_address || !has_name) {
            self.add_number(cell);
        }
        is_clear
    }

    fn add_number(&mut self, text: &str) {
        let kind = match text {
            // A row number or an age.
            _ if text.len() < 4 => return,
            _ if text.contains(' ') || !text.is_ascii() => Kind::Address,
            _ if text.contains('@') => Kind::Email,
            _ => Kind::UniqueId,
        };
        self.values.push((kind, text.to_owned()));
    }
}

/// Whether a column describes people without naming them. Black and White are surnames too.
fn is_attribute(kind: Kind) -> bool {
    WORK.contains(&kind) || matches!(kind, Kind::Sex | Kind::Ethnicity | Kind::MaritalStatus)
}

/// The content of each column: by its header, or else by the majority of its cells.
fn classify(rows: &[Row]) -> BTreeMap<usize, Content> {
    let mut columns: BTreeMap<usize, (Content, isize)> = BTreeMap::new();
    for row in rows.iter().filter(|row| row.len() > 1) {
        let is_header = is_header(row);
        for (column, cell) in row {
            let (stated, votes) = columns.entry(*column).or_insert((Content::Unknown, 0));
            if is_header && medveil_detect::header_kind(cell).is_some_and(is_attribute) {
                *stated = Content::Attribute.max(*stated);
            } else if is_header && (is_name_header(cell) || is_role_header(cell)) {
                *stated = Content::Names;
            } else {
                // A rare full name is no evidence against the column.
                let is_rare = cell.contains(' ') && may_be_name(cell) && !is_work(cell);
                *votes += if has_name(cell) { 1 } else { -isize::from(!is_rare) };
            }
        }
    }
    let content = |(stated, votes)| match stated {
        Content::Unknown if votes > 0 => Content::Names,
        stated => stated,
    };
    columns.into_iter().map(|(column, found)| (column, content(found))).collect()
}

/// If a row's only name is a single word, the rest of the name stands beside it.
fn complete_name(row: &Row, contents: &mut [Content]) {
    let mut names = (0..row.len()).filter(|at| contents[*at] == Content::Names);
    let (Some(only), None) = (names.next(), names.next()) else { return };
    for at in [only.saturating_sub(1), (only + 1).min(row.len() - 1)] {
        let is_free = contents[at] == Content::Unknown;
        if is_free && may_be_name(&row[at].1) && is_one_word(&row[only].1) && !is_header(row) {
            contents[at] = Content::Names;
        }
    }
}

fn is_header(row: &Row) -> bool {
    let cells = || row.iter().map(|(_, cell)| cell.as_str());
    let has_roles = row.len() > 1
        && cells().all(|cell| medveil_detect::is_header_word(cell) && !has_name(cell));
    (cells().any(is_name_header) || has_roles && cells().any(is_role_header))
        && !cells().any(has_number)
}

/// Whether a header such as `Surgeon` stands above people.
fn is_role_header(cell: &str) -> bool {
    medveil_detect::header_kind(cell) == Some(Kind::PersonName)
}

fn is_name_header(cell: &str) -> bool {
    const WORDS: &str = "name names surname forename firstname lastname fullname vorname nachname";
    let is_word = |word: &String| {
        WORDS.split(' ').any(|known| known == word) || word.ends_with("姓名") || word == "名字"
    };
    headers::words(cell).last().is_some_and(is_word)
}

/// Whether a cell suggests a column of names. A capital letter alone does not.
fn has_name(cell: &str) -> bool {
    let is_name = |part: &str| match part.contains(is_han) {
        true => name::whole(part).is_some(),
        false => !has_number(part) && part.split(' ').any(name::is_western_name),
    };
    parts(cell).iter().any(|(part, _)| is_name(part) && !is_work(part))
}

fn may_be_name(cell: &str) -> bool {
    parts(cell).iter().any(|(part, _)| !has_number(part) && name::whole(part).is_some())
}

fn is_one_word(name: &str) -> bool {
    !name.contains(|c| c == ' ' || is_han(c))
}

fn is_address(text: &str) -> bool {
    let is_sure = |(kind, strength)| kind == Kind::Address && strength >= Strength::Pattern;
    medveil_detect::detect_value(text).into_iter().any(is_sure)
}

/// Whether a phrase is a department, job or degree. Baker and Ward are surnames too.
fn is_work(phrase: &str) -> bool {
    static WORDS: LazyLock<HashSet<String>> = LazyLock::new(|| {
        let others = "md m.d phd ph.d rn mbbs tel phone ext email 电话 手机 工号 科室 男 女";
        let listed = WORK.into_iter().flat_map(dictionary::listed);
        listed.chain(name::TITLES).chain(others.split(' ')).map(str::to_lowercase).collect()
    });
    let is_unit = || phrase.ends_with(['科', '室', '部', '区']) && name::whole(phrase).is_none();
    WORDS.contains(&phrase.to_lowercase()) && !name::is_western_name(phrase) || is_unit()
}

/// The name in `内科高峰主任`.
fn without_job(phrase: &str) -> &str {
    if !phrase.contains(is_han) || phrase.len() > 60 || is_work(phrase) {
        return phrase;
    }
    let is_name = |text: &&str| text.chars().count() >= 2 && name::whole(text).is_some();
    let titled = name::TITLES.iter().filter_map(|title| phrase.strip_suffix(title));
    let text = titled.filter(|rest| rest.chars().count() >= 2).min_by_key(|rest| rest.len());
    let text = text.unwrap_or(phrase);
    let cuts = text.char_indices().skip(2).map(|(at, _)| text.split_at(at));
    cuts.filter(|(work, _)| is_work(work)).map(|(_, rest)| rest).find(is_name).unwrap_or(text)
}
