//! The datasets of all members, with their descriptions.

use std::time::{Duration, Instant};

use axum::{
    extract::{Path, State},
    http::Uri,
    response::Response,
};
use medveil_custodian::common_model::stated_shares;
use medveil_ledger::{DatasetId, ObjectKind, ObjectRef, state::dataset::Dataset};
use medveil_node::{
    custodian::NodeLedger,
    documents::Bindings,
    index::{ObjectFilter, Times},
};
use medveil_protocol::{CatalogueEntry, UnmappedShare, build, document::DocumentKind};
use medveil_words::Language;
use tokio::task::spawn_blocking;

use crate::{
    access::find,
    app::App,
    problem::Problem,
    query::{Params, bad, hex_id},
    reply,
};

/// Returns the matches among one page of datasets.
pub(crate) async fn search(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["q", "year", "organisation", "limit", "cursor"])?;
    let (query, year) = (params.get("q").unwrap_or_default(), params.parse("year", "a year")?);
    if query.chars().count() > 200 {
        return Err(bad("q", "at most 200 characters"));
    }
    let organisation = params.parse("organisation", "an organisation")?;
    let filter = ObjectFilter { kind: ObjectKind::Dataset, organisation, times: Times::default() };
    let page = params.page()?;
    let limit = page.limit as usize;
    let rows = app.index(move |index| index.objects(filter, page)).await?;

    let (start, mut items) = (Instant::now(), Vec::new());
    let mut last = rows.last().filter(|_| rows.len() == limit);
    for batch in rows.chunks(CONCURRENCY) {
        let ids = batch.iter().map(|row| DatasetId(row.object.id));
        for read in Vec::from_iter(ids.map(|id| tokio::spawn(entry(app.clone(), id)))) {
            let entry = read.await.map_err(|_| Problem::of("node.not_ready"))??;
            items.extend(entry.search(query, year));
        }
        if start.elapsed() > PAGE_TIME {
            last = batch.last();
            break;
        }
    }
    Ok(reply::part(items, last.map(|row| row.number)))
}

/// Returns one dataset with all its variables.
pub(crate) async fn get(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let id = hex_id(&id)?;
    let mut entry = entry(app.clone(), id).await?;
    entry.unmapped = unmapped(&app, id).await?;
    Ok(reply::json(&entry))
}

async fn unmapped(app: &App, id: DatasetId) -> Result<Vec<UnmappedShare>, Problem> {
    let Some(custody) = app.custody() else { return Ok(Vec::new()) };
    let ledger = NodeLedger::new(custody.agent().clone());
    let shares = spawn_blocking(move || stated_shares(&ledger, id, u64::MAX).ok()).await;
    let shares = shares.ok().flatten().ok_or_else(|| Problem::of("node.not_ready"))?;
    let lines = shares.iter().flat_map(|shares| shares.lines());
    let in_both = lines.map(|line| {
        let [en, zh] = [Language::En, Language::Zh].map(|of| line.in_language(of).to_owned());
        build!(UnmappedShare { en, zh })
    });
    Ok(in_both.collect())
}

async fn entry(app: App, id: DatasetId) -> Result<CatalogueEntry, Problem> {
    let dataset = find::<Dataset>(&app, &id).await?;
    let dataset = dataset.ok_or_else(|| Problem::of("object.not_found"))?;
    let bindings = Bindings::read(app.node(), ObjectRef::dataset(id)).await?;
    let binding = bindings.find(DocumentKind::Description);
    let document = match app.custody().zip(binding) {
        Some((custody, binding)) => custody.document(&bindings, binding.digest).await.ok(),
        None => None,
    };
    let description = document.and_then(|document| document.decode());
    Ok(build!(CatalogueEntry {
        dataset: id,
        organisation: dataset.organisation,
        label: dataset.label,
        records: dataset.fingerprint.count,
        unavailable: binding.is_some() && description.is_none(),
        description,
        unmapped: Vec::new()
    }))
}

/// The number of descriptions that are fetched at once.
const CONCURRENCY: usize = 8;
/// A page ends early after this time, so that unreachable members cause no timeout at the client.
const PAGE_TIME: Duration = Duration::from_secs(5);
