//! The section on re-identification risk.

use maud::{Html, html};
use medveil_deid_core::assess::{Assessment, BENCHMARKS, Diverse, Evaluation, Risk, convention};
use medveil_deid_core::plan::ReleaseModel;

use super::figure::{about, count, percent, share};
use super::{chart, name, say, text};
use crate::{FileReport, Report};

/// The risk of each table that was measured.
pub(super) fn section(report: &Report) -> Html {
    let tables = report.files.iter().enumerate().filter_map(|(i, file)| {
        Some((i, file, file.assessment.as_ref()?, file.evaluation.as_ref()?))
    });
    html! {
        section {
            p {
                (say(
                    "An attacker who knows the quasi-identifiers of a person can narrow the \
                     release down to a class of records that agree on them. The risk of a record \
                     is one over the size of its class. Dates and joins can raise it: see \
                     the patients who can be found, on the first page.",
                    "攻击者若知道某人的准标识符，就能把发布包缩小到这些准标识符取值相同的一组记录\
                     （等价类）。一条记录的风险等于其等价类大小的倒数。\
                     日期和跨表关联会使风险升高，见首页中可被找出的患者。",
                ))
            }
            @for (i, file, assessment, evaluation)
                in tables.clone() { (table_risk(i, file, assessment, evaluation, report.exact)) }
            @if tables.clone().next().is_none() {
                p { (say("Nothing in this run could be measured.", "本次运行没有可度量的内容。")) }
            }
            (benchmarks(report.plan.release_model))
        }
    }
}

fn table_risk(
    i: usize,
    file: &FileReport,
    assessment: &Assessment,
    evaluation: &Evaluation,
    exact: bool,
) -> Html {
    // In a release, the figures about the input are too coarse to be read as counts.
    let before = assessment.before.as_ref().filter(|_| exact);
    let Some(after) = assessment.after.as_ref() else {
        return html! {
            h3 { (name(&file.path)) }
            p { (say("No classes: no quasi-identifier is named or was recognised, or no record \
                is released.", "无等价类：没有指定或识别出准标识符，或没有发布任何记录。")) }
        };
    };
    let gauge = format!("gauge-{i}");
    let histogram = format!("histogram-{i}");
    html! {
        h3 { (name(&file.path)) }
        p .note {
            (say("Quasi-identifiers: ", "准标识符："))
                (name(&assessment.quasi_identifiers.join(", ")))
            @if !assessment.sensitive.is_empty() { " · " (say("sensitive: ", "敏感属性："))
                (name(&assessment.sensitive.join(", "))) }
            " · " @if after.exact { (say("counted exactly", "精确计数")) }
                @else { (say("estimated from a sample of classes", "基于等价类抽样估计")) }
        }
        figure {
            (chart::gauge(before, after, evaluation.threshold, &gauge))
            figcaption #(gauge) {
                (say("Highest record risk: ", "单条记录最高风险："))
                @if let Some(before) = before {
                    (say("input (ring) ", "处理前（圆环）")) (percent(before.prosecutor.maximum))
                    (say(", ", "，"))
                }
                (say("release (arrow) ", "处理后（箭头）")) (percent(after.prosecutor.maximum))
                (say("; threshold (bar) ", "；阈值（竖线）")) (percent(evaluation.threshold))
                @if evaluation.threshold_from_plan { (say(", set by the plan.", "，由方案设定。")) }
                @else { (say(", customary for the release model; the plan sets none.",
                    "，为该共享类型的惯例值；方案未设定。")) }
                (say(" Small dots: average risk.", "小点为平均风险。"))
            }
        }
        div .scroll tabindex="0" { (risk_table(before, after, evaluation)) }
        figure {
            (chart::histogram(before.map(|risk| risk.histogram.as_slice()), &after.histogram,
                &histogram))
            figcaption #(histogram) {
                (say("Share of records by the size of their class: ", "按等价类大小统计的记录占\
                    比："))
                @if before.is_some() { span .key {} (say("input ", "处理前 ")) }
                span .key.after {} (say("release", "处理后"))
            }
        }
    }
}

fn risk_table(before: Option<&Risk>, after: &Risk, evaluation: &Evaluation) -> Html {
    let line = |label: Html, figure: &dyn Fn(&Risk) -> String| {
        html! { tr {
            th scope="row" { (label) }
            @if let Some(before) = before { td .n { (figure(before)) } }
            td .n { (figure(after)) }
        } }
    };
    let columns: Vec<&str> =
        after.distinct_l.iter().map(|diverse| diverse.column.as_str()).collect();
    html! { table {
        caption { (say("Risk measures", "风险指标")) }
        thead { tr {
            th scope="col" { (say("Measure", "指标")) }
            @if before.is_some() { th .n scope="col" { (say("Input", "处理前")) } }
            th .n scope="col" { (say("Release", "处理后")) }
        } }
        tbody {
            (line(html! { (say("Prosecutor risk, highest", "检察官风险，最高"))
                small { (say("the attacker knows that the person is in the data",
                "攻击者知道目标在数据中")) } }, &|risk| percent(risk.prosecutor.maximum)))
            (line(html! { (say("Prosecutor risk, average", "检察官风险，平均")) }, &|risk|
                share(risk.prosecutor.average)))
            (line(html! { (say("Records above the threshold", "超过阈值的记录占比"))
                small { (say("in classes of fewer than", "等价类小于")) " "
                (count(evaluation.cell_size)) } }, &|risk|
                share(risk.share_above(evaluation.threshold))))
            (line(html! { (say("Journalist risk, highest", "记者风险，最高"))
                small { (say("no population is given: the table is taken as its own, which cannot \
                    understate the risk",
                             "未提供总体数据：以本表为总体，不会低估风险")) }
                             }, &|risk| percent(risk.journalist.maximum)))
            (line(html! { (say("Marketer risk", "营销者风险"))
                small { (say("expected share of correct matches", "正确匹配的期望占比")) } },
                &|risk| share(risk.marketer)))
            (line(html! { (say("Unique records", "唯一记录占比")) }, &|risk| share(risk.uniques)))
            (line(html! { (say("Classes", "等价类数")) }, &|risk| about(risk.classes)))
            (line(html! { (say("Smallest and largest class", "最小与最大等价类")) }, &|risk|
                format!("{} – {}", count(risk.min_class), count(risk.max_class))))
            @for column in columns {
                (line(html! { (say("Distinct values in the least diverse class: ",
                    "多样性最低等价类的不同取值数：")) (name(column)) }, &|risk|
                    diverse(risk.distinct_l.iter().find(|found| found.column == column))))
            }
        }
    } }
}

fn diverse(diverse: Option<&Diverse>) -> String {
    match diverse {
        Some(found) if found.or_more => format!("{}+", found.min),
        Some(found) => found.min.to_string(),
        None => "–".into(),
    }
}

fn benchmarks(model: ReleaseModel) -> Html {
    let customary = convention(model).cell_size;
    html! {
        h3 { (say("Which risk is acceptable", "可接受风险的参照")) }
        p {
            (say(
                "GB/T 42460-2023 (6.3; Annex D, informative) and ISO/IEC 27559:2022 (8.2.2) \
                 measure the risk and compare it with a threshold that is chosen for the \
                 purpose. The sizes below are conventions of practice with their precedents, not \
                 requirements of a standard.",
                "GB/T 42460-2023（6.3 及资料性附录 D）与 ISO/IEC 27559:2022（8.2.2）度量风险，\
                 并与按用途选定的阈值比较。下表为实践惯例及其先例，并非标准的规范性要求。",
            ))
        }
        div .scroll tabindex="0" { table {
            caption { (say("Customary cell sizes", "惯例的最小等价类")) }
            thead { tr {
                th .n scope="col" { (say("Class size", "等价类大小")) }
                th .n scope="col" { (say("Risk", "风险")) }
                th scope="col" { (say("Used for", "用途")) }
                th scope="col" { (say("Precedent", "先例")) }
            } }
            tbody { @for benchmark in BENCHMARKS { tr {
                td .n { (benchmark.cell_size) }
                td .n { (percent(benchmark.threshold)) }
                td { (text(benchmark.used)) @if benchmark.cell_size == customary {
                    small { (say("customary for this release model (convention, not norm)",
                    "本共享类型的惯例（非规范性要求）")) } } }
                td { (name(benchmark.source)) }
            } } }
        } }
    }
}
