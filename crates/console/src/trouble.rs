//! Faults that keep a node from showing the present. Every page shows them, because a list that is
//! merely old looks like one in which nothing has happened.

use maud::{Markup, html};
use medveil_protocol::Notice;

use crate::visit::Look;

/// Why a node cannot be relied on, as far as visitors need to know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trouble {
    /// Too few members are heard, so nothing is decided.
    Alone,
    /// The others have gone further.
    Behind,
    /// Anything else, which its operator must mend.
    Other,
}

impl Trouble {
    /// The trouble in an answer of `/readyz`, if there is one.
    pub(crate) fn of(reasons: &[Notice]) -> Option<Self> {
        let has = |names: &[&str]| {
            reasons.iter().any(|line| names.iter().any(|name| line.reason == *name))
        };
        if has(&["node.behind", "node.index_behind"]) {
            Some(Trouble::Behind)
        } else if has(&["node.no_quorum", "node.stalled", "node.no_block", "node.starting"]) {
            Some(Trouble::Alone)
        } else {
            (!reasons.is_empty()).then_some(Trouble::Other)
        }
    }

    /// A notice that explains the consequences to the visitor.
    pub(crate) fn notice(self, look: &Look) -> Markup {
        let said = match self {
            Trouble::Alone => look.say(
                "This node hears too few of the other members. What you see may be old, and what \
                 you sign takes effect only when they are back.",
                "本节点能联系到的成员过少。您看到的内容可能已过时；\
                 您签署的操作须待其他成员恢复后才会生效。",
            ),
            Trouble::Behind => look.say(
                "This node is behind the others, and catches up. The newest entries are missing \
                 here.",
                "本节点落后于其他成员，正在追赶，此处尚缺最新记录。",
            ),
            Trouble::Other => look.say(
                "This node has a fault. What you see may be old. Use the pages of another member \
                 meanwhile.",
                "本节点出现故障，您看到的内容可能已过时。请暂时使用其他成员的页面。",
            ),
        };
        html! {
            p .notice.trouble role="status" {
                (said) " " a href="/node" { (look.say("State of the node", "节点状态")) }
            }
        }
    }
}
