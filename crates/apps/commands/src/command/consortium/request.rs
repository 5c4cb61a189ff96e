//! `medveil request`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use medveil_ledger::action::{RequestCancel, RequestSubmit, RequestVote};
use medveil_ledger::state::request::{Ask, Request, RequestStatus, Subject};
use medveil_ledger::view::{Stage, Step};
use medveil_ledger::vocabulary::{Condition, DataClass, Purpose};
use medveil_ledger::{AccountId, Digest, ObjectRef, OrganisationId, RequestId};
use medveil_protocol::{DatasetDelivery, DeliveryStatus, Record, RequestRecord, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use super::application::{self, ApplicationArgs};
use super::arguments::{
    ListArgs, ReadOnlyArgs, TransactionArgs, bounded, digest_of, parse_epsilon, vocabulary,
};
use super::contract::Terms;
use super::labels::{self, Label as _};
use super::output::{self, decode, get};
use super::references::IdOrLabel;
use super::request_lookup::IdOrContract;
use super::selection;
use super::view;
use crate::signer::{Signer, done};

/// `medveil request`.
#[derive(Args, Debug)]
pub struct RequestArgs {
    /// The command.
    #[command(subcommand)]
    pub command: RequestCommand,
}

/// The commands of `medveil request`.
#[derive(Subcommand, Debug)]
pub enum RequestCommand {
    /// Apply for data under a contract; decided at once, or after the committee's vote
    #[command(after_help = "Examples:\
                            \n  medveil request submit hospital-1/diabetes-2026 --ethics-of \
                            approval.pdf --epsilon 1 --account researcher.key\
                            \n  medveil request submit hospital-1/consultation --patient \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --account doctor.key\n\n\
                            By default, the request covers all of the contract's datasets, \
                            purposes and classes. A refusal shows its reason, and is recorded on \
                            the ledger.")]
    Submit(Box<SubmitArgs>),
    /// Estimate how many consenting patients meet a selection, before you apply
    #[command(after_help = "Example:\n  medveil request count hospital-1/research --select \
                            cohort.toml --ethics-of approval.pdf --account researcher.key")]
    Count(Box<selection::CountArgs>),
    /// List requests, the newest first
    #[command(after_help = "Example:\n  medveil request list --organisation research-1")]
    List(ListArgs),
    /// Show a request, its votes and the decision
    #[command(after_help = "Example:\
                            \n  medveil request show \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08")]
    Show {
        /// The request's id
        #[arg(value_parser = super::references::request_id)]
        request: RequestId,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Read a request's application, its documents and the reasons for votes
    #[command(after_help = "Example:\
                            \n  medveil request read hospital-1/research --applicant institute")]
    Read(application::ReadArgs),
    /// Add the application to a submitted request, or the reason to a vote
    #[command(after_help = "Example:\n  medveil request attach hospital-1/research --applicant \
                            institute --reason 'The approval has expired.'")]
    Attach(Box<application::AttachArgs>),
    /// Vote on a request as a member of the contract's committee
    #[command(after_help = "Example:\
                            \n  medveil request vote \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --approve --account administrator.key")]
    Vote(VoteArgs),
    /// Cancel a request
    #[command(after_help = "Example:\
                            \n  medveil request cancel \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --account researcher.key\n\n\
                            The privacy budget is refunded only if nothing was released.")]
    Cancel {
        /// The request's id
        #[arg(value_parser = super::references::request_id)]
        request: RequestId,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
}

/// `medveil request submit`.
#[derive(Args, Debug)]
#[command(mut_arg("title", |title| title.conflicts_with("no_wait")))]
pub struct SubmitArgs {
    /// The contract: OWNER/LABEL or its id
    pub contract: IdOrLabel,
    /// The use.
    #[command(flatten)]
    pub used: UseArgs,
    /// What the committee reads.
    #[command(flatten)]
    pub application: ApplicationArgs,
    /// The patient's handle, for a view-only contract
    #[arg(long, value_name = "HANDLE")]
    pub patient: Option<AccountId>,
    /// The salt that patient and hospital share, for a consent to one study alone
    #[arg(long, value_name = "HEX", requires = "patient")]
    pub salt: Option<Digest>,
    /// The criteria, period, columns and precisions, in TOML [default: all that the contract gives]
    #[arg(long, value_name = "FILE", conflicts_with_all = ["patient", "query_of"])]
    pub select: Option<PathBuf>,
    /// A file whose SHA-256 goes on the ledger, so put something random into it; unlike --select,
    /// it does not limit the release
    #[arg(long, value_name = "FILE")]
    pub query_of: Option<PathBuf>,
    /// The requested epsilon
    #[arg(long, value_name = "EPSILON", default_value = "0", value_parser = parse_epsilon)]
    pub epsilon: u64,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// The datasets and the use that a request or a job names.
#[derive(Args, Debug)]
pub struct UseArgs {
    /// The datasets, as OWNER/LABEL or by id [default: the contract's]
    #[arg(long, value_name = "DATASET", num_args = 1..)]
    pub dataset: Vec<IdOrLabel>,
    /// The purposes [default: the contract's]
    #[arg(
        long, value_name = "PURPOSE", value_delimiter = ',',
        value_parser = vocabulary(Purpose::ALL, Purpose::name)
    )]
    pub purpose: Vec<Purpose>,
    /// The classes of data [default: the contract's]
    #[arg(
        long, value_name = "CLASS", value_delimiter = ',',
        value_parser = vocabulary(DataClass::ALL, DataClass::name)
    )]
    pub class: Vec<DataClass>,
    /// Declare a commercial use
    #[arg(long)]
    pub commercial: bool,
    /// The conditions that you accept [default: the contract's conditions on the recipient]
    #[arg(
        long, value_name = "CONDITION", value_delimiter = ',',
        value_parser = vocabulary(Condition::ALL, Condition::name)
    )]
    pub undertake: Vec<Condition>,
    /// The approval of an ethics committee; its SHA-256 goes on the ledger
    #[arg(long, value_name = "FILE")]
    pub ethics_of: Option<PathBuf>,
    /// For a use abroad: the security assessment; its SHA-256 goes on the ledger
    #[arg(long, value_name = "FILE")]
    pub abroad: Option<PathBuf>,
}

/// `medveil request vote`.
#[derive(Args, Debug)]
#[group(id = "ballot", required = true, multiple = false, args = ["approve", "reject"])]
pub struct VoteArgs {
    /// The request's id, or with --applicant its contract as OWNER/LABEL
    #[arg(value_parser = IdOrContract::parse_request)]
    pub request: IdOrContract<RequestId>,
    /// Vote on this organisation's only pending request under the contract
    #[arg(long, value_name = "NAME")]
    pub applicant: Option<OrganisationId>,
    /// Vote for it
    #[arg(long)]
    pub approve: bool,
    /// Vote against it
    #[arg(long)]
    pub reject: bool,
    /// Your reason, which the applicant, the data owners and the committee can read
    #[arg(long, value_name = "TEXT", conflicts_with = "no_wait")]
    pub reason: Option<String>,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// Runs the command.
pub fn run(args: &RequestArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        RequestCommand::Submit(args) => submit(args, console),
        RequestCommand::Count(args) => selection::count(args, console),
        RequestCommand::List(args) => {
            let columns = console.say(
                ["organisation", "purposes", "status", "reason", "contract", "id"],
                ["机构", "用途", "状态", "原因", "合同", "标识"],
            );
            output::list(&paths::requests(), args, &columns, console, |item: &RequestRecord| {
                let value = &item.value;
                let progress = item.delivery().map(|delivery| delivery.status);
                let (status, reason) =
                    match obstacles(item).find(|part| Some(part.status) == progress) {
                        Some(part) => (part.status.name(), part.reason.as_deref()),
                        None => (value.status.name(), reason(&value.status)),
                    };
                let status = match item.extra.stage {
                    Some(stage @ (Stage::Frozen | Stage::Expired | Stage::ContractAmended)) => {
                        stage.label(console)
                    }
                    Some(Stage::Ended) if value.is_open(0) => Stage::Ended.label(console),
                    _ => labels::REQUEST.label(status, console),
                };
                vec![
                    value.organisation.to_string(),
                    output::join(
                        value.ask.purposes.iter().map(|purpose| purpose.label(console)),
                        " ",
                    ),
                    status,
                    reason.unwrap_or_default().to_owned(),
                    value.ask.contract.to_string(),
                    item.id.clone(),
                ]
            })
        }
        RequestCommand::Show { request, read } => {
            let client = read.node.client()?;
            let found = get(&client, &paths::request(request), console)?;
            let view =
                view::for_reader((&client, &read.node), ObjectRef::request(*request), console);
            view::print_with((found, view?), read.json, console, show)
        }
        RequestCommand::Read(args) => application::read(args, console),
        RequestCommand::Attach(args) => application::attach(args, console),
        RequestCommand::Vote(args) => vote(args, console),
        RequestCommand::Cancel { request, common } => {
            let signer = Signer::new(&common.sign, console)?;
            let (object, account) = (ObjectRef::request(*request), Some(signer.account()));
            let before = view::read(signer.client(), object, account, console).unwrap_or_default();
            let answer = signer.act(RequestCancel { request: *request }, console)?;
            if let Some(consequences) = before.and_then(|view| view.offer(Step::Withdraw)) {
                view::consequences(consequences, console).iter().for_each(|it| console.note(it));
            }
            let said = console
                .say(format!("request/{request} taken back"), format!("已撤销 request/{request}"));
            done(&answer, json!({ "request": request }), &said, common.json, console)
        }
    }
}

/// The datasets of a request whose releases wait or have failed.
fn obstacles(request: &RequestRecord) -> impl Iterator<Item = &DatasetDelivery> {
    let parts = request.delivery().into_iter().flat_map(|delivery| &delivery.datasets);
    parts.filter(|part| part.reason.is_some())
}

fn show(request: &Value, console: &Console) -> Result<(), Failure> {
    output::show(request, console)?;
    let request: RequestRecord = decode(request, console)?;
    for part in obstacles(&request) {
        let (dataset, status) = (part.dataset, labels::REQUEST.label(part.status.name(), console));
        let [reason, en, zh] =
            [&part.reason, &part.detail, &part.detail_zh].map(|text| output::text(text.as_ref()));
        console.print(console.say(
            format!("dataset/{dataset}: {status}: {en} ({reason})"),
            format!("dataset/{dataset}：{status}：{zh}（{reason}）"),
        ))?;
    }
    let has_failed =
        request.delivery().is_some_and(|delivery| delivery.status == DeliveryStatus::Failed);
    if !has_failed || !request.value.released.is_empty() {
        return Ok(());
    }
    match request.value.status {
        RequestStatus::Granted(_) => {
            let advice = console.text("To get the privacy budget back: ", "如需退还隐私预算：");
            console.print(format!("{advice}medveil request cancel {}", request.id))
        }
        RequestStatus::Ended { .. } => {
            console.print(console.text("The privacy budget was returned.", "隐私预算已退还。"))
        }
        _ => Ok(()),
    }
}

/// The status of a request, or `None` if the node does not show it yet.
pub fn decision(signer: &Signer, id: RequestId) -> Option<RequestStatus> {
    let found = signer.client().get_as::<Record<Request>>(&paths::request(id));
    Some(found.ok()?.value.status)
}

/// The name of a status, or `?` if it is unknown.
pub fn status(status: Option<&RequestStatus>) -> &'static str {
    status.map_or("?", RequestStatus::name)
}

/// The name of the reason why a request was refused or ended.
pub fn reason(status: &RequestStatus) -> Option<&str> {
    match status {
        RequestStatus::Refused { reason, .. } | RequestStatus::Ended { reason, .. } => Some(reason),
        _ => None,
    }
}

/// The digest of a request for everything that the contract provides. It needs no secrecy.
pub fn whole_query() -> Digest {
    Digest::of("medveil/query/1", &[b"all that the contract gives"])
}

impl UseArgs {
    /// A request for all that a contract gives for this use, without privacy loss.
    pub fn ask(
        &self,
        signer: &Signer,
        contract: IdOrLabel,
        console: &Console,
    ) -> Result<Ask, Failure> {
        let contract = contract.contract(signer.chain());
        let Terms { revision, terms } = Terms::of(signer.client(), contract, console)?;
        let undertakings = match self.undertake.as_slice() {
            // The ledger refuses requests without the undertakings that the contract requires.
            [] => terms
                .conditions
                .iter()
                .copied()
                .filter(|condition| condition.is_undertaken())
                .collect(),
            said => said.to_vec(),
        };
        Ok(Ask {
            contract,
            revision,
            datasets: match self.dataset.as_slice() {
                [] => terms.datasets.clone(),
                named => {
                    bounded("dataset", named.iter().map(|dataset| dataset.dataset(signer.chain())))?
                }
            },
            purposes: match self.purpose.as_slice() {
                [] => bounded("purpose", terms.purposes.iter().copied())?,
                named => bounded("purpose", named.iter().copied())?,
            },
            classes: match self.class.as_slice() {
                [] => terms.classes.clone(),
                named => bounded("class", named.iter().copied())?,
            },
            commercial: self.commercial,
            undertakings: bounded("undertake", undertakings)?,
            ethics: self.ethics_of.as_deref().map(digest_of).transpose()?,
            abroad: self.abroad.as_deref().map(digest_of).transpose()?,
            subject: Subject::Cohort,
            query: whole_query(),
            epsilon: 0,
        })
    }
}

fn submit(args: &SubmitArgs, console: &Console) -> Result<(), Failure> {
    let selected = args.select.as_deref().map(selection::read).transpose()?;
    let signer = Signer::new(&args.common.sign, console)?;
    let whole = args.used.ask(&signer, args.contract, console)?;
    let (contract, revision) = (whole.contract, whole.revision);
    let mut ask = Ask {
        subject: match args.patient {
            Some(patient) => Subject::Patient { patient, salt: args.salt },
            None => Subject::Cohort,
        },
        query: args.query_of.as_deref().map_or_else(|| Ok(whole_query()), digest_of)?,
        epsilon: args.epsilon,
        ..whole
    };
    if let Some(selected) = &selected {
        selection::bind(selected, &mut ask, &signer, console)?;
    }
    let document = args.application.upload(&signer, &ask, console)?;
    let answer = signer.act(RequestSubmit { ask }, console)?;
    let id = RequestId(answer.id.0);
    application::complete(document, &signer, id, console)?;
    let decision = decision(&signer, id);
    let status = status(decision.as_ref());
    let state = labels::REQUEST.label(status, console);
    let said = console.say(format!("request/{id} is {state}"), format!("request/{id}：{state}"));
    let extra = json!({
        "request": id, "contract": contract, "revision": revision, "status": status,
        "decision": decision,
    });
    done(&answer, extra, &said, args.common.json, console)
}

fn vote(args: &VoteArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    let (request, approve) =
        (args.request.pending(args.applicant, &signer, console)?, args.approve);
    if approve {
        selection::check_enforced(request, &signer, console)?;
    }
    let document = application::upload_reason(args.reason.as_deref(), &signer, request, console)?;
    let answer = signer.act(RequestVote { request, approve }, console)?;
    application::complete(document, &signer, request, console)?;
    let record = decision(&signer, request);
    let (now, why) = (status(record.as_ref()), record.as_ref().and_then(reason));
    let because = why.as_ref().map(|why| format!(" ({why})")).unwrap_or_default();
    let state = labels::REQUEST.label(now, console);
    let said = match approve {
        true => console.say(
            format!("voted for request/{request}, which is {state}{because}"),
            format!("已对 request/{request} 投赞成票，申请状态：{state}{because}"),
        ),
        false => console.say(
            format!("voted against request/{request}, which is {state}{because}"),
            format!("已对 request/{request} 投反对票，申请状态：{state}{because}"),
        ),
    };
    let extra = json!(
        { "request": request, "approve": approve, "status": now, "reason": why, "decision": record }
    );
    done(&answer, extra, &said, args.common.json, console)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_is_a_word_whether_or_not_it_says_more() {
        assert_eq!(status(Some(&RequestStatus::Pending)), "pending");
        let refused = RequestStatus::Refused { reason: "decision.coverage".to_owned(), at: 7 };
        assert_eq!(
            (status(Some(&refused)), reason(&refused)),
            ("refused", Some("decision.coverage"))
        );
        assert_eq!(reason(&RequestStatus::Cancelled { at: 7 }), None);
        assert_eq!(status(None), "?");
    }
}
