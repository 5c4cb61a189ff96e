//! Rows of cells from the lines of a page.
//!
//! A cell that wraps must be read to its end, or its second line would lose the label. But two rows
//! of results must never become one, so in doubt a line begins a new row.

use std::ops::Range;

use medveil_identifiers::name::is_han;
use medveil_notes::heading_kind;

use super::rulings::Rulings;
use crate::draft::join_lines;

/// A line of a page, or the row that several lines form.
pub(super) struct Row {
    /// From left to right.
    pub(super) cells: Vec<Cell>,
    /// That of its last line.
    pub(super) baseline: f64,
    pub(super) size: f64,
    /// Whether it runs from left to right, as the rulings assume.
    pub(super) is_upright: bool,
}

pub(super) struct Cell {
    pub(super) text: String,
    pub(super) start: f64,
    pub(super) end: f64,
    /// The places of its pieces in the order of drawing.
    pub(super) drawn: Range<usize>,
    /// Whether it has several lines, which were drawn one after the other.
    pub(super) is_drawn_whole: bool,
}

/// What the other lines say about a line and the row before it.
#[derive(Clone, Copy)]
struct Surroundings<'a> {
    rulings: &'a Rulings,
    /// The row before that row.
    above: Option<&'a Row>,
    /// Whether the space between the borders above and below has room for one row only.
    is_low: bool,
    /// Whether the row, or the line, is the top of a cell whose left neighbour begins further down.
    row_is_top: bool,
    line_is_top: bool,
}

/// Joins each line that continues the cells above it to their row.
pub(super) fn join(lines: Vec<Row>, rulings: &Rulings) -> Vec<Row> {
    let is_apart: Vec<bool> =
        lines.windows(2).map(|pair| pair[0].is_apart_from(&pair[1], rulings)).collect();
    let is_top: Vec<bool> = (0..lines.len()).map(|at| is_top_of_cell(&lines[at..])).collect();
    let (mut rows, mut height): (Vec<Row>, _) = (Vec::new(), 0);
    for (at, line) in lines.into_iter().enumerate() {
        let ends_soon = (at..at + 2).any(|below| is_apart.get(below).is_none_or(|apart| *apart));
        let joins = rows.split_last().is_some_and(|(row, above)| {
            let surroundings = Surroundings {
                rulings,
                above: above.last(),
                is_low: ends_soon && height < 3,
                row_is_top: is_top[at - height],
                line_is_top: is_top[at],
            };
            !is_apart[at - 1] && height < MAX_LINES && row.is_continued_by(&line, surroundings)
        });
        match rows.last_mut().filter(|_| joins) {
            Some(row) => row.absorb(line),
            None => rows.push(line),
        }
        height = if joins { height + 1 } else { 1 };
    }
    rows
}

/// Whether the first line was drawn right after a cell that lies lower and to its left.
fn is_top_of_cell(lines: &[Row]) -> bool {
    let own = &lines[0].cells[0];
    let mut lower = lines[1..].iter().take(8).flat_map(|line| &line.cells);
    lower.any(|cell| cell.end < own.start && own.follows(cell))
}

impl Row {
    /// Whether a border or some space lies between two lines. An underline is no border.
    fn is_apart_from(&self, below: &Row, rulings: &Rulings) -> bool {
        let between = below.baseline + below.size * 0.5..self.baseline - self.size * 0.18;
        let mut borders = rulings.horizontal.iter().filter(|line| between.contains(&line.at));
        let is_chinese = below.cells.iter().any(|cell| cell.text.contains(is_han));
        let leading = if is_chinese || self.is_ruled(below, rulings) { 2.3 } else { 1.5 };
        !(self.is_upright && below.is_upright)
            || self.cells.len().max(below.cells.len()) > MAX_CELLS
            || self.baseline - below.baseline > self.size.max(below.size) * leading
            // The next column begins.
            || below.baseline > self.baseline + self.size
            || borders.any(|line| {
                below.cells.iter().any(|cell| line.from < cell.end && cell.start < line.to)
            })
    }

    /// Whether one vertical border runs beside both.
    fn is_ruled(&self, below: &Row, rulings: &Rulings) -> bool {
        let x = self.cells[0].start;
        let [upper, lower] = [self, below].map(|row| rulings.border_after(x, row.baseline));
        upper.is_some() && upper == lower
    }

    fn is_continued_by(&self, line: &Row, around: Surroundings<'_>) -> bool {
        let is_single = |row: &Row, cell: &Cell| row.overlapping(cell).count() <= 1;
        let pairs: Vec<(&Cell, &Cell)> = (line.cells.iter())
            .filter_map(|cell| Some((self.overlapping(cell).next()?, cell)))
            .collect();
        // Most programs draw a cell to its end before they begin the next.
        let follows = pairs.iter().all(|(upper, lower)| lower.follows(upper));
        let is_drawn_by_cell = around.line_is_top
            || around.row_is_top
            || self.cells.iter().rev().skip(1).any(|cell| cell.is_drawn_whole);
        if !line.cells.iter().all(|cell| is_single(self, cell))
            || !self.cells.iter().all(|cell| is_single(line, cell))
            || pairs.iter().any(|(upper, lower)| upper.is_result() && lower.is_result())
            || is_drawn_by_cell && !follows
        {
            return false;
        }
        if around.row_is_top {
            return true;
        }
        let (first, next) = (&self.cells[0], &line.cells[0]);
        let is_ruled = self.is_ruled(line, around.rulings);
        let completes_heading = first.overlaps(next)
            && heading_kind(&join_lines(first.text.clone(), &next.text)).is_some()
            && (heading_kind(&next.text).is_none() || next.text.starts_with(char::is_lowercase));
        // A cell that is centred, or aligned at the bottom, begins in a later line.
        let may_add_cells = is_ruled
            || self.baseline - line.baseline < line.size * 0.9
            || follows && (completes_heading || pairs.len() > 1 || first.is_drawn_whole)
            || next.end < first.start && heading_kind(&next.text).is_some() && !pairs.is_empty();
        if pairs.len() < line.cells.len() && !may_add_cells {
            return false;
        }
        if !first.overlaps(next) {
            return true;
        }
        let has_result = pairs.iter().any(|(upper, lower)| {
            lower.is_result() && !lower.follows(upper) && !upper.text.ends_with([',', '-'])
        });
        let is_prose = self.cells.len() == 1 && line.cells.len() == 1;
        if is_prose || has_result || first.text.ends_with([':', '：']) {
            return false;
        }
        let heading = |cell: &Cell| around.above?.overlapping(cell).next();
        let has_heading = |cell: &Cell| {
            heading(cell).is_some_and(|heading| heading_kind(&heading.text).is_some())
        };
        let is_drawn_by_column = heading(first).is_some_and(|heading| first.follows(heading));
        let is_shorter = line.cells.len() < self.cells.len();
        let border = around.rulings.border_after(first.start, line.baseline);
        let limit = border.or(self.cells.get(1).map(|second| second.start));
        let is_full = limit.is_some_and(|x| first.end + next.first_word_width() + line.size > x);
        let is_one_cell = follows && !is_drawn_by_column && line.cells.len() != self.cells.len();
        completes_heading
            || is_full && (is_one_cell || is_ruled && (is_shorter || around.is_low))
            || is_shorter && pairs.iter().all(|(upper, _)| has_heading(upper))
    }

    fn overlapping(&self, other: &Cell) -> impl Iterator<Item = &Cell> {
        self.cells.iter().filter(move |cell| cell.overlaps(other))
    }

    fn absorb(&mut self, line: Row) {
        self.baseline = line.baseline;
        for next in line.cells {
            match self.cells.iter_mut().find(|cell| cell.overlaps(&next)) {
                Some(cell) => {
                    cell.is_drawn_whole = next.follows(cell);
                    cell.drawn.end = next.drawn.end;
                    cell.text = join_lines(std::mem::take(&mut cell.text), &next.text);
                    (cell.start, cell.end) = (cell.start.min(next.start), cell.end.max(next.end));
                }
                None => self.cells.push(next),
            }
        }
        self.cells.sort_by(|a, b| a.start.total_cmp(&b.start));
    }
}

impl Cell {
    fn follows(&self, earlier: &Cell) -> bool {
        self.drawn.start == earlier.drawn.end
    }

    fn overlaps(&self, other: &Cell) -> bool {
        self.start < other.end && other.start < self.end
    }

    /// Whether it is a short number with at most a unit, unlike the halves of a telephone number.
    fn is_result(&self) -> bool {
        let text = self.text.trim().trim_start_matches(['<', '>', '-', '+']);
        text.starts_with(|c: char| c.is_ascii_digit())
            && text.matches(char::is_numeric).count() < 7
            && !text.ends_with(['-', '/', ',', '年', '月'])
            && text.split(' ').count() <= 2
    }

    fn first_word_width(&self) -> f64 {
        let word = self.text.chars().take_while(|c| c.is_ascii_graphic()).count().max(1);
        (self.end - self.start) * word as f64 / self.text.chars().count().max(1) as f64
    }
}

/// These keep the work for a row constant.
const MAX_CELLS: usize = 32;
const MAX_LINES: usize = 40;
