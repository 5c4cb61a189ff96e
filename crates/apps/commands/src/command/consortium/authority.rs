//! `medveil network authority`: lets a consortium be its own certification authority.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use medveil_ledger::x509::write::{self, Draft};
use medveil_ledger::x509::{CertificateRequest, fingerprint, pem};
use medveil_ledger::{PublicKey, Suite};
use medveil_node::clock;
use medveil_node::keys::{KeyFile, Kind};
use medveil_steward::command::{random, write_new};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::certificate::{named, read, read_der, sm2_key};
use crate::node_failure::unusable;

/// `medveil network authority`.
#[derive(Args, Debug)]
pub struct AuthorityArgs {
    /// The command.
    #[command(subcommand)]
    pub command: AuthorityCommand,
}

/// The commands of `medveil network authority`.
#[derive(Subcommand, Debug)]
pub enum AuthorityCommand {
    /// Create a certificate authority: an SM2 key and a self-signed certificate
    #[command(after_help = "Example:\
                            \n  medveil network authority new --name \"Harbour Health\" \
                            --key-out authority.key --out authority.crt\n\n\
                            For trials. In production a national authority issues certificates: \
                            it checks documents, and keeps its key in certified hardware. The \
                            members admit either by `medveil governance propose admit-issuer \
                            authority.crt`, or in the list of `medveil network new` (issuers = \
                            [\"PEM\"]).")]
    New(NewArgs),
    /// Issue a certificate for a signing request
    #[command(after_help = "Example:\
                            \n  medveil network authority sign administrator.csr --authority \
                            authority.crt --key authority.key --out administrator.crt\n\n\
                            Verify the requester before you sign: the certificate binds the key \
                            to that organisation. In production a national authority does this.")]
    Sign(IssueArgs),
}

/// `medveil network authority new`.
#[derive(Args, Debug)]
pub struct NewArgs {
    /// Its name
    #[arg(long, value_name = "NAME")]
    pub name: String,
    /// The key file
    #[arg(long, value_name = "FILE")]
    pub key_out: PathBuf,
    /// The certificate
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// The validity period in days
    #[arg(
        long, value_name = "N", default_value_t = 3650,
        value_parser = clap::value_parser!(u64).range(1..=36_500)
    )]
    pub days: u64,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil network authority sign`.
#[derive(Args, Debug)]
pub struct IssueArgs {
    /// The request (PKCS#10)
    pub request: PathBuf,
    /// The authority's certificate
    #[arg(long, value_name = "FILE")]
    pub authority: PathBuf,
    /// The authority's key file
    #[arg(long, value_name = "FILE")]
    pub key: PathBuf,
    /// The certificate
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// The validity period in days
    #[arg(
        long, value_name = "N", default_value_t = 365,
        value_parser = clap::value_parser!(u64).range(1..=36_500)
    )]
    pub days: u64,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Clocks differ, so a certificate is valid from this many seconds before its issue.
const EARLIER: u64 = 300;

/// Runs the command.
pub fn run(args: &AuthorityArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        AuthorityCommand::New(args) => new(args, console),
        AuthorityCommand::Sign(args) => issue(args, console),
    }
}

fn new(args: &NewArgs, console: &Console) -> Result<(), Failure> {
    let file = KeyFile::generate(Kind::Authority, Suite::Sm2)
        .map_err(|refusal| unusable(&refusal, console))?;
    let (key, name, serial) = (file.signing_key(), write::name(&args.name, &args.name), serial()?);
    let draft = draft(&serial, &name, key.public(), args.days, write::Kind::Authority(Some(1)));
    let der = write::certificate(&draft, &name, &key).ok_or_else(|| too_late(console))?;
    // The certificate is written first, since it can easily be made again.
    write_new(&args.out, pem::write(pem::CERTIFICATE, &der).as_bytes(), false, false)?;
    if let Err(refusal) = file.write(&args.key_out) {
        let _ = std::fs::remove_file(&args.out);
        return Err(unusable(&refusal, console));
    }
    let id = fingerprint(&der);
    if args.json {
        return console.json(&json!({ "issuer": id, "out": args.out, "key_out": args.key_out }));
    }
    console.print(format_args!("issuer/{id}"))?;
    console.note(console.say(
        format!(
            "{} and {} written, for trials: in production a national authority issues \
             certificates.\nHave the members admit it: medveil governance propose admit-issuer {}",
            args.key_out.display(),
            args.out.display(),
            args.out.display()
        ),
        format!(
            "{} 与 {} 已写入，仅供试验：正式运行时由国家认可的电子认证服务机构签发证书。\n\
             请由成员表决接纳：medveil governance propose admit-issuer {}",
            args.key_out.display(),
            args.out.display(),
            args.out.display()
        ),
    ));
    Ok(())
}

fn issue(args: &IssueArgs, console: &Console) -> Result<(), Failure> {
    let key = sm2_key(&args.key, Kind::Authority, console)?;
    let (_, authority) = read(&args.authority, console)?;
    authority.check_authority().map_err(|reason| named(&args.authority, &reason, console))?;
    if key.public() != PublicKey::Sm2(authority.key) {
        return Err(Failure::Refused(console.say(
            format!("{} is not the key of {}", args.key.display(), args.authority.display()),
            format!("{} 不是 {} 的密钥", args.key.display(), args.authority.display()),
        )));
    }
    let request = CertificateRequest::read(&read_der(&args.request, pem::REQUEST)?)
        .map_err(|reason| named(&args.request, &reason, console))?;
    let (of, serial) = (PublicKey::Sm2(request.key), serial()?);
    let draft = draft(&serial, &request.subject, of, args.days, write::Kind::Signer);
    let der =
        write::certificate(&draft, &authority.subject, &key).ok_or_else(|| too_late(console))?;
    write_new(&args.out, pem::write(pem::CERTIFICATE, &der).as_bytes(), args.overwrite, false)?;
    let (print, name) = (fingerprint(&der), request.organisation.unwrap_or_default());
    if args.json {
        return console
            .json(&json!({ "fingerprint": print, "name": name, "key": of, "out": args.out }));
    }
    console.note(console.say(
        format!(
            "{} written: the key {of} is that of `{name}`, for {} days. In production a national \
             authority says so",
            args.out.display(),
            args.days
        ),
        format!(
            "{} 已写入：公钥 {of} 属于 `{name}`，有效期 {} 天。\
             正式运行时应由国家认可的电子认证服务机构签发",
            args.out.display(),
            args.days
        ),
    ));
    Ok(())
}

fn draft<'a>(
    serial: &'a [u8],
    subject: &'a [u8],
    key: PublicKey,
    days: u64,
    kind: write::Kind,
) -> Draft<'a> {
    let now = clock::now_ms() / 1000;
    Draft { serial, subject, key, not_before: now - EARLIER, not_after: now + days * 86_400, kind }
}

/// A serial number of 16 random bytes. The first byte is not zero and has no sign bit.
fn serial() -> Result<[u8; 16], Failure> {
    let random = random()?;
    let mut serial = [0; 16];
    serial.copy_from_slice(&random[..16]);
    serial[0] = serial[0] & 0x7f | 0x40;
    Ok(serial)
}

fn too_late(console: &Console) -> Failure {
    Failure::unusable(
        console.text("no certificate is valid beyond the year 9999", "证书有效期不能超过 9999 年"),
    )
}
