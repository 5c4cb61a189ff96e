//! `medveil account certificate`: certificates of organisations' SM2 keys.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use medveil_client::Client;
use medveil_ledger::action::{CertificateRegister, CertificateRevoke};
use medveil_ledger::measure::Cause;
use medveil_ledger::state::certificate::Certificate;
use medveil_ledger::state::issuer::Issuer;
use medveil_ledger::x509::{CertificateDer, X509, pem, write};
use medveil_ledger::{CertificateId, IssuerId, Named, PublicKey, SigningKey};
use medveil_node::clock;
use medveil_node::keys::{KeyFile, Kind};
use medveil_protocol::{List, Record, paths};
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::arguments::{ListArgs, TransactionArgs, vocabulary};
use super::output::{self, get};
use crate::node_args::NodeArgs;
use crate::node_failure::{IntoFailure as _, unusable};
use crate::signer::{Signer, done};

/// `medveil account certificate`.
#[derive(Args, Debug)]
pub struct CertificateArgs {
    /// The command.
    #[command(subcommand)]
    pub command: CertificateCommand,
}

/// The commands of `medveil account certificate`.
#[derive(Subcommand, Debug)]
pub enum CertificateCommand {
    /// Create a certificate signing request (PKCS#10) for an SM2 key
    #[command(after_help = "Example:\
                            \n  medveil account certificate request --key administrator.key \
                            --name 第一医院 --out administrator.csr\n\n\
                            The name must exactly match the organisation's name on the ledger. \
                            `openssl req -in administrator.csr -noout -text` shows the request.")]
    Request(RequestArgs),
    /// Register the certificate that the authority has issued
    #[command(after_help = "Examples:\
                            \n  medveil account certificate register administrator.crt --account \
                            administrator.key\
                            \n  medveil account certificate register administrator.crt \
                            --intermediate operating-ca.crt --issuer root.crt --account \
                            administrator.key\n\n\
                            Files are PEM or DER. The authority, or the one that has signed it, \
                            must be admitted: by the genesis, or by `medveil governance propose \
                            admit-issuer`. A new certificate replaces the previous one.")]
    Register(RegisterArgs),
    /// Show a certificate's issuer, expiry and revocation status
    #[command(after_help = "Examples:\n  medveil account certificate show --key administrator.key\
                            \n  medveil account certificate show \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08")]
    Show(ShowArgs),
    /// List certificates, the newest first
    #[command(
        after_help = "Example:\n  medveil account certificate list --organisation hospital-1"
    )]
    List(ListArgs),
    /// Permanently revoke your certificate or, as an administrator, a colleague's
    #[command(after_help = "Example:\
                            \n  medveil account certificate revoke \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --cause compromise --account administrator.key\n\n\
                            Have the authority revoke it, too. The ledger reads no revocation \
                            lists, so each revocation must be repeated here.")]
    Revoke(RevokeArgs),
}

/// `medveil account certificate request`.
#[derive(Args, Debug)]
pub struct RequestArgs {
    /// The account's SM2 key file
    #[arg(long, value_name = "FILE")]
    pub key: PathBuf,
    /// The organisation's display name on the ledger
    #[arg(long, value_name = "NAME")]
    pub name: String,
    /// The common name of the key's holder
    #[arg(long, value_name = "TEXT", default_value = "medveil")]
    pub common_name: String,
    /// The request
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil account certificate register`.
#[derive(Args, Debug)]
pub struct RegisterArgs {
    /// The certificate
    pub certificate: PathBuf,
    /// The intermediate certificate, if the admitted authority did not sign directly
    #[arg(long, value_name = "FILE")]
    pub intermediate: Option<PathBuf>,
    /// The admitted authority's certificate or SHA-256 fingerprint [default: found by name]
    #[arg(long, value_name = "FILE|HEX")]
    pub issuer: Option<String>,
    /// The arguments of every transaction.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// `medveil account certificate show`.
#[derive(Args, Debug)]
#[group(id = "which", required = true, multiple = false, args = ["id", "key"])]
pub struct ShowArgs {
    /// The certificate's id
    pub id: Option<CertificateId>,
    /// Look up the certificate of this key file
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil account certificate revoke`.
#[derive(Args, Debug)]
pub struct RevokeArgs {
    /// The certificate's id
    pub id: CertificateId,
    /// The cause: request, breach, compromise, leak, unavailable or order
    #[arg(long, value_parser = vocabulary(Cause::ALL, Cause::name))]
    pub cause: Cause,
    /// The arguments of every transaction.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// Runs the command.
pub fn run(args: &CertificateArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        CertificateCommand::Request(args) => request(args, console),
        CertificateCommand::Register(args) => register(args, console),
        CertificateCommand::Show(args) => show(args, console),
        CertificateCommand::List(args) => {
            let columns = console.say(
                ["certificate", "organisation", "until", "standing", "issuer"],
                ["证书", "机构", "有效期至", "状态", "签发机构"],
            );
            let now = clock::now_ms();
            output::list(
                &paths::certificates(),
                args,
                &columns,
                console,
                |item: &Record<Certificate>| {
                    let value = &item.value;
                    let over = value.not_after_ms < now;
                    let standing = match value.revoked.as_ref().map(|revoked| revoked.since) {
                        Some(since) => {
                            format!("{} {since}", console.text("revoked at height", "吊销于高度"))
                        }
                        None if over => console.text("expired", "已过期").to_owned(),
                        None => console.text("registered", "已登记").to_owned(),
                    };
                    vec![
                        item.id.clone(),
                        value.organisation.to_string(),
                        super::evidence::time(value.not_after_ms),
                        standing,
                        value.issuer.to_string(),
                    ]
                },
            )
        }
        CertificateCommand::Revoke(args) => revoke(args, console),
    }
}

fn request(args: &RequestArgs, console: &Console) -> Result<(), Failure> {
    let key = sm2_key(&args.key, Kind::Account, console)?;
    let subject = write::name(&args.name, &args.common_name);
    let der = write::request(&subject, &key).ok_or_else(|| not_sm2(&args.key, console))?;
    write_new(&args.out, pem::write(pem::REQUEST, &der).as_bytes(), args.overwrite, false)?;
    if args.json {
        return console.json(&json!({ "out": args.out, "key": key.public(), "name": args.name }));
    }
    console.note(console.say(
        format!(
            "{} written: `{}` asks for a certificate of the key {}. Take it to an authority that \
             the members have admitted",
            args.out.display(),
            args.name,
            key.public()
        ),
        format!(
            "{} 已写入：`{}` 为公钥 {} 申请证书。请提交给联盟已接纳的证书签发机构",
            args.out.display(),
            args.name,
            key.public()
        ),
    ));
    Ok(())
}

fn register(args: &RegisterArgs, console: &Console) -> Result<(), Failure> {
    let certificate = read(&args.certificate, console)?;
    let intermediate = args.intermediate.as_deref().map(|path| read(path, console)).transpose()?;
    let signer = Signer::new(&args.common.sign, console)?;
    let top = intermediate.as_ref().unwrap_or(&certificate);
    let issuer = match &args.issuer {
        Some(text) => match text.parse::<IssuerId>() {
            Ok(id) => id,
            Err(_) => read(Path::new(text), console)?.1.issuer_id(),
        },
        None => admitted(signer.client(), &top.1, console)?,
    };
    let id = CertificateId::derive(signer.chain(), signer.account(), &certificate.1.key);
    let (fingerprint, until) = (certificate.1.fingerprint, certificate.1.not_after_ms);
    let action = CertificateRegister {
        issuer,
        certificate: certificate.0,
        intermediate: intermediate.map(|(der, _)| der),
    };
    let answer = signer.act(action, console)?;
    let time = super::evidence::time(until);
    let said = console.say(
        format!("certificate/{id} registered, valid until {time}"),
        format!("已登记 certificate/{id}，有效期至 {time}"),
    );
    let extra = json!({ "certificate": id, "fingerprint": fingerprint, "issuer": issuer });
    done(&answer, extra, &said, args.common.json, console)
}

/// The authority on the ledger with the name of the certificate's issuer.
fn admitted(client: &Client, top: &X509, console: &Console) -> Result<IssuerId, Failure> {
    let page = get::<List<Record<Issuer>>>(client, &paths::issuers().with("limit", 100), console)?;
    let named = page
        .items
        .iter()
        .filter(|item| item.value.subject.as_ref() == top.issuer && item.value.removed.is_none());
    let mut ids = named.filter_map(|item| item.id.parse::<IssuerId>().ok());
    match (ids.next(), ids.next()) {
        (Some(id), None) => Ok(id),
        (None, _) => Err(Failure::Refused(
            console
                .text(
                    "the certificate's issuer is not an admitted authority; use --intermediate, \
                     or propose it with `medveil governance propose admit-issuer`",
                    "联盟接纳的签发机构中没有与该证书签发者同名的；\
                     请用 --intermediate 给出中间证书，或先提议接纳（`medveil governance propose \
                     admit-issuer`）",
                )
                .to_owned(),
        )),
        (Some(_), Some(_)) => Err(Failure::unusable(console.text(
            "several admitted authorities match the issuer's name; choose one with --issuer",
            "有多个签发机构与该证书签发者同名：请用 --issuer 指定",
        ))),
    }
}

fn show(args: &ShowArgs, console: &Console) -> Result<(), Failure> {
    let client = args.node.client()?;
    let id = match (&args.id, &args.key) {
        (Some(id), _) => *id,
        (None, Some(path)) => {
            let chain = client.status().map_err(|error| error.failure(console))?.chain;
            let file = KeyFile::read(path, Kind::Account)
                .map_err(|refusal| unusable(&refusal, console))?;
            let PublicKey::Sm2(key) = file.public() else { return Err(not_sm2(path, console)) };
            let account = file
                .account()
                .unwrap_or_else(|| medveil_ledger::AccountId::derive(chain, &file.public()));
            CertificateId::derive(chain, account, &key)
        }
        (None, None) => return Err(Failure::unusable("an id or --key")),
    };
    let certificate = get(&client, &paths::certificate(id), console)?;
    if args.json { console.json(&certificate) } else { output::show(&certificate, console) }
}

fn revoke(args: &RevokeArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    let (id, cause) = (args.id, args.cause);
    let found = get::<Record<Certificate>>(signer.client(), &paths::certificate(id), console)?;
    let fingerprint = found.value.fingerprint;
    let answer = signer.act(CertificateRevoke { certificate: id, fingerprint, cause }, console)?;
    let said = console.say(
        format!("certificate/{id} revoked ({cause})"),
        format!("已吊销 certificate/{id}（{}）", cause.chinese()),
    );
    done(
        &answer,
        json!({ "certificate": id, "fingerprint": fingerprint }),
        &said,
        args.common.json,
        console,
    )
}

/// The SM2 key of a key file of a kind.
pub(super) fn sm2_key(path: &Path, kind: Kind, console: &Console) -> Result<SigningKey, Failure> {
    let file = KeyFile::read(path, kind).map_err(|refusal| unusable(&refusal, console))?;
    match file.public() {
        PublicKey::Sm2(_) => Ok(file.signing_key()),
        _ => Err(not_sm2(path, console)),
    }
}

fn not_sm2(path: &Path, console: &Console) -> Failure {
    Failure::unusable(console.say(
        format!("{}: certificates need an SM2 key", path.display()),
        format!("{}：证书只用于 SM2 密钥，此密钥不是", path.display()),
    ))
}

/// Reads a file in PEM or DER, and returns the DER bytes.
pub(super) fn read_der(path: &Path, label: &str) -> Result<Vec<u8>, Failure> {
    let bytes = std::fs::read(path)
        .map_err(|error| Failure::unusable(format!("{}: {error}", path.display())))?;
    Ok(std::str::from_utf8(&bytes).ok().and_then(|text| pem::read(label, text)).unwrap_or(bytes))
}

/// Reads a certificate of the ledger's profile. Returns its bytes, as they are submitted, and its
/// parsed form.
pub(super) fn read(path: &Path, console: &Console) -> Result<(CertificateDer, X509), Failure> {
    let der = read_der(path, pem::CERTIFICATE)?;
    let certificate = X509::read(&der).map_err(|reason| named(path, &reason, console))?;
    let der = CertificateDer::new(der)
        .map_err(|error| Failure::unusable(format!("{}: {error}", path.display())))?;
    Ok((der, certificate))
}

/// A refusal that the ledger would also give, reported before anything is submitted.
pub(super) fn named(path: &Path, reason: &impl Named, console: &Console) -> Failure {
    Failure::Refused(console.say(
        format!("{}: {reason} ({})", path.display(), reason.name()),
        format!("{}：{}（{}）", path.display(), reason.chinese(), reason.name()),
    ))
}
