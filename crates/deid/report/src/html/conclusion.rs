//! The patients who can be found with each knowledge, and what a study loses.

use maud::{Html, html};
use medveil_deid_core::assess::{Analysis, Grade, LinkedFigure};

use super::figure::{count, percent};
use super::{say, text};
use crate::conclusion::{Conclusion, analysis, knowledge};

pub(super) fn section(conclusion: &Conclusion, exact: bool) -> Html {
    html! {
        @if !conclusion.grades.is_empty() { (grades(conclusion)) }
        @if !conclusion.usefulness.is_empty() { (usefulness(&conclusion.usefulness, exact)) }
    }
}

fn grades(conclusion: &Conclusion) -> Html {
    let row = |grade: &Grade| {
        html! { tr {
            th scope="row" {
                (text(knowledge(grade.knows)))
                @if grade.knows == conclusion.knows {
                    small { b { (say("assumed by the plan", "方案假定")) } }
                }
            }
            @if let Some(lower) = grade.lower_guess { td .n { (percent(lower)) } }
            td .n {
                (percent(grade.guess))
                @if !grade.complete {
                    small { (percent(grade.interval[0])) " – " (percent(grade.interval[1])) }
                }
            }
            td .n { (percent(grade.certain)) }
            td .n { (count(grade.sought)) }
        } }
    };
    html! {
        div .scroll tabindex="0" { table {
            caption { (say("Patients who can be found", "可被找出的患者")) }
            thead { tr {
                th scope="col" { (say("The recipient knows", "接收方掌握的信息")) }
                th .n scope="col" { (say("By a best guess", "最佳猜测")) }
                @if conclusion.is_draft() {
                    th .n scope="col" { (say("With unconfirmed columns", "计入未确认的列")) }
                }
                th .n scope="col" { (say("With 90 % certainty", "有九成把握")) }
                th .n scope="col" { (say("Patients looked for", "查找人数")) }
            } }
            tbody { @for grade in &conclusion.grades { (row(grade)) } }
        } }
        p .note { (say(
            "The run looked for its own patients in the joined tables. A visit means its dates, \
             type, department, diagnoses, procedures and bill. The simulated recipient knows that \
             the patient is in the data and how each fact was released, which is more than a real \
             one knows. A range is the 95 % interval of a sample.",
            "本次运行在关联后的各表中查找了输入中的患者。一次就诊指其日期、类型、科室、诊断、\
             手术操作和费用。模拟的接收方知道患者在数据中，也知道每项信息发布后的形式，\
             这比真实的接收方掌握得更多。范围为抽样的 95% 置信区间。",
        )) }
    }
}

fn usefulness(figures: &[LinkedFigure], exact: bool) -> Html {
    let number = |figure: &LinkedFigure, value: Option<f64>| match (value, figure.analysis) {
        (None, _) => "–".to_owned(),
        (Some(value), Analysis::Cohorts | Analysis::Returns) => count(value as u64),
        (Some(value), _) => format!("{value:.1}"),
    };
    let unit = |figure: &LinkedFigure| match figure.analysis {
        Analysis::Cohorts => Some(say("patients of the ten most common", "最常见十种诊断的患者数")),
        Analysis::Survival => {
            Some(say("mean days from first to last date", "首末日期的平均间隔天数"))
        }
        Analysis::Trend => Some(say(
            "slope in standard errors; the most changed",
            "斜率与标准误之比，取变化最大者",
        )),
        _ => None,
    };
    html! { div .scroll tabindex="0" { table {
        caption { (say("Analyses across tables", "跨表分析")) }
        thead { tr {
            th scope="col" { (say("Analysis", "分析")) }
            @if exact {
                th .n scope="col" { (say("Input", "处理前")) }
                th .n scope="col" { (say("Release", "处理后")) }
            }
            th scope="col" { (say("Result", "结果")) }
        } }
        tbody { @for figure in figures { tr {
            th scope="row" {
                (text(analysis(figure.analysis)))
                @if let Some(unit) = unit(figure).filter(|_| exact) { small { (unit) } }
            }
            @if exact {
                td .n { (number(figure, figure.before)) }
                td .n { (number(figure, figure.after)) }
            }
            td {
                @if figure.changed { b { (say("changed", "已改变")) } }
                @else { (say("kept", "基本一致")) }
            }
        } } }
    } } }
}
