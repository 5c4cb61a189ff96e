//! Words and lines from the positions of glyphs.
//!
//! Forms often draw all labels first and the values later. Reading across the page puts each number
//! back beside the label by which it is recognised.

use medveil_identifiers::name::is_han;
use unicode_normalization::UnicodeNormalization;

use super::content::Matrix;
use crate::{DocumentError, Extracted};

#[derive(Default)]
pub(super) struct Layout {
    fragments: Vec<Fragment>,
}

/// Glyphs without a gap. Coordinates run along and across their baseline.
struct Fragment {
    text: String,
    /// The rounded direction, which keeps watermarks out of the lines that they cross.
    direction: (i8, i8),
    start: f64,
    end: f64,
    baseline: f64,
    size: f64,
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
        let continues = |last: &&mut Fragment| {
            (last.baseline - baseline).abs() < size * 0.1 && (start - last.end).abs() < size * SPACE
        };
        if let Some(last) = self.fragments.last_mut().filter(continues) {
            last.text.push_str(text);
            last.end = end;
        } else if self.fragments.len() == MAX_FRAGMENTS {
            return Err(DocumentError::TooMany(MAX_FRAGMENTS, "pieces of text on a page"));
        } else if !text.trim().is_empty() {
            let direction = ((-4.0 * a / size).round() as i8, (4.0 * b / size).round() as i8);
            let text = text.to_owned();
            self.fragments.push(Fragment { text, direction, start, end, baseline, size });
        }
        Ok(())
    }

    pub(super) fn into_text(mut self) -> String {
        let margin = self.fragments.iter().map(|fragment| fragment.end).fold(0.0, f64::max);
        self.fragments
            .sort_by(|a, b| a.direction.cmp(&b.direction).then(b.baseline.total_cmp(&a.baseline)));
        let (mut out, mut rest) = (Extracted::default(), &mut self.fragments[..]);
        while let [first, others @ ..] = &*rest {
            let is_beside = |other: &&Fragment| {
                other.direction == first.direction
                    && first.baseline - other.baseline < other.size * 0.55
            };
            let length = 1 + others.iter().take_while(is_beside).count();
            let (line, below) = rest.split_at_mut(length);
            line.sort_by(|a, b| a.start.total_cmp(&b.start));
            write_line(line, margin, &mut out);
            rest = below;
        }
        let mut text = String::with_capacity(out.text.len());
        for c in out.text.chars() {
            match c {
                // Fonts map ligatures, and some ideographs, to lookalike characters.
                '\u{2e80}'..='\u{2fdf}' | '\u{f900}'..='\u{fb06}' | '\u{a0}' => {
                    text.extend(c.nfkc());
                }
                '\u{ad}' => text.push('-'),
                _ => text.push(c),
            }
        }
        text
    }
}

fn write_line(line: &[Fragment], margin: f64, out: &mut Extracted) {
    let [first, ..] = line else { return };
    let (from, mut last) = (out.text.len(), first);
    out.text.push_str(&first.text);
    for next in &line[1..] {
        // Bold type is sometimes simulated by printing twice.
        if next.text == last.text && next.start - last.start < next.size * 0.1 {
            continue;
        }
        let gap = (next.start - last.end) / next.size;
        let is_chinese = last.text.ends_with(is_han) && next.text.starts_with(is_han);
        if gap > 2.0 {
            out.end_cell();
        } else if next.baseline - last.baseline > last.size * 0.2 && next.size < last.size {
            out.superscript(&next.text);
        } else if (gap < -1.0 || gap > if is_chinese { 0.45 } else { SPACE })
            && !out.text.ends_with(' ')
        {
            out.text.push(' ');
        }
        out.text.push_str(&next.text);
        last = next;
    }
    // Chinese prose wraps anywhere, even inside a name or a number.
    let text = &out.text[from..];
    let wraps = last.end > margin - 1.5 * last.size
        && last.end - first.start > 25.0 * last.size
        && text.contains(['，', '。'])
        && text.ends_with(char::is_alphanumeric);
    if !wraps {
        out.text.push('\n');
    }
}

/// The narrowest gap between words, in ems.
const SPACE: f64 = 0.15;
const MAX_FRAGMENTS: usize = 200_000;
