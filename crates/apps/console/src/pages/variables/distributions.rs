//! The protected distributions of a dataset's variables, as bars beside their numbers.

use maud::{Html, html};
use medveil_protocol::{CommonRange, CommonValue, Variable};

use crate::{parts, visit::Look};

/// `variables` come with the names under which the page lists them.
pub(super) fn section(look: &Look, variables: &[(String, &Variable)]) -> Html {
    let (mut charts, mut tests) = (Vec::new(), Vec::new());
    for (name, variable) in variables {
        let Some(profile) = &variable.profile else { continue };
        if profile.values.iter().any(|value| value.unit.is_some() || !value.ranges.is_empty()) {
            tests.extend(&profile.values);
        } else if !profile.values.is_empty() {
            let labelled = profile.values.iter().map(|value| (label(look, value), value.patients));
            charts.push(chart(look, name, None, labelled.collect()));
        } else if !profile.ranges.is_empty() {
            let ranges = labelled(look, &profile.ranges, profile.with_value.unwrap_or(0));
            charts.push(chart(look, name, variable.unit.as_deref(), ranges));
        }
    }
    let measured = tests.iter().filter(|test| !test.ranges.is_empty()).take(MAX_TEST_CHARTS);
    charts.extend(measured.map(|test| {
        chart(
            look,
            &label(look, test),
            test.unit.as_deref(),
            labelled(look, &test.ranges, test.patients),
        )
    }));
    let heading = look.say("Tests", "检验项目");
    let columns = [
        (look.say("Test", "项目"), false),
        (look.say("Unit", "单位"), false),
        (look.say("Patients, about", "患者数（约）"), true),
    ];
    let rows = tests.iter().map(|test| {
        let texts = [label(look, test), test.unit.as_deref().unwrap_or("–").to_owned()];
        let cells = texts.into_iter().map(|text| html! { bdi .name { (text) } });
        cells.chain([html! { (parts::number(test.patients)) }]).collect()
    });
    html! {
        @if !tests.is_empty() {
            h2 { (heading) }
            details open[tests.len() <= 40] {
                summary { (look.say("Common tests: ", "常见项目数：")) (tests.len()) }
                (parts::table(look, heading, &columns, rows))
            }
        }
        @if !charts.is_empty() {
            h2 { (look.say("Distributions", "取值分布")) }
            p .note { (look.say(
                "Numbers of patients in the source, before consents and de-identification. They \
                 have noise and are rounded, and values of fewer than about 25 patients are left \
                 out. For a measurement, each patient counts once. A diagnosis code has the name \
                 of its ICD-10 block.",
                "图中是原始数据的患者人数，未考虑授权和去标识化。人数已加噪并取整，\
                 不足约 25 人的取值不显示。数值型变量中每名患者只计一次。\
                 诊断编码后是其所在 ICD-10 节的名称。"
            )) }
            div .charts.wider.distributions { @for chart in charts { (chart) } }
        }
    }
}

/// A bar of this share of the full width. Its number always stands beside it.
pub(super) fn bar(share: f64) -> Html {
    let width = format!("{:.1}%", 100.0 * share);
    html! { svg aria-hidden="true" { rect .bar width=(width) height="100%" {} } }
}

fn chart(look: &Look, title: &str, unit: Option<&str>, counts: Vec<(String, u64)>) -> Html {
    let largest = counts.iter().map(|(_, patients)| *patients).max().unwrap_or(0).max(1);
    let (first, rest) = counts.split_at(counts.len().min(MAX_BARS));
    html! {
        figure {
            figcaption { bdi .name { (title) } small { bdi .name { (unit.unwrap_or_default()) } } }
            ul .bars {
                @for (label, patients) in first {
                    li {
                        bdi title=(label) { (label) } (bar(*patients as f64 / largest as f64))
                        span { (parts::number(*patients)) }
                    }
                }
            }
            @if !rest.is_empty() {
                details {
                    summary { (look.say("Other values", "其他取值")) " (" (rest.len()) ")" }
                    @for (label, patients) in rest {
                        p .note.name { bdi { (label) } " · " (parts::number(*patients)) }
                    }
                }
            }
        }
    }
}

fn label(look: &Look, value: &CommonValue) -> String {
    let name = value.name_in(look.language);
    name.map_or_else(|| value.value.clone(), |name| format!("{} {name}", value.value))
}

/// The ranges, and what they leave of the total. Without that bar, a chart would suggest that
/// nobody has an extreme value. It follows from published figures, so it reveals nothing more.
fn labelled(look: &Look, ranges: &[CommonRange], total: u64) -> Vec<(String, u64)> {
    let rest = ranges.iter().fold(total, |rest, common| rest.saturating_sub(common.patients));
    let rest = (rest >= MIN_REST).then(|| (look.say("other", "其他").to_owned(), rest));
    ranges.iter().map(|common| (common.range.clone(), common.patients)).chain(rest).collect()
}

const MAX_BARS: usize = 17;
/// A smaller difference may be nothing but noise.
const MIN_REST: u64 = 30;
const MAX_TEST_CHARTS: usize = 24;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_members_text_stays_text_in_charts() {
        let hostile = "\"><script>";
        let ranges = serde_json::json!([{ "range": hostile, "patients": u64::MAX }]);
        let value = serde_json::json!({
            "value": hostile, "name": hostile, "unit": hostile, "patients": 0, "ranges": ranges,
        });
        let variable =
            serde_json::json!({ "table": "t", "name": "n", "profile": { "values": [value] } });
        let variable: Variable = serde_json::from_value(variable).unwrap();
        let page = section(&crate::visit::tests::look(), &[("n".into(), &variable)]).into_string();
        assert!(page.contains("&lt;script&gt;") && !page.contains("<script>"), "{page}");
    }
}
