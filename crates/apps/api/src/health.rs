//! `GET /healthz` and `/readyz`.

use axum::{
    extract::State,
    http::StatusCode,
    response::{IntoResponse as _, Response},
};
use medveil_ledger::Text;
use medveil_node::{Unready, Warning};
use medveil_protocol::{Liveness, Notice, Readiness, build};

use crate::{app::App, problem::Problem, reply};

/// Answers as long as the process runs.
pub(crate) async fn live() -> Response {
    reply::json(&build!(Liveness { status: "alive".to_owned() }))
}

/// Tells whether the node follows the chain. If it does, the answer lists problems that will stop
/// it unless somebody acts. If it does not, the answer gives the reasons.
pub(crate) async fn ready(State(app): State<App>) -> Response {
    let reasons = reasons(&app).await;
    if reasons.is_empty() {
        let degraded = app.node().degraded();
        let status = if degraded.is_empty() { "ready" } else { "degraded" };
        let mut warnings: Vec<_> = app.node().warnings().await.iter().map(warning).collect();
        warnings.extend(degraded.iter().map(|loss| described(loss.name(), loss.words())));
        warnings.extend(app.node().backlog_warning().map(|(code, text)| described(code, text)));
        warnings.extend(app.node().undelivered().iter().map(|it| described(it.name(), it.words())));
        return reply::json(&build!(Readiness { status: status.to_owned(), warnings }));
    }
    let details: Vec<String> = reasons.iter().map(|reason| reason.words().en).collect();
    let reasons: Vec<_> =
        reasons.iter().map(|reason| described(reason.name(), reason.words())).collect();
    let mut problem = Problem::of("node.not_ready").detail(details.join("; ")).retry_after(1);
    problem.status = StatusCode::SERVICE_UNAVAILABLE;
    problem.reasons(reasons).into_response()
}

/// A problem on which somebody should act within days.
fn warning(warning: &Warning) -> Notice {
    described(warning.name(), warning.words())
}

fn described(name: &str, words: Text<String>) -> Notice {
    build!(Notice { reason: name.to_owned(), detail: words.en, detail_zh: words.zh })
}

/// The reasons why the node is not ready; empty if it is.
pub(crate) async fn reasons(app: &App) -> Vec<Unready> {
    app.node().readiness().await
}
