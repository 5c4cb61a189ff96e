//! The holder's side: the request for credentials, and proofs. Neither needs a node.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_facts::{Holder, ProveError};
use medveil_ledger::OrganisationId;
use medveil_ledger::action::ProofVerify;
use medveil_ledger::bounded::OpaqueBytes;
use medveil_node::clock;
use medveil_node::keys::{KeyFile, Kind};
use medveil_steward::command::random;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::super::linkage::check_free;
use super::files::{CredentialsFile, OfferFile, Paper as _, RequestFile};
use super::hospital::{own_holder, seed};
use super::report;
use crate::node_failure::unusable;

/// `medveil proof request`.
#[derive(Args, Debug)]
pub struct RequestArgs {
    /// The hospital that has the records
    pub hospital: OrganisationId,
    /// The patient's key file
    #[arg(long, value_name = "FILE")]
    pub wallet: PathBuf,
    /// The file for the request
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil proof make`.
#[derive(Args, Debug)]
pub struct MakeArgs {
    /// The offer file
    pub offer: PathBuf,
    /// The patient's credentials
    #[arg(long, value_name = "FILE")]
    pub credentials: PathBuf,
    /// The patient's key file
    #[arg(long, value_name = "FILE", required_unless_present = "key", conflicts_with = "key")]
    pub wallet: Option<PathBuf>,
    /// The hospital's key for credentials, if it has issued them to itself
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// The file for the proof
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// A wallet's request to a hospital.
pub fn request_of(holder: &Holder, hospital: OrganisationId) -> Result<RequestFile, Failure> {
    let request = OpaqueBytes::new(holder.request().into()).map_err(Failure::unusable)?;
    Ok(RequestFile { hospital, request })
}

/// Answers the offer in one file from the credentials in another.
pub fn prove(
    holder: &Holder,
    (offer, credentials): (&Path, &Path),
    console: &Console,
) -> Result<ProofVerify, Failure> {
    let (file, issued) =
        (OfferFile::read(offer, console)?, CredentialsFile::read(credentials, console)?);
    let (question, issuer) = file.open().ok_or_else(|| OfferFile::damaged(offer, console))?;
    let issued = issued.open().ok_or_else(|| CredentialsFile::damaged(credentials, console))?;
    if file.offer.terms.until_ms <= clock::now_ms() {
        return Err(Failure::Refused(console.text("the offer has ended", "证明请求已过期").into()));
    }
    let claim = file.offer.claim(file.chain, file.id, &question, &issuer);
    let proof = claim.prove(holder, &issued, &file.subject(), &file.key.revocations(), &*random()?);
    let proof =
        OpaqueBytes::new(proof.map_err(|it| failed(it, console))?).map_err(Failure::unusable)?;
    Ok(ProofVerify { offer: file.id, key_version: file.key_version, proof })
}

pub(super) fn request(args: &RequestArgs, console: &Console) -> Result<(), Failure> {
    let RequestArgs { hospital, out, .. } = args;
    request_of(&holder(&args.wallet, *hospital, console)?, *hospital)?
        .write(out, args.overwrite)?;
    if args.json {
        return console.json(&json!({ "hospital": hospital, "out": out }));
    }
    let out = out.display();
    console.print(console.say(
        format!("{out}: give it to `{hospital}`; it does not reveal your key"),
        format!("{out}：请交给 `{hospital}`；它不会泄露你的密钥"),
    ))
}

pub(super) fn make(args: &MakeArgs, console: &Console) -> Result<(), Failure> {
    check_free(&args.out, args.overwrite, console)?;
    let OfferFile { id, offer, .. } = OfferFile::read(&args.offer, console)?;
    let asked =
        report::asked(&offer, console).ok_or_else(|| OfferFile::damaged(&args.offer, console))?;
    console.note(asked);
    let holder = match (&args.wallet, &args.key) {
        (Some(wallet), _) => holder(wallet, offer.terms.hospital, console)?,
        (None, Some(key)) => own_holder(&*seed(key, console)?),
        (None, None) => return Err(Failure::unusable("--wallet or --key is needed")),
    };
    let proof = prove(&holder, (&args.offer, &args.credentials), console)?;
    proof.write(&args.out, args.overwrite)?;
    let (bytes, out, asker) = (proof.proof.as_ref().len(), args.out.display(), offer.asker);
    if args.json {
        return console
            .json(&json!({ "offer": id, "asker": asker, "bytes": bytes, "out": args.out }));
    }
    console.print(console.say(
        format!(
            "{out}: a proof of {bytes} bytes that says yes; give it to `{asker}` only if you agree"
        ),
        format!("{out}：证明共 {bytes} 字节，答案为“是”；仅在你同意时才交给 `{asker}`"),
    ))
}

fn holder(wallet: &Path, hospital: OrganisationId, console: &Console) -> Result<Holder, Failure> {
    let key =
        KeyFile::read(wallet, Kind::Account).map_err(|refusal| unusable(&refusal, console))?;
    Ok(Holder::new(&key.holder_seed(hospital)))
}

fn failed(error: ProveError, console: &Console) -> Failure {
    let zh = match error {
        ProveError::OtherKey => "凭证由其他医院签发，或医院已更换密钥".to_owned(),
        ProveError::OtherPatient => "问题所指的患者与凭证不符".to_owned(),
        ProveError::Outdated => "问题文件早于凭证；请提问方更新后重发".to_owned(),
        ProveError::Revoked => "医院已吊销该凭证".to_owned(),
        ProveError::NotMet(number) => format!("没有记录满足第 {number} 项条件"),
        ProveError::OtherWallet => "凭证是签发给其他密钥的，或文件已损坏".to_owned(),
    };
    Failure::Refused(console.say(error.to_string(), zh))
}
