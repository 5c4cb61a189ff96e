//! `medveil account`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand, ValueEnum};
use medveil_ledger::action::{AccountCreate, AccountSetKeys};
use medveil_ledger::role::{Capacity, KeyUse};
use medveil_ledger::state::account::{Account, KeySet};
use medveil_ledger::{AccountId, PublicKey, Suite};
use medveil_node::keys::{KeyFile, Kind};
use medveil_node::{Refusal, TokenPlace};
use medveil_protocol::{Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::arguments::{ReadOnlyArgs, vocabulary};
use super::certificate::CertificateArgs;
use super::{output, staff};
use crate::node_failure::{IntoFailure as _, unusable};
use crate::signer::{SignArgs, Signer, done};

/// `medveil account`.
#[derive(Args, Debug)]
pub struct AccountArgs {
    /// The command.
    #[command(subcommand)]
    pub command: AccountCommand,
}

/// The commands of `medveil account`.
#[derive(Subcommand, Debug)]
pub enum AccountCommand {
    /// Generate an account key; with --capacity, an administrator also opens the account
    #[command(after_help = "Examples:\
                            \n  medveil account new --out doctor.key\
                            \n  medveil account new --out doctor.key --suite sm2 --capacity \
                            staff --account administrator.key\n\n\
                            The account's id is derived from its first key. Keep the key secret.")]
    New(NewArgs),
    /// Open an account for a colleague's public key, or change its name and login
    #[command(after_help = "Example:\
                            \n  medveil account add --public-key anna.pub --name Anna --account \
                            administrator.key\n\n\
                            The name and login stay on the node. They are not on the ledger.")]
    Add(staff::AddArgs),
    /// List an organisation's staff accounts, with names
    #[command(after_help = "Example:\n  medveil account list --account administrator.key")]
    List(staff::ListArgs),
    /// Close the account of a colleague or another administrator permanently
    #[command(after_help = "Example:\n  medveil account close Anna --account administrator.key")]
    Close(staff::CloseArgs),
    /// Rotate your own key or a colleague's keys
    #[command(after_help = "Examples:\
                            \n  medveil account rotate --account doctor.key --out doctor-2026.key\
                            \n  medveil account rotate --account hospital-1/keys/custodian.key \
                            --out hospital-1/keys/custodian.next.key\
                            \n  medveil account rotate --of \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --account administrator.key --out doctor-2026.key\n\n\
                            The account stays the same; the old key stops working at once. If a \
                            custodian's key is replaced, its node switches to \
                            keys/custodian.next.key without a restart.")]
    Rotate(RotateArgs),
    /// Request, register, show and revoke SM2 certificates
    Certificate(Box<CertificateArgs>),
    /// Show an account's organisation, role and keys
    #[command(after_help = "Example:\
                            \n  medveil account show \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08")]
    Show {
        /// The account's id
        id: AccountId,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
}

/// `medveil account new`.
#[derive(Args, Debug)]
pub struct NewArgs {
    /// The key file
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Also write the public key to this file, for an administrator's `account add`
    #[arg(long, value_name = "FILE", conflicts_with = "capacity")]
    pub public_out: Option<PathBuf>,
    /// The signature algorithm
    #[arg(long, value_enum, default_value = "ed25519")]
    pub suite: SuiteArg,
    /// Open the account on the ledger with this role: administrator, staff, custodian or patient
    #[arg(long, value_name = "CAPACITY", value_parser = vocabulary(Capacity::ALL, Capacity::name))]
    pub capacity: Option<Capacity>,
    /// The key's location.
    #[command(flatten)]
    pub token: TokenArgs,
    /// The account that signs.
    #[command(flatten)]
    pub sign: SignArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil account rotate`.
#[derive(Args, Debug)]
pub struct RotateArgs {
    /// The new key file
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Replace all keys of this account [default: the signing account's key]
    #[arg(long, value_name = "HEX")]
    pub of: Option<AccountId>,
    /// The signature algorithm of the new key
    #[arg(long, value_enum, default_value = "ed25519")]
    pub suite: SuiteArg,
    /// The new key's location.
    #[command(flatten)]
    pub token: TokenArgs,
    /// The account that signs.
    #[command(flatten)]
    pub sign: SignArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// A key that is made in a token.
#[derive(Args, Debug)]
pub struct TokenArgs {
    /// Generate the key in a hardware token through this PKCS#11 library; the key file then refers
    /// to it
    #[arg(long, value_name = "FILE", requires_all = ["token", "token_key"])]
    pub token_library: Option<PathBuf>,
    /// The token's label
    #[arg(long, value_name = "LABEL", requires = "token_library")]
    pub token: Option<String>,
    /// The key's label in the token
    #[arg(long, value_name = "LABEL", requires = "token_library")]
    pub token_key: Option<String>,
    /// A file with the token's PIN, relative to the key file [default: MEDVEIL_TOKEN_PIN]
    #[arg(long, value_name = "FILE", requires = "token_library")]
    pub pin_file: Option<PathBuf>,
}

impl TokenArgs {
    fn place(&self) -> Option<TokenPlace> {
        let (library, label) = (self.token_library.clone()?, self.token.clone()?);
        Some(TokenPlace {
            library,
            label,
            key: self.token_key.clone()?,
            pin_file: self.pin_file.clone(),
        })
    }

    /// Makes a key, in a file or in the token, and writes its key file.
    fn make(
        &self,
        out: &Path,
        suite: Suite,
        account: Option<AccountId>,
        console: &Console,
    ) -> Result<PublicKey, Failure> {
        let refused = |refusal: Refusal| unusable(&refusal, console);
        let Some(place) = self.place() else {
            let key = KeyFile::generate(Kind::Account, suite).map_err(refused)?;
            let key = match account {
                Some(account) => key.with_account(account),
                None => key,
            };
            key.write(out).map_err(refused)?;
            return Ok(key.public());
        };
        if suite != Suite::Ed25519 {
            return Err(Failure::unusable(console.text(
                "hardware tokens support only ed25519 keys",
                "令牌中的密钥须为 ed25519 算法",
            )));
        }
        // A key in a token cannot be deleted again. So the path of its file is checked first.
        if out.symlink_metadata().is_ok() {
            return Err(refused(Refusal::Exists { path: out.display().to_string() }));
        }
        let (public, text) = place.generate(out, account).map_err(refused)?;
        medveil_steward::command::write_new(out, text.as_bytes(), false, true)?;
        Ok(public)
    }
}

/// Signature suites whose keys are held in files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum SuiteArg {
    /// Ed25519.
    Ed25519,
    /// SM2 with SM3.
    Sm2,
}

impl SuiteArg {
    pub fn suite(self) -> Suite {
        match self {
            SuiteArg::Ed25519 => Suite::Ed25519,
            SuiteArg::Sm2 => Suite::Sm2,
        }
    }
}

/// Runs the command.
pub fn run(args: &AccountArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        AccountCommand::New(args) => new(args, console),
        AccountCommand::Add(args) => staff::add(args, console),
        AccountCommand::List(args) => staff::list(args, console),
        AccountCommand::Close(args) => staff::close(args, console),
        AccountCommand::Rotate(args) => rotate(args, console),
        AccountCommand::Certificate(args) => super::certificate::run(args, console),
        AccountCommand::Show { id, read } => {
            output::fetch_and_show(&paths::account(id), read, console)
        }
    }
}

fn new(args: &NewArgs, console: &Console) -> Result<(), Failure> {
    // The signer is opened before the key is made, so that no key is left behind if the account
    // cannot be opened.
    let signer = args.capacity.map(|_| Signer::new(&args.sign, console)).transpose()?;
    if let Some(path) = args.public_out.as_ref().filter(|path| path.exists()) {
        return Err(unusable(&Refusal::Exists { path: path.display().to_string() }, console));
    }
    let public = args.token.make(&args.out, args.suite.suite(), None, console)?;
    if let Some(path) = &args.public_out {
        medveil_steward::command::write_new(path, format!("{public}\n").as_bytes(), false, false)?;
    }
    let kept = console.say(
        format!(
            "{} written: the key {public}. Keep it: its holder acts in the account's name",
            args.out.display()
        ),
        format!(
            "{} 已写入，公钥 {public}。请妥善保管：持有者可以该账户的名义行事",
            args.out.display()
        ),
    );
    let (Some(signer), Some(capacity)) = (signer, args.capacity) else {
        if args.json {
            return console.json(&json!({ "out": args.out, "key": public }));
        }
        console.note(kept);
        return Ok(());
    };
    let account = AccountId::derive(signer.chain(), &public);
    let answer =
        signer.act(AccountCreate { key: public, capacity }, console).inspect_err(|_| {
            // The key belongs to no account, so nothing is lost.
            let _ = std::fs::remove_file(&args.out);
        })?;
    if !args.json {
        console.note(kept);
    }
    let said = console.say(
        format!("account/{account} opened ({capacity})"),
        format!("已开立 account/{account}（{}）", capacity.chinese()),
    );
    done(
        &answer,
        json!({ "account": account, "key": public, "out": args.out }),
        &said,
        args.json,
        console,
    )
}

fn rotate(args: &RotateArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.sign, console)?;
    let account = args.of.unwrap_or(signer.account());
    let found = signer.client().get_as::<Record<Account>>(&paths::account(account));
    let found = found.map_err(|error| error.failure(console))?;
    let mut keys: BTreeMap<PublicKey, KeyUse> = match args.of {
        Some(_) => BTreeMap::new(),
        None => found.value.keys.iter().map(|(key, used)| (*key, used)).collect(),
    };
    let used = match args.of {
        Some(_) => KeyUse::Master,
        None => keys.remove(&signer.public_key()).ok_or_else(|| {
            Failure::Refused(
                console
                    .text(
                        "the signing key does not belong to the account",
                        "签署所用密钥不属于该账户",
                    )
                    .to_owned(),
            )
        })?,
    };
    let public = args.token.make(&args.out, args.suite.suite(), Some(account), console)?;
    keys.insert(public, used);
    let keys = KeySet::new(keys).map_err(|fault| Failure::unusable(fault.to_string()))?;
    let answer = signer.act(AccountSetKeys { account, keys }, console).inspect_err(|failure| {
        if let Failure::Refused(_) = failure {
            // The key belongs to no account, so nothing is lost.
            let _ = std::fs::remove_file(&args.out);
        } else {
            console.note(console.say(
                format!(
                    "{} was kept, because the ledger may have registered the key",
                    args.out.display()
                ),
                format!("保留 {}：账本可能已采用该密钥", args.out.display()),
            ));
        }
    })?;
    let said = console.say(
        format!("account/{account} has the key {public}, in {}", args.out.display()),
        format!("account/{account} 已启用密钥 {public}（{}）", args.out.display()),
    );
    done(
        &answer,
        json!({ "account": account, "key": public, "out": args.out }),
        &said,
        args.json,
        console,
    )
}
