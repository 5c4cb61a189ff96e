//! The section about pseudonyms of the consortium.

use maud::{Html, html};

use super::figure::count;
use super::say;
use crate::Report;

/// The section. It is empty if the plan links nobody.
pub(super) fn section(report: &Report) -> Html {
    let Some(patients) = report.linkage else { return html! {} };
    let rows = [
        ("By the identity number", "按身份证号", patients.by_id),
        ("By name and birth date", "按姓名与出生日期", patients.by_name),
        ("Not linkable across hospitals", "无法识别：与他院均不匹配", patients.unidentified),
    ];
    html! { section {
        p { (say(
            "A patient who is recognised in the same way has the same pseudonym in every \
             hospital of the study. Joined records reveal more than each release; the risk \
             figures here are those of this release alone.",
            "以同一方式识别的患者，在该研究的各家医院假名相同。关联后的记录比单次发布透露更多信息；\
             本报告的风险指标仅针对本次发布。",
        )) }
        table {
            caption { (say("Patients that the plan was applied to, and how they are recognised",
                "方案处理的患者及其识别方式")) }
            tbody { @for (en, zh, number) in rows {
                tr { th scope="row" { (say(en, zh)) } td .n { (count(number)) } }
            } }
        }
    } }
}
