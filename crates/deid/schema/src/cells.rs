//! A block of rows as text, which is all that the passes of this crate read.

use std::borrow::Cow;

use medveil_identifiers::cell;

/// A block of rows as text.
pub trait Cells {
    /// The number of rows.
    fn rows(&self) -> usize;
    /// The number of columns.
    fn columns(&self) -> usize;
    /// The text of a cell; empty for null.
    fn text(&self, row: usize, column: usize) -> &str;
    /// The texts of a column, for one dynamic call.
    fn texts(&self, column: usize) -> Vec<&str> {
        (0..self.rows()).map(|row| self.text(row, column)).collect()
    }
    /// Some texts, and for each row the index of its own. Equal cells mostly share an index, and
    /// filled texts come in the order of their first rows.
    fn dictionary(&self, column: usize) -> (Vec<&str>, Cow<'_, [u32]>) {
        let (mut values, mut codes) = (Vec::new(), Vec::with_capacity(self.rows()));
        for run in self.texts(column).chunk_by(|a, b| cell::is_same(a.as_bytes(), b.as_bytes())) {
            codes.resize(codes.len() + run.len(), values.len() as u32);
            values.push(run[0]);
        }
        (values, codes.into())
    }
}

/// The number of rows with each code of a [dictionary](Cells::dictionary). It may be 0.
pub fn rows_by_code(codes: &[u32], texts: usize) -> Vec<u32> {
    // With few texts, neighbouring rows often agree and would each wait for the same counter.
    let has_few = texts <= codes.len() / 4;
    let (groups, rest) = if has_few { codes.as_chunks::<16>() } else { (&[][..], codes) };
    let mut lanes = vec![[0_u32; 4]; if has_few { texts } else { 0 }];
    for group in groups {
        // A variable of a long table is empty in most rows.
        if group.iter().fold(0, |odd, code| odd | (code ^ group[0])) == 0 {
            lanes[group[0] as usize][0] += 16;
            continue;
        }
        for (at, code) in group.iter().enumerate() {
            let count = &mut lanes[*code as usize][at % 4];
            *count = count.wrapping_add(1);
        }
    }
    let mut counts: Vec<u32> = lanes.iter().map(|lane| lane.iter().sum()).collect();
    counts.resize(texts, 0);
    rest.iter().for_each(|code| counts[*code as usize] += 1);
    counts
}
