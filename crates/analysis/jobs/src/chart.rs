//! Draws charts, for a page or as a file of their own. Each has a title and labelled axes.

use maud::{Html, html};
use medveil_report::html::say;
use medveil_words::{Language, Words, words};
use unicode_width::UnicodeWidthChar as _;

use crate::sheet::plain;

/// A drawing with its title.
pub struct Chart {
    title: Words,
    size: [f64; 2],
    content: Html,
}

/// The points of one group.
pub struct Series {
    /// Without one, the series has no entry in the legend, and its points have no markers.
    pub name: Option<Words>,
    pub points: Vec<Point>,
}

/// A point, perhaps with the limits of its `y`.
#[derive(Clone, Copy)]
pub struct Point {
    pub x: f64,
    pub y: f64,
    pub limits: Option<[f64; 2]>,
}

/// An axis that spans these values.
pub struct Axis {
    pub title: Words,
    pub range: [f64; 2],
}

/// A box of a flow chart, with those who have left since the one before.
pub struct Stage {
    pub lines: Vec<Words>,
    pub excluded: Vec<Words>,
}

impl Chart {
    /// The patients in the groups of a column. `None` stands for a hidden number.
    pub fn bars(column: &str, bars: &[(Words, Option<u64>)]) -> Option<Chart> {
        let most = bars.iter().filter_map(|bar| bar.1).max();
        let most = most.filter(|most| *most > 0 && (2..=30).contains(&bars.len()))?;
        let left = margin(bars.iter().map(|bar| &bar.0));
        let x = Scale { values: [0.0, most as f64], pixels: [left, left + 190.0] };
        let bottom = row(bars.len());
        let content = html! {
            @for (at, (group, patients)) in bars.iter().enumerate() {
                @let end = x.at(patients.unwrap_or(0) as f64);
                (text([left - 8.0, row(at) + 16.0], "end", group))
                rect x=(left) y=(row(at) + 3.0) width=(end - left) height="18" fill=(COLOUR) {}
                @let value = patients.map_or_else(|| words("hidden", "已隐藏"), plain);
                (text([end + 6.0, row(at) + 16.0], "start", &value))
            }
            (x.horizontal(bottom, &words("Number of patients", "患者数")))
        };
        let title = words!("Patients by {column}", "各组患者数（按 {column} 分组）");
        Some(Chart { title, size: [left + 245.0, bottom + AXIS], content })
    }

    /// Coefficients, each between its limits. Logarithms are labelled `as_ratios`.
    pub fn forest(terms: &[(Words, [f64; 3])], as_ratios: bool) -> Option<Chart> {
        let figures = terms.iter().flat_map(|term| term.1);
        let (low, high) = (figures.clone().fold(0.0, f64::min), figures.fold(0.0, f64::max));
        if terms.len() > 40 || !(high - low).is_normal() {
            return None;
        }
        let (left, bottom) = (margin(terms.iter().map(|term| &term.0)), row(terms.len()));
        let x = Scale { values: [low, high], pixels: [left, left + 300.0] };
        let (title, axis) = if as_ratios {
            let title = words("Ratios with 95 % confidence intervals", "比值及 95 % 置信区间");
            let axis = words("Ratio (1 = no effect)", "比值（1 表示无关联）");
            (title, x.horizontal_with(x.ratio_ticks(), bottom, &axis))
        } else {
            let title =
                words("Coefficients with 95 % confidence intervals", "回归系数及 95 % 置信区间");
            (
                title,
                x.horizontal(bottom, &words("Coefficient (0 = no effect)", "系数（0 表示无关联）")),
            )
        };
        let content = html! {
            (rule(&format!("M{} 0 V{bottom}", x.at(0.0))))
            @for (at, (name, figures)) in terms.iter().enumerate() {
                @let (y, [from, estimate, to]) = (row(at) + 12.0, figures.map(|value| x.at(value)));
                (text([left - 8.0, y + 4.0], "end", name))
                (line(&format!("M{from} {y} H{to}"), 0))
                circle cx=(estimate) cy=(y) r="4" fill=(COLOUR) {}
            }
            (axis)
        };
        Some(Chart { title, size: [left + 330.0, bottom + AXIS], content })
    }

    /// Points with their limits, which lines join if wished.
    pub fn points(
        title: Words,
        [across, up]: [Axis; 2],
        all: &[Series],
        is_joined: bool,
    ) -> Option<Chart> {
        let has_width = |axis: &Axis| (axis.range[1] - axis.range[0]).is_normal();
        if !has_width(&across) || !has_width(&up) {
            return None;
        }
        let x = Scale { values: across.range, pixels: [LEFT, PLOT_WIDTH - 24.0] };
        let y = Scale { values: up.range, pixels: [BOTTOM, 30.0] };
        let legend = |at: usize| BOTTOM + AXIS + row(at) + 12.0;
        let content = html! {
            (x.horizontal(BOTTOM, &across.title))
            (y.vertical(LEFT, &up.title))
            @for (at, Series { name, points }) in all.iter().enumerate() {
                @let path = points.iter().map(|it| format!("{} {}", x.at(it.x), y.at(it.y)));
                @if is_joined { (line(&format!("M{}", Vec::from_iter(path).join(" ")), at)) }
                @for point in points {
                    @if let Some(limits) = point.limits {
                        (interval(x.at(point.x), limits.map(|limit| y.at(limit)), at))
                    }
                    @if name.is_some() { (marker([x.at(point.x), y.at(point.y)], at)) }
                }
                @if let Some(name) = name {
                    (marker([LEFT + 30.0, legend(at)], at))
                    (text([LEFT + 44.0, legend(at) + 4.0], "start", name))
                }
            }
        };
        let named = all.iter().filter(|series| series.name.is_some()).count();
        Some(Chart { title, size: [PLOT_WIDTH, legend(named)], content })
    }

    /// Shares of patients without an event, over the time in some `unit`.
    pub fn survival(curves: &[Series], unit: Option<Words>, is_joined: bool) -> Option<Chart> {
        let times = curves.iter().flat_map(|curve| &curve.points).map(|point| point.x);
        let time = match unit {
            Some(Words { en, zh }) => {
                words(format!("Follow-up ({en})"), format!("随访时间（{zh}）"))
            }
            None => words("Follow-up", "随访时间"),
        };
        let axes = [
            Axis { title: time, range: [0.0, times.fold(0.0, f64::max)] },
            Axis {
                title: words("Event-free (%)", "无事件生存率（%）"), range: [0.0, 100.0]
            },
        ];
        let title = words("Survival with 95 % confidence intervals", "生存率及 95 % 置信区间");
        Chart::points(title, axes, curves, is_joined)
    }

    /// Boxes from the top down, with the exclusions to their right.
    pub fn flow(stages: &[Stage]) -> Chart {
        let width = margin(stages.iter().flat_map(|stage| &stage.lines));
        let side = margin(stages.iter().flat_map(|stage| &stage.excluded));
        let (middle, mut top, mut parts) = (1.0 + width / 2.0, 1.0, Vec::new());
        let height = |lines: &[Words]| row(lines.len()) + 8.0;
        for (at, Stage { lines, excluded }) in stages.iter().enumerate() {
            if at > 0 {
                let gap = if excluded.is_empty() { 24.0 } else { height(excluded) + 24.0 };
                parts.push(line(&format!("M{middle} {top} v{gap} m-5 -8 l5 8 l5 -8"), 0));
                if !excluded.is_empty() {
                    parts.push(line(&format!("M{middle} {} h30", top + gap / 2.0), 0));
                    parts.push(frame(
                        [middle + 30.0, top + 12.0],
                        [side, height(excluded)],
                        excluded,
                    ));
                }
                top += gap;
            }
            parts.push(frame([1.0, top], [width, height(lines)], lines));
            top += height(lines);
        }
        let size = [2.0 + width.max(middle + 30.0 + side), top + 1.0];
        let content = html! { @for part in &parts { (part) } };
        Chart { title: words("Flow of patients", "患者筛选流程"), size, content }
    }

    /// On a phone the chart scrolls, so that its labels keep their size.
    pub fn to_html(&self) -> Html {
        let Chart { title, size: [width, height], content } = self;
        html! {
            h3 { (say(&title.en, &title.zh)) }
            div .scroll tabindex="0" {
                svg width=(width) height=(height) role="img" fill="currentColor" font-size="13"
                    aria-label={ (title.en) " / " (title.zh) } { (content) }
            }
        }
    }

    /// The text of an SVG file.
    pub fn to_svg(&self, language: Language) -> String {
        let Chart { title, size: [width, height], content } = self;
        let [width, height] = [width, height].map(|length| length + 2.0 * PADDING);
        let picture = html! {
            svg xmlns="http://www.w3.org/2000/svg" width=(width) height=(height)
                viewBox={ "0 0 " (width) " " (height) } font-family="sans-serif" font-size="13" {
                title { (title.in_language(language)) }
                rect width=(width) height=(height) fill="white" {}
                g transform={ "translate(" (PADDING) " " (PADDING) ")" } { (content) }
            }
        };
        // Drawing programs ignore styles, so the other language is left out.
        let (picture, other) =
            (picture.into_string(), language.say("<tspan class=\"zh\">", "<tspan class=\"en\">"));
        let mut pieces = picture.split(other);
        let first = pieces.next();
        let rest = pieces.filter_map(|piece| Some(piece.split_once("</tspan>")?.1));
        first.into_iter().chain(rest).chain(["\n"]).collect()
    }
}

fn frame([x, y]: [f64; 2], [width, height]: [f64; 2], lines: &[Words]) -> Html {
    html! {
        rect x=(x) y=(y) width=(width) height=(height) fill="none" stroke=(COLOUR) {}
        @for (at, own) in lines.iter().enumerate() {
            (text([x + width / 2.0, y + row(at) + 21.0], "middle", own))
        }
    }
}

/// Maps a range of values to coordinates.
struct Scale {
    values: [f64; 2],
    pixels: [f64; 2],
}

impl Scale {
    fn at(&self, value: f64) -> f64 {
        let ([low, high], [from, to]) = (self.values, self.pixels);
        (from + (value - low) / (high - low) * (to - from)).round()
    }

    /// Up to six round values, with their coordinates.
    fn ticks(&self) -> impl Iterator<Item = (f64, Words)> {
        self.round_values().map(|(value, text)| (self.at(value), text))
    }

    fn round_values(&self) -> impl Iterator<Item = (f64, Words)> {
        let [low, high] = self.values;
        let least = (high - low) / 5.0;
        let power = 10_f64.powf(least.log10().floor());
        let mut steps = [1.0, 2.0, 5.0].into_iter().map(|digit| digit * power);
        let step = steps.find(|step| *step >= least).unwrap_or(10.0 * power);
        let places = (-step.log10().floor()).clamp(0.0, 12.0) as usize;
        let values = (0..6_u8).map(move |at| ((low / step).ceil() + f64::from(at)) * step);
        let values = values.filter(move |value| *value <= high);
        values.map(move |value| (value, plain(format!("{value:.places$}"))))
    }

    /// Round ratios, if the values are logarithms.
    fn ratio_ticks(&self) -> Vec<(f64, Words)> {
        let [low, high] = self.values;
        if high - low < 2.0 {
            let ratios = Scale { values: [low.exp(), high.exp()], pixels: self.pixels };
            return ratios
                .round_values()
                .map(|(ratio, text)| (self.at(ratio.ln()), text))
                .collect();
        }
        let digits: &[f64] = if high - low < 5.0 { &[1.0, 2.0, 5.0] } else { &[1.0] };
        let ratios = (-6..7).flat_map(|power| digits.iter().map(move |it| it * 10_f64.powi(power)));
        let ratios = ratios.filter(|ratio| (low..=high).contains(&ratio.ln()));
        ratios.map(|ratio| (self.at(ratio.ln()), plain(ratio as f32))).collect()
    }

    fn horizontal(&self, y: f64, title: &Words) -> Html {
        self.horizontal_with(self.ticks().collect(), y, title)
    }

    fn horizontal_with(&self, ticks: Vec<(f64, Words)>, y: f64, title: &Words) -> Html {
        let [from, to] = self.pixels;
        html! {
            (rule(&format!("M{from} {y} H{to}")))
            @for (x, value) in ticks {
                (rule(&format!("M{x} {y} v4"))) (text([x, y + 18.0], "middle", &value))
            }
            (text([from.midpoint(to), y + 38.0], "middle", title))
        }
    }

    fn vertical(&self, x: f64, title: &Words) -> Html {
        let [from, to] = self.pixels;
        html! {
            (rule(&format!("M{x} {from} V{to}")))
            @for (y, value) in self.ticks() {
                (rule(&format!("M{x} {y} h-4"))) (text([x - 8.0, y + 4.0], "end", &value))
            }
            (text([0.0, to - 16.0], "start", title))
        }
    }
}

fn text([x, y]: [f64; 2], anchor: &str, text: &Words) -> Html {
    html! {
        text x=(x) y=(y) text-anchor=(anchor) {
            @if text.en == text.zh { (text.en) }
            @else { tspan .en { (text.en) } tspan .zh { (text.zh) } }
        }
    }
}

/// Series differ in both colour and shape, so twelve can be told apart.
fn marker([x, y]: [f64; 2], series: usize) -> Html {
    let shape = SHAPES[series % SHAPES.len()];
    html! { path .marker d=(format!("M{x} {y} {shape}")) fill=(COLOURS[series % COLOURS.len()]) {} }
}

fn interval(x: f64, [from, to]: [f64; 2], series: usize) -> Html {
    let path = format!("M{x} {from} m-4 0 h8 m-4 0 V{to} m-4 0 h8");
    html! { path d=(path) fill="none" stroke=(COLOURS[series % COLOURS.len()]) {} }
}

fn line(path: &str, series: usize) -> Html {
    html! { path d=(path) fill="none" stroke=(COLOURS[series % COLOURS.len()]) stroke-width="2" {} }
}

fn rule(path: &str) -> Html {
    html! { path d=(path) stroke="currentColor" opacity="0.4" {} }
}

/// A name from the data, shortened to fit.
pub fn label(name: &str) -> Words {
    match name.char_indices().nth(28) {
        _ if name.is_empty() => words("missing", "缺失"),
        Some((end, _)) => plain(format!("{}…", &name[..end])),
        None => plain(name),
    }
}

/// The room that the longest label needs.
fn margin<'a>(labels: impl Iterator<Item = &'a Words>) -> f64 {
    let width = |label: &Words| {
        let width = |text: &str| text.chars().filter_map(char::width).sum::<usize>();
        width(&label.en).max(width(&label.zh))
    };
    (16 + 8 * labels.map(width).max().unwrap_or(0)) as f64
}

fn row(at: usize) -> f64 {
    24.0 * at as f64
}

const PLOT_WIDTH: f64 = 560.0;
const LEFT: f64 = 44.0;
const BOTTOM: f64 = 250.0;
const PADDING: f64 = 12.0;
/// The height of a horizontal axis with its title.
const AXIS: f64 = 46.0;
const COLOUR: &str = "#2a8c90";
const COLOURS: [&str; 3] = [COLOUR, "#c9702b", "#8672c9"];
/// A square, a diamond and two triangles, each drawn from its centre.
const SHAPES: [&str; 4] =
    ["m-4 -4 h8 v8 h-8 z", "m0 -6 l6 6 l-6 6 l-6 -6 z", "m0 -6 l5 9 h-10 z", "m0 6 l5 -9 h-10 z"];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_are_round_numbers_within_the_range() {
        let ticks = |values| {
            let scale = Scale { values, pixels: [0.0, 100.0] };
            Vec::from_iter(scale.ticks().map(|tick| tick.1.en)).join(" ")
        };
        assert_eq!(ticks([0.0, 100.0]), "0 20 40 60 80 100");
        assert_eq!(ticks([-0.03, 0.47]), "0.0 0.1 0.2 0.3 0.4");
        assert_eq!(ticks([-7.0, 12.0]), "-5 0 5 10");
    }
}
