//! The routes, and the middleware that handles every request.

use std::{collections::BTreeSet, ops::ControlFlow, time::Instant};

use axum::{
    Router,
    extract::{Request, State},
    http::{HeaderValue, StatusCode, header, request::Parts},
    middleware::{Next, from_fn, from_fn_with_state},
    response::{IntoResponse as _, Response},
    routing::{MethodFilter, MethodRouter, on},
};
use medveil_ledger::state::{
    access::Access,
    assumptions::Assumptions,
    certificate::Certificate,
    challenge::Challenge,
    consent::Consent,
    contract::Contract,
    custody::{Custody, KeyRequest, Partial},
    dataset::Dataset,
    export::Filing,
    hosting::{Hosting, ScriptRun},
    incident::Incident,
    issuer::Issuer,
    job::{Job, JobQuestion},
    offer::Offer,
    patient::Patient,
    project::{Deliveries, Project},
    release::Release,
    settlement::Settlement,
    term_extension::TermExtension,
};
use medveil_node::OperatorToken;
use tower_service::Service as _;

use crate::{
    access::{
        self,
        level::Level,
        origin::{Origin, Peer, PeerKey, WithoutTls},
        sign_in,
        visitor::{Reader, Visitor},
    },
    alerts, answers,
    app::App,
    audits, backups, beacon, blocks, budgets, care, cases, catalogue, cohort_counts, contracts,
    custody, decisions, deletions, destructions, documents, downloads, duties,
    endpoints::{self, ENDPOINTS},
    entity_tag::Known,
    events, exports, fhir, forecasts, front_desk, health, hosting, job_reviews, jobs, key_requests,
    lookup::by_id,
    metrics,
    monotonic_reads::{self, HEIGHT_HEADER},
    objects, offers, openapi, overview, pages, patients, payments, plans, previews,
    problem::Problem,
    query::EVIDENCE,
    recent::Question,
    recipients, sandboxes, sources, staff, state, statements, status, studies, submit,
    surveillance, transactions, views,
};

macro_rules! handlers {
    ($(
        $name:ident($($variable:ident),*): $level:ident $method:ident $path:literal
            => $handler:expr, $en:literal $zh:literal, $operation:expr;
    )*) => {
        /// The handler of each endpoint, in the order of [`ENDPOINTS`].
        fn handlers() -> Vec<MethodRouter<App>> {
            vec![$(on(MethodFilter::$method, $handler)),*]
        }
    };
}

medveil_protocol::endpoint_table!(handlers);

/// A route for each endpoint.
fn endpoint_routes() -> Router<App> {
    let (mut router, mut added) = (Router::new(), BTreeSet::new());
    for (endpoint, handler) in ENDPOINTS.iter().zip(handlers()) {
        // The paths within an object in custody share one handler, which parses the rest itself.
        let path = match endpoint.path.split_once("/{version}/") {
            Some((object, _)) => format!("{object}/{{version}}/{{*rest}}"),
            None => endpoint.path.to_owned(),
        };
        if added.insert((endpoint.method, path.clone())) {
            router = router.route(&path, handler);
        }
    }
    router
}

/// The routes of a node.
pub(crate) fn router(app: App) -> Router {
    let routes = endpoint_routes()
        .fallback(|| async { Problem::of("request.no_such_path") })
        .method_not_allowed_fallback(|| async { Problem::of("request.method") })
        .layer(from_fn_with_state(app.clone(), guard))
        .layer(from_fn(fhir::with_outcomes))
        .layer(from_fn_with_state(app.clone(), beacon::with_errors))
        .with_state(app.clone());
    // Each page asks the API as its visitor, so its own routes need no guard.
    let pages = pages::router(routes.clone()).merge(access::oidc::routes(&app));
    let of_api = |path: &str| {
        ["/api/", "/internal/", "/fhir", "/beacon", "/healthz", "/readyz", "/metrics"]
            .iter()
            .any(|start| path.starts_with(start))
    };
    Router::new().fallback(move |request: Request| async move {
        let is_of_api = of_api(request.uri().path());
        // People may type a secret into a page, such as an enrolment code.
        if !is_of_api && request.extensions().get::<WithoutTls>().is_some() {
            return Problem::of("request.not_encrypted").into_response();
        }
        let request = match fhir::search_as_get(&app, request).await {
            ControlFlow::Continue(request) => request,
            ControlFlow::Break(refusal) => return refusal,
        };
        let mut router = if is_of_api { routes } else { pages };
        let known = Known::of(&request);
        let Ok(response) = router.call(request).await;
        known.answer(response).await
    })
}

/// Refuses requests with that mark.
pub(crate) async fn only_encrypted(request: Request, next: Next) -> Response {
    match request.extensions().get::<WithoutTls>() {
        Some(_) => Problem::of("request.not_encrypted").into_response(),
        None => next.run(request).await,
    }
}

/// The middleware of every request. It limits the number of requests and waits for the height in
/// the request. It also sets the common headers, counts and logs.
async fn guard(State(app): State<App>, request: Request, next: Next) -> Response {
    let started = Instant::now();
    let method = request.method().clone();
    let route = endpoints::position(method.as_str(), request.uri().path());
    let methods = (route == ENDPOINTS.len()).then(|| endpoints::methods(request.uri().path()));
    let of_member = request.uri().path().starts_with("/internal/");
    let after = monotonic_reads::requested_height(request.uri(), request.headers());
    // Monitoring must also work if the node is busy.
    let watched = matches!(request.uri().path(), "/healthz" | "/readyz" | "/metrics");
    let mut response = if watched {
        next.run(request).await
    } else if !of_member && request.extensions().get::<WithoutTls>().is_some() {
        Problem::of("request.not_encrypted").into_response()
    } else {
        match app.limits().request(of_member) {
            // A path that does not exist needs no waiting.
            Ok(_permit) if route == ENDPOINTS.len() => next.run(request).await,
            Ok(_permit) => {
                let (mut parts, body) = request.into_parts();
                match admit(&app, route, after, &mut parts).await {
                    Ok(()) => {
                        let request = Request::from_parts(parts, body);
                        match Question::of(&request) {
                            Some(question) => {
                                app.recent().answer(&app, question, next.run(request)).await
                            }
                            None => next.run(request).await,
                        }
                    }
                    Err(problem) => refuse(&app, problem, &parts),
                }
            }
            Err(busy) => busy.into_response(),
        }
    };
    if (response.status().is_client_error() || response.status().is_server_error())
        && !explains_itself(&response)
    {
        // Errors of the router itself, for example if a path is not UTF-8.
        let status = response.status();
        let mut problem = Problem::of("request.malformed");
        problem.status = status;
        response = problem.into_response();
    }
    let (status, took) = (response.status(), started.elapsed());
    let headers = response.headers_mut();
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(HEIGHT_HEADER, HeaderValue::from(app.answer_height()));
    // Required by RFC 9110, 15.5.6. The router adds it where a route knows its methods.
    if status == StatusCode::METHOD_NOT_ALLOWED
        && !headers.contains_key(header::ALLOW)
        && let Some(methods) = methods.and_then(|methods| HeaderValue::from_str(&methods).ok())
    {
        headers.insert(header::ALLOW, methods);
    }
    if status == StatusCode::UNAUTHORIZED {
        headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static(CHALLENGE));
    }
    app.counters().answered(route, status, took);
    // Logs the route and not the path, so that ids and queries stay out of the log.
    let path = ENDPOINTS.get(route).map_or("other", |endpoint| endpoint.path);
    if status == StatusCode::INTERNAL_SERVER_ERROR {
        tracing::error!(
            %method, path, status = status.as_u16(), ms = took.as_millis() as u64, "request"
        );
    } else {
        tracing::debug!(
            %method, path, status = status.as_u16(), ms = took.as_millis() as u64, "request"
        );
    }
    response
}

/// Checks that the visitor may make the request, and waits for the height in it. Notes in the
/// request who asks.
async fn admit(
    app: &App,
    route: usize,
    after: Result<Option<u64>, Problem>,
    request: &mut Parts,
) -> Result<(), Problem> {
    let visitor = access::recognise(app, request).await?;
    // Requests that are signed have limits of their own.
    let is_signed = ENDPOINTS.get(route).is_some_and(|endpoint| endpoint.level == Level::Signed);
    if let Some(origin) = Origin::of(&visitor, request).filter(|_| !is_signed) {
        app.rates().count(origin, Instant::now())?;
        request.extensions.insert(origin);
    }
    access::check(app, &visitor, route, request).await?;
    if let Visitor::Account(session) = visitor {
        request.extensions.insert(Reader(session));
    }
    monotonic_reads::wait_for_height(app, after).await?;
    check_connection(app, request).await
}

/// Refuses a request between nodes on a connection that the chain's suite does not allow. Each
/// request is checked, since a connection can outlive its key's seat.
async fn check_connection(app: &App, request: &Parts) -> Result<(), Problem> {
    let is_between_nodes = request.uri.path().starts_with("/internal/");
    let Some(custody) = app.custody().filter(|_| is_between_nodes) else { return Ok(()) };
    let key = request.extensions.get().map(|&PeerKey(key)| key);
    let address = request.extensions.get().map(|&Peer(address)| address);
    let is_accepted = custody.accepts_connection(key, address).await?;
    if is_accepted { Ok(()) } else { Err(Problem::of("request.not_national_tls")) }
}

/// The response to a request that was not admitted.
fn refuse(app: &App, problem: Problem, request: &Parts) -> Response {
    let mut response = problem.into_response();
    if response.status() == StatusCode::UNAUTHORIZED
        && let Some(hint) = app.operator().hint(request)
    {
        response.headers_mut().insert(OperatorToken::HEADER, hint);
    }
    response
}

/// The header for unknown clients (RFC 9110, 11.6.1). There is no login, since requests and
/// transactions are signed with keys of the ledger.
const CHALLENGE: &str = "Medveil-Signature realm=\"medveil\"";

/// Whether the body of an answer is a problem or evidence.
fn explains_itself(response: &Response) -> bool {
    let media_type = response.headers().get(header::CONTENT_TYPE);
    media_type.is_some_and(|media_type| {
        media_type == "application/problem+json" || media_type == EVIDENCE
    })
}
