//! Draws the figure of a table from that table's text, so that it holds nothing more.
//!
//! | the table's columns | figure |
//! |---|---|
//! | those of the library's curves, models, flow charts or counts | its usual one |
//! | `term`, `estimate` or `ratio`, `lower`, `upper` | a forest plot |
//! | `x`, `y`, and perhaps `group`, `lower`, `upper`; `x:Month` names an axis | lines |

use medveil_jobs::chart::{Axis, Chart, Point, Series, Stage, label};
use medveil_words::{Words, words};

use crate::check;

/// A table below its header.
struct Rows {
    header: Vec<String>,
    rows: Vec<Vec<String>>,
}

/// The figure of a file, if it is a table of a known shape.
pub fn draw(name: &str, text: &str) -> Option<Chart> {
    let mut rows = check::rows(name, text).filter(|rows| rows.len() > 1)?;
    let table = Rows { header: rows.remove(0), rows };
    if table.rows.iter().any(|row| row.len() != table.header.len()) {
        return None;
    }
    [Rows::survival, Rows::model, Rows::flow, Rows::counts, Rows::estimates, Rows::lines]
        .into_iter()
        .find_map(|draw| draw(&table))
}

impl Rows {
    fn survival(&self) -> Option<Chart> {
        let [time, share, _] = self.find(["time", "survival", "at risk"])?;
        let mut curves = self.series(time, share, 100.0);
        for curve in &mut curves {
            curve.points.insert(0, Point { x: 0.0, y: 100.0, limits: None });
        }
        Chart::survival(&curves, None, true)
    }

    fn model(&self) -> Option<Chart> {
        let [column, group, estimate, lower, upper, ratio] =
            self.find(["column", "group", "coefficient", "lower", "upper", "ratio"])?;
        let term = |row: &Vec<String>| {
            let name =
                [&*row[column], &row[group]].join(if row[group].is_empty() { "" } else { ": " });
            Some((label(&name), numbers(row, [lower, estimate, upper])?))
        };
        let rows = self.rows.iter().filter(|row| row[column] != "(constant)");
        Chart::forest(&Vec::from_iter(rows.filter_map(term)), !self.rows[0][ratio].is_empty())
    }

    fn estimates(&self) -> Option<Chart> {
        let ([term, lower, upper], ratio) =
            (self.find(["term", "lower", "upper"])?, self.column("ratio"));
        let estimate = ratio.or(self.column("estimate"))?;
        let terms = self.rows.iter().filter_map(|row| {
            let figures = numbers(row, [lower, estimate, upper])?;
            let figures = if ratio.is_some() { figures.map(f64::ln) } else { figures };
            figures.iter().all(|it| it.is_finite()).then(|| (label(&row[term]), figures))
        });
        Chart::forest(&Vec::from_iter(terms), ratio.is_some())
    }

    fn flow(&self) -> Option<Chart> {
        let [step, patients, excluded] = self.find(["step", "patients", "excluded"])?;
        let same = |text: &str| words(text, text);
        let stage = |row: &Vec<String>| {
            let (count, left) = (format!("n = {}", row[patients]), &row[excluded]);
            let has_left = !matches!(left.as_str(), "" | "0");
            Stage {
                lines: row[step].split("; ").chain([count.as_str()]).map(same).collect(),
                excluded: Vec::from_iter(
                    has_left.then(|| words!("{left} excluded", "排除 {left} 人")),
                ),
            }
        };
        (self.rows.len() <= MOST_STAGES)
            .then(|| Chart::flow(&Vec::from_iter(self.rows.iter().map(stage))))
    }

    /// The groups of the first column, over all groups of the others.
    fn counts(&self) -> Option<Chart> {
        let [patients, _, _] =
            self.find(["patients", "records", "hidden"]).filter(|it| it[0] > 0)?;
        let is_margin =
            |row: &&Vec<String>| row[0] != ALL && row[1..patients].iter().all(|it| it == ALL);
        let bars = self
            .rows
            .iter()
            .filter(is_margin)
            .map(|row| (label(&row[0]), row[patients].parse().ok()));
        Chart::bars(&self.header[0], &Vec::from_iter(bars))
    }

    fn lines(&self) -> Option<Chart> {
        let axis = |letter: &str| {
            let mut names = self
                .header
                .iter()
                .map(|name| name.split_once(':').unwrap_or((name, name)))
                .enumerate();
            let (at, (_, title)) = names.find(|(_, (own, _))| *own == letter)?;
            Some((at, label(title.trim())))
        };
        let ((x, across), (y, up)) = axis("x").zip(axis("y"))?;
        let all = self.series(x, y, 1.0);
        let points = all.iter().flat_map(|series| &series.points);
        let heights = points.clone().flat_map(|it| it.limits.into_iter().flatten().chain([it.y]));
        let title =
            words(format!("{} by {}", up.en, across.en), format!("{} 与 {}", up.zh, across.zh));
        let axes = [span(across, points.map(|point| point.x)), span(up, heights.chain([0.0]))];
        Chart::points(title, axes, &all, true)
    }

    /// The points of each group, from left to right. Rows without both figures are left out.
    fn series(&self, x: usize, y: usize, factor: f64) -> Vec<Series> {
        let (group, limits) = (self.column("group"), self.find(["lower", "upper"]));
        let mut all: Vec<(&str, Vec<Point>)> = Vec::new();
        for row in &self.rows {
            let Some([x, y]) = numbers(row, [x, y]) else { continue };
            let limits =
                limits.and_then(|at| numbers(row, at)).map(|own| own.map(|it| factor * it));
            let (name, point) =
                (group.map_or(ALL, |at| &row[at]), Point { x, y: factor * y, limits });
            match all.iter_mut().find(|(own, _)| *own == name) {
                Some((_, points)) => points.push(point),
                None => all.push((name, vec![point])),
            }
        }
        let series = |(name, mut points): (&str, Vec<Point>)| {
            points.sort_by(|a, b| a.x.total_cmp(&b.x));
            Series {
                name: Some(if name == ALL { words("all", "全部") } else { label(name) }),
                points,
            }
        };
        all.into_iter().map(series).collect()
    }

    fn column(&self, name: &str) -> Option<usize> {
        self.header.iter().position(|own| own == name)
    }

    fn find<const N: usize>(&self, names: [&str; N]) -> Option<[usize; N]> {
        let found = names.iter().map(|name| self.column(name)).collect::<Option<Vec<_>>>()?;
        found.try_into().ok()
    }
}

fn numbers<const N: usize>(row: &[String], columns: [usize; N]) -> Option<[f64; N]> {
    let figures = columns.map(|at| row[at].parse().unwrap_or(f64::NAN));
    figures.iter().all(|figure| figure.is_finite()).then_some(figures)
}

fn span(title: Words, values: impl Iterator<Item = f64>) -> Axis {
    let widen = |[low, high]: [f64; 2], value: f64| [low.min(value), high.max(value)];
    Axis { title, range: values.fold([f64::INFINITY, f64::NEG_INFINITY], widen) }
}

/// Stands for all groups of a column in the library's tables.
const ALL: &str = "(all)";
const MOST_STAGES: usize = 64;
