//! The horizontal and vertical lines of a page: borders of cells, and strokes through words.

use super::content::Matrix;

/// A line at the coordinate `at`, which reaches along the other axis.
#[derive(Clone, Copy)]
pub(super) struct Ruling {
    pub(super) at: f64,
    pub(super) from: f64,
    pub(super) to: f64,
}

#[derive(Default)]
pub(super) struct Rulings {
    pub(super) horizontal: Vec<Ruling>,
    pub(super) vertical: Vec<Ruling>,
    /// The segments of the path that is not painted yet, and whether each stands for a thin bar.
    path: Vec<(Point, Point, bool)>,
    start: Point,
    point: Point,
}

type Point = (f64, f64);

impl Rulings {
    /// Follows the operators that build and paint paths (ISO 32000-1, 8.5).
    pub(super) fn apply(&mut self, operator: &[u8], numbers: &[f64], page: Matrix) {
        let [a, b, c, d, e, f] = page;
        let place = |x: f64, y: f64| (x * a + y * c + e, x * b + y * d + f);
        match (operator, numbers) {
            (b"m", &[x, y]) => (self.start, self.point) = (place(x, y), place(x, y)),
            (b"l", &[x, y]) => self.line_to(place(x, y)),
            (b"h", _) => self.line_to(self.start),
            (b"c" | b"v" | b"y", &[.., x, y]) => self.point = place(x, y),
            (b"re", &[x, y, width, height]) => {
                self.rectangle(place(x, y), place(x + width, y + height));
            }
            (b"S" | b"s" | b"B" | b"B*" | b"b" | b"b*", _) => self.paint(true),
            (b"f" | b"F" | b"f*", _) => self.paint(false),
            (b"n", _) => self.path.clear(),
            _ => {}
        }
    }

    pub(super) fn count(&self) -> usize {
        self.horizontal.len() + self.vertical.len()
    }

    /// The nearest vertical line to the right of `x` that crosses a baseline.
    pub(super) fn border_after(&self, x: f64, baseline: f64) -> Option<f64> {
        let crossing = self.vertical.iter().filter(|line| (line.from..line.to).contains(&baseline));
        crossing.map(|line| line.at).filter(|at| *at > x).min_by(f64::total_cmp)
    }

    fn line_to(&mut self, next: Point) {
        self.add(self.point, next, false);
        self.point = next;
    }

    /// Word draws each line as a thin filled rectangle.
    fn rectangle(&mut self, (left, bottom): Point, (right, top): Point) {
        let (x, y) = (left.midpoint(right), bottom.midpoint(top));
        if (top - bottom).abs() < MAX_THICKNESS {
            self.add((left, y), (right, y), true);
        } else if (right - left).abs() < MAX_THICKNESS {
            self.add((x, bottom), (x, top), true);
        } else {
            self.point = (left, bottom);
            for corner in [(right, bottom), (right, top), (left, top), (left, bottom)] {
                self.line_to(corner);
            }
        }
    }

    fn add(&mut self, from: Point, to: Point, is_bar: bool) {
        if self.path.len() + self.count() < MAX_RULINGS {
            self.path.push((from, to, is_bar));
        }
    }

    fn paint(&mut self, is_stroked: bool) {
        for ((x0, y0), (x1, y1), _) in self.path.drain(..).filter(|line| is_stroked || line.2) {
            let (width, height) = ((x1 - x0).abs(), (y1 - y0).abs());
            if height < 0.5 && width > MAX_THICKNESS {
                self.horizontal.push(Ruling { at: y0, from: x0.min(x1), to: x0.max(x1) });
            } else if width < 0.5 && height > MAX_THICKNESS {
                self.vertical.push(Ruling { at: x0, from: y0.min(y1), to: y0.max(y1) });
            }
        }
    }
}

/// In points.
const MAX_THICKNESS: f64 = 2.5;
/// Further lines belong to a drawing, such as an electrocardiogram.
const MAX_RULINGS: usize = 4_000;
