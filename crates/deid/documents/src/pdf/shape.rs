//! Areas of a page, and the paths that outline them (ISO 32000-1, 8.5).

use super::content::Matrix;

pub(super) type Point = (f64, f64);

/// An upright rectangle: left, bottom, right and top.
#[derive(Clone, Copy)]
pub(super) struct Bounds(pub(super) [f64; 4]);

impl Bounds {
    pub(super) const ALL: Bounds = Bounds([f64::MIN, f64::MIN, f64::MAX, f64::MAX]);

    pub(super) fn around(points: impl IntoIterator<Item = Point>) -> Bounds {
        let grow = |[left, bottom, right, top]: [f64; 4], (x, y): Point| {
            [left.min(x), bottom.min(y), right.max(x), top.max(y)]
        };
        Bounds(points.into_iter().fold([f64::MAX, f64::MAX, f64::MIN, f64::MIN], grow))
    }

    pub(super) fn within(self, Bounds(other): Bounds) -> Bounds {
        let [left, bottom, right, top] = self.0;
        Bounds([left.max(other[0]), bottom.max(other[1]), right.min(other[2]), top.min(other[3])])
    }

    pub(super) fn contains(self, (x, y): Point) -> bool {
        let [left, bottom, right, top] = self.0;
        left <= x && x <= right && bottom <= y && y <= top
    }

    pub(super) fn size(self) -> (f64, f64) {
        let [left, bottom, right, top] = self.0;
        (right - left, top - bottom)
    }
}

/// Polygons on the page. A curve is taken for the lines between its control points.
#[derive(Default)]
pub(super) struct Shape {
    outlines: Vec<Vec<Point>>,
    pub(super) is_even_odd: bool,
}

impl Shape {
    pub(super) fn rectangle([left, bottom, right, top]: [f64; 4], matrix: Matrix) -> Shape {
        let corners = [(left, bottom), (right, bottom), (right, top), (left, top), (left, bottom)];
        Shape::polygon(corners.map(|corner| transform(corner, matrix)).to_vec())
    }

    pub(super) fn polygon(points: Vec<Point>) -> Shape {
        Shape { outlines: vec![points], is_even_odd: false }
    }

    /// Follows an operator that builds a path.
    pub(super) fn extend(&mut self, operator: &[u8], numbers: &[f64], page: Matrix) {
        let points = numbers.as_chunks().0.iter().map(|[x, y]| transform((*x, *y), page));
        match (operator, numbers, self.outlines.last_mut()) {
            (b"m", ..) => self.outlines.push(points.collect()),
            (b"l" | b"c" | b"v" | b"y", _, Some(outline)) => outline.extend(points),
            (b"h", _, Some(outline)) => outline.extend(outline.first().copied()),
            (b"re", &[x, y, width, height], _) => {
                self.outlines
                    .extend(Shape::rectangle([x, y, x + width, y + height], page).outlines);
            }
            _ => {}
        }
    }

    /// The area of each line, if it is drawn with a pen of this width.
    pub(super) fn strokes(&self, width: f64) -> impl Iterator<Item = Shape> {
        let lines = self.outlines.iter().flat_map(|outline| outline.windows(2));
        lines.filter(|line| line[0] != line[1]).map(move |line| {
            let (x0, y0) = line[0];
            let (x1, y1) = line[1];
            let dx = x1 - x0;
            let dy = y1 - y0;
            let across = width / (dx * dx + dy * dy).sqrt();
            Shape::rectangle([0.0, -0.5, 1.0, 0.5], [dx, dy, -dy * across, dx * across, x0, y0])
        })
    }

    pub(super) fn bounds(&self) -> Bounds {
        Bounds::around(self.outlines.iter().flatten().copied())
    }

    pub(super) fn points(&self) -> usize {
        self.outlines.iter().map(Vec::len).sum()
    }

    /// Whether it has so few corners that its bounds can stand for it.
    pub(super) fn is_box(&self) -> bool {
        self.points() <= 6
    }

    pub(super) fn contains(&self, (x, y): Point) -> bool {
        let mut winding = 0;
        for outline in &self.outlines {
            let next = outline.iter().cycle().skip(1);
            for (&(x0, y0), &(x1, y1)) in outline.iter().zip(next) {
                if (y0 <= y) != (y1 <= y) && x < x0 + (y - y0) * (x1 - x0) / (y1 - y0) {
                    winding += if y1 > y0 { 1 } else { -1 };
                }
            }
        }
        if self.is_even_odd { winding % 2 != 0 } else { winding != 0 }
    }
}

pub(super) fn transform((x, y): Point, [a, b, c, d, e, f]: Matrix) -> Point {
    (x * a + y * c + e, x * b + y * d + f)
}
