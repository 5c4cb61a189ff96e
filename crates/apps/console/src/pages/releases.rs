//! Releases, and the accesses to them.

use axum::Router;
use axum::extract::Path;
use axum::response::Response;
use axum::routing::get;
use futures::{StreamExt as _, stream};
use maud::{Html, html};
use medveil_deid_core::plan::Knowledge;
use medveil_ledger::ObjectRef;
use medveil_ledger::state::access::Access;
use medveil_ledger::state::release::{Figures, Release};
use medveil_ledger::state::request::Request;
use medveil_protocol::{Event, List, ListedRelease, Record};
use medveil_report::knowledge;
use medveil_words::{Text, words};
use tokio::time::Instant;

use super::citation::Citation;
use super::ledger::evidence;
use super::requests::{acting_account, purposes};
use super::statement::{self, Handover};
use super::trail::entries;
use super::{catalogue, deletions, downloads, freezes, projects, views};
use crate::actor::Actor;
use crate::names::Names;
use crate::parts;
use crate::signing::unreadable;
use crate::visit::{Fault, Look, Visit, part};
use crate::{Console, titles};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/releases", get(releases))
        .route("/releases/{id}", get(release))
        .route("/accesses/{id}", get(access))
}

/// For whom a release was made, as far as the visitor may read it.
struct Context {
    request: Option<Request>,
    /// The member that gets the release in place of its applicant.
    host: Option<medveil_ledger::OrganisationId>,
}

impl Context {
    async fn of(visit: &Visit, release: &Release) -> Result<Self, Fault> {
        let path = format!("requests/{}", release.request);
        let request = visit.allowed::<Record<Request>>(path).await?.map(|found| found.value);
        let hosting = match &request {
            Some(request) => super::hosting::find(visit, request.ask.contract).await?,
            None => None,
        };
        Ok(Self { host: hosting.map(|hosting| hosting.host), request })
    }

    fn recipient(&self, look: &Look, names: &Names) -> Html {
        html! {
            (names.link(self.host.or(self.request.as_ref().map(|request| request.organisation))))
            @if let Some(request) = &self.request { div .note { (purposes(look, request)) } }
        }
    }
}

pub(super) fn percent(ppm: u32) -> String {
    format!("{:.1} %", f64::from(ppm) / 10_000.0)
}

async fn releases(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let path = format!("releases?limit=50{}", cursor.unwrap_or_default());
    let list = visit.get::<List<ListedRelease>>(path).await?;
    let contexts = list.items.iter().map(|item| Context::of(&visit, &item.value));
    let contexts = futures::future::try_join_all(contexts);
    let (contexts, names) = futures::try_join!(contexts, Names::ask(&visit))?;
    let deadline = Instant::now() + statement::TIMEOUT;
    let statements = list.items.iter().map(|item| statement::fetch(&visit, &item.id, deadline));
    let statements: Vec<_> = stream::iter(Vec::from_iter(statements)).buffered(8).collect().await;
    let look = &*visit;
    let columns = [
        (look.say("Release", "发布包"), false),
        (look.say("Recipient", "接收方"), false),
        (look.say("Patients", "患者数"), true),
        (look.say("Records", "记录数"), true),
        (look.say("Found by knowing", "凭所知信息可找出"), false),
        (look.say("Date", "交付日期"), false),
        (look.say("Status", "状态"), false),
    ];
    let rows =
        list.items.iter().zip(&contexts).zip(&statements).map(|((item, context), stated)| {
            let figures = &item.value.figures;
            vec![
                parts::link("release", &item.id),
                context.recipient(look, &names),
                html! { (parts::number(figures.patients)) },
                html! { (parts::number(figures.records)) },
                match stated {
                    Some(stated) => statement::risks(look, &stated.conclusion),
                    None => html! { (look.say("see the release", "见发布包详情")) },
                },
                parts::day(item.time_ms),
                views::mark(look, item.extra.stage),
            ]
        });
    let title = look.say("Releases", "发布包");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "De-identified data that hospitals have delivered for approved applications.",
            "医院根据获批的申请交付的去标识化数据。"
        )) }
        (super::recipients::link(look))
        (deletions::link(look))
        (parts::table(look, title, &columns, rows))
        (parts::next(look, &list, &[]))
    }))
}

async fn release(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let (found, events, names) = futures::try_join!(
        visit.get::<Record<Release>>(format!("releases/{}", part(&id))),
        visit.allowed::<List<Event>>(format!("events?limit=100&about=release/{}", part(&id))),
        Names::ask(&visit),
    )?;
    let (look, id, value) = (&*visit, &found.id, &found.value);
    let release = id.parse().map_err(|_| unreadable(&visit))?;
    let object = ObjectRef::release(release);
    let (context, oversight, citation) = futures::try_join!(
        Context::of(&visit, value),
        freezes::actions(&visit, object),
        citation(&visit, &names, &found),
    )?;
    let (actor, request) = (Actor::find(&visit, "").await?, context.request.as_ref());
    let account = request.and_then(|request| acting_account(look, request, actor.as_ref()));
    let view = views::with_duties(&visit, object, account).await?;
    let stated = statement::fetch(&visit, id, Instant::now() + statement::TIMEOUT).await;
    let knows = match &stated {
        Some(stated) => knowledge(stated.conclusion.knows),
        None => assumed_knowledge(&visit, &context, &value.figures).await,
    };
    let handover = context
        .request
        .as_ref()
        .map(|request| Handover::for_request(look, &names, request, context.host));
    let attested = super::destructions::attestations(&visit, object).await?;
    let changes = projects::changes(&visit, id, knows).await?;
    let fact = |en, zh, value: Html| (look.say(en, zh).to_owned(), value);
    let title = look.say("Release", "发布包");
    Ok(visit.page(title).script("research.js").body(html! {
        p .kicker { (title) }
        h1 { (parts::name("release", id)) }
        p { (views::mark(look, view.stage)) }
        (views::obstacle(look, &names, &view))
        (views::duties(look, &view.duties))
        @if let Some(request) = request.filter(|_| value.figures.custody.is_some()) {
            p { (downloads::offer(look, &names, (release, &view), request)) }
        }
        (oversight)
        @match &stated {
            Some(stated) => (statement::section(look, stated, handover.as_ref())),
            None => p .notice { (look.say(
                "The release's report is not available here. Someone who knows more than the \
                 figure below assumes may find every patient.",
                "此处无法读取该发布包的报告。掌握的信息多于下列数字所假定的人，可能找出全部患者。"
            )) },
        }
        (figures(look, &value.figures, knows))
        (parts::facts([
            fact("Owner", "提供方", names.link(value.organisation)),
            fact("Recipient", "接收方", context.recipient(look, &names)),
            fact("Dataset", "数据集", parts::link("dataset", &value.dataset)),
            fact("Application", "申请", parts::link("request", &value.request)),
        ]))
        (changes)
        (deletions::section(look, id, &view, context.host.is_some()))
        @if let Some(challenge) = &value.failed {
            p { (look.say("Audit result: ", "审计结论：")) (parts::link("challenge", challenge)) }
        }
        @if !attested.is_empty() {
            h2 { (look.say("Destruction", "销毁")) }
            ul {
                @for one in &attested {
                    li {
                        (names.link(one.organisation)) (look.say(": ", "："))
                        (super::destructions::statement(look, one))
                    }
                }
            }
        }
        (citation)
        @if let Some(events) = events {
            h2 { (look.say("History", "使用记录")) }
            (entries(look, &events.items, None))
        }
        @if !visit.viewer.has("patient") {
            p { a href={ "/releases/" (id) "/challenge" } {
                (look.say("Challenge this release", "对此发布包发起质询"))
            } }
        }
        details {
            summary { (look.say("Fingerprint", "数据指纹")) }
            (parts::facts([
                fact("Plan", "去标识化方案", parts::id(&value.figures.plan.to_string())),
                fact("Merkle root", "默克尔根", parts::id(&value.figures.root.to_string())),
                fact("Custody", "托管对象", parts::optional_link("custody", value.figures.custody)),
            ]))
        }
        (evidence(look, &format!("/api/v1/releases/{id}")))
    }))
}

async fn citation(visit: &Visit, names: &Names, found: &Record<Release>) -> Result<Html, Fault> {
    let dataset = titles::of(visit, &format!("dataset/{}", found.value.dataset)).await;
    let citation = Citation {
        authors: vec![names.of(found.value.organisation.as_str())],
        title: dataset + visit.say(": de-identified extract", "（去标识化数据）"),
        version: Some(found.version),
        time_ms: found.time_ms,
        object: format!("release/{}", found.id),
    };
    citation.section(visit).await
}

/// The knowledge that the ledger's figure assumes, if this node has the release's plan.
async fn assumed_knowledge(visit: &Visit, context: &Context, figures: &Figures) -> Text {
    let plan = match &context.request {
        Some(request) => catalogue::plan_by_digest(visit, request.ask.contract, figures.plan)
            .await
            .ok()
            .flatten(),
        None => None,
    };
    match plan.filter(|plan| plan.digest() == figures.plan.0) {
        Some(plan) => knowledge(Knowledge::assumed_by(&plan)),
        None => knowledge(Knowledge::NamedColumns),
    }
}

/// What a figure of the ledger assumes. Of a draft's range, it is the lower end.
pub(super) fn assuming(look: &Look, knows: Text) -> String {
    let Text { en, zh } = knows;
    words!(
        "if the recipient knows only {en}, in recognised columns",
        "假定接收方仅掌握已识别各列中的{zh}"
    )
    .into_language(look.language)
}

fn figures(look: &Look, figures: &Figures, knows: Text) -> Html {
    let noun = parts::noun(look, figures.records, "record", "records", "条记录");
    let records = html! { (parts::number(figures.records)) " " (noun) };
    let risk = html! { (assuming(look, knows)) };
    parts::figures([
        (look.say("Patients", "患者数"), parts::number(figures.patients), records),
        (look.say("Risk on the ledger", "账本登记的风险"), percent(figures.risk_ppm), risk),
    ])
}

async fn access(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<Record<Access>>(format!("accesses/{}", part(&id))).await?;
    let object = ObjectRef::access(id.parse().map_err(|_| unreadable(&visit))?);
    let oversight = freezes::actions(&visit, object).await?;
    let (look, value) = (&*visit, &found.value);
    let fact = |en, zh, value: Html| (look.say(en, zh).to_owned(), value);
    let title = look.say("Access to a release", "访问记录");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        (oversight)
        (parts::facts([
            fact("Organisation", "访问机构", parts::link("organisation", &value.organisation)),
            fact("Account", "账户", parts::link("account", &value.account)),
            fact("Release", "发布包", parts::link("release", &value.release)),
            fact("Time", "访问时间", parts::time(found.time_ms)),
            fact("Valid until", "有效期至", parts::time(value.until_ms)),
        ]))
        (evidence(look, &format!("/api/v1/accesses/{}", part(&id))))
    }))
}
