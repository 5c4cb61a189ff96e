//! The main menu. It shows each role the pages that it uses; the API decides what they may read.

use maud::{Html, html};
use medveil_words::Text;

use crate::visit::Look;

struct Entry {
    /// The link's target, followed by other sections that belong to it.
    paths: &'static [&'static str],
    label: Text,
    /// The roles that have it in the bar.
    bar: Roles,
    /// The roles that have it under "More".
    more: Roles,
}

type Roles = &'static [&'static str];

const fn entry(paths: &'static [&'static str], label: Text, bar: Roles, more: Roles) -> Entry {
    Entry { paths, label, bar, more }
}

const STAFF: Roles = &["steward", "researcher", "regulator", "operator", "reader"];
const DATA_USERS: Roles = &["steward", "researcher", "reader"];
const SUPERVISORS: Roles = &["steward", "regulator", "operator", "reader"];

/// A `guest` is not signed in. Neither is a `reader`, but the node shows them everything.
const MENU: &[Entry] = &[
    entry(&["/overview"], Text::new("Overview", "总览"), &["regulator"], SUPERVISORS),
    entry(&["/datasets"], Text::new("Datasets", "数据集"), DATA_USERS, STAFF),
    entry(&["/contracts", "/budgets"], Text::new("Contracts", "合同"), DATA_USERS, STAFF),
    entry(&["/requests/waiting"], Text::new("Approvals", "审批"), &["steward", "committee"], &[]),
    entry(&["/front-desk", "/patients"], Text::new("Front desk", "服务台"), &["steward"], &[]),
    entry(&["/care"], Text::new("Referrals", "转诊调阅"), &["steward"], &["steward"]),
    entry(&["/requests"], Text::new("Applications", "申请"), &["researcher"], STAFF),
    entry(
        &["/releases", "/accesses", "/recipients", "/deletions"],
        Text::new("Releases", "发布包"),
        DATA_USERS,
        STAFF,
    ),
    entry(&["/jobs"], Text::new("Queries", "统计查询"), &["researcher"], STAFF),
    entry(&["/alerts"], Text::new("Alerts", "预警"), &["regulator"], &["operator", "reader"]),
    entry(
        &["/trail", "/events"],
        Text::new("Audit log", "审计日志"),
        &["regulator", "reader"],
        SUPERVISORS,
    ),
    entry(&["/incidents", "/cases"], Text::new("Incidents", "安全事件"), &["regulator"], STAFF),
    entry(&["/node"], Text::new("Node status", "节点状态"), &["operator"], &["operator", "reader"]),
    entry(&["/proposals"], Text::new("Proposals", "议案"), &["regulator", "operator"], STAFF),
    entry(&["/members", "/accounts"], Text::new("Members", "成员"), &["operator"], STAFF),
    entry(&["/staff"], Text::new("Staff", "员工"), &["operator"], &["operator", "researcher"]),
    entry(
        &["/deliveries"],
        Text::new("Failed releases", "交付异常"),
        &[],
        &["operator", "steward"],
    ),
    entry(
        &["/sources"],
        Text::new("Data sources", "数据源"),
        &["operator"],
        &["steward", "reader"],
    ),
    entry(
        &["/surveillance"],
        Text::new("Surveillance", "症候群监测"),
        &[],
        &["researcher", "regulator"],
    ),
    entry(&["/challenges"], Text::new("Challenges", "质询"), &[], SUPERVISORS),
    entry(&["/settlements", "/tariffs"], Text::new("Settlements", "结算"), &[], STAFF),
    entry(&["/sandboxes"], Text::new("Sandboxes", "监管沙盒"), &[], SUPERVISORS),
    entry(&["/exports"], Text::new("Cross-border transfers", "数据出境"), &[], SUPERVISORS),
    entry(&["/custody"], Text::new("Encrypted storage", "加密存储"), &[], SUPERVISORS),
    entry(&["/ledger", "/blocks", "/transactions"], Text::new("Ledger", "账本"), &[], SUPERVISORS),
    entry(&["/wallet"], Text::new("My data", "我的数据"), &["patient", "guest", "reader"], &[]),
    entry(
        &["/wallet/explained"],
        Text::new("How it works", "使用说明"),
        &["patient", "guest"],
        &[],
    ),
];

/// The role that decides what the bar shows. Administrators have several.
pub(crate) fn main_role(look: &Look) -> &'static str {
    if look.viewer.account.is_none() {
        let is_reader = look.viewer.trusted && !is_within(&look.path, "/wallet");
        return if is_reader { "reader" } else { "guest" };
    }
    let roles = ["patient", "regulator", "operator", "steward", "researcher", "committee"];
    roles.into_iter().find(|role| look.viewer.has(role)).unwrap_or("guest")
}

pub(crate) fn is_staff(look: &Look) -> bool {
    !matches!(main_role(look), "patient" | "guest")
}

pub(crate) fn navigation(look: &Look) -> Html {
    let role = main_role(look);
    let has = |other: &&str| *other == role || look.viewer.has(other);
    let (bar, more): (Vec<_>, Vec<_>) = MENU
        .iter()
        .filter(|entry| entry.bar.iter().chain(entry.more).any(has))
        .partition(|entry| entry.bar.contains(&role));
    let sections = bar.iter().chain(&more).flat_map(|entry| entry.paths);
    let current = sections.filter(|path| is_within(&look.path, path)).max_by_key(|path| path.len());
    let link = |entry: &Entry| {
        let is_current = current.is_some_and(|path| entry.paths.contains(path));
        html! {
            a href=(entry.paths[0]) aria-current=[is_current.then_some("page")] {
                (look.text(&entry.label))
            }
        }
    };
    html! {
        nav aria-label=(look.say("Main", "主导航")) {
            @if is_staff(look) {
                a href="/" aria-current=[(look.path == "/").then_some("page")] {
                    (look.say("Home", "首页"))
                }
            }
            @for entry in &bar { (link(entry)) }
            @if !more.is_empty() {
                details .menu {
                    summary { (look.say("More", "更多")) }
                    div { @for entry in &more { (link(entry)) } }
                }
            }
        }
    }
}

fn is_within(path: &str, section: &str) -> bool {
    path.strip_prefix(section).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
