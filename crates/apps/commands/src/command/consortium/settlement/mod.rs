//! `medveil settlement`: closes periods, and writes the files by which they are paid.

pub mod files;

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use medveil_client::Client;
use medveil_custodian::payroll::Payroll;
use medveil_custodian::store::Store;
use medveil_ledger::action::{SettlementClose, SettlementPay};
use medveil_ledger::fen::yuan;
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::settlement::Settlement;
use medveil_ledger::{AccountId, ChainId, Digest};
use medveil_node::Folder;
use medveil_protocol::{Earnings, Record, TariffRecord, paths};
use medveil_steward::command::write_new;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use self::files::Form;
use super::arguments::{ListArgs, ReadOnlyArgs, TransactionArgs, vocabulary};
use super::labels::Label as _;
use super::output::{self, decode, get};
use super::references::IdOrLabel;
use super::tariff::digest_of_reference;
use crate::node_failure::unusable;
use crate::signer::Signer;

/// `medveil settlement`.
#[derive(Args, Debug)]
pub struct SettlementArgs {
    /// The command.
    #[command(subcommand)]
    pub command: SettlementCommand,
}

/// The commands of `medveil settlement`.
#[derive(Subcommand, Debug)]
pub enum SettlementCommand {
    /// Close a contract's billing period and compute the payments
    #[command(after_help = "Example:\
                            \n  medveil settlement close hospital-1/licence 1 --account \
                            administrator.key\n\n\
                            The period number, from `medveil tariff show`, makes a retry safe.")]
    Close {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The number of the period
        period: u64,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Write a settlement as CSV: for the bank, for a hospital's payroll, or as vouchers
    #[command(after_help = "Example:\
                            \n  medveil settlement export hospital-1/licence 1 --for payroll --dir \
                            hospital-1 --out payroll.csv")]
    Export {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The number of the period
        period: u64,
        /// bank, payroll (with patients' ids), or vouchers (the same lines without patients)
        #[arg(long = "for", value_name = "FORM", value_parser = vocabulary(Form::ALL, Form::name))]
        form: Form,
        /// The folder of the hospital's node, for payroll and vouchers
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
        /// The file; it must not exist
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Record that the bank has paid a settlement (clearing member)
    #[command(after_help = "Example:\
                            \n  medveil settlement pay hospital-1/licence 1 --reference \
                            20260402-0031 --account administrator.key")]
    Pay {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The number of the period
        period: u64,
        /// The bank's payment reference, which must be unique; its SHA-256 goes on the ledger
        #[arg(long, value_name = "TEXT")]
        reference: String,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// List settlements, the newest first
    #[command(after_help = "Example:\n  medveil settlement list")]
    List(ListArgs),
    /// Show a settlement's payees and amounts
    #[command(after_help = "Example:\n  medveil settlement show hospital-1/licence 1")]
    Show {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The number of the period
        period: u64,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Show what a patient has earned; ask the node of the patient's hospital
    #[command(after_help = "Example:\
                            \n  medveil settlement earnings \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --account wallet.key")]
    Earnings {
        /// The patient's handle
        patient: AccountId,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
}

/// Runs the command.
pub fn run(args: &SettlementArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        SettlementCommand::Close { contract, period, common } => {
            let signer = Signer::new(&common.sign, console)?;
            let action =
                SettlementClose { contract: contract.contract(signer.chain()), period: *period };
            signer.tell(
                action,
                console.text("the period is settled", "本期已结算"),
                common.json,
                console,
            )
        }
        SettlementCommand::Export { contract, period, form, dir, out, read } => {
            let client = read.node.client()?;
            let chain = output::chain(&client, console)?;
            let id = Settlement::id(contract.contract(chain), *period);
            let found = get::<Record<Settlement>>(&client, &paths::settlement(id), console)?;
            let file = match (form, dir) {
                (Form::Bank, _) => for_bank(&client, id, &found.value, console)?,
                (_, Some(dir)) => {
                    let payroll = payroll(dir, chain, id, &found.value, console)?;
                    files::patients(&payroll, *form, found.value.reward)
                }
                (_, None) => {
                    return Err(Failure::unusable(console.text(
                        "--dir is needed: only the hospital knows its patients",
                        "需要 --dir：只有医院知道患者是谁",
                    )));
                }
            };
            write_new(out, file.text.as_bytes(), false, *form != Form::Bank)?;
            if read.json {
                return console.json(
                    &json!({ "settlement": id, "out": out, "lines": file.lines, "fen": file.fen }),
                );
            }
            let (lines, sum) = (console.text("lines", "条"), yuan(file.fen));
            console.print(format_args!("{}: {} {lines}, ¥ {sum}", out.display(), file.lines))
        }
        SettlementCommand::Pay { contract, period, reference, common } => {
            let reference = digest_of_reference(reference)?;
            let signer = Signer::new(&common.sign, console)?;
            let action = SettlementPay {
                contract: contract.contract(signer.chain()),
                period: *period,
                reference,
            };
            signer.tell(
                action,
                console.text("the settlement is paid", "结算已支付"),
                common.json,
                console,
            )
        }
        SettlementCommand::List(args) => output::list(
            &paths::settlements(),
            args,
            &console.say(
                ["contract", "period", "uses", "yuan", "paid"],
                ["合同", "结算期", "使用次数", "金额（元）", "已支付"],
            ),
            console,
            |item: &Record<Settlement>| {
                let value = &item.value;
                vec![
                    value.contract.to_string(),
                    value.period.to_string(),
                    value.uses.to_string(),
                    yuan(value.fen),
                    value.paid.is_some().label(console),
                ]
            },
        ),
        SettlementCommand::Show { contract, period, read } => {
            let client = read.node.client()?;
            let id = Settlement::id(contract.contract(output::chain(&client, console)?), *period);
            let found = get(&client, &paths::settlement(id), console)?;
            if read.json { console.json(&found) } else { output::show(&found, console) }
        }
        SettlementCommand::Earnings { patient, read } => {
            let found =
                get::<Value>(&read.node.client()?, &paths::patient_earnings(patient), console)?;
            let earnings: Earnings = decode(&found, console)?;
            if !earnings.known {
                let said = console.text(
                    "this node has no record of the patient: ask that of the hospital",
                    "本节点没有该患者的记录：请访问其医院的节点",
                );
                return Err(Failure::Refused(said.to_owned()));
            }
            if read.json {
                return console.json(&found);
            }
            let rows = earnings.items.into_iter().map(|item| {
                vec![
                    item.contract.to_string(),
                    item.period.to_string(),
                    item.reward.label(console),
                    item.paid.label(console),
                    item.reference,
                    yuan(item.fen),
                ]
            });
            output::table(
                &console.say(
                    ["contract", "period", "reward", "paid", "reference", "yuan"],
                    ["合同", "结算期", "回报方式", "已支付", "凭证号", "金额（元）"],
                ),
                console,
                rows,
            )
        }
    }
}

/// The bank's file. It is refused as `settlement.pay` would be, since money cannot be called back.
fn for_bank(
    client: &Client,
    id: Digest,
    settlement: &Settlement,
    console: &Console,
) -> Result<files::Csv, Failure> {
    let refuse =
        |name: &str, en, zh| Err(Failure::Refused(format!("{} [{name}]", console.text(en, zh))));
    if settlement.paid.is_some() {
        return refuse("settlement.paid", "the settlement is paid already", "该结算已支付");
    }
    let tariff = get::<TariffRecord>(client, &paths::tariff(settlement.contract), console)?;
    if tariff.extra.book.payable < settlement.fen {
        return refuse(
            "settlement.unfunded",
            "recipients have not paid for these uses yet",
            "已收款项不足以支付该结算",
        );
    }
    files::bank(id, settlement, |payee| {
        let member = get::<Record<Organisation>>(client, &paths::member(payee), console)?;
        Ok(member.value.name.to_string())
    })
}

/// The payroll in a member's folder, if it is the one whose digest the ledger has.
fn payroll(
    member: &Path,
    chain: ChainId,
    id: Digest,
    settlement: &Settlement,
    console: &Console,
) -> Result<Payroll, Failure> {
    let settings = Folder::new(member).settings().map_err(|refusal| unusable(&refusal, console))?;
    let path = settings.releases.map(|it| it.within(member).folder.join("custodian.sqlite"));
    let open = |path: PathBuf| Store::open(&path, chain, settings.organisation)?.payroll(id);
    let kept =
        path.filter(|path| path.is_file()).map(open).transpose().map_err(Failure::unusable)?;
    let posted = settlement.payrolls.get(&settings.organisation);
    let refuse =
        |en, zh| Failure::Refused(format!("{}: {}", member.display(), console.text(en, zh)));
    match kept.flatten().filter(|_| posted.is_some()) {
        Some(payroll) if posted == Some(&payroll.digest()) => Ok(payroll),
        Some(_) => {
            Err(refuse("its payroll is not the one on the ledger", "其发放清单与账本登记的不符"))
        }
        None => Err(refuse(
            "its custodian has posted no payroll for this settlement",
            "其托管程序尚未登记本次结算的发放清单",
        )),
    }
}
