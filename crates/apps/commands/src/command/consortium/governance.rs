//! `medveil governance`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use medveil_ledger::action::{GovernancePropose, GovernanceVote, ValidatorRotate};
use medveil_ledger::state::proposal::Proposal;
use medveil_ledger::state::validators::Address;
use medveil_ledger::{Measure, OrganisationId};
use medveil_node::keys::{KeyFile, Kind};
use medveil_protocol::{ProposalRecord, Record, paths};
use medveil_response::proposal_number;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::arguments::{ListArgs, ReadOnlyArgs, TransactionArgs};
use super::evidence::time;
use super::labels;
use super::measure::{MeasureCommand, measure};
use super::output::{self, decode};
use super::seat_claim::{CryptoSuiteArg, read_claim, seat_claim};
use crate::node_failure::IntoFailure as _;
use crate::signer::{Receipt, SignArgs, Signer, done};

/// `medveil governance`.
#[derive(Args, Debug)]
pub struct GovernanceArgs {
    /// The command.
    #[command(subcommand)]
    pub command: GovernanceCommand,
}

/// The commands of `medveil governance`.
#[derive(Subcommand, Debug)]
pub enum GovernanceCommand {
    /// Propose a governance action; this counts as your organisation's vote
    #[command(after_help = "Examples:\
                            \n  medveil governance propose suspend-organisation hospital-3 --cause \
                            breach --details-of report.pdf --account administrator.key\
                            \n  medveil governance propose change-parameters expiry-window=2000 \
                            --account administrator.key\
                            \n  medveil governance propose file measure.json --account \
                            administrator.key")]
    Propose(Box<ProposeArgs>),
    /// Vote on a proposal
    #[command(
        after_help = "Example:\n  medveil governance vote 3 --approve --account administrator.key"
    )]
    Vote(VoteArgs),
    /// List proposals, the newest first
    #[command(after_help = "Example:\n  medveil governance list")]
    List(ListArgs),
    /// Show a proposal and the votes on it
    #[command(after_help = "Example:\n  medveil governance show 3")]
    Show {
        /// The proposal's number
        number: u64,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Create a signed validator claim, for `propose seat-validator` and `admit-organisation`
    #[command(after_help = "Example:\
                            \n  medveil governance claim --organisation hospital-6 --node-key \
                            keys/node.key --address node.hospital-6.example:7001 --genesis \
                            genesis.toml --out claim.json\n\n\
                            The node's key stays where it is; the claim is handed to a member that \
                            proposes the seat.")]
    Claim(ClaimArgs),
    /// Change your validator's key or address from the next epoch
    #[command(after_help = "Example:\
                            \n  medveil governance rotate-validator --claim claim.json --account \
                            administrator.key\n\n\
                            Start the node with the new key at the epoch that follows; destroy the \
                            old key then.")]
    RotateValidator {
        /// The claim of the new key (`medveil governance claim`)
        #[arg(long, value_name = "FILE")]
        claim: PathBuf,
        /// The account that signs.
        #[command(flatten)]
        sign: SignArgs,
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
}

/// `medveil governance propose`.
#[derive(Args, Debug)]
pub struct ProposeArgs {
    /// The governance action.
    #[command(subcommand)]
    pub measure: MeasureCommand,
}

/// `medveil governance vote`.
#[derive(Args, Debug)]
#[group(id = "ballot", required = true, multiple = false, args = ["approve", "reject"])]
pub struct VoteArgs {
    /// The proposal's number
    pub number: u64,
    /// Vote for it
    #[arg(long)]
    pub approve: bool,
    /// Vote against it
    #[arg(long)]
    pub reject: bool,
    /// The arguments of every transaction.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// `medveil governance claim`.
#[derive(Args, Debug)]
pub struct ClaimArgs {
    /// The validator's organisation
    #[arg(long, value_name = "NAME")]
    pub organisation: OrganisationId,
    /// The node's key file
    #[arg(long, value_name = "FILE")]
    pub node_key: PathBuf,
    /// The address for other nodes: HOST:PORT
    #[arg(long, value_name = "HOST:PORT")]
    pub address: Address,
    /// The genesis of the chain
    #[arg(long, value_name = "FILE")]
    pub genesis: PathBuf,
    /// The claim
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
}

/// A proposal in a list. Nodes of earlier versions add nothing to it.
type Listed = Record<Proposal, VotingEnd>;

#[derive(serde::Deserialize)]
struct VotingEnd {
    until_ms: Option<u64>,
}

/// Runs the command.
pub fn run(args: &GovernanceArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        GovernanceCommand::Propose(args) => {
            let (measure, common) = measure(&args.measure, console)?;
            propose(measure, common, console)
        }
        GovernanceCommand::Vote(args) => vote(args, console),
        GovernanceCommand::List(args) => {
            let columns = console.say(
                ["number", "measure", "by", "status", "for", "against", "until"],
                ["序号", "措施", "提议方", "状态", "赞成", "反对", "截止"],
            );
            let height =
                args.node.client()?.status().map_err(|error| error.failure(console))?.height;
            output::list(&paths::proposals(), args, &columns, console, |item: &Listed| {
                let value = &item.value;
                let votes = &value.votes;
                let approve = votes.iter().filter(|ballot| ballot.approve).count();
                vec![
                    item.id.clone(),
                    value.measure.name().to_owned(),
                    value.organisation.to_string(),
                    labels::PROPOSAL.label(value.status(height), console),
                    approve.to_string(),
                    (votes.len() - approve).to_string(),
                    item.extra.until_ms.map_or_else(|| value.expires.to_string(), time),
                ]
            })
        }
        GovernanceCommand::Show { number, read } => {
            output::fetch_and_show(&paths::proposal(number), read, console)
        }
        GovernanceCommand::Claim(args) => claim(args, console),
        GovernanceCommand::RotateValidator { claim, sign, json } => {
            let seat = read_claim(claim)?;
            let key = seat.key;
            let answer = Signer::new(sign, console)?.act(ValidatorRotate { seat }, console)?;
            let said = console.say(
                format!("the validator has the key {key} from the next epoch on"),
                format!("验证者自下一纪元起使用公钥 {key}"),
            );
            done(&answer, json!({ "key": key }), &said, *json, console)
        }
    }
}

fn propose(measure: Measure, common: &TransactionArgs, console: &Console) -> Result<(), Failure> {
    let spec = measure.spec();
    let signer = Signer::new(&common.sign, console)?;
    let mut answer = signer.act(GovernancePropose { measure }, console)?;
    let mut number = None;
    // Voters need the number of the proposal. It is not in the receipt but in the event.
    if answer.included.is_some()
        && let Ok(found) =
            signer.client().transaction(&answer.id.to_string(), std::time::Duration::from_secs(5))
    {
        number = decode(&found, console).ok().as_ref().and_then(proposal_number);
        answer = Receipt::new(found, console)?;
    }
    let name = number.map_or_else(|| "?".to_owned(), |number| number.to_string());
    let said = console.say(
        format!("proposal {name}: `{}`, {}", spec.name, spec.doc.en),
        format!("议案 {name}：`{}`，{}", spec.name, spec.doc.zh),
    );
    done(&answer, json!({ "proposal": number, "measure": spec.name }), &said, common.json, console)
}

fn vote(args: &VoteArgs, console: &Console) -> Result<(), Failure> {
    let (proposal, approve) = (args.number, args.approve);
    let signer = Signer::new(&args.common.sign, console)?;
    let answer = signer.act(GovernanceVote { proposal, approve }, console)?;
    let stands = signer.client().get_as::<ProposalRecord>(&paths::proposal(proposal)).ok();
    let status = stands.map(|stands| stands.extra.status);
    let now = labels::PROPOSAL.label(status.as_deref().unwrap_or("?"), console);
    let said = match approve {
        true => console.say(
            format!("voted for proposal {proposal}, which is {now}"),
            format!("已对议案 {proposal} 投赞成票，议案状态：{now}"),
        ),
        false => console.say(
            format!("voted against proposal {proposal}, which is {now}"),
            format!("已对议案 {proposal} 投反对票，议案状态：{now}"),
        ),
    };
    let extra = json!({ "proposal": proposal, "approve": approve, "status": status });
    done(&answer, extra, &said, args.common.json, console)
}

fn claim(args: &ClaimArgs, console: &Console) -> Result<(), Failure> {
    let genesis = super::evidence::genesis(&args.genesis)?;
    let key = KeyFile::read(&args.node_key, Kind::Node).map_err(|refusal| {
        Failure::unusable(console.say(refusal.to_string(), refusal.chinese()))
    })?;
    let address = CryptoSuiteArg::from_genesis(&genesis).seat_address(&key, args.address.clone());
    let claim = seat_claim(&key, genesis.chain_id(), args.organisation, address)?;
    let text = serde_json::to_string_pretty(&claim).map_err(Failure::unusable)? + "\n";
    medveil_steward::command::write_new(&args.out, text.as_bytes(), args.overwrite, false)?;
    console.note(console.say(
        format!(
            "{} written: the key {} asks for the seat of `{}`",
            args.out.display(),
            claim.key,
            args.organisation
        ),
        format!(
            "{} 已写入：公钥 {} 申请 `{}` 的席位",
            args.out.display(),
            claim.key,
            args.organisation
        ),
    ));
    Ok(())
}
