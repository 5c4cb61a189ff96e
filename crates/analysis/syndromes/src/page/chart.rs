//! A series as bars, with the highest count that is no signal as a line. The table below it has the
//! same numbers.

use maud::{Html, html};
use medveil_report::html::say;

use crate::watch::{Line, Method, iso};

const WIDTH: f64 = 480.0;
const HEIGHT: f64 = 110.0;
/// Room above the bars for the marks of signals, and below them for the days.
const ABOVE: f64 = 14.0;
const BELOW: f64 = 16.0;

/// The last `most` counts of a series, judged by `method`. `id` tells its table from others.
pub(super) fn chart(line: &Line, method: Method, most: usize, id: &str) -> Html {
    let from = line.counts.len().saturating_sub(most);
    let counts = &line.counts[from..];
    let said = line.of(method).map(|said| &said[from..]).unwrap_or_default();
    let upper = |at: usize| said.get(at).copied().flatten().and_then(|said| said.upper);
    // Only what the line shows. The table has the other methods.
    let is_signal = |at: usize| said.get(at).copied().flatten().is_some_and(|said| said.signal);
    let highest = (0..counts.len())
        .map(|at| counts[at].max(upper(at).unwrap_or(0.0)))
        .fold(1.0_f64, f64::max);
    let step = WIDTH / counts.len().max(1) as f64;
    let y = |count: f64| ABOVE + HEIGHT * (1.0 - count / highest);
    let number = |x: f64| format!("{x:.1}");
    html! {
        svg viewBox=(format!("0 0 {WIDTH} {}", ABOVE + HEIGHT + BELOW)) role="img"
            aria-labelledby=(format!("{id}-title")) {
            @for (at, count) in counts.iter().enumerate() {
                @let (x, top) = (step * at as f64, y(*count));
                rect .bar .hit[is_signal(at)] x=(number(x)) y=(number(top))
                    width=(number(step * 0.8)) height=(number(ABOVE + HEIGHT - top)) {
                    title { (iso(line.day(from + at))) ": " (figure(*count)) }
                }
                // Not by colour alone.
                @if is_signal(at) {
                    text x=(number(x + step * 0.4)) y=(number(top - 3.0))
                        text-anchor="middle" { "▲" }
                }
            }
            path .upper
                d=(path(counts.len(), &upper, &|at, count| (step * at as f64, y(count)), step)) {}
            line .floor x1="0" x2=(WIDTH) y1=(number(ABOVE + HEIGHT)) y2=(number(ABOVE + HEIGHT)) {}
            text x="0" y=(number(ABOVE + HEIGHT + 13.0)) { (iso(line.day(from))) }
            text x=(WIDTH) y=(number(ABOVE + HEIGHT + 13.0)) text-anchor="end" {
                (iso(line.day(line.counts.len().saturating_sub(1))))
            }
            text x="0" y="10" { (figure(highest)) }
        }
        details id=(id) {
            summary { (say("The same as a table", "以表格显示")) }
            div .scroll { table {
                thead { tr {
                    th scope="col" {
                        @if line.step == 7 {
                            (say("Week from", "周（起始日）"))
                        } @else {
                            (say("Day", "日期"))
                        }
                    }
                    th .n scope="col" { (say("Cases", "病例数")) }
                    @for (method, _) in &line.said { th .n scope="col" { (method.name()) } }
                } }
                tbody { @for at in (0..counts.len()).rev() { tr {
                    th scope="row" { (iso(line.day(from + at))) }
                    td .n { (figure(counts[at])) }
                    @for (_, said) in &line.said {
                        @let said = said[from + at];
                        td .n .signal[said.is_some_and(|said| said.signal)] {
                            @match said.and_then(|said| said.upper) {
                                Some(upper) => {
                                    @if said.is_some_and(|said| said.signal) { "▲ " }
                                    (figure(upper))
                                }
                                None => "–",
                            }
                        }
                    }
                } } }
            } }
        }
    }
}

/// A line in steps, with gaps where nothing is said.
fn path(
    length: usize,
    upper: &dyn Fn(usize) -> Option<f64>,
    place: &dyn Fn(usize, f64) -> (f64, f64),
    step: f64,
) -> String {
    let (mut path, mut drawn) = (String::new(), false);
    for at in 0..length {
        match upper(at) {
            Some(count) => {
                let (x, y) = place(at, count);
                path += &format!("{}{x:.1} {y:.1}H{:.1}", if drawn { "L" } else { "M" }, x + step);
                drawn = true;
            }
            None => drawn = false,
        }
    }
    path
}

/// A count; with one decimal if it is not an integer.
pub(super) fn figure(count: f64) -> String {
    if count.fract() == 0.0 { format!("{count:.0}") } else { format!("{count:.1}") }
}
