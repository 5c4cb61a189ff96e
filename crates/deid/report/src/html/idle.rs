//! The section about rules of the plan that matched nothing.

use maud::{Html, html};

use super::{name, say};
use crate::Report;

/// The section. It is empty if every rule matched something.
pub(super) fn section(report: &Report) -> Html {
    html! {
        @if !report.idle_rules.is_empty() {
            section {
                p { (say(
                    "If you expected one of these rules to apply, check its spelling in the plan.",
                    "本次数据中没有这些规则所指的内容。如与预期不符，请检查方案中的拼写。",
                )) }
                details {
                    summary { (report.idle_rules.len()) " " (say("rules", "条规则")) }
                    ul { @for idle in &report.idle_rules {
                        li { (idle.rule) ": " (name(&idle.matched)) " → " (name(idle.action)) }
                    } }
                }
            }
        }
    }
}
