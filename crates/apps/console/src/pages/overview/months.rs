//! The counts of the last twelve months, as bar charts and as a table.

use maud::{Html, html};
use medveil_protocol::{MonthlyCounts, Overview};

use super::{Scope, count, title};
use crate::{parts, visit::Look};

pub(super) fn charts(look: &Look, scope: &Scope, overview: &Overview) -> Html {
    let Overview { months, series, .. } = overview;
    let mut columns = vec![(look.say("Month", "月份"), false)];
    columns.extend(series.iter().map(|series| (title(look, series.activity), true)));
    let rows = months.iter().enumerate().rev().map(|(at, month)| {
        let cells = series.iter().map(|series| {
            let figure = count(series.counts.get(at).copied().unwrap_or_default());
            html! { a href=(evidence(scope, series, month)) { (figure) } }
        });
        [html! { (month) }].into_iter().chain(cells).collect()
    });
    html! {
        div .charts.wider { @for series in series { (chart(look, scope, months, series)) } }
        details {
            summary { (look.say("Show as a table", "以表格显示")) }
            (parts::table(look, look.say("By month", "逐月统计"), &columns, rows))
        }
    }
}

/// One bar for each month. The pale top of a bar is the width of its range.
fn chart(look: &Look, scope: &Scope, months: &[String], series: &MonthlyCounts) -> Html {
    let peak = series.counts.iter().copied().max_by_key(|count| count.most).unwrap_or_default();
    let height = |count: u64| (count * HEIGHT).div_ceil(peak.most.max(1));
    let width = months.len() * STEP;
    html! {
        figure {
            figcaption {
                (title(look, series.activity)) small { (look.say("peak ", "峰值 ")) (count(peak)) }
            }
            // The table has the same figures and links, for keyboards and screen readers.
            svg viewBox={ "0 0 " (width) " " (HEIGHT + 18) } aria-hidden="true" {
                @for (at, (month, range)) in months.iter().zip(&series.counts).enumerate() {
                    a tabindex="-1" href=(evidence(scope, series, month)) {
                        title { (month) ": " (count(*range)) }
                        @for (class, top) in [("bar pale", range.most), ("bar", range.least)] {
                            rect class=(class) x=(at * STEP + 3) y=(HEIGHT - height(top))
                                width=(STEP - 6) height=(height(top)) {}
                        }
                    }
                }
                line .floor x1="0" x2=(width) y1=(HEIGHT) y2=(HEIGHT) {}
                text .remark x="0" y=(HEIGHT + 15) { (parts::text(months.first())) }
                text .remark x=(width) y=(HEIGHT + 15) text-anchor="end" {
                    (parts::text(months.last()))
                }
            }
        }
    }
}

fn evidence(scope: &Scope, series: &MonthlyCounts, month: &str) -> String {
    Scope { month: Some(month.to_owned()), ..scope.clone() }.evidence(series.activity)
}

const HEIGHT: u64 = 72;
/// The width of a bar with its gap.
const STEP: usize = 25;
