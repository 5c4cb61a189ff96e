//! Releases, their use, and what became of them.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use serde_json::Value;

use super::{incidents, ledger::evidence, requests::purposes, trail::entries};
use crate::{
    Console,
    names::Names,
    parts::{self, Tone},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/releases", get(releases))
        .route("/releases/{id}", get(release))
        .route("/accesses/{id}", get(access))
}

/// Whether a release may be used.
fn state(look: &Look, value: &Value, destruction: Option<&Value>) -> Markup {
    if !value["failed"].is_null() {
        return parts::mark(Tone::Bad, look.say("failed a check", "未通过质询"));
    }
    match destruction {
        Some(_) => parts::mark(Tone::Waiting, look.say("destroyed", "已销毁")),
        None => parts::mark(Tone::Good, look.say("in use", "可使用")),
    }
}

/// A share in millionths, as a percentage.
fn percent(ppm: &Value) -> String {
    ppm.as_u64().map_or("–".to_owned(), |ppm| format!("{:.1} %", ppm as f64 / 10_000.0))
}

/// The request that a release answers, and its dataset, as far as the visitor may see them.
struct Origin {
    request: Option<Value>,
    dataset: Option<Value>,
}

impl Origin {
    async fn of(visit: &Visit, release: &Value) -> Result<Self, Fault> {
        let id = |field: &str| parts::text(&release[field]);
        let (request, dataset) = futures::try_join!(
            visit.allowed(format!("requests/{}", part(&id("request")))),
            visit.allowed(format!("datasets/{}", part(&id("dataset")))),
        )?;
        Ok(Self { request, dataset })
    }

    /// A link to the organisation that received the data.
    fn recipient(&self, names: &Names) -> Markup {
        names.link(self.request.as_ref().map_or(&Value::Null, |it| &it["value"]["organisation"]))
    }

    fn purposes(&self, look: &Look) -> String {
        self.request.as_ref().map_or("–".to_owned(), |it| purposes(look, &it["value"]))
    }

    /// A link to the dataset, with its name if that is known.
    fn dataset(&self, id: &Value) -> Markup {
        html! {
            @match &self.dataset {
                Some(found) => a href={ "/datasets/" (part(&parts::text(id))) } {
                    bdi { (parts::text(&found["value"]["label"])) }
                },
                None => (parts::link("dataset", id)),
            }
        }
    }
}

async fn releases(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let list = visit.get(format!("releases?limit=50{}", cursor.unwrap_or_default())).await?;
    let order = |item: &Value| {
        visit.allowed(format!("destructions/release/{}", part(&parts::text(&item["id"]))))
    };
    let orders = futures::future::try_join_all(parts::items(&list).iter().map(order));
    let origins = parts::items(&list).iter().map(|item| Origin::of(&visit, &item["value"]));
    let origins = futures::future::try_join_all(origins);
    let (orders, origins, names) = futures::try_join!(orders, origins, Names::ask(&visit))?;
    let look = &*visit;
    let columns = [
        (look.say("Posted", "登记时间"), false),
        (look.say("Data", "数据"), false),
        (look.say("For", "接收方"), false),
        (look.say("Patients", "患者"), true),
        (look.say("Records", "记录"), true),
        (look.say("Highest risk", "最高风险"), true),
        (look.say("State", "状态"), false),
        (look.say("Release", "发布"), false),
    ];
    let items = parts::items(&list).iter().zip(&orders).zip(&origins);
    let rows = items.map(|((item, order), origin)| {
        let (value, figures) = (&item["value"], &item["value"]["figures"]);
        vec![
            parts::time(&item["time_ms"]),
            html! {
                (origin.dataset(&value["dataset"])) " " small {
                    (names.link(&value["organisation"]))
                }
            },
            html! { (origin.recipient(&names)) " " small { (origin.purposes(look)) } },
            html! { (parts::count(&figures["patients"])) },
            html! { (parts::count(&figures["records"])) },
            html! { (percent(&figures["risk-ppm"])) },
            state(look, value, order.as_ref()),
            parts::link("release", &item["id"]),
        ]
    });
    let title = look.say("Releases", "数据发布");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "What hospitals have de-identified and handed over, with the risk that was \
                 measured.",
                "医院去标识化后交付的数据及测得的风险。"
            ))
        }
        (parts::table(look, title, &columns, rows))
        (parts::next(look, &list, &[]))
    }))
}

async fn release(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let (found, order, events, names) = futures::try_join!(
        visit.get(format!("releases/{}", part(&id))),
        visit.allowed(format!("destructions/release/{}", part(&id))),
        visit.allowed(format!("events?limit=100&about=release/{}", part(&id))),
        Names::ask(&visit),
    )?;
    let origin = Origin::of(&visit, &found["value"]).await?;
    let look = &*visit;
    let (value, figures) = (&found["value"], &found["value"]["figures"]);
    let title = look.say("Release", "数据发布");
    Ok(visit.page(title).body(html! {
        p .kicker { (names.link(&value["organisation"])) }
        h1 { (title) " " (parts::id(&id)) }
        p { (state(look, value, order.as_ref())) }
        (parts::figures([
            (
                look.say("Patients", "患者"), parts::count(&figures["patients"]),
                html! {
                    (parts::count(&figures["records"])) " "
                    (parts::noun(look, figures["records"].as_u64(), "record", "records", "条记录"))
                }
            ),
            (
                look.say("Highest risk", "最高风险"), percent(&figures["risk-ppm"]),
                html! { (look.say("that somebody is found", "被重新识别的可能")) }
            ),
            (
                look.say("Utility", "效用"), percent(&figures["utility-ppm"]),
                html! { (look.say("of the information is kept", "的信息得以保留")) }
            ),
        ]))
        (parts::facts([
            (look.say("Released to", "接收方").to_owned(), origin.recipient(&names)),
            (look.say("For what", "用途").to_owned(), html! { (origin.purposes(look)) }),
            (look.say("Dataset", "数据集").to_owned(), origin.dataset(&value["dataset"])),
            (look.say("Request", "申请").to_owned(), parts::link("request", &value["request"])),
            (look.say("Version", "版本").to_owned(), html! { (parts::count(&found["version"])) }),
            (look.say("Plan", "方案").to_owned(), parts::id(&parts::text(&figures["plan"]))),
            (
                look.say("Merkle root", "默克尔根").to_owned(),
                parts::id(&parts::text(&figures["root"]))
            ),
            (
                look.say("In custody", "托管对象").to_owned(),
                parts::link("custody", &figures["custody"])
            ),
        ]))
        p .links {
            a href={ "/releases/" (part(&id)) "/challenge" } {
                (look.say("Challenge this release", "对此发布提出质询"))
            }
            (incidents::way(look, &format!("release/{id}")))
        }
        @if figures["custody"].is_string() && order.is_none() {
            details .panel {
                summary { (look.say("Open the data", "打开数据")) }
                (way_to_open(look, std::slice::from_ref(&id)))
            }
        }
        @if value["failed"].is_string() {
            p {
                (look.say("The verdict: ", "质询结论："))
                (parts::link("challenge", &value["failed"]))
            }
        }
        @if let Some(order) = order {
            h2 { (look.say("Destruction", "销毁")) }
            p {
                (look.say("Ordered at block ", "下令区块："))
                (parts::count(&order["value"]["ordered_at"])) ". "
                (look.say("Attested by ", "已证明销毁的成员："))
                (names.links(&attested(&order["value"])))
            }
        }
        @if let Some(events) = events {
            h2 { (look.say("Who used it", "使用记录")) }
            (entries(look, parts::items(&events), None))
        }
        (evidence(look, &format!("/api/v1/releases/{}", part(&id))))
    }))
}

/// How a recipient opens releases: on a machine of their own, which alone sees the keys.
pub(super) fn way_to_open(look: &Look, releases: &[String]) -> Markup {
    html! {
        p { (look.say(
            "The data are decrypted on your own machine, so that no node sees them. Start this \
             program there, choose \"Open a release\", and give it the address of the release's \
             page:",
            "数据在您自己的机器上解密，任何节点都看不到。请在本机启动以下程序，选择“打开发布数据”，\
             并填入该发布页面的网址："
        )) }
        pre .said { "medveil desk --open" }
        p { (look.say("Or without pages:", "或直接使用命令：")) }
        pre .said {
            @for (at, release) in releases.iter().enumerate() {
                "medveil release fetch " (release) " --out release"
                @if releases.len() > 1 { "-" (at + 1) }
                " --account researcher.key\n"
            }
        }
    }
}

/// The members that have attested a destruction.
fn attested(order: &Value) -> Vec<Value> {
    let members = order["attested"].as_object().into_iter().flatten();
    members.map(|(member, _)| Value::String(member.clone())).collect()
}

async fn access(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let (found, names) =
        futures::try_join!(visit.get(format!("accesses/{}", part(&id))), Names::ask(&visit))?;
    let look = &*visit;
    let value = &found["value"];
    let title = look.say("Use of a release", "数据使用");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        (parts::facts([
            (look.say("By", "使用机构").to_owned(), names.link(&value["organisation"])),
            (look.say("Account", "账户").to_owned(), parts::link("account", &value["account"])),
            (look.say("Release", "发布").to_owned(), parts::link("release", &value["release"])),
            (look.say("From", "开始").to_owned(), parts::time(&found["time_ms"])),
            (look.say("Until", "截止").to_owned(), parts::time(&value["until_ms"])),
        ]))
        p .links { (incidents::way(look, &format!("access/{id}"))) }
        (evidence(look, &format!("/api/v1/accesses/{}", part(&id))))
    }))
}
