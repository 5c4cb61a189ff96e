//! Words and lines from the positions of glyphs.
//!
//! Forms often draw all labels first and the values later. Reading across the page puts each number
//! back beside the label by which it is recognised.

use medveil_identifiers::name::is_han;
use unicode_normalization::UnicodeNormalization;

use super::columns::in_reading_order;
use super::content::Matrix;
use super::rows::{self, Cell, Row};
use super::rulings::Rulings;
use crate::DocumentError;
use crate::draft::{Draft, Style};
use crate::error::Budget;

#[derive(Default)]
pub(super) struct Layout {
    /// Single glyphs, until the lines that may strike them out are known.
    glyphs: Vec<Fragment>,
    fragments: Vec<Fragment>,
}

/// Glyphs without a gap. Coordinates run along and across their baseline.
pub(super) struct Fragment {
    pub(super) text: String,
    /// The rounded direction, which keeps watermarks out of the lines that they cross.
    pub(super) direction: (i8, i8),
    pub(super) start: f64,
    pub(super) end: f64,
    pub(super) baseline: f64,
    pub(super) size: f64,
    /// Its place in the order of drawing.
    pub(super) order: usize,
}

impl Layout {
    pub(super) fn add(&mut self, text: &str, at: Matrix, width: f64) -> Result<(), DocumentError> {
        let [a, b, _, _, x, y] = at;
        // Unlike `hypot`, `sqrt` gives the same bits on every machine.
        let size = (a * a + b * b).sqrt();
        let (start, baseline) = ((x * a + y * b) / size, (y * a - x * b) / size);
        let end = start + width * size;
        if !(end + baseline).is_finite() {
            return Ok(());
        }
        let direction = ((-4.0 * a / size).round() as i8, (4.0 * b / size).round() as i8);
        let glyph =
            Fragment { text: text.to_owned(), direction, start, end, baseline, size, order: 0 };
        if self.glyphs.len() == MAX_FRAGMENTS {
            return Err(TOO_MANY);
        }
        // Bold type is sometimes simulated by printing each glyph twice.
        let is_repeated = self.glyphs.last().is_some_and(|last| {
            let distance = (last.start - start).abs().max((last.baseline - baseline).abs());
            last.text == text && distance < size * 0.1 && width > 0.15
        });
        self.glyphs.extend((!is_repeated).then_some(glyph));
        Ok(())
    }

    fn add_fragment(&mut self, glyph: Fragment) -> Result<(), DocumentError> {
        let continues = |last: &&mut Fragment| {
            (last.baseline - glyph.baseline).abs() < glyph.size * 0.1
                && (glyph.start - last.end).abs() < glyph.size * SPACE
        };
        if let Some(last) = self.fragments.last_mut().filter(continues) {
            last.text.push_str(&glyph.text);
            last.end = glyph.end;
        } else if self.fragments.len() == MAX_FRAGMENTS {
            return Err(TOO_MANY);
        } else if !glyph.text.trim().is_empty() {
            self.fragments.push(Fragment { order: self.fragments.len(), ..glyph });
        }
        Ok(())
    }

    pub(super) fn into_text(
        mut self,
        rulings: &Rulings,
        budget: &mut Budget,
    ) -> Result<Draft, DocumentError> {
        let mut out = Draft::default();
        budget.spend(self.glyphs.len() * rulings.count() / COMPARISONS_PER_BYTE)?;
        out.omitted = self.strike_out(rulings);
        for glyph in std::mem::take(&mut self.glyphs) {
            self.add_fragment(glyph)?;
        }
        let margin = self.fragments.iter().map(|fragment| fragment.end).fold(0.0, f64::max);
        let lines = lines(&mut self.fragments);
        check_overlaps(&lines)?;
        let lines = in_reading_order(lines, rulings);
        let columns = cell_starts(&lines);
        let rows = lines.iter().map(|line| row(line, rulings, &columns));
        for row in rows::join(rows.collect(), rulings) {
            let cells: Vec<&str> = row.cells.iter().map(|cell| &*cell.text).collect();
            let (text, last) = (cells.join("\t"), &row.cells[cells.len() - 1]);
            // Chinese prose wraps anywhere, even inside a name or a number.
            let wraps = last.end > margin - 1.5 * row.size
                && last.end - row.cells[0].start > 25.0 * row.size
                && text.contains(['，', '。'])
                && text.ends_with(char::is_alphanumeric)
                && cells.len() == 1;
            for c in text.chars() {
                match c {
                    // Fonts map ligatures, and some ideographs, to lookalike characters.
                    '\u{2e80}'..='\u{2fdf}' | '\u{f900}'..='\u{fb06}' | '\u{a0}' => {
                        out.text.extend(c.nfkc());
                    }
                    '\u{ad}' => out.text.push('-'),
                    _ => out.text.push(c),
                }
            }
            out.text.extend((!wraps).then_some('\n'));
        }
        Ok(out)
    }

    /// Blanks the glyphs under a line that begins and ends with them. Returns the number of lines.
    fn strike_out(&mut self, rulings: &Rulings) -> usize {
        let mut count = 0;
        for line in &rulings.horizontal {
            let is_crossed = |glyph: &&mut Fragment| {
                glyph.direction == UPRIGHT
                    && (0.15..0.5).contains(&((line.at - glyph.baseline) / glyph.size))
                    && (line.from..line.to).contains(&glyph.start.midpoint(glyph.end))
            };
            let crossed: Vec<_> = self.glyphs.iter_mut().filter(is_crossed).collect();
            let is_near = |x: f64, end: f64, size: f64| (x - end).abs() < size * 0.6;
            if crossed.iter().any(|glyph| is_near(glyph.start, line.from, glyph.size))
                && crossed.iter().any(|glyph| is_near(glyph.end, line.to, glyph.size))
            {
                crossed.into_iter().for_each(|glyph| glyph.text.clear());
                count += 1;
            }
        }
        count
    }
}

/// The lines from top to bottom, each from left to right.
fn lines(fragments: &mut [Fragment]) -> Vec<&[Fragment]> {
    fragments.sort_by(|a, b| a.direction.cmp(&b.direction).then(b.baseline.total_cmp(&a.baseline)));
    let (mut lines, mut rest) = (Vec::new(), fragments);
    while let [first, others @ ..] = &*rest {
        let is_beside = |other: &&Fragment| {
            other.direction == first.direction
                && first.baseline - other.baseline < other.size * 0.55
        };
        let length = 1 + others.iter().take_while(is_beside).count();
        let (line, below) = rest.split_at_mut(length);
        line.sort_by(|a, b| a.start.total_cmp(&b.start));
        lines.push(&*line);
        rest = below;
    }
    lines
}

/// Refuses a page on which most pieces lie on top of others. Its names would be mixed with other
/// words, and could not be found.
fn check_overlaps(lines: &[&[Fragment]]) -> Result<(), DocumentError> {
    let pairs = || lines.iter().flat_map(|line| line.windows(2));
    let overlaps = |pair: &&[Fragment]| {
        pair[0].text != pair[1].text && pair[1].start < pair[0].start.midpoint(pair[0].end)
    };
    let (count, all) = (pairs().filter(overlaps).count(), pairs().count() + lines.len());
    if count >= MIN_OVERLAPS && count * 2 > all {
        return Err(DocumentError::Unsupported("a PDF whose lines overlap"));
    }
    Ok(())
}

/// The positions at which text begins after a wide gap, in ascending order.
fn cell_starts(lines: &[&[Fragment]]) -> Vec<f64> {
    let pairs = lines.iter().flat_map(|line| line.windows(2));
    let wide = pairs.filter(|pair| pair[1].start - pair[0].end > pair[1].size * WIDE);
    let mut starts: Vec<f64> = wide.map(|pair| pair[1].start).collect();
    starts.sort_by(f64::total_cmp);
    starts
}

/// Cuts a line into cells at wide gaps, and at borders and columns.
fn row(line: &[Fragment], rulings: &Rulings, columns: &[f64]) -> Row {
    let first = &line[0];
    let (mut cells, mut out) = (Vec::new(), Draft::default());
    let (mut start, mut last, mut base) = (first, first, first);
    let cell = |text: String, start: &Fragment, last: &Fragment| Cell {
        text,
        start: start.start,
        end: last.end,
        drawn: start.order..last.order + 1,
        is_drawn_whole: false,
    };
    out.text.push_str(&first.text);
    for next in &line[1..] {
        // Bold type is sometimes simulated by printing twice.
        if next.text == last.text && next.start - last.start < next.size * 0.1 {
            continue;
        }
        let gap = (next.start - last.end) / next.size;
        let is_chinese = last.text.ends_with(is_han) && next.text.starts_with(is_han);
        let begins_cell = divides(last, next, rulings, columns);
        let is_raised = !begins_cell
            && next.baseline - base.baseline > base.size * 0.2
            && next.size < base.size;
        if begins_cell {
            let text = std::mem::take(&mut out).text;
            cells.push(cell(text.trim_end_matches(' ').to_owned(), start, last));
            start = next;
        } else if !is_raised
            && (gap < -1.0 || gap > if is_chinese { 0.45 } else { SPACE })
            && !out.text.ends_with(' ')
        {
            out.text.push(' ');
        }
        out.write(&next.text, Style { is_raised, ..Style::default() });
        last = next;
        if !is_raised {
            base = next;
        }
    }
    cells.push(cell(out.text, start, last));
    Row { cells, baseline: base.baseline, size: base.size, is_upright: first.direction == UPRIGHT }
}

/// Whether a new cell begins between two pieces of a line.
fn divides(last: &Fragment, next: &Fragment, rulings: &Rulings, columns: &[f64]) -> bool {
    let gap = (next.start - last.end) / next.size;
    let border = rulings.border_after(last.end - last.size * 0.3, next.baseline);
    let border = border.filter(|_| next.direction == UPRIGHT);
    let column = columns.get(columns.partition_point(|x| *x < next.start - 0.2));
    match border {
        Some(x) if x < next.start => gap > SPACE,
        // Justified text has wide spaces in a narrow cell.
        Some(x) if last.text.ends_with(' ') && x - last.start < last.size * 15.0 => false,
        _ => gap > WIDE || gap > 0.7 && column.is_some_and(|x| *x < next.start + 0.2),
    }
}

/// The narrowest gaps between words and between cells, in ems.
const SPACE: f64 = 0.15;
pub(super) const WIDE: f64 = 2.0;
pub(super) const UPRIGHT: (i8, i8) = (-4, 0);
const MIN_OVERLAPS: usize = 20;
/// Comparing glyphs with rulings counts against the limit of size, which so limits the time too.
const COMPARISONS_PER_BYTE: usize = 64;
pub(super) const MAX_FRAGMENTS: usize = 200_000;
pub(super) const TOO_MANY: DocumentError =
    DocumentError::TooMany(MAX_FRAGMENTS, "pieces of text on a page");
