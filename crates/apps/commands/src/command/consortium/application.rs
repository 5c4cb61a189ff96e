//! Applications and the reasons for votes: `medveil request read` and `medveil request attach`.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_ledger::state::request::{Ask, Request, RequestStatus};
use medveil_ledger::{Digest, ObjectRef, OrganisationId, RequestId};
use medveil_protocol::document::{Document, DocumentKind};
use medveil_protocol::{Application, Attachment, CommitteeVote, Dossier, Record, paths};
use medveil_protocol::{RequestRecord, VoteReason, build};
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::arguments::digest_of;
use super::documents::{self, invalid, section};
use super::labels;
use super::output;
use super::previews;
use super::request_lookup::IdOrContract;
use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;
use crate::signer::{SignArgs, Signer, done};

/// The fields of an application.
#[derive(Args, Debug)]
pub struct ApplicationArgs {
    /// The study's title; only your organisation, the data owners and the committee can read the
    /// application
    #[arg(long, value_name = "TEXT", requires_all = ["aim", "investigator"])]
    title: Option<String>,
    /// The study's aim, and why it needs this data
    #[arg(long, value_name = "TEXT", requires = "title")]
    aim: Option<String>,
    /// The responsible person's name and contact details
    #[arg(long, value_name = "TEXT", requires = "title")]
    investigator: Option<String>,
    /// A file for the committee; repeat for up to 16 files of 8 MiB each
    #[arg(long, value_name = "FILE", requires = "title")]
    document: Vec<PathBuf>,
}

#[derive(Args, Debug)]
struct Target {
    /// The request's id, or a contract as OWNER/LABEL for the applicant's latest request
    #[arg(value_parser = IdOrContract::parse_request)]
    request: IdOrContract<RequestId>,
    /// The organisation that applied [default: yours]
    #[arg(long, value_name = "NAME")]
    applicant: Option<OrganisationId>,
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// `medveil request read`.
#[derive(Args, Debug)]
pub struct ReadArgs {
    #[command(flatten)]
    target: Target,
    /// Save the application's files in this new folder
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

/// `medveil request attach`.
#[derive(Args, Debug)]
pub struct AttachArgs {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    application: ApplicationArgs,
    /// The reason for your organisation's vote
    #[arg(long, value_name = "TEXT", required_unless_present = "title")]
    #[arg(conflicts_with = "ApplicationArgs")]
    reason: Option<String>,
}

impl ApplicationArgs {
    /// Uploads the application, if there is one, and returns its digest.
    pub(super) fn upload(
        &self,
        signer: &Signer,
        ask: &Ask,
        console: &Console,
    ) -> Result<Option<Digest>, Failure> {
        let Some(title) = self.title.clone() else { return Ok(None) };
        let mut application = build!(Application {
            title,
            aim: self.aim.clone().unwrap_or_default(),
            investigator: self.investigator.clone().unwrap_or_default(),
            documents: Vec::new()
        });
        let mut files = Vec::new();
        // One file too many is enough for the refusal.
        for path in self.document.iter().take(Application::MAX_DOCUMENTS + 1) {
            let file = documents::read(path, DocumentKind::File, console)?;
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            application.documents.push(Attachment::new(name, file.digest()));
            files.push(file);
        }
        files.push(Document::encode(&application).map_err(|error| invalid(&error, console))?);
        documents::upload(signer, ask, &files, console)?;
        Ok(files.last().map(Document::digest))
    }
}

impl Target {
    fn open(&self, console: &Console) -> Result<(Signer, RequestId, Request, Dossier), Failure> {
        let sign = SignArgs { node: self.node.clone(), genesis: None, no_wait: false };
        let signer = Signer::new(&sign, console)?;
        let id = match self.request {
            IdOrContract::Id(id) => id,
            IdOrContract::Contract(contract) => {
                let applicant = self.applicant.unwrap_or(signer.state(console)?.organisation);
                let path = paths::requests().with("organisation", applicant);
                let all = signer.client().list_all::<RequestRecord>(&path);
                let mut all = all.map_err(|error| error.failure(console))?.into_iter();
                let contract = contract.contract(signer.chain());
                let latest = all.find(|request| request.value.ask.contract == contract);
                let none = console.text(
                    "no request under this contract; check --applicant",
                    "在该合同下没有申请；请检查 --applicant",
                );
                let latest = latest.and_then(|request| request.id.parse().ok());
                latest.ok_or_else(|| Failure::Refused(format!("{applicant}: {none}")))?
            }
        };
        let request = fetch(&signer, id, console)?;
        let dossier = signer.client().dossier(id).map_err(|error| error.failure(console))?;
        let dossier = dossier.unwrap_or_else(|| Dossier::new(&request));
        Ok((signer, id, request, dossier))
    }
}

/// Uploads the reason for a vote, if there is one, and returns its digest.
pub(super) fn upload_reason(
    text: Option<&str>,
    signer: &Signer,
    id: RequestId,
    console: &Console,
) -> Result<Option<Digest>, Failure> {
    let Some(text) = text else { return Ok(None) };
    let document = Document::encode(&build!(VoteReason { text: text.to_owned() }));
    let document = [document.map_err(|error| invalid(&error, console))?];
    documents::upload(signer, &fetch(signer, id, console)?.ask, &document, console)?;
    Ok(Some(document[0].digest()))
}

/// Binds an uploaded document after its request or vote has become final.
pub(super) fn complete(
    digest: Option<Digest>,
    signer: &Signer,
    id: RequestId,
    console: &Console,
) -> Result<(), Failure> {
    let Some(digest) = digest else { return Ok(()) };
    documents::bind(signer, ObjectRef::request(id), digest, console).map(drop).inspect_err(|_| {
        console.note(console.say(
            format!("recorded without your text; add it with `request attach {id}`"),
            format!("操作已入账，但材料未附上；请用 `request attach {id}` 补交"),
        ));
    })
}

pub(super) fn attach(args: &AttachArgs, console: &Console) -> Result<(), Failure> {
    let (signer, id, request, dossier) = args.target.open(console)?;
    require_complete(&dossier, console)?;
    let own = signer.state(console)?.organisation;
    let lacks_reason = |vote: &CommitteeVote| vote.organisation == own && vote.reason.is_none();
    let digest = match args.reason.as_deref() {
        None if request.requester == signer.account() && dossier.application.is_none() => {
            args.application.upload(&signer, &request.ask, console)?
        }
        reason if dossier.votes.iter().any(lacks_reason) => {
            upload_reason(reason, &signer, id, console)?
        }
        _ => None,
    };
    let refusal = console.text(
        "the requester files one application, and each voter one reason; neither can be replaced",
        "申请人只能提交一份申请书，已投票的机构只能提交一份理由，提交后均不可替换",
    );
    let digest = digest.ok_or_else(|| Failure::Refused(refusal.to_owned()))?;
    let receipt = documents::bind(&signer, ObjectRef::request(id), digest, console)?;
    let said = format!("{} request/{id}", console.text("attached to", "已附于"));
    done(&receipt, json!({ "request": id, "document": digest }), &said, args.target.json, console)
}

pub(super) fn read(args: &ReadArgs, console: &Console) -> Result<(), Failure> {
    let (signer, id, request, dossier) = args.target.open(console)?;
    if let Some((folder, application)) = args.out.as_ref().zip(dossier.application.as_ref()) {
        save(application, folder, &signer, id, console)?;
        for Attachment { name, .. } in &application.documents {
            if request.ask.ethics == Some(digest_of(&folder.join(name))?) {
                let text = console.text("matches the ethics digest", "与账本上的伦理批件摘要一致");
                console.note(format_args!("{name}: {text}"));
            }
        }
    }
    let status = request.status.name();
    let previews = match request.status {
        RequestStatus::Pending => previews::before_voting(signer.client(), id, console),
        _ => medveil_protocol::Previews::default(),
    };
    if args.target.json {
        let found =
            json!({ "request": id, "status": status, "dossier": dossier, "previews": previews });
        console.json(&found)?;
    } else {
        let status = labels::REQUEST.label(status, console);
        console.print(format_args!("request/{id} ({}): {status}", request.organisation))?;
        super::contract::host::note(signer.client(), request.ask.contract, console)?;
        print(&dossier, console)?;
        let lines = previews::lines(signer.client(), &previews, false, console);
        if !lines.is_empty() {
            section(console.text("Preview", "预览"), &lines.join("\n"), console)?;
        }
    }
    require_complete(&dossier, console)
}

/// Downloads all files before it writes any.
fn save(
    application: &Application,
    folder: &Path,
    signer: &Signer,
    id: RequestId,
    console: &Console,
) -> Result<(), Failure> {
    let download = |file: &Attachment| signer.client().request_document(id, file.digest);
    let files: Result<Vec<_>, _> = application.documents.iter().map(download).collect();
    let files = files.map_err(|error| error.failure(console))?;
    std::fs::create_dir(folder)
        .map_err(|error| Failure::unusable(format!("{}: {error}", folder.display())))?;
    application.documents.iter().zip(files).try_for_each(|(attachment, file)| {
        write_new(&folder.join(&attachment.name), file.content(), false, true)
    })
}

fn print(dossier: &Dossier, console: &Console) -> Result<(), Failure> {
    if dossier.filed_late {
        console.print(console.text("Filed after voting began.", "申请书在投票开始后才提交。"))?;
    }
    if let Some(application) = &dossier.application {
        let files = output::join(application.documents.iter().map(|file| &file.name), "\n");
        for (en, zh, text) in [
            ("Title", "课题名称", &application.title),
            ("Aim", "研究目的", &application.aim),
            ("Investigator", "课题负责人", &application.investigator),
            ("Documents", "附件", &files),
        ] {
            if !text.is_empty() {
                section(console.text(en, zh), text, console)?;
            }
        }
    } else if dossier.unavailable.is_empty() {
        console.print(console.text("No application was filed.", "未提交申请书。"))?;
    }
    if let Some(criteria) = &dossier.criteria {
        section(console.text("Cohort criteria", "入组条件"), criteria, console)?;
    }
    dossier.votes.iter().try_for_each(|vote| {
        let (en, zh) = if vote.approve { ("approved", "赞成") } else { ("rejected", "反对") };
        let heading = format!("{} {}", vote.organisation, console.text(en, zh));
        section(&heading, vote.reason.as_deref().unwrap_or_default(), console)
    })
}

fn require_complete(dossier: &Dossier, console: &Console) -> Result<(), Failure> {
    let text = console.text(
        "some documents of the request are on no reachable node; try again later",
        "部分申请材料暂时无法从任何节点取得，请稍后重试",
    );
    dossier.unavailable.is_empty().then_some(()).ok_or_else(|| Failure::Refused(text.to_owned()))
}

fn fetch(signer: &Signer, id: RequestId, console: &Console) -> Result<Request, Failure> {
    let path = paths::request(id);
    Ok(output::get::<Record<Request>>(signer.client(), &path, console)?.value)
}
