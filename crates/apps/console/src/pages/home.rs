//! The home page: a signed-in person's pending work, or an introduction for everyone else.

use axum::{Router, response::Response, routing::get};
use futures::future::{BoxFuture, join_all};
use maud::{Html, html};
use medveil_ledger::OrganisationId;
use medveil_words::Text;

use super::trail::{entries, newest};
use crate::{
    Console, menu, parts, signing,
    todo::{self, Todo},
    visit::{Fault, Look, Visit, part},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/", get(home))
}

/// A heading, and the request for its items.
type Section<'a> = (&'static str, BoxFuture<'a, Result<Vec<Todo>, Fault>>);

/// The sections for the visitor's roles that follow the duties, the most urgent first.
fn sections<'a>(visit: &'a Visit) -> Vec<Section<'a>> {
    let mut sections = Vec::new();
    let mut add = |roles: &[&str], en, zh, todos: BoxFuture<'a, Result<Vec<Todo>, Fault>>| {
        if roles.iter().any(|role| visit.viewer.has(role)) {
            sections.push((visit.say(en, zh), todos));
        }
    };
    // Oversight and operations.
    let watch = &["regulator", "operator"];
    add(watch, "Alerts", "预警", Box::pin(super::alerts::todos(visit)));
    add(watch, "Recent incidents", "近期安全事件", Box::pin(super::incidents::todos(visit)));
    add(&["operator"], "Your node", "节点运维", Box::pin(super::status::todos(visit)));

    // Research.
    add(
        &["researcher", "steward"],
        "My applications",
        "我的申请",
        Box::pin(super::progress::todos(visit)),
    );
    sections
}

async fn home(visit: Visit) -> Result<Response, Fault> {
    let session = visit.session().await?;
    match session.and_then(|session| session.account.zip(session.organisation)) {
        Some((handle, _)) if visit.viewer.has("patient") => {
            Ok(signing::leave(&visit, &format!("/wallet/{handle}")))
        }
        Some((_, organisation)) => Ok(dashboard(&visit, organisation).await),
        None => welcome(&visit).await,
    }
}

async fn dashboard(visit: &Visit, organisation: OrganisationId) -> Response {
    let (headings, requests): (Vec<_>, Vec<_>) = sections(visit).into_iter().unzip();
    let has_overview = visit.viewer.has("regulator") || visit.viewer.has("steward");
    let overview = async {
        if has_overview {
            Box::pin(super::overview::summary(visit)).await
        } else {
            html! {}
        }
    };
    let (duties, results, overview) =
        futures::join!(Box::pin(super::duties::todos(visit)), join_all(requests), overview);
    let duties = section(visit, visit.say("Your duties", "我的待办"), duties, todo::unfolded);
    let results = headings.into_iter().zip(results);
    let sections: Vec<Html> = results
        .filter_map(|(heading, todos)| section(visit, heading, todos, todo::section))
        .collect();
    let (role, title) = (menu::main_role(visit), visit.say("Your work", "我的工作台"));
    visit.page(title).body(html! {
        p .kicker {
            (parts::name("organisation", &organisation)) " · " (words::session_role(visit, role))
        }
        h1 { (title) }
        @if let Some(duties) = &duties { (duties) }
        // Watching the flows is a regulator's work. A hospital's staff have other tasks first.
        @if role == "regulator" { (overview) }
        @if duties.is_none() && sections.is_empty() && role != "regulator" {
            p .empty { (visit.say("Nothing needs your attention.", "暂无待办事项。")) }
        }
        @for section in &sections { (section) }
        h2 { (visit.say("Common tasks", "常用操作")) }
        ul .ways {
            @for task in TASKS.iter().filter(|task| task.role == role) {
                li { a href=(task.path) { (task.label(visit)) } }
            }
        }
        @if role != "regulator" { (overview) }
    })
}

/// A section that fails says so: an empty page would claim that nothing is waiting.
fn section(
    look: &Look,
    heading: &str,
    todos: Result<Vec<Todo>, Fault>,
    render: fn(&Look, &str, &[Todo]) -> Html,
) -> Option<Html> {
    match todos {
        Ok(todos) => (!todos.is_empty()).then(|| render(look, heading, &todos)),
        Err(fault) if matches!(fault.problem.status, 403 | 404) => None,
        Err(_) => Some(html! {
            p .notice {
                (heading)
                (look.say(": could not be loaded. Reload the page.", "加载失败，请刷新页面。"))
            }
        }),
    }
}

async fn welcome(visit: &Visit) -> Result<Response, Fault> {
    let status = visit.status().await?;
    let events = if visit.viewer.trusted { Some(newest(visit, 8).await?) } else { None };
    let title = visit.say("Share medical data safely", "安全共享医疗数据");
    let target = |task: &Task| {
        if visit.viewer.trusted || task.path == "/wallet" {
            task.path.to_owned()
        } else {
            format!("/sign-in?next={}", part(task.path))
        }
    };
    Ok(visit.page(title).script("live.js").body(html! {
        p .kicker {
            (status.chain)
            @if let Some(id) = &status.organisation { " · " (parts::name("organisation", id)) }
        }
        h1 { (title) }
        p .lead { (visit.say(
            "Hospitals keep their records and share only de-identified data. Every contract, \
             approval and access is recorded on a ledger that no single member can alter.",
            "原始病历留在医院，对外只提供去标识化数据。合同、审批和访问全程上链存证，\
             任何一方都无法单独篡改。"
        )) }
        ul .ways {
            @for task in TASKS.iter().filter(|task| task.role == "guest") {
                li { a href=(target(task)) { (task.label(visit)) } }
            }
        }
        @if let Some(events) = events {
            h2 { (visit.say("Recent activity", "最新动态")) }
            (entries(visit, &events, Some("")))
            p { a href="/trail" { (visit.say("Open the audit log", "查看审计日志")) } }
        }
    }))
}

/// A shortcut on a role's home page, with its texts in English and Chinese.
struct Task {
    role: &'static str,
    path: &'static str,
    name: Text,
    about: Text,
}

impl Task {
    fn label(&self, look: &Look) -> Html {
        html! {
            strong { (look.text(&self.name)) }
            span { (look.text(&self.about)) }
        }
    }
}

const TASKS: &[Task] = &[
    Task {
        role: "guest",
        path: "/wallet",
        name: Text::new("Patients", "我是患者"),
        about: Text::new(
            "See who uses your data, and manage consent.",
            "查看数据使用记录，管理授权。",
        ),
    },
    Task {
        role: "guest",
        path: "/datasets",
        name: Text::new("Researchers", "我是研究者"),
        about: Text::new("Find data and apply for access.", "查找数据，提交申请。"),
    },
    Task {
        role: "guest",
        path: "/contracts",
        name: Text::new("Data stewards", "我是数据管理员"),
        about: Text::new("Manage contracts and review applications.", "管理合同，审批申请。"),
    },
    Task {
        role: "guest",
        path: "/trail",
        name: Text::new("Regulators", "我是监管人员"),
        about: Text::new("Review alerts and the audit log.", "处理预警，查阅审计日志。"),
    },
    Task {
        role: "guest",
        path: "/node",
        name: Text::new("Operators", "我是运维人员"),
        about: Text::new("Monitor the node and manage members.", "监控节点，管理成员。"),
    },
    Task {
        role: "researcher",
        path: "/datasets",
        name: Text::new("Find data", "查找数据"),
        about: Text::new("Search by disease, test or code.", "按疾病、检验项目或编码检索。"),
    },
    Task {
        role: "researcher",
        path: "/jobs",
        name: Text::new("Get statistics", "获取统计结果"),
        about: Text::new("Analyse data without receiving records.", "无需获取病历即可完成分析。"),
    },
    Task {
        role: "researcher",
        path: "/releases",
        name: Text::new("Get your data", "获取数据"),
        about: Text::new("Download and cite approved releases.", "下载并引用已获批的发布包。"),
    },
    Task {
        role: "steward",
        path: "/contracts/new",
        name: Text::new("Offer data", "对外提供数据"),
        about: Text::new("Create a contract from a template.", "选择模板，订立合同。"),
    },
    Task {
        role: "steward",
        path: "/releases",
        name: Text::new("Track shared data", "查看数据去向"),
        about: Text::new("See who received what, and at what risk.", "了解接收方和重标识风险。"),
    },
    Task {
        role: "steward",
        path: "/front-desk",
        name: Text::new("Help a patient", "接待患者"),
        about: Text::new("Record a consent form or an objection.", "登记纸质同意书或拒绝声明。"),
    },
    Task {
        role: "steward",
        path: "/sources",
        name: Text::new("Check data sources", "检查数据源"),
        about: Text::new("See whether the node can read them.", "确认节点能正常读取。"),
    },
    Task {
        role: "regulator",
        path: "/datasets",
        name: Text::new("Trace a dataset", "追溯数据流向"),
        about: Text::new("Follow it to every recipient.", "从数据集追溯到每个接收方。"),
    },
    Task {
        role: "regulator",
        path: "/trail",
        name: Text::new("Search the audit log", "检索审计日志"),
        about: Text::new("Filter and export events.", "筛选并导出操作记录。"),
    },
    Task {
        role: "regulator",
        path: "/incidents",
        name: Text::new("Handle an incident", "处置安全事件"),
        about: Text::new("Respond to a leak or a stolen key.", "应对数据泄露或密钥失窃。"),
    },
    Task {
        role: "operator",
        path: "/node",
        name: Text::new("Check the node", "检查节点"),
        about: Text::new("Health, peers and backups.", "运行状况、网络连接和备份。"),
    },
    Task {
        role: "operator",
        path: "/members",
        name: Text::new("Manage members", "管理成员"),
        about: Text::new("Review the consortium, or add to it.", "查看或接纳成员机构。"),
    },
    Task {
        role: "operator",
        path: "/proposals",
        name: Text::new("Review proposals", "审议议案"),
        about: Text::new("Decide on changes to the consortium.", "对联盟的变更事项进行表决。"),
    },
];
