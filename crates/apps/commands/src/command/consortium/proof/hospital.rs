//! The hospital's side: its key, issuing and revoking.

use std::io::Write as _;
use std::path::{Path, PathBuf};

use clap::Args;
use medveil_client::Client;
use medveil_facts::{Holder, IssueError, Issuer, Record, Revocation};
use medveil_ledger::action::{CredentialPublishKey, CredentialRevoke};
use medveil_ledger::bounded::OpaqueBytes;
use medveil_ledger::state::credential::{CredentialKey, key_context};
use medveil_ledger::{Digest, OrganisationId};
use medveil_node::clock;
use medveil_protocol::paths;
use medveil_report::counted;
use medveil_steward::args::RunArgs;
use medveil_steward::command::{job, random, write_new};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_vault::keys::read_secret;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use super::super::arguments::TransactionArgs;
use super::super::evidence::time;
use super::super::linkage::check_free;
use super::super::output::{find, get};
use super::files::{CredentialsFile, Paper as _, RequestFile};
use super::patient_number;
use super::records::{Columns, map};
use crate::node_args::NodeArgs;
use crate::signer::{Receipt, SignArgs, Signer, done};

/// The first line of a key's file.
const TITLE: &str = "medveil credential key 1";

/// `medveil proof publish-key`.
#[derive(Args, Debug)]
pub struct PublishArgs {
    /// The hospital's credential key file; created if it does not exist
    #[arg(long, value_name = "FILE")]
    pub key: PathBuf,
    /// Replace the published key, which invalidates all its credentials
    #[arg(long)]
    pub replace: bool,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// `medveil proof issue`.
#[derive(Args, Debug)]
pub struct IssueArgs {
    /// Tables of diagnoses or results, or folders with them
    #[arg(required = true, value_name = "INPUT")]
    pub inputs: Vec<PathBuf>,
    /// The patient's number in the tables
    #[arg(long, value_name = "NUMBER", value_parser = patient_number)]
    pub patient: String,
    /// Read the tables in the common model: a mapping file, or a built-in mapping
    #[arg(long)]
    pub mapping: Option<String>,
    /// The identifier that verifiers use, such as the identity number [default: --patient]
    #[arg(long, value_name = "NUMBER", value_parser = patient_number)]
    pub known_as: Option<String>,
    /// The request of the patient's wallet [default: the hospital holds the credentials itself]
    #[arg(long, value_name = "FILE")]
    pub request: Option<PathBuf>,
    /// The hospital's credential key file
    #[arg(long, value_name = "FILE")]
    pub key: PathBuf,
    /// The file for the credentials
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// The columns that are read.
    #[command(flatten)]
    pub columns: Columns,
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}

/// `medveil proof revoke`.
#[derive(Args, Debug)]
pub struct RevokeArgs {
    /// The patient's number, as it was given to `proof issue --patient`
    #[arg(long, value_name = "NUMBER", value_parser = patient_number)]
    pub patient: String,
    /// The hospital's credential key file
    #[arg(long, value_name = "FILE")]
    pub key: PathBuf,
    /// Revoke even if the patient is not in the list of issued credentials
    #[arg(long)]
    pub unlisted: bool,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// A hospital whose key file belongs to its published key.
pub struct Hospital {
    name: OrganisationId,
    seed: Zeroizing<[u8; 32]>,
    issuer: Issuer,
    version: u64,
    revoked: Vec<Revocation>,
    /// The list of what was issued, beside the key. It has keyed digests of patients' numbers.
    list: PathBuf,
}

impl Hospital {
    /// Publishes the key in a file, which is made if it is missing.
    pub fn publish(
        signer: &Signer,
        key: &Path,
        replace: bool,
        console: &Console,
    ) -> Result<Receipt, Failure> {
        let name = signer.state(console)?.organisation;
        let before = latest(signer.client(), name, console)?.map_or(0, |(version, _)| version);
        if before > 0 && !replace {
            return Err(Failure::Refused(console.say(
                format!(
                    "`{name}` has a key; --replace publishes another and voids all credentials"
                ),
                format!("`{name}` 已有凭证密钥；加 --replace 可另行发布，已签发的凭证将全部失效"),
            )));
        }
        if !key.exists() {
            let secret = Zeroizing::new(hex::encode(random()?.as_slice()));
            let text = Zeroizing::new(format!("{TITLE}\n{}\n", secret.as_str()));
            write_new(key, text.as_bytes(), false, true)?;
        }
        let version = before + 1;
        let issuer = Issuer::new(&*seed(key, console)?, key_context(signer.chain(), name, version));
        let key = OpaqueBytes::new(issuer.key().encode()).map_err(Failure::unusable)?;
        signer.act(CredentialPublishKey { version, key }, console)
    }

    /// Reads the key file, and the revocations of the signer's hospital.
    pub fn open(signer: &Signer, key: &Path, console: &Console) -> Result<Self, Failure> {
        let (seed, name) = (seed(key, console)?, signer.state(console)?.organisation);
        let (version, published) = whole_key(signer.client(), name, console)?;
        let issuer = Issuer::new(&seed, key_context(signer.chain(), name, published.published));
        if issuer.key().encode() != published.key.as_ref() {
            return Err(Failure::Unusable(console.say(
                format!("{}: not the key that `{name}` has published", key.display()),
                format!("{}：不是 `{name}` 已发布的密钥", key.display()),
            )));
        }
        let (revoked, list) = (published.revocations(), key.with_added_extension("issued"));
        Ok(Hospital { name, seed, issuer, version, revoked, list })
    }

    /// Signs records for a wallet, or for the hospital itself.
    pub fn issue(
        &self,
        request: Option<&RequestFile>,
        (patient, known_as): (&str, &str),
        records: &[Record],
        console: &Console,
    ) -> Result<CredentialsFile, Failure> {
        let (holder, request) = match request {
            None => ("hospital", own_holder(&self.seed).request()),
            Some(file) if file.hospital == self.name => {
                ("wallet", file.request.as_ref().try_into().map_err(Failure::unusable)?)
            }
            Some(RequestFile { hospital, .. }) => {
                return Err(Failure::Unusable(console.say(
                    format!("the request is for `{hospital}`, this is `{}`", self.name),
                    format!("该申请是向 `{hospital}` 提出的，而本院是 `{}`", self.name),
                )));
            }
        };
        let issued = self.issuer.issue(&request, patient, known_as, records, &self.revoked);
        let credentials = issued.map_err(|error| failed(error, console))?.encode();
        let (tag, at) = (self.tag(patient), time(clock::now_ms()));
        let line = format!("{tag},{at},{holder},{}\n", records.len());
        let list = std::fs::File::options().append(true).create(true).open(&self.list);
        list.and_then(|mut file| file.write_all(line.as_bytes()))
            .map_err(|error| Failure::unusable(format!("{}: {error}", self.list.display())))?;
        let credentials = OpaqueBytes::new(credentials).map_err(Failure::unusable)?;
        Ok(CredentialsFile { hospital: self.name, credentials })
    }

    /// The action that revokes a patient's credentials.
    pub fn revocation(
        &self,
        patient: &str,
        console: &Console,
    ) -> Result<CredentialRevoke, Failure> {
        let bytes = self.issuer.revoke(patient, &self.revoked).map_err(|it| failed(it, console))?;
        let revocation = OpaqueBytes::new(bytes.into()).map_err(Failure::unusable)?;
        Ok(CredentialRevoke { version: self.version + 1, revocation })
    }

    fn tag(&self, patient: &str) -> String {
        Digest::of("medveil/issued/1", &[self.seed.as_slice(), patient.as_bytes()]).to_string()
    }
}

/// The holder of the credentials that a hospital issues to itself.
pub(super) fn own_holder(seed: &[u8; 32]) -> Holder {
    Holder::new(&Zeroizing::new(Digest::of("medveil/own-holder/1", &[seed]).0))
}

/// The secret in a key's file. Only its owner may be able to read the file.
pub(super) fn seed(path: &Path, console: &Console) -> Result<Zeroizing<[u8; 32]>, Failure> {
    let bytes = read_secret(path, None).map_err(Failure::unusable)?;
    let digits = bytes.strip_prefix(TITLE.as_bytes()).unwrap_or_default().trim_ascii();
    let mut seed = Zeroizing::new([0; 32]);
    hex::decode_to_slice(digits, seed.as_mut_slice()).map_err(|_| {
        Failure::Unusable(console.say(
            format!("{}: not a key of `medveil proof publish-key`", path.display()),
            format!("{}：不是 `medveil proof publish-key` 生成的密钥", path.display()),
        ))
    })?;
    Ok(seed)
}

/// The latest version of a hospital's key, with all its revocations instead of the last page.
pub(super) fn whole_key(
    client: &Client,
    hospital: OrganisationId,
    console: &Console,
) -> Result<(u64, CredentialKey), Failure> {
    let (version, mut key) = latest(client, hospital, console)?.ok_or_else(|| {
        Failure::Refused(console.say(
            format!("`{hospital}` has published no key for credentials (credential.no_key)"),
            format!("`{hospital}` 尚未发布凭证密钥（credential.no_key）"),
        ))
    })?;
    let page = |version| {
        let path = paths::member_credential_key(hospital).with("version", version);
        Ok(get::<medveil_protocol::Record<CredentialKey>>(client, &path, console)?.value.revoked)
    };
    key.revoked = all_pages(key.published, (version, key.revoked), &page)?;
    Ok((version, key))
}

/// The revocations since the version `published`, from the page of the latest version backwards.
fn all_pages<T>(
    published: u64,
    (mut version, mut page): (u64, Vec<T>),
    page_of: &dyn Fn(u64) -> Result<Vec<T>, Failure>,
) -> Result<Vec<T>, Failure> {
    let mut pages = Vec::new();
    while !page.is_empty() {
        version = version.saturating_sub(page.len() as u64);
        pages.push(page);
        page = if version > published { page_of(version)? } else { Vec::new() };
    }
    Ok(pages.into_iter().rev().flatten().collect())
}

fn latest(
    client: &Client,
    hospital: OrganisationId,
    console: &Console,
) -> Result<Option<(u64, CredentialKey)>, Failure> {
    let path = paths::member_credential_key(hospital);
    Ok(find::<medveil_protocol::Record<CredentialKey>>(client, &path, console)?
        .map(|found| (found.version, found.value)))
}

pub(super) fn publish_key(args: &PublishArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    let answer = Hospital::publish(&signer, &args.key, args.replace, console)?;
    let said = console.text("the key for credentials is published", "凭证密钥已发布");
    done(&answer, Value::Null, said, args.common.json, console)
}

pub(super) fn issue(args: &IssueArgs, console: &Console) -> Result<(), Failure> {
    check_free(&args.out, args.overwrite, console)?;
    let request = args.request.as_ref().map(|it| RequestFile::read(it, console)).transpose()?;
    let sign = SignArgs { node: args.node.clone(), genesis: None, no_wait: false };
    let hospital = Hospital::open(&Signer::new(&sign, console)?, &args.key, console)?;
    let cancelled = Default::default();
    let job = job(&args.run, &cancelled, &|_| ());
    let mapped = args.mapping.as_deref().map(|name| map(&args.inputs, name, &job, console));
    let mapped = mapped.transpose()?;
    let inputs = mapped.as_ref().map_or(args.inputs.clone(), |folder| vec![folder.path().into()]);
    let found = args.columns.read(&inputs, &|id| id == args.patient, &job, console)?;
    let records: Vec<Record> = found.records.values().flatten().copied().collect();
    let (count, skipped) = (records.len(), found.skipped);
    let tables: String = found.tables.iter().map(|table| format!("\n  {table}")).collect();
    if records.is_empty() {
        return Err(Failure::Refused(console.say(
            format!(
                "no diagnosis or result of this patient; {skipped} cells cannot be read{tables}"
            ),
            format!("未找到该患者的诊断或结果；{skipped} 个单元格无法读取{tables}"),
        )));
    }
    let names = (args.patient.as_str(), args.known_as.as_deref().unwrap_or(&args.patient));
    hospital.issue(request.as_ref(), names, &records, console)?.write(&args.out, args.overwrite)?;
    let undated = found.undated;
    if undated > 0 {
        console.note(console.say(
            format!(
                "warning: the date of {} cannot be read; what is signed without a date matches \
                 no `since`. Write dates as 2026-06-30, or use --date COLUMN or --date-order",
                counted(undated, "row", "rows")
            ),
            format!(
                "警告：{undated} 行的日期无法读取；未带日期签署的记录不满足任何 `since`。\
                 请将日期写成 2026-06-30，或使用 --date 列名、--date-order"
            ),
        ));
    }
    if args.json {
        return console.json(&json!({
            "records": count, "skipped": skipped, "undated": undated, "tables": found.tables,
            "doubted": found.doubted, "out": args.out,
        }));
    }
    let out = args.out.display();
    let (signed, cells) =
        (counted(count, "record is", "records are"), counted(skipped, "cell is", "cells are"));
    console.print(console.say(
        format!("{out}: {signed} signed; {cells} no code or number{tables}"),
        format!("{out}：已签署 {count} 条记录；{skipped} 个单元格不是编码或数值{tables}"),
    ))
}

pub(super) fn revoke(args: &RevokeArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    let hospital = Hospital::open(&signer, &args.key, console)?;
    // The ledger takes any serial. A mistyped number would seem revoked, and leave the right one.
    let issued = std::fs::read_to_string(&hospital.list).unwrap_or_default();
    if !args.unlisted && !issued.contains(&hospital.tag(&args.patient)) {
        let list = hospital.list.display();
        return Err(Failure::Refused(console.say(
            format!(
                "{list} has no credentials of this patient; check the number, or use --unlisted"
            ),
            format!("{list} 中没有该患者的凭证；请核对编号，或加 --unlisted"),
        )));
    }
    let answer = signer.act(hospital.revocation(&args.patient, console)?, console)?;
    let said = console.text("the patient's credentials are revoked", "该患者的凭证已吊销");
    done(&answer, Value::Null, said, args.common.json, console)
}

fn failed(error: IssueError, console: &Console) -> Failure {
    let zh = match error {
        IssueError::Request => "患者的申请已损坏".to_owned(),
        IssueError::Records(count) => {
            format!("共 {count} 条记录；一次可签署 1 至 {} 条", medveil_facts::MAX_RECORDS)
        }
        IssueError::Revocations => "吊销列表已损坏".to_owned(),
    };
    Failure::Unusable(console.say(error.to_string(), zh))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_revocations_are_gathered_in_order_from_their_pages() {
        // The key was published as version 5, and each later version revokes its own number.
        let page = |version: u64| Vec::from_iter(6 + version.saturating_sub(6) / 64 * 64..=version);
        for latest in [5, 6, 69, 70, 133, 200] {
            let all = all_pages(5, (latest, page(latest)), &|version| Ok(page(version)));
            assert_eq!(all.unwrap(), Vec::from_iter(6..=latest));
        }
    }
}
