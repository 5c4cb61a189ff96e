//! Releases, their use, and what became of them.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use medveil_ledger::{
    DatasetId,
    state::{
        access::Access, dataset::Dataset, destruction::Destruction, release::Release,
        request::Request,
    },
};
use medveil_protocol::{Event, List, Record};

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
fn state(look: &Look, value: &Release, destruction: Option<&Record<Destruction>>) -> Markup {
    if value.failed.is_some() {
        return parts::mark(Tone::Bad, look.say("failed a check", "未通过质询"));
    }
    match destruction {
        Some(_) => parts::mark(Tone::Waiting, look.say("destroyed", "已销毁")),
        None => parts::mark(Tone::Good, look.say("in use", "可使用")),
    }
}

/// A share in millionths, as a percentage.
fn percent(ppm: u32) -> String {
    format!("{:.1} %", f64::from(ppm) / 10_000.0)
}

/// The request that a release answers, and its dataset, as far as the visitor may see them.
struct Origin {
    request: Option<Record<Request>>,
    dataset: Option<Record<Dataset>>,
}

impl Origin {
    async fn of(visit: &Visit, release: &Release) -> Result<Self, Fault> {
        let (request, dataset) = futures::try_join!(
            visit.allowed::<Record<Request>>(format!("requests/{}", release.request)),
            visit.allowed::<Record<Dataset>>(format!("datasets/{}", release.dataset)),
        )?;
        Ok(Self { request, dataset })
    }

    /// A link to the organisation that received the data.
    fn recipient(&self, names: &Names) -> Markup {
        names.link(self.request.as_ref().map(|request| request.value.organisation))
    }

    fn purposes(&self, look: &Look) -> String {
        self.request.as_ref().map_or("–".to_owned(), |it| purposes(look, &it.value))
    }

    /// A link to the dataset, with its name if that is known.
    fn dataset(&self, id: &DatasetId) -> Markup {
        html! {
            @match &self.dataset {
                Some(found) => a href={ "/datasets/" (id) } {
                    bdi { (found.value.label) }
                },
                None => (parts::link("dataset", id)),
            }
        }
    }
}

async fn releases(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let list = visit
        .get::<List<Record<Release>>>(format!("releases?limit=50{}", cursor.unwrap_or_default()))
        .await?;
    let order = |item: &Record<Release>| {
        visit.allowed::<Record<Destruction>>(format!("destructions/release/{}", part(&item.id)))
    };
    let orders = futures::future::try_join_all(list.items.iter().map(order));
    let origins = list.items.iter().map(|item| Origin::of(&visit, &item.value));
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
    let items = list.items.iter().zip(&orders).zip(&origins);
    let rows = items.map(|((item, order), origin)| {
        let (value, figures) = (&item.value, &item.value.figures);
        vec![
            parts::time(item.time_ms),
            html! {
                (origin.dataset(&value.dataset)) " " small {
                    (names.link(value.organisation))
                }
            },
            html! { (origin.recipient(&names)) " " small { (origin.purposes(look)) } },
            html! { (parts::number(figures.patients)) },
            html! { (parts::number(figures.records)) },
            html! { (percent(figures.risk_ppm)) },
            state(look, value, order.as_ref()),
            parts::link("release", &item.id),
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
        visit.get::<Record<Release>>(format!("releases/{}", part(&id))),
        visit.allowed::<Record<Destruction>>(format!("destructions/release/{}", part(&id))),
        visit.allowed::<List<Event>>(format!("events?limit=100&about=release/{}", part(&id))),
        Names::ask(&visit),
    )?;
    let origin = Origin::of(&visit, &found.value).await?;
    let look = &*visit;
    let (value, figures) = (&found.value, &found.value.figures);
    let title = look.say("Release", "数据发布");
    Ok(visit.page(title).body(html! {
        p .kicker { (names.link(value.organisation)) }
        h1 { (title) " " (parts::id(&id)) }
        p { (state(look, value, order.as_ref())) }
        (parts::figures([
            (
                look.say("Patients", "患者"), parts::number(figures.patients),
                html! {
                    (parts::number(figures.records)) " "
                    (parts::noun(look, figures.records, "record", "records", "条记录"))
                }
            ),
            (
                look.say("Highest risk", "最高风险"), percent(figures.risk_ppm),
                html! { (look.say("that somebody is found", "被重新识别的可能")) }
            ),
            (
                look.say("Utility", "效用"), percent(figures.utility_ppm),
                html! { (look.say("of the information is kept", "的信息得以保留")) }
            ),
        ]))
        (parts::facts([
            (look.say("Released to", "接收方").to_owned(), origin.recipient(&names)),
            (look.say("For what", "用途").to_owned(), html! { (origin.purposes(look)) }),
            (look.say("Dataset", "数据集").to_owned(), origin.dataset(&value.dataset)),
            (look.say("Request", "申请").to_owned(), parts::link("request", &value.request)),
            (look.say("Version", "版本").to_owned(), html! { (parts::number(found.version)) }),
            (look.say("Plan", "方案").to_owned(), parts::id(&figures.plan.to_string())),
            (
                look.say("Merkle root", "默克尔根").to_owned(),
                parts::id(&figures.root.to_string())
            ),
            (
                look.say("In custody", "托管对象").to_owned(),
                parts::optional_link("custody", figures.custody)
            ),
        ]))
        p .links {
            a href={ "/releases/" (part(&id)) "/challenge" } {
                (look.say("Challenge this release", "对此发布提出质询"))
            }
            (incidents::way(look, &format!("release/{id}")))
        }
        @if figures.custody.is_some() && order.is_none() {
            details .panel {
                summary { (look.say("Open the data", "打开数据")) }
                (way_to_open(look, std::slice::from_ref(&id)))
            }
        }
        @if let Some(challenge) = &value.failed {
            p {
                (look.say("The verdict: ", "质询结论："))
                (parts::link("challenge", challenge))
            }
        }
        @if let Some(order) = order {
            h2 { (look.say("Destruction", "销毁")) }
            p {
                (look.say("Ordered at block ", "下令区块："))
                (parts::number(order.value.ordered_at)) ". "
                (look.say("Attested by ", "已证明销毁的成员："))
                (names.links(order.value.attested.keys()))
            }
        }
        @if let Some(events) = events {
            h2 { (look.say("Who used it", "使用记录")) }
            (entries(look, &events.items, None))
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

async fn access(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let (found, names) = futures::try_join!(
        visit.get::<Record<Access>>(format!("accesses/{}", part(&id))),
        Names::ask(&visit)
    )?;
    let look = &*visit;
    let value = &found.value;
    let title = look.say("Use of a release", "数据使用");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        (parts::facts([
            (look.say("By", "使用机构").to_owned(), names.link(value.organisation)),
            (look.say("Account", "账户").to_owned(), parts::link("account", &value.account)),
            (look.say("Release", "发布").to_owned(), parts::link("release", &value.release)),
            (look.say("From", "开始").to_owned(), parts::time(found.time_ms)),
            (look.say("Until", "截止").to_owned(), parts::time(value.until_ms)),
        ]))
        p .links { (incidents::way(look, &format!("access/{id}"))) }
        (evidence(look, &format!("/api/v1/accesses/{}", part(&id))))
    }))
}
