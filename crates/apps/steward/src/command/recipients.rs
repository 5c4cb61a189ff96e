//! `medveil recipients`.

use std::path::{Path, PathBuf};

use clap::{ArgGroup, Args};
use medveil_deid_core::study::MasterKey;
use medveil_errors::message;
use medveil_run::DatasetError;
use medveil_run::recipients::{Account, Accounts, Statement, Subject};
use medveil_words::Words;
use serde_json::json;

pub use super::enclave::account::enter_outputs;
use super::{now, read_key, write_new};
use crate::console::{Console, printable};
use crate::failure::Failure;

/// `medveil recipients`.
#[derive(Args, Debug)]
#[command(group(ArgGroup::new("statement").requires("by")))]
pub struct RecipientsArgs {
    /// The key file, beside which the accounts are kept
    #[arg(long, value_name = "FILE")]
    key: PathBuf,
    /// State that two names belong to one recipient
    #[arg(long, num_args = 2, value_name = "NAME", group = "statement")]
    same: Option<Vec<String>>,
    /// State that two similar names belong to recipients who share no data
    #[arg(long, num_args = 2, value_name = "NAME", group = "statement")]
    different: Option<Vec<String>>,
    /// State that only this recipient has ever had the study's deliveries
    #[arg(long = "move", num_args = 2, value_names = ["STUDY", "NAME"], group = "statement")]
    moved: Option<Vec<String>>,
    /// State that the recipient has destroyed all deliveries of this study
    #[arg(long, value_name = "STUDY", group = "statement")]
    destroyed: Option<String>,
    /// State that no exact figure of its recipient covers a variable of this study
    #[arg(long, value_name = "STUDY", group = "statement")]
    compared: Option<String>,
    /// Go on without lost records. What they describe is then no longer compared
    #[arg(long, group = "statement")]
    accept_loss: bool,
    /// Your name, which is kept with the statement
    #[arg(long, value_name = "NAME", requires = "statement")]
    by: Option<String>,
    /// Write the accounts as a page, for the committee
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Replace existing output
    #[arg(long, requires = "out")]
    overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// Records a statement, if there is one, and shows what each recipient has.
pub fn run(args: &RecipientsArgs, console: &Console) -> Result<(), Failure> {
    let mut accounts = open(&args.key, &read_key(&args.key)?)?;
    if let Some((subject, by)) = args.subject().zip(args.by.clone()) {
        let statement = Statement { by, time: now(), subject };
        accounts.update(|accounts| accounts.state(statement).map_err(DatasetError::Study))?;
    }
    enter_outputs(&mut accounts, console)?;
    if let Some(out) = &args.out {
        write_new(out, accounts.to_html(console.language()).as_bytes(), args.overwrite, false)?;
    }

    let all = accounts.all();
    if args.json {
        let with_risk = |account: &Account| {
            let Account { names, study, disclosures } = account;
            json!({ "names": names, "study": study, "risk": account.risk(), "has": disclosures })
        };
        let recipients = Vec::from_iter(all.iter().map(with_risk));
        let (statements, missing) = (accounts.statements(), accounts.missing());
        return console.json(
            &json!({ "recipients": recipients, "statements": statements, "missing": missing }),
        );
    }
    if let Err(loss) = accounts.check_complete() {
        console.warn(line(&loss.into(), console));
    } else if all.is_empty() && accounts.statements().is_empty() {
        console.note(console.text("nothing has left under this key", "该密钥下尚无任何发布或答复"));
    }
    all.iter().try_for_each(|account| print(account, console))?;
    accounts.statements().iter().try_for_each(|own| console.print(line(&own.in_words(), console)))
}

/// The accounts beside a key.
pub fn open(key_file: &Path, key: &MasterKey) -> Result<Accounts, Failure> {
    Accounts::open(key_file, key)?.ok_or_else(|| {
        Failure::invalid(message!(
            "study.record",
            "the key must be in a regular file, beside which its recipients' accounts are kept",
            "密钥须保存在普通文件中，接收方台账保存在其旁边"
        ))
    })
}

/// Refuses an empty name, as from an unset variable, which would escape its recipient's account.
pub fn check_named(name: Option<&str>) -> Result<(), Failure> {
    if name.is_none_or(|name| name.contains(char::is_alphanumeric)) {
        return Ok(());
    }
    Err(Failure::invalid(message!(
        "study.recipient",
        "--recipient-name is empty; name the recipient, or leave the option out",
        "--recipient-name 为空；请填写接收方名称，或去掉该选项"
    )))
}

/// Prints all that one recipient has.
pub fn print(account: &Account, console: &Console) -> Result<(), Failure> {
    console.print(line(&account.title(), console))?;
    console.print(format_args!("  {}", line(&account.summary(), console)))?;
    let mut lines = account.disclosures.iter().map(|entry| line(&entry.in_words(), console));
    lines.try_for_each(|line| console.print(format_args!("  {line}")))
}

impl RecipientsArgs {
    fn subject(&self) -> Option<Subject> {
        let pair = |names: &Option<Vec<String>>| <[String; 2]>::try_from(names.clone()?).ok();
        let same = pair(&self.same).map(|names| Subject::Same { names });
        same.or(pair(&self.different).map(|names| Subject::Different { names }))
            .or(pair(&self.moved).map(|[study, to]| Subject::Moved { study, to }))
            .or(self.destroyed.clone().map(|study| Subject::Destroyed { study }))
            .or(self.compared.clone().map(|study| Subject::Compared { study }))
            .or(self.accept_loss.then_some(Subject::Loss))
    }
}

fn line(text: &Words, console: &Console) -> String {
    printable(text.in_language(console.language()))
}
