//! The charts of an answer. Each has a title and labelled axes, and repeats figures from a table.

use maud::{Html, html};
use medveil_report::html::say;
use medveil_words::{Words, words};
use unicode_width::UnicodeWidthChar as _;

use crate::inference::{Inference, NORMAL_95};
use crate::learning::Model;
use crate::question::Time;
use crate::regression::Coefficient;
use crate::sheet::plain;
use crate::survival::{Curve, Point};
use crate::table::{Cell, Figures, Table};

/// The patients in the groups of a table's first column.
pub(crate) fn bars(table: &Table) -> Html {
    let bar = |cell: &Cell| {
        let [Some(group), rest @ ..] = &cell.by[..] else { return None };
        let patients = match &cell.figures {
            Figures::Shown(shown) => Some(shown.patients),
            Figures::Hidden { .. } => None,
        };
        rest.iter().all(Option::is_none).then(|| (label(group), patients))
    };
    let bars = Vec::from_iter(table.cells.iter().filter_map(bar));
    let most = bars.iter().filter_map(|bar| bar.1).max().unwrap_or(0);
    let Some(column) = table.groups.first().filter(|_| most > 0 && (2..=30).contains(&bars.len()))
    else {
        return html! {};
    };
    let left = margin(bars.iter().map(|bar| &bar.0));
    let x = Scale { values: [0.0, most as f64], pixels: [left, left + 190.0] };
    let bottom = row(bars.len());
    let title = words(format!("Patients by {column}"), format!("各组患者数（按 {column} 分组）"));
    chart(
        &title,
        [left + 245.0, bottom + AXIS],
        &html! {
            @for (at, (group, patients)) in bars.iter().enumerate() {
                @let end = x.at(patients.unwrap_or(0) as f64);
                (text([left - 8.0, row(at) + 16.0], "end", group))
                rect x=(left) y=(row(at) + 3.0) width=(end - left) height="18" fill=(COLOUR) {}
                @let value = patients.map_or_else(|| words("hidden", "已隐藏"), plain);
                (text([end + 6.0, row(at) + 16.0], "start", &value))
            }
            (x.horizontal(bottom, &words("Number of patients", "患者数")))
        },
    )
}

/// The coefficients other than the intercept.
pub(crate) fn forest(all: &[Coefficient]) -> Html {
    let term = |of: &Coefficient| {
        let group = of.group.as_ref().map(|(group, _)| format!(": {group}")).unwrap_or_default();
        let at = |side: f64| of.estimate + side * NORMAL_95 * of.standard_error;
        (label(&format!("{}{group}", of.column)), [-1.0, 0.0, 1.0].map(at))
    };
    let terms = Vec::from_iter(all.iter().filter(|of| !of.column.is_empty()).map(term));
    let low = terms.iter().map(|term| term.1[0]).fold(0.0, f64::min);
    let high = terms.iter().map(|term| term.1[2]).fold(0.0, f64::max);
    if terms.len() > 40 || !(high - low).is_normal() {
        return html! {};
    }
    let (left, bottom) = (margin(terms.iter().map(|term| &term.0)), row(terms.len()));
    let x = Scale { values: [low, high], pixels: [left, left + 300.0] };
    let title = words("Coefficients with 95 % confidence intervals", "回归系数及 95 % 置信区间");
    chart(
        &title,
        [left + 330.0, bottom + AXIS],
        &html! {
            (rule(&format!("M{} 0 V{bottom}", x.at(0.0))))
            @for (at, (name, figures)) in terms.iter().enumerate() {
                @let (y, [from, estimate, to]) = (row(at) + 12.0, figures.map(|value| x.at(value)));
                (text([left - 8.0, y + 4.0], "end", name))
                (line(&format!("M{from} {y} H{to}")))
                circle cx=(estimate) cy=(y) r="4" fill=(COLOUR) {}
            }
            (x.horizontal(bottom, &words("Coefficient (0 = no effect)", "系数（0 表示无关联）")))
        },
    )
}

/// Kaplan-Meier estimates with their confidence intervals, at the times that all groups share.
/// Survival between two points is not published, so no line joins them.
pub(crate) fn survival(curves: &[Curve], inference: &Inference, time: Option<&Time>) -> Html {
    let is_shared = |point: &Point| {
        curves.iter().all(|curve| curve.points.iter().any(|other| other.time == point.time))
    };
    let last = curves.iter().flat_map(|curve| &curve.points).rfind(|point| is_shared(point));
    let Some(last) = last else {
        let note = say(
            "No chart: at no time do all groups have enough events and patients at risk.",
            "未绘图：没有一个时间点上各组的事件数和随访人数都足够。",
        );
        return html! { p { (note) } };
    };
    let (x, y) = plot(last.time, 100.0);
    let unit =
        if let Some(Time::Amount { column }) = time { label(column) } else { words("days", "天") };
    let time = words(format!("Follow-up ({})", unit.en), format!("随访时间（{}）", unit.zh));
    let title = words("Survival with 95 % confidence intervals", "生存率及 95 % 置信区间");
    let legend = |at: usize| y.at(0.0) + AXIS + row(at) + 12.0;
    chart(
        &title,
        [PLOT_WIDTH, legend(curves.len())],
        &html! {
            (x.horizontal(y.at(0.0), &time))
            (y.vertical(x.at(0.0), &words("Event-free (%)", "无事件生存率（%）")))
            @for (at, (curve, own)) in curves.iter().zip(&inference.curves).enumerate() {
                @let points = curve.points.iter().zip(&own.points);
                @for (point, limits) in points.filter(|(point, _)| is_shared(point)) {
                    @let [from, to] = [limits.lower, limits.upper].map(|share| y.at(100.0 * share));
                    (interval(x.at(point.time), [from, to], at))
                    (marker([x.at(point.time), y.at(100.0 * point.survival)], at))
                }
                (marker([x.at(0.0) + 30.0, legend(at)], at))
                @let group = curve.group.as_deref().map_or_else(|| words("all", "全部"), label);
                (text([x.at(0.0) + 44.0, legend(at) + 4.0], "start", &group))
            }
        },
    )
}

/// The training loss in each round.
pub(crate) fn loss(model: &Model) -> Html {
    let losses = model.rounds.iter().map(|round| round.loss);
    let (x, y) = plot(model.rounds.len().max(5) as f64, losses.clone().fold(1e-9, f64::max));
    let points = (1_u32..).zip(losses).map(|(at, loss)| (x.at(at.into()), y.at(loss)));
    let points = Vec::from_iter(points.map(|(x, y)| format!("{x} {y}")));
    chart(
        &words("Training loss by round", "各轮训练损失"),
        [PLOT_WIDTH, y.at(0.0) + AXIS],
        &html! {
            (x.horizontal(y.at(0.0), &words("Round", "轮次")))
            (y.vertical(x.at(0.0), &words("Mean loss", "平均损失")))
            (line(&format!("M{}", points.join(" "))))
        },
    )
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
        let [low, high] = self.values;
        let least = (high - low) / 5.0;
        let power = 10_f64.powf(least.log10().floor());
        let mut steps = [1.0, 2.0, 5.0].into_iter().map(|digit| digit * power);
        let step = steps.find(|step| *step >= least).unwrap_or(10.0 * power);
        let places = (-step.log10().floor()).clamp(0.0, 12.0) as usize;
        let values = (0..6_u8).map(move |at| ((low / step).ceil() + f64::from(at)) * step);
        let values = values.filter(move |value| *value <= high);
        values.map(move |value| (self.at(value), plain(format!("{value:.places$}"))))
    }

    fn horizontal(&self, y: f64, title: &Words) -> Html {
        let [from, to] = self.pixels;
        html! {
            (rule(&format!("M{from} {y} H{to}")))
            @for (x, value) in self.ticks() {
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

/// The scales of a line chart whose axes start at 0.
fn plot(right: f64, top: f64) -> (Scale, Scale) {
    let x = Scale { values: [0.0, right], pixels: [44.0, PLOT_WIDTH - 24.0] };
    (x, Scale { values: [0.0, top], pixels: [250.0, 30.0] })
}

/// On a phone the chart scrolls, so that its labels keep their size.
fn chart(title: &Words, [width, height]: [f64; 2], content: &Html) -> Html {
    html! {
        h3 { (say(&title.en, &title.zh)) }
        div .scroll tabindex="0" {
            svg width=(width) height=(height) role="img"
                aria-label={ (title.en) " / " (title.zh) } { (content) }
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

fn line(path: &str) -> Html {
    html! { path d=(path) fill="none" stroke=(COLOUR) stroke-width="2" {} }
}

fn rule(path: &str) -> Html {
    html! { path d=(path) stroke="currentColor" opacity="0.4" {} }
}

fn label(name: &str) -> Words {
    match name.char_indices().nth(28) {
        _ if name.is_empty() => words("missing", "缺失"),
        Some((end, _)) => plain(format!("{}…", &name[..end])),
        None => plain(name),
    }
}

/// The room that the longest label needs.
fn margin<'a>(labels: impl Iterator<Item = &'a Words>) -> f64 {
    let width = |label: &Words| label.en.chars().filter_map(char::width).sum::<usize>();
    (16 + 8 * labels.map(width).max().unwrap_or(0)) as f64
}

fn row(at: usize) -> f64 {
    24.0 * at as f64
}

const PLOT_WIDTH: f64 = 560.0;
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
