//! A workbook and its sheets.

use std::fs::File;
use std::io::{self, BufReader, Cursor, Read};
use std::ops;

use calamine::{
    Data, DataRef, ExcelDateTimeType, Ods, OdsError, Range, Reader, SheetType, SheetVisible, Xls,
    XlsError, XlsOptions, Xlsx, XlsxError,
};
use medveil_errors::phrase;
use medveil_scratch::{Content, Spooled};

use crate::error::{Fault, Place, SheetError};
use crate::grid::{Grid, Merged, limit};
use crate::guard::catch_panics;
use crate::hidden::{self, HiddenLines};
use crate::limits::check_cells;
use crate::parts::{Parts, cell};
use crate::quick::{self, Merges, NotReadable, Style};
use crate::value::{Shown, Value};
use crate::write::TABLE;

/// A workbook that has been opened.
pub struct Workbook {
    book: Book,
    sheets: Vec<Sheet>,
    /// Those of the sheets of all kinds. An Excel sheet tells its own while it is read.
    hidden: Vec<HiddenLines>,
    /// The limit for the text of a sheet, in bytes.
    limit: u64,
}

/// One sheet of cells.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sheet {
    pub name: String,
    /// Whether the sheet is hidden from people who open the workbook.
    pub hidden: bool,
    /// Its index among the sheets of all kinds.
    at: usize,
}

/// The rows and columns of a sheet that hold a table, counted from 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Area {
    pub rows: ops::Range<u32>,
    pub columns: ops::Range<u32>,
}

impl Area {
    pub(crate) fn contains(&self, row: u32, column: u32) -> bool {
        self.rows.contains(&row) && self.columns.contains(&column)
    }
}

/// The text of a sheet, with its hidden rows and columns.
#[derive(Debug)]
pub struct SpooledTable {
    /// UTF-8 with commas. It is encrypted if it is on the disk.
    pub text: Spooled,
    /// The highest number of cells in a row. If it is 1, the sheet is a text and not a table.
    pub widest: usize,
    /// The indexes of the columns that hold numbers, dates or truth values.
    pub typed: Vec<usize>,
    /// The rows of the text that are hidden in the sheet, in order.
    pub hidden_rows: Vec<ops::Range<u32>>,
    /// The index and the letters of each hidden column that has cells.
    pub hidden_columns: Vec<(usize, String)>,
    /// The indexes of the columns without any cell.
    pub blank_columns: Vec<usize>,
    /// The number of values beyond the [`Area`] that was asked for.
    pub outside: u64,
}

enum Book {
    Excel { book: Box<Xlsx<BufReader<Content>>>, parts: Box<Parts> },
    OldExcel(Box<Xls<BufReader<Content>>>),
    OpenDocument(Box<Ods<BufReader<Content>>>),
}

/// The most cells of a workbook that is read as a whole, including blank ones between others.
const CELLS: usize = 20_000_000;

impl Workbook {
    /// Opens a workbook of Excel (`.xlsx`, `.xlsm`, `.xls`) or OpenDocument (`.ods`), recognised by
    /// its content. `open` must open the file again each time, with its own reading position.
    ///
    /// # Errors
    /// A password, damage, or a part that would take too much memory.
    pub fn open(open: &dyn Fn() -> io::Result<File>) -> Result<Workbook, SheetError> {
        Workbook::open_content(&|| Content::new(open()?))
    }

    /// The same for content that need not be a file.
    ///
    /// # Errors
    /// Those of [`open`](Workbook::open).
    pub fn open_content(open: &dyn Fn() -> io::Result<Content>) -> Result<Workbook, SheetError> {
        catch_panics(|| Workbook::read(open))
    }

    fn read(open: &dyn Fn() -> io::Result<Content>) -> Result<Workbook, SheetError> {
        let mut head = [0; 256];
        let mut file = open()?;
        let (read, limit) = (file.read(&mut head)?, limit(file.size()?));
        let reader = || open().map(BufReader::new);
        let zip = head.starts_with(b"PK");
        let open_document = head[..read].windows(MARK.len()).any(|window| window == MARK);
        let book = if zip && open_document {
            Parts::open(open()?)?;
            Book::OpenDocument(Box::new(Ods::new(reader()?).map_err(of_ods)?))
        } else if zip {
            let parts = Box::new(Parts::open(open()?)?);
            Book::Excel { book: Box::new(Xlsx::new(reader()?).map_err(of_xlsx)?), parts }
        } else {
            // An encrypted workbook is stored in the container of the old format.
            if matches!(Xlsx::new(reader()?), Err(XlsxError::Password)) {
                return Err(Fault::Password.into());
            }
            let mut options = XlsOptions::default();
            options.max_cells = CELLS;
            Book::OldExcel(Box::new(Xls::new_with_options(reader()?, options).map_err(of_xls)?))
        };
        let sheets = match &book {
            Book::Excel { book, .. } => book.sheets_metadata(),
            Book::OldExcel(book) => book.sheets_metadata(),
            Book::OpenDocument(book) => book.sheets_metadata(),
        };
        let sheet = |(at, sheet): (usize, &calamine::Sheet)| Sheet {
            name: sheet.name.clone(),
            hidden: sheet.visible != SheetVisible::Visible,
            at,
        };
        let of_cells = |(_, sheet): &(usize, &calamine::Sheet)| sheet.typ == SheetType::WorkSheet;
        let sheets = sheets.iter().enumerate().filter(of_cells).map(sheet).collect();
        let hidden = match &book {
            Book::Excel { .. } => Vec::new(),
            Book::OldExcel(_) => hidden::of_old_excel(open()?)?,
            Book::OpenDocument(_) => hidden::of_open_document(open()?)?,
        };
        Ok(Workbook { book, sheets, hidden, limit })
    }

    /// Its sheets with cells, in order.
    pub fn sheets(&self) -> &[Sheet] {
        &self.sheets
    }

    /// The text of a sheet; `None` if it is blank.
    ///
    /// # Errors
    /// The first fault, with its cell.
    pub fn spooled_table(&mut self, sheet: &Sheet) -> Result<Option<SpooledTable>, SheetError> {
        self.table_in(sheet, None)
    }

    /// The same for the cells of an `area`, if one is given. The rows above it are blank.
    ///
    /// # Errors
    /// The first fault, with its cell.
    pub fn table_in(
        &mut self,
        sheet: &Sheet,
        area: Option<&Area>,
    ) -> Result<Option<SpooledTable>, SheetError> {
        let (name, limit) = (&sheet.name, self.limit);
        let hidden = self.hidden.get(sheet.at).cloned().unwrap_or_default();
        let grid = |merged| {
            let mut grid = Grid::new(merged, limit)?.within(area);
            grid.hidden.clone_from(&hidden);
            Ok::<_, SheetError>(grid)
        };
        let table = catch_panics(|| match &mut self.book {
            Book::Excel { book, parts } => of_excel(book, parts, sheet, area, limit),
            Book::OldExcel(book) => {
                let merged = book.merge_cells_by_sheet_name(name).unwrap_or_default();
                let merged = merged.iter().filter(|range| range.end.0 > range.start.0);
                let merged = merged.map(|range| Merged {
                    top: range.start.0,
                    column: range.start.1,
                    bottom: range.end.0,
                });
                let merged = merged.collect();
                book.worksheet_range(name)
                    .map_err(of_xls)
                    .and_then(|range| of_range(&range, grid(merged)?))
            }
            Book::OpenDocument(book) => book
                .worksheet_range(name)
                .map_err(of_ods)
                .and_then(|range| of_range(&range, grid(Vec::new())?)),
        });
        table.map_err(|error| error.at(name))
    }
}

/// The first bytes of an OpenDocument workbook.
const MARK: &[u8] = b"mimetypeapplication/vnd.oasis.opendocument.spreadsheet";

fn of_excel(
    book: &mut Xlsx<BufReader<Content>>,
    parts: &mut Parts,
    sheet: &Sheet,
    area: Option<&Area>,
    limit: u64,
) -> Result<Option<SpooledTable>, SheetError> {
    let hidden = parts.hidden(sheet.at)?;
    let table = book.defined_names().iter().find(|(name, _)| name == TABLE);
    let whole = table.and_then(|(_, range)| end_of(range)).filter(|_| area.is_none());
    let grid = |merged| {
        let mut grid = Grid::new(merged, limit)?.within(area);
        grid.hidden.columns.clone_from(&hidden);
        if let Some((rows, columns)) = whole {
            grid.is_whole(rows, columns);
        }
        Ok::<_, SheetError>(grid)
    };
    let since_1904 = book.has_1904_epoch();
    let mut cells = book.worksheet_cells_reader(&sheet.name).map_err(of_xlsx)?;
    let shown: Vec<Shown> = cells.styles().iter().map(Shown::of_style).collect();
    // The list of merged cells follows all cells, and few sheets have cells merged over several
    // rows. So the cells are first read without it.
    let mut first = grid(Vec::new())?;
    let mut read = read_quickly(parts, sheet, &shown, since_1904, &mut first);
    if matches!(read, Err(NotReadable::Unusual)) {
        parts.sheet(sheet.at).map_or(Ok(()), check_cells)?;
    }
    let merged = match &read {
        Ok(Merges::None) => Vec::new(),
        _ => parts.merged(sheet.at)?,
    };
    if !merged.is_empty() && read.is_ok() {
        first = grid(merged.clone())?;
        read = read_quickly(parts, sheet, &shown, since_1904, &mut first);
    }
    let grid = match read {
        Ok(_) => first,
        Err(NotReadable::Fault(fault)) => return Err(fault),
        Err(NotReadable::Unusual) => {
            let mut grid = grid(merged)?;
            if let Some(part) = parts.sheet(sheet.at) {
                grid.hidden.add_excel_rows(part)?;
            }
            let mut has_blanks = false;
            while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(of_xlsx)? {
                let shown = shown.get(style).copied().unwrap_or_default();
                has_blanks |= matches!(cell.get_value(), DataRef::Empty);
                grid.cell(cell.get_position(), &Value::from(cell.get_value()), shown)?;
            }
            drop(cells);
            if has_blanks {
                refuse_uncalculated(book, sheet)?;
            }
            grid
        }
    };
    grid.finish()
}

/// Refuses the first formula without a value, which would pass for a blank cell. This takes a pass
/// of its own, because calamine tells either the style of a cell or its formula.
fn refuse_uncalculated(
    book: &mut Xlsx<BufReader<Content>>,
    sheet: &Sheet,
) -> Result<(), SheetError> {
    let mut cells = book.worksheet_cells_reader(&sheet.name).map_err(of_xlsx)?;
    while let Some(cell) = cells.next_cell_with_formula_metadata().map_err(of_xlsx)? {
        if cell.formula.is_some() && matches!(cell.value, DataRef::Empty) {
            let place = Place { sheet: None, cell: Some(cell.pos) };
            return Err(SheetError { place, fault: Fault::Uncalculated });
        }
    }
    Ok(())
}

/// Reads the cells as bytes, if they are written in a plain form.
fn read_quickly(
    parts: &mut Parts,
    sheet: &Sheet,
    shown: &[Shown],
    since_1904: bool,
    grid: &mut Grid,
) -> Result<Merges, NotReadable> {
    let specimen = parts.specimen(sheet.at, shown.len()).ok_or(NotReadable::Unusual)?;
    let mut specimen: Xlsx<_> =
        Xlsx::new(Cursor::new(specimen)).map_err(|_| NotReadable::Unusual)?;
    let mut cells = specimen.worksheet_cells_reader("s").map_err(|_| NotReadable::Unusual)?;
    let mut styles = Vec::with_capacity(shown.len());
    for shown in shown {
        let cell = cells.next_cell().ok().flatten().ok_or(NotReadable::Unusual)?;
        let date = match cell.get_value() {
            DataRef::DateTime(date) if date.is_duration() => Some(ExcelDateTimeType::TimeDelta),
            DataRef::DateTime(_) => Some(ExcelDateTimeType::DateTime),
            _ => None,
        };
        styles.push(Style { shown: *shown, date, since_1904 });
    }
    let texts = parts.texts(sheet.at).ok_or(NotReadable::Unusual)?;
    let part = parts.sheet(sheet.at).ok_or(NotReadable::Unusual)?;
    quick::read(part, &texts, &styles, grid)
}

/// The number of rows and columns of a range that begins in the first cell.
fn end_of(range: &str) -> Option<(u32, u32)> {
    let end = range.rsplit_once("!$A$1:$")?.1.replace('$', "");
    let (row, column) = cell(end.as_bytes())?;
    Some((row + 1, column + 1))
}

fn of_range(range: &Range<Data>, mut grid: Grid) -> Result<Option<SpooledTable>, SheetError> {
    let (top, left) = range.start().unwrap_or_default();
    for (row, column, data) in range.used_cells() {
        let place = (top + row as u32, left + column as u32);
        let shown = grid.hidden.cells.get(&place).copied().unwrap_or_default();
        grid.cell(place, &Value::from(data), shown)?;
    }
    grid.finish()
}

/// Converts an error of the library. Only its kind is kept, because its message may contain a
/// value.
fn of_xlsx(error: XlsxError) -> SheetError {
    let fault = match error {
        XlsxError::Io(error) if error.kind() != io::ErrorKind::InvalidData => Fault::File(error),
        XlsxError::Password => Fault::Password,
        XlsxError::Io(_) | XlsxError::Zip(_) => {
            Fault::Damaged(phrase!("its compressed parts", "压缩数据有误"))
        }
        XlsxError::Xml(_)
        | XlsxError::XmlEof(_)
        | XlsxError::XmlAttr(_)
        | XlsxError::Encoding(_) => Fault::Damaged(phrase!("its XML", "XML 有误")),
        XlsxError::FileNotFound(_)
        | XlsxError::RelationshipNotFound
        | XlsxError::WorksheetNotFound(_) => {
            Fault::Damaged(phrase!("a part is missing", "部分内容缺失"))
        }
        _ => Fault::Damaged(phrase!("a cell or its position", "单元格或其位置有误")),
    };
    fault.into()
}

fn of_xls(error: XlsError) -> SheetError {
    let fault = match error {
        XlsError::Io(error) if error.kind() != io::ErrorKind::UnexpectedEof => Fault::File(error),
        XlsError::Password => Fault::Password,
        XlsError::CellLimitExceeded { .. } => {
            Fault::Damaged(phrase!("cells are too far apart", "单元格相距过远"))
        }
        _ => Fault::Damaged(phrase!("its records", "记录有误")),
    };
    fault.into()
}

fn of_ods(error: OdsError) -> SheetError {
    let fault = match error {
        OdsError::Password => Fault::Password,
        OdsError::CellLimitExceeded { .. } => {
            Fault::Damaged(phrase!("cells are too far apart", "单元格相距过远"))
        }
        OdsError::Zip(_) => Fault::Damaged(phrase!("its compressed parts", "压缩数据有误")),
        OdsError::FileNotFound(_) => Fault::Damaged(phrase!("a part is missing", "部分内容缺失")),
        _ => Fault::Damaged(phrase!("its XML", "XML 有误")),
    };
    fault.into()
}
