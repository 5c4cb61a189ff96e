//! A two-dimensional array.

use std::ops::{Index, IndexMut, Range};

/// Values row by row, indexed by column and row.
pub(crate) struct Grid<T> {
    pub width: usize,
    pub height: usize,
    pub values: Vec<T>,
}

impl<T: Clone> Grid<T> {
    pub fn filled(width: usize, height: usize, value: T) -> Self {
        Grid { width, height, values: vec![value; width * height] }
    }

    #[inline]
    pub fn row(&self, y: usize) -> &[T] {
        &self.values[y * self.width..][..self.width]
    }

    /// The positions within a horizontal and a vertical distance of a position, including itself.
    pub fn around(
        &self,
        (x, y): (usize, usize),
        (across, down): (usize, usize),
    ) -> impl Iterator<Item = (usize, usize)> + use<T> {
        positions(widen(x..x + 1, across, self.width), widen(y..y + 1, down, self.height))
    }
}

impl<T> Index<(usize, usize)> for Grid<T> {
    type Output = T;

    #[inline]
    fn index(&self, (x, y): (usize, usize)) -> &T {
        &self.values[y * self.width + x]
    }
}

impl<T> IndexMut<(usize, usize)> for Grid<T> {
    #[inline]
    fn index_mut(&mut self, (x, y): (usize, usize)) -> &mut T {
        &mut self.values[y * self.width + x]
    }
}

/// The positions of a rectangle, row by row.
pub(crate) fn positions(
    columns: Range<usize>,
    rows: Range<usize>,
) -> impl Iterator<Item = (usize, usize)> {
    rows.flat_map(move |y| columns.clone().map(move |x| (x, y)))
}

/// Extends a range at both ends, within `0..limit`.
pub(crate) fn widen(range: Range<usize>, margin: usize, limit: usize) -> Range<usize> {
    range.start.saturating_sub(margin)..(range.end + margin).min(limit)
}
