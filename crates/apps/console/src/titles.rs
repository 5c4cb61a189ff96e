//! Readable names for the ledger's objects.
//!
//! Pages are rendered synchronously, but a title takes requests to the API. So a page writes a
//! [`placeholder`], and [`fill`] resolves all of them at once, with the visitor's rights. Users'
//! text is escaped, so it cannot contain a placeholder.

use std::{
    collections::{BTreeSet, HashMap},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures::{StreamExt as _, stream};
use maud::{Html, html};
use medveil_ledger::{
    role::Capacity,
    state::{
        account::Account, contract::Contract, custody::Custody, dataset::Dataset, job::JobQuestion,
        organisation::Organisation, release::Release, request::Request,
    },
};
use medveil_protocol::{CatalogueEntry, ContractTitle, Dossier, List, Record, StaffAccount};
use serde::de::DeserializeOwned;
use tokio::time::{Instant, timeout_at};

use crate::{
    names::in_language,
    pages::jobs,
    visit::{Look, Visit, part},
    words,
};

/// Stands for the title of `KIND/ID` in a page.
pub(crate) fn placeholder(object: &str) -> Html {
    html! { bdi data-object=(object) {} }
}

const START: &str = "<bdi data-object=\"";
const END: &str = "</bdi>";

/// Replaces the placeholders of a rendered page with titles.
pub(crate) async fn fill(visit: &Visit, page: &str) -> String {
    let objects: BTreeSet<String> =
        page.split(START).skip(1).filter_map(split).map(|(object, _)| object.to_owned()).collect();
    let deadline = Instant::now() + TIMEOUT;
    let titles: HashMap<String, String> = stream::iter(objects)
        .map(|object| async move { (object.clone(), cached(visit, &object, deadline).await) })
        .buffer_unordered(CONCURRENCY)
        .collect()
        .await;
    let mut pieces = page.split(START);
    let mut filled = pieces.next().unwrap_or_default().to_owned();
    for (object, rest) in pieces.filter_map(split) {
        filled += &html! { bdi .name title=(object) { (titles[object]) } }.into_string();
        filled += rest;
    }
    filled
}

/// Splits the text after [`START`] into the object and the text after the placeholder.
fn split(piece: &str) -> Option<(&str, &str)> {
    Some((piece.split_once('"')?.0, piece.split_once(END)?.1))
}

/// The title of `KIND/ID`, or its kind and a short id if the visitor can read no title.
pub(crate) async fn of(visit: &Visit, object: &str) -> String {
    cached(visit, object, Instant::now() + TIMEOUT).await
}

async fn cached(visit: &Visit, object: &str, deadline: Instant) -> String {
    // INVARIANT: the key has all that decides access, so no title reaches another visitor.
    let key = format!("{:?} {} {object}", visit.viewer, visit.language.tag());
    if let Some(title) = visit.titles().get(&key) {
        return title;
    }
    let (kind, id) = object.split_once('/').unwrap_or(("", object));
    let Ok(found) = timeout_at(deadline, Box::pin(look_up(visit, kind, id))).await else {
        return untitled(visit, kind, id);
    };
    let title = found.unwrap_or_else(|| untitled(visit, kind, id));
    visit.titles().insert(key, title.clone());
    title
}

async fn look_up(visit: &Visit, kind: &str, id: &str) -> Option<String> {
    match kind {
        "organisation" => organisation(visit, id).await,
        "dataset" => dataset(visit, id).await,
        "contract" => contract(visit, id).await,
        "request" => match request(visit, id).await {
            None => contract_and_applicant(visit, id).await,
            title => title,
        },
        "release" => release(visit, id).await,
        "account" => account(visit, id).await,
        "custody" => Some(record::<Custody>(visit, "custody", id).await?.value.label.to_string()),
        _ => None,
    }
}

async fn record<R: DeserializeOwned>(visit: &Visit, list: &str, id: &str) -> Option<Record<R>> {
    visit.get(format!("{list}/{}", part(id))).await.ok()
}

async fn organisation(visit: &Visit, id: &str) -> Option<String> {
    let member = record::<Organisation>(visit, "members", id).await?;
    Some(in_language(visit, member.value.name.as_str()).to_owned())
}

async fn dataset(visit: &Visit, id: &str) -> Option<String> {
    let entry = visit.get::<CatalogueEntry>(format!("catalogue/{}", part(id))).await.ok();
    match entry.and_then(|entry| entry.description) {
        Some(description) => Some(description.title_in(visit.language).to_owned()),
        None => Some(record::<Dataset>(visit, "datasets", id).await?.value.label.to_string()),
    }
}

async fn contract(visit: &Visit, id: &str) -> Option<String> {
    if let Ok(found) = visit.get::<ContractTitle>(format!("contracts/{}/title", part(id))).await {
        return Some(local_title(visit, &found.title).to_owned());
    }
    Some(record::<Contract>(visit, "contracts", id).await?.value.label.to_string())
}

/// The half of a title such as `糖尿病研究 | Diabetes research` that is in the page's language.
fn local_title<'a>(look: &Look, title: &'a str) -> &'a str {
    let is_chinese = |text: &str| text.chars().any(|c| matches!(c, '\u{3400}'..='\u{9fff}'));
    let halves = title.split_once(['|', '｜']).map(|(first, rest)| (first.trim(), rest.trim()));
    match halves.filter(|(first, rest)| !first.is_empty() && !rest.is_empty()) {
        Some((zh, en)) | Some((en, zh)) if is_chinese(zh) && !is_chinese(en) => look.say(en, zh),
        _ => title,
    }
}

async fn request(visit: &Visit, id: &str) -> Option<String> {
    let dossier = visit.get::<Dossier>(format!("requests/{}/dossier", part(id))).await.ok();
    match dossier.and_then(|dossier| dossier.application) {
        Some(application) => Some(application.title),
        None => {
            let path = format!("jobs/{}/question", part(id));
            jobs::title(&visit.get::<Record<JobQuestion>>(path).await.ok()?.value.text)
        }
    }
}

/// Names an application for those who are not party to it and cannot read its title.
async fn contract_and_applicant(visit: &Visit, id: &str) -> Option<String> {
    let request = record::<Request>(visit, "requests", id).await?.value;
    let contract = contract(visit, &request.ask.contract.to_string()).await?;
    Some(format!("{contract} · {}", organisation(visit, request.organisation.as_str()).await?))
}

async fn release(visit: &Visit, id: &str) -> Option<String> {
    let release = record::<Release>(visit, "releases", id).await?.value;
    let subject = match request(visit, &release.request.to_string()).await {
        Some(title) => title,
        None => dataset(visit, &release.dataset.to_string()).await?,
    };
    Some(format!("{subject} · {}", organisation(visit, release.organisation.as_str()).await?))
}

async fn account(visit: &Visit, id: &str) -> Option<String> {
    let account = record::<Account>(visit, "accounts", id).await?.value;
    if account.capacity == Capacity::Patient {
        return Some(untitled(visit, "patient", id));
    }
    let member = organisation(visit, account.organisation.as_str()).await?;
    let path = format!("staff?organisation={}", account.organisation);
    let staff = visit.get::<List<StaffAccount>>(path).await.unwrap_or_default().items;
    let holder = staff.into_iter().find(|entry| entry.account.to_string() == id);
    // Only the organisation's own node has names. Elsewhere the id tells colleagues apart.
    let unnamed = || format!("{} {id:.4}", words::capacity(visit, account.capacity.name()));
    Some(format!("{member} · {}", holder.and_then(|it| it.person.name).unwrap_or_else(unnamed)))
}

fn untitled(look: &Look, kind: &str, id: &str) -> String {
    match words::object_kind(look, kind) {
        Some(noun) if id.len() == 64 => format!("{noun} {id:.6}"),
        Some(noun) => format!("{noun} {id}"),
        None => id.to_owned(),
    }
}

/// Recently resolved titles. A page of the audit log names about a hundred objects.
#[derive(Default)]
pub(crate) struct Cache(Mutex<HashMap<String, (Instant, String)>>);

impl Cache {
    pub(crate) fn clear(&self) {
        self.entries().clear();
    }

    fn get(&self, key: &str) -> Option<String> {
        let (at, title) = self.entries().get(key)?.clone();
        (at.elapsed() < MAX_AGE).then_some(title)
    }

    fn insert(&self, key: String, title: String) {
        let mut entries = self.entries();
        if entries.len() >= MAX_ENTRIES {
            entries.clear();
        }
        entries.insert(key, (Instant::now(), title));
    }

    fn entries(&self) -> MutexGuard<'_, HashMap<String, (Instant, String)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A title may be stored at an unreachable member, which must not hold up the page.
const TIMEOUT: Duration = Duration::from_secs(3);
const CONCURRENCY: usize = 8;
const MAX_AGE: Duration = Duration::from_secs(10);
const MAX_ENTRIES: usize = 10_000;
