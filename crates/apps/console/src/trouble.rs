//! Errors that make a node's data stale. Every page shows them, because a list that is
//! merely old looks like one in which nothing has happened.

use maud::{Html, html};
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
    pub(crate) fn notice(self, look: &Look) -> Html {
        let said = match self {
            Trouble::Alone => look.say(
                "This node cannot reach enough members. Pages may be out of date, and anything you \
                 sign takes effect only once they reconnect.",
                "在线成员不足，页面内容可能不是最新的；已签署的操作将在连接恢复后生效。",
            ),
            Trouble::Behind => look.say(
                "This node is catching up, so the latest entries may be missing.",
                "本节点正在同步，最新记录可能尚未显示。",
            ),
            Trouble::Other => look.say(
                "This node has a fault, so pages may be out of date. Use another member's node \
                 for now.",
                "本节点出现故障，您看到的内容可能已过时。请暂时使用其他成员的页面。",
            ),
        };
        html! {
            p .notice.trouble role="status" {
                (said) " " a href="/node" { (look.say("Node status", "节点状态")) }
            }
        }
    }
}
