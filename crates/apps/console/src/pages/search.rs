//! Finds an object by its id, or by a part of its name or description.

use axum::{
    Router,
    response::{IntoResponse as _, Redirect, Response},
    routing::get,
};
use futures::future::join_all;
use maud::{Html, html};
use medveil_ledger::state::{contract::Contract, dataset::Dataset, organisation::Organisation};
use medveil_protocol::{List, Record};
use serde::de::{DeserializeOwned, IgnoredAny};

use super::catalogue;
use crate::{
    Console, parts, titles,
    visit::{Fault, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/search", get(search))
}

struct Hit {
    kind: &'static str,
    id: String,
    name: String,
    owner: String,
}

impl Hit {
    fn title(&self) -> Html {
        match self.kind {
            "members" => parts::name("organisation", &self.id),
            "contracts" => parts::name("contract", &self.id),
            _ => html! { bdi { (self.name) } },
        }
    }
}

/// The records of a list whose id, name or owner contains the lowercase text.
async fn named<R: DeserializeOwned>(
    visit: &Visit,
    kind: &'static str,
    lower: &str,
    name: fn(&R) -> &str,
) -> Result<Vec<Hit>, Fault> {
    let mut hits = Vec::new();
    let take = |item: Record<R>| {
        let (name, owner) = (name(&item.value).to_owned(), parts::text(item.organisation()));
        let texts = [&item.id, &format!("{owner}/{name}")];
        if texts.into_iter().any(|text| text.to_lowercase().contains(lower)) {
            hits.push(Hit { kind, id: item.id, name, owner });
        }
        hits.len() < MOST
    };
    visit.each(kind, take).await?;
    Ok(hits)
}

/// The newest contracts whose title contains the lowercase text.
async fn titled_contracts(visit: &Visit, lower: &str) -> Result<Vec<Hit>, Fault> {
    let mut hits = Vec::new();
    for item in visit.get::<List<Record<Contract>>>("contracts?limit=100").await?.items {
        hits.push(async move {
            let name = titles::of(visit, &format!("contract/{}", item.id)).await;
            let owner = parts::text(item.organisation());
            Hit { kind: "contracts", id: item.id.clone(), name, owner }
        });
    }
    let mut hits = join_all(hits).await;
    hits.retain(|hit| hit.name.to_lowercase().contains(lower));
    Ok(hits)
}

/// The kinds of objects with an id of 64 digits, the most frequent first. Each is also the folder
/// of its pages.
const KINDS: [&str; 12] = [
    "transactions",
    "datasets",
    "contracts",
    "requests",
    "releases",
    "accesses",
    "challenges",
    "incidents",
    "custody",
    "patients",
    "accounts",
    "consents",
];

/// The maximum number of members, datasets and contracts that are found by a name, of each.
const MOST: usize = 50;

async fn search(visit: Visit) -> Result<Response, Fault> {
    let wanted = visit.parameter("q").unwrap_or_default().to_owned();
    // `KIND/ID` names an object wherever the ledger mentions it.
    if let Some(place) = parts::place(&wanted) {
        return Ok(Redirect::to(&place).into_response());
    }
    if wanted.len() == 64 && wanted.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        let id = wanted.to_ascii_lowercase();
        for kind in KINDS {
            if visit.allowed::<IgnoredAny>(format!("{kind}/{id}")).await?.is_some() {
                return Ok(Redirect::to(&format!("/{kind}/{id}")).into_response());
            }
        }
    }
    if let Ok(height) = wanted.parse::<u64>()
        && visit.allowed::<IgnoredAny>(format!("blocks/{height}")).await?.is_some()
    {
        return Ok(Redirect::to(&format!("/blocks/{height}")).into_response());
    }
    let (mut found, mut is_cut) = (Vec::new(), false);
    let lower = wanted.to_lowercase();
    if !lower.is_empty() {
        for hits in [
            named(&visit, "members", &lower, |member: &Organisation| member.name.as_str()).await?,
            named(&visit, "datasets", &lower, |dataset: &Dataset| dataset.label.as_str()).await?,
            named(&visit, "contracts", &lower, |contract: &Contract| contract.label.as_str())
                .await?,
        ] {
            is_cut |= hits.len() == MOST;
            found.extend(hits);
        }
        for hit in titled_contracts(&visit, &lower).await? {
            found.retain(|other| other.id != hit.id);
            found.push(hit);
        }
        for entry in catalogue::search(&visit, &wanted).await? {
            let Some(title) = catalogue::title(&visit, &entry) else { continue };
            let (id, name) = (entry.dataset.to_string(), title.to_owned());
            found.retain(|hit| hit.id != id);
            found.push(Hit { kind: "datasets", id, name, owner: entry.organisation.to_string() });
        }
    }
    let look = &*visit;
    let title = look.say("Search", "搜索");
    let columns = [
        (look.say("Name", "名称"), false),
        (look.say("Type", "类型"), false),
        (look.say("Organisation", "机构"), false),
    ];
    let kind_name = |kind: &str| match kind {
        "members" => look.say("member", "成员"),
        "datasets" => look.say("dataset", "数据集"),
        _ => look.say("contract", "合同"),
    };
    Ok(visit.page(title).body(html! {
        h1 { (title) (look.say(": ", "：")) bdi { (wanted) } }
        @if found.is_empty() {
            p .empty {
                (look.say(
                    "No results. Try a disease, a variable, part of a name, or a full id.",
                    "未找到结果。可搜索疾病、变量、名称关键词或完整编号。"
                ))
            }
        } @else {
            (parts::table(look, title, &columns, found.iter().map(|hit| vec![
                html! { a href={ "/" (hit.kind) "/" (part(&hit.id)) } { (hit.title()) } },
                html! { (kind_name(hit.kind)) },
                parts::name("organisation", &hit.owner),
            ])))
            @if is_cut {
                p .note {
                    (look.say(
                        "There may be more results. Refine your search.",
                        "可能还有更多结果，请输入更完整的名称。"
                    ))
                }
            }
        }
    }))
}
