//! The subjects on which a node watches itself: what is wrong or will be, and what to do about it.

use maud::{Html, html};
use medveil_ledger::Text;
use medveil_protocol::Notice;

use crate::{
    parts::{self, Tone},
    visit::Look,
};

/// The node's report on its own health.
pub(super) struct Health {
    pub(super) is_ready: bool,
    /// Why it cannot be relied on, and what needs care soon. The latter is known only while the
    /// node is ready.
    said: Vec<Notice>,
}

impl Health {
    pub(super) fn new((is_ready, said): (bool, Vec<Notice>)) -> Self {
        Self { is_ready, said }
    }

    pub(super) fn faults(&self) -> usize {
        self.said.len()
    }
}

/// A subject that the node watches.
struct Subject {
    name: Text,
    /// The faults that the node can report about it, with the advice for each.
    faults: &'static [(&'static str, Text)],
    /// The text to show if the node reports no fault.
    fine: Text,
    /// The figures of `/metrics` about it. A script adds them.
    figures: &'static [&'static str],
}

const SUBJECTS: [Subject; 9] = [
    Subject {
        name: Text { en: "Blockchain", zh: "区块同步" },
        faults: &[
            (
                "node.halted",
                Text {
                    en: "Check the node's log. The usual cause is a full disk.",
                    zh: "请查看节点日志，最常见的原因是磁盘已满。",
                },
            ),
            (
                "node.index_halted",
                Text {
                    en: "Check the node's log. The usual cause is a full disk.",
                    zh: "请查看节点日志，最常见的原因是磁盘已满。",
                },
            ),
            (
                "node.no_block",
                Text {
                    en: "Wait a moment. If this persists, too few members are online.",
                    zh: "请稍候；若持续如此，说明在线成员不足。",
                },
            ),
            (
                "node.starting",
                Text {
                    en: "Wait a moment. If this persists, too few members are online.",
                    zh: "请稍候；若持续如此，说明在线成员不足。",
                },
            ),
            ("node.behind", Text { en: "Wait for it to catch up.", zh: "正在同步，请稍候。" }),
            (
                "node.index_behind",
                Text { en: "Wait for it to catch up.", zh: "正在同步，请稍候。" },
            ),
            (
                "node.no_quorum",
                Text {
                    en: "Check the network and firewall, and contact the offline members.",
                    zh: "请检查网络和防火墙，并联系离线的成员。",
                },
            ),
            (
                "node.stalled",
                Text {
                    en: "Reduce the load on the validators. Blocks then resume by themselves.",
                    zh: "请降低验证者的负载，出块会自动恢复。",
                },
            ),
        ],
        fine: Text { en: "In sync.", zh: "已同步。" },
        figures: &[],
    },
    Subject {
        name: Text { en: "Clock", zh: "时钟" },
        faults: &[
            (
                "node.clock",
                Text {
                    en: "Set the clock of this machine (NTP).", zh: "请校准本机时钟（NTP）。"
                },
            ),
            (
                "node.clocks",
                Text {
                    en: "Compare the clocks with the other members by telephone.",
                    zh: "请与其他成员电话核对时钟。",
                },
            ),
        ],
        fine: Text {
            en: "In step with the other members.", zh: "与其他成员的时钟一致。"
        },
        figures: &[],
    },
    Subject {
        name: Text { en: "Consensus", zh: "共识投票" },
        faults: &[(
            "node.votes_missing",
            Text {
                en: "Nothing to do: the node votes again in the next epoch.",
                zh: "无需处理：节点将于下一纪元恢复投票。",
            },
        )],
        fine: Text { en: "No votes are missing.", zh: "投票记录完整。" },
        figures: &[],
    },
    Subject {
        name: Text { en: "Other members", zh: "其他成员" },
        faults: &[("members.away", Text { en: "Contact these members.", zh: "请联系所列成员。" })],
        fine: Text {
            en: "None has been offline for ten minutes.", zh: "没有成员失联超过十分钟。"
        },
        figures: &[],
    },
    Subject {
        name: Text { en: "Disk", zh: "磁盘" },
        faults: &[
            (
                "disk.fills_up",
                Text {
                    en: "Free up space, or mount a larger disk.",
                    zh: "请清理空间或更换更大的磁盘。",
                },
            ),
            (
                "disk.short",
                Text {
                    en: "Free up space now, or mount a larger disk.",
                    zh: "请立即清理空间或更换更大的磁盘。",
                },
            ),
        ],
        fine: Text {
            en: "Enough space for at least 14 days.", zh: "剩余空间至少可用 14 天。"
        },
        figures: &["disk_free_bytes"],
    },
    Subject {
        name: Text { en: "Open files", zh: "文件句柄" },
        faults: &[(
            "node.open_files",
            Text {
                en: "Raise LimitNOFILE (ulimit -n), and restart the node.",
                zh: "请提高 LimitNOFILE（ulimit -n）并重启节点。",
            },
        )],
        fine: Text { en: "Below 80% of the limit.", zh: "低于上限的 80%。" },
        figures: &["open_files", "open_files_limit"],
    },
    Subject {
        name: Text { en: "HTTPS certificate", zh: "HTTPS 证书" },
        faults: &[(
            "tls.certificate_ends",
            Text {
                en: "Replace the files that [tls] in node.toml names. No restart is needed.",
                zh: "请更换 node.toml 中 [tls] 指定的文件，无需重启。",
            },
        )],
        fine: Text { en: "None expires within 30 days.", zh: "30 天内没有证书到期。" },
        figures: &["certificate_ends_seconds"],
    },
    Subject {
        name: Text { en: "Key certificates", zh: "密钥证书" },
        faults: &[(
            "certificate.ends",
            Text {
                en: "Register a renewed certificate for the key.",
                zh: "请为该账户密钥登记新证书。",
            },
        )],
        fine: Text { en: "None expires within 30 days.", zh: "30 天内没有证书到期。" },
        figures: &["account_certificate_ends_seconds"],
    },
    Subject {
        name: Text { en: "Services and sources", zh: "服务与数据源" },
        faults: &[
            (
                "node.service_ended",
                Text {
                    en: "Keep the log, and restart the node.", zh: "请保存日志并重启节点。"
                },
            ),
            ("custodian.releases", Text { en: "Tell the data steward.", zh: "请通知数据管理员。" }),
            ("custodian.sources", Text { en: "Tell the data steward.", zh: "请通知数据管理员。" }),
        ],
        fine: Text { en: "No errors.", zh: "均无故障。" },
        figures: &[],
    },
];

/// Every subject in a table: how it is, and what to do.
pub(super) fn table(look: &Look, health: &Health) -> Html {
    let columns = [
        (look.say("Check", "检查项"), false),
        (look.say("Status", "状态"), false),
        (look.say("Details", "说明"), false),
        (look.say("What to do", "处理办法"), false),
    ];
    let known = SUBJECTS.iter().map(|subject| row(look, health, subject));
    // A newer node may say something that these pages do not know.
    let is_known = |line: &Notice| {
        SUBJECTS.iter().flat_map(|it| it.faults).any(|(name, _)| line.reason == *name)
    };
    let others = health.said.iter().filter(|line| !is_known(line)).map(|line| {
        vec![
            html! { (look.say("Other", "其他")) },
            state(look, health, true),
            says(look, line),
            html! {},
        ]
    });
    // Without a fault there is nothing to do.
    let columns = if health.faults() == 0 { &columns[..3] } else { &columns[..] };
    parts::table(look, look.say("Health checks", "健康检查"), columns, known.chain(others))
}

fn row(look: &Look, health: &Health, subject: &Subject) -> Vec<Html> {
    let found: Vec<(&Notice, &Text)> = subject
        .faults
        .iter()
        .filter_map(|(name, advice)| {
            health.said.iter().find(|line| line.reason == *name).map(|line| (line, advice))
        })
        .collect();
    // Warnings are not told while the node is not ready.
    let is_unknown = !health.is_ready && found.is_empty();
    vec![
        html! { (look.text(&subject.name)) },
        match is_unknown {
            true => parts::mark(Tone::Plain, look.say("unknown", "未知")),
            false => state(look, health, !found.is_empty()),
        },
        html! {
            @for (line, _) in &found { div { (says(look, line)) } }
            @if found.is_empty() && !is_unknown { (look.text(&subject.fine)) }
            @for figure in subject.figures {
                small data-figure=(figure) data-text=(figure_text(look, figure)) {}
            }
        },
        html! { @for (_, advice) in &found { div { (look.text(*advice)) } } },
    ]
}

fn state(look: &Look, health: &Health, has_fault: bool) -> Html {
    match (has_fault, health.is_ready) {
        (false, _) => parts::mark(Tone::Good, look.say("OK", "正常")),
        (true, true) => parts::mark(Tone::Waiting, look.say("needs attention", "需尽快处理")),
        (true, false) => parts::mark(Tone::Bad, look.say("error", "异常")),
    }
}

/// The text of one line of the node's report, in the language of the page.
fn says(look: &Look, line: &Notice) -> Html {
    let (text, page) = describe(look, line);
    html! { @if let Some(page) = page { a href=(page) { (text) } } @else { (text) } }
}

/// The text of a warning, and the page with its details.
pub(super) fn describe<'a>(look: &Look, line: &'a Notice) -> (&'a str, Option<&'static str>) {
    match line.reason.as_str() {
        "custodian.releases" => (
            look.say("Some releases failed or are delayed", "有发布包生成失败或受阻"),
            Some("/deliveries"),
        ),
        code => (
            look.say(&line.detail, &line.detail_zh),
            (code == "custodian.sources").then_some("/sources"),
        ),
    }
}

/// The words around a figure, whose place is `{}`.
fn figure_text<'a>(look: &'a Look, figure: &str) -> &'a str {
    match figure {
        "disk_free_bytes" => look.say("{} free", "剩余 {}"),
        "open_files" => look.say("{} open", "已打开 {} 个"),
        "open_files_limit" => look.say("limit {}", "上限 {} 个"),
        _ => look.say("earliest expiry {}", "最早于 {} 到期"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::visit::tests::look;

    #[test]
    fn a_warning_comes_with_its_advice() {
        let warning =
            json!({ "reason": "disk.short", "detail": "only 3 MB", "detail_zh": "仅剩 3 MB" });
        let health = Health::new((true, vec![serde_json::from_value(warning).unwrap()]));
        let page = table(&look(), &health).into_string();
        assert!(page.contains("only 3 MB") && page.contains("Free up space now"), "{page}");
        assert_eq!(page.matches("needs attention").count(), 1);
    }

    #[test]
    fn what_is_not_known_is_not_called_good() {
        let reason = json!({ "reason": "node.clock", "detail": "slow", "detail_zh": "慢" });
        let health = Health::new((false, vec![serde_json::from_value(reason).unwrap()]));
        let page = table(&look(), &health).into_string();
        assert!(!page.contains("mark good") && page.contains("unknown"), "{page}");
    }
}
