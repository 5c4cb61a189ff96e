//! `medveil demo --tour`: shows the life of a dataset on a running consortium, step by step. Each
//! step names the rule that decided it, and a command to check it.
//!
//! Every step uses the same functions as the commands of members and patients. Transactions are
//! signed with their keys and submitted to their nodes, and every node applies the rules. If a step
//! has another result than expected, the tour fails. So it reports only events that happened.
//!
//! The steps are in `STAGES`, each with its own file.

mod batch;
mod challenge;
mod changed_custodian;
mod cheat;
mod consultation;
mod contract;
mod dataset;
mod destruction;
mod encrypted_count;
mod evidence;
mod expiry;
mod fetch;
mod institute;
mod joint_study;
mod patients;
mod proof;
mod refusals;
mod release;
mod request;
mod sandbox;
mod settlement;
pub mod study;
mod withdrawal;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use medveil_client::Client;
use medveil_commands::command::consortium::evidence::time;
use medveil_commands::command::consortium::output;
use medveil_commands::custody_client::HttpCustodyClient;
use medveil_commands::node_failure::{IntoFailure as _, refused};
use medveil_commands::signer::{Receipt, Signer, refusal};
use medveil_ledger::bounded::BoundedSet;
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::request::{Obligations, Request, RequestStatus};
use medveil_ledger::{
    AccountId, Action, ChainId, ContractId, DatasetId, Facts, Genesis, OrganisationId, ReleaseId,
    RequestId,
};
use medveil_node::Folder;
use medveil_node::folder::read_genesis;
use medveil_node::keys::{KeyFile, Kind};
use medveil_protocol::Record;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_words::{Text, words};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use self::patients::Wallet;
pub use self::patients::{WALLET, patient_ids};
use crate::cluster::{Cluster, Member};

/// The hospitals of the demo, each with a dataset.
pub const HOSPITALS: [&str; 5] =
    ["hospital-1", "hospital-2", "hospital-3", "hospital-4", "hospital-5"];

/// The institute that requests data. It has no seat, and its administrator's key is in the
/// consortium's folder.
const INSTITUTE: &str = "institute-1";

/// The node that the institute's people use.
const INSTITUTE_NODE: &str = "hospital-3";

/// The plan in the tour's contracts.
const PLAN: &str = "diabetes-research";

/// The state of the tour, with the results of its steps.
pub struct Tour<'a> {
    folder: &'a Path,
    cluster: &'a Cluster,
    patients_each: u64,
    /// The built-in plan that the study's contract names.
    plan: &'static str,
    console: &'a Console,
    interrupted: &'a AtomicBool,
    genesis: Genesis,
    chain: ChainId,
    /// The wallets of each hospital's patients who give consents in the tour.
    wallets: BTreeMap<OrganisationId, Vec<Wallet>>,
    datasets: BTreeMap<OrganisationId, DatasetId>,
    study: Option<ContractId>,
    request: Option<RequestId>,
    /// The releases of the study, by owner.
    releases: BTreeMap<OrganisationId, ReleaseId>,
    /// The time from the request to the first decrypted bytes.
    durations: StageDurations,
    /// A grant that lasts only a moment.
    short_grant: Option<expiry::ShortGrant>,
    /// A release whose destruction was ordered.
    destroyed: Option<destruction::OrderedDestruction>,
    /// The subjects whose evidence the last step exports.
    proofs: Vec<String>,
}

/// The duration of each part of the way from a request to its data, in milliseconds.
#[derive(Clone, Copy, Default)]
pub struct StageDurations {
    /// From the request to its grant, with the votes.
    granted: u64,
    /// From the grant to the posted release of the first hospital.
    posted: u64,
    /// From that release until the institute had it.
    taken: u64,
}

/// The result of a successful step.
pub struct Step {
    /// The description of the step, line by line.
    pub said: Vec<String>,
    /// The rule or the organisations that decided it.
    pub decided: String,
    /// The height at which the step was final.
    pub height: u64,
    /// The command that checks it.
    pub check: String,
    /// The facts of the step for programs.
    pub facts: Value,
}

/// The title of a step in English and Chinese, and the function that carries it out.
type Stage = (Text, fn(&mut Tour<'_>) -> Result<Step, Failure>);

const STAGES: &[Stage] = &[
    (
        Text::new("A research institute is admitted by vote", "经表决接纳研究机构"),
        institute::admitted,
    ),
    (Text::new("Five hospitals register their data", "五家医院登记数据"), dataset::registered),
    (
        Text::new("A contract, countersigned by every owner", "合同发布并由各数据方会签"),
        contract::published,
    ),
    (Text::new("Patients enrol and consent", "患者绑定密钥并授权"), patients::consented),
    (Text::new("A request is granted by the committee", "委员会批准申请"), request::granted),
    (
        Text::new(
            "Five hospitals de-identify and release automatically",
            "五家医院的托管程序自动去标识并发布",
        ),
        release::released,
    ),
    (
        Text::new(
            "The institute fetches with a quorum of partial keys",
            "研究机构凭法定数量的密钥分片取得发布",
        ),
        fetch::taken,
    ),
    (Text::new("A release passes a spot check", "质询通过"), challenge::passed),
    (Text::new("Another hospital gets temporary access", "异地会诊，仅限片刻"), expiry::begun),
    (
        Text::new(
            "An encrypted count: only the sums of five hospitals are decrypted",
            "加密计数：只解密五家医院的合计",
        ),
        encrypted_count::counted,
    ),
    (
        Text::new(
            "A federated query over five hospitals, which share no record",
            "五家医院联合作答，不交出任何记录",
        ),
        joint_study::answered_together,
    ),
    (Text::new("A cheating hospital is caught", "作弊的医院被发现"), cheat::caught),
    (
        Text::new("A withdrawal shrinks the next release", "撤回使下一版发布缩小"),
        withdrawal::shrunk,
    ),
    (
        Text::new("Fees are settled, and patients get their share", "使用费结算，患者获得分成"),
        settlement::paid,
    ),
    (
        Text::new(
            "A regulatory sandbox, and a refused cross-border transfer",
            "监管沙盒与数据出境",
        ),
        sandbox::supervised,
    ),
    (
        Text::new("A zero-knowledge proof of one fact", "零知识证明：只证事实，不示病历"),
        proof::proven,
    ),
    (
        Text::new("Requests outside the contract are refused, with reasons", "超出范围即被拒绝"),
        refusals::out_of_scope,
    ),
    (Text::new("Expired access is refused", "过期访问被拒绝"), expiry::over),
    (
        Text::new(
            "A patient grants and revokes access for a consultation",
            "会诊查阅，患者撤回后封存",
        ),
        consultation::sealed,
    ),
    (
        Text::new("Destruction is attested by every member", "全体成员证明已销毁"),
        destruction::attested,
    ),
    (Text::new("Evidence is verified offline", "离线核验证据"), evidence::verified),
];

/// Whether a tour has begun on the consortium in `folder`.
pub fn has_run(folder: &Path) -> bool {
    folder.join(INSTITUTE).exists()
}

/// Runs all steps.
///
/// # Errors
/// The first step that fails.
pub fn run(
    folder: &Path,
    patients_each: u64,
    cluster: &Cluster,
    interrupted: &AtomicBool,
    as_json: bool,
    console: &Console,
) -> Result<Value, Failure> {
    let mut tour = Tour::new(folder, patients_each, cluster, interrupted, console)?;
    let start = Instant::now();
    let mut told = Vec::new();
    for (number, (name, stage)) in (1..).zip(STAGES) {
        if interrupted.load(Ordering::SeqCst) {
            return Err(Failure::Refused(console.text("interrupted", "已中断").to_owned()));
        }
        let began = Instant::now();
        let title = name.in_language(console.language());
        let step =
            stage(&mut tour).map_err(|failure| does_not_hold(number, title, &failure, console))?;
        let took = began.elapsed();
        if !as_json {
            print(number, title, &step, took, console)?;
        }
        told.push(json!({
            "step": number, "title": name.en, "title_zh": name.zh, "said": step.said,
            "decided": step.decided, "height": step.height,
            "check": step.check, "facts": step.facts, "elapsed_ms": took.as_millis() as u64,
        }));
    }
    let elapsed = start.elapsed();
    if !as_json {
        console.print(
            words!(
                "\nAll {} steps passed in {:.1} s.",
                "\n全部 {} 步均已通过，用时 {:.1} 秒。",
                told.len(),
                elapsed.as_secs_f64()
            )
            .into_language(console.language()),
        )?;
    }
    Ok(json!({ "steps": told, "elapsed_ms": elapsed.as_millis() as u64 }))
}

fn does_not_hold(number: usize, title: &str, failure: &Failure, console: &Console) -> Failure {
    Failure::Refused(
        words!(
            "step {number}, `{title}`, failed: {failure}",
            "第 {number} 步“{title}”不成立：{failure}"
        )
        .into_language(console.language()),
    )
}

fn print(
    number: usize,
    title: &str,
    step: &Step,
    took: Duration,
    console: &Console,
) -> Result<(), Failure> {
    console.print("")?;
    console.paragraph(format_args!("{number:>2}  {title}  ({:.1} s)", took.as_secs_f64()), 4)?;
    let decided = format!("{}: {}", console.text("decided by", "裁决"), step.decided);
    let height = format!("{}: {}", console.text("height", "高度"), step.height);
    for line in step.said.iter().chain([&decided, &height]) {
        console.paragraph(format_args!("    {line}"), 6)?;
    }
    // A command stays in one line, so that it can be copied.
    console.print(format_args!("    {}: {}", console.text("check", "核验"), step.check))
}

/// A refusal by a rule.
pub struct Refused {
    /// The rule's name.
    pub name: String,
    /// The compared values, as the ledger reports them.
    pub facts: Facts,
    /// The height at which it is recorded.
    pub height: u64,
    /// The transaction.
    pub id: String,
}

impl Refused {
    /// The compared values in one line.
    pub fn compared(&self) -> String {
        let each = self.facts.iter();
        each.map(|(name, value)| format!("{name} {value}")).collect::<Vec<_>>().join(", ")
    }
}

impl<'a> Tour<'a> {
    fn new(
        folder: &'a Path,
        patients_each: u64,
        cluster: &'a Cluster,
        interrupted: &'a AtomicBool,
        console: &'a Console,
    ) -> Result<Self, Failure> {
        let genesis = read_genesis(&folder.join(Folder::GENESIS))
            .map_err(|refusal| refused(&refusal, console))?;
        // An earlier start may have created the consortium with fewer patients.
        let mut there = patients_each;
        for hospital in HOSPITALS {
            there = there.min(patient_ids(&folder.join(hospital), usize::MAX)?.len() as u64);
        }
        Ok(Tour {
            folder,
            cluster,
            patients_each: there,
            plan: PLAN,
            console,
            interrupted,
            chain: genesis.chain_id(),
            genesis,
            wallets: BTreeMap::new(),
            datasets: BTreeMap::new(),
            study: None,
            request: None,
            releases: BTreeMap::new(),
            durations: StageDurations::default(),
            short_grant: None,
            destroyed: None,
            proofs: Vec::new(),
        })
    }

    /// The text in the user's language.
    fn say(&self, en: String, zh: String) -> String {
        Text::new(en, zh).into_language(self.console.language())
    }

    fn member(&self, organisation: &str) -> Result<&Member, Failure> {
        let member = self.cluster.members.iter().find(|member| member.organisation == organisation);
        member.ok_or_else(|| Failure::unusable(format!("{organisation} has no node")))
    }

    /// The URL of a member's node.
    fn url(&self, organisation: &str) -> Result<String, Failure> {
        self.member(organisation).map(Member::url)
    }

    /// A client of a member's node. Its answers are not older than those of earlier steps.
    fn client(&self, organisation: &str) -> Result<Client, Failure> {
        self.member(organisation)?.client()
    }

    /// A signer with a key file that uses an organisation's node.
    fn signer_of(&self, node: &str, key: &Path) -> Result<Signer, Failure> {
        let file =
            KeyFile::read(key, Kind::Account).map_err(|refusal| refused(&refusal, self.console))?;
        let signing = file.signing_key();
        let account =
            file.account().unwrap_or_else(|| AccountId::derive(self.chain, &signing.public()));
        Ok(Signer::of(self.client(node)?, self.chain, signing, account))
    }

    /// The signer of an organisation's administrator.
    fn administrator(&self, organisation: &str) -> Result<Signer, Failure> {
        match organisation {
            INSTITUTE => self.signer_of(INSTITUTE_NODE, &self.institute_key()),
            member => self
                .signer_of(member, &Folder::new(self.folder.join(member)).administrator_key_file()),
        }
    }

    /// The custody client of an organisation's administrator.
    fn custody_client(&self, organisation: &str) -> Result<HttpCustodyClient<'_>, Failure> {
        medveil_commands::custody_client::connect(self.administrator(organisation)?, self.console)
    }

    fn institute_key(&self) -> PathBuf {
        self.folder.join(INSTITUTE).join("administrator.key")
    }

    /// Carries out an action that must be applied. Returns its outcome.
    fn act(&self, signer: &Signer, action: impl Into<Action>) -> Result<Receipt, Failure> {
        signer.act(action, self.console)
    }

    /// Tries an action that a rule with this name must refuse.
    fn must_refuse(
        &self,
        signer: &Signer,
        action: impl Into<Action>,
        reason: &str,
    ) -> Result<Refused, Failure> {
        self.must_refuse_for(signer, action, &[reason])
    }

    /// The same with several names, since the order of blocks may decide which rule refuses first.
    fn must_refuse_for(
        &self,
        signer: &Signer,
        action: impl Into<Action>,
        reasons: &[&str],
    ) -> Result<Refused, Failure> {
        let answer = signer.ask(action, self.console)?;
        if let Some(refused) = answer.refused()
            && reasons.contains(&refused.name.as_str())
        {
            return Ok(Refused {
                name: refused.name.clone(),
                facts: refused.facts.clone().unwrap_or_default(),
                height: height(&answer),
                id: answer.id.to_string(),
            });
        }
        Err(match refusal(&answer, self.console) {
            Some(other) => other,
            None => Failure::Refused(self.say(
                format!("the ledger took what it should refuse with {}", reasons.join(" or ")),
                format!("账本接受了应以 {} 拒绝的操作", reasons.join(" 或 ")),
            )),
        })
    }

    /// Fails if `holds` is false.
    fn must(&self, holds: bool, en: &str, zh: &str) -> Result<(), Failure> {
        if holds { Ok(()) } else { Err(Failure::Refused(self.console.text(en, zh).to_owned())) }
    }

    /// The time of the last block, which the rules use as the current time.
    fn now_ms(&self, organisation: &str) -> Result<u64, Failure> {
        let status = self.client(organisation)?.status();
        Ok(status.map_err(|error| error.failure(self.console))?.time_ms)
    }

    /// Reads an object of a node.
    fn get<T: DeserializeOwned>(&self, organisation: &str, path: &str) -> Result<T, Failure> {
        output::get(&self.client(organisation)?, path, self.console)
    }

    /// Reads an object of a node, if it exists.
    fn find<T: DeserializeOwned>(
        &self,
        organisation: &str,
        path: &str,
    ) -> Result<Option<T>, Failure> {
        output::find(&self.client(organisation)?, path, self.console)
    }

    /// The obligations of a request that must have been granted, as a node has them.
    fn grant(&self, organisation: &str, request: RequestId) -> Result<Obligations, Failure> {
        let found =
            self.get::<Record<Request>>(organisation, &format!("/api/v1/requests/{request}"))?;
        match found.value.status {
            RequestStatus::Granted(obligations) => Ok(obligations),
            _ => Err(Failure::Refused(
                self.console.text("the request was not granted", "申请未获批准").to_owned(),
            )),
        }
    }

    /// Repeats `look` until it finds something.
    fn wait<T>(
        &self,
        what: &str,
        within: Duration,
        mut look: impl FnMut() -> Result<Option<T>, Failure>,
    ) -> Result<T, Failure> {
        let start = Instant::now();
        loop {
            if let Some(found) = look()? {
                return Ok(found);
            }
            if start.elapsed() > within || self.interrupted.load(Ordering::SeqCst) {
                return Err(Failure::Refused(
                    words!("{what}: not within {} s", "{what}：{} 秒内没有发生", within.as_secs())
                        .into_language(self.console.language()),
                ));
            }
            std::thread::sleep(Duration::from_millis(150));
        }
    }

    /// Fails if the tour has run on this consortium before, since its steps can only run once.
    fn first_time(&self) -> Result<(), Failure> {
        let Some(found) = self
            .find::<Record<Organisation>>(HOSPITALS[0], &format!("/api/v1/members/{INSTITUTE}"))?
        else {
            return Ok(());
        };
        let since = found.time_ms.map(time).unwrap_or_default();
        let folder = self.folder.display();
        Err(Failure::Refused(self.say(
            format!(
                "{folder} was toured before, {since}: remove it, or name another folder with --dir"
            ),
            format!("{folder} 已于 {since} 演示过：请删除它，或用 --dir 指定其他文件夹"),
        )))
    }
}

fn organisation(name: &str) -> OrganisationId {
    OrganisationId::new(name).expect("the demo's names are slugs")
}

/// The height of an answer.
fn height(answer: &Receipt) -> u64 {
    answer.height().unwrap_or(0)
}

/// A set whose size must be within the bounds that the ledger sets.
fn set<T: Ord, const MIN: usize, const MAX: usize>(
    values: impl IntoIterator<Item = T>,
) -> Result<BoundedSet<T, MIN, MAX>, Failure> {
    BoundedSet::new(values).map_err(Failure::unusable)
}
