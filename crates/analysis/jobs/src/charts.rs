//! The charts of an answer. Each repeats figures from a table.

use maud::{Html, html};
use medveil_report::html::say;
use medveil_words::words;

use crate::chart::{self, Axis, Chart, Series, label};
use crate::inference::{Inference, NORMAL_95};
use crate::kaplan_meier::CurveIntervals;
use crate::learning::Model;
use crate::question::Time;
use crate::regression::Coefficient;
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
    show(table.groups.first().and_then(|column| Chart::bars(column, &bars)))
}

/// The coefficients other than the intercept.
pub(crate) fn forest(all: &[Coefficient]) -> Html {
    let term = |of: &Coefficient| {
        let group = of.group.as_ref().map(|(group, _)| format!(": {group}")).unwrap_or_default();
        let at = |side: f64| of.estimate + side * NORMAL_95 * of.standard_error;
        (label(&format!("{}{group}", of.column)), [-1.0, 0.0, 1.0].map(at))
    };
    let terms = Vec::from_iter(all.iter().filter(|of| !of.column.is_empty()).map(term));
    show(Chart::forest(&terms, false))
}

/// Kaplan-Meier estimates with their confidence intervals, at the times that all groups share.
/// Survival between two points is not published, so no line joins them.
pub(crate) fn survival(curves: &[Curve], inference: &Inference, time: Option<&Time>) -> Html {
    let is_shared = |point: &Point| {
        curves.iter().all(|curve| curve.points.iter().any(|other| other.time == point.time))
    };
    let series = |(curve, own): (&Curve, &CurveIntervals)| {
        let points = curve.points.iter().zip(&own.points).filter(|(point, _)| is_shared(point));
        let points = points.map(|(point, limits)| chart::Point {
            x: point.time,
            y: 100.0 * point.survival,
            limits: Some([100.0 * limits.lower, 100.0 * limits.upper]),
        });
        let name = curve.group.as_deref().map_or_else(|| words("all", "全部"), label);
        Series { name: Some(name), points: points.collect() }
    };
    let all = Vec::from_iter(curves.iter().zip(&inference.curves).map(series));
    if all.iter().all(|series| series.points.is_empty()) {
        let note = say(
            "No chart: at no time do all groups have enough events and patients at risk.",
            "未绘图：没有一个时间点上各组的事件数和随访人数都足够。",
        );
        return html! { p { (note) } };
    }
    let unit =
        if let Some(Time::Amount { column }) = time { label(column) } else { words("days", "天") };
    show(Chart::survival(&all, Some(unit), false))
}

/// The training loss in each round.
pub(crate) fn loss(model: &Model) -> Html {
    let losses = model.rounds.iter().map(|round| round.loss);
    let axes = [
        Axis { title: words("Round", "轮次"), range: [0.0, model.rounds.len().max(5) as f64] },
        Axis {
            title: words("Mean loss", "平均损失"),
            range: [0.0, losses.clone().fold(1e-9, f64::max)],
        },
    ];
    let points =
        (1_u32..).zip(losses).map(|(at, y)| chart::Point { x: at.into(), y, limits: None });
    let series = [Series { name: None, points: points.collect() }];
    show(Chart::points(words("Training loss by round", "各轮训练损失"), axes, &series, true))
}

fn show(chart: Option<Chart>) -> Html {
    html! { @if let Some(chart) = chart { (chart.to_html()) } }
}
