//! The pages, one file for each subject.

mod admission;
mod alerts;
pub(crate) mod application;
mod approvals;
mod ballot;
mod block_time;
mod care;
mod cases;
mod catalogue;
mod challenges;
mod changes;
mod citation;
mod concerned;
mod contracts;
mod custody;
mod datasets;
mod deletions;
mod deliveries;
mod design;
mod destructions;
mod details;
mod dossier;
mod downloads;
mod duties;
mod electorate;
mod evidence;
mod exports;
mod extensions;
mod freezes;
mod front_desk;
mod home;
mod hosted_study;
mod hosting;
mod incidents;
pub(crate) mod jobs;
mod ledger;
mod members;
mod new_key;
mod overview;
mod patients;
mod previews;
mod progress;
mod projects;
mod proposals;
mod provenance;
mod publication;
mod recipients;
mod releases;
mod requests;
mod reviews;
mod sandboxes;
mod search;
mod settlements;
mod sign_in;
mod sources;
mod staff;
mod standing;
mod statement;
mod status;
mod surveillance;
mod trail;
mod variables;
mod views;
pub(crate) mod wallet;

use axum::{Router, response::Response};
use medveil_ledger::Text;

use crate::{Console, node::Problem, page, visit::Visit};

pub(crate) fn routes() -> Router<Console> {
    let subjects = [
        admission::routes(),
        alerts::routes(),
        application::routes(),
        approvals::routes(),
        ballot::routes(),
        care::routes(),
        cases::routes(),
        challenges::routes(),
        contracts::routes(),
        custody::routes(),
        datasets::routes(),
        deletions::routes(),
        deliveries::routes(),
        design::routes(),
        downloads::routes(),
        destructions::routes(),
        evidence::routes(),
        exports::routes(),
        extensions::routes(),
        freezes::routes(),
        front_desk::routes(),
        home::routes(),
        hosted_study::routes(),
        incidents::routes(),
        jobs::routes(),
        ledger::routes(),
        members::routes(),
        overview::routes(),
        patients::routes(),
        publication::routes(),
        projects::routes(),
        proposals::routes(),
        recipients::routes(),
        releases::routes(),
        requests::routes(),
        reviews::routes(),
        sandboxes::routes(),
        search::routes(),
        settlements::routes(),
        sign_in::routes(),
        sources::routes(),
        staff::routes(),
        standing::routes(),
        status::routes(),
        surveillance::routes(),
        trail::routes(),
        wallet::routes(),
    ];
    subjects.into_iter().fold(Router::new(), Router::merge)
}

/// The page for an address that has none.
pub(crate) async fn not_found(visit: Visit) -> Response {
    const TITLE: Text = Text { en: "Page not found", zh: "页面不存在" };
    page::fault((*visit).clone(), &Problem::new(404, "request.no_such_path", TITLE))
}
