//! `medveil vault`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::{Args, Subcommand, ValueEnum};
use medveil_ledger::action::{CustodyRequestKey, DestructionOrder};
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_ledger::{Action, Digest, ObjectRef, OrganisationId, Slug};
use medveil_node::custody::{self, CustodyClient as _, Deposit, Fetch, ObjectHealth};
use medveil_protocol::{Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::resources::Resources;
use medveil_vault::envelope::Suite;
use serde_json::json;

use super::custody::{custody_client, failure, latest, note, object};
use super::labels;
use super::output::{self, find};
use super::vault_reseal::ResealArgs;
use crate::signer::SignArgs;

/// `medveil vault`.
#[derive(Args, Debug)]
pub struct VaultArgs {
    /// The command.
    #[command(subcommand)]
    pub command: VaultCommand,
}

/// The commands of `medveil vault`.
#[derive(Subcommand, Debug)]
pub enum VaultCommand {
    /// Encrypt a file, or a new version of it, and distribute its shards to the members
    #[command(after_help = "Example:\
                            \n  medveil vault put release.tar --label diabetes-2026 --account \
                            administrator.key\n\n\
                            The file is encrypted and sharded locally. Members get the shards, \
                            and the ledger gets the manifest's digest and the wrapped key. \
                            Repeat the command to resume after an interruption.")]
    Put(PutArgs),
    /// Download and decrypt one of your objects
    #[command(after_help = "Examples:\
                            \n  medveil vault get diabetes-2026 --out release.tar --account \
                            administrator.key\
                            \n  medveil vault get \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --out release.tar\n\n\
                            The request is on the ledger for everybody to see. Repeat the \
                            command to resume after an interruption. A release of another \
                            organisation is read with `medveil release fetch`.")]
    Get(GetArgs),
    /// Show how many more shards an object can lose
    #[command(after_help = "Example:\
                            \n  medveil vault health diabetes-2026 --account \
                            administrator.key\n\n\
                            Exit code 1 if a shard is missing or corrupt.")]
    Health(ObjectArgs),
    /// Check all shards of an object, and rebuild missing or corrupt ones
    #[command(
        after_help = "Example:\n  medveil vault repair diabetes-2026 --account administrator.key"
    )]
    Repair(ObjectArgs),
    /// Re-encrypt one of your objects with a new data key, and destroy its earlier versions
    #[command(after_help = "Example:\
                            \n  medveil vault reseal diabetes-2026 --account \
                            administrator.key\n\n\
                            Meanwhile the object is stored unencrypted in a private folder below \
                            the current one. A release is made again by its custodian.")]
    Reseal(ResealArgs),
    /// Order the destruction of one of your objects, and wait for the attestations
    #[command(after_help = "Example:\
                      \n  medveil vault shred diabetes-2026 --account administrator.key\n\n\
                      It cannot be undone. It does not recall keys that were already released, \
                      or data read with them.")]
    Shred(ShredArgs),
}

/// `medveil vault put`.
#[derive(Args, Debug)]
pub struct PutArgs {
    /// The file
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// The owner's name for it: a-z, 0-9 and hyphens. It is public
    #[arg(long)]
    pub label: Slug,
    /// Digest of the policy under which it may be read, bound into its key [default: zeros]
    #[arg(long, value_name = "HEX")]
    pub policy: Option<Digest>,
    /// The cipher; a national chain always uses SM4
    #[arg(long, value_enum, default_value = "international")]
    pub suite: SuiteArg,
    /// The account that signs.
    #[command(flatten)]
    pub sign: SignArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Ciphers on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum SuiteArg {
    /// AES-256-GCM.
    International,
    /// SM4-GCM.
    National,
}

/// `medveil vault get`.
#[derive(Args, Debug)]
pub struct GetArgs {
    /// The object's label or id
    #[arg(value_name = "LABEL_OR_ID")]
    pub object: String,
    /// The file, which must not exist
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// The account that signs.
    #[command(flatten)]
    pub sign: SignArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil vault health` and `repair`.
#[derive(Args, Debug)]
pub struct ObjectArgs {
    /// The object's label or id
    #[arg(value_name = "LABEL_OR_ID")]
    pub object: String,
    /// Show this version [default: the latest]
    #[arg(long, value_name = "N")]
    pub version: Option<u64>,
    /// The account that signs.
    #[command(flatten)]
    pub sign: SignArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil vault shred`.
#[derive(Args, Debug)]
pub struct ShredArgs {
    /// The object's label or id
    #[arg(value_name = "LABEL_OR_ID")]
    pub object: String,
    /// Seconds to wait for attestations
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    pub timeout: u64,
    /// The account that signs.
    #[command(flatten)]
    pub sign: SignArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Runs the command.
pub fn run(args: &VaultArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        VaultCommand::Put(args) => put(args, console),
        VaultCommand::Get(args) => get(args, console),
        VaultCommand::Health(args) => health(args, console),
        VaultCommand::Repair(args) => repair(args, console),
        VaultCommand::Reseal(args) => super::vault_reseal::run(args, console),
        VaultCommand::Shred(args) => shred(args, console),
    }
}

fn put(args: &PutArgs, console: &Console) -> Result<(), Failure> {
    let name = args.file.file_name().unwrap_or_default().to_string_lossy();
    let state = args.file.with_file_name(format!(".{name}.{}.medveil-put", args.label));
    if args.file.as_path() == Path::new("-") || args.file.is_dir() {
        return Err(Failure::unusable(console.text(
            "expected one regular file, since it is read twice; archive a folder first",
            "每次托管一个文件（需读取两遍）；文件夹请先打包",
        )));
    }
    let client = custody_client(&args.sign, console)?;
    let is_national = args.suite == SuiteArg::National
        || client.is_national().map_err(|error| failure(error.into(), console))?;
    let suite = if is_national { Suite::Sm4Gcm } else { Suite::Aes256Gcm };
    let options =
        Deposit { label: args.label, policy: args.policy.unwrap_or(Digest([0; 32])), suite, state };
    let start = Instant::now();
    let deposited =
        custody::deposit(&client, &args.file, &options).map_err(|error| failure(error, console))?;
    let (shards, missing) = (deposited.holders.len(), &deposited.missing);
    for (shard, problem) in missing {
        console.note(console.say(
            format!("shard {shard} is missing: {problem}"),
            format!("分片 {shard} 缺失：{problem}"),
        ));
    }
    if args.json {
        return console.json(&json!({
            "object": deposited.object, "version": deposited.version, "label": args.label,
            "manifest": deposited.manifest,
            "bytes": deposited.length, "needed": deposited.needed, "holders": deposited.holders,
            "missing": deposited.missing,
            "transaction": deposited.transaction, "elapsed_ms": start.elapsed().as_millis() as u64,
            "resources": Resources::since(start),
        }));
    }
    console.print(console.say(
        format!(
            "custody/{}, version {} of `{}`: {} bytes in {shards} shards, any {} of which give \
             them back",
            deposited.object, deposited.version, args.label, deposited.length, deposited.needed
        ),
        format!(
            "custody/{}，`{}` 第 {} 版：{} 字节，{shards} 个分片，任意 {} 个即可恢复",
            deposited.object, args.label, deposited.version, deposited.length, deposited.needed
        ),
    ))
}

fn get(args: &GetArgs, console: &Console) -> Result<(), Failure> {
    let client = custody_client(&args.sign, console)?;
    let object = object(&args.object, &client)?;
    let version = latest(&client, object, console)?;
    let name = args.out.file_name().unwrap_or_default().to_string_lossy();
    let state = args.out.with_file_name(format!(".{name}.medveil-get"));
    let fetch = Fetch { object, version, out: args.out.clone(), state };
    let start = Instant::now();
    let ask = |keys| Action::from(CustodyRequestKey { object, version, keys });
    let fetched = custody::fetch(&client, &fetch, &ask).map_err(|error| failure(error, console))?;
    note(&fetched, console);
    if args.json {
        let faults: Vec<_> = fetched
            .faults
            .iter()
            .map(
                |(member, fault, wrong)| json!({ "member": member, "fault": fault, "wrong": wrong })
            )
            .collect();
        let bad: Vec<_> = fetched
            .bad_partials
            .iter()
            .map(|(member, reported)| json!({ "member": member, "reported": reported }))
            .collect();
        return console.json(&json!({
            "object": object, "version": version, "out": args.out, "bytes": fetched.length,
            "request": fetched.request, "key_ms": fetched.key_after.as_millis() as u64,
            "faults": faults, "bad_partials": bad, "elapsed_ms": start.elapsed().as_millis() as u64,
            "resources": Resources::since(start),
        }));
    }
    console.print(console.say(
        format!(
            "{}: {} bytes; asked for by {}",
            args.out.display(),
            fetched.length,
            fetched.request
        ),
        format!("{}：{} 字节；申请交易 {}", args.out.display(), fetched.length, fetched.request),
    ))
}

fn health(args: &ObjectArgs, console: &Console) -> Result<(), Failure> {
    let client = custody_client(&args.sign, console)?;
    let object = object(&args.object, &client)?;
    let version = args.version.map_or_else(|| latest(&client, object, console), Ok)?;
    let health = client.health(&custody::subject(object, version));
    let health = health.map_err(|error| failure(error.into(), console))?;
    if args.json {
        console.json(&json!(health))?;
    } else {
        print(&health, console)?;
    }
    let status = labels::HEALTH.label(&health.status, console);
    match health.status.as_str() {
        "whole" => Ok(()),
        _ => Err(Failure::Refused(console.say(
            format!("the object is {status}: {} more shards can be lost", health.spare.max(0)),
            format!("对象{status}：还可再丢失 {} 个分片", health.spare.max(0)),
        ))),
    }
}

fn print(health: &ObjectHealth, console: &Console) -> Result<(), Failure> {
    let ObjectHealth { object, version, length, needed, spare, status, shards } = health;
    let status = labels::HEALTH.label(status, console);
    console.print(console.say(
        format!(
            "custody/{object}, version {version}: {length} bytes, {status}; {needed} shards \
             suffice, {spare} more can be lost"
        ),
        format!(
            "custody/{object}，第 {version} 版：{length} 字节，{status}；{needed} 个分片即可恢复，\
             还可丢失 {spare} 个"
        ),
    ))?;
    let columns =
        console.say(["shard", "member", "segments", "problem"], ["分片", "成员", "段", "问题"]);
    let rows = shards.iter().map(|shard| {
        vec![
            shard.shard.to_string(),
            shard.holder.map(|holder| holder.to_string()).unwrap_or_default(),
            format!("{}/{}", shard.good, shard.segments),
            shard.problem.clone().unwrap_or_default(),
        ]
    });
    output::table(&columns, console, rows)
}

fn repair(args: &ObjectArgs, console: &Console) -> Result<(), Failure> {
    let client = custody_client(&args.sign, console)?;
    let object = object(&args.object, &client)?;
    let version = args.version.map_or_else(|| latest(&client, object, console), Ok)?;
    let subject = custody::subject(object, version);
    let members = client.repair(&subject).map_err(|error| failure(error.into(), console))?;
    if args.json {
        return console.json(&json!({ "object": object, "version": version, "members": members }));
    }
    let columns = console.say(
        ["member", "shard", "right", "rebuilt", "missing", "problem"],
        ["成员", "分片", "完好", "已重建", "缺失", "问题"],
    );
    let rows = members.iter().map(|(member, said)| {
        let checked = said.as_ref().ok();
        vec![
            member.to_string(),
            output::text(checked.and_then(|checked| checked.shard)),
            output::text(checked.map(|checked| checked.good)),
            output::text(checked.map(|checked| checked.repaired)),
            checked.map_or(0, |checked| checked.missing.len()).to_string(),
            output::text(said.as_ref().err()),
        ]
    });
    output::table(&columns, console, rows)
}

fn shred(args: &ShredArgs, console: &Console) -> Result<(), Failure> {
    let client = custody_client(&args.sign, console)?;
    let id = object(&args.object, &client)?;
    latest(&client, id, console)?;
    let object = ObjectRef::custody(id);
    let path = paths::destruction(object);
    let ordered = || find::<Record<Destruction>>(client.signer().client(), &path, console);
    // If the destruction was ordered before, the command only waits for it.
    if ordered()?.is_none() {
        let order = DestructionOrder { object, cause: DestructionCause::Owner };
        client.act(order.into()).map_err(|error| failure(error.into(), console))?;
    }
    let roster = client.roster().map_err(|error| failure(error.into(), console))?;
    let expected: BTreeSet<OrganisationId> =
        roster.map(|roster| roster.members.into_keys().collect()).unwrap_or_default();
    let deadline = Instant::now() + Duration::from_secs(args.timeout);
    let (attested, missing) = loop {
        let attested: BTreeSet<_> =
            ordered()?.into_iter().flat_map(|order| order.value.attested.into_keys()).collect();
        let missing: BTreeSet<_> = expected.difference(&attested).copied().collect();
        if missing.is_empty() || Instant::now() >= deadline {
            break (attested, missing);
        }
        std::thread::sleep(Duration::from_millis(300));
    };
    if args.json {
        console.json(&json!({ "object": id, "attested": attested, "missing": missing }))?;
    } else {
        let names = |of: &BTreeSet<OrganisationId>| {
            of.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
        };
        console.print(console.say(
            format!("custody/{id}: destruction ordered; attested by {}", names(&attested)),
            format!("custody/{id}：已下令销毁；已证明销毁的成员：{}", names(&attested)),
        ))?;
    }
    if missing.is_empty() {
        return Ok(());
    }
    let names: Vec<_> = missing.iter().map(ToString::to_string).collect();
    Err(Failure::Refused(console.say(
        format!("not attested yet: {}", names.join(", ")),
        format!("尚未证明销毁：{}", names.join("、")),
    )))
}
