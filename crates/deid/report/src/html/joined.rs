//! The section about patients over several tables and releases.

use maud::{Html, html};
use medveil_deid_core::assess::{Earlier, Joined};

use super::figure::{count, loss};
use super::{name, say};
use crate::Report;

/// The section. It is empty if nothing was joined.
pub(super) fn section(report: &Report) -> Html {
    html! {
        @if !report.linked.is_empty() || report.earlier.is_some() {
            section {
                p { (say(
                    "A recipient can join tables and releases that share patients. A joined class \
                     is a group of patients who still look alike after that, given what the plan \
                     assumes the recipient knows.",
                    "接收方可以关联含有相同患者的多张表或多个发布包。\
                     关联后，凭方案假定的背景知识仍无法区分的一组患者称为联合等价类。",
                )) }
                @for joined in &report.linked {
                    h3 { (name(&joined.parts.join(" + "))) }
                    (figures(joined))
                }
                @if let Some(earlier) = &report.earlier { (releases(earlier)) }
            }
        }
    }
}

fn figures(joined: &Joined) -> Html {
    html! { table {
        caption { (say("After joining", "关联后的指标")) }
        tbody {
            tr { th scope="row" { (say("Patients", "患者数")) } td .n { (count(joined.patients)) } }
            tr { th scope="row" { (say("Joined classes", "联合等价类数")) } td
                .n { (count(joined.classes)) } }
            tr { th scope="row" { (say("Smallest joined class", "最小联合等价类")) } td
                .n { (count(joined.min_class)) } }
            @if let Some(required) = joined.required {
                tr {
                    th scope="row" { (say("Patients in classes of fewer than",
                        "所在等价类小于该值的患者：")) " " (count(required)) }
                    td .n { (count(joined.below)) }
                }
            }
        }
    } }
}

fn releases(earlier: &Earlier) -> Html {
    html! {
        h3 { (say("Together with earlier releases", "与历次发布联合")) }
        (figures(&earlier.joined))
        div .scroll tabindex="0" { table {
            caption { (say("Earlier releases to the same recipient", "此前向同一接收方的发布")) }
            thead { tr {
                th scope="col" { (say("Output root", "输出根")) }
                th scope="col" { (say("Study", "研究")) }
                th .n scope="col" { (say("Patients", "患者数")) }
                th .n scope="col" { (say("Of them in this release", "其中在本次发布中")) }
                th .n scope="col" { "ε" }
            } }
            tbody { @for release in &earlier.releases { tr {
                th scope="row" { span .hash.v translate="no" {
                    (hex::encode(release.output_root)) } }
                td { (name(&release.study)) }
                td .n { (count(release.patients)) }
                td .n { (count(release.tied)) }
                td .n { (loss(release.epsilon)) }
            } } }
        } }
        p .note {
            (say("Epsilon of all releases and this one, added up: ", "本次与历次发布的 ε 累计："))
                (loss(earlier.epsilon))
            @if earlier.delta > 0.0 { ", δ = " (loss(earlier.delta)) }
        }
    }
}
