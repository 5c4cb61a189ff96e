//! The routes, and the middleware that handles every request.

use std::{ops::ControlFlow, time::Instant};

use axum::{
    Router,
    extract::{Request, State},
    http::{HeaderValue, StatusCode, header, request::Parts},
    middleware::{Next, from_fn, from_fn_with_state},
    response::{IntoResponse as _, Response},
    routing::{get, post, put},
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
    incident::Incident,
    issuer::Issuer,
    job::{Job, JobQuestion},
    offer::Offer,
    patient::Patient,
    project::{Deliveries, Project},
    release::Release,
    settlement::Settlement,
};
use medveil_node::OperatorToken;
use tower_service::Service as _;

use crate::{
    access::{
        self,
        level::Level,
        origin::{Origin, WithoutTls},
        sign_in,
        visitor::{Reader, Visitor},
    },
    alerts, answers,
    app::App,
    audits, backups, beacon, blocks, budgets, care, cases, catalogue, cohort_counts, contracts,
    custody, decisions, destructions, documents, downloads,
    endpoints::{self, ENDPOINTS},
    entity_tag::Known,
    events, exports, fhir, forecasts, front_desk, health, job_reviews, jobs, key_requests,
    lookup::by_id,
    metrics,
    monotonic_reads::{self, HEIGHT_HEADER},
    objects, offers, openapi, overview, pages, patients, payments, plans, previews,
    problem::Problem,
    query::EVIDENCE,
    recent::Question,
    sandboxes, sources, staff, state, status, studies, submit, transactions,
};

/// The routes of a node.
pub(crate) fn router(app: App) -> Router {
    let api = Router::new()
        .route("/status", get(status::get))
        .route("/genesis", get(status::genesis))
        .route("/sessions/challenges", post(sign_in::challenge))
        .route("/sessions", post(sign_in::begin))
        .route("/sessions/enrolments", post(sign_in::enrol))
        .route("/sessions/current", get(sign_in::current).delete(sign_in::end))
        .route("/transactions", post(submit::post).get(transactions::list))
        .route("/transactions/{id}", get(transactions::get))
        .route("/blocks", get(blocks::list))
        .route("/blocks/{height}", get(blocks::get))
        .route("/events", get(events::list))
        .route("/events/{height}/{index}", get(events::get))
        .route("/overview", get(overview::get))
        .route("/overview/events", get(overview::events))
        .route("/members", get(objects::members))
        .route("/members/{id}", get(objects::member))
        .route("/accounts", get(objects::accounts))
        .route("/accounts/{id}", get(objects::account))
        .route("/datasets", get(objects::datasets))
        .route("/datasets/{id}", get(by_id::<Dataset>))
        .route("/catalogue", get(catalogue::search))
        .route("/catalogue/{id}", get(catalogue::get))
        .route("/consents", get(objects::consents))
        .route("/consents/{id}", get(by_id::<Consent>))
        .route("/contracts", get(objects::contracts))
        .route("/contracts/{id}", get(by_id::<Contract>))
        .route("/contracts/{id}/title", get(contracts::title))
        .route("/contracts/{id}/plan", get(contracts::plan))
        .route("/datasets/{id}/plan", get(contracts::settled_plan))
        .route("/contracts/{id}/assumptions", get(by_id::<Assumptions>))
        .route("/requests/{id}/project", get(by_id::<Project>))
        .route("/releases/{id}/deliveries", get(by_id::<Deliveries>))
        .route("/requests", get(objects::requests))
        .route("/requests/{id}", get(objects::request))
        .route("/requests/{id}/dossier", get(documents::dossier))
        .route("/requests/{id}/documents/{digest}", get(documents::get))
        .route("/forecasts", post(forecasts::post))
        .route("/releases", get(objects::releases))
        .route("/releases/{id}", get(by_id::<Release>))
        .route("/sources", get(sources::list))
        .route("/members/{id}/jobs", get(jobs::joined))
        .route("/jobs", get(jobs::list))
        .route("/jobs/{id}", get(by_id::<Job>))
        .route("/jobs/{id}/question", get(by_id::<JobQuestion>))
        .route("/jobs/{id}/answer", get(jobs::answer))
        .route("/jobs/{id}/review", get(job_reviews::held))
        .route("/job-reviews", get(job_reviews::list))
        .route("/small-selections", get(job_reviews::small))
        .route("/accesses", get(objects::accesses))
        .route("/accesses/{id}", get(by_id::<Access>))
        .route("/accesses/{id}/zip", get(downloads::zip))
        .route("/accesses/{id}/view", get(downloads::view))
        .route("/releases/{id}/download-keys", post(downloads::keys))
        .route("/answer-keys", post(answers::key))
        .route("/jobs/{id}/result", get(answers::result))
        .route("/requests/{id}/counts", get(cohort_counts::list))
        .route("/requests/{id}/previews", get(previews::of_request))
        .route("/previews", post(previews::of_terms))
        .route("/challenges", get(objects::challenges))
        .route("/challenges/{id}", get(by_id::<Challenge>))
        .route("/incidents", get(objects::incidents))
        .route("/incidents/{id}", get(by_id::<Incident>))
        .route("/cases", get(cases::list).post(cases::post))
        .route("/cases/{id}", get(cases::get))
        .route("/releases/{id}/patients", get(cases::patients))
        .route("/backups", get(backups::list))
        .route("/staff", get(staff::list_in_session))
        .route("/alerts", get(alerts::list))
        .route("/alerts/{id}", get(alerts::get))
        .route("/alerts/{id}/acknowledge", post(alerts::acknowledge))
        .route("/alerts/{id}/dismiss", post(alerts::dismiss))
        .route("/certificates", get(objects::certificates))
        .route("/certificates/{id}", get(by_id::<Certificate>))
        .route("/issuers", get(objects::issuers))
        .route("/issuers/{id}", get(by_id::<Issuer>))
        .route("/patients", get(patients::list))
        .route("/patients/{id}", get(by_id::<Patient>))
        .route("/patients/{id}/consents", get(patients::consents))
        .route("/decisions", get(decisions::list))
        .route("/decisions/{height}/{index}", get(decisions::get))
        .route("/budgets", get(budgets::list))
        .route("/budgets/{kind}/{id}", get(budgets::get))
        .route("/tariffs", get(payments::tariffs))
        .route("/tariffs/{id}", get(payments::tariff))
        .route("/settlements", get(payments::settlements))
        .route("/settlements/{id}", get(by_id::<Settlement>))
        .route("/patients/{id}/recorded", get(patients::recorded))
        .route("/patients/{id}/releases", get(patients::releases))
        .route("/requests/{id}/summary", get(documents::summary))
        .route("/front-desk/lookups", post(front_desk::lookup))
        .route("/front-desk/forms", post(front_desk::record))
        .route("/front-desk/invitations", post(front_desk::invite))
        .route("/care/referrals", post(care::refer))
        .route("/care/claims", post(care::claim))
        .route("/care/views", post(care::view))
        .route("/care/summaries", post(care::import))
        .route("/patients/{id}/earnings", get(payments::earnings))
        .route("/sandboxes", get(sandboxes::list))
        .route("/sandboxes/{id}", get(sandboxes::get))
        .route("/export-rule", get(exports::rule))
        .route("/exports", get(exports::filings))
        .route("/exports/{id}", get(by_id::<Filing>))
        .route("/members/{id}/outflow", get(exports::outflow))
        .route("/destructions", get(destructions::list))
        .route("/destructions/{kind}/{id}", get(destructions::get))
        .route("/custody", get(objects::custody_objects))
        .route("/custody/{id}", get(by_id::<Custody>))
        .route("/key-requests", get(key_requests::list))
        .route("/key-requests/{id}", get(by_id::<KeyRequest>))
        .route("/key-requests/{id}/partials", get(key_requests::partials))
        .route("/partials/{id}", get(by_id::<Partial>))
        .route("/offers", get(offers::list))
        .route("/offers/{id}", get(by_id::<Offer>))
        .route("/members/{id}/credential-key", get(offers::credential_key))
        .route("/state/{key}", get(state::get))
        .route("/committee", get(custody::committee))
        .route("/studies", get(studies::list))
        .route("/studies/{id}", get(studies::get))
        .route("/proposals", get(objects::proposals))
        .route("/proposals/{id}", get(objects::proposal))
        .route("/validators", get(objects::validator_sets))
        .route("/validators/{epoch}", get(objects::validator_set))
        .route("/parameters", get(objects::parameters))
        .route("/parameters/current", get(objects::current_parameters))
        .route("/audits", get(audits::list))
        .route("/audits/{kind}/{id}", get(audits::trail))
        .route("/audits/challenges/{id}/openings", get(audits::openings));
    let routes = Router::new()
        .route("/healthz", get(health::live))
        .route("/readyz", get(health::ready))
        .route("/metrics", get(metrics::get))
        .nest("/api/v1", api)
        // These routes are not nested, since the signature covers the whole path.
        .route(
            "/api/v1/custody/{id}/{version}/{*rest}",
            get(custody::own).put(custody::own).post(custody::own),
        )
        .route(
            "/internal/v1/custody/{id}/{version}/{*rest}",
            get(custody::members).put(custody::members).post(custody::members),
        )
        .route("/api/v1/studies/{id}/evaluations", post(studies::askers))
        .route("/internal/v1/studies/{id}/evaluations", post(studies::members))
        .route("/internal/v1/jobs/{id}/{message}", get(custody::job_message))
        .route("/api/v1/plans/{id}", get(plans::get).put(plans::put).post(contracts::store_plan))
        .route("/internal/v1/plans/{id}", get(plans::stored))
        .route("/internal/v1/requests/{id}/previews", get(previews::for_member))
        .route("/internal/v1/care", post(care::for_member))
        .route("/api/v1/documents/{id}", put(documents::put).get(documents::own))
        .route("/api/v1/documents", post(documents::post))
        .route("/internal/v1/documents/{id}", post(documents::sealed))
        .route("/api/v1/members/{id}/staff", get(staff::list))
        .route("/api/v1/staff/{id}", put(staff::put).post(staff::post))
        .merge(openapi::routes())
        .merge(fhir::routes())
        .merge(beacon::routes())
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
    monotonic_reads::wait_for_height(app, after).await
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
