//! `GET /api/v1/requests/{id}/counts`: the owners' answers to a feasibility count.

use axum::{
    Extension,
    extract::{Path, State},
    http::Uri,
    response::Response,
};
use medveil_custodian::selection::{Feasibility, Selection};
use medveil_ledger::{DatasetId, state::request::Request};
use medveil_node::custodian::NodeLedger;
use medveil_protocol::{CohortCount, List, Notice, build};
use tokio::task::spawn_blocking;

use crate::{
    access::visitor::Reader,
    app::App,
    documents,
    downloads::require,
    problem::Problem,
    query::{Params, hex_id},
    reply,
};

/// Returns the counts to those who may read the request's criteria.
pub(crate) async fn list(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    Params::read(&uri, &[])?;
    let id = hex_id(&id)?;
    let ask = require::<Request>(&app, &id).await?.ask;
    let (custody, bindings) = documents::open(&app, id, Some(ask.query), reader).await?;
    let document = custody.document(&bindings, ask.query).await?;
    let ledger = NodeLedger::new(custody.agent().clone());
    let read = move || {
        let selection = Selection::new(document).ok().filter(Selection::is_count);
        let selection = selection.ok_or_else(|| Problem::of("object.not_found"))?;
        let mut counts = Vec::new();
        for &dataset in ask.datasets.iter() {
            let answer = Feasibility::read(&ledger, id, dataset, &selection);
            counts.push(count(dataset, answer.map_err(|_| Problem::of("node.not_ready"))?));
        }
        Ok(reply::json(&List::new(counts, None)))
    };
    let _turn = app.limits().query().await?;
    spawn_blocking(read).await.map_err(|_| Problem::of("node.not_ready"))?
}

fn count(dataset: DatasetId, answer: Option<Feasibility>) -> CohortCount {
    let mut count = build!(CohortCount { dataset, about: None, below: None, refused: None });
    match answer {
        Some(Feasibility::About(patients)) => count.about = Some(patients),
        Some(Feasibility::Below(minimum)) => count.below = Some(minimum),
        Some(Feasibility::Refused(obstacle, name)) => {
            let name = name.map(|name| format!("{name}: ")).unwrap_or_default();
            count.refused = Some(build!(Notice {
                reason: obstacle.name.to_owned(),
                detail: format!("{name}{}", obstacle.text.en),
                detail_zh: format!("{name}{}", obstacle.text.zh)
            }));
        }
        _ => {}
    }
    count
}
