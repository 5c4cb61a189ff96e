//! Columns of prose, which are read one after the other.
//!
//! Everything else is read across the page, so that a value stays beside its label. Prose is told
//! from a table by its line breaks: a line ends only where the next word would not fit.

use medveil_identifiers::name::is_han;
use medveil_notes::heading_kind;

use super::layout::{Fragment, UPRIGHT, WIDE};
use super::rulings::Rulings;

/// From left to right, and never empty.
type Line<'a> = &'a [Fragment];

/// Divides the lines that run across columns, and puts each column before the next.
pub(super) fn in_reading_order<'a>(mut lines: Vec<Line<'a>>, rulings: &Rulings) -> Vec<Line<'a>> {
    for edge in left_edges(&lines) {
        lines = Gutter::new(edge, rulings).reorder(&lines);
    }
    lines
}

/// The positions at which most pieces of text begin, from left to right.
fn left_edges(lines: &[Line<'_>]) -> Vec<f64> {
    let mut starts = Vec::new();
    for line in lines.iter().filter(|line| line[0].direction == UPRIGHT) {
        starts.extend(line.chunk_by(|a, b| gap(a, b) < MIN_GUTTER).map(|piece| piece[0].start));
    }
    starts.sort_by(f64::total_cmp);
    let groups = starts.chunk_by(|a, b| b - a < ALIGNED).skip(1);
    let mut groups: Vec<&[f64]> = groups.filter(|group| group.len() >= MIN_LINES).collect();
    groups.sort_by_key(|group| std::cmp::Reverse(group.len()));
    let mut edges: Vec<f64> = groups.iter().take(MAX_EDGES).map(|group| group[0]).collect();
    edges.sort_by(f64::total_cmp);
    edges
}

/// The space to the left of a possible column.
struct Gutter {
    edge: f64,
    /// The heights at which borders cross it, in ascending order.
    borders: Vec<f64>,
}

impl Gutter {
    fn new(edge: f64, rulings: &Rulings) -> Gutter {
        let crossing = rulings.horizontal.iter().filter(|line| line.from < edge - REACH);
        let mut borders: Vec<f64> =
            crossing.filter(|line| line.to > edge).map(|line| line.at).collect();
        borders.sort_by(f64::total_cmp);
        Gutter { edge: edge - ALIGNED, borders }
    }

    fn reorder<'a>(&self, lines: &[Line<'a>]) -> Vec<Line<'a>> {
        let mut out = Vec::with_capacity(lines.len());
        for run in lines.chunk_by(|upper, lower| self.continues(upper, lower)) {
            let blocks = drawn_blocks(run);
            let mut rest = run;
            // Some programs draw the page line by line, across its columns.
            for group in blocks.chunk_by(|a, b| a.len() == 1 && b.len() == 1) {
                let (block, later) = rest.split_at(group.iter().map(|block| block.len()).sum());
                rest = later;
                let (left, right) = self.divide(block);
                let sides = [&left, &right].map(|lines| Side::new(lines));
                let are_columns = if group.len() == 1 {
                    self.is_drawn_by_side(block) && are_columns(&sides)
                } else {
                    sides.iter().all(Side::is_long_prose)
                };
                // Cells under a heading such as `Address` must stay in their row.
                if are_columns && !out.last().copied().is_some_and(has_headings) {
                    out.extend(left.iter().chain(&right));
                } else {
                    out.extend(block);
                }
            }
        }
        out
    }

    /// Whether it runs through both lines, with no border between them.
    fn continues(&self, upper: Line<'_>, lower: Line<'_>) -> bool {
        let is_clear = |piece: &Fragment| {
            // Chinese punctuation may hang in the margin.
            let space =
                if piece.text.ends_with(['，', '。', '、', '；', '：']) { 0.0 } else { 0.5 };
            piece.direction == UPRIGHT
                && (piece.start > self.edge || piece.end < self.edge - piece.size * space)
        };
        let next = self.borders.partition_point(|at| *at < lower[0].baseline);
        upper.iter().chain(lower).all(is_clear)
            && self.borders.get(next).is_none_or(|at| *at > upper[0].baseline)
    }

    fn divide<'a>(&self, block: &[Line<'a>]) -> (Vec<Line<'a>>, Vec<Line<'a>>) {
        let (mut left, mut right) = (Vec::new(), Vec::new());
        for line in block {
            let (before, after) = line.split_at(line.partition_point(|p| p.start < self.edge));
            left.extend((!before.is_empty()).then_some(before));
            right.extend((!after.is_empty()).then_some(after));
        }
        (left, right)
    }

    /// Whether one side was drawn before the other, apart from the header and footer of a page.
    fn is_drawn_by_side(&self, block: &[Line<'_>]) -> bool {
        let pieces = block.iter().copied().flatten();
        let mut drawn: Vec<_> =
            pieces.map(|piece| (piece.order, piece.start < self.edge)).collect();
        drawn.sort_unstable();
        let changes = drawn.windows(2).filter(|pair| pair[0].1 != pair[1].1).count();
        changes <= if block.len() >= 2 * LONG { 5 } else { 1 }
    }
}

/// Cuts lines wherever all that is above was drawn before all that is below.
fn drawn_blocks<'r, 'a>(run: &'r [Line<'a>]) -> Vec<&'r [Line<'a>]> {
    let mut earliest_from = vec![usize::MAX; run.len() + 1];
    for (at, line) in run.iter().enumerate().rev() {
        earliest_from[at] =
            line.iter().map(|piece| piece.order).fold(earliest_from[at + 1], usize::min);
    }
    let (mut blocks, mut first, mut latest) = (Vec::new(), 0, 0);
    for (at, line) in run.iter().enumerate() {
        latest = line.iter().map(|piece| piece.order).fold(latest, usize::max);
        if latest < earliest_from[at + 1] {
            blocks.push(&run[first..=at]);
            first = at + 1;
        }
    }
    blocks
}

fn are_columns([left, right]: &[Side<'_>; 2]) -> bool {
    let is_row = left.has_cells && left.lines.len() < LONG;
    left.is_prose() && right.is_prose() && left.wraps + right.wraps > 2 && !is_row
        || left.is_long_prose() && right.is_sidebar_of(left)
        || right.is_long_prose() && left.is_sidebar_of(right)
}

/// The text on one side of a gutter.
struct Side<'a> {
    /// Each only as far as its first cell, since further columns may follow.
    lines: Vec<Line<'a>>,
    has_cells: bool,
    /// The line breaks within sentences, and those of them that the width has forced.
    breaks: usize,
    wraps: usize,
}

impl<'a> Side<'a> {
    fn new(whole: &[Line<'a>]) -> Side<'a> {
        let lines: Vec<Line<'a>> = whole.iter().filter_map(|line| cells(line).next()).collect();
        let has_cells = whole.iter().zip(&lines).any(|(line, cell)| cell.len() < line.len());
        let texts: Vec<String> = lines.iter().map(|line| text(line)).collect();
        let has_sentences = texts.iter().any(|text| {
            text.ends_with('.') || [". ", ", ", "。", "，"].iter().any(|mark| text.contains(mark))
        });
        let margin = lines.iter().map(|line| end(line)).fold(f64::MIN, f64::max);
        let (mut breaks, mut wraps, mut capitals) = (0, 0, 0);
        for (pair, texts) in lines.windows(2).zip(texts.windows(2)).filter(|_| has_sentences) {
            let (upper, lower, size) = (pair[0], pair[1], pair[0][0].size);
            if texts[0].ends_with(['.', '。']) {
                continue;
            }
            let word = texts[1].chars().take_while(|c| *c != ' ' && !is_han(*c)).count() + 2;
            let letter = (end(lower) - lower[0].start) / texts[1].chars().count().max(1) as f64;
            let words = texts[0].split(' ').count() + texts[0].matches(is_han).count() / 2;
            breaks += 1;
            let is_wrap = words >= MIN_WORDS
                && upper[0].baseline - lower[0].baseline < size * 2.3
                && end(upper) + letter * word as f64 > margin;
            let is_capitalised =
                texts[1].starts_with(char::is_uppercase) && texts[1].contains(char::is_lowercase);
            wraps += usize::from(is_wrap);
            capitals += usize::from(is_wrap && is_capitalised);
        }
        // The entries of a list may be equally long, but each begins anew.
        let wraps = if capitals * 3 > wraps * 2 { 0 } else { wraps };
        Side { lines, has_cells, breaks, wraps }
    }

    fn is_prose(&self) -> bool {
        self.wraps > 0 && self.wraps * 2 >= self.breaks
    }

    fn is_long_prose(&self) -> bool {
        self.wraps >= LONG && self.wraps * 3 >= self.breaks * 2
    }

    /// Whether it has lines of its own, like a letterhead. Labels share those of their values.
    fn is_sidebar_of(&self, prose: &Side<'_>) -> bool {
        let shares_baseline = |line: &&Line<'_>| {
            let own = line[0].baseline;
            let below = prose.lines.partition_point(|other| other[0].baseline > own + ALIGNED);
            prose.lines.get(below).is_some_and(|other| other[0].baseline > own - ALIGNED)
        };
        self.lines.len() > MIN_LINES
            && self.lines.iter().filter(shares_baseline).count() * 2 < self.lines.len()
    }
}

/// Justified text has wide spaces, but its words are drawn one after the other.
fn cells(line: Line<'_>) -> impl Iterator<Item = Line<'_>> {
    line.chunk_by(|a, b| gap(a, b) < if b.order == a.order + 1 { WIDE } else { MIN_GUTTER })
}

fn has_headings(line: Line<'_>) -> bool {
    cells(line).count() > 1 && cells(line).any(|cell| heading_kind(&text(cell)).is_some())
}

fn text(line: Line<'_>) -> String {
    line.iter().flat_map(|piece| piece.text.split_whitespace()).collect::<Vec<_>>().join(" ")
}

fn end(line: Line<'_>) -> f64 {
    line[line.len() - 1].end
}

/// In ems.
fn gap(left: &Fragment, right: &Fragment) -> f64 {
    (right.start - left.end) / right.size
}

/// In ems.
const MIN_GUTTER: f64 = 0.8;
/// In points: how far aligned text may differ, and how far a border reaches across a gutter.
const ALIGNED: f64 = 0.5;
const REACH: f64 = 30.0;
const MIN_LINES: usize = 3;
const MIN_WORDS: usize = 4;
/// So many lines are prose even if the order of drawing does not say so.
const LONG: usize = 6;
/// Keeps the time linear.
const MAX_EDGES: usize = 8;
