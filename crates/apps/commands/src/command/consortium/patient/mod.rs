//! `medveil patient`: manages handles, enrolment, guardians and lost keys.

mod letters;
mod record;

use std::io::Read as _;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use medveil_custodian::patients::EnrolmentCode;
use medveil_ledger::action::{
    PatientEnrol, PatientInvite, PatientObject, PatientReenrol, PatientSetGuardians,
};
use medveil_ledger::state::patient::{Enrolment, Patient};
use medveil_ledger::{AccountId, PublicKey};
use medveil_node::keys::{KeyFile, Kind};
use medveil_protocol::enrolment::Code;
use medveil_protocol::paths;
use medveil_steward::command::random;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;
use zeroize::Zeroizing;

use self::record::Record;
use super::account::SuiteArg;
use super::arguments::{ListArgs, ReadOnlyArgs, TransactionArgs, bounded, parse_span};
use super::output::{self, get};
use crate::node_args::NodeArgs;
use crate::node_failure::{IntoFailure as _, refused};
use crate::signer::{Signer, done};

/// `medveil patient`.
#[derive(Args, Debug)]
pub struct PatientArgs {
    /// The command.
    #[command(subcommand)]
    pub command: PatientCommand,
}

/// The commands of `medveil patient`.
#[derive(Subcommand, Debug)]
pub enum PatientCommand {
    /// Create a patient's handle and enrolment code (hospital)
    #[command(after_help = "Example:\
                            \n  medveil patient invite --code-out code.txt --account \
                            administrator.key\n\n\
                            The code is shown once, here, and nowhere on the ledger. Anyone with \
                            the code can enrol, so give it only to the patient.\nOnly the \
                            hospital knows which patient a handle belongs to.")]
    Invite(InviteArgs),
    /// Invite many patients, and write their letters with QR codes (hospital)
    #[command(after_help = "Example:\n  medveil patient letters patients.csv --dir hospital-1 \
                            --wallet https://example.org/wallet --out letters.html")]
    Letters(Box<letters::LettersArgs>),
    /// Link an existing handle to a patient's records (hospital)
    #[command(after_help = "Example:\n  medveil patient link \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --record P0042 --dir hospital-1")]
    Link(record::LinkArgs),
    /// Enrol a key with an enrolment code (patient)
    #[command(after_help = "Examples:\
                            \n  medveil patient enrol --code code.txt --out wallet.key\
                            \n  medveil patient enrol --code - --out wallet.key < code.txt\n\n\
                            A new key is made and stays in wallet.key, which signs consents from \
                            then on. The code works only once.")]
    Enrol(EnrolArgs),
    /// Replace a patient's lost key (hospital, then a guardian or the hospital after 72 hours)
    #[command(after_help = "Example:\
                            \n  medveil account new --out new-wallet.key     (the patient; it \
                            prints the public key)\
                            \n  medveil patient reenrol \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --wallet ed25519:HEX --account administrator.key\n\n\
                            The hospital requests the replacement, and the old key's holder can \
                            object for 72 hours. Repeat the command after that to complete it. A \
                            guardian can complete it at once.")]
    Reenrol {
        /// The patient's handle
        patient: AccountId,
        /// The new public key, as ed25519:HEX, sm2:HEX or webauthn:HEX
        #[arg(long, value_name = "KEY")]
        wallet: PublicKey,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Object to the replacement of your key (patient)
    #[command(after_help = "Example:\n  medveil patient object --account wallet.key")]
    Object {
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Replace your list of guardians (patient)
    #[command(after_help = "Example:\
                            \n  medveil patient guardians \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --account wallet.key\n\n\
                            Guardians are other enrolled patients of the hospital, at most four; \
                            without any, nobody acts for the patient.")]
    Guardians {
        /// The guardians' handles
        guardian: Vec<AccountId>,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// List handles, the newest first
    #[command(after_help = "Example:\n  medveil patient list --organisation hospital-1")]
    List(ListArgs),
    /// Show a patient's hospital, enrolment status and guardians
    #[command(after_help = "Example:\
                            \n  medveil patient show \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08")]
    Show {
        /// The patient's handle
        patient: AccountId,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
}

/// `medveil patient invite`.
#[derive(Args, Debug)]
pub struct InviteArgs {
    /// The validity period of the code, at most 90d
    #[arg(long = "for", value_name = "SPAN", default_value = "30d", value_parser = parse_span)]
    pub lasting: u64,
    /// The handles of the patient's guardians, such as a child's parents
    #[arg(long, value_name = "HANDLE", num_args = 1..)]
    pub guardian: Vec<AccountId>,
    /// Write the code to this private file instead of printing it
    #[arg(long, value_name = "FILE")]
    pub code_out: Option<PathBuf>,
    /// The patient's id in the hospital's datasets, to link the handle to these records
    #[arg(long, value_name = "ID", requires = "dir", conflicts_with = "no_wait")]
    pub record: Option<String>,
    /// With --record: the member's folder
    #[arg(long, value_name = "DIR", requires = "record")]
    pub dir: Option<PathBuf>,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// `medveil patient enrol`.
#[derive(Args, Debug)]
pub struct EnrolArgs {
    /// A file with the enrolment code; - is standard input
    #[arg(long, value_name = "FILE")]
    pub code: PathBuf,
    /// The wallet's key file
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// The signature algorithm
    #[arg(long, value_enum, default_value = "ed25519")]
    pub suite: SuiteArg,
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Runs the command.
pub fn run(args: &PatientArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        PatientCommand::Invite(args) => invite(args, console),
        PatientCommand::Letters(args) => letters::run(args, console),
        PatientCommand::Link(args) => record::link(args, console),
        PatientCommand::Enrol(args) => enrol(args, console),
        PatientCommand::Reenrol { patient, wallet, common } => {
            reenrol(*patient, *wallet, common, console)
        }
        PatientCommand::Object { common } => {
            let signer = Signer::new(&common.sign, console)?;
            let answer = signer.act(PatientObject {}, console)?;
            let patient = signer.account();
            let said = console.say(
                format!("the key of patient/{patient} stays as it is"),
                format!("已阻止更换 patient/{patient} 的密钥"),
            );
            done(&answer, json!({ "patient": patient }), &said, common.json, console)
        }
        PatientCommand::Guardians { guardian, common } => {
            let guardians = bounded("guardian", guardian.iter().copied())?;
            let signer = Signer::new(&common.sign, console)?;
            let answer = signer.act(PatientSetGuardians { guardians }, console)?;
            let (patient, count) = (signer.account(), guardian.len());
            let said = console.say(
                format!("patient/{patient} has {count} guardians"),
                format!("patient/{patient} 现有 {count} 位监护人"),
            );
            done(
                &answer,
                json!({ "patient": patient, "guardians": guardian }),
                &said,
                common.json,
                console,
            )
        }
        PatientCommand::List(args) => {
            let columns = console.say(
                ["hospital", "wallet", "guardians", "consents", "in force", "handle"],
                ["医院", "密钥", "监护人数", "授权数", "有效授权数", "患者账号"],
            );
            output::list(
                &paths::patients(),
                args,
                &columns,
                console,
                |item: &medveil_protocol::Record<Patient>| {
                    let value = &item.value;
                    let bound = value.enrolment == Enrolment::Enrolled;
                    vec![
                        value.organisation.to_string(),
                        match bound {
                            true => console.text("bound", "已绑定").to_owned(),
                            false => console.text("invited", "已邀请").to_owned(),
                        },
                        value.guardians.len().to_string(),
                        value.consents.to_string(),
                        value.open.len().to_string(),
                        item.id.clone(),
                    ]
                },
            )
        }
        PatientCommand::Show { patient, read } => {
            output::fetch_and_show(&paths::patient(patient), read, console)
        }
    }
}

fn invite(args: &InviteArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    if let Some(file) = args.code_out.as_deref().filter(|file| file.exists()) {
        return Err(Failure::unusable(format!("{}: exists; choose another name", file.display())));
    }
    let record = args.record.as_deref().zip(args.dir.as_deref());
    let record = record.map(|(id, dir)| Record::without_wallet(id, dir, &signer, console));
    let record = record.transpose()?;
    let derived = record.as_ref().and_then(|record| record.code.as_ref());
    let seed = derived.map_or_else(random, |code| Ok(Zeroizing::new(*code.seed())))?;
    let code = Code::from_seed(seed.clone());
    let now_ms = signer.client().status().map_err(|error| error.failure(console))?.time_ms;
    let until_ms = now_ms.saturating_add(args.lasting);
    let guardians = bounded("guardian", args.guardian.iter().copied())?;
    let key = code.key().public();
    let text = code.text();
    // The code is saved before the handle is made, so that no handle exists whose code is lost.
    if let Some(file) = &args.code_out {
        medveil_steward::command::write_new(file, format!("{}\n", *text).as_bytes(), false, true)?;
    }
    let answer = signer
        .act(PatientInvite { code: key, until_ms, guardians }, console)
        .and_then(|answer| {
            // Only now: a tie to a handle that the ledger lacks would end releases.
            record.map(|record| record.tie(EnrolmentCode::from_seed(*seed))).transpose()?;
            Ok(answer)
        })
        .inspect_err(|_| {
            // The code belongs to no handle or to no patient, so nothing is lost.
            if let Some(file) = &args.code_out {
                let _ = std::fs::remove_file(file);
            }
        })?;
    let patient = AccountId::derive(signer.chain(), &key);
    let said = console.say(
        format!("patient/{patient}, to be enrolled until {}", super::evidence::time(until_ms)),
        format!("patient/{patient}，须于 {} 前绑定密钥", super::evidence::time(until_ms)),
    );
    let mut extra = json!({ "patient": patient, "until_ms": until_ms });
    match &args.code_out {
        Some(file) => extra["code_out"] = json!(file),
        None => extra["code"] = json!(text.as_str()),
    }
    done(&answer, extra, &said, args.common.json, console)?;
    if args.code_out.is_none() && !args.common.json {
        console.print(format_args!(
            "{} {}",
            console.text("enrolment code:", "登记码："),
            text.as_str()
        ))?;
    }
    Ok(())
}

/// Reads the code from a file or from standard input.
fn read_code(path: &Path) -> Result<Code, Failure> {
    /// The limit in characters. A code has 65.
    const LONGEST: u64 = 4096;
    let fail =
        |error: &dyn std::fmt::Display| Failure::unusable(format!("{}: {error}", path.display()));
    let mut text = Zeroizing::new(String::new());
    let read = match path.as_os_str() == "-" {
        true => std::io::stdin().lock().take(LONGEST).read_to_string(&mut text),
        false => {
            std::fs::File::open(path).and_then(|file| file.take(LONGEST).read_to_string(&mut text))
        }
    };
    read.map_err(|error| fail(&error))?;
    text.parse().map_err(|error| fail(&error))
}

fn enrol(args: &EnrolArgs, console: &Console) -> Result<(), Failure> {
    let code = read_code(&args.code)?;
    let client = args.node.client()?;
    let chain = client.status().map_err(|error| error.failure(console))?.chain;
    let patient = AccountId::derive(chain, &code.key().public());
    let key = KeyFile::generate(Kind::Account, args.suite.suite())
        .map_err(|refusal| refused(&refusal, console))?;
    let key = key.with_account(patient);
    key.write(&args.out).map_err(|refusal| refused(&refusal, console))?;
    let wallet = key.public();
    let signer = Signer::of(client, chain, code.key(), patient);
    let answer = signer.act(PatientEnrol { wallet }, console).inspect_err(|_| {
        // The key is bound to nothing, so nothing is lost.
        let _ = std::fs::remove_file(&args.out);
    })?;
    if !args.json {
        console.note(console.say(
            format!("{} written: keep it, it signs your consents", args.out.display()),
            format!("{} 已写入：请妥善保管，您的授权由它签署", args.out.display()),
        ));
    }
    let said = console.say(
        format!("patient/{patient} has the key {wallet}"),
        format!("patient/{patient} 已绑定密钥 {wallet}"),
    );
    done(
        &answer,
        json!({ "patient": patient, "wallet": wallet, "out": args.out }),
        &said,
        args.json,
        console,
    )
}

fn reenrol(
    patient: AccountId,
    wallet: PublicKey,
    common: &TransactionArgs,
    console: &Console,
) -> Result<(), Failure> {
    let signer = Signer::new(&common.sign, console)?;
    let answer = signer.act(PatientReenrol { patient, wallet }, console)?;
    let found = get::<medveil_protocol::Record<Patient>>(
        signer.client(),
        &paths::patient(patient),
        console,
    )?;
    let ready_ms = found.value.recovery.map(|recovery| recovery.ready_ms);
    let said = match ready_ms.map(super::evidence::time) {
        None => console.say(
            format!("patient/{patient} has the key {wallet}"),
            format!("patient/{patient} 已更换密钥 {wallet}"),
        ),
        Some(ready) => console.say(
            format!(
                "key replacement requested: the old key can object until {ready}; a guardian can \
                 complete it sooner"
            ),
            format!("已申请更换密钥：旧密钥可在 {ready} 前提出异议，监护人可提前完成更换"),
        ),
    };
    let extra = json!({ "patient": patient, "wallet": wallet, "ready_ms": ready_ms });
    done(&answer, extra, &said, common.json, console)
}
