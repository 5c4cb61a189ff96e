//! Incident response, from the report to the notices. The steps are those of `medveil emergency`.

mod chooser;
mod files;
mod page;
mod plan;
mod statement;
mod steps;

use axum::{Router, routing::get};
use maud::{Html, html};
use medveil_incidents::{Case, Emergency};
use medveil_ledger::{ObjectKind, ObjectRef};
use medveil_protocol::{CaseFile, List};

use crate::{
    Console,
    signing::unreadable,
    visit::{Fault, Look, Visit, part},
};

pub(super) use chooser::entry_points;

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/cases/choose", get(chooser::choose))
        .route("/cases/statement", get(statement::show).post(statement::save))
        .route("/cases/{id}", get(page::show))
        .route("/cases/{id}/sign", get(steps::sign).post(steps::sign))
        .route("/cases/{id}/file", get(files::download))
}

/// A case of the visitor's organisation.
#[derive(Clone)]
pub(super) struct Stored {
    file: CaseFile,
    pub(super) case: Case,
}

impl Stored {
    /// All cases, newest first.
    pub(super) async fn all(visit: &Visit) -> Result<Vec<Self>, Fault> {
        let files = visit.allowed::<List<CaseFile>>("cases").await?.unwrap_or_default();
        let mut all: Vec<Self> = files.items.into_iter().filter_map(Self::parse).collect();
        all.sort_by_key(|stored| std::cmp::Reverse(stored.case.discovered_ms));
        Ok(all)
    }

    async fn find(visit: &Visit, id: &str) -> Result<Self, Fault> {
        Self::parse(visit.get(format!("cases/{}", part(id))).await?)
            .ok_or_else(|| unreadable(visit))
    }

    fn parse(file: CaseFile) -> Option<Self> {
        Some(Self { case: Case::parse(&file.latest.statement).ok()?, file })
    }

    pub(super) fn path(&self) -> String {
        format!("/cases/{}", self.file.id)
    }

    pub(super) fn title(&self, look: &Look) -> &'static str {
        match self.case.emergency {
            Emergency::LeakedRelease => look.say("Data leak", "数据泄露"),
            other => other.title().in_language(look.language),
        }
    }
}

/// The link that reports an emergency about an object, if its kind can have one.
pub(super) fn report_link(look: &Look, object: ObjectRef) -> Html {
    html! {
        @if let Some(emergency) = emergency_of(object.kind) {
            a href=(statement_path(object)) { (report_label(look, emergency)) }
        }
    }
}

pub(super) fn statement_path(object: impl ToString) -> String {
    format!("/cases/statement?object={}", part(&object.to_string()))
}

pub(super) fn emergency_of(kind: ObjectKind) -> Option<Emergency> {
    Emergency::ALL.iter().copied().find(|emergency| emergency.about() == kind)
}

fn report_label(look: &Look, emergency: Emergency) -> &'static str {
    match emergency {
        Emergency::StolenKey => look.say("Report a stolen key", "报告密钥被盗"),
        Emergency::BreachedMember => look.say("Report an intrusion", "报告系统入侵"),
        Emergency::LeakedRelease => look.say("Report a leak", "报告数据泄露"),
        Emergency::FaultyContract => look.say("Report a faulty contract", "报告合同缺陷"),
    }
}
