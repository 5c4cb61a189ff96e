//! Finds the first record of a file, and the names of its columns.
//!
//! Hospital systems write a title above the header, spreadsheets a row of merged cells, and
//! programs a first column without a name. A person sees at once which row names the columns. This
//! module takes the first row that is as wide as the rows below it and is not itself a record. If
//! no row is certain, the file is refused, because a record that is mistaken for a header would be
//! released.

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::csv::dialect::{Around, Dialect, Hints, said_delimiter};
use medveil_deid_core::csv::rows::{Row, first_rows};
use medveil_deid_core::csv::write::write_field;
use medveil_deid_core::detect;
use medveil_deid_core::detect::Strength;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::kind::Kind;

use super::coded_header::is_coded_header;
use super::column_names::{is_code_header, is_field_code};
use super::sums::TotalsDetector;
use super::unquoted::without_line_end;

/// The place of the first record, and the columns.
#[derive(Clone, Debug, Default)]
pub(super) struct TableHeading {
    /// The names of the columns.
    pub(super) names: Vec<String>,
    /// The header with its line end, as it is released; `None` if the file has none.
    pub(super) header: Option<Vec<u8>>,
    /// The raw rows of the header, without line ends. The same row further down is no record.
    pub(super) again: Vec<Vec<u8>>,
    /// The number of bytes above the first record.
    pub(super) start: usize,
    /// The number of rows above the first record.
    pub(super) rows: u64,
    /// Whether rows may have blank fields after the last column.
    pub(super) trim: bool,
    /// The means to recognise rows with totals, if the table has any.
    pub(super) sums: Option<TotalsDetector>,
    /// The number of rows above, and of columns that got a name.
    pub(super) around: Around,
}

/// The number of rows that are examined.
const LOOK: usize = 100;
/// The number of rows among which the header must be, unless the user states its place.
const ABOVE: usize = 20;

/// Finds the heading in the first bytes of a file. Returns `None` if no row ends within them.
pub(super) fn find(
    text: &[u8],
    dialect: &Dialect,
    whole: bool,
    hints: Hints,
) -> Result<Option<TableHeading>, TableError> {
    let said = hints.skip_rows.map(|rows| rows as usize);
    let rows = first_rows(text, dialect, whole, LOOK + said.unwrap_or(0));
    if hints.clean {
        return Ok(rows.first().map(|first| as_it_stands(text, first, dialect)));
    }
    let first = said.unwrap_or_else(|| usize::from(said_delimiter(text).is_some()));
    let Some(first) = (first..rows.len()).find(|row| !rows[*row].is_blank()) else {
        return match rows.len() {
            0 => Ok(None),
            _ => Err(TableError::new(Trouble::Empty)),
        };
    };
    if !dialect.header {
        let row = &rows[first];
        let (names, start) = (numbered(row.cells.len()), row.place.start);
        return Ok(Some(TableHeading {
            sums: totals(&names, &text[start..], dialect, whole),
            names,
            start,
            rows: first as u64,
            around: Around { above: first as u32, ..dialect.around },
            ..TableHeading::default()
        }));
    }
    let at = if said.is_some() { first } else { first + above(&rows[first..])? };
    let heading = named(text, &rows, at, dialect)?;
    let sums = totals(&heading.names, &text[heading.start..], dialect, whole);
    Ok(Some(TableHeading { sums, ..heading }))
}

fn totals(names: &[String], body: &[u8], dialect: &Dialect, whole: bool) -> Option<TotalsDetector> {
    if dialect.around.keeps_totals { None } else { TotalsDetector::of(names, body, dialect, whole) }
}

fn numbered(columns: usize) -> Vec<String> {
    (1..=columns).map(|n| format!("column{n}")).collect()
}

/// The heading of a release: its first row.
fn as_it_stands(text: &[u8], row: &Row, dialect: &Dialect) -> TableHeading {
    if !dialect.header {
        return TableHeading { names: numbered(row.cells.len()), ..TableHeading::default() };
    }
    let header = text[row.place.clone()].to_vec();
    let (start, names) = (row.place.end, row.cells.clone());
    TableHeading { names, header: Some(header), start, rows: 1, ..TableHeading::default() }
}

/// The number of rows above the header: titles, and remarks about the whole table.
fn above(rows: &[Row]) -> Result<usize, TableError> {
    let widest = rows.iter().take(ABOVE).map(Row::filled).max().unwrap_or(0);
    if rows[0].filled() * 2 > widest || rows[0].cell(0).is_empty() {
        return Ok(0);
    }
    let names = |at: &usize| {
        let row = &rows[*at];
        let narrow = rows[..*at].iter().all(|title| title.filled() * 2 <= row.filled());
        let below = &rows[at + 1..];
        let gap = (1..row.width()).any(|column| is_unnamed(row, below, column));
        narrow && !gap && names_columns(row, below)
    };
    (1..rows.len().min(ABOVE)).find(names).ok_or_else(|| TableError::new(Trouble::NoHeading))
}

/// Whether a column has values, but no name in this row.
fn is_unnamed(row: &Row, below: &[Row], column: usize) -> bool {
    row.cell(column).is_empty() && below.iter().any(|row| !row.cell(column).is_empty())
}

/// Names the columns by the row `at`, or by that row and the one below it.
fn named(
    text: &[u8],
    rows: &[Row],
    at: usize,
    dialect: &Dialect,
) -> Result<TableHeading, TableError> {
    let (row, mut body) = (&rows[at], &rows[at + 1..]);
    let stated = dialect.around.header_rows;
    if stated.is_none() && is_record(row, body) {
        return Err(TableError::at_row(at as u64 + 1, Trouble::NoHeader));
    }
    let mut names = row.cells.clone();
    let mut around = Around { above: at as u32, ..dialect.around };
    let gaps: Vec<usize> = (0..row.cells.len()).filter(|c| is_unnamed(row, body, *c)).collect();
    if let [second, below @ ..] = body
        && stated != Some(1)
    {
        let fills_gap = gaps.iter().any(|c| !second.cell(*c).is_empty());
        if stated.is_some() || fills_gap && names_columns(second, below) {
            names = merged(row, second);
            (around.headers, body) = (1, below);
        } else if names_again(row, second, below) {
            (around.headers, body) = (1, below);
        }
    }
    let start = rows[rows.len() - body.len() - 1].place.end;

    // Blank fields at the end of every row come from surplus delimiters.
    let widest = body.iter().map(Row::width).max().unwrap_or(0);
    let mut columns = names.iter().rposition(|name| !name.is_empty()).map_or(0, |last| last + 1);
    if widest == columns + 1 && names.len() == columns && is_index(body, columns + 1) {
        // The first column has the names of the rows, but no name of its own.
        names.insert(0, String::new());
    }
    columns = columns.max(widest.min(names.len()));
    let longest = body.iter().map(|row| row.cells.len()).max().unwrap_or(0).max(names.len());
    around.surplus = longest.saturating_sub(columns) as u32;
    names.truncate(columns);
    around.renamed = name_all(&mut names);

    let raw = &text[row.place.clone()];
    let raw_line = without_line_end(raw);
    let header = match names == row.cells {
        true => raw.to_vec(),
        false => written(&names, dialect, &raw[raw_line.len()..]),
    };
    Ok(TableHeading {
        names,
        header: Some(header),
        again: rows[at..rows.len() - body.len()]
            .iter()
            .map(|row| without_line_end(&text[row.place.clone()]).to_vec())
            .collect(),
        start,
        rows: (rows.len() - body.len()) as u64,
        trim: around.surplus > 0,
        sums: None,
        around,
    })
}

/// Writes a header with these names.
fn written(names: &[String], dialect: &Dialect, line_end: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    for (i, name) in names.iter().enumerate() {
        if i > 0 {
            out.push(dialect.delimiter);
        }
        write_field(name, dialect, names.len() == 1, &mut out);
    }
    out.extend_from_slice(if line_end.is_empty() { b"\n" } else { line_end });
    out
}

/// Merges the names of two rows, if cells of the upper row span several columns. The lower names
/// win. Names that would occur twice get the upper name before them.
fn merged(upper: &Row, lower: &Row) -> Vec<String> {
    let columns = upper.cells.len().max(lower.cells.len());
    let name = |c: usize| if lower.cell(c).is_empty() { upper.cell(c) } else { lower.cell(c) };
    let group =
        |c: usize| (0..=c).rev().map(|c| upper.cell(c)).find(|name| !name.is_empty()).unwrap_or("");
    (0..columns)
        .map(|c| {
            let double = !name(c).is_empty()
                && (0..columns).any(|other| other != c && name(other) == name(c));
            match (double, group(c)) {
                (true, group) if !group.is_empty() && group != name(c) => {
                    format!("{group} {}", name(c))
                }
                _ => name(c).to_owned(),
            }
        })
        .collect()
}

/// Gives every column a distinct name, and returns how many columns were renamed. A blank name
/// becomes the column's position, since detectors would trust a name that is borrowed.
fn name_all(names: &mut [String]) -> u32 {
    let mut renamed = 0;
    for i in 0..names.len() {
        let taken = |name: &str, names: &[String]| names[..i].iter().any(|other| other == name);
        if !names[i].is_empty() && !taken(&names[i], names) {
            continue;
        }
        let (base, mut number) = match names[i].as_str() {
            "" => ("column".to_owned(), i + 1),
            name => (format!("{name}_"), 2),
        };
        let free = |name: &String, names: &[String]| names.iter().all(|other| other != name);
        while !free(&format!("{base}{number}"), names) {
            number += 1;
        }
        names[i] = format!("{base}{number}");
        renamed += 1;
    }
    renamed
}

/// Whether the first cells number the rows, in a table with this many columns.
fn is_index(body: &[Row], columns: usize) -> bool {
    let rows: Vec<&Row> = body.iter().filter(|row| !row.is_blank()).collect();
    let mut seen: Vec<&str> = rows.iter().map(|row| row.cell(0)).collect();
    let numbers: Option<Vec<u64>> = seen.iter().map(|cell| cell.parse().ok()).collect();
    seen.sort_unstable();
    let distinct = seen.windows(2).all(|pair| pair[0] != pair[1]);
    let rising = |numbers: Vec<u64>| numbers.windows(2).all(|pair| pair[0] + 1 == pair[1]);
    rows.iter().all(|row| row.cells.len() == columns) && distinct && numbers.is_some_and(rising)
}

/// Whether a row names the columns of the rows below it. At least half of its cells must be typical
/// headers, or a cell must stand above numbers. No cell may resemble the values below it.
fn names_columns(row: &Row, below: &[Row]) -> bool {
    let below = filled_rows(below);
    if !below.is_empty() && has_field_codes(row, &below) || is_coded_header(row, &below) {
        return true;
    }
    let columns = || (0..row.cells.len()).filter(|c| !row.cell(*c).is_empty());
    if below.is_empty()
        || columns().any(|c| is_value(row.cell(c)) || is_alike(row.cell(c), &below, c))
    {
        return false;
    }
    let words = columns().filter(|c| detect::header_kind(row.cell(*c)).is_some()).count();
    words * 2 >= columns().count().max(2)
        || below.len() >= 2 && columns().any(|c| holds_numbers(&below, c))
}

/// Whether the row below a header repeats it, in other words or as units.
fn names_again(header: &Row, row: &Row, below: &[Row]) -> bool {
    let below = filled_rows(below);
    let columns: Vec<usize> = (0..row.cells.len()).filter(|c| !row.cell(*c).is_empty()).collect();
    if below.is_empty() || columns.iter().any(|c| is_alike(row.cell(*c), &below, *c)) {
        return false;
    }
    let kind = |row: &Row, c: usize| detect::header_kind(row.cell(c));
    let same =
        columns.iter().filter(|c| kind(row, **c).is_some() && kind(row, **c) == kind(header, **c));
    let units = || columns.iter().all(|c| is_unit(row.cell(*c)) && holds_numbers(&below, *c));
    same.count() * 2 >= columns.len().max(2) || below.len() >= 2 && !columns.is_empty() && units()
}

fn filled_rows(rows: &[Row]) -> Vec<&Row> {
    rows.iter().filter(|row| !row.is_blank()).take(20).collect()
}

/// Whether a column contains only numbers.
fn holds_numbers(rows: &[&Row], column: usize) -> bool {
    let mut cells =
        rows.iter().map(|row| row.cell(column)).filter(|cell| !cell.is_empty()).peekable();
    cells.peek().is_some() && cells.all(is_number)
}

fn is_unit(text: &str) -> bool {
    const UNITS: [&str; 41] = [
        "-", "kg", "g", "mg", "ug", "µg", "cm", "mm", "m", "l", "ml", "u", "iu", "mmhg", "kpa",
        "bpm", "years", "year", "yrs", "y", "months", "days", "d", "h", "min", "s", "岁", "天",
        "月", "元", "次", "$", "€", "£", "¥", "￥", "usd", "eur", "gbp", "cny", "rmb",
    ];
    let inner = text.trim_matches(['(', ')', '（', '）', '[', ']']);
    inner.chars().count() <= 16
        && (inner.contains(['/', '%', '°', '℃', '^'])
            || UNITS.iter().any(|unit| unit.eq_ignore_ascii_case(inner)))
}

/// Whether a row that should name the columns is itself a record.
///
/// A header consists of words. A record that is mistaken for a header would be released. So one
/// identifier is enough to refuse the row. Cells that may be words by chance must be half of the
/// row.
fn is_record(row: &Row, below: &[Row]) -> bool {
    let names = || row.cells.iter().filter(|cell| !cell.is_empty());
    // A repeated header is no value.
    let below: Vec<&Row> =
        filled_rows(below).into_iter().filter(|other| other.cells != row.cells).collect();
    if has_field_codes(row, &below) {
        return false;
    }
    let values = names().filter(|name| is_value(name)).count();
    let shared = (0..row.cells.len()).filter(|c| is_alike(row.cell(*c), &below, *c)).count();
    let resembles_record = names().any(|name| is_identifier(name))
        || values > 0 && values * 2 >= names().count()
        || shared * 2 > names().count();
    resembles_record && !is_coded_header(row, &below)
}

/// Whether a row names its columns by field codes. Diagnoses look the same, but in a record they
/// stand above other such codes.
fn has_field_codes(row: &Row, below: &[&Row]) -> bool {
    let cells: Vec<&str> = row.cells[..row.width()].iter().map(String::as_str).collect();
    if below.is_empty() {
        return is_code_header(&cells);
    }
    let (codes, others): (Vec<usize>, Vec<usize>) =
        (0..cells.len()).partition(|c| is_field_code(cells[*c]));
    let is_filled = |c: &usize| below.iter().any(|row| !row.cell(*c).is_empty());
    let holds_codes = |c: &usize| {
        below.iter().any(|row| row.cell(*c).split('.').next().is_some_and(is_field_code))
    };
    let (above_codes, above_values): (Vec<usize>, Vec<usize>) =
        codes.iter().copied().filter(is_filled).partition(holds_codes);
    let is_name = |c: &usize| {
        !is_value(cells[*c]) && !is_identifier(cells[*c]) && !is_alike(cells[*c], below, *c)
    };
    codes.len() >= others.len()
        && above_values.len() > above_codes.len().max(1)
        && others.iter().all(is_name)
}

/// Whether a cell is more likely a value than a column name.
pub(super) fn is_value(cell: &str) -> bool {
    looks_like_data(cell) && !detect::is_header_word(cell)
}

/// Whether a cell resembles the cells below it: it equals one of them, or has their kind or form.
pub(super) fn is_alike(cell: &str, below: &[&Row], column: usize) -> bool {
    let values = || below.iter().map(|row| row.cell(column)).filter(|cell| !cell.is_empty());
    if cell.is_empty() || values().next().is_none() {
        return false;
    }
    if values().any(|value| value == cell) {
        return true;
    }
    if detect::is_header_word(cell) {
        return false;
    }
    let half = |count: usize| count * 2 >= values().count();
    if cell.bytes().any(|byte| byte.is_ascii_digit()) {
        return half(values().filter(|value| form(value).eq(form(cell))).count());
    }
    let kinds = |text: &str| {
        let found = detect::detect_value(text).into_iter();
        found
            .filter(|(_, strength)| *strength >= Strength::Pattern)
            .map(|(kind, _)| kind)
            .collect::<Vec<_>>()
    };
    let of_cell = kinds(cell);
    !of_cell.is_empty()
        && half(
            values().filter(|value| kinds(value).iter().any(|kind| of_cell.contains(kind))).count(),
        )
}

/// The form of a text: `P0012` and `P0734` have the same.
pub(super) fn form(text: &str) -> impl Iterator<Item = char> {
    text.chars().map(|c| match c {
        '0'..='9' => '0',
        c if c.is_ascii_uppercase() => 'A',
        c if c.is_alphabetic() => 'a',
        c => c,
    })
}

fn is_number(text: &str) -> bool {
    text.bytes().all(|b| b.is_ascii_digit() || b".,+-eE%<> ".contains(&b))
        && text.bytes().any(|b| b.is_ascii_digit())
}

/// Whether the text is or holds an identifier, and so can't be the name of a column.
pub(super) fn is_identifier(name: &str) -> bool {
    use Kind::{Email, IpAddress, LicencePlate, MacAddress, Phone, Url};
    if detect::hidden_identifier(name).is_some() {
        return true;
    }
    detect::detect_value(name).into_iter().any(|(kind, strength)| match strength {
        Strength::CheckDigit => true,
        Strength::Pattern => {
            matches!(kind, Phone | Email | Url | IpAddress | MacAddress | LicencePlate)
        }
        Strength::Plausible => false,
    })
}

/// Whether the text looks like a value.
fn looks_like_data(name: &str) -> bool {
    let digits = name.bytes().filter(u8::is_ascii_digit).count();
    let number =
        name.parse::<f64>().is_ok() || digits * 2 > name.len() || Date::parse(name).is_some();
    // A single English word may be a surname or a column name: `day`, `rose`.
    let name_like = !name.is_ascii() || name.contains(' ');
    let word = || {
        let typical = |(kind, strength)| {
            let wanted = kind == Kind::Sex || (kind == Kind::PersonName && name_like);
            strength >= Strength::Pattern && wanted
        };
        detect::detect_value(name).into_iter().any(typical)
    };
    // A single letter may be a name as well.
    number || (name.len() > 1 && word())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(text: &str) -> bool {
        let dialect = Dialect::plain(b',', true);
        find(text.as_bytes(), &dialect, true, Hints::default()).is_err()
    }

    #[test]
    fn a_record_is_not_taken_for_a_header() {
        for record in [
            "张伟,男,13812345678,感冒",
            "张伟,男,感冒",
            "a,b,c,d,e,someone@example.org",
            "李娜,肺炎,内科,330127195811190595",
            "1,2,3",
            "x,2024-01-05",
            // The cells of the first row have the kinds of the cells below.
            "张伟,门诊,儿科\n李娜,门诊,内科\n王芳,门诊,外科\n",
            "赖俊,P00000007,未婚\n何燕,P00000008,已婚\n",
            "John Smith,M,Cardiology\nMary Jones,F,Surgery\n",
            "内科,是\n外科,是\n儿科,否\n",
        ] {
            assert!(refused(record), "{record}");
        }
    }

    #[test]
    fn words_and_some_years_are_a_header() {
        for header in [
            "姓名,性别,出生日期,联系电话",
            "sex,age,race,salary-class",
            "白蛋白,血红蛋白,单位,备注",
            "code,name,2023",
            "M,F,total,unit,x",
            "day,num",
            "科室,病房\n内科,一病房\n外科,二病房\n",
            "sex,diagnosis\nM,White\nF,Black\n",
        ] {
            assert!(!refused(header), "{header}");
        }
    }
}
