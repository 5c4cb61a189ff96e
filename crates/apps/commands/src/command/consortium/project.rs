//! `medveil project`: the team, term and deliveries of a granted request for a cohort.

use std::collections::BTreeSet;

use clap::{Args, Subcommand};
use medveil_client::Client;
use medveil_ledger::action::{
    ProjectOrder, ProjectRefuseRenewal, ProjectRenew, ProjectSchedule, ProjectSetTeam,
};
use medveil_ledger::state::project::{Deliveries, Project};
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::{Request, RequestStatus};
use medveil_ledger::{AccountId, ObjectRef, ReleaseId, RequestId};
use medveil_protocol::{Record, View, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::arguments::{ReadOnlyArgs, TransactionArgs, bounded, parse_span};
use super::evidence::time;
use super::labels;
use super::output::{self, find, get};
use super::release::percent;
use super::request_lookup::IdOrContract;
use super::view;
use crate::signer::{SignArgs, Signer, done};

/// `medveil project`.
#[derive(Args, Debug)]
pub struct ProjectArgs {
    /// The command.
    #[command(subcommand)]
    pub command: ProjectCommand,
}

/// The commands of `medveil project`.
#[derive(Subcommand, Debug)]
pub enum ProjectCommand {
    /// Show a project's team, term, schedule, latest deliveries and open deletions
    #[command(after_help = "Example:\n  medveil project show \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08")]
    Show {
        /// The id of the project's request, or the contract (OWNER/LABEL) of your only granted
        /// request
        #[arg(value_parser = IdOrContract::parse_request)]
        project: IdOrContract<RequestId>,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Order a delivery of the latest data
    #[command(after_help = "Example:\
                            \n  medveil project order hospital-1/research \
                            --account researcher.key")]
    Order(Target),
    /// Order deliveries at regular intervals, or stop them
    #[command(after_help = "Example:\n  medveil project schedule hospital-1/research --every 30d \
                            --account researcher.key")]
    Schedule {
        /// The project.
        #[command(flatten)]
        target: Target,
        /// The interval, such as 30d; at least 1d
        #[arg(long, value_name = "SPAN", value_parser = parse_span)]
        #[arg(required_unless_present = "stop", conflicts_with = "stop")]
        every: Option<u64>,
        /// End the schedule
        #[arg(long)]
        stop: bool,
    },
    /// Add colleagues to the team, or remove them
    #[command(after_help = "Example:\n  medveil project team hospital-1/research --add \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --account researcher.key")]
    Team {
        /// The project.
        #[command(flatten)]
        target: Target,
        /// The ids of the accounts that join
        #[arg(long, value_name = "ID", value_delimiter = ',', required_unless_present = "remove")]
        add: Vec<AccountId>,
        /// The ids of the accounts that leave
        #[arg(long, value_name = "ID", value_delimiter = ',')]
        remove: Vec<AccountId>,
    },
    /// Ask for a new term before the present one ends, or vote on it for the committee
    #[command(after_help = "Example:\
                            \n  medveil project renew hospital-1/research \
                            --account researcher.key")]
    Renew {
        /// The project.
        #[command(flatten)]
        target: Target,
        /// Approve a pending renewal as a member of the contract's committee
        #[arg(long)]
        approve: bool,
        /// Vote against a pending renewal as a member of the contract's committee
        #[arg(long, conflicts_with = "approve")]
        refuse: bool,
    },
    /// List the patients whom you must delete, also when no delivery can be fetched
    #[command(after_help = "Example:\n  medveil project deletions hospital-1/research \
                            --account researcher.key\n\n\
                            Use your organisation's node, or the hospital's.")]
    Deletions {
        /// A release's or request's id, or the contract (OWNER/LABEL) of your only granted request
        #[arg(value_parser = IdOrContract::parse_release)]
        release: IdOrContract<ReleaseId>,
        /// The account that signs in.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Attest that withdrawn patients are deleted from all your copies; you are liable for this
    #[command(after_help = "Example:\n  medveil project attest hospital-1/research --delivery 3 \
                            --account researcher.key")]
    Attest {
        /// A release's or request's id, or the contract (OWNER/LABEL) of your only granted request
        #[arg(value_parser = IdOrContract::parse_release)]
        release: IdOrContract<ReleaseId>,
        /// The number of the last delivery that you have applied [default: the last that your
        /// organisation has fetched from each hospital]
        #[arg(long, value_name = "N")]
        delivery: Option<u64>,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
}

/// A project, and the account that acts on it.
#[derive(Args, Debug)]
pub struct Target {
    /// The id of the project's request, or the contract (OWNER/LABEL) of your only granted request
    #[arg(value_parser = IdOrContract::parse_request)]
    project: IdOrContract<RequestId>,
    /// The account that signs.
    #[command(flatten)]
    common: TransactionArgs,
}

impl Target {
    fn open(&self, console: &Console) -> Result<(Signer, RequestId), Failure> {
        let signer = Signer::new(&self.common.sign, console)?;
        let project = self.project.granted(&signer, console)?;
        Ok((signer, project))
    }
}

/// Runs the command.
pub fn run(args: &ProjectArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        ProjectCommand::Show { project, read } => {
            let project = match *project {
                IdOrContract::Id(id) => id,
                contract => {
                    let args = SignArgs { node: read.node.clone(), genesis: None, no_wait: false };
                    let signer = Signer::new(&args, console)?;
                    contract.granted(&signer, console)?
                }
            };
            let client = read.node.client()?;
            let view =
                view::for_reader((&client, &read.node), ObjectRef::request(project), console);
            show(&client, (project, view?), read.json, console)
        }
        ProjectCommand::Order(target) => {
            let (signer, project) = target.open(console)?;
            let said = console.text("ordered the next delivery", "已申请下一次交付");
            signer.tell(ProjectOrder { project }, said, target.common.json, console)
        }
        ProjectCommand::Schedule { target, every, .. } => {
            let (signer, project) = target.open(console)?;
            let said = match every {
                Some(_) => console.text("set the schedule", "已设定定期交付"),
                None => console.text("ended the schedule", "已取消定期交付"),
            };
            signer.tell(
                ProjectSchedule { project, every_ms: *every },
                said,
                target.common.json,
                console,
            )
        }
        ProjectCommand::Team { target, add, remove } => change_team(target, add, remove, console),
        ProjectCommand::Renew { target, refuse: true, .. } => {
            let (signer, project) = target.open(console)?;
            let said = console.text("voted against the renewal", "已对续期投反对票");
            signer.tell(ProjectRefuseRenewal { project }, said, target.common.json, console)
        }
        ProjectCommand::Renew { target, approve, .. } => renew(target, *approve, console),
        ProjectCommand::Deletions { release, common } => {
            let signer = Signer::new(&common.sign, console)?;
            super::project_deletions::run(&signer, *release, common.json, console)
        }
        ProjectCommand::Attest { release, delivery, common } => {
            let signer = Signer::new(&common.sign, console)?;
            super::project_attest::run(&signer, *release, *delivery, common.json, console)
        }
    }
}

/// The latest described delivery of a release, with the open deletions.
pub(super) fn deliveries(
    client: &Client,
    release: ReleaseId,
    console: &Console,
) -> Result<Option<Deliveries>, Failure> {
    let path = paths::release_deliveries(release);
    Ok(find::<Record<Deliveries>>(client, &path, console)?.map(|found| found.value))
}

fn read(client: &Client, id: RequestId, console: &Console) -> Result<(Request, Project), Failure> {
    let request = get::<Record<Request>>(client, &paths::request(id), console)?.value;
    let found = find::<Record<Project>>(client, &paths::request_project(id), console)?;
    let project = found.map_or_else(|| Project::new(&request), |found| found.value);
    Ok((request, project))
}

fn until_ms(request: &Request) -> Option<u64> {
    match &request.status {
        RequestStatus::Granted(obligations) => Some(obligations.until_ms),
        _ => None,
    }
}

fn change_team(
    target: &Target,
    add: &[AccountId],
    remove: &[AccountId],
    console: &Console,
) -> Result<(), Failure> {
    let (signer, project) = target.open(console)?;
    let before = read(signer.client(), project, console)?.1.team;
    // A mistyped id must not leave a leaver in the team unnoticed.
    if let Some(account) = remove.iter().find(|account| !before.contains(account)) {
        let text = console.text("is not in the team", "不在项目组内");
        return Err(Failure::Refused(format!("account/{account} {text}")));
    }
    let team: BTreeSet<AccountId> =
        before.iter().chain(add).filter(|account| !remove.contains(account)).copied().collect();
    let action = ProjectSetTeam { project, team: bounded("add", team.iter().copied())? };
    let answer = signer.act(action, console)?;
    let said = format!("{}{}", console.text("members of the team: ", "项目组人数："), team.len());
    done(&answer, json!({ "project": project, "team": team }), &said, target.common.json, console)
}

fn renew(target: &Target, approve: bool, console: &Console) -> Result<(), Failure> {
    let (signer, project) = target.open(console)?;
    let answer = signer.act(ProjectRenew { project, approve }, console)?;
    let (request, state) = read(signer.client(), project, console)?;
    let is_renewed = answer.height() == Some(state.renewed_at);
    let until = output::text(until_ms(&request).map(time));
    let said = match is_renewed {
        true => console.say(format!("renewed until {until}"), format!("已续期至 {until}")),
        false => console.text("the renewal is pending", "续期待批准").to_owned(),
    };
    let extra =
        json!({ "project": project, "renewed": is_renewed, "until_ms": until_ms(&request) });
    done(&answer, extra, &said, target.common.json, console)
}

fn show(
    client: &Client,
    (id, view): (RequestId, Option<View>),
    as_json: bool,
    console: &Console,
) -> Result<(), Failure> {
    let (request, project) = read(client, id, console)?;
    let (mut items, mut rows) = (Vec::new(), Vec::new());
    for dataset in &request.released {
        let release = ReleaseId::derive(id, *dataset);
        let posted: Record<Release> = get(client, &paths::release(release), console)?;
        let (described, figures) = (deliveries(client, release, console)?, &posted.value.figures);
        let latest = described.as_ref().filter(|found| found.number == posted.version);
        let due_ms = described.iter().flat_map(|found| found.deletions.values().copied()).min();
        rows.push(vec![
            posted.value.organisation.to_string(),
            posted.version.to_string(),
            figures.patients.to_string(),
            output::text(latest.map(|found| found.patients.added)),
            output::text(latest.map(|found| found.patients.changed)),
            output::text(latest.map(|found| found.patients.withdrawn)),
            percent(latest.map_or(figures.risk_ppm, |found| found.risk_ppm).into()),
            output::text(due_ms.map(time)),
            release.to_string(),
        ]);
        items.push(
            json!({ "release": release, "version": posted.version, "deliveries": described }),
        );
    }
    if as_json {
        return console.json(&json!({
            "id": id, "status": request.status.name(), "until_ms": until_ms(&request),
            "project": project, "releases": items, "view": view,
        }));
    }
    let hours = project.schedule.map(|schedule| schedule.every_ms / 3_600_000);
    let every = hours.map(|hours| match hours % 24 {
        0 => format!("{}d", hours / 24),
        _ => format!("{hours}h"),
    });
    let renewal = project.renewal.as_ref().map(|approvals| approvals.len().to_string());
    for (en, zh, value) in [
        ("status: ", "状态：", Some(labels::REQUEST.label(request.status.name(), console))),
        ("until: ", "期限至：", until_ms(&request).map(time)),
        ("team: ", "项目组：", Some(output::join(&project.team, " "))),
        ("delivered every: ", "交付间隔：", every),
        ("approvals of the pending renewal: ", "待批续期已获批准数：", renewal),
    ] {
        if let Some(value) = value {
            console.print(format_args!("{}{value}", console.text(en, zh)))?;
        }
    }
    view.map_or(Ok(()), |view| view::print(&view, console))?;
    let columns = console.say(
        [
            "owner",
            "delivery",
            "patients",
            "added",
            "changed",
            "withdrawn",
            "risk",
            "delete by",
            "id",
        ],
        ["数据方", "交付", "患者数", "新增", "变更", "撤回", "风险", "删除期限", "标识"],
    );
    super::release::note_assumed_knowledge(console);
    output::table(&columns, console, rows.into_iter())
}
