//! Runs the shared response with the visitor's rights, and collects the actions that they can sign.

use std::time::Duration;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use medveil_incidents::{Case, Impact, Notice, Progress, Remedy, Step};
use medveil_ledger::{
    AccountId, Action, Genesis, IncidentId, ObjectRef, OrganisationId, PublicKey, Suite,
};
use medveil_protocol::{Empty, WithProof};
use medveil_response::{Api, ErrorKind, Frontend, Inquiry, Response, Signed};
use medveil_words::Words;
use serde::de::DeserializeOwned;
use tokio::{runtime::Handle, sync::Semaphore};

use crate::{
    actor::{self, Actor},
    names::Names,
    pages::new_key,
    signing::unreadable,
    visit::{Fault, Visit},
};

/// How much of a response to compute. Each level includes the ones before it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Depth {
    Containment,
    Findings,
    Report,
}

/// The state of a response.
pub(super) struct Plan {
    pub(super) steps: Vec<Step>,
    /// The actions of the steps that the visitor can take now.
    pub(super) actions: Vec<(Step, Action)>,
    pub(super) incident: Option<IncidentId>,
    /// A failed inquiry must not hold up containment, so it has its own result.
    pub(super) findings: Result<Findings, Fault>,
}

#[derive(Default)]
pub(super) struct Findings {
    pub(super) affected: Impact,
    pub(super) notices: Vec<Notice>,
    pub(super) report: String,
}

/// The inputs of a response besides the statement.
#[derive(Clone, Copy)]
pub(super) struct Choices {
    pub(super) keep_release: bool,
    /// The key with which this browser has replaced the stolen one.
    pub(super) new_key: Option<PublicKey>,
}

impl Plan {
    pub(super) async fn new(
        visit: &Visit,
        case: &Case,
        choices: Choices,
        depth: Depth,
    ) -> Result<Self, Fault> {
        // A plan holds a blocking thread while the API needs others from the same pool.
        static RUNNING: Semaphore = Semaphore::const_new(4);
        let account = Actor::for_action(visit, "incident.report").await?.accounts[0];
        let (names, runtime, case) = (Names::ask(visit).await?, Handle::current(), case.clone());
        let browser =
            Browser { visit: visit.clone(), runtime, names, choices, actions: Vec::new() };
        let permit = RUNNING.acquire().await;
        let plan = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            // The signing page asks for a master key if an action needs one.
            let mut response = Response::new(browser, account, true)?;
            response.contain(&case, false)?;
            let findings = match depth {
                Depth::Containment => Ok(Findings::default()),
                _ => inquire(&mut response, &case, depth),
            };
            let Response { steps, incident, frontend, .. } = response;
            Ok(Self { steps, actions: frontend.actions, incident, findings })
        });
        plan.await.map_err(|_| unreadable(visit))?
    }
}

fn inquire(response: &mut Response<Browser>, case: &Case, depth: Depth) -> Result<Findings, Fault> {
    let (browser, incident) = (&response.frontend, response.incident);
    let genesis = browser.genesis()?;
    let mut inquiry = Inquiry::new(browser, &genesis, browser.visit.language);
    let (focus, affected) = inquiry.find(incident, Some(case), response.safe_from)?;
    let notices = affected.notices(case, incident, &response.steps, &inquiry.records);
    let mut report = String::new();
    if depth == Depth::Report {
        inquiry.tell(focus, &affected)?;
        let checked = inquiry.dossier.prove(&genesis);
        report = checked.map_err(|error| browser.error(ErrorKind::Refused, error.words()))?.page();
    }
    response.reseal(case, &affected)?;
    response.notify(&affected)?;
    Ok(Findings { affected, notices, report })
}

/// A front end that defers every signature to the signing page.
struct Browser {
    visit: Visit,
    runtime: Handle,
    names: Names,
    choices: Choices,
    actions: Vec<(Step, Action)>,
}

impl Api for Browser {
    type Error = Fault;

    fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Fault> {
        for _ in 0..RETRIES {
            match self.runtime.block_on(self.visit.get(path)) {
                Err(fault) if TRANSIENT.contains(&fault.problem.code.as_str()) => {
                    std::thread::sleep(RETRY_INTERVAL);
                }
                answer => return answer,
            }
        }
        self.runtime.block_on(self.visit.get(path))
    }

    fn find<T: DeserializeOwned>(&self, path: &str) -> Result<Option<T>, Fault> {
        match self.get(path) {
            Err(fault) if fault.problem.status == 404 => Ok(None),
            answer => answer.map(Some),
        }
    }

    fn evidence(&self, path: &str) -> Result<Vec<u8>, Fault> {
        let separator = if path.contains('?') { '&' } else { '?' };
        let proof = self.get::<WithProof<Empty>>(&format!("{path}{separator}proof=1"))?.proof;
        let file = proof.and_then(|proof| STANDARD.decode(proof.evidence).ok());
        file.ok_or_else(|| unreadable(&self.visit))
    }

    fn genesis(&self) -> Result<Genesis, Fault> {
        Genesis::from_toml(&self.get::<String>("genesis")?).map_err(|_| unreadable(&self.visit))
    }

    fn error(&self, kind: ErrorKind, message: Words) -> Fault {
        let mut fault = actor::refused(&self.visit, "case.refused", message);
        fault.problem.status = if kind == ErrorKind::Refused { 422 } else { 502 };
        fault
    }

    fn is_refusal(fault: &Fault) -> bool {
        fault.problem.status < 500 && !matches!(fault.problem.status, 401 | 429)
    }
}

impl Frontend for Browser {
    fn sign(&mut self, remedy: Remedy, object: ObjectRef, action: Action) -> Result<Signed, Fault> {
        let step = Step::new(remedy, object, Progress::Would);
        self.actions.push((step.clone(), action));
        Ok((step, None))
    }

    /// The action is built later, from the key that the browser generates.
    fn replace_keys(&mut self, account: AccountId, _: Suite) -> Result<Signed, Fault> {
        Ok((Step::new(Remedy::ReplaceKeys, ObjectRef::account(account), Progress::Would), None))
    }

    fn replacement_key(&self) -> Result<Option<(PublicKey, String)>, Fault> {
        Ok(self.choices.new_key.map(|key| (key, new_key::file_name(&key))))
    }

    fn keeps_release(&self) -> bool {
        self.choices.keep_release
    }

    fn name(&self, organisation: OrganisationId) -> String {
        self.names.of(organisation.as_str()).to_owned()
    }
}

/// A proof follows its block, and a long inquiry can reach the rate limit.
const TRANSIENT: [&str; 2] = ["proof.not_ready", "request.too_many"];
const RETRIES: usize = 40;
const RETRY_INTERVAL: Duration = Duration::from_millis(250);
