//! The verdict on a release and the table of what leaves, as its report has them.

use maud::{Html, html};
use medveil_ledger::state::request::Request;
use medveil_protocol::ReleaseStatement;
use medveil_report::html::decision;
use medveil_report::{Conclusion, Statement, knowledge, percent_found};
use tokio::time::{Duration, Instant, timeout_at};

use super::requests::purposes;
use crate::{
    names::Names,
    visit::{Look, Visit, part},
};

/// How long a page waits for the owners' nodes.
pub(super) const TIMEOUT: Duration = Duration::from_secs(5);

/// Who gets a release and why, in the visitor's language.
pub(super) struct Handover {
    pub(super) recipient: String,
    pub(super) purpose: String,
}

impl Handover {
    pub(super) fn for_request(
        look: &Look,
        names: &Names,
        request: &Request,
        host: Option<medveil_ledger::OrganisationId>,
    ) -> Handover {
        let recipient = names.of(host.unwrap_or(request.organisation).as_str()).to_owned();
        Handover { recipient, purpose: purposes(look, request) }
    }
}

/// The statement on a posted release, if the visitor may read it and its owner answers in time.
pub(super) async fn fetch(visit: &Visit, release: &str, deadline: Instant) -> Option<Statement> {
    if Instant::now() >= deadline {
        return None;
    }
    let answer = visit.get::<Statement>(format!("releases/{}/statement", part(release)));
    timeout_at(deadline, answer).await.ok()?.ok()
}

/// `None` if another member's node has sent what this one cannot read.
pub(super) fn decode(message: &ReleaseStatement) -> Option<Statement> {
    serde_json::from_value(serde_json::json!(message)).ok()
}

pub(super) fn section(look: &Look, statement: &Statement, handover: Option<&Handover>) -> Html {
    let mut manifest = statement.manifest.clone();
    manifest.recipient = handover.map(|to| to.recipient.clone());
    manifest.purpose = handover.map(|to| to.purpose.clone());
    decision(&statement.conclusion, &manifest, look.language)
}

/// The figures of the verdict, for a cell of a list.
pub(super) fn risks(look: &Look, conclusion: &Conclusion) -> Html {
    let grades = [conclusion.grade(conclusion.knows), conclusion.further_grade()];
    html! {
        @if conclusion.is_draft() { strong { (look.say("Draft", "草稿")) } }
        @for grade in grades.into_iter().flatten() {
            div { (percent_found(grade)) " % " small { (look.text(&knowledge(grade.knows))) } }
        }
        @if !conclusion.not_measured.is_empty() {
            small { (look.say("Some files were not measured.", "部分文件未经度量。")) }
        }
    }
}
