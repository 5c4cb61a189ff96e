//! `medveil contract`: publishes, shows and signs contracts.
//!
//! - `terms.rs` reads the terms of a contract from a template, a file and options.
//! - `assumptions.rs` reads what it assumes about its recipients.
//! - `extend.rs` gives it a later end.
//! - `host.rs` names the runner and the reviewers of a hosted contract.
//! - `plan.rs` shares and prints its plan.
//! - `policy.rs` reads and checks its policies.
//! - `preview.rs` shows what a request would get.

mod assumptions;
mod extend;
pub(super) mod host;
mod plan;
mod policy;
mod preview;
mod terms;

use clap::{Args, Subcommand};
use medveil_client::Client;
use medveil_ledger::action::{
    Action, ContractAllowSummaries, ContractAssume, ContractClassify, ContractCountersign,
    ContractPublish, ContractPublishWithPolicy, ContractRequireSignatures, ContractSetStanding,
};
use medveil_ledger::answer_rules::AnswerPlan;
use medveil_ledger::state::contract::{Contract, Standing};
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::template::Template;
use medveil_ledger::view::Stage;
use medveil_ledger::vocabulary::{Disease, Diseases};
use medveil_ledger::{ContractId, Digest, Named as _, ObjectRef, OrganisationId, Slug};
use medveil_protocol::{ContractTitle, ListedContract, Record, build, document::Document, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use self::terms::TermsArgs;
use super::arguments::{ListArgs, ReadOnlyArgs, TransactionArgs, vocabulary};
use super::documents;
use super::labels::Label as _;
use super::output::{self, decode, get};
use super::previews;
use super::references::IdOrLabel;
use super::study_approval::{approve_with_contract, parse_quota};
use super::view;
use crate::node_failure::IntoFailure as _;
use crate::signer::{Signer, done};

/// `medveil contract`.
#[derive(Args, Debug)]
pub struct ContractArgs {
    /// The command.
    #[command(subcommand)]
    pub command: ContractCommand,
}

/// The commands of `medveil contract`.
#[derive(Subcommand, Debug)]
pub enum ContractCommand {
    /// Publish or revise a data-use contract
    #[command(after_help = "Examples:\
                            \n  medveil contract publish --label research --template \
                            clinical-research --dataset hospital-1/visits --committee regulator-1\
                            \n  medveil contract publish --label diabetes-2026 --template \
                            clinical-research --dataset hospital-1/visits --plan research-cohort \
                            \\\
                            \n      --committee hospital-1,regulator-1 --controls medium \
                            --min-cohort 50 --account administrator.key\
                            \n  medveil contract publish --label pooled --template \
                            multi-centre-study --study hospital-1/sepsis --dataset \
                            hospital-1/visits hospital-2/visits --plan plan.toml --dry-run > \
                            terms.toml\
                            \n  medveil contract publish --label pooled --terms terms.toml \
                            --account administrator.key\
                            \n  medveil contract publish --label licensed --template \
                            insurance-licence --dataset hospital-1/check-ups --plan \
                            diabetes-research \\\
                            \n      --ethics-of approval.pdf --policy policy.cedar --dry-run\n\n\
                            A template sets default terms and fixes a few. --dry-run prints \
                            them, to edit and pass to --terms.\nContradictory terms are \
                            rejected. Other owners of datasets countersign before anything is \
                            granted.\nCedar policies can only restrict the terms.")]
    Publish(Box<PublishArgs>),
    /// Name the runner and the reviewers of a hosted contract, before publishing it or later
    Host(Box<host::HostArgs>),
    /// Run a contract's plan on the consenting patients, print the figures, and release nothing
    #[command(after_help = "Example:\
                            \n  medveil contract preview hospital-1/diabetes-2026 --recipient \
                            research-1 --dir hospital-1 --account administrator.key")]
    Preview(Box<preview::PreviewArgs>),
    /// Print a contract's de-identification plan
    #[command(after_help = "Example:\
                            \n  medveil contract plan hospital-1/pooled --account steward.key")]
    Plan(Box<plan::PlanArgs>),
    /// List the templates
    #[command(after_help = "Example:\n  medveil contract templates")]
    Templates {
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// List contracts, the newest first
    #[command(after_help = "Example:\n  medveil contract list --organisation hospital-1")]
    List(ListArgs),
    /// Show a contract's terms, status and missing signatures
    #[command(after_help = "Example:\n  medveil contract show hospital-1/diabetes-2026")]
    Show {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Agree to a contract's terms as an owner of its data
    #[command(after_help = "Example:\
                            \n  medveil contract countersign hospital-1/pooled --account \
                            administrator.key\n\n\
                            Read the terms first: `medveil contract show hospital-1/pooled`.")]
    Countersign {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The revision to agree to [default: the latest]
        #[arg(long, value_name = "N")]
        revision: Option<u64>,
        /// Do not sign if the preview on your own data shows that a release would fail
        #[arg(long)]
        strict: bool,
        /// Also approve the contract's study, if these are all its quotas and it does not outlast
        /// the contract
        #[arg(long, value_name = "HOSPITAL=N", value_parser = parse_quota, value_delimiter = ',')]
        #[arg(conflicts_with = "no_wait")]
        approve_quota: Vec<(OrganisationId, u64)>,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Give a contract a later end, and keep its projects
    #[command(after_help = "Examples:\
                            \n  medveil contract extend hospital-1/pooled --term 730d\
                            \n  medveil contract extend hospital-1/pooled --agree")]
    Extend(Box<extend::ExtendArgs>),
    /// Freeze a contract at once: nothing is granted, released or accessed under it
    #[command(after_help = "Example:\
                            \n  medveil contract freeze hospital-1/diabetes-2026 --account \
                            administrator.key")]
    Freeze {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Unfreeze a contract that your organisation froze
    #[command(after_help = "Example:\
                            \n  medveil contract reopen hospital-1/diabetes-2026 --account \
                            administrator.key")]
    Reopen {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Tag a contract with disease classes, so that regulators can find its requests
    #[command(after_help = "Example:\
                            \n  medveil contract classify hospital-1/diabetes-2026 metabolism \
                            circulation --account administrator.key\n\n\
                            All members see it: whoever learns that a patient is in a release then \
                            also learns this.")]
    Classify {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// ICD-10 chapters, such as neoplasms or mental, or rare; omit to clear the tags
        #[arg(value_name = "DISEASE", value_parser = vocabulary(Disease::ALL, Disease::name))]
        diseases: Vec<Disease>,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Permanently close a contract that your organisation published
    #[command(after_help = "Example:\
                            \n  medveil contract close hospital-1/diabetes-2026 --account \
                            administrator.key")]
    Close {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
}

/// `medveil contract publish`.
#[derive(Args, Debug)]
pub struct PublishArgs {
    /// The publisher's name for it: a-z, 0-9 and hyphens. Labels are public
    #[arg(long)]
    pub label: Slug,
    /// The public title for the console; separate Chinese and English with ` | `
    #[arg(long, value_name = "TEXT", conflicts_with = "no_wait")]
    pub title: Option<String>,
    /// The content.
    #[command(flatten)]
    pub terms: TermsArgs,
    /// The recipients' knowledge and controls.
    #[command(flatten)]
    pub assumptions: assumptions::AssumptionArgs,
    /// Accept only consents that patients signed with their wallets; for a new contract
    #[arg(long)]
    pub signed_consent: bool,
    /// Let receiving hospitals import a FHIR summary; for a new referral contract
    #[arg(long)]
    pub fhir_summary: bool,
    /// Validate the terms and print them as TOML, without publishing
    #[arg(long)]
    pub dry_run: bool,
    /// Do not publish if the preview on your own data shows that a release would fail
    #[arg(long, conflicts_with = "dry_run")]
    pub strict: bool,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// Runs the command.
pub fn run(args: &ContractArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        ContractCommand::Publish(args) => publish(args, console),
        ContractCommand::Extend(args) => extend::run(args, console),
        ContractCommand::Host(args) => host::run(args, console),
        ContractCommand::Preview(args) => preview::run(args, console),
        ContractCommand::Plan(args) => plan::run(args, console),
        ContractCommand::Templates { json } => templates(*json, console),
        ContractCommand::List(args) => {
            let columns = console.say(
                ["publisher", "label", "revision", "template", "standing", "awaiting", "id"],
                ["订立方", "标签", "条款版本", "模板", "状态", "待会签", "标识"],
            );
            output::list(&paths::contracts(), args, &columns, console, |item: &ListedContract| {
                let value = &item.value;
                vec![
                    value.organisation.to_string(),
                    value.label.to_string(),
                    value.revision.to_string(),
                    value.terms.template.label(console),
                    // A vote or the calendar can stop a contract whose own standing is open.
                    match item.extra.stage {
                        Some(stage @ (Stage::Frozen | Stage::Expired | Stage::NotBegun)) => {
                            stage.label(console)
                        }
                        _ => value.standing.label(console),
                    },
                    output::join(&value.awaiting, " "),
                    item.id.clone(),
                ]
            })
        }
        ContractCommand::Show { contract, read } => {
            let client = read.node.client()?;
            let id = id(&client, *contract, console)?;
            let mut found: Value = get_contract(&client, id, console)?;
            if let Some(assumptions) = assumptions::read(&client, id, console)? {
                found["assumptions"] = json!(assumptions);
            }
            if let Some(hosting) = host::read(&client, id, console)? {
                found["hosting"] = json!(hosting);
            }
            let value = decode::<Record<Contract>>(&found, console)?.value;
            if let Some(offer) = extend::pending(&client, id, &value, console)? {
                found["extension"] = json!(offer);
                found["extension"]["until"] = json!(super::evidence::time(offer.until_ms));
            }
            let view = view::for_reader((&client, &read.node), ObjectRef::contract(id), console)?;
            view::print_with((found, view), read.json, console, show)
        }
        ContractCommand::Countersign { contract, revision, strict, approve_quota, common } => {
            countersign(*contract, *revision, *strict, approve_quota, common, console)
        }
        ContractCommand::Freeze { contract, common } => {
            stand(*contract, Standing::Frozen, common, console)
        }
        ContractCommand::Reopen { contract, common } => {
            stand(*contract, Standing::Open, common, console)
        }
        ContractCommand::Classify { contract, diseases, common } => {
            classify(*contract, diseases, common, console)
        }
        ContractCommand::Close { contract, common } => {
            stand(*contract, Standing::Closed, common, console)
        }
    }
}

/// The terms of a contract, as a node has them.
pub struct Terms {
    /// The number of the terms, counted from 1.
    pub revision: u64,
    pub terms: medveil_ledger::terms::Terms,
}

impl Terms {
    /// The latest terms of a contract.
    ///
    /// # Errors
    /// The contract does not exist, or the node does not answer.
    pub fn of(client: &Client, contract: ContractId, console: &Console) -> Result<Self, Failure> {
        let found = get_contract::<Record<Contract>>(client, contract, console)?;
        let Contract { revision, terms, .. } = found.value;
        Ok(Terms { revision, terms })
    }
}

fn get_contract<T: DeserializeOwned>(
    client: &Client,
    id: ContractId,
    console: &Console,
) -> Result<T, Failure> {
    output::find(client, &paths::contract(id), console)?.ok_or_else(|| {
        let text = console.text(
            "there is no such contract; see `medveil contract list` (object.not_found)",
            "该合同不存在；请查看 `medveil contract list`（object.not_found）",
        );
        Failure::Refused(text.to_owned())
    })
}

/// The id of the named contract.
pub fn id(client: &Client, contract: IdOrLabel, console: &Console) -> Result<ContractId, Failure> {
    match contract {
        IdOrLabel::Id(id) => Ok(ContractId(id.0)),
        named => {
            let chain = client.status().map_err(|error| error.failure(console))?.chain;
            Ok(named.contract(chain))
        }
    }
}

/// Shows a contract. Its policy is printed as it was written.
fn show(found: &Value, console: &Console) -> Result<(), Failure> {
    let mut contract = decode::<Record<Contract>>(found, console)?.value;
    let policy = contract.policy.take();
    let mut shown: Record<Value> = decode(found, console)?;
    shown.value = json!(contract);
    for name in ["assumptions", "hosting", "extension"] {
        if let Some(value) = found.get(name) {
            shown.value[name] = value.clone();
        }
    }
    if let Some(plan) = AnswerPlan::parse(contract.terms.plan) {
        shown.value["answers"] = json!(plan.rules());
        shown.value["answers"]["preset"] = json!(plan.preset());
    }
    output::show(&json!(shown), console)?;
    let Some(policy) = policy else { return Ok(()) };
    console.print(console.text("  policy:", "  策略："))?;
    policy.lines().try_for_each(|line| console.print(format_args!("    {line}")))
}

/// Refuses `cell-key` while the ledger would accept the contract but none of its jobs.
fn check_cell_key(signer: &Signer, console: &Console) -> Result<(), Failure> {
    let current: Record<Parameters> = get(signer.client(), &paths::current_parameters(), console)?;
    if current.value.rules >= AnswerPlan::CELL_KEY_RULES {
        return Ok(());
    }
    let message = console.text(
        "`cell-key` needs ledger rules 3: vote for `rules=3`, or use `--answers cms`",
        "`cell-key` 需要第 3 版账本规则：请先表决通过 `rules=3`，或改用 `--answers cms`",
    );
    Err(Failure::Refused(message.to_owned()))
}

fn store_title(signer: &Signer, title: String, console: &Console) -> Result<Digest, Failure> {
    let document = Document::encode(&build!(ContractTitle { title }));
    let document = document.map_err(|error| documents::invalid(&error, console))?;
    documents::store(signer, std::slice::from_ref(&document), console)?;
    Ok(document.digest())
}

fn publish(args: &PublishArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    let publisher: OrganisationId = signer.state(console)?.organisation;
    let now_ms = signer.client().status().map_err(|error| error.failure(console))?.time_ms;
    let plan = args.terms.plan(&signer, console)?;
    let terms = args.terms.terms(plan.as_ref(), signer.chain(), publisher, now_ms)?;
    if let Some(AnswerPlan::CellKey(_)) = AnswerPlan::parse(terms.plan) {
        check_cell_key(&signer, console)?;
    }
    let policy = policy::text(&args.terms)?;
    if args.signed_consent && terms.consent != medveil_ledger::terms::ConsentMode::Required {
        return Err(Failure::unusable(console.text(
            "--signed-consent needs --consent required",
            "--signed-consent 须与 --consent required 同用",
        )));
    }
    if args.fhir_summary {
        if terms.template != Template::ReferralExchange {
            return Err(Failure::unusable(console.text(
                "--fhir-summary needs --template referral-exchange",
                "--fhir-summary 须与 --template referral-exchange 同用",
            )));
        }
        signer.require_rules(medveil_ledger::state::care::CARE_RULES, console)?;
    }
    let contract = ContractId::derive(signer.chain(), publisher, args.label);
    let is_hosted = host::check(signer.client(), contract, args.terms.hosted, console)?;
    let is_named = args.terms.plan.is_some();
    let assumptions =
        args.assumptions.resolve(contract, &terms, plan.as_ref(), is_named, &signer, console)?;
    if args.dry_run {
        let written = policy::Written { policy: policy.as_deref(), terms: &terms };
        if args.common.json {
            console.json(&written)?;
        } else {
            console
                .print(toml::to_string_pretty(&written).map_err(Failure::unusable)?.trim_end())?;
        }
        if let Some(policy) = &policy {
            policy::check(policy, console)?;
        }
        return terms.check_as(is_hosted, now_ms).map_err(|refusal| {
            Failure::Refused(console.say(
                format!("the ledger would refuse it: {refusal} ({})", refusal.name()),
                format!("账本将拒绝：{}（{}：{refusal}）", refusal.chinese(), refusal.name()),
            ))
        });
    }
    if let Some(policy) = &policy {
        // The ledger would also refuse the policy, but without showing the faulty line.
        policy::check(policy, console)?;
    }
    let content = (&terms, policy.as_deref(), assumptions);
    if extend::instead_of_revision(args, contract, content, &signer, console)? {
        return Ok(());
    }
    let revision = match signer.client().get_as::<Record<Contract>>(&paths::contract(contract)) {
        Ok(found) => found.value.revision + 1,
        Err(error) if error.is_not_found() => 1,
        Err(error) => return Err(error.failure(console)),
    };
    if let Some(plan) = &plan {
        plan::share(plan, &args.common.sign, console);
    }
    // The ledger explains terms that contradict each other.
    let preview = terms.check_as(is_hosted, now_ms).is_ok().then(|| {
        previews::before_signing(signer.client(), (contract, &terms), args.strict, console)
    });
    let previews = preview.transpose()?.unwrap_or_default().datasets;
    let title = args.title.clone().map(|title| store_title(&signer, title, console)).transpose()?;
    let template = terms.template;
    let label = args.label;
    if args.signed_consent {
        signer.act(ContractRequireSignatures { label }, console)?;
    }
    if args.fhir_summary {
        signer.act(ContractAllowSummaries { label }, console)?;
    }
    if let Some(assumptions) = assumptions {
        signer.act(ContractAssume { label, revision, assumptions }, console)?;
    }
    let action: Action = match policy {
        Some(policy) => ContractPublishWithPolicy { label, revision, terms, policy }.into(),
        None => ContractPublish { label, revision, terms }.into(),
    };
    let answer = signer.act(action, console)?;
    if let Some(digest) = title {
        documents::bind(&signer, ObjectRef::contract(contract), digest, console)?;
    }
    let found = signer.client().get_as::<Record<Contract>>(&paths::contract(contract));
    let awaiting: Vec<String> =
        found.iter().flat_map(|found| &found.value.awaiting).map(ToString::to_string).collect();
    let said = match awaiting.is_empty() {
        true => console.say(
            format!("contract/{contract}, revision {revision} of `{}` ({template})", args.label),
            format!(
                "contract/{contract}，`{}` 第 {revision} 版条款（{}）",
                args.label,
                template.chinese()
            ),
        ),
        false => console.say(
            format!(
                "contract/{contract}, revision {revision} of `{}` ({template}), waits for {}",
                args.label,
                awaiting.join(", ")
            ),
            format!(
                "contract/{contract}，`{}` 第 {revision} 版条款（{}），尚待 {} 会签",
                args.label,
                template.chinese(),
                awaiting.join("、")
            ),
        ),
    };
    let extra = json!({
        "contract": contract, "organisation": publisher, "label": args.label, "revision": revision,
        "template": template, "awaiting": awaiting, "assumptions": assumptions,
        "previews": previews,
    });
    done(&answer, extra, &said, args.common.json, console)
}

fn countersign(
    contract: IdOrLabel,
    revision: Option<u64>,
    is_strict: bool,
    quotas: &[(OrganisationId, u64)],
    common: &TransactionArgs,
    console: &Console,
) -> Result<(), Failure> {
    let signer = Signer::new(&common.sign, console)?;
    let contract = contract.contract(signer.chain());
    // With a revision, the ledger explains an unknown contract.
    let (revision, latest) = match (revision, Terms::of(signer.client(), contract, console)) {
        (Some(revision), Err(_)) if quotas.is_empty() => (revision, None),
        (named, latest) => latest.map(|latest| (named.unwrap_or(latest.revision), Some(latest)))?,
    };
    plan::prefetch(contract, &common.sign, console);
    host::note(signer.client(), contract, console)?;
    let latest = latest.filter(|latest| latest.revision == revision);
    let preview = latest.as_ref().map(|latest| {
        previews::before_signing(signer.client(), (contract, &latest.terms), is_strict, console)
    });
    let previews = preview.transpose()?.unwrap_or_default().datasets;
    // The ledger refuses any other revision, so nothing is approved for it.
    if let Some(latest) = latest.filter(|_| !quotas.is_empty()) {
        approve_with_contract(&latest.terms, quotas, &signer, console)?;
    }
    let answer = signer.act(ContractCountersign { contract, revision }, console)?;
    let said = console.say(
        format!("agreed to contract/{contract}, revision {revision}"),
        format!("已会签 contract/{contract} 第 {revision} 版条款"),
    );
    let extra = json!({ "contract": contract, "revision": revision, "previews": previews });
    done(&answer, extra, &said, common.json, console)
}

fn templates(as_json: bool, console: &Console) -> Result<(), Failure> {
    if as_json {
        let all: Vec<Value> = Template::ALL
            .iter()
            .map(|template| json!({ "name": template.name(), "name_zh": template.chinese() }))
            .collect();
        return console.json(&json!({ "templates": all }));
    }
    let rows = Template::ALL
        .iter()
        .map(|template| vec![template.name().to_owned(), template.chinese().to_owned()]);
    output::table(
        &[console.text("name", "名称"), console.text("in Chinese", "中文")],
        console,
        rows,
    )
}

fn stand(
    contract: IdOrLabel,
    standing: Standing,
    common: &TransactionArgs,
    console: &Console,
) -> Result<(), Failure> {
    let signer = Signer::new(&common.sign, console)?;
    let contract = contract.contract(signer.chain());
    let answer = signer.act(ContractSetStanding { contract, standing }, console)?;
    let said = console.say(
        format!("contract/{contract} is {standing}"),
        format!("contract/{contract} 状态：{}", standing.chinese()),
    );
    done(
        &answer,
        json!({ "contract": contract, "standing": standing }),
        &said,
        common.json,
        console,
    )
}

fn classify(
    contract: IdOrLabel,
    diseases: &[Disease],
    common: &TransactionArgs,
    console: &Console,
) -> Result<(), Failure> {
    let signer = Signer::new(&common.sign, console)?;
    let contract = contract.contract(signer.chain());
    let diseases = Diseases::new(diseases.iter().copied()).map_err(Failure::unusable)?;
    let said = console.say(
        format!("contract/{contract}: classes of diseases: {}", diseases.len()),
        format!("contract/{contract} 涉及 {} 类疾病", diseases.len()),
    );
    let made = json!({ "contract": contract, "diseases": diseases });
    let answer = signer.act(ContractClassify { contract, diseases }, console)?;
    done(&answer, made, &said, common.json, console)
}
