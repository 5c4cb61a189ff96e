//! The runs of hosted projects that wait for a reviewer, or for their author.
//!
//! The ledger does not learn when a script ends, because its author could read a value from that
//! time. So a runner keeps telling its own node, which alone has these duties.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use medveil_ledger::{
    AccountId, ObjectRef,
    state::{
        account::Account, contract::Contract, hosting::Hosting, project::Project, request::Request,
    },
};
use medveil_protocol::{DutyKind, OpenRun};

use super::{DutyError, OpenDuty, matter::read};
use crate::Node;

/// The latest report of each runner.
#[derive(Default)]
pub(crate) struct RunReports(Mutex<BTreeMap<AccountId, Vec<OpenRun>>>);

impl RunReports {
    pub(super) async fn duties(&self, node: &Node) -> Result<Vec<OpenDuty>, DutyError> {
        let reports = self.lock().clone();
        let mut duties = Vec::new();
        for (runner, runs) in &reports {
            for run in runs {
                duties.extend(run_duties(node, *runner, run).await?);
            }
        }
        Ok(duties)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<AccountId, Vec<OpenRun>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Node {
    /// Replaces an account's report. It counts only for projects whose runner that account is.
    pub fn report_runs(&self, runner: AccountId, runs: Vec<OpenRun>) {
        self.run_reports().lock().insert(runner, runs);
    }
}

async fn run_duties(
    node: &Node,
    runner: AccountId,
    run: &OpenRun,
) -> Result<Vec<OpenDuty>, DutyError> {
    let OpenRun { project, number, .. } = *run;
    let mut duties = Vec::new();
    let Some(request) = read::<Request>(node, &project).await? else { return Ok(duties) };
    let contract = read::<Contract>(node, &request.ask.contract).await?;
    let hosting = read::<Hosting>(node, &request.ask.contract).await?;
    let Some((hosting, contract)) = hosting.filter(|it| it.runner == runner).zip(contract) else {
        return Ok(duties);
    };
    let team = read::<Project>(node, &project).await?.unwrap_or_else(|| Project::new(&request));

    let (kind, awaited, sender) = if run.is_held {
        let mut reviewers = &hosting.reviewers - &run.approved_by;
        reviewers.remove(&run.author);
        (DutyKind::OutputReview, reviewers, request.organisation)
    } else {
        (DutyKind::ScriptResult, [run.author].into(), hosting.host)
    };
    let (object, page) =
        (ObjectRef::request(project), format!("/requests/{project}/study/runs/{number}"));
    for id in awaited {
        let Some(account) = read::<Account>(node, &id).await? else { continue };

        // A reviewer may have joined the team since, or the author may have left it.
        let is_in_team = team.includes(id, &account, &request, &contract.terms);
        if is_in_team == run.is_held || account.closed.is_some() {
            continue;
        }
        let key = format!("run/{project}/{number}/{id}");
        let mut open = OpenDuty::new(kind, account.organisation, object, &key, &page);
        (open.assignee, open.duty.requested_by) = (Some(id), Some(sender));
        duties.push(open);
    }
    Ok(duties)
}
